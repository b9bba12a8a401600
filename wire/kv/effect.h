/* The table of effects, the reads and writes of a CHECK (wire/kv/check.h). To add one, append a
 * line, whose position is its number on the wire, and give it a case in wire_effect_apply.
 *
 *     writes    it may change its key
 *     reads     it needs the old value
 *     copies    it stores the old value again, so a few bytes of it may write a megabyte
 *     stores    it stores its own `value`
 *     answers   its item has the value that the key has afterwards
 *     needs     the features that the group must use, beside those of the operation */
#ifndef MADKV_WIRE_EFFECT_H
#define MADKV_WIRE_EFFECT_H

#include "wire/base/pack.h"

/* clang-format off */
#define WIRE_EFFECTS(X)                                                                            \
    /* NAME   writes reads  copies stores answers needs */                                         \
    X(GET,    false, true,  false, false, true,   0) /* answer the value */                        \
    X(PUT,    true,  false, false, true,  false,  0) /* set it */                                  \
    X(DELETE, true,  false, false, false, false,  0) /* remove the key */                          \
    X(ADD,    true,  true,  false, false, true,   0) /* add to it; no pair counts as 0 */          \
    X(LIVE,   true,  true,  true,  false, false,  0) /* set the life of a pair */                  \
    X(SCAN,   false, true,  false, false, true,   WIRE_FEATURE_RANGES) /* answer a page */
/* clang-format on */

enum wire_effect_kind {
#define X(NAME, ...) WIRE_EFFECT_##NAME,
    WIRE_EFFECTS(X)
#undef X
        WIRE_EFFECT_KINDS
};

extern const struct wire_effect_type {
    bool writes, reads, copies, stores, answers;
    uint64_t needs;
} wire_effect_types[WIRE_EFFECT_KINDS];

#define WIRE_LIFE_EVER 0                                   /* the pair stays until it is removed */
#define WIRE_LIFE_KEEP UINT64_MAX                          /* the pair keeps its TTL */
#define WIRE_LIFE_MS_MAX (100ull * 366 * 24 * 3600 * 1000) /* longer: refused */

struct wire_effect {
    enum wire_effect_kind kind; /* what is done */
    struct span key;            /* to which key */
    struct span value;          /* of PUT and SCAN */
    int64_t amount;             /* of ADD */
    uint64_t life;              /* of PUT, ADD and LIVE: milliseconds, or one of the two above */
    bool renews;                /* of LIVE: it may be a renewal (wire/kv/check.h) */
};

static inline bool wire_effect_changes(enum wire_effect_kind kind)
{
    return wire_effect_types[kind].writes;
}

/* The outcome. HELD comes with an item for each effect, NOT_HELD with one for each guard, the
 * others with none. Only HELD changes anything. The failed guard's item has the current value, so a
 * client can retry without reading first. */
enum wire_check_outcome {
    WIRE_CHECK_HELD,      /* all effects happened */
    WIRE_CHECK_NOT_HELD,  /* guard `which` failed */
    WIRE_CHECK_NO_NUMBER, /* effect `which` adds to something that is no whole number of 64 bits */
    WIRE_CHECK_OUT_OF_RANGE, /* the sum of effect `which` overflows 64 bits */
    WIRE_CHECK_TOO_LARGE,    /* effect `which` makes the answer or the copies too large */
    WIRE_CHECK_OUTCOMES
};

/* What a key holds. */
struct wire_content {
    bool exists;       /* the key has a pair */
    struct span value; /* then its value */
};

/* Changes *content into what the effect leaves, or returns why the effect fails. Servers and a
 * transaction's own writes both use it. Only an effect that `reads` needs the old value. The new one
 * points into the old one, into the effect, or into *room, whose bytes it replaces. */
enum wire_check_outcome wire_effect_apply(const struct wire_effect *effect,
                                          struct wire_content *content, struct wire_writer *room);

/* Parses digits with an optional minus sign. Returns false unless they fit 64 bits. */
bool wire_number_parse(struct span text, int64_t *number);

#endif
