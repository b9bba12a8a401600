/* Inside the commands without keys (talk*.c): those that have subcommands. */
#ifndef MADKV_CLIENT_REDIS_TALK_INSIDE_H
#define MADKV_CLIENT_REDIS_TALK_INSIDE_H

#include "client/redis/commands/command_inside.h"
#include "client/redis/commands/session.h"

/* A subcommand, such as CLIENT ID. */
struct branch {
    const char *name;                    /* in lower case */
    int arity;                           /* words with both names; below 0: at least so many */
    const char *arguments;               /* as HELP shows them */
    const char *help;                    /* a line for people */
    void (*talk)(const struct run *run); /* as of struct command */
};

/* Does what the second word says. The branches lack HELP, which each command has. */
void talk_branch(const struct run *run, const struct branch *branches, size_t count);

/* Commands of talk_server.c. */
void talk_time(const struct run *run);
void talk_info(const struct run *run);
void talk_config(const struct run *run);
void talk_command(const struct run *run);

/* Subcommands of CLIENT in talk_tracking.c. */
void talk_tracking(const struct run *run);
void talk_caching(const struct run *run);
void talk_getredir(const struct run *run);
void talk_trackinginfo(const struct run *run);
/* The answer to CLIENT GETREDIR. */
int64_t talk_redirect_of(const struct session *session);

#endif
