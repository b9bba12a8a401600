/* The expiry index and the records of the state's file. state_lives_test.c adds crashes, full disks
 * and compactions. */
#include "actors/storage/records/state_record.h"
#include "tests/unit/actors/state_model.h"
#include "tests/unit/support/test.h"

enum { VALUE_BYTES = 300, SMALL_STEP_BYTES = 32 * 1024 };

static void finish_steps(void)
{
    for (int i = 0; tree_expiry_step(state.tree); i++)
        ck_assert_int_lt(i, 1000);
}

static void fill_with_index(void)
{
    state_fill(1, VALUE_BYTES);
    state.format = WIRE_RECORD_FORMAT_EXPIRIES;
    state_checkpoint(100);
    finish_steps();
    ck_assert(state_assert_expiries());
}

TEST_CASE("runs", "expiries", .setup = base_setup, .teardown = state_teardown, .timeout_s = 60,
          .tags = "disk");

TEST(test_older_format_gets_no_expiry_index_and_no_hash_of_a_head)
{
    char key[WIRE_KEY_BYTES_MAX];
    MDB_txn *txn;
    MDB_val record;
    state_fill(1, VALUE_BYTES);
    state.format = WIRE_RECORD_FORMAT_EXPIRIES - 1;
    struct model next = state.model;
    next.versions[1] = 1;
    ck_assert_int_eq(state_save(&next, "image"), WIRE_OK);
    ck_assert_uint_eq(state.lmdb->db.tables[EXPIRIES], 0);
    ck_assert_int_eq(mdb_txn_begin(state.lmdb->db.env, NULL, MDB_RDONLY, &txn), 0);
    ck_assert_int_eq(runs_get(&state.tree->runs, txn, RUNS_ANY, state_key(1, key), &record), 0);
    ck_assert_uint_eq(record.mv_size, sizeof(uint64_t) + VALUE_BYTES);
    mdb_txn_abort(txn);
}

TEST(test_expiry_index_is_built_amid_checkpoints_and_restarts)
{
    unsigned checkpoints = 0;
    state.step_bytes = 8 * (uint64_t)SMALL_STEP_BYTES;
    state_fill(1, VALUE_BYTES);
    state.format = WIRE_RECORD_FORMAT_EXPIRIES;
    for (; !state_assert_expiries(); checkpoints++) {
        ck_assert_uint_lt(checkpoints, 40);
        state_checkpoint(20);
        base_close(&state.lmdb);
        state_open();
    }
    ck_assert_uint_gt(checkpoints, 5);
}

/* Each checkpoint adds more than one step merges. */
TEST(test_expiry_index_keeps_its_size_under_renewals_and_shrinks_with_deletes)
{
    fill_with_index();
    uint64_t bytes = atomic_load(&state.tree->expiry.bytes);
    state.tree->merge.step_bytes = SMALL_STEP_BYTES;
    for (int i = 0; i < EXPIRY_RUNS_MAX; i++) {
        state_checkpoint(10);
        ck_assert(state_assert_expiries());
        ck_assert_uint_le(atomic_load(&state.tree->expiry.bytes), 4 * bytes);
    }
    ck_assert_int_eq(state_save(&(struct model){0}, "image"), WIRE_OK);
    finish_steps();
    ck_assert(state_assert_expiries());
    ck_assert_uint_eq(state.tree->expiry.list.count, 0);
    ck_assert_uint_le(atomic_load(&state.tree->expiry.bytes), state.tree->page_bytes);
}

TEST(test_snapshot_drops_the_expiry_index_of_the_old_state)
{
    fill_with_index();
    state.model = (struct model){.versions = {1, 2, 3, 4, 5}};
    tree_stage(state.tree, true);
    state_put_differences(&(struct model){0}, &state.model);
    ck_assert_int_eq(tree_stage_commit(state.tree, span_text("mark")), WIRE_OK);
    ck_assert_int_eq(tree_install(state.tree, span_text("image")), WIRE_OK);
    ck_assert(!state_assert_expiries());
    state_checkpoint(100);
    finish_steps();
    ck_assert(state_assert_expiries());
}

/* A block is gone, or has other bytes. */
TEST_LOOP(test_damaged_expiry_index_is_built_anew, 0, 2)
{
    uint8_t key[EXPIRY_KEY_BYTES];
    fill_with_index();
    expiry_block_key(state.tree->expiry.list.runs[0].number, 9, key);
    MDB_txn *txn;
    MDB_val name = {sizeof key, key};
    MDB_val junk = database_val(span_text("this is no block"));
    MDB_dbi table = state.lmdb->db.tables[EXPIRIES];
    ck_assert_int_eq(mdb_txn_begin(state.lmdb->db.env, NULL, 0, &txn), 0);
    ck_assert_int_eq(
        _i == 0 ? mdb_del(txn, table, &name, NULL) : mdb_put(txn, table, &name, &junk, 0), 0);
    ck_assert_int_eq(mdb_txn_commit(txn), 0);
    base_close(&state.lmdb);
    state_open();
    ck_assert(!state_assert_expiries());
    state_checkpoint(100);
    finish_steps();
    state_checkpoint(100);
    finish_steps();
    ck_assert(state_assert_expiries());
}

/* A write does not read a guarded value beyond its head, and so only a read finds damage there. */
TEST_LOOP(test_each_flipped_bit_of_a_record_is_found_by_the_call_that_uses_it, 0, 2)
{
    static const uint8_t value[VALUE_BYTES] = "a value";
    const struct span key = span_text("key");
    uint8_t bytes[2 * VALUE_BYTES];
    struct state_record opened;
    struct span record = span_of(bytes, state_record_size(sizeof value, _i == 1));
    size_t head_end = _i == 1 ? record.size - sizeof value + SMR_HEAD_BYTES : record.size;
    state_record_write(key, span_of(value, sizeof value), bytes, record.size);
    for (size_t bit = 0; bit < 8 * record.size; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
        ck_assert(!state_record_open(key, record, &opened));
        ck_assert_int_eq(state_record_open_head(key, record, &opened), bit / 8 >= head_end);
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
    ck_assert(!state_record_open_head(span_text("kez"), record, &opened));
    for (size_t size = 0; size < record.size; size++)
        ck_assert(!state_record_open_head(key, span_of(bytes, size), &opened));
    ck_assert(state_record_open(key, record, &opened));
    ck_assert(span_equal(opened.value, span_of(value, sizeof value)));
}
