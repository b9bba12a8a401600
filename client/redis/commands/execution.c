#include "client/redis/commands/execution_inside.h"
#include "client/redis/commands/session.h"

#include <assert.h>

#define NO_MEMORY                                                                                  \
    "LIMIT nothing was changed: all clients together have at most 256 MiB of commands, values "    \
    "and answers; try again"

/* --- memory ----------------------------------------------------------------------------------- */

void execution_check_memory(struct execution *self, const struct execution_place *place)
{
    bool reads = self->round == EXECUTION_DIRECT
                     ? self->part_count > 1 && !execution_has_flag(self, COMMAND_WRITES)
                     : self->round == EXECUTION_READ && self->script_state == EXECUTION_AT_HOME;
    if (self->fault != NULL || (!reads && self->round != EXECUTION_LIST))
        return;
    if (self->kept_bytes > EXECUTION_VALUES_MAX)
        self->fault = "LIMIT the values of these keys have more than 64 MiB together";
    else if (place->taken > EXECUTION_ALL_BYTES_MAX &&
             execution_read_bytes(self) > EXECUTION_FLOOR_BYTES)
        self->fault = NO_MEMORY;
}

/* A batch gets little: if that is not enough, its members run by themselves. */
static void set_budget(struct execution *self, const struct execution_place *place)
{
    size_t spare =
        place->taken < EXECUTION_ALL_BYTES_MAX ? EXECUTION_ALL_BYTES_MAX - place->taken : 0;
    if (self->is_batch || spare < EXECUTION_FLOOR_BYTES)
        spare = EXECUTION_FLOOR_BYTES;
    self->is_short = spare < EXECUTION_VALUES_MAX;
    self->budget = (struct resp_budget){.left = self->is_short ? spare : EXECUTION_VALUES_MAX};
}

const char *execution_budget_fault(const struct execution *self)
{
    return self->is_short ? NO_MEMORY
                          : "LIMIT nothing was changed: an answer and the values that its commands "
                            "make have at most 64 MiB together";
}

/* --- rounds ----------------------------------------------------------------------------------- */

static bool is_watch(const struct execution *self)
{
    return !self->is_exec && execution_has_flag(self, COMMAND_NO_MULTI);
}

bool execution_is_once(const struct execution *self)
{
    return self->is_exec || self->is_batch ||
           (execution_has_flag(self, COMMAND_ONCE) && !is_watch(self));
}

static bool needs_values(const struct execution *self)
{
    for (size_t i = 0; i < self->said_count; i++) {
        size_t from = self->said[i]->command->value_from;
        if (from > 0 && self->said[i]->count >= from)
            return true;
    }
    return false;
}

/* An atomic EXISTS over partitions has to fetch the values (begin_read), so it takes fewer keys. */
static bool is_atomic(const struct execution *self)
{
    bool only_counts = !needs_values(self) && !execution_has_flag(self, COMMAND_WRITES);
    size_t most = only_counts ? WIRE_SMALL_CHECK_KEYS_MAX : WIRE_CHECK_KEYS_MAX;
    return execution_is_once(self) ||
           (self->pair_count <= most && !self->is_split && !is_watch(self));
}

static void begin_round(struct execution *self, enum execution_round round)
{
    self->round = round;
    self->lost = NULL;
    self->is_broken = false;
    self->has_applied = false;
    self->outcome = CLIENT_OK;
    self->reason = CLIENT_REASON_NONE;
    for (uint32_t i = 0; i < self->pair_count; i++)
        self->pairs[i].ask = (struct ask){0};
}

/* A guard ABSENT answers all but the value. Over several partitions it will not do for a read at one
 * moment: a partition whose guard fails locks nothing. An execution that may write reads partition
 * by partition, because its WRITE checks the versions. */
static void begin_read(struct execution *self, const struct execution_place *place)
{
    bool whole = is_atomic(self) && !self->is_apart && !execution_has_flag(self, COMMAND_WRITES);
    bool gets = needs_values(self) || (whole && execution_spans(self, place));
    begin_round(self, EXECUTION_READ);
    self->script_state = EXECUTION_AT_HOME;
    self->has_latecomers = false;
    execution_drop_kept(self);
    for (uint32_t i = 0; i < self->pair_count; i++) {
        struct pair *pair = &self->pairs[i];
        *pair = (struct pair){.key = pair->key, .hash = pair->hash, .watch = pair->watch};
        pair->ask = (struct ask){.gets = gets, .has_guard = !gets, .guard = WIRE_GUARD_ABSENT};
    }
    execution_split(self, place, whole);
}

/* Returns false if no key needs that round. */
static bool begin_history(struct execution *self, const struct execution_place *place)
{
    begin_round(self, EXECUTION_HISTORY);
    for (uint32_t i = 0; i < self->pair_count; i++) {
        struct pair *pair = &self->pairs[i];
        pair->ask.follows = self->is_exec ? pair->place.size > 0 : !pair->found;
    }
    execution_split(self, place, false);
    return self->part_count > 0;
}

/* A pair from before its partition used versions has version 0. That is a version like any other:
 * the partition uses versions since it answered READ, so each write gives the pair another one. */
static struct ask ask_to_write(const struct pair *pair)
{
    struct ask ask = {.has_guard = true,
                      .guard = pair->was_found ? WIRE_GUARD_VERSION : WIRE_GUARD_ABSENT};
    ask.has_effect = pair->found ? pair->has_new_value || pair->has_new_life : pair->was_found;
    ask.effect = !pair->found          ? WIRE_EFFECT_DELETE
                 : pair->has_new_value ? WIRE_EFFECT_PUT
                                       : WIRE_EFFECT_LIVE;
    if (ask.has_effect && pair->has_new_value && pair->found)
        ask.value = pair->value;
    ask.life = pair->has_new_life ? pair->life : WIRE_LIFE_KEEP;
    return ask;
}

static void begin_write(struct execution *self, const struct execution_place *place)
{
    begin_round(self, EXECUTION_WRITE);
    for (uint32_t i = 0; i < self->pair_count; i++)
        self->pairs[i].ask = ask_to_write(&self->pairs[i]);
    execution_split(self, place, true);
}

void execution_give_way(struct execution *self)
{
    assert(self->round == EXECUTION_WRITE && self->begun == self->ended && !self->has_applied);
    execution_drop_parts(self);
    execution_drop_kept(self);
    wire_writer_free(&self->answer);
    self->lost = NULL;
    self->is_broken = true;
}

static void run_one(struct execution *self, size_t index, const struct resp_answer *answer)
{
    const struct statement *said = self->said[index];
    const struct run run = {
        .execution = self, .session = self->session, .said = said, .answer = answer};
    if (self->walks != NULL && self->walks[index] != NULL)
        walk_write(self->walks[index], self, answer);
    else if (said->command->run != NULL)
        said->command->run(&run);
    else
        said->command->talk(&run);
}

/* Writes the answer to `out`, those of a batch to its members. Returns false if the budget is too small. */
static bool run_all(struct execution *self, struct wire_writer *out)
{
    struct resp_answer answer = {.out = out, .is_3 = self->is_3, .budget = &self->budget};
    for (uint32_t i = 0; i < self->pair_count; i++) {
        struct pair *pair = &self->pairs[i];
        pair->was_found = pair->found;
        pair->has_new_value = pair->has_new_life = false;
    }
    if (self->is_exec) {
        resp_write_array(&answer, self->said_count);
        session_try(self->session);
    }
    for (size_t i = 0; i < self->said_count && !self->budget.is_spent; i++) {
        if (self->is_batch) {
            answer.out = &self->members[i]->answer;
            wire_writer_clear(answer.out);
        }
        run_one(self, i, &answer);
        if (self->is_exec)
            answer.is_3 = self->session->chosen.is_3;
    }
    if (self->is_exec)
        session_end_try(self->session);

    return !self->budget.is_spent;
}

/* --- how it ends ------------------------------------------------------------------------------ */

static bool changes(const struct execution *self)
{
    return (self->round == EXECUTION_WRITE || self->round == EXECUTION_DIRECT ||
            self->round == EXECUTION_BEGIN) &&
           execution_has_flag(self, COMMAND_WRITES);
}

bool execution_begins_to_write(const struct execution *self)
{
    return self->begun == 0 && self->part_count > 0 && changes(self);
}

void execution_give_up(struct execution *self, enum client_reason reason, const char *why)
{
    if (self->outcome != CLIENT_OK ||
        (self->round != EXECUTION_BEGIN && self->begun == self->part_count))
        return;
    self->outcome = CLIENT_FAILED;
    self->reason = reason;
    buf_unref(&self->denial);
    self->denial = why == NULL ? NULL : buf_copy(span_of(why, strlen(why) + 1));
}

void execution_answer_failure(const struct execution *self, const struct resp_answer *answer)
{
    const char *why = client_reason_explain(self->reason, self->denial);
    if (self->fault != NULL)
        resp_write_error(answer, "%s", self->fault);
    else if (self->outcome == CLIENT_UNKNOWN && changes(self))
        resp_write_error(
            answer, "INDOUBT the change may or may not have been made, and may yet be: %s", why);
    else if (self->has_applied)
        resp_write_error(answer, "INDOUBT some of the keys were changed, and others not: %s", why);
    else if (self->reason == CLIENT_REASON_APART)
        resp_write_error(
            answer,
            "CROSSSLOT nothing was changed: the keys belong to different partitions, and such a "
            "command takes keys of one");
    else if (self->reason == CLIENT_REASON_DENIED || self->reason == CLIENT_REASON_PREFIX ||
             self->reason == CLIENT_REASON_KEY)
        resp_write_error(answer, "NOPERM nothing was changed: madkv-redis's --key_file: %s", why);
    else
        resp_write_error(answer, "TRYAGAIN nothing was %s: %s", changes(self) ? "changed" : "read",
                         why);
}

static bool end_with(struct execution *self, struct wire_writer *out)
{
    struct wire_writer empty = *out;
    if (out->size == 0 && self->answer.size > EXECUTION_FLOOR_BYTES) { /* saves a large copy */
        *out = self->answer;
        self->answer = empty;
    } else {
        wire_write_raw(out, wire_writer_span(&self->answer));
    }
    self->has_happened = true;
    return true;
}

/* A batch answers nothing itself: see batch_end. */
static bool end_with_failure(struct execution *self, struct wire_writer *out)
{
    const struct resp_answer answer = {.out = out, .is_3 = self->is_3};
    if (!self->is_batch)
        execution_answer_failure(self, &answer);
    return true;
}

static bool fail(struct execution *self, const char *fault, struct wire_writer *out)
{
    self->fault = fault;
    return end_with_failure(self, out);
}

/* Returns true if a watched key has changed. */
static bool is_stale(const struct execution *self)
{
    for (uint32_t i = 0; i < self->pair_count; i++) {
        const struct pair *pair = &self->pairs[i];
        const struct watch *watch = pair->watch;
        if (watch != NULL &&
            (pair->found != watch->found || (pair->found && pair->version != watch->version)))
            return true;
    }
    return false;
}

static bool end_unwatched(const struct execution *self, struct wire_writer *out)
{
    resp_write_no_array(&(struct resp_answer){.out = out, .is_3 = self->is_3});
    return true;
}

static bool any_changed(const struct execution *self)
{
    for (uint32_t i = 0; i < self->pair_count; i++) {
        const struct pair *pair = &self->pairs[i];
        if (pair->has_new_value || pair->has_new_life || pair->found != pair->was_found)
            return true;
    }
    return false;
}

/* All pairs are known. Without a change WRITE only checks the versions: pairs that were read at
 * several moments may not fit together, and for latecomers they may be too old. */
static bool step_read(struct execution *self, const struct execution_place *place,
                      struct wire_writer *out)
{
    if (self->script_state != EXECUTION_BACK) {
        if (is_stale(self))
            return end_unwatched(self, out);
        set_budget(self, place);
        if (execution_has_flag(self, COMMAND_SCRIPT)) {
            self->script_state = EXECUTION_AWAY;
            return false;
        }
        wire_writer_clear(&self->answer);
        if (!run_all(self, &self->answer))
            return fail(self, execution_budget_fault(self), out);
    }
    if (is_watch(self))
        return !begin_history(self, place) && end_with(self, out);
    if (!any_changed(self) && !self->has_latecomers && (self->part_count <= 1 || !is_atomic(self)))
        return end_with(self, out);
    begin_write(self, place);
    return false;
}

/* The store has made the changes. Only a read of several keys can spend the budget here: the result
 * of one call fits EXECUTION_FLOOR_BYTES, and the answer to a write shows each value once. Such a read
 * does not write to `out`, which would keep the room of an answer that is refused. */
static bool step_direct(struct execution *self, const struct execution_place *place,
                        struct wire_writer *out)
{
    bool is_small = self->said[0]->count <= 2 || execution_has_flag(self, COMMAND_WRITES);
    set_budget(self, place);
    if (run_all(self, is_small ? out : &self->answer))
        return end_with(self, out);
    assert(!execution_has_flag(self, COMMAND_WRITES));
    return fail(self, execution_budget_fault(self), out);
}

/* Returns true if one call for each part does it all; then the pairs know what they ask. In a batch
 * a guard of one command would stop the others, and a pair has room for one command's change. */
static bool asks_directly(struct execution *self)
{
    size_t keys = 0;
    for (size_t i = 0; i < self->said_count; i++) {
        const struct run run = {.execution = self, .said = self->said[i]};
        if (run.said->command->ask == NULL || !run.said->command->ask(&run))
            return false;
        if (self->is_batch && run_pair(&run, 0)->ask.has_guard)
            return false;
        keys += run_pair_count(&run);
    }
    return !self->is_batch ||
           (execution_fits_one_call(self) &&
            (keys == self->pair_count || !execution_has_flag(self, COMMAND_WRITES)));
}

/* What they do depends on the commands before them, which run elsewhere if there is a script. */
static bool has_strangers(const struct execution *self)
{
    bool has_any = self->walks != NULL;
    for (size_t i = 0; i < self->said_count; i++)
        has_any |= strcmp(self->said[i]->command->name, "hello") == 0;
    return has_any;
}

/* Returns true if the DIRECT round has to be one call. */
static bool asks_at_once(const struct execution *self)
{
    return !self->is_stepwise &&
           (execution_is_once(self) || (is_atomic(self) && execution_fits_one_call(self)));
}

static bool begin_attempt(struct execution *self, const struct execution_place *place,
                          struct wire_writer *out)
{
    begin_round(self, EXECUTION_DIRECT);
    if (!self->is_exec && asks_directly(self))
        execution_split(self, place, asks_at_once(self));
    else
        begin_read(self, place);
    return self->part_count == 0 && step_read(self, place, out);
}

static bool begin(struct execution *self, const struct execution_place *place,
                  struct wire_writer *out)
{
    if ((execution_is_once(self) || is_watch(self)) && self->pair_count > WIRE_CHECK_KEYS_MAX)
        return fail(self, EXECUTION_TOO_MANY_KEYS, out);
    if (execution_has_flag(self, COMMAND_SCRIPT) && has_strangers(self))
        return fail(self,
                    "UNSUPPORTED nothing was changed: between MULTI and EXEC scripts cannot be "
                    "with HELLO or "
                    "commands on all keys",
                    out);
    if (self->watch_count > 0 && begin_history(self, place))
        return false;
    return begin_attempt(self, place, out);
}

bool execution_is_due(const struct execution *self)
{
    bool is_over =
        self->begun == self->part_count || self->outcome != CLIENT_OK || self->fault != NULL;
    return self->begun == self->ended && is_over && !self->counts && !execution_is_away(self);
}

/* An EXEC that has commands on all keys lists these first. */
static bool step_list(struct execution *self, const struct execution_place *place,
                      struct wire_writer *out)
{
    if (self->outcome != CLIENT_OK || self->fault != NULL)
        return end_with_failure(self, out);
    if (execution_list_keys(self, place))
        return false;
    if (self->fault != NULL)
        return end_with_failure(self, out);
    return begin(self, place, out);
}

static bool step_history(struct execution *self, const struct execution_place *place,
                         struct wire_writer *out)
{
    if (!self->is_exec)
        return end_with(self, out);
    return self->is_touched ? end_unwatched(self, out) : begin_attempt(self, place, out);
}

/* Returns true if the servers refused the call, and another try may succeed: with
 * a cluster map that came in the meantime, or partition by partition. */
static bool may_try_apart(struct execution *self, const struct execution_place *place)
{
    if (!execution_met_older(self) || self->has_applied || self->is_batch)
        return false;
    if (self->partitions != place->partitions)
        return true;
    if (execution_is_once(self) || self->is_split)
        return false;
    self->is_split = true;
    return true;
}

/* Returns true if the values of many keys were too large for one call, so that the command goes on
 * part by part. A check of so many versions might never hold while other clients write. */
static bool splits_for_size(struct execution *self)
{
    if (!self->is_apart || self->has_applied || self->pair_count <= WIRE_SMALL_CHECK_KEYS_MAX ||
        execution_is_once(self) || !is_atomic(self))
        return false;
    self->is_apart = false;
    self->is_split = true;
    return true;
}

bool execution_step(struct execution *self, const struct execution_place *place,
                    struct wire_writer *out)
{
    const struct resp_answer answer = {.out = out, .is_3 = self->is_3};
    assert(execution_is_due(self));
    if (self->walks != NULL && self->round <= EXECUTION_LIST)
        return step_list(self, place, out);
    if (self->walk != NULL && !self->is_exec)
        return execution_step_walk(self, place, &answer);
    if (self->round == EXECUTION_BEGIN && self->outcome == CLIENT_OK)
        return begin(self, place, out);
    if (self->fault == NULL && may_try_apart(self, place))
        return begin_attempt(self, place, out);
    if (self->fault != NULL || self->outcome != CLIENT_OK)
        return end_with_failure(self, out);
    if (self->round == EXECUTION_HISTORY)
        return step_history(self, place, out);
    if (self->round == EXECUTION_DIRECT && !self->is_broken)
        return step_direct(self, place, out);
    if (self->round == EXECUTION_READ && !self->is_broken)
        return step_read(self, place, out);
    if (self->round == EXECUTION_WRITE && !self->is_broken)
        return end_with(self, out);
    if (self->is_batch)
        return true; /* its members run by themselves */
    if (place->now >= self->deadline) {
        self->reason = CLIENT_REASON_TIMEOUT;
        return end_with_failure(self, out);
    }
    if (splits_for_size(self))
        return begin_attempt(self, place, out);
    begin_read(self, place);
    return false;
}
