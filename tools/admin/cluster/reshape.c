#include "tools/admin/cluster/reshape.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "tools/admin/cluster/launch.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"

/* A partition that was just emptied retires within a second or two, if all others are up. */
#define RETIRE_TIME (10 * WIRE_SECOND)
#define RETIRE_AGAIN_MS 500

/* Which nodes a command line names. Lone servers need no address for peers. */
enum naming { SERVERS, LONE_SERVERS, MANAGERS };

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

static void take_name(const struct admin *admin, const char *given, bool is_manager,
                      struct wire_seat *seat)
{
    char name[WIRE_NODE_TEXT_MAX];
    for (uint32_t i = 0; i < (is_manager ? 1 : WIRE_PARTITION_COUNT_MAX); i++) {
        seat->group = is_manager ? WIRE_GROUP_MANAGERS : i;
        for (seat->replica = 0; seat->replica < WIRE_REPLICA_COUNT_MAX; seat->replica++) {
            if (strcasecmp(given, wire_node_text(seat->group, seat->replica, name)) == 0)
                return;
        }
    }
    wire_flags_fail(admin->program, NULL, given, "the name of a %s",
                    is_manager ? "manager, such as m.3" : "server, such as s2.0");
}

/* Parses one name and its addresses, of `count` arguments that are left. */
static void take_seat(const struct admin *admin, int count, char **arguments, enum naming naming,
                      struct wire_seats *seats)
{
    struct wire_seat seat = {0};
    take_name(admin, arguments[0], naming == MANAGERS, &seat);
    if (wire_seats_find(seats, seat.group, seat.replica) != NULL)
        wire_flags_fail(admin->program, NULL, arguments[0], "each %s once",
                        naming == MANAGERS ? "manager" : "server");
    if (count == 1)
        wire_flags_fail(admin->program, NULL, arguments[0], "its addresses behind it: API,P2P");
    cluster_take_addresses(admin, arguments[1], naming != LONE_SERVERS, &seat);
    wire_seats_put(seats, &seat);
}

void reshape_take_seats(const struct admin *admin, int count, char **arguments, bool needs_p2p,
                        struct wire_seats *seats)
{
    for (int i = 0; i < count; i += 2)
        take_seat(admin, count - i, arguments + i, needs_p2p ? SERVERS : LONE_SERVERS, seats);
}

void reshape_take_managers(const struct admin *admin, int count, char **arguments,
                           struct wire_seats *seats)
{
    for (int i = 0; i < count; i += 2)
        take_seat(admin, count - i, arguments + i, MANAGERS, seats);
}

bool reshape_take_p2p(const struct client_status *node, struct wire_seat *seat)
{
    char listens[WIRE_ADDRESS_TEXT_MAX];
    struct span text = status_text(node, "peers.listen");
    if (text.size >= sizeof listens)
        return false;
    snprintf(listens, sizeof listens, "%.*s", (int)text.size, (const char *)text.data);
    const char *port = strrchr(listens, ':');
    if (port == NULL)
        return false;
    const char *host = wire_address_is_any(listens) ? seat->api : listens;
    snprintf(seat->p2p, sizeof seat->p2p, "%.*s%s", (int)(strrchr(host, ':') - host), host, port);
    return true;
}

/* --- the order -------------------------------------------------------------------------------- */

static bool is_that(const struct cluster *cluster, const struct wire_seat *seat,
                    const struct wire_sender *found)
{
    const struct client_node meant = client_node_of(&cluster->shape, seat->group, seat->replica);
    return client_sender_judge(meant, found, span_text("")) != CLIENT_SENDER_STRANGER;
}

/* Returns true if that node of this cluster answers at its address. */
static bool is_up(const struct cluster *cluster, const struct wire_seat *seat)
{
    struct wire_sender found;
    return client_who_is(seat->api, STATUS_MS, &found) && is_that(cluster, seat, &found);
}

/* Returns a problem if another node answers at the address. The managers cannot check that: they
 * know neither other clusters nor the peer addresses of the founding servers. */
static const char *check_address(const struct cluster *cluster, const struct wire_seat *seat,
                                 const char *address)
{
    char node[WIRE_NODE_TEXT_MAX], other[WIRE_NODE_TEXT_MAX];
    struct wire_sender found;
    if (address[0] == '\0' || !client_who_is(address, STATUS_MS, &found) ||
        is_that(cluster, seat, &found))
        return NULL;
    return admin_problem("%s cannot be at %s: %s answers there",
                         wire_node_text(seat->group, seat->replica, node), address,
                         wire_node_text(found.group, found.replica, other));
}

/* Returns a problem if a manager has no directory: it founds the cluster anew at each start. */
static const char *check_managers(const struct admin *admin)
{
    struct survey survey = survey_managers(admin, client_cluster_id(admin->cluster));
    const char *problem = NULL;
    for (wire_replica i = 0; i < survey.group_size; i++) {
        const struct client_status *manager = survey_replica(&survey, 0, i);
        if (status_has(manager, "applier.applied_slot") &&
            !status_has(manager, "checkpoint.under_way"))
            problem = "a manager keeps its data in memory only, and would forget the change";
    }
    survey_free(&survey);
    return problem;
}

const char *reshape_blame(const struct wire_map *map, uint32_t index, const char *fault)
{
    char node[WIRE_NODE_TEXT_MAX];
    wire_node_text(index / map->server_rf, (wire_replica)(index % map->server_rf), node);
    return admin_problem("%s at %s %s", node, map->servers[index].address, fault);
}

static bool waits_for_retiring(const struct wire_shape_answer *answer,
                               const struct wire_shape *shape)
{
    return answer->verdict == WIRE_SHAPE_UNDER_WAY && answer->group < WIRE_PARTITION_COUNT_MAX &&
           shape->lifecycles[answer->group].stage == WIRE_STAGE_RETIRING;
}

static const char *explain(const struct wire_shape_answer *answer, const struct wire_shape *shape)
{
    static const char *const texts[WIRE_SHAPE_VERDICTS] = {
        [WIRE_SHAPE_NOT_FOUNDED] = "the managers have founded no cluster yet",
        [WIRE_SHAPE_STRANGER] = "the managers have another cluster",
        [WIRE_SHAPE_ILLEGAL] = ("a cluster has 1 to 256 partitions of 1, 3, 5, 7 or 9 replicas, "
                                "and clients must be able to read its map"),
        [WIRE_SHAPE_MISSING] = " has no addresses: name each new node, with API,P2P behind it",
        [WIRE_SHAPE_SURPLUS] = " is no node of a cluster of that size",
        [WIRE_SHAPE_ELSEWHERE] = " is in use at other addresses; madkv-admin replace moves it",
        [WIRE_SHAPE_TAKEN] = " cannot be there: another node of the cluster has that address",
        [WIRE_SHAPE_UNDER_WAY] = "the number of replicas is changing: wait until that is done",
        [WIRE_SHAPE_STALE] = "another order came meanwhile: repeat the command",
        [WIRE_SHAPE_SEVERAL] = "only a cluster of one partition can take tags on: shrink it first",
        [WIRE_SHAPE_RESTORING] = ("a restore is under way, or was interrupted: let it end, repeat "
                                  "it, or give it up with `madkv-admin restore --cancel`"),
    };
    char node[WIRE_NODE_TEXT_MAX] = "";
    const char *text = texts[answer->verdict];
    if (waits_for_retiring(answer, shape))
        return admin_problem(
            "s%" PRIu32 " cannot begin anew before it has retired, and waits for s%u; "
            "`madkv-admin partitions %" PRIu32 "` shows why",
            answer->group, shape->lifecycles[answer->group].awaited, shape->wished_partitions);
    if (answer->verdict == WIRE_SHAPE_UNDER_WAY && wire_shape_is_moving(shape))
        text = "hash slots are moving to other partitions: wait until that is done";
    if (text[0] == ' ')
        wire_node_text(answer->group, answer->replica, node);
    return admin_problem("%s%s", node, text);
}

/* Returns NULL if the managers answered, else what went wrong. */
static const char *call_managers(const struct admin *admin, const struct wire_shape_call *call,
                                 struct wire_shape_answer *answer, struct wire_shape *shape)
{
    struct wire_writer body = {0}, bytes = {0};
    wire_shape_call_encode(call, &body);
    const char *problem =
        admin_ask(admin, WIRE_CALL_PLAIN, wire_writer_span(&body), ADMIN_QUEST_TIME, &bytes);
    if (problem == NULL &&
        wire_shape_answer_decode(wire_writer_span(&bytes), answer, shape) != WIRE_OK)
        problem = "the managers' answer makes no sense";
    wire_writer_free(&body);
    wire_writer_free(&bytes);
    return problem;
}

const char *reshape_order(const struct admin *admin, struct cluster *cluster,
                          const struct wire_shape_call *call)
{
    struct wire_shape_call order = *call;
    struct wire_shape_answer answer = {0};
    struct wire_shape shape = {0};
    const char *problem = NULL;
    for (uint32_t i = 0; i < call->seats.count && problem == NULL; i++) {
        const struct wire_seat *seat = &call->seats.seats[i];
        problem = check_address(cluster, seat, seat->api);
        if (problem == NULL)
            problem = check_address(cluster, seat, seat->p2p);
    }
    if (problem == NULL)
        problem = check_managers(admin);
    if (problem != NULL)
        return problem;
    order.orders =
        call->op == WIRE_SHAPE_MANAGERS ? cluster->shape.managers.version : cluster->shape.orders;
    struct retry retry = {.pause_ms = RETIRE_AGAIN_MS, .deadline = client_clock() + RETIRE_TIME};
    do {
        wire_shape_free(&shape);
        problem = call_managers(admin, &order, &answer, &shape);
    } while (problem == NULL && waits_for_retiring(&answer, &shape) && retry_wait(&retry));
    if (problem == NULL && answer.verdict != WIRE_SHAPE_OK)
        problem = explain(&answer, &shape);
    wire_shape_free(problem == NULL ? &cluster->shape : &shape);
    if (problem == NULL)
        cluster->shape = shape;
    return problem;
}

/* --- afterwards ------------------------------------------------------------------------------- */

void reshape_print_starts(const struct admin *admin, const struct cluster *cluster,
                          const struct wire_seats *seats)
{
    const char *head = "Start these, each on an empty directory. Add other flags that the nodes "
                       "have, such as --far_ms:\n";
    for (uint32_t i = 0; i < seats->count; i++) {
        const struct wire_seat *seat = &seats->seats[i];
        char node[WIRE_NODE_TEXT_MAX];
        struct wire_writer text = {0};
        if (is_up(cluster, seat))
            continue;
        const char *command = launch_command(cluster, seat, "EMPTY", &text);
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
