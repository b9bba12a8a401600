/* Inside the mover: its state, and what its two files offer each other.
 *
 *     mover.c        calls and their answers, the errand, and the phases of a move
 *     mover_copy.c   while the source offers and the target takes: pages, rounds, the hand-over */
#ifndef MADKV_SERVER_MOVER_INSIDE_H
#define MADKV_SERVER_MOVER_INSIDE_H

#include "server/mover.h"
#include "wire/move.h"

#define MOVER_AGAIN (200 * WIRE_MS) /* after a call that came to nothing */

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
    bool open;       /* there is one */
    uint64_t term;   /* of the mover when it was made; the answer to an earlier one is dropped */
    uint32_t group;  /* where it went */
    unsigned op;     /* enum wire_kv_op, or enum wire_shape_op at the managers */
    wire_time since; /* it was made */
};

/* A partition of the move. */
struct mover_side {
    bool is_known;           /* it has shown its share since the last failure ... */
    struct wire_share share; /* ... which was this */
};

/* How the copy goes. No more than speed depends on it; zero-initialised at the start of a move. */
struct mover_pace {
    wire_time walk_due;    /* the rate allows the next page of the walk */
    unsigned owed_pages;   /* of the walk, before the next round: as many as the last round had */
    uint64_t round_keys;   /* in the last round */
    unsigned slow_rounds;  /* in a row that were hardly shorter than the one before */
    wire_time held_since;  /* writes are held since then; 0: they are not */
    wire_time renewal_due; /* of that hold */
};

struct mover {
    struct caller *caller;   /* speaks with all groups */
    uint64_t cluster;        /* own one */
    uint32_t generation;     /* of this replica's disk */
    uint32_t partition;      /* likewise */
    wire_time far;           /* see smr/config.h */
    size_t page_bytes;       /* that the source reads for a page at most */
    wire_time now;           /* of the event at hand */
    bool leads;              /* this replica does */
    uint64_t term;           /* counts its beginnings and ends */
    struct wire_writer body; /* scratch */

    struct mover_call poll;    /* ERRAND */
    wire_time poll_due;        /* of the next one */
    struct wire_errand errand; /* as the managers told it last */
    wire_time told_at;         /* that was then */
    uint64_t taking;           /* see mover_note_taking */
    uint64_t taking_at_poll;   /* likewise, when the last ERRAND was sent */
    uint64_t orphan;           /* id of a move that is over but for its copies here; 0: none */

    struct mover_call work;   /* any other call */
    wire_time work_due;       /* of the next one; WIRE_NEVER: with the next errand */
    struct wire_move step;    /* the last MOVE */
    struct mover_side source; /* of the errand's claim */
    struct mover_side target; /* likewise */
    struct mover_pace pace;   /* see there */

    enum mover_wait waits; /* for the figures, like the rest */
    uint64_t moves;        /* that it has reported as done */
    uint64_t broken_off;   /* that it has reported as broken off */
    wire_time held_max;    /* from a hold to the table's following, at the longest */
};

/* --- mover.c --- */
/* The next call on a partition. Its body is in self->body. */
void mover_call(struct mover *self, uint32_t partition, enum wire_kv_op op);
/* A MOVE of the errand's claim, whose id and slots are filled in here. */
void mover_step(struct mover *self, uint32_t partition, const struct wire_move *step);
/* Makes no call on a partition for so long. */
void mover_rest(struct mover *self, enum mover_wait why, wire_time time);

/* --- mover_copy.c --- */
/* The next call of the copy. */
void mover_copy(struct mover *self);
/* The source has given a page, which goes on to the target. */
void mover_pass_page(struct mover *self, const struct wire_page *page);

#endif
