/* Where the other replicas are, as far as this process knows better than its flags: those that were
 * moved to another machine (wire/seat.h), and those at whose address in --peer_addrs another node
 * answers.
 *
 * The managers' log says who was moved; a server hears it from the managers when it starts, and
 * from then on from its peers, since a replica that has just been moved connects to them and tells.
 *
 * One table for the process, because the connections of several actors look into it: any thread. A
 * wrong entry costs a connection and nothing else, since each message names its sender. */
#ifndef MADKV_ACTORS_PLACES_H
#define MADKV_ACTORS_PLACES_H

#include <stdbool.h>

#include "wire/pack.h"
#include "wire/seat.h"

/* One of a replica's two addresses. */
enum places_port {
    PLACES_API, /* of its clients */
    PLACES_P2P, /* of its peers */
};

/* Changes with each entry that does. */
uint64_t places_version(void);

/* A seat with a number was moved there; one without is there now, and that counts only if another
 * node answers at the address in the flags. An entry with a higher number stays. An address that is
 * empty says nothing. */
void places_put(const struct wire_seat *seat);

/* Another node answers at the address that --peer_addrs has for that peer. `group`: of this
 * replica. False: that was known. */
bool places_mislead(uint32_t group, wire_replica peer);

/* Another node answers at that address, where the peer was found or said to be: the name of a host
 * may lead elsewhere by now. Unless it was moved there, the flags know best again. */
void places_forget(uint32_t group, wire_replica peer, const char *p2p);

/* False: the flags know best. */
bool places_find(uint32_t group, wire_replica replica, enum places_port port,
                 char address[WIRE_ADDRESS_TEXT_MAX]);

/* A bit for each peer that has told this process where it is. */
unsigned places_heard_peers(void);

/* For a peer: all that were moved, and `self`, which is this replica. */
void places_tell(const struct wire_seat *self, struct wire_writer *out);
/* From a peer, which is replica `from` of `group`. False: it makes no sense. */
bool places_hear(struct span told, uint32_t group, wire_replica from);

#endif
