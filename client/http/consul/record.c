#include "client/http/consul/record.h"

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

#include "client/http/json.h"
#include "wire/cli/text.h"
#include "wire/cli/words.h"

enum { FORMAT = 1, BASE64 = sodium_base64_VARIANT_ORIGINAL };

static_assert(RECORD_PREFIX_BYTES_MAX + sizeof RECORD_HELD + RECORD_ID_BYTES +
                      RECORD_NAME_BYTES_MAX <=
                  WIRE_KEY_BYTES_MAX,
              "the longest name is a key of MadKV");

struct span record_name(struct span key, struct record_name *room)
{
    uint8_t hash[(RECORD_NAME_BYTES_MAX - RECORD_STEM_BYTES) / 2];
    if (key.size <= RECORD_STEM_BYTES)
        return key;
    crypto_generichash(hash, sizeof hash, key.data, key.size, NULL, 0);
    memcpy(room->bytes, key.data, RECORD_STEM_BYTES);
    sodium_bin2hex(room->bytes + RECORD_STEM_BYTES, 2 * sizeof hash + 1, hash, sizeof hash);
    return span_of(room->bytes, RECORD_NAME_BYTES_MAX);
}

struct span record_stem(struct span prefix)
{
    return span_of(prefix.data, prefix.size < RECORD_STEM_BYTES ? prefix.size : RECORD_STEM_BYTES);
}

static struct wire_writer begin_writing(uint32_t field_count)
{
    struct wire_writer out = {0};
    wire_write_array(&out, 1 + field_count);
    wire_write_uint(&out, FORMAT);
    return out;
}

static struct buf *end_writing(struct wire_writer *out)
{
    struct buf *bytes = wire_writer_take(out);
    wire_writer_free(out);
    return bytes;
}

static struct wire_reader begin_reading(struct span bytes, uint32_t field_count)
{
    struct wire_reader in = wire_reader_of(bytes);
    wire_read_array_of(&in, 1 + field_count);
    const bool is_known = wire_read_uint(&in, FORMAT) == FORMAT;
    in.bad |= !is_known;
    return in;
}

struct buf *record_encode_entry(const struct entry *entry)
{
    struct wire_writer out = begin_writing(9);
    wire_write_uint(&out, entry->flags);
    wire_write_uint(&out, entry->created);
    wire_write_uint(&out, entry->modified);
    wire_write_uint(&out, entry->locks);
    wire_write_bin(&out, entry->session);
    wire_write_bool(&out, entry->release.deletes);
    wire_write_uint(&out, entry->release.delay_ns);
    wire_write_bin(&out, entry->key.size > RECORD_STEM_BYTES ? entry->key : span_text(""));
    wire_write_bin(&out, entry->value);
    return end_writing(&out);
}

bool record_decode_entry(struct span bytes, struct entry *entry)
{
    struct wire_reader in = begin_reading(bytes, 9);
    const struct span name = entry->key;
    struct record_name room;
    entry->flags = wire_read_uint(&in, UINT64_MAX);
    entry->created = wire_read_uint(&in, INT64_MAX);
    entry->modified = wire_read_uint(&in, INT64_MAX);
    entry->locks = wire_read_uint(&in, INT64_MAX);
    entry->session = wire_read_bin(&in, RECORD_ID_BYTES);
    entry->release.deletes = wire_read_bool(&in);
    entry->release.delay_ns = wire_read_uint(&in, INT64_MAX);
    const struct span long_key = wire_read_bin(&in, RECORD_KEY_BYTES_MAX);
    entry->key = long_key.size > 0 ? long_key : name;
    entry->value = wire_read_bin(&in, RECORD_VALUE_BYTES_MAX);
    return wire_read_end(&in) == WIRE_OK && entry->modified > 0 &&
           span_equal(record_name(entry->key, &room), name) && record_is_text(entry->key) &&
           (entry->session.size == 0 || record_is_id(entry->session));
}

struct buf *record_encode_session(const struct session *session)
{
    struct wire_writer out = begin_writing(6);
    wire_write_uint(&out, session->created);
    wire_write_bool(&out, session->release.deletes);
    wire_write_uint(&out, session->release.delay_ns);
    wire_write_uint(&out, session->ttl_ns);
    wire_write_bin(&out, session->ttl);
    wire_write_bin(&out, session->name);
    return end_writing(&out);
}

bool record_decode_session(struct span bytes, struct session *session)
{
    struct wire_reader in = begin_reading(bytes, 6);
    session->created = wire_read_uint(&in, INT64_MAX);
    session->release.deletes = wire_read_bool(&in);
    session->release.delay_ns = wire_read_uint(&in, INT64_MAX);
    session->ttl_ns = wire_read_uint(&in, INT64_MAX);
    session->ttl = wire_read_bin(&in, RECORD_VALUE_BYTES_MAX);
    session->name = wire_read_bin(&in, RECORD_VALUE_BYTES_MAX);
    return wire_read_end(&in) == WIRE_OK && record_is_id(session->id) &&
           record_is_text(session->ttl) && record_is_text(session->name);
}

struct buf *record_encode_indexes(const struct indexes *indexes)
{
    struct wire_writer out = begin_writing(2);
    wire_write_uint(&out, indexes->changed);
    wire_write_uint(&out, indexes->deleted);
    return end_writing(&out);
}

bool record_decode_indexes(struct span bytes, struct indexes *indexes)
{
    struct wire_reader in = begin_reading(bytes, 2);
    indexes->changed = wire_read_uint(&in, INT64_MAX);
    indexes->deleted = wire_read_uint(&in, INT64_MAX);
    return wire_read_end(&in) == WIRE_OK && indexes->changed > 0 && indexes->deleted > 0;
}

bool record_is_text(struct span bytes)
{
    size_t size = 0;
    while (bytes.size > 0 && (size = wire_text_printable(bytes)) > 0)
        bytes = span_of(bytes.data + size, bytes.size - size);
    return bytes.size == 0;
}

bool record_is_id(struct span bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        const uint8_t byte = bytes.data[i];
        const bool is_digit = (byte >= '0' && byte <= '9') || (byte >= 'a' && byte <= 'f');
        if (i == 8 || i == 13 || i == 18 || i == 23 ? byte != '-' : !is_digit)
            return false;
    }
    return bytes.size == RECORD_ID_BYTES;
}

/* --- JSON. Jansson lacks unsigned numbers, so it writes only the texts. ----------------------- */

static int append(const char *bytes, size_t size, void *out)
{
    wire_write_raw(out, span_of(bytes, size));
    return 0;
}

void record_show_text(struct span text, struct wire_writer *out)
{
    json_t *string = json_stringn(text.size == 0 ? "" : (const char *)text.data, text.size);
    assert(string != NULL);
    json_dump_callback(string, append, out, JSON_ENCODE_ANY);
    json_decref(string);
}

static void show_value(struct span value, struct wire_writer *out)
{
    if (value.size == 0) {
        wire_write_text(out, "null");
        return;
    }
    const size_t room = sodium_base64_encoded_len(value.size, BASE64);
    char *encoded = sodium_bin2base64(wire_alloc(room), room, value.data, value.size, BASE64);
    wire_write_text(out, "\"");
    wire_write_text(out, encoded);
    wire_write_text(out, "\"");
    free(encoded);
}

static void show_indexes(uint64_t created, uint64_t modified, struct wire_writer *out)
{
    wire_write_format(out, ",\"CreateIndex\":%" PRIu64 ",\"ModifyIndex\":%" PRIu64 "}", created,
                      modified);
}

void record_show_entry(const struct entry *entry, struct wire_writer *out)
{
    wire_write_format(out, "{\"LockIndex\":%" PRIu64 ",\"Key\":", entry->locks);
    record_show_text(entry->key, out);
    wire_write_format(out, ",\"Flags\":%" PRIu64 ",\"Value\":", entry->flags);
    show_value(entry->value, out);
    if (entry->session.size > 0) {
        wire_write_text(out, ",\"Session\":");
        record_show_text(entry->session, out);
    }
    show_indexes(entry->created, entry->modified, out);
}

void record_show_session(const struct session *session, struct wire_writer *out)
{
    wire_write_text(out, "{\"ID\":");
    record_show_text(session->id, out);
    wire_write_text(out, ",\"Name\":");
    record_show_text(session->name, out);
    wire_write_format(
        out, ",\"Node\":\"" RECORD_NODE "\",\"LockDelay\":%" PRIu64 ",\"Behavior\":\"%s\",\"TTL\":",
        session->release.delay_ns, session->release.deletes ? "delete" : "release");
    record_show_text(session->ttl, out);
    wire_write_text(out, ",\"NodeChecks\":[],\"ServiceChecks\":null");
    show_indexes(session->created, session->created, out);
}
