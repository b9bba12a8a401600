#include "tools/bench/client.h"

#include <stdlib.h>

#include "wire/cli/say.h"

struct bench_client {
    struct bench_caller caller; /* first: what the worker sees */
    struct client_net *net;     /* does the work */
};

static struct client_net *net_of(const struct bench_caller *caller)
{
    return ((const struct bench_client *)caller)->net;
}

static uint64_t submit(struct bench_caller *caller, wire_time now, const struct client_call *call)
{
    return client_net_submit(net_of(caller), now, call);
}

/* Reports the calls that have ended. False: there were none. */
static bool report(const struct bench_caller *self, wire_time now)
{
    struct client_done done;
    bool any = false;
    while (client_net_take(net_of(self), &done)) {
        if (done.reason == CLIENT_REASON_KEY)
            wire_say_die(WIRE_EXIT_FAILED, "%s", client_net_refusal(net_of(self)));
        self->done(self->argument, &done, now);
        buf_unref(&done.result);
        any = true;
    }
    return any;
}

/* The end of a call begins the next one, which has to be sent. */
static void work(struct bench_caller *caller, wire_time now)
{
    client_net_work(net_of(caller), now);
    while (report(caller, now))
        client_net_send(net_of(caller), now);
    caller->trouble = client_net_shortage(net_of(caller));
}

static void ready(struct client_source *source, uint32_t events, wire_time now)
{
    (void)events;
    client_net_rouse(source);
    work(source->owner, now);
}

static wire_time deadline(const struct bench_caller *caller)
{
    return client_net_deadline(net_of(caller));
}

static uint64_t retries(const struct bench_caller *caller)
{
    return client_core_counters(client_net_core(net_of(caller)))->retries;
}

static struct client_health health(const struct bench_caller *caller)
{
    return client_core_health(client_net_core(net_of(caller)));
}

static void destroy(struct bench_caller *caller)
{
    client_net_destroy(&((struct bench_client *)caller)->net);
    free(caller);
}

struct bench_caller *bench_client_open(const struct client_core_config *service, int epoll,
                                       bench_done_fn *done, void *argument)
{
    static const struct bench_caller_class class = {.submit = submit,
                                                    .settle = work,
                                                    .ready = ready,
                                                    .wake = work,
                                                    .deadline = deadline,
                                                    .retries = retries,
                                                    .health = health,
                                                    .destroy = destroy};
    struct bench_client *self = wire_alloc(sizeof *self);
    self->caller = (struct bench_caller){.class = &class, .done = done, .argument = argument};
    self->net = client_net_new_in(&(struct client_net_config){.core = *service}, epoll, &self->caller);
    return &self->caller;
}
