/* Deals of the conductor: TRY, DECIDE and END for a client's CHECK, or for a LOOK that looking
 * twice did not answer. See conductor_inside.h.
 *
 *     TRIES --all said yes, or some no--> DECIDES --answered--> ENDS --all parts ended--> gone
 *       |                                    | nobody can tell: the next reign ends its parts
 *       +--busy, silent, given up------------+--------> ENDS, with no
 *
 * A part that was asked and has not answered is waited for also in ENDS: it may say yes yet, and
 * must be told then. */
#include "server/conductor_inside.h"

#include <stdlib.h>

/* What could not be ended is tried again so late. */
#define END_AGAIN (100 * WIRE_MS)

/* --- lifetime -----------------------------------------------------------------------------------
 */

struct deal *deal_new(struct conductor *self, const struct wire_deal *name, enum deal_phase phase,
                      const struct wire_partitions *parts)
{
    size_t count = 0;
    for (size_t i = 0; i < sizeof parts->bits / sizeof *parts->bits; i++)
        count += (size_t)__builtin_popcountll(parts->bits[i]);
    if (self->deal_count == DEALS_MAX)
        return NULL;
    struct deal *deal = wire_calloc(1, sizeof *deal + count * sizeof deal->parts[0]);
    deal->name = *name;
    deal->phase = phase;
    for (uint32_t i = 0; deal->part_count < count; i++) {
        if (!wire_partitions_has(parts, i))
            continue;
        struct part *part = &deal->parts[deal->part_count++];
        *part = (struct part){.talk = {.kind = TALK_PART, .partition = i}, .deal = deal};
    }
    TAILQ_INSERT_TAIL(&self->deals, deal, link);
    self->deal_count++;
    return deal;
}

void deal_free(struct conductor *self, struct deal *deal)
{
    TAILQ_REMOVE(&self->deals, deal, link);
    self->deal_count--;
    if (deal->errand != NULL)
        deal->errand->deal = NULL;
    for (size_t i = 0; i < deal->part_count; i++)
        buf_unref(&deal->parts[i].answer);
    free(deal);
}

void deal_begin(struct conductor *self, struct errand *errand)
{
    struct wire_partitions parts = errand->parts.all;
    errand->tries++;
    struct wire_deal name = {
        .home = self->partition, .reign = self->reign, .number = ++self->number};
    bool patient = errand->tries >= PATIENT_FROM;
    /* The home's part is in DECIDE, where there is one, unless it has to wait in line like the
     * others. */
    if (!patient && !errand->reads)
        parts.bits[self->partition / 64] &= ~(UINT64_C(1) << self->partition % 64);
    struct deal *deal = deal_new(self, &name, DEAL_TRIES, &parts);
    if (deal == NULL) {
        conductor_try_again(self, errand);
        return;
    }
    deal->patient = patient;
    deal->errand = errand;
    errand->deal = deal;
    if (self->watch_due == WIRE_NEVER)
        self->watch_due = self->now + WATCH;
    deal_pump(self, deal);
}

/* --- TRY ----------------------------------------------------------------------------------------
 */

/* False: there is no place for it now. */
static bool try_part(struct conductor *self, struct deal *deal, struct part *part)
{
    struct wire_writer bytes = {0};
    wire_writer_clear(&self->inner);
    parts_write(&deal->errand->parts, part->talk.partition, &self->inner);
    struct wire_try try = {
        .deal = deal->name, .patient = deal->patient, .part = wire_writer_span(&self->inner)};
    wire_try_encode(&try, &bytes);
    part->talk.waits = deal->patient;
    bool asked =
        conductor_ask(self, &part->talk, WIRE_CALL_WRITE, WIRE_KV_TRY, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    part->state = asked ? PART_ASKED : part->state;
    return asked;
}

size_t deal_answers(const struct deal *deal, struct parts_answer answers[2 * WIRE_CHECK_KEYS_MAX])
{
    for (size_t i = 0; i < deal->part_count; i++) {
        const struct part *part = &deal->parts[i];
        enum wire_tried said;
        answers[i].partition = part->talk.partition;
        answers[i].items =
            wire_tried_open(buf_span(part->answer), &said, &answers[i].outcome, &answers[i].which);
    }
    return deal->part_count;
}

static void decide(struct conductor *self, struct deal *deal)
{
    struct parts_answer answers[2 * WIRE_CHECK_KEYS_MAX];
    struct wire_writer body = {0};
    struct wire_decide decision = {.reign = deal->name.reign, .number = deal->name.number};
    uint32_t own = deal->patient ? WIRE_GROUP_MANAGERS : self->partition;
    for (size_t i = 0; i < deal->part_count; i++)
        if (deal->parts[i].keeps)
            wire_partitions_add(&decision.partitions, deal->parts[i].talk.partition);
    parts_decide(&deal->errand->parts, own, answers, deal_answers(deal, answers), &self->room,
                 &decision);
    wire_decide_encode(&decision, &body);
    struct wire_kv_call call = {.op = WIRE_KV_DECIDE, .value = wire_writer_span(&body)};
    wire_writer_clear(&self->body);
    wire_kv_call_encode(&call, &self->body);
    deal->phase = DEAL_DECIDES;
    conductor_order(self, deal->errand, wire_writer_span(&self->body));
    wire_writer_free(&body);
}

/* All keys were kept at one moment if each partition says so when it ends its part; a guard that
 * did not hold needs no such moment. */
static void answer_read(struct conductor *self, struct deal *deal)
{
    struct parts_answer answers[2 * WIRE_CHECK_KEYS_MAX];
    wire_writer_clear(&self->inner);
    parts_answer_all(&deal->errand->parts, answers, deal_answers(deal, answers), &self->inner);
    conductor_answer(self, deal->errand, WIRE_STATUS_OK, wire_writer_span(&self->inner));
}

static void give_up(struct deal *deal)
{
    deal->phase = DEAL_ENDS;
    deal->yes = false;
}

/* All parts have answered, or one that it is busy. */
static void conclude(struct conductor *self, struct deal *deal)
{
    bool busy = false, broken = false;
    for (size_t i = 0; i < deal->part_count; i++) {
        busy |= deal->parts[i].state == PART_SAID && deal->parts[i].said == WIRE_TRIED_BUSY;
        broken |= deal->parts[i].said == WIRE_TRIED_NO;
    }
    self->busy += busy;
    if (deal->failed) {
        /* As without deals: the home does not have all keys. */
        conductor_answer(self, deal->errand, WIRE_STATUS_WRONG_GROUP, span_of(NULL, 0));
        give_up(deal);
    } else if (busy) {
        conductor_try_again(self, deal->errand);
        deal->errand = NULL;
        give_up(deal);
    } else if (!deal->errand->reads) {
        decide(self, deal);
    } else {
        if (broken)
            answer_read(self, deal);
        give_up(deal);
    }
}

/* --- END ----------------------------------------------------------------------------------------
 */

static bool end_part(struct conductor *self, struct deal *deal, struct part *part)
{
    struct wire_writer bytes = {0};
    wire_end_encode(&deal->name, deal->yes, &bytes);
    part->talk.waits = false;
    bool asked =
        conductor_ask(self, &part->talk, WIRE_CALL_PLAIN, WIRE_KV_END, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    part->state = asked ? PART_ENDING : part->state;
    return asked;
}

/* All parts have ended: a read of keys that were kept all the time was one of a single moment. */
static void finish(struct conductor *self, struct deal *deal)
{
    bool held = true;
    for (size_t i = 0; i < deal->part_count; i++)
        held &= deal->parts[i].held;
    if (deal->errand != NULL && held) {
        answer_read(self, deal);
    } else if (deal->errand != NULL) {
        conductor_try_again(self, deal->errand);
        deal->errand = NULL;
    }
    if (deal->forgets)
        known_ended(self, &deal->name);
    deal_free(self, deal);
}

static void pump_ends(struct conductor *self, struct deal *deal)
{
    size_t left = 0;
    for (size_t i = 0; i < deal->part_count; i++) {
        struct part *part = &deal->parts[i];
        if (part->state == PART_IDLE || (part->state == PART_SAID && !part->keeps))
            part->state = PART_ENDED;
        left += part->state != PART_ENDED;
        if (part->state == PART_SAID && !end_part(self, deal, part))
            return;
    }
    if (left == 0)
        finish(self, deal);
}

static void pump_tries(struct conductor *self, struct deal *deal)
{
    size_t said = 0;
    bool busy = false;
    for (size_t i = 0; i < deal->part_count && !busy; i++) {
        struct part *part = &deal->parts[i];
        if (part->state == PART_IDLE && (!deal->patient || said == i) &&
            !try_part(self, deal, part))
            return;
        said += part->state == PART_SAID;
        busy = part->state == PART_SAID && part->said == WIRE_TRIED_BUSY;
    }
    if (busy || said == deal->part_count)
        conclude(self, deal);
}

void deal_pump(struct conductor *self, struct deal *deal)
{
    if (deal->phase == DEAL_TRIES)
        pump_tries(self, deal); /* may have come to its end */
    if (deal->phase == DEAL_ENDS)
        pump_ends(self, deal);
    else if (deal->phase == DEAL_LOOKS)
        look_pump(self, deal);
}

void deal_drop(struct conductor *self, struct deal *deal)
{
    if (deal->phase != DEAL_TRIES)
        return;
    give_up(deal);
    deal_pump(self, deal);
}

/* --- answers ------------------------------------------------------------------------------------
 */

/* TRY may yet be applied, after END. Only the end of the reign tells the partition then that
 * nothing came of it. */
static bool may_come_late(const struct client_done *done)
{
    return done->outcome == CLIENT_UNKNOWN && done->reason != CLIENT_REASON_SESSION_GONE;
}

static void hear_try(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct deal *deal = part->deal;
    enum wire_check_outcome outcome;
    enum wire_tried said;
    size_t which;
    part->state = PART_SAID;
    if (done->outcome == CLIENT_OK &&
        !wire_tried_open(buf_span(done->result), &said, &outcome, &which).bad) {
        part->answer = buf_ref(done->result);
        part->said = said;
        part->keeps = said == WIRE_TRIED_YES;
    } else {
        /* Of an older version, or not the owner; or it may have been applied, and never will be again. */
        part->said = WIRE_TRIED_BUSY;
        deal->failed |= done->outcome == CLIENT_FAILED && !conductor_has_moved(done);
        part->keeps = done->outcome != CLIENT_FAILED;
        if (self->leads && may_come_late(done))
            known_renew(self);
    }
}

/* Nobody else frees the keys, so what was not answered is said again, after a pause. False: that is
 * so. */
static bool hear_end(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct wire_kv_answer answer;
    bool ended = done->outcome == CLIENT_OK &&
                 wire_kv_answer_decode(WIRE_KV_PUT, buf_span(done->result), &answer) == WIRE_OK;
    part->state = ended ? PART_ENDED : PART_SAID;
    part->held = ended && answer.found;
    if (!ended && self->now + END_AGAIN < self->retry)
        self->retry = self->now + END_AGAIN;
    return ended;
}

void deal_hear(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct deal *deal = part->deal;
    if (part->state == PART_ENDING && !hear_end(self, part, done))
        return;
    if (part->state == PART_ASKED)
        hear_try(self, part, done);
    deal_pump(self, deal);
}

static bool has_held(struct span answer)
{
    enum wire_check_outcome outcome;
    size_t which;
    return !wire_checked_open(answer, &outcome, &which).bad && outcome == WIRE_CHECK_HELD;
}

void deal_ordered(struct conductor *self, struct deal *deal, const struct wire_message *result)
{
    enum wire_status status = (enum wire_status)result->ordered.status;
    bool decided = status == WIRE_STATUS_OK && !result->ordered.repeated;
    deal->phase = DEAL_ENDS;
    deal->yes = deal->forgets = decided && has_held(buf_span(result->payload));
    self->decided += decided;
    self->busy += status == WIRE_STATUS_BUSY;
    if (status == WIRE_STATUS_IN_DOUBT) {
        deal_free(self, deal);
        if (self->leads)
            known_renew(self);
        return;
    }
    if (status == WIRE_STATUS_NOT_LEADER && self->leads && deal->name.reign == self->reign)
        known_renew(self); /* another one has begun */
    deal_pump(self, deal);
}

/* --- silence ------------------------------------------------------------------------------------
 */

/* Waiting in line is no silence: whether a partition answers at all is asked by itself. */
static void ping(struct conductor *self, uint32_t partition)
{
    struct wire_writer bytes = {0};
    if (self->talks[TALK_PING].open)
        return;
    wire_how_encode(1, 0, &bytes);
    self->talks[TALK_PING].partition = partition;
    conductor_ask(self, &self->talks[TALK_PING], WIRE_CALL_READ, WIRE_KV_HOW,
                  wire_writer_span(&bytes));
    wire_writer_free(&bytes);
}

static void give_up_silent(struct conductor *self, struct deal *deal)
{
    self->silent++;
    conductor_doubt_table(self);
    conductor_answer(self, deal->errand, WIRE_STATUS_BUSY, span_of(NULL, 0));
    deal_drop(self, deal);
}

void deal_silence(struct conductor *self, uint32_t partition)
{
    struct deal *deal = TAILQ_FIRST(&self->deals);
    while (deal != NULL) {
        struct deal *next = TAILQ_NEXT(deal, link);
        bool waits = false;
        for (size_t i = 0; i < deal->part_count; i++)
            waits |=
                deal->parts[i].talk.partition == partition && deal->parts[i].state == PART_ASKED;
        if (waits && deal->phase == DEAL_TRIES)
            give_up_silent(self, deal);
        deal = next;
    }
}

/* TRYs share a session, whose window stands still while one of them waits in line. That one may wait
 * for a deal which waits for the parts that this deal keeps elsewhere. */
static bool is_behind_a_waiter(const struct conductor *self, const struct deal *deal,
                               const struct talk *talk)
{
    return deal->phase == DEAL_TRIES && !deal->patient && self->lines[talk->partition].waiting > 0;
}

static void give_way(struct conductor *self, struct deal *deal)
{
    self->busy++;
    conductor_try_again(self, deal->errand);
    deal->errand = NULL;
    deal_drop(self, deal);
}

bool deal_watch(struct conductor *self, struct deal *deal)
{
    if (deal->errand == NULL || (deal->phase != DEAL_TRIES && deal->phase != DEAL_ENDS))
        return false;
    bool late = false;
    bool behind = false;
    for (size_t i = 0; i < deal->part_count && !late; i++) {
        const struct talk *talk = &deal->parts[i].talk;
        if (!talk->open || self->now - talk->since < self->lines[talk->partition].patience)
            continue;
        late = !talk->waits && conductor_is_silent(self, talk->partition);
        behind |= is_behind_a_waiter(self, deal, talk);
        if (talk->waits)
            ping(self, talk->partition);
    }
    if (late)
        give_up_silent(self, deal);
    else if (behind)
        give_way(self, deal);
    return !late && !behind;
}
