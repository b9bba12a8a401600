/* A transaction's writes, and its commit. See tx.h.
 *
 * All writes of a key become one effect, which leaves the value and the TTL that the same plain calls
 * would leave. */
#include "client/transaction/tx_inside.h"

#include <stdckdint.h>

#include "wire/cli/words.h"

/* --- writes ----------------------------------------------------------------------------------- */

static enum tx_status no_number(struct tx *self, struct span key)
{
    wire_writer_clear(&self->key);
    wire_write_raw(&self->key, key);
    wire_writer_clear(&self->problem);
    wire_write_key(&self->problem, "the value of ", key);
    wire_write_text(&self->problem,
                    " or its sum is no whole number of 64 bits: nothing was changed");
    wire_write_raw(&self->problem, span_of("", 1));
    return TX_NO_NUMBER;
}

struct wire_effect tx_effect_of(const struct tx_entry *write)
{
    return (struct wire_effect){(enum wire_effect_kind)write->kind, buf_span(write->name),
                                buf_span(write->value), write->amount, .life = write->life};
}

enum tx_status tx_apply(struct tx *self, struct wire_effect write, struct wire_content *content)
{
    const enum wire_check_outcome outcome = wire_effect_apply(&write, content, &self->made);
    return outcome == WIRE_CHECK_HELD ? TX_OK : no_number(self, write.key);
}

static bool is_if_new(uint64_t life)
{
    return life != WIRE_LIFE_KEEP && (life & TX_IF_NEW) != 0;
}

/* Returns the TTL without TX_IF_NEW. */
static uint64_t settle_life(uint64_t life, bool is_absent)
{
    return !is_if_new(life) ? life : is_absent ? life - TX_IF_NEW : WIRE_LIFE_KEEP;
}

/* Changes *next into the one effect that does what `last` and then *next do. */
static enum tx_status combine(struct tx *self, const struct tx_entry *last,
                              struct wire_effect *next)
{
    struct wire_content content = {last->kind != WIRE_EFFECT_DELETE, buf_span(last->value)};
    next->life = settle_life(next->life, !content.exists);
    if (next->life == WIRE_LIFE_KEEP)
        next->life = last->life;
    if (!wire_effect_types[next->kind].reads)
        return TX_OK;
    if (wire_effect_types[last->kind].reads) { /* only the server knows the value between them */
        assert(last->kind == WIRE_EFFECT_ADD && next->kind == WIRE_EFFECT_ADD);
        return ckd_add(&next->amount, last->amount, next->amount)
                   ? tx_fail(self, TX_OUT_OF_RANGE,
                             "given amounts whose sum is too large, expected a signed number of 64 "
                             "bits")
                   : TX_OK;
    }
    const enum tx_status status = tx_apply(self, *next, &content);
    *next = (struct wire_effect){WIRE_EFFECT_PUT, next->key, content.value, .life = next->life};
    return status;
}

enum tx_status tx_write(struct tx *self, const struct wire_effect *effect)
{
    struct tx_table *writes = &self->run.writes;
    struct wire_effect next = *effect, plain = *effect;
    assert(effect->kind != WIRE_EFFECT_DELETE || effect->life == WIRE_LIFE_EVER);
    plain.life = settle_life(plain.life, true);
    if (wire_effect_fault(&plain) != NULL)
        return tx_fail(self, TX_INVALID, wire_effect_fault(&plain));
    if (self->run.has_conflict)
        return TX_CONFLICT;
    struct tx_entry *write = tx_table_find(writes, next.key, false);
    if (write == NULL && writes->count == WIRE_CHECK_KEYS_MAX)
        return tx_fail(self, TX_INVALID, "a transaction writes at most 1024 keys");
    const enum tx_status status = write == NULL ? TX_OK : combine(self, write, &next);
    if (status != TX_OK)
        return status;
    write = write == NULL ? tx_table_append(writes, next.key, false) : write;
    write->kind = (int)next.kind;
    write->amount = next.amount;
    write->life = next.life;
    tx_entry_set(write, next.value);
    return TX_OK;
}

/* --- several transactions in one commit ------------------------------------------------------- */

/* Of two writes to one key only sums are merged: another write could hide an error of the first. */
static bool can_follow(const struct tx_run *run, const struct tx_run *next)
{
    int64_t sum;
    TX_EACH (read, &next->reads)
        if (tx_table_find(&run->writes, buf_span(read->name), false) != NULL)
            return false;
    TX_EACH (write, &next->writes) {
        const struct tx_entry *last = tx_table_find(&run->writes, buf_span(write->name), false);
        if (last != NULL && (last->kind != WIRE_EFFECT_ADD || write->kind != WIRE_EFFECT_ADD ||
                             ckd_add(&sum, last->amount, write->amount)))
            return false;
    }
    return run->writes.count + next->writes.count <= WIRE_CHECK_KEYS_MAX;
}

enum tx_status tx_merge(struct tx *self, const struct tx *other)
{
    const struct tx_run *next = &other->run;
    if (self == other || self->run.has_conflict || self->run.is_committing || next->has_conflict ||
        next->is_committing || next->ranges.count > 0 || next->contended.count > 0 ||
        !can_follow(&self->run, next) || tx_need_guards(self, next->reads.count) != TX_OK)
        return tx_fail(self, TX_INVALID, "the two transactions need a commit each");
    TX_EACH (read, &next->reads) {
        struct tx_entry *copy = tx_table_append(&self->run.reads, buf_span(read->name), false);
        copy->version = read->version;
        if (read->value != NULL)
            tx_entry_set(copy, buf_span(read->value));
    }
    TX_EACH (write, &next->writes) {
        const struct wire_effect effect = tx_effect_of(write);
        const enum tx_status status = tx_write(self, &effect);
        assert(status == TX_OK);
    }
    return TX_OK;
}

/* --- a commit with writes --------------------------------------------------------------------- */

static enum tx_status send_writes(struct tx *self);

/* The servers know no TX_IF_NEW, so the commit guesses whether such a key exists. The function has not
 * seen the guess: after a wrong one only the commit is sent again. */
static enum tx_status guess_again(struct tx *self, struct wire_reader items, size_t first_guess)
{
    struct wire_item item;
    for (size_t i = 0; i < self->check.guard_count && wire_checked_next(&items, &item); i++)
        if (i >= first_guess)
            tx_table_add(&self->run.writes, self->check.guards[i].key, false)->is_absent =
                !item.found;
    return send_writes(self);
}

static enum tx_status hear_commit(struct tx *self, struct span answer)
{
    const struct tx_checked checked = tx_open_checked(answer);
    const size_t first_guess =
        self->sent_conditions + self->run.reads.count + self->run.ranges.count;
    if (checked.items.bad)
        return tx_bad_answer(self);
    if (checked.outcome == WIRE_CHECK_HELD)
        return TX_OK;
    if (checked.outcome == WIRE_CHECK_NOT_HELD && checked.which < self->sent_conditions)
        self->run.is_committing = false; /* the caller may try again with other conditions */
    if (checked.outcome == WIRE_CHECK_NOT_HELD)
        return checked.which < first_guess ? tx_blame(self, checked.which)
                                           : guess_again(self, checked.items, first_guess);
    if (checked.outcome != WIRE_CHECK_TOO_LARGE && checked.which < self->check.effect_count)
        return no_number(self, self->check.effects[checked.which].key);
    return tx_fail(self, TX_FAILED, "the writes ended with TOO_LARGE: nothing was changed");
}

static void add_effects(struct tx *self, bool reads)
{
    TX_EACH (write, &self->run.writes) {
        struct wire_effect effect = tx_effect_of(write);
        effect.life = settle_life(write->life, write->is_absent);
        if (wire_effect_types[write->kind].reads == reads)
            self->check.effects[self->check.effect_count++] = effect;
    }
}

static enum tx_status send_writes(struct tx *self)
{
    size_t guesses = 0;
    tx_guard_all(self);
    TX_EACH (write, &self->run.writes) {
        if (!is_if_new(write->life))
            continue;
        const struct tx_entry *read = tx_table_find(&self->run.reads, buf_span(write->name), false);
        if (read != NULL)
            write->is_absent = read->value == NULL;
        else if (tx_need_guards(self, ++guesses) != TX_OK)
            return TX_INVALID;
        else
            self->check.guards[self->check.guard_count++] = (struct wire_guard){
                .kind = write->is_absent ? WIRE_GUARD_ABSENT : WIRE_GUARD_PRESENT,
                .key = buf_span(write->name)};
    }
    add_effects(self, true);
    add_effects(self, false);
    return tx_send(self, WIRE_KV_CHECK, WIRE_READ_NOW, hear_commit);
}

/* --- a commit without writes ------------------------------------------------------------------ */

/* The conditions must hold at the moment of the reads, and also now. If the snapshot does not show
 * the first, the reads must still be true now. */
static enum tx_status hear_conditions(struct tx *self, struct span answer)
{
    struct wire_read_answer said = {0};
    wire_read_answer_decode(answer, &said);
    self->needs_all |= said.state != WIRE_READ_DONE; /* a condition may lie outside the snapshot */
    const struct tx_checked checked = tx_open_checked(said.checked);
    const bool held = !checked.items.bad && checked.outcome == WIRE_CHECK_HELD;
    (held ? tx_guard_conditions : tx_guard_all)(self);
    return tx_send(self, WIRE_KV_LOOK, WIRE_READ_NOW, hear_commit);
}

enum tx_status tx_commit(struct tx *self, wire_time now)
{
    if (self->run.is_committing)
        return tx_fail(self, TX_INVALID, "given a second commit, expected one for each run");
    self->run.is_committing = true;
    self->now = now;
    self->hear = NULL;
    if (self->run.has_conflict || tx_yields(self))
        return TX_CONFLICT;
    if (self->run.writes.count > 0)
        return send_writes(self);
    if (self->run.conditions.count == 0)
        return TX_OK;
    if (self->run.views == NULL)
        return hear_conditions(self, span_of(NULL, 0));
    tx_guard_conditions(self);
    return tx_send(self, WIRE_KV_READ, WIRE_READ_AT, hear_conditions);
}
