/* Leases of the library (madkv.h). The rules are in lease/lease.c; this file makes their calls and
 * watches on the handle's connections, whenever the program is in the library. */
#include "client/madkv_inside.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "wire/cli/text.h"
#include "wire/kv/check.h"

#define NOTICE_AFTER WIRE_SECOND /* a shorter wait for a lock is not worth a line */
#define POLL_TIME (50 * WIRE_MS) /* the pause between tries of a waiter that cannot watch */

enum {
    FORGOTTEN_MAX = 256, /* leases that still delete; more: the oldest leaves its keys to expire */
    CALLS_MAX = CLIENT_CALLS_MAX - MADKV_CALLS_MAX - 1, /* calls of one handle; more: leases wait */
};

static_assert(MADKV_LEASES_MAX + FORGOTTEN_MAX + MADKV_CALLS_MAX < CALLS_MAX,
              "only leases of blocking calls can make others wait");
static_assert(MADKV_HOLDER_BYTES_MAX == LEASE_HOLDER_BYTES_MAX, "the header names the limit");
static_assert((int)MADKV_LEASE_WAITING == LEASE_WAITING && (int)MADKV_LEASE_HELD == LEASE_HELD &&
                  (int)MADKV_LEASE_LOST == LEASE_LOST && (int)MADKV_LEASE_ENDING == LEASE_ENDING &&
                  (int)MADKV_LEASE_RELEASED == LEASE_RELEASED &&
                  (int)MADKV_LEASE_FAILED == LEASE_FAILED,
              "states keep their numbers");

/* --- carrying out ----------------------------------------------------------------------------- */

static void stop_watching(struct madkv *kv, struct handle_lease *self)
{
    if (self->watch != 0)
        client_core_unwatch(client_net_watches(kv->net), self->watch);
    self->watch = 0;
}

/* A waiter watches while it sleeps. It polls instead if the service is too old for watches, or if
 * the handle has none left. */
static void keep_watch(struct madkv *kv, struct handle_lease *self, wire_time now)
{
    const struct client_watching watching = {
        .topic.key = queue_span(&self->lease->watched), .keys_only = true, .context = &kv->leases};
    if (watching.topic.key.size == 0 || self->cannot_watch) {
        stop_watching(kv, self);
    } else if (self->watch == 0) {
        self->watch = client_net_watch(kv->net, &watching);
        self->is_there = false;
    }
    if (self->watch == 0)
        lease_wake(self->lease, now + POLL_TIME);
}

static void take_events(struct madkv *kv, struct handle_lease *self, wire_time now)
{
    struct client_event event;
    while (client_core_next_event(client_net_watches(kv->net), self->watch, &event)) {
        if (event.kind != CLIENT_EVENT_CURRENT)
            self->is_there = event.kind == CLIENT_EVENT_PAIR || event.kind == CLIENT_EVENT_PUT;
        if (!self->is_there)
            lease_wake(self->lease, now);
    }
    client_net_resume(kv->net, self->watch);
}

/* Says once whom a waiter waits for. Returns when that is due. */
static wire_time tell_blocker(struct madkv *kv, struct handle_lease *self, wire_time now)
{
    const struct lease *lease = self->lease;
    char line[WIRE_KEY_BYTES_MAX + sizeof lease->blocker + 64], name[WIRE_KEY_BYTES_MAX];
    if (self->has_said || lease->watched.size == 0 || kv->options.notice == NULL)
        return WIRE_NEVER;
    if (now < lease->began + NOTICE_AFTER)
        return lease->began + NOTICE_AFTER;
    memcpy(name, lease->key.bytes, lease->key.size);
    wire_text_hide_controls(name, lease->key.size);
    snprintf(line, sizeof line, "waiting for the lock '%.*s', held by %s", (int)lease->key.size,
             name, lease->blocker);
    self->has_said = true;
    kv->options.notice(kv->options.notice_argument, line);
    return WIRE_NEVER;
}

/* Returns when the lease has to advance next. */
static wire_time advance(struct madkv *kv, struct handle_lease *self, wire_time now)
{
    struct lease *lease = self->lease;
    struct client_call call;
    if (client_core_unfinished(client_net_core(kv->net)) >= CALLS_MAX &&
        lease->flight == LEASE_IDLE)
        return now + POLL_TIME;
    if (lease_advance(lease, now, &kv->body, &call)) {
        call.context = &kv->leases;
        self->call = client_net_submit(kv->net, client_clock(), &call);
        assert(self->call != 0);
    }
    keep_watch(kv, self, now);
    if (self->is_reported && (self->told != lease->state || self->told_renewed != lease->renewed)) {
        self->told = lease->state;
        self->told_renewed = lease->renewed;
        kv->leases.news += !self->has_news;
        self->has_news = true;
    }
    return wire_time_min(lease_deadline(lease), tell_blocker(kv, self, now));
}

static void remove_lease(struct madkv *kv, size_t index)
{
    struct handle_leases *leases = &kv->leases;
    lease_destroy(&leases->all[index].lease);
    leases->count--;
    memmove(&leases->all[index], &leases->all[index + 1],
            (leases->count - index) * sizeof *leases->all);
}

void leases_advance(struct madkv *kv)
{
    struct handle_leases *leases = &kv->leases;
    if (leases->count == 0)
        return;
    const wire_time now = client_clock();
    leases->due = WIRE_NEVER;
    for (size_t i = 0; i < leases->count;) {
        struct handle_lease *self = &leases->all[i];
        if (self->due <= now)
            self->due = advance(kv, self, now);
        if (self->is_forgotten && lease_is_clean(self->lease)) {
            remove_lease(kv, i);
        } else {
            leases->due = wire_time_min(leases->due, self->due);
            i++;
        }
    }
    client_net_send(kv->net, client_clock());
}

void leases_touch(struct madkv *kv, struct handle_lease *self)
{
    kv->leases.due = self->due = 0;
}

void leases_take(struct madkv *kv, struct client_done *done)
{
    for (size_t i = 0; i < kv->leases.count; i++) {
        struct handle_lease *self = &kv->leases.all[i];
        if (done->call == self->call)
            lease_answer(self->lease, client_clock(), done);
        else if (done->call != self->watch)
            continue;
        else if (done->outcome == CLIENT_OK)
            take_events(kv, self, client_clock());
        else
            self->cannot_watch = true;
        leases_touch(kv, self);
    }
    buf_unref(&done->result);
}

uint64_t leases_next_news(struct madkv *kv)
{
    for (size_t i = 0; kv->leases.news > 0; i++) {
        struct handle_lease *self = &kv->leases.all[i];
        if (self->has_news) {
            self->has_news = false;
            kv->leases.news--;
            return self->number;
        }
    }
    return 0;
}

void leases_release(struct madkv *kv, struct handle_lease *self)
{
    if (lease_release(self->lease, client_clock()))
        client_net_cancel(kv->net, self->call);
    leases_touch(kv, self);
}

void leases_forget(struct madkv *kv, struct handle_lease *self)
{
    leases_release(kv, self);
    kv->leases.reported -= self->is_reported;
    kv->leases.news -= self->has_news;
    self->is_reported = self->has_news = false;
    self->is_forgotten = true;
    size_t forgotten = 0;
    for (size_t i = kv->leases.count; i-- > 0;) {
        struct handle_lease *one = &kv->leases.all[i];
        if (one->is_forgotten && (lease_is_clean(one->lease) || ++forgotten > FORGOTTEN_MAX)) {
            if (one->lease->flight != LEASE_IDLE)
                client_net_cancel(kv->net, one->call);
            stop_watching(kv, one);
            remove_lease(kv, i);
        }
    }
}

void leases_leave(struct madkv *kv)
{
    for (size_t i = 0; i < kv->leases.count; i++)
        if (kv->leases.all[i].lease->state == LEASE_WAITING)
            leases_release(kv, &kv->leases.all[i]);
    if (kv->leases.count == 0)
        return;
    client_net_send(kv->net, client_clock());
    handle_gather(kv);
    leases_advance(kv);
}

void leases_free(struct madkv *kv)
{
    while (kv->leases.count > 0)
        remove_lease(kv, kv->leases.count - 1);
    free(kv->leases.all);
}

struct handle_lease *leases_find(struct madkv *kv, uint64_t number)
{
    for (size_t i = 0; i < kv->leases.count; i++)
        if (kv->leases.all[i].number == number && !kv->leases.all[i].is_forgotten)
            return &kv->leases.all[i];
    return NULL;
}

/* --- beginning -------------------------------------------------------------------------------- */

static const char *fault_of(const struct madkv_leasing *what, uint64_t ttl_ms)
{
    if (!wire_kv_key_ok(span_of(what->key, what->key_size)))
        return what->is_lock ? "a lock's name is 1 to 511 bytes" : "a key is 1 to 511 bytes";
    if (what->is_lock && what->value_size > MADKV_HOLDER_BYTES_MAX)
        return "a holder's name is at most 255 bytes";
    if (!wire_kv_value_ok(span_of(what->value, what->value_size)))
        return "a value is at most 1 MiB";
    if (ttl_ms < MADKV_LOCK_TTL_MS_MIN || ttl_ms > WIRE_LIFE_MS_MAX)
        return "the TTL of a lock or lease is 0.1 seconds to 100 years";
    if (what->has_limit && (what->wait_ms < 0 || what->wait_ms > (int64_t)WIRE_LIFE_MS_MAX))
        return "the wait for a lock or lease is 0 seconds to 100 years";
    return NULL;
}

enum madkv_outcome leases_start(struct madkv *kv, const struct madkv_leasing *what,
                                struct handle_lease **self)
{
    char host[HOST_NAME_MAX + 1] = "", holder[sizeof host + 16];
    const uint64_t ttl_ms = what->ttl_ms == 0 ? MADKV_LOCK_TTL_MS : what->ttl_ms;
    const char *fault = fault_of(what, ttl_ms);
    if (fault != NULL) {
        handle_invalid(kv, fault);
        return MADKV_INVALID;
    }
    kv->leases.all = wire_realloc(kv->leases.all, (kv->leases.count + 1) * sizeof *kv->leases.all);
    struct lease_config config = {.key = span_of(what->key, what->key_size),
                                  .value = span_of(what->value, what->value_size),
                                  .is_lock = what->is_lock,
                                  .ttl = (wire_time)ttl_ms * WIRE_MS,
                                  .wait = what->has_limit ? what->wait_ms * WIRE_MS : WIRE_NEVER,
                                  .timeout = kv->timeout,
                                  .arrival = (uint32_t)++kv->last_lease};
    if (what->is_lock && what->value_size == 0) {
        gethostname(host, sizeof host - 1);
        snprintf(holder, sizeof holder, "%s:%d", host, (int)getpid());
        config.value = span_text(holder);
    }
    const ssize_t size = getrandom(config.seed, sizeof config.seed, 0);
    assert(size == sizeof config.seed);
    struct lease *lease = lease_new(&config, client_clock());
    *self = &kv->leases.all[kv->leases.count++];
    **self = (struct handle_lease){.lease = lease, .number = kv->last_lease};
    leases_touch(kv, *self);
    return MADKV_OK;
}

enum madkv_outcome leases_explain(struct madkv *kv, const struct lease *lease)
{
    const struct client_done done = {.op = lease->outcome == CLIENT_UNKNOWN ? WIRE_KV_CHECK
                                                                            : WIRE_KV_LOOK,
                                     .outcome = lease->outcome,
                                     .reason = lease->reason,
                                     .result = lease->denial};
    if (!lease->is_late)
        return handle_explain(kv, &done);
    kv->reason = CLIENT_REASON_NONE;
    snprintf(kv->problem, sizeof kv->problem, "another holder has the lock: %s", lease->blocker);
    return MADKV_LATE;
}

/* --- the functions of madkv.h ----------------------------------------------------------------- */

enum madkv_outcome madkv_lease_start(struct madkv *kv, const struct madkv_leasing *what,
                                     uint64_t *lease)
{
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    struct handle_lease *self;
    if (kv->leases.reported == MADKV_LEASES_MAX) {
        handle_invalid(kv, "512 leases are open");
        return MADKV_FULL;
    }
    const enum madkv_outcome outcome = leases_start(kv, what, &self);
    if (outcome != MADKV_OK)
        return outcome;
    self->is_reported = true;
    kv->leases.reported++;
    *lease = self->number;
    handle_arm(kv);
    return MADKV_OK;
}

bool madkv_lease_status(struct madkv *kv, uint64_t lease, struct madkv_lease_status *status)
{
    HANDLE_ENTER(kv, false);
    const struct handle_lease *self = leases_find(kv, lease);
    if (self == NULL)
        return false;
    const struct lease *of = self->lease;
    const wire_time left = lease_valid_until(of) - client_clock();
    *status = (struct madkv_lease_status){.state = (enum madkv_lease_state)of->state,
                                          .token = of->token,
                                          .value = handle_bytes(wire_writer_span(&of->value)),
                                          .is_written = lease_is_written(of),
                                          .was_held = of->was_held};
    if (of->state == LEASE_HELD && left <= 0)
        status->state = MADKV_LEASE_LOST;
    else if (of->state == LEASE_HELD)
        status->valid_ms = left / WIRE_MS;
    else if (of->state == LEASE_FAILED)
        status->outcome = leases_explain(kv, of);
    return true;
}

enum madkv_outcome madkv_lease_put(struct madkv *kv, uint64_t lease, const void *value,
                                   size_t value_size)
{
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    struct handle_lease *self = leases_find(kv, lease);
    if (self == NULL || self->lease->config.is_lock)
        return handle_invalid(kv, "there is no such lease, or it is a lock");
    if (!wire_kv_value_ok(span_of(value, value_size)))
        return handle_invalid(kv, "a value is at most 1 MiB");
    lease_put(self->lease, span_of(value, value_size));
    leases_touch(kv, self);
    handle_arm(kv);
    return MADKV_OK;
}

static bool end_lease(struct madkv *kv, uint64_t lease,
                      void (*end)(struct madkv *kv, struct handle_lease *self))
{
    HANDLE_ENTER(kv, false);
    struct handle_lease *self = leases_find(kv, lease);
    if (self != NULL)
        end(kv, self);
    handle_arm(kv);
    return self != NULL;
}

bool madkv_lease_release(struct madkv *kv, uint64_t lease)
{
    return end_lease(kv, lease, leases_release);
}

bool madkv_lease_forget(struct madkv *kv, uint64_t lease)
{
    return end_lease(kv, lease, leases_forget);
}

struct madkv_bytes madkv_lock_holder(struct madkv_bytes value)
{
    return handle_bytes(lease_holder(span_of(value.data, value.size)));
}
