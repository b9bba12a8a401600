/* The connections to the engine: commands in, replies out. */
#include "client/redis/engine/links/relay_inside.h"

#include <errno.h>
#include <linux/sockios.h>
#include <search.h>
#include <stdlib.h>
#include <sys/ioctl.h>

#define SURPLUS_BYTES ((size_t)1024 * 1024) /* that a connection may add to a full outbox */

/* `connection` is NULL if the client gets no further frame. */
static void write_frame(struct peer *peer, struct relayed *connection, uint64_t id,
                        struct span bytes, bool is_needed)
{
    struct outbox *outbox = &peer->outbox;
    struct outbox_ranges none = {0};
    const uint64_t begin = outbox_end(outbox);
    link_write_frame(&outbox->bytes, id, bytes);
    if (is_needed || peer->link.greeting.format == 1)
        outbox_need(outbox, begin, connection == NULL ? &none : &connection->spared);
    else if (connection != NULL)
        outbox_spare(outbox, begin, &connection->spared);
    wire_writer_free(&none.list);
}

static void write_end(struct peer *peer, uint64_t id)
{
    write_frame(peer, NULL, id, span_text(""), false);
}

static void note_if_left(const struct relayed *connection)
{
    if (connection->ends && connection->change_end > connection->peer->left_end)
        connection->peer->left_end = connection->change_end;
}

static void write_replies(struct relay *self, struct relayed *connection, struct span bytes)
{
    struct peer *peer = connection->peer;
    const size_t needed = tally_take_replies(&connection->tally, bytes);
    if (needed > 0) {
        write_frame(peer, connection, connection->id, span_of(bytes.data, needed), true);
        peer->change_end = connection->change_end = outbox_end(&peer->outbox);
        note_if_left(connection);
        self->new_writers += connection->tally.answered == connection->tally.asked;
    }
    if (needed < bytes.size)
        write_frame(peer, connection, connection->id,
                    span_of(bytes.data + needed, bytes.size - needed), false);
}

static void enqueue(struct relayed *connection)
{
    if (!connection->is_queued)
        TAILQ_INSERT_TAIL(&connection->peer->queue, connection, in_queue);
    connection->is_queued = true;
}

static void dequeue(struct relayed *connection)
{
    if (connection->is_queued)
        TAILQ_REMOVE(&connection->peer->queue, connection, in_queue);
    connection->is_queued = false;
}

static void drop_commands(struct relayed *connection)
{
    connection->peer->waiting_bytes -= wire_stream_unsent(&connection->stream);
    wire_stream_forget(&connection->stream);
    dequeue(connection);
}

static void close_connection(struct relay *self, struct peer *peer, struct relayed *connection)
{
    write_end(peer, connection->id);
    drop_commands(connection);
    wire_stream_release(&connection->stream);
    wire_writer_free(&connection->spared.list);
    tdelete(connection, &peer->by_id, link_compare_ids);
    TAILQ_REMOVE(&peer->connections, connection, of_peer);
    self->connection_count--;
    free(connection);
}

/* Returns NULL, and tells the client, if there can be no further one. */
static struct relayed *open_connection(struct relay *self, struct peer *peer, uint64_t id)
{
    struct relayed *connection = wire_calloc(1, sizeof *connection);
    errno = EMFILE;
    int file = self->connection_count < self->config.connections_max
                   ? child_connect(self->config.child)
                   : -1;
    if (file < 0 ||
        !wire_stream_adopt(&connection->stream, self->engine_set, connection, file, EPOLLIN)) {
        if (errno != ECONNREFUSED && errno != ENOENT) /* else the child tells of its death */
            wire_say_gated(&self->gate, self->now, "engine %s: refused a client: %s",
                           self->config.name, strerror(errno));
        write_frame(peer, NULL, id, span_text("-ERR max number of clients reached\r\n"), false);
        write_end(peer, id);
        free(connection);
        return NULL;
    }
    connection->id = id;
    connection->peer = peer;
    wire_or_die(tsearch(connection, &peer->by_id, link_compare_ids), sizeof *connection);
    TAILQ_INSERT_TAIL(&peer->connections, connection, of_peer);
    self->connection_count++;
    return connection;
}

void relay_close_all(struct relay *self, struct peer *peer)
{
    struct relayed *connection, *next;
    for (connection = TAILQ_FIRST(&peer->connections); connection != NULL; connection = next) {
        next = TAILQ_NEXT(connection, of_peer);
        close_connection(self, peer, connection);
    }
}

/* --- commands --------------------------------------------------------------------------------- */

void relay_take_frame(struct relay *self, struct peer *peer, uint64_t id, struct span bytes)
{
    struct relayed *const *found = tfind(&id, &peer->by_id, link_compare_ids);
    struct relayed *connection = found == NULL ? NULL : *found;
    if (id > peer->last_id) {
        peer->last_id = id;
        connection = open_connection(self, peer, id);
    }
    if (connection == NULL || connection->ends)
        return;
    wire_write_raw(&connection->stream.out, bytes);
    peer->waiting_bytes += bytes.size;
    if (self->awaited_writers > 0 && connection->tally.answered == connection->tally.asked)
        self->awaited_writers--;
    tally_take_commands(&connection->tally, bytes);
    connection->ends = bytes.size == 0;
    note_if_left(connection);
    enqueue(connection);
}

/* If the engine has closed the connection, its last replies and that end are still read. */
static void relay_one(struct relayed *connection)
{
    struct wire_stream *stream = &connection->stream;
    size_t before = wire_stream_unsent(stream);
    if (!wire_stream_send(stream, WIRE_PORT_KEPT_BYTES))
        wire_stream_forget(stream);
    size_t left = wire_stream_unsent(stream);
    connection->peer->waiting_bytes -= before - left;
    connection->peer->relayed_bytes += before - left;
    if (left > 0)
        wire_writer_drop(&stream->out, &stream->out_sent, WIRE_PORT_KEPT_BYTES);
    else if (connection->ends)
        shutdown(stream->descriptor, SHUT_WR);
    wire_stream_await(stream, left > 0 ? EPOLLIN | EPOLLOUT : EPOLLIN);
    dequeue(connection);
}

/* The engine gets their ends at once, so that none of them is still blocked when pushes go on. */
static void drop_clients_that_left(struct peer *peer)
{
    struct relayed *connection, *next;
    for (connection = TAILQ_FIRST(&peer->queue); connection != NULL; connection = next) {
        next = TAILQ_NEXT(connection, in_queue);
        if (connection->ends) {
            drop_commands(connection);
            relay_one(connection);
        }
    }
}

void relay_commands(struct relay *self, struct peer *peer)
{
    if (self->view->is_late)
        drop_clients_that_left(peer);
    if (!role_admits_commands(self->config.role) ||
        outbox_end(&peer->outbox) - peer->outbox.sent > self->pause_bytes)
        return;
    while (!TAILQ_EMPTY(&peer->queue) && peer->relayed_bytes < self->pause_bytes)
        relay_one(TAILQ_FIRST(&peer->queue));
    if (peer->relayed_bytes >= self->pause_bytes)
        role_want_round(self->config.role);
}

void relay_drop_commands(struct peer *peer)
{
    struct relayed *connection;
    TAILQ_FOREACH(connection, &peer->connections, of_peer)
    drop_commands(connection);
}

/* --- replies ---------------------------------------------------------------------------------- */

/* A small reply, such as a popped job, still passes when other clients have filled the outboxes.
 * So does any reply on a link that stays within its share. */
static bool is_surplus(const struct relay *self, struct relayed *connection, size_t size)
{
    const struct outbox *outbox = &connection->peer->outbox;
    const uint64_t held =
        outbox_end(outbox) - outbox->sent > self->share_bytes ? self->held_bytes : 0;
    connection->surplus = held > self->config.reply_bytes ? connection->surplus + size : 0;
    return connection->surplus > SURPLUS_BYTES || held / 3 * 2 > self->config.reply_bytes;
}

static void read_replies(struct relay *self, struct relayed *connection)
{
    struct peer *peer = connection->peer;
    ssize_t size = recv(connection->stream.descriptor, self->bytes, sizeof self->bytes, 0);
    if (size < 0 && errno == EAGAIN)
        return;
    if (size > 0 && !is_surplus(self, connection, (size_t)size)) {
        write_replies(self, connection, span_of(self->bytes, (size_t)size));
        self->held_bytes += (size_t)size;
        return;
    }
    if (size > 0)
        wire_say_gated(&self->gate, self->now,
                       "engine %s: closed a client's connection: the replies for all clients take "
                       "more than %zu MiB (--pipeline_mb)",
                       self->config.name, self->config.reply_bytes >> 20);
    close_connection(self, peer, connection);
}

/* If it adds nothing to any outbox, no connection had a reply: a full list of events hides others
 * only if each of them just had room, and that is reported once. */
void relay_drain(struct relay *self)
{
    struct epoll_event events[RELAY_EVENTS_MAX];
    bool has_read = false;
    for (int count = RELAY_EVENTS_MAX; count == RELAY_EVENTS_MAX && !has_read;) {
        count = epoll_wait(self->engine_set, events, RELAY_EVENTS_MAX, 0);
        for (int i = 0; i < count; i++) {
            struct relayed *connection = events[i].data.ptr;
            if ((events[i].events & EPOLLOUT) != 0) {
                wire_stream_await(&connection->stream, EPOLLIN);
                enqueue(connection);
            }
            if (events[i].events != EPOLLOUT) {
                has_read = true;
                read_replies(self, connection);
            }
        }
    }
}

/* --- cuts ------------------------------------------------------------------------------------- */

bool relay_awaits_writers(struct relay *self)
{
    if (self->rounds != self->view->rounds) {
        self->rounds = self->view->rounds;
        self->awaited_writers = self->cut_writers;
        self->cut_writers = 0;
    }
    return self->awaited_writers > 0;
}

void relay_note_ping(struct relay *self)
{
    struct peer *peer;
    struct relayed *connection;
    self->cut_writers += self->new_writers;
    self->new_writers = 0;
    TAILQ_FOREACH(peer, &self->peers, of_relay)
    {
        peer->relayed_bytes = 0;
        if (!peer->is_lost)
            continue;
        TAILQ_FOREACH(connection, &peer->connections, of_peer)
        {
            int unread = 0;
            ioctl(connection->stream.descriptor, SIOCOUTQ, &unread);
            connection->is_drained = unread == 0;
        }
    }
}

bool relay_close_lost(struct relay *self)
{
    const uint64_t before = self->connection_count;
    struct relayed *connection, *next;
    struct peer *peer;
    TAILQ_FOREACH(peer, &self->peers, of_relay)
    {
        for (connection = TAILQ_FIRST(&peer->connections); peer->is_lost && connection != NULL;
             connection = next) {
            next = TAILQ_NEXT(connection, of_peer);
            if (connection->is_drained)
                close_connection(self, peer, connection);
        }
    }
    return self->connection_count < before;
}
