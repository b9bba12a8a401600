#include "manager/rebuild.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "manager/map_machine.h"
#include "manager/own_group.h"
#include "manager/seats.h"
#include "smr/config.h"
#include "wire/kv/move.h"

enum {
    GAP = 1000,      /* more disks of a seat, or versions, than can have escaped the servers */
    CLAIM_BITS = 40, /* the ids of moves rise by less between two rebuilds */
};

struct work {
    const struct rebuild_input *in; /* what the servers know */
    const struct wire_map *map;     /* the seats in use, as stored */
    struct map_state state;         /* the managers' new state */
    enum rebuild_verdict verdict;   /* the verdict so far */
    char *problem;                  /* the text of the first refusal */
    char *newer;                    /* as in struct rebuild_output */
};

/* Keeps the first problem, unless a later one is for good. */
__attribute__((format(printf, 3, 4))) static void
refuse(struct work *self, enum rebuild_verdict verdict, const char *format, ...)
{
    va_list arguments;
    if (verdict <= self->verdict)
        return;
    self->verdict = verdict;
    va_start(arguments, format);
    (void)vsnprintf(self->problem, REBUILD_PROBLEM_BYTES, format, arguments);
    va_end(arguments);
}

/* Returns UINT64_MAX if the server lacks that figure. */
static uint64_t number_of(const struct rebuild_server *server, const char *name)
{
    struct wire_figure figure;
    bool is_there = wire_figure_find(server->figures, name, &figure) && !figure.is_text;
    return is_there ? figure.number : UINT64_MAX;
}

static const struct rebuild_server *server_of(const struct work *self, uint32_t partition,
                                              wire_replica replica)
{
    return &self->in->servers[partition * self->map->server_rf + replica];
}

/* --- the shape -------------------------------------------------------------------------------- */

static void check_shape(struct work *self)
{
    const struct wire_shape *shape = self->in->shape;
    uint32_t in_use = wire_map_partition_count(self->map);
    bool changes = wire_shape_is_moving(shape) || in_use != shape->wished_partitions;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        enum wire_stage stage = (enum wire_stage)shape->lifecycles[i].stage;
        changes |= stage != WIRE_STAGE_UNUSED &&
                   stage != (i < in_use ? WIRE_STAGE_SERVING : WIRE_STAGE_ABSENT);
    }
    if (!shape->has_lifecycles)
        refuse(self, REBUILD_UNSAFE, "the managers were of commit 3015e02 or older");
    if (changes)
        refuse(self, REBUILD_UNSAFE, "as this directory has it, partitions were changing");
    if (self->map->server_rf != shape->wished_replicas)
        refuse(self, REBUILD_UNSAFE, "as this directory has it, replicas were changing");
}

/* Returns a map of all seats that ever existed. Each has a disk that no directory matches, of a
 * generation above any that it may have had. So a directory that returns is out of date, and an
 * empty one asks its peers before it votes. */
static struct wire_map map_without_disks(const struct work *self)
{
    const struct wire_shape *shape = self->in->shape;
    struct wire_map all = {.cluster = self->map->cluster, .protocol = self->map->protocol};
    uint32_t newest = 0;
    for (uint32_t i = 0; i < self->map->server_count; i++) {
        uint32_t stored = self->map->servers[i].birth.generation;
        newest = stored > newest ? stored : newest;
    }
    uint32_t partitions = 0;
    for (; partitions < WIRE_PARTITION_COUNT_MAX &&
           shape->lifecycles[partitions].stage != WIRE_STAGE_UNUSED;
         partitions++) {
        newest = shape->bygone[partitions] > newest ? shape->bygone[partitions] : newest;
        while (all.server_rf < WIRE_REPLICA_COUNT_MAX &&
               wire_shape_address(shape, partitions, all.server_rf) != NULL)
            all.server_rf++;
    }
    all.server_count = partitions * all.server_rf;
    assert(all.server_count > 0);
    all.servers = wire_calloc(all.server_count, sizeof *all.servers);
    for (uint32_t i = 0; i < all.server_count; i++) {
        const char *address = wire_shape_address(shape, i / all.server_rf, i % all.server_rf);
        (void)snprintf(all.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "%s",
                       address == NULL ? "" : address);
        all.servers[i].birth.generation = address == NULL
                                              ? shape->bygone[i / all.server_rf]
                                              : newest + GAP * (shape->managers.rebuilds + 1);
    }
    return all;
}

static void place_managers(struct work *self)
{
    struct wire_shape *all = &self->state.shape.all;
    const struct wire_seats *managers = self->in->managers;
    const uint8_t count = (uint8_t)managers->count;
    struct wire_map present = shape_present_map(&self->state.shape);
    all->managers = (struct wire_managers){.version = all->managers.version + GAP,
                                           .rebuilds = all->managers.rebuilds + 1,
                                           .founders = count,
                                           .wish = count,
                                           .electorate.voters = count};
    own_group_forget_idle(&self->state.shape);
    for (uint32_t i = 0; i < count; i++)
        seats_put(&all->seats, &present, &managers->seats[i]);
    for (uint32_t i = 0; i < count; i++) {
        if (seats_are_taken(&all->seats, &present, &managers->seats[i]))
            refuse(self, REBUILD_NOT_NOW, "another node has an address of m.%" PRIu32, i);
    }
    wire_map_free(&present);
}

static void take_shape(struct work *self)
{
    const struct wire_shape *stored = self->in->shape;
    struct shape *shape = &self->state.shape;
    shape->all = *stored;
    shape->all.map = map_without_disks(self);
    shape->all.seats = (struct wire_seats){0};
    for (uint32_t i = 0; i < stored->seats.count; i++) {
        if (stored->seats.seats[i].number > 0) /* the others are only shown */
            wire_seats_put(&shape->all.seats, &stored->seats.seats[i]);
    }
    shape->last_claim = (uint64_t)(stored->managers.rebuilds + 1) << CLAIM_BITS;
    if (self->map->protocol == WIRE_PROTOCOL_CHAIN)
        chains_found(&self->state.chains, wire_map_partition_count(&shape->all.map));
}

/* --- one server ------------------------------------------------------------------------------- */

static bool is_that_server(const struct work *self, const struct wire_sender *sender,
                           uint32_t partition, wire_replica replica)
{
    return sender->cluster == self->map->cluster && sender->group == partition &&
           sender->replica == replica;
}

/* Checks that the server knows no newer state than the stored one, and that its partition holds
 * what the table says. */
static void check_knowledge(struct work *self, const struct rebuild_server *server,
                            const char *name)
{
    const struct wire_shape *shape = self->in->shape;
    uint64_t access = number_of(server, "keys.version");
    uint64_t rebuilds = number_of(server, "topology.rebuilds");
    struct wire_slots slots;
    wire_table_slots(&shape->table, server->sender.group, &slots);
    if (rebuilds == UINT64_MAX)
        refuse(self, REBUILD_NOT_NOW,
               "%s is starting, or must be upgraded first; if neither, it has never stored the "
               "topology: stop it, and name it in --lost",
               name);
    if (number_of(server, "topology.managers_reachable") != 0)
        refuse(self, REBUILD_NOT_NOW, "%s still hears from a majority of the managers", name);
    if (number_of(server, "topology.orders") > shape->orders ||
        rebuilds > shape->managers.rebuilds ||
        (access != UINT64_MAX && access > self->in->access->version)) {
        if (self->verdict == REBUILD_OK)
            snprintf(self->newer, WIRE_NODE_TEXT_MAX, "%s", name);
        refuse(self, REBUILD_NOT_NOW, "%s knows more than this directory: take its own", name);
    }
    if (wire_figure_says(server->figures, "move.phase", wire_move_phase_text(WIRE_PHASE_OFFERS)) ||
        wire_figure_says(server->figures, "move.phase", wire_move_phase_text(WIRE_PHASE_TAKES)) ||
        number_of(server, "kv.slots") != wire_slots_count(&slots))
        refuse(self, REBUILD_NOT_NOW, "%s is behind, or in a move of hash slots", name);
}

/* Registers the disk of a server that answers. Returns false if it does not. */
static bool take_server(struct work *self, uint32_t partition, wire_replica replica)
{
    const struct rebuild_server *server = server_of(self, partition, replica);
    const struct wire_map_server *stored =
        &self->map->servers[partition * self->map->server_rf + replica];
    const struct wire_birth disk = server->sender.birth;
    struct wire_map *all = &self->state.shape.all.map;
    char name[WIRE_NODE_TEXT_MAX];
    wire_node_text(partition, replica, name);
    bool answers =
        server->figures.size > 0 && is_that_server(self, &server->sender, partition, replica);
    if (answers == server->is_lost)
        refuse(self, REBUILD_NOT_NOW,
               answers ? "%s is called lost, but answers at %.100s"
                       : "%s does not answer at %.100s: start it, or name it in --lost",
               name, stored->address);
    if (!answers)
        return false;
    if ((disk.generation <= stored->birth.generation && !birth_equal(disk, stored->birth)) ||
        wire_shape_is_bygone(self->in->shape, partition, disk))
        refuse(self, REBUILD_NOT_NOW, "%s runs on a disk that was replaced: stop it", name);
    check_knowledge(self, server, name);
    all->servers[partition * all->server_rf + replica].birth = disk;
    return true;
}

/* --- one partition ---------------------------------------------------------------------------- */

/* A change that a majority of the voters has not heard of has elected no leader. answering: a bit
 * for each replica. */
static void take_electorate(struct work *self, uint32_t partition, unsigned answering)
{
    const struct wire_map *all = &self->state.shape.all.map;
    struct wire_electorate *electorate = &self->state.shape.seatings[partition].electorate;
    const bool is_chain = self->map->protocol == WIRE_PROTOCOL_CHAIN;
    unsigned voting = 0, able = 0, leading = 0;
    electorate->voters = self->map->server_rf;
    for (wire_replica i = 0; i < electorate->voters; i++) {
        const struct rebuild_server *server = server_of(self, partition, i);
        electorate->disks[i] = all->servers[partition * all->server_rf + i].birth.generation;
        able += !server->is_lost;
        if ((answering >> i & 1) == 0)
            continue;
        uint64_t number = number_of(server, "acceptor.electorate");
        if (number_of(server, "acceptor.voters") != electorate->voters ||
            number_of(server, "acceptor.voters_before") != 0 ||
            number > WIRE_ELECTORATE_NUMBER_MAX || (voting > 0 && number != electorate->number))
            refuse(self, REBUILD_NOT_NOW, "the number of replicas of s%" PRIu32 " was changing",
                   partition);
        electorate->number = (uint32_t)number;
        voting += number_of(server, "acceptor.admitted") == 1;
        leading += wire_figure_says(server->figures, "proposer.state", "leading");
    }
    if (able < smr_quorum(electorate->voters))
        refuse(self, REBUILD_UNSAFE, "s%" PRIu32 " has lost a majority of its disks", partition);
    if (!is_chain && (voting < smr_quorum(electorate->voters) || leading == 0))
        refuse(self, REBUILD_NOT_NOW, "s%" PRIu32 " has no leader", partition);
}

/* Any replica that is lost or has restarted may have been the only member of a later epoch. */
static void take_chain(struct work *self, uint32_t partition, unsigned answering)
{
    struct wire_chain *chain = &self->state.chains.chains[partition];
    unsigned places = 0, whole = 0;
    for (wire_replica i = 0; i < self->map->server_rf; i++) {
        const struct rebuild_server *server = server_of(self, partition, i);
        uint64_t epoch = number_of(server, "chain.epoch");
        if (server->is_lost || ((answering >> i & 1) != 0 && epoch == 0))
            refuse(self, REBUILD_UNSAFE,
                   "s%" PRIu32 ".%u is lost or has restarted, and may have known a later chain",
                   partition, i);
        if (epoch != UINT64_MAX && epoch > chain->epoch)
            *chain = (struct wire_chain){.epoch = epoch,
                                         .count = (uint8_t)number_of(server, "chain.members")};
    }
    for (wire_replica i = 0; i < self->map->server_rf; i++) {
        const struct rebuild_server *server = server_of(self, partition, i);
        uint64_t place = number_of(server, "chain.position");
        if (number_of(server, "chain.epoch") != chain->epoch || place >= chain->count ||
            place >= WIRE_REPLICA_COUNT_MAX)
            continue;
        chain->members[place] =
            (struct wire_chain_member){.replica = i,
                                       .birth = server->sender.birth,
                                       .since = number_of(server, "chain.since_epoch"),
                                       .whole = number_of(server, "chain.whole") == 1};
        places |= 1U << place;
        whole += chain->members[place].whole;
    }
    if (whole == 0 || __builtin_popcount(places) != chain->count)
        refuse(self, REBUILD_NOT_NOW, "the chain of s%" PRIu32 " was changing", partition);
}

static void take_partition(struct work *self, uint32_t partition)
{
    unsigned answering = 0;
    for (wire_replica i = 0; i < self->map->server_rf; i++)
        answering |= (unsigned)take_server(self, partition, i) << i;
    take_electorate(self, partition, answering);
    if (self->map->protocol == WIRE_PROTOCOL_CHAIN)
        take_chain(self, partition, answering);
}

/* --- the command ------------------------------------------------------------------------------ */

static void encode(struct work *self, struct rebuild_output *out)
{
    struct wire_writer state = {0};
    self->state.access = *self->in->access; /* borrowed */
    shape_check(&self->state.shape);
    map_machine_encode(&self->state, &state);
    wire_shape_call_encode(
        &(struct wire_shape_call){.op = WIRE_SHAPE_REBUILD, .state = wire_writer_span(&state)},
        &out->command);
    wire_writer_free(&state);
    shape_show(&self->state.shape, &out->shape);
    if (out->command.size > WIRE_COMMAND_BYTES_MAX)
        refuse(self, REBUILD_UNSAFE, "the topology and the list of clients exceed one command");
}

enum rebuild_verdict rebuild(const struct rebuild_input *in, struct rebuild_output *out)
{
    struct work self = {
        .in = in, .map = &in->shape->map, .problem = out->problem, .newer = out->newer};
    assert(in->managers->count % 2 == 1 && in->managers->count <= WIRE_REPLICA_COUNT_MAX);
    *out = (struct rebuild_output){0};
    check_shape(&self);
    if (self.verdict != REBUILD_OK)
        return self.verdict;
    take_shape(&self);
    for (uint32_t i = 0; i < wire_map_partition_count(self.map); i++)
        take_partition(&self, i);
    if (self.verdict == REBUILD_OK)
        place_managers(&self);
    if (self.verdict == REBUILD_OK)
        encode(&self, out);
    shape_free(&self.state.shape);
    chains_free(&self.state.chains);
    return self.verdict;
}
