/* The joiner and the guest, in the cases that seeds meet rarely or never. */
#include "server/joiner/guest.h"
#include "smr/memory/memory_base.h"
#include "smr/snapshot/snapshot.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"
#include "wire/log/marks.h"

enum { CLUSTER = 5, OWN = 1, STEPS_MAX = 40 };

static struct joiner joiner;
static struct wire_shape shape;           /* of the managers */
static struct wire_map_server servers[6]; /* of its map */
static enum wire_error plan_error;        /* of their answer to READ_PLAN */
static struct wire_electorate change;     /* in that answer; number 0: there is none */

/* Two partitions; the joiner is s1.0. */
static void begin(uint8_t replicas, const char *path)
{
    const struct join_flags flags = {
        .partition = OWN, .replica_count = replicas, .backer_path = path};
    struct wire_map map = {.cluster = CLUSTER,
                           .server_rf = replicas,
                           .server_count = 2U * replicas,
                           .servers = servers};
    for (uint32_t i = 0; i < map.server_count; i++)
        servers[i] = (struct wire_map_server){.address = "a:1"};
    wire_shape_of_map(&shape, &map);
    plan_error = WIRE_OK;
    change.number = 0;
    joiner_init(&joiner, &flags, 1);
}

static void teardown(void)
{
    joiner_free(&joiner);
}

/* Returns the last task, or PAUSE. All peers are silent. */
static enum join_task run(void)
{
    struct join_result *result = &joiner.result;
    for (int i = 0; i < STEPS_MAX; i++) {
        enum join_task task = joiner_step(&joiner);
        ck_assert(task != JOIN_CATCH_UP || !joiner.marks.has_gone_back);
        if (task >= JOIN_SERVE || task == JOIN_PAUSE)
            return task;
        result->error = task == JOIN_READ_PLAN ? plan_error : WIRE_OK;
        result->plan = (struct wire_plan){.electorate.voters = shape.map.server_rf,
                                          .seats = shape.map.server_rf};
        if (change.number != 0)
            result->plan.electorate = change;
        result->verdict = WIRE_MAP_OK;
        result->is_here = true;
        if (task == JOIN_READ_SHAPE || task == JOIN_FIND_MANAGERS) {
            result->shape = shape;
            result->shape.map = (struct wire_map){0};
            wire_map_copy(&result->shape.map, &shape.map);
        }
    }
    ck_abort_msg("the joiner does not end");
}

/* The partition was emptied, and is starting again. */
static void begin_anew(void)
{
    shape.orders = 2;
    shape.bygone[OWN] = 2;
    shape.lifecycles[OWN].incarnation = 1;
    wire_table_found(&shape.table, 1);
    servers[shape.map.server_rf].birth = (struct wire_birth){.generation = 2};
}

TEST_CASE("joiner", "joiner", .teardown = teardown);

TEST_LOOP(test_returning_partition_takes_no_server_without_a_directory, 0, 2)
{
    begin(1, NULL);
    if (_i == 1)
        begin_anew();
    ck_assert_int_eq(run(), _i == 1 ? JOIN_REFUSE : JOIN_SERVE);
}

/* An empty state claims the hash slots that its partition began with, so two would own them. */
TEST_LOOP(test_lone_replica_takes_no_empty_disk_once_its_hash_slots_have_moved, 0, 2)
{
    begin(1, "d");
    joiner.flags.accept_data_loss = true;
    servers[OWN].birth = (struct wire_birth){1, 9};
    shape.orders = 1;
    if (_i == 1)
        wire_table_found(&shape.table, 1);
    ck_assert_int_eq(run(), _i == 1 ? JOIN_REFUSE : JOIN_SERVE);
}

TEST_LOOP(test_flags_stand_for_the_plan_only_in_a_cluster_that_never_changed, 0, 2)
{
    begin(3, "d");
    shape.orders = (uint64_t)_i;
    plan_error = WIRE_MALFORMED;
    ck_assert_int_eq(run(), _i == 1 ? JOIN_REFUSE : JOIN_SERVE);
}

TEST(test_disk_that_waits_for_its_peers_joins_their_next_incarnation)
{
    begin(3, "d");
    servers[3].birth = (struct wire_birth){1, 9};
    ck_assert_int_eq(run(), JOIN_PAUSE);
    begin_anew();
    ck_assert_int_eq(run(), JOIN_SERVE);
    ck_assert(joiner.state.admitted && joiner.identity.birth.generation == 3);
    ck_assert(joiner.identity.incarnation == 1 && joiner.call.incarnation == 1);
}

TEST_LOOP(test_first_disk_takes_the_format_that_its_group_uses, 0, 3)
{
    enum { SORTED, WITHHELD, SILENT };
    struct client_status *peer = &joiner.result.peers[1];
    begin(3, "d");
    servers[4].birth = (struct wire_birth){1, 9};
    peer->error = _i == SILENT ? WIRE_FAILED : WIRE_OK;
    peer->sender = (struct wire_sender){.cluster = CLUSTER, .group = OWN, .replica = 1};
    wire_figure_number(&peer->figures, "applier.features",
                       _i == WITHHELD ? WIRE_FEATURES_FORMAT_10 : WIRE_FEATURES_KNOWN);
    ck_assert_int_eq(run(), JOIN_SERVE);
    ck_assert_uint_eq(joiner.asked, 1U << 1);
    ck_assert((joiner.identity.format == WIRE_RECORD_FORMAT_SORTED) == (_i == SORTED));
    ck_assert(joiner.state.admitted && !joiner.has_caught_up);
}

TEST_LOOP(test_added_seat_waits_a_while_for_the_format_of_silent_peers, 0, 2)
{
    struct client_status *peer = &joiner.result.peers[0];
    const bool answers = _i == 0;
    int pauses = 0;
    begin(3, "d");
    joiner.flags.replica = 2;
    change = (struct wire_electorate){.number = 1, .voters = 1};
    servers[3].birth = (struct wire_birth){1, 9};
    while (run() == JOIN_PAUSE) {
        ck_assert_int_lt(++pauses, 30);
        if (answers && pauses == 10) {
            peer->sender = (struct wire_sender){.cluster = CLUSTER, .group = OWN, .replica = 0};
            wire_figure_number(&peer->figures, "applier.features", WIRE_FEATURES_KNOWN);
        }
    }
    ck_assert(joiner.state.admitted && pauses >= 10);
    ck_assert((joiner.identity.format == WIRE_RECORD_FORMAT_SORTED) == answers);
}

/* It starts late: the group is changing, or has changed. */
TEST_LOOP(test_first_disk_of_a_voter_does_not_wait_for_the_format, 0, 2)
{
    begin(3, "d");
    joiner.flags.replica = 2;
    change = _i == 0 ? (struct wire_electorate){.number = 1, .voters = 1, .before = 3}
                     : (struct wire_electorate){.number = 1, .voters = 3};
    servers[3].birth = (struct wire_birth){1, 9};
    ck_assert_int_eq(run(), JOIN_SERVE);
}

/* Its directory knows only the founding size, three. It goes on with that, or it would vote by a
 * number that nobody has agreed on. */
TEST_LOOP(test_flags_of_another_size_need_the_managers_order_of_that_size, 0, 3)
{
    begin(3, "d");
    joiner.flags.replica_count = 5;
    joiner.identity =
        (struct wire_identity){.cluster = CLUSTER, .replica_count = 3, .birth = {1, 9}};
    joiner.state.admitted = true;
    shape.orders = _i > 0;
    shape.wished_replicas = _i == 1 ? 7 : 5;
    ck_assert_int_eq(run(), _i == 2 ? JOIN_SERVE : JOIN_REFUSE);
    ck_assert_uint_eq(joiner.flags.replica_count, _i == 2 ? 3 : 5);
}

/* Any other empty directory may be a volume that was not mounted. */
TEST_LOOP(test_disk_that_went_back_does_not_wait_for_outdated_peers_that_wait_for_it, 0, 2)
{
    begin(3, "d");
    joiner.marks.has_gone_back = _i == 0;
    servers[3].birth = (struct wire_birth){1, 9};
    for (wire_replica i = 1; i < 3; i++) {
        struct client_status *peer = &joiner.result.peers[i];
        ck_assert_int_eq(run(), JOIN_PAUSE);
        peer->sender = (struct wire_sender){.cluster = CLUSTER, .group = OWN, .replica = i};
        wire_figure_number(&peer->figures, "acceptor.doubt", WIRE_DOUBT_OUTDATED);
    }
    ck_assert_int_eq(run(), _i == 0 ? JOIN_SERVE : JOIN_PAUSE);
    ck_assert(!joiner.state.admitted);
}

TEST_LOOP(test_disk_joins_a_chain_of_old_disks_only_if_the_loss_is_accepted, 0, 2)
{
    struct client_status *peer = &joiner.result.peers[1];
    begin(3, "d");
    shape.map.protocol = joiner.flags.protocol = WIRE_PROTOCOL_CHAIN;
    joiner.flags.accept_data_loss = _i == 0;
    servers[3].birth = (struct wire_birth){1, 9};
    ck_assert_int_eq(run(), JOIN_PAUSE);
    peer->sender = (struct wire_sender){.cluster = CLUSTER, .group = OWN, .replica = 1};
    wire_figure_number(&peer->figures, "chain.old_disk", 1);
    ck_assert_int_eq(run(), _i == 0 ? JOIN_SERVE : JOIN_PAUSE);
}

TEST_LOOP(test_only_voter_keeps_its_lost_disk_good_until_the_change_can_do_without_it, 0, 5)
{
    enum { NO_LOSS, ACCEPTED, ELECTED, GROWS, OLD_PEERS };
    begin(3, "d");
    change = (struct wire_electorate){1, _i == GROWS ? 3 : 1, _i == GROWS ? 1 : 3, {1, 1, 1}};
    joiner.flags.accept_data_loss = _i == ACCEPTED || _i == OLD_PEERS;
    servers[3].birth = (struct wire_birth){1, 9};
    for (wire_replica i = 1; i < 3; i++) {
        struct client_status *peer = &joiner.result.peers[i];
        ck_assert_int_eq(run(), JOIN_PAUSE);
        peer->sender = (struct wire_sender){.cluster = CLUSTER, .group = OWN, .replica = i};
        wire_figure_number(&peer->figures, "acceptor.admitted", 1);
        wire_figure_number(&peer->figures, "api.features_known",
                           _i == OLD_PEERS ? WIRE_FEATURES_FORMAT_10 : WIRE_FEATURES_KNOWN);
        if (i == 2 && (_i == ACCEPTED || _i == ELECTED))
            wire_figure_number(&peer->figures, "acceptor.promised_round",
                               WIRE_ELECTORATE_ROUNDS + 1);
    }
    ck_assert_int_eq(run(), _i <= ACCEPTED ? JOIN_SERVE : JOIN_PAUSE);
    ck_assert(!joiner.state.admitted && joiner.call.stamp == (_i <= ACCEPTED));
}

/* Its peers have cut their logs at slot 9. */
static struct guest *begin_guest(const struct smr_base *base)
{
    const struct smr_config config = {.timing = smr_timing_default()};
    struct client_status *peer = &joiner.result.peers[1];
    begin(3, "d");
    run();
    peer->sender = (struct wire_sender){.cluster = CLUSTER, .group = OWN, .replica = 1};
    wire_figure_number(&peer->figures, "acceptor.cut_slot", 9);
    return guest_new(&joiner, base, &config);
}

/* Sends the guest a snapshot of one pair, whose image does not decode. */
static void send_bad_snapshot(struct guest *guest, wire_time now, wire_replica peer,
                              struct smr_out *out)
{
    struct wire_writer pairs = {0};
    smr_snapshot_put(&pairs, span_text("k"), span_text("v"));
    struct wire_message piece = {.type = WIRE_MESSAGE_SNAPSHOT,
                                 .snapshot = {.peer = peer,
                                              .snapshot = 9,
                                              .place = smr_snapshot_place(span_text("")),
                                              .last = true},
                                 .payload = wire_writer_take(&pairs)};
    guest_receive(guest, now, &piece, out);
    piece.snapshot.image = true;
    piece.snapshot.place = 0;
    guest_receive(guest, now, &piece, out);
    wire_message_clear(&piece);
    wire_writer_free(&pairs);
}

TEST(test_guest_gives_up_if_it_refuses_the_snapshots_of_all_peers)
{
    struct smr_base base = smr_memory_base_new();
    struct guest *guest = begin_guest(&base);
    struct smr_out out = {0};
    int sent = 0;
    for (wire_time now = 1; now < 60 * WIRE_SECOND; now = guest_deadline(guest)) {
        guest_wake(guest, now, &out);
        for (size_t i = 0, count = out.count; i < count; i++) {
            if (out.effects[i].kind == SMR_SEND) {
                ck_assert_int_eq(out.effects[i].message.snapshot_ask.reader, WIRE_READER_GUEST);
                send_bad_snapshot(guest, now, out.effects[i].to_replica, &out);
                sent++;
            }
        }
        smr_out_clear(&out);
    }
    ck_assert(guest_deadline(guest) == WIRE_NEVER);
    ck_assert_int_eq(sent, 3);
    guest_free(guest);
    smr_out_free(&out);
    smr_memory_base_free(&base);
}

TEST(test_guest_that_gives_up_leaves_no_transaction_open)
{
    struct smr_base base = smr_memory_base_new();
    struct guest *guest = begin_guest(&base);
    struct wire_writer pairs = {0};
    struct smr_out out = {0};
    guest_wake(guest, 1, &out);
    smr_snapshot_put(&pairs, span_text("k"), span_text("v"));
    struct wire_message piece = {
        .type = WIRE_MESSAGE_SNAPSHOT,
        .snapshot = {.peer = 1, .snapshot = 9, .place = smr_snapshot_place(span_text(""))},
        .payload = wire_writer_take(&pairs)};
    guest_receive(guest, 2, &piece, &out);
    ck_assert_ptr_null(base.ops->staged(base.self));
    guest_wake(guest, 20 * WIRE_SECOND, &out);
    ck_assert(guest_deadline(guest) == WIRE_NEVER);
    struct buf *mark = base.ops->staged(base.self);
    ck_assert_ptr_nonnull(mark);
    buf_unref(&mark);
    guest_free(guest);
    wire_message_clear(&piece);
    wire_writer_free(&pairs);
    smr_out_free(&out);
    smr_memory_base_free(&base);
}

/* After a rollback its old files fill the disk. One peer sends a piece; the other offers its state, or is silent. */
TEST_LOOP(test_guest_makes_room_once_a_majority_offers_its_state, 0, 2)
{
    struct smr_base base = smr_memory_base_new();
    struct guest *guest = begin_guest(&base);
    struct smr_out out = {0};
    smr_memory_base_set_crowded(base, true);
    guest_wake(guest, 1, &out);
    smr_out_clear(&out);
    send_bad_snapshot(guest, 2, 1, &out);
    for (size_t i = 0, count = out.count; i < count && _i == 1; i++) {
        if (out.effects[i].kind != SMR_SEND)
            continue;
        const struct wire_message offer = {
            .type = WIRE_MESSAGE_SNAPSHOT_DENIED,
            .snapshot_denied = {.peer = out.effects[i].to_replica,
                                .snapshot = out.effects[i].message.snapshot_ask.snapshot,
                                .newest = 9}};
        guest_receive(guest, 3, &offer, &out);
    }
    guest_wake(guest, 2 * WIRE_SECOND, &out);
    ck_assert(smr_memory_base_take_made_room(base) == (_i == 1));
    guest_free(guest);
    smr_out_free(&out);
    smr_memory_base_free(&base);
}
