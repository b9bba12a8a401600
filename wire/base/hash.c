#include "wire/base/hash.h"

#include <endian.h>
#include <string.h>
#include <xxhash.h>
#include "wire/base/limits.h"

uint64_t wire_hash(struct span bytes)
{
    return XXH3_64bits(bytes.data, bytes.size);
}

uint64_t wire_hash_seeded(struct span bytes, uint64_t seed)
{
    return XXH3_64bits_withSeed(bytes.data, bytes.size, seed);
}

uint32_t wire_hash_slot(struct span key)
{
    return (uint32_t)(wire_hash(key) % WIRE_HASH_SLOT_COUNT);
}

void wire_put_u64(uint8_t *at, uint64_t value)
{
    value = htole64(value);
    memcpy(at, &value, sizeof value);
}

uint64_t wire_get_u64(const uint8_t *at)
{
    uint64_t value;
    memcpy(&value, at, sizeof value);
    return le64toh(value);
}

void wire_put_u32(uint8_t *at, uint32_t value)
{
    value = htole32(value);
    memcpy(at, &value, sizeof value);
}

uint32_t wire_get_u32(const uint8_t *at)
{
    uint32_t value;
    memcpy(&value, at, sizeof value);
    return le32toh(value);
}
