#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/redis/commands/execution_inside.h"

/* --- parts ------------------------------------------------------------------------------------ */

static size_t effects_of(const struct ask *ask)
{
    return (size_t)ask->gets + ask->has_effect;
}

static bool fits(const struct execution *self, const struct part *part, const struct pair *pair)
{
    bool is_alone = self->partitions == 0 || pair->ask.follows ||
                    (self->round == EXECUTION_READ && self->is_apart);
    return !is_alone && part->count < WIRE_SMALL_CHECK_KEYS_MAX &&
           part->effects + effects_of(&pair->ask) <= WIRE_SMALL_CHECK_KEYS_MAX &&
           part->bytes + pair->key.size + pair->ask.value.size <= (size_t)WIRE_VALUE_BYTES_MAX;
}

bool execution_spans(const struct execution *self, const struct execution_place *place)
{
    if (self->pair_count <= 1 || place->partitions <= 1)
        return self->pair_count > 1 && place->partitions == 0;
    uint32_t first = execution_place_owner(place, self->pairs[0].key);
    for (uint32_t i = 1; i < self->pair_count; i++)
        if (execution_place_owner(place, self->pairs[i].key) != first)
            return true;
    return false;
}

bool execution_fits_one_call(const struct execution *self)
{
    size_t effects = 0, bytes = 0;
    for (uint32_t i = 0; i < self->pair_count; i++) {
        const struct pair *pair = &self->pairs[i];
        effects += effects_of(&pair->ask);
        bytes +=
            (effects_of(&pair->ask) + pair->ask.has_guard) * pair->key.size + pair->ask.value.size;
    }
    size_t most = self->is_batch ? WIRE_SMALL_CHECK_KEYS_MAX : WIRE_CHECK_KEYS_MAX;
    return self->pair_count <= most && effects <= most && bytes <= (size_t)WIRE_CHECK_BYTES_MAX;
}

static struct part *new_part(struct execution *self, uint32_t first)
{
    assert(self->parts != NULL && self->part_count < self->pair_count);
    struct part *part = &self->parts[self->part_count++];
    *part = (struct part){.execution = self, .first = first, .last = first};
    return part;
}

void execution_split(struct execution *self, const struct execution_place *place, bool whole)
{
    /* By partition: the part that takes more, counted from 1. */
    uint32_t open[WIRE_PARTITION_COUNT_MAX];
    uint32_t partitions = whole || place->partitions == 0 ? 1 : place->partitions;
    execution_drop_parts(self);
    self->partitions = place->partitions;
    self->parts = self->pair_count <= 1 ? &self->one_part
                                        : wire_alloc(self->pair_count * sizeof *self->parts);
    memset(open, 0, partitions * sizeof *open);
    for (uint32_t i = 0; i < self->pair_count; i++) {
        struct pair *pair = &self->pairs[i];
        if (!pair->ask.has_guard && !pair->ask.follows && effects_of(&pair->ask) == 0)
            continue;
        uint32_t *at = &open[partitions == 1 ? 0 : execution_place_owner(place, pair->key)];
        struct part *part = *at == 0 ? NULL : &self->parts[*at - 1];
        bool is_past = self->is_stepwise && *at != self->part_count;
        if (part == NULL || (!whole && (is_past || !fits(self, part, pair)))) {
            part = new_part(self, i);
            *at = self->part_count;
        } else {
            self->pairs[part->last].next = i;
        }
        pair->next = NO_PAIR;
        part->last = i;
        part->count++;
        part->effects += effects_of(&pair->ask);
        part->bytes += pair->key.size + pair->ask.value.size;
    }
    if (whole && self->part_count > 0)
        self->parts[0].spans = execution_spans(self, place);
}

/* --- calls ------------------------------------------------------------------------------------ */

/* Calls that are older than CHECK, and cheaper. False: it takes a CHECK. */
static bool plain_op(const struct execution *self, const struct ask *ask, enum wire_kv_op *op)
{
    bool puts = ask->has_effect && ask->effect == WIRE_EFFECT_PUT && ask->life == WIRE_LIFE_EVER;
    bool removes = ask->has_effect && ask->effect == WIRE_EFFECT_DELETE && !ask->gets;
    bool reads = !ask->has_effect &&
                 self->round == EXECUTION_DIRECT; /* other rounds want the version, too */
    *op = reads ? WIRE_KV_GET : removes ? WIRE_KV_DELETE : ask->gets ? WIRE_KV_SWAP : WIRE_KV_PUT;
    return !ask->has_guard && (puts || removes || reads);
}

static void add_to_check(struct wire_check *check, const struct pair *pair)
{
    const struct ask *ask = &pair->ask;
    if (ask->has_guard)
        check->guards[check->guard_count++] =
            (struct wire_guard){.kind = ask->guard, .key = pair->key, .version = pair->version};
    if (ask->gets)
        check->effects[check->effect_count++] =
            (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = pair->key};
    if (ask->has_effect)
        check->effects[check->effect_count++] = (struct wire_effect){.kind = ask->effect,
                                                                     .key = pair->key,
                                                                     .value = ask->value,
                                                                     .amount = ask->amount,
                                                                     .life = ask->life};
}

/* Returns true if the part only reads values of one partition, and can share a call with others. */
static bool only_gets(const struct execution *self, const struct part *part)
{
    bool does = self->round == EXECUTION_DIRECT && !part->spans;
    for (uint32_t i = part->first; does && i != NO_PAIR; i = self->pairs[i].next)
        does = !self->pairs[i].ask.has_guard && !self->pairs[i].ask.has_effect;
    return does;
}

/* Returns NULL, or the error: a part that must not be split may be too large for a call. */
static const char *encode(const struct execution *self, const struct part *part,
                          const struct execution_place *place, struct client_call *call)
{
    struct wire_check check;
    check.guard_count = check.effect_count = 0;
    for (uint32_t i = part->first; i != NO_PAIR; i = self->pairs[i].next) {
        assert(check.guard_count < WIRE_CHECK_KEYS_MAX && check.effect_count < WIRE_CHECK_KEYS_MAX);
        add_to_check(&check, &self->pairs[i]);
    }
    if (wire_check_fault(&check) != NULL) /* each key, value and TTL was checked before */
        return "LIMIT nothing was changed: MULTI, MSETNX and scripts write at most 1 MiB of keys "
               "and values";
    wire_writer_clear(place->room);
    wire_check_encode(&check, place->room);
    call->op = wire_check_changes(&check) ? WIRE_KV_CHECK : WIRE_KV_LOOK;
    call->value = wire_writer_span(place->room);
    call->is_optional = !execution_is_once(self) && wire_check_needs(&check) != 0;
    return NULL;
}

wire_time execution_time_left(const struct execution *self, wire_time now)
{
    if (self->deadline == WIRE_NEVER)
        return 0;
    return self->deadline > now ? self->deadline - now : 1;
}

bool execution_next_call(struct execution *self, const struct execution_place *place,
                         struct client_call *call)
{
    execution_check_memory(self, place);
    bool goes_on = self->outcome == CLIENT_OK && self->fault == NULL;
    uint32_t at_once = self->is_stepwise ? 1 : EXECUTION_PARTS_MAX;
    if (self->begun == self->part_count || self->begun - self->ended >= at_once || !goes_on)
        return false;
    struct part *part = &self->parts[self->begun];
    *call = (struct client_call){
        .timeout = execution_time_left(self, place->now), .unordered = true, .context = part};
    if (self->round == EXECUTION_LIST) {
        walk_next_call(self->walk, call);
        self->begun++;
        return true;
    }
    const struct pair *pair = &self->pairs[part->first];
    call->key = pair->key;
    if (pair->ask.follows) {
        call->op = WIRE_KV_WATCH;
        call->value = pair->place;
    } else if (part->count == 1 && plain_op(self, &pair->ask, &call->op)) {
        call->value = pair->ask.value;
    } else if (only_gets(self, part)) {
        call->op = WIRE_KV_GET;
    } else {
        self->fault = encode(self, part, place, call);
    }
    self->begun += self->fault == NULL;
    return self->fault == NULL;
}

/* What the number was before it was added to. */
static struct span before_sum(struct execution *self, const struct wire_item *item, int64_t amount)
{
    int64_t sum = 0;
    char text[24];
    wire_number_parse(item->value, &sum);
    int size = snprintf(text, sizeof text, "%" PRId64, (int64_t)((uint64_t)sum - (uint64_t)amount));
    struct buf *made = buf_copy(span_of(text, (size_t)size));
    execution_keep(self, made);
    return buf_span(made);
}

static void take_effects(struct execution *self, const struct part *part, struct wire_reader *items)
{
    struct wire_item item = {0};
    for (uint32_t i = part->first; i != NO_PAIR; i = self->pairs[i].next) {
        struct pair *pair = &self->pairs[i];
        if (pair->ask.gets && wire_checked_next(items, &item)) {
            pair->value = item.value;
            pair->version = item.version;
            pair->life = item.life;
        }
        if (pair->ask.has_effect)
            wire_checked_next(items, &item);
        if (pair->ask.has_effect && pair->ask.effect == WIRE_EFFECT_ADD)
            pair->value = before_sum(self, &item, pair->ask.amount);
        pair->found = item.found;
    }
}

static void take_guards(struct execution *self, const struct part *part, struct wire_reader *items)
{
    struct wire_item item = {0};
    for (uint32_t i = part->first; i != NO_PAIR; i = self->pairs[i].next) {
        struct pair *pair = &self->pairs[i];
        if (!pair->ask.has_guard || !wire_checked_next(items, &item))
            continue;
        pair->found = item.found;
        pair->version = item.version;
        pair->life = item.life;
    }
}

static void take_checked(struct execution *self, const struct part *part,
                         const struct client_done *done)
{
    enum wire_check_outcome outcome;
    size_t which;
    struct wire_reader items = wire_checked_open(done->value, &outcome, &which);
    bool learns = self->round == EXECUTION_DIRECT || self->round == EXECUTION_READ;
    self->has_applied |= outcome == WIRE_CHECK_HELD && done->op == WIRE_KV_CHECK;
    self->is_apart |= outcome == WIRE_CHECK_TOO_LARGE;
    self->is_broken |= outcome != WIRE_CHECK_HELD && (outcome != WIRE_CHECK_NOT_HELD || !learns);
    if (!learns && outcome == WIRE_CHECK_NOT_HELD && which < self->pair_count)
        self->lost = &self->pairs[which]; /* WRITE has a guard for each pair, in their order */
    if (learns && outcome == WIRE_CHECK_HELD)
        take_effects(self, part, &items);
    else if (learns && outcome == WIRE_CHECK_NOT_HELD)
        take_guards(self, part, &items);
}

bool execution_take_values(const struct part *part, struct wire_reader *items)
{
    struct pair *pairs = part->execution->pairs;
    struct wire_item item;
    for (uint32_t i = part->first; i != NO_PAIR; i = pairs[i].next) {
        if (!wire_checked_next(items, &item))
            return false;
        pairs[i].found = item.found;
        pairs[i].value = item.value;
    }
    return true;
}

void execution_take(struct client_done *done)
{
    const struct part *part = done->context;
    struct execution *self = part->execution;
    self->ended++;
    /* Servers without watches keep no history: then WATCH goes by versions alone. */
    if (done->outcome > self->outcome && done->reason != CLIENT_REASON_NO_WATCH) {
        self->outcome = done->outcome;
        self->reason = done->reason;
        buf_unref(&self->denial);
        self->denial = buf_ref(done->result);
    }
    if (self->round == EXECUTION_LIST) {
        execution_take_page(self, done);
    } else if (done->outcome == CLIENT_OK && wire_kv_is_check(done->op)) {
        take_checked(self, part, done);
    } else if (done->outcome == CLIENT_OK && self->round == EXECUTION_HISTORY) {
        self->is_touched |= done->found;
        self->pairs[part->first].place = done->value;
    } else if (done->outcome == CLIENT_OK && part->count == 1) {
        struct pair *pair = &self->pairs[part->first];
        pair->found = done->found;
        pair->value = done->value;
        self->has_applied |= !wire_kv_is_read(done->op);
    }
    if (done->result != NULL)
        execution_keep(self, done->result);
    done->result = NULL;
}
