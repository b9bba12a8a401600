/* Inside QuePaxa's proposer: its state, and what its files call of each other. */
#ifndef MADKV_SMR_QUEPAXA_PROPOSER_STATE_H
#define MADKV_SMR_QUEPAXA_PROPOSER_STATE_H

#include "smr/proposer/proposer_state.h"
#include "wire/log/batch.h"
#include "wire/log/register.h"

#define QUEPAXA_NO_SLOT (UINT64_MAX / 2) /* as opening_slot: a barrier has yet to find it */

/* What a recorder has answered in the present step. */
struct reply {
    uint32_t priority; /* of the proposal that it holds */
    uint32_t prior;    /* as in its register */
    struct buf *batch; /* of that proposal */
};

/* One slot that this proposer works on. The slot's struct proposal has the batch of the present
 * proposal, and a bit for each reply that counts. */
struct instance {
    uint32_t step;     /* 4 * round + phase */
    uint32_t priority; /* of the present proposal */
    struct buf *own;   /* the batch that this proposer made for the slot */
    uint64_t epoch;    /* quepaxa.epoch at that time */
    struct reply replies[WIRE_REPLICA_COUNT_MAX]; /* by recorder */
};

/* The newest barrier. base.read_acks has a bit for each answer that counts. */
struct barrier {
    uint64_t number;   /* counts up from a random one */
    bool is_open;      /* it has no quorum yet */
    wire_time began;   /* when */
    wire_slot highest; /* of the answers */
};

/* A follower's question whether the leader still answers. */
struct probe {
    uint64_t barrier;        /* number of the first one that counts; 0: there is no question */
    wire_time deadline;      /* the grace ends; WIRE_NEVER: it has not begun */
    bool follows_timeout;    /* an election timeout has begun it, not a client or a dead process */
    bool has_leaders_answer; /* the last leader's recorder has answered */
    bool has_own_answer;     /* the own recorder has answered */
    bool misses_leader;      /* it has heard no heartbeat lately, ... */
    bool peer_hears_leader;  /* ... and whether another recorder has */
    wire_time commit;        /* how long the own recorder's last commit took */
    struct wire_ballot dead; /* the last leader that was probed because its process had ended */
    struct smr_calls writes; /* hedged writes that wait for the answer */
};

/* base.chosen, next, rounds, ring and submits are in use on followers, too. */
struct quepaxa {
    struct proposer base; /* first, so that the shared role's functions take this struct */
    struct instance instances[WIRE_QUEPAXA_SLOTS]; /* by slot modulo size */
    wire_slot wins;         /* slots in a row, up to base.chosen, that own batches have won */
    wire_slot last_won;     /* the newest slot that one has won */
    wire_slot told;         /* base.chosen, as the peers' recorders were told last ... */
    wire_slot told_own;     /* ... and the own one */
    wire_time resend_at;    /* unanswered BARRIERs go again; WIRE_NEVER: there are none */
    wire_time repeat_at;    /* following: likewise for RECORDs ... */
    unsigned repeats;       /* ... and how often that wait was doubled since a step had a quorum */
    wire_time calm_at;      /* recent changes of leader lengthen the grace until then */
    wire_slot log_slot;     /* leading: the own recorder has answered with this commit index ... */
    wire_time log_since;    /* ... since then, although it was told a higher one */
    unsigned bid_slots;     /* following: slots that the bid has left */
    wire_slot bid_after;    /* following: the last slot that had a proposal when the bid began */
    wire_replica rival;     /* following: the replica that won the last slot, ... */
    unsigned rival_wins;    /* ... and how many in a row it has won by a competing bid */
    unsigned losses;        /* following: own batches in a row that have lost */
    uint64_t epoch;         /* counts the times that the API gave up its calls */
    wire_time urgent_after; /* following: no write counts as urgent before, since a rival bids */
    wire_slot
        forgotten; /* of an only voter's new disk: the lost one may have recorded up to here */
    struct barrier barrier;
    struct probe probe;
    uint32_t stamp;            /* of the configuration that the replies in hand are of */
    struct wire_ballot leader; /* base.leader, as it was noticed last ... */
    bool leads;                /* ... and whether base.state was that of a leader */
};

static inline struct instance *quepaxa_instance(struct quepaxa *self, wire_slot slot)
{
    return &self->instances[slot % WIRE_QUEPAXA_SLOTS];
}

/* A quorum is a majority of the voters; during a reconfiguration, of the old and of the new. */
static inline bool quepaxa_is_quorum(const struct quepaxa *self, unsigned bits)
{
    return electorate_elects(&self->base.known, bits);
}

/* Returns true if the answer is from a voter, and of this proposer's configuration. */
static inline bool quepaxa_counts(const struct quepaxa *self, const struct wire_message *m)
{
    return m->sender.stamp == self->stamp &&
           m->sender.replica < wire_electorate_seats(&self->base.known);
}

/* Returns true if this replica may begin to propose while it does not lead. */
static inline bool quepaxa_may_bid(const struct quepaxa *self)
{
    const struct proposer *base = &self->base;
    return base->fit && !base->leaving && base->self.replica < wire_electorate_seats(&base->known);
}

/* --- phases.c --------------------------------------------------------------------------------- */

/* Writes the RECORD of the slot's present step. */
void phases_request(struct proposer *base, const struct proposal *p, wire_replica to,
                    struct smr_out *out);
void phases_receive(struct quepaxa *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out);
/* Repeats the present step of each open slot: to the seats that have not answered, among `bits`. */
void phases_resend(struct quepaxa *self, wire_time now, unsigned bits, struct smr_out *out);
/* Drops the instance's batches. */
void phases_end(struct instance *instance);

/* --- window.c --------------------------------------------------------------------------------- */

/* Passes on the slots that are decided, in order. */
void window_advance(struct quepaxa *self, wire_time now, struct smr_out *out);
/* Proposes in further slots, as far as there is a reason and room. */
void window_propose(struct quepaxa *self, wire_time now, struct smr_out *out);
/* Tells the recorders of decisions that no RECORD has carried. */
void window_tell_recorders(struct quepaxa *self, struct smr_out *out);
/* Leading, with each heartbeat: has slots decided again that no recorder knows to be chosen. */
void window_watch_log(struct quepaxa *self, wire_time now, struct smr_out *out);
/* HEARD of the own recorder. */
void window_note_forgotten(struct quepaxa *self, wire_time now,
                           const struct wire_heard_body *heard);
/* Forgets all slots beyond the own recorder's commit index, and takes a new name as an author. */
void window_restart(struct quepaxa *self, wire_time now);

/* --- barrier.c -------------------------------------------------------------------------------- */

/* Begins a barrier if one is needed and none is open. */
void barrier_begin(struct quepaxa *self, wire_time now, struct smr_out *out);
void barrier_receive(struct quepaxa *self, wire_time now, const struct wire_message *m,
                     struct smr_out *out);
/* Asks the seats again that have not answered, among `bits`. */
void barrier_resend(struct quepaxa *self, unsigned bits, struct smr_out *out);
/* Refuses a follower's calls if the open barrier has had its time. */
void barrier_expire(struct quepaxa *self, wire_time now, struct smr_out *out);
/* The configuration has changed, or a leadership begins whose first own slot is `first`. */
void barrier_set_opening(struct quepaxa *self, wire_slot first);

/* --- hedging.c -------------------------------------------------------------------------------- */

/* Following: takes a READ, or a SUBMIT that is marked as hedged. */
void hedging_receive_call(struct quepaxa *self, wire_time now, const struct wire_message *m,
                          struct smr_out *out);
/* Begins a probe, unless one or a bid is under way. */
void hedging_suspect(struct quepaxa *self, bool follows_timeout);
/* Asks all recorders whether they hear the leader, and takes an answer. */
void hedging_ask_about_leader(struct quepaxa *self, struct smr_out *out);
void hedging_note_asked(struct quepaxa *self, const struct wire_message *m);
/* Takes note of an answer to any barrier; and of a barrier's quorum. */
void hedging_note_answer(struct quepaxa *self, const struct wire_message *m, struct smr_out *out);
void hedging_note_quorum(struct quepaxa *self, wire_time now);
/* Repeats the probe's question while its grace lasts. */
void hedging_ask_again(struct quepaxa *self, struct smr_out *out);
/* Ends the probe, and refuses the writes that wait for it. */
void hedging_refuse(struct quepaxa *self, struct smr_out *out);
/* The leader has not answered in time. */
void hedging_end_grace(struct quepaxa *self, struct smr_out *out);
/* Proposes the writes that wait, and enough empty batches to become the leader. */
void hedging_bid(struct quepaxa *self);
/* A batch of that replica has won the slot against an own one. */
void hedging_note_loss(struct quepaxa *self, wire_time now, wire_slot slot, wire_replica winner,
                       struct smr_out *out);
/* Call it each time that base.chosen rises: it begins or ends the leadership. */
void hedging_count_wins(struct quepaxa *self, wire_time now, struct smr_out *out);
/* Reacts to a new leader, a dead one, or the end of the own leadership. */
void hedging_watch_leader(struct quepaxa *self, wire_time now, struct smr_out *out);

#endif
