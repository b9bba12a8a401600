/* Reads that travel together, each of one key or of a few keys of one partition: pure. Those of all connections that come in the same
 * round are asked in one call for each partition, a LOOK with up to 64 keys, and each ends as if it
 * had been asked alone: all of them see the store at one moment, which lies between their commands
 * and their answers.
 *
 * They are linked through struct part, and stay where they are until they have ended. */
#ifndef MADKV_CLIENT_REDIS_GATHER_H
#define MADKV_CLIENT_REDIS_GATHER_H

#include "client/redis/commands/execution.h"

struct gather;

struct gather *gather_new(void);
void gather_free(struct gather **self);

/* Adds a GET that execution_next_call wants made. */
void gather_add(struct gather *self, const struct execution_place *place,
                const struct client_call *get);
/* The next call, for one or several of them. False: none is left. */
bool gather_next_call(struct gather *self, const struct execution_place *place,
                      struct client_call *call);
/* Whether gather_next_call has one. */
bool gather_is_due(const struct gather *self);

/* A call has ended. False: it is none for several reads, and stays the caller's. Else the end of
 * each read is handed out, or it is added again, to be asked alone. A read of several keys
 * cannot be asked alone here: its round ends as broken. */
bool gather_take(struct gather *self, const struct execution_place *place, struct client_done *done,
                 void (*take)(void *argument, struct client_done *done), void *argument);

#endif
