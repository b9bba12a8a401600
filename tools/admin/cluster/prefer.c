/* madkv-admin prefer: names the replica that leads its group whenever it can
 * (smr/proposer/prefer.c). */
#include <stdio.h>
#include <strings.h>

#include "client/net/ask.h"
#include "tools/admin/cluster/seats.h"
#include "tools/admin/retry.h"
#include "tools/monitor/picture.h"
#include "wire/cli/say.h"

enum {
    ANSWER_MS = 6000, /* longer than a leader waits for its order to be chosen */
    AGAIN_MS = 50,    /* after a temporary refusal */
};

/* Parses "s0" or "m", in any letter case. Ends the program if there is no such group. */
static uint32_t take_group(const struct admin *admin, const struct cluster *cluster,
                           const char *given)
{
    uint32_t groups = wire_map_partition_count(&cluster->shape.map);
    char name[WIRE_NODE_TEXT_MAX];
    for (uint32_t i = 0; i <= groups; i++) {
        uint32_t group = i == groups ? WIRE_GROUP_MANAGERS : i;
        if (strcasecmp(given, picture_group_name(group, name)) == 0)
            return group;
    }
    wire_flags_fail(admin->program, NULL, given, "a group of this cluster: m, or s0 to s%u",
                    groups - 1);
}

/* Parses the arguments: NODE, or GROUP none. */
static void take_wish(const struct admin *admin, const struct cluster *cluster, int count,
                      char **arguments, struct wire_seat *wish)
{
    if (count == 1) {
        cluster_take_seat(admin, cluster, arguments[0], wish);
        return;
    }
    if (strcasecmp(arguments[1], "none") != 0)
        wire_flags_fail(admin->program, NULL, arguments[1], "none");
    wish->group = take_group(admin, cluster, arguments[0]);
    wish->replica = WIRE_NO_REPLICA;
}

/* Returns how long to repeat an order that had this outcome. */
static wire_time patience(enum wire_admin_outcome outcome)
{
    if (cluster_may_take_soon(outcome))
        return CLUSTER_PATIENCE;
    return outcome == WIRE_ADMIN_UNKNOWN ? ADMIN_QUEST_TIME : 0;
}

/* Waits for a leader until `deadline`, and sends it the order once. Returns NULL, or what went wrong. */
static const char *order(const struct cluster *cluster, const struct wire_seat *wish,
                         wire_time deadline, enum wire_admin_outcome *outcome)
{
    char node[WIRE_NODE_TEXT_MAX];
    struct wire_seat leader = {.group = wish->group,
                               .replica = cluster_find_leader(cluster, wish->group, deadline)};
    *outcome = WIRE_ADMIN_FAILED;
    if (leader.replica == WIRE_NO_REPLICA)
        return "no replica of the group says that it leads: is a majority of them up?";
    const struct client_order order = {.address = cluster_address(cluster, &leader),
                                       .cluster = cluster->shape.map.cluster,
                                       .group = wish->group,
                                       .action = WIRE_ADMIN_PREFER,
                                       .replica = wish->replica};
    if (client_give_order(&order, ANSWER_MS, outcome) != WIRE_OK)
        return "the leader did not answer: repeat the command";
    wire_node_text(leader.group, leader.replica, node);
    if (*outcome == WIRE_ADMIN_MALFORMED)
        return admin_problem("%s, which leads, is of a version that does not know this order",
                             node);
    return *outcome == WIRE_ADMIN_DONE ? NULL
                                       : admin_problem("%s, which leads, answers: %s", node,
                                                       wire_admin_outcome_text(*outcome));
}

static const char *order_patiently(const struct cluster *cluster, const struct wire_seat *wish)
{
    wire_time begun = client_clock();
    struct retry retry = {.pause_ms = AGAIN_MS};
    enum wire_admin_outcome outcome;
    const char *problem;
    if (wish->group != WIRE_GROUP_MANAGERS && cluster->shape.map.protocol == WIRE_PROTOCOL_CHAIN)
        return "a chain has no leader to prefer";
    do {
        problem = order(cluster, wish, begun + CLUSTER_PATIENCE, &outcome);
        retry.deadline = begun + patience(outcome);
    } while (problem != NULL && retry_wait(&retry));
    return problem;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct cluster cluster;
    struct wire_seat wish = {0};
    char node[WIRE_NODE_TEXT_MAX], group[WIRE_NODE_TEXT_MAX];
    if (!cluster_learn(admin, &cluster))
        return WIRE_EXIT_FAILED;
    take_wish(admin, &cluster, count, arguments, &wish);
    bool any = wish.replica == WIRE_NO_REPLICA;
    picture_group_name(wish.group, group);
    wire_node_text(wish.group, wish.replica, node);
    const char *problem = order_patiently(&cluster, &wish);
    if (problem != NULL)
        wire_say("%s: %s", group, problem);
    else if (!admin->json && any)
        printf("%s has no preferred leader\n", group);
    else if (!admin->json)
        printf("%s leads %s whenever it can\n", node, group);
    if (admin->json)
        admin_print_texts("group", group, "preferred", any ? NULL : node, "problem", problem, NULL);
    cluster_free(&cluster);
    return problem == NULL ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

const struct admin_command admin_prefer = {
    .name = "prefer",
    .arguments = "NODE|GROUP none",
    .argument_min = 1,
    .argument_max = 2,
    .purpose = "have that replica lead its group whenever it can, for example near the clients",
    .more = "NODE is a name such as s0.1 or m.2. Leadership goes to it once it has been up and\n"
            "caught up for 30 s, at most once a minute, also after restarts and failovers,\n"
            "until another one is preferred or `prefer s0 none` takes it back. This needs an\n"
            "admin key, or a leader that was started with --allow_admin. The first time, all\n"
            "replicas of the group must be up and know this command. A chain has no leader to\n"
            "prefer.",
    .run = run,
};
