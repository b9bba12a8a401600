/* A door, and clients at it, for its tests. The test's own thread is the actor's: the door moves
 * only while one of the functions that say so serves it. */
#ifndef MADKV_TESTS_ACTORS_DOOR_STAND_H
#define MADKV_TESTS_ACTORS_DOOR_STAND_H

#include <check.h>

#include "actors/net/door.h"

enum {
    STAND_GREETING_BYTES = 64, /* of the door, ... */
    STAND_HELLO_BYTES = 107,   /* ... and with its READY */
    STAND_HEARTBEAT_MS = 20,   /* between two of a DEALER that sends any */
    STAND_PONG_MS = 2000       /* without an answer for so long it closes its connection */
};

/* A DEALER's greeting and READY, written by hand. */
extern const char stand_hello[];
extern const size_t stand_hello_bytes;

struct stand {
    struct door *door;
    void *context; /* of the DEALERs */
    char address[DOOR_ADDRESS_BYTES];
    struct wire_writer scratch; /* to encode in */
    unsigned taken;             /* messages that the door gave out */
    unsigned faults;            /* what it gave out instead */
    bool is_silent;             /* serving does not answer */
    size_t answer_bytes;        /* in each answer; 0: what was asked, again */
};

void stand_open(struct stand *self);
/* The door may be closed already. */
void stand_close(struct stand *self);

/* The door's figure of that name. */
uint64_t stand_figure(struct stand *self, const char *name);

/* --- the actor's side ------------------------------------------------------------------------ */

/* The next message, taken while the door is served for as long as it takes. The caller's. */
void stand_take(struct stand *self, struct wire_message *message);
/* One round: all messages are taken and answered. Before, it waits some milliseconds if there is
 * none. */
void stand_serve(struct stand *self);
/* Answers a request with so many bytes. False: refused. */
bool stand_answer(struct stand *self, const struct wire_message *request, size_t size);
/* Serves until the figure has that value. */
void stand_serve_until(struct stand *self, const char *figure, uint64_t value);

/* --- clients --------------------------------------------------------------------------------- */

/* A DEALER of libzmq. heartbeat_ms: 0 for none. */
void *stand_dealer(struct stand *self, int heartbeat_ms);
void stand_ask(struct stand *self, void *dealer, uint64_t tag, size_t size);
/* Serves until the answer to that tag is there; it must have so many bytes. */
void stand_hear(struct stand *self, void *dealer, uint64_t tag, size_t size);

/* A connection on which nothing was said. */
int stand_connect(struct stand *self);
/* One past the handshake, served meanwhile. */
int stand_connect_dealer(struct stand *self);
/* All of it at once; the kernel must take it. */
void stand_say(int peer, const void *bytes, size_t size);
/* Serves until so many bytes came, or the other side hung up: how many there are. */
size_t stand_listen(struct stand *self, int peer, void *bytes, size_t size);
/* Requests with tags from `first` on, as bytes. */
void stand_write_requests(struct wire_writer *out, uint64_t first, unsigned count, size_t size);
/* Closes it so that the other side is told of a reset. */
void stand_reset(int peer);

#endif
