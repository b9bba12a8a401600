/* The thread that works for a handle's leases (lease/lease.h), whatever the program does meanwhile. It has
 * connections and sessions of its own, so no call of the program can hold a renewal up. It runs no
 * code of the program, and takes no signal.
 *
 * The handle's thread holds `mutex` while it reads or changes the leases. It allocates nothing then,
 * since a failed allocation leaves by longjmp (madkv_memory.c). A forked child uses none of this. */
#ifndef MADKV_CLIENT_MADKV_RENEWER_H
#define MADKV_CLIENT_MADKV_RENEWER_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "client/lease/lease.h"
#include "client/madkv.h"
#include "client/net/net.h"

enum { RENEWER_NOTICES_MAX = 8 }; /* that wait for the program; more: the oldest is dropped */

/* A lease, with its call and its watch. The handle's thread uses the first group. */
struct renewed {
    TAILQ_ENTRY(renewed) link; /* oldest first */
    struct lease *lease;       /* decides; owned */
    uint64_t number;           /* as the program knows it */
    bool is_reported;          /* madkv_wait tells its changes */
    bool has_news;             /* madkv_wait has a change to tell */
    bool was_seen_held;        /* the program was told of it while it was held */
    bool cancels;              /* the call in flight is to be cancelled */
    bool is_forgotten; /* the program is done with it; the thread frees it after the deletes */
    struct madkv_lease_view *view; /* of madkv_lease_show; NULL: none */

    wire_time due;          /* when it has to advance */
    uint64_t call;          /* its last one */
    uint64_t watch;         /* of lease->watched; 0: none */
    bool is_there;          /* the watched key is there, by the events so far */
    bool cannot_watch;      /* a watch has failed since the last renewal */
    bool has_said;          /* a notice has named the holder that it waits for */
    enum lease_state told;  /* the last change led to this state ... */
    wire_time told_renewed; /* ... and this renewal */
};

struct renewer {
    int changed;        /* an eventfd, which the thread writes after each change and notice */
    atomic_size_t news; /* leases that have has_news */
    atomic_bool awaits_program; /* a manual lease has a call to make: see leases_allow */
    atomic_bool has_failed;     /* the thread has ended for lack of memory */

    pthread_mutex_t mutex;                 /* of the next three, and of all leases */
    TAILQ_HEAD(, renewed) leases;          /* owned */
    char refusal[WIRE_KEYS_PROBLEM_BYTES]; /* see client_net_refusal */
    bool stops;                            /* the thread is to end */

    pthread_mutex_t notice_mutex;       /* of the next two */
    char *notices[RENEWER_NOTICES_MAX]; /* oldest first; owned */
    size_t notice_count;                /* how many */

    pthread_t thread;        /* the rest is its own */
    int touched;             /* an eventfd that wakes it */
    bool is_locked;          /* it holds `mutex` */
    struct client_net *net;  /* its connections */
    struct wire_writer body; /* scratch */
};

/* Returns NULL, and sets errno, if the process is out of threads or descriptors. The keys and the
 * cache in `config` must outlive it. */
struct renewer *renewer_start(const struct client_net_config *config);
/* Ends the waiters and sends the deletes that are due, but waits for no answer. *renewer becomes
 * NULL; NULL is ignored. */
void renewer_stop(struct renewer **renewer);
/* Has the thread look at a lease that is new or was changed. Needs the mutex. */
void renewer_touch(struct renewer *self, struct renewed *one);
/* Brings the lease's view up to date. Needs the mutex. */
void renewer_show(const struct renewed *one);
/* Returns the oldest notice, which the caller frees, or NULL. */
char *renewer_take_notice(struct renewer *self);

#endif
