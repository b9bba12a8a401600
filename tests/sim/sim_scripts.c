#include "tests/sim/sim_scripts.h"

#include <inttypes.h>

#include "smr/keeper/keeper.h"
#include "tests/sim/sim_only_voter.h"
#include "tests/sim/sim_progress.h"
#include "tests/sim/sim_repair.h"

#define STEP_WITHIN (20 * WIRE_SECOND)
#define WITNESSED_WITHIN (3 * WIRE_SECOND) /* peers have compared a replica with themselves */
#define TEMPTED_FOR (600 * WIRE_MS)        /* a candidate waits twice as long for promises */
#define LONG_FETCH_DISTANCE (75 * WIRE_MS) /* the fetch ends between two timeouts for silence */

/* Runs event by event until the condition holds. */
#define AWAIT(sim, condition)                                                                      \
    for (wire_time until = (sim)->now + STEP_WITHIN; !(condition);)                                \
    step(sim, until, #condition)

enum { REPLICAS = 3, CALLS = 8 };

const struct sim_script *sim_script;

static void step(struct sim *sim, wire_time until, const char *awaited)
{
    if (sim->now > until)
        sim_fail(sim, "the scene waits in vain for %s", awaited);
    sim_pass(sim, 1);
}

/* Counts round the partition from its leader, which is 0. */
static struct sim_node *after_leader(struct sim *sim, int places)
{
    struct sim_node *nodes = &sim->nodes[sim_group_newest(sim, 0)->first_node];
    for (int i = 0; i < REPLICAS; i++) {
        if (sim_node_leads(&nodes[i]))
            return &nodes[(i + places) % REPLICAS];
    }
    sim_fail(sim, "the scene needs a leader");
}

static void set_cut(struct sim *sim, const struct sim_node *one, const struct sim_node *other,
                    bool is_cut)
{
    sim_note(sim, "%-4s ******** %s %s", one->name, is_cut ? "is cut off from" : "reaches",
             other->name);
    sim->cut[one->index][other->index] = sim->cut[other->index][one->index] = is_cut;
}

static void switch_off(struct sim *sim, struct sim_node *node)
{
    sim_machine_switch_off(sim, node, "is switched off");
    node->start_at = WIRE_NEVER;
}

/* The operator starts it at its next look. */
static void switch_on(struct sim_node *node)
{
    node->start_at = 0;
}

static void begin_writes(struct sim *sim)
{
    sim->clients[0].calls_left = CALLS;
    sim_client_replace(sim, &sim->clients[0], true);
}

static void write_by_new_client(struct sim *sim)
{
    begin_writes(sim);
    AWAIT(sim, sim_clients_done(sim));
}

static void cut_log(struct sim *sim, struct sim_node *node, wire_slot beyond)
{
    const struct wire_message order = {.type = WIRE_MESSAGE_ADMIN,
                                       .sender.group = node->group,
                                       .admin.action = WIRE_ADMIN_CHECKPOINT};
    sim_pass(sim, WIRE_SECOND); /* it has applied the last write */
    sim_network_order(sim, node, &order);
    AWAIT(sim, node->dir.saved > beyond);
    write_by_new_client(sim); /* the cut goes with a later commit */
    AWAIT(sim, node->dir.durable_cut > beyond);
}

static void keep_short_tail(struct sim *sim)
{
    sim->weather.checkpointing.tail_slots = 1;
}

static void allow_resizing(struct sim *sim)
{
    sim->admin.changes_replicas = true;
}

/* --- a fetch that copies nothing -------------------------------------------------------------- */

static bool has_wanted_snapshot(const struct sim_node *node)
{
    return node->alive && smr_keeper_counters(node->roles.acceptor)->fetches_wanted > 0;
}

/* A replica begins to fetch a snapshot, but then gets the slots from the leader's log. So it has
 * copied no state, and must help to outvote a peer whose state has gone wrong. */
static bool abandon_fetch(struct sim *sim)
{
    struct sim_node *leader = after_leader(sim, 0);
    struct sim_node *wrong = after_leader(sim, 1);
    struct sim_node *late = after_leader(sim, 2);
    const wire_slot held = smr_keeper_chosen(late->roles.acceptor);
    switch_off(sim, late);
    write_by_new_client(sim);
    cut_log(sim, wrong, held + 1);
    sim_note(sim, "%-4s ******** applies altered batches from now on", wrong->name);
    wrong->diverges = true;
    sim_health_ask(sim);
    sim_pass(sim, WITNESSED_WITHIN);
    set_cut(sim, late, leader, true);
    switch_on(late);
    AWAIT(sim, has_wanted_snapshot(late));
    set_cut(sim, late, wrong, true);
    set_cut(sim, late, leader, false);
    AWAIT(sim, smr_keeper_chosen(late->roles.acceptor) > wrong->dir.saved);
    if (late->dir.saved > held)
        sim_fail(sim, "%s has installed a snapshot, which the scene must prevent", late->name);
    set_cut(sim, late, wrong, false);
    sim_await_repair(sim, "the replica whose state went wrong");
    return true;
}

/* --- a majority waits for a long fetch -------------------------------------------------------- */

static void send_tiny_pieces(struct sim *sim)
{
    keep_short_tail(sim);
    sim->weather.checkpointing.piece_bytes = 1;
}

/* A follower of Raft stores no entry before it has the snapshot, and each byte of the image takes
 * a round trip. `status` must name the replica that is behind. */
static bool fetch_for_long(struct sim *sim)
{
    struct sim_node *leader = after_leader(sim, 0);
    struct sim_node *dead = after_leader(sim, 1);
    struct sim_node *late = after_leader(sim, 2);
    const wire_slot held = smr_keeper_chosen(late->roles.acceptor);
    const uint64_t stops = sim->happenings->stops_for_transfer;
    switch_off(sim, late);
    write_by_new_client(sim);
    cut_log(sim, leader, held + 1);
    switch_off(sim, dead);
    sim->weather.distance = LONG_FETCH_DISTANCE;
    switch_on(late);
    sim_serve_new_client(sim);
    if (sim->happenings->stops_for_transfer == stops)
        sim_fail(sim, "calls do not wait for the fetch of %s", late->name);
    switch_on(dead);
    return true;
}

/* --- a chain's last member is damaged --------------------------------------------------------- */

/* Returns the head, which alone has the last writes. */
static struct sim_node *shrink_chain(struct sim *sim)
{
    struct sim_node *head = after_leader(sim, 0);
    switch_off(sim, after_leader(sim, 1));
    switch_off(sim, after_leader(sim, 2));
    write_by_new_client(sim);
    return head;
}

static void damage_record(struct sim *sim, struct sim_node *node, wire_slot slot)
{
    switch_off(sim, node);
    sim_note(sim, "%-4s ******** its record of slot %" PRIu64 " is damaged", node->name, slot);
    smr_memory_log_damage(node->dir.log, slot);
    sim->damaged = node->dir.damaged = true;
}

/* All replicas start. `status` must name the stop, and the operator salvages. */
static bool await_salvage(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++)
        switch_on(&sim->nodes[i]);
    if (sim_serve_by_majority(sim) || !sim_stop_names_damaged_chain(sim, sim_group_newest(sim, 0)))
        sim_fail(sim, "the damaged chain does not stop for its damage");
    return false;
}

static bool holds_open_slot(const struct sim_directory *dir)
{
    struct wire_hard_state state;
    wire_slot highest = 0;
    dir->log.ops->load(dir->log.self, &state, &highest);
    return highest > dir->durable_chosen;
}

/* The disk does not say yet that the slot was acknowledged, so the forwarder finds the damage. */
static bool damage_open_slot(struct sim *sim)
{
    struct sim_node *head = shrink_chain(sim);
    begin_writes(sim);
    AWAIT(sim, holds_open_slot(&head->dir));
    damage_record(sim, head, head->dir.durable_chosen + 1);
    return await_salvage(sim);
}

static bool damage_chosen_slot(struct sim *sim)
{
    struct sim_node *head = shrink_chain(sim);
    damage_record(sim, head, head->dir.durable_chosen);
    return await_salvage(sim);
}

static bool damage_state(struct sim *sim)
{
    struct sim_node *head = shrink_chain(sim);
    cut_log(sim, head, head->dir.durable_chosen - 2);
    switch_off(sim, head);
    sim_note(sim, "%-4s ******** its base is damaged", head->name);
    head->dir.base_damaged = true;
    sim_copy_drop_state(sim, head);
    return await_salvage(sim);
}

/* --- a disk goes back behind its promise ------------------------------------------------------ */

struct election {
    struct sim_node *deposed;  /* the first leader, which has not heard of the election */
    struct sim_node *elected;  /* the candidate */
    struct sim_node *voter;    /* has just promised, and is about to say so */
    struct sim_directory copy; /* of the voter's disk, from before the last writes */
};

static void make_proposers_patient(struct sim *sim)
{
    sim->weather.timing.step_down = STEP_WITHIN;
    sim->weather.timing.ask = TEMPTED_FOR;
}

static bool has_promised(const struct sim_node *voter, const struct sim_node *candidate)
{
    return smr_keeper_promised(voter->roles.acceptor).replica == candidate->replica;
}

/* The leader has seen both followers go on from their copies when it is cut off. */
static struct election begin_election(struct sim *sim)
{
    struct sim_node *leader = after_leader(sim, 0);
    struct sim_node *followers[] = {after_leader(sim, 1), after_leader(sim, 2)};
    struct sim_directory copies[] = {sim_copy_of(&followers[0]->dir),
                                     sim_copy_of(&followers[1]->dir)};
    write_by_new_client(sim);
    sim_pass(sim, WITNESSED_WITHIN);
    set_cut(sim, leader, followers[0], true);
    set_cut(sim, leader, followers[1], true);
    AWAIT(sim,
          has_promised(followers[0], followers[1]) || has_promised(followers[1], followers[0]));
    int voter = has_promised(followers[1], followers[0]);
    sim_directory_free(&copies[1 - voter]);
    return (struct election){leader, followers[1 - voter], followers[voter], copies[voter]};
}

/* The deposed leader tells the copy of its past, and then asks for its vote, which the copy must
 * refuse. That leader's disk stalls, so the vote would choose nothing yet, and the checks of
 * promises are the first to notice it. */
static void tempt_copy(struct sim *sim, struct election *self)
{
    set_cut(sim, self->voter, self->elected, true);
    sim_copy_start_on(sim, self->voter, &self->copy);
    set_cut(sim, self->voter, self->deposed, false);
    sim_pass(sim, TEMPTED_FOR / 2);
    self->deposed->stalled_until = sim->now + 2 * TEMPTED_FOR;
    if (!sim_node_leads(self->deposed))
        sim_fail(sim, "%s has stepped down, which the scene must prevent", self->deposed->name);
    sim_health_ask(sim);
    sim_pass(sim, TEMPTED_FOR / 2);
}

static bool end_election(struct sim *sim)
{
    memset(sim->cut, 0, sizeof sim->cut);
    sim_await_repair(sim, "the disk that went back in time");
    sim_serve_new_client(sim);
    return true;
}

static bool go_back_after_election(struct sim *sim)
{
    struct election election = begin_election(sim);
    AWAIT(sim, sim_node_leads(election.elected));
    tempt_copy(sim, &election);
    return end_election(sim);
}

/* The network holds the promise back, so the candidate counts it only afterwards. */
static bool go_back_amid_election(struct sim *sim)
{
    struct election election = begin_election(sim);
    sim->clogged_until[election.voter->index][election.elected->index] =
        sim->now + TEMPTED_FOR + 100 * WIRE_MS;
    AWAIT(sim, election.voter->dir.spoken_promise.replica == election.elected->replica);
    tempt_copy(sim, &election);
    AWAIT(sim, sim_node_leads(election.elected));
    return end_election(sim);
}

/* --- the table -------------------------------------------------------------------------------- */

enum {
    ELECTED = 1U << WIRE_PROTOCOL_MULTIPAXOS | 1U << WIRE_PROTOCOL_RAFT,
    CHAINS = 1U << WIRE_PROTOCOL_CHAIN,
    MAJORITIES = ELECTED | 1U << WIRE_PROTOCOL_QUEPAXA,
};

static const struct sim_script scripts[] = {
    {"abandoned_fetch", MAJORITIES, keep_short_tail, abandon_fetch},
    {"long_fetch", 1U << WIRE_PROTOCOL_RAFT, send_tiny_pieces, fetch_for_long},
    {"missed_promises", ELECTED, allow_resizing, sim_only_voter_miss_promises},
    {"damaged_open_slot", CHAINS, NULL, damage_open_slot},
    {"damaged_chosen_slot", CHAINS, NULL, damage_chosen_slot},
    {"damaged_state", CHAINS, keep_short_tail, damage_state},
    {"back_after_election", ELECTED, make_proposers_patient, go_back_after_election},
    {"back_amid_election", ELECTED, make_proposers_patient, go_back_amid_election},
};

const struct sim_script *sim_script_find(const char *name)
{
    for (size_t i = 0; name != NULL && i < sizeof scripts / sizeof *scripts; i++) {
        if (strcmp(scripts[i].name, name) == 0)
            return &scripts[i];
    }
    return NULL;
}

void sim_script_draw(struct sim *sim)
{
    sim->admin.managers = 1;
    sim->workload.calls_min = CALLS;
    sim->workload.swaps = true;
    if (sim_script->draw != NULL)
        sim_script->draw(sim);
}
