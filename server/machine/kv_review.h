/* What a client's call has done, for the operator's views (smr/api/activity.h). Pure; any thread. */
#ifndef MADKV_SERVER_KV_REVIEW_H
#define MADKV_SERVER_KV_REVIEW_H

#include "smr/machine.h"
#include "wire/kv/kv.h"

/* As in struct smr_traits. check: as wire_kv_call_decode_with has left it. */
bool kv_needs_review(const struct wire_kv_call *call, const struct wire_check *check);
/* As in struct smr_machine_ops. */
struct smr_review kv_review(struct span body, struct span answer, uint64_t chance);

#endif
