#include <stdio.h>

#include "tests/unit/consul/stage.h"
#include "tests/unit/support/test.h"

#define SAYS(line, answer) ck_assert_str_eq(stage_ask(&stage, line), answer)
#define SAYS_ALSO(line, part)                                                                      \
    ck_assert_msg(strstr(stage_ask(&stage, line), part), "%s", stage.said.data)
#define OPERATION(verb, key, more) "{\"KV\":{\"Verb\":\"" verb "\",\"Key\":\"" key "\"" more "}}"

static struct stage stage;

static void teardown(void)
{
    stage_clear(&stage);
}

static uint64_t index_of(const char *line)
{
    stage_ask(&stage, line);
    return stage.last.done.index;
}

/* Asks with each number from 10 on between the two texts. */
static void ask_many(const char *before, const char *after, int count)
{
    char line[100];
    for (int i = 10; i < 10 + count; i++) {
        snprintf(line, sizeof line, "%s%d%s", before, i, after);
        SAYS(line, "200 true");
    }
}

TEST_CASE("consul", "rules", .teardown = teardown);

TEST(test_consul_write_that_changes_nothing_keeps_its_index)
{
    SAYS("PUT kv/a\"?flags=7", "200 true");
    const unsigned write_count = stage.write_count;
    SAYS("PUT kv/a\"?flags=7", "200 true");
    SAYS("DELETE kv/none", "200 true");
    ck_assert_uint_eq(stage.write_count, write_count);
    SAYS("GET kv/a\"", "200 [{\"LockIndex\":0,\"Key\":\"a\\\"\",\"Flags\":7,\"Value\":null,"
                       "\"CreateIndex\":2,\"ModifyIndex\":2}]");
}

TEST(test_consul_cas_compares_the_index)
{
    SAYS("PUT kv/a?cas=1 x", "200 false");
    SAYS("PUT kv/a?cas=0 x", "200 true");
    SAYS("PUT kv/a?cas=0 y", "200 false");
    SAYS("PUT kv/a?cas=2 z", "200 true");
    SAYS("DELETE kv/a?cas=2", "200 false");
    SAYS("GET kv/a?raw", "200 z");
    SAYS("DELETE kv/a?cas=3", "200 true");
    SAYS("DELETE kv/a?cas=3", "200 true");
    SAYS("GET kv/a?raw", "404 ");
}

TEST(test_consul_index_follows_the_clock_but_never_falls)
{
    stage.now_us = 1000;
    SAYS("PUT kv/a x", "200 true");
    ck_assert_uint_eq(index_of("GET kv/a"), 1000);
    stage.now_us = 5;
    SAYS("PUT kv/a y", "200 true");
    ck_assert_uint_eq(index_of("GET kv/a"), 1001);
}

TEST(test_consul_delete_raises_only_the_indexes_of_its_folder)
{
    ask_many("PUT kv/a/", "", 2);
    SAYS("PUT kv/b/k", "200 true");
    SAYS("DELETE kv/a/11", "200 true");
    ck_assert_uint_eq(index_of("GET kv/a/?recurse"), 5);
    ck_assert_uint_eq(index_of("GET kv/a?recurse"), 5);
    ck_assert_uint_eq(index_of("GET kv/a/11"), 5);
    ck_assert_uint_eq(index_of("GET kv/a/10"), 2);
    ck_assert_uint_eq(index_of("GET kv/b/?recurse"), 4);
    ck_assert_uint_eq(index_of("GET kv/b/?keys"), 4);
    ck_assert_uint_eq(index_of("GET kv/c/k"), 1);
}

TEST(test_consul_query_blocks_only_on_its_own_index)
{
    SAYS("PUT kv/a", "200 true");
    const char *const lines[] = {"GET kv/a?index=2", "GET kv/a?index=1", "GET kv/a?index=3",
                                 "GET kv/a"};
    for (size_t i = 0; i < 4; i++) {
        stage_ask(&stage, lines[i]);
        ck_assert(task_is_unchanged(&stage.last) == (i == 0));
    }
}

TEST(test_consul_common_requests_take_one_fetch)
{
    stage_ask(&stage, "create {\"Checks\":[]}");
    stage.fetch_count = 0;
    SAYS("PUT kv/a/b x", "200 true");
    SAYS("PUT kv/a/b?cas=3 y", "200 true");
    SAYS("GET kv/a/b?raw", "200 y");
    SAYS("PUT kv/a/b?acquire=" ANN, "200 true");
    ck_assert_uint_eq(stage.fetch_count, 4);
}

TEST(test_consul_tasks_of_one_transaction_see_the_earlier_ones)
{
    const char *const lines[] = {
        "PUT kv/a?cas=0 x", "txn [" OPERATION("set", "b", "") "," OPERATION("cas", "a", "") "]",
        "PUT kv/a?cas=2 y", ("PUT kv/c?acquire=" ANN)};
    const unsigned statuses[] = {200, 409, 200, 500};
    struct task tasks[4];
    for (size_t i = 0; i < 4; i++)
        ck_assert(stage_parse(&stage, span_text(lines[i]), &tasks[i]));
    stage_commit(&stage, tasks, 4);
    for (size_t i = 0; i < 4; i++) {
        ck_assert_uint_eq(tasks[i].status, statuses[i]);
        task_clear(&tasks[i]);
    }
    SAYS("GET kv/?keys", "200 [\"a\"]");
    SAYS_ALSO("GET kv/a", "\"eQ==\",\"CreateIndex\":2,\"ModifyIndex\":3");
}

TEST(test_consul_transaction_sees_its_writes_and_reports_each_error)
{
    SAYS("PUT kv/t/old", "200 true");
    SAYS(
        "txn [" OPERATION("delete-tree", "t/", "") "," OPERATION(
            "set", "t/new", ",\"Value\":\"eA==\"") "," OPERATION("get-tree", "t",
                                                                 "") "," OPERATION("get-or-empty",
                                                                                   "t/old", "") "]",
        "200 {\"Results\":[{\"KV\":{\"LockIndex\":0,\"Key\":\"t/new\",\"Flags\":0,\"Value\":null,"
        "\"CreateIndex\":3,\"ModifyIndex\":3}},{\"KV\":{\"LockIndex\":0,\"Key\":\"t/"
        "new\",\"Flags\":0,"
        "\"Value\":\"eA==\",\"CreateIndex\":3,\"ModifyIndex\":3}},{\"KV\":{\"LockIndex\":0,\"Key\":"
        "\"t/"
        "old\",\"Flags\":0,\"Value\":null,\"CreateIndex\":0,\"ModifyIndex\":0}}],\"Errors\":null}");
    SAYS("txn [" OPERATION("check-not-exists", "t/new", "") "," OPERATION(
             "delete", "t/new", "") "," OPERATION("get", "t/new", "") "]",
         "409 {\"Results\":null,\"Errors\":[{\"OpIndex\":0,\"What\":\"key \\\"t/new\\\" exists\"},"
         "{\"OpIndex\":2,\"What\":\"key \\\"t/new\\\" doesn't exist\"}]}");
    SAYS("GET kv/t/new?raw", "200 x");
}

TEST(test_consul_lock_has_one_holder)
{
    SAYS("create {\"ttl\":\"10.0s\"}", "200 {\"ID\":\"" ANN "\"}");
    SAYS("create {\"Checks\":[]}", "200 {\"ID\":\"" BOB "\"}");
    ck_assert_uint_eq(stage_find(&stage, "session/" ANN)->ttl_ms, 20000);
    ck_assert_uint_eq(stage_find(&stage, "session/" BOB)->ttl_ms, 0);
    SAYS_ALSO("renew/" ANN, "\"TTL\":\"10.0s\",\"NodeChecks\":[]");
    SAYS("PUT kv/l?acquire=" ANN, "200 true");
    SAYS("PUT kv/l?acquire=" ANN, "200 true");
    SAYS("PUT kv/l?acquire=" BOB, "200 false");
    SAYS("PUT kv/l?release=" BOB, "200 false");
    SAYS_ALSO("txn [" OPERATION("check-session", "l", ",\"Session\":\"" BOB "\"") "]", "409 ");
    SAYS_ALSO("txn [" OPERATION("check-session", "l", ",\"Session\":\"" ANN "\"") "]", "200 ");
    SAYS("PUT kv/l?release=" ANN, "200 true");
    ck_assert_ptr_null(stage_find(&stage, "held/" ANN "/l"));
    SAYS("PUT kv/l?acquire=" BOB, "200 true");
    SAYS_ALSO("GET kv/l", "\"LockIndex\":2");
    SAYS("PUT kv/l x", "200 true");
    SAYS_ALSO("GET kv/l", BOB);
}

/* The first request that meets the key after the session has expired. */
static const char *const MEETINGS[][2] = {
    {"GET kv/l", "\"Value\":\"eA==\",\"CreateIndex\":4,\"ModifyIndex\":5"},
    {"GET kv/?recurse", "\"Value\":\"eA==\",\"CreateIndex\":4,\"ModifyIndex\":5"},
    {"PUT kv/l?acquire=" BOB, "200 false"},
    {"PUT kv/l?release=" ANN, "200 false"},
    {"PUT kv/l?cas=4", "200 false"},
    {"txn [" OPERATION("check-session", "l", ",\"Session\":\"" ANN "\"") "]", "409 "},
    {"destroy/" ANN, "200 true"},
};

TEST_EACH(test_consul_lock_of_an_expired_session_is_released_with_its_delay, MEETINGS)
{
    stage_ask(&stage, "create {\"TTL\":\"10s\",\"LockDelay\":\"2m\"}");
    stage_ask(&stage, "create {\"TTL\":\"10s\"}");
    SAYS("PUT kv/l?acquire=" ANN " x", "200 true");
    stage_set(&stage, "session/" ANN, NULL);
    SAYS_ALSO(MEETINGS[_i][0], MEETINGS[_i][1]);
    ck_assert_uint_eq(stage_find(&stage, "delay/l")->ttl_ms, 60000);
    ck_assert_ptr_null(stage_find(&stage, "held/" ANN "/l"));
    SAYS_ALSO("renew/" ANN, "404 ");
    stage_set(&stage, "delay/l", NULL);
    SAYS("PUT kv/l?acquire=" BOB, "200 true");
}

TEST(test_consul_end_of_a_session_deletes_its_keys_page_by_page)
{
    stage.shrinks = 3;
    stage_ask(&stage, "create {\"TTL\":\"10s\",\"Behavior\":\"delete\",\"LockDelay\":0}");
    stage_ask(&stage, "create {\"TTL\":\"10s\",\"Behavior\":\"delete\",\"LockDelay\":0}");
    ask_many("PUT kv/a", "?acquire=" ANN, 10);
    ask_many("PUT kv/b", "?acquire=" BOB, 10);
    stage_set(&stage, "session/" BOB, NULL);
    struct task sweep = {.kind = TASK_TIDY, .shrinks = stage.shrinks};
    for (bool goes_on = true; goes_on; goes_on = task_advance(&sweep))
        stage_commit(&stage, &sweep, 1);
    task_clear(&sweep);
    SAYS("GET kv/b?keys", "404 ");
    SAYS_ALSO("GET kv/a19", ANN);
    const uint64_t index = index_of("list");
    SAYS("destroy/" ANN, "200 true");
    SAYS("list", "200 []");
    ck_assert_uint_gt(stage.last.done.index, index);
    ck_assert_uint_eq(stage.count, 2); /* the indexes */
}

TEST_LOOP(test_consul_pages_of_any_size_give_the_same_answers, 0, 8)
{
    stage.shrinks = (unsigned)_i;
    ask_many("PUT kv/a/b/", "", 20);
    ask_many("PUT kv/a/c", "/d", 2);
    SAYS("PUT kv/a/", "200 true");
    SAYS("PUT kv/b", "200 true");
    SAYS("GET kv/a/?keys&separator=/", "200 [\"a/\",\"a/b/\",\"a/c10/\",\"a/c11/\"]");
    SAYS("GET kv/?keys&separator=/", "200 [\"a/\",\"b\"]");
    SAYS_ALSO("GET kv/a/b/?recurse", "\"ModifyIndex\":21}]");
    ck_assert_uint_eq(stage.last.done.index, 21);
    SAYS("DELETE kv/a/?recurse", "200 true");
    SAYS("GET kv/?keys", "200 [\"b\"]");
}

TEST(test_consul_list_that_missed_a_change_has_a_lower_index_than_the_next)
{
    struct task list;
    stage.shrinks = 5;
    ask_many("PUT kv/a/", "", 12);
    ck_assert(stage_parse(&stage, span_text("GET kv/a/?recurse"), &list));
    stage_commit(&stage, &list, 1);
    ck_assert(task_advance(&list));
    SAYS("PUT kv/a/10 missed", "200 true");
    SAYS("PUT kv/a/21 seen", "200 true");
    stage_commit(&stage, &list, 1);
    ck_assert(!task_advance(&list));
    ck_assert_uint_lt(list.done.index, index_of("GET kv/a/?recurse"));
    task_clear(&list);
}

#define X51 "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"
#define LONG "a/" X51 X51 X51 X51 X51 X51 X51 "\xc3\xa9" /* its stem ends within a character */

TEST_LOOP(test_consul_long_keys_are_listed_in_order_and_deleted_by_their_whole_prefix, 0, 8)
{
    const char *const lines[] = {"PUT kv/" LONG "/d",   "PUT kv/" LONG "/c/2",
                                 "PUT kv/" LONG "/c/1", "PUT kv/" LONG "/b",
                                 "PUT kv/" LONG "z",    "PUT kv/" LONG "/a?acquire=" ANN};
    stage.shrinks = (unsigned)_i;
    stage_ask(&stage, "create {\"TTL\":\"10s\",\"Behavior\":\"delete\"}");
    for (size_t i = 0; i < 6; i++)
        SAYS(lines[i], "200 true");
    SAYS("GET kv/?keys&seperator=/", "200 [\"a/\"]");
    SAYS("GET kv/" LONG "/?keys&separator=/",
         "200 [\"" LONG "/a\",\"" LONG "/b\",\"" LONG "/c/\",\"" LONG "/d\"]");
    SAYS("GET kv/" LONG "/e?recurse", "404 ");
    SAYS_ALSO("GET kv/" LONG "/a", "\"Key\":\"" LONG "/a\"");
    SAYS("destroy/" ANN, "200 true");
    SAYS_ALSO("txn [" OPERATION("lock", LONG "/a", "") "]", "lock delay");
    SAYS("DELETE kv/" LONG "/c?recurse", "200 true");
    SAYS_ALSO("txn [" OPERATION("delete-tree", LONG "/d", "") "]", "200 ");
    SAYS("GET kv/?keys", "200 [\"" LONG "/b\",\"" LONG "z\"]");
}

static const char *const DAMAGES[][2] = {
    {"kv/a", "GET kv/a"},           {"kv/a", "PUT kv/a?cas=0"},
    {"kv/a", "DELETE kv/?recurse"}, {"kv/\xff", "GET kv/?keys"},
    {"index/all", "PUT kv/a"},      {"session/" ANN, "renew/" ANN},
    {"session/" ANN, "info/" ANN},  {"session/" ANN, "PUT kv/a?acquire=" ANN},
};

TEST_EACH(test_consul_damaged_record_is_an_error_and_never_absent, DAMAGES)
{
    stage_set(&stage, DAMAGES[_i][0], "text");
    SAYS_ALSO(DAMAGES[_i][1], "500 the key ");
    ck_assert_uint_eq(stage.write_count, 0);
}
