/* What becomes of a base with a record, or a file, that is damaged: nobody reads on. */
#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/storage/directory/aside.h"
#include "actors/storage/lmdb/database.h"
#include "actors/storage/lmdb/lock.h"
#include "actors/storage/lmdb/renew.h"
#include "actors/storage/directory/retired.h"
#include "tests/unit/actors/base_stand.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"
#include "wire/base/hash.h"
#include "wire/base/random.h"

enum { LINE_STATUS = 6 }; /* WIRE_EXIT_STORAGE */

/* Flips a bit wherever the file holds that text. */
static unsigned damage(const char *text)
{
    char path[128];
    unsigned found = 0;
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    int file = open(path, O_RDWR);
    off_t size = lseek(file, 0, SEEK_END);
    uint8_t *bytes = malloc((size_t)size);
    ck_assert_int_eq(pread(file, bytes, (size_t)size, 0), size);
    for (size_t i = 0; i + strlen(text) <= (size_t)size; i++) {
        if (memcmp(bytes + i, text, strlen(text)) != 0)
            continue;
        bytes[i] ^= 1;
        found++;
    }
    ck_assert_int_eq(pwrite(file, bytes, (size_t)size, 0), size);
    free(bytes);
    close(file);
    return found;
}

enum reading { READ_GET, READ_WEIGHT, READ_SCAN, READ_IMAGE, READ_VIEW, READ_VIEW_IMAGE, READINGS };

enum { STARTED_AGAIN = 42 };

static void start_again(void)
{
    _exit(STARTED_AGAIN);
}

/* As a streamer does. */
static void read_view(const struct smr_base *base, bool image)
{
    struct wire_writer out = {0};
    void *view = base->ops->view_open(base->self);
    struct buf *got = image ? base->ops->view_image(view) : NULL;
    if (!image)
        base->ops->view_scan(view, span_text("k"), false, base_add_pair, &out);
    base->ops->view_close(view);
    buf_unref(&got);
    wire_writer_free(&out);
}

static void read_damaged(void *context)
{
    const enum reading *how = context;
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    struct wire_writer out = {0};
    struct buf *got = NULL;
    if (*how == READ_GET)
        got = base->ops->get(base->self, span_text("key"));
    else if (*how == READ_WEIGHT)
        base->ops->weigh(base->self, span_text("key"));
    else if (*how == READ_IMAGE)
        got = base->ops->image(base->self);
    else if (*how == READ_VIEW || *how == READ_VIEW_IMAGE)
        read_view(base, *how == READ_VIEW_IMAGE);
    else
        base->ops->scan(base->self, span_text("k"), false, base_add_pair, &out);
    buf_unref(&got);
    wire_writer_free(&out);
    base_close(&lmdb);
}

static void read_damaged_with_peers(void *context)
{
    base_on_damage(start_again);
    read_damaged(context);
}

static void assert_there(const char *name, bool there)
{
    char path[128];
    struct stat status;
    snprintf(path, sizeof path, "%s/%s", base_directory, name);
    ck_assert_msg((stat(path, &status) == 0) == there, "%s is %sthere", path, there ? "not " : "");
}

/* A checkpoint of two pairs, and a bit of one record flipped. */
static void make_damaged(enum reading how)
{
    bool image = how == READ_IMAGE || how == READ_VIEW_IMAGE;
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->begin(base->self);
    base_put_text(base, "key", "a value with many bytes");
    base_put_text(base, "other", "well");
    ck_assert_int_eq(base->ops->commit(base->self, span_text("an image of something")), WIRE_OK);
    base_close(&lmdb);
    struct capture capture = capture_run(read_damaged, &how);
    ck_assert_int_eq(capture.status, 0);
    ck_assert_uint_ge(damage(image ? "an image of" : "a value with"), 1);
}

static void assert_one_line(const struct capture *capture, const char *words)
{
    ck_assert_ptr_nonnull(strstr(capture->err, base_directory));
    ck_assert_ptr_nonnull(strstr(capture->err, "state/data.mdb is damaged: "));
    ck_assert_msg(strstr(capture->err, words) != NULL, "%s", capture->err);
    ck_assert_ptr_eq(strchr(capture->err, '\n'), capture->err + strlen(capture->err) - 1);
}

TEST_CASE("base_damage", "base_damage", .setup = base_setup, .teardown = base_teardown,
          .timeout_s = 120, .tags = "disk");

TEST_LOOP(test_base_ends_the_process_over_a_damaged_record, 0, READINGS)
{
    enum reading how = (enum reading)_i;
    make_damaged(how);
    struct capture capture = capture_run(read_damaged, &how);
    ck_assert_int_eq(capture.status, LINE_STATUS);
    assert_one_line(&capture, "alone in its group");
    assert_there("state/data.mdb", true);
    assert_there("state.damaged", false);
}

TEST_LOOP(test_base_sets_a_damaged_state_aside_where_peers_have_another, 0, READINGS)
{
    enum reading how = (enum reading)_i;
    make_damaged(how);
    struct capture capture = capture_run(read_damaged_with_peers, &how);
    ck_assert_int_eq(capture.status, STARTED_AGAIN);
    assert_one_line(&capture, "it is set aside");
    assert_there("state", false);
    assert_there("state.damaged/data.mdb", true);
    struct base *lmdb = base_open_good();
    base_assert_image(base_interface(lmdb), NULL);
    base_assert_scan(base_interface(lmdb), "", false, "");
    base_close(&lmdb);
    assert_there("state.damaged/data.mdb", true); /* nothing better is there yet */
}

/* The system may have dropped the page in between, and the disk gives other bytes than the time before. */
static void read_before_and_after(void *context)
{
    (void)context;
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    struct buf *got = base->ops->get(base->self, span_text("other"));
    ck_assert_ptr_nonnull(got);
    buf_unref(&got);
    ck_assert_uint_ge(damage("well known"), 1);
    got = base->ops->get(base->self, span_text("other"));
    buf_unref(&got);
    base_close(&lmdb);
}

TEST(test_base_notices_damage_to_a_record_that_it_has_read_before)
{
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->begin(base->self);
    base_put_text(base, "other", "well known");
    ck_assert_int_eq(base->ops->commit(base->self, span_text("an image of something")), WIRE_OK);
    base_close(&lmdb);
    struct capture capture = capture_run(read_before_and_after, NULL);
    ck_assert_int_eq(capture.status, LINE_STATUS);
    assert_one_line(&capture, "the checksum of a record does not fit");
}

/* How a state becomes whole again. */
enum filling { BY_CHECKPOINT, BY_SNAPSHOT, IN_AN_EARLIER_LIFE, FILLINGS };

TEST_LOOP(test_base_drops_what_was_set_aside_once_it_is_whole, 0, FILLINGS)
{
    enum reading how = READ_GET;
    make_damaged(how);
    if (_i == IN_AN_EARLIER_LIFE) {
        char path[128];
        snprintf(path, sizeof path, "%s/state.damaged", base_directory);
        ck_assert_int_eq(mkdir(path, 0700), 0); /* it died before it removed it */
    } else {
        ck_assert_int_eq(capture_run(read_damaged_with_peers, &how).status, STARTED_AGAIN);
    }
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    if (_i == BY_CHECKPOINT)
        base->ops->begin(base->self);
    if (_i == BY_SNAPSHOT)
        base->ops->stage(base->self, true);
    if (_i != IN_AN_EARLIER_LIFE)
        base_put_text(base, "key", "again");
    if (_i == BY_CHECKPOINT) {
        ck_assert_int_eq(base->ops->commit(base->self, span_text("next")), WIRE_OK);
    } else if (_i == BY_SNAPSHOT) {
        ck_assert_int_eq(base->ops->stage_commit(base->self, span_text("mark")), WIRE_OK);
        assert_there("state.damaged", true); /* staged is not whole */
        ck_assert_int_eq(base->ops->install(base->self, span_text("next")), WIRE_OK);
    }
    assert_there("state.damaged", false);
    if (_i != IN_AN_EARLIER_LIFE)
        base_assert_scan(base, "", false, "key=again ");
    base_close(&lmdb);
}

TEST(test_base_keeps_the_older_of_two_damaged_states)
{
    enum reading how = READ_GET;
    make_damaged(how);
    ck_assert_int_eq(capture_run(read_damaged_with_peers, &how).status, STARTED_AGAIN);
    struct base *lmdb = base_open_good(); /* it dies before it is whole, and is damaged too */
    base_close(&lmdb);
    assert_there("state/data.mdb", true);
    ck_assert_int_eq(aside_put(base_directory), 0);
    assert_there("state/data.mdb", false);
    char path[128];
    struct stat status;
    snprintf(path, sizeof path, "%s/state.damaged/data.mdb", base_directory);
    ck_assert_int_eq(stat(path, &status), 0);
    ck_assert_int_gt(status.st_size, 12288); /* the full one */
    ck_assert_int_eq(aside_wipe(base_directory), 0);
    assert_there("state.damaged", false);
}

/* --- room for a snapshot -------------------------------------------------------------------------- */

static void make_state(void)
{
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->begin(base->self);
    ck_assert_int_eq(base->ops->commit(base->self, span_text("an image")), WIRE_OK);
    base_close(&lmdb);
}

static void retire(enum wire_error why)
{
    char path[128];
    snprintf(path, sizeof path, "%s/journal", base_directory);
    close(creat(path, 0600));
    ck_assert_int_eq(retired_order(base_directory, why), 0);
    ck_assert_int_eq(retired_finish(base_directory), 0);
}

static void discard(void *keeps_state)
{
    base_on_damage(start_again);
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->discard(base->self, *(const bool *)keeps_state);
    base_close(&lmdb);
}

static void assert_discards(const char *name, bool keeps_state)
{
    char line[160];
    assert_there(name, true);
    struct capture capture = capture_run(discard, &keeps_state);
    snprintf(line, sizeof line, "'%s/%s' is removed: a snapshot needs the room", base_directory, name);
    ck_assert_msg(capture.status == 0 && strstr(capture.err, line) != NULL, "%s", capture.err);
    assert_there(name, false);
}

TEST(test_base_makes_room_step_by_step_names_each_folder_and_keeps_diverged_files)
{
    make_state();
    retire(WIRE_DIVERGED);
    make_state();
    retire(WIRE_OUTDATED);
    struct base *lmdb = base_open_good();
    base_close(&lmdb);
    ck_assert_int_eq(aside_put(base_directory), 0);
    assert_discards("outdated", false);
    assert_discards("state.damaged", false);
    const struct capture quiet = capture_run(discard, &(bool){false});
    ck_assert_str_eq(quiet.err, "");
    assert_there("diverged/1/journal", true);
    assert_there("diverged/1/state", true);
}

TEST_LOOP(test_base_gives_up_its_own_state_unless_it_is_to_keep_it, 0, 2)
{
    make_state();
    retire(WIRE_DIVERGED);
    make_state();
    ck_assert_int_eq(capture_run(discard, &(bool){_i == 1}).status, _i == 1 ? 0 : STARTED_AGAIN);
    assert_there("state/data.mdb", _i == 1);
    assert_there("diverged/1/state", true);
}

/* --- a file that LMDB may die of ------------------------------------------------------------------ */

enum { OPEN_DAMAGED = 43, DIED = -1 };

/* What the next process does (actors/node.c): after one that died of a page, or several that died soon, a child reads
 * all of the file first. */
static void start_carefully(void *context)
{
    const bool *died_before = context;
    char path[128], problem[DATABASE_PROBLEM_BYTES];
    struct base *base = NULL;
    snprintf(path, sizeof path, "%s/state", base_directory);
    base_on_damage(start_again);
    struct renewal file = {.directory = path, .in_doubt = *died_before, .note = LOCK_STATE_FAILED, .is_sound = base_is_sound};
    if (renew_file(&file, problem, sizeof problem) != WIRE_OK)
        _exit(OPEN_DAMAGED);
    if (base_open(base_directory, &base, base_problem) == WIRE_DAMAGED)
        _exit(OPEN_DAMAGED);
    ck_assert_ptr_nonnull(base);
    const struct smr_base *interface = base_interface(base);
    interface->ops->begin(interface->self);
    for (char key = 'A'; key <= 'Z'; key++) /* in pages that were free */
        base_put_text(interface, (char[]){key, '\0'}, "well");
    ck_assert_int_eq(interface->ops->commit(interface->self, span_text("i")), WIRE_OK);
    base_close(&base);
}

/* At most one process dies of the file before one goes on with it, or finds out that it is damaged. Returns the exit
 * status of that one. */
static int start_until_it_is_known(void)
{
    bool died_before = false;
    struct capture capture = capture_run(start_carefully, &died_before);
    died_before = capture.status == DIED;
    if (died_before)
        capture = capture_run(start_carefully, &died_before);
    ck_assert_msg(capture.status == 0 || capture.status == OPEN_DAMAGED || capture.status == STARTED_AGAIN,
                  "%d: %s", capture.status, capture.err);
    return capture.status;
}

/* A page that the file no longer has, read while it is open. */
static void read_page_that_is_gone(void *context)
{
    char path[128];
    (void)context;
    base_on_damage(start_again);
    struct base *lmdb = base_open_good();
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    ck_assert_int_eq(truncate(path, 8192), 0);
    struct buf *got = base_interface(lmdb)->ops->get(base_interface(lmdb)->self, span_text("key"));
    buf_unref(&got);
}

TEST(test_base_whose_pages_are_gone_is_found_out_by_the_next_process)
{
    make_damaged(READ_GET);
    ck_assert_int_eq(capture_run(read_page_that_is_gone, NULL).status, DIED);
    ck_assert_int_eq(start_until_it_is_known(), OPEN_DAMAGED);
}

/* --- a damaged index -------------------------------------------------------------------------------- */

static void compare(void *context)
{
    (void)context;
    base_on_damage(start_again);
    struct base *lmdb = base_open_good();
    base_compare(base_interface(lmdb), context);
    base_close(&lmdb);
}

/* A bit flips in a key: its value is under another one, above or below, and LMDB says that it is not there. */
TEST_LOOP(test_base_with_a_hidden_pair_is_set_aside_by_the_comparison, 0, 2)
{
    static const char *const flipped[] = {"key", "kez"}; /* jey, jez */
    struct smr_totals totals = {0};
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->begin(base->self);
    for (const char *key = "abz"; *key != '\0'; key++) {
        base_put_counted(base, (char[]){*key, '\0'}, "well", &totals);
        base_put_counted(base, (char[]){'k', *key, '\0'}, "well", &totals);
    }
    base_put_counted(base, flipped[_i], "1", &totals);
    base_commit_whole(base);
    base_close(&lmdb);
    struct capture capture = capture_run(compare, &totals);
    ck_assert_msg(capture.status == 0, "%d: %s", capture.status, capture.err);
    ck_assert_uint_ge(damage(flipped[_i]), 1);
    capture = capture_run(compare, &totals);
    ck_assert_msg(capture.status == STARTED_AGAIN, "%d: %s", capture.status, capture.err);
    assert_there("state.damaged/data.mdb", true);
}

/* The image, or which table is the base: without it the state would pass for a new one. */
TEST_LOOP(test_base_without_one_of_its_own_records_is_refused, 0, 3)
{
    static const char *const flipped[] = {"image", "current", "kv"};
    make_damaged(READ_GET);
    ck_assert_uint_ge(damage(flipped[_i]), 1);
    ck_assert_int_ne(start_until_it_is_known(), 0);
}

/* --- a disk that takes nothing -------------------------------------------------------------------- */

static int lock_directory(struct lock_past *past)
{
    long owner;
    int directory = open(base_directory, O_RDONLY | O_DIRECTORY);
    int file = lock_take(directory, past, &owner);
    ck_assert_int_ge(file, 0);
    close(directory);
    return file;
}

/* The file may not grow, which is neither a full disk nor damage. */
static void write_in_vain(void *context)
{
    static char value[1 << 20];
    struct lock_past past;
    (void)context;
    lock_directory(&past);
    struct base *lmdb = base_open_good();
    signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &(struct rlimit){1 << 16, 1 << 16}), 0);
    memset(value, 'v', sizeof value - 1);
    base_interface(lmdb)->ops->begin(base_interface(lmdb)->self);
    base_put_text(base_interface(lmdb), "key", value);
    base_interface(lmdb)->ops->commit(base_interface(lmdb)->self, span_text("image"));
}

TEST(test_base_that_cannot_be_written_ends_the_process_and_tells_the_next_one)
{
    struct lock_past past;
    struct capture capture = capture_run(write_in_vain, NULL);
    ck_assert_int_eq(capture.status, LINE_STATUS);
    ck_assert_ptr_nonnull(strstr(capture.err, "cannot be written"));
    int file = lock_directory(&past);
    ck_assert(past.state_failed);
    ck_assert(!past.log_failed);
    lock_release(file);
}

static void assert_refused(enum wire_error expected)
{
    struct base *base = NULL;
    ck_assert_int_eq(base_open(base_directory, &base, base_problem), expected);
    ck_assert_ptr_null(base);
    ck_assert_ptr_nonnull(strstr(base_problem, base_directory));
    ck_assert_ptr_null(strchr(base_problem, '\n'));
}

TEST(test_base_refuses_what_is_no_database)
{
    char path[128];
    snprintf(path, sizeof path, "%s/state", base_directory);
    int file = open(path, O_CREAT | O_WRONLY, 0600);
    close(file);
    assert_refused(WIRE_FAILED); /* no directory */
    ck_assert_int_eq(remove(path), 0);
    ck_assert_int_eq(mkdir(path, 0700), 0);
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    file = open(path, O_CREAT | O_WRONLY, 0600);
    char noise[8192];
    memset(noise, 'n', sizeof noise);
    ck_assert_int_eq(write(file, noise, sizeof noise), (ssize_t)sizeof noise);
    close(file);
    assert_refused(WIRE_DAMAGED);
}

/* --- where LMDB keeps what -------------------------------------------------------------------------- */

enum { PAGE = 4096, META_FREE_ROOT = 80, META_MAIN_ROOT = 128, META_TRANSACTION = 144 };

static int open_file(void)
{
    char path[128];
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    return open(path, O_RDWR);
}

static uint64_t read_number(int file, off_t at)
{
    uint8_t bytes[8];
    ck_assert_int_eq(pread(file, bytes, sizeof bytes, at), sizeof bytes);
    return wire_get_u64(bytes);
}

/* Of the newer meta page. */
static uint64_t read_meta(int file, off_t field)
{
    off_t newer = read_number(file, PAGE + META_TRANSACTION) > read_number(file, META_TRANSACTION);
    return read_number(file, newer * PAGE + field);
}

static void commit_all(const struct smr_base *base)
{
    ck_assert_int_eq(base->ops->commit(base->self, span_text("i")), WIRE_OK);
}

/* So many pages are freed at once that the list of them takes pages of its own, behind the tables' roots. */
static void make_long_free_list(void)
{
    char key[32];
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    static char value[1000];
    memset(value, 'v', sizeof value - 1);
    for (int present = 1; present >= 0; present--) {
        base->ops->begin(base->self);
        for (unsigned i = 0; i < 4000; i++) {
            snprintf(key, sizeof key, "user%06u", i);
            base_put_text(base, key, present ? value : "");
        }
        base_put_text(base, "kept", "well");
        commit_all(base);
    }
    base_close(&lmdb);
}

/* Behind the roots of the tables: all records may be there, and only a process that writes meets what is gone. */
TEST_LOOP(test_base_whose_free_list_is_cut_short_is_opened_or_known_to_be_damaged, 0, 4)
{
    make_long_free_list();
    int file = open_file();
    uint64_t free_root = read_meta(file, META_FREE_ROOT), main_root = read_meta(file, META_MAIN_ROOT);
    uint64_t cut = (free_root > main_root ? free_root : main_root) + 1 + (uint64_t)_i;
    ck_assert_int_eq(ftruncate(file, (off_t)(cut * PAGE)), 0);
    close(file);
    start_until_it_is_known();
}

/* Wherever it is cut: in the tables, or in the list of free pages. */
TEST(test_base_cut_short_anywhere_is_opened_or_known_to_be_damaged)
{
    unsigned damaged = 0;
    make_long_free_list();
    int file = open_file();
    off_t size = lseek(file, 0, SEEK_END);
    uint8_t *whole = malloc((size_t)size);
    ck_assert_int_eq(pread(file, whole, (size_t)size, 0), size);
    for (int i = 1; i < 40; i++) {
        ck_assert_int_eq(ftruncate(file, size * i / 40 / PAGE * PAGE), 0);
        damaged += start_until_it_is_known() != 0;
        ck_assert_int_eq(aside_wipe(base_directory), 0);
        close(file);
        struct base *lmdb = base_open_good();
        base_close(&lmdb);
        file = open_file();
        ck_assert_int_eq(pwrite(file, whole, (size_t)size, 0), size);
    }
    ck_assert_uint_gt(damaged, 0);
    free(whole);
    close(file);
}

/* --- what LMDB says of a tree that makes no sense ------------------------------------------------------- */

TEST(test_base_takes_a_broken_tree_for_damage_and_a_broken_disk_for_none)
{
    static const int damage_codes[] = {MDB_CORRUPTED,    MDB_PAGE_NOTFOUND, MDB_INVALID,
                                       MDB_INCOMPATIBLE, MDB_KEYEXIST,      MDB_CURSOR_FULL,
                                       MDB_PAGE_FULL,    MDB_MAP_RESIZED};
    static const int others[] = {MDB_SUCCESS,  MDB_NOTFOUND, MDB_PANIC,   MDB_VERSION_MISMATCH,
                                 MDB_MAP_FULL, MDB_TXN_FULL, MDB_BAD_TXN, MDB_READERS_FULL,
                                 ENOSPC,       EIO,          EACCES,      MDB_BAD_VALSIZE};
    for (size_t i = 0; i < sizeof damage_codes / sizeof damage_codes[0]; i++)
        ck_assert_msg(database_is_damage(damage_codes[i]), "%s", mdb_strerror(damage_codes[i]));
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        ck_assert_msg(!database_is_damage(others[i]), "%s", mdb_strerror(others[i]));
}

/* Finds the record of a table in the file: what stands before its name is the name's size, 2 bytes, and the
 * record's flags. Returns where its flags are; the newest, which is the last. */
static off_t find_table(int file, const char *name)
{
    off_t size = lseek(file, 0, SEEK_END), found = 0;
    uint8_t *bytes = malloc((size_t)size);
    size_t length = strlen(name);
    off_t page = (off_t)read_meta(file, META_MAIN_ROOT) * PAGE;
    ck_assert_int_eq(pread(file, bytes, (size_t)size, 0), size);
    for (off_t at = page + 20; at + (off_t)length + 48 <= page + PAGE; at++)
        if (bytes[at - 4] == 2 && bytes[at - 3] == 0 && bytes[at - 2] == length && bytes[at - 1] == 0 &&
            memcmp(bytes + at, name, length) == 0)
            found = at - 4;
    free(bytes);
    ck_assert_int_gt(found, 0);
    return found;
}

TEST_LOOP(test_base_refuses_a_table_that_became_something_else, 0, 2)
{
    static const uint8_t flags[] = {0, 2 + 4}; /* LMDB's of a plain record, and of one with many values */
    make_damaged(READ_GET);
    int file = open_file();
    ck_assert_int_eq(pwrite(file, &flags[_i], 1, find_table(file, "kv2")), 1);
    close(file);
    ck_assert_int_eq(start_until_it_is_known(), OPEN_DAMAGED);
}

TEST(test_base_refuses_a_first_page_of_another_kind)
{
    make_damaged(READ_GET);
    int file = open_file();
    ck_assert_int_eq(pwrite(file, "", 1, 10), 1); /* its flags: no meta page any more */
    close(file);
    ck_assert_int_eq(start_until_it_is_known(), OPEN_DAMAGED);
}

static void read_lowest(void *context)
{
    (void)context;
    base_on_damage(start_again);
    struct base *lmdb = base_open_good();
    base_assert_value(base_interface(lmdb), "user000000", NULL);
    base_close(&lmdb);
}

/* LMDB goes down such a tree until it has no room to note where it is. */
TEST(test_base_sets_a_tree_aside_that_leads_back_to_its_root)
{
    enum { NODE_NAME = 8, DB_ROOT = 40, PAGE_HEADER = 16 };
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    char key[32];
    base->ops->begin(base->self);
    for (unsigned i = 0; i < 4000; i++) {
        snprintf(key, sizeof key, "user%06u", i);
        base_put_text(base, key, "a value of some length, so that pages fill up");
    }
    commit_all(base);
    base_close(&lmdb);
    int file = open_file();
    off_t name = find_table(file, "kv") - 4 + NODE_NAME;
    uint64_t root = read_number(file, name + 2 + DB_ROOT);
    uint8_t place[2], page_bytes[6] = {0};
    ck_assert_int_eq(pread(file, place, sizeof place, (off_t)root * PAGE + PAGE_HEADER), 2);
    for (int i = 0; i < 6; i++)
        page_bytes[i] = (uint8_t)(root >> (8 * i));
    off_t first = (off_t)root * PAGE + place[0] + 256 * place[1];
    ck_assert_int_eq(pwrite(file, page_bytes, sizeof page_bytes, first), 6);
    close(file);
    struct capture capture = capture_run(read_lowest, NULL);
    ck_assert_msg(capture.status == STARTED_AGAIN, "%d: %s", capture.status, capture.err);
    ck_assert_ptr_nonnull(strstr(capture.err, "is set aside"));
    assert_there("state.damaged/data.mdb", true);
}

/* READ_IMAGE stands for a change. */
static void go_astray(void *context)
{
    enum reading how = *(enum reading *)context;
    base_on_damage(start_again);
    if (how != READ_IMAGE)
        read_damaged(&how);
    struct base *lmdb = base_open_good();
    base_interface(lmdb)->ops->begin(base_interface(lmdb)->self);
    base_put_text(base_interface(lmdb), "key", "");
}

/* A record says that it has many values, which none in such a table has: LMDB follows a pointer that was never set, and
 * the process dies, or it says what is wrong. */
TEST_LOOP(test_base_that_leads_lmdb_astray_is_known_to_be_damaged, 0, READ_IMAGE + 1)
{
    enum { MANY_VALUES = 4 }; /* LMDB's flag of a record; its flags stand before the key's size and the key */
    enum reading how = (enum reading)_i;
    uint8_t bytes[16 * PAGE], flags = MANY_VALUES;
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->begin(base->self);
    base_put_text(base, "key", "well");
    commit_all(base);
    base_close(&lmdb);
    int file = open_file();
    ssize_t size = pread(file, bytes, sizeof bytes, 0);
    const uint8_t *record = memmem(bytes, (size_t)size, "\3\0key", 5);
    ck_assert_ptr_nonnull(record);
    ck_assert_int_eq(pwrite(file, &flags, 1, record - bytes - 2), 1);
    close(file);
    struct capture capture = capture_run(go_astray, &how);
    ck_assert_msg(capture.status == STARTED_AGAIN || capture.status == DIED, "%d: %s", capture.status, capture.err);
    bool died = true;
    if (capture.status == DIED)
        ck_assert_int_eq(capture_run(start_carefully, &died).status, OPEN_DAMAGED);
}

static void stage_below(void *context)
{
    (void)context;
    base_on_damage(start_again);
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->stage(base->self, false);
    base_put_text(base, "a", "its table ends in z, which nobody put there");
    ck_assert_int_eq(base->ops->stage_commit(base->self, span_text("mark")), WIRE_OK);
}

TEST(test_base_sets_a_stage_aside_that_ends_in_a_key_it_never_got)
{
    struct base *lmdb = base_open_good();
    const struct smr_base *base = base_interface(lmdb);
    base->ops->stage(base->self, true);
    base_put_text(base, "z", "well");
    ck_assert_int_eq(base->ops->stage_commit(base->self, span_text("mark")), WIRE_OK);
    base_close(&lmdb);
    struct capture capture = capture_run(stage_below, NULL);
    ck_assert_msg(capture.status == STARTED_AGAIN, "%d: %s", capture.status, capture.err);
    assert_there("state.damaged/data.mdb", true);
}
