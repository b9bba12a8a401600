/* Bits that flip in LMDB's files, wherever: whoever reads on gets what was written, or hears of the damage. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/unit/actors/base_stand.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/sample.h"
#include "tests/unit/support/test.h"
#include "wire/base/hash.h"
#include "wire/base/random.h"

enum { PAGE = 4096, LINE_STATUS = 6, REFUSED = 43, TOLD = 44, STARTED_AGAIN = 42 };

/* --- a file that a bit flips in -------------------------------------------------------------------------- */

struct sound {
    char path[160];
    uint8_t *bytes; /* of the file, as it was written */
    size_t size;
    struct wire_random random;
};

static struct sound keep_sound(const char *directory)
{
    struct sound self = {.random = {.state = 11}};
    snprintf(self.path, sizeof self.path, "%s/data.mdb", directory);
    int file = open(self.path, O_RDONLY);
    self.size = (size_t)lseek(file, 0, SEEK_END);
    self.bytes = malloc(self.size);
    ck_assert_int_eq(pread(file, self.bytes, self.size, 0), self.size);
    close(file);
    return self;
}

/* Any one that is not in the midst of nothing. Returns its byte. */
static size_t write_with_flipped_bit(struct sound *self)
{
    size_t at;
    do {
        at = wire_random_below(&self->random, self->size);
    } while (self->bytes[at] == 0 && wire_random_below(&self->random, 16) > 0);
    uint8_t bit = (uint8_t)(1u << wire_random_below(&self->random, 8));
    int file = open(self->path, O_WRONLY | O_TRUNC);
    self->bytes[at] ^= bit;
    ck_assert_int_eq(write(file, self->bytes, self->size), self->size);
    self->bytes[at] ^= bit;
    close(file);
    return at;
}

/* A process that finds such a bit. It ends well, is refused, or hears of the damage: then with `told`, or if it may die
 * by a signal. */
static int live_with_flipped_bit(struct sound *sound, void (*life)(void *), int told, bool may_die)
{
    size_t at = write_with_flipped_bit(sound);
    struct capture capture = capture_run(life, NULL);
    ck_assert_msg(capture.status == 0 || capture.status == REFUSED || capture.status == told ||
                      (may_die && capture.status < 0),
                  "a bit of byte %zu of page %zu: status %d: %s%s", at % PAGE, at / PAGE, capture.status, capture.err,
                  capture.out);
    return capture.status;
}

/* --- the state --------------------------------------------------------------------------------------------- */

enum { MANY = 4000, LONG = 9000 };

static void put_numbered(const struct smr_base *base, unsigned i, const char *value)
{
    char key[32];
    snprintf(key, sizeof key, "user%06u", i);
    base_put_text(base, key, value);
}

static void check_numbered(const struct smr_base *base, unsigned i, const char *value)
{
    char key[32];
    snprintf(key, sizeof key, "user%06u", i);
    base_assert_value(base, key, value);
}

static const char *long_value(void)
{
    static char value[LONG];
    memset(value, 'l', sizeof value - 1);
    return value;
}

/* Of what make_state left. */
static const char *value_of(unsigned i)
{
    return i % 7 == 0 ? NULL : i % 100 == 1 ? long_value() : "a value of some length, so that pages fill up";
}

static void make_state(void)
{
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    for (int turn = 0; turn < 2; turn++) {
        base->ops->begin(base->self);
        for (unsigned i = 0; i < MANY; i++)
            put_numbered(base, i, turn == 0 ? i % 50 == 0 ? long_value() : "one that is replaced"
                                            : value_of(i) == NULL ? "" : value_of(i));
        base_commit_whole(base);
    }
    base_close(&lmdb);
}

static void start_again(void)
{
    _exit(STARTED_AGAIN);
}

/* Reads all of it, after it was compared. */
static void check_all(const struct smr_base *base, const char *(*value_now)(unsigned))
{
    struct smr_totals totals = {0};
    for (unsigned i = 0; i < MANY; i++) {
        char key[32];
        snprintf(key, sizeof key, "user%06u", i);
        const char *value = value_now(i);
        if (value == NULL)
            continue;
        totals.pairs++;
        totals.bytes += strlen(key) + strlen(value);
        totals.hash_sum += smr_pair_hash(span_text(key), span_text(value));
    }
    base_compare(base, &totals);
    for (unsigned i = 0; i < MANY; i++)
        check_numbered(base, i, value_now(i));
}

static const char *changed_value_of(unsigned i)
{
    return i % 3 == 0 ? NULL : i % 3 == 1 ? "changed" : value_of(i);
}

/* Reads all of it, changes and deletes, which moves pages, and reads again. */
static void use_state(void *context)
{
    struct base *lmdb = NULL;
    (void)context;
    base_on_damage(start_again);
    if (base_open(base_directory, &lmdb, base_problem) != WIRE_OK)
        _exit(REFUSED);
    const struct smr_base *base = base_interface(lmdb);
    check_all(base, value_of);
    for (unsigned turn = 0; turn < 2; turn++) {
        base->ops->begin(base->self);
        for (unsigned i = turn; i < MANY; i += 3)
            put_numbered(base, i, turn == 0 ? "" : "changed");
        base_commit_whole(base);
    }
    check_all(base, changed_value_of);
    base_close(&lmdb);
}

TEST_CASE("page", "page", .setup = base_setup, .teardown = base_teardown, .timeout_s = 240,
          .tags = "disk");

/* LMDB may die of it: then there is no answer at all. */
TEST(test_state_with_a_flipped_bit_anywhere_is_right_once_it_was_compared)
{
    char state[128], aside[128];
    unsigned noticed = 0;
    make_state();
    snprintf(state, sizeof state, "%s/state", base_directory);
    snprintf(aside, sizeof aside, "%s/state.damaged", base_directory);
    struct sound sound = keep_sound(state);
    for (unsigned turn = 0; turn < 80; turn += sample_step()) {
        int status = live_with_flipped_bit(&sound, use_state, STARTED_AGAIN, true);
        noticed += status != 0;
        if (status == STARTED_AGAIN)
            ck_assert_int_eq(rename(aside, state), 0);
    }
    if (!is_sample())
        ck_assert_uint_gt(noticed, 20);
    free(sound.bytes);
}
