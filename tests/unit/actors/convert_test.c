/* Directories of record format 3 that hold what is rare: the test writes their journal and tables
 * itself. */
#include <stdio.h>
#include <unistd.h>

#include "tests/unit/actors/store_stand.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/base/hash.h"

#define MARK UINT64_C(0x1234567890abcdef)

enum {
    SLOT = 5,
    SEAL = 9,      /* bytes before a record: format and checksum */
    STATE_AT = 12, /* a byte of the hard state's record, behind its seal */
};

static struct store_stand stand;
static struct wire_writer journal; /* commits that the tables do not know of */
static struct wire_writer earlier; /* the segment before; empty: there is none */

/* --- the old directory ------------------------------------------------------------------------ */

/* A slot's record, of that round. */
static void write_record(struct wire_writer *out, wire_slot slot, uint64_t round)
{
    uint8_t prefix[WIRE_SLOT_RECORD_PREFIX];
    struct buf *batch = wire_batch_build(&(struct wire_batch){0}, NULL, 0);
    struct wire_slot_record record = {.slot = slot, .ballot = {round, 1}, .batch = buf_span(batch)};
    wire_slot_record_encode(&record, prefix);
    wire_write_raw(out, span_of(prefix, sizeof prefix));
    wire_write_raw(out, buf_span(batch));
    buf_unref(&batch);
}

/* A commit with a vote for the slot; promise: NULL, or what was promised by it; cut: slots up to it
 * go. */
static void write_commit(wire_slot slot, uint64_t round, const struct wire_hard_state *promise,
                         wire_slot cut)
{
    size_t begin = wire_journal_begin(&journal);
    if (promise != NULL)
        wire_hard_state_encode(promise, &journal);
    size_t state_size = journal.size - begin - WIRE_JOURNAL_HEAD;
    write_record(&journal, slot, round);
    wire_journal_end(&journal, begin, MARK, cut, state_size);
}

static void put(MDB_txn *txn, MDB_dbi meta, const char *name, const struct wire_writer *record)
{
    ck_assert_int_eq(tables_put_meta(txn, meta, name, wire_writer_span(record)), 0);
}

/* The checksum of a sealed record does not cover its first byte, the format. */
static void put_sealed(MDB_txn *txn, MDB_dbi meta, const char *name, struct wire_writer *record)
{
    record->data[0] = WIRE_RECORD_FORMAT_BEFORE;
    put(txn, meta, name, record);
    wire_writer_clear(record);
}

static void put_mark(MDB_txn *txn, MDB_dbi meta)
{
    static const uint8_t seal[SEAL];
    struct wire_writer record = {0};
    wire_write_raw(&record, span_of(seal, sizeof seal));
    wire_write_uint(&record, MARK);
    if (earlier.size > 0) {
        wire_write_uint(&record, 1); /* the segment */
        wire_write_uint(&record, 0); /* the first commit's place in it */
    }
    wire_put_u64(record.data + 1, wire_hash(span_of(record.data + SEAL, record.size - SEAL)));
    put_sealed(txn, meta, "journal_mark", &record);
    wire_writer_free(&record);
}

/* The table says where in the earlier segment the slot's record is. */
static void put_place(MDB_txn *txn, MDB_dbi log, wire_slot slot)
{
    uint8_t key_bytes[TABLES_KEY_BYTES], place[16] = {0};
    MDB_val key = tables_key(slot, key_bytes), value = {.mv_size = sizeof place, .mv_data = place};
    wire_put_u32(place + 12, (uint32_t)earlier.size);
    ck_assert_int_eq(mdb_put(txn, log, &key, &value, 0), 0);
}

static void put_tables(MDB_txn *txn, const struct wire_identity *identity)
{
    struct wire_writer record = {0};
    MDB_dbi meta, log;
    ck_assert_int_eq(mdb_dbi_open(txn, "meta", MDB_CREATE, &meta), 0);
    ck_assert_int_eq(mdb_dbi_open(txn, "log", MDB_CREATE, &log), 0);
    wire_identity_encode(identity, &record);
    put_sealed(txn, meta, "identity", &record);
    wire_hard_state_encode(&(struct wire_hard_state){.promised = {1, 1}}, &record);
    put_sealed(txn, meta, "hard_state", &record);
    wire_writer_free(&record);
    put_mark(txn, meta);
    put(txn, meta, earlier.size > 0 ? "journal.1" : "journal", &journal);
    if (earlier.size > 0) {
        put(txn, meta, "journal", &earlier);
        put_place(txn, log, 1);
    }
}

/* The store's directory becomes one of format 3, and the next process opens it. */
static void open_old(void)
{
    static const char *const files[] = {"data.mdb", "lock.mdb", "journal"};
    struct wire_identity identity = *store_identity(stand.store);
    char path[128];
    MDB_env *env;
    MDB_txn *txn;
    store_close(&stand.store);
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", stand.path, files[i]);
        unlink(path);
    }
    ck_assert_int_eq(mdb_env_create(&env), 0);
    ck_assert_int_eq(mdb_env_set_maxdbs(env, 2), 0);
    ck_assert_int_eq(mdb_env_open(env, stand.path, 0, 0600), 0);
    ck_assert_int_eq(mdb_txn_begin(env, NULL, 0, &txn), 0);
    put_tables(txn, &identity);
    ck_assert_int_eq(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
    store_stand_reopen(&stand);
}

static void setup(void)
{
    stand = (struct store_stand){0};
    store_stand_begin(&stand);
    struct wire_identity identity = *store_identity(stand.store);
    identity.birth = (struct wire_birth){1, 7};
    ck_assert_int_eq(store_put_identity(stand.store, &identity), WIRE_OK);
}

static void teardown(void)
{
    store_stand_end(&stand);
    wire_writer_free(&journal);
    wire_writer_free(&earlier);
}

/* --- what the new one has --------------------------------------------------------------------- */

/* 0: the slot is not there. */
static uint64_t round_of(wire_slot slot)
{
    struct smr_log_entry entry;
    enum wire_error error = stand.log.ops->read(stand.log.self, slot, &entry);
    if (error == WIRE_NOT_FOUND)
        return 0;
    ck_assert_int_eq(error, WIRE_OK);
    buf_unref(&entry.batch);
    return entry.ballot.round;
}

static enum wire_error load(struct wire_hard_state *state)
{
    wire_slot highest;
    return stand.log.ops->load(stand.log.self, state, &highest);
}

TEST_CASE("convert", "convert", .setup = setup, .teardown = teardown, .tags = "disk");

TEST(test_conversion_keeps_the_last_vote_for_a_slot)
{
    write_commit(SLOT, 1, NULL, 0);
    write_commit(SLOT, 2, NULL, 0);
    open_old();
    ck_assert_uint_eq(round_of(SLOT), 2);
}

TEST(test_conversion_keeps_the_last_promise)
{
    struct wire_hard_state state;
    write_commit(SLOT, 1, &(struct wire_hard_state){.promised = {7, 1}}, 0);
    write_commit(SLOT, 1, &(struct wire_hard_state){.promised = {9, 1}}, 0);
    open_old();
    ck_assert_int_eq(load(&state), WIRE_OK);
    ck_assert_uint_eq(state.promised.round, 9);
}

/* A later commit without a promise does not replace the damaged one; a later promise does. */
TEST_LOOP(test_conversion_notices_a_damaged_promise, 0, 2)
{
    struct wire_hard_state state;
    write_commit(SLOT, 1, &(struct wire_hard_state){.promised = {9, 1}}, 0);
    write_commit(SLOT, 2, _i == 0 ? NULL : &(struct wire_hard_state){.promised = {10, 1}}, 0);
    journal.data[WIRE_JOURNAL_HEAD + STATE_AT] ^= 1;
    open_old();
    ck_assert_int_eq(load(&state), _i == 0 ? WIRE_DAMAGED : WIRE_OK);
    if (_i == 1)
        ck_assert_uint_eq(state.promised.round, 10);
}

TEST(test_conversion_leaves_out_slots_that_were_cut)
{
    write_commit(SLOT, 1, NULL, 0);
    write_commit(SLOT + 1, 1, NULL, 0);
    write_commit(SLOT + 2, 1, NULL, SLOT);
    open_old();
    ck_assert_uint_eq(round_of(SLOT), 0);
    ck_assert_uint_eq(round_of(SLOT + 1), 1);
    ck_assert_uint_eq(round_of(SLOT + 2), 1);
}

TEST(test_conversion_reads_all_segments)
{
    write_record(&earlier, 1, 3);
    write_commit(SLOT, 4, NULL, 0);
    open_old();
    ck_assert_uint_eq(round_of(1), 3);
    ck_assert_uint_eq(round_of(SLOT), 4);
}
