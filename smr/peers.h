/* The door: which messages from replicas of the own group are let in.
 *
 * Sockets may deliver what was queued before a crash, and an address may be reused. So each message
 * names its cluster, group, incarnation, replica, the disk (birth) and the life of the process (start) it was sent
 * from; what is older than the newest known is dropped, what is newer is adopted. */
#ifndef MADKV_SMR_PEERS_H
#define MADKV_SMR_PEERS_H

#include "smr/config.h"
#include "smr/counters.h"
#include "smr/out.h"
#include "smr/peer.h"

/* What the door thinks of a message's sender. */
enum smr_sender_kind {
    SMR_SENDER_CURRENT,   /* the newest known process of a replica of the group, or a newer one */
    SMR_SENDER_FOREIGN,   /* no replica of this group */
    SMR_SENDER_OLD_DISK,  /* a disk that was replaced, or a rival of the known one */
    SMR_SENDER_OLD_START, /* an earlier process on the known disk */
};

struct smr_peers {
    bool decides_births; /* it is the keeper's */
    struct wire_sender self;                       /* whose door it is */
    uint8_t replica_count;                         /* seats that the group may have */
    struct smr_peer known[WIRE_REPLICA_COUNT_MAX]; /* per replica, the own included */
};

void smr_peers_init(struct smr_peers *self, const struct smr_config *config);

/* Returns true for a manager that has the same flags as this one, but the state of another cluster. */
static inline bool smr_peers_is_stranger(const struct smr_peers *self, const struct wire_sender *sender)
{
    return sender->founded != 0 && self->self.founded != 0 && sender->founded != self->self.founded;
}

/* The one judge of senders. It changes nothing. */
enum smr_sender_kind smr_peers_judge(const struct smr_peers *self, const struct wire_sender *sender);

/* Does the sender belong to the own group at all, whatever disk it speaks from? Counted if not. */
bool smr_peers_belongs(const struct smr_peers *self, const struct wire_sender *sender,
                       struct smr_counters *counters);

/* True: let it in (and what it says of its sender is adopted). False: drop it; it was counted. */
bool smr_peers_admit(struct smr_peers *self, const struct wire_sender *sender,
                     struct smr_counters *counters);

/* The process ends: the peers know a newer disk of its replica. */
void smr_peers_die_replaced(struct smr_out *out);

#endif
