#include "client/cli/txn_range.h"

#include <sodium.h>

#include "wire/cli/words.h"

enum {
    TOKEN_FORM = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
    TOKEN_BYTES = 2 * sizeof(struct madkv_range_room)
};

bool txn_range_parse(struct span token, struct madkv_range_room *room, struct madkv_guard *guard)
{
    struct wire_range range;
    size_t size;
    if (sodium_base642bin(room->bytes, sizeof room->bytes, (const char *)token.data, token.size,
                          NULL, &size, NULL, TOKEN_FORM) != 0 ||
        wire_range_decode(span_of(room->bytes, size), &range) != WIRE_OK)
        return false;
    *guard = (struct madkv_guard){.kind = MADKV_SAME_RANGE,
                                  .key = range.bounds.from.data,
                                  .key_size = range.bounds.from.size,
                                  .value = room->bytes,
                                  .value_size = size};
    return true;
}

bool txn_range_is_whole(const struct line_call *scan, struct madkv_bytes page)
{
    struct madkv_page pairs = madkv_page_open(page);
    struct madkv_bytes key, value;
    uint64_t count = 0;
    while (madkv_page_next(&pairs, &key, &value))
        count++;
    return !pairs.ends_early || count == scan->limit;
}

static const char *token_of(struct madkv_bytes page, char token[TOKEN_BYTES])
{
    struct madkv_range_room room;
    const struct madkv_guard guard = madkv_range_guard(page, NULL, 0, &room);
    return sodium_bin2base64(token, TOKEN_BYTES, guard.value, guard.value_size, TOKEN_FORM);
}

void txn_range_lines(const struct line_call *scan, struct madkv_bytes page, enum show_form form,
                     struct wire_writer *out)
{
    char token[TOKEN_BYTES];
    struct madkv_page pairs = madkv_page_open(page);
    struct madkv_bytes key, value;
    wire_write_text(out, "SCAN BEGIN\n");
    while (madkv_page_next(&pairs, &key, &value)) {
        wire_write_text(out, "  ");
        show_listed(key, form, out);
        if (!scan->keys_only) {
            wire_write_text(out, " ");
            show_listed(value, form, out);
        }
        wire_write_text(out, "\n");
    }
    wire_write_text(out, "SCAN END ");
    wire_write_text(out, token_of(page, token));
    wire_write_text(out, "\n");
}

void txn_range_json(const struct line_call *scan, struct madkv_bytes page, struct json *json)
{
    char token[TOKEN_BYTES];
    struct madkv_page pairs = madkv_page_open(page);
    struct madkv_bytes key, value;
    show_json_scan(json, scan);
    json_open_member(json, "pairs", '[');
    while (madkv_page_next(&pairs, &key, &value))
        show_json_pair(json, key, scan->keys_only ? NULL : &value);
    json_close(json, ']');
    json_text_member(json, "token", token_of(page, token));
    show_json_outcome(json, &(struct call_answer){0});
    json_close(json, '}');
}
