#include "wire/net/zmtp.h"

#include <assert.h>

#include "wire/net/zmtp_frames.h"

enum { PING_CONTEXT_AT = 7 }; /* in a PING: behind its name and ttl */

/* --- writing -------------------------------------------------------------------------------- */

void zmtp_write_frame_head(struct wire_writer *out, uint8_t flags, size_t size)
{
    uint8_t head[9] = {flags, (uint8_t)size};
    size_t head_size = 2;
    if (size > UINT8_MAX) {
        head[0] |= FLAG_LONG;
        head_size = sizeof head;
        for (size_t i = 0; i < 8; i++)
            head[1 + i] = (uint8_t)((uint64_t)size >> (8 * (7 - i)));
    }
    wire_write_raw(out, span_of(head, head_size));
}

void zmtp_write_frame(struct wire_writer *out, uint8_t flags, struct span bytes)
{
    zmtp_write_frame_head(out, flags, bytes.size);
    wire_write_raw(out, bytes);
}

/* The string's final NUL is the last byte of the empty identity's size. */
static const char dealer_properties[] = "\13Socket-Type\0\0\0\6DEALER\10Identity\0\0\0";
static const char router_properties[] = "\13Socket-Type\0\0\0\6ROUTER\10Identity\0\0\0";

static_assert(sizeof dealer_properties + WIRE_CLIENT_ID_BYTES_MAX <= PROPERTIES_BYTES,
              "an identity fits");

struct span zmtp_properties(const struct zmtp *self, uint8_t room[PROPERTIES_BYTES])
{
    if (self->side == ZMTP_ROUTER)
        return span_of(router_properties, sizeof router_properties);
    memcpy(room, dealer_properties, sizeof dealer_properties);
    room[sizeof dealer_properties - 1] = self->identity.size;
    memcpy(room + sizeof dealer_properties, self->identity.bytes, self->identity.size);
    return span_of(room, sizeof dealer_properties + self->identity.size);
}

void zmtp_write_greeting(const char *mechanism, bool as_server, struct wire_writer *out)
{
    uint8_t greeting[GREETING_BYTES] = {0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f, 3, 1};
    memcpy(greeting + MECHANISM_AT, mechanism, strlen(mechanism));
    greeting[AS_SERVER_AT] = as_server;
    wire_write_raw(out, span_of(greeting, sizeof greeting));
}

void zmtp_write_hello(enum zmtp_side side, struct wire_writer *out)
{
    zmtp_write_hello_of(&(struct zmtp){.side = side}, out);
}

void zmtp_write_hello_of(const struct zmtp *self, struct wire_writer *out)
{
    uint8_t room[PROPERTIES_BYTES];
    struct span name = span_text("\5READY"), properties = zmtp_properties(self, room);
    zmtp_write_greeting("NULL", false, out);
    zmtp_write_frame_head(out, FLAG_COMMAND, name.size + properties.size);
    wire_write_raw(out, name);
    wire_write_raw(out, properties);
}

void zmtp_write_message(const struct wire_message *message, struct wire_writer *room,
                        struct wire_writer *out)
{
    bool two = wire_type_has_payload(message->type);
    wire_writer_clear(room);
    wire_message_encode(message, room);
    zmtp_write_frame(out, two ? FLAG_MORE : 0, wire_writer_span(room));
    if (two)
        zmtp_write_frame(out, 0, buf_span(message->payload));
}

/* --- frames --------------------------------------------------------------------------------- */

enum zmtp_event zmtp_take_frame(struct span *in, struct frame *frame)
{
    if (in->size < 2)
        return ZMTP_NOTHING;
    uint8_t flags = in->data[0];
    bool is_long = (flags & FLAG_LONG) != 0;
    size_t head_size = is_long ? 9 : 2;
    bool is_more_command = (flags & FLAG_COMMAND) != 0 && (flags & FLAG_MORE) != 0;
    if ((flags & ~(FLAG_MORE | FLAG_LONG | FLAG_COMMAND)) != 0 || is_more_command)
        return ZMTP_BAD;
    if (in->size < head_size)
        return ZMTP_NOTHING;
    uint64_t size = in->data[1];
    for (size_t i = 2; i < head_size; i++) {
        if (size > UINT64_MAX >> 8)
            return ZMTP_BAD;
        size = size << 8 | in->data[i];
    }
    if (size > (uint64_t)WIRE_FRAME_BYTES_MAX)
        return ZMTP_BAD;
    if (in->size - head_size < size)
        return ZMTP_NOTHING;
    *frame = (struct frame){flags, span_of(in->data + head_size, (size_t)size)};
    *in = span_of(in->data + head_size + size, in->size - head_size - (size_t)size);
    return ZMTP_MESSAGE;
}

static bool starts_with(struct span bytes, const char *text, size_t size)
{
    return bytes.size >= size && memcmp(bytes.data, text, size) == 0;
}

/* --- the handshake -------------------------------------------------------------------------- */

enum zmtp_event zmtp_see_greeting(struct span in)
{
    /* Peers of ZMTP 2 and 1 send a shorter greeting, so reject them before 64 bytes have come. */
    if ((in.size > 0 && in.data[0] != 0xff) || (in.size > 9 && in.data[9] != 0x7f) ||
        (in.size > VERSION_AT && in.data[VERSION_AT] < 3))
        return ZMTP_BAD;
    return in.size < GREETING_BYTES ? ZMTP_NOTHING : ZMTP_MESSAGE;
}

bool zmtp_greets_with(struct span in, const char *mechanism)
{
    uint8_t padded[AS_SERVER_AT - MECHANISM_AT] = {0};
    memcpy(padded, mechanism, strlen(mechanism));
    return memcmp(in.data + MECHANISM_AT, padded, sizeof padded) == 0;
}

static enum zmtp_event read_greeting(struct zmtp *self, struct span *in)
{
    enum zmtp_event event = zmtp_see_greeting(*in);
    if (event != ZMTP_MESSAGE)
        return event;
    if (!zmtp_greets_with(*in, "NULL")) {
        self->refusal = zmtp_greets_with(*in, "CURVE") ? ZMTP_PEER_HAS_KEYS : ZMTP_NOT_REFUSED;
        return ZMTP_BAD;
    }
    *in = span_of(in->data + GREETING_BYTES, in->size - GREETING_BYTES);
    self->stage = ZMTP_READY;
    return ZMTP_MESSAGE;
}

/* Takes one property of a READY off `in`. Returns false if there is none, or it is cut short. */
static bool take_property(struct span *in, struct span *name, struct span *value)
{
    size_t name_size = in->size > 0 ? in->data[0] : 0;
    if (in->size < 1 + name_size + 4)
        return false;
    const uint8_t *at = in->data + 1 + name_size;
    size_t value_size = (size_t)at[0] << 24 | (size_t)at[1] << 16 | (size_t)at[2] << 8 | at[3];
    size_t left = in->size - 1 - name_size - 4;
    if (value_size > left)
        return false;
    *name = span_of(in->data + 1, name_size);
    *value = span_of(at + 4, value_size);
    *in = span_of(at + 4 + value_size, left - value_size);
    return true;
}

/* Which types of sockets may speak with ours. */
static bool is_partner(enum zmtp_side side, struct span type)
{
    return span_equal(type, span_text("ROUTER")) || span_equal(type, span_text("DEALER")) ||
           span_equal(type, span_text(side == ZMTP_ROUTER ? "REQ" : "REP"));
}

/* As libzmq reads it: a peer need not say its type, and properties of other names do not matter. */
bool zmtp_read_properties(struct zmtp *self, struct span properties)
{
    struct span name, value;
    while (take_property(&properties, &name, &value)) {
        if (span_equal(name, span_text("Socket-Type")) && !is_partner(self->side, value))
            return false;
        if (span_equal(name, span_text("Identity")) && self->side == ZMTP_ROUTER &&
            value.size <= WIRE_CLIENT_ID_BYTES_MAX) {
            self->identity.size = (uint8_t)value.size;
            memcpy(self->identity.bytes, value.data, value.size);
        }
    }
    return properties.size == 0;
}

static bool read_ready(struct zmtp *self, struct span bytes)
{
    return starts_with(bytes, "\5READY", 6) &&
           zmtp_read_properties(self, span_of(bytes.data + 6, bytes.size - 6));
}

/* --- commands and messages -------------------------------------------------------------------- */

struct span zmtp_pong(struct span command, uint8_t room[PONG_BYTES])
{
    if (!starts_with(command, "\4PING", 5) || command.size < PING_CONTEXT_AT)
        return span_of(NULL, 0);
    size_t size = command.size - PING_CONTEXT_AT;
    if (size > PONG_BYTES - 5)
        size = PONG_BYTES - 5;
    memcpy(room, "\4PONG", 5);
    memcpy(room + 5, command.data + PING_CONTEXT_AT, size);
    return span_of(room, 5 + size);
}

/* The first command must be READY. After that, PING is answered and other commands are ignored. */
static enum zmtp_event read_command(struct zmtp *self, struct span bytes, struct wire_writer *out)
{
    if (self->stage == ZMTP_READY) {
        self->stage = ZMTP_OPEN;
        return read_ready(self, bytes) ? ZMTP_NOTHING : ZMTP_BAD;
    }
    uint8_t room[PONG_BYTES];
    struct span pong = zmtp_pong(bytes, room);
    if (pong.size > 0)
        zmtp_write_frame(out, FLAG_COMMAND, pong);
    return ZMTP_NOTHING;
}

static enum zmtp_event decode(const struct frame *head, const struct frame *payload,
                              struct wire_message *message)
{
    bool two = (head->flags & FLAG_MORE) != 0;
    if (head->bytes.size > WIRE_HEAD_BYTES_MAX ||
        wire_message_decode(head->bytes, message) != WIRE_OK)
        return ZMTP_MALFORMED;
    if (wire_type_has_payload(message->type) != two || (payload->flags & FLAG_MORE) != 0)
        return ZMTP_MALFORMED;
    if (two)
        message->payload = buf_copy(payload->bytes);
    return ZMTP_MESSAGE;
}

/* Takes the second frame of a message. libzmq may put PINGs before it, and expects the PONG even if
 * the frame takes long. So a command is handled when it arrives, and `between` skips it when the
 * message is parsed again. */
static enum zmtp_event take_payload(struct zmtp *self, struct span *in, struct wire_writer *out,
                                    struct frame *frame)
{
    const uint8_t *begin = in->data;
    *in = span_of(begin + self->between, in->size - self->between);
    for (;;) {
        enum zmtp_event event = zmtp_take_frame(in, frame);
        if (event != ZMTP_MESSAGE)
            return event;
        if ((frame->flags & FLAG_COMMAND) == 0)
            break;
        read_command(self, frame->bytes, out);
        self->between = (size_t)(in->data - begin);
    }
    self->between = 0;
    return ZMTP_MESSAGE;
}

/* Reads the rest of a message whose first frame is `head`. */
static enum zmtp_event read_message(struct zmtp *self, const struct frame *head, struct span *in,
                                    struct wire_writer *out, struct wire_message *message)
{
    struct frame payload = {0};
    if ((head->flags & FLAG_MORE) != 0) {
        enum zmtp_event event = take_payload(self, in, out, &payload);
        if (event != ZMTP_MESSAGE)
            return event;
    }
    self->skips = (payload.flags & FLAG_MORE) != 0;
    return decode(head, &payload, message);
}

enum zmtp_event zmtp_read(struct zmtp *self, struct span *in, struct wire_writer *out,
                          struct wire_message *message)
{
    if (self->keys != NULL)
        return zmtp_keys_read(self, in, out, message);
    if (self->stage == ZMTP_GREETING) {
        enum zmtp_event event = read_greeting(self, in);
        if (event != ZMTP_MESSAGE)
            return event;
    }
    for (;;) {
        struct span rest = *in;
        struct frame frame;
        enum zmtp_event event = zmtp_take_frame(&rest, &frame);
        if (event != ZMTP_MESSAGE)
            return event;
        bool command = (frame.flags & FLAG_COMMAND) != 0;
        if (!command && self->stage != ZMTP_OPEN)
            return ZMTP_BAD;
        if (command) {
            event = read_command(self, frame.bytes, out);
        } else if (self->skips) {
            self->skips = (frame.flags & FLAG_MORE) != 0;
            event = ZMTP_NOTHING;
        } else {
            event = read_message(self, &frame, &rest, out, message);
            if (event == ZMTP_NOTHING)
                return ZMTP_NOTHING; /* the second frame is not there yet */
        }
        if (event == ZMTP_BAD)
            return ZMTP_BAD;
        *in = rest;
        if (event != ZMTP_NOTHING)
            return event;
    }
}
