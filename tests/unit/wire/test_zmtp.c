/* ZMTP as a ROUTER and a DEALER speak it, against bytes written by hand from RFC 23. What libzmq
 * says to the same bytes is compared in tests/unit/actors/door_test.c. */
#include <stdlib.h>

#include "tests/unit/support/test.h"
#include "wire/net/zmtp.h"

enum {
    HELLO_BYTES = 64,
    PINGS = 20000 /* amid one message */
};

static const char ready[] = "\4\x1c\5READY\13Socket-Type\0\0\0\6DEALER";

/* What a peer says first, of that version and mechanism. */
static struct span greeting(uint8_t bytes[HELLO_BYTES], uint8_t version, const char *mechanism)
{
    memset(bytes, 0, HELLO_BYTES);
    bytes[0] = 0xff;
    bytes[9] = 0x7f;
    bytes[10] = version;
    memcpy(bytes + 12, mechanism, strlen(mechanism));
    return span_of(bytes, HELLO_BYTES);
}

static void write_greeting(struct wire_writer *out)
{
    uint8_t bytes[HELLO_BYTES];
    wire_write_raw(out, greeting(bytes, 3, "NULL"));
}

static void write_hello(struct wire_writer *out)
{
    write_greeting(out);
    wire_write_raw(out, span_of(ready, sizeof ready - 1));
}

static void write_reply(struct wire_writer *out, uint64_t tag, struct span payload)
{
    struct wire_writer room = {0};
    struct wire_message message = {.type = WIRE_MESSAGE_REPLY, .payload = buf_copy(payload)};
    message.reply.tag = tag;
    zmtp_write_message(&message, &room, out);
    wire_message_clear(&message);
    wire_writer_free(&room);
}

/* Adds a reply with that many bytes, and commands in front of its payload. */
static void write_reply_around(struct wire_writer *out, uint64_t tag, struct span commands)
{
    struct wire_writer whole = {0};
    write_reply(&whole, tag, span_text("payload"));
    size_t head = 2 + (size_t)whole.data[1];
    wire_write_raw(out, span_of(whole.data, head));
    wire_write_raw(out, commands);
    wire_write_raw(out, span_of(whole.data + head, whole.size - head));
    wire_writer_free(&whole);
}

/* Reads all, `step` bytes at a time; the messages must be replies with tags from 1 on. How many. */
static unsigned read_replies(enum zmtp_side side, struct span input, size_t step,
                             struct wire_writer *answers)
{
    struct zmtp zmtp = {.side = side};
    size_t begin = 0, end = 0;
    unsigned count = 0;
    while (end < input.size) {
        end = end + step < input.size ? end + step : input.size;
        struct span in = span_of(input.data + begin, end - begin);
        struct wire_message message;
        enum zmtp_event event;
        while ((event = zmtp_read(&zmtp, &in, answers, &message)) == ZMTP_MESSAGE) {
            ck_assert_int_eq(message.type, WIRE_MESSAGE_REPLY);
            ck_assert_uint_eq(message.reply.tag, ++count);
            wire_message_clear(&message);
        }
        ck_assert_int_eq(event, ZMTP_NOTHING);
        begin = end - in.size;
    }
    ck_assert_uint_eq(begin, input.size);
    return count;
}

/* What a ROUTER makes of the input at first. */
static enum zmtp_event read_once(struct span input)
{
    struct zmtp zmtp = {.side = ZMTP_ROUTER};
    struct wire_writer answers = {0};
    struct wire_message message = {0};
    enum zmtp_event event = zmtp_read(&zmtp, &input, &answers, &message);
    wire_message_clear(&message);
    wire_writer_free(&answers);
    return event;
}

/* The same behind a good greeting, or behind a whole hello. */
static enum zmtp_event read_behind(bool whole_hello, const char *frames, size_t size)
{
    struct wire_writer input = {0};
    write_greeting(&input);
    if (whole_hello)
        wire_write_raw(&input, span_of(ready, sizeof ready - 1));
    wire_write_raw(&input, span_of(frames, size));
    enum zmtp_event event = read_once(wire_writer_span(&input));
    wire_writer_free(&input);
    return event;
}

TEST_CASE("zmtp", "zmtp", .timeout_s = 60);

TEST(test_zmtp_hello_is_as_the_rfc_draws_it)
{
    static const char *const expected[] = {
        [ZMTP_DEALER] = "\4\x29\5READY\13Socket-Type\0\0\0\6DEALER\10Identity\0\0\0\0",
        [ZMTP_ROUTER] = "\4\x29\5READY\13Socket-Type\0\0\0\6ROUTER\10Identity\0\0\0\0"};
    enum { READY_BYTES = 43 };
    uint8_t bytes[HELLO_BYTES];
    greeting(bytes, 3, "NULL");
    bytes[8] = 1;  /* what old libzmq takes for the size of an identity */
    bytes[11] = 1; /* ZMTP 3.1 */
    for (int side = ZMTP_DEALER; side <= ZMTP_ROUTER; side++) {
        struct wire_writer out = {0};
        zmtp_write_hello((enum zmtp_side)side, &out);
        ck_assert_uint_eq(out.size, HELLO_BYTES + READY_BYTES);
        ck_assert_mem_eq(out.data, bytes, HELLO_BYTES);
        ck_assert_mem_eq(out.data + HELLO_BYTES, expected[side], READY_BYTES);
        wire_writer_free(&out);
    }
}

TEST(test_zmtp_reads_messages_however_they_arrive)
{
    static uint8_t large[70000];
    struct wire_writer input = {0}, answers = {0};
    write_hello(&input);
    write_reply(&input, 1, span_text("value"));
    write_reply(&input, 2, span_text(""));
    write_reply(&input, 3, span_of(large, sizeof large));
    write_reply(&input, 4, span_text("end"));
    struct span whole = wire_writer_span(&input);
    for (size_t step = 1; step <= input.size; step = step * 3 + 1) {
        ck_assert_uint_eq(read_replies(ZMTP_DEALER, whole, step, &answers), 4);
        ck_assert_uint_eq(read_replies(ZMTP_ROUTER, whole, step, &answers), 4);
    }
    ck_assert_uint_eq(read_replies(ZMTP_ROUTER, whole, input.size, &answers), 4);
    ck_assert_uint_eq(answers.size, 0);
    wire_writer_free(&input);
    wire_writer_free(&answers);
}

TEST(test_zmtp_payloads_of_every_size_arrive_whole)
{
    const size_t most = (size_t)WIRE_FRAME_BYTES_MAX;
    const size_t sizes[] = {0, 1, 254, 255, 256, 65535, 65536, most};
    uint8_t *bytes = wire_alloc(most);
    memset(bytes, 'x', most);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        struct wire_writer input = {0}, answers = {0};
        struct zmtp zmtp = {.side = ZMTP_ROUTER};
        struct wire_message message;
        write_hello(&input);
        write_reply(&input, 9, span_of(bytes, sizes[i]));
        struct span in = wire_writer_span(&input);
        ck_assert_int_eq(zmtp_read(&zmtp, &in, &answers, &message), ZMTP_MESSAGE);
        ck_assert(span_equal(buf_span(message.payload), span_of(bytes, sizes[i])));
        wire_message_clear(&message);
        wire_writer_free(&input);
    }
    free(bytes);
}

TEST(test_zmtp_answers_ping_with_its_context)
{
    static const char pings[] = "\4\7\4PING\0\12"
                                "\4\12\4PING\0\12abc"
                                "\4\5\4PONG"
                                "\4\30\4PING\0\12 sixteen bytes...";
    static const char pongs[] = "\4\5\4PONG"
                                "\4\10\4PONGabc"
                                "\4\25\4PONG sixteen bytes..";
    struct wire_writer input = {0}, answers = {0};
    write_hello(&input);
    wire_write_raw(&input, span_of(pings, sizeof pings - 1));
    ck_assert_uint_eq(read_replies(ZMTP_ROUTER, wire_writer_span(&input), 1, &answers), 0);
    ck_assert(span_equal(wire_writer_span(&answers), span_of(pongs, sizeof pongs - 1)));
    wire_writer_free(&input);
    wire_writer_free(&answers);
}

/* libzmq sends them there, and closes the connection if the PONG waits for the rest of a message.
 */
TEST(test_zmtp_answers_ping_amid_a_message_once_and_at_once)
{
    static const char ping[] = "\4\10\4PING\0\12a", pong[] = "\4\6\4PONGa";
    struct wire_writer input = {0}, answers = {0}, pings = {0};
    write_hello(&input);
    wire_write_raw(&pings, span_of(ping, sizeof ping - 1));
    wire_write_raw(&pings, span_of(ping, sizeof ping - 1));
    write_reply_around(&input, 1, wire_writer_span(&pings));
    write_reply_around(&input, 2, wire_writer_span(&pings));
    for (size_t step = 1; step <= input.size; step++) {
        wire_writer_clear(&answers);
        ck_assert_uint_eq(read_replies(ZMTP_ROUTER, wire_writer_span(&input), step, &answers), 2);
        ck_assert_uint_eq(answers.size, 4 * (sizeof pong - 1));
    }
    wire_writer_clear(&answers);
    struct zmtp zmtp = {.side = ZMTP_ROUTER};
    struct wire_message message;
    struct span unfinished = span_of(input.data, input.size - 1);
    ck_assert_int_eq(zmtp_read(&zmtp, &unfinished, &answers, &message), ZMTP_MESSAGE);
    wire_message_clear(&message);
    ck_assert_int_eq(zmtp_read(&zmtp, &unfinished, &answers, &message), ZMTP_NOTHING);
    ck_assert_uint_eq(answers.size, 4 * (sizeof pong - 1));
    wire_writer_free(&input);
    wire_writer_free(&answers);
    wire_writer_free(&pings);
}

TEST(test_zmtp_many_commands_amid_a_message_are_looked_at_once)
{
    static const char ping[] = "\4\7\4PING\0\12";
    struct wire_writer input = {0}, answers = {0}, pings = {0};
    for (int i = 0; i < PINGS; i++)
        wire_write_raw(&pings, span_of(ping, sizeof ping - 1));
    write_hello(&input);
    write_reply_around(&input, 1, wire_writer_span(&pings));
    ck_assert_uint_eq(read_replies(ZMTP_ROUTER, wire_writer_span(&input), 1, &answers), 1);
    ck_assert_uint_eq(answers.size / 7, PINGS);
    wire_writer_free(&input);
    wire_writer_free(&answers);
    wire_writer_free(&pings);
}

TEST(test_zmtp_half_a_handshake_is_no_fault)
{
    struct wire_writer input = {0};
    write_hello(&input);
    for (size_t size = 0; size <= input.size; size++)
        ck_assert_int_eq(read_once(span_of(input.data, size)), ZMTP_NOTHING);
    wire_writer_free(&input);
}

TEST(test_zmtp_refuses_other_protocols)
{
    uint8_t bytes[HELLO_BYTES];
    ck_assert_int_eq(read_once(span_text("HTTP/1.1 400 Bad Request\r\n")), ZMTP_BAD);
    ck_assert_int_eq(read_once(greeting(bytes, 2, "NULL")), ZMTP_BAD);
    ck_assert_int_eq(read_once(greeting(bytes, 3, "CURVE")), ZMTP_BAD);
    ck_assert_int_eq(read_once(greeting(bytes, 3, "NULLX")), ZMTP_BAD);
}

TEST(test_zmtp_refuses_message_before_ready)
{
    ck_assert_int_eq(read_behind(false, "\0\1x", 3), ZMTP_BAD);
}

TEST(test_zmtp_refuses_frames_that_make_no_sense)
{
    static const struct {
        const char *bytes;
        size_t size;
    } frames[] = {
        {"\10\0", 2},                              /* an unknown flag */
        {"\5\1x", 3},                              /* a command with more to come */
        {"\1\1x\5\1x", 6},                         /* the same amid a message */
        {"\2\377\377\377\377\377\377\377\377", 9}, /* a frame as large as memory */
        {"\2\0\0\0\0\177\377\377\377", 9},         /* a frame over the limit */
        {"\1\1x\2\0\0\0\0\177\377\377\377", 12},   /* the same amid a message */
    };
    for (size_t i = 0; i < sizeof frames / sizeof *frames; i++)
        ck_assert_int_eq(read_behind(true, frames[i].bytes, frames[i].size), ZMTP_BAD);
}

/* Each is dropped alone: the good one behind it arrives. */
static void expect_dropped(struct span frames)
{
    struct zmtp zmtp = {.side = ZMTP_ROUTER};
    struct wire_writer input = {0}, answers = {0};
    struct wire_message message = {0};
    write_hello(&input);
    wire_write_raw(&input, frames);
    write_reply(&input, 7, span_text("x"));
    struct span in = wire_writer_span(&input);
    ck_assert_int_eq(zmtp_read(&zmtp, &in, &answers, &message), ZMTP_MALFORMED);
    ck_assert_ptr_null(message.payload);
    ck_assert_int_eq(zmtp_read(&zmtp, &in, &answers, &message), ZMTP_MESSAGE);
    ck_assert_uint_eq(message.reply.tag, 7);
    ck_assert_uint_eq(in.size, 0);
    wire_message_clear(&message);
    wire_writer_free(&input);
}

TEST(test_zmtp_drops_messages_that_are_none_of_ours)
{
    static const char no_head[] = "\0\3abc", empty[] = "\0\0", many[] = "\1\1a\1\1b\1\1c\0\1d";
    static const char delimiter[] = "\1\0\0\1x"; /* what a REQ puts in front */
    expect_dropped(span_of(no_head, sizeof no_head - 1));
    expect_dropped(span_of(empty, sizeof empty - 1));
    expect_dropped(span_of(many, sizeof many - 1));
    expect_dropped(span_of(delimiter, sizeof delimiter - 1));
    uint8_t long_head[9 + 2000] = {2, 0, 0, 0, 0, 0, 0, 2000 >> 8, 2000 & 0xff};
    expect_dropped(span_of(long_head, sizeof long_head));
}

TEST(test_zmtp_drops_messages_of_wrong_length)
{
    struct wire_writer good = {0};
    write_reply(&good, 1, span_text("x"));
    size_t head = 2 + (size_t)good.data[1];
    good.data[0] = 0; /* the head alone, though a reply has a payload */
    expect_dropped(span_of(good.data, head));
    good.data[0] = 1; /* a third frame */
    good.data[head] = 1;
    wire_write_raw(&good, span_of("\0\1y", 3));
    expect_dropped(wire_writer_span(&good));
    wire_writer_free(&good);
}
