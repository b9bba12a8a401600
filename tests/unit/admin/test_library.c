/* The library and the loader, against a cluster in this process. */
#include "client/cli/loader.h"
#include "tests/unit/admin/world.h"
#include "tests/unit/support/test.h"

static struct world *world;
static struct madkv *kv;

static void setup(void)
{
    world = world_start(1);
    const struct madkv_options options = {.manager_addrs = world_managers(world)};
    ck_assert_int_eq(madkv_open(&options, &kv, NULL), MADKV_OK);
}

static void teardown(void)
{
    madkv_close(&kv);
    world_stop(&world);
}

static void put(const char *value)
{
    ck_assert_int_eq(madkv_put(kv, "k", 1, value, strlen(value), NULL), MADKV_OK);
}

TEST_CASE("library", "library", .setup = setup, .teardown = teardown, .timeout_s = 120);

/* Calls on one key keep their order, so the put comes between the loader's read and its write. */
TEST_LOOP(test_loader_keeps_a_key_that_changes_after_the_comparison, 0, 2)
{
    struct loader loader = {.kv = kv, .mode = LOADER_REPLACE};
    struct madkv_bytes value;
    bool is_found;
    if (_i == 1)
        put("before");
    loader_add(&loader, &(struct loader_pair){span_text("k"), span_text("loaded"), MADKV_EVER, 1});
    put("meanwhile");
    loader_finish(&loader, 2);
    ck_assert_uint_eq(loader.fates[LOADER_OVERTAKEN], 1);
    ck_assert_int_eq(madkv_get(kv, "k", 1, &is_found, &value), MADKV_OK);
    ck_assert(span_equal(span_of(value.data, value.size), span_text("meanwhile")));
}

TEST(test_lock_with_manual_renewal_passes_on_if_its_program_does_not_renew_it)
{
    const struct madkv_locking first = {.key = "k", .key_size = 1, .ttl_ms = 500};
    const struct madkv_locking next = {
        .key = "k", .key_size = 1, .has_limit = true, .wait_ms = 30000};
    struct madkv_lock *lost, *taken;
    int64_t next_ms;
    madkv_set_manual_renewal(kv, true);
    ck_assert_int_eq(madkv_lock_acquire(kv, &first, &lost), MADKV_OK);
    ck_assert_int_eq(madkv_lock_acquire(kv, &next, &taken), MADKV_OK);
    ck_assert(!madkv_lock_renew(lost, &next_ms));
    madkv_lock_release(&lost);
    madkv_lock_release(&taken);
}
