/* The directory of a replica (`backer_path`): whose it is, and the durable log in it.
 *
 *     LOCK       says who serves the directory, and how the last process ended (actors/storage/lmdb/lock.h)
 *     journal    the last commits (actors/storage/log/journal.h)
 *     data.mdb   LMDB: slots, hard state and identity (actors/storage/log/tables.h)
 *     lock.mdb   LMDB's own
 *
 * All that was put since the last commit becomes durable at once, or nothing of it. A transaction of LMDB writes six
 * pages or more, in as many places, and flushes twice. So a commit goes into the journal first, with one write and one
 * flush, and its records wait in memory. When there are enough of them, one transaction puts them into the tables, beside
 * the next commits. A commit that is large itself goes into the tables at once. At the start of a process the records
 * in the journal wait again.
 *
 * Which slots there are is kept in memory (actors/storage/log/slots.h), and the tables say how many they hold. So a slot that was
 * lost, while the process runs or between two, is known to be lost.
 *
 * Opening commits a new start of the process before anything is served. That record is not only a
 * count: it makes LMDB write a new durable meta page above data that was already synced, so that
 * nothing which an earlier, failed commit left in the page cache alone is ever relied on.
 *
 * Without a path the same interface is served from memory (smr/memory/memory_log.h).
 *
 * Thread: one at a time. `main` opens it, then the acceptor's thread uses it until that thread was
 * joined, then `main` closes it. Never opened twice in a process, never used across a fork. */
#ifndef MADKV_ACTORS_STORE_H
#define MADKV_ACTORS_STORE_H

#include "actors/storage/common/space.h"
#include "actors/storage/lmdb/lock.h"
#include "smr/log.h"

/* Address space and sparse file size set aside for the log; its growth past it is WIRE_FULL. */
#define STORE_MAP_BYTES ((uint64_t)64 << 30)
/* Of the journal. An eighth of it is mostly written into the tables by one transaction: the flush of a larger one holds
 * the next commits up. The rest is for what comes meanwhile. */
#define STORE_JOURNAL_BYTES ((size_t)4 << 20)
#define STORE_PROBLEM_BYTES 1024 /* room for what store_open has to say */

struct store_config {
    const char *path; /* the directory, made if it does not exist; NULL: memory only */
    /* Who opens it. group and replica must be those of the directory; so must replica_count; so
     * must cluster and topology where both sides know them (not 0). A new directory takes all of it
     * but birth and start. */
    struct wire_identity self;
    const char *topology;   /* the topology in words, kept in a new directory; NULL: none */
    /* Called once it is known that the directory is this replica's, before it is converted and its start is counted: the
     * last moment for a refusal that leaves it as it was. May end the process. NULL: there is nothing to check. */
    void (*check)(void *context, const struct wire_identity *found);
    void *check_context;    /* its first argument */
    bool checks_size;       /* it judges another number of replicas, if the directory knows its cluster */
    uint64_t map_bytes;     /* 0: STORE_MAP_BYTES */
    uint64_t reserve_bytes; /* 0: STORE_RESERVE_BYTES */
    size_t journal_bytes;   /* of a new directory; 0: STORE_JOURNAL_BYTES */
    uint64_t tail_bytes;    /* of slots that the log may keep behind a checkpoint */
    uint64_t cut_bytes;     /* of slots between two checkpoints; 0: not known, and the file is never compacted */
    /* All its commits are small and may repair a full cluster, as those of managers are. It never says that room is low,
     * and commits go into the journal, whose space is allocated already, however full the disk is. */
    bool is_small;
    /* Its file allocates STORE_LOW_BYTES in advance, so that deletes and votes go on if another program fills the disk. */
    bool allocates;
    bool alone;             /* it must not start a thread: for tests that end it at any moment */
};

struct store;

/* WIRE_OK: *store is open, its start is durable and one higher than ever before. Or store_damage tells why it is not.
 * WIRE_IN_USE: another process serves the directory. WIRE_IDENTITY: it belongs to another replica
 * or cluster. WIRE_USAGE: it was founded with another topology or replication factor. WIRE_DAMAGED:
 * its identity cannot be read. WIRE_FULL: no room. WIRE_FAILED: anything else. On all of those
 * *store is untouched, the directory's content too, and `problem` holds one line: what is wrong,
 * what to do. */
enum wire_error store_open(const struct store_config *config, struct store **store,
                           char problem[STORE_PROBLEM_BYTES]);

/* Why votes may be missing, as a file is damaged or lacks slots; NULL if none are. If some may be, nothing was written,
 * loading the log says that it is damaged, and all that is left to do is to close the store, and to remove its files if
 * they may go. Whose it is, is known. */
const char *store_damage(const struct store *self);

/* How the process before this one ended; good until the store is closed. */
const struct lock_past *store_past(const struct store *self);

/* Whose directory it is; good until the next put. */
const struct wire_identity *store_identity(const struct store *self);
/* Bytes in the log's own file that it can use before it needs more of the disk. Any thread may read them. */
const _Atomic uint64_t *store_spare(const struct store *self);
/* The record format that the durable identity demands of programs, some moments ago. Likewise. */
const _Atomic uint8_t *store_format(const struct store *self);

/* Replaces the identity, durably. WIRE_OK, WIRE_FULL or WIRE_FAILED; said on stderr if not OK. */
enum wire_error store_put_identity(struct store *self, const struct wire_identity *identity);

/* Takes all slots and the hard state out of the log and replaces the identity, in one transaction: the
 * directory is as if it had just been made, but that it is known whose it is. Answers as
 * store_put_identity does. Nothing may be queued. */
enum wire_error store_wipe(struct store *self, const struct wire_identity *identity);

/* The log; good until the store is closed. Its close() does nothing: the store owns it. */
struct smr_log store_log(struct store *self);

/* Appends the log's figures. `self` is a struct store. */
void store_figures(const void *self, struct wire_writer *out);

/* Closes it and lets the directory go; *store becomes NULL. NULL is ignored. */
void store_close(struct store **store);

#endif
