/* Every order of events in one move of hash slots (server/machine/kv_move.h), on a model.
 *
 * Each partition is one state machine here, since its replicas agree. There is one moving key. A
 * client adds to it once, and repeats its call under two numbers at the source and one at the
 * target; a deal adds to it once, too. Two movers work at the same time, and each may die after any
 * step. The operator may take the wish back at any time, and a hold may end at any time. A command
 * that was sent may arrive at any later time, any number of times, or never.
 *
 * There are never two owners. The pairs of the owner, or of the target once the source has given,
 * show no addition twice, and every one that was answered. The search must also find a violation
 * for each of the mistakes below: otherwise it would prove nothing. */
#include <stdio.h>
#include <stdlib.h>
#include "tests/unit/server/model_states.h"

enum { ROUNDS = 2, COPIES = 3, NUMBERS = 2, MOVERS = 2, STATES_MAX = 1 << 21 };

#define MISTAKES(X)                                                                                \
    X(NONE, "none")                                                                                \
    X(UNNOTED, "the source notes no changes")                                                      \
    X(ANY_ROUND, "a gift counts whichever round it names")                                         \
    X(OPEN_LIST, "a gift counts although keys have changed")                                       \
    X(KEPT, "a gift counts although a deal keeps the key")                                         \
    X(HASTY_ROUND, "a mover closes a round before the last one is copied")                         \
    X(LATE_COPY, "a late copy counts")                                                             \
    X(EARLY_OWN, "the target owns the slots before the gift")                                      \
    X(EARLY_DROP, "the target drops its copies before the source drops the move")                  \
    X(OFFERS_AGAIN, "a late offer opens a dropped move again")                                     \
    X(FORGETS, "the source forgets a refusal")                                                     \
    X(IMPATIENT, "the client goes to the target while it is in doubt")

enum mistake {
#define X(name, text) name,
    MISTAKES(X)
#undef X
        MISTAKE_COUNT
};

enum phase { BEFORE, UNDER_WAY, PASSED, DROPPED };
enum result { UNSEEN, APPLIED, REFUSED };
enum deal { UNTRIED, KEEPS, ENDED };
enum hands { EMPTY, HAS_SHARE, HAS_PAGE };

/* How often each has added. */
struct value {
    uint8_t client;
    uint8_t deal;
};

struct bookmark {
    uint8_t has_walked;
    uint8_t round;
};

struct mover {
    uint8_t hands;            /* what it has read */
    uint8_t copies;           /* of the target's share */
    struct bookmark bookmark; /* likewise; with a page: behind that */
    uint8_t has_key;          /* the page has */
    struct value value;       /* with this value */
};

/* Only bytes, so that states compare as memory. */
struct state {
    uint8_t source;           /* its phase */
    uint8_t round;            /* closed there */
    uint8_t is_open;          /* the key has changed since */
    uint8_t is_closed;        /* it did in that round */
    uint8_t is_held;          /* writes wait */
    struct value original;    /* at the source */
    uint8_t results[NUMBERS]; /* its session table */
    uint8_t deal;             /* how far that is */

    uint8_t target;           /* its phase */
    uint8_t copies;           /* that counted */
    struct bookmark bookmark; /* behind them */
    struct value copy;        /* at the target */
    uint8_t is_taken;         /* its session table */

    uint8_t gifts;    /* a bit for each round that a GIVE on its way names */
    uint8_t may_drop; /* the source has shown that it dropped the move */
    uint8_t number;   /* that the client uses; NUMBERS: it has gone to the target */
    uint8_t sent;     /* a bit for each number under which it has sent the call */
    uint8_t is_answered;
    struct mover movers[MOVERS];
};

static struct state states[STATES_MAX];
static struct model_states met = MODEL_STATES(states, STATES_MAX);
static enum mistake mistake;
static uint32_t finished;     /* those in which the target owns both additions */
static const char *violation; /* the first one found */

static const char *judge(const struct state *s)
{
    struct value truth = s->source == PASSED ? s->copy : s->original;
    if (s->target == PASSED && s->source != PASSED)
        return "two owners";
    if (s->source == PASSED && s->target == DROPPED)
        return "no owner, for ever";
    if (truth.client > 1 || truth.deal > 1)
        return "an addition counts twice";
    if ((s->is_answered && truth.client == 0) || (s->deal == ENDED && truth.deal == 0))
        return "an addition is lost";
    return NULL;
}

static void meet(const struct state *s)
{
    if (!model_note(&met, s))
        return;
    finished += s->target == PASSED && s->copy.client == 1 && s->copy.deal == 1;
    if (violation == NULL)
        violation = judge(s);
}

static bool owns(const struct state *s)
{
    return s->source != PASSED;
}

static void note(struct state *s)
{
    s->is_open = s->source == UNDER_WAY && mistake != UNNOTED;
}

static void leave(struct state *s, enum phase phase)
{
    s->source = (uint8_t)phase;
    s->round = s->is_open = s->is_closed = s->is_held = 0;
}

/* --- the move --------------------------------------------------------------------------------- */

static void close_rounds(const struct state *s)
{
    bool offers = s->source == UNDER_WAY;
    bool is_copied = s->target == UNDER_WAY && s->bookmark.round == s->round;
    WHEN(offers && s->round < ROUNDS && (is_copied || mistake == HASTY_ROUND), n.round++,
         n.is_closed = s->is_open, n.is_open = false);
    WHEN(offers, n.is_held = !s->is_held);
}

static void give(const struct state *s)
{
    bool is_named = mistake == ANY_ROUND ? s->gifts != 0 : (s->gifts >> s->round & 1) != 0;
    bool is_quiet = (!s->is_open || mistake == OPEN_LIST) && (s->deal != KEEPS || mistake == KEPT);
    WHEN(s->target == UNDER_WAY && s->bookmark.has_walked, n.gifts |= 1 << s->bookmark.round);
    WHEN(s->source == UNDER_WAY && is_named && is_quiet, leave(&n, PASSED));
}

static void change_phases(const struct state *s)
{
    bool may_own = s->source == PASSED || (mistake == EARLY_OWN && s->gifts != 0);
    WHEN(s->target == BEFORE, n.target = UNDER_WAY);
    WHEN(s->source == BEFORE || (s->source == DROPPED && mistake == OFFERS_AGAIN),
         n.source = UNDER_WAY);
    WHEN(s->target == UNDER_WAY && may_own, n.target = PASSED);
    WHEN(owns(s), leave(&n, DROPPED), n.may_drop = true);
    WHEN(s->target != PASSED && (s->may_drop || mistake == EARLY_DROP), n.target = DROPPED,
         n.copy = (struct value){0});
}

static void read_page(const struct state *s, struct mover *mover)
{
    struct bookmark *at = &mover->bookmark;
    mover->hands = HAS_PAGE;
    if (at->round != s->round) {
        at->round = s->round;
        mover->has_key = s->is_closed && at->has_walked;
    } else {
        mover->has_key = !at->has_walked;
        at->has_walked = true;
    }
    if (mover->has_key)
        mover->value = s->original;
}

static void copy_page(struct state *s, const struct mover *mover)
{
    s->copies++;
    s->bookmark.has_walked = mover->bookmark.has_walked;
    if (mover->bookmark.round > s->bookmark.round)
        s->bookmark.round = mover->bookmark.round;
    if (mover->has_key)
        s->copy = mover->value;
}

/* A mover keeps its page after the COPY, which may arrive again. */
static void copy_pages(const struct state *s, int i)
{
    const struct mover *mover = &s->movers[i];
    bool takes = s->target == UNDER_WAY && s->copies < COPIES;
    bool counts = mover->copies == s->copies || mistake == LATE_COPY;
    WHEN(takes, n.movers[i] = (struct mover){
                    .hands = HAS_SHARE, .copies = s->copies, .bookmark = s->bookmark});
    WHEN(mover->hands == HAS_SHARE && s->source == UNDER_WAY, read_page(s, &n.movers[i]));
    WHEN(mover->hands == HAS_PAGE && takes && counts, copy_page(&n, mover));
}

/* --- those who write -------------------------------------------------------------------------- */

static void deal(const struct state *s)
{
    WHEN(s->deal == UNTRIED && owns(s) && !s->is_held, n.deal = KEEPS);
    WHEN(s->deal == KEEPS, n.deal = ENDED, n.original.deal++, note(&n));
}

static void write_at_source(const struct state *s, int number)
{
    bool is_fresh = (s->sent >> number & 1) != 0 && s->results[number] == UNSEEN;
    bool waits = s->is_held || s->deal == KEEPS;
    /* The source of a later move back refuses, and then owns the key again: a hold stands for that. */
    bool refuses = !owns(s) || s->is_held;
    WHEN(is_fresh && owns(s) && !waits, n.results[number] = APPLIED, n.original.client++, note(&n));
    WHEN(is_fresh && refuses && mistake != FORGETS, n.results[number] = REFUSED);
    WHEN(is_fresh && refuses && mistake == FORGETS && number == s->number, n.number++);
}

static void client(const struct state *s)
{
    bool is_at_source = s->number < NUMBERS;
    uint8_t result = is_at_source ? s->results[s->number] : UNSEEN;
    WHEN(is_at_source, n.sent |= 1 << s->number);
    WHEN(result == APPLIED || s->is_taken, n.is_answered = true);
    WHEN(result == REFUSED, n.number++);
    WHEN(result == REFUSED || s->sent == 0 || mistake == IMPATIENT, n.number = NUMBERS);
    WHEN(!is_at_source && s->target == PASSED && !s->is_taken, n.is_taken = true, n.copy.client++);
}

/* --- the search ------------------------------------------------------------------------------- */

static void search(enum mistake with)
{
    mistake = with;
    finished = 0;
    violation = NULL;
    model_forget(&met);
    meet(&(struct state){0});
    for (uint32_t i = 0; i < met.count && violation == NULL; i++) {
        const struct state *s = &states[i];
        change_phases(s);
        close_rounds(s);
        give(s);
        for (int mover = 0; mover < MOVERS; mover++)
            copy_pages(s, mover);
        deal(s);
        client(s);
        for (int number = 0; number < NUMBERS; number++)
            write_at_source(s, number);
    }
}

int main(void)
{
    static const char *const texts[] = {
#define X(name, text) [name] = (text),
        MISTAKES(X)
#undef X
    };
    bool is_well = true;
    for (enum mistake with = NONE; with < MISTAKE_COUNT; with++) {
        search(with);
        printf("mistake: %s. After %u states: %s\n", texts[with], met.count,
               violation == NULL ? "no violation" : violation);
        is_well &= with == NONE ? violation == NULL && finished > 0 : violation != NULL;
    }
    return is_well ? EXIT_SUCCESS : EXIT_FAILURE;
}
