#include "client/http/store.h"

#include <assert.h>
#include <search.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "client/http/loop.h"
#include "wire/base/buf.h"
#include "wire/base/error.h"
#include "wire/cli/say.h"

enum { QUEUE_BYTES_MIN = 64 << 20 }; /* so that one partition takes several large transactions */

static const size_t ROOM[STORE_KINDS] = {
    [STORE_CALL] = SIZE_MAX, [STORE_WATCH] = MADKV_WATCHES_MAX, [STORE_LEASE] = MADKV_LEASES_MAX};

struct store_handle {
    struct madkv *kv;           /* owned */
    struct loop_source source;  /* of its descriptor */
    void *tickets;              /* those in use, as a tree of tsearch */
    size_t counts[STORE_KINDS]; /* how many of each kind */
    struct store_handle *next;  /* NULL: it is the last */
};

struct store {
    int loop;                   /* watches the handles' descriptors */
    struct store_handle *calls; /* the first handle; the others are for watches and leases */
};

enum madkv_outcome store_survive(enum madkv_outcome outcome)
{
    if (outcome == MADKV_HUNG_UP)
        wire_say_die(WIRE_EXIT_FAILED, "out of memory");
    return outcome;
}

/* A lease may have the number of a call or a watch. */
static int compare(const void *first, const void *second)
{
    const struct store_ticket *a = first, *b = second;
    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    return (a->kind == STORE_LEASE) - (b->kind == STORE_LEASE);
}

static void forget(struct store_ticket *ticket)
{
    tdelete(ticket, &ticket->handle->tickets, compare);
    ticket->handle->counts[ticket->kind]--;
    ticket->handle = NULL;
}

static void deliver(void *owner)
{
    struct store_handle *handle = owner;
    struct madkv_result result;
    while (store_survive(madkv_wait(handle->kv, 0, &result)) == MADKV_OK) {
        const struct store_ticket sought = {
            .kind = result.op == MADKV_LEASE ? STORE_LEASE : STORE_CALL, .number = result.call};
        struct store_ticket **found = tfind(&sought, &handle->tickets, compare);
        assert(found != NULL);
        struct store_ticket *ticket = *found;
        if (ticket->kind == STORE_CALL)
            forget(ticket);
        ticket->hear(ticket->owner, &result);
    }
}

/* Takes over `kv`. Returns NULL if the process has no descriptor left. */
static struct store_handle *handle_new(const struct store *self, struct madkv *kv)
{
    struct store_handle *handle = wire_alloc(sizeof *handle);
    *handle = (struct store_handle){.kv = kv, .source = {deliver, handle}};
    const int descriptor = madkv_descriptor(kv);
    if (descriptor >= 0 && loop_add(self->loop, descriptor, EPOLLIN, &handle->source))
        return handle;
    madkv_close(&kv);
    free(handle);
    return NULL;
}

struct store *store_new(struct madkv *kv, int loop, size_t queue_bytes)
{
    struct store *self = wire_alloc(sizeof *self);
    madkv_set_queue(kv, queue_bytes < QUEUE_BYTES_MIN ? QUEUE_BYTES_MIN : queue_bytes);
    madkv_set_ordered(kv, false);        /* a connection makes one call at a time */
    madkv_set_manual_renewal(kv, false); /* a manual one changes the version, which is the token */
    self->loop = loop;
    self->calls = handle_new(self, kv);
    if (self->calls == NULL)
        wire_say_die(WIRE_EXIT_FAILED, "out of descriptors");
    return self;
}

void store_free(struct store **store)
{
    for (struct store_handle *handle = (*store)->calls, *next; handle != NULL; handle = next) {
        next = handle->next;
        madkv_close(&handle->kv);
        while (handle->tickets != NULL)
            forget(*(struct store_ticket **)handle->tickets);
        free(handle);
    }
    free(*store);
    *store = NULL;
}

bool store_choose(struct store *self, struct store_ticket *ticket, int64_t timeout_ms)
{
    struct store_handle **link = ticket->kind == STORE_CALL ? &self->calls : &self->calls->next;
    struct madkv *clone;
    assert(self->calls != NULL);
    while (*link != NULL && (*link)->counts[ticket->kind] == ROOM[ticket->kind])
        link = &(*link)->next;
    if (*link == NULL && madkv_clone(self->calls->kv, NULL, &clone) == MADKV_OK)
        *link = handle_new(self, clone);
    if (*link == NULL)
        return false;
    ticket->kv = (*link)->kv;
    madkv_set_timeout(ticket->kv, timeout_ms);
    return true;
}

void store_expect(struct store *self, struct store_ticket *ticket)
{
    struct store_handle *handle = self->calls;
    while (handle->kv != ticket->kv)
        handle = handle->next;
    wire_or_die(tsearch(ticket, &handle->tickets, compare), sizeof *ticket);
    handle->counts[ticket->kind]++;
    ticket->handle = handle;
}

struct madkv_lease_status store_lease_status(const struct store_ticket *ticket)
{
    struct madkv_lease_status status;
    if (!madkv_lease_status(ticket->kv, ticket->number, &status))
        store_survive(MADKV_HUNG_UP); /* the lease exists, so memory has run out */
    return status;
}

void store_drop(struct store_ticket *ticket)
{
    assert(ticket->kind != STORE_CALL);
    if (ticket->handle == NULL)
        return;
    if (ticket->kind == STORE_WATCH)
        madkv_unwatch(ticket->kv, ticket->number);
    else
        madkv_lease_forget(ticket->kv, ticket->number);
    forget(ticket);
}
