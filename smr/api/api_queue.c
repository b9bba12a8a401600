/* Calls that wait for their turn, because their class has no room (load.h), or because writes are
 * spaced out while checkpoints lag (smr/applier/applier_room.c). To the protocol such a wait looks
 * like a slow network. No queued call was proposed, so the API may refuse it at any time.
 *
 *     REQUEST -----------> queued with its body ---turn---> judged again, and handed on
 *        |                                                        ^
 *        | the queue is full                                      | the client sends it
 *        v                                                        |
 *     an announcement ---> queued without ---------turn---> invited: BUSY, and its room is kept
 *
 * A refusal at once would make each client send its body again and again, and the luckiest would win.
 *
 * The queue drops calls that would be done in vain: those of a client that has gone or is silent, and
 * those whose timeout is nearer than their result. */
#include "smr/api/api_state.h"

#include <stdlib.h>

#define SWEEP_EVERY (250 * WIRE_MS)
#define SILENCE (5 * WIRE_SECOND)   /* a client that waits inquires or repeats more often */
#define INVITATION_LIFE WIRE_SECOND /* for a small body */
#define PACE_SLACK (20 * WIRE_MS)   /* spaced writes make up for a timer that is so late */
#define PROGRESS_WITHIN WIRE_SECOND /* a class without a result for so long is stuck, not busy */
#define OVERLOAD_SAID (10 * WIRE_SECOND) /* overload is an event at most that often */

enum { INVITED_US_PER_BYTE = 4 }; /* many bodies share the link */

struct queued_call {
    struct call call;          /* first; never open; its body may be NULL */
    struct smr_fair_item item; /* in queue.turns, or in queue.invited */
    bool is_invited;
    TAILQ_ENTRY(queued_call) by_age; /* in queue.calls */
    wire_time expires;               /* unless its client shows that it still waits */
    wire_time timeout;               /* of its client; WIRE_NEVER: none is known */
};

static struct queued_call *queued_of(struct smr_fair_item *item)
{
    return (struct queued_call *)(void *)((char *)item - offsetof(struct queued_call, item));
}

static struct smr_fair *turns_of(struct api *self, const struct smr_cost *cost)
{
    return &self->queue.turns[cost->class_index];
}

static bool makes_progress(const struct api *self, wire_time now, unsigned class_index)
{
    const wire_time ended_at = self->load.classes[class_index].ended_at;
    return ended_at != 0 && now - ended_at < PROGRESS_WITHIN;
}

/* --- memory ----------------------------------------------------------------------------------- */

/* body: NULL for none. */
static void set_body(struct queue *queue, struct call *call, struct buf *body)
{
    const size_t growth = buf_span(body).size - buf_span(call->body).size; /* may wrap */
    queue->bytes += growth;
    queue->body_bytes[call->cost.class_index] += growth;
    buf_unref(&call->body);
    call->body = buf_ref(body);
}

static bool has_room_for_body(const struct queue *queue, const struct smr_cost *cost)
{
    return queue->bytes < (size_t)WIRE_API_QUEUE_BYTES_MAX / 4 * 3 &&
           queue->body_bytes[cost->class_index] < (size_t)WIRE_API_BYTES_MAX;
}

/* The last part is for each client's first call, so that no crowd shuts another client out. */
static bool has_room_for_call(struct api *self, const struct api_request *request)
{
    const bool is_first =
        smr_fair_first_of(turns_of(self, &request->cost), request->connection) == NULL;
    return self->queue.bytes < (size_t)WIRE_API_QUEUE_BYTES_MAX / 8 * (is_first ? 8 : 7);
}

static void drop(struct api *self, struct queued_call *queued)
{
    if (queued->is_invited)
        smr_load_end(&self->load, &queued->call.cost);
    if (queued->item.caller != NULL)
        smr_fair_remove(queued->is_invited ? &self->queue.invited
                                           : turns_of(self, &queued->call.cost),
                        &queued->item);
    set_body(&self->queue, &queued->call, NULL);
    LIST_REMOVE(&queued->call, by_place);
    TAILQ_REMOVE(&self->queue.calls, queued, by_age);
    self->queue.bytes -= sizeof *queued;
    self->queue.count--;
    free(queued);
}

/* An invited call has had its answer. */
static void refuse(struct api *self, struct queued_call *queued, enum wire_status status,
                   struct smr_out *out)
{
    const struct api_answer answer = {.reply.status = status,
                                      .reply.was_dropped = status == WIRE_STATUS_BUSY};
    if (!queued->is_invited)
        api_send_reply(self, &queued->call.client, queued->call.request.tag, &answer, out);
    api_note_activity(self,
                      &(struct smr_ended_call){&queued->call.client, status,
                                               .body_bytes = buf_span(queued->call.body).size},
                      out);
    self->counters.requests_dropped++;
    drop(self, queued);
}

static void say_busy(struct api *self, const struct call *call, struct smr_out *out)
{
    const struct api_answer busy = {.reply.status = WIRE_STATUS_BUSY};
    api_send_reply(self, &call->client, call->request.tag, &busy, out);
}

/* --- the pace of writes ----------------------------------------------------------------------- */

static bool is_spaced(const struct api *self, wire_time now, const struct smr_cost *cost)
{
    return (cost->class_index & SMR_CLASS_WRITE) != 0 && self->gap > 0 && now < self->gap_until &&
           !self->leaving;
}

/* Returns when the call may begin; WIRE_NEVER: not before another one ends. */
static wire_time turn_at(const struct api *self, wire_time now, const struct smr_cost *cost)
{
    const bool is_write = (cost->class_index & SMR_CLASS_WRITE) != 0;
    if (!smr_load_has_room(&self->load, now, cost))
        return WIRE_NEVER;
    if (is_write && now < self->pressed_until && !self->pressed_by_disk)
        return self->pressed_until;
    return is_spaced(self, now, cost) ? self->last_turn + self->gap : now;
}

/* --- arrivals --------------------------------------------------------------------------------- */

/* A client opens another session when its window stands still (client/core/core_session.c). If that
 * OPEN passed its queued writes, it would send ever more of them. */
static void keep_open_behind_writes(struct api *self, wire_time now, struct api_request *request)
{
    for (unsigned i = 0; i < SMR_CLASS_REACH * SMR_REACH_PART; i++) {
        if ((i & SMR_CLASS_WRITE) != 0 && makes_progress(self, now, i) &&
            smr_fair_first_of(&self->queue.turns[i], request->connection) != NULL)
            request->cost.class_index = (uint8_t)i;
    }
}

static struct queued_call *add(struct api *self, wire_time now, const struct api_request *request)
{
    struct queue *queue = &self->queue;
    struct queued_call *queued = wire_alloc(sizeof *queued);
    *queued = (struct queued_call){.call = {.taken_at = now, .cost = request->cost}};
    api_index_call(self, &queued->call, request);
    smr_fair_add(turns_of(self, &request->cost), request->connection, &queued->item,
                 request->cost.share);
    TAILQ_INSERT_TAIL(&queue->calls, queued, by_age);
    queue->bytes += sizeof *queued;
    if (queue->count++ == 0) {
        queue->since = now;
        queue->sweep_at = now + SWEEP_EVERY;
    }
    self->counters.requests_queued++;
    self->counters.writes_slowed += is_spaced(self, now, &request->cost);
    return queued;
}

/* The request is a copy of the queued call, or its client has given that one up. Either way it takes
 * over the turn. A read that has not begun is as current as a new one. */
static void replace(struct api *self, struct queued_call *queued, struct smr_out *out)
{
    say_busy(self, &queued->call, out);
    set_body(&self->queue, &queued->call, NULL);
    self->counters.requests_joined++;
}

static void fill(struct api *self, wire_time now, struct queued_call *queued,
                 const struct api_request *request)
{
    api_describe_call(&queued->call, request);
    queued->expires = now + SILENCE;
    queued->timeout = WIRE_NEVER;
    if (has_room_for_body(&self->queue, &request->cost) || request->cost.body_bytes == 0)
        set_body(&self->queue, &queued->call, request->message->payload);
    self->queue.due = 0;
}

/* Returns true if the request may begin now. */
static bool passes(struct api *self, wire_time now, const struct api_request *request)
{
    if (request->message->payload == NULL)
        return false;
    if (request->has_turn)
        return smr_load_has_place(&self->load, &request->cost);
    if (turns_of(self, &request->cost)->count > 0 || turn_at(self, now, &request->cost) > now)
        return false;
    if (is_spaced(self, now, &request->cost))
        self->last_turn = now;
    return true;
}

wire_time api_take_invitation(struct api *self, const struct api_request *request)
{
    struct queued_call *queued = self->queue.invited.count == 0
                                     ? NULL
                                     : (struct queued_call *)api_find_queued(self, request);
    if (queued == NULL || !queued->is_invited)
        return WIRE_NEVER;
    const wire_time queued_at = queued->call.taken_at;
    drop(self, queued);
    return queued_at;
}

bool api_queue(struct api *self, wire_time now, struct api_request *request, struct smr_out *out)
{
    const struct wire_message *m = request->message;
    struct queued_call *queued = NULL;
    if (self->queue.count > 0 && !request->has_turn) {
        if (m->request.kind == WIRE_CALL_OPEN)
            keep_open_behind_writes(self, now, request);
        queued = (struct queued_call *)api_find_queued(self, request);
    }
    if (queued != NULL && !queued->is_invited &&
        queued->call.cost.class_index == request->cost.class_index) {
        replace(self, queued, out);
        fill(self, now, queued, request);
    } else if (passes(self, now, request)) {
        return false;
    } else if (has_room_for_call(self, request)) {
        fill(self, now, add(self, now, request), request);
    } else {
        const struct api_answer dropped = {.reply.status = WIRE_STATUS_BUSY,
                                           .reply.was_dropped = true};
        api_send_reply(self, &m->client, m->request.tag, &dropped, out);
        api_note_activity(self,
                          &(struct smr_ended_call){&m->client, dropped.reply.status,
                                                   .body_bytes = buf_span(m->payload).size},
                          out);
        self->counters.requests_refused++;
    }
    return true;
}

/* --- turns ------------------------------------------------------------------------------------ */

/* Without this rule, a crowd with timeouts would get each call begun just before it gives up. The
 * last call in a queue takes no turn from another one. */
static bool is_too_late(struct api *self, wire_time now, const struct queued_call *queued)
{
    const struct smr_cost *cost = &queued->call.cost;
    return queued->timeout - now < 2 * self->load.classes[cost->class_index].latency &&
           (turns_of(self, cost)->count > 1 || TAILQ_NEXT(&queued->item, link) != NULL);
}

/* The caller's key may have changed meanwhile. */
static void begin(struct api *self, wire_time now, struct queued_call *queued, struct smr_out *out)
{
    const struct call *call = &queued->call;
    struct wire_message m = {.type = WIRE_MESSAGE_REQUEST,
                             .sender = {.group = self->self.group},
                             .client = call->client,
                             .request = call->request,
                             .payload = buf_ref(call->body)};
    const wire_time queued_at = call->taken_at;
    drop(self, queued);
    if (api_admit(self, &m.client))
        api_take_request(self, now, &m, queued_at, out);
    wire_message_clear(&m);
}

static void invite(struct api *self, wire_time now, struct queued_call *queued, struct smr_out *out)
{
    struct call *call = &queued->call;
    queued->is_invited = true;
    queued->expires =
        now + INVITATION_LIFE + INVITED_US_PER_BYTE * (wire_time)call->cost.body_bytes;
    smr_fair_add(&self->queue.invited, api_connection_of(&call->client), &queued->item,
                 call->cost.share);
    smr_load_begin(&self->load, now, &call->cost);
    say_busy(self, call, out);
}

/* Returns false if no call of that class can have its turn now. */
static bool give_turn(struct api *self, wire_time now, struct smr_fair *turns, struct smr_out *out)
{
    if (turns->count == 0)
        return false;
    struct queued_call *queued = queued_of(smr_fair_first(turns));
    const struct smr_cost *cost = &queued->call.cost;
    const wire_time at = turn_at(self, now, cost);
    if (at > now) {
        self->queue.due = wire_time_min(self->queue.due, at);
        return false;
    }
    if (is_too_late(self, now, queued)) {
        refuse(self, queued, WIRE_STATUS_BUSY, out);
        return true;
    }
    if (is_spaced(self, now, cost))
        self->last_turn = wire_time_max(at, now - PACE_SLACK);
    smr_fair_serve(turns);
    if (queued->call.body != NULL)
        begin(self, now, queued, out);
    else
        invite(self, now, queued, out);
    return true;
}

/* Classes share the table of calls and the pace of writes, so they take turns, too. */
static void give_turns(struct api *self, wire_time now, struct smr_out *out)
{
    struct queue *queue = &self->queue;
    for (unsigned idle = 0; idle < SMR_CLASSES;) {
        queue->last_class = (queue->last_class + 1) % SMR_CLASSES;
        idle = give_turn(self, now, &queue->turns[queue->last_class], out) ? 0 : idle + 1;
    }
}

static void sweep(struct api *self, wire_time now, struct smr_out *out)
{
    for (struct queued_call *at = TAILQ_FIRST(&self->queue.calls), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, by_age);
        if (!api_serves(self, at->call.request.kind, at->call.client.hedge != 0) ||
            (self->leaving && !self->leading))
            refuse(self, at, WIRE_STATUS_NOT_LEADER, out);
        else if (now >= at->expires || (!at->is_invited && is_too_late(self, now, at)))
            refuse(self, at, WIRE_STATUS_BUSY, out);
    }
    self->queue.sweep_at = now + SWEEP_EVERY;
}

/* --- overload --------------------------------------------------------------------------------- */

/* The replica is overloaded while calls wait long in a queue that moves. */
static void note_overload(struct api *self, wire_time now)
{
    const struct queued_call *oldest = TAILQ_FIRST(&self->queue.calls);
    const struct smr_event *last = smr_events_last(&self->events);
    while (oldest != NULL &&
           (oldest->is_invited || !makes_progress(self, now, oldest->call.cost.class_index)))
        oldest = TAILQ_NEXT(oldest, by_age);
    if (oldest == NULL || now - oldest->call.taken_at < SWEEP_EVERY)
        return;
    self->queue.wait = now - oldest->call.taken_at;
    self->queue.overloaded_until = now + PROGRESS_WITHIN;
    if (last == NULL || now - last->at >= OVERLOAD_SAID)
        smr_events_add_number(&self->events, now, SMR_EVENT_BUSY, self->queue.count);
}

bool api_waits_for_others(const struct api *self, wire_time now, const struct call *call)
{
    return makes_progress(self, now, call->cost.class_index) &&
           (!call->open || (call->was_queued && now - call->taken_at < PROGRESS_WITHIN));
}

void api_queue_figures(const struct api *self, wire_time now, struct wire_writer *out)
{
    wire_figure_number(out, "api.queued_calls", self->queue.count);
    wire_figure_number(out, "api.queued_bytes", self->queue.bytes);
    if (now < self->queue.overloaded_until)
        wire_figure_number(out, "api.overload_ms", (uint64_t)(self->queue.wait / WIRE_MS));
}

/* --- events ----------------------------------------------------------------------------------- */

void api_advance_queue(struct api *self, wire_time now, struct smr_out *out)
{
    if (self->queue.count == 0)
        return;
    if (now >= self->queue.sweep_at) {
        sweep(self, now, out);
        note_overload(self, now);
    }
    self->queue.due = self->queue.sweep_at;
    give_turns(self, now, out);
}

wire_time api_queue_deadline(const struct api *self)
{
    return self->queue.count == 0 ? WIRE_NEVER : self->queue.due;
}

bool api_keep_queued(struct api *self, wire_time now, struct call *call, uint32_t left_ms)
{
    struct queued_call *queued = (struct queued_call *)call;
    assert(!call->open);
    if (left_ms == 0) {
        self->counters.requests_dropped++;
        drop(self, queued);
        return true;
    }
    if (queued->is_invited)
        return false;
    queued->expires = now + SILENCE;
    queued->timeout = left_ms == WIRE_NO_TIMEOUT ? WIRE_NEVER : now + left_ms * WIRE_MS;
    return true;
}

static void drop_all_of(struct api *self, const struct smr_fair *calls, uint64_t connection)
{
    for (struct smr_fair_item *item = smr_fair_first_of(calls, connection); item != NULL;) {
        struct queued_call *queued = queued_of(item);
        item = TAILQ_NEXT(item, link);
        if (queued->call.request.kind != WIRE_CALL_CLOSE) /* it needs no answer */
            api_keep_queued(self, 0, &queued->call, 0);
    }
}

void api_drop_queued(struct api *self, const struct wire_client *client)
{
    const uint64_t connection = api_connection_of(client);
    for (int i = 0; i < SMR_CLASSES; i++)
        drop_all_of(self, &self->queue.turns[i], connection);
    drop_all_of(self, &self->queue.invited, connection);
}

void api_free_queue(struct api *self)
{
    for (struct queued_call *at = TAILQ_FIRST(&self->queue.calls), *next; at != NULL; at = next) {
        next = TAILQ_NEXT(at, by_age);
        drop(self, at);
    }
    for (int i = 0; i < SMR_CLASSES; i++)
        smr_fair_free(&self->queue.turns[i]);
    smr_fair_free(&self->queue.invited);
}
