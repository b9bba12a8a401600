/* The one rule for giving up data.
 *
 * A replica may move or drop its data only while a majority of its group, not counting itself, is
 * sound. That majority overlaps each quorum that chose a write in a replica other than this one.
 * So the group holds every answered write without this replica, and can refill it. In doubt the
 * replica keeps its data. */
#ifndef MADKV_SMR_REFILL_H
#define MADKV_SMR_REFILL_H

#include "wire/log/electorate.h"

/* Returns true if the sound seats other than `own` are a majority of the voters. During a change
 * of the electorate they must be a majority of the old voters, too. Returns false if the
 * electorate has no voters.
 *
 * sound: one bit per seat whose replica has shown that it holds right data. Bits of seats that do
 * not vote count for nothing. */
bool smr_can_refill(const struct wire_electorate *electorate, wire_replica own, unsigned sound);

#endif
