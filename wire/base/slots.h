/* Hash slots: the one of a key, sets of them, and the table that names the partition of each.
 *
 *     set      512 bytes; slot s is bit s % 8 of byte s / 8
 *     table    [first slot, partition, first slot, partition ...]
 *
 * A table travels as its *runs*: each lasts until the next one begins. The first run begins at slot
 * 0, and two neighbours name different partitions, so equal tables have equal bytes. */
#ifndef MADKV_WIRE_SLOTS_H
#define MADKV_WIRE_SLOTS_H

#include "wire/base/limits.h"
#include "wire/base/pack.h"

/* The part of a key that is hashed where a cluster has tags: the bytes between its first `{` and
 * the next `}`, if there are some. Otherwise the whole key. */
struct span wire_key_tag(struct span key);
/* The hash slot of a key under the cluster's rule: 0 .. WIRE_HASH_SLOT_COUNT - 1. */
uint32_t wire_key_slot(struct span key, bool tags);

/* --- sets ------------------------------------------------------------------------------------- */

/* Zero-initialised is empty. */
struct wire_slots {
    uint8_t bits[WIRE_HASH_SLOT_COUNT / 8]; /* as on the wire */
};

static inline bool wire_slots_has(const struct wire_slots *self, uint32_t slot)
{
    return (self->bits[slot / 8] >> slot % 8 & 1) != 0;
}

static inline void wire_slots_add(struct wire_slots *self, uint32_t slot)
{
    self->bits[slot / 8] |= (uint8_t)(1u << slot % 8);
}

static inline bool wire_slots_equal(const struct wire_slots *a, const struct wire_slots *b)
{
    return memcmp(a->bits, b->bits, sizeof a->bits) == 0;
}

uint32_t wire_slots_count(const struct wire_slots *self);
/* Union, difference and intersection, each in place. */
void wire_slots_join(struct wire_slots *self, const struct wire_slots *other);
void wire_slots_remove(struct wire_slots *self, const struct wire_slots *other);
void wire_slots_keep(struct wire_slots *self, const struct wire_slots *other);
/* Whether `self` has every slot of `other`. */
bool wire_slots_cover(const struct wire_slots *self, const struct wire_slots *other);
/* Returns a hash, never 0, that identifies the keys in the set: it covers the slots and the rule
 * for tags. */
uint64_t wire_slots_hash(const struct wire_slots *self, bool tags);
/* That hash of the set of all slots. */
uint64_t wire_slots_hash_of_all(void);

/* A set is one value. Anything else makes the reader bad, and leaves *self empty. */
void wire_slots_write(const struct wire_slots *self, struct wire_writer *out);
void wire_slots_read(struct wire_reader *in, struct wire_slots *self);

/* --- tables ----------------------------------------------------------------------------------- */

static_assert(WIRE_PARTITION_COUNT_MAX <= 256, "a byte names a partition");

/* Zero-initialised: partition 0 has every slot. */
struct wire_table {
    uint8_t partitions[WIRE_HASH_SLOT_COUNT]; /* by slot */
};

static inline uint32_t wire_table_partition(const struct wire_table *self, struct span key,
                                            bool tags)
{
    return self->partitions[wire_key_slot(key, tags)];
}

static inline bool wire_table_equal(const struct wire_table *a, const struct wire_table *b)
{
    return memcmp(a->partitions, b->partitions, sizeof a->partitions) == 0;
}

/* The table of a cluster that was founded with `count` partitions (1 .. WIRE_PARTITION_COUNT_MAX):
 * slot s belongs to partition s * count / WIRE_HASH_SLOT_COUNT. */
void wire_table_found(struct wire_table *self, uint32_t count);
/* The table for `count` partitions (likewise) whose shares differ by one slot at most, and which
 * moves the fewest slots from `now`. A fair table stays as it is. Partitions give their highest
 * slots, and a slot prefers the partition of the slot before it, so growing a founded table and
 * shrinking it again restores it. `fair` and `now` must be two tables. */
void wire_table_fair(struct wire_table *fair, const struct wire_table *now, uint32_t count);
/* One more than the highest partition that has a slot. */
uint32_t wire_table_reach(const struct wire_table *self);
/* The slots of a partition. */
void wire_table_slots(const struct wire_table *self, uint32_t partition, struct wire_slots *slots);
/* Gives these slots to a partition (below WIRE_PARTITION_COUNT_MAX). */
void wire_table_assign(struct wire_table *self, const struct wire_slots *slots, uint32_t partition);

/* A table is one value. Anything but a table whose partitions are all below `count` makes the
 * reader bad, and leaves *self zero. */
void wire_table_write(const struct wire_table *self, struct wire_writer *out);
void wire_table_read(struct wire_reader *in, uint32_t count, struct wire_table *self);

#endif
