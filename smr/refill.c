#include "smr/refill.h"

#include <assert.h>

static bool is_majority(unsigned seats, uint8_t voters)
{
    assert(voters <= WIRE_REPLICA_COUNT_MAX);
    return 2 * __builtin_popcount(seats & ((1U << voters) - 1)) > voters;
}

bool smr_can_refill(const struct wire_electorate *electorate, wire_replica own, unsigned sound)
{
    assert(own < WIRE_REPLICA_COUNT_MAX);
    unsigned others = sound & ~(1U << own);
    return is_majority(others, electorate->voters) &&
           (electorate->before == 0 || is_majority(others, electorate->before));
}
