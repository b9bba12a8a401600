/* Finds the Redis or Valkey that serves as the engine, and asks it for its version. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_PROGRAM_H
#define MADKV_CLIENT_REDIS_ENGINE_PROGRAM_H

#include <limits.h>
#include <sys/types.h>

#include "client/redis/engine/rules/pairs.h"

/* Debian's redis-tools has the server under the name of a checker. It serves if it is called so. */
#define PROGRAM_NAME "redis-server"
#define PROGRAM_CHECKER_NAME "redis-check-rdb"

struct program {
    char path[PATH_MAX];           /* absolute, without symbolic links */
    struct engine_version version; /* as it says */
};

/* Looks for the program `given` on PATH, or for a usual one if that is NULL. Returns false if there
 * is none. */
bool program_find(struct program *self, const char *given);
/* Sets the version. Returns false if the program prints none of Redis or Valkey. */
bool program_ask_version(struct program *self);

/* Starts a program in a session of its own, without environment, with `input` as stdin (-1: as
 * ours), `output` as stdout and stderr, and no other file. Returns its id, or -1 with errno. */
pid_t program_start(const char *path, char *const *arguments, int input, int output);
/* Kills all processes of that session, and waits for the first one. */
void program_kill(pid_t pid);

#endif
