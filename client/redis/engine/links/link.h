/* A link: the connection over which one madkv-redis forwards all its clients to the owner. The
 * owner's own clients use one, too. One thread, never blocking.
 *
 * Links are encrypted by CurveZMQ (wire/net/curve.h), with key pairs that each process makes at its
 * start. The cluster vouches for both: the owner's public key stands in the owner pair, and that of
 * the other side in its ticket. Only a client that may write can put either there.
 *
 *     on the connection   size (4 bytes), then a command of the handshake or a sealed message
 *     message             its kind (1 byte), a number (8 bytes), then frames
 *     frame               id of a client (8 bytes), size (4 bytes), bytes; size 0: the client ends
 *
 * Ids of clients grow. A message to the owner has whole frames. The frames from the owner are one
 * stream of bytes (outbox.h), which messages and records may split anywhere. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_LINK_H
#define MADKV_CLIENT_REDIS_ENGINE_LINK_H

#include "client/redis/engine/rules/pairs.h"
#include "wire/net/curve.h"
#include "wire/net/stream.h"

/* A greeting of format 1 lacks this number. Its sender cannot pass a gap in the recorded replies
 * (recall.h), so the owner records all of them. */
#define LINK_FORMAT 2

#define LINK_FRAME_BYTES ((size_t)64 * 1024)  /* of a client in one frame, at most */
#define LINK_BATCH_BYTES ((size_t)128 * 1024) /* of frames; then a message is sent */
#define LINK_GREETING_TIME (10 * WIRE_SECOND) /* for the handshake */
#define LINK_TICKET_PERIOD (10 * WIRE_SECOND) /* between two writes of a ticket, and two checks */
#define LINK_TICKET_TTL (3 * LINK_TICKET_PERIOD)

enum link_kind {
    LINK_COMMANDS = 'c', /* to the owner; the number acknowledges so many bytes of its stream */
    LINK_REPLIES = 'r',  /* from the owner: the next bytes of its stream */
    LINK_MARK = 'm',     /* from the owner, which serves; the number is struct inbox's `mark` */
};

/* What a madkv-redis says in the handshake. */
struct link_greeting {
    uint64_t token; /* of the owner that it wants */
    uint64_t id;    /* of this link; random */
    uint64_t
        previous;    /* its last link that had clients; the owner sends no MARK before that ends */
    uint64_t format; /* LINK_FORMAT of the sender */
};

enum link_step { LINK_HELLO, LINK_WELCOME, LINK_INITIATE, LINK_READY, LINK_OPEN };

struct link {
    struct wire_stream stream;     /* the connection */
    struct curve curve;            /* its keys; curve.client is the other side's, once it greeted */
    enum link_step step;           /* the command of the handshake that comes next */
    struct link_greeting greeting; /* as sent or received */
    struct wire_writer plain;      /* the last message that was received */
};

enum link_event {
    LINK_NOTHING, /* no further message has arrived in full */
    LINK_GREETED, /* of an owner: check the ticket, then call link_admit */
    LINK_MESSAGE,
    LINK_BAD, /* the bytes are forged, or of another program */
};

struct link_message {
    enum link_kind kind; /* see above */
    uint64_t number;     /* likewise */
    struct span bytes;   /* good until the next link_next */
};

/* Each begins the handshake on self->stream, which must be open. The keys outlive the link. */
void link_greet(struct link *self, const struct wire_keys *keys, struct link_greeting greeting);
void link_await(struct link *self, const struct wire_keys *keys);
void link_admit(struct link *self);
/* Closes the connection, if it is open. */
void link_close(struct link *self);
/* Has the kernel end a TCP connection whose other end is gone. */
void link_watch(int file);

/* Reads on in what self->stream has received; answers to the handshake go to its output. */
enum link_event link_next(struct link *self, struct link_message *message);
/* Appends a message to the stream's output. */
void link_send(struct link *self, const struct link_message *message);

void link_write_frame(struct wire_writer *out, uint64_t id, struct span bytes);
/* Takes a whole frame off `in`. Returns false if there is none. */
bool link_read_frame(struct span *in, uint64_t *id, struct span *bytes);

/* Orders structs whose first member is the id of a client, for tsearch. */
int link_compare_ids(const void *one, const void *other);

#endif
