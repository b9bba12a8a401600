/* A backup reads the state through the API, which hands questions and pieces on. */
#include "smr/api/api.h"
#include "smr/applier/image.h"
#include "smr/snapshot/snapshot.h"
#include "smr/snapshot/streamer.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/snapshot_states.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"

static struct stand *api;

static void setup(void)
{
    static const struct smr_machine_ops machine = {.describe = counting_machine_describe};
    struct smr_config config = stand_config(3);
    api = stand_new(&config, smr_api_new(&config, &machine), (struct smr_log){0});
}

static void teardown(void)
{
    stand_free(api);
}

/* Returns the message as it comes off the wire. */
static struct wire_message carried(struct wire_message sent)
{
    struct wire_writer head = {0};
    struct wire_message m;
    wire_message_encode(&sent, &head);
    ck_assert_int_eq(wire_message_decode(wire_writer_span(&head), &m), WIRE_OK);
    wire_writer_free(&head);
    m.client = sent.client;
    m.payload = sent.payload;
    return m;
}

/* As released programs ask: a backup from slot 5, and a guest from a lower one. */
static void ask_from(const char *client, uint64_t cluster, wire_slot from)
{
    struct wire_message m = {.type = WIRE_MESSAGE_SNAPSHOT_ASK,
                             .sender = {.cluster = cluster, .role = WIRE_ROLE_CLIENT},
                             .client = {.size = 1},
                             .snapshot_ask = {.from = from, .snapshot = 5},
                             .payload = text_buf("key")};
    m.client.bytes[0] = (uint8_t)client[0];
    stand_feed(api, carried(m));
}

static void ask(const char *client, uint64_t cluster)
{
    ask_from(client, cluster, 5);
}

static void answer(bool is_last)
{
    struct wire_snapshot_body piece = {.snapshot = 5, .image = is_last, .last = is_last};
    stand_feed(api, FROM(STREAMER, 0, SNAPSHOT, .snapshot = piece, .payload = text_buf("piece")));
}

TEST_CASE("api_backup", "api_backup", .setup = setup, .teardown = teardown);

TEST(test_api_hands_a_backups_questions_and_its_pieces_on)
{
    ask("a", 7);
    stand_said(api, "audit: a client at (unknown) reads all data");
    const struct wire_message *m =
        stand_sent(api, WIRE_MESSAGE_SNAPSHOT_ASK, WIRE_ROLE_STREAMER, 0);
    ck_assert_uint_eq(m->snapshot_ask.snapshot, 5);
    ck_assert(span_equal(buf_span(m->payload), span_text("key")));
    answer(false);
    m = stand_sent(api, WIRE_MESSAGE_SNAPSHOT, WIRE_ROLE_CLIENT, 0);
    ck_assert(m->client.size == 1 && m->client.bytes[0] == 'a');
    ck_assert(span_equal(buf_span(m->payload), span_text("piece")));
    ask("a", 8); /* of another cluster */
    stand_nothing(api);
}

TEST(test_new_disk_that_only_asks_for_an_offer_keeps_no_other_one_waiting)
{
    ask("a", 7);
    stand_feed(api, FROM(STREAMER, 0, SNAPSHOT_DENIED,
                         .snapshot_denied = {.snapshot = WIRE_SNAPSHOT_PROBE}));
    stand_forget(api);
    ask("b", 7);
    stand_said(api, "audit: a client at (unknown) reads all data");
    stand_sent(api, WIRE_MESSAGE_SNAPSHOT_ASK, WIRE_ROLE_STREAMER, 0);
}

TEST(test_no_reader_gets_between_the_image_and_the_pairs_of_a_backup)
{
    ask("a", 7);
    answer(true);
    stand_forget(api);
    ask_from("b", 7, 1);
    ck_assert(
        stand_sent(api, WIRE_MESSAGE_SNAPSHOT_DENIED, WIRE_ROLE_CLIENT, 0)->snapshot_denied.busy);
}

TEST(test_api_serves_one_reader_until_it_has_all_or_is_silent)
{
    ask_from("a", 7, 1);
    stand_forget(api);
    ask("b", 7);
    ck_assert(
        stand_sent(api, WIRE_MESSAGE_SNAPSHOT_DENIED, WIRE_ROLE_CLIENT, 0)->snapshot_denied.busy);
    answer(true);
    stand_forget(api);
    ask("b", 7);
    stand_said(api, "audit: a client at (unknown) reads all data");
    stand_sent(api, WIRE_MESSAGE_SNAPSHOT_ASK, WIRE_ROLE_STREAMER, 0);
    api->now += 3 * WIRE_SECOND;
    ask("a", 7);
    stand_said(api, "audit: a client at (unknown) reads all data");
    stand_sent(api, WIRE_MESSAGE_SNAPSHOT_ASK, WIRE_ROLE_STREAMER, 0);
}

/* Returns a client's question as the API hands it to the streamer. */
static struct wire_message from_client(struct wire_snapshot_ask_body body)
{
    const struct wire_message sent = {.type = WIRE_MESSAGE_SNAPSHOT_ASK, .snapshot_ask = body};
    return carried(FROM(API, 0, SNAPSHOT_ASK, .snapshot_ask = carried(sent).snapshot_ask,
                        .payload = no_bytes()));
}

/* And its log is held for no peer. */
TEST(test_streamer_sends_a_backup_the_snapshot_that_peers_get)
{
    struct smr_config config = stand_config(3);
    struct smr_base base = smr_memory_base_new();
    struct smr_machine machine = {.ops = &snapshot_machine_ops, .base = &base};
    snapshot_fill(
        &base, &(struct snapshot_state){.of = stand_sender(WIRE_ROLE_CLIENT, 0), .applied = SLOT});
    struct stand *streamer =
        stand_new(&config, smr_streamer_new(&config, machine), (struct smr_log){0});
    struct wire_snapshot_ask_body body = {.from = SLOT, .snapshot = SLOT};
    stand_forget(streamer);
    stand_feed(streamer, from_client(body));
    ck_assert_uint_eq(stand_count(streamer, WIRE_MESSAGE_STREAMING), 0);
    const struct wire_message *m = stand_find(streamer, WIRE_MESSAGE_SNAPSHOT);
    ck_assert_uint_eq(m->snapshot.snapshot, SLOT);
    ck_assert_uint_eq(m->snapshot.checksum, smr_snapshot_checksum(m));
    stand_free(streamer);
    smr_memory_base_free(&base);
}

static struct stand *streamer_of_paused_group(struct smr_base *base)
{
    struct smr_config config = stand_config(3);
    struct smr_machine machine = {.ops = &snapshot_machine_ops, .base = base};
    struct smr_image image = {
        .applied = SLOT, .features = WIRE_FEATURES_KNOWN, .pause.id = 9, .preferred = 2};
    struct wire_writer bytes = {0};
    smr_image_encode(&image, &bytes);
    base->ops->begin(base->self);
    ck_assert_int_eq(base->ops->commit(base->self, wire_writer_span(&bytes)), WIRE_OK);
    wire_writer_free(&bytes);
    return stand_new(&config, smr_streamer_new(&config, machine), (struct smr_log){0});
}

/* A backup, a guest and a peer ask for the image of a paused group. */
TEST_LOOP(test_only_a_backup_gets_an_image_that_released_tools_read, 0, 3)
{
    struct smr_base base = smr_memory_base_new();
    struct stand *streamer = streamer_of_paused_group(&base);
    struct smr_image image;
    if (_i == 0) { /* a guest has opened the view */
        stand_feed(streamer,
                   FROM(API, 0, SNAPSHOT_ASK, .snapshot_ask = {.from = 1}, .payload = no_bytes()));
        stand_forget(streamer);
    }
    struct wire_snapshot_ask_body body = {
        .from = _i == 1 ? SLOT - 1 : SLOT, .snapshot = SLOT, .image = true};
    stand_feed(streamer, _i < 2 ? from_client(body)
                                : FROM(LEARNER, 1, SNAPSHOT_ASK, .snapshot_ask = body,
                                       .payload = no_bytes()));
    struct span sent = buf_span(stand_find(streamer, WIRE_MESSAGE_SNAPSHOT)->payload);
    ck_assert_int_eq(smr_image_decode(sent, &image), WIRE_OK);
    ck_assert_uint_eq(image.features, _i == 0 ? WIRE_FEATURES_FORMAT_4 : WIRE_FEATURES_KNOWN);
    ck_assert_uint_eq(image.preferred, _i == 0 ? 0 : 2);
    stand_free(streamer);
    smr_memory_base_free(&base);
}

/* It opens the view, or finds that of a backup. Only its first question differs from a backup's. */
TEST_LOOP(test_old_guest_that_asks_from_the_slot_of_a_pause_gets_the_whole_image, 0, 2)
{
    const struct wire_snapshot_ask_body for_image = {.from = SLOT, .snapshot = SLOT, .image = true};
    const struct wire_snapshot_ask_body asks[] = {
        for_image, {.from = SLOT, .snapshot = SLOT}, {.from = SLOT}, for_image};
    struct smr_base base = smr_memory_base_new();
    struct stand *streamer = streamer_of_paused_group(&base);
    struct smr_image image;
    for (int i = _i == 0 ? 2 : 0; i < 4; i++) {
        stand_forget(streamer);
        stand_feed(streamer, from_client(asks[i]));
    }
    struct span sent = buf_span(stand_find(streamer, WIRE_MESSAGE_SNAPSHOT)->payload);
    ck_assert_int_eq(smr_image_decode(sent, &image), WIRE_OK);
    ck_assert_uint_eq(image.features, WIRE_FEATURES_KNOWN);
    stand_free(streamer);
    smr_memory_base_free(&base);
}

/* Otherwise frequent backups keep a peer out for ever. The backup asks for the image and the pairs,
 * and then for the pairs again, as if it had lost them. */
TEST(test_peer_is_served_as_soon_as_a_backup_has_its_last_piece)
{
    struct smr_base base = smr_memory_base_new();
    struct stand *streamer = streamer_of_paused_group(&base);
    for (int turn = 0; turn < 3; turn++) {
        struct wire_snapshot_ask_body body = {.from = SLOT, .snapshot = SLOT, .image = turn == 0};
        stand_forget(streamer);
        stand_feed(streamer, from_client(body));
        ck_assert_uint_eq(stand_count(streamer, WIRE_MESSAGE_SNAPSHOT), 1);
        stand_forget(streamer);
        stand_feed(streamer, FROM(LEARNER, 1, SNAPSHOT_ASK, .snapshot_ask = {.from = 1},
                                  .payload = no_bytes()));
        ck_assert_uint_eq(stand_count(streamer, WIRE_MESSAGE_SNAPSHOT), turn > 0);
    }
    stand_free(streamer);
    smr_memory_base_free(&base);
}

static uint64_t features_for(struct stand *streamer, uint8_t reader)
{
    struct smr_image image;
    stand_forget(streamer);
    stand_feed(streamer, from_client((struct wire_snapshot_ask_body){
                             .from = SLOT, .snapshot = SLOT, .image = true, .reader = reader}));
    struct span sent = buf_span(stand_find(streamer, WIRE_MESSAGE_SNAPSHOT)->payload);
    ck_assert_int_eq(smr_image_decode(sent, &image), WIRE_OK);
    return image.features;
}

/* A guest or a comparison needs the very slot of the pause. A released tool backs that up, before
 * its first question and after it. */
TEST_LOOP(test_named_reader_and_a_released_backup_each_get_their_own_image, WIRE_READER_GUEST,
          WIRE_READER_COMPARISON + 1)
{
    struct smr_base base = smr_memory_base_new();
    struct stand *streamer = streamer_of_paused_group(&base);
    for (int turn = 0; turn < 2; turn++) {
        streamer->now += WIRE_STREAM_IDLE_MS * WIRE_MS / 2;
        stand_feed(streamer,
                   from_client((struct wire_snapshot_ask_body){.from = SLOT, .reader = _i}));
        ck_assert_uint_eq(features_for(streamer, WIRE_READER_UNNAMED), WIRE_FEATURES_FORMAT_4);
        ck_assert_uint_eq(features_for(streamer, _i), WIRE_FEATURES_KNOWN);
    }
    stand_free(streamer);
    smr_memory_base_free(&base);
}

/* Only a backup keeps the view to itself while it is silent. */
TEST_LOOP(test_peer_is_served_beside_a_silent_reader_that_is_no_backup, WIRE_READER_BACKUP,
          WIRE_READER_COMPARISON + 1)
{
    struct smr_base base = smr_memory_base_new();
    struct stand *streamer = streamer_of_paused_group(&base);
    features_for(streamer, _i);
    streamer->now += 2 * WIRE_SECOND;
    stand_forget(streamer);
    stand_feed(streamer,
               FROM(LEARNER, 1, SNAPSHOT_ASK, .snapshot_ask = {.from = 1}, .payload = no_bytes()));
    ck_assert_uint_eq(stand_count(streamer, WIRE_MESSAGE_SNAPSHOT), _i != WIRE_READER_BACKUP);
    stand_free(streamer);
    smr_memory_base_free(&base);
}

/* No reader can ask from a lower slot than 1. */
TEST_LOOP(test_named_reader_of_slot_1_is_no_backup, WIRE_READER_GUEST, WIRE_READER_COMPARISON + 1)
{
    stand_feed(
        api, carried((struct wire_message){.type = WIRE_MESSAGE_SNAPSHOT_ASK,
                                           .sender.cluster = 7,
                                           .client = {.size = 1},
                                           .snapshot_ask = {.from = 1, .snapshot = 1, .reader = _i},
                                           .payload = no_bytes()}));
    answer(true);
    stand_forget(api);
    ask("b", 7);
    ck_assert_uint_eq(stand_count(api, WIRE_MESSAGE_SNAPSHOT_ASK), 1);
}
