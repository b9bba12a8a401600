#include "server/coordinator/parts.h"

#include <assert.h>
#include <stdlib.h>
#include "server/coordinator/parts_range.h"
#include "wire/kv/kv.h"

/* Bytes of a DECIDE beside its items and part. */
#define HEAD_BYTES 1024
#define LARGE_HEAD_BYTES (HEAD_BYTES + 2 * WIRE_CHECK_KEYS_MAX)
/* Bytes of an item beside its value. */
#define ITEM_BYTES 32

static_assert(HEAD_BYTES + 2 * WIRE_SMALL_CHECK_KEYS_MAX * ITEM_BYTES + WIRE_VALUE_BYTES_MAX <=
                      WIRE_COMMAND_BYTES_MAX &&
                  LARGE_HEAD_BYTES + 2 * WIRE_CHECK_KEYS_MAX * ITEM_BYTES + WIRE_VALUE_BYTES_MAX <=
                      WIRE_LARGE_COMMAND_BYTES_MAX,
              "a DECIDE without a part holds all items and one value");

static bool includes(uint32_t owner, uint32_t partition)
{
    return owner == partition || owner == PARTS_EVERY;
}

void parts_init(struct parts *self, struct buf *body)
{
    struct wire_kv_call call;
    struct wire_check check;
    enum wire_error error = wire_kv_call_decode_with(buf_span(body), &call, &check);
    assert(error == WIRE_OK && wire_kv_is_check(call.op)); /* the API has judged it */
    const size_t guards = check.guard_count, guard_bytes = guards * sizeof *check.guards;
    const size_t effects = check.effect_count, effect_bytes = effects * sizeof *check.effects;
    *self = (struct parts){.body = buf_ref(body),
                           .check = {.guard_count = guards, .effect_count = effects},
                           .has_ranges = wire_check_has_ranges(&check),
                           .needs = call.needs,
                           .is_optional = call.is_optional};
    self->is_read_call = call.op == WIRE_KV_READ;
    if (self->is_read_call)
        self->read = wire_read_of(call.value);
    self->check.guards =
        wire_alloc(guard_bytes + effect_bytes + (guards + effects) * sizeof(uint16_t));
    self->check.effects = (struct wire_effect *)(self->check.guards + guards);
    self->guard_owners = (uint16_t *)(self->check.effects + effects);
    self->effect_owners = self->guard_owners + guards;
    memcpy(self->check.guards, check.guards, guard_bytes);
    memcpy(self->check.effects, check.effects, effect_bytes);
}

void parts_divide(struct parts *self, const struct wire_table *table, bool tags)
{
    const struct parts_check *check = &self->check;
    self->all = (struct wire_partitions){0};
    free(self->shares);
    self->shares = NULL;
    for (size_t i = 0; i < check->guard_count; i++)
        self->guard_owners[i] =
            check->guards[i].kind == WIRE_GUARD_RANGE
                ? parts_range_divide(self, check->guards[i].value, table, tags)
                : (uint16_t)wire_table_partition(table, check->guards[i].key, tags);
    for (size_t i = 0; i < check->effect_count; i++)
        self->effect_owners[i] =
            check->effects[i].kind == WIRE_EFFECT_SCAN
                ? parts_range_divide(self, check->effects[i].value, table, tags)
                : (uint16_t)wire_table_partition(table, check->effects[i].key, tags);
    for (size_t i = 0; i < check->guard_count + check->effect_count; i++)
        if (self->guard_owners[i] != PARTS_EVERY)
            wire_partitions_add(&self->all, self->guard_owners[i]);
}

void parts_free(struct parts *self)
{
    buf_unref(&self->body);
    free(self->check.guards);
    free(self->shares);
}

/* --- splitting -------------------------------------------------------------------------------- */

/* rests: NULL, or for each guard of PARTS_EVERY the digest that the partition must find. */
static void write_ranges(const struct parts *self, uint32_t partition,
                         const struct wire_digest *rests, struct wire_writer *out)
{
    for (size_t i = 0; i < self->check.guard_count; i++)
        if (self->guard_owners[i] == PARTS_EVERY)
            parts_range_write(self, self->check.guards[i].value, partition,
                              rests == NULL ? NULL : rests++, out);
    for (size_t i = 0; i < self->check.effect_count; i++)
        if (self->effect_owners[i] == PARTS_EVERY)
            parts_range_write(self, self->check.effects[i].value, partition, NULL, out);
}

static void write_part(const struct parts *self, uint32_t partition,
                       const struct wire_digest *rests, struct wire_writer *out)
{
    struct wire_check part;
    struct wire_writer bytes = {0};
    write_ranges(self, partition, rests, &bytes);
    struct wire_reader ranges = wire_reader_of(wire_writer_span(&bytes));
    part.guard_count = part.effect_count = 0;
    for (size_t i = 0; i < self->check.guard_count; i++) {
        struct wire_guard guard = self->check.guards[i];
        if (self->guard_owners[i] == PARTS_EVERY)
            guard.value = wire_read_bin(&ranges, WIRE_RANGE_ENCODED_BYTES_MAX);
        if (includes(self->guard_owners[i], partition))
            part.guards[part.guard_count++] = guard;
    }
    for (size_t i = 0; i < self->check.effect_count; i++) {
        struct wire_effect effect = self->check.effects[i];
        if (self->effect_owners[i] == PARTS_EVERY)
            effect.value = wire_read_bin(&ranges, WIRE_RANGE_ENCODED_BYTES_MAX);
        if (includes(self->effect_owners[i], partition))
            part.effects[part.effect_count++] = effect;
    }
    wire_check_encode(&part, out);
    wire_writer_free(&bytes);
}

void parts_write(const struct parts *self, uint32_t partition, struct wire_writer *out)
{
    write_part(self, partition, NULL, out);
}

/* A call that needs no feature RANGES must not make a LOOK that does. */
bool parts_write_look(const struct parts *self, uint32_t partition, struct wire_writer *out)
{
    const struct parts_check *check = &self->check;
    const bool is_large = (self->needs & WIRE_FEATURE_RANGES) != 0;
    struct wire_check look;
    assert(!self->has_ranges);
    look.guard_count = look.effect_count = 0;
    for (size_t i = 0; i < check->guard_count + check->effect_count; i++) {
        if (self->guard_owners[i] != partition)
            continue;
        if (look.effect_count == (is_large ? WIRE_CHECK_KEYS_MAX : WIRE_SMALL_CHECK_KEYS_MAX))
            return false;
        struct span key = i < check->guard_count ? check->guards[i].key
                                                 : check->effects[i - check->guard_count].key;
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
    const struct parts_check *check = &self->check;
    size_t count = is_of_guard(answer->outcome) ? check->guard_count : check->effect_count;
    const uint16_t *owners =
        is_of_guard(answer->outcome) ? self->guard_owners : self->effect_owners;
    size_t left = answer->which;
    for (size_t i = 0; i < count; i++)
        if (includes(owners[i], answer->partition) && left-- == 0)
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
    bool lacks_home;                 /* the home has a part, and evaluates it in DECIDE */
};

/* Subtracts the partitions' digests from each guard of PARTS_EVERY. If the home has not voted, it
 * must find the `rests`. Else nothing may be left. */
static void judge_ranges(const struct parts *self, const struct parts_answer *answers, size_t count,
                         struct whole *whole, struct wire_digest rests[WIRE_CHECK_RANGES_MAX])
{
    struct parts_answer unread[PARTS_ANSWERS_MAX];
    struct wire_item item;
    if (self->shares == NULL)
        return;
    memcpy(unread, answers, count * sizeof *answers);
    for (size_t i = 0; i < self->check.guard_count; i++) {
        if (self->guard_owners[i] != PARTS_EVERY) {
            next_item(self->guard_owners[i], unread, count, &item);
            continue;
        }
        bool may_hold = parts_range_subtract(self->check.guards[i].value, unread, count, rests) &&
                        (whole->lacks_home || wire_digest_is_empty(rests));
        if (!may_hold && whole->outcome == WIRE_CHECK_HELD) {
            whole->outcome = WIRE_CHECK_NOT_HELD;
            whole->which = i;
        }
        rests++;
    }
}

static void add_guard_items(const struct parts *self, struct parts_answer *answers, size_t count,
                            struct whole *whole)
{
    struct wire_item item;
    for (size_t i = 0; i < self->check.guard_count; i++) {
        bool is_there = next_item(self->guard_owners[i], answers, count, &item) != NULL;
        if (self->guard_owners[i] == PARTS_EVERY) {
            for (size_t k = 0; k < count; k++)
                wire_checked_next(&answers[k].items, &(struct wire_item){0});
            is_there = !whole->lacks_home;
        }
        item.has_value = item.has_value && is_of_guard(whole->outcome) && i == whole->which;
        if (is_there && whole->guards != NULL)
            wire_checked_add(whole->guards, &item);
    }
}

static void add_items(const struct parts *self, struct parts_answer *answers, size_t count,
                      struct whole *whole)
{
    const struct parts_check *check = &self->check;
    struct wire_item item;
    struct wire_writer page = {0};
    add_guard_items(self, answers, count, whole);
    for (size_t i = 0; i < check->effect_count && whole->outcome == WIRE_CHECK_HELD; i++) {
        if (self->effect_owners[i] == PARTS_EVERY) {
            parts_range_merge(check->effects[i].value, answers, count, &page);
            wire_checked_add(whole->effects, &(struct wire_item){.has_value = true,
                                                                 .value = wire_writer_span(&page)});
        } else if (next_item(self->effect_owners[i], answers, count, &item) != NULL) {
            wire_checked_add(whole->effects, &item);
        }
        if (whole->effects->size > whole->room) {
            whole->outcome = WIRE_CHECK_TOO_LARGE;
            whole->which = i;
        }
    }
    wire_writer_free(&page);
}

/* Whether the answer of the whole has items. */
static bool has_items(enum wire_check_outcome outcome)
{
    return outcome == WIRE_CHECK_HELD || is_of_guard(outcome);
}

bool parts_decide(const struct parts *self, uint32_t own, struct parts_answer *answers,
                  size_t count, struct parts_room *room, struct wire_decide *decide)
{
    const struct parts_check *check = &self->check;
    wire_writer_clear(&room->items);
    wire_writer_clear(&room->part);
    struct wire_digest rests[WIRE_CHECK_RANGES_MAX];
    struct whole whole = {.guards = &room->items, .effects = &room->items};
    whole.lacks_home = own < WIRE_PARTITION_COUNT_MAX && wire_partitions_has(&self->all, own);
    for (size_t i = 0; i < check->guard_count; i++)
        room->guards[i] = whole.lacks_home && includes(self->guard_owners[i], own);
    for (size_t i = 0; i < check->effect_count; i++)
        room->effects[i] = self->effect_owners[i] == own;
    judge(self, answers, count, &whole.outcome, &whole.which);
    judge_ranges(self, answers, count, &whole, rests);
    if (whole.lacks_home)
        write_part(self, own, rests, &room->part);
    const bool is_large = (self->needs & WIRE_FEATURE_RANGES) != 0;
    const size_t bytes_max = is_large ? WIRE_LARGE_COMMAND_BYTES_MAX - LARGE_HEAD_BYTES
                                      : WIRE_COMMAND_BYTES_MAX - HEAD_BYTES;
    whole.room = room->part.size < bytes_max ? bytes_max - room->part.size : 0;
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
    struct wire_digest rests[WIRE_CHECK_RANGES_MAX];
    judge(self, answers, count, &whole.outcome, &whole.which);
    judge_ranges(self, answers, count, &whole, rests);
    answer(self, answers, count, &whole, out);
}

void parts_answer_looks(const struct parts *self, struct parts_answer *answers, size_t count,
                        struct wire_writer *out)
{
    struct parts_answer seen[PARTS_ANSWERS_MAX];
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
