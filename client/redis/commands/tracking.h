/* Client-side caching: which client may hold which key in its cache, and when it must drop it.
 * Pure. As in Redis, the table knows a key by its name, in whichever database it is.
 *
 * No cache keeps an old value as long as the caller follows two rules:
 *   - It notes a command before the store is asked for the keys.
 *   - It puts an invalidation behind the answers to all commands that the client has under way.
 * A change that a read does not show is then told after the key was noted, and so its invalidation
 * follows the answer. */
#ifndef MADKV_CLIENT_REDIS_TRACKING_H
#define MADKV_CLIENT_REDIS_TRACKING_H

#include "client/redis/base/resp.h"
#include "client/redis/base/roster.h"

#define TRACKING_BYTES_MAX ((size_t)64 * 1024 * 1024) /* of the table of keys */
#define TRACKING_PREFIXES_MAX 1024                    /* of one client */

struct execution;
struct session_list;

enum tracking_mode {
    TRACKING_OFF,
    TRACKING_READS,  /* all keys that the client reads */
    TRACKING_OPTIN,  /* ... only after CLIENT CACHING YES */
    TRACKING_OPTOUT, /* ... but not after CLIENT CACHING NO */
    TRACKING_BCAST,  /* all keys with certain prefixes, read or not */
};

/* The tracking of one client. */
struct tracker {
    enum tracking_mode mode;       /* see there */
    bool has_noloop;               /* it said NOLOOP; it still hears of its own writes */
    bool said_caching;             /* CLIENT CACHING holds for its next command */
    uint64_t redirect;             /* number of the client that gets its invalidations; 0: itself */
    struct session *target;        /* that client; NULL: there is none, or it has left */
    bool is_target;                /* a client has named this one with REDIRECT */
    struct roster_member keys;     /* that it has read */
    struct roster_member prefixes; /* of BCAST */
};

/* The tracking of all clients. */
struct tracking {
    struct roster keys;     /* that clients have read */
    struct roster prefixes; /* of BCAST */
    size_t bytes_max;       /* of `keys`; beyond it the oldest ones are invalidated */
    bool is_current;        /* the caller will tell of every change from now on */
    /* The client must drop that key; NULL: all keys. It must not change any tracker. */
    void (*invalidate)(void *argument, struct session *reader, const struct span *key);
    void *argument; /* its first argument */
};

/* Sets up the rosters; the caller sets the other fields. */
void tracking_begin(struct tracking *self);

void tracker_begin(struct tracker *self, struct session *session);
/* Turns its tracking off. */
void tracker_leave(struct tracker *self);
/* The client is closing: breaks the redirections to it. */
void tracker_end(struct session *session);

/* Whether the client may cache what the command at hand reads. */
bool tracker_wants(const struct tracker *self, const struct execution *execution);
/* Notes the keys that the execution reads; call it again when a script asks for more keys. Unless the
 * tracking is current, it invalidates them at once instead. */
void tracking_note(struct tracking *self, struct session *reader,
                   const struct execution *execution);
/* A key has changed, which is named as in the store. */
void tracking_tell(struct tracking *self, struct span stored);
/* An execution of this client has ended. Invalidates the keys that it changed before the watch tells of
 * them, so that a client does not find its own write missing from its cache. */
void tracking_tell_own(struct tracking *self, struct session *writer,
                       const struct execution *execution);
/* Has all clients drop all keys. */
void tracking_drop_all(struct tracking *self, struct session_list *sessions);

/* Writes an invalidation as that client takes it: nothing in version 2 of the protocol, unless the
 * client has subscribed. key NULL: all keys. */
void tracking_write(const struct session *to, const struct span *key, struct wire_writer *out);
/* Likewise for each key that the client's own execution changed, if it tracks without REDIRECT. */
void tracking_write_own(const struct session *to, const struct execution *execution,
                        struct wire_writer *out);
/* Likewise, that the client to which it redirects has left. */
void tracking_write_broken(const struct session *to, struct wire_writer *out);

#endif
