/* Inside execution.h: what its files offer each other. Nobody else includes it.
 *
 *     execution.c         rounds: what is asked, and how a command ends
 *     execution_pairs.c   the pairs of a command, its lifetime, and what its function does to them
 *     execution_calls.c   the calls of a round, and what their answers say of the pairs
 *     execution_walk.c    commands on all keys, which have rounds of their own
 *     execution_script.c  to the process for scripts and back
 *     batch.c             which commands of a pipeline share an execution */
#ifndef MADKV_CLIENT_REDIS_EXECUTION_INSIDE_H
#define MADKV_CLIENT_REDIS_EXECUTION_INSIDE_H

#include "client/redis/commands/command.h"

#define NO_PAIR EXECUTION_NO_PAIR

/* Makes one execution of these members, which must stay. It has the first one's deadline. */
struct execution *execution_new_batch(struct execution *const *members, size_t count);
/* Takes bytes that pairs point into. */
void execution_keep(struct execution *self, struct buf *taken);
void execution_drop_kept(struct execution *self);
void execution_drop_parts(struct execution *self);
void execution_drop_named(struct execution *self);
/* Makes the calls of a round whose pairs know what they ask. whole: a single one. */
void execution_split(struct execution *self, const struct execution_place *place, bool whole);
/* Why a round went wrong. */
void execution_answer_failure(const struct execution *self, const struct resp_answer *answer);
/* As execution_step, and as execution_take while it reads. */
bool execution_step_walk(struct execution *self, const struct execution_place *place,
                         const struct resp_answer *answer);
/* Of EXEC: asks for the next page. False: there is none, or self->fault says why not. */
bool execution_list_keys(struct execution *self, const struct execution_place *place);
/* The pair of a key of the store, which is added if there is none. */
uint32_t execution_add_pair(struct execution *self, struct span key);
void execution_take_page(struct execution *self, struct client_done *done);
/* Sets self->fault if it has read more than it may keep. */
void execution_check_memory(struct execution *self, const struct execution_place *place);
/* Returns the error for a budget that is spent. */
const char *execution_budget_fault(const struct execution *self);
/* Returns true if the pairs may be in several partitions. */
bool execution_spans(const struct execution *self, const struct execution_place *place);
/* Returns true if one call can hold all that the pairs ask. */
bool execution_fits_one_call(const struct execution *self);
/* Returns true if it must be atomic or fail. MGET, MSET, DEL and EXISTS are atomic only if one
 * transaction can hold them. WATCH may see each key at another moment. */
bool execution_is_once(const struct execution *self);

#endif
