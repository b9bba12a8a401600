/* The applier of a paused group (smr/applier/pause.h): it applies, and keeps its answers back. */
#include "smr/applier/applier_state.h"

#include "wire/log/batch.h"

#define TICK (200 * WIRE_MS)
/* The checkpoint that is under way may take so long; then this replica gives no backup. Not longer
 * than the pause lasts, as a group of one replica applies nothing meanwhile. */
#define FREEZE_PATIENCE (WIRE_PAUSE_MS * WIRE_MS)

uint64_t applier_pause(struct applier *self, const struct smr_moment *moment,
                       const struct wire_command *command)
{
    if (command->kind == WIRE_CALL_RESUME)
        return smr_pause_end(&self->pause, command->session, command->number) ? command->number : 0;
    struct smr_pause wanted = {.id = command->session,
                               .slot = moment->slot,
                               .since_ms = moment->log_time_ms,
                               .giver = (wire_replica)command->number};
    bool was_paused = self->pause.id != 0;
    wire_slot slot = smr_pause_begin(&self->pause, &wanted);
    if (was_paused || slot == 0)
        return slot;
    self->counters.pauses++;
    if (command->number == self->self.replica && self->machine.base != NULL)
        self->freeze_until = self->now + FREEZE_PATIENCE;
    return slot;
}

void applier_expire_pause(struct applier *self)
{
    bool was_paused = self->pause.id != 0;
    smr_pause_expire(&self->pause, self->log_time_ms);
    self->counters.pauses_expired += was_paused && self->pause.id == 0;
}

static void send_answer(struct applier *self, const struct smr_kept_answer *answer,
                        struct smr_out *out)
{
    struct wire_message *m =
        applier_send_result(self, out, answer->tag, answer->status, answer->body);
    m->result.session = answer->session;
    m->result.slot = answer->slot;
    m->result.is_repeated = answer->is_repeated;
}

void applier_answer(struct applier *self, const struct wire_command *command,
                    const struct smr_kept_answer *answer, struct smr_out *out)
{
    bool is_free = command->kind == WIRE_CALL_PAUSE || command->kind == WIRE_CALL_RESUME;
    if (answer->status == SMR_NOT_NOW) {
        applier_hold(self, command);
        return;
    }
    if (self->pause.id == 0 || is_free) {
        send_answer(self, answer, out);
        return;
    }
    self->counters.answers_kept++;
    /* The applier cannot wait for room, as it has to reach RESUME. So the client asks again. */
    const struct smr_kept_answer again = {.tag = answer->tag, .status = WIRE_STATUS_IN_DOUBT};
    bool fits =
        self->kept.bytes < (size_t)WIRE_UNTAKEN_BYTES || !applier_is_large(self, answer->body);
    smr_kept_answers_add(&self->kept, fits ? answer : &again);
}

void applier_answer_kept(struct applier *self, struct smr_out *out)
{
    if (self->pause.id != 0 || self->kept.count == 0)
        return;
    for (size_t i = 0; i < self->kept.count; i++)
        send_answer(self, &self->kept.answers[i], out);
    smr_kept_answers_free(&self->kept);
}

void applier_tick(struct applier *self, wire_time now, struct smr_out *out)
{
    if (self->pause.id == 0) {
        self->tick_due = WIRE_NEVER;
        return;
    }
    if (self->tick_due == WIRE_NEVER)
        self->tick_due = now + TICK;
    if (now < self->tick_due)
        return;
    self->tick_due = now + TICK;
    smr_out_tell(out, &self->self, WIRE_MESSAGE_CHORE, WIRE_ROLE_API)->payload =
        buf_copy(span_of(NULL, 0));
}
