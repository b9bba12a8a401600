/* Claims: calls to the managers that say something about a server's machine, and that put a good
 * disk out of date if they are false. The cluster's key vouches for them. Without keys the manager
 * that leads looks at the server's listed address before it has one ordered:
 *
 *   REGISTER of a later disk   a placard (actors/placard.h) must show that disk there. Released
 *                              servers raise none: their call must come from that address's
 *                              machine, while no process listens there.
 *   MOVE of a server           it must not answer there, and must not be alone in its group.
 *
 * The replicated state knows nothing of this, so managers of all versions apply the same log. */
#ifndef MADKV_MANAGER_CLAIM_H
#define MADKV_MANAGER_CLAIM_H

#include "wire/map.h"

#define CLAIM_LINE_BYTES (2 * WIRE_ADDRESS_TEXT_MAX + 256)

/* Whether the body of a call is a claim. A first disk replaces none, so its REGISTER is not. */
bool claim_is_one(struct span body);

/* Whether the claim may be ordered; blocks for up to some seconds. from: the IP address that it came
 * from. False: `line` says why not. */
bool claim_holds(const struct wire_map *map, struct span body, const char *from,
                 char line[CLAIM_LINE_BYTES]);

#endif
