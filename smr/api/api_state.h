/* What the files api*.c share. No other file includes it. */
#ifndef MADKV_SMR_API_STATE_H
#define MADKV_SMR_API_STATE_H

#include "smr/api/activity.h"
#include "smr/api/api.h"
#include "smr/events.h"
#include "smr/api/fair.h"
#include "smr/api/load.h"
#include "smr/api/lone.h"
#include "smr/api/quest.h"
#include "smr/lag/reason.h"
#include "smr/lag/steps.h"
#include "wire/log/batch.h"
#include "wire/log/inquiry.h"
#include "wire/base/figures.h"
#include "wire/base/histogram.h"

enum { API_PLACES = WIRE_API_CALLS_MAX + WIRE_API_DEALS_MAX }; /* for open calls */
enum { API_SESSION_PLACES = 4096 }; /* for sizes of answers; sessions may share one */
enum { API_BUCKETS = 16384 };       /* for open and queued calls */
enum { API_FAR_CLIENTS = 1024 };    /* they may displace each other */
enum { STATUS_ASKS_MAX = 16 };      /* clients waiting for STATUS; more: dropped, they ask again */

/* Each command or read that the API hands on carries a tag, which comes back with its result and
 * names its owner (api_results.c).
 *
 *     upper half   the owner's own counter, by which it recognises a late result
 *     lower half   the owner's number below, plus the index of a call or a watch
 *
 * Tag 0 belongs to a call that is never open: no client waits for a leader's opening or a tick. */
enum api_owner {
    API_OWNER_CALL,       /* a client's call (api_calls.c) */
    API_OWNER_WATCH,      /* a client's watch (api_watch.c) */
    API_OWNER_CONSULT,    /* a manager's call about its own group (api_own.c) */
    API_OWNER_HEALTH,     /* the empty command that proves health (api_health.c) */
    API_OWNER_CONDUCTOR,  /* the conductor's command in no client's name (api_conduct.c) */
    API_OWNER_PREFERENCE, /* the operator's order to prefer a leader (api_prefer.c) */
    API_OWNER_CHORE,      /* the machine's maintenance command (api_own.c) */
    API_OWNER_OVERSEER,   /* the overseer's command (api_own.c) */
    API_OWNERS
};

/* The applier's RESULT or the proposer's REFUSED, as an owner gets it. */
struct api_result {
    struct wire_result_body body; /* of a refusal: only tag and status */
    struct buf *payload;          /* the machine's answer, or NULL */
};

/* A client's call. Once it is handed on, its tag holds its generation and its index in the table. */
struct call {
    uint32_t generation;              /* of this entry; counts up from 1 */
    bool open;                        /* it was handed on, and has no answer yet */
    bool was_queued;                  /* before that */
    bool needs_review;                /* as in its traits */
    uint8_t right;                    /* likewise; 0: it has no body */
    bool read;                        /* changes nothing: never in doubt */
    uint8_t operation;                /* index into self->took; SMR_OPERATIONS_MAX: not measured */
    wire_time taken_at;               /* when it was queued, or handed on */
    wire_time queue_time;             /* until it was handed on */
    wire_time ordered_at;             /* by its conductor */
    wire_time applied_at;             /* as in its RESULT; 0: it has none */
    uint32_t next_free;               /* index of the next free place */
    struct smr_cost cost;             /* as estimated */
    LIST_ENTRY(call) by_place;        /* in its bucket of self->places */
    struct wire_client client;        /* who asked */
    uint64_t copy_tag;                /* of a read's newest copy; the request's: there is none */
    struct wire_request_body request; /* as it came */
    struct buf *body;                 /* NULL: it is queued without one */
    bool conducted;                   /* the conductor has it */
    bool ordered;                     /* the conductor's command for it is under way */
    struct buf *entry; /* its command, if the applier is to judge a refusal as FULL; or NULL */
};

struct status_ask {
    bool open;                 /* waiting for siblings */
    uint64_t tag;              /* our name for it */
    unsigned answers;          /* siblings that answered ... */
    unsigned long_answers;     /* ... those among them that may be at work for long */
    wire_time deadline;        /* then without the others */
    struct wire_client client; /* who asked */
    uint64_t client_tag;       /* under which name */
    struct wire_writer text;   /* figures so far */
};

enum { HEALTH_PROOFS = 4 };

/* An empty command that this leader has applied. */
struct proof {
    wire_slot slot; /* its slot; 0: an empty place */
    wire_time at;   /* when its result came */
};

/* The empty commands of one leadership. */
struct health {
    struct proof proofs[HEALTH_PROOFS]; /* the newest first */
    bool is_open;                       /* one is under way ... */
    wire_time submitted_at;             /* ... since then */
    bool is_awaited;                    /* a caller waits for the next proof ... */
    wire_time awaited_since;            /* ... since then */
    wire_time asked_at;                 /* a caller asked last */
};

/* An operator's order under way. There is one at a time. */
struct order {
    bool open;                 /* waiting for the sibling it was handed to */
    uint64_t tag;              /* our name for it, counts up */
    wire_time deadline;        /* then it has failed */
    struct wire_client client; /* who gave it */
    uint64_t client_tag;       /* under which name */
};

/* The client that reads the state for a backup. */
struct reader {
    struct wire_client client; /* the connection; size 0: there was none yet */
    wire_time until;           /* no other client is served before this time */
    bool is_backup;            /* it is no guest, which fetches the state for a new disk */
};

/* The address of a connection whose calls a follower forwards. */
struct far_client {
    uint64_t connection;                /* a hash of the caller's id in FORWARD */
    wire_time told_until;               /* at the follower: then it tells the leader again */
    struct wire_client_address address; /* at the leader */
};

/* How much of the time the group was paused. */
struct pauses {
    wire_time repaid_at; /* from then on all pauses so far are within their share of the time */
    wire_slot slot;      /* where the last one began; 0: it was ended */
    wire_time since;     /* when */
    uint64_t id;         /* its name */
    wire_time limit;     /* this replica ends it after that long; 0: only its coordinator does */
};

/* What the proposer said last about its lease. */
struct lease {
    struct wire_ballot ballot; /* it leads in */
    wire_time until;           /* no other replica leads before this time; 0: unknown */
    wire_slot floor;           /* a read needs this slot applied */
};

/* Calls that wait for their turn (api_queue.c). */
struct queue {
    struct smr_fair turns[SMR_CLASSES]; /* those that are not invited yet */
    size_t body_bytes[SMR_CLASSES];     /* of them */
    struct smr_fair invited;            /* the others, in no order that matters */
    TAILQ_HEAD(, queued_call) calls;    /* all, oldest first */
    size_t count;                       /* how many */
    size_t bytes;                       /* their memory */
    wire_time since;                    /* it has not been empty */
    unsigned last_class;                /* that had a turn */
    wire_time due;                      /* when to look for turns, if no event comes before */
    wire_time sweep_at;                 /* when to look for calls that should be dropped */
    wire_time overloaded_until;         /* STATUS says so until then ... */
    wire_time wait;                     /* ... and that the oldest call had waited so long */
};

/* A call that came while there is no leader. */
struct waiting_call {
    struct wire_message message; /* as it came, with a reference of its own to the payload */
    wire_time until;             /* then it is handed on or refused */
};

struct waiting {
    struct waiting_call *calls; /* ring of WIRE_API_WAITING_MAX; NULL: no call has waited yet */
    size_t first;               /* index of the oldest */
    size_t count;               /* how many */
    size_t bytes;               /* their payloads */
};

/* Questions of watchers. Zero-initialised is empty. */
struct watches {
    struct watch_entry *seats; /* taken ones and a free list */
    uint32_t *buckets;         /* as many, by client and number: the first seat that is parked */
    uint32_t seat_count;       /* how many */
    uint32_t count;            /* of them, those that are taken */
    uint32_t first_free;       /* index, if there is one */
};

/* A client's REQUEST while the API judges it. */
struct api_request {
    const struct wire_message *message; /* as it came; an announced write has no payload */
    uint64_t connection;                /* a hash of its client's id */
    struct smr_cost cost;               /* as estimated */
    bool has_turn;                      /* it has waited in the queue */
    wire_time queue_time;               /* for so long */
    struct smr_traits traits;           /* of its body; zero if its kind has none */
    enum smr_reach reach;               /* whether other groups take part */
};

/* Returns true if a REQUEST of that kind carries a command or query of the machine. */
static inline bool api_has_body(const struct wire_message *m)
{
    return m->request.kind == WIRE_CALL_WRITE || m->request.kind == WIRE_CALL_READ ||
           m->request.kind == WIRE_CALL_PLAIN;
}

/* What a client is told. */
struct api_answer {
    struct wire_reply_body reply; /* but for its tag, leader and ballot */
    struct buf *payload;          /* the machine's answer, or NULL */
};

struct api {
    struct wire_sender self;               /* how it signs */
    uint64_t opener;                       /* goes into the ids of sessions that are opened here */
    const struct smr_machine_ops *machine; /* describes a body by its bytes */
    const char *compatible_with;           /* as in smr_config */
    struct smr_quest quest;                /* which features are in use */
    bool reads_through_log;                /* order reads like writes */
    bool reads_spread;                     /* all replicas answer reads */
    bool allow_admin;                      /* orders are taken */
    bool leading;                          /* this replica leads, so it takes calls */
    wire_time leading_since;               /* this leadership began */
    bool leaving;                          /* this process is ending */
    bool reads_here;                       /* it takes reads although it does not lead */
    enum wire_protocol protocol;           /* how the group agrees */
    struct wire_admission admission;       /* looks keys up in this node's list */
    struct smr_overseer overseer;          /* ops NULL: none */
    uint32_t wish_number;                  /* counts the overseer's commands; in their tags */
    bool wish_open;                        /* the overseer's last command is under way */
    bool asks_for_plan;          /* the applier has not answered a query for a CONSULT yet */
    bool chore_open;             /* a chore of the machine is under way */
    uint32_t conducts;           /* as configured */
    struct buf *division;        /* as the applier told it last; NULL: it has not */
    struct buf *topology;        /* as the conductor told it last; NULL: it has not */
    wire_time topology_at;       /* when that was */
    wire_time part_told;         /* when PART was last sent to the conductor */
    bool pressed_by_disk;        /* see pressed_until */
    bool vacant;                 /* the leader has died, and an election is under way */
    struct wire_ballot leader;   /* newest leader known, none: round 0 */
    struct waiting waiting;      /* calls that wait for that election */
    struct queue queue;          /* calls that wait for their turn */
    wire_time gap;               /* between two writes while checkpoints lag, ... */
    wire_time gap_until;         /* ... until then */
    wire_time last_turn;         /* of the newest of those writes */
    struct watches watches;      /* beside the calls below */
    struct lease lease;          /* reads need not ask the proposer */
    struct call *calls;          /* API_PLACES: open ones and a free list */
    uint32_t ready_count;        /* the first so many of them are initialised */
    uint32_t writes[API_PLACES]; /* by session and number: index of the last such call */
    uint32_t first_free;         /* index, or API_PLACES */
    size_t open_count;           /* open calls */
    size_t open_bytes;           /* their bytes */
    struct smr_load load;        /* of those, and of invited ones */
    LIST_HEAD(call_list, call) places[API_BUCKETS];  /* by connection and place; newest first */
    wire_time now;                                   /* of the last message */
    uint32_t write_answer_sizes[API_SESSION_PLACES]; /* by session: of its latest answers */
    uint64_t taken;          /* bytes of answers that the applier was told are taken */
    size_t untaken_max;      /* see smr/config.h */
    wire_time pressed_until; /* writes are refused until then */
    struct status_ask asks[STATUS_ASKS_MAX]; /* STATUS answers being collected */
    uint64_t status_tag;                     /* last used */
    struct health health;                    /* of this leadership */
    uint32_t health_number;                  /* counts the empty commands; in their tags */
    struct order order;                      /* the one under way */
    struct reader reader;                    /* one at a time */
    uint64_t follower;                       /* the last connection that has read the log */
    struct pauses pauses;                    /* see api_rations_pause */
    struct wire_writer scratch;              /* for encoding entries */
    struct wire_histogram
        took[SMR_OPERATIONS_MAX];   /* from taking a call to answering it, by operation */
    struct wire_histogram apply_us; /* from the applier's taking a call to the answer's leaving */
    struct smr_lone lone;           /* whether one client alone is at work */
    struct smr_events events;       /* what happened lately */
    struct smr_steps steps;         /* of this thread */
    struct smr_lag_notices notices; /* keep the own proposer measuring */
    struct smr_audit audit;         /* log lines that name a doer */
    struct smr_activity *activity;  /* NULL: the machine holds no keys */
    struct far_client far_clients[API_FAR_CLIENTS]; /* by connection */
    struct smr_counters counters;
};

/* --- api_calls.c: the table of open calls ----------------------------------------------------- */

/* Initialises one more entry of the table. Most of its megabyte is never needed. */
void api_ready_call(struct api *self);
/* Copies the request's client, head and cost. */
void api_describe_call(struct call *call, const struct api_request *request);
/* Gives the request an entry, and returns its tag. The table must have room. */
uint64_t api_open_call(struct api *self, wire_time now, const struct api_request *request);
/* Returns the open call with that tag, or NULL if it was answered already. */
struct call *api_find_call(struct api *self, uint64_t tag);
/* Answers and closes the call with that tag, if it is still open. */
void api_answer_call(struct api *self, uint64_t tag, const struct api_answer *answer,
                     struct smr_out *out);
/* Counts a call for its client. */
void api_note_activity(struct api *self, const struct smr_ended_call *call, struct smr_out *out);
/* Logs the call's doer if it is an order. answer: empty before the call. */
void api_audit_call(struct api *self, const struct call *call, struct span answer,
                    struct smr_out *out);
/* Answers all open calls, since this replica will not learn their results. */
void api_doubt_all(struct api *self, struct smr_out *out);
void api_reply(struct api *self, const struct wire_client *client, uint64_t client_tag,
               const struct api_answer *answer, struct smr_out *out);
/* Likewise, but it does not count the reply. */
void api_send_reply(struct api *self, const struct wire_client *client, uint64_t client_tag,
                    const struct api_answer *answer, struct smr_out *out);

/* --- api_requests.c: from the client to the proposer ------------------------------------------ */

void api_receive_request(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out);
/* Hands a call on, queues it or refuses it. queued_at: WIRE_NEVER unless it comes from the queue. */
void api_take_request(struct api *self, wire_time now, const struct wire_message *m,
                      wire_time queued_at, struct smr_out *out);
/* Returns true if the message is addressed to this group and cluster. */
bool api_means_us(const struct api *self, const struct wire_message *m);
/* Returns true if this replica takes such calls now. */
bool api_serves(const struct api *self, uint8_t kind, bool is_hedged);
/* Submits a command to the proposer. */
void api_submit(struct api *self, wire_time now, const struct wire_command *command,
                struct smr_out *out);
/* The proposer has refused that tag as FULL. Returns true if the applier now judges whether the
 * command may pass all the same. */
bool api_appeal(struct api *self, uint64_t tag, struct smr_out *out);
/* Starts a read that does not go through the log. */
void api_read(struct api *self, wire_time now, uint64_t tag, struct buf *query,
              struct smr_out *out);
bool api_holds_lease(const struct api *self, wire_time now);

/* --- api_forward.c: calls that reach the leader through a follower ---------------------------- */

/* Returns true for a REQUEST of a known kind with the mark WIRE_CALL_FORWARDED. */
bool api_is_to_forward(const struct wire_message *m);
/* At the follower: take such a REQUEST, and its answer. */
void api_forward_request(struct api *self, const struct wire_message *m, struct smr_out *out);
void api_receive_forwarded(struct api *self, const struct wire_message *m, struct smr_out *out);
/* At the leader: takes the call. */
void api_receive_forward(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out);
/* Returns the message that answers it. The caller adds the payload. */
struct wire_message *api_reply_through_follower(struct api *self, const struct wire_client *client,
                                                const struct wire_reply_body *reply,
                                                struct smr_out *out);

/* --- api_results.c: tags, and the way back of each result ------------------------------------- */

/* index: of a call or a watch; 0 for the other owners. */
uint64_t api_tag(enum api_owner owner, uint32_t counter, uint32_t index);
/* Notes the cost of the call with that tag, if it is open. */
void api_note_cost(struct api *self, uint64_t tag, uint64_t scanned, const struct buf *answer);
/* Take RESULT and REFUSED. Each hands the result to the owner that its tag names. */
void api_receive_result(struct api *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out);
void api_receive_refused(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out);

/* --- api_own.c: commands that no client sends ------------------------------------------------- */

/* CHORE; an empty one asks for a tick. */
void api_receive_chore(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out);
/* Submits the overseer's next command, if it has one. */
void api_oversee(struct api *self, wire_time now, struct smr_out *out);
/* Takes the result of the overseer's command. */
void api_finish_wish(struct api *self, wire_time now, const struct api_result *result);
/* CONSULT of a manager's proposer. */
void api_receive_consult(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out);
/* Takes its result, and passes the plan on to the proposer. */
void api_finish_consult(struct api *self, const struct api_result *result, struct smr_out *out);
/* Gives up the commands under way: their results will never come. */
void api_doubt_own(struct api *self, wire_time now);

/* --- api_rights.c ----------------------------------------------------------------------------- */

/* Gives the client the right that this node lists for its key now. Returns false if it lists none. */
bool api_admit(const struct api *self, struct wire_client *client);
/* Returns true if the client's key allows all that it did when its call came. */
bool api_still_admits(const struct api *self, const struct wire_client *client);
/* Returns true if the client's key allows a well-formed REQUEST. */
bool api_allows(const struct api *self, const struct api_request *request);
/* Answers a REQUEST that is not handed on. A denial by a prefix carries its reason. */
void api_refuse(struct api *self, const struct wire_message *m, enum wire_status status,
                struct smr_out *out);
/* Returns true for a PAUSE from a client without a key, if the group was paused too much lately. */
bool api_rations_pause(const struct api *self, wire_time now, const struct wire_message *m);
/* Charges or refunds the time of a pause. Call it with a RESULT before its call is answered. */
void api_count_pause(struct api *self, wire_time now, const struct wire_message *m);
/* Returns when the pause in force reaches its limit (wire/log/call.h), or WIRE_NEVER. */
wire_time api_pause_deadline(const struct api *self);
/* Orders its RESUME if that time has come. */
void api_limit_pause(struct api *self, wire_time now, struct smr_out *out);

/* --- api_orders.c ----------------------------------------------------------------------------- */

/* Takes an operator's ADMIN. */
void api_receive_order(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out);
/* Takes ADMIN_DONE from the role that carried the order out. */
void api_receive_order_done(struct api *self, const struct wire_message *m, struct smr_out *out);
/* Answers the operator, and closes the order. */
void api_end_order(struct api *self, enum wire_admin_outcome outcome, struct smr_out *out);

/* --- api_conduct.c: calls that concern several groups ----------------------------------------- */

/* Returns whether a request involves other groups. Its body may be malformed. */
enum smr_reach api_reach(const struct api *self, const struct wire_message *m);
/* Judges a call that reaches other groups. Returns the status to refuse it with, or OK and in
 * *conducted whether the conductor gets it. */
enum wire_status api_judge_conduct(struct api *self, wire_time now, const struct wire_message *m,
                                   bool *conducted, struct smr_out *out);
/* Tells the conductor, at a limited rate, that parts of other groups' calls arrive here. */
void api_note_part(struct api *self, wire_time now, struct smr_out *out);
/* The same with each chore, if there are other groups. */
void api_remind_of_parts(struct api *self, wire_time now, struct smr_out *out);
/* Passes a call to the conductor: with its body when it is opened, and with NULL each time that its
 * client shows that it still waits. */
void api_conduct(struct api *self, struct call *call, struct buf *body, struct smr_out *out);
/* Takes CONDUCTED: the conductor answers a call, or wants a command ordered. */
void api_take_conducted(struct api *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out);
/* If the conductor has the call, tells it the result. Returns true if the call stays with the
 * conductor, so that the client is not answered yet. */
bool api_tell_ordered(struct api *self, const struct api_result *result, struct smr_out *out);
/* Tells the conductor the result of its command in no client's name. */
void api_finish_conductors(struct api *self, const struct api_result *result, struct smr_out *out);
/* Tells the conductor that leadership began or ended. */
void api_tell_conductor(struct api *self, struct smr_out *out);
/* Takes DIVISION from the applier, and passes it to the conductor. */
void api_take_division(struct api *self, const struct wire_message *m, struct smr_out *out);

/* --- api_watch.c: queries that wait for a change ---------------------------------------------- */

/* Parks or refuses a watch. Returns false if the request is not a watch. */
bool api_take_watch(struct api *self, const struct wire_message *m, struct smr_out *out);
/* Takes WOKEN, and starts the watch's read. */
void api_receive_woken(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out);
/* Answers the watch with that tag, if its client still waits. */
void api_finish_watch(struct api *self, uint64_t tag, const struct api_answer *said,
                      struct smr_out *out);
/* Answers all watches with NOT_LEADER. */
void api_refuse_watches(struct api *self, struct smr_out *out);
void api_free_watches(struct api *self);

/* --- api_prefer.c: the order to prefer a leader ----------------------------------------------- */

/* Returns WIRE_ADMIN_DONE if the preference may be ordered. replica: as in ADMIN. */
enum wire_admin_outcome api_judge_preference(struct api *self, wire_time now, wire_replica replica,
                                             struct smr_out *out);
/* Submits the command for the open order. */
void api_order_preference(struct api *self, wire_time now, wire_replica replica,
                          struct smr_out *out);
/* Takes the result of that command, and answers the operator. */
void api_finish_preference(struct api *self, const struct api_result *result, struct smr_out *out);

/* --- api_queue.c: calls that wait for their turn ---------------------------------------------- */

/* If the client was invited to send the request, frees the room that was kept, and returns when the
 * call was queued. Else returns WIRE_NEVER. */
wire_time api_take_invitation(struct api *self, const struct api_request *request);
/* Queues the request, or refuses it if the queue is full. Returns false if it may begin now. */
bool api_queue(struct api *self, wire_time now, struct api_request *request, struct smr_out *out);
/* Begins the calls whose turn has come. Call it after each round. */
void api_advance_queue(struct api *self, wire_time now, struct smr_out *out);
wire_time api_queue_deadline(const struct api *self);
/* The client of a queued call waits for so long yet; with 0 the call is freed. Returns false if the
 * client has missed its invitation. */
bool api_keep_queued(struct api *self, wire_time now, struct call *call, uint32_t left_ms);
/* Drops the calls of a client that has gone. */
void api_drop_queued(struct api *self, const struct wire_client *client);
/* Returns true if a queued or open call is late only because this replica is busy. */
bool api_waits_for_others(const struct api *self, wire_time now, const struct call *call);
void api_queue_figures(const struct api *self, wire_time now, struct wire_writer *out);
void api_free_queue(struct api *self);

/* --- api_repeat.c: a client that has no answer yet -------------------------------------------- */

uint64_t api_connection_of(const struct wire_client *client);
/* Makes the request's open or queued call known to the functions below. */
void api_index_call(struct api *self, struct call *call, const struct api_request *request);
/* Returns the client's queued call of the same kind and place, or NULL. */
struct call *api_find_queued(struct api *self, const struct api_request *request);
/* Returns true if the request is a copy of an open call, and needs no work of its own. */
bool api_join(struct api *self, wire_time now, const struct api_request *request,
              struct smr_out *out);
/* Refuses the copy of a read, if it has one. */
void api_refuse_copy(struct api *self, const struct call *call, enum wire_status status,
                     struct smr_out *out);
/* Takes a REQUEST of the kind INQUIRY. */
void api_answer_inquiry(struct api *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out);

/* Notes the size of the answer to a session's write. */
void api_note_answer(struct api *self, uint64_t session, size_t size);
/* Returns true if the session table probably has room for the answers up to this write's. */
bool api_answer_fits(const struct api *self, const struct wire_message *m);

/* --- api_waiting.c ---------------------------------------------------------------------------- */

/* Queues a call until a leader is known. Returns false if it may not wait. */
bool api_wait(struct api *self, wire_time now, const struct wire_message *m);
/* Hands on or refuses the waiting calls; with `late`, only those that have timed out. */
void api_end_waiting(struct api *self, wire_time now, bool late, struct smr_out *out);
/* Returns when the next waiting call is due; WIRE_NEVER: there is none. */
wire_time api_waiting_deadline(const struct api *self);
void api_free_waiting(struct api *self);

/* --- api_status.c ----------------------------------------------------------------------------- */

/* Takes a client's STATUS_ASK, and asks the other roles for their figures. */
void api_status_ask(struct api *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out);
/* Takes one role's figures. */
void api_status_answer(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out);
/* Sends the client the figures collected so far. */
void api_status_finish(struct api *self, struct status_ask *ask, struct smr_out *out);
/* Appends the API's own figures. */
void api_own_figures(const struct api *self, wire_time now, struct wire_writer *out);

/* --- api_health.c: the empty command ---------------------------------------------------------- */

/* A caller wants proof that the group takes writes. */
void api_prove_health(struct api *self, wire_time now, struct smr_out *out);
/* Takes the result of the empty command. */
void api_finish_proof(struct api *self, wire_time now, const struct api_result *result);
void api_health_figures(const struct api *self, wire_time now, struct wire_writer *out);

/* --- api_backup.c ----------------------------------------------------------------------------- */

/* SNAPSHOT_ASK of a client, and what the streamer answers. */
void api_ask_snapshot(struct api *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out);
void api_pass_snapshot(struct api *self, const struct wire_message *m, struct smr_out *out);
/* LOG_ASK of a client, and what the acceptor answers. */
void api_ask_log(struct api *self, wire_time now, const struct wire_message *m,
                 struct smr_out *out);
void api_pass_log(struct api *self, const struct wire_message *m, struct smr_out *out);
/* RESTORING of a client. */
void api_note_restore(struct api *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out);

#endif
