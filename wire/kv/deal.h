/* Two-phase commit with presumed abort (Gray, 1978; Mohan, Lindsay and Obermarck, 1986). It makes
 * one CHECK (wire/kv/check.h) over the keys of several partitions atomic. A *deal* is one attempt
 * at such a transaction. Coordinator and participants are replicated groups, so each step below is
 * an entry in a group's log, or a read.
 *
 * The client sends its CHECK to the partition of its first key, the *home*. The home's leader is
 * the coordinator (server/coordinator/conductor.h). The other partitions with keys are
 * participants.
 *
 *     TRY      prepare          a participant checks its part, locks the keys, and votes
 *     DECIDE   commit record    one entry in the home's log, under the client's session: the
 *                               decision, the home's own part and the client's answer
 *     END      commit or abort  a participant applies or drops its part, and unlocks
 *     HOW      ask              a participant that still holds locks asks the home for the decision
 *     FORGET   end record       the home drops commit records that all participants have ended
 *     BEGIN    new epoch        begins a coordinator's *reign*, which aborts all undecided deals
 *     DEALS    recovery         lists the commit records and the prepared parts of a partition
 *     WITHDRAW                  takes the TRYs of aborted deals out of the lock queue
 *
 * The home logs no abort: a deal without a commit record has aborted once its reign is over.
 * server/store/kv_deals.h has the rules for the state and the locks.
 *
 *     TRY      command  [name, patient, part]         a part is a CHECK of the partition's own keys
 *              answer   [vote, answer of a CHECK]
 *     DECIDE   command  [reign, number, partitions, outcome, which, guards, effects, items, part]
 *              answer   that of the client's CHECK
 *     END      plain    [name, yes]                   answer   [was the part prepared]
 *     BEGIN    plain    [life]                        answer   [reign]
 *     FORGET   plain    [reign, number, ...]          answer   [was one of them open]
 *     WITHDRAW plain    [id of a TRY, ...]            answer   [was one of them in the queue]
 *     HOW      query    [reign, number]               answer   [decision]
 *     DEALS    query    []                            answer   [reign, open ..., prepared ...]
 *
 * Each is the body of an operation of its own. wire/kv/operations.h has the features they need.
 *
 * Locks last for three commits, so transactions on a hot key would take turns. With the feature
 * HOT_KEYS the coordinator first locks their keys once, by a *reservation*: a deal that only locks,
 * and always aborts. Then it runs the transactions side by side, as its *members*. A member passes
 * the locks of the reservation and of other members, and sees their prepared writes. In return it
 * commits only after them (Graefe et al., "Controlled lock violation", 2013).
 *
 * Such a TRY or DECIDE ends with the reservation's number. Votes and DECIDE then add the
 * dependencies. */
#ifndef MADKV_WIRE_DEAL_H
#define MADKV_WIRE_DEAL_H

#include "wire/kv/check.h"

/* A transaction's id. */
struct wire_deal {
    uint32_t home;   /* the coordinating partition */
    uint64_t reign;  /* the coordinator's epoch, from the answer to BEGIN; never 0 */
    uint64_t number; /* counts up during the reign, from wire_deal_first_number */
};

/* The highest 16 bits of a number name the incarnation of the home (wire/kv/lifecycle.h). */
static inline uint64_t wire_deal_first_number(wire_incarnation incarnation)
{
    return (uint64_t)incarnation << 48;
}
static inline wire_incarnation wire_deal_incarnation(uint64_t number)
{
    return (wire_incarnation)(number >> 48);
}

static inline bool wire_deal_equal(const struct wire_deal *a, const struct wire_deal *b)
{
    return a->home == b->home && a->reign == b->reign && a->number == b->number;
}

/* An id takes three values of a list. */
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
static inline void wire_partitions_remove(struct wire_partitions *self, uint32_t partition)
{
    self->bits[partition / 64] &= ~(UINT64_C(1) << partition % 64);
}
static inline bool wire_partitions_has(const struct wire_partitions *self, uint32_t partition)
{
    return (self->bits[partition / 64] >> partition % 64 & 1) != 0;
}
static inline size_t wire_partitions_count(const struct wire_partitions *self)
{
    size_t count = 0;
    for (size_t i = 0; i < sizeof self->bits / sizeof *self->bits; i++)
        count += (size_t)__builtin_popcountll(self->bits[i]);
    return count;
}

enum { WIRE_PARTITIONS_VALUES = WIRE_PARTITION_COUNT_MAX / 64 };
/* A set takes WIRE_PARTITIONS_VALUES values of a list. */
void wire_partitions_write(const struct wire_partitions *partitions, struct wire_writer *out);
struct wire_partitions wire_partitions_read(struct wire_reader *in);

/* The members of reservation n have the numbers from n + 1 on, in the same reign. */
#define WIRE_MEMBERS_MAX 63

/* A read or a reservation only locks, and never commits. Its number shows that, so that a participant
 * can abort it without its home. count: a new number of the ordinary kind. */
#define WIRE_LOCKER_BIT (UINT64_C(1) << 47)
static inline uint64_t wire_locker_number(uint64_t count)
{
    return wire_deal_first_number(wire_deal_incarnation(count)) | WIRE_LOCKER_BIT |
           count * (WIRE_MEMBERS_MAX + 1) % WIRE_LOCKER_BIT;
}
static inline bool wire_deal_only_locks(const struct wire_deal *deal)
{
    return (deal->number & WIRE_LOCKER_BIT) != 0 && deal->number % (WIRE_MEMBERS_MAX + 1) == 0;
}

/* The members that must commit before another one is decided. Bit i stands for number n + i. */
struct wire_dependencies {
    uint64_t of_all;    /* it has passed their locks */
    uint64_t of_guards; /* likewise, on the keys of its guards: NOT_HELD depends only on these */
};

/* --- TRY: prepare ----------------------------------------------------------------------------- */

struct wire_try {
    struct wire_deal deal; /* the transaction */
    bool patient;          /* wait in the lock queue instead of voting BUSY */
    struct span part;      /* wire_check_encode: guards and effects in the client's order */
    uint64_t reservation;  /* the number of its reservation, which may be its own; 0: it has none */
};

/* Of a reservation's part only the keys count, and whether its effects would change them. */
static inline bool wire_try_reserves(const struct wire_try *try)
{
    return try->reservation != 0 && try->reservation == try->deal.number;
}

enum wire_tried {
    WIRE_TRIED_YES,  /* prepared. Has an item for each guard, then for each effect as if applied */
    WIRE_TRIED_NO,   /* not prepared. Has the answer of a CHECK of the part alone */
    WIRE_TRIED_BUSY, /* not prepared: a key is locked, or no lock is granted now */
    WIRE_TRIED_COUNT
};

void wire_try_encode(const struct wire_try *try, struct wire_writer *out);
/* Returns WIRE_OK and decodes the part into *part, or WIRE_MALFORMED. Spans point into bytes. */
enum wire_error wire_try_decode(struct span bytes, struct wire_try *try, struct wire_check *part);
/* checked: the part's answer, begun with wire_checked_begin; empty for BUSY. */
void wire_tried_encode(enum wire_tried said, struct span checked,
                       struct wire_dependencies dependencies, struct wire_writer *out);
/* Adds those of a well-formed vote to *sum. */
void wire_tried_add_dependencies(struct span bytes, struct wire_dependencies *sum);
/* Returns a reader of the items, for wire_checked_next. It is bad at once if the answer is
 * malformed. For BUSY, *outcome and *which mean nothing. */
struct wire_reader wire_tried_open(struct span bytes, enum wire_tried *said,
                                   enum wire_check_outcome *outcome, size_t *which);

/* --- WITHDRAW: patient TRYs stop waiting ------------------------------------------------------ */

#define WIRE_WITHDRAW_TRIES_MAX 256 /* of one WITHDRAW */

/* Each of these TRYs that waits for locked keys is answered BUSY. The others stay as they are. */
struct wire_withdrawal {
    size_t count;                          /* at least 1 */
    uint64_t ids[WIRE_WITHDRAW_TRIES_MAX]; /* see kv_turn_id (server/machine/kv_turn.h) */
};

void wire_withdrawal_encode(const struct wire_withdrawal *withdrawal, struct wire_writer *out);
enum wire_error wire_withdrawal_decode(struct span bytes, struct wire_withdrawal *withdrawal);

/* --- DECIDE: the commit record ---------------------------------------------------------------- */

/* The client's answer has an item for each guard or effect, in the client's order. The home
 * computes its own items when it applies DECIDE. The participants' items come from their votes: one
 * for each of their guards, then, if the outcome is HELD, one for each of their effects. An outcome
 * other than HELD and NOT_HELD has no items. */
struct wire_decide {
    uint64_t reign;                    /* with `number` and the home: the transaction's id */
    uint64_t number;                   /* see `reign` */
    struct wire_partitions partitions; /* the prepared participants, which need an END */
    enum wire_check_outcome outcome;   /* HELD: all voted yes; else a participant's outcome */
    size_t which;                      /* the guard or effect that failed, as the client counts */
    struct span guards;   /* a byte for each guard of the client: 1 if it is own, else 0 */
    struct span effects;  /* likewise for each effect */
    struct span items;    /* the participants' items (wire_checked_add) */
    struct span part;     /* the home's own part; empty if it has none, or prepared it by a TRY */
    uint64_t reservation; /* as in TRY */
    struct wire_dependencies dependencies; /* of a member: from all votes */
};

void wire_decide_encode(const struct wire_decide *decide, struct wire_writer *out);
/* As wire_try_decode. Without an own part *part is empty. */
enum wire_error wire_decide_decode(struct span bytes, struct wire_decide *decide,
                                   struct wire_check *part);

/* --- END, BEGIN, FORGET ----------------------------------------------------------------------- */

/* Commits (yes) or aborts the prepared part, and releases its locks. */
void wire_end_encode(const struct wire_deal *deal, bool yes, struct wire_writer *out);
enum wire_error wire_end_decode(struct span bytes, struct wire_deal *deal, bool *yes);

/* Begins a coordinator's reign, and ends the previous one. life: tells apart the reigns of a group
 * in memory, whose log begins anew at each start. */
void wire_begin_encode(uint64_t life, struct wire_writer *out);
enum wire_error wire_begin_decode(struct span bytes, uint64_t *life);
void wire_begun_encode(uint64_t reign, struct wire_writer *out);
enum wire_error wire_begun_decode(struct span bytes, uint64_t *reign);

#define WIRE_FORGET_DEALS_MAX 256 /* of one FORGET */

/* Names committed transactions that all participants have ended. `home` is not encoded. */
void wire_forget_encode(const struct wire_deal *deals, size_t count, struct wire_writer *out);
/* deals: room for WIRE_FORGET_DEALS_MAX; home is 0. */
enum wire_error wire_forget_decode(struct span bytes, struct wire_deal *deals, size_t *count);

/* --- HOW, DEALS ------------------------------------------------------------------------------- */

/* The home's answer to HOW. YES and NO are final. */
enum wire_decision {
    WIRE_DECISION_YES,       /* committed */
    WIRE_DECISION_NO,        /* aborted: no commit record, and its reign is over */
    WIRE_DECISION_UNDECIDED, /* it may still commit: ask again */
    WIRE_DECISION_COUNT
};

void wire_how_encode(uint64_t reign, uint64_t number, struct wire_writer *out);
enum wire_error wire_how_decode(struct span bytes, uint64_t *reign, uint64_t *number);
void wire_decision_encode(enum wire_decision decision, struct wire_writer *out);
enum wire_error wire_decision_decode(struct span bytes, enum wire_decision *decision);

/* An entry in the answer to DEALS. */
struct wire_known_deal {
    struct wire_deal deal;             /* the transaction */
    struct wire_partitions partitions; /* of a commit record: its participants */
    uint64_t age_ms;                   /* of a prepared part: log time since its TRY */
};

/* The answer to DEALS lists the partition's commit records (*open* transactions), then its prepared
 * parts, each oldest first. */
void wire_deals_begin(struct wire_writer *out, uint64_t reign, size_t open, size_t prepared);
void wire_deals_add(struct wire_writer *out, const struct wire_known_deal *deal);
/* Returns a reader for wire_deals_next. It is bad at once if the answer is malformed. */
struct wire_reader wire_deals_open(struct span bytes, uint64_t *reign, size_t *open,
                                   size_t *prepared);
bool wire_deals_next(struct wire_reader *list, struct wire_known_deal *deal);

#endif
