/* The password of a madkv-redis that serves an engine. Each process checks its own, before it
 * forwards any byte of a client; the engine has none. Pure. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_PASSWORD_H
#define MADKV_CLIENT_REDIS_ENGINE_PASSWORD_H

#include "client/redis/base/resp.h"

enum password_verdict {
    PASSWORD_MISSING, /* the client has not said it yet */
    PASSWORD_RIGHT,   /* the client may go on */
    PASSWORD_QUIT,    /* close the connection, after the answer */
};

/* Takes commands off *in until one of them says the password. Appends the answers to `answers`,
 * and to `commands` a command that the engine has to answer: HELLO, without the password. */
enum password_verdict password_check(const char *password, struct resp_reader *reader,
                                     struct span *in, struct wire_writer *answers,
                                     struct wire_writer *commands);

#endif
