#include "wire/net/zmtp_keys.h"

#include <assert.h>
#include <stdlib.h>

#include "wire/net/curve.h"
#include "wire/net/zmtp_frames.h"

#define ERROR_UNLISTED span_text("\5ERROR\003400")
#define ERROR_OTHER_CLUSTER span_text("\5ERROR\15other cluster")

/* Which frame of the current message comes next. */
enum progress {
    HEAD_IS_DUE,    /* no frame has come yet */
    PAYLOAD_IS_DUE, /* the head has come */
    REST_IS_SKIPPED /* it is malformed, and has more frames */
};

struct zmtp_keys {
    struct curve curve;       /* the boxes */
    zmtp_admit_fn *admit;     /* of a door */
    void *context;            /* its first argument */
    bool has_stepped;         /* the first of the peer's two handshake commands has come */
    enum progress progress;   /* once it is open */
    struct wire_message head; /* kept during PAYLOAD_IS_DUE: a box can be opened only once */
};

/* --- beginning and end ------------------------------------------------------------------------ */

static void write_command(const struct curve_command *command, struct wire_writer *out)
{
    zmtp_write_frame(out, FLAG_COMMAND, span_of(command->bytes, command->size));
}

/* If the cluster's key is too weak for a HELLO, none is sent and the handshake times out. */
void zmtp_keys_connect(struct zmtp *self, const struct wire_keys *keys, size_t way,
                       struct wire_writer *out)
{
    struct curve_command hello = {0};
    assert(self->side == ZMTP_DEALER && way < keys->count);
    self->keys = wire_calloc(1, sizeof *self->keys);
    self->keys->curve = (struct curve){.keys = keys, .way = way};
    zmtp_write_greeting("CURVE", false, out);
    if (curve_hello(&self->keys->curve, &hello))
        write_command(&hello, out);
}

void zmtp_keys_accept(struct zmtp *self, const struct wire_keys *keys, zmtp_admit_fn *admit,
                      void *context, struct wire_writer *out)
{
    assert(self->side == ZMTP_ROUTER && keys->is_node);
    self->keys = wire_calloc(1, sizeof *self->keys);
    *self->keys = (struct zmtp_keys){
        .curve = {.keys = keys, .is_server = true}, .admit = admit, .context = context};
    zmtp_write_greeting("CURVE", true, out);
    if (keys->is_optional)
        out->size -= GREETING_BYTES - MECHANISM_AT;
}

void zmtp_keys_end(struct zmtp *self)
{
    if (self->keys == NULL)
        return;
    curve_end(&self->keys->curve);
    free(self->keys);
    self->keys = NULL;
}

const struct wire_key *zmtp_keys_client(const struct zmtp *self)
{
    return &self->keys->curve.client;
}

bool zmtp_keys_are_old(const struct zmtp *self)
{
    return self->keys->curve.way > 0;
}

/* --- the handshake ---------------------------------------------------------------------------- */

static enum zmtp_event refuse(struct zmtp *self, enum zmtp_refusal why)
{
    self->refusal = why;
    return ZMTP_BAD;
}

/* Appends the rest of the hello of a door that has sent the part before the mechanism. */
static void finish_hello(bool is_plain, struct wire_writer *out)
{
    struct wire_writer whole = {0};
    if (is_plain)
        zmtp_write_hello(ZMTP_ROUTER, &whole);
    else
        zmtp_write_greeting("CURVE", true, &whole);
    wire_write_raw(out, span_of(whole.data + MECHANISM_AT, whole.size - MECHANISM_AT));
    wire_writer_free(&whole);
}

/* Returns ZMTP_MESSAGE if the handshake goes on. If the connection becomes plain, the greeting
 * stays in `in` for zmtp_read. */
static enum zmtp_event read_greeting(struct zmtp *self, struct span *in, struct wire_writer *out)
{
    const struct curve *curve = &self->keys->curve;
    enum zmtp_event event = zmtp_see_greeting(*in);
    if (event != ZMTP_MESSAGE)
        return event;
    bool is_plain = zmtp_greets_with(*in, "NULL");
    bool takes_both = curve->is_server && curve->keys->is_optional;
    if (takes_both)
        finish_hello(is_plain, out);
    if (is_plain && takes_both) {
        zmtp_keys_end(self);
        return ZMTP_NOTHING;
    }
    if (!zmtp_greets_with(*in, "CURVE"))
        return refuse(self, is_plain ? ZMTP_PEER_IS_PLAIN : ZMTP_NOT_REFUSED);
    *in = span_of(in->data + GREETING_BYTES, in->size - GREETING_BYTES);
    self->stage = ZMTP_READY;
    return ZMTP_MESSAGE;
}

static bool properties_fit(struct zmtp *self, const struct curve_command *properties)
{
    return zmtp_read_properties(self, span_of(properties->bytes, properties->size));
}

static enum zmtp_event step_as_door(struct zmtp *self, struct span command, struct wire_writer *out)
{
    struct zmtp_keys *keys = self->keys;
    struct curve_command answer = {0}, properties = {0};
    uint8_t room[PROPERTIES_BYTES];
    if (!keys->has_stepped) {
        if (!curve_take_hello(&keys->curve, command, &answer)) {
            zmtp_write_frame(out, FLAG_COMMAND, ERROR_OTHER_CLUSTER);
            return refuse(self, ZMTP_OTHER_CLUSTER);
        }
    } else {
        if (!curve_take_initiate(&keys->curve, command, &properties) ||
            !properties_fit(self, &properties))
            return ZMTP_BAD;
        if (!keys->admit(keys->context, &keys->curve.client)) {
            zmtp_write_frame(out, FLAG_COMMAND, ERROR_UNLISTED);
            return refuse(self, ZMTP_UNLISTED);
        }
        curve_ready(&keys->curve, zmtp_properties(self, room), &answer);
    }
    write_command(&answer, out);
    return ZMTP_MESSAGE;
}

static enum zmtp_event step_as_client(struct zmtp *self, struct span command,
                                      struct wire_writer *out)
{
    struct zmtp_keys *keys = self->keys;
    struct curve_command made = {0};
    uint8_t room[PROPERTIES_BYTES];
    if (span_equal(command, ERROR_OTHER_CLUSTER))
        return refuse(self, ZMTP_OTHER_CLUSTER);
    if (span_equal(command, ERROR_UNLISTED))
        return refuse(self, ZMTP_UNLISTED);
    if (keys->has_stepped)
        return curve_take_ready(&keys->curve, command, &made) && properties_fit(self, &made)
                   ? ZMTP_MESSAGE
                   : ZMTP_BAD;
    if (!curve_take_welcome(&keys->curve, command, zmtp_properties(self, room), &made))
        return ZMTP_BAD;
    write_command(&made, out);
    return ZMTP_MESSAGE;
}

/* Returns ZMTP_MESSAGE if it took a command. Bounds the input, so that an unauthenticated peer
 * cannot make us buffer more than one command. */
static enum zmtp_event read_handshake(struct zmtp *self, struct span *in, struct wire_writer *out)
{
    struct frame frame;
    enum zmtp_event event = zmtp_take_frame(in, &frame);
    if (event == ZMTP_NOTHING && in->size > CURVE_COMMAND_BYTES_MAX)
        return ZMTP_BAD;
    if (event != ZMTP_MESSAGE)
        return event;
    event = self->side == ZMTP_ROUTER ? step_as_door(self, frame.bytes, out)
                                      : step_as_client(self, frame.bytes, out);
    if (event == ZMTP_MESSAGE && self->keys->has_stepped)
        self->stage = ZMTP_OPEN;
    self->keys->has_stepped = true;
    return event;
}

/* --- messages --------------------------------------------------------------------------------- */

static void write_sealed(struct zmtp *self, uint8_t flags, struct span bytes,
                         struct wire_writer *out)
{
    assert(self->stage == ZMTP_OPEN);
    zmtp_write_frame_head(out, 0, CURVE_MESSAGE_OVERHEAD + bytes.size);
    curve_seal(&self->keys->curve, flags, bytes, out);
}

void zmtp_send(struct zmtp *self, const struct wire_message *message, struct wire_writer *room,
               struct wire_writer *out)
{
    if (self->keys == NULL) {
        zmtp_write_message(message, room, out);
        return;
    }
    bool two = wire_type_has_payload(message->type);
    wire_writer_clear(room);
    wire_message_encode(message, room);
    write_sealed(self, two ? CURVE_FLAG_MORE : 0, wire_writer_span(room), out);
    if (two)
        write_sealed(self, 0, buf_span(message->payload), out);
}

void zmtp_send_written(struct zmtp *self, struct span frames, struct wire_writer *out)
{
    struct frame frame;
    if (self->keys == NULL) {
        wire_write_raw(out, frames);
        return;
    }
    while (zmtp_take_frame(&frames, &frame) == ZMTP_MESSAGE)
        write_sealed(self, (frame.flags & FLAG_MORE) != 0 ? CURVE_FLAG_MORE : 0, frame.bytes, out);
}

/* The bytes in a box, and its flags. NULL: it does not open. */
static struct buf *open_frame(struct zmtp_keys *keys, struct span sealed, uint8_t *flags)
{
    uint8_t *plain;
    if (sealed.size < CURVE_MESSAGE_OVERHEAD)
        return NULL;
    struct buf *opened = buf_new(sealed.size, &plain);
    if (!curve_open(&keys->curve, sealed, plain)) {
        buf_unref(&opened);
        return NULL;
    }
    *flags = plain[CURVE_FLAGS_AT];
    opened->data += CURVE_MESSAGE_OVERHEAD;
    opened->size -= CURVE_MESSAGE_OVERHEAD;
    return opened;
}

/* Takes one frame of a message. Returns ZMTP_NOTHING if more frames follow, or if the message was
 * reported as malformed already. */
static enum zmtp_event take_part(struct zmtp_keys *keys, struct buf *part, bool more,
                                 struct wire_message *message)
{
    enum progress before = keys->progress;
    keys->progress = more ? REST_IS_SKIPPED : HEAD_IS_DUE;
    if (before == REST_IS_SKIPPED)
        return ZMTP_NOTHING;
    if (before == PAYLOAD_IS_DUE && more)
        return ZMTP_MALFORMED;
    if (before == HEAD_IS_DUE && (part->size > WIRE_HEAD_BYTES_MAX ||
                                  wire_message_decode(buf_span(part), &keys->head) != WIRE_OK ||
                                  wire_type_has_payload(keys->head.type) != more))
        return ZMTP_MALFORMED;
    if (more) {
        keys->progress = PAYLOAD_IS_DUE;
        return ZMTP_NOTHING;
    }
    *message = keys->head;
    message->payload = before == PAYLOAD_IS_DUE ? buf_ref(part) : NULL;
    return ZMTP_MESSAGE;
}

static enum zmtp_event read_sealed(struct zmtp *self, struct span *in, struct wire_writer *out,
                                   struct wire_message *message)
{
    struct frame frame;
    enum zmtp_event event;
    while ((event = zmtp_take_frame(in, &frame)) == ZMTP_MESSAGE) {
        uint8_t flags, room[PONG_BYTES];
        struct buf *part = open_frame(self->keys, frame.bytes, &flags);
        if (part == NULL)
            return ZMTP_BAD;
        bool is_command = (flags & CURVE_FLAG_COMMAND) != 0;
        struct span pong = is_command ? zmtp_pong(buf_span(part), room) : span_of(NULL, 0);
        if (pong.size > 0)
            write_sealed(self, CURVE_FLAG_COMMAND, pong, out);
        event = is_command ? ZMTP_NOTHING
                           : take_part(self->keys, part, (flags & CURVE_FLAG_MORE) != 0, message);
        buf_unref(&part);
        if (event != ZMTP_NOTHING)
            break;
    }
    return event;
}

/* A door stops when the handshake ends, so that it can schedule handshakes apart from messages. */
enum zmtp_event zmtp_keys_read(struct zmtp *self, struct span *in, struct wire_writer *out,
                               struct wire_message *message)
{
    if (self->stage == ZMTP_OPEN)
        return read_sealed(self, in, out, message);
    enum zmtp_event event =
        self->stage == ZMTP_GREETING ? read_greeting(self, in, out) : ZMTP_MESSAGE;
    while (event == ZMTP_MESSAGE && self->stage != ZMTP_OPEN)
        event = read_handshake(self, in, out);
    if (event != ZMTP_MESSAGE)
        return event;
    return self->side == ZMTP_ROUTER ? ZMTP_NOTHING : read_sealed(self, in, out, message);
}
