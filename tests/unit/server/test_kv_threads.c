/* The store over LMDB with its two threads: one saves what is frozen while the other reads and
 * changes on top of it. ThreadSanitizer has to find nothing (`tests/run`), and nothing may get
 * lost. */
#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "actors/storage/base.h"
#include "server/store/kv_store.h"
#include "tests/unit/support/random.h"
#include "tests/unit/support/remove.h"
#include "tests/unit/support/test.h"

enum {
    KEYS = 500,
    ROUNDS = 25, /* checkpoints */
    STEPS = 400, /* while each is written, at the least */
    TEXT_BYTES = 32,
};

static char directory[64];
static struct base *base;
static struct kv_store store;
static unsigned values[KEYS]; /* what it should hold; 0: nothing */
static struct wire_random dice;

static void open_store(void)
{
    char problem[STORE_PROBLEM_BYTES];
    enum wire_error error = base_open(directory, &base, problem);
    ck_assert_msg(error == WIRE_OK, "%s", problem);
    kv_store_init(&store, base_interface(base));
}

static void close_store(void)
{
    kv_store_clear(&store);
    base_close(&base);
}

static void setup(void)
{
    snprintf(directory, sizeof directory, "/tmp/madkv-threads-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
    dice.state = 11;
    open_store();
}

static void teardown(void)
{
    close_store();
    remove_all(directory);
}

static struct span key_of(unsigned at, char text[TEXT_BYTES])
{
    snprintf(text, TEXT_BYTES, "key%04u", at);
    return span_text(text);
}

static struct span value_of(unsigned number, char text[TEXT_BYTES])
{
    snprintf(text, TEXT_BYTES, "%u", number);
    return number == 0 ? span_of(NULL, 0) : span_text(text);
}

static void change_one(unsigned number)
{
    char key[TEXT_BYTES], value[TEXT_BYTES];
    unsigned at = (unsigned)wire_random_below(&dice, KEYS);
    values[at] = wire_random_below(&dice, 4) == 0 ? 0 : number;
    kv_store_set(&store, key_of(at, key), value_of(values[at], value));
}

static void check_one(void)
{
    char key[TEXT_BYTES], value[TEXT_BYTES];
    unsigned at = (unsigned)wire_random_below(&dice, KEYS);
    struct span found = {0};
    bool there = kv_store_get(&store, key_of(at, key), &found);
    if (there != (values[at] != 0) || (there && !span_equal(found, value_of(values[at], value))))
        ck_abort_msg("key %u", at);
}

static bool count_pair(void *context, struct span key, struct span value)
{
    (void)key, (void)value;
    ++*(unsigned *)context;
    return true;
}

static void check_all(void)
{
    unsigned expected = 0, found = 0;
    for (unsigned at = 0; at < KEYS; at++)
        expected += values[at] != 0;
    kv_store_scan(&store, &(struct wire_bounds){.from = span_text("key")}, count_pair, &found);
    if (found != expected || store.records != expected)
        ck_abort_msg("%u pairs, expected %u", found, expected);
}

/* What the checkpointer's thread is given, as messages would. */
struct saving {
    struct span image;       /* to save */
    enum wire_error outcome; /* of it, once joined */
};

static void *save(void *context)
{
    struct saving *saving = context;
    saving->outcome = kv_store_save(&store, saving->image);
    return NULL;
}

static void live_a_round(unsigned round, struct wire_writer *part)
{
    pthread_t checkpointer;
    struct saving saving;
    for (unsigned step = 0; step < STEPS; step++)
        change_one(round * 10 + 1);
    wire_writer_clear(part);
    kv_store_freeze(&store, part);
    saving.image = wire_writer_span(part);
    ck_assert_int_eq(pthread_create(&checkpointer, NULL, save, &saving), 0);
    for (unsigned step = 0; step < STEPS; step++) {
        check_one();
        change_one(round * 10 + 2);
        if (step % 20 == 0)
            check_all();
    }
    pthread_join(checkpointer, NULL);
    ck_assert_int_eq(saving.outcome, WIRE_OK);
    kv_store_thaw(&store);
    check_all();
}

TEST_CASE("kv_threads", "kv_threads", .setup = setup, .teardown = teardown, .timeout_s = 120);

TEST(test_kv_store_is_read_and_changed_while_it_is_saved)
{
    struct wire_writer part = {0};
    for (unsigned round = 1; round <= ROUNDS; round++)
        live_a_round(round, &part);
    uint64_t digest = kv_store_digest(&store);
    wire_writer_clear(&part);
    kv_store_freeze(&store, &part);
    ck_assert_int_eq(kv_store_save(&store, wire_writer_span(&part)), WIRE_OK);
    close_store();
    open_store();
    ck_assert(kv_store_restore(&store, wire_writer_span(&part)));
    ck_assert_uint_eq(kv_store_digest(&store), digest);
    check_all();
    for (unsigned step = 0; step < STEPS; step++)
        check_one();
    wire_writer_free(&part);
}

/* --- memory ------------------------------------------------------------------------------------- */

enum {
    MANY = 400000,     /* small records, so that each change is in another page */
    UNSAVED = 4 << 20, /* what a checkpoint is begun with */
};

static struct span small_key(unsigned at, char text[TEXT_BYTES])
{
    snprintf(text, TEXT_BYTES, "user%08u", at);
    return span_text(text);
}

static void fill_base(struct span value)
{
    const struct smr_base *state = base_interface(base);
    char key[TEXT_BYTES];
    state->ops->stage(state->self, true);
    for (unsigned at = 0; at < MANY; at++)
        state->ops->put(state->self, small_key(at, key), value);
    ck_assert_int_eq(state->ops->stage_commit(state->self, span_text("mark")), WIRE_OK);
    ck_assert_int_eq(state->ops->install(state->self, span_text("image")), WIRE_OK);
}

static size_t allocated(void)
{
    struct mallinfo2 info = mallinfo2(); /* zeros under a sanitizer */
    return info.uordblks + info.hblkhd;
}

/* LMDB copies every page that a change is in, and keeps the memory for the next time: so what is counted as unsaved
 * must have something to do with how many there are. */
TEST(test_kv_store_takes_for_a_checkpoint_what_it_says_is_unsaved)
{
    static const uint8_t bytes[100] = {'v'};
    struct span value = span_of(bytes, sizeof bytes);
    struct wire_writer part = {0};
    char key[TEXT_BYTES];
    fill_base(value);
    close_store(); /* with what was taken to fill it */
    open_store();
    size_t before = allocated();
    while (kv_store_unsaved_bytes(&store) < UNSAVED)
        kv_store_set(&store, small_key((unsigned)wire_random_below(&dice, MANY), key), value);
    kv_store_freeze(&store, &part);
    ck_assert_int_eq(kv_store_save(&store, wire_writer_span(&part)), WIRE_OK);
    kv_store_thaw(&store);
    wire_writer_free(&part);
    ck_assert_uint_le(allocated() - before, 4 * UNSAVED);
}
