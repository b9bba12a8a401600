/* A follower forwards the calls of a client that cannot reach the leader (client/core/path.h).
 *
 *     client --REQUEST--> follower --FORWARD--> leader
 *     client <--REPLY---- follower <-FORWARDED- leader
 *
 * The follower keeps no call and judges nothing. The leader takes the call as if it had come in
 * there, with the client's session. So a write counts once, and a read is as current as any other.
 * No call is forwarded twice, since the follower takes its mark off.
 *
 * The follower's list of clients may be old, so the leader looks the caller's key up in its own, for
 * the call and again for the answer. A caller that it refuses gets no answer, not even to a ping, and
 * so finds no way around the refusal. The follower's list counts only if either runs commit 996026f.
 *
 * Both append to the id of the client's connection, so that the answer finds its way back. The
 * follower appends a number of its process, since its next process uses the same ids for other
 * clients. The leader appends the follower's seat. */
#include "smr/api/api_state.h"

#define CROWD_READ_WITHIN (3 * WIRE_SECOND) /* by then its clients know that the leader is busy */

enum { CROWD_CALLS = 256 }; /* in the queue */
enum { PROCESS_BYTES = sizeof(uint64_t), APPENDED_BYTES = PROCESS_BYTES + sizeof(wire_replica) };

static_assert(WIRE_CONNECTION_ID_BYTES + WIRE_KEY_ID_BYTES + APPENDED_BYTES <=
                  WIRE_CLIENT_ID_BYTES_MAX,
              "a forwarded id fits");
static_assert((int)APPENDED_BYTES < WIRE_KEY_ID_BYTES, "appended bytes never pass for a key");

/* --- at the follower -------------------------------------------------------------------------- */

bool api_is_to_forward(const struct wire_message *m)
{
    int kind = m->request.kind ^ WIRE_CALL_FORWARDED;
    return (kind & ~(WIRE_CALL_HEDGED | WIRE_CALL_URGENT)) < WIRE_CALL_KINDS ||
           kind == WIRE_CALL_LEADER || kind == WIRE_CALL_TOPOLOGY || kind == WIRE_CALL_INQUIRY;
}

/* FORWARD has no field for the caller's address, so a message of its own carries that now and then. The
 * leader needs it only for its log and its figures. */
static void tell_address(struct api *self, const struct wire_client *caller, struct smr_out *out)
{
    const uint64_t connection = api_connection_of(caller);
    struct far_client *far = &self->far_clients[connection % API_FAR_CLIENTS];
    if (wire_client_port(&caller->address) == 0 ||
        (far->connection == connection && self->now < far->told_until))
        return;
    *far = (struct far_client){.connection = connection, .told_until = self->now + WIRE_SECOND};
    struct wire_message *s =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_FORWARD, WIRE_ROLE_ACCEPTOR);
    s->forward =
        (struct wire_forward_body){.peer = self->leader.replica,
                                   .request = {.kind = WIRE_CALL_ADDRESS, .session = connection}};
    s->payload = buf_copy(span_of(&caller->address, sizeof caller->address));
}

void api_forward_request(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    bool knows_leader = !ballot_is_none(self->leader) && self->leader.replica != self->self.replica;
    bool is_meant = api_means_us(self, m);
    if (!is_meant || !knows_leader || m->client.size + PROCESS_BYTES >= WIRE_CLIENT_ID_BYTES_MAX) {
        const struct api_answer refusal = {.reply.status = is_meant ? WIRE_STATUS_NOT_LEADER
                                                                    : WIRE_STATUS_WRONG_GROUP};
        api_send_reply(self, &m->client, m->request.tag, &refusal, out);
        return;
    }
    struct wire_client caller = m->client;
    wire_put_u64(caller.bytes + caller.size, self->opener);
    caller.size += PROCESS_BYTES;
    tell_address(self, &caller, out);
    struct wire_message *s =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_FORWARD, WIRE_ROLE_ACCEPTOR);
    s->forward = (struct wire_forward_body){
        .peer = self->leader.replica, .caller = caller, .request = m->request};
    s->forward.request.kind ^= WIRE_CALL_FORWARDED;
    s->payload = buf_ref(m->payload);
    self->counters.requests_forwarded += s->forward.request.kind < WIRE_CALL_LEADER;
}

/* The leader begins further large reads only as fast as their answers arrive here (load.h). */
static void send_receipt(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    struct wire_message *s =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_FORWARD, WIRE_ROLE_ACCEPTOR);
    s->forward = (struct wire_forward_body){
        .peer = m->forwarded.peer,
        .request = {.kind = WIRE_CALL_RECEIPT, .number = m->payload->size}};
    s->payload = buf_copy(span_of(NULL, 0));
}

void api_receive_forwarded(struct api *self, const struct wire_message *m, struct smr_out *out)
{
    const struct wire_client *caller = &m->forwarded.caller;
    if (m->payload->size >= WIRE_LARGE_BYTES)
        send_receipt(self, m, out);
    if (caller->size <= PROCESS_BYTES ||
        wire_get_u64(caller->bytes + caller->size - PROCESS_BYTES) != self->opener) {
        self->counters.results_unclaimed++;
        return;
    }
    struct wire_message *s =
        smr_out_send(out, SMR_SEND, &self->self, WIRE_MESSAGE_REPLY, WIRE_ROLE_CLIENT, 0);
    s->client = *caller;
    s->client.size -= PROCESS_BYTES;
    s->reply = m->forwarded.reply;
    s->reply.is_forwarded = true;
    s->payload = buf_ref(m->payload);
}

/* --- at the leader ---------------------------------------------------------------------------- */

/* When a crowd comes, a forwarded ping may overtake the direct one, which waits behind its client's
 * calls. An answer would make that client send all of them again, through the follower. */
static bool is_ping_of_crowd(const struct api *self, wire_time now,
                             const struct wire_request_body *call)
{
    return call->kind == WIRE_CALL_TOPOLOGY && self->queue.count >= CROWD_CALLS &&
           now - self->queue.since < CROWD_READ_WITHIN;
}

static void note_address(struct api *self, const struct wire_message *m)
{
    struct far_client *far = &self->far_clients[m->forward.request.session % API_FAR_CLIENTS];
    *far = (struct far_client){.connection = m->forward.request.session};
    if (m->payload->size == sizeof far->address)
        memcpy(&far->address, buf_span(m->payload).data, sizeof far->address);
}

static struct wire_client_address address_of(const struct api *self,
                                             const struct wire_client *caller)
{
    const uint64_t connection = api_connection_of(caller);
    const struct far_client *far = &self->far_clients[connection % API_FAR_CLIENTS];
    return far->connection == connection ? far->address : (struct wire_client_address){0};
}

void api_receive_forward(struct api *self, wire_time now, const struct wire_message *m,
                         struct smr_out *out)
{
    const struct wire_forward_body *call = &m->forward;
    struct wire_message request = {
        .type = WIRE_MESSAGE_REQUEST,
        .sender = {.cluster = self->self.cluster, .group = self->self.group},
        .client = call->caller,
        .request = call->request,
        .payload = m->payload};
    if (call->request.kind == WIRE_CALL_RECEIPT) {
        smr_load_note_receipt(&self->load, now, call->peer, call->request.number);
        return;
    }
    if (call->request.kind == WIRE_CALL_ADDRESS) {
        note_address(self, m);
        return;
    }
    if (is_ping_of_crowd(self, now, &call->request))
        return;
    if (call->caller.size == WIRE_CLIENT_ID_BYTES_MAX) {
        self->counters.senseless_messages++;
        return;
    }
    request.client.bytes[request.client.size++] = call->peer;
    request.client.is_forwarded = true;
    request.client.address = address_of(self, &call->caller);
    if (api_admit(self, &request.client))
        api_receive_request(self, now, &request, out);
    else
        self->counters.requests_refused++;
}

struct wire_message *api_reply_through_follower(struct api *self, const struct wire_client *client,
                                                const struct wire_reply_body *reply,
                                                struct smr_out *out)
{
    struct wire_message *s =
        smr_out_tell(out, &self->self, WIRE_MESSAGE_FORWARDED, WIRE_ROLE_ACCEPTOR);
    s->forwarded = (struct wire_forwarded_body){
        .peer = client->bytes[client->size - 1], .caller = *client, .reply = *reply};
    s->forwarded.caller.size--;
    return s;
}
