/* What the files of the tree (actors/storage/tree/tree.h) share. */
#ifndef MADKV_ACTORS_TREE_PRIVATE_H
#define MADKV_ACTORS_TREE_PRIVATE_H

#include "actors/storage/tree/tree.h"

/* --- tree_read.c: as smr/base.h says; the applier's calls hold read_lock ----------------------- */

/* Returns the table of the state's pairs, and the runs above it, as that transaction sees them. */
struct runs tree_runs(const struct tree *self, MDB_txn *txn);

struct buf *tree_get(void *tree, struct span key);
struct smr_weight tree_weigh(void *tree, struct span key);
void tree_prefetch(void *tree, const struct smr_lookup *lookups, size_t count);
bool tree_scan_expiries(void *tree, struct smr_expiry after, smr_expiry_visit *visit,
                        void *context);
void tree_scan_reverse(void *tree, struct span from, bool after, smr_base_skip *skip,
                       smr_base_visit *visit, void *context);
void tree_scan_except(void *tree, struct span from, bool after, smr_base_skip *skip,
                      smr_base_visit *visit, void *context);
void *tree_view_open(void *tree);
struct buf *tree_view_image(void *self);
uint64_t tree_view_pairs(void *self);
uint64_t tree_view_bytes(void *self);
void tree_view_scan(void *self, struct span from, bool after, smr_base_visit *visit, void *context);
enum wire_error tree_view_scan_expiries(void *self, struct smr_expiry after,
                                        smr_expiry_visit *visit, void *context);
bool tree_view_is_dear(void *self);
bool tree_view_starves(void *self);
void tree_view_close(void *self);

/* --- tree_write.c: likewise ------------------------------------------------------------------- */

uint64_t tree_need(void *tree, size_t bytes, uint64_t *spare);
uint64_t tree_free_bytes(void *tree);
void tree_begin(void *tree);
void tree_put(void *tree, struct span key, struct span value);
enum wire_error tree_commit(void *tree, struct span image);
void tree_stage(void *tree, bool afresh);
enum wire_error tree_stage_commit(void *tree, struct span mark);
struct buf *tree_staged(void *tree);
void tree_unstage(void *tree);
enum wire_error tree_install(void *tree, struct span image);

/* Begins a transaction. staged: it changes the table that is not the state. */
void tree_begin_writing(struct tree *self, bool staged);
/* Commits the open transaction and begins the next one, unless `code` is an error then. */
void tree_commit_part(struct tree *self);
/* Makes the tables up to `last` that are missing. That commits the transaction, and begins the next. */
void tree_make_tables(struct tree *self, enum table last);
/* leaf_bytes: as of base_room_note_change. */
void tree_put_in_tree(struct tree *self, struct span key, struct span value, size_t leaf_bytes);
/* Returns the sizes that base_room_need asks for. Any thread. */
struct base_room_file tree_sizes(const struct tree *self);
/* Empties the staging table if a crash left pairs of an install or a refused snapshot in it. */
void tree_sweep(struct tree *self);

/* --- tree_runs.c ------------------------------------------------------------------------------ */

void tree_announce(void *tree, uint64_t pairs, uint64_t bytes);
/* Fills the filter from the file. */
void tree_fill_filter(struct tree *self, MDB_txn *txn);

/* Call these within a transaction. Errors go to `code`. */

/* Deletes what a crash or a full disk has left of a run. */
void tree_drop_unfinished(struct tree *self);
/* Takes a change while run.is_open. */
void tree_collect(struct tree *self, struct span key, struct span value);
/* Writes those changes; the image has to follow. Returns about how many bytes went into the run. */
uint64_t tree_write_collected(struct tree *self);

/* --- tree_merge.c ------------------------------------------------------------------------------ */

/* Returns the set of runs that may have the key. */
uint64_t tree_runs_with(const struct tree *self, struct span key);
/* Call these within a transaction. They return how many records they have deleted from the runs.
 * The first is for each key that changes in the tree. The second changes nothing for readers. */
unsigned tree_remove_from_runs(struct tree *self, struct span key);
unsigned tree_move_to_tree(struct tree *self, struct span key);
/* A checkpoint had to delete so many records from the runs. */
void tree_merge_note_copies(struct tree *self, unsigned copies);

/* Call these between transactions. */

/* A checkpoint has added a run of so many bytes. */
void tree_merge_note_run(struct tree *self, uint64_t bytes);
void tree_merge_pay_debt(struct tree *self);
bool tree_merge_is_due(struct tree *self);
/* There must be a run. Returns false if the disk had no room. */
bool tree_merge_step(struct tree *self);

/* --- expiry_write.c ---------------------------------------------------------------------------- */

void tree_announce_expiries(void *tree, const struct smr_expiry_changes *changes);
/* time_of may be NULL. */
void tree_lose_expiries(void *tree, uint64_t (*time_of)(struct span head));
/* Call it in the transaction that writes the image. Without announced changes it drops the index. */
void tree_expiry_write(struct tree *self);
/* Call it between transactions. Returns false if no step was due, or the disk had no room. */
bool tree_expiry_step(struct tree *self);
/* Sets `expiry` from the file. */
void tree_expiry_measure(struct tree *self, MDB_txn *txn);

/* --- tree_compact.c ---------------------------------------------------------------------------- */

/* These three are as in struct smr_compaction_ops. */
struct smr_base_size tree_size(void *tree, uint64_t live_bytes);
wire_time tree_step(void *tree, wire_time now);
void tree_figures(const void *tree, struct wire_writer *out);
/* Notes how large the file and its tables are now. Call it after each transaction that writes. */
void tree_measure(struct tree *self);

/* --- tree_space.c ------------------------------------------------------------------------------ */

/* These two are as in struct smr_compaction_ops; the first needs read_lock. */
uint64_t tree_reserve(void *tree, uint64_t bytes);
struct smr_base_space tree_space(void *tree, uint64_t bytes);
/* Notes how much of the disk the file has allocated, and may still take. */
void tree_note_allocated(struct tree *self);
/* Returns true if the file can grow so little that its free pages matter. */
bool tree_is_short(const struct tree *self);
/* Measures which values fit into the file's free pages, if the disk is short and they have changed.
 * Call it between transactions. */
void tree_measure_gaps(struct tree *self);

#endif
