/* Calls that span several groups. The API passes such a call to its conductor, a role outside smr/
 * (server/coordinator/conductor.h). The call stays open here like any other, so a client that
 * repeats it joins it. In the end the conductor answers the call, or has a command ordered under
 * the call's session and number. Then the session table remembers the answer.
 *
 * That command may come back BUSY, or NOT_LEADER although this replica leads. It has then changed
 * nothing and is not remembered, and the call stays with the conductor. */
#include "smr/api/api_state.h"

/* The least time between two PART messages. */
#define PART_TOLD_EVERY (20 * WIRE_MS)

static struct wire_message *tell(struct api *self, enum wire_type type, struct smr_out *out)
{
    return smr_out_tell(out, &self->self, type, WIRE_ROLE_CONDUCTOR);
}

void api_note_part(struct api *self, wire_time now, struct smr_out *out)
{
    if (self->part_told != 0 && now - self->part_told < PART_TOLD_EVERY)
        return;
    self->part_told = now;
    tell(self, WIRE_MESSAGE_PART, out);
}

/* The notice of a part's arrival may get lost, or come long before the part is applied. A machine
 * has chores for as long as it holds a part, so these reminders go on until the part has ended. */
void api_remind_of_parts(struct api *self, wire_time now, struct smr_out *out)
{
    bool is_divided = self->conducts > 1 || (self->conducts == 1 && self->division != NULL);
    if (self->leading && is_divided)
        api_note_part(self, now, out);
}

/* OPEN uses the cross-group quota: another coordinator may need a session to unblock calls here. */
enum smr_reach api_reach(const struct api *self, const struct wire_message *m)
{
    if (m->request.kind == WIRE_CALL_OPEN)
        return SMR_REACH_PART;
    return api_has_body(m) && self->machine->reach != NULL
               ? self->machine->reach(buf_span(m->payload), self->conducts,
                                      buf_span(self->division))
               : SMR_REACH_OWN;
}

enum wire_status api_judge_conduct(struct api *self, wire_time now, const struct wire_message *m,
                                   bool *conducted, struct smr_out *out)
{
    *conducted = m->request.kind == WIRE_CALL_READ; /* by any replica that answers reads */
    if (*conducted)
        return WIRE_STATUS_OK;
    enum wire_status status = smr_quest_judge(&self->quest, now, self->machine->conduct_needs, out);
    *conducted = status == WIRE_STATUS_OK;
    /* If a replica lacks the feature, the call goes to the machine, which refuses it. */
    return status == WIRE_STATUS_MALFORMED ? WIRE_STATUS_OK : status;
}

void api_conduct(struct api *self, struct call *call, struct buf *body, struct smr_out *out)
{
    struct wire_message *s = tell(self, WIRE_MESSAGE_CONDUCT, out);
    s->conduct.tag = api_tag(API_OWNER_CALL, call->generation, (uint32_t)(call - self->calls));
    s->conduct.reads = call->read;
    s->conduct.again = call->conducted;
    call->conducted = true;
    s->payload = body == NULL ? buf_copy(span_of(NULL, 0)) : buf_ref(body);
}

static void order(struct api *self, wire_time now, const struct call *call,
                  const struct wire_message *m, struct smr_out *out)
{
    struct wire_command command = {.kind = WIRE_CALL_WRITE,
                                   .tag = m->conducted.tag,
                                   .session = call->request.session,
                                   .number = call->request.number,
                                   .lowest = call->request.lowest,
                                   .body = buf_span(m->payload)};
    api_submit(self, now, &command, out);
}

static void tell_result(struct api *self, const struct wire_ordered_body *result,
                        struct buf *payload, struct smr_out *out)
{
    struct wire_message *s = tell(self, WIRE_MESSAGE_ORDERED, out);
    s->ordered = *result;
    s->payload = payload == NULL ? buf_copy(span_of(NULL, 0)) : buf_ref(payload);
}

/* Orders a command that belongs to no client's call. */
static void order_own(struct api *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out)
{
    enum wire_status status = smr_quest_judge(&self->quest, now, self->machine->conduct_needs, out);
    if (!self->leading)
        status = WIRE_STATUS_NOT_LEADER;
    const struct wire_ordered_body result = {.status = (uint8_t)status};
    const struct wire_command command = {.kind = WIRE_CALL_PLAIN,
                                         .tag = api_tag(API_OWNER_CONDUCTOR, 0, 0),
                                         .body = buf_span(m->payload)};
    if (status == WIRE_STATUS_OK)
        api_submit(self, now, &command, out);
    else
        tell_result(self, &result, NULL, out);
}

/* Ends the call, at the conductor and at the client. Nothing was logged. */
static void refuse_order(struct api *self, uint64_t tag, enum wire_status status,
                         struct smr_out *out)
{
    const struct wire_ordered_body result = {.tag = tag, .status = (uint8_t)status};
    tell_result(self, &result, NULL, out);
    api_answer_call(self, tag, &(struct api_answer){.reply.status = status}, out);
}

void api_take_conducted(struct api *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out)
{
    struct call *call = api_find_call(self, m->conducted.tag);
    if (m->conducted.tag == 0) {
        order_own(self, now, m, out);
    } else if (!m->conducted.order) {
        if (m->conducted.status == WIRE_STATUS_OK)
            api_note_cost(self, m->conducted.tag, 0, m->payload);
        const bool is_spread = call != NULL && call->read && self->reads_spread;
        struct api_answer answer = {{.status = m->conducted.status}, m->payload};
        answer.reply.spreads = is_spread && m->conducted.status == WIRE_STATUS_OK;
        answer.reply.is_for_leader = is_spread && m->conducted.status == WIRE_STATUS_NOT_LEADER;
        answer.reply.was_dropped = is_spread && m->conducted.status == WIRE_STATUS_BUSY;
        api_answer_call(self, m->conducted.tag, &answer, out);
    } else if (call == NULL || !self->leading) {
        refuse_order(self, m->conducted.tag, WIRE_STATUS_NOT_LEADER, out);
    } else if (!api_still_admits(self, &call->client)) { /* it may have waited long for locks */
        refuse_order(self, m->conducted.tag, WIRE_STATUS_DENIED, out);
    } else if (m->payload->size >
               WIRE_LARGE_COMMAND_BYTES_MAX) { /* no replica would decode its batch */
        refuse_order(self, m->conducted.tag, WIRE_STATUS_MALFORMED, out);
    } else {
        call->ordered = true;
        call->ordered_at = now;
        order(self, now, call, m, out);
    }
}

static struct wire_ordered_body ordered_of(const struct api_result *result, uint64_t tag)
{
    return (struct wire_ordered_body){
        .tag = tag, .status = (uint8_t)result->body.status, .repeated = result->body.is_repeated};
}

/* The conductor knows such a command by tag 0. */
void api_finish_conductors(struct api *self, const struct api_result *result, struct smr_out *out)
{
    const struct wire_ordered_body told = ordered_of(result, 0);
    tell_result(self, &told, result->payload, out);
}

bool api_tell_ordered(struct api *self, const struct api_result *result, struct smr_out *out)
{
    struct call *call = api_find_call(self, result->body.tag);
    struct wire_ordered_body told = ordered_of(result, result->body.tag);
    if (call == NULL || !call->conducted)
        return false;
    if (told.status == WIRE_STATUS_IN_DOUBT && !call->ordered)
        told.status = WIRE_STATUS_NOT_LEADER;
    else
        told.open = told.status == WIRE_STATUS_BUSY ||
                    (told.status == WIRE_STATUS_NOT_LEADER && self->leading);
    call->ordered = call->ordered && !told.open;
    tell_result(self, &told, result->payload, out);
    return told.open;
}

void api_take_division(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    buf_unref(&self->division);
    self->division = buf_ref(m->payload);
    if (self->conducts > 0)
        tell(self, WIRE_MESSAGE_DIVISION, out)->payload = buf_ref(m->payload);
}

void api_tell_conductor(struct api *self, struct smr_out *out)
{
    if (self->conducts == 0)
        return;
    struct wire_message *s = tell(self, WIRE_MESSAGE_LEADERSHIP, out);
    s->leadership.leading = self->leading;
    s->leadership.ballot = self->leader;
}
