#include "tools/admin/seats.h"

#include <stdio.h>
#include <strings.h>

#include "client/ask.h"
#include "wire/say.h"

enum { ANSWER_MS = 1000 /* a manager that is up answers STATUS within it */ };

/* --- what there is ---------------------------------------------------------------------------- */

static void take_manager(struct cluster *cluster, const char *address,
                         const struct client_status *status)
{
    struct wire_figure count;
    const struct wire_sender *who = &status->sender;
    if (status->error != WIRE_OK || who->group != WIRE_GROUP_MANAGERS ||
        who->replica >= WIRE_REPLICA_COUNT_MAX)
        return;
    if (wire_figure_find(wire_writer_span(&status->figures), "map.managers", &count) &&
        !count.is_text && count.number <= WIRE_REPLICA_COUNT_MAX)
        cluster->manager_count = (uint8_t)count.number;
    snprintf(cluster->managers[who->replica], WIRE_ADDRESS_TEXT_MAX, "%s", address);
}

/* Those that were given, and those that were moved. */
static void learn_managers(const struct admin *admin, struct cluster *cluster)
{
    const char *addresses[2 * WIRE_REPLICA_COUNT_MAX];
    struct client_status answers[2 * WIRE_REPLICA_COUNT_MAX] = {{0}};
    size_t count = admin->managers.count;
    memcpy(addresses, admin->managers.texts, sizeof admin->managers.texts);
    for (uint32_t i = 0; i < cluster->shape.seats.count; i++) {
        const struct wire_seat *seat = &cluster->shape.seats.seats[i];
        if (seat->group != WIRE_GROUP_MANAGERS)
            continue;
        memcpy(cluster->managers[seat->replica], seat->api, WIRE_ADDRESS_TEXT_MAX);
        addresses[count++] = seat->api;
    }
    client_status_many(addresses, count, ANSWER_MS, answers);
    for (size_t i = 0; i < count; i++) {
        take_manager(cluster, addresses[i], &answers[i]);
        wire_writer_free(&answers[i].figures);
    }
    /* One that is down stands in a list that names all of them, in their order. */
    for (wire_replica i = 0;
         admin->managers.count == cluster->manager_count && i < cluster->manager_count; i++)
        if (cluster->managers[i][0] == '\0')
            memcpy(cluster->managers[i], admin->managers.addresses[i].text, WIRE_ADDRESS_TEXT_MAX);
}

bool cluster_learn(const struct admin *admin, struct cluster *cluster)
{
    *cluster = (struct cluster){0};
    if (!admin_learn_shape(admin, &cluster->shape))
        return false;
    if (cluster->shape.seats.count == 0) /* older managers tell them only so */
        cluster->shape.seats =
            client_moved_seats(admin->managers.texts, admin->managers.count, ADMIN_MANAGERS_MS);
    learn_managers(admin, cluster);
    return true;
}

void cluster_free(struct cluster *cluster)
{
    wire_shape_free(&cluster->shape);
}

/* --- one of them ------------------------------------------------------------------------------ */

uint8_t cluster_group_size(const struct cluster *cluster, uint32_t group)
{
    return group == WIRE_GROUP_MANAGERS ? cluster->manager_count : cluster->shape.map.server_rf;
}

void cluster_take_seat(const struct admin *admin, const struct cluster *cluster, const char *given,
                       struct wire_seat *seat)
{
    uint32_t groups = wire_map_partition_count(&cluster->shape.map);
    char name[WIRE_NODE_TEXT_MAX];
    for (uint32_t i = 0; i <= groups; i++) {
        uint32_t group = i == groups ? WIRE_GROUP_MANAGERS : i;
        for (wire_replica r = 0; r < cluster_group_size(cluster, group); r++) {
            if (strcasecmp(given, wire_node_text(group, r, name)) != 0)
                continue;
            seat->group = group;
            seat->replica = r;
            return;
        }
    }
    wire_flags_fail(admin->program, NULL, given,
                    "a node of this cluster: m.0 to m.%u, or s0.0 to s%u.%u",
                    cluster->manager_count - 1u, groups - 1, cluster->shape.map.server_rf - 1u);
}

void cluster_take_addresses(const struct admin *admin, const char *given, bool needs_p2p,
                            struct wire_seat *seat)
{
    struct wire_address listed[2] = {0};
    const char *problem = "";
    char bad_part[WIRE_ADDRESS_TEXT_MAX];
    size_t count = 0;
    if (wire_address_list_parse(given, listed, 2, &count, &problem, bad_part) != WIRE_OK)
        wire_flags_fail(admin->program, NULL, bad_part, "%s", problem);
    if (count < (needs_p2p ? 2 : 1) || strcmp(listed[0].text, listed[1].text) == 0)
        wire_flags_fail(admin->program, NULL, given,
                        "two addresses that differ: where clients will find the node, then where "
                        "its peers will");
    for (size_t i = 0; i < count; i++) {
        if (wire_address_is_any(listed[i].text))
            wire_flags_fail(admin->program, NULL, listed[i].text,
                            "an address of the new machine: nobody finds a node at this one");
    }
    memcpy(seat->api, listed[0].text, WIRE_ADDRESS_TEXT_MAX);
    memcpy(seat->p2p, listed[1].text, WIRE_ADDRESS_TEXT_MAX);
}

const char *cluster_address(const struct cluster *cluster, const struct wire_seat *seat)
{
    if (seat->group == WIRE_GROUP_MANAGERS)
        return cluster->managers[seat->replica];
    return cluster->shape.map.servers[seat->group * cluster->shape.map.server_rf + seat->replica]
        .address;
}

/* --- who leads -------------------------------------------------------------------------------- */

static bool leads(const char *address)
{
    struct wire_writer figures = {0};
    bool found = address[0] != '\0' && client_status(address, ANSWER_MS, &figures) == WIRE_OK &&
                 wire_figure_says(wire_writer_span(&figures), "proposer.state", "leading");
    wire_writer_free(&figures);
    return found;
}

/* All are asked twice: the answer may be late, or a leader about to be elected. */
wire_replica cluster_find_leader(const struct cluster *cluster, uint32_t group)
{
    uint8_t count = cluster_group_size(cluster, group);
    for (unsigned i = 0; i < 2u * count; i++) {
        const struct wire_seat seat = {.group = group, .replica = (wire_replica)(i % count)};
        if (leads(cluster_address(cluster, &seat)))
            return seat.replica;
    }
    return WIRE_NO_REPLICA;
}
