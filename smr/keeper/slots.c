/* The keeper's slots: a cache of recent ones over the durable log. */
#include "smr/keeper/keeper_state.h"

#include "wire/log/entry.h"

#define TAIL_PATIENCE (5 * WIRE_SECOND)
#define NEWEST_BYTES ((uint64_t)256 * 1024) /* of the newest slots stay when the tail goes */

enum {
    LIST_SLOTS_MAX = KEEPER_CACHE_SLOTS / 2 /* however small: a learner must have places for them */
};

static_assert((KEEPER_CACHE_SLOTS & (KEEPER_CACHE_SLOTS - 1)) == 0, "index by mask");
static_assert(KEEPER_CACHE_SLOTS >= 4 * WIRE_AHEAD_SLOTS, "what is not chosen has a place");

static struct slot_cached *place(struct keeper *self, wire_slot slot)
{
    return &self->cache[slot & (KEEPER_CACHE_SLOTS - 1)];
}

static void evict(struct keeper *self, struct slot_cached *cached)
{
    if (cached->entry.batch == NULL)
        return;
    self->cache_bytes -= cached->entry.batch->size;
    buf_unref(&cached->entry.batch);
}

void keeper_cache_clear(struct keeper *self)
{
    for (size_t i = 0; i < KEEPER_CACHE_SLOTS; i++)
        evict(self, &self->cache[i]);
    buf_unref(&self->lent.batch);
}

/* Drops the oldest slots while the cache is too large; never one that is not durable. */
static void keep_bound(struct keeper *self)
{
    while (self->cache_bytes > WIRE_CACHE_BYTES && self->cache_low < self->highest) {
        struct slot_cached *cached = place(self, self->cache_low);
        if (cached->entry.batch != NULL && cached->entry.slot == self->cache_low) {
            if (cached->put_number > self->durable_puts)
                return;
            evict(self, cached);
        }
        self->cache_low++;
    }
}

bool keeper_has_place(struct keeper *self, wire_slot slot)
{
    const struct slot_cached *cached = place(self, slot);
    return cached->entry.batch == NULL || cached->entry.slot == slot ||
           cached->put_number <= self->durable_puts;
}

/* Takes over the reference to the entry's batch. */
static struct slot_cached *cache(struct keeper *self, struct smr_log_entry entry,
                                 uint64_t put_number)
{
    struct slot_cached *cached = place(self, entry.slot);
    assert(keeper_has_place(self, entry.slot));
    evict(self, cached);
    *cached = (struct slot_cached){.entry = entry, .put_number = put_number};
    self->cache_bytes += entry.batch->size;
    if (entry.slot < self->cache_low)
        self->cache_low = entry.slot;
    return cached;
}

wire_time keeper_put_at(struct keeper *self, wire_slot slot)
{
    const struct slot_cached *cached = place(self, slot);
    return cached->entry.batch != NULL && cached->entry.slot == slot ? cached->put_at : 0;
}

enum wire_error keeper_slot(struct keeper *self, wire_slot slot,
                              const struct smr_log_entry **entry, struct smr_out *out)
{
    struct slot_cached *cached = place(self, slot);
    if (slot <= self->hard.cut || slot > self->highest)
        return WIRE_NOT_FOUND;
    if (cached->entry.batch != NULL && cached->entry.slot == slot) {
        *entry = &cached->entry;
        return WIRE_OK;
    }
    struct smr_log_entry read;
    enum wire_error error = self->log.ops->read(self->log.self, slot, &read);
    if (error == WIRE_FAILED)
        smr_out_die(out, WIRE_FAILED, "the log cannot be read");
    if (error == WIRE_DAMAGED)
        self->counters.damaged_slots++;
    if (error != WIRE_OK)
        return error;
    if ((cached->entry.batch != NULL && cached->entry.slot > slot) ||
        !keeper_has_place(self, slot) ||
        self->cache_bytes + read.batch->size > WIRE_CACHE_BYTES) {
        /* An old slot does not push a newer one out of the cache. */
        buf_unref(&self->lent.batch);
        self->lent = read;
        *entry = &self->lent;
        return WIRE_OK;
    }
    *entry = &cache(self, read, 0)->entry;
    return WIRE_OK;
}

void keeper_store(struct keeper *self, const struct smr_log_entry *entry, struct smr_out *out)
{
    assert(entry->batch != NULL && entry->slot > 0);
    assert(entry->slot > self->hard.chosen || entry->learned); /* only a repair rewrites a chosen slot */
    smr_out_put_slot(out, entry);
    struct smr_log_entry kept = *entry;
    buf_ref(kept.batch);
    self->pings.put_bytes += entry->batch->size;
    cache(self, kept, ++self->puts)->put_at = self->now;
    self->put_this_round = true;
    self->slots_this_round++;
    if (entry->slot > self->highest)
        self->highest = entry->slot;
    keep_bound(self);
}

/* What was said of them leaves with the commit that drops them, or never: as if they had been durable for a moment. */
void keeper_drop(struct keeper *self, wire_slot last, struct smr_out *out)
{
    assert(last >= self->hard.chosen);
    if (last >= self->highest)
        return;
    self->counters.dropped_slots += self->highest - last;
    for (wire_slot slot = last + 1; slot <= self->highest; slot++) {
        struct slot_cached *cached = place(self, slot);
        if (cached->entry.batch != NULL && cached->entry.slot == slot)
            evict(self, cached);
    }
    self->highest = last;
    if (self->cache_low > last + 1)
        self->cache_low = last + 1;
    smr_out_drop(out, last);
    self->puts++;
    self->put_this_round = true;
}

void keeper_put_state(struct keeper *self, struct smr_out *out)
{
    assert(self->hard.cut <= self->hard.chosen);
    smr_out_put_state(out, &self->hard);
    self->puts++;
    self->put_this_round = true;
    self->state_dirty = false;
    self->put_chosen = self->hard.chosen;
}

/* Once it is cut further nobody can go on from there. */
static bool is_held(const struct keeper *self, wire_time now)
{
    return now < self->held_until && self->held >= self->hard.cut;
}

/* Nothing can be stored any more, not even what frees room; or writes are refused, and not just for a checkpoint that is
 * late. */
static bool must_give_up_tail(const struct keeper *self, wire_time now)
{
    return self->log_room == SMR_ROOM_NONE || (self->full && now - self->full_since >= TAIL_PATIENCE);
}

/* Returns true if a majority would still know after a crash that the slot is chosen (compare.c). Older programs cannot say. */
static bool is_recorded(const struct keeper *self, wire_slot slot)
{
    unsigned count = 0;
    for (wire_replica i = 0; i < self->electorate.voters; i++) {
        const struct smr_peer *peer = &self->peers.known[i];
        bool cannot_say = self->features == 0 || (peer->process.program.has_answered && !programs_can_compare(self, i));
        count += i == self->self.replica || cannot_say || peer->disk.history.position.chosen >= slot;
    }
    return count >= smr_quorum(self->electorate.voters);
}

/* Returns the last slot that goes with the tail; at least `free`. A peer's disk records that a slot is chosen only with a later
 * write, up to a window later. So after a crash peers may have to learn the newest slots again. Without them they would
 * need snapshots, which do not fit on full disks. A slot stays while a majority may need it, or if it costs little room. */
static wire_slot end_of_tail(struct keeper *self, wire_slot free, struct smr_out *out)
{
    wire_slot slot = self->hard.chosen;
    if (!self->protocol->disks_vote || keeper_is_alone(self) || self->saved <= self->hard.cut ||
        self->saved + WIRE_WINDOW_SLOTS <= slot)
        return self->saved;
    uint64_t share = self->log_room == SMR_ROOM_NONE ? 0 : self->checkpointing.tail_bytes / 16;
    uint64_t left = share < NEWEST_BYTES ? share : NEWEST_BYTES;
    for (; slot > free && slot + WIRE_WINDOW_SLOTS > self->hard.chosen; slot--) {
        const struct smr_log_entry *entry;
        if (!is_recorded(self, slot))
            continue;
        if (keeper_slot(self, slot, &entry, out) != WIRE_OK || entry->batch->size > left)
            break;
        left -= entry->batch->size;
    }
    return slot < self->saved ? slot : self->saved;
}

/* A replica whose data differ takes no snapshot, and it may be the right one. So it must be able to catch up from the log, until
 * the replicas have compared their data after an operator's decision. */
static bool is_disputed(const struct keeper *self, wire_time now)
{
    return (self->marks.opponents & ((1U << self->replica_count) - 1)) != 0 || now < self->keep.until;
}

/* Up to where only a replica that is far behind needs the log; it may fetch a snapshot. */
static wire_slot behind_the_tail(struct keeper *self, wire_time now, struct smr_out *out)
{
    const struct smr_checkpointing *keep = &self->checkpointing;
    if (keep->keeps_all)
        return 0;
    uint64_t bytes = self->log.ops->bytes(self->log.self);
    if (is_disputed(self, now) && !must_give_up_tail(self, now) && bytes <= self->log.ops->room(self->log.self))
        return 0;
    wire_slot free = self->saved > keep->tail_slots ? self->saved - keep->tail_slots : 0;
    if (bytes > keep->tail_bytes || must_give_up_tail(self, now))
        free = end_of_tail(self, free, out);
    uint64_t held = bytes > keep->tail_bytes ? bytes - keep->tail_bytes : 0;
    bool holds = is_held(self, now) && held <= self->held_bytes &&
                 held <= self->log.ops->room(self->log.self); /* the file stays that large for long */
    return holds && self->held < free ? self->held : free;
}

void keeper_hold_on(struct keeper *self, wire_time now, wire_replica peer, wire_slot from)
{
    if (peer != self->held_for || !is_held(self, now))
        return;
    if (from > self->held)
        self->held = from - 1; /* else it is still being installed */
    self->held_until = now + WIRE_HOLD_MS * WIRE_MS;
}

uint64_t keeper_held_percent(const struct keeper *self, wire_time now)
{
    const struct smr_checkpointing *keep = &self->checkpointing;
    uint64_t bytes = self->log.ops->bytes(self->log.self);
    if (!is_held(self, now) || bytes <= keep->tail_bytes)
        return 0;
    uint64_t percent = (bytes - keep->tail_bytes) * 100 / self->held_bytes;
    return percent < 100 ? percent : 100;
}

bool keeper_has_overgrown(const struct keeper *self)
{
    const struct smr_checkpointing *keep = &self->checkpointing;
    uint64_t bytes = self->log.ops->bytes(self->log.self);
    return bytes > keep->tail_bytes && bytes - keep->tail_bytes > keep->log_bytes;
}

/* A backup that follows may have all of the tail's bytes, however many slots those are. */
static wire_slot spare_followed(struct keeper *self, wire_time now, wire_slot free)
{
    wire_slot unneeded = follow_lets_go(self, now);
    if (unneeded >= free || must_give_up_tail(self, now))
        return free;
    uint64_t bytes = self->log.ops->bytes(self->log.self);
    bool fits = bytes <= self->checkpointing.tail_bytes && bytes <= self->log.ops->room(self->log.self);
    return fits ? unneeded : free;
}

/* Never ahead of the own checkpoint. What every replica has in one nobody will ask for; of the rest a tail
 * is kept. While more is stored at once than is cut as a rule, as by whoever catches up, twice that is cut, or the log
 * would grow all the while. */
void keeper_cut(struct keeper *self, wire_time now, struct smr_out *out)
{
    wire_slot free = self->saved < self->safe ? self->saved : self->safe;
    wire_slot behind = behind_the_tail(self, now, out);
    if (behind > free)
        free = behind;
    free = spare_followed(self, now, free);
    if (free > self->hard.chosen)
        free = self->hard.chosen;
    if (self->protocol->compares_logs && free == self->highest && free > 0)
        free--;
    if (free <= self->hard.cut)
        return;
    wire_slot some = 2 * self->slots_this_round;
    wire_slot upto = self->hard.cut + (some > WIRE_CUT_SLOTS ? some : WIRE_CUT_SLOTS);
    if (upto > free)
        upto = free;
    self->counters.cut_slots += upto - self->hard.cut;
    self->hard.cut = upto;
    self->state_dirty = true;
    self->put_this_round = true;
    smr_out_cut(out, upto);
}

wire_slot keeper_list(struct keeper *self, wire_slot from, wire_slot to, bool chosen_only,
                        bool *damaged, struct smr_out *out)
{
    *damaged = false;
    wire_writer_clear(&self->scratch);
    wire_slot slot = from;
    for (; slot <= to && self->scratch.size < WIRE_CHUNK_BYTES && slot - from < LIST_SLOTS_MAX;
         slot++) {
        const struct smr_log_entry *entry;
        enum wire_error error = keeper_slot(self, slot, &entry, out);
        if (error == WIRE_OK) {
            struct wire_entry listed = {.slot = slot,
                                        .ballot = entry->ballot,
                                        .chosen = entry->learned || slot <= self->hard.chosen,
                                        .batch = buf_span(entry->batch)};
            wire_entry_encode(&listed, &self->scratch);
        } else if (error != WIRE_NOT_FOUND || chosen_only) {
            *damaged = error != WIRE_NOT_FOUND;
            break;
        }
    }
    return slot - 1;
}
