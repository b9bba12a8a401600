/* A guard for what is on disks: a change of a durable record's bytes needs a new format number.
 *
 * Each record is written with fixed content, and the hash of its bytes compared with the one noted
 * below for the format number that the bytes carry. So neither can change without the other, and a
 * number is never used twice. */
#include "tests/unit/support/remove.h"
#include "tests/unit/support/test.h"
#include <inttypes.h>
#include <lmdb.h>
#include <stdio.h>
#include <stdlib.h>

#include "actors/storage/base.h"
#include "actors/storage/tree/expiry_runs.h"
#include "actors/storage/records/state_record.h"
#include "server/store/kv_store.h"
#include "server/store/kv_value.h"
#include "smr/applier/image.h"
#include "smr/applier/session.h"
#include "smr/snapshot/snapshot.h"
#include "wire/log/batch.h"
#include "wire/kv/check.h"
#include "wire/log/feature.h"
#include "wire/kv/fill.h"
#include "wire/base/hash.h"
#include "wire/log/journal.h"
#include "wire/kv/kv.h"

enum { LOG, IMAGE, FEATURES, SNAPSHOT, EXPIRIES }; /* whose format number a record has */

/* What a developer changes to give records a new format number. */
static const char *const numbers[] = {
    [LOG] = "WIRE_RECORD_FORMAT in wire/log/record.h",
    [IMAGE] = "IMAGE_FORMAT in smr/applier/image.c",
    [FEATURES] = "IMAGE_FORMAT_FEATURES in smr/applier/image.c",
    [SNAPSHOT] = "MARK_FORMAT in smr/snapshot/snapshot.c",
    [EXPIRIES] = "WIRE_RECORD_FORMAT_EXPIRIES in wire/log/record.h",
};

/* The last format numbers that were released. Disks have them, so their lines below stay as they
 * are. */
static const unsigned released[] = {
    [LOG] = 4, [IMAGE] = 1, [FEATURES] = 2, [SNAPSHOT] = 1, [EXPIRIES] = 11};

/* The hash of each record's bytes in each format. */
static const struct {
    const char *record; /* as in `records` */
    unsigned format;    /* its number */
    uint64_t hash;      /* wire_hash of the bytes */
} noted[] = {
    /* released with d6bf024 */
    {"slot record", 3, 0x7d242706f823d1b9},
    {"hard state", 3, 0xdeb4368855430217},
    {"identity", 3, 0x3765b66c1aabcb20},
    {"mark of the journal", 3, 0x6a2b166611229568},
    {"commit of the journal", 3, 0xf8399f857a44cfec},
    {"image of a checkpoint", 1, 0x55cfc7d1dda57b90},
    {"state of a server", 1, 0x79c497e47e2cb0d3},
    {"mark of a snapshot", 1, 0x629ac89ff83aef0c},
    /* released with c9a539e */
    {"slot record", 4, 0x591e2097e84a06ad},
    {"hard state", 4, 0x927b7cd546832dd2},
    {"identity", 4, 0x9c870db9c0749284},
    {"mark of the journal", 4, 0x91a26f472568c9b8},
    {"head of the journal", 4, 0xb494fb92f1f5709e},
    {"commit of the journal", 4, 0x8d027224b1930712},
    {"image of a group with features", 2, 0x25809d569c5ee1e9},
    {"image of a paused group", 2, 0xfb3a415995b79349},
    {"value with a version", 2, 0x73cfd27a7a101ab5},
    {"check in the log", 2, 0x658a0343abfa64ef},
    {"fill in the log", 2, 0x28d7fd3dea768ba3},
    /* released with 8f2b7e6 */
    {"record with a hash of its head", 11, 0xe2e595808ac9e76a},
    {"expiry index", 11, 0xfe0b610ad2d5c7fc},
};

/* --- the records, with fixed content ------------------------------------------------------ */

static void write_slot_record(struct wire_writer *out)
{
    struct wire_writer text = {0}, entry = {0};
    struct wire_kv_call call = {.op = WIRE_KV_PUT, .key = span_text("k"), .value = span_text("v")};
    wire_kv_call_encode(&call, &text);
    struct wire_command command = {.kind = WIRE_CALL_WRITE, .tag = 1, .session = 2, .number = 3};
    command.lowest = 3;
    command.body = wire_writer_span(&text);
    wire_command_encode(&command, &entry);
    struct buf *entries = wire_writer_take(&entry);
    struct wire_batch head = {.elapsed_ms = 5, .origin = 1, .origin_start = 9};
    struct buf *batch = wire_batch_build(&head, &entries, 1);
    struct wire_slot_record record = {
        .slot = 6, .ballot = {.round = 7, .replica = 2}, .learned = true};
    record.batch = buf_span(batch);
    uint8_t prefix[WIRE_SLOT_RECORD_PREFIX];
    wire_slot_record_encode(&record, prefix);
    wire_write_raw(out, span_of(prefix, sizeof prefix));
    wire_write_raw(out, buf_span(batch));
    buf_unref(&batch);
    buf_unref(&entries);
    wire_writer_free(&entry);
    wire_writer_free(&text);
}

static void write_hard_state(struct wire_writer *out)
{
    struct wire_hard_state state = {.chosen = 5, .cut = 3, .admitted = true};
    state.promised = (struct wire_ballot){.round = 9, .replica = 1};
    state.births[1] = (struct wire_birth){.generation = 1, .nonce = 77};
    wire_hard_state_encode(&state, out);
}

static void write_identity(struct wire_writer *out)
{
    struct wire_identity identity = {.cluster = 1, .topology = 2, .group = 3, .replica = 1};
    identity.replica_count = 5;
    identity.partitions = 4;
    identity.protocol = WIRE_PROTOCOL_CHAIN;
    identity.birth = (struct wire_birth){.generation = 1, .nonce = 6};
    identity.start = 7;
    wire_identity_encode(&identity, out);
}

static void write_journal_mark(struct wire_writer *out)
{
    wire_mark_encode(&(struct wire_mark){.mark = 9, .begin = 300, .slots = 2, .sum = 70}, out);
}

static void write_journal_head(struct wire_writer *out)
{
    struct wire_journal_head head = {.marks = {9, 10}, .bytes = 300, .start = 2};
    wire_journal_head_encode(&head, out);
}

/* A hard state and a slot. */
static void write_commit(struct wire_writer *out)
{
    size_t begin = wire_journal_begin(out);
    write_hard_state(out);
    size_t state_size = out->size - begin - WIRE_JOURNAL_HEAD;
    write_slot_record(out);
    wire_journal_end(out, begin, 0x1122334455667788, 4, state_size);
}

/* With a session that has had one answer. */
static void write_image(struct wire_writer *out)
{
    struct smr_counters counters = {0};
    struct smr_answer before;
    uint8_t *fill;
    struct smr_answer answer = {.status = WIRE_STATUS_OK, .body = buf_new(4, &fill)};
    memcpy(fill, "body", 4);
    struct smr_sessions *table = smr_sessions_new();
    struct wire_writer sessions = {0};
    smr_sessions_open(table, 1025, 10, &counters);
    ck_assert_int_eq(smr_sessions_judge(table, 1025, 1, 1, 11, &before), SMR_CALL_FRESH);
    smr_sessions_remember(table, 1025, 1, answer, false, &counters);
    buf_unref(&answer.body);
    smr_sessions_encode(table, &sessions);
    struct smr_image image = {.cluster = 1, .group = 2, .applied = 300, .log_time_ms = 12};
    image.sessions = wire_writer_span(&sessions);
    image.part = span_text("part");
    smr_image_encode(&image, out);
    wire_writer_free(&sessions);
    smr_sessions_free(table);
}

static void write_image_with(struct smr_pause pause, struct wire_writer *out)
{
    struct smr_image image = {.cluster = 1, .group = 2, .applied = 300, .log_time_ms = 12};
    image.features = WIRE_FEATURE_ANY_BYTES | WIRE_FEATURE_VERSIONS;
    image.pause = pause;
    smr_image_encode(&image, out);
}

static void write_image_with_features(struct wire_writer *out)
{
    write_image_with((struct smr_pause){0}, out);
}

static void write_paused_image(struct wire_writer *out)
{
    write_image_with((struct smr_pause){.id = 7, .slot = 299, .since_ms = 11, .giver = 2}, out);
}

static void write_value_with_version(struct wire_writer *out)
{
    struct wire_writer room = {0};
    struct kv_head head = {.version = 77, .expiry = 88};
    wire_write_raw(out, kv_value_store(&head, span_text("v"), &room));
    wire_writer_free(&room);
}

static void write_check(struct wire_writer *out)
{
    struct wire_check check = {.guard_count = 1, .effect_count = 1};
    check.guards[0] = (struct wire_guard){WIRE_GUARD_VERSION, span_text("k"), 5, span_text("")};
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_PUT, .key = span_text("k")};
    check.effects[0].value = span_text("v");
    check.effects[0].life = 9000;
    wire_check_encode(&check, out);
}

static void write_fill(struct wire_writer *out)
{
    struct wire_writer pairs = {0};
    struct wire_fill_pair pair = {span_text("k"), span_text("v"), 6, 7000};
    wire_fill_add(&pair, &pairs);
    struct wire_fill fill = {.id = 3, .floor = 2, .last = true, .pairs = wire_writer_span(&pairs)};
    wire_fill_encode(&fill, out);
    wire_writer_free(&pairs);
}

static void write_snapshot_mark(struct wire_writer *out)
{
    struct smr_mark mark = {.cluster = 1, .group = 2, .snapshot = 300, .key = "k", .key_size = 1};
    mark.totals = (struct smr_totals){.pairs = 3, .bytes = 400, .hash_sum = 5};
    smr_mark_encode(&mark, out);
}

/* Its value is the shortest that gets that hash. */
static void write_guarded_record(struct wire_writer *out)
{
    uint8_t value[256], record[2 * sizeof value];
    memset(value, 'v', sizeof value);
    size_t size = state_record_size(sizeof value, true);
    state_record_write(span_text("k"), span_of(value, sizeof value), record, size);
    wire_write_raw(out, span_of(record, size));
}

/* The table's name, the list of runs amid a merge, and a block with its key. */
static void write_expiry_index(struct wire_writer *out)
{
    uint8_t room[EXPIRY_KEY_BYTES];
    struct expiry_list list = {.count = 2, .key = "k", .key_size = 1};
    list.runs[0] = (struct expiry_run){.number = 3, .first = 4, .offset = 13, .end = 6};
    list.runs[1] = (struct expiry_run){.number = 7, .end = 2, .sources = 1};
    wire_write_raw(out, span_text(EXPIRY_NAME));
    expiry_list_encode(&list, out);
    wire_write_raw(out, expiry_block_key(3, 4, room));
    expiry_entry_encode((struct smr_expiry){.time_ms = 9000, .key = span_text("k")}, out);
}

/* --- the state, as a checkpoint leaves it in LMDB ----------------------------------------- */

/* Two pairs, by way of the store that servers have. */
static void save_pairs(const char *directory)
{
    struct base *base = NULL;
    struct wire_writer part = {0};
    struct kv_store store;
    char problem[STORE_PROBLEM_BYTES];
    ck_assert_msg(base_open(directory, &base, problem) == WIRE_OK, "%s", problem);
    kv_store_init(&store, base_interface(base));
    kv_store_set(&store, span_text("apple"), span_text("red"));
    kv_store_set(&store, span_text("pear"), span_text("green"));
    kv_store_freeze(&store, &part);
    ck_assert_int_eq(kv_store_save(&store, wire_writer_span(&part)), WIRE_OK);
    kv_store_thaw(&store);
    kv_store_clear(&store);
    wire_writer_free(&part);
    base_close(&base);
}

/* The name of a table of LMDB's and its records; only: the one of that key, NULL: all. */
static void write_table(MDB_txn *txn, const char *name, const char *only, struct wire_writer *out)
{
    MDB_dbi table;
    MDB_cursor *cursor;
    MDB_val key, value;
    ck_assert_int_eq(mdb_dbi_open(txn, name, 0, &table), 0);
    ck_assert_int_eq(mdb_cursor_open(txn, table, &cursor), 0);
    wire_write_bin(out, span_text(name));
    while (mdb_cursor_get(cursor, &key, &value, MDB_NEXT) == 0) {
        if (only != NULL && !span_equal(span_of(key.mv_data, key.mv_size), span_text(only)))
            continue;
        wire_write_bin(out, span_of(key.mv_data, key.mv_size));
        wire_write_bin(out, span_of(value.mv_data, value.mv_size));
    }
    mdb_cursor_close(cursor);
}

static void write_state(struct wire_writer *out)
{
    char directory[] = "/tmp/madkv-format-XXXXXX", path[64];
    MDB_env *env;
    MDB_txn *txn;
    ck_assert_ptr_nonnull(mkdtemp(directory));
    save_pairs(directory);
    snprintf(path, sizeof path, "%s/state", directory);
    ck_assert_int_eq(mdb_env_create(&env), 0);
    ck_assert_int_eq(mdb_env_set_maxdbs(env, 8), 0);
    ck_assert_int_eq(mdb_env_open(env, path, MDB_RDONLY, 0600), 0);
    ck_assert_int_eq(mdb_txn_begin(env, NULL, MDB_RDONLY, &txn), 0);
    write_table(txn, "kv", NULL, out);
    write_table(txn, "meta", "image", out);
    mdb_txn_abort(txn);
    mdb_env_close(env);
    remove_all(directory);
}

/* --- the guard ---------------------------------------------------------------------------- */

static const struct {
    const char *name;
    void (*write)(struct wire_writer *out);
    int number; /* which one of `numbers` it has */
} records[] = {
    {"slot record", write_slot_record, LOG},
    {"hard state", write_hard_state, LOG},
    {"identity", write_identity, LOG},
    {"mark of the journal", write_journal_mark, LOG},
    {"head of the journal", write_journal_head, LOG},
    {"commit of the journal", write_commit, LOG},
    {"image of a checkpoint", write_image, IMAGE},
    {"state of a server", write_state, IMAGE},
    {"image of a group with features", write_image_with_features, FEATURES},
    {"image of a paused group", write_paused_image, FEATURES},
    {"value with a version", write_value_with_version, FEATURES},
    {"check in the log", write_check, FEATURES},
    {"fill in the log", write_fill, FEATURES},
    {"mark of a snapshot", write_snapshot_mark, SNAPSHOT},
    {"record with a hash of its head", write_guarded_record, EXPIRIES},
    {"expiry index", write_expiry_index, EXPIRIES},
};

/* The format number that this program writes. */
static unsigned format_of(int number)
{
    static void (*const writes[])(struct wire_writer *out) = {
        [IMAGE] = write_image,
        [FEATURES] = write_image_with_features,
        [SNAPSHOT] = write_snapshot_mark,
    };
    struct wire_writer out = {0};
    if (number == LOG)
        return WIRE_RECORD_FORMAT;
    if (number == EXPIRIES)
        return WIRE_RECORD_FORMAT_EXPIRIES;
    writes[number](&out);
    unsigned format = out.data[1]; /* behind the byte that begins the array */
    wire_writer_free(&out);
    return format;
}

TEST_CASE("format", "format");

TEST_EACH(test_bytes_of_a_record_change_only_with_its_format_number, records)
{
    const char *name = records[_i].name, *number = numbers[records[_i].number];
    unsigned format = format_of(records[_i].number);
    struct wire_writer out = {0};
    records[_i].write(&out);
    uint64_t hash = wire_hash(wire_writer_span(&out));
    wire_writer_free(&out);
    size_t i = 0, count = sizeof noted / sizeof noted[0];
    while (i < count && (strcmp(noted[i].record, name) != 0 || noted[i].format != format))
        i++;
    ck_assert_msg(i < count,
                  "%s: format %u is new (%s). Make sure that directories of the format before are "
                  "converted or refused. Then add this line to `noted`:\n"
                  "    {\"%s\", %u, 0x%016" PRIx64 "},",
                  name, format, number, name, format, hash);
    bool was_released = format <= released[records[_i].number];
    ck_assert_msg(noted[i].hash == hash || !was_released,
                  "%s: its bytes changed, and it still has format %u, which was released. Programs "
                  "of both versions would misread each other's directories: raise %s and run this "
                  "test again.",
                  name, format, number);
    ck_assert_msg(noted[i].hash == hash,
                  "%s: its bytes changed. Format %u was not released yet, so correct the line in "
                  "`noted`:\n    {\"%s\", %u, 0x%016" PRIx64 "},",
                  name, format, name, format, hash);
}
