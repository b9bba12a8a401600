#include "server/coordinator/parts.h"

#include <assert.h>
#include "wire/kv/kv.h"

/* Bytes of a DECIDE beside its items and part. */
#define HEAD_BYTES 1024
/* Bytes of an item beside its value. */
#define ITEM_BYTES 32

static_assert(HEAD_BYTES + 2 * WIRE_CHECK_KEYS_MAX * ITEM_BYTES + WIRE_VALUE_BYTES_MAX <=
                  WIRE_COMMAND_BYTES_MAX,
              "a DECIDE without a part holds all items and one value");

/* index: as in wire_check_key. */
static uint32_t owner_at(const struct parts *self, size_t index)
{
    size_t guards = self->check.guard_count;
    return index < guards ? self->guard_owners[index] : self->effect_owners[index - guards];
}

void parts_init(struct parts *self, struct buf *body)
{
    struct wire_kv_call call;
    *self = (struct parts){.body = buf_ref(body)};
    enum wire_error error = wire_kv_call_decode_with(buf_span(body), &call, &self->check);
    assert(error == WIRE_OK && wire_kv_is_check(call.op)); /* the API has judged it */
    (void)error;
}

void parts_divide(struct parts *self, const struct wire_table *table, bool tags)
{
    const struct wire_check *check = &self->check;
    for (size_t i = 0; i < check->guard_count; i++)
        self->guard_owners[i] = (uint8_t)wire_table_partition(table, check->guards[i].key, tags);
    for (size_t i = 0; i < check->effect_count; i++)
        self->effect_owners[i] = (uint8_t)wire_table_partition(table, check->effects[i].key, tags);
    self->all = (struct wire_partitions){0};
    for (size_t i = 0; i < check->guard_count + check->effect_count; i++)
        wire_partitions_add(&self->all, owner_at(self, i));
}

void parts_free(struct parts *self)
{
    buf_unref(&self->body);
}

/* --- splitting -------------------------------------------------------------------------------- */

void parts_write(const struct parts *self, uint32_t partition, struct wire_writer *out)
{
    struct wire_check part;
    part.guard_count = part.effect_count = 0;
    for (size_t i = 0; i < self->check.guard_count; i++)
        if (self->guard_owners[i] == partition)
            part.guards[part.guard_count++] = self->check.guards[i];
    for (size_t i = 0; i < self->check.effect_count; i++)
        if (self->effect_owners[i] == partition)
            part.effects[part.effect_count++] = self->check.effects[i];
    wire_check_encode(&part, out);
}

bool parts_write_look(const struct parts *self, uint32_t partition, struct wire_writer *out)
{
    struct wire_check look;
    struct span key;
    look.guard_count = look.effect_count = 0;
    for (size_t i = 0; wire_check_key(&self->check, i, &key); i++) {
        if (owner_at(self, i) != partition)
            continue;
        if (look.effect_count == WIRE_CHECK_KEYS_MAX)
            return false;
        look.effects[look.effect_count++] =
            (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = key};
    }
    wire_check_encode(&look, out);
    return true;
}

/* --- merging ---------------------------------------------------------------------------------- */

static struct parts_answer *answer_of(struct parts_answer *answers, size_t count,
                                      uint32_t partition)
{
    for (size_t i = 0; i < count; i++)
        if (answers[i].partition == partition)
            return &answers[i];
    return NULL;
}

static bool is_of_guard(enum wire_check_outcome outcome)
{
    return outcome == WIRE_CHECK_NOT_HELD;
}

/* Returns the client's index of the guard or effect that an answer blames. */
static size_t place_of(const struct parts *self, const struct parts_answer *answer)
{
    const struct wire_check *check = &self->check;
    size_t count = is_of_guard(answer->outcome) ? check->guard_count : check->effect_count;
    const uint8_t *owners = is_of_guard(answer->outcome) ? self->guard_owners : self->effect_owners;
    size_t left = answer->which;
    for (size_t i = 0; i < count; i++)
        if (owners[i] == answer->partition && left-- == 0)
            return i;
    return 0; /* the answer is malformed */
}

/* Finds the outcome of the whole call. A failed effect takes precedence over a failed guard: its
 * participant sends no items, and NOT_HELD needs an item for every guard. */
static void judge(const struct parts *self, const struct parts_answer *answers, size_t count,
                  enum wire_check_outcome *outcome, size_t *which)
{
    *outcome = WIRE_CHECK_HELD;
    *which = 0;
    for (size_t i = 0; i < count; i++) {
        if (answers[i].outcome == WIRE_CHECK_HELD)
            continue;
        size_t place = place_of(self, &answers[i]);
        bool counts_more = is_of_guard(*outcome) && !is_of_guard(answers[i].outcome);
        bool counts_less = *outcome != WIRE_CHECK_HELD && !is_of_guard(*outcome) &&
                           is_of_guard(answers[i].outcome);
        if (*outcome == WIRE_CHECK_HELD || counts_more || (!counts_less && place < *which)) {
            *outcome = answers[i].outcome;
            *which = place;
        }
    }
}

/* Returns that partition's next item, or NULL if `answers` has none of that partition. */
static struct wire_item *next_item(uint32_t partition, struct parts_answer *answers, size_t count,
                                   struct wire_item *item)
{
    struct parts_answer *answer = answer_of(answers, count, partition);
    *item = (struct wire_item){0};
    if (answer != NULL)
        wire_checked_next(&answer->items, item);
    return answer == NULL ? NULL : item;
}

/* The outcome of the whole call, and the writers for its items. */
struct whole {
    enum wire_check_outcome outcome; /* HELD or NOT_HELD: there are items */
    size_t which;                    /* of the guard that did not hold, whose value is told */
    struct wire_writer *guards;      /* NULL: theirs are not wanted */
    struct wire_writer *effects;     /* of HELD */
    size_t room;                     /* more bytes: TOO_LARGE */
};

static void add_items(const struct parts *self, struct parts_answer *answers, size_t count,
                      struct whole *whole)
{
    const struct wire_check *check = &self->check;
    struct wire_item item;
    for (size_t i = 0; i < check->guard_count; i++) {
        bool is_there = next_item(self->guard_owners[i], answers, count, &item) != NULL;
        item.has_value = item.has_value && is_of_guard(whole->outcome) && i == whole->which;
        if (is_there && whole->guards != NULL)
            wire_checked_add(whole->guards, &item);
    }
    for (size_t i = 0; i < check->effect_count && whole->outcome == WIRE_CHECK_HELD; i++) {
        if (next_item(self->effect_owners[i], answers, count, &item) != NULL)
            wire_checked_add(whole->effects, &item);
        if (whole->effects->size > whole->room) {
            whole->outcome = WIRE_CHECK_TOO_LARGE;
            whole->which = i;
        }
    }
}

/* Whether the answer of the whole has items. */
static bool has_items(enum wire_check_outcome outcome)
{
    return outcome == WIRE_CHECK_HELD || is_of_guard(outcome);
}

bool parts_decide(const struct parts *self, uint32_t own, struct parts_answer *answers,
                  size_t count, struct parts_room *room, struct wire_decide *decide)
{
    const struct wire_check *check = &self->check;
    wire_writer_clear(&room->items);
    wire_writer_clear(&room->part);
    for (size_t i = 0; i < check->guard_count; i++)
        room->guards[i] = self->guard_owners[i] == own;
    for (size_t i = 0; i < check->effect_count; i++)
        room->effects[i] = self->effect_owners[i] == own;
    if (own < WIRE_PARTITION_COUNT_MAX && wire_partitions_has(&self->all, own))
        parts_write(self, own, &room->part);
    struct whole whole = {.guards = &room->items, .effects = &room->items};
    whole.room = room->part.size + HEAD_BYTES < WIRE_COMMAND_BYTES_MAX
                     ? WIRE_COMMAND_BYTES_MAX - room->part.size - HEAD_BYTES
                     : 0;
    judge(self, answers, count, &whole.outcome, &whole.which);
    if (has_items(whole.outcome))
        add_items(self, answers, count, &whole);
    if (room->part.size > 0 && room->items.size > whole.room)
        return false;
    if (!has_items(whole.outcome))
        wire_writer_clear(&room->items);
    decide->outcome = whole.outcome;
    decide->which = whole.which;
    decide->guards = span_of(room->guards, check->guard_count);
    decide->effects = span_of(room->effects, check->effect_count);
    decide->items = wire_writer_span(&room->items);
    decide->part = wire_writer_span(&room->part);
    return true;
}

static void answer(const struct parts *self, struct parts_answer *answers, size_t count,
                   struct whole *whole, struct wire_writer *out)
{
    struct wire_writer guards = {0}, effects = {0};
    whole->guards = &guards;
    whole->effects = &effects;
    whole->room = WIRE_RESULT_BYTES_MAX - HEAD_BYTES;
    if (has_items(whole->outcome))
        add_items(self, answers, count, whole);
    bool held = whole->outcome == WIRE_CHECK_HELD;
    size_t items = held                          ? self->check.effect_count
                   : is_of_guard(whole->outcome) ? self->check.guard_count
                                                 : 0;
    wire_checked_begin(out, whole->outcome, whole->which, items);
    if (items > 0)
        wire_write_raw(out, wire_writer_span(held ? &effects : &guards));
    wire_writer_free(&guards);
    wire_writer_free(&effects);
    whole->guards = whole->effects = NULL;
}

void parts_answer_all(const struct parts *self, struct parts_answer *answers, size_t count,
                      struct wire_writer *out)
{
    struct whole whole = {0};
    judge(self, answers, count, &whole.outcome, &whole.which);
    answer(self, answers, count, &whole, out);
}

void parts_answer_looks(const struct parts *self, struct parts_answer *answers, size_t count,
                        struct wire_writer *out)
{
    struct parts_answer seen[WIRE_CHECK_KEYS_MAX * 2];
    struct whole whole = {.outcome = WIRE_CHECK_HELD};
    struct wire_item item;
    memcpy(seen, answers, count * sizeof *answers);
    for (size_t i = 0; i < self->check.guard_count && whole.outcome == WIRE_CHECK_HELD; i++) {
        const struct wire_guard *guard = &self->check.guards[i];
        next_item(self->guard_owners[i], seen, count, &item);
        if (wire_guard_holds(guard, &item))
            continue;
        whole.outcome = WIRE_CHECK_NOT_HELD;
        whole.which = i;
    }
    answer(self, answers, count, &whole, out);
}
