#include "wire/kv/range.h"

#include <sodium.h>
#include "wire/base/codec.h"
#include "wire/base/hash.h"
#include "wire/base/slots.h"

enum { PAIR_FRAMING_BYTES = 24 }; /* at most, beside key and value */

/* --- bounds ----------------------------------------------------------------------------------- */

bool wire_bounds_have(const struct wire_bounds *self, struct span key)
{
    return span_compare(key, self->from) >= 0 && span_compare(key, self->to) <= 0 &&
           !(self->after && span_equal(key, wire_bounds_start(self)));
}

struct span wire_bounds_stem(const struct wire_bounds *self)
{
    size_t size = 0;
    while (size < self->from.size && size < self->to.size &&
           self->from.data[size] == self->to.data[size])
        size++;
    return span_of(self->from.data, size);
}

bool wire_bounds_have_one_tag(const struct wire_bounds *self)
{
    const struct span stem = wire_bounds_stem(self);
    return wire_key_tag(stem).size < stem.size;
}

/* --- digests ---------------------------------------------------------------------------------- */

void wire_digest_add(struct wire_digest *self, uint64_t salt, const struct wire_range_pair *pair)
{
    uint8_t secret[crypto_shorthash_siphash24_KEYBYTES] = {0};
    uint8_t text[sizeof pair->version + WIRE_KEY_BYTES_MAX];
    uint8_t hash[crypto_shorthash_siphash24_BYTES];
    wire_put_u64(secret, salt);
    wire_put_u64(text, pair->version);
    memcpy(text + sizeof pair->version, pair->key.data, pair->key.size);
    crypto_shorthash_siphash24(hash, text, sizeof pair->version + pair->key.size, secret);
    self->count++;
    self->bytes += pair->key.size + pair->size;
    self->sum += wire_get_u64(hash);
}

bool wire_digest_subtract(struct wire_digest *self, const struct wire_digest *part)
{
    if (part->count > self->count || part->bytes > self->bytes)
        return false;
    self->count -= part->count;
    self->bytes -= part->bytes;
    self->sum -= part->sum;
    return true;
}

bool wire_digest_is_empty(const struct wire_digest *self)
{
    return self->count == 0 && self->bytes == 0 && self->sum == 0;
}

static void code_digest(struct wire_codec codec, struct wire_digest *digest)
{
    wire_code_array(codec, 3);
    WIRE_CODE_UINT(codec, digest->count, UINT32_MAX);
    WIRE_CODE_UINT(codec, digest->bytes, UINT64_MAX / WIRE_CHECK_KEYS_MAX); /* no sum overflows */
    wire_code_u64(codec, &digest->sum);
}

WIRE_ENCODER(wire_digest_encode, wire_digest, code_digest)
WIRE_DECODER(wire_digest_decode, wire_digest, code_digest)

/* --- ranges ----------------------------------------------------------------------------------- */

static void code_range(struct wire_codec codec, struct wire_range *range)
{
    wire_code_array(codec, 11);
    wire_code_key(codec, &range->bounds.from);
    wire_code_key(codec, &range->bounds.to);
    wire_code_bool(codec, &range->bounds.reverse);
    wire_code_bool(codec, &range->bounds.after);
    wire_code_u64(codec, &range->share);
    wire_code_bool(codec, &range->keys_only);
    wire_code_u64(codec, &range->limit);
    WIRE_CODE_UINT(codec, range->page_bytes, WIRE_RANGE_PAGE_BYTES);
    wire_code_u64(codec, &range->salt);
    code_digest(codec, &range->digest);
    wire_code_bool(codec, &range->is_partial);
    WIRE_EXPECT(codec, !range->is_partial || range->share != 0);
}

WIRE_ENCODER(wire_range_encode, wire_range, code_range)
WIRE_DECODER(wire_range_decode, wire_range, code_range)

struct wire_range wire_range_of(struct span value)
{
    struct wire_range range;
    enum wire_error error = wire_range_decode(value, &range);
    assert(error == WIRE_OK);
    return range;
}

/* --- pages ------------------------------------------------------------------------------------ */

static void code_pair(struct wire_codec codec, struct wire_range_pair *pair)
{
    wire_code_key(codec, &pair->key);
    wire_code_value(codec, &pair->value);
    wire_code_u64(codec, &pair->version);
    WIRE_CODE_UINT(codec, pair->size, (uint64_t)WIRE_VALUE_BYTES_MAX);
}

struct wire_range_filler wire_range_page_begin(const struct wire_range *range,
                                               struct wire_writer *out)
{
    wire_writer_clear(out);
    wire_range_encode(range, out);
    return (struct wire_range_filler){.range = range, .out = out};
}

void wire_range_page_cut(struct wire_range_filler *self)
{
    assert(self->count > 0);
    if (!self->ends_early)
        wire_write_nil(self->out);
    self->ends_early = true;
}

bool wire_range_page_add(struct wire_range_filler *self, const struct wire_range_pair *pair)
{
    assert(!self->ends_early);
    struct wire_range_pair shown = *pair;
    if (self->range->keys_only)
        shown.value = span_of(NULL, 0);
    size_t bytes = self->out->size + shown.key.size + shown.value.size + PAIR_FRAMING_BYTES;
    bool fits = self->count == 0 || bytes <= self->range->page_bytes;
    if (fits)
        code_pair(wire_writing(self->out), &shown);
    self->count += fits;
    if (!fits || self->count == self->range->limit)
        wire_range_page_cut(self);
    return fits;
}

struct wire_range_page wire_range_page_open(struct span bytes, struct wire_range *range)
{
    struct wire_range_page page = {.pairs = wire_reader_of(bytes)};
    *range = (struct wire_range){0};
    code_range(wire_reading(&page.pairs), range);
    if (wire_read_more(&page.pairs) && wire_read_nil(&page.pairs))
        page.pairs.bad = true; /* the next page would be the same one */
    return page;
}

bool wire_range_page_next(struct wire_range_page *self, struct wire_range_pair *pair)
{
    if (self->ends_early || !wire_read_more(&self->pairs))
        return false;
    self->ends_early = wire_read_nil(&self->pairs);
    if (!self->ends_early)
        code_pair(wire_reading(&self->pairs), pair);
    return !self->ends_early && !self->pairs.bad;
}

enum wire_error wire_range_guard(struct span bytes, struct span last, uint64_t salt,
                                 struct wire_range *guard)
{
    struct wire_range scan;
    struct wire_range_pair pair = {0};
    struct wire_range_page page = wire_range_page_open(bytes, &scan);
    *guard = (struct wire_range){.bounds = scan.bounds, .salt = salt};
    if (wire_kv_key_ok(last) && wire_bounds_have(&guard->bounds, last))
        wire_bounds_end_at(&guard->bounds, last);
    while (wire_range_page_next(&page, &pair))
        if (wire_bounds_have(&guard->bounds, pair.key))
            wire_digest_add(&guard->digest, salt, &pair);
    if (page.ends_early && wire_bounds_have(&guard->bounds, pair.key))
        wire_bounds_end_at(&guard->bounds, pair.key);
    return wire_read_end(&page.pairs);
}
