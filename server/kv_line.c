#include "server/kv_line.h"

#include <assert.h>
#include <stdlib.h>
#include "wire/hash.h"

enum { TEND_EVERY_MS = KV_LINE_RENEW_MS / 2, KEYS_MAX = 2 * WIRE_CHECK_KEYS_MAX };

void kv_claim_add(struct kv_claim *self, struct span key, bool changes)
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

bool kv_claims_collide(const struct kv_claim *a, const struct kv_claim *b)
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

void kv_line_init(struct kv_line *self)
{
    *self = (struct kv_line){0};
    TAILQ_INIT(&self->waiters);
}

void kv_line_clear(struct kv_line *self)
{
    for (struct kv_waiter *at = TAILQ_FIRST(&self->waiters), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, link);
        free(at);
    }
    kv_line_init(self);
}

struct kv_waiter *kv_line_find(const struct kv_line *self, uint64_t id)
{
    struct kv_waiter *waiter = TAILQ_FIRST(&self->waiters);
    while (waiter != NULL && waiter->claim.id != id)
        waiter = TAILQ_NEXT(waiter, link);
    return waiter;
}

static struct kv_waiter *append(struct kv_line *self)
{
    struct kv_waiter *waiter = wire_calloc(1, sizeof *waiter);
    TAILQ_INSERT_TAIL(&self->waiters, waiter, link);
    self->count++;
    return waiter;
}

void kv_line_join(struct kv_line *self, const struct kv_claim *claim, uint64_t now_ms)
{
    struct kv_waiter *waiter = kv_line_find(self, claim->id);
    if (waiter == NULL && self->count == WIRE_DEALS_LINE_MAX)
        return;
    if (waiter == NULL)
        waiter = append(self);
    waiter->claim = *claim;
    waiter->asked_ms = now_ms;
}

/* An empty line has no state, so that it needs no place in an image. */
static void drop(struct kv_line *self, struct kv_waiter *waiter)
{
    TAILQ_REMOVE(&self->waiters, waiter, link);
    free(waiter);
    if (--self->count == 0)
        self->tended_ms = 0;
}

bool kv_line_leave(struct kv_line *self, uint64_t id)
{
    struct kv_waiter *waiter = kv_line_find(self, id);
    if (waiter == NULL)
        return false;
    drop(self, waiter);
    return true;
}

bool kv_line_tend(struct kv_line *self, uint64_t now_ms)
{
    if (self->count == 0 || now_ms < self->tended_ms + TEND_EVERY_MS)
        return false;
    self->tended_ms = now_ms;
    for (struct kv_waiter *at = TAILQ_FIRST(&self->waiters), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, link);
        if (now_ms >= at->asked_ms + KV_LINE_LAPSE_MS)
            drop(self, at);
    }
    return true;
}

/* [tended, [id, asked, key...]...] */
void kv_line_encode(const struct kv_line *self, struct wire_writer *out)
{
    const struct kv_waiter *waiter;
    wire_write_array(out, 1 + (uint32_t)self->count);
    wire_write_uint(out, self->tended_ms);
    TAILQ_FOREACH(waiter, &self->waiters, link)
    {
        wire_write_array(out, 2 + (uint32_t)waiter->claim.count);
        wire_write_uint(out, waiter->claim.id);
        wire_write_uint(out, waiter->asked_ms);
        for (size_t i = 0; i < waiter->claim.count; i++)
            wire_write_uint(out, waiter->claim.keys[i]);
    }
}

static void decode_waiter(struct kv_waiter *waiter, struct wire_reader *in)
{
    uint32_t values = wire_read_array(in);
    in->bad = in->bad || values < 2 || values - 2 > KEYS_MAX;
    waiter->claim.id = wire_read_uint(in, UINT64_MAX);
    waiter->asked_ms = wire_read_uint(in, UINT64_MAX);
    while (!in->bad && waiter->claim.count < values - 2)
        waiter->claim.keys[waiter->claim.count++] = wire_read_uint(in, UINT64_MAX);
}

void kv_line_decode(struct kv_line *self, struct wire_reader *in)
{
    uint32_t values = wire_read_array(in);
    in->bad = in->bad || values < 1 || values - 1 > WIRE_DEALS_LINE_MAX;
    self->tended_ms = wire_read_uint(in, UINT64_MAX);
    while (!in->bad && self->count < values - 1)
        decode_waiter(append(self), in);
}
