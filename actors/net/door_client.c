#include "actors/net/door_client.h"

enum {
    ROOM_MIN = 2048,             /* bytes; most calls fit */
    READ_MAX = 64 * 1024,        /* read at a time, so that every client has its turn */
    READS_MAX = 16,              /* reads that drain the input before a close */
    PEER_ROOM = 512 * 1024,      /* bytes; a batch of many calls takes one read */
    ROOM_SLACK = READ_MAX + 1024 /* beyond the largest message */
};

bool door_client_fill(struct door_client *self, size_t bytes_max)
{
    struct wire_stream *stream = &self->tcp.stream;
    size_t before = door_client_untaken(self);
    bool was_full = self->filled_room && stream->in.capacity < WIRE_PORT_KEPT_BYTES;
    enum wire_intake intake =
        self->is_named ? wire_stream_receive(stream, PEER_ROOM, PEER_ROOM / 2, PEER_ROOM)
                       : wire_stream_receive(stream, ROOM_MIN, was_full ? SIZE_MAX : ROOM_MIN / 2,
                                             bytes_max < READ_MAX ? bytes_max : READ_MAX);
    self->filled_room = stream->in.size == stream->in.capacity;
    self->ends |= intake == WIRE_INTAKE_ENDED;
    self->may_have_more = self->is_named && door_client_untaken(self) - before >= PEER_ROOM / 2;
    return intake != WIRE_INTAKE_BROKEN && stream->in.size < 2 * WIRE_FRAME_BYTES_MAX + ROOM_SLACK;
}

enum zmtp_event door_client_next(struct door_client *self, struct wire_message *message)
{
    struct wire_stream *stream = &self->tcp.stream;
    if (door_client_untaken(self) == 0)
        return ZMTP_NOTHING;
    struct span rest = wire_stream_rest(stream);
    enum zmtp_event event = zmtp_read(&self->zmtp, &rest, &stream->out, message);
    stream->in_read = stream->in.size - rest.size;
    /* Shrink the buffer: after a large message it might stay large for long. */
    if (event == ZMTP_NOTHING || rest.size == 0)
        wire_stream_shrink(stream, self->is_named ? PEER_ROOM : WIRE_PORT_KEPT_BYTES);
    return event;
}

/* Drains the input first. Closing a socket with unread input resets the connection, and the client
 * would lose its unread answers. */
void door_client_hang_up(const struct door_client *self)
{
    char rest[READ_MAX];
    int file = self->tcp.stream.descriptor;
    shutdown(file, SHUT_WR);
    for (int i = 0; i < READS_MAX && recv(file, rest, sizeof rest, MSG_DONTWAIT) > 0; i++)
        continue;
}
