#include "tools/admin/cluster/launch.h"

#include <stdio.h>

#include "tools/admin/survey.h"
#include "wire/auth/keys.h"
#include "wire/base/figures.h"
#include "wire/cli/words.h"

static bool lacks_any(const struct cluster *cluster, const struct wire_seat *seat,
                      char peers[WIRE_REPLICA_COUNT_MAX][WIRE_ADDRESS_TEXT_MAX])
{
    for (wire_replica r = 0; r < cluster_group_size(cluster, seat->group); r++) {
        if (r != seat->replica && peers[r][0] == '\0')
            return true;
    }
    return false;
}

/* Fills in the peer addresses of the seat's group, by replica. The managers know those of moved and
 * added replicas; the replicas report the others. */
static void learn_peers(const struct cluster *cluster, const struct wire_seat *seat,
                        char peers[WIRE_REPLICA_COUNT_MAX][WIRE_ADDRESS_TEXT_MAX])
{
    for (wire_replica r = 0; r < cluster_group_size(cluster, seat->group); r++) {
        const struct wire_seat *known = wire_seats_find(&cluster->shape.seats, seat->group, r);
        if (known != NULL)
            memcpy(peers[r], known->p2p, WIRE_ADDRESS_TEXT_MAX);
    }
    for (wire_replica r = 0; r < cluster_group_size(cluster, seat->group); r++) {
        const struct wire_seat peer = {.group = seat->group, .replica = r};
        if (r == seat->replica || !lacks_any(cluster, seat, peers))
            continue;
        struct client_status status = status_ask(cluster_node(cluster, &peer), STATUS_MS);
        for (wire_replica of = 0; of < WIRE_REPLICA_COUNT_MAX; of++) {
            char name[WIRE_FIGURE_NAME_MAX];
            snprintf(name, sizeof name, "peer_%u.address", of);
            struct span address = status_text(&status, name);
            if (peers[of][0] == '\0' && address.size < WIRE_ADDRESS_TEXT_MAX)
                snprintf(peers[of], WIRE_ADDRESS_TEXT_MAX, "%.*s", (int)address.size,
                         (const char *)address.data);
        }
        wire_writer_free(&status.figures);
    }
}

static void add_peers(const struct cluster *cluster, const struct wire_seat *seat,
                      struct wire_writer *out)
{
    char peers[WIRE_REPLICA_COUNT_MAX][WIRE_ADDRESS_TEXT_MAX] = {{0}};
    const char *comma = "";
    if (seat->p2p[0] != '\0')
        wire_write_format(out, " --p2p_listen %s", seat->p2p);
    wire_write_format(out, " --peer_addrs ");
    if (cluster_group_size(cluster, seat->group) == 1) {
        wire_write_format(out, "none");
        return;
    }
    learn_peers(cluster, seat, peers);
    for (wire_replica r = 0; r < cluster_group_size(cluster, seat->group); r++) {
        char node[WIRE_NODE_TEXT_MAX];
        if (r == seat->replica)
            continue;
        wire_node_text(seat->group, r, node);
        if (peers[r][0] != '\0')
            wire_write_format(out, "%s%s", comma, peers[r]);
        else
            wire_write_format(out, "%sP2P-ADDRESS-OF-%s", comma, node);
        comma = ",";
    }
}

static void add_managers(const struct cluster *cluster, struct wire_writer *out)
{
    wire_write_format(out, " --manager_addrs ");
    for (wire_replica r = 0; r < cluster->manager_count; r++) {
        const char *address = cluster->managers[r];
        if (address[0] != '\0')
            wire_write_format(out, "%s%s", r == 0 ? "" : ",", address);
        else
            wire_write_format(out, "%sADDRESS-OF-m.%u", r == 0 ? "" : ",", r);
    }
}

/* A manager's flags name the servers that the cluster was founded with. */
static void add_servers(const struct cluster *cluster, struct wire_writer *out)
{
    const struct wire_shape *shape = &cluster->shape;
    wire_write_format(out, " --server_rf %u --server_addrs ", shape->founded_replicas);
    for (uint32_t i = 0; i < shape->founded_partitions * shape->founded_replicas; i++) {
        uint32_t partition = i / shape->founded_replicas;
        wire_replica replica = (wire_replica)(i % shape->founded_replicas);
        wire_write_format(out, "%s%s", i == 0 ? "" : ",",
                          wire_topology_founded_at(shape, partition, replica));
    }
    if (shape->founded_tags)
        wire_write_format(out, " --key_tags on");
}

/* Keeps the way back open if a manager does. */
static void add_release(const struct cluster *cluster, struct wire_writer *out)
{
    struct client_node nodes[WIRE_REPLICA_COUNT_MAX];
    for (wire_replica r = 0; r < cluster->manager_count; r++)
        nodes[r] =
            cluster_node(cluster, &(struct wire_seat){.group = WIRE_GROUP_MANAGERS, .replica = r});
    const char *release = client_ask_way_back(nodes, cluster->manager_count, STATUS_MS).release;
    if (release != NULL)
        wire_write_format(out, " --compatible_with %s", release);
}

const char *launch_command(const struct cluster *cluster, const struct wire_seat *seat,
                           const char *directory, struct wire_writer *out)
{
    if (seat->group == WIRE_GROUP_MANAGERS) {
        wire_write_format(out, "madkv-manager --replica_id %u --man_listen %s", seat->replica,
                          seat->api);
        add_peers(cluster, seat, out);
        add_servers(cluster, out);
    } else {
        wire_write_format(out, "madkv-server --partition_id %u --replica_id %u --api_listen %s",
                          (unsigned)seat->group, seat->replica, seat->api);
        add_peers(cluster, seat, out);
        add_managers(cluster, out);
    }
    if (cluster->shape.map.protocol != WIRE_PROTOCOL_MULTIPAXOS)
        wire_write_format(out, " --protocol %s", wire_protocol_text(cluster->shape.map.protocol));
    if (wire_keys_default() != NULL)
        wire_write_format(out, " --keys DIRECTORY-OF-KEYS");
    add_release(cluster, out);
    wire_write_format(out, " --backer_path %s-DIRECTORY", directory);
    wire_write_raw(out, span_of("", 1));
    return (const char *)out->data;
}
