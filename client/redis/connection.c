#include "client/redis/connection.h"

#include <assert.h>
#include <errno.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    READ_BYTES = 64 * 1024, /* at a time, so that every connection has its turn */
    UNACKED_MS = 60000,     /* sent and not acknowledged: the client is gone; one that only does not
                               read is looked at by the loop */
    IDLE_S = 60,            /* nothing came for so long: the kernel asks whether it is there */
    KEPT_BYTES = 16 * 1024, /* room that an empty buffer keeps */
    AHEAD_BYTES =
        1024 * 1024, /* of answers that are put together before the client has read them */
};

/* As Redis shows them: 127.0.0.1:5000 or [::1]:5000. `get`: getpeername or getsockname. */
static void name_address(int file, int (*get)(int, struct sockaddr *, socklen_t *),
                         char text[SESSION_ADDRESS_BYTES])
{
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof address;
    char host[INET6_ADDRSTRLEN] = "?", port[8] = "0";
    if (get(file, (struct sockaddr *)&address, &size) == 0)
        getnameinfo((struct sockaddr *)&address, size, host, sizeof host, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV);
    snprintf(text, SESSION_ADDRESS_BYTES, address.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host,
             port);
}

static void set_option(int file, int level, int option, int value)
{
    setsockopt(file, level, option, &value, sizeof value); /* without it things go on, worse */
}

struct connection *connection_new(int file, const struct host *host, uint64_t number)
{
    struct connection *self = wire_calloc(1, sizeof *self);
    self->file = file;
    set_option(file, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(file, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(file, IPPROTO_TCP, TCP_KEEPIDLE, IDLE_S);
    set_option(file, IPPROTO_TCP, TCP_USER_TIMEOUT, UNACKED_MS);
    session_begin(&self->session, host, number);
    name_address(file, getpeername, self->session.address);
    name_address(file, getsockname, self->session.own_address);
    self->reader.is_stranger = !self->session.is_known;
    TAILQ_INIT(&self->jobs);
    return self;
}

void connection_free(struct connection **self_p)
{
    struct connection *self = *self_p;
    *self_p = NULL;
    assert(TAILQ_EMPTY(&self->jobs));
    close(self->file);
    session_end(&self->session);
    resp_reader_free(&self->reader);
    wire_writer_free(&self->in);
    wire_writer_free(&self->out);
    free(self);
}

static void empty(struct wire_writer *buffer)
{
    if (buffer->capacity > KEPT_BYTES)
        wire_writer_free(buffer);
    wire_writer_clear(buffer);
}

void connection_fill(struct connection *self)
{
    uint8_t bytes[READ_BYTES];
    ssize_t size = recv(self->file, bytes, sizeof bytes, MSG_DONTWAIT);
    if (size > 0 && !self->is_parting)
        wire_write_raw(&self->in, span_of(bytes, (size_t)size));
    self->is_over = size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR);
}

void connection_part(struct connection *self)
{
    shutdown(self->file, SHUT_WR);
    wire_writer_free(&self->in);
    self->is_parting = true;
}

void connection_keep(struct connection *self, struct span rest)
{
    if (rest.size == 0) {
        empty(&self->in);
        return;
    }
    if (rest.size < self->in.size)
        memmove(self->in.data, rest.data, rest.size);
    self->in.size = rest.size;
}

void connection_look(struct connection *self, wire_time now)
{
    int before = self->unsent;
    if (ioctl(self->file, SIOCOUTQ, &self->unsent) == 0 && self->unsent < before)
        self->moved = now;
}

bool connection_flush(struct connection *self, wire_time now)
{
    size_t left;
    while ((left = connection_unread(self)) > 0) {
        ssize_t size =
            send(self->file, self->out.data + self->out_begin, left, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (size < 0 && errno == EINTR)
            continue;
        if (size < 0) {
            wire_writer_drop(&self->out, &self->out_begin, KEPT_BYTES);
            return errno == EAGAIN;
        }
        self->out_begin += (size_t)size;
        self->moved = now;
    }
    self->moved = now;
    self->out_begin = 0;
    empty(&self->out);
    return true;
}

/* The last job, or a new one, so that it is done and has that `redirect`. */
static struct job *last_done(struct connection *self, uint64_t redirect)
{
    struct job *last = TAILQ_LAST(&self->jobs, job_queue);
    if (last == NULL || last->work != NULL || last->redirect != redirect) {
        last = wire_calloc(1, sizeof *last);
        last->connection = self;
        last->redirect = redirect;
        TAILQ_INSERT_TAIL(&self->jobs, last, link);
        self->job_count++;
    }
    return last;
}

void connection_answer(struct connection *self, struct span answer)
{
    wire_write_raw(TAILQ_EMPTY(&self->jobs) ? &self->out : &last_done(self, 0)->answer, answer);
}

struct wire_writer *connection_redirect(struct connection *self, uint64_t target)
{
    return &last_done(self, target)->answer;
}

struct wire_writer *connection_place_of(struct job *job)
{
    bool is_first = job->connection != NULL && job == TAILQ_FIRST(&job->connection->jobs);
    return is_first ? &job->connection->out : &job->answer;
}

void connection_drop_first(struct connection *self)
{
    struct job *job = TAILQ_FIRST(&self->jobs);
    wire_writer_free(&job->answer);
    TAILQ_REMOVE(&self->jobs, job, link);
    self->job_count--;
    free(job);
}

void connection_collect(struct connection *self)
{
    while (connection_has_answer(self) && TAILQ_FIRST(&self->jobs)->redirect == 0 &&
           connection_unread(self) < AHEAD_BYTES) {
        wire_write_raw(&self->out, wire_writer_span(&TAILQ_FIRST(&self->jobs)->answer));
        connection_drop_first(self);
    }
}

size_t connection_count_backlog(const struct connection *self)
{
    const struct job *job;
    size_t bytes = connection_unread(self);
    TAILQ_FOREACH(job, &self->jobs, link)
    bytes += job->answer.size;
    return bytes;
}

size_t connection_count_bytes(const struct connection *self)
{
    const struct job *job;
    size_t bytes = sizeof *self + self->in.capacity + self->out.capacity +
                   self->session.kept_bytes + self->reader.room * sizeof *self->reader.places +
                   self->reader.line.capacity + self->session.subscriber.channels.bytes +
                   self->session.subscriber.patterns.bytes + self->session.tracker.prefixes.bytes;
    TAILQ_FOREACH(job, &self->jobs, link)
    bytes += sizeof *job + job->answer.capacity + (job->work == NULL ? 0 : work_bytes(job->work));
    return bytes;
}
