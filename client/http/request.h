/* One HTTP request, from its headers until its reply has left: what it says, and how to reply.
 *
 * A route's function either replies at once, or sets the hooks and replies later. Until then the
 * connection sleeps, and libmicrohttpd neither reads nor closes it. So a request outlives its call:
 * when the client leaves, the `leave` hook cancels the call, and the result ends the request. */
#ifndef MADKV_HTTP_REQUEST_H
#define MADKV_HTTP_REQUEST_H

#include <microhttpd.h>
#include <sys/queue.h>

#include "client/http/json.h"
#include "client/http/store.h"
#include "client/http/timer.h"

#define TTL_MS_MAX (INT64_C(100) * 365 * 24 * 3600 * 1000)

enum { REQUEST_SMALL_BYTES = 8 * 1024 }; /* the limit of connections bounds buffers of this size */

struct settings {
    const char *token;          /* that each request must bring; NULL: none */
    const char *origins;        /* of the web pages that may call, comma-separated; NULL: none */
    const char *own_prefix;     /* of the keys that madkv-http uses for itself */
    const char *consul_prefix;  /* of the keys of Consul's clients */
    const char *consul_address; /* where they connect; NULL: nowhere */
    int64_t timeout_ms;         /* of a call that names none; 0: no limit */
    uint64_t idempotency_ms;    /* TTL of the record of an Idempotency-Key */
    uint64_t connections;       /* the most that are served */
    bool has_tls;               /* see tls.h */
    uint64_t buffer_bytes;      /* for large bodies, replies and events together */
};

/* What all requests share. */
struct front {
    struct settings settings;   /* from the command line */
    struct store *store;        /* owned */
    struct metrics *metrics;    /* owned */
    struct queries *queries;    /* of Consul's clients; NULL: none has come yet; owned */
    struct timers timers;       /* the server fires them */
    size_t connections;         /* that are served */
    size_t streams;             /* that requests have */
    size_t buffered;            /* the sum of `charged` in requests and holds */
    LIST_HEAD(, hold) holds;    /* all locks and leases; see hold.h */
    LIST_HEAD(, hold) releases; /* those of them that are being released, newest first */
};

/* The parameters of a query. */
enum parameter {
    PARAMETER_AFTER,
    PARAMETER_BY,
    PARAMETER_FROM,
    PARAMETER_FROM_NOW,
    PARAMETER_ID,
    PARAMETER_KEY,
    PARAMETER_KEYS_ONLY,
    PARAMETER_LIMIT,
    PARAMETER_LOCK,
    PARAMETER_NAME,
    PARAMETER_NEW_TTL_MS,
    PARAMETER_OUTAGES,
    PARAMETER_PLACE,
    PARAMETER_PREFIX,
    PARAMETER_REVERSE,
    PARAMETER_TIMEOUT_MS,
    PARAMETER_TO,
    PARAMETER_TOKEN,
    PARAMETER_TTL_MS,
    PARAMETER_WAIT_MS,
    PARAMETERS
};
extern const char *const PARAMETER_NAMES[PARAMETERS];

/* Why a request did not succeed. Each has a status, a name and an outcome; see request.c. */
enum refusal {
    REFUSAL_INVALID,
    REFUSAL_UNAUTHORIZED,
    REFUSAL_FORBIDDEN,
    REFUSAL_NOT_FOUND,
    REFUSAL_METHOD,
    REFUSAL_FENCED,
    REFUSAL_TAKEN,
    REFUSAL_LOST,
    REFUSAL_NO_NUMBER,
    REFUSAL_CONDITION,
    REFUSAL_TOO_LARGE,
    REFUSAL_KEY_REUSED,
    REFUSAL_BY_STORE,
    REFUSAL_BUSY,
    REFUSAL_UNAVAILABLE,
    REFUSAL_UNKNOWN,
    REFUSAL_RESULTS_LOST,
};

/* How the server tells the owner of a request what happens. Each gets request->owner. */
struct request_hooks {
    /* The client is gone. has_closed: the connection's other end has closed it in order. */
    void (*leave)(void *owner, bool has_closed);
    void (*stop)(void *owner);                 /* the program is about to end; may be NULL */
    void (*tick)(void *owner, int64_t now_ms); /* twice a second; may be NULL */
    void (*end)(void *owner);                  /* the request is about to be freed */
};

struct request {
    struct front *front;                /* what it shares with others */
    struct MHD_Connection *connection;  /* it came on this one */
    int descriptor;                     /* that connection's socket */
    int64_t began_ms;                   /* when its headers had arrived, by loop_now_ms */
    const char *origin;                 /* of an allowed web page; NULL: it is from none */
    const struct route *route;          /* NULL: it was refused before it had one */
    struct span key;                    /* the decoded end of the path, or `name`; owned */
    struct span parameters[PARAMETERS]; /* decoded, each with a NUL behind; owned. NULL: absent */
    int64_t timeout_ms;                 /* of its calls */
    struct wire_writer body;            /* until the route's function has returned */
    size_t received;                    /* bytes of the body, also those that were dropped */
    size_t charged;                     /* its share of front->buffered */
    const struct request_hooks *hooks;  /* NULL: it has no owner */
    void *owner;                        /* the call, watch or hold that serves it */
    struct stream *stream;              /* its reply, if that is a stream; owned */
    struct MHD_Response *reply;         /* NULL: there is none yet; owned */
    unsigned status;                    /* of the reply */
    bool is_consul;                     /* it came to --consul_listen */
    bool is_http_1_0;                   /* its request line says so */
    bool has_begun;                     /* the route's function was called */
    bool is_asleep;                     /* its connection is suspended */
};

/* --- what it says. Each function that returns false has refused the request. ------------------ */

/* Returns NULL if it has no such header. */
const char *request_header(const struct request *self, const char *name);
/* Decodes the %XX of `text` into *bytes, which the request then owns. */
bool request_decode(struct request *self, const char *text, struct span *bytes);
/* Reads the query. allowed: a bit for each enum parameter. */
bool request_read_query(struct request *self, unsigned allowed);
/* These two leave their result as it is if the parameter is absent. */
bool request_number(struct request *self, enum parameter which, int64_t min, int64_t max,
                    int64_t *number);
bool request_switch(struct request *self, enum parameter which, bool *is_on);
/* Reads the parameter `token`, which must be there. */
bool request_token(struct request *self, uint64_t *token);
/* Reads If-None-Match of a write, which takes only "*". */
bool request_absence(struct request *self, bool *must_be_absent);
/* Sets the key, the value and the TTL of a lock or lease. They point into the request. */
bool request_leasing(struct request *self, struct madkv_leasing *what);

/* --- its reply. The first one counts, and wakes the connection. ------------------------------- */

/* Takes over `reply`, and adds the headers that all replies have. */
void request_reply(struct request *self, unsigned status, struct MHD_Response *reply,
                   const char *type);
/* Replies with the bytes, and empties the writer. If they find no room, it refuses and returns
 * false. has_written: the refusal must say that the request was applied. */
bool request_reply_bytes(struct request *self, unsigned status, struct wire_writer *bytes,
                         const char *type, bool has_written);
/* Likewise, and frees the tree. */
bool request_reply_json(struct request *self, unsigned status, json_t *tree, bool has_written);
/* Always returns false. */
bool request_refuse(struct request *self, enum refusal why, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Refuses as Consul does, with a line of text. outcome: what became of a write. */
void request_refuse_in_text(struct request *self, unsigned status, const char *outcome,
                            const char *message);
/* The body of a refusal, for a caller that adds to it; and its status. */
json_t *refusal_json(enum refusal why, const char *message);
unsigned refusal_status(enum refusal why);
/* The refusal for an outcome of the handle's last call that is not MADKV_OK. */
enum refusal refusal_of(const struct madkv *kv, enum madkv_outcome outcome);

/* --- the store -------------------------------------------------------------------------------- */

/* Chooses the ticket's handle, or refuses. */
bool request_choose(struct request *self, struct store_ticket *ticket);
/* outcome: of beginning the ticket's call, watch or lease. Awaits its results, or refuses. */
bool request_expect(struct request *self, struct store_ticket *ticket, enum madkv_outcome outcome);

/* --- memory and sleep ------------------------------------------------------------------------- */

/* Notes that the request now holds so many bytes. Returns false, and notes none, if the buffers of
 * all requests have no room for them. A small buffer always fits. */
bool request_charge(struct request *self, size_t bytes);
/* Only in a callback of libmicrohttpd. */
void request_sleep(struct request *self);
void request_wake(struct request *self);

#endif
