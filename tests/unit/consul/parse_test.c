#include "client/http/consul/parse.h"
#include "tests/unit/consul/stage.h"
#include "tests/unit/support/test.h"

TEST_CASE("consul", "parse");

static const struct {
    const char *text;
    uint64_t ns;
} DURATIONS[] = {{"0", 0},          {"10s", 10000000000}, {"0.001s", 1000000},        {".5us", 500},
                 {"7.ms", 7000000}, {"3ns", 3},           {"1h1m1.5s", 3661500000000}};

TEST_EACH(test_consul_reads_durations, DURATIONS)
{
    uint64_t ns = 1;
    ck_assert(parse_duration(span_text(DURATIONS[_i].text), &ns));
    ck_assert_uint_eq(ns, DURATIONS[_i].ns);
}

static const char *const NO_DURATIONS[] = {"",   "5",   "s",      ".s",      "-1s",
                                           "1d", "1s ", "1.2.3s", "9999999h"};

TEST_EACH(test_consul_refuses_other_durations, NO_DURATIONS)
{
    uint64_t ns;
    ck_assert(!parse_duration(span_text(NO_DURATIONS[_i]), &ns));
}

/* Requests, and how their answers begin. */
static const char *const REFUSED[][2] = {
    {"GET kv/", "400 given no key"},
    {"DELETE kv/", "400 given no key"},
    {"GET kv//a", "400 key: given '/a'"},
    {"PUT kv/a/../b", "400 key: given 'a/../b'"},
    {"DELETE kv/a//?recurse", "400 key: given 'a//'"},
    {"PUT kv/\xff", "400 key: given"},
    {"PUT kv/a\tb", "400 key: given"},
    {"PUT kv/a?cas=", "400 cas: given ''"},
    {"DELETE kv/a?cas=x", "400 cas: given 'x'"},
    {"DELETE kv/a?cas=1&recurse", "400 given cas and recurse"},
    {"PUT kv/a?cas=1&release=" ANN, "400 given release and cas"},
    {"PUT kv/a?flags=18446744073709551616", "400 flags: given"},
    {"PUT kv/a?acquire=", "500 missing session"},
    {"PUT kv/a?acquire=x", "500 invalid session \"x\""},
    {"GET kv/a?index=-1", "400 index: given '-1'"},
    {"GET kv/a?wait=5", "400 wait: given '5'"},
    {"GET kv/a?stale&consistent", "400 given stale and consistent"},
    {"PUT kv/a?dc=paris", "400 dc: given 'paris'"},
    {"PUT kv/a?ns=team", "400 ns: given 'team'"},
    {"renew/x", "400 session: given 'x'"},
    {"txn [", "400 expected JSON"},
    {"txn {}", "400 given an object"},
    {"txn [1]", "400 given an operation without"},
    {"txn [{\"Node\":{}}]", "501 given an operation on a node"},
    {"txn [{\"KV\":{\"Verb\":\"put\"}}]", "400 Verb: given 'put'"},
    {"txn [{\"KV\":{\"Verb\":\"set\",\"Key\":\"a\",\"Valve\":\"\"}}]",
     "400 KV: given other fields"},
    {"txn [{\"KV\":{\"Verb\":\"set\",\"Key\":\"a\",\"Value\":\"!\"}}]", "400 Value: given"},
    {"txn [{\"KV\":{\"Verb\":\"cas\",\"Key\":\"a\",\"Index\":\"1\"}}]", "400 Index: given"},
    {"txn [{\"KV\":{\"Verb\":\"set\",\"Key\":\"a\",\"Namespace\":\"b\"}}]", "400 Namespace: given"},
    {"create", "501 given a session that only its node's"},
    {"create {\"TTL\":\"0s\",\"Checks\":[\"serfHealth\"]}", "501 given a session that only"},
    {"create {\"TTL\":\"10s\",\"NodeChecks\":[\"db\"]}", "501 given the health check 'db'"},
    {"create {\"TTL\":\"10s\",\"ServiceChecks\":[{}]}", "501 given the health check"},
    {"create {\"TTL\":\"9.9s\"}", "500 Invalid Session TTL"},
    {"create {\"TTL\":10}", "400 TTL: given another type"},
    {"create {\"TTL\":\"10s\",\"Node\":\"web\"}", "400 Node: given 'web'"},
    {"create {\"TTL\":\"10s\",\"Behavior\":\"keep\"}", "400 Behavior: given 'keep'"},
    {"create {\"TTL\":\"10s\",\"LockDelay\":-1}", "400 LockDelay: given"},
};

TEST_EACH(test_consul_refuses_bad_requests, REFUSED)
{
    static struct stage stage;
    const char *said = stage_ask(&stage, REFUSED[_i][0]);
    ck_assert_msg(span_begins(span_text(said), span_text(REFUSED[_i][1])), "%s", said);
    ck_assert_uint_eq(stage.count, 0);
    stage_clear(&stage);
}

TEST(test_consul_wait_has_a_default_and_a_limit)
{
    static struct stage stage;
    stage_ask(&stage, "GET kv/a?index=1&wait=0s&dc=dc1&other");
    ck_assert_int_eq(stage.last.wait_ms, 300000);
    stage_ask(&stage, "GET kv/a?index=1&wait=1h");
    ck_assert_int_eq(stage.last.wait_ms, 600000);
    stage_clear(&stage);
}
