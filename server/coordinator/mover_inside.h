/* Inside the mover: its state, and what its files offer each other.
 *
 *     mover.c        calls and their answers, the errand, and the phases of a move
 *     mover_copy.c   while the source offers and the target takes: pages, rounds, the hand-over
 *     mover_fence.c  fences against incarnations that have ended */
#ifndef MADKV_SERVER_MOVER_INSIDE_H
#define MADKV_SERVER_MOVER_INSIDE_H

#include "server/coordinator/mover.h"
#include "wire/kv/move.h"

#define MOVER_AGAIN (200 * WIRE_MS) /* the pause after a failed call */

/* What holds a move up. */
#define MOVER_WAITS(X)                                                                             \
    X(NOTHING, "nothing")                                                                          \
    X(MANAGERS, "the managers do not answer")                                                      \
    X(SOURCE, "the source does not answer")                                                        \
    X(TARGET, "the target does not answer")                                                        \
    X(SOURCE_OLDER, "a replica of the source is down or of an older version")                      \
    X(TARGET_OLDER, "a replica of the target is down or of an older version")                      \
    X(ROOM, "the target has no room on its disks")                                                 \
    X(PURGE, "the target still removes the pairs that an earlier move left behind")                \
    X(DEAL, "an unfinished command over several partitions keeps a key")                           \
    X(DISAGREEMENT, "the managers and the servers disagree about the hash slots")

enum mover_wait {
#define X(name, text) MOVER_WAIT_##name,
    MOVER_WAITS(X)
#undef X
};

/* A call under way; its address is the call's context. */
struct mover_call {
    bool open;       /* it is under way */
    uint64_t term;   /* the mover's term when it was sent; a stale answer is dropped */
    uint32_t group;  /* where it went */
    unsigned op;     /* enum wire_kv_op, or enum wire_shape_op at the managers */
    wire_time since; /* when it was sent */
};

/* A partition of the move. */
struct mover_side {
    bool is_known;           /* it has answered since the last failure */
    struct wire_share share; /* as in its last answer */
};

/* Pacing of the copy. Safety does not depend on it. Zero at the start of a move. */
struct mover_pace {
    wire_time walk_due;    /* when the rate limit allows the next page of the walk */
    unsigned owed_pages;   /* pages of the walk that are due before the next round */
    uint64_t round_keys;   /* changed keys in the last round */
    unsigned slow_rounds;  /* rounds in a row that were hardly shorter than the one before */
    wire_time held_since;  /* when the hold on writes began; 0: there is none */
    wire_time renewal_due; /* when to extend that hold */
    wire_time page_at;     /* when the last page came; 0: none since the target failed */
    uint64_t page_ms;      /* the source's log time in that page */
    unsigned still_pages;  /* pages of the renewal that made no progress */
    bool
        cannot_renew; /* a replica of source or target does not know RENEW, or the renewal is too slow */
};

struct mover {
    struct caller *caller;    /* sends RPCs to all groups */
    uint64_t cluster;         /* own one */
    uint32_t generation;      /* of this replica's disk */
    uint32_t partition;       /* own one */
    wire_time far;            /* see smr/config.h */
    size_t page_bytes;        /* the most that the source reads for one page */
    uint64_t own_wait_ms_max; /* if OWN would wait longer, a renewal comes first */
    wire_time now;            /* of the event at hand */
    bool leads;               /* this replica leads its partition */
    uint64_t term;            /* counts changes of leadership */
    struct wire_writer body;  /* scratch */

    struct mover_call poll;    /* ERRAND */
    wire_time poll_due;        /* when to send the next ERRAND */
    struct wire_errand errand; /* as the managers told it last */
    wire_time told_at;         /* when they told it */
    uint64_t taking;           /* see mover_note_taking */
    uint64_t taking_at_poll;   /* likewise, when the last ERRAND was sent */
    uint64_t orphan;           /* a move that is over, but whose copies are still here; 0: none */

    struct mover_call work;   /* the move's call: to source, target or managers */
    wire_time work_due;       /* when to send the next; WIRE_NEVER: with the next errand */
    struct wire_move step;    /* the last MOVE */
    struct mover_side source; /* of the errand's move */
    struct mover_side target; /* likewise */
    struct mover_pace pace;   /* see there */
    wire_time progress_at;    /* when the target last copied or removed pairs; 0: never */

    struct mover_call fence;      /* FENCE or FENCED */
    wire_time fence_due;          /* no FENCE is ordered before */
    struct wire_partitions empty; /* partitions without slots, by the last ERRAND */
    wire_time empty_asked_at;     /* when that ERRAND was sent */

    enum mover_wait waits; /* why the move waits; this and the rest are for STATUS */
    uint64_t moves;        /* moves reported as done */
    uint64_t broken_off;   /* moves reported as aborted */
    wire_time held_max;    /* the longest time from a hold until the table changed */
};

/* --- mover.c --- */
/* Calls the managers in this server's name. `call` must not be open. */
void mover_call_managers(struct mover *self, struct mover_call *call, struct wire_shape_call *body);
/* Calls a partition, with the body that is in self->body. */
void mover_call_partition(struct mover *self, struct mover_call *call, uint32_t partition,
                          enum wire_kv_op op);
/* Sends the move's next call to a partition, with the body that is in self->body. */
void mover_call(struct mover *self, uint32_t partition, enum wire_kv_op op);
/* Sends a MOVE, and fills in the id and the slots from the errand. */
void mover_step(struct mover *self, uint32_t partition, const struct wire_move *step);
/* Pauses the move for that time, and records why. */
void mover_rest(struct mover *self, enum mover_wait why, wire_time time);

/* --- mover_fence.c --- */
/* Begins to log and report the errand's fences, if the managers wait for that. */
void mover_fence(struct mover *self);
void mover_hear_fence(struct mover *self, const struct client_done *done);
/* Returns false, and asks for the shape, if the caller would take answers of an earlier incarnation
 * of that partition than the errand names. */
bool mover_knows_incarnation(struct mover *self, uint32_t partition);

/* --- mover_copy.c --- */
/* Sends the next call of the copy or the hand-over. */
void mover_copy(struct mover *self);
/* Sends a page from the source to the target, as a COPY. */
void mover_pass_page(struct mover *self, const struct wire_page *page);

#endif
