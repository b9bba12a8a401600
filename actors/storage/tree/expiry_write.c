/* Keeps the expiry index (actors/storage/tree/expiry_runs.h) equal to the base's pairs.
 *
 * A checkpoint adds its run in the transaction that has its image. Short steps between checkpoints
 * merge runs. They also build the index from the pairs where there was none: after an upgrade, a
 * snapshot, damage or a full disk. The applier can do without the index, so a checkpoint that is short of
 * space deletes the list, and a step then frees the blocks. The checkpointer's thread. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "actors/os/crash.h"
#include "actors/storage/tree/tree_private.h"

enum {
    BLOCK_BYTES = 1984, /* two blocks fill a page */
    /* A run is merged with all newer ones unless it is more than this many times their size. So
     * there are few runs, and at least a third of their entries hold. */
    SIZE_RATIO = 2,
    MERGES_AN_ENTRY = 16, /* more than an entry goes through */
    PAIR_BYTES = 256,     /* a step counts so much for each pair that it reads */
};

/* --- records ---------------------------------------------------------------------------------- */

static void put_block(struct tree *self, uint32_t run, uint32_t block, struct wire_writer *bytes)
{
    uint8_t room[EXPIRY_KEY_BYTES];
    struct span key = expiry_block_key(run, block, room);
    struct span value = wire_writer_span(bytes);
    base_room_note_change(&self->room, key, value, 0);
    state_db_put(self->db, EXPIRIES, key, value, STATE_DB_MAYBE_LAST);
    wire_writer_clear(bytes);
}

static void delete_block(struct tree *self, uint32_t run, uint32_t block)
{
    uint8_t room[EXPIRY_KEY_BYTES];
    state_db_delete(self->db, EXPIRIES, expiry_block_key(run, block, room));
}

static void put_list(struct tree *self, const struct expiry_list *list)
{
    struct wire_writer bytes = {0};
    expiry_list_encode(list, &bytes);
    put_block(self, 0, 0, &bytes);
    wire_writer_free(&bytes);
}

/* --- runs ------------------------------------------------------------------------------------- */

static struct expiry_run *push_run(struct expiry_list *list, uint32_t sources)
{
    assert(list->count < EXPIRY_RUNS_MAX);
    uint32_t number = list->count == 0 ? 1 : list->runs[list->count - 1].number + 1;
    list->runs[list->count] = (struct expiry_run){.number = number, .sources = sources};
    return &list->runs[list->count++];
}

static void append(struct tree *self, struct expiry_run *run, struct wire_writer *block,
                   struct smr_expiry entry)
{
    if (block->size + EXPIRY_ENTRY_BYTES + entry.key.size > BLOCK_BYTES)
        put_block(self, run->number, run->end++, block);
    expiry_entry_encode(entry, block);
}

static void end_block(struct tree *self, struct expiry_run *run, struct wire_writer *block)
{
    if (block->size > 0)
        put_block(self, run->number, run->end++, block);
    wire_writer_free(block);
}

/* It leaves out the keys that the index does not cover yet. */
static void add_run(struct tree *self, struct expiry_list *list, struct smr_expiry_change *changes,
                    size_t count)
{
    struct wire_writer block = {0};
    struct expiry_run *run = push_run(list, 0);
    if (count > 0)
        qsort(changes, count, sizeof *changes, smr_expiry_compare_changes);
    for (size_t i = 0; i < count; i++)
        if (list->is_whole ||
            span_compare(changes[i].entry.key, span_of(list->key, list->key_size)) <= 0)
            append(self, run, &block, changes[i].entry);
    end_block(self, run, &block);
    list->count -= run->end == 0;
}

/* --- merging ---------------------------------------------------------------------------------- */

/* Returns the run that the next step merges into, or NULL. Runs that came during a long merge are
 * merged first, so they stay few. */
static struct expiry_run *plan_merge(struct expiry_list *list)
{
    uint64_t newer_blocks = 0;
    uint32_t sources = 0;
    uint32_t at = list->count;
    for (; at > 0 && list->runs[at - 1].sources == 0; at--) {
        uint32_t blocks = list->runs[at - 1].end;
        if (blocks <= SIZE_RATIO * newer_blocks)
            sources = list->count - (at - 1);
        newer_blocks += blocks;
    }
    if (sources > 0 && list->count < EXPIRY_RUNS_MAX)
        return push_run(list, sources);
    return at > 0 ? &list->runs[at - 1] : NULL;
}

static void end_merge(struct expiry_list *list, struct expiry_run *target)
{
    struct expiry_run *first = target - target->sources;
    struct expiry_run *kept = target->end > 0 ? target : target + 1;
    target->sources = 0;
    memmove(first, kept, (size_t)(list->runs + list->count - kept) * sizeof *kept);
    list->count -= (uint32_t)(kept - first);
}

/* Moves the first entries of the sources to the end of the target. That changes nothing for readers. */
static int merge_some(struct tree *self, MDB_txn *reader, struct expiry_list *list,
                      struct expiry_run *target)
{
    struct expiry_cursor cursor = {.txn = reader, .table = self->db->tables[EXPIRIES]};
    struct expiry_run *sources = target - target->sources;
    struct wire_writer block = {0};
    struct smr_expiry entry = {0};
    bool is_odd = false;
    int code = expiry_cursor_open(&cursor, sources, target->sources, entry);
    for (uint64_t bytes = 0; code == 0 && bytes < self->merge.step_bytes / 2;) {
        code = expiry_cursor_next(&cursor, &entry, &is_odd);
        if (code == 0 && is_odd)
            append(self, target, &block, entry);
        bytes += EXPIRY_ENTRY_BYTES + entry.key.size;
    }
    end_block(self, target, &block);
    for (uint32_t i = 0; i < cursor.count; i++) {
        for (uint32_t passed = sources[i].first; passed < cursor.sources[i].rest.first; passed++)
            delete_block(self, sources[i].number, passed);
        sources[i] = cursor.sources[i].rest;
    }
    if (code == MDB_NOTFOUND)
        end_merge(list, target);
    return code;
}

/* --- building --------------------------------------------------------------------------------- */

/* Extends the index over the next pairs. */
static int build_some(struct tree *self, MDB_txn *reader, struct expiry_list *list)
{
    struct runs_cursor cursor;
    size_t pairs_max = self->merge.step_bytes / PAIR_BYTES;
    struct smr_expiry_change *entries = wire_calloc(pairs_max, sizeof *entries);
    size_t count = 0;
    int code =
        runs_cursor_open(&cursor, &self->runs, reader, span_of(list->key, list->key_size), true);
    for (uint64_t bytes = 0; code == 0 && bytes + PAIR_BYTES <= self->merge.step_bytes;) {
        struct span key = cursor.heap[0].key;
        struct smr_weight weight =
            state_db_weigh_record(self->db, key, database_span(cursor.heap[0].record));
        entries[count].entry =
            (struct smr_expiry){self->expiry.time_of(smr_weight_head(&weight)), key};
        count += entries[count].entry.time_ms != 0;
        bytes += PAIR_BYTES + key.size + weight.bytes;
        list->key_size = key.size;
        memcpy(list->key, key.data, key.size);
        code = runs_cursor_next(&cursor);
    }
    runs_cursor_close(&cursor);
    list->is_whole = code == MDB_NOTFOUND;
    add_run(self, list, entries, count);
    free(entries);
    return code;
}

/* --- between checkpoints ---------------------------------------------------------------------- */

static void write_step(struct tree *self, struct expiry_list *list, struct expiry_run *target)
{
    MDB_txn *reader;
    if (self->db->code != 0 ||
        (self->db->code = mdb_txn_begin(self->db->env, NULL, MDB_RDONLY, &reader)) != 0)
        return;
    int code =
        target != NULL ? merge_some(self, reader, list, target) : build_some(self, reader, list);
    mdb_txn_abort(reader);
    if (code == MDB_CORRUPTED && target != NULL)
        tree_lose_expiries(self, NULL);
    else if (code != 0 && code != MDB_NOTFOUND)
        self->db->code = code;
    put_list(self, list);
    size_t kept_bytes = atomic_load(&self->common->kept_bytes) + STORE_RESERVE_BYTES;
    if (self->db->code == 0 && !base_room_suffices(&self->room, self->db->env, kept_bytes))
        self->db->code = ENOSPC;
}

static bool has_space(const struct tree *self)
{
    return !atomic_load(&self->common->full) && !tree_is_short(self);
}

/* Freeing the pages of a broken tree could free those of pairs, so only records may be damaged. */
static int check_tree(const struct tree *self)
{
    MDB_cursor *cursor;
    MDB_val key;
    uint8_t last[EXPIRY_KEY_BYTES];
    uint64_t count = 0;
    int code = mdb_cursor_open(self->db->writer, self->db->tables[EXPIRIES], &cursor);
    if (code != 0)
        return code;
    while ((code = mdb_cursor_get(cursor, &key, NULL, MDB_NEXT)) == 0 &&
           key.mv_size == sizeof last &&
           (count++ == 0 || memcmp(last, key.mv_data, sizeof last) < 0))
        memcpy(last, key.mv_data, sizeof last);
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND && count == state_db_count(self->db, self->db->tables[EXPIRIES])
               ? 0
               : MDB_CORRUPTED;
}

static void begin_anew(struct tree *self)
{
    if (self->db->code == 0)
        self->db->code = check_tree(self);
    state_db_empty_table(self->db, EXPIRIES);
    if (has_space(self))
        put_list(self, &(struct expiry_list){0});
}

void tree_lose_expiries(void *tree, uint64_t (*time_of)(struct span head))
{
    struct tree *self = tree;
    if (time_of != NULL)
        self->expiry.time_of = time_of;
    if (!atomic_exchange(&self->expiry.is_lost, true))
        state_db_say_index_is_damaged(self->db);
}

bool tree_expiry_step(struct tree *self)
{
    struct expiry_list list = self->expiry.list;
    struct expiry_run *target = plan_merge(&list);
    bool is_lost = atomic_load(&self->expiry.is_lost);
    bool builds = !list.is_whole && self->expiry.time_of != NULL && list.count < EXPIRY_RUNS_MAX;
    bool is_due = self->expiry.has_list ? (target != NULL || builds) && has_space(self)
                                        : atomic_load(&self->expiry.bytes) > 0;
    if (!is_due && !is_lost)
        return false;
    tree_begin_writing(self, false);
    if (is_lost)
        begin_anew(self);
    else if (self->expiry.has_list)
        write_step(self, &list, target);
    else
        state_db_empty_table(self->db, EXPIRIES);
    bool is_done = !state_db_end(self->db);
    if (is_lost && is_done)
        atomic_store(&self->expiry.is_lost, false);
    crash_at(CRASH_MERGE_STEP);
    atomic_store(&self->unused, self->room.unused);
    tree_measure(self);
    return is_done;
}

void tree_expiry_measure(struct tree *self, MDB_txn *txn)
{
    MDB_dbi table = self->db->tables[EXPIRIES];
    int code = expiry_list_load(&self->expiry.list, txn, table);
    if (code == MDB_CORRUPTED)
        tree_lose_expiries(self, NULL);
    else if (code != 0 && code != MDB_NOTFOUND)
        state_db_die(self->db, "cannot read", code);
    self->expiry.has_list = code == 0;
    atomic_store(&self->expiry.bytes, table == 0 ? 0 : database_table_bytes(txn, table));
}

/* --- a checkpoint ----------------------------------------------------------------------------- */

/* Checkpoints that follow each other closely leave no time for steps, so each takes its share. The
 * two more steps let a build go on, too. */
static void keep_pace(struct tree *self, const struct smr_expiry_changes *changes)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < changes->count; i++)
        bytes += EXPIRY_ENTRY_BYTES + changes->entries[i].entry.key.size;
    uint64_t steps = 2 + MERGES_AN_ENTRY * bytes / (self->merge.step_bytes / 2);
    while (steps-- > 0 && tree_expiry_step(self))
        continue;
}

void tree_announce_expiries(void *tree, const struct smr_expiry_changes *changes)
{
    struct tree *self = tree;
    self->expiry.time_of = changes->time_of;
    keep_pace(self, changes);
    bool begins =
        (changes->count > 0 || !changes->had_none) && atomic_load(&self->expiry.bytes) == 0;
    if ((self->expiry.has_list || begins) &&
        common_has_format(self->common, WIRE_RECORD_FORMAT_EXPIRIES) &&
        self->expiry.list.count < EXPIRY_RUNS_MAX && has_space(self) &&
        !atomic_load(&self->expiry.is_lost))
        self->expiry.changes = changes;
}

void tree_expiry_write(struct tree *self)
{
    const struct smr_expiry_changes *changes = self->expiry.changes;
    struct expiry_list list = self->expiry.list;
    self->expiry.changes = NULL;
    if (changes == NULL && self->db->tables[EXPIRIES] != 0)
        delete_block(self, 0, 0);
    if (changes == NULL || (changes->count == 0 && self->expiry.has_list))
        return;
    list.is_whole |= changes->had_none;
    add_run(self, &list, changes->entries, changes->count);
    put_list(self, &list);
}
