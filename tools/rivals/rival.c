#include "tools/rivals/rival.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/epoll.h>

#define PATIENCE (20 * WIRE_MS) /* for an answer, before the store is nudged */

struct rival {
    struct bench_caller caller;            /* first: what the worker sees */
    struct client_source source;           /* what the epoll set reports */
    const struct rival_protocol *protocol; /* what is spoken */
    void *state;                           /* its */
    struct wire_stream stream;             /* the connection */
    struct wire_writer held;               /* a call that was made before the store was ready */
    bool ready;                            /* it is */
    enum wire_kv_op op;                    /* of the call under way */
    uint64_t call;                         /* its number, or that of the last one */
    bool under_way;                        /* there is one */
    wire_time nudge_at;                    /* if it is under way still */
};

static struct rival *rival_of(struct bench_caller *caller)
{
    return (struct rival *)caller;
}

bool rival_find_ttl_put(const struct client_call *call, struct wire_effect *put)
{
    struct wire_check check;
    if (call->op != WIRE_KV_CHECK || wire_check_decode(call->value, &check) != WIRE_OK ||
        check.effects[0].kind != WIRE_EFFECT_PUT || check.effects[0].life == WIRE_LIFE_EVER)
        return false;
    *put = check.effects[0];
    return true;
}

bool rival_take_line(struct span *in, struct span *line)
{
    const uint8_t *end = in->size == 0 ? NULL : memchr(in->data, '\n', in->size);
    if (end == NULL)
        return false;
    size_t size = (size_t)(end - in->data);
    *line = span_of(in->data, size > 0 && end[-1] == '\r' ? size - 1 : size);
    *in = span_of(end + 1, in->size - size - 1);
    return true;
}

static uint64_t rival_submit(struct bench_caller *caller, wire_time now,
                             const struct client_call *call)
{
    struct rival *self = rival_of(caller);
    assert(!self->under_way);
    self->under_way = true;
    self->op = call->op;
    self->nudge_at = now + PATIENCE;
    self->protocol->ask(self->state, call, self->ready ? &self->stream.out : &self->held);
    return ++self->call;
}

static void give_up(struct rival *self, const char *why)
{
    if (self->caller.trouble == NULL)
        self->caller.trouble = why;
    wire_stream_close(&self->stream);
}

static void rival_settle(struct bench_caller *caller, wire_time now)
{
    struct rival *self = rival_of(caller);
    (void)now;
    if (wire_stream_is_open(&self->stream))
        wire_stream_flush(&self->stream); /* the set reports a connection that broke */
}

static void end_call(struct rival *self, bool found, wire_time now)
{
    const struct client_done done = {
        .call = self->call, .op = self->op, .outcome = CLIENT_OK, .found = found};
    self->under_way = false;
    self->caller.done(self->caller.argument, &done, now);
}

static void take_event(struct rival *self, enum rival_event event, wire_time now)
{
    if (event == RIVAL_READY) {
        self->ready = true;
        wire_write_raw(&self->stream.out, wire_writer_span(&self->held));
        wire_writer_free(&self->held);
    } else if (event == RIVAL_REFUSED || !self->under_way) {
        give_up(self, "the store refuses a call, or says what is no answer");
    } else {
        end_call(self, event == RIVAL_FOUND, now);
    }
}

static void rival_ready(struct client_source *source, uint32_t events, wire_time now)
{
    struct rival *self = rival_of(source->owner);
    struct wire_stream *stream = &self->stream;
    enum rival_event event = RIVAL_READY;
    if (!wire_stream_is_open(stream))
        return;
    if ((events & (EPOLLIN | EPOLLERR | EPOLLHUP)) != 0 && !wire_stream_fill(stream))
        give_up(self, "the store closed a connection");
    while (wire_stream_is_open(stream) && event != RIVAL_NOTHING) {
        struct span rest = wire_stream_rest(stream);
        event = self->protocol->hear(self->state, &rest, &stream->out);
        stream->in_read = stream->in.size - rest.size;
        if (event != RIVAL_NOTHING)
            take_event(self, event, now);
    }
    rival_settle(source->owner, now);
}

static void rival_wake(struct bench_caller *caller, wire_time now)
{
    struct rival *self = rival_of(caller);
    if (!wire_stream_is_open(&self->stream))
        return;
    self->nudge_at = now + PATIENCE;
    self->protocol->nudge(self->state, &self->stream.out);
    rival_settle(caller, now);
}

static wire_time rival_deadline(const struct bench_caller *caller)
{
    const struct rival *self = (const struct rival *)caller;
    bool may = self->protocol->nudge != NULL && self->ready && self->under_way;
    return may && wire_stream_is_open(&self->stream) ? self->nudge_at : WIRE_NEVER;
}

static void rival_destroy(struct bench_caller *caller)
{
    struct rival *self = rival_of(caller);
    wire_stream_close(&self->stream);
    if (self->protocol->end != NULL)
        self->protocol->end(self->state);
    wire_writer_free(&self->held);
    free(self->state);
    free(self);
}

static const struct bench_caller_class CLASS = {.submit = rival_submit,
                                                .settle = rival_settle,
                                                .ready = rival_ready,
                                                .wake = rival_wake,
                                                .deadline = rival_deadline,
                                                .destroy = rival_destroy};

struct bench_caller *rival_open(const void *opener, int epoll, bench_done_fn *done, void *argument)
{
    const struct rival_target *target = opener;
    struct rival *self = wire_calloc(1, sizeof *self);
    self->caller = (struct bench_caller){.class = &CLASS, .done = done, .argument = argument};
    self->source.owner = &self->caller;
    self->protocol = target->protocol;
    const struct wire_ends ends = {.to = target->address, .to_size = target->address_size};
    if (!wire_stream_open(&self->stream, epoll, &self->source, &ends)) {
        free(self);
        return NULL;
    }
    self->state = wire_calloc(1, self->protocol->state_bytes);
    self->protocol->greet(self->state, &self->stream.out);
    return &self->caller;
}
