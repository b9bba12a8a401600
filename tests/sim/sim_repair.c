/* All other checks stay on meanwhile, so a repair that loses an answered write, or lets a slot get
 * a second value, fails the life. sim_copies.c judges each replica that gives up its data. */
#include "tests/sim/sim_repair.h"

#include "smr/applier/applier.h"
#include "smr/keeper/keeper.h"
#include "tests/sim/sim_cluster.h"
#include "wire/base/figures.h"

#define WITNESSED_WITHIN (3 * WIRE_SECOND) /* peers have compared a replica with themselves */
#define GAP_MAX (4 * WIRE_SECOND)          /* between two disks that go back */
#define SETTLED_WITHIN                                                                             \
    (6 * WIRE_SECOND) /* the replicas have done all that they may by themselves */

enum { SLOTS_MISSED = 4 }; /* by the right replicas: a short log is cut meanwhile */
enum { ORDERS_MAX = 30 };  /* of the operator, a second apart */

/* The voters of a group, from a random one on. */
struct target {
    struct sim_cluster_group *group;
    struct sim_node *nodes[SIM_REPLICAS_MAX];
    int count;
};

static bool is_whole(const struct sim *sim, const struct sim_node *node)
{
    const struct sim_directory *dir = &node->dir;
    return node->alive && !node->old && !node->is_back && sim_node_is_in_use(sim, node) &&
           !dir->damaged && !dir->base_damaged && !dir->base_lost;
}

/* Returns false if the drawn group is too small, or is not whole. */
static bool draw_target(struct sim *sim, struct target *target)
{
    struct sim_cluster_group *group = &sim->groups[sim_below(sim, (uint64_t)sim->group_count)];
    int count = group->plan.electorate.voters;
    if (count < 3 || !sim_group_is_in_use(group) || sim->admin.has_old_managers)
        return false;
    int first = (int)sim_below(sim, (uint64_t)count);
    *target = (struct target){.group = group, .count = count};
    for (int i = 0; i < count; i++) {
        target->nodes[i] = &sim->nodes[group->first_node + (first + i) % count];
        if (!is_whole(sim, target->nodes[i]))
            return false;
    }
    return true;
}

static void be_witnessed(struct sim *sim)
{
    sim_converge(sim);
    sim_pass(sim, 2 * WIRE_SECOND); /* else the next proof of health takes no new slot */
    sim_health_ask(sim);
    sim_pass(sim, WITNESSED_WITHIN);
}

/* Without managers there is no `status` that would show a difference. */
static bool has_healed(struct sim *sim, const struct target *target)
{
    bool has = sim_has_converged(sim);
    for (int i = 0; i < target->count && has; i++) {
        const struct sim_node *node = target->nodes[i];
        bool is_idle = node->group != WIRE_GROUP_MANAGERS;
        has = node->dir.log.ops->marks(node->dir.log.self).opponents == 0 &&
              (!is_idle || smr_applier_digest(node->roles.applier) ==
                               smr_applier_digest(target->nodes[0]->roles.applier));
    }
    return has;
}

static bool is_stranded(const struct sim *sim, const struct sim_node *node)
{
    struct client_status status = sim_health_status(sim, node);
    struct wire_figure figure;
    bool is = wire_figure_find(wire_writer_span(&status.figures), "acceptor.is_stranded", &figure);
    wire_writer_free(&status.figures);
    return is;
}

/* As `madkv-admin keep`, which refuses a stranded replica. */
static void keep(struct sim *sim, const struct target *target, const struct sim_node *kept)
{
    const struct wire_message order = {
        .type = WIRE_MESSAGE_ADMIN,
        .sender.group = kept->group,
        .admin = {.action = WIRE_ADMIN_KEEP, .replica = kept->replica}};
    for (int i = 0; i < ORDERS_MAX && !has_healed(sim, target) && !is_stranded(sim, kept); i++) {
        sim_note(sim, "---- the operator keeps %s", kept->name);
        for (int k = 0; k < target->count; k++)
            sim_network_order(sim, target->nodes[k], &order);
        sim_health_ask(sim);
        sim_pass(sim, WIRE_SECOND);
    }
}

/* --- disks that go back ----------------------------------------------------------------------- */

/* The disks are from one stop of the group, or each from its own moment. */
static void take_copies(struct sim *sim, const struct target *target, struct sim_directory *copies)
{
    bool stops = sim_chance(sim, 500);
    for (int i = 0; i < target->count && stops; i++)
        sim_node_crash(sim, target->nodes[i]);
    for (int i = 0; i < target->count; i++) {
        copies[i] = sim_copy_of(&target->nodes[i]->dir);
        if (stops)
            sim_node_start(sim, target->nodes[i]);
        else
            sim_serve_new_client(sim);
    }
}

/* Returns true if a majority without the last replica's disk has all that this one knows. So the
 * checks still hold once it has gone back, too. */
static bool others_hold_all(const struct target *target)
{
    const struct sim_agreement *agreement = &target->group->agreement;
    int old_disks = 1;
    bool do_hold = agreement->voted[agreement->applied + 1] == 0 &&
                   agreement->chosen[agreement->applied + 1] == 0;
    for (int i = 0; i < target->count - 1; i++) {
        const struct sim_node *node = target->nodes[i];
        bool counts = node->is_outdated || sim_node_is_admitted(node);
        old_disks += counts;
        do_hold &= !counts ||
                   (node->alive && smr_keeper_chosen(node->roles.acceptor) >= agreement->applied);
    }
    return do_hold && old_disks > target->count / 2;
}

static bool has_gone_back(const struct target *target)
{
    bool has = false;
    for (int i = 0; i < target->count; i++)
        has |= target->nodes[i]->dir.log.ops->marks(target->nodes[i]->dir.log.self).has_gone_back;
    return has;
}

void sim_repair_put_back_many(struct sim *sim)
{
    struct target target;
    struct sim_directory copies[SIM_REPLICAS_MAX];
    if (!draw_target(sim, &target))
        return;
    be_witnessed(sim);
    take_copies(sim, &target, copies);
    sim_serve_new_client(sim);
    be_witnessed(sim);
    int count = sim_chance(sim, 500) ? target.count - 1 : 2;
    bool is_at_once = sim_chance(sim, 600);
    target.group->keeps_its_data =
        is_at_once && count > target.count / 2 && !has_gone_back(&target);
    for (int i = 0; i < count; i++) {
        sim_copy_start_on(sim, target.nodes[i], &copies[i]);
        sim_pass(sim, is_at_once ? 0 : (wire_time)sim_below(sim, GAP_MAX));
    }
    sim_pass(sim, SETTLED_WITHIN);
    struct sim_node *last = target.nodes[target.count - 1];
    if (count == target.count - 1 && sim_chance(sim, 700) && others_hold_all(&target)) {
        sim->happenings->groups_put_back++;
        sim_copy_start_on(sim, last, &copies[target.count - 1]);
    } else {
        target.group->keeps_its_data = false;
        keep(sim, &target, last);
    }
    sim_converge(sim);
    target.group->keeps_its_data = false;
    for (int i = 0; i < target.count; i++)
        sim_directory_free(&copies[i]);
}

/* --- a wrong state that spreads --------------------------------------------------------------- */

/* Returns true if the first replicas could catch up from the next one's log after a crash. A short
 * log may be cut before anybody sees a difference. */
static bool can_follow(const struct target *target, int count)
{
    bool can = true;
    for (int i = 0; i < count; i++)
        can &= target->nodes[i]->dir.durable_chosen >= target->nodes[count]->dir.durable_cut;
    return can;
}

/* A replica forgets its disputes once it has given up its state, and may then cut a short log that
 * the kept one still needs. As the runbook says, the operator then keeps another replica, which
 * must have the right state by now. */
static void keep_first(struct sim *sim, const struct target *target)
{
    keep(sim, target, target->nodes[0]);
    if (!is_stranded(sim, target->nodes[0]))
        return;
    struct sim_node *last = target->nodes[target->count - 1];
    for (int i = 0; i < target->count; i++)
        target->nodes[i]->is_suspect |= is_stranded(sim, target->nodes[i]);
    last->is_suspect = false; /* the checks follow the group by its right replicas */
    keep(sim, target, last);
}

/* The first replicas stay right. The next one goes wrong, and the rest lose their states. Together
 * those are a majority. */
void sim_repair_spread_wrong_state(struct sim *sim)
{
    struct target target;
    if (!draw_target(sim, &target))
        return;
    int right = target.count / 2;
    struct sim_node *wrong = target.nodes[right];
    if (sim->workload.guarded > 0 && wrong->group != WIRE_GROUP_MANAGERS)
        return; /* its log time is wrong, so clients would see pairs outlive their TTLs */
    be_witnessed(sim);
    for (int i = 0; i < target.count; i++) {
        if (i != right)
            sim_node_crash(sim, target.nodes[i]);
    }
    sim_note(sim, "%-4s ******** applies altered batches from now on", wrong->name);
    wrong->diverges = wrong->is_suspect = true;
    /* A retired replica that still runs may copy the wrong state, and nobody repairs it. */
    for (int i = target.group->plan.seats; i < target.group->replica_count; i++)
        sim->nodes[target.group->first_node + i].is_suspect = true;
    for (int i = 0; i < right; i++)
        sim_node_start(sim, target.nodes[i]);
    sim_pass(sim, WITNESSED_WITHIN);
    if (wrong->group != WIRE_GROUP_MANAGERS) /* a new client may know only a manager that is down */
        sim_serve_new_client(sim);
    sim_health_ask(sim);
    sim_pass(sim, WITNESSED_WITHIN);
    bool are_down = sim_chance(sim, 600) && can_follow(&target, right);
    for (int i = 0; i < right && are_down; i++)
        sim_node_crash(sim, target.nodes[i]);
    for (int i = right + 1; i < target.count; i++) {
        target.nodes[i]->is_suspect = true;
        sim_copy_drop_state(sim, target.nodes[i]);
        sim_node_start(sim, target.nodes[i]);
    }
    sim_pass(sim, SETTLED_WITHIN);
    for (int i = 0; i < SLOTS_MISSED && are_down; i++) {
        sim_health_ask(sim);
        sim_pass(sim, 2 * WIRE_SECOND);
    }
    for (int i = 0; i < right && are_down; i++)
        sim_node_start(sim, target.nodes[i]);
    sim_health_ask(sim);
    sim_pass(sim, SETTLED_WITHIN);
    keep_first(sim, &target);
    sim_converge(sim);
    for (int i = 0; i < target.count; i++) {
        target.nodes[i]->diverges = target.nodes[i]->is_suspect = false;
        sim_check_applied(sim, target.nodes[i]);
    }
}
