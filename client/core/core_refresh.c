/* Keeps the topology current before any call is in trouble. See core_inside.h.
 *
 * A cluster may replace all of its machines while a client's calls succeed. So the client asks a
 * server now and then for a summary of the topology (WIRE_CALL_TOPOLOGY). The summary names the
 * managers, and its digest shows whether the shape has changed. Only then does the client call the
 * managers, so their load does not grow with the number of idle clients.
 *
 * A server's core asks the managers regularly anyway. It asks other servers only while it cannot
 * reach the managers.
 *
 * A partition may be stopped 3 s after it was emptied, and a write that it then leaves unanswered
 * stays in doubt for ever. So after a pause in its questions, a client holds new writes back until
 * it knows that its table is current. That costs one round trip. Partition 0 is never emptied. */
#include "client/core/core_inside.h"

/* How long the quick pace lasts after a sign that machines are being replaced. */
#define ALERT_TIME (30 * WIRE_SECOND)
/* If the servers give no summary, as released ones do not, the managers are asked this often. */
#define PLAIN_PERIOD (30 * WIRE_SECOND)
/* After so long without a question, a partition may be about to stop. */
#define TABLE_LIFE (1500 * WIRE_MS)
/* Writes are held for about so long at most, and meanwhile a silent server is given up sooner. */
#define HOLD_MAX (3 * WIRE_SECOND)
#define HOLD_PATIENCE (250 * WIRE_MS)
/* No request has this place. */
#define QUESTION_PLACE (REQUEST_PLACE_COUNT - 2)

enum { MISSES_MAX = 2 }; /* after so many unanswered questions the managers are asked, too */

static bool seeks_managers(const struct client_core *core)
{
    return core->map_request != NULL && core->managers.path.trouble != CLIENT_TROUBLE_NONE;
}

wire_time refresh_deadline(const struct client_core *core)
{
    const struct refresh *self = &core->refresh;
    if (core->fixed || core->server_groups == 0)
        return WIRE_NEVER;
    if (self->hold_tag != 0 && core->call_count > 0)
        return self->asked + HOLD_PATIENCE;
    if (seeks_managers(core))
        return self->asked + CLIENT_REFRESH_BUSY;
    if (core->follows != 0 || core->is_tool || (core->last_call == 0 && !core->is_eager))
        return WIRE_NEVER;
    bool has_calls = self->calls != core->last_call && !self->is_plain;
    bool is_busy =
        self->tag != 0 || has_calls || self->asked < self->alert_end || self->held_since != 0;
    return self->asked + (is_busy ? CLIENT_REFRESH_BUSY : CLIENT_REFRESH_IDLE);
}

static struct client_endpoint any_server(struct client_core *core)
{
    uint32_t partitions = wire_map_partition_count(&core->shape.map);
    assert(partitions > 0);
    const struct group *group = core->servers[wire_random_below(&core->paths.random, partitions)];
    return (struct client_endpoint){
        group->id, (wire_replica)wire_random_below(&core->paths.random, group->path.replica_count)};
}

bool refresh_holds_write(const struct client_core *core, const struct request *write)
{
    const struct refresh *self = &core->refresh;
    return self->held_since != 0 && write->group != 0 && write->call->id > self->released;
}

static void end_hold(struct client_core *core)
{
    struct refresh *self = &core->refresh;
    if (self->held_since != 0)
        self->released = core->last_call;
    self->held_since = 0;
    self->hold_tag = 0;
}

/* Call it for each new question, before `asked` changes. */
static void judge_hold(struct client_core *core)
{
    struct refresh *self = &core->refresh;
    if (core->now - self->asked > TABLE_LIFE && !core->is_tool && core->follows == 0 &&
        core->server_groups > 1) {
        if (self->held_since != 0) /* a slow event loop begins a hold in each of its turns */
            self->released = self->calls;
        self->held_since = core->now;
        self->hold_tag = self->tag;
    } else if (core->now - self->held_since >= HOLD_MAX) {
        end_hold(core);
    }
}

void refresh_advance(struct client_core *core)
{
    struct refresh *self = &core->refresh;
    if (core->now < refresh_deadline(core))
        return;
    self->misses = self->tag == 0 ? 0 : self->misses + 1;
    if (self->misses >= MISSES_MAX)
        shape_doubt(core);
    /* A server that is cut off from the managers has old news of them, so another one is asked. */
    if (self->misses > 0 || seeks_managers(core) || client_core_address(core, self->to) == NULL)
        self->to = any_server(core);
    self->tag = ++core->last_serial << REQUEST_PLACE_BITS | QUESTION_PLACE;
    group_send_empty(core, core->servers[self->to.group], self->to.replica, WIRE_CALL_TOPOLOGY)
        ->tag = self->tag;
    judge_hold(core);
    self->asked = core->now;
    self->calls = core->last_call;
    core->counters.refreshes++;
}

void refresh_alert(struct client_core *core)
{
    core->refresh.alert_end = core->now + ALERT_TIME;
}

void refresh_follow_shape(struct client_core *core, wire_time asked)
{
    struct refresh *self = &core->refresh;
    uint64_t digest = wire_topology_digest(&core->shape);
    if (self->digest == 0)
        self->asked = asked;
    else if (digest != self->digest)
        refresh_alert(core);
    if (digest != self->digest)
        self->doubted = digest;
    self->digest = digest;
    if (asked >= self->held_since)
        end_hold(core);
}

/* A server's summary may be older than the client's shape: then the managers are asked once. */
static void take_summary(struct client_core *core, const struct wire_summary *summary)
{
    struct refresh *self = &core->refresh;
    seats_take_summary(core, summary);
    if (summary->digest == self->digest || summary->digest == self->doubted)
        return;
    self->doubted = summary->digest;
    shape_doubt(core);
}

/* Only a leader knows whether its group serves, so the next question goes there. */
static void note_answer(struct client_core *core, const struct wire_message *reply)
{
    struct refresh *self = &core->refresh;
    self->tag = 0;
    if (reply->reply.serves)
        client_home_note_served(&core->home, self->asked);
    if (reply->reply.leader != WIRE_NO_REPLICA)
        self->to.replica = reply->reply.leader;
}

bool refresh_hear(struct client_core *core, struct client_endpoint from,
                  const struct wire_message *reply)
{
    struct refresh *self = &core->refresh;
    struct wire_summary summary;
    if ((reply->reply.tag & (REQUEST_PLACE_COUNT - 1)) != QUESTION_PLACE)
        return false;
    if (!home_is_meant(core, from.group, &reply->sender))
        return true;
    if (reply->reply.tag == self->tag)
        note_answer(core, reply);
    self->is_plain = wire_summary_decode(buf_span(reply->payload), &summary) != WIRE_OK;
    if (!self->is_plain)
        take_summary(core, &summary);
    else if (core->now - core->map_time >= PLAIN_PERIOD)
        shape_doubt(core);
    if (self->hold_tag != 0 && reply->reply.tag >= self->hold_tag) {
        self->hold_tag = 0;
        bool awaits_shape = !self->is_plain && summary.digest != self->digest && core->doubts_map;
        if (!awaits_shape)
            end_hold(core);
    }
    wire_seats_free(&summary.managers);
    return true;
}

struct wire_summary client_core_summary(const struct client_core *core)
{
    return (struct wire_summary){.digest = core->refresh.digest,
                                 .version = (uint32_t)core->list.version,
                                 .manager_count = core->list.total,
                                 .managers = client_managers_seats(&core->list)};
}
