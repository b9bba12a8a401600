#include "actors/runtime/replica.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "actors/os/random.h"
#include "wire/base/address.h"

const struct replica_placement replica_thread_per_actor = {
    .name = "role",
    .threads = {0, 1, 2, 3, 4, 5, 6, 7},
};
const struct replica_placement replica_fused = {
    .name = "fused",
    .threads = {0, 0, 1, 0, 2, 3, 0, 0},
};

struct replica {
    struct runtime *runtime; /* owns the actors */
    struct door *door;       /* the clients'; owned by the API */
    struct wire_keys *peer_keys; /* of builtin sockets to peers, or NULL */
    struct actor *actors[REPLICA_ACTORS]; /* owned by the runtime; NULL: there is no such one */
};

/* Everything while a replica is put together: once an actor has a socket, the actor closes it. */
struct assembly {
    const struct replica_config *config;  /* what was asked for */
    struct replica *replica;              /* what becomes of it */
    struct actor **actors;                /* the replica's */
    char *problem;                        /* for one line */
    uint64_t process;                     /* random: see actor_peer_identity */
};

static const enum wire_role roles[REPLICA_ACTORS] = {
    [REPLICA_API] = WIRE_ROLE_API,
    [REPLICA_PROPOSER] = WIRE_ROLE_PROPOSER,
    [REPLICA_ACCEPTOR] = WIRE_ROLE_ACCEPTOR,
    [REPLICA_APPLIER] = WIRE_ROLE_APPLIER,
    [REPLICA_CHECKPOINTER] = WIRE_ROLE_CHECKPOINTER,
    [REPLICA_STREAMER] = WIRE_ROLE_STREAMER,
    [REPLICA_COURIER] = WIRE_ROLE_COURIER,
    [REPLICA_CONDUCTOR] = WIRE_ROLE_CONDUCTOR,
};

/* Where this replica is, as far as it knows. If it listens on all addresses of its machine, its peers know the host, but
 * not its port for clients. */
static struct wire_seat seat_of(const struct replica_config *config)
{
    struct wire_seat seat = {.group = config->self.group, .replica = config->self.replica};
    snprintf(seat.api, sizeof seat.api, "%s", config->api_listen);
    if (config->p2p_listen != NULL && !wire_address_is_any(config->p2p_listen))
        snprintf(seat.p2p, sizeof seat.p2p, "%s", config->p2p_listen);
    return seat;
}

/* The actors that connect to peers: as which role each speaks there, and which one answers. */
static const struct {
    enum replica_actor owner;
    enum wire_role as, there;
} callers[] = {
    {REPLICA_PROPOSER, WIRE_ROLE_PROPOSER, WIRE_ROLE_ACCEPTOR},
    {REPLICA_ACCEPTOR, WIRE_ROLE_LEARNER, WIRE_ROLE_ACCEPTOR},
    {REPLICA_STREAMER, WIRE_ROLE_STREAMER, WIRE_ROLE_LEARNER},
};
#define CALLERS (sizeof callers / sizeof callers[0])

static bool is_alone(const struct replica_config *config)
{
    return config->replica_count == 1 && config->self.replica == 0;
}

static struct actor_reach reach_of(const struct assembly *self, enum replica_actor actor)
{
    const struct replica_config *config = self->config;
    struct actor_reach reach = {.is_elastic = config->is_elastic};
    for (size_t i = 0; i < CALLERS && config->is_elastic; i++) {
        if (callers[i].owner != actor)
            continue;
        reach.identity = actor_peer_identity(callers[i].as, config->self.replica, self->process);
        reach.there = callers[i].there;
        memcpy(reach.listed, config->peers, sizeof reach.listed);
    }
    reach.p2p_listen = config->is_elastic ? config->p2p_listen : NULL;
    reach.opens_port = reach.p2p_listen != NULL && actor == REPLICA_ACCEPTOR && is_alone(config);
    return reach;
}

static void make_actors(struct assembly *self)
{
    const struct replica_config *config = self->config;
    for (int i = 0; i < REPLICA_ACTORS; i++) {
        if (config->roles[i].ops == NULL)
            continue;
        struct actor_config actor = {
            .role = config->roles[i],
            .self = config->self,
            .replica_count = config->replica_count,
            .reach = reach_of(self, (enum replica_actor)i),
            .peer_sockets = {config->context, config->has_builtin_sockets || self->replica->peer_keys != NULL,
                             self->replica->peer_keys},
            .link_patience = ACTOR_LINK_PATIENCE,
            .asks_peers = i == REPLICA_PROPOSER,
            .company = config->company,
            .seat = seat_of(config),
        };
        actor.self.role = roles[i];
        if (i == REPLICA_ACCEPTOR) {
            actor.log = config->log;
            actor.log_figures = config->log_figures;
            actor.log_figures_self = config->log_figures_self;
        }
        self->actors[i] = actor_new(&actor);
        if (i == REPLICA_CONDUCTOR)
            actor_add_outlet(self->actors[i], &config->outlet);
    }
}

/* --- sockets ---------------------------------------------------------------------------------- */

static bool make_pair(struct assembly *self, enum replica_actor one, enum replica_actor other)
{
    const struct replica_config *config = self->config;
    char name[64];
    void *ends[2];
    if (self->actors[one] == NULL || self->actors[other] == NULL)
        return true;
    snprintf(name, sizeof name, "%p.%s.%s", (void *)self->replica, wire_role_text(roles[one]),
             wire_role_text(roles[other]));
    if (!socket_pair(config->context, name, ends, self->problem))
        return false;
    actor_pair(self->actors[one], self->actors[other], ends);
    return true;
}

/* Every actor speaks with every other. */
static bool make_pairs(struct assembly *self)
{
    for (int one = 0; one < REPLICA_ACTORS; one++)
        for (int other = one + 1; other < REPLICA_ACTORS; other++)
            if (!make_pair(self, (enum replica_actor)one, (enum replica_actor)other))
                return false;
    return true;
}

static bool listen_to_clients(struct assembly *self)
{
    const struct replica_config *config = self->config;
    struct door *door = door_open(config->api_flag, config->api_listen, self->problem);
    if (door == NULL)
        return false;
    door_set_keys(door, wire_keys_default(), config->key_list);
    door_set_gate(door, config->gate);
    self->replica->door = door;
    actor_add_door(self->actors[REPLICA_API], door);
    return true;
}

static bool listen_to_peers(struct assembly *self)
{
    const struct replica_config *config = self->config;
    if (is_alone(config))
        return true;
    assert(config->p2p_listen != NULL);
    return actor_listen_to_peers(self->actors[REPLICA_ACCEPTOR], config->p2p_listen, self->problem);
}

/* A DEALER to a peer's p2p_listen. */
static bool make_peer(struct assembly *self, size_t caller, wire_replica peer)
{
    const struct replica_config *config = self->config;
    struct wire_client identity = actor_peer_identity(callers[caller].as, config->self.replica, self->process);
    return actor_add_peer(self->actors[callers[caller].owner], &identity, callers[caller].there, peer, self->problem);
}

static bool make_peers(struct assembly *self)
{
    for (wire_replica peer = 0; peer < self->config->replica_count; peer++) {
        for (size_t i = 0; i < CALLERS && peer != self->config->self.replica; i++) {
            if (self->config->is_elastic)
                actor_reach_peer(self->actors[callers[i].owner], callers[i].there, peer);
            else if (!make_peer(self, i, peer))
                return false;
        }
    }
    return true;
}

static bool make_managers(struct assembly *self)
{
    for (wire_replica i = 0; i < self->config->manager_count; i++) {
        if (!actor_add_peer(self->actors[REPLICA_COURIER], NULL, WIRE_ROLE_MANAGER, i, self->problem))
            return false;
    }
    return true;
}

/* --- the doors -------------------------------------------------------------------------------- */

/* Long work that nobody waits for gives way, unless it shares its thread with somebody who must not. */
static void give_way(struct runtime *runtime, const struct replica_placement *placement,
                     enum replica_actor actor)
{
    unsigned sharing = 0;
    for (int i = 0; i < REPLICA_ACTORS; i++)
        sharing += placement->threads[i] == placement->threads[actor];
    if (sharing == 1)
        runtime_background(runtime, placement->threads[actor]);
}

struct replica *replica_new(const struct replica_config *config, char *problem)
{
    struct replica *self = wire_calloc(1, sizeof *self);
    struct assembly assembly = {
        .config = config, .replica = self, .actors = self->actors, .problem = problem, .process = random_u64()};
    const struct replica_placement *placement =
        config->placement == NULL ? &replica_thread_per_actor : config->placement;
    /* A socket of libzmq has only one key, and during a rotation a peer may have either. */
    const struct wire_keys *keys = wire_keys_default();
    if (keys != NULL && (config->has_builtin_sockets || keys->count > 1))
        self->peer_keys = wire_keys_copy_required(keys);
    make_actors(&assembly);
    self->runtime = runtime_new(config->context);
    runtime_spin(self->runtime, config->spin);
    for (int i = 0; i < REPLICA_ACTORS; i++) {
        if (assembly.actors[i] != NULL)
            runtime_host(self->runtime, assembly.actors[i], placement->threads[i]);
    }
    give_way(self->runtime, placement, REPLICA_CHECKPOINTER);
    give_way(self->runtime, placement, REPLICA_STREAMER);
    if (!listen_to_clients(&assembly) || !listen_to_peers(&assembly) || !make_pairs(&assembly) ||
        !make_peers(&assembly) || !make_managers(&assembly))
        replica_destroy(&self);
    return self;
}

void replica_connect(struct replica *self, wire_replica peer, const char *address)
{
    for (size_t i = 0; i < CALLERS; i++)
        actor_connect(self->actors[callers[i].owner], callers[i].there, peer, address);
}

void replica_connect_manager(struct replica *self, wire_replica manager, const char *address)
{
    actor_connect(self->actors[REPLICA_COURIER], WIRE_ROLE_MANAGER, manager, address);
}

bool replica_start(struct replica *self)
{
    return runtime_start(self->runtime);
}

void replica_api_address(const struct replica *self, char address[SOCKET_ENDPOINT_BYTES])
{
    door_address(self->door, address);
}

void replica_p2p_address(const struct replica *self, char address[SOCKET_ENDPOINT_BYTES])
{
    actor_peers_address(self->actors[REPLICA_ACCEPTOR], address);
}

const char *replica_why_unready(const struct replica *self)
{
    const char *why = actor_why_unready(self->actors[REPLICA_ACCEPTOR]);
    return why != NULL ? why : actor_why_unready(self->actors[REPLICA_PROPOSER]);
}

const char *replica_find_stuck(const struct replica *self, wire_time since)
{
    for (int i = 0; i < REPLICA_ACTORS; i++) {
        bool works_long = i == REPLICA_CHECKPOINTER || i == REPLICA_STREAMER;
        if (self->actors[i] != NULL && !works_long && actor_round_began(self->actors[i]) < since)
            return actor_name(self->actors[i]);
    }
    return NULL;
}

void replica_leave(struct replica *self, long patience_ms)
{
    runtime_leave(self->runtime, patience_ms);
}

void replica_destroy(struct replica **replica)
{
    struct replica *self = *replica;
    *replica = NULL;
    if (self == NULL)
        return;
    runtime_destroy(&self->runtime);
    wire_keys_free(&self->peer_keys);
    free(self);
}
