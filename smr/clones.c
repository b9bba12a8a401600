#include "smr/clones.h"

void smr_clone_forget(struct smr_clone_check *self)
{
    *self = (struct smr_clone_check){.tag = self->tag};
}

enum smr_clone_verdict smr_clone_judge(struct smr_clone_check *self, wire_time now,
                                       const struct wire_sender *sender)
{
    if (self->start == 0 || sender->start == self->start ||
        !birth_equal(sender->birth, self->birth))
        return SMR_CLONE_PASS;
    bool is_overdue = now - self->asked_at >= SMR_CLONE_WAIT;
    bool is_stale = now - self->asked_at >= 2 * SMR_CLONE_WAIT; /* this thread may have stalled */
    if (self->suspect == 0 || (is_overdue && (self->was_heard || is_stale))) {
        self->was_heard = false;
        self->suspect = sender->start;
        self->asked_at = now;
        self->tag++;
        return SMR_CLONE_ASK;
    }
    if (!is_overdue)
        return SMR_CLONE_HOLD;
    smr_clone_forget(self);
    return SMR_CLONE_PASS;
}

/* Only the answer to the question counts: the process may have sent any other before it ended. The
 * birth in that answer is the one that a manager had before its rebirth. */
uint64_t smr_clone_hear(struct smr_clone_check *self, const struct wire_message *message)
{
    uint64_t suspect = self->suspect;
    if (message->sender.start != self->start)
        smr_clone_forget(self);
    if (message->type != WIRE_MESSAGE_STATUS) {
        self->birth = message->sender.birth;
        self->start = message->sender.start;
        self->was_heard = true;
        return 0;
    }
    if (self->start == 0 || message->status.tag != self->tag)
        return 0;
    self->suspect = 0;
    return suspect;
}
