/* The library in a process that forks, which it may do at any moment. */
#include "tests/unit/client/world.h"

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/madkv.h"
#include "tests/unit/client/fake.h"
#include "tests/unit/support/test.h"
#include "wire/net/names.h"

/* A sanitizer's allocator may be locked in a child for ever, if another thread was using it. */
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)

enum {
    CHILDREN = 30,    /* forked amid calls of another thread */
    CHILD_LIMIT = 30, /* seconds */
    PROCESSES = 100,  /* each forks while its first look-up is under way ... */
    SPIN = 2000,      /* ... by so many rounds of a loop later than the one before */
};

/* --- each function is the first one ----------------------------------------------------------- */

static struct madkv_bytes key, value;
static struct madkv_result result;
static const struct madkv_effect GET = {.kind = MADKV_DO_GET, .key = "k", .key_size = 1};
static char large[600];

static bool first_put(struct madkv *kv)
{
    return madkv_put(kv, "k", 1, "v", 1, NULL) == MADKV_OK;
}

static bool first_swap(struct madkv *kv)
{
    bool found;
    return madkv_swap(kv, "k", 1, "v", 1, &found, &value) == MADKV_OK && found;
}

static bool first_get(struct madkv *kv)
{
    bool found;
    return madkv_get(kv, "k", 1, &found, &value) == MADKV_OK && found;
}

static bool first_delete(struct madkv *kv)
{
    return madkv_delete(kv, "other", 5, NULL) == MADKV_OK;
}

static bool first_scan(struct madkv *kv)
{
    return madkv_scan(kv, "a", 1, "z", 1) == MADKV_OK && madkv_next(kv, &key, &value);
}

static bool first_scan_with(struct madkv *kv)
{
    return madkv_scan_with(kv, &(struct madkv_range){.prefix = "k", .prefix_size = 1}) ==
               MADKV_OK &&
           madkv_next(kv, &key, &value);
}

static bool first_bad_scan(struct madkv *kv)
{
    return madkv_scan_with(kv, &(struct madkv_range){.prefix = large,
                                                     .prefix_size = sizeof large}) == MADKV_INVALID;
}

/* The fake service knows no checks. */
static bool first_check(struct madkv *kv)
{
    struct madkv_checked checked;
    return madkv_check(kv, NULL, 0, &GET, 1, &checked) == MADKV_FAILED;
}

static bool first_get_item(struct madkv *kv)
{
    struct madkv_item item;
    return madkv_get_item(kv, "k", 1, &item) == MADKV_OK && item.found;
}

static bool is_one_in_flight(struct madkv *kv)
{
    return madkv_in_flight(kv) == 1 && madkv_wait(kv, -1, &result) == MADKV_OK;
}

static bool first_start(struct madkv *kv)
{
    return madkv_start(kv, MADKV_GET, "k", 1, NULL, 0, NULL) == MADKV_OK && is_one_in_flight(kv) &&
           result.value.size == 1;
}

static bool first_start_check(struct madkv *kv)
{
    return madkv_start_check(kv, NULL, 0, &GET, 1, NULL) == MADKV_OK && is_one_in_flight(kv);
}

static bool first_start_scan(struct madkv *kv)
{
    return madkv_start_scan(kv, &(struct madkv_range){.limit = 1}, NULL) == MADKV_OK &&
           is_one_in_flight(kv) && madkv_next(kv, &key, &value);
}

static bool first_wait(struct madkv *kv)
{
    return madkv_wait(kv, 1000, &result) == MADKV_IDLE;
}

static bool first_in_flight(struct madkv *kv)
{
    return madkv_in_flight(kv) == 0;
}

static bool first_descriptor(struct madkv *kv)
{
    return madkv_descriptor(kv) >= 0 && madkv_wait(kv, 0, &result) == MADKV_IDLE;
}

/* What was handed out before the fork is there. */
static bool first_next(struct madkv *kv)
{
    return madkv_next(kv, &key, &value) && key.size == 1 && *key.data == 'm';
}

static bool first_look(struct madkv *kv)
{
    struct madkv_item item;
    return !madkv_more(kv) && !madkv_next_item(kv, &item) && madkv_problem(kv)[0] == '\0' &&
           !madkv_timed_out(kv);
}

static bool first_close(struct madkv *kv)
{
    (void)kv; /* follows all others */
    return true;
}

static bool (*const FIRST[])(struct madkv *) = {
    first_put,         first_swap,       first_get,   first_delete,    first_scan,
    first_scan_with,   first_bad_scan,   first_check, first_get_item,  first_start,
    first_start_check, first_start_scan, first_wait,  first_in_flight, first_descriptor,
    first_next,        first_look,       first_close,
};

static void wait_for_child(pid_t child)
{
    int status;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_int_eq(status, 0);
}

static struct madkv *open_at(const struct fake *fake)
{
    struct madkv_options options = {.server_addrs = fake_address(fake)};
    struct madkv *kv;
    ck_assert_int_eq(madkv_open(&options, &kv, NULL), MADKV_OK);
    return kv;
}

TEST_CASE("client", "fork", .timeout_s = 60);

/* The parent has calls in flight, one that has ended, and half of a scan's pairs. */
TEST_EACH(test_any_function_may_be_the_first_of_a_child, FIRST)
{
    struct fake *fake = fake_start(FAKE_SERVES);
    struct madkv *kv = open_at(fake);
    ck_assert_int_eq(madkv_start(kv, MADKV_PUT, "k", 1, "v", 1, NULL), MADKV_OK);
    ck_assert_int_eq(madkv_put(kv, "k", 1, "v", 1, NULL), MADKV_OK);
    ck_assert_int_eq(madkv_put(kv, "m", 1, "v", 1, NULL), MADKV_OK);
    ck_assert_int_eq(madkv_scan(kv, "a", 1, "z", 1), MADKV_OK);
    ck_assert(madkv_next(kv, &key, &value));
    ck_assert_int_eq(madkv_start(kv, MADKV_PUT, "k", 1, "v", 1, NULL), MADKV_OK);
    pid_t child = fork();
    if (child == 0) {
        alarm(CHILD_LIMIT);
        bool good = FIRST[_i](kv) && (FIRST[_i] == first_close || first_get(kv));
        madkv_close(&kv);
        _exit(good ? 0 : 1);
    }
    wait_for_child(child);
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(madkv_wait(kv, -1, &result), MADKV_OK);
        ck_assert_int_eq(result.outcome, MADKV_OK);
    }
    madkv_close(&kv);
    fake_stop(&fake);
}

/* --- a fork at any moment --------------------------------------------------------------------- */

static atomic_bool is_over;

/* Calls of all kinds and sizes, so that a fork may come while any memory of the handle changes. */
static void *call_on(void *kv)
{
    static char long_value[100000];
    struct madkv_checked checked;
    while (!atomic_load(&is_over)) {
        ck_assert_int_eq(madkv_put(kv, "k", 1, long_value, sizeof long_value, NULL), MADKV_OK);
        ck_assert_int_eq(madkv_scan(kv, "a", 1, "z", 1), MADKV_OK);
        ck_assert_int_eq(madkv_check(kv, NULL, 0, &GET, 1, &checked), MADKV_FAILED);
        ck_assert_int_eq(madkv_start(kv, MADKV_GET, "k", 1, NULL, 0, NULL), MADKV_OK);
        ck_assert_int_eq(madkv_put(kv, "j", 1, "v", 1, NULL), MADKV_OK);
        ck_assert_int_eq(madkv_wait(kv, -1, &result), MADKV_OK);
    }
    return NULL;
}

TEST(test_child_works_whatever_the_parents_threads_did)
{
    struct fake *fake = fake_start(FAKE_SERVES);
    struct madkv *kv = open_at(fake);
    pthread_t thread;
    ck_assert_int_eq(madkv_put(kv, "k", 1, "v", 1, NULL), MADKV_OK);
    ck_assert_int_eq(pthread_create(&thread, NULL, call_on, kv), 0);
    for (int i = 0; i < CHILDREN; i++) {
        pid_t child = fork();
        if (child == 0) {
            alarm(CHILD_LIMIT);
            bool good = i % 2 == 0 || (first_check(kv) && first_get(kv) && first_scan(kv));
            madkv_close(&kv);
            _exit(good ? 0 : 1);
        }
        wait_for_child(child);
    }
    atomic_store(&is_over, true);
    pthread_join(thread, NULL);
    madkv_close(&kv);
    fake_stop(&fake);
}

/* --- names ----------------------------------------------------------------------------------- */

static const char HOST[] = "localhost";

static void find_host(void)
{
    char number[WIRE_NUMBER_BYTES];
    while (wire_names_find(HOST, 0, number) == 0)
        sched_yield();
}

static void *look_up(void *argument)
{
    (void)argument;
    find_host();
    return NULL;
}

static int fork_amid_look_up(int process)
{
    pthread_t thread;
    int status = 1;
    pthread_create(&thread, NULL, look_up, NULL);
    for (volatile int i = 0; i < process * SPIN; i++)
        ;
    pid_t child = fork();
    if (child == 0) {
        alarm(CHILD_LIMIT);
        find_host();
        _exit(0);
    }
    waitpid(child, &status, 0);
    return status;
}

TEST(test_names_are_found_by_a_child_of_a_process_that_looks_them_up)
{
    for (int i = 0; i < PROCESSES; i++) {
        int status;
        pid_t process = fork();
        if (process == 0)
            _exit(fork_amid_look_up(i) == 0 ? 0 : 1);
        ck_assert_int_eq(waitpid(process, &status, 0), process);
        ck_assert_int_eq(status, 0);
    }
}

#endif
