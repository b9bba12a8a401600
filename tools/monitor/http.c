/* --prometheus: metrics over HTTP/1.1, answers to GET /metrics and nothing else.
 *
 * Pictures come from a poller at intervals; a scrape gets the newest one at once, so that a dead
 * node never holds a scrape up. At most CLIENTS_MAX connections, each for at most CLIENT_LIFE and
 * with a request of at most REQUEST_BYTES; one answer a connection, then it is closed. One thread.
 */
#include "tools/monitor/live.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/net/link.h"
#include "tools/monitor/poller.h"
#include "tools/monitor/trouble.h"
#include "tools/monitor/view/render.h"
#include "wire/net/port.h"
#include "wire/cli/say.h"

enum {
    CLIENTS_MAX = 16,     /* connections at a time; more wait in the kernel */
    REQUEST_BYTES = 4096, /* of a request's head; a longer one is refused */
    WAIT_MS = 200,        /* between looks at whether it is ended and whether a picture came */
};

#define CLIENT_LIFE (5 * WIRE_SECOND) /* then the connection is closed, whatever it waits for */

struct http_client {
    struct wire_port_client tcp; /* its `out` is empty while the request is not whole */
    wire_time deadline;          /* closed then */
    char request[REQUEST_BYTES]; /* its head so far */
    size_t size;                 /* bytes of it */
};

struct http {
    struct wire_port port;   /* all clients */
    struct picture *picture; /* the newest; NULL: none yet */
};

/* --- listening ----------------------------------------------------------------------------------
 */

/* Ends the process with a line if it cannot be. */
static void listen_at(struct wire_port *to, const char *address)
{
    char host[WIRE_ADDRESS_TEXT_MAX];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE}, *found = NULL;
    snprintf(host, sizeof host, "%s", address);
    char *port = strrchr(host, ':');
    *port++ = '\0';
    char *name = host[0] == '[' ? host + 1 : host;
    name[strcspn(name, "]")] = '\0';
    int code = getaddrinfo(name, port, &hints, &found);
    if (code != 0)
        wire_say_die(WIRE_EXIT_ADDRESS, "--prometheus %s: %s", address, gai_strerror(code));
    int one = 1;
    int self = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool listens = self >= 0 && setsockopt(self, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) == 0 &&
                   bind(self, found->ai_addr, found->ai_addrlen) == 0 && listen(self, 64) == 0 &&
                   wire_port_open(to, &self, 1);
    if (!listens)
        wire_say_die(WIRE_EXIT_ADDRESS, "--prometheus %s: cannot listen there: %s", address,
                     strerror(errno));
    freeaddrinfo(found);
}

static void admit(void *http, int file, wire_time now)
{
    struct http *self = http;
    struct http_client *client = wire_calloc(1, sizeof *client);
    client->deadline = now + CLIENT_LIFE;
    if (!wire_port_add(&self->port, &client->tcp, client, file, now))
        free(client);
    wire_port_listen(&self->port, self->port.count < CLIENTS_MAX);
}

static void close_client(struct http *self, struct http_client *client)
{
    wire_port_remove(&self->port, &client->tcp);
    free(client);
}

/* All clients live equally long, so the oldest one is the first to go. */
static void close_overdue(struct http *self, wire_time now)
{
    while (self->port.count > 0) {
        struct http_client *oldest = TAILQ_FIRST(&self->port.clients)->stream.owner;
        if (now < oldest->deadline)
            return;
        close_client(self, oldest);
    }
}

/* --- a client -----------------------------------------------------------------------------------
 */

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

static void answer(const struct http *self, struct http_client *client)
{
    static const char path[] = "GET /metrics";
    struct wire_writer body = {0};
    char after = client->request[sizeof path - 1];
    if (strncmp(client->request, "GET ", 4) != 0) {
        add_answer(client, "405 Method Not Allowed", span_text("only GET\n"));
    } else if (strncmp(client->request, path, sizeof path - 1) != 0 ||
               (after != ' ' && after != '?')) {
        add_answer(client, "404 Not Found", span_text("only /metrics\n"));
    } else if (self->picture == NULL) {
        add_answer(client, "503 Service Unavailable", span_text("no answer from the cluster yet; try again\n"));
    } else {
        render_metrics(self->picture, &body);
        add_answer(client, "200 OK", wire_writer_span(&body));
    }
    wire_writer_free(&body);
}

/* False: the client is gone. */
static bool read_request(const struct http *self, struct http_client *client)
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

/* False: the client has its answer, or is gone. */
static bool serve(const struct http *self, struct http_client *client)
{
    struct wire_stream *stream = &client->tcp.stream;
    if (stream->out.size == 0 && !read_request(self, client))
        return false;
    if (stream->out.size == 0)
        return true;
    wire_stream_await(stream, EPOLLOUT);
    return wire_stream_send(stream, 0) && wire_stream_unsent(stream) > 0;
}

/* --- the loop -----------------------------------------------------------------------------------
 */

static void serve_all(struct http *self)
{
    struct epoll_event events[CLIENTS_MAX + 1];
    int count = epoll_wait(self->port.set, events, CLIENTS_MAX + 1, WAIT_MS);
    bool has_files = true;
    for (int i = 0; i < count; i++) {
        if (events[i].data.ptr == &self->port)
            has_files = wire_port_accept(&self->port, admit, self, client_clock());
        else if (!serve(self, events[i].data.ptr))
            close_client(self, events[i].data.ptr);
    }
    close_overdue(self, client_clock());
    wire_port_listen(&self->port, has_files && self->port.count < CLIENTS_MAX);
}

/* Returns what keeps the monitor from seeing the cluster, or "". */
static const char *obstacle_of(const struct picture *picture)
{
    bool has_one = picture != NULL && !picture->healthy && picture->troubles[0].kind <= TROUBLE_OTHER_CLUSTER;
    return has_one ? picture->reason : "";
}

/* Such a problem is the monitor's own, so its log has it, too. */
static void log_obstacle(const struct picture *before, const struct picture *now)
{
    if (strcmp(obstacle_of(before), obstacle_of(now)) == 0)
        return;
    if (obstacle_of(now)[0] == '\0')
        wire_say("sees the cluster now");
    else
        wire_warn("%s; %s", now->reason, trouble_remedy(now->troubles[0].kind));
}

int live_prometheus(const struct live_settings *settings, const char *address)
{
    struct http *self = wire_calloc(1, sizeof *self);
    listen_at(&self->port, address);
    zactor_t *poller = poller_new(&settings->targets, settings->interval_ms);
    wire_say("metrics at http://%s/metrics", address);
    while (!live_is_ended()) {
        struct poller_news news;
        while (poller_take(poller, &news)) {
            log_obstacle(self->picture, news.picture);
            picture_free(&self->picture);
            self->picture = news.picture;
        }
        serve_all(self);
    }
    poller_destroy(&poller);
    close_overdue(self, WIRE_NEVER);
    wire_port_close(&self->port);
    picture_free(&self->picture);
    free(self);
    return WIRE_EXIT_OK;
}
