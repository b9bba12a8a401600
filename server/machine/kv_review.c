#include "server/machine/kv_review.h"

#include "wire/kv/snapshot.h"

bool kv_needs_review(const struct wire_kv_call *call, const struct wire_check *check)
{
    if (!wire_kv_is_check(call->op))
        return call->op == WIRE_KV_DELETE;
    for (size_t i = 0; i < check->effect_count; i++) {
        if (check->effects[i].kind == WIRE_EFFECT_DELETE)
            return true;
    }
    return check->guard_count > 0;
}

static void review_check(const struct wire_check *check, struct span answer, uint64_t chance,
                         struct smr_review *review)
{
    enum wire_check_outcome outcome = WIRE_CHECK_OUTCOMES;
    size_t which = 0;
    struct wire_reader items = wire_checked_open(answer, &outcome, &which);
    struct wire_item item;
    if (!items.bad && outcome == WIRE_CHECK_NOT_HELD && which < check->guard_count) {
        review->is_conflict = true;
        review->key = check->guards[which].key;
        return;
    }
    if (check->effect_count > 0) {
        const struct wire_effect *effect = &check->effects[chance % check->effect_count];
        review->key = effect->key;
        review->key_count = (uint32_t)check->effect_count;
        review->is_written = wire_effect_changes(effect->kind);
    }
    for (size_t i = 0;
         outcome == WIRE_CHECK_HELD && i < check->effect_count && wire_checked_next(&items, &item);
         i++) {
        if (check->effects[i].kind == WIRE_EFFECT_DELETE && item.found) {
            review->deletes++;
            review->deleted_key = check->effects[i].key;
        }
    }
}

struct smr_review kv_review(struct span body, struct span answer, uint64_t chance)
{
    static const char *const names[WIRE_KV_OPS] = {
#define X(NAME, name, ...) #name,
        WIRE_KV_OPERATIONS(X)
#undef X
    };
    struct wire_kv_call call;
    struct wire_check check;
    struct wire_kv_answer said;
    struct wire_read_answer read;
    if (wire_kv_call_decode_with(body, &call, &check) != WIRE_OK)
        return (struct smr_review){0};
    struct smr_review review = {.operation = names[call.op],
                                .key = call.key,
                                .key_count = 1,
                                .is_written = !wire_kv_is_read(call.op),
                                .deleted_key = call.key};
    if (call.op == WIRE_KV_READ && wire_read_answer_decode(answer, &read) == WIRE_OK)
        answer = read.checked;
    if (wire_kv_is_check(call.op))
        review_check(&check, answer, chance, &review);
    else if (call.op == WIRE_KV_DELETE && wire_kv_answer_decode(call.op, answer, &said) == WIRE_OK)
        review.deletes = said.found;
    return review;
}
