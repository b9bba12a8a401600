/* A base whose file is not in the page cache: what it reads from the disk, and when. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "actors/storage/base_private.h"
#include "tests/unit/actors/base_stand.h"
#include "tests/unit/support/test.h"

enum { RECORDS = 4000, TEXT_BYTES = 16, PAGES_OF_A_GET = 4, TRIES_MAX = 5 };

static int file;
static struct base *lmdb;
static const struct smr_base *base;

static size_t file_pages(void)
{
    return (size_t)lseek(file, 0, SEEK_END) / (size_t)sysconf(_SC_PAGESIZE);
}

static size_t cached_pages(void)
{
    const size_t pages = file_pages();
    const size_t bytes = pages * (size_t)sysconf(_SC_PAGESIZE);
    unsigned char *states = wire_alloc(pages);
    void *map = mmap(NULL, bytes, PROT_READ, MAP_SHARED, file, 0);
    size_t count = 0;
    ck_assert_int_eq(mincore(map, bytes, states), 0);
    for (size_t i = 0; i < pages; i++)
        count += states[i] & 1;
    munmap(map, bytes);
    free(states);
    return count;
}

/* Returns how much this thread has asked of the disk. */
static uint64_t read_blocks(void)
{
    struct rusage usage;
    ck_assert_int_eq(getrusage(RUSAGE_THREAD, &usage), 0);
    return (uint64_t)usage.ru_inblock;
}

static struct span key_of(unsigned number, char text[TEXT_BYTES])
{
    snprintf(text, TEXT_BYTES, "k%05u", number);
    return span_text(text);
}

/* Returns false if the file cannot leave the page cache. */
static bool open_cold(size_t value_bytes)
{
    static const uint8_t value[10000] = {1};
    char path[sizeof base_directory + sizeof "/state/data.mdb"];
    char key[TEXT_BYTES];
    lmdb = base_open_good();
    base = base_interface(lmdb);
    base->ops->begin(base->self);
    for (unsigned i = 0; i < RECORDS; i++)
        base->ops->put(base->self, key_of(i, key), span_of(value, value_bytes));
    ck_assert_int_eq(base->ops->commit(base->self, span_text("cold")), WIRE_OK);
    base_close(&lmdb);
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    file = open(path, O_RDONLY | O_CLOEXEC);
    ck_assert(fdatasync(file) == 0 && posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED) == 0);
    const bool is_cold = cached_pages() < file_pages() / 2;
    lmdb = base_open_good();
    base = base_interface(lmdb);
    if (!is_cold)
        test_skip("the file system of /tmp keeps its files in memory");
    return is_cold;
}

static void teardown(void)
{
    base_close(&lmdb);
    close(file);
    base_teardown();
}

/* Gets so many keys that lie far apart. */
static void get_spread(unsigned count)
{
    char key[TEXT_BYTES];
    for (unsigned i = 0; i < count; i++) {
        struct buf *value = base->ops->get(base->self, key_of(i * RECORDS / count, key));
        ck_assert_ptr_nonnull(value);
        buf_unref(&value);
    }
}

TEST_CASE("cold", "base", .setup = base_setup, .teardown = teardown, .timeout_s = 120,
          .tags = "disk");

/* The kernel's default is 32 pages or more around each one that it lacks. */
TEST(test_cold_get_reads_only_the_pages_of_its_pair)
{
    if (!open_cold(1000))
        return;
    const size_t before = cached_pages();
    get_spread(10);
    ck_assert_uint_le(cached_pages(), before + 10L * PAGES_OF_A_GET);
}

TEST(test_base_is_cold_only_while_its_lookups_wait)
{
    if (!open_cold(1000))
        return;
    const uint64_t waits = page_cache_waits(&lmdb->common.cache);
    get_spread(2 * PAGE_CACHE_SAMPLE);
    ck_assert(base->is_cold && lmdb->common.cache.short_until != 0);
    ck_assert_uint_ge(page_cache_waits(&lmdb->common.cache), waits + 2L * PAGE_CACHE_SAMPLE - 1);
    get_spread(2 * PAGE_CACHE_SAMPLE);
    ck_assert(!base->is_cold && lmdb->common.cache.short_until != 0);
}

/* The last key is absent. Large values begin on pages of their own. */
TEST_LOOP(test_prefetch_spares_the_lookups_their_waits, 0, 2)
{
    char keys[SMR_PREFETCH_MAX][TEXT_BYTES];
    struct smr_lookup lookups[SMR_PREFETCH_MAX];
    if (!open_cold(_i == 0 ? 1000 : 10000))
        return;
    const size_t before = cached_pages();
    for (unsigned i = 0; i < SMR_PREFETCH_MAX; i++)
        lookups[i] =
            (struct smr_lookup){key_of(i * RECORDS / (SMR_PREFETCH_MAX - 1), keys[i]), true};
    base->ops->prefetch(base->self, lookups, SMR_PREFETCH_MAX);
    ck_assert_uint_ge(page_cache_waits(&lmdb->common.cache), SMR_PREFETCH_MAX - 1);
    const uint64_t before_gets = read_blocks();
    get_spread(SMR_PREFETCH_MAX - 1);
    ck_assert_uint_eq(read_blocks(), before_gets);
    ck_assert_uint_le(cached_pages(), before + (PAGES_OF_A_GET + 1L) * SMR_PREFETCH_MAX);
}

/* Returns how much the gets of all keys ask of the disk after warming. */
static uint64_t warm_and_get(void)
{
    int steps = 1;
    page_cache_set_short(&lmdb->common.cache, true);
    while (base_warm(lmdb, UINT64_MAX))
        steps++;
    ck_assert(steps > 1 && lmdb->common.cache.short_until == 0);
    const uint64_t before_gets = read_blocks();
    get_spread(RECORDS);
    return read_blocks() - before_gets;
}

/* The kernel may evict a page at any time, so a try may fail. Each begins with a cold file. */
TEST(test_warming_reads_the_whole_state)
{
    for (int tries = 1; open_cold(10000); tries++) {
        const uint64_t blocks = warm_and_get();
        if (blocks == 0)
            return;
        ck_assert_msg(tries < TRIES_MAX, "the gets read %ju blocks", (uintmax_t)blocks);
        base_close(&lmdb);
        close(file);
    }
}
