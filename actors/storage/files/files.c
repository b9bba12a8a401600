#include <assert.h>

#include "actors/os/crash.h"
#include "actors/storage/files/files_private.h"

/* What a change counts at the least. Its entry among the known keys takes memory, too, and a
 * restart takes time to replay it. */
enum { CHANGE_BYTES_MIN = 1024 };

static void scan(void *store, struct span from, bool after, smr_base_visit *visit, void *context)
{
    files_scan_except(store, from, after, NULL, visit, context);
}

static void announce(void *store, uint64_t pairs, uint64_t bytes)
{
    struct files *self = store;
    self->pairs = pairs;
    self->bytes = bytes;
}

static void announce_expiries(void *store, const struct smr_expiry_changes *changes)
{
    ((struct files *)store)->expiries = changes;
}

static void discard(void *store, bool keeps_state)
{
    const struct files *self = store;
    self->disk.ops->discard(self->disk.self, keeps_state);
}

static void lose(void *store, const char *what)
{
    const struct files *self = store;
    self->disk.ops->damaged(self->disk.self, "state", what);
}

static void lose_expiries(void *store, uint64_t (*time_of)(struct span head))
{
    (void)time_of; /* it is expiry_of */
    sorted_lose_expiries(((struct files *)store)->sorted);
}

/* Each checkpoint announces its live data. */
static void set_live(void *store, uint64_t live_bytes)
{
    (void)store;
    (void)live_bytes;
}

static const struct smr_compaction_ops space_ops = {.set_live = set_live,
                                                    .size = files_size,
                                                    .space = files_space,
                                                    .step = files_step,
                                                    .reserve = files_reserve,
                                                    .figures = files_figures};

static const struct smr_base_ops ops = {
    .get = files_get,
    .weigh = files_weigh,
    .prefetch = files_prefetch,
    .scan = scan,
    .scan_except = files_scan_except,
    .scan_reverse = files_scan_reverse,
    .scan_expiries = files_scan_expiries,
    .image = files_image,
    .announce = announce,
    .announce_expiries = announce_expiries,
    .begin = files_begin,
    .put = files_put,
    .commit = files_commit,
    .stage = files_stage,
    .stage_commit = files_stage_commit,
    .staged = files_staged,
    .install = files_install,
    .unstage = files_unstage,
    .discard = discard,
    .need = files_need,
    .room = files_free_bytes,
    .compaction = &space_ops,
    .lose = lose,
    .view_open = files_view_open,
    .view_image = files_view_image,
    .view_pairs = files_view_pairs,
    .view_bytes = files_view_bytes,
    .view_scan = files_view_scan,
    .view_scan_expiries = files_view_scan_expiries,
    .lose_expiries = lose_expiries,
    .view_is_dear = files_view_is_dear,
    .view_starves = files_view_starves,
    .view_close = files_view_close,
};

struct smr_base files_init(struct files *self, struct files_disk disk, struct common *common,
                           const struct sorted_sizes *sizes)
{
    *self = (struct files){
        .disk = disk, .common = common, .sizes = *sizes, .crash_before = FILES_NO_CRASH};
    return (struct smr_base){
        .ops = &ops,
        .self = self,
        .traits = {.change_bytes_min = CHANGE_BYTES_MIN, .returns_reserve = true}};
}

enum wire_error files_open(struct files *self, struct span stored, uint64_t seed, uint64_t *file_id)
{
    const struct sorted_config config = {{&files_sorted_disk_ops, self}, self->sizes, seed};
    const enum wire_error error = sorted_open(&config, stored, &self->sorted, file_id);
    if (error != WIRE_OK)
        return error;
    sorted_set_expiry_of(self->sorted, self->expiry_of);
    if (stored.size > 0) {
        self->current = sorted_newest(self->sorted);
        self->is_state = self->stores_lists = true;
        files_measure(self);
    }
    return WIRE_OK;
}

enum wire_error files_become_state(struct files *self)
{
    assert(!self->is_state && self->current == NULL); /* invariant 1 */
    self->stores_lists = true;
    self->crash_before = CRASH_SORTED_BEFORE;
    const enum wire_error error = sorted_commit_again(self->sorted);
    self->crash_before = FILES_NO_CRASH;
    self->is_state = self->stores_lists = error == WIRE_OK;
    if (error == WIRE_OK)
        files_measure(self);
    return error;
}

void files_close(struct files *self)
{
    assert(atomic_load(&self->views) == 0); /* invariant 6 */
    sorted_close(&self->sorted, !self->is_state);
}

void files_set_expiry_of(struct files *self, uint64_t (*expiry_of)(struct span head))
{
    self->expiry_of = expiry_of;
    if (self->sorted != NULL)
        sorted_set_expiry_of(self->sorted, expiry_of);
}
