/* Deals: how one CHECK (wire/check.h) over the keys of several partitions is done wholly or not at
 * all.
 *
 * The client sends it to the partition of its first key, the deal's *home*, whose leader conducts
 * it: it has the others check and keep their parts (TRY), then logs the client's own call with
 * another body (DECIDE), which is the decision, the home's own part and the client's answer in one
 * entry, and has the others end their parts (END). The rules for the state are in
 * server/kv_deals.h.
 *
 *     TRY      command  [name, patient, part]         a part is a CHECK of the partition's own keys
 *              answer   [said, answer of a CHECK]
 *     DECIDE   command  [reign, number, partitions, outcome, which, guards, effects, items, part]
 *              answer   that of the client's CHECK
 *     END      plain    [name, yes]                   answer   [was something kept]
 *     BEGIN    plain    [life]                        answer   [reign]
 *     FORGET   plain    [reign, number, ...]          answer   [was one of them open]
 *     HOW      query    [reign, number]               answer   [fate]
 *     DEALS    query    []                            answer   [reign, open ..., kept ...]
 *
 * Each is the body of an op of its own (wire/kv.h), and all but HOW and DEALS need the feature
 * DEALS. */
#ifndef MADKV_WIRE_DEAL_H
#define MADKV_WIRE_DEAL_H

#include "wire/check.h"

/* The name of one. A leader decides deals during its *reign*, which begins with a BEGIN in the log.
 */
struct wire_deal {
    uint32_t home;   /* the partition whose leader conducts it */
    uint64_t reign;  /* of that leader, as the answer to BEGIN named it; never 0 */
    uint64_t number; /* counts up during the reign */
};

static inline bool wire_deal_equal(const struct wire_deal *a, const struct wire_deal *b)
{
    return a->home == b->home && a->reign == b->reign && a->number == b->number;
}

/* Three values of a list. */
void wire_deal_write(const struct wire_deal *deal, struct wire_writer *out);
struct wire_deal wire_deal_read(struct wire_reader *in);

/* A set of partitions, a bit for each. */
struct wire_partitions {
    uint64_t bits[WIRE_PARTITION_COUNT_MAX / 64]; /* partition p: bit p % 64 of word p / 64 */
};

static inline void wire_partitions_add(struct wire_partitions *self, uint32_t partition)
{
    self->bits[partition / 64] |= UINT64_C(1) << partition % 64;
}
static inline bool wire_partitions_has(const struct wire_partitions *self, uint32_t partition)
{
    return (self->bits[partition / 64] >> partition % 64 & 1) != 0;
}

/* --- TRY: another partition checks and keeps its part ----------------------------------------- */

struct wire_try {
    struct wire_deal deal; /* whose part it is */
    bool patient;          /* it waits until no other deal keeps its keys */
    struct span part;      /* wire_check_encode: guards and effects in the client's order */
};

enum wire_tried {
    WIRE_TRIED_YES, /* the keys are kept until END. An item for each guard, then one for each
                       effect, as if it had happened */
    WIRE_TRIED_NO, /* nothing is kept; outcome, which and items as a CHECK of the part alone says */
    WIRE_TRIED_BUSY, /* nothing is kept: another deal keeps a key, or none may be kept now */
    WIRE_TRIED_COUNT
};

void wire_try_encode(const struct wire_try *try, struct wire_writer *out);
/* WIRE_OK: the part is right, too, and *part is what it says. Else WIRE_MALFORMED. Spans point into
 * bytes. */
enum wire_error wire_try_decode(struct span bytes, struct wire_try *try, struct wire_check *part);
/* checked: begun with wire_checked_begin; of BUSY nothing. */
void wire_tried_encode(enum wire_tried said, struct span checked, struct wire_writer *out);
/* The reader is bad at once unless the answer is whole; then wire_checked_next hands out its items.
 * Of BUSY *outcome and *which mean nothing. */
struct wire_reader wire_tried_open(struct span bytes, enum wire_tried *said,
                                   enum wire_check_outcome *outcome, size_t *which);

/* --- DECIDE: the client's own call, in the home's log ----------------------------------------- */

/* The client's guards and effects are those of the home (*own*) and those of others, and the answer
 * has their items in the client's order. Others' items are those that TRY was answered with: one
 * for each guard of others, and if the outcome is HELD then one for each effect of others. If it is
 * neither HELD nor NOT_HELD there are none. */
struct wire_decide {
    uint64_t reign;                    /* names the deal ... */
    uint64_t number;                   /* ... with the home that applies this */
    struct wire_partitions partitions; /* that keep parts, to be ended */
    enum wire_check_outcome outcome; /* HELD: all partitions said yes; else what one of them said */
    size_t which;                    /* likewise, in the client's numbering */
    struct span guards;  /* a byte for each guard of the client: 1 if it is own, else 0 */
    struct span effects; /* likewise for each effect */
    struct span items;   /* of others, wire_checked_add */
    struct span part; /* own guards and effects, wire_check_encode; no bytes: there are none, or TRY
                         has kept them here, too, and they count as others' */
};

void wire_decide_encode(const struct wire_decide *decide, struct wire_writer *out);
/* As wire_try_decode. Without an own part *part is empty. */
enum wire_error wire_decide_decode(struct span bytes, struct wire_decide *decide,
                                   struct wire_check *part);

/* --- END, BEGIN, FORGET ----------------------------------------------------------------------- */

/* The part that the deal keeps takes effect, or not, and its keys are free. */
void wire_end_encode(const struct wire_deal *deal, bool yes, struct wire_writer *out);
enum wire_error wire_end_decode(struct span bytes, struct wire_deal *deal, bool *yes);

/* A leader's reign begins, and that of the one before ends. life: tells apart groups in memory,
 * whose logs begin anew. */
void wire_begin_encode(uint64_t life, struct wire_writer *out);
enum wire_error wire_begin_decode(struct span bytes, uint64_t *life);
void wire_begun_encode(uint64_t reign, struct wire_writer *out);
enum wire_error wire_begun_decode(struct span bytes, uint64_t *reign);

#define WIRE_FORGET_DEALS_MAX 256 /* of one FORGET */

/* Deals of this home that all partitions have ended. Only reign and number count. */
void wire_forget_encode(const struct wire_deal *deals, size_t count, struct wire_writer *out);
/* deals: room for WIRE_FORGET_DEALS_MAX; home is 0. */
enum wire_error wire_forget_decode(struct span bytes, struct wire_deal *deals, size_t *count);

/* --- HOW, DEALS ------------------------------------------------------------------------------- */

/* What the home says of a deal. YES and NO stay true. */
enum wire_fate {
    WIRE_FATE_YES,       /* decided: END yes */
    WIRE_FATE_NO,        /* its reign is over, and it is not open: END no */
    WIRE_FATE_UNDECIDED, /* it may still be decided: ask again */
    WIRE_FATE_COUNT
};

void wire_how_encode(uint64_t reign, uint64_t number, struct wire_writer *out);
enum wire_error wire_how_decode(struct span bytes, uint64_t *reign, uint64_t *number);
void wire_fate_encode(enum wire_fate fate, struct wire_writer *out);
enum wire_error wire_fate_decode(struct span bytes, enum wire_fate *fate);

/* A deal that a partition knows. */
struct wire_known_deal {
    struct wire_deal deal;             /* which */
    struct wire_partitions partitions; /* open ones: where it is still to be ended */
    uint64_t age_ms;                   /* kept ones: log time since TRY */
};

/* Answer of DEALS: the deals that this partition, as the home, has decided with yes and does not
 * forget yet; then those of which it keeps a part. Each group is in the order in which they came.
 */
void wire_deals_begin(struct wire_writer *out, uint64_t reign, size_t open, size_t kept);
void wire_deals_add(struct wire_writer *out, const struct wire_known_deal *deal);
/* The reader is bad at once unless the answer is whole; then wire_deals_next hands out first the
 * open ones. */
struct wire_reader wire_deals_open(struct span bytes, uint64_t *reign, size_t *open, size_t *kept);
bool wire_deals_next(struct wire_reader *deals, struct wire_known_deal *deal);

#endif
