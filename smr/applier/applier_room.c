/* Limits the unsaved changes, by memory and by disk space. From half of the limit on the API spaces
 * writes out, and at the limit it refuses them. A little above the limit the applier waits. The
 * proposers refuse the writes that a checkpoint would have no room for (applier_limit_of). */
#include "smr/applier/applier_state.h"

#define PRESSURE_EVERY (WIRE_PRESSURE_MS * WIRE_MS / 3)
#define LOOK_EVERY_BYTES ((size_t)1024 * 1024) /* changes between two looks at the disk, or ... */
#define LOOK_SHARE 256 /* ... so much of what it has left, if that is less */
#define SAVED_BYTES_MIN                                                                            \
    ((size_t)64 * 1024) /* changes that a checkpoint is tried with, however little room there is */
/* Make a checkpoint at once if it needs, or would free, more than this part of the free disk. */
#define HURRY_SHARE 4
/* Make a checkpoint for a compaction only if the live data have shrunk by this much. */
#define SHRUNK_BYTES_MIN ((uint64_t)1024 * 1024)
#define UNDER_WAY_BYTES (2 * (size_t)WIRE_WINDOW_BYTES)
/* Room for the writes that are ordered before a proposer hears of a limit. */
#define IN_FLIGHT_BYTES ((uint64_t)WIRE_WINDOW_BYTES)
/* While a view is open on a full disk, a checkpoint waits for so much of the log. */
#define VIEWED_LOG_BYTES ((size_t)1024 * 1024)
#define UNRESERVED_BYTES_MIN ((uint64_t)1024 * 1024) /* see applier_unreserved_need */
#define COPY_SHARE 4 /* of the spare room, that one command may copy */
#define GAP_MAX (WIRE_WRITE_DELAY_MS_MAX * WIRE_MS)
/* Bounds of the time that a checkpoint is expected to take. */
#define EXPECTED_MIN (250 * WIRE_MS)
#define EXPECTED_MAX (5 * WIRE_SECOND)

/* The limit at which the applier waits. It leaves room for the writes that are already under
 * way. */
static size_t unsaved_bytes_stop(const struct applier *self)
{
    size_t max = self->checkpointing.unsaved_bytes_max;
    return max < SIZE_MAX / 2 ? max + (max < UNDER_WAY_BYTES ? max : UNDER_WAY_BYTES) : SIZE_MAX;
}

uint64_t applier_live_bytes(const struct applier *self)
{
    return smr_summarize(&self->machine).live_bytes;
}

void applier_note_saved_live(struct applier *self, uint64_t live_bytes)
{
    const struct smr_base *base = self->machine.base;
    self->saved_live = live_bytes;
    self->has_shrunk = false;
    if (base->ops->compaction != NULL)
        base->ops->compaction->set_live(base->self, live_bytes);
}

/* All 0 if the base has no file. */
static struct smr_base_size size_of_base(const struct applier *self, uint64_t live_bytes)
{
    const struct smr_base *base = self->machine.base;
    if (base->ops->compaction == NULL)
        return (struct smr_base_size){0};
    return base->ops->compaction->size(base->self, live_bytes);
}

/* What was deleted since the last checkpoint counts, too: the next one frees it. */
uint64_t applier_reusable_bytes(const struct applier *self)
{
    struct smr_base_size size = size_of_base(self, self->saved_live);
    uint64_t live = applier_live_bytes(self);
    uint64_t deleted = self->saved_live > live ? self->saved_live - live : 0;
    uint64_t taken = size.data_bytes > deleted ? size.data_bytes - deleted : 0;
    return size.file_bytes > taken ? size.file_bytes - taken : 0;
}

/* Deleting large values changes few bytes, so no checkpoint might become due, and only a checkpoint
 * removes them from the base. At most one a second is made for this reason. */
static bool has_shrunk(const struct applier *self, wire_time now)
{
    uint64_t live = applier_live_bytes(self);
    struct smr_base_size size = size_of_base(self, live);
    return size.file_bytes > size.limit_bytes && now >= self->saved_at + WIRE_SECOND &&
           live + SHRUNK_BYTES_MIN <= self->saved_live;
}

/* The managers' commands are small, and may repair a full cluster: none is refused. */
static bool admits_by_room(const struct applier *self)
{
    return self->self.group != WIRE_GROUP_MANAGERS;
}

/* Reserves space for two regular checkpoints at most, since the file keeps it, and for writes in
 * flight. A base that keeps its reserve takes twice the bytes that it is told. One that returns it on a short disk is
 * told all there. */
static uint64_t reserve(const struct applier *self, size_t unsaved)
{
    const struct smr_base *base = self->machine.base;
    size_t regular = self->checkpointing.changed_bytes;
    if (base->ops->compaction == NULL)
        return 0;
    bool is_short = base->traits.returns_reserve && self->room / HURRY_SHARE / 2 < unsaved;
    size_t bytes = unsaved / 2 < regular || is_short ? unsaved : 2 * regular;
    bytes += admits_by_room(self) ? IN_FLIGHT_BYTES / 2 : 0;
    return base->ops->compaction->reserve(base->self, (uint64_t)bytes + self->image_size);
}

/* A base that returns its reserve has too little for all writes in flight, so it always needs some of the disk. The log
 * then refuses writes as soon as another program has taken the rest, though its own file may have room for them. */
uint64_t applier_unreserved_need(const struct applier *self)
{
    const struct smr_base *base = self->machine.base;
    uint64_t least = base != NULL && base->traits.returns_reserve && admits_by_room(self)
                         ? UNRESERVED_BYTES_MIN
                         : 0;
    return self->need > self->reserved + least ? self->need - self->reserved : least;
}

/* Large values need adjacent pages, and so does the image. */
static uint64_t room_for_large_values(const struct applier *self)
{
    return self->space.fresh_bytes + self->space.gap_bytes;
}

static uint64_t checkpoint_bytes(const struct applier *self)
{
    return self->space.checkpoint_bytes + self->image_size;
}

/* Returns how much one command may copy, or 0 for any amount. A copy's old pages are free only two
 * checkpoints later. The limit is a power of two, so that it seldom changes. */
static uint64_t limit_of_copies(uint64_t spare_bytes)
{
    uint64_t limit = (uint64_t)WIRE_VALUE_BYTES_MAX;
    while (limit < WIRE_COPIED_BYTES_MAX && 2 * limit <= spare_bytes / COPY_SHARE)
        limit *= 2;
    return limit < WIRE_COPIED_BYTES_MAX ? limit + SMR_BASE_VALUE_HEAD_BYTES : 0;
}

struct applier_limit applier_limit_of(const struct applier *self)
{
    const struct smr_base *base = self->machine.base;
    const struct smr_base_space *space = &self->space;
    if (base == NULL || !admits_by_room(self) || self->look_at == 0)
        return (struct applier_limit){0};
    bool is_stuck = applier_is_failing(self) || self->starved;
    if (is_stuck || base->ops->compaction == NULL)
        return (struct applier_limit){.is_full = is_stuck};
    uint64_t need = checkpoint_bytes(self) + IN_FLIGHT_BYTES;
    if (space->fresh_bytes >= need)
        return (struct applier_limit){.value_bytes_max =
                                          limit_of_copies(space->fresh_bytes - need)};
    if (space->fresh_bytes + space->reusable_bytes < need - IN_FLIGHT_BYTES / 2)
        return (struct applier_limit){.is_full = true};
    uint64_t fitting = room_for_large_values(self) >= need ? space->gap_value_bytes : 0;
    if (fitting == 0)
        fitting = space->small_value_bytes;
    return (struct applier_limit){.value_bytes_max = fitting};
}

/* A checkpoint writes some pages anew however little has changed, and the view keeps the old ones.
 * One each second would use up a full disk's reserve during a long backup. */
bool applier_spares_view(const struct applier *self)
{
    return self->space.is_viewed && applier_unsaved_bytes(self) < SAVED_BYTES_MIN &&
           self->log_bytes < VIEWED_LOG_BYTES;
}

/* Returns true if the next checkpoint would barely fit the disk. Deletions free space only through
 * a checkpoint, so one must always fit. The last quarter is for writes that are under way. */
static bool is_starved(const struct applier *self)
{
    return applier_unsaved_bytes(self) >= SAVED_BYTES_MIN &&
           self->need > self->room - self->room / 4;
}

/* Returns true if a checkpoint should begin before writes have to be refused. */
static bool must_hurry(const struct applier *self)
{
    uint64_t share = self->room / HURRY_SHARE;
    bool may_be_large = self->looked_bytes >= SAVED_BYTES_MIN && self->space.checkpoint_bytes > 0;
    return self->need > share || self->log_bytes > share ||
           (may_be_large &&
            2 * checkpoint_bytes(self) + IN_FLIGHT_BYTES > room_for_large_values(self));
}

/* Checks the disk when the unsaved changes have grown much or shrunk, and once a second. */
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
    self->reserved = reserve(self, unsaved);
    uint64_t room = base->ops->room(base->self);
    self->room = room == UINT64_MAX ? room : room + self->reserved;
    self->need = base->ops->need(base->self, unsaved, &self->spare) + self->image_size;
    self->has_shrunk = has_shrunk(self, now);
    if (base->ops->compaction != NULL)
        self->space = base->ops->compaction->space(base->self, unsaved);
    self->in_a_hurry =
        is_starved(self) || (!less && must_hurry(self) && !applier_spares_view(self));
}

/* Returns true if the applier must wait for a checkpoint. It does not wait for disk space after a
 * checkpoint has failed, since waiting frees none. */
bool applier_must_wait(struct applier *self)
{
    size_t unsaved = applier_unsaved_bytes(self);
    /* Several slots, or the end of a checkpoint, may come between two looks. */
    if (unsaved >= self->looked_bytes + SAVED_BYTES_MIN ||
        (unsaved < self->looked_bytes && is_starved(self)))
        applier_look_for_room(self, self->now);
    return unsaved >= unsaved_bytes_stop(self) || (is_starved(self) && !self->refused);
}

/* Returns the time between two writes at which they would use up the rest of the limit in the time
 * of one checkpoint. The gap widens as the rest shrinks, so writers slow down and do not stop. */
static wire_time gap_between_writes(const struct applier *self)
{
    size_t max = self->checkpointing.unsaved_bytes_max, unsaved = applier_unsaved_bytes(self);
    uint64_t writes = self->counters.applied_commands - self->frozen_commands;
    if (!self->checkpointing.slows_writes || unsaved < max / 2 || unsaved >= max || writes == 0)
        return 0;
    wire_time expected = wire_time_min(self->checkpoint_took, EXPECTED_MAX);
    uint64_t bytes_a_write = (unsaved - self->frozen_bytes) / writes;
    return (wire_time)((uint64_t)(expected > EXPECTED_MIN ? expected : EXPECTED_MIN) *
                       bytes_a_write / (max - unsaved));
}

static bool is_about(wire_time one, wire_time other)
{
    return one <= other + other / 8 && other <= one + one / 8;
}

/* Tells the API whether to slow or refuse writes. The pressure times out there, in case its end
 * gets lost. */
void applier_press(struct applier *self, wire_time now, struct smr_out *out)
{
    bool starved = is_starved(self);
    wire_time gap = gap_between_writes(self);
    bool high = starved || gap > GAP_MAX ||
                applier_unsaved_bytes(self) >= self->checkpointing.unsaved_bytes_max;
    if (high == self->pressed && starved == self->starved && is_about(gap, self->gap) &&
        ((!high && gap == 0) || now - self->pressed_at < PRESSURE_EVERY))
        return;
    self->counters.pressures += high && !self->pressed;
    self->pressed = high;
    self->starved = starved;
    self->gap = gap;
    self->pressed_at = now;
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_PRESSURE, WIRE_ROLE_API);
    m->pressure.on = high;
    m->pressure.full = starved;
    m->pressure.gap = (uint64_t)gap;
}

/* A full disk has its own remedy (smr/proposer/disk.c). */
bool applier_holds_writes_back(const struct applier *self)
{
    return !self->starved && (self->pressed || self->gap > 0);
}

wire_time applier_checkpoint_time(const struct applier *self, wire_time now)
{
    return wire_time_max(self->checkpoint_took, self->image != NULL ? now - self->frozen_at : 0);
}
