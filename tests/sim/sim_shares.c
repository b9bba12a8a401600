/* What must hold of hash slots that move, judged after each command on the machines of sim_truth.c.
 *
 *   - A slot has one owner at most.
 *   - A partition counts its foreign pairs exactly.
 *   - A target owns slots only after their source gave them, and a backup's point never has the one
 *     without the other, nor the gift without the last copy.
 *
 * sim_truth.c sees to it that a target takes over exactly the pairs that the source had. */
#include "tests/sim/sim_move.h"

#include <inttypes.h>
#include "server/store/kv_value.h"

static struct sim_hand_over *find_hand_over(struct sim *sim, uint64_t id)
{
    for (size_t i = 0; i < sim->moves->hand_over_count; i++)
        if (sim->moves->hand_overs[i].id == id)
            return &sim->moves->hand_overs[i];
    sim_fail(sim, "a partition owns the slots of move %" PRIu64 ", which no source gave", id);
}

static void check_owners(struct sim *sim, uint32_t partition)
{
    const struct sim_moves *self = sim->moves;
    for (uint32_t other = 0; other < SIM_PARTITIONS_MAX && self->stores[other] != NULL; other++) {
        struct wire_slots both = self->stores[partition]->share.now.owned;
        wire_slots_keep(&both, &self->stores[other]->share.now.owned);
        if (other != partition && wire_slots_count(&both) > 0)
            sim_fail(sim, "s%u and s%u own the same hash slots", partition, other);
    }
}

static void check_foreign(struct sim *sim, uint32_t partition)
{
    const struct kv_store *store = sim->moves->stores[partition];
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
        sim_fail(sim, "s%u holds %" PRIu64 " foreign pairs, and counts %" PRIu64, partition,
                 found.records, store->share.now.foreign.records);
}

static void note_phase(struct sim *sim, uint32_t partition, const struct wire_share *share,
                       wire_slot slot)
{
    struct sim_moves *self = sim->moves;
    sim_note(sim, "s%-3u ******** move %" PRIu64 ": %s", partition, share->id,
             wire_move_phase_text(share->phase));
    if (share->phase == WIRE_PHASE_GAVE) {
        assert(self->hand_over_count < SIM_HAND_OVERS_MAX);
        self->hand_overs[self->hand_over_count++] =
            (struct sim_hand_over){.id = share->id,
                                   .source = partition,
                                   .target = share->other,
                                   .copied = self->copied[share->other],
                                   .given = slot};
    } else if (share->phase == WIRE_PHASE_TOOK) {
        find_hand_over(sim, share->id)->owned = slot;
        sim->happenings->moves++;
    } else if (share->phase == WIRE_PHASE_NONE) {
        sim->happenings->moves_broken_off++;
    }
    check_owners(sim, partition);
}

void sim_shares_applied(struct sim *sim, uint32_t partition, const struct smr_moment *moment,
                        struct span body)
{
    struct sim_moves *self = sim->moves;
    const struct kv_share *share = &self->stores[partition]->share;
    struct wire_share *before = &self->shares[partition];
    enum wire_kv_op op = wire_kv_op_of(body);
    bool is_news = share->now.id != before->id || share->now.phase != before->phase;
    if (op == WIRE_KV_TRY)
        sim_lifecycle_check_locks(sim, partition);
    if (share->now.foreign.records > 0 || before->foreign.records > 0 || is_news)
        check_foreign(sim, partition);
    sim->happenings->calls_amid_holds += share->held_until_ms != 0 && !wire_kv_is_of_moves(op);
    if (!is_news && op != WIRE_KV_MOVE && op != WIRE_KV_COPY)
        return;
    if (share->now.copies > before->copies)
        self->copied[partition] = moment->slot;
    sim->happenings->move_rounds += share->now.round > before->round;
    sim->happenings->move_renewals +=
        share->now.bookmark.is_renewing > before->bookmark.is_renewing;
    if (is_news)
        note_phase(sim, partition, &share->now, moment->slot);
    if (is_news || share->now.phase == WIRE_PHASE_OFFERS || share->now.phase == WIRE_PHASE_TAKES)
        sim_moves_step(sim, partition, &share->now);
    *before = share->now;
}

bool sim_shares_are_settled(const struct sim *sim, const struct wire_table *table)
{
    for (uint32_t i = 0; i < SIM_PARTITIONS_MAX && sim->moves->stores[i] != NULL; i++) {
        const struct kv_share *share = &sim->moves->stores[i]->share;
        struct wire_slots slots;
        wire_table_slots(table, i, &slots);
        /* The managers give no errand to a partition that is not in use. */
        bool is_idle = wire_slots_count(&slots) == 0;
        if (!wire_slots_equal(&slots, &share->now.owned) ||
            (!is_idle && (share->is_purging || share->now.phase == WIRE_PHASE_OFFERS ||
                          share->now.phase == WIRE_PHASE_TAKES)))
            return false;
    }
    return true;
}

void sim_shares_check_point(const struct sim *sim, const wire_slot *point)
{
    for (size_t i = 0; sim->moves != NULL && i < sim->moves->hand_over_count; i++) {
        const struct sim_hand_over *move = &sim->moves->hand_overs[i];
        bool is_given = move->given <= point[1 + move->source];
        if (is_given && move->copied > point[1 + move->target])
            sim_fail(sim, "a backup lacks pairs of move %" PRIu64, move->id);
        if (!is_given && move->owned != 0 && move->owned <= point[1 + move->target])
            sim_fail(sim, "a backup has two owners of the slots of move %" PRIu64, move->id);
    }
}
