#include "server/coordinator/conductor_inside.h"

#include <stdlib.h>
#include "server/machine/kv_reach.h"
#include "wire/base/figures.h"

/* After this time an RPC goes to another replica, since the leader may have changed. */
#define TRY_TIMEOUT (250 * WIRE_MS)
/* It grows up to this while answers come late, since each repetition makes a slow link slower. */
#define TRY_TIMEOUT_MAX (4 * WIRE_SECOND)

/* --- RPCs ------------------------------------------------------------------------------------- */

static wire_time timeout_of(const struct conductor *self, const struct rpc *rpc,
                            enum wire_call_kind kind)
{
    wire_time timeout = wait_timeout(self, rpc->partition);
    if (kind == WIRE_CALL_READ)
        return timeout;
    return wire_time_max(self->command_time, 2 * timeout) + (rpc->waits ? CALL_TIME : 0);
}

/* Returns true if the client core can take an RPC and still has room for the mover, the probe
 * and the poll of the access list. */
static bool has_place(const struct conductor *self)
{
    return client_core_unfinished(self->caller.core) < self->rpcs_max;
}

/* The parts of an optional call are optional, too. */
static bool is_optional(const struct rpc *rpc, enum wire_kv_op op)
{
    if (rpc->kind != RPC_PART || !wire_kv_has_check(op))
        return false;
    const struct txn_request *request = ((const struct part *)rpc)->deal->request;
    return request != NULL && request->parts.is_optional;
}

bool conductor_ask(struct conductor *self, struct rpc *rpc, enum wire_call_kind kind,
                   enum wire_kv_op op, struct span value)
{
    struct wire_kv_call call = {.op = op, .value = value, .is_optional = is_optional(rpc, op)};
    struct client_ask ask = {
        .kind = kind, .of_partition = true, .partition = rpc->partition, .context = rpc};
    assert(!rpc->open);
    wire_writer_clear(&self->body);
    wire_kv_call_encode(&call, &self->body);
    ask.body = wire_writer_span(&self->body);
    ask.may_wait = rpc->waits;
    ask.timeout = timeout_of(self, rpc, kind);
    if (!has_place(self) || caller_ask(&self->caller, self->now, &ask) == 0) {
        self->retry = self->now + AGAIN;
        return false;
    }
    rpc->open = true;
    rpc->since = self->now;
    rpc->term = self->term;
    wait_note_ask(self, rpc);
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

static void hear(struct conductor *self, const struct client_done *done)
{
    if (mover_hear(self->mover, self->now, done) || probe_hear(&self->probe, self->now, done))
        return;
    if (access_poll_hear(&self->access, self->now, done))
        return;
    struct rpc *rpc = done->context;
    assert(rpc->open);
    rpc->open = false;
    wait_note_answer(self, rpc, done);
    if (rpc->kind == RPC_LIST || rpc->kind == RPC_FORGET)
        known_hear(self, rpc, done);
    if (rpc->kind != RPC_PART)
        return;
    struct part *part = (struct part *)rpc;
    if (part->deal->phase == DEAL_ASKS)
        known_hear_decision(self, part, done);
    else if (part->deal->phase == DEAL_LOOKS)
        look_hear(self, part, done);
    else if (part->deal->phase == DEAL_MARKS)
        snapshot_hear(self, part, done);
    else
        deal_hear(self, part, done);
}

/* --- clients' requests ------------------------------------------------------------------------ */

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

void conductor_drop_request(struct conductor *self, struct txn_request *request)
{
    TAILQ_REMOVE(&self->requests, request, link);
    self->request_count--;
    wire_histogram_add(&self->call_us, self->now - request->since);
    if (request->deal != NULL)
        request->deal->request = NULL;
    parts_free(&request->parts);
    buf_unref(&request->views);
    free(request->keys);
    free(request);
}

void conductor_answer(struct conductor *self, struct txn_request *request, enum wire_status status,
                      struct span answer)
{
    if (request->is_reservation) {
        assert(request->deal != NULL);
        request->deal->request = NULL;
        request->deal = NULL;
        return;
    }
    tell_api(self, request->tag, false, status, answer);
    conductor_drop_request(self, request);
}

void conductor_answer_read(struct conductor *self, struct txn_request *request,
                           struct wire_read_answer answer)
{
    if (!request->parts.is_read_call) {
        conductor_answer(self, request, WIRE_STATUS_OK, answer.checked);
        return;
    }
    if (request->parts.read.mode == WIRE_READ_OPEN)
        answer.snapshot = buf_span(request->views);
    wire_writer_clear(&self->body);
    wire_read_answer_encode(&answer, &self->body);
    conductor_answer(self, request, WIRE_STATUS_OK, wire_writer_span(&self->body));
}

/* Answers as the older program would, if it led this partition. */
void conductor_refuse(struct conductor *self, struct txn_request *request)
{
    const bool is_unknown = (request->parts.needs & ~(uint64_t)WIRE_FEATURE_VERSIONS) != 0 ||
                            request->parts.is_read_call;
    conductor_answer(self, request, is_unknown ? WIRE_STATUS_MALFORMED : WIRE_STATUS_WRONG_GROUP,
                     span_of(NULL, 0));
}

void conductor_order(struct conductor *self, const struct txn_request *request, struct span command)
{
    tell_api(self, request == NULL ? 0 : request->tag, true, WIRE_STATUS_OK, command);
}

void conductor_try_again(struct conductor *self, struct txn_request *request)
{
    wire_time pause = PAUSE_MIN;
    for (unsigned i = 1; i < request->tries && pause < PAUSE_MAX; i++)
        pause *= 2;
    pause = pause > PAUSE_MAX ? PAUSE_MAX : pause;
    request->deal = NULL;
    request->is_contended = self->has_contended = true;
    request->due = self->now + pause / 2 +
                   (wire_time)wire_random_below(&self->random, (uint64_t)(pause / 2) + 1);
}

static struct txn_request *find_request(const struct conductor *self, uint64_t tag)
{
    struct txn_request *request = TAILQ_FIRST(&self->requests);
    while (request != NULL && request->tag != tag)
        request = TAILQ_NEXT(request, link);
    return request;
}

static void receive_call(struct conductor *self, const struct wire_message *m)
{
    if (m->conduct.again) {
        struct txn_request *awaited = find_request(self, m->conduct.tag);
        if (awaited != NULL)
            awaited->heard = self->now;
        return;
    }
    if (self->request_count == self->requests_max || (!self->leads && !m->conduct.reads)) {
        tell_api(self, m->conduct.tag, false,
                 self->leads ? WIRE_STATUS_BUSY : WIRE_STATUS_NOT_LEADER, span_of(NULL, 0));
        return;
    }
    struct txn_request *request = wire_calloc(1, sizeof *request);
    request->tag = m->conduct.tag;
    request->reads = m->conduct.reads;
    request->since = request->heard = request->due = self->now;
    parts_init(&request->parts, m->payload);
    if (request->parts.has_ranges || request->parts.is_read_call)
        request->way = READ_SNAPSHOT;
    TAILQ_INSERT_TAIL(&self->requests, request, link);
    self->request_count++;
}

static void receive_result(struct conductor *self, const struct wire_message *m)
{
    if (m->ordered.tag == 0)
        known_begun(self, m);
    if (m->ordered.status == WIRE_STATUS_WRONG_GROUP)
        conductor_doubt_table(self);
    struct txn_request *request = find_request(self, m->ordered.tag);
    if (request == NULL)
        return;
    struct deal *deal = request->deal;
    if (m->ordered.open)
        conductor_try_again(self, request);
    else
        conductor_drop_request(self, request);
    if (deal == NULL)
        return;
    deal->request = NULL;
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
    probe_lead(&self->probe, self->now, self->leads);
    struct txn_request *request = TAILQ_FIRST(&self->requests);
    while (request != NULL) {
        struct txn_request *next = TAILQ_NEXT(request, link);
        struct deal *deal = request->deal;
        bool stays = deal != NULL && (deal->phase == DEAL_DECIDES || deal->phase == DEAL_LOOKS ||
                                      deal->phase == DEAL_MARKS);
        if (!stays) {
            conductor_answer(self, request, WIRE_STATUS_NOT_LEADER, span_of(NULL, 0));
            if (deal != NULL)
                deal_drop(self, deal);
        }
        request = next;
    }
}

static void receive_division(struct conductor *self, const struct wire_message *m)
{
    const struct kv_division division = kv_division_decode(buf_span(m->payload));
    mover_note_taking(self->mover, division.taking);
    self->owns_nothing = wire_slots_count(&division.owned) == 0;
    if (!self->is_divided && self->leads)
        known_look_within(self, 0);
    self->is_divided = true;
}

/* --- timers ----------------------------------------------------------------------------------- */

static void wait_for_reign(struct conductor *self, struct txn_request *request)
{
    request->waits = true;
    request->due = request->since + CALL_TIME;
    self->wants_reign = true;
}

/* The API hands over only calls that have keys elsewhere, so then the table is out of date. The API
 * would hand over the LOOK to this partition, too, and so on without end. */
static bool is_all_here(const struct conductor *self, const struct parts *parts)
{
    struct wire_partitions here = {0};
    wire_partitions_add(&here, self->partition);
    return memcmp(&here, &parts->all, sizeof here) == 0;
}

void conductor_divide(const struct conductor *self, struct txn_request *request)
{
    const struct wire_shape *shape = client_core_shape(self->caller.core);
    parts_divide(&request->parts, shape == NULL ? &self->founded : &shape->table,
                 shape != NULL && shape->has_tags);
}

static void begin_request(struct conductor *self, struct txn_request *request)
{
    if (wait_end_overdue(self, request))
        return;
    if (self->owns_nothing) { /* it will be fenced; the repeated call is sent to the new owner */
        conductor_answer(self, request, WIRE_STATUS_BUSY, span_of(NULL, 0));
        return;
    }
    conductor_divide(self, request);
    if (request->reads && !request->parts.is_read_call && is_all_here(self, &request->parts)) {
        conductor_doubt_table(self);
        conductor_answer(self, request, WIRE_STATUS_BUSY, span_of(NULL, 0));
        return;
    }
    if (wait_refuse_silent(self, request))
        return;
    if (request->reads && request->way != READ_LOCKED) {
        if (!(request->way == READ_TWICE ? look_begin : snapshot_begin)(self, request))
            conductor_try_again(self, request);
        return;
    }
    request->waits = false;
    if (!self->leads)
        conductor_answer(self, request, WIRE_STATUS_NOT_LEADER, span_of(NULL, 0));
    else if (self->reign == 0)
        wait_for_reign(self, request);
    else if (!wait_for_silent(self, request) && !reserve_holds_back(self, request))
        deal_begin(self, request);
}

static void pump(struct conductor *self)
{
    struct client_done done;
    wait_make_room(self);
    reserve_pump(self);
    struct txn_request *request = TAILQ_FIRST(&self->requests);
    while (request != NULL) {
        struct txn_request *next = TAILQ_NEXT(request, link);
        if (request->deal == NULL && request->due <= self->now)
            begin_request(self, request);
        request = next;
    }
    known_pump(self);
    probe_pump(&self->probe, self->now);
    access_poll_pump(&self->access, &self->caller, self->now);
    mover_pump(self->mover, self->now);
    while (caller_next(&self->caller, &done, self->out)) {
        hear(self, &done);
        reserve_pump(self);
        mover_pump(self->mover, self->now);
    }
    topology_look(&self->topology, self->now, self->caller.core, &self->self);
    topology_tell_api(&self->topology, self->caller.core, &self->self, self->out);
    topology_tell_courier(&self->topology, self->caller.core, &self->self, self->out);
}

/* Retries RPCs that failed or could not be sent. */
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

/* --- the role --------------------------------------------------------------------------------- */

/* What holds before and after every event. conductor_deal.c checks what holds of each
 * transaction. */
static void check(const struct conductor *self)
{
    assert(self->request_count <= CALLS_MAX && self->deal_count <= DEALS_MAX);
    assert((self->request_count == 0) == TAILQ_EMPTY(&self->requests));
    assert((self->deal_count == 0) == TAILQ_EMPTY(&self->deals));
    /* Only a leader has a reign, recovers transactions, or forgets them. */
    assert(self->leads || (self->reign == 0 && !self->wants_reign));
    assert(self->leads ||
           (self->known_due == WIRE_NEVER && self->seen_count == 0 && self->ended_count == 0));
    assert(self->reign == 0 || !self->wants_reign);
    assert(self->forgetting <= self->ended_count && self->ended_count <= WIRE_FORGET_DEALS_MAX);
    assert(self->forgetting == 0 || (self->forget_rpc.open && self->forget_rpc.term == self->term));
    assert(self->seen_count <= SEEN_MAX);
    /* Fences find a transaction by the incarnation in its number. */
    assert(wire_deal_incarnation(self->number) == self->self.incarnation);
    assert(self->caller.effects.count == 0); /* all messages have left, all replies are handled */
}

static void begin(struct conductor *self, wire_time now, struct smr_out *out)
{
    check(self);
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
    check(self);
}

static void conductor_wake(void *role, wire_time now, struct smr_out *out)
{
    struct conductor *self = role;
    begin(self, now, out);
    caller_wake(&self->caller, now);
    try_again(self);
    wait_watch(self);
    pump(self);
    check(self);
}

static wire_time conductor_deadline(const void *role)
{
    const struct conductor *self = role;
    wire_time deadline = caller_deadline(&self->caller);
    const struct txn_request *request;
    deadline = self->retry < deadline ? self->retry : deadline;
    deadline = self->watch_due < deadline ? self->watch_due : deadline;
    deadline = known_deadline(self) < deadline ? known_deadline(self) : deadline;
    deadline = mover_deadline(self->mover) < deadline ? mover_deadline(self->mover) : deadline;
    deadline = probe_deadline(&self->probe) < deadline ? probe_deadline(&self->probe) : deadline;
    if (access_poll_deadline(&self->access) < deadline)
        deadline = access_poll_deadline(&self->access);
    TAILQ_FOREACH(request, &self->requests, link)
    {
        if (request->deal == NULL && request->due < deadline)
            deadline = request->due;
    }
    return deadline;
}

static void conductor_figures(const void *role, wire_time now, struct wire_writer *out)
{
    const struct conductor *self = role;
    topology_figures(&self->topology, self->caller.core, now, out);
    wire_figure_number(out, "deals.under_way", self->request_count);
    wire_figure_number(out, "deals.decided", self->decided);
    wire_figure_number(out, "deals.busy", self->busy);
    wire_figure_number(out, "deals.reserved", self->reserved);
    wire_figure_number(out, "deals.silent", self->silent);
    wire_figure_number(out, "deals.abandoned", self->abandoned);
    wire_figure_number(out, "deals.looked", self->looked);
    wire_figure_number(out, "deals.locked_reads", self->locked_reads);
    wire_figure_number(out, "deals.settled", self->settled);
    wire_histogram_figures(&self->call_us, "stage.deal_us", out);
    mover_figures(self->mover, now, out);
    probe_figures(&self->probe, now, out);
}

static void conductor_destroy(void *role)
{
    struct conductor *self = role;
    struct txn_request *request = TAILQ_FIRST(&self->requests);
    while (request != NULL) {
        struct txn_request *next = TAILQ_NEXT(request, link);
        conductor_drop_request(self, request);
        request = next;
    }
    struct deal *deal = TAILQ_FIRST(&self->deals);
    while (deal != NULL) {
        struct deal *next = TAILQ_NEXT(deal, link);
        deal_free(self, deal);
        deal = next;
    }
    reserve_free_all(self);
    mover_free(&self->mover);
    caller_free(&self->caller);
    wire_writer_free(&self->body);
    wire_writer_free(&self->inner);
    wire_writer_free(&self->room.items);
    wire_writer_free(&self->room.part);
    free(self->health);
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
                                            .follows = config->self.cluster,
                                            .try_timeout = TRY_TIMEOUT + 2 * config->timing.far,
                                            .try_timeout_max = TRY_TIMEOUT_MAX};
    self->self = config->self;
    self->self.role = WIRE_ROLE_CONDUCTOR;
    self->requests_max = CALLS_MAX;
    self->deals_max = DEALS_MAX;
    self->rpcs_max = CLIENT_CALLS_MAX - MOVER_CALLS_MAX - 2;
    self->partition = config->self.group;
    self->number = wire_deal_first_number(config->self.incarnation);
    wire_table_found(&self->founded, config->conducts);
    self->is_divided = config->conducts > 1;
    self->random.state = config->seed ^ 2;
    self->life = smr_life(&config->self) + config->seed;
    self->silence = SILENCE + 2 * config->timing.far;
    self->retry = self->watch_due = self->known_due = WIRE_NEVER;
    self->command_time = COMMAND_TIME + 8 * config->timing.far;
    self->list_rpc = (struct rpc){.kind = RPC_LIST, .partition = self->partition};
    self->forget_rpc = (struct rpc){.kind = RPC_FORGET, .partition = self->partition};
    self->health = wire_calloc(WIRE_PARTITION_COUNT_MAX, sizeof *self->health);
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++)
        self->health[i] =
            (struct partition_health){.timeout = self->silence,
                                      .ping = {.kind = RPC_PING, .partition = i},
                                      .withdraw = {.kind = RPC_WITHDRAW, .partition = i}};
    self->seen = wire_calloc(SEEN_MAX, sizeof *self->seen);
    self->fresh = wire_calloc(SEEN_MAX, sizeof *self->fresh);
    TAILQ_INIT(&self->requests);
    TAILQ_INIT(&self->deals);
    TAILQ_INIT(&self->reservations);
    caller_init(&self->caller, &core, WIRE_ROLE_GROUP);
    self->mover = mover_new(config, &self->caller);
    probe_init(&self->probe, config, &self->caller);
    return (struct smr_role){.ops = &conductor_ops, .self = self};
}

void conductor_restore(struct smr_role conductor, const struct topology_store *store,
                       struct wire_topology *stored)
{
    struct conductor *self = conductor.self;
    assert(conductor.ops == &conductor_ops);
    topology_restore(&self->topology, self->caller.core, store, stored);
}

void conductor_poll_access(struct smr_role conductor, const struct access_poll *poll)
{
    assert(conductor.ops == &conductor_ops);
    ((struct conductor *)conductor.self)->access = *poll;
}

const char *conductor_address(struct smr_role conductor, struct client_endpoint endpoint)
{
    assert(conductor.ops == &conductor_ops);
    return client_core_address(((const struct conductor *)conductor.self)->caller.core, endpoint);
}

bool conductor_is_wrong_node(struct smr_role conductor, struct client_endpoint from,
                             const struct wire_message *message)
{
    assert(conductor.ops == &conductor_ops);
    return client_core_is_wrong_node(((const struct conductor *)conductor.self)->caller.core, from,
                                     message);
}

void conductor_bound(struct smr_role conductor, size_t requests)
{
    struct conductor *self = conductor.self;
    assert(requests <= CALLS_MAX / 2);
    self->requests_max = requests;
    self->deals_max = requests * DEALS_MAX / CALLS_MAX;
    self->rpcs_max = self->deals_max + MOVER_CALLS_MAX + 1;
}

struct mover *conductor_mover(struct smr_role conductor)
{
    assert(conductor.ops == &conductor_ops);
    return ((struct conductor *)conductor.self)->mover;
}

size_t conductor_open(struct smr_role conductor)
{
    assert(conductor.ops == &conductor_ops);
    const struct conductor *self = conductor.self;
    return self->request_count + self->deal_count;
}
