/* Batches: how the commands of a pipeline share a commit. Pure.
 *
 * The commands of a connection take effect in their order, so a connection has one execution under
 * way at a time. To keep pipelines fast, consecutive commands become the members of one execution,
 * which is one transaction. All of them take effect at one moment, and that is their order, too.
 *
 * A few reads of several partitions need no transaction. Their batch is stepwise: it reads one
 * partition after the other, in the order of the commands, and the client gets all answers in one write.
 *
 * No member writes a key that another one names. So each write stays a change of its own for
 * notifications and WATCH. If a batch fails without a change, for whatever reason, its members run
 * one after the other, and each gets the answer that it would have got alone. */
#ifndef MADKV_CLIENT_REDIS_BATCH_H
#define MADKV_CLIENT_REDIS_BATCH_H

#include "client/redis/commands/execution.h"

/* `waiting` has the next executions of a connection, up to EXECUTION_MEMBERS_MAX, none of them begun.
 * Returns a batch of the first two or more, which must stay until batch_end. Returns NULL if the
 * first one should run by itself. */
struct execution *batch_new(struct execution *const *waiting, size_t count,
                            const struct execution_place *place);

/* Call it when execution_step has ended the batch. Returns true if each member has its answer in
 * member->answer. Returns false if nothing was changed, and the members have to run by themselves. */
bool batch_end(struct execution *self);

#endif
