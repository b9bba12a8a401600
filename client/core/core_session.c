/* Sessions of the client core: one per group, and one more for writes that may wait for long. Each is opened when its
 * first write comes up. See core_inside.h; the servers' side is the session table of smr (Ongaro's thesis, 6.3).
 *
 * Numbers are given in order and their ends come in any order; `ended` has a bit for each number
 * from `lowest` on, and lowest moves over ended ones. The servers keep answers from lowest up and
 * hold all below it for stale, so a number must count as ended only once nobody waits for it. */
#include "client/core/core_inside.h"

#include <assert.h>

static_assert(WIRE_SESSION_WINDOW <= 64, "a window fits the bits of `ended`");

static bool window_open(const struct session *self)
{
    return self->id != 0 && self->next_number - self->lowest < WIRE_SESSION_WINDOW;
}

static void number_end(struct session *self, uint64_t number)
{
    assert(number >= self->lowest && number < self->next_number);
    self->ended |= UINT64_C(1) << (number - self->lowest);
    while ((self->ended & 1) != 0) {
        self->ended >>= 1;
        self->lowest++;
    }
    assert(self->lowest <= self->next_number);
}

static bool give_number(const struct client_core *core, struct session *self, struct request *request)
{
    if (!window_open(self) || refresh_holds_write(core, request))
        return false;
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

static void advance(struct client_core *core, struct session *self)
{
    struct request *request;
    uint8_t *nothing;
    while ((request = TAILQ_FIRST(&self->waiting)) != NULL && give_number(core, self, request))
        request_enqueue(core, request);
    if (request == NULL || self->id != 0 || self->opening != NULL)
        return;
    self->opening = request_new(core, REQUEST_FOR_OPEN, WIRE_CALL_OPEN, request->group, buf_new(0, &nothing));
    self->opening->may_wait = request->may_wait;
    request_enqueue(core, self->opening);
}

void session_advance(struct client_core *core, struct group *group)
{
    advance(core, &group->sessions[false]);
    advance(core, &group->sessions[true]);
}

void session_opened(struct client_core *core, struct session *self, uint64_t id)
{
    assert(self->id == 0 && id != 0);
    request_free(core, &self->opening);
    self->id = id;
    self->seen = core->now;
    self->life++;
    self->next_number = self->lowest = 1;
    self->ended = 0;
    core->counters.sessions++;
}

void session_release(struct client_core *core, const struct request *request)
{
    struct group *group = group_find(core, request->group);
    if (group != NULL && session_is_current(group, request))
        number_end(&group->sessions[request->may_wait], request->number);
}

void session_unnumber(struct client_core *core, struct request *request)
{
    assert(!request->in_doubt);
    order_recall_later(core, request->call);
    session_release(core, request);
    request->session = request->life = request->number = request->lowest = 0;
    /* Answers to what went out under that number mean nothing any more. */
    if (request->first_serial != 0)
        request->first_serial = request->last_serial + 1;
}

void session_gone(struct client_core *core, struct group *group, bool may_wait, uint64_t life)
{
    if (group->sessions[may_wait].life == life)
        group->sessions[may_wait].id = 0;
    struct request *request = TAILQ_FIRST(&group->ready);
    while (request != NULL) {
        struct request *next = TAILQ_NEXT(request, link);
        if (request->number != 0 && request->may_wait == may_wait && request->life == life && !request->in_doubt) {
            request_hold(core, request);
            session_unnumber(core, request);
            request_enqueue(core, request);
        }
        request = next;
    }
}

void session_close(struct client_core *core, struct group *group)
{
    for (struct session *self = group->sessions; self <= &group->sessions[true]; self++) {
        if (self->id == 0)
            continue;
        uint8_t *nothing;
        struct wire_message *message = group_message(core, group, group->target);
        message->request.kind = WIRE_CALL_CLOSE;
        message->request.session = self->id;
        message->payload = buf_new(0, &nothing);
        self->id = 0;
    }
}
