#include "smr/api/fair.h"

#include <assert.h>
#include <stdlib.h>

#include "wire/base/buf.h"

enum { CAPACITY_MIN = 16 };

struct smr_fair_caller {
    uint64_t id;
    struct smr_fair_caller *next;      /* in its bucket */
    size_t index;                      /* in the heap */
    TAILQ_HEAD(, smr_fair_item) items; /* oldest first; never empty */
    uint64_t cost;                     /* of them all */
    uint64_t served;                   /* virtual time up to which it was served */
    uint64_t turn_end;                 /* virtual time at which its next turn ends */
    uint64_t rank;                     /* in the heap */
    bool is_amid_turn;                 /* new items do not prolong that turn */
};

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* --- the heap --------------------------------------------------------------------------------- */

static void put(struct smr_fair *self, size_t index, struct smr_fair_caller *caller)
{
    self->heap[index] = caller;
    caller->index = index;
}

/* Moves the caller up or down from that index, to where it belongs. */
static void sift(struct smr_fair *self, size_t at, struct smr_fair_caller *caller)
{
    struct smr_fair_caller **heap = self->heap;
    for (; at > 0 && caller->rank < heap[(at - 1) / 2]->rank; at = (at - 1) / 2)
        put(self, at, heap[(at - 1) / 2]);
    for (size_t child; (child = 2 * at + 1) < self->count; at = child) {
        child += child + 1 < self->count && heap[child + 1]->rank < heap[child]->rank;
        if (caller->rank <= heap[child]->rank)
            break;
        put(self, at, heap[child]);
    }
    put(self, at, caller);
}

/* A caller with one item gets a head start of one turn, so that it waits for no long turn to end. */
static void plan_turn(struct smr_fair *self, struct smr_fair_caller *caller)
{
    if (caller->is_amid_turn)
        return;
    caller->turn_end = caller->served + most(TAILQ_FIRST(&caller->items)->cost,
                                             least(caller->cost, SMR_FAIR_TURN_COST));
    const bool has_several = caller->cost > TAILQ_FIRST(&caller->items)->cost;
    caller->rank = caller->turn_end + (has_several ? SMR_FAIR_TURN_COST : 0);
    sift(self, caller->index, caller);
}

/* --- callers ---------------------------------------------------------------------------------- */

/* Returns the link to the caller, or the last link of its bucket. */
static struct smr_fair_caller **find(const struct smr_fair *self, uint64_t id)
{
    struct smr_fair_caller **link = &self->buckets[id & (self->capacity - 1)];
    while (*link != NULL && (*link)->id != id)
        link = &(*link)->next;
    return link;
}

static void grow(struct smr_fair *self)
{
    self->capacity = most(2 * self->capacity, CAPACITY_MIN);
    self->heap = wire_realloc(self->heap, self->capacity * sizeof(struct smr_fair_caller *));
    free(self->buckets);
    self->buckets = wire_calloc(self->capacity, sizeof(struct smr_fair_caller *));
    for (size_t i = 0; i < self->count; i++) {
        self->heap[i]->next = NULL;
        *find(self, self->heap[i]->id) = self->heap[i];
    }
}

/* --- items ------------------------------------------------------------------------------------ */

void smr_fair_add(struct smr_fair *self, uint64_t id, struct smr_fair_item *item, uint64_t cost)
{
    assert(cost > 0);
    if (self->count == self->capacity)
        grow(self);
    struct smr_fair_caller **link = find(self, id), *caller = *link;
    if (caller == NULL) {
        caller = *link = wire_alloc(sizeof *caller);
        *caller = (struct smr_fair_caller){.id = id, .index = self->count++, .served = self->time};
        TAILQ_INIT(&caller->items);
    }
    *item = (struct smr_fair_item){.caller = caller, .cost = cost};
    TAILQ_INSERT_TAIL(&caller->items, item, link);
    caller->cost += cost;
    plan_turn(self, caller);
}

struct smr_fair_item *smr_fair_first(const struct smr_fair *self)
{
    return self->count == 0 ? NULL : TAILQ_FIRST(&self->heap[0]->items);
}

struct smr_fair_item *smr_fair_first_of(const struct smr_fair *self, uint64_t id)
{
    const struct smr_fair_caller *caller = self->count == 0 ? NULL : *find(self, id);
    return caller == NULL ? NULL : TAILQ_FIRST(&caller->items);
}

/* Callers leave earlier than they would if all were served at once. So virtual time is kept within
 * the turn at hand, or it would drift. */
void smr_fair_serve(struct smr_fair *self)
{
    assert(self->count > 0);
    struct smr_fair_caller *caller = self->heap[0];
    struct smr_fair_item *item = TAILQ_FIRST(&caller->items);
    if (!caller->is_amid_turn)
        self->time = most(self->time, caller->served);
    const uint64_t share = (item->cost + self->count - 1) / self->count;
    self->time = most(self->time, least(self->time + share, caller->turn_end));
    caller->served += item->cost;
    caller->is_amid_turn = caller->served < caller->turn_end;
    smr_fair_remove(self, item);
}

void smr_fair_remove(struct smr_fair *self, struct smr_fair_item *item)
{
    struct smr_fair_caller *caller = item->caller;
    TAILQ_REMOVE(&caller->items, item, link);
    item->caller = NULL;
    caller->cost -= item->cost;
    if (caller->cost > 0) {
        plan_turn(self, caller);
        return;
    }
    *find(self, caller->id) = caller->next;
    if (caller->index < --self->count)
        sift(self, caller->index, self->heap[self->count]);
    free(caller);
}

void smr_fair_free(struct smr_fair *self)
{
    assert(self->count == 0);
    free(self->heap);
    free(self->buckets);
}
