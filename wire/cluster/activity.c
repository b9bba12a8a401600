#include "wire/cluster/activity.h"

#include "wire/cli/text.h"
#include "wire/cli/words.h"

enum { FIELDS = 8 };

struct wire_activity_key wire_activity_key_of(struct span key)
{
    struct wire_activity_key kept = {.is_cut = key.size > WIRE_ACTIVITY_KEY_BYTES};
    kept.size = (uint8_t)(kept.is_cut ? WIRE_ACTIVITY_KEY_BYTES : key.size);
    if (key.size > 0)
        memcpy(kept.bytes, key.data, kept.size);
    return kept;
}

void wire_activity_key_write(const struct wire_activity_key *key, struct wire_writer *out)
{
    wire_text_escape(span_of(key->bytes, key->size), out);
    if (key->is_cut)
        wire_write_text(out, "...");
}

static void write_numbers(struct wire_writer *out, const uint64_t *numbers)
{
    wire_write_array(out, WIRE_ACTIVITY_NUMBERS);
    for (int i = 0; i < WIRE_ACTIVITY_NUMBERS; i++)
        wire_write_uint(out, numbers[i]);
}

void wire_activity_encode(const struct wire_activity *record, struct wire_writer *out)
{
    struct wire_writer text = {0};
    wire_write_array(&text, FIELDS);
    wire_write_uint(&text, record->kind);
    wire_write_bin(&text, span_text(record->name));
    wire_write_bin(&text, span_text(record->address));
    wire_write_bin(&text, span_text(record->operation));
    wire_write_bin(&text, span_of(record->key.bytes, record->key.size));
    wire_write_bool(&text, record->key.is_cut);
    write_numbers(&text, record->numbers);
    write_numbers(&text, record->totals);
    wire_figure_bytes(out, WIRE_ACTIVITY_FIGURE, wire_writer_span(&text));
    wire_writer_free(&text);
}

static void read_text(struct wire_reader *in, char text[WIRE_ACTIVITY_TEXT_BYTES])
{
    const struct span bytes = wire_read_bin(in, WIRE_ACTIVITY_TEXT_BYTES - 1);
    for (size_t i = 0; i < bytes.size; i++) {
        const uint8_t byte = bytes.data[i];
        text[i] = (char)(byte < ' ' || byte > '~' || byte == '"' || byte == '\\' ? '?' : byte);
    }
}

static void read_numbers(struct wire_reader *in, uint64_t *numbers)
{
    wire_read_array_of(in, WIRE_ACTIVITY_NUMBERS);
    for (int i = 0; i < WIRE_ACTIVITY_NUMBERS; i++)
        numbers[i] = wire_read_uint(in, UINT64_MAX);
}

enum wire_error wire_activity_decode(struct span text, struct wire_activity *record)
{
    struct wire_reader in = wire_reader_of(text);
    wire_read_array_of(&in, FIELDS);
    *record = (struct wire_activity){
        .kind = (enum wire_activity_kind)wire_read_uint(&in, WIRE_ACTIVITY_KINDS - 1)};
    read_text(&in, record->name);
    read_text(&in, record->address);
    read_text(&in, record->operation);
    record->key = wire_activity_key_of(wire_read_bin(&in, WIRE_ACTIVITY_KEY_BYTES));
    record->key.is_cut = wire_read_bool(&in);
    read_numbers(&in, record->numbers);
    read_numbers(&in, record->totals);
    return wire_read_end(&in);
}
