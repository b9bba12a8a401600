/* An address is not an identity. This judges whether an answer is from the node that its caller
 * meant, for the client core and for every tool. Pure. */
#ifndef MADKV_CLIENT_SENDER_H
#define MADKV_CLIENT_SENDER_H

#include "wire/cluster/shape.h"
#include "wire/log/message.h"

enum { CLIENT_ANY_PARTITION = WIRE_PARTITION_COUNT_MAX };

/* The node that a caller means. */
struct client_node {
    const char *address;          /* for clients; borrowed. NULL or empty: not known */
    uint64_t cluster;             /* 0: any */
    uint32_t group;               /* or CLIENT_ANY_PARTITION, in any incarnation */
    wire_replica replica;         /* WIRE_NO_REPLICA: any */
    wire_incarnation incarnation; /* of a partition */
};

enum client_sender {
    CLIENT_SENDER_MEANT,
    CLIENT_SENDER_LEFT_OVER, /* that server, of an earlier incarnation of its partition */
    CLIENT_SENDER_NEWER,     /* likewise of a later one, so the caller's shape is old */
    CLIENT_SENDER_STRANGER,  /* another node, or a node of another cluster */
};

/* Returns that node of the shape's cluster. A manager gets no address. */
struct client_node client_node_of(const struct wire_shape *shape, uint32_t group,
                                  wire_replica replica);
/* Returns the sender's cluster. Managers name theirs only in the figures of a STATUS, and only once
 * they have one; else it is 0. figures: empty for other messages. */
uint64_t client_sender_cluster(const struct wire_sender *sender, struct span figures);
/* A manager that names no cluster fits each. */
enum client_sender client_sender_judge(struct client_node meant, const struct wire_sender *sender,
                                       struct span figures);

#endif
