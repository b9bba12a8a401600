#include "server/kv_turn.h"

#include "wire/hash.h"

static uint64_t id_of(const struct wire_kv_call *call)
{
    return wire_hash_seeded(call->value, wire_hash(call->key) + call->op);
}

/* Of any other call the keys are too many to name, or it never waits. */
static bool takes_a_place(const struct wire_kv_call *call)
{
    return call->op < WIRE_KV_SCAN || wire_kv_is_check(call->op) || call->op == WIRE_KV_TRY;
}

static void claim_of(const struct wire_kv_call *call, const struct wire_check *check,
                     struct kv_claim *claim)
{
    *claim = (struct kv_claim){.id = id_of(call)};
    if (call->op < WIRE_KV_SCAN) {
        kv_claim_add(claim, call->key, call->op != WIRE_KV_GET);
        return;
    }
    for (size_t i = 0; i < check->guard_count; i++)
        kv_claim_add(claim, check->guards[i].key, false);
    for (size_t i = 0; i < check->effect_count; i++)
        kv_claim_add(claim, check->effects[i].key, wire_effect_changes(check->effects[i].kind));
}

static bool waits_for(const struct kv_claim *claim, const struct kv_kept *kept)
{
    struct wire_reader keys = wire_reader_of(kept->keys);
    struct kv_kept_key key;
    struct kv_claim one;
    while (kv_kept_next(&keys, &key)) {
        one.count = 0;
        kv_claim_add(&one, key.key, key.use != KV_USE_READS);
        if (kv_claims_collide(claim, &one))
            return true;
    }
    return false;
}

static bool is_stuck(const struct kv_store *store, const struct kv_claim *claim)
{
    const struct kv_kept *kept = TAILQ_FIRST(&store->deals.kept);
    for (; kept != NULL && store->now_ms >= kept->since_ms + WIRE_DEAL_STUCK_MS;
         kept = TAILQ_NEXT(kept, link))
        if (waits_for(claim, kept))
            return true;
    return false;
}

bool kv_turn_is_behind(const struct kv_store *store, const struct wire_kv_call *call,
                       const struct wire_check *check)
{
    const struct kv_waiter *waiter = TAILQ_FIRST(&store->deals.line.waiters);
    struct kv_claim claim;
    if (waiter == NULL)
        return false;
    claim_of(call, check, &claim);
    for (; waiter != NULL && waiter->claim.id != claim.id; waiter = TAILQ_NEXT(waiter, link))
        if (kv_claims_collide(&waiter->claim, &claim) && !is_stuck(store, &waiter->claim))
            return true;
    return false;
}

void kv_turn_note(struct kv_store *store, const struct wire_kv_call *call,
                  const struct wire_check *check, enum wire_status status)
{
    struct kv_line *line = &store->deals.line;
    struct kv_claim claim;
    if (status == SMR_NOT_NOW && takes_a_place(call)) {
        claim_of(call, check, &claim);
        kv_line_join(line, &claim, store->now_ms);
    } else if (line->count != 0 && takes_a_place(call)) {
        store->deals.turns += kv_line_leave(line, id_of(call));
    }
    store->deals.turns += kv_line_tend(line, store->now_ms);
}

void kv_turn_drop(struct kv_store *store, struct span body)
{
    struct wire_kv_call call;
    if (store->deals.line.count != 0 && wire_kv_call_decode(body, &call) == WIRE_OK)
        store->deals.turns += kv_line_leave(&store->deals.line, id_of(&call));
}

bool kv_turn_waits(const struct kv_store *store, const struct wire_kv_call *call,
                   const struct wire_check *check, bool is_blocked)
{
    const struct kv_line *line = &store->deals.line;
    if (!takes_a_place(call))
        return is_blocked;
    const struct kv_waiter *own = kv_line_find(line, id_of(call));
    bool needs_place = own == NULL ? line->count < WIRE_DEALS_LINE_MAX
                                   : store->now_ms >= own->asked_ms + KV_LINE_RENEW_MS;
    return !needs_place &&
           (is_blocked || (call->op == WIRE_KV_TRY && kv_turn_is_behind(store, call, check)));
}
