/* Addresses that override this process's flags: those of replicas that were moved to another
 * machine (wire/cluster/seat.h), and of peers whose address in --peer_addrs leads to another node.
 *
 * The managers' log records the moves. A server learns of them from the managers and from its
 * peers: a moved replica connects to its peers and reports its address. Peers also tell each other
 * where their clients find them, so that each manager can name the others.
 *
 * One table for the process, because the connections of several actors look into it: any thread. A
 * wrong entry costs a connection and nothing else, since each message names its sender. */
#ifndef MADKV_ACTORS_PLACES_H
#define MADKV_ACTORS_PLACES_H

#include "wire/base/pack.h"
#include "wire/cluster/seat.h"

/* One of a replica's two addresses. */
enum places_port {
    PLACES_API, /* of its clients */
    PLACES_P2P, /* of its peers */
};

/* Returns a number that changes whenever an entry does. */
uint64_t places_version(void);

/* Records a seat's addresses. If its `number` is above 0, it was moved there. If not, the entry
 * counts only while the flags' address leads to another node. Never replaces an entry with a higher
 * number. An empty address means "not known". */
void places_put(const struct wire_seat *seat);

/* Reports that the peer's address in --peer_addrs leads to another node. group: of this replica.
 * Returns false if that was known. */
bool places_mislead(uint32_t group, wire_replica peer);

/* Reports that another node answers at a learned address of the peer, whose host name may have
 * changed hands. Unless the peer was moved there, the flags' address counts again. */
void places_forget(uint32_t group, wire_replica peer, const char *p2p);

/* Finds an address that overrides the flags. Returns false if there is none. */
bool places_find(uint32_t group, wire_replica replica, enum places_port port,
                 char address[WIRE_ADDRESS_TEXT_MAX]);

/* A bit for each peer that has told this process where it is. */
unsigned places_heard_peers(void);

/* Encodes for a peer the addresses of all moved seats and of `self`, which is this replica. */
void places_tell(const struct wire_seat *self, struct wire_writer *out);
/* Takes what a peer's places_tell wrote. p2p: the address at which this process reaches the peer,
 * or NULL; its host replaces a wildcard like 0.0.0.0. Returns false if the bytes are malformed. */
bool places_hear(struct span told, const struct wire_sender *from, const char *p2p);

/* Returns the managers with a known address for clients. Free the result with wire_seats_free. */
struct wire_seats places_managers(void);
/* Registers `changed`, which any thread may then call after a change; NULL removes it. Call this
 * only while no actor runs. */
void places_watch(void (*changed)(void *context), void *context);

#endif
