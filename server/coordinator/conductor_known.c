/* Recovery in two-phase commit. The leader reads its own partition's list of unfinished
 * transactions (DEALS). See conductor_inside.h.
 *
 *   - As coordinator it begins a reign, sends END for each commit record, and logs FORGET when all
 *     participants have confirmed.
 *   - As participant it asks for the decision (HOW) on each part that is prepared in two lists in
 *     a row, and ends that part itself. If the home is silent, it aborts a part that only locks.
 *
 * A partition that has never coordinated a transaction logs nothing for this. */
#include "server/coordinator/conductor_inside.h"

#define FORGET_EVERY (20 * WIRE_MS)   /* one FORGET serves many transactions */
#define BEGIN_AGAIN (4 * WIRE_SECOND) /* then BEGIN or its answer was lost in this process */
#define KNOWN_AGAIN (200 * WIRE_MS)   /* after a DEALS or BEGIN that failed */

void known_look_within(struct conductor *self, wire_time time)
{
    if (self->now + time < self->known_due)
        self->known_due = self->now + time;
}

void known_lead(struct conductor *self)
{
    self->term++;
    self->reign = 0;
    self->wants_reign = false;
    self->begin_due = self->now;
    self->seen_count = self->ended_count = self->forgetting = 0;
    self->known_due = self->leads && self->is_divided ? self->now : WIRE_NEVER;
}

void known_renew(struct conductor *self)
{
    known_lead(self);
    self->wants_reign = true;
}

void known_part(struct conductor *self)
{
    if (self->leads)
        known_look_within(self, PREPARED_TIME);
}

void known_ended(struct conductor *self, const struct wire_deal *name)
{
    if (!self->leads)
        return;
    if (self->ended_count == WIRE_FORGET_DEALS_MAX) {
        known_look_within(self, WIRE_SECOND); /* recovery will end it again */
        return;
    }
    if (self->ended_count == 0)
        self->forget_due = self->now + FORGET_EVERY;
    self->ended[self->ended_count++] = *name;
}

/* --- BEGIN, DEALS, FORGET --------------------------------------------------------------------- */

/* BEGIN goes through the API: the client core would repeat it, and each copy begins a reign. */
static void order_reign(struct conductor *self)
{
    struct wire_writer bytes = {0};
    wire_begin_encode(self->life, &bytes);
    struct wire_kv_call call = {.op = WIRE_KV_BEGIN, .value = wire_writer_span(&bytes)};
    wire_writer_clear(&self->body);
    wire_kv_call_encode(&call, &self->body);
    conductor_order(self, NULL, wire_writer_span(&self->body));
    self->begin_due = self->now + BEGIN_AGAIN;
    wire_writer_free(&bytes);
}

static void ask_known(struct conductor *self)
{
    bool asked =
        conductor_ask(self, &self->list_rpc, WIRE_CALL_READ, WIRE_KV_DEALS, span_of(NULL, 0));
    self->known_reign = self->reign;
    self->known_due = asked ? WIRE_NEVER : self->now + AGAIN;
}

static void forget(struct conductor *self)
{
    struct wire_writer bytes = {0};
    wire_forget_encode(self->ended, self->ended_count, &bytes);
    if (conductor_ask(self, &self->forget_rpc, WIRE_CALL_PLAIN, WIRE_KV_FORGET,
                      wire_writer_span(&bytes)))
        self->forgetting = self->ended_count;
    else
        self->forget_due = self->now + AGAIN;
    wire_writer_free(&bytes);
}

void known_pump(struct conductor *self)
{
    if (!self->leads)
        return;
    if (self->wants_reign && self->reign == 0 && self->begin_due <= self->now)
        order_reign(self);
    if (self->known_due <= self->now && !self->list_rpc.open)
        ask_known(self);
    if (self->ended_count > 0 && self->forget_due <= self->now && !self->forget_rpc.open)
        forget(self);
}

wire_time known_deadline(const struct conductor *self)
{
    wire_time known = self->list_rpc.open ? WIRE_NEVER : self->known_due;
    wire_time ended =
        self->ended_count == 0 || self->forget_rpc.open ? WIRE_NEVER : self->forget_due;
    known = known < ended ? known : ended;
    bool begins = self->leads && self->wants_reign && self->reign == 0;
    return begins && self->begin_due < known ? self->begin_due : known;
}

/* --- unfinished transactions ------------------------------------------------------------------ */

static bool is_under_way(const struct conductor *self, const struct wire_deal *name)
{
    const struct deal *deal;
    TAILQ_FOREACH(deal, &self->deals, link)
    {
        if (wire_deal_equal(&deal->name, name))
            return true;
    }
    for (size_t i = 0; i < self->ended_count; i++)
        if (wire_deal_equal(&self->ended[i], name))
            return true;
    return false;
}

/* Resumes phase two of a committed transaction that no deal here is finishing. */
static void end_open(struct conductor *self, const struct wire_known_deal *known)
{
    if (is_under_way(self, &known->deal))
        return;
    struct deal *deal = deal_new(self, &known->deal, DEAL_ENDS, &known->partitions);
    if (deal == NULL) {
        known_look_within(self, PREPARED_TIME);
        return;
    }
    deal->yes = deal->forgets = true;
    for (size_t i = 0; i < deal->part_count; i++) {
        deal->parts[i].state = PART_SAID;
        deal->parts[i].may_be_prepared = true;
    }
    self->settled++;
    deal_pump(self, deal);
}

static void ask_home(struct conductor *self, const struct wire_deal *name)
{
    struct wire_partitions home = {0};
    struct wire_writer bytes = {0};
    if (is_under_way(self, name))
        return;
    wire_partitions_add(&home, name->home);
    struct deal *deal = deal_new(self, name, DEAL_ASKS, &home);
    if (deal == NULL)
        return;
    wire_how_encode(name->reign, name->number, &bytes);
    if (!conductor_ask(self, &deal->parts[0].rpc, WIRE_CALL_READ, WIRE_KV_HOW,
                       wire_writer_span(&bytes)))
        deal_free(self, deal);
    wire_writer_free(&bytes);
}

void known_hear_decision(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct deal *deal = part->deal;
    enum wire_decision decision = WIRE_DECISION_UNDECIDED;
    if (done->outcome != CLIENT_OK && wire_deal_only_locks(&deal->name)) {
        decision = WIRE_DECISION_NO;
    } else if (done->outcome != CLIENT_OK ||
               wire_decision_decode(buf_span(done->result), &decision) != WIRE_OK ||
               decision == WIRE_DECISION_UNDECIDED) {
        deal_free(self, deal);
        return;
    }
    part->rpc.partition = self->partition;
    part->state = PART_SAID;
    part->may_be_prepared = true;
    deal->phase = DEAL_ENDS;
    deal->yes = decision == WIRE_DECISION_YES;
    self->settled++;
    deal_pump(self, deal);
}

/* Sends HOW for each prepared part that the previous list had, too. Both lists are oldest first. */
static void look_at_prepared(struct conductor *self, struct wire_reader *deals)
{
    struct wire_known_deal known;
    size_t next = 0, count = 0;
    while (wire_deals_next(deals, &known)) {
        size_t at = next;
        while (at < self->seen_count && !wire_deal_equal(&self->seen[at], &known.deal))
            at++;
        if (at < self->seen_count) {
            next = at + 1;
            ask_home(self, &known.deal);
        }
        if (count < SEEN_MAX)
            self->fresh[count++] = known.deal;
    }
    struct wire_deal *old = self->seen;
    self->seen = self->fresh;
    self->seen_count = count;
    self->fresh = old;
    if (count > 0)
        known_look_within(self, PREPARED_TIME);
}

static void hear_known(struct conductor *self, const struct client_done *done)
{
    struct wire_known_deal known;
    uint64_t reign = 0;
    size_t open = 0, prepared = 0;
    struct wire_reader deals = wire_deals_open(buf_span(done->result), &reign, &open, &prepared);
    if (done->outcome != CLIENT_OK || deals.bad) {
        known_look_within(self, KNOWN_AGAIN);
        return;
    }
    if (self->reign != 0 && self->known_reign == self->reign && reign != self->reign)
        known_lead(self); /* another BEGIN has ended this reign */
    for (size_t i = 0; i < open && wire_deals_next(&deals, &known); i++)
        if (self->reign != 0)
            end_open(self, &known);
    self->wants_reign = self->wants_reign || (reign != 0 && self->reign == 0);
    look_at_prepared(self, &deals);
}

/* --- reigns ----------------------------------------------------------------------------------- */

/* Resumes the requests that waited for a reign. reign 0: a replica knows no transactions, so they
 * are refused as by an older version. */
static void begin_reign(struct conductor *self, uint64_t reign)
{
    struct txn_request *request = TAILQ_FIRST(&self->requests);
    self->reign = reign;
    self->wants_reign = false;
    self->known_due = self->now;
    while (request != NULL) {
        struct txn_request *next = TAILQ_NEXT(request, link);
        if (request->waits && reign == 0)
            conductor_answer(self, request, WIRE_STATUS_WRONG_GROUP, span_of(NULL, 0));
        else if (request->waits)
            request->due = self->now;
        request = next;
    }
}

void known_begun(struct conductor *self, const struct wire_message *result)
{
    uint64_t reign = 0;
    if (!self->leads || self->reign != 0)
        return;
    self->begin_due = self->now + KNOWN_AGAIN;
    if (result->ordered.status == WIRE_STATUS_OK &&
        wire_begun_decode(buf_span(result->payload), &reign) == WIRE_OK)
        begin_reign(self, reign);
    else if (result->ordered.status == WIRE_STATUS_MALFORMED)
        begin_reign(self, 0);
}

static void hear_forgotten(struct conductor *self, const struct client_done *done)
{
    if (done->outcome == CLIENT_OK) {
        self->ended_count -= self->forgetting;
        memmove(self->ended, self->ended + self->forgetting,
                self->ended_count * sizeof *self->ended);
    }
    self->forgetting = 0;
    self->forget_due = self->now + FORGET_EVERY;
}

void known_hear(struct conductor *self, struct rpc *rpc, const struct client_done *done)
{
    if (rpc->term != self->term)
        return; /* sent in an earlier term */
    if (rpc->kind == RPC_LIST)
        hear_known(self, done);
    else
        hear_forgotten(self, done);
}
