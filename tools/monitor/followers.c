#include "tools/monitor/followers.h"

#include <stdio.h>

const struct followers_problem followers_problems[FOLLOWERS_PROBLEMS] = {
    {WIRE_FOLLOWER_FULL_FAILS, "full_backup_fails", "its full backup fails"},
    {WIRE_FOLLOWER_LACKS_FILES, "lacks_files", "some of its files are missing or damaged"},
    {WIRE_FOLLOWER_PRUNING_FAILS, "pruning_fails", "it cannot remove its old files"},
};

static struct picture_number figure_of(const struct picture_replica *replica, int index,
                                       const char *what)
{
    char name[WIRE_FIGURE_NAME_MAX + 1];
    (void)snprintf(name, sizeof name, "acceptor.backup_%d_%s", index, what);
    return picture_figure(replica, name);
}

/* The server that has heard a follower last knows it best. If there are too many, those with the
 * least lag are left out. */
static void add(struct picture *self, struct picture_follower follower)
{
    size_t i = 0, least = 0;
    for (; i < self->follower_count && self->followers[i].began_ms != follower.began_ms; i++)
        least = self->followers[i].lag_ms < self->followers[least].lag_ms ? i : least;
    if (i < self->follower_count) {
        if (follower.silence_ms < self->followers[i].silence_ms)
            self->followers[i] = follower;
    } else if (i < WIRE_FOLLOWERS_MAX) {
        self->followers[self->follower_count++] = follower;
    } else if (follower.lag_ms > self->followers[least].lag_ms) {
        self->followers[least] = follower;
    }
}

static void add_all_of(struct picture *self, const struct picture_replica *replica)
{
    for (int i = 0; i < WIRE_FOLLOWERS_MAX && figure_of(replica, i, "began_ms").known; i++)
        add(self, (struct picture_follower){figure_of(replica, i, "began_ms").value,
                                            figure_of(replica, i, "lag_ms").value,
                                            figure_of(replica, i, "silence_ms").value,
                                            figure_of(replica, i, "problems").value});
}

/* Servers of 0.6.0 tell only one lag, and not whose it is. */
void followers_find(struct picture *self)
{
    struct picture_number least = {0};
    for (size_t g = 0; g < self->group_count; g++) {
        for (size_t r = 0; r < self->groups[g].replica_count; r++) {
            const struct picture_replica *replica = &self->groups[g].replicas[r];
            const struct picture_number lag = picture_figure(replica, "acceptor.followed_lag_ms");
            if (!lag.known)
                continue;
            least = least.known && least.value < lag.value ? least : lag;
            add_all_of(self, replica);
        }
    }
    if (least.known && self->follower_count == 0)
        add(self, (struct picture_follower){.lag_ms = least.value});
    self->backup_lag_ms.known = least.known;
    for (size_t i = 0; i < self->follower_count; i++) {
        if (self->followers[i].lag_ms > self->backup_lag_ms.value)
            self->backup_lag_ms.value = self->followers[i].lag_ms;
        self->backup_problems |= self->followers[i].problems;
    }
}
