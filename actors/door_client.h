/* One client's connection at the door (actors/door.h): bytes in, bytes out. Only the door includes
 * it. */
#ifndef MADKV_ACTORS_DOOR_CLIENT_H
#define MADKV_ACTORS_DOOR_CLIENT_H

#include "wire/zmtp_keys.h"

struct door_client {
    int file;              /* the connection; -1: closed */
    uint32_t place;        /* among the door's clients */
    uint64_t number;       /* of the connection, since the process began */
    struct zmtp zmtp;      /* how far it is */
    enum wire_right right; /* of its key, once it is open */
    uint32_t events;       /* that the door waits for */
    wire_time heard_at;    /* when it came or sent something last */
    wire_time moved_at;    /* when it came, began to have something unread, or read some of that */
    int held;              /* bytes that the kernel held for it when it was looked at last */
    bool ends;             /* it will send no more; what it sent is still taken */
    bool is_deaf;          /* it takes no answers any more; likewise */
    bool is_paused;        /* its input waits until it has read more */

    uint8_t *in;                      /* received */
    size_t in_begin, in_end, in_room; /* bytes of it that were not taken yet, and room */
    struct wire_writer out;           /* to be written; the first out_begin bytes were */
    size_t out_begin;

    bool has_turn;                 /* it is among those whose input is looked at */
    struct door_client *next_turn; /* the one after it there */
    bool is_dirty;                 /* it is among those with something new to write */
    struct door_client *next_dirty;
    struct door_client *next_closed; /* among those that are closed and not freed yet */
};

static inline size_t door_client_unread(const struct door_client *self)
{
    return self->out.size - self->out_begin;
}

/* Bytes that it sent and that were not taken yet: of a message that has not ended, mostly. */
static inline size_t door_client_untaken(const struct door_client *self)
{
    return self->in_end - self->in_begin;
}

/* Takes what the connection has, some 64 KB at most. False: it is broken. */
bool door_client_fill(struct door_client *self);
/* The next message among that; see zmtp_read. */
enum zmtp_event door_client_next(struct door_client *self, struct wire_message *message);
/* Writes as much as the connection takes. False: it is broken. */
bool door_client_flush(struct door_client *self);
/* Whether it has read some of what the kernel holds for it, since this was last asked. Large
 * buffers have room for more long after a slow client began to read. */
bool door_client_has_read(struct door_client *self);
/* Before it is closed on purpose: what it was sent stays readable there. */
void door_client_hang_up(const struct door_client *self);
/* Closes the connection and gives memory back. */
void door_client_close(struct door_client *self);

#endif
