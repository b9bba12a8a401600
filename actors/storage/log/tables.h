/* The log's tables in LMDB, in data.mdb of a replica's directory:
 *
 *     log     slot, 8 bytes big-endian -> slot record (wire/log/record.h)
 *     meta    "identity", "hard_state" -> their records; "topology" -> text; "journal" -> struct
 * wire_mark
 *
 * They change by whole transactions, each of which notes how many slots there are, the sum of their
 * checksums, and from where on the journal knows more (actors/storage/log/journal.h). So a process that opens
 * them can tell whether a slot is missing.
 *
 * A transaction of some megabytes takes several milliseconds, in which the next commits need not
 * wait: so a thread of its own can write it (tables_begin).
 *
 * Thread: one, the log's; what it handed to tables_begin it leaves alone until tables_end. */
#ifndef MADKV_ACTORS_TABLES_H
#define MADKV_ACTORS_TABLES_H

#include <lmdb.h>

#include "actors/storage/lmdb/compaction.h"
#include "wire/base/buf.h"
#include "wire/log/record.h"

/* Slots deleted in one transaction at the most: each costs some microseconds. */
#define TABLES_DELETES_MAX 4096

struct tables {
    MDB_env *env;                  /* open */
    size_t page_bytes;             /* LMDB's */
    MDB_dbi log;                   /* slots */
    MDB_dbi meta;                  /* everything else */
    struct compaction *compaction; /* of the file; it hears of each slot that is written */
    struct tables_writer *writer;  /* the thread; NULL: not needed so far */
    bool alone; /* there must not be one: tables_begin waits until it is asked for the result */
};

struct tables_record {
    wire_slot slot;
    uint8_t prefix[WIRE_SLOT_RECORD_PREFIX];
    struct buf *batch; /* one reference */
};

/* What one transaction makes of them. */
struct tables_change {
    struct tables_record *records; /* to be put, each slot once */
    size_t record_count;           /* how many */
    wire_slot highest;             /* that the tables have now */
    size_t delete_count;           /* of the lowest slots, that go */
    bool has_state;                /* there is a hard state to be put */
    struct wire_hard_state state;  /* that one */
    struct wire_mark mark;         /* as it is afterwards */
};

/* The key of a slot, in `bytes`: in LMDB's order of bytes slots are in order. */
#define TABLES_KEY_BYTES 8
MDB_val tables_key(wire_slot slot, uint8_t bytes[TABLES_KEY_BYTES]);
/* False: no slot has that key. */
bool tables_slot_of(const MDB_val *key, wire_slot *slot);

/* Whether a record of a table, by name, fits its checksum. Those of `meta` are checked by whoever
 * reads them. Also of the format before, where a value may be a place. */
bool tables_is_sound(const char *table, struct span key, struct span value);

/* The checksum that a record's prefix says, as `sum` of struct wire_mark adds it; never 0. */
uint64_t tables_checksum(const uint8_t prefix[WIRE_SLOT_RECORD_PREFIX]);

/* Small records of `meta`. get appends a copy to *out. 0 or a code of LMDB. */
int tables_get_meta(MDB_txn *txn, MDB_dbi meta, const char *name, struct wire_writer *out);
int tables_put_meta(MDB_txn *txn, MDB_dbi meta, const char *name, struct span bytes);
int tables_put_state(MDB_txn *txn, MDB_dbi meta, const struct wire_hard_state *state);
int tables_put_mark(MDB_txn *txn, MDB_dbi meta, const struct wire_mark *mark);

/* Makes the change durable. 0 or a code of LMDB; ENOSPC and MDB_MAP_FULL: nothing has changed. */
int tables_write(const struct tables *self, const struct tables_change *change);
/* Gives back what the change holds. */
void tables_change_free(struct tables_change *change);

/* Has it written beside whatever comes next; one at a time. The change must stay until it is done.
 */
void tables_begin(struct tables *self, const struct tables_change *change);
/* Whether that is done; `wait`: until it is. *code: as tables_write. */
bool tables_end(struct tables *self, bool wait, int *code);

/* Ends the thread; what is on its way is finished. */
void tables_close(struct tables *self);

#endif
