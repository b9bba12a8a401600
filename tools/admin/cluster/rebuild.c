/* madkv-admin rebuild: makes a directory for new managers from what the servers know. The command
 * asks and writes; manager/rebuild.h decides. */
#include "manager/rebuild.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

#include "actors/net/key_list.h"
#include "actors/os/small_file.h"
#include "actors/topology_file.h"
#include "client/net/key.h"
#include "tools/admin/cluster/launch.h"
#include "tools/admin/cluster/reshape.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"
#include "wire/cli/flush.h"
#include "wire/cli/say.h"

enum { LOOK_AGAIN_MS = 500, ROUNDS = 2 };

/* Servers notice within this time that the managers are gone, and elect their leaders. */
#define PATIENCE (15 * WIRE_SECOND)

static const char *lost_names = "";

static const struct wire_flag flags[] = {
    {.name = "lost",
     .argument = "SERVER,...",
     .help = "rebuild: servers that are gone for good with their disks, such as s0.1",
     .text = &lost_names},
};

/* What a server's directory holds. */
struct stored {
    struct wire_topology topology; /* the stored topology, which has a shape */
    struct wire_access access;     /* the stored access list; may be empty */
};

/* --- input ------------------------------------------------------------------------------------ */

static void read_stored(const char *directory, struct stored *self)
{
    cluster_read_directory(directory, &self->topology);
    const char *problem = key_list_read_access(directory, KEY_LIST_FILE, &self->access);
    if (problem != NULL)
        wire_say_die(WIRE_EXIT_STORAGE,
                     "'%s/" KEY_LIST_FILE "' cannot be read (%s); take another server's directory",
                     directory, problem);
}

static void take_managers(const struct admin *admin, int count, char **arguments,
                          struct wire_seats *managers)
{
    reshape_take_managers(admin, count, arguments, managers);
    if (managers->count % 2 == 0 ||
        managers->seats[managers->count - 1].replica != managers->count - 1)
        wire_flags_fail(admin->program, NULL, arguments[count - 2],
                        "all of 1, 3, 5, 7 or 9 managers, from m.0 on");
}

/* Marks the servers that --lost names. */
static void take_lost(const struct admin *admin, const struct cluster *cluster,
                      struct rebuild_server *servers)
{
    for (const char *next = lost_names; *next != '\0'; next += *next == ',') {
        char name[WIRE_ADDRESS_TEXT_MAX];
        struct wire_seat seat;
        size_t size = strcspn(next, ",");
        (void)snprintf(name, sizeof name, "%.*s", (int)size, next);
        cluster_take_seat(admin, cluster, name, &seat);
        if (seat.group != WIRE_GROUP_MANAGERS)
            servers[seat.group * cluster->shape.map.server_rf + seat.replica].is_lost = true;
        next += size;
    }
}

/* --- asking ----------------------------------------------------------------------------------- */

static enum rebuild_verdict try_once(const struct rebuild_input *in, struct rebuild_server *servers,
                                     struct rebuild_output *out)
{
    const struct wire_map *map = &in->shape->map;
    struct survey survey = survey_cluster(in->shape, ROUNDS);
    for (uint32_t i = 0; i < map->server_count; i++) {
        const struct client_status *status =
            survey_replica(&survey, i / map->server_rf, (wire_replica)(i % map->server_rf));
        servers[i].sender = status == NULL ? (struct wire_sender){0} : status->sender;
        servers[i].figures = status == NULL ? span_of(NULL, 0) : wire_writer_span(&status->figures);
    }
    enum rebuild_verdict verdict = rebuild(in, out);
    survey_free(&survey);
    return verdict;
}

/* A server that has just started says that it has not heard from managers, even if they live. */
static bool do_managers_answer(const struct wire_topology *stored)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX];
    struct wire_shape shape = {0};
    for (uint32_t i = 0; i < stored->managers.count; i++)
        addresses[i] = stored->managers.seats[i].api;
    bool answer = stored->managers.count > 0 &&
                  client_read_shape(addresses, stored->managers.count, false,
                                    ADMIN_QUEST_TIME / WIRE_MS, &shape) == WIRE_OK &&
                  shape.map.cluster == stored->shape.map.cluster;
    wire_shape_free(&shape);
    return answer;
}

/* Returns NULL if *out holds the state, else why not. */
static const char *gather_state(const struct admin *admin, const struct stored *stored,
                                const struct wire_seats *managers, struct rebuild_output *out)
{
    const struct cluster named = {.shape = stored->topology.shape,
                                  .manager_count = (uint8_t)managers->count};
    struct rebuild_server *servers = wire_calloc(named.shape.map.server_count, sizeof *servers);
    const struct rebuild_input in = {&named.shape, &stored->access, servers, managers};
    enum rebuild_verdict verdict = REBUILD_NOT_NOW;
    take_lost(admin, &named, servers);
    bool are_alive = do_managers_answer(&stored->topology);
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS, .deadline = client_clock() + PATIENCE};
    while (!are_alive && (verdict = try_once(&in, servers, out)) == REBUILD_NOT_NOW &&
           retry_wait(&retry))
        wire_say_fleeting("waiting: %s", out->problem);
    free(servers);
    if (are_alive)
        return "a majority of them answers, so none is needed; `madkv-admin replace` moves one";
    if (verdict == REBUILD_OK)
        return NULL;
    if (verdict == REBUILD_NOT_NOW && out->newer[0] != '\0')
        admin_print_refusal(admin, ADMIN_NEWER_SERVER, out->newer);
    return admin_problem("%s; %s", out->problem,
                         verdict == REBUILD_UNSAFE
                             ? "that would be unsafe, so use `madkv-admin salvage`"
                             : "if that cannot be mended, use `madkv-admin salvage`");
}

/* --- output ----------------------------------------------------------------------------------- */

/* The command comes last: without it a manager that starts here only waits. Returns 0 or an
 * errno. */
static int write_directory(const char *directory, const struct stored *stored,
                           const struct wire_seats *managers, const struct rebuild_output *out)
{
    const struct wire_topology topology = {(uint8_t)managers->count, *managers, out->shape};
    struct wire_writer access = {0};
    int code = mkdir(directory, S_IRWXU) == 0 ? wire_flush_path(directory) : errno;
    if (code == 0)
        code = topology_file_write(directory, &topology);
    wire_access_encode(&stored->access, &access);
    if (code == 0 && stored->access.version != 0)
        code = small_file_write(directory, KEY_LIST_FILE, wire_writer_span(&access));
    wire_writer_free(&access);
    return code != 0 ? code
                     : small_file_write(directory, REBUILD_FILE, wire_writer_span(&out->command));
}

static void print_starts(const struct admin *admin, const char *directory,
                         const struct wire_seats *managers, const struct wire_shape *shape)
{
    const struct cluster cluster = {.shape = *shape, .manager_count = (uint8_t)managers->count};
    if (!admin->json)
        printf("Stop any old manager for good. Then start these, each on its own copy of '%s':\n",
               directory);
    for (uint32_t i = 0; i < managers->count; i++) {
        char node[WIRE_NODE_TEXT_MAX];
        struct wire_writer text = {0};
        const char *command = launch_command(&cluster, &managers->seats[i], "COPIED", &text);
        if (admin->json)
            admin_print_texts("node", wire_node_text(WIRE_GROUP_MANAGERS, (wire_replica)i, node),
                              "command", command, NULL);
        else
            printf("  %s\n", command);
        wire_writer_free(&text);
    }
    if (!admin->json)
        printf("If no manager keeps its address, restart the servers with the new "
               "--manager_addrs.\n");
}

static int run(const struct admin *admin, int count, char **arguments)
{
    static struct stored stored;
    static struct rebuild_output out;
    struct wire_seats managers = {0};
    struct stat existing;
    take_managers(admin, count - 2, arguments + 2, &managers);
    if (lstat(arguments[1], &existing) == 0)
        wire_flags_fail(admin->program, NULL, arguments[1], "a directory that does not exist yet");
    read_stored(arguments[0], &stored);
    client_key_take(admin->program);
    const char *problem = gather_state(admin, &stored, &managers, &out);
    int code = problem != NULL ? 0 : write_directory(arguments[1], &stored, &managers, &out);
    if (problem != NULL)
        wire_say("the managers are not rebuilt: %s", problem);
    else if (code != 0)
        wire_say("'%s' cannot be written: %s", arguments[1], strerror(code));
    else
        print_starts(admin, arguments[1], &managers, &out.shape);
    wire_seats_free(&managers);
    if (problem != NULL)
        return WIRE_EXIT_FAILED;
    return code != 0 ? WIRE_EXIT_STORAGE : WIRE_EXIT_OK;
}

const struct admin_command admin_rebuild = {
    .name = "rebuild",
    .arguments = "DIR NEW NODE API,P2P...",
    .argument_min = 4,
    .argument_max = 2 + 2 * WIRE_REPLICA_COUNT_MAX,
    .purpose = "make new managers after a majority of their disks is lost",
    .more = "DIR is the directory of a running server; the command reads its files `topology`\n"
            "and `access`. Name all new managers, from m.0 on, with their addresses for clients\n"
            "and for peers. The command asks every server, makes the directory NEW, and prints\n"
            "the lines that start the managers on copies of it. It changes nothing else.\n"
            "\n"
            "It refuses if the cluster was being resized, or a replica of a chain is lost or has\n"
            "restarted. The old managers and the lost servers must never run again.\n"
            "With a hosts file, `madkv-cluster apply FILE --rebuild` does all this.",
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .offline = true,
    .run = run,
};
