/* Lines for the log about commands that madkv-redis refuses, although Redis would run them: pure.
 * Many programs ignore such an error. Each line comes once, and names the flag that helps, if any
 * does. The lines are few and short, and have only printable ASCII, whatever clients send. */
#ifndef MADKV_CLIENT_REDIS_REFUSALS_H
#define MADKV_CLIENT_REDIS_REFUSALS_H

#include "client/redis/base/lacks.h"

/* Set the first two fields, and zero the others. */
struct refusals {
    void (*say)(void *argument, const char *line); /* logs a line */
    void *argument;                                /* of `say` */
    struct lacks *missing; /* commands that the log has named as missing; NULL: none yet */
    struct lacks *refused; /* the others, each with the kind of its error; likewise */
};

void refusals_end(struct refusals *self);
/* A client or a script has called a command that it cannot use. lacks_name wrote the name. */
void refusals_tell_missing(struct refusals *self, const char *name, bool in_script);
/* Call it with the answer to each command, whose name is that of the table. */
void refusals_tell_answer(struct refusals *self, const char *command, struct span answer);

#endif
