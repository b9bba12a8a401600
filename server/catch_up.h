/* Runs a guest (server/joiner/guest.h) over connections to the peers' client ports. Thread: `main`,
 * before anything is served. */
#ifndef MADKV_SERVER_CATCH_UP_H
#define MADKV_SERVER_CATCH_UP_H

#include "server/joiner/guest.h"

/* Carries out JOIN_CATCH_UP. Returns false if no snapshot was needed. */
bool server_catch_up(struct joiner *joiner, const struct smr_base *base);

#endif
