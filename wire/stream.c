#include "wire/stream.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "wire/limits.h"

enum {
    IN_BYTES = 16 * 1024, /* room to receive at first; it grows to hold the largest message */
    IN_BYTES_MAX = 2 * WIRE_FRAME_BYTES_MAX,
    KEPT_BYTES = 1024 * 1024, /* a larger room is given back once it is empty */
};

static void set_events(struct wire_stream *self, int operation, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = self->owner};
    int failed = epoll_ctl(self->epoll, operation, self->descriptor, &event);
    assert(!failed);
}

static void want_room(struct wire_stream *self, bool wanted)
{
    if (self->wants_room == wanted)
        return;
    self->wants_room = wanted;
    set_events(self, EPOLL_CTL_MOD, wanted ? EPOLLIN | EPOLLOUT : EPOLLIN);
}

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

bool wire_stream_open(struct wire_stream *self, int epoll, void *owner,
                      const struct wire_ends *ends)
{
    int descriptor = wire_stream_connect(ends);
    if (descriptor < 0)
        return false;
    *self = (struct wire_stream){.descriptor = descriptor, .epoll = epoll, .owner = owner};
    self->wants_room = true;
    set_events(self, EPOLL_CTL_ADD, EPOLLIN | EPOLLOUT);
    return true;
}

static void set_option(int descriptor, int level, int option, int value)
{
    setsockopt(descriptor, level, option, &value, sizeof value); /* without it things go on, worse */
}

void wire_stream_watch(int descriptor, int idle_s, int probes, int unacked_ms)
{
    set_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, idle_s);
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, idle_s);
    set_option(descriptor, IPPROTO_TCP, TCP_KEEPCNT, probes);
    set_option(descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, unacked_ms);
}

void wire_stream_close(struct wire_stream *self)
{
    if (!wire_stream_is_open(self))
        return;
    /* A child process may have it, too: it would stay connected, and in the set. */
    epoll_ctl(self->epoll, EPOLL_CTL_DEL, self->descriptor, NULL);
    shutdown(self->descriptor, SHUT_RDWR);
    close(self->descriptor);
    wire_writer_free(&self->out);
    wire_writer_free(&self->in);
    *self = (struct wire_stream){.descriptor = -1};
}

/* --- sending --------------------------------------------------------------------------------- */

bool wire_stream_flush(struct wire_stream *self)
{
    while (self->out_sent < self->out.size) {
        ssize_t sent = send(self->descriptor, self->out.data + self->out_sent,
                            self->out.size - self->out_sent, MSG_NOSIGNAL);
        if (sent >= 0) {
            self->out_sent += (size_t)sent;
        } else if (errno == EAGAIN || errno == EINPROGRESS || errno == ENOTCONN) {
            want_room(self, true);
            return true;
        } else if (errno != EINTR) {
            return false;
        }
    }
    if (self->out.capacity > KEPT_BYTES)
        wire_writer_free(&self->out);
    wire_writer_clear(&self->out);
    self->out_sent = 0;
    want_room(self, false);
    return true;
}

/* --- receiving ------------------------------------------------------------------------------- */

/* Room behind what is not read yet, which moves to the front. */
static bool make_room(struct wire_stream *self)
{
    struct wire_writer *in = &self->in;
    in->size -= self->in_read;
    if (self->in_read > 0 && in->size > 0)
        memmove(in->data, in->data + self->in_read, in->size);
    self->in_read = 0;
    if (in->size == 0 && in->capacity > KEPT_BYTES)
        wire_writer_free(in);
    if (in->size < in->capacity)
        return true;
    size_t capacity = in->capacity == 0 ? IN_BYTES : in->capacity * 2;
    if (capacity > IN_BYTES_MAX)
        return false;
    in->data = wire_realloc(in->data, capacity);
    in->capacity = capacity;
    return true;
}

bool wire_stream_fill(struct wire_stream *self)
{
    if (!make_room(self))
        return false;
    struct wire_writer *in = &self->in;
    ssize_t received;
    do {
        received = recv(self->descriptor, in->data + in->size, in->capacity - in->size, 0);
    } while (received < 0 && errno == EINTR);
    if (received < 0)
        return errno == EAGAIN;
    in->size += (size_t)received;
    return received > 0;
}
