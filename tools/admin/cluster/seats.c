#include "tools/admin/cluster/seats.h"

#include <stdio.h>
#include <strings.h>

#include "actors/topology_file.h"
#include "client/net/survey.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/cli/say.h"

enum { LOOK_AGAIN_MS = 50 }; /* the first pause while a group has no leader */

/* --- what there is ---------------------------------------------------------------------------- */

/* A manager whose applier is late answers without the number of managers. */
static void learn_managers(const struct admin *admin, struct cluster *cluster)
{
    struct client_survey survey = {admin->cluster, .status_ms = STATUS_MS, .skips_servers = true};
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS,
                          .deadline = client_clock() + STATUS_COMPLETE_MS * WIRE_MS};
    struct client_managers list;
    do {
        client_survey_ask(&survey);
        list = *client_core_managers(client_net_core(client_cluster_net(admin->cluster)));
    } while (list.total == 0 && retry_wait(&retry));
    client_survey_free(&survey);
    cluster->manager_count = list.total;
    for (wire_replica i = 0; i < list.total; i++) {
        wire_replica place = client_managers_place(&list, i);
        if (place != WIRE_NO_REPLICA)
            memcpy(cluster->managers[i], list.places[place].address, WIRE_ADDRESS_TEXT_MAX);
    }
}

bool cluster_learn(const struct admin *admin, struct cluster *cluster)
{
    *cluster = (struct cluster){0};
    if (!admin_learn_shape(admin, &cluster->shape))
        return false;
    if (cluster->shape.seats.count == 0 && /* older managers omit them from the shape */
        client_cluster_moves(admin->cluster, ADMIN_MANAGERS_MS, &cluster->shape.seats) ==
            WIRE_DAMAGED) {
        wire_say("the managers' list of moved nodes is malformed");
        cluster_free(cluster);
        return false;
    }
    learn_managers(admin, cluster);
    return true;
}

void cluster_read_directory(const char *directory, struct wire_topology *topology)
{
    const char *problem = topology_file_read(directory, topology);
    if (problem != NULL)
        wire_say_die(WIRE_EXIT_STORAGE, "'%s/topology' cannot be read (%s); take another directory",
                     directory, problem);
    if (topology->shape.map.cluster == 0)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "'%s' holds no topology; expected the directory of a node that has served",
                     directory);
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
    if (cluster->manager_count == 0)
        wire_say_die(WIRE_EXIT_FAILED, "no manager said how many they are; repeat the command");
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

struct client_node cluster_node(const struct cluster *cluster, const struct wire_seat *seat)
{
    struct client_node node = client_node_of(&cluster->shape, seat->group, seat->replica);
    node.address = cluster_address(cluster, seat);
    return node;
}

/* --- who leads -------------------------------------------------------------------------------- */

static wire_replica ask_who_leads(const struct cluster *cluster, uint32_t group)
{
    for (wire_replica i = 0; i < cluster_group_size(cluster, group); i++) {
        const struct wire_seat seat = {.group = group, .replica = i};
        struct client_status status = status_ask_once(cluster_node(cluster, &seat), STATUS_MS);
        bool leads = status_leads(&status);
        wire_writer_free(&status.figures);
        if (leads)
            return seat.replica;
    }
    return WIRE_NO_REPLICA;
}

wire_replica cluster_find_leader(const struct cluster *cluster, uint32_t group, wire_time deadline)
{
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS, .backs_off = true, .deadline = deadline};
    wire_replica leader;
    do {
        leader = ask_who_leads(cluster, group);
    } while (leader == WIRE_NO_REPLICA && retry_wait(&retry));
    return leader;
}

bool cluster_may_take_soon(enum wire_admin_outcome outcome)
{
    return outcome == WIRE_ADMIN_BUSY || outcome == WIRE_ADMIN_NOT_LEADER;
}
