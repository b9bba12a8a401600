#include "client/http/watch.h"

#include <stdlib.h>

#include "client/http/stream.h"

struct watch {
    struct request *request;    /* its owner */
    struct store_ticket ticket; /* of the library's watch */
    bool keys_only;             /* events leave out the values */
    bool is_of_lock;            /* events name the holder in place of the value */
    bool has_events;            /* the library keeps events until madkv_take_event has taken all */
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

static void fill(void *owner)
{
    struct watch *self = owner;
    struct madkv *kv = self->ticket.kv;
    struct madkv_event event;
    for (bool has_room = true; has_room && self->has_events;) {
        self->has_events = madkv_take_event(kv, self->ticket.number, &event);
        if (self->has_events) {
            json_t *data = describe(self, &event);
            has_room = stream_add(self->request, NAMES[event.kind],
                                  madkv_place(kv, self->ticket.number), data);
        }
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
    request_wake(self->request);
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

static const struct request_hooks HOOKS = {.leave = leave, .stop = stop, .end = end};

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
    if (!read_watching(request, &what))
        return;
    struct watch *self = wire_alloc(sizeof *self);
    struct store_ticket *ticket = &self->ticket;
    *self = (struct watch){.request = request,
                           .ticket = {.kind = STORE_WATCH, .hear = hear, .owner = self},
                           .keys_only = what.keys_only,
                           .is_of_lock = request->parameters[PARAMETER_LOCK].data != NULL};
    request->hooks = &HOOKS;
    request->owner = self;
    if (request_choose(request, ticket) &&
        request_expect(request, ticket, madkv_watch(ticket->kv, &what, &ticket->number)))
        stream_begin(request, fill);
}
