#include "tests/sim/sim_chain_disks.h"

#include <inttypes.h>

#include "smr/chain/forwarder.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_repair.h"
#include "wire/log/batch.h"

#define CHANGED_WITHIN (30 * WIRE_SECOND) /* the managers remove a member, or all rejoin */
#define STOP_LASTS WIRE_SECOND            /* no message of the stopped processes is left */
#define STARTS_APART (100 * WIRE_MS)      /* at most; a head waits a second for outsiders */
#define LOOK_EVERY (5 * WIRE_MS)

enum { COPIES = 2, LOOKS_MAX = 1000 };

struct story {
    struct sim *sim;
    struct sim_cluster_group *group;
    struct sim_node *nodes;                                /* of the group */
    int count;                                             /* of them in use */
    struct sim_directory copies[COPIES][SIM_REPLICAS_MAX]; /* the older first */
    wire_slot acked;         /* when the chain stopped for good; 0: it has not */
    struct sim_node *intact; /* a member that keeps its disk, or NULL */
    struct sim_node *absent; /* stays down while the intact one is a member, or NULL */
};

/* --- the invariant ---------------------------------------------------------------------------- */

static bool has_slot(const struct story *self, const struct sim_directory *dir, wire_slot slot)
{
    struct smr_log_entry entry;
    if (slot <= dir->saved)
        return true;
    if (dir->log.ops->read(dir->log.self, slot, &entry) != WIRE_OK)
        return false;
    bool is_right =
        wire_batch_checksum(buf_span(entry.batch)) == self->group->agreement.chosen[slot];
    buf_unref(&entry.batch);
    return is_right;
}

static bool has_everything(const struct story *self, const struct sim_directory *dir)
{
    wire_slot slot = self->acked;
    while (slot > dir->saved && slot > dir->durable_chosen && has_slot(self, dir, slot))
        slot--;
    return slot <= dir->saved || slot <= dir->durable_chosen;
}

static bool is_kept(const struct story *self)
{
    bool found = false;
    for (int i = 0; i < self->count; i++)
        found |= has_everything(self, &self->nodes[i].dir);
    return found;
}

static void pass(struct story *self, wire_time time)
{
    struct sim *sim = self->sim;
    for (wire_time end = sim->now + time; sim->now < end;) {
        sim_pass(sim, LOOK_EVERY);
        if (!is_kept(self))
            sim_fail(sim, "no disk has the acknowledged slots up to %" PRIu64 " any more",
                     self->acked);
    }
}

/* --- processes -------------------------------------------------------------------------------- */

static void stop(struct story *self, struct sim_node *node)
{
    sim_machine_switch_off(self->sim, node, "is switched off");
    node->start_at = WIRE_NEVER;
}

static void start(struct story *self, struct sim_node *node)
{
    node->start_at = 0;
    node->rests = false;
    sim_fault_restart(self->sim, node);
}

/* A retired replica that still runs would be a witness. */
static void stop_all(struct story *self)
{
    for (int i = self->count; i < self->group->replica_count; i++) {
        if (sim_node_runs(&self->nodes[i]))
            sim_machine_switch_off(self->sim, &self->nodes[i], "is switched off");
    }
    for (int i = 0; i < self->count; i++)
        stop(self, &self->nodes[i]);
}

/* Returns true if the replicas that run are the chain, and serve. */
static bool is_served(const struct story *self)
{
    bool all = true;
    for (int i = 0; i < self->count; i++) {
        const struct sim_node *node = &self->nodes[i];
        wire_time now = sim_clock_now(&node->clock, self->sim->now);
        all &= node->rests ? wire_chain_place(&self->group->chain, node->replica) < 0
                           : node->alive && smr_forwarder_serves(node->roles.proposer, now) &&
                                 sim_chain_is_whole_member(self->sim, node);
    }
    return all;
}

static void start_absent(struct story *self)
{
    if (self->absent != NULL)
        start(self, self->absent);
    self->absent = NULL;
}

/* The managers remove the intact member if it finds them late. Old disks then wait for all replicas. */
static void await_service(struct story *self)
{
    for (wire_time end = self->sim->now + CHANGED_WITHIN; !is_served(self);) {
        pass(self, LOOK_EVERY);
        if (self->absent != NULL &&
            wire_chain_place(&self->group->chain, self->intact->replica) < 0)
            start_absent(self);
        if (self->sim->now > end)
            sim_fail(self->sim, "the chain of %s does not serve again", self->nodes->name);
    }
}

/* In any order. The absent replica stays down. */
static void start_all(struct story *self)
{
    int first = (int)sim_below(self->sim, (uint64_t)self->count);
    for (int i = 0; i < self->count; i++) {
        struct sim_node *node = &self->nodes[(first + i) % self->count];
        if (node != self->absent)
            start(self, node);
        pass(self, (wire_time)sim_below(self->sim, STARTS_APART));
    }
    await_service(self);
}

static struct sim_node *any_node(struct story *self)
{
    return &self->nodes[sim_below(self->sim, (uint64_t)self->count)];
}

/* --- the story -------------------------------------------------------------------------------- */

static void write_perhaps(struct story *self, unsigned per_thousand)
{
    if (sim_chance(self->sim, per_thousand))
        sim_serve_new_client(self->sim);
}

/* The managers remove a replica. */
static struct sim_node *remove_any(struct story *self, unsigned writes)
{
    struct sim_node *node = any_node(self);
    stop(self, node);
    await_service(self);
    write_perhaps(self, writes);
    return node;
}

static void copy_and_go_on(struct story *self, struct sim_directory *copies, unsigned writes)
{
    write_perhaps(self, 1000);
    stop_all(self);
    for (int i = 0; i < self->count; i++)
        copies[i] = sim_copy_of(&self->nodes[i].dir);
    start_all(self);
    for (uint64_t n = sim_below(self->sim, (uint64_t)self->count + 1); n > 0; n--) {
        start(self, remove_any(self, writes));
        await_service(self);
    }
    write_perhaps(self, writes);
}

static void exchange(struct sim_directory *one, struct sim_directory *other)
{
    struct sim_directory kept = *one;
    *one = *other;
    *other = kept;
}

static void count_places(const struct story *self)
{
    const struct wire_chain *chain = &self->group->chain;
    struct sim_happenings *happenings = self->sim->happenings;
    for (int i = 0; i < self->count; i++) {
        int place = wire_chain_place(chain, (wire_replica)i);
        if (!self->nodes[i].dir.is_put_back)
            continue;
        sim_note(self->sim, "%-4s ******** gets an old copy of its disk", self->nodes[i].name);
        happenings->old_heads += place == 0;
        happenings->old_middles += place > 0 && place < chain->count - 1;
        happenings->old_tails += place > 0 && place == chain->count - 1;
        happenings->old_outsiders += place < 0;
    }
}

/* Returns a member that keeps its disk, or NULL. */
static struct sim_node *put_back(struct story *self)
{
    const struct wire_chain *chain = &self->group->chain;
    struct sim_node *member =
        &self->nodes[chain->members[sim_below(self->sim, chain->count)].replica];
    struct sim_directory *intact = NULL;
    unsigned share = sim_chance(self->sim, 600) ? 1000 : 500;
    for (int i = 0; i < self->count; i++) {
        struct sim_node *node = &self->nodes[i];
        struct sim_directory *copy = &self->copies[sim_chance(self->sim, 700)][i];
        if (!sim_chance(self->sim, share))
            continue;
        copy->is_put_back = true;
        exchange(&node->dir, copy);
        intact = node == member ? copy : intact;
    }
    if (intact != NULL && !is_kept(self))
        exchange(&member->dir, intact);
    count_places(self);
    return member->dir.is_put_back ? NULL : member;
}

/* A slot on its way could vanish with the newer disks, and rightly get a second value in its epoch.
 * The checks do not allow that. */
static bool has_open_slot(const struct story *self)
{
    const struct sim_node *head = &self->nodes[self->group->chain.members[0].replica];
    struct wire_hard_state state;
    wire_slot highest;
    head->dir.log.ops->load(head->dir.log.self, &state, &highest);
    return highest > self->group->agreement.applied || head->put_count > 0;
}

/* An intact member must serve, even if another replica stays down. */
static void start_on_old_disks(struct story *self)
{
    for (int i = 0; i < LOOKS_MAX && has_open_slot(self); i++)
        pass(self, LOOK_EVERY);
    stop_all(self);
    self->acked = self->group->agreement.applied;
    self->intact = put_back(self);
    struct sim_node *absent = any_node(self);
    if (self->intact != NULL && absent != self->intact && !sim_chance(self->sim, 600))
        self->absent = absent;
    pass(self, STOP_LASTS);
    start_all(self);
    sim_serve_new_client(self->sim);
    start_absent(self);
    await_service(self);
}

static bool is_fit(const struct story *self)
{
    bool fits = self->count >= 2 && sim_electorates_are_settled(self->sim, self->group);
    for (int i = 0; i < self->count; i++) {
        const struct sim_node *node = &self->nodes[i];
        fits &= !node->old && !node->is_back && !node->dir.damaged && !node->dir.base_damaged;
    }
    return fits;
}

void sim_chain_disks_put_back(struct sim *sim)
{
    if (!sim->chain || (sim->weather.kinds & sim_kind_of("copy_disk")) == 0)
        return;
    struct sim_cluster_group *group = sim_group_newest(sim, 0);
    struct story story = {.sim = sim,
                          .group = group,
                          .nodes = &sim->nodes[group->first_node],
                          .count = group->plan.seats};
    if (!is_fit(&story))
        return;
    unsigned writes = sim_chance(sim, 500) ? 700 : 0;
    for (int i = 0; i < COPIES; i++)
        copy_and_go_on(&story, story.copies[i], writes);
    if (sim_chance(sim, 400))
        remove_any(&story, writes);
    start_on_old_disks(&story);
    for (int i = 0; i < story.count; i++) {
        story.nodes[i].dir.is_put_back = false;
        for (int k = 0; k < COPIES; k++)
            sim_directory_free(&story.copies[k][i]);
    }
    sim_converge(sim);
}
