#include "manager/lifecycle.h"

#include <stdio.h>

#include "wire/base/figures.h"

/* Partitions that ever existed. */
static uint32_t count_known(const struct shape *shape)
{
    return wire_map_partition_count(&shape->all.map);
}

static enum wire_stage stage_of(const struct shape *shape, uint32_t partition)
{
    return (enum wire_stage)shape->all.lifecycles[partition].stage;
}

static bool may_hold_locks(enum wire_stage stage)
{
    return stage == WIRE_STAGE_SERVING || stage == WIRE_STAGE_DRAINING;
}

static bool has_ended(enum wire_stage stage)
{
    return stage == WIRE_STAGE_RETIRING || stage == WIRE_STAGE_ABSENT;
}

/* The stage of a partition that has served and is not absent. in_use: as shape_partitions. */
static enum wire_stage stage_by_slots(const struct shape *shape, uint32_t partition,
                                      uint32_t in_use)
{
    if (partition >= in_use)
        return WIRE_STAGE_RETIRING;
    return partition < shape->all.wished_partitions ? WIRE_STAGE_SERVING : WIRE_STAGE_DRAINING;
}

/* --- stages ----------------------------------------------------------------------------------- */

static void become(struct shape *shape, uint32_t partition, enum wire_stage next)
{
    static const unsigned allowed[WIRE_STAGE_COUNT] = {
        [WIRE_STAGE_UNUSED] = 1U << WIRE_STAGE_STARTING,
        [WIRE_STAGE_STARTING] = 1U << WIRE_STAGE_SERVING | 1U << WIRE_STAGE_RETIRING,
        [WIRE_STAGE_SERVING] = 1U << WIRE_STAGE_DRAINING | 1U << WIRE_STAGE_RETIRING,
        [WIRE_STAGE_DRAINING] = 1U << WIRE_STAGE_SERVING | 1U << WIRE_STAGE_RETIRING,
        [WIRE_STAGE_RETIRING] = 1U << WIRE_STAGE_ABSENT,
        [WIRE_STAGE_ABSENT] = 1U << WIRE_STAGE_STARTING,
    };
    enum wire_stage now = stage_of(shape, partition);
    assert(now == next || (allowed[now] >> next & 1) != 0);
    shape->all.lifecycles[partition].stage = (uint8_t)next;
    if (next == WIRE_STAGE_RETIRING && now != next)
        memset(&shape->awaited[partition], 0xff, sizeof shape->awaited[partition]);
}

/* A partition that starts later logs the fence before it serves, so it is not awaited. */
static void go_on_retiring(struct shape *shape, uint32_t partition)
{
    struct wire_partitions left = {0};
    bool waits = false;
    shape->all.lifecycles[partition].awaited = 0;
    for (uint32_t i = count_known(shape); i-- > 0;) {
        if (!wire_partitions_has(&shape->awaited[partition], i) ||
            !may_hold_locks(stage_of(shape, i)))
            continue;
        wire_partitions_add(&left, i);
        shape->all.lifecycles[partition].awaited = (uint8_t)i;
        waits = true;
    }
    shape->awaited[partition] = left;
    if (!waits)
        become(shape, partition, WIRE_STAGE_ABSENT);
}

void lifecycle_advance(struct shape *shape)
{
    if (!shape->all.has_lifecycles)
        return;
    uint32_t in_use = shape_partitions(shape);
    for (uint32_t i = 0; i < count_known(shape); i++) {
        enum wire_stage stage = stage_of(shape, i);
        assert(i >= in_use || !has_ended(stage));
        if (may_hold_locks(stage) || (stage == WIRE_STAGE_STARTING && i >= in_use))
            become(shape, i, stage_by_slots(shape, i, in_use));
    }
    for (uint32_t i = in_use; i < count_known(shape); i++) {
        if (stage_of(shape, i) == WIRE_STAGE_RETIRING)
            go_on_retiring(shape, i);
    }
}

bool lifecycle_is_sound(const struct shape *shape)
{
    uint32_t in_use = shape_partitions(shape);
    uint32_t known = count_known(shape);
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        enum wire_stage stage = stage_of(shape, i);
        if ((i < known) != (stage != WIRE_STAGE_UNUSED) ||
            (i < known && has_ended(stage) != (i >= in_use)))
            return false;
    }
    return true;
}

void lifecycle_adopt(struct shape *shape)
{
    if (shape->all.has_lifecycles)
        return;
    shape->all.has_lifecycles = true;
    for (uint32_t i = 0; i < count_known(shape); i++)
        shape->all.lifecycles[i].stage = WIRE_STAGE_SERVING;
    lifecycle_advance(shape);
}

static struct wire_lifecycle as_shown(const struct shape *shape, uint32_t partition,
                                      uint32_t in_use)
{
    const struct wire_lifecycle derived = {.stage = stage_by_slots(shape, partition, in_use)};
    return shape->all.has_lifecycles ? shape->all.lifecycles[partition] : derived;
}

void lifecycle_show(const struct shape *shape, struct wire_shape *shown)
{
    uint32_t in_use = shape_partitions(shape);
    for (uint32_t i = 0; i < count_known(shape); i++)
        shown->lifecycles[i] = as_shown(shape, i, in_use);
    shown->has_lifecycles = true;
}

void lifecycle_figures(const struct shape *shape, struct wire_writer *out)
{
    uint32_t in_use = shape_partitions(shape);
    for (uint32_t i = 0; shape->all.orders > 0 && i < count_known(shape); i++) {
        char prefix[32];
        char name[48];
        const struct wire_lifecycle shown = as_shown(shape, i, in_use);
        snprintf(prefix, sizeof prefix, "lifecycle.s%u", (unsigned)i);
        snprintf(name, sizeof name, "%s.stage", prefix);
        wire_figure_text(out, name, wire_stage_text((enum wire_stage)shown.stage));
        wire_figure_number_of(out, prefix, "incarnation", shown.incarnation);
        if (stage_of(shape, i) == WIRE_STAGE_RETIRING)
            wire_figure_number_of(out, prefix, "awaited", shown.awaited);
    }
}

struct wire_shape_answer lifecycle_judge_growth(const struct shape *shape, uint32_t partitions)
{
    for (uint32_t i = shape_partitions(shape); i < partitions; i++) {
        if (stage_of(shape, i) == WIRE_STAGE_RETIRING)
            return (struct wire_shape_answer){.verdict = WIRE_SHAPE_UNDER_WAY, .group = i};
        if (shape->all.lifecycles[i].incarnation == WIRE_INCARNATION_MAX)
            return (struct wire_shape_answer){.verdict = WIRE_SHAPE_ILLEGAL, .group = i};
    }
    return (struct wire_shape_answer){.verdict = WIRE_SHAPE_OK};
}

void lifecycle_start(struct shape *shape, uint32_t partition)
{
    become(shape, partition, WIRE_STAGE_STARTING);
    shape->all.lifecycles[partition].incarnation++;
}

/* --- fences ----------------------------------------------------------------------------------- */

static struct wire_fences wanted_fences(const struct shape *shape)
{
    struct wire_fences fences = {0};
    for (uint32_t i = 0; i < count_known(shape); i++)
        fences.below[i] = shape->all.lifecycles[i].incarnation + has_ended(stage_of(shape, i));
    return fences;
}

static bool has_ordered_voters(const struct shape *shape, uint32_t partition)
{
    struct wire_plan plan = shape_plan(shape, partition);
    return plan.electorate.before == 0 && plan.electorate.voters == shape->all.wished_replicas;
}

bool lifecycle_may_take(const struct shape *shape, uint32_t partition)
{
    return !shape->all.has_lifecycles || (stage_of(shape, partition) == WIRE_STAGE_SERVING &&
                                          has_ordered_voters(shape, partition));
}

static bool may_serve(const struct shape *shape, uint32_t partition, bool is_staffed)
{
    return stage_of(shape, partition) == WIRE_STAGE_STARTING && is_staffed &&
           has_ordered_voters(shape, partition);
}

/* Managers that log no stages yet ask for a report, because that command makes them begin. */
static bool is_awaited(const struct shape *shape, uint32_t partition)
{
    for (uint32_t i = shape_partitions(shape); i < count_known(shape); i++) {
        if (!shape->all.has_lifecycles || wire_partitions_has(&shape->awaited[i], partition))
            return true;
    }
    return false;
}

static struct wire_partitions empty_partitions(const struct shape *shape)
{
    struct wire_partitions owners = {0};
    struct wire_partitions empty = {0};
    for (uint32_t slot = 0; slot < WIRE_HASH_SLOT_COUNT; slot++)
        wire_partitions_add(&owners, shape->all.table.partitions[slot]);
    for (uint32_t i = 0; i < count_known(shape); i++) {
        if (!wire_partitions_has(&owners, i) && wire_shape_claim(&shape->all, i) == NULL)
            wire_partitions_add(&empty, i);
    }
    return empty;
}

void lifecycle_fill_errand(const struct shape *shape, uint32_t partition, bool is_staffed,
                           struct wire_errand *errand)
{
    errand->empty = empty_partitions(shape);
    errand->must_fence = may_serve(shape, partition, is_staffed) || is_awaited(shape, partition);
    errand->fences = wanted_fences(shape);
}

void lifecycle_take_fences(struct shape *shape, uint32_t partition, bool is_staffed,
                           const struct wire_fences *fences)
{
    const struct wire_fences wanted = wanted_fences(shape);
    assert(shape->all.has_lifecycles);
    for (uint32_t i = 0; i < count_known(shape); i++) {
        if (fences->below[i] >= wanted.below[i])
            wire_partitions_remove(&shape->awaited[i], partition);
    }
    if (may_serve(shape, partition, is_staffed) && wire_fences_cover(fences, &wanted))
        become(shape, partition, WIRE_STAGE_SERVING);
}

/* --- checkpoints ------------------------------------------------------------------------------ */

void lifecycle_encode(const struct shape *shape, struct wire_writer *out)
{
    for (uint32_t i = 0; i < count_known(shape); i++) {
        if (stage_of(shape, i) == WIRE_STAGE_RETIRING)
            wire_partitions_write(&shape->awaited[i], out);
    }
}

void lifecycle_decode(struct shape *shape, struct wire_reader *in)
{
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        if (stage_of(shape, i) == WIRE_STAGE_RETIRING)
            shape->awaited[i] = wire_partitions_read(in);
    }
    in->bad |= !lifecycle_is_sound(shape);
}
