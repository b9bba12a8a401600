/* Admits connections, writes their answers, holds them to their limits, and closes them. */
#include "client/redis/loop_inside.h"

#include <unistd.h>

/* For what a client still sends after its last answer. */
#define PARTING_TIME (10 * WIRE_SECOND)

void loop_close_connection(struct loop *self, struct connection *connection)
{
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
        return;
    }
    self->host->accepted++;
    if (connection_new(&self->port, file, self->host, now) != NULL)
        self->host->clients++;
}

void loop_wake_connection(struct loop *self, struct connection *connection, uint32_t events)
{
    if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
        loop_close_connection(self, connection);
        return;
    }
    if ((events & EPOLLIN) != 0)
        connection_fill(connection);
    loop_touch(self, connection);
}

static void set_events(struct connection *connection)
{
    bool takes = loop_is_open(connection) && !connection->is_waiting;
    bool listens = (takes || connection->is_parting) && !connection->is_over;
    wire_stream_await(&connection->tcp.stream,
                      (listens ? EPOLLIN : 0u) |
                          (connection_unread(connection) > 0 ? EPOLLOUT : 0u));
}

static void count_bytes(struct loop *self, struct connection *connection)
{
    const struct wire_stream *stream = &connection->tcp.stream;
    wire_port_charge(&self->port, &connection->tcp, connection_count_bytes(connection));
    connection->session.memory =
        (struct session_memory){.in = stream->in.size,
                                .room = stream->in.capacity - stream->in.size,
                                .out = stream->out.capacity,
                                .all = connection->tcp.bytes};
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
    set_events(connection);
    count_bytes(self, connection);
}

static void forget_read_messages(struct connection *connection)
{
    size_t backlog = connection->pushed == 0 ? 0 : connection_count_backlog(connection);
    if (backlog < connection->pushed)
        connection->pushed = backlog;
}

/* After anything became of it. */
static void look_after(struct loop *self, struct connection *connection)
{
    if (connection->pushed > LOOP_PUSHED_BYTES) {
        loop_say(self, "closed a connection with 32 MiB of notifications or invalidations unread");
        loop_close_connection(self, connection);
        return;
    }
    loop_go_on_held(self, connection);
    if (connection->tcp.stream.in.size > 0 || connection->is_over)
        loop_take_commands(self, connection);
    bool was_open = loop_is_open(connection);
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
    set_events(connection);
    count_bytes(self, connection);
    bool may_go_on = connection->is_waiting
                         ? TAILQ_EMPTY(&connection->jobs) && connection->awaits_until == 0
                         : !was_open && loop_is_open(connection);
    const struct job *first = TAILQ_FIRST(&connection->jobs);
    if (may_go_on || (first != NULL && first->is_late))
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

void loop_make_room(struct loop *self)
{
    struct connection *most;
    while ((most = wire_port_find_surplus(&self->port, LOOP_BYTES_MAX)) != NULL)
        loop_close_connection(self, most);
}

void loop_close_stalled(struct loop *self)
{
    struct wire_port_client *client, *next;
    for (client = TAILQ_FIRST(&self->port.clients); client != NULL; client = next) {
        struct connection *connection = client->stream.owner;
        next = TAILQ_NEXT(client, link);
        if (connection->is_parting ? self->now - client->moved_at > PARTING_TIME
                                   : wire_port_is_stalled(client, self->now, LOOP_UNREAD_TIME))
            loop_close_connection(self, connection);
    }
}
