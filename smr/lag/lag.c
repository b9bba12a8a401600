#include "smr/lag/lag.h"

#include <inttypes.h>

#include "wire/base/figures.h"

#define LAG_MIN (25 * WIRE_MS)   /* a shorter wait is never evidence */
#define PAUSE_MIN (15 * WIRE_MS) /* after such a pause the whole group looks more closely */
#define FRESH (1500 * WIRE_MS)   /* a peer's answer to an older PING says nothing about it now */
#define SLOW_PEER_WAITS (250 * WIRE_MS) /* a peer held to be slow counts with this wait at least */
#define CHECKPOINT_QUICK WIRE_SECOND    /* only a longer checkpoint counts against a replica */
#define REASON_LIFE (3 * SMR_LAG_NOTICE_GAP)
#define DOUBT_TIME (SMR_WAITS_SLICES * SMR_WAITS_SLICE)
#define STUCK (2 * WIRE_SECOND) /* such a wait ends the rest */
#define HOLD_MIN (2 * WIRE_SECOND)
#define FORGIVEN_AFTER (600 * WIRE_SECOND) /* a relapse after so long counts as a first time */

enum {
    LAG_SLICES = 4,  /* a wait is evidence if so many slices reach it ... */
    PEAK_SLICES = 2, /* ... but a peer's wait excuses it if so many do: chance favours the excuse */
    FACTOR = 4,      /* a replica becomes slow if it waits so many times as long as its peers ... */
    STAY_FACTOR = 2, /* ... and stays slow down to this, compared with any one of them */
    HOLD_GROWTH = 4, /* each relapse multiplies the hold time by this */
    SPARSE_TICKS = 2,       /* ticks in one timing.ping ... */
    CLOSE_TICKS = 12,       /* ... or so many, while the group looks closely */
    REST_PINGS = 8,         /* a resting replica has one round in so many timing.ping */
    CLOSE_SLICES = 4,       /* it does so after a pause; rarer pauses are never evidence */
    LINK_BYTES_PER_US = 10, /* a healthy link carries at least so many */
};

static const char *const part_names[SMR_LAG_PARTS] = {"threads", "disk", "network", "checkpoints"};
static const enum wire_role siblings[] = {WIRE_ROLE_API, WIRE_ROLE_APPLIER, WIRE_ROLE_ACCEPTOR};

void smr_lag_init(struct smr_lag *lag, const struct smr_config *config,
                  const struct wire_sender *self)
{
    *lag = (struct smr_lag){.self = self,
                            .timing = config->timing,
                            .reacts = !config->keeps_slow,
                            .bears_distance = config->protocol == WIRE_PROTOCOL_CHAIN,
                            .all_know_ping = config->protocol == WIRE_PROTOCOL_QUEPAXA,
                            .random.state = config->seed,
                            .tick_at = config->timing.ping == 0 ? WIRE_NEVER : 0};
}

/* --- peers ------------------------------------------------------------------------------------ */

static unsigned fresh_bits(const struct smr_lag *self, wire_time now)
{
    unsigned bits = 0;
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        wire_time at = self->peers[i].pinged_at;
        bits |= (unsigned)(at != 0 && now - at < FRESH) << i;
    }
    return bits;
}

unsigned smr_lag_well_bits(const struct smr_lag *self, wire_time now)
{
    unsigned bits = fresh_bits(self, now);
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        bits &= ~((unsigned)self->peers[i].is_slow << i);
    return bits;
}

unsigned smr_lag_avoided_bits(const struct smr_lag *self, wire_time now)
{
    return self->reacts ? fresh_bits(self, now) & ~smr_lag_well_bits(self, now) : 0;
}

wire_replica smr_lag_fastest(const struct smr_lag *self, wire_time now, unsigned bits)
{
    wire_replica found = WIRE_NO_REPLICA;
    wire_time least = WIRE_NEVER;
    bits &= fresh_bits(self, now);
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        const wire_time *peaks = self->peers[i].peaks;
        wire_time sum = peaks[SMR_LAG_THREADS] + peaks[SMR_LAG_DISK] + peaks[SMR_LAG_NETWORK];
        sum += wire_time_max(peaks[SMR_LAG_CHECKPOINTS] - CHECKPOINT_QUICK, 0);
        if ((bits >> i & 1) != 0 && sum < least) {
            least = sum;
            found = i;
        }
    }
    return found;
}

/* --- resting ---------------------------------------------------------------------------------- */

bool smr_lag_rests(const struct smr_lag *self, wire_time now)
{
    return self->timing.ping != 0 && now >= self->group_until[SMR_LAG_CALLS] &&
           now >= self->group_until[SMR_LAG_DOUBT];
}

static enum smr_lag_reason own_reason(const struct smr_lag *self, wire_time now)
{
    enum smr_lag_reason reason = SMR_LAG_CALLS;
    while (reason < SMR_LAG_NONE && now >= self->own_until[reason])
        reason++;
    return reason;
}

static void add_reason(struct smr_lag *self, wire_time now, enum smr_lag_reason reason, bool is_own)
{
    wire_time until = now + (is_own && reason == SMR_LAG_DOUBT ? DOUBT_TIME : REASON_LIFE);
    if (smr_lag_rests(self, now))
        self->tick_at = self->round_at = wire_time_min(self->tick_at, now);
    self->group_until[reason] = wire_time_max(self->group_until[reason], until);
    if (is_own)
        self->own_until[reason] = until;
}

/* A stuck API reports no calls, so a long wait ends the rest, too. */
static void doubt(struct smr_lag *self, wire_time now)
{
    wire_time wait = wire_time_max(smr_waits_longest(&self->threads, now, 1),
                                   smr_waits_longest(&self->disk, now, 1));
    if (wait >= STUCK || self->is_slow || self->is_far)
        add_reason(self, now, SMR_LAG_DOUBT, true);
}

/* --- answers ---------------------------------------------------------------------------------- */

static wire_time wait_of(uint64_t said)
{
    return said > (uint64_t)SMR_WAITS_MAX ? SMR_WAITS_MAX : (wire_time)said;
}

/* A crowd gives the leader's applier long steps, and would do the same to the next leader's. */
static bool is_excused(const struct smr_lag *self, enum wire_role role)
{
    return self->is_overloaded && role == WIRE_ROLE_APPLIER;
}

static void receive_from_sibling(struct smr_lag *self, wire_time now, const struct wire_message *m)
{
    self->owed_since[m->sender.role] = 0;
    if (m->sender.role == WIRE_ROLE_API)
        self->is_overloaded = m->pong.commit != 0;
    if (!is_excused(self, m->sender.role))
        smr_waits_add(&self->threads, now, wait_of(m->pong.waited));
    bool is_long = wait_of(m->pong.commit) >= CHECKPOINT_QUICK;
    if (m->sender.role == WIRE_ROLE_APPLIER && self->leads)
        smr_waits_add(&self->checkpoints, now, is_long ? wait_of(m->pong.commit) : 0);
    if (m->sender.role == WIRE_ROLE_APPLIER)
        self->all_know_ping |= m->pong.pingable != 0;
    if (m->sender.role != WIRE_ROLE_ACCEPTOR)
        return;
    self->pingable = (unsigned)m->pong.pingable;
    if (m->pong.commit != 0)
        smr_waits_add(&self->disk, now, wait_of(m->pong.commit));
}

/* Ignores an answer that comes twice or out of order, or that is for another life's clock. */
static void receive_from_peer(struct smr_lag *self, wire_time now, const struct wire_message *m)
{
    struct smr_lag_peer *peer = &self->peers[m->sender.replica];
    if (m->pong.at <= (uint64_t)peer->pinged_at || m->pong.at > (uint64_t)now)
        return;
    peer->pinged_at = (wire_time)m->pong.at;
    smr_waits_add(&peer->trips, now, wire_time_max(now - peer->pinged_at - self->allowance, 0));
    peer->peaks[SMR_LAG_THREADS] = wait_of(m->pong.threads);
    peer->peaks[SMR_LAG_DISK] = wait_of(m->pong.disk);
    peer->peaks[SMR_LAG_NETWORK] = wait_of(m->pong.network);
    peer->peaks[SMR_LAG_CHECKPOINTS] = wait_of(m->pong.commit);
    peer->is_slow = m->pong.is_slow;
    if (!m->pong.has_paused || peer->paused_since == 0)
        peer->paused_since = m->pong.has_paused ? peer->pinged_at : 0;
}

void smr_lag_receive(struct smr_lag *self, wire_time now, const struct wire_message *m)
{
    bool is_own = m->sender.replica == self->self->replica;
    assert(m->sender.replica < WIRE_REPLICA_COUNT_MAX);
    if (m->type == WIRE_MESSAGE_PONG)
        (is_own ? receive_from_sibling : receive_from_peer)(self, now, m);
    else if (is_own && m->measure.reason < SMR_LAG_NONE)
        add_reason(self, now, (enum smr_lag_reason)m->measure.reason,
                   m->sender.role == WIRE_ROLE_API);
}

/* --- measuring -------------------------------------------------------------------------------- */

static wire_time owed_for(const struct smr_lag *self, wire_time now, enum wire_role role)
{
    return self->owed_since[role] == 0 ? 0 : now - self->owed_since[role];
}

wire_time smr_lag_commit_outstanding(const struct smr_lag *self, wire_time now)
{
    return owed_for(self, now, WIRE_ROLE_ACCEPTOR);
}

/* A sibling that is stuck cannot say so. The time in which this thread stood still is not the
 * sibling's fault. */
static void note_silences(struct smr_lag *self, wire_time now, wire_time stood_still)
{
    for (size_t i = 0; i < sizeof siblings / sizeof siblings[0]; i++) {
        enum wire_role role = siblings[i];
        if (self->owed_since[role] != 0)
            self->owed_since[role] += stood_still;
        if (owed_for(self, now, role) >= SMR_WAITS_SLICE && !is_excused(self, role))
            smr_waits_add(role == WIRE_ROLE_ACCEPTOR ? &self->disk : &self->threads, now,
                          owed_for(self, now, role));
    }
}

/* Returns the round trip within which this replica reaches a majority, in `slices` slices.
 * Returns `otherwise` if it reaches none. */
static wire_time trip_to_majority(const struct smr_lag *self, wire_time now, uint8_t voters,
                                  unsigned slices, wire_time otherwise)
{
    wire_time trips[WIRE_REPLICA_COUNT_MAX];
    unsigned fresh = fresh_bits(self, now), count = 0, needed = smr_quorum(voters) - 1;
    for (wire_replica i = 0; i < voters; i++) {
        if ((fresh >> i & 1) != 0)
            trips[count++] = smr_waits_reached(&self->peers[i].trips, now, slices);
    }
    return count < needed ? otherwise : smr_time_of_rank(trips, count, count - needed + 1);
}

/* A disk that had nothing to commit lately is taken to be as it was last. */
static void measure(struct smr_lag *self, wire_time now, uint8_t voters)
{
    self->lags[SMR_LAG_THREADS] = smr_waits_reached(&self->threads, now, LAG_SLICES);
    self->lags[SMR_LAG_DISK] = smr_waits_reached(&self->disk, now, LAG_SLICES);
    self->lags[SMR_LAG_NETWORK] = trip_to_majority(self, now, voters, LAG_SLICES, 0);
    self->lags[SMR_LAG_CHECKPOINTS] = smr_waits_reached(&self->checkpoints, now, LAG_SLICES);
    self->peaks[SMR_LAG_THREADS] = smr_waits_reached(&self->threads, now, PEAK_SLICES);
    self->peaks[SMR_LAG_DISK] = wire_time_max(smr_waits_reached(&self->disk, now, PEAK_SLICES),
                                              smr_waits_newest(&self->disk));
    self->peaks[SMR_LAG_NETWORK] = trip_to_majority(self, now, voters, PEAK_SLICES, SMR_WAITS_MAX);
}

/* --- judging ---------------------------------------------------------------------------------- */

/* Checkpoints run beside the calls, so a long one is no wait. */
static wire_time longest_wait(const struct smr_lag_peer *peer)
{
    return wire_time_max(wire_time_max(peer->peaks[SMR_LAG_THREADS], peer->peaks[SMR_LAG_DISK]),
                         peer->peaks[SMR_LAG_NETWORK]);
}

/* A peer that waits as long in another part would serve no better. And threads also wait for an
 * overloaded disk, so that may be the same trouble. A round trip includes the threads' pauses at
 * both of its ends, and the peer's commits would include its own. A peer's first pause may begin the
 * same trouble, which its peaks show later. */
static bool is_faster(const struct smr_lag *self, const struct smr_lag_peer *peer,
                      enum smr_lag_part part)
{
    wire_time lag = self->lags[part];
    wire_time peak = wire_time_max(peer->peaks[part], peer->is_slow ? SLOW_PEER_WAITS : 0);
    if (part == SMR_LAG_CHECKPOINTS && peer->peaks[part] == 0)
        return false; /* it has made none, or is of a release that does not say */
    if (self->is_slow)
        return peak <= lag / STAY_FACTOR;
    if (peer->paused_since != 0 &&
        peer->pinged_at - peer->paused_since < PEAK_SLICES * SMR_WAITS_SLICE)
        return false;
    wire_time pauses = (part != SMR_LAG_THREADS ? peer->peaks[SMR_LAG_THREADS] : 0) +
                       (part == SMR_LAG_NETWORK ? self->peaks[SMR_LAG_THREADS] : 0);
    return peak <= lag / FACTOR && longest_wait(peer) < lag - pauses;
}

static bool lags_behind(const struct smr_lag *self, wire_time now, uint8_t voters,
                        enum smr_lag_part part)
{
    unsigned fresh = fresh_bits(self, now), faster = 0;
    for (wire_replica i = 0; i < voters; i++)
        faster += (fresh >> i & 1) != 0 && is_faster(self, &self->peers[i], part);
    return self->lags[part] >= LAG_MIN && faster >= (self->is_slow ? 1 : smr_quorum(voters));
}

static void become_slow(struct smr_lag *self, wire_time now, struct smr_out *out)
{
    bool relapses = self->hold != 0 && now - self->slow_until < FORGIVEN_AFTER;
    self->hold =
        wire_time_min(relapses ? HOLD_GROWTH * self->hold : HOLD_MIN, self->timing.hold_max);
    self->is_slow = true;
    self->count++;
    smr_out_warn(
        out, "this replica is slow: it waits %" PRId64 " ms for its %s, far longer than its peers",
        self->lag / WIRE_MS, part_names[self->part]);
}

static bool is_to_blame(const struct smr_lag *self, wire_time now, uint8_t voters,
                        enum smr_lag_part part)
{
    bool is_borne = part == SMR_LAG_NETWORK && self->bears_distance;
    return !is_borne && lags_behind(self, now, voters, part);
}

static void judge(struct smr_lag *self, wire_time now, uint8_t voters, struct smr_out *out)
{
    enum smr_lag_part part = SMR_LAG_THREADS;
    while (part < SMR_LAG_PARTS && !is_to_blame(self, now, voters, part))
        part++;
    self->is_far = self->bears_distance && lags_behind(self, now, voters, SMR_LAG_NETWORK);
    if (part < SMR_LAG_PARTS) {
        self->part = part;
        self->lag = self->lags[part];
        if (!self->is_slow)
            become_slow(self, now, out);
        self->slow_until = now + self->hold;
    } else if (self->is_slow && now >= self->slow_until) {
        self->is_slow = false;
        smr_out_say(out, false, "this replica keeps up with its peers again");
    }
}

/* --- asking ----------------------------------------------------------------------------------- */

/* Only the own acceptor needs what this replica says of itself: it tells the peers that ask. */
static void ping(struct smr_lag *self, wire_time now, enum wire_role role, wire_replica replica,
                 struct smr_out *out)
{
    struct wire_message *m =
        smr_out_send(out, SMR_SEND, self->self, WIRE_MESSAGE_PING, role, replica);
    m->ping.at = (uint64_t)now;
    m->ping.threads = own_reason(self, now);
    if (role != WIRE_ROLE_ACCEPTOR || replica != self->self->replica)
        return;
    m->ping.threads = (uint64_t)self->peaks[SMR_LAG_THREADS];
    m->ping.disk = (uint64_t)self->peaks[SMR_LAG_DISK];
    m->ping.network = (uint64_t)self->peaks[SMR_LAG_NETWORK];
    m->ping.is_slow = self->is_slow;
    m->ping.has_paused = self->has_paused;
}

/* A sibling that owes an answer is asked again only once a round, in case the PING was refused. */
static void ping_siblings(struct smr_lag *self, wire_time now, bool is_round, struct smr_out *out)
{
    for (size_t i = 0; i < sizeof siblings / sizeof siblings[0]; i++) {
        wire_time *owed_since = &self->owed_since[siblings[i]];
        if (*owed_since == 0 || is_round)
            ping(self, now, siblings[i], self->self->replica, out);
        if (*owed_since == 0)
            *owed_since = now;
    }
}

/* The own acceptor says which peers know PING, but it may be stuck before it has named all. */
static unsigned pingable_bits(const struct smr_lag *self, wire_time now, uint8_t voters)
{
    bool is_stuck = smr_lag_commit_outstanding(self, now) >= SMR_WAITS_SLICE;
    if (is_stuck && self->all_know_ping)
        return ((1U << voters) - 1) & ~(1U << self->self->replica);
    return self->pingable;
}

/* Sparse ticks keep an idle replica cheap, but miss most short pauses. So all replicas tick densely
 * while any of them has paused lately: then they are compared by equal measurements. */
static bool looks_closely(const struct smr_lag *self, wire_time now)
{
    unsigned fresh = fresh_bits(self, now);
    bool any = self->has_paused;
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        any = any || ((fresh >> i & 1) != 0 && self->peers[i].paused_since != 0);
    return any && now < self->group_until[SMR_LAG_CALLS];
}

/* Returns true if this replica has committed nothing lately, and sees no sign of slowness. */
static bool is_idle(const struct smr_lag *self, wire_time now)
{
    bool is = !self->is_slow && !looks_closely(self, now) &&
              smr_waits_longest(&self->disk, now, CLOSE_SLICES) == 0;
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++)
        is = is && smr_waits_longest(&self->peers[i].trips, now, CLOSE_SLICES) < PAUSE_MIN;
    return is;
}

/* A PING to a peer wakes threads five times, so an idle replica sends fewer. */
static void ping_peers(struct smr_lag *self, wire_time now, uint8_t voters, struct smr_out *out)
{
    unsigned bits = pingable_bits(self, now, voters);
    wire_time gap = is_idle(self, now) ? FRESH / 2 : 0;
    for (wire_replica i = 0; i < WIRE_REPLICA_COUNT_MAX; i++) {
        if ((bits >> i & 1) != 0 && now - self->peers[i].pinged_at >= gap)
            ping(self, now, WIRE_ROLE_ACCEPTOR, i, out);
    }
}

static wire_time draw_around(struct smr_lag *self, wire_time mean)
{
    return mean - mean / 4 + (wire_time)wire_random_below(&self->random, (uint64_t)mean / 2);
}

/* Sparse rounds are the only samples of the siblings. If their gaps varied by less than their mean,
 * pauses in a similar rhythm could fall between them for seconds. */
static wire_time draw_round_gap(struct smr_lag *self, bool rests)
{
    wire_time mean = self->timing.ping * (rests ? REST_PINGS : 1);
    return mean / 2 + (wire_time)wire_random_below(&self->random, (uint64_t)mean);
}

bool smr_lag_wake(struct smr_lag *self, wire_time now, uint8_t voters, size_t sending_bytes,
                  struct smr_out *out)
{
    assert(now >= self->tick_at);
    bool was_slow = self->is_slow, is_round = now >= self->round_at;
    wire_time stood_still = self->tick_at == 0 ? 0 : smr_steps_waited(&self->steps, self->tick_at);
    /* No work makes this thread wait long, whereas an overloaded applier or disk may now and then. */
    smr_waits_add_across(&self->threads, now, stood_still);
    note_silences(self, now, stood_still);
    /* Peers must hear of a first pause soon: until then they take this replica for faster. */
    self->has_paused = smr_waits_longest(&self->threads, now, CLOSE_SLICES) >= PAUSE_MIN;
    doubt(self, now);
    bool rests = smr_lag_rests(self, now);
    if (is_round) {
        measure(self, now, voters);
        judge(self, now, voters, out);
        self->round_at = now + draw_round_gap(self, rests);
        self->allowance = self->timing.far + (wire_time)sending_bytes / LINK_BYTES_PER_US;
        if (!rests)
            ping_peers(self, now, voters, out);
    }
    bool is_close = looks_closely(self, now);
    if (is_round || is_close)
        ping_siblings(self, now, is_round, out);
    wire_time gap = draw_around(self, self->timing.ping / (is_close ? CLOSE_TICKS : SPARSE_TICKS));
    self->tick_at = rests ? self->round_at : wire_time_min(now + gap, self->round_at);
    return self->is_slow != was_slow;
}

void smr_lag_figures(const struct smr_lag *self, struct wire_writer *out)
{
    if (self->timing.ping == 0)
        return;
    for (enum smr_lag_part part = SMR_LAG_THREADS; part < SMR_LAG_PARTS; part++)
        wire_figure_number_of(out, "wait_us", part_names[part], (uint64_t)self->lags[part]);
    wire_figure_number(out, "slow.count", self->count);
    if (!self->is_slow && !self->is_far)
        return;
    wire_figure_text(out, "slow.part", part_names[self->is_slow ? self->part : SMR_LAG_NETWORK]);
    wire_figure_number(out, "slow.wait_us",
                       (uint64_t)(self->is_slow ? self->lag : self->lags[SMR_LAG_NETWORK]));
}
