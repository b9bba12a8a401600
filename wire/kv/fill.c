#include "wire/kv/fill.h"

#include "wire/kv/check.h"
#include "wire/base/codec.h"

static void code_pair(struct wire_codec codec, struct wire_fill_pair *pair)
{
    wire_code_array(codec, 4);
    wire_code_key(codec, &pair->key);
    wire_code_value(codec, &pair->value);
    wire_code_u64(codec, &pair->version);
    WIRE_CODE_UINT(codec, pair->life, WIRE_LIFE_MS_MAX);
}

WIRE_ENCODER(wire_fill_add, wire_fill_pair, code_pair)
WIRE_ITERATOR(wire_fill_next, wire_fill_pair, code_pair)

static bool are_pairs(struct span bytes)
{
    struct wire_reader pairs = wire_reader_of(bytes);
    struct wire_fill_pair pair;
    while (wire_fill_next(&pairs, &pair))
        continue;
    return wire_read_end(&pairs) == WIRE_OK;
}

static void code_fill(struct wire_codec codec, struct wire_fill *fill)
{
    wire_code_array(codec, 4);
    wire_code_u64(codec, &fill->id);
    wire_code_u64(codec, &fill->floor);
    wire_code_bool(codec, &fill->last);
    wire_code_bin(codec, &fill->pairs, WIRE_COMMAND_BYTES_MAX);
    WIRE_EXPECT(codec, fill->id != 0 && are_pairs(fill->pairs));
}

WIRE_ENCODER(wire_fill_encode, wire_fill, code_fill)
WIRE_DECODER(wire_fill_decode, wire_fill, code_fill)
