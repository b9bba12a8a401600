#include "tools/admin/reshape.h"

#include <ctype.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "client/ask.h"
#include "client/clock.h"
#include "smr/quest.h"
#include "tools/admin/launch.h"

enum {
    ANSWER_MS = 1000, /* a node that is up answers STATUS within it */
    AGAIN_MS = 100,   /* after a refusal that may soon be another answer */
};

/* The leader asks all managers whether they know the order, and one of them may be late. */
#define QUEST_TIME (3 * SMR_QUEST_PATIENCE)

/* --- the command line ------------------------------------------------------------------------- */

uint32_t reshape_take_number(const struct admin *admin, const char *given, uint32_t max,
                             const char *expected)
{
    char *end;
    unsigned long number = strtoul(given, &end, 10);
    if (!isdigit((unsigned char)given[0]) || *end != '\0' || number == 0 || number > max)
        wire_flags_fail(admin->program, NULL, given, "%s", expected);
    return (uint32_t)number;
}

static void take_name(const struct admin *admin, const char *given, struct wire_seat *seat)
{
    char name[WIRE_NODE_TEXT_MAX];
    for (seat->group = 0; seat->group < WIRE_PARTITION_COUNT_MAX; seat->group++) {
        for (seat->replica = 0; seat->replica < WIRE_REPLICA_COUNT_MAX; seat->replica++) {
            if (strcasecmp(given, wire_node_text(seat->group, seat->replica, name)) == 0)
                return;
        }
    }
    wire_flags_fail(admin->program, NULL, given, "the name of a server, such as s2.0");
}

void reshape_take_seats(const struct admin *admin, int count, char **arguments, bool needs_p2p,
                        struct wire_seats *seats)
{
    for (int i = 0; i < count; i += 2) {
        struct wire_seat seat = {0};
        take_name(admin, arguments[i], &seat);
        if (wire_seats_find(seats, seat.group, seat.replica) != NULL)
            wire_flags_fail(admin->program, NULL, arguments[i], "each server once");
        if (i + 1 == count)
            wire_flags_fail(admin->program, NULL, arguments[i], "its addresses behind it: API,P2P");
        cluster_take_addresses(admin, arguments[i + 1], needs_p2p, &seat);
        wire_seats_put(seats, &seat);
    }
}

/* --- the order -------------------------------------------------------------------------------- */

static bool is_that(const struct cluster *cluster, const struct wire_seat *seat,
                    const struct wire_sender *found)
{
    return found->cluster == cluster->shape.map.cluster && found->group == seat->group &&
           found->replica == seat->replica;
}

/* Whether that server of the cluster answers at its address. */
static bool is_up(const struct cluster *cluster, const struct wire_seat *seat)
{
    struct wire_sender found;
    return client_who_is(seat->api, ANSWER_MS, &found) && is_that(cluster, seat, &found);
}

/* The managers know neither the founded seats' addresses for peers, nor other clusters. */
static bool is_free(const struct cluster *cluster, const struct wire_seat *seat,
                    const char *address, char problem[RESHAPE_PROBLEM_BYTES])
{
    char node[WIRE_NODE_TEXT_MAX], other[WIRE_NODE_TEXT_MAX];
    struct wire_sender found;
    if (address[0] == '\0' || !client_who_is(address, ANSWER_MS, &found) ||
        is_that(cluster, seat, &found))
        return true;
    snprintf(problem, RESHAPE_PROBLEM_BYTES, "%s cannot be at %s: %s answers there",
             wire_node_text(seat->group, seat->replica, node), address,
             wire_node_text(found.group, found.replica, other));
    return false;
}

/* Managers without a directory found the cluster anew at each start. */
static bool managers_remember(const struct admin *admin, char problem[RESHAPE_PROBLEM_BYTES])
{
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    struct wire_figure figure;
    bool remember = true;
    client_status_many(admin->managers.texts, admin->managers.count, ANSWER_MS, answers);
    for (size_t i = 0; i < admin->managers.count; i++) {
        struct span figures = wire_writer_span(&answers[i].figures);
        remember = remember && (!wire_figure_find(figures, "applier.applied_slot", &figure) ||
                                wire_figure_find(figures, "checkpoint.under_way", &figure));
        wire_writer_free(&answers[i].figures);
    }
    if (!remember)
        snprintf(problem, RESHAPE_PROBLEM_BYTES,
                 "a manager keeps its data in memory only, and would forget the change");
    return remember;
}

static void explain(const struct wire_shape_answer *answer, const struct wire_shape *shape,
                    char problem[RESHAPE_PROBLEM_BYTES])
{
    static const char *const texts[WIRE_SHAPE_VERDICTS] = {
        [WIRE_SHAPE_NOT_FOUNDED] = "the managers have founded no cluster yet",
        [WIRE_SHAPE_STRANGER] = "the managers have another cluster",
        [WIRE_SHAPE_ILLEGAL] = "a cluster has 1 to 256 partitions of 1, 3, 5, 7 or 9 replicas",
        [WIRE_SHAPE_MISSING] = " has no addresses: name each new server, with API,P2P behind it",
        [WIRE_SHAPE_SURPLUS] = " is no server of a cluster of that size",
        [WIRE_SHAPE_ELSEWHERE] = " is in use at other addresses; madkv-admin replace moves it",
        [WIRE_SHAPE_TAKEN] = " cannot be there: another node of the cluster has that address",
        [WIRE_SHAPE_UNDER_WAY] = "the number of replicas is changing: wait until that is done",
        [WIRE_SHAPE_STALE] = "another order came meanwhile: repeat the command",
        [WIRE_SHAPE_SEVERAL] = "only a cluster of one partition can take tags on: shrink it first",
    };
    char node[WIRE_NODE_TEXT_MAX] = "";
    const char *text = texts[answer->verdict];
    if (answer->verdict == WIRE_SHAPE_UNDER_WAY && wire_shape_is_moving(shape))
        text = "hash slots are moving to other partitions: wait until that is done";
    if (text[0] == ' ')
        wire_node_text(answer->group, answer->replica, node);
    snprintf(problem, RESHAPE_PROBLEM_BYTES, "%s%s", node, text);
}

/* NULL: the managers have answered. Else why not. */
static const char *call_managers(const struct admin *admin, const struct wire_shape_call *call,
                                 struct wire_shape_answer *answer, struct wire_shape *shape)
{
    static const char unknown[] = "a manager is down, or of a version that does not know this "
                                  "order: all of them have to be up and run this version";
    const char *problem = unknown;
    struct wire_writer body = {0}, bytes = {0};
    wire_shape_call_encode(call, &body);
    for (wire_time until = client_clock() + QUEST_TIME;
         problem == unknown && client_clock() < until;) {
        problem = admin_order(admin, wire_writer_span(&body), unknown, &bytes);
        poll(NULL, 0, problem == unknown ? AGAIN_MS : 0);
    }
    if (problem == NULL &&
        wire_shape_answer_decode(wire_writer_span(&bytes), answer, shape) != WIRE_OK)
        problem = "the managers' answer makes no sense";
    wire_writer_free(&body);
    wire_writer_free(&bytes);
    return problem;
}

bool reshape_order(const struct admin *admin, struct cluster *cluster,
                   const struct wire_shape_call *call, char problem[RESHAPE_PROBLEM_BYTES])
{
    struct wire_shape_call order = *call;
    struct wire_shape_answer answer = {0};
    struct wire_shape shape = {0};
    for (uint32_t i = 0; i < call->seats.count; i++) {
        const struct wire_seat *seat = &call->seats.seats[i];
        if (!is_free(cluster, seat, seat->api, problem) ||
            !is_free(cluster, seat, seat->p2p, problem))
            return false;
    }
    if (!managers_remember(admin, problem))
        return false;
    order.orders = cluster->shape.orders;
    const char *unheard = call_managers(admin, &order, &answer, &shape);
    if (unheard != NULL) {
        snprintf(problem, RESHAPE_PROBLEM_BYTES, "%s", unheard);
        return false;
    }
    if (answer.verdict != WIRE_SHAPE_OK) {
        explain(&answer, &shape, problem);
        wire_shape_free(&shape);
        return false;
    }
    wire_shape_free(&cluster->shape);
    cluster->shape = shape;
    return true;
}

/* --- afterwards ------------------------------------------------------------------------------- */

void reshape_print_starts(const struct admin *admin, const struct cluster *cluster,
                          const struct wire_seats *seats)
{
    const char *head = "Start these, each on an empty directory. Add other flags that the servers "
                       "have, such as --far_ms:\n";
    for (uint32_t i = 0; i < seats->count; i++) {
        const struct wire_seat *seat = &seats->seats[i];
        char node[WIRE_NODE_TEXT_MAX];
        struct wire_writer text = {0};
        if (is_up(cluster, seat))
            continue;
        const char *command = launch_command(cluster, seat, &text);
        if (admin->json)
            admin_print_texts("node", wire_node_text(seat->group, seat->replica, node), "command",
                              command, NULL);
        else
            printf("%s  %s\n", head, command);
        head = "";
        wire_writer_free(&text);
    }
    fflush(stdout);
}
