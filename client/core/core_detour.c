/* A detour to a leader that the client cannot reach, while a follower can. See core_inside.h.
 *
 * A silent leader may be dead, slow or cut off, or the call may wait for a lock. So the client first
 * pings the leader, which answers at once if it can. If it does not, the client also pings it through
 * each follower in turn (smr/api/api_forward.c). The follower that brings an answer becomes the relay
 * for all messages to the leader. The direct pings go on, and the first answer ends the detour.
 *
 * The rest of the core still addresses the leader, and takes forwarded replies for the leader's. */
#include "client/core/core_watch_inside.h"

#define RELAY_PATIENCE WIRE_SECOND   /* then another relay may take a silent one's place */
#define RELAY_LIFE (3 * WIRE_SECOND) /* an idle client stops pinging after so long a silence */
#define SENDING_TIME_MAX (1500 * WIRE_MS)

enum {
    FIRST_ROUNDS = 3,  /* of pings: they find the way round one cut link */
    QUICK_ROUNDS = 12, /* later ones are half as frequent */
};

void detour_reset(struct group *group, wire_replica leader)
{
    group->detour = (struct detour){
        .leader = leader, .relay = WIRE_NO_REPLICA, .turn = group->turn, .owed_since = WIRE_NEVER};
}

static bool has_working_relay(const struct detour *self, wire_time now)
{
    return self->relay != WIRE_NO_REPLICA && now - self->relay_heard < RELAY_LIFE;
}

/* --- sending ---------------------------------------------------------------------------------- */

struct wire_message *detour_request(struct client_core *core, const struct group *group,
                                    wire_replica to, enum wire_call_kind kind)
{
    const struct detour *self = &group->detour;
    bool is_forwarded = to == self->leader && self->relay != WIRE_NO_REPLICA;
    struct wire_message *message = group_message(core, group, is_forwarded ? self->relay : to);
    message->request.kind = (uint8_t)(kind | (is_forwarded ? WIRE_CALL_FORWARDED : 0));
    return message;
}

void detour_expect_answer(const struct client_core *core, struct group *group, wire_replica from)
{
    if (from == group->detour.leader)
        group->detour.owed_since = wire_time_min(group->detour.owed_since, core->now);
}

/* Every version answers this kind at once, and names the leader. It counts as no call. */
void detour_ping(struct client_core *core, const struct group *group, wire_replica to, uint8_t mark)
{
    uint8_t *nothing;
    struct wire_message *message = group_message(core, group, to);
    message->request.tag = REQUEST_PING_TAG;
    message->request.kind = WIRE_CALL_TOPOLOGY | mark;
    message->payload = buf_new(0, &nothing);
}

wire_time detour_deadline(const struct group *group)
{
    const struct detour *self = &group->detour;
    if (self->owed_since == WIRE_NEVER || group->replica_count <= 1 || group->misplaced ||
        !(group_has_requests(group) || has_working_relay(self, self->pinged)))
        return WIRE_NEVER;
    if (self->rounds == 0)
        return self->owed_since + CLIENT_ASK_AFTER;
    return self->pinged + (self->rounds < QUICK_ROUNDS ? 1 : 2) * CLIENT_ASK_AFTER;
}

/* Returns how long a ping may wait behind large requests. */
static wire_time sending_time(const struct group *group)
{
    wire_time time = 0;
    for (const struct request *r = TAILQ_FIRST(&group->flight); r != NULL; r = TAILQ_NEXT(r, link))
        time += request_sending_time(r);
    return wire_time_min(time, SENDING_TIME_MAX);
}

static wire_replica next_follower(struct group *group)
{
    struct detour *self = &group->detour;
    do {
        self->turn = (wire_replica)((self->turn + 1) % group->replica_count);
    } while (self->turn == self->leader);
    return self->turn;
}

void detour_advance(struct client_core *core, struct group *group)
{
    struct detour *self = &group->detour;
    if (core->now < detour_deadline(group))
        return;
    detour_ping(core, group, self->leader, 0);
    if (self->relay != WIRE_NO_REPLICA && self->relay_heard >= self->pinged)
        detour_ping(core, group, self->relay, WIRE_CALL_FORWARDED);
    else if (self->rounds > 0 && core->now >= self->owed_since + sending_time(group))
        detour_ping(core, group, next_follower(group), WIRE_CALL_FORWARDED);
    if (self->relay != WIRE_NO_REPLICA && group == &core->managers)
        seats_ask(core); /* the leader may have another address by now */
    self->pinged = core->now;
    self->rounds += self->rounds < QUICK_ROUNDS;
}

bool detour_is_searching(const struct group *group)
{
    return detour_deadline(group) != WIRE_NEVER && group->detour.rounds <= FIRST_ROUNDS;
}

/* --- answers ---------------------------------------------------------------------------------- */

static void send_again(struct client_core *core, struct request_queue *queue, wire_replica to)
{
    struct request *request = TAILQ_FIRST(queue);
    while (request != NULL) {
        struct request *next = TAILQ_NEXT(request, link);
        if (request->to == to) {
            request->in_doubt |= request_changes(request);
            request_enqueue(core, request);
        }
        request = next;
    }
}

/* Calls that went through the relay get their answers there. Watches would wait too long if it died. */
static void end(struct client_core *core, struct group *group, wire_replica leader)
{
    if (group->detour.relay != WIRE_NO_REPLICA)
        send_again(core, &group->watches, group->detour.leader);
    detour_reset(group, leader);
}

static void begin(struct client_core *core, struct group *group, wire_replica relay)
{
    struct detour *self = &group->detour;
    self->relay = relay;
    group->target = self->leader;
    group->not_before = core->now;
    group->epoch++;
    send_again(core, &group->flight, self->leader);
    send_again(core, &group->watches, self->leader);
    core->counters.detours++;
}

void detour_hear(struct client_core *core, struct group *group, wire_replica from)
{
    if (from == group->detour.leader)
        end(core, group, from);
}

static void hear_relay(struct client_core *core, struct group *group, wire_replica from,
                       bool is_ping)
{
    struct detour *self = &group->detour;
    bool is_needed =
        self->relay == WIRE_NO_REPLICA || core->now - self->relay_heard >= RELAY_PATIENCE;
    if (is_ping && self->rounds > 1 && from != self->relay && is_needed)
        begin(core, group, from);
    if (from == self->relay)
        self->relay_heard = core->now;
}

/* Returns true if the reply names another leader than the one known so far. A forwarded reply counts
 * whatever its ballot is, since the ballots of rebuilt managers begin anew. */
static bool note_leader(struct client_core *core, struct group *group,
                        const struct wire_message *reply, bool is_forwarded)
{
    wire_replica leader = reply->reply.leader;
    if (leader == group->detour.leader || !(is_forwarded || leader_is_current(group, reply)))
        return false;
    end(core, group, leader < group->replica_count ? leader : WIRE_NO_REPLICA);
    detour_expect_answer(core, group, group->target);
    return true;
}

/* The relay has lost its leader, or an older program has taken its place. Neither has judged the call. */
static void hear_refusal(struct client_core *core, struct group *group, struct wire_message *reply)
{
    const struct request *request = request_find(core, reply->reply.tag);
    if (request != NULL && request->forwarded_serial == request_tag_serial(reply->reply.tag)) {
        reply->reply.status = WIRE_STATUS_NOT_LEADER;
        group->detour.relay = WIRE_NO_REPLICA;
    }
}

wire_replica detour_receive(struct client_core *core, struct group *group, wire_replica from,
                            struct wire_message *reply)
{
    wire_replica leader = group->detour.leader;
    bool is_forwarded = (reply->reply.status & WIRE_REPLY_FORWARDED) != 0;
    bool is_ping = reply->reply.tag == REQUEST_PING_TAG;
    reply->reply.status &= (uint8_t)~WIRE_REPLY_FORWARDED;
    if (note_leader(core, group, reply, is_forwarded) && is_ping) {
        leader_learn(core, group, from, reply);
        watches_follow(core, group);
    }
    detour_hear(core, group, from);
    if (!is_forwarded && reply->reply.status != WIRE_STATUS_OK &&
        reply->reply.status != WIRE_STATUS_WRONG_GROUP)
        hear_refusal(core, group, reply);
    if (!is_forwarded || leader == WIRE_NO_REPLICA)
        return from;
    hear_relay(core, group, from, is_ping);
    group->detour.number = reply->reply.ballot.replica;
    reply->sender.replica = leader;
    return leader;
}

void detour_lose(struct client_core *core, struct group *group, wire_replica replica)
{
    struct detour *self = &group->detour;
    if (replica == self->relay) {
        self->relay = WIRE_NO_REPLICA;
        group_lose(core, group, self->leader);
    }
    if (replica != self->leader || self->relay == WIRE_NO_REPLICA)
        group_lose(core, group, replica);
}

/* --- for people ------------------------------------------------------------------------------- */

bool client_core_find_detour(const struct client_core *core, wire_time now,
                             struct client_detour *found)
{
    for (uint32_t i = 0; i <= core->server_groups; i++) {
        bool is_partition = i < core->server_groups;
        const struct group *group = is_partition ? core->servers[i] : &core->managers;
        const struct detour *self = &group->detour;
        if ((!is_partition && core->fixed) || !has_working_relay(self, now))
            continue;
        *found = (struct client_detour){
            .group = group->id,
            .leader = self->number,
            .relay = is_partition ? self->relay : core->list.places[self->relay].number,
            .since = self->owed_since};
        return true;
    }
    return false;
}
