#include "server/join.h"

#include <assert.h>
#include <inttypes.h>
#include <time.h>

#include "actors/net/places.h"
#include "actors/os/process.h"
#include "client/net/ask.h"
#include "server/guest.h"
#include "server/incarnation.h"
#include "server/store/kv_founding.h"
#include "server/reach.h"
#include "server/stored.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"
#include "wire/cluster/map.h"
#include "wire/cli/say.h"

enum {
    RETRY_MS = 200,  /* between two questions to managers that have founded nothing yet */
    CHECK_MS = 1000, /* for managers to contradict a server that could do without them */
    STATUS_MS = 500, /* for the other replicas of the group to say what they remember */
};

static _Noreturn void die_of_answer(enum wire_error error)
{
    wire_say_die(WIRE_EXIT_FAILED, "the managers' answer is malformed: %s",
                 error == WIRE_DAMAGED ? "it does not decode" : wire_error_text(error));
}

/* For timeout_ms or, below 0, as long as it takes. False: no answer in time. *shape is the caller's to free. */
static bool read_shape(const struct node *self, int64_t timeout_ms, enum wire_map_verdict *verdict,
                       struct wire_shape *shape)
{
    enum wire_error error =
        client_read_shape(self->managers, self->manager_count, true, timeout_ms, verdict, shape);
    if (error != WIRE_OK && error != WIRE_FAILED)
        die_of_answer(error);
    return error == WIRE_OK;
}

/* However long it takes. */
static enum wire_map_verdict call_managers(const struct node *self, const struct wire_map_call *call)
{
    struct wire_map map;
    struct wire_writer body = {0}, answer = {0};
    enum wire_map_verdict verdict;
    wire_map_call_encode(call, &body);
    enum wire_error error = client_ask(self->managers, self->manager_count, WIRE_CALL_PLAIN,
                                       wire_writer_span(&body), -1, &answer);
    if (error == WIRE_OK)
        error = wire_map_answer_decode(wire_writer_span(&answer), &verdict, &map);
    if (error != WIRE_OK)
        die_of_answer(error);
    wire_map_free(&map);
    wire_writer_free(&body);
    wire_writer_free(&answer);
    return verdict;
}

/* Which seats of its group vote: as the flags say, if the managers are of a released version. Sets node->seats to those that a new disk has to ask. */
static struct wire_plan learn_plan(struct node *node, uint64_t cluster, int64_t timeout_ms)
{
    struct wire_plan plan = {.electorate = {.voters = node->replica_count}, .seats = node->replica_count};
    enum wire_error error = client_read_plan(node->managers, node->manager_count, cluster, node->group, timeout_ms, &plan);
    if (error == WIRE_NOT_FOUND || error == WIRE_DAMAGED)
        die_of_answer(error);
    if (error == WIRE_FAILED)
        return plan;
    bool asks_before = plan.electorate.before != 0 && node->protocol != WIRE_PROTOCOL_CHAIN;
    node->seats = asks_before ? plan.electorate.before : wire_electorate_seats(&plan.electorate);
    return plan;
}

/* Managers that are silent are no reason to wait: peers that were moved say so themselves. */
static void learn_places(const struct node *self, const struct wire_shape *shape)
{
    struct wire_seats listed = {0};
    if (shape->seats.count == 0 && /* older managers tell them only so */
        client_read_moves(self->managers, self->manager_count, CHECK_MS, &listed) == WIRE_DAMAGED)
        die_of_answer(WIRE_DAMAGED);
    const struct wire_seats *seats = shape->seats.count == 0 ? &listed : &shape->seats;
    for (uint32_t i = 0; i < seats->count; i++) {
        if (seats->seats[i].number > 0)
            places_put(&seats->seats[i]);
    }
    wire_seats_free(&listed);
}

/* Takes the place of *shape. */
static void learn_shape(const struct node *self, struct wire_shape *shape)
{
    const struct timespec pause = {.tv_nsec = RETRY_MS * 1000000L};
    enum wire_map_verdict verdict;
    wire_shape_free(shape);
    while (read_shape(self, -1, &verdict, shape) && verdict == WIRE_MAP_NOT_FOUNDED) {
        wire_shape_free(shape);
        nanosleep(&pause, NULL);
    }
}

/* An empty state owns the hash slots that its partition was founded with, whatever has moved since. */
static bool has_founded_share(const struct wire_shape *shape, uint32_t partition)
{
    struct kv_founding founding = kv_founding_in(shape, partition);
    struct kv_share founded;
    struct wire_slots owned;
    kv_share_init(&founded, &founding);
    wire_table_slots(&shape->table, partition, &owned);
    return wire_shape_claim(shape, partition) == NULL && wire_slots_equal(&owned, &founded.now.owned) &&
           (shape->has_tags == shape->founded_tags || founded.owns_all || founded.owns_none);
}

static void require_directory(const struct node *node, const struct wire_shape *shape)
{
    bool is_as_founded = shape->wished_partitions == shape->founded_partitions &&
                         shape->wished_replicas == shape->founded_replicas && has_founded_share(shape, node->group);
    if (node->backer_path == NULL && shape->orders > 0 && !is_as_founded)
        wire_say_die(WIRE_EXIT_TOPOLOGY, "--backer_path: given 'none', but this cluster has changed its size; expected a directory");
}

/* cluster: of the directory; 0: none yet. */
static void check_topology(const struct node *node, uint64_t cluster, const struct wire_shape *shape)
{
    const struct wire_map *map = &shape->map;
    if (cluster != 0 && cluster != map->cluster)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "backer_path '%s' belongs to cluster %016" PRIx64 ", these managers founded "
                     "%016" PRIx64 "; give it a directory of its own",
                     node->backer_path, cluster, map->cluster);
    if (map->protocol != node->protocol)
        wire_say_die(WIRE_EXIT_TOPOLOGY,
                     "--protocol: given '%s', but the managers founded a cluster of --protocol %s",
                     wire_protocol_text(node->protocol), wire_protocol_text(map->protocol));
    /* Its directory knows which seats vote, or the managers will tell it. */
    bool has_joined = (cluster != 0 || node->starts_over) && shape->orders > 0;
    bool names_founders = shape->orders > 0 && node->replica_count >= shape->founded_replicas; /* the managers know the others */
    if (map->server_rf != node->replica_count && !names_founders && !has_joined)
        wire_say_die(
            WIRE_EXIT_TOPOLOGY,
            "--peer_addrs: names %u other replicas, but the managers %s groups of %u, "
            "so it must name %u",
            node->replica_count - 1u, shape->orders == 0 ? "founded" : "have", map->server_rf, map->server_rf - 1u);
    bool is_idle = cluster != 0 && wire_shape_address(shape, node->group, node->replica) != NULL;
    if (node->group >= wire_map_partition_count(map) && !is_idle)
        wire_say_die(WIRE_EXIT_TOPOLOGY,
                     "--partition_id: %" PRIu32 " is not one of the %" PRIu32 " %s",
                     node->group, wire_map_partition_count(map),
                     shape->orders == 0 ? "partitions that the managers founded"
                                        : "partitions that the cluster has now; madkv-admin partitions adds one");
    if (node->replica >= map->server_rf && !is_idle)
        wire_say_die(WIRE_EXIT_TOPOLOGY, "--replica_id: %u is not one of the %u replicas that a partition has now",
                     node->replica, map->server_rf);
}

/* The disk of this replica that the managers know. */
static struct wire_birth registered(const struct node *node, const struct wire_map *map)
{
    return map->servers[node->group * map->server_rf + node->replica].birth;
}

static void note_address(struct node *node, const struct wire_map *map)
{
    memcpy(node->listed, map->servers[node->group * map->server_rf + node->replica].address, sizeof node->listed);
}

/* Alone in its group there is nobody to ask for what the disk before held. A replica without a directory
 * forgets everything at each end on purpose. */
static void accept_loss(const struct node *node, const struct wire_shape *shape, const struct wire_plan *plan)
{
    if (shape->orders > 0 && !has_founded_share(shape, node->group))
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "this replica, alone in its group, has lost the log that says which hash slots have moved; "
                     "set --backer_path to its old directory, or restore a backup into a new cluster");
    else if (plan->seats > 1)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "this replica is the only voter of its group, and served before from another directory than '%s'; "
                     "set --backer_path to that directory; else save what the other replicas hold with madkv-admin salvage, "
                     "or order 'madkv-admin replicas 1 --no_wait' and give --accept_data_loss",
                     node->backer_path == NULL ? "none" : node->backer_path);
    else if (node->backer_path == NULL)
        wire_warn("started before; its data were in memory only and are lost");
    else if (node->accept_data_loss)
        wire_warn("started before from another directory; its data are lost, as --accept_data_loss "
                  "allows");
    else
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "this replica, alone in its group, served before from another directory than '%s', "
                     "and would lose all its data with this one; set --backer_path to that directory, or "
                     "give --accept_data_loss",
                     node->backer_path);
}

/* --- reborn among others ------------------------------------------------------------------------------ */

static bool is_in_chain(const struct node *node)
{
    return node->protocol == WIRE_PROTOCOL_CHAIN;
}

/* How many others have to remember, for a replica that does not to come back: so many that vote, or of a
 * chain one that holds everything, which is who answers reads. */
static unsigned others_needed(const struct node *node)
{
    return is_in_chain(node) ? 1 : smr_quorum(node->seats);
}

static bool says_it_remembers(const struct node *node, const struct client_status *answer)
{
    const char *name = is_in_chain(node) ? "chain.serves_reads" : "acceptor.admitted";
    struct wire_figure figure;
    return wire_figure_find(wire_writer_span(&answer->figures), name, &figure) && figure.number != 0;
}

/* The other replicas of the group, as they answer. */
struct others {
    unsigned up;         /* a bit for each that does */
    unsigned count;      /* those that remember */
    wire_replica silent; /* the first that does not */
};

/* One round of STATUS. A process that serves as this replica ends this one. */
static struct others ask_others(const struct node *node, const struct wire_map *map)
{
    const char *addresses[WIRE_REPLICA_COUNT_MAX] = {NULL};
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    struct others others = {.silent = WIRE_NO_REPLICA};
    uint8_t count = node->seats < map->server_rf ? node->seats : map->server_rf;
    for (wire_replica i = 0; i < count; i++)
        addresses[i] = map->servers[node->group * map->server_rf + i].address;
    client_status_many(addresses, count, STATUS_MS, answers);
    for (wire_replica i = 0; i < count; i++) {
        bool there = answers[i].error == WIRE_OK && answers[i].sender.group == node->group &&
                     answers[i].sender.replica == i && answers[i].sender.cluster == map->cluster;
        bool remembers = there && says_it_remembers(node, &answers[i]);
        wire_writer_free(&answers[i].figures);
        if (there && i == node->replica)
            reach_refuse_second(node, addresses[i]);
        others.up |= (unsigned)there << i;
        others.count += remembers;
        if (!remembers && i != node->replica && others.silent == WIRE_NO_REPLICA)
            others.silent = i;
    }
    return others;
}

static void say_waiting(const struct node *node, wire_replica silent)
{
    if (is_in_chain(node))
        wire_warn("recovering: this replica lost its disk, and returns once another replica of its chain is up "
                  "with all acknowledged writes; waiting for replica %u first",
                  silent);
    else
        wire_warn("recovering: this replica lost its disk, and returns once %u of the %u others are up and "
                  "vote; waiting for replica %u first",
                  others_needed(node), node->seats - (node->replica < node->seats), silent);
}

/* The replica may have been moved in the meantime, and other seats may vote. */
static void look_again(struct node *node, struct wire_map *map)
{
    enum wire_map_verdict verdict;
    struct wire_shape next = {0};
    bool is_there = read_shape(node, CHECK_MS, &verdict, &next) && next.map.cluster == map->cluster &&
                    wire_map_has(&next.map, node->group, node->replica);
    if (is_there) {
        learn_plan(node, map->cluster, CHECK_MS);
        wire_map_copy(map, &next.map);
        note_address(node, map);
    }
    wire_shape_free(&next);
}

/* A second cluster whose servers were given the managers of the first must not take the places of its replicas. */
static void say_not_found(const struct node *node)
{
    wire_warn("recovering: this replica lost its disk, and returns once it is found at '%s', where the managers send its "
              "clients; if it has moved, run 'madkv-admin replace'; if that address leads here for clients only, "
              "give --accept_data_loss",
              node->listed);
}

/* Being registered puts the disk before out of date for good, so that is put off until it is not missed:
 * while a majority of the group, itself left out, votes, or somebody else of the chain holds everything. If
 * they were all started on wrong directories, the right ones are still good. */
static void wait_for_others(struct node *node, struct wire_map *map)
{
    const struct timespec pause = {.tv_nsec = RETRY_MS * 1000000L};
    bool said_waiting = false, said_not_found = false;
    for (;;) {
        struct others others = ask_others(node, map);
        bool are_there = others.count >= others_needed(node), is_found = node->accept_data_loss || reach_is_here(node);
        if (are_there && is_found) {
            reach_check_peers(node, map->cluster, others.up);
            return;
        }
        if (!are_there && !said_waiting)
            say_waiting(node, others.silent);
        if (!is_found && !said_not_found)
            say_not_found(node);
        said_waiting |= !are_there;
        said_not_found |= !is_found;
        nanosleep(&pause, NULL);
        look_again(node, map);
    }
}

/* A directory whose birth is not known yet must have one of a later generation than all that are. */
static void choose_birth(struct node *node, struct wire_shape *shape)
{
    struct wire_map *map = &shape->map;
    struct wire_birth known = registered(node, map);
    struct wire_birth own = node_identity(node)->birth;
    if (own.generation > 0 && birth_equal(own, known))
        return;
    bool had_disk = known.generation > shape->bygone[node->group];
    struct wire_plan plan = learn_plan(node, map->cluster, -1);
    if (had_disk && own.generation == 0 && plan.electorate.before != 0 && !is_in_chain(node))
        wire_warn("recovering: this replica lost its disk, and returns once its group has changed from %u to %u replicas; "
                  "if that needs the lost disk, save the data with madkv-admin backup or salvage",
                  plan.electorate.before, plan.electorate.voters);
    if (had_disk && wire_plan_is_only_voter(&plan, node->replica))
        accept_loss(node, shape, &plan);
    else if (had_disk) {
        wait_for_others(node, map);
        if (guest_catch_up(node, shape))
            wait_for_others(node, map); /* that took a while */
    }
    if (own.generation <= known.generation)
        node_take_birth(node, known.generation + 1);
}

/* Until the managers have logged it. */
static void register_birth(struct node *node, struct wire_shape *shape)
{
    const struct timespec pause = {.tv_nsec = RETRY_MS * 1000000L};
    const uint64_t cluster = shape->map.cluster;
    for (;;) {
        choose_birth(node, shape);
        const struct wire_map_call call = {
            .op = WIRE_MAP_REGISTER,
            .cluster = cluster,
            .partition = node->group,
            .replica = node->replica,
            .birth = node_identity(node)->birth,
            .incarnation = shape->lifecycles[node->group].incarnation,
            .has_tags = shape->founded_tags,
        };
        struct placard *placard = reach_show_disk(node);
        enum wire_map_verdict verdict = call_managers(node, &call);
        placard_lower(&placard);
        if (verdict == WIRE_MAP_OK)
            return;
        if (verdict == WIRE_MAP_REBORN) {
            nanosleep(&pause, NULL);
            learn_shape(node, shape);
        }
        if (verdict != WIRE_MAP_REBORN || shape->map.cluster != cluster ||
            !wire_map_has(&shape->map, node->group, node->replica))
            wire_say_die(WIRE_EXIT_TOPOLOGY,
                         "the managers know no replica %u of partition %" PRIu32 " in cluster "
                         "%016" PRIx64,
                         node->replica, node->group, cluster);
    }
}

/* The first disk may vote now, one that is alone too; a later one asks its peers once it serves, and in a
 * chain nobody votes: the managers say which disks are members. Admitted first: a first disk that knows its
 * cluster but may not vote would wait for ever. */
static void settle_in(struct node *node, uint64_t cluster, struct kv_founding founding, bool may_vote, bool is_founder)
{
    if (may_vote || is_in_chain(node))
        node_admit(node);
    struct wire_identity identity = *node_identity(node);
    identity.cluster = cluster;
    identity.partitions = founding.partitions;
    identity.has_tags = founding.tags;
    identity.incarnation = founding.incarnation;
    identity.is_founder = is_founder;
    if (founding.partition >= founding.partitions) /* programs of format 4 would give it slots */
        wire_identity_raise_format(&identity, WIRE_RECORD_FORMAT_NOTED);
    node_put_identity(node, &identity);
}

static void check_known(const struct node *node, const struct wire_identity *found, const struct wire_map *map)
{
    uint32_t known = registered(node, map).generation;
    uint32_t own = found->birth.generation;
    if (known > own)
        wire_say_die(WIRE_EXIT_IDENTITY,
                     "backer_path '%s' is out of date: it is disk %" PRIu32 " of this replica, which "
                     "was started from disk %" PRIu32 " since; give it that one, or an empty directory; if no replica of "
                     "the group starts, madkv-admin salvage saves its data",
                     node->backer_path, own, known);
}

/* A directory that was founded serves without managers. But if they are there, and are those of
 * another cluster or other flags, its owner wants to hear that before clients wait in vain. */
void server_check(struct node *node, const struct wire_identity *found)
{
    enum wire_map_verdict verdict = WIRE_MAP_NOT_FOUNDED;
    struct wire_shape shape = {0};
    if (found->cluster == 0)
        return; /* server_join checks all before it registers the directory */
    stored_read(node, found->cluster);
    node->is_unmanaged = !read_shape(node, CHECK_MS, &verdict, &shape);
    if (node->is_unmanaged && stored_add_managers(node))
        node->is_unmanaged = !read_shape(node, CHECK_MS, &verdict, &shape);
    if (node->is_unmanaged && stored_is_left_over(node, found->birth)) {
        /* If it served, slow managers would make it start again without end. */
        wire_say("this partition has begun anew; waiting for the managers");
        node->is_unmanaged = !read_shape(node, -1, &verdict, &shape);
    }
    if (client_ask_refusal() != NULL)
        wire_warn("%s", client_ask_refusal());
    if (verdict != WIRE_MAP_NOT_FOUNDED) {
        check_topology(node, found->cluster, &shape);
        learn_places(node, &shape);
    }
    if (wire_map_has(&shape.map, node->group, node->replica)) {
        node->starts_over = wire_shape_is_bygone(&shape, node->group, found->birth);
        if (!node->starts_over)
            check_known(node, found, &shape.map);
        note_address(node, &shape.map);
        if (node->starts_over)
            incarnation_check(node, &shape);
        reach_check(node, shape.map.cluster);
    } else {
        node_check_ports(node);
        if (verdict != WIRE_MAP_NOT_FOUNDED)
            wire_warn("this replica is not in use any more; it can be stopped");
    }
    if (verdict != WIRE_MAP_NOT_FOUNDED)
        stored_take_shape(&shape);
}

void server_join(struct node *node)
{
    assert(node->manager_count >= 1);
    if (node->starts_over)
        incarnation_start_over(node);
    bool may_wait = node_identity(node)->birth.generation > 1; /* for its peers, once it serves */
    if (node_identity(node)->cluster != 0 && (node_is_admitted(node) || may_wait)) {
        if (node->is_unmanaged)
            wire_warn("the managers do not answer; starting without them, in cluster %016" PRIx64,
                      node_identity(node)->cluster);
        return;
    }
    struct wire_shape shape = {0};
    learn_shape(node, &shape);
    check_topology(node, node_identity(node)->cluster, &shape);
    check_topology(node, 0, &shape); /* only a seat in use can register a disk */
    require_directory(node, &shape);
    note_address(node, &shape.map);
    reach_check(node, shape.map.cluster);
    learn_places(node, &shape);
    if (incarnation_has_remains(node, &shape))
        incarnation_start_over(node);
    register_birth(node, &shape);
    struct wire_plan plan = learn_plan(node, shape.map.cluster, -1);
    node_put_electorate(node, &plan.electorate);
    bool is_first = node_identity(node)->birth.generation <= shape.bygone[node->group] + 1;
    bool may_vote = is_first || wire_plan_is_only_voter(&plan, node->replica);
    bool is_founder = is_first && plan.electorate.number == 0 && node->replica < plan.electorate.voters;
    settle_in(node, shape.map.cluster, kv_founding_in(&shape, node->group), may_vote, is_founder);
    stored_take_shape(&shape);
}

void server_stand_alone(struct node *node)
{
    node_ensure_birth(node);
    if (!node_is_admitted(node) || node_identity(node)->cluster == 0)
        settle_in(node, server_alone_cluster(), (struct kv_founding){.partitions = 1}, true, false);
}

uint64_t server_alone_cluster(void)
{
    return wire_hash(span_text("a cluster without managers"));
}
