/* madkv-manager: one replica of the group that keeps the cluster map. */
#include <stdio.h>
#include <stdlib.h>

#include "actors/os/crash.h"
#include "actors/flags_file.h"
#include "actors/node.h"
#include "actors/net/places.h"
#include "actors/os/process.h"
#include "actors/os/random.h"
#include "actors/os/small_file.h"
#include "manager/lookout.h"
#include "manager/map_machine.h"
#include "manager/oracle.h"
#include "manager/rebuild.h"
#include "manager/starter/start.h"
#include "manager/stored.h"
#include "wire/cluster/map.h"
#include "wire/cli/say.h"

/* What the command line said. */
struct settings {
    struct node_flags node;   /* what every node takes */
    uint64_t server_rf;       /* replicas of a partition */
    const char *server_addrs; /* the servers' client addresses */
    const char *protocol;     /* how the servers' replicas agree */
    const char *key_tags;     /* "on" or "off" */
    bool trust_new_disks;     /* no lookout */
    bool awaits_bootstrap;    /* see smr/config.h */
};

static struct settings settings = {
    .node = {.listen_flag = "man_listen",
             .log_format = "text",
             .checkpoint_mb = NODE_CHECKPOINT_MB,
             .log_tail_mb = NODE_LOG_TAIL_MB},
    .protocol = "multipaxos",
    .key_tags = "off",
};

static const struct wire_flag flags[] = {
    {.name = "replica_id",
     .argument = "N|hostname",
     .help = "which manager; hostname: the number at the end of this host's name",
     .resolve = node_resolve_replica,
     .number = &settings.node.replica_id,
     .max = WIRE_REPLICA_COUNT_MAX - 1,
     .required = true},
    {.name = "man_listen",
     .argument = "ADDRESS",
     .help = "where servers and clients connect",
     .text = &settings.node.listen,
     .required = true},
    {.name = "p2p_listen",
     .argument = "ADDRESS",
     .help = "where the other managers connect (needed with peers)",
     .text = &settings.node.p2p_listen},
    {.name = "peer_addrs",
     .argument = "ADDRESS,...",
     .help = "the other managers' p2p addresses by replica, or those of all, or none",
     .text = &settings.node.peer_addrs},
    {.name = "server_rf",
     .argument = "N",
     .help = "replicas of a partition: 1, 3, 5, 7 or 9",
     .number = &settings.server_rf,
     .min = 1,
     .max = WIRE_REPLICA_COUNT_MAX,
     .required = true},
    {.name = "server_addrs",
     .argument = "ADDRESS,...",
     .help = "all servers' api addresses, by partition, then replica: as at the first start, or as they are now",
     .text = &settings.server_addrs,
     .required = true},
    NODE_DIRECTORY_FLAG(settings.node),
    {.name = "protocol",
     .argument = "multipaxos|chain|raft|quepaxa",
     .help = node_protocol_help,
     .text = &settings.protocol},
    {.name = "key_tags",
     .argument = "on|off",
     .help = "bootstrap a cluster in which keys with the same {tag} share a partition",
     .text = &settings.key_tags},
    {.name = "await_bootstrap",
     .help = "on empty directories, begin a new cluster only after 'madkv-admin bootstrap'",
     .on = &settings.awaits_bootstrap},
    NODE_TUNING_FLAGS(settings.node),
    NODE_OPERATOR_FLAGS(settings.node),
    {.name = "trust_new_disks",
     .help = "without credentials, register a server's new disk without finding it at its address",
     .on = &settings.trust_new_disks},
    NODE_LOSS_FLAG(settings.node),
};

static struct span recall_flags(void);

static const struct wire_program program = {
    .name = "madkv-manager",
    .purpose = "Serves one replica of the managers of a MadKV cluster.",
    .more = node_exit_statuses,
    .testing = CRASH_HELP,
    .flags = flags,
    .flag_count = sizeof flags / sizeof flags[0],
    .recall = recall_flags,
};

static struct span recall_flags(void)
{
    return flags_file_read(&program, settings.node.backer_path);
}

/* --- the topology ----------------------------------------------------------------------------- */

static void check_counts(size_t count)
{
    char given[24];
    snprintf(given, sizeof given, "%u", (unsigned)settings.server_rf);
    if (settings.server_rf % 2 == 0)
        wire_flags_fail(&program, "server_rf", given, "1, 3, 5, 7 or 9");
    snprintf(given, sizeof given, "%zu addresses", count);
    if (count == 0 || count % settings.server_rf != 0)
        wire_flags_fail(&program, "server_addrs", given,
                        "%u for each partition (--server_rf), at least one partition",
                        (unsigned)settings.server_rf);
    if (count / settings.server_rf > WIRE_PARTITION_COUNT_MAX)
        wire_flags_fail(&program, "server_addrs", given, "at most %d partitions",
                        WIRE_PARTITION_COUNT_MAX);
}

/* Two replicas under one address would be one. */
static void check_distinct(const struct wire_map *map)
{
    for (uint32_t i = 0; i < map->server_count; i++)
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(map->servers[i].address, map->servers[k].address) == 0)
                wire_flags_fail(&program, "server_addrs", map->servers[i].address,
                                "each address once");
}

static bool has_tags(void)
{
    return strcmp(settings.key_tags, "on") == 0;
}

static void check_tags(void)
{
    if (!has_tags() && strcmp(settings.key_tags, "off") != 0)
        wire_flags_fail(&program, "key_tags", settings.key_tags, "on or off");
}

static struct wire_map take_map(void)
{
    static struct wire_address listed[WIRE_SERVER_COUNT_MAX];
    const char *problem;
    char bad_part[WIRE_ADDRESS_TEXT_MAX];
    size_t count = 0;
    if (wire_address_list_parse(settings.server_addrs, listed, WIRE_SERVER_COUNT_MAX, &count,
                                &problem, bad_part) != WIRE_OK)
        wire_flags_fail(&program, "server_addrs", bad_part, "%s", problem);
    check_counts(count);
    struct wire_map map = {.server_rf = (uint8_t)settings.server_rf,
                           .protocol = node_take_protocol(&program, settings.protocol),
                           .server_count = (uint32_t)count};
    map.servers = wire_calloc(count, sizeof *map.servers);
    for (size_t i = 0; i < count; i++)
        memcpy(map.servers[i].address, listed[i].text, sizeof listed[i].text);
    check_distinct(&map);
    return map;
}

static void write_servers(const struct wire_map *map, struct wire_writer *text)
{
    for (uint32_t i = 0; i < map->server_count; i++) {
        wire_write_raw(text, span_text(i == 0 ? "" : ","));
        wire_write_raw(text, span_text(map->servers[i].address));
    }
}

/* From here on the settings are the founding ones, and those are stored for the next start. */
static void settle_flags(const struct founding *founding)
{
    static struct wire_writer servers;
    write_servers(&founding->map, &servers);
    wire_write_raw(&servers, span_of("", 1));
    settings.server_addrs = (const char *)servers.data;
    settings.server_rf = founding->map.server_rf;
    settings.key_tags = founding->has_tags ? "on" : "off";
}

/* For people: "3 managers, --server_rf 3 --protocol chain --server_addrs a,b,c". */
static struct buf *describe(uint8_t manager_count, const struct wire_map *map)
{
    struct wire_writer text = {0};
    char head[96];
    bool plain = map->protocol == WIRE_PROTOCOL_MULTIPAXOS;
    snprintf(head, sizeof head, "%u manager%s, --server_rf %u%s%s --server_addrs ", manager_count,
             manager_count == 1 ? "" : "s", map->server_rf, plain ? "" : " --protocol ",
             plain ? "" : wire_protocol_text(map->protocol));
    wire_write_raw(&text, span_text(head));
    write_servers(map, &text);
    wire_write_raw(&text, span_text(has_tags() ? " --key_tags on" : ""));
    wire_write_raw(&text, span_of("", 1));
    struct buf *description = wire_writer_take(&text);
    wire_writer_free(&text);
    return description;
}

/* The directories of the others were founded with other flags than ours. */
static void end_on_conflict(void *context, const struct wire_map *founded,
                            const struct wire_map *asked)
{
    const uint8_t *manager_count = context;
    struct buf *theirs = describe(*manager_count, founded);
    struct buf *ours = describe(*manager_count, asked);
    wire_say_die(WIRE_EXIT_TOPOLOGY, "the cluster was founded with %.400s; the flags say %.400s",
                 (const char *)theirs->data, (const char *)ours->data);
}

/* So that this manager finds its peers, wherever they are now. */
static void note_move(void *context, const struct wire_seat *seat)
{
    (void)context;
    places_put(seat);
}

/* The first command of every leader: the first one ever chosen founds the cluster. A group that
 * keeps nothing must found the same cluster again, or its servers would not know it. */
static struct buf *founding_call(const struct node *node, const struct wire_map *map,
                                 uint64_t topology)
{
    struct wire_writer out = {0};
    struct wire_map_call call = {.op = WIRE_MAP_FOUND, .map = *map, .has_tags = has_tags()};
    call.map.cluster = node->backer_path == NULL ? topology : random_u64();
    wire_map_call_encode(&call, &out);
    struct buf *opening = wire_writer_take(&out);
    wire_writer_free(&out);
    return opening;
}

/* Which disks replicas have had must not be forgotten, or an empty one may vote in place of another that did; nor,
 * of chains, who is a member. */
static void require_memory(const struct node *node, const struct wire_map *map)
{
    if (node->backer_path == NULL && map->protocol == WIRE_PROTOCOL_CHAIN)
        wire_flags_fail(&program, "backer_path", settings.node.backer_path,
                        "a directory with --protocol chain, because managers must remember the members of each chain");
    if (node->backer_path == NULL && map->server_rf > 1)
        wire_flags_fail(&program, "backer_path", settings.node.backer_path,
                        "a directory with --server_rf above 1, because managers must remember the disks of all replicas");
}

/* Returns the command REBUILD that `madkv-admin rebuild` has left in the directory, or NULL. */
static struct buf *read_rebuild(struct node *node)
{
    struct wire_writer bytes = {0};
    enum wire_error error =
        node->backer_path == NULL ? WIRE_NOT_FOUND : small_file_read(node->backer_path, REBUILD_FILE, &bytes);
    if (error != WIRE_OK && error != WIRE_NOT_FOUND && !node_state(node).admitted)
        wire_say_die(WIRE_EXIT_STORAGE, "backer_path '%s': the file '" REBUILD_FILE "' cannot be read (%s); copy it again",
                     node->backer_path, small_file_problem(error));
    struct buf *command = error == WIRE_OK ? wire_writer_take(&bytes) : NULL;
    wire_writer_free(&bytes);
    return command;
}

/* Of chains the managers are the oracle. */
static void oversee_chains(struct node *node, const struct wire_map *map)
{
    node->overseer = oracle_new(wire_map_partition_count(map), map->server_rf, random_u64());
}

/* The order to bootstrap may come long after the start. Servers that this manager knows by then are its own. */
static bool look_again(void)
{
    if (!stored_look_again())
        return false;
    if (start_finds_servers() && !stored_has_cluster()) {
        wire_say("the servers have a cluster; starting again, so that this manager bootstraps no other");
        process_ask_to_start_again();
    }
    return true;
}

int main(int argc, char **argv)
{
    static struct node node;
    wire_flags_parse(&program, argc, argv);
    struct founding founding = {.map = take_map(), .has_tags = has_tags()};
    check_tags();
    node_init(&node, &program, WIRE_GROUP_MANAGERS, &settings.node);
    founding.managers = node.replica_count;
    require_memory(&node, &founding.map);
    node.awaits_bootstrap = settings.awaits_bootstrap;
    node_begin(&node);
    struct wire_shape shape = stored_resolve_flags(&node, &founding);
    settle_flags(&founding);
    struct wire_map map = founding.map;
    node.protocol = map.protocol == WIRE_PROTOCOL_RAFT ? WIRE_PROTOCOL_RAFT : WIRE_PROTOCOL_MULTIPAXOS;
    if (map.protocol == WIRE_PROTOCOL_CHAIN)
        oversee_chains(&node, &map);
    start_prepare(&node, &founding, &shape);

    const struct wire_identity known = {.topology = founding_hash(&founding),
                                        .keepers = wire_electorate_keepers(&shape.managers.electorate)};
    struct buf *description = describe(founding.managers, &map);
    node_open(&node, &known, (const char *)description->data);
    const uint64_t stamped = node_identity(&node)->topology, topology = stamped != 0 ? stamped : known.topology;
    if (topology != known.topology && !founding_match(&founding, topology))
        wire_say_die(WIRE_EXIT_TOPOLOGY, "backer_path '%s' was founded with other flags than %.400s; give those, or another directory",
                     settings.node.backer_path, (const char *)description->data);
    struct buf *opening = read_rebuild(&node);
    start_finish(&node, opening != NULL && founding.rebuilds != 0);
    wire_shape_free(&shape);

    const struct map_flags told = {.map = &map,
                                   .manager_count = founding.managers,
                                   .conflict = end_on_conflict,
                                   .moved = note_move,
                                   .shaped = stored_put_shape,
                                   .context = &founding.managers,
                                   .access = node_keys_store(&node.keys),
                                   .base = node_base(&node)};
    if (!settings.trust_new_disks)
        node.gate = lookout_new(node.listen.text);
    if (opening == NULL)
        opening = founding_call(&node, &map, topology);
    stored_begin(&node, &founding);
    if (!node_state(&node).admitted && (node.replica_count > 1 || node.awaits_bootstrap))
        node.look_again = look_again;
    int status = node_serve(&node, topology, map_machine_new(&told), buf_span(opening));
    stored_end();
    buf_unref(&opening);
    buf_unref(&description);
    wire_map_free(&map);
    return status;
}
