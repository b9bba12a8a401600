#include "client/redis/session.h"
#include "client/redis/work_inside.h"

#include <assert.h>

/* --- rounds ----------------------------------------------------------------------------------- */

/* Whether all has to happen at once. */
static bool is_once(const struct work *self)
{
    return self->is_exec || work_has_flag(self, KIND_ONCE);
}

static void begin_round(struct work *self, enum work_round round)
{
    self->round = round;
    self->is_broken = false;
    self->has_applied = false;
    self->outcome = CLIENT_OK;
    self->reason = CLIENT_REASON_NONE;
    for (uint32_t i = 0; i < self->pair_count; i++)
        self->pairs[i].ask = (struct ask){0};
}

static bool needs_values(const struct work *self)
{
    for (size_t i = 0; i < self->said_count; i++) {
        size_t from = self->said[i]->kind->value_from;
        if (from > 0 && self->said[i]->count >= from)
            return true;
    }
    return false;
}

/* A guard that does not hold answers all but the value. */
static void begin_read(struct work *self, const struct work_place *place)
{
    bool gets = needs_values(self);
    begin_round(self, WORK_READ);
    self->errand = WORK_AT_HOME;
    self->has_latecomers = false;
    work_drop_kept(self);
    for (uint32_t i = 0; i < self->pair_count; i++) {
        struct pair *pair = &self->pairs[i];
        *pair = (struct pair){.key = pair->key,
                              .hash = pair->hash,
                              .is_watched = pair->is_watched,
                              .watched = pair->watched};
        pair->ask = (struct ask){.gets = gets, .has_guard = !gets, .guard = WIRE_GUARD_ABSENT};
    }
    work_split(self, place, false);
}

static void begin_mark(struct work *self, const struct work_place *place)
{
    begin_round(self, WORK_MARK);
    for (uint32_t i = 0; i < self->pair_count; i++)
        if (self->pairs[i].was_found && self->pairs[i].version == 0)
            self->pairs[i].ask = (struct ask){
                .has_effect = true, .effect = WIRE_EFFECT_LIVE, .life = WIRE_LIFE_KEEP};
    work_split(self, place, false);
}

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

static void begin_write(struct work *self, const struct work_place *place)
{
    begin_round(self, WORK_WRITE);
    for (uint32_t i = 0; i < self->pair_count; i++)
        self->pairs[i].ask = ask_to_write(&self->pairs[i]);
    work_split(self, place, true);
}

static void run_one(struct work *self, size_t index, const struct resp_answer *answer)
{
    const struct statement *said = self->said[index];
    const struct run run = {.work = self, .session = self->session, .said = said, .answer = answer};
    if (self->walks != NULL && self->walks[index] != NULL)
        walk_write(self->walks[index], self, answer);
    else if (said->kind->run != NULL)
        said->kind->run(&run);
    else
        said->kind->talk(&run);
}

static void run_all(struct work *self, struct wire_writer *out)
{
    struct resp_answer answer = {.out = out, .is_3 = self->is_3};
    for (uint32_t i = 0; i < self->pair_count; i++) {
        struct pair *pair = &self->pairs[i];
        pair->was_found = pair->found;
        pair->has_new_value = pair->has_new_life = false;
    }
    if (!self->is_exec) {
        run_one(self, 0, &answer);
        return;
    }
    resp_write_array(&answer, self->said_count);
    session_try(self->session);
    for (size_t i = 0; i < self->said_count; i++) {
        run_one(self, i, &answer);
        answer.is_3 = self->session->chosen.is_3;
    }
    session_end_try(self->session);
}

/* --- how it ends ------------------------------------------------------------------------------ */

static bool changes(const struct work *self)
{
    return self->round == WORK_WRITE ||
           (self->round == WORK_DIRECT && work_has_flag(self, KIND_WRITES));
}

void work_answer_failure(const struct work *self, const struct resp_answer *answer)
{
    const char *why = client_reason_text(self->reason);
    bool marks = self->round == WORK_MARK; /* nobody sees that change */
    if (self->fault != NULL)
        resp_write_error(answer, "ERR %s", self->fault);
    else if (self->reason == CLIENT_REASON_APART)
        resp_write_error(
            answer,
            "CROSSSLOT nothing was changed: the keys belong to different partitions, and such a "
            "command takes keys of one");
    else if (self->outcome == CLIENT_UNKNOWN && !marks)
        resp_write_error(
            answer, "INDOUBT the change may or may not have been made, and may yet be: %s", why);
    else if (self->has_applied && !marks)
        resp_write_error(answer, "INDOUBT some of the keys were changed, and others not: %s", why);
    else if (self->reason == CLIENT_REASON_DENIED || self->reason == CLIENT_REASON_KEY)
        resp_write_error(answer, "NOPERM nothing was changed: madkv-redis's --key_file: %s", why);
    else
        resp_write_error(answer, "TRYAGAIN nothing was %s: %s", changes(self) ? "changed" : "read",
                         why);
}

static bool end_with(struct work *self, struct wire_writer *out)
{
    wire_write_raw(out, wire_writer_span(&self->answer));
    self->has_happened = true;
    return true;
}

static bool end_with_failure(struct work *self, struct wire_writer *out)
{
    const struct resp_answer answer = {.out = out, .is_3 = self->is_3};
    work_answer_failure(self, &answer);
    return true;
}

static bool fail(struct work *self, const char *fault, struct wire_writer *out)
{
    self->fault = fault;
    return end_with_failure(self, out);
}

/* What a client that watches must not see changed. */
static bool is_stale(const struct work *self)
{
    for (uint32_t i = 0; i < self->pair_count; i++) {
        const struct pair *pair = &self->pairs[i];
        if (pair->is_watched && (pair->found ? pair->version : 0) != pair->watched)
            return true;
    }
    return false;
}

static bool any_without_version(const struct work *self)
{
    for (uint32_t i = 0; i < self->pair_count; i++)
        if (self->pairs[i].was_found && self->pairs[i].version == 0)
            return true;
    return false;
}

static bool any_changed(const struct work *self)
{
    for (uint32_t i = 0; i < self->pair_count; i++) {
        const struct pair *pair = &self->pairs[i];
        if (pair->has_new_value || pair->has_new_life || pair->found != pair->was_found)
            return true;
    }
    return false;
}

/* All pairs are known. */
static bool step_read(struct work *self, const struct work_place *place, struct wire_writer *out)
{
    const struct resp_answer answer = {.out = out, .is_3 = self->is_3};
    bool once = is_once(self), several = self->part_count > 1;
    bool is_back = self->errand == WORK_BACK;
    if (is_stale(self)) {
        resp_write_no_array(&answer);
        return true;
    }
    if (!is_back && work_has_flag(self, KIND_SCRIPT)) {
        self->errand = WORK_AWAY;
        return false;
    }
    if (!is_back) {
        wire_writer_clear(&self->answer);
        run_all(self, &self->answer);
    }
    bool changed = any_changed(self);
    if ((once || changed) && any_without_version(self))
        begin_mark(self, place);
    else if (changed || self->has_latecomers || /* for them what was read may be too old */
             (once && several)) /* or what was read at several moments may not fit together */
        begin_write(self, place);
    else
        return end_with(self, out);
    return false;
}

/* Whether one call does it all; then the pairs know what they ask. */
static bool asks_directly(struct work *self)
{
    const struct run run = {.work = self, .said = self->said[0]};
    return run.said->kind->ask != NULL && run.said->kind->ask(&run);
}

/* What they do depends on the commands before them, which run elsewhere if there is a script. */
static bool has_strangers(const struct work *self)
{
    bool has_any = self->walks != NULL;
    for (size_t i = 0; i < self->said_count; i++)
        has_any |= strcmp(self->said[i]->kind->name, "hello") == 0;
    return has_any;
}

static bool begin(struct work *self, const struct work_place *place, struct wire_writer *out)
{
    if (is_once(self) && self->pair_count > WIRE_CHECK_KEYS_MAX)
        return fail(self,
                    "nothing was changed: MULTI, MSETNX and scripts take at most 64 keys; a "
                    "pipeline without MULTI takes any number",
                    out);
    if (work_has_flag(self, KIND_SCRIPT) && has_strangers(self))
        return fail(self,
                    "nothing was changed: between MULTI and EXEC scripts cannot be with HELLO or "
                    "commands on all keys",
                    out);
    begin_round(self, WORK_DIRECT);
    if (!self->is_exec && asks_directly(self))
        work_split(self, place, is_once(self));
    else
        begin_read(self, place);
    return self->part_count == 0 && step_read(self, place, out);
}

bool work_has_too_much(const struct work *self)
{
    return self->round == WORK_READ && self->kept_bytes > WORK_VALUES_MAX;
}

bool work_is_due(const struct work *self)
{
    bool is_over = self->begun == self->part_count || self->outcome != CLIENT_OK ||
                   self->fault != NULL || work_has_too_much(self);
    return self->begun == self->ended && is_over && !self->counts && !work_is_away(self);
}

/* An EXEC that has commands on all keys lists these first. */
static bool step_list(struct work *self, const struct work_place *place, struct wire_writer *out)
{
    if (self->outcome != CLIENT_OK)
        return end_with_failure(self, out);
    if (work_list_keys(self, place))
        return false;
    if (self->fault != NULL)
        return end_with_failure(self, out);
    return begin(self, place, out);
}

bool work_step(struct work *self, const struct work_place *place, struct wire_writer *out)
{
    const struct resp_answer answer = {.out = out, .is_3 = self->is_3};
    assert(work_is_due(self));
    if (self->walks != NULL && self->round <= WORK_LIST)
        return step_list(self, place, out);
    if (self->walk != NULL && !self->is_exec)
        return work_step_walk(self, place, &answer);
    if (self->round == WORK_BEGIN)
        return begin(self, place, out);
    if (self->reason == CLIENT_REASON_APART && self->partitions != place->partitions &&
        !self->has_applied) {
        self->round = WORK_BEGIN; /* the cluster map came in the meantime */
        return begin(self, place, out);
    }
    if (self->fault != NULL || self->outcome != CLIENT_OK)
        return end_with_failure(self, out);
    if (work_has_too_much(self))
        return fail(self, "the values of these keys have more than 64 MiB together", out);
    if (self->round == WORK_DIRECT && !self->is_broken) {
        run_all(self, out);
        return true;
    }
    if (self->round == WORK_READ && !self->is_broken)
        return step_read(self, place, out);
    if (self->round == WORK_WRITE && !self->is_broken)
        return end_with(self, out);
    if (place->now >= self->deadline) {
        self->reason = CLIENT_REASON_TIMEOUT;
        return end_with_failure(self, out);
    }
    begin_read(self, place);
    return false;
}
