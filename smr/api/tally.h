/* Counts for the heaviest of any number of items, in fixed memory. Pure.
 *
 * A new item takes the place of the lightest one in its set, and inherits that weight (Metwally,
 * Agrawal and El Abbadi, "Efficient computation of frequent and top-k elements in data streams", 2005).
 * It inherits no count, so a count is never too high. Weights halve with each period. */
#ifndef MADKV_SMR_TALLY_H
#define MADKV_SMR_TALLY_H

#include "wire/base/types.h"
#include "wire/cluster/activity.h"

#define SMR_TALLY_PERIOD (5 * WIRE_SECOND)

enum { SMR_TALLY_PLACES = 256 };

struct smr_tally_item {
    uint64_t hits;                              /* of smr_tally_add; 0: the place is free */
    uint64_t totals[WIRE_ACTIVITY_NUMBERS];     /* the owner adds to them */
    uint64_t earlier[2][WIRE_ACTIVITY_NUMBERS]; /* when this period began, and the one before */
};

/* Zero-initialised is empty. */
struct smr_tally {
    wire_time began;  /* with its first item */
    wire_time period; /* the number of the current one */
    uint64_t ids[SMR_TALLY_PLACES];
    uint64_t weights[SMR_TALLY_PLACES];
    struct smr_tally_item items[SMR_TALLY_PLACES];
};

/* Returns the item's place. If it has one hit, it is new there. id: a hash. */
size_t smr_tally_add(struct smr_tally *self, wire_time now, uint64_t id, uint64_t weight);
/* Fills in an item's totals, and its rates in this period and the one before. Returns false if all
 * rates are 0. */
bool smr_tally_read(struct smr_tally *self, wire_time now, size_t place,
                    struct wire_activity *record);

#endif
