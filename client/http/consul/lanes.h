/* Carries out tasks as transactions of the store. rules.h decides what they read and write.
 *
 * A task waits in one of a few lanes, each of which runs only so many transactions at a time. All
 * changes of entries take the next index from one key. So their lane runs one transaction, and the
 * writes that have arrived meanwhile share the next one. Several front ends take turns at that
 * key, as any clients of madkv_tx_open do. */
#ifndef MADKV_CONSUL_LANES_H
#define MADKV_CONSUL_LANES_H

#include "client/http/consul/task.h"
#include "client/http/request.h"

struct lanes;

struct failure {
    enum refusal why;    /* only with REFUSAL_UNKNOWN may the page have taken effect */
    const char *message; /* good during the call that passes it */
};

/* A file that needs more state makes this the first member of its own struct. */
struct job {
    struct task task; /* what it does */
    /* The job has left its lane. Without a failure, its page has committed. */
    void (*end)(struct job *self, const struct failure *failure);
    struct lane *lane;     /* that it is in; NULL: none */
    struct batch *batch;   /* the transaction that runs it; NULL: it waits */
    int64_t deadline_ms;   /* no further read begins after it */
    bool is_alone;         /* it was in a transaction that passed a limit */
    TAILQ_ENTRY(job) link; /* in its lane's queue, or in its batch */
};

struct lanes *lanes_new(struct front *front);
/* No job may be left, and the store must be gone. */
void lanes_free(struct lanes **lanes);

/* Runs the job's next page. It calls `end` later, never at once. */
void lanes_add(struct lanes *self, struct job *job);
/* Takes the job out of its lane, if it is in one, and does not call `end`. Returns true if its page
 * may still take effect. */
bool lanes_remove(struct job *job);

#endif
