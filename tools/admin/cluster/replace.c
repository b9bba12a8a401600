/* madkv-admin replace: moves a node that is gone for good to another machine. The managers log its
 * new addresses. The new process starts on an empty directory, asks its peers which votes the lost
 * disk may have cast, and then votes again. */
#include <stdio.h>

#include "tools/admin/cluster/launch.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/cli/say.h"

enum { LOOK_AGAIN_MS = 500 };

static bool waits;     /* --wait */
static bool with_disk; /* --with_disk */

static const struct wire_flag flags[] = {
    {.name = "wait", .help = "replace: end once the new node votes", .on = &waits},
    {.name = "with_disk",
     .help = "replace: the node's directory has moved, too, so it may be alone in its group",
     .on = &with_disk},
};

/* --- the addresses ---------------------------------------------------------------------------- */

/* Returns true if the node still answers at its old address. A manager needs no order to start at a
 * new one, so with --with_disk it may answer there already. */
static bool is_alive(const struct cluster *cluster, const struct wire_seat *seat)
{
    struct client_status status = status_ask_once(cluster_node(cluster, seat), STATUS_MS);
    wire_writer_free(&status.figures);
    return status.error == WIRE_OK &&
           !(with_disk && strcmp(cluster_address(cluster, seat), seat->api) == 0);
}

static bool is_moved_there(const struct cluster *cluster, const struct wire_seat *seat)
{
    const struct wire_seat *moved =
        wire_seats_find(&cluster->shape.seats, seat->group, seat->replica);
    return moved != NULL && strcmp(moved->api, seat->api) == 0 &&
           strcmp(moved->p2p, seat->p2p) == 0;
}

/* --- the order -------------------------------------------------------------------------------- */

static const char *verdict_text(enum wire_seat_verdict verdict)
{
    static const char *const texts[WIRE_SEAT_VERDICTS] = {
        [WIRE_SEAT_OK] = NULL,
        [WIRE_SEAT_NOT_FOUNDED] = "the managers have founded no cluster yet",
        [WIRE_SEAT_UNKNOWN] = "the managers know no such node",
        [WIRE_SEAT_TAKEN] = "another node of the cluster is at one of these addresses",
    };
    return texts[verdict];
}

/* Returns NULL once the managers have logged the new addresses, else what went wrong. */
static const char *order_move(const struct admin *admin, const struct wire_seat *seat)
{
    const struct wire_seat_call call = {.op = WIRE_SEAT_MOVE, .seat = *seat};
    struct wire_writer body = {0}, answer = {0};
    enum wire_seat_verdict verdict;
    struct wire_seats seats = {0};
    wire_seat_call_encode(&call, &body);
    const char *problem = admin_ask(admin, WIRE_CALL_PLAIN, wire_writer_span(&body), 0, &answer);
    if (problem == admin_unknown_call)
        problem = "the managers do not know this order yet: all of them have to run this "
                  "version, and to have been up together for a few seconds";
    else if (problem == NULL)
        problem = wire_seat_answer_decode(wire_writer_span(&answer), &verdict, &seats) == WIRE_OK
                      ? verdict_text(verdict)
                      : "the managers' answer makes no sense";
    wire_seats_free(&seats);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return problem;
}

/* --- afterwards ------------------------------------------------------------------------------- */

/* Shows how far the new node is. Returns true once it votes and, in a chain, holds all data. */
static bool votes(const struct cluster *cluster, const struct wire_seat *seat, const char *node)
{
    struct client_node moved = cluster_node(cluster, seat);
    moved.address = seat->api;
    struct client_status status = status_ask_once(moved, STATUS_MS);
    bool is_up = status.error == WIRE_OK;
    bool done = is_up && status_is_complete(&status) &&
                status_number(&status, "acceptor.admitted", 0) != 0 &&
                status_number(&status, "chain.whole", 1) != 0;
    if (is_up)
        wire_say_fleeting("%s catches up: it has applied slot %llu", node,
                          (unsigned long long)status_applied(&status));
    else
        wire_say_fleeting("%s: waiting for the new node to be started at %s", node, seat->api);
    wire_writer_free(&status.figures);
    return done;
}

static const char *replace(const struct admin *admin, const struct cluster *cluster,
                           const struct wire_seat *seat)
{
    if (cluster_group_size(cluster, seat->group) == 1 && !with_disk)
        return "it is alone in its group, so no other replica has its data: start it on its own "
               "disk, or restore a backup";
    if (is_moved_there(cluster, seat))
        return NULL; /* the command is repeated */
    if (is_alive(cluster, seat))
        return "it still answers: stop it first, and the new one can take its place";
    return order_move(admin, seat);
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct cluster cluster;
    struct wire_seat seat = {0};
    struct wire_writer text = {0};
    char node[WIRE_NODE_TEXT_MAX];
    (void)count;
    if (!cluster_learn(admin, &cluster))
        return WIRE_EXIT_FAILED;
    cluster_take_seat(admin, &cluster, arguments[0], &seat);
    cluster_take_addresses(admin, arguments[1], true, &seat);
    wire_node_text(seat.group, seat.replica, node);
    const char *problem = replace(admin, &cluster, &seat);
    const char *command = problem == NULL ? launch_command(&cluster, &seat, "EMPTY", &text) : NULL;
    if (problem != NULL)
        wire_say("%s at %s is not replaced: %s", node, cluster_address(&cluster, &seat), problem);
    else if (!admin->json)
        printf(
            "%s is at %s from now on. Start it there, on an empty directory, or on its old one if "
            "that is not out of date.\nAdd other flags that it had, such as --far_ms:\n%s\n",
            node, seat.api, command);
    if (admin->json)
        admin_print_texts("node", node, "problem", problem, "command", command, NULL);
    fflush(stdout);
    while (problem == NULL && waits && !votes(&cluster, &seat, node))
        retry_wait(&(struct retry){.pause_ms = LOOK_AGAIN_MS});
    wire_writer_free(&text);
    cluster_free(&cluster);
    return problem == NULL ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

const struct admin_command admin_replace = {
    .name = "replace",
    .arguments = "NODE API,P2P",
    .argument_min = 2,
    .argument_max = 2,
    .purpose = "give a node that is gone for good another machine",
    .more = "NODE is a name such as s0.1 or m.2. API,P2P are the two addresses at which it will "
            "listen, for clients\n"
            "and for its peers. Prints the command that starts it there. Clients and the other "
            "nodes go on\n"
            "meanwhile, with the addresses that they have.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
