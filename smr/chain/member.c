#include "smr/chain/member.h"

#include "smr/keeper/keeper_state.h"
#include "wire/log/batch.h"

static bool is_own(const struct keeper *self, const struct wire_message *m)
{
    return m->sender.replica == self->self.replica;
}

static struct wire_message *tell(struct keeper *self, struct smr_out *out,
                                 enum smr_effect_kind kind, enum wire_type type,
                                 wire_replica replica)
{
    return smr_out_send(out, kind, &self->self, type, WIRE_ROLE_PROPOSER, replica);
}

/* Another replica acts in a newer epoch: the own forwarder asks the managers for it. */
static void say_newer(struct keeper *self, struct wire_ballot newer, struct smr_out *out)
{
    struct wire_message *n = tell(self, out, SMR_SEND, WIRE_MESSAGE_NACK, self->self.replica);
    n->nack.ballot = self->hard.promised;
    n->nack.promised = newer;
    n->nack.chosen = self->hard.chosen;
}

/* Is it of the epoch that was adopted here? */
static bool is_current(struct keeper *self, const struct wire_message *m,
                       struct wire_ballot ballot, struct smr_out *out)
{
    if (ballot_equal(ballot, self->hard.promised) && !ballot_is_none(ballot))
        return true;
    self->counters.refused_epochs++;
    keeper_nack(self, m, ballot, 0, out);
    if (!is_own(self, m) && ballot_less(self->hard.promised, ballot))
        say_newer(self, ballot, out);
    return false;
}

/* The own forwarder adopts an epoch, or asks again what is stored in it. Nothing is done in the epoch
 * before it is durable, since the answer is what the forwarder waits for. A head that compares logs asks too, and gets
 * its answer only once no older epoch can add to this log. */
static void receive_prepare(struct keeper *self, const struct wire_message *m,
                            struct smr_out *out)
{
    struct wire_ballot ballot = m->prepare.ballot;
    bool damaged = false;
    if (!is_own(self, m) && !is_current(self, m, ballot, out))
        return;
    if (ballot_less(ballot, self->hard.promised)) {
        self->counters.refused_epochs++;
        keeper_nack(self, m, ballot, 0, out);
        return;
    }
    wire_slot from = m->prepare.from;
    wire_slot through = keeper_list(self, from, self->highest, false, &damaged, out);
    if (ballot_less(self->hard.promised, ballot)) {
        self->counters.promises++;
        self->hard.promised = ballot;
        keeper_put_state(self, out);
    }
    struct wire_message *n =
        tell(self, out, SMR_SEND_DURABLE, WIRE_MESSAGE_PROMISE, m->sender.replica);
    n->promise.ballot = ballot;
    n->promise.from = from;
    n->promise.through = through;
    n->promise.last = damaged || through >= self->highest;
    n->promise.damaged = damaged;
    n->promise.chosen = self->hard.chosen;
    n->promise.cut = self->hard.cut;
    n->payload = wire_writer_take(&self->scratch);
}

/* --- slots -------------------------------------------------------------------------------------- */

static void say_accepted(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_message *n =
        tell(self, out, SMR_SEND_DURABLE, WIRE_MESSAGE_ACCEPTED, m->sender.replica);
    n->accepted.ballot = m->accept.ballot;
    n->accepted.slot = m->accept.slot;
    n->accepted.chosen = self->hard.chosen;
}

static void say_stored(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    say_accepted(self, m, out);
    if (is_own(self, m))
        return;
    struct wire_message *n =
        tell(self, out, SMR_SEND_DURABLE, WIRE_MESSAGE_STORED, self->self.replica);
    n->stored.ballot = m->accept.ballot;
    n->stored.slot = m->accept.slot;
    n->payload = buf_ref(m->payload);
}

/* Whatever value the message has, this log has the one that counts, and perhaps from a newer epoch. So a predecessor
 * need not send it again; but the own forwarder must not take it for stored in its epoch, and is told instead how far
 * the bar is. */
static void say_acknowledged(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    assert(m->accept.slot <= self->hard.chosen);
    self->told_chosen = 0;
    if (!is_own(self, m))
        say_accepted(self, m, out);
}

static void store(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    assert(ballot_equal(m->accept.ballot, self->hard.promised)); /* only in the adopted epoch */
    assert(m->accept.slot > self->hard.chosen);
    const struct smr_log_entry *have;
    enum wire_error error = keeper_slot(self, m->accept.slot, &have, out);
    if (error == WIRE_FAILED)
        return;
    bool same = error == WIRE_OK && wire_batch_checksum(buf_span(have->batch)) ==
                                        wire_batch_checksum(buf_span(m->payload));
    if (error == WIRE_OK && ballot_equal(have->ballot, m->accept.ballot) && !same &&
        !is_own(self, m)) {
        /* What is passed on has one value in an epoch. A head that starts again may have stored a slot
         * behind a gap, passed nothing on, and gives it another value now. */
        self->counters.senseless_messages++;
        return;
    }
    if (same && ballot_equal(have->ballot, m->accept.ballot)) {
        self->counters.accepts_again++;
    } else {
        struct smr_log_entry entry = {
            .slot = m->accept.slot, .ballot = m->accept.ballot, .batch = m->payload};
        self->counters.accepts++;
        keeper_store(self, &entry, out);
    }
    say_stored(self, m, out);
}

static void receive_slot(struct keeper *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    struct wire_ballot ballot = m->accept.ballot;
    wire_slot slot = m->accept.slot;
    if (!is_current(self, m, ballot, out))
        return;
    if (slot <= self->hard.chosen) {
        self->counters.accepts_again++;
        say_acknowledged(self, m, out);
    } else if (slot > self->hard.chosen + WIRE_AHEAD_SLOTS || !keeper_has_place(self, slot)) {
        self->counters.accepts_ahead++;
        keeper_nack(self, m, ballot, slot, out);
    } else {
        store(self, m, out);
    }
    learner_note_chosen(self, now, ballot, m->accept.chosen, out);
}

static void receive_choose(struct keeper *self, wire_time now, const struct wire_message *m,
                           struct smr_out *out)
{
    if (is_current(self, m, m->choose.ballot, out))
        learner_note_chosen(self, now, m->choose.ballot, m->choose.chosen, out);
}

/* --- what is for the own forwarder -------------------------------------------------------------- */

/* What the message says of its sender and epoch; false: it is none of those that are handed on. */
static bool read_talk(const struct wire_message *m, struct wire_ballot *ballot, wire_replica *from)
{
    switch (m->type) {
#define TALK(NAME, name)                                                                           \
    case WIRE_MESSAGE_##NAME:                                                                      \
        *ballot = m->name.ballot;                                                                  \
        *from = m->name.from;                                                                      \
        return true;
        TALK(LINK, link)
        TALK(LINKED, linked)
        TALK(TAIL_ASK, tail_ask)
        TALK(TAIL_TELL, tail_tell)
#undef TALK
    default:
        return false;
    }
}

static void hand_on(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_ballot ballot;
    wire_replica from;
    if (!read_talk(m, &ballot, &from) || from != m->sender.replica || is_own(self, m)) {
        self->counters.senseless_messages++;
        return;
    }
    if (!is_current(self, m, ballot, out))
        return;
    struct wire_message *n = tell(self, out, SMR_SEND, m->type, self->self.replica);
    struct wire_sender own = n->sender;
    *n = *m;
    n->sender = own;
}

/* An older program would drop the slots that it cannot read, and so stop the chain. It gets no answer: the managers
 * make no member of a replica that does not reach all members. */
static void receive_greet(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (!is_current(self, m, m->greet.ballot, out) || !programs_is_fit(self, m->sender.replica))
        return;
    struct wire_message *n =
        tell(self, out, SMR_SEND, WIRE_MESSAGE_GREETED, m->sender.replica);
    n->greeted.ballot = m->greet.ballot;
}

static void receive_from_forwarder(struct keeper *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out)
{
    switch (m->type) {
    case WIRE_MESSAGE_PREPARE:
        receive_prepare(self, m, out);
        break;
    case WIRE_MESSAGE_ACCEPT:
        receive_slot(self, now, m, out);
        break;
    case WIRE_MESSAGE_CHOOSE:
        receive_choose(self, now, m, out);
        break;
    case WIRE_MESSAGE_CATCH_UP:
        learner_receive_catch_up(self, now, m, out);
        break;
    case WIRE_MESSAGE_GREET:
        receive_greet(self, m, out);
        break;
    default:
        hand_on(self, m, out);
        break;
    }
}

static void tell_bar(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (self->told_chosen == self->hard.chosen)
        return;
    self->told_chosen = self->hard.chosen;
    keeper_tell_proposer(self, now, out);
}

/* A forwarder signs for itself, and its epochs are judged one by one. */
static bool fits_any(const struct wire_message *m)
{
    (void)m;
    return true;
}

struct smr_role smr_member_new(const struct smr_config *config, struct smr_log log)
{
    static const struct keeper_protocol chain = {
        .receive = receive_from_forwarder,
        .fits = fits_any,
        .settle = tell_bar,
        .counts_what_is_held = true,
    };
    return smr_keeper_new(config, log, &chain);
}
