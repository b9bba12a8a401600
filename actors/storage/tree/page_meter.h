/* Estimates how many bytes of pages a transaction rewrites if it changes some keys of a table.
 *
 * LMDB tells neither which page holds a key nor how many pages a transaction has changed. So the
 * meter walks from one key to the next. The records between them share the rewritten pages, and a
 * longer distance costs one page. Thread: that of the transaction. */
#ifndef MADKV_ACTORS_PAGE_METER_H
#define MADKV_ACTORS_PAGE_METER_H

#include <lmdb.h>

#include "actors/storage/records/read_ahead.h"
#include "wire/base/span.h"

struct page_meter {
    MDB_cursor *cursor;
    size_t page_bytes;
    bool has_begun;          /* the cursor is behind the last key */
    int code;                /* LMDB's result of the cursor's last move */
    MDB_val key;             /* the key at the cursor, if `code` is 0 */
    MDB_val record;          /* the record at the cursor, if `code` is 0 */
    struct read_ahead ahead; /* for the cursor */
};

/* The table must not change until the meter is closed. Both return 0 or a code of LMDB: the
 * second one the first error that the meter met. Close it in any case. */
int page_meter_open(struct page_meter *self, MDB_txn *txn, MDB_dbi table);
int page_meter_close(struct page_meter *self);

/* Returns the bytes that a change of this key adds, without its new value. Keys must ascend. */
size_t page_meter_advance(struct page_meter *self, struct span key);

#endif
