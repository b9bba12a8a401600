/* Gives disk space back while a replica serves. LMDB reuses the free pages of a file but never
 * shortens it, so a compaction copies the records into a new file, which replaces the old one.
 *
 * A file has up to three large tables and some small ones. The large ones are copied in short steps,
 * in the order of their keys, and the owner goes on writing to the old file between the steps. It
 * reports each key that it writes (compaction_note), and the next step copies that key again. The
 * last step adds the small tables, so both files then hold the same records.
 *
 * The old file stays complete until a rename replaces it with the flushed copy, and nothing is
 * written to the copy afterwards until the rename is durable. So a crash or power loss at any step
 * leaves one complete file. The next start removes an unfinished copy (database_drop_making).
 *
 * A compaction first allocates the disk space for its copy, so that replicas on one disk do not
 * count on the same space. It is abandoned, and tried again later, when the disk runs short or the
 * copy cannot be written. Damage in the old file goes to the owner, as a failed assertion does.
 *
 * Thread: the one that writes the file, outside of its transactions but for compaction_note. */
#ifndef MADKV_ACTORS_COMPACTION_H
#define MADKV_ACTORS_COMPACTION_H

#include <pthread.h>

#include "actors/storage/lmdb/database.h"
#include "wire/base/limits.h"
#include "wire/base/pack.h"
#include "wire/base/types.h"

/* A file must stay oversized for this long first, so that one that is about to fill again is not
 * compacted. */
#define COMPACTION_PATIENCE (3 * WIRE_SECOND)
/* After a copy was abandoned, the next one waits this much longer, or up to twice as much. */
#define COMPACTION_RETRY (10 * WIRE_SECOND)

/* The large tables of a file. */
enum compaction_table { COMPACTION_TREE, COMPACTION_RUNS, COMPACTION_EXPIRIES, COMPACTION_TABLES };

/* The file, as its owner sees it now. */
struct compaction_file {
    const char *directory;           /* of data.mdb */
    MDB_env **env;                   /* open; compaction_reopen replaces it ... */
    MDB_dbi *tables;                 /* ... and these handles of all its tables */
    const char *const *names;        /* of the tables */
    size_t count;                    /* how many tables */
    size_t large[COMPACTION_TABLES]; /* indexes of the large tables */
    size_t large_count;              /* how many of those there are */
    bool drops_large;                /* the copy gets them without their records */
    /* Verifies a record before it is copied. NULL: a damaged one is copied as it is. */
    bool (*is_sound)(const char *table, struct span key, struct span record);
    MDB_assert_func *failed; /* the environment's handler of failed assertions */
    size_t step_bytes;       /* copied by a step, besides what was written since the last one */
    uint64_t limit_bytes;    /* a larger file is oversized */
    uint64_t enough_bytes;   /* it is compacted only if the disk has so much free afterwards */
    uint64_t copy_bytes;     /* an upper estimate of the copy's size */
};

/* How far a table is copied. */
struct compaction_progress {
    bool has_begun;                  /* some of it is copied ... */
    uint8_t key[WIRE_KEY_BYTES_MAX]; /* ... up to this key; else the copy begins there */
    size_t key_size;                 /* bytes of that key */
    struct wire_writer changed;      /* keys up to there that were written since, as bins */
    size_t changed_done;             /* bytes of `changed` whose keys are copied again already */
};

/* Zero-initialised: none is under way. */
struct compaction {
    MDB_env *copy;         /* the new file; NULL: none is under way */
    const char *directory; /* of the old file, while one is under way */
    struct compaction_progress large[COMPACTION_TABLES];
    uint64_t behind_bytes; /* bytes written to later keys since the last step */
    wire_time begin_at;    /* of the next compaction; 0: the file is not oversized */
    wire_time next_at;     /* when to call compaction_step again */
    bool said_wait;        /* the log says that the copy does not fit on the disk */
    int old_file;          /* descriptor that keeps the replaced file's blocks */
    pthread_t closer;      /* closes it, since that can take seconds ... */
    bool has_closer;       /* ... and has to be joined */
};

/* Begins a compaction if one is due, and copies some more. True: the copy has caught up, and
 * compaction_replace may follow before the next write. Sets `next_at`. */
bool compaction_step(struct compaction *self, const struct compaction_file *file, wire_time now);

/* Call it instead of compaction_step if no compaction is under way and the file is not oversized.
 * Returns `next_at`. */
wire_time compaction_rest(struct compaction *self, wire_time now);

/* Reports that a transaction puts a value of that size into a large table, or removes the key
 * (size 0). It does no harm if that transaction is aborted. */
void compaction_note(struct compaction *self, enum compaction_table table, struct span key,
                     size_t value_bytes);

/* Completes the copy and renames it over the old file, which may still be read meanwhile. True:
 * call compaction_reopen before the next write. False: the copy was abandoned. Ends the process if
 * it cannot tell which file the disk holds. */
bool compaction_replace(struct compaction *self, const struct compaction_file *file, wire_time now);

/* Closes the old file, in which no transaction may be open, and opens the new one. Ends the process
 * if that fails. */
void compaction_reopen(struct compaction *self, const struct compaction_file *file);
/* Call it after compaction_reopen, while the old file's free pages still count as room. On a nearly
 * full disk it waits until that file's blocks are free, so that no write is refused in between. */
void compaction_wait_for_space(struct compaction *self, const struct compaction_file *file);

/* Removes the copy, if there is one. */
void compaction_abandon(struct compaction *self);
/* Abandons the copy and joins the closer. Call it before the owner closes its file for good. */
void compaction_end(struct compaction *self);

#endif
