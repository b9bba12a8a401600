/* The conductor's structures, and the functions that its files share. Otherwise only the
 * simulator includes this.
 *
 *     conductor.c        events, clients' requests, leadership
 *     conductor_deal.c   two-phase commit: TRY, DECIDE, END
 *     conductor_wait.c   timeouts: silent partitions, clients that are gone
 *     conductor_reserve.c  transactions on hot keys share their locks
 *     conductor_look.c   reads without locks, by reading twice
 *     conductor_snapshot.c  reads without locks, by a snapshot
 *     conductor_known.c  recovery: reigns, unfinished commits, parts that stay prepared
 *
 * A `txn_request` is a client's call, and a `deal` one attempt at it. A deal has a `part` for each
 * participant, and each part has one `rpc`. A deal outlives its request while it sends END. */
#ifndef MADKV_SERVER_CONDUCTOR_INSIDE_H
#define MADKV_SERVER_CONDUCTOR_INSIDE_H

#include <sys/queue.h>

#include "server/coordinator/caller.h"
#include "server/coordinator/conductor.h"
#include "server/coordinator/mover.h"
#include "server/coordinator/parts.h"
#include "server/coordinator/probe.h"
#include "server/store/kv_lock_queue.h"
#include "wire/base/histogram.h"
#include "wire/base/random.h"

enum {
    CALLS_MAX = WIRE_API_CONDUCTED_MAX, /* clients' requests under way; more get BUSY */
    DEALS_MAX = 1024,    /* deals, with those that still send END; more have to wait */
    PATIENT_FROM = 4,    /* the first attempt whose TRYs are patient */
    LOOKS_MAX = 3,       /* comparisons of a read before it takes a snapshot */
    MEMBERSHIPS_MAX = 8, /* then a request runs alone, which always ends */
    SEEN_MAX = 1024,     /* prepared parts remembered from one DEALS to the next */
};
#define SILENCE (500 * WIRE_MS)       /* a nearby partition's timeout */
#define TIMEOUT_MAX (2 * WIRE_SECOND) /* a slow partition's longest timeout */
#define CALL_TIME                                                                                  \
    (20 * WIRE_SECOND) /* then a request gets BUSY, before the API takes it for lost */
/* The timeout of a command to another group. A patient TRY gets CALL_TIME more. */
#define COMMAND_TIME (4 * WIRE_SECOND)
/* A waiting client inquires, or repeats its call. One that has not for so long is gone. */
#define CLIENT_SILENCE (3 * CLIENT_TRY_TIMEOUT)
#define PAUSE_MIN (5 * WIRE_MS)      /* the first pause between two attempts */
#define PAUSE_MAX (250 * WIRE_MS)    /* the longest one */
#define PREPARED_TIME (50 * WIRE_MS) /* HOW is sent for parts prepared longer than this */
#define WATCH (100 * WIRE_MS)        /* between two checks for silent partitions */
#define AGAIN (5 * WIRE_MS)          /* before an RPC that could not be sent is retried */

/* The purpose of an RPC. */
enum rpc_kind {
    RPC_PART,     /* TRY, END, a read or HOW; the rpc is in a struct part */
    RPC_LIST,     /* DEALS, to the own partition */
    RPC_FORGET,   /* FORGET, to the own partition */
    RPC_PING,     /* finds out whether a partition answers */
    RPC_WITHDRAW, /* patient TRYs of aborted transactions */
};

struct rpc {
    enum rpc_kind kind; /* its purpose */
    uint32_t partition; /* where it goes */
    bool open;          /* under way */
    bool waits;         /* a patient TRY, which may wait in the lock queue */
    wire_time since;    /* when it was sent */
    uint64_t term;      /* the conductor's term when it was sent */
};

/* The ways to read, from the cheapest on. A read that fails goes on with the next one. */
enum read_way { READ_TWICE, READ_SNAPSHOT, READ_LOCKED };

/* A client's call. */
struct txn_request {
    TAILQ_ENTRY(txn_request) link; /* in self->requests, oldest first */
    uint64_t tag;                  /* the API's name for it */
    bool reads;                    /* it changes nothing */
    wire_time since;               /* when it came */
    wire_time heard;               /* when its client last showed that it waits */
    wire_time due;                 /* when the next attempt begins, if none is under way */
    enum read_way way;             /* of its next attempt, if it reads */
    struct buf *views;             /* of its snapshot, or NULL */
    bool waits;                    /* it waits for a reign to begin */
    unsigned tries;                /* attempts so far */
    struct deal *deal;             /* the attempt under way, or NULL */
    struct parts parts;            /* its guards and effects, by partition */
    bool is_reservation;           /* it has no client, and is not in self->requests */
    bool is_contended;             /* it has just met a lock, so it may begin a reservation */
    unsigned memberships;          /* attempts as a member; they do not count as `tries` */
    struct kv_lock_request *keys;  /* their hashes; NULL until it meets a reservation */
};

/* Locks the keys of several requests for them (wire/kv/deal.h). */
struct reservation {
    TAILQ_ENTRY(reservation) link; /* in self->reservations */
    struct txn_request request;    /* for all those keys; without a deal once that has failed */
    unsigned members;              /* how many have begun */
};

enum deal_phase {
    DEAL_LOOKS,    /* reads all parts twice, without locks */
    DEAL_MARKS,    /* takes a snapshot, or reads one */
    DEAL_TRIES,    /* phase one: waits for the votes */
    DEAL_DECIDES,  /* waits until DECIDE is applied */
    DEAL_RESERVES, /* a reservation has all its locks, and waits for its members */
    DEAL_ENDS,     /* phase two: sends END, to commit if `yes`, else to abort */
    DEAL_ASKS,     /* a part prepared here waits for its home's answer to HOW */
};

enum part_state {
    PART_IDLE,   /* no RPC was sent yet */
    PART_ASKED,  /* the answer to TRY, LOOK or HOW is awaited */
    PART_SAID,   /* the RPC has ended; `said` has the vote */
    PART_ENDING, /* the answer to END is awaited */
    PART_ENDED,  /* it needs no END, or no further one; in MARKS: it is left out */
};

struct part {
    struct rpc rpc;        /* must come first: hear() casts it to its part */
    struct deal *deal;     /* the transaction */
    enum part_state state; /* its progress */
    bool may_be_prepared;  /* it voted yes, or its vote is unknown */
    bool held;             /* END found its locks still held */
    enum wire_tried said;  /* its vote; BUSY if it gave none */
    uint64_t try_id;       /* of a patient TRY: its name in a WITHDRAW */
    wire_time prepared_by; /* if it holds locks, it took them by this time */
    struct buf *answer;    /* to TRY or a read, or NULL */
    struct buf *previous;  /* in MARKS: the answer of the round before */
};

struct deal {
    TAILQ_ENTRY(deal) link;      /* in self->deals */
    struct wire_deal name;       /* the transaction's id */
    enum deal_phase phase;       /* its progress */
    struct txn_request *request; /* NULL: no client waits for this attempt */
    bool patient;                /* sends its TRYs in order, and they wait for locks */
    uint64_t reservation;        /* as in TRY */
    bool may_decide;             /* false while it waits for an earlier member, or for marks */
    bool yes;                    /* in ENDS: it committed */
    bool forgets;                /* in ENDS: FORGET follows when all parts have ended */
    bool failed;                 /* a participant refused TRY; in LOOKS: a key was absent */
    unsigned looks;              /* in LOOKS and MARKS: how often all parts were read */
    bool changed;                /* in LOOKS: a key differs from the previous reading */
    enum wire_read_mode round;   /* in MARKS: the mode of its RPCs, ... */
    wire_time round_since;       /* ... since this time */
    wire_time round_due;         /* then late partitions are left out; or WIRE_NEVER */
    struct deal *partner; /* links a read that holds locks with the MARKS that it waits for */
    size_t part_count;    /* how many */
    struct part parts[];  /* by partition, ascending */
};

/* How promptly a partition answers. */
struct partition_health {
    unsigned open;       /* RPCs under way, without patient TRYs */
    wire_time heard;     /* its last answer, or when `open` last rose from 0 */
    wire_time timeout;   /* then it counts as silent; longer for a slow partition */
    bool timed_out;      /* the last RPC timed out while it was silent */
    struct rpc ping;     /* RPC_PING */
    struct rpc withdraw; /* RPC_WITHDRAW */
};

struct conductor {
    struct wire_sender self;   /* how it signs towards the API */
    uint32_t partition;        /* own one */
    struct wire_table founded; /* stands in for the managers' table until the caller has that */
    bool is_divided;           /* there are other partitions, or there were */
    bool owns_nothing;         /* its partition has no hash slots */
    struct mover *mover;       /* shares the caller */
    struct probe probe;        /* likewise */
    struct access_poll access; /* likewise */
    struct caller caller;      /* sends RPCs to all groups, the own one included */
    struct topology topology;  /* stores what the caller learns of the cluster */
    struct wire_random random; /* for pauses */
    struct smr_out *out;       /* of the event at hand ... */
    wire_time now;             /* ... and its time */

    bool leads;            /* this replica leads its partition */
    uint64_t term;         /* counts changes of leadership and of reign */
    uint64_t life;         /* of this process, for BEGIN */
    uint64_t reign;        /* the coordinator's epoch; 0: none has begun */
    bool wants_reign;      /* BEGIN is to be logged */
    wire_time begin_due;   /* no BEGIN before this time: each one ends a reign */
    uint64_t number;       /* of the last deal */
    struct rpc list_rpc;   /* RPC_LIST */
    struct rpc forget_rpc; /* RPC_FORGET */

    TAILQ_HEAD(, txn_request) requests;       /* clients' calls, oldest first */
    size_t request_count;                     /* how many */
    size_t requests_max, deals_max, rpcs_max; /* bounds, which only tests lower */
    TAILQ_HEAD(, deal) deals;                 /* oldest first */
    size_t deal_count;                        /* how many */
    struct partition_health *health;          /* by partition */
    wire_time silence;                        /* SILENCE, as configured */
    wire_time command_time;                   /* COMMAND_TIME, likewise */
    wire_time retry;                          /* when to retry RPCs; WIRE_NEVER: none needs it */
    wire_time watch_due;                      /* when to check for timeouts; WIRE_NEVER: no need */

    TAILQ_HEAD(, reservation) reservations; /* oldest first */
    bool has_contended;                     /* some request is_contended */
    wire_time reserves_from;                /* one has failed, so none begins before this time */

    wire_time known_due;     /* when to list the unfinished transactions again */
    uint64_t known_reign;    /* the reign when DEALS was last sent */
    struct wire_deal *seen;  /* the parts prepared at the last DEALS, oldest first */
    struct wire_deal *fresh; /* room for the next such list */
    size_t seen_count;       /* entries in `seen` */
    struct wire_deal ended[WIRE_FORGET_DEALS_MAX]; /* ended everywhere, so FORGET may drop them */
    size_t ended_count;                            /* how many */
    size_t forgetting;    /* of them, the first so many are in the FORGET under way */
    wire_time forget_due; /* when to send the next FORGET */

    struct wire_writer body, inner; /* scratch */
    struct parts_room room;         /* likewise */
    uint64_t decided, busy, silent, abandoned, looked, locked_reads, reserved,
        settled;                   /* counters: see conductor_figures */
    struct wire_histogram call_us; /* duration of requests */
};

/* --- conductor.c --- */
/* Sends an RPC. Returns false, and schedules a retry, if too many are under way. */
bool conductor_ask(struct conductor *self, struct rpc *rpc, enum wire_call_kind kind,
                   enum wire_kv_op op, struct span value);
/* Finds the owners of the request's keys. */
void conductor_divide(const struct conductor *self, struct txn_request *request);
/* Answers the client, and frees the request. That of a reservation only loses its deal. */
void conductor_answer(struct conductor *self, struct txn_request *request, enum wire_status status,
                      struct span answer);
/* Likewise for a LOOK or a READ. It adds the snapshot that the request has opened. */
void conductor_answer_read(struct conductor *self, struct txn_request *request,
                           struct wire_read_answer answer);
/* Likewise, if a participant is too old for the request. */
void conductor_refuse(struct conductor *self, struct txn_request *request);
/* Detaches the request from its deal, and schedules the next attempt after a pause. */
void conductor_try_again(struct conductor *self, struct txn_request *request);
void conductor_drop_request(struct conductor *self, struct txn_request *request);
/* Asks the API to log a command under the request's session; without one if request is NULL. */
void conductor_order(struct conductor *self, const struct txn_request *request,
                     struct span command);
/* Asks the managers for the table: a partition refused keys or is silent, so slots may have
 * moved. */
void conductor_doubt_table(struct conductor *self);
/* Returns true if the partition refused an RPC because it no longer owns the keys. */
bool conductor_has_moved(const struct client_done *done);

/* --- conductor_deal.c --- */
/* Returns a deal with a part for each of these partitions, or NULL if there are DEALS_MAX. */
struct deal *deal_new(struct conductor *self, const struct wire_deal *name, enum deal_phase phase,
                      const struct wire_partitions *parts);
void deal_free(struct conductor *self, struct deal *deal);
/* Begins the next attempt at a request that has none under way. */
void deal_begin(struct conductor *self, struct txn_request *request);
/* Likewise, as the next member of a reservation that has its locks. */
void deal_begin_member(struct conductor *self, struct txn_request *request,
                       struct reservation *reservation);
/* Sends the RPCs that the deal's phase calls for. May free the deal. */
void deal_pump(struct conductor *self, struct deal *deal);
/* Takes the outcome of a TRY or END. May free the deal. */
void deal_hear(struct conductor *self, struct part *part, const struct client_done *done);
/* Takes the outcome of DECIDE, and begins phase two. May free the deal. */
void deal_ordered(struct conductor *self, struct deal *deal, const struct wire_message *result);
/* Aborts the deal if it is in phase one, or is a reservation. May free it. */
void deal_drop(struct conductor *self, struct deal *deal);
/* Decodes all votes into `answers`, and returns their number. */
size_t deal_answers(const struct deal *deal, struct parts_answer answers[PARTS_ANSWERS_MAX]);

/* --- conductor_wait.c --- */
/* Returns how long the partition may leave an RPC unanswered before it counts as silent. */
wire_time wait_timeout(const struct conductor *self, uint32_t partition);
/* Update a partition's health when an RPC is sent, and when it ends. */
void wait_note_ask(struct conductor *self, const struct rpc *rpc);
void wait_note_answer(struct conductor *self, const struct rpc *rpc,
                      const struct client_done *done);
/* Pings the partition, unless a ping is under way. */
void wait_ping(struct conductor *self, uint32_t partition);
/* If the client is gone or the request is too old: answers BUSY, frees it, and returns true. */
bool wait_end_overdue(struct conductor *self, struct txn_request *request);
/* While few places are left, answers a request that needs a silent partition at once. Returns true then. */
bool wait_refuse_silent(struct conductor *self, struct txn_request *request);
/* If all places are taken, leaves half of them to the requests that have long waited for a lock. */
void wait_make_room(struct conductor *self);
/* Pings the silent partitions among the owners. Returns true if there is one. */
bool wait_ping_silent(struct conductor *self, const struct wire_partitions *owners);
/* Returns true if a participant is silent, so that no attempt may begin. May free the request. */
bool wait_for_silent(struct conductor *self, struct txn_request *request);
/* Has wait_watch look at all transactions soon. */
void wait_watch_soon(struct conductor *self);
/* If it is time: aborts the transactions that should wait no longer, and withdraws their TRYs. */
void wait_watch(struct conductor *self);

/* --- conductor_reserve.c --- */
/* Returns true if the request should wait, to become a member of a reservation. */
bool reserve_holds_back(struct conductor *self, struct txn_request *request);
/* Begins, advances and ends reservations. Call it after each event. */
void reserve_pump(struct conductor *self);
/* Call it once all deals are freed. */
void reserve_free_all(struct conductor *self);

/* --- conductor_look.c --- */
/* Begins a read without locks. Returns false if there is no room for it. */
bool look_begin(struct conductor *self, struct txn_request *request);
void look_pump(struct conductor *self, struct deal *look);
void look_hear(struct conductor *self, struct part *part, const struct client_done *done);
/* These also serve a deal in MARKS. This one detaches it from its request. It frees the deal unless
 * an RPC is under way: the last reply does. */
void look_end(struct conductor *self, struct deal *look);
/* Ends it, and the request goes on at once in the next way. */
void look_give_up(struct conductor *self, struct deal *look);
/* Returns true if it can take that outcome of an RPC. Else it ends, and sees to its request. */
bool look_goes_on(struct conductor *self, struct deal *look, const struct client_done *done,
                  bool is_usable);

/* --- conductor_snapshot.c --- */
/* As look_begin. If the request has a deal, that holds its locks, and only the marks are taken. */
bool snapshot_begin(struct conductor *self, struct txn_request *request);
void snapshot_pump(struct conductor *self, struct deal *deal);
void snapshot_hear(struct conductor *self, struct part *part, const struct client_done *done);

/* --- conductor_known.c --- */
/* Forgets the reign and the progress of recovery, after a change of leadership. */
void known_lead(struct conductor *self);
/* Ends the reign and begins another one, which aborts all undecided deals. */
void known_renew(struct conductor *self);
/* Sends BEGIN, DEALS and FORGET when they are due. */
void known_pump(struct conductor *self);
wire_time known_deadline(const struct conductor *self);
/* Another coordinator may have prepared a part here: schedules a DEALS. */
void known_part(struct conductor *self);
/* Takes the outcome of BEGIN. */
void known_begun(struct conductor *self, const struct wire_message *result);
void known_hear(struct conductor *self, struct rpc *rpc, const struct client_done *done);
/* Takes the answer to HOW, and ends the part if there is a decision. May free the deal. */
void known_hear_decision(struct conductor *self, struct part *part, const struct client_done *done);
/* All participants have ended that committed transaction: schedules its FORGET. */
void known_ended(struct conductor *self, const struct wire_deal *name);
/* Schedules a DEALS after that time at the latest. */
void known_look_within(struct conductor *self, wire_time time);

#endif
