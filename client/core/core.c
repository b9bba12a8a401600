/* Lifetime, events and calls of the client core; see core.h and core_inside.h. Pure; one thread. */
#include "client/core/core_watch_inside.h"

#include <assert.h>
#include <stdlib.h>

#include "wire/base/hash.h"

/* --- texts and effects ------------------------------------------------------------------------ */

#define X(name, text) text,
static const char *const OUTCOME_TEXTS[] = {CLIENT_OUTCOMES(X)};
static const char *const TROUBLE_TEXTS[] = {CLIENT_TROUBLES(X)};
#undef X
#define X(name, number, text) text,
static const char *const REASON_TEXTS[] = {CLIENT_REASONS(X)};
#undef X

const char *client_outcome_text(enum client_outcome outcome)
{
    return OUTCOME_TEXTS[outcome];
}

const char *client_reason_text(enum client_reason reason)
{
    return REASON_TEXTS[reason];
}

const char *client_trouble_text(enum client_trouble trouble)
{
    return TROUBLE_TEXTS[trouble];
}

void client_out_clear(struct client_out *out)
{
    for (size_t i = 0; i < out->count; i++) {
        struct client_effect *effect = &out->effects[i];
        if (effect->kind == CLIENT_SEND)
            wire_message_clear(&effect->message);
        else
            buf_unref(&effect->done.result);
    }
    out->count = 0;
}

void client_out_free(struct client_out *out)
{
    client_out_clear(out);
    free(out->effects);
    *out = (struct client_out){0};
}

/* --- lifetime --------------------------------------------------------------------------------- */

static wire_time or_default(wire_time given, wire_time otherwise)
{
    assert(given >= 0);
    return given == 0 ? otherwise : given;
}

struct client_core *client_core_new(const struct client_core_config *config)
{
    assert((config->manager_count == 0) != (config->server_count == 0));
    struct client_core *core = wire_calloc(1, sizeof *core);
    core->paths.random.state = config->seed;
    core->paths.try_timeout = or_default(config->try_timeout, CLIENT_TRY_TIMEOUT);
    core->paths.try_timeout_max = wire_time_max(config->try_timeout_max, core->paths.try_timeout);
    core->paths.backoff_min = or_default(config->backoff_min, CLIENT_BACKOFF_MIN);
    core->paths.backoff_max = or_default(config->backoff_max, CLIENT_BACKOFF_MAX);
    core->paths.counters = &core->counters;
    core->fixed = config->manager_count == 0;
    core->hedges_at_once = config->hedges_at_once;
    core->window = config->window != 0 ? config->window : WIRE_SESSION_WINDOW;
    core->places = config->places != 0 ? config->places : CLIENT_PLACES;
    core->follows = config->follows;
    client_home_init(&core->home, config->follows != 0 ? config->follows : config->cluster, config->takes_any_cluster);
    core->is_eager = core->doubts_map = config->is_eager && !core->fixed;
    core->follows_no_restore = config->follows_no_restore;
    core->is_tool = config->is_tool;
    core->keeps_list = config->keeps_list;
    core->refresh_due = config->follows != 0 ? 0 : WIRE_NEVER;
    core->fixed_partition = config->partition;
    TAILQ_INIT(&core->calls);
    core->next_timeout = WIRE_NEVER;
    if (core->fixed) {
        client_managers_init(&core->list, config->servers, config->server_count);
        core->servers = wire_calloc(1, sizeof(struct group *));
        core->servers[0] = wire_calloc(1, sizeof(struct group));
        core->server_groups = core->owner_reach = 1;
        core->whole_share = config->needs_all_slots ? wire_slots_hash_of_all() : 0;
        group_init(core, core->servers[0], 0, core->list.count);
    } else {
        client_managers_init(&core->list, config->managers, config->manager_count);
        core->list.room = CLIENT_MANAGER_PLACES;
    }
    group_init(core, &core->managers, WIRE_GROUP_MANAGERS, core->list.count);
    return core;
}

static void call_free(struct client_core *core, struct call *call)
{
    if (call->request != NULL)
        request_free(core, &call->request);
    if (call->scan != NULL)
        scan_stop(core, call);
    if (call->queue != NULL)
        queue_remove(core, call);
    if (!call->is_queued) {
        TAILQ_REMOVE(&core->calls, call, link);
        core->call_count--;
    }
    core->homeless_count -= call->homeless;
    assert(core->call_count > 0 || core->homeless_count == 0);
    free(call);
}

void client_core_destroy(struct client_core **core_p)
{
    struct client_core *core = *core_p;
    *core_p = NULL;
    if (core == NULL)
        return;
    while (!TAILQ_EMPTY(&core->calls))
        call_free(core, TAILQ_FIRST(&core->calls));
    while (queue_oldest(core) != NULL)
        call_free(core, queue_oldest(core));
    free(core->queues);
    watches_free(core);
    if (core->map_request != NULL)
        request_free(core, &core->map_request);
    shape_free_groups(core);
    group_clear(core, &core->managers);
    wire_shape_free(&core->shape);
    assert(core->free_count == core->request_room || core->out != NULL); /* an allocation failed amid an event */
    wire_writer_free(&core->inquiry);
    free(core->requests);
    free(core->free_places);
    free(core);
}

/* --- calls ------------------------------------------------------------------------------------ */

static struct call *call_new(struct client_core *core, const struct client_call *from)
{
    struct call *call = wire_alloc(sizeof *call + from->key.size + from->value.size);
    *call = (struct call){0};
    uint8_t *bytes = (uint8_t *)(call + 1);
    if (from->key.size > 0)
        memcpy(bytes, from->key.data, from->key.size);
    if (from->value.size > 0)
        memcpy(bytes + from->key.size, from->value.data, from->value.size);
    call->id = ++core->last_call;
    call->op = from->op;
    call->peeks = from->peeks;
    call->is_optional = from->is_optional;
    call->one_page = from->one_page;
    call->after = from->after;
    call->reverse = from->reverse;
    call->keys_only = from->keys_only;
    call->one_partition = from->one_partition;
    call->limit = from->limit;
    call->unordered = from->unordered;
    call->outwaits_others = from->outwaits_others;
    call->may_wait = from->may_wait;
    call->is_advice = from->is_advice;
    call->context = from->context;
    call->key = span_of(bytes, from->key.size);
    call->value = span_of(bytes + from->key.size, from->value.size);
    call->key_hash = wire_hash(call->key);
    call->submitted = core->now;
    call->timeout = from->timeout;
    call->deadline = from->timeout == 0 ? WIRE_NEVER : core->now + from->timeout;
    return call;
}

void call_admit(struct client_core *core, struct call *call)
{
    struct call *before = TAILQ_LAST(&core->calls, call_queue);
    while (before != NULL && before->id > call->id)
        before = TAILQ_PREV(before, call_queue, link);
    if (before == NULL)
        TAILQ_INSERT_HEAD(&core->calls, call, link);
    else
        TAILQ_INSERT_AFTER(&core->calls, before, call, link);
    if (call->deadline < core->next_timeout)
        core->next_timeout = call->deadline;
    core->call_count++;
    core->counters.calls++;
}

void call_end(struct client_core *core, struct call *call, enum client_outcome outcome,
              enum client_reason reason, struct client_done *done)
{
    struct client_effect *effect = core_effect(core, CLIENT_DONE);
    if (done != NULL)
        effect->done = *done;
    effect->done.call = call->id;
    effect->done.context = call->context;
    effect->done.is_advice = call->is_advice;
    effect->done.is_ask = call->is_ask;
    effect->done.op = call->op;
    effect->done.outcome = outcome;
    effect->done.reason = reason;
    core->counters.failed += outcome == CLIENT_FAILED;
    core->counters.unknown += outcome == CLIENT_UNKNOWN;
    if (outcome == CLIENT_UNKNOWN) {
        effect->done.partition = call->request->group;
        effect->done.session = call->request->session;
    }
    if (call->request != NULL)
        session_release(core, call->request);
    if (outcome == CLIENT_FAILED)
        session_recall_later(core, call);
    struct call *next = order_remove(call);
    call_free(core, call);
    if (next != NULL)
        order_advance(core, next);
}

void call_fail_with(struct client_core *core, struct call *call, enum client_reason reason, struct buf *sentence)
{
    bool maybe = call->request != NULL && sends_may_apply(&call->request->sends);
    call_end(core, call, maybe ? CLIENT_UNKNOWN : CLIENT_FAILED, reason, &(struct client_done){.result = sentence});
}

void call_fail(struct client_core *core, struct call *call, enum client_reason reason)
{
    call_fail_with(core, call, reason, NULL);
}

static bool is_astray(const struct client_core *core)
{
    return client_home_astray_since(&core->home, core->now) != WIRE_NEVER;
}

/* Its time is over. The reason is what the servers said last of why they do not take it. */
static void call_time_out(struct client_core *core, struct call *call)
{
    const struct group *group =
        call->request == NULL ? NULL : group_find(core, call->request->group);
    bool is_full = group != NULL && group->path.trouble == CLIENT_TROUBLE_FULL;
    inquiry_withdraw(core, call);
    call_fail_with(core, call, is_full ? CLIENT_REASON_NO_ROOM : CLIENT_REASON_TIMEOUT,
                   is_astray(core) ? home_explain(core) : NULL);
}

struct call *call_behind(struct client_core *core, uint64_t id)
{
    struct call *call = TAILQ_FIRST(&core->calls);
    while (call != NULL && call->id <= id)
        call = TAILQ_NEXT(call, link);
    return call;
}

/* Fails every call and watch whose deadline has passed; next_timeout becomes exact. */
static void time_out_calls(struct client_core *core)
{
    if (core->now < core->next_timeout)
        return;
    wire_time next_timeout = wire_time_min(watches_time_out(core), queue_time_out(core));
    struct call *call = TAILQ_FIRST(&core->calls);
    while (call != NULL) {
        uint64_t id = call->id;
        if (call->deadline > core->now) {
            next_timeout = call->deadline < next_timeout ? call->deadline : next_timeout;
            call = TAILQ_NEXT(call, link);
        } else {
            call_time_out(core, call);
            call = call_behind(core, id);
        }
    }
    core->next_timeout = next_timeout;
}

/* --- events ----------------------------------------------------------------------------------- */

void core_begin(struct client_core *core, wire_time now, struct client_out *out)
{
    assert(core->out == NULL && now >= core->now);
    core->now = now;
    core->out = out;
    core->proven = WIRE_NO_REPLICA;
}

/* Sends what can be sent now. Routing first: it may add groups and requests. */
void core_finish(struct client_core *core)
{
    if (!core->closed) {
        if (core->queues != NULL)
            queue_advance(core);
        refresh_advance(core);
        shape_advance(core);
        seats_advance(core);
        if (!core->fixed)
            group_pump(core, &core->managers);
        for (uint32_t i = 0; i < core->server_groups; i++)
            group_pump(core, core->servers[i]);
    }
    core->out = NULL;
}

uint64_t client_core_submit(struct client_core *core, wire_time now, const struct client_call *from,
                            struct client_out *out)
{
    assert((from->op < WIRE_KV_WATCH || wire_kv_is_local(from->op)) && wire_kv_key_ok(from->key) && from->timeout >= 0);
    if (core->closed || core->call_count >= CLIENT_CALLS_MAX)
        return 0;
    core_begin(core, now, out);
    struct client_call copy = *from;
    if (copy.op == WIRE_KV_PUT || copy.op == WIRE_KV_SWAP)
        assert(wire_kv_value_ok(copy.value));
    else if (copy.op == WIRE_KV_SCAN)
        assert(wire_kv_key_ok(copy.value));
    else if (!wire_kv_has_form(copy.op))
        copy.value = span_of(NULL, 0);
    struct call *call = call_new(core, &copy);
    uint64_t id = call->id;
    if (from->queue_bytes == 0) {
        call_admit(core, call);
        order_submit(core, call);
    } else if (!queue_submit(core, call, from)) {
        free(call);
        id = 0;
    }
    core_finish(core);
    return id;
}

uint64_t client_core_ask(struct client_core *core, wire_time now, const struct client_ask *ask,
                         struct client_out *out)
{
    assert(ask->kind == WIRE_CALL_READ || ask->kind == WIRE_CALL_PLAIN ||
           (ask->of_partition ? ask->kind == WIRE_CALL_WRITE || ask->kind == WIRE_CALL_PAUSE || ask->kind == WIRE_CALL_RESUME ||
                                    (ask->kind == WIRE_CALL_CLOSE && ask->session != 0)
                              : ask->kind == WIRE_CALL_TOPOLOGY));
    assert((!core->fixed || ask->kind == WIRE_CALL_CLOSE) && ask->timeout >= 0);
    if (core->closed || core->call_count >= CLIENT_CALLS_MAX)
        return 0;
    core_begin(core, now, out);
    struct call *call = call_new(
        core, &(struct client_call){.value = ask->body, .timeout = ask->timeout, .context = ask->context});
    call_admit(core, call);
    call->is_ask = true;
    call->outwaits_others = !core->is_tool;
    call->session = ask->session;
    call->number = ask->number;
    call->kind = ask->kind;
    call->may_wait = ask->may_wait;
    call->group = ask->of_partition ? ask->partition : WIRE_GROUP_MANAGERS;
    uint64_t id = call->id;
    if (ask->kind == WIRE_CALL_TOPOLOGY)
        shape_await(core, call);
    else
        route_call(core, call);
    core_finish(core);
    return id;
}

/* Returns the unfinished call with that id, or NULL. */
static struct call *call_find(struct client_core *core, uint64_t id)
{
    struct call *call = queue_find(core, id);
    if (call == NULL)
        call = call_behind(core, id - 1);
    return call != NULL && call->id == id ? call : NULL;
}

bool client_core_take_back(struct client_core *core, uint64_t id, const struct wire_message *send)
{
    const uint64_t tag = send->request.tag;
    if (send->type != WIRE_MESSAGE_REQUEST || request_tag_serial(tag) == 0 || tag % REQUEST_PLACE_COUNT >= core->request_room)
        return false; /* it belongs to no request */
    struct request *request = request_find(core, tag);
    if (request == NULL)
        return true;
    if (request->call == NULL || request->call->id != id)
        return false;
    sends_note_unsent(&request->sends, request_tag_serial(tag));
    if (request_tag_serial(tag) == request->sends.last)
        request_hold(core, request); /* no server has to hear that it is withdrawn */
    return true;
}

static void take_back_sends(struct client_core *core, uint64_t id, struct client_out *out)
{
    size_t kept = 0;
    for (size_t i = 0; i < out->count; i++) {
        struct client_effect *effect = &out->effects[i];
        if (effect->kind == CLIENT_SEND && client_core_take_back(core, id, &effect->message))
            wire_message_clear(&effect->message);
        else
            out->effects[kept++] = *effect;
    }
    out->count = kept;
}

void client_core_cancel(struct client_core *core, wire_time now, uint64_t id, struct client_out *out)
{
    core_begin(core, now, out);
    struct call *call = call_find(core, id);
    if (call != NULL) {
        take_back_sends(core, id, out);
        inquiry_withdraw(core, call);
        call_fail(core, call, CLIENT_REASON_CANCELLED);
    }
    core_finish(core);
}

bool client_core_may_apply(struct client_core *core, uint64_t id)
{
    const struct call *call = call_find(core, id);
    return call != NULL && call->request != NULL && sends_may_apply(&call->request->sends);
}

static bool is_reply_of(const struct client_core *core, const struct group *group,
                        const struct wire_message *message)
{
    enum client_sender sender = home_judge(core, group->id, WIRE_NO_REPLICA, &message->sender);
    if (message->type != WIRE_MESSAGE_REPLY || sender == CLIENT_SENDER_LEFT_OVER)
        return false;
    /* Whoever is there instead of who was meant may be of any group and cluster, and says just that. */
    return sender != CLIENT_SENDER_STRANGER || (message->reply.status == WIRE_STATUS_WRONG_GROUP && !message->reply.is_forwarded);
}

void client_core_receive(struct client_core *core, wire_time now, struct client_endpoint from,
                         const struct wire_message *message, struct client_out *out)
{
    core_begin(core, now, out);
    struct group *group = group_find(core, from.group);
    if (group == &core->managers && message->type == WIRE_MESSAGE_STATUS &&
        message->sender.group == WIRE_GROUP_MANAGERS) {
        seats_learn(core, from.replica, &message->sender, buf_span(message->payload));
    } else if (group == NULL || from.replica >= group->path.replica_count ||
               !is_reply_of(core, group, message)) {
        core->counters.strangers++;
    } else if (group == &core->managers) {
        reply_receive(core, group, from.replica, seats_hear_reply(core, from.replica, message), message);
    } else if (!refresh_hear(core, from, message)) {
        reply_receive(core, group, from.replica, message->reply.leader, message);
    }
    if (from.group != WIRE_GROUP_MANAGERS)
        home_hear_server(core, &message->sender);
    core_finish(core);
}

void client_core_doubt_shape(struct client_core *core, wire_time now, struct client_out *out)
{
    core_begin(core, now, out);
    shape_doubt(core);
    core_finish(core);
}

void client_core_shut_out(struct client_core *core, wire_time now, uint32_t group, bool may_be_other,
                          struct client_out *out)
{
    core_begin(core, now, out);
    denied_group(core, group, may_be_other);
    core_finish(core);
}

void client_core_note_progress(struct client_core *core, wire_time now, struct client_endpoint endpoint,
                               struct client_out *out)
{
    core_begin(core, now, out);
    struct group *group = group_find(core, endpoint.group);
    if (group != NULL)
        group_note_progress(core, group, endpoint.replica);
    core_finish(core);
}

void client_core_lost(struct client_core *core, wire_time now, struct client_endpoint endpoint,
                      struct client_out *out)
{
    core_begin(core, now, out);
    struct group *group = group_find(core, endpoint.group);
    if (group != NULL)
        group_resend(core, group, path_lose(&group->path, endpoint.replica));
    refresh_alert(core);
    core_finish(core);
}

void client_core_unsent(struct client_core *core, wire_time now, uint64_t tag,
                        struct client_out *out)
{
    core_begin(core, now, out);
    if (request_tag_is_inquiry(tag))
        inquiry_note_unsent(core, tag);
    struct request *request = request_find(core, tag);
    bool is_last = request != NULL && request_tag_serial(tag) == request->sends.last;
    if (request != NULL) {
        sends_note_unsent(&request->sends, request_tag_serial(tag));
        request->awaits_copy = false;
    }
    if (is_last && request->state == REQUEST_AHEAD)
        request_hold(core, request);
    if (is_last && request->state == REQUEST_FLIGHT) {
        core->counters.unsent++;
        request_retry(core, request, WIRE_NO_REPLICA, CLIENT_TROUBLE_UNREACHABLE);
        if (request->purpose == REQUEST_FOR_CALL)
            shape_reroute(core, request->call);
    }
    core_finish(core);
}

void client_core_wake(struct client_core *core, wire_time now, struct client_out *out)
{
    core_begin(core, now, out);
    time_out_calls(core);
    if (!core->fixed)
        group_time_out(core, &core->managers);
    for (uint32_t i = 0; i < core->server_groups; i++)
        group_time_out(core, core->servers[i]);
    core_finish(core);
}

wire_time client_core_now(const struct client_core *core)
{
    return core->now;
}

wire_time client_core_deadline(const struct client_core *core)
{
    if (core->closed)
        return WIRE_NEVER;
    wire_time deadline = wire_time_min(core->next_timeout, shape_deadline(core));
    deadline = wire_time_min(deadline, refresh_deadline(core));
    wire_time of_managers = group_deadline(core, &core->managers);
    if (of_managers < deadline)
        deadline = of_managers;
    for (uint32_t i = 0; i < core->server_groups; i++) {
        wire_time of_group = group_deadline(core, core->servers[i]);
        if (of_group < deadline)
            deadline = of_group;
    }
    return deadline;
}

void client_core_close(struct client_core *core, wire_time now, struct client_out *out)
{
    core_begin(core, now, out);
    if (!core->closed) {
        while (queue_oldest(core) != NULL)
            call_fail(core, queue_oldest(core), CLIENT_REASON_CLOSED);
        /* Newest first, so that no end of a call sets the next one on its key going. */
        while (!TAILQ_EMPTY(&core->calls))
            call_fail(core, TAILQ_LAST(&core->calls, call_queue), CLIENT_REASON_CLOSED);
        watches_free(core);
        for (uint32_t i = 0; i < core->server_groups; i++)
            session_close(core, core->servers[i]);
        core->closed = true;
    }
    core_finish(core);
}

/* --- questions -------------------------------------------------------------------------------- */

const char *client_core_address(const struct client_core *core, struct client_endpoint endpoint)
{
    if (endpoint.group == WIRE_GROUP_MANAGERS || core->fixed) {
        bool fits =
            endpoint.replica < core->list.count && (core->fixed ? endpoint.group == 0 : true);
        return fits ? core->list.places[endpoint.replica].address : NULL;
    }
    if (endpoint.group >= core->server_groups || endpoint.replica >= core->servers[endpoint.group]->path.replica_count)
        return NULL;
    return wire_shape_address(&core->shape, endpoint.group, endpoint.replica);
}

bool client_core_is_former(const struct client_core *core, struct client_endpoint endpoint)
{
    return endpoint.group == WIRE_GROUP_MANAGERS && (core->managers.path.skipped >> endpoint.replica & 1) != 0;
}

size_t client_core_unfinished(const struct client_core *core)
{
    return core->call_count;
}

uint64_t client_core_oldest(const struct client_core *core, wire_time *since)
{
    const struct call *call = TAILQ_FIRST(&core->calls);
    if (call == NULL)
        return 0;
    *since = call->submitted;
    return call->id;
}

wire_time client_core_try_timeout(struct client_core *core, uint32_t id)
{
    const struct group *group = group_find(core, id);
    return group == NULL ? core->paths.try_timeout : group->path.try_timeout;
}

wire_time client_core_queued_at(struct client_core *core, uint32_t id)
{
    const struct group *group = group_find(core, id);
    return group == NULL ? 0 : group->path.queued_at;
}

const struct wire_map *client_core_map(const struct client_core *core)
{
    return core->shape.map.server_count == 0 ? NULL : &core->shape.map;
}

const struct wire_shape *client_core_shape(const struct client_core *core)
{
    return core->shape.map.server_count == 0 ? NULL : &core->shape;
}

int client_core_partition(const struct client_core *core, struct span key)
{
    return core->server_groups == 0 ? -1 : (int)route_group_of_key(core, key);
}

bool client_core_has_managers(const struct client_core *core)
{
    return !core->fixed;
}

const struct client_managers *client_core_managers(const struct client_core *core)
{
    return &core->list;
}

const struct client_counters *client_core_counters(const struct client_core *core)
{
    return &core->counters;
}

static bool is_busy(const struct group *group)
{
    return group_has_waiting(group) || group_has_requests(group);
}

static void take_older(struct client_health *health, const struct group *group)
{
    if (group->path.trouble == CLIENT_TROUBLE_NONE || !is_busy(group) ||
        (health->trouble != CLIENT_TROUBLE_NONE && health->since <= group->path.trouble_since))
        return;
    *health = (struct client_health){group->path.trouble, group->id, group->path.trouble_since};
}

struct client_health client_core_health(const struct client_core *core)
{
    struct client_health health = {.trouble = CLIENT_TROUBLE_NONE};
    if (is_astray(core) && core->call_count + core->watch_count > 0)
        return (struct client_health){CLIENT_TROUBLE_OTHER_CLUSTER, WIRE_GROUP_MANAGERS, core->home.astray_since};
    if (core->wrong_groups > 0 && core->call_count > 0)
        health = (struct client_health){CLIENT_TROUBLE_WRONG_GROUP, WIRE_GROUP_MANAGERS,
                                        core->wrong_since};
    if (core->server_groups == 0 || core->homeless_count > 0) /* else nobody waits for them */
        take_older(&health, &core->managers);
    for (uint32_t i = 0; i < core->server_groups; i++)
        take_older(&health, core->servers[i]);
    return health;
}

bool client_core_find_detour(const struct client_core *core, wire_time now, struct client_detour *found)
{
    for (uint32_t i = 0; i <= core->server_groups; i++) {
        bool is_partition = i < core->server_groups;
        const struct group *group = is_partition ? core->servers[i] : &core->managers;
        const struct path *path = &group->path;
        if (!path_has_working_relay(path, now))
            continue;
        *found = (struct client_detour){.group = group->id,
                                        .leader = path->leader_number,
                                        .relay = is_partition ? path->relay : core->list.places[path->relay].number,
                                        .since = path->replicas[path->leader].owed_since};
        return true;
    }
    return false;
}
