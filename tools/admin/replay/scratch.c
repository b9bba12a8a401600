#include "tools/admin/replay/scratch.h"

#include <errno.h>
#include <limits.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "actors/storage/database.h"
#include "smr/machine.h"
#include "wire/cli/say.h"

enum {
    DIRTY_BYTES = 16 << 20, /* LMDB keeps changed pages in memory, so it commits after so many */
    PAGE_BYTES = 4096,      /* that a change may touch beside its own bytes */
};

struct scratch {
    struct smr_base base; /* first, so that both have one address */
    const char *directory;
    MDB_env *env;
    MDB_txn *txn; /* always open, for reads and writes */
    MDB_dbi table;
    size_t dirty_bytes;
    bool appends;      /* each key so far was above all earlier ones */
    struct buf *image; /* or NULL */
};

static void require(const struct scratch *self, int code)
{
    if (code != 0)
        wire_say_die(WIRE_EXIT_STORAGE, "a temporary file in '%s' has failed: %s", self->directory,
                     mdb_strerror(code));
}

/* The map grows with the file, since a replay may have hundreds of these. */
static void begin_transaction(struct scratch *self)
{
    const size_t needed = database_extent(self->env) + (size_t)8 * DIRTY_BYTES;
    if (database_map_bytes(self->env) < needed)
        require(self, mdb_env_set_mapsize(self->env, 2 * needed));
    require(self, mdb_txn_begin(self->env, NULL, 0, &self->txn));
    self->dirty_bytes = 0;
}

static void end_transaction(struct scratch *self)
{
    require(self, mdb_txn_commit(self->txn));
    begin_transaction(self);
}

/* --- reading ---------------------------------------------------------------------------------- */

static struct span find(const struct scratch *self, struct span key)
{
    MDB_val name = database_val(key), value = {0};
    const int code = mdb_get(self->txn, self->table, &name, &value);
    require(self, code == MDB_NOTFOUND ? 0 : code);
    return database_span(value);
}

static struct buf *get(void *scratch, struct span key)
{
    const struct span value = find(scratch, key);
    return value.size == 0 ? NULL : buf_copy(value);
}

static struct smr_weight weigh(void *scratch, struct span key)
{
    const struct span value = find(scratch, key);
    return smr_weight_of(value, smr_pair_hash(key, value));
}

struct walk {
    MDB_cursor_op step;  /* MDB_NEXT or MDB_PREV */
    smr_base_skip *skip; /* may be NULL */
    smr_base_visit *visit;
    void *context;
};

static void walk(const struct scratch *self, struct span from, bool after, struct walk how)
{
    MDB_cursor *cursor;
    MDB_val key = database_val(from), value;
    require(self, mdb_cursor_open(self->txn, self->table, &cursor));
    int code = mdb_cursor_get(cursor, &key, &value, from.size == 0 ? MDB_FIRST : MDB_SET_RANGE);
    const bool is_exact = code == 0 && span_equal(database_span(key), from);
    if (code == MDB_NOTFOUND && how.step == MDB_PREV)
        code = mdb_cursor_get(cursor, &key, &value, MDB_LAST);
    else if (code == 0 && (is_exact ? after : how.step == MDB_PREV))
        code = mdb_cursor_get(cursor, &key, &value, how.step);
    while (code == 0 && ((how.skip != NULL && how.skip(how.context, database_span(key))) ||
                         how.visit(how.context, database_span(key), database_span(value))))
        code = mdb_cursor_get(cursor, &key, &value, how.step);
    mdb_cursor_close(cursor);
    require(self, code == MDB_NOTFOUND ? 0 : code);
}

static void scan(void *scratch, struct span from, bool after, smr_base_visit *visit, void *context)
{
    walk(scratch, from, after, (struct walk){MDB_NEXT, NULL, visit, context});
}

static void scan_reverse(void *scratch, struct span from, bool after, smr_base_skip *skip,
                         smr_base_visit *visit, void *context)
{
    walk(scratch, from, after, (struct walk){MDB_PREV, skip, visit, context});
}

static struct buf *image(void *scratch)
{
    const struct scratch *self = scratch;
    return self->image == NULL ? NULL : buf_ref(self->image);
}

/* --- writing ---------------------------------------------------------------------------------- */

static void begin(void *scratch)
{
    (void)scratch;
}

static void put(void *scratch, struct span key, struct span value)
{
    struct scratch *self = scratch;
    MDB_val name = database_val(key), bytes = database_val(value);
    int code = MDB_KEYEXIST;
    if (value.size == 0)
        code = mdb_del(self->txn, self->table, &name, NULL);
    else if (self->appends)
        code = mdb_put(self->txn, self->table, &name, &bytes, MDB_APPEND);
    self->appends = self->appends && code == 0;
    bytes = database_val(value);
    if (code == MDB_KEYEXIST)
        code = mdb_put(self->txn, self->table, &name, &bytes, 0);
    require(self, code == MDB_NOTFOUND ? 0 : code);
    self->dirty_bytes += key.size + value.size + (self->appends ? 0 : PAGE_BYTES);
    if (self->dirty_bytes >= DIRTY_BYTES)
        end_transaction(self);
}

static enum wire_error commit(void *scratch, struct span bytes)
{
    struct scratch *self = scratch;
    buf_unref(&self->image);
    self->image = bytes.size == 0 ? NULL : buf_copy(bytes);
    end_transaction(self);
    return WIRE_OK;
}

/* No write is ever refused for lack of room: the program ends. */
static uint64_t need(void *scratch, size_t bytes, uint64_t *spare)
{
    (void)scratch;
    (void)bytes;
    *spare = 0;
    return 0;
}

static uint64_t room(void *scratch)
{
    (void)scratch;
    return UINT64_MAX;
}

/* --- the file --------------------------------------------------------------------------------- */

const char *scratch_directory(void)
{
    const char *directory = getenv("TMPDIR");
    return directory == NULL || directory[0] == '\0' ? "/var/tmp" : directory;
}

struct smr_base *scratch_new(const char *directory)
{
    static const struct smr_base_ops ops = {.get = get,
                                            .weigh = weigh,
                                            .scan = scan,
                                            .scan_reverse = scan_reverse,
                                            .image = image,
                                            .begin = begin,
                                            .put = put,
                                            .commit = commit,
                                            .need = need,
                                            .room = room};
    struct scratch *self = wire_calloc(1, sizeof *self);
    char path[PATH_MAX];
    *self = (struct scratch){{.ops = &ops, .self = self}, directory, .appends = true};
    (void)snprintf(path, sizeof path, "%s/partition-XXXXXX", directory);
    const int file = mkstemp(path);
    require(self, file < 0 ? errno : 0);
    int code = mdb_env_create(&self->env);
    if (code == 0)
        code = mdb_env_open(self->env, path, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC, 0600);
    unlink(path);
    close(file);
    require(self, code);
    begin_transaction(self);
    require(self, mdb_dbi_open(self->txn, NULL, 0, &self->table));
    return &self->base;
}

void scratch_free(struct smr_base **base)
{
    struct scratch *self = *base == NULL ? NULL : (*base)->self;
    *base = NULL;
    if (self == NULL)
        return;
    mdb_txn_abort(self->txn);
    mdb_env_close(self->env);
    buf_unref(&self->image);
    free(self);
}
