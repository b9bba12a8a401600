/* Fetches the states of all partitions of a running cluster at one consistent point
 * (smr/applier/pause.h) into files, for `backup` and `dump`. One replica of each partition, its
 * giver, sends the state. */
#ifndef MADKV_TOOLS_ADMIN_CONSISTENT_CUT_H
#define MADKV_TOOLS_ADMIN_CONSISTENT_CUT_H

#include "client/net/ask.h"
#include "tools/admin/admin.h"
#include "tools/admin/replay/start.h"

#define CONSISTENT_CUT_RATE_MB 400 /* megabytes that are read in a second, by default */

/* Zero-initialised is empty. */
struct consistent_cut {
    struct wire_partitions lost; /* partitions to leave out; set by the caller */
    bool is_replayable;          /* it also writes `start`; likewise */
    struct piece start;          /* open, and not durable */
    struct archive archive;      /* describes the files, without the pairs in `settle` */
    struct archive_file files[WIRE_PARTITION_COUNT_MAX]; /* by partition; open, and not durable */
    struct settle *settle; /* holds the pairs of unfinished transactions */
};

/* Returns true if a replay needs the partition's state: it may own hash slots or get some, or it
 * may have decided a transaction that is not over. */
bool consistent_cut_needs(const struct wire_shape *shape, uint32_t partition);
/* Returns true if the server can send its log, and its whole image. */
bool consistent_cut_can_follow(const struct client_status *status);

struct consistent_cut_calls {
    struct wire_partitions partitions;              /* which are called */
    uint64_t numbers[WIRE_PARTITION_COUNT_MAX];     /* by partition: of the call, then the answer */
    wire_replica leaders[WIRE_PARTITION_COUNT_MAX]; /* by partition: as the answer names it */
    uint64_t took_ms[WIRE_PARTITION_COUNT_MAX];     /* by partition: until the call has ended */
};

/* Sends a PAUSE or RESUME to those partitions. Returns the end of a call that has failed, with its
 * partition, or else one that is OK. */
struct client_done consistent_cut_call(struct client_cluster *cluster, struct client_ask ask,
                                       struct consistent_cut_calls *calls);

/* Fetches the states into new files in `place`, at most rate_mb megabytes a second. Reads *shape
 * again if hash slots move meanwhile. Fails if a restore into the cluster has not ended. Returns an
 * exit status, and says why unless it is 0. The caller always calls consistent_cut_clear. */
int consistent_cut_take(struct consistent_cut *cut, const struct admin *admin,
                        struct wire_shape *shape, const struct archive_place *place,
                        uint64_t rate_mb);
void consistent_cut_clear(struct consistent_cut *cut);

#endif
