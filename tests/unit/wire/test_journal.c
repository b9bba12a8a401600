#include "tests/unit/support/seeds.h"
#include "tests/unit/support/test.h"
#include "wire/log/journal.h"

enum { COMMITS = 5, LAP_BYTES = 1 << 20 };
#define MARK 0x1122334455667788

static struct wire_writer journal;
static uint64_t lap_bytes; /* 0: as format 3 has it */
static size_t ends[COMMITS]; /* of each commit */

static void write_commit(uint64_t mark, wire_slot cut, wire_slot slot)
{
    struct wire_random random = {.state = slot};
    struct buf *batch = seed_batch_of(&random);
    struct wire_slot_record record = {.slot = slot, .ballot = {3, 1}, .batch = buf_span(batch)};
    struct wire_hard_state state = {.chosen = slot};
    uint8_t prefix[WIRE_SLOT_RECORD_PREFIX];
    size_t begin = wire_journal_begin(&journal);
    mark += lap_bytes == 0 ? 0 : begin;
    if (slot % 2 == 0)
        wire_hard_state_encode(&state, &journal);
    size_t state_size = journal.size - begin - WIRE_JOURNAL_HEAD;
    wire_slot_record_encode(&record, prefix);
    for (int i = 0; i < 2; i++) {
        wire_write_raw(&journal, span_of(prefix, sizeof prefix));
        wire_write_raw(&journal, record.batch);
    }
    wire_journal_end(&journal, begin, mark, cut, state_size);
    buf_unref(&batch);
}

/* Commit i has slot i + 1, twice; every second one a hard state; the third one cuts. */
static void setup_format(uint64_t bytes)
{
    lap_bytes = bytes;
    for (wire_slot slot = 1; slot <= COMMITS; slot++) {
        write_commit(MARK, slot == 3 ? 1 : 0, slot);
        ends[slot - 1] = journal.size;
    }
}

static void setup(void)
{
    setup_format(LAP_BYTES);
}

static void setup_3(void)
{
    setup_format(0);
}

static void teardown(void)
{
    wire_writer_free(&journal);
}

static struct wire_journal journal_of(struct span bytes)
{
    return (struct wire_journal){.bytes = bytes, .mark = MARK, .lap_bytes = lap_bytes};
}

/* That many are there, and the end is as it should be. */
static void assert_commits(struct span bytes, wire_slot count, enum wire_error end)
{
    struct wire_journal read = journal_of(bytes);
    struct wire_journal_commit commit;
    struct wire_slot_record record;
    for (wire_slot slot = 1; slot <= count; slot++) {
        ck_assert_int_eq(wire_journal_next(&read, &commit), WIRE_OK);
        ck_assert_uint_eq(commit.cut, slot == 3 ? 1 : 0);
        ck_assert_int_eq(commit.has_state, slot % 2 == 0);
        ck_assert_uint_eq(commit.state.chosen, slot % 2 == 0 ? slot : 0);
        for (int i = 0; i < 2; i++) {
            ck_assert(wire_journal_next_slot(&commit.slots, &record));
            ck_assert_uint_eq(record.slot, slot);
        }
        ck_assert(!wire_journal_next_slot(&commit.slots, &record));
    }
    ck_assert_int_eq(wire_journal_next(&read, &commit), end);
}

TEST_CASE("journal", "ring", .setup = setup, .teardown = teardown);
TEST_CASE("journal", "format 3", .setup = setup_3, .teardown = teardown);

TEST(test_journal_gives_its_commits_in_order)
{
    assert_commits(wire_writer_span(&journal), COMMITS, WIRE_NOT_FOUND);
    assert_commits(span_of(journal.data, 0), 0, WIRE_NOT_FOUND);
}

/* What was there before is not wiped. */
TEST(test_journal_ends_where_commits_have_another_mark)
{
    write_commit(MARK + 1, 0, 9);
    write_commit(MARK - 1, 0, 9);
    assert_commits(wire_writer_span(&journal), COMMITS, WIRE_NOT_FOUND);
}

TEST(test_journal_ends_with_a_commit_that_is_torn)
{
    for (size_t size = ends[COMMITS - 2]; size < ends[COMMITS - 1]; size++)
        assert_commits(span_of(journal.data, size), COMMITS - 1, WIRE_NOT_FOUND);
    for (size_t at = ends[COMMITS - 2]; at < ends[COMMITS - 1]; at++) {
        journal.data[at] ^= 1;
        assert_commits(wire_writer_span(&journal), COMMITS - 1, WIRE_NOT_FOUND);
        journal.data[at] ^= 1;
    }
}

/* Others were written after it, so it was whole. What it held can mostly be told; if not, that there was something. */
TEST(test_journal_tells_damaged_from_torn)
{
    int told = 0;
    for (size_t at = ends[2]; at < ends[3]; at++) { /* the fourth one, which has a state */
        struct wire_journal read = journal_of(wire_writer_span(&journal));
        struct wire_journal_commit commit;
        journal.data[at] ^= 1;
        for (int i = 0; i < 3; i++)
            ck_assert_int_eq(wire_journal_next(&read, &commit), WIRE_OK);
        enum wire_error error = wire_journal_next(&read, &commit);
        ck_assert_msg(error == WIRE_DAMAGED || (error == WIRE_OK && commit.damaged), "byte %d", (int)at);
        if (error == WIRE_OK) {
            struct wire_slot_record record;
            for (int i = 0; i < 2; i++) {
                ck_assert(wire_journal_next_slot(&commit.slots, &record));
                ck_assert_uint_eq(record.slot, 4);
            }
            ck_assert(commit.state_lost != commit.has_state);
            ck_assert_int_eq(wire_journal_next(&read, &commit), WIRE_OK);
            ck_assert_int_eq(wire_journal_next(&read, &commit), WIRE_NOT_FOUND);
            told++;
        }
        journal.data[at] ^= 1;
    }
    ck_assert_int_ge(told, (int)(ends[3] - ends[2]) / 2);
}

TEST_CASE("journal", "ring", .setup = setup, .teardown = teardown);

/* Commits of the lap before are none, and one of a later lap says that the journal does not begin here. */
TEST(test_journal_tells_laps_apart)
{
    write_commit(MARK - LAP_BYTES, 0, 9);
    assert_commits(wire_writer_span(&journal), COMMITS, WIRE_NOT_FOUND);
    write_commit(MARK + LAP_BYTES, 0, 9);
    assert_commits(wire_writer_span(&journal), COMMITS, WIRE_DAMAGED);
}
