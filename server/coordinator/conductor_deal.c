/* Two-phase commit at the coordinator: TRY, DECIDE and END for a client's CHECK, or for a LOOK that
 * needs locks. See conductor_inside.h.
 *
 *     TRIES --all voted yes or no--> DECIDES --DECIDE applied or refused--> ENDS --> freed
 *       |                               +--outcome unknown--> freed; the next reign recovers it
 *       +--a vote BUSY, a timeout, no client, or too large a DECIDE--> ENDS, to abort
 *
 * DECIDE is logged after a vote NO, too: it carries the client's answer into the session table. A
 * read skips DECIDE. It aborts to release its locks, and is answered after that.
 *
 * An aborted deal still waits for missing votes, since a late YES needs an END. If that TRY or an
 * END no times out, the conductor ends its reign. The participant then learns of the abort by
 * HOW. */
#include "server/coordinator/conductor_inside.h"

#include <stdlib.h>
#include "server/machine/kv_turn.h"

/* The pause before an unconfirmed commit is sent again. */
#define END_AGAIN (100 * WIRE_MS)

/* --- lifetime --------------------------------------------------------------------------------- */

struct deal *deal_new(struct conductor *self, const struct wire_deal *name, enum deal_phase phase,
                      const struct wire_partitions *parts)
{
    size_t count = wire_partitions_count(parts);
    if (self->deal_count == self->deals_max)
        return NULL;
    struct deal *deal = wire_calloc(1, sizeof *deal + count * sizeof deal->parts[0]);
    deal->name = *name;
    deal->phase = phase;
    for (uint32_t i = 0; deal->part_count < count; i++) {
        if (!wire_partitions_has(parts, i))
            continue;
        struct part *part = &deal->parts[deal->part_count++];
        *part = (struct part){.rpc = {.kind = RPC_PART, .partition = i}, .deal = deal};
        part->prepared_by = self->now;
    }
    TAILQ_INSERT_TAIL(&self->deals, deal, link);
    self->deal_count++;
    return deal;
}

void deal_free(struct conductor *self, struct deal *deal)
{
    TAILQ_REMOVE(&self->deals, deal, link);
    self->deal_count--;
    if (deal->request != NULL)
        deal->request->deal = NULL;
    if (deal->partner != NULL)
        deal->partner->partner = NULL;
    for (size_t i = 0; i < deal->part_count; i++) {
        buf_unref(&deal->parts[i].answer);
        buf_unref(&deal->parts[i].previous);
    }
    free(deal);
}

/* --- invariants ------------------------------------------------------------------------------- */

static void check_part(const struct deal *deal, const struct part *part)
{
    bool has_voted =
        part->state == PART_SAID || part->state == PART_ENDING || part->state == PART_ENDED;
    assert(part->deal == deal);
    assert(part->rpc.open == (part->state == PART_ASKED || part->state == PART_ENDING));
    assert(!part->may_be_prepared || has_voted);
    /* END follows the decision, and the decision follows all votes. */
    assert(deal->phase == DEAL_ENDS || (part->state != PART_ENDING && part->state != PART_ENDED));
    assert(deal->phase != DEAL_DECIDES || (has_voted && part->said != WIRE_TRIED_BUSY));
    assert(!deal->yes || has_voted);
    /* Patient TRYs go out one at a time in ascending order, so no two transactions deadlock. */
    if (deal->patient && deal->phase == DEAL_TRIES && part != deal->parts)
        assert(part->state == PART_IDLE || part[-1].state == PART_SAID);
}

/* What holds of a transaction before and after each of its steps. Looks at no other one. */
static void check(const struct deal *deal)
{
    const struct txn_request *request = deal->request;
    assert(request == NULL || request->deal == deal);
    assert(deal->phase != DEAL_TRIES || request != NULL);
    assert(deal->phase != DEAL_DECIDES || (request != NULL && !request->reads));
    assert(!deal->yes || (deal->phase == DEAL_ENDS && request == NULL));
    assert(!deal->forgets || deal->yes);
    if (deal->phase == DEAL_LOOKS || deal->phase == DEAL_MARKS || deal->phase == DEAL_ASKS)
        return; /* they lock nothing */
    for (size_t i = 0; i < deal->part_count; i++)
        check_part(deal, &deal->parts[i]);
}

/* --- TRY -------------------------------------------------------------------------------------- */

static void begin(struct conductor *self, struct txn_request *request, uint64_t number,
                  uint64_t reservation)
{
    struct wire_partitions parts = request->parts.all;
    struct wire_deal name = {.home = self->partition, .reign = self->reign, .number = number};
    bool is_member = reservation != 0 && reservation != number;
    bool patient = request->is_reservation || (!is_member && request->tries >= PATIENT_FROM);
    /* The home's part travels in DECIDE. A read or a patient attempt sends it in a TRY. */
    if (!patient && !request->reads)
        parts.bits[self->partition / 64] &= ~(UINT64_C(1) << self->partition % 64);
    struct deal *deal = deal_new(self, &name, DEAL_TRIES, &parts);
    if (deal == NULL) {
        conductor_try_again(self, request);
        return;
    }
    deal->patient = patient;
    deal->reservation = reservation;
    deal->may_decide = !is_member && request->parts.read.mode != WIRE_READ_OPEN;
    deal->request = request;
    request->deal = deal;
    wait_watch_soon(self);
    deal_pump(self, deal);
}

void deal_begin(struct conductor *self, struct txn_request *request)
{
    uint64_t number = ++self->number;
    request->tries++;
    self->locked_reads += request->reads;
    if (request->reads || request->is_reservation)
        number = wire_locker_number(number);
    begin(self, request, number, request->is_reservation ? number : 0);
}

void deal_begin_member(struct conductor *self, struct txn_request *request,
                       struct reservation *reservation)
{
    const struct wire_deal *name = &reservation->request.deal->name;
    assert(name->reign == self->reign && reservation->members < WIRE_MEMBERS_MAX);
    request->memberships++;
    begin(self, request, name->number + ++reservation->members, name->number);
}

/* Sends the part's TRY. Returns false if it could not be sent now. */
static bool try_part(struct conductor *self, struct deal *deal, struct part *part)
{
    struct wire_writer bytes = {0};
    wire_writer_clear(&self->inner);
    parts_write(&deal->request->parts, part->rpc.partition, &self->inner);
    struct wire_try try = {.deal = deal->name,
                           .patient = deal->patient,
                           .part = wire_writer_span(&self->inner),
                           .reservation = deal->reservation};
    wire_try_encode(&try, &bytes);
    part->rpc.waits = deal->patient;
    if (deal->patient)
        part->try_id = kv_turn_id(
            &(struct wire_kv_call){.op = WIRE_KV_TRY, .value = wire_writer_span(&bytes)});
    bool asked =
        conductor_ask(self, &part->rpc, WIRE_CALL_WRITE, WIRE_KV_TRY, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    part->state = asked ? PART_ASKED : part->state;
    return asked;
}

size_t deal_answers(const struct deal *deal, struct parts_answer answers[PARTS_ANSWERS_MAX])
{
    for (size_t i = 0; i < deal->part_count; i++) {
        const struct part *part = &deal->parts[i];
        enum wire_tried said;
        answers[i].partition = part->rpc.partition;
        answers[i].items =
            wire_tried_open(buf_span(part->answer), &said, &answers[i].outcome, &answers[i].which);
    }
    return deal->part_count;
}

/* Returns false if DECIDE has no room for the home's part. The next attempt is then patient, so it
 * sends that part in a TRY. */
static bool decide(struct conductor *self, struct deal *deal)
{
    struct parts_answer answers[PARTS_ANSWERS_MAX];
    struct wire_writer body = {0};
    struct wire_decide decision = {
        .reign = deal->name.reign, .number = deal->name.number, .reservation = deal->reservation};
    uint32_t own = deal->patient ? WIRE_GROUP_MANAGERS : self->partition;
    for (size_t i = 0; i < deal->part_count; i++) {
        if (deal->parts[i].may_be_prepared)
            wire_partitions_add(&decision.partitions, deal->parts[i].rpc.partition);
        wire_tried_add_dependencies(buf_span(deal->parts[i].answer), &decision.dependencies);
    }
    if (!parts_decide(&deal->request->parts, own, answers, deal_answers(deal, answers), &self->room,
                      &decision)) {
        deal->request->tries = PATIENT_FROM - 1;
        deal->request->memberships = MEMBERSHIPS_MAX;
        return false;
    }
    wire_decide_encode(&decision, &body);
    struct wire_kv_call call = {.op = WIRE_KV_DECIDE, .value = wire_writer_span(&body)};
    wire_writer_clear(&self->body);
    wire_kv_call_encode(&call, &self->body);
    deal->phase = DEAL_DECIDES;
    conductor_order(self, deal->request, wire_writer_span(&self->body));
    wire_writer_free(&body);
    return true;
}

/* Answers a read from the votes. The caller knows that all locks were held at one moment, or that a
 * guard failed, which needs no such moment. */
static void answer_read(struct conductor *self, struct deal *deal)
{
    struct parts_answer answers[PARTS_ANSWERS_MAX];
    wire_writer_clear(&self->inner);
    parts_answer_all(&deal->request->parts, answers, deal_answers(deal, answers), &self->inner);
    conductor_answer_read(self, deal->request,
                          (struct wire_read_answer){.checked = wire_writer_span(&self->inner)});
}

static void give_up(struct deal *deal)
{
    deal->phase = DEAL_ENDS;
    deal->yes = false;
}

/* Ends phase one, after all votes or the first BUSY. */
static void conclude(struct conductor *self, struct deal *deal)
{
    bool busy = false, broken = false;
    for (size_t i = 0; i < deal->part_count; i++) {
        busy |= deal->parts[i].state == PART_SAID && deal->parts[i].said == WIRE_TRIED_BUSY;
        broken |= deal->parts[i].said == WIRE_TRIED_NO;
    }
    self->busy += busy;
    if (deal->failed && deal->reservation == 0) { /* else the participant may only lack HOT_KEYS */
        conductor_refuse(self, deal->request);
        give_up(deal);
    } else if (!busy && deal->request->is_reservation) {
        deal->phase = DEAL_RESERVES;
    } else if (!busy && deal->request->reads) {
        if (broken)
            answer_read(self, deal);
        give_up(deal);
    } else if (busy || !decide(self, deal)) {
        conductor_try_again(self, deal->request);
        deal->request = NULL;
        give_up(deal);
    }
}

/* --- END -------------------------------------------------------------------------------------- */

static void end_again(struct conductor *self)
{
    if (self->now + END_AGAIN < self->retry)
        self->retry = self->now + END_AGAIN;
}

/* Sends END. For a silent participant a commit only pings, so that it ties up no RPC. */
static void end_part(struct conductor *self, struct deal *deal, struct part *part)
{
    struct wire_writer bytes = {0};
    if (deal->yes && self->leads && self->health[part->rpc.partition].timed_out) {
        end_again(self);
        wait_ping(self, part->rpc.partition);
        return;
    }
    wire_end_encode(&deal->name, deal->yes, &bytes);
    part->rpc.waits = false;
    bool asked =
        conductor_ask(self, &part->rpc, WIRE_CALL_PLAIN, WIRE_KV_END, wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    part->state = asked ? PART_ENDING : part->state;
}

/* Ends phase two. A read is answered if every participant still held its locks at END. */
static void finish(struct conductor *self, struct deal *deal)
{
    bool held = true;
    for (size_t i = 0; i < deal->part_count; i++)
        held &= deal->parts[i].held;
    if (deal->request != NULL && held) {
        answer_read(self, deal);
    } else if (deal->request != NULL) {
        conductor_try_again(self, deal->request);
        deal->request = NULL;
    }
    if (deal->forgets)
        known_ended(self, &deal->name);
    else if (deal->yes && self->leads)
        known_look_within(self, PREPARED_TIME); /* its commit record may remain */
    deal_free(self, deal);
}

/* Returns true if the part needs an END. A partition gives its last slots away only without locks.
 * Afterwards it may be stopped, and it confirms no END. */
static bool may_hold_locks(const struct conductor *self, const struct part *part)
{
    return part->may_be_prepared &&
           !mover_knows_empty(self->mover, part->rpc.partition, part->prepared_by);
}

static void pump_ends(struct conductor *self, struct deal *deal)
{
    size_t left = 0;
    for (size_t i = 0; i < deal->part_count; i++) {
        struct part *part = &deal->parts[i];
        if (part->state == PART_IDLE || (part->state == PART_SAID && !may_hold_locks(self, part)))
            part->state = PART_ENDED;
        left += part->state != PART_ENDED;
        if (part->state == PART_SAID)
            end_part(self, deal, part);
        else if (part->state == PART_ASKED && part->rpc.waits)
            wait_watch_soon(self); /* which withdraws the TRY */
    }
    check(deal);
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
    if (!busy && said == deal->part_count && deal->request->reads && !deal->may_decide &&
        deal->partner == NULL)
        deal->may_decide = !snapshot_begin(self, deal->request);
    if (busy || (said == deal->part_count && deal->may_decide))
        conclude(self, deal);
}

void deal_pump(struct conductor *self, struct deal *deal)
{
    check(deal);
    if (deal->phase == DEAL_TRIES) {
        pump_tries(self, deal); /* may change the phase */
        check(deal);
    }
    if (deal->phase == DEAL_ENDS)
        pump_ends(self, deal);
    else if (deal->phase == DEAL_LOOKS)
        look_pump(self, deal);
    else if (deal->phase == DEAL_MARKS)
        snapshot_pump(self, deal);
}

void deal_drop(struct conductor *self, struct deal *deal)
{
    if (deal->phase != DEAL_TRIES && deal->phase != DEAL_RESERVES)
        return;
    give_up(deal);
    deal_pump(self, deal);
}

/* --- answers ---------------------------------------------------------------------------------- */

/* A partition may hold locks for this aborted transaction, now or later, and gets no END. Its HOW
 * is answered NO once the transaction's reign is over. */
static void end_reign(struct conductor *self, const struct deal *deal)
{
    if (self->leads && deal->name.home == self->partition && deal->name.reign == self->reign)
        known_renew(self);
}

/* Returns true if a retry would be refused again. */
static bool is_refusal(const struct client_done *done)
{
    return done->outcome == CLIENT_FAILED && !conductor_has_moved(done) &&
           done->reason != CLIENT_REASON_TIMEOUT && done->reason != CLIENT_REASON_NO_ROOM;
}

/* Returns true if the TRY may still be applied after the abort. Only the end of the reign then
 * releases its locks. */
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
    part->prepared_by = self->now;
    if (done->outcome == CLIENT_OK &&
        !wire_tried_open(buf_span(done->result), &said, &outcome, &which).bad) {
        part->answer = buf_ref(done->result);
        part->said = said;
        part->may_be_prepared = said == WIRE_TRIED_YES;
    } else {
        /* The participant refused the TRY, or its outcome is unknown. */
        part->said = WIRE_TRIED_BUSY;
        deal->failed |= is_refusal(done);
        part->may_be_prepared = done->outcome != CLIENT_FAILED;
        if (may_come_late(done))
            end_reign(self, deal);
    }
}

/* Returns false if a commit was not confirmed. Its END is then sent again after a pause. */
static bool hear_end(struct conductor *self, struct part *part, const struct client_done *done)
{
    struct wire_kv_answer answer;
    bool ended = done->outcome == CLIENT_OK &&
                 wire_kv_answer_decode(WIRE_KV_PUT, buf_span(done->result), &answer) == WIRE_OK;
    bool repeats = !ended && part->deal->yes && self->leads;
    part->deal->forgets &= ended || repeats; /* else the next leader needs the commit record */
    part->state = repeats ? PART_SAID : PART_ENDED;
    part->held = ended && answer.found;
    if (repeats)
        end_again(self);
    else if (!ended)
        end_reign(self, part->deal);
    return !repeats;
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
    assert(deal->phase == DEAL_DECIDES);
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
    if (status == WIRE_STATUS_NOT_LEADER)
        end_reign(self, deal); /* a newer reign has begun */
    deal_pump(self, deal);
}
