/* Every order of events in a move of one key with a TTL (server/machine/kv_move.h), on a model.
 * move_model.c has the values and the phases; this one has the two log times.
 *
 * The log times of source and target go on independently. The source may give the key another
 * expiry once, or remove it once it has expired. A page may be on its way for any time, while
 * another mover copies and renews.
 *
 * If the key had expired at the source by GIVE, its copy has expired by OWN. The search must also
 * find a violation for each of the mistakes below: otherwise it would prove nothing. */
#include <stdio.h>
#include <stdlib.h>
#include "tests/unit/server/model_states.h"

enum { TIME_MAX = 4, AHEAD = 2, COPIES = 5, NO_LAG = INT8_MIN, STATES_MAX = 1 << 20 };

#define MISTAKES(X)                                                                                \
    X(NONE, "none")                                                                                \
    X(NO_WAIT, "OWN does not wait")                                                                \
    X(ANY_TIME, "a renewal counts for a GIVE behind its end")                                      \
    X(SKIPS, "a renewal passes a key without copying it")                                          \
    X(KEEPS_END, "a second RENEW keeps the end of the first renewal")                              \
    X(EARLY_PAGE, "a page from before RENEW counts")

enum mistake {
#define X(name, text) name,
    MISTAKES(X)
#undef X
        MISTAKE_COUNT
};

/* Only bytes, so that states compare as memory. An expiry of 0 means that there is no pair. */
struct page {
    int8_t is_there;    /* on its way */
    int8_t time;        /* of the source then */
    int8_t has_key;     /* it has the key ... */
    int8_t expiry;      /* ... with this expiry */
    int8_t renewed_end; /* of its bookmark */
};

struct state {
    int8_t source_time;  /* stands still after GIVE */
    int8_t original;     /* the key's expiry at the source */
    int8_t is_rewritten; /* it got another one */
    int8_t is_noted;     /* no page has it as it is now: walk and rounds in one */
    int8_t is_given;     /* GIVE counted */

    int8_t target_time; /* of its log */
    int8_t copy;        /* the key's expiry at the target */
    int8_t copies;      /* COPYs and RENEWs that counted */
    int8_t lag;         /* of all copies */
    int8_t is_renewing; /* there was a RENEW */
    int8_t renewed_lag; /* of the copies since */
    int8_t renewed_end; /* all pairs that expire before it were copied since */

    struct page late; /* of a slow mover */
};

static struct state states[STATES_MAX];
static struct model_states met = MODEL_STATES(states, STATES_MAX);
static enum mistake mistake;
static uint32_t shortened; /* those in which OWN counts only thanks to a renewal */
static bool is_violated;   /* a key returns */

static void meet(const struct state *s)
{
    model_note(&met, s);
}

/* --- pages ------------------------------------------------------------------------------------ */

static struct page read_page(const struct state *s)
{
    struct page page = {.is_there = true,
                        .time = s->source_time,
                        .has_key = s->is_noted,
                        .expiry = s->original,
                        .renewed_end = s->renewed_end};
    if (s->is_noted || !s->is_renewing)
        return page;
    page.renewed_end = (int8_t)(s->source_time + AHEAD);
    page.has_key = (int8_t)(mistake != SKIPS && s->original != 0 && s->original >= s->renewed_end &&
                            s->original < page.renewed_end);
    return page;
}

static void raise_to(int8_t *lag, int value)
{
    if (value > *lag)
        *lag = (int8_t)value;
}

static void copy_page(struct state *s, struct page page)
{
    s->copies++;
    s->late = (struct page){0}; /* it will never count */
    s->renewed_end = page.renewed_end;
    if (!page.has_key)
        return;
    s->is_noted = (int8_t)(page.expiry != s->original);
    s->copy = (int8_t)(page.expiry == 0 ? 0 : s->target_time);
    if (page.expiry <= page.time)
        return;
    s->copy = (int8_t)(s->target_time + page.expiry - page.time);
    raise_to(&s->lag, s->copy - page.expiry);
    raise_to(&s->renewed_lag, s->copy - page.expiry);
}

static void renew(struct state *s)
{
    if (mistake != EARLY_PAGE)
        s->late = (struct page){0};
    s->copies++;
    s->is_renewing = true;
    s->renewed_lag = NO_LAG;
    if (mistake != KEEPS_END)
        s->renewed_end = 0;
}

/* --- the search ------------------------------------------------------------------------------- */

static bool may_own(const struct state *s, int lag)
{
    return lag == NO_LAG || s->target_time >= s->source_time + lag || mistake == NO_WAIT;
}

static void judge(const struct state *s)
{
    bool is_renewed = mistake == ANY_TIME ? s->is_renewing : s->source_time < s->renewed_end;
    if (!s->is_given || !may_own(s, is_renewed ? s->renewed_lag : s->lag))
        return;
    shortened += !may_own(s, s->lag);
    is_violated |= s->original <= s->source_time && s->copy > s->target_time;
}

static void go_on(const struct state *s)
{
    bool offers = !s->is_given;
    bool takes = s->copies < COPIES;
    bool has_expired = s->original != 0 && s->original <= s->source_time;
    WHEN(offers && s->source_time < TIME_MAX, n.source_time++);
    WHEN(s->target_time < TIME_MAX, n.target_time++);
    WHEN(offers && has_expired, n.original = 0, n.is_noted = true);
    WHEN(offers && !s->is_rewritten, n.original = (int8_t)(s->source_time + 1), n.is_noted = true,
         n.is_rewritten = true);
    WHEN(offers && takes, copy_page(&n, read_page(s)));
    WHEN(offers && !s->late.is_there, n.late = read_page(s));
    WHEN(s->late.is_there && takes, copy_page(&n, s->late));
    WHEN(takes && s->copies > 0, renew(&n));
    WHEN(offers && !s->is_noted, n.is_given = true);
}

static void search(enum mistake with)
{
    mistake = with;
    shortened = 0;
    is_violated = false;
    model_forget(&met);
    for (int expiry = 2; expiry <= TIME_MAX; expiry++)
        meet(&(struct state){.source_time = 1,
                             .target_time = 1,
                             .original = (int8_t)expiry,
                             .is_noted = true,
                             .lag = NO_LAG,
                             .renewed_lag = NO_LAG});
    for (uint32_t i = 0; i < met.count && !is_violated; i++) {
        judge(&states[i]);
        go_on(&states[i]);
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
               is_violated ? "a key that had expired returns" : "no violation");
        is_well &= with == NONE ? !is_violated && shortened > 0 : is_violated;
    }
    return is_well ? EXIT_SUCCESS : EXIT_FAILURE;
}
