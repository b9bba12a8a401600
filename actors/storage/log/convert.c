#include "actors/storage/log/convert.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include "actors/os/crash.h"
#include "actors/storage/lmdb/database.h"
#include "actors/storage/log/journal.h"
#include "actors/storage/lmdb/renew.h"
#include "actors/storage/log/store.h"
#include "actors/storage/log/tables.h"
#include "wire/cli/say.h"

enum {
    NAME_BYTES = 24,      /* of a segment */
    STEP_BYTES = 8 << 20, /* copied in one transaction */
    ROOM_SPARE = 1 << 20, /* for the rest of the file */
    MEGABYTE = 1000 * 1000,
};

/* A slot record that the journal has. */
struct late_record {
    wire_slot slot;
    size_t number;      /* of several records of a slot the last one counts */
    struct span record; /* prefix and batch */
};

struct conversion {
    MDB_env *from, *to;
    MDB_txn *reader;              /* of the old file */
    MDB_dbi old_log, old_meta;    /* its tables */
    MDB_txn *writer;              /* of the new one */
    MDB_dbi log, meta;            /* its tables */
    struct wire_hard_state state; /* as the journal leaves it */
    wire_slot cut;                /* slots up to it go */
    struct late_record *late;     /* by slot, each once */
    size_t late_count;            /* how many */
    struct wire_mark mark;        /* of what was copied */
    uint64_t copied;              /* bytes, in all ... */
    uint64_t committed;           /* ... and when the last transaction was committed */
};

/* --- the old file ----------------------------------------------------------------------------- */

static void name_segment(uint32_t segment, char name[NAME_BYTES])
{
    int size = snprintf(name, NAME_BYTES, "journal");
    if (segment > 0)
        snprintf(name + size, NAME_BYTES - (size_t)size, ".%" PRIu32, segment);
}

/* Good until the reader ends. Empty: there is none. */
static struct span get_old(const struct conversion *self, const char *name)
{
    MDB_val key = {.mv_size = strlen(name), .mv_data = (void *)(uintptr_t)name}, value;
    bool found = mdb_get(self->reader, self->old_meta, &key, &value) == 0;
    return found ? span_of(value.mv_data, value.mv_size) : span_of("", 0);
}

/* What a value of the old log is, or says the place of. Empty: that makes no sense. */
static struct span resolve(const struct conversion *self, struct span value)
{
    struct wire_place_3 at;
    char name[NAME_BYTES];
    if (!wire_place_3_decode(value, &at))
        return value;
    name_segment(at.segment, name);
    struct span segment = get_old(self, name);
    bool there = at.offset + (uint64_t)at.size <= segment.size;
    return there ? span_of(segment.data + at.offset, at.size) : span_of("", 0);
}

static int open_old(struct conversion *self, const char *path)
{
    int code = mdb_env_create(&self->from);
    if (code == 0)
        code = mdb_env_set_maxdbs(self->from, 2);
    if (code == 0)
        code = mdb_env_open(self->from, path, MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS, 0600);
    if (code == 0)
        code = mdb_txn_begin(self->from, NULL, MDB_RDONLY, &self->reader);
    if (code == 0)
        code = mdb_dbi_open(self->reader, "meta", 0, &self->old_meta);
    return code == 0 ? mdb_dbi_open(self->reader, "log", 0, &self->old_log) : code;
}

static int compare_late(const void *a, const void *b)
{
    const struct late_record *one = a, *other = b;
    if (one->slot != other->slot)
        return one->slot < other->slot ? -1 : 1;
    return one->number < other->number ? -1 : one->number > other->number;
}

/* In order of slots, the last one of each. */
static void sort_late(struct conversion *self)
{
    size_t kept = 0;
    if (self->late_count > 0)
        qsort(self->late, self->late_count, sizeof *self->late, compare_late);
    for (size_t i = 0; i < self->late_count; i++)
        if (i + 1 == self->late_count || self->late[i + 1].slot != self->late[i].slot)
            self->late[kept++] = self->late[i];
    self->late_count = kept;
}

static void take_commit(struct conversion *self, const struct wire_journal_commit *commit)
{
    struct wire_slot_record record;
    struct span slots = commit->slots;
    while (wire_journal_next_slot(&slots, &record)) {
        struct span whole = span_of(record.batch.data - WIRE_SLOT_RECORD_PREFIX,
                                    record.batch.size + WIRE_SLOT_RECORD_PREFIX);
        self->late = wire_realloc(self->late, (self->late_count + 1) * sizeof *self->late);
        self->late[self->late_count] =
            (struct late_record){.slot = record.slot, .number = self->late_count, .record = whole};
        self->late_count++;
    }
    if (commit->cut > self->cut)
        self->cut = commit->cut;
    if (commit->has_state)
        wire_journal_take_state(commit, &self->state);
}

/* False: what was promised last is not known. */
static bool read_old_journal(struct conversion *self)
{
    struct wire_mark_3 mark;
    struct wire_journal_commit commit;
    char name[NAME_BYTES];
    enum wire_error error;
    bool state_lost = false;
    if (wire_mark_3_decode(get_old(self, "journal_mark"), &mark) != WIRE_OK)
        return false;
    name_segment(mark.segment, name);
    struct span segment = get_old(self, name);
    if (mark.begin > segment.size || segment.size == 0)
        return false;
    struct wire_journal journal = {
        .bytes = span_of(segment.data + mark.begin, segment.size - mark.begin), .mark = mark.mark};
    while ((error = wire_journal_next(&journal, &commit)) == WIRE_OK) {
        take_commit(self, &commit);
        state_lost =
            commit.state_lost || (state_lost && !commit.has_state); /* a later one says it all */
    }
    sort_late(self);
    return error != WIRE_DAMAGED && !state_lost;
}

/* A directory without a birth has none. */
static bool read_old_state(struct conversion *self, const struct wire_identity *identity)
{
    struct span record = get_old(self, "hard_state");
    bool found = wire_hard_state_decode(record, &self->state) == WIRE_OK;
    self->cut = self->state.cut;
    return found || (record.size == 0 && identity->birth.generation == 0);
}

/* --- the new one ------------------------------------------------------------------------------ */

/* It is flushed once, when it is complete. */
static int open_new(struct conversion *self, const char *making)
{
    int code = mdb_env_create(&self->to);
    if (code == 0)
        code = mdb_env_set_maxdbs(self->to, 2);
    if (code == 0)
        code = mdb_env_set_mapsize(self->to, STORE_MAP_BYTES);
    if (code == 0)
        code = mdb_env_open(self->to, making, MDB_NOLOCK | MDB_NOSYNC | MDB_NOTLS, 0600);
    if (code == 0)
        code = mdb_txn_begin(self->to, NULL, 0, &self->writer);
    if (code == 0)
        code = mdb_dbi_open(self->writer, "meta", MDB_CREATE, &self->meta);
    return code == 0 ? mdb_dbi_open(self->writer, "log", MDB_CREATE, &self->log) : code;
}

/* A transaction that is too long takes too much memory. */
static int commit_step(struct conversion *self)
{
    if (self->copied - self->committed < STEP_BYTES)
        return 0;
    MDB_txn *txn = self->writer;
    self->writer = NULL;
    self->committed = self->copied;
    wire_say_fleeting("converting: %" PRIu64 " MB", self->copied / MEGABYTE);
    int code = mdb_txn_commit(txn);
    return code == 0 ? mdb_txn_begin(self->to, NULL, 0, &self->writer) : code;
}

/* A record that is damaged stays so: whoever reads the slot finds out, and has it from a peer. */
static int copy_record(struct conversion *self, wire_slot slot, struct span record)
{
    static const uint8_t nothing[WIRE_SLOT_RECORD_PREFIX];
    uint8_t bytes[TABLES_KEY_BYTES];
    if (record.size < WIRE_SLOT_RECORD_PREFIX)
        record = span_of(nothing, sizeof nothing);
    MDB_val key = tables_key(slot, bytes);
    MDB_val value = {.mv_size = record.size, .mv_data = (void *)(uintptr_t)record.data};
    int code = mdb_put(self->writer, self->log, &key, &value, MDB_APPEND);
    self->mark.slots++;
    self->mark.sum += tables_checksum(record.data);
    self->copied += record.size;
    return code == 0 ? commit_step(self) : code;
}

/* Those of the journal below a slot; *next: the first one that is left. */
static int copy_late(struct conversion *self, wire_slot below, size_t *next)
{
    int code = 0;
    for (; *next < self->late_count && self->late[*next].slot < below && code == 0; ++*next)
        if (self->late[*next].slot > self->cut)
            code = copy_record(self, self->late[*next].slot, self->late[*next].record);
    return code;
}

static int copy_slots(struct conversion *self)
{
    MDB_cursor *cursor;
    MDB_val key, value;
    wire_slot slot;
    size_t next = 0;
    int code = mdb_cursor_open(self->reader, self->old_log, &cursor);
    if (code != 0)
        return code;
    while ((code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
        if (!tables_slot_of(&key, &slot))
            code = MDB_CORRUPTED;
        if (code == 0)
            code = copy_late(self, slot, &next);
        bool replaced = next < self->late_count && self->late[next].slot == slot;
        if (code == 0 && slot > self->cut && !replaced)
            code = copy_record(self, slot, resolve(self, span_of(value.mv_data, value.mv_size)));
        if (code != 0)
            break;
    }
    mdb_cursor_close(cursor);
    return code == MDB_NOTFOUND ? copy_late(self, UINT64_MAX, &next) : code;
}

static int copy_rest(struct conversion *self, const struct wire_identity *identity)
{
    struct wire_writer record = {0};
    struct span topology = get_old(self, "topology");
    wire_identity_encode(identity, &record);
    int code = tables_put_meta(self->writer, self->meta, "identity", wire_writer_span(&record));
    wire_writer_free(&record);
    if (code == 0 && topology.size > 0)
        code = tables_put_meta(self->writer, self->meta, "topology", topology);
    if (code == 0 && get_old(self, "hard_state").size > 0)
        code = tables_put_state(self->writer, self->meta, &self->state);
    return code == 0 ? tables_put_mark(self->writer, self->meta, &self->mark) : code;
}

/* 0, a code of LMDB or an errno. */
static int copy_all(struct conversion *self, const char *path, int directory,
                    const struct wire_identity *identity)
{
    char making[PATH_MAX];
    struct journal journal;
    int code = journal_make(directory, STORE_JOURNAL_BYTES, identity->start, &journal);
    self->mark.mark = journal.mark;
    journal_close(&journal);
    if (code == 0)
        code = database_clear_making(path, making);
    if (code == 0)
        code = open_new(self, making);
    if (code == 0)
        code = copy_slots(self);
    if (code == 0)
        code = copy_rest(self, identity);
    if (code != 0)
        return code;
    code = mdb_txn_commit(self->writer);
    self->writer = NULL;
    return code == 0 ? mdb_env_sync(self->to, 1) : code;
}

/* --- the door --------------------------------------------------------------------------------- */

static void close_all(struct conversion *self)
{
    database_close(self->to, self->writer);
    database_close(self->from, self->reader);
    free(self->late);
    *self = (struct conversion){0};
}

/* Bytes that the copy needs, at the most; 0: there is room for it. */
static uint64_t lacks_room(const struct conversion *self, int directory)
{
    struct statvfs system;
    const MDB_dbi tables[] = {self->old_log, self->old_meta};
    uint64_t used = database_extent(self->from) - database_unused(self->reader, tables, 2);
    uint64_t need = used + STORE_JOURNAL_BYTES + ROOM_SPARE;
    bool enough =
        fstatvfs(directory, &system) != 0 || (uint64_t)system.f_bavail * system.f_frsize >= need;
    return enough ? 0 : need;
}

static enum wire_error refuse(const char *path, int code, char *problem)
{
    bool full = code == ENOSPC || code == EDQUOT || code == MDB_MAP_FULL;
    snprintf(problem, STORE_PROBLEM_BYTES,
             "backer_path '%s': cannot be converted from format %d to %d: %s; the old version of "
             "MadKV can still open it",
             path, WIRE_RECORD_FORMAT_BEFORE, WIRE_RECORD_FORMAT,
             full ? "no room left on the disk; make room" : mdb_strerror(code));
    return full ? WIRE_FULL : WIRE_FAILED;
}

static enum wire_error convert(struct conversion *self, const char *path, int directory,
                               char *problem)
{
    struct wire_identity identity;
    int code = open_old(self, path);
    if (code != 0)
        return refuse(path, code, problem);
    if (wire_identity_decode(get_old(self, "identity"), &identity) != WIRE_OK ||
        !read_old_state(self, &identity) || !read_old_journal(self))
        return WIRE_DAMAGED;
    uint64_t need = lacks_room(self, directory);
    if (need > 0) {
        snprintf(problem, STORE_PROBLEM_BYTES,
                 "backer_path '%s': to convert it from format %d to %d, %" PRIu64
                 " MB have to be free on the disk; make room",
                 path, WIRE_RECORD_FORMAT_BEFORE, WIRE_RECORD_FORMAT, need / MEGABYTE + 1);
        return WIRE_FULL;
    }
    code = copy_all(self, path, directory, &identity);
    return code == 0 ? WIRE_OK : refuse(path, code, problem);
}

enum wire_error convert_directory(const char *path, int directory, char *problem)
{
    struct conversion self = {0};
    char what[DATABASE_PROBLEM_BYTES] = "the record of this replica's votes is damaged";
    crash_at(CRASH_CONVERT_BEFORE);
    struct renewal old = {
        .directory = path, .in_doubt = true, .note = LOCK_LOG_FAILED, .is_sound = tables_is_sound};
    enum wire_error error = renew_file(&old, what, sizeof what);
    if (error == WIRE_OK)
        error = convert(&self, path, directory, problem);
    else if (error != WIRE_DAMAGED)
        snprintf(problem, STORE_PROBLEM_BYTES, "backer_path '%s': %s", path, what);
    uint64_t slots = self.mark.slots;
    close_all(&self);
    if (error == WIRE_DAMAGED)
        snprintf(problem, STORE_PROBLEM_BYTES, "its log of format %d cannot be converted: %s",
                 WIRE_RECORD_FORMAT_BEFORE, what);
    if (error != WIRE_OK)
        return error;
    crash_at(CRASH_CONVERT_COPIED);
    int code = database_take_place(path);
    crash_at(CRASH_CONVERT_AFTER);
    if (code != 0)
        return refuse(path, code, problem);
    wire_say("backer_path '%s': converted from format %d to %d, %" PRIu64 " slots", path,
             WIRE_RECORD_FORMAT_BEFORE, WIRE_RECORD_FORMAT, slots);
    return WIRE_OK;
}
