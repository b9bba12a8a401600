#include "server/store/kv_lock_queue.h"

#include <assert.h>
#include <stdlib.h>
#include "wire/base/hash.h"

enum { TEND_EVERY_MS = KV_LOCK_QUEUE_RENEW_MS / 2 };

static void widen(struct kv_interval *self, struct kv_interval by)
{
    if (self->from.size == 0 || span_compare(by.from, self->from) < 0)
        self->from = by.from;
    if (span_compare(by.to, self->to) > 0)
        self->to = by.to;
}

static bool overlap(struct kv_interval a, struct kv_interval b)
{
    return a.from.size > 0 && b.from.size > 0 && span_compare(a.from, b.to) <= 0 &&
           span_compare(b.from, a.to) <= 0;
}

static bool ranges_collide(const struct kv_lock_intervals *a, const struct kv_lock_intervals *b)
{
    return overlap(a->ranges[0], b->all[1]) || overlap(a->ranges[1], b->all[0]) ||
           overlap(a->ranges[1], b->all[1]);
}

void kv_lock_request_add_range(struct kv_lock_request *self, struct kv_interval range, bool changes)
{
    widen(&self->intervals.ranges[changes], range);
    widen(&self->intervals.all[changes], range);
}

void kv_lock_request_add(struct kv_lock_request *self, struct span key, bool changes)
{
    uint64_t hash = wire_hash(key) << 1;
    size_t at = 0;
    if (self->count == KV_LOCK_QUEUE_KEYS_MAX) {
        kv_lock_request_add_range(self, (struct kv_interval){key, key}, changes);
        return;
    }
    widen(&self->intervals.all[changes], (struct kv_interval){key, key});
    while (at < self->count && self->keys[at] < hash)
        at++;
    if (at == self->count || self->keys[at] >> 1 != hash >> 1) {
        memmove(self->keys + at + 1, self->keys + at, (self->count++ - at) * sizeof hash);
        self->keys[at] = hash;
    }
    self->keys[at] |= changes;
}

bool kv_lock_requests_collide(const struct kv_lock_request *a, const struct kv_lock_request *b)
{
    size_t i = 0, k = 0;
    if (a->count == 0 || b->count == 0) /* it was withdrawn */
        return false;
    if (ranges_collide(&a->intervals, &b->intervals) ||
        ranges_collide(&b->intervals, &a->intervals))
        return true;
    while (i < a->count && k < b->count) {
        uint64_t one = a->keys[i], other = b->keys[k];
        if (one >> 1 == other >> 1 && ((one | other) & 1) != 0)
            return true;
        i += one <= other;
        k += other <= one;
    }
    return false;
}

bool kv_lock_request_covers(const struct kv_lock_request *a, const struct kv_lock_request *b)
{
    size_t found = 0;
    for (size_t i = 0; i < a->count && found < b->count; i++)
        found += a->keys[i] == b->keys[found] || a->keys[i] == (b->keys[found] | 1);
    return found == b->count;
}

void kv_lock_queue_init(struct kv_lock_queue *self)
{
    *self = (struct kv_lock_queue){0};
    TAILQ_INIT(&self->waiters);
}

void kv_lock_queue_clear(struct kv_lock_queue *self)
{
    for (struct kv_waiter *at = TAILQ_FIRST(&self->waiters), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, link);
        buf_unref(&at->intervals);
        free(at);
    }
    kv_lock_queue_init(self);
}

struct kv_waiter *kv_lock_queue_find(const struct kv_lock_queue *self, uint64_t id)
{
    struct kv_waiter *waiter = TAILQ_FIRST(&self->waiters);
    while (waiter != NULL && waiter->request.id != id)
        waiter = TAILQ_NEXT(waiter, link);
    return waiter;
}

static struct kv_waiter *append(struct kv_lock_queue *self)
{
    struct kv_waiter *waiter = wire_calloc(1, sizeof *waiter);
    TAILQ_INSERT_TAIL(&self->waiters, waiter, link);
    self->count++;
    return waiter;
}

enum { INTERVALS = 4 };

static struct kv_interval *interval_at(struct kv_waiter *waiter, size_t index)
{
    struct kv_lock_intervals *all = &waiter->request.intervals;
    return index < 2 ? &all->ranges[index] : &all->all[index - 2];
}

/* Keeps a copy of the encoded intervals. Returns false if they are malformed. */
static bool take_intervals(struct kv_waiter *waiter, struct span bytes)
{
    waiter->intervals = buf_copy(bytes);
    struct wire_reader in = wire_reader_of(buf_span(waiter->intervals));
    for (size_t i = 0; i < INTERVALS; i++) {
        interval_at(waiter, i)->from = wire_read_bin(&in, WIRE_KEY_BYTES_MAX);
        interval_at(waiter, i)->to = wire_read_bin(&in, WIRE_KEY_BYTES_MAX);
    }
    return wire_read_end(&in) == WIRE_OK;
}

/* The request points into its command, which the entry outlives. */
static void copy_intervals(struct kv_waiter *waiter)
{
    const struct kv_interval *all = waiter->request.intervals.all;
    struct wire_writer bytes = {0};
    buf_unref(&waiter->intervals);
    if (all[0].from.size == 0 && all[1].from.size == 0)
        return;
    for (size_t i = 0; i < INTERVALS; i++) {
        wire_write_bin(&bytes, interval_at(waiter, i)->from);
        wire_write_bin(&bytes, interval_at(waiter, i)->to);
    }
    take_intervals(waiter, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
}

void kv_lock_queue_join(struct kv_lock_queue *self, const struct kv_lock_request *request,
                        uint64_t now_ms)
{
    struct kv_waiter *waiter = kv_lock_queue_find(self, request->id);
    if (waiter == NULL && self->count == WIRE_DEALS_LINE_MAX)
        return;
    if (waiter == NULL)
        waiter = append(self);
    waiter->request = *request;
    copy_intervals(waiter);
    waiter->asked_ms = now_ms;
}

/* Resets tended_ms with the last entry, so that an image can leave out an empty queue. */
static void drop(struct kv_lock_queue *self, struct kv_waiter *waiter)
{
    TAILQ_REMOVE(&self->waiters, waiter, link);
    buf_unref(&waiter->intervals);
    free(waiter);
    if (--self->count == 0)
        self->tended_ms = 0;
}

bool kv_lock_queue_leave(struct kv_lock_queue *self, uint64_t id)
{
    struct kv_waiter *waiter = kv_lock_queue_find(self, id);
    if (waiter == NULL)
        return false;
    drop(self, waiter);
    return true;
}

bool kv_lock_queue_tend(struct kv_lock_queue *self, uint64_t now_ms)
{
    if (self->count == 0 || now_ms < self->tended_ms + TEND_EVERY_MS)
        return false;
    self->tended_ms = now_ms;
    for (struct kv_waiter *at = TAILQ_FIRST(&self->waiters), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, link);
        if (now_ms >= at->asked_ms + KV_LOCK_QUEUE_LAPSE_MS)
            drop(self, at);
    }
    return true;
}

/* [tended, [id, asked, key...]...]; an entry with intervals begins [nil, intervals, id */
void kv_lock_queue_encode(const struct kv_lock_queue *self, struct wire_writer *out)
{
    const struct kv_waiter *waiter;
    wire_write_array(out, 1 + (uint32_t)self->count);
    wire_write_uint(out, self->tended_ms);
    TAILQ_FOREACH(waiter, &self->waiters, link)
    {
        wire_write_array(out,
                         (waiter->intervals != NULL ? 4 : 2) + (uint32_t)waiter->request.count);
        if (waiter->intervals != NULL) {
            wire_write_nil(out);
            wire_write_bin(out, buf_span(waiter->intervals));
        }
        wire_write_uint(out, waiter->request.id);
        wire_write_uint(out, waiter->asked_ms);
        for (size_t i = 0; i < waiter->request.count; i++)
            wire_write_uint(out, waiter->request.keys[i]);
    }
}

static void decode_waiter(struct kv_waiter *waiter, struct wire_reader *in)
{
    uint32_t values = wire_read_array(in);
    if (values >= 4 && wire_read_nil(in)) {
        values -= 2;
        if (!take_intervals(waiter, wire_read_bin(in, (size_t)WIRE_VALUE_BYTES_MAX)))
            in->bad = true;
    }
    in->bad = in->bad || values < 2 || values - 2 > KV_LOCK_QUEUE_KEYS_MAX;
    waiter->request.id = wire_read_uint(in, UINT64_MAX);
    waiter->asked_ms = wire_read_uint(in, UINT64_MAX);
    while (!in->bad && waiter->request.count < values - 2)
        waiter->request.keys[waiter->request.count++] = wire_read_uint(in, UINT64_MAX);
}

void kv_lock_queue_decode(struct kv_lock_queue *self, struct wire_reader *in)
{
    uint32_t values = wire_read_array(in);
    in->bad = in->bad || values < 1 || values - 1 > WIRE_DEALS_LINE_MAX;
    self->tended_ms = wire_read_uint(in, UINT64_MAX);
    while (!in->bad && self->count < values - 1)
        decode_waiter(append(self), in);
}
