#include "manager/errands.h"

/* All slots that one idle source has for that target. False: there is no such source. */
static bool find_due(const struct wire_shape *all, uint32_t target, struct wire_claim *claim)
{
    bool found = false;
    *claim = (struct wire_claim){.target = target};
    for (uint32_t slot = 0; slot < WIRE_HASH_SLOT_COUNT; slot++) {
        uint32_t owner = all->table.partitions[slot];
        if (all->goal.partitions[slot] != target || owner == target ||
            (found ? owner != claim->source : wire_shape_claim(all, owner) != NULL))
            continue;
        found = true;
        claim->source = owner;
        wire_slots_add(&claim->slots, slot);
    }
    return found;
}

static void begin_move(struct shape *shape, uint32_t target)
{
    struct wire_shape *all = &shape->all;
    struct wire_claim claim;
    if (wire_shape_claim(all, target) != NULL || !find_due(all, target, &claim))
        return;
    claim.id = ++shape->last_claim;
    all->claims = wire_realloc(all->claims, (all->claim_count + 1) * sizeof *all->claims);
    all->claims[all->claim_count++] = claim;
}

static void end_move(struct wire_shape *all, const struct wire_shape_call *call)
{
    struct wire_claim *claim = wire_shape_claim(all, call->partition);
    if (claim == NULL || claim->id != call->id)
        return;
    if (call->is_owned)
        wire_table_assign(&all->table, &claim->slots, claim->target);
    all->claim_count--;
    memmove(claim, claim + 1, (size_t)(all->claims + all->claim_count - claim) * sizeof *claim);
}

static void find_errand(const struct wire_shape *all, uint32_t partition,
                        struct wire_errand *errand)
{
    const struct wire_claim *claim = wire_shape_claim(all, partition);
    struct wire_claim due;
    struct wire_slots wanted;
    errand->has_tags = all->has_tags;
    errand->rate_mb = all->rate_mb;
    if (claim == NULL) {
        errand->is_due = find_due(all, partition, &due);
        return;
    }
    errand->claim = *claim;
    wire_table_slots(&all->goal, claim->target, &wanted);
    errand->is_wanted = wire_slots_cover(&wanted, &claim->slots);
}

enum wire_shape_verdict errands_run(struct shape *shape, const struct wire_shape_call *call,
                                    struct wire_errand *errand)
{
    struct wire_shape *all = &shape->all;
    *errand = (struct wire_errand){0};
    if (call->cluster != all->map.cluster || !wire_map_has(&all->map, call->partition, 0))
        return WIRE_SHAPE_STRANGER;
    if (call->generation < all->bygone[call->partition])
        return WIRE_SHAPE_STRANGER; /* it still runs, but its disk is out of date and must take nothing */
    if (call->op == WIRE_SHAPE_CLAIM)
        begin_move(shape, call->partition);
    if (call->op == WIRE_SHAPE_MOVED)
        end_move(all, call);
    find_errand(all, call->partition, errand);
    return WIRE_SHAPE_OK;
}
