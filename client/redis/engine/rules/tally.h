/* Counts the commands and replies of one connection to the engine, to tell which replies the log
 * needs: those up to the reply to the last command that may change data. Pure.
 *
 * A missing reply (CLIENT REPLY OFF) only puts further ones into the log. A subscriber gets more
 * replies than it sends commands, so the log needs all from its first such command on. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_TALLY_H
#define MADKV_CLIENT_REDIS_ENGINE_TALLY_H

#include "client/redis/engine/rules/scanner.h"

/* Zero-initialised, it stands for a new connection. */
struct tally {
    struct scanner commands, replies; /* a scanner for each direction */
    uint64_t asked, answered;         /* whole commands and replies so far */
    uint64_t needed;                  /* the log needs so many replies */
    bool is_uncounted;                /* replies may outnumber commands */
};

void tally_take_commands(struct tally *self, struct span bytes);
/* Returns how many of the first bytes the log needs. */
size_t tally_take_replies(struct tally *self, struct span bytes);

#endif
