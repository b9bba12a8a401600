/* Transactions on hot keys share their locks and their commits (wire/kv/deal.h).
 *
 *   1. A request has met a lock. If others wait for the same keys, a reservation queues for
 *      all of these keys. It is a patient deal, so coordinators take turns, and cannot deadlock.
 *   2. Further requests for these keys wait here meanwhile.
 *   3. Once the reservation has its locks, the waiting requests begin together, as its members.
 *      They are decided in the order of their TRYs, since each may depend on the earlier ones.
 *   4. The reservation ends with the last decision. So every other caller gets a turn before the
 *      next one.
 *
 * Only speed depends on this file: the state machines check every lock and dependency. */
#include "server/coordinator/conductor_inside.h"

#include <stdlib.h>

enum {
    MEMBERS_MIN = 2,                      /* a single transaction needs fewer commits alone */
    MEMBER_BYTES_MAX = 16 * 1024,         /* so the TRYs of all members fit into one commit */
    KEYS_MAX = WIRE_SMALL_CHECK_KEYS_MAX, /* of a reservation, and of a member */
    GATHER_PASSES = 2,                    /* a request may share keys only with a later one */
};
/* After a reservation has failed, the requests run alone for so long. Meanwhile an old, silent or
 * stuck partition holds up only those that need it. */
#define REST (2 * WIRE_SECOND)

/* --- keys ------------------------------------------------------------------------------------- */

static size_t key_count(const struct txn_request *request)
{
    return request->parts.check.guard_count + request->parts.check.effect_count;
}

/* Returns the effect by which a reservation asks for that key of a request. */
static struct wire_effect lock_at(const struct txn_request *request, size_t index)
{
    const struct parts_check *check = &request->parts.check;
    if (index < check->guard_count)
        return (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = check->guards[index].key};
    const struct wire_effect *effect = &check->effects[index - check->guard_count];
    return (struct wire_effect){.kind = wire_effect_changes(effect->kind) ? WIRE_EFFECT_DELETE
                                                                          : WIRE_EFFECT_GET,
                                .key = effect->key};
}

static void add_hashes(struct kv_lock_request *hashes, const struct txn_request *request)
{
    for (size_t i = 0; i < key_count(request); i++) {
        const struct wire_effect lock = lock_at(request, i);
        kv_lock_request_add(hashes, lock.key, wire_effect_changes(lock.kind));
    }
}

static const struct kv_lock_request *keys_of(struct txn_request *request)
{
    if (request->keys == NULL) {
        request->keys = wire_calloc(1, sizeof *request->keys);
        add_hashes(request->keys, request);
    }
    return request->keys;
}

static bool may_join(const struct txn_request *request)
{
    return request->deal == NULL && !request->reads &&
           (request->parts.needs & WIRE_FEATURE_RANGES) == 0 &&
           request->memberships < MEMBERSHIPS_MAX && key_count(request) <= KEYS_MAX &&
           request->parts.body->size <= MEMBER_BYTES_MAX;
}

static bool meets_reservation(struct conductor *self, struct txn_request *request)
{
    struct reservation *reservation = TAILQ_FIRST(&self->reservations);
    while (reservation != NULL &&
           !kv_lock_requests_collide(keys_of(&reservation->request), keys_of(request)))
        reservation = TAILQ_NEXT(reservation, link);
    return reservation != NULL;
}

static bool has_silent_owner(struct conductor *self, struct txn_request *request)
{
    conductor_divide(self, request);
    return wait_ping_silent(self, &request->parts.all);
}

bool reserve_holds_back(struct conductor *self, struct txn_request *request)
{
    if (!may_join(request) || !meets_reservation(self, request))
        return false;
    request->due = self->now + WATCH; /* its client may be gone by then */
    return true;
}

/* --- beginning -------------------------------------------------------------------------------- */

/* Adds the keys that `locks` lacks, as far as there is room. */
static void add_locks(struct wire_check *locks, const struct txn_request *request)
{
    for (size_t i = 0; i < key_count(request); i++) {
        const struct wire_effect lock = lock_at(request, i);
        size_t at = 0;
        while (at < locks->effect_count && !span_equal(locks->effects[at].key, lock.key))
            at++;
        if (at == locks->effect_count && at < KEYS_MAX)
            locks->effects[locks->effect_count++] = lock;
        else if (at < locks->effect_count && wire_effect_changes(lock.kind))
            locks->effects[at] = lock;
    }
}

/* Collects the keys of `first`, and of the oldest waiting requests that collide with it or with each
 * other. Returns how many requests would share the locks. */
static size_t gather(struct conductor *self, struct txn_request *first, struct wire_check *locks)
{
    struct kv_lock_request hashes = *keys_of(first);
    struct txn_request *request;
    size_t count = 0;
    locks->guard_count = locks->effect_count = 0;
    add_locks(locks, first);
    for (int pass = 0; pass < GATHER_PASSES; pass++) {
        count = 0;
        TAILQ_FOREACH(request, &self->requests, link)
        {
            if (!may_join(request) || !kv_lock_requests_collide(&hashes, keys_of(request)) ||
                has_silent_owner(self, request))
                continue;
            if (++count > WIRE_MEMBERS_MAX || locks->effect_count == KEYS_MAX)
                continue;
            add_locks(locks, request);
            add_hashes(&hashes, request);
        }
    }
    return count;
}

/* The home must grant a part of the reservation. That shows that it takes the members' DECIDEs. */
static void begin_reservation(struct conductor *self, struct txn_request *first)
{
    struct wire_check locks;
    if (self->deal_count + MEMBERS_MIN >= self->deals_max || has_silent_owner(self, first) ||
        !wire_partitions_has(&first->parts.all, self->partition) ||
        gather(self, first, &locks) < MEMBERS_MIN)
        return;
    wire_writer_clear(&self->inner);
    wire_check_encode(&locks, &self->inner);
    struct buf *body = wire_kv_call_to_buf(
        &(struct wire_kv_call){.op = WIRE_KV_CHECK, .value = wire_writer_span(&self->inner)});
    struct reservation *reservation = wire_calloc(1, sizeof *reservation);
    struct txn_request *request = &reservation->request;
    *request = (struct txn_request){.is_reservation = true, .since = self->now, .heard = self->now};
    parts_init(&request->parts, body);
    buf_unref(&body);
    TAILQ_INSERT_TAIL(&self->reservations, reservation, link);
    conductor_divide(self, request);
    deal_begin(self, request);
}

static void begin_reservations(struct conductor *self)
{
    bool may_begin = self->reign != 0 && !self->owns_nothing && self->now >= self->reserves_from;
    struct txn_request *request;
    self->has_contended = false;
    TAILQ_FOREACH(request, &self->requests, link)
    {
        if (may_begin && request->is_contended && may_join(request) &&
            !meets_reservation(self, request))
            begin_reservation(self, request);
        request->is_contended = false;
    }
}

/* --- members ---------------------------------------------------------------------------------- */

static void begin_members(struct conductor *self, struct reservation *reservation,
                          bool (*fits)(const struct kv_lock_request *reserved,
                                       const struct kv_lock_request *keys))
{
    struct txn_request *request;
    TAILQ_FOREACH(request, &self->requests, link)
    {
        if (reservation->members == WIRE_MEMBERS_MAX || self->deal_count == self->deals_max)
            return;
        if (may_join(request) && fits(keys_of(&reservation->request), keys_of(request)) &&
            !has_silent_owner(self, request))
            deal_begin_member(self, request, reservation);
    }
}

/* Lets the members decide in order. Returns true if one of them still needs the reservation. */
static bool advance_members(struct conductor *self, const struct deal *reserving)
{
    bool is_needed = false;
    for (struct deal *deal = TAILQ_NEXT(reserving, link), *next; deal != NULL; deal = next) {
        next = TAILQ_NEXT(deal, link);
        const struct txn_request *request = deal->request;
        if (deal->reservation != reserving->reservation || request == NULL)
            continue;
        if (!deal->may_decide) {
            deal->may_decide = true;
            deal_pump(self, deal); /* may free the deal, but not a member's request */
        }
        if (request->deal != NULL && request->deal->phase == DEAL_TRIES)
            return true;
        is_needed = is_needed || request->deal != NULL;
    }
    return is_needed;
}

/* Returns false if the reservation is over. A request with further keys may meet another lock, which
 * would abort the members behind it. So such requests go last. */
static bool advance(struct conductor *self, struct reservation *reservation)
{
    const struct deal *deal = reservation->request.deal;
    if (deal == NULL || (reservation->members == 0 && deal->name.reign != self->reign))
        return false;
    if (deal->phase == DEAL_TRIES)
        return true;
    if (reservation->members == 0) {
        begin_members(self, reservation, kv_lock_request_covers);
        begin_members(self, reservation, kv_lock_requests_collide);
        self->reserved += reservation->members;
    }
    return advance_members(self, deal);
}

/* --- ending ----------------------------------------------------------------------------------- */

static void free_reservation(struct reservation *reservation)
{
    parts_free(&reservation->request.parts);
    free(reservation->request.keys);
    free(reservation);
}

static void end_reservation(struct conductor *self, struct reservation *reservation)
{
    struct deal *deal = reservation->request.deal;
    struct txn_request *request;
    if (deal == NULL) {
        self->reserves_from = self->now + REST;
    } else {
        deal->request = NULL;
        deal_drop(self, deal);
    }
    TAILQ_FOREACH(request, &self->requests, link)
    {
        if (!may_join(request) ||
            !kv_lock_requests_collide(keys_of(&reservation->request), keys_of(request)))
            continue;
        request->due = self->now;
        request->is_contended = self->has_contended = true;
    }
    TAILQ_REMOVE(&self->reservations, reservation, link);
    free_reservation(reservation);
}

void reserve_pump(struct conductor *self)
{
    for (struct reservation *at = TAILQ_FIRST(&self->reservations), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, link);
        if (!advance(self, at))
            end_reservation(self, at);
    }
    if (self->has_contended)
        begin_reservations(self);
}

void reserve_free_all(struct conductor *self)
{
    for (struct reservation *at = TAILQ_FIRST(&self->reservations), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, link);
        free_reservation(at);
    }
}
