/* Roles, logs and links. This file keeps what it told last, and compares the simulator with that
 * after each event. So it also reports changes by faults and protocols that it knows nothing of. */
#include "tests/sim/sim_trace_inside.h"

#include <stdlib.h>
#include "smr/applier/applier.h"
#include "smr/chain/forwarder.h"
#include "smr/keeper/keeper.h"
#include "smr/proposer/proposer.h"

/* What a node or a client is, as last told. */
struct standing {
    const char *role;          /* a literal; NULL: nothing was told yet */
    uint64_t life;             /* counts the processes in this place */
    struct wire_ballot ballot; /* that it leads or campaigns with, or else has promised */
    wire_slot chosen;          /* it knows all slots up to this one to be chosen ... */
    wire_slot applied;         /* ... has applied those up to this one ... */
    wire_slot cut;             /* ... and has removed those up to this one from its log */
    bool paused;               /* its process stands still */
    bool votes;                /* its disk may vote */
    struct wire_chain chain;   /* the chain that it knows */
};

/* A slot on a disk, as last told. */
struct record {
    uint32_t batch;            /* its number; 0: none, or a damaged one */
    struct wire_ballot ballot; /* under which it is stored */
    bool damaged;              /* it cannot be read */
};

struct log {
    struct record *records;      /* by slot, below SIM_SLOTS_MAX */
    wire_slot highest;           /* no record was told of a later slot */
    struct wire_ballot promised; /* on the disk, as last told */
};

struct trace_state {
    struct standing standings[SIM_ENDS_MAX]; /* by end */
    struct log logs[SIM_NODES_MAX];          /* by node */
    bool cut[SIM_ENDS_MAX][SIM_ENDS_MAX];    /* as sim->cut */
};

struct trace_state *trace_state_new(void)
{
    struct trace_state *self = wire_calloc(1, sizeof *self);
    for (int i = 0; i < SIM_NODES_MAX; i++)
        self->logs[i].records = wire_calloc(SIM_SLOTS_MAX, sizeof(struct record));
    return self;
}

void trace_state_free(struct trace_state *self)
{
    for (int i = 0; i < SIM_NODES_MAX; i++)
        free(self->logs[i].records);
    free(self);
}

/* --- roles ------------------------------------------------------------------------------------ */

static void read_member(const struct sim_node *node, struct standing *now)
{
    struct smr_role forwarder = node->roles.proposer;
    now->chain = *smr_forwarder_view(forwarder);
    now->ballot = smr_group_ballot(&node->roles);
    now->role = smr_forwarder_is_head(forwarder)                   ? "head"
                : smr_forwarder_is_tail(forwarder)                 ? "tail"
                : wire_chain_place(&now->chain, node->replica) < 0 ? "outside"
                                                                   : "member";
}

static void read_voter(const struct sim_node *node, struct standing *now)
{
    struct smr_role proposer = node->roles.proposer;
    bool leads = smr_proposer_leads(proposer), campaigns = smr_proposer_campaigns(proposer);
    now->role = leads ? "leader" : campaigns ? "candidate" : "follower";
    now->ballot = leads || campaigns ? smr_proposer_ballot(proposer)
                                     : smr_keeper_promised(node->roles.acceptor);
}

/* Of a node that is down: what its disk says. */
static struct standing standing_of(const struct sim *sim, const struct sim_node *node)
{
    struct standing now = {.role = node->join != NULL ? "starting" : "down",
                           .life = node->life,
                           .ballot = node->dir.durable_promise,
                           .chosen = node->dir.durable_chosen,
                           .cut = node->dir.durable_cut,
                           .votes = true};
    if (!node->alive || node->roles.acceptor.ops == NULL)
        return now;
    now.applied = smr_applier_applied(node->roles.applier);
    now.chosen = smr_keeper_chosen(node->roles.acceptor);
    if (now.chosen < now.applied) /* a leader tells its applier before its own acceptor */
        now.chosen = now.applied;
    now.paused = sim->now < node->paused_until;
    now.votes = smr_keeper_votes(node->roles.acceptor);
    if (sim_node_is_chain(sim, node))
        read_member(node, &now);
    else
        read_voter(node, &now);
    return now;
}

static bool is_same(const struct standing *a, const struct standing *b)
{
    return a->role == b->role && a->life == b->life && ballot_equal(a->ballot, b->ballot) &&
           a->chosen == b->chosen && a->applied == b->applied && a->cut == b->cut &&
           a->paused == b->paused && a->votes == b->votes && a->chain.epoch == b->chain.epoch;
}

static void add_replica(struct json *json, const struct sim *sim, const struct sim_node *node,
                        const struct standing *now)
{
    const struct sim_node *first = &sim->nodes[sim->groups[node->group_index].first_node];
    trace_ballot_member(json, "ballot", now->ballot);
    json_number_member(json, "chosen", now->chosen);
    json_number_member(json, "applied", now->applied);
    json_number_member(json, "cut", now->cut);
    if (now->paused)
        json_bool_member(json, "paused", true);
    if (!now->votes)
        json_bool_member(json, "votes", false);
    if (now->chain.count == 0)
        return;
    json_number_member(json, "epoch", now->chain.epoch);
    json_open_member(json, "chain", '[');
    for (int i = 0; i < now->chain.count; i++)
        json_text(json, span_text(first[now->chain.members[i].replica].name));
    json_close(json, ']');
}

static void compare_standing(const struct sim *sim, int end, const struct standing *now)
{
    char name[TRACE_NAME_MAX];
    struct standing *told = &sim->trace->state->standings[end];
    if (is_same(told, now))
        return;
    *told = *now;
    struct json *json = trace_open(sim, "state");
    json_text_member(json, "node", trace_name(sim, end, name));
    json_text_member(json, "role", now->role);
    json_number_member(json, "life", now->life);
    if (end < SIM_NODES_MAX)
        add_replica(json, sim, &sim->nodes[end], now);
    trace_close(sim);
}

/* --- logs ------------------------------------------------------------------------------------- */

static struct record read_record(const struct sim *sim, const struct sim_node *node, wire_slot slot)
{
    struct smr_log_entry entry;
    enum wire_error error = node->dir.log.ops->read(node->dir.log.self, slot, &entry);
    if (error != WIRE_OK)
        return (struct record){.damaged = error != WIRE_NOT_FOUND};
    struct record record = {.batch = trace_batch(sim, node, buf_span(entry.batch)),
                            .ballot = entry.ballot};
    buf_unref(&entry.batch);
    return record;
}

static void tell_record(const struct sim *sim, const struct sim_node *node, wire_slot slot,
                        const struct record *record)
{
    struct json *json = trace_open(sim, "slot");
    json_text_member(json, "node", node->name);
    json_number_member(json, "slot", slot);
    if (record->damaged)
        json_bool_member(json, "damaged", true);
    if (record->batch != 0) {
        json_number_member(json, "batch", record->batch);
        trace_ballot_member(json, "ballot", record->ballot);
    }
    trace_close(sim);
}

/* QuePaxa and chains have no elections, and a wiped disk has promised nothing. */
static void compare_promise(const struct sim *sim, const struct sim_node *node,
                            struct wire_ballot promised)
{
    struct wire_ballot *told = &sim->trace->state->logs[node->index].promised;
    enum wire_protocol protocol = sim->groups[node->group_index].protocol;
    bool is_new = ballot_less(*told, promised);
    *told = promised;
    if (!is_new || protocol == WIRE_PROTOCOL_QUEPAXA || protocol == WIRE_PROTOCOL_CHAIN)
        return;
    struct json *json = trace_open(sim, "promised");
    json_text_member(json, "node", node->name);
    trace_ballot_member(json, "ballot", promised);
    trace_close(sim);
}

static void compare_log(const struct sim *sim, const struct sim_node *node)
{
    struct log *log = &sim->trace->state->logs[node->index];
    struct wire_hard_state state = {0};
    wire_slot highest = 0;
    node->dir.log.ops->load(node->dir.log.self, &state, &highest);
    compare_promise(sim, node, state.promised);
    if (log->highest < highest)
        log->highest = highest;
    for (wire_slot slot = state.cut + 1; slot <= log->highest && slot < SIM_SLOTS_MAX; slot++) {
        struct record now = read_record(sim, node, slot), *told = &log->records[slot];
        if (now.batch == told->batch && now.damaged == told->damaged &&
            ballot_equal(now.ballot, told->ballot))
            continue;
        *told = now;
        tell_record(sim, node, slot, &now);
    }
}

/* --- links ------------------------------------------------------------------------------------ */

static bool is_in_use(const struct sim *sim, int end)
{
    return end < SIM_NODES_MAX ? end < sim->node_count : end - SIM_NODES_MAX < sim->client_count;
}

static void compare_links(const struct sim *sim)
{
    char name[TRACE_NAME_MAX];
    if (memcmp(sim->trace->state->cut, sim->cut, sizeof sim->cut) == 0)
        return;
    memcpy(sim->trace->state->cut, sim->cut, sizeof sim->cut);
    struct json *json = trace_open(sim, "links");
    json_open_member(json, "cut", '[');
    for (int from = 0; from < SIM_ENDS_MAX; from++) {
        for (int to = 0; to < SIM_ENDS_MAX; to++) {
            if (!sim->cut[from][to] || from == to || !is_in_use(sim, from) || !is_in_use(sim, to))
                continue;
            json_open(json, '[');
            json_text(json, span_text(trace_name(sim, from, name)));
            json_text(json, span_text(trace_name(sim, to, name)));
            json_close(json, ']');
        }
    }
    json_close(json, ']');
    trace_close(sim);
}

void sim_trace_changes(const struct sim *sim)
{
    if (sim->trace->outputs.events == NULL)
        return;
    for (int i = 0; i < sim->node_count; i++) {
        if (sim->trace->log_changed[i])
            compare_log(sim, &sim->nodes[i]);
        sim->trace->log_changed[i] = false;
        struct standing now = standing_of(sim, &sim->nodes[i]);
        compare_standing(sim, i, &now);
    }
    for (int i = 0; i < sim->client_count; i++) {
        struct standing now = {.role = "client", .life = sim->clients[i].life};
        compare_standing(sim, SIM_NODES_MAX + i, &now);
    }
    compare_links(sim);
}
