/* A lease: one key with a TTL, which its client writes, renews, and deletes in the end. A lock is a
 * lease that waits until its key is absent. Pure: madkv_renewer.c carries out the calls and watches.
 *
 *     WAITING --> HELD --> LOST
 *        |          |       |
 *        `----------+-------+--> ENDING --> FAILED or RELEASED
 *
 * Only the key excludes other holders: its value names the holder, and the version that it got
 * from the holder is the fencing token. The queue (queue.h) only decides who tries next. A waiter
 * reads which entry is just ahead of its own, and watches that one; the first waiter watches the
 * lock. So a turn wakes one waiter, and costs four commands: try, join, take, release.
 *
 * The service starts a TTL when it applies a command, which is after the holder sent it. So the
 * holder counts from the moment of sending, and leaves a tenth of the TTL for clocks that run at
 * different speeds. It watches its key, and renews it at once if another client may have changed
 * it: the answer tells.
 *
 * A lease has one call in flight at most. It deletes each key that it may have written, also after
 * an unknown outcome, and also after it has reported its end.
 *
 * A *turn* is one wait and one tenure with an id. Any number of leases may serve it, in any clients
 * and at the same time. Such a lease cannot know who relies on the key, so it renews nothing once it
 * is held, and deletes nothing unless it is made to end the turn. The leases of a turn agree by its
 * *record*, a key in the same hash slot. Each of their writes is guarded by the record, and sets it:
 *
 *     absent --> the key of the waiter's entry --> "used": the turn has got the key, or has ended
 *
 * So a turn has one entry, and takes the key once. A lock is the turn's if its value ends with the
 * id. Another key is if it has the record's version, since one command wrote both. */
#ifndef MADKV_CLIENT_LEASE_H
#define MADKV_CLIENT_LEASE_H

#include "client/core/core.h"
#include "client/lease/queue.h"

enum {
    LEASE_HOLDER_BYTES_MAX = 255, /* the longest name of a holder */
};

enum lease_turn {
    LEASE_NO_TURN,   /* the lease works for itself */
    LEASE_TURN_TAKE, /* it gets the key for a turn, or renews it once; LOST if the turn is over */
    LEASE_TURN_END,  /* it deletes a turn's key or entry, and is RELEASED then */
};

struct lease_config {
    struct span key;   /* a legal key; copied */
    struct span value; /* its value; copied. Of a lock: the holder's name, without random text */
    bool is_lock;      /* the lease waits until the key is absent */
    bool is_claim;     /* of a lease that is no lock: it fails unless the key is absent */
    bool is_manual;    /* its calls wait for lease_allow until it ends, and renewals are writes */
    wire_time ttl;     /* TTL of the key, in whole milliseconds */
    wire_time wait;    /* time limit for getting the key; WIRE_NEVER: none; 0: one try */
    wire_time timeout; /* time limit of each call until then; 0: none */
    uint32_t arrival;  /* a number that rises with each lease of a client */
    uint64_t seed[2];  /* random bits; of a turn: its id */

    enum lease_turn turn; /* what it does for a turn; only a lease without one may be manual */
};

enum lease_state {
    LEASE_WAITING,  /* it waits for the lock, or for the answer to the first write */
    LEASE_HELD,     /* it has the key until lease_valid_until */
    LEASE_LOST,     /* the key was changed, or not renewed in time */
    LEASE_ENDING,   /* it deletes its keys before it reports one of the next two */
    LEASE_RELEASED, /* lease_release has ended it */
    LEASE_FAILED,   /* it was never held */
};

/* Which call a lease makes. */
enum lease_step {
    LEASE_IDLE,   /* no call */
    LEASE_SCAN,   /* find the waiter ahead */
    LEASE_LOOK,   /* read the lock and that waiter's entry */
    LEASE_JOIN,   /* write or renew the own entry */
    LEASE_TAKE,   /* write the key, and delete the entry */
    LEASE_RENEW,  /* set the key's TTL, and a new value if there is one */
    LEASE_DELETE, /* delete the key */
    LEASE_LEAVE,  /* delete the entry */
    LEASE_FIND,   /* read the key and the turn's record */
    LEASE_FINISH, /* delete the turn's key or entry */
};

/* The owner may read any field. The first group holds what users see. */
struct lease {
    enum lease_state state;      /* the lease's place in the diagram above */
    struct queue_key key;        /* the key, as configured */
    struct wire_writer value;    /* the key's value, now or from the next renewal on */
    uint64_t token;              /* the key's first version */
    bool was_held;               /* of ENDING and RELEASED: it was held until the release */
    bool is_left;                /* of RELEASED: no answer has confirmed that the key is gone */
    bool is_late;                /* of FAILED: others kept the lock; else the next two say why */
    enum client_outcome outcome; /* the outcome of the call that failed */
    enum client_reason reason;   /* the reason why that call failed */
    struct buf *denial;          /* that call's result, for client_reason_explain; owned */
    struct queue_key watched;    /* lease_see wants the changes of this key */
    char blocker[LEASE_HOLDER_BYTES_MAX + 1]; /* the holder that it waits for; empty: unknown */

    struct lease_config config; /* the configuration, without its spans */
    struct wire_random random;  /* draws the entry's salt */
    wire_time began;            /* when the lease was made */
    enum lease_step next;       /* of WAITING: the next call; IDLE: it sleeps */
    enum lease_step flight;     /* the call in flight */
    wire_time sent;             /* when that call began */
    bool is_allowed;            /* lease_allow has allowed a call that has not succeeded yet */
    bool awaits_program;        /* a call is due, and is not allowed */
    wire_time not_before;       /* the earliest time of the next call; a waiter wakes then */
    wire_time renewed;          /* when the last write that set the key's TTL was sent */
    uint64_t version;           /* the version that the key got from that write */
    wire_time watch_from;       /* when a holder begins to watch its key */
    uint64_t seen;    /* its highest version by the watch since the last call; UINT64_MAX: absent */
    bool is_in_doubt; /* a later write may have given the key another version */
    wire_time doubted;        /* when that write was sent */
    bool may_have_key;        /* the key may be this lease's */
    bool has_record;          /* the turn's record exists, by the last answer */
    unsigned values;          /* counts the changes of `value` */
    unsigned values_sent;     /* `values` when the last call began */
    unsigned values_written;  /* `values` when the last successful write began */
    enum lease_state ends_as; /* of ENDING: the next state, ... */
    wire_time ends_by;        /* ... which comes then, even if keys are left */

    struct queue_key end;     /* the key that ends the queue's range */
    struct queue_key entry;   /* this waiter's entry, if it may exist */
    wire_time entry_renewed;  /* when its last write was sent */
    struct queue_key ahead;   /* the entry just ahead, by the last scan */
    struct queue_key skipped; /* the scan goes on behind this key, which is no waiter's */
    struct queue_key record;  /* the key of the turn's record; size 0: there is no turn */
};

struct lease *lease_new(const struct lease_config *config, wire_time now);
void lease_destroy(struct lease **self);

/* Lets time pass. Returns true if *call is to be made now; it points into the lease and `body`. */
bool lease_advance(struct lease *self, wire_time now, struct wire_writer *body,
                   struct client_call *call);
/* Returns when lease_advance is due, unless an event comes first. */
wire_time lease_deadline(const struct lease *self);
/* Returns when the next call is due; WIRE_NEVER: one is in flight, or none follows. */
wire_time lease_call_due(const struct lease *self);
/* The program lives, so a manual lease may make the call that is due, until that succeeds. Returns
 * false if none is due. */
bool lease_allow(struct lease *self, wire_time now);
/* The call in flight has ended. */
void lease_answer(struct lease *self, wire_time now, const struct client_done *done);
/* The watched key has that version, or is absent. */
void lease_see(struct lease *self, wire_time now, bool is_there, uint64_t version);
/* A waiter that cannot watch looks again at that moment. */
void lease_wake(struct lease *self, wire_time moment);

/* Gives the key of a lease that is no lock another value; *value gets the one before. */
void lease_put(struct lease *self, struct wire_writer *value);
/* Ends it, unless it has ended. Returns true if the owner is to cancel the call in flight, so that
 * a delete can follow at once. */
bool lease_release(struct lease *self, wire_time now);

/* Of HELD: when it is lost without another renewal. */
wire_time lease_valid_until(const struct lease *self);
/* Returns true if the service has the newest value. */
bool lease_is_written(const struct lease *self);
/* Returns true if the lease has ended, and has nothing left to delete. */
bool lease_is_clean(const struct lease *self);
/* The holder's name in the value of a lock; all of the value if it has no name. */
struct span lease_holder(struct span value);

#endif
