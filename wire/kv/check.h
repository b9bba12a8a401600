/* CHECK: a one-shot transaction. It is one atomic command on several keys.
 *
 * It has *guards*, each a condition on a key, and *effects*, each a write or a read of a key. If
 * all guards hold, all effects happen at once; else none does. Every effect sees the state before
 * the command, so a command changes a key at most once. Compare-and-set, counters, locks and queues
 * are each one CHECK. A LOOK is a CHECK without writes: a read of several keys at one moment. Keys
 * of several partitions need two-phase commit (wire/kv/deal.h).
 *
 *     body     [guards [kind, key, version, value]..., effects [kind, key, value, amount, life]...]
 *     answer   [outcome, which, items [found, version, life, value or nil]...]
 *
 * Each pair has a *version*, the place in the log of the command that wrote it. A later write has a
 * higher one, whatever the key. Pairs from before the group used versions have version 0. A *life*
 * is a TTL, in milliseconds of log time.
 *
 * A *renewal* has one guard, and one LIVE of the same key that `renews`. If the pair has a TTL, that
 * is no write: it keeps the version, wakes no watcher, and does not wait for transactions that only
 * read the key. Older programs ignore that field, and so does a group until it uses the feature
 * RENEWALS: there a renewal is a write, so that a holder needs no upgrade. */
#ifndef MADKV_WIRE_CHECK_H
#define MADKV_WIRE_CHECK_H

#include "wire/kv/effect.h"
#include "wire/kv/range.h"

enum wire_guard_kind {
    WIRE_GUARD_ABSENT,  /* there is no such key */
    WIRE_GUARD_PRESENT, /* the key exists */
    WIRE_GUARD_VERSION, /* it exists with this version */
    WIRE_GUARD_VALUE,   /* it exists with this value */
    WIRE_GUARD_RANGE,   /* a range has not changed (wire/kv/range.h) */
    WIRE_GUARD_KINDS
};

struct wire_guard {
    enum wire_guard_kind kind; /* which condition */
    struct span key;           /* on which key */
    uint64_t version;          /* of VERSION */
    struct span value;         /* of VALUE and RANGE */
};

/* It takes over 100 KB: set the counts, and do not zero or copy it for each call. */
struct wire_check {
    size_t guard_count;                              /* how many are filled in */
    struct wire_guard guards[WIRE_CHECK_KEYS_MAX];   /* in order */
    size_t effect_count;                             /* how many are filled in */
    struct wire_effect effects[WIRE_CHECK_KEYS_MAX]; /* in order; no key is changed twice */
};

/* Returns NULL if the check is valid, else a message that says what is wrong. */
const char *wire_check_fault(const struct wire_check *check);
const char *wire_effect_fault(const struct wire_effect *effect);
/* Returns true if one of its effects writes. */
bool wire_check_changes(const struct wire_check *check);
bool wire_check_is_renewal(const struct wire_check *check);
/* The keys of guards and effects: index counts up from 0, false at the end. */
bool wire_check_key(const struct wire_check *check, size_t index, struct span *key);
/* Finds the next range among guards and effects, from *index on, and moves *index behind it. Returns
 * false at the end. */
bool wire_check_next_range(const struct wire_check *check, size_t *index, struct wire_range *range);
/* Returns true if the key at that index is the first one of a range. */
bool wire_check_is_range(const struct wire_check *check, size_t index);
bool wire_check_has_ranges(const struct wire_check *check);
/* Returns the features that its guards, its effects and their number need. */
uint64_t wire_check_needs(const struct wire_check *check);

void wire_check_encode(const struct wire_check *check, struct wire_writer *out);
/* Also MALFORMED where wire_check_fault finds something. Spans point into bytes. */
enum wire_error wire_check_decode(struct span bytes, struct wire_check *check);
/* Returns its first key, or no bytes, without decoding the rest. */
struct span wire_check_first_key(struct span bytes);

struct wire_item {
    bool found;        /* the key was there before */
    uint64_t version;  /* its version now; 0: none */
    uint64_t life;     /* milliseconds that it has left; 0: it stays */
    bool has_value;    /* set for ADD and SCAN; for GET and the failed guard if found */
    struct span value; /* the value then; of ADD the sum, in decimal; of SCAN the page */
};

/* Returns true if the guard holds for that item, which must have its value. */
bool wire_guard_holds(const struct wire_guard *guard, const struct wire_item *item);

void wire_checked_begin(struct wire_writer *out, enum wire_check_outcome outcome, size_t which,
                        size_t items);
void wire_checked_add(struct wire_writer *out, const struct wire_item *item);
/* Returns a reader of the items, which is bad at once if the answer is malformed. wire_checked_next
 * returns false at its end, or if it is bad. */
struct wire_reader wire_checked_open(struct span bytes, enum wire_check_outcome *outcome,
                                     size_t *which);
bool wire_checked_next(struct wire_reader *list, struct wire_item *item);

#endif
