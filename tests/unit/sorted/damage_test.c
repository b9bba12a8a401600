/* Each byte of each file is damaged in turn. No read may then give a wrong answer, and a read of
 * everything must notice it. */
#include <limits.h>

#include "actors/storage/sorted/salvage.h"
#include "tests/unit/sorted/world.h"
#include "tests/unit/support/sample.h"
#include "tests/unit/support/test.h"

enum { KEYS = 60, SMALL_VERSIONS = 96 };

static struct world *world;

/* Three runs with replaced records and tombstones, and an expiry index. */
static void setup(void)
{
    world = world_new(1, KEYS, UINT32_MAX);
    world->sizes.small_bytes = 4000;
    world_restart(world);
    for (unsigned every = 1; every <= 5; every += 2) {
        for (unsigned i = 0; i < KEYS; i += every)
            world->next.versions[i] =
                i % 4 == 3 && every > 1 ? 0 : 1 + (i + every) % SMALL_VERSIONS;
        ck_assert_int_eq(world_save(world), WIRE_OK);
    }
    ck_assert_uint_eq(sorted_newest(world->sorted)->tables[SORTED_PAIRS].count, 3);
}

static void teardown(void)
{
    world_free(&world);
}

static void ignore(void *context, const struct sorted_record *record)
{
    *(bool *)context &= sorted_record_is_sound(record);
}

/* Returns false if any read has met damage. Only an offline check reads replaced values. */
static bool read_all(const struct sorted_list *list, bool *is_noticed_offline)
{
    bool is_sound = world_check_gets(world, list, &world->saved);
    for (unsigned from = 0; from < KEYS; from += 7)
        for (unsigned how = 0; how < 4; how++)
            is_sound &=
                world_check_scan(world, list, &world->saved, from,
                                 (struct sorted_walk){.after = how % 2, .reverse = how / 2}, 2);
    is_sound &= world_check_scan(world, list, &world->saved, 0,
                                 (struct sorted_walk){.checks_index = true}, UINT_MAX);
    is_sound &= world_check_expiries(world, list, &world->saved);
    bool has_sound_values = true;
    for (size_t i = 0; i < list->count; i++)
        sorted_salvage(&list->slices[i], ignore, &has_sound_values);
    *is_noticed_offline = !has_sound_values;
    return is_sound;
}

/* Returns true if opening the state has noticed something, or with `reads` if reading it has. */
static bool is_noticed(struct memory_disk *disk, bool reads)
{
    struct sorted *opened;
    bool is_noticed_offline;
    if (world_open(world, disk, &opened) == WIRE_DAMAGED)
        return true;
    const bool is_sound = read_all(sorted_newest(opened), &is_noticed_offline);
    const bool has_lost_index = sorted_has_lost_expiries(opened);
    sorted_close(&opened, false);
    return has_lost_index || (reads && (!is_sound || is_noticed_offline));
}

TEST_CASE("sorted", "damage", .setup = setup, .teardown = teardown, .timeout_s = 120);

TEST(test_each_damaged_byte_is_noticed_and_misleads_no_read)
{
    struct memory_disk *disk = memory_disk_cut_power(world->disk, &world->dice);
    ck_assert(!is_noticed(disk, true));
    for (struct memory_file *file = disk->files; file->id != 0; file++) {
        for (size_t at = 0; at < file->bytes.size; at += sample_step()) {
            const uint8_t bits = (uint8_t)(at % 3 == 0 ? UINT8_MAX : 1U << world_below(world, 8));
            file->bytes.data[at] ^= bits;
            if (!is_noticed(disk, true))
                ck_abort_msg("byte %zu of %zu went unnoticed", at, file->bytes.size);
            file->bytes.data[at] ^= bits;
        }
    }
    memory_disk_free(&disk);
}

enum { MISSING, CUT_SHORT, LONGER, ZEROED, OF_ANOTHER_FILE, HARMS };

TEST_LOOP(test_file_that_is_not_the_listed_one_is_noticed, 0, HARMS)
{
    for (size_t i = 0; i < memory_disk_count(world->disk); i++) {
        struct memory_disk *disk = memory_disk_cut_power(world->disk, &world->dice);
        struct memory_file *file = &disk->files[i];
        struct memory_file *other = &disk->files[i == 0];
        const uint64_t id = file->id;
        if (_i == MISSING)
            memory_disk_remove(disk, file);
        if (_i == CUT_SHORT)
            file->bytes.size = world_below(world, (unsigned)file->bytes.size);
        if (_i == LONGER)
            wire_write_raw(&file->bytes, span_text("more"));
        if (_i == ZEROED)
            memset(file->bytes.data, 0, file->bytes.size / 2);
        if (_i == OF_ANOTHER_FILE) {
            file->id = other->id;
            other->id = id;
        }
        ck_assert(is_noticed(disk, _i == ZEROED));
        memory_disk_free(&disk);
    }
}

/* Its copy would have a checksum that fits. */
TEST_LOOP(test_merge_copies_no_damaged_record, 0, 2)
{
    struct sorted_record record;
    uint8_t key[WIRE_KEY_BYTES_MAX];
    const struct sorted_list *list = sorted_newest(world->sorted);
    ck_assert_int_eq(sorted_table_find(&list->tables[SORTED_PAIRS], world_key(46, key), &record),
                     0);
    ck_assert_uint_gt(record.value.size, SMR_HEAD_BYTES);
    ((uint8_t *)(uintptr_t)record.value.data)[_i == 0 ? 0 : record.value.size - 1] ^= 1;
    sorted_key_set(&world->waste.to, world_key(WORLD_KEYS_MAX, key));
    world_settle(world);
    ck_assert_uint_eq(world->disk->damaged[SORTED_PAIRS], 1);
    ck_assert(!world_check_gets(world, sorted_newest(world->sorted), &world->saved));
}

TEST(test_damaged_expiry_index_is_built_anew)
{
    const struct sorted_list *list = sorted_newest(world->sorted);
    const struct sorted_slice *slice = list->tables[SORTED_EXPIRIES].runs[0].slices;
    ((uint8_t *)(uintptr_t)slice->file->bytes.data)[slice->last] ^= 1;
    for (int round = 0; round < 40 && world->disk->damaged[SORTED_EXPIRIES] == 0; round++) {
        world->next.versions[0] = 2 * (uint32_t)round + 1;
        ck_assert_int_eq(world_save(world), WIRE_OK);
    }
    world_settle(world);
    world_settle(world);
    ck_assert_uint_eq(world->disk->damaged[SORTED_EXPIRIES], 1);
    ck_assert_uint_eq(world->disk->damaged[SORTED_PAIRS], 0);
    ck_assert(sorted_newest(world->sorted)->facts.is_indexed);
    world_assert(world, sorted_newest(world->sorted), &world->saved);
}

static void count_record(void *count, const struct sorted_record *record)
{
    (void)record;
    ++*(unsigned *)count;
}

TEST(test_salvage_loses_only_the_damaged_record)
{
    const struct sorted_slice *slice = sorted_newest(world->sorted)->slices;
    unsigned count = 0;
    ((uint8_t *)(uintptr_t)slice->file->bytes.data)[slice->begin + SORTED_HEADER_BYTES / 2] ^= 1;
    ck_assert_uint_eq(sorted_salvage(slice, count_record, &count), 1);
    ck_assert_uint_eq(count, slice->file->footer.records - 1);
}
