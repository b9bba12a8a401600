/* Sessions of the client core: one per group, and one more for writes that may wait for long. A client with queues
 * has several, so that more than a window of writes shares a commit. Each is opened when its first write comes up. See
 * core_inside.h; the servers' side is the session table of smr (Ongaro's thesis, 6.3).
 *
 * Numbers are given in order and their ends come in any order; `ended` has a bit for each number
 * from `lowest` on, and lowest moves over ended ones. The servers keep answers from lowest up and
 * hold all below it for stale, so a number must count as ended only once nobody waits for it.
 *
 * So one write that waits for a lock stops the window. The later writes then go on in a new session, and the old one is
 * closed when its last write ends. The OPEN passes through the log behind the writes before it, so a group that is merely
 * slow still gets only about a window of writes at a time. */
#include "client/core/core_inside.h"

#include <assert.h>

static_assert(WIRE_SESSION_WINDOW <= 64, "a window fits the bits of `ended`");

#define SERIAL_MAX ((UINT64_C(1) << (64 - REQUEST_PLACE_BITS)) - 1)
#define STUCK_AFTER (50 * WIRE_MS) /* a window that has not moved for so long may wait for a lock */

static bool window_open(const struct client_core *core, const struct session *self)
{
    return self->id != 0 && self->next_number - self->lowest < core->window;
}

static void number_end(struct session *self, wire_time now, uint64_t number)
{
    assert(number >= self->lowest && number < self->next_number);
    if (number == self->lowest)
        self->advanced = now;
    self->ended |= UINT64_C(1) << (number - self->lowest);
    while ((self->ended & 1) != 0) {
        self->ended >>= 1;
        self->lowest++;
    }
    assert(self->lowest <= self->next_number);
}

static bool give_number(const struct client_core *core, struct session *self, struct request *request)
{
    if (!window_open(core, self) || refresh_holds_write(core, request))
        return false;
    if (self->next_number == self->lowest)
        self->advanced = core->now;
    request->session = self->id;
    request->life = self->life;
    request->number = self->next_number++;
    request->lowest = self->lowest;
    return true;
}

bool session_try_number(const struct client_core *core, struct session *self, struct request *request)
{
    return TAILQ_EMPTY(&self->waiting) && give_number(core, self, request);
}

/* Returns when to send an OPEN. If most of a full window has ended, the group is not slow. Writes that may wait take
 * a server's places from the calls that would end their wait, so they get one more session at most. */
static wire_time open_deadline(const struct client_core *core, const struct session *self)
{
    if (TAILQ_EMPTY(&self->waiting) || self->opening != NULL || window_open(core, self))
        return WIRE_NEVER;
    bool is_passed = 2 * __builtin_popcountll(self->ended) >= core->window;
    if (self->id != 0 && TAILQ_FIRST(&self->waiting)->session_index == SESSION_MAY_WAIT)
        return is_passed && self->old_writes == 0 ? 0 : WIRE_NEVER;
    return self->id == 0 || is_passed ? 0 : self->advanced + STUCK_AFTER;
}

wire_time session_deadline(const struct client_core *core, const struct group *group)
{
    wire_time deadline = WIRE_NEVER;
    for (uint8_t i = 0; i < group->session_count; i++)
        deadline = wire_time_min(deadline, open_deadline(core, &group->sessions[i]));
    return deadline;
}

static void advance(struct client_core *core, struct session *self)
{
    struct request *request;
    uint8_t *nothing;
    while ((request = TAILQ_FIRST(&self->waiting)) != NULL && give_number(core, self, request))
        request_enqueue(core, request);
    if (request == NULL || core->now < open_deadline(core, self))
        return;
    self->opening = request_new(core, REQUEST_FOR_OPEN, WIRE_CALL_OPEN, request->group, buf_new(0, &nothing));
    self->opening->session_index = request->session_index;
    request_enqueue(core, self->opening);
}

void session_advance(struct client_core *core, struct group *group)
{
    for (uint8_t i = 0; i < group->session_count; i++)
        advance(core, &group->sessions[i]);
}

/* Returns the first session with room. Writes that may wait for a dead partition fill no window that others need. */
static uint8_t find_room(const struct client_core *core, const struct group *group, bool is_for_several)
{
    for (int i = 0; i < SESSIONS_MAX; i++) {
        const struct session *at = &group->sessions[i];
        if (i != SESSION_MAY_WAIT && (at->writes == 0 || (at->is_for_several == is_for_several && at->writes < core->window)))
            return (uint8_t)i;
    }
    return SESSION_PLAIN;
}

void session_choose(struct client_core *core, struct request *request, const struct request *before)
{
    struct group *group = group_find(core, request->group);
    const bool is_for_several = queue_is_for_several(core, request->call);
    request->session_index = before != NULL ? before->session_index : find_room(core, group, is_for_several);
    request->is_counted = true;
    if (group->sessions[request->session_index].writes++ == 0)
        group->sessions[request->session_index].is_for_several = is_for_several;
    if (request->session_index >= group->session_count)
        group->session_count = request->session_index + 1;
}

/* It is sent once. If it is lost, the group ends the session by its age. */
static void send_close(struct client_core *core, const struct group *group, uint64_t id)
{
    group_send(core, group, group->path.target, WIRE_CALL_CLOSE, NULL)->session = id;
}

/* The session gives no more numbers. */
static void retire(struct client_core *core, const struct group *group, struct session *self)
{
    for (struct call *call = TAILQ_FIRST(&core->calls); call != NULL; call = TAILQ_NEXT(call, link)) {
        struct request *request = call->request;
        if (request != NULL && request->group == group->id && &group->sessions[request->session_index] == self &&
            session_is_current(group, request)) {
            request->has_old_session = true;
            self->old_writes++;
        }
    }
    if (self->lowest == self->next_number)
        send_close(core, group, self->id);
    self->id = 0;
}

/* Returns the lowest number of the other open writes in the request's old session; UINT64_MAX: there is none. */
static uint64_t lowest_of_others(const struct client_core *core, const struct request *request)
{
    uint64_t lowest = UINT64_MAX;
    for (const struct call *call = TAILQ_FIRST(&core->calls); call != NULL; call = TAILQ_NEXT(call, link)) {
        const struct request *other = call->request;
        if (other != NULL && other != request && other->has_old_session && other->group == request->group &&
            other->session == request->session && other->number < lowest)
            lowest = other->number;
    }
    return lowest;
}

/* The other writes would get GONE, and those in doubt would stay so. */
bool session_delays_close(struct client_core *core, const struct call *ask)
{
    struct group *group = group_find(core, ask->group);
    for (uint8_t i = 0; i < group->session_count; i++)
        if (group->sessions[i].id == ask->session)
            retire(core, group, &group->sessions[i]);
    return lowest_of_others(core, &(struct request){.group = ask->group, .session = ask->session}) != UINT64_MAX;
}

/* The last open write of an old session ends. */
static void close_old(struct client_core *core, const struct group *group, uint64_t id)
{
    if (!core->moving)
        send_close(core, group, id);
    for (struct call *call = TAILQ_FIRST(&core->calls); call != NULL; call = TAILQ_NEXT(call, link))
        if (call->kind == WIRE_CALL_CLOSE && call->group == group->id && call->session == id && call->request == NULL &&
            !call->homeless)
            route_call(core, call);
}

/* Returns a number below which no write of the request's session is open. */
static uint64_t session_lowest(struct client_core *core, const struct request *request)
{
    const struct group *group = group_find(core, request->group);
    if (session_is_current(group, request))
        return group->sessions[request->session_index].lowest;
    uint64_t lowest = request->has_old_session ? lowest_of_others(core, request) : request->lowest;
    return lowest < request->number ? lowest : request->number;
}

struct wire_request_body *session_send(struct client_core *core, struct request *request, wire_replica to, bool is_copy)
{
    struct wire_request_body *sent = group_send(core, group_find(core, request->group), to, request->kind, request->payload);
    uint64_t serial = ++core->last_serial;
    assert(serial <= SERIAL_MAX);
    core->counters.retries += request->was_sent;
    request->was_sent = true;
    sends_add(&request->sends, (struct send){serial, request->kind, is_copy, (sent->kind & WIRE_CALL_FORWARDED) != 0});
    sent->tag = serial << REQUEST_PLACE_BITS | request->place;
    sent->session = request->session;
    sent->number = request->number;
    sent->lowest = session_lowest(core, request);
    return sent;
}

void session_announce(struct client_core *core, struct request *request)
{
    sends_add(&request->sends, (struct send){.serial = ++core->last_serial, .kind = WIRE_CALL_INQUIRY});
}

/* A server refuses writes that are far ahead of `lowest` while their answers are large (api_answer_fits). */
void session_note_busy(struct client_core *core, struct request *request)
{
    struct group *group = group_find(core, request->group);
    struct session *self = &group->sessions[request->session_index];
    if (request->session_index == SESSION_MAY_WAIT || request_is_in_doubt(request) ||
        request->number == session_lowest(core, request))
        return;
    if (session_is_current(group, request) && self->ended != 0 && core->now >= self->advanced + CLIENT_ASK_AFTER)
        retire(core, group, self);
    if (request->has_old_session)
        session_unnumber(core, request);
}

void session_opened(struct client_core *core, struct session *self, uint64_t id)
{
    assert(id != 0);
    if (self->id != 0)
        retire(core, group_find(core, self->opening->group), self);
    request_free(core, &self->opening);
    self->id = id;
    self->seen = core->now;
    self->life++;
    self->next_number = self->lowest = 1;
    self->ended = 0;
    core->counters.sessions++;
}

void session_release(struct client_core *core, struct request *request)
{
    struct group *group = group_find(core, request->group);
    const bool was_old = request->has_old_session;
    request->has_old_session = false;
    if (group != NULL && session_is_current(group, request))
        number_end(&group->sessions[request->session_index], core->now, request->number);
    else if (was_old && lowest_of_others(core, request) == UINT64_MAX)
        close_old(core, group, request->session);
    if (group != NULL && was_old)
        group->sessions[request->session_index].old_writes--;
}

void session_recall_later(struct client_core *core, const struct call *call)
{
    for (struct call *later = call->later; later != NULL && later->request != NULL;
         later = later->later) {
        session_release(core, later->request);
        request_free(core, &later->request);
    }
}

void session_unnumber(struct client_core *core, struct request *request)
{
    sends_forget(&request->sends);
    session_recall_later(core, request->call);
    session_release(core, request);
    request->session = request->life = request->number = request->lowest = 0;
}

void session_gone(struct client_core *core, struct group *group, uint8_t index, uint64_t life)
{
    if (group->sessions[index].life == life)
        group->sessions[index].id = 0;
    struct request *request = TAILQ_FIRST(&group->ready);
    while (request != NULL) {
        struct request *next = TAILQ_NEXT(request, link);
        if (request->kind == WIRE_CALL_WRITE && request->session_index == index && request->life == life &&
            !request_is_in_doubt(request)) {
            request_hold(core, request);
            session_unnumber(core, request);
            request_enqueue(core, request);
        }
        request = next;
    }
}

void session_close(struct client_core *core, struct group *group)
{
    for (struct session *self = group->sessions; self < &group->sessions[group->session_count]; self++) {
        if (self->id != 0)
            send_close(core, group, self->id);
        self->id = 0;
    }
}
