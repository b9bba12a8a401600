/* The way back of every result. The tag of a command or read names its owner, and dispatch() hands
 * that owner the applier's RESULT or the proposer's REFUSED. */
#include "smr/api/api_state.h"

/* --- tags ------------------------------------------------------------------------------------- */

enum { FIRST_WATCH = 1 << 24 };

/* The lower half of each owner's first tag, ascending. */
static const uint32_t first_tags[API_OWNERS] = {
    [API_OWNER_CALL] = 0,
    [API_OWNER_WATCH] = FIRST_WATCH,
    [API_OWNER_CONSULT] = UINT32_MAX - 5,
    [API_OWNER_HEALTH] = UINT32_MAX - 4,
    [API_OWNER_CONDUCTOR] = UINT32_MAX - 3,
    [API_OWNER_PREFERENCE] = UINT32_MAX - 2,
    [API_OWNER_CHORE] = UINT32_MAX - 1,
    [API_OWNER_OVERSEER] = UINT32_MAX,
};

static_assert(FIRST_WATCH >= (int)API_PLACES, "no call has the tag of a watch");

static enum api_owner owner_of(uint64_t tag)
{
    enum api_owner owner = API_OWNER_CALL;
    while (owner + 1 < API_OWNERS && (uint32_t)tag >= first_tags[owner + 1])
        owner++;
    return owner;
}

uint64_t api_tag(enum api_owner owner, uint32_t counter, uint32_t index)
{
    uint64_t tag = (uint64_t)counter << 32 | (first_tags[owner] + index);
    assert(owner_of(tag) == owner);
    return tag;
}

/* --- clients' calls and watches --------------------------------------------------------------- */

/* Returns true if a follower's read outlasted the leader's lease. `now` must be taken after the
 * state was read (smr/proposer/spread.c). */
static bool is_late(struct api *self, wire_time now, const struct api_result *result)
{
    bool late = result->body.until != 0 && now >= (wire_time)result->body.until;
    self->counters.reads_late += late;
    return late;
}

/* Returns true if the overseer holds the answer to a read back. The client then asks again. */
static bool is_held_back(struct api *self, wire_time now, const struct api_result *result)
{
    return self->overseer.ops != NULL && result->body.status == WIRE_STATUS_OK &&
           !self->overseer.ops->answered(self->overseer.self, now, buf_span(result->payload));
}

static struct api_answer answer_of(const struct api *self, const struct api_result *result,
                                   bool is_read)
{
    bool is_answered = is_read && result->body.status == WIRE_STATUS_OK;
    return (struct api_answer){{.status = result->body.status,
                                .spreads = is_answered && self->reads_spread,
                                .is_for_leader = result->body.is_for_leader,
                                .session = result->body.session,
                                .slot = result->body.slot},
                               result->payload};
}

static void finish_call(struct api *self, wire_time now, const struct api_result *result,
                        struct smr_out *out)
{
    if (api_tell_ordered(self, result, out))
        return;
    const struct call *call = api_find_call(self, result->body.tag);
    bool is_read = call != NULL && call->read;
    struct api_answer answer = answer_of(self, result, is_read);
    if (call != NULL && call->request.kind == WIRE_CALL_WRITE)
        api_note_answer(self, call->request.session, buf_span(result->payload).size);
    if (is_late(self, now, result) || (is_read && is_held_back(self, now, result)))
        answer = (struct api_answer){.reply.status = WIRE_STATUS_NOT_LEADER};
    api_answer_call(self, result->body.tag, &answer, out);
}

static void finish_watch(struct api *self, wire_time now, const struct api_result *result,
                         struct smr_out *out)
{
    struct api_answer answer = answer_of(self, result, true);
    if (is_late(self, now, result))
        answer = (struct api_answer){.reply.status = WIRE_STATUS_NOT_LEADER};
    api_finish_watch(self, result->body.tag, &answer, out);
}

/* --- all results ------------------------------------------------------------------------------ */

static void dispatch(struct api *self, wire_time now, const struct api_result *result,
                     struct smr_out *out)
{
    switch (owner_of(result->body.tag)) {
    case API_OWNER_CALL:
        finish_call(self, now, result, out);
        break;
    case API_OWNER_WATCH:
        finish_watch(self, now, result, out);
        break;
    case API_OWNER_CONSULT:
        api_finish_consult(self, result, out);
        break;
    case API_OWNER_HEALTH:
        api_finish_proof(self, now, result);
        break;
    case API_OWNER_CONDUCTOR:
        api_finish_conductors(self, result, out);
        break;
    case API_OWNER_PREFERENCE:
        api_finish_preference(self, result, out);
        break;
    case API_OWNER_CHORE:
        self->chore_open = false;
        break;
    case API_OWNER_OVERSEER:
        api_finish_wish(self, now, result);
        break;
    case API_OWNERS:
        break;
    }
}

static void measure(struct api *self, wire_time now, const struct wire_message *m)
{
    struct call *call = api_find_call(self, m->result.tag);
    if (call == NULL || m->result.status != WIRE_STATUS_OK)
        return;
    call->applied_at = (wire_time)m->result.at;
    api_note_cost(self, m->result.tag, m->result.scanned, m->payload);
    if (call->operation < SMR_OPERATIONS_MAX)
        wire_histogram_add(&self->took[call->operation], now - call->taken_at);
    if (m->result.at != 0)
        wire_histogram_add(&self->apply_us, now - (wire_time)m->result.at);
}

void api_note_cost(struct api *self, uint64_t tag, uint64_t scanned, const struct buf *answer)
{
    const struct call *call = api_find_call(self, tag);
    if (call == NULL)
        return;
    const struct smr_outcome outcome = {self->now - call->taken_at, scanned, buf_span(answer).size};
    smr_load_learn(&self->load, self->now, &call->cost, &outcome);
}

/* Tells the applier how many bytes of answers the API has taken, once they add up to enough. */
static void take_answer(struct api *self, uint64_t given, struct smr_out *out)
{
    if (given - self->taken < self->untaken_max / 4)
        return;
    self->taken = given;
    struct wire_message *s = smr_out_tell(out, &self->self, WIRE_MESSAGE_TAKEN, WIRE_ROLE_APPLIER);
    s->taken.given = given;
}

void api_receive_result(struct api *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out)
{
    const struct api_result result = {m->result, m->payload};
    if (owner_of(result.body.tag) == API_OWNER_CALL) {
        measure(self, now, m);
        api_count_pause(self, now, m);
    }
    take_answer(self, m->result.given, out);
    dispatch(self, now, &result, out);
}

void api_receive_refused(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    const struct api_result result = {.body = {.tag = m->refused.tag, .status = m->refused.status}};
    if (result.body.status == WIRE_STATUS_FULL && api_appeal(self, result.body.tag, out))
        return;
    self->counters.requests_refused++;
    dispatch(self, now, &result, out);
}
