/* Every order of events of a few deals, over the calls that partitions apply (server/machine/kv_deal.h).
 *
 * A partition is one state here, as its replicas agree, with one key. A call moves 1 from the key
 * of one partition to that of another, and is made at its home up to twice, as a client that gets
 * no answer asks again. Leaders of homes die at any time. What was sent is applied at any later
 * time; END as often as you like. Others write to a key, or read all keys twice. In some scenes a
 * coordinator aborts a waiting transaction and withdraws its TRYs from the lock queue, or its calls
 * time out, and it ends its reign without any END.
 *
 * In each state: no call is decided twice, and none by guards that hold no more. Where nothing more
 * can happen: no key is kept, nothing is open, and each key has the sum of what was decided. A
 * reader that finds the same twice never misses what was moved.
 *
 * In some scenes the home owns no key and retires (wire/kv/lifecycle.h). The others log their fences
 * at any time. Once all have reported, the home may run on, or give way to a new incarnation. From
 * then on no partition ever keeps a key for it.
 *
 * In some scenes all deals are members of a reservation, which may end anywhere at any time. */
#include <stdio.h>
#include <stdlib.h>

#include "server/machine/kv_deal.h"
#include "server/machine/kv_turn.h"
#include "tests/unit/server/model_states.h"
#include "wire/log/feature.h"

enum { PARTS = 3, CALLS = 2, TRIES = 2, DEALS = CALLS * TRIES, BLOB = 128, ABSENT = 99, READS = 4 };
enum { STATES_MAX = 1 << 20 };

/* Beside the bits of `guards`: the call reads an empty range around these keys, and leaves them. */
enum { AS_RANGE = 1 << PARTS };

enum phase { NEW, ASKS, DECIDES, OVER };

static const struct scene {
    const char *name;
    uint8_t home[CALLS];   /* of each call */
    uint8_t parts[CALLS];  /* bits: whose keys it changes; 0: there is no such call */
    uint8_t guards[CALLS]; /* bits: whose keys have to be absent */
    uint8_t tries;         /* deals for each call */
    uint8_t reigns;        /* of each home */
    uint8_t patient;       /* bits: calls that wait in line */
    bool writes, reads;    /* others do */
    bool aborts;           /* coordinators give up, and partitions keep a lock queue */
    bool retires;          /* the home of the first call does */
    bool reserves;         /* partition 0 has reserved all keys in its first reign */
} scenes[] = {
    {"one call, tried twice, and a death", {0}, {3}, {0}, 2, 2, .patient = 0},
    {"a guard that others break", {0}, {3}, {2}, 2, 2, 0, .writes = true},
    {"a guard of the home that others break", {1}, {3}, {2}, 2, 2, 0, .writes = true},
    {"over three partitions, with a guard", {0}, {7}, {4}, 2, 2, 0, .writes = true},
    {"two calls from both sides, tried twice", {0, 1}, {3, 3}, {0}, 2, 2, .patient = 0},
    {"two patient calls", {0, 1}, {3, 3}, {0}, 1, 2, 3, .writes = true},
    {"a patient call and another one", {0, 1}, {3, 3}, {0, 1}, 2, 1, 1, .writes = true},
    {"a reader of two calls", {0, 2}, {3, 7}, {0}, 1, 2, 0, .reads = true},
    {"one call that times out", {0}, {7}, {0}, 2, 3, 0, .aborts = true},
    {"two patient calls that give up", {0, 1}, {3, 3}, {0}, 1, 2, 3, .aborts = true},
    {"a phantom", {0}, {3}, {AS_RANGE | 2}, 2, 2, 0, .writes = true},
    {"write skew", {0, 1}, {3, 3}, {AS_RANGE | 2, AS_RANGE | 1}, 1, 2, 0, .writes = true},
    {"write skew at home", {1, 0}, {3, 3}, {AS_RANGE | 2, AS_RANGE | 1}, 1, 2, 0, .writes = true},
    {"patient ranges",
     {0, 1},
     {3, 3},
     {AS_RANGE | 2, AS_RANGE | 1},
     1,
     1,
     3,
     .writes = true,
     .aborts = true},
    {"a home that retires", {2}, {3}, {0}, 2, 2, 0, .retires = true},
    {"a patient call of a home that retires",
     {2},
     {3},
     {2},
     2,
     2,
     1,
     .writes = true,
     .aborts = true,
     .retires = true},
    {"a home that retires beside another", {2, 0}, {3, 3}, {0}, 1, 2, 0, .retires = true},
    {"two members, and a death", {0, 0}, {3, 3}, {0}, 1, 2, 0, .reserves = true},
    {"two members over three partitions",
     {0, 0},
     {7, 7},
     {0},
     1,
     2,
     0,
     .writes = true,
     .reserves = true},
    {"members with guards", {0, 0}, {3, 3}, {1, 2}, 2, 1, 0, .writes = true, .reserves = true},
    {"a reader of two members", {0, 0}, {3, 7}, {0}, 1, 2, 0, .reads = true, .reserves = true},
};
static const struct wire_deal reservation = {.reign = 1, .number = 1};
static const struct scene *scene;

struct deal {
    uint8_t phase;             /* of its conductor */
    uint8_t reign;             /* it began in */
    uint8_t asked;             /* bits: TRY is on its way, or was applied */
    uint8_t said[3];           /* bits, by enum wire_tried: what the session table remembers */
    uint8_t ended;             /* bits: END was answered */
    uint8_t of_all, of_guards; /* the dependencies in its votes */
    bool decided;              /* with yes */
    bool sends_no;             /* END no is on its way */
};

struct state {
    int8_t value[PARTS];        /* of the key; ABSENT: there is none */
    uint8_t size[PARTS];        /* of what follows */
    uint8_t known[PARTS][BLOB]; /* kv_deals_encode */
    uint8_t leader[PARTS];      /* the reign of the one that lives; 0: it is dead */
    uint8_t reigns[PARTS];      /* so far */
    uint8_t result[CALLS];      /* what the session table remembers: 1 + outcome */
    struct deal deals[DEALS];   /* TRIES for each call */
    bool written;               /* the write of others was applied */
    uint8_t reported;           /* bits: partitions whose fence the managers know of */
    bool is_replaced;           /* the retired home has a new incarnation, which conducts nothing */
    uint8_t step;               /* of the reader */
    int8_t seen[2];             /* by it */
};

static struct state states[STATES_MAX];
static struct model_states met = MODEL_STATES(states, STATES_MAX);
static struct state now;      /* from which the search goes on ... */
static bool goes_on;          /* ... to another one */
static struct kv_store store; /* of the partition at hand */
static struct kv_store empty; /* `store` as kv_store_init left it: to copy that is much faster */
static struct kv_check_room room;
static struct wire_check part;
static struct wire_writer body, inner, answer;

static void fail(const char *what)
{
    printf("FAILED %s: %s, after %u states\n", scene->name, what, met.count);
    exit(1);
}

static void add(const struct state *s)
{
    goes_on = goes_on || memcmp(s, &now, sizeof now) != 0;
    model_note(&met, s);
}

/* --- a partition ------------------------------------------------------------------------------ */

static const struct span key = {(const uint8_t *)"k", 1};

/* Its state becomes that of the store. */
static void enter(const struct state *s, int p)
{
    char text[8];
    kv_store_clear(&store);
    store = empty;
    store.features = (scene->guards[0] & AS_RANGE) != 0 ? WIRE_FEATURE_RANGES : 0;
    snprintf(text, sizeof text, "%d", s->value[p]);
    if (s->value[p] != ABSENT)
        kv_store_set(&store, key, span_text(text));
    if (!kv_deals_decode(&store.deals, span_of(s->known[p], s->size[p])))
        fail("a partition cannot go on from its checkpoint");
    wire_writer_clear(&body);
    wire_writer_clear(&inner);
    wire_writer_clear(&answer);
}

static void leave(struct state *s, int p)
{
    struct span value;
    int64_t number = ABSENT;
    if (kv_store_get(&store, key, &value) && !wire_number_parse(value, &number))
        fail("a key has no number");
    s->value[p] = (int8_t)number;
    memset(s->known[p], 0, BLOB);
    wire_writer_clear(&inner);
    if (!kv_deals_are_unused(&store.deals))
        kv_deals_encode(&store.deals, &inner);
    if (inner.size > BLOB)
        fail("there is no room for a partition's deals");
    s->size[p] = (uint8_t)inner.size;
    if (inner.size > 0)
        memcpy(s->known[p], inner.data, inner.size);
}

static bool is_new_incarnation(int p)
{
    return now.is_replaced && p == scene->home[0];
}

static struct kv_dealing dealing(int p)
{
    return (struct kv_dealing){.store = &store,
                               .room = &room,
                               .part = &part,
                               .partition = (uint32_t)p,
                               .incarnation = is_new_incarnation(p)};
}

static bool reads_range(int call, int p)
{
    return (scene->guards[call] & AS_RANGE) != 0 && (scene->guards[call] >> p & 1) != 0;
}

static int amount(int call, int p)
{
    if (reads_range(call, p))
        return 0;
    return p == 1 ? -1 : 1;
}

/* The part of a call, in `inner`. */
static void write_part(int call, int p)
{
    struct wire_check check; /* too large to clear millions of times */
    check.guard_count = 0;
    check.effect_count = 1;
    check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_ADD, .key = key};
    check.effects[0].amount = amount(call, p);
    if ((scene->guards[call] >> p & 1) != 0)
        check.guards[check.guard_count++] =
            (struct wire_guard){.kind = WIRE_GUARD_ABSENT, .key = key};
    const struct wire_range range = {.bounds = {.from = span_text("a"), .to = span_text("m")}};
    struct wire_writer bytes = {0};
    if (reads_range(call, p)) {
        wire_range_encode(&range, &bytes);
        check.guards[0] =
            (struct wire_guard){WIRE_GUARD_RANGE, range.bounds.from, 0, wire_writer_span(&bytes)};
        check.effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = span_text("z")};
    }
    wire_check_encode(&check, &inner);
    wire_writer_free(&bytes);
}

static struct wire_deal name_of(const struct state *s, int t)
{
    return (struct wire_deal){.home = scene->home[t / TRIES],
                              .reign = s->deals[t].reign,
                              .number = reservation.number + 1 + (uint64_t)t};
}

/* --- the conductor of a deal ------------------------------------------------------------------ */

/* Whose parts are asked for. */
static uint8_t asked_of(int call)
{
    bool patient = (scene->patient >> call & 1) != 0;
    return scene->parts[call] & (patient ? 0xff : (uint8_t)~(1 << scene->home[call]));
}

static void conduct(const struct state *s, int t)
{
    struct state next = *s;
    struct deal *deal = &next.deals[t];
    int call = t / TRIES;
    uint8_t all = asked_of(call), said = deal->said[0] | deal->said[1] | deal->said[2];
    bool patient = (scene->patient >> call & 1) != 0;
    bool lives = s->leader[scene->home[call]] != 0;
    if (deal->phase == NEW && lives && (t % TRIES == 0 || s->deals[t - 1].phase != NEW)) {
        deal->phase = ASKS;
        deal->reign = s->leader[scene->home[call]];
        deal->asked = patient ? all & (uint8_t)-all : all;
        add(&next);
    } else if (deal->phase == ASKS) {
        bool leads = lives && s->leader[scene->home[call]] == deal->reign;
        if (leads && said == all && deal->said[WIRE_TRIED_BUSY] == 0) {
            deal->phase = DECIDES;
            add(&next);
            deal->phase = ASKS;
        } else if (leads && patient && said == deal->asked) {
            uint8_t left = all & (uint8_t)~said;
            deal->asked |= left & (uint8_t)-left; /* the next one in order */
            add(&next);
            deal->asked = s->deals[t].asked;
        }
        if (scene->aborts && leads && s->reigns[scene->home[call]] < scene->reigns) {
            struct state timed_out = *s;
            timed_out.deals[t].phase = OVER;
            timed_out.leader[scene->home[call]] = 0;
            add(&timed_out);
        }
        bool is_refused = (deal->said[WIRE_TRIED_NO] | deal->said[WIRE_TRIED_BUSY]) != 0;
        if (!patient || scene->aborts || is_refused || !leads) { /* it may give up at any time */
            deal->phase = OVER;
            deal->sends_no = true;
            add(&next);
        }
    } else if (deal->phase == DECIDES && s->leader[scene->home[call]] != deal->reign) {
        deal->phase = OVER; /* DECIDE is lost */
        add(&next);
    }
}

/* --- what is applied -------------------------------------------------------------------------- */

static void withdraw(const struct wire_kv_call *try)
{
    struct wire_writer bytes = {0};
    wire_withdrawal_encode(&(struct wire_withdrawal){1, {kv_turn_id(try)}}, &bytes);
    kv_turn_withdraw(&store, wire_writer_span(&bytes), &answer);
    wire_writer_free(&bytes);
}

/* withdraws: its WITHDRAW is applied instead. */
static void apply_try(const struct state *s, int t, int p, bool withdraws)
{
    struct state next = *s;
    enum wire_tried said;
    enum wire_check_outcome outcome;
    size_t which;
    const struct deal *deal = &s->deals[t];
    if (((deal->said[0] | deal->said[1] | deal->said[2]) >> p & 1) != 0 ||
        (deal->asked >> p & 1) == 0)
        return; /* the session table knows it */
    enter(s, p);
    write_part(t / TRIES, p);
    struct wire_try try = {.deal = name_of(s, t), .part = wire_writer_span(&inner)};
    try.patient = (scene->patient >> (t / TRIES) & 1) != 0;
    try.reservation = scene->reserves ? reservation.number : 0;
    wire_try_encode(&try, &body);
    struct kv_dealing on = dealing(p);
    const struct wire_kv_call call = {.op = WIRE_KV_TRY, .value = wire_writer_span(&body)};
    bool was_withdrawn = kv_turn_is_withdrawn(&store, &call);
    enum wire_status status = SMR_NOT_NOW;
    if (withdraws)
        withdraw(&call);
    else
        status = kv_deal_try(&on, call.value, &answer);
    if (scene->aborts && !withdraws)
        kv_turn_note(&store, &call, &part, status);
    if (status == WIRE_STATUS_OK) {
        wire_tried_open(wire_writer_span(&answer), &said, &outcome, &which);
        next.deals[t].said[said] |= (uint8_t)(1 << p);
        struct wire_dependencies sum = {deal->of_all, deal->of_guards};
        wire_tried_add_dependencies(wire_writer_span(&answer), &sum);
        next.deals[t].of_all = (uint8_t)sum.of_all;
        next.deals[t].of_guards = (uint8_t)sum.of_guards;
    }
    if (was_withdrawn && !withdraws && (next.deals[t].said[WIRE_TRIED_BUSY] >> p & 1) == 0)
        fail("a withdrawn TRY goes on waiting, or locks its key");
    leave(&next, p);
    add(&next);
}

/* As the conductor puts it together out of what the parts have said. */
static void write_decision(const struct state *s, int t)
{
    static const struct wire_item item = {0};
    uint8_t guards[PARTS], effects[PARTS];
    const struct deal *deal = &s->deals[t];
    int call = t / TRIES, home = scene->home[call];
    bool own = ((scene->parts[call] & ~asked_of(call)) >> home & 1) != 0;
    size_t guard_count = 0, effect_count = 0;
    struct wire_writer items = {0};
    struct wire_decide decide = {.reign = deal->reign,
                                 .number = name_of(s, t).number,
                                 .reservation = scene->reserves ? reservation.number : 0,
                                 .dependencies = {deal->of_all, deal->of_guards}};
    bool no = deal->said[WIRE_TRIED_NO] != 0;
    decide.outcome = no ? WIRE_CHECK_NOT_HELD : WIRE_CHECK_HELD;
    for (int p = 0; p < PARTS; p++) {
        if ((scene->guards[call] >> p & 1) != 0)
            guards[guard_count++] = own && p == home;
        if ((scene->parts[call] >> p & 1) != 0)
            effects[effect_count++] = own && p == home;
        if ((deal->said[WIRE_TRIED_YES] >> p & 1) != 0)
            wire_partitions_add(&decide.partitions, (uint32_t)p);
    }
    for (size_t i = 0; i < guard_count; i++)
        if (guards[i] == 0)
            wire_checked_add(&items, &item);
    for (size_t i = 0; i < effect_count && !no; i++)
        if (effects[i] == 0)
            wire_checked_add(&items, &item);
    if (own)
        write_part(call, home);
    decide.guards = span_of(guards, guard_count);
    decide.effects = span_of(effects, effect_count);
    decide.items = wire_writer_span(&items);
    decide.part = wire_writer_span(&inner);
    wire_decide_encode(&decide, &body);
    wire_writer_free(&items);
}

static void apply_decision(const struct state *s, int t)
{
    struct state next = *s;
    struct deal *deal = &next.deals[t];
    enum wire_check_outcome outcome;
    size_t which;
    int call = t / TRIES, home = scene->home[call];
    if (deal->phase != DECIDES)
        return;
    deal->phase = OVER;
    deal->sends_no = true;
    if (s->result[call] != 0) { /* the session table knows the call */
        add(&next);
        return;
    }
    enter(s, home);
    write_decision(s, t);
    struct kv_dealing on = dealing(home);
    enum wire_status status = kv_deal_decide(&on, wire_writer_span(&body), &answer);
    if (status == WIRE_STATUS_MALFORMED)
        fail("a decision is malformed");
    if (status == WIRE_STATUS_OK) {
        wire_checked_open(wire_writer_span(&answer), &outcome, &which);
        next.result[call] = (uint8_t)(1 + outcome);
        deal->decided = outcome == WIRE_CHECK_HELD;
        deal->sends_no = !deal->decided;
        leave(&next, home);
    }
    const int other = 1 - call;
    const bool is_second = s->result[other] == 1 + WIRE_CHECK_HELD;
    if (next.result[call] == 1 + WIRE_CHECK_NOT_HELD && !is_second && !s->written)
        fail("a guard fails by a write that has not committed");
    for (int p = 0; deal->decided && p < PARTS; p++)
        if ((scene->guards[call] >> p & 1) != 0 &&
            (s->value[p] != ABSENT || (is_second && amount(other, p) != 0)))
            fail("a guard holds no more when its deal is decided");
    add(&next);
}

static void apply_end(const struct state *s, int t, int p, bool yes)
{
    struct state next = *s;
    struct wire_deal name = name_of(s, t);
    enter(s, p);
    wire_end_encode(&name, yes, &body);
    struct kv_dealing on = dealing(p);
    kv_deal_end(&on, wire_writer_span(&body), &answer);
    leave(&next, p);
    next.deals[t].ended |= (uint8_t)(1 << p);
    add(&next);
}

static enum wire_decision fate_of(const struct state *s, int t)
{
    enum wire_decision fate = WIRE_DECISION_UNDECIDED;
    int home = scene->home[t / TRIES];
    enter(s, home);
    wire_how_encode(s->deals[t].reign, name_of(s, t).number, &body);
    struct kv_dealing on = dealing(home);
    kv_deal_how(&on, wire_writer_span(&body), &answer);
    wire_decision_decode(wire_writer_span(&answer), &fate);
    return fate;
}

/* END comes from the deal's conductor, from the home's next leader, for all that is open, or from
 * the partition itself, which has asked. */
static void end_parts(const struct state *s, int t)
{
    const struct deal *deal = &s->deals[t];
    int home = scene->home[t / TRIES];
    uint8_t yes = deal->said[WIRE_TRIED_YES];
    if (deal->phase == NEW)
        return;
    enum wire_decision fate = fate_of(s, t);
    for (int p = 0; p < PARTS; p++) {
        if ((yes >> p & 1) == 0)
            continue;
        if (deal->sends_no)
            apply_end(s, t, p, false);
        if (fate != WIRE_DECISION_UNDECIDED && (deal->ended >> p & 1) == 0)
            apply_end(s, t, p, fate == WIRE_DECISION_YES);
        if (deal->decided && (deal->ended >> p & 1) != 0)
            apply_end(s, t, p, true); /* late once more */
    }
    if (fate == WIRE_DECISION_YES && (deal->ended & yes) == yes && s->leader[home] != 0) {
        struct state next = *s;
        struct wire_deal name = name_of(s, t);
        enter(s, home);
        wire_forget_encode(&name, 1, &body);
        struct kv_dealing on = dealing(home);
        kv_deal_forget(&on, wire_writer_span(&body), &answer);
        leave(&next, home);
        add(&next);
    }
}

/* --- leaders, and others ---------------------------------------------------------------------- */

static void lead(const struct state *s, int p)
{
    struct state next = *s;
    if (is_new_incarnation(p))
        return;
    if (s->leader[p] != 0 && s->reigns[p] < scene->reigns) {
        next.leader[p] = 0;
        add(&next);
    } else if (s->leader[p] == 0 && s->reigns[p] < scene->reigns) {
        enter(s, p);
        wire_begin_encode(0, &body);
        struct kv_dealing on = dealing(p);
        kv_deal_begin(&on, ++next.reigns[p], wire_writer_span(&body), &answer);
        next.leader[p] = (uint8_t)store.deals.reign;
        leave(&next, p);
        add(&next);
    }
}

static void reserve(struct state *s, int p)
{
    enter(s, p);
    write_part(0, p);
    wire_try_encode(
        &(struct wire_try){reservation, true, wire_writer_span(&inner), reservation.number}, &body);
    struct kv_dealing on = dealing(p);
    kv_deal_try(&on, wire_writer_span(&body), &answer);
    leave(s, p);
}

static void end_reservation(const struct state *s, int p)
{
    struct state next = *s;
    enter(s, p);
    wire_end_encode(&reservation, false, &body);
    struct kv_dealing on = dealing(p);
    kv_deal_end(&on, wire_writer_span(&body), &answer);
    leave(&next, p);
    add(&next);
}

static void write_once(const struct state *s)
{
    struct state next = *s;
    enter(s, 1);
    if (s->written || kv_deals_keep(&store.deals, key, true))
        return;
    next.value[1] = (int8_t)((s->value[1] == ABSENT ? 0 : s->value[1]) + 10);
    next.written = true;
    add(&next);
}

static void read_twice(const struct state *s)
{
    struct state next = *s;
    int p = s->step % 2;
    int value = s->value[p] == ABSENT ? 0 : s->value[p];
    if (s->step == READS)
        return;
    enter(s, p);
    if (kv_deals_keep(&store.deals, key, false))
        return;
    bool same = s->step < 2 || s->seen[p] == value;
    next.step = same ? s->step + 1 : 0;
    next.seen[p] = (int8_t)value;
    if (!same)
        next.seen[0] = next.seen[1] = 0;
    if (next.step == READS && next.seen[0] + next.seen[1] != 0)
        fail("a reader finds what was moved in both keys, or in neither");
    add(&next);
}

static void fence(const struct state *s, int p)
{
    struct state next = *s;
    struct wire_fences fences = {0};
    fences.below[scene->home[0]] = 1;
    enter(s, p);
    wire_fences_write(&fences, &body);
    struct kv_dealing on = dealing(p);
    kv_deal_fence(&on, wire_writer_span(&body), &answer);
    wire_fences_decode(wire_writer_span(&answer), &fences);
    next.reported |= (uint8_t)((fences.below[scene->home[0]] != 0) << p);
    leave(&next, p);
    add(&next);
}

static void check_no_locks_of(const struct state *s, int home)
{
    const struct kv_prepared *kept;
    for (int p = 0; p < PARTS; p++) {
        enter(s, p);
        TAILQ_FOREACH(kept, &store.deals.kept, link)
        if (kept->deal.home == (uint32_t)home)
            fail("a key is kept for a home that is absent");
    }
}

static void retire(const struct state *s)
{
    struct state next = *s;
    int home = scene->home[0];
    for (int p = 0; p < PARTS; p++)
        if (p != home && (s->reported >> p & 1) == 0)
            fence(s, p);
    if ((s->reported | 1 << home) != (1 << PARTS) - 1)
        return;
    check_no_locks_of(s, home);
    next.is_replaced = true;
    next.leader[home] = next.size[home] = 0;
    memset(next.known[home], 0, BLOB);
    add(&next);
}

/* --- the search ------------------------------------------------------------------------------- */

static void check_end(const struct state *s)
{
    for (int p = 0; p < PARTS; p++) {
        int sum = p == 1 && s->written ? 10 : 0;
        for (int c = 0; c < CALLS; c++)
            sum += s->result[c] == 1 + WIRE_CHECK_HELD && (scene->parts[c] >> p & 1) != 0
                       ? amount(c, p)
                       : 0;
        enter(s, p);
        if (store.deals.kept_count > 0)
            fail("a key stays kept");
        if (store.deals.lock_queue.count > 0)
            fail("a TRY stays in the lock queue");
        if (store.deals.open_count > 0)
            fail("a deal stays open");
        if ((s->value[p] == ABSENT ? 0 : s->value[p]) != sum)
            fail("a key has another sum than what was decided");
    }
}

static void check(const struct state *s)
{
    for (int c = 0; c < CALLS; c++) {
        int decided = 0;
        for (int t = c * TRIES; t < (c + 1) * TRIES; t++)
            decided += s->deals[t].decided;
        if (decided != (s->result[c] == 1 + WIRE_CHECK_HELD))
            fail("a call is decided twice, or otherwise than it was answered");
    }
}

static void go_on(const struct state *s)
{
    for (int t = 0; t < DEALS; t++) {
        if (scene->parts[t / TRIES] == 0 || t % TRIES >= scene->tries)
            continue;
        conduct(s, t);
        apply_decision(s, t);
        end_parts(s, t);
        for (int p = 0; p < PARTS; p++) {
            apply_try(s, t, p, false);
            if (scene->aborts && s->deals[t].phase == OVER)
                apply_try(s, t, p, true);
        }
    }
    for (int c = 0; c < CALLS; c++)
        if (scene->parts[c] != 0)
            lead(s, scene->home[c]);
    if (scene->writes)
        write_once(s);
    if (scene->reads)
        read_twice(s);
    if (scene->retires)
        retire(s);
    for (int p = 0; scene->reserves && p < PARTS; p++)
        end_reservation(s, p);
}

static void search(void)
{
    struct state first;
    memset(&first, 0, sizeof first);
    memset(first.value, ABSENT, sizeof first.value);
    model_forget(&met);
    now = first;
    for (int p = 0; scene->reserves && p < PARTS; p++)
        if ((scene->parts[1] >> p & 1) != 0)
            reserve(&first, p);
    add(&first);
    for (uint32_t i = 0; i < met.count; i++) {
        now = states[i];
        goes_on = false;
        check(&now);
        go_on(&now);
        if (!goes_on)
            check_end(&now);
    }
    printf("ok      %s: %u states\n", scene->name, met.count);
}

int main(void)
{
    kv_store_init(&store, NULL);
    empty = store;
    for (size_t i = 0; i < sizeof scenes / sizeof scenes[0]; i++) {
        scene = &scenes[i];
        search();
    }
    kv_store_clear(&store);
    kv_check_room_free(&room);
    wire_writer_free(&body);
    wire_writer_free(&inner);
    wire_writer_free(&answer);
    return 0;
}
