/* madkv-addresses: what the programs' own parser says of addresses, for scripts, which then need no
 * grammar of their own. Contacts nothing. */
#include <stdio.h>

#include "wire/base/address.h"
#include "wire/cli/flags.h"

static const struct wire_program PROGRAM = {
    .name = "madkv-addresses",
    .purpose = "Checks addresses. Prints a line for each: empty if it is valid, else what is "
               "expected instead.",
    .rest = "-- ADDRESS...",
    .more = "exit status: 0 all are valid, 2 not",
};

int main(int argc, char **argv)
{
    enum wire_exit status = WIRE_EXIT_OK;
    for (int i = wire_flags_parse(&PROGRAM, argc, argv); i < argc; i++) {
        struct wire_address address;
        const char *problem = "";
        if (wire_address_parse(argv[i], &address, &problem) != WIRE_OK)
            status = WIRE_EXIT_USAGE;
        puts(problem);
    }
    return (int)status;
}
