/* All other checks stay on. So the operator accepts a loss only if the other replicas hold each
 * chosen slot, and otherwise finds the old disk again. Either way the change must end. */
#include "tests/sim/sim_only_voter.h"

#include "smr/keeper/keeper.h"
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_repair.h"
#include "tools/monitor/trouble.h"
#include "wire/log/batch.h"

#define WITHIN (120 * WIRE_SECOND)    /* of each step that must come */
#define REFUSED_FOR (5 * WIRE_SECOND) /* a new disk that must not register tries for so long */

enum { CALLS = 30 }; /* of a client, during the change */

static bool can_change(const struct sim *sim)
{
    bool can = sim->admin.changes_replicas && !sim->chain && sim_only_fault == NULL;
    for (int i = 0; i < sim->node_count; i++) {
        const struct sim_node *node = &sim->nodes[i];
        can &= !node->old && !node->is_back && !node->dir.damaged && !node->dir.base_damaged;
    }
    return can;
}

static void await_order(struct sim *sim)
{
    for (wire_time until = sim->now + WITHIN; sim_operator_awaits(sim) != NULL;) {
        if (sim->now > until)
            sim_fail(sim, "%s, long after the only voter's change", sim_operator_awaits(sim));
        sim_pass(sim, 100 * WIRE_MS);
    }
}

static void begin_change(struct sim *sim, const struct sim_cluster_group *group)
{
    sim->admin.replicas = sim->admin.replicas == 1 ? sim->admin.replicas_max : 1;
    for (wire_time until = sim->now + WITHIN; group->plan.electorate.before == 0;) {
        if (sim->now > until)
            sim_fail(sim, "the change from or to one replica does not begin");
        sim_pass(sim, 1);
    }
}

/* Runs up to a random event of the change. */
static void enter_change(struct sim *sim, const struct sim_cluster_group *group)
{
    begin_change(sim, group);
    sim->clients[0].calls_left = CALLS;
    sim_client_replace(sim, &sim->clients[0], true);
    uint64_t events = sim_below(sim, UINT64_C(4) << sim_below(sim, 10));
    for (; events > 0 && group->plan.electorate.before != 0; events--)
        sim_pass(sim, 1);
}

/* Counts the other voters of the old electorate that have promised a ballot of the new one. */
static int count_promises(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct wire_electorate *electorate = &group->plan.electorate;
    int count = 0;
    for (int i = 1; i < electorate->before; i++) {
        uint64_t round = sim->nodes[group->first_node + i].dir.durable_promise.round;
        count += wire_electorate_of_round(round) >= electorate->number;
    }
    return count;
}

static bool must_heal_itself(const struct sim *sim, const struct sim_cluster_group *group)
{
    return group->plan.electorate.before > 1 && count_promises(sim, group) == 0;
}

/* Returns true if the group shrinks, and the others have promised enough to elect replica 0. */
static bool could_be_elected(const struct sim *sim, const struct sim_cluster_group *group)
{
    int before = group->plan.electorate.before;
    return before > 1 && 1 + count_promises(sim, group) > before / 2;
}

/* Returns true if for each chosen slot another replica knows that, or half of them hold it. */
static bool others_hold_all(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct sim_agreement *agreement = &group->agreement;
    const struct sim_node *nodes = &sim->nodes[group->first_node];
    int seats = wire_electorate_seats(&group->plan.electorate);
    wire_slot known = 0;
    for (int i = 1; i < seats; i++) {
        if (nodes[i].alive && smr_keeper_chosen(nodes[i].roles.acceptor) > known)
            known = smr_keeper_chosen(nodes[i].roles.acceptor);
    }
    for (wire_slot slot = known + 1; slot < SIM_SLOTS_MAX; slot++) {
        uint64_t value =
            agreement->chosen[slot] != 0 ? agreement->chosen[slot] : agreement->voted[slot];
        int holders = 0;
        for (int i = 1; i < seats && value != 0; i++) {
            struct smr_log_entry entry = {0};
            holders += nodes[i].dir.log.ops->read(nodes[i].dir.log.self, slot, &entry) == WIRE_OK &&
                       wire_batch_checksum(buf_span(entry.batch)) == value;
            buf_unref(&entry.batch);
        }
        if (value != 0 && holders < seats / 2)
            return false;
    }
    return true;
}

/* The operator starts it again at its next look. */
static void stop(struct sim *sim, struct sim_node *node, const char *why)
{
    sim_machine_switch_off(sim, node, why);
    node->start_at = sim->now;
}

/* The new disk has registered, but the old one cannot ask the managers. */
static void start_old_disk(struct sim *sim, struct sim_node *node, const struct sim_directory *old)
{
    stop(sim, node, "makes way for its old disk");
    sim_directory_free(&node->kept);
    node->kept = sim_copy_of(old);
    sim_disk_exchange(sim, node);
    for (int i = 0; i < sim->groups[0].replica_count; i++)
        sim->cut[node->index][i] = true;
    node->rests = false;
    sim_node_start(sim, node);
}

static void stop_old_disk(struct sim *sim, struct sim_node *node)
{
    for (int i = 0; i < sim->groups[0].replica_count; i++)
        sim->cut[node->index][i] = false;
    stop(sim, node, "goes back to its new disk");
}

static void bring_back(struct sim *sim, struct sim_node *node, const struct sim_directory *old)
{
    sim_pass(sim, (wire_time)sim_below(sim, 2 * WIRE_SECOND));
    if (sim->groups[node->group_index].plan.electorate.before <= 1)
        return; /* it might serve alone, as any copy of a lone replica may */
    start_old_disk(sim, node, old);
    sim_pass(sim, 4 * WIRE_SECOND);
    stop_old_disk(sim, node);
}

static void help(struct sim *sim, struct sim_node *node, const struct sim_directory *old)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    const char *trouble = sim_health_trouble(sim);
    bool is_changing = group->plan.electorate.before != 0;
    if (is_changing && (trouble == NULL || strstr(trouble, "its change needs") == NULL))
        sim_fail(sim, "status does not name the only voter: %s", trouble == NULL ? "" : trouble);
    node->accepts_loss = is_changing && others_hold_all(sim, group) && sim_chance(sim, 800);
    stop(sim, node, node->accepts_loss ? "gets --accept_data_loss" : "gets its lost disk back");
    if (node->accepts_loss)
        return;
    sim_directory_free(&node->dir);
    node->dir = sim_copy_of(old);
}

static bool asks_for_consent(struct sim *sim)
{
    struct picture *status = sim_health_picture(sim);
    bool names_change = false;
    bool names_flag = false;
    for (size_t i = 0; i < status->trouble_count; i++) {
        names_change |= strstr(status->troubles[i].text, "alone may hold the newest") != NULL;
        names_flag |= strstr(status->troubles[i].text, "waits for --accept_data_loss") != NULL;
    }
    picture_free(&status);
    return names_change && names_flag;
}

/* The others may have promised the old disk enough before they recorded the new one. No replica that
 * is left knows whether it has then chosen slots alone, so the new disk rightly waits for the
 * operator, and `status` must say so. Returns false if writes are lost. */
static bool help_after_return(struct sim *sim, struct sim_node *node)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    if (!node->is_back)
        return true;
    for (wire_time until = sim->now + WITHIN; !asks_for_consent(sim);) {
        if (group->plan.electorate.before == 0 || (!node->is_back && sim_node_is_admitted(node)))
            return true;
        if (sim->now > until)
            sim_fail(sim, "the new disk of %s does not vote, and status names no way out",
                     node->name);
        sim_pass(sim, 100 * WIRE_MS);
    }
    if (!could_be_elected(sim, group))
        sim_fail(sim, "%s asks to accept a loss that its peers rule out", node->name);
    node->accepts_loss = others_hold_all(sim, group);
    if (node->accepts_loss)
        stop(sim, node, "gets --accept_data_loss");
    return node->accepts_loss;
}

static bool end_change(struct sim *sim, struct sim_node *node)
{
    if (!help_after_return(sim, node))
        return false;
    await_order(sim);
    node->accepts_loss = false;
    sim_serve_new_client(sim);
    sim_converge(sim);
    return true;
}

/* Returns a copy of the lost disk, once the new one has registered or has tried for long enough. */
static struct sim_directory lose_disk(struct sim *sim, struct sim_node *node, wire_time look_every)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    stop(sim, node, "crashes amid a change from or to one replica");
    struct sim_directory old = sim_copy_of(&node->dir);
    sim_wipe(sim, node, false);
    for (wire_time since = sim->now; birth_equal(node->registered, old.identity.birth);) {
        bool may_wait =
            wire_electorate_keepers(&group->plan.electorate) == 1 && !must_heal_itself(sim, group);
        if (sim->now > since + WITHIN)
            sim_fail(sim, "the new disk of %s does not register", node->name);
        if (may_wait && sim->now > since + REFUSED_FOR)
            break;
        sim_pass(sim, look_every);
    }
    return old;
}

bool sim_only_voter_lose_disk(struct sim *sim)
{
    if (!can_change(sim) || !sim_draws(sim, "only voter loses its disk", 600))
        return true;
    const struct sim_cluster_group *group = sim_group_newest(sim, 0);
    struct sim_node *node = &sim->nodes[group->first_node];
    enter_change(sim, group);
    struct sim_directory old = lose_disk(sim, node, 10 * WIRE_MS);
    if (birth_equal(node->registered, old.identity.birth))
        help(sim, node, &old);
    else if (sim_chance(sim, 400))
        bring_back(sim, node, &old);
    sim_directory_free(&old);
    return end_change(sim, node);
}

bool sim_only_voter_miss_promises(struct sim *sim)
{
    const struct sim_cluster_group *group = sim_group_newest(sim, 0);
    struct sim_node *node = &sim->nodes[group->first_node];
    begin_change(sim, group);
    struct sim_directory old = lose_disk(sim, node, 1);
    start_old_disk(sim, node, &old);
    sim_directory_free(&old);
    for (wire_time until = sim->now + WITHIN; !could_be_elected(sim, group); sim_pass(sim, 1)) {
        if (sim->now > until)
            sim_fail(sim, "the old disk of %s gets no promises", node->name);
    }
    if (wire_electorate_of_round(node->elected.round) == group->plan.electorate.number)
        sim_fail(sim, "%s is elected, which the scene must prevent", node->name);
    stop_old_disk(sim, node);
    if (!end_change(sim, node))
        sim_fail(sim, "the others lack a write, although %s has not led", node->name);
    return true;
}
