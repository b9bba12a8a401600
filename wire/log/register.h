/* What a QuePaxa recorder keeps for one slot, beside one batch: the paper's interval summary
 * register (smr/quepaxa/recorder.c). It takes the place of the ballot's round in the slot's record:
 *
 *     bits  62 .. 40   39 .. 20   19 .. 0
 *           step       priority   prior
 *
 * A step is 4 * round + phase, and the first round is 1. */
#ifndef MADKV_WIRE_LOG_REGISTER_H
#define MADKV_WIRE_LOG_REGISTER_H

#include "wire/base/types.h"

enum {
    WIRE_PHASES = 4,
    WIRE_STEP_FIRST = WIRE_PHASES,
    WIRE_STEP_MAX = (1 << 23) - 1,
    WIRE_PRIORITY_BITS = 20,
    WIRE_PRIORITY_TOP = (1 << WIRE_PRIORITY_BITS) - 1,
};

struct wire_register {
    uint32_t step;     /* the highest that a proposer has asked for; 0: none has */
    uint32_t priority; /* of the proposal that the recorder holds */
    uint32_t prior;    /* of the one that it held in the step before; 0: it skipped that step */
};

static inline uint64_t wire_register_pack(struct wire_register self)
{
    return ((uint64_t)self.step << WIRE_PRIORITY_BITS | self.priority) << WIRE_PRIORITY_BITS |
           self.prior;
}

static inline struct wire_register wire_register_unpack(uint64_t round)
{
    return (struct wire_register){.step = (uint32_t)(round >> 2 * WIRE_PRIORITY_BITS),
                                  .priority = round >> WIRE_PRIORITY_BITS & WIRE_PRIORITY_TOP,
                                  .prior = round & WIRE_PRIORITY_TOP};
}

/* If a slot is decided, the record with the highest rank in any majority holds its batch. Phases 2
 * and 3 rank alike, because a proposal that lost can be the first to reach phase 3. */
static inline uint64_t wire_register_rank(struct wire_register self)
{
    self.step -= self.step % WIRE_PHASES == 3;
    self.prior = 0;
    return wire_register_pack(self);
}

#endif
