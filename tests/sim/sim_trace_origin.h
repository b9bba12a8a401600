/* Finds out why a request is sent. No message says so, and the product has no use for the answer,
 * so sim_trace_origin.c and sim_trace_transaction.c read it from the sender's state. */
#ifndef MADKV_TESTS_SIM_SIM_TRACE_ORIGIN_H
#define MADKV_TESTS_SIM_SIM_TRACE_ORIGIN_H

#include "client/core/core.h"
#include "smr/role.h"
#include "wire/kv/deal.h"

/* The id of the call for which the core sent the request with that tag; 0: it serves no call. */
uint64_t trace_origin_call(struct client_core *core, uint64_t tag);
/* The context of that call, or NULL. */
const void *trace_origin_context(struct client_core *core, uint64_t tag);

struct trace_transaction {
    struct wire_deal name; /* of this attempt */
    const struct buf
        *body; /* the payload of the client's request; NULL: the client has its answer */
};

/* The transaction for which a coordinator sent the request with that tag; false: it serves none. */
bool trace_origin_transaction(struct smr_role coordinator, uint64_t tag,
                              struct trace_transaction *found);

#endif
