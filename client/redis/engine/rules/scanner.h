/* Finds where the commands or replies in a stream of Redis' protocol end, and the name of each
 * command. It keeps no other bytes, so values may have any size. Pure.
 *
 * It does not judge the bytes: Redis closes a connection whose commands are malformed. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_SCANNER_H
#define MADKV_CLIENT_REDIS_ENGINE_SCANNER_H

#include "wire/base/span.h"

enum { SCANNER_TEXT_BYTES = 32 }; /* holds any name, and any line with a size */

/* Set `has_replies`; the rest is zero. */
struct scanner {
    bool has_replies;              /* the stream has replies; else commands, maybe plain lines */
    char sign;                     /* the first byte of the command or reply */
    bool has_name;                 /* `name` is whole */
    char name[SCANNER_TEXT_BYTES]; /* the command's name, in lower case; "" for a plain line */
    char line[SCANNER_TEXT_BYTES]; /* the beginning of the current line */
    size_t line_size;              /* bytes of that beginning */
    uint64_t values_left;          /* values to come in this command or reply; 0: it has ended */
    uint64_t string_left;          /* bytes of the current string, with its CR LF */
};

/* Takes bytes off *in, up to the end of one command or reply. Returns true if that has ended. */
bool scanner_take(struct scanner *self, struct span *in);
/* Returns true if the name is a word of the list, which has a blank before and behind each. */
bool scanner_is_among(const char *name, const char *list);
/* Returns true if the command of that name changes no data, in any version of Redis. */
bool scanner_only_reads(const char *name);

#endif
