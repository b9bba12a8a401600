/* Brings the state into memory after a start, while the replica serves. Thread: `main`. */
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "actors/os/clock.h"
#include "actors/storage/base_private.h"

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
    const uint64_t extent = database_extent(self->db.env);
    if (mdb_txn_begin(self->db.env, NULL, MDB_RDONLY, &txn) != 0)
        return;
    if (mdb_cursor_open(txn, self->db.tables[state_db_current(&self->db, txn)], &cursor) == 0) {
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
    if (self->files.is_state)
        return;
    pthread_mutex_lock(&self->common.view_lock);
    map_ahead(self);
    pthread_mutex_unlock(&self->common.view_lock);
}

/* --- the page cache --------------------------------------------------------------------------- */

/* Reading the last byte waits for the piece. Returns false at the end of the file. */
static bool read_piece(struct base_warming *self, int file)
{
    uint8_t last;
    for (int i = 0; i < PIECE_BYTES / ADVICE_BYTES; i++, self->offset += ADVICE_BYTES)
        posix_fadvise(file, (off_t)self->offset, ADVICE_BYTES, POSIX_FADV_WILLNEED);
    self->bytes += PIECE_BYTES;
    return pread(file, &last, 1, (off_t)self->offset - 1) == 1;
}

static void add_id(void *ids, uint64_t id)
{
    wire_write_raw(ids, span_of(&id, sizeof id));
}

/* It opens the files by itself, and so takes no lock: a thread that meets damage keeps its locks, and
 * relies on `main` to start the process again. First comes data.mdb, and then the sorted files that
 * were there at the start. Those that came later are in the cache already. */
static bool read_pieces(struct base *self)
{
    struct base_warming *warming = &self->warming;
    char name[FOLDER_NAME_BYTES] = "data.mdb";
    if (warming->bytes == 0)
        folder_list(&self->disk.folder, add_id, &warming->ids);
    const uint64_t *ids = (const void *)warming->ids.data;
    if (warming->file > 0)
        folder_name(ids[warming->file - 1], name);
    const int file = openat(self->disk.folder.directory, name, O_RDONLY | O_CLOEXEC);
    bool has_more = true;
    for (int i = 0; i < STEP_PIECES && has_more; i++)
        has_more = read_piece(warming, file);
    if (file >= 0)
        close(file);
    warming->offset = has_more ? warming->offset : 0;
    return has_more || warming->file++ < warming->ids.size / sizeof *ids;
}

/* A quarter of the memory is left to the process itself. data.mdb may have free pages, so only its
 * pairs have to fit. */
bool base_warm(struct base *self, uint64_t memory_bytes)
{
    const uint64_t room = memory_bytes / 4 * 3;
    const uint64_t bytes =
        atomic_load(self->files.is_state ? &self->files.file_bytes : &self->conversion.tree.pairs);
    const bool fits = bytes <= room && (self->files.is_state || self->warming.bytes < room);
    const bool has_more = fits && read_pieces(self);
    if (!has_more) {
        page_cache_set_short(&self->common.cache, !fits);
        wire_writer_free(&self->warming.ids);
        self->warming = (struct base_warming){0};
    }
    return has_more;
}
