/* What the owner reads out of commands, replies and the append-only file. Each stream is also split
 * at each byte. */
#include "client/redis/engine/rules/amends.h"
#include "client/redis/engine/rules/tally.h"
#include "tests/unit/support/test.h"
#include "wire/cli/words.h"

TEST_CASE("engine", "streams", .timeout_s = 60);

/* `text` has commands with '|' between them, and blanks between their words. */
static void write_commands(struct wire_writer *out, const char *text)
{
    while (*text != '\0') {
        const char *end = text + strcspn(text, "|");
        size_t count = 1;
        for (const char *at = text; at < end; at++)
            count += *at == ' ';
        wire_write_format(out, "*%zu\r\n", count);
        while (count-- > 0) {
            const int size = (int)strcspn(text, " |");
            wire_write_format(out, "$%d\r\n%.*s\r\n", size, size, text);
            text += size + (text[size] != '\0');
        }
    }
}

static const struct {
    const char *commands; /* the commands, as write_commands takes them */
    const char *needed;   /* the first replies, which the log needs */
    const char *spared;   /* the other replies */
} TALLIES[] = {
    {"GET k|mget a b", "", "$1\r\nv\r\n*2\r\n$-1\r\n$0\r\n\r\n"},
    {"GET k|LPOP q|GET k", "$4\r\n:1\r\n\r\n$3\r\njob\r\n", "$1\r\nv\r\n"},
    {"SET k *1\r\n$3\r\nGET\r\n|GET k", "+OK\r\n", "_\r\n"},
    {"BRPOP q 0|PING", ">2\r\n+invalidate\r\n*1\r\n$1\r\nk\r\n*2\r\n$1\r\nq\r\n$1\r\nj\r\n",
     "+PONG\r\n"},
    {"HGETALL h|SPOP s 1|TTL k", "%1\r\n+a\r\n,1.5\r\n|1\r\n+b\r\n#t\r\n~1\r\n=5\r\ntxt:x\r\n",
     ":1\r\n"},
    {"MULTI|GET k|EXEC|GET k", "+OK\r\n+QUEUED\r\n*1\r\n*-1\r\n", "*0\r\n"},
    {"GETDEL k|A-NAME-THAT-IS-LONGER-THAN-ANY-COMMAND-OF-REDIS", "_\r\n-ERR unknown\r\n", ""},
    {"SUBSCRIBE a b", "", "*1\r\n+a\r\n*1\r\n+b\r\n*1\r\n+message\r\n"},
    {"SUBSCRIBE a b|UNSUBSCRIBE|LPOP q", "+a\r\n+b\r\n+a\r\n+b\r\n$3\r\njob\r\n", ""}};

TEST_EACH(test_log_needs_the_replies_up_to_that_of_the_last_change, TALLIES)
{
    struct wire_writer commands = {0}, replies = {0};
    write_commands(&commands, TALLIES[_i].commands);
    wire_write_format(&replies, "%s%s", TALLIES[_i].needed, TALLIES[_i].spared);
    for (size_t split = 0; split <= commands.size + replies.size; split++) {
        struct tally tally = {0};
        const size_t one = split % commands.size, other = split % replies.size;
        tally_take_commands(&tally, span_of(commands.data, one));
        tally_take_commands(&tally, span_of(commands.data + one, commands.size - one));
        size_t needed = tally_take_replies(&tally, span_of(replies.data, other));
        needed += tally_take_replies(&tally, span_of(replies.data + other, replies.size - other));
        ck_assert_uint_eq(needed, strlen(TALLIES[_i].needed));
    }
    wire_writer_free(&commands);
    wire_writer_free(&replies);
}

TEST(test_log_needs_all_replies_behind_a_plain_line)
{
    struct tally tally = {0};
    tally_take_commands(&tally, span_text("$3\r\nGET k\r\n"));
    ck_assert_uint_eq(tally.asked, 2);
    ck_assert_uint_eq(tally_take_replies(&tally, span_text("-ERR\r\n_\r\n_\r\n")), 12);
}

static const struct {
    const char *file;      /* the file's commands, as write_commands takes them */
    const char *arguments; /* the script's arguments, in the same form */
} AMENDS[] = {{"SET sort hpersist|HINCRBY h f 1|SORT s ALPHA STORE l|SORT s BY w* STORE l", ""},
              {"SORT s BY alpha GET alpha STORE l|HSETEX h PXAT 5 FIELDS 1 fxx v", ""},
              {"SELECT 3|sort s by $w* LIMIT 0 2 alpha store l", "3 sort l "},
              {"HPERSIST h FIELDS 2 a fields", "0 hpersist h a 0 hpersist h fields"},
              {"HPEXPIREAT h 5 FIELDS 1 f|SELECT 12|HINCRBY h f 1", "12 hincrby h f"},
              {"HSETEX h FXX PXAT 5 FIELDS 2 a 1 b 2", "0 hsetex h a 0 hsetex h b"}};

TEST_EACH(test_amends_name_what_a_replay_may_get_wrong, AMENDS)
{
    struct wire_writer file = {0}, expected = {0}, script = {0};
    write_commands(&file, AMENDS[_i].file);
    write_commands(&expected, AMENDS[_i].arguments);
    const uint8_t *words = expected.size == 0 ? NULL : memchr(expected.data, '$', expected.size);
    for (size_t split = 0; split < file.size; split++) {
        struct amends amends = {0};
        amends_take(&amends, span_of(file.data, split));
        amends_take(&amends, span_of(file.data + split, file.size - split));
        ck_assert(words == NULL ||
                  span_equal(wire_writer_span(&amends.arguments),
                             span_of(words, (size_t)(expected.data + expected.size - words))));
        ck_assert(amends_write(&amends, &script) == (words != NULL));
        ck_assert(!amends_write(&amends, &script));
        amends_free(&amends);
    }
    wire_writer_free(&file);
    wire_writer_free(&expected);
    wire_writer_free(&script);
}
