/* A client without an answer inquires (wire/log/inquiry.h), or sends its call again. If the original is
 * still under way here, the copy joins it. More work would only add to the load that delayed it.
 *
 *   - A write is known by its session and number. Its answer goes to the newest copy.
 *   - A read is known by its connection, place and body. But it cannot be told from a later read of
 *     the same keys, which needs a later answer. So the answer goes to the original, and the copy then
 *     gets BUSY. A client that has its answer ignores that, and any other sends its read again. */
#include "smr/api/api_state.h"

/* A call that is this old may have been lost between this replica's actors, so none joins it. */
#define PATIENCE (5 * WIRE_SECOND)
/* Wait longer for a conducted call: a restart would lose its place in a lock queue. */
#define CONDUCTED_PATIENCE (30 * WIRE_SECOND)
#define REPEATED_AFTER (200 * WIRE_MS) /* no client repeats a read sooner */

enum { SEARCHED_MAX = 64 }; /* calls in a bucket: a client may give all of its calls one place */

/* --- finding calls ---------------------------------------------------------------------------- */

uint64_t api_connection_of(const struct wire_client *client)
{
    return wire_hash(span_of(client->bytes, client->size));
}

static uint64_t place_of(uint64_t tag)
{
    return tag % (1u << WIRE_PLACE_BITS);
}

static struct call_list *bucket_of(struct api *self, const struct api_request *request)
{
    return &self->places[(request->connection + place_of(request->message->request.tag)) %
                         API_BUCKETS];
}

/* Finds a write that comes over another connection. After a collision it is ordered again, which does
 * no harm (smr/applier/session.h). */
static uint32_t *write_index_of(struct api *self, const struct wire_request_body *write)
{
    return &self->writes[(write->session * 31 + write->number) % API_PLACES];
}

void api_index_call(struct api *self, struct call *call, const struct api_request *request)
{
    struct call_list *bucket = bucket_of(self, request);
    LIST_INSERT_HEAD(bucket, call, by_place);
    if (call->open && call->request.kind == WIRE_CALL_WRITE)
        *write_index_of(self, &request->message->request) = (uint32_t)(call - self->calls);
}

/* Returns the newest call that has the request's connection and place, and fits; or NULL. */
static struct call *find(struct api *self, const struct api_request *request,
                         bool (*fits)(const struct call *call, const struct wire_message *m))
{
    const struct wire_message *m = request->message;
    struct call *call = LIST_FIRST(bucket_of(self, request));
    for (int i = 0; call != NULL && i < SEARCHED_MAX; i++, call = LIST_NEXT(call, by_place)) {
        if (place_of(call->request.tag) == place_of(m->request.tag) &&
            span_equal(span_of(call->client.bytes, call->client.size),
                       span_of(m->client.bytes, m->client.size)) &&
            fits(call, m))
            return call;
    }
    return NULL;
}

/* No client sends a CLOSE again. */
static bool is_queued(const struct call *call, const struct wire_message *m)
{
    return !call->open && call->request.kind == m->request.kind &&
           call->request.kind != WIRE_CALL_CLOSE;
}

static bool is_same_write(const struct call *call, const struct wire_message *m)
{
    return call->open && call->request.kind == WIRE_CALL_WRITE && call->request.session != 0 &&
           call->request.session == m->request.session && call->request.number == m->request.number;
}

static bool is_same_read(const struct call *call, const struct wire_message *m)
{
    return call->open && call->read && call->request.tag != m->request.tag &&
           span_equal(buf_span(call->body), buf_span(m->payload));
}

static bool has_tag(const struct call *call, const struct wire_message *m)
{
    return call->request.tag == m->request.tag || call->copy_tag == m->request.tag;
}

struct call *api_find_queued(struct api *self, const struct api_request *request)
{
    return find(self, request, is_queued);
}

/* The client of an open call still waits. Returns false if the call may be lost. */
static bool keep_open(struct api *self, wire_time now, struct call *call, struct smr_out *out)
{
    wire_time patience = call->conducted ? CONDUCTED_PATIENCE : PATIENCE;
    if (self->open_bytes > (size_t)WIRE_BATCH_BYTES_MAX)
        patience += (wire_time)self->open_bytes; /* a slow link takes a microsecond a byte */
    if (now - call->taken_at >= patience)
        return false;
    if (call->conducted)
        api_conduct(self, call, NULL, out);
    return true;
}

/* --- copies ----------------------------------------------------------------------------------- */

static bool join_write(struct api *self, wire_time now, const struct api_request *request,
                       struct smr_out *out)
{
    const struct wire_message *m = request->message;
    struct call *call = &self->calls[*write_index_of(self, &m->request)];
    if (!is_same_write(call, m))
        call = find(self, request, is_same_write);
    if (call == NULL || !keep_open(self, now, call, out))
        return false;
    if (request->has_turn && m->request.tag < call->request.tag)
        return true; /* a newer copy has passed this one, over another connection */
    call->client = m->client;
    call->request.tag = call->copy_tag = m->request.tag;
    LIST_REMOVE(call, by_place);
    api_index_call(self, call, request);
    return true;
}

void api_refuse_copy(struct api *self, const struct call *call, enum wire_status status,
                     struct smr_out *out)
{
    if (call->copy_tag != call->request.tag)
        api_send_reply(self, &call->client, call->copy_tag,
                       &(struct api_answer){.reply.status = status}, out);
}

/* An overseer counts each read as a sign of life, so none of its reads is a copy. */
static bool join_read(struct api *self, wire_time now, const struct api_request *request,
                      struct smr_out *out)
{
    struct call *call = self->overseer.ops == NULL ? find(self, request, is_same_read) : NULL;
    if (call == NULL || (!call->was_queued && now - call->taken_at < REPEATED_AFTER) ||
        !keep_open(self, now, call, out))
        return false;
    api_refuse_copy(self, call, WIRE_STATUS_BUSY, out);
    call->copy_tag = request->message->request.tag;
    return true;
}

/* A hedged read may be what makes this replica propose. */
bool api_join(struct api *self, wire_time now, const struct api_request *request,
              struct smr_out *out)
{
    const struct wire_message *m = request->message;
    const bool may_join_read =
        m->request.kind == WIRE_CALL_READ && (self->leading || m->client.hedge == 0);
    const bool joins = m->request.kind == WIRE_CALL_WRITE
                           ? join_write(self, now, request, out)
                           : may_join_read && join_read(self, now, request, out);
    self->counters.requests_joined += joins;
    return joins;
}

/* --- inquiries -------------------------------------------------------------------------------- */

/* Returns the queued call. NULL: the client should send its write, which is then judged. */
static struct call *announce(struct api *self, wire_time now, struct api_request *request,
                             uint32_t bytes, struct smr_out *out)
{
    const struct wire_client *client = &request->message->client;
    const struct smr_demand demand = {.connection = request->connection,
                                      .body_bytes = bytes,
                                      .is_write = true,
                                      .is_forwarded = client->is_forwarded};
    if (!self->leading ||
        !wire_right_allows((enum wire_right)client->right, wire_right_of_kind(WIRE_CALL_WRITE)))
        return NULL;
    request->cost = smr_load_estimate(&self->load, &demand);
    api_queue(self, now, request, out);
    return find(self, request, has_tag);
}

static enum wire_call_state inquire(struct api *self, wire_time now, struct api_request request,
                                    const struct wire_inquiry *asked, struct smr_out *out)
{
    struct call *call = find(self, &request, has_tag);
    if (call == NULL && asked->announced_bytes > 0 && asked->left_ms > 0)
        call = announce(self, now, &request, asked->announced_bytes, out);
    if (call == NULL)
        return WIRE_CALL_MISSING;
    const bool is_behind_others = api_waits_for_others(self, now, call);
    const bool is_here = !call->open ? api_keep_queued(self, now, call, asked->left_ms)
                                     : asked->left_ms == 0 || keep_open(self, now, call, out);
    return !is_here ? WIRE_CALL_MISSING : is_behind_others ? WIRE_CALL_QUEUED : WIRE_CALL_PENDING;
}

/* Every key may ask, since it learns only of its own connection's calls. */
void api_answer_inquiry(struct api *self, wire_time now, const struct wire_message *m,
                        struct smr_out *out)
{
    struct wire_message about = {.client = m->client, .request.kind = WIRE_CALL_WRITE};
    const struct api_request request = {.message = &about,
                                        .connection = api_connection_of(&m->client)};
    struct wire_reader in = wire_reader_of(buf_span(m->payload));
    struct wire_writer states = {0};
    struct wire_inquiry asked;
    /* A damaged item may seem to announce a write that was applied, and BUSY would deny that write. */
    if (!wire_inquiry_is_whole(buf_span(m->payload))) {
        api_refuse(self, m, WIRE_STATUS_MALFORMED, out);
        return;
    }
    for (int i = 0; i < WIRE_INQUIRY_CALLS_MAX && wire_inquiry_next(&in, &asked); i++) {
        about.request.tag = asked.tag;
        wire_inquiry_add_state(asked.tag, inquire(self, now, request, &asked, out), &states);
    }
    api_advance_queue(self, now, out); /* so an invitation that is due comes before the states */
    struct api_answer answer = {.reply.status = WIRE_STATUS_OK,
                                .payload = wire_writer_take(&states)};
    api_send_reply(self, &m->client, m->request.tag, &answer, out);
    buf_unref(&answer.payload);
    wire_writer_free(&states);
    self->counters.inquiries++;
}

/* --- answers that the session table keeps for copies ------------------------------------------ */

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
    uint64_t ahead = m->request.number - m->request.lowest;
    uint64_t size = self->write_answer_sizes[m->request.session % API_SESSION_PLACES];
    return ahead >= WIRE_SESSION_WINDOW ||
           ahead * size <= (uint64_t)WIRE_SESSION_ANSWER_BYTES / 4 * 3;
}
