#include "client/redis/engine/rules/calls.h"

#include <assert.h>

void calls_free(struct calls *self)
{
    wire_writer_free(&self->body);
}

static struct span add_key(struct calls *self, enum engine_pair kind, uint64_t number)
{
    struct engine_key *key = &self->names[self->check.guard_count + self->check.effect_count];
    *key = engine_key(self->keys, kind, number);
    return span_of(key->bytes, key->size);
}

void calls_require(struct calls *self, enum engine_pair kind, uint64_t number, struct span value)
{
    assert(self->check.guard_count < WIRE_SMALL_CHECK_KEYS_MAX);
    struct span key = add_key(self, kind, number);
    self->check.guards[self->check.guard_count++] = (struct wire_guard){
        .kind = value.size == 0 ? WIRE_GUARD_ABSENT : WIRE_GUARD_VALUE, .key = key, .value = value};
}

static struct wire_effect *add_effect(struct calls *self, enum wire_effect_kind what,
                                      enum engine_pair kind, uint64_t number)
{
    assert(self->check.effect_count < WIRE_SMALL_CHECK_KEYS_MAX);
    struct span key = add_key(self, kind, number);
    struct wire_effect *effect = &self->check.effects[self->check.effect_count++];
    *effect = (struct wire_effect){.kind = what, .key = key};
    return effect;
}

void calls_get(struct calls *self, enum engine_pair kind, uint64_t number)
{
    add_effect(self, WIRE_EFFECT_GET, kind, number);
}

struct wire_effect *calls_put(struct calls *self, enum engine_pair kind, uint64_t number,
                              struct span value)
{
    assert(value.size > 0);
    struct wire_effect *effect = add_effect(self, WIRE_EFFECT_PUT, kind, number);
    effect->value = value;
    return effect;
}

void calls_renew(struct calls *self, enum engine_pair kind, uint64_t ttl_ms)
{
    add_effect(self, WIRE_EFFECT_LIVE, kind, 0)->life = ttl_ms;
}

void calls_delete(struct calls *self, enum engine_pair kind, uint64_t number)
{
    add_effect(self, WIRE_EFFECT_DELETE, kind, number);
}

/* Guards order the calls, so none needs to wait for another in the client. */
uint64_t calls_send(struct calls *self, wire_time timeout)
{
    assert(wire_check_fault(&self->check) == NULL);
    wire_writer_clear(&self->body);
    wire_check_encode(&self->check, &self->body);
    struct client_call call = {.op =
                                   wire_check_changes(&self->check) ? WIRE_KV_CHECK : WIRE_KV_LOOK,
                               .value = wire_writer_span(&self->body),
                               .timeout = timeout,
                               .unordered = true};
    wire_check_key(&self->check, 0, &call.key);
    self->check.guard_count = self->check.effect_count = 0;
    return self->submit(self->store, &call);
}

uint64_t calls_search(struct calls *self, enum engine_pair first, enum engine_pair last)
{
    const struct engine_key from = engine_key_prefix(self->keys, first);
    struct engine_key to = engine_key_prefix(self->keys, last);
    to.bytes[to.size++] = UINT8_MAX;
    const struct client_call call = {.op = WIRE_KV_SCAN,
                                     .key = span_of(from.bytes, from.size),
                                     .value = span_of(to.bytes, to.size),
                                     .keys_only = true,
                                     .limit = 1};
    return self->submit(self->store, &call);
}

struct calls_answer calls_open(const struct client_done *done)
{
    struct calls_answer answer = {.outcome = CALLS_UNKNOWN};
    enum wire_check_outcome outcome;
    struct wire_item item;
    if (done->outcome != CLIENT_OK)
        return answer;
    answer.items = wire_checked_open(done->value, &outcome, &answer.which);
    struct wire_reader rest = answer.items;
    while (wire_checked_next(&rest, &item))
        continue;
    if (rest.bad)
        return answer;
    answer.outcome = outcome == WIRE_CHECK_HELD        ? CALLS_HELD
                     : outcome == WIRE_CHECK_NOT_HELD  ? CALLS_NOT_HELD
                     : outcome == WIRE_CHECK_TOO_LARGE ? CALLS_TOO_LARGE
                                                       : CALLS_UNKNOWN;
    return answer;
}

struct span calls_next(struct calls_answer *answer)
{
    struct wire_item item;
    bool has_value = wire_checked_next(&answer->items, &item) && item.has_value;
    return has_value ? item.value : span_of(NULL, 0);
}

static size_t count_batch(const struct calls_fetch *fetch)
{
    size_t batch = fetch->batch == 0 ? WIRE_SMALL_CHECK_KEYS_MAX : fetch->batch;
    return fetch->end - fetch->next < batch ? (size_t)(fetch->end - fetch->next) : batch;
}

void calls_fetch_more(struct calls *self, const struct calls_fetch *fetch)
{
    assert(fetch->next < fetch->end);
    for (size_t i = 0; i < count_batch(fetch); i++)
        calls_get(self, fetch->kind, fetch->next + i);
}

size_t calls_fetch_take(struct calls_fetch *fetch, const struct calls_answer *answer)
{
    size_t count = count_batch(fetch);
    if (answer->outcome == CALLS_TOO_LARGE)
        fetch->batch = answer->which > 0 && answer->which < count ? answer->which : 1;
    if (answer->outcome != CALLS_HELD)
        return 0;
    if ((size_t)(answer->items.end - answer->items.at) < ENGINE_CHUNK_BYTES)
        fetch->batch =
            2 * count < WIRE_SMALL_CHECK_KEYS_MAX ? 2 * count : WIRE_SMALL_CHECK_KEYS_MAX;
    return count;
}
