/* The store beside a plain map, with caches so small that they evict all the time. A seed draws
 * writes, TTLs, sweeps, checkpoints, snapshots of both kinds, and scans in both directions. */
#include <stdio.h>
#include "server/machine/kv_sweep.h"
#include "server/store/kv_expiring.h"
#include "server/store/kv_value.h"
#include "server/store/kv_view.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"
#include "wire/kv/kv.h"

enum { KEYS_MAX = 3000, TEXT_BYTES = 64, STEPS = 20000, SEEDS = 8, MARK_MS = 1000000 };

/* Check reports each assertion to its parent, which would take too long here. */
#define REQUIRE(condition) require(condition, #condition)

struct pair {
    uint64_t version; /* 0: there is none */
    uint64_t expiry;
};

struct map {
    struct pair pairs[KEYS_MAX];
};

static struct {
    struct wire_random random;
    uint64_t step;
    int keys;
    struct smr_base base;
    struct kv_store store;
    struct kv_sweep sweep;
    struct wire_writer part, stored; /* of the last freeze; scratch */
    struct map now, marked;          /* what the store has, and had at the mark */
    struct wire_view mark;           /* undo_id 0: there is none */
    bool is_saved;                   /* the frozen changes are in the base */
} world;

static void require(bool holds, const char *text)
{
    if (!holds)
        ck_abort_msg("step %d: %s", (int)world.step, text);
}

static int below(int bound)
{
    return (int)wire_random_below(&world.random, (uint64_t)bound);
}

/* They ascend. Half of them share more bytes than the B+tree keeps in its nodes. */
static struct span key_of(int at, char text[TEXT_BYTES])
{
    snprintf(text, TEXT_BYTES, at < world.keys / 2 ? "a%04d" : "b/with/a/long/prefix/%04d", at);
    return span_text(text);
}

static struct span stored_of(struct pair pair)
{
    const struct kv_head head = {pair.version, pair.expiry};
    if (pair.version == 0)
        return span_of(NULL, 0);
    return kv_value_store(&head, span_of("0123456789", pair.version % 10), &world.stored);
}

static bool is_alive(struct pair pair, uint64_t now_ms)
{
    return pair.version != 0 && (pair.expiry == 0 || pair.expiry > now_ms);
}

/* --- writes ----------------------------------------------------------------------------------- */

/* As a CHECK does, it finds all keys before it changes the first. */
static void change_some(void)
{
    enum { COUNT_MAX = 6 };
    struct kv_found found[COUNT_MAX];
    char key[TEXT_BYTES];
    const int count = 1 + below(COUNT_MAX);
    const int first = below(below(2) == 0 ? 20 : world.keys - COUNT_MAX + 1);
    for (int i = 0; i < count; i++) {
        const struct pair old = world.now.pairs[first + i];
        const bool reads = below(2) == 0;
        found[i] = kv_store_find(&world.store, key_of(first + i, key), reads);
        REQUIRE(found[i].is_there == is_alive(old, world.store.now_ms));
        REQUIRE(found[i].bytes == stored_of(old).size);
        REQUIRE(found[i].version == old.version && found[i].expiry == old.expiry);
        REQUIRE(!reads || !found[i].is_there || span_equal(found[i].value, stored_of(old)));
    }
    for (int i = 0; i < count; i++) {
        struct pair *pair = &world.now.pairs[first + i];
        *pair = (struct pair){.version = below(4) == 0 ? 0 : world.step};
        if (pair->version != 0 && below(4) != 0) /* many expire at the same time */
            pair->expiry = (world.store.now_ms / 100 + 1 + (uint64_t)below(100)) * 100;
        kv_store_replace(&world.store, &found[i], key_of(first + i, key), stored_of(*pair));
    }
}

/* Returns true if it removed a pair. */
static bool sweep(void)
{
    struct wire_writer command = {0};
    struct wire_kv_call call;
    char key[TEXT_BYTES];
    while (kv_sweep_lacks_pairs(&world.sweep, &world.store))
        kv_sweep_index(&world.sweep, &world.store);
    kv_sweep_chore(&world.sweep, &world.store, &command);
    REQUIRE(wire_kv_call_decode(wire_writer_span(&command), &call) == WIRE_OK);
    const bool has_removed = kv_sweep_run(&world.sweep, &world.store, call.value);
    for (int at = 0; at < world.keys; at++) {
        struct pair *pair = &world.now.pairs[at];
        if (pair->version != 0 && !is_alive(*pair, world.store.now_ms) &&
            kv_store_stored(&world.store, key_of(at, key)).size == 0)
            *pair = (struct pair){0};
    }
    wire_writer_free(&command);
    return has_removed;
}

/* --- checkpoints ------------------------------------------------------------------------------ */

static void advance_checkpoint(void)
{
    if (!world.store.is_frozen) {
        wire_writer_clear(&world.part);
        kv_store_freeze(&world.store, &world.part);
    } else if (world.is_saved) {
        kv_store_thaw(&world.store);
        world.is_saved = false;
    } else if (below(4) == 0) {
        kv_store_unfreeze(&world.store);
    } else {
        world.is_saved = kv_store_save(&world.store, wire_writer_span(&world.part)) == WIRE_OK;
    }
}

/* The base gets another replica's state, in which any key may differ. */
static void install_snapshot(void)
{
    const struct smr_base_ops *ops = world.base.ops;
    struct smr_base other = smr_memory_base_new();
    struct kv_store sender;
    char key[TEXT_BYTES];
    kv_store_init(&sender, &other);
    sender.now_ms = world.store.now_ms;
    ops->stage(world.base.self, true);
    for (int at = 0; at < world.keys; at++) {
        struct pair *pair = &world.now.pairs[at];
        if (below(2) == 0)
            *pair = (struct pair){.version = below(2) == 0 ? 0 : world.step};
        kv_store_set(&sender, key_of(at, key), stored_of(*pair));
        if (pair->version != 0)
            ops->put(world.base.self, key_of(at, key), stored_of(*pair));
    }
    wire_writer_clear(&world.part);
    kv_store_freeze(&sender, &world.part);
    REQUIRE(ops->stage_commit(world.base.self, span_text("mark")) == WIRE_OK);
    REQUIRE(ops->install(world.base.self, wire_writer_span(&world.part)) == WIRE_OK);
    REQUIRE(kv_store_restore(&world.store, wire_writer_span(&world.part)));
    kv_sweep_restart(&world.sweep);
    world.store.now_ms = sender.now_ms;
    world.mark.undo_id = 0;
    world.is_saved = false;
    kv_store_clear(&sender);
    smr_memory_base_free(&other);
}

/* --- reads ------------------------------------------------------------------------------------ */

struct expectation {
    const struct map *map;
    uint64_t now_ms;
    int at, end, direction; /* the keys that are left; `end` is not one of them */
    int wanted;             /* so many more */
};

static void skip_absent(struct expectation *self)
{
    while (self->at != self->end && !is_alive(self->map->pairs[self->at], self->now_ms))
        self->at += self->direction;
}

static bool expect_pair(void *context, struct span key, struct span stored)
{
    struct expectation *self = context;
    char text[TEXT_BYTES];
    skip_absent(self);
    REQUIRE(self->at != self->end && self->wanted > 0);
    REQUIRE(span_equal(key, key_of(self->at, text)));
    REQUIRE(span_equal(stored, stored_of(self->map->pairs[self->at])));
    self->at += self->direction;
    return --self->wanted > 0;
}

static void scan_some(bool at_mark)
{
    char from[TEXT_BYTES];
    char to[TEXT_BYTES];
    struct kv_view view = {.given = world.mark};
    const int low = below(world.keys);
    const int high = low + below(world.keys - low);
    const struct wire_bounds bounds = {key_of(low, from), key_of(high, to), below(2), below(2)};
    struct expectation expected = {.map = at_mark ? &world.marked : &world.now,
                                   .now_ms = at_mark ? world.mark.alive_ms : world.store.now_ms,
                                   .at = bounds.reverse ? high - bounds.after : low + bounds.after,
                                   .end = bounds.reverse ? low - 1 : high + 1,
                                   .direction = bounds.reverse ? -1 : 1,
                                   .wanted = 1 + below(50)};
    world.store.view = at_mark ? &view : NULL;
    (at_mark ? kv_view_scan : kv_store_scan)(&world.store, &bounds, expect_pair, &expected);
    world.store.view = NULL;
    skip_absent(&expected);
    REQUIRE(view.state == WIRE_READ_DONE && (expected.wanted == 0 || expected.at == expected.end));
}

static void take_mark(void)
{
    struct kv_undo *undo = &world.store.undo;
    kv_undo_mark(undo, 1, world.store.now_ms + MARK_MS);
    world.marked = world.now;
    world.mark = (struct wire_view){.undo_id = undo->id,
                                    .first = undo->place,
                                    .last = undo->place,
                                    .gone_ms = world.store.now_ms,
                                    .alive_ms = world.store.now_ms};
}

static void find_at_mark(void)
{
    char key[TEXT_BYTES];
    struct kv_view view = {.given = world.mark};
    const int at = below(world.keys);
    const bool reads = below(2) == 0;
    const struct pair pair = world.marked.pairs[at];
    world.store.view = &view;
    const struct kv_found found = kv_view_find(&world.store, key_of(at, key), reads);
    world.store.view = NULL;
    REQUIRE(view.state == WIRE_READ_DONE && found.is_there == is_alive(pair, world.mark.alive_ms));
    if (found.is_there && (reads || found.value.size > 0))
        REQUIRE(span_equal(found.value, stored_of(pair)));
    else if (found.is_there)
        REQUIRE(found.version == pair.version && found.expiry == pair.expiry);
}

static void get_some(void)
{
    char keys[SMR_PREFETCH_MAX][TEXT_BYTES];
    struct smr_lookup lookups[SMR_PREFETCH_MAX];
    const int first = below(world.keys - SMR_PREFETCH_MAX + 1);
    for (int i = 0; i < SMR_PREFETCH_MAX; i++)
        lookups[i] = (struct smr_lookup){key_of(first + i, keys[i]), below(2) == 0};
    kv_store_prefetch(&world.store, lookups, SMR_PREFETCH_MAX);
    for (int i = 0; i < SMR_PREFETCH_MAX; i++) {
        const struct pair pair = world.now.pairs[first + i];
        struct span stored;
        const bool is_there = kv_store_get(&world.store, lookups[i].key, &stored);
        REQUIRE(is_there == is_alive(pair, world.store.now_ms));
        REQUIRE(!is_there || span_equal(stored, stored_of(pair)));
    }
}

/* The pages must have each key with such an expiry once, in order. */
static void list_expiring(void)
{
    const uint64_t until_ms = world.store.now_ms + (uint64_t)below(12000);
    struct wire_cursor cursor = {0};
    struct smr_expiry after = {0};
    int left = 0;
    for (int at = 0; at < world.keys; at++)
        left += world.now.pairs[at].expiry != 0 && world.now.pairs[at].expiry < until_ms;
    while (after.time_ms < until_ms) {
        struct kv_expiring *page = kv_expiring_list(&world.store, after, until_ms);
        if (page == NULL)
            return;
        for (size_t i = 0; i < page->count; i++, left--) {
            const struct smr_expiry entry = page->entries[i];
            REQUIRE(smr_expiry_compare(entry, i == 0 ? after : page->entries[i - 1]) > 0);
            REQUIRE(kv_value_expiry(kv_store_stored(&world.store, entry.key)) == entry.time_ms);
        }
        REQUIRE(smr_expiry_compare(page->end, after) > 0);
        wire_cursor_set(&cursor, page->end.key);
        after = (struct smr_expiry){page->end.time_ms, wire_cursor_key(&cursor)};
        kv_expiring_free(&page);
    }
    REQUIRE(left == 0);
}

static void compare_totals(void)
{
    struct smr_totals totals = {0};
    char key[TEXT_BYTES];
    uint64_t expiring = 0;
    for (int at = 0; at < world.keys; at++) {
        expiring += world.now.pairs[at].expiry != 0;
        if (world.now.pairs[at].version != 0)
            smr_totals_add(&totals, key_of(at, key), stored_of(world.now.pairs[at]));
    }
    REQUIRE(totals.pairs == world.store.records && totals.bytes == world.store.bytes);
    REQUIRE(totals.hash_sum == world.store.hash_sum && expiring == world.store.expiring);
    REQUIRE(world.store.due.bytes <= world.store.due.bytes_max);
}

static void step(int checkpoint_share)
{
    const int dice = below(10000);
    world.store.now_ms += (uint64_t)below(3);
    kv_store_ask(&world.store, 0);
    kv_undo_advance(&world.store.undo, ++world.step, world.store.now_ms);
    if (dice < checkpoint_share)
        advance_checkpoint();
    else if (dice < 8000)
        change_some();
    else if (dice < 8500 && world.mark.undo_id != 0)
        find_at_mark();
    else if (dice < 9500)
        scan_some(world.mark.undo_id != 0 && below(2) == 0);
    else if (dice < 9880)
        get_some();
    else if (dice < 9940)
        sweep();
    else if (dice < 9960)
        take_mark();
    else if (dice < 9980)
        list_expiring();
    else if (dice < 9998)
        compare_totals();
    else
        install_snapshot();
}

static void begin_world(uint64_t seed, int keys, size_t known_max)
{
    memset(&world, 0, sizeof world);
    world.random.state = seed;
    world.keys = keys;
    world.base = smr_memory_base_new();
    world.base.is_cold = true;
    kv_store_init(&world.store, &world.base);
    world.store.known = (struct kv_known){.secret = {seed}, .count_max = known_max};
    world.store.due.bytes_max = 4000;
}

static void end_world(void)
{
    kv_store_clear(&world.store);
    kv_sweep_free(&world.sweep);
    smr_memory_base_free(&world.base);
    wire_writer_free(&world.part);
    wire_writer_free(&world.stored);
}

TEST_CASE("kv_known", "kv_known", .timeout_s = 120);

TEST_LOOP(test_store_with_small_caches_agrees_with_a_plain_map, 0, SEEDS)
{
    begin_world((uint64_t)_i + 1, _i % 2 == 0 ? 100 : KEYS_MAX, _i % 4 < 2 ? 4 : 64);
    while (world.step < STEPS)
        step(_i < SEEDS / 2 ? 500 : 10);
    world.store.now_ms += MARK_MS;
    while (sweep())
        continue;
    compare_totals();
    ck_assert_uint_eq(world.store.expiring, 0);
    end_world();
}

/* --- single cases ----------------------------------------------------------------------------- */

static void put_and_save(int first, int count)
{
    char key[TEXT_BYTES];
    for (int at = first; at < first + count; at++)
        kv_store_set(&world.store, key_of(at, key), span_text("value"));
    do
        advance_checkpoint();
    while (world.store.is_frozen || world.store.active.count > 0);
}

static bool is_known(int at)
{
    char key[TEXT_BYTES];
    const struct kv_known *known = &world.store.known;
    return kv_known_find(known, kv_known_fingerprint(known, key_of(at, key))) != NULL;
}

TEST(test_table_keeps_busy_keys_and_returns_to_its_bound)
{
    enum { KNOWN_MAX = 256, BUSY = 16 };
    begin_world(1, KEYS_MAX, KNOWN_MAX);
    put_and_save(0, 4 * KNOWN_MAX);
    ck_assert_uint_eq(world.store.known.count, 4L * KNOWN_MAX); /* all were unsaved */
    for (int at = 4 * KNOWN_MAX; at + BUSY <= KEYS_MAX; at += BUSY) {
        put_and_save(0, BUSY);
        put_and_save(at, BUSY);
        for (int busy = 0; busy < BUSY && at > 6 * KNOWN_MAX; busy++)
            REQUIRE(is_known(busy));
    }
    ck_assert_uint_le(world.store.known.count, KNOWN_MAX);
    end_world();
}

TEST(test_known_pair_that_the_base_lacks_is_damage)
{
    char key[TEXT_BYTES];
    begin_world(1, KEYS_MAX, 4);
    put_and_save(0, 1);
    world.base.ops->begin(world.base.self);
    world.base.ops->put(world.base.self, key_of(0, key), span_of(NULL, 0));
    ck_assert_int_eq(world.base.ops->commit(world.base.self, span_text("image")), WIRE_OK);
    ck_assert(kv_store_find(&world.store, key_of(0, key), false).is_there); /* it reads no base */
    ck_assert(!smr_memory_base_is_lost(world.base));
    kv_store_find(&world.store, key_of(0, key), true);
    ck_assert(smr_memory_base_is_lost(world.base));
    end_world();
}

TEST(test_each_store_has_its_own_secret)
{
    struct smr_base base = smr_memory_base_new();
    struct kv_store stores[2];
    struct kv_fingerprint keys[2];
    for (int i = 0; i < 2; i++) {
        kv_store_init(&stores[i], &base);
        kv_store_clear(&stores[i]); /* as when it takes a snapshot */
        keys[i] = kv_known_fingerprint(&stores[i].known, span_text("key"));
    }
    ck_assert_uint_ne(keys[0].words[0], keys[1].words[0]);
    smr_memory_base_free(&base);
}
