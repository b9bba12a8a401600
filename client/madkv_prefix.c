/* madkv_delete_prefix (madkv.h). Each key gets a delete of its own: that needs no transaction, and
 * works with every version of the service. */
#include "client/madkv_inside.h"

#include <stdio.h>

struct sweep {
    struct madkv *kv;      /* the caller's handle: scans, and gets the problem */
    struct madkv *deleter; /* a clone for the deletes, so the caller's handle keeps its results */
    uint64_t count;        /* keys that were deleted */
    enum madkv_outcome outcome; /* the worst so far */
};

static void note_failure(struct sweep *self, enum madkv_outcome outcome)
{
    if (self->outcome != MADKV_OK && outcome == MADKV_FAILED)
        return;
    self->outcome = outcome;
    self->kv->reason = self->deleter->reason;
    snprintf(self->kv->problem, sizeof self->kv->problem, "%s", self->deleter->problem);
}

/* Waits until at most so many deletes are in flight. */
static void wait_for(struct sweep *self, size_t in_flight)
{
    struct madkv_result result;
    while (self->outcome != MADKV_HUNG_UP && madkv_in_flight(self->deleter) > in_flight) {
        enum madkv_outcome outcome = madkv_wait(self->deleter, -1, &result);
        if (outcome != MADKV_OK || result.outcome != MADKV_OK)
            note_failure(self, outcome == MADKV_OK ? result.outcome : outcome);
        else
            self->count += result.found;
    }
}

/* Deletes the keys of the last scan, and moves the range behind them. */
static void delete_page(struct sweep *self, struct madkv_range *range)
{
    struct madkv_bytes key, value;
    while (self->outcome == MADKV_OK && madkv_next(self->kv, &key, &value)) {
        enum madkv_outcome outcome =
            madkv_start(self->deleter, MADKV_DELETE, key.data, key.size, NULL, 0, NULL);
        if (outcome != MADKV_OK)
            note_failure(self, outcome);
        wait_for(self, MADKV_CALLS_MAX - 1);
        range->after = key.data;
        range->after_size = key.size;
    }
    wait_for(self, 0);
}

enum madkv_outcome madkv_delete_prefix(struct madkv *kv, const void *prefix, size_t prefix_size,
                                       uint64_t *count)
{
    uint8_t kept[WIRE_KEY_BYTES_MAX]; /* the prefix may be in the result that a scan frees */
    struct madkv_range range = {
        .prefix = kept, .prefix_size = prefix_size, .keys_only = true, .one_page = true};
    struct sweep self = {.kv = kv};
    HANDLE_TELL(count, 0);
    if (!wire_kv_key_ok(span_of(prefix, prefix_size)))
        return handle_invalid(kv, "the prefix to delete is 1 to 511 bytes");
    memcpy(kept, prefix, prefix_size);
    self.outcome = madkv_clone(kv, NULL, &self.deleter);
    if (self.outcome != MADKV_OK) {
        handle_invalid(kv, HANDLE_NO_MEMORY ": nothing was changed");
        kv->reason = CLIENT_REASON_NO_MEMORY;
    }
    for (bool more = true; more && self.outcome == MADKV_OK; more = madkv_more(kv)) {
        self.outcome = madkv_scan_with(kv, &range);
        delete_page(&self, &range);
    }
    madkv_close(&self.deleter);
    HANDLE_TELL(count, self.count);
    return self.outcome == MADKV_FAILED && self.count > 0 ? MADKV_UNKNOWN : self.outcome;
}
