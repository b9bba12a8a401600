/* RESP, the protocol of Redis: requests are arrays of strings; of the answers +OK, $size value and
 * $-1 (none) occur. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/rivals/rival.h"

struct redis {
    bool ready; /* its first event was reported: there is no greeting */
};

static void redis_greet(void *self, struct wire_writer *out)
{
    (void)self;
    wire_write_text(out, "*1\r\n$4\r\nPING\r\n");
}

static void say_string(struct wire_writer *out, struct span text)
{
    char size[32];
    snprintf(size, sizeof size, "$%zu\r\n", text.size);
    wire_write_text(out, size);
    wire_write_raw(out, text);
    wire_write_text(out, "\r\n");
}

static void say_ttl_put(struct wire_writer *out, const struct wire_effect *put)
{
    char ttl_ms[32];
    snprintf(ttl_ms, sizeof ttl_ms, "%" PRIu64, put->life);
    wire_write_text(out, "*5\r\n");
    say_string(out, span_text("SET"));
    say_string(out, put->key);
    say_string(out, put->value);
    say_string(out, span_text("PX"));
    say_string(out, span_text(ttl_ms));
}

static void redis_ask(void *self, const struct client_call *call, struct wire_writer *out)
{
    (void)self;
    struct wire_effect put;
    if (rival_find_ttl_put(call, &put)) {
        say_ttl_put(out, &put);
        return;
    }
    bool reads = call->op == WIRE_KV_GET;
    wire_write_text(out, reads ? "*2\r\n" : "*3\r\n");
    say_string(out, span_text(reads ? "GET" : "SET"));
    say_string(out, call->key);
    if (!reads)
        say_string(out, call->value);
}

static enum rival_event redis_hear(void *state, struct span *in, struct wire_writer *out)
{
    struct redis *self = state;
    struct span line, rest = *in;
    (void)out;
    if (!rival_take_line(&rest, &line))
        return RIVAL_NOTHING;
    long size =
        line.size > 1 && line.data[0] == '$' ? strtol((const char *)line.data + 1, NULL, 10) : -1;
    if (size >= 0 && rest.size < (size_t)size + 2)
        return RIVAL_NOTHING;
    *in = size < 0 ? rest : span_of(rest.data + size + 2, rest.size - (size_t)size - 2);
    if (!self->ready) {
        self->ready = true;
        return span_equal(line, span_text("+PONG")) ? RIVAL_READY : RIVAL_REFUSED;
    }
    if (line.size > 0 && line.data[0] == '$')
        return size < 0 ? RIVAL_MISSING : RIVAL_FOUND;
    return span_equal(line, span_text("+OK")) ? RIVAL_FOUND : RIVAL_REFUSED;
}

const struct rival_protocol rival_redis = {.name = "redis",
                                           .state_bytes = sizeof(struct redis),
                                           .greet = redis_greet,
                                           .ask = redis_ask,
                                           .hear = redis_hear};
