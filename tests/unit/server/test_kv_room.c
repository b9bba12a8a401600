#include "server/store/kv_room.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include "server/store/kv_store.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/support/test.h"

enum { RECORDS = 200, LARGEST = 100 * 1000 };

/* Sizes of all kinds, so that small, large and larger pieces come about. */
static size_t size_of(size_t i)
{
    return 1 + i * i * i * 7919 % LARGEST;
}

TEST_CASE("kv_room", "kv_room");

TEST(test_kv_room_gives_each_its_own)
{
    struct kv_room room = {0};
    for (int round = 0; round < 2; round++) {
        uint8_t *taken[RECORDS];
        size_t total = 0;
        for (size_t i = 0; i < RECORDS; i++) {
            taken[i] = kv_room_take(&room, size_of(i));
            ck_assert_uint_eq((uintptr_t)taken[i] % alignof(max_align_t), 0);
            memset(taken[i], (int)i, size_of(i));
            total += size_of(i);
            ck_assert_uint_ge(room.taken, total);
        }
        ck_assert_uint_gt(total, 4 * 1024 * 1024);
        for (size_t i = 0; i < RECORDS; i++)
            ck_assert(taken[i][0] == (uint8_t)i && taken[i][size_of(i) - 1] == (uint8_t)i);
        kv_room_clear(&room);
        ck_assert_uint_eq(room.taken, 0);
    }
}

TEST(test_kv_room_has_a_piece_for_what_is_larger_than_any)
{
    struct kv_room room = {0};
    size_t size = 5 * 1000 * 1000;
    uint8_t *before = kv_room_take(&room, 10);
    memset(before, 1, 10);
    uint8_t *large = kv_room_take(&room, size);
    memset(large, 2, size);
    memset(kv_room_take(&room, 10), 3, 10);
    ck_assert(before[9] == 1 && large[0] == 2 && large[size - 1] == 2);
    kv_room_clear(&room);
}

/* What was replaced keeps its memory until the next checkpoint, so it must bring that nearer. */
TEST(test_kv_store_counts_what_was_replaced_as_unsaved)
{
    struct smr_base base = smr_memory_base_new();
    struct kv_store store;
    static const uint8_t value[4000] = {0};
    kv_store_init(&store, &base);
    for (size_t i = 0; i < 100; i++)
        kv_store_set(&store, span_text("key"), span_of(value, sizeof value - i % 2));
    ck_assert_uint_ge(kv_store_unsaved_bytes(&store), 100 * (sizeof value - 1));
    kv_store_clear(&store);
    ck_assert_uint_eq(kv_store_unsaved_bytes(&store), 0);
    smr_memory_base_free(&base);
}

static bool is_large(struct span key, struct span value)
{
    return key.size + value.size > 2000;
}

/* A large value is in memory twice while it is saved, and takes little more than that. */
TEST_LOOP(test_kv_store_counts_a_large_value_and_its_pages_as_unsaved, 1, 5)
{
    enum { COUNT = 32 };
    static const uint8_t value[WIRE_VALUE_BYTES_MAX] = {0};
    size_t size = sizeof value / 4 * (size_t)_i;
    struct smr_base base = smr_memory_base_new();
    struct kv_store store;
    base.traits.is_costly = is_large;
    base.traits.costly_bytes = 4096;
    kv_store_init(&store, &base);
    for (uint8_t i = 0; i < COUNT; i++)
        kv_store_set(&store, span_of(&i, 1), span_of(value, size));
    ck_assert_uint_ge(kv_store_unsaved_bytes(&store), COUNT * size * 2);
    ck_assert_uint_le(kv_store_unsaved_bytes(&store), COUNT * size * 9 / 4);
    kv_store_clear(&store);
    smr_memory_base_free(&base);
}
