/* Small files in a node's directory, and the thread that writes the topology into one. */
#include "actors/os/small_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "actors/topology_file.h"
#include "tests/unit/support/remove.h"
#include "tests/unit/support/test.h"

static char directory[64];
static struct wire_writer content;

static void setup(void)
{
    snprintf(directory, sizeof directory, "/tmp/madkv-small-file-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
}

static void teardown(void)
{
    remove_all(directory);
    wire_writer_free(&content);
}

static const char *path_of(const char *name)
{
    static char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    return path;
}

static struct stat stat_of(const char *name)
{
    struct stat found;
    ck_assert_int_eq(stat(path_of(name), &found), 0);
    return found;
}

static void flip(const char *name, off_t at)
{
    uint8_t byte = 0;
    int file = open(path_of(name), O_RDWR | O_CLOEXEC);
    ck_assert_int_eq(pread(file, &byte, 1, at), 1);
    byte ^= 1;
    ck_assert_int_eq(pwrite(file, &byte, 1, at), 1);
    close(file);
}

TEST_CASE("files", "small_file", .setup = setup, .teardown = teardown, .timeout_s = 60);

TEST(test_small_file_is_replaced_only_by_another_content)
{
    ck_assert_int_eq(small_file_read(directory, "f", &content), WIRE_NOT_FOUND);
    ck_assert_int_eq(small_file_write(directory, "f", span_text("one")), 0);
    ino_t first = stat_of("f").st_ino;
    ck_assert_int_eq(small_file_write(directory, "f", span_text("one")), 0);
    ck_assert_uint_eq(stat_of("f").st_ino, first);
    ck_assert_int_eq(small_file_write(directory, "f", span_text("two")), 0);
    ck_assert_int_eq(small_file_read(directory, "f", &content), WIRE_OK);
    ck_assert(span_equal(wire_writer_span(&content), span_text("two")));
}

TEST(test_small_file_with_any_byte_flipped_or_missing_is_damaged)
{
    ck_assert_int_eq(small_file_write(directory, "f", span_text("content")), 0);
    for (off_t at = stat_of("f").st_size - 1; at >= 0; at--) {
        flip("f", at);
        ck_assert_int_eq(small_file_read(directory, "f", &content), WIRE_DAMAGED);
        flip("f", at);
    }
    for (off_t size = stat_of("f").st_size - 1; size >= 0; size--) {
        ck_assert_int_eq(truncate(path_of("f"), size), 0);
        ck_assert_int_eq(small_file_read(directory, "f", &content), WIRE_DAMAGED);
    }
}

TEST(test_small_file_keeps_its_content_if_a_write_fails)
{
    ck_assert_int_eq(small_file_write(directory, "f", span_text("one")), 0);
    ck_assert_int_eq(mkdir(path_of("f.new"), S_IRWXU), 0);
    ck_assert_int_eq(small_file_write(directory, "f", span_text("two")), EISDIR);
    ck_assert_int_eq(small_file_read(directory, "f", &content), WIRE_OK);
    ck_assert(span_equal(wire_writer_span(&content), span_text("one")));
    ck_assert_int_eq(small_file_read(directory, "f.new", &content), WIRE_FAILED);
}

TEST(test_topology_file_has_the_last_one_that_was_put)
{
    struct wire_topology topology = {0};
    struct topology_file *file = topology_file_open(directory);
    while (topology.manager_count < WIRE_REPLICA_COUNT_MAX) {
        topology.manager_count++;
        topology_file_put(file, &topology);
    }
    topology_file_close(&file);
    ck_assert_ptr_null(topology_file_read(directory, &topology));
    ck_assert_uint_eq(topology.manager_count, WIRE_REPLICA_COUNT_MAX);
    ck_assert_int_eq(small_file_write(directory, "topology", span_text("no topology")), 0);
    ck_assert_ptr_nonnull(topology_file_read(directory, &topology));
    ck_assert_uint_eq(topology.manager_count, 0);
}
