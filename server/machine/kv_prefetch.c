#include "server/machine/kv_prefetch.h"

/* The keys of the next kv_store_prefetch. */
struct round {
    const struct kv_store *store;
    struct smr_lookup lookups[SMR_PREFETCH_MAX];
    size_t count;
    bool is_later; /* than the first round */
};

static void end_round(struct round *self)
{
    if (self->count > 1)
        kv_store_prefetch(self->store, self->lookups, self->count);
    self->count = 0;
    self->is_later = true;
}

/* A call ends once its answer is too large, so only the first round asks for whole values. */
static void add(struct round *self, struct span key, bool reads)
{
    self->lookups[self->count++] = (struct smr_lookup){key, reads && !self->is_later};
    if (self->count == SMR_PREFETCH_MAX)
        end_round(self);
}

void kv_prefetch_calls(const struct kv_store *store, const struct span *bodies, size_t count)
{
    struct round round;
    round.store = store;
    round.count = 0;
    round.is_later = false;
    for (size_t i = 0; i < count; i++) {
        const enum wire_kv_op op = wire_kv_op_of(bodies[i]);
        const struct span key = wire_kv_first_key(bodies[i]);
        if (key.size > 0)
            add(&round, key, op == WIRE_KV_SWAP || wire_kv_is_read(op));
    }
    end_round(&round);
}

static void add_check(struct round *round, const struct wire_check *check)
{
    for (size_t i = 0; i < check->guard_count; i++)
        add(round, check->guards[i].key, check->guards[i].kind == WIRE_GUARD_VALUE);
    for (size_t i = 0; i < check->effect_count; i++)
        add(round, check->effects[i].key, wire_effect_types[check->effects[i].kind].reads);
}

static void add_swept(struct round *round, struct span bytes)
{
    struct wire_reader keys = wire_reader_of(bytes);
    struct span key;
    while (wire_kv_sweep_next(&keys, &key))
        add(round, key, false);
}

/* FILL and COPY are left out: their keys ascend, so that neighbours share their pages. */
void kv_prefetch_keys(const struct kv_store *store, const struct wire_kv_call *call,
                      const struct wire_check *check)
{
    struct round round = {.store = store};
    if (wire_kv_has_check(call->op))
        add_check(&round, check);
    else if (call->op == WIRE_KV_SWEEP)
        add_swept(&round, call->value);
    end_round(&round);
}
