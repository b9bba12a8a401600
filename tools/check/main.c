/* madkv-check: is the history in a file linearizable? Says so by its exit code and, if not, why.
 *
 * A thin shell around check.h: arguments, the file, the verdict. */
#include <errno.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/check/check.h"
#include "wire/cli/flags.h"

enum exit_code {
    EXIT_LINEARIZABLE = 0,
    EXIT_VIOLATION = 1,
    EXIT_BAD_INPUT = 2,
    EXIT_UNDECIDED = 3,
};

enum { MIB_BITS = 20 };

static struct arguments {
    const char *path; /* of the history, `-` for standard input */
    uint64_t memory;  /* MiB that the search of one key may remember */
    bool quiet;       /* only the exit code */
} arguments = {.memory = CHECK_MEMO_SIZE_DEFAULT >> MIB_BITS};

static const struct wire_flag flags[] = {
    {.name = "quiet", .help = "print no verdict; the exit status tells it", .on = &arguments.quiet},
    {.name = "memory_mib",
     .argument = "N",
     .help = "MiB of memory for the search of one key",
     .number = &arguments.memory,
     .min = 1,
     .max = SIZE_MAX >> (MIB_BITS + 1)},
};

static const struct wire_program program = {
    .name = "madkv-check",
    .purpose = "Checks that a history is linearizable, key by key.",
    .more =
        "exit status: 0 linearizable, 1 not, 2 wrong usage or input, 3 undecided: it needs more memory\n"
        "\n"
        "FILE holds the history; - means standard input. If it is not linearizable, a counterexample is\n"
        "printed. A history is plain text. Its first line is `# madkv-history 1`, other lines that start with\n"
        "`#` are comments, and each further line is one call: eight fields, one tab between.\n"
        "\n"
        "  client     the number of the client that called, decimal\n"
        "  invoke_ns  when, in nanoseconds of one monotonic clock\n"
        "  return_ns  when it was answered, or - if the outcome is not ok\n"
        "  op         PUT SWAP GET DELETE SCAN\n"
        "  key        as it is; for SCAN the first key of the range\n"
        "  argument   PUT and SWAP =value, SCAN =last_key, GET and DELETE -\n"
        "  outcome    ok       it took effect once and gave the result\n"
        "             fail     it took no effect and never will\n"
        "             unknown  it may have taken effect, or may yet, or may never\n"
        "  result     - unless ok; PUT and DELETE found or not_found; GET and SWAP =value, or - for\n"
        "             no value; SCAN =key value key value ..., one space between, or - for no key\n"
        "\n"
        "Keys and values are one byte or more, any but white space and NUL. Every key holds no value\n"
        "at first. Calls that return when another is invoked are concurrent with it. Of a SCAN, each\n"
        "key of its range is checked on its own, returned or not.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .rest = "FILE",
};

static bool read_file(const char *path, struct history *history)
{
    bool is_stdin = strcmp(path, "-") == 0;
    const char *name = is_stdin ? "standard input" : path;
    FILE *in = is_stdin ? stdin : fopen(path, "r");
    if (in == NULL) {
        fprintf(stderr, "madkv-check: %s: %s\n", name, strerror(errno));
        return false;
    }
    struct history_error error;
    bool good = history_read(history, in, &error);
    if (!good && error.line > 0) {
        fprintf(stderr, "madkv-check: %s: line %zu: %s\n", name, error.line, error.message);
    } else if (!good) {
        fprintf(stderr, "madkv-check: %s: %s\n", name, error.message);
    }
    if (!is_stdin) {
        fclose(in);
    }
    return good;
}

static int check(const struct history *history)
{
    const struct check_options options = {.memo_size_max = (size_t)arguments.memory << MIB_BITS};
    struct check_result result;
    enum check_verdict verdict = check_history(history, &options, &result);
    if (!arguments.quiet) {
        check_explain(history, &options, &result, stdout);
    }
    switch (verdict) {
    case CHECK_LINEARIZABLE:
        return EXIT_LINEARIZABLE;
    case CHECK_VIOLATION:
        return EXIT_VIOLATION;
    case CHECK_UNDECIDED:
        return EXIT_UNDECIDED;
    }
    abort();
}

int main(int argc, char **argv)
{
    int rest = wire_flags_parse(&program, argc, argv);
    if (rest == argc) {
        wire_flags_fail(&program, NULL, NULL, "a FILE, or - for stdin");
    }
    if (rest + 1 < argc) {
        wire_flags_fail(&program, NULL, argv[rest + 1], "one FILE");
    }
    arguments.path = argv[rest];
    struct history *history = history_new();
    int code = read_file(arguments.path, history) ? check(history) : EXIT_BAD_INPUT;
    history_free(&history);
    return code;
}
