/* Reads the lines that the engine and its keeper print. Pure. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_OUTPUT_H
#define MADKV_CLIENT_REDIS_ENGINE_OUTPUT_H

#include <stddef.h>

enum { OUTPUT_LINE_BYTES = 200 }; /* are kept of a line */

/* All zero at first. */
struct output {
    char said[OUTPUT_LINE_BYTES];      /* the last whole line */
    char saying[OUTPUT_LINE_BYTES];    /* the line after it, so far */
    char cause[2 * OUTPUT_LINE_BYTES]; /* why Redis cannot load its files; empty: not known */
    size_t matched;                    /* last bytes that may begin a reason for closing a client */
    bool lacks_room;                   /* a line told of a full file system */
};

/* Takes the next byte. Returns true if the engine has just said that it closed a client because of
 * unread replies; `saying` then describes that client. */
bool output_take_byte(struct output *self, char byte);

#endif
