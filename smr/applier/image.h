/* The image of a checkpoint: everything of the applier's state that is not keys and values, frozen at
 * the same slot as they are. Without the sessions a replay after a restart would apply again what was
 * answered before.
 *
 *     [format, cluster, owner, applied slot, log time, bin sessions, bin machine's part]
 *
 * Once the group uses features (wire/log/feature.h), their set stands behind that, and the format is another one, so that
 * a program which knows none of them does not take the state for its own. While the group is paused (smr/applier/pause.h), the
 * pause stands behind that: its id, slot, log time and giver. While a replica is preferred as the leader
 * (smr/proposer/prefer.c), its number plus one stands at the end. The image of a QuePaxa group has formats of its own, with
 * the last batches' author and their number in front of the cluster.
 *
 * Cluster and owner (wire_owner) say whose state it is: any replica of a group may live on the state of another,
 * and none on that of another group or incarnation. */
#ifndef MADKV_SMR_IMAGE_H
#define MADKV_SMR_IMAGE_H

#include "smr/applier/pause.h"
#include "wire/base/limits.h"
#include "wire/base/pack.h"

/* Who made the last batches of the log (wire/log/batch.h). */
struct smr_authorship {
    uint64_t author;  /* 0: the group does not run QuePaxa */
    uint32_t batches; /* in a row, up to WIRE_QUEPAXA_SLOTS */
};

struct smr_image {
    uint64_t cluster;      /* whose state it is, as in struct wire_sender */
    uint32_t group;        /* likewise */
    wire_incarnation incarnation; /* likewise */
    wire_slot applied;     /* the slot the state is after */
    uint64_t log_time_ms;  /* at that slot */
    struct span sessions;  /* smr_sessions_encode */
    struct span part;      /* the machine's freeze */
    uint64_t features;     /* in use at that slot */
    struct smr_pause pause; /* in force at that slot */
    uint8_t preferred;      /* likewise: 1 + the replica that is to lead whenever it can; 0: any may */
    struct smr_authorship last; /* at that slot */
};

void smr_image_encode(const struct smr_image *image, struct wire_writer *out);
/* WIRE_OK or WIRE_MALFORMED; spans point into bytes. */
enum wire_error smr_image_decode(struct span bytes, struct smr_image *image);

#endif
