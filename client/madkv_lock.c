/* Locks of the library (madkv.h): functions that block, over the leases of madkv_lease.c. */
#include "client/madkv_inside.h"

#include <stdlib.h>

struct madkv_lock {
    struct madkv *kv;         /* has the lease */
    uint64_t lease;           /* its number; after a fork the child's handle does not know it */
    uint64_t token;           /* as the lease has it */
    struct madkv_guard guard; /* points at `bytes` */
    uint8_t bytes[];          /* the key, then the value */
};

static bool is_undecided(const struct lease *lease)
{
    return lease->state == LEASE_WAITING || lease->state == LEASE_ENDING;
}

static bool is_renewing(const struct lease *lease)
{
    return lease->state == LEASE_HELD && lease->flight != LEASE_IDLE;
}

/* Works while the condition holds, and keeps the results of other calls for madkv_wait. Returns
 * false if the watched descriptor hung up. */
static bool work_while(struct madkv *kv, uint64_t number, bool (*holds)(const struct lease *))
{
    const struct lease *lease = leases_find(kv, number)->lease;
    struct client_done done;
    enum handle_event event = HANDLE_BUSY;
    leases_advance(kv);
    while (event != HANDLE_HUNG && holds(lease))
        if ((event = handle_work(kv, WIRE_NEVER, &done)) == HANDLE_RESULT)
            handle_keep(kv, &done);
    handle_arm(kv);
    return event != HANDLE_HUNG;
}

static struct madkv_lock *lock_new(struct madkv *kv, const struct handle_lease *held)
{
    const struct span key = queue_span(&held->lease->key);
    const struct span value = wire_writer_span(&held->lease->value);
    struct madkv_lock *self = wire_alloc(sizeof *self + key.size + value.size);
    *self = (struct madkv_lock){.kv = kv,
                                .lease = held->number,
                                .token = held->lease->token,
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
    struct handle_lease *own;
    enum madkv_outcome outcome = leases_start(kv, what, &own);
    if (outcome != MADKV_OK)
        return outcome;
    const uint64_t number = own->number;
    own->lease->is_paused = true;
    outcome = work_while(kv, number, is_undecided) ? MADKV_OK : handle_hung_up(kv);
    own = leases_find(kv, number);
    if (outcome == MADKV_OK && own->lease->state == LEASE_FAILED)
        outcome = leases_explain(kv, own->lease);
    if (outcome == MADKV_OK)
        *lock = lock_new(kv, own);
    else
        leases_forget(kv, own);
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

bool madkv_lock_renew(struct madkv_lock *lock, int64_t *next_ms)
{
    *next_ms = 0;
    HANDLE_ENTER(lock->kv, false);
    struct handle_lease *own = leases_find(lock->kv, lock->lease);
    if (own == NULL)
        return false;
    struct lease *lease = own->lease;
    lease->is_paused = false;
    leases_touch(lock->kv, own);
    leases_advance(lock->kv);
    lease->is_paused = true;
    work_while(lock->kv, lock->lease, is_renewing);
    const wire_time left =
        wire_time_min(lease_renewal_due(lease), lease_valid_until(lease)) - client_clock();
    *next_ms = left <= 0 ? 0 : (left + WIRE_MS - 1) / WIRE_MS;
    return lease->state == LEASE_HELD && client_clock() < lease_valid_until(lease);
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
    struct handle_lease *own = leases_find(kv, number);
    if (own == NULL)
        return false;
    const struct lease *lease = own->lease;
    leases_release(kv, own);
    work_while(kv, number, is_undecided);
    const bool was_held = lease->was_held;
    leases_forget(kv, leases_find(kv, number));
    return was_held;
}

bool madkv_lock_release(struct madkv_lock **lock)
{
    const bool was_held = *lock != NULL && release((*lock)->kv, (*lock)->lease);
    free(*lock);
    *lock = NULL;
    return was_held;
}
