/* The thread of a node with keys that admits peers and keeps the list of clients current.
 *
 * It is libzmq's ZAP handler (RFC 27 of rfc.zeromq.org): CURVE alone encrypts for any key, so
 * libzmq asks the warden about each one that comes to the peers' port. Only the cluster's own keys
 * pass; the list of clients has no say there. Between questions it reads that list again, so that
 * the door never waits for a disk. */
#ifndef MADKV_ACTORS_WARDEN_H
#define MADKV_ACTORS_WARDEN_H

#include "actors/net/key_list.h"
#include "wire/cli/say.h"

#define WARDEN_LOOK_MS 200 /* between two readings of the list */

struct warden;

/* Call it once for a context, before the peers' port is bound. `keys` and `key_list` must outlive
 * the warden. Returns NULL with errno if the system gives no socket or thread. */
struct warden *warden_start(void *context, const struct wire_keys *keys, struct key_list *key_list);
/* The thread ends when the context is terminated; this waits for it. NULL is ignored. */
void warden_join(struct warden **warden);

/* Logs that a stranger at that IP address came to the peers' port. */
void warden_say_refused(struct wire_say_gate *gate, const char *host);

/* Gives a socket of libzmq the newest keys, as a server (a ROUTER, which then asks the warden) or
 * as a client. If `keys` is NULL, the socket stays plain. */
void warden_lock_socket(void *socket, const struct wire_keys *keys, bool as_server);

#endif
