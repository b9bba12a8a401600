/* Sends one message to each server of a cluster, and waits for their answers for up to a second. */
#ifndef MADKV_TOOLS_ADMIN_BROADCAST_H
#define MADKV_TOOLS_ADMIN_BROADCAST_H

#include "wire/cluster/shape.h"
#include "wire/log/message.h"

struct broadcast {
    size_t asked, answered; /* servers */
};

/* Fills in the sender of each copy. */
struct broadcast broadcast_to_servers(const struct wire_shape *shape,
                                      const struct wire_message *message);

#endif
