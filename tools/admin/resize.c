/* madkv-admin replicas: another number of replicas in each partition, while the cluster serves. The
 * command checks the servers, has the managers log the wish, and watches. Each group changes by
 * itself (smr/proposer/plan.c). */
#include <stdio.h>

#include "tools/admin/progress.h"
#include "tools/admin/replicas.h"
#include "tools/admin/reshape.h"
#include "tools/admin/resize_watch.h"
#include "tools/admin/survey.h"
#include "wire/say.h"

static const char expected[] = "a number of replicas: 1, 3, 5, 7 or 9";

static bool no_wait;

/* --- before it begins ------------------------------------------------------------------------- */

/* Why that server cannot take part, or NULL. One that is to go may be down. */
static const char *unfit(const struct client_status *server, bool is_to_go)
{
    if (server == NULL || !replicas_is_complete(server))
        return is_to_go
                   ? NULL
                   : "does not answer: the servers that stay have to be up when the change begins";
    if (replicas_figure(server, "checkpoint.under_way", UINT64_MAX) == UINT64_MAX)
        return "keeps its data in memory only, and would forget its votes";
    if (replicas_figure(server, "acceptor.voters", 0) == 0)
        return "is of a version that cannot change the number of replicas: upgrade it first";
    return NULL;
}

/* A server that listens on all addresses of its machine is found at the host of its clients. */
static bool take_p2p(const struct client_status *server, struct wire_seat *seat)
{
    char listens[WIRE_ADDRESS_TEXT_MAX];
    struct wire_figure figure;
    if (!wire_figure_find(wire_writer_span(&server->figures), "peers.listen", &figure) ||
        !figure.is_text || figure.text.size >= sizeof listens)
        return false;
    snprintf(listens, sizeof listens, "%.*s", (int)figure.text.size,
             (const char *)figure.text.data);
    const char *port = strrchr(listens, ':');
    if (port == NULL)
        return false;
    const char *host = wire_address_is_any(listens) ? seat->api : listens;
    snprintf(seat->p2p, sizeof seat->p2p, "%.*s%s", (int)(strrchr(host, ':') - host), host, port);
    return true;
}

static bool has_port_of(const char *address, const char *other)
{
    const char *port = strrchr(address, ':');
    return port != NULL && strcmp(port, strrchr(other, ':')) == 0;
}

/* No peer can tell where the peers' port of a lone replica is, so the order names it. */
static const char *name_lone(const struct wire_shape *shape, uint32_t partition,
                             const struct client_status *server, struct wire_seats *named)
{
    const struct wire_seat *known = wire_seats_find(&shape->seats, partition, 0);
    struct wire_seat seat = {.group = partition};
    memcpy(seat.api, shape->map.servers[partition].address, sizeof seat.api);
    if (!take_p2p(server, &seat))
        return "has no port for peers: start it again with --p2p_listen ADDRESS";
    if (wire_seats_find(named, partition, 0) == NULL &&
        (known == NULL || !has_port_of(known->p2p, seat.p2p)))
        wire_seats_put(named, &seat);
    return NULL;
}

/* A change that is under way can be taken back whatever is down. */
static bool takes_back(const struct admin *admin, const struct wire_map *map, uint32_t partition,
                       uint8_t replicas)
{
    struct wire_plan plan;
    return client_read_plan(admin->managers.texts, admin->managers.count, map->cluster, partition,
                            ADMIN_MANAGERS_MS, &plan) == WIRE_OK &&
           (plan.electorate.voters == replicas || plan.electorate.before == replicas);
}

static bool are_fit(const struct admin *admin, const struct wire_shape *shape,
                    struct wire_shape_call *call, char *problem)
{
    char node[WIRE_NODE_TEXT_MAX];
    const struct wire_map *map = &shape->map;
    struct survey survey;
    const char *fault = NULL;
    survey_take(&survey, shape, 1);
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
            snprintf(problem, RESHAPE_PROBLEM_BYTES, "%s at %s %s",
                     wire_node_text(partition, replica, node), map->servers[i].address, fault);
    }
    survey_free(&survey);
    return fault == NULL;
}

/* --- the command ------------------------------------------------------------------------------ */

static bool order(const struct admin *admin, struct cluster *cluster, struct wire_shape_call *call,
                  char *problem)
{
    const struct wire_shape *shape = &cluster->shape;
    bool is_repeated = call->replicas == shape->wished_replicas;
    if (is_repeated && call->seats.count == 0)
        return true; /* older managers need not know the order for that */
    return (is_repeated || are_fit(admin, shape, call, problem)) &&
           reshape_order(admin, cluster, call, problem);
}

static int run(const struct admin *admin, int count, char **arguments)
{
    char problem[RESHAPE_PROBLEM_BYTES];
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
    bool is_done = order(admin, &cluster, &call, problem);
    if (is_done) {
        reshape_print_starts(admin, &cluster, &call.seats);
        is_done = resize_watch(admin, &cluster.shape, seats, !no_wait);
    } else {
        progress_refuse(admin, problem);
    }
    wire_shape_call_free(&call);
    cluster_free(&cluster);
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

static const struct wire_flag flags[] = {
    {.name = "no_wait", .help = "end once the change is ordered", .on = &no_wait},
};

const struct admin_command admin_replicas = {
    .name = "replicas",
    .arguments = "N [NODE API,P2P]...",
    .argument_min = 1,
    .argument_max = 1 + 2 * WIRE_SERVER_COUNT_MAX,
    .purpose = "give each partition N replicas, while the cluster serves",
    .more =
        "N is 1, 3, 5, 7 or 9. Name each new server, such as s0.3, with the addresses at which\n"
        "it will listen for clients and for its peers. The command prints the lines that start\n"
        "them, and shows the progress. If it is interrupted the cluster goes on; repeat it to\n"
        "watch again. The old number takes the change back. With fewer replicas the command\n"
        "says which servers can be stopped, and when. --json prints a line for each step.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
