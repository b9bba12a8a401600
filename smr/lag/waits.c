#include "smr/lag/waits.h"

#include <assert.h>
#include <stddef.h>

/* With waits of at most SMR_WAITS_MAX, the sums stay far from overflow below this. */
#define SQUARES_MAX (UINT64_MAX / 2)

void smr_mean_add(struct smr_mean *self, wire_time wait)
{
    assert(wait >= 0);
    if (self->squares > SQUARES_MAX)
        return;
    uint64_t counted = (uint64_t)wire_time_min(wait, SMR_WAITS_MAX);
    self->sum += counted;
    self->squares += counted * counted;
}

wire_time smr_mean_value(const struct smr_mean *self)
{
    return self->sum == 0 ? 0 : (wire_time)(self->squares / self->sum);
}

static size_t index_of(int64_t number)
{
    return (size_t)((number + SMR_WAITS_SLICES) % SMR_WAITS_SLICES);
}

void smr_waits_add(struct smr_waits *self, wire_time now, wire_time wait)
{
    int64_t number = now / SMR_WAITS_SLICE;
    assert(number >= self->newest);
    for (int64_t gone = number; gone > self->newest && gone > number - SMR_WAITS_SLICES; gone--)
        self->slices[index_of(gone)] = (struct smr_mean){0};
    self->newest = number;
    smr_mean_add(&self->slices[index_of(number)], wait);
}

void smr_waits_add_across(struct smr_waits *self, wire_time now, wire_time wait)
{
    smr_waits_add(self, now, wait);
    if (wait >= SMR_WAITS_SLICE)
        smr_mean_add(&self->slices[index_of(self->newest - 1)], wait);
}

wire_time smr_waits_reached(const struct smr_waits *self, wire_time now, unsigned count)
{
    wire_time values[SMR_WAITS_SLICES] = {0};
    int64_t oldest = wire_time_max(now / SMR_WAITS_SLICE - SMR_WAITS_SLICES + 1, 0);
    for (int64_t number = oldest; number <= self->newest; number++)
        values[index_of(number)] = smr_mean_value(&self->slices[index_of(number)]);
    return smr_time_of_rank(values, SMR_WAITS_SLICES, count);
}

wire_time smr_waits_longest(const struct smr_waits *self, wire_time now, unsigned count)
{
    wire_time longest = 0;
    int64_t oldest = wire_time_max(now / SMR_WAITS_SLICE - count + 1, 0);
    for (int64_t number = oldest; number <= self->newest; number++)
        longest = wire_time_max(longest, smr_mean_value(&self->slices[index_of(number)]));
    return longest;
}

wire_time smr_waits_newest(const struct smr_waits *self)
{
    return smr_mean_value(&self->slices[index_of(self->newest)]);
}

wire_time smr_time_of_rank(const wire_time *times, unsigned count, unsigned rank)
{
    wire_time found = 0;
    for (unsigned i = 0; i < count; i++) {
        unsigned reaching = 0;
        for (unsigned k = 0; k < count && times[i] > found; k++)
            reaching += times[k] >= times[i];
        if (reaching >= rank)
            found = times[i];
    }
    return found;
}
