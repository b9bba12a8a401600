#include "client/cli/line.h"

#include <stdlib.h>
#include <strings.h>

#include "wire/kv/check.h"
#include "wire/cli/text.h"

enum {
    ESCAPE_BYTES = 4, /* a byte takes that many with escapes */
};

static bool is_white(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

/* --- lines ------------------------------------------------------------------------------------ */

static size_t split(struct span bytes, struct span fields[LINE_WORDS_MAX])
{
    size_t count = 0;
    size_t at = 0;
    while (count < LINE_WORDS_MAX) {
        while (at < bytes.size && is_white(bytes.data[at]))
            at++;
        if (at == bytes.size)
            break;
        size_t start = at;
        while (at < bytes.size && !is_white(bytes.data[at]))
            at++;
        fields[count++] = span_of(bytes.data + start, at - start);
    }
    return count;
}

/* What stands at the beginning of a line. */
static const struct word {
    const char *text;  /* the word itself */
    size_t fields;     /* with the word */
    size_t fewest;     /* likewise, where the last one may be left out */
    const char *usage; /* if the fields are not as many */
} WORDS[] = {
    [VERB_PUT] = {"PUT", 3, 3, "PUT takes a key and a value"},
    [VERB_SWAP] = {"SWAP", 3, 3, "SWAP takes a key and a value"},
    [VERB_GET] = {"GET", 2, 2, "GET takes a key"},
    [VERB_DELETE] = {"DELETE", 2, 2, "DELETE takes a key"},
    [VERB_SCAN] = {"SCAN", 3, 3, "SCAN takes two keys"},
    [VERB_CAS] = {"CAS", 4, 4, "CAS takes a key, the value that it has, and a new one"},
    [VERB_CREATE] = {"CREATE", 3, 3, "CREATE takes a key and a value"},
    [VERB_INCR] = {"INCR", 3, 2, "INCR takes a key, and maybe a number"},
    [VERB_WHERE] = {"WHERE", 2, 2, "WHERE takes a key"},
    [VERBS] = {"STOP", 1, 1, "STOP takes nothing"},
};

const char *line_word(enum line_verb verb)
{
    return WORDS[verb].text;
}

/* VERBS: it is STOP; more: it is no word. */
static size_t find_word(struct span field)
{
    size_t index = 0;
    while (index <= VERBS && !span_equal(field, span_text(WORDS[index].text)))
        index++;
    return index;
}

static struct line error(const char *problem)
{
    return (struct line){.kind = LINE_ERROR, .problem = problem};
}

static struct line call_of(enum line_verb verb, const struct span *fields, size_t count)
{
    if (fields[1].size == 0)
        return error("a key cannot be empty");
    struct line line = {.kind = LINE_CALL, .call.verb = verb, .call.key = fields[1], .call.amount = 1};
    if (verb == VERB_INCR && count > 2 && !wire_number_parse(fields[2], &line.call.amount))
        return error("INCR adds a whole number of 64 bits");
    if (verb == VERB_CAS)
        line.call.old = fields[2];
    if (verb != VERB_INCR && count > 2)
        line.call.value = fields[count - 1];
    bool second_is_key = verb == VERB_SCAN;
    if (second_is_key && line.call.value.size == 0)
        return error("a key cannot be empty");
    if (line.call.key.size > WIRE_KEY_BYTES_MAX ||
        (second_is_key && line.call.value.size > WIRE_KEY_BYTES_MAX))
        return error("a key is longer than 511 bytes");
    if (line.call.value.size > WIRE_VALUE_BYTES_MAX || line.call.old.size > WIRE_VALUE_BYTES_MAX)
        return error("the value is longer than 1 MiB");
    return line;
}

void line_raise_word(uint8_t *bytes, size_t size)
{
    size_t at = 0;
    while (at < size && is_white(bytes[at]))
        at++;
    for (; at < size && !is_white(bytes[at]); at++) {
        if (bytes[at] >= 'a' && bytes[at] <= 'z')
            bytes[at] = (uint8_t)(bytes[at] - 'a' + 'A');
    }
}

bool line_is_word(struct span word, const char *text)
{
    return word.size == strlen(text) && strncasecmp((const char *)word.data, text, word.size) == 0;
}

bool line_parse_ttl(struct span seconds, uint64_t *ttl_ms)
{
    char text[64], *end;
    if (seconds.size == 0 || seconds.size >= sizeof text)
        return false;
    memcpy(text, seconds.data, seconds.size);
    text[seconds.size] = '\0';
    double ms = strtod(text, &end) * 1000; /* which takes hexadecimal digits and words, too */
    if (strspn(text, "0123456789.eE+-") != seconds.size || *end != '\0' || ms < 0 || ms > (double)WIRE_LIFE_MS_MAX)
        return false;
    *ttl_ms = (uint64_t)ms;
    *ttl_ms += (double)*ttl_ms < ms; /* up: a key never expires early, and only 0 means never */
    return true;
}

#define NO_SUCH_CALL(more) "no such call: expected PUT, SWAP, GET, DELETE, SCAN, CAS, CREATE, INCR" more " or STOP"

struct line line_of_words(const struct span *words, size_t count)
{
    if (count == 0)
        return (struct line){.kind = LINE_EMPTY};
    size_t index = find_word(words[0]);
    if (index > VERBS)
        return (struct line){.kind = LINE_ERROR,
                             .problem = NO_SUCH_CALL(", WHERE"),
                             .unknown = true};
    if (count < WORDS[index].fewest || count > WORDS[index].fields)
        return error(WORDS[index].usage);
    if (index == VERBS)
        return (struct line){.kind = LINE_STOP};
    return call_of((enum line_verb)index, words, count);
}

static const char NUL_IN_LINE[] = "a NUL byte in the line";

static bool is_plain_word(struct span word)
{
    size_t index = find_word(word);
    return index <= VERBS && index != VERB_WHERE;
}

/* Programs count on an error for these, so it says how to get another answer. */
static bool is_lower_case(struct span word)
{
    uint8_t raised[8];
    if (word.size > sizeof raised)
        return false;
    memcpy(raised, word.data, word.size);
    line_raise_word(raised, word.size);
    return is_plain_word(span_of(raised, word.size));
}

struct line line_parse(struct span bytes)
{
    struct span fields[LINE_WORDS_MAX];
    size_t count = split(bytes, fields);
    if (bytes.size > 0 && memchr(bytes.data, 0, bytes.size) != NULL)
        return error(NUL_IN_LINE);
    if (count == 0 || is_plain_word(fields[0]))
        return line_of_words(fields, count);
    return (struct line){.kind = LINE_ERROR,
                         .problem = is_lower_case(fields[0])
                                        ? "a call is in upper case here; behind -w escaped either will do"
                                        : NO_SUCH_CALL(""),
                         .unknown = true};
}

/* --- escapes ---------------------------------------------------------------------------------- */

static int hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20; /* lower case */
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Undoes the escape at `at`, behind the backslash. Returns the bytes it took, 0: it is none. */
static size_t undo_escape(struct span field, size_t at, uint8_t *byte)
{
    if (at < field.size && field.data[at] == '\\') {
        *byte = '\\';
        return 1;
    }
    if (at + 2 >= field.size || field.data[at] != 'x')
        return 0;
    int high = hex_digit(field.data[at + 1]), low = hex_digit(field.data[at + 2]);
    *byte = (uint8_t)(high * 16 + low);
    return high >= 0 && low >= 0 ? 3 : 0;
}

/* Undoes the escapes of a field that lies at `to`. False: one of them is none. */
static bool undo_escapes(struct span *field, uint8_t *to)
{
    size_t size = 0;
    if (span_equal(*field, span_text("\\e"))) {
        *field = span_of(to, 0);
        return true;
    }
    for (size_t at = 0; at < field->size;) {
        uint8_t byte = field->data[at++];
        if (byte == '\\') {
            size_t taken = undo_escape(*field, at, &byte);
            if (taken == 0)
                return false;
            at += taken;
        }
        to[size++] = byte;
    }
    *field = span_of(to, size);
    return true;
}

const char *line_split_escaped(uint8_t *bytes, size_t size, struct span fields[LINE_WORDS_MAX], size_t *count)
{
    *count = split(span_of(bytes, size), fields);
    if (size > 0 && memchr(bytes, 0, size) != NULL)
        return NUL_IN_LINE;
    for (size_t i = 1; i < *count; i++) {
        if (!undo_escapes(&fields[i], bytes + (fields[i].data - bytes)))
            return "a backslash is followed by another one, by xNN, or by e alone";
    }
    return NULL;
}

struct line line_parse_escaped(uint8_t *bytes, size_t size)
{
    struct span fields[LINE_WORDS_MAX];
    size_t count;
    const char *problem = line_split_escaped(bytes, size, fields, &count);
    return problem != NULL ? error(problem) : line_of_words(fields, count);
}

struct line line_parse_dumped(uint8_t *bytes, size_t size)
{
    struct span fields[LINE_WORDS_MAX];
    size_t count;
    int64_t life = 0;
    const char *problem = line_split_escaped(bytes, size, fields, &count);
    bool has_life = problem == NULL && count == 4 && find_word(fields[0]) == VERB_PUT;
    if (has_life && (!wire_number_parse(fields[3], &life) || life < 1 || life > (int64_t)WIRE_LIFE_MS_MAX))
        problem = "a fourth word is a TTL of 1 millisecond to 100 years; write a blank in a value as \\x20";
    if (problem != NULL)
        return error(problem);
    struct line line = line_of_words(fields, has_life ? 3 : count);
    line.call.life_ms = (uint64_t)life;
    return line;
}

/* --- quotes ----------------------------------------------------------------------------------- */

/* Takes the flags of a scan out of its words. False: one of them is none. */
static bool take_flags(struct span *words, size_t *count, struct line_call *scan)
{
    size_t kept = 0;
    int64_t limit;
    for (size_t i = 0; i < *count; i++) {
        bool has_next = i + 1 < *count;
        if (span_equal(words[i], span_text("--keys"))) {
            scan->keys_only = true;
        } else if (span_equal(words[i], span_text("--reverse")) && scan->verb == VERB_SCAN) {
            scan->reverse = true;
        } else if (span_equal(words[i], span_text("--prefix")) && has_next) {
            scan->prefix = words[++i];
        } else if (span_equal(words[i], span_text("--limit")) && has_next &&
                   wire_number_parse(words[i + 1], &limit) && limit > 0) {
            scan->limit = (uint64_t)limit;
            i++;
        } else if (words[i].size > 1 && memcmp(words[i].data, "--", 2) == 0) {
            return false;
        } else {
            words[kept++] = words[i];
        }
    }
    *count = kept;
    return true;
}

static struct line scan_of_words(struct span *words, size_t count)
{
    struct line_call scan = {.verb = VERB_SCAN};
    if (!take_flags(words, &count, &scan))
        return error("SCAN takes two keys or none, --prefix P, --limit N, --keys and --reverse");
    if (count > 1) {
        struct line range = line_of_words(words, count);
        if (range.kind == LINE_ERROR)
            return range;
        scan.key = range.call.key;
        scan.value = range.call.value;
    }
    return (struct line){.kind = LINE_CALL, .call = scan};
}

static struct line watch_of_words(struct span *words, size_t count)
{
    struct line_call watch = {0};
    if (!take_flags(words, &count, &watch) || count > 2 || (count == 2 && watch.prefix.size > 0))
        return error("WATCH takes a key or --prefix P or neither, --limit N and --keys");
    if (count == 2)
        watch.key = words[1];
    if (count == 2 && !wire_kv_key_ok(watch.key))
        return error("a key is 1 to 511 bytes");
    return (struct line){.kind = LINE_WATCH, .call = watch};
}

/* Takes --ttl SECONDS out of the words of a call that sets a key. A call without extra words has no flag, so a key or
 * a value may be "--ttl". */
static struct line setting_of_words(enum line_verb verb, struct span *words, size_t count)
{
    uint64_t ttl_ms = 0;
    for (size_t i = count - 2; count == WORDS[verb].fields + 2 && i > 0; i--) {
        if (!span_equal(words[i], span_text("--ttl")) && !span_equal(words[i], span_text("--life")))
            continue;
        if (!line_parse_ttl(words[i + 1], &ttl_ms))
            return error("--ttl takes " LINE_TTL_RANGE);
        count -= 2;
        memmove(words + i, words + i + 2, (count - i) * sizeof *words);
    }
    struct line line = line_of_words(words, count);
    line.call.life_ms = ttl_ms;
    return line;
}

struct line line_of_typed_words(struct span *words, size_t count)
{
    if (count == 0)
        return (struct line){.kind = LINE_EMPTY};
    const size_t verb = find_word(words[0]);
    if (verb == VERB_SCAN)
        return scan_of_words(words, count);
    if (span_equal(words[0], span_text("WATCH")))
        return watch_of_words(words, count);
    if (verb == VERB_PUT || verb == VERB_CREATE || verb == VERB_CAS)
        return setting_of_words((enum line_verb)verb, words, count);
    if (verb != VERB_DELETE || count != 3 || !span_equal(words[1], span_text("--prefix")))
        return line_of_words(words, count);
    if (!wire_kv_key_ok(words[2]))
        return error("the prefix to delete is 1 to 511 bytes");
    return (struct line){.kind = LINE_CALL, .call = {.verb = VERB_DELETE, .prefix = words[2]}};
}

/* Takes what stands in quotes, or behind a backslash, from `at` on. Returns where it ends, 0: it does not. */
static size_t take_quoted(struct span line, size_t at, uint8_t *word, size_t *size)
{
    uint8_t quote = line.data[at++];
    if (quote == '\\') {
        if (at == line.size)
            return 0;
        word[(*size)++] = line.data[at++];
        return at;
    }
    for (; at < line.size && line.data[at] != quote; at++) {
        bool escapes = quote == '"' && line.data[at] == '\\' && at + 1 < line.size &&
                       memchr("\"\\$`", line.data[at + 1], 4) != NULL;
        at += escapes;
        word[(*size)++] = line.data[at];
    }
    return at < line.size ? at + 1 : 0;
}

const char *line_split_quoted(uint8_t *bytes, size_t size, struct span fields[LINE_WORDS_MAX], size_t *count)
{
    struct span line = span_of(bytes, size);
    size_t at = 0;
    *count = 0;
    while (*count < LINE_WORDS_MAX) {
        while (at < size && is_white(bytes[at]))
            at++;
        if (at == size)
            break;
        uint8_t *word = bytes + at; /* never longer than what it is made of */
        size_t length = 0;
        while (at < size && !is_white(bytes[at])) {
            if (memchr("'\"\\", bytes[at], 3) == NULL)
                word[length++] = bytes[at++];
            else if ((at = take_quoted(line, at, word, &length)) == 0)
                return "a quote is not closed, or nothing stands behind the last backslash";
        }
        fields[(*count)++] = span_of(word, length);
    }
    return NULL;
}

struct line line_parse_quoted(uint8_t *bytes, size_t size)
{
    struct span words[LINE_WORDS_MAX];
    size_t count;
    const char *problem = line_split_quoted(bytes, size, words, &count);
    return problem != NULL ? error(problem) : line_of_typed_words(words, count);
}

/* --- gathering -------------------------------------------------------------------------------- */

static void take_text(struct line_reader *self, struct span text)
{
    if (self->too_long || text.size == 0)
        return;
    if (self->bytes.size + text.size > (self->escaped ? ESCAPE_BYTES * (size_t)LINE_BYTES_MAX : LINE_BYTES_MAX))
        self->too_long = true;
    else
        wire_write_raw(&self->bytes, text);
}

/* Takes one run, white or not, that begins at `at`; returns where it ends. */
static size_t take_run(struct line_reader *self, struct span input, size_t at)
{
    bool white = is_white(input.data[at]);
    size_t end = at;
    while (end < input.size && input.data[end] != '\n' && is_white(input.data[end]) == white)
        end++;
    if (!white)
        take_text(self, span_of(input.data + at, end - at));
    else if (!self->blank)
        take_text(self, span_text(" "));
    self->blank = white;
    self->started = true;
    return end;
}

bool line_reader_feed(struct line_reader *self, struct span *input)
{
    size_t at = 0;
    while (at < input->size && input->data[at] != '\n')
        at = take_run(self, *input, at);
    bool complete = at < input->size;
    at += complete;
    *input = span_of(input->data + at, input->size - at);
    return complete;
}

struct line line_reader_parse(const struct line_reader *self)
{
    if (self->too_long)
        return error("the line is longer than any call");
    if (self->escaped) {
        line_raise_word(self->bytes.data, self->bytes.size);
        return self->dumped ? line_parse_dumped(self->bytes.data, self->bytes.size)
                            : line_parse_escaped(self->bytes.data, self->bytes.size);
    }
    return line_parse(wire_writer_span(&self->bytes));
}

void line_reader_next(struct line_reader *self)
{
    wire_writer_clear(&self->bytes);
    self->too_long = self->started = self->blank = false;
}

void line_reader_free(struct line_reader *self)
{
    wire_writer_free(&self->bytes);
    *self = (struct line_reader){0};
}
