/* The base's interface. It sends each call to the kind of state that the replica has: LMDB's tree, or
 * sorted files. A conversion changes the kind once, on the checkpointer's thread and with both locks
 * (actors/storage/conversion.c). A view stays with the kind that it was opened on. */
#include <stdlib.h>

#include "actors/os/clock.h"
#include "actors/storage/base_private.h"
#include "wire/base/figures.h"

static const struct smr_compaction_ops tree_space = {.size = base_size,
                                                     .space = base_space,
                                                     .step = base_step,
                                                     .reserve = base_reserve,
                                                     .figures = base_figures};

static const struct smr_base_ops tree = {.get = base_get,
                                         .weigh = base_weigh,
                                         .scan_except = base_scan_except,
                                         .scan_reverse = base_scan_reverse,
                                         .scan_expiries = base_scan_expiries,
                                         .stage = base_stage,
                                         .stage_commit = base_stage_commit,
                                         .staged = base_staged,
                                         .install = base_install,
                                         .unstage = base_unstage,
                                         .need = base_need,
                                         .room = base_free_bytes,
                                         .compaction = &tree_space,
                                         .view_image = base_view_image,
                                         .view_pairs = base_view_pairs,
                                         .view_bytes = base_view_bytes,
                                         .view_scan = base_view_scan,
                                         .view_scan_expiries = base_view_scan_expiries,
                                         .view_is_dear = base_view_is_dear,
                                         .view_starves = base_view_starves,
                                         .view_close = base_view_close};

static const struct smr_compaction_ops sorted_space = {.size = files_size,
                                                       .space = files_space,
                                                       .step = files_step,
                                                       .reserve = files_reserve,
                                                       .figures = files_figures};

static const struct smr_base_ops sorted = {.get = files_get,
                                           .weigh = files_weigh,
                                           .scan_except = files_scan_except,
                                           .scan_reverse = files_scan_reverse,
                                           .scan_expiries = files_scan_expiries,
                                           .stage = files_stage,
                                           .stage_commit = files_stage_commit,
                                           .staged = files_staged,
                                           .install = files_install,
                                           .unstage = files_unstage,
                                           .need = files_need,
                                           .room = files_free_bytes,
                                           .compaction = &sorted_space,
                                           .view_image = files_view_image,
                                           .view_pairs = files_view_pairs,
                                           .view_bytes = files_view_bytes,
                                           .view_scan = files_view_scan,
                                           .view_scan_expiries = files_view_scan_expiries,
                                           .view_is_dear = files_view_is_dear,
                                           .view_starves = files_view_starves,
                                           .view_close = files_view_close};

static const struct smr_base_ops *kind(const struct base *self)
{
    return self->is_sorted ? &sorted : &tree;
}

/* --- the applier's thread --------------------------------------------------------------------- */

static const struct smr_base_ops *begin_reading(struct base *self)
{
    pthread_mutex_lock(&self->read_lock);
    return kind(self);
}

static void end_reading(struct base *self)
{
    page_cache_note_lookup(&self->cache, &self->interface.is_cold);
    pthread_mutex_unlock(&self->read_lock);
}

static struct buf *get(void *base, struct span key)
{
    struct buf *value = begin_reading(base)->get(base, key);
    end_reading(base);
    return value;
}

static struct smr_weight weigh(void *base, struct span key)
{
    const struct smr_weight weight = begin_reading(base)->weigh(base, key);
    end_reading(base);
    return weight;
}

static void scan_except(void *base, struct span from, bool after, smr_base_skip *skip,
                        smr_base_visit *visit, void *context)
{
    begin_reading(base)->scan_except(base, from, after, skip, visit, context);
    end_reading(base);
}

static void scan(void *base, struct span from, bool after, smr_base_visit *visit, void *context)
{
    scan_except(base, from, after, NULL, visit, context);
}

static void scan_reverse(void *base, struct span from, bool after, smr_base_skip *skip,
                         smr_base_visit *visit, void *context)
{
    begin_reading(base)->scan_reverse(base, from, after, skip, visit, context);
    end_reading(base);
}

static bool scan_expiries(void *base, struct smr_expiry after, smr_expiry_visit *visit,
                          void *context)
{
    const bool has_index = begin_reading(base)->scan_expiries(base, after, visit, context);
    end_reading(base);
    return has_index;
}

struct prefetch {
    struct base *base;
    const struct smr_lookup *lookups;
    pthread_t applier; /* it counts its own waits */
};

static void prefetch_one(void *context, size_t index)
{
    const struct prefetch *prefetch = context;
    struct base *self = prefetch->base;
    const uint64_t waits = page_cache_thread_waits();
    (self->is_sorted ? files_touch : base_touch)(self, prefetch->lookups[index]);
    if (!pthread_equal(pthread_self(), prefetch->applier))
        atomic_fetch_add(&self->cache.worker_waits, page_cache_thread_waits() - waits);
}

/* The applier's lock protects the workers' reads, too. */
static void prefetch(void *base, const struct smr_lookup *lookups, size_t count)
{
    struct base *self = base;
    pthread_mutex_lock(&self->read_lock);
    workers_run(&self->workers, prefetch_one, &(struct prefetch){self, lookups, pthread_self()},
                count);
    pthread_mutex_unlock(&self->read_lock);
}

static void set_live(void *base, uint64_t live_bytes)
{
    atomic_store(&((struct base *)base)->live, live_bytes);
}

/* The applier calls it at least once a second, and so learns of a conversion. */
static uint64_t reserve(void *base, uint64_t bytes)
{
    struct base *self = base;
    const uint64_t reserved = begin_reading(self)->compaction->reserve(self, bytes);
    self->interface.appends_all = self->is_sorted;
    pthread_mutex_unlock(&self->read_lock);
    return reserved;
}

static void figures(const void *base, struct wire_writer *out)
{
    const struct base *self = base;
    wire_figure_number(out, "state.disk_waits", page_cache_waits(&self->cache));
    wire_figure_number(out, "state.compacting", atomic_load(&self->is_compacting));
    kind(self)->compaction->figures(self, out);
    conversion_figures(self, out);
}

/* --- the checkpointer's thread ---------------------------------------------------------------- */

/* A checkpoint begins here. A small state is converted first, and so never writes to the tree. */
static void announce_expiries(void *base, const struct smr_expiry_changes *changes)
{
    struct base *self = base;
    if (!self->is_sorted)
        conversion_step(self, clock_now());
    self->files.expiries = changes;
    if (!self->is_sorted)
        base_announce_expiries(self, changes);
}

static void announce(void *base, uint64_t pairs, uint64_t bytes)
{
    struct base *self = base;
    self->files.pairs = pairs;
    self->files.bytes = bytes;
    if (!self->is_sorted)
        base_announce(self, pairs);
}

static void begin(void *base)
{
    struct base *self = base;
    if (self->is_sorted) {
        files_begin(self);
    } else {
        conversion_begin_checkpoint(self);
        base_begin(self);
    }
}

static void put(void *base, struct span key, struct span value)
{
    struct base *self = base;
    if (self->is_sorted) {
        files_put(self, key, value);
    } else {
        conversion_put(self, key, value);
        base_put(self, key, value);
    }
}

static enum wire_error commit(void *base, struct span image)
{
    struct base *self = base;
    const enum wire_error error = (self->is_sorted ? files_commit : base_commit)(self, image);
    if (!self->is_sorted)
        conversion_end_checkpoint(self, error == WIRE_OK);
    self->files.expiries = NULL;
    return error;
}

/* A snapshot will replace all pairs, so a conversion is not worth more than one step. */
static void stage(void *base, bool afresh)
{
    struct base *self = base;
    if (!self->is_sorted)
        conversion_step(self, clock_now());
    if (!self->is_sorted)
        conversion_abandon(self);
    kind(self)->stage(self, afresh);
}

static enum wire_error stage_commit(void *base, struct span mark)
{
    return kind(base)->stage_commit(base, mark);
}

static struct buf *staged(void *base)
{
    return kind(base)->staged(base);
}

static enum wire_error install(void *base, struct span image)
{
    struct base *self = base;
    if (!self->is_sorted)
        conversion_abandon(self);
    return kind(self)->install(self, image);
}

static void unstage(void *base)
{
    kind(base)->unstage(base);
}

static wire_time step(void *base, wire_time now)
{
    struct base *self = base;
    if (!self->is_sorted && conversion_step(self, now))
        return now + WIRE_MS;
    return kind(self)->compaction->step(self, now);
}

/* --- any thread ------------------------------------------------------------------------------- */

static uint64_t need(void *base, size_t bytes, uint64_t *spare)
{
    return kind(base)->need(base, bytes, spare);
}

static uint64_t room(void *base)
{
    return kind(base)->room(base);
}

static struct smr_base_size size(void *base, uint64_t live_bytes)
{
    return kind(base)->compaction->size(base, live_bytes);
}

static struct smr_base_space space(void *base, uint64_t bytes)
{
    return kind(base)->compaction->space(base, bytes);
}

static void lose(void *base, const char *what)
{
    const struct base *self = base;
    base_damaged_in(self, self->is_sorted ? "state" : "state/data.mdb", what);
}

static void lose_expiries(void *base, uint64_t (*time_of)(struct span head))
{
    struct base *self = base;
    if (self->is_sorted)
        sorted_lose_expiries(self->files.sorted);
    else
        base_lose_expiries(self, time_of);
}

/* --- views ------------------------------------------------------------------------------------ */

struct view {
    const struct smr_base_ops *kind;
    void *self;
};

static void *view_open(void *base)
{
    struct view *view = wire_alloc(sizeof *view);
    *view = (struct view){&tree, base_view_open(base)};
    if (view->self == NULL)
        *view = (struct view){&sorted, files_view_open(base)};
    return view;
}

static struct buf *view_image(void *self)
{
    const struct view *view = self;
    return view->kind->view_image(view->self);
}

static uint64_t view_pairs(void *self)
{
    const struct view *view = self;
    return view->kind->view_pairs(view->self);
}

static uint64_t view_bytes(void *self)
{
    const struct view *view = self;
    return view->kind->view_bytes(view->self);
}

static void view_scan(void *self, struct span from, bool after, smr_base_visit *visit,
                      void *context)
{
    const struct view *view = self;
    view->kind->view_scan(view->self, from, after, visit, context);
}

static enum wire_error view_scan_expiries(void *self, struct smr_expiry after,
                                          smr_expiry_visit *visit, void *context)
{
    const struct view *view = self;
    return view->kind->view_scan_expiries(view->self, after, visit, context);
}

static bool view_is_dear(void *self)
{
    const struct view *view = self;
    return view->kind->view_is_dear(view->self);
}

static bool view_starves(void *self)
{
    const struct view *view = self;
    return view->kind->view_starves(view->self);
}

static void view_close(void *self)
{
    struct view *view = self;
    view->kind->view_close(view->self);
    free(view);
}

static const struct smr_compaction_ops switch_space = {.set_live = set_live,
                                                       .size = size,
                                                       .space = space,
                                                       .step = step,
                                                       .reserve = reserve,
                                                       .figures = figures};

const struct smr_base_ops base_switch_ops = {.get = get,
                                             .weigh = weigh,
                                             .prefetch = prefetch,
                                             .scan = scan,
                                             .scan_except = scan_except,
                                             .scan_reverse = scan_reverse,
                                             .scan_expiries = scan_expiries,
                                             .image = base_image,
                                             .announce = announce,
                                             .announce_expiries = announce_expiries,
                                             .begin = begin,
                                             .put = put,
                                             .commit = commit,
                                             .stage = stage,
                                             .stage_commit = stage_commit,
                                             .staged = staged,
                                             .install = install,
                                             .unstage = unstage,
                                             .discard = base_discard,
                                             .need = need,
                                             .room = room,
                                             .compaction = &switch_space,
                                             .lose = lose,
                                             .view_open = view_open,
                                             .view_image = view_image,
                                             .view_pairs = view_pairs,
                                             .view_bytes = view_bytes,
                                             .view_scan = view_scan,
                                             .view_scan_expiries = view_scan_expiries,
                                             .lose_expiries = lose_expiries,
                                             .view_is_dear = view_is_dear,
                                             .view_starves = view_starves,
                                             .view_close = view_close};
