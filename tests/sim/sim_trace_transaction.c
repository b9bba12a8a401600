#include "tests/sim/sim_trace_origin.h"

#include "server/coordinator/conductor_inside.h"

static bool has_part(const struct deal *deal, const void *context)
{
    for (size_t i = 0; i < deal->part_count; i++) {
        if (context == &deal->parts[i].rpc)
            return true;
    }
    return false;
}

bool trace_origin_transaction(struct smr_role coordinator, uint64_t tag,
                              struct trace_transaction *found)
{
    const struct conductor *self = coordinator.self;
    const void *context = trace_origin_context(self->caller.core, tag);
    const struct deal *deal = TAILQ_FIRST(&self->deals);
    while (deal != NULL && !has_part(deal, context))
        deal = TAILQ_NEXT(deal, link);
    if (deal == NULL)
        return false;
    found->name = deal->name;
    found->body = deal->request == NULL ? NULL : deal->request->parts.body;
    return true;
}
