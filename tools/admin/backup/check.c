/* madkv-admin check: reads all of a backup and compares every checksum, without a cluster. */
#include <stdlib.h>

#include "client/net/clock.h"
#include "tools/admin/admin.h"
#include "tools/admin/backup/archive.h"
#include "tools/admin/backup/summary.h"
#include "wire/base/error.h"

static int run(const struct admin *admin, int count, char **arguments)
{
    struct archive *archive = wire_calloc(1, sizeof *archive);
    struct archive_place place;
    wire_time begun = client_clock();
    (void)count;
    int status = archive_open(arguments[0], &place, archive);
    if (status == WIRE_EXIT_OK) {
        status = archive_check(&place, archive);
        archive_close(&place);
    }
    if (status == WIRE_EXIT_OK)
        summary_print(admin, "checked", arguments[0], archive, client_clock() - begun);
    free(archive);
    return status;
}

const struct admin_command admin_check = {
    .name = "check",
    .arguments = "DIR",
    .argument_min = 1,
    .argument_max = 1,
    .purpose = "read all of a backup and compare its checksums; needs no cluster",
    .offline = true,
    .run = run,
};
