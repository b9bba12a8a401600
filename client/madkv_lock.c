/* Locks of the library (madkv.h).
 *
 * A lock is one key with a TTL. Its value is a random text that names the holder, and the version
 * that the key got when the holder created it is the fencing token. madkv.py does the same, so
 * programs in both languages exclude each other.
 *
 * The service starts the TTL when it applies a command, which is after the holder sent it. So the
 * holder counts from the moment of sending, and leaves a tenth of the TTL for clocks that run at
 * different speeds. */
#include "client/madkv_inside.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "wire/kv/check.h"

enum {
    HOLDER_BYTES = 32,     /* hex digits */
    RENEWALS_PER_TTL = 4,  /* so a holder outlasts an outage of more than half of the TTL */
    RETRY_MS = 50,         /* after a failed renewal; between tries where watching fails */
    RELEASE_MS_MIN = 1000, /* a release may take so long, even if the lock has less time left */
};

struct madkv_lock {
    struct madkv *kv;                /* makes the calls */
    uint8_t key[WIRE_KEY_BYTES_MAX]; /* the lock's name */
    size_t key_size;                 /* its bytes */
    char holder[HOLDER_BYTES + 1];   /* the key's value while this holder has the lock */
    uint64_t ttl_ms;                 /* of the key */
    uint64_t token;                  /* the key's first version */
    wire_time renewed;               /* when the last command that set the TTL was sent */
    unsigned forks;                  /* of the handle in the process that holds the lock */
    bool is_lost;                    /* never becomes false again */
};

/* The state of a program that waits for the lock. */
struct waiter {
    struct madkv *kv; /* a clone for the watch, so the caller's handle keeps its results; or NULL */
    bool has_failed;  /* the watch has ended: older servers cannot watch */
};

static wire_time ttl_of(const struct madkv_lock *self)
{
    return (wire_time)self->ttl_ms * WIRE_MS;
}

static wire_time valid_until(const struct madkv_lock *self)
{
    return self->renewed + ttl_of(self) - ttl_of(self) / 10;
}

static wire_time renewal_due(const struct madkv_lock *self)
{
    return self->renewed + ttl_of(self) / RENEWALS_PER_TTL;
}

static wire_time earlier(wire_time one, wire_time other)
{
    return one < other ? one : other;
}

static wire_time later(wire_time one, wire_time other)
{
    return one > other ? one : other;
}

static int64_t ms_until(wire_time moment)
{
    return (later(moment - client_clock(), 0) + WIRE_MS - 1) / WIRE_MS;
}

uint64_t madkv_lock_token(const struct madkv_lock *lock)
{
    return lock->token;
}

struct madkv_guard madkv_lock_guard(const struct madkv_lock *lock)
{
    return (struct madkv_guard){.kind = MADKV_HAS_VALUE,
                                .key = lock->key,
                                .key_size = lock->key_size,
                                .value = lock->holder,
                                .value_size = HOLDER_BYTES};
}

/* Creates the key if it is absent (DO_PUT), or renews or deletes it if this holder has it. The call
 * gives up at `limit`, or at the handle's time-out if that comes first. *is_done: the guard held. */
static enum madkv_outcome change(struct madkv_lock *self, enum madkv_effect_kind kind,
                                 wire_time limit, bool *is_done)
{
    struct madkv_guard guard = madkv_lock_guard(self);
    struct madkv_effect effect = {.kind = kind, .key = self->key, .key_size = self->key_size};
    struct madkv_checked checked;
    const wire_time sent = client_clock(), timeout = self->kv->timeout;
    if (kind == MADKV_DO_PUT) {
        guard.kind = MADKV_ABSENT;
        effect.value = self->holder;
        effect.value_size = HOLDER_BYTES;
    }
    if (kind != MADKV_DO_DELETE)
        effect.life_ms = self->ttl_ms;
    if (limit != WIRE_NEVER && (timeout == 0 || limit - sent < timeout))
        self->kv->timeout = later(limit - sent, 1);
    enum madkv_outcome outcome = madkv_check(self->kv, &guard, 1, &effect, 1, &checked);
    self->kv->timeout = timeout;
    *is_done = outcome == MADKV_OK && checked.end == MADKV_HELD;
    if (*is_done)
        self->renewed = sent;
    return outcome;
}

/* --- acquiring -------------------------------------------------------------------------------- */

/* One try. *item: the key as the try found or made it. */
static enum madkv_outcome try_to_take(struct madkv_lock *self, wire_time end, bool *is_taken,
                                      struct madkv_item *item)
{
    const wire_time limit = later(end, client_clock() + ttl_of(self));
    enum madkv_outcome outcome = change(self, MADKV_DO_PUT, limit, is_taken);
    if (outcome != MADKV_OK)
        return outcome;
    madkv_next_item(self->kv, item);
    self->token = item->version;
    /* An answer that waited for an election has used up much of the TTL. */
    while (*is_taken && client_clock() > self->renewed + ttl_of(self) / 2)
        outcome = change(self, MADKV_DO_LIVE, limit, is_taken);
    return outcome;
}

/* Takes the watch's events. True: one of them says that the key may be gone. CURRENT counts,
 * because the key may have gone before the watch began. */
static bool may_be_free(struct madkv *kv)
{
    struct madkv_event event;
    bool is_free = false;
    while (madkv_next_event(kv, &event))
        is_free = event.kind != MADKV_EVENT_PAIR && event.kind != MADKV_EVENT_PUT;
    return is_free;
}

/* Returns when the lock may be free, at `until` at the latest. */
static void wait_for_release(const struct madkv_lock *self, struct waiter *waiter, wire_time until)
{
    const struct madkv_watching what = {
        .key = self->key, .key_size = self->key_size, .keys_only = true};
    struct madkv_result result;
    if (waiter->kv == NULL)
        waiter->has_failed = madkv_clone(self->kv, NULL, &waiter->kv) != MADKV_OK ||
                             madkv_watch(waiter->kv, &what, NULL) != MADKV_OK;
    while (!waiter->has_failed) {
        enum madkv_outcome outcome = madkv_wait(waiter->kv, ms_until(until), &result);
        if (outcome == MADKV_LATE)
            return;
        waiter->has_failed = outcome != MADKV_OK || result.outcome != MADKV_OK;
        if (!waiter->has_failed && may_be_free(waiter->kv))
            return;
    }
    poll(NULL, 0, RETRY_MS);
}

static enum madkv_outcome take(struct madkv_lock *self, wire_time end)
{
    struct waiter waiter = {0};
    struct madkv_item item;
    enum madkv_outcome outcome;
    bool is_taken;
    while ((outcome = try_to_take(self, end, &is_taken, &item)) == MADKV_OK && !is_taken) {
        if (client_clock() >= end) {
            snprintf(self->kv->problem, sizeof self->kv->problem, "another holder has the lock");
            outcome = MADKV_LATE;
            break;
        }
        /* A key counts as absent up to a second before its watchers hear that it expired. */
        uint64_t left_ms = item.life_ms == MADKV_EVER ? self->ttl_ms : item.life_ms;
        wire_time pause = later((wire_time)left_ms, RETRY_MS) * WIRE_MS;
        wait_for_release(self, &waiter, earlier(end, client_clock() + pause));
    }
    madkv_close(&waiter.kv);
    return outcome;
}

static void name_holder(struct madkv_lock *self)
{
    uint64_t random[2];
    ssize_t size = getrandom(random, sizeof random, 0);
    assert(size == sizeof random);
    snprintf(self->holder, sizeof self->holder, "%016" PRIx64 "%016" PRIx64, random[0], random[1]);
}

enum madkv_outcome madkv_lock_acquire(struct madkv *kv, const struct madkv_locking *what,
                                      struct madkv_lock **lock)
{
    const uint64_t ttl_ms = what->ttl_ms == 0 ? MADKV_LOCK_TTL_MS : what->ttl_ms;
    *lock = NULL;
    handle_part_from_parent(kv);
    if (!wire_kv_key_ok(span_of(what->key, what->key_size)))
        return handle_invalid(kv, "a lock's name is 1 to 511 bytes");
    if (ttl_ms < MADKV_LOCK_TTL_MS_MIN || ttl_ms > WIRE_LIFE_MS_MAX)
        return handle_invalid(kv, "a lock's TTL is 0.1 seconds to 100 years");
    if (what->has_limit && (what->wait_ms < 0 || what->wait_ms > (int64_t)WIRE_LIFE_MS_MAX))
        return handle_invalid(kv, "the wait for a lock is 0 seconds to 100 years");
    struct madkv_lock *self = wire_calloc(1, sizeof *self);
    *self = (struct madkv_lock){
        .kv = kv, .key_size = what->key_size, .ttl_ms = ttl_ms, .forks = kv->forks};
    memcpy(self->key, what->key, what->key_size);
    name_holder(self);
    enum madkv_outcome outcome =
        take(self, what->has_limit ? client_clock() + what->wait_ms * WIRE_MS : WIRE_NEVER);
    if (outcome == MADKV_OK)
        *lock = self;
    else
        free(self);
    return outcome;
}

/* --- holding ---------------------------------------------------------------------------------- */

static bool is_parents(const struct madkv_lock *self)
{
    handle_part_from_parent(self->kv);
    return self->forks != self->kv->forks;
}

static bool is_held(struct madkv_lock *self)
{
    self->is_lost = self->is_lost || is_parents(self) || client_clock() >= valid_until(self);
    return !self->is_lost;
}

bool madkv_lock_renew(struct madkv_lock *lock, int64_t *next_ms)
{
    wire_time pause = 0;
    if (is_held(lock) && client_clock() >= renewal_due(lock)) {
        bool is_renewed;
        enum madkv_outcome outcome = change(lock, MADKV_DO_LIVE, valid_until(lock), &is_renewed);
        lock->is_lost = outcome == MADKV_OK && !is_renewed;
        if (outcome != MADKV_OK)
            pause = RETRY_MS * WIRE_MS;
    }
    *next_ms =
        ms_until(earlier(later(renewal_due(lock), client_clock() + pause), valid_until(lock)));
    return is_held(lock);
}

bool madkv_lock_release(struct madkv_lock **lock)
{
    struct madkv_lock *self = *lock;
    if (self == NULL)
        return false;
    bool was_held = is_held(self), is_deleted;
    wire_time limit = later(valid_until(self), client_clock() + RELEASE_MS_MIN * WIRE_MS);
    if (!is_parents(self) && change(self, MADKV_DO_DELETE, limit, &is_deleted) == MADKV_OK)
        was_held = was_held && is_deleted;
    free(self);
    *lock = NULL;
    return was_held;
}
