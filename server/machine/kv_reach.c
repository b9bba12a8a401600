#include "server/machine/kv_reach.h"

#include "wire/kv/snapshot.h"
#include "wire/kv/kv.h"
#include "wire/cluster/map.h"

void kv_division_encode(const struct kv_share *share, struct wire_writer *out)
{
    const struct wire_share *now = &share->now;
    const struct kv_division division = {.owned = now->owned,
                                         .tags = now->tags,
                                         .taking = now->phase == WIRE_PHASE_TAKES ? now->id : 0};
    wire_write_raw(out, span_of(&division, sizeof division));
}

struct kv_division kv_division_decode(struct span bytes)
{
    struct kv_division division;
    assert(bytes.size == sizeof division);
    memcpy(&division, bytes.data, sizeof division);
    return division;
}

static bool is_apart_as_founded(const struct wire_check *check, struct span first,
                                uint32_t partitions)
{
    struct span key;
    uint32_t home = wire_map_partition(wire_hash_slot(first), partitions);
    for (size_t i = 1; wire_check_key(check, i, &key); i++)
        if (wire_map_partition(wire_hash_slot(key), partitions) != home)
            return true;
    return wire_check_has_ranges(check);
}

/* Returns true if the first key is here and another is not. Without the first key the call goes to
 * the machine, which refuses it. */
static bool is_apart(const struct wire_check *check, bool needs_all, struct span bytes)
{
    const struct kv_division division = kv_division_decode(bytes);
    struct span key;
    for (size_t i = 0; wire_check_key(check, i, &key); i++)
        if (!wire_slots_has(&division.owned, wire_key_slot(key, division.tags != 0)))
            return i > 0;
    struct wire_range range;
    for (size_t i = 0; wire_check_next_range(check, &i, &range);)
        needs_all |= division.tags == 0 || !wire_bounds_have_one_tag(&range.bounds);
    return needs_all && wire_slots_count(&division.owned) < WIRE_HASH_SLOT_COUNT;
}

enum smr_reach kv_reach(struct span body, uint32_t partitions, struct span division)
{
    struct wire_kv_call call;
    struct wire_check check;
    enum wire_kv_op op = wire_kv_op_of(body);
    /* These use the API's second quota, so that blocked writes cannot crowd out the calls that
     * unblock them. */
    if (wire_kv_is_of_deals(op) || (wire_kv_is_of_moves(op) && op != WIRE_KV_COPY))
        return SMR_REACH_PART;
    if (op == WIRE_KV_READ_PART && wire_kv_call_decode_with(body, &call, &check) == WIRE_OK)
        return wire_read_of(call.value).mode == WIRE_READ_AT ? SMR_REACH_OWN : SMR_REACH_PART;
    if (!wire_kv_is_check(op) || (partitions == 1 && division.size == 0) ||
        wire_kv_call_decode_with(body, &call, &check) != WIRE_OK)
        return SMR_REACH_OWN;
    const struct wire_read read =
        op == WIRE_KV_READ ? wire_read_of(call.value) : (struct wire_read){0};
    const bool needs_all = wire_read_reaches_all(&read);
    bool apart = division.size == 0 ? needs_all || is_apart_as_founded(&check, call.key, partitions)
                                    : is_apart(&check, needs_all, division);
    return apart ? SMR_REACH_OTHERS : SMR_REACH_OWN;
}
