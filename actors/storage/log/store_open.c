/* Opening a replica's directory: make it or check whose it is, lock it, convert it if an older program wrote it, count up
 * its start. Each refusal is one line that says what was found, what was expected and what to do. */
#include "actors/storage/log/store.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/storage/log/convert.h"
#include "actors/storage/directory/folder.h"
#include "actors/os/crash.h"
#include "actors/storage/lmdb/database.h"
#include "actors/os/disk.h"
#include "actors/os/random.h"
#include "actors/storage/lmdb/renew.h"
#include "actors/storage/directory/marks_file.h"
#include "actors/storage/directory/retired.h"
#include "actors/storage/log/store_private.h"
#include "smr/memory/memory_log.h"
#include "wire/cli/flush.h"
#include "wire/log/message.h"
#include "wire/cli/say.h"

enum {
    DIRECTORY_MODE = 0700,
    READERS_MAX = 8,      /* one is used; a monitor with mdb_stat may look in */
    NAME_BYTES = 64,      /* of a replica, in words */
    TOPOLOGY_SHOWN = 400, /* bytes of a topology that a line shows */
    IDENTITY_BYTES_MAX = 512,
};

#define LOOK_AT_IT "; look at it with madkv-inspect"
#define WHOSE_IS_IT                                                                                                    \
    "; so it cannot be told which replica it belongs to: restore the directory from a copy, or move it away and start " \
    "this replica on an empty one"

struct opening {
    bool waits_for_log; /* a manager's founding is checked once its log is read */
    const struct store_config *config; /* what was asked for */
    struct store *store;               /* as far as it got */
    char *problem;                     /* STORE_PROBLEM_BYTES for the line */
    bool is_new;                       /* nobody's directory so far */
};

static void note_damage(struct store *store, const char *problem)
{
    size_t size = strlen(problem) + 1;
    store->damage = memcpy(wire_realloc(store->damage, size), problem, size);
}

static enum wire_error refuse(struct opening *self, enum wire_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static enum wire_error refuse(struct opening *self, enum wire_error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(self->problem, STORE_PROBLEM_BYTES, format, arguments);
    va_end(arguments);
    return error;
}

static enum wire_error refuse_code(struct opening *self, int code, const char *doing)
{
    enum wire_error error = store_error(code);
    if (error == WIRE_FULL)
        return refuse(self, WIRE_FULL, "backer_path '%s': no room left on the disk (%s); make room",
                      self->config->path, doing);
    return refuse(self, error == WIRE_NOT_FOUND ? WIRE_FAILED : error, "backer_path '%s': %s: %s",
                  self->config->path, doing, mdb_strerror(code));
}

/* --- the directory ---------------------------------------------------------------------------- */

/* Makes path and whatever above it is missing; 0 or an errno. */
static int make_directories(char *path)
{
    if (mkdir(path, DIRECTORY_MODE) == 0)
        return 0;
    if (errno != ENOENT)
        return errno == EEXIST ? 0 : errno;
    char *slash = strrchr(path, '/');
    if (slash == NULL || slash == path)
        return ENOENT;
    *slash = '\0';
    int code = make_directories(path);
    *slash = '/';
    if (code != 0)
        return code;
    return mkdir(path, DIRECTORY_MODE) != 0 && errno != EEXIST ? errno : 0;
}

static char *copy_path(const char *path)
{
    size_t size = strlen(path);
    while (size > 1 && path[size - 1] == '/')
        size--;
    char *copy = wire_alloc(size + 1);
    memcpy(copy, path, size);
    copy[size] = '\0';
    return copy;
}

static enum wire_error open_directory(struct opening *self)
{
    struct store *store = self->store;
    store->path = copy_path(self->config->path);
    int code = make_directories(store->path);
    if (code != 0)
        return refuse_code(self, code, "cannot make the directory");
    store->directory = open(store->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (store->directory < 0 && errno == ENOTDIR)
        return refuse(self, WIRE_FAILED, "backer_path '%s' is a file; give a directory",
                      self->config->path);
    if (store->directory < 0)
        return refuse_code(self, errno, "cannot open the directory");
    if (faccessat(store->directory, ".", W_OK | X_OK, AT_EACCESS) != 0)
        return refuse_code(self, errno, "cannot write into the directory");
    code = database_is_there(store->path) ? 0 : wire_flush_path(store->path);
    return code == 0 ? WIRE_OK : refuse_code(self, code, "cannot flush the directory's name");
}

/* A lock of its own file: LMDB's own locks are fcntl locks, which any close() of the file drops. */
static enum wire_error lock_directory(struct opening *self)
{
    struct store *store = self->store;
    long owner = 0;
    store->lock = lock_take(store->directory, &store->past, &owner);
    if (store->lock >= 0)
        return WIRE_OK;
    if (errno != EWOULDBLOCK)
        return refuse_code(self, errno, "cannot lock the file LOCK in it");
    return refuse(self, WIRE_IN_USE, "backer_path '%s' is in use by process %ld; stop that process first",
                  self->config->path, owner);
}

/* LMDB maps its lock file, and touching a page of a map that has no room behind it is a SIGBUS. So a start needs a
 * little room. On a full disk it takes that from what the log or the state has allocated in advance. */
static enum wire_error check_room(struct opening *self)
{
    char state[PATH_MAX];
    const char *path = self->store->path;
    uint64_t need = store_last_reserve(self->store);
    if (disk_has_room(path, need))
        return WIRE_OK;
    if (!database_give_back(path, STORE_START_BYTES) && snprintf(state, sizeof state, "%s/state", path) < (int)sizeof state &&
        !folder_give_back(state, STORE_START_BYTES))
        database_give_back(state, STORE_START_BYTES);
    if (disk_has_room(path, need))
        return WIRE_OK;
    return refuse(self, WIRE_FULL,
                  "backer_path '%s': no room left on the disk or in its quota (at least %" PRIu64
                  " bytes are needed); make room",
                  self->config->path, need);
}

/* --- the tables ------------------------------------------------------------------------------- */

void store_on_assertion(MDB_env *env, const char *text)
{
    const struct store *store = mdb_env_get_userctx(env);
    lock_note(LOCK_PAGE_LOST);
    wire_say_die(WIRE_EXIT_STORAGE,
                 "backer_path '%s': data.mdb is damaged (LMDB: %s); the next start checks all of it", store->path,
                 text);
}

static enum wire_error open_environment(struct opening *self)
{
    struct store *store = self->store;
    struct tables *tables = &store->tables;
    char problem[DATABASE_PROBLEM_BYTES];
    store->map_bytes = disk_fit_file_limit(self->config->map_bytes == 0 ? STORE_MAP_BYTES : self->config->map_bytes);
    int code = mdb_env_create(&tables->env);
    if (code == 0)
        code = mdb_env_set_mapsize(tables->env, store->map_bytes);
    if (code == 0)
        code = mdb_env_set_maxdbs(tables->env, 2);
    if (code == 0)
        code = mdb_env_set_maxreaders(tables->env, READERS_MAX);
    if (code == 0)
        code = mdb_env_set_userctx(tables->env, store);
    if (code == 0)
        code = mdb_env_set_assert(tables->env, store_on_assertion);
    if (code != 0)
        return refuse_code(self, code, "cannot open the database in it");
    enum wire_error error = database_open(tables->env, store->path, MDB_NOTLS, problem, sizeof problem);
    if (error == WIRE_OK) {
        tables->page_bytes = database_page_bytes(tables->env);
        return WIRE_OK;
    }
    return refuse(self, error, "backer_path '%s': %s%s", self->config->path, problem,
                  error == WIRE_DAMAGED ? LOOK_AT_IT : "");
}

/* Nobody's yet: LMDB made it just now, or the process died before its first transaction. */
static bool is_empty(MDB_txn *txn)
{
    MDB_dbi main;
    MDB_stat stat;
    return mdb_dbi_open(txn, NULL, 0, &main) == 0 && mdb_stat(txn, main, &stat) == 0 &&
           stat.ms_entries == 0;
}

/* Opens what is there, in a read transaction: a refusal must not change a byte. */
static enum wire_error open_tables(struct opening *self, MDB_txn *txn)
{
    struct tables *tables = &self->store->tables;
    int code = mdb_dbi_open(txn, "meta", 0, &tables->meta);
    if (code == 0)
        code = mdb_dbi_open(txn, "log", 0, &tables->log);
    if (code == 0)
        return WIRE_OK;
    if (code == MDB_NOTFOUND && is_empty(txn)) {
        self->is_new = true;
        return WIRE_OK;
    }
    if (code == MDB_NOTFOUND || code == MDB_INCOMPATIBLE)
        return refuse(
            self, WIRE_IDENTITY,
            "backer_path '%s' holds a database of another program; give another directory",
            self->config->path);
    return refuse_code(self, code, "cannot open the tables in it");
}

/* --- identity --------------------------------------------------------------------------------- */

static const char *node_name(const struct wire_identity *identity, char name[NAME_BYTES])
{
    char node[WIRE_NODE_TEXT_MAX];
    snprintf(name, NAME_BYTES, "%s %s", identity->group == WIRE_GROUP_MANAGERS ? "manager" : "server",
             wire_node_text(identity->group, identity->replica, node));
    return name;
}

/* txn: NULL where the tables cannot be read. */
static enum wire_error refuse_topology(struct opening *self, MDB_txn *txn)
{
    struct wire_writer founded = {0};
    if (txn == NULL || tables_get_meta(txn, self->store->tables.meta, "topology", &founded) != 0)
        wire_write_raw(&founded, span_text("another topology"));
    const char *asked = self->config->topology == NULL ? "another" : self->config->topology;
    int size = founded.size > TOPOLOGY_SHOWN ? TOPOLOGY_SHOWN : (int)founded.size;
    enum wire_error error =
        refuse(self, WIRE_USAGE,
               "backer_path '%s' was founded with %.*s; the flags say %.*s; give the "
               "same flags or another directory",
               self->config->path, size, (const char *)founded.data, TOPOLOGY_SHOWN, asked);
    wire_writer_free(&founded);
    return error;
}

/* Once its group has changed, a directory takes flags for any size. A manager then checks the hash itself
 * (manager/founding.h). */
static enum wire_error check_founding(struct opening *self, MDB_txn *txn, const struct wire_identity *found)
{
    const struct wire_identity *self_id = &self->config->self;
    if (found->keepers != 0)
        return WIRE_OK;
    if (found->topology != 0 && self_id->topology != 0 && found->topology != self_id->topology)
        return refuse_topology(self, txn);
    bool is_left_to_check = self->config->checks_size && found->cluster != 0;
    if (found->replica_count != self_id->replica_count && self_id->keepers == 0 && !is_left_to_check)
        return refuse(self, WIRE_USAGE,
                      "backer_path '%s' was founded with %u replicas; the flags say %u; give the "
                      "same flags or another directory",
                      self->config->path, found->replica_count, self_id->replica_count);
    return WIRE_OK;
}

static enum wire_error check_identity(struct opening *self, MDB_txn *txn,
                                      const struct wire_identity *found)
{
    const struct wire_identity *self_id = &self->config->self;
    const char *path = self->config->path;
    char theirs[NAME_BYTES], ours[NAME_BYTES];
    if (found->group != self_id->group || found->replica != self_id->replica)
        return refuse(self, WIRE_IDENTITY,
                      "backer_path '%s' belongs to %s, this is %s; give it a directory of its own",
                      path, node_name(found, theirs), node_name(self_id, ours));
    self->waits_for_log = txn != NULL && found->group == WIRE_GROUP_MANAGERS && found->protocol == self_id->protocol;
    enum wire_error error = self->waits_for_log ? WIRE_OK : check_founding(self, txn, found);
    if (error != WIRE_OK)
        return error;
    if (found->protocol != self_id->protocol)
        return refuse(self, WIRE_IDENTITY,
                      "backer_path '%s' was written with --protocol %s, this is --protocol %s; give "
                      "that protocol or another directory",
                      path, wire_protocol_text(found->protocol),
                      wire_protocol_text(self_id->protocol));
    if (found->cluster != 0 && self_id->cluster != 0 && found->cluster != self_id->cluster)
        return refuse(self, WIRE_IDENTITY,
                      "backer_path '%s' belongs to cluster %016" PRIx64 ", this is %016" PRIx64
                      "; give it a directory of its own",
                      path, found->cluster, self_id->cluster);
    return WIRE_OK;
}

/* Without a birth nothing was ever promised from here, and the first start may have been a
 * mistake that the managers or the flags' reader found out: it is still anybody's. */
static enum wire_error take_identity(struct opening *self, MDB_txn *txn, const struct wire_identity *found)
{
    struct store *store = self->store;
    if (found->birth.generation == 0) {
        store->identity.start = found->start;
        return WIRE_OK;
    }
    enum wire_error error = check_identity(self, txn, found);
    if (error == WIRE_OK)
        store->identity = *found;
    return error;
}

/* *format: of the directory. */
static enum wire_error read_identity(struct opening *self, MDB_txn *txn, unsigned *format)
{
    struct store *store = self->store;
    struct wire_identity found = {0};
    wire_writer_clear(&store->scratch);
    int code = tables_get_meta(txn, store->tables.meta, "identity", &store->scratch);
    if (code != 0 && code != MDB_NOTFOUND)
        return refuse_code(self, code, "cannot read its identity record");
    enum wire_error error = wire_identity_decode(wire_writer_span(&store->scratch), &found);
    *format = wire_record_format(wire_writer_span(&store->scratch));
    if (error == WIRE_OK)
        return take_identity(self, txn, &found);
    if (*format != 0 && *format != WIRE_RECORD_FORMAT && *format != WIRE_RECORD_FORMAT_BEFORE)
        return refuse(
            self, WIRE_IDENTITY,
            "backer_path '%s' has format %u, this program reads and writes format %d only; "
            "nothing in it was changed; use the program that made it",
            self->config->path, *format, WIRE_RECORD_FORMAT);
    return refuse(self, WIRE_DAMAGED, "backer_path '%s': its identity record is damaged" WHOSE_IS_IT,
                  self->config->path);
}

/* --- the log ------------------------------------------------------------------------------------ */

/* From its birth on a directory has a hard state: if there is none later, it is lost. 0 or a code of LMDB; EIO: lost. */
static int read_hard_state(struct store *store, MDB_txn *txn)
{
    wire_writer_clear(&store->scratch);
    int code = tables_get_meta(txn, store->tables.meta, "hard_state", &store->scratch);
    if (code == MDB_NOTFOUND && store->identity.birth.generation == 0)
        return 0;
    if (code == 0 && wire_hard_state_decode(wire_writer_span(&store->scratch), &store->state) != WIRE_OK)
        code = EIO;
    store->has_state = code == 0;
    store->cut = store->state.cut; /* the tables may have some of these slots still */
    return code;
}

/* Whether a slot's record is there as far as its first bytes tell. What is wrong with its batch is found out by the one who
 * reads it. *moved: it is the record of another slot, so this one's is missing. */
static bool is_sound(struct span record, wire_slot slot, bool *moved)
{
    struct wire_slot_record found;
    size_t size;
    bool sound = wire_slot_record_skim(record, &found, &size) == WIRE_OK;
    *moved = sound && found.slot != slot;
    return sound;
}

/* All slots have to be there, in order. Of a single damaged record it is known which it is; what else does not add up may
 * lack a vote. 0 or a code of LMDB; EIO: it may. */
static int read_slots(struct store *store, MDB_txn *txn)
{
    struct wire_mark said = store->mark;
    bool damaged = false, moved = false;
    wire_slot slot, last = 0;
    MDB_cursor *cursor;
    MDB_val key, value;
    int code = mdb_cursor_open(txn, store->tables.log, &cursor);
    if (code != 0)
        return code;
    store->mark.slots = store->mark.sum = 0;
    while (!moved && store->mark.slots <= said.slots && (code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == 0) {
        struct span record = span_of(value.mv_data, value.mv_size);
        moved = !tables_slot_of(&key, &slot) || slot <= last || record.size < WIRE_SLOT_RECORD_PREFIX;
        if (moved)
            break;
        damaged |= !is_sound(record, slot, &moved);
        store_note_slot(store, last = slot, record);
    }
    mdb_cursor_close(cursor);
    if (code != 0 && code != MDB_NOTFOUND)
        return code;
    return !moved && store->mark.slots == said.slots && (damaged || store->mark.sum == said.sum) ? 0 : EIO;
}

/* 0: all that it holds is known. Else an errno, and *problem says what is wrong if that is EIO. */
static int read_journal(struct store *store, const char **problem)
{
    enum wire_error error = journal_open(store->directory, &store->mark, store->identity.start, &store->journal);
    if (error == WIRE_FAILED)
        return errno;
    *problem = "its journal is missing, cut short, or not the one that data.mdb names";
    if (error != WIRE_OK)
        return EIO;
    *problem = "its journal cannot be read";
    struct buf *ring = journal_read(&store->journal);
    if (ring == NULL)
        return errno;
    *problem = "a commit in its journal is damaged";
    int code = store_replay(store, buf_span(ring)) ? 0 : EIO;
    buf_unref(&ring);
    return code;
}

static int read_mark(struct store *store, MDB_txn *txn)
{
    wire_writer_clear(&store->scratch);
    int code = tables_get_meta(txn, store->tables.meta, "journal", &store->scratch);
    return code == 0 && wire_mark_decode(wire_writer_span(&store->scratch), &store->mark) != WIRE_OK ? EIO : code;
}

/* What is not there, or does not fit the rest, may have been a vote. What only cannot be read at the moment, for want of
 * memory or open files, is still there. */
static enum wire_error read_log(struct opening *self, MDB_txn *txn)
{
    struct store *store = self->store;
    const char *problem = "its hard state is damaged";
    int code = read_hard_state(store, txn);
    if (code == 0) {
        problem = "its data.mdb does not say which journal belongs to it";
        code = read_mark(store, txn);
    }
    if (code == 0) {
        problem = "its data.mdb lacks slots, or has others than it says";
        code = read_slots(store, txn);
    }
    if (code == 0)
        code = read_journal(store, &problem);
    if (code == 0)
        return WIRE_OK;
    if (code != EIO && code != MDB_NOTFOUND && !database_is_damage(code))
        return refuse_code(self, code, "cannot read its log");
    note_damage(store, problem);
    return WIRE_OK;
}

/* A manager that has neither voted nor learned anything may have guessed its cluster's founding wrong, because it reached
 * no peer. It keeps its birth, which peers may have recorded. */
static enum wire_error check_managers_founding(struct opening *self, MDB_txn *txn)
{
    struct store *store = self->store;
    if (store_damage(store) != NULL || !store->has_state || store->state.admitted || store->state.chosen != 0 ||
        !ballot_is_none(store->state.promised) || store->identity.keepers != 0 || self->config->self.topology == 0)
        return check_founding(self, txn, &store->identity);
    store->identity.topology = self->config->self.topology;
    store->identity.replica_count = self->config->self.replica_count;
    return WIRE_OK;
}

/* Checks without writing. */
static enum wire_error look_inside(struct opening *self, unsigned *format)
{
    MDB_txn *txn;
    int code = mdb_txn_begin(self->store->tables.env, NULL, MDB_RDONLY, &txn);
    if (code != 0)
        return refuse_code(self, code, "cannot read the database in it");
    enum wire_error error = open_tables(self, txn);
    if (error == WIRE_OK && !self->is_new)
        error = read_identity(self, txn, format);
    if (error == WIRE_OK && !self->is_new && *format == WIRE_RECORD_FORMAT)
        error = read_log(self, txn);
    if (error == WIRE_OK && self->waits_for_log)
        error = check_managers_founding(self, txn);
    /* Committed, not aborted: only so do the handles of the tables outlive it. */
    if (error == WIRE_OK)
        mdb_txn_commit(txn);
    else
        mdb_txn_abort(txn);
    return error;
}

static int write_identity(const struct store *self, MDB_txn *txn, const struct wire_identity *identity)
{
    struct wire_writer record = {0};
    wire_identity_encode(identity, &record);
    int code = tables_put_meta(txn, self->tables.meta, "identity", wire_writer_span(&record));
    wire_writer_free(&record);
    return code;
}

/* The tables of a new directory, in the same transaction as its identity. */
static int make_tables(struct store *store, MDB_txn *txn)
{
    int code = mdb_dbi_open(txn, "meta", MDB_CREATE, &store->tables.meta);
    if (code == 0)
        code = mdb_dbi_open(txn, "log", MDB_CREATE, &store->tables.log);
    return code == 0 ? tables_put_mark(txn, store->tables.meta, &store->mark) : code;
}

static int commit_between(MDB_env *env, MDB_txn *txn, enum crash_point before, enum crash_point after)
{
    crash_at(before);
    int code = database_commit(env, txn);
    if (store_error(code) == WIRE_FAILED)
        lock_note(LOCK_LOG_FAILED);
    crash_at(after);
    return code;
}

/* The journal comes first: tables never name one that is not there. 0 or an errno. */
static int prepare_journal(struct opening *self)
{
    struct store *store = self->store;
    size_t bytes = self->config->journal_bytes == 0 ? STORE_JOURNAL_BYTES : self->config->journal_bytes;
    if (!self->is_new)
        return journal_settle(&store->journal, store->identity.start + 1);
    int code = journal_make(store->directory, bytes, store->identity.start + 1, &store->journal);
    store->mark = (struct wire_mark){.mark = store->journal.mark};
    return code;
}

static enum wire_error count_start(struct opening *self)
{
    struct store *store = self->store;
    store->marks = marks_file_read(store->path);
    if (store->marks.disk != 0 && store->marks.disk != store->identity.birth.nonce) /* an earlier release has left them */
        store->marks = (struct wire_marks){.is_copy = store->marks.is_copy};
    if (store->identity.start < store->marks.least_start)
        store->identity.start = store->marks.least_start; /* the journal counts from there, too */
    struct wire_identity next = store->identity;
    next.start++;
    if (store->damage != NULL) { /* LMDB might write over more of it */
        store->identity = next;
        return WIRE_OK;
    }
    MDB_txn *txn;
    int code = prepare_journal(self);
    if (code != 0)
        return refuse_code(self, code, "cannot write its journal");
    code = mdb_txn_begin(store->tables.env, NULL, 0, &txn);
    if (code != 0)
        return refuse_code(self, code, "cannot write the database in it");
    if (self->is_new)
        code = make_tables(store, txn);
    if (code == 0 && next.birth.generation == 0 && self->config->topology != NULL)
        code = tables_put_meta(txn, store->tables.meta, "topology", span_text(self->config->topology));
    if (code == 0)
        code = write_identity(store, txn, &next);
    if (code != 0)
        mdb_txn_abort(txn);
    else
        code = commit_between(store->tables.env, txn, CRASH_START_BEFORE, CRASH_START_AFTER);
    if (code != 0)
        return refuse_code(self, code, "cannot write the database in it");
    store->identity = next;
    return WIRE_OK;
}

/* --- files in doubt ----------------------------------------------------------------------------- */

/* LMDB cannot read all of the file, but perhaps the one record that says whose it is. */
static enum wire_error identify_damaged(struct opening *self, const char *problem)
{
    uint8_t record[IDENTITY_BYTES_MAX];
    struct wire_identity found;
    size_t size = database_get_apart(self->store->path, "meta", "identity", record, sizeof record);
    if (wire_identity_decode(span_of(record, size), &found) != WIRE_OK)
        return refuse(self, WIRE_DAMAGED, "backer_path '%s': %s" WHOSE_IS_IT, self->config->path, problem);
    note_damage(self->store, problem);
    return take_identity(self, NULL, &found);
}

/* A process that died while it wrote a file anew left room taken that may be wanting. */
static void drop_unfinished(const struct store *store)
{
    char state[PATH_MAX];
    database_drop_making(store->path);
    if (snprintf(state, sizeof state, "%s/state", store->path) < (int)sizeof state)
        database_drop_making(state);
}

static enum wire_error finish_retiring(struct opening *self)
{
    int code = retired_finish(self->store->path);
    return code == 0 ? WIRE_OK : refuse_code(self, code, "cannot set its old files aside");
}

/* Before this process reads a file that may end it. */
static enum wire_error check_file(struct opening *self)
{
    struct store *store = self->store;
    char problem[DATABASE_PROBLEM_BYTES];
    database_watch(store->path);
    if (store->past.in_doubt)
        wire_say_fleeting("backer_path '%s': the last process that used it crashed; checking data.mdb first",
                          self->config->path);
    struct renewal file = {.directory = store->path,
                           .in_doubt = store->past.in_doubt,
                           .is_due = store->past.log_failed,
                           .note = LOCK_LOG_FAILED,
                           .is_sound = tables_is_sound};
    enum wire_error error = renew_file(&file, problem, sizeof problem);
    if (error == WIRE_DAMAGED)
        return identify_damaged(self, problem);
    return error == WIRE_OK ? WIRE_OK : refuse(self, error, "backer_path '%s': %s", self->config->path, problem);
}

/* --- the doors -------------------------------------------------------------------------------- */

static struct wire_identity newborn(const struct wire_identity *self)
{
    struct wire_identity identity = *self;
    identity.birth = (struct wire_birth){0};
    identity.start = 0;
    return identity;
}

static enum wire_error read_directory(struct opening *self, unsigned *format)
{
    enum wire_error error = open_environment(self);
    return error == WIRE_OK ? look_inside(self, format) : error;
}

/* Converts it from the format before, and reads it again. */
static enum wire_error convert(struct opening *self)
{
    unsigned format = WIRE_RECORD_FORMAT;
    struct store *store = self->store;
    mdb_env_close(store->tables.env);
    store->tables.env = NULL;
    enum wire_error error = convert_directory(store->path, store->directory, self->problem);
    if (error == WIRE_DAMAGED) /* as any other log that may lack votes */
        note_damage(store, self->problem);
    if (error != WIRE_OK)
        return error == WIRE_DAMAGED ? WIRE_OK : error;
    return read_directory(self, &format);
}

static void check_first(const struct opening *self)
{
    if (self->config->check != NULL)
        self->config->check(self->config->check_context, &self->store->identity);
    lock_forget(LOCK_LOOKING);
}

static enum wire_error open_on_disk(struct opening *self)
{
    struct store *store = self->store;
    unsigned format = WIRE_RECORD_FORMAT;
    enum wire_error error = open_directory(self);
    if (error == WIRE_OK)
        error = lock_directory(self);
    if (error == WIRE_OK)
        drop_unfinished(store);
    if (error == WIRE_OK)
        error = finish_retiring(self);
    if (error == WIRE_OK)
        error = check_room(self);
    if (error == WIRE_OK)
        error = check_file(self);
    if (error == WIRE_OK && store->damage == NULL)
        error = read_directory(self, &format);
    if (error == WIRE_OK)
        check_first(self);
    if (error == WIRE_OK && format != WIRE_RECORD_FORMAT)
        error = convert(self);
    if (error == WIRE_OK)
        error = count_start(self);
    if (error == WIRE_OK && store->damage == NULL)
        store_allocate_ahead(store);
    atomic_store(&store->format, store->identity.format);
    return error;
}

enum wire_error store_open(const struct store_config *config, struct store **store,
                           char problem[STORE_PROBLEM_BYTES])
{
    struct store *self = wire_calloc(1, sizeof *self);
    self->directory = self->lock = self->journal.file = -1;
    self->tables.alone = config->alone;
    self->tables.compaction = &self->compaction;
    self->tail_bytes = config->tail_bytes;
    self->cut_bytes = config->cut_bytes;
    self->is_small = config->is_small;
    self->allocates = config->allocates;
    self->identity = newborn(&config->self);
    self->reserve_bytes = config->reserve_bytes == 0 ? STORE_RESERVE_BYTES : config->reserve_bytes;
    struct opening opening = {.config = config, .store = self, .problem = problem};
    enum wire_error error = WIRE_OK;
    if (config->path == NULL) {
        check_first(&opening);
        self->memory = smr_memory_log_new();
        self->identity.start = 1;
    } else {
        error = open_on_disk(&opening);
    }
    if (error != WIRE_OK) {
        store_close(&self);
        return error;
    }
    *store = self;
    return WIRE_OK;
}

/* --- another identity --------------------------------------------------------------------------- */

/* `mark`: of tables that are emptied, or NULL. */
static int write_over(struct store *self, MDB_txn *txn, const struct wire_identity *identity, const struct wire_mark *mark)
{
    static const struct wire_hard_state nothing;
    bool born = self->identity.birth.generation == 0 && identity->birth.generation != 0;
    int code = mark != NULL ? mdb_drop(txn, self->tables.log, 0) : 0;
    if (code == 0 && mark != NULL)
        code = tables_put_mark(txn, self->tables.meta, mark);
    if (code == 0 && (mark != NULL || (born && !self->has_state)))
        code = tables_put_state(txn, self->tables.meta, &nothing);
    return code == 0 ? write_identity(self, txn, identity) : code;
}

static int replace_identity(struct store *self, const struct wire_identity *identity, const struct wire_mark *mark)
{
    MDB_txn *txn;
    int code = store_settle(self);
    compaction_abandon(&self->compaction); /* it does not hear of slots that are dropped here */
    if (code == 0 && mark != NULL)
        code = journal_announce(&self->journal, mark->mark);
    if (code == 0)
        code = mdb_txn_begin(self->tables.env, NULL, 0, &txn);
    if (code != 0)
        return code;
    code = write_over(self, txn, identity, mark);
    if (code != 0)
        mdb_txn_abort(txn);
    else
        code = commit_between(self->tables.env, txn, CRASH_IDENTITY_BEFORE, CRASH_IDENTITY_AFTER);
    return code;
}

static enum wire_error put_identity(struct store *self, const struct wire_identity *identity,
                                    const struct wire_mark *mark)
{
    static const struct wire_hard_state nothing;
    int code = self->path == NULL ? 0 : replace_identity(self, identity, mark);
    if (code != 0) {
        wire_warn("cannot write the identity in %s: %s", self->path, mdb_strerror(code));
        return store_error(code);
    }
    if (mark != NULL)
        store_emptied(self, &nothing, mark);
    self->has_state |= identity->birth.generation != 0;
    self->identity = *identity;
    atomic_store(&self->format, identity->format);
    return WIRE_OK;
}

int store_replace_identity(struct store *self, const struct wire_identity *identity)
{
    int code = replace_identity(self, identity, NULL);
    if (code == 0)
        self->identity = *identity;
    return code;
}

enum wire_error store_put_identity(struct store *self, const struct wire_identity *identity)
{
    return put_identity(self, identity, NULL);
}

enum wire_error store_wipe(struct store *self, const struct wire_identity *identity)
{
    assert(self->path != NULL && self->queue_count == self->held_count && !self->state_queued);
    enum wire_error error = put_identity(self, identity, &(struct wire_mark){.mark = random_u64()});
    self->marks = (struct wire_marks){0};
    return error == WIRE_OK && marks_file_write(self->path, &self->marks) != 0 ? WIRE_FAILED : error;
}
