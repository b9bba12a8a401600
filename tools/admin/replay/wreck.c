#include "tools/admin/replay/wreck.h"

#include <inttypes.h>
#include <limits.h>
#include <sys/stat.h>

#include "actors/storage/lmdb/database.h"
#include "actors/storage/db/state_db.h"
#include "actors/storage/records/state_record.h"
#include "actors/storage/lmdb/runs.h"
#include "tools/admin/replay/wreck_files.h"
#include "tools/inspect/guard.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"
#include "wire/kv/move.h"

enum {
    MAP_BYTES = 1 << 20,  /* LMDB maps what the file has in use, if that is more */
    RECORD_BYTES_MIN = 8, /* in a file; this bounds a walk through a tree with a cycle */
    PLACES_MAX = 10000,   /* with damage, in one table; the rest is given up */
    NAMED_MAX = 100,      /* more damaged pairs are only counted */
};

/* --- any table -------------------------------------------------------------------------------- */

struct walk {
    const char *directory, *table;
    wreck_visit *visit;
    void *context;
    uint64_t steps_left;
    struct wire_cursor passed; /* the walk has come up to this key */
    struct wire_cursor from;   /* where the next try begins; empty: at an end of the table */
    struct wire_cursor lowest; /* of a search: the lowest key behind `passed` that it has found */
    bool has_lowered;          /* it has found a lower one */
    bool searches;             /* the try only goes backward; else it visits, and goes forward */
    bool is_open, has_ended;   /* what the try has reached: the table, and its end */
    MDB_env *env;
    MDB_txn *txn;
    MDB_cursor *cursor;
};

static bool is_ahead(const struct walk *self, MDB_val key)
{
    return key.mv_size <= WIRE_KEY_BYTES_MAX &&
           span_compare(database_span(key), wire_cursor_key(&self->passed)) > 0;
}

static void note_lowest(struct walk *self, struct span key)
{
    if (self->lowest.size > 0 && span_compare(key, wire_cursor_key(&self->lowest)) >= 0)
        return;
    wire_cursor_set(&self->lowest, key);
    self->has_lowered = true;
}

static int open_table(struct walk *self)
{
    char problem[DATABASE_PROBLEM_BYTES];
    MDB_dbi table;
    if (mdb_env_create(&self->env) != 0)
        return MDB_PANIC;
    inspect_guard_assertions(self->env);
    if (mdb_env_set_maxdbs(self->env, DATABASE_TABLES_MAX) != 0 ||
        mdb_env_set_mapsize(self->env, MAP_BYTES) != 0 ||
        database_open(self->env, self->directory, MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS, problem,
                      sizeof problem) != WIRE_OK ||
        mdb_txn_begin(self->env, NULL, MDB_RDONLY, &self->txn) != 0)
        return MDB_PANIC;
    const int code = mdb_dbi_open(self->txn, self->table, 0, &table);
    return code == 0 ? mdb_cursor_open(self->txn, table, &self->cursor) : code;
}

static void try_guarded(void *context)
{
    struct walk *self = context;
    MDB_val key = database_val(wire_cursor_key(&self->from)), record;
    const MDB_cursor_op end = self->searches ? MDB_LAST : MDB_FIRST;
    int code = open_table(self);
    self->is_open = code == 0;
    if (code == 0)
        code = mdb_cursor_get(self->cursor, &key, &record, key.mv_size > 0 ? MDB_SET_RANGE : end);
    for (; code == 0 && self->steps_left > 0; self->steps_left--) {
        if (self->searches && !is_ahead(self, key))
            return;
        if (self->searches)
            note_lowest(self, database_span(key));
        else if (self->visit(self->context, database_span(key), database_span(record)) &&
                 is_ahead(self, key))
            wire_cursor_set(&self->passed, database_span(key));
        code = mdb_cursor_get(self->cursor, &key, &record, self->searches ? MDB_PREV : MDB_NEXT);
    }
    self->has_ended = code == MDB_NOTFOUND;
}

/* After damage LMDB's handles are good for nothing, so each try opens the file anew. */
static void try_once(struct walk *self, bool searches)
{
    self->searches = searches;
    self->is_open = self->has_ended = false;
    inspect_guard(try_guarded, self);
    if (self->cursor != NULL)
        mdb_cursor_close(self->cursor);
    database_close(self->env, self->txn);
    self->env = NULL;
    self->txn = NULL;
    self->cursor = NULL;
}

/* Searches from keys that lie ever further behind `key`, or before it if `sign` is -1. Returns true
 * as soon as that has lowered `lowest`. */
static bool search_around(struct walk *self, struct wire_cursor key, int sign)
{
    self->has_lowered = false;
    for (; key.size > 0 && !self->has_lowered; key.size--) {
        for (int step = 1; step <= UINT8_MAX && !self->has_lowered; step *= 2) {
            const int byte = key.bytes[key.size - 1] + sign * step;
            self->from = key;
            self->from.bytes[key.size - 1] = (uint8_t)byte;
            if (byte >= 0 && byte <= UINT8_MAX)
                try_once(self, true);
        }
    }
    return self->has_lowered;
}

/* Finds the first key behind the damage. A search ends at other damage, so it is repeated from
 * before that. Returns false if nothing more can be read. */
static bool find_way_on(struct walk *self)
{
    self->lowest.size = 0;
    if (!search_around(self, self->passed, 1)) {
        self->from.size = 0;
        try_once(self, true);
    }
    while (search_around(self, self->lowest, -1))
        continue;
    self->from = self->passed = self->lowest;
    return self->lowest.size > 0;
}

uint64_t wreck_walk(const char *directory, const char *table, wreck_visit *visit, void *context)
{
    struct walk self = {.directory = directory, .table = table, .visit = visit, .context = context};
    char path[PATH_MAX];
    struct stat about;
    uint64_t places = 0;
    (void)snprintf(path, sizeof path, "%s/data.mdb", directory);
    if (stat(path, &about) != 0 || about.st_size == 0)
        return 0;
    self.steps_left = (uint64_t)about.st_size / RECORD_BYTES_MIN;
    do {
        try_once(&self, false);
        places += !self.has_ended;
    } while (!self.has_ended && self.is_open && self.steps_left > 0 && places < PLACES_MAX &&
             find_way_on(&self));
    return places;
}

/* --- a checkpoint ----------------------------------------------------------------------------- */

struct loading {
    struct replay *replay;
    struct wire_writer *image, *damage;
    struct wire_writer list; /* of sorted files, if a record has one */
    const char *tree;        /* the table of pairs; NULL: no record names it */
    bool has_note;           /* a record says where the runs end ... */
    uint32_t runs_end;       /* ... namely here */
    bool is_in_doubt;        /* such a record may be damaged */
    uint64_t sound, damaged; /* pairs */
};

static bool take_meta(void *context, struct span key, struct span record)
{
    struct loading *self = context;
    struct state_record opened;
    if (!state_record_open(key, record, &opened)) {
        self->is_in_doubt = true;
        return false;
    }
    if (span_equal(key, span_text("image"))) {
        wire_writer_clear(self->image);
        wire_write_raw(self->image, opened.value);
    } else if (span_equal(key, span_text(FILES_NAME))) {
        wire_writer_clear(&self->list);
        wire_write_raw(&self->list, opened.value);
    } else if (span_equal(key, span_text("current"))) {
        self->tree = span_equal(opened.value, span_text("kv2")) ? "kv2" : "kv";
    } else if (span_equal(key, span_text(RUNS_NAME)) && opened.value.size == RUNS_NOTE_BYTES) {
        self->has_note = true;
        self->runs_end = wire_get_u32(opened.value.data);
    }
    return true;
}

static bool count_record(void *count, struct span key, struct span record)
{
    struct state_record opened;
    const bool is_sound = state_record_open(key, record, &opened);
    *(uint64_t *)count += is_sound;
    return is_sound;
}

static void take(struct loading *self, struct span key, struct span value, bool is_sound)
{
    if (is_sound) {
        replay_put(self->replay, key, value);
        if (++self->sound % 100000 == 0)
            wire_say_fleeting("partition %" PRIu32 ": %" PRIu64 " pairs",
                              self->replay->founding.partition, self->sound);
    } else if (self->damaged++ < NAMED_MAX) {
        wire_write_key(self->damage, "the record of the key ", key);
        wire_write_text(self->damage, ", whose checksum does not fit\n");
    }
}

static bool take_pair(void *context, struct span key, struct span record)
{
    struct state_record opened = {0};
    const bool is_sound =
        key.size > 0 && key.size <= WIRE_KEY_BYTES_MAX && state_record_open(key, record, &opened);
    take(context, key, opened.value, is_sound);
    return is_sound;
}

/* A tombstone removes what an older file has put. */
static void take_sorted(void *context, const struct sorted_record *record)
{
    take(context, record->key, record->value, sorted_record_is_sound(record));
}

/* Newer runs come later in their table, so their pairs replace those of older ones. */
static bool take_of_run(void *context, struct span key, struct span record)
{
    const struct loading *self = context;
    if (key.size <= RUNS_NUMBER_BYTES || (self->has_note && runs_number_of(key) >= self->runs_end))
        return false;
    return take_pair(context, span_of(key.data + RUNS_NUMBER_BYTES, key.size - RUNS_NUMBER_BYTES),
                     record);
}

/* The other table is empty, or holds a part of a snapshot. */
static const char *guess_tree(const char *directory)
{
    uint64_t first = 0, second = 0;
    wreck_walk(directory, "kv", count_record, &first);
    wreck_walk(directory, "kv2", count_record, &second);
    return second > first ? "kv2" : "kv";
}

static uint64_t load_tree(struct loading *self, const char *directory)
{
    if (self->tree == NULL)
        self->tree = self->is_in_doubt ? guess_tree(directory) : "kv";
    uint64_t places = wreck_walk(directory, self->tree, take_pair, self);
    if (self->has_note || self->is_in_doubt)
        places += wreck_walk(directory, RUNS_NAME, take_of_run, self);
    return places;
}

/* If LMDB has no pairs, damage may have taken the list of sorted files. */
void wreck_load(const char *directory, struct replay *replay, struct wire_writer *image,
                struct wire_writer *damage)
{
    struct loading self = {.replay = replay, .image = image, .damage = damage};
    self.is_in_doubt |= wreck_walk(directory, "meta", take_meta, &self) > 0;
    uint64_t places = self.list.size == 0 ? load_tree(&self, directory) : 0;
    const bool is_sorted = self.sound == 0;
    if (is_sorted)
        places += wreck_files_walk(directory, wire_writer_span(&self.list), take_sorted, &self);
    if (is_sorted && self.list.size == 0 && self.sound > 0)
        wire_write_text(damage, "the list of its sorted files, so a deleted key may be back\n");
    wire_writer_free(&self.list);
    if (self.damaged > NAMED_MAX)
        wire_write_format(damage, "%" PRIu64 " more records whose checksums do not fit\n",
                          self.damaged - NAMED_MAX);
    if (places > 0)
        wire_write_format(damage, "the pages that cannot be read, at %" PRIu64 " place%s\n", places,
                          places == 1 ? "" : "s");
}
