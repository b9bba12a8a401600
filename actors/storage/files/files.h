/* The base in sorted files (actors/storage/base.h), and the way there from LMDB's tree.
 *
 * switch.c sends each call of the interface to the kind of state that the replica has. For sorted
 * files, files_read.c reads, files_write.c writes, and files_room.c counts disk space. conversion.c turns
 * one kind into the other. They only carry out what actors/storage/sorted/ decides. */
#ifndef MADKV_ACTORS_FILES_H
#define MADKV_ACTORS_FILES_H

#include "actors/storage/files/folder.h"
#include "actors/storage/sorted/sorted.h"
#include "smr/base.h"

#define FILES_NAME "files" /* of the list's record in the table `meta` */

struct base;

enum conversion_phase {
    CONVERSION_NONE,      /* it has not begun, or has ended */
    CONVERSION_NO_ROOM,   /* it waits for disk space */
    CONVERSION_COPYING,   /* the files have the pairs up to a key */
    CONVERSION_COMPARING, /* they have all, and equal the tree up to a key */
    CONVERSION_SWITCHING, /* their list is about to be stored */
};

struct conversion {
    _Atomic enum conversion_phase phase;
    struct sorted_key passed;     /* that key */
    _Atomic uint64_t done_pairs;  /* copied and compared so far ... */
    _Atomic uint64_t total_pairs; /* ... of about so many */
    _Atomic uint64_t need_bytes;  /* of disk space that it lacks, or else needs */
    unsigned failures;            /* so far, up to a limit */
    wire_time retry_at;           /* it does not begin earlier */
};

struct files {
    struct folder folder;  /* first, so that the disk's functions can take either */
    struct base *base;     /* that it is a part of */
    struct sorted *sorted; /* NULL until a conversion begins */
    struct sorted_sizes sizes;
    /* The base's read_lock guards the next six. */
    struct sorted_list *current;    /* what readers see */
    struct sorted_list *committing; /* what LMDB may hold already, or NULL */
    struct sorted_waste waste;      /* of the applier's scans */
    unsigned short_reads;           /* the applier's writes and scans while memory was short */
    bool lacks_inodes;              /* the applier has logged that */
    uint64_t reserved_for;          /* the most bytes that the applier has asked the reserve for */
    /* The applier tells the checkpointer. */
    _Atomic uint64_t least_reserve; /* what accepted writes, deletes and merges need reserved */
    /* The checkpointer's own. */
    uint64_t pairs;                            /* as announced for the next checkpoint */
    uint64_t bytes;                            /* likewise */
    const struct smr_expiry_changes *expiries; /* likewise, or NULL */
    int crash_before;                          /* an enum crash_point of the next commit, or -1 */
    uint64_t dead_seen;                        /* waste.dead at the last step */
    wire_time busy_until;                      /* steps look for waste often until then */
    bool has_tree;                             /* base_leave_tree is still due */
    struct conversion conversion;
    /* What the checkpointer tells other threads. */
    _Atomic uint64_t runs;         /* of the pairs, ... */
    _Atomic uint64_t record_bytes; /* ... the bytes of their records ... */
    _Atomic uint64_t live_bytes;   /* ... and of those that count */
    _Atomic uint64_t index_bytes;  /* of the expiry index's records */
    _Atomic uint64_t file_count;   /* this and the next five as in struct sorted_figures */
    _Atomic uint64_t file_bytes;
    _Atomic uint64_t merged_bytes;
    _Atomic uint64_t debt_bytes;
    _Atomic uint64_t merge_room;
    atomic_bool is_merging;
    atomic_bool is_viewed; /* a view of the files is open */
};

/* --- switch.c --------------------------------------------------------------------------------- */

extern const struct smr_base_ops base_switch_ops;

/* --- files_read.c: as in smr/base.h, for a struct base; the applier's calls hold read_lock ------ */

struct buf *files_get(void *base, struct span key);
struct smr_weight files_weigh(void *base, struct span key);
void files_scan_except(void *base, struct span from, bool after, smr_base_skip *skip,
                       smr_base_visit *visit, void *context);
void files_scan_reverse(void *base, struct span from, bool after, smr_base_skip *skip,
                        smr_base_visit *visit, void *context);
bool files_scan_expiries(void *base, struct smr_expiry after, smr_expiry_visit *visit,
                         void *context);
/* Waits for the disk as a lookup would. Any thread, while the applier holds read_lock. */
void files_touch(struct base *self, struct smr_lookup lookup);
void *files_view_open(void *base);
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

/* stored: the list in LMDB, or NULL. Removes the files that it does not name. Returns 0 or a code of
 * LMDB; then the base's `problem` may say more. Call files_close in any case. */
int files_open(struct base *self, const struct buf *stored, bool has_image);
void files_close(struct base *self);
/* Makes `sorted`, as sorted_open does. */
enum wire_error files_open_sorted(struct base *self, struct span stored, uint64_t *file_id);
/* A file of the pairs is damaged. */
_Noreturn void files_damaged(const struct base *self);
/* Tells the other threads how large the files are now. */
void files_measure(struct base *self);

void files_begin(void *base);
void files_put(void *base, struct span key, struct span value);
enum wire_error files_commit(void *base, struct span image);
void files_stage(void *base, bool afresh);
enum wire_error files_stage_commit(void *base, struct span mark);
struct buf *files_staged(void *base);
enum wire_error files_install(void *base, struct span image);
void files_unstage(void *base);
wire_time files_step(void *base, wire_time now);

/* --- files_room.c: likewise ------------------------------------------------------------------- */

/* As `room` of struct sorted_disk_ops. */
uint64_t files_room_for(const struct base *self, enum sorted_need need);
uint64_t files_need(void *base, size_t bytes, uint64_t *spare);
uint64_t files_free_bytes(void *base);
struct smr_base_size files_size(void *base, uint64_t live_bytes);
struct smr_base_space files_space(void *base, uint64_t bytes);
uint64_t files_reserve(void *base, uint64_t bytes);
/* Brings the reserve back to least_reserve. Returns false at a quota. */
bool files_refill_reserve(struct files *files);
void files_figures(const void *base, struct wire_writer *out);

/* --- conversion.c: the checkpointer's thread, while the pairs are in LMDB --------------------- */

/* Begins the conversion if it is due, and does a short step. The last one switches to the files.
 * Returns false if it had nothing to do. Call it between transactions. */
bool conversion_step(struct base *self, wire_time now);
/* Each checkpoint goes to the files, too. is_saved: LMDB has committed it. */
void conversion_begin_checkpoint(struct base *self);
void conversion_put(struct base *self, struct span key, struct span value);
void conversion_end_checkpoint(struct base *self, bool is_saved);
/* Removes the files of a conversion that is under way. It begins again later. */
void conversion_abandon(struct base *self);
/* Any thread. */
void conversion_figures(const struct base *self, struct wire_writer *out);

#endif
