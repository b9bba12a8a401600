#include "smr/api/tally.h"

enum { SET_PLACES = 16 };

/* A taken place keeps some weight, so that free places are taken first. */
static void advance(struct smr_tally *self, wire_time now)
{
    const wire_time passed = now / SMR_TALLY_PERIOD - self->period;
    if (passed <= 0)
        return;
    self->period += passed;
    for (size_t i = 0; i < SMR_TALLY_PLACES; i++) {
        struct smr_tally_item *item = &self->items[i];
        if (self->weights[i] == 0)
            continue;
        self->weights[i] = 1 + (self->weights[i] >> wire_time_min(passed, 63));
        memcpy(item->earlier[1], passed == 1 ? item->earlier[0] : item->totals,
               sizeof item->totals);
        memcpy(item->earlier[0], item->totals, sizeof item->totals);
    }
}

static size_t find_place(struct smr_tally *self, uint64_t id)
{
    const size_t first = id % (SMR_TALLY_PLACES / SET_PLACES) * SET_PLACES;
    size_t lightest = first;
    for (size_t i = first; i < first + SET_PLACES; i++) {
        if (self->ids[i] == id)
            return i;
        if (self->weights[i] < self->weights[lightest])
            lightest = i;
    }
    self->ids[lightest] = id;
    self->items[lightest] = (struct smr_tally_item){0};
    return lightest;
}

size_t smr_tally_add(struct smr_tally *self, wire_time now, uint64_t id, uint64_t weight)
{
    advance(self, now);
    if (self->began == 0)
        self->began = now;
    const size_t place = find_place(self, id);
    self->weights[place] += weight;
    self->items[place].hits++;
    return place;
}

bool smr_tally_read(struct smr_tally *self, wire_time now, size_t place,
                    struct wire_activity *record)
{
    advance(self, now);
    const struct smr_tally_item *item = &self->items[place];
    const wire_time since = wire_time_max(self->began, (self->period - 1) * SMR_TALLY_PERIOD);
    const uint64_t ms = (uint64_t)(wire_time_max(now - since, WIRE_SECOND) / WIRE_MS);
    bool is_active = false;
    for (int i = 0; i < WIRE_ACTIVITY_NUMBERS; i++) {
        record->totals[i] = item->totals[i];
        record->numbers[i] =
            (item->totals[i] - item->earlier[1][i]) * 1000 * WIRE_ACTIVITY_PER_S / ms;
        is_active |= record->numbers[i] > 0;
    }
    return is_active;
}
