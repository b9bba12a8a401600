/* One client's connection at the door (actors/door.h): bytes in, messages out. Only the door
 * includes it. */
#ifndef MADKV_ACTORS_DOOR_CLIENT_H
#define MADKV_ACTORS_DOOR_CLIENT_H

#include "wire/port.h"
#include "wire/zmtp_keys.h"

struct door_client {
    struct wire_port_client tcp; /* its connection */
    uint32_t place;              /* among the door's clients */
    uint64_t number;             /* of the connection, since the process began */
    struct zmtp zmtp;            /* how far it is */
    enum wire_right right;       /* of its key, once it is open */
    wire_time came_at;           /* its greeting is due from then on */
    wire_time heard_at;          /* when it came or sent something last */
    bool ends;                   /* it will send no more; what it sent is still taken */
    bool is_deaf;                /* it takes no answers any more; likewise */
    bool is_paused;              /* its input waits until it has read more */

    bool has_turn;                 /* it is among those whose input is looked at */
    struct door_client *next_turn; /* the one after it there */
    bool is_dirty;                 /* it is among those with something new to write */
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

/* Bytes that it sent and that were not taken yet: of a message that has not ended, mostly. */
static inline size_t door_client_untaken(const struct door_client *self)
{
    return wire_stream_untaken(&self->tcp.stream);
}

/* Takes what the connection has, some 64 KB at most. False: it is broken. */
bool door_client_fill(struct door_client *self);
/* The next message among that; see zmtp_read. */
enum zmtp_event door_client_next(struct door_client *self, struct wire_message *message);
/* Before it is closed on purpose: what it was sent stays readable there. */
void door_client_hang_up(const struct door_client *self);

#endif
