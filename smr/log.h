/* The durable log and hard state of an acceptor, as an interface: LMDB in a running replica
 * (actors/storage/log/store.h), memory in the simulator (smr/memory/memory_log.h). One thread, the acceptor's.
 *
 * Puts are queued in memory; commit() makes all of them durable at once, or none. read() sees only what is durable.
 * Of a commit that the process or the power did not live to see the end of, all is there afterwards, or nothing. */
#ifndef MADKV_SMR_LOG_H
#define MADKV_SMR_LOG_H

#include "wire/base/buf.h"
#include "wire/base/error.h"
#include "wire/log/marks.h"
#include "wire/log/record.h"

struct smr_log_entry {
    wire_slot slot;            /* where */
    struct wire_ballot ballot; /* under which it was accepted */
    bool learned;              /* known chosen whatever the ballot */
    struct buf *batch;         /* one reference, owned by whoever owns the entry */
};

struct smr_log_ops {
    /* The durable record of a slot. WIRE_OK: *entry is filled, the caller owns its batch.
     * WIRE_NOT_FOUND: there is none. WIRE_DAMAGED: there is one, and it cannot be trusted.
     * WIRE_FAILED: could not tell. */
    enum wire_error (*read)(void *self, wire_slot slot, struct smr_log_entry *entry);
    /* The durable hard state (zero if never written) and the highest slot with a record (0: none).
     * WIRE_OK, WIRE_DAMAGED or WIRE_FAILED. */
    enum wire_error (*load)(void *self, struct wire_hard_state *state, wire_slot *highest);
    /* Queues a slot record, replacing one of that slot; takes its own reference to the batch. */
    void (*put_slot)(void *self, const struct smr_log_entry *entry);
    /* Queues the hard state. */
    void (*put_state)(void *self, const struct wire_hard_state *state);
    /* Queues the removal of all slots up to and with `upto`; a log may take several commits for it. */
    void (*cut)(void *self, wire_slot upto);
    /* Queues the removal of all slots behind `last`, those put so far included; slots put later stay. For protocols
     * whose log may have a tail that lost (smr/raft/). */
    void (*drop)(void *self, wire_slot last);
    /* WIRE_OK: everything queued is durable. WIRE_FULL: nothing of it is but perhaps the cut, all
     * stays queued, try again later. WIRE_FAILED: the process must end at once; nothing of this log may be trusted
     * in it; why has been said. */
    enum wire_error (*commit)(void *self);
    /* Bytes that the durable slot records take. */
    uint64_t (*bytes)(void *self);
    /* So many bytes of the disk will be needed for the next checkpoint: the log leaves them free. spare: so many more
     * changes the state takes without the disk. */
    void (*leave)(void *self, uint64_t bytes, uint64_t spare);
    /* The group uses these features (wire/log/feature.h). The next commit keeps programs that lack one out of the directory,
     * also if the replica got its state as a snapshot and never stored the USE. NULL: the log has no directory. */
    void (*use)(void *self, uint64_t features);
    /* Bytes that may be added, more or less, until there is hardly more left than what is_low asks for. */
    uint64_t (*room)(void *self);
    /* Whether so little room is left that nothing should be added which can wait. */
    bool (*is_low)(void *self);
    /* Does a short step towards giving disk space back, if that is due. Returns when to call it again. NULL: this log has
     * no file. */
    wire_time (*compact)(void *self, wire_time now);
    /* The replica's marks; and their replacement, which is durable at once. put_marks returns false if it failed. */
    struct wire_marks (*marks)(void *self);
    bool (*put_marks)(void *self, const struct wire_marks *marks);
    /* Notes durably that the next start has to set this disk aside, if `why` is WIRE_OUTDATED or WIRE_DIVERGED; or its state
     * alone, if it is WIRE_OVERRULED. The process must end afterwards. NULL: this log has no directory. */
    void (*retire)(void *self, enum wire_error why);
    void (*close)(void *self);
};

struct smr_log {
    const struct smr_log_ops *ops; /* which implementation */
    void *self;                    /* its state */
};

#endif
