/* Seeded runs of checkpoints, snapshots, views and merges, in which the power is cut or the disk is full
 * at each write. MADKV_SORTED_SEED=N shifts the seeds. */
#include <stdlib.h>

#include "tests/unit/sorted/world.h"
#include "tests/unit/support/sample.h"
#include "tests/unit/support/test.h"

enum { KEYS = 150, AMPLE_BYTES = 1 << 30 };

static struct world *world;

static void teardown(void)
{
    world_free(&world);
}

/* Every second disk is so short that merges punch holes. */
static void begin(int number, unsigned keys)
{
    const char *shift = getenv("MADKV_SORTED_SEED");
    const uint64_t seed = (uint64_t)number + (shift == NULL ? 0 : strtoull(shift, NULL, 10));
    world = world_new(seed, keys, seed % 2 == 0 ? AMPLE_BYTES : 12000 + 400 * (uint64_t)keys);
    world->disk->kept = 10000;
    world->disk->for_merges = 2000;
    world->disk->cannot_punch = seed % 6 == 5;
}

/* Once all is quiet, the disk has only the files of the list, and those have few dead records. */
static void assert_comes_to_rest(void)
{
    world->disk->size = AMPLE_BYTES;
    world->disk->fails_until = 0;
    if (world->view != NULL)
        world_assert(world, world->view, &world->viewed);
    world_assert(world, sorted_newest(world->sorted), &world->saved);
    world_restart(world);
    world_settle(world);
    const struct sorted_list *list = sorted_newest(world->sorted);
    world_assert(world, list, &world->saved);
    const uint64_t live = world_live_bytes(world, &world->saved);
    if (!list->facts.is_indexed ||
        list->tables[SORTED_PAIRS].bytes > 2 * live + world->sizes.small_bytes ||
        sorted_figures(world->sorted).file_count != memory_disk_count(world->disk))
        ck_abort_msg("it has not come to rest");
}

static void cut_power(struct memory_disk *disk)
{
    if (disk->writes % sample_step() == 0)
        world_assert_power_cut(world);
}

TEST_CASE("sorted", "faults", .teardown = teardown, .timeout_s = 120);

TEST_LOOP(test_long_run_holds_the_model, 0, 24)
{
    begin(_i, _i % 4 < 2 ? KEYS : 6 * KEYS);
    for (unsigned i = 0; i < 500 / sample_step(); i++) {
        world_act(world);
        if (i % 4 == 0)
            world_assert(world, sorted_newest(world->sorted), &world->saved);
    }
    assert_comes_to_rest();
}

TEST_LOOP(test_power_cut_at_any_write_leaves_a_whole_checkpoint, 0, 6)
{
    begin(_i, KEYS);
    world->disk->on_write = cut_power;
    for (int i = 0; i < 120; i++)
        world_act(world);
    ck_assert_uint_gt(world->disk->writes, 200);
    assert_comes_to_rest();
}

/* Only that write finds no room, or many from it on. */
TEST_LOOP(test_full_disk_at_any_write_loses_nothing, 0, 4)
{
    enum { ACTIONS = 40 };
    uint64_t failing = 0;
    for (;; failing += sample_step()) {
        begin(_i, KEYS);
        world->disk->fails_from = failing;
        world->disk->fails_until = failing + (_i < 2 ? 1 : 30);
        for (int i = 0; i < ACTIONS; i++)
            world_act(world);
        if (world->disk->writes <= failing)
            break;
        assert_comes_to_rest();
        world_free(&world);
    }
    ck_assert_uint_gt(failing, 80);
}
