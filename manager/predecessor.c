#include "manager/predecessor.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "client/net/ask.h"
#include "wire/cli/say.h"
#include "wire/net/dial.h"

enum {
    ANSWER_MS = 1000,   /* timeout for all servers together */
    REFUSAL_MS = 5,     /* a host nearby says so soon that nothing listens */
    WITNESSES_MAX = 64, /* servers that are asked */
};

static const char remedy[] =
    "if most managers lost their disks, use 'madkv-admin rebuild', or else 'madkv-admin salvage'";

/* What the servers say about their managers. */
struct witness {
    uint64_t cluster;  /* the servers' cluster; 0: no server answers */
    uint64_t rebuilds; /* the highest count of rebuilds (wire/cluster/managers.h) */
};

static bool is_refused(const char *address)
{
    int file = wire_dial_connect(address, REFUSAL_MS);
    if (file >= 0)
        close(file);
    return file < 0 && errno == ECONNREFUSED;
}

/* Asks the servers at the map's addresses at once. Counts those of the map's cluster; if the map
 * names none, those of any cluster but `ignored`. */
static struct witness find_witness(const struct wire_map *map, uint64_t ignored)
{
    struct client_status answers[WITNESSES_MAX] = {0};
    const char *addresses[WITNESSES_MAX];
    uint32_t partitions[WITNESSES_MAX], count = 0;
    struct witness found = {0};
    for (uint32_t i = 0; i < map->server_count && i < WITNESSES_MAX; i++) {
        if (is_refused(map->servers[i].address))
            continue;
        addresses[count] = map->servers[i].address;
        partitions[count++] = i / map->server_rf;
    }
    if (count > 0)
        client_status_many(addresses, count, ANSWER_MS, answers);
    for (uint32_t i = 0; i < count; i++) {
        const struct wire_sender *there = &answers[i].sender;
        struct wire_figure rebuilds;
        bool counts =
            answers[i].error == WIRE_OK && there->role == WIRE_ROLE_API &&
            there->group == partitions[i] && there->cluster != 0 &&
            (map->cluster != 0 ? there->cluster == map->cluster : there->cluster != ignored);
        if (counts)
            found.cluster = there->cluster;
        if (counts &&
            wire_figure_find(wire_writer_span(&answers[i].figures), "topology.rebuilds",
                             &rebuilds) &&
            rebuilds.number > found.rebuilds)
            found.rebuilds = rebuilds.number;
        wire_writer_free(&answers[i].figures);
    }
    return found;
}

/* A directory that `rebuild` made is good only until the servers have met rebuilt managers. */
static void spare_rebuilt(struct node *node, const struct wire_shape *shape)
{
    struct witness found = find_witness(&shape->map, 0);
    node->has_predecessor =
        found.cluster != shape->map.cluster || found.rebuilds >= shape->managers.rebuilds;
    const char *why = found.cluster != shape->map.cluster ? "no server of that cluster answers"
                                                          : "the servers have met newer managers";
    if (node->has_predecessor && node->replica_count == 1)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "backer_path '%s' was made by 'madkv-admin rebuild', but %s: start the "
                     "servers, and repeat that command",
                     node->backer_path, why);
    if (node->has_predecessor)
        wire_say("%s, so this manager rebuilds nothing, and waits for its peers", why);
}

void predecessor_spare(struct node *node, const struct founding *flags,
                       const struct wire_shape *shape, bool is_rebuilt)
{
    if (is_rebuilt) {
        spare_rebuilt(node, shape);
        return;
    }
    /* Managers that keep nothing found the same cluster again, which is named by their hash. */
    uint64_t cluster = shape->managers.version != 0
                           ? shape->map.cluster
                           : find_witness(&flags->map, founding_hash(flags)).cluster;
    node->has_predecessor = cluster != 0;
    if (cluster != 0 && node_is_alone(node))
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "backer_path '%s' holds no cluster, but the servers run cluster %016" PRIx64
                     ": start this manager on its own directory; %s",
                     node->backer_path == NULL ? "none" : node->backer_path, cluster, remedy);
    if (cluster != 0 && shape->managers.version == 0)
        wire_say("the servers run cluster %016" PRIx64
                 ", so this manager founds none, and waits for peers that have it; %s",
                 cluster, remedy);
}

void predecessor_check_rebuilds(const struct node *node, const struct founding *flags,
                                const struct wire_shape *shape)
{
    if (find_witness(shape->map.cluster != 0 ? &shape->map : &flags->map, 0).rebuilds >
        flags->rebuilds)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "backer_path '%s' is out of date: the managers were rebuilt since; start this "
                     "manager on an empty directory, if the cluster still has it",
                     node->backer_path);
}
