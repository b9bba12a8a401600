/* Makes pictures of a cluster out of a survey of its nodes (client/net/survey.h), again and again.
 *
 * If the hash slots do not add up, or a node leaves out the figures of a late thread, a second survey follows.
 * More follow for up to GATHER_EVIDENCE_MS, while an empty command is on its way (evidence.h).
 * Engines take up to ENGINES_MS more. One thread. */
#ifndef MADKV_MONITOR_GATHER_H
#define MADKV_MONITOR_GATHER_H

#include "client/net/cluster.h"
#include "tools/monitor/picture.h"
#include "wire/base/address.h"

#define GATHER_MAP_MS 2000        /* the managers' leader has to give the map within it */
#define GATHER_STATUS_MS 1000     /* a node that has not answered by then counts as down */
#define GATHER_EVIDENCE_MS 3500   /* longer than evidence may take */

/* Whom to ask. */
struct gather_targets {
    const struct wire_address *managers; /* by replica; they know the servers */
    size_t manager_count;                /* 0: a service without managers */
    const struct wire_address *servers;  /* by partition, then replica: until a map says better */
    size_t server_count;                 /* 0: only the map tells */
    uint64_t cluster;                    /* the one to show; 0: the first that answers */
    bool takes_any_cluster;              /* it shows whichever cluster answers */
    bool wants_activity;                 /* it also asks what clients do */
};

struct gather;

/* The handle must outlive it. */
struct gather *gather_of(struct client_cluster *cluster);
/* Opens a handle of its own. The list of servers must outlive it. */
struct gather *gather_new(const struct gather_targets *targets);
void gather_free(struct gather **gather);
/* The picture at about now; the caller frees it. */
struct picture *gather_picture(struct gather *self);

#endif
