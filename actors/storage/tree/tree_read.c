/* Reads the base's tree and its runs, for the applier and for views. */
#include <stdlib.h>

#include "actors/storage/base_private.h"
#include "actors/storage/log/store.h"
#include "wire/base/hash.h"

/* --- reading: the applier's thread, which holds read_lock ------------------------------------- */

static MDB_txn *begin_reading(struct base *self)
{
    int code = self->reader == NULL ? mdb_txn_begin(self->env, NULL, MDB_RDONLY, &self->reader)
                                    : mdb_txn_renew(self->reader);
    if (code != 0)
        base_die(self, "cannot read", code);
    return self->reader;
}

static void end_reading(struct base *self)
{
    mdb_txn_reset(self->reader);
}

/* Returns where the pairs are. Only a write transaction can change that, so the answer is cached by
 * the transaction's id. */
static const struct runs *runs_to_read(struct base *self, MDB_txn *txn)
{
    size_t id = mdb_txn_id(txn);
    if (id != self->reader_id || self->reader_runs.tree == 0)
        self->reader_runs = base_runs(self, txn);
    self->reader_id = id;
    return &self->reader_runs;
}

static int get_record(const struct base *self, const struct runs *runs, MDB_txn *txn,
                      struct span key, MDB_val *record)
{
    uint64_t candidates = runs_count(runs) == 0 ? 0 : run_filter_find(self->filter, wire_hash(key));
    return runs_get(runs, txn, candidates, key, record);
}

/* The record of a key in the base, good until end_reading, or .data NULL: there is none. */
static struct span look_up(struct base *self, struct span key)
{
    MDB_val record;
    MDB_txn *txn = begin_reading(self);
    int code = get_record(self, runs_to_read(self, txn), txn, key, &record);
    if (code == MDB_NOTFOUND)
        return (struct span){0};
    if (code != 0)
        base_die(self, "cannot read", code);
    return database_span(record);
}

struct buf *base_get(void *base, struct span key)
{
    struct base *self = base;
    struct span record = look_up(self, key);
    struct buf *copy = record.data == NULL ? NULL : buf_copy(base_open_record(self, key, record));
    if (copy != NULL)
        page_cache_note_use(&self->cache, record);
    end_reading(self);
    return copy;
}

struct smr_weight base_weigh(void *base, struct span key)
{
    struct base *self = base;
    struct span record = look_up(self, key);
    struct smr_weight weight =
        record.data == NULL ? (struct smr_weight){0} : base_weigh_record(self, key, record);
    if (weight.bytes > 0)
        page_cache_note_use(&self->cache, span_of(record.data, 1));
    end_reading(self);
    return weight;
}

/* It ignores errors, which the applier's own lookup will meet. */
void base_touch(struct base *self, struct smr_lookup lookup)
{
    MDB_txn *txn;
    MDB_val record;
    if (mdb_txn_begin(self->env, NULL, MDB_RDONLY, &txn) != 0)
        return;
    const struct runs runs = base_runs(self, txn);
    if (get_record(self, &runs, txn, lookup.key, &record) == 0 && record.mv_size > 0)
        read_ahead_wait(
            span_of(record.mv_data,
                    lookup.reads && record.mv_size <= BASE_TOUCHED_BYTES_MAX ? record.mv_size : 1));
    mdb_txn_abort(txn);
}

static enum wire_error scan_expiries(struct base *self, MDB_txn *txn, struct smr_expiry after,
                                     smr_expiry_visit *visit, void *context)
{
    struct expiry_cursor cursor = {.txn = txn};
    struct expiry_list list;
    struct smr_expiry entry;
    bool holds;
    cursor.table = self->tables[EXPIRIES];
    int code = expiry_list_load(&list, cursor.txn, cursor.table);
    if (code == 0 && list.is_whole)
        code = expiry_cursor_open(&cursor, list.runs, list.count, after);
    while (code == 0 && (code = expiry_cursor_next(&cursor, &entry, &holds)) == 0 &&
           visit(context, entry, holds))
        continue;
    if (code == MDB_CORRUPTED)
        return WIRE_DAMAGED;
    if (code != 0 && code != MDB_NOTFOUND)
        base_die(self, "cannot read", code);
    return list.is_whole ? WIRE_OK : WIRE_NOT_FOUND;
}

bool base_scan_expiries(void *base, struct smr_expiry after, smr_expiry_visit *visit, void *context)
{
    struct base *self = base;
    if (atomic_load(&self->expiry.is_lost))
        return false;
    enum wire_error error = scan_expiries(self, begin_reading(self), after, visit, context);
    end_reading(self);
    if (error == WIRE_DAMAGED)
        base_lose_expiries(self, NULL);
    return error == WIRE_OK;
}

struct buf *base_image(void *base)
{
    struct base *self = base;
    pthread_mutex_lock(&self->read_lock);
    struct buf *image = base_read_record(self, begin_reading(self), "image");
    end_reading(self);
    pthread_mutex_unlock(&self->read_lock);
    return image;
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
static void look_up_again(const struct base *self, MDB_txn *txn, MDB_dbi table, MDB_val key,
                          const MDB_val *record)
{
    MDB_val found;
    int code = mdb_get(txn, table, &key, &found);
    if (code != 0 && code != MDB_NOTFOUND)
        base_die(self, "cannot read", code);
    if (code != 0 || found.mv_data != record->mv_data)
        base_damaged(self, "its index does not lead to a record that is there");
}

static struct span open_visited(struct base *self, MDB_txn *txn, const struct start *start,
                                const struct runs_source *at)
{
    if (start->looks_up)
        look_up_again(self, txn, mdb_cursor_dbi(at->cursor), at->stored_key, &at->record);
    struct span value = base_open_record(self, at->key, database_span(at->record));
    if (!start->looks_up)
        page_cache_note_use(&self->cache, value);
    return value;
}

/* A small record is verified all the same, since damage may have made its key one that is skipped. */
static bool is_skipped(const struct base *self, const struct start *start,
                       const struct runs_source *at, void *context)
{
    if (start->skip == NULL || !start->skip(context, at->key))
        return false;
    if (at->record.mv_size < self->interface.page_bytes / 2)
        base_open_record(self, at->key, database_span(at->record));
    return true;
}

static void scan(struct base *self, MDB_txn *txn, struct start start, smr_base_visit *visit,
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
        base_die(self, "cannot read", code);
    runs_cursor_close(&cursor);
}

static void scan_newest(struct base *self, struct start start, smr_base_visit *visit, void *context)
{
    MDB_txn *txn = begin_reading(self);
    start.runs = runs_to_read(self, txn);
    atomic_fetch_add_explicit(&self->run_seeks, runs_count(start.runs), memory_order_relaxed);
    scan(self, txn, start, visit, context);
    end_reading(self);
}

void base_scan_except(void *base, struct span from, bool after, smr_base_skip *skip,
                      smr_base_visit *visit, void *context)
{
    scan_newest(base, (struct start){.from = from, .after = after, .skip = skip}, visit, context);
}

void base_scan_reverse(void *base, struct span from, bool after, smr_base_skip *skip,
                       smr_base_visit *visit, void *context)
{
    scan_newest(base, (struct start){.from = from, .after = after, .skip = skip, .reverse = true},
                visit, context);
}

/* --- for a conversion: the checkpointer's thread, between transactions ------------------------ */

static MDB_txn *begin_own(const struct base *self)
{
    MDB_txn *txn;
    int code = mdb_txn_begin(self->env, NULL, MDB_RDONLY, &txn);
    if (code != 0)
        base_die(self, "cannot read", code);
    return txn;
}

static uint64_t count_pairs(const struct base *self, MDB_txn *txn, const struct runs *runs)
{
    MDB_stat stat;
    int code = mdb_stat(txn, runs->tree, &stat);
    if (code != 0)
        base_die(self, "cannot read", code);
    return runs_count(runs) > 0 ? runs->pairs : stat.ms_entries;
}

uint64_t base_count_pairs(const struct base *self)
{
    MDB_txn *txn = begin_own(self);
    uint64_t count = count_pairs(self, txn, &self->runs);
    mdb_txn_abort(txn);
    return count;
}

void base_walk(struct base *self, struct span after, smr_base_visit *visit, void *context)
{
    MDB_txn *txn = begin_own(self);
    scan(self, txn, (struct start){&self->runs, after, true, true, NULL, false}, visit, context);
    mdb_txn_abort(txn);
}

/* --- views: any thread ------------------------------------------------------------------------ */

struct view {
    bool has_expiries; /* that table was made before the view, which else may not use it */
    struct base *base; /* of what */
    MDB_txn *txn;      /* as of when */
    struct runs runs;  /* where the pairs were then */
    uint64_t extent;   /* how far the file was in use then */
    unsigned fillings; /* base->fillings at that time */
};

/* A conversion empties the tree only after it has taken the lock. */
void *base_view_open(void *base)
{
    struct base *self = base;
    pthread_mutex_lock(&self->view_lock);
    if (self->is_sorted) {
        pthread_mutex_unlock(&self->view_lock);
        return NULL;
    }
    struct view *view = wire_calloc(1, sizeof *view);
    view->base = self;
    atomic_store(&self->unpinned, atomic_load(&self->unused));
    atomic_store(&self->viewed, true);
    view->has_expiries = atomic_load(&self->expiry.bytes) > 0;
    view->extent = database_extent(self->env);
    view->fillings = atomic_load(&self->fillings);
    view->txn = begin_own(self);
    pthread_mutex_unlock(&self->view_lock);
    view->runs = base_runs(self, view->txn);
    return view;
}

struct buf *base_view_image(void *self)
{
    const struct view *view = self;
    return base_read_record(view->base, view->txn, "image");
}

uint64_t base_view_pairs(void *self)
{
    const struct view *view = self;
    return count_pairs(view->base, view->txn, &view->runs);
}

uint64_t base_view_bytes(void *self)
{
    const struct view *view = self;
    return database_table_bytes(view->txn, view->runs.tree) +
           (runs_count(&view->runs) > 0 ? database_table_bytes(view->txn, view->runs.table) : 0);
}

void base_view_scan(void *self, struct span from, bool after, smr_base_visit *visit, void *context)
{
    const struct view *view = self;
    const uint64_t waits = page_cache_thread_waits();
    scan(view->base, view->txn, (struct start){&view->runs, from, after, true, NULL, false}, visit,
         context);
    page_cache_note_misses(&view->base->cache, page_cache_thread_waits() - waits);
}

enum wire_error base_view_scan_expiries(void *self, struct smr_expiry after,
                                        smr_expiry_visit *visit, void *context)
{
    const struct view *view = self;
    return view->has_expiries ? scan_expiries(view->base, view->txn, after, visit, context)
                              : WIRE_NOT_FOUND;
}

/* The pages that the view pins cost nothing until the file has to grow. The few small checkpoints
 * of a replica whose disk is full already do not count either: a backup must go on there. */
bool base_view_is_dear(void *self)
{
    const struct view *view = self;
    uint64_t grown = database_extent(view->base->env) - view->extent;
    return atomic_load(&view->base->full) ||
           (grown >= (uint64_t)WIRE_SPARED_BYTES &&
            base_room_free(&view->base->room) < grown + 2 * STORE_LOW_BYTES);
}

bool base_view_starves(void *self)
{
    const struct view *view = self;
    return atomic_load(&view->base->full) && atomic_load(&view->base->fillings) != view->fillings;
}

void base_view_close(void *self)
{
    struct view *view = self;
    mdb_txn_abort(view->txn);
    atomic_store(&view->base->viewed, false);
    free(view);
}
