/* Watchers at the key-value machine: answers, places, and questions that wait. */
#include <stdio.h>
#include "server/machine/kv_machine.h"
#include "server/machine/kv_topics.h"
#include "server/store/kv_store.h"
#include "smr/memory/memory_base.h"
#include "tests/unit/support/test.h"
#include "wire/kv/check.h"
#include "wire/log/feature.h"
#include "wire/kv/kv.h"

static struct smr_base base;
static struct smr_machine machine;
static const struct smr_watch_ops *watches; /* its */
static struct smr_moment moment;            /* of the last command */
static struct wire_writer answer;           /* to the last call */
static struct wire_question question;       /* the next one; each answer moves it on */
static uint8_t cursor[WIRE_KEY_BYTES_MAX];  /* its */

static void begin(void)
{
    base = smr_memory_base_new();
    machine = kv_machine_new_on(&base, 0, 1);
    watches = machine.ops->watches;
    moment = (struct smr_moment){.log_time_ms = 5, .features = WIRE_FEATURES_KNOWN};
    watches->reach(machine.self, 0);
}

static void setup(void)
{
    begin();
    question = (struct wire_question){.topic = {span_text("k"), true}};
}

static void teardown(void)
{
    machine.ops->destroy(machine.self);
    smr_memory_base_free(&base);
    wire_writer_free(&answer);
}

/* In a slot of its own. */
static void apply(enum wire_kv_op op, const char *key, struct span value)
{
    struct wire_writer body = {0};
    wire_kv_call_encode(&(struct wire_kv_call){.op = op, .key = span_text(key), .value = value},
                        &body);
    moment.slot++;
    wire_writer_clear(&answer);
    ck_assert_int_eq(machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &answer),
                     0);
    watches->reach(machine.self, moment.slot);
    wire_writer_free(&body);
}

static void put(const char *key, const char *value)
{
    apply(WIRE_KV_PUT, key, span_text(value));
}

/* One command puts that value under each letter of `keys`, behind a k. */
static void put_all(const char *keys, struct span value, uint64_t life)
{
    char names[WIRE_SMALL_CHECK_KEYS_MAX][2];
    struct wire_check check = {.effect_count = strlen(keys)};
    struct wire_writer body = {0};
    for (size_t i = 0; keys[i] != '\0'; i++) {
        names[i][0] = 'k';
        names[i][1] = keys[i];
        check.effects[i] = (struct wire_effect){
            .kind = WIRE_EFFECT_PUT, .key = span_of(names[i], 2), .value = value, .life = life};
    }
    wire_check_encode(&check, &body);
    apply(WIRE_KV_CHECK, "", wire_writer_span(&body));
    wire_writer_free(&body);
}

static struct span large(void)
{
    static uint8_t bytes[WIRE_WATCH_PAGE_BYTES * 2 / 3];
    return span_of(bytes, sizeof bytes);
}

/* The answer as text: a letter for each kind of event and its key, + if it continues, then the
 * outcome. */
static const char *ask_with(struct span body)
{
    static char text[256];
    static const char *const outcomes[] = {"current", "more", "cut"};
    struct wire_news news;
    struct wire_event event;
    size_t size = 0;
    wire_writer_clear(&answer);
    ck_assert_int_eq(machine.ops->query(machine.self, 0, body, &answer), WIRE_STATUS_OK);
    ck_assert_int_eq(wire_news_decode(wire_writer_span(&answer), &news), WIRE_OK);
    while (wire_event_next(&news.events, &event))
        size += (size_t)snprintf(text + size, sizeof text - size, "%c:%.*s%s ", "LPRE"[event.kind],
                                 (int)event.key.size, event.key.data, event.continues ? "+" : "");
    snprintf(text + size, sizeof text - size, "%s", outcomes[news.outcome]);
    if (news.outcome != WIRE_WATCH_CUT) {
        question.progress = news.progress;
        if (news.progress.cursor.size > 0)
            question.progress.cursor.data =
                memcpy(cursor, news.progress.cursor.data, news.progress.cursor.size);
    }
    return text;
}

static struct buf *encoded(void)
{
    struct wire_writer body = {0};
    wire_question_encode(&question, &body);
    struct buf *bytes = wire_writer_take(&body);
    wire_writer_free(&body);
    return bytes;
}

static void assert_told(const char *expected)
{
    struct buf *body = encoded();
    const char *told = ask_with(buf_span(body));
    ck_assert_str_eq(told, expected);
    buf_unref(&body);
}

static void park(wire_time now, uint32_t seat, uint64_t tag)
{
    struct buf *body = encoded();
    watches->park(machine.self, now, seat, tag, body);
    buf_unref(&body);
}

static void assert_woken(uint64_t tag, const char *expected)
{
    struct wire_writer body = {0};
    ck_assert_uint_eq(watches->take(machine.self, &body), tag);
    const char *told = ask_with(wire_writer_span(&body));
    ck_assert_str_eq(told, expected);
    wire_writer_free(&body);
}

/* --- answers ---------------------------------------------------------------------------------- */

TEST_CASE("kv watch", "watch", .setup = setup, .teardown = teardown, .timeout_s = 30);

TEST(test_watch_tells_changes_of_listed_keys_between_the_pages_of_a_list)
{
    put_all("abc", large(), WIRE_LIFE_EVER);
    put("j", "before the prefix");
    put("l", "behind it");
    assert_told("L:ka L:kb more");
    put("ka", "1");
    put("kd", "comes with the list");
    apply(WIRE_KV_DELETE, "kb", span_of(NULL, 0));
    apply(WIRE_KV_DELETE, "kb", span_of(NULL, 0));
    apply(WIRE_KV_DELETE, "kc", span_of(NULL, 0));
    assert_told("P:ka R:kb L:kd current");
    assert_told("current");
}

TEST_LOOP(test_watch_tells_the_ttl_in_a_list_and_in_a_change, 0, 2)
{
    struct wire_news news;
    struct wire_event event;
    if (_i == 1)
        assert_told("current");
    put_all("a", span_text("v"), 1000);
    assert_told(_i == 0 ? "L:ka current" : "P:ka current");
    wire_news_decode(wire_writer_span(&answer), &news);
    ck_assert(wire_event_next(&news.events, &event) && event.life == 1000);
}

TEST(test_watch_ends_a_page_between_commands)
{
    assert_told("current");
    put_all("abc", large(), WIRE_LIFE_EVER);
    put("kd", "1");
    assert_told("P:ka+ P:kb+ P:kc more");
    assert_told("P:kd current");
}

TEST(test_watch_tells_an_expired_pair_that_is_overwritten_as_two_changes)
{
    put_all("ab", span_text("1"), 10);
    moment.log_time_ms += 100;
    put("j", "log time goes on");
    assert_told("L:ka L:kb current");
    put("ka", "2");
    apply(WIRE_KV_DELETE, "kb", span_of(NULL, 0));
    assert_told("E:ka+ P:ka E:kb current");
}

TEST(test_watch_takes_no_place_of_another_log)
{
    put("ka", "1");
    put("kb", "1");
    assert_told("L:ka L:kb current");
    teardown();
    begin();
    assert_told("cut"); /* the place is behind the present */
    put("ka", "1");
    put("kc", "1");
    assert_told("cut");
    put("kd", "1");
    assert_told("cut");
}

/* The key may have come and gone in another partition meanwhile. The place is ahead of the new log,
 * at its end, or within it. */
TEST_LOOP(test_watch_takes_no_place_of_an_earlier_incarnation_with_the_same_pairs, 0, 3)
{
    watches->reach(machine.self, 1);
    assert_told("current");
    machine.ops->destroy(machine.self);
    machine = kv_machine_found(&base, &(struct kv_founding){.partitions = 1, .incarnation = 1});
    watches->reach(machine.self, 0);
    watches->reach(machine.self, (wire_slot)_i);
    assert_told("cut");
}

/* A member of a chain may be behind the one that was asked before, by slots that change nothing. */
TEST(test_watch_goes_on_from_a_place_that_is_ahead_without_changes)
{
    put("ka", "1");
    assert_told("L:ka current");
    question.progress.place.position += 3 * (uint64_t)WIRE_BATCH_COMMANDS_MAX;
    assert_told("current");
    put("kb", "1");
    assert_told("P:kb current");
}

TEST(test_watch_needs_old_values_only_of_its_own_keys)
{
    kv_machine_bound_history(machine, large().size);
    assert_told("current");
    apply(WIRE_KV_PUT, "j", large());
    assert_told("current");
    put("ka", "1");
    apply(WIRE_KV_PUT, "j", large());
    assert_told("cut");
    question.keys_only = true;
    assert_told("P:ka current");
}

/* --- questions that wait ---------------------------------------------------------------------- */

TEST(test_watch_waits_for_a_change_of_its_keys_or_for_its_time)
{
    assert_told("current");
    park(0, 0, 1);
    question.topic = (struct wire_topic){span_text("k"), false};
    park(WIRE_SECOND, 1, 2);
    put("j", "1");
    ck_assert_uint_eq(watches->due(machine.self, WIRE_SECOND), 0);
    put("ka", "1");
    ck_assert_int_eq(watches->deadline(machine.self), 0);
    ck_assert_uint_eq(watches->due(machine.self, WIRE_SECOND), 1);
    assert_woken(1, "P:ka current");
    wire_time until = watches->deadline(machine.self);
    ck_assert_int_eq(until, WIRE_SECOND + WIRE_WATCH_WAIT_TIME);
    ck_assert_uint_eq(watches->due(machine.self, until - 1), 0);
    ck_assert_uint_eq(watches->due(machine.self, until), 1);
    assert_woken(2, "current");
    ck_assert(watches->deadline(machine.self) == WIRE_NEVER);
}

TEST_LOOP(test_watch_does_not_wait_with_a_change_that_came_before_it, 0, 2)
{
    assert_told("current");
    if (_i == 1)
        park(0, 1, 7); /* the topic has an index, or it has none */
    put("ka", "1");
    park(0, 0, 8);
    ck_assert_uint_eq(watches->due(machine.self, 0), 1 + (size_t)_i);
}

TEST(test_watch_of_quiet_keys_outlives_the_history_while_it_waits)
{
    kv_machine_bound_history(machine, 4096);
    assert_told("current");
    park(0, 0, 1);
    for (int i = 0; i < 200; i++)
        put("j", "1");
    assert_told("cut");
    put("ka", "1");
    assert_woken(1, "P:ka current");
}

TEST(test_watch_that_waits_hears_of_a_snapshot)
{
    struct wire_writer part = {0};
    assert_told("current");
    park(0, 0, 1);
    machine.ops->freeze(machine.self, &part);
    ck_assert(machine.ops->restore(machine.self, wire_writer_span(&part)));
    watches->reach(machine.self, 9); /* a pair may have come and gone */
    ck_assert_uint_eq(watches->due(machine.self, 0), 1);
    assert_woken(1, "cut");
    wire_writer_free(&part);
}

TEST(test_watch_that_is_asked_again_keeps_its_turn_and_leaves_nothing_behind)
{
    park(0, 0, 1);
    park(0, 1, 2);
    park(0, 0, 3);
    ck_assert_uint_eq(watches->due(machine.self, 0), 2);
    assert_woken(3, "current");
    assert_woken(2, "current");
    park(0, 0, 4);
    park(0, 0, 5);
    put("ka", "1");
    ck_assert_uint_eq(watches->due(machine.self, 0), 1);
    assert_woken(5, "P:ka current");
}

/* --- the index -------------------------------------------------------------------------------- */

static void count_visit(void *context, struct kv_topic *topic, uint64_t number)
{
    (void)topic;
    (void)number;
    ++*(uint64_t *)context;
}

TEST(test_topics_are_bounded_and_go_when_unused)
{
    struct kv_history history;
    struct kv_topics topics;
    kv_history_init(&history);
    kv_topics_init(&topics, &history);
    for (uint64_t i = 0; i < WIRE_WATCH_TOPICS_MAX + 10; i++)
        kv_topics_use(&topics, 0, (struct wire_topic){span_of(&i, sizeof i), i % 2 == 0});
    ck_assert_uint_eq(topics.count, WIRE_WATCH_TOPICS_MAX);
    kv_topics_expire(&topics, 2 * WIRE_WATCH_WAIT_TIME);
    ck_assert_uint_ge(topics.count, WIRE_WATCH_TOPICS_MAX - 1);
    kv_topics_expire(&topics, 4 * WIRE_WATCH_WAIT_TIME);
    ck_assert_uint_eq(topics.count + topics.size_count, 0);
}

/* Each prefix of one key is watched, so that the key's changes are in many lists. */
TEST(test_topics_forget_old_changes_at_their_bound)
{
    enum { PREFIXES = 64, CHANGES = WIRE_WATCH_NUMBERS_MAX / PREFIXES + 10 };
    static const uint8_t key[PREFIXES] = {0};
    struct kv_history history;
    struct kv_topics topics;
    uint64_t visits = 0;
    kv_history_init(&history);
    kv_topics_init(&topics, &history);
    for (size_t size = 0; size < PREFIXES; size++)
        kv_topics_use(&topics, 0, (struct wire_topic){span_of(key, size), true});
    for (uint64_t number = 0; number < CHANGES; number++) {
        kv_history_note(&history, WIRE_EVENT_REMOVED, span_of(key, sizeof key), span_of(NULL, 0),
                        0);
        kv_topics_add(&topics, number, count_visit, &visits);
    }
    ck_assert_uint_eq(visits, (uint64_t)CHANGES * PREFIXES);
    ck_assert_uint_le(topics.capacity, (size_t)WIRE_WATCH_NUMBERS_MAX);
    const struct kv_topic *topic =
        kv_topics_find(&topics, (struct wire_topic){span_of(key, 1), true});
    ck_assert_uint_gt(topic->since, 0);
    ck_assert_uint_eq(kv_topic_seek(topic, topic->since), topic->since);
    ck_assert_uint_eq(topic->count, CHANGES - topic->since);
    kv_topics_clear(&topics);
    kv_history_clear(&history);
}

TEST(test_list_without_values_ends_its_page_by_what_it_reads)
{
    static const uint8_t value[KV_PAGE_READ_BYTES / 4 - 2 * KV_PAIR_WEIGHT] = {0};
    for (const char *key = "abcdef"; *key != '\0'; key++)
        put_all((char[]){*key, '\0'}, span_of(value, sizeof value), 0);
    question.keys_only = true;
    assert_told("L:ka L:kb L:kc L:kd more");
    assert_told("L:ke L:kf current");
}
