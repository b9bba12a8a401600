/* A replica's files, log and state, whose list of free pages is wrong, and what a start makes of
 * them. */
#include "actors/storage/lmdb/renew.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/storage/base.h"
#include "actors/os/crash.h"
#include "actors/storage/lmdb/database.h"
#include "tests/unit/actors/small_disk.h"
#include "tests/unit/actors/store_stand.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"

enum file { LOG, STATE, FILES };

enum {
    PAGE = 4096,
    LARGE = 3000, /* bytes of a value: it has a page of its own */
    FIRST = 60,   /* values written first; a third of them goes again, and leaves free pages */
    ALL = 90,     /* values there are then; the last one's page is behind all that is free */
    MORE = 40,    /* values that a process writes */
    SPOILT = 42,  /* exit statuses of a process: a value is not what was written */
    REFUSED = 43, /* it does not start */
    KILLED = -1,
    DISK_BYTES = 64 << 20,
};

static struct store_stand stand;
static const struct wire_ballot ballot = {1, 1};

/* --- what the files hold ---------------------------------------------------------------------- */

static void put_slots(wire_slot from, wire_slot to)
{
    for (wire_slot slot = from; slot <= to; slot++)
        store_stand_put(&stand, slot, ballot, LARGE, (uint8_t)slot);
}

static void put_pairs(const struct smr_base *base, int from, int to)
{
    char key[16], value[LARGE];
    base->ops->begin(base->self);
    for (int i = from; i <= to; i++) {
        snprintf(key, sizeof key, "%04d", i);
        memset(value, i, sizeof value);
        base->ops->put(base->self, span_text(key), span_of(value, sizeof value));
    }
    ck_assert_int_eq(base->ops->commit(base->self, span_text("image")), WIRE_OK);
}

static struct base *open_base(void)
{
    char problem[STORE_PROBLEM_BYTES];
    struct base *base = NULL;
    ck_assert_int_eq(base_open(stand.path, &base, problem), WIRE_OK);
    return base;
}

static void make_log(void)
{
    struct wire_identity identity = *store_identity(stand.store);
    struct wire_hard_state state = {.promised = ballot, .chosen = FIRST / 3};
    identity.birth = (struct wire_birth){1, 7};
    ck_assert_int_eq(store_put_identity(stand.store, &identity), WIRE_OK);
    put_slots(1, FIRST);
    store_stand_commit(&stand);
    put_slots(FIRST + 1, ALL);
    stand.log.ops->put_state(stand.log.self, &state);
    stand.log.ops->cut(stand.log.self, FIRST / 3);
    store_stand_commit(&stand);
    store_close(&stand.store);
}

static void make_state(void)
{
    struct base *base = open_base();
    put_pairs(base_interface(base), FIRST / 3 + 1, FIRST);
    put_pairs(base_interface(base), FIRST / 3 + 1, ALL); /* in other pages */
    base_close(&base);
}

static void setup(void)
{
    stand = (struct store_stand){.journal_bytes = 1};
    store_stand_begin(&stand);
    make_log();
    make_state();
}

static void teardown(void)
{
    store_stand_end(&stand);
}

static bool is_filled(const struct buf *bytes, size_t size, int with)
{
    for (size_t i = 1; i <= size; i++)
        if (bytes->data[bytes->size - i] != (uint8_t)with)
            return false;
    return true;
}

static void check_slots(wire_slot last)
{
    struct smr_log_entry entry;
    for (wire_slot slot = FIRST / 3 + 1; slot <= last; slot++) {
        if (stand.log.ops->read(stand.log.self, slot, &entry) != WIRE_OK ||
            !is_filled(entry.batch, LARGE, (int)slot))
            _exit(SPOILT);
        buf_unref(&entry.batch);
    }
}

static void check_pairs(const struct smr_base *base, int last)
{
    char key[16];
    for (int i = FIRST / 3 + 1; i <= last; i++) {
        snprintf(key, sizeof key, "%04d", i);
        struct buf *value = base->ops->get(base->self, span_text(key));
        if (value == NULL || value->size != LARGE || !is_filled(value, LARGE, i))
            _exit(SPOILT);
        buf_unref(&value);
    }
}

/* --- spoiling them ---------------------------------------------------------------------------- */

static int open_file(enum file which)
{
    char path[128];
    snprintf(path, sizeof path, "%s%s/data.mdb", stand.path, which == STATE ? "/state" : "");
    int file = open(path, O_RDWR);
    ck_assert_int_ge(file, 0);
    return file;
}

static uint64_t read_number(int file, off_t at)
{
    uint64_t number;
    ck_assert_int_eq(pread(file, &number, sizeof number, at), sizeof number);
    return number;
}

static void write_number(int file, off_t at, uint64_t number)
{
    ck_assert_int_eq(pwrite(file, &number, sizeof number, at), sizeof number);
}

/* The file has one page more, which is neither in use nor free. */
static void lose_page(enum file which)
{
    enum { LAST_PAGE = 136 /* in a meta page */ };
    int file = open_file(which);
    ck_assert_int_eq(ftruncate(file, lseek(file, 0, SEEK_END) + (off_t)2 * PAGE), 0);
    for (off_t meta = 0; meta <= PAGE; meta += PAGE)
        write_number(file, meta + LAST_PAGE, read_number(file, meta + LAST_PAGE) + 1);
    close(file);
}

/* Of the last value that was written: it holds so many bytes of it. */
static uint64_t page_of_last(int file)
{
    uint8_t page[PAGE], wanted[LARGE];
    memset(wanted, ALL, sizeof wanted);
    for (uint64_t number = 2; pread(file, page, PAGE, (off_t)number * PAGE) == PAGE; number++)
        if (memmem(page, PAGE, wanted, LARGE) != NULL)
            return number;
    ck_abort_msg("no such page");
    return 0;
}

/* The last value's page is listed as free, in the place of another one. Free pages are records of a
 * table: their count, and their numbers from the highest one down. */
static void list_used_page(enum file which)
{
    enum { FREE_ROOT = 80, TRANSACTION = 144, FIRST_NODE = 16, NODE_HEAD = 16, LEAF = 2 };
    int file = open_file(which);
    off_t newer = read_number(file, PAGE + TRANSACTION) > read_number(file, TRANSACTION) ? PAGE : 0;
    off_t page = (off_t)read_number(file, newer + FREE_ROOT) * PAGE;
    ck_assert_uint_eq(read_number(file, page + 8) >> 16 & LEAF, LEAF);
    uint64_t victim = page_of_last(file);
    off_t list = page + (off_t)(read_number(file, page + FIRST_NODE) & 0xffff) + NODE_HEAD;
    ck_assert_uint_gt(read_number(file, list), 0);
    ck_assert_uint_gt(victim, read_number(file, list + 8));
    write_number(file, list + 8, victim);
    close(file);
}

static void flip_last_value(enum file which)
{
    int file = open_file(which);
    write_number(file, (off_t)page_of_last(file) * PAGE + PAGE / 2, 0);
    close(file);
}

/* --- a process on them ------------------------------------------------------------------------ */

/* As the file LOCK tells it after three sudden ends. */
static void put_in_doubt(void)
{
    char path[128];
    snprintf(path, sizeof path, "%s/LOCK", stand.path);
    FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    fputs("99999\n3\n", file);
    fclose(file);
}

/* Opens both files as a replica does (actors/node.c). */
static struct base *start(void)
{
    char problem[STORE_PROBLEM_BYTES], path[128];
    struct store_config config = {.path = stand.path,
                                  .self = {.group = 2, .replica = 1, .replica_count = 3}};
    if (store_open(&config, &stand.store, problem) != WIRE_OK) {
        fprintf(stderr, "log: %s\n", problem);
        _exit(REFUSED);
    }
    stand.log = store_log(stand.store);
    snprintf(path, sizeof path, "%s/state", stand.path);
    struct renewal file = {.directory = path,
                           .in_doubt = store_past(stand.store)->in_doubt,
                           .is_due = store_past(stand.store)->state_failed,
                           .note = LOCK_STATE_FAILED,
                           .is_sound = base_is_sound};
    if (renew_file(&file, problem, sizeof problem) != WIRE_OK) {
        fprintf(stderr, "state: %s\n", problem);
        _exit(REFUSED);
    }
    return open_base();
}

/* Two times, each of which uses what the one before freed. */
static void write_and_check(void *context)
{
    (void)context;
    crash_arm();
    struct base *base = start();
    for (int last = ALL + MORE; last <= ALL + 2 * MORE; last += MORE) {
        put_slots((wire_slot)last - MORE + 1, (wire_slot)last);
        store_stand_commit(&stand);
        put_pairs(base_interface(base), last - MORE + 1, last);
        check_slots((wire_slot)last);
        check_pairs(base_interface(base), last);
    }
    base_close(&base);
    store_close(&stand.store);
}

static bool is_miscounted(enum file which)
{
    char path[128], problem[DATABASE_PROBLEM_BYTES];
    bool miscounted;
    snprintf(path, sizeof path, "%s%s", stand.path, which == STATE ? "/state" : "");
    ck_assert_int_eq(database_check(path, true, &miscounted, problem, sizeof problem), WIRE_OK);
    return miscounted;
}

static void assert_nothing_in_the_making(enum file which)
{
    char path[128];
    snprintf(path, sizeof path, "%s%s/making", stand.path, which == STATE ? "/state" : "");
    ck_assert_int_ne(access(path, F_OK), 0);
}

static void assert_serves(enum file which)
{
    struct capture capture = capture_run(write_and_check, NULL);
    ck_assert_msg(capture.status == 0, "%d: %s", capture.status, capture.err);
    ck_assert(!is_miscounted(which));
    assert_nothing_in_the_making(which);
}

/* --- tests ------------------------------------------------------------------------------------ */

TEST_CASE("renew", "renew", .setup = setup, .teardown = teardown, .timeout_s = 120, .tags = "disk");

TEST_LOOP(test_file_with_a_lost_page_is_written_anew, 0, FILES)
{
    lose_page(_i);
    ck_assert(is_miscounted(_i));
    put_in_doubt();
    struct capture capture = capture_run(write_and_check, NULL);
    ck_assert_msg(capture.status == 0, "%d: %s", capture.status, capture.err);
    ck_assert_msg(
        strstr(capture.err, "data.mdb' was written anew, since LMDB's list of its free") != NULL,
        "%s", capture.err);
    ck_assert_ptr_eq(strchr(capture.err, '\n'), capture.err + strlen(capture.err) - 1);
    assert_serves(_i);
}

/* Unless the file is written anew, the next values destroy the one in that page. */
TEST_LOOP(test_page_that_is_in_use_and_listed_as_free_is_saved, 0, 2 * FILES)
{
    bool in_doubt = _i >= FILES;
    enum file which = _i % FILES;
    list_used_page(which);
    lose_page(which); /* else the count would be right */
    if (in_doubt)
        put_in_doubt();
    struct capture capture = capture_run(write_and_check, NULL);
    ck_assert_msg((capture.status == 0) == in_doubt, "%d: %s", capture.status, capture.err);
    if (in_doubt)
        assert_serves(which);
}

TEST_LOOP(test_file_is_written_anew_again_by_the_next_process_if_one_dies_amid_it, 0, 2 * FILES)
{
    static const char *const places[] = {"renew.copied", "renew.placed"};
    enum file which = _i % FILES;
    lose_page(which);
    put_in_doubt();
    setenv("MADKV_CRASH_AT", places[_i / FILES], 1);
    ck_assert_int_eq(capture_run(write_and_check, NULL).status, KILLED);
    unsetenv("MADKV_CRASH_AT");
    assert_serves(which);
}

TEST_LOOP(test_file_with_a_lost_page_and_a_damaged_record_is_damaged, 0, FILES)
{
    lose_page(_i);
    flip_last_value(_i);
    put_in_doubt();
    struct capture capture = capture_run(write_and_check, NULL);
    ck_assert_int_ne(capture.status, 0);
    ck_assert_msg(_i == LOG || strstr(capture.err, "the rest is not whole") != NULL, "%s",
                  capture.err);
}

/* --- a disk without room ---------------------------------------------------------------------- */

static void fill_disk(const char *path)
{
    static const uint8_t block[PAGE];
    int file = open(path, O_CREAT | O_WRONLY, 0600);
    ck_assert_int_ge(file, 0);
    while (write(file, block, sizeof block) == (ssize_t)sizeof block)
        continue;
    close(file);
}

/* As a process that is the next one on the directory. */
static enum wire_error renew_next(enum file which, bool in_doubt, char *problem)
{
    long owner;
    char path[128];
    struct lock_past past;
    int directory = open(stand.path, O_RDONLY | O_DIRECTORY);
    int lock = lock_take(directory, &past, &owner);
    ck_assert_int_ge(lock, 0);
    snprintf(path, sizeof path, "%s%s", stand.path, which == STATE ? "/state" : "");
    struct renewal file = {.directory = path,
                           .in_doubt = in_doubt,
                           .is_due = which == STATE ? past.state_failed : past.log_failed,
                           .note = which == STATE ? LOCK_STATE_FAILED : LOCK_LOG_FAILED,
                           .is_sound = which == STATE ? base_is_sound : tables_is_sound};
    enum wire_error error = renew_file(&file, problem, STORE_PROBLEM_BYTES);
    lock_release(lock);
    close(directory);
    return error;
}

static void renew_without_room(void *context)
{
    enum file which = *(const enum file *)context;
    char filler[128], problem[STORE_PROBLEM_BYTES];
    small_disk_mount(stand.directory, DISK_BYTES);
    store_stand_reopen(&stand);
    make_log();
    make_state();
    lose_page(which);
    put_in_doubt(); /* so that LOCK has its block before the disk is full */
    snprintf(filler, sizeof filler, "%s/filler", stand.directory);
    fill_disk(filler);
    ck_assert_int_eq(renew_next(which, true, problem), WIRE_FULL);
    ck_assert_msg(strstr(problem, " MB have to be free on the disk; make room") != NULL, "%s",
                  problem);
    ck_assert(is_miscounted(which));
    ck_assert_int_eq(renew_next(which, false, problem), WIRE_FULL); /* LOCK tells it */
    ck_assert_int_eq(unlink(filler), 0);
    ck_assert_int_eq(renew_next(which, false, problem), WIRE_OK);
    ck_assert(!is_miscounted(which));
    write_and_check(NULL);
}

TEST_LOOP(test_file_waits_for_room_to_be_written_anew, 0, FILES)
{
    enum file which = _i;
    small_disk_run(renew_without_room, &which);
}
