/* Hedging, for groups that run QuePaxa (smr/quepaxa/hedging.c). See core_inside.h.
 *
 * While the leader is silent, the client sends copies of its oldest request to the other replicas in
 * turn. A follower serves such a copy if the leader does not answer it either, and takes the
 * leadership over. Its answer then names it, and the other requests move there.
 *
 * A copy has the session and number of its write, so the write applies once. The first result ends
 * the call; if it is a copy's, the client withdraws the first send from the leader's queue. A refusal
 * of a copy ends nothing: the first send may still succeed.
 *
 * So a copy puts its write in doubt, and only the session can end that doubt. An idle session may
 * have ended. The client then hedges with an empty command, so that a leader that is merely slow
 * does not make the outcome unknown. It does the same for a large request, which may fill its link.
 *
 * The leader may be silent only because the call waits for a lock. So the client also asks it who
 * leads, which it answers at once. Copies become urgent only while even that goes unanswered. */
#include "client/core/core_inside.h"

#define GAP_MAX (100 * WIRE_MS) /* between two copies, once more are unlikely to help */
#define IDLE_AFTER WIRE_SECOND  /* a session that no answer has shown for so long may have ended */

/* Far replicas and busy groups answer late, so the delay follows the recent answers. */
static wire_time delay(const struct client_core *core, const struct group *group)
{
    return core->hedges_at_once ? 1 : CLIENT_HEDGE_AFTER + 2 * group->latency;
}

static bool hedges(const struct client_core *core, const struct group *group)
{
    return core->shape.map.protocol == WIRE_PROTOCOL_QUEPAXA && group != &core->managers &&
           group->path.replica_count > 1;
}

/* Returns true if a follower and a leader that answers both have the read. Unlike a write, each
 * further copy would be carried out, too, by a group that is probably only busy. */
static bool is_read_twice(const struct group *group, const struct request *request)
{
    return request->kind == WIRE_CALL_READ && request->awaits_copy &&
           group->path.replicas[request->to].probed_since == WIRE_NEVER;
}

/* The client sends no copies while replicas refuse connections, and marks its ordinary sends instead
 * (hedge_mark). A copy would put the write in doubt, and a stopped partition never ends a doubt. */
wire_time hedge_deadline(const struct client_core *core, const struct group *group)
{
    const struct request *oldest = TAILQ_FIRST(&group->flight);
    if (oldest == NULL || !hedges(core, group) || group->path.trouble == CLIENT_TROUBLE_UNREACHABLE)
        return WIRE_NEVER;
    wire_time since =
        wire_time_max(oldest->sent, group->path.replicas[group->path.target].answered);
    wire_time first = path_silence_end(&group->path, since, delay(core, group));
    wire_time gap = 2 * delay(core, group);
    if (oldest->copies + 1 >= group->path.replica_count || is_read_twice(group, oldest))
        gap = wire_time_max(gap, GAP_MAX);
    return oldest->copies == 0 ? first : wire_time_max(first, oldest->copied_at + gap);
}

static bool may_copy(const struct client_core *core, const struct group *group,
                     const struct request *request)
{
    if (request_sending_time(request) > 0 || request->is_announced ||
        request->kind == WIRE_CALL_PAUSE || request->kind == WIRE_CALL_RESUME)
        return false; /* a late copy would pause the group again */
    if (request->kind == WIRE_CALL_WRITE && wire_kv_is_optional(buf_span(request->payload)))
        return false; /* its caller cannot fall back after a refusal that leaves a copy in doubt */
    return request->kind != WIRE_CALL_WRITE || request_is_in_doubt(request) ||
           (session_is_current(group, request) &&
            core->now - group->sessions[request->session_index].seen < IDLE_AFTER);
}

void hedge_send(struct client_core *core, struct group *group)
{
    if (core->now < hedge_deadline(core, group))
        return;
    struct request *request = TAILQ_FIRST(&group->flight);
    struct path *path = &group->path;
    assert(path->replica_count > 1);
    uint32_t others = path->replica_count - 1u;
    bool is_first = path_probe(path, core->now, request->to);
    bool is_copied = may_copy(core, group, request);
    if (is_first || request->copies >= others) /* where answers are slow, a send gets few copies */
        group_ask_who_leads(core, group, (struct path_question){.to = request->to});
    if (!is_copied && request->copies == 0) /* the empty command ends before its proposer leads */
        group_ask_who_leads(core, group, path_next_question(path, core->now, false));
    bool is_urgent = core->hedges_at_once ||
                     (core->now - path->replicas[request->to].probed_since >= CLIENT_URGENT_AFTER &&
                      !path_is_searching(path));
    uint32_t to = (request->to + 1u + request->copies++ % others) % path->replica_count;
    struct wire_request_body *hedge =
        is_copied ? session_send(core, request, (wire_replica)to, true)
                  : group_send_empty(core, group, (wire_replica)to, WIRE_CALL_CLOSE);
    if (!is_copied)
        hedge->tag = REQUEST_LEADER_TAG;
    hedge->kind |= WIRE_CALL_HEDGED | (is_urgent ? WIRE_CALL_URGENT : 0);
    request->copied_at = core->now;
    request->awaits_copy = is_copied;
    core->counters.hedges++;
}

uint8_t hedge_mark(const struct client_core *core, const struct group *group,
                   const struct request *request)
{
    bool lacks_leader = group->path.trouble == CLIENT_TROUBLE_UNREACHABLE ||
                        group->path.trouble == CLIENT_TROUBLE_NO_LEADER;
    return lacks_leader && request->watch == NULL && hedges(core, group) ? WIRE_CALL_HEDGED : 0;
}

/* One call that waited for a lock must not put off the hedges of the next ones. */
void hedge_note_answer(const struct client_core *core, struct group *group,
                       const struct request *request)
{
    wire_time took = wire_time_min(core->now - request->sent, 2 * delay(core, group));
    group->latency += (took - group->latency) / 8;
}
