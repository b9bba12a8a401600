/* madkv-admin managers: changes the number of managers while the cluster serves. The command checks
 * them, has them log the new number, and watches. Their group then reconfigures itself
 * (manager/own_group.h). */
#include <stdio.h>

#include "tools/admin/cluster/replicas_watch.h"
#include "tools/admin/cluster/reshape.h"
#include "tools/admin/progress.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"

enum { LOOK_AGAIN_MS = 100 };

static const char expected[] = "a number of managers: 1, 3, 5, 7 or 9";

static bool no_wait;

/* --- before it begins ------------------------------------------------------------------------- */

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strncmp(address, "[::1]", 5) == 0 ||
           strncmp(address, "localhost:", 10) == 0;
}

/* Adds the only manager to the order, as no peer can report its addresses. Returns NULL, or why
 * that fails. */
static const char *name_lone(const struct cluster *cluster, const struct client_status *manager,
                             struct wire_seats *named)
{
    struct wire_seat seat = {.group = WIRE_GROUP_MANAGERS};
    memcpy(seat.api, cluster->managers[0], sizeof seat.api);
    if (!reshape_take_p2p(manager, &seat))
        return "has no port for peers: start it again with --p2p_listen ADDRESS";
    if (named->count == 0 || named->seats[0].replica == 0)
        return NULL;
    if (is_loopback(seat.api) && !is_loopback(named->seats[0].api))
        return "is out of the new managers' reach: add 'm.0 API,P2P' to the command";
    wire_seats_put(named, &seat);
    return NULL;
}

/* Returns NULL if the managers that stay can take part, else the first problem. An order that takes
 * a change back is allowed even while some are down. */
static const char *check_managers(const struct cluster *cluster, struct wire_shape_call *call)
{
    const struct wire_electorate *now = &cluster->shape.managers.electorate;
    if (now->voters == call->replicas || now->before == call->replicas)
        return NULL;
    for (wire_replica i = 0; i < cluster->manager_count && i < call->replicas; i++) {
        struct client_status manager = status_ask(
            cluster_node(cluster, &(struct wire_seat){.group = WIRE_GROUP_MANAGERS, .replica = i}),
            STATUS_MS);
        const char *fault = NULL;
        if (!status_is_complete(&manager))
            fault = "does not answer: the managers that stay have to be up when the change begins";
        else if (!status_has(&manager, "checkpoint.under_way"))
            fault = "keeps its data in memory only, and would forget the change";
        else if (status_number(&manager, "acceptor.voters", 0) == 0)
            fault = "is of a version that cannot change the number of managers: upgrade it first";
        else if (cluster->manager_count == 1)
            fault = name_lone(cluster, &manager, &call->seats);
        wire_writer_free(&manager.figures);
        if (fault != NULL)
            return admin_problem("m.%u at %s %s", i, cluster->managers[i], fault);
    }
    return NULL;
}

/* New managers ask their peers which cluster they join, and a lone one opens its port for peers only
 * after the order. Returns NULL once it has, else what went wrong. */
static const char *await_port(const struct cluster *cluster)
{
    const struct wire_seat *lone = wire_seats_find(&cluster->shape.seats, WIRE_GROUP_MANAGERS, 0);
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS, .deadline = client_clock() + CLUSTER_PATIENCE};
    bool is_open = false;
    do {
        struct client_status manager = status_ask(
            cluster_node(cluster, &(struct wire_seat){.group = WIRE_GROUP_MANAGERS, .replica = 0}),
            STATUS_MS);
        is_open = status_number(&manager, "peers.port_is_open", 0) != 0;
        wire_writer_free(&manager.figures);
    } while (!is_open && retry_wait(&retry));
    return is_open ? NULL
                   : admin_problem("the order stands, but m.0 does not listen at %s; see its log",
                                   lone == NULL ? "its address for peers" : lone->p2p);
}

/* --- the command ------------------------------------------------------------------------------ */

/* Returns NULL once the managers have the order, else what went wrong. */
static const char *order(const struct admin *admin, struct cluster *cluster,
                         struct wire_shape_call *call)
{
    const struct wire_managers *managers = &cluster->shape.managers;
    if (cluster->manager_count == 0)
        return "no manager said how many they are; repeat the command";
    bool is_repeated =
        call->replicas == (managers->version == 0 ? cluster->manager_count : managers->wish);
    const char *problem = is_repeated ? NULL : check_managers(cluster, call);
    if (problem == NULL && (!is_repeated || call->seats.count > 0))
        problem = reshape_order(admin, cluster, call);
    if (problem == NULL && managers->electorate.voters == 1 && managers->wish > 1)
        problem = await_port(cluster);
    if (problem == NULL && cluster->manager_count < call->replicas)
        cluster->manager_count = call->replicas;
    return problem;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct cluster cluster;
    struct wire_shape_call call = {.op = WIRE_SHAPE_MANAGERS};
    call.replicas =
        (uint8_t)reshape_take_number(admin, arguments[0], WIRE_REPLICA_COUNT_MAX, expected);
    if (call.replicas % 2 == 0)
        wire_flags_fail(admin->program, NULL, arguments[0], "%s", expected);
    reshape_take_managers(admin, count - 1, arguments + 1, &call.seats);
    if (!cluster_learn(admin, &cluster)) {
        wire_shape_call_free(&call);
        return WIRE_EXIT_FAILED;
    }
    uint8_t seats = cluster.manager_count;
    const char *problem = order(admin, &cluster, &call);
    bool is_done = problem == NULL;
    if (problem != NULL) {
        progress_refuse(admin, problem);
    } else if (cluster.shape.managers.version == 0) {
        PROGRESS_TELL(admin, "done", "The cluster has %u manager%s.", seats, seats == 1 ? "" : "s");
    } else {
        reshape_print_starts(admin, &cluster, &call.seats);
        is_done = replicas_watch(admin, &cluster.shape, true, seats, !no_wait);
    }
    wire_shape_call_free(&call);
    cluster_free(&cluster);
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

static const struct wire_flag flags[] = {
    {.name = "no_wait", .help = "end once the managers have logged the change", .on = &no_wait},
};

const struct admin_command admin_managers = {
    .name = "managers",
    .arguments = "N [NODE API,P2P]...",
    .argument_min = 1,
    .argument_max = 1 + 2 * WIRE_REPLICA_COUNT_MAX,
    .purpose = "give the cluster N managers, while it serves",
    .more = "N is 1, 3, 5, 7 or 9. Name each new manager, such as m.3, with the addresses at\n"
            "which it will listen for clients and for its peers. The command prints the lines\n"
            "that start them, and shows the progress. If it is interrupted the cluster goes on;\n"
            "repeat it to watch again. To cancel, run it with the previous N. With fewer\n"
            "managers the command says which can be stopped, and when.\n"
            "\n"
            "--json prints the lines of `madkv-admin replicas`.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
