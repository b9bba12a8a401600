/* An exhaustive check of the rules of smr/proposer/electorate.c, on a model: one slot of the log,
 * the managers' log, three electorates with some candidates each, and a disk that is lost while its
 * old process lives on. It visits each state that any order of lost, late and repeated messages can
 * reach. The rules must hold in all of them, and each mutant of the rules must be found.
 *
 * A leader may count any message that was ever sent, so a message is a bit that is never cleared.
 * A "told" bit says that the sender knew of the newer disk when it spoke.
 *
 * The model has no snapshots, no comparison of logs and no time: the simulator has those. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SEATS = 5, NEW = 5, DISKS = 6, BALLOTS = 7, ELECTORATES = 3 };

enum mutant {
    NONE,
    NO_JOINT,    /* the first election of an electorate asks its own voters only */
    NO_HISTORY,  /* settled as soon as somebody is elected, whoever holds what was chosen before */
    NO_WAIT,     /* a change begins before the last one is settled */
    NO_NUMBER,   /* ballots are ordered by rounds alone, not by electorate first */
    UNNAMED,     /* a change begins while a voter's new disk is not ready, and names no disks */
    LATE_DISK,   /* a new disk is registered amid a change, and asks the voters of before only */
    FORGETS,     /* a new disk votes without asking anybody */
    ONE_TOO_FEW, /* a new disk asks one voter fewer than it should */
    UNTOLD,      /* votes do not name newer disks */
    HASTY, /* a candidate that hears amid its campaign that the electorate is settled asks no more of the old one */
    NO_REST, /* a new disk votes while leases last that the lost one may have given */
    MUTANTS
};
static const char *const names[MUTANTS] = {"none",
                                           "no joint election",
                                           "settled without history",
                                           "two changes at once",
                                           "rounds alone order ballots",
                                           "a change names no disks",
                                           "a new disk amid a change",
                                           "a new disk asks nobody",
                                           "a new disk asks one too few",
                                           "votes name no disks",
                                           "settled amid a campaign",
                                           "a new disk does not wait for old leases"};

/* Bits are ballots (from 1) in pset, ptold, aset and atold; else disks. */
struct state {
    uint8_t prom[DISKS];  /* highest ballot promised */
    uint8_t pset[DISKS];  /* promises sent, of ballots nobody was elected in yet */
    uint8_t ptold[DISKS]; /* of them, those that name the new disk */
    uint8_t aset[DISKS];  /* votes sent */
    uint8_t atold[DISKS]; /* likewise */
    uint8_t
        held[DISKS]; /* it knows the chosen value: 1 + what it had promised when it learned it */
    uint8_t val
        [BALLOTS +
         1]; /* what the leader of that ballot proposes: the ballot that did first; 0: no leader */
    uint8_t heldtold;   /* disks that knew of the new disk when they learned the value */
    uint8_t knows;      /* disks that have written the new disk down */
    uint8_t chosen;     /* value; 0: none yet */
    uint8_t k;          /* number of the newest electorate */
    uint8_t settled;    /* and the one before it is over */
    uint8_t named;      /* bit per electorate: it names the new disk */
    uint8_t registered; /* the new disk is known to the managers: 1 + the electorate then */
    uint8_t admitted;   /* it votes */
    uint8_t answered;   /* disks that answered it */
    uint8_t floor;      /* highest ballot they had promised */
    uint8_t voted;      /* one of them had voted for the slot, or knew the value */
    uint8_t
        alone; /* ballots whose candidate knew at its first question that the electorate is settled */
    uint8_t lease
        [DISKS]; /* it promised to help nobody but the leader of that ballot; 0: that is over */
    uint8_t leasetold; /* disks that named the new disk when they did */
    uint8_t adopted;   /* enough have answered the new disk ... */
    uint8_t old;       /* ... and these leases were given before */
};

static uint8_t voters[ELECTORATES] = {7, 15, 7}; /* bit per seat */
static uint8_t number[BALLOTS + 1];
static int ballots, wiped = 0;
static bool behind = false, leases = false;
static enum mutant mutant = NONE;

static int count(unsigned bits)
{
    return __builtin_popcount(bits);
}
static int seat_of(int disk)
{
    return disk == NEW ? wiped : disk;
}
static unsigned seats_of(unsigned disks)
{
    unsigned seats = disks & ((1u << SEATS) - 1);
    return (disks >> NEW & 1) != 0 ? seats | 1u << wiped : seats;
}
static bool is_majority(unsigned seats, unsigned of)
{
    return 2 * count(seats & of) > count(of);
}
/* Whether a leader may count these disks together. told: those that name the new one. named: the electorate does. */
static bool fit(unsigned disks, unsigned told, bool named)
{
    bool old = (disks >> wiped & 1) != 0, new = (disks >> NEW & 1) != 0;
    return !old || mutant == UNTOLD || (!new && !named && (told & disks) == 0);
}

/* --- the states seen: fingerprints of 64 bits; and those still to be looked at ---------------- */

static uint64_t *seen, seen_mask, seen_count;
static struct state *queue;
static uint64_t head, tail, queue_mask;
static const char *fault; /* what was found; NULL: nothing yet */

static uint64_t fingerprint(const struct state *s)
{
    uint64_t h = 0x9e3779b97f4a7c15, word;
    uint8_t bytes[(sizeof *s + 7) / 8 * 8] = {0};
    memcpy(bytes, s, sizeof *s);
    for (size_t i = 0; i < sizeof bytes; i += 8) {
        memcpy(&word, bytes + i, 8);
        h = (h ^ word) * 0xff51afd7ed558ccd;
        h ^= h >> 32;
        h *= 0xc4ceb9fe1a85ec53;
        h ^= h >> 29;
    }
    return h == 0 ? 1 : h;
}

/* What no leader can ever count again makes no difference. */
static void forget(struct state *s)
{
    for (int b = 1; b <= ballots; b++) {
        unsigned keep = ~(1u << b);
        bool old_promised = wiped < SEATS && ((s->pset[wiped] >> b & 1) != 0 || s->prom[wiped] < b);
        bool old_voted = wiped < SEATS && ((s->aset[wiped] >> b & 1) != 0 || s->prom[wiped] <= b);
        for (int d = 0; d < DISKS; d++) {
            if (s->val[b] != 0) {
                s->pset[d] &= keep;
                s->alone &= keep;
            }
            if (s->val[b] != 0 || !old_promised)
                s->ptold[d] &= keep;
            if (!old_voted || (s->named >> number[b] & 1) != 0)
                s->atold[d] &= keep;
            if ((s->named >> number[b] & 1) != 0)
                s->ptold[d] &= keep;
        }
    }
    if (s->settled || (s->named >> s->k & 1) != 0)
        s->heldtold = 0;
    /* When a value was learned matters only for promises that were given before, and are still to be counted. */
    for (int d = 0; d < DISKS; d++) {
        int before = s->held[d] == 0 ? 0 : s->held[d] - 1;
        while (before > 0 && (s->pset[d] >> before & 1) == 0)
            before--;
        s->held[d] = s->held[d] == 0 ? 0 : (uint8_t)(1 + before);
    }
}

/* The lost disk, where nobody counts it any more. */
static bool is_out(const struct state *s, int d, unsigned k)
{
    return d == wiped && (s->named >> k & 1) != 0;
}

/* Seats that are voters of the same electorates, and whose disks are not lost, are alike: so their order makes no
 * difference. */
struct seat {
    uint8_t of[7]; /* prom, pset, ptold, aset, atold, held, lease */
    uint8_t bits;  /* of heldtold, knows, answered, leasetold, old */
};

static struct seat take_seat(const struct state *s, int d)
{
    return (struct seat){
        {s->prom[d], s->pset[d], s->ptold[d], s->aset[d], s->atold[d], s->held[d], s->lease[d]},
        (uint8_t)((s->heldtold >> d & 1) | (s->knows >> d & 1) << 1 | (s->answered >> d & 1) << 2 |
                  (s->leasetold >> d & 1) << 3 | (s->old >> d & 1) << 4)};
}

static uint8_t with_bit(uint8_t bits, int d, unsigned bit)
{
    return (uint8_t)((bits & ~(1u << d)) | (bit & 1) << d);
}

static void put_seat(struct state *s, int d, const struct seat *seat)
{
    s->prom[d] = seat->of[0], s->pset[d] = seat->of[1], s->ptold[d] = seat->of[2],
    s->aset[d] = seat->of[3];
    s->atold[d] = seat->of[4], s->held[d] = seat->of[5], s->lease[d] = seat->of[6];
    s->heldtold = with_bit(s->heldtold, d, seat->bits);
    s->knows = with_bit(s->knows, d, seat->bits >> 1u);
    s->answered = with_bit(s->answered, d, seat->bits >> 2u);
    s->leasetold = with_bit(s->leasetold, d, seat->bits >> 3u);
    s->old = with_bit(s->old, d, seat->bits >> 4u);
}

static bool are_alike(int a, int b)
{
    bool alike = a != wiped && b != wiped;
    for (int k = 0; k < ELECTORATES; k++)
        alike &= (voters[k] >> a & 1) == (voters[k] >> b & 1);
    return alike;
}

static void sort_seats(struct state *s)
{
    for (int i = 1; i < SEATS; i++) {
        struct seat seat = take_seat(s, i), before;
        int at = i;
        for (; at > 0 && are_alike(at - 1, i); at--) {
            before = take_seat(s, at - 1);
            if (memcmp(&before, &seat, sizeof seat) <= 0)
                break;
            put_seat(s, at, &before);
        }
        if (at != i)
            put_seat(s, at, &seat);
    }
}

static void add(struct state *s)
{
    forget(s);
    sort_seats(s);
    uint64_t print = fingerprint(s), at = print & seen_mask;
    for (; seen[at] != 0; at = (at + 1) & seen_mask) {
        if (seen[at] == print)
            return;
    }
    seen[at] = print;
    if (++seen_count > seen_mask / 10 * 9 || tail - head > queue_mask) {
        printf("not ok: no room for more than %lu states\n", (unsigned long)seen_count);
        exit(EXIT_FAILURE);
    }
    queue[tail++ & queue_mask] = *s;
}

/* --- the managers' log ------------------------------------------------------------------------ */

static bool is_voter(unsigned k, int seat)
{
    return (voters[k] >> seat & 1) != 0;
}

static void begin_change(const struct state *s)
{
    if (s->k + 1 == ELECTORATES || (!s->settled && mutant != NO_WAIT))
        return;
    if (is_voter(s->k + 1u, wiped) && s->registered && !s->admitted && mutant != UNNAMED)
        return; /* a leader asks for a change once all that are to vote do */
    struct state n = *s;
    n.k++;
    n.settled = false;
    if (s->registered && mutant != UNNAMED)
        n.named |= 1u << n.k;
    add(&n);
}

/* A leader of the newest electorate has a majority that holds what was chosen before its opening batch. */
static void settle(const struct state *s)
{
    bool led = false, holds = mutant == NO_HISTORY || behind || leases;
    unsigned held = 0;
    if (s->settled)
        return;
    for (int b = 1; b <= ballots; b++)
        led |= number[b] == s->k && s->val[b] != 0 && (!behind || s->val[b] == b);
    for (int d = 0; d < DISKS; d++)
        held |= (unsigned)(s->held[d] != 0) << d;
    for (unsigned q = 1; led && !holds && q < 1u << DISKS; q++)
        holds = (q & held) == q && is_majority(seats_of(q), voters[s->k]) &&
                fit(q, s->heldtold, s->named >> s->k & 1);
    if (!led || !holds)
        return;
    struct state n = *s;
    n.settled = true;
    add(&n);
}

/* --- a lost disk ------------------------------------------------------------------------------ */

static void lose_disk(const struct state *s)
{
    if (wiped >= SEATS || s->registered != 0 || (!s->settled && mutant != LATE_DISK))
        return;
    struct state n = *s;
    n.registered = 1 + (s->settled ? s->k : s->k - 1);
    add(&n);
}

/* Its peers write it down, and tell what they promised and whether they voted. */
static void ask(const struct state *s)
{
    if (s->registered == 0 || s->admitted)
        return;
    unsigned of = voters[s->registered - 1], others = of & ~(1u << wiped);
    int majority = count(of) / 2 + 1;
    int needed = of != others ? count(of) - majority + 1 : majority;
    for (int d = 0; d < SEATS; d++) {
        if ((others >> d & 1) == 0 || (s->answered >> d & 1) != 0)
            continue;
        struct state n = *s;
        n.answered |= 1u << d;
        n.knows |= 1u << d;
        n.voted |= s->aset[d] != 0 || s->held[d] != 0;
        if (s->prom[d] > n.floor)
            n.floor = s->prom[d];
        add(&n);
    }
    needed -= mutant == ONE_TOO_FEW;
    if (mutant != FORGETS && (count(s->answered) < needed || (s->voted && s->chosen == 0)))
        return;
    struct state n = *s;
    if (leases && !s->adopted && mutant != NO_REST) {
        n.adopted = true;
        for (int d = 0; d < DISKS; d++)
            n.old |= (unsigned)(s->lease[d] != 0) << d;
        add(&n);
        return;
    }
    if (s->old != 0)
        return;
    n.admitted = true;
    n.prom[NEW] = mutant == FORGETS ? 0 : s->floor;
    n.held[NEW] = mutant != FORGETS && s->voted ? 1 + s->floor : 0;
    n.answered = n.floor = n.voted = 0;
    add(&n);
}

/* --- leases ----------------------------------------------------------------------------------- */

static bool knows(const struct state *s, int disk)
{
    return disk == NEW || (s->knows >> disk & 1) != 0;
}

/* Whether the leader of b may read without asking. */
static bool has_lease(const struct state *s, int b)
{
    unsigned given = 0;
    for (int d = 0; d < DISKS; d++)
        given |= (unsigned)(s->lease[d] == b) << d;
    for (unsigned q = 1; q < 1u << DISKS; q++)
        if ((q & given) == q && is_majority(seats_of(q), voters[number[b]]) &&
            fit(q, s->leasetold, s->named >> number[b] & 1))
            return true;
    return false;
}

static void check_leases(const struct state *s)
{
    int last = ballots;
    while (last > 0 && s->val[last] == 0)
        last--;
    for (int b = 1; leases && b < last; b++)
        if (s->val[b] != 0 && has_lease(s, b))
            fault = "two leaders may read";
}

/* A heartbeat is answered; or the time is over. */
static void lease(const struct state *s, int d)
{
    for (int b = 1; b <= ballots; b++) {
        if (s->val[b] == 0 || b < s->prom[d] || !is_voter(number[b], seat_of(d)) ||
            (s->lease[d] == b && (s->old >> d & 1) == 0 && (s->leasetold >> d & 1) == knows(s, d)))
            continue;
        struct state n = *s;
        n.lease[d] = (uint8_t)b;
        n.leasetold = (s->leasetold & ~(1u << d)) | (unsigned)knows(s, d) << d;
        n.old &= ~(1u << d);
        check_leases(&n);
        add(&n);
    }
    if (s->lease[d] != 0) {
        struct state n = *s;
        n.lease[d] = 0;
        n.leasetold &= ~(1u << d);
        n.old &= ~(1u << d);
        add(&n);
    }
}

/* --- elections and votes ---------------------------------------------------------------------- */

static void promise(const struct state *s, int d, int b)
{
    unsigned asked = voters[number[b]] | (number[b] > 0 ? voters[number[b] - 1] : 0);
    if (number[b] > s->k || s->val[b] != 0 || b <= s->prom[d] || (asked >> seat_of(d) & 1) == 0 ||
        s->lease[d] != 0 || is_out(s, d, number[b]))
        return;
    bool asked_before = false, settled = number[b] < s->k || s->settled;
    for (int i = 0; i < DISKS; i++)
        asked_before |= (s->pset[i] >> b & 1) != 0;
    for (int alone = 0; alone <= (!asked_before && settled && number[b] > 0); alone++) {
        struct state n = *s;
        n.alone |= (unsigned)alone << b;
        n.prom[d] = (uint8_t)b;
        n.pset[d] |= 1u << b;
        if (knows(s, d))
            n.ptold[d] |= 1u << b;
        add(&n);
    }
}

/* The value that the leader of b must propose after these promises. */
static uint8_t find(const struct state *s, int b, unsigned q)
{
    int best = 0;
    for (int d = 0; d < DISKS; d++) {
        if ((q >> d & 1) == 0)
            continue;
        if (s->held[d] != 0 && s->held[d] - 1 < b)
            return s->chosen; /* known chosen there when it promised */
        for (int v = b - 1; v > best; v--)
            if ((s->aset[d] >> v & 1) != 0)
                best = v;
    }
    return best == 0 ? (uint8_t)b : s->val[best];
}

static void elect(const struct state *s, int b)
{
    unsigned k = number[b], promised = 0, told = 0, done = 0;
    if (s->val[b] != 0 || k > s->k)
        return;
    for (int d = 0; d < DISKS; d++) {
        promised |= (unsigned)(s->pset[d] >> b & 1) << d;
        told |= (unsigned)(s->ptold[d] >> b & 1) << d;
    }
    bool joint = k > 0 && (s->alone >> b & 1) == 0 && mutant != NO_JOINT &&
                 (mutant != HASTY || (k == s->k && !s->settled));
    for (unsigned q = 1; q < 1u << DISKS; q++) {
        if ((q & promised) != q || !is_majority(seats_of(q), voters[k]) ||
            (joint && !is_majority(seats_of(q), voters[k - 1])) || !fit(q, told, s->named >> k & 1))
            continue;
        uint8_t value = find(s, b, q);
        if ((done >> value & 1) != 0)
            continue;
        done |= 1u << value;
        struct state n = *s;
        n.val[b] = value;
        check_leases(&n);
        add(&n);
    }
}

static bool is_chosen(const struct state *s, int b)
{
    unsigned voted = 0, told = 0;
    for (int d = 0; d < DISKS; d++) {
        voted |= (unsigned)(s->aset[d] >> b & 1) << d;
        told |= (unsigned)(s->atold[d] >> b & 1) << d;
    }
    for (unsigned q = 1; q < 1u << DISKS; q++)
        if ((q & voted) == q && is_majority(seats_of(q), voters[number[b]]) &&
            fit(q, told, s->named >> number[b] & 1))
            return true;
    return false;
}

static void accept(const struct state *s, int d, int b)
{
    if (s->val[b] == 0 || b < s->prom[d] || (s->aset[d] >> b & 1) != 0 ||
        !is_voter(number[b], seat_of(d)) || is_out(s, d, number[b]))
        return;
    struct state n = *s;
    n.prom[d] = (uint8_t)b;
    n.aset[d] |= 1u << b;
    if (knows(s, d))
        n.atold[d] |= 1u << b;
    if (is_chosen(&n, b)) {
        if (n.chosen != 0 && n.chosen != n.val[b])
            fault = "two values are chosen";
        n.chosen = n.val[b];
    }
    add(&n);
}

static void learn(const struct state *s, int d)
{
    if (s->chosen == 0 || s->held[d] != 0 || behind || is_out(s, d, s->k))
        return;
    struct state n = *s;
    n.held[d] = 1 + s->prom[d];
    if (knows(s, d))
        n.heldtold |= 1u << d;
    add(&n);
}

static void step(const struct state *s)
{
    unsigned seats = voters[0] | voters[1] | voters[2];
    begin_change(s);
    settle(s);
    lose_disk(s);
    ask(s);
    for (int b = 1; b <= ballots; b++)
        elect(s, b);
    for (int d = 0; d < DISKS; d++) {
        if (d == NEW ? !s->admitted : (seats >> d & 1) == 0)
            continue;
        if (leases)
            lease(s, d);
        else
            learn(s, d);
        for (int b = 1; b <= ballots; b++) {
            promise(s, d, b);
            if (!leases)
                accept(s, d, b);
        }
    }
}

/* --- the scenes ------------------------------------------------------------------------------- */

enum { NO_DISK = 9, ROOM_BITS = 22 };

/* What is looked for. */
enum sought {
    BELOW, /* two values in a slot that the first leader of an electorate finds before its opening batch */
    BEHIND, /* two values in a slot behind it */
    LEASES, /* a leader that may still read after a later one is elected */
};

static const struct scene {
    int voters[ELECTORATES];     /* the first so many seats */
    int candidates[ELECTORATES]; /* so many ballots */
    int lost;                    /* the seat whose disk is lost */
    enum sought sought;
    enum mutant mutant; /* NONE: nothing may be found */
} scenes[] = {
    {{1, 3, 1}, {2, 2, 1}, NO_DISK, BELOW, NONE},
    {{3, 4, 3}, {1, 1, 1}, 3, BELOW, NONE},
    {{3, 4, 3}, {1, 1, 1}, 0, BELOW, NONE},
    {{3, 5, 3}, {1, 1, 1}, 0, BEHIND, NONE},
    {{3, 5, 3}, {1, 1, 1}, 0, LEASES, NONE},
    {{1, 3, 1}, {1, 2, 1}, NO_DISK, BELOW, NO_JOINT},
    {{1, 3, 1}, {1, 2, 1}, NO_DISK, BELOW, NO_HISTORY},
    {{1, 3, 5}, {1, 1, 2}, NO_DISK, BELOW, NO_WAIT},
    {{1, 3, 1}, {1, 1, 1}, NO_DISK, BELOW, NO_NUMBER},
    {{1, 3, 1}, {2, 2, 1}, NO_DISK, BELOW, HASTY},
    {{3, 5, 5}, {0, 2, 0}, 0, BEHIND, UNNAMED},
    {{3, 5, 5}, {0, 2, 0}, 0, BEHIND, LATE_DISK},
    {{3, 3, 3}, {2, 1, 0}, 0, BELOW, FORGETS},
    {{3, 3, 3}, {2, 1, 0}, 0, BELOW, ONE_TOO_FEW},
    {{3, 3, 3}, {2, 1, 0}, 0, BELOW, UNTOLD},
    {{3, 3, 3}, {2, 1, 0}, 0, LEASES, NO_REST},
};

static void set_scene(const struct scene *scene)
{
    mutant = scene->mutant;
    wiped = scene->lost;
    behind = scene->sought == BEHIND;
    leases = scene->sought == LEASES;
    ballots = 0;
    for (int k = 0; k < ELECTORATES; k++) {
        voters[k] = (uint8_t)((1u << scene->voters[k]) - 1);
        for (int i = 0; i < scene->candidates[k]; i++)
            number[++ballots] = (uint8_t)k;
    }
    if (mutant == NO_NUMBER) { /* a candidate of the old electorate has the higher round */
        number[scene->candidates[0]] = 1;
        number[scene->candidates[0] + 1] = 0;
    }
}

static void search(void)
{
    struct state first = {.settled = true};
    memset(seen, 0, (seen_mask + 1) * sizeof *seen);
    seen_count = head = tail = 0;
    fault = NULL;
    add(&first);
    while (head < tail && fault == NULL) {
        struct state s = queue[head++ & queue_mask];
        step(&s);
    }
}

int main(void)
{
    int failed = 0;
    seen_mask = (UINT64_C(1) << ROOM_BITS) - 1;
    queue_mask = (UINT64_C(1) << (ROOM_BITS - 2)) - 1;
    seen = malloc((seen_mask + 1) * sizeof *seen);
    queue = malloc((queue_mask + 1) * sizeof *queue);
    if (seen == NULL || queue == NULL)
        return EXIT_FAILURE;
    for (size_t i = 0; i < sizeof scenes / sizeof scenes[0]; i++) {
        const int *sizes = scenes[i].voters;
        set_scene(&scenes[i]);
        search();
        bool is_right = (fault == NULL) == (mutant == NONE);
        failed += !is_right;
        printf("%s: %d, %d, %d voters, mutant: %s; %s after %lu states\n",
               is_right ? "ok" : "not ok", sizes[0], sizes[1], sizes[2], names[mutant],
               fault == NULL ? "no fault" : fault, (unsigned long)seen_count);
    }
    free(seen);
    free(queue);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
