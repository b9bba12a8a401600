/* The one watch of all keys, and the messages that its events become. The watch runs only while a
 * client subscribes, tracks or waits to do so.
 *
 * A message goes behind the answers to all commands that its connection has under way, as
 * tracking.h demands. A redirected invalidation first waits in the same way at the connection that
 * read the key, until the socket has taken these answers. */
#include "client/redis/loop/loop_inside.h"

#include <stddef.h>
#include <stdio.h>

#include "client/redis/commands/database.h"

/* --- messages --------------------------------------------------------------------------------- */

static struct connection *connection_of(struct session *session)
{
    return (struct connection *)(void *)((char *)session - offsetof(struct connection, session));
}

static void send_message(void *loop, struct session *to, struct span message)
{
    struct loop *self = loop;
    struct connection *connection = connection_of(to);
    if (connection->ends || message.size == 0)
        return;
    connection->pushed += message.size;
    connection->is_flooded |=
        self->port.bytes > self->config.connection_bytes && connection->pushed > LOOP_UNREAD_BYTES;
    if (connection->pushed <= LOOP_PUSHED_BYTES &&
        !connection->is_flooded) { /* else it is closed before it writes again */
        connection_answer(connection, message);
        loop_charge(self, connection, message.size);
    }
    loop_touch(self, connection);
}

static struct span write_invalidation(struct loop *self, const struct session *to,
                                      const struct span *key)
{
    wire_writer_clear(&self->news.message);
    tracking_write(to, key, &self->news.message);
    return wire_writer_span(&self->news.message);
}

static void invalidate(void *loop, struct session *reader, const struct span *key)
{
    struct loop *self = loop;
    struct connection *connection = connection_of(reader);
    if (reader->tracker.redirect == 0) {
        send_message(self, reader, write_invalidation(self, reader, key));
    } else if (reader->tracker.target == NULL) {
        wire_writer_clear(&self->news.message);
        tracking_write_broken(reader, &self->news.message);
        send_message(self, reader, wire_writer_span(&self->news.message));
    } else {
        struct wire_writer *keys = connection_redirect(connection, reader->tracker.redirect);
        size_t before = keys->size;
        wire_write_bin(keys, key == NULL ? span_text("") : *key); /* no key is empty */
        connection->pushed += keys->size - before;
        loop_touch(self, connection);
    }
}

void loop_redirect(struct loop *self, struct connection *connection)
{
    struct job *job = TAILQ_FIRST(&connection->jobs);
    if (job == NULL || job->redirect == 0 || connection_unread(connection) > 0)
        return;
    struct session *target = connection->session.tracker.target;
    if (target == NULL || target->number != job->redirect)
        target = session_find(self->host, job->redirect);
    struct wire_reader keys = wire_reader_of(wire_writer_span(&job->answer));
    while (target != NULL && wire_read_more(&keys)) {
        struct span key = wire_read_bin(&keys, WIRE_KEY_BYTES_MAX);
        send_message(self, target, write_invalidation(self, target, key.size == 0 ? NULL : &key));
    }
    connection_drop_first(connection);
}

static bool has_later_execution(const struct job *job)
{
    while ((job = TAILQ_NEXT(job, link)) != NULL)
        if (job->execution != NULL)
            return true;
    return false;
}

void loop_tell_written(struct loop *self, struct job *job)
{
    const struct execution *execution = job->execution;
    struct connection *connection = job->connection;
    if (self->news.watch == 0)
        return;
    tracking_tell_own(&self->news.tracking, &connection->session, execution);
    /* Invalidations that wait behind later commands would come long after this answer. */
    if (connection->pushed > 0 && has_later_execution(job))
        tracking_write_own(&connection->session, execution, connection_place_of(job));
}

/* --- the watch -------------------------------------------------------------------------------- */

void loop_begin_news(struct loop *self)
{
    struct news *news = &self->news;
    news->channels =
        (struct channels){.events = self->config.events, .send = send_message, .argument = self};
    news->tracking = (struct tracking){
        .bytes_max = TRACKING_BYTES_MAX, .invalidate = invalidate, .argument = self};
    channels_begin(&news->channels);
    tracking_begin(&news->tracking);
    self->host->channels = &news->channels;
    self->host->tracking = &news->tracking;
}

void loop_end_news(struct loop *self)
{
    channels_end(&self->news.channels);
    wire_writer_free(&self->news.message);
}

void loop_await_watch(struct loop *self, struct connection *connection)
{
    const struct client_watching all = {
        .topic = {.key = span_text(""), .is_prefix = true}, .keys_only = true, .from_now = true};
    if (connection->awaits_until == 0)
        connection->awaits_until =
            self->config.timeout == 0 ? WIRE_NEVER : self->now + self->config.timeout;
    if (self->news.watch != 0)
        return;
    self->news.watch = client_net_watch(lanes_for_watch(self->lanes), &all);
    self->news.asked_at = self->now;
}

static void end_watch(struct loop *self)
{
    client_core_unwatch(client_net_watches(lanes_for_watch(self->lanes)), self->news.watch);
    self->news.watch = 0;
    self->news.tracking.is_current = self->news.owes_resume = false;
}

/* Has the connection take its command again. With a reason, that command fails. */
static void stop_awaiting(struct loop *self, struct connection *connection, enum client_reason why)
{
    if (connection->awaits_until == 0)
        return;
    connection->awaits_until = 0;
    connection->session.no_watch = why;
    loop_touch(self, connection);
}

/* Clients may have filled their caches while changes went untold, so they drop everything. */
static void become_current(struct loop *self)
{
    struct session *session;
    self->news.asked_at = WIRE_NEVER;
    if (self->news.tracking.is_current)
        return;
    self->news.tracking.is_current = true;
    tracking_drop_all(&self->news.tracking, &self->sessions);
    TAILQ_FOREACH(session, &self->sessions, link)
    stop_awaiting(self, connection_of(session), CLIENT_REASON_NONE);
}

static void stop_being_current(struct loop *self)
{
    if (self->news.tracking.is_current)
        tracking_drop_all(&self->news.tracking, &self->sessions);
    self->news.tracking.is_current = false;
}

/* The client still gets the messages that wait for it. */
static void dismiss(struct loop *self, struct connection *connection)
{
    subscriber_leave(&connection->session.subscriber);
    tracker_leave(&connection->session.tracker);
    connection->ends = true;
    loop_touch(self, connection);
}

static void take_reset(struct loop *self)
{
    struct session *session;
    loop_say(self, "the servers no longer have some changes: closing the connections of "
                   "subscribers, and emptying the caches of clients");
    stop_being_current(self);
    self->news.asked_at = self->now;
    TAILQ_FOREACH(session, &self->sessions, link)
    if (subscriber_wants_changes(&session->subscriber))
        dismiss(self, connection_of(session));
}

static bool listens(const struct session *session)
{
    return subscriber_count(&session->subscriber) > 0 || session->tracker.mode != TRACKING_OFF;
}

static void take_failure(struct loop *self, enum client_reason why)
{
    struct session *session;
    char line[256];
    snprintf(line, sizeof line, "cannot watch keys for subscribers and caches: %s",
             client_reason_text(why));
    if (why != self->news.failure)
        loop_say(self, line);
    self->news.failure = why;
    stop_being_current(self);
    end_watch(self);
    TAILQ_FOREACH(session, &self->sessions, link)
    {
        if (listens(session) || session->tracker.is_target)
            dismiss(self, connection_of(session));
        stop_awaiting(self, connection_of(session), why);
    }
}

void loop_take_news(struct loop *self, const struct client_done *done)
{
    struct client_core *core = client_net_watches(lanes_for_watch(self->lanes));
    struct client_event event;
    if (done->call != self->news.watch)
        return;
    if (done->outcome != CLIENT_OK) {
        take_failure(self, done->reason);
        return;
    }
    while (client_core_next_event(core, done->call, &event)) {
        if (event.kind == CLIENT_EVENT_CURRENT) {
            self->news.failure = CLIENT_REASON_NONE;
            become_current(self);
        } else if (event.kind == CLIENT_EVENT_RESET) {
            take_reset(self);
        } else if (event.kind != CLIENT_EVENT_PAIR &&
                   database_of(event.told.key) != DATABASE_OF_ENGINES) {
            tracking_tell(&self->news.tracking, event.told.key);
            channels_tell(&self->news.channels, event.told.kind, event.told.key);
        }
    }
    self->news.owes_resume = true;
}

void loop_resume_watch(struct loop *self)
{
    if (self->news.owes_resume)
        client_net_resume(lanes_for_watch(self->lanes), self->news.watch);
    self->news.owes_resume = false;
}

/* A client cannot see that this process is cut off from a partition, and would trust its cache for
 * ever. So the watch has to prove that it is current, again and again. */
static void check_current(struct loop *self)
{
    if (self->news.asked_at == WIRE_NEVER) {
        self->news.asked_at = self->now;
        client_net_sync(lanes_for_watch(self->lanes), self->news.watch);
    } else if (self->config.timeout > 0 && self->now - self->news.asked_at > self->config.timeout) {
        stop_being_current(self);
    }
}

void loop_sweep_news(struct loop *self)
{
    struct session *session;
    bool is_needed = false, has_caches = false;
    if (self->news.watch == 0)
        return;
    TAILQ_FOREACH(session, &self->sessions, link)
    {
        struct connection *connection = connection_of(session);
        if (connection->awaits_until <= self->now)
            stop_awaiting(self, connection, CLIENT_REASON_TIMEOUT);
        is_needed |= listens(session) || connection->awaits_until != 0;
        has_caches |= session->tracker.mode != TRACKING_OFF;
    }
    if (!is_needed)
        end_watch(self);
    else if (has_caches)
        check_current(self);
}
