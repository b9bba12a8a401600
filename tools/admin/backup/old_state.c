#include "tools/admin/backup/old_state.h"

#include <lmdb.h>
#include <stdlib.h>

#include "actors/storage/database.h"
#include "actors/storage/runs/runs.h"
#include "actors/storage/records/state_record.h"
#include "smr/snapshot/snapshot.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

enum { PATH_BYTES = 4200 };

/* A changed pair. An empty value means that the key was removed. */
struct change {
    struct buf *key;   /* one reference */
    struct buf *value; /* likewise */
};

struct old_state {
    struct smr_base base;   /* the interface for the state machine */
    MDB_env *env;           /* NULL: there is no checkpoint */
    MDB_txn *txn;           /* read-only */
    struct runs pairs;      /* where the pairs are */
    struct runs meta;       /* the table of the other records */
    struct change *changes; /* keys ascending */
    size_t change_count;    /* how many */
    size_t capacity;        /* room at changes */
};

static struct span value_of(struct span key, MDB_val record)
{
    struct state_record opened;
    if (!state_record_open(key, database_span(record), &opened))
        wire_say_die(WIRE_EXIT_STORAGE,
                     "a record of state/data.mdb was damaged after its directory was checked");
    return opened.value;
}

/* Returns the value of a key; empty if the key is absent. */
static struct span find(const struct old_state *self, const struct runs *where, struct span key)
{
    MDB_val record;
    if (self->env == NULL || runs_get(where, self->txn, RUNS_ANY, key, &record) != 0)
        return span_of(NULL, 0);
    return value_of(key, record);
}

/* --- as a base -------------------------------------------------------------------------------- */

static struct buf *state_get(void *state, struct span key)
{
    const struct old_state *self = state;
    struct span value = find(self, &self->pairs, key);
    return value.size == 0 ? NULL : buf_copy(value);
}

static struct smr_weight state_weigh(void *state, struct span key)
{
    const struct old_state *self = state;
    struct span value = find(self, &self->pairs, key);
    return smr_weight_of(value, smr_pair_hash(key, value));
}

static void state_scan(void *state, struct span from, bool after, smr_base_visit *visit,
                       void *context)
{
    const struct old_state *self = state;
    struct runs_cursor cursor;
    if (self->env == NULL)
        return;
    int code = runs_cursor_open(&cursor, &self->pairs, self->txn, from, after);
    while (code == 0 &&
           visit(context, cursor.heap[0].key, value_of(cursor.heap[0].key, cursor.heap[0].record)))
        code = runs_cursor_next(&cursor);
    runs_cursor_close(&cursor);
}

static struct buf *state_image(void *state)
{
    const struct old_state *self = state;
    struct span image = find(self, &self->meta, span_text("image"));
    return image.size == 0 ? NULL : buf_copy(image);
}

static void state_begin(void *state)
{
    (void)state;
}

static void state_put(void *state, struct span key, struct span value)
{
    struct old_state *self = state;
    if (self->change_count == self->capacity) {
        self->capacity = self->capacity == 0 ? 64 : 2 * self->capacity;
        self->changes = wire_realloc(self->changes, self->capacity * sizeof *self->changes);
    }
    self->changes[self->change_count++] =
        (struct change){.key = buf_copy(key), .value = buf_copy(value)};
}

static enum wire_error state_commit(void *state, struct span image)
{
    (void)state;
    (void)image;
    return WIRE_OK;
}

/* Changes stay in memory, so they need no disk space. */
static uint64_t state_need(void *state, size_t bytes, uint64_t *spare)
{
    (void)state;
    (void)bytes;
    *spare = 0;
    return 0;
}

static uint64_t state_room(void *state)
{
    (void)state;
    return UINT64_MAX;
}

/* --- the file --------------------------------------------------------------------------------- */

static int open_tables(struct old_state *self)
{
    int code = mdb_txn_begin(self->env, NULL, MDB_RDONLY, &self->txn);
    if (code == 0)
        code = mdb_dbi_open(self->txn, "meta", 0, &self->meta.tree);
    if (code != 0)
        return code;
    struct span current = find(self, &self->meta, span_text("current"));
    MDB_dbi tree;
    code = mdb_dbi_open(self->txn, span_equal(current, span_text("kv2")) ? "kv2" : "kv", 0, &tree);
    return code == 0 ? runs_open(&self->pairs, self->txn, tree, self->meta.tree) : code;
}

struct old_state *old_state_open(const char *backer_path)
{
    static const struct smr_base_ops ops = {.get = state_get,
                                            .weigh = state_weigh,
                                            .scan = state_scan,
                                            .image = state_image,
                                            .begin = state_begin,
                                            .put = state_put,
                                            .commit = state_commit,
                                            .need = state_need,
                                            .room = state_room};
    struct old_state *self = wire_calloc(1, sizeof *self);
    char path[PATH_BYTES], problem[DATABASE_PROBLEM_BYTES] = "";
    self->base = (struct smr_base){.ops = &ops, .self = self};
    if (backer_path == NULL)
        return self;
    snprintf(path, sizeof path, "%s/state", backer_path);
    int code = mdb_env_create(&self->env);
    if (code == 0)
        code = mdb_env_set_maxdbs(self->env, DATABASE_TABLES_MAX);
    if (code == 0 && database_open(self->env, path, MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS, problem,
                                   sizeof problem) == WIRE_OK)
        code = open_tables(self);
    if (code == 0 && self->txn != NULL)
        return self;
    wire_say("'%s' cannot be read: %s", path, code == 0 ? problem : mdb_strerror(code));
    old_state_close(&self);
    return NULL;
}

void old_state_close(struct old_state **state)
{
    struct old_state *self = *state;
    *state = NULL;
    if (self == NULL)
        return;
    for (size_t i = 0; i < self->change_count; i++) {
        buf_unref(&self->changes[i].key);
        buf_unref(&self->changes[i].value);
    }
    free(self->changes);
    database_close(self->env, self->txn);
    free(self);
}

const struct smr_base *old_state_base(struct old_state *self)
{
    return &self->base;
}

/* --- the backup ------------------------------------------------------------------------------- */

struct writing {
    const struct old_state *state; /* whose pairs */
    size_t next;                   /* index of the first unwritten change */
    struct wire_writer block;      /* pairs */
    struct archive_file *file;     /* where they go */
    struct settle *settle;         /* takes the pairs of unfinished transactions */
    struct smr_totals *totals;     /* of all of them */
    int status;                    /* an exit status */
};

static void write_pair(struct writing *self, struct span key, struct span value)
{
    if (value.size == 0)
        return;
    smr_snapshot_put(&self->block, key, value);
    smr_totals_add(self->totals, key, value);
    if (self->block.size < (size_t)WIRE_PIECE_BYTES)
        return;
    self->status = settle_write(self->settle, self->file, wire_writer_span(&self->block));
    wire_writer_clear(&self->block);
}

/* Writes the changes with keys below `limit`; all of them if it is NULL. */
static void write_changes(struct writing *self, const struct span *limit)
{
    while (self->next < self->state->change_count && self->status == WIRE_EXIT_OK) {
        const struct change *change = &self->state->changes[self->next];
        if (limit != NULL && span_compare(buf_span(change->key), *limit) >= 0)
            return;
        write_pair(self, buf_span(change->key), buf_span(change->value));
        self->next++;
    }
}

static bool visit(void *context, struct span key, struct span value)
{
    struct writing *self = context;
    write_changes(self, &key);
    bool is_changed = self->next < self->state->change_count &&
                      span_equal(buf_span(self->state->changes[self->next].key), key);
    if (!is_changed && self->status == WIRE_EXIT_OK)
        write_pair(self, key, value);
    return self->status == WIRE_EXIT_OK;
}

int old_state_write(struct old_state *self, struct settle *settle, struct archive_file *file,
                    struct smr_totals *totals)
{
    struct writing writing = {.state = self, .file = file, .settle = settle, .totals = totals};
    state_scan(self, span_of(NULL, 0), false, visit, &writing);
    write_changes(&writing, NULL);
    if (writing.status == WIRE_EXIT_OK)
        writing.status = settle_write(settle, file, wire_writer_span(&writing.block));
    wire_writer_free(&writing.block);
    return writing.status;
}
