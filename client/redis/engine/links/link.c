#include "client/redis/engine/links/link.h"

#include <assert.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "wire/base/hash.h"

enum {
    SIZE_BYTES = 4,
    NUMBER_BYTES = 8,
    FRAME_HEAD_BYTES = NUMBER_BYTES + SIZE_BYTES,
    FORMAT_AT = 3 * NUMBER_BYTES, /* in a greeting */
    GREETING_BYTES = FORMAT_AT + NUMBER_BYTES,
    IDLE_S = 2, /* then the kernel probes the other end ... */
    PROBES = 4,
    UNACKED_MS = 10000, /* ... and gives it up after so long */
};

#define SEALED_BYTES_MAX (2 * (LINK_BATCH_BYTES + LINK_FRAME_BYTES))

static void write_size(struct link *self, size_t size)
{
    uint8_t head[SIZE_BYTES];
    wire_put_u32(head, (uint32_t)size);
    wire_write_raw(&self->stream.out, span_of(head, sizeof head));
}

static void write_command(struct link *self, const struct curve_command *command)
{
    write_size(self, command->size);
    wire_write_raw(&self->stream.out, span_of(command->bytes, command->size));
}

/* --- the handshake ---------------------------------------------------------------------------- */

/* If the owner's key is unusable no HELLO is sent, and the handshake times out. */
void link_greet(struct link *self, const struct wire_keys *keys, struct link_greeting greeting)
{
    struct curve_command hello = {0};
    self->curve = (struct curve){.keys = keys};
    self->greeting = greeting;
    self->step = LINK_WELCOME;
    if (curve_hello(&self->curve, &hello))
        write_command(self, &hello);
}

void link_await(struct link *self, const struct wire_keys *keys)
{
    self->curve = (struct curve){.keys = keys, .is_server = true};
    self->step = LINK_HELLO;
}

void link_admit(struct link *self)
{
    struct curve_command ready = {0};
    assert(self->curve.is_server && self->step == LINK_READY);
    curve_ready(&self->curve, span_text(""), &ready);
    write_command(self, &ready);
    self->step = LINK_OPEN;
}

void link_close(struct link *self)
{
    wire_stream_release(&self->stream);
    wire_writer_free(&self->plain);
    curve_end(&self->curve);
}

void link_watch(int file)
{
    int one = 1;
    setsockopt(file, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one); /* only for speed */
    wire_stream_watch(file, IDLE_S, PROBES, UNACKED_MS);
}

static bool take_welcome(struct link *self, struct span in, struct curve_command *initiate)
{
    uint8_t greeting[GREETING_BYTES];
    wire_put_u64(greeting, self->greeting.token);
    wire_put_u64(greeting + NUMBER_BYTES, self->greeting.id);
    wire_put_u64(greeting + NUMBER_BYTES + NUMBER_BYTES, self->greeting.previous);
    wire_put_u64(greeting + FORMAT_AT, self->greeting.format);
    return curve_take_welcome(&self->curve, in, span_of(greeting, sizeof greeting), initiate);
}

static bool take_initiate(struct link *self, struct span in)
{
    struct curve_command greeting = {0};
    if (!curve_take_initiate(&self->curve, in, &greeting) || greeting.size < FORMAT_AT)
        return false;
    self->greeting = (struct link_greeting){
        .token = wire_get_u64(greeting.bytes),
        .id = wire_get_u64(greeting.bytes + NUMBER_BYTES),
        .previous = wire_get_u64(greeting.bytes + NUMBER_BYTES + NUMBER_BYTES),
        .format = greeting.size < GREETING_BYTES ? 1 : wire_get_u64(greeting.bytes + FORMAT_AT)};
    return true;
}

static enum link_event take_command(struct link *self, struct span in)
{
    struct curve_command answer = {0};
    if (self->step == LINK_HELLO && curve_take_hello(&self->curve, in, &answer)) {
        self->step = LINK_INITIATE;
        write_command(self, &answer);
    } else if (self->step == LINK_WELCOME && take_welcome(self, in, &answer)) {
        self->step = LINK_READY;
        write_command(self, &answer);
    } else if (self->step == LINK_INITIATE && take_initiate(self, in)) {
        self->step = LINK_READY;
        return LINK_GREETED;
    } else if (self->step == LINK_READY && !self->curve.is_server &&
               curve_take_ready(&self->curve, in, &answer)) {
        self->step = LINK_OPEN;
    } else {
        return LINK_BAD;
    }
    return LINK_NOTHING;
}

/* --- messages --------------------------------------------------------------------------------- */

/* CurveZMQ's byte of flags holds the kind. */
static enum link_event open_message(struct link *self, struct span in, struct link_message *message)
{
    struct wire_writer *plain = &self->plain;
    if (in.size < CURVE_MESSAGE_OVERHEAD + NUMBER_BYTES)
        return LINK_BAD;
    if (plain->capacity < in.size) {
        plain->data = wire_realloc(plain->data, in.size);
        plain->capacity = in.size;
    }
    if (!curve_open(&self->curve, in, plain->data))
        return LINK_BAD;
    const uint8_t *number = plain->data + CURVE_MESSAGE_OVERHEAD;
    *message = (struct link_message){
        .kind = (enum link_kind)plain->data[CURVE_FLAGS_AT],
        .number = wire_get_u64(number),
        .bytes = span_of(number + NUMBER_BYTES, in.size - CURVE_MESSAGE_OVERHEAD - NUMBER_BYTES)};
    return LINK_MESSAGE;
}

enum link_event link_next(struct link *self, struct link_message *message)
{
    enum link_event event = LINK_NOTHING;
    while (event == LINK_NOTHING && wire_stream_untaken(&self->stream) >= SIZE_BYTES) {
        const struct span rest = wire_stream_rest(&self->stream);
        size_t size = wire_get_u32(rest.data);
        if (size > (self->step == LINK_OPEN ? SEALED_BYTES_MAX : CURVE_COMMAND_BYTES_MAX))
            return LINK_BAD;
        if (size > rest.size - SIZE_BYTES)
            break;
        self->stream.in_read += SIZE_BYTES + size;
        const struct span in = span_of(rest.data + SIZE_BYTES, size);
        event = self->step == LINK_OPEN ? open_message(self, in, message) : take_command(self, in);
    }
    return event;
}

void link_send(struct link *self, const struct link_message *message)
{
    struct wire_writer plain = {0};
    uint8_t number[NUMBER_BYTES];
    assert(self->step == LINK_OPEN);
    wire_put_u64(number, message->number);
    wire_write_raw(&plain, span_of(number, sizeof number));
    wire_write_raw(&plain, message->bytes);
    if (self->stream.out_sent > 0)
        wire_writer_drop(&self->stream.out, &self->stream.out_sent, SEALED_BYTES_MAX);
    write_size(self, CURVE_MESSAGE_OVERHEAD + plain.size);
    curve_seal(&self->curve, (uint8_t)message->kind, wire_writer_span(&plain), &self->stream.out);
    wire_writer_free(&plain);
}

/* --- frames ----------------------------------------------------------------------------------- */

void link_write_frame(struct wire_writer *out, uint64_t id, struct span bytes)
{
    uint8_t head[FRAME_HEAD_BYTES];
    assert(bytes.size <= LINK_FRAME_BYTES);
    wire_put_u64(head, id);
    wire_put_u32(head + NUMBER_BYTES, (uint32_t)bytes.size);
    wire_write_raw(out, span_of(head, sizeof head));
    wire_write_raw(out, bytes);
}

bool link_read_frame(struct span *in, uint64_t *id, struct span *bytes)
{
    if (in->size < FRAME_HEAD_BYTES ||
        wire_get_u32(in->data + NUMBER_BYTES) > in->size - FRAME_HEAD_BYTES)
        return false;
    *id = wire_get_u64(in->data);
    *bytes = span_of(in->data + FRAME_HEAD_BYTES, wire_get_u32(in->data + NUMBER_BYTES));
    *in = span_of(bytes->data + bytes->size, in->size - FRAME_HEAD_BYTES - bytes->size);
    return true;
}

int link_compare_ids(const void *one, const void *other)
{
    const uint64_t *a = one, *b = other;
    return (*a > *b) - (*a < *b);
}
