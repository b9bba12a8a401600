/* A pause: a group changes its state and answers nothing, while other groups begin the same. What
 * each of them holds at the end of the slot in which its pause began is one consistent point over
 * all groups, of which a backup is made.
 *
 *     coordinator  to every group       PAUSE id, giver
 *     each group   applies it in a slot, and answers with that slot; no other answer leaves it
 *     coordinator  once all have        RESUME id, slot
 *     each group   answers whether the pause was still in force, and then all that it kept back
 *
 * Why the point is consistent: let a call be missing in what its group holds at its slot, and let
 * another call begin after the first was answered. The first was applied behind the slot, so its
 * answer was kept back until RESUME was applied, which was sent after every group had begun its
 * pause. So the other call is ordered behind the slot of its group, and is missing there as well.
 *
 * What several groups do together (wire/kv/deal.h) may be half done at the point. The states say so,
 * and the coordinator settles it (tools/admin/backup/settle.h).
 *
 * A pause whose coordinator is gone ends by itself once log time has moved on by WIRE_PAUSE_MS,
 * which is decided where batches are applied, and so in the same slot on every replica. Then RESUME
 * does not find it in force, and the point counts for nothing.
 *
 * A backup that follows the log pauses every few seconds, so its PAUSE names a much shorter limit
 * (wire/log/call.h). The leader that took it then orders the RESUME itself, to the same effect.
 *
 * The pause is part of the replicated state, and so of a checkpoint's image. The answers that are
 * kept back are not: each replica has those of its own calls. */
#ifndef MADKV_SMR_PAUSE_H
#define MADKV_SMR_PAUSE_H

#include "wire/base/buf.h"
#include "wire/log/message.h"

struct smr_pause {
    uint64_t id;        /* as the coordinator named it; 0: the group is not paused */
    wire_slot slot;     /* where it began */
    uint64_t since_ms;  /* log time then */
    wire_replica giver; /* whose checkpoint is to hold the state at the end of that slot */
};

/* Begins a pause, and returns its slot; for a repeated call, the slot in which it began. Returns 0
 * and changes nothing if another pause is in force, or if the id is 0. */
wire_slot smr_pause_begin(struct smr_pause *self, const struct smr_pause *wanted);
/* Ends the pause with that id if it began in that slot. Returns true if it was in force. */
bool smr_pause_end(struct smr_pause *self, uint64_t id, wire_slot slot);
/* Ends the pause if it has timed out by that log time. */
void smr_pause_expire(struct smr_pause *self, uint64_t log_time_ms);

/* An answer that is kept back. */
struct smr_kept_answer {
    uint64_t tag;            /* as in RESULT */
    enum wire_status status; /* likewise */
    bool is_repeated;        /* likewise */
    uint64_t session, slot;  /* likewise */
    struct buf *body;        /* likewise; one reference, or NULL */
};

/* In order. Zero-initialised is empty. */
struct smr_kept_answers {
    struct smr_kept_answer *answers; /* the list */
    size_t count;                    /* how many */
    size_t capacity;                 /* room at answers */
    size_t bytes;                    /* of their bodies */
};

/* Takes a reference of its own to the body. */
void smr_kept_answers_add(struct smr_kept_answers *self, const struct smr_kept_answer *answer);
/* Frees all of them. */
void smr_kept_answers_free(struct smr_kept_answers *self);

#endif
