/* madkv-admin partitions: another number of partitions, while the cluster serves. The command checks
 * the servers, has the managers log the wish, and watches. The servers move the hash slots by
 * themselves (wire/move.h). */
#include <inttypes.h>
#include <stdio.h>

#include "tools/admin/progress.h"
#include "tools/admin/replicas.h"
#include "tools/admin/reshape.h"
#include "tools/admin/survey.h"
#include "wire/say.h"

enum {
    ANSWER_MS = 1000, /* a manager that is up answers STATUS within it */
    SURVEYS = 3,      /* before a silent server counts as down */
    MEGA = 1000000,
    ROOM_FACTOR = 2, /* a pair takes room in the log, and then in the state */
};

static bool no_wait, without_tags, has_rate;
static uint64_t rate_mb;

/* --- before it begins ------------------------------------------------------------------------- */

/* Why that server cannot take part in a move, or NULL. */
static const char *unfit(const struct client_status *server)
{
    if (server == NULL || !replicas_is_complete(server))
        return "does not answer: all servers have to be up when the change begins";
    if (replicas_figure(server, "kv.slots", UINT64_MAX) == UINT64_MAX)
        return "is of a version that cannot move hash slots: upgrade all servers first";
    if (replicas_figure(server, "checkpoint.under_way", UINT64_MAX) == UINT64_MAX)
        return "keeps its data in memory only, and would forget which hash slots it owns";
    return NULL;
}

static bool are_fit(const struct wire_shape *shape, const struct survey *survey, char *problem)
{
    char node[WIRE_NODE_TEXT_MAX];
    for (uint32_t i = 0; i < shape->map.server_count; i++) {
        uint32_t partition = i / shape->map.server_rf;
        wire_replica replica = (wire_replica)(i % shape->map.server_rf);
        const char *fault = unfit(survey_replica(survey, partition, replica));
        if (fault == NULL)
            continue;
        snprintf(problem, RESHAPE_PROBLEM_BYTES, "%s at %s %s",
                 wire_node_text(partition, replica, node), shape->map.servers[i].address, fault);
        return false;
    }
    return true;
}

/* Of the pairs that a partition is to take, if those of each source are spread evenly. */
static uint64_t bytes_to_take(const struct wire_shape *shape, const struct survey *survey,
                              const struct wire_table *goal, uint32_t target)
{
    struct wire_slots wanted, owned;
    uint64_t bytes = 0;
    wire_table_slots(goal, target, &wanted);
    for (uint32_t source = 0; source < wire_map_partition_count(&shape->map); source++) {
        wire_table_slots(&shape->table, source, &owned);
        uint32_t count = wire_slots_count(&owned);
        wire_slots_keep(&owned, &wanted);
        if (source != target && count > 0)
            bytes += survey_figure(survey, source, "kv.bytes") * wire_slots_count(&owned) / count;
    }
    return bytes;
}

/* Servers that are not started yet cannot be asked; a move waits for them to have room. */
static bool have_room(const struct wire_shape *shape, const struct survey *survey,
                      uint32_t partitions, char *problem)
{
    char node[WIRE_NODE_TEXT_MAX];
    struct wire_table goal;
    wire_table_fair(&goal, &shape->table, partitions);
    for (uint32_t target = 0; target < partitions; target++) {
        uint64_t needed = ROOM_FACTOR * bytes_to_take(shape, survey, &goal, target);
        for (wire_replica i = 0; i < shape->map.server_rf; i++) {
            const struct client_status *server = survey_replica(survey, target, i);
            uint64_t left =
                server == NULL ? needed : replicas_figure(server, "disk.free_bytes", needed);
            if (left >= needed)
                continue;
            snprintf(problem, RESHAPE_PROBLEM_BYTES,
                     "the disk of %s has %" PRIu64 " MB free, and its new pairs need about %" PRIu64
                     " MB",
                     wire_node_text(target, i, node), left / MEGA, needed / MEGA + 1);
            return false;
        }
    }
    return true;
}

/* With one partition tags cost nothing, and never again. */
static bool has_chosen_rule(const struct wire_shape *shape, const struct survey *survey,
                            char *problem)
{
    if (shape->wished_partitions > 1 || shape->has_tags || without_tags)
        return true;
    uint64_t parting = survey_figure(survey, 0, "kv.parting_calls");
    snprintf(problem, RESHAPE_PROBLEM_BYTES,
             "keys with the same {tag} stay together only if `madkv-admin tags on` comes first; "
             "order that, or give --without_tags. In the last hour %" PRIu64
             " calls had keys that may part, %" PRIu64 " of them even with tags",
             parting, survey_figure(survey, 0, "kv.parting_calls_tagged"));
    return false;
}

static uint64_t count_old_clients(const struct admin *admin)
{
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    uint64_t count = 0;
    client_status_many(admin->managers.texts, admin->managers.count, ANSWER_MS, answers);
    for (size_t i = 0; i < admin->managers.count; i++) {
        count += replicas_figure(&answers[i], "map.old_calls_hour", 0);
        wire_writer_free(&answers[i].figures);
    }
    return count;
}

/* What the change means for programs. */
static void tell_costs(const struct admin *admin, const struct wire_shape *shape,
                       const struct survey *survey, uint32_t partitions)
{
    const char *figure = shape->has_tags ? "kv.parting_calls_tagged" : "kv.parting_calls";
    uint64_t old = count_old_clients(admin), parting = 0;
    for (uint32_t i = 0; i < wire_map_partition_count(&shape->map); i++)
        parting += survey_figure(survey, i, figure);
    if (old > 0)
        progress_tell(admin, "note",
                      "Older clients asked for the map %" PRIu64 " times in the last hour. Their "
                      "scans, and their calls for keys that have moved, wait: upgrade them.",
                      old);
    if (parting > 0 && partitions > shape->wished_partitions)
        progress_tell(admin, "note",
                      "In the last hour %" PRIu64 " calls had keys that may part. Such calls take "
                      "longer over several partitions.",
                      parting);
}

/* A change that is under way can be taken back whatever is down. */
static bool may_begin(const struct admin *admin, const struct wire_shape *shape,
                      const struct survey *survey, uint32_t partitions, char *problem)
{
    if (partitions == shape->wished_partitions)
        return true;
    if (!wire_shape_is_moving(shape) && !are_fit(shape, survey, problem))
        return false;
    if (!have_room(shape, survey, partitions, problem) || !has_chosen_rule(shape, survey, problem))
        return false;
    tell_costs(admin, shape, survey, partitions);
    return true;
}

/* An emptied partition that the order names begins on empty disks, unless its servers still run.
 * False: some of them do, so it can neither go on nor begin anew. */
static bool choose_disks(const struct wire_shape *shape, const struct survey *survey,
                         struct wire_shape_call *call, char *problem)
{
    bool goes_on = false;
    for (uint32_t i = wire_map_partition_count(&shape->map); i < call->partitions; i++) {
        const struct wire_seat *named = wire_seats_find(&call->seats, i, 0);
        const char *before = wire_shape_address(shape, i, 0);
        if (named == NULL || before == NULL)
            continue;
        bool runs = survey_best(survey, i) != NULL;
        call->is_fresh |= !runs;
        goes_on |= runs;
        if (!(goes_on && call->is_fresh) && !(runs && strcmp(named->api, before) != 0))
            continue;
        snprintf(problem, RESHAPE_PROBLEM_BYTES,
                 "servers of an emptied partition still run: stop them all before s%" PRIu32
                 " begins anew, or name no server of that partition",
                 i);
        return false;
    }
    return true;
}

/* --- the command ------------------------------------------------------------------------------ */

static bool order(const struct admin *admin, struct cluster *cluster, struct wire_shape_call *call,
                  char *problem)
{
    const struct wire_shape *shape = &cluster->shape;
    struct survey survey;
    bool is_repeated = call->partitions == shape->wished_partitions;
    call->rate_mb = is_repeated && !has_rate ? shape->rate_mb : (uint32_t)rate_mb;
    if (is_repeated && call->rate_mb == shape->rate_mb && call->seats.count == 0)
        return true; /* older managers need not know the order for that */
    survey_take(&survey, shape, wire_shape_is_moving(shape) ? 1 : SURVEYS);
    bool may = choose_disks(shape, &survey, call, problem) &&
               may_begin(admin, shape, &survey, call->partitions, problem);
    survey_free(&survey);
    return may && reshape_order(admin, cluster, call, problem);
}

static bool follow(const struct admin *admin, const struct wire_shape *shape)
{
    uint32_t count = shape->wished_partitions;
    if (no_wait && wire_shape_is_moving(shape)) {
        progress_tell(admin, "ordered",
                      "The cluster goes on by itself. `madkv-admin partitions %" PRIu32
                      "` shows how far it is.",
                      count);
        return true;
    }
    if (!no_wait && !progress_follow(admin, count))
        return false;
    progress_tell(admin, "done", "The cluster has %" PRIu32 " partition%s.", count,
                  count == 1 ? "" : "s");
    return true;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    char problem[RESHAPE_PROBLEM_BYTES];
    struct cluster cluster;
    struct wire_shape_call call = {.op = WIRE_SHAPE_RESHAPE};
    call.partitions = reshape_take_number(admin, arguments[0], WIRE_PARTITION_COUNT_MAX,
                                          "a number of partitions from 1 to 256");
    if (!cluster_learn(admin, &cluster))
        return WIRE_EXIT_FAILED;
    reshape_take_seats(admin, count - 1, arguments + 1, cluster.shape.map.server_rf > 1,
                       &call.seats);
    bool is_done = order(admin, &cluster, &call, problem);
    if (is_done) {
        reshape_print_starts(admin, &cluster, &call.seats);
        is_done = follow(admin, &cluster.shape);
    } else {
        progress_refuse(admin, problem);
    }
    wire_shape_call_free(&call);
    cluster_free(&cluster);
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

static const struct wire_flag flags[] = {
    {.name = "no_wait", .help = "end once the change is ordered", .on = &no_wait},
    {.name = "rate_mb",
     .argument = "N",
     .help = "megabytes that each move reads in a second, at most; 0: no limit",
     .number = &rate_mb,
     .max = 100000,
     .given = &has_rate},
    {.name = "without_tags",
     .help = "of partitions: grow from one partition although keys have no {tags}",
     .on = &without_tags},
};

const struct admin_command admin_partitions = {
    .name = "partitions",
    .arguments = "N [NODE API,P2P]...",
    .argument_min = 1,
    .argument_max = 1 + 2 * WIRE_SERVER_COUNT_MAX,
    .purpose = "spread the keys over N partitions, while the cluster serves",
    .more = "Name each new server, such as s2.0, with the addresses at which it will listen for\n"
            "clients and for its peers. The command prints the lines that start them, and shows\n"
            "the progress. If it is interrupted the cluster goes on; repeat it to watch again.\n"
            "The old number takes the change back. With fewer partitions the command says when\n"
            "the servers of the emptied ones can be stopped. --json prints a line for each step.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
