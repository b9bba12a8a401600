/* Comparisons between the nodes of a picture: problems that no single node can see.
 *
 * Pure. One thread. */
#ifndef MADKV_MONITOR_COMPARE_H
#define MADKV_MONITOR_COMPARE_H

#include "tools/monitor/picture.h"

/* A new list of clients may take this long to reach all nodes, if it is copied to them at once. */
#define COMPARE_LIST_SETTLES_MS 3000

/* Returns the features that the group does not use, although all replicas that are up offer them. */
uint64_t compare_pending_features(const struct picture_group *group);

/* The way back to an earlier release, which nodes keep open by --compatible_with. */
struct compare_way_back {
    const struct picture_replica *node; /* the first node that names that release; NULL: none */
    const char *release;                /* the oldest release that any node names */
    uint64_t lacked;                    /* the features that this release lacks */
};

struct compare_way_back compare_find_way_back(const struct picture *picture);
/* Returns true if the group uses a feature that the release lacks. */
bool compare_has_closed(const struct compare_way_back *way, const struct picture_group *group);
/* Returns true if the replica runs a later program than the release, and does not name it. */
bool compare_may_close(const struct compare_way_back *way, const struct picture_replica *replica);

/* Whether the replica is up and its program lacks a feature that its group uses (wire/log/feature.h).
 * The figures of all the group's replicas must be there. */
bool compare_is_too_old(const struct picture_group *group, const struct picture_replica *replica);
/* The node with the newest version; NULL: no node names its version. */
const struct picture_replica *compare_newest(const struct picture *picture);
/* Whether the replica names an older version than `other`, which may be NULL. */
bool compare_is_older(const struct picture_replica *replica, const struct picture_replica *other);

/* A node that has the list of clients which most nodes have. NULL: no node names its list, or a
 * list is newer than COMPARE_LIST_SETTLES_MS. */
const struct picture_replica *compare_common_list(const struct picture *picture);
/* Whether the replica names another list than `other`, which may be NULL. */
bool compare_has_other_list(const struct picture_replica *replica,
                            const struct picture_replica *other);

/* Hash slots that the partitions' leaders own together, less those that exist: below 0 some have
 * no owner, above 0 some have several. Slots that are moving may be counted or not. 0 also if a
 * leader does not tell. */
int64_t compare_slots(const struct picture *picture);

/* Returns true if both nodes have keys of the cluster, and none of them in common. */
bool compare_share_no_key(const struct picture_replica *one, const struct picture_replica *other);

#endif
