#include "tests/sim/sim_trace_origin.h"

#include "client/core/core_inside.h"

static const struct call *call_of(struct client_core *core, uint64_t tag)
{
    const struct request *request = request_find(core, tag);
    return request == NULL ? NULL : request->call;
}

uint64_t trace_origin_call(struct client_core *core, uint64_t tag)
{
    const struct call *call = call_of(core, tag);
    return call == NULL ? 0 : call->id;
}

const void *trace_origin_context(struct client_core *core, uint64_t tag)
{
    const struct call *call = call_of(core, tag);
    return call == NULL ? NULL : call->context;
}
