#include "wire/cli/flags.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "wire/base/error.h"
#include "wire/cli/layout.h"
#include "wire/cli/signals.h"
#include "wire/cli/text.h"
#include "wire/base/version.h"
#include "wire/cli/words.h"

enum {
    FLAG_COUNT_MAX = 64, /* of a program; more is a bug */
    GIVEN_BYTES = 128,   /* of what was given; the rest is left out of the line */
    EXPECTED_BYTES = 2048,
    SECONDS_MAX = 1000000,
    FIRST_LINE_BYTES_MAX = 4096,
    HELP_COLUMN = 28, /* where the second column of --help begins */
    HELP_WIDTH = 100,
};

static bool is_from_environment[FLAG_COUNT_MAX]; /* by place in the table */
static bool is_set[FLAG_COUNT_MAX];              /* likewise: given, or recalled */

static const struct wire_flag *find_flag(const struct wire_program *program, const char *name,
                                         size_t size)
{
    for (size_t i = 0; i < program->flag_count; i++) {
        const char *known = program->flags[i].name;
        if (strlen(known) == size && memcmp(known, name, size) == 0)
            return &program->flags[i];
    }
    return NULL;
}

/* --- what went wrong ------------------------------------------------------------------------- */

/* Cut to fit and without control characters, so that the line stays one line. */
static void quote(const char *given, char text[GIVEN_BYTES])
{
    size_t i = strnlen(given, GIVEN_BYTES - 4);
    memcpy(text, given, i);
    wire_text_hide_controls(text, i);
    strcpy(text + i, given[i] == '\0' ? "" : "...");
}

/* Where a value was given: "--name: ", "VARIABLE: " or "". */
static void write_place(const struct wire_program *program, const char *flag, char place[GIVEN_BYTES + 8])
{
    char name[GIVEN_BYTES];
    const struct wire_flag *known = flag == NULL ? NULL : find_flag(program, flag, strlen(flag));
    place[0] = '\0';
    if (flag == NULL)
        return;
    quote(flag, name);
    if (known != NULL && is_from_environment[known - program->flags])
        sprintf(place, "%s: ", known->variable);
    else
        sprintf(place, "--%s: ", name);
}

void wire_flags_fail(const struct wire_program *program, const char *flag, const char *given,
                     const char *expected_format, ...)
{
    char shown[GIVEN_BYTES];
    char place[GIVEN_BYTES + 8];
    char expected[EXPECTED_BYTES];
    va_list arguments;
    va_start(arguments, expected_format);
    vsnprintf(expected, sizeof expected, expected_format, arguments);
    va_end(arguments);
    if (given != NULL)
        quote(given, shown);
    write_place(program, flag, place);
    const char *mark = given == NULL ? "" : "'";
    fprintf(stderr, "%s%s: %sgiven %s%s%s, expected %s\n", wire_layout_priority(WIRE_LEVEL_ERROR), program->name,
            place, mark, given == NULL ? "nothing" : shown, mark, expected);
    exit(WIRE_EXIT_USAGE);
}

[[noreturn]] static void fail_unknown(const struct wire_program *program, const char *argument)
{
    char names[EXPECTED_BYTES - 64] = "";
    size_t size = 0;
    for (size_t i = 0; i < program->flag_count && size < sizeof names; i++)
        size +=
            (size_t)snprintf(names + size, sizeof names - size, "--%s, ", program->flags[i].name);
    wire_flags_fail(program, NULL, argument, "one of %s--help, --version", names);
}

[[noreturn]] static void fail_value(const struct wire_program *program, const struct wire_flag *flag,
                       const char *given)
{
    if (flag->number != NULL)
        wire_flags_fail(program, flag->name, given, "a number from %" PRIu64 " to %" PRIu64,
                        flag->min, flag->max);
    wire_flags_fail(program, flag->name, given, "%s", flag->argument);
}

/* --- --help and --version -------------------------------------------------------------------- */

/* Prints one line of text, of whose first row `used` columns are taken. Further rows begin at `indent`. */
static void print_wrapped(const char *text, int size, int used, int indent)
{
    while (used + size > HELP_WIDTH) {
        int end = HELP_WIDTH - used;
        while (end > 0 && text[end] != ' ')
            end--;
        if (end <= 0)
            break;
        printf("%.*s\n%*s", end, text, indent, "");
        text += end + 1;
        size -= end + 1;
        used = indent;
    }
    printf("%.*s\n", size, text);
}

/* Returns where further rows of a line begin: an indented line is an entry of a list, perhaps with a second column. */
static int indent_of(const char *line, int size)
{
    const int blanks = (int)strspn(line, " ");
    const char *gap = strstr(line + blanks, "  ");
    if (blanks == 0 || gap == NULL || gap - line >= size || gap - line > HELP_WIDTH / 2)
        return blanks;
    return (int)(gap - line) + (int)strspn(gap, " ");
}

/* Prints the formatted text and a line end, within HELP_WIDTH. `used` columns are taken already. */
__attribute__((format(printf, 2, 3))) static void print_text(int used, const char *format, ...)
{
    char *text = NULL;
    va_list arguments;
    va_start(arguments, format);
    const int length = vasprintf(&text, format, arguments);
    va_end(arguments);
    for (const char *line = wire_or_die(length < 0 ? NULL : text, strlen(format)); line <= text + length;) {
        const int size = (int)strcspn(line, "\n");
        print_wrapped(line, size, used, used > 0 ? used : indent_of(line, size));
        line += size + 1;
    }
    free(text);
}

static void print_flag_help(const struct wire_program *program, const struct wire_flag *flag)
{
    bool has_text = flag->text != NULL && *flag->text != NULL && **flag->text != '\0';
    if (flag->required)
        print_text(HELP_COLUMN, "%s (required%s)", flag->help,
                   program->recall == NULL || flag->is_unstored ? "" : " at the first start");
    else if (flag->number != NULL && *flag->number >= flag->min)
        print_text(HELP_COLUMN, "%s (default %" PRIu64 ")", flag->help, *flag->number);
    else if (flag->variable != NULL)
        print_text(HELP_COLUMN, "%s (default $%s%s%s)", flag->help, flag->variable, has_text ? ", else " : "",
                   has_text ? *flag->text : "");
    else if (has_text)
        print_text(HELP_COLUMN, "%s (default %s)", flag->help, *flag->text);
    else
        print_text(HELP_COLUMN, "%s", flag->help);
}

static void print_flag(const struct wire_program *program, const struct wire_flag *flag)
{
    int used = flag->letter == '\0' ? printf("  ") : printf("  -%c, ", flag->letter);
    used += printf("--%s%s%s", flag->name, flag->argument == NULL ? "" : " ",
                      flag->argument == NULL ? "" : flag->argument);
    if (used >= HELP_COLUMN) {
        printf("\n");
        used = 0;
    }
    printf("%*s", HELP_COLUMN - used, "");
    print_flag_help(program, flag);
}

void wire_flags_print_help(const struct wire_program *program)
{
    enum { HELP_TESTING = 1 };
    static const struct wire_flag built_in[] = {
        {.name = "help", .letter = 'h', .help = "print this and exit"},
        [HELP_TESTING] = {.name = "help_testing", .help = "print what only tests use and exit"},
        {.name = "version", .letter = 'V', .help = "print the version and exit"},
    };
    print_text(0, "usage: %s [flags]%s%s\n%s\n\nflags:", program->name, program->rest == NULL ? "" : " ",
               program->rest == NULL ? "" : program->rest, program->purpose);
    for (size_t i = 0; i < program->flag_count; i++)
        print_flag(program, &program->flags[i]);
    for (size_t i = 0; i < sizeof built_in / sizeof built_in[0]; i++)
        if (i != HELP_TESTING || program->testing != NULL)
            print_flag(program, &built_in[i]);
    if (program->more != NULL)
        print_text(0, "\n%s%s", program->more, program->ending != NULL ? program->ending : "");
}

/* --- the pass before getopt_long ------------------------------------------------------------- */

static const struct wire_flag *find_letter(const struct wire_program *program, char letter)
{
    for (size_t i = 0; i < program->flag_count; i++) {
        if (program->flags[i].letter == letter)
            return &program->flags[i];
    }
    return NULL;
}

[[noreturn]] static void tell_help(const struct wire_program *program)
{
    wire_flags_print_help(program);
    exit(WIRE_EXIT_OK);
}

[[noreturn]] static void tell_version(const struct wire_program *program)
{
    printf("%s %s\n", program->name, wire_version);
    exit(WIRE_EXIT_OK);
}

/* Looks at "-w", "-wjson" or, of switches, "-qv"; true if the next argument is its value. */
static bool check_letters(const struct wire_program *program, const char *argument, const char *next)
{
    for (const char *letter = argument + 1; *letter != '\0'; letter++) {
        const struct wire_flag *flag = find_letter(program, *letter);
        if (flag == NULL)
            fail_unknown(program, argument);
        if (flag->argument == NULL)
            continue;
        if (letter[1] == '\0' && next == NULL)
            fail_value(program, flag, NULL);
        return letter[1] == '\0';
    }
    return false;
}

/* Looks at one argument that begins with two dashes; true if the next one is its value. */
static bool check_long(const struct wire_program *program, char *argument, const char *next)
{
    char *name = argument + 2;
    size_t size = strcspn(name, "=");
    for (size_t i = 0; i < size; i++) {
        if (name[i] == '-')
            name[i] = '_';
    }
    if (strcmp(name, "help") == 0)
        tell_help(program);
    if (strcmp(name, "help_testing") == 0 && program->testing != NULL) {
        puts(program->testing);
        exit(WIRE_EXIT_OK);
    }
    if (strcmp(name, "version") == 0)
        tell_version(program);
    const struct wire_flag *flag = find_flag(program, name, size);
    if (flag == NULL)
        fail_unknown(program, argument);
    if (flag->argument == NULL && name[size] == '=')
        wire_flags_fail(program, flag->name, name + size + 1, "no value");
    if (flag->argument == NULL || name[size] == '=')
        return false;
    /* The next flag in place of a value is a value forgotten; one that looks so goes behind a =. */
    if (next == NULL || strncmp(next, "--", 2) == 0)
        fail_value(program, flag, next);
    return true;
}

/* A lone dash is one, and a negative number, too, where words are expected. */
static bool is_word(const struct wire_program *program, const char *argument)
{
    bool is_number = argument[0] == '-' && argument[1] >= '0' && argument[1] <= '9';
    return argument[0] != '-' || argument[1] == '\0' || (is_number && program->rest != NULL);
}

static void move_up(char **argv, int from, int to)
{
    char *moved = argv[from];
    memmove(argv + to + 1, argv + to, (size_t)(from - to) * sizeof *argv);
    argv[to] = moved;
}

/* getopt_long alone would take unambiguous beginnings of names, knows one spelling, and takes negative numbers for
 * flags: this pass admits whole names only, writes underscores for hyphens in them, and puts flags and their values
 * before all words. Returns where they end; there may be a "--" before the words. */
static int check_names(const struct wire_program *program, int argc, char **argv)
{
    int end = 1;
    bool has_word = false; /* one before it may make -h a value that nobody wanted help with */
    for (int i = 1; i < argc; i++) {
        const char *next = i + 1 < argc ? argv[i + 1] : NULL;
        if (strcmp(argv[i], "--") == 0) {
            move_up(argv, i, end);
            break;
        }
        has_word = has_word || is_word(program, argv[i]);
        if (is_word(program, argv[i]))
            continue;
        if (!has_word && strcmp(argv[i], "-h") == 0)
            tell_help(program);
        if (!has_word && strcmp(argv[i], "-V") == 0)
            tell_version(program);
        bool has_value = argv[i][1] == '-' ? check_long(program, argv[i], next) : check_letters(program, argv[i], next);
        move_up(argv, i, end++);
        if (has_value)
            move_up(argv, ++i, end++);
    }
    return end;
}

/* --- values ---------------------------------------------------------------------------------- */

static void take_number(const struct wire_program *program, const struct wire_flag *flag,
                        const char *given)
{
    uint64_t number = 0;
    bool ok = given[0] != '\0';
    for (const char *at = given; *at != '\0' && ok; at++) {
        unsigned digit = (unsigned)(*at - '0');
        ok = digit <= 9 && number <= (UINT64_MAX - digit) / 10;
        if (ok)
            number = number * 10 + digit;
    }
    if (!ok || number < flag->min || number > flag->max)
        fail_value(program, flag, given);
    *flag->number = number;
}

wire_time wire_flags_seconds(const struct wire_program *program, const char *flag, const char *given,
                             double seconds_min)
{
    char *end;
    double seconds = strtod(given, &end); /* which takes hexadecimal digits, too, and words */
    bool is_decimal = end != given && *end == '\0' && given[strspn(given, "0123456789.eE+-")] == '\0';
    if (!is_decimal || !(seconds >= seconds_min && seconds <= SECONDS_MAX))
        wire_flags_fail(program, flag, given, "a number from %g to %d", seconds_min, SECONDS_MAX);
    wire_time time = (wire_time)(seconds * WIRE_SECOND);
    return time == 0 && seconds > 0 ? 1 : time;
}

/* A flag given twice: the last one counts, so that scripts can append. */
static void take_value(const struct wire_program *program, const struct wire_flag *flag,
                       const char *given, bool *seen)
{
    if (*seen && flag->is_single)
        wire_flags_fail(program, flag->name, given, "this flag only once");
    *seen = true;
    if (flag->given != NULL)
        *flag->given = true;
    if (flag->argument == NULL)
        *flag->on = true;
    else if (flag->number != NULL)
        take_number(program, flag, flag->resolve == NULL ? given : flag->resolve(program, given));
    else if (given[0] == '\0')
        fail_value(program, flag, given);
    else
        *flag->text = given;
}

/* Whether the flag, or one that replaces it, was given. */
static bool is_chosen(const struct wire_program *program, const struct wire_flag *flag, const bool *seen)
{
    for (size_t i = 0; i < program->flag_count; i++) {
        const struct wire_flag *other = &program->flags[i];
        if (seen[i] && (other == flag || (flag->choice != 0 && other->choice == flag->choice)))
            return true;
    }
    return false;
}

static void take_environment(const struct wire_program *program, bool *seen)
{
    for (size_t i = 0; i < program->flag_count; i++) {
        const struct wire_flag *flag = &program->flags[i];
        const char *value = flag->variable == NULL ? NULL : getenv(flag->variable);
        if (value == NULL || value[0] == '\0' || is_chosen(program, flag, seen))
            continue;
        is_from_environment[i] = true;
        take_value(program, flag, value, &seen[i]);
    }
}

/* --- stored flags ---------------------------------------------------------------------------- */

void wire_flags_write(const struct wire_program *program, struct wire_writer *out)
{
    for (size_t i = 0; i < program->flag_count; i++) {
        const struct wire_flag *flag = &program->flags[i];
        if (!is_set[i] || flag->is_unstored)
            continue;
        wire_write_raw(out, span_of(flag->name, strlen(flag->name) + 1));
        if (flag->number != NULL)
            wire_write_format(out, "%" PRIu64, *flag->number);
        else if (flag->argument != NULL)
            wire_write_text(out, *flag->text);
        wire_write_raw(out, span_of("", 1));
    }
}

static bool take_text(struct span *list, const char **text)
{
    const uint8_t *end = list->size == 0 ? NULL : memchr(list->data, '\0', list->size);
    if (end == NULL)
        return false;
    *text = (const char *)list->data;
    *list = span_of(end + 1, list->size - (size_t)(end + 1 - list->data));
    return true;
}

bool wire_flags_next(struct span *list, const char **name, const char **value)
{
    return take_text(list, name) && take_text(list, value);
}

static void recall_flags(const struct wire_program *program, bool *seen)
{
    struct span list = program->recall();
    const char *name, *value;
    while (wire_flags_next(&list, &name, &value)) {
        const struct wire_flag *flag = find_flag(program, name, strlen(name));
        if (flag == NULL)
            wire_flags_fail(program, NULL, name, "one of its own among the stored flags: they are of another program or version");
        if (!seen[flag - program->flags] && !flag->is_unstored) /* an older version may have stored it */
            take_value(program, flag, value, &seen[flag - program->flags]);
    }
}

/* --- parsing --------------------------------------------------------------------------------- */

/* The first required flag that was not given, or NULL. */
static const struct wire_flag *find_missing(const struct wire_program *program, const bool *seen)
{
    for (size_t i = 0; i < program->flag_count; i++) {
        if (program->flags[i].required && !seen[i])
            return &program->flags[i];
    }
    return NULL;
}

static void require_flags(const struct wire_program *program, bool *seen)
{
    if (program->recall != NULL && find_missing(program, seen) != NULL)
        recall_flags(program, seen);
    const struct wire_flag *missing = find_missing(program, seen);
    if (missing != NULL && program->recall != NULL && !missing->is_unstored)
        wire_flags_fail(program, missing->name, NULL, "%s, or a directory that has the flags of an earlier start", missing->argument);
    if (missing != NULL)
        fail_value(program, missing, NULL);
    memcpy(is_set, seen, sizeof is_set);
}

static int index_of_letter(const struct wire_program *program, char letter)
{
    int index = 0;
    while (program->flags[index].letter != letter)
        index++;
    return index;
}

/* The first files that a program opens would take the places of streams that it was started without, and get what it
 * says to people. */
static void open_missing_streams(void)
{
    int file;
    do
        file = open("/dev/null", O_RDWR); /* the lowest number that is free */
    while (file >= 0 && file <= STDERR_FILENO);
    if (file >= 0)
        close(file);
}

int wire_flags_parse(const struct wire_program *program, int argc, char **argv)
{
    open_missing_streams();
    wire_signals_begin();
    int end = check_names(program, argc, argv);
    bool seen[FLAG_COUNT_MAX] = {false};
    struct option options[FLAG_COUNT_MAX + 1] = {{0}};
    char letters[2 * FLAG_COUNT_MAX + 1] = "";
    size_t letter_count = 0;
    assert(program->flag_count <= FLAG_COUNT_MAX);
    for (size_t i = 0; i < program->flag_count; i++) {
        options[i].name = program->flags[i].name;
        options[i].has_arg = program->flags[i].argument == NULL ? no_argument : required_argument;
        if (program->flags[i].letter == '\0')
            continue;
        letters[letter_count++] = program->flags[i].letter;
        if (program->flags[i].argument != NULL)
            letters[letter_count++] = ':';
    }
    optind = 0; /* glibc: from the start, whatever was parsed before */
    opterr = 0;
    int index = 0;
    int got;
    while ((got = getopt_long(end, argv, letters, options, &index)) != -1) {
        if (got == '?') /* not after check_names */
            fail_unknown(program, argv[optind - 1]);
        if (got != 0)
            index = index_of_letter(program, (char)got);
        take_value(program, &program->flags[index], optarg, &seen[index]);
    }
    take_environment(program, seen);
    require_flags(program, seen);
    int first = end < argc && strcmp(argv[end], "--") == 0 ? end + 1 : end;
    if (program->rest == NULL && first < argc)
        wire_flags_fail(program, NULL, argv[first], "nothing after the flags");
    return first;
}

struct span wire_flags_first_line(const struct wire_program *program, const char *flag, const char *path,
                                  struct wire_writer *line)
{
    struct wire_text form = {0};
    size_t size = 0;
    FILE *file = fopen(path, "re");
    for (int got = 0; file != NULL && got != EOF && size == line->size && size <= FIRST_LINE_BYTES_MAX;) {
        got = getc(file); /* a pipe may stay open behind the line */
        if (got == EOF)
            wire_text_end(&form, line);
        else
            wire_text_take(&form, span_of(&(uint8_t){(uint8_t)got}, 1), line);
        while (size < line->size && line->data[size] != '\r' && line->data[size] != '\n')
            size++;
    }
    if (file == NULL || ferror(file) != 0)
        wire_flags_fail(program, flag, path, "a file that can be read (%s)", strerror(errno));
    fclose(file);
    line->size = size;
    wire_write_raw(line, span_of("", 1));
    return span_of(line->data, size);
}

size_t wire_flags_addresses(const struct wire_program *program, const char *flag, const char *given,
                            struct wire_address *addresses, size_t max)
{
    const char *problem;
    char bad_part[WIRE_ADDRESS_TEXT_MAX];
    size_t count = 0;
    if (given == NULL)
        return 0;
    if (wire_address_list_parse(given, addresses, max, &count, &problem, bad_part) != WIRE_OK)
        wire_flags_fail(program, flag, bad_part, "%s", problem);
    if (count == 0)
        wire_flags_fail(program, flag, given, "at least one address");
    return count;
}
