/* The files of a backup: whatever was cut off or altered is noticed. */
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "smr/snapshot/snapshot.h"
#include "tests/unit/support/test.h"
#include "tools/admin/backup/archive.h"
#include "wire/base/error.h"
#include "wire/base/hash.h"
#include "wire/base/random.h"

enum { PAIRS = 40, BLOCKS = 3 };

static char path[64];
static struct archive archive; /* as it was written */

static void write_part(const struct archive_place *place, uint32_t partition)
{
    struct archive_file file;
    ck_assert_int_eq(archive_file_create(place, partition, &file), WIRE_EXIT_OK);
    for (int block = 0; block < BLOCKS; block++) {
        struct wire_writer pairs = {0};
        char key[16];
        for (int i = 0; i < PAIRS; i++) {
            snprintf(key, sizeof key, "%d.%03d", block, i);
            smr_snapshot_put(&pairs, span_text(key), span_text("value"));
        }
        ck_assert_int_eq(archive_file_write(&file, wire_writer_span(&pairs)), WIRE_EXIT_OK);
        wire_writer_free(&pairs);
    }
    ck_assert_int_eq(archive_file_end(&file), WIRE_EXIT_OK);
    archive.parts[partition] = file.part;
    archive_file_close(&file);
}

static void setup(void)
{
    struct archive_place place;
    strcpy(path, "/tmp/madkv-archive-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(path));
    ck_assert_int_eq(archive_create(path, &place), WIRE_EXIT_OK);
    archive = (struct archive){.cluster = 5, .id = 6, .time_s = 7, .partition_count = 2};
    write_part(&place, 0);
    write_part(&place, 1);
    ck_assert_int_eq(archive_complete(&place, &archive), WIRE_EXIT_OK);
    archive_close(&place);
}

static void teardown(void)
{
    static const char *const names[] = {"manifest", "partition-0000", "partition-0001"};
    char name[128];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        snprintf(name, sizeof name, "%s/%s", path, names[i]);
        unlink(name);
    }
    rmdir(path);
}

/* The exit status that reading all of it has. */
static int read_all(void)
{
    static struct archive read;
    struct archive_place place;
    int status = archive_open(path, &place, &read);
    if (status != WIRE_EXIT_OK)
        return status;
    for (uint32_t i = 0; i < read.partition_count && status == WIRE_EXIT_OK; i++) {
        struct archive_file file;
        struct span pairs = {0};
        status = archive_file_open(&place, i, &file);
        do
            status =
                status == WIRE_EXIT_OK ? archive_file_read(&file, &read.parts[i], &pairs) : status;
        while (status == WIRE_EXIT_OK && pairs.size > 0);
        archive_file_close(&file);
    }
    archive_close(&place);
    return status;
}

TEST_CASE("archive", "archive", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST(test_backup_is_read_as_it_was_written)
{
    ck_assert_int_eq(read_all(), WIRE_EXIT_OK);
    ck_assert_uint_eq(archive.parts[1].totals.pairs, (uint64_t)PAIRS * BLOCKS);
}

TEST(test_manifest_keeps_tags_and_what_is_missing)
{
    static struct archive read;
    struct wire_writer bytes = {0};
    archive.tags = ARCHIVE_TAGS_ON;
    archive.missing_slots = 16;
    archive.undecided = 3;
    archive.parts[1].version = UINT64_MAX / 3;
    wire_partitions_add(&archive.lost, WIRE_PARTITION_COUNT_MAX - 1);
    archive_encode(&archive, &bytes);
    ck_assert_int_eq(archive_decode(wire_writer_span(&bytes), &read), WIRE_OK);
    ck_assert(read.tags == ARCHIVE_TAGS_ON && read.missing_slots == 16 && read.undecided == 3);
    ck_assert_uint_eq(read.parts[1].version, UINT64_MAX / 3);
    ck_assert_mem_eq(&read.lost, &archive.lost, sizeof read.lost);
    wire_writer_free(&bytes);
}

/* Each file, at every byte. */
TEST_LOOP(test_backup_that_was_cut_anywhere_is_refused, 0, 3)
{
    static const char *const names[] = {"manifest", "partition-0000", "partition-0001"};
    char name[128];
    struct stat about;
    snprintf(name, sizeof name, "%s/%s", path, names[_i]);
    ck_assert_int_eq(stat(name, &about), 0);
    for (off_t size = about.st_size - 1; size >= 0; size--) {
        ck_assert_int_eq(truncate(name, size), 0);
        if (read_all() == WIRE_EXIT_OK)
            ck_abort_msg("%s of %d bytes passes", names[_i], (int)size);
    }
}

TEST_LOOP(test_backup_with_a_flipped_bit_is_refused, 0, 3)
{
    static const char *const names[] = {"manifest", "partition-0000", "partition-0001"};
    struct wire_random random = {.state = (uint64_t)_i};
    char name[128];
    snprintf(name, sizeof name, "%s/%s", path, names[_i]);
    int file = open(name, O_RDWR);
    off_t size = lseek(file, 0, SEEK_END);
    for (int i = 0; i < 300; i++) {
        off_t place = (off_t)wire_random_below(&random, (uint64_t)size);
        uint8_t was = 0, bit = (uint8_t)(1u << wire_random_below(&random, 8));
        ck_assert_int_eq(pread(file, &was, 1, place), 1);
        uint8_t is = was ^ bit;
        ck_assert_int_eq(pwrite(file, &is, 1, place), 1);
        if (read_all() == WIRE_EXIT_OK)
            ck_abort_msg("%s passes with another byte %d", names[_i], (int)place);
        ck_assert_int_eq(pwrite(file, &was, 1, place), 1);
    }
    close(file);
    ck_assert_int_eq(read_all(), WIRE_EXIT_OK);
}

TEST(test_interrupted_backup_is_begun_anew_and_a_whole_one_is_kept)
{
    struct archive_place place;
    char name[128];
    ck_assert_int_eq(archive_create(path, &place), WIRE_EXIT_IDENTITY);
    ck_assert_int_eq(read_all(), WIRE_EXIT_OK);
    snprintf(name, sizeof name, "%s/manifest", path);
    ck_assert_int_eq(unlink(name), 0);
    ck_assert_int_eq(read_all(), WIRE_EXIT_IDENTITY);
    ck_assert_int_eq(archive_create(path, &place), WIRE_EXIT_OK);
    struct archive_place other;
    ck_assert_int_eq(archive_create(path, &other), WIRE_EXIT_IDENTITY); /* in use */
    archive_close(&place);
}

/* Anything at all behind a good checksum. */
TEST(test_manifest_of_any_bytes_is_read_in_bounds)
{
    static struct archive read;
    struct wire_random random = {.state = 1};
    struct wire_writer good = {0};
    archive_encode(&archive, &good);
    for (int i = 0; i < 20000; i++) {
        struct span bytes = wire_writer_span(&good);
        uint8_t *copy = malloc(bytes.size);
        memcpy(copy, bytes.data, bytes.size);
        for (uint64_t left = 1 + wire_random_below(&random, 4); left > 0; left--)
            copy[21 + wire_random_below(&random, bytes.size - 21)] =
                (uint8_t)wire_random_below(&random, 256);
        size_t size = bytes.size - wire_random_below(&random, 3);
        wire_put_u64(copy + 13, wire_hash(span_of(copy + 21, size - 21)));
        if (archive_decode(span_of(copy, size), &read) == WIRE_OK &&
            read.partition_count > WIRE_PARTITION_COUNT_MAX)
            ck_abort_msg("too many partitions");
        free(copy);
    }
    wire_writer_free(&good);
}
