/* Questions of watchers that wait for a change (smr/machine.h, struct smr_watch_ops).
 *
 *     parked --a change of its keys, or its time is over--> due --> handed back to the API
 *
 * No answer is made here. A question that was due is read like any other, so all that makes reads
 * current holds for watchers, too. It goes back with a later place: as far as its keys are known
 * not to have changed. So a watcher of quiet keys never falls out of the history while it waits.
 *
 * The applier's thread. */
#ifndef MADKV_SERVER_KV_WAITERS_H
#define MADKV_SERVER_KV_WAITERS_H

#include "server/machine/kv_topics.h"

TAILQ_HEAD(kv_waiter_queue, kv_waiter);

struct kv_waiters {
    struct kv_topics topics;       /* what they wait for */
    struct kv_waiter_queue parked; /* the first to time out first */
    struct kv_waiter_queue due;    /* in the order in which they became due */
    size_t due_count;              /* how many */
    struct kv_waiter **seats;      /* all of them, by the API's seat; NULL: none */
    size_t seat_count;             /* room at seats */
    uint64_t seen;                 /* number of the first change that the topics lack */
    struct wire_place seen_place;  /* no parked question has news before it */
};

void kv_waiters_init(struct kv_waiters *self, const struct kv_history *history);
void kv_waiters_free(struct kv_waiters *self);

/* Takes note of the history's new changes. Between two commands only. */
void kv_waiters_catch_up(struct kv_waiters *self);
/* Makes all parked questions due, at the present place. Between two commands only. */
void kv_waiters_wake_all(struct kv_waiters *self);

/* As in struct smr_watch_ops; the query decodes. */
void kv_waiters_park(struct kv_waiters *self, wire_time now, uint32_t seat, uint64_t tag,
                     struct buf *query);
size_t kv_waiters_due(struct kv_waiters *self, wire_time now);
uint64_t kv_waiters_take(struct kv_waiters *self, struct wire_writer *query);
wire_time kv_waiters_deadline(const struct kv_waiters *self);

#endif
