/* Commands that no client sends: the machine's chores, ticks of log time, the overseer's wishes, and
 * the steps by which the managers change their own group. */
#include "smr/api/api_state.h"

#include "smr/plan.h"

static void order_own(struct api *self, wire_time now, uint64_t tag, struct span body,
                      struct smr_out *out)
{
    assert(self->leading);
    assert(self->machine->describe(body).kind == SMR_BODY_PLAIN);
    api_submit(self, now, &(struct wire_command){.kind = WIRE_CALL_PLAIN, .tag = tag, .body = body},
               out);
}

/* Advances log time while the group is paused (smr/applier/pause.h). The tick has tag 0, since no
 * client waits for it. Few pile up: a leader that cannot commit soon steps down. */
static void order_tick(struct api *self, wire_time now, struct smr_out *out)
{
    if (self->leading)
        api_submit(self, now, &(struct wire_command){.kind = WIRE_CALL_RESUME}, out);
}

/* Orders one chore at a time, or they would pile up while the group cannot commit. */
void api_receive_chore(struct api *self, wire_time now, const struct wire_message *m,
                       struct smr_out *out)
{
    if (buf_span(m->payload).size == 0) {
        order_tick(self, now, out);
    } else if (self->leading && !self->chore_open) {
        self->chore_open = true;
        order_own(self, now, api_tag(API_OWNER_CHORE, 0, 0), buf_span(m->payload), out);
    }
}

void api_oversee(struct api *self, wire_time now, struct smr_out *out)
{
    if (self->overseer.ops == NULL || !self->leading || self->wish_open)
        return;
    struct wire_writer body = {0};
    self->overseer.ops->wish(self->overseer.self, now, &body);
    if (body.size > 0) {
        uint64_t tag = api_tag(API_OWNER_OVERSEER, ++self->wish_number, 0);
        order_own(self, now, tag, wire_writer_span(&body), out);
        self->wish_open = true;
    }
    wire_writer_free(&body);
}

static void end_wish(struct api *self, wire_time now, enum wire_status status, struct span answer)
{
    assert(self->wish_open && self->overseer.ops != NULL);
    self->wish_open = false;
    self->overseer.ops->done(self->overseer.self, now, status, answer);
}

void api_finish_wish(struct api *self, wire_time now, const struct api_result *result)
{
    if (self->wish_open && result->body.tag >> 32 == self->wish_number)
        end_wish(self, now, result->body.status, buf_span(result->payload));
    else
        self->counters.results_unclaimed++;
}

/* The own state answers ASK, however far it is behind: an old plan is as harmless as a late one. */
void api_receive_consult(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    const struct wire_electorate_call call = {.op = (enum wire_electorate_op)m->consult.op,
                                              .partition = WIRE_GROUP_MANAGERS,
                                              .electorate = m->consult.about};
    uint64_t tag = api_tag(API_OWNER_CONSULT, call.op, 0);
    struct wire_writer body = {0};
    wire_electorate_call_encode(&call, &body);
    if (call.op != WIRE_ELECTORATE_ASK && self->leading) {
        order_own(self, now, tag, wire_writer_span(&body), out);
    } else if (call.op == WIRE_ELECTORATE_ASK && !self->asks_for_plan) {
        struct wire_message *read =
            smr_out_tell(out, &self->self, WIRE_MESSAGE_READ_AT, WIRE_ROLE_APPLIER);
        read->read_at.tag = tag;
        read->read_at.until = (uint64_t)WIRE_NEVER; /* this read needs no lease */
        read->payload = wire_writer_take(&body);
        self->asks_for_plan = true;
    }
    wire_writer_free(&body);
}

void api_finish_consult(struct api *self, const struct api_result *result, struct smr_out *out)
{
    struct wire_plan_answer answer;
    if (result->body.tag >> 32 == WIRE_ELECTORATE_ASK)
        self->asks_for_plan = false;
    if (result->body.status == WIRE_STATUS_OK &&
        wire_plan_answer_decode(buf_span(result->payload), &answer) == WIRE_OK &&
        answer.cluster != 0)
        smr_plan_tell(&self->self, &answer.plan, out);
}

void api_doubt_own(struct api *self, wire_time now)
{
    self->chore_open = self->health.is_open = false;
    if (self->wish_open)
        end_wish(self, now, WIRE_STATUS_IN_DOUBT, span_of(NULL, 0));
}
