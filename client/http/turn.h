/* The routes of locks and leases that the client renews. Each step is one short request.
 *
 * madkv-http keeps nothing between two steps, so any other one serves the next. The client names
 * its turn by an id until it has a token, and by that token afterwards. madkv.h has the rules of a
 * turn. No connection means anything here: a key goes only by a release, or by its TTL. */
#ifndef MADKV_HTTP_TURN_H
#define MADKV_HTTP_TURN_H

#include "client/http/request.h"

/* Each takes the key for an id, or renews it for a token. */
void turn_put_lock(struct request *request);
void turn_put_lease(struct request *request);
/* Each ends the turn of an id or a token. */
void turn_delete_lock(struct request *request);
void turn_delete_lease(struct request *request);

#endif
