/* Callers take turns by cost. */
#include <stdlib.h>

#include "smr/api/fair.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"

enum { CALLERS = 100, ITEMS = 40, SMALL = 1024 };

static struct smr_fair queue;
static struct smr_fair_item items[CALLERS * ITEMS], lone;

static void teardown(void)
{
    while (queue.count > 0)
        smr_fair_serve(&queue);
    smr_fair_free(&queue);
    queue = (struct smr_fair){0};
}

/* Each caller has its own cost, and always has more to do. */
static void add_crowd(struct wire_random *random)
{
    for (uint64_t caller = 0; caller < CALLERS; caller++) {
        const uint64_t cost = (uint64_t)2 * SMALL << wire_random_below(random, 8);
        for (uint64_t i = 0; i < ITEMS; i++)
            smr_fair_add(&queue, caller << 5, &items[caller * ITEMS + i], cost);
    }
}

/* Returns the index of the served item, which is queued again. */
static size_t serve_crowd(void)
{
    struct smr_fair_item *item = smr_fair_first(&queue);
    const size_t index = (size_t)(item - items);
    smr_fair_serve(&queue);
    smr_fair_add(&queue, index / ITEMS << 5, item, item->cost);
    return index;
}

TEST_CASE("fair", "fair", .teardown = teardown);

TEST_LOOP(test_busy_callers_get_equal_costs_and_keep_their_order, 0, 4)
{
    struct wire_random random = {(uint64_t)_i};
    int64_t got[CALLERS] = {0};
    size_t counts[CALLERS] = {0};
    add_crowd(&random);
    for (int i = 0; i < 50000; i++) {
        const size_t index = serve_crowd();
        if (index % ITEMS != counts[index / ITEMS]++ % ITEMS)
            ck_abort_msg("item %zu is out of order", index);
        got[index / ITEMS] += (int64_t)items[index].cost;
    }
    for (int i = 0; i < CALLERS; i++)
        ck_assert_int_le(llabs(got[i] - got[0]), 2 * SMALL << 7);
}

TEST(test_one_small_item_passes_a_crowd)
{
    struct wire_random random = {1};
    int passed = 0;
    add_crowd(&random);
    for (int i = 0; i < 100; i++) {
        for (uint64_t left = wire_random_below(&random, 500); left > 0; left--)
            serve_crowd();
        for (smr_fair_add(&queue, 1, &lone, SMALL); smr_fair_first(&queue) != &lone; passed++)
            serve_crowd();
        smr_fair_serve(&queue);
    }
    ck_assert_int_lt(passed / 100, CALLERS);
}

TEST(test_new_callers_do_not_starve_a_costly_item)
{
    uint64_t id = 1;
    for (smr_fair_add(&queue, 0, &lone, (uint64_t)1000 * SMALL); lone.caller != NULL; id++) {
        smr_fair_add(&queue, id, &items[0], SMALL);
        smr_fair_serve(&queue);
        ck_assert_uint_le(id, 2001);
    }
}

TEST(test_removed_items_leave_the_others_in_the_queue)
{
    struct wire_random random = {2};
    size_t left = 0;
    add_crowd(&random);
    for (size_t i = 0; i < (size_t)CALLERS * ITEMS; i++) {
        if (wire_random_below(&random, ITEMS) == 0)
            left++;
        else
            smr_fair_remove(&queue, &items[i]);
    }
    for (; left > 0; left--)
        smr_fair_serve(&queue);
    ck_assert_ptr_null(smr_fair_first(&queue));
}
