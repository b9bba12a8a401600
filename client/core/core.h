/* The client as a pure state machine: routing by the cluster map, leader discovery, sessions,
 * retries. No socket, clock, thread or rand in here: net.c drives it over TCP, the simulator
 * over a made-up network, and neither knows anything it does.
 *
 * A call (put, swap, get, delete, scan) becomes one request to the group that owns its key, a scan
 * one request after another to every group, and so does a watch (core_watch.h). A request is sent
 * as often as it takes; every send has a tag of its own, so that its answer, early, late or doubled,
 * is told from any other.
 *
 *   - Writes go under a session (Ongaro's thesis, 6.3): (session, number) stays the same over all
 *     sends of one write, so it is applied at most once. Reads have no session.
 *   - A write that was sent is *in doubt* until evidence shows that it cannot take effect (sends.h). Only a write that
 *     is not in doubt may fail as "not applied", or go out again under another session.
 *   - A partition whose slots have moved remembers its WRONG_GROUP like any answer. So that ends the doubt: the write was not applied there
 *     and never will be, and goes to the key's new owner under a new number. It never goes there before that answer.
 *   - This relies on the transport delivering a send at most once, as TCP does. A simulator that
 *     doubles or resends messages must do so to answers only.
 *   - All requests to a group share one path (path.h), which finds the leader, backs off, goes round a cut link, and
 *     spreads reads. Of a chain the map says that all replicas answer reads, of other groups the last answer to a read.
 *   - The client stays with its first cluster (home.h), and asks a server now and then whether the topology has changed.
 *   - Calls of one client on the same key take effect and end in the order submitted (core_order.c), but for
 *     those that are said to be unordered.
 *   - A client with many callers lets their calls wait in a queue for each partition (core_queue.c).
 *
 * `now` never goes back. Effects are appended to `out`; the caller carries them out in order. One
 * thread. The same seed and the same events give the same effects. */
#ifndef MADKV_CLIENT_CORE_H
#define MADKV_CLIENT_CORE_H

#include "client/core/home.h"
#include "client/core/managers.h"
#include "wire/kv/kv.h"
#include "wire/log/message.h"
#include "wire/cluster/shape.h"

#define CLIENT_CALLS_MAX                                                                           \
    1024                  /* unfinished calls of one client; more: submit says 0, ask again later */
#define CLIENT_PLACES 512 /* calls with queue_bytes that are under way; one partition gets half */
#define CLIENT_HOPS_MAX 3 /* hints followed in a row without back-off */
#define CLIENT_TRY_TIMEOUT (1 * WIRE_SECOND) /* no word of a send: it is tried again */
#define CLIENT_ASK_AFTER (250 * WIRE_MS)     /* silence of a leader: others are asked who leads */
#define CLIENT_HEDGE_AFTER (10 * WIRE_MS)    /* silence of a QuePaxa leader, beyond twice its usual: others get a copy */
#define CLIENT_URGENT_AFTER (1 * WIRE_SECOND) /* of that leader's answering nothing at all: the copies are urgent */
#define CLIENT_LARGE_BYTES WIRE_LARGE_BYTES  /* such a request is never hedged, and is repeated later than others */
#define CLIENT_BACKOFF_MIN (5 * WIRE_MS)     /* first pause after a refusal, before jitter */
#define CLIENT_BACKOFF_MAX (250 * WIRE_MS)   /* longest ordinary pause, before jitter */
#define CLIENT_REFRESH_BUSY WIRE_SECOND        /* between two questions for the topology while there are calls */
#define CLIENT_REFRESH_IDLE (10 * WIRE_SECOND) /* likewise while there are none */
#define CLIENT_SCAN_BYTES_MAX (1024u * 1024 * 1024) /* a scan's result past it: FAILED, TOO_LARGE  \
                                                     */

/* One replica of one group: what a connection leads to. */
struct client_endpoint {
    uint32_t group;       /* partition, or WIRE_GROUP_MANAGERS */
    wire_replica replica; /* by the map; of managers and fixed servers: place in the list given */
};

struct client_core_config {
    const char *const *managers; /* addresses of some or all, in any order; copied. NULL: no managers */
    size_t manager_count;        /* 1 .. WIRE_REPLICA_COUNT_MAX, or 0 */
    const char *const *servers;  /* without managers: the replicas of the only partition; copied */
    size_t server_count;         /* 1 .. WIRE_REPLICA_COUNT_MAX, or 0 */
    uint32_t partition;          /* of these servers, as messages name it */
    bool needs_all_slots;        /* a scan fails if these servers are one partition of several */
    uint64_t seed;               /* of the own random generator (jitter, first replica to ask) */
    wire_time try_timeout;       /* 0: CLIENT_TRY_TIMEOUT */
    wire_time try_timeout_max;   /* late answers raise a group's try_timeout up to this; 0: they do not. Not for a
                                    client of transactions: a coordinator takes one that repeats too rarely for gone */
    wire_time backoff_min;       /* 0: CLIENT_BACKOFF_MIN */
    wire_time backoff_max;       /* 0: CLIENT_BACKOFF_MAX */
    bool hedges_at_once;         /* for tests: both delays of hedging are zero */
    uint8_t window;              /* for tests: consecutive numbers that a session may have open; 0: WIRE_SESSION_WINDOW */
    uint16_t places;             /* for tests: fewer than CLIENT_PLACES; 0: so many */
    uint64_t follows;            /* of a server: its cluster. The core takes no other one's shape, and asks for it regularly */
    uint64_t cluster;            /* of a client: the one that its user expects; 0: the first one that answers */
    bool takes_any_cluster;      /* of a client: it joins whichever cluster answers */
    bool is_eager;               /* of a client: it reaches its cluster, and follows it, before its first call */
    bool follows_no_restore;     /* of a client: it stays with its cluster even then */
    bool is_tool;                /* it works for client/net/cluster.h, and only while an ask is open */
    bool keeps_list;             /* the transport has one connection for each given manager: none is added */
};

/* What to do. Keys and values must be legal (wire_kv_key_ok, wire_kv_value_ok); they are copied. */
struct client_call {
    enum wire_kv_op op; /* which */
    struct span key;    /* the key; of SCAN: from; of CHECK and LOOK: the first of their keys; of FILL: any of the partition */
    struct span value;  /* of PUT and SWAP: the value; of SCAN: to; of CHECK, LOOK and FILL: the body (wire/kv/check.h, fill.h) */
    wire_time timeout;  /* give up that long after submit; 0: never */
    bool one_page;      /* of SCAN: end with the first page of a partition; the last key says how far that is */
    bool after;         /* of SCAN: leave out the key at which it begins */
    bool reverse;       /* of SCAN: begin at `value`, and descend */
    bool keys_only;     /* of SCAN: leave the values out, as if they were empty */
    bool one_partition; /* of SCAN: ask only the owner of the key to end at */
    uint64_t limit;     /* of SCAN: end after so many pairs; 0: do not */
    bool peeks;         /* of LOOK: as of struct wire_kv_call */
    bool is_optional;   /* of CHECK and LOOK: likewise */
    bool unordered;     /* it may pass other calls on its key: the caller keeps what order it needs */
    bool outwaits_others; /* it waits for the client's cluster, and does not fail, while only another one answers */
    size_t queue_bytes; /* not 0: it waits in a queue until it has a place, unless the queues would pass about so many
                         * bytes. Ordered calls need it all or none. One over several partitions is unordered then */
    bool timeout_from_turn; /* with queue_bytes: its timeout begins when it has a place */
    bool may_wait;      /* likewise: it waits for other transactions, so it takes none of their places */
    bool is_advice;     /* its caller can do without it; handed back, too */
    void *context;      /* handed back with the end of the call */
};

/* A call as it is, on the managers or on one partition: for those who speak another language than put and get.
 * Except a tool's, it outwaits other clusters, as a client_call can. */
struct client_ask {
    enum wire_call_kind kind; /* READ or PLAIN; on a partition also WRITE, PAUSE, RESUME or CLOSE; on the managers also
                               * TOPOLOGY, which ends once the core has their present shape */
    struct span body;         /* the command or query; copied */
    wire_time timeout;        /* give up that long after submit; 0: never */
    bool of_partition;        /* it is not for the managers, but for ... */
    uint32_t partition;       /* ... this one; if the cluster never had it, or its slots have moved: FAILED, WRONG_GROUP */
    uint64_t session, number; /* of PAUSE and RESUME: see enum wire_call_kind. CLOSE takes the partition and session of a
                               * write that ended UNKNOWN. Once it is OK, that write has taken effect or never will. It
                               * waits for the session's other writes */
    bool may_wait;            /* for long. Such writes have sessions of their own, so that they never fill the others' window */
    void *context;            /* handed back with the end of the call */
};

/* How a call ended. */
#define CLIENT_OUTCOMES(X)                                                                         \
    X(OK, "done")                                                                                  \
    X(FAILED, "not applied, and never will be")                                                    \
    X(UNKNOWN, "may or may not have been applied, and may still be")

enum client_outcome {
#define X(name, text) CLIENT_##name,
    CLIENT_OUTCOMES(X)
#undef X
};

/* Why it did not end well. The second column is for programs: enum madkv_reason. */
#define CLIENT_REASONS(X)                                                                          \
    X(NONE, OTHER, "no reason")                                                                    \
    X(TIMEOUT, TIMEOUT, "timeout")                                                                 \
    X(NO_ROOM, NO_ROOM, "timeout: no room on the disk")                                            \
    X(CANCELLED, OTHER, "cancelled")                                                               \
    X(REFUSED, UNSUPPORTED, "the service does not know this call")                                 \
    X(OLDER, UNSUPPORTED, "a replica is down, or of a version that does not know this call")       \
    X(NO_WATCH, UNSUPPORTED, "a server is of a version that does not know watches")                \
    X(APART, OTHER, "the keys belong to different partitions")                                     \
    X(SESSION_GONE, OTHER, "the session ended while the call was in doubt")                        \
    X(STALE, OTHER, "the service has answered this call before")                                   \
    X(MOVED, OTHER, "the key moved to another group while the call was in doubt")                  \
    X(WRONG_GROUP, OTHER, "these servers do not hold that key")                                    \
    X(BAD_ANSWER, OTHER, "the answer is malformed")                                                \
    X(TOO_LARGE, OTHER, "the result is too large")                                                 \
    X(DENIED, DENIED, "this client's key lacks the right for the call")                            \
    X(PREFIX, DENIED, "the prefix of this client's right does not cover the call")                 \
    X(KEY, DENIED, "the service refuses this client's key, or requires one")                       \
    X(OTHER_CLUSTER, OTHER, "the addresses lead to another cluster")                               \
    X(NOT_FOUNDED, OTHER, "the managers have no cluster yet")                                      \
    X(NO_MEMORY, NO_MEMORY, "out of memory")                                                       \
    X(CLOSED, OTHER, "the client was closed")                                                      \
    X(PARTIAL, OTHER, "these servers are one partition of several; a scan needs the managers' addresses")

enum client_reason {
#define X(name, number, text) CLIENT_REASON_##name,
    CLIENT_REASONS(X)
#undef X
};

/* The end of a call. */
struct client_done {
    uint64_t call;               /* what submit returned */
    void *context;               /* as it was given */
    bool is_advice;              /* likewise */
    bool is_ask;                 /* of client_core_ask: result is the answer as it is */
    wire_replica leader;         /* of such a call that is OK: the leader that the reply names */
    uint32_t partition;          /* of an UNKNOWN write: where it was sent */
    uint64_t session;            /* of an UNKNOWN write: its own */
    wire_slot slot;              /* of a PAUSE or RESUME that is OK: as in REPLY */
    enum wire_kv_op op;          /* of any other call: which it was */
    enum client_outcome outcome; /* of reads never UNKNOWN */
    enum client_reason reason;   /* NONE if OK */
    bool found;                  /* OK: was there a value; of a SCAN that ended early: is there more behind it */
    struct span value;           /* OK, GET and SWAP where found: the value; CHECK and LOOK: the answer
                                  * (wire/kv/check.h); points into result */
    struct buf *result;          /* OK: the bytes of value, of SCAN the pairs; one reference, owned;
                                  * of an ask NULL if the answer has no bytes. Else NULL, or a sentence for
                                  * client_reason_explain */
};

enum client_effect_kind {
    CLIENT_SEND, /* hand message to the transport towards `to`; if it cannot: client_core_unsent */
    CLIENT_DONE, /* a call has ended */
};

struct client_effect {
    enum client_effect_kind kind; /* which of the below */
    struct client_endpoint to;    /* of SEND */
    union {
        struct wire_message message; /* of SEND: a REQUEST with its payload (maybe empty); owned */
        struct client_done done;     /* of DONE */
    };
};

/* A list of effects. Zero-initialised is empty. While it is carried out by index further events may
 * append to it; pointers into it are good until then. */
struct client_out {
    struct client_effect *effects; /* in order */
    size_t count;                  /* how many */
    size_t capacity;               /* room at effects */
};

/* Drops all effects and what they own; keeps the room. An effect whose message.payload or
 * done.result was taken must have it set to NULL. */
void client_out_clear(struct client_out *out);
void client_out_free(struct client_out *out);

struct client_core;

/* Exactly one of managers and servers must be given. Nothing is sent before the first call, unless it follows a cluster
 * or is eager. */
struct client_core *client_core_new(const struct client_core_config *config);
/* Before the first event: begins with a stored topology, so that calls need no manager. Takes its shape. */
void client_core_restore(struct client_core *core, struct wire_topology *stored);
/* Sets the number of managers. Only for a core that keeps its list. */
void client_core_count_managers(struct client_core *core, uint8_t total);
/* Drops everything, tells nobody; *core becomes NULL. */
void client_core_destroy(struct client_core **core);

/* Starts a call. Its id, or 0: CLIENT_CALLS_MAX are under way already, its queue is full, or the core is closed. */
uint64_t client_core_submit(struct client_core *core, wire_time now, const struct client_call *call,
                            struct client_out *out);
/* Starts such a call; as submit. A PLAIN one may be applied more than once. */
uint64_t client_core_ask(struct client_core *core, wire_time now, const struct client_ask *ask,
                         struct client_out *out);
/* Ends the call as its timeout would, if it is unfinished, and takes its sends out of `out`. So no effect in `out` may have
 * been carried out. */
void client_core_cancel(struct client_core *core, wire_time now, uint64_t id, struct client_out *out);
/* Before that, for each send that the transport still holds. Returns true if the transport must drop the send: it is of that
 * call, or of a request that has ended. */
bool client_core_take_back(struct client_core *core, uint64_t id, const struct wire_message *send);
/* Returns true if the call is a write that was sent, so that it may take effect even if it is cancelled. */
bool client_core_may_apply(struct client_core *core, uint64_t id);
/* A message came in over the connection to that endpoint. Anything but a fitting REPLY is counted
 * and dropped. The caller keeps the message. */
void client_core_receive(struct client_core *core, wire_time now, struct client_endpoint from,
                         const struct wire_message *message, struct client_out *out);
/* A large message is moving to or from that endpoint just now. So it lives, and the core repeats no large request and no
 * read there. Call it before client_core_wake. */
void client_core_note_progress(struct client_core *core, wire_time now, struct client_endpoint endpoint,
                               struct client_out *out);
/* The connection to that endpoint broke: sends it had taken may or may not have arrived. */
void client_core_lost(struct client_core *core, wire_time now, struct client_endpoint endpoint,
                      struct client_out *out);
/* The transport did not take the send with that tag: it surely did not arrive, nor ever will. */
void client_core_unsent(struct client_core *core, wire_time now, uint64_t tag,
                        struct client_out *out);
/* That group does not let this client in: the calls that need it, and all watches, fail with reason KEY.
 * may_be_other: the refusals may come from another cluster, so watches wait, and so do calls that outwait others. */
void client_core_shut_out(struct client_core *core, wire_time now, uint32_t group, bool may_be_other,
                          struct client_out *out);
/* The deadline has passed. Harmless at any other time. */
void client_core_wake(struct client_core *core, wire_time now, struct client_out *out);
/* When to wake it next; WIRE_NEVER if only an event can change anything. */
wire_time client_core_deadline(const struct client_core *core);
/* The time of its last event. No later event may have an earlier time. */
wire_time client_core_now(const struct client_core *core);
/* Ends every unfinished call (FAILED or UNKNOWN, reason CLOSED), drops every watch, and sends a CLOSE, once, for every
 * open session. From then on submit says 0 and answers are dropped. */
void client_core_close(struct client_core *core, wire_time now, struct client_out *out);

/* The text address of an endpoint, or NULL if there is none (any more). Good until the next event.
 */
const char *client_core_address(const struct client_core *core, struct client_endpoint endpoint);
/* Returns true if the endpoint is an address that a manager has left. */
bool client_core_is_former(const struct client_core *core, struct client_endpoint endpoint);
/* How many calls are unfinished, without those that wait in a queue. */
size_t client_core_unfinished(const struct client_core *core);
/* Returns the id of the oldest of them, and sets *since to when it began; 0: there is none. */
uint64_t client_core_oldest(const struct client_core *core, wire_time *since);
/* How long a send to that group now waits for its answer: see try_timeout_max. */
wire_time client_core_try_timeout(struct client_core *core, uint32_t group);
/* When that group last said that a call waits for its turn; 0: never. For a server, that restarts the call's timeout. */
wire_time client_core_queued_at(struct client_core *core, uint32_t group);
/* The map in use, or NULL: none yet, or a fixed server list. Good until the next event. */
const struct wire_map *client_core_map(const struct client_core *core);
/* Likewise the whole shape, with the table by which calls are routed. */
const struct wire_shape *client_core_shape(const struct client_core *core);
/* The partition that calls for this key go to; -1: there is no map yet. */
int client_core_partition(const struct client_core *core, struct span key);
/* Returns false if it was given servers in their place. */
bool client_core_has_managers(const struct client_core *core);
/* The managers' addresses. Good until the next event. */
const struct client_managers *client_core_managers(const struct client_core *core);
/* How new the shape is. */
struct client_freshness {
    wire_time confirmed; /* when the managers last gave it; -1: never */
    wire_time period;    /* a core that follows a cluster asks again after so long */
    bool is_malformed;   /* their last answer did not decode */
};
struct client_freshness client_core_freshness(const struct client_core *core);
/* The caller has a sign that the shape has changed: the managers are asked for it soon. */
void client_core_doubt_shape(struct client_core *core, wire_time now, struct client_out *out);

/* What a server tells its clients of the topology. The caller frees its managers. */
struct wire_summary client_core_summary(const struct client_core *core);

/* --- who answers ------------------------------------------------------------------------------ */

/* Sets the date, in microseconds since 1970, by which the core judges a restore. */
void client_core_set_date(struct client_core *core, wire_time now, wire_time date);
const struct client_home *client_core_home(const struct client_core *core);
/* Returns true if the message comes from another node than the one that the endpoint names. The transport then closes
 * that connection, and resolves its address again. */
bool client_core_is_wrong_node(const struct client_core *core, struct client_endpoint from,
                               const struct wire_message *message);
/* A STATUS that a tool has asked for over a connection of its own. */
struct client_heard {
    const char *address;       /* where it was asked */
    struct wire_sender sender; /* who answered */
    struct span figures;       /* the answer */
    wire_time asked;           /* when the question left */
};
/* The core belongs to that cluster from now on, unless it has one. */
void client_core_settle(struct client_core *core, uint64_t cluster);
/* Learns from a STATUS which cluster serves, and where its managers are. No call may be open. */
void client_core_hear_status(struct client_core *core, wire_time now, const struct client_heard *status);
/* Returns true if closing the connection to that endpoint would leave a write in doubt. */
bool client_core_awaits_write(struct client_core *core, struct client_endpoint endpoint);

/* --- several cores of one client (client/net/cache.h) ------------------------------------------ */

/* What a core knows of its cluster. Zero-initialised: nothing. */
struct client_known {
    struct client_lineage lineage; /* its cluster */
    struct buf *topology;          /* encoded (wire/cluster/topology.h); NULL: it has no shape of that cluster */
    wire_time asked;               /* the shape is at least as new as of then; -1 without one */
};

/* A number that rises whenever client_core_known may have changed. */
uint64_t client_core_changes(const struct client_core *core);
/* The caller owns the reference to its topology. */
struct client_known client_core_known(const struct client_core *core);
/* Returns true if `self` is at least as new as `other`. Of two unrelated clusters `other` stays, unless the client
 * takes any. */
bool client_known_replaces(const struct client_known *self, const struct client_known *other, bool takes_any);
/* Takes the cluster of another core, and whatever is newer of its topology. */
void client_core_learn(struct client_core *core, wire_time now, const struct client_known *known,
                       struct client_out *out);
/* See client_home_note_served. */
void client_core_note_served(struct client_core *core, wire_time sent);

/* --- how things stand, for people ------------------------------------------------------------- */

#define CLIENT_TROUBLES(X)                                                                         \
    X(NONE, "all is well")                                                                         \
    X(UNREACHABLE, "no replica answers")                                                           \
    X(NO_LEADER, "there is no leader")                                                             \
    X(NOT_GIVEN, "no address given is the leader's; give those of all")                            \
    X(BAD_MAP, "the managers' map of the cluster is malformed")                                    \
    X(BUSY, "the service is overloaded")                                                           \
    X(FULL, "the service has no room left on its disks")                                           \
    X(IN_DOUBT, "the leader changes again and again")                                              \
    X(NOT_FOUNDED, "the managers have no cluster map yet")                                         \
    X(WRONG_GROUP, "the servers and the cluster map disagree")                                     \
    X(SESSION, "the service ends the client's session again and again")                            \
    X(OTHER_CLUSTER, "the addresses lead to another cluster")                                      \
    X(STRANGE, "these addresses belong to something else")

enum client_trouble {
#define X(name, text) CLIENT_TROUBLE_##name,
    CLIENT_TROUBLES(X)
#undef X
};

/* The group that has been in trouble longest. What makes it well again is a useful answer. */
struct client_health {
    enum client_trouble trouble; /* NONE: no group with unfinished requests is in trouble */
    uint32_t group;              /* which group */
    wire_time since;             /* when its trouble began */
};
struct client_health client_core_health(const struct client_core *core);

/* A leader that the client reaches only through a follower. */
struct client_detour {
    uint32_t group;
    wire_replica leader, relay;
    wire_time since; /* the leader has not answered directly */
};
/* Returns false if there is none. */
bool client_core_find_detour(const struct client_core *core, wire_time now, struct client_detour *found);

#define CLIENT_COUNTERS(X)                                                                         \
    X(calls, "calls submitted")                                                                    \
    X(sends, "messages handed to the transport")                                                   \
    X(retries, "of them, sends of a request that had been sent before")                            \
    X(redirects, "hints to a leader with a newer ballot followed")                                 \
    X(questions, "questions to other replicas who leads, as the leader did not answer")            \
    X(inquiries, "questions to a server about calls without an answer")                            \
    X(hedges, "copies sent to other replicas, as QuePaxa's leader did not answer")                 \
    X(detours, "followers that began to forward to a leader which the client cannot reach")        \
    X(hints_ignored, "refusals whose hint was old, empty or about the replica itself")             \
    X(timeouts, "sends without an answer in time")                                                 \
    X(lost, "sends whose connection broke")                                                        \
    X(unsent, "sends the transport could not take")                                                \
    X(busy, "refusals: overloaded")                                                                \
    X(full, "refusals: no room")                                                                   \
    X(in_doubt, "answers: in doubt")                                                               \
    X(gone, "answers: the session is gone")                                                        \
    X(wrong_group, "answers: not the group of that key")                                           \
    X(sessions, "sessions opened")                                                                 \
    X(maps, "cluster maps received")                                                               \
    X(refreshes, "questions to a server whether the topology has changed")                         \
    X(moved, "addresses of managers that were added to the given ones")                            \
    X(late, "answers to an earlier send of a request that was still open, used")                   \
    X(duplicates, "answers to requests already finished, or refusals of earlier sends, dropped")   \
    X(strangers, "messages that are no reply or of another group or cluster, dropped")             \
    X(malformed, "answers that make no sense")                                                     \
    X(failed, "calls that failed")                                                                 \
    X(unknown, "calls that ended with an unknown outcome")

struct client_counters {
#define X(name, text) uint64_t name; /* text above */
    CLIENT_COUNTERS(X)
#undef X
};
const struct client_counters *client_core_counters(const struct client_core *core);

const char *client_outcome_text(enum client_outcome outcome);
const char *client_reason_text(enum client_reason reason);
/* Likewise, but it prefers the sentence that came with the reason. result: of the call's end, or NULL; the text lives as long. */
const char *client_reason_explain(enum client_reason reason, const struct buf *result);
const char *client_trouble_text(enum client_trouble trouble);

/* The pairs of a SCAN's result, in its order, without repeats: open a reader on buf_span(result)
 * with wire_reader_of, then take pairs with wire_kv_page_next until it is false. */

#endif
