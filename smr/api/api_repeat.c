/* A client without an answer repeats its write. If the first copy is still under way here, the
 * second joins it. Ordering it again would add load to the network or disk that delayed the
 * first. */
#include "smr/api/api_state.h"

/* A call that is this old may have been lost between this replica's actors, so none joins it. */
#define PATIENCE (5 * WIRE_SECOND)
/* Wait longer for a conducted call: a restart would lose its place in a lock queue. */
#define CONDUCTED_PATIENCE (30 * WIRE_SECOND)

/* Returns the write's bucket in the index. After a collision a repeat is ordered again, which does
 * no harm (smr/applier/session.h). */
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

bool api_join(struct api *self, wire_time now, const struct wire_message *m, struct smr_out *out)
{
    uint64_t session = m->request.session, number = m->request.number;
    struct call *call = &self->calls[*place_of(self, session, number)];
    wire_time patience = call->conducted ? CONDUCTED_PATIENCE : PATIENCE;
    if (self->open_bytes > (size_t)WIRE_BATCH_BYTES_MAX)
        patience += (wire_time)self->open_bytes; /* a slow link takes a microsecond a byte */
    if (m->request.kind != WIRE_CALL_WRITE || session == 0 || !call->open ||
        call->session != session || call->number != number || now - call->taken_at >= patience)
        return false;
    call->client = m->client;
    call->client_tag = m->request.tag;
    self->counters.requests_joined++;
    if (call->conducted)
        api_conduct(self, api_tag(API_OWNER_CALL, call->generation, (uint32_t)(call - self->calls)),
                    m, out);
    return true;
}

/* The size falls slowly, since a client may mix large answers with small ones. */
void api_note_answer(struct api *self, uint64_t session, size_t size)
{
    uint32_t *noted = &self->write_answer_sizes[session % API_SESSION_PLACES];
    *noted -= *noted / 8;
    if (size > *noted)
        *noted = (uint32_t)size;
}

/* The table keeps a session's answers from `lowest` on, for repeats. A client that runs too far
 * ahead with large answers would make it drop some, so that client waits. Its lowest call always
 * goes on. */
bool api_answer_fits(const struct api *self, const struct wire_message *m)
{
    uint64_t ahead = m->request.number - wire_lowest_of(m->request.lowest);
    uint64_t size = self->write_answer_sizes[m->request.session % API_SESSION_PLACES];
    return ahead >= WIRE_SESSION_WINDOW ||
           ahead * size <= (uint64_t)WIRE_SESSION_ANSWER_BYTES / 4 * 3;
}
