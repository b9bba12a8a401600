/* ZooKeeper: frames of a size and what follows, numbers with the high byte first. A request has a
 * number and a type, an answer that number, the last transaction and an error.
 *
 * A linearizable read is a sync and a getData, sent together: the session's order makes that
 * enough, so it takes one round. Server 3.8.0 at times leaves such a getData unanswered until
 * something else comes: hence the nudge. */
#include <endian.h>

#include "tools/rivals/rival.h"

enum type { CREATE = 1, GET_DATA = 4, SET_DATA = 5, SYNC = 9, PING = 11 };
enum { NO_NODE = -101, SESSION_TIMEOUT_MS = 40000, PING_XID = -2, HEAD_BYTES = 16, ANYTHING = 31 };

struct zookeeper {
    bool ready;  /* the session is open */
    int32_t xid; /* of the last request */
    bool reads;  /* what that was */
};

static void say_number(struct wire_writer *out, int32_t number)
{
    uint32_t bytes = htobe32((uint32_t)number);
    wire_write_raw(out, span_of(&bytes, sizeof bytes));
}

static void say_bytes(struct wire_writer *out, struct span bytes)
{
    say_number(out, (int32_t)bytes.size);
    wire_write_raw(out, bytes);
}

static void say_path(struct wire_writer *out, struct span key)
{
    say_number(out, (int32_t)key.size + 1);
    wire_write_text(out, "/");
    wire_write_raw(out, key);
}

/* Leaves room for the size; returns where. */
static size_t begin(struct wire_writer *out, int32_t xid, enum type type)
{
    size_t at = out->size;
    say_number(out, 0);
    say_number(out, xid);
    say_number(out, type);
    return at;
}

static void finish(struct wire_writer *out, size_t at)
{
    uint32_t size = htobe32((uint32_t)(out->size - at - sizeof size));
    memcpy(out->data + at, &size, sizeof size);
}

static void zookeeper_greet(void *self, struct wire_writer *out)
{
    static const uint8_t zeros[16];
    (void)self;
    say_number(out, 45);                    /* bytes of what follows */
    say_number(out, 0);                     /* version */
    wire_write_raw(out, span_of(zeros, 8)); /* last transaction seen */
    say_number(out, SESSION_TIMEOUT_MS);
    wire_write_raw(out, span_of(zeros, 8)); /* a new session */
    say_bytes(out, span_of(zeros, 16));     /* its password */
    wire_write_raw(out, span_of(zeros, 1)); /* not for reading only */
}

static void say_write(struct zookeeper *self, const struct client_call *call,
                      struct wire_writer *out)
{
    bool creates = call->op == WIRE_KV_PUT;
    size_t at = begin(out, ++self->xid, creates ? CREATE : SET_DATA);
    say_path(out, call->key);
    say_bytes(out, call->value);
    if (creates) { /* one entry that lets anybody do anything; it stays when the session ends */
        say_number(out, 1);
        say_number(out, ANYTHING);
        say_bytes(out, span_text("world"));
        say_bytes(out, span_text("anyone"));
        say_number(out, 0);
    } else {
        say_number(out, -1); /* whatever its version */
    }
    finish(out, at);
}

static void zookeeper_ask(void *state, const struct client_call *call, struct wire_writer *out)
{
    struct zookeeper *self = state;
    self->reads = call->op == WIRE_KV_GET;
    if (!self->reads) {
        say_write(self, call, out);
        return;
    }
    size_t at = begin(out, ++self->xid, SYNC);
    say_path(out, call->key);
    finish(out, at);
    at = begin(out, ++self->xid, GET_DATA);
    say_path(out, call->key);
    wire_write_raw(out, span_of("", 1)); /* no watch */
    finish(out, at);
}

static int32_t number_at(const uint8_t *at)
{
    uint32_t bytes;
    memcpy(&bytes, at, sizeof bytes);
    return (int32_t)be32toh(bytes);
}

static enum rival_event hear_answer(const struct zookeeper *self, struct span frame)
{
    if (frame.size < HEAD_BYTES)
        return RIVAL_REFUSED;
    int32_t xid = number_at(frame.data), error = number_at(frame.data + 12);
    if (xid == PING_XID || (xid != self->xid && error == 0))
        return RIVAL_NOTHING; /* of a nudge, or of the sync */
    if (error != 0)
        return self->reads && error == NO_NODE ? RIVAL_MISSING : RIVAL_REFUSED;
    return RIVAL_FOUND;
}

static enum rival_event zookeeper_hear(void *state, struct span *in, struct wire_writer *out)
{
    struct zookeeper *self = state;
    enum rival_event event = RIVAL_NOTHING;
    (void)out;
    while (event == RIVAL_NOTHING && in->size >= 4) {
        size_t size = (uint32_t)number_at(in->data);
        if (in->size - 4 < size)
            return RIVAL_NOTHING;
        struct span frame = span_of(in->data + 4, size);
        *in = span_of(frame.data + size, in->size - 4 - size);
        event = self->ready ? hear_answer(self, frame) : RIVAL_READY;
        self->ready = true;
    }
    return event;
}

static void zookeeper_nudge(void *self, struct wire_writer *out)
{
    (void)self;
    finish(out, begin(out, PING_XID, PING));
}

const struct rival_protocol rival_zookeeper = {.name = "zookeeper",
                                               .state_bytes = sizeof(struct zookeeper),
                                               .greet = zookeeper_greet,
                                               .ask = zookeeper_ask,
                                               .hear = zookeeper_hear,
                                               .nudge = zookeeper_nudge};
