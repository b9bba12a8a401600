/* Applies the rules of the lock queue (server/store/kv_lock_queue.h) to a partition's calls.
 * `check` is the decoded body of a CHECK, LOOK or TRY; other calls ignore it. One thread, the
 * applier's. */
#ifndef MADKV_SERVER_KV_TURN_H
#define MADKV_SERVER_KV_TURN_H

#include "server/store/kv_store.h"
#include "wire/kv/kv.h"

/* Returns a command's id in the queue, which is its hash. Coordinators send it in a WITHDRAW. */
uint64_t kv_turn_id(const struct wire_kv_call *call);
/* Applies a WITHDRAW whose body decodes, and appends the answer. */
void kv_turn_withdraw(struct kv_store *store, struct span body, struct wire_writer *answer);
/* Returns true if a WITHDRAW has named this TRY since it joined the queue. */
bool kv_turn_is_withdrawn(const struct kv_store *store, const struct wire_kv_call *call);
/* Returns true if a TRY has to let an older command go first. A command that waits for a lock older
 * than WIRE_DEAL_STUCK_MS holds up no TRY, or one dead partition would block more and more keys. */
bool kv_turn_is_behind(const struct kv_store *store, const struct wire_kv_call *call,
                       const struct wire_check *check);
/* Returns true if the call waits for such an old lock. */
bool kv_turn_is_stuck(const struct kv_store *store, const struct wire_kv_call *call,
                      const struct wire_check *check);
/* Call after each command. The command joins the queue if it was told "not now", else leaves it. */
void kv_turn_note(struct kv_store *store, const struct wire_kv_call *call,
                  const struct wire_check *check, enum wire_status status);
/* Removes a command that will never be applied from the queue. */
void kv_turn_drop(struct kv_store *store, struct span body);
/* Returns true if a command that was told "not now" should go on waiting instead of being ordered
 * again. is_blocked: one of its keys is locked or held. */
bool kv_turn_waits(const struct kv_store *store, const struct wire_kv_call *call,
                   const struct wire_check *check, bool is_blocked);

#endif
