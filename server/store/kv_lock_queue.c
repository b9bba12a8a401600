#include "server/store/kv_lock_queue.h"

#include <assert.h>
#include <stdlib.h>
#include "wire/base/hash.h"

enum { TEND_EVERY_MS = KV_LOCK_QUEUE_RENEW_MS / 2, KEYS_MAX = 2 * WIRE_CHECK_KEYS_MAX };

void kv_lock_request_add(struct kv_lock_request *self, struct span key, bool changes)
{
    uint64_t hash = wire_hash(key) << 1;
    size_t at = 0;
    while (at < self->count && self->keys[at] < hash)
        at++;
    if (at == self->count || self->keys[at] >> 1 != hash >> 1) {
        assert(self->count < KEYS_MAX);
        memmove(self->keys + at + 1, self->keys + at, (self->count++ - at) * sizeof hash);
        self->keys[at] = hash;
    }
    self->keys[at] |= changes;
}

bool kv_lock_requests_collide(const struct kv_lock_request *a, const struct kv_lock_request *b)
{
    size_t i = 0, k = 0;
    while (i < a->count && k < b->count) {
        uint64_t one = a->keys[i], other = b->keys[k];
        if (one >> 1 == other >> 1 && ((one | other) & 1) != 0)
            return true;
        i += one <= other;
        k += other <= one;
    }
    return false;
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

void kv_lock_queue_join(struct kv_lock_queue *self, const struct kv_lock_request *request,
                        uint64_t now_ms)
{
    struct kv_waiter *waiter = kv_lock_queue_find(self, request->id);
    if (waiter == NULL && self->count == WIRE_DEALS_LINE_MAX)
        return;
    if (waiter == NULL)
        waiter = append(self);
    waiter->request = *request;
    waiter->asked_ms = now_ms;
}

/* Resets tended_ms with the last entry, so that an image can leave out an empty queue. */
static void drop(struct kv_lock_queue *self, struct kv_waiter *waiter)
{
    TAILQ_REMOVE(&self->waiters, waiter, link);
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

/* [tended, [id, asked, key...]...] */
void kv_lock_queue_encode(const struct kv_lock_queue *self, struct wire_writer *out)
{
    const struct kv_waiter *waiter;
    wire_write_array(out, 1 + (uint32_t)self->count);
    wire_write_uint(out, self->tended_ms);
    TAILQ_FOREACH(waiter, &self->waiters, link)
    {
        wire_write_array(out, 2 + (uint32_t)waiter->request.count);
        wire_write_uint(out, waiter->request.id);
        wire_write_uint(out, waiter->asked_ms);
        for (size_t i = 0; i < waiter->request.count; i++)
            wire_write_uint(out, waiter->request.keys[i]);
    }
}

static void decode_waiter(struct kv_waiter *waiter, struct wire_reader *in)
{
    uint32_t values = wire_read_array(in);
    in->bad = in->bad || values < 2 || values - 2 > KEYS_MAX;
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
