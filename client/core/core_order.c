/* Calls on one key take effect, and end, in the order in which they were submitted. See
 * core_inside.h.
 *
 * They form a queue, and only its first call is routed, timed and repeated. But whenever that one is
 * a write and is sent, the writes behind it go along, so that they share its commit. Each names the
 * one before it as its predecessor, and the group applies it only after that one (wire/log/batch.h).
 *
 * Normally the answers come in order, and each finds its call at the front. Any other answer only
 * means that the call must be sent again; its session makes it count once.
 *
 * A read, a large write and a transaction over partitions wait until they are first. */
#include "client/core/core_inside.h"

#include "wire/log/batch.h"

/* A group that has refused a predecessor is tried again after this time. */
#define REFUSAL_LIFE (5 * WIRE_SECOND)

/* --- sending ahead ---------------------------------------------------------------------------- */

static bool is_small_write(const struct client_core *core, const struct call *call)
{
    return !wire_kv_is_read(call->op) && call->value.size < CLIENT_LARGE_BYTES &&
           !route_is_apart(core, call);
}

/* Sends the call the way that its predecessor has taken. Returns false if it has to wait. */
static bool send_ahead(struct client_core *core, struct group *group, struct call *call)
{
    const struct request *before = call->earlier->request;
    if (!is_small_write(core, call) || (call->request == NULL && before->has_old_session))
        return false;
    if (call->request == NULL)
        route_make_request(core, call, group->id, before);
    struct request *request = call->request;
    if (request->number == 0 &&
        !session_try_number(core, &group->sessions[request->session_index], request)) {
        request_free(core, &call->request);
        return false;
    }
    assert(request->life == before->life && request->number - before->number < WIRE_SESSION_WINDOW);
    request->state = REQUEST_AHEAD;
    request->gap = (uint8_t)(request->number - before->number);
    request->to = before->to;
    request->epoch = before->epoch;
    request->sent = core->now;
    session_send(core, request, request->to, false)->gap = request->gap;
    return true;
}

/* A group in trouble gets only the first call, so that the others can still fail for certain. */
void order_send_later(struct client_core *core, const struct call *call)
{
    const struct request *request = call->request;
    if (call->later == NULL || request == NULL || request->is_announced ||
        (request->state != REQUEST_FLIGHT && request->state != REQUEST_AHEAD))
        return;
    struct group *group = group_find(core, request->group);
    bool goes_on = group->path.trouble == CLIENT_TROUBLE_NONE &&
                   core->now >= group->pipelines_from && request->epoch == group->path.epoch &&
                   (session_is_current(group, request) || request->has_old_session) &&
                   is_small_write(core, call);
    for (struct call *later = call->later; goes_on && later != NULL; later = later->later)
        goes_on = send_ahead(core, group, later);
}

bool order_take_reply(struct client_core *core, struct request *request, uint64_t serial,
                      enum wire_status status)
{
    if (request->gap == 0)
        return false;
    bool is_last = serial == request->sends.last;
    bool is_refused = is_last && status == WIRE_STATUS_MALFORMED;
    if (is_refused)
        group_find(core, request->group)->pipelines_from = core->now + REFUSAL_LIFE;
    if (is_last && request->state == REQUEST_AHEAD)
        request_hold(core, request);
    /* BUSY may only say that it overtook its predecessor, so the group needs no pause. */
    if (is_last && request->state == REQUEST_FLIGHT && (is_refused || status == WIRE_STATUS_BUSY)) {
        request_enqueue(core, request);
        return true;
    }
    return request->call->earlier != NULL;
}

/* --- the queue -------------------------------------------------------------------------------- */

static bool is_ordered(const struct call *call)
{
    return !call->is_ask && !call->unordered && call->op != WIRE_KV_SCAN;
}

static struct call *find_earlier(const struct call *call)
{
    struct call *other = TAILQ_PREV(call, call_queue, link);
    while (other != NULL && !(other->key_hash == call->key_hash && is_ordered(other) &&
                              span_equal(other->key, call->key)))
        other = TAILQ_PREV(other, call_queue, link);
    return other;
}

void order_submit(struct client_core *core, struct call *call)
{
    call->earlier = is_ordered(call) ? find_earlier(call) : NULL;
    if (call->earlier == NULL) {
        route_call(core, call);
        return;
    }
    call->earlier->later = call;
    order_send_later(core, call->earlier);
}

struct call *order_remove(struct call *call)
{
    if (call->later != NULL)
        call->later->earlier = call->earlier;
    if (call->earlier != NULL)
        call->earlier->later = call->later;
    return call->earlier == NULL ? call->later : NULL;
}

/* A send from before the group's last trouble may have gone to a connection that was lost since. */
void order_advance(struct client_core *core, struct call *call)
{
    struct request *request = call->request;
    if (request == NULL) {
        route_call(core, call);
        return;
    }
    struct group *group = group_find(core, request->group);
    if (request->state == REQUEST_AHEAD && request->epoch == group->path.epoch) {
        request->due = core->now + group->path.try_timeout;
        request_await(core, request);
        inquiry_plan(core, group, request);
        path_expect_answer(&group->path, core->now, request->to);
        return;
    }
    request_enqueue(core, request);
    shape_reroute(core, call);
}
