#include "client/redis/engine/rules/outbox.h"

#include <assert.h>

#define KEPT_BYTES ((size_t)256 * 1024) /* capacity that an empty outbox keeps */

void outbox_free(struct outbox *self)
{
    wire_writer_free(&self->bytes);
}

/* Returns the bytes from *position to `end`, at most `size_max`, and moves *position behind them. */
static struct span take(const struct outbox *self, uint64_t *position, uint64_t end,
                        size_t size_max)
{
    assert(self->base <= *position && *position <= end && end <= outbox_end(self));
    size_t size = end - *position < size_max ? (size_t)(end - *position) : size_max;
    struct span bytes =
        span_of(size == 0 ? NULL : self->bytes.data + (*position - self->base), size);
    *position += size;
    return bytes;
}

struct span outbox_send(struct outbox *self, size_t size_max)
{
    return take(self, &self->sent, self->released, size_max);
}

bool outbox_acknowledge(struct outbox *self, uint64_t count)
{
    if (count > self->sent)
        return false;
    if (count > self->safe)
        self->safe = count;
    return true;
}

void outbox_trim(struct outbox *self)
{
    size_t unneeded = (size_t)((self->sent < self->safe ? self->sent : self->safe) - self->base);
    size_t left = unneeded;
    if (unneeded == 0)
        return;
    wire_writer_drop(&self->bytes, &left, KEPT_BYTES);
    self->base += unneeded - left;
}

void outbox_cut(struct outbox *self, bool has_changes)
{
    assert(self->cut == self->released);
    self->cut = outbox_end(self);
    self->is_recorded = has_changes && self->cut > self->released;
}

bool outbox_must_record(const struct outbox *self)
{
    return self->is_recorded && self->safe < self->cut;
}

struct engine_replies outbox_record(struct outbox *self, size_t size_max)
{
    struct engine_replies replies = {.link = self->link, .offset = self->safe};
    replies.bytes = take(self, &self->safe, self->cut, size_max);
    return replies;
}
