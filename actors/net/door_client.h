/* One client's connection at the door (actors/net/door.h): bytes in, messages out. Only the door
 * includes it. */
#ifndef MADKV_ACTORS_DOOR_CLIENT_H
#define MADKV_ACTORS_DOOR_CLIENT_H

#include "wire/net/port.h"
#include "wire/net/zmtp_keys.h"

/* Only door_memory.c writes it. */
struct door_charge {
    size_t unread, untaken; /* its part of the sums in struct door_memory */
    size_t judged;          /* bytes of its unfinished message at the last check; 0: it had none */
    bool has_stalled;       /* as of that check */
    bool has_permit;        /* to go on with a large message */
    bool waits;             /* for one ... */
    TAILQ_ENTRY(door_client) link; /* ... in this queue */
};

struct door_client {
    struct wire_port_client tcp;        /* its connection */
    uint32_t place;                     /* among the door's clients */
    uint64_t number;                    /* of the connection, since the process began */
    struct zmtp zmtp;                   /* the protocol's state */
    bool is_named;                      /* it is a peer, and goes by zmtp.identity */
    enum wire_right right;              /* of its key, once it is open */
    char prefix[WIRE_PREFIX_BYTES];     /* of that right; empty: none */
    uint64_t salt;                      /* as in struct wire_client */
    struct wire_client_address address; /* likewise */
    wire_time came_at;                  /* the timeout for its greeting counts from here */
    wire_time heard_at;                 /* when it came or sent something last */
    struct door_charge charge;          /* its memory */
    bool ends;                          /* it will send no more; what it sent is still taken */
    bool may_have_more;                 /* it is a peer, and the last read of its input was large */
    bool filled_room;                   /* the last read did, so the next one gets more */
    bool is_deaf;                       /* it takes no more answers; its input is still read */
    bool is_paused;                     /* its input waits until it has read more */

    bool has_turn;                 /* it is in the queue of turns */
    struct door_client *next_turn; /* the next one in that queue */
    bool is_dirty;                 /* it is in the list of clients with new output */
    struct door_client *next_dirty;
    struct door_client *next_closed; /* among those that are closed and not freed yet */
};

static inline bool door_client_is_open(const struct door_client *self)
{
    return wire_stream_is_open(&self->tcp.stream);
}

static inline size_t door_client_unread(const struct door_client *self)
{
    return wire_stream_unsent(&self->tcp.stream);
}

/* Returns the bytes received and not parsed yet: mostly an unfinished message. */
static inline size_t door_client_untaken(const struct door_client *self)
{
    return wire_stream_untaken(&self->tcp.stream);
}

/* Reads up to about 64 KB from the connection, and at most `bytes_max`; more from a peer. Returns
 * false if the connection is broken. */
bool door_client_fill(struct door_client *self, size_t bytes_max);
/* Parses the next message from those bytes; see zmtp_read. */
enum zmtp_event door_client_next(struct door_client *self, struct wire_message *message);
/* Call it before closing on purpose, so that the client can still read what it was sent. */
void door_client_hang_up(const struct door_client *self);

#endif
