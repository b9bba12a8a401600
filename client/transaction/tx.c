/* A transaction's lifetime, its guards, and its calls. See tx.h. */
#include "client/transaction/tx_inside.h"

#include <stdlib.h>

/* --- lifetime --------------------------------------------------------------------------------- */

struct tx *tx_new(const struct tx_config *config)
{
    struct tx *self = memset(wire_alloc(sizeof *self), 0, offsetof(struct tx, check));
    self->deadline = config->deadline;
    self->random.state = config->seed;
    self->wants_snapshot = config->is_eager;
    self->retry.notice_at = self->retry.held_since = WIRE_NEVER;
    self->retry.ticket = wire_random_next(&self->random);
    return self;
}

void tx_run_clear(struct tx_run *run)
{
    tx_table_free(&run->conditions);
    tx_table_free(&run->reads);
    tx_table_free(&run->ranges);
    tx_table_free(&run->writes);
    tx_table_free(&run->asked);
    tx_table_free(&run->fetched);
    tx_table_free(&run->contended);
    buf_unref(&run->views);
    *run = (struct tx_run){0};
}

void tx_free(struct tx *self)
{
    if (self == NULL)
        return;
    tx_run_clear(&self->run);
    tx_table_free(&self->expected);
    tx_table_free(&self->reading.given);
    tx_table_free(&self->reading.sent);
    tx_table_free(&self->retry.turns);
    tx_table_free(&self->retry.joined);
    wire_writer_free(&self->reading.pairs);
    wire_writer_free(&self->retry.cause);
    wire_writer_free(&self->problem);
    wire_writer_free(&self->key);
    wire_writer_free(&self->body);
    wire_writer_free(&self->inner);
    wire_writer_free(&self->made);
    free(self);
}

/* --- problems --------------------------------------------------------------------------------- */

enum tx_status tx_fail(struct tx *self, enum tx_status status, const char *problem)
{
    wire_writer_clear(&self->problem);
    wire_write_raw(&self->problem, span_of(problem, strlen(problem) + 1));
    return status;
}

enum tx_status tx_bad_answer(struct tx *self)
{
    if (self->step.call.op == WIRE_KV_CHECK && self->run.is_committing)
        return tx_fail(self, TX_UNKNOWN,
                       "the answer is malformed: may or may not have been applied");
    return tx_fail(self, TX_FAILED, "the answer is malformed: nothing was changed");
}

struct tx_report tx_report(const struct tx *self)
{
    return (struct tx_report){.problem = self->problem.size == 0 ? "" : (char *)self->problem.data,
                              .which = self->which,
                              .cause = wire_writer_span(&self->retry.cause),
                              .has_conflict = self->run.has_conflict,
                              .key = wire_writer_span(&self->key),
                              .pairs = wire_writer_span(&self->reading.pairs)};
}

/* --- guards ----------------------------------------------------------------------------------- */

enum tx_status tx_need_guards(struct tx *self, size_t more)
{
    const struct tx_run *run = &self->run;
    if (more <= WIRE_CHECK_KEYS_MAX - run->conditions.count - run->reads.count - run->ranges.count)
        return TX_OK;
    return tx_fail(self, TX_INVALID,
                   "a transaction reads at most 1024 keys; each lock and each range counts as one");
}

enum tx_status tx_require(struct tx *self, const struct wire_guard *guards, size_t count)
{
    struct tx_table *conditions = &self->run.conditions;
    if (self->run.has_conflict)
        return TX_CONFLICT;
    if (count > conditions->count && tx_need_guards(self, count - conditions->count) != TX_OK)
        return TX_INVALID;
    tx_table_cut(conditions, 0);
    for (size_t i = 0; i < count; i++) {
        struct tx_entry *entry = tx_table_append(conditions, guards[i].key, false);
        entry->kind = (int)guards[i].kind;
        entry->version = guards[i].version;
        tx_entry_set(entry, guards[i].value);
    }
    return TX_OK;
}

void tx_guard_conditions(struct tx *self)
{
    struct wire_check *check = &self->check;
    check->guard_count = check->effect_count = 0;
    TX_EACH (one, &self->run.conditions)
        check->guards[check->guard_count++] =
            (struct wire_guard){(enum wire_guard_kind)one->kind, buf_span(one->name), one->version,
                                buf_span(one->value)};
}

void tx_guard_all(struct tx *self)
{
    struct wire_check *check = &self->check;
    tx_guard_conditions(self);
    TX_EACH (read, &self->run.reads)
        check->guards[check->guard_count++] = (struct wire_guard){
            .kind = read->value == NULL ? WIRE_GUARD_ABSENT : WIRE_GUARD_VERSION,
            .key = buf_span(read->name),
            .version = read->version};
    TX_EACH (range, &self->run.ranges)
        check->guards[check->guard_count++] =
            (struct wire_guard){.kind = WIRE_GUARD_RANGE,
                                .key = wire_range_of(buf_span(range->value)).bounds.from,
                                .value = buf_span(range->value)};
}

enum tx_status tx_blame(struct tx *self, size_t which)
{
    const struct tx_run *run = &self->run;
    const bool at_write = self->step.call.op == WIRE_KV_CHECK;
    self->which = which;
    if (which < self->sent_conditions)
        return tx_fail(self, TX_NOT_HELD, "a condition does not hold: nothing was changed");
    which -= self->sent_conditions;
    if (which < run->reads.count)
        return tx_lose(self, &run->reads.entries[which], at_write);
    which -= run->reads.count;
    if (which < run->ranges.count)
        return tx_lose(self, &run->ranges.entries[which], at_write);
    return tx_bad_answer(self);
}

/* --- calls ------------------------------------------------------------------------------------ */

enum tx_status tx_send(struct tx *self, enum wire_kv_op op, enum wire_read_mode mode,
                       enum tx_status (*hear)(struct tx *self, struct span answer))
{
    const char *fault = wire_check_fault(&self->check);
    if (fault != NULL)
        return tx_fail(self, TX_INVALID, fault);
    wire_writer_clear(&self->body);
    wire_writer_clear(&self->inner);
    wire_check_encode(&self->check, op == WIRE_KV_READ ? &self->inner : &self->body);
    if (op == WIRE_KV_READ) {
        const bool is_at = mode == WIRE_READ_AT;
        const struct wire_read read = {.mode = mode,
                                       .views = buf_span(is_at ? self->run.views : NULL),
                                       .check = wire_writer_span(&self->inner),
                                       .is_local = mode == WIRE_READ_OPEN && !self->needs_all,
                                       .renews = is_at && self->reading.renews};
        wire_read_encode(&read, &self->body);
    }
    self->step = (struct tx_step){.has_call = true,
                                  .call = {.op = op, .value = wire_writer_span(&self->body)},
                                  .check = &self->check};
    wire_check_key(&self->check, 0, &self->step.call.key);
    self->sent_conditions = self->run.conditions.count;
    self->hear = hear;
    return TX_PENDING;
}

void tx_make_advice(struct tx *self, wire_time timeout)
{
    self->step.call.timeout = timeout;
    self->step.call.is_advice = self->step.call.unordered = true;
}

struct tx_checked tx_open_checked(struct span answer)
{
    struct tx_checked checked;
    checked.items = wire_checked_open(answer, &checked.outcome, &checked.which);
    return checked;
}

const struct tx_step *tx_step(const struct tx *self)
{
    return &self->step;
}

bool tx_can_spare(const struct client_done *done)
{
    return (done->is_advice && done->outcome != CLIENT_OK) ||
           (done->op == WIRE_KV_READ && done->reason == CLIENT_REASON_OLDER);
}

void tx_note_time(struct tx *self, wire_time now)
{
    self->now = now;
}

enum tx_status tx_resume(struct tx *self, wire_time now, struct span answer)
{
    enum tx_status (*hear)(struct tx *, struct span) = self->hear;
    self->hear = NULL;
    self->now = now;
    return hear == NULL ? tx_fail(self, TX_INVALID, "no step is pending") : hear(self, answer);
}
