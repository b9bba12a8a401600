/* Made-up states that a base can have, for tests of who sends a snapshot and who fetches it. */
#ifndef MADKV_TESTS_SMR_SNAPSHOT_STATES_H
#define MADKV_TESTS_SMR_SNAPSHOT_STATES_H

#include "smr/memory/memory_base.h"
#include "tests/unit/smr/stand.h"

enum {
    PAIRS = 40,        /* of a snapshot */
    PIECE_BYTES = 100, /* so that it has many pieces */
    SLOT = 30,         /* of the peers' snapshot */
    WANTED = 10,       /* the slot that is cut */
};

struct snapshot_state {
    struct wire_sender of; /* whose image it has */
    wire_slot applied;     /* which slot it says */
    uint64_t more;         /* added to the count of pairs in the part */
    bool has_bad_sessions; /* a number stands where a session belongs */
};

/* Of a machine that knows which totals belong to its part of an image. */
extern const struct smr_machine_ops snapshot_machine_ops;

void snapshot_fill(const struct smr_base *base, const struct snapshot_state *state);

/* The next message among the effects not looked at, or NULL. */
const struct wire_message *snapshot_next_message(struct stand *stand);
/* Lines passed on the way that say that no peer has a snapshot, or there is no room. */
extern unsigned snapshot_complaints;

#endif
