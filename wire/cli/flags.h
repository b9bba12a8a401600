/* Command lines of all programs, over getopt_long: a table of flags in, values out, one clear line on
 * stderr and exit status 2 for anything wrong. Hyphens for underscores are taken too; --help, --version
 * and their letters -h and -V are built in. Parsing comes first in every main: standard streams that are closed lead to /dev/null from
 * then on, and signals end process 1 as they end any other. */
#ifndef MADKV_WIRE_FLAGS_H
#define MADKV_WIRE_FLAGS_H

#include <stddef.h>
#include <stdint.h>
#include "wire/base/types.h"

#include "wire/base/address.h"
#include "wire/base/pack.h"

struct wire_program;

struct wire_flag {
    const char *name;     /* with underscores, without dashes */
    char letter;          /* a short form: -w; 0: none */
    const char *argument; /* what it takes, as help shows it (ADDRESS, N, PATH); NULL: a switch */
    const char *help;     /* one line */
    const char **text;    /* where the text goes; preset it with the default, NULL if there is none */
    bool *on;             /* of a switch: where it goes */
    uint64_t *number;     /* of a number: where it goes, instead of text */
    uint64_t min, max;    /* of a number: the range */
    /* Of a number: returns the digits that a word stands for, or else `given`. May be NULL. */
    const char *(*resolve)(const struct wire_program *program, const char *given);
    bool required;        /* must be given */
    bool is_single;       /* it is refused if it is given twice */
    bool is_unstored;     /* it counts for this start only: see wire_program.recall */
    bool *given;          /* set when the flag was given; may be NULL */
    const char *variable; /* of the environment: counts where the flag is not given; NULL: none */
    unsigned choice;      /* not 0: flags of the same number replace each other, and their variables */
};

struct wire_program {
    const char *name;              /* madkv-server */
    const char *purpose;           /* one sentence */
    const char *more;              /* further text of --help: exit statuses, formats; may be NULL */
    const char *ending;            /* follows `more`, since a literal has at most 4,095 bytes; may be NULL */
    const char *testing;           /* what only tests use: --help_testing prints it; may be NULL */
    const struct wire_flag *flags; /* the table */
    size_t flag_count;             /* its length */
    const char *rest;              /* what stands after the flags (FILE), NULL: nothing may */
    /* Called if a required flag is missing, once the given ones are taken. Returns what wire_flags_write made at an
     * earlier start, or nothing; it counts for each flag that is not given, and must outlive the settings. May be NULL. */
    struct span (*recall)(void);
};

/* Prints what --help does, and returns. */
void wire_flags_print_help(const struct wire_program *program);

/* Parses; on anything wrong prints one line and exits with WIRE_EXIT_USAGE; --help and --version print
 * to stdout and exit 0. Returns the index in argv of the first argument after the flags. */
int wire_flags_parse(const struct wire_program *program, int argc, char **argv);

/* Appends the flags that were given or recalled, with their present values: each as its name, NUL, its value, NUL. The value
 * of a switch is empty. */
void wire_flags_write(const struct wire_program *program, struct wire_writer *out);
/* Takes the first flag off such a list. False: none is left, or the rest is no flag. */
bool wire_flags_next(struct span *list, const char **name, const char **value);

/* What a flag says that takes seconds, such as 10 or 0.5: never 0 for more than 0. Ends the program as wire_flags_fail does
 * if `given` is no number from seconds_min to 1000000. */
wire_time wire_flags_seconds(const struct wire_program *program, const char *flag, const char *given,
                             double seconds_min);

/* "madkv-server: --replica_id: given 'x', expected a number from 0 to 8", exit status 2. Names the variable if the value
 * is from there. Never returns. */
[[noreturn]] void wire_flags_fail(const struct wire_program *program, const char *flag, const char *given,
                     const char *expected_format, ...)
    __attribute__((format(printf, 4, 5)));

/* Returns the first line of the file that a flag names, in UTF-8 and with a NUL behind it. `line` holds it. It stops
 * reading a line that has over 4 KiB. Ends the program as wire_flags_fail does if the file cannot be read. */
struct span wire_flags_first_line(const struct wire_program *program, const char *flag, const char *path,
                                  struct wire_writer *line);

/* The addresses that a flag was given, of which there has to be one; not given (NULL): none. Returns how many. */
size_t wire_flags_addresses(const struct wire_program *program, const char *flag, const char *given,
                            struct wire_address *addresses, size_t max);

#endif
