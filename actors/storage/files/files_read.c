/* Reads the sorted files, for the applier and for views. */
#include <assert.h>
#include <stdlib.h>

#include "actors/storage/files/files_private.h"
#include "actors/storage/records/read_ahead.h"
#include "wire/base/hash.h"

/* A report is a system call. A new key reads a page in each run, and a seek a dozen, so only one write
 * or scan of so many reports those. */
enum { SAMPLE_EVERY = 8 };

/* --- the applier's thread --------------------------------------------------------------------- */

static const struct sorted_table *pairs_of(const struct files *self)
{
    assert(self->current != NULL); /* invariant 1 */
    return &self->current->tables[SORTED_PAIRS];
}

static void note_use(void *cache, struct span bytes)
{
    page_cache_note_use(cache, bytes);
}

/* Returns true if a write or a scan is to report the pages of indexes that it reads. */
static bool is_sampled(struct files *self)
{
    return page_cache_is_short(&self->common->cache) && ++self->short_reads % SAMPLE_EVERY == 0;
}

/* Returns false if the key has no pair. */
static bool find(struct files *self, struct span key, bool reports, struct sorted_record *record)
{
    const struct sorted_lookup lookup = {key, wire_hash(key), reports ? note_use : NULL,
                                         &self->common->cache};
    const enum wire_error error = sorted_table_look_up(pairs_of(self), &lookup, record);
    if (error == WIRE_DAMAGED)
        files_damaged(self);
    return error == WIRE_OK;
}

struct buf *files_get(void *store, struct span key)
{
    struct files *self = store;
    struct sorted_record record;
    if (!find(self, key, page_cache_is_short(&self->common->cache), &record))
        return NULL;
    read_ahead_value(record.value);
    if (!sorted_record_is_sound(&record)) {
        files_damaged(self);
        return NULL;
    }
    page_cache_note_use(&self->common->cache, record.value);
    return buf_copy(record.value);
}

struct smr_weight files_weigh(void *store, struct span key)
{
    struct files *self = store;
    struct sorted_record record;
    if (!find(self, key, is_sampled(self), &record))
        return (struct smr_weight){0};
    page_cache_note_use(&self->common->cache, record.key);
    return smr_weight_of(record.value, record.hash);
}

/* It ignores damage, which the applier's own lookup will meet. Any thread, while the applier holds
 * read_lock. */
void files_prefetch(void *store, const struct smr_lookup *lookups, size_t count)
{
    struct sorted_record record;
    for (size_t i = 0; i < count; i++)
        if (sorted_table_find(pairs_of(store), lookups[i].key, &record) == WIRE_OK &&
            lookups[i].reads && record.value.size <= COMMON_TOUCHED_BYTES_MAX)
            read_ahead_wait(record.value);
}

struct buf *files_image(void *store)
{
    struct files *self = store;
    struct span list;
    pthread_mutex_lock(&self->common->read_lock);
    struct buf *image = self->disk.ops->end_reading(
        self->disk.self, self->disk.ops->begin_reading(self->disk.self, &list));
    pthread_mutex_unlock(&self->common->read_lock);
    return image;
}

static void look_ahead(void *ahead, struct span bytes)
{
    read_ahead_bytes(ahead, bytes);
}

/* A client's scan. */
struct scan {
    struct files *files;
    smr_base_skip *skip;
    smr_base_visit *visit;
    void *context; /* for both */
};

static bool skip_pair(void *context, struct span key)
{
    const struct scan *scan = context;
    return scan->skip(scan->context, key);
}

static bool visit_pair(void *context, struct span key, struct span value)
{
    const struct scan *scan = context;
    if (value.size > 0)
        page_cache_note_use(&scan->files->common->cache, value);
    return scan->visit(scan->context, key, value);
}

static void scan_newest(struct scan *scan, struct sorted_walk walk)
{
    struct files *self = scan->files;
    struct read_ahead ahead = {0};
    walk.read_ahead = look_ahead;
    walk.context = &ahead;
    if (is_sampled(scan->files))
        sorted_table_trace_seek(
            pairs_of(scan->files),
            &(struct sorted_lookup){walk.from, 0, note_use, &scan->files->common->cache});
    if (!sorted_scan(self->current, &walk,
                     &(struct sorted_visitor){scan->skip != NULL ? skip_pair : NULL, visit_pair,
                                              scan, &self->waste}))
        files_damaged(scan->files);
}

void files_scan_except(void *store, struct span from, bool after, smr_base_skip *skip,
                       smr_base_visit *visit, void *context)
{
    scan_newest(&(struct scan){store, skip, visit, context},
                (struct sorted_walk){.from = from, .after = after});
}

void files_scan_reverse(void *store, struct span from, bool after, smr_base_skip *skip,
                        smr_base_visit *visit, void *context)
{
    scan_newest(&(struct scan){store, skip, visit, context},
                (struct sorted_walk){.from = from, .after = after, .reverse = true});
}

bool files_scan_expiries(void *store, struct smr_expiry after, smr_expiry_visit *visit,
                         void *context)
{
    struct files *self = store;
    struct read_ahead ahead = {0};
    const struct sorted_walk walk = {.read_ahead = look_ahead, .context = &ahead};
    if (sorted_has_lost_expiries(self->sorted))
        return false;
    const enum wire_error error = sorted_scan_expiries(self->current, walk, after, visit, context);
    if (error == WIRE_DAMAGED)
        sorted_lose_expiries(self->sorted);
    return error == WIRE_OK;
}

/* --- views: any thread ------------------------------------------------------------------------ */

struct view {
    struct files *files;
    struct sorted_list *list; /* it is among this list's readers */
    struct buf *image;        /* of the same commit, or NULL */
    uint64_t file_bytes;      /* of the state, when it was opened */
    unsigned fillings;        /* common->fillings at that time */
    struct read_ahead ahead;
};

/* A commit may be under way. The list that was stored with the image tells whether the disk has it
 * already, so the view need not wait for that commit. The caller holds view_lock. */
void *files_view_open(void *store)
{
    struct files *self = store;
    struct view *view = wire_alloc(sizeof *view);
    struct span stored;
    assert(self->is_state); /* invariant 1 */
    *view = (struct view){.files = self,
                          .file_bytes = atomic_load(&self->file_bytes),
                          .fillings = atomic_load(&self->common->fillings),
                          .ahead.is_long = true};
    pthread_mutex_lock(&self->common->read_lock);
    void *reading = self->disk.ops->begin_reading(self->disk.self, &stored);
    const uint64_t sequence = sorted_list_sequence(stored);
    const bool is_committed =
        self->committing != NULL && self->committing->facts.sequence == sequence;
    view->list = is_committed ? self->committing : self->current;
    if (view->list->facts.sequence != sequence) /* invariant 4 */
        self->disk.ops->damaged(self->disk.self, "state",
                                "it has another list of files than was written");
    atomic_fetch_add(&view->list->readers, 1);
    atomic_fetch_add(&self->views, 1);
    pthread_mutex_unlock(&self->common->read_lock);
    view->image = self->disk.ops->end_reading(self->disk.self, reading);
    return view;
}

struct buf *files_view_image(void *view)
{
    return buf_ref(((struct view *)view)->image);
}

uint64_t files_view_pairs(void *view)
{
    return ((const struct view *)view)->list->facts.state.pairs;
}

uint64_t files_view_bytes(void *view)
{
    const struct sorted_contents *state = &((const struct view *)view)->list->facts.state;
    return sorted_live_bytes(state->pairs, state->bytes);
}

static struct sorted_walk walk_of(struct view *view)
{
    return (struct sorted_walk){
        .checks_index = true, .read_ahead = look_ahead, .context = &view->ahead};
}

void files_view_scan(void *view, struct span from, bool after, smr_base_visit *visit, void *context)
{
    struct view *self = view;
    struct sorted_walk walk = walk_of(self);
    const uint64_t waits = page_cache_thread_waits();
    walk.from = from;
    walk.after = after;
    if (!sorted_scan(self->list, &walk,
                     &(struct sorted_visitor){.visit = visit, .context = context}))
        files_damaged(self->files);
    page_cache_note_misses(&self->files->common->cache, page_cache_thread_waits() - waits);
}

enum wire_error files_view_scan_expiries(void *view, struct smr_expiry after,
                                         smr_expiry_visit *visit, void *context)
{
    struct view *self = view;
    return sorted_scan_expiries(self->list, walk_of(self), after, visit, context);
}

/* The files that the view keeps cost nothing until others have been written beside them. */
bool files_view_is_dear(void *view)
{
    const struct view *self = view;
    const uint64_t file_bytes = atomic_load(&self->files->file_bytes);
    const uint64_t grown = file_bytes > self->file_bytes ? file_bytes - self->file_bytes : 0;
    return atomic_load(&self->files->common->full) ||
           (grown >= (uint64_t)WIRE_SPARED_BYTES &&
            files_free_bytes(self->files) < grown + 2 * STORE_LOW_BYTES);
}

bool files_view_starves(void *view)
{
    const struct view *self = view;
    return common_starves(self->files->common, self->fillings);
}

void files_view_close(void *view)
{
    struct view *self = view;
    atomic_fetch_sub(&self->files->views, 1);
    atomic_fetch_sub(&self->list->readers, 1);
    buf_unref(&self->image);
    free(self);
}
