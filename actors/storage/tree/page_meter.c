#include "actors/storage/tree/page_meter.h"

#include "actors/storage/lmdb/database.h"

enum { NODE_BYTES = 16 }; /* about what LMDB adds to a record */

int page_meter_open(struct page_meter *self, MDB_txn *txn, MDB_dbi table)
{
    *self = (struct page_meter){.page_bytes = database_page_bytes(mdb_txn_env(txn))};
    self->code = mdb_cursor_open(txn, table, &self->cursor);
    return self->code;
}

static bool has_failed(const struct page_meter *self)
{
    return self->code != 0 && self->code != MDB_NOTFOUND;
}

int page_meter_close(struct page_meter *self)
{
    if (self->cursor != NULL)
        mdb_cursor_close(self->cursor);
    return has_failed(self) ? self->code : 0;
}

/* A large value has pages of its own, which stay as they are. */
static size_t bytes_in_leaf(const struct page_meter *self)
{
    size_t value_bytes = self->record.mv_size < self->page_bytes / 2 ? self->record.mv_size : 0;
    return NODE_BYTES + self->key.mv_size + value_bytes;
}

size_t page_meter_advance(struct page_meter *self, struct span key)
{
    size_t bytes = self->has_begun ? 0 : self->page_bytes;
    while (bytes < self->page_bytes && self->code == 0 &&
           span_compare(database_span(self->key), key) < 0) {
        bytes += bytes_in_leaf(self);
        self->code = mdb_cursor_get(self->cursor, &self->key, &self->record, MDB_NEXT);
    }
    if (bytes < self->page_bytes && self->code == 0)
        read_ahead_note(&self->ahead, self->key.mv_data); /* such close keys need most pages */
    if (bytes < self->page_bytes || has_failed(self))
        return bytes;
    self->has_begun = true;
    self->key = database_val(key);
    self->code = mdb_cursor_get(self->cursor, &self->key, &self->record, MDB_SET_RANGE);
    return self->page_bytes;
}
