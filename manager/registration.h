/* Registrations: calls that tell the managers of a server's new disk or new machine. A false one
 * would make a good disk out of date. With keys, the cluster's key proves them. Without keys, the
 * leading manager checks the server's listed address before it proposes one:
 *
 *   REGISTER of a later disk   a placard (actors/placard.h) must show that disk there. Released
 *                              servers raise none: their call must come from that address's
 *                              machine, while no process listens there.
 *   MOVE of a server           it must not answer there, and must not be alone in its group.
 *
 * The replicated state knows nothing of this, so managers of all versions apply the same log. */
#ifndef MADKV_MANAGER_REGISTRATION_H
#define MADKV_MANAGER_REGISTRATION_H

#include "wire/cluster/map.h"

#define REGISTRATION_LINE_BYTES (2 * WIRE_ADDRESS_TEXT_MAX + 256)

/* Returns true if the call is a registration that needs proof. The REGISTER of a first disk needs
 * none, since it replaces no disk. */
bool registration_needs_proof(struct span body);

/* Returns true if the registration may be proposed; else `line` says why not. Blocks for up to some
 * seconds. from: the caller's IP address. */
bool registration_is_proven(const struct wire_map *map, struct span body, const char *from,
                            char line[REGISTRATION_LINE_BYTES]);

#endif
