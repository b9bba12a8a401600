/* The waits of the last six seconds, in slices of half a second.
 *
 * A slice's value is the mean of its waits, each weighted by its own length: the wait that a call
 * meets if it arrives at a random moment of waiting. So one long pause among many quick steps counts
 * in full, and one flush of 30 ms among hundreds of 1 ms hardly counts. */
#ifndef MADKV_SMR_LAG_WAITS_H
#define MADKV_SMR_LAG_WAITS_H

#include "wire/base/types.h"

#define SMR_WAITS_SLICE (500 * WIRE_MS)
#define SMR_WAITS_MAX (10 * WIRE_SECOND) /* a longer wait counts as this long */
enum { SMR_WAITS_SLICES = 12 };

/* A zero-initialised mean has no waits. */
struct smr_mean {
    uint64_t sum;     /* the sum of the waits, in microseconds */
    uint64_t squares; /* the sum of their squares */
};

void smr_mean_add(struct smr_mean *self, wire_time wait);
/* Returns the weighted mean, or 0 without a wait. */
wire_time smr_mean_value(const struct smr_mean *self);

/* A zero-initialised record has no waits. */
struct smr_waits {
    struct smr_mean slices[SMR_WAITS_SLICES]; /* indexed by a slice's number modulo the size */
    int64_t newest;                           /* number of the slice with the newest wait */
};

/* Adds a wait that lasted until `now` to the present slice. */
void smr_waits_add(struct smr_waits *self, wire_time now, wire_time wait);
/* Likewise, and also to the slice before if the wait is longer than a slice. So two long waits
 * weigh as much as four short ones. */
void smr_waits_add_across(struct smr_waits *self, wire_time now, wire_time wait);
/* Returns the value that `count` of the recent slices reach; count: 1 to SMR_WAITS_SLICES. */
wire_time smr_waits_reached(const struct smr_waits *self, wire_time now, unsigned count);
/* Returns the highest value of the last `count` slices; count: likewise. */
wire_time smr_waits_longest(const struct smr_waits *self, wire_time now, unsigned count);
/* Returns the value of the slice with the newest wait, however old that is. */
wire_time smr_waits_newest(const struct smr_waits *self);

/* Returns the value that `rank` of the `count` times reach: the largest for rank 1, and 0 for a
 * rank above the count. */
wire_time smr_time_of_rank(const wire_time *times, unsigned count, unsigned rank);

#endif
