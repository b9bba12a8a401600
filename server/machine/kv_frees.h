/* Finds the commands that add no data. They go on while disks are full (frees_room in
 * smr/machine.h). These are DELETE, and a CHECK or a part of one (wire/kv/deal.h) that has only
 * these effects:
 *
 *     GET      reads a value
 *     SCAN     reads a range
 *     DELETE   removes a pair
 *     LIVE     sets a TTL
 *     PUT      sets a TTL, and its value is no longer than the one that a guard names
 *
 * All PLAIN commands go on, too (smr_passes_full_disk): SWEEP, the steps of moves, and the calls
 * that end transactions, whose keys would stay locked otherwise.
 *
 * LIVE carries no value, but copies the stored one. So a few bytes can write 64 MiB, and this file
 * also tells how much a command may write. All this runs before the command is ordered. Only
 * kv_weigh_copies looks at the state, on the applier's thread; the rest takes any thread. */
#ifndef MADKV_SERVER_KV_FREES_H
#define MADKV_SERVER_KV_FREES_H

#include "server/store/kv_store.h"
#include "smr/machine.h"
#include "wire/kv/check.h"
#include "wire/kv/kv.h"

/* call and check: as wire_kv_call_decode_with has filled them in. */
bool kv_frees_room(const struct wire_kv_call *call, const struct wire_check *check);
/* Returns the number of effects that copy a value of unknown size, as no guard names it. */
size_t kv_copy_count(const struct wire_check *check);
/* Returns how many bytes so many of them copy at most. */
size_t kv_copied_bytes(size_t copies);
/* Returns the weight (smr/machine.h) of a command that copies so many values. */
uint32_t kv_weight(const struct wire_check *check, size_t copies);
/* Returns the size of the largest value that a command carries, or `copied_bytes` if that is more. */
size_t kv_value_bytes(const struct wire_kv_call *call, const struct wire_check *check,
                      size_t copied_bytes);
/* The copies are little if the values that get their first TTL are small, and all of them fit one
 * command. So any lease can be renewed. growth_bytes: see weigh_copies in smr/machine.h. */
struct smr_copies kv_weigh_copies(struct kv_store *store, const struct wire_check *check,
                                  size_t growth_bytes);

#endif
