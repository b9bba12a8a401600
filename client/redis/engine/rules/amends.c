#include "client/redis/engine/rules/amends.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "wire/cli/words.h"

#define KEPT_BYTES ((size_t)64 * 1024) /* capacity that stays after a large command */

/* Its arguments come in fours: database, name of the command, key, field. */
static const char SCRIPT[] =
    "#!lua flags=allow-oom\n"
    "for i = 1, #ARGV, 4 do\n"
    "  local name, key, field = ARGV[i + 1], ARGV[i + 2], ARGV[i + 3]\n"
    "  redis.call('select', ARGV[i])\n"
    "  local kind = redis.call('type', key).ok\n"
    "  if name == 'sort' and kind == 'list' then\n"
    "    local at = math.max(redis.call('pexpiretime', key), 0)\n"
    "    redis.call('restore', key, at, redis.call('dump', key), 'replace', 'absttl')\n"
    "  elseif name ~= 'sort' and kind == 'hash' then\n"
    "    local at = redis.call('hpexpiretime', key, 'fields', 1, field)[1]\n"
    "    local value = (at > 0 or name ~= 'hincrby') and redis.call('hget', key, field)\n"
    "    if value then redis.call('hset', key, field, value) end\n"
    "    if value and at > 0 then redis.call('hpexpireat', key, at, 'fields', 1, field) end\n"
    "  end\n"
    "end\n"
    "return 0\n";

void amends_free(struct amends *self)
{
    wire_writer_free(&self->command);
    wire_writer_free(&self->arguments);
}

static void write_word(struct wire_writer *out, struct span word)
{
    wire_write_format(out, "$%zu\r\n", word.size);
    wire_write_raw(out, word);
    wire_write_text(out, "\r\n");
}

static void add(struct amends *self, struct span key, struct span field)
{
    char database[SCANNER_TEXT_BYTES];
    snprintf(database, sizeof database, "%lu", self->database);
    write_word(&self->arguments, span_text(database));
    write_word(&self->arguments, span_text(self->scanner.name));
    write_word(&self->arguments, key);
    write_word(&self->arguments, field);
    self->count += 4;
}

/* Takes a word off a whole command, and any line before it. Returns false at the end. */
static bool next_word(struct span *rest, struct span *word)
{
    const uint8_t *head = rest->size == 0 ? NULL : memchr(rest->data, '$', rest->size);
    const uint8_t *end = rest->data + rest->size;
    const uint8_t *line_end = head == NULL ? NULL : memchr(head, '\n', (size_t)(end - head));
    if (line_end == NULL)
        return false;
    const size_t size = strtoul((const char *)head + 1, NULL, 10);
    if (size >= (size_t)(end - line_end))
        return false;
    *word = span_of(line_end + 1, size);
    *rest = span_of(word->data + size, (size_t)(end - word->data) - size);
    return true;
}

static bool is_word(struct span word, const char *text)
{
    return word.size == strlen(text) && strncasecmp((const char *)word.data, text, word.size) == 0;
}

static void take_sort(struct amends *self, struct span rest)
{
    struct span word, argument, target = {0};
    bool has_pattern = false, is_alpha = false;
    while (next_word(&rest, &word)) {
        is_alpha |= is_word(word, "alpha");
        has_pattern |= is_word(word, "by");
        if (is_word(word, "store"))
            next_word(&rest, &target);
        else if (is_word(word, "by") || is_word(word, "get"))
            next_word(&rest, &argument);
    }
    if (has_pattern && is_alpha && target.data != NULL)
        add(self, target, span_text(""));
}

/* HPERSIST key FIELDS count field..., or HSETEX key option... FIELDS count field value... */
static void take_fields(struct amends *self, struct span key, struct span rest, bool has_values)
{
    struct span word;
    bool matters = !has_values;
    while (next_word(&rest, &word) && !is_word(word, "fields"))
        matters |= is_word(word, "fxx");
    next_word(&rest, &word);
    while (matters && next_word(&rest, &word)) {
        add(self, key, word);
        if (has_values)
            next_word(&rest, &word);
    }
}

static void take_command(struct amends *self)
{
    const char *name = self->scanner.name;
    struct span rest = wire_writer_span(&self->command), word, key;
    if (!next_word(&rest, &word) || !next_word(&rest, &key))
        return;
    if (strcmp(name, "select") == 0)
        self->database = strtoul((const char *)key.data, NULL, 10);
    else if (strcmp(name, "sort") == 0)
        take_sort(self, rest);
    else if (strcmp(name, "hincrby") != 0)
        take_fields(self, key, rest, strcmp(name, "hsetex") == 0);
    else if (self->has_field_ttls && next_word(&rest, &word))
        add(self, key, word);
}

void amends_take(struct amends *self, struct span bytes)
{
    const struct scanner *scanner = &self->scanner;
    while (bytes.size > 0) {
        const uint8_t *begin = bytes.data;
        const bool has_ended = scanner_take(&self->scanner, &bytes);
        const bool matters =
            !scanner->has_name ||
            scanner_is_among(scanner->name, " select sort hpersist hincrby hsetex ");
        if (matters)
            wire_write_raw(&self->command, span_of(begin, (size_t)(bytes.data - begin)));
        if (!has_ended)
            continue;
        self->has_field_ttls |= scanner_is_among(scanner->name, " hpexpireat hsetex ");
        if (matters)
            take_command(self);
        size_t size = self->command.size;
        if (size > 0)
            wire_writer_drop(&self->command, &size, KEPT_BYTES);
    }
}

bool amends_write(struct amends *self, struct wire_writer *out)
{
    if (self->count == 0)
        return false;
    wire_write_format(out, "*%zu\r\n", 3 + self->count);
    write_word(out, span_text("EVAL"));
    write_word(out, span_text(SCRIPT));
    write_word(out, span_text("0"));
    wire_write_raw(out, wire_writer_span(&self->arguments));
    wire_writer_free(&self->arguments);
    self->count = 0;
    return true;
}
