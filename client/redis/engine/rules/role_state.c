/* The state pair, which tells monitors and other processes why no owner serves (pairs.h).
 *
 * A claim writes it, and only an owner that is stopped on purpose deletes it. So it also tells of
 * a process that was killed, and could write nothing any more. */
#include "client/redis/engine/rules/role_inside.h"

#define ALARM_TTL (10 * WIRE_SECOND) /* of ENGINE_FORWARDS, which has to end with its process */
/* The TTL of the stages that make an engine a problem, so an abandoned engine does not stay one.
 * Each restart writes the pair anew, and Kubernetes waits at most five minutes for the next. */
#define FAILURE_TTL (900 * WIRE_SECOND)

/* Monitors search only partitions that have pairs with a TTL. */
void role_put_state(struct role *self, enum engine_stage stage)
{
    struct role_term *term = &self->term;
    struct engine_owner owner = {0};
    engine_owner_decode(engine_value_span(&term->token), &owner);
    term->stage = stage;
    term->state = engine_state_encode(&(struct engine_state){owner.token, stage});
    calls_put(self->config.calls, ENGINE_STATE, 0, engine_value_span(&term->state))->life =
        stage > ENGINE_LOADS ? FAILURE_TTL / WIRE_MS : WIRE_LIFE_MS_MAX;
}

/* Only a failed load needs room on the disks. A stop during the next load does not hide it. */
void role_leave_state(struct role *self)
{
    const enum engine_stage stage = self->term.stage;
    if (self->view.status != 0)
        role_put_state(self, stage < ENGINE_LOAD_FAILED ? ENGINE_LOAD_FAILED : stage);
    else if (self->is_ending && (self->state == ROLE_SERVING || stage < ENGINE_LOAD_FAILED))
        calls_delete(self->config.calls, ENGINE_STATE, 0);
}

static void raise_alarm(struct role *self, struct span stored)
{
    struct calls *calls = self->config.calls;
    const struct engine_value state =
        engine_state_encode(&(struct engine_state){.stage = ENGINE_FORWARDS});
    calls_require(calls, ENGINE_OWNER, 0, span_of(NULL, 0));
    calls_require(calls, ENGINE_STATE, 0, stored);
    calls_put(calls, ENGINE_STATE, 0, engine_value_span(&state))->life = ALARM_TTL / WIRE_MS;
    self->alarm_call = calls_send(calls, 0);
}

/* An import may have removed the owner. The time for claims begins once the engine exists. */
void role_take_absence(struct role *self)
{
    self->view.owner = (struct engine_owner){0};
    self->view.is_unserved = true;
    self->alarm_at = 0;
}

/* A process that cannot own the engine leaves the others a lease's time for their claims. */
void role_take_state(struct role *self, struct span stored, bool can_own)
{
    const uint64_t token = self->view.owner.token;
    struct engine_state state = {.stage = ENGINE_SERVES}; /* an absent pair tells of no failure */
    engine_state_decode(stored, &state);
    self->view.is_unserved = token == 0 || (state.token == token && state.stage != ENGINE_SERVES);
    self->next_stage = state.stage == ENGINE_LOADS         ? ENGINE_LOADS_AGAIN
                       : state.stage == ENGINE_LOADS_AGAIN ? ENGINE_LOAD_FAILED
                       : state.stage < ENGINE_LOAD_FAILED  ? ENGINE_LOADS
                                                           : (enum engine_stage)state.stage;
    if (token != 0 || self->alarm_at == 0)
        self->alarm_at = self->now + self->config.lease;
    else if (!can_own && state.stage <= ENGINE_LOADS && self->alarm_call == 0 &&
             self->now >= self->alarm_at)
        raise_alarm(self, stored);
}
