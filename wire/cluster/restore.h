/* The managers' lock for a restore. A restore sends each pair to the partition that owns it, so it
 * excludes a change of the number of partitions, and another restore. The managers log which of
 * them came first, and refuse the other.
 *
 *     query    [ASK, 0, 0]
 *     command  [BEGIN, turn, backup]
 *              [END, turn, 0]
 *     answer   [ANSWER, verdict, turn, backup]
 *
 * A command names the turn that its sender saw last, so a late duplicate changes nothing. The lock
 * outlasts an interrupted restore: the operator repeats that restore, or cancels it. */
#ifndef MADKV_WIRE_RESTORE_H
#define MADKV_WIRE_RESTORE_H

#include "wire/base/pack.h"

enum wire_restore_op {
    WIRE_RESTORE_ASK = 104, /* for the lock */
    WIRE_RESTORE_BEGIN,     /* takes it, unless the same backup has it */
    WIRE_RESTORE_END,       /* frees it */
    WIRE_RESTORE_OPS
};

#define WIRE_RESTORE_ANSWER 112 /* first value of an answer */

/* Zero-initialised: no restore has begun. */
struct wire_restore_lock {
    uint64_t turn;   /* counts the restores that have begun */
    uint64_t backup; /* id of the backup that is being restored; 0: the lock is free */
};

struct wire_restore_call {
    enum wire_restore_op op; /* which */
    uint64_t turn;           /* of BEGIN and END: as in the last answer */
    uint64_t backup;         /* of BEGIN, and never 0 there */
};

enum wire_restore_verdict {
    WIRE_RESTORE_OK,     /* done, or it was so already */
    WIRE_RESTORE_MOVING, /* the number of partitions is changing */
    WIRE_RESTORE_OTHER,  /* another backup has the lock */
    WIRE_RESTORE_STALE,  /* another restore began since the caller asked */
    WIRE_RESTORE_VERDICTS
};

struct wire_restore_answer {
    enum wire_restore_verdict verdict; /* the outcome */
    struct wire_restore_lock lock;     /* after the call */
};

void wire_restore_call_encode(const struct wire_restore_call *call, struct wire_writer *out);
/* WIRE_OK, or WIRE_MALFORMED and *call is untouched. */
enum wire_error wire_restore_call_decode(struct span bytes, struct wire_restore_call *call);
void wire_restore_answer_encode(const struct wire_restore_answer *answer, struct wire_writer *out);
/* Likewise. */
enum wire_error wire_restore_answer_decode(struct span bytes, struct wire_restore_answer *answer);

#endif
