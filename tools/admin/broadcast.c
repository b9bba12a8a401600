#include "tools/admin/broadcast.h"

#include "client/net/link.h"
#include "tools/admin/retry.h"
#include "tools/admin/survey.h"

enum { LOT = 64, LOOK_MS = 2 }; /* so many connections are open at a time */

struct call {
    struct client_link *link; /* NULL: it is over */
    struct wire_sender sender;
    bool is_sent;
};

/* Returns true once the server has answered. */
static bool work(struct call *call, const struct wire_message *message)
{
    struct wire_message copy = *message, answer;
    if (client_link_next(call->link, &answer)) {
        wire_message_clear(&answer);
        client_link_close(&call->link, 0);
        return true;
    }
    copy.sender = call->sender;
    call->is_sent = call->is_sent || client_link_send(call->link, &copy);
    return false;
}

static size_t send_lot(const struct wire_shape *shape, uint32_t first,
                       const struct wire_message *message)
{
    struct retry retry = {.pause_ms = LOOK_MS, .deadline = client_clock() + STATUS_MS * WIRE_MS};
    struct call calls[LOT] = {0};
    size_t count = 0, answered = 0;
    for (; count < LOT && first + count < shape->map.server_count; count++) {
        const uint32_t partition = (first + (uint32_t)count) / shape->map.server_rf;
        calls[count].link = client_link_open(shape->map.servers[first + count].address);
        calls[count].sender =
            (struct wire_sender){.role = WIRE_ROLE_CLIENT,
                                 .cluster = shape->map.cluster,
                                 .group = partition,
                                 .incarnation = shape->lifecycles[partition].incarnation};
    }
    do {
        for (size_t i = 0; i < count; i++)
            answered += calls[i].link != NULL && work(&calls[i], message);
    } while (answered < count && retry_wait(&retry));
    for (size_t i = 0; i < count; i++)
        client_link_close(&calls[i].link, 0);
    return answered;
}

struct broadcast broadcast_to_servers(const struct wire_shape *shape,
                                      const struct wire_message *message)
{
    struct broadcast result = {.asked = shape->map.server_count};
    for (uint32_t first = 0; first < shape->map.server_count; first += LOT)
        result.answered += send_lot(shape, first, message);
    return result;
}
