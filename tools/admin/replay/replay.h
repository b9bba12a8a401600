/* Applies a partition's log to one of its states, with the servers' own applier and machine. The
 * result becomes one file of a backup. `salvage` and --until are built on it. The caller goes
 * through these steps in order:
 *
 *     replay_open, replay_put..., replay_begin, replay_apply..., replay_end, replay_write */
#ifndef MADKV_TOOLS_ADMIN_REPLAY_H
#define MADKV_TOOLS_ADMIN_REPLAY_H

#include "smr/role.h"
#include "tools/admin/backup/settle.h"

/* Zero-initialised is closed. */
struct replay {
    struct smr_base *base;       /* holds the pairs (scratch.h); NULL: it is closed */
    struct kv_founding founding; /* of the partition */
    struct smr_machine machine;  /* over the base */
    struct smr_role applier;     /* owns the machine; ops NULL: it has not begun, or has ended */
    struct smr_out out;          /* of the applier */
    size_t unsaved_bytes_max;    /* more changes leave the memory */
    struct smr_totals totals;    /* of the pairs at the beginning */
    bool is_whole;               /* they were those that the first image was made with */
    wire_slot first_slot;        /* the last slot in that image */
    wire_slot applied;           /* the last slot in the state */
    uint64_t pause_id;           /* after the end: the pause that is in force, or 0 */
};

/* Begins an empty state in temporary files there. sharers: so many replays share the memory. */
void replay_open(struct replay *self, const char *directory, const struct kv_founding *founding,
                 uint32_t sharers);
/* Says about how much will be put, which spares the state some merges. It need not be called. */
void replay_expect(struct replay *self, const struct smr_totals *totals);
void replay_put(struct replay *self, struct span key, struct span value);
/* image: that of the pairs; no bytes: the log begins with them. Returns false if the image is
 * malformed, or of another partition. */
bool replay_begin(struct replay *self, uint64_t cluster, struct span image);
/* The batch is checked, and belongs to the slot behind `applied`. */
void replay_apply(struct replay *self, struct buf *batch);
/* Likewise for any later slot, if slots before it are lost. */
void replay_apply_behind_hole(struct replay *self, wire_slot slot, struct buf *batch);
/* Hands the last image to `settle`. */
void replay_end(struct replay *self, struct settle *settle);
/* Moves all pairs to settle_write, and describes the state in file->part. Returns an exit status. */
int replay_write(struct replay *self, struct settle *settle, struct archive_file *file);
void replay_close(struct replay *self);

#endif
