/* Inside the forwarder: its state and what its files call of each other. Nobody else includes this. */
#ifndef MADKV_SMR_CHAIN_FORWARDER_STATE_H
#define MADKV_SMR_CHAIN_FORWARDER_STATE_H

#include "smr/flow.h"
#include "smr/chain/forwarder.h"
#include "smr/lag/lag.h"
#include "smr/peers.h"
#include "wire/cluster/chain.h"
#include "wire/log/entry.h"

enum forwarder_state {
    FORWARDER_LOST,
    FORWARDER_OUTSIDE,
    FORWARDER_ADOPTING,
    FORWARDER_COMPARING,
    FORWARDER_ACTIVE,
    FORWARDER_STATES
};

#define FORWARDER_RING WIRE_RING_SLOTS /* places for slots not known acknowledged */
#define FORWARDER_GREET (250 * WIRE_MS) /* between two greetings, at least: they go with the next pulse */
#define FORWARDER_GREETED (WIRE_SECOND) /* whoever answers no greeting for so long is not reached */
#define FORWARDER_LEAVE (1500 * WIRE_MS) /* a process that ends waits so long to be cut out */
/* Meanwhile, and while the process of another member has ended, it asks so often. Its keeper has the others, who speak with it still, ask as soon as it has
 * heard of the new epoch. */
#define FORWARDER_SOON_PULSE (50 * WIRE_MS)
/* Where one replica is in a newer epoch than another, the older one asks the managers again, and the newer one speaks
 * with it again, so long after the last time. */
#define FORWARDER_NEWER_PULSE (10 * WIRE_MS)
#define FORWARDER_PULSES 64            /* questions to the managers remembered; a power of two */
#define FORWARDER_SUBJECTS 4096        /* counters for what unacknowledged slots touch; likewise */

static_assert((FORWARDER_SUBJECTS & (FORWARDER_SUBJECTS - 1)) == 0, "index by mask");
static_assert((FORWARDER_PULSES & (FORWARDER_PULSES - 1)) == 0, "index by mask");
static_assert(FORWARDER_RING >= 2 * WIRE_AHEAD_SLOTS, "what a keeper takes has a place");

/* A slot that is not known acknowledged. */
struct forwarder_slot {
    wire_slot slot;       /* 0: empty place */
    struct buf *batch;    /* its value */
    bool stored;          /* durable here under this epoch */
    wire_time stored_at;  /* given to the own keeper last; 0: not yet, or it came from there */
    bool taken;           /* durable at the successor under this epoch */
    wire_time passed_at;  /* passed to it last; 0: not yet */
    uint64_t offered_in;  /* comparing: the epoch in which a replica stored that value */
};

/* What a head has heard of the replicas' logs (forwarder_compare.c). */
struct forwarder_comparison {
    uint64_t answered;                        /* replicas that have listed their whole log, a bit each */
    wire_slot listed[WIRE_REPLICA_COUNT_MAX]; /* by replica: it has listed its log up to that slot */
    wire_time waits_until;                    /* for replicas that are no members */
};

/* A trouble that the log reports if it lasts. */
struct forwarder_trouble {
    wire_time since;   /* when it began; 0: there is none */
    wire_time said_at; /* when the log reported it last; 0: not yet */
};

struct forwarder {
    struct wire_sender self;           /* how it signs */
    uint8_t replica_count;             /* seats in use */
    bool is_elastic;                   /* their number may change */
    struct wire_plan plan;             /* as the managers said last; wish 0: they have not */
    wire_time consult_at;              /* they are not asked for it again before */
    uint32_t stored_stamp;             /* of the electorate that the own keeper has */
    uint8_t stored_seats;              /* of that electorate, or by the flags */
    struct smr_timing timing;          /* see smr/config.h */
    struct smr_peers peers;            /* whom it lets in */
    struct smr_traits (*describe)(struct span); /* the machine's; tells a body's subject */

    enum forwarder_state state;        /* changed by forwarder_enter only */
    bool attached;                     /* the own keeper has spoken */
    bool fit;                          /* it can read all that is acknowledged */
    bool full;                         /* the own disk has no room for more */
    struct smr_value_limit limit;      /* of the own state */
    wire_time leaving_since;           /* this process ends: no read is answered any more; 0: it does not */
    bool gave_up;                      /* ... and nobody cuts this replica out */
    struct smr_lag lag;                /* whether this replica is slow */
    bool gives_way;                    /* it is, and the chain can do without it */
    wire_slot own_chosen;              /* acknowledged and durable at the own keeper */
    uint64_t started_in;               /* the epoch that the own disk had when this process started */
    uint64_t heard_from;               /* replicas whose keepers have spoken to this process, a bit each */
    bool has_compared;                 /* this process has compared its log with those of its chain */
    struct forwarder_comparison comparison; /* comparing: the answers so far */

    struct wire_chain view;            /* newest known */
    struct wire_ballot ballot;         /* its epoch and head */
    struct wire_ballot newer;          /* a later one that another member acts in; round 0: none is known */
    int place;                         /* own place in it, or -1 */
    uint64_t since;                    /* member: epoch it joined in */
    bool fenced;                       /* the own keeper has the epoch durably */
    wire_slot prepare_next;            /* adopting: next chunk asked of the own keeper */
    wire_slot recovered;               /* adopting, comparing: the history reaches at least to here */
    bool broken;                       /* it lost what it held, and nobody before it has it */
    wire_slot damaged;                 /* an unreadable record that it met when it adopted the epoch; 0: none */
    bool recovery_ended;               /* adopting: what comes is no part of it */
    wire_slot held;                    /* active: what it held when it adopted the epoch */
    bool whole;                        /* it holds all that was acknowledged before the epoch */
    bool goal_told;                    /* not whole: the predecessor said when it will be ... */
    wire_slot goal;                    /* ... namely once it holds this */
    bool linked;                       /* the successor said what it holds */
    bool link_ready;                   /* settled and compared, so that the successor may be told what is held here */

    struct forwarder_slot ring[FORWARDER_RING]; /* by slot modulo size */
    wire_slot acked;                   /* acknowledged by the tail, as far as known */
    wire_slot last;                    /* all slots up to it are durable here, in this history */
    wire_slot next;                    /* head: next free slot */
    wire_slot taken;                   /* the successor has all up to it */
    size_t ring_bytes;                 /* of batches in the ring */
    size_t owed_bytes;                 /* passed to the successor and not known taken */
    wire_slot refresh_at;              /* `last` when the predecessor linked last */
    wire_time keeper_heard;            /* the own keeper last said what it says only once all is durable */
    wire_slot told_acked;              /* tail: as it told the members last */
    wire_slot vouched;                 /* what is acknowledged up to it was so in this epoch or an earlier one */
    wire_slot tail_acked;              /* outside: as the tail said last */
    wire_slot chosen_before;           /* outside: own_chosen when it heard of the epoch */
    bool tail_heard;                   /* outside: it did in this epoch, and lacks nothing that is here */
    uint32_t touched[FORWARDER_SUBJECTS]; /* commands of unacknowledged slots by subject */
    uint32_t touched_all;              /* of them, those that may touch anything */
    uint32_t touched_any;              /* all of them */

    struct smr_calls submits;          /* head: commands waiting for a batch */
    struct smr_flow flow;              /* head: how many bytes may be on their way down */
    struct smr_batcher batcher;        /* head: makes them into batches */
    struct smr_calls reads;            /* reads not judged yet */
    struct smr_calls dirty;            /* reads that wait for the tail to be asked */
    struct smr_calls asking;           /* reads for which it is being asked */
    uint64_t ask_round;                /* that question; counts up */
    wire_time ask_deadline;            /* ask again then; WIRE_NEVER: nothing asked */

    struct forwarder_trouble loss;     /* no member seems to hold everything */
    struct forwarder_trouble old_disk; /* member: the own disk holds less than the managers say */
    struct forwarder_trouble old_chain; /* outside: the own disk has acknowledged slots that the chain lacks */
    struct forwarder_trouble old_managers; /* they answer with an older epoch than a replica has adopted */

    uint64_t pulse_number;             /* last question to the managers */
    wire_time pulse_sent[FORWARDER_PULSES]; /* when each was asked, by number modulo size */
    wire_slot pulse_chosen[FORWARDER_PULSES]; /* own_chosen then */
    wire_time unanswered_since;        /* the first pulse since the managers answered last; 0: none */
    wire_time pulse_at;                /* the last one that was due by time ... */
    wire_time pulse_deadline;          /* ... and the next one */
    uint64_t refusing;                 /* replicas whose machines refuse connections, a bit each ... */
    wire_time refused_at;              /* ... the last one of them since then */
    uint64_t lease_epoch;              /* epoch in which this replica may answer reads ... */
    wire_time lease_until;             /* ... before then */
    wire_time tick;                    /* next look at what is overdue */
    bool told_leading;                 /* the API was told that this is the head ... */
    struct wire_ballot told_ballot;    /* ... of this epoch */
    bool told_reads;                   /* the API was told that reads are taken here */
    wire_time told_at;                 /* the API was told last */
    wire_time greet_at;                /* the other members are not greeted before then */
    wire_time greeted[WIRE_REPLICA_COUNT_MAX]; /* whose acceptor answered a greeting in this epoch last
                                                  when; to a member as if so when the epoch began */
    struct smr_counters counters;
};

static inline bool forwarder_is_head(const struct forwarder *self)
{
    return self->place == 0;
}

/* That member was started on another disk since it joined. */
static inline bool forwarder_is_replaced(const struct forwarder *self, const struct wire_chain_member *member)
{
    return self->peers.known[member->replica].birth.generation > member->birth.generation;
}

/* It takes calls. */
static inline bool forwarder_is_leading(const struct forwarder *self)
{
    return self->state == FORWARDER_ACTIVE && forwarder_is_head(self) && !self->gave_up &&
           ballot_is_none(self->newer);
}

static inline bool forwarder_is_tail(const struct forwarder *self)
{
    return self->place >= 0 && self->place == self->view.count - 1;
}

/* The keeper of a tail may have learned slots from a replica that is in a newer epoch already. In this one they
 * may have other values at other members, so those must not be told that they are acknowledged. */
static inline bool forwarder_vouches(const struct forwarder *self)
{
    return self->own_chosen <= self->vouched;
}

/* All it held is stored under this epoch. */
static inline bool forwarder_is_settled(const struct forwarder *self)
{
    return self->state == FORWARDER_ACTIVE && self->last >= self->held && !self->broken;
}

/* It holds all that was acknowledged before the epoch, and the disks of its chain have confirmed that. */
static inline bool forwarder_is_complete(const struct forwarder *self)
{
    return self->whole && self->has_compared;
}

static inline wire_replica forwarder_neighbour(const struct forwarder *self, int step)
{
    return self->view.members[self->place + step].replica;
}

static inline wire_replica forwarder_tail(const struct forwarder *self)
{
    return self->view.members[self->view.count - 1].replica;
}

/* --- forwarder.c ----------------------------------------------------------------------------------- */

/* The only way to change self->state. */
void forwarder_enter(struct forwarder *self, enum forwarder_state state);
struct wire_message *forwarder_send(struct forwarder *self, struct smr_out *out,
                                    enum wire_type type, enum wire_role to, wire_replica replica);
/* Makes the own keeper learn the acknowledged slots up to `upto`, which `peer` has. */
void forwarder_fetch(struct forwarder *self, wire_slot upto, wire_replica peer, struct smr_out *out);
void forwarder_tell_api(struct forwarder *self, wire_time now, struct smr_out *out);
void forwarder_refuse(struct forwarder *self, uint64_t tag, enum wire_status status, struct smr_out *out);
void forwarder_refuse_all(struct forwarder *self, struct smr_calls *queue, enum wire_status status, struct smr_out *out);

/* --- forwarder_epoch.c ------------------------------------------------------------------------------ */

void chain_epoch_pulse(struct forwarder *self, wire_time now, struct smr_out *out);
/* The machine of that replica refuses connections, or there is one again. */
void chain_epoch_receive_line(struct forwarder *self, wire_time now, wire_replica replica, bool up,
                              struct smr_out *out);
void chain_epoch_receive_view(struct forwarder *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out);
void chain_epoch_receive_promise(struct forwarder *self, wire_time now, const struct wire_message *m,
                           struct smr_out *out);
/* Asks the own keeper again: while adopting, or because it seems to hold more than it said. */
void chain_epoch_prepare(struct forwarder *self, struct smr_out *out);
/* A head that has compared enough logs begins to work. */
void chain_epoch_settle(struct forwarder *self, wire_time now, struct smr_out *out);
/* The own keeper has said how far its bar is. */
void chain_epoch_note_chosen(struct forwarder *self, wire_time now, wire_slot chosen, struct smr_out *out);
/* Greets all other members; whether they answer is for the managers to know. */
void chain_epoch_greet(struct forwarder *self, struct smr_out *out);
bool chain_epoch_holds_lease(const struct forwarder *self, wire_time now);
/* The chain has no head that takes calls, and soon will: the head's process has ended, or this replica is about to take
 * its place. */
bool chain_epoch_is_vacant(const struct forwarder *self, wire_time now);
/* Returns a bit for each member whose disk was given all acknowledged writes, and was not replaced, as far as is known here. */
uint64_t chain_epoch_whole_members(const struct forwarder *self);

/* --- forwarder_compare.c ---------------------------------------------------------------------------- */

/* Both look for proof that the own disk is old: in the first view, and in what a peer calls acknowledged. */
void chain_compare_note_membership(struct forwarder *self, wire_time now);
void chain_compare_note_acked(struct forwarder *self, wire_time now, wire_slot acked);
/* Returns false if the own disk is old, and a replica has not spoken yet; then greets that one. */
bool chain_compare_may_adopt(struct forwarder *self, struct smr_out *out);
/* Outside: returns true if this replica may learn from the tail that said so, and join its chain. */
bool chain_compare_may_follow(struct forwarder *self, wire_time now, const struct wire_tail_tell_body *told);
/* The head has read its own log, and asks all replicas for theirs. */
void chain_compare_begin(struct forwarder *self, wire_time now, struct smr_out *out);
/* Asks the replicas that have not answered. */
void chain_compare_ask(struct forwarder *self, struct smr_out *out);
void chain_compare_receive_promise(struct forwarder *self, wire_time now, const struct wire_message *m,
                                   struct smr_out *out);
void chain_compare_receive_nack(struct forwarder *self, wire_time now, const struct wire_message *m,
                                struct smr_out *out);
/* Returns true if the head has all the answers that it needs. */
bool chain_compare_is_done(const struct forwarder *self, wire_time now);
/* This member now holds every answered write that the compared logs have. */
void chain_compare_end(struct forwarder *self);

/* --- forwarder_slots.c ------------------------------------------------------------------------------ */

/* Keeps a slot that is not known acknowledged; takes a reference to the batch. False: no place. */
bool chain_slots_keep(struct forwarder *self, wire_slot slot, struct buf *batch, bool stored);
void chain_slots_empty(struct forwarder *self);
/* Comparing: keeps a replica's value, unless the ring has one of a higher epoch. */
void chain_slots_offer(struct forwarder *self, const struct wire_entry *entry, bool is_own);
/* Adds the offered slots to the recovered ones, up to the first gap, and forgets the others. */
void chain_slots_take_offers(struct forwarder *self);
/* Stores again, under this epoch, what was recovered. */
void chain_slots_store_held(struct forwarder *self, wire_time now, struct smr_out *out);
void chain_slots_receive_accepted(struct forwarder *self, const struct wire_message *m);
void chain_slots_receive_stored(struct forwarder *self, const struct wire_message *m);
void chain_slots_receive_link(struct forwarder *self, wire_time now, const struct wire_message *m,
                              struct smr_out *out);
void chain_slots_receive_linked(struct forwarder *self, wire_time now,
                                const struct wire_message *m);
/* The tail has acknowledged slots up to `acked`. */
void chain_slots_acknowledge(struct forwarder *self, wire_slot acked);
/* The same, heard from somebody else than the own keeper, which is told. */
void chain_slots_learn_acked(struct forwarder *self, wire_slot acked, struct smr_out *out);
/* Moves `last` over what is stored. */
void chain_slots_advance(struct forwarder *self);
void chain_slots_settle(struct forwarder *self, wire_time now, struct smr_out *out);
void chain_slots_resend(struct forwarder *self, wire_time now, struct smr_out *out);
void chain_slots_link(struct forwarder *self, struct smr_out *out);

/* --- forwarder_reads.c ------------------------------------------------------------------------------ */

/* Reads wait here: it would answer them if its lease were not over since a moment ago. */
bool chain_reads_are_taken(const struct forwarder *self, wire_time now);
bool chain_reads_are_served(const struct forwarder *self, wire_time now);
void chain_reads_settle(struct forwarder *self, wire_time now, struct smr_out *out);
void chain_reads_receive_ask(struct forwarder *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out);
void chain_reads_receive_tell(struct forwarder *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out);
/* Asks the tail, for reads or for what it has acknowledged. */
void chain_reads_ask_tail(struct forwarder *self, wire_time now, struct smr_out *out);
void chain_reads_drop(struct forwarder *self, struct smr_out *out);
/* The commands of the batch concern these subjects; by +1 or -1. */
void chain_reads_touch(struct forwarder *self, struct span batch, int by);

/* --- forwarder_plan.c ---------------------------------------------------------------------------- */

/* Asks the managers for their plan, if it is time. */
void chain_plan_ask(struct forwarder *self, wire_time now, struct smr_out *out);
void chain_plan_receive(struct forwarder *self, const struct wire_message *m, struct smr_out *out);
/* Returns true if the view must wait until the own keeper has stored that the chain grows. */
bool chain_plan_delays_view(struct forwarder *self, const struct wire_chain *view);
/* The wished chain is without this seat ... */
bool chain_plan_is_surplus(const struct forwarder *self);
/* ... and all its members hold everything. */
bool chain_plan_lets_go(const struct forwarder *self, uint64_t reached);

#endif
