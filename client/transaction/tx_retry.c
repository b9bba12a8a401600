/* The retry rule of a transaction. See tx.h.
 *
 *   - After a conflict between its reads, the next run opens a snapshot.
 *   - After a lost commit it queues for a turn at that key, if it writes the key or has lost before.
 *   - It does not send a commit that writes a key at which others queue: it queues, too. Readers of that
 *     key do not, or one change of a key that all transactions read would serialize them for good.
 *   - A quick function keeps its turns for a few runs, since commits that were under way may still beat it.
 *   - A slow one gets one more run for that, unless the leader has seen a write that no turn holds up. Then
 *     it gives its turns up, and runs without them for a multiple of the time that it has held them.
 *   - Now and then a writer reads each key only when the function asks, and at the present. The
 *     function may cause a write outside the transaction, and then read that key.
 *   - If nothing of this helps, it gives up its turns, and pauses for a time that doubles. */
#include "client/transaction/tx_inside.h"

#include "wire/cli/words.h"
#include "wire/kv/turn.h"

enum {
    TURNS_MAX = 32,    /* keys of one transaction */
    VAIN_RUNS_MAX = 3, /* in one turn */
    HOLD_MS_MIN = 250, /* a turn lasts this, and twice the time of the last run */
    OUT_FACTOR = 4,    /* so a function that cannot win has a fifth of the time */
};
#define SLOW_TIME (100 * WIRE_MS) /* for which a quick function may hold its turns in vain */
#define PAUSE_MIN WIRE_MS
#define PAUSE_MAX (100 * WIRE_MS)
#define NOTICE_AFTER (3 * WIRE_SECOND)
#define JOIN_TIMEOUT (3 * WIRE_SECOND) /* then it runs without the turn */
#define JOIN_TIME (750 * WIRE_MS)      /* that one call for a turn may wait */
#define LEAVE_TIMEOUT (250 * WIRE_MS)

/* --- conflicts -------------------------------------------------------------------------------- */

static struct span key_of(const struct tx_entry *read)
{
    return buf_span(read->is_range ? read->key : read->name);
}

static bool is_written(const struct tx *self, const struct tx_entry *read)
{
    const struct wire_bounds bounds =
        read->is_range ? wire_range_of(buf_span(read->value)).bounds
                       : (struct wire_bounds){.from = key_of(read), .to = key_of(read)};
    TX_EACH (write, &self->run.writes)
        if (wire_bounds_have(&bounds, buf_span(write->name)))
            return true;
    return false;
}

static bool may_add_turn(const struct tx *self, struct span key)
{
    const struct tx_table *turns = &self->retry.turns;
    return !self->is_old_service && turns->count < TURNS_MAX &&
           tx_table_find(turns, key, false) == NULL;
}

/* It must not wait for that key while it has the turn of a higher one. */
static void add_turn(struct tx_retry *retry, struct span key)
{
    const struct tx_entry added = *tx_table_append(&retry->turns, key, false);
    struct tx_entry *turns = retry->turns.entries;
    size_t at = retry->turns.count - 1;
    for (; at > 0 && span_compare(buf_span(turns[at - 1].name), key) > 0; at--)
        turns[at] = turns[at - 1];
    turns[at] = added;
    retry->kept = at < retry->kept ? at : retry->kept;
    retry->has_remedy = true;
}

enum tx_status tx_lose(struct tx *self, const struct tx_entry *read, bool at_write)
{
    struct tx_retry *retry = &self->retry;
    self->run.has_conflict = true;
    wire_writer_clear(&retry->cause);
    wire_write_key(&retry->cause, read->is_range ? "the range from " : "the key ", key_of(read));
    if (self->run.loss != NULL)
        wire_write_text(&retry->cause, self->run.loss);
    if (!at_write) {
        retry->has_remedy = !self->wants_snapshot;
        self->wants_snapshot = true;
    } else if ((retry->lost_commits++ > 0 || is_written(self, read)) &&
               may_add_turn(self, key_of(read))) {
        add_turn(retry, key_of(read));
    }
    retry->tries_present = at_write && retry->lost_commits % 4 == 3;
    return TX_CONFLICT;
}

static void yield_at(struct tx *self, const struct tx_table *reads)
{
    TX_EACH (read, reads)
        if (tx_table_find(&self->run.contended, key_of(read), false) != NULL &&
            (may_add_turn(self, key_of(read)) || self->now < self->retry.out_until) &&
            is_written(self, read))
            tx_lose(self, read, true);
}

/* Near its deadline a transaction takes its chance without a turn. */
static bool has_time_to_queue(const struct tx *self, wire_time run_time)
{
    return self->deadline - self->now > JOIN_TIME + run_time;
}

bool tx_yields(struct tx *self)
{
    if (self->run.contended.count == 0 ||
        !has_time_to_queue(self, 2 * (self->now - self->run.since)))
        return false;
    yield_at(self, &self->run.reads);
    yield_at(self, &self->run.ranges);
    return self->run.has_conflict;
}

static const char *explain(struct tx *self, const char *before, const char *after)
{
    const struct span cause = wire_writer_span(&self->retry.cause);
    wire_writer_clear(&self->problem);
    wire_write_text(&self->problem, before);
    wire_write_raw(&self->problem, cause.size > 0 ? cause : span_text("a key of its conditions"));
    wire_write_raw(&self->problem, span_of(after, strlen(after) + 1));
    return tx_report(self).problem;
}

const char *tx_take_notice(struct tx *self)
{
    if (self->now < self->retry.notice_at || self->retry.is_ending)
        return NULL;
    self->retry.notice_at = WIRE_NEVER;
    return explain(self,
                   "a transaction has been retrying for seconds: other clients keep changing ", "");
}

/* --- turns ------------------------------------------------------------------------------------ */

static enum tx_status advance(struct tx *self);

static enum tx_status send_turn(struct tx *self, struct span key, uint64_t hold_ms,
                                enum tx_status (*hear)(struct tx *self, struct span answer))
{
    wire_writer_clear(&self->body);
    wire_turn_encode(&(struct wire_turn){key, self->retry.ticket, hold_ms}, &self->body);
    self->step = (struct tx_step){.has_call = true,
                                  .call = {.op = WIRE_KV_TURN,
                                           .key = key,
                                           .value = wire_writer_span(&self->body),
                                           .may_wait = hold_ms > 0}};
    tx_make_advice(self, hold_ms > 0 ? JOIN_TIMEOUT : LEAVE_TIMEOUT);
    self->hear = hear;
    return TX_PENDING;
}

static enum tx_status hear_left(struct tx *self, struct span answer)
{
    struct tx_retry *retry = &self->retry;
    (void)answer;
    tx_table_cut(&retry->joined, retry->joined.count - 1);
    return advance(self);
}

static bool has_held_long(const struct tx *self)
{
    return self->retry.held_since <= self->now - SLOW_TIME;
}

static void give_up_turns(struct tx_retry *retry)
{
    retry->kept = retry->granted = retry->long_losses = 0;
    retry->held_since = WIRE_NEVER;
}

static void stay_out(struct tx *self, int factor)
{
    struct tx_retry *retry = &self->retry;
    const wire_time held = wire_time_min(self->now - retry->held_since, WIRE_TURN_MS_MAX * WIRE_MS);
    retry->out_until = self->now + factor * held;
    give_up_turns(retry);
}

static enum tx_status hear_turn(struct tx *self, struct span answer)
{
    struct tx_retry *retry = &self->retry;
    struct wire_turn_answer said = {0};
    if (wire_turn_answer_decode(answer, &said) != WIRE_OK)
        retry->granted = retry->turns.count;
    else if (said.is_granted)
        retry->granted++;
    else
        retry->pause = (wire_time)said.pause_ms * WIRE_MS;
    if (said.is_bypassed && has_held_long(self))
        stay_out(self, OUT_FACTOR);
    else if (said.is_granted && retry->granted == retry->turns.count)
        retry->held_since = wire_time_min(retry->held_since, self->now);
    return advance(self);
}

static enum tx_status hear_pause(struct tx *self, struct span answer)
{
    (void)answer;
    self->retry.pause = 0;
    return advance(self);
}

/* Between two runs: leaves queues, pauses, and takes the turns. */
static enum tx_status advance(struct tx *self)
{
    struct tx_retry *retry = &self->retry;
    if (retry->joined.count > retry->kept)
        return send_turn(self, buf_span(retry->joined.entries[retry->joined.count - 1].name), 0,
                         hear_left);
    retry->kept = TURNS_MAX;
    if (retry->is_ending)
        return TX_OK;
    if (retry->runs > 1 && self->now >= self->deadline) {
        explain(self, "timeout: other clients kept changing what the transaction read, last ",
                ": not applied, and never will be");
        return TX_TIMEOUT;
    }
    if (retry->pause > 0) {
        self->step =
            (struct tx_step){.pause = wire_time_min(retry->pause, self->deadline - self->now)};
        self->hear = hear_pause;
        return TX_PENDING;
    }
    if (retry->granted < retry->turns.count && self->now >= retry->out_until &&
        has_time_to_queue(self, (wire_time)retry->hold_ms * WIRE_MS)) {
        const struct span key = buf_span(retry->turns.entries[retry->granted].name);
        tx_table_add(&retry->joined, key, false);
        return send_turn(self, key, retry->hold_ms, hear_turn);
    }
    self->run.since = self->now;
    return TX_OK;
}

/* --- runs ------------------------------------------------------------------------------------- */

/* The last run's queries come first. */
static void expect_queries(struct tx *self)
{
    struct tx_table *asked = &self->run.asked;
    TX_EACH (query, &self->expected)
        if (asked->count < self->expected.count || asked->count < WIRE_SMALL_CHECK_KEYS_MAX)
            tx_table_add(asked, buf_span(query->name), query->is_range);
    tx_table_free(&self->expected);
    self->expected = *asked;
    *asked = (struct tx_table){0};
}

static void plan_next_run(struct tx *self)
{
    struct tx_retry *retry = &self->retry;
    const uint64_t hold_ms = HOLD_MS_MIN + 2 * (uint64_t)((self->now - self->run.since) / WIRE_MS);
    if (has_held_long(self) && ++retry->long_losses > 1)
        stay_out(self, retry->has_remedy ? 0 : OUT_FACTOR); /* a new turn is worth a try at once */
    if (hold_ms > retry->hold_ms)
        retry->hold_ms = hold_ms < WIRE_TURN_MS_MAX ? hold_ms : WIRE_TURN_MS_MAX;
    if (retry->runs == 1) {
        retry->notice_at = self->now + NOTICE_AFTER;
        retry->pause_max = PAUSE_MIN;
    }
    retry->vain_runs = retry->has_remedy ? 0 : retry->vain_runs + 1;
    if (retry->vain_runs >= (retry->joined.count > 0 ? VAIN_RUNS_MAX : 1)) {
        if (self->run.asked.count <= self->expected.count) /* else it got further than before */
            retry->pause_max = wire_time_min(2 * retry->pause_max, PAUSE_MAX);
        retry->pause = (wire_time)wire_random_below(&self->random, (uint64_t)retry->pause_max);
        retry->kept = retry->vain_runs = 0;
    }
    if (retry->kept == 0)
        give_up_turns(retry);
    retry->has_remedy = false;
    retry->granted = 0;
    expect_queries(self);
}

enum tx_status tx_begin(struct tx *self, wire_time now)
{
    self->hear = NULL;
    self->now = now;
    if (self->retry.runs > 0)
        plan_next_run(self);
    self->retry.runs++;
    tx_run_clear(&self->run);
    if (self->retry.tries_present) {
        self->run.reads_present = true;
        self->run.prefetch = TX_PREFETCH_NONE;
        self->wants_snapshot = self->retry.tries_present = false;
    }
    return advance(self);
}

enum tx_status tx_end(struct tx *self)
{
    self->hear = NULL;
    self->retry.is_ending = true;
    self->retry.kept = 0;
    tx_run_clear(&self->run);
    return advance(self);
}
