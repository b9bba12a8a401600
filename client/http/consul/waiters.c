#include "client/http/consul/waiters.h"

static int compare_keys(const struct waiter *a, const struct waiter *b)
{
    return a->is_prefix != b->is_prefix ? a->is_prefix - b->is_prefix
                                        : span_compare(a->key, b->key);
}

/* A waiter without an owner comes before the others of its key. */
static int compare(const struct waiter *a, const struct waiter *b)
{
    const int order = compare_keys(a, b);
    const uintptr_t first = (uintptr_t)a->owner, second = (uintptr_t)b->owner;
    return order != 0 ? order : (first > second) - (first < second);
}

RB_GENERATE_INTERNAL(waiter_tree, waiter, link, compare, __attribute__((unused)) static)

void waiters_add(struct waiters *self, struct waiter *waiter)
{
    RB_INSERT(waiter_tree, &self->tree, waiter);
    self->prefix_counts[waiter->key.size] += waiter->is_prefix;
}

void waiters_remove(struct waiters *self, struct waiter *waiter)
{
    RB_REMOVE(waiter_tree, &self->tree, waiter);
    self->prefix_counts[waiter->key.size] -= waiter->is_prefix;
}

static void wake_equal(struct waiters *self, struct waiter sought)
{
    for (struct waiter *one = RB_NFIND(waiter_tree, &self->tree, &sought);
         one != NULL && compare_keys(one, &sought) == 0;
         one = RB_NEXT(waiter_tree, &self->tree, one))
        one->wake(one->owner);
}

void waiters_wake(struct waiters *self, struct span key)
{
    wake_equal(self, (struct waiter){.key = key});
    for (size_t size = 0; size <= key.size; size++)
        if (self->prefix_counts[size] > 0)
            wake_equal(self, (struct waiter){.key = span_of(key.data, size), .is_prefix = true});
}

void waiters_wake_all(struct waiters *self)
{
    for (struct waiter *one = RB_MIN(waiter_tree, &self->tree); one != NULL;
         one = RB_NEXT(waiter_tree, &self->tree, one))
        one->wake(one->owner);
}
