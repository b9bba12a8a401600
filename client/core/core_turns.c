/* Spreads reads round robin over the replicas, where all of them answer reads. See core_inside.h.
 *
 * A read is safe to repeat, so one that is not answered soon is sent to another replica. The
 * replica that was silent, or refused, *rests*: it gets no reads for a while. Then it is tested
 * with a copy of a read that another replica answers, so that no caller waits for it. Each rest is
 * twice as long as the last while it stays silent. */
#include "client/core/core_inside.h"

#define REST_MIN (WIRE_SECOND / 2)
#define REST_MAX (8 * WIRE_SECOND)

bool turn_take(const struct client_core *core, struct group *group, wire_replica *trial)
{
    *trial = WIRE_NO_REPLICA;
    for (int i = 0; i < group->replica_count && group->spreads; i++) {
        wire_replica next = (wire_replica)((group->read_turn + 1) % group->replica_count);
        group->read_turn = next;
        if (group->rests[next] == 0)
            return true;
        if (core->now >= group->rests_until[next] && *trial == WIRE_NO_REPLICA)
            *trial = next;
    }
    return false;
}

static void rest(const struct client_core *core, struct group *group, wire_replica replica,
                 wire_time time)
{
    group->rests[replica] = time > REST_MAX ? REST_MAX : time;
    group->rests_until[replica] = core->now + group->rests[replica];
}

void turn_try(const struct client_core *core, struct group *group, wire_replica trial)
{
    group->hushed &= ~(1u << trial);
    rest(core, group, trial, 2 * group->rests[trial]);
}

void turn_fail(const struct client_core *core, struct group *group, wire_replica replica,
               bool silent)
{
    if (group->rests[replica] != 0)
        return; /* another read has begun its rest */
    rest(core, group, replica, REST_MIN);
    if (silent)
        group->hushed |= 1u << replica;
}

void turn_heard(const struct client_core *core, struct group *group, wire_replica from,
                enum wire_status status)
{
    unsigned bit = 1u << from;
    if (group->rests[from] == 0)
        return;
    if (status != WIRE_STATUS_OK) {
        rest(core, group, from, REST_MIN);
        return;
    }
    /* The replica was only slow, so wait longer: if all are slow, early retries slow them
     * further. */
    if ((group->hushed & bit) != 0)
        group->patience = 2 * turn_patience(group);
    group->hushed &= ~bit;
    group->rests[from] = 0;
}

void turn_answered(struct group *group)
{
    group->patience -= group->patience / 8;
}

wire_time turn_patience(const struct group *group)
{
    wire_time patience = group->patience > CLIENT_ASK_AFTER ? group->patience : CLIENT_ASK_AFTER;
    return patience < group->try_timeout ? patience : group->try_timeout;
}

/* Notes whether the group spreads reads. Chains always do, as the map has said. */
void turn_learn(const struct client_core *core, struct group *group, bool spread)
{
    if (core->shape.map.protocol != WIRE_PROTOCOL_CHAIN)
        group->spreads = spread;
}
