#include "client/redis/base/resp.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "wire/kv/check.h"

enum {
    HEAD_BYTES_MAX = 32, /* of a line that holds a count or a size */
    ERROR_BYTES = 512,   /* longest text of an error */
};

void resp_reader_free(struct resp_reader *self)
{
    free(self->places);
    wire_writer_free(&self->line);
    *self = (struct resp_reader){0};
}

/* --- commands --------------------------------------------------------------------------------- */

static enum resp_event bad(struct resp_reader *self, const char *problem)
{
    self->problem = problem;
    return RESP_BAD;
}

static enum resp_event too_large(struct resp_reader *self, const char *problem)
{
    self->is_too_large = true;
    return bad(self, problem);
}

static void add_word(struct resp_reader *self, size_t begin, size_t size)
{
    if (self->count == self->room) {
        self->room = self->room == 0 ? 8 : 2 * self->room;
        self->places = wire_realloc(self->places, self->room * sizeof *self->places);
    }
    self->places[self->count++] = (struct resp_place){.begin = begin, .size = size};
}

/* The line at self->at, without its end. NOTHING: it has not ended yet; BAD: it is longer than
 * `max`. */
static enum resp_event take_line(struct resp_reader *self, struct span in, size_t max,
                                 struct span *line)
{
    const uint8_t *begin = in.data + self->at;
    size_t left = in.size - self->at;
    const uint8_t *end = left == 0 ? NULL : memchr(begin, '\n', left < max ? left : max);
    if (end == NULL)
        return left < max ? RESP_NOTHING : RESP_BAD;
    *line = span_of(begin, (size_t)(end - begin));
    self->at += line->size + 1;
    if (line->size > 0 && line->data[line->size - 1] == '\r')
        line->size--;
    return RESP_COMMAND;
}

/* A line that is a sign and a number of at least `min`. */
static bool take_head(struct span line, char sign, int64_t min, int64_t max, int64_t *number)
{
    return line.size > 1 && line.data[0] == (uint8_t)sign &&
           wire_number_parse(span_of(line.data + 1, line.size - 1), number) && *number >= min &&
           *number <= max;
}

static enum resp_event read_words(struct resp_reader *self, struct span in)
{
    size_t bytes_max = self->is_stranger ? RESP_STRANGER_BYTES_MAX : RESP_COMMAND_BYTES_MAX;
    while (self->left > 0) {
        size_t begin = self->at;
        int64_t size = 0;
        struct span line;
        enum resp_event event = take_line(self, in, HEAD_BYTES_MAX, &line);
        if (event == RESP_NOTHING)
            return event;
        if (event == RESP_BAD || !take_head(line, '$', 0, INT64_MAX, &size))
            return bad(self, "a word begins with $ and its size");
        if ((uint64_t)size > bytes_max - self->bytes)
            return too_large(self, self->is_stranger ? "before AUTH a command has at most 16 KiB"
                                                     : "a command has at most 16 MiB");
        if (in.size - self->at < (size_t)size + 2) {
            self->at = begin;
            return RESP_NOTHING;
        }
        if (memcmp(in.data + self->at + size, "\r\n", 2) != 0)
            return bad(self, "a word is longer than its size says");
        add_word(self, self->at, (size_t)size);
        self->at += (size_t)size + 2;
        self->bytes += (size_t)size;
        self->left--;
    }
    return RESP_COMMAND;
}

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t';
}

/* Where the places of the words count from. */
static const uint8_t *first_byte(const struct resp_reader *self, struct span in)
{
    return self->line.size > 0 ? self->line.data : in.data;
}

/* A web page can have a browser send lines here, commands among them. */
static bool is_of_web(const struct resp_reader *self, struct span in)
{
    struct span word = self->count == 0 ? span_of(NULL, 0)
                                        : span_of(first_byte(self, in) + self->places[0].begin,
                                                  self->places[0].size);
    return (word.size == 4 && strncasecmp((const char *)word.data, "post", 4) == 0) ||
           (word.size == 5 && strncasecmp((const char *)word.data, "host:", 5) == 0);
}

/* What stands behind a backslash between double quotes. */
static uint8_t take_escaped(struct span line, size_t *at)
{
    static const char names[] = "nrtba", bytes[] = "\n\r\t\b\a";
    const uint8_t *next = line.data + *at;
    unsigned byte;
    if (line.size - *at > 2 && next[0] == 'x' && isxdigit(next[1]) && isxdigit(next[2])) {
        char digits[] = {(char)next[1], (char)next[2], '\0'};
        byte = (unsigned)strtoul(digits, NULL, 16);
        *at += 3;
        return (uint8_t)byte;
    }
    const char *name = next[0] == '\0' ? NULL : strchr(names, next[0]);
    ++*at;
    return name == NULL ? next[0] : (uint8_t)bytes[name - names];
}

/* `at` is behind the quote that opens, and afterwards behind the one that closes. False: none does.
 */
static bool take_quoted(struct resp_reader *self, struct span line, uint8_t quote, size_t *at)
{
    while (*at < line.size) {
        uint8_t byte = line.data[(*at)++];
        bool is_escape = byte == '\\' && *at < line.size;
        if (byte == quote)
            return true;
        if (is_escape && quote == '"')
            byte = take_escaped(line, at);
        else if (is_escape && line.data[*at] == quote)
            byte = line.data[(*at)++];
        wire_write_raw(&self->line, span_of(&byte, 1));
    }
    return false;
}

/* As Redis reads them: a quote opens anywhere, and ends its word. */
static bool read_quoted_words(struct resp_reader *self, struct span line)
{
    for (size_t at = 0; at < line.size;) {
        size_t begin = self->line.size;
        if (is_blank(line.data[at])) {
            at++;
            continue;
        }
        while (at < line.size && !is_blank(line.data[at])) {
            uint8_t byte = line.data[at++];
            bool is_quote = byte == '"' || byte == '\'';
            if (!is_quote)
                wire_write_raw(&self->line, span_of(&byte, 1));
            else if (!take_quoted(self, line, byte, &at) ||
                     (at < line.size && !is_blank(line.data[at])))
                return false;
        }
        add_word(self, begin, self->line.size - begin);
    }
    return true;
}

static void read_plain_words(struct resp_reader *self, struct span line, size_t begin)
{
    for (size_t i = 0, end; i < line.size; i = end) {
        for (end = i; end < line.size && !is_blank(line.data[end]);)
            end++;
        if (end > i)
            add_word(self, begin + i, end - i);
        else
            end++;
    }
}

/* What somebody types who has no client at hand. */
static enum resp_event read_line(struct resp_reader *self, struct span in)
{
    struct span line;
    enum resp_event event = take_line(self, in, RESP_LINE_BYTES_MAX, &line);
    if (event != RESP_COMMAND)
        return event == RESP_BAD ? too_large(self, "a line has at most 64 KiB") : event;
    bool has_quotes = line.size > 0 && (memchr(line.data, '"', line.size) != NULL ||
                                        memchr(line.data, '\'', line.size) != NULL);
    if (!has_quotes)
        read_plain_words(self, line, (size_t)(line.data - in.data));
    else if (!read_quoted_words(self, line))
        return bad(self, "unbalanced quotes in request");
    if (is_of_web(self, in))
        return bad(self, "this is no web server");
    return RESP_COMMAND;
}

static enum resp_event begin_command(struct resp_reader *self, struct span in)
{
    size_t words_max = self->is_stranger ? RESP_STRANGER_WORDS_MAX : RESP_WORDS_MAX;
    int64_t count;
    struct span line;
    if (in.data[0] != '*')
        return read_line(self, in);
    enum resp_event event = take_line(self, in, HEAD_BYTES_MAX, &line);
    if (event == RESP_NOTHING)
        return event;
    if (event == RESP_BAD || !take_head(line, '*', -1, INT64_MAX, &count))
        return bad(self, "a command begins with * and the number of its words");
    if (count > (int64_t)words_max)
        return too_large(self, self->is_stranger ? "before AUTH a command has at most 10 words"
                                                 : "a command has at most 65536 words");
    self->left = count < 0 ? 0 : (size_t)count;
    return RESP_COMMAND;
}

enum resp_event resp_read(struct resp_reader *self, struct span *in)
{
    for (;;) {
        if (self->at == 0) {
            self->count = self->left = self->bytes = 0;
            wire_writer_free(&self->line);
            enum resp_event begun = in->size == 0 ? RESP_NOTHING : begin_command(self, *in);
            if (begun != RESP_COMMAND)
                return begun;
        }
        enum resp_event event = read_words(self, *in);
        if (event != RESP_COMMAND)
            return event;
        self->whole = first_byte(self, *in);
        *in = span_of(in->data + self->at, in->size - self->at);
        self->at = 0;
        if (self->count > 0)
            return RESP_COMMAND;
    }
}

/* --- answers ---------------------------------------------------------------------------------- */

bool resp_spend(struct resp_budget *budget, size_t bytes)
{
    if (budget == NULL)
        return true;
    budget->is_spent |= bytes > budget->left;
    if (!budget->is_spent)
        budget->left -= bytes;
    return !budget->is_spent;
}

void resp_write_raw(const struct resp_answer *answer, struct span bytes)
{
    if (resp_spend(answer->budget, bytes.size))
        wire_write_raw(answer->out, bytes);
}

static void write_text(const struct resp_answer *answer, const char *text)
{
    resp_write_raw(answer, span_text(text));
}

static void write_head(const struct resp_answer *answer, char sign, int64_t number)
{
    char text[HEAD_BYTES_MAX];
    int size = snprintf(text, sizeof text, "%c%" PRId64 "\r\n", sign, number);
    resp_write_raw(answer, span_of(text, (size_t)size));
}

void resp_write_simple(const struct resp_answer *answer, const char *text)
{
    write_text(answer, "+");
    write_text(answer, text);
    write_text(answer, "\r\n");
}

void resp_write_error(const struct resp_answer *answer, const char *format, ...)
{
    char text[ERROR_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    resp_write_line(answer, '-', span_text(text));
}

void resp_write_line(const struct resp_answer *answer, char sign, struct span text)
{
    struct wire_writer *out = answer->out;
    if (!resp_spend(answer->budget, 1 + text.size))
        return;
    wire_write_raw(out, span_of(&sign, 1));
    wire_write_raw(out, text);
    for (size_t i = out->size - text.size; i < out->size; i++)
        if (out->data[i] == '\r' || out->data[i] == '\n')
            out->data[i] = ' ';
    write_text(answer, "\r\n");
}

void resp_write_time(const struct resp_answer *answer, uint64_t unix_us)
{
    char text[HEAD_BYTES_MAX];
    resp_write_array(answer, 2);
    snprintf(text, sizeof text, "%" PRIu64, unix_us / 1000000);
    resp_write_text(answer, text);
    snprintf(text, sizeof text, "%" PRIu64, unix_us % 1000000);
    resp_write_text(answer, text);
}

void resp_write_number(const struct resp_answer *answer, int64_t number)
{
    write_head(answer, ':', number);
}

void resp_write_string(const struct resp_answer *answer, struct span bytes)
{
    write_head(answer, '$', (int64_t)bytes.size);
    resp_write_raw(answer, bytes);
    write_text(answer, "\r\n");
}

void resp_write_text(const struct resp_answer *answer, const char *text)
{
    resp_write_string(answer, span_text(text));
}

void resp_write_none(const struct resp_answer *answer)
{
    write_text(answer, answer->is_3 ? "_\r\n" : "$-1\r\n");
}

void resp_write_no_array(const struct resp_answer *answer)
{
    write_text(answer, answer->is_3 ? "_\r\n" : "*-1\r\n");
}

void resp_write_array(const struct resp_answer *answer, size_t count)
{
    write_head(answer, '*', (int64_t)count);
}

void resp_write_map(const struct resp_answer *answer, size_t count)
{
    write_head(answer, answer->is_3 ? '%' : '*', (int64_t)(answer->is_3 ? count : 2 * count));
}

void resp_write_set(const struct resp_answer *answer, size_t count)
{
    write_head(answer, answer->is_3 ? '~' : '*', (int64_t)count);
}

void resp_write_push(const struct resp_answer *answer, size_t count)
{
    write_head(answer, answer->is_3 ? '>' : '*', (int64_t)count);
}
