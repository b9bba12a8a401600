/* Which writes a replica has room for: what the applier makes of its base's space, and what the
 * keeper tells the proposers. */
#include "smr/applier/applier.h"
#include "smr/calls.h"
#include "smr/group.h"
#include "smr/memory/memory_base.h"
#include "smr/memory/memory_log.h"
#include "tests/unit/smr/counting_machine.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/feature.h"

#define MB ((uint64_t)1 << 20)

enum { PAGE = 4096, SMALL = PAGE - SMR_BASE_VALUE_HEAD_BYTES, GAP = 20000, FULL = -1 };

static struct stand *stand;
static struct smr_base base, with_file;
static struct smr_base_space space;
static size_t unsaved_bytes;
static uint64_t room_bytes; /* of the disk */

static void feed(struct wire_message message)
{
    stand_forget(stand);
    stand_feed(stand, message);
}

/* --- the applier ------------------------------------------------------------------------------ */

static void set_live(void *self, uint64_t live_bytes)
{
    (void)self, (void)live_bytes;
}

static struct smr_base_size size_for(void *self, uint64_t live_bytes)
{
    (void)self, (void)live_bytes;
    return (struct smr_base_size){0};
}

static struct smr_base_space space_for(void *self, uint64_t bytes)
{
    (void)self, (void)bytes;
    space.small_value_bytes = SMALL;
    return space;
}

static uint64_t reserve(void *self, uint64_t bytes)
{
    (void)self, (void)bytes;
    return 0;
}

static uint64_t room(void *self)
{
    (void)self;
    return room_bytes;
}

static void no_figures(const void *self, struct wire_writer *out)
{
    (void)self, (void)out;
}

static struct smr_summary summarize(const void *self)
{
    (void)self;
    return (struct smr_summary){.unsaved_bytes = unsaved_bytes};
}

static void freeze(void *self, struct wire_writer *part)
{
    (void)self, (void)part;
    unsaved_bytes = 0;
}

static void thaw(void *self)
{
    (void)self;
}

/* It has applied one slot, and makes no checkpoint unless it must. */
static void begin_applier(uint32_t group)
{
    static const struct smr_compaction_ops file_ops = {.set_live = set_live,
                                                       .size = size_for,
                                                       .space = space_for,
                                                       .reserve = reserve,
                                                       .figures = no_figures};
    static struct smr_base_ops base_ops;
    static struct smr_machine_ops machine_ops;
    struct smr_config config = stand_config(3);
    struct smr_machine machine = counting_machine_new();
    base = smr_memory_base_new();
    base_ops = *base.ops;
    base_ops.compaction = &file_ops;
    base_ops.room = room;
    room_bytes = UINT64_MAX;
    with_file = (struct smr_base){.ops = &base_ops, .self = base.self};
    machine_ops = *machine.ops;
    machine_ops.summarize = summarize;
    machine_ops.freeze = freeze;
    machine_ops.thaw = thaw;
    machine.ops = &machine_ops;
    machine.base = &with_file;
    config.self.group = group;
    config.checkpointing = (struct smr_checkpointing){
        .changed_bytes = SIZE_MAX, .log_bytes = SIZE_MAX, .slots = UINT64_MAX};
    space = (struct smr_base_space){.fresh_bytes = 1000 * MB};
    unsaved_bytes = 0;
    stand = stand_new(&config, smr_applier_new(&config, machine), (struct smr_log){0});
    ck_assert(!stand_find(stand, WIRE_MESSAGE_APPLIED)->applied.full);
    feed(FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 1}, .payload = batch_of(NULL)));
    stand_settle(stand);
    stand_forget(stand);
}

static void end_applier(void)
{
    stand_free(stand);
    smr_memory_base_free(&base);
}

static void look_again(void)
{
    stand_pass(stand, WIRE_SECOND);
    stand_forget(stand);
    stand_settle(stand);
}

TEST_CASE("smr room", "applier", .teardown = end_applier);

/* So the log refuses writes once another program has taken all free space. */
TEST(test_base_that_returns_its_reserve_always_needs_some_of_the_disk)
{
    begin_applier(0);
    with_file.traits.returns_reserve = true;
    feed(FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 2}, .payload = batch_of(NULL)));
    stand_settle(stand);
    ck_assert_uint_ge(stand_find(stand, WIRE_MESSAGE_APPLIED)->applied.need, MB);
}

static const struct {
    struct smr_base_space space;
    int64_t limit; /* of values; 0: none; FULL: it takes none */
} spaces[] = {
    {{.fresh_bytes = 300 * MB}, 0},
    {{.fresh_bytes = 100 * MB}, 16 * MB + SMR_BASE_VALUE_HEAD_BYTES},
    {{.fresh_bytes = 17 * MB}, MB + SMR_BASE_VALUE_HEAD_BYTES},
    {{.fresh_bytes = 17 * MB, .checkpoint_bytes = 2 * MB}, SMALL},
    {{.fresh_bytes = 7 * MB}, FULL},
    {{.fresh_bytes = 7 * MB, .reusable_bytes = 500 * MB}, SMALL},
    {{.reusable_bytes = 32 * MB, .gap_bytes = 32 * MB, .gap_value_bytes = GAP}, GAP},
    {{.reusable_bytes = 10 * MB, .gap_bytes = 10 * MB, .gap_value_bytes = GAP}, SMALL},
    {{.reusable_bytes = 32 * MB, .gap_bytes = 32 * MB, .gap_value_bytes = MB + SMALL}, MB + SMALL},
};

/* It tells of a limit at once, and the managers have none. */
TEST_EACH(test_applier_admits_the_values_that_its_file_can_take, spaces)
{
    int64_t limit = spaces[_i].limit;
    begin_applier(WIRE_GROUP_MANAGERS);
    space = spaces[_i].space;
    look_again();
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_APPLIED), 0);
    end_applier();
    begin_applier(0);
    space = spaces[_i].space;
    look_again();
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_APPLIED), limit != 0);
    stand_pass(stand, WIRE_SECOND);
    const struct wire_message *m = stand_find(stand, WIRE_MESSAGE_APPLIED);
    ck_assert_int_eq(m->applied.full ? FULL : (int64_t)m->applied.value_bytes_max, limit);
}

TEST(test_applier_makes_a_checkpoint_before_large_values_are_refused)
{
    begin_applier(0);
    unsaved_bytes = 2 * MB;
    space = (struct smr_base_space){.fresh_bytes = 30 * MB, .checkpoint_bytes = 5 * MB};
    look_again();
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHECKPOINT), 0);
    space.checkpoint_bytes = 8 * MB;
    look_again();
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHECKPOINT), 1);
}

static void answer_checkpoint(enum wire_error outcome)
{
    feed(FROM(CHECKPOINTER, 0, CHECKPOINTED, .checkpointed = {.slot = 1, .outcome = outcome}));
    stand_settle(stand);
}

TEST(test_applier_admits_no_growth_while_its_checkpoint_fails)
{
    begin_applier(0);
    feed(FROM(ACCEPTOR, 0, SAVE, .save = {.slot = 1}));
    answer_checkpoint(WIRE_FULL);
    ck_assert(stand_find(stand, WIRE_MESSAGE_APPLIED)->applied.full);
    ck_assert_uint_eq(stand_figure(stand, "checkpoint.failing"), 1);
    answer_checkpoint(WIRE_OK);
    ck_assert(!stand_find(stand, WIRE_MESSAGE_APPLIED)->applied.full);
    ck_assert_uint_eq(stand_figure(stand, "checkpoint.failing"), 0);
}

/* Else it would apply one batch of deletes a second. */
TEST_LOOP(test_applier_that_waits_for_room_makes_one_checkpoint_after_the_other, 0, 2)
{
    begin_applier(0);
    room_bytes = MB;
    unsaved_bytes = MB;
    look_again();
    unsaved_bytes = 0;
    feed(FROM(CHECKPOINTER, 0, CHECKPOINTED, .checkpointed = {.slot = 1}));
    feed(FROM(ACCEPTOR, 0, CHOSEN, .chosen = {.slot = 2}, .payload = batch_of(NULL)));
    unsaved_bytes = _i == 0 ? MB : MB - PAGE;
    stand_settle(stand);
    ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_CHECKPOINT)->checkpoint.slot, 2);
}

/* Deletes get one all the same, and so does a peer. */
TEST_LOOP(test_applier_makes_no_needless_checkpoint_on_a_full_disk_during_a_backup, 0, 2)
{
    begin_applier(0);
    space.is_viewed = true;
    room_bytes = 0;
    look_again();
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHECKPOINT), 0);
    feed(FROM(ACCEPTOR, 0, SAVE, .save = {.slot = 1, .is_for_room = true}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHECKPOINT), 0);
    unsaved_bytes = _i == 0 ? MB : 0;
    feed(FROM(ACCEPTOR, 0, SAVE, .save = {.slot = 1, .is_for_room = _i == 0}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_CHECKPOINT), 1);
}

/* --- the keeper ------------------------------------------------------------------------------- */

enum { SLOTS = 40 };

/* Replica 0 follows replica 1. Its log has chosen slots of a megabyte each; none is applied. */
static void begin_keeper(wire_slot chosen)
{
    struct smr_config config = stand_config(3);
    struct smr_log log = smr_memory_log_new();
    struct smr_log_entry entry = {.ballot = BALLOT(3, 1), .batch = batch_of_size(MB)};
    config.checkpointing.log_bytes = MB;
    for (entry.slot = 1; entry.slot <= chosen; entry.slot++)
        log.ops->put_slot(log.self, &entry);
    buf_unref(&entry.batch);
    log.ops->put_state(log.self, &(struct wire_hard_state){
                                     .admitted = true, .promised = BALLOT(3, 1), .chosen = chosen});
    log.ops->commit(log.self);
    stand = stand_new(&config, smr_group_keeper(&config, log), log);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {0}));
    feed(FROM(PROPOSER, 1, HEARTBEAT, .heartbeat = {.ballot = BALLOT(3, 1), .round = 1}));
}

static void end_keeper(void)
{
    stand_free(stand);
}

TEST_CASE("smr room", "keeper", .teardown = end_keeper);

static void assert_tells_limit(uint64_t bytes, size_t messages)
{
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.value_bytes_max = bytes}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_ROOM), messages);
    for (size_t i = 0; i < messages; i++)
        ck_assert_uint_eq(stand_find(stand, WIRE_MESSAGE_ROOM)->room.value_bytes_max, bytes);
}

TEST(test_keeper_tells_its_proposer_and_the_leader_of_a_limit)
{
    begin_keeper(0);
    assert_tells_limit(0, 0);
    assert_tells_limit(GAP, 2);
    assert_tells_limit(GAP, 0);
    stand_pass(stand, WIRE_SECOND);
    assert_tells_limit(GAP, 2);
    feed(FROM(ACCEPTOR, 1, FEATURES, .features = {.known = WIRE_FEATURES_FORMAT_4}));
    assert_tells_limit(0, 1); /* a released leader does not know the message */
}

/* Else the room of large values that were deleted would not come back. */
TEST(test_keeper_asks_for_a_checkpoint_while_values_are_refused)
{
    begin_keeper(1);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = 1, .value_bytes_max = 2 * MB}));
    ck_assert_uint_eq(stand_count(stand, WIRE_MESSAGE_SAVE), 0);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = 1, .value_bytes_max = GAP}));
    ck_assert(stand_find(stand, WIRE_MESSAGE_SAVE)->save.is_for_room);
}

/* Else the log's file could not give its space to the state. */
TEST(test_keeper_cuts_its_log_while_values_are_refused)
{
    begin_keeper(2);
    feed(
        FROM(PROPOSER, 1, HEARTBEAT, .heartbeat = {.ballot = BALLOT(3, 1), .round = 2, .safe = 2}));
    stand_settle(stand);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = 2, .saved = 2, .value_bytes_max = GAP}));
    stand_forget(stand);
    stand_settle(stand);
    ck_assert_uint_eq(stand_cut(stand), 2);
}

static size_t lines_after(wire_time time, uint64_t value_bytes_max)
{
    size_t lines = 0;
    stand->now += time;
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.value_bytes_max = value_bytes_max}));
    for (size_t i = stand->seen; i < stand->out.count; i++)
        lines += stand->out.effects[i].kind == SMR_SAY;
    return lines;
}

TEST(test_keeper_logs_when_a_lasting_limit_begins_and_ends)
{
    begin_keeper(0);
    ck_assert_uint_eq(lines_after(WIRE_SECOND, GAP) + lines_after(WIRE_MS, 0), 0);
    ck_assert_uint_eq(lines_after(WIRE_SECOND, GAP), 0);
    ck_assert_uint_eq(lines_after(WIRE_SECOND, GAP), 1);
    ck_assert_uint_eq(lines_after(WIRE_SECOND, GAP), 0);
    ck_assert_uint_eq(lines_after(WIRE_SECOND, 0), 1);
}

TEST(test_keeper_is_full_while_its_log_or_its_state_is)
{
    begin_keeper(0);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.full = true}));
    ck_assert(stand_find(stand, WIRE_MESSAGE_HEARD)->heard.full);
    stand->role.ops->room(stand->role.self, stand->now, SMR_ROOM_ENOUGH, &stand->out);
    ck_assert(stand_find(stand, WIRE_MESSAGE_HEARD)->heard.full);
    feed(FROM(APPLIER, 0, APPLIED, .applied = {0}));
    ck_assert(!stand_find(stand, WIRE_MESSAGE_HEARD)->heard.full);
}

static bool accepts_next(void)
{
    feed(FROM(PROPOSER, 1, ACCEPT, .accept = {.ballot = BALLOT(3, 1), .slot = SLOTS + 1},
              .payload = batch_of("x")));
    return stand_count(stand, WIRE_MESSAGE_ACCEPTED) == 1;
}

TEST(test_keeper_stores_no_more_while_its_applier_is_far_behind)
{
    begin_keeper(SLOTS);
    ck_assert(!accepts_next());
    feed(FROM(APPLIER, 0, APPLIED, .applied = {.slot = SLOTS / 2}));
    ck_assert(accepts_next());
}

TEST_CASE("smr room", "batches");

/* Three calls each copy a megabyte, and free room: they renew TTLs. */
TEST_LOOP(test_batch_copies_no_more_than_the_disks_have_room_for, 0, 3)
{
    const uint64_t limits[] = {0, 2 * MB, UINT64_MAX};
    struct smr_counters counters = {0};
    struct smr_batcher batcher;
    struct smr_calls queue = {0};
    struct smr_calls refused = {0};
    struct wire_writer entry = {0};
    wire_command_encode(&(struct wire_command){.kind = WIRE_CALL_CLOSE}, &entry);
    struct smr_call call = {.body = wire_writer_take(&entry), .frees = true, .value_bytes = MB};
    smr_batcher_init(&batcher, &(struct wire_sender){0}, &counters);
    for (int i = 0; i < 3; i++)
        smr_calls_push(&queue, &call);
    smr_calls_part(&queue, limits[_i], &refused);
    struct buf *batch = smr_batcher_next(&batcher, 0, &queue, NULL);
    ck_assert_uint_eq(counters.commands, (unsigned)_i + 1);
    buf_unref(&batch);
    buf_unref(&call.body);
    wire_writer_free(&entry);
    smr_calls_free(&queue);
}
