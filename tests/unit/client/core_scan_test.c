/* Scans of the client core. */
#include "tests/unit/client/world.h"
#include "tests/unit/support/test.h"

#include <stdio.h>
#include <stdlib.h>

#include "wire/base/hash.h"

enum {
    PARTITIONS = 3,
    KEYS = 100, /* k000 to k099, key i in partition (i * 7 % 11) % 3 */
};

static uint32_t owner(int key)
{
    return (uint32_t)(key * 7 % 11) % PARTITIONS;
}

/* Answers one SCAN with at most `page` pairs out of the made-up data. */
static void answer_page(struct world *world, const struct sent *sent, int page)
{
    struct wire_kv_call call;
    ck_assert_int_eq(wire_kv_call_decode(buf_span(sent->message.payload), &call), WIRE_OK);
    ck_assert_int_eq(call.op, WIRE_KV_SCAN);
    struct wire_writer pairs = {0};
    struct wire_writer answer = {0};
    uint32_t count = 0;
    bool more = false;
    for (int i = 0; i < KEYS; i++) {
        char key[8];
        snprintf(key, sizeof key, "k%03d", i);
        int from = span_compare(span_text(key), call.key);
        if (owner(i) != sent->to.group || from < 0 || (from == 0 && call.after) ||
            span_compare(span_text(key), call.value) > 0)
            continue;
        more = count == (uint32_t)page || (call.limit != 0 && count == call.limit);
        if (more)
            break;
        wire_kv_page_add(&pairs, span_text(key), call.keys_only ? span_text("") : span_text(key + 1));
        count++;
    }
    wire_kv_page_begin(&answer, more, count);
    wire_write_raw(&answer, wire_writer_span(&pairs));
    world_reply_bytes(world, sent, wire_writer_span(&answer));
    wire_writer_free(&pairs);
    wire_writer_free(&answer);
}

static void check_result(struct client_done *done, int first, int last)
{
    struct wire_reader in = wire_reader_of(buf_span(done->result));
    struct span key, value;
    for (int i = first; i <= last; i++) {
        char expected[16];
        snprintf(expected, sizeof expected, "k%03d", i);
        ck_assert(wire_kv_page_next(&in, &key, &value));
        ck_assert(span_equal(key, span_text(expected)));
        ck_assert(span_equal(value, span_text(expected + 1)));
    }
    ck_assert(!wire_kv_page_next(&in, &key, &value));
    ck_assert_int_eq(wire_read_end(&in), WIRE_OK);
    buf_unref(&done->result);
}

static int count_pairs(const struct client_done *done)
{
    struct wire_reader in = wire_reader_of(buf_span(done->result));
    struct span key, value;
    int count = 0;
    while (wire_kv_page_next(&in, &key, &value))
        count++;
    return count;
}

TEST_CASE("client", "core_scan");

/* The loop index is the size of a page. */
TEST_LOOP(test_core_merges_a_scan_over_partitions_and_pages, 1, 40)
{
    struct world *world = world_new(PARTITIONS, 1);
    uint64_t call = world_call(world, WIRE_KV_SCAN, "k010", "k089");
    world_give_map(world);
    ck_assert_uint_eq(world->send_count, PARTITIONS); /* side by side */
    while (world->done_count == 0) {
        struct sent sent = world_sent(world);
        answer_page(world, &sent, _i);
        answer_page(world, &sent, _i); /* twice: no matter */
        sent_free(&sent);
    }
    struct client_done done = world_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    check_result(&done, 10, 89);
    world_free(world);
}

TEST(test_core_resumes_a_scan_behind_the_last_page)
{
    struct world *world = world_new(PARTITIONS, 3);
    uint64_t call = world_call(world, WIRE_KV_SCAN, "k000", "k099");
    world_give_map(world);
    for (int i = 0; world->done_count == 0; i++) {
        if (world->send_count == 0)
            world_until_send(world);
        struct sent sent = world_sent(world);
        if (i % 4 == 0)
            world_lose(world, sent.to);
        else if (i % 4 == 1)
            world_reply(world, &sent, WIRE_STATUS_NOT_LEADER);
        else
            answer_page(world, &sent, 5);
        sent_free(&sent);
    }
    struct client_done done = world_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    check_result(&done, 0, 99);
    world_free(world);
}

/* The loop index is the size of a page. */
TEST_LOOP(test_core_scans_one_page_at_a_time, 1, 40)
{
    struct world *world = world_new(PARTITIONS, 1);
    char from[16] = "k010";
    int next = 10;
    world_call(world, WIRE_KV_GET, "k", NULL);
    world_give_map(world);
    world_forget(world);
    for (bool more = true; more;) {
        struct client_call call = {
            .op = WIRE_KV_SCAN, .key = span_text(from), .value = span_text("k089"), .one_page = true};
        uint64_t id = world_submit(world, &call);
        for (int i = 0; i < PARTITIONS; i++) {
            struct sent sent = world_sent(world);
            answer_page(world, &sent, _i);
            sent_free(&sent);
        }
        struct client_done done = world_done(world, id, CLIENT_OK, CLIENT_REASON_NONE);
        int count = count_pairs(&done);
        ck_assert_int_gt(count, 0);
        more = done.found;
        check_result(&done, next, next + count - 1);
        next += count;
        snprintf(from, sizeof from, "k%03d", next);
    }
    ck_assert_int_eq(next, 90);
    world_free(world);
}

TEST(test_core_scans_nothing)
{
    struct world *world = world_new(PARTITIONS, 1);
    uint64_t call = world_call(world, WIRE_KV_SCAN, "x", "y");
    world_give_map(world);
    for (int i = 0; i < PARTITIONS; i++) {
        struct sent sent = world_sent(world);
        answer_page(world, &sent, 5);
        sent_free(&sent);
    }
    struct client_done done = world_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
    check_result(&done, 0, -1);
    world_free(world);
}

/* Answers all questions for pages, as a server of an older version if it is one. */
static struct client_done answer_scan(struct world *world, uint64_t call, int page, bool is_old)
{
    while (world->done_count == 0) {
        struct sent sent = world_sent(world);
        struct wire_kv_call asked;
        ck_assert_int_eq(wire_kv_call_decode(buf_span(sent.message.payload), &asked), WIRE_OK);
        if (is_old && (asked.limit != 0 || asked.keys_only))
            world_reply(world, &sent, WIRE_STATUS_MALFORMED);
        else
            answer_page(world, &sent, page);
        sent_free(&sent);
    }
    world_forget(world); /* a page that is no longer needed */
    return world_done(world, call, CLIENT_OK, CLIENT_REASON_NONE);
}

/* A key of `size` bytes: the first one, the last one, and all between them. */
struct made_key {
    size_t size;
    const char *bytes;
};

static const struct {
    struct made_key from, to;
    bool after; /* from itself is left out */
    bool many;  /* two keys or more fit in */
} RANGES[] = {
    {{1, "k"}, {1, "k"}, false, false},
    {{1, "k"}, {1, "k"}, true, false},
    {{1, "l"}, {1, "k"}, false, false},
    {{1, "k"}, {2, "k\0"}, false, true},
    {{1, "k"}, {2, "k\0"}, true, false},
    {{1, "k"}, {2, "k\1"}, true, true},
    {{WIRE_KEY_BYTES_MAX, "kkk"}, {WIRE_KEY_BYTES_MAX, "klk"}, true, false},
    {{WIRE_KEY_BYTES_MAX, "kkk"}, {WIRE_KEY_BYTES_MAX, "kmk"}, true, true},
    {{WIRE_KEY_BYTES_MAX, "k\xff\xff"}, {1, "l"}, true, false},
    {{WIRE_KEY_BYTES_MAX, "k\xff\xff"}, {2, "l\0"}, true, true},
    {{WIRE_KEY_BYTES_MAX, "\xff\xff\xff"}, {1, "\xff"}, true, false},
};

static struct span make_key(const struct made_key *key, char bytes[WIRE_KEY_BYTES_MAX])
{
    if (key->size > 2)
        memset(bytes, key->bytes[2], key->size);
    if (key->size > 1)
        bytes[key->size - 1] = key->bytes[1];
    bytes[0] = key->bytes[0];
    return span_of(bytes, key->size);
}

/* So it is answered while other partitions are down. */
TEST_EACH(test_core_asks_only_the_owner_where_a_scan_can_find_one_key, RANGES)
{
    struct world *world = world_new(PARTITIONS, 1);
    char from[WIRE_KEY_BYTES_MAX], to[WIRE_KEY_BYTES_MAX];
    struct client_call call = {.op = WIRE_KV_SCAN, .after = RANGES[_i].after};
    call.key = make_key(&RANGES[_i].from, from);
    call.value = make_key(&RANGES[_i].to, to);
    uint64_t id = world_submit(world, &call);
    world_give_map(world);
    ck_assert_uint_eq(world->send_count, RANGES[_i].many ? PARTITIONS : 1);
    if (!RANGES[_i].many)
        ck_assert_uint_eq(world->sends[0].to.group,
                          wire_map_partition(wire_hash_slot(call.value), PARTITIONS));
    struct client_done done = answer_scan(world, id, 1, false);
    ck_assert(!done.found);
    check_result(&done, 0, -1);
    world_free(world);
}

/* An odd loop index: the servers are of an older version. */
TEST_LOOP(test_core_ends_a_scan_at_its_limit, 0, 12)
{
    for (int limit = 1; limit <= 30; limit++) {
        struct world *world = world_new(PARTITIONS, 1);
        uint64_t call = world_scan(world, "k010", "k029", (struct client_call){.limit = (uint64_t)limit});
        world_give_map(world);
        struct client_done done = answer_scan(world, call, 1 + _i / 2, _i % 2 != 0);
        ck_assert_int_eq(done.found, limit < 20);
        check_result(&done, 10, limit < 20 ? 9 + limit : 29);
        world_free(world);
    }
}

TEST_LOOP(test_core_leaves_values_out_of_a_scan, 0, 2)
{
    struct world *world = world_new(PARTITIONS, 1);
    uint64_t call = world_scan(world, "k000", "k099", (struct client_call){.keys_only = true});
    world_give_map(world);
    struct client_done done = answer_scan(world, call, 7, _i % 2 != 0);
    struct wire_reader in = wire_reader_of(buf_span(done.result));
    struct span key, value;
    int count = 0;
    for (; wire_kv_page_next(&in, &key, &value); count++)
        ck_assert_uint_eq(value.size, 0);
    ck_assert_int_eq(count, KEYS);
    ck_assert(!done.found);
    buf_unref(&done.result);
    world_free(world);
}

/* From behind the last key each time; no page is larger than one of each partition. */
TEST_LOOP(test_core_scans_a_page_at_a_time, 1, 40)
{
    struct world *world = world_new(PARTITIONS, 1);
    char from[16] = "k010";
    struct client_call how = {.one_page = true};
    int next = 10;
    for (bool more = true; more; how.after = true) {
        uint64_t call = world_scan(world, from, "k089", how);
        if (next == 10)
            world_give_map(world);
        struct client_done done = answer_scan(world, call, _i, false);
        struct wire_reader in = wire_reader_of(buf_span(done.result));
        struct span key, value;
        int count = 0;
        for (; wire_kv_page_next(&in, &key, &value); count++, next++) {
            snprintf(from, sizeof from, "k%03d", next);
            ck_assert(span_equal(key, span_text(from)));
        }
        more = done.found;
        ck_assert(count <= _i * PARTITIONS && (count > 0 || !more));
        buf_unref(&done.result);
    }
    ck_assert_int_eq(next, 90);
    world_free(world);
}

/* Pages that no server may give for SCAN b d: one string each, "more" first. */
static const char *const BAD_PAGES[] = {
    "1",   /* more, but nothing */
    "0a",  /* below the range */
    "0e",  /* above it */
    "0cb", /* not ascending */
    "0cc", /* twice */
    "0b ", /* not a legal key */
};

TEST_EACH(test_core_refuses_a_page_that_makes_no_sense, BAD_PAGES)
{
    struct world *world = world_new(0, 1);
    uint64_t call = world_call(world, WIRE_KV_SCAN, "b", "d");
    struct sent sent = world_sent(world);
    const char *bad = BAD_PAGES[_i];
    struct wire_writer page = {0};
    wire_kv_page_begin(&page, bad[0] == '1', (uint32_t)strlen(bad) - 1);
    for (const char *key = bad + 1; *key != '\0'; key++)
        wire_kv_page_add(&page, span_of(key, 1), span_text("v"));
    world_reply_bytes(world, &sent, wire_writer_span(&page));
    wire_writer_free(&page);
    sent_free(&sent);
    world_expect_done(world, call, CLIENT_FAILED, CLIENT_REASON_BAD_ANSWER);
    world_free(world);
}

TEST(test_core_gives_up_a_scan_at_its_deadline)
{
    struct world *world = world_new(PARTITIONS, 1);
    uint64_t call = world_call_for(world, WIRE_KV_SCAN, "k000", "k099", WIRE_SECOND / 2);
    world_give_map(world);
    struct sent sent = world_sent(world);
    answer_page(world, &sent, 5);
    sent_free(&sent);
    world_pass(world, WIRE_SECOND);
    world_expect_done(world, call, CLIENT_FAILED, CLIENT_REASON_TIMEOUT);
    world_forget(world);
    world_free(world);
}
