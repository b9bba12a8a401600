/* A door as an actor's channel. */
#include "actors/net/door.h"

static int channel_descriptor(const void *self)
{
    return door_descriptor(self);
}

static wire_time channel_deadline(const void *self)
{
    return door_deadline(self);
}

static enum frames_outcome channel_receive(void *self, struct wire_message *message)
{
    return door_receive(self, message);
}

static bool channel_send(void *self, const struct wire_client *to,
                         const struct wire_message *message, struct wire_writer *room)
{
    return door_send(self, to, message, room);
}

static void channel_flush(void *self)
{
    door_flush(self);
}

static void channel_close(void *self)
{
    struct door *door = self;
    door_close(&door);
}

const struct channel_ops door_channel = {
    .descriptor = channel_descriptor,
    .deadline = channel_deadline,
    .receive = channel_receive,
    .send = channel_send,
    .flush = channel_flush,
    .close = channel_close,
};
