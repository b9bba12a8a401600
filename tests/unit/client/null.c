/* null-client SERVER: passes NULL for each result of madkv.h, and checks that the calls still do
 * their work. tests/cluster/library_tests.py runs it. */
#include <err.h>
#include <string.h>

#include "client/madkv.h"

#define REQUIRE(condition) ((condition) ? (void)0 : errx(1, "line %d: %s", __LINE__, #condition))

static const struct madkv_range ALL = {0};

static bool read_all(struct madkv_tx *tx, void *argument)
{
    struct madkv_bytes value;
    struct madkv_page pairs;
    bool found;
    (void)argument;
    REQUIRE(madkv_tx_get(tx, "a", 1, NULL, &value) == MADKV_TX_OK && value.size == 1);
    REQUIRE(madkv_tx_get(tx, "a", 1, &found, NULL) == MADKV_TX_OK && found);
    REQUIRE(madkv_tx_get_many(tx, &value, 1, NULL) == MADKV_TX_OK);
    REQUIRE(madkv_tx_scan(tx, &ALL, false, NULL) == MADKV_TX_OK);
    REQUIRE(madkv_tx_scan(tx, &ALL, false, &pairs) == MADKV_TX_OK);
    REQUIRE(madkv_page_next(&pairs, NULL, NULL) && !madkv_page_next(&pairs, NULL, NULL));
    return true;
}

static void use_keys(struct madkv *kv)
{
    struct madkv_effect put = {MADKV_DO_PUT, "a", 1, "1", 1, .life_ms = MADKV_IF_NEW(1000)};
    REQUIRE(madkv_check(kv, NULL, 0, &put, 1, NULL) == MADKV_INVALID);
    REQUIRE(strstr(madkv_problem(kv), "MADKV_IF_NEW") != NULL);
    put.life_ms = MADKV_EVER;
    REQUIRE(madkv_check(kv, NULL, 0, &put, 1, NULL) == MADKV_OK);
    REQUIRE(madkv_next_item(kv, NULL) && !madkv_next_item(kv, NULL));
    REQUIRE(madkv_get_item(kv, "a", 1, NULL) == MADKV_OK);
    REQUIRE(madkv_count(kv, &ALL, NULL) == MADKV_OK);
    REQUIRE(madkv_transact(kv, read_all, NULL) == MADKV_TX_OK);
    REQUIRE(madkv_scan_with(kv, &ALL) == MADKV_OK);
    REQUIRE(madkv_next(kv, NULL, NULL) && !madkv_next(kv, NULL, NULL));
    REQUIRE(madkv_delete_prefix(kv, "a", 1, NULL) == MADKV_OK);
    REQUIRE(madkv_scan_with(kv, &ALL) == MADKV_OK && !madkv_next(kv, NULL, NULL));
}

static void use_watches_and_leases(struct madkv *kv)
{
    struct madkv_result result;
    struct madkv_lock *lock;
    uint64_t watch;
    REQUIRE(madkv_watch(kv, &(struct madkv_watching){0}, &watch) == MADKV_OK);
    REQUIRE(madkv_wait(kv, -1, NULL) == MADKV_OK && madkv_next_event(kv, NULL));
    madkv_unwatch(kv, watch);
    REQUIRE(madkv_lock_acquire(kv, &(struct madkv_locking){"b", 1, .ttl_ms = 1000000}, &lock) ==
            MADKV_OK);
    REQUIRE(madkv_lock_renew(lock, NULL) && madkv_lock_release(&lock));
    REQUIRE(madkv_lease_start(kv, &(struct madkv_leasing){.key = "c", .key_size = 1}, NULL) ==
            MADKV_OK);
    REQUIRE(madkv_wait(kv, -1, &result) == MADKV_OK && madkv_lease_status(kv, result.call, NULL));
}

int main(int argc, char **argv)
{
    struct madkv *kv;
    REQUIRE(argc == 2);
    REQUIRE(madkv_open(&(struct madkv_options){.server_addrs = argv[1]}, &kv, NULL) == MADKV_OK);
    use_keys(kv);
    use_watches_and_leases(kv);
    madkv_close(&kv);
    return 0;
}
