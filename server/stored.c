#include "server/stored.h"

#include <poll.h>

#include "actors/net/places.h"
#include "actors/os/process.h"
#include "client/net/ask.h"
#include "client/net/cluster.h"
#include "server/coordinator/conductor.h"
#include "wire/cli/say.h"

enum {
    STATUS_MS = 500, /* timeout for the managers' STATUS, which names the others */
    AGAIN_MS = 200,  /* between tries: managers of a new cluster may not have met yet */
    TRIES = 10,
    ACCESS_MS = 2000, /* timeout for the access list */
};

static struct {
    struct node *node;                         /* this server */
    struct wire_topology topology;             /* until the conductor takes it */
    const char *given[WIRE_REPLICA_COUNT_MAX]; /* --manager_addrs */
    size_t given_count;                        /* 0: node->managers is still --manager_addrs */
    struct client_managers list;               /* node->managers points into it after that */
    struct access_poll access;                 /* until the conductor takes it */
} stored;

static void note_moves(const struct wire_seats *seats)
{
    for (uint32_t i = 0; i < seats->count; i++) {
        if (seats->seats[i].number > 0)
            places_put(&seats->seats[i]);
    }
}

void stored_read(const struct node *node, uint64_t cluster)
{
    node_read_topology(node, &stored.topology);
    if (stored.topology.shape.map.cluster != cluster)
        wire_topology_free(&stored.topology);
}

bool stored_is_left_over(const struct node *node, struct wire_birth disk)
{
    const struct wire_sender own = {.group = node->group, .replica = node->replica, .birth = disk};
    return topology_is_left_over(&stored.topology.shape, &own);
}

void stored_take_shape(struct wire_shape *shape)
{
    wire_shape_free(&stored.topology.shape);
    stored.topology.shape = *shape;
    *shape = (struct wire_shape){0};
}

/* --- the managers ----------------------------------------------------------------------------- */

/* Rebuilds the list: first the given addresses, then the stored ones. silent_since: see
 * client_managers_learn. */
static void list_managers(const struct node *node, wire_time silent_since)
{
    if (stored.given_count == 0) {
        stored.given_count = node->manager_count;
        memcpy(stored.given, node->managers, sizeof stored.given);
    }
    client_managers_init(&stored.list, stored.given, stored.given_count);
    client_managers_restore(&stored.list, &stored.topology, silent_since);
}

bool stored_add_managers(struct node *node)
{
    bool adds = false;
    list_managers(node, 0);
    node->manager_count = stored.list.count;
    for (size_t i = 0; i < node->manager_count; i++) {
        node->managers[i] = stored.list.places[i].address;
        adds = adds || i >= stored.given_count || strcmp(node->managers[i], stored.given[i]) != 0;
    }
    return adds;
}

/* Returns a bit for each place at which a node of another cluster answers. */
static unsigned find_strangers(const struct client_managers *list, uint64_t cluster)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX] = {NULL};
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    unsigned strangers = 0;
    for (wire_replica i = 0; i < list->count; i++)
        addresses[i] = list->places[i].address;
    client_status_many(addresses, list->count, STATUS_MS, answers);
    for (wire_replica i = 0; i < list->count; i++) {
        uint64_t found = client_status_cluster(&answers[i]);
        strangers |= (unsigned)(found != 0 && found != cluster) << i;
        wire_writer_free(&answers[i].figures);
    }
    return strangers;
}

bool stored_avoid_strangers(struct node *node)
{
    struct client_managers list;
    uint64_t cluster = stored.topology.shape.map.cluster;
    client_managers_init(&list, node->managers, node->manager_count);
    client_managers_restore(&list, &stored.topology, 0);
    if (cluster == 0 || list.count == list.total)
        return false; /* the flags name no other address than the directory */
    unsigned strangers = find_strangers(&list, cluster), given = (1u << list.given_count) - 1;
    if (strangers == 0 || (strangers & given) == given)
        return false;
    list_managers(node, 0);
    node->manager_count = 0;
    for (wire_replica i = 0; i < stored.list.count; i++) {
        if ((strangers >> i & 1) == 0)
            node->managers[node->manager_count++] = stored.list.places[i].address;
    }
    return true;
}

/* If the managers are silent, the given addresses keep their positions: silence does not show that
 * they are wrong. */
static void order_managers(struct node *node)
{
    const struct client_managers *list = &stored.list;
    bool needed_stored = stored.given_count > 0 && !node->is_unmanaged;
    list_managers(node, needed_stored ? 0 : -1);
    for (int i = 0; i < TRIES && !node->is_unmanaged && !client_managers_are_known(list); i++) {
        if (i > 0 && list->given_count >= list->total)
            break;
        poll(NULL, 0, i == 0 ? 0 : AGAIN_MS);
        client_find_managers(&stored.list, STATUS_MS);
    }
    node->manager_count = client_managers_order(list, node->managers);
    if (client_managers_are_known(list)) {
        wire_seats_free(&stored.topology.managers);
        stored.topology.managers = client_managers_seats(list);
        stored.topology.manager_count = list->total;
    }
}

/* A key may have been removed while this server was down. A new disk has stored no list, so it
 * waits for the managers' one. */
static void fetch_access(struct node *node)
{
    const struct wire_identity *identity = node_identity(node);
    struct wire_writer body = {0}, answer = {0};
    stored.access =
        (struct access_poll){.store = node_keys_store(&node->keys), .cluster = identity->cluster};
    if (stored.access.store.put == NULL || node->is_unmanaged)
        return;
    access_poll_encode(&stored.access, &body);
    if (client_ask(node->managers, node->manager_count, WIRE_CALL_READ, wire_writer_span(&body),
                   identity->start == 1 ? -1 : ACCESS_MS, &answer) == WIRE_OK)
        access_poll_take(&stored.access, wire_writer_span(&answer));
    wire_writer_free(&body);
    wire_writer_free(&answer);
}

/* --- the conductor ---------------------------------------------------------------------------- */

/* Stores a new topology, and passes moved addresses to the courier and the peer links
 * (actors/net/places.h). */
static void put(void *node, const struct wire_topology *topology)
{
    note_moves(&topology->shape.seats);
    node_put_topology(node, topology);
}

static void restart(void *node)
{
    (void)node;
    wire_say("this partition has begun anew; starting again to join it");
    process_start_again();
}

/* The conductor gets --manager_addrs, since the sorted list may have dropped a newer address. */
static struct smr_role make_conductor(const struct smr_config *config, const char *const *ordered,
                                      size_t count)
{
    const struct topology_store store = {.put = put, .restart = restart, .context = stored.node};
    (void)ordered;
    (void)count;
    struct smr_role conductor = conductor_new(config, stored.given, stored.given_count);
    if (stored.topology.shape.map.cluster != 0)
        node_put_topology(stored.node, &stored.topology);
    conductor_restore(conductor, &store, &stored.topology);
    conductor_poll_access(conductor, &stored.access);
    wire_topology_free(&stored.topology);
    return conductor;
}

void stored_hand_over(struct node *node)
{
    note_moves(&stored.topology.managers);
    note_moves(&stored.topology.shape.seats);
    order_managers(node);
    fetch_access(node);
    stored.node = node;
    node->conductor = make_conductor;
}
