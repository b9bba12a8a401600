#include "client/http/watch.h"

#include <stdlib.h>

#include "client/http/stream.h"
#include "wire/base/hash.h"

enum {
    LOOK_MS = 2000,        /* between two looks at a quiet watch */
    LIST_STATUS_MS = 5000, /* a list makes up for earlier writes, so its status waits no longer */
    STATUS_MS_MAX = 30000, /* proxies give up on a reply after a minute */
};

struct watch {
    struct request *request;    /* its owner */
    struct store_ticket ticket; /* of the library's watch */
    bool keys_only;             /* events leave out the values */
    bool is_of_lock;            /* events name the holder in place of the value */
    bool has_events;            /* the library keeps events until madkv_take_event has taken all */
    bool begins_now;            /* it has neither a list nor a place */
    bool tells_outages;         /* by events */
    bool owes_current;          /* the client awaits the end of a list */
    bool is_disconnected;       /* the stream has said so, and not "current" since */
    int64_t look_ms;            /* when to look at the library's watch next */
    uint64_t place_hash;        /* of the last place that the client has got */
};

static const char *const NAMES[] = {
    [MADKV_EVENT_PAIR] = "pair",       [MADKV_EVENT_PUT] = "put",
    [MADKV_EVENT_REMOVED] = "removed", [MADKV_EVENT_EXPIRED] = "expired",
    [MADKV_EVENT_CURRENT] = "current", [MADKV_EVENT_RESET] = "reset",
};

static json_t *describe(const struct watch *self, const struct madkv_event *event)
{
    json_t *data = json_object();
    if (event->kind != MADKV_EVENT_CURRENT && event->kind != MADKV_EVENT_RESET)
        json_set_bytes(data, "key", event->key);
    if (event->continues)
        json_object_set_new(data, "continues", json_true());
    if (event->kind != MADKV_EVENT_PAIR && event->kind != MADKV_EVENT_PUT)
        return data;
    if (!self->keys_only && self->is_of_lock)
        json_set_bytes(data, "holder", madkv_lock_holder(event->value));
    else if (!self->keys_only)
        json_set_bytes(data, "value", event->value);
    json_set_version(data, self->is_of_lock ? "token" : "version", event->version);
    if (event->life_ms != MADKV_EVER)
        json_object_set_new(data, "ttl_ms", json_integer((json_int_t)event->life_ms));
    return data;
}

/* Returns the place for the client; NULL if it has that already, and need not hear it again. */
static const char *take_place(struct watch *self, bool is_needed)
{
    const char *place = madkv_place(self->ticket.kv, self->ticket.number);
    const uint64_t before = self->place_hash;
    if (place != NULL)
        self->place_hash = wire_hash(span_text(place));
    return is_needed || self->place_hash != before ? place : NULL;
}

/* Returns true while the stream has room for more. */
static bool tell(struct watch *self, const struct madkv_event *event)
{
    const bool is_current = event->kind == MADKV_EVENT_CURRENT;
    const bool is_awaited = self->owes_current || self->tells_outages;
    if (self->begins_now && self->request->reply == NULL && !is_current)
        return true; /* its place would lack the partitions that have not answered */
    if (is_current && self->is_disconnected && !self->tells_outages)
        stream_note(self->request, "current", NULL);
    if (is_current) {
        self->owes_current = self->is_disconnected = false;
        stream_open(self->request);
    }
    self->owes_current |= event->kind == MADKV_EVENT_RESET;
    return (is_current && !is_awaited) || stream_add(self->request, NAMES[event->kind],
                                                     take_place(self, true), describe(self, event));
}

static void fill(void *owner)
{
    struct watch *self = owner;
    struct madkv_event event;
    for (bool has_room = true; has_room && self->has_events;) {
        self->has_events = madkv_take_event(self->ticket.kv, self->ticket.number, &event);
        if (self->has_events)
            has_room = tell(self, &event);
    }
    if (stream_has_ended(self->request))
        store_drop(&self->ticket); /* an event found no room, so the library's events go now */
}

static void fail(struct watch *self, enum refusal why, const char *message)
{
    stream_fail(self->request, why, message);
    store_drop(&self->ticket);
}

static void hear(void *owner, const struct madkv_result *result)
{
    struct watch *self = owner;
    struct madkv *kv = self->ticket.kv;
    if (result->outcome != MADKV_OK) {
        fail(self, refusal_of(kv, result->outcome), madkv_problem(kv));
        return;
    }
    madkv_defer_events(kv);
    self->has_events = true;
    if (self->request->reply == NULL)
        fill(self);
    if (self->has_events)
        stream_open(self->request); /* the list is longer than a batch */
    request_wake(self->request);
}

static void look(struct watch *self)
{
    struct madkv *kv = self->ticket.kv;
    if (self->is_disconnected || !madkv_watch_is_stalled(kv, self->ticket.number)) {
        const char *place = take_place(self, false);
        if (place != NULL)
            stream_note(self->request, "", place);
        return;
    }
    self->is_disconnected = true;
    store_survive(madkv_sync(kv, self->ticket.number));
    if (self->tells_outages)
        stream_add(self->request, "disconnected", take_place(self, true), json_object());
    else
        stream_note(self->request, "disconnected", NULL);
}

static void tick(void *owner, int64_t now_ms)
{
    struct watch *self = owner;
    struct request *request = self->request;
    if (self->ticket.handle == NULL || now_ms < self->look_ms)
        return;
    self->look_ms = now_ms + LOOK_MS;
    const int64_t waited_ms = now_ms - request->began_ms;
    if (request->reply != NULL && request->is_asleep)
        look(self);
    else if (request->reply == NULL && !self->begins_now && waited_ms >= LIST_STATUS_MS)
        stream_open(request);
    else if (request->reply == NULL && waited_ms >= STATUS_MS_MAX)
        fail(self, REFUSAL_UNAVAILABLE, "the watch could not begin within 30 s");
}

static void leave(void *owner, bool has_closed)
{
    (void)has_closed;
    fail(owner, REFUSAL_UNAVAILABLE, "the connection was closed");
}

static void stop(void *owner)
{
    fail(owner, REFUSAL_UNAVAILABLE, "madkv-http is ending");
}

static void end(void *owner)
{
    struct watch *self = owner;
    store_drop(&self->ticket);
    free(self);
}

static const struct request_hooks HOOKS = {.leave = leave, .stop = stop, .tick = tick, .end = end};

/* Returns false if it has refused the request. */
static bool read_watching(struct request *request, struct madkv_watching *what)
{
    const struct span *given = request->parameters;
    const struct span lock = given[PARAMETER_LOCK], prefix = given[PARAMETER_PREFIX];
    const struct span key = lock.data != NULL ? lock : given[PARAMETER_KEY];
    const char *place = request_header(request, "Last-Event-ID");
    const int count =
        (lock.data != NULL) + (prefix.data != NULL) + (given[PARAMETER_KEY].data != NULL);
    if (place == NULL || place[0] == '\0')
        place = (const char *)given[PARAMETER_PLACE].data;
    *what = (struct madkv_watching){.key = key.data,
                                    .key_size = key.size,
                                    .prefix = prefix.data,
                                    .prefix_size = prefix.size,
                                    .place = place == NULL || place[0] == '\0' ? NULL : place};
    if (count > 1)
        return request_refuse(request, REFUSAL_INVALID,
                              "given %d of key, prefix and lock, expected one", count);
    return request_switch(request, PARAMETER_KEYS_ONLY, &what->keys_only) &&
           request_switch(request, PARAMETER_FROM_NOW, &what->from_now);
}

void watch_begin(struct request *request)
{
    struct madkv_watching what;
    bool tells_outages = false;
    if (!read_watching(request, &what) ||
        !request_switch(request, PARAMETER_OUTAGES, &tells_outages))
        return;
    struct watch *self = wire_alloc(sizeof *self);
    struct store_ticket *ticket = &self->ticket;
    *self = (struct watch){.request = request,
                           .ticket = {.kind = STORE_WATCH, .hear = hear, .owner = self},
                           .keys_only = what.keys_only,
                           .is_of_lock = request->parameters[PARAMETER_LOCK].data != NULL,
                           .begins_now = what.from_now && what.place == NULL,
                           .tells_outages = tells_outages,
                           .owes_current = true};
    request->hooks = &HOOKS;
    request->owner = self;
    if (request_choose(request, ticket) &&
        request_expect(request, ticket, madkv_watch(ticket->kv, &what, &ticket->number)))
        stream_new(request, fill);
}
