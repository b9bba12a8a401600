/* A client without an answer sends its write again. If the first one is still under way here, the
 * second joins it: ordered again, it would take the line or disk that made the first one late. */
#include "smr/api_state.h"

/* One that is this old may have been lost between the actors of this replica. */
#define PATIENCE (5 * WIRE_SECOND)
/* One over several partitions may wait in line for its keys, and begun anew it would be the last
 * there. */
#define CONDUCTED_PATIENCE (30 * WIRE_SECOND)

/* Where the table has such a write, or another one: then a repeated one is ordered again, which
 * does no harm (smr/session.h). */
static uint32_t *place_of(struct api *self, uint64_t session, uint64_t number)
{
    return &self->writes[(session * 31 + number) % API_PLACES];
}

void api_note_write(struct api *self, uint32_t index, const struct wire_message *m)
{
    struct call *call = &self->calls[index];
    bool repeats = m->request.kind == WIRE_CALL_WRITE;
    call->session = repeats ? m->request.session : 0;
    call->number = m->request.number;
    call->lowest = m->request.lowest;
    call->conducted = call->ordered = false;
    if (repeats)
        *place_of(self, call->session, call->number) = index;
}

bool api_join(struct api *self, wire_time now, const struct wire_message *m)
{
    uint64_t session = m->request.session, number = m->request.number;
    struct call *call = &self->calls[*place_of(self, session, number)];
    wire_time patience = call->conducted ? CONDUCTED_PATIENCE : PATIENCE;
    if (m->request.kind != WIRE_CALL_WRITE || session == 0 || !call->open ||
        call->session != session || call->number != number || now - call->taken_at >= patience)
        return false;
    call->client = m->client;
    call->client_tag = m->request.tag;
    self->counters.requests_joined++;
    return true;
}
