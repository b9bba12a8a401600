/* Inside the client core: its structures, and what its files offer each other. Beside them, only
 * their unit tests include it.
 *
 *     core.c          lifetime, events, calls and how they end
 *     core_request.c  requests, their queues and their messages
 *     core_send.c     sending them, pings and timeouts
 *     core_inquiry.c  asking about a request in place of sending it again
 *     core_reply.c    answers, by status
 *     core_hedge.c    in QuePaxa other replicas get copies of a request while the leader is silent
 *     core_seats.c    finding the managers
 *     core_session.c  sessions: numbers, window, opening, losing, closing
 *     core_queue.c    calls that wait for a place, by partition
 *     core_order.c    calls on one key
 *     core_route.c    which group a call belongs to
 *     core_shape.c    the cluster's shape: asking for it, and living with another one
 *     core_refresh.c  asking a server now and then whether the topology has changed
 *     core_home.c     which cluster and which node has answered
 *     core_known.c    what the cores of one client tell each other
 *     core_scan.c     scans: pages of every partition merged into one result
 *     core_watch.c    watches: questions to every partition, and their events
 *     core_place.c    how far a watch is, as text
 *
 * Three modules below them see none of this: path.h decides which replica is called, throttle.h how many requests it gets,
 * and sends.h whether a write may have taken effect.
 *
 * The life of a request:
 *
 *     WAITING --number--> READY --send--> FLIGHT --answer--> gone
 *     (writes only)         ^                |
 *                           +--refused, lost, timed out
 *
 * While an event is handled core->now and core->out hold its time and its list of effects. */
#ifndef MADKV_CLIENT_CORE_INSIDE_H
#define MADKV_CLIENT_CORE_INSIDE_H

#include <bsd/sys/tree.h>
#include <sys/queue.h>

#include "client/core/path.h"
#include "client/core/sender.h"
#include "client/core/sends.h"
#include "client/core/throttle.h"

/* Which queue of its group a request is in. */
enum request_state {
    REQUEST_HELD,    /* none: it waits for a new map, or is being handled */
    REQUEST_WAITING, /* a write without a number: no session yet, or its window is full */
    REQUEST_READY,   /* to be sent as soon as the group's pause is over */
    REQUEST_FLIGHT,  /* sent, no answer yet; in `watches` if it is of one, else in `turns` if it is spread */
    REQUEST_AHEAD,   /* none: sent, no answer yet, and an older call on its key has not ended */
};

/* What a request is for. */
enum request_purpose {
    REQUEST_FOR_CALL, /* the only request of a put, swap, get or delete */
    REQUEST_FOR_PAGE, /* a page of a scan */
    REQUEST_FOR_OPEN, /* a session of its group */
    REQUEST_FOR_MAP,  /* the cluster map */
    REQUEST_FOR_ASK,  /* somebody's own call (struct client_ask) */
    REQUEST_FOR_WATCH, /* a question of a watch */
};

/* What the server has said of a request's last send. */
enum request_fate {
    REQUEST_FATE_UNKNOWN, /* nothing, or that it has the call */
    REQUEST_FATE_MISSING, /* it lacks the call */
    REQUEST_FATE_UNTOLD,  /* it is too old to tell */
    REQUEST_FATE_DROPPED, /* it has dropped the call from its queue */
    REQUEST_FATE_INVITED, /* it may be keeping room for the call just now */
};

struct request {
    TAILQ_ENTRY(request) link;    /* in the queue that state names */
    enum request_state state;     /* see above */
    enum request_purpose purpose; /* see above */
    enum wire_call_kind kind;     /* as on the wire */
    struct call *call;            /* of CALL and PAGE: whose */
    struct watch *watch;          /* of WATCH: whose */
    uint32_t part;                /* of PAGE and WATCH: which part; of MAP: which question */
    uint64_t share;               /* of PAGE and WATCH: that it names */
    uint32_t group;               /* where it goes */
    uint32_t place;               /* index in core->requests; part of every tag */
    struct buf *payload;          /* the machine's command or query; one reference */
    struct sends sends;           /* all so far */
    wire_time sent;               /* when the last one left */
    wire_time first_sent;         /* of MAP: no send was earlier */
    wire_time due;                /* for how long its answer is waited for */
    wire_time awaited_since;      /* when that wait began */
    wire_time asks_at;            /* when to inquire; WIRE_NEVER: that was done */
    enum request_fate fate;       /* see above */
    unsigned repeats;             /* after a timeout */
    bool was_sent;                /* with its body */
    bool is_announced;            /* the last send was only an announcement (wire/log/inquiry.h) */
    wire_replica to;              /* to which replica */
    uint64_t epoch;               /* of the path at that time */
    uint32_t copies;              /* hedged since then, ... */
    wire_time copied_at;          /* ... the last one at this time */
    bool awaits_copy;             /* that one is a copy, which has neither an answer nor failed to leave */
    bool spread;                  /* the send was any replica's turn, not the target */
    bool is_for_leader;           /* a replica that answers reads cannot answer this one */
    uint8_t session_index;        /* of a write and an OPEN: in group.sessions */
    bool is_counted;              /* in that session's `writes` */
    uint8_t gap;                  /* of its last send, as in struct wire_command */
    uint64_t session;             /* of a write with a number, else 0 */
    uint64_t life;                /* likewise: which session of its group, by session.life */
    uint64_t number;              /* likewise; of WATCH: which of the client's */
    uint64_t lowest;              /* as it was when it got its number */
    bool has_old_session;         /* its session is still open, but a newer one gives the numbers */
};
TAILQ_HEAD(request_queue, request);

/* A group's sessions. Calls with a queue use further ones, since a session has only one window of writes. */
enum { SESSION_PLAIN, SESSION_MAY_WAIT, SESSIONS_MAX = 2 + CLIENT_PLACES / WIRE_SESSION_WINDOW };

struct session {
    struct request_queue waiting; /* writes without a number; by call, oldest first */
    struct request *opening;      /* the OPEN on its way, or NULL */
    uint64_t id;                  /* of the open session, or 0 */
    wire_time seen;               /* when an answer last showed that it exists */
    uint32_t old_writes;          /* open writes that have has_old_session */
    uint32_t writes;              /* of calls with a queue, which have a number or wait for one */
    bool is_for_several;          /* they need several partitions, so they may wait for a dead one */
    wire_time advanced;           /* since when `lowest` has been waiting for its end */
    uint64_t life;                /* sessions opened so far: tells two apart whatever their ids */
    uint64_t next_number;         /* next to be given, from 1 */
    uint64_t lowest;              /* lowest number without an end; <= next_number */
    uint64_t ended;               /* bit i: number lowest + i has ended; bit 0 is never set */
};

struct group {
    uint32_t id;               /* partition, or WIRE_GROUP_MANAGERS */
    struct path path;          /* to its replicas */
    bool has_founded_slots;    /* the table gives it those of its founding, so a scan need not name them */
    bool is_empty;             /* the table gives it no hash slot, so scans and watches leave it out */
    uint64_t share;            /* that scans and watches expect of it (wire/kv/move.h) */
    wire_time latency;         /* moving average of the time until an answer (hedge_note_answer) */
    wire_time watches_pinged;  /* when the replicas at which watches wait were pinged last */
    struct request_queue ready;   /* any order; see inquiry_next_ready */
    struct request_queue flight;  /* those to a target, by time of sending */
    struct request_queue turns;   /* reads that were a replica's turn, by `due` */
    struct request_queue watches; /* questions of watches, to any replica, by `due` */
    uint32_t flight_count;        /* requests in `flight` and `turns` */
    struct throttle throttle;     /* limits them */
    bool throttles_small;         /* small calls have waited, too, and not only bulk */
    wire_time inquiry_due;        /* none of them has an earlier asks_at */
    struct session sessions[SESSIONS_MAX]; /* see there */
    uint32_t waiting_count;       /* writes in their `waiting` */
    uint8_t session_count;        /* the first so many were used, or are one of the two with a name */
    wire_time pipelines_from;     /* it has refused a write with a predecessor, so none is sent before this time */
};

/* A scan's part: what one partition has of it. */
struct part {
    struct request *request;          /* the page asked for, or NULL */
    struct buf *page;                 /* the page that is being merged, or NULL */
    struct wire_reader unread;        /* its pairs behind `key` */
    bool more;                        /* there are pages behind it */
    int refusals;                     /* questions for a page that its server did not understand */
    bool has_pair;                    /* key and value hold the part's next pair */
    struct span key;                  /* points into page */
    struct span value;                /* likewise */
    uint16_t last_size;               /* bytes of the last key of the pages so far; 0: none */
    uint8_t last[WIRE_KEY_BYTES_MAX]; /* that key: the next page begins behind it */
};

struct scan {
    uint32_t part_count;       /* partitions that own slots, up to the last one; 0: it is halted */
    struct part *parts;        /* by partition */
    struct wire_writer result; /* the pairs merged so far */
    uint64_t count;            /* how many */
    size_t last_at;            /* where in `result` the last of them begins */
    bool is_cut;               /* they are enough */
};

struct call {
    TAILQ_ENTRY(call) link;  /* in core->calls, oldest first; in its queue while it is_queued */
    uint64_t id;             /* as submit returned it */
    bool is_ask;             /* a call as it is, in `value`; has no op and no key */
    enum wire_call_kind kind; /* of an ask */
    uint32_t group;          /* of an ask: for whom */
    bool unordered;          /* may pass others on its key */
    bool outwaits_others;    /* as submitted */
    bool is_advice;          /* likewise */
    void *context;           /* the caller's */
    enum wire_kv_op op;      /* which */
    bool peeks;              /* of LOOK: as submitted */
    bool is_optional;        /* as submitted */
    bool one_page;           /* of SCAN: likewise, and so are the next ones */
    bool after;              /* without the key at which it begins */
    bool reverse;            /* from `value` down to `key` */
    bool keys_only;          /* without values */
    bool one_partition;      /* only the owner of `value` */
    uint64_t limit;          /* 0: there is none */
    uint64_t key_hash;       /* of key */
    struct span key;         /* points behind the struct */
    struct span value;       /* likewise */
    wire_time submitted;     /* when it was */
    wire_time timeout;       /* as submitted */
    wire_time deadline;      /* give up then; WIRE_NEVER */
    struct call *earlier;    /* the unfinished call before it on its key, or NULL */
    struct call *later;      /* likewise, the one after it */
    bool may_wait;           /* as submitted */
    uint64_t session, number; /* of an ask: likewise */
    bool homeless;           /* waits for a map */
    struct request *request; /* of all but SCAN, once routed; of an ask always */
    struct scan *scan;       /* of SCAN, once routed */
    struct queue *queue;     /* that counts it; NULL: none */
    bool is_queued;          /* it has no place yet, so only core_queue.c knows it */
    RB_ENTRY(call) id_link, deadline_link; /* meanwhile */
};
TAILQ_HEAD(call_queue, call);

/* It has nothing to do with partitions and their map. */
static inline bool call_is_for_managers(const struct call *call)
{
    return call->is_ask && call->group == WIRE_GROUP_MANAGERS;
}

/* The questions to servers for a summary of the topology. */
struct refresh {
    struct client_endpoint to; /* the server that answered last */
    uint64_t tag;              /* of the last question; 0: it was answered */
    wire_time asked;           /* when that was sent */
    uint64_t calls;            /* id of the newest call at that time */
    uint32_t misses;           /* questions in a row that got no answer */
    bool is_plain;             /* the last answer had no summary; a released server counts it as a refusal */
    wire_time alert_end;       /* until then an idle client asks as often as a busy one */
    uint64_t digest;           /* of the core's shape; 0: it has none */
    uint64_t doubted;          /* the managers were asked because a server had this one */
    wire_time held_since;      /* new writes wait for a current table since then; 0: they do not */
    uint64_t released;         /* calls up to this id have waited once, and are not held again */
    uint64_t hold_tag;         /* of the first question since then; 0: a server has answered */
};

/* What watches of a prefix have learned of servers without managers. */
enum coverage {
    COVERAGE_EXPECTED, /* the questions expect all hash slots, and no server has refused that */
    COVERAGE_REFUSED,  /* a server has refused that ... */
    COVERAGE_PARTIAL,  /* ... and has then answered for its own slots */
};

struct client_core {
    struct client_home home;     /* its cluster */
    struct refresh refresh;      /* see there */
    uint64_t changes;            /* counts new shapes and clusters */
    struct client_managers list; /* the managers, or the fixed servers */
    uint64_t follows;      /* see config */
    bool is_eager;         /* see config */
    bool follows_no_restore; /* see config */
    bool is_tool;          /* see config */
    bool keeps_list;       /* see config */
    bool fixed;            /* no managers: the addresses are the only partition's */
    uint64_t whole_share;     /* with needs_all_slots: the share of all hash slots; else 0 */
    enum coverage coverage;   /* of watches, if there is a whole_share */
    uint32_t fixed_partition; /* then messages name it so; inside the core it is partition 0 */
    bool hedges_at_once;   /* see config */
    uint8_t window;        /* see config */
    uint16_t places;       /* see config */
    bool closed;           /* close was called */
    struct path_config paths; /* of all groups */

    wire_time now;          /* of the event at hand */
    struct client_out *out; /* effects of the event at hand */
    wire_replica proven;    /* that event has brought the shape over this connection; else WIRE_NO_REPLICA */

    struct group managers;  /* unused if fixed */
    struct group **servers; /* by partition, also of those that are not in use any more */
    uint32_t server_groups; /* how many; 0: no map yet */
    uint64_t table_name;    /* a hash of the table; 0: it is the founded one */
    uint32_t owner_reach;   /* one more than the highest partition that owns hash slots */
    struct wire_shape shape; /* as received; zero: none */

    wire_time seats_due;         /* managers are not asked for each other's addresses before */
    wire_time list_due;          /* likewise while there is no trouble with them */
    wire_time refresh_due;       /* the shape is asked for then without any sign; WIRE_NEVER: it is not */
    bool is_map_malformed;       /* the last one that came did not decode */
    struct request *map_request; /* the MAP on its way, or NULL */
    uint32_t homeless_count;     /* calls that wait for a map */
    uint32_t wrong_groups;       /* rounds of WRONG_GROUP since the last useful answer of a server */
    wire_time wrong_since;       /* when the first came */
    wire_time map_not_before;    /* do not ask for the map again before */
    wire_time map_time;          /* when the last one came */
    wire_time map_asked;         /* the shape is at least as new as of then */
    uint64_t map_calls;          /* id of the newest call at that time */
    bool is_refused;             /* a server has answered WRONG_GROUP since then */
    bool doubts_map;             /* there is a sign that it is out of date */
    bool moving;                 /* a map is being adopted: calls stay homeless */

    struct queues *queues;   /* NULL before the first call with a queue */
    struct call_queue calls; /* all that are under way, oldest first */
    uint32_t call_count;     /* how many */
    uint64_t last_call;      /* id of the newest */
    wire_time next_timeout;  /* no call's deadline is earlier */

    struct watch **watches; /* by index; NULL: free */
    uint32_t watch_room;    /* places at watches */
    uint32_t watch_count;   /* how many are there and have not failed */

    struct request **requests; /* by place; NULL: free */
    uint32_t request_room;     /* places at requests */
    uint32_t *free_places;     /* stack of free ones */
    uint32_t free_count;       /* how many */
    struct wire_writer inquiry; /* scratch */
    uint64_t last_serial;      /* of sends */

    struct client_counters counters; /* what happened */
};

/* A call or a watch cannot go on without a map. */
static inline bool core_needs_map(const struct client_core *core)
{
    return core->homeless_count > 0 || core->doubts_map || (core->watch_count > 0 && core->server_groups == 0);
}

/* Writes for it wait for their numbers. */
static inline bool group_has_waiting(const struct group *group)
{
    return group->waiting_count > 0;
}

/* Requests of it are to be sent, or wait for an answer. */
static inline bool group_has_requests(const struct group *group)
{
    return !TAILQ_EMPTY(&group->ready) || !TAILQ_EMPTY(&group->flight) || !TAILQ_EMPTY(&group->turns) ||
           !TAILQ_EMPTY(&group->watches);
}

/* --- core.c --- */
/* Around each event. Finishing sends what can be sent. */
void core_begin(struct client_core *core, wire_time now, struct client_out *out);
void core_finish(struct client_core *core);
/* Puts a call among those that are under way. */
void call_admit(struct client_core *core, struct call *call);
/* Ends a call: the effect, its requests, the next call on its key. result: its reference is taken.
 */
void call_end(struct client_core *core, struct call *call, enum client_outcome outcome,
              enum client_reason reason, struct client_done *done);
/* Ends a call that did not get what it wanted: UNKNOWN if a write of it is in doubt, else FAILED.
 */
void call_fail(struct client_core *core, struct call *call, enum client_reason reason);
/* Likewise, with a sentence for client_reason_explain, whose reference it takes. */
void call_fail_with(struct client_core *core, struct call *call, enum client_reason reason, struct buf *sentence);
/* The oldest call younger than that one, or NULL. Ending a call may end another one, which waited for it: its keys
 * belong to different partitions. So links are not good for going on from there. */
struct call *call_behind(struct client_core *core, uint64_t id);

/* --- core_queue.c --- */
/* Gives a new call a place, or queues it. Returns false if its queue is full. */
bool queue_submit(struct client_core *core, struct call *call, const struct client_call *from);
/* Gives the free places to calls that wait. */
void queue_advance(struct client_core *core);
/* Takes an ending call from its queue. */
void queue_remove(struct client_core *core, struct call *call);
/* Fails the queued calls whose deadlines have passed. Returns the next deadline. */
wire_time queue_time_out(struct client_core *core);
/* Both return a call that is_queued, or NULL. */
struct call *queue_find(struct client_core *core, uint64_t id);
struct call *queue_oldest(struct client_core *core);
/* Of a call with a queue. Returns true if it needs several partitions. */
bool queue_is_for_several(const struct client_core *core, const struct call *call);

/* --- core_order.c --- */
/* Routes a new call, or queues it behind the calls on its key. */
void order_submit(struct client_core *core, struct call *call);
/* Takes an ending call out of that queue. Returns the call whose turn it is now, or NULL. */
struct call *order_remove(struct call *call);
/* Gives that call its turn. */
void order_advance(struct client_core *core, struct call *call);
/* The call was just sent: sends the writes behind it. */
void order_send_later(struct client_core *core, const struct call *call);
/* Returns true if the reply is to a send with a predecessor, and needs no further handling. */
bool order_take_reply(struct client_core *core, struct request *request, uint64_t serial, enum wire_status status);

/* --- core_request.c --- */
struct client_effect *core_effect(struct client_core *core, enum client_effect_kind kind);
void group_init(struct client_core *core, struct group *group, uint32_t id, uint8_t replica_count);
/* Drops its requests; calls must have let go of theirs before. */
void group_clear(struct client_core *core, struct group *group);
struct group *group_find(struct client_core *core, uint32_t id);
/* A new request, HELD. Takes the reference to payload. */
struct request *request_new(struct client_core *core, enum request_purpose purpose,
                            enum wire_call_kind kind, uint32_t group, struct buf *payload);
void request_free(struct client_core *core, struct request **request);
/* A tag is the serial number of the send, then the place of the request. */
#define REQUEST_PLACE_BITS WIRE_PLACE_BITS
#define REQUEST_PLACE_COUNT (1u << REQUEST_PLACE_BITS)
/* Out of its queue: HELD. */
void request_hold(struct client_core *core, struct request *request);
/* Into READY, or WAITING if it is a write without a number. */
void request_enqueue(struct client_core *core, struct request *request);
/* Into FLIGHT: its last send waits for an answer until it is due. */
void request_await(struct client_core *core, struct request *request);
/* The tag of questions who leads: no request has its place. */
#define REQUEST_LEADER_TAG (REQUEST_PLACE_COUNT - 1)
/* Likewise of pings. */
#define REQUEST_PING_TAG (REQUEST_PLACE_COUNT - 3)
/* Likewise the place of inquiries. */
#define REQUEST_INQUIRY_PLACE (REQUEST_PLACE_COUNT - 4)
static inline bool request_tag_is_inquiry(uint64_t tag)
{
    return tag % REQUEST_PLACE_COUNT == REQUEST_INQUIRY_PLACE;
}
/* The request a tag belongs to, or NULL. */
struct request *request_find(struct client_core *core, uint64_t tag);
static inline uint64_t request_tag_serial(uint64_t tag)
{
    return tag >> REQUEST_PLACE_BITS;
}
/* Returns the time that a slow link needs for a large request, at a byte a microsecond; 0 for a small one. */
static inline wire_time request_sending_time(const struct request *request)
{
    return request->payload->size < CLIENT_LARGE_BYTES ? 0 : (wire_time)request->payload->size;
}
/* Returns true if it may take effect, and no refusal that the client waits for can change that. */
static inline bool request_is_in_doubt(const struct request *request)
{
    bool is_awaited = request->state == REQUEST_FLIGHT || request->state == REQUEST_AHEAD;
    return is_awaited ? sends_others_may_apply(&request->sends) : sends_may_apply(&request->sends);
}
/* Its last send was refused. A spread read goes to another replica at once; for any other request see path_retreat. */
void request_retry(struct client_core *core, struct request *request, wire_replica to, enum client_trouble trouble);
/* Likewise if that send has ended without an answer. */
void request_unanswered(struct client_core *core, struct request *request);
/* Repeats the sends that the path has made useless. */
void group_resend(struct client_core *core, struct group *group, struct path_change change);
/* Watches that wait at a former target go to the present one. */
void group_move_watches(struct client_core *core, struct group *group);
/* See client_core_note_progress. */
void group_note_progress(struct client_core *core, struct group *group, wire_replica replica);
/* Returns the cluster that requests name; 0: any. */
uint64_t core_addressee(const struct client_core *core);
/* The head of a REQUEST over the connection to that replica. */
struct wire_message *group_message(struct client_core *core, const struct group *group, wire_replica hop);
/* Sends a REQUEST without a body over it. kind: with its marks. */
struct wire_request_body *group_send_empty(struct client_core *core, const struct group *group, wire_replica hop, unsigned kind);
/* Sends a REQUEST to that replica, through the relay if there is one. payload: NULL for none. */
struct wire_request_body *group_send(struct client_core *core, const struct group *group, wire_replica to,
                                     enum wire_call_kind kind, struct buf *payload);
void group_ask_who_leads(struct client_core *core, const struct group *group, struct path_question question);

/* --- core_send.c --- */
/* Sends what can be sent now. */
void group_pump(struct client_core *core, struct group *group);
void group_time_out(struct client_core *core, struct group *group);
wire_time group_deadline(const struct client_core *core, const struct group *group);

/* --- core_inquiry.c --- */
/* Returns true if the request's next send is to be an announcement. */
bool inquiry_announces(const struct client_core *core, const struct group *group, const struct request *request);
/* Returns true if the request need not wait for the throttle. */
bool inquiry_spares(const struct group *group, const struct request *request);
/* Returns the ready request that is to be sent next; there has to be one. */
struct request *inquiry_next_ready(const struct client_core *core, const struct group *group);
/* The request has just gone into FLIGHT. */
void inquiry_plan(struct client_core *core, struct group *group, struct request *request);
/* Sends the inquiries that are due. */
void inquiry_send(struct client_core *core, struct group *group);
/* Take an inquiry's answer, or its refusal by the transport. */
void inquiry_hear(struct client_core *core, struct group *group, enum wire_status status, const struct wire_message *reply);
void inquiry_note_unsent(struct client_core *core, uint64_t tag);
/* The last send got BUSY. Returns true if that asks for an announced write. */
bool inquiry_note_busy(struct client_core *core, struct group *group, struct request *request, bool was_dropped);
/* A send to the target has timed out. Returns true if it waits on, and is not to be repeated. */
bool inquiry_waits_on(struct client_core *core, struct group *group, struct request *request);
/* Tells the servers that they need not begin the call. */
void inquiry_withdraw(struct client_core *core, const struct call *call);
/* Likewise of the last send of one request, which may be NULL. */
void inquiry_withdraw_request(struct client_core *core, const struct request *request);

/* --- core_hedge.c --- */
/* When the next copy is due; WIRE_NEVER: none is. */
wire_time hedge_deadline(const struct client_core *core, const struct group *group);
/* Sends it, if it is. */
void hedge_send(struct client_core *core, struct group *group);
/* Returns the mark for an ordinary send: that is hedged, too, while the client finds no leader. */
uint8_t hedge_mark(const struct client_core *core, const struct group *group, const struct request *request);
/* The request's last send has got its result. */
void hedge_note_answer(const struct client_core *core, struct group *group, const struct request *request);

/* --- core_reply.c --- */
/* Takes a REPLY that came over the connection to that replica. leader: the one that it names, as the path numbers it. */
void reply_receive(struct client_core *core, struct group *group, wire_replica hop, wire_replica leader,
                   const struct wire_message *message);

/* --- core_seats.c --- */
/* While there is trouble with the managers, asks all of them for the others' addresses, now and then. */
void seats_advance(struct client_core *core);
/* A manager's answer. */
void seats_learn(struct client_core *core, wire_replica from, const struct wire_sender *sender, struct span figures);
/* A server has named the managers. */
void seats_take_summary(struct client_core *core, const struct wire_summary *summary);
/* A shape has come: takes the managers that were moved, and asks for those that the list may lack. */
void seats_follow_shape(struct client_core *core);
/* The list has changed: the managers' group follows. */
void seats_fit_group(struct client_core *core);
/* Notes which manager has sent a REPLY. Returns the place of its leader; one without a place is beyond the group. */
wire_replica seats_hear_reply(struct client_core *core, wire_replica from, const struct wire_message *reply);

/* --- core_home.c --- */
/* The client belongs to that cluster from now on, if it did not before. */
void home_enter(struct client_core *core, uint64_t cluster);
/* A node of that cluster has answered. Calls fail if only other clusters have for long. */
void home_meet(struct client_core *core, uint64_t cluster);
/* Returns a sentence that names the client's cluster and the other one; one reference. */
struct buf *home_explain(const struct client_core *core);
/* The client has taken an address from that STATUS, and so belongs to its cluster unless it has one. */
void home_trust_addresses(struct client_core *core, struct span figures);
/* Returns true if a manager's STATUS is of the client's cluster, or of a restore that the client now follows. */
bool home_judge_status(struct client_core *core, struct span figures);
/* A message has come over the connection to a server. */
void home_hear_server(struct client_core *core, const struct wire_sender *sender);
/* Judges the sender of a REPLY from that group. replica: WIRE_NO_REPLICA for any. */
enum client_sender home_judge(const struct client_core *core, uint32_t group, wire_replica replica, const struct wire_sender *sender);
/* Returns true if the sender is of the group that was meant, and not another process at its address. */
bool home_is_meant(const struct client_core *core, uint32_t group, const struct wire_sender *sender);

/* --- core_refresh.c --- */
/* When the next question is due; WIRE_NEVER: none is. */
wire_time refresh_deadline(const struct client_core *core);
/* Asks it, if it is. */
void refresh_advance(struct client_core *core);
/* Returns true if that waiting write must get no number yet, because the table may be old. */
bool refresh_holds_write(const struct client_core *core, const struct request *write);
/* There is a sign that machines are being replaced. */
void refresh_alert(struct client_core *core);
/* The core has a new shape, which it asked for at that time. */
void refresh_follow_shape(struct client_core *core, wire_time asked);
/* Takes the answer to a question. Returns false if the reply is of something else. */
bool refresh_hear(struct client_core *core, struct client_endpoint from, const struct wire_message *reply);

/* --- core_session.c --- */
/* Numbers waiting writes as far as the window goes. Opens a session if there is none, or if its window is stuck. */
void session_advance(struct client_core *core, struct group *group);
/* Returns when that is due without an event. */
wire_time session_deadline(const struct client_core *core, const struct group *group);
/* Sends the request there, with its session and number. An answer to any of its sends will do. is_copy: see sends.h. */
struct wire_request_body *session_send(struct client_core *core, struct request *request, wire_replica to, bool is_copy);
/* Gives an announcement its serial number. */
void session_announce(struct client_core *core, struct request *request);
/* The server said BUSY to the request, which is HELD. It loses its number if a write that waits may be the cause. */
void session_note_busy(struct client_core *core, struct request *request);
void session_opened(struct client_core *core, struct session *self, uint64_t id);
/* Gives a write the next number. Returns false if it has to wait for one, or another write does. */
bool session_try_number(const struct client_core *core, struct session *self, struct request *request);
/* The number of the request, if it has one, will not be asked for again. */
void session_release(struct client_core *core, struct request *request);
/* Whether a write's number is of the session that is open now. */
static inline bool session_is_current(const struct group *group, const struct request *request)
{
    const struct session *session = &group->sessions[request->session_index];
    return request->number != 0 && session->id != 0 && request->life == session->life;
}
/* The session of that life is gone: forget it, and take the numbers of its writes that are ready
 * and not in doubt back. */
void session_gone(struct client_core *core, struct group *group, uint8_t index, uint64_t life);
/* The call loses its number, and was never applied under it. So neither were the writes behind it. */
void session_recall_later(struct client_core *core, const struct call *call);
/* Takes the number back; the request is HELD. */
void session_unnumber(struct client_core *core, struct request *request);
void session_close(struct client_core *core, struct group *group);
/* Gives a new write its session: that of `before` if it is sent behind that request, which may be NULL. */
void session_choose(struct client_core *core, struct request *request, const struct request *before);
/* Lets the session that an ask of the kind CLOSE names give no more numbers. Returns true if it still has open writes: the
 * end of the last one routes the ask again. */
bool session_delays_close(struct client_core *core, const struct call *ask);

/* --- core_route.c --- */
/* Gives a call on keys its request, which is HELD. before: as of session_choose. */
void route_make_request(struct client_core *core, struct call *call, uint32_t group, const struct request *before);
/* Returns true if no partition can have all keys of the call. */
bool route_is_apart(const struct client_core *core, const struct call *call);
/* Likewise, and adds the partitions of a check's keys to *set, which has a bit for each. */
struct partition_set {
    uint64_t words[WIRE_PARTITION_COUNT_MAX / 64];
};
bool route_find_partitions(const struct client_core *core, const struct call *call,
                           struct partition_set *set);
/* The partition that owns a key; there has to be a map. */
uint32_t route_group_of_key(const struct client_core *core, struct span key);
/* Sends a call to where it belongs, or makes it homeless. */
void route_call(struct client_core *core, struct call *call);
/* The answer was WRONG_GROUP. has_moved: its partition says that it has not applied the request, and never will. */
void route_wrong_group(struct client_core *core, struct request *request, bool has_moved);
/* Drops the call's request, which was not applied and never will be. */
void route_drop_request(struct client_core *core, struct call *call);
/* The call waits for a map. */
void route_make_homeless(struct client_core *core, struct call *call);
/* Routes all calls that waited for one. */
void route_house_calls(struct client_core *core);

/* --- core_shape.c --- */
/* Asks for the shape if a call needs it, or if it may be out of date. */
void shape_advance(struct client_core *core);
/* When it has to be called next. */
wire_time shape_deadline(const struct client_core *core);
/* There is a sign that it is. */
void shape_doubt(struct client_core *core);
/* Asks for the shape at once, and lets the call wait for it. */
void shape_await(struct client_core *core, struct call *call);
/* A server has answered WRONG_GROUP: the shape is asked for after a pause, which grows with each round. */
void shape_refused(struct client_core *core);
/* The answer to the MAP request, which it frees or sends again. last: it is of the last send. hop: it came from there. */
void shape_answered(struct client_core *core, struct request *request, bool last, wire_replica hop, struct span answer);
/* Routes by *shape from now on, and takes it. asked: it is at least as new as of then. */
void shape_adopt(struct client_core *core, struct wire_shape *shape, wire_time asked);
/* A manager did not understand the MAP request. True: it is asked again, as an older one knows it. */
bool shape_ask_plainly(struct client_core *core, struct request *request);
/* The call's last send was refused, or not delivered. Unless it is in doubt, it goes to the partition that owns its key now. */
void shape_reroute(struct client_core *core, struct call *call);
/* Returns true if the partition has left the cluster, and has not answered for a while. */
bool shape_is_gone(const struct client_core *core, uint32_t partition);
/* The MAP request is about to be sent there. The older question is only for the manager that refused the newer one. */
void shape_aim(struct request *request, wire_replica to);
/* Frees the groups of all partitions, which have no calls any more. */
void shape_free_groups(struct client_core *core);

/* --- core_scan.c --- */
/* Begins a scan, or lets a halted one go on behind the last key that it has merged. */
void scan_start(struct client_core *core, struct call *call);
/* A page came, the bytes of payload, as the answer to that request, which it frees. False, and
 * nothing changed: it makes no sense. May end the call. */
bool scan_page(struct client_core *core, struct request *request, struct span page,
               struct buf *payload);
/* A server did not understand the question for a page. True: it is asked again, as an older one knows it. */
bool scan_ask_plainly(struct client_core *core, struct request *request);
/* Drops the scan's requests, and the pages that are not merged yet: hash slots have moved. */
void scan_halt(struct client_core *core, struct call *call);
/* Drops the scan's state and requests. */
void scan_stop(struct client_core *core, struct call *call);

/* --- core_denied.c ---------------------------------------------------------------------------- */

/* The group answered DENIED to the last send of an OPEN, or of a request with a call or a watch. why: the reply's
 * payload, which only a denial by a prefix has. */
void denied_request(struct client_core *core, struct group *group, struct request *request, struct span why);
/* See client_core_shut_out. */
void denied_group(struct client_core *core, uint32_t group, bool may_be_other);

#endif
