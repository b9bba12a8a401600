/* The state's file against a model, through many lives of a process. Each seed draws the size of
 * the values. Each life draws checkpoints, steps, views, free space, and a crash or a flipped bit.
 * The file must hold the model, and keep its bounds on pages, bytes and disk space. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "actors/os/crash.h"
#include "tests/unit/actors/small_disk.h"
#include "tests/unit/actors/state_model.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/sample.h"
#include "tests/unit/support/test.h"

#define MB ((uint64_t)1 << 20)
#define DISK_BYTES (128 * MB)

enum { SEEDS = 8, LIVES = 8, ACTIONS = 30, TRIES = 3 };

/* What outlives the processes. */
static struct record {
    struct model saved;     /* the state at the last checkpoint known to be durable */
    struct model begun;     /* the state at the checkpoint under way */
    unsigned begun_number;  /* the number of that checkpoint's image */
    uint64_t changed_bytes; /* bytes that all checkpoints changed, as a machine counts */
    uint64_t written_bytes; /* bytes that all transactions wrote */
    uint32_t in_run;        /* a version that a run held at the end of the last life; 0: none */
    uint32_t runs_written;
    unsigned whole_indexes; /* how often the expiry index was compared */
} *record;

static unsigned below(unsigned end)
{
    return (unsigned)wire_random_below(&state.dice, end);
}

/* --- one life --------------------------------------------------------------------------------- */

/* Scattered keys, the same scattered keys as last time, or a range; a few or all are deleted. */
static struct model draw_changes(void)
{
    struct model next = state.model;
    unsigned kind = below(6);
    unsigned every = kind == 0 ? 1 : 3 + below(20);
    unsigned from = kind == 0 ? below(MODEL_KEYS) : 0;
    unsigned end = kind == 0 ? from + below(MODEL_KEYS - from) : MODEL_KEYS;
    unsigned deletes = (unsigned[]){0, 0, 0, 10, 10, 100}[below(6)];
    for (unsigned i = from; i < end; i++)
        if (kind == 1 ? i % 16 == 0 : below(every) == 0)
            next.versions[i] = below(100) < deletes ? 0 : state_draw_version();
    return next;
}

/* A checkpoint that has the space which it has asked for must succeed. It may take some tries,
 * since freed pages are usable only later. */
static void save(bool is_viewed)
{
    char image[16];
    uint64_t spare;
    record->begun = draw_changes();
    snprintf(image, sizeof image, "%u", ++record->begun_number);
    size_t bytes = state_weigh(&record->begun);
    uint64_t room = state.base->ops->compaction->reserve(state.lmdb, bytes);
    room += tree_free_bytes(state.tree);
    bool must_fit = !is_viewed && room >= state.base->ops->need(state.lmdb, bytes, &spare) + MB;
    record->changed_bytes += bytes;
    state.largest_bytes = 0;
    enum wire_error error = WIRE_FULL;
    for (int i = 0; i < TRIES && error == WIRE_FULL; i++)
        error = state_save(&record->begun, image);
    ck_assert(error == WIRE_OK || (error == WIRE_FULL && !must_fit));
    record->saved = state.model;
    record->runs_written = state.tree->runs.end;
    ck_assert_uint_le(state.largest_bytes, 3 * bytes / 2 + 6 * state.step_bytes + 3 * MB / 2);
}

static void take_steps(void)
{
    for (unsigned steps = below(8); steps > 0; steps--)
        state_step();
}

static void act(void)
{
    static const uint64_t free_bytes[] = {0, 2 * MB, 30 * MB, DISK_BYTES, DISK_BYTES, DISK_BYTES};
    unsigned kind = below(12);
    if (kind < 7) {
        save(false);
    } else if (kind < 9) {
        take_steps();
    } else if (kind == 9) {
        const struct model then = state.model;
        void *view = state.base->ops->view_open(state.lmdb);
        save(true);
        take_steps();
        state_assert_view(view, &then);
    } else if (kind == 10 && below(2) == 0) {
        state_leave_free(free_bytes[below(sizeof free_bytes / sizeof free_bytes[0])]);
    } else if (kind == 11 && below(4) == 0) {
        state.base->ops->compaction->set_live(state.lmdb, 0); /* so a compaction is due */
    }
    record->whole_indexes += state_assert_expiries();
    record->written_bytes += state.written_bytes;
    state.written_bytes = 0;
    ck_assert_uint_lt(runs_count(&state.tree->runs), RUNS_MAX);
}

/* The checkpoint that a crash has interrupted counts wholly or not at all. */
static void begin_life(void)
{
    char begun[16];
    state_leave_free(DISK_BYTES);
    state_open();
    struct buf *image = state.base->ops->image(state.lmdb);
    snprintf(begun, sizeof begun, "%u", record->begun_number);
    if (span_equal(buf_span(image), span_text(begun)))
        record->saved = record->begun;
    buf_unref(&image);
    state.model = record->saved;
}

static uint32_t find_version_in_run(void)
{
    char room[WIRE_KEY_BYTES_MAX];
    MDB_txn *txn;
    MDB_val found;
    struct runs above = state.tree->runs;
    unsigned i = below(MODEL_KEYS);
    above.tree = 0;
    ck_assert_int_eq(mdb_txn_begin(state.lmdb->db.env, NULL, MDB_RDONLY, &txn), 0);
    while (i < MODEL_KEYS && runs_get(&above, txn, RUNS_ANY, state_key(i, room), &found) != 0)
        i++;
    mdb_txn_abort(txn);
    return i < MODEL_KEYS ? state.model.versions[i] : 0;
}

static void live(void *crash_point)
{
    begin_life();
    state_assert();
    if (crash_point != NULL) {
        setenv("MADKV_CRASH_AT", crash_point, 1);
        crash_arm();
    }
    for (int i = 0; i < ACTIONS; i++)
        act();
    state_assert();
    record->in_run = find_version_in_run();
    base_close(&state.lmdb);
}

static void merge_damage(void *context)
{
    (void)context;
    begin_life();
    state_merge_all();
}

/* --- many lives ------------------------------------------------------------------------------- */

/* With the bit put right afterwards, the next life shows that the merge has done no harm. */
static void flip_and_merge(void)
{
    char text[32];
    snprintf(text, sizeof text, "version %u.", record->in_run);
    size_t at = below((unsigned)strlen("version"));
    uint8_t bit = (uint8_t)(1U << below(5));
    state_leave_free(DISK_BYTES);
    state_flip(span_text(text), at, bit);
    ck_assert_int_eq(capture_run(merge_damage, NULL).status, WIRE_EXIT_STORAGE);
    text[at] = (char)(text[at] ^ bit);
    state_flip(span_text(text), at, bit);
}

static void live_once(void)
{
    static const char *const points[] = {"checkpoint.part", "checkpoint.before", "checkpoint.after",
                                         "merge.step",      "compact.step",      "compact.placed"};
    char point[32];
    snprintf(point, sizeof point, "%s:%u", points[below(6)], 1 + below(12));
    bool crashes = below(2) == 0;
    record->in_run = 0;
    struct capture life = capture_run(live, crashes ? point : NULL);
    ck_assert_msg(life.status == 0 || (crashes && life.status == MODEL_KILLED), "status %d: %s",
                  life.status, life.err);
    state.dice.state = wire_random_next(&state.dice);
    if (record->in_run != 0 && below(2) == 0)
        flip_and_merge();
}

static void live_often(void *context)
{
    static const size_t sizes[] = {1000, 24, 300, 1850};
    unsigned seed = (unsigned)*(const int *)context;
    small_disk_mount(base_directory, DISK_BYTES);
    record = mmap(NULL, sizeof *record, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ck_assert_ptr_ne(record, MAP_FAILED);
    state.step_bytes = (uint64_t)128 << 10 << seed % 3;
    state_fill(seed, sizes[seed % 4]);
    base_close(&state.lmdb);
    state.format = WIRE_RECORD_FORMAT_EXPIRIES;
    record->saved = state.model;
    state.written_bytes = 0;
    for (int i = 0; i < LIVES; i++)
        live_once();
    ck_assert_int_eq(capture_run(live, NULL).status, 0);
    ck_assert_uint_gt(record->whole_indexes, 0);
    ck_assert(record->runs_written > 0 || state.value_bytes < 100);
    ck_assert_uint_le(record->written_bytes, 3 * record->changed_bytes);
}

TEST_CASE("runs", "lives", .setup = base_setup, .teardown = state_teardown, .timeout_s = 240,
          .tags = "disk");

TEST_LOOP(test_state_is_the_model_and_keeps_its_bounds, 0, is_sample() ? 1 : SEEDS)
{
    small_disk_run(live_often, &_i);
}
