/* The mover's part in the life cycle of partitions (wire/kv/lifecycle.h). See mover_inside.h.
 *
 *     ERRAND: must fence -> FENCE in the own log -> FENCED to the managers
 *
 * Each errand that still asks for fences repeats both steps, so any failure is harmless. */
#include "server/coordinator/mover_inside.h"

#include "wire/kv/kv.h"

/* Between two rounds. A lock of a retiring coordinator can last until that is started again. */
#define FENCE_AGAIN (500 * WIRE_MS)

static void report(struct mover *self, const struct wire_fences *logged)
{
    struct wire_shape_call call = {.op = WIRE_SHAPE_FENCED, .fences = *logged};
    mover_call_managers(self, &self->fence, &call);
}

void mover_fence(struct mover *self)
{
    const struct wire_errand *errand = &self->errand;
    if (!errand->must_fence || self->fence.open || self->now < self->fence_due)
        return;
    self->fence_due = self->now + FENCE_AGAIN;
    if (wire_fences_are_none(&errand->fences)) {
        report(self, &errand->fences);
        return;
    }
    wire_writer_clear(&self->body);
    wire_fences_write(&errand->fences, &self->body);
    mover_call_partition(self, &self->fence, self->partition, WIRE_KV_FENCE);
}

void mover_hear_fence(struct mover *self, const struct client_done *done)
{
    struct wire_fences logged;
    if (done->outcome != CLIENT_OK)
        return;
    if (self->fence.group == WIRE_GROUP_MANAGERS)
        self->poll_due = self->now; /* a partition that serves now can claim its slots */
    else if (wire_fences_decode(buf_span(done->result), &logged) == WIRE_OK)
        report(self, &logged);
}

bool mover_knows_empty(const struct mover *self, uint32_t partition, wire_time after)
{
    return self->empty_asked_at > after && wire_partitions_has(&self->empty, partition);
}

bool mover_knows_incarnation(struct mover *self, uint32_t partition)
{
    const struct wire_shape *shape = client_core_shape(self->caller->core);
    /* Without a shape, the call reads the newest one first. */
    if (shape == NULL ||
        shape->lifecycles[partition].incarnation >= self->errand.fences.below[partition])
        return true;
    caller_doubt_shape(self->caller, self->now);
    return false;
}
