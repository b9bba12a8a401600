#include "tools/monitor/trouble.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "tools/monitor/change.h"
#include "tools/monitor/compare.h"
#include "tools/monitor/evidence.h"
#include "tools/monitor/outage.h"
#include "tools/monitor/stages.h"
#include "tools/monitor/words.h"
#include "wire/log/marks.h"

enum {
    FREE_INODES_MIN = 100,     /* a replica with fewer gets a notice */
    ROOM_BYTES_MIN = 64 << 20, /* a replica with less room gets a notice, and so does one ... */
    ROOM_SHARE = 4,            /* ... that cannot grow by such a part of its data beyond that */
    KEPT_MS = 1000,     /* keys that wait so long for a partition without a leader are named */
    REACH_MS = 10000,   /* a leader has so long to find the leader of another group */
    DETOUR_MS = 3000,   /* a shorter detour may come from a few lost packets */
    STALLED_MS = 60000, /* an order that makes no progress for so long is a problem */
};

/* Writes the sentence, and returns true. */
static bool say(char text[PICTURE_REASON_BYTES], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static bool say(char text[PICTURE_REASON_BYTES], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, PICTURE_REASON_BYTES, format, arguments);
    va_end(arguments);
    return true;
}

/* What is looked at. */
struct subject {
    const struct picture *picture;
    const struct picture_group *group;
    const struct picture_replica *replica; /* NULL: the group as a whole */
    const char *name;                      /* "s0.1"; of a group "s0" or "managers" */
    const struct picture_replica *newest;  /* compare_newest */
    const struct picture_replica *listed;  /* compare_common_list */
    struct compare_way_back way_back;      /* compare_find_way_back */
};

/* Whether it is so; then the sentence for it. */
typedef bool finder(const struct subject *of, char text[PICTURE_REASON_BYTES]);

/* Whether an earlier check has found something wrong with the subject or its whole group. That explains a lack of evidence. */
static bool is_explained(const struct subject *of)
{
    for (size_t i = 0; i < of->picture->trouble_count; i++) {
        const struct picture_trouble *found = &of->picture->troubles[i];
        bool is_same = of->replica != NULL && found->replica == of->replica->id;
        if (found->group == of->group->id && (!found->of_replica || is_same))
            return true;
    }
    return false;
}

/* Returns true if an earlier check has found that no member of the group's chain can go on. Then no
 * replica catches up, and starting the members does not help. */
static bool is_chain_damaged(const struct subject *of)
{
    for (size_t i = 0; i < of->picture->trouble_count; i++) {
        const struct picture_trouble *found = &of->picture->troubles[i];
        if (found->group == of->group->id && found->kind == TROUBLE_CHAIN_DAMAGED)
            return true;
    }
    return false;
}

/* --- what hides the cluster ---------------------------------------------------------------------
 */

static bool replica_refuses_key(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->state == PICTURE_REFUSED &&
           say(text, "cannot see %s: it %s", of->name, of->replica->refusal);
}

static bool is_foreign(const struct picture *picture, const struct picture_replica *replica)
{
    return replica->cluster != 0 && picture->cluster != 0 && replica->cluster != picture->cluster;
}

static bool say_both_clusters(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return say(text, "%s: cluster %016" PRIx64 " answers there, not %016" PRIx64, of->name,
               of->replica->cluster, of->picture->cluster);
}

/* It counts as the managers' problem. A refused key has explained it already. */
static bool cluster_is_unseen(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX];
    if (!of->picture->is_unseen || of->group->id != WIRE_GROUP_MANAGERS ||
        of->picture->trouble_count > 0)
        return false;
    for (wire_replica r = 0; r < of->group->replica_count; r++) {
        const struct wire_sender *sender = &of->group->replicas[r].sender;
        if (is_foreign(of->picture, &of->group->replicas[r]))
            return false;
        if (of->group->replicas[r].state == PICTURE_STRANGER)
            return say(text, "cannot see the cluster: an address is that of %s%s",
                       wire_node_text(sender->group, sender->replica, other),
                       sender->role == WIRE_ROLE_API ? "" : " for its peers");
    }
    return say(text, "cannot see the cluster: wrong addresses, or all nodes are down");
}

static bool manager_is_of_other_cluster(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->group->id == WIRE_GROUP_MANAGERS && is_foreign(of->picture, of->replica) &&
           say_both_clusters(of, text);
}

/* --- groups ------------------------------------------------------------------------------------
 */

static bool any_says(const struct picture_group *group, const char *figure)
{
    bool says = false;
    for (wire_replica r = 0; r < group->replica_count; r++)
        says |= picture_figure(&group->replicas[r], figure).value != 0;
    return says;
}

static bool group_lost_chain(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return any_says(of->group, "chain.lost") &&
           say(text, "%s: no replica that is up has all acknowledged writes", of->name);
}

/* The keeper finds damage among the chosen slots, and a chain's forwarder beyond them. */
static uint64_t damaged_slot(const struct picture_replica *replica)
{
    uint64_t chosen = picture_figure(replica, "acceptor.damaged_slot").value;
    return chosen != 0 ? chosen : picture_figure(replica, "chain.damaged_slot").value;
}

static bool awaits_repair(const struct picture_replica *replica)
{
    return (damaged_slot(replica) != 0 ||
            picture_figure(replica, "acceptor.stateless").value != 0) &&
           picture_figure(replica, "fetch.bytes").value == 0;
}

/* A member that is down may be sound, so all that had every write must have said otherwise. */
static bool group_has_damaged_chain(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    uint64_t whole = 0;
    uint64_t damaged = 0;
    for (wire_replica r = 0; r < of->group->replica_count; r++) {
        const struct picture_replica *replica = &of->group->replicas[r];
        if (replica->ballot.round == of->group->leader_round)
            whole |= picture_figure(replica, "chain.whole_members").value;
        damaged |= (uint64_t)awaits_repair(replica) << r;
    }
    return whole != 0 && (whole & ~damaged) == 0 &&
           say(text, "%s: each replica that had all acknowledged writes is damaged", of->name);
}

static bool managers_await_bootstrap(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return any_says(of->group, "acceptor.awaits_bootstrap") &&
           !any_says(of->group, "acceptor.admitted") &&
           say(text, "%s: their directories hold no cluster", of->name);
}

static bool group_has_old_managers(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return any_says(of->group, "chain.old_managers") &&
           say(text, "%s: the managers know an older chain than its replicas", of->name);
}

/* Its leader says so, or it would have a majority if those with full disks could store. */
static bool group_refuses_writes(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    unsigned full = 0, able = 0;
    for (wire_replica r = 0; r < of->group->replica_count; r++) {
        full += of->group->replicas[r].is_full;
        able += of->group->replicas[r].is_full || of->group->replicas[r].votes;
    }
    bool stops = of->group->majority_lost && full > 0 && able > of->group->electorate.voters / 2u;
    return (stops || any_says(of->group, "proposer.full") || any_says(of->group, "health.full")) &&
           say(text, "%s: writes are refused, the disks %s", of->name,
               any_says(of->group, "state.lacks_inodes") ? "have no free inodes" : "are full");
}

/* See smr/keeper/only_voter.c. */
static bool group_lacks_only_voter(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    const struct picture_group *group = of->group;
    const struct wire_electorate *electorate = &group->electorate;
    const struct picture_replica *first = &group->replicas[0];
    char name[WIRE_NODE_TEXT_MAX];
    unsigned voters = 0;
    unsigned unpromised = 0;
    for (wire_replica r = 1; r < group->replica_count; r++) {
        const struct picture_replica *other = &group->replicas[r];
        struct picture_number round = picture_figure(other, "acceptor.promised_round");
        bool votes = other->state == PICTURE_UP && other->votes && !other->in_chain;
        voters += votes;
        unpromised += votes && r < electorate->before && round.known &&
                      wire_electorate_is_after(electorate, round.value);
    }
    if (voters == 0 || wire_electorate_keepers(electorate) != 1 ||
        (electorate->before == 1 && group->has_leader) ||
        !(first->state == PICTURE_SILENT || (first->state == PICTURE_UP && !first->votes)))
        return false;
    wire_node_text(group->id, 0, name);
    if (electorate->before == 0)
        return say(text, "%s: its only voter %s is missing", of->name, name);
    return say(text, "%s: its change needs %s%s", of->name, name,
               wire_electorate_rules_out_loss(electorate, unpromised)
                   ? "; the others hold all writes"
                   : ", which alone may hold the newest writes");
}

static bool group_stopped(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->group->majority_lost && !is_chain_damaged(of) &&
           say(text, "%s: majority lost", of->name);
}

/* The leader may be where nobody was asked. */
static bool group_lacks_leader(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    for (wire_replica r = 0; r < of->group->replica_count; r++) {
        if (of->group->replicas[r].state == PICTURE_UNKNOWN)
            return false;
    }
    return !of->group->has_leader && !of->group->majority_lost && !of->group->is_unseen &&
           !of->group->has_unseen_leader && say(text, "%s: no leader", of->name);
}

static bool leader_is_unseen(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char leader[WIRE_NODE_TEXT_MAX];
    return of->group->has_unseen_leader &&
           say(text, "%s does not answer this machine, but its group still follows it",
               picture_leader_name(of->group, leader));
}

static bool group_passes_no_write(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->group->has_leader && of->group->takes_writes == PICTURE_UNPROVED &&
           !is_explained(of) && say(text, "%s: a write does not get through", of->name);
}

static bool order_stalls(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char age[WORDS_BYTES];
    bool is_of_slots = of->group->id == WIRE_GROUP_MANAGERS && !change_is_under_way(of->group);
    uint64_t idle_ms =
        is_of_slots ? stages_idle_ms(of->picture) : change_idle_ms(of->picture, of->group);
    return idle_ms >= STALLED_MS &&
           say(text, "%s: the change of %s has made no progress for %s", of->name,
               is_of_slots ? "partitions" : "replicas", words_age(age, idle_ms));
}

static bool group_gives_no_map(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->group->id == WIRE_GROUP_MANAGERS && of->picture->map_problem != NULL &&
           !of->group->majority_lost && !of->group->is_unseen &&
           say(text, "managers: %s", of->picture->map_problem);
}

/* It is the cluster's problem, and counts as the managers'. */
static bool slots_lack_one_owner(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    int64_t surplus = of->group->id == WIRE_GROUP_MANAGERS ? compare_slots(of->picture) : 0;
    if (surplus < 0)
        return say(text, "no partition owns %" PRId64 " of the %d hash slots", -surplus,
                   WIRE_HASH_SLOT_COUNT);
    return surplus > 0 && say(text, "several partitions own %" PRId64 " of the %d hash slots",
                              surplus, WIRE_HASH_SLOT_COUNT);
}

/* It counts as the managers' problem, since they hold its lock. */
static bool restore_is_unfinished(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(picture_best(of->group), "map.restoring").value != 0 &&
           say(text, "a restore has not ended, so keys may be missing");
}

/* See smr/api/quest.h. With all replicas up it does not wait, or an older version is the reason. */
static bool group_waits_for_features(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->group->has_leader && of->group->up_count < of->group->replica_count &&
           compare_pending_features(of->group) != 0 &&
           say(text, "%s: newer calls wait until each replica has been up since the upgrade",
               of->name);
}

/* For commands over several partitions that another one has to decide. */
static bool group_keeps_keys(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    const struct picture_replica *best = picture_best(of->group);
    struct picture_number home = picture_figure(best, "deals.oldest_home");
    uint64_t keys = picture_figure(best, "deals.oldest_home_keys").value;
    const struct picture_group *other =
        picture_group(of->picture, home.value); /* NULL: not asked */
    bool led =
        other == NULL || other->has_unseen_leader || (other->has_leader && !other->majority_lost);
    struct span first;
    char key[32];
    /* The age is in log time, which stands still while the partition is idle. */
    uint64_t age_ms = picture_figure(best, "deals.oldest_ms").value +
                      picture_figure(best, "applier.idle_ms").value;
    if (!home.known || age_ms < (led ? WIRE_DEAL_STUCK_MS : KEPT_MS) ||
        !picture_text(best, "deals.oldest_key", &first))
        return false;
    return say(text, "%s: %" PRIu64 " %s for s%" PRIu64 "%s (%s'%s')", of->name, keys,
               keys == 1 ? "key waits" : "keys wait", home.value,
               led ? "" : ", which has no leader", keys == 1 ? "" : "first ",
               words_safe(key, sizeof key, first));
}

/* --- replicas ----------------------------------------------------------------------------------
 */

static bool replica_lacks_address(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->state == PICTURE_UNKNOWN &&
           say(text, "%s: its address was not given", of->name);
}

static bool replica_is_silent(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->state == PICTURE_SILENT && say(text, "%s does not answer", of->name);
}

static bool replica_is_stranger(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX];
    if (of->replica->state != PICTURE_STRANGER)
        return false;
    if (is_foreign(of->picture, of->replica))
        return of->group->id != WIRE_GROUP_MANAGERS && say_both_clusters(of, text);
    wire_node_text(of->replica->sender.group, of->replica->sender.replica, other);
    if (of->replica->sender.role != WIRE_ROLE_API)
        return say(text, "%s: its address is that of %s for its peers", of->name, other);
    return say(text, "%s: %s answers at its address", of->name, other);
}

static bool replica_is_garbled(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->state == PICTURE_GARBLED &&
           say(text, "%s: its answer makes no sense", of->name);
}

static bool replica_is_left_over(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return stages_is_left_over(of->picture, of->replica) &&
           say(text, "%s is of an earlier incarnation of its partition, and takes no part",
               of->name);
}

static bool replica_is_too_old(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return of->replica->is_too_old &&
           say(text, "%s runs an older version than its group needs, and takes no part", of->name);
}

static bool replica_runs_older_version(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX], version[PICTURE_REASON_BYTES / 2];
    struct span said;
    return !of->replica->is_too_old && compare_is_older(of->replica, of->newest) &&
           picture_text(of->replica, "replica.version", &said) &&
           say(text, "%s runs an older version than %s: %s", of->name,
               wire_node_text(of->newest->group, of->newest->id, other),
               words_safe(version, sizeof version, said));
}

/* One notice stands for the cluster, at the first group that has the setting. */
static bool way_back_is_open(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    bool is_open = of->way_back.node != NULL && of->way_back.node->group == of->group->id;
    for (size_t g = 0; is_open && g < of->picture->group_count; g++)
        is_open = !compare_has_closed(&of->way_back, &of->picture->groups[g]);
    return is_open && say(text, "the cluster can go back to %s", of->way_back.release);
}

static bool group_closed_way_back(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return compare_has_closed(&of->way_back, of->group) &&
           say(text, "%s cannot go back to %s: later features are enabled", of->name,
               of->way_back.release);
}

static bool replica_may_close_way_back(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX];
    const struct compare_way_back *way = &of->way_back;
    return compare_may_close(way, of->replica) &&
           say(text, "%s lacks --compatible_with %s, which %s has", of->name, way->release,
               wire_node_text(way->node->group, way->node->id, other));
}

static bool replica_lacks_room(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    if (picture_figure(of->replica, "state.lacks_inodes").known)
        return say(text,
                   "%s has no free inodes left on its disk: remove other programs' files there",
                   of->name);
    if (of->replica->is_full)
        return say(text, "%s has no room left on its disk", of->name);
    return of->replica->is_low &&
           say(text, "%s has little room left on its disk, and refuses writes", of->name);
}

static bool replica_cannot_save(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "checkpoint.failing").value != 0 &&
           say(text, "%s has no %s for its checkpoint", of->name,
               picture_figure(of->replica, "state.lacks_inodes").known ? "free inodes" : "room");
}

/* The room is compared with the replica's own data, so a large disk that others have nearly filled raises no alarm. */
static bool replica_has_little_room(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char bytes[WORDS_BYTES];
    struct picture_number limit = picture_figure(of->replica, "state.value_bytes_max");
    struct picture_number room = picture_figure(of->replica, "state.room_bytes");
    uint64_t data_bytes = picture_figure(of->replica, "kv.bytes").value;
    struct picture_number inodes = picture_figure(of->replica, "disk.free_inodes");
    if (of->replica->is_full || of->replica->is_low ||
        picture_figure(of->replica, "state.lacks_inodes").known)
        return false;
    if (inodes.known && inodes.value < FREE_INODES_MIN)
        return say(text,
                   "%s has only %" PRIu64
                   " free inodes on its disk: remove other programs' files there",
                   of->name, inodes.value);
    if (limit.known)
        return say(text, "%s has room only for values of up to %s", of->name,
                   words_bytes(bytes, limit));
    return room.known && room.value < ROOM_BYTES_MIN + data_bytes / ROOM_SHARE &&
           say(text, "%s has room for only %s more", of->name, words_bytes(bytes, room));
}

static bool replica_lacks_room_to_convert(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char bytes[WORDS_BYTES];
    struct picture_number lacks = picture_figure(of->replica, "state.conversion_lacks_bytes");
    return lacks.known && say(text, "%s needs %s more to convert its state to sorted files",
                              of->name, words_bytes(bytes, lacks));
}

static bool replica_waits_for_disk(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char age[WORDS_BYTES];
    uint64_t wait_us = evidence_disk_stall_us(of->replica);
    return wait_us != 0 &&
           say(text, "%s has waited for its disk for %s", of->name, words_age(age, wait_us / 1000));
}

static bool replica_is_outdated(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "acceptor.doubt").value == WIRE_DOUBT_OUTDATED &&
           say(text, "%s: its disk went back in time; it keeps its data and has stopped", of->name);
}

static bool replica_is_outvoted(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "acceptor.doubt").value == WIRE_DOUBT_DIVERGED &&
           !picture_figure(of->replica, "acceptor.is_ahead").known &&
           say(text, "%s has other data than a majority; it keeps them and has stopped", of->name);
}

static bool replica_is_stranded(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "acceptor.is_stranded").value != 0 &&
           say(text, "%s has other data than its group, has fallen behind, and keeps them",
               of->name);
}

/* In its own words, if it has any. */
static bool replica_has_no_vote(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    struct span standing;
    char words[PICTURE_REASON_BYTES / 2]; /* no byte that a terminal must not get */
    if (of->replica->state != PICTURE_UP || of->replica->votes || of->replica->is_full ||
        of->replica->is_too_old || picture_figure(of->replica, "acceptor.doubt").known)
        return false;
    if (!picture_text(of->replica, "acceptor.standing", &standing))
        return say(text, "%s may not vote yet", of->name);
    return say(text, "%s may not vote yet: %s", of->name,
               words_safe(words, sizeof words, standing));
}

static bool replica_lost_state(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "acceptor.stateless").value != 0 &&
           say(text, "%s lacks its state, and fetches it from another replica", of->name);
}

static bool replica_is_damaged(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    uint64_t slot = damaged_slot(of->replica);
    return slot != 0 && say(text, "%s: slot %" PRIu64 " of its log is damaged", of->name, slot);
}

static bool replica_is_ahead_of_chain(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return (picture_figure(of->replica, "chain.ahead").value != 0 ||
            picture_figure(of->replica, "acceptor.is_ahead").known) &&
           say(text, "%s has acknowledged writes that its chain lacks", of->name);
}

static bool replica_is_outside_chain(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    struct span part; /* a chain keeps a member that is only far away */
    bool is_slow =
        picture_text(of->replica, "slow.part", &part) && !span_equal(part, span_text("network"));
    return of->replica->in_chain && !of->replica->whole && of->replica->votes &&
           evidence_disk_stall_us(of->replica) == 0 && !is_chain_damaged(of) &&
           say(text, "%s is %s its chain", of->name,
               is_slow ? "too slow to be in" : "catching up to rejoin");
}

static bool replica_is_overloaded(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char wait[WORDS_BYTES];
    struct picture_number waits = picture_figure(of->replica, "api.overload_ms");
    waits.value *= 1000;
    return waits.known && say(text, "%s is overloaded: calls wait up to %s for their turn",
                              of->name, words_us(wait, waits));
}

/* Overload explains a replica's waits. */
static bool replica_is_slow(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char wait[WORDS_BYTES], words[WORDS_BYTES];
    struct span part;
    return picture_text(of->replica, "slow.part", &part) &&
           !picture_figure(of->replica, "api.overload_ms").known &&
           say(text, "%s is slow: it waits %s for its %s, far longer than its peers", of->name,
               words_us(wait, picture_figure(of->replica, "slow.wait_us")),
               words_safe(words, sizeof words, part));
}

/* Names a node only if at least half of its group and the managers have other keys. */
static bool replica_has_other_key(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    const struct picture_group *groups[] = {picture_group(of->picture, WIRE_GROUP_MANAGERS),
                                            of->group};
    char other[WIRE_NODE_TEXT_MAX] = "";
    int lead = 0;
    for (size_t i = groups[0] == NULL || groups[0] == of->group; i < 2; i++) {
        for (wire_replica id = 0; id < groups[i]->replica_count; id++) {
            const struct picture_replica *peer = &groups[i]->replicas[id];
            const bool differs = compare_share_no_key(of->replica, peer);
            lead += differs ? -1 : peer->state == PICTURE_UP;
            if (differs)
                wire_node_text(peer->group, id, other);
        }
    }
    return other[0] != '\0' && lead <= 0 &&
           say(text, "%s has another cluster.key than %s: they share no key", of->name, other);
}

/* Though both are up. A peer that waits for its disk answers nothing, whatever the network does.
 * Added replicas talk to the other followers only once they have their seats. */
static bool replica_hears_nothing(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX], figure[WIRE_FIGURE_NAME_MAX];
    const struct picture_number age = picture_figure(of->replica, "acceptor.seats_age_ms");
    if (age.known && age.value < PICTURE_SILENCE_MS)
        return false;
    for (wire_replica peer = 0; peer < of->group->replica_count && peer < of->group->needed;
         peer++) {
        snprintf(figure, sizeof figure, "peer_%u.silent_ms", peer);
        if (of->group->replicas[peer].state == PICTURE_UP &&
            evidence_disk_stall_us(&of->group->replicas[peer]) == 0 &&
            !compare_share_no_key(of->replica, &of->group->replicas[peer]) &&
            picture_figure(of->replica, figure).value >= PICTURE_SILENCE_MS)
            return say(text, "%s hears nothing from %s: see its log", of->name,
                       wire_node_text(of->replica->group, peer, other));
    }
    return false;
}

static bool replica_differs(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX];
    wire_replica peer = 0;
    wire_slot slot = evidence_difference(of->group, of->replica, &peer);
    return slot != 0 && say(text, "%s has other data than %s at slot %" PRIu64, of->name,
                            wire_node_text(of->group->id, peer, other), slot);
}

static bool replica_kept_diverged_files(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "disk.has_diverged").value != 0 &&
           say(text, "%s had other data than its group, and has set them aside", of->name);
}

static bool is_catching_up(const struct picture_replica *replica)
{
    return picture_figure(replica, "fetch.bytes").value > 0 ||
           replica->lag.value > WIRE_WINDOW_SLOTS;
}

static bool replica_is_behind(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    bool group_waits = of->group->takes_writes == PICTURE_UNPROVED ||
                       !(of->group->has_leader || of->group->has_unseen_leader);
    if (of->replica->state == PICTURE_UP && group_waits && is_catching_up(of->replica) &&
        !is_chain_damaged(of))
        return say(text, "%s is catching up, and its group may wait for that", of->name);
    return of->replica->state == PICTURE_UP && of->replica->is_current == PICTURE_UNPROVED &&
           of->group->takes_writes == PICTURE_PROVED && !is_explained(of) &&
           say(text, "%s has not shown that it has its group's latest writes", of->name);
}

static bool replica_has_bad_topology(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "topology.malformed").value != 0 &&
           say(text, "%s cannot decode the topology that the managers send", of->name);
}

/* Whether the group has had the same leader for REACH_MS. Released programs tell their uptime only. */
static bool has_steady_leader(const struct picture_group *group)
{
    if (group == NULL || !group->has_leader || group->majority_lost)
        return false;
    struct picture_number led = picture_figure(picture_best(group), "api.leading_ms");
    return (led.known ? led : picture_figure(picture_best(group), "process.uptime_ms")).value >=
           REACH_MS;
}

/* Whether the subject leads, and the leaders of both groups had time to find each other. */
static bool should_reach(const struct subject *of, uint64_t group)
{
    return of->replica == picture_best(of->group) && has_steady_leader(of->group) &&
           has_steady_leader(picture_group(of->picture, group));
}

static bool takes_detour(const struct subject *of, bool to_managers,
                         char text[PICTURE_REASON_BYTES])
{
    char leader[WIRE_NODE_TEXT_MAX], relay[WIRE_NODE_TEXT_MAX];
    uint32_t group = (uint32_t)picture_figure(of->replica, "detour.group").value;
    if (picture_figure(of->replica, "detour.age_ms").value < DETOUR_MS ||
        (group == WIRE_GROUP_MANAGERS) != to_managers)
        return false;
    wire_node_text(group, (wire_replica)picture_figure(of->replica, "detour.leader_replica").value,
                   leader);
    wire_node_text(group, (wire_replica)picture_figure(of->replica, "detour.relay_replica").value,
                   relay);
    return say(text, "%s cannot reach %s; %s forwards its calls", of->name, leader, relay);
}

static bool leader_misses_managers(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    if (takes_detour(of, true, text))
        return true;
    struct picture_number reaches = picture_figure(of->replica, "topology.managers_reachable");
    return reaches.known && reaches.value == 0 && should_reach(of, WIRE_GROUP_MANAGERS) &&
           say(text, "%s leads, but does not reach the managers", of->name);
}

static bool leader_misses_partition(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    if (takes_detour(of, false, text))
        return true;
    uint64_t partition = picture_figure(of->replica, "probe.partition").value;
    return picture_figure(of->replica, "probe.unanswered_ms").value >= REACH_MS &&
           should_reach(of, partition) &&
           say(text, "%s leads, but does not reach the leader of s%" PRIu64, of->name, partition);
}

static bool replica_has_bad_list(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return picture_figure(of->replica, "keys.list_is_bad").value != 0 &&
           say(text, "%s cannot read its list of clients, and uses the one before", of->name);
}

static bool replica_has_other_list(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    char other[WIRE_NODE_TEXT_MAX];
    return compare_has_other_list(of->replica, of->listed) &&
           say(text, "%s has another list of clients than %s", of->name,
               wire_node_text(of->listed->group, of->listed->id, other));
}

static bool group_has_engine_down(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return outage_find_down(of->picture, of->group->id, text);
}

static bool group_has_engine_left(const struct subject *of, char text[PICTURE_REASON_BYTES])
{
    return outage_find_left(of->picture, of->group->id, text);
}

/* --- all ---------------------------------------------------------------------------------------
 */

static const struct check {
    const char *word;   /* for programs */
    const char *remedy; /* for people */
    bool of_replica;    /* asked of each replica, else of each group */
    finder *find;       /* whether it is so */
} checks[] = {
#define X(name, word, scope, find, remedy) [TROUBLE_##name] = {word, remedy, scope, find},
    TROUBLES(X)
#undef X
#define X(name, word, scope, find, remedy) [NOTICE_##name] = {word, remedy, scope, find},
        NOTICES(X)
#undef X
};

const char *trouble_word(enum trouble_kind kind)
{
    return checks[kind].word;
}

const char *trouble_remedy(enum trouble_kind kind)
{
    return checks[kind].remedy;
}

const char *trouble_name(const struct picture_trouble *trouble, char text[WIRE_NODE_TEXT_MAX])
{
    return trouble->of_replica ? wire_node_text(trouble->group, trouble->replica, text)
                               : picture_group_name(trouble->group, text);
}

static void add(struct picture *picture, const struct picture_trouble *trouble)
{
    bool is_notice = trouble->kind >= TROUBLE_KIND_COUNT;
    struct picture_trouble **list = is_notice ? &picture->notices : &picture->troubles;
    size_t *count = is_notice ? &picture->notice_count : &picture->trouble_count;
    *list = wire_realloc(*list, (*count + 1) * sizeof **list);
    (*list)[(*count)++] = *trouble;
}

/* of: has all but the replica and the name. */
static void check_group(struct picture *picture, enum trouble_kind kind, struct subject of)
{
    const struct check *check = &checks[kind];
    const struct picture_group *group = of.group;
    struct picture_trouble trouble = {
        .kind = kind, .group = group->id, .of_replica = check->of_replica};
    wire_replica count = check->of_replica ? group->needed : 1;
    char name[WIRE_NODE_TEXT_MAX];
    for (wire_replica r = 0; r < count && r < group->replica_count; r++) {
        trouble.replica = r;
        of.replica = check->of_replica ? &group->replicas[r] : NULL;
        of.name =
            check->of_replica ? trouble_name(&trouble, name) : picture_group_title(group->id, name);
        if (check->find(&of, trouble.text))
            add(picture, &trouble);
    }
}

void trouble_find(struct picture *picture)
{
    struct subject of = {.picture = picture,
                         .newest = compare_newest(picture),
                         .listed = compare_common_list(picture),
                         .way_back = compare_find_way_back(picture)};
    picture->trouble_count = picture->notice_count = 0;
    for (int kind = 0; kind < NOTICE_KIND_END; kind++) {
        for (size_t g = 0; g < picture->group_count; g++) {
            of.group = &picture->groups[g];
            check_group(picture, (enum trouble_kind)kind, of);
        }
    }
    picture->healthy = picture->trouble_count == 0;
    if (!picture->healthy)
        memcpy(picture->reason, picture->troubles[0].text, sizeof picture->reason);
}
