#include "actors/storage/records/state_record.h"

#include "actors/storage/records/read_ahead.h"
#include "smr/machine.h"

enum {
    PLAIN_BYTES = 8,         /* in front of the value */
    GUARDED_BYTES = 16,      /* likewise */
    GUARDED_VALUE_MIN = 256, /* a second hash would save a shorter value no time */
};

static uint64_t hash_of_head(struct span key, struct span bytes)
{
    struct span head = span_of(bytes.data + sizeof(uint64_t), PLAIN_BYTES + SMR_HEAD_BYTES);
    return wire_hash_seeded(head, wire_hash_seeded(key, bytes.size));
}

size_t state_record_size(size_t value_bytes, bool may_guard)
{
    return value_bytes +
           (may_guard && value_bytes >= GUARDED_VALUE_MIN ? GUARDED_BYTES : PLAIN_BYTES);
}

void state_record_write(struct span key, struct span value, uint8_t *to, size_t size)
{
    size_t front = size - value.size;
    memcpy(to + front, value.data, value.size);
    wire_put_u64(to + front - PLAIN_BYTES, smr_pair_hash(key, value));
    if (front == GUARDED_BYTES)
        wire_put_u64(to, hash_of_head(key, span_of(to, size)));
}

static bool is_guarded(struct span key, struct span bytes)
{
    return bytes.size >= GUARDED_BYTES + GUARDED_VALUE_MIN &&
           hash_of_head(key, bytes) == wire_get_u64(bytes.data);
}

static struct state_record split(struct span bytes, size_t front)
{
    return (struct state_record){.value = span_of(bytes.data + front, bytes.size - front),
                                 .hash = wire_get_u64(bytes.data + front - PLAIN_BYTES)};
}

bool state_record_open(struct span key, struct span bytes, struct state_record *record)
{
    if (bytes.size < PLAIN_BYTES)
        return false;
    read_ahead_value(bytes);
    *record = split(bytes, is_guarded(key, bytes) ? GUARDED_BYTES : PLAIN_BYTES);
    return smr_pair_hash(key, record->value) == record->hash;
}

bool state_record_open_head(struct span key, struct span bytes, struct state_record *record)
{
    if (!is_guarded(key, bytes))
        return state_record_open(key, bytes, record);
    *record = split(bytes, GUARDED_BYTES);
    return true;
}
