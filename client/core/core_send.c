/* Sends a group's requests the way that its path says, and times them out. See core_inside.h. */
#include "client/core/core_watch_inside.h"

#define WATCH_PING_GAP WIRE_SECOND /* a replica at which watches wait is pinged so often */

/* --- pings ------------------------------------------------------------------------------------ */

/* Every version answers this kind at once, and names the leader. It counts as no call. */
static void ping(struct client_core *core, const struct group *group, wire_replica hop,
                 uint8_t mark)
{
    group_send_empty(core, group, hop, WIRE_CALL_TOPOLOGY | mark)->tag = REQUEST_PING_TAG;
}

static void ping_leader(struct client_core *core, struct group *group)
{
    wire_time sending_time = 0;
    for (const struct request *r = TAILQ_FIRST(&group->flight); r != NULL; r = TAILQ_NEXT(r, link))
        sending_time += request_sending_time(r);
    const wire_replica follower = path_ping(&group->path, core->now, sending_time);
    ping(core, group, group->path.leader, 0);
    if (follower != WIRE_NO_REPLICA)
        ping(core, group, follower, WIRE_CALL_FORWARDED);
}

static wire_time watch_ping_due(const struct group *group)
{
    const struct request *first = TAILQ_FIRST(&group->watches);
    if (first == NULL || group->path.replica_count == 1)
        return WIRE_NEVER;
    return wire_time_max(first->sent, group->watches_pinged) + WATCH_PING_GAP;
}

/* A watch may wait for seconds, so only pings show that its replica has stopped. If any replica will
 * do, the watch then goes to the next one. Otherwise the path finds a way to the leader. */
static void ping_for_watches(struct client_core *core, struct group *group)
{
    unsigned pinged = 0;
    group->watches_pinged = core->now;
    group_move_watches(core, group);
    for (struct request *request = TAILQ_FIRST(&group->watches), *next; request != NULL;
         request = next) {
        const wire_replica to = request->to;
        next = TAILQ_NEXT(request, link);
        if (request->spread &&
            group->path.replicas[to].probed_since <= core->now - WATCH_PING_GAP) {
            request_unanswered(core, request);
        } else if ((pinged >> to & 1) == 0) {
            pinged |= 1u << to;
            path_probe(&group->path, core->now, to);
            ping(core, group, to, 0);
        }
    }
}

/* --- requests --------------------------------------------------------------------------------- */

/* A read that one replica has failed goes where writes go: except in a chain, no replica can answer
 * it without a leader. */
static bool may_spread(const struct client_core *core, const struct request *request)
{
    return request->kind == WIRE_CALL_READ && !core->is_tool && !request->is_for_leader &&
           (!request->spread || core->shape.map.protocol == WIRE_PROTOCOL_CHAIN);
}

/* Managers obey an order whichever cluster it was meant for, and only their shape names theirs. */
static bool lacks_proof(const struct client_core *core, const struct request *request)
{
    const struct path *path = &core->managers.path;
    return core->is_tool && request->call != NULL && call_is_for_managers(request->call) &&
           client_home_cluster(&core->home) != 0 &&
           core->proven != path_next_hop(path, path->target);
}

static void send_request(struct client_core *core, struct group *group, struct request *request)
{
    struct path *path = &group->path;
    wire_replica reader = WIRE_NO_REPLICA, trial = WIRE_NO_REPLICA;
    request_hold(core, request);
    if (lacks_proof(core, request)) {
        shape_await(core, request->call);
        return;
    }
    if (request->purpose == REQUEST_FOR_MAP)
        shape_aim(request, path->target);
    if (may_spread(core, request))
        reader = path_next_reader(path, core->now, &trial);
    request->spread = reader != WIRE_NO_REPLICA;
    request->to = request->spread ? reader : path->target;
    request->sent = core->now;
    request->due = core->now + (request->spread ? path_read_patience(path) : path->try_timeout);
    request->epoch = path->epoch;
    request->copies = 0;
    request->gap = 0;
    request->is_announced = inquiry_announces(core, group, request);
    if (request->watch != NULL)
        watch_aim(core, group, request);
    else if (core->paths.try_timeout_max == core->paths.try_timeout) /* else it follows the link */
        request->due += request_sending_time(request);
    if (request->watch == NULL || path->trouble != CLIENT_TROUBLE_NONE)
        path_expect_answer(path, core->now, request->to);
    request_await(core, request);
    if (request->watch == NULL)
        inquiry_plan(core, group, request);
    if (request->is_announced) {
        session_announce(core, request);
        return;
    }
    if (trial != WIRE_NO_REPLICA && trial != request->to)
        session_send(core, request, trial, true);
    session_send(core, request, request->to, false)->kind |= hedge_mark(core, group, request);
    if (request->purpose == REQUEST_FOR_CALL)
        order_send_later(core, request->call);
}

/* Returns when the first ready request may be sent. */
static wire_time send_due(const struct client_core *core, const struct group *group)
{
    const struct request *first = TAILQ_FIRST(&group->ready);
    if (first == NULL)
        return WIRE_NEVER;
    if (group->flight_count < throttle_limit(&group->throttle, core->now) ||
        inquiry_spares(group, first))
        return group->path.not_before;
    return throttle_deadline(&group->throttle, core->now);
}

void group_pump(struct client_core *core, struct group *group)
{
    if (group_has_waiting(group))
        session_advance(core, group);
    while (core->now >= send_due(core, group))
        send_request(core, group, inquiry_next_ready(core, group));
    inquiry_send(core, group);
    if (core->now >= path_ping_due(&group->path, group_has_requests(group)))
        ping_leader(core, group);
}

/* --- timeouts --------------------------------------------------------------------------------- */

/* The first of a queue is the first to time out. */
static wire_time timeout_of(const struct request_queue *queue)
{
    return TAILQ_EMPTY(queue) ? WIRE_NEVER : TAILQ_FIRST(queue)->due;
}

static wire_time question_due(const struct group *group)
{
    const struct request *oldest = TAILQ_FIRST(&group->flight);
    return path_question_due(&group->path, oldest == NULL ? WIRE_NEVER : oldest->sent);
}

static void time_out(struct client_core *core, struct group *group, struct request_queue *queue)
{
    while (core->now >= timeout_of(queue)) {
        struct request *request = TAILQ_FIRST(queue);
        if (queue != &group->watches)
            path_note_overdue(&group->path, request->sends.last);
        if (queue == &group->flight && inquiry_waits_on(core, group, request))
            continue;
        core->counters.timeouts++;
        if (queue == &group->flight) {
            path_time_out(&group->path, core->now, request->epoch, request->to,
                          request->awaited_since);
            request_enqueue(core, request);
        } else {
            request_unanswered(core, request);
        }
    }
}

void group_time_out(struct client_core *core, struct group *group)
{
    if (core->now >= question_due(group))
        group_ask_who_leads(core, group, path_next_question(&group->path, core->now, true));
    time_out(core, group, &group->flight);
    hedge_send(core, group);
    time_out(core, group, &group->turns);
    time_out(core, group, &group->watches);
    if (core->now >= watch_ping_due(group))
        ping_for_watches(core, group);
}

wire_time group_deadline(const struct client_core *core, const struct group *group)
{
    wire_time due = wire_time_min(send_due(core, group), group->inquiry_due);
    due = wire_time_min(due, wire_time_min(timeout_of(&group->flight), timeout_of(&group->turns)));
    due = wire_time_min(due, wire_time_min(timeout_of(&group->watches), watch_ping_due(group)));
    due = wire_time_min(due, wire_time_min(question_due(group), hedge_deadline(core, group)));
    due = wire_time_min(due, path_ping_due(&group->path, group_has_requests(group)));
    return group_has_waiting(group) ? wire_time_min(due, session_deadline(core, group)) : due;
}
