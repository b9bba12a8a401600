/* Finds the new leader while the known one is silent. See core_inside.h.
 *
 * A leader whose machine has stopped or is cut off gives no sign, so waiting for its answer would
 * never reveal its successor. The client therefore asks the other replicas in turn who leads
 * (WIRE_CALL_LEADER). It does not repeat the call, which a slow leader would have to handle twice.
 * The replicas hold the question until there is a newer leader, so the client hears of one at once.
 * Older programs answer immediately.
 *
 * While the others name the silent leader, the client stays with it.
 *
 * Without managers, a user may list the servers in another order than that of their numbers. Then a
 * leader's number says nothing about its address. */
#include "client/core/core_inside.h"

/* The pause between two questions. It grows by half each time, up to the maximum. */
#define GAP_MIN CLIENT_ASK_AFTER
#define GAP_MAX (2 * WIRE_SECOND)

/* The newest leadership the client knows of. */
static struct wire_ballot newest(const struct group *group)
{
    return ballot_less(group->ballot, group->served) ? group->served : group->ballot;
}

/* A leader beyond the replicas that the client knows shows that the group has grown. */
static void note_place(struct client_core *core, struct group *group, wire_replica from,
                       const struct wire_message *message)
{
    wire_replica leader = message->reply.leader;
    if (group != &core->managers && leader != WIRE_NO_REPLICA && leader >= group->replica_count)
        shape_doubt(core);
    if (core->fixed && message->reply.status != WIRE_STATUS_WRONG_GROUP &&
        message->sender.replica != from)
        group->misplaced = true;
}

void leader_heard(struct client_core *core, struct group *group, wire_replica from,
                  const struct wire_message *message)
{
    wire_replica leader = message->reply.leader;
    struct wire_ballot ballot = message->reply.ballot;
    note_place(core, group, from, message);
    if (from == group->target) {
        group->heard = core->now;
        group->ask_gap = 0;
    }
    if (message->reply.status != WIRE_STATUS_OK || !ballot_less(newest(group), ballot))
        return;
    if (leader == group->target)
        group->served = ballot;
    else if (group->spreads && leader < group->replica_count)
        group_move(core, group, leader, ballot); /* a follower that answers reads knows it */
}

wire_time leader_deadline(const struct group *group)
{
    const struct request *oldest = TAILQ_FIRST(&group->flight);
    if (oldest == NULL || group->replica_count == 1)
        return WIRE_NEVER;
    wire_time silent_since = oldest->sent > group->heard ? oldest->sent : group->heard;
    wire_time first = silent_since + CLIENT_ASK_AFTER, next = group->asked + group->ask_gap;
    return first > next ? first : next;
}

void leader_send_question(struct client_core *core, const struct group *group, wire_replica to,
                          struct wire_ballot known)
{
    uint8_t *nothing;
    struct wire_message *message = detour_request(core, group, to, WIRE_CALL_LEADER);
    message->request.tag = REQUEST_LEADER_TAG;
    message->request.number = known.round;
    message->request.lowest = known.replica;
    message->payload = buf_new(0, &nothing);
    core->counters.questions++;
}

void leader_ask_next(struct client_core *core, struct group *group)
{
    do {
        group->ask_turn = (wire_replica)((group->ask_turn + 1) % group->replica_count);
    } while (group->ask_turn == group->target);
    struct wire_ballot known = newest(group);
    if (known.replica != group->target) /* the known leader is news enough */
        known = (struct wire_ballot){0};
    leader_send_question(core, group, group->ask_turn, known);
}

void leader_ask(struct client_core *core, struct group *group)
{
    if (core->now < leader_deadline(group))
        return;
    leader_ask_next(core, group);
    group->asked = core->now;
    group->ask_gap = group->ask_gap == 0 ? GAP_MIN : group->ask_gap * 3 / 2;
    if (group->ask_gap > GAP_MAX)
        group->ask_gap = GAP_MAX;
}

/* Resends to the leader all requests in flight to other replicas, which will not serve them. */
static void move_calls(struct client_core *core, struct group *group, wire_replica leader)
{
    struct request *request = TAILQ_FIRST(&group->flight);
    while (request != NULL) {
        struct request *next = TAILQ_NEXT(request, link);
        if (request->to != leader) {
            request->in_doubt |= request_changes(request);
            request_enqueue(core, request);
        }
        request = next;
    }
}

bool leader_is_current(const struct group *group, const struct wire_message *answer)
{
    struct wire_ballot ballot = answer->reply.ballot;
    return answer->reply.status != WIRE_STATUS_WRONG_GROUP && !group->misplaced &&
           answer->reply.leader < group->replica_count && !ballot_is_none(ballot) &&
           !ballot_less(ballot, newest(group));
}

void leader_learn(struct client_core *core, struct group *group, wire_replica from,
                  const struct wire_message *answer)
{
    wire_replica leader = answer->reply.leader;
    struct wire_ballot ballot = answer->reply.ballot;
    note_place(core, group, from, answer);
    if (!leader_is_current(group, answer))
        return;
    if (leader == group->target) {
        group->confirmed = core->now;
        group->served = ballot;
    } else {
        group_move(core, group, leader, ballot);
    }
    move_calls(core, group, leader);
}

bool leader_is_confirmed(const struct group *group, const struct request *request)
{
    return request->to == group->target && group->confirmed >= request->sent && !group->misplaced;
}
