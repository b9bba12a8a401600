#include "client/core/sender.h"

#include "wire/base/figures.h"

struct client_node client_node_of(const struct wire_shape *shape, uint32_t group,
                                  wire_replica replica)
{
    struct client_node node = {.cluster = shape->map.cluster, .group = group, .replica = replica};
    if (group != WIRE_GROUP_MANAGERS) {
        node.address = wire_shape_address(shape, group, replica);
        node.incarnation = shape->lifecycles[group].incarnation;
    }
    return node;
}

uint64_t client_sender_cluster(const struct wire_sender *sender, struct span figures)
{
    struct wire_figure named;
    if (sender->group != WIRE_GROUP_MANAGERS) /* a manager signs with a hash of its flags */
        return sender->cluster;
    return wire_figure_find(figures, "map.cluster", &named) ? named.number : 0;
}

enum client_sender client_sender_judge(struct client_node meant, const struct wire_sender *sender,
                                       struct span figures)
{
    const uint64_t cluster = client_sender_cluster(sender, figures);
    const bool is_manager = sender->group == WIRE_GROUP_MANAGERS;
    const bool is_any = meant.group == CLIENT_ANY_PARTITION;
    const bool fits_cluster =
        meant.cluster == 0 || cluster == meant.cluster || (is_manager && cluster == 0);
    const bool fits_group = is_any ? !is_manager : sender->group == meant.group;
    const bool fits_replica = meant.replica == WIRE_NO_REPLICA || sender->replica == meant.replica;
    if (!fits_cluster || !fits_group || !fits_replica)
        return CLIENT_SENDER_STRANGER;
    if (is_manager || is_any || sender->incarnation == meant.incarnation)
        return CLIENT_SENDER_MEANT;
    return sender->incarnation < meant.incarnation ? CLIENT_SENDER_LEFT_OVER : CLIENT_SENDER_NEWER;
}
