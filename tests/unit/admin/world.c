#include "tests/unit/admin/world.h"

#include <assert.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <zmq.h>

#include "actors/runtime/replica.h"
#include "client/net/ask.h"
#include "manager/map_machine.h"
#include "server/coordinator/courier.h"
#include "server/machine/kv_machine.h"
#include "smr/group.h"
#include "smr/memory/memory_base.h"
#include "smr/memory/memory_log.h"
#include "wire/cluster/map.h"

enum { SERVERS_MAX = WEATHER_FRONTS_MAX - 1, STATUS_MS = 1000, POLL_MS = 10 };

struct node {
    struct smr_log log;                  /* in memory */
    struct smr_base base;                /* likewise */
    void *context;                       /* ZeroMQ's, of this start alone */
    struct replica *replica;             /* NULL: it does not run */
    uint64_t starts;                     /* so far */
    char address[SOCKET_ENDPOINT_BYTES]; /* for clients */
};

struct world {
    struct weather *weather;          /* fronts: the manager, then the servers */
    uint8_t rf;                       /* replicas of the partition */
    struct node manager;              /* alone in its group */
    struct node servers[SERVERS_MAX]; /* by replica */
    struct wire_writer opening;       /* the managers' first command */
};

static void make_disk(struct node *node)
{
    node->base = smr_memory_base_new();
    node->log = smr_memory_log_new();
    node->log.ops->put_state(node->log.self, &(struct wire_hard_state){.admitted = true});
    node->log.ops->commit(node->log.self);
}

/* The base in memory is for one thread. */
static const struct replica_placement one_thread = {.name = "one", .threads = {0}};

/* manager: whom a server's courier calls, past the weather; NULL for the manager itself. */
static void start_node(struct node *node, struct smr_config *config, struct smr_machine machine,
                       const char *manager)
{
    char problem[SOCKET_PROBLEM_BYTES];
    config->self.cluster = WORLD_CLUSTER;
    config->self.birth = (struct wire_birth){.generation = 1, .nonce = config->self.replica + 1u};
    config->self.start = ++node->starts;
    config->seed = config->self.replica + 1u;
    config->timing = smr_timing_default();
    config->allow_admin = true;
    struct smr_group group = smr_group_new(config, machine, node->log);
    struct smr_role courier =
        manager == NULL ? (struct smr_role){0} : courier_new(config, &manager, 1);
    node->context = zmq_ctx_new();
    node->replica = replica_new(
        &(struct replica_config){.context = node->context,
                                 .self = config->self,
                                 .replica_count = config->replica_count,
                                 .api_flag = "--api_listen",
                                 .api_listen = "127.0.0.1:0",
                                 .p2p_listen = config->replica_count == 1 ? NULL : "127.0.0.1:0",
                                 .roles = {group.api, group.proposer, group.acceptor, group.applier,
                                           group.checkpointer, group.streamer, courier},
                                 .manager_count = manager != NULL,
                                 .log = node->log,
                                 .placement = &one_thread},
        problem);
    assert(node->replica != NULL);
    replica_api_address(node->replica, node->address);
    if (manager != NULL)
        replica_connect_manager(node->replica, 0, manager);
}

static void start_manager(struct world *self)
{
    struct wire_map_server servers[SERVERS_MAX] = {0};
    struct wire_map_call found = {.op = WIRE_MAP_FOUND,
                                  .map = {.cluster = WORLD_CLUSTER,
                                          .server_rf = self->rf,
                                          .server_count = self->rf,
                                          .servers = servers}};
    for (int i = 0; i < self->rf; i++)
        snprintf(servers[i].address, WIRE_ADDRESS_TEXT_MAX, "%s",
                 weather_address(self->weather, 1 + i));
    wire_map_call_encode(&found, &self->opening);
    struct smr_config config = {.self = {.group = WIRE_GROUP_MANAGERS},
                                .replica_count = 1,
                                .checkpointing = smr_checkpointing_default(),
                                .opening = wire_writer_span(&self->opening)};
    make_disk(&self->manager);
    start_node(
        &self->manager, &config,
        map_machine_new(&(struct map_flags){.manager_count = 1, .base = &self->manager.base}),
        NULL);
}

static void start_server(struct world *self, int replica)
{
    struct node *node = &self->servers[replica];
    struct smr_config config = {.self = {.replica = (wire_replica)replica},
                                .replica_count = self->rf,
                                .is_elastic = true,
                                .checkpointing = smr_checkpointing_default()};
    if (replica == 1) /* its log does not reach back, as those of others do */
        config.checkpointing.tail_slots = config.checkpointing.tail_bytes = 1;
    start_node(node, &config, kv_machine_new_on(&node->base, 0, 1), self->manager.address);
}

static void connect_peers(struct world *self, int count)
{
    for (int one = 0; one < count; one++)
        for (int other = 0; other < count; other++) {
            char address[SOCKET_ENDPOINT_BYTES];
            if (one == other)
                continue;
            replica_p2p_address(self->servers[other].replica, address);
            replica_connect(self->servers[one].replica, (wire_replica)other, address);
        }
}

static void run_node(struct world *self, int front, const struct node *node)
{
    bool runs = replica_start(node->replica);
    assert(runs);
    weather_lead(self->weather, front, node->address);
}

static void wait_for_leader(const struct world *self)
{
    int i = 0;
    while (self->servers[i].replica == NULL || !world_leads(self, i)) {
        i = (i + 1) % self->rf;
        poll(NULL, 0, POLL_MS);
    }
}

struct world *world_start(uint8_t rf)
{
    struct world *self = wire_calloc(1, sizeof *self);
    self->weather = weather_new(1 + rf);
    self->rf = rf;
    start_manager(self);
    run_node(self, 0, &self->manager);
    for (int i = 0; i < rf; i++) {
        make_disk(&self->servers[i]);
        start_server(self, i);
    }
    connect_peers(self, rf);
    for (int i = 0; i < rf; i++)
        run_node(self, 1 + i, &self->servers[i]);
    weather_start(self->weather);
    wait_for_leader(self);
    return self;
}

static void end_process(struct node *node)
{
    replica_destroy(&node->replica);
    zmq_ctx_term(node->context);
}

void world_restart_server(struct world *self)
{
    end_process(&self->servers[0]);
    start_server(self, 0);
    run_node(self, 1, &self->servers[0]);
    wait_for_leader(self);
    weather_order(self->weather, WEATHER_CALM, 0);
}

static void stop_node(struct node *node)
{
    if (node->replica == NULL)
        return;
    end_process(node);
    node->log.ops->close(node->log.self);
    smr_memory_base_free(&node->base);
}

void world_lose_server(struct world *self)
{
    stop_node(&self->servers[self->rf - 1]);
    weather_lead(self->weather, self->rf, "");
    wait_for_leader(self);
    weather_order(self->weather, WEATHER_CALM, 0);
}

void world_stop(struct world **self_p)
{
    struct world *self = *self_p;
    *self_p = NULL;
    weather_stop(&self->weather);
    for (int i = 0; i < SERVERS_MAX; i++)
        stop_node(&self->servers[i]);
    stop_node(&self->manager);
    wire_writer_free(&self->opening);
    free(self);
}

struct weather *world_weather(struct world *self)
{
    return self->weather;
}

const char *world_managers(const struct world *self)
{
    return weather_address(self->weather, 0);
}

static struct wire_writer ask(const struct world *self, int replica)
{
    struct wire_writer figures = {0};
    while (client_status(self->servers[replica].address, STATUS_MS, &figures) != WIRE_OK)
        continue; /* the machine is busy */
    return figures;
}

uint64_t world_figure(const struct world *self, int replica, const char *name)
{
    struct wire_writer figures = ask(self, replica);
    struct wire_figure figure = {0};
    wire_figure_find(wire_writer_span(&figures), name, &figure);
    wire_writer_free(&figures);
    return figure.number;
}

bool world_leads(const struct world *self, int replica)
{
    struct wire_writer figures = ask(self, replica);
    bool leads = wire_figure_says(wire_writer_span(&figures), "proposer.state", "leading");
    wire_writer_free(&figures);
    return leads;
}
