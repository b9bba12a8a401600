/* starved-client MANAGERS: makes calls of each kind, and lets the first allocation fail, in the
 * next round the second, and so on. Each round has to end with an error that says so, until one
 * needs fewer allocations. Prints the number of rounds. tests/cluster/lock_tests.py runs it. */
#include <err.h>
#include <stdio.h>
#include <string.h>

#include "client/madkv.h"

void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *old, size_t size);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *old, size_t size);

static _Atomic long allowed; /* allocations that still succeed; all later ones fail */

void *__wrap_malloc(size_t size)
{
    return allowed-- > 0 ? __real_malloc(size) : NULL;
}

void *__wrap_calloc(size_t count, size_t size)
{
    return allowed-- > 0 ? __real_calloc(count, size) : NULL;
}

void *__wrap_realloc(void *old, size_t size)
{
    return allowed-- > 0 ? __real_realloc(old, size) : NULL;
}

/* Waits for a lock that this handle has. */
static bool use_locks(struct madkv *kv, const char *name)
{
    const struct madkv_leasing what = {.key = name, .key_size = strlen(name), .is_lock = true};
    struct madkv_lease_status status = {0};
    struct madkv_result result;
    struct madkv_lock *lock;
    uint64_t waiter, count;
    if (madkv_lock_acquire_with(kv, &what, &lock) != MADKV_OK)
        return false;
    bool is_well = madkv_lease_start(kv, &what, &waiter) == MADKV_OK;
    for (int i = 0; i < 4 && is_well; i++) /* meanwhile it joins the queue */
        is_well = madkv_delete_prefix(kv, "none", 4, &count) == MADKV_OK;
    is_well = madkv_lock_release(&lock) && is_well;
    while (is_well && status.state == MADKV_LEASE_WAITING)
        is_well =
            madkv_wait(kv, -1, &result) == MADKV_OK && madkv_lease_status(kv, waiter, &status);
    return is_well && madkv_lease_forget(kv, waiter);
}

/* Another write makes its first run lose, so the second one takes a turn. */
static bool update(struct madkv_tx *tx, void *argument)
{
    struct madkv **disturber = argument;
    struct madkv_bytes key, value, sum;
    struct madkv_page pairs;
    bool found;
    madkv_tx_require(tx, &(struct madkv_guard){.kind = MADKV_ABSENT, .key = "none", .key_size = 4},
                     1);
    madkv_tx_get(tx, "t", 1, &found, &value);
    madkv_tx_delete(tx, "t", 1);
    madkv_tx_add(tx, "t", 1, 7, MADKV_IF_NEW(60000));
    madkv_tx_get(tx, "t", 1, &found, &sum);
    madkv_tx_scan(tx, &(struct madkv_range){.prefix = "t", .prefix_size = 1}, false, &pairs);
    if (*disturber != NULL)
        madkv_put(*disturber, "t", 1, "1", 1, NULL);
    *disturber = NULL;
    return madkv_page_next(&pairs, &key, &value) && found && *sum.data == '7' && *value.data == '7';
}

static bool use_transaction(struct madkv *kv)
{
    struct madkv *disturber = kv;
    return madkv_transact(kv, update, &disturber) == MADKV_TX_OK;
}

static bool use_watch(struct madkv *kv)
{
    const struct madkv_watching what = {.prefix = "k", .prefix_size = 1};
    struct madkv_event event = {0};
    struct madkv_result result;
    uint64_t watch;
    if (madkv_watch(kv, &what, &watch) != MADKV_OK)
        return false;
    while (event.kind != MADKV_EVENT_CURRENT)
        if (!madkv_next_event(kv, &event) && madkv_wait(kv, -1, &result) != MADKV_OK)
            return false;
    const bool is_well = madkv_place(kv, watch) != NULL && madkv_sync(kv, watch) == MADKV_OK;
    madkv_unwatch(kv, watch);
    return is_well;
}

static bool use(struct madkv *kv, const char *name)
{
    const struct madkv_effect add = {.kind = MADKV_DO_ADD, .key = "kn", .key_size = 2, .amount = 1};
    struct madkv_checked checked;
    struct madkv_item item;
    return madkv_start(kv, MADKV_PUT, "k1", 2, "v", 1, NULL) == MADKV_OK &&
           madkv_put(kv, "k2", 2, "v", 1, NULL) == MADKV_OK &&
           madkv_check(kv, NULL, 0, &add, 1, &checked) == MADKV_OK &&
           madkv_get_item(kv, "k2", 2, &item) == MADKV_OK &&
           madkv_scan(kv, "k", 1, "l", 1) == MADKV_OK && use_watch(kv) && use_transaction(kv) &&
           use_locks(kv, name);
}

int main(int argc, char **argv)
{
    const struct madkv_options options = {.manager_addrs = argc == 2 ? argv[1] : ""};
    for (long round = 0;; round++) {
        struct madkv *kv;
        const char *problem = "";
        char name[32];
        snprintf(name, sizeof name, "lock%ld", round);
        allowed = round;
        const bool is_open = madkv_open(&options, &kv, &problem) == MADKV_OK;
        const bool is_well = is_open && use(kv, name);
        if (!is_well && strncmp(is_open ? madkv_problem(kv) : problem, "out of memory", 13) != 0)
            errx(1, "round %ld: %s", round, is_open ? madkv_problem(kv) : problem);
        madkv_close(&kv);
        if (is_well && allowed >= 0)
            return printf("%ld\n", round) < 0;
    }
}
