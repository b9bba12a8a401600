/* What merges achieve and what they cost, for the loads that the plan is made for. */
#include <limits.h>

#include "actors/storage/sorted/format.h"
#include "tests/unit/sorted/world.h"
#include "tests/unit/support/test.h"

enum { KEYS = 4000, AMPLE_BYTES = 1 << 30 };

static struct world *world;

/* Deletes become tombstones, unless a test wants cuts. */
static void setup(void)
{
    world = world_new(1, KEYS, AMPLE_BYTES);
    world->sizes.cut_keys = SIZE_MAX;
    world_restart(world);
}

static void teardown(void)
{
    world_free(&world);
}

static const struct sorted_table *pairs(void)
{
    return &sorted_newest(world->sorted)->tables[SORTED_PAIRS];
}

/* Gives the key another small value of the same size, without a TTL. */
static void change(unsigned key)
{
    const uint32_t first = 2 + 2 * (key % 20);
    world->next.versions[key] = world->saved.versions[key] == first ? first + 60 : first;
}

static void save(void)
{
    if (world_save(world) != WIRE_OK)
        ck_abort_msg("a checkpoint has failed");
}

static void load(unsigned at_a_time)
{
    for (unsigned key = 0; key < KEYS; key++) {
        change(key);
        if (key % at_a_time == at_a_time - 1)
            save();
    }
    world_settle(world);
}

TEST_CASE("sorted", "merges", .setup = setup, .teardown = teardown, .timeout_s = 120);

/* No step is taken between the checkpoints, so they pay for all merging. */
TEST_LOOP(test_writer_that_never_rests_keeps_space_and_runs_bounded, 0, 2)
{
    const unsigned changes = _i == 0 ? KEYS / 10 : KEYS / 100;
    load(KEYS);
    const uint64_t merged = world->disk->used;
    const uint64_t written = world->disk->written;
    size_t runs_max = 0;
    for (unsigned done = 0; done < 10 * KEYS; done += changes) {
        for (unsigned i = 0; i < changes; i++)
            change(world_below(world, KEYS));
        save();
        runs_max = pairs()->count > runs_max ? pairs()->count : runs_max;
    }
    ck_assert_uint_le(world->disk->used_max, 5 * merged / 2);
    ck_assert_uint_le(runs_max, 20);
    ;
    ck_assert_uint_le(world->disk->written - written, (_i == 0 ? 30 : 50) * merged);
    world_assert(world, sorted_newest(world->sorted), &world->saved);
}

TEST(test_ordered_load_is_written_once)
{
    load(KEYS / 20);
    ck_assert_uint_le(pairs()->count, 8);
    ck_assert_uint_le(world->disk->written, world->disk->used + world->disk->used / 5);
}

static void load_with_scattered_changes(void)
{
    load(KEYS);
    for (unsigned key = 0; key < KEYS; key += 5)
        change(key);
    save();
}

TEST(test_scans_all_over_pay_for_merging_the_newer_run_away)
{
    load_with_scattered_changes();
    const uint64_t written = world->disk->written;
    const uint64_t newer_bytes = pairs()->runs[1].bytes;
    for (int scans = 0; scans < 2000; scans++) {
        world_check_scan(world, sorted_newest(world->sorted), &world->saved,
                         world_below(world, KEYS), (struct sorted_walk){0}, 1);
        world_settle(world);
    }
    ck_assert_uint_le(pairs()->bytes - pairs()->runs[0].bytes, newer_bytes / 3);
    ck_assert_uint_le(world->disk->written - written, world->disk->used);
    world_assert(world, sorted_newest(world->sorted), &world->saved);
}

/* In both directions. */
TEST_LOOP(test_polling_pays_for_a_merge_of_its_own_keys, 0, 2)
{
    const struct sorted_walk walk = {.reverse = _i == 1};
    load_with_scattered_changes();
    const uint64_t written = world->disk->written;
    for (int scans = 0; scans < 100; scans++) {
        world_check_scan(world, sorted_newest(world->sorted), &world->saved, KEYS / 2 + 5, walk, 1);
        world_settle(world);
    }
    world->waste.seeks.count = 0;
    world_check_scan(world, sorted_newest(world->sorted), &world->saved, KEYS / 2 + 5, walk, 1);
    ck_assert_uint_eq(world->waste.seeks.count, 0);
    ck_assert_uint_le(world->disk->written - written, 1000);
    world_assert(world, sorted_newest(world->sorted), &world->saved);
}

/* From its front, and from its back. */
TEST_LOOP(test_deleted_head_of_a_queue_goes_without_a_write, 0, 2)
{
    const unsigned head = _i == 0 ? 0 : KEYS - 1;
    const struct sorted_walk walk = {.reverse = _i == 1};
    load(KEYS);
    for (unsigned i = 0; i < KEYS / 10; i++)
        world->next.versions[_i == 0 ? i : head - i] = 0;
    save();
    const uint64_t written = world->disk->written;
    for (int scans = 0; scans < 25; scans++) {
        world_check_scan(world, sorted_newest(world->sorted), &world->saved, head, walk, 1);
        world_settle(world);
    }
    world->waste.dead = 0;
    world_check_scan(world, sorted_newest(world->sorted), &world->saved, head, walk, 1);
    ck_assert_uint_eq(world->waste.dead, 0);
    ck_assert_uint_eq(world->disk->written, written);
    ck_assert_uint_eq(pairs()->bytes, world_live_bytes(world, &world->saved));
}

/* The disk has room for the tombstones, and for less than one file more. */
TEST(test_deletes_give_a_full_disk_its_space_back)
{
    world->sizes.file_bytes_min = world->sizes.file_bytes_max = 100000;
    world_restart(world);
    load(KEYS);
    const uint64_t full = world->disk->used;
    world->disk->size = full + 40000;
    world->disk->kept = 40000;
    for (unsigned first = 0; first < 10; first++) {
        for (unsigned key = first; key < KEYS; key += 20)
            world->next.versions[key] = 0;
        save();
        world_settle(world);
    }
    ck_assert_uint_le(world->disk->used, full * 2 / 3);
    world_assert(world, sorted_newest(world->sorted), &world->saved);
}

/* Every run has keys everywhere, so the merge must copy much before it comes to the deleted ones. */
TEST(test_deletes_of_the_last_keys_without_a_rest_free_a_full_disk)
{
    world->sizes.file_bytes_max = world->sizes.file_bytes_min = 20000;
    world_restart(world);
    for (unsigned first = 0; first < 4; first++) {
        for (unsigned key = first; key < KEYS; key += 4)
            change(key);
        save();
    }
    const uint64_t full = world->disk->used;
    world->disk->kept = sorted_figures(world->sorted).merge_room + 8000;
    world->disk->size = full + world->disk->kept;
    for (unsigned key = KEYS; key-- > KEYS / 2;) {
        world->disk->for_merges = sorted_figures(world->sorted).merge_room;
        world->next.versions[key] = 0;
        if (key % 20 == 0 && world_save(world) != WIRE_OK) { /* the applier tries it again later */
            world_settle(world);
            memset(world->next.versions + key, 0, 20 * sizeof *world->next.versions);
            save();
        }
    }
    world_settle(world);
    ck_assert_uint_le(world->disk->used, full * 6 / 10);
    world_assert(world, sorted_newest(world->sorted), &world->saved);
}

/* The state is a thousand checkpoints large, so merges of many of them nest. */
TEST(test_no_checkpoint_waits_for_a_whole_merge)
{
    uint64_t written_max = 0;
    load(KEYS);
    for (int i = 0; i < 3000; i++) {
        const uint64_t written = world->disk->written;
        for (unsigned k = 0; k < 4; k++)
            change(world_below(world, KEYS / WORLD_LONG_KEY_EVERY) * WORLD_LONG_KEY_EVERY + 8 +
                   world_below(world, 50));
        save();
        written_max = world->disk->written - written > written_max ? world->disk->written - written
                                                                   : written_max;
    }
    ck_assert_uint_le(written_max, world->sizes.file_bytes_max);
}

static bool skip_none(void *context, struct span key)
{
    (void)context, (void)key;
    return false;
}

static bool end_at_once(void *context, struct span key, struct span value)
{
    (void)context, (void)key, (void)value;
    return false;
}

TEST(test_scan_can_end_amid_tombstones)
{
    load(KEYS);
    memset(world->next.versions, 0, KEYS / 4 * sizeof *world->next.versions);
    save();
    const struct sorted_visitor visitor = {skip_none, end_at_once, NULL, &world->waste};
    ck_assert(sorted_scan(sorted_newest(world->sorted), &(struct sorted_walk){0}, &visitor));
    ck_assert_uint_le(world->waste.dead, 40);
}

TEST(test_deletes_of_a_whole_range_need_no_room)
{
    world->sizes.cut_keys = 100;
    world_restart(world);
    load(KEYS);
    const uint64_t full = world->disk->size = world->disk->used;
    memset(world->next.versions + 7, 0, KEYS / 2 * sizeof *world->next.versions);
    save();
    ck_assert_uint_le(world->disk->used, full * 55 / 100);
    ck_assert_uint_eq(pairs()->bytes, world_live_bytes(world, &world->saved));
    world_assert(world, sorted_newest(world->sorted), &world->saved);
}

TEST(test_view_keeps_its_files_and_no_longer)
{
    load(KEYS);
    const uint64_t used = world->disk->used;
    const struct model then = world->saved;
    struct sorted_list *view = sorted_newest(world->sorted);
    atomic_fetch_add(&view->readers, 1);
    world->next = (struct model){0};
    save();
    world_settle(world);
    ck_assert_uint_eq(world->disk->used, used);
    world_assert(world, view, &then);
    atomic_fetch_sub(&view->readers, 1);
    world_settle(world);
    ck_assert_uint_eq(world->disk->used, 0);
}

TEST(test_snapshot_in_small_pieces_ends_in_few_files)
{
    uint8_t key[WIRE_KEY_BYTES_MAX];
    uint8_t value[WORLD_VALUE_BYTES_MAX];
    for (unsigned i = 0; i < KEYS; i++) {
        change(i);
        if (i % 4 == 0)
            sorted_stage(world->sorted, i == 0);
        sorted_put(world->sorted, world_key(i, key), world_value(world->next.versions[i], value));
        if (i % 4 == 3 && sorted_stage_commit(world->sorted, span_text("mark")) == WIRE_OK)
            world_step(world);
    }
    sorted_stage(world->sorted, false);
    ck_assert_int_eq(sorted_stage_commit(world->sorted, span_text("mark")), WIRE_OK);
    ck_assert_ptr_null(sorted_newest(world->sorted)->older); /* a guest takes no steps */
    ck_assert_int_eq(sorted_install(world->sorted, span_text("an image")), WIRE_OK);
    ck_assert_uint_le(sorted_newest(world->sorted)->count, 200);
    ck_assert(sorted_newest(world->sorted)->facts.is_indexed);
    world_assert(world, sorted_newest(world->sorted), &world->next);
}

/* The last pair ends a file, so the commit has none left to write. */
TEST(test_snapshot_gives_its_files_back_if_the_disk_fills_before_their_commit)
{
    uint8_t key[WIRE_KEY_BYTES_MAX];
    uint8_t value[WORLD_VALUE_BYTES_MAX];
    sorted_stage(world->sorted, true);
    for (unsigned i = 0; !world->disk->files[0].is_flushed; i++) {
        ck_assert_uint_lt(i, KEYS);
        sorted_put(world->sorted, world_key(i, key), world_value(i + 1, value));
    }
    world->disk->kept = world->disk->size;
    ck_assert_int_eq(sorted_stage_commit(world->sorted, span_text("mark")), WIRE_FULL);
    world_settle(world);
    ck_assert_uint_eq(world->disk->used, 0);
}

/* More keys than two buckets hold have the first bucket, as a client may choose them. */
TEST(test_keys_that_share_a_bucket_are_found)
{
    enum { CROWD = 3 * BUCKET_PLACES };
    uint8_t key[WIRE_KEY_BYTES_MAX];
    unsigned count = 0;
    for (unsigned i = 0; count < CROWD; i++) {
        if (format_bucket(wire_hash(world_key(i, key)), CROWD, 0) == 0 &&
            world_key(i, key).size < WIRE_KEY_BYTES_MAX) {
            change(i);
            count++;
        }
    }
    save();
    ck_assert_uint_eq(sorted_newest(world->sorted)->slices->file->footer.records, CROWD);
    world_assert(world, sorted_newest(world->sorted), &world->saved);
}

static void count_index_bytes(void *count, struct span bytes)
{
    for (const struct sorted_run *run = pairs()->runs; run < pairs()->runs + pairs()->count;
         run++) {
        for (size_t i = 0; i < run->count; i++) {
            const struct span index = sorted_file_index(run->slices[i].file);
            if (bytes.data >= index.data && bytes.data < index.data + index.size)
                ((size_t *)count)[run - pairs()->runs] += bytes.size;
        }
    }
}

/* The page cache keeps only the pages that it hears of. The newer run lacks the key. */
TEST_LOOP(test_gets_and_seeks_tell_what_they_read_of_each_index, 0, 2)
{
    uint8_t room[WIRE_KEY_BYTES_MAX];
    size_t counts[2] = {0};
    struct sorted_record record;
    const struct span key = world_key(KEYS / 2 + 1, room);
    const struct sorted_lookup lookup = {key, wire_hash(key), count_index_bytes, counts};
    load_with_scattered_changes();
    if (_i == 0)
        ck_assert_int_eq(sorted_table_look_up(pairs(), &lookup, &record), WIRE_OK);
    else
        sorted_table_trace_seek(pairs(), &lookup);
    ck_assert(counts[0] > 0 && counts[1] > 0);
}
