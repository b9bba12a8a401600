/* The coordinator of two-phase commit (wire/kv/deal.h), called the *conductor*. It runs the calls
 * whose keys span partitions and whose home is this partition. It also resolves the parts that stay
 * prepared here for too long.
 *
 * One attempt at a client's CHECK is a *deal*:
 *
 *     API ---- CONDUCT ---> conductor ---- TRY ----> leaders of the participants
 *      | <--- CONDUCTED ----    |     <--- yes, no, busy
 *      | DECIDE is logged       |
 *      | ----- ORDERED ---->    |     ---- END ----> the same
 *
 *   - A participant votes BUSY if another transaction has locked one of its keys. The conductor
 *     then aborts, and tries again after a pause that doubles.
 *   - From the fourth attempt on, TRYs are *patient*: they go out one at a time in ascending order
 *     of partitions, the home included, and wait in each lock queue. That order prevents deadlock,
 *     and the queues prevent starvation.
 *   - If several transactions wait for the same keys, one patient deal reserves these keys, and
 *     the transactions then share their commits (conductor_reserve.c).
 *   - END yes is sent only after DECIDE was applied. If the outcome of DECIDE is unknown, the
 *     conductor begins a new reign. Then each deal with a commit record has committed, and no
 *     other ever will.
 *   - A participant that is silent for half a second aborts the deal. The client gets BUSY.
 *     One whose answers have lately come late gets up to 8 s.
 *   - A transaction whose client is gone is aborted, and leaves the lock queue (WITHDRAW). Every
 *     call to another group has a timeout.
 *   - A new leader logs BEGIN before its first deal, and finishes the commits of earlier leaders.
 *   - If a part stays prepared here for 50 ms, the conductor asks its home for the decision (HOW).
 *
 * A LOOK changes nothing, and usually needs no log: the conductor reads all partitions twice. If no
 * version has changed, all values held at one moment in between. After three comparisons it takes a
 * snapshot instead (conductor_snapshot.c), and at once for a READ, a range or an absent key: a key
 * may have come and gone. If writers keep that uncertain, it runs a read-only deal.
 * Such a deal locks all keys, and each participant confirms at END that it held them until then.
 *
 * The conductor splits a call by this replica's newest table (server/coordinator/topology.h). A
 * partition that no longer owns its part refuses it, and the conductor splits the call again. The
 * mover (server/coordinator/mover.h) runs in this role, too.
 *
 * Takes CONDUCT, ORDERED, PART, DIVISION and LEADERSHIP from the API, and REPLY from other groups,
 * over connections of its own. Sends CONDUCTED and TOPOLOGY, and REQUEST to other groups. Pure. */
#ifndef MADKV_SERVER_CONDUCTOR_H
#define MADKV_SERVER_CONDUCTOR_H

#include "client/core/core.h"
#include "server/coordinator/access_poll.h"
#include "server/coordinator/topology.h"
#include "smr/config.h"
#include "smr/role.h"

/* managers: some of their addresses; copied. config->conducts: founded partitions. */
struct smr_role conductor_new(const struct smr_config *config, const char *const *managers,
                              size_t manager_count);

/* Before the first event: see topology_restore. */
void conductor_restore(struct smr_role conductor, const struct topology_store *store,
                       struct wire_topology *stored);

/* Before the first event, in a server with keys: goes on with that poll. */
void conductor_poll_access(struct smr_role conductor, const struct access_poll *poll);

/* Returns an endpoint's address, or NULL. It is valid until the next event. */
const char *conductor_address(struct smr_role conductor, struct client_endpoint endpoint);
/* See client_core_is_wrong_node. */
bool conductor_is_wrong_node(struct smr_role conductor, struct client_endpoint from,
                             const struct wire_message *message);
/* Returns the value that `client` must have in messages received from that endpoint. */
struct wire_client conductor_connection(struct client_endpoint endpoint);

/* For tests: lowers the bound on requests under way, and those on deals and RPCs with it. */
void conductor_bound(struct smr_role conductor, size_t requests);
/* For tests: its mover, whose bounds they may set. */
struct mover *conductor_mover(struct smr_role conductor);
/* For tests: returns the number of transactions and requests under way. */
size_t conductor_open(struct smr_role conductor);

#endif
