/* The line of commands that wait for keys which deals keep (server/kv_deals.h).
 *
 * The leader orders a waiting command again once its keys are free. By then newer TRYs stand before
 * it in the log, and on a hot key one of them would take the key every time. So the line is part of
 * the replicated state, and a TRY keeps no key that a command before it in line waits for. Other
 * commands keep nothing, so they pass the line.
 *
 *   - A command joins the line when it is first told "not now", and leaves it when it is applied.
 *   - Only the leader that took a command has it, and that leader may die. So a place lapses after
 *     KV_LINE_LAPSE_MS of log time, unless the command is ordered again meanwhile.
 *
 * The line knows commands and keys by their hashes: if two are equal, a command waits without need
 * or loses its place, and nothing worse happens. One thread, the applier's. */
#ifndef MADKV_SERVER_KV_LINE_H
#define MADKV_SERVER_KV_LINE_H

#include <sys/queue.h>
#include "wire/limits.h"
#include "wire/pack.h"

enum {
    KV_LINE_RENEW_MS = 500,  /* a command that has waited so long is ordered again, for its place */
    KV_LINE_LAPSE_MS = 2000, /* ... which it loses after so long */
};

/* What a command wants. Zero-initialised it has no keys. */
struct kv_claim {
    uint64_t id;                            /* hash of the command */
    size_t count;                           /* of its keys */
    uint64_t keys[2 * WIRE_CHECK_KEYS_MAX]; /* hashes, ascending; the lowest bit: it is changed */
};

struct kv_waiter {
    TAILQ_ENTRY(kv_waiter) link; /* oldest first */
    uint64_t asked_ms;           /* log time when it was last told "not now" */
    struct kv_claim claim;       /* what it waits for */
};

/* Begins with kv_line_init. */
struct kv_line {
    TAILQ_HEAD(, kv_waiter) waiters; /* see above */
    size_t count;                    /* how many; at most WIRE_DEALS_LINE_MAX */
    uint64_t tended_ms;              /* log time of the last look for lapsed places */
};

void kv_claim_add(struct kv_claim *self, struct span key, bool changes);
/* Whether one of them changes a key of the other. */
bool kv_claims_collide(const struct kv_claim *a, const struct kv_claim *b);

void kv_line_init(struct kv_line *self);
void kv_line_clear(struct kv_line *self);

/* NULL: that command has no place. */
struct kv_waiter *kv_line_find(const struct kv_line *self, uint64_t id);
/* The command keeps its place, or gets the last one if the line has room. */
void kv_line_join(struct kv_line *self, const struct kv_claim *claim, uint64_t now_ms);
/* Whether the command had a place. */
bool kv_line_leave(struct kv_line *self, uint64_t id);
/* Log time has moved on. True: places may have lapsed, or be due for renewal. */
bool kv_line_tend(struct kv_line *self, uint64_t now_ms);

/* Appends one value. */
void kv_line_encode(const struct kv_line *self, struct wire_writer *out);
/* Into an empty line. The reader is bad if the value is malformed. */
void kv_line_decode(struct kv_line *self, struct wire_reader *in);

#endif
