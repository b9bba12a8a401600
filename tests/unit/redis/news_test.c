/* Subscriptions and the table of cached keys. That their messages are those of Redis,
 * tests/cluster/madkv_redis/redis_notify_tests.py checks. */
#include <stdio.h>

#include "client/redis/commands/session.h"
#include "tests/unit/support/test.h"

#define IN_7 "\377\377db07:"

static struct channels channels;
static struct tracking tracking;
static struct session_list sessions;
static struct host host;
static struct session one, two;  /* clients 1 and 2 */
static struct wire_writer heard; /* messages; an invalidation is "CLIENT:KEY " */
static struct wire_writer said;  /* the answer to the last command */

static void hear_message(void *argument, struct session *to, struct span message)
{
    (void)argument;
    (void)to;
    wire_write_raw(&heard, message);
}

static void hear_invalidation(void *argument, struct session *reader, const struct span *key)
{
    (void)argument;
    wire_write_raw(&heard, span_text(reader == &one ? "1:" : "2:"));
    wire_write_raw(&heard, key == NULL ? span_text("ALL") : *key);
    wire_write_raw(&heard, span_text(" "));
}

static void setup(void)
{
    channels = (struct channels){.send = hear_message};
    tracking = (struct tracking){
        .bytes_max = TRACKING_BYTES_MAX, .is_current = true, .invalidate = hear_invalidation};
    channels_begin(&channels);
    tracking_begin(&tracking);
    TAILQ_INIT(&sessions);
    host = (struct host){.sessions = &sessions, .channels = &channels, .tracking = &tracking};
    session_begin(&one, &host, 1);
    session_begin(&two, &host, 2);
}

static void teardown(void)
{
    session_end(&one);
    session_end(&two);
    ck_assert_uint_eq(tracking.keys.bytes + tracking.prefixes.bytes, 0);
    channels_end(&channels);
    wire_writer_free(&heard);
    wire_writer_free(&said);
}

/* Takes commands, each with its end of line, and notes their keys as the loop does. */
static void say(struct session *session, const char *lines)
{
    struct resp_reader reader = {0};
    struct span in = span_text(lines);
    while (resp_read(&reader, &in) == RESP_COMMAND) {
        wire_writer_clear(&said);
        struct execution *execution = session_take(session, command_find(resp_word(&reader, 0)),
                                                   &reader, &(struct resp_answer){.out = &said});
        if (session->is_cached)
            tracking_note(&tracking, session, execution);
        execution_free(&execution);
    }
    resp_reader_free(&reader);
}

static void expect(struct wire_writer *bytes, const char *text)
{
    wire_write_raw(bytes, span_of("", 1));
    ck_assert_str_eq((const char *)bytes->data, text);
    wire_writer_clear(bytes);
}

/* Each letter is a key that has changed. */
static void change(const char *keys)
{
    for (; *keys != '\0'; keys++)
        tracking_tell(&tracking, span_of(keys, 1));
}

static const struct {
    const char *lines, *heard;
} READS[] = {
    {"GET a\n", ""},
    {"CLIENT TRACKING ON\nGET a\nGET a\nMGET b c\n", "1:a 1:b 1:c "},
    {"CLIENT TRACKING ON\nSET a 1\nWATCH b\nTTL c\n", "1:c "},
    {"CLIENT TRACKING ON\nMULTI\nGET a\nINCR b\nEXEC\nMULTI\nGET c\nDISCARD\n", "1:a "},
    {"CLIENT TRACKING ON\nGET a\nCLIENT TRACKING OFF\nGET b\n", ""},
    {"CLIENT TRACKING ON\nGET a\nRESET\nGET b\n", ""},
    {"CLIENT TRACKING ON OPTIN\nGET a\nCLIENT CACHING YES\nGET b\nGET c\n", "1:b "},
    {"CLIENT TRACKING ON OPTIN\nCLIENT CACHING YES\nMULTI\nGET a\nGET b\nEXEC\nGET c\n",
     "1:a 1:b "},
    {"CLIENT TRACKING ON OPTIN\nMULTI\nCLIENT CACHING YES\nGET a\nEXEC\nGET b\n", "1:a "},
    {"CLIENT TRACKING ON OPTOUT\nGET a\nCLIENT CACHING NO\nGET b\nGET c\n", "1:a 1:c "},
    {"CLIENT TRACKING ON BCAST PREFIX a PREFIX cc\nGET b\n", "1:a 1:a "},
    {"CLIENT TRACKING ON BCAST\n", "1:a 1:b 1:c 1:a 1:b 1:c "},
};

TEST_CASE("redis", "news", .setup = setup, .teardown = teardown);

TEST_EACH(test_tracking_tells_of_the_keys_that_its_mode_covers, READS)
{
    say(&one, READS[_i].lines);
    change("abcabc");
    expect(&heard, READS[_i].heard);
}

TEST(test_tracking_knows_a_key_by_its_name_in_any_database)
{
    say(&one, "CLIENT TRACKING ON\nSELECT 7\nGET a\n");
    say(&two, "CLIENT TRACKING ON\nGET a\n");
    tracking_tell(&tracking, span_text(IN_7 "a"));
    expect(&heard, "1:a 2:a ");
}

TEST(test_full_table_invalidates_its_oldest_keys)
{
    say(&one, "CLIENT TRACKING ON\nMGET a b\n");
    tracking.bytes_max = tracking.keys.bytes;
    say(&two, "CLIENT TRACKING ON\nGET c\n");
    expect(&heard, "1:a ");
    change("abc");
    expect(&heard, "1:b 2:c ");
}

TEST(test_nothing_stays_cached_while_the_watch_is_not_current)
{
    say(&one, "CLIENT TRACKING ON\nGET a\n");
    say(&two, "CLIENT TRACKING ON BCAST PREFIX b\n");
    tracking.is_current = false;
    tracking_drop_all(&tracking, &sessions);
    say(&one, "GET c\n");
    say(&two, "GET b\n");
    change("ac");
    expect(&heard, "1:ALL 2:ALL 1:c 2:b ");
}

TEST_LOOP(test_commands_await_the_watch_and_do_nothing_meanwhile, 0, 2)
{
    const char *line = _i == 0 ? "CLIENT TRACKING ON\n" : "PSUBSCRIBE *\n";
    tracking.is_current = false;
    say(&one, line);
    expect(&said, "");
    ck_assert(one.awaits_watch);
    one.no_watch = CLIENT_REASON_TIMEOUT;
    say(&one, line);
    expect(&said, "-TRYAGAIN cannot watch the keys of all partitions: timeout\r\n");
    ck_assert(!one.awaits_watch && one.tracker.mode == TRACKING_OFF);
    ck_assert_uint_eq(subscriber_count(&one.subscriber), 0);
}

TEST(test_roster_finds_each_of_many_seats)
{
    enum { COUNT = 1000 };
    char name[16];
    for (int i = 0; i < 2 * COUNT; i++) {
        snprintf(name, sizeof name, "%d", i / 2);
        roster_add(&tracking.keys, i % 2 == 0 ? &one.tracker.keys : &two.tracker.keys,
                   span_text(name));
    }
    roster_leave(&one.tracker.keys);
    for (int i = 0; i < COUNT; i++) {
        snprintf(name, sizeof name, "%d", i);
        ck_assert_uint_eq(roster_find(&tracking.keys, span_text(name))->count, 1);
        ck_assert_ptr_nonnull(roster_find_subscription(&two.tracker.keys, span_text(name)));
    }
    ck_assert_uint_eq(one.tracker.keys.bytes, 0);
}

static const struct {
    const char *name;
    bool as_channel, as_pattern; /* whether it is served */
} NAMES[] = {
    {"news", false, false},
    {"news.*", false, false},
    {"", false, false},
    {"*", false, true},
    {"__key*__:*", false, true},
    {"__keyspace@15__:k", true, true},
    {"__keyspace@16__:k", false, false},
    {"__keyspace@0__:", false, false},
    {"__keyspace@[0-3]__:user:*", false, true},
    {"__keyevent@0__:expired", true, true},
    {"__keyevent@0__:expire", false, false},
    {"__keyevent@0__:h*", false, false},
    {"__keyevent@*__:del", false, true},
    {"__redis__:invalidate", true, false},
};

TEST_EACH(test_only_channels_with_messages_are_served, NAMES)
{
    ck_assert_int_eq(channels_have(span_text(NAMES[_i].name)), NAMES[_i].as_channel);
    ck_assert_int_eq(channels_may_fit(span_text(NAMES[_i].name)), NAMES[_i].as_pattern);
}

TEST(test_notification_names_database_and_key_and_obeys_the_setting)
{
    say(&two, "CONFIG SET notify-keyspace-events Ex\n");
    say(&one, "SUBSCRIBE __keyevent@7__:expired __keyevent@7__:set __keyspace@7__:k\n");
    channels_tell(&channels, WIRE_EVENT_PUT, span_text(IN_7 "k"));
    channels_tell(&channels, WIRE_EVENT_EXPIRED, span_text("k"));
    channels_tell(&channels, WIRE_EVENT_EXPIRED, span_text(IN_7 "k"));
    expect(&heard, "*3\r\n$7\r\nmessage\r\n$22\r\n__keyevent@7__:expired\r\n$1\r\nk\r\n");
}
