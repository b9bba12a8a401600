/* What a replica does when its own data may be wrong: its disk went back in time (history.c), or a
 * majority has other data (compare.c).
 *
 * It marks its directory and starts again. The new process is *in doubt*: it neither votes nor
 * serves, and its files stay where they are. It asks its peers how they are, and the doubt ends in
 * one of two ways.
 *
 *   give up   A majority of the group has been sound for a second, and can refill it
 *             (smr/refill.h). It sets its files aside, and starts again as a new disk. That second
 *             lets other old disks hear of their own age first.
 *   resume    No majority is left to refill anybody. If all replicas have answered, and each went
 *             back in time or has lately given up for that reason, they go on with what they
 *             have. Otherwise this may be a mistake that newer disks can undo, so only an
 *             operator's order lets them go on.
 *
 * Disks that resume may be from different moments. So each takes over the highest promise, and
 * learns all slots that any replica knows to be chosen. The one with the longest log may also hold
 * answered writes that nobody knows to be chosen. The first leader must hear of those, so only a
 * bare majority with the longest logs votes at once. The others wait until those slots are chosen.
 *
 * An outdated replica holds nothing wrong, so it goes on learning and teaching. A diverged one does
 * neither. */
#include "smr/keeper/keeper_state.h"

#include "smr/refill.h"
#include "wire/base/figures.h"
#include "wire/log/feature.h"

#define SOUND_FOR (1 * WIRE_SECOND)       /* before a peer counts as sound */
#define REPORT_LIFE (3 * WIRE_SECOND)     /* an older answer says nothing */
#define GONE_BACK_FOR (600 * WIRE_SECOND) /* a new disk says that it replaced an outdated one */
#define WARN_AFTER (5 * WIRE_SECOND)      /* a doubt that lasts so long needs a person */

/* Peers drop the messages of a start below one that they know. Each of them may know a few more
 * starts than the accuser. */
enum { STARTS_SKIPPED = 100 };

static void store_and_start_again(struct keeper *self, const struct wire_marks *marks,
                                  const char *why, struct smr_out *out)
{
    if (self->log.ops->put_marks(self->log.self, marks))
        smr_out_die(out, WIRE_AGAIN, why);
    else
        smr_out_die(out, WIRE_FAILED,
                    "this replica's data are in doubt, and it cannot note that in its directory: "
                    "free some space, or repair the disk");
}

/* --- the beginning ---------------------------------------------------------------------------- */

/* A chain's last member may hold answered entries that no other replica has. In the other
 * protocols a majority has each of them. */
void doubt_disk(struct keeper *self, uint64_t known_start, const struct wire_sender *accuser,
                struct smr_out *out)
{
    if (self->marks.doubt != WIRE_DOUBT_NONE)
        return;
    const struct wire_marks marks = {
        .doubt = WIRE_DOUBT_OUTDATED,
        .is_copy = self->marks.is_copy,
        .opponents = self->marks.opponents,
        .least_start =
            (known_start > self->self.start ? known_start : self->self.start) + STARTS_SKIPPED,
        .slot = self->protocol->disks_vote ? self->hard.chosen : self->highest,
        .accuser_nonce = accuser == NULL ? 0 : accuser->birth.nonce,
        .accuser_start = accuser == NULL ? 0 : accuser->start};
    store_and_start_again(self, &marks,
                          "this replica's disk went back in time, or a copy of it has run "
                          "elsewhere: a peer remembers it in a later state",
                          out);
}

void doubt_data(struct keeper *self, wire_slot slot, struct smr_out *out)
{
    if (self->marks.doubt != WIRE_DOUBT_DIVERGED)
        store_and_start_again(
            self, &(struct wire_marks){.doubt = WIRE_DOUBT_DIVERGED, .slot = slot},
            "the data of this replica differ from those of a majority of its group", out);
}

/* No head may take those slots for the continuation of its own log, and only a person may give them
 * up. */
void doubt_chain(struct keeper *self, struct smr_out *out)
{
    store_and_start_again(
        self, &(struct wire_marks){.doubt = WIRE_DOUBT_DIVERGED, .slot = WIRE_MARKS_NO_REFILL},
        "this replica has acknowledged writes that its chain lacks, and stays outside. Stop it and "
        "move its "
        "directory away: madkv-admin salvage reads them there. Then start it on an empty one",
        out);
}

void doubt_load(struct keeper *self, wire_time now)
{
    self->marks = self->log.ops->marks(self->log.self);
    self->doubt.gone_back_until = now + GONE_BACK_FOR;
    if (self->marks.doubt == WIRE_DOUBT_NONE)
        return;
    self->votes = false;
    self->doubt.ask_at = now;
    self->doubt.warn_at = now + WARN_AFTER;
}

/* --- asking and answering --------------------------------------------------------------------- */

static enum wire_soundness own_soundness(const struct keeper *self)
{
    if (self->marks.doubt == WIRE_DOUBT_DIVERGED)
        return WIRE_SOUNDNESS_DIVERGED;
    bool is_empty_member =
        !self->protocol->disks_vote && self->highest == 0 && self->self.birth.generation > 1;
    if (!self->hard.admitted || is_empty_member)
        return WIRE_SOUNDNESS_NEW;
    if (self->marks.doubt == WIRE_DOUBT_OUTDATED)
        return self->adopted ? WIRE_SOUNDNESS_RESUMING : WIRE_SOUNDNESS_OUTDATED;
    if (only_voter_is_new(self))
        return WIRE_SOUNDNESS_DAMAGED;
    bool holds_all = self->protocol->disks_vote || self->is_whole_member;
    return keeper_is_fit(self) && holds_all ? WIRE_SOUNDNESS_SOUND : WIRE_SOUNDNESS_DAMAGED;
}

/* In doubt it is the one of this start, so that all replicas rank the logs alike. */
static wire_slot own_highest(const struct keeper *self)
{
    return self->marks.doubt == WIRE_DOUBT_NONE ? self->highest : self->history.loaded.chosen;
}

/* A keeper speaks as a learner through its own connections, and as an acceptor through its peers'. */
static struct wire_message *reply(struct keeper *self, enum wire_type type,
                                  const struct wire_message *to, struct smr_out *out)
{
    const struct wire_sender *as =
        to->sender.role == WIRE_ROLE_ACCEPTOR ? &self->learner : &self->self;
    return smr_out_send(out, SMR_SEND, as, type, to->sender.role, to->sender.replica);
}

static void describe(const struct keeper *self, bool asks, uint64_t at, struct wire_message *m)
{
    m->soundness = (struct wire_soundness_body){.asks = asks,
                                                .at = at,
                                                .soundness = (uint8_t)own_soundness(self),
                                                .has_gone_back = self->marks.has_gone_back,
                                                .promised = self->hard.promised,
                                                .chosen = self->hard.chosen,
                                                .highest = own_highest(self),
                                                .accuser_nonce = self->marks.accuser_nonce,
                                                .accuser_start = self->marks.accuser_start};
}

/* A manager on an empty directory gets no answer through the door, so silence counts for yes. */
bool doubt_is_understood(const struct keeper *self, wire_replica peer)
{
    const struct peer_program *program = &self->peers.known[peer].process.program;
    return peer != self->self.replica &&
           (!program->has_answered || (program->known & WIRE_FEATURE_DOUBT) != 0);
}

/* A question of a replica that resumes also makes its commit urgent. */
void doubt_ask_all(struct keeper *self, wire_time now, struct smr_out *out)
{
    enum smr_effect_kind how = self->adopted ? SMR_SEND_DURABLE : SMR_SEND;
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        if (doubt_is_understood(self, peer))
            describe(self, true, (uint64_t)now,
                     smr_out_send(out, how, &self->learner, WIRE_MESSAGE_SOUNDNESS,
                                  WIRE_ROLE_ACCEPTOR, peer));
    }
}

/* A disk from before its group grew does not know that seat, and has no connection to it. */
void doubt_ask_back(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    if (self->marks.doubt != WIRE_DOUBT_NONE && doubt_is_understood(self, m->sender.replica))
        describe(self, true, (uint64_t)self->now, reply(self, WIRE_MESSAGE_SOUNDNESS, m, out));
}

static void note_report(struct keeper *self, wire_replica peer, struct peer_report report)
{
    struct peer_report *last = &self->peers.known[peer].process.report;
    if (report.asked_at <= last->asked_at || report.asked_at > self->now)
        return;
    if (report.soundness == WIRE_SOUNDNESS_SOUND && report.chosen >= self->marks.slot)
        report.sound_since = last->sound_since != 0 ? last->sound_since : report.asked_at;
    *last = report;
}

/* Release 744dade knows no SOUNDNESS. A diverged replica asks it for its newest digest, since it
 * keeps none as old as the own one. */
void doubt_note_compared(struct keeper *self, const struct wire_message *m)
{
    const struct wire_compared_body *said = &m->compared;
    bool is_sound = said->votes && said->slot != 0;
    if (!doubt_is_understood(self, m->sender.replica) && m->sender.stamp <= self->self.stamp)
        note_report(self, m->sender.replica,
                    (struct peer_report){.asked_at = self->now,
                                         .soundness = is_sound ? WIRE_SOUNDNESS_SOUND
                                                               : WIRE_SOUNDNESS_DAMAGED,
                                         .chosen = said->chosen,
                                         .highest = said->chosen});
}

/* A manager on an empty directory takes itself for the first disk until voters tell it better. */
void doubt_note_refused(struct keeper *self, const struct wire_message *m)
{
    if (m->type == WIRE_MESSAGE_SOUNDNESS && !m->soundness.asks &&
        m->soundness.soundness == WIRE_SOUNDNESS_NEW && m->sender.birth.generation <= 1)
        note_report(self, m->sender.replica,
                    (struct peer_report){.asked_at = (wire_time)m->soundness.at,
                                         .soundness = WIRE_SOUNDNESS_NEW,
                                         .has_gone_back = m->soundness.has_gone_back});
}

/* The accuser may have gone back in time as well, while the accused was starting again and could
 * not notice. A process that accused it has met an earlier start of it. */
static bool has_forgotten_accusation(const struct keeper *self, const struct wire_message *m)
{
    const struct wire_soundness_body *said = &m->soundness;
    bool has_met_earlier = self->peers.known[m->sender.replica].least_start < m->sender.start;
    return said->accuser_nonce != 0 && said->accuser_nonce == self->self.birth.nonce &&
           (said->accuser_start > self->self.start ||
            (said->accuser_start == self->self.start && !has_met_earlier));
}

void doubt_receive(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_soundness_body *said = &m->soundness;
    if (said->soundness >= WIRE_SOUNDNESSES || m->sender.replica == self->self.replica) {
        self->counters.senseless_messages++;
        return;
    }
    if (has_forgotten_accusation(self, m))
        doubt_disk(self, said->accuser_start, NULL, out);
    /* The peer knows of its lost past, and must not be accused of it again once it resumes. */
    if (said->soundness == WIRE_SOUNDNESS_RESUMING)
        self->peers.known[m->sender.replica].disk.history = (struct peer_history){0};
    /* The peer may go back in time next, and no later leader may then use its ballots again. */
    if (self->marks.doubt == WIRE_DOUBT_OUTDATED && said->soundness != WIRE_SOUNDNESS_DIVERGED)
        birth_promise(self, said->promised, out);
    if (said->asks && m->sender.stamp < self->self.stamp)
        reply(self, WIRE_MESSAGE_ELECTORATE, m, out)->electorate.known = self->electorate;
    if (said->asks)
        describe(self, false, said->at, reply(self, WIRE_MESSAGE_SOUNDNESS, m, out));
    else if (m->sender.stamp <= self->self.stamp) /* else this replica counts the wrong seats */
        note_report(self, m->sender.replica,
                    (struct peer_report){.asked_at = (wire_time)said->at,
                                         .soundness = said->soundness,
                                         .has_gone_back = said->has_gone_back,
                                         .chosen = said->chosen,
                                         .highest = said->highest});
}

/* --- the end ---------------------------------------------------------------------------------- */

/* The peers' recent answers, as sets of seats. */
struct census {
    unsigned with[WIRE_SOUNDNESSES]; /* by what they said */
    unsigned sound;                  /* they have been sound for long enough */
    unsigned gone_back;              /* their disks have lately replaced outdated ones */
    unsigned silent;                 /* they have not answered lately */
};

static struct census take_census(const struct keeper *self, wire_time now)
{
    struct census census = {0};
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        const struct peer_report *report = &self->peers.known[peer].process.report;
        if (peer == self->self.replica)
            continue;
        if (report->asked_at == 0 || now - report->asked_at > REPORT_LIFE) {
            census.silent |= 1U << peer;
            continue;
        }
        census.with[report->soundness] |= 1U << peer;
        census.gone_back |= (unsigned)report->has_gone_back << peer;
        if (report->sound_since != 0 && report->asked_at - report->sound_since >= SOUND_FOR)
            census.sound |= 1U << peer;
    }
    return census;
}

static unsigned voters_in(const struct census *census)
{
    return census->with[WIRE_SOUNDNESS_SOUND] | census->with[WIRE_SOUNDNESS_DAMAGED];
}

static unsigned outdated_in(const struct census *census)
{
    return census->with[WIRE_SOUNDNESS_OUTDATED] | census->with[WIRE_SOUNDNESS_RESUMING];
}

bool doubt_could_fetch_from(const struct keeper *self, wire_replica peer)
{
    const struct census census = take_census(self, self->now);
    return (voters_in(&census) >> peer & 1U) != 0 &&
           self->peers.known[peer].process.report.chosen >= self->marks.slot;
}

/* A replica that takes itself for the whole group was accused by a seat that it has yet to hear
 * of. */
static bool may_resume(const struct keeper *self, wire_time now, const struct census *census)
{
    unsigned old_disks = 1 + (unsigned)__builtin_popcount(voters_in(census) | outdated_in(census));
    if (own_soundness(self) != WIRE_SOUNDNESS_OUTDATED ||
        old_disks < smr_quorum(self->replica_count))
        return false;
    unsigned others = voters_in(census) | census->with[WIRE_SOUNDNESS_NEW] |
                      census->with[WIRE_SOUNDNESS_DIVERGED];
    bool is_ordered = now < self->keep.until && (census->silent >> self->keep.replica & 1U) == 0;
    bool is_unanimous = census->silent == 0 && (others & ~census->gone_back) == 0 &&
                        !keeper_is_alone(self) &&
                        !smr_can_refill(&self->electorate, self->self.replica, voters_in(census));
    return is_ordered || is_unanimous || census->with[WIRE_SOUNDNESS_RESUMING] != 0;
}

static void resume(struct keeper *self, wire_time now, const struct census *census,
                   struct smr_out *out)
{
    wire_slot chosen = self->hard.chosen;
    wire_slot own = own_highest(self);
    wire_slot highest = own;
    unsigned ahead = (unsigned)__builtin_popcount(voters_in(census)); /* of this one, in voting */
    for (wire_replica peer = 0; peer < self->replica_count; peer++) {
        const struct peer_report *report = &self->peers.known[peer].process.report;
        if (peer == self->self.replica ||
            ((census->silent | census->with[WIRE_SOUNDNESS_DIVERGED]) >> peer & 1U) != 0)
            continue;
        if (report->chosen > chosen)
            chosen = report->chosen;
        if (report->highest > highest)
            highest = report->highest;
        if ((outdated_in(census) >> peer & 1U) != 0)
            ahead += report->highest > own || (report->highest == own && peer < self->self.replica);
    }
    bool waits = self->protocol->disks_vote && ahead >= smr_quorum(self->replica_count);
    if (waits && highest > chosen)
        chosen = highest;
    smr_out_warn(out, "most disks of this group went back in time: this replica goes on with the "
                      "newest data that any of them has");
    birth_adopt(self, now, chosen, out);
}

/* Its peers need to see it resume before it starts again. */
static void end_resuming(struct keeper *self, const struct census *census, struct smr_out *out)
{
    if (self->hard.chosen < self->wanted || census->with[WIRE_SOUNDNESS_OUTDATED] != 0)
        return;
    if (self->state_dirty)
        keeper_put_state(self, out);
    if (self->durable_puts == self->puts)
        store_and_start_again(self,
                              &(struct wire_marks){.is_copy = self->marks.is_copy,
                                                   .opponents = self->marks.opponents},
                              "this replica has caught up with the others, and votes again", out);
}

static void decide(struct keeper *self, wire_time now, struct smr_out *out)
{
    const struct census census = take_census(self, now);
    if (own_soundness(self) == WIRE_SOUNDNESS_RESUMING)
        end_resuming(self, &census, out);
    else if (smr_can_refill(&self->electorate, self->self.replica, census.sound))
        smr_out_die(out, self->marks.doubt == WIRE_DOUBT_OUTDATED ? WIRE_OUTDATED : WIRE_DIVERGED,
                    "a majority of its group can refill this replica, so it sets its files aside "
                    "and becomes a new disk");
    else if (may_resume(self, now, &census))
        resume(self, now, &census, out);
}

void doubt_wake(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (now < self->doubt.ask_at)
        return;
    self->doubt.ask_at = now + self->timing.resend;
    if (self->replays_to != 0)
        return;
    decide(self, now, out);
    doubt_ask_all(self, now, out);
    if (now < self->doubt.warn_at || self->adopted)
        return;
    self->doubt.warn_at = WIRE_NEVER;
    smr_out_warn(out, "this replica's data are in doubt, and too few sound replicas can refill it: "
                      "it keeps its files, and neither votes nor serves; 'madkv-admin status' "
                      "says what to do");
}

void doubt_figures(const struct keeper *self, struct wire_writer *out)
{
    if (self->marks.has_gone_back)
        wire_figure_number(out, "acceptor.has_gone_back", 1);
    if (self->marks.doubt != WIRE_DOUBT_NONE)
        wire_figure_number(out, "acceptor.doubt", self->marks.doubt);
    if (self->marks.slot == WIRE_MARKS_NO_REFILL)
        wire_figure_number(out, "acceptor.is_ahead", 1);
    if (self->marks.is_copy)
        wire_figure_number(out, "acceptor.is_copy", 1);
}
