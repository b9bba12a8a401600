/* The routes of locks and leases. Each is one open request, for which the library renews a key.
 *
 * Each event "held" promises the client the key until some moment. Only the client can give up that
 * promise, by closing the connection. If the connection ends in any other way, or a proxy closes
 * it, the client may not know of it and may still be working. So a hold outlives its request, and
 * keeps the key until the last promise is over. If the program ends first, the key's TTL does the
 * same.
 *
 * A client cannot wait for the release that its closing causes. So a request for a key that is being
 * released begins after that release. */
#ifndef MADKV_HTTP_HOLD_H
#define MADKV_HTTP_HOLD_H

#include "client/http/request.h"

void hold_lock(struct request *request);
void hold_lease(struct request *request);

/* Returns how many keys are promised to clients. */
size_t holds_count(const struct front *front);
/* Releases the keys whose requests have ended, and whose promises are over. */
void holds_expire(struct front *front, int64_t now_ms);
/* Frees the holds that are left after store_free. */
void holds_free(struct front *front);

#endif
