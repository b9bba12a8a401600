/* Calls and their answers, the errand, and the phases of a move. See mover_inside.h. */
#include "server/coordinator/mover_inside.h"

#include <stdlib.h>
#include "wire/base/figures.h"

#define POLL_EVERY (1 * WIRE_SECOND)
/* The timeout of an RPC. After it the mover shows why it waits, and reads the shares again. */
#define CALL_TIME (4 * WIRE_SECOND)

/* The slots have no owner while OWN waits. If it would wait longer, the mover renews first. */
enum { OWN_WAIT_MS_MAX = 1000 };

/* --- calls ------------------------------------------------------------------------------------ */

void mover_rest(struct mover *self, enum mover_wait why, wire_time time)
{
    self->waits = why;
    self->work_due = self->now + time;
}

static void send_call(struct mover *self, struct mover_call *call, struct client_ask *ask,
                      unsigned op)
{
    assert(!call->open);
    ask->context = call;
    ask->timeout = CALL_TIME + 8 * self->far;
    *call = (struct mover_call){.term = self->term, .op = op, .since = self->now};
    call->group = ask->of_partition ? ask->partition : WIRE_GROUP_MANAGERS;
    call->open = caller_ask(self->caller, self->now, ask) != 0;
    if (!call->open && call == &self->work)
        mover_rest(self, self->waits, MOVER_AGAIN);
}

void mover_call_managers(struct mover *self, struct mover_call *call, struct wire_shape_call *body)
{
    body->cluster = self->cluster;
    body->partition = self->partition;
    body->generation = self->generation;
    wire_writer_clear(&self->body);
    wire_shape_call_encode(body, &self->body);
    struct client_ask ask = {.kind =
                                 body->op == WIRE_SHAPE_ERRAND ? WIRE_CALL_READ : WIRE_CALL_PLAIN,
                             .body = wire_writer_span(&self->body)};
    send_call(self, call, &ask, body->op);
}

static void call_managers(struct mover *self, enum wire_shape_op op, bool is_owned)
{
    struct wire_shape_call body = {.op = op, .id = self->errand.migration.id, .is_owned = is_owned};
    mover_call_managers(self, op == WIRE_SHAPE_ERRAND ? &self->poll : &self->work, &body);
}

void mover_call_partition(struct mover *self, struct mover_call *call, uint32_t partition,
                          enum wire_kv_op op)
{
    struct wire_writer bytes = {0};
    wire_kv_call_encode(&(struct wire_kv_call){.op = op, .value = wire_writer_span(&self->body)},
                        &bytes);
    struct client_ask ask = {.kind = wire_kv_is_plain(op) ? WIRE_CALL_PLAIN : WIRE_CALL_WRITE,
                             .body = wire_writer_span(&bytes),
                             .of_partition = true,
                             .partition = partition};
    if (wire_kv_is_read(op))
        ask.kind = WIRE_CALL_READ;
    send_call(self, call, &ask, op);
    wire_writer_free(&bytes);
}

void mover_call(struct mover *self, uint32_t partition, enum wire_kv_op op)
{
    if (mover_knows_incarnation(self, partition))
        mover_call_partition(self, &self->work, partition, op);
    else
        mover_rest(self, MOVER_WAIT_MANAGERS, MOVER_AGAIN);
}

static void send_step(struct mover *self, uint32_t partition)
{
    wire_writer_clear(&self->body);
    wire_move_encode(&self->step, &self->body);
    mover_call(self, partition, WIRE_KV_MOVE);
}

void mover_step(struct mover *self, uint32_t partition, const struct wire_move *step)
{
    const struct wire_migration *migration = &self->errand.migration;
    self->step = *step;
    self->step.id = migration->id;
    self->step.other = partition == migration->source ? migration->target : migration->source;
    self->step.slots = migration->slots;
    self->step.tags = self->errand.has_tags;
    send_step(self, partition);
}

static void order(struct mover *self, uint32_t partition, enum wire_move_step step)
{
    mover_step(self, partition, &(struct wire_move){.step = step});
}

static void read_share(struct mover *self, uint32_t partition)
{
    wire_writer_clear(&self->body);
    mover_call(self, partition, WIRE_KV_SHARE);
}

/* --- phases ----------------------------------------------------------------------------------- */

static bool is_in(const struct mover *self, const struct mover_side *side,
                  enum wire_move_phase phase)
{
    return side->is_known && side->share.id == self->errand.migration.id &&
           side->share.phase == phase;
}

static void report(struct mover *self, bool is_owned)
{
    call_managers(self, WIRE_SHAPE_MOVED, is_owned);
}

static void own(struct mover *self)
{
    const struct wire_share *given = &self->source.share;
    mover_step(self, self->partition,
               &(struct wire_move){
                   .step = WIRE_MOVE_OWN, .version = given->version, .time_ms = given->time_ms});
}

/* The next step while the source has neither given the slots nor dropped the move. */
static void go_on(struct mover *self)
{
    const struct wire_migration *migration = &self->errand.migration;
    if (!self->errand.is_wanted || self->pace.cannot_renew ||
        is_in(self, &self->target, WIRE_PHASE_NONE))
        order(self, migration->source, WIRE_MOVE_DROP);
    else if (!is_in(self, &self->target, WIRE_PHASE_TAKES))
        order(self, migration->target, WIRE_MOVE_TAKE);
    else if (!is_in(self, &self->source, WIRE_PHASE_OFFERS))
        order(self, migration->source, WIRE_MOVE_OFFER);
    else
        mover_copy(self);
}

static void work_as_target(struct mover *self)
{
    const struct wire_migration *migration = &self->errand.migration;
    if (!self->target.is_known)
        read_share(self, migration->target);
    else if (is_in(self, &self->target, WIRE_PHASE_TOOK))
        report(self, true);
    else if (!self->source.is_known)
        read_share(self, migration->source);
    else if (self->source.share.id > migration->id || self->target.share.id > migration->id)
        self->waits = MOVER_WAIT_DISAGREEMENT; /* until the managers name a newer move */
    else if (is_in(self, &self->source, WIRE_PHASE_GAVE))
        own(self);
    else if (!is_in(self, &self->source, WIRE_PHASE_NONE))
        go_on(self);
    else if (is_in(self, &self->target, WIRE_PHASE_TAKES))
        order(self, migration->target, WIRE_MOVE_DROP);
    else
        report(self, false);
}

/* The source's part in a cancelled move. If it has given the slots, the target must finish. */
static void work_as_source(struct mover *self)
{
    if (!self->source.is_known)
        order(self, self->partition, WIRE_MOVE_DROP);
    else if (is_in(self, &self->source, WIRE_PHASE_NONE))
        report(self, false);
}

static void drop_orphan(struct mover *self)
{
    self->step = (struct wire_move){.step = WIRE_MOVE_DROP, .id = self->orphan};
    self->orphan = 0;
    send_step(self, self->partition);
}

static void work(struct mover *self)
{
    const struct wire_errand *errand = &self->errand;
    self->work_due = WIRE_NEVER;
    if (self->orphan != 0)
        drop_orphan(self);
    else if (errand->migration.id == 0 && errand->is_due)
        call_managers(self, WIRE_SHAPE_CLAIM, false);
    else if (errand->migration.id != 0 && errand->migration.target == self->partition)
        work_as_target(self);
    else if (errand->migration.id != 0 && !errand->is_wanted)
        work_as_source(self);
}

/* --- answers ---------------------------------------------------------------------------------- */

static void forget_shares(struct mover *self)
{
    self->source.is_known = self->target.is_known = false;
    self->pace.held_since = 0;
}

static void take_errand(struct mover *self, const struct wire_errand *errand)
{
    if (errand->migration.id != self->errand.migration.id) {
        forget_shares(self);
        self->pace = (struct mover_pace){0};
        self->work_due = self->now;
        self->work.term = 0; /* its answer is about another move */
    }
    if (errand->migration.id != self->errand.migration.id || self->waits == MOVER_WAIT_MANAGERS)
        self->waits = MOVER_WAIT_NOTHING;
    if (self->work_due == WIRE_NEVER || errand->is_wanted != self->errand.is_wanted)
        self->work_due = self->now;
    self->errand = *errand;
    self->told_at = self->now;
}

static bool read_errand(const struct client_done *done, struct wire_errand *errand)
{
    struct wire_shape_answer answer;
    return done->outcome == CLIENT_OK &&
           wire_errand_answer_decode(buf_span(done->result), &answer, errand) == WIRE_OK &&
           answer.verdict == WIRE_SHAPE_OK;
}

/* Finds an orphan, too: if this partition was collecting copies when it asked, and the managers do
 * not name that move, the move is over. */
static void hear_poll(struct mover *self, const struct client_done *done)
{
    struct wire_errand errand;
    self->poll_due = self->now + POLL_EVERY;
    if (!read_errand(done, &errand)) {
        if (self->errand.migration.id != 0 && !self->work.open && self->work_due == WIRE_NEVER)
            self->waits = MOVER_WAIT_MANAGERS;
        return;
    }
    if (errand.migration.id != self->taking_at_poll && self->taking == self->taking_at_poll)
        self->orphan = self->taking;
    self->empty = errand.empty;
    self->empty_asked_at = self->poll.since;
    take_errand(self, &errand);
    mover_fence(self);
}

static void count_move(struct mover *self)
{
    bool is_owned = is_in(self, &self->target, WIRE_PHASE_TOOK);
    self->moves += is_owned;
    self->broken_off += !is_owned;
    if (self->pace.held_since != 0 && self->now - self->pace.held_since > self->held_max)
        self->held_max = self->now - self->pace.held_since;
}

/* Takes the answer to CLAIM or MOVED. */
static void hear_managers(struct mover *self, const struct client_done *done)
{
    struct wire_errand errand;
    if (!read_errand(done, &errand)) {
        mover_rest(self, MOVER_WAIT_MANAGERS, MOVER_AGAIN);
        return;
    }
    bool was_broken_off =
        self->work.op == WIRE_SHAPE_MOVED && !is_in(self, &self->target, WIRE_PHASE_TOOK);
    if (self->work.op == WIRE_SHAPE_MOVED)
        count_move(self);
    self->poll.term = 0; /* its answer may be older than this one */
    take_errand(self, &errand);
    if (was_broken_off)
        mover_rest(self, MOVER_WAIT_NOTHING, MOVER_AGAIN);
}

/* Returns true if the failed call shows that a renewal is impossible. RENEW times out at an
 * upgraded target that cannot put the feature in use while a replica is down. */
static bool prevents_renewal(const struct mover *self, bool is_older)
{
    if (self->work.op == WIRE_KV_MOVE)
        return self->step.step == WIRE_MOVE_RENEW;
    return is_older && self->work.op == WIRE_KV_PAGE && self->target.share.bookmark.is_renewing;
}

static void fail(struct mover *self, enum client_reason reason)
{
    bool is_source = self->work.group == self->errand.migration.source;
    enum mover_wait why = is_source ? MOVER_WAIT_SOURCE : MOVER_WAIT_TARGET;
    bool is_older = reason == CLIENT_REASON_OLDER || reason == CLIENT_REASON_REFUSED;
    self->pace.cannot_renew |= prevents_renewal(self, is_older);
    if (is_older)
        why = is_source ? MOVER_WAIT_SOURCE_OLDER : MOVER_WAIT_TARGET_OLDER;
    if (reason == CLIENT_REASON_NO_ROOM && !is_source)
        why = MOVER_WAIT_ROOM;
    if (!is_source)
        self->pace.page_at = 0; /* the target's log time may have stood still */
    forget_shares(self);
    mover_rest(self, why, MOVER_AGAIN);
}

/* Pauses the move if the step has to wait, or was refused. */
static void judge_step(struct mover *self, const struct wire_share *share)
{
    enum wire_move_step step = self->step.step;
    if (share->wait_ms > 0)
        mover_rest(self, MOVER_WAIT_NOTHING, (wire_time)share->wait_ms * WIRE_MS);
    else if (share->id < self->step.id && step == WIRE_MOVE_TAKE && share->foreign.records > 0)
        mover_rest(self, MOVER_WAIT_PURGE, MOVER_AGAIN);
    else if (share->id < self->step.id ||
             (step == WIRE_MOVE_OWN && share->phase != WIRE_PHASE_TOOK))
        mover_rest(self, MOVER_WAIT_DISAGREEMENT, POLL_EVERY);
    else if (step != WIRE_MOVE_NOTE && step != WIRE_MOVE_GIVE)
        self->waits = MOVER_WAIT_NOTHING;
}

static void hear_partition(struct mover *self, const struct client_done *done)
{
    const struct wire_migration *migration = &self->errand.migration;
    struct mover_side *side = self->work.group == migration->source ? &self->source : &self->target;
    struct span answer = buf_span(done->result);
    struct wire_page page = {0};
    bool is_page = self->work.op == WIRE_KV_PAGE;
    side->is_known = done->outcome == CLIENT_OK &&
                     (is_page ? wire_page_answer_decode(answer, &side->share, &page)
                              : wire_share_decode(answer, &side->share)) == WIRE_OK;
    if (!side->is_known)
        fail(self, done->reason);
    else if (is_page && is_in(self, side, WIRE_PHASE_OFFERS))
        mover_pass_page(self, &page);
    else if (self->work.op == WIRE_KV_MOVE)
        judge_step(self, &side->share);
    else if (self->work.op == WIRE_KV_COPY)
        self->waits = MOVER_WAIT_NOTHING;
    if (side->is_known && (self->work.op == WIRE_KV_COPY || self->waits == MOVER_WAIT_PURGE))
        self->progress_at = self->now;
}

/* --- events ----------------------------------------------------------------------------------- */

/* The call under way on a partition fits the shares that source and target showed last. */
static void check_work(const struct mover *self)
{
    bool offers = is_in(self, &self->source, WIRE_PHASE_OFFERS);
    bool takes = is_in(self, &self->target, WIRE_PHASE_TAKES);
    enum wire_move_step step = self->step.step;
    assert(self->work.op != WIRE_KV_PAGE || (offers && takes));
    assert(self->work.op != WIRE_KV_COPY || offers);
    if (self->work.op != WIRE_KV_MOVE || step == WIRE_MOVE_DROP)
        return;
    assert(self->step.id != 0 && self->step.id == self->errand.migration.id);
    /* A hash slot never has two owners: the target takes it only after the source gave it. */
    assert(step != WIRE_MOVE_OWN || is_in(self, &self->source, WIRE_PHASE_GAVE));
    assert(step != WIRE_MOVE_OFFER || takes);
    if (step == WIRE_MOVE_NOTE || step == WIRE_MOVE_RENEW || step == WIRE_MOVE_GIVE)
        assert(offers && takes);
}

/* What holds before and after every event. */
static void check(const struct mover *self)
{
    bool has_move = self->errand.migration.id != 0;
    assert(self->leads || (!has_move && self->orphan == 0));
    assert(has_move || (self->pace.held_since == 0 && self->pace.page_at == 0));
    assert(self->poll.term <= self->term && self->work.term <= self->term &&
           self->fence.term <= self->term);
    assert(!self->poll.open || self->poll.op == WIRE_SHAPE_ERRAND);
    if (self->work.open && self->work.term == self->term) {
        assert(self->leads);
        check_work(self);
    }
}

static void hear(struct mover *self, struct mover_call *call, const struct client_done *done)
{
    if (call == &self->poll)
        hear_poll(self, done);
    else if (call == &self->fence)
        mover_hear_fence(self, done);
    else if (call->group == WIRE_GROUP_MANAGERS)
        hear_managers(self, done);
    else
        hear_partition(self, done);
}

bool mover_hear(struct mover *self, wire_time now, const struct client_done *done)
{
    struct mover_call *call = done->context;
    if (call != &self->poll && call != &self->work && call != &self->fence)
        return false;
    check(self);
    assert(call->open);
    self->now = now;
    call->open = false;
    if (call == &self->work)
        self->work_due = now;
    if (call->term == self->term)
        hear(self, call, done);
    check(self);
    return true;
}

void mover_pump(struct mover *self, wire_time now)
{
    check(self);
    self->now = now;
    if (!self->leads)
        return;
    if (!self->work.open && self->work_due <= now)
        work(self);
    if (!self->poll.open && self->poll_due <= now) {
        self->poll_due = now + POLL_EVERY;
        self->taking_at_poll = self->taking;
        call_managers(self, WIRE_SHAPE_ERRAND, false);
    }
    check(self);
}

wire_time mover_deadline(const struct mover *self)
{
    wire_time poll = self->poll.open ? WIRE_NEVER : self->poll_due;
    wire_time work = self->work.open ? WIRE_NEVER : self->work_due;
    if (!self->leads)
        return WIRE_NEVER;
    return poll < work ? poll : work;
}

void mover_lead(struct mover *self, wire_time now, bool leads)
{
    check(self);
    self->now = now;
    self->leads = leads;
    self->term++;
    self->poll_due = now;
    self->orphan = 0;
    take_errand(self, &(struct wire_errand){0});
    check(self);
}

void mover_note_taking(struct mover *self, uint64_t id)
{
    self->taking = id;
}

void mover_figures(const struct mover *self, wire_time now, struct wire_writer *out)
{
    static const char *const texts[] = {
#define X(name, text) [MOVER_WAIT_##name] = (text),
        MOVER_WAITS(X)
#undef X
    };
    wire_figure_text(out, "mover.waits", texts[self->waits]);
    if (self->progress_at != 0)
        wire_figure_number(out, "mover.idle_ms", (uint64_t)((now - self->progress_at) / WIRE_MS));
    wire_figure_number(out, "mover.moves", self->moves);
    wire_figure_number(out, "mover.broken_off", self->broken_off);
    wire_figure_number(out, "mover.held_us_max", (uint64_t)self->held_max);
}

struct mover *mover_new(const struct smr_config *config, struct caller *caller)
{
    struct mover *self = wire_calloc(1, sizeof *self);
    self->caller = caller;
    self->cluster = config->self.cluster;
    self->generation = config->self.birth.generation;
    self->partition = config->self.group;
    self->far = config->timing.far;
    self->page_bytes = 4 * WIRE_MOVE_PAGE_BYTES;
    self->own_wait_ms_max = OWN_WAIT_MS_MAX;
    self->term = 1;
    return self;
}

void mover_bound_pages(struct mover *self, size_t bytes)
{
    self->page_bytes = bytes;
}

void mover_bound_own_wait(struct mover *self, uint64_t ms)
{
    self->own_wait_ms_max = ms;
}

void mover_free(struct mover **self)
{
    if (*self != NULL)
        wire_writer_free(&(*self)->body);
    free(*self);
    *self = NULL;
}
