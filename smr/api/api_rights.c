/* What a client may do: the right of its key (wire/auth/rights.h) or, on a connection without one, a
 * ration of pauses, so that a stranger cannot stop all writes. */
#include "smr/api/api_state.h"

#define PAUSE_TIME (WIRE_PAUSE_MS * WIRE_MS)

bool api_admit(const struct api *self, struct wire_client *client)
{
    return self->admission.judge == NULL || self->admission.judge(self->admission.context, client);
}

bool api_still_admits(const struct api *self, const struct wire_client *client)
{
    struct wire_client current = *client;
    return api_admit(self, &current) && current.right >= client->right &&
           strncmp(current.prefix, client->prefix, strlen(current.prefix)) == 0;
}

static bool is_covered(const struct api *self, const struct wire_message *m,
                       struct wire_writer *denial)
{
    return m->client.prefix[0] == '\0' || !api_has_body(m) || self->machine->covers == NULL ||
           self->machine->covers(&m->client, buf_span(m->payload), denial);
}

bool api_allows(const struct api *self, const struct api_request *request)
{
    const struct wire_message *m = request->message;
    enum wire_right has = (enum wire_right)m->client.right;
    enum wire_right needs = request->traits.right == 0 ? WIRE_RIGHT_NODE : request->traits.right;
    return wire_right_allows(has, wire_right_of_kind((enum wire_call_kind)m->request.kind)) &&
           (!api_has_body(m) || wire_right_allows(has, needs)) && is_covered(self, m, NULL);
}

void api_refuse(struct api *self, const struct wire_message *m, enum wire_status status,
                struct smr_out *out)
{
    struct api_answer answer = {.reply.status = status};
    wire_writer_clear(&self->scratch);
    if (status == WIRE_STATUS_DENIED && !is_covered(self, m, &self->scratch))
        answer.payload = wire_writer_take(&self->scratch);
    self->counters.requests_refused++;
    api_reply(self, &m->client, m->request.tag, &answer, out);
    api_note_activity(
        self, &(struct smr_ended_call){&m->client, status, .body_bytes = m->payload->size}, out);
    buf_unref(&answer.payload);
}

bool api_rations_pause(const struct api *self, wire_time now, const struct wire_message *m)
{
    return m->request.kind == WIRE_CALL_PAUSE && m->client.right == WIRE_RIGHT_KEYLESS &&
           self->pauses.repaid_at - now > WIRE_PAUSES_AT_ONCE * (WIRE_PAUSE_SHARE * PAUSE_TIME);
}

static void note_end_of_pause(struct pauses *pauses, wire_time now)
{
    if (now - pauses->since < PAUSE_TIME)
        pauses->repaid_at -= WIRE_PAUSE_SHARE * (PAUSE_TIME - (now - pauses->since));
    pauses->slot = 0;
}

/* A pause is charged in full when it begins, and its RESUME gives the unused time back. */
void api_count_pause(struct api *self, wire_time now, const struct wire_message *m)
{
    const struct call *call = api_find_call(self, m->result.tag);
    struct pauses *pauses = &self->pauses;
    wire_slot slot = m->result.slot;
    if (call == NULL || m->result.status != WIRE_STATUS_OK || slot == 0)
        return;
    if (call->request.kind == WIRE_CALL_PAUSE && slot != pauses->slot) {
        wire_time from = pauses->repaid_at > now ? pauses->repaid_at : now;
        uint64_t limit_ms = call->request.number >> WIRE_PAUSE_LIMIT_SHIFT;
        *pauses =
            (struct pauses){.repaid_at = from + WIRE_PAUSE_SHARE * PAUSE_TIME,
                            .slot = slot,
                            .since = now,
                            .id = call->request.session,
                            .limit = limit_ms < WIRE_PAUSE_MS ? (wire_time)limit_ms * WIRE_MS : 0};
    } else if (call->request.kind == WIRE_CALL_RESUME && slot == pauses->slot) {
        note_end_of_pause(pauses, now);
    }
}

wire_time api_pause_deadline(const struct api *self)
{
    const struct pauses *pauses = &self->pauses;
    return pauses->slot == 0 || pauses->limit == 0 ? WIRE_NEVER : pauses->since + pauses->limit;
}

/* If this RESUME gets lost, log time ends the pause. It has tag 0, since no client waits for it. */
void api_limit_pause(struct api *self, wire_time now, struct smr_out *out)
{
    const struct wire_command resume = {
        .kind = WIRE_CALL_RESUME, .session = self->pauses.id, .number = self->pauses.slot};
    if (now < api_pause_deadline(self))
        return;
    if (self->leading)
        api_submit(self, now, &resume, out);
    note_end_of_pause(&self->pauses, now);
}
