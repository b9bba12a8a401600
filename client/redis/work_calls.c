#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/redis/work_inside.h"

/* --- parts ------------------------------------------------------------------------------------ */

static size_t effects_of(const struct ask *ask)
{
    return (size_t)ask->gets + ask->has_effect;
}

static bool fits(const struct work *self, const struct part *part, const struct pair *pair)
{
    bool is_alone = self->partitions == 0 || (self->round == WORK_READ && self->is_apart);
    return !is_alone && part->count < WIRE_CHECK_KEYS_MAX &&
           part->effects + effects_of(&pair->ask) <= WIRE_CHECK_KEYS_MAX &&
           part->bytes + pair->key.size + pair->ask.value.size <= (size_t)WIRE_VALUE_BYTES_MAX;
}

static struct part *new_part(struct work *self, uint32_t first)
{
    assert(self->parts != NULL && self->part_count < self->pair_count);
    struct part *part = &self->parts[self->part_count++];
    *part = (struct part){.work = self, .first = first, .last = first};
    return part;
}

void work_split(struct work *self, const struct work_place *place, bool whole)
{
    /* By partition: the part that takes more, counted from 1. */
    uint32_t open[WIRE_PARTITION_COUNT_MAX];
    uint32_t partitions = whole || place->partitions == 0 ? 1 : place->partitions;
    work_drop_parts(self);
    self->partitions = place->partitions;
    self->parts = self->pair_count <= 1 ? &self->one_part
                                        : wire_alloc(self->pair_count * sizeof *self->parts);
    memset(open, 0, partitions * sizeof *open);
    for (uint32_t i = 0; i < self->pair_count; i++) {
        struct pair *pair = &self->pairs[i];
        if (!pair->ask.has_guard && effects_of(&pair->ask) == 0)
            continue;
        uint32_t *at = &open[partitions == 1 ? 0 : work_place_owner(place, pair->key)];
        struct part *part = *at == 0 ? NULL : &self->parts[*at - 1];
        if (part == NULL || (!whole && !fits(self, part, pair))) {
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
}

/* --- calls ------------------------------------------------------------------------------------ */

/* Calls that are older than CHECK, and cheaper. False: it takes a CHECK. */
static bool plain_op(const struct work *self, const struct ask *ask, enum wire_kv_op *op)
{
    bool puts = ask->has_effect && ask->effect == WIRE_EFFECT_PUT && ask->life == WIRE_LIFE_EVER;
    bool removes = ask->has_effect && ask->effect == WIRE_EFFECT_DELETE && !ask->gets;
    bool reads =
        !ask->has_effect && self->round == WORK_DIRECT; /* other rounds want the version, too */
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

/* NULL, or why there can be no such call: a part that was not split may be too large. */
static const char *encode(const struct work *self, const struct part *part,
                          const struct work_place *place, struct client_call *call)
{
    struct wire_check check;
    check.guard_count = check.effect_count = 0;
    for (uint32_t i = part->first; i != NO_PAIR; i = self->pairs[i].next) {
        assert(check.guard_count < WIRE_CHECK_KEYS_MAX && check.effect_count < WIRE_CHECK_KEYS_MAX);
        add_to_check(&check, &self->pairs[i]);
    }
    const char *fault = wire_check_fault(&check);
    wire_writer_clear(place->room);
    if (fault == NULL)
        wire_check_encode(&check, place->room);
    call->op = wire_check_changes(&check) ? WIRE_KV_CHECK : WIRE_KV_LOOK;
    call->value = wire_writer_span(place->room);
    return fault;
}

wire_time work_time_left(const struct work *self, wire_time now)
{
    if (self->deadline == WIRE_NEVER)
        return 0;
    return self->deadline > now ? self->deadline - now : 1;
}

bool work_next_call(struct work *self, const struct work_place *place, struct client_call *call)
{
    bool goes_on = self->outcome == CLIENT_OK && self->fault == NULL && !work_has_too_much(self);
    if (self->begun == self->part_count || self->begun - self->ended >= WORK_PARTS_MAX || !goes_on)
        return false;
    struct part *part = &self->parts[self->begun];
    *call = (struct client_call){
        .timeout = work_time_left(self, place->now), .unordered = true, .context = part};
    if (self->round == WORK_LIST) {
        walk_next_call(self->walk, call);
        self->begun++;
        return true;
    }
    const struct pair *pair = &self->pairs[part->first];
    call->key = pair->key;
    if (part->count == 1 && plain_op(self, &pair->ask, &call->op))
        call->value = pair->ask.value;
    else
        self->fault = encode(self, part, place, call);
    self->begun += self->fault == NULL;
    return self->fault == NULL;
}

/* What the number was before it was added to. */
static struct span before_sum(struct work *self, const struct wire_item *item, int64_t amount)
{
    int64_t sum = 0;
    char text[24];
    wire_number_parse(item->value, &sum);
    int size = snprintf(text, sizeof text, "%" PRId64, (int64_t)((uint64_t)sum - (uint64_t)amount));
    struct buf *made = buf_copy(span_of(text, (size_t)size));
    work_keep(self, made);
    return buf_span(made);
}

static void take_effects(struct work *self, const struct part *part, struct wire_reader *items)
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

static void take_guards(struct work *self, const struct part *part, struct wire_reader *items)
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

static void take_checked(struct work *self, const struct part *part, const struct client_done *done)
{
    enum wire_check_outcome outcome;
    size_t which;
    struct wire_reader items = wire_checked_open(done->value, &outcome, &which);
    bool learns = self->round == WORK_DIRECT || self->round == WORK_READ;
    self->has_applied |= outcome == WIRE_CHECK_HELD && done->op == WIRE_KV_CHECK;
    self->is_apart |= outcome == WIRE_CHECK_TOO_LARGE;
    self->is_broken |= outcome != WIRE_CHECK_HELD && (outcome != WIRE_CHECK_NOT_HELD || !learns);
    if (learns && outcome == WIRE_CHECK_HELD)
        take_effects(self, part, &items);
    else if (learns && outcome == WIRE_CHECK_NOT_HELD)
        take_guards(self, part, &items);
}

void work_take(struct client_done *done)
{
    const struct part *part = done->context;
    struct work *self = part->work;
    self->ended++;
    if (done->outcome > self->outcome) {
        self->outcome = done->outcome;
        self->reason = done->reason;
    }
    if (self->round == WORK_LIST) {
        work_take_page(self, done);
    } else if (done->outcome == CLIENT_OK && wire_kv_is_check(done->op)) {
        take_checked(self, part, done);
    } else if (done->outcome == CLIENT_OK) {
        struct pair *pair = &self->pairs[part->first];
        pair->found = done->found;
        pair->value = done->value;
        self->has_applied |= !wire_kv_is_read(done->op);
    }
    if (done->result != NULL)
        work_keep(self, done->result);
    done->result = NULL;
}
