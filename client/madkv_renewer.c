#include "client/madkv_renewer.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "client/madkv_inside.h"
#include "wire/cli/text.h"

#define NOTICE_AFTER WIRE_SECOND /* a shorter wait for a lock is not worth a line */
#define POLL_TIME (50 * WIRE_MS) /* the pause between tries of a waiter that cannot watch */

enum {
    FORGOTTEN_MAX = 256, /* leases that still delete; further ones leave their keys to expire */
    CALLS_MAX = CLIENT_CALLS_MAX - 1, /* more: leases wait */
};

static_assert(MADKV_LEASES_MAX + FORGOTTEN_MAX < CALLS_MAX,
              "only leases of blocking calls can make others wait");

/* --- telling the program ---------------------------------------------------------------------- */

static char *take_oldest_notice(struct renewer *self)
{
    char *line = self->notices[0];
    memmove(self->notices, self->notices + 1, --self->notice_count * sizeof *self->notices);
    return line;
}

char *renewer_take_notice(struct renewer *self)
{
    pthread_mutex_lock(&self->notice_mutex);
    char *line = self->notice_count == 0 ? NULL : take_oldest_notice(self);
    pthread_mutex_unlock(&self->notice_mutex);
    return line;
}

static void keep_notice(void *renewer, const char *line)
{
    struct renewer *self = renewer;
    char *copy = wire_or_die(strdup(line), strlen(line));
    pthread_mutex_lock(&self->notice_mutex);
    if (self->notice_count == RENEWER_NOTICES_MAX)
        free(take_oldest_notice(self));
    self->notices[self->notice_count++] = copy;
    pthread_mutex_unlock(&self->notice_mutex);
    eventfd_write(self->changed, 1);
}

/* Says `before`, the lease's key, `after` and `last` in one line. */
static void tell_of_key(struct renewer *self, const struct lease *lease, const char *before,
                        const char *after, const char *last)
{
    char line[WIRE_KEY_BYTES_MAX + sizeof lease->blocker + 128], name[WIRE_KEY_BYTES_MAX];
    memcpy(name, lease->key.bytes, lease->key.size);
    wire_text_hide_controls(name, lease->key.size);
    snprintf(line, sizeof line, "%s '%.*s', %s %s", before, (int)lease->key.size, name, after,
             last);
    keep_notice(self, line);
}

/* Says once whom a waiter waits for, unless it waits for a remote caller. Returns when that is due. */
static wire_time tell_blocker(struct renewer *self, struct renewed *one, wire_time now)
{
    const struct lease *lease = one->lease;
    if (one->has_said || lease->state != LEASE_WAITING || lease->watched.size == 0 ||
        lease->config.turn != LEASE_NO_TURN)
        return WIRE_NEVER;
    if (now < lease->began + NOTICE_AFTER)
        return lease->began + NOTICE_AFTER;
    one->has_said = true;
    tell_of_key(self, lease, "waiting for the lock", "held by", lease->blocker);
    return WIRE_NEVER;
}

void renewer_show(const struct renewed *one)
{
    const struct lease *lease = one->lease;
    if (one->view == NULL || (lease->state != LEASE_HELD && lease->state != LEASE_LOST))
        return;
    __atomic_store_n(&one->view->version, lease->version, __ATOMIC_SEQ_CST);
    __atomic_store_n(&one->view->valid_until_us,
                     lease->state == LEASE_HELD ? lease_valid_until(lease) : 0, __ATOMIC_SEQ_CST);
}

static void tell_change(struct renewer *self, struct renewed *one)
{
    const struct lease *lease = one->lease;
    if (one->is_forgotten || (one->told == lease->state && one->told_renewed == lease->renewed))
        return;
    if (lease->state == LEASE_RELEASED && one->told != LEASE_RELEASED && lease->was_held &&
        lease->is_left)
        tell_of_key(self, lease, "the service has not confirmed the release of", "which may stay",
                    "until its TTL ends");
    one->told = lease->state;
    one->told_renewed = lease->renewed;
    self->news += one->is_reported && !one->has_news;
    one->has_news = one->is_reported;
    renewer_show(one);
    eventfd_write(self->changed, 1);
}

/* --- one lease -------------------------------------------------------------------------------- */

static void stop_watching(struct renewer *self, struct renewed *one)
{
    if (one->watch != 0)
        client_core_unwatch(client_net_watches(self->net), one->watch);
    one->watch = 0;
}

/* If the service is too old for watches, or none is left, a waiter polls, and a holder relies on its
 * renewals. */
static void keep_watch(struct renewer *self, struct renewed *one, wire_time now)
{
    const struct client_watching watching = {.topic.key = queue_span(&one->lease->watched),
                                             .keys_only = true};
    if (watching.topic.key.size == 0 || one->cannot_watch) {
        stop_watching(self, one);
    } else if (one->watch == 0) {
        one->watch = client_net_watch(self->net, &watching);
        one->is_there = false;
    }
    if (one->watch == 0)
        lease_wake(one->lease, now + POLL_TIME);
}

static void take_events(struct renewer *self, struct renewed *one, wire_time now)
{
    struct client_event event;
    while (client_core_next_event(client_net_watches(self->net), one->watch, &event)) {
        if (event.kind != CLIENT_EVENT_CURRENT)
            one->is_there = event.kind == CLIENT_EVENT_PAIR || event.kind == CLIENT_EVENT_PUT;
        lease_see(one->lease, now, one->is_there, event.told.version);
    }
    client_net_resume(self->net, one->watch);
}

/* Returns when the lease has to advance next. */
static wire_time advance(struct renewer *self, struct renewed *one, wire_time now)
{
    struct lease *lease = one->lease;
    struct client_call call;
    if (one->view != NULL && __atomic_load_n(&one->view->is_dropped, __ATOMIC_SEQ_CST))
        one->cancels |= lease_release(lease, now);
    if (one->cancels && lease->flight != LEASE_IDLE)
        client_net_cancel(self->net, one->call);
    one->cancels = false;
    if (client_core_unfinished(client_net_core(self->net)) >= CALLS_MAX &&
        lease->flight == LEASE_IDLE)
        return now + POLL_TIME;
    if (lease_advance(lease, now, &self->body, &call)) {
        one->call = client_net_submit(self->net, client_clock(), &call);
        assert(one->call != 0);
    }
    if (lease->awaits_program && !atomic_exchange(&self->awaits_program, true))
        eventfd_write(self->changed, 1);
    one->cannot_watch &= one->told_renewed == lease->renewed;
    keep_watch(self, one, now);
    tell_change(self, one);
    return wire_time_min(lease_deadline(lease), tell_blocker(self, one, now));
}

static void remove_lease(struct renewer *self, struct renewed *one)
{
    TAILQ_REMOVE(&self->leases, one, link);
    lease_destroy(&one->lease);
    free(one);
}

/* --- the thread ------------------------------------------------------------------------------- */

static void take_result(struct renewer *self, struct client_done *done)
{
    struct renewed *one;
    if (done->reason == CLIENT_REASON_KEY)
        snprintf(self->refusal, sizeof self->refusal, "%s", client_net_refusal(self->net));
    TAILQ_FOREACH(one, &self->leases, link)
    {
        if (done->call == one->call)
            lease_answer(one->lease, client_clock(), done);
        else if (done->call != one->watch)
            continue;
        else if (done->outcome == CLIENT_OK)
            take_events(self, one, client_clock());
        else
            one->cannot_watch = true;
        one->due = 0;
    }
    buf_unref(&done->result);
}

/* Does what is due, and sends it. Returns when more is due. */
static wire_time advance_all(struct renewer *self)
{
    struct client_done done;
    wire_time due = WIRE_NEVER;
    size_t forgotten = 0;
    while (client_net_take(self->net, &done))
        take_result(self, &done);
    const wire_time now = client_clock();
    for (struct renewed *one = TAILQ_FIRST(&self->leases), *next; one != NULL; one = next) {
        next = TAILQ_NEXT(one, link);
        if (one->due <= now)
            one->due = advance(self, one, now);
        due = wire_time_min(due, one->due);
        if (one->is_forgotten && (lease_is_clean(one->lease) || ++forgotten > FORGOTTEN_MAX)) {
            if (one->lease->flight != LEASE_IDLE) {
                client_net_send(self->net, client_clock()); /* its delete gets one chance */
                client_net_cancel(self->net, one->call);
            }
            stop_watching(self, one);
            remove_lease(self, one);
        }
    }
    client_net_send(self->net, client_clock());
    return due;
}

/* Releases what the program has not got yet. The first round cancels the calls in flight, and the second sends the deletes. */
static void leave(struct renewer *self)
{
    struct renewed *one;
    TAILQ_FOREACH(one, &self->leases, link)
    {
        if (!one->was_seen_held)
            one->cancels |= lease_release(one->lease, client_clock());
        one->due = 0;
    }
    advance_all(self);
    advance_all(self);
    client_net_leave(self->net);
}

static void set_locked(struct renewer *self, bool is_locked)
{
    if (is_locked && !self->is_locked)
        pthread_mutex_lock(&self->mutex);
    else if (!is_locked && self->is_locked)
        pthread_mutex_unlock(&self->mutex);
    self->is_locked = is_locked;
}

static void work(struct renewer *self)
{
    set_locked(self, true);
    while (!self->stops) {
        struct client_done done;
        const wire_time due = advance_all(self);
        set_locked(self, false);
        const enum client_net_event event = client_net_wait(self->net, due, &done);
        set_locked(self, true);
        if (event == CLIENT_NET_DONE)
            take_result(self, &done);
    }
    leave(self);
}

static void *run(void *renewer)
{
    struct renewer *self = renewer;
    struct handle_rescue rescue;
    if (!handle_enter_thread(&rescue)) {
        self->has_failed = true;
    } else {
        if (setjmp(rescue.to) == 0)
            work(self);
        else
            self->has_failed = true;
    }
    set_locked(self, false);
    eventfd_write(self->changed, 1);
    return NULL;
}

/* --- lifetime --------------------------------------------------------------------------------- */

static void destroy(struct renewer *self)
{
    client_net_drop(&self->net);
    for (struct renewed *one = TAILQ_FIRST(&self->leases), *next; one != NULL; one = next) {
        next = TAILQ_NEXT(one, link);
        remove_lease(self, one);
    }
    for (size_t i = 0; i < self->notice_count; i++)
        free(self->notices[i]);
    if (self->changed >= 0)
        close(self->changed);
    if (self->touched >= 0)
        close(self->touched);
    wire_writer_free(&self->body);
    free(self);
}

/* Returns 0 or an errno. */
static int start_thread(struct renewer *self)
{
    sigset_t all, before;
    self->changed = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    self->touched = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (self->changed < 0 || self->touched < 0 || !client_net_wake_by(self->net, self->touched))
        return EMFILE;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const int error = pthread_create(&self->thread, NULL, run, self);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error;
}

struct renewer *renewer_start(const struct client_net_config *config)
{
    struct renewer *self = wire_calloc(1, sizeof *self);
    struct client_net_config own = *config;
    own.notice = keep_notice;
    own.notice_argument = self;
    own.watch = false;
    self->net = client_net_new(&own);
    TAILQ_INIT(&self->leases);
    pthread_mutex_init(&self->mutex, NULL);
    pthread_mutex_init(&self->notice_mutex, NULL);
    const int error = start_thread(self);
    if (error == 0)
        return self;
    destroy(self);
    errno = error;
    return NULL;
}

void renewer_touch(struct renewer *self, struct renewed *one)
{
    one->due = 0;
    eventfd_write(self->touched, 1);
}

void renewer_stop(struct renewer **renewer)
{
    struct renewer *self = *renewer;
    *renewer = NULL;
    if (self == NULL)
        return;
    pthread_mutex_lock(&self->mutex);
    self->stops = true;
    pthread_mutex_unlock(&self->mutex);
    eventfd_write(self->touched, 1);
    pthread_join(self->thread, NULL);
    destroy(self);
}
