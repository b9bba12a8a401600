/* NATS: lines of text. A JetStream key-value bucket is a stream of messages, one subject a key: a
 * write is a message to $KV.bench.KEY, a read asks the stream's leader for the last one there.
 * Answers come to an inbox of the connection. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tools/rivals/rival.h"

enum { SUBJECT_BYTES = 512 };

struct nats {
    bool ready;     /* the server has introduced itself */
    char inbox[64]; /* where answers come */
};

static void nats_greet(void *state, struct wire_writer *out)
{
    struct nats *self = state;
    snprintf(self->inbox, sizeof self->inbox, "_INBOX.%ld.%" PRIxPTR, (long)getpid(),
             (uintptr_t)self);
    wire_write_format(
        out, "CONNECT {\"verbose\":false,\"pedantic\":false,\"name\":\"bench\"}\r\nSUB %s 1\r\n",
        self->inbox);
}

static void say_message(const struct nats *self, const char *subject, struct span payload,
                        struct wire_writer *out)
{
    char size[32];
    snprintf(size, sizeof size, " %zu\r\n", payload.size);
    wire_write_text(out, "PUB ");
    wire_write_text(out, subject);
    wire_write_text(out, " ");
    wire_write_text(out, self->inbox);
    wire_write_text(out, size);
    wire_write_raw(out, payload);
    wire_write_text(out, "\r\n");
}

static void nats_ask(void *self, const struct client_call *call, struct wire_writer *out)
{
    char subject[SUBJECT_BYTES], query[SUBJECT_BYTES + 64];
    snprintf(subject, sizeof subject, "$KV.bench.%.*s", (int)call->key.size,
             (const char *)call->key.data);
    if (call->op != WIRE_KV_GET) {
        say_message(self, subject, call->value, out);
        return;
    }
    snprintf(query, sizeof query, "{\"last_by_subj\":\"%s\"}", subject);
    say_message(self, "$JS.API.STREAM.MSG.GET.KV_bench", span_text(query), out);
}

static bool holds(struct span text, const char *part)
{
    return text.data != NULL && memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* The size of a message's payload is the last word of its line. */
static enum rival_event hear_message(struct span line, struct span rest, struct span *in)
{
    const uint8_t *last = memrchr(line.data, ' ', line.size);
    size_t size = last == NULL ? 0 : strtoul((const char *)last, NULL, 10);
    if (rest.size < size + 2)
        return RIVAL_NOTHING;
    struct span head = span_of(rest.data, size < SUBJECT_BYTES ? size : SUBJECT_BYTES);
    *in = span_of(rest.data + size + 2, rest.size - size - 2);
    if (!holds(head, "\"error\":"))
        return RIVAL_FOUND;
    return holds(head, "no message found") ? RIVAL_MISSING : RIVAL_REFUSED;
}

static enum rival_event nats_hear(void *state, struct span *in, struct wire_writer *out)
{
    struct nats *self = state;
    struct span line, rest = *in;
    while (rival_take_line(&rest, &line)) {
        if (holds(span_of(line.data, line.size < 4 ? line.size : 4), "MSG "))
            return hear_message(line, rest, in);
        *in = rest;
        if (holds(line, "-ERR"))
            return RIVAL_REFUSED;
        if (span_equal(line, span_text("PING")))
            wire_write_text(out, "PONG\r\n");
        if (!self->ready) {
            self->ready = true;
            return RIVAL_READY;
        }
    }
    return RIVAL_NOTHING;
}

const struct rival_protocol rival_nats = {.name = "nats",
                                          .state_bytes = sizeof(struct nats),
                                          .greet = nats_greet,
                                          .ask = nats_ask,
                                          .hear = nats_hear};
