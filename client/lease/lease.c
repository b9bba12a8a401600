#include "client/lease/lease.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/cli/text.h"
#include "wire/kv/check.h"

enum {
    RENEWALS_PER_TTL = 4, /* so a holder outlasts an outage of more than half of the TTL */
    RANDOM_DIGITS = 32,   /* so many digits end a lock's value, behind a '#' */
};
#define RETRY_TIME (50 * WIRE_MS)        /* the pause after a failed call */
#define ANSWER_TIME_MIN WIRE_SECOND      /* the least time for an answer, however short the wait */
#define ONE_TRY_TIME (10 * WIRE_SECOND)  /* the time for one try, if calls have no timeout */
#define LEAVE_TIME (250 * WIRE_MS)       /* a failure is told after the deletes, or after this */
#define ENTRY_TTL_MAX (10 * WIRE_SECOND) /* a dead waiter delays the others no longer */
#define WATCH_AFTER (100 * WIRE_MS)      /* a shorter turn is not worth a watch */
#define RECORD_TTL (60 * WIRE_SECOND)    /* a turn's record outlasts its last write so long */
#define USED "used"                      /* the record of a turn that waits no more */

static wire_time later(wire_time one, wire_time other)
{
    return one > other ? one : other;
}

static bool is_turn(const struct lease *self)
{
    return self->config.turn != LEASE_NO_TURN;
}

static wire_time timeout_or_never(const struct lease *self)
{
    return self->config.timeout == 0 ? WIRE_NEVER : self->config.timeout;
}

static wire_time one_try_time(const struct lease *self)
{
    return self->config.timeout == 0 ? ONE_TRY_TIME : self->config.timeout;
}

static wire_time entry_ttl(const struct lease *self)
{
    return wire_time_min(self->config.ttl, ENTRY_TTL_MAX);
}

static wire_time wait_end(const struct lease *self)
{
    return self->config.wait == WIRE_NEVER ? WIRE_NEVER : self->began + self->config.wait;
}

/* When a waiting lease gives up a call that has no answer. */
static wire_time answer_end(const struct lease *self)
{
    if (is_turn(self) && self->config.wait > 0 && self->config.wait != WIRE_NEVER)
        return wait_end(self) + ANSWER_TIME_MIN; /* its waits end often, and should end clearly */
    if (self->config.wait > 0)
        return later(wait_end(self), self->began + ANSWER_TIME_MIN);
    return self->began + one_try_time(self);
}

static wire_time entry_due(const struct lease *self)
{
    return self->entry_renewed + entry_ttl(self) / RENEWALS_PER_TTL;
}

wire_time lease_valid_until(const struct lease *self)
{
    return self->renewed + self->config.ttl - self->config.ttl / 10;
}

static wire_time renewal_due(const struct lease *self)
{
    const bool is_calm = lease_is_written(self) && self->seen <= self->version;
    const wire_time pause = is_calm ? self->config.ttl / RENEWALS_PER_TTL : 0;
    return is_turn(self) ? WIRE_NEVER : later(self->renewed + pause, self->not_before);
}

bool lease_is_written(const struct lease *self)
{
    return self->values == self->values_written;
}

bool lease_is_clean(const struct lease *self)
{
    return self->state >= LEASE_ENDING && self->flight == LEASE_IDLE &&
           (is_turn(self) || (!self->may_have_key && self->entry.size == 0));
}

struct span lease_holder(struct span value)
{
    const size_t size = value.size - RANDOM_DIGITS - 1;
    return value.size > RANDOM_DIGITS && value.data[size] == '#' ? span_of(value.data, size)
                                                                 : value;
}

/* --- lifetime --------------------------------------------------------------------------------- */

/* Begins an attempt to take the key. */
static void begin_anew(struct lease *self)
{
    self->next = self->config.is_lock ? LEASE_SCAN : LEASE_TAKE;
    self->not_before = 0;
    self->watched.size = self->skipped.size = 0;
}

struct lease *lease_new(const struct lease_config *config, wire_time now)
{
    struct lease *self = wire_calloc(1, sizeof *self);
    self->config = *config;
    self->config.key = self->config.value = span_of(NULL, 0);
    self->random.state = config->seed[0];
    self->began = now;
    queue_key_set(&self->key, config->key);
    wire_write_raw(&self->value, config->value);
    self->values = 1;
    if (config->is_lock) {
        char random[RANDOM_DIGITS + 2];
        snprintf(random, sizeof random, "#%016" PRIx64 "%016" PRIx64, config->seed[0],
                 config->seed[1]);
        wire_write_raw(&self->value, span_text(random));
        queue_end(config->key, &self->end);
    }
    begin_anew(self);
    if (is_turn(self)) {
        queue_record(config->key, config->seed, &self->record);
        self->next = LEASE_FIND;
    }
    return self;
}

void lease_destroy(struct lease **self)
{
    wire_writer_free(&(*self)->value);
    buf_unref(&(*self)->denial);
    free(*self);
    *self = NULL;
}

void lease_put(struct lease *self, struct wire_writer *value)
{
    const struct wire_writer before = self->value;
    self->value = *value;
    *value = before;
    self->values++;
}

static void become_ending(struct lease *self, enum lease_state ends_as, wire_time ends_by)
{
    self->state = LEASE_ENDING;
    self->ends_as = ends_as;
    self->ends_by = ends_by;
    self->not_before = 0;
    self->watched.size = 0;
}

static void fail_late(struct lease *self, wire_time now)
{
    self->is_late = true;
    become_ending(self, LEASE_FAILED, now + LEAVE_TIME);
}

static void become_lost(struct lease *self)
{
    self->state = LEASE_LOST;
    self->watched.size = 0;
}

static void check_validity(struct lease *self, wire_time now)
{
    if (self->state == LEASE_HELD && now >= lease_valid_until(self))
        become_lost(self);
}

bool lease_release(struct lease *self, wire_time now)
{
    if (self->state >= LEASE_ENDING)
        return false;
    check_validity(self, now);
    const wire_time patience = later(lease_valid_until(self) - now, ANSWER_TIME_MIN);
    self->was_held = self->state == LEASE_HELD && !is_turn(self);
    self->is_left = self->may_have_key;
    become_ending(self, LEASE_RELEASED,
                  now + (self->state == LEASE_WAITING
                             ? LEAVE_TIME
                             : wire_time_min(patience, one_try_time(self))));
    if (self->config.is_lock || is_turn(self))
        return self->flight != LEASE_IDLE;
    return self->flight == LEASE_TAKE && !self->config.is_claim; /* else it needs the answer */
}

void lease_wake(struct lease *self, wire_time moment)
{
    if (self->state == LEASE_WAITING && self->watched.size > 0)
        self->not_before = wire_time_min(self->not_before, moment);
}

void lease_see(struct lease *self, wire_time now, bool is_there, uint64_t version)
{
    if (!is_there)
        lease_wake(self, now);
    if (!is_there || version > self->seen)
        self->seen = is_there ? version : UINT64_MAX;
}

/* --- calls ------------------------------------------------------------------------------------ */

/* A lock's value is unique. Another lease's is not, so its version has to tell. So it has in a turn,
 * whose leases may name the holder differently. */
static struct wire_guard own_guard(const struct lease *self)
{
    struct wire_guard guard = {.kind = WIRE_GUARD_VALUE, .key = queue_span(&self->key)};
    if (self->config.is_lock && !is_turn(self)) {
        guard.value = wire_writer_span(&self->value);
    } else {
        guard.kind = WIRE_GUARD_VERSION;
        guard.version = self->version;
    }
    return guard;
}

static void add_effect(struct wire_check *check, enum wire_effect_kind kind,
                       const struct queue_key *key)
{
    if (key->size > 0)
        check->effects[check->effect_count++] =
            (struct wire_effect){.kind = kind, .key = queue_span(key)};
}

static void add_write(const struct lease *self, struct wire_check *check,
                      const struct queue_key *key, bool has_value)
{
    const wire_time ttl = key == &self->entry ? entry_ttl(self) : self->config.ttl;
    check->effects[check->effect_count++] =
        (struct wire_effect){.kind = has_value ? WIRE_EFFECT_PUT : WIRE_EFFECT_LIVE,
                             .key = queue_span(key),
                             .value = has_value ? wire_writer_span(&self->value) : span_text(""),
                             .renews = !has_value && !self->config.is_manual,
                             .life = (uint64_t)(ttl / WIRE_MS)};
}

static void fill_check(const struct lease *self, enum lease_step step, struct wire_check *check)
{
    check->guard_count = check->effect_count = 0;
    if (step == LEASE_RENEW || step == LEASE_DELETE)
        check->guards[check->guard_count++] = own_guard(self);
    if (step == LEASE_TAKE && (self->config.is_lock || self->config.is_claim))
        check->guards[check->guard_count++] =
            (struct wire_guard){.kind = WIRE_GUARD_ABSENT, .key = queue_span(&self->key)};
    if (step == LEASE_LOOK) {
        add_effect(check, WIRE_EFFECT_GET, &self->key);
        add_effect(check, WIRE_EFFECT_GET, &self->ahead);
    }
    if (step == LEASE_JOIN)
        add_write(self, check, &self->entry, true);
    if (step == LEASE_TAKE || step == LEASE_RENEW)
        add_write(self, check, &self->key, step == LEASE_TAKE || !lease_is_written(self));
    if (step == LEASE_TAKE || step == LEASE_LEAVE)
        add_effect(check, WIRE_EFFECT_DELETE, &self->entry);
    if (step == LEASE_DELETE)
        add_effect(check, WIRE_EFFECT_DELETE, &self->key);
}

/* Adds what a turn needs beside the rest of the step. */
static void fill_turn(const struct lease *self, enum lease_step step, struct wire_check *check)
{
    const struct span record = queue_span(&self->record), entry = queue_span(&self->entry);
    if (step == LEASE_FIND) {
        add_effect(check, WIRE_EFFECT_GET, &self->key);
        add_effect(check, WIRE_EFFECT_GET, &self->record);
    }
    if (step == LEASE_FINISH && self->may_have_key) {
        check->guards[check->guard_count++] = own_guard(self);
        add_effect(check, WIRE_EFFECT_DELETE, &self->key);
    }
    if (step == LEASE_FINISH)
        add_effect(check, WIRE_EFFECT_DELETE, &self->entry);
    if (step != LEASE_JOIN && step != LEASE_TAKE && step != LEASE_FINISH)
        return;
    struct wire_guard same = {.kind = WIRE_GUARD_ABSENT, .key = record};
    if (self->has_record) {
        same.kind = WIRE_GUARD_VALUE;
        same.value = entry.size > 0 ? entry : span_text(USED);
    }
    check->guards[check->guard_count++] = same;
    check->effects[check->effect_count++] =
        (struct wire_effect){.kind = WIRE_EFFECT_PUT,
                             .key = record,
                             .value = step == LEASE_JOIN ? entry : span_text(USED),
                             .life = RECORD_TTL / WIRE_MS};
}

static struct client_call check_call(const struct lease *self, enum lease_step step,
                                     struct wire_writer *body)
{
    struct wire_check check;
    fill_check(self, step, &check);
    if (is_turn(self))
        fill_turn(self, step, &check);
    wire_writer_clear(body);
    wire_check_encode(&check, body);
    const bool only_reads = step == LEASE_LOOK || step == LEASE_FIND;
    struct client_call call = {.op = only_reads ? WIRE_KV_LOOK : WIRE_KV_CHECK,
                               .value = wire_writer_span(body),
                               .unordered = true};
    wire_check_key(&check, 0, &call.key);
    return call;
}

static struct client_call scan_call(struct lease *self)
{
    if (self->skipped.size == 0 && self->entry.size > 0)
        self->skipped = self->entry;
    if (self->skipped.size == 0)
        queue_stem(queue_span(&self->key), &self->skipped);
    return (struct client_call){.op = WIRE_KV_SCAN,
                                .key = queue_span(&self->skipped),
                                .value = queue_span(&self->end),
                                .after = true,
                                .keys_only = true,
                                .one_partition = true,
                                .limit = 1};
}

static enum lease_step step_of_waiter(struct lease *self, wire_time now)
{
    if (self->next != LEASE_IDLE)
        return self->next;
    if (now >= wait_end(self)) {
        fail_late(self, now);
        return LEASE_IDLE;
    }
    if (now >= self->not_before) {
        begin_anew(self);
        return self->next;
    }
    return now >= entry_due(self) ? LEASE_JOIN : LEASE_IDLE;
}

static enum lease_step step_of(struct lease *self, wire_time now)
{
    const enum lease_step step =
        self->state == LEASE_WAITING ? step_of_waiter(self, now) : LEASE_IDLE;
    if (self->state == LEASE_HELD && now >= renewal_due(self))
        return LEASE_RENEW;
    if (self->state >= LEASE_ENDING && now >= self->not_before && !lease_is_clean(self))
        return self->may_have_key ? LEASE_DELETE : LEASE_LEAVE;
    return step;
}

/* A delete has none: the TTL of its key pauses during an outage, so it is needed after that. Nor
 * has the renewal of a lease that is no lock: only its answer tells the key's version. */
static wire_time timeout_of(const struct lease *self, wire_time now)
{
    if (self->state >= LEASE_ENDING)
        return 0;
    if (self->state == LEASE_HELD)
        return self->config.is_lock ? lease_valid_until(self) - now : 0;
    if (answer_end(self) == WIRE_NEVER)
        return self->config.timeout;
    return wire_time_min(later(answer_end(self) - now, 1), timeout_or_never(self));
}

bool lease_advance(struct lease *self, wire_time now, struct wire_writer *body,
                   struct client_call *call)
{
    check_validity(self, now);
    if (self->state == LEASE_HELD && now >= self->watch_from) {
        self->watched = self->key;
        self->watch_from = WIRE_NEVER;
    }
    const bool may_call =
        !self->config.is_manual || self->is_allowed || self->state >= LEASE_ENDING;
    const enum lease_step step =
        self->flight == LEASE_IDLE && may_call ? step_of(self, now) : LEASE_IDLE;
    self->awaits_program = !may_call && now >= lease_call_due(self);
    if (self->state == LEASE_ENDING && (lease_is_clean(self) || now >= self->ends_by))
        self->state = self->ends_as;
    if (step == LEASE_IDLE)
        return false;
    *call = step == LEASE_SCAN ? scan_call(self) : check_call(self, step, body);
    call->timeout = timeout_of(self, now);
    call->outwaits_others = true; /* a standby goes on after a restore */
    self->flight = step;
    self->sent = now;
    self->seen = 0;
    self->values_sent = self->values;
    return true;
}

wire_time lease_call_due(const struct lease *self)
{
    if (self->flight != LEASE_IDLE || self->state == LEASE_LOST || lease_is_clean(self))
        return WIRE_NEVER;
    if (self->state == LEASE_HELD)
        return renewal_due(self);
    if (self->state != LEASE_WAITING || self->next != LEASE_IDLE)
        return self->not_before;
    return wire_time_min(self->not_before, wire_time_min(wait_end(self), entry_due(self)));
}

bool lease_allow(struct lease *self, wire_time now)
{
    if (!self->config.is_manual || now < lease_call_due(self))
        return false;
    self->is_allowed = true;
    return true;
}

wire_time lease_deadline(const struct lease *self)
{
    const wire_time due = self->awaits_program ? WIRE_NEVER : lease_call_due(self);
    if (self->state == LEASE_HELD)
        return wire_time_min(wire_time_min(due, self->watch_from), lease_valid_until(self));
    if (self->state == LEASE_ENDING)
        return wire_time_min(due, self->ends_by);
    return due;
}

/* --- answers to a waiter ---------------------------------------------------------------------- */

static void on_scan(struct lease *self, struct span pairs)
{
    struct wire_reader in = wire_reader_of(pairs);
    struct span key = span_text(""), value;
    const bool is_found = wire_kv_page_next(&in, &key, &value);
    if (is_found && queue_ticket(queue_span(&self->key), key) == 0) {
        queue_key_set(&self->skipped, key);
        return;
    }
    queue_key_set(&self->ahead, is_found ? key : span_text(""));
    self->next = LEASE_LOOK;
}

static void name_blocker(struct lease *self, const struct wire_item *lock)
{
    struct span name = lease_holder(lock->value);
    if (!lock->found)
        name = span_text("an earlier waiter");
    else if (lock->life == WIRE_LIFE_EVER)
        name = span_text("a key without a TTL, which stays until it is deleted");
    else if (name.size == 0)
        name = span_text("a key with an empty value");
    const size_t size = name.size < LEASE_HOLDER_BYTES_MAX ? name.size : LEASE_HOLDER_BYTES_MAX;
    memcpy(self->blocker, name.data, size);
    wire_text_hide_controls(self->blocker, size);
    self->blocker[size] = '\0';
}

/* Joins the queue, or sleeps until `key` is absent. A key counts as absent up to a second before
 * its watchers hear that it expired, so the sleep ends with its TTL. */
static void wait_behind(struct lease *self, wire_time now, const struct queue_key *key,
                        uint64_t life_ms)
{
    const struct span name = queue_span(&self->key);
    if (now >= wait_end(self)) {
        fail_late(self, now);
    } else if (self->entry.size == 0) {
        const uint64_t ticket = queue_ticket(name, queue_span(&self->ahead)) + 1;
        queue_entry(name, ticket, self->config.arrival, &self->random, &self->entry);
        self->next = LEASE_JOIN;
    } else {
        const wire_time life =
            life_ms == WIRE_LIFE_EVER ? self->config.ttl : (wire_time)life_ms * WIRE_MS;
        self->next = LEASE_IDLE;
        self->watched = *key;
        self->not_before = now + later(life, RETRY_TIME);
    }
}

static void on_look(struct lease *self, wire_time now, const struct wire_item *lock,
                    const struct wire_item *ahead)
{
    if (self->ahead.size > 0 && (!ahead->found || ahead->life == WIRE_LIFE_EVER)) {
        self->skipped = self->ahead; /* without a TTL it is a copy, as a dump makes them */
        self->next = LEASE_SCAN;
    } else if (self->ahead.size > 0) {
        name_blocker(self, lock);
        wait_behind(self, now, &self->ahead, ahead->life);
    } else if (lock->found) {
        name_blocker(self, lock);
        wait_behind(self, now, &self->key, lock->life);
    } else {
        self->next = LEASE_TAKE;
    }
}

static void on_join(struct lease *self)
{
    self->entry_renewed = self->sent;
    if (self->next == LEASE_JOIN)
        begin_anew(self);
}

/* --- answers about the key -------------------------------------------------------------------- */

static void on_written(struct lease *self, wire_time now, const struct wire_item *item)
{
    self->renewed = self->sent;
    self->version = item->version;
    self->values_written = self->values_sent;
    self->is_in_doubt = self->is_allowed = false;
    if (self->state != LEASE_WAITING)
        return;
    /* An answer that waited for an election has used up much of the TTL. */
    self->next = LEASE_RENEW;
    self->watch_from = is_turn(self) ? WIRE_NEVER : now + WATCH_AFTER;
    if (now <= self->renewed + self->config.ttl / 2)
        self->state = LEASE_HELD;
}

static void on_take(struct lease *self, wire_time now, bool is_done, const struct wire_item *item)
{
    if (is_done) {
        self->token = item->version;
        self->may_have_key = true;
        self->entry.size = 0;
        on_written(self, now, item);
    } else if (self->state == LEASE_WAITING && self->config.is_claim) {
        fail_late(self, now);
    } else if (self->state == LEASE_WAITING) {
        name_blocker(self, item);
        wait_behind(self, now, &self->key, item->life);
    }
}

/* The guard of a renewal or a delete did not hold. After a TTL, an equal value may well be that of
 * a successor. */
static void on_changed(struct lease *self, wire_time now, const struct wire_item *item)
{
    if (self->is_in_doubt && now < self->doubted + self->config.ttl && item->found &&
        span_equal(item->value, wire_writer_span(&self->value))) {
        self->version = item->version; /* the write in doubt was applied */
        self->is_in_doubt = false;
        return;
    }
    self->may_have_key = self->is_left = false;
    self->was_held = self->was_held && self->is_in_doubt && !self->config.is_lock;
    if (self->state == LEASE_HELD)
        become_lost(self);
    else if (self->state == LEASE_WAITING)
        begin_anew(self);
}

static void on_failure(struct lease *self, wire_time now, enum lease_step step,
                       const struct client_done *done)
{
    const bool is_unknown = done->outcome == CLIENT_UNKNOWN;
    const bool is_delete = step == LEASE_DELETE || step == LEASE_LEAVE;
    /* A rival's claim may have the same value, so a claim in doubt is left to expire. */
    if (is_unknown && ((step == LEASE_TAKE && !self->config.is_claim) || step == LEASE_RENEW)) {
        self->may_have_key = self->is_in_doubt = true;
        self->doubted = self->sent;
    }
    if (step == LEASE_DELETE && !is_unknown)
        self->may_have_key = false; /* the service refuses the delete: the key has to expire */
    if (step == LEASE_LEAVE && !is_unknown)
        self->entry.size = 0;
    self->seen = UINT64_MAX; /* a holder may have asked because of its watch */
    if (self->state == LEASE_HELD || is_delete)
        self->not_before = now + RETRY_TIME;
    if (is_delete && self->state == LEASE_ENDING)
        self->state = self->ends_as; /* the next try may find the key deleted by this one */
    if (self->state != LEASE_WAITING)
        return;
    /* As by a restore. A waiter may repeat any step, but a claim would find its own key. */
    if (done->reason == CLIENT_REASON_MOVED && !self->config.is_claim) {
        begin_anew(self);
        self->next = is_turn(self) ? LEASE_FIND : self->next;
        return;
    }
    self->outcome = done->outcome;
    self->reason = done->reason;
    buf_unref(&self->denial);
    self->denial = buf_ref(done->result);
    if (self->blocker[0] != '\0' && now >= wait_end(self) && !(is_turn(self) && self->may_have_key))
        fail_late(self, now);
    else
        become_ending(self, LEASE_FAILED, now + LEAVE_TIME);
}

/* --- answers in a turn ------------------------------------------------------------------------ */

static bool is_own_lock(const struct lease *self, const struct wire_item *lock)
{
    const struct span own = wire_writer_span(&self->value), found = lock->value;
    return lock->found && found.size > RANDOM_DIGITS &&
           memcmp(found.data + found.size - RANDOM_DIGITS, own.data + own.size - RANDOM_DIGITS,
                  RANDOM_DIGITS) == 0;
}

static void on_find(struct lease *self, wire_time now, const struct wire_item *key,
                    const struct wire_item *record)
{
    const bool waits = record->found && queue_ticket(queue_span(&self->key), record->value) != 0;
    queue_key_set(&self->entry, waits ? record->value : span_text(""));
    self->has_record = record->found;
    self->version = key->version;
    self->may_have_key = self->config.is_lock
                             ? is_own_lock(self, key)
                             : key->found && record->found && key->version == record->version;
    begin_anew(self);
    if (self->config.turn == LEASE_TURN_END) {
        self->next = LEASE_FINISH;
    } else if (self->may_have_key) {
        self->values_written = self->values;
        self->next = LEASE_RENEW;
    } else if (waits) {
        self->next = LEASE_JOIN;
    } else if (record->found) {
        become_lost(self);
    } else if (self->config.is_claim && key->found) {
        fail_late(self, now);
    }
}

/* Returns false if the answer also means what it means to any lease. */
static bool on_turn(struct lease *self, wire_time now, enum lease_step step, bool is_done,
                    const struct wire_item items[2])
{
    if (self->state != LEASE_WAITING)
        return true;
    if (!is_done || (step == LEASE_LOOK && is_own_lock(self, &items[0]))) {
        self->next = LEASE_FIND; /* a rival was quicker, or another lease of this turn */
    } else if (step == LEASE_FIND) {
        on_find(self, now, &items[0], &items[1]);
    } else if (step == LEASE_FINISH) {
        self->was_held = self->may_have_key;
        become_ending(self, LEASE_RELEASED, now);
    } else {
        self->has_record |= step == LEASE_JOIN || step == LEASE_TAKE;
        self->token = step == LEASE_RENEW ? items[0].version : self->token;
        return false;
    }
    return true;
}

/* --- all answers ------------------------------------------------------------------------------ */

static void on_check(struct lease *self, wire_time now, enum lease_step step, struct span answer)
{
    enum wire_check_outcome outcome;
    struct wire_item first = {0}, second = {0};
    size_t which;
    struct wire_reader items = wire_checked_open(answer, &outcome, &which);
    if (wire_checked_next(&items, &first))
        wire_checked_next(&items, &second);
    const bool is_done = outcome == WIRE_CHECK_HELD;
    if (is_turn(self) && on_turn(self, now, step, is_done, (struct wire_item[]){first, second}))
        return;
    if (step == LEASE_LOOK && self->state == LEASE_WAITING)
        on_look(self, now, &first, &second);
    else if (step == LEASE_JOIN && self->state == LEASE_WAITING)
        on_join(self);
    else if (step == LEASE_TAKE)
        on_take(self, now, is_done, &first);
    else if ((step == LEASE_RENEW || step == LEASE_DELETE) && !is_done)
        on_changed(self, now, &first);
    else if (step == LEASE_RENEW)
        on_written(self, now, &first);
    else if (step == LEASE_DELETE)
        self->may_have_key = self->is_left = false;
    else if (step == LEASE_LEAVE)
        self->entry.size = 0;
}

void lease_answer(struct lease *self, wire_time now, const struct client_done *done)
{
    const enum lease_step step = self->flight;
    assert(step != LEASE_IDLE);
    self->flight = LEASE_IDLE;
    if (done->outcome == CLIENT_OK && step != LEASE_RENEW)
        self->is_allowed = false;
    check_validity(self, now);
    if (done->outcome != CLIENT_OK)
        on_failure(self, now, step, done);
    else if (step == LEASE_SCAN)
        on_scan(self, buf_span(done->result));
    else
        on_check(self, now, step, done->value);
}
