#include "client/http/turn.h"

#include <stdlib.h>

#include "client/http/call.h"
#include "client/http/loop.h"
#include "client/http/metrics.h"

enum {
    WAIT_MS_MAX = 30000, /* proxies give up on a reply after a minute */
    DRIFT = 1000,        /* two clocks differ by at most one part in so many */
};

/* The client sent the request before began_ms, so its own sum is never too late. */
static void reply_held(struct request *request, uint64_t token, int64_t from_ms, int64_t valid_ms)
{
    const int64_t waited_ms = from_ms - request->began_ms;
    json_t *reply = json_pack("{ss}", "outcome", "applied");
    metrics_note_held(request, from_ms + valid_ms);
    json_set_version(reply, "token", token);
    json_object_set_new(reply, "deadline_ms",
                        json_integer(waited_ms - waited_ms / DRIFT - 1 + valid_ms));
    request_reply_json(request, MHD_HTTP_OK, reply, true);
}

static void reply_released(struct request *request, bool was_held)
{
    if (was_held)
        metrics_note_held(request, 0);
    request_reply_json(request, MHD_HTTP_OK,
                       json_pack("{sssb}", "outcome", "applied", "found", was_held), true);
}

/* --- by an id --------------------------------------------------------------------------------- */

struct step {
    struct request *request;    /* its owner */
    struct store_ticket ticket; /* of the library's lease */
    size_t charged;             /* its share of front->buffered, for the value in the library */
    bool is_lock;               /* else a lease */
};

static void hear(void *owner, const struct madkv_result *result)
{
    struct step *self = owner;
    struct request *request = self->request;
    const int64_t before_ms = loop_now_ms();
    const struct madkv_lease_status status = store_lease_status(&self->ticket);
    (void)result;
    if (status.state == MADKV_LEASE_WAITING || status.state == MADKV_LEASE_ENDING)
        return;
    if (status.state == MADKV_LEASE_HELD)
        reply_held(request, status.token, before_ms, status.valid_ms);
    else if (status.state == MADKV_LEASE_RELEASED)
        reply_released(request, status.was_held);
    else if (status.state == MADKV_LEASE_LOST)
        request_refuse(request, REFUSAL_LOST, "the turn of this id is over; begin with a new id");
    else if (status.token != 0)
        request_refuse(request, REFUSAL_UNKNOWN, "the key was written, but not renewed");
    else
        request_refuse(request,
                       status.outcome == MADKV_LATE && !self->is_lock
                           ? REFUSAL_CONDITION
                           : refusal_of(self->ticket.kv, status.outcome),
                       "%s", madkv_problem(self->ticket.kv));
    store_drop(&self->ticket);
}

/* A write may be under way, so the outcome is unknown. */
static void give_up(struct step *self, const char *message)
{
    request_refuse(self->request, REFUSAL_UNKNOWN, "%s", message);
    store_drop(&self->ticket);
}

static void leave(void *owner, bool has_closed)
{
    (void)has_closed;
    give_up(owner, "the connection was closed");
}

static void stop(void *owner)
{
    struct step *self = owner;
    if (self->request->parameters[PARAMETER_WAIT_MS].data != NULL)
        give_up(self, "madkv-http is ending");
}

static void end(void *owner)
{
    struct step *self = owner;
    store_drop(&self->ticket);
    self->request->front->buffered -= self->charged;
    free(self);
}

static const struct request_hooks HOOKS = {.leave = leave, .stop = stop, .end = end};

static void begin(struct request *request, bool is_lock, enum madkv_turn_step step)
{
    const struct span id = request->parameters[PARAMETER_ID];
    const struct madkv_turn turn = {.id = id.data, .id_size = id.size, .step = step};
    struct madkv_leasing what = {.is_lock = is_lock, .has_limit = true};
    if (!request_leasing(request, &what) ||
        !request_number(request, PARAMETER_WAIT_MS, 0, WAIT_MS_MAX, &what.wait_ms))
        return;
    if (id.size < 16 || id.size > 255) {
        request_refuse(request, REFUSAL_INVALID,
                       "id: given %zu bytes, expected 16 to 255, such as a new UUID", id.size);
        return;
    }
    struct step *self = wire_alloc(sizeof *self);
    struct store_ticket *ticket = &self->ticket;
    *self = (struct step){.request = request,
                          .ticket = {.kind = STORE_LEASE, .hear = hear, .owner = self},
                          .charged = request->charged,
                          .is_lock = is_lock};
    request->charged = 0;
    request->hooks = &HOOKS;
    request->owner = self;
    if (request_choose(request, ticket))
        request_expect(request, ticket,
                       madkv_lease_start_turn(ticket->kv, &what, &turn, &ticket->number));
}

/* --- by a token ------------------------------------------------------------------------------- */

struct renewal {
    struct call call; /* of madkv_start_renewal */
    int64_t ttl_ms;   /* that it gives the key */
};

static void answer_renewal(struct call *call, const struct madkv_result *result)
{
    const int64_t ttl_ms = ((struct renewal *)call)->ttl_ms;
    struct madkv_item item;
    if (result->checked.end == MADKV_HELD && madkv_next_item(call->ticket.kv, &item))
        reply_held(call->request, item.version, call->request->began_ms, ttl_ms - ttl_ms / 10);
    else
        request_refuse(call->request, REFUSAL_LOST,
                       "the key is not held with this token; begin with a new id");
}

/* The TTL has no default here: a shorter one would cut a deadline that the client relies on. */
static void renew(struct request *request, uint64_t token)
{
    struct madkv_leasing what = {0};
    const char *odd = request->parameters[PARAMETER_TTL_MS].data == NULL    ? "no ttl_ms"
                      : request->parameters[PARAMETER_WAIT_MS].data != NULL ? "wait_ms"
                      : request_header(request, "If-None-Match") != NULL    ? "If-None-Match"
                      : request->body.size > 0                              ? "a body"
                                                                            : NULL;
    if (odd != NULL) {
        request_refuse(request, REFUSAL_INVALID,
                       "given %s in a renewal, expected only the token and the turn's ttl_ms", odd);
    } else if (request_leasing(request, &what)) {
        struct renewal *self = call_new(request, sizeof *self, answer_renewal);
        struct store_ticket *ticket = &self->call.ticket;
        self->ttl_ms = (int64_t)what.ttl_ms;
        request_expect(request, ticket,
                       madkv_start_renewal(ticket->kv, what.key, what.key_size, token, what.ttl_ms,
                                           &ticket->number));
    }
}

static void answer_release(struct call *call, const struct madkv_result *result)
{
    reply_released(call->request, result->checked.end == MADKV_HELD);
}

static void release(struct request *request, uint64_t token)
{
    const struct span key = request->key;
    const struct madkv_guard own = {
        .kind = MADKV_HAS_VERSION, .key = key.data, .key_size = key.size, .version = token};
    const struct madkv_effect removal = {
        .kind = MADKV_DO_DELETE, .key = key.data, .key_size = key.size};
    struct call *call = call_new(request, sizeof *call, answer_release);
    request_expect(request, &call->ticket,
                   madkv_start_check(call->ticket.kv, &own, 1, &removal, 1, &call->ticket.number));
}

/* --- the routes ------------------------------------------------------------------------------- */

static void serve(struct request *request, bool is_lock, enum madkv_turn_step step)
{
    const bool has_id = request->parameters[PARAMETER_ID].data != NULL;
    uint64_t token;
    if (has_id == (request->parameters[PARAMETER_TOKEN].data != NULL))
        request_refuse(request, REFUSAL_INVALID, "given %s of id and token, expected one",
                       has_id ? "both" : "neither");
    else if (has_id)
        begin(request, is_lock, step);
    else if (request_token(request, &token))
        (step == MADKV_TURN_END ? release : renew)(request, token);
}

void turn_put_lock(struct request *request)
{
    serve(request, true, MADKV_TURN_TAKE);
}

void turn_put_lease(struct request *request)
{
    bool must_be_absent;
    if (request_absence(request, &must_be_absent))
        serve(request, false, must_be_absent ? MADKV_TURN_CREATE : MADKV_TURN_TAKE);
}

void turn_delete_lock(struct request *request)
{
    serve(request, true, MADKV_TURN_END);
}

void turn_delete_lease(struct request *request)
{
    serve(request, false, MADKV_TURN_END);
}
