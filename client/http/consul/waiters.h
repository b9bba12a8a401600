/* Finds the blocking queries that a changed key concerns. A change costs nothing for the queries on
 * other keys. The module is pure. */
#ifndef MADKV_CONSUL_WAITERS_H
#define MADKV_CONSUL_WAITERS_H

#include <bsd/sys/tree.h>

#include "wire/base/limits.h"
#include "wire/base/span.h"

struct waiter {
    struct span key;           /* it waits for this one; the bytes stay the owner's */
    bool is_prefix;            /* or for all that begin so */
    void (*wake)(void *owner); /* it must neither add nor remove a waiter */
    void *owner;               /* its argument */
    RB_ENTRY(waiter) link;     /* in waiters->tree */
};

/* Zero-initialised, it is empty. */
struct waiters {
    RB_HEAD(waiter_tree, waiter) tree;            /* by kind, key and address */
    size_t prefix_counts[WIRE_KEY_BYTES_MAX + 1]; /* of the prefixes of each size */
};

void waiters_add(struct waiters *self, struct waiter *waiter);
void waiters_remove(struct waiters *self, struct waiter *waiter);
void waiters_wake(struct waiters *self, struct span key);
void waiters_wake_all(struct waiters *self);

#endif
