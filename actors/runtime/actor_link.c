/* Who is at the other end: routes out, and who may speak on which socket. */
#include "actors/runtime/actor_private.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "actors/os/clock.h"
#include "actors/os/crash.h"
#include "actors/net/socket.h"

enum {
    LETTER_PROPOSER = 'P',
    LETTER_LEARNER = 'L',
    LETTER_STREAMER = 'S',
};

static bool connects_to_peers(enum wire_role role)
{
    return role == WIRE_ROLE_PROPOSER || role == WIRE_ROLE_LEARNER || role == WIRE_ROLE_STREAMER;
}

/* What every identity of that replica in that role begins with. */
static struct wire_client name_of(enum wire_role role, wire_replica replica)
{
    assert(connects_to_peers(role));
    assert(replica < WIRE_REPLICA_COUNT_MAX);
    struct wire_client identity = {.size = LINK_NAME_BYTES};
    identity.bytes[0] = role == WIRE_ROLE_PROPOSER  ? LETTER_PROPOSER
                        : role == WIRE_ROLE_LEARNER ? LETTER_LEARNER
                                                    : LETTER_STREAMER;
    identity.bytes[1] = (uint8_t)(replica + 1);
    return identity;
}

struct wire_client actor_peer_identity(enum wire_role role, wire_replica replica, uint64_t process)
{
    struct wire_client identity = name_of(role, replica);
    memcpy(identity.bytes + identity.size, &process, sizeof process);
    identity.size += sizeof process;
    return identity;
}

/* --- routes ----------------------------------------------------------------------------------- */

static void add_route(struct actor *self, enum wire_role to, wire_replica replica, void *handle,
                      const struct wire_client *identity)
{
    struct actor_route *route = &self->routes[to][replica];
    assert(route->handle == NULL && self->sockets[self->socket_count - 1].handle == handle);
    route->handle = handle;
    route->socket = self->socket_count - 1;
    route->routed = identity != NULL;
    if (identity != NULL)
        route->to = *identity;
}

static void add_peer_routes(struct actor *self, void *handle)
{
    for (wire_replica r = 0; r < self->replica_count; r++) {
        if (r == self->self.replica)
            continue;
        struct wire_client proposer = name_of(WIRE_ROLE_PROPOSER, r);
        struct wire_client learner = name_of(WIRE_ROLE_LEARNER, r);
        struct wire_client streamer = name_of(WIRE_ROLE_STREAMER, r);
        add_route(self, WIRE_ROLE_PROPOSER, r, handle, &proposer);
        add_route(self, WIRE_ROLE_LEARNER, r, handle, &learner);
        add_route(self, WIRE_ROLE_STREAMER, r, handle, &streamer);
    }
}

void actor_add_socket(struct actor *self, void *socket, enum actor_link link, enum wire_role role,
                      wire_replica replica)
{
    assert(self->socket_count < ACTOR_SOCKETS_MAX);
    self->sockets[self->socket_count++] = (struct actor_socket){.handle = socket,
                                                                .link = link,
                                                                .role = role,
                                                                .replica = replica,
                                                                .ready = true};
    frames_inbox_init(&self->sockets[self->socket_count - 1].inbox);
    switch (link) {
    case ACTOR_LINK_SIBLING:
        assert(replica == self->self.replica);
        add_route(self, role, replica, socket, NULL);
        self->routes[role][replica].is_sibling = true;
        break;
    case ACTOR_LINK_PEER:
        assert(replica != self->self.replica && replica < self->replica_count);
        add_route(self, role, replica, socket, NULL);
        break;
    case ACTOR_LINK_PEERS:
        add_peer_routes(self, socket);
        break;
    case ACTOR_LINK_CLIENTS:
        add_route(self, WIRE_ROLE_CLIENT, 0, socket, NULL);
        break;
    case ACTOR_LINK_MANAGER:
        assert(role == WIRE_ROLE_MANAGER);
        add_route(self, role, replica, socket, NULL);
        break;
    case ACTOR_LINK_GROUPS:
        add_route(self, WIRE_ROLE_GROUP, 0, socket, NULL);
        break;
    }
}

void actor_add_channel(struct actor *self, void *handle, const struct channel_ops *channel, enum actor_link link,
                       enum wire_role role, wire_replica replica)
{
    actor_add_socket(self, handle, link, role, replica);
    self->sockets[self->socket_count - 1].channel = channel;
}

void actor_pair(struct actor *one, struct actor *other, void *ends[2])
{
    struct actor_socket *here = &one->sockets[one->socket_count], *there = &other->sockets[other->socket_count];
    actor_add_socket(one, ends[0], ACTOR_LINK_SIBLING, other->self.role, other->self.replica);
    actor_add_socket(other, ends[1], ACTOR_LINK_SIBLING, one->self.role, one->self.replica);
    here->sibling = other;
    here->far_end = there;
    there->sibling = one;
    there->far_end = here;
}

void actor_set_bell(struct actor *self, struct bell *bell)
{
    self->bell = bell;
}

bool actor_has_parcel(const struct actor *self)
{
    for (size_t i = 0; i < self->socket_count; i++)
        if (actor_socket_has_parcel(&self->sockets[i]))
            return true;
    return false;
}

void actor_connect(struct actor *self, enum wire_role role, wire_replica replica, const char *address)
{
    struct actor_route *route = &self->routes[role][replica];
    assert(route->handle != NULL && !route->is_sibling && !route->routed && route->link == NULL);
    route->link = self->sockets[route->socket].channel != NULL ? link_new_builtin(route->handle, address, clock_now())
                                                               : link_new(route->handle, address, clock_now());
    route->link->asks = self->asks_peers;
    self->links_due = clock_now();
    if (role == WIRE_ROLE_MANAGER)
        link_seat(route->link, WIRE_GROUP_MANAGERS, replica, PLACES_API);
    else
        link_seat(route->link, self->self.group, replica, PLACES_P2P);
}

void actor_add_door(struct actor *self, struct door *door)
{
    assert(self->door == NULL);
    self->door = door;
    if (self->role.ops->hang_up != NULL)
        door_set_role(door, self->role);
    actor_add_channel(self, door, &door_channel, ACTOR_LINK_CLIENTS, WIRE_ROLE_CLIENT, 0);
}

void actor_add_outlet(struct actor *self, const struct actor_outlet *outlet)
{
    assert(self->outlet.ops == NULL);
    self->outlet = *outlet;
    actor_add_socket(self, &self->outlet, ACTOR_LINK_GROUPS, WIRE_ROLE_GROUP, 0);
}

static size_t payload_size(const struct wire_message *message)
{
    return message->payload == NULL ? 0 : message->payload->size;
}

/* Whether the transport takes it shows when the parcel is posted. due: then at the latest; 0: at the end of this
 * round. */
static void pack(struct actor *self, struct actor_route *route, wire_time due,
                 const struct wire_message *message)
{
    if (route->parcel == NULL) {
        assert(self->open_count < WIRE_ROLE_COUNT);
        self->open[self->open_count++] = route;
        route->parcel_due = WIRE_NEVER;
        route->parcel_bytes = 0;
    }
    frames_pack(&route->parcel, message);
    route->parcel_bytes += payload_size(message);
    bool enough = frames_parcel_count(route->parcel) >= WIRE_COMPANY_SLOTS ||
                  route->parcel_bytes >= WIRE_COMPANY_BYTES;
    if (due < route->parcel_due)
        route->parcel_due = due;
    if (enough)
        route->parcel_due = 0;
}

bool actor_put_on(struct actor *self, struct actor_socket *socket, const struct wire_client *to,
                  const struct wire_message *message)
{
    socket->sent = true;
    return socket->channel != NULL ? socket->channel->send(socket->handle, to, message, &self->scratch)
                                   : frames_send(socket->handle, to, message, &self->scratch);
}

static bool put_outside(struct actor *self, const struct actor_route *route, const struct wire_message *message)
{
    const struct wire_client *to = route->routed ? &route->to : NULL;
    return actor_put_on(self, &self->sockets[route->socket], route->handle == self->door ? &message->client : to, message);
}

/* Out of this process. */
static void send_outside(struct actor *self, struct actor_route *route,
                         const struct wire_message *message)
{
    crash_at(CRASH_SEND_BEFORE);
    if (put_outside(self, route, message)) {
        route->sent++;
        route->sent_bytes += self->scratch.size + payload_size(message);
        if (route->link != NULL && link_sent(route->link, clock_now(), self->link_patience))
            self->relinked++;
    } else {
        route->refused++;
        if (route->link != NULL)
            link_refused(route->link, clock_now());
    }
    crash_at(CRASH_SEND_AFTER);
}

static void send_counted(struct actor *self, struct actor_route *route, struct wire_message message)
{
    message.payload = unsent_wrap(&route->unsent, message.payload);
    if (message.payload != NULL)
        send_outside(self, route, &message);
    else
        route->refused++;
    wire_message_clear(&message);
}

static void send_to_group(struct actor *self, struct actor_route *route, wire_replica to,
                          const struct wire_message *message)
{
    self->sockets[route->socket].sent = true;
    if (self->outlet.ops->send(self->outlet.self, to, message))
        route->sent++;
    else
        route->refused++;
}

void actor_send(struct actor *self, enum wire_role to, wire_replica to_replica,
                const struct wire_message *message)
{
    assert((unsigned)to < WIRE_ROLE_COUNT && to_replica < WIRE_REPLICA_COUNT_MAX);
    bool is_one = to == WIRE_ROLE_CLIENT || to == WIRE_ROLE_GROUP; /* for all of them */
    struct actor_route *route = &self->routes[to][is_one ? 0 : to_replica];
    assert(route->handle != NULL || to == WIRE_ROLE_MANAGER ||
           (self->reach.is_elastic && to_replica != self->self.replica));
    if (route->handle == NULL && !actor_reach_peer(self, to, to_replica))
        route->refused++;
    else if (to == WIRE_ROLE_GROUP)
        send_to_group(self, route, to_replica, message);
    else if (route->is_sibling)
        pack(self, route, 0, message);
    else if (payload_size(message) > UNSENT_SMALL_BYTES && self->sockets[route->socket].channel == NULL)
        send_counted(self, route, *message);
    else
        send_outside(self, route, message);
}

void actor_send_lazy(struct actor *self, enum wire_role to, const struct wire_message *message)
{
    struct actor_route *route = &self->routes[to][self->self.replica];
    assert(route->is_sibling);
    pack(self, route, self->company == 0 ? 0 : clock_now() + self->company, message);
}

wire_time actor_flush_due(const struct actor *self)
{
    wire_time first = WIRE_NEVER;
    for (size_t i = 0; i < self->open_count; i++) {
        if (self->open[i]->parcel_due < first)
            first = self->open[i]->parcel_due;
    }
    return first;
}

/* False: it was not taken. */
static bool post(struct actor_socket *socket, struct frames_parcel **parcel)
{
    bool is_taken = frames_post(socket->handle, parcel);
    socket->sent = socket->sibling == NULL;
    if (is_taken && socket->sibling != NULL) {
        atomic_fetch_add(&socket->far_end->posted, 1);
        bell_ring(socket->sibling->bell);
    }
    return is_taken;
}

/* Peers first, since their way is longest. Clients get their answers at the end of the round. */
void actor_flush(struct actor *self)
{
    size_t kept = 0;
    for (size_t i = 0; i < self->socket_count; i++) {
        const struct actor_socket *socket = &self->sockets[i];
        if (socket->sent && socket->channel != NULL && socket->link != ACTOR_LINK_CLIENTS)
            socket->channel->flush(socket->handle);
    }
    for (size_t i = 0; i < self->open_count; i++) {
        struct actor_route *route = self->open[i];
        size_t count = frames_parcel_count(route->parcel);
        if (route->parcel_due > 0 && route->parcel_due > clock_now()) {
            self->open[kept++] = route;
            continue;
        }
        if (post(&self->sockets[route->socket], &route->parcel))
            route->sent += count;
        else
            route->refused += count;
    }
    self->open_count = kept;
}

void actor_drop_packed(struct actor *self)
{
    for (size_t i = 0; i < self->open_count; i++)
        frames_parcel_destroy(&self->open[i]->parcel);
    self->open_count = 0;
}

void actor_look_again(struct actor *self)
{
    for (size_t i = 0; i < self->socket_count; i++) {
        struct actor_socket *socket = &self->sockets[i];
        int events = 0;
        size_t size = sizeof events;
        if (!socket->sent)
            continue;
        socket->sent = false;
        if (socket->link == ACTOR_LINK_GROUPS) {
            self->outlet.ops->flush(self->outlet.self);
            socket->ready = true;
            continue;
        }
        if (socket->link == ACTOR_LINK_PEER)
            actor_watch_soon(self);
        if (socket->channel == NULL && !socket->ready && zmq_getsockopt(socket->handle, ZMQ_EVENTS, &events, &size) == 0)
            socket->ready = (events & ZMQ_POLLIN) != 0;
    }
}

/* --- who speaks ------------------------------------------------------------------------------- */

static bool is_of_group(const struct actor *self, const struct wire_sender *sender)
{
    return wire_sender_same_group(sender, &self->self);
}

/* Whether a role of another replica signs so, whatever its cluster and group are. */
static bool signs_as_peer(const struct actor *self, const struct wire_sender *sender)
{
    return connects_to_peers(sender->role) && sender->replica < self->replica_count &&
           sender->replica != self->self.replica;
}

static bool from_peer(const struct actor *self, const struct wire_message *message)
{
    if (!signs_as_peer(self, &message->sender))
        return false;
    struct wire_client expected = name_of(message->sender.role, message->sender.replica);
    return message->client.size >= expected.size &&
           memcmp(expected.bytes, message->client.bytes, expected.size) == 0;
}

/* A peer that has heard nothing from here yet asks so, and so does a node before it joins. */
static bool asks_who_is_here(const struct wire_message *message)
{
    return message->type == WIRE_MESSAGE_STATUS_ASK && message->sender.role == WIRE_ROLE_CLIENT;
}

/* Restarts and cut connections leave such messages at the peers' port. When a peer connects again, libzmq gives what
 * is left of its old connection a routing id that begins with 0. */
static bool is_stale(const struct actor *self, const struct wire_message *message)
{
    return message->client.bytes[0] == 0 && is_of_group(self, &message->sender) && signs_as_peer(self, &message->sender);
}

static bool speaker_fits(const struct actor *self, const struct actor_socket *socket,
                         const struct wire_message *message)
{
    switch (socket->link) {
    case ACTOR_LINK_SIBLING:
    case ACTOR_LINK_PEER:
        return message->sender.role == socket->role && message->sender.replica == socket->replica;
    case ACTOR_LINK_PEERS:
        return from_peer(self, message) || asks_who_is_here(message);
    case ACTOR_LINK_CLIENTS:
        return message->sender.role == WIRE_ROLE_CLIENT;
    case ACTOR_LINK_MANAGER:
        return message->sender.role == WIRE_ROLE_API &&
               message->sender.group == WIRE_GROUP_MANAGERS &&
               message->sender.replica == socket->replica;
    case ACTOR_LINK_GROUPS:
        return message->sender.role == WIRE_ROLE_API;
    }
    return false;
}

static enum frames_outcome unpack(struct actor_socket *socket, struct wire_message *message)
{
    bool counts = socket->sibling != NULL && frames_inbox_is_empty(&socket->inbox);
    if (counts && !actor_socket_has_parcel(socket))
        return FRAMES_NOTHING;
    enum frames_outcome outcome = frames_unpack(&socket->inbox, socket->handle, message);
    socket->taken += counts && outcome != FRAMES_NOTHING;
    return outcome;
}

static enum frames_outcome take_message(const struct actor *self, struct actor_socket *socket,
                                        struct wire_message *message)
{
    if (socket->channel != NULL)
        return socket->channel->receive(socket->handle, message);
    switch (socket->link) {
    case ACTOR_LINK_GROUPS:
        return self->outlet.ops->receive(self->outlet.self, message) ? FRAMES_MESSAGE : FRAMES_NOTHING;
    case ACTOR_LINK_SIBLING:
        return unpack(socket, message);
    case ACTOR_LINK_PEERS:
        return frames_receive_head(socket->handle, FRAMES_OUTSIDE | FRAMES_ROUTED, message,
                                   &socket->inbox.frame);
    default:
        return frames_receive(socket->handle, FRAMES_OUTSIDE, message);
    }
}

/* The connection behind a socket, or NULL. */
static struct link *link_of(struct actor *self, const struct actor_socket *socket)
{
    if (socket->link != ACTOR_LINK_PEER && socket->link != ACTOR_LINK_MANAGER)
        return NULL;
    return self->routes[socket->role][socket->replica].link;
}

enum { ORIGIN_BYTES = WIRE_ADDRESS_TEXT_MAX + 8 };

/* Where the message that was received last came from, in brackets and behind a blank; empty: not known. */
static const char *origin_of(struct actor *self, const struct actor_socket *socket, char text[ORIGIN_BYTES])
{
    const struct link *link = link_of(self, socket);
    char host[WIRE_NUMBER_BYTES];
    const char *address = link != NULL                     ? link->dial.address
                          : socket->channel == NULL        ? frames_host(&socket->inbox.frame)
                          : socket->link == ACTOR_LINK_PEERS ? door_last_host(socket->handle, host)
                                                           : NULL;
    text[0] = '\0';
    if (address != NULL)
        snprintf(text, ORIGIN_BYTES, " (%s)", address);
    return text;
}

static void say_fault(struct actor *self, const struct actor_socket *socket,
                      enum frames_outcome outcome)
{
    static const char *const places[] = {
        [ACTOR_LINK_SIBLING] = "another actor",
        [ACTOR_LINK_PEER] = "a peer",
        [ACTOR_LINK_PEERS] = "the peers' port",
        [ACTOR_LINK_CLIENTS] = "the clients' port",
        [ACTOR_LINK_MANAGER] = "a manager",
        [ACTOR_LINK_GROUPS] = "another group",
    };
    char origin[ORIGIN_BYTES];
    wire_say_gated(&self->gate, clock_now(), "%s: dropped a message from %s%s: bad %s",
                   self->role.ops->name, places[socket->link], origin_of(self, socket, origin),
                   frames_outcome_text(outcome));
}

/* Names the node that signed the message, and what a person has to mend. */
static void say_stranger(struct actor *self, const struct actor_socket *socket,
                         const struct wire_sender *sender)
{
    static const char *const remedies[] = {
        [ACTOR_LINK_PEERS] = "it is no peer of this replica; correct --peer_addrs there",
        [ACTOR_LINK_CLIENTS] = "this port is for clients; correct --peer_addrs there",
        [ACTOR_LINK_MANAGER] = "--manager_addrs has that address for another node",
        [ACTOR_LINK_GROUPS] = "the managers have that address for a server's port for clients",
    };
    char name[WIRE_NODE_TEXT_MAX], origin[ORIGIN_BYTES];
    bool is_client = sender->role == WIRE_ROLE_CLIENT;
    bool is_foreign = !is_client && !link_is_of_cluster(&self->self, sender);
    if (!is_client && !is_foreign && sender->group == self->self.group && sender->incarnation != self->self.incarnation)
        return; /* no flag is wrong: the server of the earlier incarnation starts over by itself */
    wire_node_text(sender->group, sender->replica, name);
    wire_say_gated(&self->gate, clock_now(), "%s: dropped a message from %s%s%s: %s",
                   self->role.ops->name, is_client ? "a client" : name,
                   is_foreign ? " of another cluster" : "", origin_of(self, socket, origin),
                   remedies[socket->link]);
}

/* Whether a message shows that the connection leads where it should. A peer's number is that of replicas of other
 * groups, too. */
static bool is_sign_of_life(const struct actor *self, const struct actor_socket *socket,
                            const struct wire_sender *sender)
{
    return socket->link != ACTOR_LINK_PEER || is_of_group(self, sender);
}

/* Another peer than the expected one is at an address for peers: then that is where it is. */
static void note_place(const struct actor *self, const char *address, const struct wire_sender *found)
{
    struct wire_seat seat = {.group = found->group, .replica = found->replica};
    if (!is_of_group(self, found) || found->replica == self->self.replica || found->role == WIRE_ROLE_API)
        return;
    snprintf(seat.p2p, sizeof seat.p2p, "%s", address);
    places_put(&seat);
}

/* An address of --peer_addrs leads to `found` in place of that peer. Where the peer itself is may show at once: then
 * the flag is wrong, and does no harm. */
static void say_wrong_peer(struct actor *self, struct link *link, wire_replica peer,
                           const struct wire_sender *found)
{
    char line[LINK_LINE_BYTES];
    wire_time now = clock_now();
    if (link_judge(link->dial.address, &self->self, peer, found, line))
        return;
    note_place(self, link->dial.address, found);
    places_forget(self->self.group, peer, link->dial.address);
    if (places_mislead(self->self.group, peer))
        wire_warn("%s", line);
    if (link_mislead(link, now))
        return;
    bool is_sure = link_is_of_cluster(&self->self, found) && !wire_dial_is_name(link->dial.address);
    if (is_sure && now - self->started < LINK_TRIAL && now - link->misled >= LINK_HOPE)
        wire_say_die(WIRE_EXIT_TOPOLOGY, "%s", line);
}

static bool is_self(const struct actor *self, const struct wire_sender *sender)
{
    return sender->cluster == self->self.cluster && sender->group == self->self.group &&
           sender->replica == self->self.replica && sender->start == self->self.start &&
           birth_equal(sender->birth, self->self.birth);
}

/* On a link: the kernel connects a socket to its own end if the port that it looks for is free. */
static bool is_echo(const struct actor *self, const struct wire_sender *sender)
{
    return sender->role == WIRE_ROLE_CLIENT || (is_self(self, sender) && sender->role == self->self.role);
}

/* This replica's question to that peer came back to it. */
static void judge_own(struct actor *self, const struct wire_message *message)
{
    if (message->type != WIRE_MESSAGE_STATUS_ASK || message->status_ask.tag >= self->replica_count)
        return;
    wire_replica peer = (wire_replica)message->status_ask.tag;
    struct link *link = self->routes[WIRE_ROLE_ACCEPTOR][peer].link;
    if (link != NULL)
        say_wrong_peer(self, link, peer, &self->self);
}

/* The sender is not the one expected here: the flags may be wrong, or it is nothing. Says what a person has to mend. */
static enum frames_outcome judge_sender(struct actor *self, const struct actor_socket *socket,
                                        const struct wire_message *message)
{
    struct link *link = link_of(self, socket);
    if (socket->link == ACTOR_LINK_PEERS && is_stale(self, message))
        return FRAMES_STALE;
    if (link != NULL && is_echo(self, &message->sender)) {
        link_renew(link);
        return FRAMES_STALE;
    }
    if (link != NULL && socket->link == ACTOR_LINK_PEER)
        say_wrong_peer(self, link, socket->replica, &message->sender);
    else if (socket->link == ACTOR_LINK_PEERS && is_self(self, &message->sender))
        judge_own(self, message);
    else if (socket->link != ACTOR_LINK_SIBLING && socket->link != ACTOR_LINK_PEER)
        say_stranger(self, socket, &message->sender);
    return FRAMES_BAD_SENDER;
}

/* To a peer's acceptor. What gets lost is told again when the peer, or this process, starts again. */
static void tell_place(struct actor *self, wire_replica peer)
{
    struct wire_message message = {.type = WIRE_MESSAGE_HERE, .sender = self->self};
    struct wire_writer seats = {0};
    places_tell(&self->seat, &seats);
    message.payload = wire_writer_take(&seats);
    wire_writer_free(&seats);
    send_outside(self, &self->routes[WIRE_ROLE_ACCEPTOR][peer], &message);
    wire_message_clear(&message);
}

bool actor_hear_place(const struct actor *self, const struct wire_message *message)
{
    if (!is_of_group(self, &message->sender))
        return false;
    const struct link *link = self->routes[WIRE_ROLE_ACCEPTOR][message->sender.replica].link;
    return places_hear(buf_span(message->payload), &message->sender, link == NULL ? NULL : link->dial.address);
}

/* A manager says in its STATUS where managers were moved to. */
static void learn_from_manager(const struct wire_message *message)
{
    struct wire_reader in = wire_reader_of(buf_span(message->payload));
    struct wire_figure figure;
    struct wire_seat seat;
    while (wire_figure_next(&in, &figure)) {
        if (wire_seat_of_figure(&figure, &seat))
            places_put(&seat);
    }
}

/* The peer may be another process than before. Its streamer is spoken to before it says anything, so that one's identity
 * follows from its proposer's. */
static void note_identity(struct actor *self, const struct wire_message *message)
{
    const struct wire_sender *sender = &message->sender;
    if (sender->role == WIRE_ROLE_CLIENT || !is_of_group(self, sender))
        return;
    self->routes[sender->role][sender->replica].to = message->client;
    link_note_peer(sender, clock_now());
    if (sender->role != WIRE_ROLE_PROPOSER)
        return;
    struct wire_client *streamer = &self->routes[WIRE_ROLE_STREAMER][sender->replica].to;
    *streamer = message->client;
    streamer->bytes[0] = LETTER_STREAMER;
}

bool actor_take_outside(struct actor *self, struct actor_socket *socket, const struct wire_message *message)
{
    bool is_held = socket->link == ACTOR_LINK_PEERS && actor_holds_back(self, message);
    if (socket->link == ACTOR_LINK_PEERS && !is_held)
        note_identity(self, message);
    if (socket->link == ACTOR_LINK_PEER)
        actor_hear_peer(self, message);
    if (socket->link == ACTOR_LINK_PEERS && message->type == WIRE_MESSAGE_STATUS_ASK) {
        struct wire_message answer = actor_status(self, message);
        actor_put_on(self, socket, &message->client, &answer);
        wire_message_clear(&answer);
        return true;
    }
    if (message->type == WIRE_MESSAGE_HERE && !is_held) {
        self->senseless_places += socket->link != ACTOR_LINK_PEERS || !actor_hear_place(self, message);
        return true;
    }
    if (socket->link == ACTOR_LINK_MANAGER && message->type == WIRE_MESSAGE_STATUS)
        learn_from_manager(message); /* the role reads it, too */
    if (socket->link != ACTOR_LINK_PEER || message->type != WIRE_MESSAGE_STATUS)
        return is_held;
    say_wrong_peer(self, link_of(self, socket), socket->replica, &message->sender);
    return true;
}

/* A link that sends notices by itself that its peer was moved. An idle one has to look. */
static void tend_links(struct actor *self, wire_time now)
{
    struct wire_message question;
    for (int role = 0; role < WIRE_ROLE_COUNT; role++) {
        for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
            struct actor_route *route = &self->routes[role][i];
            if (route->link == NULL)
                continue;
            link_follow(route->link, now);
            link_follow_asker(route->link);
            if (link_doubts_manager(route->link, &question))
                send_outside(self, route, &question);
        }
    }
}

static void say_narrow(const struct actor *self, const struct link *link, wire_replica peer)
{
    char name[WIRE_NODE_TEXT_MAX];
    wire_node_text(self->self.group, peer, name);
    wire_warn("large packets do not reach %s at %s, though small ones do: see to it that the network takes packets of 1280 "
              "bytes",
              name, link->dial.address);
}

void actor_look_at_links(struct actor *self, wire_time now)
{
    struct wire_message question;
    bool all_known = true;
    if (now < self->links_due)
        return;
    tend_links(self, now);
    unsigned peers = actor_reach_all(self);
    for (wire_replica peer = 0; self->asks_peers && peer < self->replica_count; peer++) {
        struct actor_route *route = &self->routes[WIRE_ROLE_ACCEPTOR][peer];
        if (route->link == NULL || (peers >> peer & 1) == 0)
            continue;
        if (link_look(route->link, now, &self->self, peer, &question))
            send_outside(self, route, &question);
        if (link_is_narrow(route->link, now))
            say_narrow(self, route->link, peer);
        all_known = all_known && route->link->heard_at != 0;
    }
    /* The others follow the one that asks: what it finds out about a peer is news soon after the start. */
    bool begins = (!all_known || !self->asks_peers) && now - self->started < LINK_TRIAL;
    self->links_due = now + (begins ? LINK_FIRST_LOOK : LINK_LOOK);
}

void actor_watch_soon(struct actor *self)
{
    wire_time due = self->lines_paced - (LINE_BURST - 1) * LINE_LOOK;
    if (self->role.ops->line != NULL && due < self->lines_due)
        self->lines_due = due;
}

bool actor_socket_is_connected(struct actor_socket *socket)
{
    int events = 0;
    size_t size = sizeof events;
    if (socket->channel != NULL)
        return dealer_is_connected(socket->handle);
    if (zmq_getsockopt(socket->handle, ZMQ_EVENTS, &events, &size) != 0)
        return false;
    socket->ready = socket->ready || (events & ZMQ_POLLIN) != 0; /* its descriptor may no longer tell */
    return (events & ZMQ_POLLOUT) != 0;
}

bool actor_watch_lines(struct actor *self, wire_time now)
{
    bool news = false, goes_on = false;
    if (now + LINE_EARLY < self->lines_due)
        return false;
    self->lines_paced = wire_time_min(wire_time_max(self->lines_paced, now) + LINE_LOOK, now + LINE_BURST * LINE_LOOK);
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        const struct actor_route *route = &self->routes[WIRE_ROLE_ACCEPTOR][peer];
        if (route->link == NULL)
            continue;
        struct line *line = &route->link->line;
        if (line_look(line, now, actor_socket_is_connected(&self->sockets[route->socket]), &route->link->dial)) {
            self->role.ops->line(self->role.self, now, peer, !line->refused, &self->out);
            news = true;
        }
        goes_on = goes_on || line_is_tried(line);
    }
    self->lines_due = goes_on ? now + LINE_LOOK : WIRE_NEVER;
    return news;
}

static bool is_foreign_manager(struct actor *self, const struct actor_socket *socket,
                               const struct wire_message *message)
{
    struct link *link = socket->link == ACTOR_LINK_MANAGER ? link_of(self, socket) : NULL;
    if (link == NULL || link_admits_manager(link, self->self.cluster, message))
        return false;
    wire_say_gated(&self->gate, clock_now(),
                   "%s: ignoring the manager at %s: it is of cluster %016" PRIx64 ", and this server of %016" PRIx64,
                   self->role.ops->name, link->dial.address, link->manager_cluster, self->self.cluster);
    return true;
}

enum frames_outcome actor_receive(struct actor *self, struct actor_socket *socket,
                                  struct wire_message *message)
{
    enum frames_outcome outcome = take_message(self, socket, message);
    if (outcome == FRAMES_NOTHING)
        return outcome;
    if (outcome == FRAMES_MESSAGE && !speaker_fits(self, socket, message)) {
        outcome = judge_sender(self, socket, message);
        wire_message_clear(message);
    } else if (outcome == FRAMES_MESSAGE && is_foreign_manager(self, socket, message)) {
        outcome = FRAMES_BAD_SENDER;
        wire_message_clear(message);
    }
    self->received[outcome]++;
    struct link *link = outcome == FRAMES_MESSAGE ? link_of(self, socket) : NULL;
    if (link != NULL && is_sign_of_life(self, socket, &message->sender)) {
        link_heard(link);
        if (self->asks_peers && link_should_tell(link, &message->sender))
            tell_place(self, socket->replica);
    }
    if (outcome == FRAMES_MESSAGE && socket->link == ACTOR_LINK_PEERS && !asks_who_is_here(message) &&
        !is_of_group(self, &message->sender))
        say_stranger(self, socket, &message->sender); /* whom the role answers, or counts and drops */
    if (outcome == FRAMES_MESSAGE)
        return outcome;
    if (socket->link == ACTOR_LINK_SIBLING) {
        wire_warn("%s: bug: a message from the %s of this process has a bad %s",
                  self->role.ops->name, wire_role_text(socket->role), frames_outcome_text(outcome));
        abort();
    }
    if (outcome != FRAMES_BAD_SENDER && outcome != FRAMES_STALE)
        say_fault(self, socket, outcome);
    return outcome;
}
