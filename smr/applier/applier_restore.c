/* Loads the state from the base: at start-up, and after a snapshot has become the base. */
#include "smr/applier/applier_state.h"

#include "smr/applier/image.h"

/* Takes over the checkpoint in the base, if there is one. */
void applier_restore(struct applier *self)
{
    const struct smr_base *base = self->machine.base;
    struct buf *bytes = base == NULL ? NULL : base->ops->image(base->self);
    struct smr_image image;
    if (bytes == NULL)
        return;
    struct smr_sessions *sessions = NULL;
    bool decoded = smr_image_decode(buf_span(bytes), &image) == WIRE_OK;
    bool ours = decoded && image.cluster == self->self.cluster && image.group == self->self.group &&
                image.incarnation == self->self.incarnation;
    if (ours)
        sessions = smr_sessions_decode(image.sessions);
    if (decoded && !ours) {
        self->broken =
            "the state in the directory is that of another group or cluster: restore its own";
    } else if (sessions == NULL || !self->machine.ops->restore(self->machine.self, image.part)) {
        self->broken = "the checkpoint is malformed: restore the directory from a copy";
    } else {
        self->applied = self->saved = image.applied;
        self->log_time_ms = image.log_time_ms;
        self->last = image.last;
        self->timed_at = self->now;
        self->features = image.features;
        self->pause = image.pause;
        self->preferred = image.preferred;
        self->digests = (struct digests){0};
        applier_note_saved_live(self, applier_live_bytes(self));
    }
    if (sessions != NULL) {
        smr_sessions_free(self->sessions);
        self->sessions = sessions;
        if (self->session_count_max > 0)
            smr_sessions_bound(self->sessions, self->session_count_max);
    }
    buf_unref(&bytes);
}

void applier_send_install(struct applier *self, wire_time now, wire_slot slot, bool yes,
                          struct smr_out *out)
{
    assert(yes == (slot > self->applied)); /* the state never goes back */
    struct wire_message *m =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_INSTALL, WIRE_ROLE_CHECKPOINTER);
    m->install.slot = slot;
    m->install.yes = yes;
    self->install_retry = now + WIRE_SECOND;
}

void applier_receive_staged(struct applier *self, wire_time now, const struct wire_message *message,
                            struct smr_out *out)
{
    wire_slot slot = message->staged.slot;
    bool yes = slot > self->applied;
    if (self->installing != 0)
        return; /* STAGED will come again */
    if (yes) {
        self->installing = slot;
        self->freeze_until = 0;
    }
    applier_send_install(self, now, slot, yes, out);
}

/* A leader whose own acceptor fell behind may have ordered calls in what is skipped. */
static void tell_skipped(struct applier *self, struct smr_out *out)
{
    struct wire_message *m = smr_out_tell(out, &self->self, WIRE_MESSAGE_SKIPPED, WIRE_ROLE_API);
    m->skipped.slot = self->applied;
}

/* The checkpointer works sequentially, so no checkpoint is being written now, and the frozen
 * changes can be dropped. */
void applier_receive_installed(struct applier *self, const struct wire_message *message,
                               struct smr_out *out)
{
    if (self->installing == 0 || message->installed.slot != self->installing)
        return;
    self->installing = 0;
    if (message->installed.outcome == WIRE_OK) {
        buf_unref(&self->image);
        self->frozen_bytes = self->log_bytes = 0;
        self->refused = false;
        applier_restore(self);
        applier_reach(self);
        applier_drop_early(self);
        smr_kept_answers_free(&self->kept); /* SKIPPED answers their calls, ... */
        smr_calls_free(&self->held);        /* ... and these */
        self->foreign = self->applied;
        self->counters.takeovers++;
        tell_skipped(self, out);
        if (self->broken != NULL)
            smr_out_die(out, WIRE_DAMAGED, self->broken);
    }
    applier_apply_early(self, out);
}
