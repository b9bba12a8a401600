/* Finding the managers (client/core/managers.h). Every manager answers STATUS, whether it leads or
 * not, and names the others' addresses in it. The client asks all known managers while it has
 * trouble reaching them, and once if its list looks short. So one living manager is enough. See
 * core_inside.h. */
#include "client/core/core_inside.h"

#define ASK_EVERY WIRE_SECOND
/* After trouble for this long, the client tries a silent manager at the address that the others
 * name. */
#define SILENCE WIRE_SECOND
/* No request has this tag: seats_learn takes the answer. */
#define NO_TAG UINT64_MAX

enum { SMALLEST_GROUP = 3 }; /* that survives the loss of a manager */

static void seats_ask(struct client_core *core)
{
    if (core->fixed || core->now < core->seats_due)
        return;
    core->seats_due = core->now + ASK_EVERY;
    for (wire_replica i = 0; i < core->managers.path.replica_count; i++) {
        struct wire_message *message = group_message(core, &core->managers, i);
        message->type = WIRE_MESSAGE_STATUS_ASK;
        message->status_ask.tag = NO_TAG;
    }
}

/* A leader that only a relay reaches may have another address by now. */
void seats_advance(struct client_core *core)
{
    const struct path *path = &core->managers.path;
    bool is_in_trouble = path->trouble != CLIENT_TROUBLE_NONE &&
                         path->trouble != CLIENT_TROUBLE_NOT_FOUNDED &&
                         group_has_requests(&core->managers);
    if (is_in_trouble || path_has_working_relay(path, core->now))
        seats_ask(core);
}

/* Another cluster's manager takes a number with each reply, since replies name no cluster. So in
 * trouble a place that has lost its number keeps its turn if it still answers. */
static bool has_turn(const struct client_core *core, const struct client_manager *place)
{
    const struct group *group = &core->managers;
    if (place->number != WIRE_NO_REPLICA)
        return place->number < core->list.total;
    return group->path.trouble != CLIENT_TROUBLE_NONE && place->heard > group->path.trouble_since;
}

void seats_fit_group(struct client_core *core)
{
    struct group *group = &core->managers;
    bool are_known = client_managers_are_known(&core->list);
    core->counters.moved += core->list.count - group->path.replica_count;
    unsigned skipped = 0;
    for (wire_replica i = 0; i < core->list.count && are_known; i++)
        skipped |= (unsigned)!has_turn(core, &core->list.places[i]) << i;
    path_resize(&group->path, core->list.count, skipped); /* the list never shrinks */
}

void client_core_count_managers(struct client_core *core, uint8_t total)
{
    assert(core->keeps_list);
    client_managers_count(&core->list, total);
    seats_fit_group(core);
}

void seats_follow_shape(struct client_core *core)
{
    const struct client_managers *list = &core->list;
    client_managers_follow(&core->list, &core->shape);
    seats_fit_group(core);
    /* The pauses grow, because released managers never name each other. */
    bool is_wanted = core->follows != 0 || list->given_count < SMALLEST_GROUP;
    if (is_wanted && !client_managers_are_known(list) && core->now >= core->list_due) {
        core->list_due = core->now + (wire_time)core->counters.maps * ASK_EVERY;
        seats_ask(core);
    }
}

/* See client_managers_learn. */
static wire_time silent_since(const struct client_core *core)
{
    const struct group *group = &core->managers;
    bool is_stuck = group->path.trouble != CLIENT_TROUBLE_NONE &&
                    core->now - group->path.trouble_since >= SILENCE;
    return is_stuck || group->path.state == PATH_RELAYED ? core->now - 2 * ASK_EVERY : -1;
}

void seats_learn(struct client_core *core, wire_replica from, const struct wire_sender *sender,
                 struct span figures)
{
    if (core->keeps_list)
        return;
    if (home_judge_status(core, figures)) {
        const uint8_t places = core->list.count;
        client_managers_heard(&core->list, from, sender->replica, core->now);
        client_managers_read_status(&core->list, figures, silent_since(core));
        if (core->list.count > places)
            home_trust_addresses(core, figures);
    } else {
        client_managers_disown(&core->list, from);
    }
    seats_fit_group(core);
}

void seats_take_summary(struct client_core *core, const struct wire_summary *summary)
{
    client_managers_take_summary(&core->list, summary, silent_since(core));
    seats_fit_group(core);
}

wire_replica seats_hear_reply(struct client_core *core, wire_replica from,
                              const struct wire_message *reply)
{
    if (reply->sender.group != WIRE_GROUP_MANAGERS)
        return WIRE_NO_REPLICA;
    client_managers_heard(&core->list, from, reply->sender.replica, core->now);
    seats_fit_group(core);
    if (reply->reply.leader == WIRE_NO_REPLICA)
        return WIRE_NO_REPLICA;
    wire_replica place = client_managers_place(&core->list, reply->reply.leader);
    return place == WIRE_NO_REPLICA ? CLIENT_MANAGER_PLACES : place;
}

/* A chain's head says that it leads even if it has lost its members and the managers. A server that
 * reaches the managers knows where they are, which counts only while none of them answers. */
void client_core_hear_status(struct client_core *core, wire_time now,
                             const struct client_heard *status)
{
    const uint64_t cluster = client_sender_cluster(&status->sender, status->figures);
    struct wire_figure reaches, epoch;
    const bool tells = wire_figure_find(status->figures, "topology.managers_reachable", &reaches);
    bool are_silent = !core->fixed;
    assert(core->call_count == 0 && now >= core->now);
    core->now = now;
    for (wire_replica i = 0; i < core->list.count && !core->fixed; i++) {
        if (status->sender.group == WIRE_GROUP_MANAGERS &&
            strcmp(core->list.places[i].address, status->address) == 0)
            seats_learn(core, i, &status->sender, status->figures);
        are_silent &= core->list.places[i].heard < status->asked;
    }
    if (cluster != core->home.lineage.ids[0])
        return;
    if (wire_figure_says(status->figures, "proposer.state", "leading") &&
        !(tells && reaches.number == 0 && wire_figure_find(status->figures, "chain.epoch", &epoch)))
        client_home_note_served(&core->home, status->asked);
    if (are_silent && tells && reaches.number != 0) {
        client_managers_read_status(&core->list, status->figures, status->asked);
        seats_fit_group(core);
    }
}
