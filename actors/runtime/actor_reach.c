/* The sockets that a running replica opens when its group grows: links to seats that its flags do
 * not name, and the peer port if it was alone. A new seat connects to the others first and tells
 * them its address (actors/net/places.h). */
#include "actors/runtime/actor_private.h"

#include "actors/os/clock.h"
#include "actors/net/socket.h"

#define LISTEN_AGAIN (1 * WIRE_SECOND)

bool actor_reach_peer(struct actor *self, enum wire_role role, wire_replica peer)
{
    char address[WIRE_ADDRESS_TEXT_MAX], problem[SOCKET_PROBLEM_BYTES];
    const struct actor_reach *reach = &self->reach;
    if (self->routes[role][peer].handle != NULL)
        return true;
    if (reach->identity.size == 0 || role != reach->there || peer == self->self.replica)
        return false;
    const char *listed = reach->listed[peer];
    bool is_listed = listed != NULL && listed[0] != '\0';
    if (!is_listed && !places_find(self->self.group, peer, PLACES_P2P, address))
        return false;
    void *socket = socket_new_peer(reach->context, &reach->identity, problem);
    if (socket == NULL) {
        wire_say_gated(&self->gate, clock_now(), "%s", problem);
        return false;
    }
    actor_add_socket(self, socket, ACTOR_LINK_PEER, role, peer);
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
    void *socket = socket_bind_peers(self->reach.context, "--p2p_listen", address, problem);
    if (socket == NULL) {
        wire_say_gated(&self->gate, now, "the group cannot grow: %s", problem);
        return;
    }
    actor_add_socket(self, socket, ACTOR_LINK_PEERS, WIRE_ROLE_PROPOSER, 0);
    wire_say("listening on %s for peers: the group grows", address);
    self->reach.opens_port = false;
    self->wants_peers = false;
}
