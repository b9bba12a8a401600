/* Calls that concern the state of several groups. The group that such a call comes to is its home:
 * the conductor of the leader there (server/conductor.h) sees to it, while the call stays open here
 * like any other, so that a client that sends it again joins it. At the end the conductor answers
 * it, or has a command ordered in its name, under its session and number: so the session table
 * remembers the answer.
 *
 * What the conductor had ordered may come back BUSY, or NOT_LEADER though this replica leads: it
 * was applied and changed nothing, and was not remembered. Then the call is still the conductor's.
 */
#include "smr/api_state.h"

#include "wire/feature.h"

/* Of a command of the conductor's own, which has tag 0 there: no place in the table has so high an
 * index. */
#define OWN_TAG (UINT32_MAX - 3)
/* Between two messages that parts have come in. */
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

/* A held command can outlast a leadership, and with it the call that said what it is. */
static bool may_be_part(struct api *self, uint64_t tag)
{
    const struct call *call = api_find_call(self, tag);
    if (call != NULL)
        return call->is_deal && !call->conducted && call->kind == WIRE_CALL_WRITE;
    bool had_call = (uint32_t)tag < API_PLACES;
    return had_call && self->conducts > 0 && (self->quest.used & WIRE_FEATURE_DEALS) != 0;
}

/* A part that had to wait is kept long after it came in, and its conductor may be gone by then. */
void api_note_kept_part(struct api *self, wire_time now, uint64_t tag, struct smr_out *out)
{
    if (may_be_part(self, tag))
        api_note_part(self, now, out);
}

/* Another group's conductor may need a session to end the wait of all calls that are open here. */
enum smr_reach api_reach(const struct api *self, const struct wire_message *m)
{
    if (m->request.kind == WIRE_CALL_OPEN)
        return SMR_REACH_PART;
    bool has_body = m->request.kind == WIRE_CALL_WRITE || m->request.kind == WIRE_CALL_READ ||
                    m->request.kind == WIRE_CALL_PLAIN;
    return has_body && self->machine->reach != NULL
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
    enum wire_status status = smr_quest_judge(&self->quest, now, WIRE_FEATURE_DEALS, out);
    *conducted = status == WIRE_STATUS_OK;
    /* An older replica is there: the machine refuses the call as ever. */
    return status == WIRE_STATUS_MALFORMED ? WIRE_STATUS_OK : status;
}

void api_conduct(struct api *self, uint64_t tag, const struct wire_message *m, struct smr_out *out)
{
    struct call *call = api_find_call(self, tag);
    struct wire_message *s = tell(self, WIRE_MESSAGE_CONDUCT, out);
    call->conducted = true;
    s->conduct.tag = tag;
    s->conduct.reads = call->read;
    s->payload = buf_ref(m->payload);
}

static void order(struct api *self, wire_time now, const struct call *call,
                  const struct wire_message *m, struct smr_out *out)
{
    struct wire_command command = {.kind = WIRE_CALL_WRITE,
                                   .tag = m->conducted.tag,
                                   .session = call->session,
                                   .number = call->number,
                                   .lowest = call->lowest,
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

/* A command in nobody's name. */
static void order_own(struct api *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out)
{
    enum wire_status status = smr_quest_judge(&self->quest, now, WIRE_FEATURE_DEALS, out);
    if (!self->leading)
        status = WIRE_STATUS_NOT_LEADER;
    const struct wire_ordered_body result = {.status = (uint8_t)status};
    const struct wire_command command = {
        .kind = WIRE_CALL_PLAIN, .tag = OWN_TAG, .body = buf_span(m->payload)};
    if (status == WIRE_STATUS_OK)
        api_submit(self, now, &command, out);
    else
        tell_result(self, &result, NULL, out);
}

void api_take_conducted(struct api *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out)
{
    struct call *call = api_find_call(self, m->conducted.tag);
    if (m->conducted.tag == 0) {
        order_own(self, now, m, out);
    } else if (!m->conducted.order) {
        api_answer_call(self, m->conducted.tag, (enum wire_status)m->conducted.status,
                        call != NULL && call->read ? self->reads_spread : 0, m->payload, out);
    } else if (call == NULL || !self->leading) {
        const struct wire_ordered_body result = {.tag = m->conducted.tag,
                                                 .status = WIRE_STATUS_NOT_LEADER};
        tell_result(self, &result, NULL, out);
        api_answer_call(self, m->conducted.tag, WIRE_STATUS_NOT_LEADER, 0, NULL, out);
    } else {
        call->ordered = true;
        order(self, now, call, m, out);
    }
}

bool api_tell_ordered(struct api *self, const struct wire_ordered_body *result, struct buf *payload,
                      struct smr_out *out)
{
    struct call *call = api_find_call(self, result->tag);
    struct wire_ordered_body told = *result;
    if (told.tag == OWN_TAG) {
        told.tag = 0;
        tell_result(self, &told, payload, out);
        return true;
    }
    if (call == NULL || !call->conducted)
        return false;
    if (told.status == WIRE_STATUS_IN_DOUBT && !call->ordered)
        told.status = WIRE_STATUS_NOT_LEADER;
    else
        told.open = told.status == WIRE_STATUS_BUSY ||
                    (told.status == WIRE_STATUS_NOT_LEADER && self->leading);
    call->ordered = call->ordered && !told.open;
    tell_result(self, &told, payload, out);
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
