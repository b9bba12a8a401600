/* Inside the commands without keys (talk*.c): those that have subcommands. */
#ifndef MADKV_CLIENT_REDIS_TALK_INSIDE_H
#define MADKV_CLIENT_REDIS_TALK_INSIDE_H

#include "client/redis/session.h"

/* A subcommand, such as CLIENT ID. */
struct branch {
    const char *name;      /* in lower case */
    int arity;             /* words with both names; below 0: at least so many */
    const char *arguments; /* as HELP shows them */
    const char *help;      /* a line for people */
    /* As of struct kind. */
    void (*talk)(struct session *session, const struct statement *said,
                 const struct resp_answer *answer);
};

struct branches {
    const struct branch *all; /* but for HELP, which each command has */
    size_t count;             /* how many */
};

/* Does what the second word says. */
void talk_branch(const struct branches *branches, struct session *session,
                 const struct statement *said, const struct resp_answer *answer);

/* Commands of talk_server.c. */
void talk_time(struct session *session, const struct statement *said,
               const struct resp_answer *answer);
void talk_info(struct session *session, const struct statement *said,
               const struct resp_answer *answer);
void talk_config(struct session *session, const struct statement *said,
                 const struct resp_answer *answer);
void talk_command(struct session *session, const struct statement *said,
                  const struct resp_answer *answer);

/* Subcommands of CLIENT in talk_tracking.c. */
void talk_tracking(struct session *session, const struct statement *said,
                   const struct resp_answer *answer);
void talk_caching(struct session *session, const struct statement *said,
                  const struct resp_answer *answer);
void talk_getredir(struct session *session, const struct statement *said,
                   const struct resp_answer *answer);
void talk_trackinginfo(struct session *session, const struct statement *said,
                       const struct resp_answer *answer);
/* The answer to CLIENT GETREDIR. */
int64_t talk_redirect_of(const struct session *session);

#endif
