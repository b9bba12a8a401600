/* The queues of transactions that take turns (wire/kv/turn.h).
 *
 * The first contender for a key has the turn. The calls of the next few wait in the applier, so that
 * the turn passes on at once. The others are told when to ask again. A contender that has not asked in
 * time is dropped.
 *
 * This is not replicated state. Times are log times. One thread, the applier's. */
#ifndef MADKV_SERVER_KV_CONTENDERS_H
#define MADKV_SERVER_KV_CONTENDERS_H

#include "wire/kv/check.h"
#include "wire/kv/turn.h"

enum { KV_CONTENDER_BUCKETS = 256 };

/* Zero-initialised, it is empty. */
struct kv_contenders {
    struct kv_contender *buckets[KV_CONTENDER_BUCKETS]; /* by the key's hash; each oldest first */
    size_t count;                                       /* of contenders */
    size_t waiting;                                     /* of them, those whose call waits */
    uint64_t changes;   /* counts up when a waiting call may go on */
    uint64_t tended_ms; /* of the last search for silent contenders */
};

/* Returns false if the call has to wait. */
bool kv_contenders_ask(struct kv_contenders *self, const struct wire_turn *turn, uint64_t now_ms,
                       struct wire_turn_answer *answer);
/* Returns true if a call that had to wait still has to. */
bool kv_contenders_delay(struct kv_contenders *self, const struct wire_turn *turn, uint64_t now_ms);
/* A transaction has committed with that part. It probably had the turns of the keys that it wrote,
 * so they pass on now, a round trip before its client gives them up. */
void kv_contenders_note_commit(struct kv_contenders *self, const struct wire_check *part);
/* A command has written that key, or the keys of that check. Without a guard on a key it has not read
 * it, so no turn can hold such writes up. The key's holder learns that with its next answer. */
void kv_contenders_note_write(struct kv_contenders *self, struct span key);
void kv_contenders_note_writes(struct kv_contenders *self, const struct wire_check *check);
/* Returns true if the key has a queue. */
bool kv_contenders_have(const struct kv_contenders *self, struct span key, uint64_t now_ms);
/* Drops the silent contenders; with UINT64_MAX, all. */
void kv_contenders_tend(struct kv_contenders *self, uint64_t now_ms);

#endif
