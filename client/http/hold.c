#include "client/http/hold.h"

#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>

#include "client/http/loop.h"
#include "client/http/stream.h"
#include "wire/base/hash.h"

enum { SILENCE_MS_MIN = 2000 }; /* a connection gets this long, however short the TTL */

struct hold {
    struct request *request;    /* NULL: it has ended */
    struct front *front;        /* that of the request */
    size_t charged;             /* its share of front->buffered, for the value in the library */
    struct store_ticket ticket; /* of the library's lease; out of use once that has ended */
    int64_t promised_ms;        /* the client may rely on the key until then; 0: it may not */
    bool has_news;              /* the stream has to tell of a renewal */
    bool is_lost;               /* the stream has said "lost" */
    LIST_ENTRY(hold) link;      /* in front->holds */

    struct madkv_leasing what; /* that it begins; it points into the request and `value` */
    struct wire_writer value;  /* the request's body, until the library has it */
    bool must_be_absent;       /* the lease does not overwrite its key */
    uint64_t key_hash;         /* of its key */
    bool is_releasing;         /* it is in front->releases */
    LIST_ENTRY(hold) release;  /* meanwhile */
    struct hold *ahead;        /* it begins after that one's release; NULL: it waits for none */
    struct hold *behind;       /* the other way round */
};

static void start(struct hold *self);

/* The library's news of the release drop the ticket. Until then the program waits before it ends.
 */
static void release(struct hold *self)
{
    self->promised_ms = 0;
    if (self->ahead != NULL)
        self->ahead = self->ahead->behind = NULL;
    if (self->ticket.handle == NULL || self->is_releasing)
        return;
    madkv_lease_release(self->ticket.kv, self->ticket.number);
    self->is_releasing = true;
    LIST_INSERT_HEAD(&self->front->releases, self, release);
}

static void drop_ticket(struct hold *self)
{
    struct hold *next = self->behind;
    store_drop(&self->ticket);
    if (self->is_releasing)
        LIST_REMOVE(self, release);
    if (next != NULL) {
        self->behind = next->ahead = NULL;
        start(next);
    }
}

static void free_if_done(struct hold *self)
{
    if (self->request != NULL || self->ticket.handle != NULL)
        return;
    self->front->buffered -= self->charged;
    LIST_REMOVE(self, link);
    wire_writer_free(&self->value);
    free(self);
}

static void say_lost(struct hold *self, const char *message)
{
    if (!self->is_lost)
        stream_add(self->request, "lost", NULL, json_pack("{ss}", "message", message));
    self->is_lost = true;
}

/* Asks the library only now, so that a slow reader gets no queue of old promises. */
static void fill(void *owner)
{
    struct hold *self = owner;
    if (!self->has_news || self->is_lost)
        return;
    self->has_news = false;
    const int64_t before_ms = loop_now_ms();
    const struct madkv_lease_status status = store_lease_status(&self->ticket);
    if (status.state != MADKV_LEASE_HELD)
        return;
    json_t *data = json_object();
    json_set_version(data, "token", status.token);
    json_object_set_new(data, "valid_ms", json_integer(status.valid_ms));
    /* The client sent the request before began_ms, so its own sum is never too late. */
    json_object_set_new(data, "deadline_ms",
                        json_integer(before_ms - self->request->began_ms - 1 + status.valid_ms));
    self->promised_ms = loop_now_ms() + 1 + status.valid_ms;
    stream_add(self->request, "held", NULL, data);
}

/* Tells the client how its lease has ended. */
static void report_end(struct hold *self, const struct madkv_lease_status *status)
{
    struct madkv *kv = self->ticket.kv;
    if (status->state == MADKV_LEASE_FAILED && !self->what.is_lock && status->token != 0) {
        stream_fail(self->request, REFUSAL_UNKNOWN, "the key was written, but not renewed");
    } else if (status->state == MADKV_LEASE_FAILED) {
        const bool exists = status->outcome == MADKV_LATE && !self->what.is_lock;
        stream_fail(self->request, exists ? REFUSAL_CONDITION : refusal_of(kv, status->outcome),
                    madkv_problem(kv));
    } else if (status->state == MADKV_LEASE_LOST && self->request->stream == NULL) {
        request_refuse(self->request, REFUSAL_UNKNOWN, "the key was written, and lost at once");
    } else if (status->state == MADKV_LEASE_LOST) {
        say_lost(self, "the key was changed, or was not renewed in time");
        stream_end(self->request);
    }
}

static void hear(void *owner, const struct madkv_result *result)
{
    struct hold *self = owner;
    const struct madkv_lease_status status = store_lease_status(&self->ticket);
    (void)result;
    if (status.state == MADKV_LEASE_WAITING || status.state == MADKV_LEASE_ENDING)
        return;
    if (status.state != MADKV_LEASE_HELD) {
        if (self->request != NULL)
            report_end(self, &status);
        drop_ticket(self);
        free_if_done(self);
    } else if (self->request != NULL) {
        self->has_news = true;
        if (self->request->reply == NULL) {
            stream_new(self->request, fill);
            stream_open(self->request);
        }
        request_wake(self->request);
    }
}

/* A key that is still being written may appear for a moment, so a lease's outcome is unknown. */
static void give_up(struct hold *self, const char *message)
{
    stream_fail(self->request, self->what.is_lock ? REFUSAL_UNAVAILABLE : REFUSAL_UNKNOWN, message);
}

/* nginx speaks HTTP/1.0 to its backends, and other proxies add a header. */
static bool is_from_proxy(const struct request *request)
{
    static const char *const MARKS[] = {"Forwarded", "Via", "X-Forwarded-For", "X-Real-IP"};
    for (size_t i = 0; i < sizeof MARKS / sizeof MARKS[0]; i++)
        if (request_header(request, MARKS[i]) != NULL)
            return true;
    return request->is_http_1_0;
}

static void leave(void *owner, bool has_closed)
{
    struct hold *self = owner;
    give_up(self, "the connection was closed");
    if ((has_closed && !is_from_proxy(self->request)) || self->promised_ms == 0)
        release(self);
}

/* A holder's stream stays open, so that the client can stop its work and then release the key. */
static void stop(void *owner)
{
    struct hold *self = owner;
    if (self->promised_ms != 0) {
        say_lost(self, "madkv-http is ending");
        return;
    }
    give_up(self, "madkv-http is ending");
    release(self);
}

static void end(void *owner)
{
    struct hold *self = owner;
    self->request = NULL;
    if (self->promised_ms == 0)
        release(self);
    free_if_done(self);
}

static const struct request_hooks HOOKS = {.leave = leave, .stop = stop, .end = end};

/* A machine that dies closes no connection. The kernel then ends this one, once an event has gone
 * unacknowledged for a TTL. */
static void limit_silence(const struct request *request, int64_t ttl_ms)
{
    const int limit_ms = ttl_ms < SILENCE_MS_MIN ? SILENCE_MS_MIN
                         : ttl_ms > INT_MAX      ? INT_MAX
                                                 : (int)ttl_ms;
    setsockopt(request->descriptor, IPPROTO_TCP, TCP_USER_TIMEOUT, &limit_ms, sizeof limit_ms);
}

static void start(struct hold *self)
{
    struct store_ticket *ticket = &self->ticket;
    enum madkv_outcome outcome = MADKV_FULL;
    const bool has_handle = store_choose(self->front->store, ticket, self->request->timeout_ms);
    if (has_handle)
        outcome = (self->must_be_absent ? madkv_lease_create : madkv_lease_start)(
            ticket->kv, &self->what, &ticket->number);
    wire_writer_free(&self->value);
    if (outcome == MADKV_OK)
        store_expect(self->front->store, ticket);
    else
        stream_fail(self->request, refusal_of(ticket->kv, outcome),
                    has_handle ? madkv_problem(ticket->kv) : "madkv-http is out of descriptors");
}

/* Completes `what` from the request, and begins it. Returns false if it has refused. */
static bool begin(struct request *request, struct madkv_leasing what, bool must_be_absent)
{
    if (!request_leasing(request, &what))
        return false;
    struct hold *self = wire_alloc(sizeof *self), *other = LIST_FIRST(&request->front->releases);
    *self = (struct hold){.request = request,
                          .front = request->front,
                          .charged = request->charged,
                          .ticket = {.kind = STORE_LEASE, .hear = hear, .owner = self},
                          .what = what,
                          .value = request->body,
                          .must_be_absent = must_be_absent,
                          .key_hash = wire_hash(request->key)};
    LIST_INSERT_HEAD(&request->front->holds, self, link);
    request->body = (struct wire_writer){0};
    request->charged = 0;
    request->hooks = &HOOKS;
    request->owner = self;
    limit_silence(request, (int64_t)what.ttl_ms);
    while (other != NULL && (other->key_hash != self->key_hash || other->behind != NULL))
        other = LIST_NEXT(other, release);
    self->ahead = other;
    if (other != NULL)
        other->behind = self;
    else
        start(self);
    return request->reply == NULL;
}

/* With wait_ms the status says whether the client has the lock. Without it the stream begins at
 * once, because clients and proxies do not wait for a status for ever. */
void hold_lock(struct request *request)
{
    struct madkv_leasing what = {.is_lock = true,
                                 .has_limit = request->parameters[PARAMETER_WAIT_MS].data != NULL};
    if (request_number(request, PARAMETER_WAIT_MS, 0, TTL_MS_MAX, &what.wait_ms) &&
        begin(request, what, false) && !what.has_limit) {
        stream_new(request, fill);
        stream_open(request);
        stream_add(request, "waiting", NULL, json_object());
    }
}

void hold_lease(struct request *request)
{
    bool must_be_absent;
    if (request_absence(request, &must_be_absent))
        begin(request, (struct madkv_leasing){0}, must_be_absent);
}

size_t holds_count(const struct front *front)
{
    size_t count = 0;
    for (struct hold *one = LIST_FIRST(&front->holds); one != NULL; one = LIST_NEXT(one, link))
        count += one->promised_ms != 0 && one->ticket.handle != NULL;
    return count;
}

void holds_expire(struct front *front, int64_t now_ms)
{
    for (struct hold *one = LIST_FIRST(&front->holds); one != NULL; one = LIST_NEXT(one, link))
        if (one->request == NULL && one->promised_ms != 0 && one->promised_ms < now_ms)
            release(one);
}

void holds_free(struct front *front)
{
    for (struct hold *one = LIST_FIRST(&front->holds), *next; one != NULL; one = next) {
        next = LIST_NEXT(one, link);
        free(one);
    }
    LIST_INIT(&front->holds);
}
