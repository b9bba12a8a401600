/* Inside the keeper: its state, what its files call of each other, and what protocols call. Nobody else includes
 * this. */
#ifndef MADKV_SMR_KEEPER_KEEPER_STATE_H
#define MADKV_SMR_KEEPER_KEEPER_STATE_H

#include "smr/events.h"
#include "smr/keeper/keeper.h"
#include "smr/lag/reason.h"
#include "smr/lag/steps.h"
#include "smr/lag/waits.h"
#include "smr/peers.h"
#include "wire/log/entry.h"
#include "wire/base/random.h"

#define KEEPER_CACHE_SLOTS 4096 /* places of the cache; a power of two */

/* A slot in memory. Everything accepted and not yet durable is here, and what is not here can be read
 * from the log. */
struct slot_cached {
    struct smr_log_entry entry; /* batch NULL: empty place */
    uint64_t put_number;        /* of its last put; durable once self->durable_puts reaches it */
    wire_time put_at;           /* when that was; 0: in an earlier life */
};

struct keeper;

/* What a protocol does of its own. */
struct keeper_protocol {
    /* A message from a proposer, but for ATTACH. */
    void (*receive)(struct keeper *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out);
    /* Whether the message makes sense in this protocol, by its fields alone. */
    bool (*fits)(const struct wire_message *m);
    /* Whether a leader of that ballot comes too late. NULL: if a higher one is promised. */
    bool (*is_past)(const struct keeper *self, struct wire_ballot ballot);
    /* Whether the value here is the one that the leader of that ballot has for the slot. NULL: if it was accepted in
     * that ballot. */
    bool (*agrees)(struct keeper *self, const struct smr_log_entry *entry, struct wire_ballot ballot,
                   struct smr_out *out);
    /* A peer sent the chosen value of the first slot that is not known chosen here. NULL: slots stand alone. */
    void (*make_way)(struct keeper *self, const struct wire_entry *entry, struct smr_out *out);
    /* At the end of every step; NULL: nothing. */
    void (*settle)(struct keeper *self, wire_time now, struct smr_out *out);
    /* A disk votes, and so waits until its peers have written it down and old leases are over. Else somebody
     * outside of the group says which disks count. */
    bool disks_vote;
    /* The proposer hands what it chose to its own applier and keeper, so what followers apply is not urgent. */
    bool hands_over;
    /* The proposer counts what it is told to be here as held: so that is durable, and said only once the
     * applier has told what it has. */
    bool counts_what_is_held;
    /* Logs are compared by their last entries, so the last one is never cut; and a vote goes to one candidate of a
     * round, so a disk that does not know to whom has none left in it. */
    bool compares_logs;
    /* Any proposer is served at any time. So a ballot names no electorate, and no lease gives the witnesses of a
     * restarted disk their time (history.c). */
    bool has_no_elections;
    size_t own_bytes; /* of keeper.own, zero at first */
    void (*free_own)(void *own); /* gives back what that holds; NULL: nothing */
};

enum { KEEPER_DIGESTS = 16 }; /* kept for peers that are some seconds behind */

/* A digest of this replica, and what peers have in its place (compare.c). */
struct own_digest {
    struct wire_digest_body of;              /* slot 0: an empty place */
    uint64_t others[WIRE_REPLICA_COUNT_MAX]; /* by voter: its hash that differs; 0: none does */
};

struct comparison {
    struct own_digest digests[KEEPER_DIGESTS]; /* a ring */
    size_t newest;                             /* index */
    struct own_digest from_log;                /* of a slot of which only a peer took a digest */
    wire_slot disputed; /* the newest slot after which a peer had other data */
    wire_slot copied; /* of a copy: digests after this slot are of the copied state */
    unsigned repeats; /* of the newest digest, by the applier */
};

/* What shows that a disk went back in time (history.c). */
struct history {
    struct position loaded;  /* the furthest that the own disk can have been before this start */
    struct position durable; /* where it is */
    wire_time waits_until;   /* the own proposer hears nothing before; WIRE_NEVER: it need not wait */
    uint64_t answers;        /* COMPARED that this process has sent */
};

/* The timers of doubt.c. */
struct doubt {
    wire_time gone_back_until; /* the mark has_gone_back goes then */
    wire_time ask_at;  /* the peers are asked then; WIRE_NEVER: there is no doubt */
    wire_time warn_at; /* the log says then that the doubt lasts; WIRE_NEVER: it has */
};

/* An operator's last order KEEP (keep.c). */
struct keep_order {
    wire_replica replica; /* whose data are the right ones */
    wire_time until;      /* the order counts until then */
    bool is_due;          /* the state goes once the next commit is durable */
};

/* What pings.c keeps. */
struct pings {
    struct smr_steps steps;    /* of this thread */
    struct smr_lag_notices notices; /* keep the own proposer measuring */
    uint64_t checkpoint_time;  /* as the applier said last */
    size_t put_bytes;          /* of the slots that the next commit holds */
    struct smr_mean commits;   /* how long they took since the own proposer's last PING */
    wire_time last_commit;     /* how long the last one took */
    struct wire_ping_body own; /* that PING; at 0: there was none */
};

struct readiness {
    wire_time counts_from; /* an earlier heartbeat sets no goal */
    bool has_goal;         /* the replica is ready once it has applied ... */
    wire_slot goal;        /* ... this slot */
};

/* A backup that follows the log (follow.c). */
struct followed {
    wire_slot hold;      /* it needs the log from this slot on; 0: this entry is free, and so are the later ones */
    uint64_t backup;     /* names it */
    wire_time asked_at;  /* its last question came then */
    wire_time moment_at; /* the newest moment that it can restore */
    uint8_t problems;    /* bits of enum wire_follower_problem */
};

struct keeper {
    struct wire_sender self;      /* how it signs as an acceptor */
    struct wire_sender learner;   /* how it signs as a learner */
    struct wire_electorate electorate; /* the newest that is durable */
    uint8_t replica_count;        /* its seats */
    wire_time seats_changed_at;   /* 0: not in this life */
    bool is_elastic;              /* it may change */
    const struct keeper_protocol *protocol; /* what it leaves to the protocol */
    void *own;                    /* what the protocol keeps of its own; NULL: nothing */
    wire_slot told_chosen;        /* of a chain: the bar the own proposer was told last */
    bool is_whole_member, is_spare_member; /* likewise: as in the last ATTACH */
    struct smr_timing timing;     /* see smr/config.h */
    struct smr_peers peers;       /* all that it knows of its peers, but for hard.births */
    struct smr_log log;           /* read only; the caller's */
    bool loaded;                  /* the first wake has read it */

    /* What must not be forgotten. hard.chosen is the bar: every slot up to it is chosen and its value
     * is the one in this log. The bar in memory may run ahead of the durable one, which is safe: it
     * is learned again. Never falls: hard.promised, hard.chosen, hard.cut. */
    struct wire_hard_state hard;
    bool state_dirty;             /* hard.chosen moved since the last put of the state */
    bool put_this_round;          /* something is put already, so the bar rides along for free */
    wire_slot slots_this_round;   /* put since it last settled */
    uint64_t puts;                /* puts so far */
    uint64_t durable_puts;        /* of them known durable */
    enum smr_room log_room;       /* as the actor said last */
    bool is_state_full;           /* as the applier said last ... */
    uint64_t value_bytes_max;     /* ... likewise; 0: no limit */
    wire_time limit_again;        /* when to tell the proposers of that limit again */
    wire_time state_had_room_at;  /* when the state last had room for all values */
    bool has_told_lack;           /* the log says that it has none */
    bool full;                    /* the log or the state has no room for more */
    wire_time full_since;         /* full: since when */
    wire_time save_again;         /* full: no checkpoint is asked for before */
    wire_slot highest;            /* highest slot ever accepted or learned */
    wire_slot durable_highest;    /* that, as of the last commit */

    wire_time now;                /* of the message at hand */
    struct slot_cached cache[KEEPER_CACHE_SLOTS]; /* by slot modulo size */
    size_t cache_bytes;           /* of batches in it */
    wire_slot cache_low;          /* no slot below is cached */
    struct smr_log_entry lent;    /* last read that the cache had no place for */

    struct wire_ballot leader;    /* ballot last heard from a leader */
    wire_time leader_heard;       /* its last heartbeat, or its first word; long ago for never */
    wire_time candidate_heard;    /* a candidate was promised its ballot last; likewise */
    wire_time helps_after;        /* nobody is helped before: for leases that an earlier life granted */
    struct wire_ballot lease;     /* newest leader a lease was granted to ... */
    wire_time lease_until;        /* ... and nobody else is helped before */
    struct wire_ballot released;  /* newest leader that wants no lease any more, for good */
    wire_slot bar_heard;          /* highest chosen bar anybody spoke of; slots up to it are chosen */

    wire_replica teacher;         /* peer asked for slots, or to be asked next */
    wire_time learn_deadline;     /* the answer is overdue then; WIRE_NEVER: nothing asked */
    wire_time learn_asked;        /* when the last question was sent */
    wire_time learn_slack;        /* a question waits so much longer than `resend`, since answers came twice */
    bool gives_way;               /* nothing is asked: that waits for the applier, at the latest until then */
    bool curious;                 /* since it began nobody has said how far the others are ... */
    wire_time curious_at;         /* ... and then a peer is asked, long before a leader may find the way
                                     here: it waits longer and longer between two attempts */
    wire_slot damaged;            /* chosen slot to be repaired from a peer; 0: none */

    bool reads_here;              /* clients read here, whoever leads */
    bool applier_attached;        /* it said where to feed from */
    wire_slot applied;            /* as the applier said last */
    wire_slot fed;                /* last slot sent to it */
    wire_slot handed_from;        /* from here to the bar the own proposer has sent them; 0: none */
    size_t fed_bytes;             /* bytes on their way to it */
    uint32_t fed_sizes[WIRE_FEED_SLOTS]; /* of the slots on their way, by slot modulo size */
    wire_time feed_deadline;      /* no progress until then: feed again from applied */

    wire_slot saved;              /* as the applier said last: in a durable checkpoint */
    wire_slot safe;               /* every replica has all slots up to it on its disk */
    wire_slot flush_slot;         /* a checkpoint waits until the bar on the disk is there; 0: none does */
    wire_slot put_chosen;         /* the bar as last put */
    wire_slot stored;             /* the durable bar, for the leader: known chosen even after a crash, but what the last commit
                                     said of it may be lost with the power (smr/log.h) */
    struct smr_checkpointing checkpointing; /* how much of the log is kept */
    wire_slot held;               /* a peer is sent the state after it, and will need what is behind ... */
    wire_time held_until;         /* ... until then, ... */
    uint64_t held_bytes;          /* ... as long as that takes no more than this beyond the tail ... */
    wire_replica held_for;        /* ... namely this one */
    struct followed followed[WIRE_FOLLOWERS_MAX]; /* see there */
    unsigned asked_in_vain;       /* questions for slots since one helped */
    unsigned cut_at;              /* bit per peer that has cut the slot asked for ... */
    wire_slot cut_least;          /* ... and how far the one that cut least */
    bool fetching;                /* the checkpointer was told to fetch a snapshot ... */
    uint64_t held_there;          /* ... and the peer that sends it said `held` of its log last, ... */
    wire_replica held_by;         /* ... namely this one; meaningless while that is 0 */
    bool stateless;               /* the applier's state is older than this log reaches back: it was lost,
                                     and a snapshot is wanted before anything can be applied */
    wire_time refusal_said;       /* people were told last of a piece of a snapshot that does not fit */
    wire_time complained;         /* people were told last of a slot that nobody can repair */

    bool votes;                   /* hard.admitted, that is durable, and there is no doubt */
    bool adopted;                 /* reborn or resuming: enough have answered */
    uint32_t other;               /* a manager: highest generation, not below the own one, that a peer
                                     knows another disk of; 0: none */
    bool sought;                  /* likewise: a peer's proposer has come to this process */
    unsigned unsought;            /* looks since it could have been reborn but for that */
    wire_slot wanted;             /* reborn, adopted: known chosen up to there before it votes */
    bool accepts_loss;            /* as in smr_config */
    bool has_named_loss;          /* this process has asked the operator to accept one */
    wire_time reports_from;       /* of only_voter.c: the peers' earlier reports do not count; 0: none counts yet */
    wire_time birth_deadline;     /* peers are shown this disk again then */
    uint64_t seed;                /* of the nonce of a new birth */
    uint64_t features;            /* that the machine of this program knows */
    uint64_t withheld;            /* as in smr_config */
    bool is_founder;              /* as in smr_config */
    uint64_t features_used;       /* in the group, as the applier said last */
    struct comparison comparison; /* with the peers' data */
    struct pings pings;           /* how slow this replica is */
    struct history history;       /* of the own disk and the peers' */
    struct wire_marks marks;      /* as this process found them, or as it is about to store them */
    struct doubt doubt;           /* see there */
    struct keep_order keep;       /* see there */
    bool has_predecessor;         /* as in smr_config, until a voter has answered */
    bool awaits_bootstrap;        /* likewise, or until the order has come */
    struct readiness ready;       /* see ready.c */
    wire_slot replays_to;         /* a manager cannot tell its cluster before it has applied this slot; 0: it can */
    bool has_met_stranger;        /* the log has said that a peer is of another cluster */

    wire_time progress_at;        /* when it last learned slots from a peer, or an electorate; 0: never */
    wire_slot behind_from;        /* the bar when this replica fell behind; 0: it is not */
    wire_time behind_since;       /* when */
    wire_time behind_shown;       /* people were told last how far it is */
    struct wire_writer scratch;   /* for lists */
    struct smr_out deferred; /* messages with slots that wait for the applier, oldest first */
    struct smr_events events;     /* what happened lately */
    struct smr_counters counters;
};

/* --- slots.c ---------------------------------------------------------------------------- */

/* The slot as this replica has it: WIRE_OK (*entry borrowed, good until the next slot function),
 * WIRE_NOT_FOUND, WIRE_DAMAGED. A log that cannot be read sets out->fatal and yields WIRE_FAILED. */
enum wire_error keeper_slot(struct keeper *self, wire_slot slot,
                              const struct smr_log_entry **entry, struct smr_out *out);
/* When this life stored the slot; 0: it did not, or has it in memory no longer. */
wire_time keeper_put_at(struct keeper *self, wire_slot slot);
/* Whether the slot may be stored: its place in memory is not taken by another one that is not durable
 * yet. So what waits for a commit is bounded, however long that takes. */
bool keeper_has_place(struct keeper *self, wire_slot slot);
/* Keeps the entry in memory and puts it. There must be a place. */
void keeper_store(struct keeper *self, const struct smr_log_entry *entry, struct smr_out *out);
/* The slots behind `last` go, from memory and disk. None of them is known chosen. */
void keeper_drop(struct keeper *self, wire_slot last, struct smr_out *out);
/* Puts the hard state as it is now. */
void keeper_put_state(struct keeper *self, struct smr_out *out);
/* Percent of the room in which the log is held for a peer that is sent a snapshot that it takes; 0: it is
 * not. */
uint64_t keeper_held_percent(const struct keeper *self, wire_time now);
/* A peer asks for slots from `from` on: if it is the one that the log is held for, it has taken the snapshot
 * over and goes on from there, and needs the rest for as long as it asks. */
void keeper_hold_on(struct keeper *self, wire_time now, wire_replica peer, wire_slot from);
/* Removes some of what nobody will ever ask for; called when a commit happens anyway. */
void keeper_cut(struct keeper *self, wire_time now, struct smr_out *out);
/* The log is longer than its tail and the slots of one checkpoint, as after it was held for a peer. Then even an idle
 * replica cuts it. */
bool keeper_has_overgrown(const struct keeper *self);
void keeper_cache_clear(struct keeper *self);
/* Appends entries from `from` to `to` to self->scratch until a chunk is full, and returns the last
 * slot covered (a slot without an entry is covered). chosen_only: stop before the first slot that is
 * missing. On a damaged slot *damaged is set and the list ends before it. */
wire_slot keeper_list(struct keeper *self, wire_slot from, wire_slot to, bool chosen_only,
                        bool *damaged, struct smr_out *out);

/* --- keeper.c ----------------------------------------------------------------------------------- */

/* A message back to who sent `to`, to be filled in. */
struct wire_message *keeper_answer(struct keeper *self, struct smr_out *out,
                                     enum smr_effect_kind kind, enum wire_type type,
                                     const struct wire_message *to);
/* "No": promised is higher than ballot, or something else stands against it. */
void keeper_nack(struct keeper *self, const struct wire_message *m, struct wire_ballot ballot,
                   wire_slot slot, struct smr_out *out);

/* Can all that is chosen be read and applied here? */
bool keeper_is_fit(const struct keeper *self);
/* Says to the own proposer how things stand. */
void keeper_tell_proposer(struct keeper *self, wire_time now, struct smr_out *out);
/* Whether a leader or candidate of that ballot comes too late. */
bool keeper_is_past(const struct keeper *self, struct wire_ballot ballot);
/* Raises the promised ballot. */
void keeper_promise(struct keeper *self, struct wire_ballot ballot, struct smr_out *out);
/* A leader of `ballot` spoke, and nothing higher was promised. */
void keeper_hear_leader(struct keeper *self, wire_time now, struct wire_ballot ballot,
                          struct smr_out *out);
/* The same by a heartbeat. Only these show that it lives: values may have been on a slow line for long. */
void keeper_hear_heartbeat(struct keeper *self, wire_time now, struct wire_ballot ballot, struct smr_out *out);

/* --- birth.c ----------------------------------------------------------------------------- */

/* Whether this disk votes, and if not, what it waits for. */
enum wire_standing birth_standing(const struct keeper *self);
const char *birth_standing_text(enum wire_standing standing);
/* The births every vote carries. */
struct wire_generations birth_generations(const struct keeper *self);
/* The hard state was read. */
void birth_load(struct keeper *self);
/* The electorate has changed, and with it the seats whose answers count. */
void birth_ask_anew(struct keeper *self, wire_time now);
/* A peer shows its disk. */
void birth_receive(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Call it before a sender is judged: a manager's disk that is written down here beats one that only has spoken. */
void birth_prefer_recorded(struct keeper *self, const struct wire_message *m);
/* A peer of this group, whose message was turned away at the door, is told if its disk is the reason. */
void birth_refuse(struct keeper *self, const struct wire_message *m, struct smr_out *out);
void birth_receive_known(struct keeper *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out);
/* A message of a proposer while this disk does not vote. */
void birth_hear(struct keeper *self, wire_time now, const struct wire_message *m,
                struct smr_out *out);
/* A disk that does not vote takes over a peer's promise; and it sets out to learn up to that slot, before it votes. */
void birth_promise(struct keeper *self, struct wire_ballot highest, struct smr_out *out);
void birth_adopt(struct keeper *self, wire_time now, wire_slot wanted, struct smr_out *out);
/* Takes the next step towards voting if all it needs is there. */
void birth_settle(struct keeper *self, wire_time now, struct smr_out *out);
void birth_durable(struct keeper *self, wire_time now, struct smr_out *out);
/* Answers the order BOOTSTRAP. */
void birth_receive_order(struct keeper *self, const struct wire_message *m, struct smr_out *out);
void birth_wake(struct keeper *self, wire_time now, struct smr_out *out);
/* Sends BIRTH to the peer, which answers with BIRTH_KNOWN. */
void birth_show(struct keeper *self, wire_replica peer, struct smr_out *out);

/* --- only_voter.c --- */

/* Returns true if this disk has replaced an only voter's during a change that is not settled yet. */
bool only_voter_is_new(const struct keeper *self);
/* Returns true if this is such a disk, and that replica's proposer might rely on its memory. */
bool only_voter_ignores(const struct keeper *self, wire_replica proposer);
/* Returns true if such a disk has heard all other seats, and may vote only if the operator accepts a loss. */
bool only_voter_needs_operator(const struct keeper *self);
/* Repeats the messages of such a disk that does not vote yet. */
void only_voter_wake(struct keeper *self, wire_time now, struct smr_out *out);
/* Takes such a disk's next step towards voting. Returns true if it may vote now. */
bool only_voter_prepare(struct keeper *self, wire_time now, struct smr_out *out);

/* --- programs.c --- */

/* Whether that replica's process has said that it knows all features that the group uses. */
bool programs_is_fit(const struct keeper *self, wire_replica replica);
/* Whether this program and that peer's both know COMPARE. */
bool programs_can_compare(const struct keeper *self, wire_replica peer);
/* Asks the peer for its features, unless it has named some. */
void programs_ask_if_unknown(struct keeper *self, wire_replica peer, struct smr_out *out);
/* The own applier says that the group uses these features. */
void programs_note_used(struct keeper *self, uint64_t features);
/* Any message that the door has let in. Call it before a FEATURES is handled. */
void programs_note_sender(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* FEATURES_ASK of the own API. */
void programs_ask_all(struct keeper *self, struct smr_out *out);
/* The order FINALIZE. */
void programs_receive_order(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* FEATURES_ASK, FEATURES and BIRTH_KNOWN of a peer. */
void programs_receive_ask(const struct keeper *self, const struct wire_message *m, struct smr_out *out);
void programs_receive_answer(struct keeper *self, const struct wire_message *m, struct smr_out *out);
void programs_receive_birth_known(struct keeper *self, const struct wire_message *m, struct smr_out *out);

/* --- compare.c --- */

/* DIGEST of the own applier; COMPARE and COMPARED of a peer. */
void compare_receive_digest(struct keeper *self, const struct wire_message *m, struct smr_out *out);
void compare_receive_question(struct keeper *self, const struct wire_message *m, struct smr_out *out);
void compare_receive_answer(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Asks the peer for its newest digest up to that slot. */
void compare_ask(struct keeper *self, wire_replica peer, wire_slot slot, struct smr_out *out);
/* The state after that slot comes from a peer, or will. */
void compare_note_copy(struct keeper *self, wire_slot slot);
/* Returns true if a snapshot of that peer may replace the own state. */
bool compare_trusts(const struct keeper *self, wire_replica peer);
/* Returns true if this replica needs a snapshot, and trusts no peer's. */
bool compare_is_stranded(const struct keeper *self);
/* The own state goes, and with it all disputes over it. */
void compare_forget_disputes(struct keeper *self);
void compare_figures(const struct keeper *self, struct wire_writer *out);

/* --- doubt.c --- */

/* The own disk went back in time; a peer knows that start of it. accuser: that peer, or NULL. Ends the process, unless it is in
 * doubt already. */
void doubt_disk(struct keeper *self, uint64_t known_start, const struct wire_sender *accuser, struct smr_out *out);
/* A majority has other data after that slot. Likewise. */
void doubt_data(struct keeper *self, wire_slot slot, struct smr_out *out);
/* The own chain has gone on without slots that this disk knows to be acknowledged. Likewise. */
void doubt_chain(struct keeper *self, struct smr_out *out);
/* The hard state was read, and birth_load has seen it. */
void doubt_load(struct keeper *self, wire_time now);
/* COMPARE and COMPARED of a peer. */
void doubt_ask_back(struct keeper *self, const struct wire_message *m, struct smr_out *out);
void doubt_note_compared(struct keeper *self, const struct wire_message *m);
/* Any message that the door has refused. */
void doubt_note_refused(struct keeper *self, const struct wire_message *m);
/* Returns true unless that peer is known to lack WIRE_FEATURE_DOUBT, or is this replica. */
bool doubt_is_understood(const struct keeper *self, wire_replica peer);
/* Asks all peers for their reports. */
void doubt_ask_all(struct keeper *self, wire_time now, struct smr_out *out);
/* SOUNDNESS of a peer. */
void doubt_receive(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Returns true if the peer has lately said that it votes, and holds the slot that the doubt is about. */
bool doubt_could_fetch_from(const struct keeper *self, wire_replica peer);
void doubt_wake(struct keeper *self, wire_time now, struct smr_out *out);
void doubt_figures(const struct keeper *self, struct wire_writer *out);

/* --- keep.c --- */

/* ADMIN of the own API. */
void keep_receive_order(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Returns true if an operator keeps a replica whose data differ from the own ones. */
bool keep_is_overruled(const struct keeper *self);
/* A COMPARED that shows other data. */
void keep_note_difference(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* All that was put is durable. */
void keep_durable(const struct keeper *self, struct smr_out *out);

/* --- relay.c --- */

/* Take FORWARD, FORWARDED or ALIVE: from a sibling, and from a peer. */
void relay_to_peer(struct keeper *self, const struct wire_message *m, struct smr_out *out);
void relay_from_peer(struct keeper *self, const struct wire_message *m, struct smr_out *out);

/* --- pings.c --- */

/* A commit has ended. Call it before durable_puts is raised. */
void pings_note_commit(struct keeper *self, wire_time now);
/* PING of the own proposer or of a peer's. */
void pings_receive(struct keeper *self, const struct wire_message *m, struct smr_out *out);

/* --- history.c --- */

/* The hard state was read; all that was put is durable. */
void history_load(struct keeper *self, wire_time now);
void history_durable(struct keeper *self);
/* Ends the wait for witnesses after a start, once they have answered or had their time. */
void history_settle(struct keeper *self, wire_time now, struct smr_out *out);
/* Returns a COMPARE with what this replica remembers of the peer's disk. */
struct wire_compare_body history_of(const struct keeper *self, wire_replica peer);
/* Any message of the group, before the door has seen it. */
void history_remind(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Takes a peer's COMPARE. Raises a doubt if the own disk went back in time. */
void history_check(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Completes an own COMPARED; notes a peer's. */
void history_sign(struct keeper *self, struct wire_compared_body *answer);
void history_note(struct keeper *self, const struct wire_message *m);

/* --- cluster.c --- */

/* The hard state was read. */
void cluster_load(struct keeper *self);
/* APPLIED, after the learner has taken it. */
void cluster_note_applied(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Ends the silence of a manager's start, once it can tell its cluster or needs its peers for that. */
void cluster_settle(struct keeper *self, wire_time now, struct smr_out *out);
/* Returns true if the message is from a replica of this group and cluster, and may be handled now. */
bool cluster_admits(struct keeper *self, const struct wire_message *m, struct smr_out *out);

/* --- votes.c ---------------------------------------------------------------------------------------- */

/* The answer to a candidate that asked whether it would get the vote. */
void vote_answer_ask(struct keeper *self, const struct wire_message *m, struct wire_ballot ballot,
                     enum wire_verdict verdict, struct smr_out *out);
/* The candidate gets the vote; its ballot is put. */
void vote_give(struct keeper *self, wire_time now, struct wire_ballot ballot, struct smr_out *out);
/* PREPARE of a candidate that gets the vote: the answer has a chunk of the log, from where the message says. The same
 * message with a larger `from` gets the next one. */
void vote_with_log(struct keeper *self, wire_time now, const struct wire_message *m, struct smr_out *out);

/* --- leases.c --------------------------------------------------------------------------------------- */

/* Whether a lease forbids to promise anything to that candidate. */
bool lease_binds(const struct keeper *self, wire_time now, wire_replica candidate);
/* For so many microseconds a lease forbids to promise anything to any candidate but the leader. */
uint64_t lease_left(const struct keeper *self, wire_time now);
/* Whether a leader that the candidate is not holds a lease of this acceptor. */
bool lease_leader_lives(const struct keeper *self, wire_time now, wire_replica candidate);
/* Whether the candidate should not begin to campaign: for that lease, or for one that a restart may have forgotten. */
bool lease_forbids_campaign(const struct keeper *self, wire_time now, wire_replica candidate);
/* Somebody else was promised its ballot lately, and may be about to lead. */
bool lease_candidate_lives(const struct keeper *self, wire_time now, wire_replica candidate);
/* Whether the ballot of a message from a proposer is its own: it speaks for the replica it names. */
bool leader_fits(const struct wire_message *m);
/* What leaders of every protocol with elections say. */
void leader_receive(struct keeper *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out);

/* --- electorate.c --------------------------------------------------------------------------------- */

/* No other replica holds the log. */
bool keeper_is_alone(const struct keeper *self);
/* The hard state was read; and all that was put is durable. */
void electorate_load(struct keeper *self, struct smr_out *out);
void electorate_durable(struct keeper *self, wire_time now, struct smr_out *out);
void electorate_receive(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Whether a proposer's message, or a BIRTH, is to be answered. A sender with another stamp is told the electorate. */
bool electorate_admits(struct keeper *self, wire_time now, const struct wire_message *m, struct smr_out *out);
bool electorate_admits_birth(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Sends that replica's proposer the electorate. */
void electorate_tell_proposer(const struct keeper *self, wire_replica replica, struct smr_out *out);
/* Unless it is the one of the flags. */
void electorate_tell_api(const struct keeper *self, struct smr_out *out);
void electorate_figures(const struct keeper *self, wire_time now, struct wire_writer *out);

/* --- learner.c ------------------------------------------------------------------------------------ */

/* Slots up to `bar` are chosen; those this replica accepted under `ballot` have that value. */
void learner_note_chosen(struct keeper *self, wire_time now, struct wire_ballot ballot,
                         wire_slot bar, struct smr_out *out);
void learner_receive_learn(struct keeper *self, wire_time now, const struct wire_message *m,
                           struct smr_out *out);
void learner_receive_learned(struct keeper *self, wire_time now, const struct wire_message *m,
                             struct smr_out *out);
void learner_receive_catch_up(struct keeper *self, wire_time now, const struct wire_message *m,
                              struct smr_out *out);
void learner_receive_applied(struct keeper *self, wire_time now, const struct wire_message *m,
                             struct smr_out *out);
/* Asks a peer for slots if some are wanted and no question is open. */
void learner_ask_if_wanting(struct keeper *self, wire_time now, struct smr_out *out);
void learner_feed(struct keeper *self, wire_time now, struct smr_out *out);
void learner_wake(struct keeper *self, wire_time now, struct smr_out *out);

/* --- learner_snapshot.c --------------------------------------------------------------------------- */

/* The slot that a peer is asked for: the damaged one, or the one behind the bar. */
wire_slot learner_wanted(const struct keeper *self);
/* A question for slots is about to be asked: if all peers were asked and one has cut them, or if the own
 * state is lost, a snapshot is wanted. */
void learner_note_asked(struct keeper *self, wire_time now, struct smr_out *out);
/* A peer has no slots up to `cut` any more. */
void learner_note_cut(struct keeper *self, wire_replica peer, wire_slot cut);
/* Slots were learned. */
void learner_note_helped(struct keeper *self, struct smr_out *out);
/* The applier says that its state is one that this log does not lead on from, or (false) no longer. */
void learner_note_stateless(struct keeper *self, wire_time now, bool stateless,
                            struct smr_out *out);
/* The own state is after `slot`, though the log does not lead there: a snapshot was installed. */
void learner_jump(struct keeper *self, wire_time now, wire_slot slot, struct smr_out *out);
/* SNAPSHOT_ASK of the own checkpointer, STREAMING of the own streamer; answers of peers' streamers, on
 * their way to the own checkpointer. */
void learner_relay_ask(struct keeper *self, const struct wire_message *m, struct smr_out *out);
void learner_receive_streaming(struct keeper *self, wire_time now, const struct wire_message *m);
void learner_relay_answer(struct keeper *self, const struct wire_message *m, struct smr_out *out);

/* --- follow.c --------------------------------------------------------------------------------- */

/* LOG_ASK, from the own API. */
void follow_receive_ask(struct keeper *self, const struct wire_message *m, struct smr_out *out);
/* Returns the last slot that no backup needs. */
wire_slot follow_lets_go(const struct keeper *self, wire_time now);
void follow_figures(const struct keeper *self, wire_time now, struct wire_writer *out);

/* --- room.c ----------------------------------------------------------------------------------------- */

/* As `room` of smr/role.h. */
void room_note_log(void *role, wire_time now, enum smr_room room, struct smr_out *out);
/* Returns true if this replica has no room for some values, or for any. */
bool room_is_short(const struct keeper *self);
/* Call it after each APPLIED. */
void room_note_state(struct keeper *self, wire_time now, const struct wire_applied_body *applied, struct smr_out *out);
/* Returns true if the message brings slots while too many wait for the applier. The log would else grow until the disk
 * is full, since it is cut only behind a checkpoint. */
bool room_refuses(const struct keeper *self, const struct wire_message *m);
/* Keeps such a message in self->deferred, so that its sender need not repeat it. Drops it if too many wait. */
void room_defer(struct keeper *self, const struct wire_message *m);

/* --- ready.c ---------------------------------------------------------------------------------- */

void ready_load(struct keeper *self);
/* The replica has acknowledged a leader, who has chosen all slots up to `chosen`. */
void ready_note_heartbeat(struct keeper *self, wire_time now, wire_slot chosen);
/* The keeper's `why_unready` (smr/role.h). */
const char *ready_why_not(const void *keeper);

#endif
