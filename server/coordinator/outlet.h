/* The conductor's connection pool. It connects to a replica when the conductor first calls it, at
 * the address that the client core knows. It drops a message that it cannot send; the core repeats
 * it. */
#ifndef MADKV_SERVER_OUTLET_H
#define MADKV_SERVER_OUTLET_H

#include "actors/runtime/actor.h"

/* conductor: of server/coordinator/conductor.h; must live longer. */
struct actor_outlet outlet_new(struct smr_role conductor);

#endif
