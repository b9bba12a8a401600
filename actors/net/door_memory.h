/* The memory that a door's clients take with unfinished messages and unread answers. Only the door
 * includes it.
 *
 * The door pushes back long before its limit, so that it need not close a sound connection:
 *
 *     unfinished messages above 1/8   only a few clients at a time may go on with a large one
 *     all above 1/4                   a client that is behind gets BUSY for a large read
 *     unread answers above 1/2        the door is *congested*, and the API begins no large read
 *     all above 3/4                   any client gets BUSY for a large read
 *     all above the limit             a client is closed
 *
 * A client that has stalled holds no other one up. Its bytes count only in the second and the last
 * line, and it is the first to be closed. */
#ifndef MADKV_ACTORS_DOOR_MEMORY_H
#define MADKV_ACTORS_DOOR_MEMORY_H

#include "actors/net/door_client.h"

struct door_memory {
    struct wire_port *port;            /* has the sum over all clients */
    uint64_t limit;                    /* of that sum */
    uint64_t unread, untaken;          /* of the clients that have not stalled */
    unsigned permits;                  /* clients that may go on with a large message */
    TAILQ_HEAD(, door_client) waiting; /* for a permit; the door does not read from them */
};

void door_memory_init(struct door_memory *self, struct wire_port *port, uint64_t limit);
/* Call it after each change of the client's buffers. */
void door_memory_charge(struct door_memory *self, struct door_client *client);
/* Call it about once a second: it finds out whether the client has stalled. */
void door_memory_judge(struct door_memory *self, struct door_client *client, wire_time now);

/* Returns how many bytes to read from the client now. With 0 it waits, until door_memory_resume
 * returns it. */
size_t door_memory_allow(struct door_memory *self, struct door_client *client);
struct door_client *door_memory_resume(struct door_memory *self);
/* The client's message is whole, or its connection has ended. */
void door_memory_release(struct door_memory *self, struct door_client *client);

bool door_memory_is_congested(const struct door_memory *self);
/* Returns false if the answer to a read is to be replaced by BUSY. */
bool door_memory_takes_answer(const struct door_memory *self, const struct door_client *client,
                              size_t bytes);
/* Returns the client to close, or NULL if all are within the limit. */
struct door_client *door_memory_find_surplus(const struct door_memory *self);

#endif
