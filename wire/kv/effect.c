#include "wire/kv/effect.h"

#include <inttypes.h>
#include <stdio.h>
#include "wire/log/feature.h"

const struct wire_effect_type wire_effect_types[WIRE_EFFECT_KINDS] = {
#define X(NAME, handler, writes, reads, copies, stores, answers, needs)                            \
    {writes, reads, copies, stores, answers, needs},
    WIRE_EFFECTS(X)
#undef X
};

bool wire_number_parse(struct span text, int64_t *number)
{
    bool negative = text.size > 0 && text.data[0] == '-';
    int64_t sum = 0;
    for (size_t i = negative; i < text.size; i++) {
        int digit = text.data[i] - '0';
        if (digit < 0 || digit > 9 || __builtin_mul_overflow(sum, 10, &sum) ||
            __builtin_sub_overflow(sum, digit, &sum))
            return false;
    }
    if (text.size == negative || (!negative && sum == INT64_MIN))
        return false;
    *number = negative ? sum : -sum;
    return true;
}

/* The arguments of wire_effect_apply. */
struct change {
    const struct wire_effect *effect;
    struct wire_content *content;
    struct wire_writer *room;
};

static enum wire_check_outcome apply_keep(const struct change *change)
{
    (void)change;
    return WIRE_CHECK_HELD;
}

static enum wire_check_outcome apply_put(const struct change *change)
{
    *change->content = (struct wire_content){true, change->effect->value};
    return WIRE_CHECK_HELD;
}

static enum wire_check_outcome apply_delete(const struct change *change)
{
    *change->content = (struct wire_content){0};
    return WIRE_CHECK_HELD;
}

static enum wire_check_outcome apply_add(const struct change *change)
{
    char text[sizeof "-9223372036854775808"];
    int64_t number = 0;
    if (change->content->exists && !wire_number_parse(change->content->value, &number))
        return WIRE_CHECK_NO_NUMBER;
    if (__builtin_add_overflow(number, change->effect->amount, &number))
        return WIRE_CHECK_OUT_OF_RANGE;
    wire_writer_clear(change->room);
    wire_write_raw(change->room,
                   span_of(text, (size_t)snprintf(text, sizeof text, "%" PRId64, number)));
    *change->content = (struct wire_content){true, wire_writer_span(change->room)};
    return WIRE_CHECK_HELD;
}

enum wire_check_outcome wire_effect_apply(const struct wire_effect *effect,
                                          struct wire_content *content, struct wire_writer *room)
{
    static enum wire_check_outcome (*const handlers[])(const struct change *) = {
#define X(NAME, handler, ...) handler,
        WIRE_EFFECTS(X)
#undef X
    };
    return handlers[effect->kind](&(struct change){effect, content, room});
}
