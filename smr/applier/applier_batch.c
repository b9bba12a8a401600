/* Applying one batch: each command goes through the session table, so that it counts once, and then to the machine. */
#include "smr/applier/applier_state.h"

#include "wire/log/feature.h"

struct wire_message *applier_send_result(struct applier *self, struct smr_out *out, uint64_t tag,
                                         enum wire_status status, uint64_t session,
                                         struct buf *body)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_RESULT, WIRE_ROLE_API);
    m->result.tag = tag;
    m->result.status = (uint8_t)status;
    m->result.session = session;
    m->result.at = (uint64_t)self->now;
    m->result.given = self->given;
    m->payload = body == NULL ? buf_copy(span_of(NULL, 0)) : buf_ref(body);
    return m;
}

/* To the API: what may be proposed (smr/api/quest.h). */
void applier_tell_features(struct applier *self, struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_FEATURES, WIRE_ROLE_API);
    m->features.replica = self->self.replica;
    m->features.used = self->features;
}

/* Runs the machine; the answer comes back as a buf with one reference, NULL if it is empty. */
static enum wire_status run_machine(struct applier *self, const struct smr_moment *moment,
                                    struct span body, struct buf **answer)
{
    wire_writer_clear(&self->answer);
    enum wire_status status =
        self->machine.ops->apply(self->machine.self, moment, body, &self->answer);
    *answer = self->answer.size == 0 ? NULL : wire_writer_take(&self->answer);
    self->counters.applied_commands++;
    return status;
}

/* *repeated: 1 if the table had the answer. */
static enum wire_status apply_write(struct applier *self, const struct smr_moment *moment,
                                    const struct wire_command *command, uint64_t *repeated,
                                    struct buf **answer)
{
    assert(command->kind == WIRE_CALL_WRITE && *answer == NULL);
    struct smr_answer kept;
    switch (smr_sessions_judge(self->sessions, command->session, command->number, command->lowest,
                               self->log_time_ms, &kept)) {
    case SMR_CALL_REPEAT:
        self->counters.repeats_answered++;
        *repeated = 1;
        *answer = buf_ref(kept.body);
        return kept.status;
    case SMR_CALL_STALE:
        self->counters.calls_stale++;
        applier_drop(self, command);
        return WIRE_STATUS_STALE;
    case SMR_CALL_GONE:
        self->counters.sessions_unknown++;
        applier_drop(self, command);
        return WIRE_STATUS_GONE;
    case SMR_CALL_WRONG:
        return WIRE_STATUS_MALFORMED;
    case SMR_CALL_FRESH:
        break;
    }
    kept.status = run_machine(self, moment, command->body, answer);
    kept.body = *answer;
    if (smr_is_final(kept.status))
        smr_sessions_remember(self->sessions, command->session, command->number, kept,
                              &self->counters);
    return kept.status;
}

/* *session: as in RESULT. *answer: one reference or NULL. */
static enum wire_status apply_command(struct applier *self, const struct smr_moment *moment,
                                      const struct wire_command *command, uint64_t *session,
                                      struct buf **answer)
{
    if (wire_command_is_empty(command))
        *session = moment->slot;
    switch (command->kind) {
    case WIRE_CALL_WRITE:
        return apply_write(self, moment, command, session, answer);
    case WIRE_CALL_OPEN:
        *session = smr_session_id(command->session,
                                  moment->slot * WIRE_BATCH_COMMANDS_MAX + moment->index);
        smr_sessions_open(self->sessions, *session, self->log_time_ms, &self->counters);
        self->counters.sessions_opened++;
        return WIRE_STATUS_OK;
    case WIRE_CALL_CLOSE:
        if (!smr_sessions_close(self->sessions, command->session))
            return WIRE_STATUS_GONE;
        self->counters.sessions_closed++;
        return WIRE_STATUS_OK;
    case WIRE_CALL_READ:
    case WIRE_CALL_PLAIN:
        return run_machine(self, moment, command->body, answer);
    case WIRE_CALL_USE:
        self->counters.features_used += (command->number & ~self->features) != 0;
        self->features |= command->number;
        return WIRE_STATUS_OK;
    case WIRE_CALL_PAUSE:
    case WIRE_CALL_RESUME:
        if ((self->features & WIRE_FEATURE_BACKUP) == 0)
            return WIRE_STATUS_MALFORMED;
        *session = applier_pause(self, moment, command);
        return WIRE_STATUS_OK;
    case WIRE_CALL_PREFER:
        return applier_prefer(self, command);
    default:
        return WIRE_STATUS_MALFORMED;
    }
}

/* Returns the log time that the batch adds, and notes its author.
 *
 * QuePaxa's proposers measure side by side, and the sum of their times would expire keys early. A
 * proposer measures from its own last batch, or from the last foreign one that it knew of. So its
 * time counts only if no foreign batch has won a slot that was still open when it made this one. */
static uint64_t time_added_by(struct applier *self, const struct wire_batch *batch)
{
    struct smr_authorship *last = &self->last;
    if (last->author != batch->author)
        *last = (struct smr_authorship){.author = batch->author};
    uint64_t elapsed_ms = last->batches >= batch->depth ? batch->elapsed_ms : 0;
    last->batches += last->batches < WIRE_QUEPAXA_SLOTS;
    return elapsed_ms < WIRE_LOG_TIME_STEP_MS_MAX ? elapsed_ms : WIRE_LOG_TIME_STEP_MS_MAX;
}

void applier_apply_batch(struct applier *self, wire_slot slot, struct span bytes,
                         struct smr_out *out)
{
    assert(slot == self->applied + 1); /* in order, and none is skipped */
    assert(self->installing == 0 && self->freeze_until == 0);
    struct wire_batch batch = wire_batch_open(bytes);
    bool ours = batch.origin == self->self.replica && batch.origin_start == self->life;
    uint64_t step = time_added_by(self, &batch);
    self->log_time_ms += step;
    smr_sessions_expire(self->sessions, self->log_time_ms, &self->counters);
    applier_expire_pause(self);
    uint64_t features = self->features;
    if (!ours)
        self->foreign = slot; /* reads may be answered amid it */
    struct smr_moment moment = {.slot = slot, .log_time_ms = self->log_time_ms};
    struct wire_command command;
    bool has_empty_command = false;
    while (wire_batch_next(&batch, &command)) {
        struct smr_kept_answer answer = {.tag = command.tag};
        has_empty_command |= wire_command_is_empty(&command);
        moment.features = self->features;
        answer.status = apply_command(self, &moment, &command, &answer.session, &answer.body);
        if (ours)
            applier_answer(self, &command, &answer, out);
        applier_take_turn(self, out);
        buf_unref(&answer.body);
        moment.index++;
    }
    if (features != self->features)
        applier_tell_features(self, out);
    applier_answer_kept(self, out);
    applier_order_held(self, out);
    self->applied = slot;
    applier_reach(self);
    applier_digest_batch(self, bytes, step, has_empty_command, out);
    self->log_bytes += bytes.size;
    self->unreported_bytes += bytes.size;
    self->counters.applied_slots++;
    self->counters.applied_noops += batch.count == 0;
}
