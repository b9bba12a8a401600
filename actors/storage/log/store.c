#include "actors/storage/log/store.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "actors/os/clock.h"
#include "actors/storage/lmdb/database.h"
#include "actors/os/disk.h"
#include "actors/storage/directory/marks_file.h"
#include "actors/storage/directory/retired.h"
#include "actors/storage/log/store_private.h"
#include "wire/log/batch.h"
#include "wire/base/figures.h"
#include "wire/cli/say.h"

enum {
    SLACK_PAGES = 2,                /* what a record may cost on disk beyond its own bytes */
    COMMIT_SLACK_BYTES = 64 * 1024, /* what a transaction may cost beyond its records */
    ROOM_SHARE = 64,                /* of the room on the disk, that is used up between two looks */
    SHORT_BYTES = 512 * 1024,       /* that a commit may have in the journal; a larger one goes into the tables, ... */
    SHORT_SHARE = 4,                /* ... also if it is a larger part of the journal than that */
    STATE_BYTES_MAX = 512,          /* of the hard state's record */
};

static_assert(STORE_LOW_BYTES >= STORE_RESERVE_BYTES + WIRE_SPARED_BYTES + WIRE_ROUNDS_MAX * WIRE_BATCH_BYTES_MAX,
              "writes that are on their way leave room to commands that free some");

enum wire_error store_error(int code)
{
    switch (code) {
    case MDB_SUCCESS:
        return WIRE_OK;
    case MDB_NOTFOUND:
        return WIRE_NOT_FOUND;
    case MDB_MAP_FULL:
    case ENOSPC:
    case EDQUOT:
        return WIRE_FULL;
    default:
        return WIRE_FAILED;
    }
}

uint64_t store_room(const struct store *self)
{
    struct statvfs system;
    if (self->is_at_quota)
        return self->allocated;
    if (fstatvfs(self->directory, &system) != 0)
        return UINT64_MAX;
    return (uint64_t)system.f_bavail * system.f_frsize + self->allocated;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* A read transaction lives for one call: an old one would keep every page freed since from reuse. */
int store_begin_reading(struct store *self)
{
    return self->reader == NULL ? mdb_txn_begin(self->tables.env, NULL, MDB_RDONLY, &self->reader)
                                : mdb_txn_renew(self->reader);
}

static enum wire_error read_tables(struct store *self, wire_slot slot, uint64_t checksum, struct smr_log_entry *entry)
{
    uint8_t bytes[TABLES_KEY_BYTES];
    MDB_val key = tables_key(slot, bytes), value = {0};
    struct wire_slot_record record = {0};
    int code = store_begin_reading(self);
    if (code != 0) {
        wire_warn("log: cannot read: %s", mdb_strerror(code));
        return WIRE_FAILED;
    }
    /* There is one. So whatever LMDB says but the record with that checksum is damage. */
    code = mdb_get(self->reader, self->tables.log, &key, &value);
    struct span found = code == 0 ? span_of(value.mv_data, value.mv_size) : span_of("", 0);
    enum wire_error error = wire_slot_record_decode(found, slot, &record);
    if (error == WIRE_OK && tables_checksum(found.data) != checksum)
        error = WIRE_DAMAGED;
    if (error == WIRE_OK)
        *entry = (struct smr_log_entry){.slot = slot,
                                        .ballot = record.ballot,
                                        .learned = record.learned,
                                        .batch = buf_copy(record.batch)};
    mdb_txn_reset(self->reader);
    return error;
}

/* A record that says of its slot that it was dropped. */
static bool is_dropped(const struct smr_log_entry *entry)
{
    return ballot_is_none(entry->ballot);
}

static enum wire_error store_read(void *store, wire_slot slot, struct smr_log_entry *entry)
{
    struct store *self = store;
    const struct slot_note *note = slot > self->cut ? slots_find(&self->slots, slot) : NULL;
    if (note == NULL)
        return WIRE_NOT_FOUND;
    const struct store_entry *held = store_find_held(self, note);
    enum wire_error error = held == NULL    ? read_tables(self, slot, note->checksum, entry)
                            : held->damaged ? WIRE_DAMAGED
                                            : WIRE_OK;
    if (error == WIRE_OK && held != NULL) {
        *entry = held->entry;
        buf_ref(entry->batch);
    }
    if (error == WIRE_DAMAGED) {
        self->damaged_count++;
        wire_say_gated(&self->gate, clock_now(),
                       "log: slot %" PRIu64 " in %s is damaged (its checksum does not fit)", slot, self->path);
    }
    if (error == WIRE_OK && is_dropped(entry)) {
        buf_unref(&entry->batch);
        return WIRE_NOT_FOUND;
    }
    return error;
}

static enum wire_error store_load(void *store, struct wire_hard_state *state, wire_slot *highest)
{
    struct store *self = store;
    if (self->damage != NULL)
        return WIRE_DAMAGED;
    *state = self->state;
    *highest = store_highest(self);
    while (*highest > self->cut) {
        struct smr_log_entry entry;
        enum wire_error error = store_read(self, *highest, &entry);
        if (error == WIRE_OK)
            buf_unref(&entry.batch);
        if (error != WIRE_NOT_FOUND)
            return error == WIRE_FAILED ? error : WIRE_OK;
        --*highest; /* it was dropped */
    }
    *highest = 0;
    return WIRE_OK;
}

/* --- what is put ------------------------------------------------------------------------------ */

static void store_put_slot(void *store, const struct smr_log_entry *entry)
{
    struct store *self = store;
    assert(entry->slot > 0 && entry->batch != NULL);
    if (self->queue_count == self->queue_capacity) {
        self->queue_capacity = self->queue_capacity == 0 ? 64 : self->queue_capacity * 2;
        self->queue = wire_realloc(self->queue, self->queue_capacity * sizeof *self->queue);
    }
    self->queue[self->queue_count] = (struct store_entry){.entry = *entry};
    buf_ref(entry->batch);
    self->queue_count++;
    self->queued_bytes += entry->batch->size;
    if (self->identity.format < WIRE_RECORD_FORMAT_NEWEST)
        self->features |= wire_batch_features(buf_span(entry->batch));
}

/* Each slot behind the last one gets a record that says so, which is durable and undone like any other. */
static void store_drop(void *store, wire_slot last)
{
    struct store *self = store;
    wire_slot highest = store_highest(self);
    for (size_t i = self->held_count; i < self->queue_count; i++) {
        if (self->queue[i].entry.slot > highest)
            highest = self->queue[i].entry.slot;
    }
    struct buf *nothing = wire_batch_build(&(struct wire_batch){0}, NULL, 0);
    for (wire_slot slot = last + 1; slot <= highest; slot++)
        store_put_slot(self, &(struct smr_log_entry){.slot = slot, .batch = nothing});
    buf_unref(&nothing);
}

static void store_put_state(void *store, const struct wire_hard_state *state)
{
    struct store *self = store;
    self->queued_state = *state;
    self->state_queued = true;
}

static void store_cut(void *store, wire_slot upto)
{
    struct store *self = store;
    if (upto > self->cut && upto > self->queued_cut)
        self->queued_cut = upto;
}

/* All that was put since the last commit is durable. */
static void note_durable(struct store *self)
{
    uint64_t news = self->queue_count - self->held_count;
    self->commit_count++;
    self->put_count += news;
    self->put_bytes += self->queued_bytes + news * WIRE_SLOT_RECORD_PREFIX;
    self->held_count = self->queue_count;
    self->held_bytes += self->queued_bytes;
    self->queued_bytes = 0;
    store_note_cut(self, self->queued_cut);
    self->queued_cut = 0;
    if (self->state_queued)
        self->state = self->queued_state;
    self->has_state |= self->state_queued;
    self->state_queued = false;
}

/* --- room ------------------------------------------------------------------------------------------ */

uint64_t store_last_reserve(const struct store *self)
{
    return self->reserve_bytes / 8;
}

/* The log may not use the room that the next checkpoint needs, because only a checkpoint lets the log be cut. Free pages
 * in the log's file count half: LMDB uses them again, but a large record needs adjacent ones. On a disk with hardly any
 * room they do not count, because a large record may make the file longer. */
static uint64_t look_for_room(struct store *self)
{
    uint64_t waiting = self->held_bytes + self->held_count * WIRE_SLOT_RECORD_PREFIX;
    uint64_t disk = store_room(self), need = self->checkpoint_need;
    uint64_t shared = disk - self->allocated;
    /* Commands in flight may need as much again. */
    self->fits_checkpoint = shared / 2 >= need;
    self->room = self->allocated + (shared > need ? shared - need : 0);
    uint64_t spare = store_unused_bytes(self) / 2;
    atomic_store(&self->spare, spare + self->allocated);
    atomic_store(&self->format, self->identity.format);
    if (disk >= store_last_reserve(self) && disk < UINT64_MAX / 2)
        self->room += spare;
    self->room -= waiting < self->room ? waiting : self->room;
    self->room_used = 0;
    return self->room;
}

/* Free bytes as of the last look, less what was asked for since: looked at anew once that is a share of what
 * there was, since others write to the same disk; and whenever is_low is asked. */
static uint64_t room_left(struct store *self)
{
    if (self->room_used >= self->room / ROOM_SHARE)
        look_for_room(self);
    return self->room - self->room_used;
}

/* Whether the file system could take at the worst what was put since the last commit. LMDB mostly reuses pages, so
 * this errs on the careful side. */
static bool room_for_queue(struct store *self)
{
    uint64_t news = self->queue_count - self->held_count;
    uint64_t need = self->queued_bytes + news * SLACK_PAGES * self->tables.page_bytes + COMMIT_SLACK_BYTES;
    uint64_t reserve = self->queued_cut > 0 ? store_last_reserve(self) : self->reserve_bytes;
    bool enough = room_left(self) >= need + reserve;
    self->room_used = enough ? self->room_used + need : self->room; /* refused: look again next time */
    return enough;
}

/* --- commits --------------------------------------------------------------------------------------- */

static void encode(struct store *self, struct wire_writer *out)
{
    wire_writer_clear(out);
    size_t begin = wire_journal_begin(out);
    if (self->state_queued)
        wire_hard_state_encode(&self->queued_state, out);
    size_t state_size = out->size - begin - WIRE_JOURNAL_HEAD;
    for (size_t i = self->held_count; i < self->queue_count; i++) {
        const struct smr_log_entry *entry = &self->queue[i].entry;
        uint8_t prefix[WIRE_SLOT_RECORD_PREFIX];
        wire_slot_record_encode(&(struct wire_slot_record){.slot = entry->slot,
                                                           .ballot = entry->ballot,
                                                           .learned = entry->learned,
                                                           .batch = buf_span(entry->batch)},
                                prefix);
        wire_write_raw(out, span_of(prefix, sizeof prefix));
        wire_write_raw(out, buf_span(entry->batch));
    }
    wire_journal_end(out, begin, journal_next_mark(&self->journal), self->queued_cut, state_size);
}

/* Bytes that what is queued takes in the journal, at the most. */
static size_t journal_need(const struct store *self)
{
    size_t news = self->queue_count - self->held_count;
    return self->queued_bytes + news * WIRE_SLOT_RECORD_PREFIX + STATE_BYTES_MAX + WIRE_JOURNAL_HEAD;
}

/* 0 or an errno. */
static int commit_journal(struct store *self)
{
    encode(self, &self->scratch);
    int code = journal_write(&self->journal, wire_writer_span(&self->scratch));
    if (code != 0)
        return code;
    for (size_t i = self->held_count; i < self->queue_count; i++) {
        self->queue[i].end = self->journal.end;
        store_note_queued(self, i);
    }
    self->short_commits++;
    note_durable(self);
    return 0;
}

/* All that is queued, with all that waits. 0 or a code of LMDB. */
static int commit_tables(struct store *self)
{
    size_t held = self->held_count;
    wire_slot cut = self->queued_cut > self->cut ? self->queued_cut : self->cut;
    for (size_t i = held; i < self->queue_count; i++)
        store_note_queued(self, i);
    struct tables_change change = store_prepare_change(self, self->queue_count, cut);
    change.mark.begin = self->journal.end + JOURNAL_GAP;
    int code = tables_write(&self->tables, &change);
    if (code == 0) {
        journal_pass(&self->journal);
        note_durable(self);
        store_note_change(self, &change, self->queue_count);
    } else {
        store_forget_queued(self, held);
        tables_change_free(&change);
    }
    return code;
}

/* There is no room for all that is put, and the cut among it would make some: so that goes ahead, with the bars it
 * needs, and all stays queued. What a transaction frees is room for the next but one, so this helps also where nothing
 * is left to cut. 0 or a code of LMDB. */
static int commit_cut(struct store *self)
{
    struct wire_hard_state state = self->state;
    wire_slot cut = self->queued_cut > self->cut ? self->queued_cut : self->cut;
    if (!self->has_state || store_room(self) < store_last_reserve(self))
        return 0;
    if (state.cut < self->queued_cut)
        state.cut = self->queued_cut;
    if (state.chosen < state.cut)
        state.chosen = state.cut;
    struct tables_change change = store_prepare_change(self, 0, cut);
    change.state = state;
    int code = tables_write(&self->tables, &change);
    if (code != 0) {
        tables_change_free(&change);
        return code;
    }
    self->state = state;
    store_note_cut(self, cut);
    store_note_change(self, &change, 0);
    return 0;
}

/* Whether what is queued is for the journal: if it is small, or if the tables have no room for it now. */
static bool is_for_journal(const struct store *self)
{
    size_t need = journal_need(self);
    bool is_short = need <= SHORT_BYTES && need <= self->journal.head.bytes / SHORT_SHARE;
    return need <= journal_room(&self->journal) &&
           (is_short || !store_fits_tables(self));
}

/* Raises the format of the identity record before the log holds a feature or an electorate that older programs do not
 * know. 0 or a code of LMDB. */
static int note_identity(struct store *self)
{
    struct wire_identity next = self->identity;
    wire_identity_raise_format(&next, wire_record_format_for(self->features));
    if (self->state_queued && self->queued_state.electorate.voters != 0)
        next.keepers = wire_electorate_keepers(&self->queued_state.electorate);
    bool is_same = next.format == self->identity.format && next.keepers == self->identity.keepers;
    return is_same || self->path == NULL ? 0 : store_replace_identity(self, &next);
}

/* 0 or a code of LMDB; those for "no room": nothing is durable but perhaps the cut. */
static int commit_all(struct store *self)
{
    int code = store_end_change(self, false);
    if (code == 0)
        code = note_identity(self);
    if (code != 0)
        return code;
    bool room = room_for_queue(self) || (self->is_small && is_for_journal(self));
    if (room && is_for_journal(self))
        return commit_journal(self);
    code = store_settle(self); /* the tables change in one way at a time */
    if (code != 0)
        return code;
    if (room && is_for_journal(self))
        return commit_journal(self);
    room = room && store_fits_tables(self);
    code = room ? commit_tables(self) : ENOSPC;
    int cut = !room || code == MDB_MAP_FULL ? commit_cut(self) : 0;
    return cut != 0 && store_error(cut) != WIRE_FULL ? cut : code;
}

bool store_is_idle(const struct store *self)
{
    return self->queue_count == self->held_count && !self->state_queued && self->queued_cut == 0;
}

void store_note_failure(const struct store *self, int code)
{
    wire_say_begin_exit();
    lock_note(LOCK_LOG_FAILED);
    wire_warn("log: the commit in %s failed: %s; exiting: repair the disk, then start again", self->path,
              mdb_strerror(code));
}

static enum wire_error store_commit(void *store)
{
    struct store *self = store;
    int code = store_is_idle(self) ? store_end_change(self, false) : commit_all(self);
    if (code == 0)
        store_begin_change(self);
    enum wire_error error = store_error(code);
    self->full_count += error == WIRE_FULL;
    if (error == WIRE_OK || error == WIRE_FULL)
        return error;
    store_note_failure(self, code);
    return WIRE_FAILED;
}

static uint64_t store_bytes(void *store)
{
    return ((const struct store *)store)->log_bytes;
}

static void store_use(void *store, uint64_t features)
{
    struct store *self = store;
    self->features |= features;
}

static void store_leave(void *store, uint64_t bytes, uint64_t spare)
{
    struct store *self = store;
    self->checkpoint_need = bytes;
    self->state_spare = spare;
}

/* The file keeps its size until it is compacted, so the state is left as much of the disk as the log takes. */
static uint64_t store_room_to_spare(void *store)
{
    const struct store *self = store;
    uint64_t disk = store_room(self), kept = database_extent(self->tables.env) + 2 * STORE_LOW_BYTES;
    return disk > kept ? disk - kept : 0;
}

/* After deletions there is room in the state's file, and then the log needs no more than goes on in it while disks are
 * full. Else the state takes of the disk, too. What the log has allocated beyond the needs of deletes does not count,
 * so that some of the disk stays free for a compaction. */
static bool store_is_low(void *store)
{
    struct store *self = store;
    uint64_t spared = self->low ? WIRE_SPARED_BYTES : WIRE_SPARED_BYTES / 2;
    uint64_t enough = self->low ? STORE_LOW_BYTES * 3 / 2 : STORE_LOW_BYTES;
    uint64_t room = look_for_room(self);
    if (self->state_spare >= spared)
        enough = self->reserve_bytes + spared;
    uint64_t for_deletes = self->reserve_bytes + WIRE_SPARED_BYTES;
    enough += self->allocated > for_deletes ? self->allocated - for_deletes : 0;
    self->low = room < enough || !self->fits_checkpoint || self->log_bytes > self->map_bytes / 8 * 7;
    return self->low && !self->is_small;
}

static void store_close_log(void *self)
{
    (void)self; /* the store owns its log */
}

static struct wire_marks store_marks(void *store)
{
    return ((const struct store *)store)->marks;
}

static bool store_put_marks(void *store, const struct wire_marks *marks)
{
    struct store *self = store;
    struct wire_marks stored = *marks;
    stored.disk = self->identity.birth.nonce;
    if (marks_file_write(self->path, &stored) != 0)
        return false;
    self->marks = stored;
    return true;
}

static void store_retire(void *store, enum wire_error why)
{
    const struct store *self = store;
    int code = retired_order(self->path, why);
    if (code != 0)
        wire_say_die(WIRE_EXIT_STORAGE, "backer_path '%s' cannot be set aside (%s): start this replica on an empty directory",
                     self->path, strerror(code));
}

static const struct smr_log_ops store_ops = {
    .read = store_read,
    .load = store_load,
    .put_slot = store_put_slot,
    .put_state = store_put_state,
    .cut = store_cut,
    .drop = store_drop,
    .commit = store_commit,
    .bytes = store_bytes,
    .leave = store_leave,
    .use = store_use,
    .room = store_room_to_spare,
    .is_low = store_is_low,
    .compact = store_compact,
    .marks = store_marks,
    .put_marks = store_put_marks,
    .retire = store_retire,
    .close = store_close_log,
};

struct smr_log store_log(struct store *self)
{
    if (self->path == NULL)
        return self->memory;
    return (struct smr_log){.ops = &store_ops, .self = self};
}

/* --- after the process, or the power, went -------------------------------------------------------- */

static void take_back_slots(struct store *self, const struct wire_journal_commit *commit)
{
    struct wire_slot_record record;
    struct span slots = commit->slots;
    while (wire_journal_next_slot(&slots, &record)) {
        struct smr_log_entry entry = {.slot = record.slot,
                                      .ballot = record.ballot,
                                      .learned = record.learned,
                                      .batch = buf_copy(record.batch)};
        store_put_slot(self, &entry);
        self->queue[self->queue_count - 1].end = self->journal.end;
        self->queue[self->queue_count - 1].damaged = commit->damaged && wire_batch_check(record.batch) != WIRE_OK;
        store_note_queued(self, self->queue_count - 1);
        buf_unref(&entry.batch);
    }
}

static void take_back_state(struct store *self, const struct wire_journal_commit *commit)
{
    struct wire_hard_state state = self->state;
    wire_journal_take_state(commit, &state);
    store_put_state(self, &state);
}

bool store_replay(struct store *self, struct span ring)
{
    struct wire_journal journal = {
        .bytes = ring, .mark = journal_next_mark(&self->journal), .lap_bytes = self->journal.head.bytes};
    struct wire_journal_commit commit;
    enum wire_error error;
    bool state_lost = false;
    while ((error = wire_journal_next(&journal, &commit)) == WIRE_OK) {
        if (commit.slots.size == 0 && !commit.has_state && commit.cut == 0 && !commit.damaged)
            continue; /* it says that the one before was durable */
        self->journal.end = self->journal.begin + (ring.size - journal.bytes.size);
        self->replayed_count++;
        take_back_slots(self, &commit);
        if (commit.has_state)
            take_back_state(self, &commit);
        store_cut(self, commit.cut);
        state_lost = commit.state_lost || (state_lost && !commit.has_state); /* a later one says it all */
        note_durable(self);
    }
    self->commit_count = self->put_count = self->put_bytes = 0; /* an earlier process did that */
    return error != WIRE_DAMAGED && !state_lost;
}

void store_emptied(struct store *self, const struct wire_hard_state *state, const struct wire_mark *mark)
{
    store_drop_first(self, self->queue_count);
    slots_free(&self->slots);
    self->tables_highest = self->cut = self->log_bytes = 0;
    self->state = *state;
    self->has_state = true;
    self->mark = *mark;
    journal_begin_anew(&self->journal);
}

/* --- the rest --------------------------------------------------------------------------------- */

const char *store_damage(const struct store *self)
{
    return self->damage;
}

const struct lock_past *store_past(const struct store *self)
{
    return &self->past;
}

const _Atomic uint64_t *store_spare(const struct store *self)
{
    return &self->spare;
}

const _Atomic uint8_t *store_format(const struct store *self)
{
    return &self->format;
}

const struct wire_identity *store_identity(const struct store *self)
{
    return &self->identity;
}

void store_figures(const void *store, struct wire_writer *out)
{
    const struct store *self = store;
    wire_figure_number(out, "log.start_count", self->identity.start);
    if (self->path == NULL)
        return;
    wire_figure_number(out, "log.file_bytes", database_extent(self->tables.env) + self->journal.head.bytes);
    disk_figures(self->directory, out);
    retired_figures(self->directory, out);
    wire_figure_number(out, "log.reusable_bytes", self->unused[0]);
    wire_figure_number(out, "log.reserved_bytes", self->allocated);
    wire_figure_number(out, "log.slot_bytes", self->log_bytes);
    wire_figure_number(out, "log.commits", self->commit_count);
    wire_figure_number(out, "log.commits_by_one_flush", self->short_commits);
    wire_figure_number(out, "log.tables_written", self->change_count);
    wire_figure_number(out, "log.commits_replayed", self->replayed_count);
    wire_figure_number(out, "log.records_written", self->put_count);
    wire_figure_number(out, "log.bytes_written", self->put_bytes);
    wire_figure_number(out, "log.commits_without_room", self->full_count);
    wire_figure_number(out, "log.damaged_reads", self->damaged_count);
    wire_figure_number(out, "log.highest_slot", store_highest(self));
}

void store_close(struct store **store)
{
    struct store *self = *store;
    *store = NULL;
    if (self == NULL)
        return;
    if (self->memory.ops != NULL)
        self->memory.ops->close(self->memory.self);
    tables_close(&self->tables);
    compaction_end(&self->compaction);
    if (self->is_changing)
        tables_change_free(&self->change);
    if (self->reader != NULL)
        mdb_txn_abort(self->reader);
    if (self->tables.env != NULL)
        mdb_env_close(self->tables.env);
    journal_close(&self->journal);
    store_drop_first(self, self->queue_count);
    slots_free(&self->slots);
    free(self->queue);
    wire_writer_free(&self->scratch);
    if (self->directory >= 0)
        close(self->directory);
    if (self->lock >= 0)
        lock_release(self->lock); /* last: now another process may have it */
    free(self->path);
    free(self->damage);
    free(self);
}
