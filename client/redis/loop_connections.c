/* Accepts connections, writes their answers, holds them to their limits, and closes them. */
#include "client/redis/loop_inside.h"

#include <assert.h>
#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { ACCEPTS_MAX = 64 }; /* connections accepted at a time */
/* For what a client still sends after its last answer. */
#define PARTING_TIME (10 * WIRE_SECOND)

void loop_close_connection(struct loop *self, struct connection *connection)
{
    loop_abandon_jobs(self, connection);
    if (connection->is_touched)
        TAILQ_REMOVE(&self->touched, connection, touched);
    TAILQ_REMOVE(&self->all, connection, link);
    self->host->clients--;
    self->bytes -= connection->bytes;
    connection_free(&connection);
}

static void add_connection(struct loop *self, int file)
{
    static const char full[] = "-ERR max number of clients reached\r\n";
    if (self->host->clients >= self->host->clients_max) {
        ssize_t size = send(file, full, sizeof full - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
        (void)size;
        close(file);
        return;
    }
    struct connection *connection = connection_new(file, self->host, ++self->host->accepted);
    connection->events = EPOLLIN;
    connection->moved = connection->session.began = connection->session.now = self->now;
    self->host->clients++;
    TAILQ_INSERT_TAIL(&self->all, connection, link);
    loop_watch(self, file, connection);
}

void loop_listen_again(struct loop *self, bool yes)
{
    struct epoll_event event = {.events = yes ? EPOLLIN : 0, .data.ptr = self};
    for (size_t i = 0; i < self->config.listener_count; i++) {
        int failed = epoll_ctl(self->set, EPOLL_CTL_MOD, self->config.listeners[i], &event);
        assert(failed == 0);
    }
}

void loop_accept_connections(struct loop *self, int listener)
{
    for (int i = 0; i < ACCEPTS_MAX; i++) {
        int file = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (file < 0) {
            /* Nothing is left for another one: the system would tell of it on and on. */
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
                loop_listen_again(self, false);
            return;
        }
        add_connection(self, file);
    }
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

static void set_events(struct loop *self, struct connection *connection)
{
    bool takes = loop_is_open(connection) && !connection->is_waiting;
    bool listens = (takes || connection->is_parting) && !connection->is_over;
    uint32_t events =
        (listens ? EPOLLIN : 0u) | (connection_unread(connection) > 0 ? EPOLLOUT : 0u);
    if (events == connection->events)
        return;
    struct epoll_event event = {.events = events, .data.ptr = connection};
    int failed = epoll_ctl(self->set, EPOLL_CTL_MOD, connection->file, &event);
    assert(failed == 0);
    connection->events = events;
}

static void count_bytes(struct loop *self, struct connection *connection)
{
    size_t bytes = connection_count_bytes(connection);
    self->bytes += bytes - connection->bytes;
    connection->bytes = bytes;
    connection->session.memory =
        (struct session_memory){.in = connection->in.size,
                                .room = connection->in.capacity - connection->in.size,
                                .out = connection->out.capacity,
                                .all = bytes};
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

/* After anything became of it. */
static void look_after(struct loop *self, struct connection *connection)
{
    if (connection->pushed > LOOP_PUSHED_BYTES) {
        loop_say(self, "closed a connection with 32 MiB of notifications or invalidations unread");
        loop_close_connection(self, connection);
        return;
    }
    if (connection_unread(connection) == 0 && !connection->is_parting)
        connection->moved = self->now; /* there was nothing to read until now */
    loop_go_on_held(self, connection);
    if (connection->in.size > 0 || connection->is_over)
        loop_take_commands(self, connection);
    bool was_open = loop_is_open(connection);
    do {
        connection_collect(connection);
        if (!connection->is_parting && !connection_flush(connection, self->now)) {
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
    while (self->bytes > LOOP_BYTES_MAX) {
        struct connection *connection, *most = TAILQ_FIRST(&self->all);
        TAILQ_FOREACH(connection, &self->all, link)
        if (connection->bytes > most->bytes)
            most = connection;
        loop_close_connection(self, most);
    }
}

void loop_close_stalled(struct loop *self)
{
    struct connection *connection = TAILQ_FIRST(&self->all);
    while (connection != NULL) {
        struct connection *next = TAILQ_NEXT(connection, link);
        if (connection_unread(connection) > 0)
            connection_look(connection, self->now);
        wire_time patience = connection->is_parting ? PARTING_TIME : LOOP_UNREAD_TIME;
        if ((connection->is_parting || connection_unread(connection) > 0) &&
            self->now - connection->moved > patience)
            loop_close_connection(self, connection);
        connection = next;
    }
}
