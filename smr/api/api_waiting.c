/* Calls that arrive during an election wait here. If they were refused, clients would retry after
 * longer and longer pauses. As soon as there is a leader, this replica takes them or names that
 * leader. None of them was proposed, so none is in doubt.
 *
 * A client whose leader is silent asks another replica who leads (WIRE_CALL_LEADER). That question
 * waits here, too, until there is a newer leader, even if the old one is not known to be dead. */
#include "smr/api/api_state.h"

#include <stdlib.h>

/* Covers the longest lease and an election, but stays below a client's timeout of one second. */
#define PATIENCE (700 * WIRE_MS)

/* Returns true if the request asks for a newer leader than this replica knows. */
static bool is_open_question(const struct api *self, const struct wire_message *m)
{
    struct wire_ballot known = {m->request.known_round, m->request.known_replica};
    return m->request.kind == WIRE_CALL_LEADER && !self->leaving &&
           !ballot_less(known, self->leader);
}

static void put_last(struct waiting *waiting, const struct waiting_call *call)
{
    assert(waiting->count < WIRE_API_WAITING_MAX);
    if (waiting->calls == NULL)
        waiting->calls = wire_alloc(WIRE_API_WAITING_MAX * sizeof *waiting->calls);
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

static wire_time first_due(const struct waiting *waiting)
{
    return waiting->count == 0 ? WIRE_NEVER : waiting->calls[waiting->first].until;
}

/* Returns false if the queue has no room. */
static bool add(struct api *self, const struct wire_message *m, wire_time until)
{
    struct waiting *waiting = &self->waiting;
    size_t bytes = self->waiting.bytes + self->open_bytes + m->payload->size;
    if (self->leaving || waiting->count == WIRE_API_WAITING_MAX ||
        bytes > (size_t)WIRE_API_BYTES_MAX)
        return false;
    struct waiting_call call = {.message = *m, .until = until};
    call.message.payload = buf_ref(m->payload);
    put_last(waiting, &call);
    return true;
}

/* The caller's key may have changed meanwhile. */
static void resume(struct api *self, wire_time now, struct waiting_call *call, struct smr_out *out)
{
    if (api_admit(self, &call->message.client))
        api_take_request(self, now, &call->message, WIRE_NEVER, out);
    buf_unref(&call->message.payload);
}

bool api_wait(struct api *self, wire_time now, const struct wire_message *m)
{
    bool waits = (m->request.kind != WIRE_CALL_LEADER || is_open_question(self, m)) &&
                 add(self, m, now + PATIENCE);
    self->counters.requests_waited += waits;
    return waits;
}

/* A question that stays open goes to the back of the ring, so a whole pass keeps their order. */
void api_end_waiting(struct api *self, wire_time now, bool late, struct smr_out *out)
{
    struct waiting *waiting = &self->waiting;
    for (size_t left = waiting->count; left > 0 && (!late || first_due(waiting) <= now); left--) {
        struct waiting_call call = take_first(waiting);
        if (!late && is_open_question(self, &call.message)) {
            put_last(waiting, &call);
        } else {
            resume(self, now, &call, out);
        }
    }
}

wire_time api_waiting_deadline(const struct api *self)
{
    return first_due(&self->waiting);
}

void api_free_waiting(struct api *self)
{
    while (self->waiting.count > 0) {
        struct waiting_call call = take_first(&self->waiting);
        buf_unref(&call.message.payload);
    }
    free(self->waiting.calls);
}
