/* madkv-admin partitions: changes the number of partitions while the cluster serves. The command
 * checks the servers, has the managers log the new number, and watches. The servers then move the
 * hash slots themselves (wire/kv/move.h). */
#include <inttypes.h>

#include "tools/admin/cluster/partitions_watch.h"
#include "tools/admin/cluster/reshape.h"
#include "tools/admin/progress.h"
#include "tools/admin/survey.h"
#include "wire/cli/say.h"

enum {
    MEGA = 1000000,
    ROOM_FACTOR = 2, /* a pair takes room in the log, and then in the state */
};

static bool no_wait, without_tags, has_rate;
static uint64_t rate_mb;

/* --- before it begins ------------------------------------------------------------------------- */

/* Returns why the server cannot take part in a move, or NULL. */
static const char *unfit(const struct client_status *server)
{
    if (status_is_partial(server))
        return status_partial_text;
    if (!status_is_complete(server))
        return "does not answer: all servers have to be up when the change begins";
    if (!status_has(server, "kv.fence_calls"))
        return "is of a version that cannot move hash slots safely: upgrade all servers first";
    if (!status_has(server, "checkpoint.under_way"))
        return "keeps its data in memory only, and would forget which hash slots it owns";
    return NULL;
}

static const char *check_servers(const struct wire_map *map, const struct survey *survey)
{
    for (uint32_t i = 0; i < map->server_count; i++) {
        const char *fault =
            unfit(survey_replica(survey, i / map->server_rf, (wire_replica)(i % map->server_rf)));
        if (fault != NULL)
            return reshape_blame(map, i, fault);
    }
    return NULL;
}

/* Estimates the bytes that `target` will receive, assuming that pairs are spread evenly over hash
 * slots. */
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

/* Returns the free bytes of a server's disk (`unknown` if it does not tell) plus the reusable bytes
 * in its files. */
static uint64_t room_of(const struct client_status *server, uint64_t unknown)
{
    return status_number(server, "disk.free_bytes", unknown) +
           status_number(server, "state.reusable_bytes", 0) +
           status_number(server, "log.reusable_bytes", 0);
}

/* Returns a problem if a disk is too small. A server that is not started yet passes: its move waits
 * until it has room. */
static const char *check_room(const struct wire_shape *shape, const struct survey *survey,
                              uint32_t partitions)
{
    char node[WIRE_NODE_TEXT_MAX];
    struct wire_table goal;
    wire_table_fair(&goal, &shape->table, partitions);
    for (uint32_t target = 0; target < partitions; target++) {
        uint64_t needed = ROOM_FACTOR * bytes_to_take(shape, survey, &goal, target);
        for (wire_replica i = 0; i < shape->map.server_rf; i++) {
            uint64_t left = room_of(survey_replica(survey, target, i), needed);
            if (left < needed)
                return admin_problem("the disk of %s has %" PRIu64
                                     " MB free, and its new pairs need about %" PRIu64 " MB",
                                     wire_node_text(target, i, node), left / MEGA,
                                     needed / MEGA + 1);
        }
    }
    return NULL;
}

/* Only a single partition can turn tags on, so the operator must decide before the cluster
 * grows. */
static const char *check_tags(const struct wire_shape *shape, const struct survey *survey)
{
    if (shape->wished_partitions > 1 || shape->has_tags || without_tags)
        return NULL;
    return admin_problem(
        "keys with the same {tag} stay together only if `madkv-admin tags on` comes first; "
        "order that, or give --without_tags. In the last hour %" PRIu64
        " calls had keys that may part, %" PRIu64 " of them even with tags",
        survey_figure(survey, 0, "kv.parting_calls"),
        survey_figure(survey, 0, "kv.parting_calls_tagged"));
}

/* Warns of the change's effects on clients. */
static void tell_costs(const struct admin *admin, const struct wire_shape *shape,
                       const struct survey *survey, uint32_t partitions)
{
    const char *figure = shape->has_tags ? "kv.parting_calls_tagged" : "kv.parting_calls";
    struct survey managers = survey_managers(admin, shape->map.cluster);
    uint64_t old = survey_sum(&managers, 0, "map.old_calls_hour"), parting = 0;
    survey_free(&managers);
    for (uint32_t i = 0; i < wire_map_partition_count(&shape->map); i++)
        parting += survey_figure(survey, i, figure);
    if (old > 0)
        PROGRESS_TELL(admin, "note",
                      "Older clients asked for the map %" PRIu64 " times in the last hour. Their "
                      "scans, and their calls for keys that have moved, wait: upgrade them.",
                      old);
    if (parting > 0 && partitions > shape->wished_partitions)
        PROGRESS_TELL(admin, "note",
                      "In the last hour %" PRIu64 " calls had keys that may part. Such calls take "
                      "longer over several partitions.",
                      parting);
}

/* Returns NULL if the change may begin, else the first problem. An operator may take back a change
 * that is under way even while servers are down. */
static const char *check(const struct admin *admin, const struct wire_shape *shape,
                         uint32_t partitions)
{
    bool is_moving = wire_shape_is_moving(shape);
    struct survey survey = survey_cluster(shape, is_moving ? 1 : SURVEY_ROUNDS);
    const char *problem = is_moving ? NULL : check_servers(&shape->map, &survey);
    if (problem == NULL)
        problem = check_room(shape, &survey, partitions);
    if (problem == NULL)
        problem = check_tags(shape, &survey);
    if (problem == NULL)
        tell_costs(admin, shape, &survey, partitions);
    survey_free(&survey);
    return problem;
}

/* --- the command ------------------------------------------------------------------------------ */

/* Returns NULL once the managers have the order, else what went wrong. */
static const char *order(const struct admin *admin, struct cluster *cluster,
                         struct wire_shape_call *call)
{
    const struct wire_shape *shape = &cluster->shape;
    bool is_repeated = call->partitions == shape->wished_partitions;
    call->rate_mb = is_repeated && !has_rate ? shape->rate_mb : (uint32_t)rate_mb;
    if (is_repeated && call->rate_mb == shape->rate_mb && call->seats.count == 0)
        return NULL; /* nothing to order, so this also works with older managers */
    if (!shape->has_lifecycles)
        return partitions_old_managers;
    const char *problem = is_repeated ? NULL : check(admin, shape, call->partitions);
    return problem != NULL ? problem : reshape_order(admin, cluster, call);
}

static bool follow(const struct admin *admin, const struct wire_shape *shape)
{
    uint32_t count = shape->wished_partitions;
    if (no_wait && wire_shape_is_moving(shape)) {
        progress_leave(admin, "partitions", count);
        return true;
    }
    if (!no_wait && !partitions_watch(admin, count))
        return false;
    PROGRESS_TELL(admin, "done", "The cluster has %" PRIu32 " partition%s.", count,
                  count == 1 ? "" : "s");
    return true;
}

static int run(const struct admin *admin, int count, char **arguments)
{
    struct cluster cluster;
    struct wire_shape_call call = {.op = WIRE_SHAPE_RESHAPE};
    call.partitions = reshape_take_number(admin, arguments[0], WIRE_PARTITION_COUNT_MAX,
                                          "a number of partitions from 1 to 256");
    if (!cluster_learn(admin, &cluster))
        return WIRE_EXIT_FAILED;
    reshape_take_seats(admin, count - 1, arguments + 1, cluster.shape.map.server_rf > 1,
                       &call.seats);
    const char *problem = order(admin, &cluster, &call);
    if (problem == NULL)
        reshape_print_starts(admin, &cluster, &call.seats);
    else
        progress_refuse(admin, problem);
    bool is_done = problem == NULL && follow(admin, &cluster.shape);
    wire_shape_call_free(&call);
    cluster_free(&cluster);
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

static const struct wire_flag flags[] = {
    {.name = "no_wait", .help = "end once the managers have logged the change", .on = &no_wait},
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
            "the progress. If it is interrupted the cluster goes on; repeat it to watch again,\n"
            "or with another --rate_mb. To cancel, run it with the previous N. With fewer\n"
            "partitions the command says when the servers of the emptied ones can be stopped.\n"
            "\n"
            "The stages of a partition, as `status` and `topology` show them:\n"
            "  starting  it waits for a majority of its servers; a chain waits for all\n"
            "  serving   it may own hash slots\n"
            "  draining  its hash slots move away\n"
            "  retiring  other partitions may still hold locks for its transactions\n"
            "  absent    its servers can be stopped\n"
            "An absent partition returns empty, at its old addresses unless you name others.\n"
            "Its servers then erase their old directories.\n"
            "\n"
            "--json prints an object for each line. A start line has node and command. The\n"
            "others have text, partition and step: note, refused, ordered, waiting, moving,\n"
            "moved, emptied, stoppable or done. Moving also has read_bytes, total_bytes and\n"
            "bytes_per_s, which count the source's data.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .run = run,
};
