#include "server/kv_reach.h"

#include "wire/check.h"
#include "wire/kv.h"
#include "wire/map.h"

enum smr_reach kv_reach(struct span body, uint32_t partitions)
{
    struct wire_kv_call call;
    struct wire_check check;
    struct span key;
    enum wire_kv_op op = wire_kv_op_of(body);
    if (wire_kv_is_of_deals(op))
        return SMR_REACH_PART;
    if (!wire_kv_is_check(op) || wire_kv_call_decode_with(body, &call, &check) != WIRE_OK)
        return SMR_REACH_OWN;
    uint32_t first = wire_map_partition(wire_hash_slot(call.key), partitions);
    for (size_t i = 1; wire_check_key(&check, i, &key); i++)
        if (wire_map_partition(wire_hash_slot(key), partitions) != first)
            return SMR_REACH_OTHERS;
    return SMR_REACH_OWN;
}
