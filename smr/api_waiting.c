/* Calls that come while the leader is dead and the next one is being elected. Sent back, each would
 * be tried again and again, after longer and longer pauses. Kept here, they go on the moment that
 * there is a leader: this replica takes them itself, or answers with the other one's name. Nothing
 * of them was proposed, so none gets in doubt.
 *
 * A client whose leader is silent asks another replica who leads (WIRE_CALL_LEADER). That question
 * waits here, too, whether the leader is known to be dead or not, until there is a newer one. */
#include "smr/api_state.h"

/* They wait for the longest lease and an election, but less than the second that a client gives a
 * replica. */
#define PATIENCE (700 * WIRE_MS)

/* Whether it asks for a newer leader than is known. */
static bool is_open_question(const struct api *self, const struct wire_message *m)
{
    struct wire_ballot known = {.round = m->request.number,
                                .replica = (wire_replica)m->request.lowest};
    return m->request.kind == WIRE_CALL_LEADER && !self->leaving &&
           !ballot_less(known, self->leader);
}

static void put_last(struct waiting *waiting, const struct waiting_call *call)
{
    assert(waiting->count < WIRE_API_WAITING_MAX);
    waiting->calls[(waiting->first + waiting->count++) % WIRE_API_WAITING_MAX] = *call;
    waiting->bytes += call->message.payload->size;
}

static struct waiting_call take_first(struct waiting *waiting)
{
    assert(waiting->count > 0);
    struct waiting_call call = waiting->calls[waiting->first];
    waiting->calls[waiting->first] = (struct waiting_call){0};
    waiting->first = (waiting->first + 1) % WIRE_API_WAITING_MAX;
    waiting->count--;
    waiting->bytes -= call.message.payload->size;
    return call;
}

bool api_wait(struct api *self, wire_time now, const struct wire_message *m)
{
    struct waiting *waiting = &self->waiting;
    size_t bytes = waiting->bytes + self->open_bytes + m->payload->size;
    if (self->leaving || waiting->count == WIRE_API_WAITING_MAX ||
        bytes > (size_t)WIRE_API_BYTES_MAX ||
        (m->request.kind == WIRE_CALL_LEADER && !is_open_question(self, m)))
        return false;
    struct waiting_call call = {.message = *m, .until = now + PATIENCE};
    call.message.payload = buf_ref(m->payload);
    put_last(waiting, &call);
    self->counters.requests_waited++;
    return true;
}

/* A question that stays open goes behind the others: once all have been looked at, their order is
 * as it was. */
void api_end_waiting(struct api *self, wire_time now, bool late, struct smr_out *out)
{
    struct waiting *waiting = &self->waiting;
    for (size_t left = waiting->count; left > 0 && (!late || api_waiting_deadline(self) <= now);
         left--) {
        struct waiting_call call = take_first(waiting);
        if (!late && is_open_question(self, &call.message)) {
            put_last(waiting, &call);
        } else {
            api_take_request(self, now, &call.message, out);
            buf_unref(&call.message.payload);
        }
    }
}

wire_time api_waiting_deadline(const struct api *self)
{
    const struct waiting *waiting = &self->waiting;
    return waiting->count == 0 ? WIRE_NEVER : waiting->calls[waiting->first].until;
}
