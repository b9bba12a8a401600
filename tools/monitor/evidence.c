#include "tools/monitor/evidence.h"

#include <stdio.h>

#include "wire/log/feature.h"

enum {
    FRESH_MS = 2500,  /* a write that passed earlier proves nothing */
    WRITE_MS = 3000,  /* an empty command may take so long ... */
    FOLLOW_MS = 1500, /* ... and then a follower so long to apply it and compare its state */
};
enum { STALL_US = 1000000 }; /* a shorter wait for the disk is no problem */

bool evidence_is_offered(const struct picture_replica *replica)
{
    return (picture_figure(replica, "api.features_known").value & WIRE_FEATURE_COMPARE) != 0;
}

/* Returns the higher slot that either replica names for the other under that figure. */
static wire_slot slot_between(const struct picture_replica *one,
                              const struct picture_replica *other, const char *figure)
{
    char name[WIRE_FIGURE_NAME_MAX];
    snprintf(name, sizeof name, "peer_%u.%s", other->id, figure);
    wire_slot first = picture_figure(one, name).value;
    snprintf(name, sizeof name, "peer_%u.%s", one->id, figure);
    wire_slot second = picture_figure(other, name).value;
    return first > second ? first : second;
}

/* A replica of an older version cannot compare its state, so it only has to apply the command. */
static bool is_current(const struct picture_replica *replica, const struct picture_replica *leader)
{
    wire_slot slot = picture_figure(leader, "health.slot").value;
    return replica->applied.value >= slot && (replica == leader || !evidence_is_offered(replica) ||
                                              slot_between(replica, leader, "same_slot") >= slot);
}

static enum picture_evidence find_write(const struct picture_group *group)
{
    const struct picture_replica *best = picture_best(group);
    struct picture_number age = picture_figure(best, "health.age_ms");
    if (!evidence_is_offered(best))
        return PICTURE_UNTESTED;
    return group->has_leader && age.known && age.value <= FRESH_MS ? PICTURE_PROVED
                                                                   : PICTURE_UNPROVED;
}

void evidence_judge(struct picture_group *group)
{
    group->takes_writes = find_write(group);
    for (wire_replica r = 0; r < group->replica_count; r++) {
        struct picture_replica *replica = &group->replicas[r];
        replica->is_current = group->takes_writes;
        if (group->takes_writes == PICTURE_PROVED && !is_current(replica, picture_best(group)))
            replica->is_current = PICTURE_UNPROVED;
    }
}

/* Up to version 0.4.0 only a leader tells its wait, in the proposer's figure. */
uint64_t evidence_disk_stall_us(const struct picture_replica *replica)
{
    uint64_t of_log = picture_figure(replica, "log.waiting_us").value;
    uint64_t of_leader = picture_figure(replica, "proposer.commit_outstanding_us").value;
    uint64_t longest = of_log > of_leader ? of_log : of_leader;
    return longest >= STALL_US ? longest : 0;
}

/* In an idle group, the empty command may be the first write that meets a hung disk. */
static bool may_stall_soon(const struct picture_group *group)
{
    for (wire_replica r = 0; r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        if (replica->is_vote_unknown && picture_figure(replica, "log.waiting_us").value != 0 &&
            evidence_disk_stall_us(replica) == 0)
            return true;
    }
    return false;
}

static bool waits_for_evidence(const struct picture_group *group)
{
    const struct picture_replica *leader = picture_best(group);
    if (!group->has_leader || group->majority_lost || group->takes_writes == PICTURE_UNTESTED)
        return false;
    if (group->takes_writes == PICTURE_UNPROVED)
        return picture_figure(leader, "health.waiting_ms").value < WRITE_MS;
    bool is_young = picture_figure(leader, "health.slot_age_ms").value < FOLLOW_MS;
    for (wire_replica r = 0; r < group->needed && r < group->replica_count; r++) {
        const struct picture_replica *replica = &group->replicas[r];
        bool has_applied = replica->applied.value >= picture_figure(leader, "health.slot").value;
        if (replica->state == PICTURE_UP && replica->votes &&
            replica->is_current == PICTURE_UNPROVED &&
            (is_young || (has_applied && slot_between(replica, leader, "different_slot") == 0)))
            return true;
    }
    return false;
}

bool evidence_is_on_its_way(const struct picture *picture)
{
    for (size_t g = 0; g < picture->group_count; g++) {
        if (waits_for_evidence(&picture->groups[g]) || may_stall_soon(&picture->groups[g]))
            return true;
    }
    return false;
}

bool evidence_differs(const struct picture_replica *one, const struct picture_replica *other)
{
    return one->state == PICTURE_UP && other->state == PICTURE_UP &&
           slot_between(one, other, "different_slot") != 0;
}

wire_slot evidence_difference(const struct picture_group *group,
                              const struct picture_replica *replica, wire_replica *peer)
{
    wire_slot found = 0;
    unsigned agreeing = 1;
    if (replica->state != PICTURE_UP)
        return 0;
    for (wire_replica r = 0; r < group->replica_count; r++) {
        const struct picture_replica *other = &group->replicas[r];
        if (other == replica || other->state != PICTURE_UP)
            continue;
        wire_slot slot = slot_between(replica, other, "different_slot");
        bool has_copy = picture_figure(replica, "acceptor.is_copy").known ||
                        picture_figure(other, "acceptor.is_copy").known;
        agreeing += slot == 0 && !has_copy && slot_between(replica, other, "same_slot") != 0;
        if (slot != 0) {
            found = slot;
            *peer = r;
        }
    }
    return agreeing > group->electorate.voters / 2U ? 0 : found;
}
