/* The conductor of a server: sees to calls that concern the keys of several partitions, when this
 * replica's partition is their home, and ends the parts that this partition keeps for others.
 *
 * A CHECK is a *deal* (wire/deal.h). The conductor has each other partition check its part and keep
 * the keys (TRY), then has the API order the client's own call with all that was said in it
 * (DECIDE), and tells the others what came of it (END).
 *
 *     API ---- CONDUCT ---> conductor ---- TRY ----> leaders of the other partitions
 *      | <--- CONDUCTED ----    |     <--- yes, no, busy
 *      | DECIDE is logged       |
 *      | ----- ORDERED ---->    |     ---- END ----> the same
 *
 *   - A partition that keeps one of the keys for another deal says busy: then the parts that were
 * kept are ended with no, and after a pause, which doubles, there is another deal for the same
 * call. From the fourth on they are *patient*: they take the parts one after the other in the order
 * of the partitions, the own one included, and wait in line for each. So no two wait for each
 * other, and every call has its turn.
 *   - END yes is only sent once DECIDE was answered as applied. If nobody can tell, a new reign
 * begins: what is open then was decided with yes, and all else never will be.
 *   - A partition that is silent for half a second ends the deal, and the call is BUSY: nothing has
 * changed.
 *   - A new leader begins its reign (BEGIN) before it conducts anything, and ends what an earlier
 * one has left open.
 *   - What this partition keeps for more than 50 ms, it asks the deal's home about (HOW).
 *
 * A LOOK, which changes nothing, needs no log: all partitions are read, then read again. If nothing
 * has changed, all was so at the moment between. After three times, or if a key was absent, which
 * does not tell whether it came and went, it is a deal that only reads: all keys are kept at one
 * moment, and each partition confirms that when it ends its part.
 *
 * It divides a call by the managers' table. A partition that no longer owns its part refuses it,
 * and the call is divided again. The mover (server/mover.h) lives in this role, too.
 *
 * Takes CONDUCT, ORDERED, PART, DIVISION and LEADERSHIP from the API, and REPLY from other groups, over
 * connections of its own. Sends CONDUCTED, and REQUEST to other groups. Pure. */
#ifndef MADKV_SERVER_CONDUCTOR_H
#define MADKV_SERVER_CONDUCTOR_H

#include "client/core.h"
#include "smr/config.h"
#include "smr/role.h"

/* managers: their addresses by replica; copied. config->conducts: founded partitions. */
struct smr_role conductor_new(const struct smr_config *config, const char *const *managers,
                              size_t manager_count);

/* The address of an endpoint, or NULL: for whoever carries its messages. Good until the next event.
 */
const char *conductor_address(struct smr_role conductor, struct client_endpoint endpoint);
/* The name of the connection to an endpoint, in `client` of what came over it. */
struct wire_client conductor_connection(struct client_endpoint endpoint);

/* For tests: see mover_bound_pages. */
void conductor_bound_pages(struct smr_role conductor, size_t bytes);
/* For tests: deals and calls under way. */
size_t conductor_open(struct smr_role conductor);

#endif
