/* A transaction's reads. See tx.h.
 *
 * A read without a snapshot carries the guards of all earlier ones, so they are all true at its moment.
 * That includes the read that opens a snapshot. If a snapshot is lost or uncertain, the run therefore
 * just opens another one, and ends only if a guard fails.
 *
 * Such a read also fetches what earlier runs asked for. So a function that asks for the same again
 * needs only one call, and no writer can come between.
 *
 * An old value would fail the commit of a function that writes. So if a snapshot says that its value is
 * outdated, the run first tries to *move*: it reads the present, again with those guards. If that fails,
 * it has lost nothing. It takes the old value, and stays at its moment. It also asks the snapshot about a
 * value that was prefetched a while ago. */
#include "client/transaction/tx_inside.h"

enum {
    GUARD_COST_MAX = 32,   /* about what a snapshot costs, in keys that are checked again */
    PRESENT_READS_MIN = 4, /* a snapshot saves work only if many more reads follow */
};
#define PREFETCH_LIFE (20 * WIRE_MS) /* after that, a prefetched value may be outdated */
#define MOVE_TIMEOUT WIRE_SECOND     /* a partition of an earlier read may have died */
#define RENEW_EVERY (WIRE_SNAPSHOT_MS * WIRE_MS / 5)
#define RENEW_TIMEOUT (RENEW_EVERY / 2)

static struct span encode(struct tx *self, const struct wire_range *range)
{
    wire_writer_clear(&self->inner);
    wire_range_encode(range, &self->inner);
    return wire_writer_span(&self->inner);
}

/* --- answers ---------------------------------------------------------------------------------- */

static enum tx_status take_items(struct tx *self, struct wire_reader items,
                                 const struct wire_read_answer *said)
{
    struct tx_run *run = &self->run;
    const bool is_same_moment = self->reading.mode == WIRE_READ_AT;
    struct wire_item item;
    tx_table_cut(&run->fetched, is_same_moment ? run->prefetched : 0);
    TX_EACH (query, &self->reading.sent) {
        if (!wire_checked_next(&items, &item))
            return tx_bad_answer(self);
        struct tx_entry *found =
            tx_table_append(&run->fetched, buf_span(query->name), query->is_range);
        found->version = item.version;
        if (item.has_value)
            tx_entry_set(found, item.value);
    }
    run->is_outdated = is_same_moment && said->is_outdated;
    if (!is_same_moment) {
        buf_unref(&run->views);
        run->fetched_at = run->renewed_at = self->now;
        run->loss = NULL;
        run->has_paused = false;
    }
    if (!is_same_moment && said->snapshot.size > 0) {
        run->views = buf_copy(said->snapshot);
        run->prefetched = run->fetched.count;
    }
    for (struct wire_reader keys = wire_reader_of(said->contended); wire_read_more(&keys);)
        tx_table_add(&run->contended, wire_read_bin(&keys, WIRE_KEY_BYTES_MAX), false);
    if (run->prefetch == TX_PREFETCH_KEYS)
        run->prefetch = TX_PREFETCH_NONE;
    return self->reading.advance(self);
}

/* One query always fits. */
static enum tx_status ask_for_less(struct tx *self)
{
    struct tx_reading *reading = &self->reading;
    if (reading->sent.count == 1)
        return tx_bad_answer(self);
    if (reading->sent.count == reading->wanted)
        reading->wanted_max = reading->wanted / 2;
    else if (self->run.prefetch == TX_PREFETCH_ALL && reading->mode == WIRE_READ_OPEN)
        self->run.prefetch = TX_PREFETCH_KEYS;
    else
        self->run.prefetch = TX_PREFETCH_NONE;
    return reading->advance(self);
}

static const char *explain_loss(const struct tx *self, const struct wire_read_answer *said)
{
    static_assert(WIRE_UNDO_BYTES_MAX >> 20 == 32 && WIRE_SNAPSHOT_MS == 5000, "as these say");
    if (said->lacks_bytes)
        return " (its snapshot needed more than the 32 MiB of old values that a leader keeps)";
    if (said->state == WIRE_READ_LOST && self->run.views != NULL && self->run.has_paused)
        return " (its snapshot ended after 5 s without a read)";
    return self->run.loss;
}

static enum tx_status hear_read(struct tx *self, struct span answer)
{
    struct wire_read_answer said = {.checked = answer};
    if (!self->is_old_service && answer.size == 0) {
        self->is_old_service = true;
        said.state = WIRE_READ_LOST;
    } else if (!self->is_old_service && wire_read_answer_decode(answer, &said) != WIRE_OK) {
        return tx_bad_answer(self);
    }
    if (said.state != WIRE_READ_DONE) {
        self->run.loss = explain_loss(self, &said);
        buf_unref(&self->run.views);
        self->wants_snapshot = self->needs_all = true;
        return self->reading.advance(self);
    }
    const struct tx_checked checked = tx_open_checked(said.checked);
    if (checked.items.bad)
        return tx_bad_answer(self);
    if (checked.outcome == WIRE_CHECK_NOT_HELD)
        return tx_blame(self, checked.which);
    return checked.outcome == WIRE_CHECK_HELD ? take_items(self, checked.items, &said)
                                              : ask_for_less(self);
}

static enum tx_status hear_move(struct tx *self, struct span answer)
{
    struct wire_read_answer said = {.state = WIRE_READ_LOST};
    if (self->is_old_service)
        said = (struct wire_read_answer){.checked = answer};
    else
        wire_read_answer_decode(answer, &said);
    const struct tx_checked checked = tx_open_checked(said.checked);
    if (said.state == WIRE_READ_DONE && !checked.items.bad && checked.outcome == WIRE_CHECK_HELD)
        return take_items(self, checked.items, &said);
    self->run.stays = true;
    return self->reading.advance(self);
}

static enum tx_status hear_check(struct tx *self, struct span answer)
{
    struct wire_read_answer said = {0};
    wire_read_answer_decode(answer, &said);
    self->run.is_outdated = said.is_outdated;
    self->reading.is_checked = true;
    return self->reading.advance(self);
}

/* Whatever it says, the next read finds out whether the snapshot is still there. */
static enum tx_status hear_renewal(struct tx *self, struct span answer)
{
    (void)answer;
    self->run.renewed_at = self->now;
    return self->reading.advance(self);
}

/* --- calls ------------------------------------------------------------------------------------ */

/* Older servers take no more than 64 queries, so a prefetch passes that only if a run has done so. */
static void add_expected(struct tx *self)
{
    struct tx_table *sent = &self->reading.sent;
    const bool is_lean = self->run.prefetch == TX_PREFETCH_KEYS;
    const size_t room = self->expected.count <= WIRE_SMALL_CHECK_KEYS_MAX
                            ? WIRE_SMALL_CHECK_KEYS_MAX
                            : WIRE_CHECK_KEYS_MAX;
    size_t ranges = self->run.ranges.count + 1;
    if (is_lean)
        tx_table_cut(sent, self->reading.wanted = 0);
    TX_EACH (query, &self->expected) {
        struct span name = buf_span(query->name);
        if (sent->count >= room || (query->is_range && ranges >= WIRE_CHECK_RANGES_MAX) ||
            (!is_lean && tx_table_find(&self->run.asked, name, query->is_range) != NULL))
            continue;
        if (is_lean && query->is_range) {
            struct wire_range range = wire_range_of(name);
            range.keys_only = true;
            name = encode(self, &range);
            if (range.bounds.after && sent->count > 0)
                continue; /* without values, the first page covers this one */
        }
        ranges += query->is_range;
        tx_table_add(sent, name, query->is_range);
    }
}

static enum wire_read_mode choose_mode(struct tx *self, bool moves)
{
    struct tx_run *run = &self->run;
    if (run->views != NULL)
        return moves ? WIRE_READ_OPEN : WIRE_READ_AT;
    run->guard_cost += run->reads.count + run->ranges.count + run->range_keys;
    const bool saves_work = run->present_reads++ >= PRESENT_READS_MIN &&
                            run->guard_cost > GUARD_COST_MAX && !run->reads_present;
    const bool opens = self->wants_snapshot || saves_work;
    return opens && !self->is_old_service ? WIRE_READ_OPEN : WIRE_READ_NOW;
}

/* Asks for the queries in `sent`. Unless hear_read takes the answer, the run can do without it. */
static enum tx_status fetch(struct tx *self, enum tx_status (*hear)(struct tx *, struct span))
{
    const bool moves = hear == hear_move;
    struct tx_reading *reading = &self->reading;
    struct wire_check *check = &self->check;
    reading->wanted = reading->sent.count;
    reading->mode = choose_mode(self, moves);
    check->guard_count = check->effect_count = 0;
    if (reading->mode != WIRE_READ_AT)
        tx_guard_all(self);
    if (reading->mode != WIRE_READ_AT && self->run.prefetch != TX_PREFETCH_NONE)
        add_expected(self);
    TX_EACH (query, &reading->sent) {
        const struct span name = buf_span(query->name);
        struct wire_effect *effect = &check->effects[check->effect_count++];
        *effect = (struct wire_effect){.kind = WIRE_EFFECT_GET, .key = name};
        if (query->is_range)
            *effect = (struct wire_effect){
                .kind = WIRE_EFFECT_SCAN, .key = wire_range_of(name).bounds.from, .value = name};
    }
    const enum tx_status status =
        tx_send(self, self->is_old_service ? WIRE_KV_LOOK : WIRE_KV_READ, reading->mode, hear);
    if (hear == hear_read)
        return status;
    tx_make_advice(self, MOVE_TIMEOUT);
    return status == TX_PENDING ? status : hear(self, span_of(NULL, 0)); /* it is too large */
}

/* The values of the queries in `sent` are old, or may be. */
static enum tx_status refresh(struct tx *self)
{
    return fetch(self, self->run.is_outdated || self->run.views == NULL ? hear_move : hear_check);
}

/* After a prefetch that was too large, another snapshot might not be certain. Only a writer risks that. */
static bool may_move(const struct tx *self)
{
    const struct tx_run *run = &self->run;
    const bool is_aged = self->now - run->fetched_at > PREFETCH_LIFE && !self->reading.is_checked;
    return (run->is_outdated || is_aged) && !run->stays &&
           (run->prefetch == TX_PREFETCH_ALL || self->retry.lost_commits > 0);
}

/* Returns true if the run should refresh before it takes that entry of `fetched`. */
static bool wants_move(const struct tx *self, const struct tx_entry *found)
{
    const struct tx_run *run = &self->run;
    const bool is_prefetched =
        run->views == NULL || (size_t)(found - run->fetched.entries) < run->prefetched;
    return may_move(self) && (is_prefetched || run->is_outdated);
}

static bool wants_renewal(const struct tx *self)
{
    return self->run.views != NULL && self->now - self->run.renewed_at >= RENEW_EVERY;
}

/* The function may read only one partition for a while, or only what was prefetched. */
static enum tx_status renew(struct tx *self, struct span key)
{
    self->run.has_paused |= self->now - self->run.renewed_at >= WIRE_SNAPSHOT_MS * WIRE_MS;
    self->check.guards[0] = (struct wire_guard){.kind = WIRE_GUARD_PRESENT, .key = key};
    self->check.guard_count = 1;
    self->check.effect_count = 0;
    self->reading.renews = wire_views_are_several(buf_span(self->run.views));
    const enum tx_status status = tx_send(self, WIRE_KV_READ, WIRE_READ_AT, hear_renewal);
    self->reading.renews = false;
    tx_make_advice(self, RENEW_TIMEOUT);
    return status;
}

/* --- results ---------------------------------------------------------------------------------- */

static void begin_read(struct tx *self, enum tx_status (*advance)(struct tx *self))
{
    self->hear = NULL;
    self->reading.advance = advance;
    self->reading.wanted_max = WIRE_CHECK_KEYS_MAX;
    self->reading.is_checked = false;
    tx_table_cut(&self->reading.given, 0);
    wire_writer_clear(&self->reading.pairs);
}

/* Adds the key to the result, unless it is absent. stored and write: NULL if there is none. */
static enum tx_status add_pair(struct tx *self, struct wire_range_filler *result, struct span key,
                               const struct span *stored, const struct tx_entry *write)
{
    struct wire_content content = {stored != NULL, stored == NULL ? span_of(NULL, 0) : *stored};
    if (write != NULL && result->range->keys_only)
        content = (struct wire_content){.exists = write->kind != WIRE_EFFECT_DELETE};
    else if (write != NULL && tx_apply(self, tx_effect_of(write), &content) != TX_OK)
        return TX_NO_NUMBER;
    if (content.exists)
        wire_range_page_add(result, &(struct wire_range_pair){.key = key, .value = content.value});
    return TX_OK;
}

static struct wire_range_filler result_of(struct tx *self, bool keys_only)
{
    static const struct wire_range endless[] = {{.page_bytes = UINT64_MAX},
                                                {.page_bytes = UINT64_MAX, .keys_only = true}};
    return (struct wire_range_filler){.range = &endless[keys_only], .out = &self->reading.pairs};
}

/* --- keys ------------------------------------------------------------------------------------- */

static bool is_known(const struct tx_run *run, struct span key)
{
    const struct tx_entry *write = tx_table_find(&run->writes, key, false);
    return (write != NULL && !wire_effect_types[write->kind].reads) ||
           tx_table_find(&run->reads, key, false) != NULL;
}

static enum tx_status answer_keys(struct tx *self)
{
    struct wire_range_filler result = result_of(self, false);
    TX_EACH (given, &self->reading.given) {
        const struct span key = buf_span(given->name);
        const struct tx_entry *read = tx_table_find(&self->run.reads, key, false);
        const struct buf *value = read == NULL ? NULL : read->value;
        const struct span stored = buf_span(value);
        if (add_pair(self, &result, key, value == NULL ? NULL : &stored,
                     tx_table_find(&self->run.writes, key, false)) != TX_OK)
            return TX_NO_NUMBER;
    }
    return TX_OK;
}

/* Puts the keys that the read would take from `fetched` in `sent`. Returns true if one wants a move. */
static bool list_old_keys(struct tx *self)
{
    bool any = false;
    tx_table_cut(&self->reading.sent, 0);
    TX_EACH (given, &self->reading.given) {
        const struct span key = buf_span(given->name);
        const struct tx_entry *found = tx_table_find(&self->run.fetched, key, false);
        if (found == NULL || is_known(&self->run, key))
            continue;
        tx_table_add(&self->reading.sent, key, false);
        any |= wants_move(self, found);
    }
    return any;
}

static enum tx_status advance_keys(struct tx *self)
{
    struct tx_run *run = &self->run;
    struct tx_table *missing = &self->reading.sent;
    if (may_move(self) && list_old_keys(self))
        return refresh(self);
    tx_table_cut(missing, 0);
    TX_EACH (given, &self->reading.given) {
        const struct span key = buf_span(given->name);
        if (is_known(run, key) || tx_table_find(missing, key, false) != NULL)
            continue;
        if (tx_need_guards(self, missing->count + 1) != TX_OK)
            return TX_INVALID;
        tx_table_add(&run->asked, key, false);
        const struct tx_entry *found = tx_table_find(&run->fetched, key, false);
        struct tx_entry *read = tx_table_append(found == NULL ? missing : &run->reads, key, false);
        if (found != NULL && found->value != NULL) {
            read->value = buf_ref(found->value);
            read->version = found->version;
        }
    }
    tx_table_cut(missing, self->reading.wanted_max);
    return missing->count > 0 ? fetch(self, hear_read) : answer_keys(self);
}

enum tx_status tx_get(struct tx *self, const struct span *keys, size_t count)
{
    begin_read(self, advance_keys);
    for (size_t i = 0; i < count; i++) {
        if (!wire_kv_key_ok(keys[i]))
            return tx_fail(self, TX_INVALID, "a key is 1 to 511 bytes");
        tx_table_append(&self->reading.given, keys[i], false);
    }
    if (self->run.has_conflict)
        return TX_CONFLICT;
    return count > 0 && wants_renewal(self) ? renew(self, keys[0]) : advance_keys(self);
}

/* --- ranges ----------------------------------------------------------------------------------- */

/* Of two guards with the same start, the longer one serves for both. */
static enum tx_status add_guard(struct tx *self, const struct wire_range *guard)
{
    struct tx_run *run = &self->run;
    struct wire_range start = {.bounds = guard->bounds}, old = {0};
    wire_bounds_end_at(&start.bounds, wire_bounds_start(&start.bounds));
    const struct span name = encode(self, &start);
    struct tx_entry *entry = tx_table_find(&run->ranges, name, true);
    if (entry != NULL) {
        old = wire_range_of(buf_span(entry->value));
        if (span_compare(old.bounds.from, guard->bounds.from) <= 0 &&
            span_compare(old.bounds.to, guard->bounds.to) >= 0)
            return TX_OK;
    } else if (tx_need_guards(self, 1) != TX_OK) {
        return TX_INVALID;
    }
    const uint64_t keys = run->range_keys - old.digest.count + guard->digest.count;
    const uint64_t bytes = run->range_bytes - old.digest.bytes + guard->digest.bytes;
    if ((entry == NULL && run->ranges.count == WIRE_CHECK_RANGES_MAX) || keys > WIRE_RANGE_KEYS_MAX)
        return tx_fail(self, TX_INVALID,
                       "a transaction reads at most 256 ranges, with 20,000 keys in all");
    if (entry == NULL) {
        entry = tx_table_append(&run->ranges, name, true);
        entry->key =
            buf_copy(wire_range_of(buf_span(self->reading.given.entries->name)).bounds.from);
    }
    tx_entry_set(entry, encode(self, guard));
    run->range_keys = keys;
    run->range_bytes = bytes;
    return TX_OK;
}

/* Returns the first write that a scan of these bounds meets, or NULL. */
static const struct tx_entry *first_write(const struct tx *self, const struct wire_bounds *bounds)
{
    const struct tx_entry *first = NULL;
    TX_EACH (write, &self->run.writes) {
        const struct span key = buf_span(write->name);
        if ((first == NULL || wire_scan_order(bounds->reverse, key, buf_span(first->name)) < 0) &&
            wire_bounds_have(bounds, key))
            first = write;
    }
    return first;
}

/* Merges a page with the own writes, and guards it up to the last pair that the function gets. Moves
 * `rest` behind that, and sets *is_over if the scan is complete. */
static enum tx_status take_page(struct tx *self, struct span bytes, struct wire_range *rest,
                                bool *is_over)
{
    struct wire_range_filler result = result_of(self, rest->keys_only);
    struct wire_range guard;
    struct wire_range_page page = wire_range_page_open(bytes, &guard);
    struct wire_range_pair pair;
    const struct tx_entry *write = first_write(self, &rest->bounds);
    bool has_pair = wire_range_page_next(&page, &pair), is_full = false;
    while (!is_full && (has_pair || (write != NULL && !page.ends_early))) {
        const int order =
            write == NULL ? -1
            : !has_pair   ? 1
                          : wire_scan_order(rest->bounds.reverse, pair.key, buf_span(write->name));
        const struct span key = order <= 0 ? pair.key : buf_span(write->name);
        if (add_pair(self, &result, key, order <= 0 ? &pair.value : NULL,
                     order >= 0 ? write : NULL) != TX_OK)
            return TX_NO_NUMBER;
        wire_bounds_go_past(&rest->bounds, key);
        has_pair = order <= 0 ? wire_range_page_next(&page, &pair) : has_pair;
        write = order >= 0 ? first_write(self, &rest->bounds) : write;
        is_full = rest->limit != 0 && result.count == rest->limit;
    }
    *is_over = is_full || !page.ends_early;
    rest->limit -= rest->limit == 0 ? 0 : result.count;
    const struct span last = is_full ? wire_bounds_start(&rest->bounds) : span_of(NULL, 0);
    if (wire_range_guard(bytes, last, wire_random_next(&self->random), &guard) != WIRE_OK)
        return tx_bad_answer(self);
    return add_guard(self, &guard);
}

/* The page must make up for the keys that the transaction has deleted. */
static struct span query_of(struct tx *self, struct wire_range rest)
{
    TX_EACH (write, &self->run.writes)
        rest.limit += rest.limit != 0 && write->kind == WIRE_EFFECT_DELETE &&
                      wire_bounds_have(&rest.bounds, buf_span(write->name));
    rest.page_bytes = WIRE_RANGE_PAGE_BYTES;
    return encode(self, &rest);
}

static enum tx_status advance_range(struct tx *self)
{
    struct tx_entry *given = self->reading.given.entries;
    enum tx_status status = TX_OK;
    for (bool is_over = false; status == TX_OK && !is_over;) {
        struct wire_range rest = wire_range_of(buf_span(given->value));
        const struct span query = query_of(self, rest);
        const struct tx_entry *found = tx_table_find(&self->run.fetched, query, true);
        if (self->run.asked.count < WIRE_CHECK_KEYS_MAX)
            tx_table_add(&self->run.asked, query, true);
        if (found == NULL && self->run.range_bytes > WIRE_RANGE_BYTES_MAX)
            return tx_fail(self, TX_INVALID,
                           "the ranges of a transaction cover at most 20,000 keys and 64 MiB");
        if (found == NULL || wants_move(self, found)) {
            tx_table_cut(&self->reading.sent, 0);
            tx_table_append(&self->reading.sent, query, true);
            return found == NULL ? fetch(self, hear_read) : refresh(self);
        }
        status = take_page(self, buf_span(found->value), &rest, &is_over);
        tx_entry_set(given, encode(self, &rest));
        self->reading.is_checked = false;
    }
    return status;
}

enum tx_status tx_scan(struct tx *self, const struct wire_range *range)
{
    const struct span encoded = encode(self, range);
    begin_read(self, advance_range);
    tx_entry_set(tx_table_append(&self->reading.given, encoded, true), encoded);
    if (self->run.has_conflict)
        return TX_CONFLICT;
    return wants_renewal(self) ? renew(self, range->bounds.from) : advance_range(self);
}
