#include "manager/errands.h"

#include "manager/electorates.h"
#include "manager/lifecycle.h"

/* Collects all slots that one idle source must give to the target. Returns false if there is no
 * such source. */
static bool find_due(const struct shape *shape, uint32_t target, struct wire_migration *move)
{
    const struct wire_shape *all = &shape->all;
    bool found = false;
    *move = (struct wire_migration){.target = target};
    if (!lifecycle_may_take(shape, target))
        return false;
    for (uint32_t slot = 0; slot < WIRE_HASH_SLOT_COUNT; slot++) {
        uint32_t owner = all->table.partitions[slot];
        if (all->goal.partitions[slot] != target || owner == target ||
            (found ? owner != move->source : wire_shape_claim(all, owner) != NULL))
            continue;
        found = true;
        move->source = owner;
        wire_slots_add(&move->slots, slot);
    }
    return found;
}

static void begin_move(struct shape *shape, uint32_t target)
{
    struct wire_shape *all = &shape->all;
    struct wire_migration move;
    if (wire_shape_claim(all, target) != NULL || !find_due(shape, target, &move))
        return;
    move.id = ++shape->last_claim;
    all->claims = wire_realloc(all->claims, (all->claim_count + 1) * sizeof *all->claims);
    all->claims[all->claim_count++] = move;
}

static void end_move(struct wire_shape *all, const struct wire_shape_call *call)
{
    struct wire_migration *move = wire_shape_claim(all, call->partition);
    if (move == NULL || move->id != call->id)
        return;
    if (call->is_owned)
        wire_table_assign(&all->table, &move->slots, move->target);
    all->claim_count--;
    memmove(move, move + 1, (size_t)(all->claims + all->claim_count - move) * sizeof *move);
}

static void find_errand(const struct shape *shape, uint32_t partition, struct wire_errand *errand)
{
    const struct wire_shape *all = &shape->all;
    const struct wire_migration *move = wire_shape_claim(all, partition);
    struct wire_migration due;
    struct wire_slots wanted;
    errand->has_tags = all->has_tags;
    errand->rate_mb = all->rate_mb;
    if (move == NULL) {
        errand->is_due = find_due(shape, partition, &due);
        return;
    }
    errand->migration = *move;
    wire_table_slots(&all->goal, move->target, &wanted);
    errand->is_wanted = wire_slots_cover(&wanted, &move->slots);
}

enum wire_shape_verdict errands_run(struct shape *shape, const struct chains *chains,
                                    const struct wire_shape_call *call, struct wire_errand *errand)
{
    struct wire_shape *all = &shape->all;
    *errand = (struct wire_errand){0};
    if (call->cluster != all->map.cluster || !wire_map_has(&all->map, call->partition, 0))
        return WIRE_SHAPE_STRANGER;
    if (call->generation < all->bygone[call->partition])
        return WIRE_SHAPE_STRANGER; /* a server of an earlier incarnation must take no slots */
    bool is_staffed = call->partition >= chains->count ||
                      electorates_chain_has(&chains->chains[call->partition], all->wished_replicas);
    if (call->op == WIRE_SHAPE_CLAIM)
        begin_move(shape, call->partition);
    if (call->op == WIRE_SHAPE_MOVED)
        end_move(all, call);
    if (call->op == WIRE_SHAPE_FENCED)
        lifecycle_take_fences(shape, call->partition, is_staffed, &call->fences);
    if (call->op != WIRE_SHAPE_ERRAND)
        lifecycle_advance(shape);
    find_errand(shape, call->partition, errand);
    lifecycle_fill_errand(shape, call->partition, is_staffed, errand);
    return WIRE_SHAPE_OK;
}
