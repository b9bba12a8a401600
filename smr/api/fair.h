/* A queue in which callers take turns by cost: weighted fair queueing (Demers, Keshav and Shenker,
 * 1989). Pure, of one thread.
 *
 * Each caller's items keep their order. Virtual time is the cost that each caller would have got if
 * all were served at once. The next turn is the one that would end first in virtual time. So a caller
 * with one small item passes a crowd, and the crowd shares the rest equally.
 *
 * A turn holds several small items, so that their answers share a system call. */
#ifndef MADKV_SMR_FAIR_H
#define MADKV_SMR_FAIR_H

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

enum { SMR_FAIR_TURN_COST = 64 * 1024 }; /* a turn ends once its items have cost so much */

/* Embedded in the owner's struct. */
struct smr_fair_item {
    TAILQ_ENTRY(smr_fair_item) link; /* among its caller's */
    struct smr_fair_caller *caller;  /* NULL: it is in no queue */
    uint64_t cost;                   /* above 0 */
};

/* Zero-initialised is empty. */
struct smr_fair {
    struct smr_fair_caller **heap;    /* the callers with items, the next one first */
    struct smr_fair_caller **buckets; /* the same, by id */
    size_t count;                     /* of these callers */
    size_t capacity;                  /* of both arrays */
    uint64_t time;                    /* virtual */
};

/* id: a hash that names the caller. */
void smr_fair_add(struct smr_fair *self, uint64_t id, struct smr_fair_item *item, uint64_t cost);
/* Returns the item whose turn it is, or NULL. */
struct smr_fair_item *smr_fair_first(const struct smr_fair *self);
/* Returns that caller's oldest item, or NULL. */
struct smr_fair_item *smr_fair_first_of(const struct smr_fair *self, uint64_t id);
/* Removes the first item, and charges its caller. */
void smr_fair_serve(struct smr_fair *self);
/* Removes any item without a charge. */
void smr_fair_remove(struct smr_fair *self, struct smr_fair_item *item);
/* The queue must be empty. */
void smr_fair_free(struct smr_fair *self);

#endif
