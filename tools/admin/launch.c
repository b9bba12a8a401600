#include "tools/admin/launch.h"

#include <stdarg.h>
#include <stdio.h>

#include "client/ask.h"
#include "wire/keys.h"

enum {
    ANSWER_MS = 1000, /* a peer that is up answers STATUS within it */
    PART_BYTES = 2 * WIRE_ADDRESS_TEXT_MAX + 64,
};

static void add(struct wire_writer *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void add(struct wire_writer *out, const char *format, ...)
{
    char part[PART_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(part, sizeof part, format, arguments);
    va_end(arguments);
    wire_write_raw(out, span_text(part));
}

/* Where the peers of a seat are for each other, by replica: they say it of each other. */
static void learn_peers(const struct cluster *cluster, const struct wire_seat *seat,
                        char peers[WIRE_REPLICA_COUNT_MAX][WIRE_ADDRESS_TEXT_MAX])
{
    for (wire_replica r = 0; r < cluster_group_size(cluster, seat->group); r++) {
        const struct wire_seat peer = {.group = seat->group, .replica = r};
        struct wire_writer figures = {0};
        struct wire_figure figure;
        if (r == seat->replica ||
            client_status(cluster_address(cluster, &peer), ANSWER_MS, &figures) != WIRE_OK)
            continue;
        for (wire_replica of = 0; of < WIRE_REPLICA_COUNT_MAX; of++) {
            char name[WIRE_FIGURE_NAME_MAX];
            snprintf(name, sizeof name, "peer_%u.address", of);
            if (wire_figure_find(wire_writer_span(&figures), name, &figure) && figure.is_text &&
                figure.text.size < WIRE_ADDRESS_TEXT_MAX)
                snprintf(peers[of], WIRE_ADDRESS_TEXT_MAX, "%.*s", (int)figure.text.size,
                         (const char *)figure.text.data);
        }
        wire_writer_free(&figures);
    }
}

static void add_peers(const struct cluster *cluster, const struct wire_seat *seat,
                      struct wire_writer *out)
{
    char peers[WIRE_REPLICA_COUNT_MAX][WIRE_ADDRESS_TEXT_MAX] = {{0}};
    const char *comma = "";
    learn_peers(cluster, seat, peers);
    add(out, " --p2p_listen %s --peer_addrs ", seat->p2p);
    for (wire_replica r = 0; r < cluster_group_size(cluster, seat->group); r++) {
        char node[WIRE_NODE_TEXT_MAX];
        if (r == seat->replica)
            continue;
        wire_node_text(seat->group, r, node);
        if (peers[r][0] != '\0')
            add(out, "%s%s", comma, peers[r]);
        else
            add(out, "%sP2P-ADDRESS-OF-%s", comma, node);
        comma = ",";
    }
}

static void add_managers(const struct cluster *cluster, struct wire_writer *out)
{
    add(out, " --manager_addrs ");
    for (wire_replica r = 0; r < cluster->manager_count; r++) {
        const char *address = cluster->managers[r];
        if (address[0] != '\0')
            add(out, "%s%s", r == 0 ? "" : ",", address);
        else
            add(out, "%sADDRESS-OF-m.%u", r == 0 ? "" : ",", r);
    }
}

/* Managers are given what the cluster was founded with. */
static void add_servers(const struct cluster *cluster, struct wire_writer *out)
{
    const struct wire_map *map = &cluster->map;
    add(out, " --server_rf %u --server_addrs ", map->server_rf);
    for (uint32_t i = 0; i < map->server_count; i++) {
        const struct wire_seat *moved = wire_seats_find(&cluster->moved, i / map->server_rf,
                                                        (wire_replica)(i % map->server_rf));
        add(out, "%s%s", i == 0 ? "" : ",",
            moved == NULL ? map->servers[i].address : moved->founded);
    }
}

void launch_command(const struct cluster *cluster, const struct wire_seat *seat,
                    struct wire_writer *out)
{
    if (seat->group == WIRE_GROUP_MANAGERS) {
        add(out, "madkv-manager --replica_id %u --man_listen %s", seat->replica, seat->api);
        add_peers(cluster, seat, out);
        add_servers(cluster, out);
    } else {
        add(out, "madkv-server --partition_id %u --replica_id %u --api_listen %s",
            (unsigned)seat->group, seat->replica, seat->api);
        add_peers(cluster, seat, out);
        add_managers(cluster, out);
    }
    if (cluster->map.protocol != WIRE_PROTOCOL_MULTIPAXOS)
        add(out, " --protocol %s", wire_protocol_text(cluster->map.protocol));
    if (wire_keys_default() != NULL)
        add(out, " --keys DIRECTORY-OF-KEYS");
    add(out, " --backer_path EMPTY-DIRECTORY");
}
