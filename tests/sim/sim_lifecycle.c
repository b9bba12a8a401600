/* The life cycle of partitions (wire/kv/lifecycle.h) in lives whose operator changes their number.
 *
 * In half of these lives the managers log stages. A partition that they call absent is cut off from
 * the other partitions for good, as if its servers were stopped. No partition may hold a lock for it
 * then. The simulator has one log for each partition, so there the operator never orders a partition
 * back. In the other half the managers lack the feature, and an emptied partition returns as it is.
 */
#include "tests/sim/sim_move.h"

#include "wire/log/feature.h"

static struct smr_traits (*real_describe)(struct span body); /* of the managers' machine */

static struct smr_traits describe_without_lifecycles(struct span body)
{
    struct smr_traits traits = real_describe(body);
    if (wire_shape_op_of(body) == WIRE_SHAPE_RESHAPE)
        traits.needs &= ~(uint64_t)WIRE_FEATURE_LIFE_CYCLE;
    return traits;
}

void sim_lifecycle_fit_managers(const struct sim *sim, struct smr_machine *machine)
{
    static struct smr_machine_ops older;
    if (sim->moves == NULL || sim->moves->has_lifecycles)
        return;
    older = *machine->ops;
    real_describe = older.describe;
    older.features &= ~(uint64_t)WIRE_FEATURE_LIFE_CYCLE;
    older.describe = describe_without_lifecycles;
    machine->ops = &older;
}

wire_incarnation sim_incarnation(const struct sim *sim, uint32_t group)
{
    return sim->moves != NULL && sim->moves->has_lifecycles && group != WIRE_GROUP_MANAGERS &&
           group >= sim->moves->founded;
}

bool sim_is_stopped(const struct sim *sim, uint32_t group)
{
    return sim->moves != NULL && group < SIM_PARTITIONS_MAX && sim->moves->is_stopped[group];
}

bool sim_lifecycle_cuts(const struct sim *sim, int from, int to)
{
    if (sim->moves == NULL || from >= sim->node_count || to >= sim->node_count)
        return false;
    uint32_t one = sim->nodes[from].group;
    uint32_t other = sim->nodes[to].group;
    return one != other && one != WIRE_GROUP_MANAGERS && other != WIRE_GROUP_MANAGERS &&
           (sim_is_stopped(sim, one) || sim_is_stopped(sim, other));
}

void sim_lifecycle_check_locks(const struct sim *sim, uint32_t partition)
{
    const struct kv_prepared *kept;
    TAILQ_FOREACH(kept, &sim->moves->stores[partition]->deals.kept, link)
    {
        if (sim_is_stopped(sim, kept->deal.home))
            sim_fail(sim, "s%u holds a lock for s%u, which is absent", partition, kept->deal.home);
    }
}

bool sim_lifecycle_look(struct sim *sim, const struct wire_shape *shape)
{
    struct sim_moves *self = sim->moves;
    bool is_settled = true;
    for (uint32_t i = 0; self->has_lifecycles && i < SIM_PARTITIONS_MAX; i++) {
        enum wire_stage stage = (enum wire_stage)shape->lifecycles[i].stage;
        is_settled = is_settled && stage != WIRE_STAGE_RETIRING;
        if (stage != WIRE_STAGE_ABSENT || self->is_stopped[i])
            continue;
        sim_note(sim, "---- ******** s%u is absent, and the operator stops it", i);
        self->is_stopped[i] = true;
        sim->happenings->partitions_retired++;
        for (uint32_t other = 0; other < SIM_PARTITIONS_MAX && self->stores[other] != NULL; other++)
            sim_lifecycle_check_locks(sim, other);
    }
    return is_settled;
}
