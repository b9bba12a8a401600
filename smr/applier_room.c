/* Room for changes that no checkpoint holds yet, in memory and on the disk. If it runs short, the API puts writes off; if it
 * runs out, the applier waits. */
#include "smr/applier_state.h"

#define PRESSURE_EVERY (WIRE_PRESSURE_MS * WIRE_MS / 3)
#define LOOK_EVERY_BYTES ((size_t)1024 * 1024) /* changes between two looks at the disk, or ... */
#define LOOK_SHARE 256 /* ... so much of what it has left, if that is less */
#define SAVED_BYTES_MIN                                                                            \
    ((size_t)64 * 1024) /* changes that a checkpoint is tried with, however little room there is */
/* Make a checkpoint at once if it needs, or would free, more than this part of the free disk. */
#define HURRY_SHARE 4

/* More than what may still be on its way when writes are put off. */
static size_t unsaved_bytes_stop(const struct applier *self)
{
    size_t max = self->checkpointing.unsaved_bytes_max;
    return max < SIZE_MAX / 2 ? 2 * max : SIZE_MAX;
}

/* Looked at whenever there is much more to save, or less, and now and then. */
void applier_look_for_room(struct applier *self, wire_time now)
{
    assert(self->machine.base != NULL);
    const struct smr_base *base = self->machine.base;
    size_t unsaved = applier_unsaved_bytes(self);
    bool less = unsaved < self->looked_bytes;
    uint64_t step = self->room / LOOK_SHARE;
    if (!less &&
        unsaved - self->looked_bytes < (step < LOOK_EVERY_BYTES ? step : LOOK_EVERY_BYTES) &&
        now < self->look_at)
        return;
    self->look_at = now + WIRE_SECOND;
    self->looked_bytes = unsaved;
    uint64_t room = self->room = base->ops->room(base->self);
    self->need = base->ops->need(base->self, unsaved, &self->spare) + self->image_size;
    self->in_a_hurry =
        !less && (self->need > room / HURRY_SHARE || self->log_bytes > room / HURRY_SHARE);
}

/* What frees room on a full disk does so with a checkpoint, which needs some itself. With more changes than fit into one
 * nothing would ever be freed; the last quarter is for those that are on their way. */
static bool is_starved(const struct applier *self)
{
    return applier_unsaved_bytes(self) >= SAVED_BYTES_MIN &&
           self->need > self->room - self->room / 4;
}

/* Until a checkpoint is made of what is changed already. Where that fails for want of room, waiting makes none. */
bool applier_must_wait(struct applier *self)
{
    size_t unsaved = applier_unsaved_bytes(self);
    if (unsaved >=
        self->looked_bytes + SAVED_BYTES_MIN) /* several slots may come between two looks */
        applier_look_for_room(self, self->now);
    return unsaved >= unsaved_bytes_stop(self) || (is_starved(self) && !self->refused);
}

/* If the end of it gets lost, it ends by itself. */
void applier_press(struct applier *self, wire_time now, struct smr_out *out)
{
    bool starved = is_starved(self);
    bool high = starved || applier_unsaved_bytes(self) >= self->checkpointing.unsaved_bytes_max;
    if (high == self->pressed && starved == self->starved &&
        (!high || now - self->pressed_at < PRESSURE_EVERY))
        return;
    self->counters.pressures += high && !self->pressed;
    self->pressed = high;
    self->starved = starved;
    self->pressed_at = now;
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_PRESSURE, WIRE_ROLE_API);
    m->pressure.on = high;
    m->pressure.full = starved;
}
