/* Applying one batch: each command goes through the session table, so that it counts once, and then to the machine. */
#include "smr/applier/applier_state.h"

#include "wire/log/feature.h"

struct wire_message *applier_send_result(struct applier *self, struct smr_out *out, uint64_t tag,
                                         enum wire_status status, struct buf *body)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_RESULT, WIRE_ROLE_API);
    m->result.tag = tag;
    m->result.status = (uint8_t)status;
    m->result.at = (uint64_t)self->now;
    if (body != NULL && applier_has_room(self))
        self->given_at = self->now;
    m->result.given = self->given += buf_span(body).size;
    m->result.scanned = self->call_scanned;
    self->call_scanned = 0;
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

/* *repeated: set if the table had the answer. */
static enum wire_status apply_write(struct applier *self, const struct smr_moment *moment,
                                    const struct wire_command *command, bool *repeated,
                                    struct buf **answer)
{
    assert(command->kind == WIRE_CALL_WRITE && *answer == NULL);
    struct smr_answer kept;
    switch (smr_sessions_judge(self->sessions, command->session, command->number, command->lowest,
                               self->log_time_ms, &kept)) {
    case SMR_CALL_REPEAT:
        self->counters.repeats_answered++;
        *repeated = true;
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
    if (command->gap != 0 &&
        !smr_sessions_has_applied(self->sessions, command->session, command->number - command->gap))
        return applier_holds_predecessor(self, command, self->held.count) ? SMR_NOT_NOW
                                                                          : WIRE_STATUS_BUSY;
    kept.status = run_machine(self, moment, command->body, answer);
    kept.body = *answer;
    if (smr_is_final(kept.status))
        smr_sessions_remember(self->sessions, command->session, command->number, kept,
                              (moment->features & WIRE_FEATURE_TRIM) != 0, &self->counters);
    return kept.status;
}

/* Fills in the answer, but for its tag and its status. */
static enum wire_status apply_command(struct applier *self, const struct smr_moment *moment,
                                      const struct wire_command *command,
                                      struct smr_kept_answer *answer)
{
    if (wire_command_is_empty(command))
        answer->slot = moment->slot;
    switch (command->kind) {
    case WIRE_CALL_WRITE:
        return apply_write(self, moment, command, &answer->is_repeated, &answer->body);
    case WIRE_CALL_OPEN:
        answer->session = smr_session_id(command->session,
                                         moment->slot * WIRE_BATCH_COMMANDS_MAX + moment->index);
        smr_sessions_open(self->sessions, answer->session, self->log_time_ms, &self->counters);
        self->counters.sessions_opened++;
        return WIRE_STATUS_OK;
    case WIRE_CALL_CLOSE:
        if (!smr_sessions_close(self->sessions, command->session))
            return WIRE_STATUS_GONE;
        self->counters.sessions_closed++;
        return WIRE_STATUS_OK;
    case WIRE_CALL_READ:
    case WIRE_CALL_PLAIN:
        return run_machine(self, moment, command->body, &answer->body);
    case WIRE_CALL_USE:
        self->counters.features_used += (command->number & ~self->features) != 0;
        self->features |= command->number;
        return WIRE_STATUS_OK;
    case WIRE_CALL_PAUSE:
    case WIRE_CALL_RESUME:
        if ((self->features & WIRE_FEATURE_BACKUP) == 0)
            return WIRE_STATUS_MALFORMED;
        answer->slot = applier_pause(self, moment, command);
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

void smr_applier_skip_to(struct smr_role applier, wire_slot slot, struct span batch)
{
    struct applier *self = applier.self;
    struct wire_batch rest = wire_batch_open(batch);
    struct wire_command command;
    struct smr_answer kept;
    assert(slot > self->applied && self->open.bytes == NULL);
    self->applied = slot - 1;
    if (self->features == 0)
        self->features = self->machine.ops->features & ~(uint64_t)WIRE_FEATURES_OF_MESSAGES;
    while (wire_batch_next(&rest, &command)) {
        if (command.kind == WIRE_CALL_WRITE && command.session != 0 &&
            smr_sessions_judge(self->sessions, command.session, command.number, 0,
                               self->log_time_ms, &kept) == SMR_CALL_GONE)
            smr_sessions_open(self->sessions, command.session, self->log_time_ms, &self->counters);
    }
}

void applier_open_batch(struct applier *self, struct buf *bytes)
{
    struct open_batch *open = &self->open;
    assert(open->bytes == NULL && self->installing == 0 && self->freeze_until == 0);
    *open = (struct open_batch){.bytes = buf_ref(bytes),
                                .rest = wire_batch_open(buf_span(bytes)),
                                .features = self->features};
    open->is_ours =
        open->rest.origin == self->self.replica && open->rest.origin_start == self->life;
    open->step_ms = time_added_by(self, &open->rest);
    self->log_time_ms += open->step_ms;
    open->moment = (struct smr_moment){.slot = self->applied + 1, .log_time_ms = self->log_time_ms};
    smr_sessions_expire(self->sessions, self->log_time_ms, &self->counters);
    applier_expire_pause(self);
    if (!open->is_ours)
        self->foreign = open->moment.slot; /* reads may be answered amid it */
}

static void close_batch(struct applier *self, struct smr_out *out)
{
    struct open_batch *open = &self->open;
    struct span bytes = buf_span(open->bytes);
    if (open->features != self->features)
        applier_tell_features(self, out);
    applier_answer_kept(self, out);
    applier_order_held(self, out);
    self->applied = open->moment.slot;
    applier_reach(self);
    applier_digest_batch(self, bytes, open->step_ms, open->has_empty_command, out);
    self->log_bytes += bytes.size;
    self->unreported_bytes += bytes.size;
    self->counters.applied_slots++;
    self->counters.applied_noops += open->rest.count == 0;
    buf_unref(&open->bytes);
}

/* Tells the machine of this command and of the next ones. */
static void prefetch(const struct applier *self, struct wire_batch rest,
                     struct wire_command command)
{
    enum {
        LINE_BYTES = 64,
        BODY_BYTES_MAX = 1024
    }; /* the processor goes on through a longer one by itself */
    struct span bodies[SMR_PREFETCH_MAX];
    size_t count = 0;
    do {
        bodies[count++] = command.body;
        for (size_t at = LINE_BYTES; at < command.body.size && at < BODY_BYTES_MAX;
             at += LINE_BYTES)
            __builtin_prefetch(command.body.data + at, 0, 2);
    } while (count < SMR_PREFETCH_MAX && wire_batch_next(&rest, &command));
    if (count > 1)
        self->machine.ops->prefetch(self->machine.self, bodies, count);
}

/* A batch waits even after its last command, or batches of one command would never wait. A backup's
 * freeze is due at the end of its batch, so such a batch does not wait. */
bool applier_apply_batch(struct applier *self, struct smr_out *out)
{
    struct open_batch *open = &self->open;
    struct wire_command command;
    assert(open->moment.slot == self->applied + 1); /* in order, and none is skipped */
    assert(open->bytes != NULL && self->installing == 0);
    while (wire_batch_next(&open->rest, &command)) {
        struct smr_kept_answer answer = {.tag = command.tag};
        if (open->moment.index % SMR_PREFETCH_MAX == 0 && self->machine.ops->prefetch != NULL)
            prefetch(self, open->rest, command);
        open->has_empty_command |= wire_command_is_empty(&command);
        open->moment.features = self->features;
        answer.status = apply_command(self, &open->moment, &command, &answer);
        bool is_large = open->is_ours && applier_is_large(self, answer.body);
        if (open->is_ours || self->serves)
            applier_count_scans(self);
        open->has_yielded = self->call_scanned > 0 && applier_yields(self);
        if (open->is_ours)
            applier_answer(self, &command, &answer, out);
        else
            self->call_scanned = 0; /* no caller of this replica pays for it */
        applier_take_turn(self, out);
        buf_unref(&answer.body);
        open->moment.index++;
        if (((is_large && !applier_has_room(self)) || open->has_yielded) && self->freeze_until == 0)
            return false;
    }
    close_batch(self, out);
    return true;
}
