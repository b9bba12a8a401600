#include "wire/base/slots.h"

#include "wire/base/hash.h"

enum {
    SLOTS = WIRE_HASH_SLOT_COUNT,
    STRIDE = 512, /* slots that the search for the end of a run compares at once, at first */
};

struct span wire_key_tag(struct span key)
{
    const uint8_t *open = key.size == 0 ? NULL : memchr(key.data, '{', key.size);
    if (open == NULL)
        return key;
    const uint8_t *tag = open + 1;
    const uint8_t *close = memchr(tag, '}', key.size - (size_t)(tag - key.data));
    return close == NULL || close == tag ? key : span_of(tag, (size_t)(close - tag));
}

uint32_t wire_key_slot(struct span key, bool tags)
{
    return wire_hash_slot(tags ? wire_key_tag(key) : key);
}

/* --- sets ------------------------------------------------------------------------------------- */

uint32_t wire_slots_count(const struct wire_slots *self)
{
    uint32_t count = 0;
    for (size_t i = 0; i < sizeof self->bits; i += 8)
        count += (uint32_t)__builtin_popcountll(wire_get_u64(self->bits + i));
    return count;
}

void wire_slots_join(struct wire_slots *self, const struct wire_slots *other)
{
    for (size_t i = 0; i < sizeof self->bits; i++)
        self->bits[i] |= other->bits[i];
}

void wire_slots_remove(struct wire_slots *self, const struct wire_slots *other)
{
    for (size_t i = 0; i < sizeof self->bits; i++)
        self->bits[i] &= (uint8_t)~other->bits[i];
}

void wire_slots_keep(struct wire_slots *self, const struct wire_slots *other)
{
    for (size_t i = 0; i < sizeof self->bits; i++)
        self->bits[i] &= other->bits[i];
}

bool wire_slots_cover(const struct wire_slots *self, const struct wire_slots *other)
{
    struct wire_slots rest = *other;
    wire_slots_remove(&rest, self);
    return wire_slots_count(&rest) == 0;
}

uint64_t wire_slots_hash(const struct wire_slots *self, bool tags)
{
    /* The full set and the empty set hold the same keys under either rule. */
    bool tags_matter = tags && wire_slots_count(self) % SLOTS != 0;
    uint64_t hash = wire_hash_seeded(span_of(self->bits, sizeof self->bits), tags_matter);
    return hash == 0 ? 1 : hash;
}

uint64_t wire_slots_hash_of_all(void)
{
    struct wire_slots all;
    memset(all.bits, UINT8_MAX, sizeof all.bits);
    return wire_slots_hash(&all, false);
}

void wire_slots_write(const struct wire_slots *self, struct wire_writer *out)
{
    wire_write_bin(out, span_of(self->bits, sizeof self->bits));
}

void wire_slots_read(struct wire_reader *in, struct wire_slots *self)
{
    struct span bits = wire_read_bin(in, sizeof self->bits);
    *self = (struct wire_slots){0};
    if (bits.size == sizeof self->bits)
        memcpy(self->bits, bits.data, bits.size);
    else
        in->bad = true;
}

/* --- tables ----------------------------------------------------------------------------------- */

void wire_table_found(struct wire_table *self, uint32_t count)
{
    assert(count >= 1 && count <= WIRE_PARTITION_COUNT_MAX);
    for (uint32_t partition = 0, first = 0; partition < count; partition++) {
        uint32_t end = ((partition + 1) * SLOTS + count - 1) / count;
        memset(self->partitions + first, (int)partition, end - first);
        first = end;
    }
}

static void count_shares(const struct wire_table *table, uint32_t shares[WIRE_PARTITION_COUNT_MAX])
{
    memset(shares, 0, WIRE_PARTITION_COUNT_MAX * sizeof *shares);
    for (uint32_t slot = 0; slot < SLOTS; slot++)
        shares[table->partitions[slot]]++;
}

/* Works out how many slots each partition gets. The remainder of the division goes first to
 * partitions that have such a slot already, which saves a move, and then to those that get one in a
 * founded table. */
static void plan_shares(const struct wire_table *now, uint32_t count,
                        uint32_t shares[WIRE_PARTITION_COUNT_MAX])
{
    struct wire_table table;
    uint32_t present[WIRE_PARTITION_COUNT_MAX];
    uint32_t founded[WIRE_PARTITION_COUNT_MAX];
    uint32_t even = SLOTS / count;
    uint32_t spare = SLOTS % count;
    wire_table_found(&table, count);
    count_shares(&table, founded);
    count_shares(now, present);
    for (uint32_t partition = 0; partition < WIRE_PARTITION_COUNT_MAX; partition++)
        shares[partition] = partition < count ? even : 0;
    for (int rank = 3; rank >= 0; rank--) {
        for (uint32_t partition = 0; partition < count && spare > 0; partition++) {
            if (2 * (present[partition] > even) + (founded[partition] > even) == rank) {
                shares[partition]++;
                spare--;
            }
        }
    }
}

/* A fair table under construction. */
struct plan {
    struct wire_table *table;                /* valid for the slots that are placed */
    struct wire_slots placed;                /* slots that have their partition */
    uint32_t room[WIRE_PARTITION_COUNT_MAX]; /* slots that each partition still takes */
};

/* Does nothing if the slot is placed already, or the partition has its share. */
static void try_place(struct plan *plan, uint32_t slot, uint32_t partition)
{
    if (wire_slots_has(&plan->placed, slot) || plan->room[partition] == 0)
        return;
    plan->table->partitions[slot] = (uint8_t)partition;
    plan->room[partition]--;
    wire_slots_add(&plan->placed, slot);
}

void wire_table_fair(struct wire_table *fair, const struct wire_table *now, uint32_t count)
{
    struct plan plan = {.table = fair};
    assert(fair != now);
    plan_shares(now, count, plan.room);
    for (uint32_t slot = 0; slot < SLOTS; slot++)
        try_place(&plan, slot, now->partitions[slot]);
    for (uint32_t slot = 1; slot < SLOTS; slot++) {
        if (wire_slots_has(&plan.placed, slot - 1))
            try_place(&plan, slot, fair->partitions[slot - 1]);
    }
    uint32_t partition = 0;
    for (uint32_t slot = 0; slot < SLOTS; slot++) {
        while (partition + 1 < count && plan.room[partition] == 0)
            partition++;
        try_place(&plan, slot, partition);
    }
    assert(wire_slots_count(&plan.placed) == SLOTS);
}

/* Returns the first slot of the next run, or SLOTS. Compares in strides, since runs are long. */
static uint32_t next_run(const struct wire_table *self, uint32_t slot)
{
    const uint8_t *all = self->partitions;
    if (memcmp(all + slot, all + slot + 1, SLOTS - slot - 1) == 0)
        return SLOTS;
    for (uint32_t stride = STRIDE; stride > 0; stride /= 8) {
        while (slot + stride < SLOTS && memcmp(all + slot, all + slot + 1, stride) == 0)
            slot += stride;
    }
    return slot + 1;
}

uint32_t wire_table_reach(const struct wire_table *self)
{
    uint8_t highest = 0; /* a byte, so that compilers make vectors of the loop */
    for (uint32_t slot = 0; slot < SLOTS; slot++)
        highest = self->partitions[slot] > highest ? self->partitions[slot] : highest;
    return highest + 1U;
}

/* Adds the slots from `first` up to, but not including, `end`. */
static void add_range(struct wire_slots *slots, uint32_t first, uint32_t end)
{
    while (first < end && first % 8 != 0)
        wire_slots_add(slots, first++);
    while (first < end && end % 8 != 0)
        wire_slots_add(slots, --end);
    memset(slots->bits + first / 8, UINT8_MAX, (end - first) / 8);
}

void wire_table_slots(const struct wire_table *self, uint32_t partition, struct wire_slots *slots)
{
    *slots = (struct wire_slots){0};
    for (uint32_t end = 0; end < SLOTS && partition < WIRE_PARTITION_COUNT_MAX;) {
        const uint8_t *first = memchr(self->partitions + end, (int)partition, SLOTS - end);
        if (first == NULL)
            return;
        uint32_t slot = (uint32_t)(first - self->partitions);
        end = next_run(self, slot);
        add_range(slots, slot, end);
    }
}

void wire_table_assign(struct wire_table *self, const struct wire_slots *slots, uint32_t partition)
{
    assert(partition < WIRE_PARTITION_COUNT_MAX);
    for (uint32_t slot = 0; slot < SLOTS; slot++) {
        if (wire_slots_has(slots, slot))
            self->partitions[slot] = (uint8_t)partition;
    }
}

void wire_table_write(const struct wire_table *self, struct wire_writer *out)
{
    uint32_t runs = 0;
    for (uint32_t slot = 0; slot < SLOTS; slot = next_run(self, slot))
        runs++;
    wire_write_array(out, 2 * runs);
    for (uint32_t slot = 0; slot < SLOTS; slot = next_run(self, slot)) {
        wire_write_uint(out, slot);
        wire_write_uint(out, self->partitions[slot]);
    }
}

void wire_table_read(struct wire_reader *in, uint32_t count, struct wire_table *self)
{
    uint32_t values = wire_read_array(in);
    uint64_t last = 0;
    in->bad |= values == 0 || values % 2 != 0;
    for (uint32_t run = 0; run < values / 2 && !in->bad; run++) {
        uint64_t first = wire_read_uint(in, run == 0 ? 0 : SLOTS - 1);
        uint64_t partition = wire_read_uint(in, WIRE_PARTITION_COUNT_MAX - 1);
        in->bad |= partition >= count;
        in->bad |= run > 0 && (first <= last || partition == self->partitions[last]);
        memset(self->partitions + first, (int)partition, SLOTS - first);
        last = first;
    }
    if (in->bad)
        *self = (struct wire_table){0};
}
