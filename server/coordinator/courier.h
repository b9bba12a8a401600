/* The courier of a server: carries the calls of its proposer or forwarder to the managers and their answers
 * back, by the client's own way of finding who leads them (client/core/core.h).
 *
 * Takes PULSE and CONSULT from the proposer, REPLY from managers; sends REQUEST to managers, VIEW and PLAN to the proposer.
 * A question that gets no answer in time is dropped: the next one is on its way by then. */
#ifndef MADKV_SERVER_COURIER_H
#define MADKV_SERVER_COURIER_H

#include "smr/config.h"
#include "smr/role.h"

/* managers: their addresses by replica; copied. */
struct smr_role courier_new(const struct smr_config *config, const char *const *managers,
                            size_t manager_count);

#endif
