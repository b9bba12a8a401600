/* Prepares the lookups of calls, so that they wait for memory or for the disk together and not one
 * after the other. Nothing here changes the state or an answer. One thread, the applier's. */
#ifndef MADKV_SERVER_KV_PREFETCH_H
#define MADKV_SERVER_KV_PREFETCH_H

#include "server/store/kv_store.h"
#include "wire/kv/check.h"
#include "wire/kv/kv.h"

/* Prepares the first key of each call. Takes any bytes, and at most SMR_PREFETCH_MAX calls. */
void kv_prefetch_calls(const struct kv_store *store, const struct span *bodies, size_t count);
/* Prepares all keys of one call. check: as the decoder has filled it in. */
void kv_prefetch_keys(const struct kv_store *store, const struct wire_kv_call *call,
                      const struct wire_check *check);

#endif
