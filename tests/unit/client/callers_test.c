/* One handle for many callers, and callers that leave, over real sockets. */
#include "client/madkv.h"
#include "tests/unit/client/fake.h"
#include "tests/unit/support/test.h"

static struct fake *fake;
static struct madkv *kv;

static void setup(void)
{
    fake = fake_start(FAKE_SERVES);
    const struct madkv_options options = {.manager_addrs = fake_address(fake)};
    ck_assert_int_eq(madkv_open(&options, &kv, NULL), MADKV_OK);
}

static void teardown(void)
{
    madkv_close(&kv);
    fake_stop(&fake);
}

TEST_CASE("client", "callers", .setup = setup, .teardown = teardown, .timeout_s = 60);

static uint64_t put(const char *key, const char *value)
{
    uint64_t call = 0;
    ck_assert_int_eq(madkv_start(kv, MADKV_PUT, key, strlen(key), value, strlen(value), &call),
                     MADKV_OK);
    return call;
}

static struct madkv_result wait_one(void)
{
    struct madkv_result result = {0};
    ck_assert_int_eq(madkv_wait(kv, -1, &result), MADKV_OK);
    return result;
}

TEST(test_library_cancels_a_write_for_certain_until_it_is_sent)
{
    struct madkv_result result;
    bool found;
    ck_assert_int_eq(madkv_put(kv, "a", 1, "v", 1, NULL), MADKV_OK);
    uint64_t call = put("k", "v");
    ck_assert(madkv_cancel(kv, call) == MADKV_OK && madkv_cancel(kv, call) == MADKV_OK);
    result = wait_one();
    ck_assert(result.call == call && result.outcome == MADKV_FAILED && !madkv_timed_out(kv));
    ck_assert_str_eq(madkv_problem(kv), "cancelled: not applied, and never will be");
    call = put("a", "w");
    ck_assert(madkv_delete(kv, "k", 1, &found) == MADKV_OK && !found);
    madkv_cancel(kv, call); /* it has ended meanwhile */
    ck_assert_int_eq(wait_one().outcome, MADKV_OK);
    fake_set_mood(fake, FAKE_MUTE);
    call = put("k", "v");
    ck_assert_int_eq(madkv_wait(kv, 0, &result), MADKV_LATE);
    madkv_cancel(kv, call);
    ck_assert_int_eq(wait_one().outcome, MADKV_UNKNOWN);
    ck_assert_int_eq(madkv_wait(kv, -1, &result), MADKV_IDLE);
}

TEST(test_library_with_queues_takes_calls_up_to_their_bytes)
{
    struct madkv_bytes value;
    uint64_t first, last;
    bool found;
    ck_assert_int_eq(madkv_set_queue(kv, (size_t)4 << 20), MADKV_OK);
    first = last = put("k", "early");
    while (madkv_start(kv, MADKV_PUT, "k", 1, "kept", 4, &last) == MADKV_OK)
        continue;
    ck_assert_str_eq(madkv_problem(kv), "the call's queue has its share of 4194304 bytes");
    ck_assert_uint_gt(madkv_in_flight(kv), 5000);
    ck_assert_int_eq(madkv_set_queue(kv, 0), MADKV_INVALID);
    for (uint64_t call = first; call < last; call++)
        madkv_cancel(kv, call);
    ck_assert_int_eq(madkv_get(kv, "k", 1, &found, &value), MADKV_OK);
    ck_assert(found && value.size == 4);
    for (uint64_t call = first; call <= last; call++)
        ck_assert_int_eq(wait_one().outcome, call < last ? MADKV_FAILED : MADKV_OK);
}
