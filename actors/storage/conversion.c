/* Moves a state from LMDB's tree into sorted files, while the replica serves.
 *
 * It begins once the directory's format keeps older programs out. Steps copy the pairs in the order of
 * their keys, and each checkpoint goes to both. Then steps compare every pair of the files with the tree.
 * At last one transaction stores the list of files, and from then on they are the state.
 *
 * Until that transaction nobody reads the files, and nothing on the disk names them. So after a crash, a
 * full disk or a snapshot the tree is the state as before, and the conversion begins again. */
#include <inttypes.h>

#include "actors/os/clock.h"
#include "actors/os/crash.h"
#include "actors/os/random.h"
#include "actors/storage/base_private.h"
#include "wire/base/figures.h"
#include "wire/cli/say.h"

/* After a failure it waits for up to twice as long, so that replicas on one disk do not fail together again. Each
 * further failure doubles that time. */
#define RETRY (10 * WIRE_SECOND)

enum {
    DOUBLINGS_MAX = 8,
    OVERHEAD_BYTES =
        24,          /* that a pair may take in a sorted file beyond what it takes in the tree */
    STEP_FACTOR = 2, /* a step reads so many times the bytes of a merge's */
    PAIR_BYTES = 64, /* it counts so much for each pair, beside its key and value */
    TOLD_BYTES = 1 << 20, /* a smaller state is converted without a line in the log */
};

static bool is_under_way(const struct base *self)
{
    return self->files.conversion.phase >= CONVERSION_COPYING;
}

void conversion_abandon(struct base *self)
{
    if (!is_under_way(self))
        return;
    sorted_close(&self->files.sorted, true);
    self->files.conversion.phase = CONVERSION_NONE;
}

static void put_off(struct conversion *conversion)
{
    const wire_time wait = RETRY << conversion->failures;
    conversion->failures += conversion->failures < DOUBLINGS_MAX;
    conversion->retry_at = clock_now() + wait + (wire_time)(random_u64() % (uint64_t)wait);
}

static void fail(struct base *self, enum wire_error error)
{
    struct conversion *conversion = &self->files.conversion;
    wire_warn(
        "backer_path '%s': its state was not converted to sorted files: %s; it stays as it is, "
        "and is tried again later",
        self->directory,
        error == WIRE_FULL ? "the disk has too little room" : "the copy differs from it");
    conversion_abandon(self);
    conversion->phase = error == WIRE_FULL ? CONVERSION_NO_ROOM : CONVERSION_NONE;
    put_off(conversion);
}

/* --- checkpoints ------------------------------------------------------------------------------ */

void conversion_begin_checkpoint(struct base *self)
{
    if (is_under_way(self))
        sorted_begin(self->files.sorted, self->files.pairs, self->files.bytes);
}

/* A key that is not copied yet goes there, too: its copy will have the same value, or be newer. */
void conversion_put(struct base *self, struct span key, struct span value)
{
    if (is_under_way(self))
        sorted_put(self->files.sorted, key, value);
}

void conversion_end_checkpoint(struct base *self, bool is_saved)
{
    struct files *files = &self->files;
    if (!is_under_way(self))
        return;
    const enum wire_error error =
        is_saved ? sorted_commit(files->sorted, files->expiries, span_of(NULL, 0)) : WIRE_FULL;
    if (error != WIRE_OK)
        fail(self, error);
}

/* --- steps ------------------------------------------------------------------------------------ */

struct step {
    struct base *base;
    uint64_t bytes;              /* that it has read */
    bool has_more;               /* the tree has pairs behind those */
    struct wire_writer expiries; /* of a copy: as struct smr_expiry_change, ... */
    struct wire_writer keys;     /* ... whose keys lie here, one after the other */
    struct sorted_cursor cursor; /* of a comparison */
    bool differs;                /* likewise */
};

/* Returns false if the step ends before this pair. */
static bool take(struct step *step, struct span key, struct span value)
{
    struct files *files = &step->base->files;
    step->has_more = step->bytes >= STEP_FACTOR * files->sizes.step_bytes;
    if (step->has_more)
        return false;
    step->bytes += PAIR_BYTES + key.size + value.size;
    sorted_key_set(&files->conversion.passed, key);
    atomic_fetch_add_explicit(&files->conversion.done_pairs, 1, memory_order_relaxed);
    return true;
}

static bool copy_pair(void *context, struct span key, struct span value)
{
    struct step *step = context;
    if (!take(step, key, value))
        return false;
    const struct smr_expiry_change change = {
        {step->base->expiry_of(value), span_of(NULL, key.size)}, true};
    sorted_put(step->base->files.sorted, key, value);
    if (change.entry.time_ms != 0) {
        wire_write_raw(&step->expiries, span_of(&change, sizeof change));
        wire_write_raw(&step->keys, key);
    }
    return true;
}

/* The tree's size stands for that of the pairs, until a checkpoint tells it. */
static enum wire_error copy_some(struct base *self, struct step *step)
{
    struct files *files = &self->files;
    const struct sorted_key from = files->conversion.passed;
    sorted_begin(files->sorted, base_count_pairs(self), atomic_load(&self->pairs));
    base_walk(self, sorted_key_span(&from), copy_pair, step);
    struct smr_expiry_changes changes = {.entries = (void *)step->expiries.data,
                                         .count = step->expiries.size / sizeof *changes.entries};
    for (size_t i = 0, at = 0; i < changes.count; at += changes.entries[i++].entry.key.size)
        changes.entries[i].entry.key.data = step->keys.data + at;
    const enum wire_error error = sorted_commit(files->sorted, &changes, span_of(NULL, 0));
    wire_writer_free(&step->expiries);
    wire_writer_free(&step->keys);
    return error;
}

static const struct sorted_record *next_pair(struct sorted_cursor *cursor)
{
    const struct sorted_record *record;
    while ((record = sorted_cursor_record(cursor)) != NULL && record->value.size == 0)
        sorted_cursor_next(cursor);
    return record;
}

static bool compare_pair(void *context, struct span key, struct span value)
{
    struct step *step = context;
    if (!take(step, key, value))
        return false;
    const struct sorted_record *record = next_pair(&step->cursor);
    step->differs = record == NULL || !span_equal(record->key, key) ||
                    !sorted_cursor_check_value(&step->cursor) || !span_equal(record->value, value);
    if (!step->differs)
        sorted_cursor_next(&step->cursor);
    return !step->differs;
}

static enum wire_error compare_some(struct base *self, struct step *step)
{
    struct files *files = &self->files;
    const struct sorted_key from = files->conversion.passed;
    const struct sorted_table *table = &sorted_newest(files->sorted)->tables[SORTED_PAIRS];
    const struct sorted_walk walk = {.from = sorted_key_span(&from),
                                     .after = true,
                                     .checks_index = true,
                                     .read_ahead = folder_read_ahead,
                                     .context = &files->folder};
    sorted_cursor_open(&step->cursor, table->runs, table->count, &walk);
    base_walk(self, walk.from, compare_pair, step);
    const bool is_equal = !step->differs && (step->has_more || next_pair(&step->cursor) == NULL);
    return is_equal && !step->cursor.is_damaged ? WIRE_OK : WIRE_DAMAGED;
}

static enum wire_error switch_to_files(struct base *self)
{
    struct files *files = &self->files;
    const int no_crash = files->crash_before;
    files->crash_before = CRASH_SORTED_BEFORE;
    const enum wire_error error = sorted_commit_again(files->sorted);
    files->crash_before = no_crash;
    if (error != WIRE_OK)
        return error;
    files_measure(self);
    pthread_mutex_lock(&self->view_lock);
    pthread_mutex_lock(&self->read_lock);
    self->is_sorted = files->has_tree = true;
    pthread_mutex_unlock(&self->read_lock);
    pthread_mutex_unlock(&self->view_lock);
    files->conversion.phase = CONVERSION_NONE;
    if (atomic_load(&self->pairs) >= TOLD_BYTES)
        wire_say("backer_path '%s': its state is in sorted files now", self->directory);
    return WIRE_OK;
}

/* A phase that ends within the step goes on with the next one. */
static enum wire_error go_on(struct base *self)
{
    struct conversion *conversion = &self->files.conversion;
    struct step step = {.base = self};
    enum wire_error error = WIRE_OK;
    while (error == WIRE_OK && !step.has_more && conversion->phase != CONVERSION_SWITCHING) {
        const bool copies = conversion->phase == CONVERSION_COPYING;
        error = copies ? copy_some(self, &step) : compare_some(self, &step);
        if (!step.has_more) {
            conversion->phase = copies ? CONVERSION_COMPARING : CONVERSION_SWITCHING;
            conversion->passed.size = 0;
        }
        crash_at(CRASH_SORTED_STEP);
    }
    return error == WIRE_OK && conversion->phase == CONVERSION_SWITCHING ? switch_to_files(self)
                                                                         : error;
}

/* The checkpoints during the conversion may leave dead records of up to a quarter of the rest. */
static uint64_t need_of(const struct base *self)
{
    const uint64_t by_tree = atomic_load(&self->pairs) + OVERHEAD_BYTES * base_count_pairs(self);
    const uint64_t live_bytes = atomic_load(&self->live);
    const uint64_t bytes = (live_bytes > 0 && live_bytes < by_tree ? live_bytes : by_tree) +
                           2 * atomic_load(&self->expiry.bytes);
    return by_tree == 0 ? 0 : bytes + bytes / 4;
}

/* The free space does not show a quota, so it also allocates that space on trial. */
static bool has_room(struct base *self)
{
    struct conversion *conversion = &self->files.conversion;
    const uint64_t need = need_of(self);
    const uint64_t room = files_room_for(self, SORTED_OPTIONAL);
    const bool is_at_quota =
        need > 0 && room >= need && !folder_can_allocate(&self->files.folder, need);
    atomic_store(&conversion->need_bytes, need > room ? need - room : need);
    if (is_at_quota)
        put_off(conversion);
    if ((room < need || is_at_quota) && conversion->phase != CONVERSION_NO_ROOM)
        wire_warn("backer_path '%s': its state stays in LMDB until the disk has room for sorted "
                  "files; free about %" PRIu64 " MB more",
                  self->directory, atomic_load(&conversion->need_bytes) / 1000000 + 1);
    return room >= need && !is_at_quota;
}

static bool begin(struct base *self, wire_time now)
{
    struct conversion *conversion = &self->files.conversion;
    uint64_t file_id;
    if (!base_has_format(self, WIRE_RECORD_FORMAT_SORTED) || self->expiry_of == NULL ||
        now < conversion->retry_at)
        return false;
    if (!has_room(self)) {
        conversion->phase = CONVERSION_NO_ROOM;
        return false;
    }
    files_open_sorted(self, span_of(NULL, 0), &file_id); /* a new one has no errors */
    compaction_abandon(&self->compaction);
    conversion->passed.size = 0;
    atomic_store(&conversion->done_pairs, 0);
    atomic_store(&conversion->total_pairs, 2 * base_count_pairs(self));
    conversion->phase = CONVERSION_COPYING;
    if (atomic_load(&self->pairs) >= TOLD_BYTES)
        wire_say("backer_path '%s': converting its state to sorted files, while it serves",
                 self->directory);
    return true;
}

/* Merges and the index's steps go first, so the runs of the copy stay few. */
bool conversion_step(struct base *self, wire_time now)
{
    if (self->writer != NULL || self->has_staged || (!is_under_way(self) && !begin(self, now)))
        return false;
    enum wire_error error = sorted_step(self->files.sorted);
    if (error != WIRE_DAMAGED)
        error = go_on(self);
    if (error != WIRE_OK)
        fail(self, error);
    return true;
}

void conversion_figures(const struct base *self, struct wire_writer *out)
{
    const struct conversion *conversion = &self->files.conversion;
    const uint64_t percent =
        100 * atomic_load(&conversion->done_pairs) / (atomic_load(&conversion->total_pairs) + 1);
    if (conversion->phase == CONVERSION_NO_ROOM)
        wire_figure_number(out, "state.conversion_lacks_bytes",
                           atomic_load(&conversion->need_bytes));
    else if (is_under_way(self))
        wire_figure_number(out, "state.converted_percent", percent < 99 ? percent : 99);
}
