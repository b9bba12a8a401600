/* The base on a disk (smr/base.h): the keys, values and image of the last checkpoint of a replica. It has an LMDB
 * environment of its own, so that a checkpoint never delays the log.
 *
 * Once the directory has WIRE_RECORD_FORMAT_SORTED, the pairs move into sorted files (actors/storage/files/files.h), and
 * LMDB keeps only the image and the list of those files. Until then they are in LMDB's tables.
 *
 *     <backer_path>/state/data.mdb
 *         meta     "image"   -> [hash u64][image]
 *                  "files"   -> [hash u64][list of sorted files]; with it, nothing below counts
 *                  "current" -> [hash u64]["kv2"]; without it kv is
 *                  "mark"    -> [hash u64][mark of what is staged]
 *         kv, kv2  user's key -> [hash u64][value]
 *         runs     recent checkpoints of a large state (actors/storage/lmdb/runs.h)
 *         expiries the keys with a TTL, by time (actors/storage/tree/expiry_runs.h)
 *
 * One of the two tables of pairs is the base; in the other one a snapshot is staged. To install it is to
 * change one word, in the transaction that also writes its image; the table that was the base is emptied
 * in another one. A table that is neither the base nor marked is emptied when it is opened.
 *
 * The hash is of the value, seeded with the key's, so that a value under a wrong key is noticed too. It
 * is checked whenever the value is read. A long value has a second hash, of its head (actors/storage/records/state_record.h).
 * A checkpoint takes effect with one synchronous write transaction.
 *
 * A record that does not fit its hash, an error of LMDB's that says that the file makes no sense, a failed
 * assertion of LMDB's, and a comparison that does not fit (smr/snapshot/scrub.h) are damage, and nothing more is read
 * from the state. One line says what was found, the whole state is set aside (actors/storage/directory/aside.h), and the
 * process starts again without one, as after a crash: the log and the peers restore it. It is not repaired
 * in place: nobody knows what else is wrong with the file. A replica alone in its group has no peer to
 * restore it, so the line says what to do, and the process ends.
 *
 * LMDB has no checksums for its index. A bit that flips there may hide a pair of its tables until the next comparison, or
 * end the process in the middle of a read; the process after that reads the file through a child first
 * (actors/storage/lmdb/lock.h, actors/storage/lmdb/database.h).
 *
 * A view of those tables is a read transaction of its own: pages that are freed while it is open cannot be used again.
 *
 * A file that is far larger than its live data is compacted (actors/storage/lmdb/compaction.h). The
 * copy replaces it once no view is open.
 *
 * Threads: the applier reads, the checkpointer writes, the streamer views; open and close in `main`. */
#ifndef MADKV_ACTORS_BASE_H
#define MADKV_ACTORS_BASE_H

#include "actors/storage/log/store.h"
#include "smr/base.h"

struct base;

/* Opens or makes `directory`/state; the directory must be locked already (store_open). On an error
 * *problem holds one line. WIRE_DAMAGED: it may be set aside. */
enum wire_error base_open(const char *directory, struct base **base,
                          char problem[STORE_PROBLEM_BYTES]);
/* What the log beside it has in its own file (store_spare) need not be left to it on the disk. Call it before other
 * threads use the base. */
void base_set_log_spare(struct base *base, const _Atomic uint64_t *spare);
/* Runs, the expiry index and hashes of heads are written only while this format (store_format) keeps older
 * programs out. Call it likewise. */
void base_set_format(struct base *base, const _Atomic uint8_t *format);
/* expiry_of is as in struct smr_machine_ops. A base without it is never converted. Call it likewise. */
void base_set_expiry_of(struct base *base, uint64_t (*expiry_of)(struct span head));
/* Whether a record of the state's file fits its hash. table: its name; NULL: the key is a pair's own. */
bool base_is_sound(const char *table, struct span key, struct span record);
/* From now on damage that is met is set aside, and then this is called, by whichever thread met it; it
 * never returns. Without it the process ends. */
void base_on_damage(void (*start_again)(void));
/* Has the memory map show what the system has of LMDB's pairs in its cache, in large steps: each page that is first looked
 * at by itself stops the applier for longer. To be called while others work; it ends after a fifth of a second. */
void base_map_ahead(struct base *self);
/* Reads the next few megabytes of the state into the page cache, if the state fits so much memory. Returns false once
 * nothing is left to read. Others may work meanwhile. */
bool base_warm(struct base *self, uint64_t memory_bytes);
/* As the interface; good until base_close. */
const struct smr_base *base_interface(const struct base *base);
void base_close(struct base **base);

#endif
