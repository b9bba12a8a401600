#include "actors/storage/lmdb/runs.h"

#include <assert.h>
#include <string.h>

#include "actors/storage/lmdb/database.h"
#include "actors/storage/records/state_record.h"
#include "smr/machine.h"
#include "wire/kv/range.h"

enum { HASH_BYTES = 8 };

/* --- keys -------------------------------------------------------------------------------------- */

struct span runs_key(uint32_t run, struct span key, uint8_t room[WIRE_KEY_BYTES_MAX])
{
    assert(key.size <= RUNS_KEY_BYTES_MAX);
    for (int i = 0; i < RUNS_NUMBER_BYTES; i++)
        room[i] = (uint8_t)(run >> (8 * (RUNS_NUMBER_BYTES - 1 - i)));
    if (key.size > 0)
        memcpy(room + RUNS_NUMBER_BYTES, key.data, key.size);
    return span_of(room, RUNS_NUMBER_BYTES + key.size);
}

uint32_t runs_number_of(struct span stored_key)
{
    uint32_t run = 0;
    if (stored_key.size < RUNS_NUMBER_BYTES)
        return UINT32_MAX;
    for (int i = 0; i < RUNS_NUMBER_BYTES; i++)
        run = run << 8 | stored_key.data[i];
    return run;
}

static struct span without_number(struct span stored_key)
{
    return span_of(stored_key.data + RUNS_NUMBER_BYTES, stored_key.size - RUNS_NUMBER_BYTES);
}

struct span runs_hashed_key(struct span stored_key)
{
    return stored_key.size > RUNS_NUMBER_BYTES ? without_number(stored_key) : stored_key;
}

/* --- which runs there are ---------------------------------------------------------------------- */

struct span runs_note(const struct runs *self, uint8_t room[RUNS_NOTE_BYTES])
{
    wire_put_u32(room, self->end);
    wire_put_u64(room + 4, self->pairs);
    return span_of(room, RUNS_NOTE_BYTES);
}

static int read_note(struct runs *self, struct span record)
{
    if (record.size != HASH_BYTES + RUNS_NOTE_BYTES)
        return MDB_CORRUPTED;
    struct span note = span_of(record.data + HASH_BYTES, RUNS_NOTE_BYTES);
    self->first = self->end = wire_get_u32(note.data);
    self->pairs = wire_get_u64(note.data + 4);
    bool is_sound = smr_pair_hash(span_text(RUNS_NAME), note) == wire_get_u64(record.data);
    return is_sound ? 0 : MDB_CORRUPTED;
}

/* A merge leaves the oldest runs out of the new file, so the table itself says which is first. */
static int find_first(struct runs *self, MDB_txn *txn)
{
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val record;
    int code = mdb_cursor_open(txn, self->table, &cursor);
    if (code != 0)
        return code;
    code = mdb_cursor_get(cursor, &key, &record, MDB_FIRST);
    mdb_cursor_close(cursor);
    if (code != 0)
        return code == MDB_NOTFOUND ? 0 : code;
    self->first = runs_number_of(database_span(key));
    return self->first <= self->end && runs_count(self) <= RUNS_MAX ? 0 : MDB_CORRUPTED;
}

int runs_load(struct runs *self, MDB_txn *txn, MDB_dbi tree, MDB_dbi meta, const MDB_dbi *table)
{
    MDB_val name = database_val(span_text(RUNS_NAME));
    MDB_val record;
    *self = (struct runs){.tree = tree};
    int code = mdb_get(txn, meta, &name, &record);
    if (code != 0)
        return code == MDB_NOTFOUND ? 0 : code;
    self->table = *table;
    code = self->table == 0 ? MDB_CORRUPTED : read_note(self, database_span(record));
    return code == 0 ? find_first(self, txn) : code;
}

int runs_open(struct runs *self, MDB_txn *txn, MDB_dbi tree, MDB_dbi meta)
{
    MDB_dbi table = 0;
    int code = mdb_dbi_open(txn, RUNS_NAME, 0, &table);
    return code == 0 || code == MDB_NOTFOUND ? runs_load(self, txn, tree, meta, &table) : code;
}

/* --- one key ----------------------------------------------------------------------------------- */

/* A run's list is too large to be verified for each read. */
static bool is_sound(struct span stored_key, struct span record)
{
    if (stored_key.size <= RUNS_NUMBER_BYTES)
        return stored_key.size == RUNS_NUMBER_BYTES;
    return state_record_open(without_number(stored_key), record, &(struct state_record){0});
}

/* Behind a run comes the next one's list, or an unfinished run. */
static bool may_follow(const struct runs *self, uint32_t run, struct span stored_key)
{
    uint32_t found = runs_number_of(stored_key);
    return found == run ||
           (found == run + 1 && (found == self->end || stored_key.size == RUNS_NUMBER_BYTES));
}

/* A search for a damaged key ends beside its record, and a damaged index leads to keys that are out
 * of order. So a run lacks a key only if both neighbours are sound. Else an older value would pass
 * for the newest. */
static int find_in_run(const struct runs *self, MDB_cursor *cursor, struct span stored_key,
                       MDB_val *record)
{
    uint32_t run = runs_number_of(stored_key);
    MDB_val key = database_val(stored_key);
    int code = mdb_cursor_get(cursor, &key, record, MDB_SET_RANGE);
    int order = code == 0 ? span_compare(database_span(key), stored_key) : 1;
    if (order == 0 || (code != 0 && code != MDB_NOTFOUND))
        return code;
    if (code == 0 && (order < 0 || !may_follow(self, run, database_span(key)) ||
                      !is_sound(database_span(key), database_span(*record))))
        return MDB_CORRUPTED;
    code = mdb_cursor_get(cursor, &key, record, code == 0 ? MDB_PREV : MDB_LAST);
    if (code != 0)
        return code == MDB_NOTFOUND ? MDB_CORRUPTED : code;
    bool precedes = runs_number_of(database_span(key)) == run &&
                    span_compare(database_span(key), stored_key) < 0;
    return precedes && is_sound(database_span(key), database_span(*record)) ? MDB_NOTFOUND
                                                                            : MDB_CORRUPTED;
}

int runs_get(const struct runs *self, MDB_txn *txn, uint64_t candidates, struct span key,
             MDB_val *record)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    if (key.size == 0 || key.size > RUNS_KEY_BYTES_MAX)
        candidates = 0;
    for (uint32_t run = self->end; candidates != 0 && run-- > self->first;) {
        if ((candidates & runs_bit(run)) == 0)
            continue;
        MDB_cursor *cursor;
        int code = mdb_cursor_open(txn, self->table, &cursor);
        if (code != 0)
            return code;
        code = find_in_run(self, cursor, runs_key(run, key, room), record);
        mdb_cursor_close(cursor);
        if (code != MDB_NOTFOUND)
            return code;
    }
    MDB_val name = database_val(key);
    return self->tree == 0 ? MDB_NOTFOUND : mdb_get(txn, self->tree, &name, record);
}

/* --- all keys in order ------------------------------------------------------------------------- */

/* No checksum covers a run's number, and a damaged one must not hide the rest of the run. Behind a
 * run comes the list of the next one, or an unfinished run, which has no list and is the last. */
static int check_end_of_run(struct runs_source *source)
{
    if (runs_number_of(source->key) != source->rank)
        return MDB_CORRUPTED;
    if (source->key.size == RUNS_NUMBER_BYTES)
        return MDB_NOTFOUND;
    int code = mdb_cursor_get(source->cursor, &source->stored_key, &source->record, MDB_NEXT);
    if (code != 0)
        return code;
    struct span next = database_span(source->stored_key);
    bool is_unfinished = runs_number_of(next) == source->rank && next.size > RUNS_NUMBER_BYTES;
    return is_unfinished ? MDB_NOTFOUND : MDB_CORRUPTED;
}

/* Returns MDB_NOTFOUND at the end of the source. */
static int move(struct runs_source *source, MDB_cursor_op how)
{
    int code = mdb_cursor_get(source->cursor, &source->stored_key, &source->record, how);
    if (code != 0)
        return code;
    source->key = database_span(source->stored_key);
    if (source->rank == 0)
        return 0;
    if (runs_number_of(source->key) != source->rank - 1)
        return check_end_of_run(source);
    source->key = without_number(source->key);
    return 0;
}

static bool is_before(struct span key, struct span from, bool after)
{
    int order = span_compare(key, from);
    return order < 0 || (order == 0 && after);
}

/* The empty key of a run is its list of hashes. A long `from` is searched by its beginning. */
static int seek(struct runs_source *source, struct span from, bool after)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    struct span start = from;
    if (source->rank > 0) {
        start.size = from.size < RUNS_KEY_BYTES_MAX ? from.size : RUNS_KEY_BYTES_MAX;
        start = runs_key((uint32_t)(source->rank - 1), start, room);
    }
    source->stored_key = database_val(start);
    int code = move(source, start.size == 0 ? MDB_FIRST : MDB_SET_RANGE);
    if (code == 0 && is_before(source->key, from, after || from.size == 0))
        code = move(source, MDB_NEXT);
    if (code == 0) /* after an exact match LMDB may leave the key as it was given */
        code = move(source, MDB_GET_CURRENT);
    return code;
}

/* Each run begins with its list, so a step back never reaches another run's number. */
static int move_back(struct runs_source *source, MDB_cursor_op how)
{
    int code = mdb_cursor_get(source->cursor, &source->stored_key, &source->record, how);
    if (code != 0)
        return code == MDB_NOTFOUND && source->rank > 0 ? MDB_CORRUPTED : code;
    source->key = database_span(source->stored_key);
    if (source->rank == 0)
        return 0;
    if (runs_number_of(source->key) + UINT64_C(1) != source->rank)
        return MDB_CORRUPTED;
    source->key = without_number(source->key);
    return source->key.size == 0 ? MDB_NOTFOUND : 0;
}

/* Steps back from the first key that is too high, or else from the end of the source. */
static int seek_back(struct runs_source *source, struct span from, bool after)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    int code = seek(source, from, !after);
    if (code == MDB_NOTFOUND && source->rank > 0) {
        MDB_val next_run = database_val(runs_key((uint32_t)source->rank, span_of(NULL, 0), room));
        code = mdb_cursor_get(source->cursor, &next_run, &source->record, MDB_SET_RANGE);
    }
    if (code != 0 && code != MDB_NOTFOUND)
        return code;
    return move_back(source, code == 0 ? MDB_PREV : MDB_LAST);
}

/* Of equal keys the newest comes first. */
static bool comes_first(const struct runs_cursor *self, const struct runs_source *one,
                        const struct runs_source *other)
{
    int order = wire_scan_order(self->reverse, one->key, other->key);
    return order < 0 || (order == 0 && one->rank > other->rank);
}

static void sift_down(struct runs_cursor *self, size_t at)
{
    struct runs_source *heap = self->heap;
    for (size_t child; (child = 2 * at + 1) < self->count; at = child) {
        child += child + 1 < self->count && comes_first(self, &heap[child + 1], &heap[child]);
        if (!comes_first(self, &heap[child], &heap[at]))
            return;
        struct runs_source parent = heap[at];
        heap[at] = heap[child];
        heap[child] = parent;
    }
}

static int add_source(struct runs_cursor *self, MDB_txn *txn, MDB_dbi table, uint64_t rank,
                      struct span from, bool after)
{
    struct runs_source *source = &self->heap[self->count];
    source->rank = rank;
    int code = mdb_cursor_open(txn, table, &source->cursor);
    if (code != 0)
        return code;
    self->count++;
    code = (self->reverse ? seek_back : seek)(source, from, after);
    if (code != MDB_NOTFOUND)
        return code;
    mdb_cursor_close(self->heap[--self->count].cursor);
    return 0;
}

static int open_sources(struct runs_cursor *self, const struct runs *runs, MDB_txn *txn,
                        struct span from, bool after)
{
    assert(runs_count(runs) <= RUNS_MAX);
    self->count = 0;
    self->ahead = (struct read_ahead){0};
    int code = runs->tree == 0 ? 0 : add_source(self, txn, runs->tree, 0, from, after);
    for (uint32_t run = runs->first; code == 0 && run < runs->end; run++)
        code = add_source(self, txn, runs->table, (uint64_t)run + 1, from, after);
    if (code != 0)
        return code;
    for (size_t i = self->count / 2; i-- > 0;)
        sift_down(self, i);
    return self->count == 0 ? MDB_NOTFOUND : 0;
}

int runs_cursor_open(struct runs_cursor *self, const struct runs *runs, MDB_txn *txn,
                     struct span from, bool after)
{
    self->reverse = false;
    return open_sources(self, runs, txn, from, after);
}

int runs_cursor_open_reverse(struct runs_cursor *self, const struct runs *runs, MDB_txn *txn,
                             struct span from, bool after)
{
    self->reverse = true;
    return open_sources(self, runs, txn, from, after);
}

int runs_cursor_next(struct runs_cursor *self)
{
    struct runs_source *top = &self->heap[0];
    struct span passed = top->key;
    uint64_t rank;
    do {
        rank = top->rank;
        int code = self->reverse ? move_back(top, MDB_PREV) : move(top, MDB_NEXT);
        if (code == MDB_NOTFOUND) {
            mdb_cursor_close(top->cursor);
            *top = self->heap[--self->count];
        } else if (code != 0) {
            return code;
        } else {
            read_ahead_note(&self->ahead, top->record.mv_data);
        }
        sift_down(self, 0);
    } while (self->count > 0 && top->rank < rank && span_equal(top->key, passed));
    return self->count == 0 ? MDB_NOTFOUND : 0;
}

void runs_cursor_close(struct runs_cursor *self)
{
    while (self->count > 0)
        mdb_cursor_close(self->heap[--self->count].cursor);
}
