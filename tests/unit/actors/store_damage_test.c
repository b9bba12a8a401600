/* Bits that flip in the files of a log, wherever: no vote is forgotten. A process that opens the
 * log finds what was written, or hears of the damage, or ends; and if it ends, one that comes after
 * it hears of the damage. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tests/unit/actors/store_stand.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/sample.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/base/random.h"

enum {
    CUT = 30,      /* slots up to it are cut */
    TABLES = 400,  /* up to it they are in the tables, ... */
    HIGHEST = 410, /* ... up to it in the journal */
    FEW = 40,      /* bytes of most of them */
    SOME = 3000,   /* of others, which have pages of their own */
    RING = 60000,  /* bytes of the journal */
    TURNS = 100,   /* bits, in each file */
    RIGHT = 0,     /* exit statuses of a process that uses the log: all is there */
    WRONG = 42,    /* something is, and something else was written */
    REFUSED = 43,  /* it does not open */
    TOLD = 44,     /* damage was told */
};

static struct store_stand stand;
static const struct wire_ballot promised = {3, 1};

static void put_slot(wire_slot slot)
{
    store_stand_put(&stand, slot, promised, slot % 20 == 0 ? SOME : FEW, (uint8_t)slot);
}

static void make_log(void)
{
    struct wire_identity identity = *store_identity(stand.store);
    struct wire_hard_state state = {.promised = promised, .chosen = CUT};
    identity.birth = (struct wire_birth){1, 7};
    ck_assert_int_eq(store_put_identity(stand.store, &identity), WIRE_OK);
    for (wire_slot slot = 1; slot <= TABLES; slot++)
        put_slot(slot);
    stand.log.ops->put_state(stand.log.self, &state);
    stand.log.ops->cut(stand.log.self, CUT);
    store_stand_commit(&stand); /* too much for the journal */
    for (wire_slot slot = TABLES + 1; slot <= HIGHEST; slot++) {
        put_slot(slot);
        store_stand_commit(&stand);
    }
    store_close(&stand.store);
}

/* --- a process that uses it ------------------------------------------------------------------- */

static void require(bool right)
{
    if (!right)
        _exit(WRONG);
}

/* True: of one that is damaged. */
static bool check_slot(wire_slot slot)
{
    struct smr_log_entry entry;
    enum wire_error error = stand.log.ops->read(stand.log.self, slot, &entry);
    require(error == WIRE_OK || error == WIRE_DAMAGED);
    if (error == WIRE_DAMAGED)
        return true;
    require(ballot_equal(entry.ballot, promised) &&
            entry.batch->data[entry.batch->size - 1] == (uint8_t)slot &&
            wire_batch_check(buf_span(entry.batch)) == WIRE_OK);
    buf_unref(&entry.batch);
    return false;
}

/* Twice: what is added and taken away may not cost anything else. */
static void use_log(void *context)
{
    struct store_config config = {.path = stand.path,
                                  .self = {.group = 2, .replica = 1, .replica_count = 3}};
    char problem[STORE_PROBLEM_BYTES];
    struct wire_hard_state state;
    wire_slot highest;
    unsigned damaged = 0;
    (void)context;
    setrlimit(RLIMIT_CORE, &(struct rlimit){0});
    for (wire_slot life = 0; life < 2; life++) {
        if (store_open(&config, &stand.store, problem) != WIRE_OK)
            _exit(REFUSED);
        stand.log = store_log(stand.store);
        if (stand.log.ops->load(stand.log.self, &state, &highest) == WIRE_DAMAGED)
            _exit(TOLD);
        require(ballot_equal(state.promised, promised) && highest == HIGHEST + 50 * life);
        for (wire_slot slot = CUT + 50 * life + 1; slot <= highest; slot++)
            damaged += check_slot(slot);
        for (wire_slot slot = highest + 1; slot <= highest + 50; slot++)
            put_slot(slot);
        stand.log.ops->cut(stand.log.self, CUT + 50 * (life + 1));
        if (stand.log.ops->commit(stand.log.self) != WIRE_OK)
            _exit(TOLD);
        store_close(&stand.store);
    }
    _exit(damaged > 0 ? TOLD : RIGHT);
}

/* --- files that a bit flips in ---------------------------------------------------------------- */

struct file {
    char path[160];
    uint8_t *bytes; /* as they were written */
    size_t size;
};

static struct file files[2];

static void keep_file(struct file *self, const char *name)
{
    snprintf(self->path, sizeof self->path, "%s/%s", stand.path, name);
    int file = open(self->path, O_RDONLY);
    self->size = (size_t)lseek(file, 0, SEEK_END);
    self->bytes = wire_alloc(self->size);
    ck_assert_int_eq(pread(file, self->bytes, self->size, 0), self->size);
    close(file);
}

static void write_file(const struct file *self)
{
    int file = open(self->path, O_WRONLY | O_TRUNC);
    ck_assert_int_eq(write(file, self->bytes, self->size), self->size);
    close(file);
}

/* Any bit that is not in the midst of nothing. Returns its byte. */
static size_t draw_byte(const struct file *self, struct wire_random *random)
{
    size_t at;
    do {
        at = wire_random_below(random, self->size);
    } while (self->bytes[at] == 0 && wire_random_below(random, 16) > 0);
    return at;
}

/* How the processes on it end in the end: those that die of it put the next ones in doubt. */
static int use_until_it_is_told(size_t at)
{
    struct capture capture;
    for (int life = 0; life <= LOCK_SUDDEN_ENDS_MAX; life++) {
        capture = capture_run(use_log, NULL);
        ck_assert_msg(capture.status != WRONG, "a bit of byte %zu: a vote is forgotten", at);
        if (capture.status == RIGHT || capture.status == REFUSED || capture.status == TOLD)
            return capture.status;
    }
    ck_abort_msg("a bit of byte %zu: processes end with status %d: %s", at, capture.status,
                 capture.err);
    return -1;
}

TEST_CASE("store_damage", "store_damage", .timeout_s = 120, .tags = "disk");

TEST_LOOP(test_log_with_a_flipped_bit_anywhere_forgets_no_vote, 0, 2)
{
    struct wire_random random = {.state = 11};
    unsigned told = 0, refused = 0;
    stand.journal_bytes = RING;
    store_stand_begin(&stand);
    make_log();
    keep_file(&files[0], "data.mdb");
    keep_file(&files[1], "journal");
    for (unsigned turn = 0; turn < TURNS; turn += sample_step()) {
        struct file *file = &files[_i];
        size_t at = draw_byte(file, &random);
        uint8_t bit = (uint8_t)(1u << wire_random_below(&random, 8));
        file->bytes[at] ^= bit;
        write_file(&files[0]);
        write_file(&files[1]);
        file->bytes[at] ^= bit;
        int status = use_until_it_is_told(at);
        told += status == TOLD;
        refused += status == REFUSED;
    }
    if (!is_sample())
        ck_assert_uint_gt(told, TURNS / 10);
    ck_assert_uint_lt(refused, TURNS / 10); /* only few bytes say whose it is */
    free(files[0].bytes);
    free(files[1].bytes);
    store_stand_end(&stand);
}
