#include <stdlib.h>

#include "actors/storage/tree/tree_private.h"

/* What a change counts at the least. LMDB copies the page that it is in, and keeps that memory for
 * ever. From 131,071 pages on, LMDB up to 0.9.24 also loses some each time; with this weight
 * WIRE_UNSAVED_BYTES_MAX lets fewer in. */
enum { CHANGE_BYTES_MIN = 1536 };

static bool rewrites_page(struct span key, struct span value)
{
    return !tree_can_append(key, value);
}

static void scan(void *tree, struct span from, bool after, smr_base_visit *visit, void *context)
{
    tree_scan_except(tree, from, after, NULL, visit, context);
}

static struct buf *image(void *tree)
{
    return state_db_image(((struct tree *)tree)->db);
}

static void discard(void *tree, bool keeps_state)
{
    state_db_discard(((struct tree *)tree)->db, keeps_state);
}

static void lose(void *tree, const char *what)
{
    state_db_damaged(((struct tree *)tree)->db, what);
}

static void set_live(void *tree, uint64_t live_bytes)
{
    atomic_store(&((struct tree *)tree)->live, live_bytes);
}

static const struct smr_compaction_ops space_ops = {.set_live = set_live,
                                                    .size = tree_size,
                                                    .space = tree_space,
                                                    .step = tree_step,
                                                    .reserve = tree_reserve,
                                                    .figures = tree_figures};

static const struct smr_base_ops ops = {
    .get = tree_get,
    .weigh = tree_weigh,
    .prefetch = tree_prefetch,
    .scan = scan,
    .scan_except = tree_scan_except,
    .scan_reverse = tree_scan_reverse,
    .scan_expiries = tree_scan_expiries,
    .image = image,
    .announce = tree_announce,
    .announce_expiries = tree_announce_expiries,
    .begin = tree_begin,
    .put = tree_put,
    .commit = tree_commit,
    .stage = tree_stage,
    .stage_commit = tree_stage_commit,
    .staged = tree_staged,
    .install = tree_install,
    .unstage = tree_unstage,
    .discard = discard,
    .need = tree_need,
    .room = tree_free_bytes,
    .compaction = &space_ops,
    .lose = lose,
    .view_open = tree_view_open,
    .view_image = tree_view_image,
    .view_pairs = tree_view_pairs,
    .view_bytes = tree_view_bytes,
    .view_scan = tree_view_scan,
    .view_scan_expiries = tree_view_scan_expiries,
    .lose_expiries = tree_lose_expiries,
    .view_is_dear = tree_view_is_dear,
    .view_starves = tree_view_starves,
    .view_close = tree_view_close,
};

struct smr_base tree_open(struct tree *self, struct state_db *db)
{
    const size_t page_bytes = database_page_bytes(db->env);
    *self = (struct tree){
        .db = db,
        .common = db->common,
        .page_bytes = page_bytes,
        .room = {.path = db->path, .bytes_max = STATE_DB_MAP_BYTES, .page_bytes = page_bytes},
        .map_bytes = database_map_bytes(db->env),
        .filter = run_filter_new(),
        .merge.step_bytes = BASE_STEP_BYTES};
    MDB_txn *txn = state_db_read(db);
    tree_fill_filter(self, txn);
    mdb_txn_abort(txn);
    tree_sweep(self);
    return (struct smr_base){.ops = &ops,
                             .self = self,
                             .traits = {.change_bytes_min = CHANGE_BYTES_MIN,
                                        .is_costly = rewrites_page,
                                        .costly_bytes = page_bytes}};
}

void tree_close(struct tree *self)
{
    wire_writer_free(&self->run.changes);
    free(self->filter);
}
