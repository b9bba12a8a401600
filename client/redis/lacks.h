/* Commands that clients wanted and there are none, so that a line tells of each once. Pure. */
#ifndef MADKV_CLIENT_REDIS_LACKS_H
#define MADKV_CLIENT_REDIS_LACKS_H

#include <stdbool.h>

#define LACKS_MAX 64 /* names; of further ones nobody is told */

struct lacks;

struct lacks *lacks_new(void);
void lacks_free(struct lacks **self);
/* True: it is new. The name has less than SESSION_LACKS_BYTES. */
bool lacks_add(struct lacks *self, const char *name);

#endif
