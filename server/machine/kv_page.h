/* PAGE (wire/kv/move.h): the next pairs that the target of a move needs from the source.
 *
 * The keys of a closed round come first, then the walk goes on. Pairs that have expired and are not
 * swept yet travel like all others. One thread, the applier's. */
#ifndef MADKV_SERVER_KV_PAGE_H
#define MADKV_SERVER_KV_PAGE_H

#include "server/machine/kv_sweep.h"

/* Appends the answer. pairs: scratch. */
void kv_page_answer(struct kv_store *store, const struct kv_sweep *sweep,
                    const struct wire_page_ask *ask, struct wire_writer *pairs,
                    struct wire_writer *answer);

#endif
