/* Which clients and keys keep a replica busy, and which calls were slow (wire/cluster/activity.h). None
 * of it is replicated, and its memory is fixed. Pure, of the API's thread.
 *
 * Each call counts for its client. Connections and keys come from a sample, because the machine has
 * to decode a call again for its key. */
#ifndef MADKV_SMR_ACTIVITY_H
#define MADKV_SMR_ACTIVITY_H

#include "smr/api/audit.h"
#include "smr/machine.h"

#define SMR_SLOW_CALL (100 * WIRE_MS)

/* A call that has its answer. */
struct smr_ended_call {
    const struct wire_client *client;
    enum wire_status status;
    struct span body; /* well-formed; empty if the call never began */
    size_t body_bytes;
    struct span answer;
    bool needs_review;                         /* as in struct smr_traits */
    wire_time queue, others, agreement, apply; /* as WIRE_SLOW_QUEUE and the next ones */
};

struct smr_activity;

/* The machine must have `review`. The audit outlives the result, which the caller frees. */
struct smr_activity *smr_activity_new(const struct smr_machine_ops *machine,
                                      struct smr_audit *audit);
void smr_activity_note(struct smr_activity *self, wire_time now, const struct smr_ended_call *call,
                       struct smr_out *out);
/* A viewer whose right has a prefix gets only itself, and only the keys that it may read. */
void smr_activity_figures(struct smr_activity *self, wire_time now,
                          const struct wire_client *viewer, struct wire_writer *out);

#endif
