/* Commands on all keys of a database, which the store gives out in pages, in the order of their
 * bytes.
 *
 *     SCAN                answers some at a time. The store goes on behind a key, clients behind a
 *                         number. So this process remembers which number stands for which key, of
 *                         the last CURSORS_MAX answers.
 *     KEYS                answers all that fit.
 *     RANDOMKEY           answers any of a page, each time of the next one. So every key has its
 * turn. FLUSHDB, FLUSHALL   hand out the keys of each page, which execution.c has removed. DBSIZE, INFO
 * count: the servers do not know which database their pairs are of.
 *
 * Between MULTI and EXEC the pages come first. Then each answer shows what the commands before it
 * have changed, and FLUSHDB removes what it has found together with all that EXEC changes. */
#ifndef MADKV_CLIENT_REDIS_WALK_H
#define MADKV_CLIENT_REDIS_WALK_H

#include "client/core/core.h"
#include "client/redis/commands/statement.h"

#define CURSORS_MAX                                                                                \
    16384 /* remembered; the oldest are forgotten, and scans that go on there get an error */
#define WALK_BYTES_MAX ((size_t)64 * 1024 * 1024) /* of the keys of an answer; more: an error */

struct cursors;
/* seed: the numbers begin there, so that those of an earlier process mean nothing. */
struct cursors *cursors_new(uint64_t seed);
void cursors_free(struct cursors **self);
/* How many keys database 1 to 15 had at the last count. */
int64_t cursors_count(const struct cursors *self, unsigned database);

struct walk;
struct execution;
/* The words of `said` are used until walk_free. is_of_exec: its answer is one of EXEC's. */
struct walk *walk_new(const struct statement *said, struct cursors *cursors, bool is_of_exec);
void walk_free(struct walk **self);
/* Whether the answer needs execution->pair_total. */
bool walk_needs_total(const struct walk *self);
/* Asks for the next keys. */
void walk_next_call(const struct walk *self, struct client_call *call);
/* Takes them. */
void walk_take(struct walk *self, const struct client_done *done);
/* Whether all keys of its pages are to be removed, ... */
bool walk_removes(const struct walk *self);
/* ... up to the first one that is of another database. */
bool walk_owns(const struct walk *self, struct span stored);
/* Whether there are as many as were asked for, or no more. */
bool walk_is_over(const struct walk *self);
/* Those that it has found, as of wire_write_bin. */
struct span walk_keys(const struct walk *self);
/* Answers, and does to the pairs of EXEC what it does. */
void walk_write(struct walk *self, struct execution *execution, const struct resp_answer *answer);
size_t walk_bytes(const struct walk *self);

#endif
