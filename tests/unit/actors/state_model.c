#include "tests/unit/actors/state_model.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "actors/os/disk.h"
#include "smr/machine.h"
#include "tests/unit/support/sample.h"

enum { STEPS_MAX = 2000, CHANGE_BYTES_MIN = 1536 };

struct state state;

/* --- what transactions write ------------------------------------------------------------------ */

static uint64_t bytes_written(void)
{
    char text[256] = "";
    int file = open("/proc/thread-self/io", O_RDONLY | O_CLOEXEC);
    if (file < 0 || read(file, text, sizeof text - 1) <= 0)
        ck_abort_msg("the system does not tell how much a thread has written");
    close(file);
    return strtoull(strstr(text, "wchar:") + strlen("wchar:"), NULL, 10);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);

/* A commit writes the pages that its transaction has held in memory. */
int __wrap_mdb_txn_commit(MDB_txn *txn)
{
    if (state.lmdb == NULL)
        return __real_mdb_txn_commit(txn);
    uint64_t before = bytes_written();
    int code = __real_mdb_txn_commit(txn);
    uint64_t bytes = bytes_written() - before;
    state.written_bytes += bytes;
    if (bytes > state.largest_bytes)
        state.largest_bytes = bytes;
    return code;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* --- the pairs -------------------------------------------------------------------------------- */

struct span state_key(unsigned number, char room[WIRE_KEY_BYTES_MAX])
{
    memset(room, '-', WIRE_KEY_BYTES_MAX);
    size_t size = (size_t)snprintf(room, WIRE_KEY_BYTES_MAX, "k%05u", number);
    return span_of(room, number % MODEL_LONG_EVERY == 0 ? RUNS_KEY_BYTES_MAX + number % 3 : size);
}

struct span state_value(uint32_t version, char room[MODEL_LARGE_BYTES])
{
    size_t size = version % MODEL_LARGE_EVERY == 0 ? MODEL_LARGE_BYTES : state.value_bytes;
    memset(room, ' ', size);
    snprintf(room, size, "version %u.", version);
    return span_of(room, version == 0 ? 0 : size);
}

uint32_t state_draw_version(void)
{
    return 1 + (uint32_t)wire_random_below(&state.dice, INT_MAX);
}

/* A quarter of the values have no expiry, and many share one. */
static uint64_t expiry_in(struct span value)
{
    uint64_t hash = value.size == 0 ? 0 : wire_hash(span_of(value.data, SMR_HEAD_BYTES));
    return hash % 4 == 0 ? 0 : hash % 1000;
}

static uint64_t expiry_of(uint32_t version)
{
    char room[MODEL_LARGE_BYTES];
    return expiry_in(state_value(version, room));
}

static uint64_t count_pairs(const struct model *of)
{
    uint64_t count = 0;
    for (unsigned i = 0; i < MODEL_KEYS; i++)
        count += of->versions[i] != 0;
    return count;
}

static uint64_t count_bytes(const struct model *of)
{
    char key[WIRE_KEY_BYTES_MAX];
    uint64_t bytes = 0;
    for (unsigned i = 0; i < MODEL_KEYS; i++)
        if (of->versions[i] != 0)
            bytes +=
                state_key(i, key).size +
                (of->versions[i] % MODEL_LARGE_EVERY == 0 ? MODEL_LARGE_BYTES : state.value_bytes);
    return bytes;
}

/* --- changing them ---------------------------------------------------------------------------- */

void state_open(void)
{
    state.lmdb = base_open_good();
    state.tree = &state.lmdb->conversion.tree;
    state.base = base_interface(state.lmdb);
    base_set_format(state.lmdb, &state.format);
    base_set_expiry_of(state.lmdb, expiry_in);
    if (state.step_bytes != 0)
        state.tree->merge.step_bytes = state.lmdb->files.sizes.step_bytes = state.step_bytes;
    state.base->ops->compaction->set_live(state.lmdb, MODEL_KEYS * (state.value_bytes + 100));
}

void state_fill(uint64_t seed, size_t value_bytes)
{
    state.dice.state = seed;
    state.model = (struct model){0};
    state.format = WIRE_RECORD_FORMAT_RUNS;
    state.value_bytes = value_bytes;
    state_open();
    state_checkpoint(1);
}

void state_teardown(void)
{
    base_close(&state.lmdb);
    state = (struct state){0};
    base_teardown();
}

void state_put_differences(const struct model *from, const struct model *to)
{
    static char keys[MODEL_KEYS][WIRE_KEY_BYTES_MAX];
    static char values[MODEL_KEYS][MODEL_LARGE_BYTES];
    size_t count = 0;
    for (unsigned i = 0; i < MODEL_KEYS; i++) {
        if (from->versions[i] == to->versions[i])
            continue;
        state.base->ops->put(state.lmdb, state_key(i, keys[count]),
                             state_value(to->versions[i], values[count]));
        count++;
    }
}

static struct smr_expiry_changes list_expiry_changes(const struct model *next)
{
    static char keys[MODEL_KEYS][WIRE_KEY_BYTES_MAX];
    static struct smr_expiry_change entries[2 * MODEL_KEYS];
    struct smr_expiry_changes changes = {entries, 0, count_pairs(&state.model) == 0, expiry_in};
    for (unsigned i = 0; i < MODEL_KEYS; i++) {
        if (state.model.versions[i] == next->versions[i])
            continue;
        const uint64_t times[] = {expiry_of(state.model.versions[i]), expiry_of(next->versions[i])};
        for (int k = 0; k < 2; k++)
            if (times[k] != 0 && times[0] != times[1])
                entries[changes.count++] =
                    (struct smr_expiry_change){{times[k], state_key(i, keys[i])}, k == 1};
    }
    return changes;
}

enum wire_error state_save(const struct model *next, const char *image)
{
    const struct smr_expiry_changes changes = list_expiry_changes(next);
    state.base->ops->announce_expiries(state.lmdb, &changes);
    state.base->ops->announce(state.lmdb, count_pairs(next), count_bytes(next));
    state.base->ops->begin(state.lmdb);
    state_put_differences(&state.model, next);
    enum wire_error error = state.base->ops->commit(state.lmdb, span_text(image));
    if (error == WIRE_OK)
        state.model = *next;
    return error;
}

size_t state_weigh(const struct model *next)
{
    char key_room[WIRE_KEY_BYTES_MAX];
    char value_room[MODEL_LARGE_BYTES];
    size_t bytes = 0;
    for (unsigned i = 0; i < MODEL_KEYS; i++) {
        if (next->versions[i] == state.model.versions[i])
            continue;
        struct span key = state_key(i, key_room);
        struct span value = state_value(next->versions[i], value_room);
        size_t own = key.size + value.size;
        if (tree_can_append(key, value))
            bytes += own > CHANGE_BYTES_MIN ? own : CHANGE_BYTES_MIN;
        else
            bytes += own + state.tree->page_bytes;
    }
    return bytes;
}

void state_checkpoint(unsigned every)
{
    struct model next = state.model;
    for (unsigned i = 0; i < MODEL_KEYS; i++)
        if (wire_random_below(&state.dice, every) == 0)
            next.versions[i] = wire_random_below(&state.dice, 10) == 0 ? 0 : state_draw_version();
    ck_assert_int_eq(state_save(&next, "image"), WIRE_OK);
}

void state_step(void)
{
    state.now = state.base->ops->compaction->step(state.lmdb, state.now);
}

void state_merge_all(void)
{
    atomic_store(&state.tree->run_seeks, UINT32_MAX);
    for (int i = 0; runs_count(&state.tree->runs) > 0; i++) {
        if (i == STEPS_MAX)
            ck_abort_msg("the merge does not end");
        state_step();
    }
}

/* --- the disk --------------------------------------------------------------------------------- */

void state_leave_free(uint64_t bytes)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/filler", base_directory);
    int filler = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    uint64_t taken = (uint64_t)lseek(filler, 0, SEEK_END);
    uint64_t both = taken + disk_free_bytes(base_directory);
    off_t size = both > bytes ? (off_t)(both - bytes) : 0;
    ck_assert_int_eq(size > (off_t)taken
                         ? posix_fallocate(filler, (off_t)taken, size - (off_t)taken)
                         : ftruncate(filler, size),
                     0);
    close(filler);
}

void state_flip(struct span bytes, size_t at, uint8_t bits)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/state/data.mdb", base_directory);
    int file = open(path, O_RDWR | O_CLOEXEC);
    size_t size = (size_t)lseek(file, 0, SEEK_END);
    uint8_t *all = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    ck_assert_ptr_ne(all, MAP_FAILED);
    for (uint8_t *found = all;
         (found = memmem(found, size - (size_t)(found - all), bytes.data, bytes.size)) != NULL;)
        found[at] ^= bits;
    munmap(all, size);
    close(file);
}

/* --- comparing with the model ------------------------------------------------------------------ */

/* Check's assertions cost a system call each, so the loops here only fail through it. */
struct walk {
    const struct model *model;
    unsigned next; /* no key below it may come */
    unsigned left; /* pairs that are wanted */
};

static void skip_absent(struct walk *walk)
{
    while (walk->next < MODEL_KEYS && walk->model->versions[walk->next] == 0)
        walk->next++;
}

static bool visit(void *context, struct span key, struct span value)
{
    struct walk *walk = context;
    char key_room[WIRE_KEY_BYTES_MAX];
    char value_room[MODEL_LARGE_BYTES];
    skip_absent(walk);
    if (walk->next == MODEL_KEYS || !span_equal(key, state_key(walk->next, key_room)) ||
        !span_equal(value, state_value(walk->model->versions[walk->next], value_room)))
        ck_abort_msg("expected key %u, found '%.6s'", walk->next, (const char *)key.data);
    walk->next++;
    return --walk->left > 0;
}

static bool skips_none(void *context, struct span key)
{
    (void)context, (void)key;
    return false;
}

/* Here `next` is one more than the next key. */
static void skip_absent_down(struct walk *walk)
{
    while (walk->next > 0 && walk->model->versions[walk->next - 1] == 0)
        walk->next--;
}

static bool visit_down(void *context, struct span key, struct span value)
{
    struct walk *walk = context;
    if (value.size == 0)
        return true;
    skip_absent_down(walk);
    if (walk->next-- == 0)
        ck_abort_msg("found '%.6s' below the first key", (const char *)key.data);
    bool goes_on = visit(walk, key, value);
    walk->next--;
    return goes_on;
}

static void assert_reverse_scan(unsigned from, bool after, unsigned count)
{
    char key[WIRE_KEY_BYTES_MAX];
    struct walk walk = {.model = &state.model, .next = from + !after, .left = count};
    state.base->ops->scan_reverse(state.base->self, state_key(from, key), after, skips_none,
                                  visit_down, &walk);
    skip_absent_down(&walk);
    if (walk.left > 0 && walk.next > 0)
        ck_abort_msg("the reverse scan ended before key %u", walk.next - 1);
}

void state_assert_scan(unsigned from, bool after, unsigned count)
{
    char key[WIRE_KEY_BYTES_MAX];
    struct walk walk = {.model = &state.model, .next = from + after, .left = count};
    state.base->ops->scan(state.base->self, state_key(from, key), after, visit, &walk);
    skip_absent(&walk);
    if (walk.left > 0 && walk.next < MODEL_KEYS)
        ck_abort_msg("the scan ended before key %u", walk.next);
    assert_reverse_scan(from, after, count);
}

void state_assert_view(void *view, const struct model *then)
{
    struct walk walk = {.model = then, .left = UINT_MAX};
    state.base->ops->view_scan(view, span_text(""), false, visit, &walk);
    ck_assert_uint_eq(UINT_MAX - walk.left, count_pairs(then));
    ck_assert_uint_eq(state.base->ops->view_pairs(view), count_pairs(then));
    state.base->ops->view_close(view);
}

/* A scan of the expiry index, which stops now and then. */
struct expiry_walk {
    struct smr_expiry last;
    char key[WIRE_KEY_BYTES_MAX]; /* of `last` */
    unsigned holding;             /* entries so far */
    unsigned left;                /* until it stops */
};

static bool visit_expiry(void *context, struct smr_expiry entry, bool holds)
{
    struct expiry_walk *walk = context;
    unsigned number = 0;
    for (size_t i = 1; i < strlen("k00000"); i++)
        number = 10 * number + entry.key.data[i] - '0';
    bool ascends = smr_expiry_compare(walk->last, entry) < 0;
    walk->last = (struct smr_expiry){entry.time_ms, state_key(number, walk->key)};
    if (!ascends || !span_equal(entry.key, walk->last.key) ||
        holds != (entry.time_ms == expiry_of(state.model.versions[number])))
        ck_abort_msg("the expiry index is wrong about key %u", number);
    walk->holding += holds;
    return --walk->left > 0;
}

bool state_assert_expiries(void)
{
    struct expiry_walk walk = {0};
    while (walk.left == 0) {
        walk.left = 200;
        if (!state.base->ops->scan_expiries(state.lmdb, walk.last, visit_expiry, &walk))
            return false;
    }
    for (unsigned i = 0; i < MODEL_KEYS; i++)
        walk.holding -= expiry_of(state.model.versions[i]) != 0;
    ck_assert_uint_eq(walk.holding, 0);
    return true;
}

void state_assert(void)
{
    char key[WIRE_KEY_BYTES_MAX];
    char value[MODEL_LARGE_BYTES];
    for (unsigned i = 0; i < MODEL_KEYS; i += sample_step()) {
        struct buf *found = state.base->ops->get(state.base->self, state_key(i, key));
        if (!span_equal(buf_span(found), state_value(state.model.versions[i], value)))
            ck_abort_msg("key %u has a wrong value", i);
        const struct smr_weight weight =
            state.base->ops->weigh(state.base->self, state_key(i, key));
        if (weight.bytes != buf_span(found).size ||
            expiry_in(smr_weight_head(&weight)) != expiry_in(buf_span(found)) ||
            (found != NULL && weight.hash != smr_pair_hash(state_key(i, key), buf_span(found))))
            ck_abort_msg("key %u has a wrong weight", i);
        buf_unref(&found);
    }
    for (unsigned i = 0; i < MODEL_KEYS; i += 5 * MODEL_LONG_EVERY) {
        state_assert_scan(i, i % 2 == 0, 3);
        state_assert_scan(i + 1, i % 2 == 0, 3);
    }
    state_assert_expiries();
    assert_reverse_scan(MODEL_KEYS - 1, false, 30);
    state_assert_view(state.base->ops->view_open(state.base->self), &state.model);
}

void state_assert_after_restart(void)
{
    base_close(&state.lmdb);
    state_open();
    state_assert();
}
