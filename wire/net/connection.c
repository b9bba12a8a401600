#include "wire/net/connection.h"

#include <assert.h>

#include "wire/net/zmtp_keys.h"

const struct wire_keys *wire_connection_keys(const struct wire_connection *self)
{
    return self->keys != NULL ? self->keys : wire_keys_default();
}

bool wire_connection_open(struct wire_connection *self, int epoll, void *owner,
                          const struct wire_ends *ends)
{
    const struct wire_keys *keys = wire_connection_keys(self);
    self->zmtp = (struct zmtp){.identity = self->identity};
    self->refusal = ZMTP_NOT_REFUSED;
    if (!wire_stream_open(&self->stream, epoll, owner, ends))
        return false;
    if (keys != NULL && self->way < keys->count)
        zmtp_keys_connect(&self->zmtp, keys, self->way, &self->stream.out);
    else
        zmtp_write_hello_of(&self->zmtp, &self->stream.out);
    return true;
}

/* The way for the next attempt; 0: there is no other. libzmq closes without a word on a HELLO that
 * it cannot open, even before its own greeting. So a silent end after our HELLO went out counts like "other cluster". */
static size_t next_way(const struct wire_connection *self)
{
    const struct wire_keys *keys = wire_connection_keys(self);
    enum zmtp_refusal refusal = self->zmtp.refusal;
    if (self->zmtp.keys == NULL || refusal == ZMTP_UNLISTED)
        return 0;
    if (refusal == ZMTP_PEER_IS_PLAIN)
        return keys->is_optional ? keys->count : 0;
    const bool has_tried =
        self->zmtp.stage == ZMTP_READY ||
        (self->zmtp.stage == ZMTP_GREETING && self->stream.has_ended && wire_stream_unsent(&self->stream) == 0);
    return has_tried && self->way + 1 < keys->count ? self->way + 1 : 0;
}

void wire_connection_close(struct wire_connection *self)
{
    if (wire_connection_is_open(self)) {
        bool fell_back = self->way > 0 && self->zmtp.keys == NULL;
        self->way = next_way(self);
        self->refusal = self->way == 0 && !fell_back ? self->zmtp.refusal : ZMTP_NOT_REFUSED;
    }
    zmtp_keys_end(&self->zmtp);
    wire_stream_close(&self->stream);
}

void wire_connection_send(struct wire_connection *self, const struct wire_message *message,
                          struct wire_writer *room)
{
    assert(self->zmtp.stage == ZMTP_OPEN);
    zmtp_send(&self->zmtp, message, room, &self->stream.out);
}

enum zmtp_event wire_connection_next(struct wire_connection *self, struct wire_message *message)
{
    struct wire_stream *stream = &self->stream;
    struct span rest = wire_stream_rest(stream);
    enum zmtp_event event = zmtp_read(&self->zmtp, &rest, &stream->out, message);
    stream->in_read = stream->in.size - rest.size;
    return event;
}
