/* madkv-admin transfer: another replica leads its group. */
#include <stdio.h>

#include "client/ask.h"
#include "tools/admin/seats.h"
#include "wire/say.h"

enum {
    ANSWER_MS = 5000, /* a leader hands over within it, or says that it cannot */
    PROBLEM_BYTES = 160,
};

/* The order was refused: by whom, and why. */
static const char *refusal(const struct cluster *cluster, const struct wire_seat *leader,
                           enum wire_admin_outcome outcome)
{
    static char problem[PROBLEM_BYTES];
    char node[WIRE_NODE_TEXT_MAX];
    if (leader->group != WIRE_GROUP_MANAGERS && cluster->shape.map.protocol == WIRE_PROTOCOL_CHAIN)
        return "a chain has no leader to move";
    snprintf(problem, sizeof problem, "%s, which leads, answers: %s",
             wire_node_text(leader->group, leader->replica, node),
             wire_admin_outcome_text(outcome));
    return problem;
}

/* Such a leader would hand back at once (smr/proposer/plan.c). */
static bool was_added(const struct wire_shape *shape, const struct wire_seat *seat)
{
    return seat->group < shape->founded_partitions && seat->replica >= shape->founded_replicas &&
           shape->map.protocol != WIRE_PROTOCOL_CHAIN;
}

/* NULL: it leads. Else why not. */
static const char *hand_over(const struct cluster *cluster, const struct wire_seat *to)
{
    struct wire_seat from = {.group = to->group,
                             .replica = cluster_find_leader(cluster, to->group)};
    enum wire_admin_outcome outcome;
    if (from.replica == to->replica)
        return NULL;
    if (was_added(&cluster->shape, to))
        return "it was added later, and older clients know only the founded replicas; "
               "`madkv-admin prefer` lets it lead all the same";
    if (from.replica == WIRE_NO_REPLICA)
        return "no replica of its group says that it leads";
    const struct client_order order = {.address = cluster_address(cluster, &from),
                                       .group = to->group,
                                       .action = WIRE_ADMIN_MOVE_LEADER,
                                       .replica = to->replica};
    if (client_give_order(&order, ANSWER_MS, &outcome) != WIRE_OK)
        return cluster_find_leader(cluster, to->group) == to->replica ? NULL
                                                                      : "the leader did not answer";
    return outcome == WIRE_ADMIN_DONE ? NULL : refusal(cluster, &from, outcome);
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
    const char *problem = hand_over(&cluster, &seat);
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
    .more =
        "NODE is a name such as s0.1 or m.2. The leader takes the order if it was started with\n"
        "--allow_admin, and the replica must be up and caught up. A chain has no leader to move.",
    .run = run,
};
