#include "manager/stored.h"

#include <pthread.h>

#include "actors/net/places.h"
#include "client/net/ask.h"

enum {
    ANSWER_MS = 500, /* timeout for another manager */
    SHAPE_MS = 3000, /* timeout for their leader, which they may have to elect first */
};

static struct {
    pthread_mutex_t lock;          /* guards the topology, once actors run */
    struct node *node;             /* this manager */
    struct wire_topology topology; /* the newest */
} stored = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* --- the flags -------------------------------------------------------------------------------- */

/* Replaces the flags with the founding ones. Returns false if they describe another cluster, or the
 * shape is empty. */
static bool resolve(struct founding *flags, const struct wire_shape *shape)
{
    if (shape->map.cluster == 0 || !founding_fits(flags, shape))
        return false;
    wire_map_free(&flags->map);
    *flags = founding_of(shape);
    return true;
}

/* Returns the managers named by the first peer that names any. Returns none if a peer was started
 * with the same flags. */
static struct wire_seats ask_peers(const struct node *node, uint64_t hash)
{
    struct wire_seats managers = {0};
    for (wire_replica peer = 0; peer < node->replica_count && managers.count == 0; peer++) {
        const char *address = node->peers[peer].text;
        struct wire_writer figures = {0};
        struct wire_sender there;
        if (peer == node->replica || !client_who_is(address, ANSWER_MS, &there) ||
            there.group != WIRE_GROUP_MANAGERS)
            continue;
        if (there.cluster == hash)
            break;
        if (client_status(address, ANSWER_MS, &figures) == WIRE_OK)
            managers = wire_topology_managers(wire_writer_span(&figures));
        wire_writer_free(&figures);
    }
    return managers;
}

static bool resolve_by_asking(struct founding *flags, const struct wire_seats *managers)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX];
    enum wire_map_verdict verdict;
    struct wire_shape shape = {0};
    for (uint32_t i = 0; i < managers->count; i++)
        addresses[i] = managers->seats[i].api;
    bool is_resolved = managers->count > 1 &&
                       client_read_shape(addresses, managers->count, false, SHAPE_MS, &verdict,
                                         &shape) == WIRE_OK &&
                       resolve(flags, &shape);
    wire_shape_free(&shape);
    return is_resolved;
}

void stored_resolve_flags(const struct node *node, struct founding *flags)
{
    struct wire_topology *topology = &stored.topology;
    if (node->backer_path == NULL)
        return;
    topology_file_read(node->backer_path, topology); /* stored_begin says what is wrong with it */
    if (!resolve(flags, &topology->shape)) {
        struct wire_seats named = ask_peers(node, founding_hash(flags, node->replica_count));
        resolve_by_asking(flags, named.count > 0 ? &named : &topology->managers);
        wire_seats_free(&named);
    }
    wire_topology_free(topology);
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
    if (shape->map.cluster != known->map.cluster || shape->orders >= known->orders) {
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
    struct founding founding = founding_of(&topology->shape);
    bool is_same = founding_hash(&founding, topology->manager_count) == hash;
    wire_map_free(&founding.map);
    return is_same;
}

void stored_begin(struct node *node, uint64_t hash)
{
    struct wire_topology *topology = &stored.topology;
    struct wire_seat own = {.group = WIRE_GROUP_MANAGERS, .replica = node->replica};
    node_read_topology(node, topology);
    if (!is_of_cluster(topology, hash))
        wire_topology_free(topology);
    for (uint32_t i = 0; i < topology->managers.count; i++)
        places_put(&topology->managers.seats[i]);
    if (!wire_address_is_any(node->listen.text))
        memcpy(own.api, node->listen.text, sizeof own.api);
    places_put(&own);
    topology->manager_count = node->replica_count;
    stored.node = node;
    places_watch(put_managers, NULL);
}

void stored_end(void)
{
    places_watch(NULL, NULL);
    wire_topology_free(&stored.topology);
}
