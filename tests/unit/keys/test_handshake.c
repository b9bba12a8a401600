/* CURVE between our own two sides, and what a person in the middle can do to it. */
#include "tests/unit/keys/talk.h"
#include "tests/unit/support/test.h"
#include "wire/net/curve.h"

static struct wire_keys *cluster, *client;
static struct talk talk;

static void setup(void)
{
    cluster = talk_cluster_keys(2);
    client = talk_client_keys(cluster, 0);
    talk_begin(&talk, cluster, client);
}

static void teardown(void)
{
    talk_end(&talk);
    wire_keys_free(&cluster);
    wire_keys_free(&client);
}

static void begin_again(const struct wire_keys *with)
{
    talk_end(&talk);
    talk_begin(&talk, cluster, with);
}

TEST_CASE("keys", "handshake", .setup = setup, .teardown = teardown, .timeout_s = 120);

TEST(test_listed_client_talks_in_secret_byte_by_byte)
{
    struct span text = span_text("a value that is for the cluster alone");
    ck_assert(talk_shake_hands(&talk));
    ck_assert(!zmtp_keys_are_old(&talk.door.zmtp));
    talk_say(&talk.client, 7, text);
    ck_assert_ptr_null(memmem(talk.client.out.data, talk.client.out.size, text.data, text.size));
    for (size_t i = 0; i < talk.client.out.size; i++)
        talk_hear(&talk.door, span_of(talk.client.out.data + i, 1));
    ck_assert(talk.door.messages == 1 && talk.door.tag == 7 && talk.door.bytes == text.size);
    talk_say(&talk.door, 8, span_of(NULL, 0));
    talk_carry(&talk.door, &talk.client);
    ck_assert(talk.client.messages == 1 && talk.client.tag == 8 && talk.client.bytes == 0);
}

TEST(test_door_takes_the_old_key_and_no_third_one)
{
    client->ways[0].cluster = cluster->ways[1].cluster;
    begin_again(client);
    ck_assert(talk_shake_hands(&talk) && zmtp_keys_are_old(&talk.door.zmtp));
    cluster->count = 1;
    begin_again(client);
    ck_assert(!talk_shake_hands(&talk));
    ck_assert_int_eq(talk.client.zmtp.refusal, ZMTP_OTHER_CLUSTER);
}

TEST(test_door_refuses_a_key_that_is_not_listed)
{
    talk.listed.bytes[0] ^= 1;
    ck_assert(!talk_shake_hands(&talk) && talk.door.is_closed);
    ck_assert_int_eq(talk.client.zmtp.refusal, ZMTP_UNLISTED);
}

TEST(test_door_refuses_a_listed_public_key_without_its_secret)
{
    client->ways[0].own.secret.bytes[5] ^= 1;
    begin_again(client);
    ck_assert(!talk_shake_hands(&talk) && talk.door.is_closed);
}

TEST(test_door_takes_a_plain_client_only_if_keys_are_optional)
{
    begin_again(NULL);
    ck_assert(!talk_shake_hands(&talk) && talk.door.is_closed);
    ck_assert_int_eq(talk.client.zmtp.refusal, ZMTP_PEER_HAS_KEYS);
    cluster->is_optional = true;
    begin_again(NULL);
    ck_assert(talk_shake_hands(&talk) && talk.door.zmtp.keys == NULL);
    begin_again(client);
    ck_assert(talk_shake_hands(&talk) && talk.door.zmtp.keys != NULL);
}

TEST(test_client_with_a_key_refuses_a_plain_door)
{
    struct wire_writer hello = {0};
    zmtp_write_hello(ZMTP_ROUTER, &hello);
    talk_hear(&talk.client, wire_writer_span(&hello));
    ck_assert(talk.client.is_closed && talk.client.zmtp.refusal == ZMTP_PEER_IS_PLAIN);
    wire_writer_free(&hello);
}

TEST(test_recorded_connection_does_not_open_again)
{
    struct wire_writer recorded = {0};
    for (int i = 0; i < 2; i++) {
        wire_write_raw(&recorded, wire_writer_span(&talk.client.out));
        talk_carry(&talk.client, &talk.door);
        talk_carry(&talk.door, &talk.client);
    }
    ck_assert_int_eq(talk.door.zmtp.stage, ZMTP_OPEN);
    begin_again(client);
    talk_hear(&talk.door, wire_writer_span(&recorded));
    ck_assert(talk.door.is_closed && talk.door.zmtp.stage != ZMTP_OPEN);
    wire_writer_free(&recorded);
}

/* Else two connections that begin with one recorded HELLO would have the same key. */
TEST(test_door_makes_a_new_pair_for_each_connection)
{
    struct curve asking = {.keys = client}, doors[2] = {{.keys = cluster}, {.keys = cluster}};
    struct curve_command hello = {0}, welcomes[2] = {0};
    ck_assert(curve_hello(&asking, &hello));
    for (int i = 0; i < 2; i++)
        ck_assert(curve_take_hello(&doors[i], span_of(hello.bytes, hello.size), &welcomes[i]));
    ck_assert(!wire_key_equal(&doors[0].brief.public, &doors[1].brief.public));
}

/* The last frame alone, so that its count equals the last one. */
TEST(test_doubled_box_closes_the_connection)
{
    const size_t frame = 2 + CURVE_MESSAGE_OVERHEAD;
    ck_assert(talk_shake_hands(&talk));
    talk_say(&talk.client, 1, span_of(NULL, 0));
    talk_hear(&talk.door, wire_writer_span(&talk.client.out));
    talk_hear(&talk.door, span_of(talk.client.out.data + talk.client.out.size - frame, frame));
    ck_assert(talk.door.is_closed && talk.door.messages == 1);
}

/* The door's second message, whose counts are higher than any that it has received. */
TEST(test_box_that_is_sent_back_closes_the_connection)
{
    ck_assert(talk_shake_hands(&talk));
    talk_say(&talk.door, 1, span_text("x"));
    wire_writer_clear(&talk.door.out);
    talk_say(&talk.door, 2, span_text("x"));
    talk_carry(&talk.door, &talk.door);
    ck_assert(talk.door.is_closed && talk.door.messages == 0);
}

TEST(test_no_changed_byte_of_a_message_passes)
{
    for (size_t at = 0, size = 1; at < size; at++) {
        begin_again(client);
        ck_assert(talk_shake_hands(&talk));
        talk_say(&talk.client, 1, span_text("x"));
        size = talk.client.out.size;
        talk.client.out.data[at] ^= 0x10;
        talk_carry(&talk.client, &talk.door);
        ck_assert_msg(talk.door.messages == 0, "byte %zu", at);
    }
}

TEST(test_stranger_cannot_make_the_door_keep_a_long_frame)
{
    const uint8_t frame[2 * CURVE_COMMAND_BYTES_MAX] = {6, 0, 0, 0, 0, 0, 1, 0, 0};
    talk_carry(&talk.client, &talk.door);
    talk_hear(&talk.door, span_of(frame, sizeof frame));
    ck_assert(talk.door.is_closed);
}

TEST(test_no_cut_list_is_taken)
{
    struct wire_list list = {0}, read = {0};
    struct wire_writer text = {0};
    size_t line;
    wire_list_add(&list, &(struct wire_listed){"one", WIRE_RIGHT_READ, client->ways[0].own.public,
                                               "one/", 0});
    wire_list_add(&list,
                  &(struct wire_listed){"two", WIRE_RIGHT_ADMIN, cluster->ways[0].cluster, "", 0});
    wire_list_print(&list, &text);
    for (size_t size = 0; size + 1 < text.size; size++)
        ck_assert_msg(wire_list_parse(span_of(text.data, size), &read, &line) != NULL, "%zu bytes",
                      size);
    ck_assert_ptr_null(wire_list_parse(wire_writer_span(&text), &read, &line));
    ck_assert_int_eq(wire_list_find(&read, &cluster->ways[0].cluster)->right, WIRE_RIGHT_ADMIN);
    ck_assert_str_eq(read.clients[0].prefix, "one/");
    ck_assert_str_eq(read.clients[1].prefix, "");
    wire_list_free(&list);
    wire_list_free(&read);
    wire_writer_free(&text);
}
