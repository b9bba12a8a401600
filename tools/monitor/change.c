#include "tools/monitor/change.h"

#include <inttypes.h>
#include <stdio.h>

enum { STATE_BYTES = 64, AND_MORE_BYTES = sizeof ", and 8 more" };

bool change_is_under_way(const struct picture_group *group)
{
    return group->electorate.before != 0 || group->wish != group->electorate.voters;
}

uint64_t change_idle_ms(const struct picture *picture, const struct picture_group *group)
{
    /* Only servers tell when the topology changed. */
    const bool asks_servers = group->id == WIRE_GROUP_MANAGERS && picture->group_count > 1;
    const struct picture_group *witness = asks_servers ? &picture->groups[1] : group;
    uint64_t idle_ms = picture_figure(picture_best(witness), "topology.unchanged_ms").value;
    for (wire_replica r = 0; r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        struct picture_number learned = picture_figure(replica, "acceptor.learned_ms");
        if (picture_figure(replica, "streamer.sent_bytes").known)
            return 0;
        if (learned.known && learned.value < idle_ms)
            idle_ms = learned.value;
    }
    return change_is_under_way(group) ? idle_ms : 0;
}

/* False: the seat holds nothing up. */
static bool describe(const struct picture_replica *replica, char text[STATE_BYTES])
{
    char node[WIRE_NODE_TEXT_MAX];
    bool fetches = picture_figure(replica, "acceptor.fetching_snapshot").value != 0;
    struct picture_number percent =
        picture_figure(replica, fetches ? "fetch.percent" : "acceptor.catch_up_percent");
    wire_node_text(replica->group, replica->id, node);
    if (replica->state != PICTURE_UP)
        snprintf(text, STATE_BYTES, "%s is not up", node);
    else if (percent.known)
        snprintf(text, STATE_BYTES, "%s has %" PRIu64 " %% of the %s", node, percent.value % 101,
                 fetches ? "data" : "log");
    else if (replica->chosen.value == 0 && replica->lag.value > 0)
        snprintf(text, STATE_BYTES, "%s gets nothing from its peers", node);
    else if (replica->is_full || replica->is_low)
        snprintf(text, STATE_BYTES, "%s has no room", node);
    else if (!replica->votes || (replica->in_chain && !replica->whole))
        snprintf(text, STATE_BYTES, "%s catches up", node);
    else
        return false;
    return true;
}

/* Appends the seats that the change waits for, as many as fit. False: there are none. */
static bool add_laggards(const struct picture_group *group, char text[CHANGE_TEXT_BYTES])
{
    unsigned shown = 0, more = 0;
    for (wire_replica r = 0; r < group->wish && r < group->replica_count; r++) {
        char state[STATE_BYTES];
        size_t used = strlen(text);
        if (!describe(&group->replicas[r], state))
            continue;
        if (shown > 0 &&
            (more > 0 || used + strlen(state) + 2 + AND_MORE_BYTES > CHANGE_TEXT_BYTES))
            more++;
        else
            snprintf(text + used, CHANGE_TEXT_BYTES - used, "%s%s", shown++ > 0 ? ", " : "", state);
    }
    size_t used = strlen(text);
    if (more > 0)
        snprintf(text + used, CHANGE_TEXT_BYTES - used, ", and %u more", more);
    return shown > 0;
}

char *change_text(const struct picture_group *group, char text[CHANGE_TEXT_BYTES])
{
    char name[WIRE_NODE_TEXT_MAX];
    const struct wire_electorate *electorate = &group->electorate;
    bool has_begun = electorate->before != 0;
    unsigned from = has_begun ? electorate->before : electorate->voters;
    unsigned to = has_begun ? electorate->voters : group->wish;
    int used = snprintf(text, CHANGE_TEXT_BYTES,
                        "%s %s from %u to %u replicas: ", picture_group_name(group->id, name),
                        to > from ? "grows" : "shrinks", from, to);
    if (!add_laggards(group, text))
        snprintf(text + used, CHANGE_TEXT_BYTES - (size_t)used, "%s",
                 group->has_leader ? "all have caught up" : "it has no leader");
    return text;
}
