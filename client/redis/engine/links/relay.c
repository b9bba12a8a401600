/* The owner's links: handshakes, tickets, messages, and the end of a link. */
#include "client/redis/engine/links/relay_inside.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#include "wire/base/hash.h"

#define PAUSE_BYTES_MAX ((size_t)16 * 1024 * 1024) /* of a link's share of command_bytes */

enum { STRANGERS_MAX = 64 }; /* links that are not admitted yet; a further one closes the oldest */

struct relay *relay_new(const struct relay_config *config)
{
    struct relay *self = wire_calloc(1, sizeof *self);
    self->config = *config;
    self->view = role_view(config->role);
    self->engine_set = epoll_create1(EPOLL_CLOEXEC);
    bool is_open = wire_port_open(&self->port, &config->listener, 1);
    assert(is_open && self->engine_set >= 0);
    TAILQ_INIT(&self->peers);
    self->pause_bytes = LINK_BATCH_BYTES;
    return self;
}

void relay_free(struct relay **self)
{
    relay_stop(*self);
    wire_port_close(&(*self)->port);
    close((*self)->engine_set);
    free(*self);
    *self = NULL;
}

int relay_links_descriptor(const struct relay *self)
{
    return self->port.set;
}

int relay_engine_descriptor(const struct relay *self)
{
    return self->engine_set;
}

/* --- the end of a link ------------------------------------------------------------------------ */

static void free_peer(struct relay *self, struct peer *peer)
{
    relay_close_all(self, peer);
    if (peer->is_admitted)
        role_remove_outbox(self->config.role, &peer->outbox);
    outbox_free(&peer->outbox);
    link_close(&peer->link);
    TAILQ_REMOVE(&self->peers, peer, of_relay);
    free(peer);
}

void relay_stop(struct relay *self)
{
    struct peer *peer, *next;
    for (peer = TAILQ_FIRST(&self->peers); peer != NULL; peer = next) {
        next = TAILQ_NEXT(peer, of_relay);
        free_peer(self, peer);
    }
}

/* The peer stays until the replies to the commands that were relayed are in the log: its clients
 * may still be there, and get them from the records. */
static void lose(struct peer *peer)
{
    peer->is_lost = true;
    relay_drop_commands(peer);
}

static void break_link(struct peer *peer)
{
    lose(peer);
    link_close(&peer->link);
}

static bool is_done(const struct peer *peer)
{
    return peer->is_lost && TAILQ_EMPTY(&peer->connections) &&
           peer->outbox.sent == outbox_end(&peer->outbox) &&
           wire_stream_unsent(&peer->link.stream) == 0;
}

/* --- new links -------------------------------------------------------------------------------- */

static struct peer *find_peer(const struct relay *self, uint64_t link)
{
    struct peer *peer;
    TAILQ_FOREACH(peer, &self->peers, of_relay)
    if (peer->is_admitted && peer->outbox.link == link)
        return peer;
    return NULL;
}

/* Takes over the descriptor. Returns NULL if the system cannot watch it. */
static struct peer *add_peer(struct relay *self, int file, wire_time now)
{
    struct peer *peer = wire_calloc(1, sizeof *peer);
    if (!wire_stream_adopt(&peer->link.stream, self->port.set, peer, file, EPOLLIN)) {
        free(peer);
        return NULL;
    }
    link_await(&peer->link, self->config.keys);
    peer->due_at = now + LINK_GREETING_TIME;
    TAILQ_INIT(&peer->connections);
    TAILQ_INIT(&peer->queue);
    TAILQ_INSERT_TAIL(&self->peers, peer, of_relay);
    return peer;
}

static void make_room_for_stranger(struct relay *self)
{
    struct peer *peer, *oldest = NULL;
    size_t count = 0;
    TAILQ_FOREACH(peer, &self->peers, of_relay)
    if (!peer->is_admitted && !peer->is_lost && !peer->is_own && count++ == 0)
        oldest = peer;
    if (oldest != NULL && count >= STRANGERS_MAX)
        break_link(oldest);
}

static void accept_link(void *relay, int file, wire_time now)
{
    struct relay *self = relay;
    if (!self->view->is_owner) {
        close(file);
        return;
    }
    make_room_for_stranger(self);
    link_watch(file);
    add_peer(self, file, now);
}

int relay_open_own(struct relay *self, wire_time now)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0)
        return -1;
    struct peer *peer = add_peer(self, ends[0], now);
    if (peer != NULL)
        peer->is_own = true;
    return ends[1];
}

static void admit(struct relay *self, struct peer *peer)
{
    struct peer *previous = find_peer(self, peer->link.greeting.previous);
    if (previous != NULL)
        break_link(previous);
    link_admit(&peer->link);
    peer->is_admitted = true;
    peer->outbox.link = peer->link.greeting.id;
    role_add_outbox(self->config.role, &peer->outbox);
}

static void check_ticket(struct relay *self, struct peer *peer)
{
    const struct span key = span_of(peer->link.curve.client.bytes, WIRE_KEYS_KEY_BYTES);
    calls_require(self->config.calls, ENGINE_TICKET, wire_hash(key), key);
    peer->ticket_call = calls_send(self->config.calls, LINK_GREETING_TIME);
}

static void take_greeting(struct relay *self, struct peer *peer)
{
    if (peer->link.greeting.token != self->view->owner.token)
        break_link(peer);
    else if (peer->is_own)
        admit(self, peer);
    else
        check_ticket(self, peer);
}

void relay_take_answer(struct relay *self, wire_time now, const struct client_done *done)
{
    struct peer *peer = TAILQ_FIRST(&self->peers);
    while (peer != NULL && peer->ticket_call != done->call)
        peer = TAILQ_NEXT(peer, of_relay);
    if (peer == NULL || peer->is_lost)
        return;
    const enum calls_outcome outcome = calls_open(done).outcome;
    peer->ticket_call = 0;
    peer->due_at = now + LINK_TICKET_PERIOD;
    if (outcome == CALLS_NOT_HELD)
        wire_say_gated(&self->gate, now,
                       "engine %s: closed the link of a madkv-redis that has not shown for 30 "
                       "seconds that it may write to the cluster",
                       self->config.name);
    if (outcome == CALLS_HELD && !peer->is_admitted)
        admit(self, peer);
    else if (outcome == CALLS_NOT_HELD || !peer->is_admitted)
        break_link(peer);
}

/* --- receiving -------------------------------------------------------------------------------- */

static bool take_message(struct relay *self, struct peer *peer, struct link_message *message)
{
    struct span bytes;
    uint64_t id;
    if (message->kind != LINK_COMMANDS || !outbox_acknowledge(&peer->outbox, message->number))
        return false;
    while (link_read_frame(&message->bytes, &id, &bytes))
        relay_take_frame(self, peer, id, bytes);
    return message->bytes.size == 0;
}

/* A peer that ends in an orderly way shuts down only its direction, and reads on. */
static void receive(struct relay *self, struct peer *peer, uint32_t events)
{
    struct link_message message;
    if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
        break_link(peer);
        return;
    }
    if ((events & EPOLLIN) != 0 && !wire_stream_fill(&peer->link.stream))
        lose(peer);
    while (!peer->is_lost) {
        enum link_event event = link_next(&peer->link, &message);
        if (event == LINK_NOTHING)
            return;
        if (event == LINK_GREETED)
            take_greeting(self, peer);
        else if (event == LINK_BAD || !take_message(self, peer, &message))
            break_link(peer);
    }
}

/* Peers are freed only in relay_send, so each event's peer is still there. */
void relay_receive(struct relay *self, wire_time now)
{
    struct epoll_event events[RELAY_EVENTS_MAX];
    int count = epoll_wait(self->port.set, events, RELAY_EVENTS_MAX, 0);
    self->now = now;
    for (int i = 0; i < count; i++) {
        if (events[i].data.ptr == &self->port)
            wire_port_accept(&self->port, accept_link, self, now);
        else
            receive(self, events[i].data.ptr, events[i].events);
    }
    if (!self->port.listens)
        self->listen_at = now + WIRE_SECOND;
}

/* --- sending ---------------------------------------------------------------------------------- */

/* The first MARK lets the peer's clients in, and says that its previous link gets no more records.
 * Further ones follow the renewals of the lease. */
static void send_mark(struct relay *self, struct peer *peer)
{
    if (!self->view->is_serving || peer->outbox.sent < peer->outbox.released ||
        (peer->is_marked ? peer->renewals == self->view->renewals
                         : find_peer(self, peer->link.greeting.previous) != NULL))
        return;
    link_send(&peer->link,
              &(struct link_message){.kind = LINK_MARK, .number = self->view->log_end});
    peer->is_marked = true;
    peer->renewals = self->view->renewals;
}

/* Returns false if the link is broken. */
static bool send_replies(struct relay *self, struct peer *peer)
{
    struct wire_stream *stream = &peer->link.stream;
    struct outbox *outbox = &peer->outbox;
    do {
        if (peer->is_admitted && wire_stream_unsent(stream) < LINK_BATCH_BYTES) {
            const struct link_message replies = {.kind = LINK_REPLIES,
                                                 .bytes = outbox_send(outbox, LINK_BATCH_BYTES)};
            if (replies.bytes.size > 0)
                link_send(&peer->link, &replies);
            send_mark(self, peer);
        }
        if (!wire_stream_send(stream, 2 * LINK_BATCH_BYTES))
            return false;
    } while (wire_stream_unsent(stream) == 0 && outbox->sent < outbox->released);
    bool reads =
        !peer->is_lost && (peer->waiting_bytes < self->pause_bytes ||
                           (self->view->is_late && peer->waiting_bytes < self->share_bytes));
    wire_stream_await(stream,
                      (reads ? EPOLLIN : 0u) | (wire_stream_unsent(stream) > 0 ? EPOLLOUT : 0u));
    return true;
}

static void look_after(struct relay *self, struct peer *peer)
{
    if (self->now >= peer->due_at && !peer->is_admitted)
        break_link(peer);
    if (self->now >= peer->due_at && !peer->is_lost && !peer->is_own && peer->ticket_call == 0)
        check_ticket(self, peer);
    relay_commands(self, peer);
    if (wire_stream_is_open(&peer->link.stream) && !send_replies(self, peer))
        break_link(peer);
    if (!wire_stream_is_open(&peer->link.stream))
        outbox_send(&peer->outbox, SIZE_MAX);
    else
        outbox_trim(&peer->outbox);
    if (self->view->is_late &&
        (peer->is_lost ? peer->change_end : peer->left_end) > peer->outbox.released)
        role_abandon(self->config.role);
    if (peer->is_lost && !TAILQ_EMPTY(&peer->connections))
        role_want_round(self->config.role);
}

static void share_memory(struct relay *self)
{
    const struct peer *peer;
    size_t count = 0;
    self->held_bytes = 0;
    TAILQ_FOREACH(peer, &self->peers, of_relay)
    {
        self->held_bytes += outbox_end(&peer->outbox) - peer->outbox.sent;
        count += peer->is_admitted;
    }
    count += count == 0;
    const size_t share = self->config.command_bytes / count;
    self->pause_bytes = share < LINK_BATCH_BYTES  ? LINK_BATCH_BYTES
                        : share < PAUSE_BYTES_MAX ? share
                                                  : PAUSE_BYTES_MAX;
    self->share_bytes = self->config.reply_bytes / count;
}

uint64_t relay_held_bytes(const struct relay *self)
{
    return self->held_bytes;
}

/* The oldest peer first, so that a link gets its MARK as soon as its previous one is gone. */
void relay_send(struct relay *self, wire_time now)
{
    struct peer *peer, *next;
    self->now = now;
    if (now >= self->listen_at)
        wire_port_listen(&self->port, true);
    for (peer = TAILQ_FIRST(&self->peers); peer != NULL; peer = next) {
        next = TAILQ_NEXT(peer, of_relay);
        look_after(self, peer);
        if (is_done(peer))
            free_peer(self, peer);
    }
    share_memory(self);
}
