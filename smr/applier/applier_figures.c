/* What the applier tells of itself in STATUS. */
#include "smr/applier/applier_state.h"

#include "wire/base/figures.h"

static void checkpoint_figures(const struct applier *self, wire_time now, struct wire_writer *out)
{
    const struct smr_base *base = self->machine.base;
    wire_figure_number(out, "checkpoint.under_way", self->image != NULL);
    wire_figure_number(out, "checkpoint.failing", applier_is_failing(self));
    wire_figure_number(out, "checkpoint.unsaved_slots", self->applied - self->saved);
    wire_figure_number(out, "checkpoint.due_bytes", self->checkpointing.changed_bytes);
    wire_figure_number(out, "state.reusable_bytes", applier_reusable_bytes(self));
    wire_figure_number(out, "state.reserved_bytes", self->reserved);
    wire_figure_number(out, "applier.write_gap_us", (uint64_t)self->gap);
    if (smr_refuses_values(self->reported_limit.value_bytes_max))
        wire_figure_number(out, "state.value_bytes_max", self->reported_limit.value_bytes_max);
    if (base->ops->compaction != NULL) {
        wire_figure_number(out, "state.room_bytes",
                           self->space.fresh_bytes + applier_reusable_bytes(self));
        base->ops->compaction->figures(base->self, out);
    }
    if (self->saved_at != 0)
        wire_figure_number(out, "checkpoint.age_ms", (uint64_t)((now - self->saved_at) / WIRE_MS));
    wire_histogram_figures(&self->checkpoint_us, "checkpoint.took_us", out);
}

void applier_figures(const void *role, wire_time now, struct wire_writer *out)
{
    const struct applier *self = role;
    wire_figure_number(out, "applier.applied_slot", self->applied);
    wire_figure_number(out, "applier.saved_slot", self->saved);
    wire_figure_number(out, "applier.log_time_ms", self->log_time_ms);
    if (self->timed_at != 0 && now >= self->timed_at)
        wire_figure_number(out, "applier.idle_ms", (uint64_t)((now - self->timed_at) / WIRE_MS));
    wire_figure_number(out, "applier.features", self->features);
    if (self->machine.base != NULL)
        wire_figure_number(out, "applier.unsaved_bytes", applier_unsaved_bytes(self));
    wire_figure_number(out, "applier.sessions", smr_sessions_count(self->sessions));
    wire_figure_number(out, "applier.session_bytes", smr_sessions_bytes(self->sessions));
    wire_figure_number(out, "applier.waiting_reads", self->read_count);
    if (self->machine.base != NULL)
        checkpoint_figures(self, now, out);
    wire_histogram_figures(&self->learn_us, "stage.learn_us", out);
    smr_events_figures(&self->events, "applier", now, out);
    smr_counters_figures(&self->counters, "applier", out);
    self->machine.ops->figures(self->machine.self, out);
}
