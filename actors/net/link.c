#include "actors/net/link.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

#include "smr/config.h"
#include "wire/base/buf.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"

/* Peers that answer only to plain names, a bit each. All links of this process to them use those
 * names. */
static atomic_uint plain_peers;

/* The peers' processes, as their messages show them. */
static struct {
    _Atomic uint64_t life;     /* smr_life: tells one process from the next */
    _Atomic wire_time met_at;  /* when its first message came; 0: none has */
    _Atomic uint64_t found_at; /* hash of the endpoint where it last answered a link that asks */
    atomic_size_t turn;        /* of that link's dial */
} peers[WIRE_REPLICA_COUNT_MAX];

static bool wants_plain(const struct link *self)
{
    return self->identity.size > 0 && (atomic_load(&plain_peers) >> self->replica & 1) != 0;
}

static size_t identity_bytes(const struct link *self)
{
    return self->is_plain ? LINK_NAME_BYTES : self->identity.size;
}

/* Sets the socket's identity, which takes effect with the next connection. */
static void introduce(struct link *self)
{
    size_t size = identity_bytes(self);
    int failed =
        size == 0 ? 0 : zmq_setsockopt(self->socket, ZMQ_ROUTING_ID, self->identity.bytes, size);
    assert(failed == 0);
    (void)failed;
}

/* Reconnects from `old` to the dial's endpoint; either may be empty. Disconnects first, since the
 * peer's ROUTER keeps only the younger of two connections with one identity. */
static void move(struct link *self, const char *old)
{
    const char *endpoint = self->dial.endpoint;
    if (self->dealer != NULL) {
        struct wire_ends ends;
        dealer_connect(self->dealer, wire_dial_last_ends(&self->dial, &ends) ? &ends : NULL,
                       identity_bytes(self));
        return;
    }
    int ipv6 = strchr(endpoint, '[') != NULL;
    int failed = old[0] == '\0' ? 0 : zmq_disconnect(self->socket, old);
    assert(failed == 0);
    failed = zmq_setsockopt(self->socket, ZMQ_IPV6, &ipv6, sizeof ipv6);
    assert(failed == 0);
    introduce(self);
    failed = endpoint[0] == '\0' ? 0 : zmq_connect(self->socket, endpoint);
    assert(failed == 0);
    (void)failed;
}

static struct link *begin(struct link *self, const char *address, wire_time now)
{
    snprintf(self->listed, sizeof self->listed, "%s", address);
    wire_dial_begin(&self->dial, address, now);
    move(self, "");
    return self;
}

struct link *link_new(void *socket, const char *address, wire_time now)
{
    struct link *self = wire_calloc(1, sizeof *self);
    size_t size = sizeof self->identity.bytes;
    int failed = zmq_getsockopt(socket, ZMQ_ROUTING_ID, self->identity.bytes, &size);
    assert(failed == 0);
    (void)failed;
    self->identity.size = (uint8_t)size;
    self->socket = socket;
    return begin(self, address, now);
}

struct link *link_new_builtin(struct dealer *dealer, const char *address, wire_time now)
{
    struct link *self = wire_calloc(1, sizeof *self);
    self->identity = dealer_identity(dealer);
    self->dealer = dealer;
    return begin(self, address, now);
}

void link_free(struct link **link)
{
    if (*link != NULL) {
        line_end(&(*link)->line);
        gauge_end(&(*link)->gauge);
    }
    free(*link);
    *link = NULL;
}

bool link_follow(struct link *self, wire_time now)
{
    char address[WIRE_ADDRESS_TEXT_MAX], old[WIRE_ENDPOINT_BYTES];
    if (self->is_plain != wants_plain(self)) {
        self->is_plain = !self->is_plain;
        link_renew(self);
        return true;
    }
    uint64_t version = places_version();
    if (!self->has_seat || self->places == version)
        return false;
    self->places = version;
    if (self->tries_listed || !places_find(self->group, self->replica, self->port, address))
        memcpy(address, self->listed, sizeof address);
    if (strcmp(address, self->dial.address) == 0)
        return false;
    memcpy(old, self->dial.endpoint, sizeof old);
    wire_dial_begin(&self->dial, address, now);
    self->unanswered = self->misled = 0;
    move(self, old);
    return true;
}

/* Reconnects, and returns true, if the host's name leads to another IP address by now. */
static bool follow_name(struct link *self)
{
    char old[WIRE_ENDPOINT_BYTES];
    if (!wire_dial_follow(&self->dial, old))
        return false;
    self->unanswered = 0;
    move(self, old);
    return true;
}

static uint64_t hash_of_endpoint(const struct link *self)
{
    return wire_hash(span_text(self->dial.endpoint));
}

void link_follow_asker(struct link *self)
{
    uint64_t found_at = atomic_load(&peers[self->replica].found_at);
    if (self->asks || self->port != PLACES_P2P || found_at == 0 ||
        found_at == hash_of_endpoint(self))
        return;
    self->dial.turn = atomic_load(&peers[self->replica].turn);
    follow_name(self);
}

void link_seat(struct link *self, uint32_t group, wire_replica replica, enum places_port port)
{
    self->group = group;
    self->replica = replica;
    self->port = port;
    self->has_seat = true;
    self->places = UINT64_MAX;
    link_follow(self, self->dial.down_since);
}

bool link_mislead(struct link *self, wire_time now)
{
    if (self->misled == 0)
        self->misled = now;
    if (self->tries_listed)
        self->places = UINT64_MAX;
    self->tries_listed = false;
    return link_follow(self, now);
}

bool link_should_tell(struct link *self, const struct wire_sender *peer)
{
    uint64_t life = smr_life(peer), version = places_version();
    if (self->told_life == life && self->told_places == version)
        return false;
    self->told_life = life;
    self->told_places = version;
    return true;
}

void link_renew(struct link *self)
{
    char old[WIRE_ENDPOINT_BYTES];
    self->unanswered = 0;
    wire_dial_again(&self->dial, old);
    move(self, old);
}

bool link_sent(struct link *self, wire_time now, wire_time patience)
{
    if (link_follow(self, now))
        return true;
    wire_dial_up(&self->dial);
    self->was_up = true;
    if (self->unanswered == 0)
        self->unanswered = now;
    if (now - self->unanswered >= LINK_SILENCE && follow_name(self))
        return true;
    bool greets = self->asks && !self->greeted && patience > LINK_GREETING;
    if (now - self->unanswered < (greets ? LINK_GREETING : patience))
        return false;
    if (self->asks) {
        atomic_fetch_xor(&plain_peers, 1u << self->replica);
        self->greeted = self->is_plain = !self->is_plain;
    }
    self->fell_silent = true;
    link_renew(self);
    return true;
}

bool link_is_narrow(struct link *self, wire_time now)
{
    bool silent = self->fell_silent;
    self->fell_silent = false;
    return gauge_look(&self->gauge, now, silent, &self->dial);
}

void link_note_peer(const struct wire_sender *peer, wire_time now)
{
    if (atomic_exchange(&peers[peer->replica].life, smr_life(peer)) != smr_life(peer))
        atomic_store(&peers[peer->replica].met_at, now);
}

/* Returns true if ZeroMQ has given up: the link has been down since before the peer's present
 * process first sent a message, and LINK_RETURN has passed since that message. */
static bool is_given_up(const struct link *self, wire_time now)
{
    bool is_to_peer = self->has_seat && self->port == PLACES_P2P;
    wire_time met_at = is_to_peer ? atomic_load(&peers[self->replica].met_at) : 0;
    return self->dial.down_since != 0 && self->dial.down_since < met_at &&
           now - met_at >= LINK_RETURN;
}

/* If all hosts get new addresses, only the flags know them, and only the managers can log them. So a
 * manager that has never reached a moved peer tries the logged address and the listed one in turn. */
static void try_other_address(struct link *self, wire_time now)
{
    if (!self->has_seat || self->group != WIRE_GROUP_MANAGERS || self->port != PLACES_P2P ||
        (self->was_up && !self->tries_listed) || self->dial.down_since == 0 ||
        now - self->dial.down_since < LINK_LOOK)
        return;
    self->tries_listed = !self->tries_listed;
    self->places = UINT64_MAX;
}

void link_refused(struct link *self, wire_time now)
{
    char old[WIRE_ENDPOINT_BYTES];
    try_other_address(self, now);
    self->greeted = false; /* the peer may come back as another version */
    if (!link_follow(self, now) && wire_dial_down(&self->dial, now, old))
        move(self, old);
    if (is_given_up(self, now)) {
        self->dial.down_since = now;
        move(self, self->dial.endpoint);
    }
}

/* --- which node answers ----------------------------------------------------------------------- */

bool link_look(struct link *self, wire_time now, const struct wire_sender *own, wire_replica peer,
               struct wire_message *question)
{
    bool speaks = self->heard;
    if (speaks) {
        self->heard_at = now;
        atomic_store(&peers[peer].turn, self->dial.turn);
        atomic_store(&peers[peer].found_at, hash_of_endpoint(self));
    }
    self->heard = false;
    *question = (struct wire_message){.type = WIRE_MESSAGE_STATUS_ASK, .sender = *own};
    question->status_ask.tag = peer;
    if (self->heard_at == 0 && self->unanswered != 0 && now - self->unanswered >= LINK_SILENCE)
        question->sender = (struct wire_sender){.role = WIRE_ROLE_CLIENT};
    return !speaks;
}

bool link_admits_manager(struct link *self, uint64_t cluster, const struct wire_message *message)
{
    struct wire_figure named;
    if (self->manager_life != smr_life(&message->sender))
        self->manager_cluster = 0;
    self->manager_life = smr_life(&message->sender);
    if (message->type == WIRE_MESSAGE_STATUS &&
        wire_figure_find(buf_span(message->payload), "map.cluster", &named))
        self->manager_cluster = named.number;
    return self->manager_cluster == 0 || self->manager_cluster == cluster;
}

bool link_doubts_manager(const struct link *self, struct wire_message *question)
{
    *question = (struct wire_message){.type = WIRE_MESSAGE_STATUS_ASK,
                                      .sender = {.role = WIRE_ROLE_CLIENT}};
    return self->manager_life != 0 && self->manager_cluster == 0;
}

static bool is_manager(const struct wire_sender *node)
{
    return node->group == WIRE_GROUP_MANAGERS;
}

bool link_is_of_cluster(const struct wire_sender *own, const struct wire_sender *found)
{
    return found->cluster == own->cluster || is_manager(found) != is_manager(own);
}

bool link_judge(const char *address, const struct wire_sender *own, wire_replica peer,
                const struct wire_sender *found, char line[LINK_LINE_BYTES])
{
    char wanted[WIRE_NODE_TEXT_MAX], there[WIRE_NODE_TEXT_MAX];
    wire_node_text(own->group, peer, wanted);
    wire_node_text(found->group, found->replica, there);
    if (found->role == WIRE_ROLE_API)
        snprintf(
            line, LINK_LINE_BYTES,
            "--peer_addrs: '%s' is given for %s, but that is the port for clients of %s; give the "
            "address of its --p2p_listen",
            address, wanted, there);
    else if (!link_is_of_cluster(own, found))
        snprintf(line, LINK_LINE_BYTES,
                 "--peer_addrs: '%s' is given for %s, but %s of another cluster, or with other "
                 "flags about "
                 "the cluster, answers there",
                 address, wanted, there);
    else if (found->group == own->group && found->replica == own->replica)
        snprintf(line, LINK_LINE_BYTES,
                 "--peer_addrs: '%s' is given for %s, but leads to %s itself; list the other "
                 "replicas only, or the whole group in its order",
                 address, wanted, there);
    else if (found->group != own->group || found->replica != peer)
        snprintf(
            line, LINK_LINE_BYTES,
            "--peer_addrs: '%s' is given for %s, but %s answers there; list the other replicas in "
            "their order",
            address, wanted, there);
    else
        return true;
    return false;
}
