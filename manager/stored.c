#include "manager/stored.h"

#include <pthread.h>

#include "actors/net/places.h"
#include "actors/os/process.h"
#include "client/net/ask.h"
#include "client/net/cluster.h"
#include "wire/cli/say.h"

enum {
    ANSWER_MS = 500, /* timeout for another manager */
    SHAPE_MS = 3000, /* timeout for their leader, which they may have to elect first */
};

static struct {
    pthread_mutex_t lock;          /* guards the topology, once actors run */
    struct node *node;             /* this manager */
    const struct founding *flags;  /* by which it signs */
    struct wire_topology topology; /* the newest */
} stored = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* --- the flags -------------------------------------------------------------------------------- */

static bool is_described(const struct founding *flags, const struct wire_shape *shape)
{
    return shape->map.cluster != 0 && founding_fits(flags, shape);
}

/* Returns the managers named by the first peer that has other flags and names any. A peer with the
 * same flags proves nothing, since it may be as new as this manager. */
static struct wire_seats ask_peers(const struct node *node, uint64_t hash)
{
    struct wire_seats managers = {0};
    for (wire_replica peer = 0; peer < node->replica_count && managers.count == 0; peer++) {
        const char *address = node->peers[peer].text;
        struct wire_writer figures = {0};
        struct wire_sender there;
        if (peer == node->replica || !client_who_is(address, ANSWER_MS, &there) ||
            there.group != WIRE_GROUP_MANAGERS || there.cluster == hash)
            continue;
        if (client_status(address, ANSWER_MS, &figures) == WIRE_OK)
            managers = wire_topology_managers(wire_writer_span(&figures));
        wire_writer_free(&figures);
    }
    return managers;
}

/* Replaces *shape with the managers' one, if that fits the flags. */
static void ask_for_shape(const struct founding *flags, const struct wire_seats *managers,
                          struct wire_shape *shape)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX];
    struct wire_shape answered = {0};
    for (uint32_t i = 0; i < managers->count; i++)
        addresses[i] = managers->seats[i].api;
    bool fits =
        managers->count > 1 &&
        client_read_shape(addresses, managers->count, false, SHAPE_MS, &answered) == WIRE_OK &&
        is_described(flags, &answered);
    wire_shape_free(fits ? shape : &answered);
    if (fits)
        *shape = answered;
}

struct wire_shape stored_resolve_flags(const struct node *node, struct founding *flags)
{
    struct wire_topology topology = {0};
    if (node->backer_path != NULL) /* stored_begin says what is wrong with the file */
        topology_file_read(node->backer_path, &topology);
    bool has_size =
        topology.shape.managers.version != 0 || topology.manager_count == flags->managers;
    if (!has_size || !is_described(flags, &topology.shape)) {
        struct wire_seats named = ask_peers(node, founding_hash(flags));
        wire_shape_free(&topology.shape);
        ask_for_shape(flags, named.count > 0 ? &named : &topology.managers, &topology.shape);
        wire_seats_free(&named);
    }
    if (topology.shape.map.cluster != 0) {
        wire_map_free(&flags->map);
        *flags = founding_of(&topology.shape, flags->managers);
    }
    wire_seats_free(&topology.managers);
    return topology.shape;
}

/* --- changes ---------------------------------------------------------------------------------- */

/* Stores the managers' addresses. Leaves out the peer address of one that was never moved, since
 * the flags have it. */
static void put_managers(void *unused)
{
    struct wire_seats *managers = &stored.topology.managers;
    (void)unused;
    pthread_mutex_lock(&stored.lock);
    wire_seats_free(managers);
    *managers = places_managers();
    for (uint32_t i = 0; i < managers->count; i++) {
        if (managers->seats[i].number == 0)
            managers->seats[i].p2p[0] = '\0';
    }
    if (stored.topology.shape.map.cluster != 0)
        node_put_topology(stored.node, &stored.topology);
    pthread_mutex_unlock(&stored.lock);
}

/* Ignores shapes older than the stored one, which a replay of the log passes through. */
void stored_put_shape(void *context, struct wire_shape *shape)
{
    struct wire_shape *known = &stored.topology.shape;
    pthread_mutex_lock(&stored.lock);
    if (shape->map.cluster != known->map.cluster ||
        (shape->orders >= known->orders && shape->managers.version >= known->managers.version)) {
        wire_shape_free(known);
        *known = *shape;
    } else {
        wire_shape_free(shape);
    }
    pthread_mutex_unlock(&stored.lock);
    put_managers(context);
}

static bool is_of_cluster(const struct wire_topology *topology, uint64_t hash)
{
    if (topology->shape.map.cluster == 0)
        return false;
    struct founding founding = founding_of(&topology->shape, topology->manager_count);
    bool is_same = founding_hash(&founding) == hash;
    wire_map_free(&founding.map);
    return is_same;
}

void stored_begin(struct node *node, const struct founding *flags)
{
    struct wire_topology *topology = &stored.topology;
    struct wire_seat own = {.group = WIRE_GROUP_MANAGERS, .replica = node->replica};
    node_read_topology(node, topology);
    if (!is_of_cluster(topology, founding_hash(flags)))
        wire_topology_free(topology);
    for (uint32_t i = 0; i < topology->managers.count; i++)
        places_put(&topology->managers.seats[i]);
    if (!wire_address_is_any(node->listen.text))
        memcpy(own.api, node->listen.text, sizeof own.api);
    places_put(&own);
    topology->manager_count = flags->managers;
    stored.node = node;
    stored.flags = flags;
    places_watch(put_managers, NULL);
}

bool stored_has_cluster(void)
{
    pthread_mutex_lock(&stored.lock);
    bool has_joined = stored.topology.shape.map.cluster != 0;
    pthread_mutex_unlock(&stored.lock);
    return has_joined;
}

bool stored_look_again(void)
{
    struct wire_shape shape = {0};
    if (stored_has_cluster())
        return false;
    struct wire_seats named = ask_peers(stored.node, founding_hash(stored.flags));
    ask_for_shape(stored.flags, &named, &shape);
    struct founding found = {0};
    if (shape.map.cluster != 0)
        found = founding_of(&shape, stored.flags->managers);
    if (found.managers != 0 && founding_hash(&found) != founding_hash(stored.flags)) {
        wire_say("the cluster has changed since its first start; starting again to join it");
        process_ask_to_start_again();
    }
    wire_map_free(&found.map);
    wire_shape_free(&shape);
    wire_seats_free(&named);
    return true;
}

void stored_end(void)
{
    places_watch(NULL, NULL);
    wire_topology_free(&stored.topology);
}
