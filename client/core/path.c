#include "client/core/path.h"

#define RENEWAL_TIME WIRE_SECOND /* a newer ballot shortens the pauses at most so often */
#define REASON_LIFE                                                                                \
    (2 * WIRE_SECOND) /* a reason that a replica gave outlives mere silence so long */
#define ASK_GAP_MAX (2 * WIRE_SECOND) /* between two questions who leads */
#define RELAY_PATIENCE WIRE_SECOND    /* then another relay may take a silent one's place */
#define RELAY_LIFE (3 * WIRE_SECOND)  /* an idle client stops pinging after so long a silence */
#define SENDING_TIME_MAX (1500 * WIRE_MS)
#define OVERLOAD_LIFE (5 * WIRE_SECOND) /* a group counts as overloaded so long after it said so */
#define REST_MIN (WIRE_SECOND / 2)
#define REST_MAX (8 * WIRE_SECOND)

enum {
    FIRST_ROUNDS = 3,         /* of pings: they find the way round one cut link */
    QUICK_ROUNDS = 12,        /* later ones are half as frequent */
    LOST_SESSIONS_MAX = 10,   /* after so many in a row, pauses grow ... */
    LOST_SESSIONS_FACTOR = 8, /* ... by this factor */
};

/* --- states ----------------------------------------------------------------------------------- */

/* From any state; SEEKING if there is no leader. Calls that went through a relay get their answers
 * there, but watches would wait too long if it died. */
static struct path_change become_direct(struct path *self, wire_replica leader)
{
    const unsigned relayed = self->state == PATH_RELAYED ? 1u << self->leader : 0;
    self->state = leader == WIRE_NO_REPLICA ? PATH_SEEKING : PATH_DIRECT;
    self->leader = leader;
    self->relay = WIRE_NO_REPLICA;
    self->ping_rounds = 0;
    self->ping_turn = self->turn;
    if (leader != WIRE_NO_REPLICA)
        self->replicas[leader].owed_since = self->replicas[leader].probed_since = WIRE_NEVER;
    return (struct path_change){.watches = relayed};
}

static void become_suspect(struct path *self)
{
    assert(self->state == PATH_DIRECT || self->state == PATH_RELAYED);
    self->state = PATH_SUSPECT;
    self->relay = WIRE_NO_REPLICA;
}

static struct path_change become_relayed(struct path *self, wire_time now, wire_replica relay)
{
    assert(self->state == PATH_SUSPECT || self->state == PATH_RELAYED);
    self->state = PATH_RELAYED;
    self->relay = relay;
    self->target = self->leader;
    self->not_before = now;
    self->epoch++;
    self->config->counters->detours++;
    return (struct path_change){.calls = 1u << self->leader, .watches = 1u << self->leader};
}

void path_init(struct path *self, struct path_config *config, uint8_t replica_count)
{
    assert(replica_count >= 1 && replica_count <= WIRE_REPLICA_COUNT_MAX);
    *self = (struct path){.config = config,
                          .replica_count = replica_count,
                          .renewed = -RENEWAL_TIME,
                          .try_timeout = config->try_timeout};
    self->target = self->turn = self->read_turn = self->ask_turn =
        (wire_replica)wire_random_below(&config->random, replica_count);
    path_reset(self);
}

void path_reset(struct path *self)
{
    for (int i = 0; i < CLIENT_MANAGER_PLACES; i++)
        self->replicas[i] =
            (struct path_replica){.owed_since = WIRE_NEVER, .probed_since = WIRE_NEVER};
    self->hinted = self->served = (struct wire_ballot){0};
    self->confirmed = -1;
    self->target %= self->replica_count;
    self->epoch++;
    become_direct(self, WIRE_NO_REPLICA);
}

/* Advances *turn to the next replica outside that set, and returns it; the target if there is none. */
static wire_replica next_in_turn(const struct path *self, wire_replica *turn, unsigned excluded)
{
    for (wire_replica i = 0; i < self->replica_count; i++) {
        *turn = (wire_replica)((*turn + 1) % self->replica_count);
        if ((excluded >> *turn & 1) == 0)
            return *turn;
    }
    return self->target;
}

struct path_change path_resize(struct path *self, uint8_t replica_count, unsigned skipped)
{
    const bool shrinks = replica_count < self->replica_count;
    assert(replica_count >= 1 && replica_count <= CLIENT_MANAGER_PLACES);
    self->replica_count = replica_count;
    self->skipped = skipped;
    if (shrinks)
        path_reset(self);
    if (self->state == PATH_SEEKING && (skipped >> self->target & 1) != 0)
        self->target = next_in_turn(self, &self->turn, skipped);
    return (struct path_change){.lost = shrinks ? ~0u << replica_count : 0};
}

/* --- the target ------------------------------------------------------------------------------- */

wire_time path_backoff(struct path_config *config, uint32_t pauses)
{
    wire_time pause = config->backoff_min;
    for (uint32_t i = 0; i < pauses && pause < config->backoff_max; i++)
        pause *= 2;
    pause = wire_time_min(pause, config->backoff_max);
    return pause / 2 + (wire_time)wire_random_below(&config->random, (uint64_t)(pause / 2) + 1);
}

void path_note_trouble(struct path *self, wire_time now, enum client_trouble trouble)
{
    if (self->trouble == CLIENT_TROUBLE_NONE)
        self->trouble_since = now;
    else if (trouble == CLIENT_TROUBLE_UNREACHABLE && self->trouble != trouble &&
             now - self->trouble_last < REASON_LIFE)
        return;
    self->trouble = trouble;
    self->trouble_last = now;
}

/* Clients that outnumber a group's sessions end each other's. A transaction that waits for locks
 * needs its session for longer than an ordinary pause, so with such pauses none might commit. */
void path_retreat(struct path *self, wire_time now, uint64_t epoch, wire_replica to,
                  enum client_trouble trouble)
{
    path_note_trouble(self, now, trouble);
    if (epoch != self->epoch)
        return;
    wire_time pause = path_backoff(self->config, self->pauses++);
    if (trouble == CLIENT_TROUBLE_SESSION && ++self->lost_sessions > LOST_SESSIONS_MAX)
        pause *= LOST_SESSIONS_FACTOR;
    self->not_before = now + pause;
    self->hops = 0;
    self->target = to != WIRE_NO_REPLICA
                       ? to
                       : next_in_turn(self, &self->turn, self->skipped | 1u << self->target);
    self->epoch++;
}

/* If the target still leads, the call may wait for a lock. A pause would then hold other calls up. */
bool path_stays(struct path *self, wire_time now, wire_replica to, wire_time sent)
{
    const bool leads = to == self->target &&
                       ((self->confirmed >= sent && !self->is_misplaced) ||
                        self->replicas[to].answered > wire_time_max(sent, now - CLIENT_ASK_AFTER));
    const bool is_busy =
        to == self->target && self->queued_at != 0 && now - self->queued_at < OVERLOAD_LIFE / 2;
    path_note_trouble(self, now,
                      is_busy ? CLIENT_TROUBLE_BUSY
                      : leads ? CLIENT_TROUBLE_NO_LEADER
                              : CLIENT_TROUBLE_UNREACHABLE);
    return leads || is_busy || self->replica_count == 1;
}

void path_time_out(struct path *self, wire_time now, uint64_t epoch, wire_replica to,
                   wire_time sent)
{
    if (path_stays(self, now, to, sent))
        self->epoch += epoch == self->epoch;
    else
        path_retreat(self, now, epoch, WIRE_NO_REPLICA, CLIENT_TROUBLE_UNREACHABLE);
}

void path_recover(struct path *self)
{
    self->hops = self->lost_sessions = self->pauses = 0;
    self->trouble = CLIENT_TROUBLE_NONE;
}

/* Makes the reply's leader the target; after a pause if there were too many hints in a row. */
static void redirect(struct path *self, wire_time now, const struct path_reply *reply)
{
    self->hinted = reply->ballot;
    self->config->counters->redirects++;
    if (self->hops++ >= CLIENT_HOPS_MAX) {
        path_retreat(self, now, self->epoch, reply->leader, CLIENT_TROUBLE_NO_LEADER);
        return;
    }
    if (now - self->renewed >= RENEWAL_TIME) {
        self->renewed = now;
        self->pauses = 0;
    }
    self->target = reply->leader;
    self->not_before = now;
    self->epoch++;
}

static bool has_hint(const struct path *self, const struct path_reply *refusal)
{
    return refusal->leader != refusal->from && refusal->leader < self->replica_count &&
           !ballot_is_none(refusal->ballot);
}

bool path_follow(struct path *self, wire_time now, const struct path_reply *refusal)
{
    const bool is_news = has_hint(self, refusal) && ballot_less(self->hinted, refusal->ballot);
    if (is_news)
        redirect(self, now, refusal);
    return is_news;
}

wire_replica path_repeated_hint(const struct path *self, const struct path_reply *refusal)
{
    const bool repeats = has_hint(self, refusal) && ballot_equal(self->hinted, refusal->ballot);
    return repeats ? refusal->leader : WIRE_NO_REPLICA;
}

/* --- sends ------------------------------------------------------------------------------------ */

wire_replica path_next_hop(const struct path *self, wire_replica to)
{
    return self->state == PATH_RELAYED && to == self->leader ? self->relay : to;
}

void path_expect_answer(struct path *self, wire_time now, wire_replica from)
{
    self->replicas[from].owed_since = wire_time_min(self->replicas[from].owed_since, now);
}

bool path_probe(struct path *self, wire_time now, wire_replica to)
{
    path_expect_answer(self, now, to);
    if (self->replicas[to].probed_since != WIRE_NEVER)
        return false;
    self->replicas[to].probed_since = now;
    return true;
}

void path_note_overdue(struct path *self, uint64_t serial)
{
    self->overdue_serial = serial;
}

/* Silence alone may mean a dead replica, so it must not delay the next send. But the result of a send
 * that timed out, or of an older one, shows a slow link or disk, which each repetition makes slower. */
void path_note_result(struct path *self, uint64_t serial, wire_time took)
{
    if (serial <= self->overdue_serial) {
        self->overdue_serial = 0;
        self->try_timeout = wire_time_min(2 * self->try_timeout, self->config->try_timeout_max);
    } else if (took < self->try_timeout / 4) {
        self->try_timeout = wire_time_max(self->try_timeout / 2, self->config->try_timeout);
    }
}

/* --- spread reads ----------------------------------------------------------------------------- */

static void rest(struct path_replica *replica, wire_time now, wire_time time)
{
    replica->rest = wire_time_min(time, REST_MAX);
    replica->rest_until = now + replica->rest;
}

void path_set_spreads(struct path *self, bool spreads)
{
    self->spreads = spreads;
}

bool path_may_read(const struct path *self, wire_replica replica)
{
    return self->spreads && replica < self->replica_count && self->replicas[replica].rest == 0;
}

/* A replica rests on during its test, and twice as long, until it answers. */
wire_replica path_next_reader(struct path *self, wire_time now, wire_replica *trial)
{
    *trial = WIRE_NO_REPLICA;
    for (int i = 0; i < self->replica_count && self->spreads; i++) {
        struct path_replica *next = &self->replicas[next_in_turn(self, &self->read_turn, 0)];
        if (next->rest == 0)
            return self->read_turn;
        if (now >= next->rest_until && *trial == WIRE_NO_REPLICA) {
            *trial = self->read_turn;
            next->may_be_slow = false;
            rest(next, now, 2 * next->rest);
        }
    }
    return WIRE_NO_REPLICA;
}

void path_fail_read(struct path *self, wire_time now, wire_replica replica, bool was_silent)
{
    if (self->replicas[replica].rest != 0)
        return; /* another read has begun its rest */
    rest(&self->replicas[replica], now, REST_MIN);
    self->replicas[replica].may_be_slow = was_silent;
}

void path_note_read(struct path *self)
{
    self->patience -= self->patience / 8;
}

wire_time path_read_patience(const struct path *self)
{
    return wire_time_min(wire_time_max(self->patience, CLIENT_ASK_AFTER), self->try_timeout);
}

/* --- replies and connections ------------------------------------------------------------------ */

static struct wire_ballot newest(const struct path *self)
{
    return ballot_less(self->hinted, self->served) ? self->served : self->hinted;
}

/* Returns true if the reply names a leader, and the client knows no newer one. */
static bool is_current(const struct path *self, const struct path_reply *reply)
{
    return reply->status != WIRE_STATUS_WRONG_GROUP && !self->is_misplaced &&
           reply->leader < self->replica_count && !ballot_is_none(reply->ballot) &&
           !ballot_less(reply->ballot, newest(self));
}

static struct path_change hear_hop(struct path *self, wire_replica hop)
{
    self->replicas[hop].owed_since = WIRE_NEVER;
    return hop == self->leader ? become_direct(self, hop) : (struct path_change){0};
}

/* Returns true if the reply shows a way round the silent leader, and the client needs one. */
static bool offers_relay(const struct path *self, wire_time now, const struct path_reply *reply)
{
    return reply->is_forwarded && reply->kind == PATH_OF_PING && self->ping_rounds > 1 &&
           (self->state == PATH_SUSPECT ||
            now - self->replicas[self->relay].relayed >= RELAY_PATIENCE);
}

static void hear_call(struct path *self, wire_time now, const struct path_reply *reply)
{
    struct path_replica *replica = &self->replicas[reply->from];
    /* Else a replica that refuses each call after its timeout would keep the client for ever. */
    if (reply->status != WIRE_STATUS_NOT_LEADER)
        replica->answered = now;
    if (reply->from == self->target)
        self->ask_gap = 0;
    if (reply->status != WIRE_STATUS_OK) {
        rest(replica, now, replica->rest == 0 ? 0 : REST_MIN);
        return;
    }
    if (replica->may_be_slow) /* if all are slow, early retries slow them further */
        self->patience = 2 * path_read_patience(self);
    replica->may_be_slow = false;
    replica->rest = 0;
    if (!ballot_less(newest(self), reply->ballot))
        return;
    if (reply->leader == self->target)
        self->served = reply->ballot;
    else if (self->spreads && reply->leader < self->replica_count)
        redirect(self, now, reply); /* a follower that answers reads knows the leader */
}

/* The reply says who leads. Returns the other replicas, which will serve no call. */
static unsigned hear_leader(struct path *self, wire_time now, const struct path_reply *reply)
{
    if (!is_current(self, reply))
        return 0;
    if (reply->leader == self->target) {
        self->confirmed = now;
        self->served = reply->ballot;
    } else {
        redirect(self, now, reply);
    }
    return ~(1u << reply->leader);
}

/* A forwarded reply names the leader whatever its ballot is: those of rebuilt managers begin anew. */
struct path_change path_hear(struct path *self, wire_time now, const struct path_reply *reply)
{
    self->is_misplaced |= reply->is_misplaced;
    self->replicas[reply->from].probed_since = WIRE_NEVER;
    if (reply->is_forwarded) {
        self->replicas[reply->hop].relayed = now;
        self->leader_number = reply->ballot.replica;
    }
    struct path_change change = hear_hop(self, reply->hop);
    const bool is_news =
        reply->leader != self->leader && (reply->is_forwarded || is_current(self, reply));
    if (is_news) {
        const bool is_known = reply->leader < self->replica_count;
        change.watches |= become_direct(self, is_known ? reply->leader : WIRE_NO_REPLICA).watches;
        if (self->target != reply->hop)
            path_expect_answer(self, now, self->target);
    } else if (reply->is_relay_refusal && self->state == PATH_RELAYED) {
        become_suspect(self);
    } else if (offers_relay(self, now, reply)) {
        change = become_relayed(self, now, reply->hop);
    }
    if (reply->kind == PATH_OF_CALL || reply->kind == PATH_OF_COPY)
        hear_call(self, now, reply);
    if (reply->kind == PATH_OF_PING && reply->from == self->target && reply->leader == reply->from)
        self->confirmed = now;
    if (reply->kind == PATH_OF_PING ? is_news : reply->kind != PATH_OF_CALL)
        change.calls |= hear_leader(self, now, reply);
    return change;
}

struct path_change path_note_progress(struct path *self, wire_time now, wire_replica *replica)
{
    const struct path_change change = hear_hop(self, *replica);
    if (*replica == self->relay)
        *replica = self->leader;
    self->replicas[*replica].probed_since = WIRE_NEVER;
    self->replicas[*replica].answered = now;
    return change;
}

struct path_change path_lose(struct path *self, wire_replica hop)
{
    if (hop != self->relay)
        return (struct path_change){.lost = path_next_hop(self, hop) == hop ? 1u << hop : 0};
    become_suspect(self);
    return (struct path_change){.lost = 1u << hop | 1u << self->leader};
}

/* --- a silent leader -------------------------------------------------------------------------- */

void path_note_queue(struct path *self, wire_time now)
{
    self->queued_at = now;
}

/* Under overload it waits until an inquiry has gone unanswered (core_inquiry.c). */
wire_time path_silence_end(const struct path *self, wire_time since, wire_time usual)
{
    if (self->queued_at == 0 || since - self->queued_at >= OVERLOAD_LIFE)
        return since + usual;
    const wire_time gap = self->config->try_timeout;
    return wire_time_max(since + gap / 2, self->queued_at + gap) + wire_time_max(usual, gap / 4);
}

wire_time path_question_due(const struct path *self, wire_time sent)
{
    const wire_time silent_since = wire_time_max(sent, self->replicas[self->target].answered);
    if (sent == WIRE_NEVER || self->replica_count == 1)
        return WIRE_NEVER;
    return wire_time_max(path_silence_end(self, silent_since, CLIENT_ASK_AFTER),
                         self->asked + self->ask_gap);
}

struct path_question path_next_question(struct path *self, wire_time now, bool is_due)
{
    struct path_question question = {.to = next_in_turn(self, &self->ask_turn, 1u << self->target)};
    if (newest(self).replica == self->target) /* else the known leader is news enough */
        question.known = newest(self);
    if (is_due) {
        self->asked = now;
        self->ask_gap =
            wire_time_min(wire_time_max(self->ask_gap * 3 / 2, CLIENT_ASK_AFTER), ASK_GAP_MAX);
    }
    return question;
}

bool path_has_working_relay(const struct path *self, wire_time now)
{
    return self->state == PATH_RELAYED && now - self->replicas[self->relay].relayed < RELAY_LIFE;
}

wire_time path_ping_due(const struct path *self, bool is_busy)
{
    if (self->state == PATH_SEEKING || self->replicas[self->leader].owed_since == WIRE_NEVER ||
        self->replica_count == 1 || self->is_misplaced ||
        !(is_busy || path_has_working_relay(self, self->pinged)))
        return WIRE_NEVER;
    if (self->state == PATH_DIRECT)
        return path_silence_end(self, self->replicas[self->leader].owed_since, CLIENT_ASK_AFTER);
    return self->pinged + (self->ping_rounds < QUICK_ROUNDS ? 1 : 2) * CLIENT_ASK_AFTER;
}

wire_replica path_ping(struct path *self, wire_time now, wire_time sending_time)
{
    const wire_time silence = now - self->replicas[self->leader].owed_since;
    wire_replica follower = WIRE_NO_REPLICA;
    if (self->state == PATH_DIRECT)
        become_suspect(self);
    else if (self->state == PATH_RELAYED && self->replicas[self->relay].relayed >= self->pinged)
        follower = self->relay;
    else if (silence >= wire_time_min(sending_time, SENDING_TIME_MAX))
        follower = next_in_turn(self, &self->ping_turn, 1u << self->leader);
    self->pinged = now;
    self->ping_rounds += self->ping_rounds < QUICK_ROUNDS;
    return follower;
}

bool path_is_searching(const struct path *self)
{
    return path_ping_due(self, true) != WIRE_NEVER && self->ping_rounds <= FIRST_ROUNDS;
}
