/* Takes the digests that replicas compare (smr/keeper/compare.c).
 *
 * Digests are comparable only if they are of the same slot. So the log decides when to take one:
 * after each empty command, and after some batches, which their checksums select: about one
 * in a second of log time. Such a slot also ends an interval of the running hash of the log.
 * An idle replica takes a digest of its last slot, where its peers rest, too. */
#include "smr/applier/applier_state.h"

#include "wire/log/feature.h"

enum { INTERVAL_MS = 1000 };

uint64_t applier_state_digest(const struct applier *self)
{
    uint8_t parts[56];
    wire_put_u64(parts, self->applied);
    wire_put_u64(parts + 8, self->log_time_ms);
    wire_put_u64(parts + 16, smr_sessions_digest(self->sessions));
    wire_put_u64(parts + 24, self->machine.ops->digest(self->machine.self));
    /* Left out while there are none: as older programs have it. */
    wire_put_u64(parts + 32, self->features | (uint64_t)self->preferred << 56);
    wire_put_u64(parts + 40, self->pause.id); /* likewise */
    wire_put_u64(parts + 48, self->pause.slot);
    size_t size = self->features != 0 ? 40 : 32;
    return wire_hash(span_of(parts, self->pause.id != 0 ? sizeof parts : size));
}

static bool compares(const struct applier *self)
{
    return (self->machine.ops->features & WIRE_FEATURE_COMPARE) != 0;
}

static void take_digest(struct applier *self)
{
    struct digests *digests = &self->digests;
    digests->newest = (struct wire_digest_body){.slot = self->applied,
                                                .batch = digests->batch,
                                                .log = digests->log,
                                                .state = applier_state_digest(self)};
}

static void send_digest(struct applier *self, struct smr_out *out)
{
    smr_out_tell(out, &self->self, WIRE_MESSAGE_DIGEST, WIRE_ROLE_ACCEPTOR)->digest =
        self->digests.newest;
}

void applier_digest_batch(struct applier *self, struct span bytes, uint64_t step_ms,
                          bool has_empty_command, struct smr_out *out)
{
    struct digests *digests = &self->digests;
    uint8_t checksum[sizeof digests->batch];
    digests->batch = wire_batch_checksum(bytes);
    wire_put_u64(checksum, digests->batch);
    if (digests->has_interval_ended || self->applied == 1)
        digests->log = digests->batch;
    else if (digests->log != 0)
        digests->log = wire_hash_seeded(span_of(checksum, sizeof checksum), digests->log);
    digests->has_interval_ended = has_empty_command || digests->batch % INTERVAL_MS < step_ms;
    if (!digests->has_interval_ended || self->is_behind || !compares(self))
        return;
    take_digest(self);
    send_digest(self, out);
}

void applier_repeat_digest(struct applier *self, wire_time now, struct smr_out *out)
{
    struct digests *digests = &self->digests;
    if (now < digests->repeat_at || self->installing != 0 || self->open.bytes != NULL ||
        !compares(self))
        return;
    if (self->applied == digests->idle_slot && self->applied != digests->newest.slot)
        take_digest(self);
    digests->idle_slot = self->applied;
    digests->repeat_at = now + INTERVAL_MS * WIRE_MS;
    send_digest(self, out);
}
