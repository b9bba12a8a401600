#include "client/http/call.h"

#include <stdlib.h>

static void leave(void *owner, bool has_closed)
{
    struct call *self = owner;
    (void)has_closed;
    self->is_cancelled = true;
    if (self->ticket.handle != NULL)
        store_survive(madkv_cancel(self->ticket.kv, self->ticket.number));
}

static const struct request_hooks HOOKS = {.leave = leave, .end = free};

static void hear(void *owner, const struct madkv_result *result)
{
    struct call *self = owner;
    if (result->outcome == MADKV_OK) {
        self->answer(self, result);
        return;
    }
    enum refusal why = refusal_of(self->ticket.kv, result->outcome);
    if (why == REFUSAL_BY_STORE && self->is_cancelled)
        why = REFUSAL_UNAVAILABLE;
    request_refuse(self->request, why, "%s%s", madkv_problem(self->ticket.kv),
                   why == REFUSAL_BY_STORE && self->advice != NULL ? self->advice : "");
}

void *call_new(struct request *request, size_t size,
               void (*answer)(struct call *self, const struct madkv_result *result))
{
    struct call *self = wire_or_die(calloc(1, size), size);
    *self = (struct call){.request = request,
                          .ticket = {.kind = STORE_CALL, .hear = hear, .owner = self},
                          .answer = answer};
    request->hooks = &HOOKS;
    request->owner = self;
    request_choose(request, &self->ticket); /* the handle for calls is always there */
    return self;
}

/* A check, unlike MADKV_ITEM, makes an old partition begin to use versions. Until then an ETag
 * would not change with the value. */
void call_read(struct call *self, struct span key)
{
    const struct madkv_effect get = {.kind = MADKV_DO_GET, .key = key.data, .key_size = key.size};
    struct store_ticket *ticket = &self->ticket;
    request_choose(self->request, ticket); /* other calls have set their time-outs since */
    if (request_expect(self->request, ticket,
                       madkv_start_check(ticket->kv, NULL, 0, &get, 1, &ticket->number)) &&
        self->is_cancelled)
        leave(self, false);
}
