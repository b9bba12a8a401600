/* Hedging, for groups that run QuePaxa (smr/quepaxa/hedging.c). See core_inside.h.
 *
 * While the leader is silent, the client sends copies of its oldest request to the other replicas in
 * turn. A follower serves such a copy if the leader does not answer it either, and takes the
 * leadership over. Its answer then names it, and the other requests move there.
 *
 * A copy has the session and number of its write, so the write applies once. The first result ends
 * the call. A refusal of a copy changes nothing: the first send may still succeed.
 *
 * So a copy puts its write in doubt, and only the session can end that doubt. An idle session may
 * have ended. The client then hedges with an empty command, so that a leader that is merely slow
 * does not make the outcome unknown. It does the same for a large request, which may fill its link.
 *
 * The leader may be silent only because the call waits for a lock. So the client also asks it who
 * leads, which it answers at once. Copies become urgent only while even that goes unanswered. */
#include "client/core/core_inside.h"

#define GAP_MAX (100 * WIRE_MS) /* between two copies, once each replica has had one */
#define IDLE_AFTER WIRE_SECOND  /* a session that no answer has shown for so long may have ended */

/* Far replicas and busy groups answer late, so the delay follows the recent answers. */
static wire_time delay(const struct client_core *core, const struct group *group)
{
    return core->hedges_at_once ? 1 : CLIENT_HEDGE_AFTER + 2 * group->latency;
}

static bool hedges(const struct client_core *core, const struct group *group)
{
    return core->shape.map.protocol == WIRE_PROTOCOL_QUEPAXA && group != &core->managers &&
           group->replica_count > 1;
}

/* The client sends no copies while replicas refuse connections, and marks its ordinary sends instead
 * (hedge_mark). A copy would put the write in doubt, and a stopped partition never ends a doubt. */
wire_time hedge_deadline(const struct client_core *core, const struct group *group)
{
    const struct request *oldest = TAILQ_FIRST(&group->flight);
    if (oldest == NULL || !hedges(core, group) || group->trouble == CLIENT_TROUBLE_UNREACHABLE)
        return WIRE_NEVER;
    wire_time first = wire_time_max(oldest->sent, group->heard) + delay(core, group);
    wire_time gap = 2 * delay(core, group);
    if (oldest->copies + 1 >= group->replica_count)
        gap = wire_time_max(gap, GAP_MAX);
    return oldest->copies == 0 ? first : wire_time_max(first, oldest->copied_at + gap);
}

static bool may_copy(const struct client_core *core, const struct group *group,
                     const struct request *request)
{
    if (request_sending_time(request) > 0)
        return false;
    return request->kind != WIRE_CALL_WRITE || request->in_doubt ||
           (session_is_current(group, request) &&
            core->now - group->sessions[request->may_wait].seen < IDLE_AFTER);
}

static struct wire_message *send_empty_command(struct client_core *core, const struct group *group,
                                               wire_replica to)
{
    uint8_t *nothing;
    struct wire_message *message = group_message(core, group, to);
    message->request.tag = REQUEST_LEADER_TAG;
    message->request.kind = WIRE_CALL_CLOSE;
    message->payload = buf_new(0, &nothing);
    return message;
}

void hedge_send(struct client_core *core, struct group *group)
{
    if (core->now < hedge_deadline(core, group))
        return;
    struct request *request = TAILQ_FIRST(&group->flight);
    assert(group->replica_count > 1);
    uint32_t others = group->replica_count - 1u;
    bool is_first = group->unanswered_since == 0 || group->unanswered_by != request->to;
    if (is_first) {
        group->unanswered_since = core->now;
        group->unanswered_by = request->to;
        detour_expect_answer(core, group, request->to);
    }
    bool is_copied = may_copy(core, group, request);
    if (is_first || request->copies >= others) /* where answers are slow, a send gets few copies */
        leader_send_question(core, group, request->to, (struct wire_ballot){0});
    if (!is_copied && request->copies == 0)
        leader_ask_next(core, group); /* the empty command ends before its proposer leads */
    bool is_urgent =
        core->hedges_at_once ||
        (core->now - group->unanswered_since >= CLIENT_URGENT_AFTER && !detour_is_searching(group));
    uint32_t to = (request->to + 1u + request->copies++ % others) % group->replica_count;
    struct wire_message *hedge = is_copied ? request_copy(core, group, request, (wire_replica)to)
                                           : send_empty_command(core, group, (wire_replica)to);
    hedge->request.kind |= WIRE_CALL_HEDGED | (is_urgent ? WIRE_CALL_URGENT : 0);
    request->copied_at = core->now;
    request->in_doubt |= is_copied && request_changes(request);
    core->counters.hedges++;
}

uint8_t hedge_mark(const struct client_core *core, const struct group *group,
                   const struct request *request)
{
    bool lacks_leader =
        group->trouble == CLIENT_TROUBLE_UNREACHABLE || group->trouble == CLIENT_TROUBLE_NO_LEADER;
    return lacks_leader && request->watch == NULL && hedges(core, group) ? WIRE_CALL_HEDGED : 0;
}

/* One call that waited for a lock must not put off the hedges of the next ones. */
void hedge_note_answer(const struct client_core *core, struct group *group,
                       const struct request *request)
{
    wire_time took = wire_time_min(core->now - request->sent, 2 * delay(core, group));
    group->latency += (took - group->latency) / 8;
}
