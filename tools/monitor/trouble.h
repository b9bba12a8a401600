/* What is wrong with a cluster: one table for the headline, the exit status, the JSON, the metrics
 * and the alerts.
 *
 * A figure of STATUS that says that something is wrong has a line here. Then everything shows it: a
 * picture is healthy if it has no trouble, its reason is the first one, the JSON lists all, and
 * each is a sample of madkv_problem, for which prometheus/alerts.yml has an alert that needs no
 * change either. Each needs an entry in tools/docs/runbook.md.
 *
 * Pure. One thread. */
#ifndef MADKV_MONITOR_TROUBLE_H
#define MADKV_MONITOR_TROUBLE_H

#include "tools/monitor/picture.h"

/* The worst first: X(NAME, word in JSON and metrics, whether it is of one replica,
 * function that finds it, what to do).
 * What hides the cluster from this program comes first. Then groups that do not work come before
 * replicas that are missing from those that do. A cause that may stop a group precedes STOPPED. */
#define TROUBLES(X)                                                                                \
    X(KEY_REFUSED, "key_refused", true, replica_refuses_key,                                       \
      "give a key that it lists with --key_file, or none if it has no keys")                       \
    X(UNSEEN, "unseen", false, cluster_is_unseen,                                                  \
      "check the hosts and ports in --manager_addrs; start the managers")                          \
    X(OTHER_CLUSTER, "other_cluster", true, manager_is_of_other_cluster,                           \
      "correct --manager_addrs or DNS; or restart with the other one as --cluster")                \
    X(AWAITS_BOOTSTRAP, "awaits_bootstrap", false, managers_await_bootstrap,                       \
      "start them on their data; only for a new, empty cluster run 'madkv-admin bootstrap'")       \
    X(OUTDATED, "outdated", true, replica_is_outdated,                                             \
      "start its group; if this stays, put back any newer disks, then order 'madkv-admin keep'")   \
    X(OUTVOTED, "outvoted", true, replica_is_outvoted,                                             \
      "start the others of its group: they refill it; if they cannot, 'madkv-admin keep' one")     \
    X(CHAIN_LOST, "chain_lost", false, group_lost_chain, "salvage its disks, also replaced ones")  \
    X(CHAIN_DAMAGED, "chain_damaged", false, group_has_damaged_chain,                              \
      "if this stays while all its replicas run, salvage its disks or restore a backup")           \
    X(OLD_MANAGERS, "old_managers", false, group_has_old_managers,                                 \
      "start the managers on their newest directories; else salvage")                              \
    X(REFUSES_WRITES, "refuses_writes", false, group_refuses_writes,                               \
      "free space on these disks; while a majority votes, deletes or a new partition help too")    \
    X(OTHER_KEY, "other_key", true, replica_has_other_key,                                         \
      "give all nodes the same cluster.key, and restart those that had another one")               \
    X(DISK_STALLS, "disk_stalls", true, replica_waits_for_disk,                                    \
      "look for what else uses its disk, or replace the disk")                                     \
    X(ONLY_VOTER, "only_voter", false, group_lacks_only_voter,                                     \
      "start it on its own directory; if that is lost, see only_voter in the runbook")             \
    X(STOPPED, "stopped", false, group_stopped, "start its replicas")                              \
    X(NO_LEADER, "no_leader", false, group_lacks_leader,                                           \
      "wait for some seconds; if it goes on, read its replicas' logs")                             \
    X(LEADER_UNSEEN, "leader_unseen", false, leader_is_unseen,                                     \
      "if it goes on, check the network from this machine to that leader")                         \
    X(DIVERGED, "diverged", true, replica_differs,                                                 \
      "start all its group; if this stays, name the right replica with 'madkv-admin keep'")        \
    X(STRANDED, "stranded", true, replica_is_stranded,                                             \
      "name another replica with 'madkv-admin keep'; if this one is right, salvage it")            \
    X(NO_WRITE, "no_write", false, group_passes_no_write,                                          \
      "read its leader's log; check its replicas' disks and network")                              \
    X(NO_ADDRESS, "no_address", true, replica_lacks_address,                                       \
      "list all managers in --manager_addrs")                                                      \
    X(NO_MAP, "no_map", false, group_gives_no_map,                                                 \
      "start the managers; if all run, read their logs")                                           \
    X(SLOTS_ASTRAY, "slots_astray", false, slots_lack_one_owner,                                   \
      "start each partition on its own directories; else restore a backup")                        \
    X(RESTORING, "restoring", false, restore_is_unfinished,                                        \
      "let it end; if it was interrupted, repeat it or order restore --cancel")                    \
    X(SILENT, "silent", true, replica_is_silent, "start it; if it runs, read its log")             \
    X(STRANGER, "stranger", true, replica_is_stranger,                                             \
      "correct the address, or stop the other node and start it")                                  \
    X(GARBLED, "garbled", true, replica_is_garbled,                                                \
      "correct the address: no MadKV of a known version answers there")                            \
    X(LEFT_OVER, "left_over", true, replica_is_left_over,                                          \
      "restart it with this version, and it joins its partition again")                            \
    X(TOO_OLD, "too_old", true, replica_is_too_old,                                                \
      "upgrade it to the version of the others, and restart it")                                   \
    X(CHECKPOINT_FAILS, "checkpoint_fails", true, replica_cannot_save,                             \
      "free space on its disk, raise its quota, or give it a larger disk")                         \
    X(DISK_FULL, "disk_full", true, replica_lacks_room,                                            \
      "free space on its disk; while it keeps up, deletes or a new partition help too")            \
    X(NO_VOTE, "no_vote", true, replica_has_no_vote,                                               \
      "start the others of its group; its log says what it waits for")                             \
    X(STATE_LOST, "state_lost", true, replica_lost_state,                                          \
      "start the others of its group: it fetches their state; if none has one, salvage")           \
    X(DAMAGED, "damaged", true, replica_is_damaged,                                                \
      "check its disk; a peer that runs repairs the record, and if none has it, salvage")          \
    X(AHEAD, "ahead", true, replica_is_ahead_of_chain,                                             \
      "stop it, keep its directory for salvage, and start it on an empty one")                     \
    X(CATCHES_UP, "catches_up", true, replica_is_outside_chain,                                    \
      "wait: it rejoins by itself, unless it is slow")                                             \
    X(UNHEARD, "unheard", true, replica_hears_nothing,                                             \
      "check the network between the two; its log says more")                                      \
    X(BEHIND, "behind", true, replica_is_behind,                                                   \
      "wait while it catches up; if it goes on, read its log")                                     \
    X(BAD_TOPOLOGY, "bad_topology", true, replica_has_bad_topology,                                \
      "upgrade it; if it has the managers' version, read their logs")                              \
    X(MISSES_MANAGERS, "misses_managers", true, leader_misses_managers,                            \
      "check the network between them, and its --manager_addrs")                                   \
    X(MISSES_PARTITION, "misses_partition", true, leader_misses_partition,                         \
      "check that it can connect to that partition's addresses for clients")                       \
    X(KEYS_WAIT, "keys_wait", false, group_keeps_keys,                                             \
      "start that partition, or mend the network to it: it frees the keys")                        \
    X(ORDER_STALLS, "order_stalls", false, order_stalls,                                           \
      "repeat the command: it says what it waits for")                                             \
    X(BAD_LIST, "bad_list", true, replica_has_bad_list,                                            \
      "copy a good file `clients` to it; its log says what is wrong")                              \
    X(OTHER_LIST, "other_list", true, replica_has_other_list,                                      \
      "copy the newest file `clients` to every node")                                              \
    X(ENGINE_DOWN, "engine_down", false, group_has_engine_down,                                    \
      "do what the log of its madkv-redis says; start one that may become the owner")

/* Notices, in the same form. They leave a cluster healthy, because it serves as it should. */
#define NOTICES(X)                                                                                 \
    X(WAS_DIVERGED, "was_diverged", true, replica_kept_diverged_files,                             \
      "check its memory and disk; then remove the folder `diverged` in its directory")             \
    X(DISK_FILLS, "disk_fills", true, replica_has_little_room,                                     \
      "delete pairs, add a partition, or give it a larger disk")                                   \
    X(OVERLOADED, "overloaded", true, replica_is_overloaded,                                       \
      "its clients take turns; to shorten their wait, send less or add a partition")               \
    X(SLOW, "slow", true, replica_is_slow,                                                         \
      "check its machine; if it is only far away, give all nodes --far_ms")                        \
    X(OLDER_VERSION, "older_version", true, replica_runs_older_version,                            \
      "finish the upgrade: replace its program, and restart it")                                   \
    X(FEATURES_WAIT, "features_wait", false, group_waits_for_features,                             \
      "start all its replicas with this version once")                                             \
    X(CONVERSION_WAITS, "conversion_waits", true, replica_lacks_room_to_convert,                   \
      "free that much on its disk; it serves as before, and goes on by itself")                    \
    X(WAY_BACK_OPEN, "way_back_open", false, way_back_is_open,                                     \
      "to end the upgrade, restart all nodes without compatible_with")                             \
    X(WAY_BACK_AT_RISK, "way_back_at_risk", true, replica_may_close_way_back,                      \
      "give all nodes the same compatible_with, or none")                                          \
    X(WAY_BACK_CLOSED, "way_back_closed", false, group_closed_way_back,                            \
      "keep this version, and restart all nodes without compatible_with")                          \
    X(ENGINE_LEFT, "engine_left", false, group_has_engine_left,                                    \
      "start a madkv-redis with that --engine")

enum trouble_kind {
#define X(name, word, scope, find, remedy) TROUBLE_##name,
    TROUBLES(X)
#undef X
        TROUBLE_KIND_COUNT,
    NOTICE_BEFORE_FIRST = TROUBLE_KIND_COUNT - 1,
#define X(name, word, scope, find, remedy) NOTICE_##name,
    NOTICES(X)
#undef X
        NOTICE_KIND_END
};

struct picture_trouble {
    enum trouble_kind kind;          /* which */
    uint32_t group;                  /* partition, or WIRE_GROUP_MANAGERS */
    bool of_replica;                 /* it is wrong with one replica, not with the group */
    wire_replica replica;            /* if of_replica */
    char text[PICTURE_REASON_BYTES]; /* a sentence for people, safe to show */
};

/* Lists all troubles and notices anew in the picture, whose groups are complete, and sets `healthy` and `reason`. */
void trouble_find(struct picture *picture);

/* "disk_full" */
const char *trouble_word(enum trouble_kind kind);
/* What a person can do about it. */
const char *trouble_remedy(enum trouble_kind kind);
/* "s0.1", or "s0" if it is not of one replica. Returns text. */
const char *trouble_name(const struct picture_trouble *trouble, char text[WIRE_NODE_TEXT_MAX]);

#endif
