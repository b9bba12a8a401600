/* Reconfiguration, as in Vertical Paxos (Lamport, Malkhi and Zhou, PODC 2009). An *electorate* is a
 * configuration: the replicas of a group that vote.
 *
 * The first `voters` seats of a group vote. The managers number each change, and each ballot
 * carries the number of its electorate. smr/proposer/electorate.c has the rules and their proof.
 *
 * The calls are those of the managers' state machine, like wire/cluster/map.h, with other numbers:
 *
 *     query    [ASK, cluster, partition, electorate]
 *     command  [BEGIN, SETTLE or RETIRE, cluster, partition, electorate], then the incarnation
 *              unless it is 0
 *     answer   [PLAN, cluster, partition, wish, seats, founders, electorate]
 *     electorate  number, voters, voters before, the generation of each of nine disks */
#ifndef MADKV_WIRE_ELECTORATE_H
#define MADKV_WIRE_ELECTORATE_H

#include "wire/base/limits.h"
#include "wire/base/pack.h"
#include "wire/base/types.h"

/* Each electorate has so many rounds, so round 2000000007 is the seventh of electorate 2. */
#define WIRE_ELECTORATE_ROUNDS UINT64_C(1000000000)
#define WIRE_ELECTORATE_NUMBER_MAX 1000000

enum { WIRE_ELECTORATE_VALUES = 3 + WIRE_REPLICA_COUNT_MAX }; /* of msgpack */

struct wire_electorate {
    uint32_t number; /* 0: the group is as it was founded */
    uint8_t voters;  /* seats 0 .. voters - 1 vote; 0: no electorate */
    uint8_t before;  /* voters of the previous electorate; 0: this one is settled */
    uint32_t disks[WIRE_REPLICA_COUNT_MAX]; /* by seat: votes of older generations do not count */
};

/* The managers' record of a group: its configuration, and the size that the operator ordered. */
struct wire_plan {
    struct wire_electorate electorate; /* the newest */
    uint8_t wish;                      /* voters, as the operator ordered */
    uint8_t seats;    /* in use: those that vote, are to vote, or must not be switched off yet */
    uint8_t founders; /* seats at the founding: clients up to commit c9a539e know only these */
};

enum wire_electorate_op {
    WIRE_ELECTORATE_ASK = 72, /* for the plan */
    WIRE_ELECTORATE_BEGIN,    /* the call's electorate is the next one */
    WIRE_ELECTORATE_SETTLE,   /* a majority of its voters holds all that was chosen before it */
    WIRE_ELECTORATE_RETIRE,   /* a majority of them knows that: other seats may be switched off */
    WIRE_ELECTORATE_OPS
};

#define WIRE_PLAN_ANSWER 80 /* first value of an answer */

struct wire_electorate_call {
    enum wire_electorate_op op;        /* which */
    uint64_t cluster;                  /* of the server that calls */
    uint32_t partition;                /* likewise */
    struct wire_electorate electorate; /* of a command: the electorate that it is about */
    wire_incarnation incarnation;      /* of a command: that of the server that calls */
};

struct wire_plan_answer {
    uint64_t cluster;      /* 0: the managers know no such cluster or partition, and no plan */
    uint32_t partition;    /* of the call */
    struct wire_plan plan; /* as it stands after the call, whether that changed it or not */
};

/* Returns the configuration's version. Each change adds one when it begins, and one when it is
 * settled. */
static inline uint32_t wire_electorate_stamp(const struct wire_electorate *self)
{
    return 2 * self->number - (self->before != 0);
}

static inline uint64_t wire_electorate_of_stamp(uint32_t stamp)
{
    return ((uint64_t)stamp + 1) / 2;
}

static inline uint64_t wire_electorate_of_round(uint64_t round)
{
    return round / WIRE_ELECTORATE_ROUNDS;
}

/* Returns how many seats vote in the electorate, or help to elect its first leader. */
static inline uint8_t wire_electorate_seats(const struct wire_electorate *self)
{
    return self->voters > self->before ? self->voters : self->before;
}

/* Returns how many seats are certain to hold what was chosen: during a change, the smaller of the
 * old and the new number of voters. */
static inline uint8_t wire_electorate_keepers(const struct wire_electorate *self)
{
    return self->before != 0 && self->before < self->voters ? self->before : self->voters;
}

/* Returns true during a change from or to one replica: each election then needs replica 0. */
static inline bool wire_electorate_needs_only_voter(const struct wire_electorate *self)
{
    return self->before != 0 && wire_electorate_keepers(self) == 1;
}

/* Returns true if that disk of a partition's replica 0 has replaced the one that such a change began
 * with (smr/keeper/only_voter.c). */
static inline bool wire_electorate_lost_only_voter(const struct wire_electorate *self,
                                                   uint32_t generation)
{
    return wire_electorate_needs_only_voter(self) && generation > self->disks[0];
}

/* Returns true if the round is of an earlier electorate. */
static inline bool wire_electorate_is_after(const struct wire_electorate *self, uint64_t round)
{
    return wire_electorate_of_round(round) < self->number;
}

/* Returns true if replica 0 has chosen no write alone in such a change. unpromised: the number of
 * other voters that have promised only rounds of earlier electorates. */
static inline bool wire_electorate_rules_out_loss(const struct wire_electorate *self,
                                                  unsigned unpromised)
{
    return self->before > 1 && unpromised > self->before / 2U;
}

static inline bool wire_plan_is_only_voter(const struct wire_plan *self, wire_replica replica)
{
    return replica == 0 && wire_electorate_seats(&self->electorate) == 1;
}

void wire_electorate_write(struct wire_writer *out, const struct wire_electorate *self);
/* Sets in->bad if the values are malformed. Accepts all zeros, which mean "no electorate". */
struct wire_electorate wire_electorate_read(struct wire_reader *in);

void wire_electorate_call_encode(const struct wire_electorate_call *call, struct wire_writer *out);
/* Returns WIRE_OK, or WIRE_MALFORMED with *call untouched. */
enum wire_error wire_electorate_call_decode(struct span bytes, struct wire_electorate_call *call);

void wire_plan_answer_encode(const struct wire_plan_answer *answer, struct wire_writer *out);
/* Returns WIRE_OK, or WIRE_MALFORMED with *answer untouched. */
enum wire_error wire_plan_answer_decode(struct span bytes, struct wire_plan_answer *answer);

#endif
