/* Requests of the client core: queues, sends, pauses, which replica to ask next. See core_inside.h.
 *
 * All requests to a group share its target and its pause: what one send learns, that a replica is
 * gone, refuses or knows the leader, holds for the others. Of sends that went out under one epoch
 * only the first that comes back changes target or pause; the rest just queue up again. */
#include "client/core/core_watch_inside.h"

#include <assert.h>
#include <stdlib.h>

#define SERIAL_MAX ((UINT64_C(1) << (64 - REQUEST_PLACE_BITS)) - 1)

/* Two OPENs per group, the MAP, per call and watch a request to each partition at most, and the places of pings, of the questions
 * who leads, and of those for the topology. */
static_assert(REQUEST_PLACE_COUNT >
                  (CLIENT_CALLS_MAX + WIRE_CLIENT_WATCHES_MAX + 2) * WIRE_PARTITION_COUNT_MAX + 4,
              "places never run out");
/* A newer ballot makes pauses short again at most that often: elections are no more frequent. */
#define RENEWAL_TIME WIRE_SECOND
/* A trouble that a replica gave as its reason outlives mere silence for that long. */
#define REASON_LIFE (2 * WIRE_SECOND)
/* A replica at which watches wait is pinged that often. */
#define WATCH_PING_GAP WIRE_SECOND
/* A request is repeated after so long, however busy its connection is. */
#define PROGRESS_TIME_MAX (30 * WIRE_SECOND)
/* After so many lost sessions in a row, pauses grow by that factor. */
enum { LOST_SESSIONS_MAX = 10, LOST_SESSIONS_FACTOR = 8 };

/* --- groups ----------------------------------------------------------------------------------- */

void group_init(struct client_core *core, struct group *group, uint32_t id, uint8_t replica_count)
{
    assert(replica_count >= 1 && replica_count <= WIRE_REPLICA_COUNT_MAX);
    *group = (struct group){.id = id, .replica_count = replica_count};
    group->target = group->turn = (wire_replica)wire_random_below(&core->random, replica_count);
    group->read_turn = group->ask_turn = group->target;
    group->renewed = -RENEWAL_TIME;
    group->confirmed = -1;
    group->try_timeout = core->try_timeout;
    detour_reset(group, WIRE_NO_REPLICA);
    TAILQ_INIT(&group->sessions[false].waiting);
    TAILQ_INIT(&group->sessions[true].waiting);
    TAILQ_INIT(&group->ready);
    TAILQ_INIT(&group->flight);
    TAILQ_INIT(&group->turns);
    TAILQ_INIT(&group->watches);
}

void group_resize(struct client_core *core, struct group *group, uint8_t replica_count)
{
    assert(replica_count >= 1 && replica_count <= WIRE_REPLICA_COUNT_MAX);
    uint8_t before = group->replica_count;
    group->replica_count = replica_count;
    if (replica_count >= before)
        return;
    group->target %= replica_count;
    group->turn %= replica_count;
    group->read_turn %= replica_count;
    group->ask_turn %= replica_count;
    detour_reset(group, WIRE_NO_REPLICA);
    group->epoch++;
    for (wire_replica gone = replica_count; gone < before; gone++) {
        group_lose(core, group, gone);
        group->rests[gone] = 0;
    }
}

void group_clear(struct client_core *core, struct group *group)
{
    for (struct session *at = group->sessions; at <= &group->sessions[true]; at++)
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

/* Clients that outnumber a group's sessions end each other's. A transaction that waits for locks
 * needs its session for longer than an ordinary pause, so with such pauses none might commit. */
static void group_pause(struct client_core *core, struct group *group, enum client_trouble trouble)
{
    wire_time pause = core_pause(core, group->pauses++);
    if (trouble == CLIENT_TROUBLE_SESSION && ++group->lost_sessions > LOST_SESSIONS_MAX)
        pause *= LOST_SESSIONS_FACTOR;
    group->not_before = core->now + pause;
    group->hops = 0;
}

static void group_note(struct client_core *core, struct group *group, enum client_trouble trouble)
{
    if (group == &core->managers && trouble != CLIENT_TROUBLE_NOT_FOUNDED)
        seats_ask(core);
    if (group->trouble == CLIENT_TROUBLE_NONE)
        group->trouble_since = core->now;
    else if (trouble == CLIENT_TROUBLE_UNREACHABLE && group->trouble != trouble &&
             core->now - group->trouble_last < REASON_LIFE)
        return;
    group->trouble = trouble;
    group->trouble_last = core->now;
}

/* Every replica has its turn, whatever hints lie between; the one that just failed not twice. */
static wire_replica next_in_turn(struct group *group)
{
    for (wire_replica i = 0; i < group->replica_count; i++) {
        group->turn = (wire_replica)((group->turn + 1) % group->replica_count);
        if (group->turn != group->target && (group->skipped >> group->turn & 1) == 0)
            return group->turn;
    }
    return group->target;
}

void group_retreat(struct client_core *core, struct group *group, uint64_t epoch, wire_replica to,
                   enum client_trouble trouble)
{
    group_note(core, group, trouble);
    if (epoch != group->epoch)
        return;
    group_pause(core, group, trouble);
    group->target = to == WIRE_NO_REPLICA ? next_in_turn(group) : to;
    group->epoch++;
}

bool group_follow(struct client_core *core, struct group *group, wire_replica from,
                  wire_replica leader, struct wire_ballot ballot)
{
    if (leader == from || leader >= group->replica_count || !ballot_less(group->ballot, ballot))
        return false;
    group_move(core, group, leader, ballot);
    return true;
}

void group_move(struct client_core *core, struct group *group, wire_replica leader,
                struct wire_ballot ballot)
{
    group->ballot = ballot;
    if (group->hops >= CLIENT_HOPS_MAX) {
        group_note(core, group, CLIENT_TROUBLE_NO_LEADER);
        group_pause(core, group, CLIENT_TROUBLE_NO_LEADER);
    } else {
        group->hops++;
        group->not_before = core->now;
        if (core->now - group->renewed >= RENEWAL_TIME) {
            group->renewed = core->now;
            group->pauses = 0;
        }
    }
    group->target = leader;
    group->epoch++;
    core->counters.redirects++;
}

wire_replica group_hinted(const struct group *group, wire_replica from, wire_replica leader,
                          struct wire_ballot ballot)
{
    bool known = leader != from && leader < group->replica_count && !ballot_is_none(ballot) &&
                 ballot_equal(group->ballot, ballot);
    return known ? leader : WIRE_NO_REPLICA;
}

void group_well(struct group *group)
{
    group->hops = 0;
    group->lost_sessions = 0;
    group->pauses = 0;
    group->trouble = CLIENT_TROUBLE_NONE;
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
        return &group->sessions[request->may_wait].waiting;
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
    request->state = REQUEST_HELD;
}

void request_free(struct client_core *core, struct request **request_p)
{
    struct request *request = *request_p;
    *request_p = NULL;
    request_hold(core, request);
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
        insert_waiting(&group->sessions[request->may_wait], request);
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
    bool own = request->first_serial != 0 && serial >= request->first_serial &&
               serial <= request->newest_serial;
    return own ? request : NULL;
}

/* --- sending ---------------------------------------------------------------------------------- */

struct wire_message *group_message(struct client_core *core, const struct group *group,
                                   wire_replica to)
{
    struct client_effect *effect = core_effect(core, CLIENT_SEND);
    effect->to = (struct client_endpoint){group->id, to};
    struct wire_message *message = &effect->message;
    message->type = WIRE_MESSAGE_REQUEST;
    message->sender.role = WIRE_ROLE_CLIENT;
    message->sender.group = core->fixed ? core->fixed_partition : group->id;
    message->sender.cluster = home_addressee(core);
    core->counters.sends++;
    return message;
}

/* One that got nothing from a replica whose turn it was goes where writes go: without a leader nobody
 * could answer it, but in a chain. */
static bool is_back(const struct client_core *core, const struct request *request)
{
    return request->is_for_leader || (request->spread && core->shape.map.protocol != WIRE_PROTOCOL_CHAIN);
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
    insert_by_due(queue_of(core, request), request);
}

struct wire_message *request_copy(struct client_core *core, struct group *group, struct request *request,
                                  wire_replica to)
{
    uint64_t serial = ++core->last_serial;
    assert(serial <= SERIAL_MAX);
    core->counters.retries += request->first_serial != 0;
    if (request->first_serial == 0)
        request->first_serial = serial;
    request->newest_serial = serial;
    struct wire_message *message = detour_request(core, group, to, request->kind);
    if ((message->request.kind & WIRE_CALL_FORWARDED) != 0)
        request->forwarded_serial = serial;
    message->request.tag = serial << REQUEST_PLACE_BITS | request->place;
    message->request.session = request->session;
    message->request.number = request->number;
    message->request.lowest = session_lowest(core, request);
    message->payload = buf_ref(request->payload);
    return message;
}

static void request_send(struct client_core *core, struct group *group, struct request *request)
{
    wire_replica trial = WIRE_NO_REPLICA;
    request_hold(core, request);
    if (request->purpose == REQUEST_FOR_MAP)
        shape_aim(request, group->target);
    request->spread = request->kind == WIRE_CALL_READ && !is_back(core, request) && turn_take(core, group, &trial);
    request->to = request->spread ? group->read_turn : group->target;
    request->sent = core->now;
    request->due = core->now + (request->spread ? turn_patience(group) : group->try_timeout);
    request->epoch = group->epoch;
    if (request->watch != NULL)
        watch_aim(core, group, request);
    else if (core->try_timeout_max == core->try_timeout) /* else the timeout follows the link already */
        request->due += request_sending_time(request);
    if (request->watch == NULL || group->trouble != CLIENT_TROUBLE_NONE)
        detour_expect_answer(core, group, request->to);
    request_await(core, request);
    if (trial != WIRE_NO_REPLICA && trial != request->to) {
        turn_try(core, group, trial);
        request_copy(core, group, request, trial);
    }
    request_copy(core, group, request, request->to)->request.kind |= hedge_mark(core, group, request);
    request->last_serial = request->newest_serial;
    request->copies = 0;
    request->gap = 0;
    if (request->purpose == REQUEST_FOR_CALL)
        order_send_later(core, request->call);
}

bool group_shun(struct client_core *core, struct group *group, struct request *request, bool silent)
{
    if (!request->spread)
        return false;
    turn_fail(core, group, request->to, silent);
    request_enqueue(core, request);
    return true;
}

void group_pump(struct client_core *core, struct group *group)
{
    session_advance(core, group);
    while (core->now >= group->not_before && !TAILQ_EMPTY(&group->ready))
        request_send(core, group, TAILQ_FIRST(&group->ready));
    detour_advance(core, group);
}

/* The last send of the request ended without an answer. to: as of group_retreat. */
static void request_unanswered(struct client_core *core, struct group *group,
                               struct request *request, wire_replica to, enum client_trouble trouble)
{
    request->in_doubt = request_changes(request);
    if (group_shun(core, group, request, true))
        return;
    group_retreat(core, group, request->epoch, to, trouble);
    request_enqueue(core, request);
}

static void lose(struct client_core *core, struct group *group, struct request_queue *queue,
                 wire_replica replica)
{
    struct request *request = TAILQ_FIRST(queue);
    while (request != NULL) {
        struct request *next = TAILQ_NEXT(request, link);
        if (request->to == replica) {
            core->counters.lost++;
            request_unanswered(core, group, request, WIRE_NO_REPLICA, CLIENT_TROUBLE_UNREACHABLE);
        }
        request = next;
    }
}

void group_lose(struct client_core *core, struct group *group, wire_replica replica)
{
    lose(core, group, &group->flight, replica);
    lose(core, group, &group->turns, replica);
    lose(core, group, &group->watches, replica);
}

/* Silence alone may mean a dead replica, so it must not delay the next send. But the result of a send
 * that timed out, or of an older one, shows a slow link or disk, which each repetition makes slower. */
void group_time_result(const struct client_core *core, struct group *group, const struct request *request,
                       uint64_t serial)
{
    bool is_only_send = request != NULL && request->first_serial == serial && request->last_serial == serial;
    if (serial <= group->overdue_serial) {
        group->overdue_serial = 0;
        group->try_timeout = wire_time_min(2 * group->try_timeout, core->try_timeout_max);
    } else if (is_only_send && 4 * (core->now - request->sent) < group->try_timeout) {
        group->try_timeout = wire_time_max(group->try_timeout / 2, core->try_timeout);
    }
}

void group_hear(struct group *group, wire_replica from)
{
    group->pings_owed &= ~(1u << from);
    if (from == group->unanswered_by)
        group->unanswered_since = 0;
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
    group_hear(group, replica);
    if (replica == group->target)
        group->heard = core->now;
    put_off(core, &group->flight, replica, core->now + group->try_timeout);
    put_off(core, &group->turns, replica, core->now + turn_patience(group));
    put_off(core, &group->watches, replica, core->now + group->try_timeout);
}

static wire_time watch_ping_deadline(const struct group *group)
{
    const struct request *first = TAILQ_FIRST(&group->watches);
    if (first == NULL || group->replica_count == 1)
        return WIRE_NEVER;
    return wire_time_max(first->sent, group->watches_pinged) + WATCH_PING_GAP;
}

/* A watch may wait for seconds, so only pings show that its replica has stopped. If any replica will do, the watch then
 * goes to the next one. Otherwise core_detour.c finds the new leader, or a way to the old one. */
static void ping_for_watches(struct client_core *core, struct group *group)
{
    unsigned silent = group->pings_owed;
    if (core->now < watch_ping_deadline(group))
        return;
    group->watches_pinged = core->now;
    group->pings_owed = 0;
    watches_follow(core, group);
    for (struct request *request = TAILQ_FIRST(&group->watches), *next; request != NULL; request = next) {
        unsigned bit = 1u << request->to;
        next = TAILQ_NEXT(request, link);
        if (((silent & bit) != 0 && group_shun(core, group, request, true)) || (group->pings_owed & bit) != 0)
            continue;
        group->pings_owed |= bit;
        detour_ping(core, group, request->to, 0);
        detour_expect_answer(core, group, request->to);
    }
}

/* The first of a queue is the first to time out. */
static wire_time timeout_of(const struct request_queue *queue)
{
    return TAILQ_EMPTY(queue) ? WIRE_NEVER : TAILQ_FIRST(queue)->due;
}

static void time_out(struct client_core *core, struct group *group, struct request_queue *queue)
{
    while (core->now >= timeout_of(queue)) {
        core->counters.timeouts++;
        if (queue == &group->turns)
            group->overdue_serial = TAILQ_FIRST(queue)->last_serial;
        request_unanswered(core, group, TAILQ_FIRST(queue), WIRE_NO_REPLICA, CLIENT_TROUBLE_UNREACHABLE);
    }
}

void group_time_out(struct client_core *core, struct group *group)
{
    leader_ask(core, group);
    while (core->now >= timeout_of(&group->flight)) {
        struct request *request = TAILQ_FIRST(&group->flight);
        bool stays = leader_is_confirmed(group, request) || (request->to == group->target && core->now - group->heard < CLIENT_ASK_AFTER);
        core->counters.timeouts++;
        group->overdue_serial = request->last_serial;
        if (!stays && group->replica_count > 1) {
            request_unanswered(core, group, request, WIRE_NO_REPLICA, CLIENT_TROUBLE_UNREACHABLE);
            continue;
        }
        /* The request may wait for a lock, and a pause would hold the group's other requests up. */
        group_note(core, group, stays ? CLIENT_TROUBLE_NO_LEADER : CLIENT_TROUBLE_UNREACHABLE);
        group->epoch += request->epoch == group->epoch;
        request->in_doubt |= request_changes(request);
        request_enqueue(core, request);
    }
    hedge_send(core, group);
    time_out(core, group, &group->turns);
    time_out(core, group, &group->watches);
    ping_for_watches(core, group);
}

wire_time group_deadline(const struct client_core *core, const struct group *group)
{
    const wire_time due[] = {TAILQ_EMPTY(&group->ready) ? WIRE_NEVER : group->not_before,
                             timeout_of(&group->flight), timeout_of(&group->turns),
                             timeout_of(&group->watches), leader_deadline(group), hedge_deadline(core, group),
                             detour_deadline(group), watch_ping_deadline(group), session_deadline(core, group)};
    wire_time deadline = WIRE_NEVER;
    for (size_t i = 0; i < sizeof due / sizeof due[0]; i++)
        deadline = due[i] < deadline ? due[i] : deadline;
    return deadline;
}
