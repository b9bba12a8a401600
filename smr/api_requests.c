/* A client's REQUEST: the API judges it, then refuses it or hands it on. A write goes to the proposer
 * (api_submit). So does a read, unless a lease lets it go straight to the applier (api_read). */
#include "smr/api_state.h"

#include "wire/feature.h"

#define BUSY_SAID (10 * WIRE_SECOND) /* being overloaded is an event at most that often */

/* --- judging ---------------------------------------------------------------------------------- */

static bool body_fits(const struct api *self, enum wire_call_kind kind, struct span body)
{
    switch (kind) {
    case WIRE_CALL_OPEN:
    case WIRE_CALL_CLOSE:
    case WIRE_CALL_PAUSE:
    case WIRE_CALL_RESUME:
        return body.size == 0;
    case WIRE_CALL_WRITE:
        return self->machine->classify(body) == SMR_BODY_COMMAND;
    case WIRE_CALL_READ:
        return self->machine->classify(body) == SMR_BODY_QUERY;
    case WIRE_CALL_PLAIN:
        return self->machine->classify(body) == SMR_BODY_PLAIN;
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

/* Whether it can be an entry of a batch: one that cannot would spoil the batch for every acceptor. */
static bool fits_batch(const struct wire_message *m)
{
    return m->request.kind < WIRE_CALL_KINDS && m->request.number <= WIRE_CALL_NUMBER_MAX &&
           m->request.lowest <= WIRE_CALL_NUMBER_MAX && m->payload->size <= WIRE_COMMAND_BYTES_MAX;
}

/* Whoever waits for a deal must not keep it from its end: those have places of their own, and room for as many bytes. */
static bool has_room(const struct api *self, size_t bytes, enum smr_reach reach)
{
    if (reach != SMR_REACH_OWN)
        return self->deal_count < WIRE_API_DEALS_MAX &&
               self->open_bytes + bytes <= 2 * (size_t)WIRE_API_BYTES_MAX;
    return self->open_count - self->deal_count < self->open_count_max &&
           self->open_bytes + bytes <= (size_t)WIRE_API_BYTES_MAX &&
           self->open_count * self->answer_size <= (size_t)WIRE_API_ANSWER_BYTES_MAX;
}

/* WIRE_STATUS_OK: it may be handed on. */
static enum wire_status judge(const struct api *self, wire_time now, const struct wire_message *m,
                              enum smr_reach reach)
{
    if (!api_means_us(self, m))
        return WIRE_STATUS_WRONG_GROUP;
    if (m->request.kind == WIRE_CALL_LEADER && m->payload->size == 0)
        return WIRE_STATUS_NOT_LEADER; /* even of the leader: what was asked for is in the head */
    if (!fits_batch(m) ||
        !body_fits(self, (enum wire_call_kind)m->request.kind, buf_span(m->payload)))
        return WIRE_STATUS_MALFORMED;
    if (!api_allows(self, m))
        return WIRE_STATUS_DENIED;
    bool here = self->leading ||
                (self->reads_here && m->request.kind == WIRE_CALL_READ && !self->reads_through_log);
    if (!here)
        return WIRE_STATUS_NOT_LEADER;
    if (!has_room(self, m->payload->size, reach))
        return WIRE_STATUS_BUSY;
    if (m->request.kind == WIRE_CALL_WRITE && now < self->pressed_until)
        return self->pressed_by_disk ? WIRE_STATUS_FULL : WIRE_STATUS_BUSY;
    return WIRE_STATUS_OK;
}

static uint64_t needs_of(const struct api *self, const struct wire_message *m)
{
    switch (m->request.kind) {
    case WIRE_CALL_OPEN:
    case WIRE_CALL_CLOSE:
        return 0;
    case WIRE_CALL_PAUSE:
    case WIRE_CALL_RESUME:
        return WIRE_FEATURE_BACKUP;
    default:
        return self->machine->needs != NULL ? self->machine->needs(buf_span(m->payload)) : 0;
    }
}

/* A call that needs features: only a leader can have them used. */
static enum wire_status judge_needs(struct api *self, wire_time now, const struct wire_message *m,
                                    struct smr_out *out)
{
    uint64_t needs = needs_of(self, m);
    enum wire_status status =
        needs == 0 ? WIRE_STATUS_OK : smr_quest_judge(&self->quest, now, needs, out);
    return status == WIRE_STATUS_OK || self->leading ? status : WIRE_STATUS_NOT_LEADER;
}

/* --- handing on ------------------------------------------------------------------------------- */

/* Whether it is ordered also while disks are full. What is no command of the machine's own leaves nothing in the state
 * but a session, and those are bounded. */
static bool frees_room(const struct api *self, const struct wire_command *command)
{
    bool changes = command->kind == WIRE_CALL_WRITE || command->kind == WIRE_CALL_PLAIN;
    return !changes ||
           (self->machine->frees_room != NULL && self->machine->frees_room(command->body));
}

void api_submit(struct api *self, wire_time now, const struct wire_command *command,
                struct smr_out *out)
{
    wire_writer_clear(&self->scratch);
    wire_command_encode(command, &self->scratch);
    struct wire_message *s =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_SUBMIT, WIRE_ROLE_PROPOSER);
    s->submit.tag = command->tag;
    s->submit.at = (uint64_t)now;
    s->submit.frees = frees_room(self, command);
    s->payload = wire_writer_take(&self->scratch);
}

static void submit_call(struct api *self, wire_time now, uint64_t tag, const struct wire_message *m,
                        struct smr_out *out)
{
    struct wire_command command = {
        .kind = (enum wire_call_kind)m->request.kind,
        .tag = tag,
        .session = m->request.kind == WIRE_CALL_OPEN ? self->opener : m->request.session,
        .number = m->request.number,
        .lowest = m->request.lowest,
        .body = buf_span(m->payload),
    };
    api_submit(self, now, &command, out);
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

static void note_busy(struct api *self, wire_time now)
{
    const struct smr_event *last = smr_events_last(&self->events);
    if (last == NULL || now - last->at >= BUSY_SAID)
        smr_events_add_number(&self->events, now, SMR_EVENT_BUSY, self->open_count);
}

void api_take_request(struct api *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out)
{
    assert(m->type == WIRE_MESSAGE_REQUEST && m->client.size > 0);
    enum smr_reach reach = self->conducts > 0 ? api_reach(self, m) : SMR_REACH_OWN;
    enum wire_status status = judge(self, now, m, reach);
    if ((status == WIRE_STATUS_OK || status == WIRE_STATUS_BUSY) && api_join(self, now, m))
        return;
    if (status == WIRE_STATUS_BUSY)
        note_busy(self, now);
    bool conducted = false;
    if (status == WIRE_STATUS_OK && m->client.is_held_back)
        status = WIRE_STATUS_BUSY;
    if (status == WIRE_STATUS_OK)
        status = judge_needs(self, now, m, out);
    if (status == WIRE_STATUS_OK && reach == SMR_REACH_OTHERS)
        status = api_judge_conduct(self, now, m, &conducted, out);
    if (status != WIRE_STATUS_OK || api_rations_pause(self, now, m)) {
        self->counters.requests_refused++;
        api_reply(self, &m->client, m->request.tag, &(struct api_answer){.status = status}, out);
        return;
    }
    uint64_t tag = api_open_call(self, now, m, reach);
    if (reach == SMR_REACH_PART && m->request.kind == WIRE_CALL_WRITE)
        api_note_part(self, now, out);
    if (m->request.kind == WIRE_CALL_READ && self->overseer.ops != NULL)
        self->overseer.ops->asked(self->overseer.self, now, buf_span(m->payload));
    if (conducted)
        api_conduct(self, tag, m, out);
    else if (m->request.kind != WIRE_CALL_READ || self->reads_through_log)
        submit_call(self, now, tag, m, out);
    else
        api_read(self, now, tag, m->payload, out);
}

void api_receive_request(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    bool asks = m->request.kind == WIRE_CALL_LEADER;
    self->counters.requests++;
    if (api_take_watch(self, m, out))
        return;
    if (!asks)
        smr_lone_hear(&self->lone, now, &m->client, self->open_count);
    bool waits = (self->vacant || asks) &&
                 judge(self, now, m, SMR_REACH_OWN) == WIRE_STATUS_NOT_LEADER &&
                 api_wait(self, now, m);
    if (!waits)
        api_take_request(self, now, m, out);
}
