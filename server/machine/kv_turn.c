#include "server/machine/kv_turn.h"

#include "wire/base/hash.h"
#include "wire/log/feature.h"

uint64_t kv_turn_id(const struct wire_kv_call *call)
{
    return wire_hash_seeded(call->value, wire_hash(call->key) + call->op);
}

/* Returns true if the call can wait in the lock queue. DECIDE never waits: it is answered BUSY. */
static bool takes_a_place(const struct wire_kv_call *call)
{
    return wire_kv_has_one_key(call->op) ||
           (wire_kv_has_check(call->op) && call->op != WIRE_KV_DECIDE);
}

static void request_of(const struct wire_kv_call *call, const struct wire_check *check,
                       struct kv_lock_request *request)
{
    *request = (struct kv_lock_request){.id = kv_turn_id(call)};
    if (wire_kv_has_one_key(call->op)) {
        kv_lock_request_add(request, call->key, !wire_kv_is_read(call->op));
        return;
    }
    for (size_t i = 0; i < check->guard_count; i++)
        kv_lock_request_add(request, check->guards[i].key, false);
    for (size_t i = 0; i < check->effect_count; i++)
        kv_lock_request_add(request, check->effects[i].key,
                            wire_effect_changes(check->effects[i].kind));
    struct wire_range range;
    for (size_t i = 0; wire_check_next_range(check, &i, &range);)
        kv_lock_request_add_range(request, (struct kv_interval){range.bounds.from, range.bounds.to},
                                  false);
}

static bool waits_for(const struct kv_lock_request *request, const struct kv_prepared *prepared)
{
    struct wire_reader keys = wire_reader_of(prepared->keys);
    struct kv_prepared_key key;
    struct kv_lock_request one;
    while (kv_prepared_next(&keys, &key)) {
        one.count = 0;
        one.intervals = (struct kv_lock_intervals){0};
        if (kv_prepared_is_range(&key))
            kv_lock_request_add_range(&one, (struct kv_interval){key.key, key.value}, false);
        kv_lock_request_add(&one, key.key, key.use != KV_USE_READS);
        if (kv_lock_requests_collide(request, &one))
            return true;
    }
    return false;
}

static bool is_stuck(const struct kv_store *store, const struct kv_lock_request *request)
{
    const struct kv_prepared *prepared = TAILQ_FIRST(&store->deals.kept);
    for (; prepared != NULL && store->now_ms >= prepared->since_ms + WIRE_DEAL_STUCK_MS;
         prepared = TAILQ_NEXT(prepared, link))
        if (waits_for(request, prepared))
            return true;
    return false;
}

bool kv_turn_is_behind(const struct kv_store *store, const struct wire_kv_call *call,
                       const struct wire_check *check)
{
    const struct kv_waiter *waiter = TAILQ_FIRST(&store->deals.lock_queue.waiters);
    struct kv_lock_request request;
    if (waiter == NULL)
        return false;
    request_of(call, check, &request);
    for (; waiter != NULL && waiter->request.id != request.id; waiter = TAILQ_NEXT(waiter, link))
        if (kv_lock_requests_collide(&waiter->request, &request) &&
            !is_stuck(store, &waiter->request))
            return true;
    return false;
}

void kv_turn_note(struct kv_store *store, const struct wire_kv_call *call,
                  const struct wire_check *check, enum wire_status status)
{
    struct kv_lock_queue *queue = &store->deals.lock_queue;
    struct kv_lock_request request;
    if (status == SMR_NOT_NOW && takes_a_place(call)) {
        request_of(call, check, &request);
        if ((store->features & WIRE_FEATURE_RANGES) == 0)
            request.intervals = (struct kv_lock_intervals){0};
        kv_lock_queue_join(queue, &request, store->now_ms);
    } else if (queue->count != 0 && takes_a_place(call)) {
        store->deals.turns += kv_lock_queue_leave(queue, kv_turn_id(call));
    }
    store->deals.turns += kv_lock_queue_tend(queue, store->now_ms);
}

void kv_turn_drop(struct kv_store *store, struct span body)
{
    struct wire_kv_call call;
    if (store->deals.lock_queue.count != 0 && wire_kv_call_decode(body, &call) == WIRE_OK)
        store->deals.turns += kv_lock_queue_leave(&store->deals.lock_queue, kv_turn_id(&call));
}

void kv_turn_withdraw(struct kv_store *store, struct span body, struct wire_writer *answer)
{
    struct wire_withdrawal withdrawal = {0};
    struct wire_kv_answer said = {0};
    wire_withdrawal_decode(body, &withdrawal);
    for (size_t i = 0; i < withdrawal.count; i++) {
        struct kv_waiter *waiter = kv_lock_queue_find(&store->deals.lock_queue, withdrawal.ids[i]);
        if (waiter == NULL)
            continue;
        waiter->request.count = 0;
        said.found = true;
    }
    store->deals.turns += said.found;
    wire_kv_answer_encode(WIRE_KV_WITHDRAW, &said, answer);
}

bool kv_turn_is_withdrawn(const struct kv_store *store, const struct wire_kv_call *call)
{
    if (store->deals.lock_queue.count == 0)
        return false;
    const struct kv_waiter *own = kv_lock_queue_find(&store->deals.lock_queue, kv_turn_id(call));
    return own != NULL && own->request.count == 0;
}

bool kv_turn_is_stuck(const struct kv_store *store, const struct wire_kv_call *call,
                      const struct wire_check *check)
{
    struct kv_lock_request request;
    request_of(call, check, &request);
    return is_stuck(store, &request);
}

bool kv_turn_waits(const struct kv_store *store, const struct wire_kv_call *call,
                   const struct wire_check *check, bool is_blocked)
{
    const struct kv_lock_queue *queue = &store->deals.lock_queue;
    if (!takes_a_place(call))
        return is_blocked;
    /* Clients repeat a read each second. Behind a stuck lock, these repeats would fill the log. */
    if (is_blocked && wire_kv_is_read(call->op) && kv_turn_is_stuck(store, call, check))
        return true;
    const struct kv_waiter *own = kv_lock_queue_find(queue, kv_turn_id(call));
    bool needs_place = own == NULL ? queue->count < WIRE_DEALS_LINE_MAX
                                   : store->now_ms >= own->asked_ms + KV_LOCK_QUEUE_RENEW_MS;
    bool is_withdrawn = own != NULL && own->request.count == 0;
    return !needs_place && !is_withdrawn &&
           (is_blocked || (call->op == WIRE_KV_TRY && kv_turn_is_behind(store, call, check)));
}
