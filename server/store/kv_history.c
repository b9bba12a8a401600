#include "server/store/kv_history.h"

#include <stdlib.h>
#include "server/store/kv_value.h"

enum {
    BLOCK_BYTES = 64 * 1024, /* of a block, unless one value needs more ... */
    BLOCKS_MIN = 8,          /* ... or the history is too small for this many */
    HEADS_SHARE = 4,         /* changes without their values get a quarter of the memory */
    RING_SIZE_MIN = 64,
};

struct kv_block {
    STAILQ_ENTRY(kv_block) link;               /* in its spool */
    size_t size;                               /* capacity of bytes */
    size_t used;                               /* bytes handed out */
    uint64_t last;                             /* number of the newest change with bytes here */
    alignas(struct kv_change) uint8_t bytes[]; /* the memory */
};

/* --- spools ----------------------------------------------------------------------------------- */

static void spool_grow(struct kv_spool *self, size_t least)
{
    size_t share = self->bytes_max / BLOCKS_MIN;
    size_t size = share < BLOCK_BYTES ? share : BLOCK_BYTES;
    size = size < least ? least : size;
    struct kv_block *block = self->spare;
    self->spare = NULL;
    if (block == NULL || block->size != size) {
        free(block);
        block = wire_alloc(sizeof *block + size);
    }
    block->size = size;
    block->used = 0;
    STAILQ_INSERT_TAIL(&self->blocks, block, link);
    self->newest = block;
    self->bytes += size;
}

/* Allocates bytes for the change with that number. */
static void *spool_take(struct kv_spool *self, size_t size, uint64_t number)
{
    size += -size % alignof(struct kv_change);
    if (self->newest == NULL || self->newest->size - self->newest->used < size)
        spool_grow(self, size);
    struct kv_block *block = self->newest;
    block->last = number;
    block->used += size;
    return block->bytes + block->used - size;
}

static void spool_drop_oldest(struct kv_spool *self)
{
    struct kv_block *block = STAILQ_FIRST(&self->blocks);
    STAILQ_REMOVE_HEAD(&self->blocks, link);
    if (block == self->newest)
        self->newest = NULL;
    self->bytes -= block->size;
    free(self->spare);
    self->spare = block;
}

static void spool_clear(struct kv_spool *self)
{
    while (self->newest != NULL)
        spool_drop_oldest(self);
    free(self->spare);
    self->spare = NULL;
}

/* --- changes ---------------------------------------------------------------------------------- */

void kv_history_init(struct kv_history *self)
{
    *self = (struct kv_history){0};
    STAILQ_INIT(&self->heads.blocks);
    STAILQ_INIT(&self->values.blocks);
    kv_history_bound(self, (size_t)WIRE_HISTORY_BYTES);
}

void kv_history_bound(struct kv_history *self, size_t bytes)
{
    self->heads.bytes_max = bytes / HEADS_SHARE;
    self->values.bytes_max = bytes - self->heads.bytes_max;
}

void kv_history_clear(struct kv_history *self)
{
    spool_clear(&self->heads);
    spool_clear(&self->values);
    free(self->ring);
    self->ring = NULL;
    self->ring_size = 0;
    self->first = self->first_value = ++self->next;
    self->begin = self->end = (struct wire_place){0};
}

void kv_history_reach(struct kv_history *self, uint64_t position, uint64_t hash)
{
    self->end = (struct wire_place){.position = position, .hash = hash};
    if (self->begin.position == 0)
        self->begin = self->end;
}

/* Advances `end` past the move, so that later places differ from all that watchers got before
 * it. */
void kv_history_part(struct kv_history *self, uint64_t position, const struct wire_slots *slots)
{
    self->moved_before = self->moved_at;
    self->moved_at = position;
    self->moved = *slots;
    kv_history_reach(self, position + 1, self->end.hash);
}

bool kv_history_is_parted(const struct kv_history *self, struct wire_place place,
                          struct wire_topic topic, bool tags)
{
    return place.position <= self->moved_at &&
           (topic.is_prefix || place.position <= self->moved_before ||
            wire_slots_has(&self->moved, wire_key_slot(topic.key, tags)));
}

static void grow_ring(struct kv_history *self)
{
    size_t size = self->ring_size == 0 ? RING_SIZE_MIN : 2 * self->ring_size;
    struct kv_change **ring = wire_calloc(size, sizeof(struct kv_change *));
    for (uint64_t number = self->first; number < self->next; number++)
        ring[number & (size - 1)] = self->ring[number & (self->ring_size - 1)];
    free(self->ring);
    self->ring = ring;
    self->ring_size = size;
}

static void drop_oldest(struct kv_history *self)
{
    while (self->values.bytes > self->values.bytes_max) {
        self->first_value = STAILQ_FIRST(&self->values.blocks)->last + 1;
        spool_drop_oldest(&self->values);
    }
    while (self->heads.bytes > self->heads.bytes_max) {
        uint64_t last = STAILQ_FIRST(&self->heads.blocks)->last;
        self->begin = kv_history_at(self, last)->behind;
        self->first = last + 1;
        spool_drop_oldest(&self->heads);
    }
}

void kv_history_note(struct kv_history *self, enum wire_event_kind kind, struct span key,
                     struct span stored, uint64_t hash)
{
    struct kv_head head = {0};
    uint8_t *copy = NULL;
    if (stored.size > 0) {
        kv_value_read(stored, &head);
        copy = memcpy(spool_take(&self->values, stored.size, self->next), stored.data, stored.size);
    }
    self->end.nth++;
    self->end.hash = hash;
    struct kv_change *change = spool_take(&self->heads, sizeof *change + key.size, self->next);
    *change = (struct kv_change){.behind = self->end,
                                 .stored = copy,
                                 .version = head.version,
                                 .expiry = head.expiry,
                                 .stored_size = (uint32_t)stored.size,
                                 .key_size = (uint16_t)key.size,
                                 .kind = (uint8_t)kind};
    memcpy(change->key, key.data, key.size);
    if (self->next - self->first == self->ring_size)
        grow_ring(self);
    self->ring[self->next++ & (self->ring_size - 1)] = change;
    drop_oldest(self);
}

static uint64_t hash_before(const struct kv_history *self, uint64_t number)
{
    return number == self->first ? self->begin.hash : kv_history_at(self, number - 1)->behind.hash;
}

struct wire_place kv_history_before(const struct kv_history *self, uint64_t number)
{
    assert(number >= self->first && number < self->next);
    struct wire_place place = kv_history_at(self, number)->behind;
    place.nth--;
    place.hash = hash_before(self, number);
    return place;
}

bool kv_history_find(const struct kv_history *self, struct wire_place place, uint64_t *number)
{
    if (wire_place_less(place, self->begin) || wire_place_less(self->end, place))
        return false;
    uint64_t low = self->first, high = self->next;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        if (wire_place_less(place, kv_history_at(self, middle)->behind))
            high = middle;
        else
            low = middle + 1;
    }
    *number = low;
    return hash_before(self, low) == place.hash;
}
