#include "client/redis/engine/rules/outbox.h"

#include <assert.h>

#define KEPT_BYTES ((size_t)256 * 1024)         /* capacity that an empty outbox keeps */
#define COMPACT_BYTES ((size_t)2 * 1024 * 1024) /* outbox_compact frees no fewer */

struct range {
    uint64_t begin, end;
};

void outbox_free(struct outbox *self)
{
    wire_writer_free(&self->bytes);
    wire_writer_free(&self->needed.list);
    wire_writer_free(&self->due.list);
}

/* --- ranges ----------------------------------------------------------------------------------- */

/* Returns NULL if there is none. */
static struct range *first_of(const struct outbox_ranges *ranges)
{
    return ranges->done == ranges->list.size ? NULL : (void *)(ranges->list.data + ranges->done);
}

static void add_range(struct outbox_ranges *ranges, struct range range)
{
    struct wire_writer *list = &ranges->list;
    struct range *last =
        first_of(ranges) == NULL ? NULL : (void *)(list->data + list->size - sizeof range);
    if (last != NULL && last->end == range.begin)
        last->end = range.end;
    else
        wire_write_raw(list, span_of(&range, sizeof range));
}

static void move_ranges(struct outbox_ranges *from, struct outbox_ranges *to)
{
    for (; first_of(from) != NULL; from->done += sizeof(struct range))
        add_range(to, *first_of(from));
    from->done = from->list.size = 0;
}

/* Afterwards the first range begins at `position` or later. */
static void drop_before(struct outbox_ranges *ranges, uint64_t position)
{
    struct range *first;
    while ((first = first_of(ranges)) != NULL && first->end <= position)
        ranges->done += sizeof *first;
    if (first != NULL && first->begin < position)
        first->begin = position;
    if (ranges->done > 0)
        wire_writer_drop(&ranges->list, &ranges->done, KEPT_BYTES);
}

void outbox_spare(const struct outbox *self, uint64_t begin, struct outbox_ranges *spared)
{
    drop_before(spared, self->acknowledged);
    add_range(spared, (struct range){begin, outbox_end(self)});
}

void outbox_need(struct outbox *self, uint64_t begin, struct outbox_ranges *spared)
{
    outbox_spare(self, begin, spared);
    move_ranges(spared, &self->needed);
}

/* --- bytes ------------------------------------------------------------------------------------ */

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
    if (count > self->acknowledged)
        self->acknowledged = count;
    drop_before(&self->needed, self->acknowledged);
    drop_before(&self->due, self->acknowledged);
    return true;
}

void outbox_compact(struct wire_writer *bytes, size_t *begin)
{
    const size_t left = bytes->size - *begin;
    if (*begin < COMPACT_BYTES || *begin < left / 4 || left == 0)
        return;
    memmove(bytes->data, bytes->data + *begin, left);
    *bytes = (struct wire_writer){
        .data = wire_realloc(bytes->data, left), .size = left, .capacity = left};
    *begin = 0;
}

void outbox_trim(struct outbox *self)
{
    size_t unneeded = (size_t)(self->acknowledged - self->base);
    size_t left = unneeded;
    if (unneeded == 0)
        return;
    outbox_compact(&self->bytes, &left);
    wire_writer_drop(&self->bytes, &left, KEPT_BYTES);
    self->base += unneeded - left;
}

void outbox_cut(struct outbox *self, bool has_changes)
{
    assert(self->cut == self->released && !outbox_must_record(self));
    self->cut = outbox_end(self);
    if (has_changes && self->cut > self->released)
        move_ranges(&self->needed, &self->due);
    drop_before(&self->due, self->acknowledged);
}

bool outbox_must_record(const struct outbox *self)
{
    return first_of(&self->due) != NULL;
}

struct engine_replies outbox_record(struct outbox *self, size_t size_max)
{
    struct range *range = first_of(&self->due);
    struct engine_replies replies = {.link = self->link, .offset = range->begin};
    replies.bytes = take(self, &range->begin, range->end, size_max);
    if (range->begin == range->end)
        self->due.done += sizeof *range;
    drop_before(&self->due, self->acknowledged);
    return replies;
}
