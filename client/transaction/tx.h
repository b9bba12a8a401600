/* A transaction that a function of the program fills: optimistic concurrency control (Kung and
 * Robinson, 1981) over one-shot transactions (wire/kv/check.h). Each call of the function is a *run*.
 *
 *     tx_read.c    A run sees one moment. Its first reads carry a guard for each earlier one. Once that
 *                  costs too much or has failed, it opens a snapshot (wire/kv/snapshot.h). It takes an old
 *                  value from there only if it cannot move to the present.
 *     tx_write.c   Writes wait here. The commit carries them, with a guard for each read.
 *     tx_retry.c   After a conflict the next run waits for its turn (wire/kv/turn.h), or pauses.
 *
 * The module is pure. A function that needs the service returns TX_PENDING. The caller then carries out
 * tx_step, and goes on with tx_resume. It may also begin something else: the step is then forgotten.
 *
 *     do
 *         tx_begin, then the function's tx_get, tx_scan and tx_write, then tx_commit
 *     while one of them returns TX_CONFLICT
 *     tx_end */
#ifndef MADKV_CLIENT_TX_H
#define MADKV_CLIENT_TX_H

#include "client/core/core.h"
#include "wire/kv/check.h"

/* From TX_NOT_HELD on, tx_report says what is wrong. */
enum tx_status {
    TX_OK,
    TX_PENDING,
    TX_CONFLICT,     /* this run is over, and has written nothing */
    TX_NOT_HELD,     /* a condition of tx_require does not hold */
    TX_INVALID,      /* an argument is not legal, or passes a limit */
    TX_NO_NUMBER,    /* a value or its sum is no whole number of 64 bits */
    TX_OUT_OF_RANGE, /* the amounts for one key do not fit 64 bits */
    TX_TIMEOUT,      /* conflicts have lasted until the deadline */
    TX_FAILED,       /* an answer makes no sense */
    TX_UNKNOWN,      /* that of a commit makes none */
};

#define TX_IF_NEW (UINT64_C(1) << 62) /* added to a TTL: a key that exists keeps its own */

struct tx_config {
    uint64_t seed;      /* other clients must not know it (wire/kv/range.h) */
    wire_time deadline; /* no further run begins after it; or WIRE_NEVER */
    bool is_eager;      /* for tests: the first read opens a snapshot */
};

/* Good until the next call of the module. */
struct tx_step {
    wire_time pause;                /* without a call: wait so long */
    bool has_call;                  /* make this call */
    struct client_call call;        /* if it has a timeout, it is_advice, and may fail */
    const struct wire_check *check; /* in the call; NULL: it has only its key */
};

/* Likewise. */
struct tx_report {
    const char *problem; /* a sentence */
    size_t which;        /* of TX_NOT_HELD: the condition */
    struct span key;     /* of TX_NO_NUMBER */
    struct span pairs;   /* of the last read, for wire_range_page_next */
    struct span cause;   /* names the key or range of the last conflict; no bytes: there was none */
    bool has_conflict;   /* the run is over */
};

struct tx;

struct tx *tx_new(const struct tx_config *config);
/* It is also right after a failed allocation. */
void tx_free(struct tx *self);

/* Begins the next run. */
enum tx_status tx_begin(struct tx *self, wire_time now);
/* Before a read: the function has taken until then. */
void tx_note_time(struct tx *self, wire_time now);
/* Finds the pairs of those keys that exist, in their order. It copies its arguments, as all do. */
enum tx_status tx_get(struct tx *self, const struct span *keys, size_t count);
/* Finds the pairs by the range's bounds, limit and keys_only. */
enum tx_status tx_scan(struct tx *self, const struct wire_range *range);
/* Takes a PUT, DELETE or ADD. It is never pending. */
enum tx_status tx_write(struct tx *self, const struct wire_effect *effect);
/* Replaces the run's conditions, which must hold at its commit. It is never pending. */
enum tx_status tx_require(struct tx *self, const struct wire_guard *guards, size_t count);
/* Adds the reads and writes of the other's run, as if its function ran next, but not its conditions.
 * It is never pending, and TX_INVALID changes nothing. */
enum tx_status tx_merge(struct tx *self, const struct tx *other);
/* Once for each run, and again after TX_NOT_HELD. */
enum tx_status tx_commit(struct tx *self, wire_time now);
/* Gives up its turns. Without this, others wait a moment longer. Its steps need no answers. */
enum tx_status tx_end(struct tx *self);

const struct tx_step *tx_step(const struct tx *self);
/* Returns true if a step's call has failed, and the transaction can do without it. */
bool tx_can_spare(const struct client_done *done);
/* answer: the value of the step's call; no bytes if it had none, or can spare it. */
enum tx_status tx_resume(struct tx *self, wire_time now, struct span answer);
struct tx_report tx_report(const struct tx *self);
/* Returns a line for the user, once, after some seconds of conflicts; else NULL. */
const char *tx_take_notice(struct tx *self);

#endif
