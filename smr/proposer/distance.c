/* Measures the round trips to the other replicas, by their answers to heartbeats.
 *
 * The timeouts of elections, leases and resends follow from the largest round trip that the group
 * was configured for (smr_timing_far). A leader that measures a larger one logs a warning.
 *
 * A single answer may have waited for a commit, or behind large values. So only the quickest of
 * many counts, and none while the leader sends much. */
#include "smr/proposer/proposer_state.h"

#include <inttypes.h>

#define PERIOD (10 * WIRE_SECOND)
#define SAY_EVERY (3600 * WIRE_SECOND)
enum { ANSWERS_MIN = 20 }; /* of a replica in a period */

void distance_begin(struct proposer *self, wire_time now)
{
    memset(self->trips, 0, sizeof self->trips);
    self->trips_since = now;
}

void distance_note(struct proposer *self, wire_replica from, wire_time took)
{
    struct trips *trips = &self->trips[from];
    if (from == self->self.replica || self->flow.busy_until > self->trips_since)
        return;
    if (trips->count++ == 0 || took < trips->least)
        trips->least = took;
}

static wire_replica farthest(const struct proposer *self)
{
    wire_replica found = self->self.replica;
    for (wire_replica i = 0; i < self->replica_count; i++) {
        if (self->trips[i].count >= ANSWERS_MIN && self->trips[i].least > self->trips[found].least)
            found = i;
    }
    return found;
}

static void warn(struct proposer *self, wire_time now, wire_replica replica, struct smr_out *out)
{
    wire_time far = (self->round_trip + WIRE_MS - 1) / WIRE_MS, most = SMR_FAR_MAX / WIRE_MS;
    self->trip_said = now;
    smr_events_add_number(&self->events, now, SMR_EVENT_FAR, (uint64_t)far);
    if (self->timing.far == SMR_FAR_MAX)
        smr_out_warn(out,
                     "replica %u answers after %" PRId64
                     " ms at best, and replicas of a group should be at most %" PRId64 " ms apart",
                     replica, far, most);
    else
        smr_out_warn(out,
                     "replica %u answers after %" PRId64
                     " ms at best: restart all replicas of this group with --far_ms %" PRId64,
                     replica, far, far < most ? far : most);
}

void distance_watch(struct proposer *self, wire_time now, struct smr_out *out)
{
    if (now < self->trips_since + PERIOD)
        return;
    wire_replica replica = farthest(self);
    self->round_trip = self->trips[replica].least;
    if (self->round_trip > self->timing.far + SMR_FAR_SLACK &&
        (self->trip_said == 0 || now >= self->trip_said + SAY_EVERY))
        warn(self, now, replica, out);
    distance_begin(self, now);
}
