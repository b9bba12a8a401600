#include "client/http/json.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/cli/text.h"

enum {
    /* A few bytes of JSON can cost a hundred in memory. The largest transaction needs under half of
     * these. */
    ALLOCATIONS_MAX = 100000,
    BASE64 = sodium_base64_VARIANT_ORIGINAL,
    NAME_BYTES = 32,
};

static size_t allocations; /* since json_read began; Jansson gives its allocator no argument */

static void *allocate(size_t size)
{
    allocations++;
    return wire_or_die(malloc(size), size);
}

void json_prepare(void)
{
    json_set_alloc_funcs(allocate, free);
}

/* Ends the text early once the tree is too large. */
static size_t feed(void *buffer, size_t room, void *argument)
{
    struct span *rest = argument;
    const size_t size = rest->size < room ? rest->size : room;
    if (size == 0 || allocations > ALLOCATIONS_MAX)
        return 0;
    memcpy(buffer, rest->data, size);
    *rest = span_of(rest->data + size, rest->size - size);
    return size;
}

json_t *json_read(struct span text, char problem[PROBLEM_BYTES])
{
    json_error_t error;
    struct wire_writer plain = {0};
    wire_text_convert(text, &plain);
    text = wire_writer_span(&plain);
    allocations = 0;
    json_t *tree = json_load_callback(feed, &text, JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &error);
    wire_writer_free(&plain);
    if (allocations > ALLOCATIONS_MAX) {
        snprintf(problem, PROBLEM_BYTES,
                 "given too many values, expected at most 1,024 conditions and 1,024 operations");
        json_decref(tree);
        return NULL;
    }
    if (tree == NULL)
        snprintf(problem, PROBLEM_BYTES, "expected JSON, but at byte %d: %s", error.position,
                 error.text);
    return tree;
}

static int append(const char *bytes, size_t size, void *out)
{
    wire_write_raw(out, span_of(bytes, size));
    return 0;
}

void json_write(json_t *tree, struct wire_writer *out)
{
    json_dump_callback(tree, append, out, JSON_COMPACT);
    json_decref(tree);
}

void json_set_bytes(json_t *object, const char *name, struct madkv_bytes bytes)
{
    char twin[NAME_BYTES];
    json_t *text = json_stringn(bytes.size == 0 ? "" : bytes.data, bytes.size);
    if (text != NULL) {
        json_object_set_new(object, name, text);
        return;
    }
    const size_t room = sodium_base64_encoded_len(bytes.size, BASE64);
    char *encoded = wire_alloc(room);
    sodium_bin2base64(encoded, room, (const uint8_t *)bytes.data, bytes.size, BASE64);
    snprintf(twin, sizeof twin, "%s_base64", name);
    json_object_set_new(object, twin, json_string_nocheck(encoded));
    free(encoded);
}

void json_set_version(json_t *object, const char *name, uint64_t version)
{
    char digits[NAME_BYTES];
    snprintf(digits, sizeof digits, "%" PRIu64, version);
    json_object_set_new(object, name, json_string_nocheck(digits));
}

json_t *json_set_item(json_t *object, const struct madkv_item *item)
{
    json_object_set_new(object, "found", json_boolean(item->found));
    if (item->version != 0 || item->has_value)
        json_set_version(object, "version", item->version);
    if (item->life_ms != MADKV_EVER)
        json_object_set_new(object, "ttl_ms", json_integer((json_int_t)item->life_ms));
    if (item->has_value)
        json_set_bytes(object, "value", item->value);
    return object;
}

bool json_decode_base64(json_t *string)
{
    size_t size = json_string_length(string);
    uint8_t *bytes = wire_alloc(size + 1);
    const bool is_good = sodium_base642bin(bytes, size, json_string_value(string), size, NULL,
                                           &size, NULL, BASE64) == 0;
    if (is_good)
        json_string_setn_nocheck(string, (const char *)bytes, size);
    free(bytes);
    return is_good;
}

bool json_get_bytes(json_t *object, const char *name, struct span *bytes,
                    char problem[PROBLEM_BYTES])
{
    char twin[NAME_BYTES];
    snprintf(twin, sizeof twin, "%s_base64", name);
    json_t *plain = json_object_get(object, name), *encoded = json_object_get(object, twin);
    json_t *given = plain != NULL ? plain : encoded;
    if (plain != NULL && encoded != NULL) {
        snprintf(problem, PROBLEM_BYTES, "given %s and %s, expected one of the two", name, twin);
    } else if (given != NULL && !json_is_string(given)) {
        snprintf(problem, PROBLEM_BYTES, "%s: given another type, expected a string",
                 plain != NULL ? name : twin);
    } else if (encoded != NULL && !json_decode_base64(encoded)) {
        snprintf(problem, PROBLEM_BYTES, "%s: given '%.40s', expected base64 with padding", twin,
                 json_string_value(encoded));
    } else {
        *bytes = span_of(json_string_value(given), json_string_length(given));
        return true;
    }
    return false;
}

bool digits_read(struct span text, uint64_t *number)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < text.size; i++) {
        const unsigned digit = text.data[i] - (unsigned)'0';
        if (digit > 9 || sum > (UINT64_MAX - digit) / 10)
            return false;
        sum = sum * 10 + digit;
    }
    *number = sum;
    return text.size > 0;
}
