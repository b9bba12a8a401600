#include "tools/monitor/compare.h"

#include <stdio.h>

#include "wire/base/version.h"
#include "wire/log/feature.h"

enum { VERSION_BYTES = 64 };

/* The replica after `last` that is up and in use, or the first one if `last` is NULL. */
static const struct picture_replica *next_up(const struct picture *picture,
                                             const struct picture_replica *last, size_t *group)
{
    for (wire_replica r = last == NULL ? 0 : last->id + 1; *group < picture->group_count; r = 0) {
        const struct picture_group *at = &picture->groups[*group];
        for (; r < at->replica_count && r < at->needed; r++) {
            if (at->replicas[r].state == PICTURE_UP)
                return &at->replicas[r];
        }
        ++*group;
    }
    return NULL;
}

/* --- versions --- */

/* Released programs do not say what they know. Each has figures that the one before lacks. */
static struct picture_number known_features(const struct picture_replica *replica)
{
    struct picture_number said = picture_figure(replica, "api.features_known");
    if (said.known)
        return said;
    if (picture_figure(replica, "api.watches").known)
        return (struct picture_number){.known = true, .value = WIRE_FEATURES_FORMAT_6};
    if (picture_figure(replica, "applier.features").known)
        return (struct picture_number){.known = true, .value = WIRE_FEATURES_FORMAT_4};
    return (struct picture_number){.known = replica->applied.known}; /* else its applier is stuck */
}

static uint64_t used_features(const struct picture_group *group)
{
    uint64_t used = 0;
    for (wire_replica r = 0; r < group->replica_count; r++)
        used |= picture_figure(&group->replicas[r], "applier.features").value;
    return used;
}

bool compare_is_too_old(const struct picture_group *group, const struct picture_replica *replica)
{
    struct picture_number known = known_features(replica);
    return known.known && (used_features(group) & ~known.value) != 0;
}

/* Releases up to 0.4.0 name no offer. As leaders they enable later features only on demand. */
uint64_t compare_pending_features(const struct picture_group *group)
{
    const struct picture_replica *leader = picture_best(group);
    struct picture_number used = picture_figure(leader, "applier.features");
    uint64_t pending = picture_figure(leader, "api.features_known").value & ~used.value;
    if (!picture_figure(leader, "api.features_offered").known)
        pending &= WIRE_FEATURES_FORMAT_6;
    for (wire_replica r = 0; r < group->replica_count; r++) {
        struct picture_number offered = picture_figure(&group->replicas[r], "api.features_offered");
        offered = offered.known ? offered : known_features(&group->replicas[r]);
        pending &= offered.known ? offered.value : UINT64_MAX;
    }
    return used.known ? pending : 0;
}

static bool version_of(const struct picture_replica *replica, char text[VERSION_BYTES])
{
    struct span version;
    if (replica == NULL || !picture_text(replica, "replica.version", &version))
        return false;
    snprintf(text, VERSION_BYTES, "%.*s", (int)version.size, (const char *)version.data);
    return true;
}

bool compare_is_older(const struct picture_replica *replica, const struct picture_replica *other)
{
    char own[VERSION_BYTES], others[VERSION_BYTES];
    return version_of(replica, own) && version_of(other, others) && strverscmp(own, others) < 0;
}

const struct picture_replica *compare_newest(const struct picture *picture)
{
    const struct picture_replica *newest = NULL, *replica = NULL;
    char version[VERSION_BYTES];
    for (size_t group = 0; (replica = next_up(picture, replica, &group)) != NULL;) {
        if (newest == NULL ? version_of(replica, version) : compare_is_older(newest, replica))
            newest = replica;
    }
    return newest;
}

/* --- the way back --- */

static bool names_release(const struct picture_replica *replica, const char *release)
{
    struct span named;
    return picture_text(replica, "replica.compatible_with", &named) &&
           span_equal(named, span_text(release));
}

struct compare_way_back compare_find_way_back(const struct picture *picture)
{
#define X(name, features) {.release = (name), .lacked = wire_features_after(features)},
    struct compare_way_back ways[] = {WIRE_RELEASES(X)};
#undef X
    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        for (size_t group = 0; (ways[i].node = next_up(picture, ways[i].node, &group)) != NULL;) {
            if (names_release(ways[i].node, ways[i].release))
                return ways[i];
        }
    }
    return (struct compare_way_back){0};
}

bool compare_has_closed(const struct compare_way_back *way, const struct picture_group *group)
{
    return way->node != NULL && (used_features(group) & way->lacked) != 0;
}

/* A node of the release itself needs no setting. */
static bool runs_release(const struct picture_replica *replica, const char *release)
{
    char version[VERSION_BYTES];
    return version_of(replica, version) && wire_version_is_of(version, release);
}

bool compare_may_close(const struct compare_way_back *way, const struct picture_replica *replica)
{
    return way->node != NULL && !names_release(replica, way->release) &&
           !runs_release(replica, way->release) &&
           (picture_figure(replica, "api.features_offered").known ||
            (known_features(replica).value & way->lacked) != 0);
}

/* --- lists of clients --- */

bool compare_has_other_list(const struct picture_replica *replica,
                            const struct picture_replica *other)
{
    if (other == NULL)
        return false;
    struct picture_number own = picture_figure(replica, "keys.list_hash");
    return own.known && own.value != picture_figure(other, "keys.list_hash").value;
}

/* By the majority vote of Boyer and Moore. If no list has a majority, any of them will do. */
const struct picture_replica *compare_common_list(const struct picture *picture)
{
    const struct picture_replica *common = NULL, *replica = NULL;
    size_t lead = 0;
    for (size_t group = 0; (replica = next_up(picture, replica, &group)) != NULL;) {
        if (!picture_figure(replica, "keys.list_hash").known)
            continue;
        struct picture_number age = picture_figure(replica, "keys.list_changed_ms");
        if (age.known && age.value < COMPARE_LIST_SETTLES_MS)
            return NULL;
        if (lead == 0)
            common = replica;
        lead = compare_has_other_list(replica, common) ? lead - 1 : lead + 1;
    }
    return common;
}

/* --- the cluster's keys --- */

/* Returns false if it has none, or does not name them all, as version 0.4.0 in a rotation. */
static bool find_keys(const struct picture_replica *node, struct span keys[2])
{
    const bool has_two = picture_figure(node, "keys.pairs").value > 1;
    return node->state == PICTURE_UP && picture_text(node, "keys.cluster", &keys[0]) &&
           picture_text(node, has_two ? "keys.old_cluster" : "keys.cluster", &keys[1]);
}

bool compare_share_no_key(const struct picture_replica *one, const struct picture_replica *other)
{
    struct span own[2], others[2];
    bool differ = find_keys(one, own) && find_keys(other, others);
    for (int i = 0; differ && i < 4; i++)
        differ = !span_equal(own[i / 2], others[i % 2]);
    return differ;
}

/* --- hash slots --- */

/* Whether the picture has all partitions, by the managers' leader. */
static bool has_all_partitions(const struct picture *picture)
{
    const struct picture_group *managers = picture_group(picture, WIRE_GROUP_MANAGERS);
    if (managers == NULL || !managers->has_leader || !picture->servers_known)
        return false;
    struct picture_number count = picture_figure(picture_best(managers), "map.partitions");
    return count.value > 0 && count.value == picture->partition_count;
}

int64_t compare_slots(const struct picture *picture)
{
    int64_t surplus = -WIRE_HASH_SLOT_COUNT, moving = 0;
    if (!has_all_partitions(picture))
        return 0;
    for (size_t g = 0; g < picture->group_count; g++) {
        const struct picture_group *group = &picture->groups[g];
        const struct picture_replica *leader = picture_best(group);
        struct picture_number owned = picture_figure(leader, "kv.slots");
        uint64_t moves = picture_figure(leader, "move.slots").value;
        if (group->id == WIRE_GROUP_MANAGERS)
            continue;
        bool is_current = group->has_leader && leader->lag.value <= WIRE_WINDOW_SLOTS;
        if (!is_current || !owned.known || owned.value > WIRE_HASH_SLOT_COUNT ||
            moves > WIRE_HASH_SLOT_COUNT)
            return 0;
        surplus += (int64_t)owned.value;
        moving += (int64_t)moves;
    }
    return surplus > moving ? surplus - moving : surplus < -moving ? surplus + moving : 0;
}
