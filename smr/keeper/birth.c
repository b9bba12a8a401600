/* Births: which disk this replica speaks from, and whether it may vote.
 *
 * A disk that is empty, or whose hard state is damaged, has forgotten what it promised and accepted; if
 * it voted as if it never had, two majorities might have nobody in common (Michael, Ports, Sharma and
 * Szekeres, "Recovering Shared Objects Without Stable Storage", DISC 2017). So each disk has a birth,
 * and a new one votes in one of two ways:
 *
 *   first    No other disk of this replica ever voted. Servers know from the managers, before they
 *            start. A manager asks the others: f + 1 of the 2f must have written its birth down and know
 *            no other. If anybody remembers any ballot, f of them must be voters: for whoever let an
 *            earlier disk vote were f + 1 of the others, so one of any f would know it.
 *   reborn   f + 1 voters of the others must have written its birth down, and then told which ballot
 *            they promised and up to which slot they voted. It promises the highest ballot, and votes
 *            once it holds what was chosen in every slot up to the highest one, and once every lease
 *            that the old disk may have granted has run out.
 *
 * Why that is enough. Let the old disk's vote in ballot B count in a majority. None of the f others in it
 * knew of the new disk when it voted there: votes carry the births their acceptor knows, and a proposer
 * drops a vote of an older disk than any vote beside it names. So the f + 1 answers hold one of them,
 * given after its vote: the ballot promised here is at least B, and if the vote was for a slot, the
 * highest slot is at least that one, so its chosen value is held before anything else can be voted for.
 *
 * The answers must fit together in the same way: one from a disk older than any other answer names does
 * not count, and the births they name are taken over, or two replicas reborn at the same time might
 * each count what the other has forgotten. Whoever does not vote is no witness, so if more than f are
 * reborn at once, all of them wait.
 *
 * Managers that all lost their disks would take each other for first ones, and found another cluster. So one that has found
 * servers of a cluster neither votes nor writes a new disk down before a voter has answered it. Neither does one that awaits
 * the order to bootstrap, until that comes.
 *
 * A manager is reborn only where its peers look for it: once a message has come that a proposer of theirs sent by
 * itself.
 *
 * No two disks of one generation ever vote: f + 1 others wrote down each that does, and nobody writes
 * down two of a generation. A manager takes the generation after the highest it hears of, once f + 1 voters
 * have answered it; the birth is then in its hard state. Servers have theirs logged by the managers. Only a disk that votes
 * may push out another one of its generation (that one was wiped half reborn): it shows itself to each
 * peer at each start, and whenever it is told that it is not known.
 *
 * Where the number of replicas changes, "the others" are the voters of the newest settled electorate. The next one must
 * name the new disk, or be settled itself before anybody is asked: else the old disk may have voted among seats that are
 * not asked. A manager always waits until it is settled, and then takes a generation from that electorate's own range, since
 * the new voters may not have heard of all its earlier disks. So does a manager that joins a group. A change from or to
 * one replica cannot be settled without replica 0; only_voter.c has the rules for its new disk.
 *
 * Answers are collected in memory: a process that dies before it may vote begins anew. */
#include "smr/keeper/keeper_state.h"

enum { UNSOUGHT_MAX = 10 }; /* looks, some seconds: then people are told why nothing happens */
enum { GENERATIONS = 1000 }; /* of managers in each electorate: disk 2001 is the first of electorate 2 */

/* An answer goes with the disk that gave it, as soon as anybody names a newer one (smr/peer.h). */
static const struct birth_answer *answer_of(const struct keeper *self, wire_replica peer)
{
    return &self->peers.known[peer].disk.answer;
}

/* The first so many seats are asked. */
static uint8_t witnesses(const struct keeper *self)
{
    return self->electorate.before != 0 ? self->electorate.before : self->electorate.voters;
}

static unsigned others_needed(const struct keeper *self)
{
    return smr_quorum(witnesses(self));
}

static bool waits_for_voter(const struct keeper *self)
{
    return self->has_predecessor || self->awaits_bootstrap;
}

static bool may_ask(const struct keeper *self)
{
    return self->electorate.before == 0 || self->electorate.disks[self->self.replica] >= self->self.birth.generation;
}

enum wire_standing birth_standing(const struct keeper *self)
{
    if (self->votes)
        return WIRE_STANDING_VOTES;
    if (self->self.birth.generation <= 1 && self->other == 0)
        return WIRE_STANDING_FIRST;
    return self->adopted ? WIRE_STANDING_CATCHING_UP : WIRE_STANDING_ASKING;
}

struct wire_generations birth_generations(const struct keeper *self)
{
    struct wire_generations known;
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        known.of[i] = self->hard.births[i].generation;
    return known;
}

/* --- the own disk --------------------------------------------------------------------------------- */

static void speak_from(struct keeper *self, struct wire_birth birth)
{
    self->self.birth = self->learner.birth = birth;
    smr_peer_become(&self->peers.known[self->self.replica], birth, self->self.start);
}

static void forget_answers(struct keeper *self)
{
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        self->peers.known[i].disk.answer = (struct birth_answer){0};
    self->adopted = false;
    self->wanted = 0;
    self->other = 0;
}

void birth_load(struct keeper *self)
{
    wire_replica own = self->self.replica;
    if (!self->protocol->disks_vote)
        self->hard.admitted = true; /* somebody else says which disks count */
    self->votes = self->hard.admitted;
    self->birth_deadline = 0;
    if (self->hard.births[own].generation > self->self.birth.generation)
        speak_from(self, self->hard.births[own]);
    if (!self->votes && self->self.birth.generation > 1)
        self->counters.rebirths_begun++;
    for (int i = 0; i < self->peers.replica_count; i++) {
        if (i != own && self->hard.births[i].generation > 0)
            smr_peer_become(&self->peers.known[i], self->hard.births[i], 0);
    }
}

void birth_ask_anew(struct keeper *self, wire_time now)
{
    if (self->hard.admitted || self->adopted)
        return;
    forget_answers(self);
    self->birth_deadline = now;
}

/* A manager learned that another disk was here before. */
static void take_next_birth(struct keeper *self, wire_time now, struct smr_out *out)
{
    assert(self->self.group == WIRE_GROUP_MANAGERS); /* a server gets its births from the managers */
    assert(!self->hard.admitted);
    struct wire_random random = {.state = self->self.birth.nonce ^ self->seed};
    struct wire_birth birth = {.generation = self->other + 1, .nonce = wire_random_next(&random) | 1};
    self->hard.births[self->self.replica] = birth;
    keeper_put_state(self, out);
    speak_from(self, birth);
    forget_answers(self);
    self->counters.rebirths_begun++;
    self->birth_deadline = now;
    keeper_tell_proposer(self, now, out);
}

/* --- births of peers ------------------------------------------------------------------------------ */

/* That replica speaks from that disk, and no longer from any other. */
static void record(struct keeper *self, wire_replica replica, struct wire_birth birth,
                   struct smr_out *out)
{
    assert(replica != self->self.replica);
    assert(birth.generation >= self->hard.births[replica].generation);
    self->hard.births[replica] = birth;
    if (!birth_equal(self->peers.known[replica].birth, birth))
        smr_peer_become(&self->peers.known[replica], birth, 0);
    self->counters.births_recorded++;
    keeper_put_state(self, out);
}

/* A manager's disk may take a generation, and get lost before anybody has written it down. The next disk then takes a
 * lower one, and a late message of the lost disk must not shut it out. */
void birth_prefer_recorded(struct keeper *self, const struct wire_message *m)
{
    wire_replica from = m->sender.replica;
    if (self->self.group != WIRE_GROUP_MANAGERS || from >= self->peers.replica_count || from == self->self.replica)
        return;
    struct wire_birth recorded = self->hard.births[from];
    if (recorded.generation > 0 && birth_equal(m->sender.birth, recorded) &&
        !birth_equal(self->peers.known[from].birth, recorded))
        smr_peer_become(&self->peers.known[from], recorded, 0);
}

static void answer_birth(struct keeper *self, const struct wire_message *m, enum wire_role to,
                         struct smr_out *out)
{
    const struct wire_birth *known = &self->hard.births[m->sender.replica];
    struct wire_message *n = smr_out_send(out, SMR_SEND_DURABLE, &self->self,
                                          WIRE_MESSAGE_BIRTH_KNOWN, to, m->sender.replica);
    n->birth_known.nonce = m->sender.birth.nonce;
    n->birth_known.recorded = birth_equal(*known, m->sender.birth);
    n->birth_known.generation = known->generation;
    n->birth_known.votes = self->votes && !only_voter_is_new(self);
    n->birth_known.promised = self->hard.promised;
    n->birth_known.highest = self->highest;
    for (int i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        wire_births_set(&n->birth_known.births, i, self->hard.births[i]);
}

void birth_receive(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_birth birth = m->sender.birth;
    const struct wire_birth *known = &self->hard.births[m->sender.replica];
    if (m->sender.replica == self->self.replica || (waits_for_voter(self) && !m->birth.admitted))
        return;
    bool pushes_out = m->birth.admitted && birth.generation == known->generation;
    if (birth.generation > known->generation || (pushes_out && !birth_equal(birth, *known)))
        record(self, m->sender.replica, birth, out);
    answer_birth(self, m, WIRE_ROLE_LEARNER, out);
}

/* A disk that was replaced is told by the connection that its question came through: the newer one may have taken over
 * the other (actors/runtime/actor.h). */
void birth_refuse(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    wire_replica from = m->sender.replica;
    const struct wire_birth *known = &self->hard.births[from];
    bool asks = m->type == WIRE_MESSAGE_ASK || m->type == WIRE_MESSAGE_ASK_VOTE ||
                m->type == WIRE_MESSAGE_HEARTBEAT || m->type == WIRE_MESSAGE_LEARN || m->type == WIRE_MESSAGE_SOUNDNESS;
    if (!asks || from == self->self.replica || known->generation == 0 ||
        birth_equal(m->sender.birth, *known))
        return;
    answer_birth(self, m, WIRE_ROLE_LEARNER, out);
    if (m->sender.role == WIRE_ROLE_PROPOSER && m->sender.birth.generation < known->generation)
        answer_birth(self, m, WIRE_ROLE_PROPOSER, out);
}

/* --- may it vote? --------------------------------------------------------------------------------- */

static unsigned count_answers(const struct keeper *self, bool of_voters)
{
    unsigned count = 0;
    for (wire_replica i = 0; i < witnesses(self); i++)
        count += answer_of(self, i)->recorded && (answer_of(self, i)->votes || !of_voters);
    return count;
}

/* A new birth puts the disk before out of date for good, so it is taken only where it will come to vote. If
 * too many were started on wrong directories, the right ones must still be good. */
static bool others_vote(const struct keeper *self)
{
    unsigned voters = 0;
    for (wire_replica i = 0; i < self->replica_count; i++)
        voters += answer_of(self, i)->given && answer_of(self, i)->votes;
    return voters >= others_needed(self);
}

/* Nor is it taken by a process that has the flags of this manager, but is at another address: its peers know where the
 * manager is, and that one may be well. */
static bool may_be_reborn(const struct keeper *self)
{
    return others_vote(self) && self->sought && self->electorate.before == 0;
}

/* Returns the highest generation that a new disk of this manager must assume to be taken. */
static uint32_t generations_taken(const struct keeper *self)
{
    if (self->self.group != WIRE_GROUP_MANAGERS)
        return 0;
    return self->electorate.number > 0 ? self->electorate.number * GENERATIONS : self->self.replica >= witnesses(self);
}

/* QuePaxa promises nothing; there a slot shows that the group has voted. */
static bool anybody_promised(const struct keeper *self)
{
    for (wire_replica i = 0; i < self->replica_count; i++) {
        if (answer_of(self, i)->given && (!ballot_is_none(answer_of(self, i)->promised) || answer_of(self, i)->highest > 0))
            return true;
    }
    return false;
}

static bool is_first(const struct keeper *self)
{
    return count_answers(self, false) >= others_needed(self) &&
           (!anybody_promised(self) || count_answers(self, true) >= others_needed(self) - 1);
}

/* A chain's epochs are no promises. */
void birth_promise(struct keeper *self, struct wire_ballot highest, struct smr_out *out)
{
    assert(!self->votes);
    if (!self->protocol->disks_vote)
        return;
    if (self->protocol->compares_logs)
        highest.replica = WIRE_NO_REPLICA; /* above every candidate of that round */
    if (ballot_less(self->hard.promised, highest))
        keeper_promise(self, highest, out);
}

void birth_adopt(struct keeper *self, wire_time now, wire_slot wanted, struct smr_out *out)
{
    assert(!self->votes && !self->adopted);
    self->wanted = wanted;
    self->adopted = true;
    /* A process on the old disk may live yet: until now it could renew its leases, and grant others theirs. */
    self->helps_after = now + smr_lease_granted(SMR_LEASE_MAX);
    keeper_tell_proposer(self, now, out);
    learner_ask_if_wanting(self, now, out);
}

/* Enough have answered: from here on nothing below what they promised is promised here. */
static void adopt(struct keeper *self, wire_time now, struct smr_out *out)
{
    struct wire_ballot highest = self->hard.promised;
    wire_slot wanted = self->hard.chosen;
    for (wire_replica i = 0; i < self->replica_count; i++) {
        const struct birth_answer *answer = answer_of(self, i);
        if (!answer->recorded || !answer->votes)
            continue;
        if (ballot_less(highest, answer->promised))
            highest = answer->promised;
        if (answer->highest > wanted)
            wanted = answer->highest;
    }
    birth_promise(self, highest, out);
    birth_adopt(self, now, wanted, out);
}

static void admit(struct keeper *self, struct smr_out *out)
{
    assert(self->adopted || self->self.birth.generation <= 1); /* a later disk has asked its peers */
    self->counters.rebirths += self->self.birth.generation > 1;
    self->hard.admitted = true;
    keeper_put_state(self, out);
}

void birth_receive_order(struct keeper *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_message *n = smr_out_tell(out, &self->self, WIRE_MESSAGE_ADMIN_DONE, WIRE_ROLE_API);
    n->admin_done.tag = m->admin.tag;
    n->admin_done.outcome = self->has_predecessor ? WIRE_ADMIN_FAILED : WIRE_ADMIN_DONE;
    if (!self->awaits_bootstrap)
        return;
    self->awaits_bootstrap = false;
    if (keeper_is_alone(self))
        admit(self, out);
}

void birth_settle(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (self->hard.admitted || !self->loaded || waits_for_voter(self) || self->marks.doubt != WIRE_DOUBT_NONE)
        return;
    if (!self->adopted && self->self.birth.generation <= generations_taken(self) && self->other < generations_taken(self))
        self->other = generations_taken(self);
    if (self->other != 0) {
        if (may_be_reborn(self))
            take_next_birth(self, now, out);
        return;
    }
    if (self->self.birth.generation <= 1) {
        if (is_first(self))
            admit(self, out);
        return;
    }
    if (only_voter_is_new(self)) {
        if (only_voter_prepare(self, now, out))
            admit(self, out);
        return;
    }
    if (!self->adopted && may_ask(self) && count_answers(self, true) >= others_needed(self))
        adopt(self, now, out);
    if (self->adopted && self->hard.chosen >= self->wanted && now >= self->helps_after)
        admit(self, out);
}

void birth_durable(struct keeper *self, wire_time now, struct smr_out *out)
{
    if (self->votes || !self->hard.admitted || self->marks.doubt != WIRE_DOUBT_NONE)
        return;
    self->votes = true;
    forget_answers(self);
    self->birth_deadline = now; /* to show itself to all */
    keeper_tell_proposer(self, now, out);
}

/* --- asking the others ---------------------------------------------------------------------------- */

void birth_show(struct keeper *self, wire_replica peer, struct smr_out *out)
{
    struct wire_message *m = smr_out_send(out, SMR_SEND_DURABLE, &self->learner, WIRE_MESSAGE_BIRTH,
                                          WIRE_ROLE_ACCEPTOR, peer);
    m->birth.admitted = self->votes;
}

static bool must_ask(const struct keeper *self, wire_replica peer)
{
    bool answered = answer_of(self, peer)->recorded && (self->votes || answer_of(self, peer)->votes);
    return peer != self->self.replica && !self->adopted && !answered;
}

/* A manager that could be reborn if its peers looked for it here: they have answered, and need not be asked again. */
static bool is_unsought(struct keeper *self, struct smr_out *out)
{
    if (self->other == 0 || !others_vote(self) || self->sought)
        return false;
    if (++self->unsought == UNSOUGHT_MAX)
        smr_out_warn(out, "recovering: this replica lost its disk, and returns once its peers find it at the address that they "
                          "have for it; if it has moved, run 'madkv-admin replace'");
    return true;
}

void birth_wake(struct keeper *self, wire_time now, struct smr_out *out)
{
    bool shown = false;
    if (now < self->birth_deadline)
        return;
    if (is_unsought(self, out)) {
        self->birth_deadline = now + self->timing.ask;
        return;
    }
    for (wire_replica i = 0; i < self->replica_count; i++) {
        if (!must_ask(self, i))
            continue;
        birth_show(self, i, out);
        shown = true;
    }
    if (!self->hard.admitted && only_voter_is_new(self))
        only_voter_wake(self, now, out);
    self->birth_deadline = !self->votes ? now + self->timing.ask
                           : shown      ? now + self->timing.silence_max
                                        : WIRE_NEVER;
}

/* The peer names births; those newer than known here are known from now on. Of two disks of one
 * generation none is believed: the one that votes will show itself. */
static void take_over_births(struct keeper *self, const struct wire_births *births,
                             struct smr_out *out)
{
    for (wire_replica i = 0; i < self->peers.replica_count; i++) {
        struct wire_birth named = wire_births_get(births, i);
        struct wire_birth *known = &self->hard.births[i];
        if (i == self->self.replica || named.generation < known->generation ||
            birth_equal(named, *known))
            continue;
        if (named.generation == known->generation)
            named.nonce = 0;
        if (!birth_equal(named, *known))
            record(self, i, named, out);
    }
}

static void hear_of_another(struct keeper *self, wire_time now, const struct wire_message *m,
                            struct smr_out *out)
{
    uint64_t theirs = m->birth_known.generation;
    if (theirs < self->self.birth.generation)
        return; /* it was asked before it heard of this one */
    if (self->hard.admitted && theirs == self->self.birth.generation) {
        birth_show(self, m->sender.replica, out);
    } else if (!self->hard.admitted && self->self.group == WIRE_GROUP_MANAGERS &&
               theirs < UINT32_MAX) {
        bool news = self->other == 0;
        if (theirs > self->other)
            self->other = (uint32_t)theirs;
        if (news)
            keeper_tell_proposer(self, now, out);
    } else {
        smr_peers_die_replaced(out);
    }
}

void birth_receive_known(struct keeper *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    if (m->birth_known.nonce != self->self.birth.nonce)
        return; /* late, and about a disk that was here before */
    self->has_predecessor &= !m->birth_known.votes;
    self->awaits_bootstrap &= !m->birth_known.votes;
    if (!m->birth_known.recorded)
        hear_of_another(self, now, m, out);
    self->peers.known[m->sender.replica].disk.answer = (struct birth_answer){
        .given = true,
        .recorded = m->birth_known.recorded,
        .votes = m->birth_known.votes,
        .promised = m->birth_known.promised,
        .highest = m->birth_known.highest,
    };
    if (!self->hard.admitted || self->marks.doubt == WIRE_DOUBT_OUTDATED)
        take_over_births(self, &m->birth_known.births, out);
}

/* --- while it may not vote ------------------------------------------------------------------------ */

void birth_hear(struct keeper *self, wire_time now, const struct wire_message *m,
                struct smr_out *out)
{
    self->sought |= m->sender.replica != self->self.replica;
    if (m->type != WIRE_MESSAGE_HEARTBEAT)
        return;
    if (!keeper_is_past(self, m->heartbeat.ballot)) {
        keeper_hear_heartbeat(self, now, m->heartbeat.ballot, out);
        learner_note_chosen(self, now, m->heartbeat.ballot, m->heartbeat.chosen, out);
    }
    if (!self->adopted || m->heartbeat.chosen >= self->wanted)
        return;
    /* A slot with a vote that no leader of today knows of would be waited for until clients come. Whoever leads can
     * fill it, whatever was promised here. */
    struct wire_message *n = smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_FILL,
                                          WIRE_ROLE_PROPOSER, m->sender.replica);
    n->fill.upto = self->wanted;
}

const char *birth_standing_text(enum wire_standing standing)
{
    static const char *const texts[WIRE_STANDINGS] = {
        [WIRE_STANDING_VOTES] = "votes",
        [WIRE_STANDING_FIRST] = "new, waits for peers to write it down",
        [WIRE_STANDING_ASKING] = "reborn, waits for peers to answer",
        [WIRE_STANDING_CATCHING_UP] = "reborn, fetches what was chosen",
    };
    return texts[standing];
}
