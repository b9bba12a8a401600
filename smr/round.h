/* The `round` of heartbeats: its number, and the lease that the leader wants.
 *
 *     bits  63 .. 48       47 .. 0
 *           lease in ms    number
 *
 * One value holds both because acceptors of commit d6bf024 refuse a heartbeat with a further field.
 * Acceptors of every version send the value back as it is. Leaders of commits d6bf024 and c9a539e
 * leave the lease at 0 and count on one of SMR_LEASE_MAX. Acceptors of these commits grant
 * SMR_LEASE_MAX whatever the leader wants, so no leader may ever want more while one of them can be
 * in its group. */
#ifndef MADKV_SMR_ROUND_H
#define MADKV_SMR_ROUND_H

#include "smr/config.h"

#define SMR_ROUND_NUMBER_BITS 48

/* lease: in whole milliseconds, no more than SMR_LEASE_MAX. */
static inline uint64_t smr_round(uint64_t number, wire_time lease)
{
    return (uint64_t)(lease / WIRE_MS) << SMR_ROUND_NUMBER_BITS | number;
}

static inline uint64_t smr_round_number(uint64_t round)
{
    return round & ((UINT64_C(1) << SMR_ROUND_NUMBER_BITS) - 1);
}

static inline wire_time smr_round_lease(uint64_t round)
{
    wire_time lease = (wire_time)(round >> SMR_ROUND_NUMBER_BITS) * WIRE_MS;
    return lease == 0 ? SMR_LEASE_MAX : lease;
}

#endif
