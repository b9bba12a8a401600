/* Whose turn it is on keys that deals keep: the rules of the line (server/kv_line.h) for the calls
 * of a partition. `check` is what a CHECK, LOOK or TRY says; other calls ignore it. One thread, the
 * applier's. */
#ifndef MADKV_SERVER_KV_TURN_H
#define MADKV_SERVER_KV_TURN_H

#include "server/kv_store.h"
#include "wire/kv.h"

/* Whether a TRY has to let an older command go first. A command that waits for a part which has
 * been kept for WIRE_DEAL_STUCK_MS holds up no TRY: else one dead partition would stop more and
 * more keys. */
bool kv_turn_is_behind(const struct kv_store *store, const struct wire_kv_call *call,
                       const struct wire_check *check);
/* After each command: it joins the line if it was told "not now", and else leaves it. */
void kv_turn_note(struct kv_store *store, const struct wire_kv_call *call,
                  const struct wire_check *check, enum wire_status status);
/* The command will never be applied: it leaves the line, if it is there. */
void kv_turn_drop(struct kv_store *store, struct span body);
/* Of a command that was told "not now": whether ordering it again would be of no use yet.
 * is_blocked: a deal keeps one of its keys. */
bool kv_turn_waits(const struct kv_store *store, const struct wire_kv_call *call,
                   const struct wire_check *check, bool is_blocked);

#endif
