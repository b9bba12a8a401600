#include "wire/net/http.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "wire/base/address.h"
#include "wire/cli/say.h"
#include "wire/net/own_name.h"

enum {
    CLIENTS_MAX = 16,     /* connections at a time; more wait in the kernel */
    REQUEST_BYTES = 4096, /* of a request's head; a longer one is refused */
};

#define CLIENT_LIFE (5 * WIRE_SECOND) /* then the connection is closed, whatever it waits for */

struct http_client {
    struct wire_port_client tcp; /* its `out` is empty while the request is not whole */
    wire_time deadline;          /* closed then */
    char request[REQUEST_BYTES]; /* its head so far */
    size_t size;                 /* bytes of it */
};

/* --- listening ------------------------------------------------------------------------------- */

void wire_http_open(struct wire_http *self, const char *flag, const char *address)
{
    char host[WIRE_ADDRESS_TEXT_MAX];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE}, *found = NULL;
    snprintf(host, sizeof host, "%s", address);
    char *port = strrchr(host, ':');
    *port++ = '\0';
    char *name = host[0] == '[' ? host + 1 : host;
    name[strcspn(name, "]")] = '\0';
    wire_own_name_await(flag, address);
    int code = getaddrinfo(name, port, &hints, &found);
    if (code != 0)
        wire_say_die(WIRE_EXIT_ADDRESS, "%s %s: %s", flag, address, gai_strerror(code));
    int one = 1;
    int file = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool listens = file >= 0 && setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) == 0 &&
                   bind(file, found->ai_addr, found->ai_addrlen) == 0 && listen(file, 64) == 0 &&
                   wire_port_open(&self->port, &file, 1);
    if (!listens)
        wire_say_die(WIRE_EXIT_ADDRESS, "%s %s: cannot listen there: %s", flag, address,
                     strerror(errno));
    freeaddrinfo(found);
}

static void admit(void *http, int file, wire_time now)
{
    struct wire_http *self = http;
    struct http_client *client = wire_calloc(1, sizeof *client);
    client->deadline = now + CLIENT_LIFE;
    if (!wire_port_add(&self->port, &client->tcp, client, file, now))
        free(client);
    wire_port_listen(&self->port, self->port.count < CLIENTS_MAX);
}

static void close_client(struct wire_http *self, struct http_client *client)
{
    wire_port_remove(&self->port, &client->tcp);
    free(client);
}

/* All clients live equally long, so the oldest one is the first to go. */
static void close_overdue(struct wire_http *self, wire_time now)
{
    while (self->port.count > 0) {
        struct http_client *oldest = TAILQ_FIRST(&self->port.clients)->stream.owner;
        if (now < oldest->deadline)
            return;
        close_client(self, oldest);
    }
}

/* --- a client -------------------------------------------------------------------------------- */

static void add_answer(struct http_client *client, const char *status, struct span body)
{
    char head[256];
    snprintf(head, sizeof head,
             "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
             "Content-Length: %zu\r\nConnection: close\r\n\r\n",
             status, body.size);
    wire_write_raw(&client->tcp.stream.out, span_text(head));
    wire_write_raw(&client->tcp.stream.out, body);
}

static void answer(const struct wire_http *self, struct http_client *client)
{
    static const char method[] = "GET ";
    if (strncmp(client->request, method, strlen(method)) != 0) {
        add_answer(client, "405 Method Not Allowed", span_text("only GET\n"));
        return;
    }
    struct wire_writer body = {0};
    char *path = client->request + strlen(method);
    path[strcspn(path, " ?")] = '\0';
    const char *status = self->get(self->context, path, &body);
    add_answer(client, status, wire_writer_span(&body));
    wire_writer_free(&body);
}

/* Returns false if the client is gone. */
static bool read_request(const struct wire_http *self, struct http_client *client)
{
    size_t room = sizeof client->request - 1 - client->size;
    ssize_t got = read(client->tcp.stream.descriptor, client->request + client->size, room);
    if (got <= 0)
        return got < 0 && (errno == EAGAIN || errno == EINTR);
    client->size += (size_t)got;
    client->request[client->size] = '\0';
    if (strstr(client->request, "\r\n\r\n") != NULL)
        answer(self, client);
    else if (client->size == sizeof client->request - 1)
        add_answer(client, "431 Request Header Fields Too Large", span_text("too long\n"));
    return true;
}

/* Returns false if the client has its answer, or is gone. */
static bool serve(const struct wire_http *self, struct http_client *client)
{
    struct wire_stream *stream = &client->tcp.stream;
    if (stream->out.size == 0 && !read_request(self, client))
        return false;
    if (stream->out.size == 0)
        return true;
    wire_stream_await(stream, EPOLLOUT);
    return wire_stream_send(stream, 0) && wire_stream_unsent(stream) > 0;
}

/* --- the loop -------------------------------------------------------------------------------- */

void wire_http_serve(struct wire_http *self, int timeout_ms)
{
    struct epoll_event events[CLIENTS_MAX + 1];
    int count = epoll_wait(self->port.set, events, CLIENTS_MAX + 1, timeout_ms);
    bool has_files = true;
    for (int i = 0; i < count; i++) {
        if (events[i].data.ptr == &self->port)
            has_files = wire_port_accept(&self->port, admit, self, self->clock());
        else if (!serve(self, events[i].data.ptr))
            close_client(self, events[i].data.ptr);
    }
    close_overdue(self, self->clock());
    wire_port_listen(&self->port, has_files && self->port.count < CLIENTS_MAX);
}

void wire_http_close(struct wire_http *self)
{
    close_overdue(self, WIRE_NEVER);
    wire_port_close(&self->port);
}
