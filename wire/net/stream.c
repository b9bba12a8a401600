#include "wire/net/stream.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "wire/base/limits.h"

enum {
    IN_BYTES = 16 * 1024, /* room to receive at first; it grows to hold the largest message */
    IN_BYTES_MAX = 2 * WIRE_FRAME_BYTES_MAX,
    KEPT_BYTES = 1024 * 1024, /* a larger room is given back once it is empty */
    MOVING_MS = 500,          /* TCP resends a lost packet sooner */
};

/* The port is chosen with the connection, or few connections would take all ports. */
static bool come_from(int descriptor, const struct wire_ends *ends)
{
    int one = 1;
    return ends->from_size == 0 ||
           (setsockopt(descriptor, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &one, sizeof one) == 0 &&
            bind(descriptor, (const struct sockaddr *)&ends->from, ends->from_size) == 0);
}

int wire_stream_connect(const struct wire_ends *ends)
{
    int one = 1;
    int descriptor = socket(ends->to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0)
        return -1;
    if (setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one) != 0 ||
        !come_from(descriptor, ends) ||
        (connect(descriptor, (const struct sockaddr *)&ends->to, ends->to_size) != 0 &&
         errno != EINPROGRESS)) {
        int why = errno;
        close(descriptor);
        errno = why;
        return -1;
    }
    return descriptor;
}

int wire_stream_outcome(int descriptor, int timeout_ms)
{
    int error = 0;
    socklen_t size = sizeof error;
    struct pollfd wait = {.fd = descriptor, .events = POLLOUT};
    if (poll(&wait, 1, timeout_ms) != 1)
        return EINPROGRESS;
    return getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

bool wire_stream_is_shortage(int error)
{
    return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}

bool wire_stream_adopt(struct wire_stream *self, int epoll, void *owner, int descriptor, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = owner};
    *self = (struct wire_stream){.descriptor = descriptor, .epoll = epoll, .owner = owner, .events = events};
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, descriptor, &event) == 0)
        return true;
    int why = errno;
    wire_stream_release(self);
    errno = why;
    return false;
}

bool wire_stream_open(struct wire_stream *self, int epoll, void *owner,
                      const struct wire_ends *ends)
{
    int descriptor = wire_stream_connect(ends);
    return descriptor >= 0 && wire_stream_adopt(self, epoll, owner, descriptor, EPOLLIN | EPOLLOUT);
}

void wire_stream_await(struct wire_stream *self, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = self->owner};
    if (self->events == events || !wire_stream_is_open(self))
        return;
    int failed = epoll_ctl(self->epoll, EPOLL_CTL_MOD, self->descriptor, &event);
    assert(!failed);
    self->events = events;
}

static void set_option(int descriptor, int level, int option, int value)
{
    setsockopt(descriptor, level, option, &value, sizeof value); /* without it things go on, worse */
}

void wire_stream_watch(int descriptor, int idle_s, int probes, int unacked_ms)
{
    set_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, idle_s);
    set_option(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, unacked_ms);
    if (probes == 0)
        return;
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, idle_s);
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPCNT, probes);
}

bool wire_stream_is_moving(const struct wire_stream *self)
{
    struct tcp_info info;
    socklen_t size = sizeof info;
    int backlog;
    if (getsockopt(self->descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || ioctl(self->descriptor, TIOCOUTQ, &backlog) != 0)
        return false;
    bool sends = backlog >= IN_BYTES && info.tcpi_unacked > 0 && info.tcpi_last_ack_recv < MOVING_MS;
    return sends || (wire_stream_rest(self).size > 0 && info.tcpi_last_data_recv < MOVING_MS);
}

void wire_stream_release(struct wire_stream *self)
{
    if (!wire_stream_is_open(self))
        return;
    /* A child process may have it, too: it would stay in the set. */
    epoll_ctl(self->epoll, EPOLL_CTL_DEL, self->descriptor, NULL);
    close(self->descriptor);
    wire_writer_free(&self->out);
    wire_writer_free(&self->in);
    *self = (struct wire_stream){.descriptor = -1};
}

void wire_stream_close(struct wire_stream *self)
{
    if (wire_stream_is_open(self))
        shutdown(self->descriptor, SHUT_RDWR);
    wire_stream_release(self);
}

/* --- sending --------------------------------------------------------------------------------- */

bool wire_stream_send(struct wire_stream *self, size_t kept_bytes)
{
    size_t size = wire_stream_unsent(self);
    if (size > 0) {
        ssize_t sent;
        do {
            sent = send(self->descriptor, self->out.data + self->out_sent, size, MSG_DONTWAIT | MSG_NOSIGNAL);
        } while (sent < 0 && errno == EINTR);
        if (sent < 0) /* the last two: it is still connecting */
            return errno == EAGAIN || errno == EINPROGRESS || errno == ENOTCONN;
        self->out_sent += (size_t)sent;
        if ((size_t)sent < size) /* it takes no more now */
            return true;
    }
    if (self->out.capacity > kept_bytes)
        wire_writer_free(&self->out);
    self->out.size = self->out_sent = 0;
    return true;
}

bool wire_stream_flush(struct wire_stream *self)
{
    if (!wire_stream_send(self, KEPT_BYTES))
        return false;
    wire_stream_await(self, wire_stream_unsent(self) > 0 ? EPOLLIN | EPOLLOUT : EPOLLIN);
    return true;
}

void wire_stream_forget(struct wire_stream *self)
{
    wire_writer_free(&self->out);
    self->out_sent = 0;
}

/* --- receiving ------------------------------------------------------------------------------- */

/* Moves what is not read yet to the front. */
static void drop_taken(struct wire_stream *self)
{
    struct wire_writer *in = &self->in;
    in->size -= self->in_read;
    if (self->in_read > 0 && in->size > 0)
        memmove(in->data, in->data + self->in_read, in->size);
    self->in_read = 0;
}

static void set_room(struct wire_writer *in, size_t capacity)
{
    in->data = wire_realloc(in->data, capacity);
    in->capacity = capacity;
}

enum wire_intake wire_stream_receive(struct wire_stream *self, size_t first_bytes, size_t free_bytes, size_t bytes_max)
{
    struct wire_writer *in = &self->in;
    drop_taken(self);
    if (in->capacity - in->size < free_bytes)
        set_room(in, in->capacity == 0 ? first_bytes : 2 * in->capacity);
    size_t room = in->capacity - in->size;
    ssize_t received;
    do {
        received = recv(self->descriptor, in->data + in->size, room < bytes_max ? room : bytes_max, MSG_DONTWAIT);
    } while (received < 0 && errno == EINTR);
    if (received < 0)
        return errno == EAGAIN ? WIRE_INTAKE_ALIVE : WIRE_INTAKE_BROKEN;
    in->size += (size_t)received;
    return received > 0 ? WIRE_INTAKE_ALIVE : WIRE_INTAKE_ENDED;
}

bool wire_stream_fill(struct wire_stream *self)
{
    struct wire_writer *in = &self->in;
    drop_taken(self);
    if (in->size == 0 && in->capacity > KEPT_BYTES)
        wire_writer_free(in);
    if (in->size == in->capacity && 2 * in->capacity > IN_BYTES_MAX)
        return false;
    self->has_ended = wire_stream_receive(self, IN_BYTES, 1, SIZE_MAX) != WIRE_INTAKE_ALIVE;
    return !self->has_ended;
}

void wire_stream_shrink(struct wire_stream *self, size_t kept_bytes)
{
    size_t size = wire_stream_untaken(self);
    if (self->in.capacity <= kept_bytes || size > self->in.capacity / 4)
        return;
    drop_taken(self);
    set_room(&self->in, 2 * size > kept_bytes ? 2 * size : kept_bytes);
}
