/* Following, claiming, and the lease. */
#include "client/redis/engine/rules/role_inside.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "wire/base/hash.h"

#define LOOK_SOON (50 * WIRE_MS)     /* between two looks at an owner that is silent */
#define LOOK_LATER (1 * WIRE_SECOND) /* likewise at one that is heard */
#define RENEW_MAX (500 * WIRE_MS)    /* between two renewals, which are also the links' heartbeat */
#define YIELD_TIME (1 * WIRE_SECOND) /* after its engine failed, a process lets others claim */

struct role *role_new(const struct role_config *config)
{
    struct role *self = wire_calloc(1, sizeof *self);
    self->config = *config;
    self->random.state = config->seed;
    self->looked_at = -LOOK_LATER;
    self->next_stage = ENGINE_LOADS;
    TAILQ_INIT(&self->outboxes);
    return self;
}

void role_free(struct role **self)
{
    wire_writer_free(&(*self)->record);
    free(*self);
    *self = NULL;
}

const struct role_view *role_view(const struct role *self)
{
    return &self->view;
}

void role_become(struct role *self, enum role_state state)
{
    assert(state == ROLE_FOLLOWING || state == self->state + 1);
    self->state = state;
    self->view.is_owner = state >= ROLE_LOADING;
    self->view.is_serving = state == ROLE_SERVING;
    self->view.is_late = self->view.is_full = false;
    self->view.is_unserved &= state != ROLE_SERVING;
}

bool role_is_due(struct role *self, wire_time at)
{
    if (self->now < at)
        self->deadline = wire_time_min(self->deadline, at);
    return self->now >= at;
}

void role_say(struct role *self, bool is_warning, const char *format, ...)
{
    char line[ROLE_LINE_BYTES];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    self->config.host.say(self->config.host.self, is_warning, line);
}

/* --- the end of a term ------------------------------------------------------------------------ */

void role_require_token(struct role *self)
{
    assert(self->state != ROLE_FOLLOWING);
    calls_require(self->config.calls, ENGINE_OWNER, 0, engine_value_span(&self->term.token));
}

/* Calls of the term may still be in flight. Each takes effect before the next claim, or never. */
void role_resign(struct role *self)
{
    if (self->state == ROLE_FOLLOWING)
        return;
    role_require_token(self);
    calls_delete(self->config.calls, ENGINE_OWNER, 0);
    role_leave_state(self);
    self->resign_call = calls_send(self->config.calls, 0);
    if (self->view.is_owner) {
        self->config.host.stop(self->config.host.self);
        self->view.owner.token = 0;
    }
    assert(TAILQ_EMPTY(&self->outboxes));
    self->term = (struct role_term){0};
    role_become(self, ROLE_FOLLOWING);
}

void role_give_up(struct role *self, const char *why)
{
    role_say(self, true, "no longer the owner: %s", why);
    self->claim_at = self->now + YIELD_TIME;
    role_resign(self);
}

bool role_has_held(struct role *self, const struct calls_answer *answer)
{
    if (answer->outcome == CALLS_HELD)
        return true;
    role_say(self, true, "no longer the owner: %s",
             answer->outcome != CALLS_NOT_HELD ? "the store left the outcome of a call unknown"
             : answer->which != 0              ? "another program changed the engine's pairs"
             : self->view.log_end > 0          ? "the lease has expired"
                                               : "the lease has expired, or an import has begun");
    role_resign(self);
    return false;
}

void role_end(struct role *self)
{
    self->is_ending = true;
    self->look_call = self->search_call = 0;
    role_resign(self);
    self->view.has_ended = self->resign_call == 0;
}

void role_fail(struct role *self, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(self->view.problem, sizeof self->view.problem, format, arguments);
    va_end(arguments);
    self->view.status = WIRE_EXIT_STORAGE;
    role_end(self);
}

void role_take_death(struct role *self, wire_time now, const char *line, bool is_lasting)
{
    assert(self->view.is_owner);
    self->now = now;
    if (is_lasting)
        role_fail(self, "%s", line);
    else
        role_give_up(self, line);
}

/* --- claiming --------------------------------------------------------------------------------- */

static void begin_claim(struct role *self)
{
    struct engine_owner owner = self->config.self;
    owner.token = wire_random_next(&self->random) | 1;
    self->term.token = engine_owner_encode(&owner);
    self->term.claimed_at = self->now;
    role_become(self, ROLE_CLAIMING);
    calls_require(self->config.calls, ENGINE_OWNER, 0, span_of(NULL, 0));
    calls_put(self->config.calls, ENGINE_OWNER, 0, engine_value_span(&self->term.token))->life =
        (uint64_t)(self->config.lease / WIRE_MS);
    role_put_state(self, self->next_stage);
}

/* `manifest` and `head` are as they were read: a claim that holds starts from these. */
static void claim(struct role *self, struct span manifest, struct span head)
{
    begin_claim(self);
    calls_require(self->config.calls, ENGINE_MANIFEST, 0, manifest);
    calls_require(self->config.calls, ENGINE_HEAD, 0, head);
    self->term.claim_call = calls_send(self->config.calls, 0);
}

/* A process that only forwards founds the engine for the others, in a version that all read. */
static void found(struct role *self)
{
    struct role_term *term = &self->term;
    struct calls *calls = self->config.calls;
    const struct engine_manifest first = {.format = ENGINE_FORMAT,
                                          .version = self->config.only_forwards
                                                         ? (struct engine_version){.major = 7}
                                                         : self->config.version};
    const struct engine_value manifest = engine_manifest_encode(&first);
    const struct engine_value head = engine_head_encode(&term->head);
    calls_put(calls, ENGINE_MANIFEST, 0, engine_value_span(&manifest));
    calls_put(calls, ENGINE_HEAD, 0, engine_value_span(&head));
    calls_require(calls, ENGINE_IMPORT, 0, span_of(NULL, 0));
    if (self->config.only_forwards) {
        calls_require(calls, ENGINE_MANIFEST, 0, span_of(NULL, 0));
        calls_require(calls, ENGINE_HEAD, 0, span_of(NULL, 0));
        self->found_call = calls_send(calls, 0);
        return;
    }
    term->manifest = first;
    claim(self, span_of(NULL, 0), span_of(NULL, 0));
}

static void take_claim(struct role *self, const struct calls_answer *answer)
{
    if (answer->outcome == CALLS_NOT_HELD) {
        self->term = (struct role_term){0};
        role_become(self, ROLE_FOLLOWING);
    } else if (answer->outcome != CALLS_HELD) {
        role_resign(self);
    } else {
        engine_owner_decode(engine_value_span(&self->term.token), &self->view.owner);
        self->has_existed = true;
        role_begin_load(self);
    }
}

/* --- following -------------------------------------------------------------------------------- */

static void look(struct role *self)
{
    calls_get(self->config.calls, ENGINE_OWNER, 0);
    calls_get(self->config.calls, ENGINE_MANIFEST, 0);
    calls_get(self->config.calls, ENGINE_HEAD, 0);
    calls_get(self->config.calls, ENGINE_IMPORT, 0);
    calls_get(self->config.calls, ENGINE_STATE, 0);
    self->look_call = calls_send(self->config.calls, 0);
}

/* Another process may have founded the engine since the look. So the next look judges remains. */
static void take_search(struct role *self, const struct client_done *done)
{
    if (done->outcome != CLIENT_OK)
        return;
    if (done->result != NULL && done->result->size > 0)
        self->has_existed = true;
    else
        found(self);
}

static bool can_own(struct role *self, const struct engine_version *written)
{
    const struct engine_version *own = &self->config.version;
    if (self->config.only_forwards)
        return false;
    if (engine_version_reads(own, written))
        return true;
    if (!self->has_warned)
        role_say(self, true,
                 "%s %" PRIu64 ".%" PRIu64 " wrote the data, and this host has %s %" PRIu64
                 ".%" PRIu64 ", so it only forwards; install that version or a later one here, "
                 "and restart madkv-redis",
                 engine_version_name(written), written->major, written->minor,
                 engine_version_name(own), own->major, own->minor);
    self->has_warned = true;
    return false;
}

static void say_once(struct role *self, const char *line)
{
    if (!self->has_said_wait)
        role_say(self, true, "%s", line);
    self->has_said_wait = true;
}

/* A restore writes the pairs one by one. One that wrote those of the last look is over by now. */
void role_take_restore(struct role *self, bool is_over)
{
    self->asks_restore = false;
    self->is_restored = is_over;
    if (is_over)
        self->looked_at = -LOOK_LATER;
    else
        say_once(self, "waits for the end of a restore; if that was interrupted, repeat or cancel "
                       "it with madkv-admin restore");
}

/* Returns true if the process has to leave the store as it is. A restore needs it empty. */
static bool keeps_off(struct role *self, bool is_absent, bool is_imported)
{
    if (is_absent && (is_imported || !self->has_existed)) {
        if (is_imported)
            say_once(self, "waits for the end of an import; if that was interrupted, repeat it");
        if (is_imported || !self->news.has_clients)
            return true;
    }
    if (!self->is_restored) {
        self->asks_restore = true;
        self->config.host.ask_restore(self->config.host.self);
    }
    return !self->is_restored;
}

static void take_look(struct role *self, struct calls_answer *answer)
{
    struct engine_manifest manifest;
    struct engine_head head;
    struct engine_owner owner = {0};
    const struct span stored_owner = calls_next(answer);
    const struct span stored_manifest = calls_next(answer);
    const struct span stored_head = calls_next(answer);
    const bool is_absent = stored_owner.size + stored_manifest.size + stored_head.size == 0;
    if (is_absent)
        role_take_absence(self);
    if (keeps_off(self, is_absent, calls_next(answer).size > 0))
        return;
    if (is_absent && !self->has_existed) {
        self->search_call = calls_search(self->config.calls, ENGINE_PIECE, ENGINE_RECORD);
        return;
    }
    self->has_existed = true;
    if (stored_manifest.size >= sizeof manifest.format &&
        wire_get_u64(stored_manifest.data) > ENGINE_FORMAT) {
        role_fail(self, "a later version of madkv-redis wrote its pairs; upgrade this one");
        return;
    }
    if (!engine_manifest_decode(stored_manifest, &manifest) ||
        !engine_head_decode(stored_head, &head) || head.end < manifest.first_record ||
        (stored_owner.size > 0 && !engine_owner_decode(stored_owner, &owner))) {
        role_fail(self, "another program removed or changed its pairs; restore a backup, or begin "
                        "empty under another --engine name");
        return;
    }
    self->view.owner = owner;
    const bool is_able = can_own(self, &manifest.version);
    role_take_state(self, calls_next(answer), is_able);
    if (is_able && owner.token == 0 && self->now >= self->claim_at) {
        self->term.manifest = manifest;
        self->term.head = head;
        claim(self, stored_manifest, stored_head);
    }
}

/* --- the lease -------------------------------------------------------------------------------- */

void role_take_figures(struct role *self, const struct engine_figures *figures, wire_time work)
{
    self->term.figures = *figures;
    self->term.work += work;
}

/* The figures have the longest TTL that there is: monitors search only partitions that have pairs
 * with a TTL. An engine has figures only once it has loaded. */
static void publish_figures(struct role *self)
{
    struct role_term *term = &self->term;
    const struct engine_value figures = engine_figures_encode(&term->figures);
    if (term->figures_call != 0 ||
        memcmp(&term->figures, &term->published, sizeof term->figures) == 0)
        return;
    role_require_token(self);
    calls_put(self->config.calls, ENGINE_FIGURES, 0, engine_value_span(&figures))->life =
        WIRE_LIFE_MS_MAX;
    role_put_state(self, ENGINE_SERVES);
    term->figures_call = calls_send(self->config.calls, 0);
    term->published = term->figures;
}

/* The call only sets a TTL, so full disks take it, too. */
static void renew(struct role *self)
{
    struct role_term *term = &self->term;
    role_require_token(self);
    calls_renew(self->config.calls, ENGINE_OWNER, (uint64_t)(self->config.lease / WIRE_MS));
    term->lease_call = calls_send(self->config.calls, 0);
    term->renew_at = self->now + wire_time_min(self->config.lease / 4, RENEW_MAX);
    publish_figures(self);
}

/* Keys that expire change the file without any reply, so it is looked at here, too. */
static void take_renewal(struct role *self, const struct calls_answer *answer)
{
    const struct role_host *host = &self->config.host;
    if (answer->outcome == CALLS_UNKNOWN || !role_has_held(self, answer))
        return;
    self->view.renewals++;
    if (self->state == ROLE_SERVING && self->term.round == ROUND_IDLE &&
        host->log_size(host->self) != self->term.position)
        role_want_round(self);
}

/* --- events ----------------------------------------------------------------------------------- */

wire_time role_work(struct role *self, wire_time now, struct role_news news)
{
    self->news = news;
    self->now = now;
    self->deadline = WIRE_NEVER;
    if (self->state == ROLE_SERVING)
        role_work_on_round(self);
    if (self->state == ROLE_SERVING)
        role_work_on_upkeep(self);
    if (self->state == ROLE_LOADING)
        role_work_on_load(self);
    if (self->view.is_owner && self->term.lease_call == 0 && role_is_due(self, self->term.renew_at))
        renew(self);
    role_work_on_relief(self);
    if (self->state == ROLE_FOLLOWING && !self->is_ending && !self->asks_restore &&
        (self->look_call | self->search_call | self->found_call | self->resign_call) == 0 &&
        role_is_due(self, self->looked_at + (news.hears_owner ? LOOK_LATER : LOOK_SOON)))
        look(self);
    return self->deadline;
}

/* Returns true if `done` ends that call. */
static bool ends(uint64_t *call, const struct client_done *done)
{
    if (*call != done->call)
        return false;
    *call = 0;
    return true;
}

void role_take_answer(struct role *self, wire_time now, const struct client_done *done)
{
    struct role_term *term = &self->term;
    assert(done->call != 0);
    self->now = now;
    if (ends(&self->search_call, done)) {
        take_search(self, done);
        return;
    }
    struct calls_answer answer = calls_open(done);
    if (ends(&self->look_call, done)) {
        self->looked_at = now;
        if (answer.outcome == CALLS_HELD)
            take_look(self, &answer);
    } else if (ends(&self->found_call, done)) {
        self->has_existed |= answer.outcome == CALLS_HELD;
    } else if (ends(&self->resign_call, done)) {
        self->view.has_ended = self->is_ending;
    } else if (ends(&self->alarm_call, done)) {
        self->alarm_at = now + YIELD_TIME;
    } else if (ends(&self->relief.call, done)) {
        role_take_relief(self, &answer);
    } else if (ends(&term->figures_call, done)) {
        if (answer.outcome != CALLS_HELD)
            term->published = (struct engine_figures){0};
    } else if (ends(&term->claim_call, done)) {
        take_claim(self, &answer);
    } else if (ends(&term->lease_call, done)) {
        take_renewal(self, &answer);
    } else if (ends(&term->load_call, done)) {
        role_take_load(self, &answer);
    } else if (ends(&term->round_call, done)) {
        role_take_round(self, &answer);
    } else if (ends(&term->upkeep_call, done)) {
        role_take_upkeep(self, &answer);
    }
}
