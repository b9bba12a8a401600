/* The path to one group: which replica gets the next request, when, and over which connection. It
 * knows no request, session or watch. Its owner reads any field, and writes none. Pure.
 *
 * Requests go to the *target*. That is the leader while all is well; after a failure it is each
 * replica in turn, with back-off. A hint with a newer ballot makes its leader the target at once.
 *
 * A silent leader may be dead, slow or cut off, or the call may wait for a lock. So the client asks
 * the other replicas who leads, and pings the leader: directly, and then through each follower
 * (smr/api/api_forward.c). The follower that brings an answer becomes the relay.
 *
 *              a leader is named          it is silent          a follower reaches it
 *     SEEKING ------------------> DIRECT -------------> SUSPECT ---------------------> RELAYED
 *                                    ^                     |    <---------------------    |
 *                                    |                     |        the relay fails       |
 *                                    +---------------------+------------------------------+
 *                                      it answers directly, or another leader is named
 *
 * Where all replicas answer reads, they take turns. One that fails a read *rests*: it gets none for a
 * while, and is then tested with a copy, so that no caller waits for it. */
#ifndef MADKV_CLIENT_PATH_H
#define MADKV_CLIENT_PATH_H

#include "client/core/core.h"
#include "wire/base/random.h"

enum path_state { PATH_SEEKING, PATH_DIRECT, PATH_SUSPECT, PATH_RELAYED };

/* What all paths of a client share. The times are as in struct client_core_config. */
struct path_config {
    wire_time try_timeout, try_timeout_max;
    wire_time backoff_min, backoff_max;
    struct wire_random random;        /* for pauses and first targets */
    struct client_counters *counters; /* of the client */
};

/* All that the client knows of one replica's liveness. */
struct path_replica {
    wire_time answered;   /* when it last answered a call, other than with NOT_LEADER */
    wire_time owed_since; /* nothing has come over its connection since this send; or WIRE_NEVER */
    wire_time
        probed_since;     /* it has answered nothing, by any way, since this probe; or WIRE_NEVER */
    wire_time relayed;    /* when it last brought an answer of the leader */
    wire_time rest;       /* how long it rests from reads; 0: it does not */
    wire_time rest_until; /* when a copy of a read tests it */
    bool may_be_slow;     /* it rests for its silence, and was not tested since */
};

struct path {
    struct path_config *config; /* outlives it */
    unsigned skipped;      /* a bit for each replica without a turn: a manager's former address */
    uint8_t replica_count; /* of the managers: places in their list */
    bool is_misplaced;     /* the user has listed the servers out of order */
    struct path_replica replicas[CLIENT_MANAGER_PLACES];

    enum path_state state;
    wire_replica leader; /* as the replies name it; WIRE_NO_REPLICA while SEEKING */
    wire_replica relay;  /* WIRE_NO_REPLICA unless RELAYED */
    wire_replica
        leader_number;         /* as the relay says; for managers `leader` is a place in the list */
    struct wire_ballot hinted; /* the newest ballot of a hint that the client has followed */
    struct wire_ballot served; /* the newest one in which a target is known to have led */

    wire_replica turn;    /* the last target that no hint has named */
    wire_replica target;  /* gets the next request ... */
    wire_time not_before; /* ... but not before this time */
    uint64_t epoch;       /* counts changes of both; a failure of an earlier send changes neither */
    uint32_t hops;        /* hints followed since the last result or pause */
    uint32_t pauses;      /* pauses since the last result, or since `renewed` */
    uint32_t lost_sessions;      /* since the last result */
    enum client_trouble trouble; /* NONE: the last answer was a result, or nothing was asked yet */
    wire_time renewed;           /* when a newer ballot last made pauses short again */
    wire_time trouble_since;     /* when that trouble began */
    wire_time trouble_last;      /* when it last had that reason */

    wire_time queued_at; /* when a replica last said that a call waits for its turn; 0: never */
    wire_time confirmed; /* when a replica last said that the target leads */
    wire_time asked;     /* when another replica was last asked who leads ... */
    wire_time ask_gap; /* ... and for how long no other one is; 0: the target has answered since */
    wire_replica ask_turn;  /* that replica */
    unsigned ping_rounds;   /* since the leader is silent, ... */
    wire_time pinged;       /* ... the last one at this time, ... */
    wire_replica ping_turn; /* ... through this follower */

    bool spreads;            /* every replica answers reads */
    wire_replica read_turn;  /* the replica that got the last one */
    wire_time patience;      /* see path_read_patience */
    wire_time try_timeout;   /* of other sends */
    uint64_t overdue_serial; /* of the send that timed out last; 0: try_timeout was doubled since */
};

/* The sends that an event has made useless. Each set has a bit for each replica that they went to. */
struct path_change {
    unsigned calls;   /* the owner repeats the calls that only a leader answers */
    unsigned watches; /* it repeats the watches */
    unsigned lost;    /* all sends have failed */
};

void path_init(struct path *self, struct path_config *config, uint8_t replica_count);
/* Other processes have the replicas' places: forgets the leader, the ballots and all liveness. */
void path_reset(struct path *self);
struct path_change path_resize(struct path *self, uint8_t replica_count, unsigned skipped);
/* Returns pause number `pauses`, from 0. It grows, is capped, and is jittered down to a half. */
wire_time path_backoff(struct path_config *config, uint32_t pauses);

/* --- sends ------------------------------------------------------------------------------------ */

/* Returns the replica whose connection takes a message for `to`. */
wire_replica path_next_hop(const struct path *self, wire_replica to);
/* That replica should answer soon. */
void path_expect_answer(struct path *self, wire_time now, wire_replica from);
/* Likewise after a probe, which it answers at once. Returns false if it still owes an earlier one. */
bool path_probe(struct path *self, wire_time now, wire_replica to);
/* A send of that epoch has failed. After a pause `to` is the target; WIRE_NO_REPLICA: the next one. */
void path_retreat(struct path *self, wire_time now, uint64_t epoch, wire_replica to,
                  enum client_trouble trouble);
/* Likewise if a send to a target has timed out. */
void path_time_out(struct path *self, wire_time now, uint64_t epoch, wire_replica to,
                   wire_time sent);
/* Notes such a timeout only as trouble. Returns true if no other replica is worth a try. */
bool path_stays(struct path *self, wire_time now, wire_replica to, wire_time sent);
void path_note_trouble(struct path *self, wire_time now, enum client_trouble trouble);
/* A result has come, so the trouble is over. */
void path_recover(struct path *self);
/* These adapt try_timeout. took: WIRE_NEVER unless the send was its request's only one. */
void path_note_overdue(struct path *self, uint64_t serial);
void path_note_result(struct path *self, uint64_t serial, wire_time took);

/* --- replies and connections ------------------------------------------------------------------ */

enum path_reply_kind { PATH_OF_CALL, PATH_OF_COPY, PATH_OF_QUESTION, PATH_OF_PING };

struct path_reply {
    enum path_reply_kind kind; /* what it answers */
    wire_replica hop;          /* it came over the connection to this replica */
    wire_replica from;         /* its author: the leader if it was forwarded, else `hop` */
    bool is_forwarded;         /* `hop` has passed it on */
    bool is_relay_refusal;     /* `hop` did not forward the call */
    bool is_misplaced;         /* the sender has another number than `hop` */
    enum wire_status status;   /* without marks */
    wire_replica leader;       /* as its author knows it, ... */
    struct wire_ballot ballot; /* ... by this ballot */
};

/* Takes each reply first. */
struct path_change path_hear(struct path *self, wire_time now, const struct path_reply *reply);
/* Takes a refusal's hint. Returns true if it is newer than all before; its leader is the target then. */
bool path_follow(struct path *self, wire_time now, const struct path_reply *refusal);
/* Returns the leader of a hint that repeats the newest ballot, else WIRE_NO_REPLICA. That leader may
 * not have been ready, so it is worth a try after a pause. */
wire_replica path_repeated_hint(const struct path *self, const struct path_reply *refusal);
/* A large message moves over that connection. *replica becomes the one at its other end. */
struct path_change path_note_progress(struct path *self, wire_time now, wire_replica *replica);
/* That connection has broken. */
struct path_change path_lose(struct path *self, wire_replica hop);

/* --- a silent leader -------------------------------------------------------------------------- */

/* The replica `to` is asked who leads. It answers once it knows a newer ballot than `known`. */
struct path_question {
    wire_replica to;
    struct wire_ballot known;
};

/* The group is overloaded, so its silence says little. Questions and pings would only add to its load. */
void path_note_queue(struct path *self, wire_time now);
/* Returns when a silence since then is worth a question or a ping. usual: without overload. */
wire_time path_silence_end(const struct path *self, wire_time since, wire_time usual);
/* Returns when a question is due, if the oldest open call was sent then; or WIRE_NEVER. */
wire_time path_question_due(const struct path *self, wire_time sent);
/* is_due: false for an extra question, which does not put the next one off. */
struct path_question path_next_question(struct path *self, wire_time now, bool is_due);
/* Returns when the leader is to be pinged; or WIRE_NEVER. is_busy: requests wait for the group. */
wire_time path_ping_due(const struct path *self, bool is_busy);
/* The owner pings the leader now. Returns a follower to ping it through, too, or WIRE_NO_REPLICA.
 * sending_time: how long a ping may wait behind large requests. */
wire_replica path_ping(struct path *self, wire_time now, wire_time sending_time);
/* Returns true while the leader is silent, and the first pings have not shown why. */
bool path_is_searching(const struct path *self);
bool path_has_working_relay(const struct path *self, wire_time now);

/* --- spread reads ----------------------------------------------------------------------------- */

void path_set_spreads(struct path *self, bool spreads);
/* Returns true if that replica answers reads, and does not rest. */
bool path_may_read(const struct path *self, wire_replica replica);
/* Returns the next such replica in turn. *trial: one whose rest is over, which is to get a copy. Either
 * may be WIRE_NO_REPLICA. */
wire_replica path_next_reader(struct path *self, wire_time now, wire_replica *trial);
/* That replica has refused a read, or was silent. */
void path_fail_read(struct path *self, wire_time now, wire_replica replica, bool was_silent);
/* A read was answered in time. */
void path_note_read(struct path *self);
/* Returns how long a read waits before another replica gets it. */
wire_time path_read_patience(const struct path *self);

#endif
