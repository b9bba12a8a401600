/* Commands that are missing here: which of them Redis has, and a set of names, so that the log
 * tells of each once. Pure. */
#ifndef MADKV_CLIENT_REDIS_LACKS_H
#define MADKV_CLIENT_REDIS_LACKS_H

#include "wire/base/pack.h"

#define LACKS_MAX 64        /* names in a set; it drops further ones */
#define LACKS_NAME_BYTES 48 /* of a command and its subcommand, with a NUL */

struct lacks;

struct lacks *lacks_new(void);
/* *self may be NULL. */
void lacks_free(struct lacks **self);
/* Writes a command and its subcommand, which may be empty, in capitals. False: these words are no
 * name that is safe in a log, and `name` is untouched. */
bool lacks_name(struct span command, struct span subcommand, char name[LACKS_NAME_BYTES]);
/* Returns true if Redis 7 has the command that lacks_name wrote, and madkv-redis does not. */
bool lacks_is_of_redis(const char *name);
/* Returns true if an engine refuses the command that lacks_name wrote. The ban itself is in the
 * engine's settings (child_files.c). */
bool lacks_is_banned(const char *name);
/* Adds a name that lacks_name wrote. True: it is new. */
bool lacks_add(struct lacks *self, const char *name);
/* How many names there are; 0 for NULL. */
size_t lacks_count(const struct lacks *self);
/* The names, in the order in which they came. */
const char *lacks_at(const struct lacks *self, size_t index);

#endif
