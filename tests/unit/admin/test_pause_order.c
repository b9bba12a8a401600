/* The order in which a moment pauses the partitions, and their limits. */
#include "tests/unit/support/test.h"
#include "tools/admin/follow/pause_order.h"
#include "wire/base/random.h"

static struct pause_order order;

static void plan(const uint64_t *answer_ms, uint32_t count)
{
    struct wire_partitions all = {0};
    for (uint32_t i = 0; i < count; i++)
        wire_partitions_add(&all, i);
    pause_order_plan(&order, &all, answer_ms);
}

#define PLAN(...)                                                                                  \
    plan((uint64_t[WIRE_PARTITION_COUNT_MAX]){__VA_ARGS__},                                        \
         sizeof(uint64_t[]){__VA_ARGS__} / sizeof(uint64_t))

/* Returns its only step. */
static size_t step_of(uint32_t partition)
{
    size_t found = 0, count = 0;
    for (size_t i = 0; i < order.count; i++) {
        if (wire_partitions_has(&order.steps[i].partitions, partition)) {
            found = i;
            count++;
        }
    }
    ck_assert_uint_eq(count, 1);
    return found;
}

TEST_CASE("pause_order", "pause_order");

TEST(test_healthy_partitions_are_paused_together)
{
    PLAN(0, 9, 3);
    ck_assert_uint_eq(order.count, 1);
    ck_assert_uint_eq(order.steps[0].limit_ms, 50);
}

TEST(test_healthy_partition_is_paused_last_and_keeps_its_short_limit)
{
    for (uint64_t slow_ms = 13; slow_ms <= WIRE_PAUSE_MS; slow_ms++) {
        PLAN(slow_ms, 2, 1);
        ck_assert(step_of(0) == 1 && step_of(1) == 0 && step_of(2) == 0);
        ck_assert_uint_eq(order.steps[0].limit_ms, 50);
        ck_assert_uint_lt(order.steps[1].limit_ms, WIRE_PAUSE_MS);
    }
}

TEST(test_limit_of_a_slow_partition_covers_the_later_steps)
{
    PLAN(20, 100, 60);
    ck_assert(step_of(0) == 0 && step_of(2) == 1 && step_of(1) == 2);
    ck_assert_uint_eq(order.steps[1].limit_ms, 320);
    ck_assert_uint_eq(order.steps[2].limit_ms, 720);
}

TEST(test_steps_of_many_slow_partitions_fit_into_one_pause)
{
    struct wire_random random = {1};
    uint64_t answer_ms[WIRE_PARTITION_COUNT_MAX] = {2};
    for (uint32_t count = 1; count <= WIRE_PARTITION_COUNT_MAX; count++) {
        uint64_t total_ms = 0;
        for (uint32_t i = 1; i < count; i++)
            answer_ms[i] = wire_random_next(&random) % 800;
        plan(answer_ms, count);
        for (uint32_t i = 0; i < count; i++)
            ck_assert_uint_ge(order.steps[step_of(i)].answer_ms, answer_ms[i]);
        for (size_t i = 0; i < order.count; i++) {
            total_ms += order.steps[i].answer_ms;
            ck_assert_uint_le(total_ms, order.steps[i].limit_ms);
        }
        ck_assert(step_of(0) == 0 && order.steps[0].limit_ms == 50);
    }
}
