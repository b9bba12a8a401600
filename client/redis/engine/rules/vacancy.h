/* How an import takes the name of an engine. Pure: it builds calls, and the caller sends them.
 *
 * Any command founds an engine, even the PING of a health check. So the name counts as vacant until
 * the engine has a record or a snapshot. One call writes the import pair, removes the empty engine
 * with its owner pair, and requires the head of an empty log. A first write therefore either comes
 * before that call and fails it, or its round fails, and its client gets no reply. From then on all
 * processes find only the import pair, and wait. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_VACANCY_H
#define MADKV_CLIENT_REDIS_ENGINE_VACANCY_H

#include "client/redis/engine/rules/calls.h"

struct vacancy {
    struct engine_value manifest, head; /* of an empty engine, as read; empty: absent */
    struct engine_value import;         /* the pair of an earlier attempt, as read; likewise */
    struct engine_import pair;          /* that pair decoded; after vacancy_take this attempt's */
    struct engine_value taken;          /* after vacancy_take: `pair`, encoded */
};

/* Adds the readings to the next call. */
void vacancy_ask(struct calls *calls);
/* Takes their answer, which has held. Returns true if the name is vacant. */
bool vacancy_read(struct vacancy *self, struct calls_answer *answer);
/* Adds the guards and effects that take a vacant name to the next call. If that does not hold, the
 * caller reads again. `token` is random; `piece_count` pieces will follow. */
void vacancy_take(struct vacancy *self, struct calls *calls, uint64_t token, uint64_t piece_count);

#endif
