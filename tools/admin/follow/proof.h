/* Reads all bytes of full backups and logs in a directory of moments (moments.h). Pruning does so
 * before it removes anything, since names and sizes do not show that the files which stay are sound.
 *
 * A *proof* covers one full backup, and the logs up to the next one. */
#ifndef MADKV_TOOLS_ADMIN_PROOF_H
#define MADKV_TOOLS_ADMIN_PROOF_H

#include <sys/types.h>

#include "tools/admin/follow/moments.h"

struct proof_flaw {
    uint64_t number;        /* of the damaged file; 0: none is */
    enum listing_kind kind; /* a full backup or a log */
    uint64_t sound_bytes;   /* at the beginning of a log */
};

/* These two name the damage that they find. */
struct proof_flaw proof_read_full(const struct moments *moments, uint64_t number);
/* An open log may end anyhow behind its last moment. One that moments_read has found missing or
 * unreadable has no further flaw. */
struct proof_flaw proof_read_log(const struct moments *moments, const struct listed *item);

/* Takes the damaged file out of use, if it is still there. Call moments_keep_restorable next. */
void proof_apply(struct moments *moments, struct proof_flaw flaw);

/* What the proofs of one process have found. Zero-initialised is empty. */
struct proofs {
    uint64_t proven;           /* the full backup of the last proof if it found no flaw, or 0 */
    struct proof_flaw *flaws;  /* all that are known */
    size_t flaw_count;         /* of those */
    pid_t process;             /* makes a proof, or 0 */
    uint64_t number;           /* of the full backup that the process reads */
    struct proof_flaw *answer; /* memory shared with the process */
};

void proofs_add_flaw(struct proofs *self, struct proof_flaw flaw);
/* Takes all known flaws out of use. Call moments_keep_restorable next. */
void proofs_apply(const struct proofs *self, struct moments *moments);
/* Makes the proof of that full backup, and returns when it is done. */
void proofs_make(struct proofs *self, const struct moments *moments, uint64_t number);
/* Likewise in a process of its own. Returns false, and has said why, if that cannot be started. */
bool proofs_start(struct proofs *self, const struct moments *moments, uint64_t number);
/* Returns true once when that process has ended. One that was killed counts as a damaged backup. */
bool proofs_have_ended(struct proofs *self);
/* Ends the process, if there is one, and ignores its answer. */
void proofs_stop(struct proofs *self);
void proofs_free(struct proofs *self);

#endif
