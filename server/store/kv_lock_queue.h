/* The lock queue: commands that wait for keys which transactions have locked
 * (server/store/kv_deals.h).
 *
 * The leader proposes a waiting command again once its keys are free. By then newer TRYs precede it
 * in the log, and on a hot key one of them would win every time. So the queue is replicated state,
 * and a TRY locks no key that an earlier waiter needs. Other commands take no locks, so they bypass
 * the queue.
 *
 *   - A command joins the queue when it is first blocked (SMR_NOT_NOW), and leaves when it is
 *     applied.
 *   - Only the leader that received a command holds it, and that leader may die. So an entry lapses
 *     after KV_LOCK_QUEUE_LAPSE_MS of log time, unless the command is proposed again meanwhile.
 *   - A coordinator may withdraw its TRY. The entry then has no keys, so it blocks no command, and
 *     the TRY is answered BUSY when it is proposed again.
 *
 * The queue knows commands and keys by their hashes. A collision makes a command wait without need
 * or lose its entry, and nothing worse. A hash cannot be compared with a range, so an entry also has
 * the intervals in which its keys and its ranges lie. They, too, can only make a command wait. One thread, the applier's. */
#ifndef MADKV_SERVER_KV_LOCK_QUEUE_H
#define MADKV_SERVER_KV_LOCK_QUEUE_H

#include <sys/queue.h>
#include "wire/base/limits.h"
#include "wire/base/pack.h"

enum {
    KV_LOCK_QUEUE_RENEW_MS = 500,  /* a waiter is proposed again after this time ... */
    KV_LOCK_QUEUE_LAPSE_MS = 2000, /* ... since its entry lapses after this one */
};

enum { KV_LOCK_QUEUE_KEYS_MAX = 2 * WIRE_SMALL_CHECK_KEYS_MAX }; /* further keys count as ranges */

/* The keys from <= key <= to. Zero-initialised: none. */
struct kv_interval {
    struct span from, to;
};

/* Index 0 is for reads, and 1 for writes. */
struct kv_lock_intervals {
    struct kv_interval ranges[2]; /* around all ranges of a request */
    struct kv_interval all[2];    /* around those and its keys */
};

/* The keys that a command needs. Zero-initialised: none. */
struct kv_lock_request {
    uint64_t id;                           /* hash of the command */
    size_t count;                          /* of its keys */
    uint64_t keys[KV_LOCK_QUEUE_KEYS_MAX]; /* hashes, ascending; the lowest bit marks a write */
    struct kv_lock_intervals intervals;    /* in the queue: none before the feature RANGES */
};

struct kv_waiter {
    TAILQ_ENTRY(kv_waiter) link;    /* oldest first */
    uint64_t asked_ms;              /* log time when it was last blocked */
    struct kv_lock_request request; /* what it waits for */
    struct buf *intervals; /* encoded; those of the request point into it; NULL: it has none */
};

/* Initialise with kv_lock_queue_init. */
struct kv_lock_queue {
    TAILQ_HEAD(, kv_waiter) waiters; /* oldest first */
    size_t count;                    /* how many; at most WIRE_DEALS_LINE_MAX */
    uint64_t tended_ms;              /* log time of the last check for lapsed entries */
};

void kv_lock_request_add(struct kv_lock_request *self, struct span key, bool changes);
void kv_lock_request_add_range(struct kv_lock_request *self, struct kv_interval range,
                               bool changes);
/* Returns true if the requests may share a key that at least one of them writes. */
bool kv_lock_requests_collide(const struct kv_lock_request *a, const struct kv_lock_request *b);
/* Returns true if `a` has each key of `b`, and writes those that `b` writes. Ranges do not count. */
bool kv_lock_request_covers(const struct kv_lock_request *a, const struct kv_lock_request *b);

void kv_lock_queue_init(struct kv_lock_queue *self);
void kv_lock_queue_clear(struct kv_lock_queue *self);

/* Returns the command's entry, or NULL. */
struct kv_waiter *kv_lock_queue_find(const struct kv_lock_queue *self, uint64_t id);
/* Renews the command's entry, or appends one unless the queue is full. */
void kv_lock_queue_join(struct kv_lock_queue *self, const struct kv_lock_request *request,
                        uint64_t now_ms);
/* Removes the command's entry. Returns true if it had one. */
bool kv_lock_queue_leave(struct kv_lock_queue *self, uint64_t id);
/* Drops lapsed entries; call it when log time advances. Returns true if entries may have lapsed or
 * be due for renewal. */
bool kv_lock_queue_tend(struct kv_lock_queue *self, uint64_t now_ms);

/* Appends one value. */
void kv_lock_queue_encode(const struct kv_lock_queue *self, struct wire_writer *out);
/* Decodes into an empty queue. Makes the reader bad if the value is malformed. */
void kv_lock_queue_decode(struct kv_lock_queue *self, struct wire_reader *in);

#endif
