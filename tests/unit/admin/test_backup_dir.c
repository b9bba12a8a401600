/* A directory of backups: what goes, and above all what stays. */
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/admin/command.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/test.h"
#include "tools/admin/backup/archive.h"
#include "tools/admin/backup/backup_dir.h"
#include "wire/base/error.h"

enum { PATH_BYTES = 128 };

static char directory[64];

static const char *path_of(const char *name)
{
    static char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    return path;
}

static void setup(void)
{
    strcpy(directory, "/tmp/madkv-backups-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
}

static void teardown(void)
{
    command_remove(directory);
}

static bool is_there(const char *name)
{
    struct stat about;
    return lstat(path_of(name), &about) == 0;
}

static void write_file(const char *name, const char *text)
{
    int file = open(path_of(name), O_WRONLY | O_CREAT | O_TRUNC, 0600);
    ck_assert_int_ge(file, 0);
    ck_assert_int_eq(write(file, text, strlen(text)), (ssize_t)strlen(text));
    close(file);
}

/* As far as a backup has come. */
enum progress { BEGUN, WRITTEN, COMPLETE };

static uint64_t cluster = 1; /* of the next backup */

static void back_up(const char *name, enum progress progress, struct archive_place *place)
{
    static struct archive archive = {.id = 2, .partition_count = 1};
    struct archive_file file;
    archive.cluster = cluster;
    ck_assert_int_eq(archive_create(path_of(name), place), WIRE_EXIT_OK);
    if (progress == BEGUN)
        return;
    ck_assert_int_eq(archive_file_create(place, 0, &file), WIRE_EXIT_OK);
    ck_assert_int_eq(archive_file_end(&file), WIRE_EXIT_OK);
    archive_file_close(&file);
    if (progress == COMPLETE)
        ck_assert_int_eq(archive_complete(place, &archive), WIRE_EXIT_OK);
}

static void make_whole(const char *name)
{
    struct archive_place place;
    back_up(name, COMPLETE, &place);
    archive_close(&place);
}

/* In a process that is killed then. */
static void make_leftover(const char *name, enum progress progress)
{
    pid_t child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        struct archive_place place;
        back_up(name, progress, &place);
        raise(SIGKILL);
    }
    waitpid(child, NULL, 0);
    ck_assert(is_there(name));
}

/* --- what a backup leaves --------------------------------------------------------------------- */

TEST_CASE("backup_dir", "backup_dir", .setup = setup, .teardown = teardown);

TEST(test_failed_backup_takes_away_what_it_wrote)
{
    struct archive_place place;
    back_up("new", WRITTEN, &place);
    archive_close(&place);
    ck_assert(!is_there("new"));
    ck_assert_int_eq(mkdir(path_of("given"), 0700), 0);
    back_up("given", WRITTEN, &place);
    archive_close(&place);
    ck_assert(is_there("given"));
    ck_assert_int_eq(rmdir(path_of("given")), 0); /* it is empty */
}

/* The kernel cuts the write short at the limit. `context` is true to write the manifest, else pairs. */
static void write_beyond_the_limit(void *context)
{
    enum { LIMIT_BYTES = 200 }; /* the message has to fit, too */
    static const uint8_t pairs[2 * LIMIT_BYTES];
    static const struct archive archive = {.partition_count = WIRE_PARTITION_COUNT_MAX};
    struct archive_place place;
    struct archive_file file;
    back_up("new", BEGUN, &place);
    (void)signal(SIGXFSZ, SIG_IGN);
    setrlimit(RLIMIT_FSIZE, &(struct rlimit){LIMIT_BYTES, LIMIT_BYTES});
    if (*(const bool *)context)
        _exit(archive_complete(&place, &archive));
    archive_file_create(&place, 0, &file);
    archive_file_write(&file, span_of(pairs, sizeof pairs));
    _exit(archive_file_end(&file));
}

TEST(test_short_write_of_a_backup_names_its_cause)
{
    for (int i = 0; i < 2; i++) {
        const struct capture seen = capture_run(write_beyond_the_limit, &(bool){i == 1});
        ck_assert_int_eq(seen.status, WIRE_EXIT_STORAGE);
        ck_assert_msg(strstr(seen.err, "cannot be written: File too large"), "%s", seen.err);
    }
}

TEST(test_killed_backup_goes_with_the_next_one)
{
    make_leftover("begun", BEGUN);
    make_leftover("written", WRITTEN);
    make_leftover("again", WRITTEN);
    make_whole("again");
    backup_dir_tidy(directory);
    ck_assert(!is_there("begun") && !is_there("written"));
    ck_assert(is_there("again/manifest"));
}

static void make_whole_one(void)
{
    make_whole("it");
}

static void lose_manifest(void)
{
    make_whole("it");
    ck_assert_int_eq(unlink(path_of("it/manifest")), 0);
}

static void add_letter(void)
{
    make_leftover("it", WRITTEN);
    write_file("it/letter", "dear");
}

/* Its lock may not be seen from here. */
static void write_elsewhere(void)
{
    make_leftover("it", WRITTEN);
    write_file("it/partition-unfinished", "-another-host");
}

static void write_still(void)
{
    static struct archive_place place; /* locked until the test ends */
    back_up("it", WRITTEN, &place);
}

static void point_elsewhere(void)
{
    make_leftover(".hidden", WRITTEN);
    ck_assert_int_eq(symlink(".hidden", path_of("it")), 0);
}

static void make_empty(void)
{
    ck_assert_int_eq(mkdir(path_of("it"), 0700), 0);
}

static void make_file(void)
{
    write_file("it", "text");
}

static const struct {
    const char *what;   /* for messages */
    void (*make)(void); /* makes `it` */
} NO_LEFTOVERS[] = {
    {"a whole backup", make_whole_one},
    {"a copy under way, whose manifest comes last", lose_manifest},
    {"a leftover with a file of somebody", add_letter},
    {"a backup of another host", write_elsewhere},
    {"a backup under way", write_still},
    {"a link", point_elsewhere},
    {"an empty directory", make_empty},
    {"a file", make_file},
};

TEST_EACH(test_nothing_but_leftovers_is_tidied_away, NO_LEFTOVERS)
{
    NO_LEFTOVERS[_i].make();
    backup_dir_tidy(directory);
    ck_assert_msg(is_there("it"), "%s is gone", NO_LEFTOVERS[_i].what);
    ck_assert(!is_there("it/letter") || is_there("it/partition-0000"));
    ck_assert(!is_there(".hidden") || is_there(".hidden/partition-0000"));
}

/* --- how many stay ---------------------------------------------------------------------------- */

static unsigned fates[BACKUP_DIR_BROKEN + 1];

static void count_fate(const char *path, enum backup_dir_fate fate)
{
    ck_assert_ptr_nonnull(path);
    fates[fate]++;
}

static void prune(uint64_t kept, unsigned stay, unsigned go, unsigned broken)
{
    memset(fates, 0, sizeof fates);
    ck_assert_int_eq(backup_dir_prune(directory, kept, count_fate), WIRE_EXIT_OK);
    ck_assert_uint_eq(fates[BACKUP_DIR_KEPT], stay);
    ck_assert_uint_eq(fates[BACKUP_DIR_REMOVED], go);
    ck_assert_uint_eq(fates[BACKUP_DIR_BROKEN], broken);
}

TEST(test_prune_refuses_a_directory_without_backups)
{
    make_whole("before-upgrade");
    ck_assert_int_eq(backup_dir_prune(path_of("nowhere"), 1, count_fate), WIRE_EXIT_IDENTITY);
    ck_assert_int_eq(backup_dir_prune(path_of("before-upgrade"), 1, count_fate),
                     WIRE_EXIT_IDENTITY);
    ck_assert_int_eq(backup_dir_prune(directory, 1, count_fate), WIRE_EXIT_IDENTITY);
    ck_assert(is_there("before-upgrade/partition-0000"));
}

TEST(test_newest_whole_backups_stay)
{
    make_whole("2026-01-01");
    make_whole("2026-01-02T02-30-00");
    make_whole("2026-01-03");
    make_whole("before-upgrade");
    make_leftover("2026-01-04", WRITTEN);
    make_whole("2026-01-05");
    ck_assert_int_eq(unlink(path_of("2026-01-05/partition-0000")), 0);
    prune(3, 3, 0, 2);
    prune(2, 2, 1, 2);
    ck_assert(!is_there("2026-01-01"));
    ck_assert(is_there("2026-01-02T02-30-00") && is_there("2026-01-03"));
    ck_assert(is_there("before-upgrade/manifest") && is_there("2026-01-05/manifest"));
}

TEST(test_backups_of_a_new_cluster_displace_none_of_another)
{
    static const uint64_t clusters[] = {1, 1, 2, 1, 2, 3, 3, 3};
    char name[PATH_BYTES];
    for (size_t day = 0; day < sizeof clusters / sizeof clusters[0]; day++) {
        cluster = clusters[day];
        snprintf(name, sizeof name, "2026-01-1%zu", day);
        make_whole(name);
    }
    prune(2, 6, 2, 0);
    ck_assert(!is_there("2026-01-10") && !is_there("2026-01-15"));
}

TEST(test_old_backup_stays_while_it_is_read_or_holds_other_files)
{
    static struct archive archive;
    struct archive_place place;
    make_whole("2026-01-01");
    make_whole("2026-01-02");
    make_whole("2026-01-03");
    write_file("2026-01-01/letter", "dear");
    ck_assert_int_eq(archive_open(path_of("2026-01-02"), &place, &archive), WIRE_EXIT_OK);
    prune(1, 1, 0, 2);
    ck_assert(is_there("2026-01-01/manifest") && is_there("2026-01-01/partition-0000"));
    ck_assert(is_there("2026-01-02/manifest") && is_there("2026-01-02/partition-0000"));
    archive_close(&place);
    prune(1, 1, 1, 1);
    ck_assert(!is_there("2026-01-02"));
}
