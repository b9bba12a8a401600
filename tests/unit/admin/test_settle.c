/* States of a backup of which one partition's is lost. */
#include "server/store/kv_store.h"
#include "smr/memory/memory_base.h"
#include "smr/snapshot/snapshot.h"
#include "tests/unit/support/test.h"
#include "tools/admin/backup/settle.h"

enum { PARTITIONS = 4, LOST = 3, SLOTS_EACH = WIRE_HASH_SLOT_COUNT / PARTITIONS };

static struct smr_base base;
static struct kv_store first; /* the state of partition 0 */
static struct settle *settle;
static struct archive archive;
static struct wire_slots lost_slots;

static void setup(void)
{
    struct wire_partitions lost = {0};
    struct wire_table table;
    wire_partitions_add(&lost, LOST);
    wire_table_found(&table, PARTITIONS);
    wire_table_slots(&table, LOST, &lost_slots);
    settle = settle_new(PARTITIONS, &lost);
    for (uint32_t i = 0; i < LOST; i++)
        settle_found(settle, &(struct kv_founding){.partition = i, .partitions = PARTITIONS});
    base = smr_memory_base_new();
    kv_store_init(&first, &base);
    kv_share_init(&first.share, &(struct kv_founding){.partitions = PARTITIONS});
}

static void teardown(void)
{
    settle_free(&settle);
    kv_store_clear(&first);
    smr_memory_base_free(&base);
}

static void take_first(void)
{
    struct wire_writer part = {0};
    kv_store_freeze(&first, &part);
    ck_assert(settle_take_image(settle, &(struct smr_image){.part = wire_writer_span(&part)}));
    wire_writer_free(&part);
}

/* Partition 0 has given its first slot away. */
static void give(uint32_t target)
{
    struct wire_share *share = &first.share.now;
    share->id = 1;
    share->phase = WIRE_PHASE_GAVE;
    share->other = target;
    wire_slots_add(&share->moving, 0);
    wire_slots_remove(&share->owned, &share->moving);
}

static bool count_pair(void *count, struct span key, struct span value)
{
    (void)key, (void)value;
    ++*(int *)count;
    return true;
}

TEST_CASE("settle", "settle", .setup = setup, .teardown = teardown);

TEST(test_only_excused_slots_may_be_missing)
{
    ck_assert(!settle_is_whole(settle, &(struct wire_slots){0}));
    ck_assert(settle_is_whole(settle, &lost_slots));
    settle_describe(settle, &archive);
    ck_assert_uint_eq(archive.missing_slots, SLOTS_EACH);
    give(1); /* which has not taken it yet */
    take_first();
    ck_assert(!settle_is_whole(settle, &lost_slots));
}

TEST(test_part_of_a_transaction_that_a_lost_partition_decides_is_left_out_and_counted)
{
    struct wire_writer keys = {0};
    char key[2] = "a";
    int pairs = 0;
    while (!kv_share_owns(&first.share, span_text(key)))
        key[0]++;
    kv_prepared_add(&(struct kv_prepared_key){.use = KV_USE_WRITES,
                                              .key = span_text(key),
                                              .value = span_text("v")},
                    &keys);
    kv_deals_put(&first.deals, &(struct wire_deal){.home = LOST, .reign = 1, .number = 1}, 0,
                 wire_writer_span(&keys));
    take_first();
    ck_assert(settle_is_whole(settle, &lost_slots));
    settle_describe(settle, &archive);
    ck_assert_uint_eq(archive.undecided, 1);
    settle_visit(settle, 0, count_pair, &pairs);
    ck_assert_int_eq(pairs, 0);
    wire_writer_free(&keys);
}

/* It owned no slot any more, so salvage does not ask for its directory. */
TEST(test_part_of_a_transaction_that_an_emptied_partition_decides_is_counted)
{
    struct wire_writer keys = {0};
    kv_prepared_add(&(struct kv_prepared_key){.use = KV_USE_REMOVES, .key = span_text("a")}, &keys);
    kv_deals_put(&first.deals, &(struct wire_deal){.home = PARTITIONS, .reign = 1, .number = 1}, 0,
                 wire_writer_span(&keys));
    take_first();
    settle_describe(settle, &archive);
    ck_assert_uint_eq(archive.undecided, 1);
    wire_writer_free(&keys);
}

TEST_LOOP(test_salvage_notices_a_partition_that_took_slots_and_is_not_named, LOST, LOST + 2)
{
    give((uint32_t)_i);
    take_first();
    ck_assert_uint_eq(settle_choose_owners(settle), SLOTS_EACH + 1);
    ck_assert(settle_has_forgotten(settle) == (_i != LOST));
}
