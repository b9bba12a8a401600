/* The handle of the library, which the files madkv*.c share. No other file includes it. */
#ifndef MADKV_CLIENT_MADKV_INSIDE_H
#define MADKV_CLIENT_MADKV_INSIDE_H

#include <setjmp.h>

#include "client/madkv_renewer.h"
#include "client/madkv.h"
#include "client/net/dones.h"
#include "client/net/net.h"
#include "client/net/service.h"
#include "wire/kv/check.h"

enum { HANDLE_PROBLEM_BYTES = WIRE_KEYS_PROBLEM_BYTES + 128 }; /* longest text of a problem */

#define HANDLE_NO_MEMORY "out of memory" /* begins that problem */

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
    size_t queue_bytes;              /* see madkv_set_queue */
    struct buf *result;        /* the last call's result; bytes given to the caller point into it */
    struct wire_reader unread; /* pairs of the last scan not taken yet */
    bool more;                 /* the last scan ended early, with pairs left */
    bool is_unordered;         /* see madkv_set_ordered */
    bool timeout_from_turn;    /* see madkv_set_timeout_from_turn */
    atomic_bool is_manual;     /* see madkv_set_manual_renewal; other threads may clone it */
    struct wire_reader items;  /* items of the last check not taken yet */
    struct wire_writer body;   /* scratch: of a check */
    struct wire_check *check;  /* likewise, as the program's stack may be small; NULL at first */
    enum client_reason reason; /* why the last call did not end well */
    char problem[HANDLE_PROBLEM_BYTES]; /* likewise, in words */
    size_t in_flight;          /* calls begun by madkv_start and not handed out by madkv_wait */
    struct client_dones ended; /* results of calls and watches that wait for madkv_wait */
    bool is_looped;            /* an event loop waits on the handle's descriptor */
    size_t open_watches;       /* neither ended, nor reported as failed by madkv_wait */
    uint64_t watch;            /* of the last result, whose events are being taken; 0: none */
    struct wire_writer place;  /* the last one that madkv_place gave */
    struct renewer *renewer;   /* works for the leases; NULL before the first one */
    size_t leases;             /* leases that are not forgotten */
    size_t reported;           /* those of them that madkv_wait reports */
    uint64_t last_lease;       /* the number of the newest */
    bool is_broken;            /* an allocation has failed: see madkv_memory.c */
};

/* --- madkv_memory.c --- */
struct handle_rescue {
    jmp_buf to;                  /* where a failed allocation goes on */
    struct madkv *kv;            /* the handle that it breaks; NULL: none */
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
/* From now on a failed allocation in the calling thread goes on at own->to. */
bool handle_enter_thread(struct handle_rescue *own);
/* Ends the function of madkv.h that the thread is in, as a failed allocation does. */
void handle_run_out_of_memory(void);

/* --- madkv_lease.c --- */
enum leases_kind {
    LEASES_BLOCKING, /* madkv_wait does not report it */
    LEASES_REPORTED, /* of madkv_lease_start */
    LEASES_CLAIM,    /* of madkv_lease_create */
};
/* turn: NULL for a lease that works for itself. */
enum madkv_outcome leases_start(struct madkv *kv, const struct madkv_leasing *what,
                                enum leases_kind kind, const struct madkv_turn *turn,
                                uint64_t *number);
/* Passes on the renewer's notices and its failure. */
void leases_hear(struct madkv *kv);
/* The program waits in the library, so its manual leases go on. A held lock of madkv_lock_acquire does not. */
void leases_allow(struct madkv *kv);
/* Lets such a lock renew itself, if that is due. */
void leases_allow_renewal(struct madkv *kv, uint64_t number);
/* Returns when to call that again; 0: the renewal is under way; WIRE_NEVER: the lock needs none. */
wire_time leases_renewal_due(struct madkv *kv, uint64_t number);
bool leases_have_news(const struct madkv *kv);
/* Returns the number of a lease that has changed since it was last returned; there must be one. */
uint64_t leases_next_news(struct madkv *kv);

/* --- madkv_range.c --- */
/* Returns NULL, or what is wrong. last: room for the highest key. */
const char *handle_call_of_range(const struct madkv_range *range, bool reverse,
                                 uint8_t last[WIRE_KEY_BYTES_MAX], struct client_call *call);

/* --- madkv.c --- */
enum handle_event {
    HANDLE_RESULT, /* a call or watch of the program has a result */
    HANDLE_BUSY,   /* something else has happened, maybe to a lease */
    HANDLE_LATE,   /* nothing has happened in time */
    HANDLE_HUNG,   /* the watched descriptor hung up */
};

/* These make a call, blocking or not. The shorter one of its timeout and the handle's counts. */
enum madkv_outcome handle_run(struct madkv *kv, struct client_call *call, struct client_done *done);
enum madkv_outcome handle_start(struct madkv *kv, struct client_call *call, uint64_t *id_p);
/* Works for calls, watches and leases until the next event, or until `until`. */
enum handle_event handle_work(struct madkv *kv, wire_time until, struct client_done *done);
/* Keeps a result for madkv_wait. */
void handle_keep(struct madkv *kv, const struct client_done *done);
/* Notes why a call did not end well, and returns its outcome. refusal: client_net_refusal. */
enum madkv_outcome handle_explain(struct madkv *kv, const struct client_done *done,
                                  const char *refusal);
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

/* Stores a result, unless the program has passed NULL for it. The value is computed either way. */
#define HANDLE_TELL(to, ...)                                                                       \
    do {                                                                                           \
        const typeof(*(to)) told = __VA_ARGS__;                                                    \
        if ((to) != NULL)                                                                          \
            *(to) = told;                                                                          \
    } while (0)

static inline struct madkv_bytes handle_bytes(struct span span)
{
    return (struct madkv_bytes){.data = (const char *)span.data, .size = span.size};
}

static inline struct wire_guard handle_guard(const struct madkv_guard *guard)
{
    return (struct wire_guard){.kind = (enum wire_guard_kind)guard->kind,
                               .key = span_of(guard->key, guard->key_size),
                               .version = guard->version,
                               .value = span_of(guard->value, guard->value_size)};
}

#endif
