/* The LMDB transactions of the log, which move queued records into the tables and delete cut slots:
 * what the next one does, when it is due, and what changes after it. */
#include <errno.h>

#include "actors/os/disk.h"
#include "actors/storage/lmdb/database.h"
#include "actors/storage/log/store_private.h"

enum {
    COMMIT_SLACK_BYTES = 64 * 1024, /* what a transaction may cost beyond its records */
    AHEAD_BYTES = 256 * 1024,       /* see store_allocate_ahead */
    DUE_SHARE = 8,       /* a transaction is due once an eighth of the journal is filled ... */
    SMALL_DUE_SHARE = 2, /* ... or half of it, if the slots are small */
};

/* A record that a later one of its slot replaces, or that is cut, is left out. */
static void add_record(const struct store *self, size_t i, wire_slot cut,
                       struct tables_change *change)
{
    const struct smr_log_entry *entry = &self->queue[i].entry;
    const struct slot_note *note = store_note_of(self, i);
    if (entry->slot <= cut || note == NULL)
        return;
    struct tables_record *record = &change->records[change->record_count++];
    *record = (struct tables_record){.slot = entry->slot, .batch = buf_ref(entry->batch)};
    wire_slot_record_encode(&(struct wire_slot_record){.slot = entry->slot,
                                                       .ballot = entry->ballot,
                                                       .learned = entry->learned,
                                                       .batch = buf_span(entry->batch)},
                            record->prefix);
    change->mark.slots += note->checksum == 0;
    change->mark.sum += tables_checksum(record->prefix) - note->checksum;
}

static void add_deletes(const struct store *self, wire_slot cut, struct tables_change *change)
{
    size_t most = TABLES_DELETES_MAX + 2 * change->record_count;
    for (wire_slot slot = slots_next(&self->slots, 0);
         slot != 0 && slot <= cut && change->delete_count < most;
         slot = slots_next(&self->slots, slot)) {
        const struct slot_note *note = slots_find(&self->slots, slot);
        change->delete_count += note->checksum != 0;
        change->mark.slots -= note->checksum != 0;
        change->mark.sum -= note->checksum;
    }
}

/* Prepares a transaction with the first `count` queued records, the deletes of slots up to `cut`,
 * and the hard state, if there is one. */
struct tables_change store_prepare_change(const struct store *self, size_t count, wire_slot cut)
{
    struct tables_change change = {.highest = self->tables_highest, .mark = self->mark};
    change.records = wire_alloc((count + 1) * sizeof *change.records);
    for (size_t i = 0; i < count; i++)
        add_record(self, i, cut, &change);
    add_deletes(self, cut, &change);
    change.has_state = self->has_state || self->state_queued;
    change.state = self->state_queued ? self->queued_state : self->state;
    return change;
}

static void note_deletes(struct store *self, size_t count)
{
    for (wire_slot slot = 0; count > 0;) {
        slot = slots_next(&self->slots, slot);
        if (slots_find(&self->slots, slot)->checksum == 0)
            continue;
        slots_drop(&self->slots, slot);
        count--;
    }
}

uint64_t store_unused_bytes(struct store *self)
{
    MDB_dbi tables[] = {self->tables.log, self->tables.meta};
    if (store_begin_reading(self) != 0)
        return 0;
    uint64_t unused = database_unused(self->reader, tables, sizeof tables / sizeof tables[0]);
    mdb_txn_reset(self->reader);
    return unused;
}

/* Writes in flight take the disk twice, in the log and in their checkpoint. The log's file stays long after
 * a cut, and a short disk has no room for its compaction. So a checkpoint that lacks room gets allocated
 * space, as far as free pages can serve deletes in its place; they count half, as in look_for_room.
 * The applier names a small need at all times, and another program must not get the space by that. */
static void yield_to_checkpoint(struct store *self, uint64_t for_deletes)
{
    const uint64_t need = self->checkpoint_need;
    if (need <= STORE_START_BYTES || need <= disk_free_bytes(self->path))
        return;
    const uint64_t spare = store_unused_bytes(self) / 2;
    database_unreserve(self->tables.env, spare < self->reserve_bytes
                                             ? for_deletes - spare
                                             : for_deletes - self->reserve_bytes);
}

/* It leaves the disk what the next checkpoint needs. It also leaves what logs need to take writes,
 * unless deletes would then have no room once another program takes the rest. */
static void allocate_for_deletes(struct store *self)
{
    MDB_env *env = self->tables.env;
    uint64_t need = self->checkpoint_need;
    const uint64_t for_deletes = self->reserve_bytes + (uint64_t)WIRE_SPARED_BYTES;
    yield_to_checkpoint(self, for_deletes);
    self->is_at_quota = !database_reserve(env, for_deletes, STORE_START_BYTES + need) ||
                        !database_reserve(env, STORE_LOW_BYTES, 2 * STORE_LOW_BYTES + need);
    self->allocated = database_reserved(env);
}

void store_allocate_ahead(struct store *self)
{
    if (self->is_small)
        database_reserve(self->tables.env, AHEAD_BYTES, 0);
    else if (self->allocates)
        allocate_for_deletes(self);
}

/* Updates the notes after the tables have committed the change. A slot that was cut meanwhile is
 * noted, too, so that a later transaction deletes it. */
void store_note_change(struct store *self, struct tables_change *change, size_t count)
{
    note_deletes(self, change->delete_count);
    for (size_t i = 0; i < change->record_count; i++) {
        const struct tables_record *record = &change->records[i];
        struct slot_note *note = slots_add(&self->slots, record->slot);
        note->checksum = tables_checksum(record->prefix);
        if (note->bytes == 0)
            note->bytes = store_cost_of(self, WIRE_SLOT_RECORD_PREFIX + record->batch->size);
        if (record->slot > self->tables_highest)
            self->tables_highest = record->slot;
    }
    self->change_count++;
    self->mark = change->mark;
    self->journal.begin = change->mark.begin;
    self->unused[1] = self->unused[0];
    self->unused[0] = store_unused_bytes(self);
    store_allocate_ahead(self);
    store_drop_first(self, count);
    tables_change_free(change);
}

int store_end_change(struct store *self, bool wait)
{
    int code;
    if (!self->is_changing || !tables_end(&self->tables, wait, &code))
        return 0;
    self->is_changing = false;
    if (code == 0)
        store_note_change(self, &self->change, self->changing_count);
    else
        tables_change_free(&self->change);
    return store_error(code) == WIRE_FULL ? 0 : code;
}

int store_settle(struct store *self)
{
    return store_end_change(self, true);
}

/* Returns how many bytes of records the tables can take without using the disk's last reserve. Only
 * a quarter of the file's free pages counts, since they may be fragmented. Pages that the last
 * transaction freed cannot be reused yet. */
static uint64_t room_in_tables(const struct store *self)
{
    uint64_t room = store_room(self), reserve = store_last_reserve(self) + COMMIT_SLACK_BYTES;
    uint64_t unused = self->unused[0] < self->unused[1] ? self->unused[0] : self->unused[1];
    return room > reserve ? room - reserve + unused / 4 : 0;
}

/* Returns by how much a record may grow the file: its own size, and a page if it replaces
 * another. */
static uint64_t growth_of(const struct store *self, const struct store_entry *queued)
{
    return store_cost_of(self, WIRE_SLOT_RECORD_PREFIX + queued->entry.batch->size) +
           (queued->before.checksum != 0 ? self->tables.page_bytes : 0);
}

/* Returns how many of the first records fit into `room`, in whole commits of the journal. */
static size_t count_fitting(const struct store *self, size_t count, uint64_t room)
{
    uint64_t growth = 0;
    size_t fitting = 0;
    for (size_t i = 0; i < count && (growth += growth_of(self, &self->queue[i])) <= room; i++)
        if (i + 1 == count || self->queue[i + 1].end != self->queue[i].end)
            fitting = i + 1;
    return fitting;
}

bool store_fits_tables(const struct store *self)
{
    return count_fitting(self, self->queue_count, room_in_tables(self)) == self->queue_count;
}

/* Returns true if the journal has filled enough, or if cut slots should be deleted because space is
 * short or the file is to be compacted. A transaction delays the commits beside it. Small slots
 * wait longer for one, so that it delays few of their many commits. */
static bool is_due(const struct store *self)
{
    const struct journal *journal = &self->journal;
    wire_slot lowest = self->low || self->is_oversized ? slots_next(&self->slots, 0) : 0;
    bool are_small = self->held_bytes <= self->held_count * self->tables.page_bytes;
    return journal->end - journal->begin >
               journal->head.bytes / (are_small ? SMALL_DUE_SHARE : DUE_SHARE) ||
           (lowest != 0 && lowest <= self->cut);
}

void store_begin_change(struct store *self)
{
    if (self->is_changing || !is_due(self))
        return;
    size_t count = count_fitting(self, self->held_count, room_in_tables(self));
    bool all = count == self->held_count;
    self->change = store_prepare_change(self, count, self->cut);
    if (all)
        self->change.mark.begin = self->journal.end;
    else if (count > 0)
        self->change.mark.begin = self->queue[count - 1].end;
    else if (self->change.delete_count == 0) { /* no room for any */
        tables_change_free(&self->change);
        return;
    }
    self->changing_count = count;
    self->is_changing = true;
    tables_begin(&self->tables, &self->change);
}
