/* The connections of a conductor to other groups: one to each replica that it calls, opened when it
 * first does, by the addresses that its own client core knows. What cannot be sent is lost, and the
 * core sends it again. */
#ifndef MADKV_SERVER_OUTLET_H
#define MADKV_SERVER_OUTLET_H

#include "actors/actor.h"

/* conductor: of server/conductor.h; must live longer. */
struct actor_outlet outlet_new(struct smr_role conductor);

#endif
