/* madkv-admin topology: what the managers have logged about the cluster. Unlike `status` it asks no
 * server, and its answer is linearizable. Given a node's directory, it shows what that has stored.
 * tools/hosts plans its steps from it. */
#include <inttypes.h>
#include <stdio.h>

#include "client/net/ask.h"
#include "tools/admin/cluster/seats.h"
#include "wire/cli/json.h"
#include "wire/cli/say.h"
#include "wire/cli/words.h"

/* The managers, or a partition that the cluster still needs. */
struct group {
    uint32_t id;       /* partition, or WIRE_GROUP_MANAGERS */
    const char *stage; /* of its life cycle */
    uint8_t seats;     /* replicas in use */
    uint8_t voters;    /* the first so many count for a majority, before or after a change */
    bool changes;      /* its number of replicas is changing */
};

struct topology {
    struct cluster cluster;                            /* as the managers answered */
    struct group groups[1 + WIRE_PARTITION_COUNT_MAX]; /* the managers first */
    size_t group_count;                                /* how many */
};

/* --- asking ----------------------------------------------------------------------------------- */

static bool is_changing(const struct wire_plan *plan)
{
    return plan->seats != plan->wish || plan->electorate.voters != plan->wish ||
           plan->electorate.before != 0;
}

/* A cluster that has had no order is as it was founded; old managers have no plan for it. A
 * directory has no plans either, and then `admin` is NULL. */
static bool learn_partition(const struct admin *admin, const struct wire_shape *shape,
                            struct group *group)
{
    const bool is_in_use = group->id < wire_map_partition_count(&shape->map);
    struct wire_plan plan;
    group->stage = shape->has_lifecycles ? wire_stage_text(shape->lifecycles[group->id].stage)
                                         : wire_stage_text(WIRE_STAGE_SERVING);
    group->seats = group->voters = shape->map.server_rf;
    if (shape->orders == 0 || admin == NULL)
        return true;
    if (client_cluster_plan(admin->cluster, shape->map.cluster, group->id, ADMIN_MANAGERS_MS,
                            &plan) != WIRE_OK) {
        wire_say("the managers did not name the voters of s%" PRIu32 "; repeat the command",
                 group->id);
        return false;
    }
    group->seats = is_in_use ? group->seats : plan.seats;
    group->voters = wire_electorate_seats(&plan.electorate);
    group->changes = is_in_use && (is_changing(&plan) || group->seats != shape->wished_replicas);
    return true;
}

static bool learn_groups(const struct admin *admin, struct topology *self)
{
    const struct wire_shape *shape = &self->cluster.shape;
    const struct wire_plan plan = wire_managers_plan(&shape->managers);
    const uint8_t managers = plan.seats != 0 ? plan.seats : self->cluster.manager_count;
    self->groups[self->group_count++] = (struct group){
        .id = WIRE_GROUP_MANAGERS,
        .stage = wire_stage_text(WIRE_STAGE_SERVING),
        .seats = managers,
        .voters = plan.seats != 0 ? wire_electorate_seats(&plan.electorate) : managers,
        .changes = is_changing(&plan)};
    if (managers == 0) {
        wire_say("no manager said how many they are; repeat the command");
        return false;
    }
    for (uint32_t id = 0; id < WIRE_PARTITION_COUNT_MAX; id++) {
        if (id >= wire_map_partition_count(&shape->map) &&
            shape->lifecycles[id].stage != WIRE_STAGE_RETIRING)
            continue;
        struct group *group = &self->groups[self->group_count++];
        group->id = id;
        if (!learn_partition(admin, shape, group))
            return false;
    }
    return true;
}

static void read_directory(const char *directory, struct cluster *cluster)
{
    struct wire_topology stored;
    cluster_read_directory(directory, &stored);
    *cluster = (struct cluster){.shape = stored.shape, .manager_count = stored.manager_count};
    for (uint32_t i = 0; i < stored.managers.count; i++) {
        const struct wire_seat *seat = &stored.managers.seats[i];
        memcpy(cluster->managers[seat->replica], seat->api, sizeof seat->api);
    }
    wire_seats_free(&stored.managers);
}

/* Returns a number that rises with each order and each change of an address. */
static uint64_t revision_of(const struct wire_shape *shape)
{
    uint64_t sum = shape->orders + shape->managers.version;
    for (uint32_t i = 0; i < shape->seats.count; i++)
        sum += shape->seats.seats[i].number;
    return sum;
}

/* --- one replica ------------------------------------------------------------------------------ */

/* Returns NULL if the address is not known. */
static const char *address_of(const struct cluster *cluster, uint32_t group, wire_replica replica)
{
    const struct wire_seat *seat = wire_seats_find(&cluster->shape.seats, group, replica);
    if (group != WIRE_GROUP_MANAGERS)
        return wire_shape_address(&cluster->shape, group, replica);
    const char *address = seat != NULL ? seat->api : cluster->managers[replica];
    return address[0] == '\0' ? NULL : address;
}

/* The managers know that address only of a node that was added or moved. */
static const char *peer_address_of(const struct wire_shape *shape, uint32_t group,
                                   wire_replica replica)
{
    const struct wire_seat *seat = wire_seats_find(&shape->seats, group, replica);
    return seat == NULL || seat->p2p[0] == '\0' ? NULL : seat->p2p;
}

/* Returns false if the server has never been started in this incarnation of its partition. */
static bool has_disk(const struct wire_shape *shape, uint32_t group, wire_replica replica)
{
    const struct wire_map *map = &shape->map;
    return !wire_map_has(map, group, replica) ||
           map->servers[group * map->server_rf + replica].birth.generation > shape->bygone[group];
}

/* --- JSON ------------------------------------------------------------------------------------- */

static void write_group(struct json *json, const struct cluster *cluster, const struct group *group)
{
    char name[WIRE_NODE_TEXT_MAX] = "m";
    if (group->id != WIRE_GROUP_MANAGERS)
        snprintf(name, sizeof name, "s%" PRIu32, group->id);
    json_open(json, '{');
    json_text_member(json, "group", name);
    json_text_member(json, "stage", group->stage);
    json_number_member(json, "voters", group->voters);
    json_bool_member(json, "changes", group->changes);
    json_open_member(json, "replicas", '[');
    for (wire_replica r = 0; r < group->seats; r++) {
        json_open(json, '{');
        json_text_member(json, "node", wire_node_text(group->id, r, name));
        json_text_member(json, "addr", address_of(cluster, group->id, r));
        json_text_member(json, "peer_addr", peer_address_of(&cluster->shape, group->id, r));
        json_bool_member(json, "has_disk", has_disk(&cluster->shape, group->id, r));
        json_close(json, '}');
    }
    json_close(json, ']');
    json_close(json, '}');
}

static void write_founding(struct json *json, const struct wire_shape *shape)
{
    json_open_member(json, "founded", '{');
    json_number_member(json, "replicas", shape->founded_replicas);
    json_bool_member(json, "key_tags", shape->founded_tags);
    json_open_member(json, "servers", '[');
    for (uint32_t partition = 0; partition < shape->founded_partitions; partition++) {
        for (wire_replica r = 0; r < shape->founded_replicas; r++) {
            const char *address = wire_topology_founded_at(shape, partition, r);
            json_text(json, span_text(address == NULL ? "" : address));
        }
    }
    json_close(json, ']');
    json_close(json, '}');
}

static void write_json(const struct topology *self, struct wire_writer *out)
{
    const struct wire_shape *shape = &self->cluster.shape;
    struct json json = {.out = out};
    json_open(&json, '{');
    json_hex_member(&json, "cluster", true, shape->map.cluster);
    json_text_member(&json, "protocol", wire_protocol_text(shape->map.protocol));
    json_bool_member(&json, "key_tags", shape->has_tags);
    json_number_member(&json, "revision", revision_of(shape));
    json_number_member(&json, "managers",
                       shape->managers.version != 0 ? shape->managers.wish : self->groups[0].seats);
    json_number_member(&json, "partitions", shape->wished_partitions);
    json_number_member(&json, "replicas", shape->wished_replicas);
    json_bool_member(&json, "slots_move", wire_shape_is_moving(shape));
    json_bool_member(&json, "can_retire", shape->has_lifecycles);
    write_founding(&json, shape);
    json_open_member(&json, "groups", '[');
    for (size_t i = 0; i < self->group_count; i++)
        write_group(&json, &self->cluster, &self->groups[i]);
    json_close(&json, ']');
    json_close(&json, '}');
    wire_write_format(out, "\n");
}

/* --- text ------------------------------------------------------------------------------------- */

static void write_text(const struct topology *self, struct wire_writer *out)
{
    const struct wire_shape *shape = &self->cluster.shape;
    wire_write_format(out, "cluster %016" PRIx64 ": %s, key tags %s; ordered: ", shape->map.cluster,
                      wire_protocol_text(shape->map.protocol), shape->has_tags ? "on" : "off");
    wire_write_format(out, "partitions %" PRIu32 ", replicas %u\n", shape->wished_partitions,
                      shape->wished_replicas);
    for (const struct group *group = self->groups; group < self->groups + self->group_count;
         group++) {
        for (wire_replica r = 0; r < group->seats; r++) {
            char name[WIRE_NODE_TEXT_MAX];
            const char *address = address_of(&self->cluster, group->id, r);
            wire_write_format(out, "%-7s %-9s %-8s %s\n", wire_node_text(group->id, r, name),
                              group->stage, r < group->voters ? "voter" : "no voter",
                              address == NULL ? "?" : address);
        }
    }
}

static int run(const struct admin *admin, int count, char **arguments)
{
    static struct topology topology;
    struct wire_writer out = {0};
    if (count > 0)
        read_directory(arguments[0], &topology.cluster);
    else if (!cluster_learn(admin, &topology.cluster))
        return WIRE_EXIT_FAILED;
    bool is_done = learn_groups(count > 0 ? NULL : admin, &topology);
    if (is_done) {
        (admin->json ? write_json : write_text)(&topology, &out);
        is_done = wire_print(wire_writer_span(&out));
    }
    wire_writer_free(&out);
    cluster_free(&topology.cluster);
    return is_done ? WIRE_EXIT_OK : WIRE_EXIT_FAILED;
}

const struct admin_command admin_topology = {
    .name = "topology",
    .arguments = "[DIR]",
    .argument_max = 1,
    .purpose = "show what the managers have logged: size, addresses, stages",
    .more = "It asks no server, so it does not tell whether a node is up; `status` does.\n"
            "Given a node's directory, it shows what that node has stored, which may be old.",
    .offline_with_argument = true,
    .run = run,
};
