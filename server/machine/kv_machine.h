/* The key-value state machine: what the replicas of a partition replicate (smr/machine.h).
 *
 * Calls and answers are those of wire/kv/kv.h. Put, Swap, Delete and Check are commands, Get, Scan,
 * Look and Watch queries, and Sweep is the machine's own (server/machine/kv_sweep.h). A call about a key whose hash slot another partition owns is refused as WRONG_GROUP
 * where it is applied, so that every replica refuses the same calls; the range of a Scan belongs to
 * every partition. Slots move by the commands of server/machine/kv_move.h. A Scan answers a page at a time, bounded by WIRE_SCAN_PAGE_BYTES and _COUNT and by what it reads, but
 * never empty while there is a pair left: the first pair that reaches a bound is the page's last.
 *
 * Used by the applier's thread alone, but for the functions that look at no state. */
#ifndef MADKV_SERVER_KV_MACHINE_H
#define MADKV_SERVER_KV_MACHINE_H

#include "server/store/kv_share.h"
#include "smr/machine.h"

struct kv_store;

/* An empty machine over a base, which must outlive it; NULL: in memory only. All replicas of a partition must name the
 * same founding, for as long as their log lasts. Ends with ops->destroy. */
struct smr_machine kv_machine_found(const struct smr_base *base, const struct kv_founding *founding);
/* An empty machine without tags, of partition `partition` (from 0) out of `partition_count`. A count of 0 or 1:
 * every key is its own, and `partition` says nothing. Ends with ops->destroy. */
struct smr_machine kv_machine_new(uint32_t partition, uint32_t partition_count);
/* The same over a base. */
struct smr_machine kv_machine_new_on(const struct smr_base *base, uint32_t partition,
                                     uint32_t partition_count);
/* From now on such a machine keeps about so many bytes of changes for watchers, not WIRE_HISTORY_BYTES. */
void kv_machine_bound_history(struct smr_machine machine, size_t bytes);
/* Likewise, of what it knows about recently written keys. */
void kv_machine_bound_known(struct smr_machine machine, size_t bytes);
/* For the simulator, before the first call: the seed replaces the secret of the table of keys, and the other two bound
 * that table and the index of TTLs. */
void kv_machine_shrink_caches(struct smr_machine machine, uint64_t seed, size_t known_max, size_t due_bytes);
/* For the simulator: its state. */
const struct kv_store *kv_machine_store(struct smr_machine machine);

#endif
