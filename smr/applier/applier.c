/* The role: which file takes which message, what is due when, and reports to the acceptor. */
#include "smr/applier/applier_state.h"

#include <stdlib.h>

#include "wire/log/feature.h"

#define TAKEN_PATIENCE (1 * WIRE_SECOND) /* then the API is taken to have said it, and the edge to have refused it */

/* What holds before and after every step. */
static void check(const struct applier *self)
{
    assert(self->saved <= self->applied && self->reported <= self->applied);
    assert(self->image == NULL ? self->frozen_bytes == 0 : self->frozen <= self->applied);
    assert(self->installing == 0 || self->installing > self->applied);
    assert(self->taken <= self->given);
}

static void receive(struct applier *self, wire_time now, const struct wire_message *message,
                    struct smr_out *out)
{
    assert(message->sender.replica == self->self.replica); /* siblings only */
    self->now = now;
    smr_steps_note(&self->steps, now);
    if (message->type == WIRE_MESSAGE_CHOSEN) {
        applier_receive_chosen(self, message, out);
    } else if (message->type == WIRE_MESSAGE_CHECKPOINTED) {
        applier_receive_checkpointed(self, now, message, out);
    } else if (message->type == WIRE_MESSAGE_ADMIN) {
        applier_receive_order(self, now, message, out);
    } else if (message->type == WIRE_MESSAGE_FLUSHED) {
        applier_receive_flushed(self, now, message->flushed.slot, out);
    } else if (message->type == WIRE_MESSAGE_SAVE) {
        applier_receive_save(self, now, message, out);
    } else if (message->type == WIRE_MESSAGE_STAGED) {
        applier_receive_staged(self, now, message, out);
    } else if (message->type == WIRE_MESSAGE_INSTALLED) {
        applier_receive_installed(self, message, out);
    } else if (message->type == WIRE_MESSAGE_FEATURES_ASK) {
        applier_tell_features(self, out);
    } else if (message->type == WIRE_MESSAGE_PARK) {
        applier_park(self, message);
    } else if (message->type == WIRE_MESSAGE_SUBMIT) {
        applier_receive_appeal(self, message, out);
    } else if (message->type == WIRE_MESSAGE_TAKEN) {
        applier_make_room(self, message->taken.given, out);
    } else if (message->type == WIRE_MESSAGE_PING) {
        struct wire_pong_body *pong = &smr_steps_answer(&self->steps, &self->self, message, out)->pong;
        pong->commit = applier_holds_writes_back(self) ? (uint64_t)applier_checkpoint_time(self, now) : 0;
        pong->pingable = (self->features & ~(uint64_t)WIRE_FEATURES_FORMAT_8) != 0;
    } else {
        assert(message->type == WIRE_MESSAGE_READ_AT);
        applier_receive_read(self, message, out);
    }
}

static void applier_receive(void *role, wire_time now, const struct wire_message *message,
                            struct smr_out *out)
{
    check(role);
    receive(role, now, message, out);
    check(role);
}

/* Tells the acceptor where to feed from: at start, on progress, and now and then, since a message to
 * it may be refused. */
static void report(struct applier *self, wire_time now, struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_APPLIED, WIRE_ROLE_ACCEPTOR);
    m->applied.slot = self->applied;
    m->applied.saved = self->saved;
    m->applied.need = applier_unreserved_need(self);
    m->applied.spare = self->spare;
    self->reported_limit = applier_limit_of(self);
    m->applied.full = self->reported_limit.is_full;
    m->applied.value_bytes_max = self->reported_limit.value_bytes_max;
    m->applied.features = self->features;
    m->applied.cluster = smr_summarize(&self->machine).cluster;
    m->applied.checkpoint_time = (uint64_t)applier_checkpoint_time(self, now);
    self->reported = self->applied;
    self->reported_saved = self->saved;
    self->unreported_bytes = 0;
    self->report_deadline = now + WIRE_SECOND;
    applier_tell_preferred(self, now, out);
    applier_repeat_digest(self, now, out);
}

/* The acceptor feeds far ahead, so it need not hear of every slot. */
static void report_progress(struct applier *self, wire_time now, struct smr_out *out)
{
    bool saved = self->machine.base != NULL && self->reported_saved != self->saved;
    bool enough = self->company == 0 || saved ||
                  self->applied - self->reported >= WIRE_COMPANY_SLOTS ||
                  self->unreported_bytes >= WIRE_COMPANY_BYTES;
    if (enough)
        report(self, now, out);
    else if (self->report_deadline > now + self->company)
        self->report_deadline = now + self->company;
}

static void applier_settle(void *role, wire_time now, struct smr_out *out)
{
    struct applier *self = role;
    check(self);
    if (self->has_gathered)
        applier_answer_waiting(self, out);
    if (self->machine.base == NULL) {
        self->saved = self->applied; /* memory only: nothing is ever read back */
    } else {
        applier_look_for_room(self, now);
        applier_checkpoint_if_due(self, now, out);
    }
    applier_take_turn(self, out); /* a query may have let others go on */
    applier_press(self, now, out);
    applier_tell_division(self, now, out);
    applier_index(self, now);
    applier_do_chore(self, now, out);
    applier_tick(self, now, out);
    applier_wake_watches(self, now, out);
    struct applier_limit limit = applier_limit_of(self);
    if (limit.is_full != self->reported_limit.is_full || limit.value_bytes_max != self->reported_limit.value_bytes_max)
        report(self, now, out);
    else if (self->reported != self->applied || self->reported_saved != self->saved)
        report_progress(self, now, out);
    self->scanned = smr_scanned_bytes(&self->machine); /* no call pays for the work above */
    if (!applier_yields(self))
        self->step_scanned = 0;
    check(self);
}

static void applier_wake(void *role, wire_time now, struct smr_out *out)
{
    struct applier *self = role;
    if (self->broken != NULL)
        smr_out_die(out, WIRE_DAMAGED, self->broken);
    if (self->image != NULL && self->installing == 0 && now >= self->retry)
        applier_try_again(self, now, out);
    if (self->installing != 0 && now >= self->install_retry)
        applier_send_install(self, now, self->installing, true, out);
    if (!applier_has_room(self) && now >= self->given_at + TAKEN_PATIENCE) {
        self->now = now; /* or the next wait for room would be over at once */
        applier_make_room(self, self->given, out);
    }
    if (applier_yields(self)) {
        self->now = now;
        smr_steps_note(&self->steps, now);
        self->step_scanned = 0;
        applier_make_room(self, self->taken, out);
    }
    applier_index(self, now);
    if (now >= self->chore_due)
        applier_do_chore(self, now, out);
    if (now >= self->tick_due)
        applier_tick(self, now, out);
    if (self->freeze_until != 0 && now >= self->freeze_until) {
        applier_freeze_for_backup(self, now, out);
        applier_apply_early(self, out);
    }
    if (now >= self->report_deadline)
        report(self, now, out);
    applier_wake_watches(self, now, out);
    check(self);
}

static wire_time applier_deadline(const void *role)
{
    const struct applier *self = role;
    wire_time first = wire_time_min(self->report_deadline, wire_time_min(self->chore_due, self->tick_due));
    if (applier_yields(self))
        return self->now;
    if (self->installing != 0)
        first = wire_time_min(first, self->install_retry);
    else if (self->image != NULL)
        first = wire_time_min(first, self->retry);
    if (!applier_has_room(self))
        first = wire_time_min(first, self->given_at + TAKEN_PATIENCE);
    if (self->freeze_until != 0)
        first = wire_time_min(first, self->freeze_until);
    first = wire_time_min(first, applier_index_deadline(self));
    return wire_time_min(first, applier_watch_deadline(self));
}

static void applier_destroy(void *role)
{
    struct applier *self = role;
    for (size_t i = 0; i < self->read_count; i++)
        buf_unref(&self->reads[i].body);
    free(self->reads);
    applier_drop_early(self);
    smr_kept_answers_free(&self->kept);
    smr_calls_free(&self->held);
    smr_sessions_free(self->sessions);
    buf_unref(&self->image);
    self->machine.ops->destroy(self->machine.self);
    wire_writer_free(&self->answer);
    free(self);
}

static const struct smr_role_ops applier_ops = {
    .name = "applier",
    .receive = applier_receive,
    .settle = applier_settle,
    .wake = applier_wake,
    .deadline = applier_deadline,
    .figures = applier_figures,
    .destroy = applier_destroy,
};

struct smr_role smr_applier_new(const struct smr_config *config, struct smr_machine machine)
{
    struct applier *self = wire_calloc(1, sizeof *self);
    self->self = config->self;
    self->self.role = WIRE_ROLE_APPLIER;
    self->life = smr_life(&config->self);
    self->machine = machine;
    self->replica_count = config->replica_count;
    self->has_one_reader = config->protocol == WIRE_PROTOCOL_MULTIPAXOS || config->protocol == WIRE_PROTOCOL_RAFT;
    self->sessions = smr_sessions_new();
    self->flush = config->timing.flush;
    self->company = config->timing.company;
    self->chore_due = self->tick_due = WIRE_NEVER;
    self->checkpointing = config->checkpointing;
    if (self->checkpointing.unsaved_bytes_max == 0)
        self->checkpointing.unsaved_bytes_max = WIRE_UNSAVED_BYTES_MAX;
    if (self->checkpointing.changed_bytes > self->checkpointing.unsaved_bytes_max / 2)
        self->checkpointing.changed_bytes = self->checkpointing.unsaved_bytes_max / 2;
    self->untaken_max = smr_untaken_bytes(config);
    self->session_count_max = config->session_count_max;
    if (config->session_count_max > 0)
        smr_sessions_bound(self->sessions, config->session_count_max);
    applier_restore(self);
    applier_reach(self);
    self->counters.restores = self->applied > 0;
    return (struct smr_role){.ops = &applier_ops, .self = self};
}

void smr_applier_serve(struct smr_role applier)
{
    assert(applier.ops == &applier_ops);
    ((struct applier *)applier.self)->serves = true;
}

const struct smr_counters *smr_applier_counters(struct smr_role applier)
{
    assert(applier.ops == &applier_ops);
    return &((struct applier *)applier.self)->counters;
}

bool smr_applier_is_paused(struct smr_role applier)
{
    assert(applier.ops == &applier_ops);
    return ((struct applier *)applier.self)->pause.id != 0;
}

wire_slot smr_applier_applied(struct smr_role applier)
{
    assert(applier.ops == &applier_ops);
    return ((struct applier *)applier.self)->applied;
}

uint64_t smr_applier_log_time_ms(struct smr_role applier)
{
    assert(applier.ops == &applier_ops);
    return ((const struct applier *)applier.self)->log_time_ms;
}

bool smr_applier_is_amid_batch(struct smr_role applier)
{
    assert(applier.ops == &applier_ops);
    return ((const struct applier *)applier.self)->open.bytes != NULL;
}

uint64_t smr_applier_digest(struct smr_role applier)
{
    assert(applier.ops == &applier_ops);
    return applier_state_digest(applier.self);
}
