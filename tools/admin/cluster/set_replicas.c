/* madkv-admin replicas: changes the number of replicas in each partition while the cluster serves.
 * The command checks the servers, has the managers log the new number, and watches. Each group then
 * reconfigures itself (smr/proposer/plan.c). */
#include <stdio.h>

#include "tools/admin/cluster/replicas_watch.h"
#include "tools/admin/cluster/reshape.h"
#include "tools/admin/progress.h"
#include "tools/admin/survey.h"
#include "wire/cli/say.h"

static const char expected[] = "a number of replicas: 1, 3, 5, 7 or 9";

static bool no_wait;

/* --- before it begins ------------------------------------------------------------------------- */

/* Returns why the server cannot take part, or NULL. A server that will be removed may be down. */
static const char *unfit(const struct client_status *server, bool is_to_go)
{
    if (!status_is_complete(server) && is_to_go)
        return NULL;
    if (status_is_partial(server))
        return status_partial_text;
    if (!status_is_complete(server))
        return "does not answer: the servers that stay have to be up when the change begins";
    if (!status_has(server, "checkpoint.under_way"))
        return "keeps its data in memory only, and would forget its votes";
    if (status_number(server, "acceptor.voters", 0) == 0)
        return "is of a version that cannot change the number of replicas: upgrade it first";
    return NULL;
}

static bool has_port_of(const char *address, const char *other)
{
    const char *port = strrchr(address, ':');
    return port != NULL && strcmp(port, strrchr(other, ':')) == 0;
}

/* Adds the peer address of a partition's only replica to the order, as no peer can report it.
 * Returns NULL, or why the server is unfit. */
static const char *name_lone(const struct wire_shape *shape, uint32_t partition,
                             const struct client_status *server, struct wire_seats *named)
{
    const struct wire_seat *known = wire_seats_find(&shape->seats, partition, 0);
    struct wire_seat seat = {.group = partition};
    memcpy(seat.api, shape->map.servers[partition].address, sizeof seat.api);
    if (!reshape_take_p2p(server, &seat))
        return "has no port for peers: start it again with --p2p_listen ADDRESS";
    if (wire_seats_find(named, partition, 0) == NULL &&
        (known == NULL || !has_port_of(known->p2p, seat.p2p)))
        wire_seats_put(named, &seat);
    return NULL;
}

/* Returns true if a server in use has no peer address of that seat in its flags. */
static bool is_unlisted(const struct survey *survey, uint32_t partition, wire_replica seat)
{
    bool is_unlisted = false;
    for (wire_replica i = 0; i < survey->group_size; i++)
        is_unlisted |= status_number(survey_replica(survey, partition, i), "peers.listed_seats",
                                     WIRE_REPLICA_COUNT_MAX) <= seat;
    return is_unlisted;
}

/* The managers know no peer address of a seat that the cluster was founded with. If such a seat
 * returns to servers that do not know it either, this adds the address to the order. Returns NULL,
 * or what the operator has to do. */
static const char *name_returning(const struct wire_shape *shape, const struct survey *survey,
                                  struct wire_seat seat, struct wire_seats *named)
{
    char node[WIRE_NODE_TEXT_MAX];
    const struct wire_seat *known = wire_seats_find(&shape->seats, seat.group, seat.replica);
    const char *address = wire_shape_address(shape, seat.group, seat.replica);
    if (address == NULL || (known != NULL && known->p2p[0] != '\0') ||
        wire_seats_find(named, seat.group, seat.replica) != NULL ||
        !is_unlisted(survey, seat.group, seat.replica))
        return NULL;
    snprintf(seat.api, sizeof seat.api, "%s", address);
    struct client_status server =
        status_ask(client_node_of(shape, seat.group, seat.replica), STATUS_MS);
    bool is_found = server.error == WIRE_OK && reshape_take_p2p(&server, &seat);
    wire_writer_free(&server.figures);
    if (is_found)
        wire_seats_put(named, &seat);
    wire_node_text(seat.group, seat.replica, node);
    return is_found
               ? NULL
               : admin_problem("no server knows where %s listens for its peers: add '%s %s,P2P' "
                               "to the command",
                               node, node, address);
}

/* Returns true if the order takes back a change that is under way. That is allowed even while
 * servers are down. */
static bool takes_back(const struct admin *admin, const struct wire_map *map, uint32_t partition,
                       uint8_t replicas)
{
    struct wire_plan plan;
    return client_cluster_plan(admin->cluster, map->cluster, partition, ADMIN_MANAGERS_MS, &plan) ==
               WIRE_OK &&
           (plan.electorate.voters == replicas || plan.electorate.before == replicas);
}

/* Returns NULL if all servers can take part, else the first problem. */
static const char *check_servers(const struct admin *admin, const struct wire_shape *shape,
                                 struct wire_shape_call *call)
{
    const struct wire_map *map = &shape->map;
    struct survey survey = survey_cluster(shape, SURVEY_ROUNDS);
    const char *fault = NULL;
    for (uint32_t i = 0; fault == NULL && i < map->server_count; i++) {
        uint32_t partition = i / map->server_rf;
        wire_replica replica = (wire_replica)(i % map->server_rf);
        const struct client_status *server = survey_replica(&survey, partition, replica);
        fault = unfit(server, replica >= call->replicas);
        if (fault != NULL && takes_back(admin, map, partition, call->replicas))
            fault = NULL;
        else if (fault == NULL && map->server_rf == 1)
            fault = name_lone(shape, partition, server, &call->seats);
        if (fault != NULL)
            fault = reshape_blame(map, i, fault);
    }
    for (uint32_t i = 0; fault == NULL && i < wire_map_partition_count(map) * call->replicas; i++) {
        const struct wire_seat seat = {.group = i / call->replicas,
                                       .replica = (wire_replica)(i % call->replicas)};
        if (seat.replica >= map->server_rf)
            fault = name_returning(shape, &survey, seat, &call->seats);
    }
    survey_free(&survey);
    return fault;
}

/* --- the command ------------------------------------------------------------------------------ */

/* Returns NULL once the managers have the order, else what went wrong. */
static const char *order(const struct admin *admin, struct cluster *cluster,
                         struct wire_shape_call *call)
{
    bool is_repeated = call->replicas == cluster->shape.wished_replicas;
    if (is_repeated && call->seats.count == 0)
        return NULL; /* nothing to order, so this also works with older managers */
    const char *problem = is_repeated ? NULL : check_servers(admin, &cluster->shape, call);
    return problem != NULL ? problem : reshape_order(admin, cluster, call);
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct cluster cluster;
    struct wire_shape_call call = {.op = WIRE_SHAPE_RESHAPE};
    call.replicas =
        (uint8_t)reshape_take_number(admin, arguments[0], WIRE_REPLICA_COUNT_MAX, expected);
    if (call.replicas % 2 == 0)
        wire_flags_fail(admin->program, NULL, arguments[0], "%s", expected);
    reshape_take_seats(admin, count - 1, arguments + 1, true, &call.seats);
    if (!cluster_learn(admin, &cluster)) {
        wire_shape_call_free(&call);
        return WIRE_EXIT_FAILED;
    }
    uint8_t seats = cluster.shape.map.server_rf;
    const char *problem = order(admin, &cluster, &call);
    if (problem == NULL)
        reshape_print_starts(admin, &cluster, &call.seats);
    else
        progress_refuse(admin, problem);
    bool is_done = problem == NULL && replicas_watch(admin, &cluster.shape, false, seats, !no_wait);
    wire_shape_call_free(&call);
    cluster_free(&cluster);
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

static const struct wire_flag flags[] = {
    {.name = "no_wait", .help = "end once the managers have logged the change", .on = &no_wait},
};

const struct admin_command admin_replicas = {
    .name = "replicas",
    .arguments = "N [NODE API,P2P]...",
    .argument_min = 1,
    .argument_max = 1 + 2 * WIRE_SERVER_COUNT_MAX,
    .purpose = "give each partition N replicas, while the cluster serves",
    .more = "N is 1, 3, 5, 7 or 9. Name each new server, such as s0.3, with the addresses at\n"
            "which it will listen for clients and for its peers. The command prints the lines\n"
            "that start them, and shows the progress. If it is interrupted the cluster goes on;\n"
            "repeat it to watch again. To cancel, run it with the previous N. With fewer\n"
            "replicas the command says which servers can be stopped, and when. They may be down\n"
            "already, and can return later on their old directories or on empty ones.\n"
            "\n"
            "--json prints an object for each line. A start line has node and command. The\n"
            "others have text and step: refused, ordered, changing, changed or done.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
