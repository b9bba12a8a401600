/* A partition's leader checks that it reaches the leaders of other partitions, so that health
 * (tools/monitor/trouble.h) can tell before a transaction or a move needs them.
 *
 * Every PROBE_EVERY it sends one read, as the coordinator would, to one of the PROBE_NEIGHBOURS
 * partitions that follow its own and own hash slots. That bounds its connections in a large
 * cluster, in which each partition is still tried by several others. It repeats an unanswered read
 * until the partition answers or owns no slots any more. Where reads go through the log it sends
 * none: they would fill the logs of an idle cluster.
 *
 * It lives in the conductor's role, whose client core it shares (server/coordinator/conductor.h). Pure. */
#ifndef MADKV_SERVER_PROBE_H
#define MADKV_SERVER_PROBE_H

#include "server/coordinator/caller.h"
#include "smr/config.h"

#define PROBE_EVERY (5 * WIRE_SECOND)
#define PROBE_NEIGHBOURS 8

struct probe {
    struct caller *caller; /* the conductor's */
    uint32_t own;          /* this partition */
    bool is_enabled;       /* reads do not go through the log */
    bool leads;            /* this replica leads its partition */
    bool is_open;          /* a read is under way */
    unsigned turn;         /* counts the answered reads, and so picks the next neighbour */
    uint32_t partition;    /* that was asked last */
    wire_time since;       /* it has not answered since then; WIRE_NEVER: it has */
    wire_time due;         /* of the next read */
};

/* caller: must outlive it. */
void probe_init(struct probe *self, const struct smr_config *config, struct caller *caller);
/* Tells whether this replica leads. */
void probe_lead(struct probe *self, wire_time now, bool leads);
/* Takes an RPC that has ended. Returns false if it was not the probe's. */
bool probe_hear(struct probe *self, wire_time now, const struct client_done *done);
/* Sends a read if one is due. */
void probe_pump(struct probe *self, wire_time now);
wire_time probe_deadline(const struct probe *self);
/* While a read is unanswered, appends probe.partition and probe.unanswered_ms. While this server
 * reaches a leader only through a follower, appends detour.*. */
void probe_figures(const struct probe *self, wire_time now, struct wire_writer *out);

#endif
