#include "client/redis/commands/statement.h"

#include <stdlib.h>

#include "client/redis/commands/database.h"
#include "client/redis/commands/command.h"

/* 0 also where the word that says it is wrong. */
static size_t counted_keys(const struct statement *said)
{
    size_t first = (size_t)said->command->first;
    int64_t count;
    bool is_right = said->count >= first && command_take_number(said->words[first - 1], &count) &&
                    count >= 0 && (uint64_t)count <= said->count - first;
    return is_right ? (size_t)count : 0;
}

static size_t last_key(const struct command *command, size_t words)
{
    return command->last < 0 ? words - (size_t)-command->last : (size_t)command->last;
}

size_t statement_key_count(const struct statement *said)
{
    const struct command *command = said->command;
    if (command->first == 0)
        return 0;
    if ((command->flags & COMMAND_SCRIPT) != 0)
        return counted_keys(said);
    return (last_key(command, said->count) - (size_t)command->first) / (size_t)command->step + 1;
}

struct span statement_key(const struct statement *said, size_t index)
{
    return said->words[(size_t)said->command->first + index * (size_t)said->command->step];
}

/* With room for words of so many bytes together, which begin at *at. */
static struct statement *new_empty(const struct command *command, size_t count, size_t bytes,
                                   uint8_t **at)
{
    bytes += sizeof(struct statement) +
             count * (sizeof(struct span) + sizeof(uint32_t) + DATABASE_MARK_BYTES);
    struct statement *self = wire_alloc(bytes);
    struct span *words = (struct span *)(self + 1);
    *self = (struct statement){.command = command,
                               .words = words,
                               .count = count,
                               .pairs = (uint32_t *)(words + count),
                               .bytes = bytes};
    *at = (uint8_t *)(self->pairs + count);
    return self;
}

static void copy_word(struct statement *self, size_t index, struct span word, uint8_t **at)
{
    *at += DATABASE_MARK_BYTES; /* if it is a key */
    if (word.size > 0)
        memcpy(*at, word.data, word.size);
    self->words[index] = span_of(*at, word.size);
    *at += word.size;
}

struct statement *statement_new(const struct command *command, const struct resp_reader *reader)
{
    uint8_t *at;
    size_t bytes = reader->bytes;
    for (size_t i = 0; reader->bytes == 0 && i < reader->count; i++) /* a line has no sizes */
        bytes += resp_word(reader, i).size;
    struct statement *self = new_empty(command, reader->count, bytes, &at);
    for (size_t i = 0; i < reader->count; i++)
        copy_word(self, i, resp_word(reader, i), &at);
    return self;
}

struct statement *statement_of(const struct command *command, const struct span *words,
                               size_t count)
{
    uint8_t *at;
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++)
        bytes += words[i].size;
    struct statement *self = new_empty(command, count, bytes, &at);
    for (size_t i = 0; i < count; i++)
        copy_word(self, i, words[i], &at);
    return self;
}

/* What COPY says behind DB, if that is one. */
static unsigned last_database(const struct statement *said)
{
    unsigned database = said->database;
    for (size_t i = 3; strcmp(said->command->name, "copy") == 0 && i + 1 < said->count; i++)
        if (command_word_is(said->words[i], "DB"))
            database_read(said->words[++i], &database);
    return database;
}

static unsigned database_at(const struct statement *said, size_t index)
{
    return index + 1 == statement_key_count(said) ? said->database_last : said->database;
}

void statement_enter(struct statement *said, unsigned database)
{
    said->database = database;
    said->database_last = last_database(said);
    for (size_t i = 0; i < statement_key_count(said); i++)
        database_write_mark((uint8_t *)statement_key(said, i).data - DATABASE_MARK_BYTES,
                            database_at(said, i));
}

struct span statement_stored_key(const struct statement *said, size_t index)
{
    struct span key = statement_key(said, index);
    size_t mark = database_mark_size(database_at(said, index));
    return span_of(key.data - mark, key.size + mark);
}

void statement_free(struct statement **self)
{
    if (*self != NULL)
        buf_unref(&(*self)->script.text);
    free(*self);
    *self = NULL;
}

size_t statement_bytes(const struct statement *said)
{
    return said->bytes + (said->script.text == NULL ? 0 : said->script.text->size);
}

const char *statement_fault(const struct statement *said)
{
    size_t keys = statement_key_count(said);
    for (size_t i = 0; i < keys; i++) {
        bool is_in_0 = database_at(said, i) == 0;
        if (statement_key(said, i).size == 0 || !wire_kv_key_ok(statement_stored_key(said, i)))
            return is_in_0 ? "a key has 1 to 511 bytes"
                           : "a key of databases 1 to 15 has 1 to 504 bytes";
        if (is_in_0 && database_of(statement_key(said, i)) != 0)
            return "no key of database 0 begins with the bytes FF FF, 'db', two digits and a "
                   "colon: "
                   "so keys of the others are stored";
    }
    for (size_t i = 1; i < said->count; i++)
        if (!wire_kv_value_ok(said->words[i]))
            return "a value has at most 1 MiB";
    return NULL;
}
