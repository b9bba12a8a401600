/* What became of a call: the applier's RESULT or the proposer's REFUSED goes to the one that waits for it. */
#include "smr/api_state.h"

static void measure(struct api *self, wire_time now, const struct wire_message *m)
{
    const struct call *call = api_find_call(self, m->result.tag);
    if (call == NULL || m->result.status != WIRE_STATUS_OK)
        return;
    if (call->operation < SMR_OPERATIONS_MAX)
        wire_histogram_add(&self->took[call->operation], now - call->taken_at);
    if (m->result.at != 0)
        wire_histogram_add(&self->apply_us, now - (wire_time)m->result.at);
}

/* Is the answer to be kept back? Then the client is to ask again. */
static bool keep_answer(struct api *self, wire_time now, const struct wire_message *m)
{
    const struct call *call = api_find_call(self, m->result.tag);
    return self->overseer.ops != NULL && call != NULL && call->read &&
           m->result.status == WIRE_STATUS_OK &&
           !self->overseer.ops->answered(self->overseer.self, now, buf_span(m->payload));
}

/* What the next answers will take is not known before they are there. A few large ones count at once, and one
 * among many small ones for little. */
static void note_size(struct api *self, const struct buf *answer)
{
    size_t size = answer == NULL ? 0 : answer->size;
    if (size > self->answer_size)
        self->answer_size += (size - self->answer_size) / 8;
    else
        self->answer_size -= (self->answer_size - size) / 64;
}

/* Now and then the applier is told that answers were taken, and small ones are not worth it. */
static void take_answer(struct api *self, uint64_t given, struct smr_out *out)
{
    if (given - self->taken < WIRE_UNTAKEN_BYTES / 4)
        return;
    self->taken = given;
    struct wire_message *s = smr_out_tell(out, &self->self, WIRE_MESSAGE_TAKEN, WIRE_ROLE_APPLIER);
    s->taken.given = given;
}

/* now: the clock after the state was read (smr/proposer/spread.c). */
static bool is_late(struct api *self, wire_time now, const struct wire_message *m)
{
    bool late = m->result.until != 0 && now >= (wire_time)m->result.until;
    self->counters.reads_late += late;
    return late;
}

/* Of a read that is answered: whether it may go to any replica next time. */
static uint64_t session_of(struct api *self, const struct wire_message *m)
{
    const struct call *call = api_find_call(self, m->result.tag);
    bool is_answered = m->result.status == WIRE_STATUS_OK &&
                       (call != NULL ? call->read : api_is_watch_tag(self, m->result.tag));
    if (call != NULL && call->session != 0)
        return 0; /* of a write it is for the conductor */
    return is_answered ? self->reads_spread : m->result.session;
}

void api_receive_result(struct api *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out)
{
    enum wire_status status = (enum wire_status)m->result.status;
    measure(self, now, m);
    api_count_pause(self, now, m);
    api_note_kept_part(self, now, m->result.tag, out);
    take_answer(self, m->result.given, out);
    if (!api_is_watch_tag(self, m->result.tag))
        note_size(self, m->payload);
    if (api_take_own(self, now, m->result.tag, status, m->payload, out))
        return;
    const struct wire_ordered_body ordered = {
        .tag = m->result.tag, .status = m->result.status, .repeated = m->result.session != 0};
    if (api_tell_ordered(self, &ordered, m->payload, out))
        return;
    if (is_late(self, now, m) || keep_answer(self, now, m))
        api_answer_call(self, m->result.tag, WIRE_STATUS_NOT_LEADER, 0, NULL, out);
    else
        api_answer_call(self, m->result.tag, status, session_of(self, m), m->payload, out);
}

void api_receive_refused(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    struct buf *nothing = buf_copy(span_of(NULL, 0));
    self->counters.requests_refused++;
    enum wire_status status = (enum wire_status)m->refused.status;
    if (!api_take_own(self, now, m->refused.tag, status, nothing, out) &&
        !api_tell_ordered(
            self, &(struct wire_ordered_body){.tag = m->refused.tag, .status = m->refused.status},
            NULL, out))
        api_answer_call(self, m->refused.tag, status, 0, NULL, out);
    buf_unref(&nothing);
}
