#include "smr/memory/memory_log.h"
#include "tests/unit/smr/stand.h"
#include "tests/unit/support/test.h"

static struct smr_log memory;

static void setup(void)
{
    memory = smr_memory_log_new();
}

static void teardown(void)
{
    memory.ops->close(memory.self);
}

static void put(wire_slot slot, uint64_t round, const char *text)
{
    struct smr_log_entry entry = {
        .slot = slot, .ballot = BALLOT(round, 1), .batch = batch_of(text)};
    memory.ops->put_slot(memory.self, &entry);
    buf_unref(&entry.batch);
}

static void put_promise(uint64_t round)
{
    struct wire_hard_state state = {.promised = BALLOT(round, 1)};
    memory.ops->put_state(memory.self, &state);
}

static enum wire_error commit(void)
{
    return memory.ops->commit(memory.self);
}

static void assert_slot(wire_slot slot, enum wire_error error, uint64_t round, const char *text)
{
    struct smr_log_entry entry;
    ck_assert_int_eq(memory.ops->read(memory.self, slot, &entry), error);
    if (error != WIRE_OK)
        return;
    ck_assert_uint_eq(entry.slot, slot);
    ck_assert_uint_eq(entry.ballot.round, round);
    assert_batch(entry.batch, text);
    buf_unref(&entry.batch);
}

static void assert_loads(uint64_t round, wire_slot highest)
{
    struct wire_hard_state state;
    wire_slot loaded;
    ck_assert_int_eq(memory.ops->load(memory.self, &state, &loaded), WIRE_OK);
    ck_assert_uint_eq(state.promised.round, round);
    ck_assert_uint_eq(loaded, highest);
}

TEST_CASE("memory_log", "memory_log", .setup = setup, .teardown = teardown);

TEST(test_memory_log_shows_puts_only_once_committed)
{
    assert_loads(0, 0);
    put(1, 3, "x");
    put_promise(3);
    assert_slot(1, WIRE_NOT_FOUND, 0, NULL);
    assert_loads(0, 0);
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(1, WIRE_OK, 3, "x");
    assert_slot(2, WIRE_NOT_FOUND, 0, NULL);
    assert_loads(3, 1);
}

TEST(test_memory_log_loses_what_is_not_committed_in_a_crash)
{
    put(1, 3, "x");
    ck_assert_int_eq(commit(), WIRE_OK);
    put(1, 4, "y");
    put(2, 4, "y");
    put_promise(4);
    smr_memory_log_crash(memory);
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(1, WIRE_OK, 3, "x");
    assert_slot(2, WIRE_NOT_FOUND, 0, NULL);
    assert_loads(0, 1);
}

TEST(test_memory_log_keeps_its_queue_while_full)
{
    smr_memory_log_set_full(memory, true);
    ck_assert_int_eq(commit(), WIRE_OK); /* of nothing */
    put(70, 3, "x");
    put_promise(3);
    ck_assert_int_eq(commit(), WIRE_FULL);
    assert_slot(70, WIRE_NOT_FOUND, 0, NULL);
    smr_memory_log_set_full(memory, false);
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(70, WIRE_OK, 3, "x");
    assert_loads(3, 70);
}

TEST(test_memory_log_replaces_a_record_with_the_last_put)
{
    put(300, 3, "x");
    put(300, 4, "y");
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(300, WIRE_OK, 4, "y");
    put(5, 4, "z");
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(5, WIRE_OK, 4, "z");
    assert_loads(0, 300);
}

TEST(test_memory_log_damage_lasts_until_the_record_is_written_again)
{
    put(1, 3, "x");
    ck_assert_int_eq(commit(), WIRE_OK);
    smr_memory_log_damage(memory, 1);
    assert_slot(1, WIRE_DAMAGED, 0, NULL);
    put(1, 3, "x");
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(1, WIRE_OK, 3, "x");
}

TEST(test_memory_log_cuts_with_the_commit)
{
    put(3, 3, "x");
    put(4, 3, "y");
    put(200, 3, "z");
    ck_assert_int_eq(commit(), WIRE_OK);
    memory.ops->cut(memory.self, 3);
    assert_slot(3, WIRE_OK, 3, "x");
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(3, WIRE_NOT_FOUND, 0, NULL);
    assert_slot(4, WIRE_OK, 3, "y");
    put(2, 9, "old"); /* of what is gone */
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(2, WIRE_NOT_FOUND, 0, NULL);
    memory.ops->cut(memory.self, 1000); /* all there is, and more */
    put(1001, 4, "new");
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(200, WIRE_NOT_FOUND, 0, NULL);
    put(1002, 4, "new");
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(1002, WIRE_OK, 4, "new");
}

TEST(test_memory_log_forgets_a_cut_in_a_crash)
{
    put(1, 3, "x");
    ck_assert_int_eq(commit(), WIRE_OK);
    memory.ops->cut(memory.self, 1);
    smr_memory_log_crash(memory);
    ck_assert_int_eq(commit(), WIRE_OK);
    assert_slot(1, WIRE_OK, 3, "x");
}

/* In the order of the puts: what came before goes, what comes after stays. */
TEST(test_memory_log_drops_what_is_behind_a_slot)
{
    struct wire_hard_state state;
    struct smr_log_entry entry;
    wire_slot highest;
    for (wire_slot slot = 1; slot <= 4; slot++)
        put(slot, 1, "a");
    memory.ops->commit(memory.self);
    put(5, 1, "a");
    memory.ops->drop(memory.self, 2);
    put(3, 2, "b");
    memory.ops->commit(memory.self);
    ck_assert_int_eq(memory.ops->load(memory.self, &state, &highest), WIRE_OK);
    ck_assert_uint_eq(highest, 3);
    for (wire_slot slot = 4; slot <= 5; slot++)
        ck_assert_int_eq(memory.ops->read(memory.self, slot, &entry), WIRE_NOT_FOUND);
    ck_assert_int_eq(memory.ops->read(memory.self, 3, &entry), WIRE_OK);
    assert_ballot(entry.ballot, 2, 1);
    buf_unref(&entry.batch);
}
