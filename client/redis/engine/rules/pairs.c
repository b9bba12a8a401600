#include "client/redis/engine/rules/pairs.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/base/hash.h"

enum {
    NUMBER_DIGITS = 16,
    SALT_BYTES = 4,       /* of six bits each */
    SALTS_KEPT = 1 << 17, /* as many as records are written before the oldest is deleted */
    SALTS_IN_BATCH = 64,
    WORD = sizeof(uint64_t),
    OWNER_HEAD_BYTES = 2 * WORD + WIRE_KEYS_KEY_BYTES,
};

static_assert(sizeof ENGINE_MARK + ENGINE_NAME_BYTES + 2 + NUMBER_DIGITS + SALT_BYTES <=
                  ENGINE_KEY_BYTES,
              "the longest key fits");

/* --- keys ------------------------------------------------------------------------------------- */

struct salt {
    uint64_t number; /* of the key */
    uint32_t salt;   /* that was found for it */
    uint32_t kind;   /* of the key; 0: this entry is unused */
};

struct engine_keys {
    char name[ENGINE_NAME_BYTES];  /* of the engine */
    uint32_t slot;                 /* of all its keys */
    struct salt others[UINT8_MAX]; /* by kind */
    struct salt records[SALTS_KEPT];
};

bool engine_name_ok(struct span name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i];
        bool is_letter = (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z');
        if (!is_letter && (byte < '0' || byte > '9') && byte != '-' && byte != '_' && byte != '.')
            return false;
    }
    return name.size > 0 && name.size < ENGINE_NAME_BYTES;
}

bool engine_name_of(struct span key, char name[ENGINE_NAME_BYTES])
{
    const struct span begin = span_text(ENGINE_MARK "{");
    if (key.size < begin.size || memcmp(key.data, begin.data, begin.size) != 0)
        return false;
    const uint8_t *first = key.data + begin.size;
    const uint8_t *end = memchr(first, '}', key.size - begin.size);
    if (end == NULL || !engine_name_ok(span_of(first, (size_t)(end - first))))
        return false;
    snprintf(name, ENGINE_NAME_BYTES, "%.*s", (int)(end - first), (const char *)first);
    return true;
}

struct engine_keys *engine_keys_new(const char *name)
{
    struct engine_keys *self = wire_calloc(1, sizeof *self);
    assert(engine_name_ok(span_text(name)));
    snprintf(self->name, sizeof self->name, "%s", name);
    self->slot = wire_hash_slot(span_text(name));
    return self;
}

void engine_keys_free(struct engine_keys **self)
{
    free(*self);
    *self = NULL;
}

struct engine_key engine_key_prefix(const struct engine_keys *self, enum engine_pair kind)
{
    struct engine_key key = {0};
    key.size = (size_t)snprintf((char *)key.bytes, sizeof key.bytes, ENGINE_MARK "{%s}%c",
                                self->name, (char)kind);
    return key;
}

/* Each byte is one of the 64 from '0' on, so none is a brace. */
static void put_salt(struct engine_key *key, uint32_t salt)
{
    uint8_t bytes[SALT_BYTES];
    for (unsigned i = 0; i < SALT_BYTES; i++)
        bytes[i] = (uint8_t)('0' + (salt >> 6 * i & 63));
    memcpy(key->bytes + key->size - SALT_BYTES, bytes, SALT_BYTES);
}

/* Returns the lowest one. It writes a batch of keys before it hashes any: a processor is slow to
 * read a word of which it has just written a part. */
static uint32_t find_salt(const struct engine_key *key, uint32_t slot)
{
    struct engine_key batch[SALTS_IN_BATCH];
    for (uint32_t i = 0; i < SALTS_IN_BATCH; i++)
        batch[i] = *key;
    for (uint32_t first = 0;; first += SALTS_IN_BATCH) {
        assert(first < 1u << 6 * SALT_BYTES);
        for (uint32_t i = 0; i < SALTS_IN_BATCH; i++)
            put_salt(&batch[i], first + i);
        for (uint32_t i = 0; i < SALTS_IN_BATCH; i++)
            if (wire_hash_slot(span_of(batch[i].bytes, key->size)) == slot)
                return first + i;
    }
}

struct engine_key engine_key(struct engine_keys *self, enum engine_pair kind, uint64_t number)
{
    struct engine_key key = engine_key_prefix(self, kind);
    struct salt *known =
        kind == ENGINE_RECORD ? &self->records[number % SALTS_KEPT] : &self->others[kind];
    snprintf((char *)key.bytes + key.size, sizeof key.bytes - key.size, "%016" PRIx64, number);
    key.size += NUMBER_DIGITS + SALT_BYTES;
    if (known->kind != kind || known->number != number)
        *known = (struct salt){.number = number, .salt = find_salt(&key, self->slot), .kind = kind};
    put_salt(&key, known->salt);
    return key;
}

/* --- values ----------------------------------------------------------------------------------- */

/* `fields` is a struct of `size` bytes whose members are all uint64_t. */
static struct engine_value encode_numbers(const void *fields, size_t size)
{
    struct engine_value value = {.size = size};
    for (size_t at = 0; at < size; at += WORD) {
        uint64_t number;
        memcpy(&number, (const uint8_t *)fields + at, WORD);
        wire_put_u64(value.bytes + at, number);
    }
    return value;
}

static bool decode_numbers(struct span bytes, void *fields, size_t size)
{
    for (size_t at = 0; bytes.size == size && at < size; at += WORD) {
        uint64_t number = wire_get_u64(bytes.data + at);
        memcpy((uint8_t *)fields + at, &number, WORD);
    }
    return bytes.size == size;
}

struct engine_value engine_owner_encode(const struct engine_owner *owner)
{
    struct engine_value value = {.size = OWNER_HEAD_BYTES + strlen(owner->address)};
    wire_put_u64(value.bytes, owner->token);
    wire_put_u64(value.bytes + WORD, owner->pid);
    memcpy(value.bytes + WORD + WORD, owner->key.bytes, WIRE_KEYS_KEY_BYTES);
    memcpy(value.bytes + OWNER_HEAD_BYTES, owner->address, value.size - OWNER_HEAD_BYTES);
    return value;
}

bool engine_owner_decode(struct span bytes, struct engine_owner *owner)
{
    if (bytes.size <= OWNER_HEAD_BYTES || bytes.size >= OWNER_HEAD_BYTES + sizeof owner->address)
        return false;
    for (size_t at = OWNER_HEAD_BYTES; at < bytes.size; at++)
        if (bytes.data[at] <= ' ' || bytes.data[at] > '~' || strchr("\"\\", bytes.data[at]) != NULL)
            return false;
    *owner = (struct engine_owner){.token = wire_get_u64(bytes.data),
                                   .pid = wire_get_u64(bytes.data + WORD)};
    memcpy(owner->key.bytes, bytes.data + WORD + WORD, WIRE_KEYS_KEY_BYTES);
    memcpy(owner->address, bytes.data + OWNER_HEAD_BYTES, bytes.size - OWNER_HEAD_BYTES);
    return owner->token != 0;
}

struct engine_value engine_manifest_encode(const struct engine_manifest *manifest)
{
    return encode_numbers(manifest, sizeof *manifest);
}

bool engine_manifest_decode(struct span bytes, struct engine_manifest *manifest)
{
    return decode_numbers(bytes, manifest, sizeof *manifest) && manifest->format == ENGINE_FORMAT;
}

struct engine_value engine_head_encode(const struct engine_head *head)
{
    return encode_numbers(head, sizeof *head);
}

bool engine_head_decode(struct span bytes, struct engine_head *head)
{
    return decode_numbers(bytes, head, sizeof *head);
}

struct engine_value engine_figures_encode(const struct engine_figures *figures)
{
    return encode_numbers(figures, sizeof *figures);
}

bool engine_figures_decode(struct span bytes, struct engine_figures *figures)
{
    return decode_numbers(bytes, figures, sizeof *figures);
}

struct engine_value engine_state_encode(const struct engine_state *state)
{
    return encode_numbers(state, sizeof *state);
}

bool engine_state_decode(struct span bytes, struct engine_state *state)
{
    return decode_numbers(bytes, state, sizeof *state);
}

struct engine_value engine_import_encode(const struct engine_import *import)
{
    return encode_numbers(import, sizeof *import);
}

bool engine_import_decode(struct span bytes, struct engine_import *import)
{
    return decode_numbers(bytes, import, sizeof *import);
}

const char *engine_version_name(const struct engine_version *version)
{
    return version->is_valkey != 0 ? "Valkey" : "Redis";
}

/* Valkey began as Redis 7.2, and their files have differed since. */
bool engine_version_reads(const struct engine_version *own, const struct engine_version *written)
{
    if (own->is_valkey != written->is_valkey)
        return own->is_valkey != 0 && written->major == 7 && written->minor <= 2;
    return own->major != written->major ? own->major > written->major
                                        : own->minor >= written->minor;
}

/* --- records ---------------------------------------------------------------------------------- */

void engine_record_begin(struct wire_writer *out, struct span changes)
{
    wire_writer_clear(out);
    wire_write_bin(out, changes);
}

void engine_record_add(struct wire_writer *out, const struct engine_replies *replies)
{
    wire_write_uint(out, replies->link);
    wire_write_uint(out, replies->offset);
    wire_write_bin(out, replies->bytes);
}

struct wire_reader engine_record_open(struct span record, struct span *changes)
{
    struct wire_reader in = wire_reader_of(record);
    *changes = wire_read_bin(&in, ENGINE_CHUNK_BYTES);
    return in;
}

bool engine_record_next(struct wire_reader *in, struct engine_replies *replies)
{
    if (!wire_read_more(in))
        return false;
    replies->link = wire_read_uint(in, UINT64_MAX);
    replies->offset = wire_read_uint(in, UINT64_MAX);
    replies->bytes = wire_read_bin(in, ENGINE_CHUNK_BYTES);
    return !in->bad;
}
