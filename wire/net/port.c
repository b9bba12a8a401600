#include "wire/net/port.h"

#include <assert.h>
#include <errno.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { ACCEPTS_MAX = 64 }; /* from one listener at a time, so that clients have their turn */

/* --- listening -------------------------------------------------------------------------------- */

static bool set_listeners(struct wire_port *self, int operation, bool listens)
{
    struct epoll_event event = {.events = listens ? EPOLLIN : 0, .data.ptr = self};
    self->listens = listens;
    for (size_t i = 0; i < self->listener_count; i++)
        if (epoll_ctl(self->set, operation, self->listeners[i], &event) != 0)
            return false;
    return true;
}

bool wire_port_open(struct wire_port *self, const int *listeners, size_t count)
{
    assert(count <= WIRE_PORT_LISTENERS_MAX);
    *self = (struct wire_port){.set = epoll_create1(EPOLL_CLOEXEC), .listener_count = count};
    memcpy(self->listeners, listeners, count * sizeof *listeners);
    TAILQ_INIT(&self->clients);
    if (self->set >= 0 && set_listeners(self, EPOLL_CTL_ADD, true))
        return true;
    int error = errno;
    wire_port_close(self);
    errno = error;
    return false;
}

void wire_port_close(struct wire_port *self)
{
    assert(self->count == 0);
    for (size_t i = 0; i < self->listener_count; i++)
        close(self->listeners[i]);
    if (self->set >= 0)
        close(self->set);
}

/* The listeners stay in the set: putting them there again could fail for want of memory. */
void wire_port_listen(struct wire_port *self, bool yes)
{
    bool is_set = self->listens == yes || set_listeners(self, EPOLL_CTL_MOD, yes);
    assert(is_set);
}

bool wire_port_accept(struct wire_port *self, void (*admit)(void *server, int file, wire_time now),
                      void *server, wire_time now)
{
    for (size_t i = 0; i < self->listener_count; i++) {
        for (int k = 0; k < ACCEPTS_MAX && self->listens; k++) {
            int file = accept4(self->listeners[i], NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
            if (file >= 0) {
                admit(server, file, now);
            } else if (errno == EAGAIN) {
                break;
            } else if (wire_stream_is_shortage(errno)) {
                wire_port_listen(self, false); /* else epoll would report it again and again */
                return false;
            }
        }
    }
    return true;
}

/* --- clients ---------------------------------------------------------------------------------- */

bool wire_port_add(struct wire_port *self, struct wire_port_client *client, void *owner, int file,
                   wire_time now)
{
    int one = 1;
    *client = (struct wire_port_client){.moved_at = now};
    if (!wire_stream_adopt(&client->stream, self->set, owner, file, EPOLLIN))
        return false;
    setsockopt(file, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one); /* only for speed */
    TAILQ_INSERT_TAIL(&self->clients, client, link);
    self->count++;
    return true;
}

void wire_port_remove(struct wire_port *self, struct wire_port_client *client)
{
    wire_port_charge(self, client, 0);
    TAILQ_REMOVE(&self->clients, client, link);
    self->count--;
    wire_stream_release(&client->stream);
}

bool wire_port_flush(struct wire_port_client *client, wire_time now)
{
    struct wire_stream *stream = &client->stream;
    size_t before = wire_stream_unsent(stream);
    if (!wire_stream_send(stream, WIRE_PORT_KEPT_BYTES))
        return false;
    size_t left = wire_stream_unsent(stream);
    if (left < before || !wire_stream_wants_room(stream))
        client->moved_at = now;
    if (left > 0)
        wire_writer_drop(&stream->out, &stream->out_sent, WIRE_PORT_KEPT_BYTES);
    return true;
}

/* A large socket buffer reports room only long after a slow client began to read. So this asks the
 * kernel whether it holds less than at the last look. */
bool wire_port_is_stalled(struct wire_port_client *client, wire_time now, wire_time patience)
{
    int before = client->held;
    if (wire_stream_unsent(&client->stream) == 0)
        return false;
    if (ioctl(client->stream.descriptor, SIOCOUTQ, &client->held) == 0 && client->held < before)
        client->moved_at = now;
    return now - client->moved_at > patience;
}

void *wire_port_find_surplus(const struct wire_port *self, uint64_t bytes_max)
{
    const struct wire_port_client *most = TAILQ_FIRST(&self->clients);
    if (self->bytes <= bytes_max)
        return NULL;
    for (const struct wire_port_client *one = most; one != NULL; one = TAILQ_NEXT(one, link))
        if (one->bytes > most->bytes)
            most = one;
    assert(most != NULL);
    return most->stream.owner;
}

void wire_port_name(int file, int (*get)(int, struct sockaddr *, socklen_t *), char *text,
                    size_t size)
{
    struct sockaddr_storage name = {0};
    socklen_t name_size = sizeof name;
    char host[INET6_ADDRSTRLEN + IF_NAMESIZE] = "?", port[8] = "0";
    if (get(file, (struct sockaddr *)&name, &name_size) == 0)
        getnameinfo((struct sockaddr *)&name, name_size, host, sizeof host, port, sizeof port,
                    NI_NUMERICHOST | NI_NUMERICSERV);
    snprintf(text, size, name.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
}
