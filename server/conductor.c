#include "server/conductor_inside.h"

#include <stdlib.h>
#include "server/kv_reach.h"
#include "wire/figures.h"

/* A partition that does not answer is asked elsewhere soon: its leader may be another one by now.
 */
#define TRY_TIMEOUT (250 * WIRE_MS)

/* --- other groups -------------------------------------------------------------------------------
 */

bool conductor_ask(struct conductor *self, struct talk *talk, enum wire_call_kind kind,
                   enum wire_kv_op op, struct span value)
{
    struct line *line = &self->lines[talk->partition];
    struct wire_kv_call call = {.op = op, .value = value};
    struct client_ask ask = {
        .kind = kind, .of_partition = true, .partition = talk->partition, .context = talk};
    assert(!talk->open);
    wire_writer_clear(&self->body);
    wire_kv_call_encode(&call, &self->body);
    ask.body = wire_writer_span(&self->body);
    ask.timeout =
        kind == WIRE_CALL_READ ? line->patience : 0; /* what changes something is waited for */
    if (caller_ask(&self->caller, self->now, &ask) == 0) {
        self->retry = self->now + AGAIN;
        return false;
    }
    talk->open = true;
    talk->since = self->now;
    talk->term = self->term;
    line->waiting += talk->waits;
    if (!talk->waits && line->open++ == 0)
        line->heard = self->now;
    return true;
}

void conductor_doubt_table(struct conductor *self)
{
    caller_doubt_shape(&self->caller, self->now);
}

bool conductor_has_moved(const struct client_done *done)
{
    return done->outcome == CLIENT_FAILED && done->reason == CLIENT_REASON_WRONG_GROUP;
}

bool conductor_is_silent(const struct conductor *self, uint32_t partition)
{
    const struct line *line = &self->lines[partition];
    return line->open > 0 && self->now - line->heard >= line->patience;
}

/* A partition that takes longer than it is given would never answer in time: it is slow, not
 * silent. */
static void note_answer(struct conductor *self, const struct talk *talk,
                        const struct client_done *done)
{
    struct line *line = &self->lines[talk->partition];
    wire_time took = self->now - talk->since;
    line->waiting -= talk->waits;
    if (talk->waits)
        return;
    line->open--;
    if (done->outcome == CLIENT_OK)
        line->heard = self->now;
    if (2 * took > line->patience)
        line->patience = 2 * took < PATIENCE_MAX ? 2 * took : PATIENCE_MAX;
    else
        line->patience -= (line->patience - self->silence) / 8;
}

static void hear(struct conductor *self, const struct client_done *done)
{
    if (mover_hear(self->mover, self->now, done))
        return;
    struct talk *talk = done->context;
    talk->open = false;
    note_answer(self, talk, done);
    if (talk->kind != TALK_PART) {
        known_hear(self, talk, done);
        return;
    }
    struct part *part = (struct part *)talk;
    if (part->deal->phase == DEAL_ASKS)
        known_fate(self, part, done);
    else if (part->deal->phase == DEAL_LOOKS)
        look_hear(self, part, done);
    else
        deal_hear(self, part, done);
}

/* --- clients' calls -----------------------------------------------------------------------------
 */

static void tell_api(struct conductor *self, uint64_t tag, bool orders, enum wire_status status,
                     struct span payload)
{
    struct wire_message *m = smr_out_send(self->out, SMR_SEND, &self->self, WIRE_MESSAGE_CONDUCTED,
                                          WIRE_ROLE_API, self->self.replica);
    m->conducted.tag = tag;
    m->conducted.order = orders;
    m->conducted.status = (uint8_t)status;
    m->payload = buf_copy(payload);
}

void conductor_drop_errand(struct conductor *self, struct errand *errand)
{
    TAILQ_REMOVE(&self->errands, errand, link);
    self->errand_count--;
    wire_histogram_add(&self->call_us, self->now - errand->since);
    if (errand->deal != NULL)
        errand->deal->errand = NULL;
    parts_free(&errand->parts);
    free(errand);
}

void conductor_answer(struct conductor *self, struct errand *errand, enum wire_status status,
                      struct span answer)
{
    tell_api(self, errand->tag, false, status, answer);
    conductor_drop_errand(self, errand);
}

void conductor_order(struct conductor *self, const struct errand *errand, struct span command)
{
    tell_api(self, errand == NULL ? 0 : errand->tag, true, WIRE_STATUS_OK, command);
}

void conductor_try_again(struct conductor *self, struct errand *errand)
{
    wire_time pause = PAUSE_MIN;
    for (unsigned i = 1; i < errand->tries && pause < PAUSE_MAX; i++)
        pause *= 2;
    pause = pause > PAUSE_MAX ? PAUSE_MAX : pause;
    errand->deal = NULL;
    errand->due = self->now + pause / 2 +
                  (wire_time)wire_random_below(&self->random, (uint64_t)(pause / 2) + 1);
}

static void receive_call(struct conductor *self, const struct wire_message *m)
{
    if (self->errand_count == CALLS_MAX || (!self->leads && !m->conduct.reads)) {
        tell_api(self, m->conduct.tag, false,
                 self->leads ? WIRE_STATUS_BUSY : WIRE_STATUS_NOT_LEADER, span_of(NULL, 0));
        return;
    }
    struct errand *errand = wire_calloc(1, sizeof *errand);
    errand->tag = m->conduct.tag;
    errand->reads = m->conduct.reads;
    errand->since = errand->due = self->now;
    parts_init(&errand->parts, m->payload);
    TAILQ_INSERT_TAIL(&self->errands, errand, link);
    self->errand_count++;
}

static void receive_result(struct conductor *self, const struct wire_message *m)
{
    struct errand *errand;
    if (m->ordered.tag == 0)
        known_begun(self, m);
    if (m->ordered.status == WIRE_STATUS_WRONG_GROUP)
        conductor_doubt_table(self);
    TAILQ_FOREACH(errand, &self->errands, link)
    {
        if (errand->tag == m->ordered.tag)
            break;
    }
    if (errand == NULL)
        return;
    struct deal *deal = errand->deal;
    if (m->ordered.open)
        conductor_try_again(self, errand);
    else
        conductor_drop_errand(self, errand);
    if (deal == NULL)
        return;
    deal->errand = NULL;
    if (deal->phase == DEAL_DECIDES)
        deal_ordered(self, deal, m);
    else
        deal_drop(self, deal);
}

static void receive_leadership(struct conductor *self, const struct wire_message *m)
{
    self->leads = m->leadership.leading;
    known_lead(self);
    mover_lead(self->mover, self->now, self->leads);
    struct errand *errand = TAILQ_FIRST(&self->errands);
    while (errand != NULL) {
        struct errand *next = TAILQ_NEXT(errand, link);
        struct deal *deal = errand->deal;
        bool stays = deal != NULL && (deal->phase == DEAL_DECIDES || deal->phase == DEAL_LOOKS);
        if (!stays) {
            conductor_answer(self, errand, WIRE_STATUS_NOT_LEADER, span_of(NULL, 0));
            if (deal != NULL)
                deal_drop(self, deal);
        }
        errand = next;
    }
}

static void receive_division(struct conductor *self, const struct wire_message *m)
{
    mover_note_taking(self->mover, kv_division_decode(buf_span(m->payload)).taking);
    if (!self->is_divided && self->leads)
        known_look_within(self, 0);
    self->is_divided = true;
}

/* --- what is due --------------------------------------------------------------------------------
 */

static void wait_for_reign(struct conductor *self, struct errand *errand)
{
    errand->waits = true;
    errand->due = errand->since + CALL_TIME;
    self->wants_reign = true;
}

static void begin_errand(struct conductor *self, struct errand *errand)
{
    if (self->now - errand->since >= CALL_TIME) {
        conductor_answer(self, errand, WIRE_STATUS_BUSY, span_of(NULL, 0));
        return;
    }
    const struct wire_shape *shape = client_core_shape(self->caller.core);
    parts_divide(&errand->parts, shape == NULL ? &self->founded : &shape->table,
                 shape != NULL && shape->has_tags);
    if (errand->reads && !errand->looked && look_begin(self, errand))
        return;
    errand->waits = false;
    if (!self->leads)
        conductor_answer(self, errand, WIRE_STATUS_NOT_LEADER, span_of(NULL, 0));
    else if (self->reign != 0)
        deal_begin(self, errand);
    else
        wait_for_reign(self, errand);
}

static void pump(struct conductor *self)
{
    struct client_done done;
    struct errand *errand = TAILQ_FIRST(&self->errands);
    while (errand != NULL) {
        struct errand *next = TAILQ_NEXT(errand, link);
        if (errand->deal == NULL && errand->due <= self->now)
            begin_errand(self, errand);
        errand = next;
    }
    known_pump(self);
    mover_pump(self->mover, self->now);
    while (caller_next(&self->caller, &done, self->out)) {
        hear(self, &done);
        mover_pump(self->mover, self->now);
    }
}

/* Calls that found no place. */
static void try_again(struct conductor *self)
{
    if (self->now < self->retry)
        return;
    self->retry = WIRE_NEVER;
    struct deal *deal = TAILQ_FIRST(&self->deals);
    while (deal != NULL) {
        struct deal *next = TAILQ_NEXT(deal, link);
        deal_pump(self, deal);
        deal = next;
    }
}

static void watch(struct conductor *self)
{
    bool more = false;
    if (self->now < self->watch_due)
        return;
    struct deal *deal = TAILQ_FIRST(&self->deals);
    while (deal != NULL) {
        struct deal *next = TAILQ_NEXT(deal, link);
        more = deal_watch(self, deal) || more;
        deal = next;
    }
    self->watch_due = more ? self->now + WATCH : WIRE_NEVER;
}

/* --- the role -----------------------------------------------------------------------------------
 */

static void begin(struct conductor *self, wire_time now, struct smr_out *out)
{
    self->now = now;
    self->out = out;
}

struct wire_client conductor_connection(struct client_endpoint endpoint)
{
    struct wire_client client = {.size = 5, .bytes = {[4] = endpoint.replica}};
    for (int i = 0; i < 4; i++)
        client.bytes[i] = (uint8_t)(endpoint.group >> 8 * i);
    return client;
}

static struct client_endpoint endpoint_of(const struct wire_client *client)
{
    struct client_endpoint endpoint = {.replica = client->bytes[4]};
    for (int i = 0; i < 4; i++)
        endpoint.group |= (uint32_t)client->bytes[i] << 8 * i;
    return endpoint;
}

static void conductor_receive(void *role, wire_time now, const struct wire_message *m,
                              struct smr_out *out)
{
    struct conductor *self = role;
    begin(self, now, out);
    if (m->client.size > 0)
        caller_receive(&self->caller, now, endpoint_of(&m->client), m);
    else if (m->type == WIRE_MESSAGE_CONDUCT)
        receive_call(self, m);
    else if (m->type == WIRE_MESSAGE_ORDERED)
        receive_result(self, m);
    else if (m->type == WIRE_MESSAGE_LEADERSHIP)
        receive_leadership(self, m);
    else if (m->type == WIRE_MESSAGE_PART)
        known_part(self);
    else if (m->type == WIRE_MESSAGE_DIVISION)
        receive_division(self, m);
    pump(self);
}

static void conductor_wake(void *role, wire_time now, struct smr_out *out)
{
    struct conductor *self = role;
    begin(self, now, out);
    caller_wake(&self->caller, now);
    try_again(self);
    watch(self);
    pump(self);
}

static wire_time conductor_deadline(const void *role)
{
    const struct conductor *self = role;
    wire_time deadline = caller_deadline(&self->caller);
    const struct errand *errand;
    deadline = self->retry < deadline ? self->retry : deadline;
    deadline = self->watch_due < deadline ? self->watch_due : deadline;
    deadline = known_deadline(self) < deadline ? known_deadline(self) : deadline;
    deadline = mover_deadline(self->mover) < deadline ? mover_deadline(self->mover) : deadline;
    TAILQ_FOREACH(errand, &self->errands, link)
    {
        if (errand->deal == NULL && errand->due < deadline)
            deadline = errand->due;
    }
    return deadline;
}

static void conductor_figures(const void *role, wire_time now, struct wire_writer *out)
{
    const struct conductor *self = role;
    (void)now;
    wire_figure_number(out, "deals.under_way", self->errand_count);
    wire_figure_number(out, "deals.decided", self->decided);
    wire_figure_number(out, "deals.busy", self->busy);
    wire_figure_number(out, "deals.silent", self->silent);
    wire_figure_number(out, "deals.looked", self->looked);
    wire_figure_number(out, "deals.settled", self->settled);
    wire_histogram_figures(&self->call_us, "stage.deal_us", out);
    mover_figures(self->mover, out);
}

static void conductor_destroy(void *role)
{
    struct conductor *self = role;
    struct errand *errand = TAILQ_FIRST(&self->errands);
    while (errand != NULL) {
        struct errand *next = TAILQ_NEXT(errand, link);
        conductor_drop_errand(self, errand);
        errand = next;
    }
    struct deal *deal = TAILQ_FIRST(&self->deals);
    while (deal != NULL) {
        struct deal *next = TAILQ_NEXT(deal, link);
        deal_free(self, deal);
        deal = next;
    }
    mover_free(&self->mover);
    caller_free(&self->caller);
    wire_writer_free(&self->body);
    wire_writer_free(&self->inner);
    wire_writer_free(&self->room.items);
    wire_writer_free(&self->room.part);
    free(self->lines);
    free(self->seen);
    free(self->fresh);
    free(self);
}

static const struct smr_role_ops conductor_ops = {
    .name = "conductor",
    .receive = conductor_receive,
    .wake = conductor_wake,
    .deadline = conductor_deadline,
    .figures = conductor_figures,
    .destroy = conductor_destroy,
};

struct smr_role conductor_new(const struct smr_config *config, const char *const *managers,
                              size_t manager_count)
{
    struct conductor *self = wire_calloc(1, sizeof *self);
    const struct client_core_config core = {.managers = managers,
                                            .manager_count = manager_count,
                                            .seed = config->seed ^ 1,
                                            .try_timeout = TRY_TIMEOUT + 2 * config->timing.far};
    self->self = config->self;
    self->self.role = WIRE_ROLE_CONDUCTOR;
    self->partition = config->self.group;
    wire_table_found(&self->founded, config->conducts);
    self->is_divided = config->conducts > 1;
    self->random.state = config->seed ^ 2;
    self->life = smr_life(&config->self) + config->seed;
    self->silence = SILENCE + 2 * config->timing.far;
    self->retry = self->watch_due = self->known_due = WIRE_NEVER;
    for (int i = 0; i < TALK_KINDS; i++)
        self->talks[i] = (struct talk){.kind = (enum talk_kind)i, .partition = self->partition};
    self->lines = wire_calloc(WIRE_PARTITION_COUNT_MAX, sizeof *self->lines);
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        self->lines[i].patience = self->silence;
    self->seen = wire_calloc(SEEN_MAX, sizeof *self->seen);
    self->fresh = wire_calloc(SEEN_MAX, sizeof *self->fresh);
    TAILQ_INIT(&self->errands);
    TAILQ_INIT(&self->deals);
    caller_init(&self->caller, &core, WIRE_ROLE_GROUP);
    self->mover = mover_new(config, &self->caller);
    return (struct smr_role){.ops = &conductor_ops, .self = self};
}

const char *conductor_address(struct smr_role conductor, struct client_endpoint endpoint)
{
    assert(conductor.ops == &conductor_ops);
    return client_core_address(((const struct conductor *)conductor.self)->caller.core, endpoint);
}

void conductor_bound_pages(struct smr_role conductor, size_t bytes)
{
    assert(conductor.ops == &conductor_ops);
    mover_bound_pages(((struct conductor *)conductor.self)->mover, bytes);
}

size_t conductor_open(struct smr_role conductor)
{
    assert(conductor.ops == &conductor_ops);
    const struct conductor *self = conductor.self;
    return self->errand_count + self->deal_count;
}
