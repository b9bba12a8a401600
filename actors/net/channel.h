/* What an actor needs of a socket that speaks ZeroMQ's wire protocol without libzmq: a door
 * (actors/net/door.h) or a dealer (actors/net/dealer.h). The actor's own thread reads and writes
 * the connections, and nothing blocks. */
#ifndef MADKV_ACTORS_CHANNEL_H
#define MADKV_ACTORS_CHANNEL_H

#include "actors/net/frames.h"
#include "wire/base/pack.h"

struct channel_ops {
    /* Returns a descriptor that is readable while `receive` has work. It never changes. */
    int (*descriptor)(const void *self);
    /* Returns when `receive` has work even without that; WIRE_NEVER if it has none. */
    wire_time (*deadline)(const void *self);
    /* As frames_receive. Call `flush` in the same round: a handshake may have queued bytes. */
    enum frames_outcome (*receive)(void *self, struct wire_message *message);
    /* As frames_send, but the message leaves only with `flush`. */
    bool (*send)(void *self, const struct wire_client *to, const struct wire_message *message,
                 struct wire_writer *room);
    void (*flush)(void *self);
    void (*close)(void *self);
};

#endif
