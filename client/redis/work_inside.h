/* Inside work.h: what its files offer each other. Nobody else includes it.
 *
 *     work.c         rounds: what is asked, and how a command ends
 *     work_pairs.c   the pairs of a command, its lifetime, and what its function does to them
 *     work_calls.c   the calls of a round, and what their answers say of the pairs
 *     work_walk.c    commands on all keys, which have rounds of their own
 *     work_script.c  to the process for scripts and back */
#ifndef MADKV_CLIENT_REDIS_WORK_INSIDE_H
#define MADKV_CLIENT_REDIS_WORK_INSIDE_H

#include "client/redis/kinds.h"

#define NO_PAIR WORK_NO_PAIR

/* Whether one of its statements has that flag. */
bool work_has_flag(const struct work *self, unsigned flag);
/* Takes bytes that pairs point into. */
void work_keep(struct work *self, struct buf *taken);
void work_drop_kept(struct work *self);
void work_drop_parts(struct work *self);
void work_drop_named(struct work *self);
/* Makes the calls of a round whose pairs know what they ask. whole: a single one. */
void work_split(struct work *self, const struct work_place *place, bool whole);
/* Why a round went wrong. */
void work_answer_failure(const struct work *self, const struct resp_answer *answer);
/* As work_step, and as work_take while it reads. */
bool work_step_walk(struct work *self, const struct work_place *place,
                    const struct resp_answer *answer);
/* Of EXEC: asks for the next page. False: there is none, or self->fault says why not. */
bool work_list_keys(struct work *self, const struct work_place *place);
/* The pair of a key of the store, which is added if there is none. */
uint32_t work_add_pair(struct work *self, struct span key);
void work_take_page(struct work *self, struct client_done *done);
/* More was read than a command may have. */
bool work_has_too_much(const struct work *self);

#endif
