/* What calls cost, and how much work a replica may have under way. Pure, of the API's thread.
 *
 * Work that has begun is done in order, so a new call waits for all of it. The API therefore begins
 * only enough to keep the group busy, and lets the rest take turns (api_queue.c).
 *
 * Calls fall into *classes*: reads or writes, small or bulk, and by their reach. Each class has its
 * own budget and its own queue. So bulk never holds up a small call, and calls that wait for a lock
 * never hold up the call that releases it.
 *
 * Cost is counted in bytes. Only the applier knows how much a call reads, so the estimate is what the
 * same operation of the same connection has cost lately. */
#ifndef MADKV_SMR_LOAD_H
#define MADKV_SMR_LOAD_H

#include "smr/machine.h"

/* A class is a sum of these, and of SMR_CLASS_REACH times its enum smr_reach. */
enum {
    SMR_CLASS_WRITE = 1,
    SMR_CLASS_BULK = 2,
    SMR_CLASS_FORWARDED = 4, /* only with BULK */
    SMR_CLASS_REACH = 8,
    SMR_CLASSES = 3 * SMR_CLASS_REACH,
};
enum { SMR_ESTIMATES = 16384 }; /* callers may displace each other's */

/* What the API knows of a call before it runs. */
struct smr_demand {
    uint64_t connection; /* a hash of its id */
    size_t body_bytes;
    unsigned operation;   /* as in struct smr_traits ... */
    uint32_t scan_weight; /* ... likewise */
    enum smr_reach reach;
    bool is_write, is_forwarded;
};

struct smr_cost {
    uint64_t source;       /* a hash of the connection and the operation */
    uint64_t period;       /* in which its work began */
    uint32_t work;         /* charged to the budget of its class */
    uint32_t share;        /* charged to its caller's turns */
    uint32_t body_bytes;   /* as demanded */
    uint8_t class_index;   /* below SMR_CLASSES */
    bool has_large_answer; /* probably */
};

struct smr_class_load {
    size_t bytes;       /* of the bodies of its calls under way */
    uint64_t period;    /* the latest in which work began */
    uint64_t work[2];   /* under way since that period, and since the one before */
    wire_time latency;  /* moving average of the time from a call's turn to its result */
    wire_time ended_at; /* when its last call got a result */
};

struct smr_estimate {
    uint32_t source;       /* the upper half of smr_cost.source; 0: unknown */
    uint32_t read_bytes;   /* moving averages of the work for a call ... */
    uint32_t answer_bytes; /* ... and of its answer's size */
};

/* The large answers on their way to one follower. */
struct smr_relay {
    size_t bytes;        /* without a receipt */
    wire_time lost_at;   /* then they count as lost */
    bool sends_receipts; /* an older program does not */
};

/* Zero-initialise it, and set calls_max. */
struct smr_load {
    size_t calls_max;                                /* of the reach OWN */
    size_t counts[SMR_REACH_PART + 1];               /* calls under way, by reach */
    size_t answer_size;                              /* moving average over all callers */
    bool is_congested;                               /* many answers wait for their connections */
    struct smr_relay relays[WIRE_REPLICA_COUNT_MAX]; /* by follower */
    struct smr_class_load classes[SMR_CLASSES];
    struct smr_estimate estimates[SMR_ESTIMATES]; /* by source */
};

struct smr_cost smr_load_estimate(const struct smr_load *self, const struct smr_demand *demand);
/* Returns true if the limits of memory allow the call. */
bool smr_load_has_place(const struct smr_load *self, const struct smr_cost *cost);
/* Returns true if its class's budget of work allows it, too. */
bool smr_load_has_room(const struct smr_load *self, wire_time now, const struct smr_cost *cost);
/* Charge a call while it is under way. */
void smr_load_begin(struct smr_load *self, wire_time now, struct smr_cost *cost);
void smr_load_end(struct smr_load *self, const struct smr_cost *cost);

struct smr_outcome {
    wire_time took;      /* since the call's turn */
    uint64_t read_bytes; /* by its scans */
    size_t answer_bytes;
};
void smr_load_learn(struct smr_load *self, wire_time now, const struct smr_cost *cost,
                    const struct smr_outcome *outcome);

/* A large answer has left for a follower, and a follower has received one. */
void smr_load_note_forwarded(struct smr_load *self, wire_time now, wire_replica follower,
                             size_t bytes);
void smr_load_note_receipt(struct smr_load *self, wire_time now, wire_replica follower,
                           size_t bytes);

#endif
