/* The cluster's shape in the client core: asking for it, and adapting to a new one. See
 * core_inside.h.
 *
 * The client asks when the first call needs it. It asks again when a server says that a key is not
 * its own, when a replica names a leader that the client does not know, and when a partition serves
 * nothing for a moment: its replicas may have moved to other machines. A server's core also asks
 * regularly, so that it has the newest shape before it needs it.
 *
 * A cluster that was resized keeps its sessions. The client also keeps the partitions that are not
 * in use any more, since only they know the outcome of the writes that they got. The map of another
 * cluster ends all sessions: a write in doubt stays unknown, and all else starts over. */
#include "client/core/core_watch_inside.h"

#include <stdlib.h>

#include "wire/base/hash.h"

/* A partition that serves nothing for so long may be elsewhere. */
#define TROUBLE_MAX (1 * WIRE_SECOND)
/* Between two requests for the shape, while such a partition stays silent. */
#define MAP_AGAIN (5 * WIRE_SECOND)
/* The least time from an answer to the next request, after a sign that the shape is out of date. */
#define DOUBT_AGAIN (200 * WIRE_MS)
/* A partition that is not in use, and has served nothing for so long, was stopped. */
#define GONE_AFTER (10 * WIRE_SECOND)

/* A server asks once a second; in a large cluster less often, so that all together ask 50 times a
 * second. */
#define REFRESH_MIN WIRE_SECOND
#define REFRESH_PER_SERVER (20 * WIRE_MS)

/* --- asking ----------------------------------------------------------------------------------- */

static bool is_in_trouble(const struct client_core *core, const struct group *group, wire_time time)
{
    return (group->path.trouble == CLIENT_TROUBLE_UNREACHABLE ||
            group->path.trouble == CLIENT_TROUBLE_NO_LEADER ||
            group->path.trouble == CLIENT_TROUBLE_WRONG_GROUP) &&
           core->now - group->path.trouble_since >= time;
}

/* Whether a partition has kept a request waiting for long enough that its leader may have been
 * moved: the replicas that still answer may name the leader's old address. */
static bool may_have_moved(const struct client_core *core)
{
    for (uint32_t i = 0; i < core->server_groups && !core->fixed; i++) {
        const struct group *group = core->servers[i];
        if (is_in_trouble(core, group, TROUBLE_MAX) && group_has_requests(group))
            return true;
    }
    return false;
}

/* From the newest to the oldest. Only tools need SHOW, which names the protocol. */
enum question { QUESTION_SHAPE, QUESTION_SHOW, QUESTION_MAP };

static void set_question(struct request *request, enum question question)
{
    struct wire_writer bytes = {0};
    const struct wire_map_call plain = {.op = question == QUESTION_SHOW ? WIRE_MAP_SHOW
                                                                        : WIRE_MAP_GET};
    if (question == QUESTION_SHAPE)
        wire_shape_call_encode(&(struct wire_shape_call){.op = WIRE_SHAPE_GET}, &bytes);
    else
        wire_map_call_encode(&plain, &bytes);
    request->part = question;
    buf_unref(&request->payload);
    request->payload = wire_writer_take(&bytes);
    wire_writer_free(&bytes);
}

/* Ends the calls that only ask for the shape. All others wait for a better answer. */
static void fail_askers(struct client_core *core, enum client_reason reason)
{
    for (struct call *call = TAILQ_FIRST(&core->calls), *next; call != NULL; call = next) {
        next = TAILQ_NEXT(call, link);
        if (call->kind == WIRE_CALL_TOPOLOGY)
            call_fail(core, call, reason);
    }
}

static wire_time refresh_period(const struct client_core *core)
{
    wire_time period = core->shape.map.server_count * REFRESH_PER_SERVER;
    return period < REFRESH_MIN ? REFRESH_MIN : period;
}

struct client_freshness client_core_freshness(const struct client_core *core)
{
    return (struct client_freshness){.confirmed = core->counters.maps == 0 ? -1 : core->map_time,
                                     .period = refresh_period(core),
                                     .is_malformed = core->is_map_malformed};
}

wire_time shape_deadline(const struct client_core *core)
{
    if (core->map_request != NULL)
        return WIRE_NEVER;
    return wire_time_min(core_needs_map(core) ? core->map_not_before : WIRE_NEVER,
                         core->refresh_due);
}

void shape_advance(struct client_core *core)
{
    if (core->map_request != NULL)
        return;
    if (core->now < shape_deadline(core) &&
        (core->now < core->map_not_before || !may_have_moved(core)))
        return;
    core->map_request =
        request_new(core, REQUEST_FOR_MAP, WIRE_CALL_READ, WIRE_GROUP_MANAGERS, NULL);
    set_question(core->map_request, QUESTION_SHAPE);
    core->map_request->first_sent = core->now;
    request_enqueue(core, core->map_request);
}

void shape_await(struct client_core *core, struct call *call)
{
    if (core->map_request != NULL)
        request_free(core, &core->map_request);
    route_make_homeless(core, call);
    core->map_not_before = core->now;
    shape_advance(core);
}

/* Falls back to the plain map, unless the shape has changed: then a manager that knows no SHAPE is
 * out of date. */
bool shape_ask_plainly(struct client_core *core, struct request *request)
{
    if (core->shape.orders > 0 || request->part == QUESTION_MAP) {
        if (core->server_groups == 0)
            fail_askers(core, CLIENT_REASON_REFUSED);
        set_question(request, QUESTION_SHAPE);
        return false;
    }
    set_question(request, core->is_tool ? request->part + 1 : QUESTION_MAP);
    request_enqueue(core, request);
    return true;
}

/* Older followers refuse SHAPE, too, though their leader may know it. */
void shape_aim(struct request *request, wire_replica to)
{
    if (request->sends.first != 0 && request->to != to)
        set_question(request, QUESTION_SHAPE);
}

void shape_doubt(struct client_core *core)
{
    if (core->fixed || core->is_refused)
        return;
    core->doubts_map = true;
    if (core->map_time + DOUBT_AGAIN < core->map_not_before)
        core->map_not_before = core->map_time + DOUBT_AGAIN;
}

void shape_refused(struct client_core *core)
{
    if (core->is_refused)
        return; /* another answer of the same round */
    if (core->wrong_groups == 0)
        core->wrong_since = core->now;
    core->map_not_before = core->now + path_backoff(&core->paths, core->wrong_groups++);
    core->is_refused = core->doubts_map = true;
}

/* --- groups ----------------------------------------------------------------------------------- */

void shape_free_groups(struct client_core *core)
{
    for (uint32_t i = 0; i < core->server_groups; i++) {
        group_clear(core, core->servers[i]);
        free(core->servers[i]);
    }
    free(core->servers);
    core->servers = NULL;
    core->server_groups = 0;
}

/* Returns the partition's number of seats; 0 if it never existed. One that is not in use may have
 * fewer or more than the others. */
static uint8_t count_seats(const struct wire_shape *shape, uint32_t partition)
{
    uint8_t count = 0;
    uint8_t most =
        wire_map_has(&shape->map, partition, 0) ? shape->map.server_rf : WIRE_REPLICA_COUNT_MAX;
    while (count < most && wire_shape_address(shape, partition, count) != NULL)
        count++;
    return count;
}

static void fit_groups(struct client_core *core)
{
    const struct wire_shape *shape = &core->shape;
    for (uint32_t i = 0; i < WIRE_PARTITION_COUNT_MAX; i++) {
        uint8_t seats = count_seats(shape, i);
        if (seats == 0)
            return;
        if (i < core->server_groups) {
            group_resend(core, core->servers[i], path_resize(&core->servers[i]->path, seats, 0));
            continue;
        }
        core->servers = wire_realloc(core->servers, (i + 1) * sizeof(struct group *));
        core->servers[i] = wire_calloc(1, sizeof(struct group));
        core->server_groups++;
        group_init(core, core->servers[i], i, seats);
        path_set_spreads(&core->servers[i]->path, shape->map.protocol == WIRE_PROTOCOL_CHAIN);
    }
}

/* Works out the share that requests name for each partition. Until the operator's first order they
 * name none, since older servers would not understand it. */
static void name_shares(struct client_core *core)
{
    const struct wire_shape *shape = &core->shape;
    bool is_as_founded =
        shape->orders == 0 || (core->server_groups == 1 && shape->founded_partitions == 1);
    struct wire_table founded;
    struct wire_slots slots, founded_slots;
    wire_table_found(&founded, shape->founded_partitions);
    for (uint32_t i = 0; i < core->server_groups; i++) {
        wire_table_slots(&shape->table, i, &slots);
        wire_table_slots(&founded, i, &founded_slots);
        core->servers[i]->has_founded_slots = wire_slots_equal(&slots, &founded_slots);
        core->servers[i]->is_empty = wire_slots_count(&slots) == 0;
        core->servers[i]->share = is_as_founded ? 0 : wire_slots_hash(&slots, shape->has_tags);
    }
    core->owner_reach = wire_table_reach(&shape->table);
    core->table_name =
        wire_table_equal(&founded, &shape->table)
            ? 0
            : wire_hash_seeded(span_of(&shape->table, sizeof founded), shape->has_tags) | 1;
}

/* A partition that was begun anew has neither the session nor the ballots of its earlier
 * incarnation. */
static void forget_bygone(struct client_core *core, const struct wire_shape *next)
{
    for (uint32_t i = 0; i < core->server_groups; i++) {
        struct group *group = core->servers[i];
        if (next->bygone[i] == core->shape.bygone[i])
            continue;
        for (uint8_t k = 0; k < group->session_count; k++)
            session_gone(core, group, k, group->sessions[k].life);
        path_reset(&group->path);
    }
}

/* --- calls ------------------------------------------------------------------------------------ */

/* Takes a call away from its groups, to be routed again. */
static void evict(struct client_core *core, struct call *call, bool is_other_cluster)
{
    if (call->request != NULL && sends_may_apply(&call->request->sends)) {
        call_fail(core, call, CLIENT_REASON_MOVED);
        return;
    }
    if (call->request != NULL)
        route_drop_request(core, call);
    if (call->scan != NULL && is_other_cluster)
        scan_stop(core, call);
    else if (call->scan != NULL)
        scan_halt(core, call);
    route_make_homeless(core, call);
}

bool shape_is_gone(const struct client_core *core, uint32_t partition)
{
    return partition >= wire_map_partition_count(&core->shape.map) &&
           partition < core->server_groups &&
           is_in_trouble(core, core->servers[partition], GONE_AFTER);
}

/* Whether the new shape of the same cluster takes the call away from where it is. */
static bool must_leave(const struct client_core *core, const struct call *call, bool slots_moved)
{
    const struct request *request = call->request;
    if (call->scan != NULL)
        return slots_moved;
    if (request == NULL || call->is_ask || request->group == route_group_of_key(core, call->key))
        return false;
    /* A write that is only on its way may still be refused, which leaves no doubt. */
    return !sends_may_apply(&request->sends) ||
           (request_is_in_doubt(request) && shape_is_gone(core, request->group));
}

static void evict_calls(struct client_core *core, bool is_other_cluster, bool slots_moved)
{
    struct call *call = TAILQ_FIRST(&core->calls);
    while (call != NULL) {
        struct call *next = TAILQ_NEXT(call, link);
        if (call->kind == WIRE_CALL_CLOSE && (is_other_cluster || shape_is_gone(core, call->group)))
            call_end(core, call, CLIENT_OK, CLIENT_REASON_NONE,
                     NULL); /* the session has gone with its partition */
        else if (call->earlier == NULL && !call_is_for_managers(call) &&
                 (is_other_cluster || must_leave(core, call, slots_moved)))
            evict(core, call, is_other_cluster);
        call = next;
    }
}

void shape_reroute(struct client_core *core, struct call *call)
{
    if (core->fixed || call->request == NULL || request_is_in_doubt(call->request) ||
        !must_leave(core, call, false))
        return;
    route_drop_request(core, call);
    route_call(core, call);
}

/* An OPEN that no write waits for would ask a stopped partition for ever. */
static void drop_idle_opens(struct client_core *core)
{
    for (uint32_t i = wire_map_partition_count(&core->shape.map); i < core->server_groups; i++) {
        struct group *group = core->servers[i];
        for (struct session *at = group->sessions; at < &group->sessions[group->session_count];
             at++)
            if (at->opening != NULL && TAILQ_EMPTY(&at->waiting))
                request_free(core, &at->opening);
    }
}

/* --- a shape comes ---------------------------------------------------------------------------- */

/* Compares more than the id, since managers without a directory may found another cluster with the
 * same id. */
static bool is_same_cluster(const struct wire_shape *a, const struct wire_shape *b)
{
    return a->map.cluster == b->map.cluster &&
           (a->map.protocol == WIRE_PROTOCOL_CHAIN) == (b->map.protocol == WIRE_PROTOCOL_CHAIN) &&
           a->founded_replicas == b->founded_replicas &&
           a->founded_partitions == b->founded_partitions;
}

void shape_adopt(struct client_core *core, struct wire_shape *shape, wire_time asked)
{
    bool is_other = !is_same_cluster(&core->shape, shape);
    bool slots_moved =
        !wire_table_equal(&core->shape.table, &shape->table) ||
        (core->shape.has_tags != shape->has_tags && wire_table_reach(&shape->table) > 1);
    core->counters.maps++;
    core->changes++;
    if (core->map_request != NULL)
        request_free(core, &core->map_request);
    path_recover(&core->managers.path);
    forget_bygone(core, shape);
    wire_shape_free(&core->shape);
    core->shape = *shape;
    *shape = (struct wire_shape){0};
    core->moving = true;
    evict_calls(core, is_other, slots_moved);
    core->moving = false;
    if (is_other) {
        watches_evict(core);
        shape_free_groups(core);
    }
    fit_groups(core);
    name_shares(core);
    drop_idle_opens(core);
    core->is_refused = core->doubts_map = false;
    core->map_time = core->now;
    core->map_asked = asked;
    core->map_calls = core->last_call;
    core->map_not_before = asked + MAP_AGAIN; /* unless there is a sign that it is wrong */
    if (core->follows != 0)
        core->refresh_due = core->now + refresh_period(core);
    refresh_follow_shape(core, asked);
    seats_follow_shape(core);
    route_house_calls(core);
    watches_house(core);
}

void client_core_restore(struct client_core *core, struct wire_topology *stored)
{
    assert(!core->fixed && core->server_groups == 0 && core->last_call == 0);
    client_managers_restore(&core->list, stored, 0);
    seats_fit_group(core);
    if (stored->shape.map.cluster == 0)
        return;
    core->shape = stored->shape;
    stored->shape = (struct wire_shape){0};
    core->changes++;
    fit_groups(core);
    name_shares(core);
    refresh_follow_shape(core, 0);
}

/* Decodes the answer to SHAPE or MAP. Returns false if it is neither. Without a cluster *shape
 * stays empty. */
static bool read_answer(struct span bytes, struct wire_shape *shape)
{
    struct wire_shape_answer answer;
    enum wire_map_verdict verdict;
    struct wire_map map;
    if (wire_shape_answer_decode(bytes, &answer, shape) == WIRE_OK)
        return answer.verdict == WIRE_SHAPE_OK || answer.verdict == WIRE_SHAPE_NOT_FOUNDED;
    if (wire_map_answer_decode(bytes, &verdict, &map) != WIRE_OK)
        return false;
    wire_shape_of_map(shape, &map);
    return verdict == WIRE_MAP_OK || verdict == WIRE_MAP_NOT_FOUNDED;
}

static enum client_trouble judge_shape(const struct client_core *core,
                                       const struct wire_shape *shape)
{
    if (shape->map.cluster == 0)
        return CLIENT_TROUBLE_NOT_FOUNDED;
    if (!client_home_admits(&core->home, shape->map.cluster))
        return CLIENT_TROUBLE_OTHER_CLUSTER;
    bool is_before_rebuild = shape->map.cluster == core->shape.map.cluster &&
                             shape->managers.rebuilds < core->shape.managers.rebuilds;
    return is_before_rebuild ? CLIENT_TROUBLE_STRANGE : CLIENT_TROUBLE_NONE;
}

void shape_answered(struct client_core *core, struct request *request, bool last, wire_replica hop,
                    struct span answer)
{
    struct wire_shape shape = {0};
    bool sound = read_answer(answer, &shape);
    enum client_trouble trouble = sound ? judge_shape(core, &shape) : CLIENT_TROUBLE_BAD_MAP;
    core->counters.malformed += !sound;
    core->is_map_malformed = !sound;
    if (trouble == CLIENT_TROUBLE_NONE) {
        wire_time asked = last ? request->sent : request->first_sent;
        home_enter(core, shape.map.cluster);
        client_home_hear(&core->home);
        if (shape.map.cluster != core->shape.map.cluster) /* later only servers' answers count */
            client_home_note_served(&core->home, asked);
        core->proven = hop;
        shape_adopt(core, &shape, asked);
    } else {
        bool stays = trouble == CLIENT_TROUBLE_NOT_FOUNDED;
        if (!stays)
            set_question(request,
                         QUESTION_SHAPE); /* the plain map of rebuilt managers looks foreign */
        path_retreat(&core->managers.path, core->now, request->epoch,
                     stays ? request->to : WIRE_NO_REPLICA, trouble);
        request_enqueue(core, request);
        home_meet(core, shape.map.cluster);
        if (stays || !sound)
            fail_askers(core, sound ? CLIENT_REASON_NOT_FOUNDED : CLIENT_REASON_BAD_ANSWER);
    }
    wire_shape_free(&shape);
}
