#include "actors/storage/conversion.h"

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

static bool is_under_way(const struct conversion *self)
{
    return self->phase >= CONVERSION_COPYING;
}

/* Removes the files of a conversion that is under way. It begins again later. */
static void abandon(struct conversion *self)
{
    if (!is_under_way(self))
        return;
    files_close(self->files);
    self->phase = CONVERSION_NONE;
}

static void put_off(struct conversion *self)
{
    const wire_time wait = RETRY << self->failures;
    self->failures += self->failures < DOUBLINGS_MAX;
    self->retry_at = clock_now() + wait + (wire_time)(random_u64() % (uint64_t)wait);
}

static void fail(struct conversion *self, enum wire_error error)
{
    wire_warn(
        "backer_path '%s': its state was not converted to sorted files: %s; it stays as it is, "
        "and is tried again later",
        self->tree.common->directory,
        error == WIRE_FULL ? "the disk has too little room" : "the copy differs from it");
    abandon(self);
    self->phase = error == WIRE_FULL ? CONVERSION_NO_ROOM : CONVERSION_NONE;
    put_off(self);
}

/* --- steps ------------------------------------------------------------------------------------ */

struct step {
    struct conversion *conversion;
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
    struct conversion *self = step->conversion;
    step->has_more = step->bytes >= STEP_FACTOR * self->files->sizes.step_bytes;
    if (step->has_more)
        return false;
    step->bytes += PAIR_BYTES + key.size + value.size;
    sorted_key_set(&self->passed, key);
    atomic_fetch_add_explicit(&self->done_pairs, 1, memory_order_relaxed);
    return true;
}

static bool copy_pair(void *context, struct span key, struct span value)
{
    struct step *step = context;
    if (!take(step, key, value))
        return false;
    const struct smr_expiry_change change = {
        {step->conversion->files->expiry_of(value), span_of(NULL, key.size)}, true};
    sorted_put(step->conversion->files->sorted, key, value);
    if (change.entry.time_ms != 0) {
        wire_write_raw(&step->expiries, span_of(&change, sizeof change));
        wire_write_raw(&step->keys, key);
    }
    return true;
}

/* The tree's size stands for that of the pairs, until a checkpoint tells it. */
static enum wire_error copy_some(struct conversion *self, struct step *step)
{
    const struct sorted_key from = self->passed;
    sorted_begin(self->files->sorted, tree_count_pairs(&self->tree),
                 atomic_load(&self->tree.pairs));
    tree_walk(&self->tree, sorted_key_span(&from), copy_pair, step);
    struct smr_expiry_changes changes = {.entries = (void *)step->expiries.data,
                                         .count = step->expiries.size / sizeof *changes.entries};
    for (size_t i = 0, at = 0; i < changes.count; at += changes.entries[i++].entry.key.size)
        changes.entries[i].entry.key.data = step->keys.data + at;
    const enum wire_error error = sorted_commit(self->files->sorted, &changes, span_of(NULL, 0));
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

static enum wire_error compare_some(struct conversion *self, struct step *step)
{
    const struct sorted_key from = self->passed;
    const struct sorted_table *table = &sorted_newest(self->files->sorted)->tables[SORTED_PAIRS];
    const struct sorted_walk walk = {.from = sorted_key_span(&from),
                                     .after = true,
                                     .checks_index = true,
                                     .read_ahead = folder_read_ahead,
                                     .context = &self->base->disk.folder};
    sorted_cursor_open(&step->cursor, table->runs, table->count, &walk);
    tree_walk(&self->tree, walk.from, compare_pair, step);
    const bool is_equal = !step->differs && (step->has_more || next_pair(&step->cursor) == NULL);
    return is_equal && !step->cursor.is_damaged ? WIRE_OK : WIRE_DAMAGED;
}

static enum wire_error switch_to_files(struct conversion *self)
{
    const enum wire_error error = files_become_state(self->files);
    if (error != WIRE_OK)
        return error;
    base_switch_to_files(self->base);
    self->phase = CONVERSION_NONE;
    if (atomic_load(&self->tree.pairs) >= TOLD_BYTES)
        wire_say("backer_path '%s': its state is in sorted files now",
                 self->tree.common->directory);
    return WIRE_OK;
}

/* A phase that ends within the step goes on with the next one. */
static enum wire_error go_on(struct conversion *self)
{
    struct step step = {.conversion = self};
    enum wire_error error = WIRE_OK;
    while (error == WIRE_OK && !step.has_more && self->phase != CONVERSION_SWITCHING) {
        const bool copies = self->phase == CONVERSION_COPYING;
        error = copies ? copy_some(self, &step) : compare_some(self, &step);
        if (!step.has_more) {
            self->phase = copies ? CONVERSION_COMPARING : CONVERSION_SWITCHING;
            self->passed.size = 0;
        }
        crash_at(CRASH_SORTED_STEP);
    }
    return error == WIRE_OK && self->phase == CONVERSION_SWITCHING ? switch_to_files(self) : error;
}

/* The checkpoints during the conversion may leave dead records of up to a quarter of the rest. */
static uint64_t need_of(const struct conversion *self)
{
    const uint64_t by_tree =
        atomic_load(&self->tree.pairs) + OVERHEAD_BYTES * tree_count_pairs(&self->tree);
    const uint64_t live_bytes = atomic_load(&self->tree.live);
    const uint64_t bytes = (live_bytes > 0 && live_bytes < by_tree ? live_bytes : by_tree) +
                           2 * atomic_load(&self->tree.expiry.bytes);
    return by_tree == 0 ? 0 : bytes + bytes / 4;
}

/* The free space does not show a quota, so it also allocates that space on trial. */
static bool has_room(struct conversion *self)
{
    const uint64_t need = need_of(self);
    const uint64_t room = files_room_for(self->files, SORTED_OPTIONAL);
    const bool is_at_quota =
        need > 0 && room >= need && !folder_can_allocate(&self->base->disk.folder, need);
    atomic_store(&self->need_bytes, need > room ? need - room : need);
    if (is_at_quota)
        put_off(self);
    if ((room < need || is_at_quota) && self->phase != CONVERSION_NO_ROOM)
        wire_warn("backer_path '%s': its state stays in LMDB until the disk has room for sorted "
                  "files; free about %" PRIu64 " MB more",
                  self->tree.common->directory, atomic_load(&self->need_bytes) / 1000000 + 1);
    return room >= need && !is_at_quota;
}

static bool begin_converting(struct conversion *self, wire_time now)
{
    uint64_t file_id;
    if (!common_has_format(self->tree.common, WIRE_RECORD_FORMAT_SORTED) ||
        self->files->expiry_of == NULL || now < self->retry_at)
        return false;
    if (!has_room(self)) {
        self->phase = CONVERSION_NO_ROOM;
        return false;
    }
    files_open(self->files, span_of(NULL, 0), random_u64(), &file_id); /* a new one has no errors */
    compaction_abandon(&self->tree.db->compaction);
    self->passed.size = 0;
    atomic_store(&self->done_pairs, 0);
    atomic_store(&self->total_pairs, 2 * tree_count_pairs(&self->tree));
    self->phase = CONVERSION_COPYING;
    if (atomic_load(&self->tree.pairs) >= TOLD_BYTES)
        wire_say("backer_path '%s': converting its state to sorted files, while it serves",
                 self->tree.common->directory);
    return true;
}

/* Merges and the index's steps go first, so the runs of the copy stay few. The last step switches to
 * the files. Returns false if it had nothing to do. */
static bool take_step(struct conversion *self, wire_time now)
{
    if (self->tree.db->writer != NULL || self->tree.has_staged ||
        (!is_under_way(self) && !begin_converting(self, now)))
        return false;
    enum wire_error error = sorted_step(self->files->sorted);
    if (error != WIRE_DAMAGED)
        error = go_on(self);
    if (error != WIRE_OK)
        fail(self, error);
    return true;
}

/* --- the operations that concern both stores -------------------------------------------------- */

/* A checkpoint begins here. A small state is converted first, and so never writes to the tree. */
static void announce_expiries(void *conversion, const struct smr_expiry_changes *changes)
{
    struct conversion *self = conversion;
    take_step(self, clock_now());
    self->expiries = changes;
    const struct smr_base *store = self->files->is_state ? &self->base->sorted : &self->of_tree;
    store->ops->announce_expiries(store->self, changes);
}

static void announce(void *conversion, uint64_t pairs, uint64_t bytes)
{
    struct conversion *self = conversion;
    self->pairs = pairs;
    self->bytes = bytes;
    self->of_tree.ops->announce(&self->tree, pairs, bytes);
}

static void begin(void *conversion)
{
    struct conversion *self = conversion;
    if (is_under_way(self))
        sorted_begin(self->files->sorted, self->pairs, self->bytes);
    self->of_tree.ops->begin(&self->tree);
}

/* A key that is not copied yet goes to the files, too: its copy will have the same value, or be
 * newer. */
static void put(void *conversion, struct span key, struct span value)
{
    struct conversion *self = conversion;
    if (is_under_way(self))
        sorted_put(self->files->sorted, key, value);
    self->of_tree.ops->put(&self->tree, key, value);
}

static enum wire_error commit(void *conversion, struct span image)
{
    struct conversion *self = conversion;
    const enum wire_error saved = self->of_tree.ops->commit(&self->tree, image);
    if (is_under_way(self)) {
        const enum wire_error error =
            saved == WIRE_OK ? sorted_commit(self->files->sorted, self->expiries, span_of(NULL, 0))
                             : WIRE_FULL;
        if (error != WIRE_OK)
            fail(self, error);
    }
    self->expiries = NULL;
    return saved;
}

/* A snapshot will replace all pairs, so a conversion is not worth more than one step. */
static void stage(void *conversion, bool afresh)
{
    struct conversion *self = conversion;
    take_step(self, clock_now());
    abandon(self);
    const struct smr_base *store = self->files->is_state ? &self->base->sorted : &self->of_tree;
    store->ops->stage(store->self, afresh);
}

static enum wire_error install(void *conversion, struct span image)
{
    struct conversion *self = conversion;
    abandon(self);
    return self->of_tree.ops->install(&self->tree, image);
}

static wire_time step(void *conversion, wire_time now)
{
    struct conversion *self = conversion;
    return take_step(self, now) ? now + WIRE_MS
                                : self->of_tree.ops->compaction->step(&self->tree, now);
}

static void figures(const void *conversion, struct wire_writer *out)
{
    const struct conversion *self = conversion;
    const uint64_t percent =
        100 * atomic_load(&self->done_pairs) / (atomic_load(&self->total_pairs) + 1);
    self->of_tree.ops->compaction->figures(&self->tree, out);
    if (self->phase == CONVERSION_NO_ROOM)
        wire_figure_number(out, "state.conversion_lacks_bytes", atomic_load(&self->need_bytes));
    else if (is_under_way(self))
        wire_figure_number(out, "state.converted_percent", percent < 99 ? percent : 99);
}

struct smr_base conversion_open(struct conversion *self, struct base *base)
{
    self->base = base;
    self->files = &base->files;
    self->of_tree = tree_open(&self->tree, &base->db);
    self->space_ops = *self->of_tree.ops->compaction;
    self->space_ops.step = step;
    self->space_ops.figures = figures;
    self->ops = *self->of_tree.ops;
    self->ops.compaction = &self->space_ops;
    self->ops.announce_expiries = announce_expiries;
    self->ops.announce = announce;
    self->ops.begin = begin;
    self->ops.put = put;
    self->ops.commit = commit;
    self->ops.stage = stage;
    self->ops.install = install;
    return (struct smr_base){.ops = &self->ops, .self = self, .traits = self->of_tree.traits};
}
