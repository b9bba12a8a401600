/* The base's interface. It sends each call to the store in use. A conversion changes that store once,
 * on the checkpointer's thread and with both locks. A view stays with the store that opened it.
 *
 * This file holds read_lock around the applier's reads and `reserve`, and view_lock around
 * `view_open`. A store takes the locks itself for all else. */
#include <stdlib.h>

#include "actors/storage/base_private.h"
#include "wire/base/figures.h"

static const struct smr_base *store_of(const void *base)
{
    return ((const struct base *)base)->store;
}

void base_switch_to_files(struct base *self)
{
    pthread_mutex_lock(&self->common.view_lock);
    pthread_mutex_lock(&self->common.read_lock);
    self->store = &self->sorted;
    pthread_mutex_unlock(&self->common.read_lock);
    pthread_mutex_unlock(&self->common.view_lock);
}

/* --- the applier's thread --------------------------------------------------------------------- */

static const struct smr_base *begin_reading(struct base *self)
{
    pthread_mutex_lock(&self->common.read_lock);
    return self->store;
}

static void end_reading(struct base *self)
{
    page_cache_note_lookup(&self->common.cache, &self->interface.is_cold);
    pthread_mutex_unlock(&self->common.read_lock);
}

static struct buf *get(void *base, struct span key)
{
    const struct smr_base *store = begin_reading(base);
    struct buf *value = store->ops->get(store->self, key);
    end_reading(base);
    return value;
}

static struct smr_weight weigh(void *base, struct span key)
{
    const struct smr_base *store = begin_reading(base);
    const struct smr_weight weight = store->ops->weigh(store->self, key);
    end_reading(base);
    return weight;
}

static void scan_except(void *base, struct span from, bool after, smr_base_skip *skip,
                        smr_base_visit *visit, void *context)
{
    const struct smr_base *store = begin_reading(base);
    store->ops->scan_except(store->self, from, after, skip, visit, context);
    end_reading(base);
}

static void scan(void *base, struct span from, bool after, smr_base_visit *visit, void *context)
{
    scan_except(base, from, after, NULL, visit, context);
}

static void scan_reverse(void *base, struct span from, bool after, smr_base_skip *skip,
                         smr_base_visit *visit, void *context)
{
    const struct smr_base *store = begin_reading(base);
    store->ops->scan_reverse(store->self, from, after, skip, visit, context);
    end_reading(base);
}

static bool scan_expiries(void *base, struct smr_expiry after, smr_expiry_visit *visit,
                          void *context)
{
    const struct smr_base *store = begin_reading(base);
    const bool has_index = store->ops->scan_expiries(store->self, after, visit, context);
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
    const struct smr_base *store = self->store;
    const uint64_t waits = page_cache_thread_waits();
    store->ops->prefetch(store->self, &prefetch->lookups[index], 1);
    if (!pthread_equal(pthread_self(), prefetch->applier))
        atomic_fetch_add(&self->common.cache.worker_waits, page_cache_thread_waits() - waits);
}

/* The applier's lock protects the workers' reads, too. */
static void prefetch(void *base, const struct smr_lookup *lookups, size_t count)
{
    struct base *self = base;
    pthread_mutex_lock(&self->common.read_lock);
    workers_run(&self->workers, prefetch_one, &(struct prefetch){self, lookups, pthread_self()},
                count);
    pthread_mutex_unlock(&self->common.read_lock);
}

static struct buf *image(void *base)
{
    const struct smr_base *store = store_of(base);
    return store->ops->image(store->self);
}

static void set_live(void *base, uint64_t live_bytes)
{
    const struct smr_base *store = store_of(base);
    store->ops->compaction->set_live(store->self, live_bytes);
}

/* The applier calls it at least once a second, and so learns of a conversion. */
static uint64_t reserve(void *base, uint64_t bytes)
{
    struct base *self = base;
    const struct smr_base *store = begin_reading(self);
    const uint64_t reserved = store->ops->compaction->reserve(store->self, bytes);
    self->interface.traits = store->traits;
    pthread_mutex_unlock(&self->common.read_lock);
    return reserved;
}

static void figures(const void *base, struct wire_writer *out)
{
    const struct base *self = base;
    const struct smr_base *store = self->store;
    wire_figure_number(out, "state.disk_waits", page_cache_waits(&self->common.cache));
    wire_figure_number(out, "state.compacting", atomic_load(&self->db.is_compacting));
    store->ops->compaction->figures(store->self, out);
}

/* --- the checkpointer's thread ---------------------------------------------------------------- */

static void announce_expiries(void *base, const struct smr_expiry_changes *changes)
{
    const struct smr_base *store = store_of(base);
    store->ops->announce_expiries(store->self, changes);
}

static void announce(void *base, uint64_t pairs, uint64_t bytes)
{
    const struct smr_base *store = store_of(base);
    store->ops->announce(store->self, pairs, bytes);
}

static void begin(void *base)
{
    const struct smr_base *store = store_of(base);
    store->ops->begin(store->self);
}

static void put(void *base, struct span key, struct span value)
{
    const struct smr_base *store = store_of(base);
    store->ops->put(store->self, key, value);
}

static enum wire_error commit(void *base, struct span bytes)
{
    const struct smr_base *store = store_of(base);
    return store->ops->commit(store->self, bytes);
}

static void stage(void *base, bool afresh)
{
    const struct smr_base *store = store_of(base);
    store->ops->stage(store->self, afresh);
}

static enum wire_error stage_commit(void *base, struct span mark)
{
    const struct smr_base *store = store_of(base);
    return store->ops->stage_commit(store->self, mark);
}

static struct buf *staged(void *base)
{
    const struct smr_base *store = store_of(base);
    return store->ops->staged(store->self);
}

static enum wire_error install(void *base, struct span bytes)
{
    const struct smr_base *store = store_of(base);
    return store->ops->install(store->self, bytes);
}

static void unstage(void *base)
{
    const struct smr_base *store = store_of(base);
    store->ops->unstage(store->self);
}

static void discard(void *base, bool keeps_state)
{
    const struct smr_base *store = store_of(base);
    store->ops->discard(store->self, keeps_state);
}

static wire_time step(void *base, wire_time now)
{
    const struct smr_base *store = store_of(base);
    return store->ops->compaction->step(store->self, now);
}

/* --- any thread ------------------------------------------------------------------------------- */

static uint64_t need(void *base, size_t bytes, uint64_t *spare)
{
    const struct smr_base *store = store_of(base);
    return store->ops->need(store->self, bytes, spare);
}

static uint64_t room(void *base)
{
    const struct smr_base *store = store_of(base);
    return store->ops->room(store->self);
}

static struct smr_base_size size(void *base, uint64_t live_bytes)
{
    const struct smr_base *store = store_of(base);
    return store->ops->compaction->size(store->self, live_bytes);
}

static struct smr_base_space space(void *base, uint64_t bytes)
{
    const struct smr_base *store = store_of(base);
    return store->ops->compaction->space(store->self, bytes);
}

static void lose(void *base, const char *what)
{
    const struct smr_base *store = store_of(base);
    store->ops->lose(store->self, what);
}

static void lose_expiries(void *base, uint64_t (*time_of)(struct span head))
{
    const struct smr_base *store = store_of(base);
    store->ops->lose_expiries(store->self, time_of);
}

/* --- views ------------------------------------------------------------------------------------ */

struct view {
    const struct smr_base_ops *ops;
    void *self;
};

static void *view_open(void *base)
{
    struct base *self = base;
    struct view *view = wire_alloc(sizeof *view);
    pthread_mutex_lock(&self->common.view_lock);
    const struct smr_base *store = self->store;
    *view = (struct view){store->ops, store->ops->view_open(store->self)};
    pthread_mutex_unlock(&self->common.view_lock);
    return view;
}

static struct buf *view_image(void *self)
{
    const struct view *view = self;
    return view->ops->view_image(view->self);
}

static uint64_t view_pairs(void *self)
{
    const struct view *view = self;
    return view->ops->view_pairs(view->self);
}

static uint64_t view_bytes(void *self)
{
    const struct view *view = self;
    return view->ops->view_bytes(view->self);
}

static void view_scan(void *self, struct span from, bool after, smr_base_visit *visit,
                      void *context)
{
    const struct view *view = self;
    view->ops->view_scan(view->self, from, after, visit, context);
}

static enum wire_error view_scan_expiries(void *self, struct smr_expiry after,
                                          smr_expiry_visit *visit, void *context)
{
    const struct view *view = self;
    return view->ops->view_scan_expiries(view->self, after, visit, context);
}

static bool view_is_dear(void *self)
{
    const struct view *view = self;
    return view->ops->view_is_dear(view->self);
}

static bool view_starves(void *self)
{
    const struct view *view = self;
    return view->ops->view_starves(view->self);
}

static void view_close(void *self)
{
    struct view *view = self;
    view->ops->view_close(view->self);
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
                                             .image = image,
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
                                             .discard = discard,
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
