/* A client's REQUEST: the API judges it, then refuses it, queues it or hands it on. A write goes to
 * the proposer (api_submit). So does a read, unless a lease lets it go straight to the applier
 * (api_read). */
#include "smr/api/api_state.h"

#include "wire/log/feature.h"

#define TOPOLOGY_LIFE (5 * WIRE_SECOND) /* a summary this old shows that the managers are silent */

/* --- judging ---------------------------------------------------------------------------------- */

static struct api_request request_of(const struct api *self, const struct wire_message *m)
{
    struct api_request request = {.message = m, .reach = SMR_REACH_OWN};
    if (api_has_body(m))
        request.traits = self->machine->describe(buf_span(m->payload));
    return request;
}

static bool body_fits(const struct api_request *request)
{
    switch (request->message->request.kind) {
    case WIRE_CALL_OPEN:
    case WIRE_CALL_CLOSE:
    case WIRE_CALL_PAUSE:
    case WIRE_CALL_RESUME:
        return request->message->payload->size == 0;
    case WIRE_CALL_WRITE:
        return request->traits.kind == SMR_BODY_COMMAND;
    case WIRE_CALL_READ:
        return request->traits.kind == SMR_BODY_QUERY;
    case WIRE_CALL_PLAIN:
        return request->traits.kind == SMR_BODY_PLAIN;
    default:
        return false;
    }
}

bool api_means_us(const struct api *self, const struct wire_message *m)
{
    return m->sender.group == self->self.group &&
           (m->sender.cluster == 0 || m->sender.cluster == self->self.cluster ||
            self->self.group == WIRE_GROUP_MANAGERS);
}

/* Returns true if the call fits an entry of a batch. Acceptors would refuse the whole batch
 * otherwise. */
static bool fits_batch(const struct wire_message *m)
{
    return m->request.kind < WIRE_CALL_KINDS && m->request.number <= WIRE_CALL_NUMBER_MAX &&
           m->request.lowest <= WIRE_CALL_NUMBER_MAX &&
           m->payload->size <= WIRE_LARGE_COMMAND_BYTES_MAX;
}

bool api_serves(const struct api *self, uint8_t kind, bool is_hedged)
{
    return self->leading || is_hedged ||
           (self->reads_here && kind == WIRE_CALL_READ && !self->reads_through_log);
}

/* Returns WIRE_STATUS_OK if the call may be handed on, else the refusal. */
static enum wire_status judge(const struct api *self, wire_time now,
                              const struct api_request *request)
{
    const struct wire_message *m = request->message;
    if (!api_means_us(self, m))
        return WIRE_STATUS_WRONG_GROUP;
    if (m->request.kind == WIRE_CALL_LEADER && m->payload->size == 0)
        return WIRE_STATUS_NOT_LEADER; /* also from the leader: the reply's header names it */
    if (!fits_batch(m) || !body_fits(request))
        return WIRE_STATUS_MALFORMED;
    if (m->request.gap != 0 && request->reach != SMR_REACH_OWN)
        return WIRE_STATUS_MALFORMED; /* it might lock keys that its predecessor needs */
    if (!api_allows(self, request))
        return WIRE_STATUS_DENIED;
    if (!api_serves(self, request->traits.is_for_leader ? WIRE_CALL_WRITE : m->request.kind,
                    m->client.hedge != 0 && request->reach != SMR_REACH_OTHERS))
        return WIRE_STATUS_NOT_LEADER;
    bool passes = self->pressed_by_disk && request->traits.frees_room;
    if (m->request.kind == WIRE_CALL_WRITE && now < self->pressed_until && !passes)
        return self->pressed_by_disk ? WIRE_STATUS_FULL : WIRE_STATUS_BUSY;
    /* A conductor's lowest part may wait for a lock that only its later parts can release. */
    if (m->request.kind == WIRE_CALL_WRITE && request->reach != SMR_REACH_PART &&
        !api_answer_fits(self, m))
        return WIRE_STATUS_BUSY;
    return WIRE_STATUS_OK;
}

/* Judges a call by the features that it needs. Only a leader can put them in use. */
static enum wire_status judge_needs(struct api *self, wire_time now,
                                    const struct api_request *request, struct smr_out *out)
{
    const struct wire_message *m = request->message;
    bool pauses = m->request.kind == WIRE_CALL_PAUSE || m->request.kind == WIRE_CALL_RESUME;
    uint64_t needs = pauses ? WIRE_FEATURE_BACKUP : request->traits.needs;
    if (m->request.gap != 0 && !smr_quest_uses(&self->quest, now, WIRE_FEATURE_HOT_KEYS, out))
        return WIRE_STATUS_MALFORMED; /* the client sends it again after its predecessor */
    bool is_order = pauses || self->self.group == WIRE_GROUP_MANAGERS;
    enum wire_status status;
    if (is_order)
        status = smr_quest_judge_order(&self->quest, now, needs, out);
    else if (request->traits.is_optional)
        status = smr_quest_judge_optional(&self->quest, now, needs, out);
    else
        status = smr_quest_judge(&self->quest, now, needs, out);
    return status == WIRE_STATUS_OK || self->leading ? status : WIRE_STATUS_NOT_LEADER;
}

/* --- handing on ------------------------------------------------------------------------------- */

/* Only the applier knows the size of the values that a command copies. So a full disk refuses such
 * a command at first, and the call keeps it for api_appeal. */
static struct wire_message *submit(struct api *self, wire_time now,
                                   const struct wire_command *command,
                                   const struct smr_traits *traits, struct smr_out *out)
{
    wire_writer_clear(&self->scratch);
    wire_command_encode(command, &self->scratch);
    struct wire_message *s =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER);
    s->submit.tag = command->tag;
    s->submit.at = (uint64_t)now;
    s->submit.frees = command->kind != WIRE_CALL_WRITE || (traits->frees_room && !traits->copies);
    s->submit.weight = traits->weight + traits->scan_weight;
    s->submit.value_bytes = traits->value_bytes;
    s->payload = wire_writer_take(&self->scratch);
    struct call *call = traits->copies ? api_find_call(self, command->tag) : NULL;
    if (call != NULL) {
        buf_unref(&call->entry);
        call->entry = buf_ref(s->payload);
    }
    return s;
}

void api_submit(struct api *self, wire_time now, const struct wire_command *command,
                struct smr_out *out)
{
    struct smr_traits traits = {0};
    if (command->kind == WIRE_CALL_WRITE)
        traits = self->machine->describe(command->body);
    submit(self, now, command, &traits, out);
}

bool api_appeal(struct api *self, uint64_t tag, struct smr_out *out)
{
    struct call *call = api_find_call(self, tag);
    if (call == NULL || call->entry == NULL)
        return false;
    struct wire_message *s = smr_out_tell(out, &self->self, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_APPLIER);
    s->submit.tag = tag;
    s->submit.hedge = call->client.hedge;
    s->payload = call->entry;
    call->entry = NULL;
    return true;
}

/* Like api_submit, but it does not decode the body again. */
static void submit_call(struct api *self, wire_time now, uint64_t tag,
                        const struct api_request *request, struct smr_out *out)
{
    const struct wire_message *m = request->message;
    /* The salt keeps a client from computing others' session ids from its own. With such an id it
     * could fetch their answers. */
    uint64_t opener = self->opener + m->client.salt;
    struct wire_command command = {
        .kind = (enum wire_call_kind)m->request.kind,
        .tag = tag,
        .session = m->request.kind == WIRE_CALL_OPEN ? opener : m->request.session,
        .number = m->request.number,
        .lowest = m->request.lowest,
        .gap = m->request.gap,
        .body = buf_span(m->payload),
    };
    submit(self, now, &command, &request->traits, out)->submit.hedge = m->client.hedge;
}

/* now: the clock after the call was taken from the queue (see smr/proposer/reads.c). */
bool api_holds_lease(const struct api *self, wire_time now)
{
    return self->leading && ballot_equal(self->lease.ballot, self->leader) &&
           now < self->lease.until;
}

static void read_by_lease(struct api *self, uint64_t tag, struct buf *query, struct smr_out *out)
{
    assert(self->leading && self->lease.until != 0);
    struct wire_message *s =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_READ_AT, WIRE_ROLE_APPLIER);
    s->read_at.tag = tag;
    s->read_at.index = self->lease.floor;
    s->payload = buf_ref(query);
    self->counters.lease_reads++;
}

static void ask_for_read(struct api *self, wire_time now, uint64_t tag, struct buf *query,
                         struct smr_out *out)
{
    struct wire_message *s = smr_out_tell(out, &self->self, WIRE_MESSAGE_READ, WIRE_ROLE_PROPOSER);
    s->read.tag = tag;
    s->read.at = (uint64_t)now;
    s->payload = buf_ref(query);
}

void api_read(struct api *self, wire_time now, uint64_t tag, struct buf *query, struct smr_out *out)
{
    if (api_holds_lease(self, now))
        read_by_lease(self, tag, query, out);
    else
        ask_for_read(self, now, tag, query, out);
}

static struct smr_cost cost_of(const struct api *self, const struct api_request *request)
{
    const struct wire_message *m = request->message;
    const struct smr_demand demand = {.connection = request->connection,
                                      .body_bytes = m->payload->size,
                                      .operation = request->traits.operation,
                                      .scan_weight = request->traits.scan_weight,
                                      .reach = request->reach,
                                      .is_write = m->request.kind == WIRE_CALL_WRITE,
                                      .is_forwarded = m->client.is_forwarded};
    return smr_load_estimate(&self->load, &demand);
}

void api_take_request(struct api *self, wire_time now, const struct wire_message *m,
                      wire_time queued_at, struct smr_out *out)
{
    assert(m->type == WIRE_MESSAGE_REQUEST && m->client.size > 0);
    struct api_request request = request_of(self, m);
    request.connection = api_connection_of(&m->client);
    if (queued_at == WIRE_NEVER)
        queued_at = api_take_invitation(self, &request);
    request.has_turn = queued_at != WIRE_NEVER;
    request.queue_time = request.has_turn ? now - queued_at : 0;
    if (request.traits.right != WIRE_RIGHT_NODE ||
        m->request.kind != WIRE_CALL_READ) /* idle nodes poll, too */
        smr_lag_notify(&self->notices, now, SMR_LAG_CALLS, &self->self, out);
    if (self->conducts > 0)
        request.reach = api_reach(self, m);
    enum wire_status status = judge(self, now, &request);
    if ((status == WIRE_STATUS_OK || status == WIRE_STATUS_BUSY) &&
        api_join(self, now, &request, out))
        return;
    bool conducted = false;
    if (status == WIRE_STATUS_OK && m->client.is_held_back)
        status = WIRE_STATUS_BUSY;
    if (status == WIRE_STATUS_OK)
        status = judge_needs(self, now, &request, out);
    if (status == WIRE_STATUS_OK && request.reach == SMR_REACH_OTHERS)
        status = api_judge_conduct(self, now, m, &conducted, out);
    if (status != WIRE_STATUS_OK || api_rations_pause(self, now, m)) {
        api_refuse(self, m, status, out);
        return;
    }
    request.cost = cost_of(self, &request);
    if (api_queue(self, now, &request, out))
        return;
    uint64_t tag = api_open_call(self, now, &request);
    api_audit_call(self, api_find_call(self, tag), span_of(NULL, 0), out);
    if (request.reach == SMR_REACH_PART && m->request.kind == WIRE_CALL_WRITE)
        api_note_part(self, now, out);
    if (m->request.kind == WIRE_CALL_READ && self->overseer.ops != NULL)
        self->overseer.ops->asked(self->overseer.self, now, buf_span(m->payload));
    if (conducted)
        api_conduct(self, api_find_call(self, tag), m->payload, out);
    else if (m->request.kind != WIRE_CALL_READ || self->reads_through_log)
        submit_call(self, now, tag, &request, out);
    else
        api_read(self, now, tag, m->payload, out);
}

static bool is_judged(const struct api *self, wire_time now, const struct wire_message *m,
                      enum wire_status status)
{
    const struct api_request request = request_of(self, m);
    return judge(self, now, &request) == status;
}

/* An elected leader steps down without a majority. A chain's head does not: once a member has
 * failed, it serves only with the managers' help. */
static bool serves(const struct api *self, wire_time now)
{
    return self->leading &&
           (self->protocol != WIRE_PROTOCOL_CHAIN || now - self->topology_at < TOPOLOGY_LIFE);
}

/* Every key may ask this. It counts as no call, so that idle clients do not look like load. */
static void tell_topology(struct api *self, wire_time now, const struct wire_message *m,
                          struct smr_out *out)
{
    struct api_answer answer = {.reply.status = WIRE_STATUS_OK,
                                .reply.serves = serves(self, now),
                                .payload = self->topology};
    if (!api_means_us(self, m))
        answer = (struct api_answer){.reply.status = WIRE_STATUS_WRONG_GROUP};
    else if (self->topology == NULL || m->payload->size > 0)
        answer = (struct api_answer){.reply.status = WIRE_STATUS_MALFORMED};
    api_send_reply(self, &m->client, m->request.tag, &answer, out);
}

static void receive_request(struct api *self, wire_time now, const struct wire_message *m,
                            struct smr_out *out)
{
    bool asks = m->request.kind == WIRE_CALL_LEADER;
    if (m->request.kind == WIRE_CALL_TOPOLOGY) {
        tell_topology(self, now, m, out);
        return;
    }
    if (m->request.kind == WIRE_CALL_INQUIRY && api_means_us(self, m)) {
        api_answer_inquiry(self, now, m, out);
        return;
    }
    self->counters.requests++;
    if (api_take_watch(self, m, out)) {
        smr_lag_notify(&self->notices, now, SMR_LAG_CALLS, &self->self, out);
        return;
    }
    if (!asks)
        smr_lone_hear(&self->lone, now, &m->client, self->open_count);
    bool waits = (self->vacant || asks) && is_judged(self, now, m, WIRE_STATUS_NOT_LEADER) &&
                 api_wait(self, now, m);
    if (!waits)
        api_take_request(self, now, m, WIRE_NEVER, out);
}

/* Only a leader coordinates a call over several partitions. So a follower hedges with an empty
 * command in its place, which may make it the leader, and lets the call wait. */
static bool waits_for_leader(struct api *self, wire_time now, const struct wire_message *m,
                             struct smr_out *out)
{
    if (self->leading || self->conducts == 0 || api_reach(self, m) != SMR_REACH_OTHERS ||
        !is_judged(self, now, m, WIRE_STATUS_NOT_LEADER) || !api_wait(self, now, m))
        return false;
    const struct wire_command empty = {.kind = WIRE_CALL_CLOSE};
    submit(self, now, &empty, &(struct smr_traits){0}, out)->submit.hedge = m->client.hedge;
    return true;
}

/* Takes the marks of a hedged call off its kind. A replica that is ending serves no such call. */
void api_receive_request(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    if ((m->request.kind & WIRE_CALL_HEDGED) == 0 || self->protocol != WIRE_PROTOCOL_QUEPAXA) {
        receive_request(self, now, m, out);
        return;
    }
    struct wire_message plain = *m;
    uint8_t marks = m->request.kind & (WIRE_CALL_HEDGED | WIRE_CALL_URGENT);
    plain.request.kind ^= marks;
    plain.client.hedge = self->leaving ? 0 : marks;
    if (!waits_for_leader(self, now, &plain, out))
        receive_request(self, now, &plain, out);
}
