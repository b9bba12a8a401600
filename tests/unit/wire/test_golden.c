/* What is on disks and between machines of different versions, pinned byte by byte. A change that
 * breaks a test here breaks running clusters: it needs a new format number, not a new value here.
 */
#include <stdio.h>
#include <stdlib.h>
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/base/hash.h"
#include "wire/kv/check.h"
#include "wire/kv/kv.h"
#include "wire/cluster/map.h"
#include "wire/log/journal.h"

static void assert_bytes(struct span bytes, const char *expected)
{
    char *text = wire_alloc(2 * bytes.size + 1);
    text[0] = '\0';
    for (size_t i = 0; i < bytes.size; i++)
        snprintf(text + 2 * i, 3, "%02x", bytes.data[i]);
    ck_assert_str_eq(text, expected);
    free(text);
}

TEST_CASE("golden", "golden");

TEST(test_golden_hash_slots)
{
    static const struct {
        const char *key;
        uint32_t slot;
    } known[] = {
        {"a", 3615},
        {"b", 1087},
        {"user6284781860667377211", 2748},
        {"table_user1000", 1858},
        {"\xff\xfe", 1926},
    };
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        ck_assert_uint_eq(wire_hash_slot(span_text(known[i].key)), known[i].slot);
    ck_assert_uint_eq(wire_hash(span_text("madkv")), 0x06bca2eaf8c74b81);
    ck_assert_uint_eq(wire_hash(span_text("")), 0x2d06800538d394c2);
    ck_assert_uint_eq(wire_hash_seeded(span_text("madkv"), 7), 0xa1ee910aceb99d11);
}

TEST(test_golden_message)
{
    struct wire_message message = {.type = WIRE_MESSAGE_ACCEPT};
    message.sender = (struct wire_sender){.cluster = 0x1122334455667788, .group = 1};
    message.sender.role = WIRE_ROLE_PROPOSER;
    message.sender.replica = 2;
    message.sender.birth = (struct wire_birth){.generation = 1, .nonce = 300};
    message.sender.start = 4;
    message.accept.ballot = (struct wire_ballot){.round = 70000, .replica = 2};
    message.accept.slot = 0x100000000;
    message.accept.chosen = 0x80;
    struct wire_writer out = {0};
    wire_message_encode(&message, &out);
    assert_bytes(wire_writer_span(&out),
                 "9d0501cf112233445566778801020201cd012c04ce0001117002cf0000000100000000cc80");
    wire_writer_free(&out);
}

/* Returns the message as its receiver has it. */
static struct wire_message assert_head(struct wire_message message, const char *expected)
{
    struct wire_writer out = {0};
    wire_message_encode(&message, &out);
    assert_bytes(wire_writer_span(&out), expected);
    ck_assert_int_eq(wire_message_decode(wire_writer_span(&out), &message), WIRE_OK);
    wire_writer_free(&out);
    return message;
}

#define REQUEST(expected, ...)                                                                     \
    assert_head((struct wire_message){WIRE_MESSAGE_REQUEST, .request = {.tag = 1, __VA_ARGS__}},   \
                expected)                                                                          \
        .request
#define REPLY(expected, ...)                                                                       \
    assert_head((struct wire_message){WIRE_MESSAGE_REPLY,                                          \
                                      .reply = {1, {3, 2}, .leader = 2, __VA_ARGS__}},             \
                expected)                                                                          \
        .reply

TEST(test_golden_request)
{
    struct wire_request_body read =
        REQUEST("9e1e01000000000000000100020403", .session = 2, .number = 4, .lowest = 3);
    ck_assert(read.number == 4 && read.lowest == 3 && read.gap == 0 && read.known_round == 0);
    read = REQUEST("9e1e010000000000000001000204cf8100000000000003", .session = 2, .number = 4,
                   .lowest = 3, .gap = 1);
    ck_assert(read.lowest == 3 && read.gap == 1);
    const struct wire_message forward = {WIRE_MESSAGE_FORWARD, .forward = {1, .request = read}};
    read = assert_head(forward, "dc001562010000000000000001c400c40000c2c20001000204cf8100000000000003")
               .forward.request;
    ck_assert(read.lowest == 3 && read.gap == 1);
    read = REQUEST("9e1e010000000000000001cc90000502", .known_round = 5, .known_replica = 2,
                   .kind = WIRE_CALL_LEADER | WIRE_CALL_FORWARDED);
    ck_assert(read.known_round == 5 && read.known_replica == 2);
    ck_assert(read.number == 0 && read.lowest == 0);
}

TEST(test_golden_reply)
{
    ck_assert_uint_eq(REPLY("9f1f0100000000000000010002030209", .session = 9).session, 9);
    ck_assert_uint_eq(REPLY("9f1f0100000000000000010002030209", .slot = 9).slot, 9);
    ck_assert(REPLY("9f1f0100000000000000010002030201", .serves = true).serves);
    struct wire_reply_body read = REPLY("9f1f0100000000000000010002030201", .spreads = true);
    ck_assert(read.spreads && !read.is_for_leader && !read.was_dropped && !read.is_forwarded);
    const struct wire_message back = {WIRE_MESSAGE_FORWARDED, .forwarded = {1, .reply = read}};
    read = assert_head(back, "dc001663010000000000000001c400c40000c2c200010002030201").forwarded.reply;
    ck_assert(read.spreads);
    read = REPLY("9f1f0100000000000000010102030201", .status = WIRE_STATUS_NOT_LEADER,
                 .is_for_leader = true);
    ck_assert(read.is_for_leader && !read.spreads && !read.serves && !read.was_dropped);
    read = REPLY("9f1f010000000000000001cc8202030201", .status = WIRE_STATUS_BUSY,
                 .was_dropped = true, .is_forwarded = true);
    ck_assert(read.status == WIRE_STATUS_BUSY && read.is_forwarded && read.was_dropped);
    ck_assert(!read.spreads && !read.is_for_leader);
}

/* A peer of commit d6bf024 refuses added numbers. A later released server skips a guest's four, and
 * knows it by its lower `from`. */
TEST(test_golden_snapshot_ask)
{
    struct wire_message ask = {WIRE_MESSAGE_SNAPSHOT_ASK, .sender.role = WIRE_ROLE_LEARNER,
                               .snapshot_ask = {.peer = 1, .from = 5, .snapshot = 5}};
    ck_assert_int_eq(assert_head(ask, "9e270100000400000000010505c200").snapshot_ask.reader,
                     WIRE_READER_UNNAMED);
    ask.sender.role = WIRE_ROLE_CLIENT;
    ck_assert_int_eq(assert_head(ask, "9e270100000000000000010505c200").snapshot_ask.reader,
                     WIRE_READER_BACKUP);
    ask.snapshot_ask.reader = WIRE_READER_GUEST;
    ask = assert_head(ask, "dc0012270100000000000000010405c20000000002");
    ck_assert_int_eq(ask.snapshot_ask.reader, WIRE_READER_GUEST);
}

TEST(test_golden_renewal)
{
    static struct wire_check check = {.effect_count = 1};
    struct wire_writer out = {0};
    check.effects[0] =
        (struct wire_effect){WIRE_EFFECT_LIVE, span_text("k"), .life = 7, .renews = true};
    wire_check_encode(&check, &out);
    assert_bytes(wire_writer_span(&out), "92909504c4016bc400cf800000000000000007");
    for (int kind = WIRE_EFFECT_ADD; kind <= WIRE_EFFECT_LIVE; kind++) {
        out.data[3] = (uint8_t)kind;
        ck_assert_int_eq(wire_check_decode(wire_writer_span(&out), &check), WIRE_OK);
        ck_assert(check.effects[0].renews == (kind == WIRE_EFFECT_LIVE));
        ck_assert(check.effects[0].amount == INT64_MIN);
    }
    wire_writer_free(&out);
}

static struct buf *golden_batch(void)
{
    struct wire_command command = {.kind = WIRE_CALL_WRITE, .tag = 1, .session = 2, .number = 3};
    struct wire_batch head = {.elapsed_ms = 5, .origin = 1, .origin_start = 9};
    struct wire_writer out = {0};
    command.lowest = 3;
    command.body = span_text("body");
    wire_command_encode(&command, &out);
    struct buf *entry = wire_writer_take(&out);
    struct buf *batch = wire_batch_build(&head, &entry, 1);
    buf_unref(&entry);
    wire_writer_free(&out);
    return batch;
}

TEST(test_golden_batch)
{
    struct buf *batch = golden_batch();
    assert_bytes(buf_span(batch), "019b42c5e61d7c517205010901960001020303c404626f6479");
    buf_unref(&batch);
}

TEST(test_golden_slot_record)
{
    uint8_t prefix[WIRE_SLOT_RECORD_PREFIX];
    struct buf *batch = golden_batch();
    struct wire_slot_record record = {.slot = 6, .learned = true, .batch = buf_span(batch)};
    record.ballot = (struct wire_ballot){.round = 7, .replica = 8};
    wire_slot_record_encode(&record, prefix);
    assert_bytes(span_of(prefix, sizeof prefix), "0401080019000000060000000000000007000000000000009"
                                                 "b42c5e61d7c51722778c2933c05e465");
    buf_unref(&batch);
}

TEST(test_golden_mark)
{
    struct wire_writer out = {0};
    wire_mark_encode(&(struct wire_mark){.mark = 9, .begin = 300, .slots = 2, .sum = 70}, &out);
    assert_bytes(wire_writer_span(&out), "04a0ec324226b6b0d009cd012c0246");
    wire_writer_clear(&out);
    struct wire_journal_head head = {.marks = {9, 10}, .bytes = 300, .start = 2};
    wire_journal_head_encode(&head, &out);
    assert_bytes(wire_writer_span(&out), "049e4d7c1de9684562090acd012c02");
    wire_writer_free(&out);
}

/* As directories have it that are to be converted. */
TEST(test_golden_format_3)
{
    static const uint8_t bytes[] = {0x03, 0xa6, 0x5a, 0x78, 0x50, 0x68, 0x75,
                                    0xe1, 0xf0, 0x09, 0x02, 0xcd, 0x01, 0x2c};
    static const uint8_t alone[] = {0x03, 0xfa, 0xe2, 0x90, 0x71, 0x88, 0x5c, 0x31, 0xde, 0x09};
    static const uint8_t placed[] = {0x2c, 1, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0x46, 0, 0, 0};
    struct wire_mark_3 mark;
    struct wire_place_3 place;
    ck_assert_int_eq(wire_mark_3_decode(span_of(bytes, sizeof bytes), &mark), WIRE_OK);
    ck_assert(mark.mark == 9 && mark.segment == 2 && mark.begin == 300);
    ck_assert_int_eq(wire_mark_3_decode(span_of(alone, sizeof alone), &mark), WIRE_OK);
    ck_assert(mark.mark == 9 && mark.segment == 0 && mark.begin == 0);
    ck_assert(wire_place_3_decode(span_of(placed, sizeof placed), &place));
    ck_assert(place.segment == 2 && place.offset == 300 && place.size == 70);
}

TEST(test_golden_journal)
{
    struct wire_writer out = {0};
    struct wire_hard_state state = {.chosen = 5};
    size_t begin = wire_journal_begin(&out);
    wire_hard_state_encode(&state, &out);
    wire_journal_end(&out, begin, 0x1122334455667788, 4, out.size - WIRE_JOURNAL_HEAD);
    assert_bytes(wire_writer_span(&out), "88776655443322113e369076a391c56040000000200000000400000000000000"
                                         "044a958d1f1b6b816400000500c2000000000000000000000000000000000000");
    wire_writer_free(&out);
}

TEST(test_golden_hard_state)
{
    struct wire_hard_state state = {.chosen = 5, .cut = 3, .admitted = true};
    state.promised = (struct wire_ballot){.round = 9, .replica = 1};
    state.births[1] = (struct wire_birth){.generation = 1, .nonce = 77};
    struct wire_writer out = {0};
    wire_hard_state_encode(&state, &out);
    assert_bytes(wire_writer_span(&out),
                 "040f22404b1d17f81509010503c30000014d0000000000000000000000000000");
    wire_writer_free(&out);
}

TEST(test_golden_identity)
{
    struct wire_identity identity = {.cluster = 1, .topology = 2, .group = WIRE_GROUP_MANAGERS};
    identity.replica = 3;
    identity.replica_count = 5;
    identity.partitions = 2;
    identity.birth = (struct wire_birth){.generation = 1, .nonce = 6};
    identity.start = 7;
    struct wire_writer out = {0};
    wire_identity_encode(&identity, &out);
    assert_bytes(wire_writer_span(&out), "04ecd7369d3609ff9c0102ceffffffff030502010607");
    wire_writer_clear(&out);
    identity.protocol = WIRE_PROTOCOL_CHAIN; /* stands at the end, where older directories have nothing */
    wire_identity_encode(&identity, &out);
    ck_assert_uint_eq(out.size, 23);
    ck_assert_uint_eq(out.data[21], 7);
    ck_assert_uint_eq(out.data[22], WIRE_PROTOCOL_CHAIN);
    wire_writer_free(&out);
}

TEST(test_golden_kv_call)
{
    struct wire_kv_call call = {.op = WIRE_KV_SWAP, .key = span_text("k"), .value = span_text("v")};
    struct wire_writer out = {0};
    wire_kv_call_encode(&call, &out);
    assert_bytes(wire_writer_span(&out), "9301c4016bc40176");
    wire_writer_free(&out);
}

TEST(test_golden_map)
{
    struct wire_map_server server = {.address = "h:1", .birth = {.generation = 1, .nonce = 2}};
    struct wire_map map = {.cluster = 3, .server_rf = 1, .server_count = 1, .servers = &server};
    struct wire_map_call call = {.op = WIRE_MAP_FOUND, .map = map};
    struct wire_writer out = {0};
    wire_map_call_encode(&call, &out);
    assert_bytes(wire_writer_span(&out), "960003010001c403683a31");
    wire_writer_clear(&out);
    wire_map_answer_encode(WIRE_MAP_REBORN, &map, &out);
    assert_bytes(wire_writer_span(&out), "980203010001c403683a310102");
    wire_writer_free(&out);
    ck_assert_uint_eq(wire_map_topology(3, &map), 0x8976bf2467b7b993);
}
