#include "wire/kv/effect.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include "wire/log/feature.h"

const struct wire_effect_type wire_effect_types[WIRE_EFFECT_KINDS] = {
#define X(NAME, ...) {__VA_ARGS__},
    WIRE_EFFECTS(X)
#undef X
};

bool wire_number_parse(struct span text, int64_t *number)
{
    bool negative = text.size > 0 && text.data[0] == '-';
    int64_t sum = 0;
    for (size_t i = negative; i < text.size; i++) {
        int digit = text.data[i] - '0';
        if (digit < 0 || digit > 9 || ckd_mul(&sum, sum, 10) || ckd_sub(&sum, sum, digit))
            return false;
    }
    if (text.size == negative || (!negative && sum == INT64_MIN))
        return false;
    *number = negative ? sum : -sum;
    return true;
}

static enum wire_check_outcome add(int64_t amount, struct wire_content *content,
                                   struct wire_writer *room)
{
    char text[sizeof "-9223372036854775808"];
    int64_t number = 0;
    if (content->exists && !wire_number_parse(content->value, &number))
        return WIRE_CHECK_NO_NUMBER;
    if (ckd_add(&number, number, amount))
        return WIRE_CHECK_OUT_OF_RANGE;
    wire_writer_clear(room);
    wire_write_raw(room, span_of(text, (size_t)snprintf(text, sizeof text, "%" PRId64, number)));
    *content = (struct wire_content){true, wire_writer_span(room)};
    return WIRE_CHECK_HELD;
}

#pragma GCC diagnostic error "-Wswitch-enum" /* in every build, an effect needs its case */
enum wire_check_outcome wire_effect_apply(const struct wire_effect *effect,
                                          struct wire_content *content, struct wire_writer *room)
{
    switch (effect->kind) {
    case WIRE_EFFECT_PUT:
    case WIRE_EFFECT_DELETE:
        *content = (struct wire_content){effect->kind == WIRE_EFFECT_PUT, effect->value};
        break;
    case WIRE_EFFECT_ADD:
        return add(effect->amount, content, room);
    case WIRE_EFFECT_GET:
    case WIRE_EFFECT_LIVE:
    case WIRE_EFFECT_SCAN:
    case WIRE_EFFECT_KINDS:
        break;
    }
    return WIRE_CHECK_HELD;
}
