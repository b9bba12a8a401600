/* The log on disk when it is cut. */
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "tests/unit/actors/dead_reader.h"
#include "tests/unit/actors/small_disk.h"
#include "tests/unit/actors/store_stand.h"
#include "tests/unit/support/random.h"
#include "tests/unit/support/test.h"
#include "wire/base/figures.h"
#include "wire/base/hash.h"

enum {
    SLOTS = 30000,                     /* appended and cut */
    PER_COMMIT = 50,                   /* of them */
    TAIL = 500,                        /* kept */
    FILE_BYTES_MAX = 16 * 1024 * 1024, /* of that tail and what fragments around it */
};

static struct store_stand stand;

static void setup(void)
{
    store_stand_begin(&stand);
}

static void teardown(void)
{
    store_stand_end(&stand);
}

static void put(wire_slot slot, size_t size)
{
    store_stand_put(&stand, slot, (struct wire_ballot){3, 1}, size, 'b');
}

static void fill(wire_slot from, wire_slot to)
{
    for (wire_slot slot = from; slot <= to; slot++)
        put(slot, 100 + slot % 7 * 1000);
    store_stand_commit(&stand);
}

static void cut(wire_slot upto)
{
    stand.log.ops->cut(stand.log.self, upto);
    store_stand_commit(&stand);
}

static bool holds(wire_slot slot)
{
    struct smr_log_entry entry;
    enum wire_error error = stand.log.ops->read(stand.log.self, slot, &entry);
    if (error != WIRE_NOT_FOUND) {
        ck_assert_int_eq(error, WIRE_OK);
        buf_unref(&entry.batch);
    }
    return error == WIRE_OK;
}

static void assert_slots(wire_slot from, wire_slot to)
{
    for (wire_slot slot = 1; slot <= to + 20; slot++) {
        if (holds(slot) != (slot >= from && slot <= to))
            ck_abort_msg("slot %d of %d..%d", (int)slot, (int)from, (int)to);
    }
}

TEST_CASE("store_cut", "store_cut", .setup = setup, .teardown = teardown, .timeout_s = 120,
          .tags = "disk");

TEST(test_store_cut_takes_effect_with_the_commit_and_for_good)
{
    fill(1, 300);
    stand.log.ops->cut(stand.log.self, 100);
    assert_slots(1, 300);
    store_stand_commit(&stand);
    assert_slots(101, 300);
    cut(50); /* gone already */
    put(301, 10);
    cut(250); /* with a put in one commit */
    assert_slots(251, 301);
    store_stand_reopen(&stand);
    assert_slots(251, 301);
    fill(302, 310);
    assert_slots(251, 310);
}

/* One transaction does not take all of them out, and nobody cuts again. */
TEST(test_store_cut_of_many_slots_is_for_good_in_every_life)
{
    enum { MANY = 5000 };
    struct wire_hard_state state = {.chosen = MANY, .cut = MANY};
    for (wire_slot slot = 1; slot <= MANY + 1; slot++)
        put(slot, 100);
    store_stand_commit(&stand);
    stand.log.ops->put_state(stand.log.self, &state);
    cut(MANY);
    for (int life = 0; life < 8; life++) {
        assert_slots(MANY + 1, MANY + 1);
        store_stand_reopen(&stand);
    }
    ck_assert_uint_lt(stand.log.ops->bytes(stand.log.self), 100000);
}

TEST(test_store_cut_that_was_not_committed_never_was)
{
    fill(1, 30);
    stand.log.ops->cut(stand.log.self, 10);
    store_stand_reopen(&stand);
    store_stand_commit(&stand);
    assert_slots(1, 30);
}

TEST(test_store_goes_on_after_everything_was_cut)
{
    struct wire_hard_state state = {.chosen = 30, .cut = 30};
    wire_slot highest;
    fill(1, 30);
    stand.log.ops->put_state(stand.log.self, &state);
    cut(30);
    assert_slots(31, 30);
    store_stand_reopen(&stand);
    ck_assert_int_eq(stand.log.ops->load(stand.log.self, &state, &highest), WIRE_OK);
    ck_assert_uint_eq(state.cut, 30);
    ck_assert_uint_eq(highest, 0);
    fill(31, 40);
    assert_slots(31, 40);
    ck_assert_int_eq(stand.log.ops->load(stand.log.self, &state, &highest), WIRE_OK);
    ck_assert_uint_eq(highest, 40);
}

TEST(test_store_keeps_a_cut_queued_while_there_is_no_room)
{
    fill(1, 30);
    uint64_t reserve = stand.store->reserve_bytes;
    stand.store->reserve_bytes = UINT64_MAX / 2;
    stand.log.ops->cut(stand.log.self, 10);
    ck_assert_int_eq(stand.log.ops->commit(stand.log.self), WIRE_FULL);
    assert_slots(1, 30);
    put(31, 10);
    stand.log.ops->cut(stand.log.self, 20); /* more of it, as the log goes on */
    ck_assert_int_eq(stand.log.ops->commit(stand.log.self), WIRE_FULL);
    stand.store->reserve_bytes = reserve;
    store_stand_commit(&stand);
    assert_slots(21, 31);
}

static uint64_t file_bytes(void)
{
    struct wire_writer out = {0};
    struct wire_figure figure;
    uint64_t bytes = 0;
    store_figures(stand.store, &out);
    struct wire_reader in = wire_reader_of(wire_writer_span(&out));
    while (wire_figure_next(&in, &figure))
        if (span_equal(figure.name, span_text("log.file_bytes")))
            bytes = figure.number;
    ck_assert_uint_gt(bytes, 0);
    wire_writer_free(&out);
    return bytes;
}

/* Records of all sizes, so that the room of what was cut comes in pieces; and somebody else died looking at them. */
TEST(test_store_file_stays_bounded_while_it_is_cut)
{
    struct wire_random random = {.state = 3};
    uint64_t written = 0, half = 0;
    dead_reader_look(stand.path);
    for (wire_slot slot = 1; slot <= SLOTS; slot++) {
        size_t size = wire_random_below(&random, 20) == 0 ? 1 + wire_random_below(&random, 60000)
                                                          : 1 + wire_random_below(&random, 3000);
        put(slot, size);
        written += size;
        if (slot % PER_COMMIT != 0)
            continue;
        if (slot > TAIL)
            stand.log.ops->cut(stand.log.self, slot - TAIL);
        store_stand_commit(&stand);
        if (slot == SLOTS / 2)
            half = file_bytes();
    }
    ck_assert_uint_gt(written, 4 * (uint64_t)FILE_BYTES_MAX);
    ck_assert_uint_le(file_bytes(), FILE_BYTES_MAX);
    ck_assert_uint_le(file_bytes(), half + half / 4);
    ck_assert(!holds(SLOTS - TAIL) && holds(SLOTS - TAIL + 1) && holds(SLOTS));
    store_stand_reopen(&stand);
    ck_assert(!holds(SLOTS - TAIL) && holds(SLOTS - TAIL + 1) && holds(SLOTS));
}

/* The file never shrinks: what is cut has to count as room by itself. */
static void fill_and_cut(void *context)
{
    struct store_stand *small = context;
    small_disk_mount(small->directory, 60 << 20);
    small->store = NULL; /* the parent's */
    store_stand_reopen(small);
    wire_slot slot = 0;
    while (!small->log.ops->is_low(small->log.self)) {
        store_stand_put(small, ++slot, (struct wire_ballot){3, 1}, 60000, 'b');
        store_stand_commit(small);
    }
    wire_slot filled = slot;
    ck_assert_uint_gt(filled, 100);
    for (int i = 0; i < 4; i++) { /* pages are free two transactions later */
        store_stand_put(small, ++slot, (struct wire_ballot){3, 1}, 100, 'b');
        small->log.ops->cut(small->log.self, slot - 1);
        store_stand_commit(small);
        ck_assert_int_eq(store_settle(small->store), 0);
    }
    ck_assert(!small->log.ops->is_low(small->log.self));
    for (wire_slot i = 0; i < 3 * filled; i++) {
        store_stand_put(small, ++slot, (struct wire_ballot){3, 1}, 60000, 'b');
        small->log.ops->cut(small->log.self, slot - filled / 3);
        store_stand_commit(small);
    }
    store_close(&small->store);
}

TEST(test_store_on_a_small_disk_has_room_again_once_it_is_cut)
{
    small_disk_run(fill_and_cut, &stand);
}

static void put_until_low(struct store_stand *small, wire_slot *slot)
{
    while (!small->log.ops->is_low(small->log.self)) {
        store_stand_put(small, ++*slot, (struct wire_ballot){3, 1}, 500000, 'b');
        store_stand_commit(small);
    }
}

/* Checkpoints are so slow that the log is never cut. */
static void leave_room_for_the_state(void *context)
{
    enum { NEED = 30 << 20 };
    struct store_stand *small = context;
    wire_slot slot = 0;
    small_disk_mount(small->directory, 160 << 20);
    small->store = NULL; /* the parent's */
    store_stand_reopen(small);
    ck_assert_uint_gt(small->log.ops->room(small->log.self), NEED);
    small->log.ops->leave(small->log.self, NEED, 0);
    put_until_low(small, &slot);
    ck_assert_uint_gt(slot, 50);
    ck_assert_uint_ge(store_room(small->store), 2 * NEED - NEED / 4); /* its files grow in steps */
    ck_assert_uint_eq(small->log.ops->room(small->log.self), 0); /* beside a log as large as that */
    small->log.ops->leave(small->log.self, 0, 0);
    put_until_low(small, &slot);
    ck_assert_uint_lt(store_room(small->store), NEED);
    store_close(&small->store);
}

TEST(test_store_leaves_room_on_the_disk_for_the_state)
{
    small_disk_run(leave_room_for_the_state, &stand);
}

/* Somebody else takes the rest of the disk but for that. */
static void leave_room(const struct store_stand *small, uint64_t left)
{
    char filler[100];
    snprintf(filler, sizeof filler, "%s/filler", small->directory);
    int file = open(filler, O_CREAT | O_WRONLY, 0600);
    off_t taken = lseek(file, 0, SEEK_END);
    ck_assert_int_eq(posix_fallocate(file, taken, (off_t)(store_room(small->store) - left)), 0);
    close(file);
}

/* The state's file never shrinks either. What was deleted in it is room for new pairs, and the log needs little of its
 * own; without that little there is none. */
static void count_what_the_state_has(void *context)
{
    enum { FREED = 50 << 20 };
    struct store_stand *small = context;
    small_disk_mount(small->directory, 60 << 20);
    small->store = NULL; /* the parent's */
    store_stand_reopen(small);
    leave_room(small, STORE_LOW_BYTES - (4 << 20));
    ck_assert(small->log.ops->is_low(small->log.self));
    small->log.ops->leave(small->log.self, 0, FREED);
    ck_assert(!small->log.ops->is_low(small->log.self));
    small->log.ops->leave(small->log.self, 0, 0);
    ck_assert(small->log.ops->is_low(small->log.self));
    small->log.ops->leave(small->log.self, 0, FREED);
    leave_room(small, STORE_RESERVE_BYTES + WIRE_SPARED_BYTES / 4);
    ck_assert(small->log.ops->is_low(small->log.self));
    store_close(&small->store);
}

TEST(test_store_counts_what_is_free_in_the_file_of_the_state)
{
    small_disk_run(count_what_the_state_has, &stand);
}

/* The tables have no room for it at once: it waits in the journal and goes there in parts, or all of it has to wait. */
static void outgrow(void *context)
{
    struct store_stand *small = context;
    char filler[100];
    small_disk_mount(small->directory, 30 << 20);
    small->store = NULL; /* the parent's */
    store_stand_reopen(small);
    store_stand_put(small, 1, (struct wire_ballot){3, 1}, 100, 'b');
    store_stand_commit(small);
    snprintf(filler, sizeof filler, "%s/filler", small->directory);
    int file = open(filler, O_CREAT | O_WRONLY, 0600);
    ck_assert_int_eq(posix_fallocate(file, 0, 17 << 20), 0);
    for (int i = 0; i < 2; i++) {
        small->store->room = UINT64_MAX / 4; /* as if others had filled the disk since */
        small->store->room_used = 0;
        for (wire_slot slot = 2; slot <= 7; slot++)
            store_stand_put(small, slot + 6 * (wire_slot)i, (struct wire_ballot){3, 1}, 1000000, 'b');
        ck_assert_int_eq(small->log.ops->commit(small->log.self), i == 0 ? WIRE_OK : WIRE_FULL);
    }
    ck_assert_int_eq(ftruncate(file, 0), 0);
    close(file);
    small->store->room = UINT64_MAX / 4;
    small->store->room_used = 0;
    store_stand_commit(small);
    store_stand_reopen(small);
    for (wire_slot slot = 1; slot <= 13; slot++) {
        struct smr_log_entry entry;
        ck_assert_int_eq(small->log.ops->read(small->log.self, slot, &entry), WIRE_OK);
        buf_unref(&entry.batch);
    }
    store_close(&small->store);
}

TEST(test_store_that_would_outgrow_its_disk_is_full_not_broken)
{
    small_disk_run(outgrow, &stand);
}

/* What is in the journal stays there, so a start needs next to no room, though somebody else has taken it. */
static void start_without_room(void *context)
{
    struct store_stand *small = context;
    wire_slot slot = 0;
    small_disk_mount(small->directory, 30 << 20);
    small->store = NULL; /* the parent's */
    store_stand_reopen(small);
    while (small->store->journal.end < small->store->journal.head.bytes / 8 - 10000) {
        store_stand_put(small, ++slot, (struct wire_ballot){3, 1}, 4100, 'b');
        store_stand_commit(small);
    }
    leave_room(small, store_last_reserve(small->store) + 100000);
    store_stand_reopen(small);
    ck_assert_uint_eq(small->store->held_count, slot);
    store_close(&small->store);
}

TEST(test_store_starts_where_there_is_no_room_for_its_journal_again)
{
    small_disk_run(start_without_room, &stand);
}

/* The log takes most of a disk that somebody else has filled, and much was put while there was no room. What makes
 * room is the cut. */
static void cut_when_much_is_put(void *context)
{
    enum { SLOT_BYTES = 1000000, FILLED = 40, PUT = 8 };
    struct store_stand *small = context;
    struct wire_hard_state state = {.promised = {3, 1}};
    wire_slot highest;
    small_disk_mount(small->directory, 60 << 20);
    small->store = NULL; /* the parent's */
    store_stand_reopen(small);
    small->log.ops->put_state(small->log.self, &state);
    for (wire_slot slot = 1; slot <= FILLED; slot++) {
        store_stand_put(small, slot, (struct wire_ballot){3, 1}, SLOT_BYTES, 'b');
        store_stand_commit(small);
    }
    ck_assert_int_eq(small->log.ops->load(small->log.self, &state, &highest), WIRE_OK);
    leave_room(small, 7 << 20);
    for (wire_slot slot = FILLED + 1; slot <= FILLED + PUT; slot++)
        store_stand_put(small, slot, (struct wire_ballot){3, 1}, SLOT_BYTES, 'b');
    ck_assert_int_eq(small->log.ops->commit(small->log.self), WIRE_FULL);
    state.chosen = state.cut = FILLED;
    small->log.ops->put_state(small->log.self, &state);
    small->log.ops->cut(small->log.self, FILLED);
    enum wire_error error = WIRE_FULL;
    for (int tries = 0; tries < 10 && error == WIRE_FULL; tries++)
        error = small->log.ops->commit(small->log.self);
    ck_assert_int_eq(error, WIRE_OK);
    store_stand_reopen(small);
    ck_assert_int_eq(small->log.ops->load(small->log.self, &state, &highest), WIRE_OK);
    ck_assert_uint_eq(highest, FILLED + PUT);
    store_close(&small->store);
}

TEST(test_store_is_cut_though_there_is_no_room_for_all_that_is_put)
{
    small_disk_run(cut_when_much_is_put, &stand);
}
