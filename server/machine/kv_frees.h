/* Finds the commands that add no data. They go on while disks are full (frees_room in
 * smr/machine.h). These are DELETE, and a CHECK or a part of one (wire/kv/deal.h) that has only
 * these effects:
 *
 *     GET      reads a value
 *     DELETE   removes a pair
 *     LIVE     sets a TTL
 *     PUT      sets a TTL, and its value is no longer than the one that a guard names
 *
 * All PLAIN commands go on, too (smr_passes_full_disk): SWEEP, the steps of moves, and the calls
 * that end transactions, whose keys would stay locked otherwise.
 *
 * This runs before the command is ordered, so it looks at no state. Any thread. */
#ifndef MADKV_SERVER_KV_FREES_H
#define MADKV_SERVER_KV_FREES_H

#include "wire/kv/check.h"
#include "wire/kv/kv.h"

/* call and check: as wire_kv_call_decode_with has filled them in. */
bool kv_frees_room(const struct wire_kv_call *call, const struct wire_check *check);

#endif
