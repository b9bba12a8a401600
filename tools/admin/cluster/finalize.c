/* madkv-admin finalize: orders each node to withhold no feature any more (smr/api/quest.h). The
 * managers come last, since a new server inherits the setting from them (server/way_back.h). */
#include "tools/admin/cluster/seats.h"
#include "tools/admin/progress.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/auth/keys.h"
#include "wire/cli/say.h"

enum { ANSWER_MS = 3000, AGAIN_MS = 100 };

/* Each returns NULL, or what is wrong with that node. */
typedef const char *step(const struct cluster *cluster, const struct wire_seat *seat);

static const char *look_at(const struct cluster *cluster, const struct wire_seat *seat)
{
    struct client_status status = status_ask(cluster_node(cluster, seat), ANSWER_MS);
    const char *problem = NULL;
    if (status.error != WIRE_OK)
        problem = "does not answer";
    else if (!status_has(&status, "acceptor.followed_slot"))
        problem = "runs 0.5.0 or older";
    else if (wire_keys_default() == NULL && status_number(&status, "api.allow_admin", 0) == 0)
        problem = "takes orders only with an admin's key, or with --allow_admin";
    wire_writer_free(&status.figures);
    return problem;
}

static const char *give_order(const struct cluster *cluster, const struct wire_seat *seat)
{
    const struct client_order order = {.address = cluster_address(cluster, seat),
                                       .cluster = cluster->shape.map.cluster,
                                       .group = seat->group,
                                       .action = WIRE_ADMIN_FINALIZE};
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = client_clock() + CLUSTER_PATIENCE};
    enum wire_admin_outcome outcome;
    do {
        if (client_give_order(&order, ANSWER_MS, &outcome) != WIRE_OK)
            return "does not answer";
    } while (outcome == WIRE_ADMIN_BUSY && retry_wait(&retry));
    return outcome == WIRE_ADMIN_DONE
               ? NULL
               : admin_problem("refuses: %s", wire_admin_outcome_text(outcome));
}

static bool visit_all(const struct cluster *cluster, step *visit, const char *consequence)
{
    const uint32_t count = wire_map_partition_count(&cluster->shape.map);
    for (uint32_t i = 0; i <= count; i++) {
        struct wire_seat seat = {.group = i < count ? i : WIRE_GROUP_MANAGERS};
        for (; seat.replica < cluster_group_size(cluster, seat.group); seat.replica++) {
            char node[WIRE_NODE_TEXT_MAX];
            const char *problem = visit(cluster, &seat);
            if (problem == NULL)
                continue;
            wire_say("%s %s; %s", wire_node_text(seat.group, seat.replica, node), problem,
                     consequence);
            return false;
        }
    }
    return true;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct cluster cluster;
    (void)count;
    (void)arguments;
    if (!cluster_learn(admin, &cluster))
        return WIRE_EXIT_FAILED;
    const bool is_done = visit_all(&cluster, look_at, "nothing was changed") &&
                         visit_all(&cluster, give_order, "mend that, and repeat the command");
    if (is_done)
        PROGRESS_TELL(admin, "done",
                      "Each group now enables all features. Remove compatible_with from the "
                      "settings of the nodes.");
    cluster_free(&cluster);
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

const struct admin_command admin_finalize = {
    .name = "finalize",
    .arguments = "",
    .purpose = "close the way back that --compatible_with keeps open; no node restarts",
    .more = "All nodes must be up, and run this version. Afterwards no earlier release opens\n"
            "their directories, if this one has later features. It cannot be undone.",
    .run = run,
};
