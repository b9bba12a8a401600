/* Puts together what the servers know of the backups that follow the cluster (smr/keeper/follow.c).
 * Pure. */
#ifndef MADKV_MONITOR_FOLLOWERS_H
#define MADKV_MONITOR_FOLLOWERS_H

#include "tools/monitor/picture.h"

enum { FOLLOWERS_PROBLEMS = 3 };

struct followers_problem {
    enum wire_follower_problem bit;
    const char *word; /* in JSON and in a label */
    const char *text; /* for people */
};

extern const struct followers_problem followers_problems[FOLLOWERS_PROBLEMS];

/* Fills in `followers`, `backup_lag_ms` and `backup_problems` from the replicas' figures. */
void followers_find(struct picture *self);

#endif
