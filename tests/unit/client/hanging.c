/* Holds a lock or a lease for two TTLs, says so, and hangs until its input ends. Ends with 0 if it
 * has lost the key by then. It uses only calls of version 0.3.0. tests/cluster/lock_tests.py runs it.
 *
 *     hanging-client SERVER lock|lease */
#include <assert.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "client/madkv.h"

enum { TTL_S = 2 };

/* It goes on with other calls, which must not renew the lock. */
static bool loses_lock(struct madkv *kv, const struct madkv_leasing *what, time_t hangs_at)
{
    struct madkv_lock *lock;
    int64_t next_ms;
    bool is_found;
    if (madkv_lock_acquire_with(kv, what, &lock) != MADKV_OK)
        return false;
    while (madkv_lock_renew(lock, &next_ms) && time(NULL) < hangs_at)
        poll(NULL, 0, (int)next_ms);
    puts(madkv_lock_renew(lock, &next_ms) ? "hangs" : "lost");
    while (poll(&(struct pollfd){.events = POLLIN}, 1, 100) == 0)
        madkv_delete(kv, "other", 5, &is_found);
    const bool is_lost = !madkv_lock_renew(lock, &next_ms);
    return !madkv_lock_release(&lock) && is_lost;
}

/* It works as an event loop does. */
static bool loses_lease(struct madkv *kv, const struct madkv_leasing *what, time_t hangs_at)
{
    struct pollfd events = {.fd = madkv_descriptor(kv), .events = POLLIN};
    struct madkv_lease_status status = {0};
    struct madkv_result result;
    uint64_t lease;
    if (madkv_lease_start(kv, what, &lease) != MADKV_OK)
        return false;
    while (status.state <= MADKV_LEASE_HELD && time(NULL) < hangs_at && poll(&events, 1, -1) > 0) {
        while (madkv_wait(kv, 0, &result) == MADKV_OK)
            madkv_lease_status(kv, lease, &status);
    }
    puts(status.state == MADKV_LEASE_HELD ? "hangs" : "lost");
    getchar();
    return madkv_lease_status(kv, lease, &status) && status.state == MADKV_LEASE_LOST;
}

int main(int argc, char **argv)
{
    struct madkv *kv;
    assert(argc == 3);
    const struct madkv_leasing what = {.key = argv[2],
                                       .key_size = strlen(argv[2]),
                                       .ttl_ms = TTL_S * 1000ul,
                                       .is_lock = strcmp(argv[2], "lock") == 0};
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (madkv_open(&(struct madkv_options){.server_addrs = argv[1]}, &kv, NULL) != MADKV_OK)
        return 2;
    const bool is_lost =
        (what.is_lock ? loses_lock : loses_lease)(kv, &what, time(NULL) + 2L * TTL_S);
    madkv_close(&kv);
    return !is_lost;
}
