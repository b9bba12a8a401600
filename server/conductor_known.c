/* What others have left: a new leader begins its reign and ends the deals that are open here, and
 * this partition asks after those whose keys it keeps for long. See conductor_inside.h.
 *
 * Nothing of that is needed, and nothing is logged, before the first deal. */
#include "server/conductor_inside.h"

#define FORGET_EVERY (20 * WIRE_MS) /* deals that have ended are forgotten together */
#define BEGIN_AGAIN                                                                                \
    (4 * WIRE_SECOND)               /* then the order, or its answer, was lost in this process     \
                                     */
#define KNOWN_AGAIN (200 * WIRE_MS) /* after a question that was not answered */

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
        known_look_within(self, KEPT_TIME);
}

void known_ended(struct conductor *self, const struct wire_deal *name)
{
    if (!self->leads)
        return;
    if (self->ended_count == WIRE_FORGET_DEALS_MAX) {
        known_look_within(self, WIRE_SECOND); /* it is ended once more */
        return;
    }
    if (self->ended_count == 0)
        self->forget_due = self->now + FORGET_EVERY;
    self->ended[self->ended_count++] = *name;
}

/* --- questions ----------------------------------------------------------------------------------
 */

/* Through the API, since a client core repeats what is not answered soon. */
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
    bool asked = conductor_ask(self, &self->talks[TALK_KNOWN], WIRE_CALL_READ, WIRE_KV_DEALS,
                               span_of(NULL, 0));
    self->known_reign = self->reign;
    self->known_due = asked ? WIRE_NEVER : self->now + AGAIN;
}

static void forget(struct conductor *self)
{
    struct wire_writer bytes = {0};
    wire_forget_encode(self->ended, self->ended_count, &bytes);
    if (conductor_ask(self, &self->talks[TALK_FORGET], WIRE_CALL_PLAIN, WIRE_KV_FORGET,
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
    if (self->known_due <= self->now && !self->talks[TALK_KNOWN].open)
        ask_known(self);
    if (self->ended_count > 0 && self->forget_due <= self->now && !self->talks[TALK_FORGET].open)
        forget(self);
}

wire_time known_deadline(const struct conductor *self)
{
    wire_time known = self->talks[TALK_KNOWN].open ? WIRE_NEVER : self->known_due;
    wire_time ended =
        self->ended_count == 0 || self->talks[TALK_FORGET].open ? WIRE_NEVER : self->forget_due;
    known = known < ended ? known : ended;
    bool begins = self->leads && self->wants_reign && self->reign == 0;
    return begins && self->begin_due < known ? self->begin_due : known;
}

/* --- what is known here
 * --------------------------------------------------------------------------- */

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

/* It was decided with yes, and whoever was to end its parts is gone, or could not. */
static void end_open(struct conductor *self, const struct wire_known_deal *known)
{
    if (is_under_way(self, &known->deal))
        return;
    struct deal *deal = deal_new(self, &known->deal, DEAL_ENDS, &known->partitions);
    if (deal == NULL) {
        known_look_within(self, KEPT_TIME);
        return;
    }
    deal->yes = deal->forgets = true;
    for (size_t i = 0; i < deal->part_count; i++) {
        deal->parts[i].state = PART_SAID;
        deal->parts[i].keeps = true;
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
    if (!conductor_ask(self, &deal->parts[0].talk, WIRE_CALL_READ, WIRE_KV_HOW,
                       wire_writer_span(&bytes)))
        deal_free(self, deal);
    wire_writer_free(&bytes);
}

void known_fate(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct deal *deal = part->deal;
    enum wire_fate fate = WIRE_FATE_UNDECIDED;
    if (done->outcome != CLIENT_OK || wire_fate_decode(buf_span(done->result), &fate) != WIRE_OK ||
        fate == WIRE_FATE_UNDECIDED) {
        deal_free(self, deal);
        return;
    }
    part->talk.partition = self->partition;
    part->state = PART_SAID;
    part->keeps = true;
    deal->phase = DEAL_ENDS;
    deal->yes = fate == WIRE_FATE_YES;
    self->settled++;
    deal_pump(self, deal);
}

/* Those that were kept at the last look, too, are asked about. Both lists are in the order in which
 * the keys were kept. */
static void look_at_kept(struct conductor *self, struct wire_reader *deals)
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
        known_look_within(self, KEPT_TIME);
}

static void hear_known(struct conductor *self, const struct client_done *done)
{
    struct wire_known_deal known;
    uint64_t reign = 0;
    size_t open = 0, kept = 0;
    struct wire_reader deals = wire_deals_open(buf_span(done->result), &reign, &open, &kept);
    if (done->outcome != CLIENT_OK || deals.bad) {
        known_look_within(self, KNOWN_AGAIN);
        return;
    }
    if (self->reign != 0 && self->known_reign == self->reign && reign != self->reign)
        known_lead(self); /* somebody else has begun one */
    for (size_t i = 0; i < open && wire_deals_next(&deals, &known); i++)
        if (self->reign != 0)
            end_open(self, &known);
    self->wants_reign = self->wants_reign || (reign != 0 && self->reign == 0);
    look_at_kept(self, &deals);
}

/* --- reigns -------------------------------------------------------------------------------------
 */

/* Calls that have waited for it go on, or are refused as by a version without deals. */
static void begin_reign(struct conductor *self, uint64_t reign)
{
    struct errand *errand = TAILQ_FIRST(&self->errands);
    self->reign = reign;
    self->wants_reign = false;
    self->known_due = self->now;
    while (errand != NULL) {
        struct errand *next = TAILQ_NEXT(errand, link);
        if (errand->waits && reign == 0)
            conductor_answer(self, errand, WIRE_STATUS_WRONG_GROUP, span_of(NULL, 0));
        else if (errand->waits)
            errand->due = self->now;
        errand = next;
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

void known_hear(struct conductor *self, struct talk *talk, const struct client_done *done)
{
    if (talk->kind == TALK_PING) {
        if (done->outcome != CLIENT_OK)
            deal_silence(self, talk->partition);
        return;
    }
    if (talk->term != self->term)
        return; /* of an earlier leadership */
    if (talk->kind == TALK_KNOWN)
        hear_known(self, done);
    else
        hear_forgotten(self, done);
}
