/* Finds out whether this replica is slow. Each proposer and each forwarder has one.
 *
 * It measures the waits of four parts of its replica (smr/lag/waits.h):
 *
 *   threads      how long the proposer, the API, the applier or the acceptor stood still (steps.h)
 *   disk         how long commits take, and how long the acceptor has not answered
 *   network      the round trip to the nearest majority, beyond timing.far
 *   checkpoints  how long one takes, while this replica leads and writes have to wait for it
 *
 * For that it sends PING to its siblings and to its peers' acceptors. A peer's PONG carries that
 * peer's own waits (smr/keeper/pings.c).
 *
 * The replica is *slow* if a part has waited long in several of the last seconds, and far longer
 * than the same part of a majority of the group. So if all replicas are slow, none is. Each replica
 * judges only itself.
 *
 * The network never makes a member of a chain slow; its figures only name it. A steady delay cannot
 * be told from distance, and a far member may be the only one that survives the loss of a site.
 *
 * It stays slow for a hold time after the evidence has ended. That time grows with each relapse. A
 * peer that is held to be slow counts as faster only than a replica that is stuck. So the hold times
 * also limit how often a group changes its leader.
 *
 * Measuring would be most of what an idle group costs, and on a crowded machine it would cause the
 * pauses that it looks for. So a group without calls *rests*: each replica only asks its siblings
 * now and then. While one is stuck or slow, the group measures, but not closely.
 *
 * The owner acts on the judgement, with means that are safe at any moment: smr/proposer/slow.c,
 * smr/chain/forwarder_epoch.c. A wrong judgement costs only speed. */
#ifndef MADKV_SMR_LAG_LAG_H
#define MADKV_SMR_LAG_LAG_H

#include "smr/config.h"
#include "smr/lag/reason.h"
#include "smr/lag/steps.h"
#include "smr/lag/waits.h"
#include "wire/base/random.h"

/* In the order of blame: threads that stand still also make commits and round trips look long. */
enum smr_lag_part {
    SMR_LAG_THREADS,
    SMR_LAG_DISK,
    SMR_LAG_NETWORK,
    SMR_LAG_CHECKPOINTS,
    SMR_LAG_PARTS
};

/* What a replica knows of one peer. */
struct smr_lag_peer {
    struct smr_waits trips;         /* round trips to its acceptor */
    wire_time pinged_at;            /* when the newest PING that it answered was sent; 0: none */
    wire_time peaks[SMR_LAG_PARTS]; /* its own waits, as it said then ... */
    bool is_slow;                   /* ... its judgement ... */
    wire_time paused_since; /* ... and since when it says that a thread paused; 0: none did */
};

struct smr_lag {
    const struct wire_sender *self; /* the owner's signature */
    struct smr_timing timing;       /* the replica's timeouts (smr/config.h) */
    bool reacts;                    /* the group is to route around slow replicas */
    bool bears_distance;            /* the group keeps a replica however far away it is */
    bool leads;                     /* this replica takes the writes; the owner sets it */
    bool is_overloaded;             /* as its API said last */
    struct wire_random random;      /* varies the ticks, so that no rhythm hides between them */

    struct smr_steps steps;                /* the steps of the owner's thread; it notes them */
    wire_time tick_at;                     /* siblings get the next PING then; or WIRE_NEVER */
    wire_time round_at;                    /* peers get theirs, and the replica is judged */
    wire_time owed_since[WIRE_ROLE_COUNT]; /* a sibling has not answered since then; 0: it has */
    unsigned pingable;                     /* bit per peer whose program knows PING */
    bool all_know_ping;  /* the group's protocol or features rule out an older program */
    wire_time allowance; /* part of a round trip that is not the link's fault */

    wire_time own_until[SMR_LAG_NONE];   /* by reason: this replica has it until then ... */
    wire_time group_until[SMR_LAG_NONE]; /* ... and this one or a peer */

    struct smr_waits threads, disk, checkpoints;       /* the waits of this replica */
    struct smr_lag_peer peers[WIRE_REPLICA_COUNT_MAX]; /* indexed by replica */
    wire_time lags[SMR_LAG_PARTS];                     /* own waits that are evidence against it */
    wire_time peaks[SMR_LAG_PARTS]; /* own waits that peers compare theirs with */
    bool has_paused;                /* a thread stood still lately */

    bool is_far;            /* its network lags, and the group bears that */
    bool is_slow;           /* this replica is judged to be slow */
    enum smr_lag_part part; /* while slow: what is to blame ... */
    wire_time lag;          /* ... and how long that waited at the newest evidence */
    wire_time hold;         /* time from the last evidence until recovery; 0: never was slow */
    wire_time slow_until;   /* the end of that time */
    uint64_t count;         /* times that it became slow */
};

/* self: must live as long as `lag`. With timing.ping 0 it does nothing, and no replica is slow. */
void smr_lag_init(struct smr_lag *lag, const struct smr_config *config,
                  const struct wire_sender *self);

/* Takes a PONG or MEASURE of a sibling, or of a peer that the owner has admitted. */
void smr_lag_receive(struct smr_lag *self, wire_time now, const struct wire_message *m);

/* Call it from tick_at on. voters: of the group. sending_bytes: of slots on their way to peers.
 * Returns true if the judgement has changed. */
bool smr_lag_wake(struct smr_lag *self, wire_time now, uint8_t voters, size_t sending_bytes,
                  struct smr_out *out);

/* Returns true if this replica is slow, and the group is to route around it. */
static inline bool smr_lag_gives_way(const struct smr_lag *self)
{
    return self->reacts && self->is_slow;
}

/* Returns true if no client has called the group lately, and no replica may be slow. */
bool smr_lag_rests(const struct smr_lag *self, wire_time now);

/* Return a bit for each peer that has answered lately: that is not slow; that is to be avoided. */
unsigned smr_lag_well_bits(const struct smr_lag *self, wire_time now);
unsigned smr_lag_avoided_bits(const struct smr_lag *self, wire_time now);
/* Returns the peer among `bits` with the shortest waits, or WIRE_NO_REPLICA if none has answered. */
wire_replica smr_lag_fastest(const struct smr_lag *self, wire_time now, unsigned bits);
/* Returns how long the own acceptor has not answered: so long its thread is in a commit. */
wire_time smr_lag_commit_outstanding(const struct smr_lag *self, wire_time now);

void smr_lag_figures(const struct smr_lag *self, struct wire_writer *out);

#endif
