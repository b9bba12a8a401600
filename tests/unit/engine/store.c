#include "tests/unit/engine/store.h"

#include <assert.h>

#include "server/machine/kv_frees.h"

static struct span span_of_key(const struct engine_key *key)
{
    return span_of(key->bytes, key->size);
}

static struct stored *find(struct store *self, struct span key)
{
    for (size_t i = 0; i < self->count; i++)
        if (span_equal(span_of_key(&self->pairs[i].key), key))
            return &self->pairs[i];
    return NULL;
}

static void remove_pair(struct store *self, struct stored *pair)
{
    if (pair == NULL)
        return;
    buf_unref(&pair->value);
    *pair = self->pairs[--self->count];
}

void store_free(struct store *self)
{
    while (self->count > 0)
        remove_pair(self, self->pairs);
}

void store_copy(struct store *self, const struct store *other)
{
    store_free(self);
    for (; self->count < other->count; self->count++) {
        self->pairs[self->count] = other->pairs[self->count];
        buf_ref(self->pairs[self->count].value);
    }
}

void store_expire(struct store *self, wire_time now)
{
    for (size_t i = self->count; i-- > 0;)
        if (self->pairs[i].ends_at <= now)
            remove_pair(self, &self->pairs[i]);
}

struct span store_get(struct store *self, struct engine_key key)
{
    const struct stored *pair = find(self, span_of_key(&key));
    return pair == NULL ? span_of(NULL, 0) : buf_span(pair->value);
}

void store_delete(struct store *self, struct engine_key key)
{
    remove_pair(self, find(self, span_of_key(&key)));
}

size_t store_count(const struct store *self, struct engine_key prefix)
{
    size_t count = 0;
    for (size_t i = 0; i < self->count; i++)
        count += memcmp(self->pairs[i].key.bytes, prefix.bytes, prefix.size) == 0;
    return count;
}

static struct wire_item item_of(struct store *self, struct span key)
{
    const struct stored *pair = find(self, key);
    if (pair == NULL)
        return (struct wire_item){0};
    return (struct wire_item){.found = true, .has_value = true, .value = buf_span(pair->value)};
}

static void change(struct store *self, wire_time now, const struct wire_effect *effect)
{
    struct stored *pair = find(self, effect->key);
    if (effect->kind == WIRE_EFFECT_DELETE) {
        remove_pair(self, pair);
        return;
    }
    if (effect->kind == WIRE_EFFECT_PUT) {
        remove_pair(self, pair);
        assert(self->count < STORE_PAIRS_MAX);
        pair = &self->pairs[self->count++];
        *pair = (struct stored){.key.size = effect->key.size, .value = buf_copy(effect->value)};
        memcpy(pair->key.bytes, effect->key.data, effect->key.size);
    }
    if (pair != NULL)
        pair->ends_at =
            effect->life == WIRE_LIFE_EVER ? WIRE_NEVER : now + (wire_time)effect->life * WIRE_MS;
}

static void check(struct store *self, wire_time now, struct span body, struct wire_writer *out)
{
    static struct wire_check call;
    enum wire_error error = wire_check_decode(body, &call);
    assert(error == WIRE_OK);
    for (size_t i = 0; i < call.guard_count; i++) {
        const struct wire_item item = item_of(self, call.guards[i].key);
        if (!wire_guard_holds(&call.guards[i], &item)) {
            wire_checked_begin(out, WIRE_CHECK_NOT_HELD, i, call.guard_count);
            for (size_t k = 0; k < call.guard_count; k++)
                wire_checked_add(out, &(struct wire_item){0});
            return;
        }
    }
    wire_checked_begin(out, WIRE_CHECK_HELD, 0, call.effect_count);
    for (size_t i = 0; i < call.effect_count; i++) {
        struct wire_item item = {0};
        if (call.effects[i].kind == WIRE_EFFECT_GET)
            item = item_of(self, call.effects[i].key);
        else
            change(self, now, &call.effects[i]);
        wire_checked_add(out, &item);
        if (out->size > (size_t)WIRE_VALUE_BYTES_MAX) {
            wire_writer_clear(out);
            wire_checked_begin(out, WIRE_CHECK_TOO_LARGE, i, 0);
            return;
        }
    }
}

bool store_needs_room(const struct client_call *call)
{
    static struct wire_check decoded;
    return call->op == WIRE_KV_CHECK && wire_check_decode(call->value, &decoded) == WIRE_OK &&
           !kv_frees_room(&(struct wire_kv_call){.op = call->op}, &decoded);
}

struct buf *store_apply(struct store *self, wire_time now, const struct client_call *call)
{
    struct wire_writer out = {0};
    if (call->op != WIRE_KV_SCAN)
        check(self, now, call->value, &out);
    for (size_t i = 0; call->op == WIRE_KV_SCAN && i < self->count && out.size == 0; i++) {
        const struct span key = span_of_key(&self->pairs[i].key);
        if (span_compare(call->key, key) > 0 || span_compare(key, call->value) > 0)
            continue;
        wire_write_bin(&out, key);
        wire_write_bin(&out, span_text(""));
    }
    struct buf *answer = wire_writer_take(&out);
    wire_writer_free(&out);
    return answer;
}
