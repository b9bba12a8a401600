/* The handle of the library, which the files madkv*.c share. No other file includes it. */
#ifndef MADKV_CLIENT_MADKV_INSIDE_H
#define MADKV_CLIENT_MADKV_INSIDE_H

#include <setjmp.h>

#include "client/lease/lease.h"
#include "client/madkv.h"
#include "client/net/net.h"
#include "client/net/service.h"

enum { HANDLE_PROBLEM_BYTES = WIRE_KEYS_PROBLEM_BYTES + 128 }; /* longest text of a problem */

#define HANDLE_NO_MEMORY "out of memory" /* begins that problem */

/* A lease, with its call and its watch. */
struct handle_lease {
    struct lease *lease;    /* decides; owned */
    uint64_t number;        /* as the program knows it */
    uint64_t call;          /* its last one */
    uint64_t watch;         /* of a sleeping waiter; 0: none */
    bool is_there;          /* the watched key is there, by the events so far */
    bool cannot_watch;      /* a watch has failed */
    wire_time due;          /* when it has to advance */
    bool has_said;          /* a notice has named the holder that it waits for */
    bool is_reported;       /* madkv_wait tells its changes */
    bool has_news;          /* madkv_wait has a change to tell, ... */
    enum lease_state told;  /* ... which led to this state ... */
    wire_time told_renewed; /* ... and this renewal */
    bool is_forgotten;      /* the program is done with it; it stays until its keys are deleted */
};

struct handle_leases {
    struct handle_lease *all; /* oldest first; owned. They move when one begins or goes */
    size_t count;             /* how many */
    size_t reported;          /* how many have is_reported */
    size_t news;              /* how many have has_news */
    wire_time due;            /* the earliest of theirs, if there are any */
};

struct madkv {
    struct client_net *net; /* the connections and the client core */
    unsigned forks;         /* the process's count of forks when `net` was made */
    struct madkv_options
        options;     /* it was opened with them; their list of addresses is `addresses` */
    char *addresses; /* the managers or the servers, as they were given; owned */
    struct client_service service;   /* the parsed addresses */
    struct client_net_config config; /* of `net`; it has a reference to the cache */
    struct wire_keys *keys;          /* read for this handle, and in `config`; NULL: none were */
    wire_time timeout;               /* of each call; 0: none */
    struct buf *result;        /* the last call's result; bytes given to the caller point into it */
    struct wire_reader unread; /* pairs of the last scan not taken yet */
    bool more;                 /* the last scan ended early, with pairs left */
    struct wire_reader items;  /* items of the last check not taken yet */
    struct wire_writer body;   /* scratch: of a check */
    enum client_reason reason; /* why the last call did not end well */
    char problem[HANDLE_PROBLEM_BYTES]; /* likewise, in words */
    size_t in_flight;            /* calls begun by madkv_start and not handed out by madkv_wait */
    struct client_done *ended;   /* results of calls and watches that wait, in order; owned */
    size_t ended_count;          /* how many */
    size_t ended_room;           /* capacity of `ended` */
    bool is_looped;              /* an event loop waits on the handle's descriptor */
    size_t open_watches;         /* neither ended, nor reported as failed by madkv_wait */
    uint64_t watch;              /* of the last result, whose events are being taken; 0: none */
    struct wire_writer place;    /* the last one that madkv_place gave */
    struct handle_leases leases; /* its address is the context of their calls and watches */
    uint64_t last_lease;         /* the number of the newest */
    bool is_broken;              /* an allocation has failed: see madkv_memory.c */
};

/* --- madkv_memory.c --- */
struct handle_rescue {
    jmp_buf to;                  /* where a failed allocation goes on */
    struct madkv *kv;            /* the handle that it breaks */
    struct handle_rescue *outer; /* of the thread's call that this one is in, or NULL */
};

/* Begins each function that may allocate, or uses more of the handle than its addresses. The
 * function returns `failure` if the handle is broken, or if an allocation fails before its end. */
#define HANDLE_ENTER(handle, failure)                                                              \
    struct handle_rescue rescue __attribute__((cleanup(handle_leave)));                            \
    if (!handle_enter(handle, &rescue))                                                            \
        return failure;                                                                            \
    if (setjmp(rescue.to) != 0)                                                                    \
        return failure;                                                                            \
    handle_part_from_parent(handle)

/* Call it once, before any HANDLE_ENTER. */
void handle_watch_memory(void);
bool handle_enter(struct madkv *kv, struct handle_rescue *own);
void handle_leave(struct handle_rescue *own);

/* --- madkv_lease.c --- */
/* Begins a lease that madkv_wait does not report. */
enum madkv_outcome leases_start(struct madkv *kv, const struct madkv_leasing *what,
                                struct handle_lease **self);
/* NULL: there is no such lease, or it was forgotten. */
struct handle_lease *leases_find(struct madkv *kv, uint64_t number);
/* Makes the lease due. */
void leases_touch(struct madkv *kv, struct handle_lease *self);
/* Does what is due, and sends it. */
void leases_advance(struct madkv *kv);
/* Takes a result whose context is that of leases, and its reference. */
void leases_take(struct madkv *kv, struct client_done *done);
/* Returns the number of a lease that has changed since it was last returned; 0: none has. */
uint64_t leases_next_news(struct madkv *kv);
/* Notes why a lease has failed, and returns its outcome. */
enum madkv_outcome leases_explain(struct madkv *kv, const struct lease *lease);
/* As madkv_lease_release and madkv_lease_forget. */
void leases_release(struct madkv *kv, struct handle_lease *self);
void leases_forget(struct madkv *kv, struct handle_lease *self);
/* Before the handle is closed: ends the waiters, and sends their deletes. */
void leases_leave(struct madkv *kv);
void leases_free(struct madkv *kv);

/* --- madkv.c --- */
enum handle_event {
    HANDLE_RESULT, /* a call or watch of the program has a result */
    HANDLE_BUSY,   /* something else has happened, maybe to a lease */
    HANDLE_LATE,   /* nothing has happened in time */
    HANDLE_HUNG,   /* the watched descriptor hung up */
};

/* Works for calls, watches and leases until the next event, or until `until`. */
enum handle_event handle_work(struct madkv *kv, wire_time until, struct client_done *done);
/* Keeps a result for madkv_wait. */
void handle_keep(struct madkv *kv, const struct client_done *done);
/* Notes why a call did not end well, and returns its outcome. */
enum madkv_outcome handle_explain(struct madkv *kv, const struct client_done *done);
/* Notes that the watched descriptor hung up, and returns MADKV_HUNG_UP. */
enum madkv_outcome handle_hung_up(struct madkv *kv);
/* Separates the handle from the parent's connections after a fork. */
void handle_part_from_parent(struct madkv *kv);
/* Notes what is wrong, and returns MADKV_INVALID. */
enum madkv_outcome handle_invalid(struct madkv *kv, const char *what);
/* Moves all finished results from `net` to `ended`, without any network I/O. */
void handle_gather(struct madkv *kv);
/* Tells an event loop when to come back. */
void handle_arm(struct madkv *kv);

static inline struct madkv_bytes handle_bytes(struct span span)
{
    return (struct madkv_bytes){.data = (const char *)span.data, .size = span.size};
}

#endif
