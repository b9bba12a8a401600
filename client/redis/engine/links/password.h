/* The password of a madkv-redis that serves an engine. Each process checks its own; the engine has
 * none. Pure.
 *
 * Until a client has said the password, it gets its answers from here. From then on the engine
 * gives all answers, so they keep their order. A script that returns the error replaces a command
 * with a wrong password, and after RESET each command that needs one. (Redis 8 would give no answer
 * to a wrong AUTH in a pipeline.) */
#ifndef MADKV_CLIENT_REDIS_ENGINE_PASSWORD_H
#define MADKV_CLIENT_REDIS_ENGINE_PASSWORD_H

#include "client/redis/base/resp.h"
#include "client/redis/engine/rules/scanner.h"

/* Of one client. Set `password`; the rest is zero. */
struct password {
    const char *password;        /* the right one; not owned */
    struct resp_reader reader;   /* of the next command */
    struct scanner scanner;      /* passes on one that is too large for the reader */
    bool is_known;               /* the client has said the password since its last RESET */
    bool is_forwarded;           /* the engine answers */
    struct wire_writer commands; /* for the engine; the caller takes them */
};

void password_free(struct password *self);
/* Takes commands off *in, and appends to `answers` or to self->commands. Returns false if the
 * connection has to close after those answers. */
bool password_check(struct password *self, struct span *in, struct wire_writer *answers);

#endif
