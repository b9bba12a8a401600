/* Requests of the client core, their queues and their messages. See core_inside.h. */
#include "client/core/core_watch_inside.h"

#include <assert.h>
#include <stdlib.h>

/* Two OPENs per group, the MAP, per call and watch a request to each partition at most, and the places of pings, of inquiries,
 * of the questions who leads, and of those for the topology. */
static_assert(REQUEST_PLACE_COUNT >
                  (CLIENT_CALLS_MAX + WIRE_CLIENT_WATCHES_MAX + 2) * WIRE_PARTITION_COUNT_MAX + 5,
              "places never run out");
/* A request is repeated after so long, however busy its connection is. */
#define PROGRESS_TIME_MAX (30 * WIRE_SECOND)

/* --- groups ----------------------------------------------------------------------------------- */

void group_init(struct client_core *core, struct group *group, uint32_t id, uint8_t replica_count)
{
    *group = (struct group){.id = id, .inquiry_due = WIRE_NEVER, .session_count = SESSION_MAY_WAIT + 1};
    path_init(&group->path, &core->paths, replica_count);
    for (int i = 0; i < SESSIONS_MAX; i++)
        TAILQ_INIT(&group->sessions[i].waiting);
    TAILQ_INIT(&group->ready);
    TAILQ_INIT(&group->flight);
    TAILQ_INIT(&group->turns);
    TAILQ_INIT(&group->watches);
}

void group_clear(struct client_core *core, struct group *group)
{
    for (struct session *at = group->sessions; at < &group->sessions[group->session_count]; at++)
        if (at->opening != NULL)
            request_free(core, &at->opening);
    assert(!group_has_waiting(group) && !group_has_requests(group));
}

struct group *group_find(struct client_core *core, uint32_t id)
{
    if (id == WIRE_GROUP_MANAGERS)
        return core->fixed ? NULL : &core->managers;
    return id < core->server_groups ? core->servers[id] : NULL;
}

/* --- requests --------------------------------------------------------------------------------- */

static uint32_t take_place(struct client_core *core)
{
    if (core->free_count == 0) {
        uint32_t old = core->request_room;
        uint32_t room = old == 0 ? 64 : old * 2;
        assert(room <= REQUEST_PLACE_COUNT);
        core->requests = wire_realloc(core->requests, room * sizeof *core->requests);
        core->free_places = wire_realloc(core->free_places, room * sizeof *core->free_places);
        for (uint32_t place = room; place > old; place--)
            core->free_places[core->free_count++] = place - 1;
        memset(core->requests + old, 0, (room - old) * sizeof *core->requests);
        core->request_room = room;
    }
    return core->free_places[--core->free_count];
}

struct request *request_new(struct client_core *core, enum request_purpose purpose,
                            enum wire_call_kind kind, uint32_t group, struct buf *payload)
{
    struct request *request = wire_alloc(sizeof *request); /* glibc's calloc bypasses the thread's cache */
    *request = (struct request){.purpose = purpose, .kind = kind, .group = group, .payload = payload};
    request->is_for_leader = group != WIRE_GROUP_MANAGERS && wire_kv_is_local(wire_kv_op_of(buf_span(payload)));
    request->place = take_place(core);
    core->requests[request->place] = request;
    return request;
}

static struct request_queue *queue_of(struct client_core *core, const struct request *request)
{
    struct group *group = group_find(core, request->group);
    assert(group != NULL);
    switch (request->state) {
    case REQUEST_WAITING:
        return &group->sessions[request->session_index].waiting;
    case REQUEST_READY:
        return &group->ready;
    case REQUEST_FLIGHT:
        return request->watch != NULL ? &group->watches : request->spread ? &group->turns : &group->flight;
    case REQUEST_HELD:
    case REQUEST_AHEAD:
        break;
    }
    return NULL;
}

void request_hold(struct client_core *core, struct request *request)
{
    struct request_queue *queue = queue_of(core, request);
    if (queue != NULL)
        TAILQ_REMOVE(queue, request, link);
    if (request->state == REQUEST_FLIGHT && request->watch == NULL)
        group_find(core, request->group)->flight_count--;
    if (request->state == REQUEST_WAITING)
        group_find(core, request->group)->waiting_count--;
    request->state = REQUEST_HELD;
}

void request_free(struct client_core *core, struct request **request_p)
{
    struct request *request = *request_p;
    *request_p = NULL;
    request_hold(core, request);
    if (request->is_counted)
        group_find(core, request->group)->sessions[request->session_index].writes--;
    core->requests[request->place] = NULL;
    core->free_places[core->free_count++] = request->place;
    buf_unref(&request->payload);
    free(request);
}

/* Among the waiting by age: a write that lost its number goes back to where it was. */
static void insert_waiting(struct session *session, struct request *request)
{
    struct request *before = TAILQ_LAST(&session->waiting, request_queue);
    while (before != NULL && before->call->id > request->call->id)
        before = TAILQ_PREV(before, request_queue, link);
    if (before == NULL)
        TAILQ_INSERT_HEAD(&session->waiting, request, link);
    else
        TAILQ_INSERT_AFTER(&session->waiting, before, request, link);
}

void request_enqueue(struct client_core *core, struct request *request)
{
    struct group *group = group_find(core, request->group);
    request_hold(core, request);
    if (request->kind == WIRE_CALL_WRITE && request->number == 0) {
        request->state = REQUEST_WAITING;
        group->waiting_count++;
        insert_waiting(&group->sessions[request->session_index], request);
    } else if (throttle_limit(&group->throttle, core->now) != THROTTLE_NONE && inquiry_spares(group, request)) {
        request->state = REQUEST_READY;
        TAILQ_INSERT_HEAD(&group->ready, request, link);
    } else {
        request->state = REQUEST_READY;
        TAILQ_INSERT_TAIL(&group->ready, request, link);
    }
}

struct request *request_find(struct client_core *core, uint64_t tag)
{
    uint32_t place = (uint32_t)(tag & (REQUEST_PLACE_COUNT - 1));
    uint64_t serial = request_tag_serial(tag);
    if (place >= core->request_room || core->requests[place] == NULL)
        return NULL;
    struct request *request = core->requests[place];
    return sends_have(&request->sends, serial) ? request : NULL;
}

/* Behind those that are waited for as long: nearly always the last place. */
static void insert_by_due(struct request_queue *queue, struct request *request)
{
    struct request *before = TAILQ_LAST(queue, request_queue);
    while (before != NULL && before->due > request->due)
        before = TAILQ_PREV(before, request_queue, link);
    if (before == NULL)
        TAILQ_INSERT_HEAD(queue, request, link);
    else
        TAILQ_INSERT_AFTER(queue, before, request, link);
}

void request_await(struct client_core *core, struct request *request)
{
    request->state = REQUEST_FLIGHT;
    group_find(core, request->group)->flight_count += request->watch == NULL;
    insert_by_due(queue_of(core, request), request);
}

/* --- repeats ---------------------------------------------------------------------------------- */

void request_retry(struct client_core *core, struct request *request, wire_replica to, enum client_trouble trouble)
{
    struct path *path = &group_find(core, request->group)->path;
    if (request->spread)
        path_fail_read(path, core->now, request->to, false);
    else
        path_retreat(path, core->now, request->epoch, to, trouble);
    request_enqueue(core, request);
}

void request_unanswered(struct client_core *core, struct request *request)
{
    if (request->spread)
        path_fail_read(&group_find(core, request->group)->path, core->now, request->to, true);
    request_retry(core, request, WIRE_NO_REPLICA, CLIENT_TROUBLE_UNREACHABLE);
}

static void resend(struct client_core *core, struct request_queue *queue, unsigned moved, unsigned lost)
{
    for (struct request *request = TAILQ_FIRST(queue), *next; request != NULL && (moved | lost) != 0; request = next) {
        next = TAILQ_NEXT(request, link);
        if ((lost >> request->to & 1) != 0) {
            core->counters.lost++;
            request_unanswered(core, request);
        } else if ((moved >> request->to & 1) != 0) {
            request_enqueue(core, request);
        }
    }
}

void group_resend(struct client_core *core, struct group *group, struct path_change change)
{
    resend(core, &group->flight, change.calls, change.lost);
    resend(core, &group->turns, 0, change.lost);
    resend(core, &group->watches, change.watches, change.lost);
    if (change.calls != 0)
        group_move_watches(core, group);
}

void group_move_watches(struct client_core *core, struct group *group)
{
    struct request *request;
    while ((request = TAILQ_FIRST(&group->watches)) != NULL && !request->spread &&
           request->to != group->path.target)
        request_enqueue(core, request);
}

static void put_off(const struct client_core *core, struct request_queue *queue, wire_replica replica, wire_time due)
{
    struct request *request = TAILQ_FIRST(queue);
    while (request != NULL && request->due < due) {
        struct request *next = TAILQ_NEXT(request, link);
        bool may_be_large = request->kind == WIRE_CALL_READ || request_sending_time(request) > 0;
        if (request->to == replica && may_be_large && core->now - request->sent < PROGRESS_TIME_MAX) {
            TAILQ_REMOVE(queue, request, link);
            request->due = due;
            insert_by_due(queue, request);
        }
        request = next;
    }
}

void group_note_progress(struct client_core *core, struct group *group, wire_replica replica)
{
    group_resend(core, group, path_note_progress(&group->path, core->now, &replica));
    put_off(core, &group->flight, replica, core->now + group->path.try_timeout);
    put_off(core, &group->turns, replica, core->now + path_read_patience(&group->path));
    put_off(core, &group->watches, replica, core->now + group->path.try_timeout);
}

/* --- messages --------------------------------------------------------------------------------- */

struct client_effect *core_effect(struct client_core *core, enum client_effect_kind kind)
{
    struct client_out *out = core->out;
    if (out->count == out->capacity) {
        out->capacity = out->capacity == 0 ? 16 : out->capacity * 2;
        out->effects = wire_realloc(out->effects, out->capacity * sizeof *out->effects);
    }
    struct client_effect *effect = &out->effects[out->count++];
    *effect = (struct client_effect){.kind = kind};
    return effect;
}

uint64_t core_addressee(const struct client_core *core)
{
    return core->fixed ? client_home_cluster(&core->home) : core->shape.map.cluster;
}

struct wire_message *group_message(struct client_core *core, const struct group *group, wire_replica hop)
{
    struct client_effect *effect = core_effect(core, CLIENT_SEND);
    effect->to = (struct client_endpoint){group->id, hop};
    struct wire_message *message = &effect->message;
    message->type = WIRE_MESSAGE_REQUEST;
    message->sender.role = WIRE_ROLE_CLIENT;
    message->sender.group = core->fixed ? core->fixed_partition : group->id;
    message->sender.cluster = core_addressee(core);
    core->counters.sends++;
    return message;
}

struct wire_request_body *group_send_empty(struct client_core *core, const struct group *group, wire_replica hop, unsigned kind)
{
    struct wire_message *message = group_message(core, group, hop);
    message->request.kind = (uint8_t)kind;
    message->payload = buf_copy(span_of(NULL, 0));
    return &message->request;
}

struct wire_request_body *group_send(struct client_core *core, const struct group *group, wire_replica to,
                                     enum wire_call_kind kind, struct buf *payload)
{
    wire_replica hop = path_next_hop(&group->path, to);
    struct wire_message *message = group_message(core, group, hop);
    message->request.kind = (uint8_t)(kind | (hop != to ? WIRE_CALL_FORWARDED : 0));
    message->payload = payload != NULL ? buf_ref(payload) : buf_copy(span_of(NULL, 0));
    return &message->request;
}

void group_ask_who_leads(struct client_core *core, const struct group *group, struct path_question question)
{
    struct wire_request_body *sent = group_send(core, group, question.to, WIRE_CALL_LEADER, NULL);
    sent->tag = REQUEST_LEADER_TAG;
    sent->known_round = question.known.round;
    sent->known_replica = question.known.replica;
    core->counters.questions++;
}
