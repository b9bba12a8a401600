/* Who answers: the client's cluster or another one (client/core/home.h), and the node that was
 * meant or another one. See core_inside.h.
 *
 * Each request names its cluster and group, and a server refuses those of others. So a write never
 * takes effect at a wrong address, even before the client has noticed. */
#include "client/core/core_watch_inside.h"

#include "wire/base/figures.h"

void client_core_set_date(struct client_core *core, wire_time now, wire_time date)
{
    core->home.epoch = date - now;
}

const struct client_home *client_core_home(const struct client_core *core)
{
    return &core->home;
}

void home_enter(struct client_core *core, uint64_t cluster)
{
    uint64_t before = core->home.lineage.ids[0];
    if (cluster == before)
        return;
    client_home_enter(&core->home, cluster);
    core->changes++;
    if (before == 0 || core->fixed)
        return;
    client_managers_start_over(&core->list);
    seats_fit_group(core);
    path_reset(&core->managers.path);
}

void client_core_settle(struct client_core *core, uint64_t cluster)
{
    if (core->home.lineage.ids[0] == 0)
        home_enter(core, cluster);
}

/* --- another cluster -------------------------------------------------------------------------- */

struct buf *home_explain(const struct client_core *core)
{
    char text[CLIENT_HOME_TEXT_BYTES];
    client_home_explain(&core->home, text);
    return buf_copy(span_of(text, strlen(text) + 1));
}

/* A write that is on its way is about to be refused, which leaves no doubt. */
static bool may_fail(const struct call *call)
{
    const struct request *request = call->request;
    return !call->outwaits_others && call->earlier == NULL &&
           (request == NULL || request_is_in_doubt(request) || !sends_may_apply(&request->sends));
}

void home_meet(struct client_core *core, uint64_t cluster)
{
    if (core->follows != 0 || cluster == 0 || client_home_admits(&core->home, cluster))
        return;
    client_home_meet(&core->home, core->now, cluster);
    if (core->now - core->home.astray_since < CLIENT_ASTRAY_AFTER)
        return;
    struct call *call = TAILQ_FIRST(&core->calls);
    while (call != NULL) {
        uint64_t id = call->id;
        if (may_fail(call))
            call_fail_with(core, call, CLIENT_REASON_OTHER_CLUSTER, home_explain(core));
        call = call_behind(core, id);
    }
}

/* Returns the cluster that a manager's STATUS names; `own` if it lacks the figure. */
static uint64_t cluster_of_status(struct span figures, uint64_t own)
{
    struct wire_figure cluster;
    return wire_figure_find(figures, "map.cluster", &cluster) ? cluster.number : own;
}

bool home_judge_status(struct client_core *core, struct span figures)
{
    uint64_t cluster = cluster_of_status(figures, core->home.lineage.ids[0]);
    if (client_home_admits(&core->home, cluster)) {
        if (cluster_of_status(figures, 0) != 0)
            client_home_hear(&core->home);
        return true;
    }
    if (core->follows != 0 || cluster == 0)
        return false;
    client_home_meet(&core->home, core->now, cluster);
    if (core->follows_no_restore ||
        !client_home_judge(&core->home, core->now, wire_origin_of_figures(figures))) {
        home_meet(core, cluster);
        return false;
    }
    home_enter(core, cluster);
    shape_doubt(core);
    return true;
}

/* A manager that is behind may name a former address, which another cluster may have by now. */
void home_trust_addresses(struct client_core *core, struct span figures)
{
    const uint64_t cluster = cluster_of_status(figures, 0);
    if (cluster != 0 && core->follows == 0 && !core->home.takes_any)
        client_core_settle(core, cluster);
}

void home_hear_server(struct client_core *core, const struct wire_sender *sender)
{
    bool is_first = core->fixed && core->home.lineage.ids[0] == 0 && !core->home.takes_any;
    if (is_first && sender->cluster != 0 && sender->group == core->fixed_partition)
        home_enter(core, sender->cluster);
    if (sender->cluster == core->home.lineage.ids[0])
        client_home_hear(&core->home);
    else if (sender->group != WIRE_GROUP_MANAGERS) /* managers sign with a hash of their flags */
        home_meet(core, sender->cluster);
}

/* --- another node ----------------------------------------------------------------------------- */

enum client_sender home_judge(const struct client_core *core, uint32_t group, wire_replica replica,
                              const struct wire_sender *sender)
{
    struct client_node meant = {.cluster = core_addressee(core),
                                .group = core->fixed ? core->fixed_partition : group,
                                .replica = replica};
    if (group != WIRE_GROUP_MANAGERS)
        meant.incarnation = core->shape.lifecycles[group].incarnation;
    return client_sender_judge(meant, sender, span_of(NULL, 0));
}

bool home_is_meant(const struct client_core *core, uint32_t group, const struct wire_sender *sender)
{
    uint64_t cluster = core_addressee(core);
    if (core->fixed) /* the user chose the partition: its refusal is final */
        return cluster == 0 || sender->cluster == cluster;
    return home_judge(core, group, WIRE_NO_REPLICA, sender) != CLIENT_SENDER_STRANGER;
}

bool client_core_is_wrong_node(const struct client_core *core, struct client_endpoint from,
                               const struct wire_message *message)
{
    const struct wire_sender *sender = &message->sender;
    if (from.group != WIRE_GROUP_MANAGERS && !core->fixed) {
        const enum client_sender server = home_judge(core, from.group, from.replica, sender);
        return server == CLIENT_SENDER_STRANGER || server == CLIENT_SENDER_LEFT_OVER;
    }
    if (!home_is_meant(core, from.group, sender))
        return true;
    return from.group == WIRE_GROUP_MANAGERS && message->type == WIRE_MESSAGE_STATUS &&
           !client_home_admits(&core->home, cluster_of_status(buf_span(message->payload),
                                                              core->home.lineage.ids[0]));
}

bool client_core_awaits_write(struct client_core *core, struct client_endpoint endpoint)
{
    const struct group *group = group_find(core, endpoint.group);
    const struct request *request = group == NULL ? NULL : TAILQ_FIRST(&group->flight);
    while (request != NULL &&
           !(request->to == endpoint.replica && sends_may_apply(&request->sends)))
        request = TAILQ_NEXT(request, link);
    return request != NULL;
}
