/* Reads the base's tree and its runs, for the applier and for views. */
#include <stdlib.h>

#include "actors/storage/tree/tree_private.h"
#include "wire/base/hash.h"

struct runs tree_runs(const struct tree *self, MDB_txn *txn)
{
    struct runs runs;
    int code = runs_load(&runs, txn, self->db->tables[state_db_current(self->db, txn)],
                         self->db->tables[META], &self->db->tables[RUNS]);
    if (code != 0)
        state_db_die(self->db, "cannot read", code);
    return runs;
}

/* --- reading: the applier's thread, which holds read_lock ------------------------------------- */

static MDB_txn *begin_reading(struct tree *self)
{
    int code = self->db->reader == NULL
                   ? mdb_txn_begin(self->db->env, NULL, MDB_RDONLY, &self->db->reader)
                   : mdb_txn_renew(self->db->reader);
    if (code != 0)
        state_db_die(self->db, "cannot read", code);
    return self->db->reader;
}

static void end_reading(struct tree *self)
{
    mdb_txn_reset(self->db->reader);
}

/* Returns where the pairs are. Only a write transaction can change that, so the answer is cached by
 * the transaction's id. */
static const struct runs *runs_to_read(struct tree *self, MDB_txn *txn)
{
    size_t id = mdb_txn_id(txn);
    if (id != self->db->reader_id)
        self->reader_runs = tree_runs(self, txn);
    self->db->reader_id = id;
    return &self->reader_runs;
}

static int get_record(const struct tree *self, const struct runs *runs, MDB_txn *txn,
                      struct span key, MDB_val *record)
{
    uint64_t candidates = runs_count(runs) == 0 ? 0 : run_filter_find(self->filter, wire_hash(key));
    return runs_get(runs, txn, candidates, key, record);
}

/* The record of a key in the base, good until end_reading, or .data NULL: there is none. */
static struct span look_up(struct tree *self, struct span key)
{
    MDB_val record;
    MDB_txn *txn = begin_reading(self);
    int code = get_record(self, runs_to_read(self, txn), txn, key, &record);
    if (code == MDB_NOTFOUND)
        return (struct span){0};
    if (code != 0)
        state_db_die(self->db, "cannot read", code);
    return database_span(record);
}

struct buf *tree_get(void *tree, struct span key)
{
    struct tree *self = tree;
    struct span record = look_up(self, key);
    struct buf *copy =
        record.data == NULL ? NULL : buf_copy(state_db_open_record(self->db, key, record));
    if (copy != NULL)
        page_cache_note_use(&self->common->cache, record);
    end_reading(self);
    return copy;
}

struct smr_weight tree_weigh(void *tree, struct span key)
{
    struct tree *self = tree;
    struct span record = look_up(self, key);
    struct smr_weight weight =
        record.data == NULL ? (struct smr_weight){0} : state_db_weigh_record(self->db, key, record);
    if (weight.bytes > 0)
        page_cache_note_use(&self->common->cache, span_of(record.data, 1));
    end_reading(self);
    return weight;
}

/* It ignores errors, which the applier's own lookup will meet. */
static void touch(struct tree *self, struct smr_lookup lookup)
{
    MDB_txn *txn;
    MDB_val record;
    if (mdb_txn_begin(self->db->env, NULL, MDB_RDONLY, &txn) != 0)
        return;
    const struct runs runs = tree_runs(self, txn);
    if (get_record(self, &runs, txn, lookup.key, &record) == 0 && record.mv_size > 0)
        read_ahead_wait(span_of(
            record.mv_data,
            lookup.reads && record.mv_size <= COMMON_TOUCHED_BYTES_MAX ? record.mv_size : 1));
    mdb_txn_abort(txn);
}

void tree_prefetch(void *tree, const struct smr_lookup *lookups, size_t count)
{
    for (size_t i = 0; i < count; i++)
        touch(tree, lookups[i]);
}

static enum wire_error scan_expiries(struct tree *self, MDB_txn *txn, struct smr_expiry after,
                                     smr_expiry_visit *visit, void *context)
{
    struct expiry_cursor cursor = {.txn = txn};
    struct expiry_list list;
    struct smr_expiry entry;
    bool holds;
    cursor.table = self->db->tables[EXPIRIES];
    int code = expiry_list_load(&list, cursor.txn, cursor.table);
    if (code == 0 && list.is_whole)
        code = expiry_cursor_open(&cursor, list.runs, list.count, after);
    while (code == 0 && (code = expiry_cursor_next(&cursor, &entry, &holds)) == 0 &&
           visit(context, entry, holds))
        continue;
    if (code == MDB_CORRUPTED)
        return WIRE_DAMAGED;
    if (code != 0 && code != MDB_NOTFOUND)
        state_db_die(self->db, "cannot read", code);
    return list.is_whole ? WIRE_OK : WIRE_NOT_FOUND;
}

bool tree_scan_expiries(void *tree, struct smr_expiry after, smr_expiry_visit *visit, void *context)
{
    struct tree *self = tree;
    if (atomic_load(&self->expiry.is_lost))
        return false;
    enum wire_error error = scan_expiries(self, begin_reading(self), after, visit, context);
    end_reading(self);
    if (error == WIRE_DAMAGED)
        tree_lose_expiries(self, NULL);
    return error == WIRE_OK;
}

/* Where a scan begins, and how it goes on. */
struct start {
    const struct runs *runs; /* where the pairs are */
    struct span from;        /* the first key */
    bool after;              /* without it */
    bool looks_up;           /* a view's scan: check that LMDB's index leads to each key */
    smr_base_skip *skip;     /* as of scan_except, or NULL */
    bool reverse;            /* the keys descend */
};

/* Searches for a key that a cursor has found. A cursor walks from record to record, and so does not
 * notice a damaged index. */
static void look_up_again(const struct tree *self, MDB_txn *txn, MDB_dbi table, MDB_val key,
                          const MDB_val *record)
{
    MDB_val found;
    int code = mdb_get(txn, table, &key, &found);
    if (code != 0 && code != MDB_NOTFOUND)
        state_db_die(self->db, "cannot read", code);
    if (code != 0 || found.mv_data != record->mv_data)
        state_db_damaged(self->db, "its index does not lead to a record that is there");
}

static struct span open_visited(struct tree *self, MDB_txn *txn, const struct start *start,
                                const struct runs_source *at)
{
    if (start->looks_up)
        look_up_again(self, txn, mdb_cursor_dbi(at->cursor), at->stored_key, &at->record);
    struct span value = state_db_open_record(self->db, at->key, database_span(at->record));
    if (!start->looks_up)
        page_cache_note_use(&self->common->cache, value);
    return value;
}

/* A small record is verified all the same, since damage may have made its key one that is skipped. */
static bool is_skipped(const struct tree *self, const struct start *start,
                       const struct runs_source *at, void *context)
{
    if (start->skip == NULL || !start->skip(context, at->key))
        return false;
    if (at->record.mv_size < self->page_bytes / 2)
        state_db_open_record(self->db, at->key, database_span(at->record));
    return true;
}

static void scan(struct tree *self, MDB_txn *txn, struct start start, smr_base_visit *visit,
                 void *context)
{
    struct runs_cursor cursor;
    int code = (start.reverse ? runs_cursor_open_reverse : runs_cursor_open)(
        &cursor, start.runs, txn, start.from, start.after);
    const struct runs_source *at = &cursor.heap[0];
    cursor.ahead.is_long = start.looks_up; /* a view is read to its end */
    while (code == 0 && (is_skipped(self, &start, at, context) ||
                         visit(context, at->key, open_visited(self, txn, &start, at))))
        code = runs_cursor_next(&cursor);
    if (code != 0 && code != MDB_NOTFOUND)
        state_db_die(self->db, "cannot read", code);
    runs_cursor_close(&cursor);
}

static void scan_newest(struct tree *self, struct start start, smr_base_visit *visit, void *context)
{
    MDB_txn *txn = begin_reading(self);
    start.runs = runs_to_read(self, txn);
    atomic_fetch_add_explicit(&self->run_seeks, runs_count(start.runs), memory_order_relaxed);
    scan(self, txn, start, visit, context);
    end_reading(self);
}

void tree_scan_except(void *tree, struct span from, bool after, smr_base_skip *skip,
                      smr_base_visit *visit, void *context)
{
    scan_newest(tree, (struct start){.from = from, .after = after, .skip = skip}, visit, context);
}

void tree_scan_reverse(void *tree, struct span from, bool after, smr_base_skip *skip,
                       smr_base_visit *visit, void *context)
{
    scan_newest(tree, (struct start){.from = from, .after = after, .skip = skip, .reverse = true},
                visit, context);
}

/* --- for a conversion: the checkpointer's thread, between transactions ------------------------ */

static uint64_t count_pairs(const struct tree *self, MDB_txn *txn, const struct runs *runs)
{
    MDB_stat stat;
    int code = mdb_stat(txn, runs->tree, &stat);
    if (code != 0)
        state_db_die(self->db, "cannot read", code);
    return runs_count(runs) > 0 ? runs->pairs : stat.ms_entries;
}

uint64_t tree_count_pairs(const struct tree *self)
{
    MDB_txn *txn = state_db_read(self->db);
    uint64_t count = count_pairs(self, txn, &self->runs);
    mdb_txn_abort(txn);
    return count;
}

void tree_walk(struct tree *self, struct span after, smr_base_visit *visit, void *context)
{
    MDB_txn *txn = state_db_read(self->db);
    scan(self, txn, (struct start){&self->runs, after, true, true, NULL, false}, visit, context);
    mdb_txn_abort(txn);
}

/* --- views: any thread ------------------------------------------------------------------------ */

struct view {
    bool has_expiries; /* that table was made before the view, which else may not use it */
    struct tree *tree; /* of what */
    MDB_txn *txn;      /* as of when */
    struct runs runs;  /* where the pairs were then */
    uint64_t extent;   /* how far the file was in use then */
    unsigned fillings; /* base->fillings at that time */
};

/* The caller holds view_lock. */
void *tree_view_open(void *tree)
{
    struct tree *self = tree;
    struct view *view = wire_calloc(1, sizeof *view);
    view->tree = self;
    atomic_store(&self->unpinned, atomic_load(&self->unused));
    atomic_store(&self->db->viewed, true);
    view->has_expiries = atomic_load(&self->expiry.bytes) > 0;
    view->extent = database_extent(self->db->env);
    view->fillings = atomic_load(&self->common->fillings);
    view->txn = state_db_read(self->db);
    view->runs = tree_runs(self, view->txn);
    return view;
}

struct buf *tree_view_image(void *self)
{
    const struct view *view = self;
    return state_db_read_record(view->tree->db, view->txn, "image");
}

uint64_t tree_view_pairs(void *self)
{
    const struct view *view = self;
    return count_pairs(view->tree, view->txn, &view->runs);
}

uint64_t tree_view_bytes(void *self)
{
    const struct view *view = self;
    return database_table_bytes(view->txn, view->runs.tree) +
           (runs_count(&view->runs) > 0 ? database_table_bytes(view->txn, view->runs.table) : 0);
}

void tree_view_scan(void *self, struct span from, bool after, smr_base_visit *visit, void *context)
{
    const struct view *view = self;
    const uint64_t waits = page_cache_thread_waits();
    scan(view->tree, view->txn, (struct start){&view->runs, from, after, true, NULL, false}, visit,
         context);
    page_cache_note_misses(&view->tree->common->cache, page_cache_thread_waits() - waits);
}

enum wire_error tree_view_scan_expiries(void *self, struct smr_expiry after,
                                        smr_expiry_visit *visit, void *context)
{
    const struct view *view = self;
    return view->has_expiries ? scan_expiries(view->tree, view->txn, after, visit, context)
                              : WIRE_NOT_FOUND;
}

/* The pages that the view pins cost nothing until the file has to grow. The few small checkpoints
 * of a replica whose disk is full already do not count either: a backup must go on there. */
bool tree_view_is_dear(void *self)
{
    const struct view *view = self;
    uint64_t grown = database_extent(view->tree->db->env) - view->extent;
    return atomic_load(&view->tree->common->full) ||
           (grown >= (uint64_t)WIRE_SPARED_BYTES &&
            base_room_free(&view->tree->room) < grown + 2 * STORE_LOW_BYTES);
}

bool tree_view_starves(void *self)
{
    const struct view *view = self;
    return common_starves(view->tree->common, view->fillings);
}

void tree_view_close(void *self)
{
    struct view *view = self;
    mdb_txn_abort(view->txn);
    atomic_store(&view->tree->db->viewed, false);
    free(view);
}
