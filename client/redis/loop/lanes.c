#include "client/redis/loop/lanes.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/epoll.h>

enum {
    LANES = 16,                               /* windows of writes under way, over all partitions */
    LANES_MIN = 4,                            /* that may open, however many partitions there are */
    CALLS_MAX = LANES_MIN * CLIENT_CALLS_MAX, /* under way in all lanes */
};

struct lane {
    struct client_net *net; /* a client of the store */
    size_t calls;           /* under way */
    size_t writes;          /* of them */
    bool is_due;            /* it may have something to do */
    bool is_unarmed;        /* its clock is not set */
};

struct lanes {
    struct lane all[LANES];     /* all but the first connect only for a call */
    uint32_t open;              /* the first so many take calls */
    size_t calls;               /* under way in all of them */
    struct client_cache *cache; /* their cluster and its topology */
};

struct lanes *lanes_new(const struct client_net_config *config, int set)
{
    struct lanes *self = wire_calloc(1, sizeof *self);
    struct client_net_config own = *config;
    self->open = 1;
    self->cache = own.cache = client_cache_new();
    for (int i = 0; i < LANES; i++) {
        struct lane *lane = &self->all[i];
        struct epoll_event event = {.events = EPOLLIN, .data.ptr = lane};
        own.core.is_eager = i == 0;
        lane->net = client_net_new(&own);
        own.notice = NULL; /* one of them tells enough: the first has calls whenever any has */
        lane->is_unarmed = true;
        int failed = epoll_ctl(set, EPOLL_CTL_ADD, client_net_descriptor(lane->net), &event);
        assert(failed == 0);
    }
    return self;
}

void lanes_free(struct lanes **self)
{
    for (int i = 0; i < LANES; i++)
        client_net_destroy(&(*self)->all[i].net);
    client_cache_unref(&(*self)->cache);
    free(*self);
    *self = NULL;
}

bool lanes_wake(struct lanes *self, const void *who)
{
    for (int i = 0; i < LANES; i++)
        if (who == &self->all[i])
            return self->all[i].is_due = true;
    return false;
}

static_assert(CLIENT_CALLS_MAX <= WIRE_CLIENT_WATCHES_MAX, "each call may be a watch");

/* One place stays free for the watch of all keys. */
static bool is_full(const struct lane *lane)
{
    return lane->calls + 1 >= CLIENT_CALLS_MAX;
}

bool lanes_have_room(const struct lanes *self)
{
    for (uint32_t i = 0; i < self->open && self->calls < CALLS_MAX; i++)
        if (!is_full(&self->all[i]))
            return true;
    return false;
}

/* The first with room in its window; else the one with fewest writes that is not full. */
static struct lane *choose(struct lanes *self, bool writes)
{
    struct lane *found = NULL;
    for (uint32_t i = 0; i < self->open; i++) {
        struct lane *lane = &self->all[i];
        if (is_full(lane))
            continue;
        if (!writes || lane->writes < WIRE_SESSION_WINDOW)
            return lane;
        if (found == NULL || lane->writes < found->writes)
            found = lane;
    }
    return found;
}

static uint64_t begin_history(struct lane *lane, const struct client_call *call)
{
    const struct client_watching key = {
        .topic.key = call->key,
        .keys_only = true,
        .from_now = true,
        .place = call->value.size == 0 ? NULL : (const char *)call->value.data,
        .timeout = call->timeout,
        .context = call->context};
    return client_net_watch(lane->net, &key);
}

/* Makes the end of a WATCH call out of a DONE of its watch. Returns false if it has not ended. An
 * expiry does not count: the key may have been past its TTL at the given place already. */
static bool end_history(struct lane *lane, struct client_done *done)
{
    struct client_core *core = client_net_watches(lane->net);
    struct client_event event;
    struct wire_writer place = {0};
    bool is_current = false;
    if (!client_core_has_watch(core, done->call)) {
        buf_unref(&done->result);
        return false;
    }
    done->found = false;
    while (done->outcome == CLIENT_OK && client_core_next_event(core, done->call, &event)) {
        is_current |= event.kind == CLIENT_EVENT_CURRENT;
        done->found |= event.kind != CLIENT_EVENT_CURRENT && event.kind != CLIENT_EVENT_EXPIRED;
    }
    if (done->outcome == CLIENT_OK && !is_current && !done->found) {
        client_net_resume(lane->net, done->call);
        return false;
    }
    client_core_place(core, done->call, &place);
    client_core_unwatch(core, done->call);
    if (done->outcome == CLIENT_OK) /* else the result explains the failure */
        done->result = wire_writer_take(&place);
    done->value = buf_span(done->result);
    wire_writer_free(&place);
    return true;
}

static void count_call(struct lanes *self, struct lane *lane, bool writes)
{
    self->calls++;
    lane->calls++;
    lane->writes += writes;
    lane->is_due = true;
}

uint64_t lanes_submit(struct lanes *self, const struct client_call *call)
{
    bool writes = !wire_kv_is_read(call->op);
    struct lane *lane = choose(self, writes);
    assert(lane != NULL);
    uint64_t id = call->op == WIRE_KV_WATCH ? begin_history(lane, call)
                                            : client_net_submit(lane->net, client_clock(), call);
    assert(id != 0);
    count_call(self, lane, writes);
    return call->op == WIRE_KV_WATCH ? 0 : id * LANES + (uint64_t)(lane - self->all);
}

void lanes_cancel(struct lanes *self, uint64_t call)
{
    if (call == 0)
        return;
    client_net_cancel(self->all[call % LANES].net, call / LANES);
    self->all[call % LANES].is_due = true;
}

bool lanes_may_apply(struct lanes *self, uint64_t call)
{
    return client_core_may_apply(client_net_watches(self->all[call % LANES].net), call / LANES);
}

void lanes_settle(struct lanes *self, uint64_t call, const struct client_done *done, void *context)
{
    struct lane *lane = &self->all[call % LANES];
    const struct client_ask close = {.kind = WIRE_CALL_CLOSE,
                                     .of_partition = true,
                                     .partition = done->partition,
                                     .session = done->session,
                                     .context = context};
    uint64_t id = client_net_ask(lane->net, &close);
    assert(id != 0); /* it has the place of the write */
    count_call(self, lane, false);
}

void lanes_cancel_all(struct lanes *self)
{
    wire_time since;
    uint64_t id;
    for (int i = 0; i < LANES; i++)
        while ((id = client_core_oldest(client_net_core(self->all[i].net), &since)) != 0)
            lanes_cancel(self, id * LANES + (uint64_t)i);
}

wire_time lanes_oldest(const struct lanes *self)
{
    wire_time oldest = WIRE_NEVER, since;
    for (int i = 0; i < LANES; i++)
        if (client_core_oldest(client_net_core(self->all[i].net), &since) != 0)
            oldest = wire_time_min(oldest, since);
    return oldest;
}

size_t lanes_calls(const struct lanes *self)
{
    return self->calls;
}

struct client_net *lanes_for_watch(struct lanes *self)
{
    self->all[0].is_due = self->all[0].is_unarmed = true;
    return self->all[0].net;
}

/* A lane has a window for each partition, and connections to each: more partitions, fewer lanes. */
static bool wants_another(const struct lanes *self)
{
    const struct lane *last = &self->all[self->open - 1];
    const struct wire_map *map = lanes_map(self);
    if (self->open == LANES || (last->writes < WIRE_SESSION_WINDOW && !is_full(last)))
        return false;
    uint32_t partitions = map == NULL ? 1 : wire_map_partition_count(map);
    return self->open < LANES_MIN || self->open * partitions < LANES;
}

/* Opens the next lane if the others are busy. False: there was nothing to do. */
static bool widen(struct lanes *self)
{
    bool widens = wants_another(self);
    self->open += widens;
    return widens;
}

bool lanes_work(struct lanes *self, void (*take)(void *argument, struct client_done *done),
                void *argument)
{
    bool any = false;
    for (int i = 0; i < LANES; i++) {
        struct lane *lane = &self->all[i];
        struct client_done done;
        if (!lane->is_due)
            continue;
        lane->is_unarmed = true;
        bool has_done = client_net_wait(lane->net, 0, &done) == CLIENT_NET_DONE;
        lane->is_due = has_done; /* then there may be more */
        while (has_done) {
            if (done.op == WIRE_KV_WATCH && done.context == NULL) {
                take(argument, &done);
            } else if (done.op != WIRE_KV_WATCH || end_history(lane, &done)) {
                self->calls--;
                lane->calls--;
                lane->writes -= !done.is_ask && !wire_kv_is_read(done.op);
                take(argument, &done);
            }
            has_done = client_net_take(lane->net, &done);
        }
        any |= lane->is_due;
    }
    return widen(self) || any;
}

void lanes_arm(struct lanes *self)
{
    for (int i = 0; i < LANES; i++) {
        if (self->all[i].is_unarmed)
            client_net_arm(self->all[i].net, WIRE_NEVER);
        self->all[i].is_unarmed = false;
    }
}

const struct wire_shape *lanes_shape(const struct lanes *self)
{
    return client_core_shape(client_net_core(self->all[0].net));
}

struct client_cache *lanes_cache(const struct lanes *self)
{
    return self->cache;
}

const struct wire_map *lanes_map(const struct lanes *self)
{
    return client_core_map(client_net_core(self->all[0].net));
}
