/* Slow is not lost: halfway to a send's timeout the client asks the server whether it has the call
 * (wire/log/inquiry.h). See core_inside.h.
 *
 *     PENDING      the timeout begins anew, unless another replica may answer sooner
 *     QUEUED       it begins anew, and the client sends less (throttle.h)
 *     MISSING      at the timeout the client sends the call again
 *     a refusal    an older server cannot tell, so the client repeats its call ever more seldom
 *     no answer    the client asks again if that server still leads, and else turns to another one
 *
 * One inquiry names all requests that wait at a replica. No state in its answer ends a doubt. */
#include "client/core/core_inside.h"

#include "wire/log/inquiry.h"

enum {
    ANNOUNCED_BYTES =
        16 * 1024,     /* an overloaded group gets such a write only when it asks for it */
    DOUBLINGS_MAX = 2, /* of the time between repeats to an older server */
    REPLICA_BITS = 8,  /* in an inquiry's tag, below its group */
};

/* Servers give a silent client up, however long it would wait. */
static wire_time gap_of(const struct group *group)
{
    return wire_time_min(group->path.try_timeout, CLIENT_TRY_TIMEOUT);
}

/* A server's own calls wait for their turn: a retry would only wait again. */
static bool outwaits_queues(const struct client_core *core)
{
    return core->follows != 0;
}

static wire_time time_left(const struct client_core *core, const struct request *request)
{
    if (request->call == NULL || request->call->deadline == WIRE_NEVER || outwaits_queues(core))
        return WIRE_NEVER;
    return wire_time_max(request->call->deadline - core->now, WIRE_MS);
}

/* request: may be NULL. */
static bool is_awaited(const struct request *request, const struct group *group)
{
    return request != NULL && request->group == group->id && request->watch == NULL &&
           (request->state == REQUEST_FLIGHT || request->state == REQUEST_AHEAD);
}

/* --- asking ----------------------------------------------------------------------------------- */

static void ask_at(struct group *group, struct request *request, wire_time at)
{
    request->asks_at = at;
    group->inquiry_due = wire_time_min(group->inquiry_due, at);
}

/* An overloaded server hears of a near timeout at once, so that it does not begin the call in vain. */
void inquiry_plan(struct client_core *core, struct group *group, struct request *request)
{
    const wire_time wait = wire_time_min(request->due - core->now, time_left(core, request));
    const bool is_urgent =
        request->is_announced || (time_left(core, request) < gap_of(group) &&
                                  throttle_limit(&group->throttle, core->now) != THROTTLE_NONE);
    request->awaited_since = core->now;
    request->fate = REQUEST_FATE_UNKNOWN;
    ask_at(group, request, core->now + (is_urgent ? 0 : wire_time_min(wait, gap_of(group)) / 2));
}

static void add_call(const struct request *request, wire_time left, struct wire_writer *calls)
{
    const struct wire_inquiry call = {
        .tag = request->sends.last << REQUEST_PLACE_BITS | request->place,
        .left_ms = (uint32_t)wire_time_min(left / WIRE_MS, WIRE_NO_TIMEOUT),
        .announced_bytes = request->is_announced ? (uint32_t)request->payload->size : 0};
    wire_inquiry_add(&call, calls);
}

static void send_calls(struct client_core *core, const struct group *group, wire_replica to)
{
    struct buf *calls = wire_writer_take(&core->inquiry);
    const uint64_t endpoint = (uint64_t)group->id << REPLICA_BITS | to;
    group_send(core, group, to, WIRE_CALL_INQUIRY, calls)->tag =
        endpoint << REQUEST_PLACE_BITS | REQUEST_INQUIRY_PLACE;
    buf_unref(&calls);
    core->counters.inquiries++;
}

static void ask(struct client_core *core, struct group *group, wire_replica to)
{
    for (uint32_t i = 0; i < core->request_room; i++) {
        struct request *request = core->requests[i];
        if (!is_awaited(request, group) || request->to != to)
            continue;
        add_call(request, time_left(core, request), &core->inquiry);
        request->asks_at = WIRE_NEVER;
    }
    send_calls(core, group, to);
    path_expect_answer(&group->path, core->now, to);
}

static void ask_for_due(struct client_core *core, struct group *group, struct request_queue *queue)
{
    for (struct request *at = TAILQ_FIRST(queue); at != NULL; at = TAILQ_NEXT(at, link)) {
        if (at->asks_at <= core->now)
            ask(core, group, at->to);
        ask_at(group, at, at->asks_at);
    }
}

void inquiry_send(struct client_core *core, struct group *group)
{
    if (group->flight_count == 0)
        group->inquiry_due = WIRE_NEVER;
    if (core->now < group->inquiry_due)
        return;
    group->inquiry_due = WIRE_NEVER;
    ask_for_due(core, group, &group->flight);
    ask_for_due(core, group, &group->turns);
}

void inquiry_withdraw_request(struct client_core *core, const struct request *request)
{
    const struct group *group = request == NULL ? NULL : group_find(core, request->group);
    if (group == NULL || !is_awaited(request, group))
        return;
    add_call(request, 0, &core->inquiry);
    send_calls(core, group, request->to);
}

void inquiry_withdraw(struct client_core *core, const struct call *call)
{
    inquiry_withdraw_request(core, call->request);
    for (uint32_t i = 0; call->scan != NULL && i < call->scan->part_count; i++)
        inquiry_withdraw_request(core, call->scan->parts[i].request);
}

/* --- announcing ------------------------------------------------------------------------------- */

/* A large write in doubt may have been lost because a crowd fills the server's link. */
bool inquiry_announces(const struct client_core *core, const struct group *group,
                       const struct request *request)
{
    if (request->kind != WIRE_CALL_WRITE || request->purpose != REQUEST_FOR_CALL ||
        request->fate == REQUEST_FATE_INVITED || request->fate == REQUEST_FATE_UNTOLD)
        return false;
    return request->fate == REQUEST_FATE_DROPPED ||
           (request_sending_time(request) > 0 && request_is_in_doubt(request)) ||
           (request->payload->size >= ANNOUNCED_BYTES &&
            throttle_limit(&group->throttle, core->now) != THROTTLE_NONE);
}

static bool is_small(const struct request *request)
{
    return request->purpose != REQUEST_FOR_PAGE && request->payload->size < ANNOUNCED_BYTES;
}

bool inquiry_spares(const struct group *group, const struct request *request)
{
    return request->fate == REQUEST_FATE_INVITED || request->watch != NULL ||
           (!group->throttles_small && is_small(request));
}

/* Behind a throttle, the oldest request has the least time left. If that is less than an answer
 * takes, sending in order would spend each place on a call that then times out. So the place goes to
 * the first request with twice that time, which a server requires, too (smr/api/api_queue.c), or else
 * to the one with most. The others keep their order, and leave as soon as there is room for them. */
struct request *inquiry_next_ready(const struct client_core *core, const struct group *group)
{
    struct request *best = TAILQ_FIRST(&group->ready);
    if (throttle_limit(&group->throttle, core->now) == THROTTLE_NONE ||
        inquiry_spares(group, best) || time_left(core, best) >= group->latency)
        return best;
    for (struct request *at = best; at != NULL && time_left(core, best) < 2 * group->latency;
         at = TAILQ_NEXT(at, link)) {
        if (time_left(core, at) > time_left(core, best))
            best = at;
    }
    return best;
}

static void note_overload(const struct client_core *core, struct group *group,
                          const struct request *request)
{
    if (outwaits_queues(core)) /* its later calls may be those that the others wait for */
        return;
    group->throttles_small &= throttle_limit(&group->throttle, core->now) != THROTTLE_NONE;
    group->throttles_small |= is_small(request);
    throttle_lower(&group->throttle, core->now, group->flight_count);
}

bool inquiry_note_busy(struct client_core *core, struct group *group, struct request *request,
                       bool was_dropped)
{
    request->fate = was_dropped ? REQUEST_FATE_DROPPED : REQUEST_FATE_INVITED;
    if (was_dropped)
        note_overload(core, group, request);
    return request->is_announced && !was_dropped;
}

/* --- answers ---------------------------------------------------------------------------------- */

static void wait_again(struct client_core *core, struct group *group, struct request *request,
                       wire_time ask_after, wire_time patience)
{
    const wire_time due = wire_time_max(request->due, core->now + ask_after + patience);
    request_hold(core, request);
    request->awaited_since = core->now + ask_after;
    request->due = due;
    request_await(core, request);
    ask_at(group, request, core->now + ask_after);
}

/* The server does not say that it has the call. If that was only announced, it is sent now. */
static void note_absent(struct client_core *core, struct request *request, enum request_fate fate)
{
    request->fate = request->is_announced ? REQUEST_FATE_INVITED : fate;
    if (request->is_announced)
        request_enqueue(core, request);
}

static void note_present(struct client_core *core, struct group *group, struct request *request,
                         bool is_queued)
{
    struct path *path = &group->path;
    struct call *call = request->call;
    request->fate = REQUEST_FATE_UNKNOWN;
    if (request->spread ? !is_queued : request->to != path->target)
        return;
    if (is_queued && outwaits_queues(core) && call != NULL)
        call->deadline = wire_time_max(call->deadline, core->now + call->timeout);
    if (core->now - request->sent >= path->try_timeout)
        path_note_trouble(path, core->now,
                          is_queued ? CLIENT_TROUBLE_BUSY : CLIENT_TROUBLE_NO_LEADER);
    wait_again(core, group, request, gap_of(group), path->try_timeout / 2);
}

static struct client_endpoint endpoint_of(uint64_t tag)
{
    const uint64_t endpoint = request_tag_serial(tag);
    return (struct client_endpoint){(uint32_t)(endpoint >> REPLICA_BITS), (wire_replica)endpoint};
}

static void take_refusal(struct client_core *core, struct group *group, wire_replica to,
                         enum request_fate fate)
{
    for (struct request *at = TAILQ_FIRST(&group->flight), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, link);
        if (at->to == to && at->asks_at == WIRE_NEVER)
            note_absent(core, at, fate);
    }
}

void inquiry_hear(struct client_core *core, struct group *group, enum wire_status status,
                  const struct wire_message *reply)
{
    struct wire_reader in = wire_reader_of(buf_span(reply->payload));
    enum wire_call_state state;
    uint64_t tag;
    if (status != WIRE_STATUS_OK)
        take_refusal(core, group, endpoint_of(reply->reply.tag).replica,
                     status == WIRE_STATUS_MALFORMED ? REQUEST_FATE_UNTOLD : REQUEST_FATE_MISSING);
    while (status == WIRE_STATUS_OK && wire_inquiry_next_state(&in, &tag, &state)) {
        struct request *request = request_find(core, tag);
        if (!is_awaited(request, group) || request->state != REQUEST_FLIGHT ||
            request_tag_serial(tag) != request->sends.last)
            continue;
        if (state == WIRE_CALL_QUEUED) {
            path_note_queue(&group->path, core->now);
            note_overload(core, group, request);
        }
        if (state == WIRE_CALL_MISSING)
            note_absent(core, request, REQUEST_FATE_MISSING);
        else
            note_present(core, group, request, state == WIRE_CALL_QUEUED);
    }
}

void inquiry_note_unsent(struct client_core *core, uint64_t tag)
{
    struct group *group = group_find(core, endpoint_of(tag).group);
    if (group != NULL)
        take_refusal(core, group, endpoint_of(tag).replica, REQUEST_FATE_MISSING);
}

/* --- timeouts --------------------------------------------------------------------------------- */

/* An older coordinator gives a transaction up if its client has not repeated it for three seconds. */
static bool is_repeat_due(const struct client_core *core, const struct group *group,
                          const struct request *request)
{
    const unsigned most =
        wire_kv_is_check(wire_kv_op_of(buf_span(request->payload))) ? 1 : DOUBLINGS_MAX;
    return core->now - request->sent >= gap_of(group)
                                            << (request->repeats < most ? request->repeats : most);
}

bool inquiry_waits_on(struct client_core *core, struct group *group, struct request *request)
{
    const bool waits = request->fate == REQUEST_FATE_UNTOLD ? !is_repeat_due(core, group, request)
                                                            : request->fate == REQUEST_FATE_UNKNOWN;
    if (!waits || !path_stays(&group->path, core->now, request->to, request->awaited_since)) {
        request->repeats++;
        return false;
    }
    wait_again(core, group, request, 0, gap_of(group));
    return true;
}
