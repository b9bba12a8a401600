/* Every wait ends: a coordinator gives up a transaction that waits for locks once its client is gone.
 * The checks of answers would notice that only behind a very long queue. */
#include "server/coordinator/conductor_inside.h"
#include "tests/sim/sim.h"

#define GONE_AFTER (4 * WIRE_SECOND) /* of silence; a waiting client repeats its call each second */

void sim_waits_check(const struct sim *sim, const struct sim_node *node)
{
    const struct conductor *self = node->conductor.self;
    const struct deal *deal;
    TAILQ_FOREACH(deal, &self->deals, link)
    {
        if (deal->phase == DEAL_TRIES && deal->request != NULL &&
            self->now - deal->request->heard > GONE_AFTER + 2 * sim->weather.timing.far)
            sim_fail(sim, "%s: a transaction waits for locks, and its client is gone", node->name);
    }
}
