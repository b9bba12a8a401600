/* The table of open calls. Each call gets an entry and a tag when it is handed on, and one
 * answer. */
#include "smr/api/api_state.h"

static unsigned operation_of(const struct api *self, const struct api_request *request)
{
    unsigned operation = self->machine->operations == NULL ? request->traits.kind == SMR_BODY_QUERY
                                                           : request->traits.operation;
    return api_has_body(request->message) && operation < SMR_OPERATIONS_MAX ? operation
                                                                            : SMR_OPERATIONS_MAX;
}

void api_ready_call(struct api *self)
{
    uint32_t index = self->ready_count++;
    self->calls[index] = (struct call){.next_free = index + 1};
}

void api_describe_call(struct call *call, const struct api_request *request)
{
    const struct wire_message *m = request->message;
    call->request = m->request;
    call->read = call->request.kind == WIRE_CALL_READ;
    call->client = m->client;
    call->client.is_read = call->read;
    call->copy_tag = m->request.tag;
    call->cost = request->cost;
}

uint64_t api_open_call(struct api *self, wire_time now, const struct api_request *request)
{
    assert(self->first_free < API_PLACES && !self->calls[self->first_free].open);
    uint32_t index = self->first_free;
    struct call *call = &self->calls[index];
    self->first_free = call->next_free;
    if (self->first_free == self->ready_count && self->ready_count < API_PLACES)
        api_ready_call(self);
    call->open = true;
    call->generation++;
    api_describe_call(call, request);
    call->operation = (uint8_t)operation_of(self, request);
    call->taken_at = now;
    call->was_queued = request->has_turn;
    call->conducted = call->ordered = false;
    call->queue_time = request->queue_time;
    call->applied_at = 0;
    call->needs_review = request->traits.needs_review;
    call->right = (uint8_t)request->traits.right;
    call->body = buf_ref(request->message->payload);
    api_index_call(self, call, request);
    smr_load_begin(&self->load, now, &call->cost);
    self->open_count++;
    self->open_bytes += call->cost.body_bytes;
    return api_tag(API_OWNER_CALL, call->generation, index);
}

void api_note_activity(struct api *self, const struct smr_ended_call *call, struct smr_out *out)
{
    if (self->activity != NULL)
        smr_activity_note(self->activity, self->now, call, out);
}

void api_audit_call(struct api *self, const struct call *call, struct span answer,
                    struct smr_out *out)
{
    if (call->right != WIRE_RIGHT_ADMIN || call->read || self->machine->name_order == NULL)
        return;
    wire_writer_clear(&self->scratch);
    self->machine->name_order(buf_span(call->body), answer, &self->scratch);
    if (self->scratch.size > 0)
        smr_audit_order(&self->audit, self->now, &call->client, wire_writer_span(&self->scratch),
                        out);
}

/* Threads read the clock at different moments, so a time may seem to lie outside the call. */
static wire_time within(wire_time at, wire_time from, wire_time until)
{
    return wire_time_max(from, wire_time_min(at, until));
}

static void note_end(struct api *self, const struct call *call, const struct api_answer *answer,
                     struct smr_out *out)
{
    if (call->right == 0 || call->right == WIRE_RIGHT_NODE)
        return;
    const wire_time end = wire_time_max(self->now, call->taken_at);
    const wire_time ordered = !call->conducted ? call->taken_at
                              : call->ordered  ? within(call->ordered_at, call->taken_at, end)
                                               : end;
    const wire_time applied = call->applied_at == 0 ? end : within(call->applied_at, ordered, end);
    const struct smr_ended_call ended = {.client = &call->client,
                                         .status = answer->reply.status,
                                         .body = buf_span(call->body),
                                         .body_bytes = call->cost.body_bytes,
                                         .answer = buf_span(answer->payload),
                                         .needs_review = call->needs_review,
                                         .queue = call->queue_time,
                                         .others = ordered - call->taken_at,
                                         .agreement = applied - ordered,
                                         .apply = end - applied};
    api_note_activity(self, &ended, out);
    if (ended.status == WIRE_STATUS_OK && ended.answer.size > 0)
        api_audit_call(self, call, ended.answer, out);
}

static void close_call(struct api *self, struct call *call, const struct api_answer *answer,
                       struct smr_out *out)
{
    const bool is_elsewhere = answer->reply.status == WIRE_STATUS_NOT_LEADER;
    assert(call->open);
    api_reply(self, &call->client, call->request.tag, answer, out);
    api_refuse_copy(self, call, is_elsewhere ? WIRE_STATUS_NOT_LEADER : WIRE_STATUS_BUSY, out);
    note_end(self, call, answer, out);
    LIST_REMOVE(call, by_place);
    buf_unref(&call->body);
    call->open = false;
    if (call->entry != NULL)
        buf_unref(&call->entry);
    call->next_free = self->first_free;
    self->first_free = (uint32_t)(call - self->calls);
    self->open_count--;
    self->open_bytes -= call->cost.body_bytes;
    smr_load_end(&self->load, &call->cost);
    assert(self->open_count > 0 || self->open_bytes == 0);
}

struct call *api_find_call(struct api *self, uint64_t tag)
{
    uint32_t index = (uint32_t)tag;
    if (index >= self->ready_count)
        return NULL;
    struct call *call = &self->calls[index];
    return call->open && call->generation == (uint32_t)(tag >> 32) ? call : NULL;
}

void api_send_reply(struct api *self, const struct wire_client *client, uint64_t client_tag,
                    const struct api_answer *answer, struct smr_out *out)
{
    struct wire_reply_body reply = answer->reply;
    reply.tag = client_tag;
    reply.leader = ballot_is_none(self->leader) ? WIRE_NO_REPLICA : self->leader.replica;
    reply.ballot = self->leader;
    struct wire_message *m;
    if (client->is_forwarded && !api_still_admits(self, client))
        return; /* the door closes a direct connection */
    if (client->is_forwarded) {
        m = api_reply_through_follower(self, client, &reply, out);
        if (buf_span(answer->payload).size >= WIRE_LARGE_BYTES)
            smr_load_note_forwarded(&self->load, self->now, m->forwarded.peer,
                                    answer->payload->size);
    } else {
        m = smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
        m->client = *client;
        m->reply = reply;
    }
    m->payload = answer->payload == NULL ? buf_copy(span_of(NULL, 0)) : buf_ref(answer->payload);
}

void api_reply(struct api *self, const struct wire_client *client, uint64_t client_tag,
               const struct api_answer *answer, struct smr_out *out)
{
    api_send_reply(self, client, client_tag, answer, out);
    if (answer->reply.status == WIRE_STATUS_OK)
        self->counters.replies++;
}

void api_answer_call(struct api *self, uint64_t tag, const struct api_answer *answer,
                     struct smr_out *out)
{
    struct call *call = api_find_call(self, tag);
    if (call != NULL)
        close_call(self, call, answer, out);
    else
        self->counters.results_unclaimed++;
}

void api_doubt_all(struct api *self, struct smr_out *out)
{
    api_refuse_watches(self, out);
    for (uint32_t i = 0; i < self->ready_count && self->open_count > 0; i++) {
        struct call *call = &self->calls[i];
        if (!call->open)
            continue;
        self->counters.calls_in_doubt++;
        const struct api_result doubt = {
            .body = {api_tag(API_OWNER_CALL, call->generation, i), .status = WIRE_STATUS_IN_DOUBT}};
        api_tell_ordered(self, &doubt, out);
        bool unordered = call->conducted && !call->ordered;
        struct api_answer answer = {.reply.status = unordered || call->read ? WIRE_STATUS_NOT_LEADER
                                                                            : WIRE_STATUS_IN_DOUBT};
        close_call(self, call, &answer, out);
    }
}
