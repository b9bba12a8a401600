/* What a replica has room for. The log and the state each may run out of it, and the keeper tells
 * the proposers, which refuse calls (smr/proposer/disk.c). The keeper itself stores what it is
 * asked to store, unless its applier is far behind. */
#include "smr/base.h"
#include "smr/keeper/keeper_state.h"

#define LIMIT_EVERY (WIRE_PRESSURE_MS * WIRE_MS / 6)
#define LACK_PATIENCE (2 * WIRE_SECOND) /* the applier reports at least once a second */

static void judge_full(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (!self->full)
        self->full_since = now;
    self->full = self->log_room != SMR_ROOM_ENOUGH || self->is_state_full;
    keeper_tell_proposer(self, now, out);
}

void room_note_log(void *role, wire_time now, enum smr_room room, struct smr_out *out)
{
    struct keeper *self = role;
    self->log_room = room;
    judge_full(self, now, out);
}

static void send_limit(struct keeper *self, wire_replica to, struct smr_out *out)
{
    smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_ROOM, WIRE_ROLE_PROPOSER, to)
        ->room.value_bytes_max = self->value_bytes_max;
}

/* A chain's head goes by its own disk alone. */
static void tell_limit(struct keeper *self, wire_time now, struct smr_out *out)
{
    self->limit_again = now + LIMIT_EVERY;
    send_limit(self, self->self.replica, out);
    if (self->protocol->disks_vote && !ballot_is_none(self->leader) &&
        doubt_is_understood(self, self->leader.replica))
        send_limit(self, self->leader.replica, out);
}

bool room_is_short(const struct keeper *self)
{
    return self->full || smr_refuses_values(self->value_bytes_max);
}

/* Once writes are refused, nothing may change enough to make a checkpoint due. But only a
 * checkpoint gives back the room of what was deleted. */
static void ask_for_checkpoint(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (!room_is_short(self) || self->saved >= self->applied || now < self->save_again)
        return;
    self->save_again = now + WIRE_SECOND;
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_SAVE, WIRE_ROLE_APPLIER);
    m->save.slot = self->applied;
    m->save.is_for_room = true;
}

/* The actor tells people of a log without room. A state lacks room now and then until a checkpoint
 * ends, which is not worth a line. */
static void tell_people(struct keeper *self, wire_time now, struct smr_out *out)
{
    bool lacks = self->is_state_full || smr_refuses_values(self->value_bytes_max);
    if (!lacks || self->log_room != SMR_ROOM_ENOUGH)
        self->state_had_room_at = now;
    bool is_lasting = now - self->state_had_room_at >= LACK_PATIENCE;
    if (is_lasting && !self->has_told_lack)
        smr_out_warn(out,
                     "state: little room left on the disk or in its file: this replica refuses %s; "
                     "delete pairs or free some space, and it continues",
                     self->is_state_full ? "writes" : "large values");
    if (!lacks && self->has_told_lack)
        smr_out_say(out, false, "state: there is room on the disk again");
    self->has_told_lack = lacks && (is_lasting || self->has_told_lack);
}

void room_note_state(struct keeper *self, wire_time now, const struct wire_applied_body *applied,
                     struct smr_out *out)
{
    self->log.ops->leave(self->log.self, applied->need, applied->spare);
    if (applied->full != self->is_state_full) {
        self->is_state_full = applied->full;
        judge_full(self, now, out);
    }
    bool has_changed = applied->value_bytes_max != self->value_bytes_max;
    self->value_bytes_max = applied->value_bytes_max;
    if (has_changed || (self->value_bytes_max != 0 && now >= self->limit_again))
        tell_limit(self, now, out);
    ask_for_checkpoint(self, now, out);
    tell_people(self, now, out);
}

/* Returns an estimate of the bytes that are chosen and wait for the applier. A replica that needs a
 * snapshot or a damaged slot from its peers has none: its applier waits for those. */
static uint64_t backlog_bytes(const struct keeper *self)
{
    if (self->applied < self->hard.cut || self->applied >= self->hard.chosen || self->damaged != 0)
        return 0;
    uint64_t bytes_a_slot = self->log.ops->bytes(self->log.self) / (self->highest - self->hard.cut);
    return bytes_a_slot * (self->hard.chosen - self->applied);
}

bool room_refuses(const struct keeper *self, const struct wire_message *m)
{
    bool has_slots = m->type == WIRE_MESSAGE_ACCEPT || m->type == WIRE_MESSAGE_APPEND ||
                     m->type == WIRE_MESSAGE_RECORD || m->type == WIRE_MESSAGE_HAND ||
                     m->type == WIRE_MESSAGE_LEARNED;
    if (!has_slots || m->sender.replica == self->self.replica)
        return false;
    uint64_t backlog = backlog_bytes(self);
    if (self->checkpointing.backlog_bytes != 0)
        return backlog > self->checkpointing.backlog_bytes;
    return backlog > 2 * (uint64_t)WIRE_WINDOW_BYTES &&
           backlog / WIRE_CHECKPOINT_BEHIND > self->checkpointing.log_bytes;
}

void room_defer(struct keeper *self, const struct wire_message *m)
{
    size_t bytes = 0;
    for (size_t i = 0; i < self->deferred.count; i++)
        bytes += self->deferred.effects[i].message.payload->size;
    self->counters.refused_backlog++;
    if (self->deferred.count == WIRE_WINDOW_SLOTS || bytes >= (size_t)WIRE_CREDIT_BYTES)
        return;
    *smr_out_tell(&self->deferred, &self->self, m->type, WIRE_ROLE_ACCEPTOR) = *m;
    buf_ref(m->payload);
}
