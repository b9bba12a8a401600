#include "tools/admin/cluster/replicas_watch.h"

#include <stdio.h>
#include <stdlib.h>

#include "tools/admin/progress.h"
#include "tools/admin/retry.h"
#include "tools/monitor/change.h"
#include "tools/monitor/gather.h"
#include "wire/cli/say.h"

enum { LOOK_AGAIN_MS = 200, LINE_BYTES = 160 };

#define SAY_AGAIN WIRE_SECOND /* between two lines about a group that is not done */

/* What was printed of a group. */
struct course {
    struct progress lines; /* about the group */
    bool is_done;          /* its last line was printed */
};

struct resize {
    const struct admin *admin; /* the command line */
    uint64_t cluster;          /* the cluster's id */
    bool of_managers;          /* else of all partitions */
    uint8_t wish;              /* replicas that were ordered */
    uint8_t seats;             /* replicas before the order */
    bool is_overruled;         /* another order replaced this one */
    struct course courses[WIRE_PARTITION_COUNT_MAX];
};

/* Returns how many voters have stored the final configuration. */
static unsigned count_told(const struct picture_group *group, const struct wire_electorate *settled)
{
    unsigned count = 0;
    for (wire_replica r = 0; r < settled->voters && r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        count += replica->state == PICTURE_UP &&
                 picture_figure(replica, "acceptor.electorate").value == settled->number &&
                 picture_figure(replica, "acceptor.voters_before").value == 0;
    }
    return count;
}

/* Returns true if the managers confirm the change: only they know that the removed replicas are no
 * longer needed. Older managers have no plan, so nothing changes under them. */
static bool is_done(struct resize *self, const struct picture_group *group)
{
    struct wire_plan plan;
    enum wire_error error = client_cluster_plan(self->admin->cluster, self->cluster, group->id,
                                                ADMIN_MANAGERS_MS, &plan);
    if (error != WIRE_OK)
        return error == WIRE_MALFORMED;
    self->is_overruled = plan.wish != self->wish;
    return !self->is_overruled && plan.seats == plan.wish && plan.electorate.voters == plan.wish &&
           plan.electorate.before == 0 && count_told(group, &plan.electorate) > plan.wish / 2u;
}

static void word_done(const struct resize *self, const struct picture_group *group,
                      char line[LINE_BYTES])
{
    char name[WIRE_NODE_TEXT_MAX], first[WIRE_NODE_TEXT_MAX], last[WIRE_NODE_TEXT_MAX];
    int used = snprintf(line, LINE_BYTES, "%s has %u replica%s and can lose %u",
                        picture_group_name(group->id, name), self->wish, self->wish == 1 ? "" : "s",
                        group->can_lose);
    if (self->seats > self->wish)
        snprintf(line + used, LINE_BYTES - (size_t)used, "; %s %s %s can be stopped",
                 wire_node_text(group->id, self->wish, first),
                 self->seats - self->wish == 2 ? "and" : "to",
                 wire_node_text(group->id, (wire_replica)(self->seats - 1), last));
}

/* Shows the state of a group. Returns true if its change is complete. */
static bool look_at(struct resize *self, const struct picture_group *group)
{
    struct course *course = &self->courses[self->of_managers ? 0 : group->id];
    char line[LINE_BYTES], name[WIRE_NODE_TEXT_MAX];
    if (course->is_done)
        return true;
    bool is_under_way = change_is_under_way(group);
    course->is_done = is_done(self, group) && !is_under_way;
    if (course->is_done)
        word_done(self, group, line);
    else if (is_under_way)
        change_text(group, line);
    else if (group->majority_lost)
        snprintf(line, sizeof line, "%s waits for a majority of its voters",
                 picture_group_name(group->id, name));
    else
        return false;
    course->lines.admin = self->admin;
    course->lines.pause = is_under_way ? SAY_AGAIN : 0;
    if (!self->is_overruled)
        progress_show(&course->lines, course->is_done ? "changed" : "changing", NULL, "%s", line);
    return course->is_done;
}

static bool look(struct resize *self, struct gather *gather)
{
    struct picture *picture = gather_picture(gather);
    bool all_done = picture->servers_known;
    for (size_t i = 0; i < picture->group_count && !self->is_overruled; i++) {
        if ((picture->groups[i].id == WIRE_GROUP_MANAGERS) == self->of_managers)
            all_done = look_at(self, &picture->groups[i]) && all_done;
    }
    picture_free(&picture);
    return all_done && !self->is_overruled;
}

bool replicas_watch(const struct admin *admin, const struct wire_shape *shape, bool of_managers,
                    uint8_t seats, bool waits)
{
    struct gather *gather = gather_of(admin->cluster);
    struct resize *self = wire_calloc(1, sizeof *self);
    self->admin = admin;
    self->cluster = shape->map.cluster;
    self->of_managers = of_managers;
    self->wish = of_managers ? shape->managers.wish : shape->wished_replicas;
    self->seats = seats;
    struct retry retry = {.pause_ms = LOOK_AGAIN_MS};
    bool all_done;
    do {
        all_done = look(self, gather);
    } while (!all_done && waits && !self->is_overruled && retry_wait(&retry));
    bool is_overruled = self->is_overruled;
    const char *command = of_managers ? "managers" : "replicas";
    if (is_overruled)
        wire_say("another order came meanwhile: the cluster is not to have %u %s any more",
                 self->wish, command);
    else if (all_done)
        PROGRESS_TELL(admin, "done", "%s has %u %s%s.",
                      of_managers ? "The cluster" : "Each partition", self->wish,
                      of_managers ? "manager" : "replica", self->wish == 1 ? "" : "s");
    else
        progress_leave(admin, command, self->wish);
    free(self);
    gather_free(&gather);
    return !is_overruled;
}
