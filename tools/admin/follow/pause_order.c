#include "tools/admin/follow/pause_order.h"

enum {
    LIMIT_MS_MAX = WIRE_PAUSE_MS - 100,
    LIMIT_MARGIN = 4, /* a limit allows for answers that take so many times as long */
};

static uint64_t smaller(uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

static uint64_t larger(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

/* Returns those partitions that answer within most_ms. */
static struct pause_step step_within(const struct wire_partitions *left, const uint64_t *answer_ms,
                                     uint64_t most_ms)
{
    struct pause_step step = {0};
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        if (wire_partitions_has(left, i) && answer_ms[i] <= most_ms) {
            wire_partitions_add(&step.partitions, i);
            step.answer_ms = larger(step.answer_ms, answer_ms[i]);
        }
    }
    return step;
}

/* Returns the fastest partition, and those that are not much slower. */
static struct pause_step fastest_step(const struct wire_partitions *left, const uint64_t *answer_ms)
{
    uint64_t least_ms = UINT64_MAX;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        least_ms = wire_partitions_has(left, i) ? smaller(least_ms, answer_ms[i]) : least_ms;
    return step_within(left, answer_ms, least_ms + larger(PAUSE_ORDER_ALIKE_MS, least_ms / 2));
}

/* The slowest partition's pause lasts through all steps. If those would outlast it, the slow
 * partitions share one step. */
void pause_order_plan(struct pause_order *self, const struct wire_partitions *partitions,
                      const uint64_t answer_ms[WIRE_PARTITION_COUNT_MAX])
{
    struct wire_partitions left = *partitions;
    uint64_t total_ms = 0;
    for (self->count = 0; wire_partitions_count(&left) > 0; self->count++) {
        const struct pause_step rest = step_within(&left, answer_ms, UINT64_MAX);
        struct pause_step step = fastest_step(&left, answer_ms);
        if (self->count > 0 && total_ms + step.answer_ms + rest.answer_ms > LIMIT_MS_MAX)
            step = rest;
        total_ms += step.answer_ms;
        step.limit_ms =
            smaller(larger(LIMIT_MARGIN * total_ms, PAUSE_ORDER_LIMIT_MS_MIN), LIMIT_MS_MAX);
        self->steps[self->count] = step;
        for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
            if (wire_partitions_has(&step.partitions, i))
                wire_partitions_remove(&left, i);
        }
    }
}
