/* What was said: a command of the table with its words, which it owns. */
#ifndef MADKV_CLIENT_REDIS_STATEMENT_H
#define MADKV_CLIENT_REDIS_STATEMENT_H

#include "client/redis/base/resp.h"

#define SCRIPT_SHA_BYTES 41 /* 40 digits and a NUL */

struct command;

/* The script of EVAL, EVALSHA or SCRIPT LOAD. */
struct statement_script {
    struct buf *text;           /* one reference; NULL: EVALSHA names an unknown script */
    char sha[SCRIPT_SHA_BYTES]; /* of the text */
    bool is_new;                /* the process for scripts cannot have the text yet */
    uint64_t seed; /* of math.random: a script that runs again must draw the same numbers */
};

struct statement {
    const struct command *command;  /* which command */
    struct span *words;             /* its name first */
    size_t count;                   /* how many */
    uint32_t *pairs;                /* by key of the command: which pair of the execution it is */
    size_t bytes;                   /* memory that this takes, without `script` */
    unsigned database;              /* of its keys ... */
    unsigned database_last;         /* ... and of the last one, for which COPY may name another */
    struct statement_script script; /* of a COMMAND_SCRIPT */
};

/* Copies the words. Its keys are in database 0. */
struct statement *statement_new(const struct command *command, const struct resp_reader *reader);
struct statement *statement_of(const struct command *command, const struct span *words,
                               size_t count);
void statement_free(struct statement **self);
/* Its keys are in that database. */
void statement_enter(struct statement *said, unsigned database);
/* NULL, or why no command can have such keys or values. */
const char *statement_fault(const struct statement *said);

/* The memory that it takes, with the text of its script. */
size_t statement_bytes(const struct statement *said);

/* The keys among its words. */
size_t statement_key_count(const struct statement *said);
struct span statement_key(const struct statement *said, size_t index);
/* As it is in the store (database.h). */
struct span statement_stored_key(const struct statement *said, size_t index);

#endif
