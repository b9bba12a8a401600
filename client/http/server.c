#include "client/http/server.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "client/http/consul/query.h"
#include "client/http/consul/routes.h"
#include "client/http/hold.h"
#include "client/http/loop.h"
#include "client/http/metrics.h"
#include "client/http/routes.h"
#include "client/http/stream.h"
#include "client/http/tls.h"
#include "wire/cli/say.h"

enum {
    HEAD_BYTES = 32 * 1024,    /* libmicrohttpd's memory for a connection, and so for its headers */
    IDLE_S = 60,               /* a connection ends if it neither sends nor takes a byte so long */
    SURPLUS_IDLE_S = 1,        /* likewise, beyond the limit of connections */
    DRAIN_BYTES_MAX = 8 << 20, /* of a refused body; see may_drain */
    CONSUL_DRAIN_BYTES_MAX = 1 << 30,
    HASTY_TURNS_MAX = 8, /* see turn */
    TICK_MS = 500,
    GRACE_MS = 2000, /* at the end, for calls and holders */
    FLUSH_MS = 500,  /* after that, for the last replies */
};

enum port { PORT_OWN, PORT_CONSUL, PORTS };

struct connection {
    struct loop_source source;   /* wakes once, when the client is gone */
    int descriptor;              /* its socket, which libmicrohttpd closes */
    struct request *request;     /* the one under way; NULL: none */
    bool is_surplus;             /* it came beyond the limit */
    bool is_gone;                /* the client has closed it, or it has failed */
    LIST_ENTRY(connection) link; /* in server->connections */
};

struct server {
    struct front front;                  /* what the requests see */
    struct MHD_Daemon *daemons[PORTS];   /* owned */
    size_t port_count;                   /* of those that it has */
    int loop;                            /* see loop.h */
    struct loop_source http, stop;       /* of the daemons' descriptors, and of server_run's */
    LIST_HEAD(, connection) connections; /* all */
    size_t requests;                     /* under way */
    int64_t tick_ms;                     /* when the streams and holds get their next look */
    unsigned hasty_turns;                /* without a wait, since a descriptor was ready */
    bool is_ending;                      /* it refuses new requests */
};

/* --- connections ------------------------------------------------------------------------------ */

static void tell_gone(struct connection *connection, bool has_closed)
{
    const struct request *request = connection->request;
    connection->is_gone = true;
    if (request != NULL && request->hooks != NULL)
        request->hooks->leave(request->owner, has_closed);
}

/* Only a FIN is the client's own word: a firewall sends resets, too. Linux reports a reset that
 * follows a FIN as EPIPE. */
static void notice_gone(void *owner)
{
    struct connection *connection = owner;
    struct tcp_info info = {0};
    int error = 0;
    getsockopt(connection->descriptor, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info});
    getsockopt(connection->descriptor, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    tell_gone(connection, info.tcpi_state == TCP_CLOSE_WAIT || error == EPIPE);
}

static struct connection *connection_new(struct server *self, struct MHD_Connection *theirs)
{
    struct connection *connection = wire_alloc(sizeof *connection);
    const int descriptor =
        MHD_get_connection_info(theirs, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    *connection =
        (struct connection){.source = {notice_gone, connection}, .descriptor = descriptor};
    connection->is_surplus =
        self->front.connections == self->front.settings.connections ||
        !loop_add(self->loop, descriptor, EPOLLRDHUP | EPOLLONESHOT, &connection->source);
    if (connection->is_surplus)
        MHD_set_connection_option(theirs, MHD_CONNECTION_OPTION_TIMEOUT, (unsigned)SURPLUS_IDLE_S);
    else
        self->front.connections++;
    LIST_INSERT_HEAD(&self->connections, connection, link);
    return connection;
}

static void note_connection(void *argument, struct MHD_Connection *theirs, void **context,
                            enum MHD_ConnectionNotificationCode code)
{
    struct server *self = argument;
    struct connection *connection = *context;
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        *context = connection_new(self, theirs);
        return;
    }
    epoll_ctl(self->loop, EPOLL_CTL_DEL, connection->descriptor, NULL);
    self->front.connections -= !connection->is_surplus;
    LIST_REMOVE(connection, link);
    free(connection);
}

static struct connection *connection_of(struct MHD_Connection *theirs)
{
    return MHD_get_connection_info(theirs, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;
}

/* --- requests --------------------------------------------------------------------------------- */

static struct request *request_new(struct server *self, struct MHD_Connection *theirs,
                                   const char *path, const char *version)
{
    struct connection *connection = connection_of(theirs);
    struct request *request = wire_alloc(sizeof *request);
    *request = (struct request){.front = &self->front,
                                .connection = theirs,
                                .descriptor = connection->descriptor,
                                .began_ms = loop_now_ms(),
                                .is_http_1_0 = strcmp(version, MHD_HTTP_VERSION_1_0) == 0};
    request->is_consul = MHD_get_connection_info(theirs, MHD_CONNECTION_INFO_DAEMON)->daemon ==
                         self->daemons[PORT_CONSUL];
    connection->request = request;
    self->requests++;
    /* A failed probe would have a busy program restarted. */
    if (connection->is_surplus && strcmp(path, "/live") != 0) {
        request_refuse(request, REFUSAL_BUSY, "all %" PRIu64 " of --connections are in use",
                       self->front.settings.connections);
        MHD_add_response_header(request->reply, "Connection", "close");
    }
    return request;
}

static void request_free(void *argument, struct MHD_Connection *theirs, void **context,
                         enum MHD_RequestTerminationCode code)
{
    struct server *self = argument;
    struct request *request = *context;
    (void)code;
    if (request == NULL)
        return;
    if (request->hooks != NULL)
        request->hooks->end(request->owner);
    if (request->reply != NULL)
        MHD_destroy_response(request->reply);
    stream_free(request);
    request_charge(request, 0);
    wire_writer_free(&request->body);
    free((void *)request->key.data);
    for (size_t i = 0; i < PARAMETERS; i++)
        free((void *)request->parameters[i].data);
    free(request);
    *context = connection_of(theirs)->request = NULL;
    self->requests--;
}

static void check_size(struct request *request, uint64_t size, const char *how)
{
    if (request->reply == NULL && size > request->route->body_bytes_max)
        request_refuse(request, REFUSAL_TOO_LARGE,
                       "given a body of %s%" PRIu64 " bytes, expected at most %zu", how, size,
                       request->route->body_bytes_max);
}

/* OpenTofu sends a state of any size whole, and divides it only once it has read the refusal. */
static uint64_t drain_limit(const struct request *request)
{
    return request->is_consul && request->route != NULL ? CONSUL_DRAIN_BYTES_MAX : DRAIN_BYTES_MAX;
}

/* libmicrohttpd closes the connection after a reply that comes before the body, and a client that
 * is still writing then never reads that reply. So the server first reads and drops the body of a
 * refused request, unless the body is huge or the client waits for "100 Continue". */
static bool may_drain(const struct request *request, uint64_t size)
{
    return size <= drain_limit(request) && request_header(request, "Expect") == NULL;
}

static enum MHD_Result send_reply(const struct request *request)
{
    metrics_count_reply(request);
    return MHD_queue_response(request->connection, request->status, request->reply);
}

static enum MHD_Result take_head(struct request *request, const char *method, const char *path)
{
    const char *length = request_header(request, "Content-Length");
    uint64_t size = 0;
    if (request->reply == NULL)
        (request->is_consul ? consul_admit : routes_admit)(request, method, path);
    if (length != NULL && digits_read(span_text(length), &size))
        check_size(request, size, "");
    if (request->reply == NULL || may_drain(request, size))
        return MHD_YES;
    return send_reply(request);
}

static void drop_body(struct request *request)
{
    wire_writer_free(&request->body);
    request_charge(request, 0);
}

static enum MHD_Result take_body(struct request *request, struct span piece)
{
    request->received += piece.size;
    check_size(request, request->received, "at least ");
    if (request->reply == NULL && !request_charge(request, request->received))
        request_refuse(request, REFUSAL_BUSY,
                       "other requests leave no room in --buffer_mb for the body");
    if (request->reply == NULL)
        wire_write_raw(&request->body, piece);
    else
        drop_body(request);
    return request->received <= drain_limit(request) ? MHD_YES : MHD_NO;
}

static void begin(const struct server *self, struct request *request)
{
    request->has_begun = true;
    if (self->is_ending)
        request_refuse(request, REFUSAL_UNAVAILABLE, "madkv-http is ending");
    else if (connection_of(request->connection)->is_gone)
        request_refuse(request, REFUSAL_UNAVAILABLE, "the connection was closed");
    else
        request->route->run(request);
    drop_body(request);
}

/* libmicrohttpd calls this for the headers, for each piece of the body, at the body's end, and
 * again after each sleep. */
static enum MHD_Result serve(void *argument, struct MHD_Connection *theirs, const char *path,
                             const char *method, const char *version, const char *piece,
                             size_t *piece_size, void **context)
{
    struct request *request = *context;
    const size_t size = *piece_size;
    *piece_size = 0;
    if (request == NULL) {
        *context = request_new(argument, theirs, path, version);
        return take_head(*context, method, path);
    }
    if (size > 0)
        return take_body(request, span_of(piece, size));
    if (request->reply == NULL && !request->has_begun)
        begin(argument, request);
    if (request->reply != NULL)
        return send_reply(request);
    request_sleep(request);
    return MHD_YES;
}

/* A path is passed on as a C string, so a decoded %00 would cut a key short. */
static size_t keep_escapes(void *argument, struct MHD_Connection *theirs, char *text)
{
    (void)argument;
    (void)theirs;
    return strlen(text);
}

/* --- the loop --------------------------------------------------------------------------------- */

static void open_port(struct server *self, int listener)
{
    const struct settings *settings = &self->front.settings;
    const unsigned flags =
        MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | (settings->has_tls ? MHD_USE_TLS : 0);
    /* clang-format off */
    struct MHD_Daemon *daemon = MHD_start_daemon(flags, 0, NULL, NULL, serve, self,
        MHD_OPTION_ARRAY, tls_options(),
        MHD_OPTION_LISTEN_SOCKET, listener,
        MHD_OPTION_CONNECTION_LIMIT, (unsigned)settings->connections + SERVER_SURPLUS,
        MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_S,
        MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HEAD_BYTES,
        MHD_OPTION_NOTIFY_CONNECTION, note_connection, self,
        MHD_OPTION_NOTIFY_COMPLETED, request_free, self,
        MHD_OPTION_UNESCAPE_CALLBACK, keep_escapes, NULL,
        MHD_OPTION_END);
    /* clang-format on */
    if (daemon == NULL ||
        !loop_add(self->loop, MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd,
                  EPOLLIN, &self->http))
        wire_say_die(WIRE_EXIT_FAILED, "cannot serve HTTP: %s", strerror(errno));
    self->daemons[self->port_count++] = daemon;
}

struct server *server_new(const struct settings *settings, struct madkv *kv, int listener,
                          int consul_listener)
{
    struct server *self = wire_alloc(sizeof *self);
    *self = (struct server){.front.settings = *settings, .loop = loop_open()};
    self->front.store = store_new(kv, self->loop, settings->buffer_bytes);
    self->front.metrics = metrics_new();
    open_port(self, listener);
    if (consul_listener >= 0)
        open_port(self, consul_listener);
    return self;
}

static void tick(struct server *self, int64_t now_ms)
{
    struct connection *one;
    self->tick_ms = now_ms + TICK_MS;
    LIST_FOREACH(one, &self->connections, link)
    {
        struct request *request = one->request;
        if (request != NULL && request->hooks != NULL && request->hooks->tick != NULL)
            request->hooks->tick(request->owner, now_ms);
        if (request != NULL)
            stream_keep_alive(request, now_ms);
    }
    holds_expire(&self->front, now_ms);
    metrics_expire(self->front.metrics, now_ms);
    tls_refresh();
}

/* MHD_run comes last, because it must follow each request_wake.
 *
 * libmicrohttpd 0.9.75 claims to have work all the while that a TLS handshake waits for its client.
 * So the loop rests for a millisecond after every few turns in which no descriptor was ready. */
static void turn(struct server *self, int wait_ms)
{
    MHD_UNSIGNED_LONG_LONG theirs_ms;
    for (size_t i = 0; i < self->port_count; i++)
        if (MHD_get_timeout(self->daemons[i], &theirs_ms) == MHD_YES &&
            theirs_ms < (unsigned)wait_ms)
            wait_ms = (int)theirs_ms;
    if (wait_ms == 0 && self->front.settings.has_tls && ++self->hasty_turns % HASTY_TURNS_MAX == 0)
        wait_ms = 1;
    if (loop_turn(self->loop, timers_wait_ms(&self->front.timers, loop_now_ms(), wait_ms)))
        self->hasty_turns = 0;
    const int64_t now_ms = loop_now_ms();
    if (now_ms >= self->tick_ms)
        tick(self, now_ms);
    timers_fire(&self->front.timers, now_ms);
    for (size_t i = 0; i < self->port_count; i++)
        MHD_run(self->daemons[i]);
}

static void note_stop(void *owner)
{
    struct server *self = owner;
    self->is_ending = true;
}

void server_run(struct server *self, int stop)
{
    self->stop = (struct loop_source){note_stop, self};
    if (!loop_add(self->loop, stop, EPOLLIN | EPOLLONESHOT, &self->stop))
        wire_say_die(WIRE_EXIT_FAILED, "cannot wait for signals: %s", strerror(errno));
    while (!self->is_ending)
        turn(self, TICK_MS);
}

static bool has_sleepers(const struct server *self)
{
    const struct connection *one = LIST_FIRST(&self->connections);
    while (one != NULL && (one->request == NULL || !one->request->is_asleep))
        one = LIST_NEXT(one, link);
    return one != NULL;
}

void server_end(struct server **server)
{
    struct server *self = *server;
    struct connection *one;
    const int64_t grace_ms = loop_now_ms() + GRACE_MS;
    /* An EventSource tries again after a refused connection, but never after a 503. */
    for (size_t i = 0; i < self->port_count; i++) {
        const MHD_socket listener = MHD_quiesce_daemon(self->daemons[i]);
        if (listener != MHD_INVALID_SOCKET)
            close(listener);
    }
    LIST_FOREACH(one, &self->connections, link)
    {
        const struct request *request = one->request;
        if (request != NULL && request->hooks != NULL && request->hooks->stop != NULL)
            request->hooks->stop(request->owner);
    }
    turn(self, 0);
    while ((self->requests > 0 || !LIST_EMPTY(&self->front.holds)) && loop_now_ms() < grace_ms)
        turn(self, FLUSH_MS / 10);
    LIST_FOREACH(one, &self->connections, link)
    {
        tell_gone(one, false);
    }
    turn(self, 0);
    /* libmicrohttpd must not be stopped with a suspended connection. */
    while (has_sleepers(self) || (self->requests > 0 && loop_now_ms() < grace_ms + FLUSH_MS))
        turn(self, FLUSH_MS / 10);
    for (size_t i = 0; i < self->port_count; i++)
        MHD_stop_daemon(self->daemons[i]);
    store_free(&self->front.store);
    queries_free(&self->front.queries);
    holds_free(&self->front);
    metrics_free(&self->front.metrics);
    close(self->loop);
    free(self);
    *server = NULL;
}
