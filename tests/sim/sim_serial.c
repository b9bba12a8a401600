#include "tests/sim/sim_serial.h"

#include <inttypes.h>
#include <stdlib.h>

enum { KEYS = SIM_SERIAL_KEYS, EFFECTS_MAX = 4, TRANSACTIONS_MAX = 4096 };

/* Ascending, and below the shared keys. With tags, two pairs of them stay together. */
static const char *const names[KEYS] = {"1c", "1d", "1{x}a", "1{x}b", "1{y}a", "1{y}b"};

/* For each key the index of a version. Version 0 is the key's absence at the beginning. */
struct versions {
    uint16_t of[KEYS];
};

struct transaction {
    int count;                         /* of its effects ... */
    int keys[KEYS];                    /* ... their keys ... */
    enum wire_effect_kind kinds[KEYS]; /* ... and what they do */
    size_t value_bytes;                /* of what it puts: its number, then zeros */
    bool is_conflict;                  /* see draw_conflict */
    bool is_guarded;                   /* its first key must have ... */
    uint64_t expected;                 /* ... this value; 0: none */
    bool scans;                        /* it reads its keys as one range, ... */
    uint64_t limit;                    /* ... with this limit */
    uint64_t scanner; /* the range that this transaction read must be unchanged; 0: none */
    bool is_committed, is_refused; /* by the truth; by its answer */
    bool is_foreseen;              /* it has committed, and its first key is still locked */
    int seen_count;                /* the first so many keys had ... */
    uint64_t seen[KEYS];           /* ... these values for it */
    struct versions before;        /* of a committed one: the newest at its commit */
    struct versions past;  /* the newest that precede it in each serial order, or are its own */
    size_t answers_before; /* transactions that were answered when it began */
};

struct version {
    uint16_t writer; /* number of its transaction */
    uint16_t value;  /* that number; 0: the key is absent */
};

struct sim_serial {
    struct transaction *all;             /* by number; number 0 wrote versions 0 */
    size_t count;                        /* numbers given */
    uint16_t answered[TRANSACTIONS_MAX]; /* their numbers, in the order of the answers */
    size_t answer_count;                 /* how many */
    struct version versions[KEYS][TRANSACTIONS_MAX]; /* in the order of the commits */
    struct versions newest;                          /* of those */
    uint64_t stored[KEYS];                           /* as the truth has them */
    uint64_t scanner;         /* the last transaction that read a range, ... */
    struct wire_writer guard; /* ... and the guard from its page */
    struct wire_writer scan;  /* scratch */
};

static uint64_t newest_value(const struct sim_serial *self, int key)
{
    return self->versions[key][self->newest.of[key]].value;
}

static uint64_t number_in(const struct sim *sim, struct span value)
{
    uint64_t number = value.size >= sizeof number ? wire_get_u64(value.data) : 0;
    if (value.size != 0 && (number == 0 || number > sim->serial->count ||
                            value.size != sim->serial->all[number].value_bytes))
        sim_fail(sim, "a key has a value that no transaction wrote");
    return number;
}

/* --- calls ------------------------------------------------------------------------------------ */

static struct transaction draw(struct sim *sim)
{
    static const enum wire_effect_kind kinds[] = {WIRE_EFFECT_GET, WIRE_EFFECT_PUT,
                                                  WIRE_EFFECT_DELETE};
    struct transaction drawn = {.count = 1 + (int)sim_below(sim, EFFECTS_MAX),
                                .answers_before = sim->serial->answer_count};
    bool writes = sim_chance(sim, 600);
    unsigned used = 0;
    for (int i = 0; i < drawn.count; i++) {
        do
            drawn.keys[i] = (int)sim_below(sim, KEYS);
        while ((used >> drawn.keys[i] & 1) != 0);
        used |= 1U << drawn.keys[i];
        drawn.kinds[i] = !writes  ? WIRE_EFFECT_GET
                         : i == 0 ? WIRE_EFFECT_PUT
                                  : kinds[sim_below(sim, 3)];
    }
    drawn.is_guarded = writes && sim_chance(sim, 300);
    drawn.expected = newest_value(sim->serial, drawn.keys[0]);
    return drawn;
}

/* At, just under and at half of the limit, if the transaction has room for that. */
static size_t draw_value_bytes(struct sim *sim, const struct transaction *own)
{
    static const size_t sizes[] = {(size_t)WIRE_VALUE_BYTES_MAX, WIRE_VALUE_BYTES_MAX - 1,
                                   WIRE_VALUE_BYTES_MAX / 2, WIRE_VALUE_BYTES_MAX / 2 + 32 * 1024};
    if (sim->workload.large == 0 || !sim_chance(sim, 500))
        return sizeof(uint64_t);
    size_t size = sizes[sim_below(sim, sizeof sizes / sizeof sizes[0])];
    size_t total = own->is_guarded ? sim->serial->all[own->expected].value_bytes : 0;
    for (int i = 0; i < own->count; i++)
        total += own->kinds[i] == WIRE_EFFECT_PUT ? size : 0;
    return total <= (size_t)WIRE_VALUE_BYTES_MAX ? size : sizeof(uint64_t);
}

/* All its guards fail, so each partition answers with a value. It only has to be refused. */
static void draw_conflict(struct wire_check *check)
{
    check->guard_count = check->effect_count;
    for (size_t i = 0; i < check->guard_count; i++)
        check->guards[i] = (struct wire_guard){
            .kind = WIRE_GUARD_VALUE, .key = check->effects[i].key, .value = span_text("none")};
}

/* Turns a transaction that only reads into a scan. Some pages have room for only one pair. */
static void draw_scan(struct sim *sim, struct transaction *own, struct wire_check *check)
{
    const int from = (int)sim_below(sim, KEYS),
              to = from + (int)sim_below(sim, (uint64_t)(KEYS - from));
    struct wire_range scan = {
        .bounds = {.from = span_text(names[from]), .to = span_text(names[to])}};
    scan.bounds.reverse = sim_chance(sim, 500);
    scan.bounds.after = from < to && sim_chance(sim, 200);
    scan.limit = own->limit = sim_below(sim, 4);
    scan.page_bytes = sim_chance(sim, 200) ? 0 : WIRE_RANGE_PAGE_BYTES;
    own->scans = true;
    own->count = 0;
    for (int i = scan.bounds.after; i <= to - from; i++) {
        own->kinds[own->count] = WIRE_EFFECT_GET;
        own->keys[own->count++] = scan.bounds.reverse ? to - i : from + i;
    }
    wire_writer_clear(&sim->serial->scan);
    wire_range_encode(&scan, &sim->serial->scan);
    check->effect_count = 1;
    check->effects[0] = (struct wire_effect){.kind = WIRE_EFFECT_SCAN,
                                             .key = scan.bounds.from,
                                             .value = wire_writer_span(&sim->serial->scan)};
}

static void draw_range(struct sim *sim, struct transaction *own, struct wire_check *check)
{
    const struct span guard = wire_writer_span(&sim->serial->guard);
    if (own->kinds[0] == WIRE_EFFECT_GET) {
        draw_scan(sim, own, check);
    } else if (guard.size > 0) {
        own->scanner = sim->serial->scanner;
        check->guards[check->guard_count++] = (struct wire_guard){
            .kind = WIRE_GUARD_RANGE, .key = wire_range_of(guard).bounds.from, .value = guard};
    }
}

/* Returns the next transaction. Its number is sim->serial->count. */
static struct transaction *add_transaction(struct sim *sim)
{
    if (sim->serial == NULL)
        sim->serial = wire_calloc(1, sizeof *sim->serial);
    struct sim_serial *self = sim->serial;
    if (++self->count == TRANSACTIONS_MAX)
        sim_fail(sim, "more transactions than the simulator keeps");
    self->all = wire_realloc(self->all, (self->count + 1) * sizeof *self->all);
    self->all[0] = (struct transaction){0};
    self->all[self->count] = (struct transaction){.answers_before = self->answer_count};
    return &self->all[self->count];
}

uint64_t sim_serial_begin(struct sim *sim, struct wire_check *check)
{
    static uint8_t own[WIRE_VALUE_BYTES_MAX], expected[WIRE_VALUE_BYTES_MAX];
    add_transaction(sim);
    struct sim_serial *self = sim->serial;
    struct transaction drawn = draw(sim);
    drawn.is_conflict = sim->workload.large > 0 && sim_chance(sim, 250);
    drawn.value_bytes = drawn.is_conflict ? sizeof(uint64_t) : draw_value_bytes(sim, &drawn);
    self->all[self->count] = drawn;
    wire_put_u64(own, self->count);
    wire_put_u64(expected, drawn.expected);
    check->effect_count = (size_t)drawn.count;
    for (int i = 0; i < drawn.count; i++)
        check->effects[i] = (struct wire_effect){
            .kind = drawn.kinds[i],
            .key = span_text(names[drawn.keys[i]]),
            .value = span_of(own, drawn.kinds[i] == WIRE_EFFECT_PUT ? drawn.value_bytes : 0)};
    check->guard_count = drawn.is_guarded;
    check->guards[0] =
        (struct wire_guard){.kind = drawn.expected == 0 ? WIRE_GUARD_ABSENT : WIRE_GUARD_VALUE,
                            .key = check->effects[0].key,
                            .value = span_of(expected, self->all[drawn.expected].value_bytes)};
    if (drawn.is_conflict)
        draw_conflict(check);
    else if (sim_chance(sim, sim->workload.ranges))
        draw_range(sim, &self->all[self->count], check);
    return self->count;
}

static void take_items(const struct sim *sim, uint64_t number, struct wire_reader *items)
{
    struct transaction *own = &sim->serial->all[number];
    struct wire_item item;
    own->seen_count = own->is_refused ? 1 : own->count;
    for (int i = 0; i < own->seen_count; i++) {
        if (!wire_checked_next(items, &item))
            sim_fail(sim, "the answer to transaction %" PRIu64 " lacks an item", number);
        uint64_t value = item.has_value ? number_in(sim, item.value) : 0;
        if (!own->is_committed)
            own->seen[i] = value;
        if (item.found != (own->seen[i] != 0) ||
            (own->kinds[i] == WIRE_EFFECT_GET && value != own->seen[i]))
            sim_fail(sim, "transaction %" PRIu64 " saw another %s than its commit did", number,
                     names[own->keys[i]]);
    }
    if (own->is_refused && (!own->is_guarded || own->seen[0] == own->expected))
        sim_fail(sim, "transaction %" PRIu64 " is refused, and its guard held", number);
}

/* A key that the page covers and lacks was seen as absent. */
static void take_page(const struct sim *sim, uint64_t number, struct wire_reader *items)
{
    struct sim_serial *self = sim->serial;
    struct transaction *own = &self->all[number];
    struct wire_item item = {0};
    struct wire_range range;
    struct wire_range_pair pair;
    uint64_t count = 0;
    wire_checked_next(items, &item);
    struct wire_range_page page = wire_range_page_open(item.value, &range);
    while (wire_range_page_next(&page, &pair)) {
        while (own->seen_count < own->count &&
               !span_equal(pair.key, span_text(names[own->keys[own->seen_count]])))
            own->seen_count++;
        if (own->seen_count == own->count || (++count > own->limit && own->limit != 0))
            sim_fail(sim, "the page of transaction %" PRIu64 " has a wrong key", number);
        own->seen[own->seen_count++] = number_in(sim, pair.value);
    }
    if (!page.ends_early)
        own->seen_count = own->count;
    if (wire_range_guard(item.value, span_of(NULL, 0), number, &range) != WIRE_OK)
        sim_fail(sim, "transaction %" PRIu64 " got no page", number);
    self->scanner = number;
    wire_writer_clear(&self->guard);
    wire_range_encode(&range, &self->guard);
}

void sim_serial_end(struct sim *sim, uint64_t number, const struct client_done *done)
{
    struct sim_serial *self = sim->serial;
    struct transaction *own = &self->all[number];
    enum wire_check_outcome outcome = WIRE_CHECK_NOT_HELD;
    struct wire_reader items = {0};
    size_t which = 0;
    if (done->outcome == CLIENT_UNKNOWN)
        return;
    if (done->outcome == CLIENT_OK)
        items = wire_checked_open(done->value, &outcome, &which);
    own->is_refused = outcome != WIRE_CHECK_HELD;
    if (own->is_committed != (!own->is_refused && own->kinds[0] == WIRE_EFFECT_PUT))
        sim_fail(sim, "the answer to transaction %" PRIu64 " contradicts the log", number);
    if (done->outcome != CLIENT_OK || (outcome == WIRE_CHECK_TOO_LARGE && sim->workload.large > 0))
        return;
    if (own->is_conflict) {
        if (outcome != WIRE_CHECK_NOT_HELD)
            sim_fail(sim, "transaction %" PRIu64 " is not refused for a guard", number);
        sim->happenings->large_conflicts++;
        return;
    }
    if (own->is_refused && own->scanner != 0 && which == (size_t)own->is_guarded) {
        sim->happenings->ranges_changed++;
        return;
    }
    (own->scans ? take_page : take_items)(sim, number, &items);
    self->answered[self->answer_count++] = (uint16_t)number;
    sim->happenings->random_transactions++;
}

/* --- functions -------------------------------------------------------------------------------- */

struct span sim_serial_key(int key)
{
    return span_text(names[key]);
}

uint64_t sim_serial_begin_reader(struct sim *sim)
{
    add_transaction(sim);
    return sim->serial->count;
}

void sim_serial_read(struct sim *sim, uint64_t reader, int key, struct span value)
{
    struct transaction *own = &sim->serial->all[reader];
    int at = 0;
    while (at < own->count && own->keys[at] != key)
        at++;
    if (at < own->count && own->seen[at] != number_in(sim, value))
        sim_fail(sim, "transaction %" PRIu64 " sees two values of %s", reader, names[key]);
    own->keys[at] = key;
    own->seen[at] = number_in(sim, value);
    own->seen_count = own->count += at == own->count;
}

uint64_t sim_serial_begin_writer(struct sim *sim, uint64_t reader, struct wire_check *check)
{
    static uint8_t value[sizeof(uint64_t)];
    struct transaction *own = add_transaction(sim);
    *own = draw(sim);
    own->is_guarded = false;
    own->scanner = reader;
    own->value_bytes = sizeof value;
    wire_put_u64(value, sim->serial->count);
    check->effect_count = (size_t)own->count;
    for (int i = 0; i < own->count; i++) {
        const bool puts = own->kinds[i] != WIRE_EFFECT_DELETE;
        own->kinds[i] = puts ? WIRE_EFFECT_PUT : WIRE_EFFECT_DELETE;
        check->effects[i] = (struct wire_effect){.kind = own->kinds[i],
                                                 .key = sim_serial_key(own->keys[i]),
                                                 .value = span_of(value, puts ? sizeof value : 0)};
    }
    return sim->serial->count;
}

void sim_serial_settle(struct sim *sim, uint64_t number, enum client_outcome outcome)
{
    struct sim_serial *self = sim->serial;
    struct transaction *own = &self->all[number];
    own->is_refused = outcome == CLIENT_FAILED;
    if (outcome != CLIENT_UNKNOWN &&
        own->is_committed != (outcome == CLIENT_OK && own->scanner != 0))
        sim_fail(sim, "the end of transaction %" PRIu64 " contradicts the log", number);
    if (outcome == CLIENT_OK)
        self->answered[self->answer_count++] = (uint16_t)number;
}

/* --- commits ---------------------------------------------------------------------------------- */

static void commit(const struct sim *sim, uint16_t number)
{
    struct sim_serial *self = sim->serial;
    struct transaction *own = &self->all[number];
    if (own->is_committed || own->is_refused ||
        (own->is_guarded && newest_value(self, own->keys[0]) != own->expected))
        sim_fail(sim, "transaction %u commits twice, after its refusal, or against its guard",
                 number);
    const struct transaction *scanner = &self->all[own->scanner];
    for (int i = 0; i < scanner->seen_count; i++)
        if (newest_value(self, scanner->keys[i]) != scanner->seen[i])
            sim_fail(sim, "transaction %u commits, and %s has changed since its read", number,
                     names[scanner->keys[i]]);
    sim->happenings->ranges_held += own->scanner != 0;
    own->is_committed = true;
    own->before = self->newest;
    own->seen_count = own->count;
    for (int i = 0; i < own->count; i++) {
        int key = own->keys[i];
        own->seen[i] = newest_value(self, key);
        if (own->kinds[i] != WIRE_EFFECT_GET)
            self->versions[key][++self->newest.of[key]] =
                (struct version){number, own->kinds[i] == WIRE_EFFECT_PUT ? number : 0};
        own->past.of[key] = self->newest.of[key];
    }
}

/* Returns KEYS for a key of other calls. */
static int index_of(struct span key)
{
    int index = 0;
    while (index < KEYS && !span_equal(key, span_text(names[index])))
        index++;
    return index;
}

void sim_serial_foresee(struct sim *sim, struct span key, struct span value)
{
    uint64_t number = index_of(key) == KEYS ? 0 : number_in(sim, value);
    if (number == 0 || sim->serial->all[number].keys[0] != index_of(key))
        return;
    commit(sim, (uint16_t)number);
    sim->serial->all[number].is_foreseen = true;
}

void sim_serial_see(struct sim *sim, struct span key, struct span value)
{
    int index = index_of(key);
    if (index == KEYS)
        return;
    uint64_t number = sim->serial->stored[index] = number_in(sim, value);
    struct transaction *writer = &sim->serial->all[number];
    if (number == 0 || writer->keys[0] != index)
        return;
    if (!writer->is_foreseen)
        commit(sim, (uint16_t)number);
    writer->is_foreseen = false;
}

/* --- the verdict ------------------------------------------------------------------------------ */

/* Raises *past to `other`. Returns true if that changed it. */
static bool include(struct versions *past, const struct versions *other)
{
    bool grows = false;
    for (int i = 0; i < KEYS; i++) {
        grows |= other->of[i] > past->of[i];
        past->of[i] = other->of[i] > past->of[i] ? other->of[i] : past->of[i];
    }
    return grows;
}

/* Returns the oldest version of its i-th key that the transaction can have seen, given its past. */
static uint16_t version_seen(const struct sim *sim, size_t number, int i)
{
    const struct sim_serial *self = sim->serial;
    const struct transaction *own = &self->all[number];
    int key = own->keys[i];
    uint16_t last = own->is_committed ? own->before.of[key] : self->newest.of[key];
    uint16_t at =
        (uint16_t)(own->past.of[key] - (own->is_committed && own->kinds[i] != WIRE_EFFECT_GET));
    while (at <= last && self->versions[key][at].value != own->seen[i])
        at++;
    if (at > last)
        sim_fail(sim,
                 "not strictly serializable: transaction %zu saw an older %s than its predecessors",
                 number, names[key]);
    return at;
}

/* The writer of a version precedes its reader, and the reader precedes the next writer. A reader
 * of an absent key may have seen a later absence, so its next writer is not known. */
static bool follow_dependencies(const struct sim *sim, size_t number)
{
    struct sim_serial *self = sim->serial;
    struct transaction *own = &self->all[number];
    bool grows = false;
    for (int i = 0; i < own->seen_count; i++) {
        const struct version *versions = self->versions[own->keys[i]];
        uint16_t at = version_seen(sim, number, i);
        grows |= include(&own->past, &self->all[versions[at].writer].past);
        if (at < self->newest.of[own->keys[i]] && (own->is_committed || own->seen[i] != 0))
            grows |= include(&self->all[versions[at + 1].writer].past, &own->past);
    }
    return grows;
}

/* Each past grows until none does. On a cycle some past overtakes a version that was seen. */
static void check_cycles(const struct sim *sim)
{
    struct sim_serial *self = sim->serial;
    for (bool grows = true; grows;) {
        struct versions answered = {0};
        size_t answers = 0;
        grows = false;
        for (size_t number = 1; number <= self->count; number++) {
            for (; answers < self->all[number].answers_before; answers++)
                include(&answered, &self->all[self->answered[answers]].past);
            grows |= include(&self->all[number].past, &answered);
            grows |= follow_dependencies(sim, number);
        }
    }
}

void sim_serial_check(const struct sim *sim, bool is_settled)
{
    if (sim->serial == NULL)
        return;
    check_cycles(sim);
    for (int i = 0; is_settled && i < KEYS; i++) {
        if (sim->serial->stored[i] != newest_value(sim->serial, i))
            sim_fail(sim, "%s lacks the change of its last transaction", names[i]);
    }
}

void sim_serial_free(struct sim *sim)
{
    if (sim->serial == NULL)
        return;
    wire_writer_free(&sim->serial->guard);
    wire_writer_free(&sim->serial->scan);
    free(sim->serial->all);
    free(sim->serial);
}
