/* What was said: a command of the table with its words, which it owns. */
#ifndef MADKV_CLIENT_REDIS_STATEMENT_H
#define MADKV_CLIENT_REDIS_STATEMENT_H

#include "client/redis/resp.h"

struct kind;

struct statement {
    const struct kind *kind; /* which command */
    struct span *words;      /* its name first */
    size_t count;            /* how many */
    uint32_t *pairs;         /* by key of the command: which pair of the work it is */
    size_t bytes;            /* memory that this takes */
    unsigned database;       /* of its keys ... */
    unsigned database_last;  /* ... and of the last one, for which COPY may name another */
};

/* Copies the words. Its keys are in database 0. */
struct statement *statement_new(const struct kind *kind, const struct resp_reader *reader);
struct statement *statement_of(const struct kind *kind, const struct span *words, size_t count);
void statement_free(struct statement **self);
/* Its keys are in that database. */
void statement_enter(struct statement *said, unsigned database);
/* NULL, or why no command can have such keys or values. */
const char *statement_fault(const struct statement *said);

/* The keys among its words. */
size_t statement_key_count(const struct statement *said);
struct span statement_key(const struct statement *said, size_t index);
/* As it is in the store (database.h). */
struct span statement_stored_key(const struct statement *said, size_t index);

#endif
