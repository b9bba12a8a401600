/* What the files of the store share: store.c (the log), store_queue.c (records that wait), store_change.c (how they get
 * into the tables), store_compact.c (how their file shrinks) and store_open.c (the directory, and whose it is). Only they and tests include it. */
#ifndef MADKV_ACTORS_STORE_PRIVATE_H
#define MADKV_ACTORS_STORE_PRIVATE_H

#include "actors/storage/log/journal.h"
#include "actors/storage/lmdb/lock.h"
#include "actors/storage/log/slots.h"
#include "actors/storage/log/store.h"
#include "actors/storage/log/tables.h"
#include "wire/cli/say.h"

/* A record that was put. It waits here until the tables have it. */
struct store_entry {
    struct smr_log_entry entry; /* owns its batch */
    bool damaged;               /* it was found so in the journal */
    struct slot_note before;    /* of its slot, before this record was noted */
    uint64_t end;               /* place in the journal behind its commit */
};

struct store {
    struct wire_identity identity; /* as it is durable */
    struct wire_marks marks;       /* likewise */
    struct smr_log memory;         /* without a directory: the log itself; else zero */
    char *path;                    /* the directory, NULL without one */
    int directory;                 /* its descriptor, -1 if none */
    int lock;                      /* descriptor of LOCK, locked; -1 if none */
    struct lock_past past;         /* how the process before this one ended */
    char *damage;                  /* why votes may be missing, if so: then only the identity was read; or NULL */

    struct tables tables;        /* in LMDB */
    MDB_txn *reader;             /* reset between reads, so that no old page is kept alive */
    struct wire_mark mark;       /* what the tables say of themselves */
    wire_slot tables_highest;    /* no slot in them is higher */
    struct tables_change change; /* on its way into them ... */
    bool is_changing;            /* ... if so */
    size_t changing_count;       /* so many of the first entries of the queue are in it */
    struct compaction compaction; /* of their file */
    struct journal journal;      /* commits that the tables do not have yet */

    struct slots slots;            /* all that have a durable record, and some that are cut and not deleted yet */
    wire_slot cut;                 /* slots up to it are gone for all who read; 0: none */
    uint64_t log_bytes;            /* that the others take on the disk */
    struct wire_hard_state state;  /* durable */
    bool has_state;                /* whether there is one: from the directory's birth on */

    struct store_entry *queue;          /* records that the tables do not have */
    size_t queue_count;                 /* how many */
    size_t queue_capacity;              /* room at queue */
    size_t held_count;                  /* of them, the first ones, that are durable in the journal */
    uint64_t queue_first;               /* number of the first one, among all there ever were */
    uint64_t held_bytes, queued_bytes;  /* of the batches of these, and of the others */
    struct wire_hard_state queued_state; /* put, not yet durable */
    bool state_queued;                  /* whether there is one */
    wire_slot queued_cut;               /* slots up to it are to go; 0: none */

    uint64_t reserve_bytes; /* see STORE_RESERVE_BYTES */
    uint64_t map_bytes;     /* see STORE_MAP_BYTES */
    uint64_t tail_bytes;      /* see store_config ... */
    uint64_t cut_bytes;       /* ... likewise */
    bool is_small;            /* likewise */
    bool allocates;           /* likewise */
    uint64_t allocated;       /* bytes that the tables' file has allocated and not used, after the last transaction */
    bool is_at_quota;         /* the file system refused it more, so its free bytes do not count */
    uint64_t state_spare;     /* bytes free in the state's file beyond what the next checkpoint needs */
    uint64_t checkpoint_need; /* bytes that it needs of the disk ... */
    bool fits_checkpoint;     /* ... and whether they were free when it was last looked at */
    bool is_oversized;      /* the tables' file was, when last looked at */
    bool low;               /* little room was left when last asked */
    uint64_t features;      /* that the log or the state uses: the identity needs their format */
    uint64_t room;          /* for the log, when last looked at */
    uint64_t room_used;     /* what was asked of it since */
    uint64_t unused[2];     /* bytes free in the tables' file after the last two transactions */
    _Atomic uint64_t spare; /* what counts of them as room for the log, with `allocated`, when last looked at */
    _Atomic uint8_t format; /* of the identity, at that time */

    struct wire_writer scratch; /* room to encode a commit in */
    uint64_t commit_count;      /* commits made durable */
    uint64_t short_commits;     /* of them, into the journal: by one flush */
    uint64_t change_count;      /* transactions that put records into the tables, or took some out */
    uint64_t replayed_count;    /* commits that were in the journal when it was opened */
    uint64_t put_count;         /* records in them */
    uint64_t put_bytes;         /* bytes of those records */
    uint64_t full_count;        /* commits refused for want of room */
    uint64_t damaged_count;     /* reads that found a damaged record */
    struct wire_say_gate gate;  /* for lines about them */
};

/* What an LMDB or errno code means to us. Anything that is not plainly "no such key" or "no room"
 * is WIRE_FAILED. */
enum wire_error store_error(int code);

/* What a commit that makes room, and the start of a process, may leave at least. */
uint64_t store_last_reserve(const struct store *self);

/* Bytes free on the directory's file system, with those that are allocated for the tables; UINT64_MAX if it does not say. */
uint64_t store_room(const struct store *self);

/* Begins the transaction `reader`; mdb_txn_reset ends it. 0 or a code of LMDB. */
int store_begin_reading(struct store *self);

/* --- store_queue.c ------------------------------------------------------------------------------ */

/* What a record of that size takes in the tables. */
uint32_t store_cost_of(const struct store *self, size_t record_bytes);
/* Notes a slot that the tables have. */
void store_note_slot(struct store *self, wire_slot slot, struct span record);
/* The i-th record in the queue is the newest of its slot, as from now on the notes say. */
void store_note_queued(struct store *self, size_t i);
/* As if the records from there on had not been noted. */
void store_forget_queued(struct store *self, size_t from);
/* The note of a slot whose newest record is the i-th one in the queue; NULL: it is not. */
struct slot_note *store_note_of(const struct store *self, size_t i);
/* The newest record of a slot, if it waits for the tables; else NULL. */
const struct store_entry *store_find_held(const struct store *self, const struct slot_note *note);
/* Slots up to `cut` are gone. Those that the tables have stay noted until they are deleted there. */
void store_note_cut(struct store *self, wire_slot cut);
/* The highest slot that is not cut; 0: there is none. */
wire_slot store_highest(const struct store *self);
/* The first records of the queue are in the tables, or are wanted no more. */
void store_drop_first(struct store *self, size_t count);

/* --- store_change.c ----------------------------------------------------------------------------- */

/* What brings the first `count` records of the queue into the tables, takes slots up to `cut` out of them, some
 * thousand at a time, and leaves the hard state there, if there is one. `mark.begin` is for the caller to set. */
struct tables_change store_prepare_change(const struct store *self, size_t count, wire_slot cut);
/* The tables have it. Takes the change, and drops so many records. */
void store_note_change(struct store *self, struct tables_change *change, size_t count);
/* Whether all of the queue could go into the tables at once, as far as room goes. */
bool store_fits_tables(const struct store *self);
/* Has the tables take over what waits, beside the next commits, if that is due. */
void store_begin_change(struct store *self);
/* Takes notice of that; `wait`: when it is done. 0, also if there is none or no room for it; else a code of LMDB. */
int store_end_change(struct store *self, bool wait);
/* Waits for it. Likewise. */
int store_settle(struct store *self);
/* See `allocates` in store_config. A small store keeps disk space only for changes of its identity, which cannot go into
 * the journal. Call it after the tables' file has changed. */
void store_allocate_ahead(struct store *self);
/* store_open.c: puts that identity in place of the own one, durably. 0 or a code of LMDB. */
int store_replace_identity(struct store *self, const struct wire_identity *identity);
/* Bytes that are free in the tables' file. */
uint64_t store_unused_bytes(struct store *self);

/* --- store_compact.c ---------------------------------------------------------------------------- */

/* As `compact` of smr/log.h. */
wire_time store_compact(void *store, wire_time now);
/* store_open.c: the environment's handler of failed assertions. */
void store_on_assertion(MDB_env *env, const char *text);

/* --- store.c ------------------------------------------------------------------------------------ */

/* Whether all that was put is durable. */
bool store_is_idle(const struct store *self);
/* Says that a commit failed, with that code of LMDB, and has the next process write the file anew. */
void store_note_failure(const struct store *self, int code);

/* Takes all commits out of a journal's ring that the tables do not know of; they stay in the journal. False: part of
 * them is damaged, and what was promised is not known. */
bool store_replay(struct store *self, struct span ring);

/* All slots are gone, durably, and the hard state is this one. */
void store_emptied(struct store *self, const struct wire_hard_state *state, const struct wire_mark *mark);

#endif
