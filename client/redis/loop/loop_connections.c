/* Admits connections, writes their answers, holds them to their limits, and closes them. */
#include "client/redis/loop/loop_inside.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define TAKES_MOST "all connections together take more than 384 MiB, or than 3/8 of its memory"
/* For what a client still sends after its last answer. */
#define PARTING_TIME (10 * WIRE_SECOND)
/* A client whose input is no longer read gets so long to begin reading its answers. */
#define DEADLOCK_TIME (2 * WIRE_SECOND)

void loop_close_connection(struct loop *self, struct connection *connection)
{
    loop_note_leaving(self, connection);
    loop_abandon_jobs(self, connection);
    if (connection->is_touched)
        TAILQ_REMOVE(&self->touched, connection, touched);
    connection_free(&connection, &self->port);
    self->host->clients--;
}

void loop_admit(void *loop, int file, wire_time now)
{
    static const char full[] = "-ERR max number of clients reached\r\n";
    struct loop *self = loop;
    if (self->host->clients >= self->host->clients_max) {
        ssize_t size = send(file, full, sizeof full - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
        (void)size;
        close(file);
        wire_say_gated(&self->crowd_gate, now,
                       "refused a connection: there are at most %" PRIu64
                       ", by the limit of open files",
                       self->host->clients_max);
        return;
    }
    self->host->accepted++;
    struct connection *connection = connection_new(&self->port, file, self->host, now);
    if (connection == NULL)
        return;
    connection->all_ahead_bytes = &self->ahead_bytes;
    self->host->clients++;
}

static bool takes_commands(const struct connection *connection)
{
    return loop_is_open(connection) && !connection->is_waiting;
}

/* A client that does not read may be blocked in a write of the rest of its pipeline. */
static bool wants_input(const struct loop *self, const struct connection *connection)
{
    bool reads_ahead = connection_unread(connection) > 0 && !connection->reader.is_stranger &&
                       self->ahead_bytes < self->config.pipeline_bytes;
    return !connection->is_over && (takes_commands(connection) || connection->ends || reads_ahead);
}

void loop_wake_connection(struct loop *self, struct connection *connection, uint32_t events)
{
    if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
        loop_close_connection(self, connection);
        return;
    }
    if ((events & EPOLLIN) != 0 && wants_input(self, connection))
        connection_fill(connection, !takes_commands(connection), self->now);
    if (connection->is_over || (events & EPOLLRDHUP) != 0)
        loop_note_leaving(self, connection);
    loop_touch(self, connection);
}

static void set_events(const struct loop *self, struct connection *connection)
{
    const uint32_t leaving = connection->left_at == 0 ? EPOLLRDHUP : 0u;
    wire_stream_await(&connection->tcp.stream,
                      (wants_input(self, connection) ? EPOLLIN : leaving) |
                          (connection_unread(connection) > 0 ? EPOLLOUT : 0u));
}

static void count_bytes(struct loop *self, struct connection *connection)
{
    const struct wire_stream *stream = &connection->tcp.stream;
    wire_port_charge(&self->port, &connection->tcp, connection_count_bytes(connection));
    connection->session.memory =
        (struct session_memory){.in = stream->in.size + connection->ahead_bytes,
                                .room = stream->in.capacity - stream->in.size,
                                .out = stream->out.capacity,
                                .all = connection->tcp.bytes + connection->ahead_bytes};
}

/* It has all its answers, and gets no more. */
static void say_goodbye(struct loop *self, struct connection *connection)
{
    if (connection->is_over) {
        loop_close_connection(self, connection);
        return;
    }
    if (!connection->is_parting)
        connection_part(connection);
    set_events(self, connection);
    count_bytes(self, connection);
}

static void forget_read_messages(struct connection *connection)
{
    size_t backlog = connection->pushed == 0 ? 0 : connection_count_backlog(connection);
    if (backlog < connection->pushed)
        connection->pushed = backlog;
}

static void close_for(struct loop *self, struct connection *connection, const char *why)
{
    loop_say_closed(self, connection, why);
    loop_close_connection(self, connection);
}

/* After anything became of it. */
static void look_after(struct loop *self, struct connection *connection)
{
    if (connection->pushed > LOOP_PUSHED_BYTES || connection->is_flooded) {
        close_for(self, connection,
                  connection->is_flooded
                      ? TAKES_MOST
                      : "it has 32 MiB of notifications or invalidations unread");
        return;
    }
    if (connection->tcp.stream.in.size > 0 || connection->ahead_bytes > 0 || connection->is_over)
        loop_take_commands(self, connection);
    if (connection->left_at != 0)
        loop_hold_keys(self, connection);
    bool was_open = loop_is_open(connection);
    if (loop_has_due_job(connection))
        loop_start_jobs(self, connection);

    do {
        connection_collect(connection);
        if (!connection->is_parting && !wire_port_flush(&connection->tcp, self->now)) {
            loop_close_connection(self, connection);
            return;
        }
        loop_redirect(self, connection);
    } while (connection_unread(connection) == 0 && connection_has_answer(connection));
    forget_read_messages(connection);
    if (connection->ends && TAILQ_EMPTY(&connection->jobs) && connection_unread(connection) == 0) {
        say_goodbye(self, connection);
        return;
    }
    set_events(self, connection);
    count_bytes(self, connection);
    bool may_go_on = connection->is_waiting
                         ? TAILQ_EMPTY(&connection->jobs) && connection->awaits_until == 0
                         : !was_open && loop_is_open(connection);
    if (may_go_on || loop_has_due_job(connection))
        loop_touch(self, connection); /* what it said before has not all been taken */
}

void loop_look_after_touched(struct loop *self)
{
    struct connection *connection;
    while ((connection = TAILQ_FIRST(&self->touched)) != NULL) {
        TAILQ_REMOVE(&self->touched, connection, touched);
        connection->is_touched = false;
        look_after(self, connection);
    }
}

void loop_end_connections(struct loop *self)
{
    struct wire_port_client *client;
    TAILQ_FOREACH(client, &self->port.clients, link)
    {
        connection_take_no_more(client->stream.owner);
        loop_touch(self, client->stream.owner);
    }
}

bool loop_owes_answers(const struct loop *self)
{
    const struct wire_port_client *client;
    TAILQ_FOREACH(client, &self->port.clients, link)
    if (!((const struct connection *)client->stream.owner)->is_parting)
        return true;
    return false;
}

void loop_make_room(struct loop *self)
{
    struct connection *most;
    while ((most = wire_port_find_surplus(&self->port, self->config.connection_bytes)) != NULL)
        close_for(self, most, TAKES_MOST ", and this one most");
}

/* Its input is dropped from now on, so that the client gets to the end of its write. Then it reads
 * the answers to the commands that were taken, and this error. */
static void cut_pipeline(struct loop *self, struct connection *connection)
{
    char why[160];
    snprintf(
        why, sizeof why,
        "pipelines whose answers are not read yet have at most %zu MiB together (--pipeline_mb)",
        self->config.pipeline_bytes >> 20);
    wire_writer_clear(&self->answer);
    resp_write_error(&(struct resp_answer){.out = &self->answer},
                     "LIMIT this command and all later ones were not run: %s", why);
    connection_answer(connection, wire_writer_span(&self->answer));
    connection_take_no_more(connection);
    loop_say_closed(self, connection, why);
}

void loop_close_stalled(struct loop *self)
{
    struct wire_port_client *client, *next;
    struct connection *most = NULL; /* of those that do not read, the one with most input */
    for (client = TAILQ_FIRST(&self->port.clients); client != NULL; client = next) {
        struct connection *connection = client->stream.owner;
        next = TAILQ_NEXT(client, link);
        if (connection->is_parting) {
            if (self->now - client->moved_at > PARTING_TIME)
                loop_close_connection(self, connection);
        } else if (wire_port_is_stalled(client, self->now, LOOP_UNREAD_TIME)) {
            close_for(self, connection, "it has read none of its answers for 30 seconds");
        } else if (connection->close_at != 0 && self->now >= connection->close_at) {
            close_for(self, connection,
                      "its EXEC failed, and it seems to wait for more answers, as phpredis does");
        } else if (connection_unread(connection) > 0) {
            loop_touch(self, connection); /* there may be room for its input again */
            if (self->now - client->moved_at > DEADLOCK_TIME && !connection->ends &&
                connection->ahead_bytes > (most == NULL ? 0 : most->ahead_bytes))
                most = connection;
        }
    }
    if (most != NULL && self->ahead_bytes >= self->config.pipeline_bytes)
        cut_pipeline(self, most);
}
