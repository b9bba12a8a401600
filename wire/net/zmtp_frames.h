/* Greetings, frames and properties of ZMTP: what zmtp.c and zmtp_keys.c share. No other file
 * includes it. */
#ifndef MADKV_WIRE_ZMTP_FRAMES_H
#define MADKV_WIRE_ZMTP_FRAMES_H

#include "wire/net/zmtp.h"

enum {
    GREETING_BYTES = 64,
    VERSION_AT = 10,       /* in the greeting: major version, then the minor one */
    MECHANISM_AT = 12,     /* in the greeting: 20 bytes */
    AS_SERVER_AT = 32,     /* in the greeting: 1 from the server of CURVE */
    FLAG_MORE = 1,         /* further frames of the message follow */
    FLAG_LONG = 2,         /* the size takes 8 bytes */
    FLAG_COMMAND = 4,      /* the frame is a command, not part of a message */
    PONG_BYTES = 21,       /* the name, and up to 16 bytes of the PING's context */
    PROPERTIES_BYTES = 80, /* room for those that this side sends */
};

/* One frame; it points into the input. */
struct frame {
    uint8_t flags;     /* as above */
    struct span bytes; /* what it holds */
};

/* Appends flags and size; the caller appends so many bytes. */
void zmtp_write_frame_head(struct wire_writer *out, uint8_t flags, size_t size);
void zmtp_write_frame(struct wire_writer *out, uint8_t flags, struct span bytes);
/* Takes a whole frame off `in` and returns ZMTP_MESSAGE. ZMTP_NOTHING and ZMTP_BAD leave `in`
 * untouched. */
enum zmtp_event zmtp_take_frame(struct span *in, struct frame *frame);

/* mechanism: NULL or CURVE. */
void zmtp_write_greeting(const char *mechanism, bool as_server, struct wire_writer *out);
/* Returns ZMTP_MESSAGE if `in` begins with a whole greeting. */
enum zmtp_event zmtp_see_greeting(struct span in);
/* Whether that greeting names this mechanism. */
bool zmtp_greets_with(struct span in, const char *mechanism);

/* Returns the properties that this side sends. */
struct span zmtp_properties(const struct zmtp *self, uint8_t room[PROPERTIES_BYTES]);
/* Returns true if the peer's properties are well-formed and fit this side. A ROUTER notes the
 * identity. */
bool zmtp_read_properties(struct zmtp *self, struct span properties);
/* Returns the PONG for a PING, and no bytes for any other command. */
struct span zmtp_pong(struct span command, uint8_t room[PONG_BYTES]);

/* zmtp_read for a connection with keys. If it turns the connection into a plain one, it returns
 * ZMTP_NOTHING, and the next zmtp_read goes on. */
enum zmtp_event zmtp_keys_read(struct zmtp *self, struct span *in, struct wire_writer *out,
                               struct wire_message *message);

#endif
