#include "manager/old_calls.h"

#include "wire/base/figures.h"
#include "wire/cluster/map.h"

enum { MINUTE_MS = 60 * 1000 };

static void pass_time(struct old_calls *self, uint64_t minute)
{
    if (minute > self->minute + OLD_CALLS_MINUTES)
        self->minute = minute - OLD_CALLS_MINUTES;
    while (self->minute < minute)
        self->counts[++self->minute % OLD_CALLS_MINUTES] = 0;
}

void old_calls_note(struct old_calls *self, uint64_t time_ms, struct span query)
{
    struct wire_map_call call;
    pass_time(self, time_ms / MINUTE_MS);
    if (wire_map_call_decode(query, &call) == WIRE_OK && call.op == WIRE_MAP_GET) {
        self->total++;
        self->counts[self->minute % OLD_CALLS_MINUTES]++;
    }
    wire_map_call_free(&call);
}

void old_calls_figures(const struct old_calls *self, struct wire_writer *out)
{
    uint64_t hour = 0;
    for (int i = 0; i < OLD_CALLS_MINUTES; i++)
        hour += self->counts[i];
    wire_figure_number(out, "map.old_calls", self->total);
    wire_figure_number(out, "map.old_calls_hour", hour);
}
