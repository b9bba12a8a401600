/* Pre-join catch-up: a replica's new disk copies its peers' state before it replaces the lost disk.
 *
 * As a *guest* it has neither a vote nor a seat. It reads a snapshot through the peers' client
 * port, as a backup does (smr/api/api.h), and is not registered yet. So the lost disk stays valid
 * until the new one is nearly ready: if the old machine returns before then, its vote counts
 * again. It goes on where an earlier process stopped. If no peer sends a valid snapshot, it gives
 * up: the replica then registers its disk first and catches up later. On a full disk it makes
 * room as every fetch does (smr/snapshot/fetch.h).
 *
 * Pure. Its sends go to the client port of replica `to_replica`. */
#ifndef MADKV_SERVER_GUEST_H
#define MADKV_SERVER_GUEST_H

#include "server/joiner/joiner.h"
#include "smr/config.h"
#include "smr/base.h"

struct guest;

/* Returns NULL if the peers' logs reach back to the state in `base`, by the STATUS answers in the
 * joiner's result. Of `config` it takes the timing and the sizes. */
struct guest *guest_new(const struct joiner *joiner, const struct smr_base *base,
                        const struct smr_config *config);
void guest_free(struct guest *self);

/* As in smr/role.h. The first event is a wake. */
void guest_wake(struct guest *self, wire_time now, struct smr_out *out);
void guest_receive(struct guest *self, wire_time now, const struct wire_message *message,
                   struct smr_out *out);
/* WIRE_NEVER: it has installed a snapshot or given up, and takes no more events. */
wire_time guest_deadline(const struct guest *self);

#endif
