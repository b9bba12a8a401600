#include "tools/bench/workload.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/bench/zipfian.h"
#include "wire/base/buf.h"
#include "wire/base/limits.h"
#include "wire/cli/say.h"
#include "wire/cli/text.h"

enum {
    FILE_BYTES_MAX = 1024 * 1024, /* a longer file is no property file */
    FIELDS_MAX = 10000,           /* of a record */
    UNKNOWN_SAID_MAX = 10,        /* names of a file that get a line each */
    SHOWN_BYTES = 80,             /* of a text of the file in a line; the rest is left out */
};

static_assert(sizeof "user" - 1 + YCSB_PADDING_MAX < YCSB_KEY_BYTES, "a padded key fits");
static_assert(YCSB_PADDING_MAX > 20, "so that any key fits");

/* The files that come with YCSB, and W. */
static const struct {
    char letter;
    const char *text;
} builtins[] = {
    {'a', "readproportion=0.5\nupdateproportion=0.5\nrequestdistribution=zipfian\n"},
    {'b', "readproportion=0.95\nupdateproportion=0.05\nrequestdistribution=zipfian\n"},
    {'c', "readproportion=1\nupdateproportion=0\nrequestdistribution=zipfian\n"},
    {'d', "readproportion=0.95\nupdateproportion=0\ninsertproportion=0.05\n"
          "requestdistribution=latest\n"},
    {'e', "readproportion=0\nupdateproportion=0\nscanproportion=0.95\ninsertproportion=0.05\n"
          "requestdistribution=zipfian\nmaxscanlength=100\nscanlengthdistribution=uniform\n"},
    {'f', "readproportion=0.5\nupdateproportion=0\nreadmodifywriteproportion=0.5\n"
          "requestdistribution=zipfian\n"},
    {'w', "readproportion=0\nupdateproportion=1\nrequestdistribution=zipfian\n"},
};

const char *ycsb_kind_text(enum ycsb_kind kind)
{
    static const char *const texts[] = {
#define X(name, text) [YCSB_##name] = text,
        YCSB_KINDS(X)
#undef X
    };
    return texts[kind];
}

/* --- reading properties ---------------------------------------------------------------------- */

/* Reads one property after the other; the first problem stays. */
struct source {
    struct ycsb_properties *properties; /* what there is */
    struct ycsb_problem *problem;       /* for the first problem */
    bool failed;                        /* there was one */
    size_t found;                       /* properties that were there */
};

/* Cut to fit, and without bytes that a terminal may not print. */
static void show(const char *given, char shown[SHOWN_BYTES])
{
    size_t i = 0;
    for (; given[i] != '\0' && i < SHOWN_BYTES - 1; i++)
        shown[i] = isprint((unsigned char)given[i]) ? given[i] : '?';
    shown[i] = '\0';
}

static void fail(struct source *self, const char *name, const char *given, const char *expected)
{
    char shown[SHOWN_BYTES];
    if (self->failed)
        return;
    show(given, shown);
    self->failed = true;
    snprintf(self->problem->text, sizeof self->problem->text, "%s: given '%s', expected %s", name,
             shown, expected);
}

/* Value of a property; NULL: it is not there. */
static const char *find(struct source *self, const char *name)
{
    const char *value = ycsb_properties_find(self->properties, name);
    self->found += value != NULL;
    return value;
}

static uint64_t read_number(struct source *self, const char *name, uint64_t preset, uint64_t min,
                            uint64_t max)
{
    const char *text = find(self, name);
    if (text == NULL)
        return preset;
    char *end;
    errno = 0;
    unsigned long long number = strtoull(text, &end, 10);
    if (!isdigit((unsigned char)text[0]) || *end != '\0' || errno != 0 || number < min ||
        number > max) {
        char expected[96];
        snprintf(expected, sizeof expected, "a number from %" PRIu64 " to %" PRIu64, min, max);
        fail(self, name, text, expected);
        return preset;
    }
    return number;
}

static double read_share(struct source *self, const char *name, double preset)
{
    const char *text = find(self, name);
    if (text == NULL)
        return preset;
    char *end;
    double share = strtod(text, &end);
    if (text[0] == '\0' || *end != '\0' || !isfinite(share) || share < 0) {
        fail(self, name, text, "a number that is not negative");
        return preset;
    }
    return share;
}

/* The index of the value among `count` words. */
static size_t read_word(struct source *self, const char *name, size_t preset,
                        const char *const *words, size_t count)
{
    const char *text = find(self, name);
    if (text == NULL)
        return preset;
    char expected[128] = "";
    for (size_t i = 0; i < count; i++) {
        if (strcmp(text, words[i]) == 0)
            return i;
        size_t used = strlen(expected);
        snprintf(expected + used, sizeof expected - used, "%s%s", i == 0 ? "" : " or ", words[i]);
    }
    fail(self, name, text, expected);
    return preset;
}

/* --- what they mean -------------------------------------------------------------------------- */

static void read_mix(struct source *source, struct ycsb_workload *workload)
{
    double *shares = workload->shares;
    shares[YCSB_READ] = read_share(source, "readproportion", 0.95);
    shares[YCSB_UPDATE] = read_share(source, "updateproportion", 0.05);
    shares[YCSB_INSERT] = read_share(source, "insertproportion", 0);
    shares[YCSB_SCAN] = read_share(source, "scanproportion", 0);
    shares[YCSB_READ_MODIFY_WRITE] = read_share(source, "readmodifywriteproportion", 0);
    double sum = 0;
    for (int kind = 0; kind < YCSB_KIND_COUNT; kind++)
        sum += shares[kind];
    if (!(sum > 0))
        fail(source, "readproportion and the others", "0", "a sum above 0");
}

static void read_choices(struct source *source, struct ycsb_workload *workload)
{
    static const char *const requests[] = {"uniform", "zipfian", "latest"};
    static const char *const lengths[] = {"uniform", "zipfian"};
    static const char *const orders[] = {"hashed", "ordered"};
    static const char *const truths[] = {"false", "true"};
    static const char *const sizes[] = {"constant"};
    static const char *const no[] = {"false"};
    static const char *const yes[] = {"true"};
    workload->request =
        (enum ycsb_distribution)read_word(source, "requestdistribution", 0, requests, 3);
    workload->scan_length =
        (enum ycsb_distribution)read_word(source, "scanlengthdistribution", 0, lengths, 2);
    workload->ordered = read_word(source, "insertorder", 0, orders, 2) == 1;
    workload->write_all_fields = read_word(source, "writeallfields", 0, truths, 2) == 1;
    read_word(source, "fieldlengthdistribution", 0, sizes, 1);
    read_word(source, "dataintegrity", 0, no, 1);
    read_word(source, "dotransactions", 0, yes, 1);
}

static void read_sizes(struct source *source, struct ycsb_workload *workload)
{
    workload->record_count = read_number(source, "recordcount", 1000, 1, YCSB_RECORDS_MAX);
    workload->operation_count = read_number(source, "operationcount", 0, 0, INT64_MAX);
    workload->seconds_max = read_number(source, "maxexecutiontime", 0, 0, YCSB_SECONDS_MAX);
    workload->client_count = read_number(source, "threadcount", 0, 1, WIRE_SESSION_COUNT_MAX);
    workload->rate = read_number(source, "target", 0, 0, YCSB_RATE_MAX);
    workload->scan_max = read_number(source, "maxscanlength", 1000, 1, YCSB_SCAN_MAX);
    workload->scan_min = read_number(source, "minscanlength", 1, 1, workload->scan_max);
    workload->field_count = read_number(source, "fieldcount", 10, 1, FIELDS_MAX);
    workload->field_bytes =
        read_number(source, "fieldlength", 100, 1, WIRE_VALUE_BYTES_MAX / workload->field_count);
    workload->zero_padding = read_number(source, "zeropadding", 1, 0, YCSB_PADDING_MAX);
    read_number(source, "insertstart", 0, 0, 0);
    read_number(source, "insertcount", 0, workload->record_count, workload->record_count);
}

/* Properties of YCSB's that change no call: where records are, what is asked of a record that is read
 * whole here, how often to try again, what a refused distribution would be like, and how to measure
 * and report. A dot at the end: all names that begin so. */
static void pass_over_others(struct source *source)
{
    static const char *const names[] = {
        "table", "fieldnameprefix", "readallfields", "readallfieldsbyname", "minfieldlength",
        "fieldlengthhistogram", "hotspotdatafraction", "hotspotopnfraction", "exponential.",
        "core_workload_insertion_retry_limit", "core_workload_insertion_retry_interval",
        "core_workload_insertion_keep_going_on_error", "db", "db.", "basicdb.", "exporter",
        "exportfile", "label", "status", "status.", "spin.sleep", "measurementtype", "measurement.",
        "hdrhistogram.", "histogram.", "timeseries.", "htrace.", "reportlatencyforeacherror",
        "latencytrackederrors",
    };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        size_t size = strlen(names[i]);
        if (names[i][size - 1] != '.') {
            find(source, names[i]);
            continue;
        }
        for (size_t j = 0; j < source->properties->count; j++) {
            if (strncmp(source->properties->items[j].name, names[i], size) == 0)
                find(source, source->properties->items[j].name);
        }
    }
}

enum wire_error ycsb_workload_of(struct ycsb_properties *properties,
                                 struct ycsb_workload *workload, struct ycsb_problem *problem)
{
    static const char *const classes[] = {"site.ycsb.workloads.CoreWorkload",
                                          "com.yahoo.ycsb.workloads.CoreWorkload"};
    struct source source = {.properties = properties, .problem = problem};
    struct ycsb_workload read = {0};
    read_word(&source, "workload", 0, classes, 2);
    read_mix(&source, &read);
    read_choices(&source, &read);
    read_sizes(&source, &read);
    pass_over_others(&source);
    if (source.found == 0 && properties->count > 0)
        fail(&source, "the file", properties->items[0].name, "a property of YCSB, such as readproportion=0.5");
    if (source.failed)
        return WIRE_USAGE;
    *workload = read;
    return WIRE_OK;
}

/* --- where they come from -------------------------------------------------------------------- */

enum wire_error ycsb_workload_builtin(const char *letter, struct ycsb_workload *workload)
{
    for (size_t i = 0; i < sizeof builtins / sizeof builtins[0]; i++) {
        if (tolower((unsigned char)letter[0]) != builtins[i].letter || letter[1] != '\0')
            continue;
        struct ycsb_properties properties = {0};
        struct ycsb_problem problem;
        ycsb_properties_add(&properties, span_text(builtins[i].text));
        enum wire_error error = ycsb_workload_of(&properties, workload, &problem);
        assert(error == WIRE_OK);
        ycsb_properties_free(&properties);
        return WIRE_OK;
    }
    return WIRE_NOT_FOUND;
}

static enum wire_error say(struct ycsb_problem *problem, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static enum wire_error say(struct ycsb_problem *problem, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(problem->text, sizeof problem->text, format, arguments);
    va_end(arguments);
    return WIRE_USAGE;
}

/* The whole file, to be freed. */
static enum wire_error read_file(const char *path, char **text, size_t *size,
                                 struct ycsb_problem *problem)
{
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return say(problem, "neither one of a b c d e f w nor a file that can be read (%s)",
                   strerror(errno));
    char *bytes = wire_alloc(FILE_BYTES_MAX + 1);
    size_t got = fread(bytes, 1, FILE_BYTES_MAX + 1, file);
    bool failed = ferror(file) != 0;
    int why = errno;
    fclose(file);
    if (!failed && got <= FILE_BYTES_MAX) {
        *text = bytes;
        *size = got;
        return WIRE_OK;
    }
    free(bytes);
    return failed ? say(problem, "neither one of a b c d e f w nor a file that can be read (%s)",
                        strerror(why))
                  : say(problem, "too long for a property file");
}

/* A misspelt name leaves a default in place, and the run is another one than was meant. */
static void say_unknown(const char *path, const struct ycsb_properties *properties)
{
    size_t count = 0;
    for (size_t i = 0; i < properties->count; i++) {
        const struct ycsb_property *property = &properties->items[i];
        char shown[SHOWN_BYTES];
        char strange[WIRE_TEXT_NAME_BYTES] = "";
        if (property->asked || ++count > UNKNOWN_SAID_MAX)
            continue;
        show(property->name, shown);
        bool is_strange = wire_text_find_strange(span_text(property->name), strange);
        wire_say("%s:%zu: '%s' is no property of YCSB's workloads and is ignored%s%s", path,
                 property->line, shown, is_strange ? "; it holds " : "", strange);
    }
    if (count > UNKNOWN_SAID_MAX)
        wire_say("%s: %zu more names are ignored", path, count - UNKNOWN_SAID_MAX);
}

enum wire_error ycsb_workload_find(const char *name, struct ycsb_workload *workload,
                                   struct ycsb_problem *problem)
{
    if (ycsb_workload_builtin(name, workload) == WIRE_OK)
        return WIRE_OK;
    char *text = NULL;
    size_t size = 0;
    if (read_file(name, &text, &size, problem) != WIRE_OK)
        return WIRE_USAGE;
    struct ycsb_properties properties = {0};
    struct wire_writer plain = {0};
    wire_text_convert(span_of(text, size), &plain);
    ycsb_properties_add(&properties, wire_writer_span(&plain));
    wire_writer_free(&plain);
    free(text);
    enum wire_error error = properties.count == 0
                                ? say(problem, "the file holds no property")
                                : ycsb_workload_of(&properties, workload, problem);
    if (error == WIRE_OK)
        say_unknown(name, &properties);
    ycsb_properties_free(&properties);
    return error;
}

/* Without snprintf: this runs for every call. */
size_t ycsb_workload_key(const struct ycsb_workload *workload, uint64_t record,
                         char key[YCSB_KEY_BYTES])
{
    char digits[YCSB_PADDING_MAX];
    size_t count = 0;
    uint64_t number = workload->ordered ? record : ycsb_hash(record);
    for (; number > 0 || count == 0; number /= 10)
        digits[count++] = (char)('0' + number % 10);
    while (count < workload->zero_padding)
        digits[count++] = '0';
    memcpy(key, "user", 4);
    for (size_t i = 0; i < count; i++)
        key[4 + i] = digits[count - 1 - i];
    key[4 + count] = '\0';
    return 4 + count;
}
