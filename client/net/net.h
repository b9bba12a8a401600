/* A client core over real connections: the shell that carries out what core.h wants done. One
 * thread at a time. Under it are links (link.h), one per endpoint, opened when first needed. Their
 * sockets share one epoll set: its own, or that of a caller who drives many clients in one thread.
 *
 * A link that is being opened holds what is sent over it, for a moment; one that was lost or did
 * not come up takes nothing until it is up again, so that the core goes on to the next
 * replica. A link on which the wrong node answers is closed, and its name is resolved again. */
#ifndef MADKV_CLIENT_NET_H
#define MADKV_CLIENT_NET_H

#include "client/net/cache.h"
#include "client/net/clock.h"
#include "client/core/core_watch.h"
#include "wire/auth/keys.h"

struct client_net_config {
    struct client_core_config core; /* client_net_new takes a random seed in place of this one */
    /* Called with a line for people, without its end, when trouble lasts, changes or is over. NULL:
     * nobody wants to know. */
    void (*notice)(void *argument, const char *line);
    void *notice_argument; /* its first argument */
    bool watch;            /* give up when the descriptor below hangs up or fails */
    int watched;           /* of a pipe or socket whose reader matters */
    const struct wire_keys *keys; /* outlive it; NULL: those of the process */
    struct client_cache *cache;   /* shared with the client's other connections; outlives it. NULL: there are none */
    bool waits_for_key;    /* calls wait, and do not fail, while a majority of a group refuses the key */
};

/* A `notice` that says the line on stderr. */
void client_say_notice(void *argument, const char *line);

struct client_net;

struct client_net *client_net_new(const struct client_net_config *config);
/* Ends sessions, as far as that needs no waiting; drops unfinished calls. */
void client_net_destroy(struct client_net **self);
/* The two halves of that. The second allocates nothing, and is also right after a failed allocation. */
void client_net_leave(struct client_net *self);
void client_net_drop(struct client_net **self);

/* See client_core_submit and client_core_ask; nothing leaves before client_net_wait. now: of client_clock. */
uint64_t client_net_submit(struct client_net *self, wire_time now, const struct client_call *call);
uint64_t client_net_ask(struct client_net *self, const struct client_ask *ask);
/* See client_core_cancel. The call's sends that have not left are dropped. */
void client_net_cancel(struct client_net *self, uint64_t call);

/* Likewise for watches (core_watch.h). A DONE of one that was ended may still come. */
uint64_t client_net_watch(struct client_net *self, const struct client_watching *watching);
void client_net_resume(struct client_net *self, uint64_t watch);
void client_net_sync(struct client_net *self, uint64_t watch);
/* The core, for what needs no time: taking events, and ending watches. */
struct client_core *client_net_watches(struct client_net *self);

enum client_net_event {
    CLIENT_NET_DONE, /* a call has ended: *done is filled and the caller's */
    CLIENT_NET_LATE, /* none did in time */
    CLIENT_NET_HUNG, /* the watched descriptor hung up */
    CLIENT_NET_WOKEN, /* another thread has written to the eventfd of client_net_wake_by */
};

/* Works until a call ends, until `until` (client_clock, WIRE_NEVER for ever) or until the watched
 * descriptor hangs up. */
enum client_net_event client_net_wait(struct client_net *self, wire_time until,
                                      struct client_done *done);

/* From now on a write to that eventfd ends the next client_net_wait, which reads it. It must outlive
 * this. Returns false if the process is out of descriptors. */
bool client_net_wake_by(struct client_net *self, int eventfd);

/* For an owner without open calls, which may not come back for long. Takes the cache's news, and closes the connections
 * that are not up; all of them unless it `stays_connected`. The next call opens them again. */
void client_net_rest(struct client_net *self, bool stays_connected);
/* See client_core_settle and client_core_hear_status. With a cache only a call settles the cluster, since writes follow it. */
void client_net_settle(struct client_net *self, uint64_t cluster);
void client_net_hear_status(struct client_net *self, const struct client_heard *status);

/* The next call that has ended, without any work. False: there is none. */
bool client_net_take(struct client_net *self, struct client_done *done);

/* For a loop that sleeps elsewhere: a descriptor that is readable when client_net_wait has work, as far as
 * client_net_arm was called behind everything else that was done here. -1: the process is out of descriptors. */
int client_net_descriptor(struct client_net *self);
/* Sets that descriptor's clock, if there is one. own: when the caller has work of its own, or WIRE_NEVER. */
void client_net_arm(struct client_net *self, wire_time own);

/* --- in the caller's epoll set: in place of client_net_wait and the descriptor ------------------- */

/* The set reports a pointer to this for each socket. */
struct client_source {
    void *owner; /* as it was given */
};

/* The set outlives it. */
struct client_net *client_net_new_in(const struct client_net_config *config, int set, void *owner);
/* The set has reported that socket: the next client_net_work reads it. */
void client_net_rouse(struct client_source *source);
/* Receives, sends, and does all else that is due; never waits. client_net_take gives the calls that ended. */
void client_net_work(struct client_net *self, wire_time now);
/* Of that only the sending, which is all that a new call needs. */
void client_net_send(struct client_net *self, wire_time now);
/* When client_net_work is due, even if the set reports nothing; WIRE_NEVER: it is not. */
wire_time client_net_deadline(const struct client_net *self);

/* --- how things stand -------------------------------------------------------------------------- */

/* The system's words, if it has ever lacked a descriptor or memory for a socket; else NULL. */
const char *client_net_shortage(const struct client_net *self);
/* Why calls last failed with CLIENT_REASON_KEY: a line that names the file and the remedy. */
const char *client_net_refusal(const struct client_net *self);

const struct client_core *client_net_core(const struct client_net *self);

#endif
