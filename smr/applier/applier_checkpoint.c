/* Checkpoints: when to begin one, freezing the state for the checkpointer, and what follows its answer. */
#include "smr/applier/applier_state.h"

#include "smr/applier/image.h"

#define CHECKPOINT_AGAIN                                                                           \
    (5 * WIRE_SECOND) /* then the request is repeated: a full queue may have dropped it */
#define UNREAD_PATIENCE                                                                            \
    (1 * WIRE_SECOND) /* a backup begins to read its checkpoint within this time */

static void send_checkpoint(struct applier *self, wire_time now, struct smr_out *out)
{
    assert(self->image != NULL && self->installing == 0);
    struct wire_message *m =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_CHECKPOINT, WIRE_ROLE_CHECKPOINTER);
    m->checkpoint.slot = self->frozen;
    m->checkpoint.attempt = ++self->attempt;
    if (self->awaits_flush)
        self->frozen_at = now; /* that wait does not make checkpoints slow */
    self->is_idle = self->awaits_flush = false;
    m->payload = buf_ref(self->image);
    self->retry = now + CHECKPOINT_AGAIN;
}

/* The log first records that the frozen slot is chosen. After a crash, a checkpoint that is ahead
 * of the log replaces it (learner_jump). The peers may not know yet that the slot is chosen, so all
 * would need snapshots, which do not fit on full disks. The wait is limited, since the log may never
 * get the slot. */
static void ask_for_flush(struct applier *self, wire_time now, struct smr_out *out)
{
    smr_out_tell(out, &self->self, WIRE_MESSAGE_FLUSH, WIRE_ROLE_ACCEPTOR)->flush.slot =
        self->frozen;
    self->awaits_flush = true;
    self->is_idle = false;
    self->retry = now + self->flush;
}

void applier_receive_flushed(struct applier *self, wire_time now, wire_slot slot,
                             struct smr_out *out)
{
    if (self->awaits_flush && self->image != NULL && self->installing == 0 && slot == self->frozen)
        send_checkpoint(self, now, out);
}

/* Staggers checkpoints. Replicas apply the same slots, so all would write theirs at once, and
 * clients would wait. A higher replica number makes the first checkpoint earlier, and from then on
 * a majority is always free. A replica that catches up skips checkpoints, unless unsaved data grow
 * too large. */
static uint64_t due_after(const struct applier *self, uint64_t whole)
{
    if (self->is_behind)
        return whole < UINT64_MAX / WIRE_CHECKPOINT_BEHIND ? whole * WIRE_CHECKPOINT_BEHIND
                                                           : UINT64_MAX;
    return self->froze ? whole : whole - whole / self->replica_count * self->self.replica;
}

static bool is_due(const struct applier *self)
{
    const struct smr_checkpointing *when = &self->checkpointing;
    const struct smr_summary summary = smr_summarize(&self->machine);
    uint64_t unsaved = summary.unsaved_bytes;
    return self->applied > self->saved &&
           (self->in_a_hurry || unsaved >= due_after(self, when->changed_bytes) ||
            self->has_shrunk || summary.wants_checkpoint ||
            unsaved >= when->unsaved_bytes_max / 2 ||
            self->log_bytes >= due_after(self, when->log_bytes) ||
            self->applied - self->saved >= due_after(self, when->slots));
}

static void freeze(struct applier *self, wire_time now, struct smr_out *out)
{
    assert(self->machine.base != NULL);
    assert(self->image == NULL); /* one at a time */
    assert(self->open.bytes == NULL);
    self->frozen_bytes = smr_summarize(&self->machine).unsaved_bytes;
    struct wire_writer sessions = {0}, part = {0}, whole = {0};
    smr_sessions_encode(self->sessions, &sessions);
    self->machine.ops->freeze(self->machine.self, &part);
    struct smr_image image = {.applied = self->applied,
                              .cluster = self->self.cluster,
                              .incarnation = self->self.incarnation,
                              .group = self->self.group,
                              .log_time_ms = self->log_time_ms,
                              .last = self->last,
                              .features = self->features,
                              .pause = self->pause,
                              .preferred = self->preferred,
                              .sessions = wire_writer_span(&sessions),
                              .part = wire_writer_span(&part)};
    smr_image_encode(&image, &whole);
    wire_writer_free(&sessions); /* before the next copy is made */
    wire_writer_free(&part);
    self->image = wire_writer_take(&whole);
    self->image_size = buf_span(self->image).size;
    self->frozen = self->applied;
    self->frozen_at = now;
    self->frozen_commands = self->counters.applied_commands;
    self->frozen_live = applier_live_bytes(self);
    self->froze = true;
    self->in_a_hurry = false;
    self->log_bytes = 0;
    wire_writer_free(&whole);
    if (self->flush > 0)
        ask_for_flush(self, now, out);
    else
        send_checkpoint(self, now, out);
}

/* The last checkpoint is still being written or read, a snapshot is being installed, or a batch is open. */
static bool is_busy(const struct applier *self, wire_time now)
{
    return self->image != NULL || self->installing != 0 || now < self->unread_until ||
           self->open.bytes != NULL;
}

void applier_checkpoint_if_due(struct applier *self, wire_time now, struct smr_out *out)
{
    if (!is_busy(self, now) && is_due(self))
        freeze(self, now, out);
}

/* Retries a checkpoint. A retry saves the same frozen changes, so later deletions would free
 * nothing on a full disk. If they make the checkpoint smaller, the state is frozen anew. */
void applier_try_again(struct applier *self, wire_time now, struct smr_out *out)
{
    const struct smr_machine_ops *ops = self->machine.ops;
    if (!self->refused || !self->is_idle || self->open.bytes != NULL || ops->unfreeze == NULL ||
        !ops->unfreeze(self->machine.self)) {
        send_checkpoint(self, now, out);
        return;
    }
    buf_unref(&self->image);
    freeze(self, now, out);
}

/* This replica was chosen to give a backup of the state after the slot that it has just applied. The backup begins
 * again elsewhere if an earlier checkpoint takes too long. */
void applier_freeze_for_backup(struct applier *self, wire_time now, struct smr_out *out)
{
    if (self->freeze_until == 0)
        return;
    if (self->image == NULL) {
        freeze(self, now, out);
        self->given_slot = self->frozen;
    }
    if (self->given_slot == self->applied || now >= self->freeze_until)
        self->freeze_until = 0;
}

/* Once per checkpoint, however often it is tried. */
static void note_unsaved(struct applier *self, wire_time now)
{
    const struct smr_event *last = smr_events_last(&self->events);
    if (last == NULL || last->name != SMR_EVENT_UNSAVED || last->number != self->frozen)
        smr_events_add_number(&self->events, now, SMR_EVENT_UNSAVED, self->frozen);
}

static void say_outcome(const struct applier *self, struct smr_out *out)
{
    if (self->refused)
        smr_out_say(out, false, "checkpoints succeed again");
    else
        smr_out_warn(out, "a checkpoint has failed: the disk, its quota or the state's file is "
                          "full; this replica tries again each second; free some space, or delete "
                          "the newest pairs while it can still store the deletes");
}

void applier_receive_checkpointed(struct applier *self, wire_time now,
                                  const struct wire_message *message, struct smr_out *out)
{
    if (self->image == NULL || message->checkpointed.slot != self->frozen)
        return; /* a stale or repeated answer */
    if (self->refused != (message->checkpointed.outcome != WIRE_OK))
        say_outcome(self, out);
    self->refused = message->checkpointed.outcome != WIRE_OK;
    self->is_idle = message->checkpointed.attempt == self->attempt;
    if (self->refused) {
        self->counters.checkpoints_failed++;
        self->retry = now + WIRE_SECOND;
        note_unsaved(self, now);
        return;
    }
    self->counters.checkpoints++;
    self->saved = self->frozen;
    self->saved_at = self->look_at = now;
    applier_note_saved_live(self, self->frozen_live);
    self->checkpoint_took = now - self->frozen_at;
    wire_histogram_add(&self->checkpoint_us, self->checkpoint_took);
    smr_events_add_number(&self->events, now, SMR_EVENT_CHECKPOINT, self->saved);
    self->frozen_bytes = 0;
    buf_unref(&self->image);
    self->machine.ops->thaw(self->machine.self);
    if (self->saved == self->given_slot)
        self->unread_until = now + UNREAD_PATIENCE;
    applier_freeze_for_backup(self, now, out);
    applier_apply_early(self, out);
}

/* A checkpoint now, whether or not one is due. */
void applier_receive_order(struct applier *self, wire_time now, const struct wire_message *message,
                           struct smr_out *out)
{
    assert(message->admin.action == WIRE_ADMIN_CHECKPOINT);
    bool in_memory = self->machine.base == NULL;
    enum wire_admin_outcome outcome = in_memory            ? WIRE_ADMIN_FAILED
                                      : is_busy(self, now) ? WIRE_ADMIN_BUSY
                                                           : WIRE_ADMIN_DONE;
    if (outcome == WIRE_ADMIN_DONE && self->applied > self->saved)
        freeze(self, now, out);
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_ADMIN_DONE, WIRE_ROLE_API);
    m->admin_done.tag = message->admin.tag;
    m->admin_done.outcome = (uint8_t)outcome;
}

/* Makes a checkpoint of that slot or a later one, for a peer that has lost its state. A request
 * that comes too early is ignored, and its sender repeats it. */
void applier_receive_save(struct applier *self, wire_time now, const struct wire_message *message,
                          struct smr_out *out)
{
    bool idle = self->machine.base != NULL && !is_busy(self, now);
    if (!idle || self->applied < message->save.slot || self->saved >= message->save.slot ||
        (message->save.is_for_room && applier_spares_view(self)))
        return;
    self->counters.checkpoints_for_peers++;
    freeze(self, now, out);
}
