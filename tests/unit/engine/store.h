/* A model of the store, as far as an engine uses it: pairs with TTLs, CHECK and a short SCAN. */
#ifndef MADKV_TESTS_ENGINE_STORE_H
#define MADKV_TESTS_ENGINE_STORE_H

#include "client/redis/engine/rules/calls.h"

enum { STORE_PAIRS_MAX = 1024 };

struct stored {
    struct engine_key key;
    struct buf *value; /* one reference */
    wire_time ends_at; /* WIRE_NEVER: it has no TTL */
};

/* Zero-initialised is empty. */
struct store {
    struct stored pairs[STORE_PAIRS_MAX]; /* in no order */
    size_t count;
};

void store_free(struct store *self);
/* Makes `self` a copy of `other`. */
void store_copy(struct store *self, const struct store *other);
/* Returns true if full disks refuse the call, by the rule of server/machine/kv_frees.h. */
bool store_needs_room(const struct client_call *call);
void store_expire(struct store *self, wire_time now);
/* Returns the value; it is empty if the pair is absent. */
struct span store_get(struct store *self, struct engine_key key);
void store_delete(struct store *self, struct engine_key key);
/* Returns how many keys begin like that. */
size_t store_count(const struct store *self, struct engine_key prefix);
/* Carries out a call whose key and value are given apart, and returns its answer. */
struct buf *store_apply(struct store *self, wire_time now, const struct client_call *call);

#endif
