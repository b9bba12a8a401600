/* What the files of this store (actors/storage/files/files.h) share. */
#ifndef MADKV_ACTORS_FILES_PRIVATE_H
#define MADKV_ACTORS_FILES_PRIVATE_H

#include "actors/storage/files/files.h"

enum { FILES_NO_CRASH = -1 }; /* of crash_before */

/* --- files_read.c: as in smr/base.h; the applier's calls hold read_lock ---------------------- */

struct buf *files_get(void *store, struct span key);
struct smr_weight files_weigh(void *store, struct span key);
void files_scan_except(void *store, struct span from, bool after, smr_base_skip *skip,
                       smr_base_visit *visit, void *context);
void files_scan_reverse(void *store, struct span from, bool after, smr_base_skip *skip,
                        smr_base_visit *visit, void *context);
bool files_scan_expiries(void *store, struct smr_expiry after, smr_expiry_visit *visit,
                         void *context);
void files_prefetch(void *store, const struct smr_lookup *lookups, size_t count);
struct buf *files_image(void *store);
void *files_view_open(void *store);
struct buf *files_view_image(void *view);
uint64_t files_view_pairs(void *view);
uint64_t files_view_bytes(void *view);
void files_view_scan(void *view, struct span from, bool after, smr_base_visit *visit,
                     void *context);
enum wire_error files_view_scan_expiries(void *view, struct smr_expiry after,
                                         smr_expiry_visit *visit, void *context);
bool files_view_is_dear(void *view);
bool files_view_starves(void *view);
void files_view_close(void *view);

/* --- files_write.c: likewise ------------------------------------------------------------------ */

extern const struct sorted_disk_ops files_sorted_disk_ops; /* for a struct files */

/* A file of the pairs is damaged. As `damaged` of files_disk.h. */
void files_damaged(const struct files *self);
/* Tells the other threads how large the files are now. */
void files_measure(struct files *self);

void files_begin(void *store);
void files_put(void *store, struct span key, struct span value);
enum wire_error files_commit(void *store, struct span image);
void files_stage(void *store, bool afresh);
enum wire_error files_stage_commit(void *store, struct span mark);
struct buf *files_staged(void *store);
enum wire_error files_install(void *store, struct span image);
void files_unstage(void *store);
wire_time files_step(void *store, wire_time now);

/* --- files_room.c: likewise ------------------------------------------------------------------- */

uint64_t files_need(void *store, size_t bytes, uint64_t *spare);
uint64_t files_free_bytes(void *store);
struct smr_base_size files_size(void *store, uint64_t live_bytes);
struct smr_base_space files_space(void *store, uint64_t bytes);
uint64_t files_reserve(void *store, uint64_t bytes);
/* Brings the reserve back to least_reserve. Returns false at a quota. */
bool files_refill_reserve(struct files *self);
void files_figures(const void *store, struct wire_writer *out);

#endif
