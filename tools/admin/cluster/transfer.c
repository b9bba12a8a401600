/* madkv-admin transfer: hands the leadership of a group to another replica. */
#include <stdio.h>

#include "client/net/ask.h"
#include "tools/admin/cluster/seats.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/cli/say.h"

#define ANSWER_MS 5000 /* a leader hands over within this time, or says that it cannot */
#define AGAIN_MS 200   /* after a temporary refusal */

/* Returns a text that says which node refused the order, and why. */
static const char *refusal(const struct cluster *cluster, const struct wire_seat *leader,
                           enum wire_admin_outcome outcome)
{
    char node[WIRE_NODE_TEXT_MAX];
    if (leader->group != WIRE_GROUP_MANAGERS && cluster->shape.map.protocol == WIRE_PROTOCOL_CHAIN)
        return "a chain has no leader to move";
    return admin_problem("%s, which leads, answers: %s",
                         wire_node_text(leader->group, leader->replica, node),
                         wire_admin_outcome_text(outcome));
}

static bool was_added(const struct wire_shape *shape, const struct wire_seat *seat)
{
    return seat->group < shape->founded_partitions && seat->replica >= shape->founded_replicas &&
           shape->map.protocol != WIRE_PROTOCOL_CHAIN;
}

/* A replica that was added later hands the leadership back to a founded replica that is up, unless
 * its group has a preferred leader (smr/proposer/plan.c). */
static bool would_hand_back(const struct cluster *cluster, wire_replica leader,
                            const struct wire_seat *to)
{
    if (!was_added(&cluster->shape, to))
        return false;
    for (wire_replica i = 0; i < cluster->shape.founded_replicas; i++) {
        const struct wire_seat founded = {.group = to->group, .replica = i};
        struct client_status status = status_ask(cluster_node(cluster, &founded), STATUS_MS);
        bool is_up = status.error == WIRE_OK || i == leader;
        uint64_t preferred = status_number(&status, "proposer.preferred_replica", UINT64_MAX);
        wire_writer_free(&status.figures);
        if (is_up)
            return preferred >= cluster_group_size(cluster, to->group);
    }
    return false;
}

/* Waits for a leader until `deadline`, and sends it the order once. Returns NULL if `to` leads then, else what went wrong. */
static const char *hand_over(const struct cluster *cluster, const struct wire_seat *to,
                             wire_time deadline, enum wire_admin_outcome *outcome)
{
    struct wire_seat from = {.group = to->group,
                             .replica = cluster_find_leader(cluster, to->group, deadline)};
    char node[WIRE_NODE_TEXT_MAX];
    *outcome = WIRE_ADMIN_FAILED;
    if (from.replica == to->replica)
        return NULL;
    if (from.replica == WIRE_NO_REPLICA)
        return "no replica of its group says that it leads";
    if (would_hand_back(cluster, from.replica, to))
        return admin_problem(
            "it was added later and would hand the leadership back at once, since clients of old "
            "versions find only the founded replicas; if you have no such clients, run "
            "`madkv-admin prefer %s`",
            wire_node_text(to->group, to->replica, node));
    const struct client_order order = {.address = cluster_address(cluster, &from),
                                       .cluster = cluster->shape.map.cluster,
                                       .group = to->group,
                                       .action = WIRE_ADMIN_MOVE_LEADER,
                                       .replica = to->replica};
    if (client_give_order(&order, ANSWER_MS, outcome) == WIRE_OK)
        return *outcome == WIRE_ADMIN_DONE ? NULL : refusal(cluster, &from, *outcome);
    bool leads = cluster_find_leader(cluster, to->group, deadline) == to->replica;
    return leads ? NULL : "the leader did not answer";
}

static const char *hand_over_patiently(const struct cluster *cluster, const struct wire_seat *to)
{
    struct retry retry = {.pause_ms = AGAIN_MS, .deadline = client_clock() + CLUSTER_PATIENCE};
    enum wire_admin_outcome outcome;
    const char *problem;
    do {
        problem = hand_over(cluster, to, retry.deadline, &outcome);
    } while (problem != NULL && cluster_may_take_soon(outcome) && retry_wait(&retry));
    return problem;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct cluster cluster;
    struct wire_seat seat = {0};
    char node[WIRE_NODE_TEXT_MAX];
    (void)count;
    if (!cluster_learn(admin, &cluster))
        return WIRE_EXIT_FAILED;
    cluster_take_seat(admin, &cluster, arguments[0], &seat);
    wire_node_text(seat.group, seat.replica, node);
    const char *problem = hand_over_patiently(&cluster, &seat);
    if (problem != NULL)
        wire_say("%s does not lead: %s", node, problem);
    else if (!admin->json)
        printf("%s leads\n", node);
    if (admin->json)
        admin_print_texts("leader", node, "problem", problem, NULL);
    cluster_free(&cluster);
    return problem == NULL ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

const struct admin_command admin_transfer = {
    .name = "transfer",
    .arguments = "NODE",
    .argument_min = 1,
    .argument_max = 1,
    .purpose =
        "have that replica lead its group, for example before its leader's machine is shut down",
    .more = "NODE is a name such as s0.1 or m.2, and must be up and caught up. This needs an\n"
            "admin key, or a leader that was started with --allow_admin. A chain has no leader\n"
            "to move. A replica that `replicas` added hands the leadership back while one of the\n"
            "first replicas is up; use `prefer` for it.",
    .run = run,
};
