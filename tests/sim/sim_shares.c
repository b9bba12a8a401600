/* What must hold of hash slots that move, judged after each command on the machines of sim_truth.c.
 *
 *   - A slot has one owner at most, and moves only to a group with the ordered number of voters.
 *   - An absent partition owns no slot, and no lock is held for it.
 *   - A partition without locks counts no memory for them.
 *   - A partition counts its foreign pairs exactly.
 *   - A target owns slots only after their source gave them, and a backup's point never has the one
 *     without the other, nor the gift without the last copy.
 *
 * sim_truth.c sees to it that a target takes over exactly the pairs that the source had. */
#include "tests/sim/sim_cluster.h"

#include <inttypes.h>
#include "server/store/kv_value.h"

static struct sim_hand_over *find_hand_over(struct sim *sim, uint64_t id)
{
    for (size_t i = 0; i < sim->hand_over_count; i++)
        if (sim->hand_overs[i].id == id)
            return &sim->hand_overs[i];
    sim_fail(sim, "a partition owns the slots of move %" PRIu64 ", which no source gave", id);
}

static void check_owners(const struct sim *sim, const struct sim_cluster_group *group)
{
    for (int i = 1; i < sim->group_count; i++) {
        struct wire_slots both = group->store->share.now.owned;
        wire_slots_keep(&both, &sim->groups[i].store->share.now.owned);
        if (i != group->index && wire_slots_count(&both) > 0)
            sim_fail(sim, "s%u and s%u own the same hash slots", group->group,
                     sim->groups[i].group);
    }
}

static void check_absent(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct kv_prepared *kept;
    if (group->stage == WIRE_STAGE_ABSENT &&
        (!group->store->share.owns_none || group->store->deals.kept_count > 0))
        sim_fail(sim, "s%u is absent, and has hash slots or locks", group->group);
    TAILQ_FOREACH(kept, &group->store->deals.kept, link)
    {
        int home = sim_group_find(sim, kept->deal.home, wire_deal_incarnation(kept->deal.number));
        if (sim->groups[home].stage == WIRE_STAGE_ABSENT)
            sim_fail(sim, "s%u holds a lock for s%u, which is absent", group->group,
                     kept->deal.home);
    }
}

void sim_shares_check_absent(const struct sim *sim)
{
    for (int i = 1; i < sim->group_count; i++)
        check_absent(sim, &sim->groups[i]);
}

/* A fault may strike the source or the target right after a step of a move. */
static void invite_fault(struct sim *sim, const struct sim_cluster_group *group,
                         const struct wire_share *share)
{
    unsigned chance = sim->admin.strikes / (share->phase != group->share.phase ? 2 : 20);
    if (!sim_operator_may_strike(
            sim, sim_chance(sim, 500) ? group : sim_group_newest(sim, share->other), chance, 1))
        return;
    sim->happenings->struck_after_give += share->phase == WIRE_PHASE_GAVE;
    sim->happenings->struck_after_own += share->phase == WIRE_PHASE_TOOK;
    sim->happenings->struck_amid_copy += share->phase == WIRE_PHASE_TAKES;
    sim->happenings->struck_amid_offer += share->phase == WIRE_PHASE_OFFERS;
}

static void check_foreign(struct sim *sim, struct sim_cluster_group *group)
{
    const struct kv_store *store = group->store;
    struct wire_tally found = {0};
    for (const struct kv_record *pair = kv_tree_seek(&store->active, span_of(NULL, 0), false);
         pair != NULL; pair = kv_tree_next(pair)) {
        if (kv_share_owns(&store->share, pair->key))
            continue;
        found.records++;
        found.bytes += pair->key.size + pair->value.size;
        found.expiring += kv_value_expiry(pair->value) != 0;
    }
    if (memcmp(&found, &store->share.now.foreign, sizeof found) != 0)
        sim_fail(sim, "s%u holds %" PRIu64 " foreign pairs, and counts %" PRIu64, group->group,
                 found.records, store->share.now.foreign.records);
}

static void note_phase(struct sim *sim, struct sim_cluster_group *group,
                       const struct wire_share *share, wire_slot slot)
{
    sim_note(sim, "s%-3u ******** move %" PRIu64 ": %s", group->group, share->id,
             wire_move_phase_text(share->phase));
    if (share->phase == WIRE_PHASE_GAVE) {
        const struct sim_cluster_group *target = sim_group_newest(sim, share->other);
        assert(sim->hand_over_count < SIM_HAND_OVERS_MAX);
        sim->hand_overs[sim->hand_over_count++] = (struct sim_hand_over){.id = share->id,
                                                                         .source = group->index,
                                                                         .target = target->index,
                                                                         .copied = target->copied,
                                                                         .given = slot};
    } else if (share->phase == WIRE_PHASE_TOOK) {
        find_hand_over(sim, share->id)->owned = slot;
        if (group->plan.electorate.voters != sim->shape.wished_replicas ||
            group->plan.electorate.before != 0)
            sim_fail(sim, "s%u takes hash slots without the ordered number of voters",
                     group->group);
        sim->happenings->moves++;
    } else if (share->phase == WIRE_PHASE_NONE) {
        sim->happenings->moves_broken_off++;
    }
    check_owners(sim, group);
}

void sim_shares_applied(struct sim *sim, struct sim_cluster_group *group,
                        const struct smr_moment *moment, struct span body)
{
    const struct kv_share *share = &group->store->share;
    struct wire_share *before = &group->share;
    enum wire_kv_op op = wire_kv_op_of(body);
    bool is_news = share->now.id != before->id || share->now.phase != before->phase;
    if (op == WIRE_KV_TRY || is_news)
        check_absent(sim, group);
    if (group->store->deals.kept_count == 0 && group->store->deals.kept_bytes != 0)
        sim_fail(sim, "s%u counts memory for locks, and holds none", group->group);
    if (share->now.foreign.records > 0 || before->foreign.records > 0 || is_news)
        check_foreign(sim, group);
    sim->happenings->calls_amid_holds += share->held_until_ms != 0 && !wire_kv_is_of_moves(op);
    if (!is_news && op != WIRE_KV_MOVE && op != WIRE_KV_COPY)
        return;
    if (share->now.copies > before->copies)
        group->copied = moment->slot;
    sim->happenings->move_rounds += share->now.round > before->round;
    sim->happenings->move_renewals +=
        share->now.bookmark.is_renewing > before->bookmark.is_renewing;
    if (is_news)
        note_phase(sim, group, &share->now, moment->slot);
    if (is_news || share->now.phase == WIRE_PHASE_OFFERS || share->now.phase == WIRE_PHASE_TAKES)
        invite_fault(sim, group, &share->now);
    *before = share->now;
}

bool sim_shares_are_settled(const struct sim *sim)
{
    for (int i = 1; i < sim->group_count; i++) {
        const struct kv_share *share = &sim->groups[i].store->share;
        struct wire_slots slots;
        if (!sim_group_is_in_use(&sim->groups[i]))
            continue; /* the others own all slots, and the managers give it no errand */
        wire_table_slots(&sim->shape.table, sim->groups[i].group, &slots);
        if (!wire_slots_equal(&slots, &share->now.owned) || share->is_purging ||
            share->now.phase == WIRE_PHASE_OFFERS || share->now.phase == WIRE_PHASE_TAKES)
            return false;
    }
    return true;
}

void sim_shares_check_point(const struct sim *sim, const wire_slot *point)
{
    for (size_t i = 0; i < sim->hand_over_count; i++) {
        const struct sim_hand_over *move = &sim->hand_overs[i];
        bool is_given = move->given <= point[move->source];
        if (is_given && move->copied > point[move->target])
            sim_fail(sim, "a backup lacks pairs of move %" PRIu64, move->id);
        if (!is_given && move->owned != 0 && move->owned <= point[move->target])
            sim_fail(sim, "a backup has two owners of the slots of move %" PRIu64, move->id);
    }
}
