/* One function states the layout of a struct, and both writes and reads it, so that encoder and
 * decoder cannot disagree:
 *
 *     static void code_ask(struct wire_codec codec, struct wire_ask *ask)
 *     {
 *         wire_code_array(codec, 2);
 *         wire_code_u64(codec, &ask->id);
 *         WIRE_CODE_UINT(codec, ask->partition, WIRE_PARTITION_COUNT_MAX - 1);
 *         WIRE_EXPECT(codec, ask->id != 0);
 *     }
 *
 * Reading fills in a zeroed struct field by field, so a later field may depend on an earlier one.
 * Anything that does not fit makes the reader bad (wire/base/pack.h). Writing checks no limit and
 * never changes the struct: an encoder may cast its const away. Only sources of wire/ include
 * this. */
#ifndef MADKV_WIRE_CODEC_H
#define MADKV_WIRE_CODEC_H

#include "wire/base/item.h"
#include "wire/base/pack.h"

struct wire_codec {
    bool reads; /* else it writes */
    union {
        struct wire_reader *in;
        struct wire_writer *out;
    };
};

static inline struct wire_codec wire_reading(struct wire_reader *in)
{
    return (struct wire_codec){.reads = true, .in = in};
}

static inline struct wire_codec wire_writing(struct wire_writer *out)
{
    return (struct wire_codec){.reads = false, .out = out};
}

/* --- fields ----------------------------------------------------------------------------------- */

/* Only a reader evaluates the condition, and goes bad unless it holds. */
#define WIRE_EXPECT(codec, condition)                                                              \
    ((codec).reads && !(condition) ? (void)((codec).in->bad = true) : (void)0)

/* An unsigned field of any width, or an enum. */
#define WIRE_CODE_UINT(codec, field, max)                                                          \
    ((codec).reads ? (void)((field) = wire_read_uint((codec).in, max))                             \
                   : wire_write_uint((codec).out, field))

static inline void wire_code_u64(struct wire_codec codec, uint64_t *field)
{
    WIRE_CODE_UINT(codec, *field, UINT64_MAX);
}

static inline void wire_code_u32(struct wire_codec codec, uint32_t *field)
{
    WIRE_CODE_UINT(codec, *field, UINT32_MAX);
}

static inline void wire_code_birth(struct wire_codec codec, struct wire_birth *birth)
{
    wire_code_u32(codec, &birth->generation);
    wire_code_u64(codec, &birth->nonce);
}

/* Requests and entries carry a write's gap in the top byte of `lowest`, whose top bit is then set.
 * Programs without the feature HOT_KEYS refuse such a value, whereas they would ignore another field. */
static inline void wire_code_lowest(struct wire_codec codec, uint64_t *lowest, uint8_t *gap)
{
    enum { SHIFT = 56, MARK = 128 };
    uint64_t both = codec.reads ? 0 : *lowest | (uint64_t)(*gap == 0 ? 0 : MARK | *gap) << SHIFT;
    wire_code_u64(codec, &both);
    if (!codec.reads)
        return;
    *gap = (both >> SHIFT ^ MARK) < WIRE_SESSION_WINDOW ? (uint8_t)(both >> SHIFT ^ MARK) : 0;
    *lowest = *gap == 0 ? both : both & (((uint64_t)1 << SHIFT) - 1);
}

/* A number that is always the same. */
static inline void wire_code_tag(struct wire_codec codec, uint64_t tag)
{
    uint64_t found = tag;
    wire_code_u64(codec, &found);
    WIRE_EXPECT(codec, found == tag);
}

static inline void wire_code_bool(struct wire_codec codec, bool *field)
{
    if (codec.reads)
        *field = wire_read_bool(codec.in);
    else
        wire_write_bool(codec.out, *field);
}

static inline void wire_code_bin(struct wire_codec codec, struct span *field, size_t size_max)
{
    if (codec.reads)
        *field = wire_read_bin(codec.in, size_max);
    else
        wire_write_bin(codec.out, *field);
}

static inline void wire_code_key(struct wire_codec codec, struct span *key)
{
    wire_code_bin(codec, key, WIRE_KEY_BYTES_MAX);
    WIRE_EXPECT(codec, wire_kv_key_ok(*key));
}

static inline void wire_code_value(struct wire_codec codec, struct span *value)
{
    wire_code_bin(codec, value, (size_t)WIRE_VALUE_BYTES_MAX);
}

/* Nil stands for a field that is not there. True: the field follows. Only a writer looks at
 * `is_there`. */
static inline bool wire_code_optional(struct wire_codec codec, bool is_there)
{
    if (codec.reads)
        return !wire_read_nil(codec.in);
    if (!is_there)
        wire_write_nil(codec.out);
    return is_there;
}

/* A value, or nil. */
void wire_code_optional_value(struct wire_codec codec, bool *is_there, struct span *value);
/* An address as wire/base/address.h takes it, or the empty text. */
void wire_code_address(struct wire_codec codec, char address[WIRE_ADDRESS_TEXT_MAX]);
struct wire_slots;
void wire_code_slots(struct wire_codec codec, struct wire_slots *slots);

/* --- arrays ----------------------------------------------------------------------------------- */

/* Begins an array and returns the number of its values. Only a writer looks at `count`. */
static inline uint32_t wire_code_any_array(struct wire_codec codec, uint32_t count)
{
    if (codec.reads)
        return wire_read_array(codec.in);
    wire_write_array(codec.out, count);
    return count;
}

/* Begins an array of exactly so many values. */
static inline void wire_code_array(struct wire_codec codec, uint32_t count)
{
    uint32_t found = wire_code_any_array(codec, count);
    WIRE_EXPECT(codec, found == count);
}

/* Begins an array of `count` known values, after which a later version may have added more. Returns
 * how many were added; pass that to wire_code_skip after the known ones. */
uint32_t wire_code_open_array(struct wire_codec codec, uint32_t count);
void wire_code_skip(struct wire_codec codec, uint32_t count);

/* --- macros that define public functions from a layout `code` for `struct tag` ---------------- */

/* The parameter's name ends like the one in the header, as clang-tidy demands. */
#define WIRE_ENCODER(name, tag, code)                                                              \
    void name(const struct tag *the_##tag, struct wire_writer *out)                                \
    {                                                                                              \
        code(wire_writing(out), (struct tag *)the_##tag);                                          \
    }

/* WIRE_MALFORMED leaves the struct untouched. */
#define WIRE_DECODER(name, tag, code)                                                              \
    enum wire_error name(struct span bytes, struct tag *the_##tag)                                 \
    {                                                                                              \
        struct wire_reader in = wire_reader_of(bytes);                                             \
        struct tag read = {0};                                                                     \
        code(wire_reading(&in), &read);                                                            \
        if (wire_read_end(&in) != WIRE_OK)                                                         \
            return WIRE_MALFORMED;                                                                 \
        *the_##tag = read;                                                                         \
        return WIRE_OK;                                                                            \
    }

/* For a struct that owns memory: WIRE_MALFORMED frees it, by `tag`_free. */
#define WIRE_OWNING_DECODER(name, tag, code)                                                       \
    enum wire_error name(struct span bytes, struct tag *the_##tag)                                 \
    {                                                                                              \
        struct wire_reader in = wire_reader_of(bytes);                                             \
        *the_##tag = (struct tag){0};                                                              \
        code(wire_reading(&in), the_##tag);                                                        \
        if (wire_read_end(&in) != WIRE_OK)                                                         \
            tag##_free(the_##tag);                                                                 \
        return wire_read_end(&in);                                                                 \
    }

/* Defines a function that reads the next item of a list, and returns false if the list has ended or
 * is bad. */
#define WIRE_ITERATOR(name, tag, code)                                                             \
    bool name(struct wire_reader *list, struct tag *the_##tag)                                     \
    {                                                                                              \
        if (!wire_read_more(list))                                                                 \
            return false;                                                                          \
        *the_##tag = (struct tag){0};                                                              \
        code(wire_reading(list), the_##tag);                                                       \
        return !list->bad;                                                                         \
    }

#endif
