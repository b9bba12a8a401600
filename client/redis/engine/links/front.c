#include "client/redis/engine/links/front.h"

#include <assert.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/redis/engine/links/link.h"
#include "client/redis/engine/links/password.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

#define SWEEP_TIME (500 * WIRE_MS)      /* between two looks at all clients */
#define PARTING_TIME (10 * WIRE_SECOND) /* for a client to read its last replies and close */

enum {
    EVENTS_MAX = 256,       /* taken from the system at a time */
    FIRST_BYTES = 4 * 1024, /* room for a client's input, until it needs more */
};

struct client {
    uint64_t id;                    /* on the link; 0: not forwarded. First, for link_compare_ids */
    struct wire_port_client tcp;    /* its connection */
    struct password password;       /* checks its input, if this process has one */
    bool has_ended;                 /* it sends no more */
    bool is_parting;                /* it gets no further reply, and its input is dropped */
    bool is_shut;                   /* it has all replies, and was sent the end */
    bool is_waiting;                /* its input waits for the uplink */
    bool is_touched;                /* it has new replies */
    wire_time since;                /* when it last sent a command, or began to part */
    TAILQ_ENTRY(client) in_waiting; /* if is_waiting */
    TAILQ_ENTRY(client) in_touched; /* if is_touched */
};

struct front {
    struct loop_config config;    /* as given */
    const char *name;             /* of the engine, for lines */
    struct uplink *uplink;        /* not owned */
    struct wire_port port;        /* has all clients */
    void *by_id;                  /* the forwarded ones, for tsearch */
    uint64_t last_id;             /* that was given out */
    TAILQ_HEAD(, client) waiting; /* oldest first */
    TAILQ_HEAD(, client) touched; /* likewise */
    bool waits_for_store;         /* see front_new */
    bool is_leaving;              /* see front_leave */
    wire_time now;                /* of the event at hand */
    wire_time sweep_at;           /* the next look at all clients is due */
    struct wire_say_gate gate;    /* of lines about closed connections */
};

struct front *front_new(const struct loop_config *config, const char *name, struct uplink *uplink,
                        bool waits_for_store)
{
    struct front *self = wire_calloc(1, sizeof *self);
    self->config = *config;
    self->name = name;
    self->uplink = uplink;
    self->waits_for_store = waits_for_store;
    bool is_open = wire_port_open(&self->port, config->listeners, config->listener_count);
    assert(is_open);
    TAILQ_INIT(&self->waiting);
    TAILQ_INIT(&self->touched);
    return self;
}

int front_descriptor(const struct front *self)
{
    return self->port.set;
}

/* --- the end of a client ---------------------------------------------------------------------- */

static void set_waiting(struct front *self, struct client *client, bool is_waiting)
{
    if (is_waiting && !client->is_waiting)
        TAILQ_INSERT_TAIL(&self->waiting, client, in_waiting);
    if (!is_waiting && client->is_waiting)
        TAILQ_REMOVE(&self->waiting, client, in_waiting);
    client->is_waiting = is_waiting;
}

static void touch(struct front *self, struct client *client)
{
    if (!client->is_touched)
        TAILQ_INSERT_TAIL(&self->touched, client, in_touched);
    client->is_touched = true;
}

static void part(struct front *self, struct client *client)
{
    if (client->id != 0)
        tdelete(client, &self->by_id, link_compare_ids);
    client->id = 0;
    client->is_parting = true;
    client->since = self->now;
    set_waiting(self, client, false);
    touch(self, client);
}

/* If the uplink is not open, the owner ends all clients of the link by itself. */
static void tell_end(struct front *self, struct client *client)
{
    if (client->id != 0 && !client->has_ended && uplink_is_open(self->uplink))
        uplink_send(self->uplink, client->id, span_text(""));
    client->has_ended = true;
}

static void drop(struct front *self, struct client *client)
{
    tell_end(self, client);
    part(self, client);
    TAILQ_REMOVE(&self->touched, client, in_touched);
    wire_port_remove(&self->port, &client->tcp);
    password_free(&client->password);
    free(client);
}

void front_free(struct front **self_p)
{
    struct front *self = *self_p;
    *self_p = NULL;
    while (self->port.count > 0)
        drop(self, TAILQ_FIRST(&self->port.clients)->stream.owner);
    wire_port_close(&self->port);
    free(self);
}

void front_leave(struct front *self)
{
    self->is_leaving = true;
    wire_port_listen(&self->port, false);
    uplink_leave(self->uplink);
}

bool front_is_done(const struct front *self)
{
    const struct wire_port_client *tcp;
    TAILQ_FOREACH(tcp, &self->port.clients, link)
    if (wire_stream_unsent(&tcp->stream) > 0)
        return false;
    return self->by_id == NULL;
}

/* --- commands --------------------------------------------------------------------------------- */

static void admit(void *front, int file, wire_time now)
{
    static const char full[] = "-ERR max number of clients reached\r\n";
    struct front *self = front;
    if (self->port.count >= self->config.host.clients_max) {
        ssize_t size = send(file, full, sizeof full - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
        (void)size;
        close(file);
        wire_say_gated(&self->gate, now,
                       "engine %s: refused a client: there are %" PRIu64
                       " already; raise the limit of open files",
                       self->name, self->config.host.clients_max);
        return;
    }
    struct client *client = wire_calloc(1, sizeof *client);
    client->password.password = self->config.host.password;
    if (!wire_port_add(&self->port, &client->tcp, client, file, now))
        free(client);
}

static void check_password(struct front *self, struct client *client)
{
    struct wire_stream *stream = &client->tcp.stream;
    struct span rest = wire_stream_rest(stream);
    const bool goes_on = password_check(&client->password, &rest, &stream->out);
    stream->in_read = stream->in.size - rest.size;
    if (!goes_on ||
        (!client->password.is_forwarded && wire_stream_unsent(stream) > LINK_FRAME_BYTES))
        part(self, client);
}

/* Returns the input that is for the engine. */
static struct span commands_of(const struct client *client)
{
    return client->password.password != NULL ? wire_writer_span(&client->password.commands)
                                             : wire_stream_rest(&client->tcp.stream);
}

static void forward(struct front *self, struct client *client)
{
    struct wire_stream *stream = &client->tcp.stream;
    const struct span commands = commands_of(client);
    if (client->id == 0) {
        client->id = ++self->last_id;
        wire_or_die(tsearch(client, &self->by_id, link_compare_ids), sizeof *client);
    }
    for (size_t at = 0; at < commands.size; at += LINK_FRAME_BYTES) {
        const size_t left = commands.size - at;
        uplink_send(self->uplink, client->id,
                    span_of(commands.data + at, left < LINK_FRAME_BYTES ? left : LINK_FRAME_BYTES));
    }
    if (client->password.password != NULL)
        wire_writer_free(&client->password.commands);
    else
        stream->in_read = stream->in.size;
    set_waiting(self, client, false);
}

/* Returns false if the connection is broken. */
static bool receive(struct front *self, struct client *client)
{
    struct wire_stream *stream = &client->tcp.stream;
    bool was_filled = stream->in.size == stream->in.capacity && stream->in.size < LINK_FRAME_BYTES;
    enum wire_intake intake = wire_stream_receive(
        stream, FIRST_BYTES, was_filled ? stream->in.capacity + 1 : 1, LINK_FRAME_BYTES);
    if (intake == WIRE_INTAKE_ENDED) {
        tell_end(self, client);
        if (client->id == 0)
            part(self, client);
    }
    if (client->password.password != NULL && !client->is_parting)
        check_password(self, client);
    if (client->is_parting)
        stream->in_read = stream->in.size;
    else if (commands_of(client).size > 0) {
        client->since = self->now;
        set_waiting(self, client, true);
    }
    return intake != WIRE_INTAKE_BROKEN;
}

/* A client that hangs up while it waits for an owner has given its commands up. They must not run
 * later: a job would be popped for a worker that is gone. */
void front_receive(struct front *self, wire_time now)
{
    struct epoll_event events[EVENTS_MAX];
    int count = epoll_wait(self->port.set, events, EVENTS_MAX, 0);
    self->now = now;
    for (int i = 0; i < count; i++) {
        struct client *client = events[i].data.ptr;
        if (events[i].data.ptr == &self->port)
            wire_port_accept(&self->port, admit, self, now);
        else if ((events[i].events & (EPOLLERR | EPOLLHUP | EPOLLRDHUP)) != 0 ||
                 ((events[i].events & EPOLLIN) != 0 && !receive(self, client)))
            drop(self, client);
        else
            touch(self, client);
    }
}

/* --- replies ---------------------------------------------------------------------------------- */

static void take_frame(struct front *self, uint64_t id, struct span bytes)
{
    struct client *const *found = tfind(&id, &self->by_id, link_compare_ids);
    if (found == NULL)
        return;
    if (bytes.size == 0) {
        part(self, *found);
        return;
    }
    wire_write_raw(&(*found)->tcp.stream.out, bytes);
    touch(self, *found);
}

static void take_replies(struct front *self)
{
    const struct wire_port_client *tcp;
    enum uplink_event event;
    struct span bytes;
    uint64_t id;
    while ((event = uplink_next(self->uplink, &id, &bytes)) == UPLINK_FRAME)
        take_frame(self, id, bytes);
    if (event != UPLINK_LOST)
        return;
    TAILQ_FOREACH(tcp, &self->port.clients, link)
    {
        struct client *client = tcp->stream.owner;
        if (client->id != 0)
            part(self, client);
    }
}

/* A parting client's input is read to its end: closing with unread input could destroy its last
 * replies. */
static void look_after(struct front *self, struct client *client)
{
    struct wire_stream *stream = &client->tcp.stream;
    if (!wire_port_flush(&client->tcp, self->now) ||
        (client->is_parting && client->has_ended && wire_stream_unsent(stream) == 0)) {
        drop(self, client);
        return;
    }
    outbox_compact(&stream->out, &stream->out_sent);
    if (client->is_parting && !client->is_shut && wire_stream_unsent(stream) == 0) {
        shutdown(stream->descriptor, SHUT_WR);
        client->is_shut = true;
    }
    uint32_t input = client->has_ended     ? 0u
                     : !client->is_waiting ? EPOLLIN
                     : client->id == 0     ? EPOLLRDHUP
                                           : 0u;
    wire_stream_await(stream, input | (wire_stream_unsent(stream) > 0 ? EPOLLOUT : 0u));
    wire_port_charge(&self->port, &client->tcp, wire_stream_unsent(stream));
    TAILQ_REMOVE(&self->touched, client, in_touched);
    client->is_touched = false;
}

/* --- limits ----------------------------------------------------------------------------------- */

static bool has_timed_out(const struct front *self, const struct client *client)
{
    const wire_time timeout = self->config.timeout;
    if (self->waits_for_store && uplink_is_open(self->uplink))
        return false;
    return timeout > 0 && (client->id != 0 || client->is_waiting) &&
           self->now - client->since > timeout &&
           self->now - uplink_heard_at(self->uplink) > timeout + SWEEP_TIME;
}

/* Libraries take LOADING for an error that passes, as they do a closed connection. */
static void refuse(struct front *self, struct client *client)
{
    wire_write_format(&client->tcp.stream.out,
                      "-LOADING no madkv-redis serves the engine %s, so the command was not run; "
                      "see madkv-admin status\r\n",
                      self->name);
    part(self, client);
}

static void refuse_all_waiting(struct front *self)
{
    struct client *client, *next;
    for (client = TAILQ_FIRST(&self->waiting); client != NULL; client = next) {
        next = TAILQ_NEXT(client, in_waiting);
        if (client->id == 0)
            refuse(self, client);
    }
}

/* A link that does not read must not cost the clients of this process all their room. */
static uint64_t room_for_replies(const struct front *self, uint64_t held_bytes)
{
    const uint64_t all = self->config.pipeline_bytes, least = all / 4;
    return held_bytes < all - least ? all - held_bytes : least;
}

static void sweep(struct front *self, bool is_unserved)
{
    struct wire_port_client *tcp, *next;
    self->sweep_at = self->now + SWEEP_TIME;
    wire_port_listen(&self->port, !self->is_leaving);
    for (tcp = TAILQ_FIRST(&self->port.clients); tcp != NULL; tcp = next) {
        struct client *client = tcp->stream.owner;
        next = TAILQ_NEXT(tcp, link);
        if (client->is_parting && self->now - client->since > PARTING_TIME &&
            (client->is_shut || wire_port_is_stalled(tcp, self->now, LOOP_UNREAD_TIME))) {
            drop(self, client);
        } else if (has_timed_out(self, client)) {
            wire_say_gated(&self->gate, self->now,
                           "engine %s: closed a client's connection: no owner has answered within "
                           "--timeout",
                           self->name);
            (is_unserved && client->id == 0 ? refuse : drop)(self, client);
        }
    }
}

bool front_has_commands(const struct front *self)
{
    return !TAILQ_EMPTY(&self->waiting);
}

bool front_can_forward(const struct front *self)
{
    return front_has_commands(self) && uplink_has_room(self->uplink);
}

wire_time front_work(struct front *self, wire_time now, struct front_news news)
{
    struct client *client;
    self->now = now;
    take_replies(self);
    while (front_can_forward(self)) {
        client = TAILQ_FIRST(&self->waiting);
        forward(self, client);
        touch(self, client);
    }
    if (news.has_failed)
        refuse_all_waiting(self);
    if (now >= self->sweep_at)
        sweep(self, news.is_unserved);
    while ((client = TAILQ_FIRST(&self->touched)) != NULL)
        look_after(self, client);
    const uint64_t room = room_for_replies(self, news.held_bytes);
    while ((client = wire_port_find_surplus(&self->port, room)) != NULL) {
        wire_say_gated(&self->gate, now,
                       "engine %s: closed a client's connection: unread replies take more than "
                       "%zu MiB (--pipeline_mb), and its own take most",
                       self->name, self->config.pipeline_bytes >> 20);
        drop(self, client);
    }
    if (self->by_id == NULL)
        uplink_forget_clients(self->uplink);
    return self->sweep_at;
}
