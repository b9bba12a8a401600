/* Brings the state into memory after a start, while the replica serves. Thread: `main`. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "actors/os/clock.h"
#include "actors/storage/base_private.h"
#include "wire/cli/memory.h"

#define MAP_STEP_BYTES ((ptrdiff_t)4 << 20)
#define MAP_AHEAD_LIMIT (200 * WIRE_MS)

enum {
    ADVICE_BYTES = 128 * 1024, /* the kernel may ignore what one call asks for beyond this */
    PIECE_BYTES = 1024 * 1024, /* a client's read may have to wait behind one piece */
    STEP_PIECES = 16,          /* of one call of base_warm */
};

/* --- the memory map --------------------------------------------------------------------------- */

/* Goes from one place in the map in steps, until it leaves the map or the time is over. */
static void populate(const uint8_t *from, ptrdiff_t step, uint64_t bytes, wire_time end)
{
    for (uint64_t done = 0; done < bytes && clock_now() < end; done += MAP_STEP_BYTES) {
        read_ahead_value(span_of(from, MAP_STEP_BYTES));
        if (madvise((void *)from, MAP_STEP_BYTES, MADV_POPULATE_READ) != 0)
            return;
        from += step;
    }
}

/* LMDB does not say where its map is, but each value that it returns lies in it. So this goes from
 * one value to both sides. */
static void map_ahead(const struct base *self)
{
    MDB_txn *txn;
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val record;
    const wire_time end = clock_now() + MAP_AHEAD_LIMIT;
    const uint64_t extent = database_extent(self->env);
    if (mdb_txn_begin(self->env, NULL, MDB_RDONLY, &txn) != 0)
        return;
    if (mdb_cursor_open(txn, self->tables[base_current(self, txn)], &cursor) == 0) {
        if (mdb_cursor_get(cursor, &key, &record, MDB_FIRST) == 0) {
            const uint8_t *at = record.mv_data;
            at -= (uintptr_t)at % MAP_STEP_BYTES;
            populate(at, MAP_STEP_BYTES, extent, end);
            populate(at - MAP_STEP_BYTES, -MAP_STEP_BYTES, extent, end);
        }
        mdb_cursor_close(cursor);
    }
    mdb_txn_abort(txn);
}

void base_map_ahead(struct base *self)
{
    pthread_mutex_lock(&self->view_lock);
    map_ahead(self);
    pthread_mutex_unlock(&self->view_lock);
}

/* --- the page cache --------------------------------------------------------------------------- */

/* Reading the last byte waits for the piece. Returns false at the end of the file. */
static bool read_piece(struct base *self, int file)
{
    uint8_t last;
    for (int i = 0; i < PIECE_BYTES / ADVICE_BYTES; i++, self->warmed_bytes += ADVICE_BYTES)
        posix_fadvise(file, (off_t)self->warmed_bytes, ADVICE_BYTES, POSIX_FADV_WILLNEED);
    return self->warmed_bytes < atomic_load(&self->extent) &&
           pread(file, &last, 1, (off_t)self->warmed_bytes - 1) == 1;
}

/* It opens the file by itself, and so takes no lock: a thread that meets damage keeps its locks, and
 * relies on `main` to start the process again. */
static bool read_pieces(struct base *self)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/data.mdb", self->path);
    const int file = open(path, O_RDONLY | O_CLOEXEC);
    bool has_more = file >= 0;
    for (int i = 0; i < STEP_PIECES && has_more; i++)
        has_more = read_piece(self, file);
    if (file >= 0)
        close(file);
    return has_more;
}

/* A quarter of the memory is left to the process itself. A file may have free pages, so only its
 * pairs have to fit. */
bool base_warm(struct base *self)
{
    const uint64_t room = memory_limit() / 4 * 3;
    const bool fits = atomic_load(&self->pairs) <= room && self->warmed_bytes < room;
    const bool has_more = fits && read_pieces(self);
    if (!has_more)
        page_cache_set_short(&self->cache, !fits);
    return has_more;
}
