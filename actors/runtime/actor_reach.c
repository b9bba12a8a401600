/* The sockets to peers. A running replica opens more when its group grows: links to seats that its
 * flags do not name, and the peer port if it was alone. A new seat connects to the others first and
 * tells them its address (actors/net/places.h). */
#include "actors/runtime/actor_private.h"

#include <assert.h>

#include "actors/os/clock.h"
#include "actors/net/socket.h"

#define LISTEN_AGAIN (1 * WIRE_SECOND)

bool actor_listen_to_peers(struct actor *self, const char *address, char *problem)
{
    const struct actor_peer_sockets *kind = &self->peer_sockets;
    void *handle = kind->are_builtin
                       ? door_open_for_peers("--p2p_listen", address, kind->keys, problem)
                       : socket_bind_peers(kind->context, "--p2p_listen", address, problem);
    if (handle != NULL)
        actor_add_channel(self, handle, kind->are_builtin ? &door_channel : NULL, ACTOR_LINK_PEERS,
                          WIRE_ROLE_PROPOSER, 0);
    return handle != NULL;
}

void actor_peers_address(const struct actor *self, char address[DOOR_ADDRESS_BYTES])
{
    const struct actor_socket *socket = self->sockets;
    while (socket->link != ACTOR_LINK_PEERS) {
        socket++;
        assert(socket < self->sockets + self->socket_count);
    }
    if (socket->channel != NULL)
        door_address(socket->handle, address);
    else
        socket_bound_address(socket->handle, address);
}

bool actor_add_peer(struct actor *self, const struct wire_client *identity, enum wire_role role,
                    wire_replica peer, char *problem)
{
    const struct actor_peer_sockets *kind = &self->peer_sockets;
    void *handle = kind->are_builtin ? dealer_new(identity, kind->keys, problem)
                                     : socket_new_peer(kind->context, identity, problem);
    if (handle != NULL)
        actor_add_channel(self, handle, kind->are_builtin ? &dealer_channel : NULL,
                          role == WIRE_ROLE_MANAGER ? ACTOR_LINK_MANAGER : ACTOR_LINK_PEER, role,
                          peer);
    return handle != NULL;
}

/* A courier connects to a manager that was added after this process started. */
static bool reach_manager(struct actor *self, wire_replica manager)
{
    char address[WIRE_ADDRESS_TEXT_MAX], problem[SOCKET_PROBLEM_BYTES];
    if (!places_find(WIRE_GROUP_MANAGERS, manager, PLACES_API, address))
        return false;
    if (!actor_add_peer(self, NULL, WIRE_ROLE_MANAGER, manager, problem)) {
        wire_say_gated(&self->gate, clock_now(), "%s", problem);
        return false;
    }
    actor_connect(self, WIRE_ROLE_MANAGER, manager, address);
    return true;
}

bool actor_reach_peer(struct actor *self, enum wire_role role, wire_replica peer)
{
    char address[WIRE_ADDRESS_TEXT_MAX], problem[SOCKET_PROBLEM_BYTES];
    const struct actor_reach *reach = &self->reach;
    if (self->routes[role][peer].handle != NULL)
        return true;
    if (role == WIRE_ROLE_MANAGER)
        return reach_manager(self, peer);
    if (reach->identity.size == 0 || role != reach->there || peer == self->self.replica)
        return false;
    const char *listed = reach->listed[peer];
    bool is_listed = listed != NULL && listed[0] != '\0';
    if (!is_listed && !places_find(self->self.group, peer, PLACES_P2P, address))
        return false;
    if (!actor_add_peer(self, &reach->identity, role, peer, problem)) {
        wire_say_gated(&self->gate, clock_now(), "%s", problem);
        return false;
    }
    actor_connect(self, role, peer, is_listed ? listed : address);
    return true;
}

/* Connects to all known peers at once. A streamer cannot connect on demand, since a peer asks it
 * for a snapshot through the streamer's own connection. */
unsigned actor_reach_all(struct actor *self)
{
    unsigned peers = (1u << self->seats) - 1;
    if (self->reach.identity.size == 0)
        return peers;
    peers |= places_heard_peers();
    for (wire_replica peer = 0; peer < WIRE_REPLICA_COUNT_MAX; peer++) {
        if ((peers >> peer & 1) != 0)
            actor_reach_peer(self, self->reach.there, peer);
    }
    return peers;
}

void actor_reach_note(struct actor *self, const struct wire_message *message)
{
    if (message->type == WIRE_MESSAGE_ELECTORATE && self->reach.opens_port)
        self->wants_peers = true;
    if (message->type != WIRE_MESSAGE_HEARD || message->heard.known.voters == 0)
        return;
    uint8_t seats = wire_electorate_seats(&message->heard.known);
    if (seats > self->seats)
        self->links_due = 0;
    self->seats = seats;
}

void actor_reach_listen(struct actor *self, wire_time now)
{
    char problem[SOCKET_PROBLEM_BYTES];
    if (!self->wants_peers || now < self->listen_again)
        return;
    self->listen_again = now + LISTEN_AGAIN;
    const char *address = self->reach.p2p_listen;
    if (!actor_listen_to_peers(self, address, problem)) {
        wire_say_gated(&self->gate, now, "the group cannot grow: %s", problem);
        return;
    }
    wire_say("listening on %s for peers: the group grows", address);
    self->reach.opens_port = false;
    self->wants_peers = false;
}
