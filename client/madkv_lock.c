/* Locks of the library (madkv.h): functions that block, over the leases of madkv_lease.c. */
#include "client/madkv_inside.h"

#include <stdlib.h>

#define ASK_AGAIN (500 * WIRE_MS) /* so that a holder hears of a loss within a second */

struct madkv_lock {
    struct madkv *kv;         /* has the lease */
    uint64_t lease;           /* its number; after a fork the child's handle does not know it */
    uint64_t token;           /* as the lease has it */
    struct madkv_guard guard; /* points at `bytes` */
    uint8_t bytes[];          /* the key, then the value */
};

/* Waits for the next event, and keeps the result of another call for madkv_wait. Returns false if
 * the watched descriptor hung up. */
static bool await_event(struct madkv *kv)
{
    struct client_done done;
    const enum handle_event event = handle_work(kv, WIRE_NEVER, &done);
    if (event == HANDLE_RESULT)
        handle_keep(kv, &done);
    if (event == HANDLE_HUNG)
        handle_hung_up(kv);
    handle_arm(kv);
    return event != HANDLE_HUNG;
}

/* Waits until the lease is held or has ended.
 * Returns false if the watched descriptor hung up, or memory ran out. */
static bool await_decision(struct madkv *kv, uint64_t number, struct madkv_lease_status *status)
{
    while (madkv_lease_status(kv, number, status)) {
        if (status->state != MADKV_LEASE_WAITING && status->state != MADKV_LEASE_ENDING) {
            handle_arm(kv);
            return true;
        }
        if (!await_event(kv))
            break;
    }
    return false;
}

static struct madkv_lock *lock_new(struct madkv *kv, uint64_t number, struct span key,
                                   const struct madkv_lease_status *status)
{
    const struct madkv_bytes value = status->value;
    struct madkv_lock *self = wire_alloc(sizeof *self + key.size + value.size);
    *self = (struct madkv_lock){.kv = kv,
                                .lease = number,
                                .token = status->token,
                                .guard = {.kind = MADKV_HAS_VALUE,
                                          .key = self->bytes,
                                          .key_size = key.size,
                                          .value = self->bytes + key.size,
                                          .value_size = value.size}};
    memcpy(self->bytes, key.data, key.size);
    if (value.size > 0)
        memcpy(self->bytes + key.size, value.data, value.size);
    return self;
}

static enum madkv_outcome acquire(struct madkv *kv, const struct madkv_leasing *what,
                                  struct madkv_lock **lock)
{
    struct madkv_lease_status status;
    uint64_t number;
    enum madkv_outcome outcome = leases_start(kv, what, LEASES_BLOCKING, NULL, &number);
    if (outcome != MADKV_OK)
        return outcome;
    outcome = await_decision(kv, number, &status) ? status.outcome : MADKV_HUNG_UP;
    if (outcome == MADKV_OK)
        *lock = lock_new(kv, number, span_of(what->key, what->key_size), &status);
    else
        madkv_lease_forget(kv, number);
    return outcome;
}

enum madkv_outcome madkv_lock_acquire_with(struct madkv *kv, const struct madkv_leasing *what,
                                           struct madkv_lock **lock)
{
    *lock = NULL;
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    return acquire(kv, what, lock);
}

enum madkv_outcome madkv_lock_acquire(struct madkv *kv, const struct madkv_locking *what,
                                      struct madkv_lock **lock)
{
    const struct madkv_leasing leasing = {.key = what->key,
                                          .key_size = what->key_size,
                                          .ttl_ms = what->ttl_ms,
                                          .is_lock = true,
                                          .has_limit = what->has_limit,
                                          .wait_ms = what->wait_ms};
    return madkv_lock_acquire_with(kv, &leasing, lock);
}

static bool renew(struct madkv *kv, uint64_t number, int64_t *next_ms)
{
    struct madkv_lease_status status;
    wire_time due;
    leases_allow(kv);
    leases_allow_renewal(kv, number);
    while ((due = leases_renewal_due(kv, number)) == 0 && await_event(kv))
        continue;
    if (!madkv_lease_status(kv, number, &status) || status.state != MADKV_LEASE_HELD)
        return false;
    const wire_time pause = wire_time_min(wire_time_max(due - client_clock(), 0), ASK_AGAIN);
    HANDLE_TELL(next_ms,
                wire_time_min(pause + WIRE_MS - 1, (status.valid_ms + 1) * WIRE_MS) / WIRE_MS);
    return true;
}

bool madkv_lock_renew(struct madkv_lock *lock, int64_t *next_ms)
{
    HANDLE_TELL(next_ms, 0);
    HANDLE_ENTER(lock->kv, false);
    return renew(lock->kv, lock->lease, next_ms);
}

uint64_t madkv_lock_token(const struct madkv_lock *lock)
{
    return lock->token;
}

struct madkv_guard madkv_lock_guard(const struct madkv_lock *lock)
{
    return lock->guard;
}

static bool release(struct madkv *kv, uint64_t number)
{
    HANDLE_ENTER(kv, false);
    struct madkv_lease_status status = {0};
    if (madkv_lease_release(kv, number))
        await_decision(kv, number, &status);
    return madkv_lease_forget(kv, number) && status.was_held;
}

bool madkv_lock_release(struct madkv_lock **lock)
{
    const bool was_held = *lock != NULL && release((*lock)->kv, (*lock)->lease);
    free(*lock);
    *lock = NULL;
    return was_held;
}
