/* The picture of a cluster: what all nodes said of themselves at about one moment, put together.
 *
 * Pure: made out of answers, drawn elsewhere (render.h), so that every view shows the same
 * judgement of who leads, who is missing and how many more failures each group can take. Nothing
 * here trusts what a node says beyond itself: an answer that makes no sense, or that comes from
 * another node than the one expected at that address, counts as none.
 *
 * One thread. */
#ifndef MADKV_MONITOR_PICTURE_H
#define MADKV_MONITOR_PICTURE_H

#include "client/net/ask.h"
#include "client/redis/engine/rules/pairs.h"
#include "wire/base/figures.h"
#include "wire/cluster/map.h"

#define PICTURE_SILENCE_MS 10000 /* a peer that is up speaks more often (actors/net/link.h) */
#define PICTURE_REASON_BYTES 80 /* of a reason, with the NUL: fits a line */

/* How asking a replica went. The words stand in the JSON. */
#define PICTURE_STATES(X)                                                                          \
    X(UNKNOWN, "unknown")   /* it was not asked: nobody gave its address */                        \
    X(SILENT, "silent")     /* no answer in time */                                                \
    X(REFUSED, "refused")   /* it turns this program's key down, or requires one */                \
    X(STRANGER, "stranger") /* somebody else answers at its address */                             \
    X(GARBLED, "garbled")   /* the answer makes no sense */                                        \
    X(UP, "up")

enum picture_state {
#define X(name, text) PICTURE_##name,
    PICTURE_STATES(X)
#undef X
};

/* What a replica says it is. The words stand in the JSON. */
#define PICTURE_ROLES(X)                                                                           \
    X(NONE, NULL) /* not known: it is not up, or its proposer is stuck */                          \
    X(FOLLOWER, "follower")                                                                        \
    X(CANDIDATE, "candidate")                                                                      \
    X(LEADER, "leader")

enum picture_role {
#define X(name, text) PICTURE_ROLE_##name,
    PICTURE_ROLES(X)
#undef X
};

/* A figure that may be missing. */
struct picture_number {
    bool known;     /* somebody said it */
    uint64_t value; /* if known; else 0 */
};

/* What the empty command shows (evidence.h). */
enum picture_evidence {
    PICTURE_UNTESTED, /* nothing: the group's leader is of a version without one */
    PICTURE_PROVED,
    PICTURE_UNPROVED,
};

struct picture_replica {
    uint32_t group;                      /* partition, or WIRE_GROUP_MANAGERS */
    wire_replica id;                     /* which replica of it */
    char address[WIRE_ADDRESS_TEXT_MAX]; /* where it was asked; empty: nowhere */
    enum picture_state state;            /* only of UP the fields behind `sender` say anything */
    struct wire_sender sender;           /* of UP and STRANGER: who answered */
    uint64_t cluster;                    /* likewise: of which cluster; 0: it did not say */
    const char *refusal;                 /* of REFUSED: why, a static text */
    enum picture_role role;              /* as it says itself */
    bool votes;                          /* its disk may vote, and can; or see is_vote_unknown */
    bool is_vote_unknown;                /* its acceptor did not answer in time: do not count on `votes` */
    bool is_full;                        /* it cannot, for want of room */
    bool is_low;                         /* it may vote, but refuses writes for want of room */
    bool is_too_old;                     /* its program lacks a feature that its group uses */
    enum picture_evidence is_current;    /* it has applied a recent empty command, and has the leader's data */
    bool in_chain;                       /* it runs chain replication */
    bool whole;                          /* of a chain: it is a member that has all it must have */
    struct wire_ballot ballot;           /* newest leader it knows; of a leader: its own */
    struct picture_number pid;           /* process */
    struct picture_number chosen;        /* it knows slots up to it to be chosen */
    struct picture_number applied;       /* slots up to it are in its state */
    struct picture_number lag;           /* slots its state is behind what its group has chosen */
    struct wire_writer figures;          /* all it said: wire/base/figures.h, checked; owned */
    struct wire_writer activity;         /* except for these figures (top.h); owned */
};

struct picture_group {
    uint32_t id;                   /* partition, or WIRE_GROUP_MANAGERS */
    uint8_t replica_count;         /* seats in use */
    struct wire_electorate electorate; /* the newest that a replica knows, without its disks */
    uint8_t wish;                  /* voters that it is to have */
    uint8_t needed;                /* the first so many seats count; the others join or leave */
    unsigned up_count;             /* replicas that are UP */
    unsigned can_lose;             /* replicas that may fail before the group stops */
    bool majority_lost;            /* too few are up to go on, however those not asked are; of a
                                    * chain: no member is */
    bool is_unseen;                /* this program cannot tell whether the group works */
    enum picture_evidence takes_writes; /* an empty command has just passed */
    bool has_leader;               /* somebody says it leads */
    bool has_unseen_leader;        /* its leader answers a follower, but not this program */
    wire_replica leader;           /* who, by the highest ballot; if one of these two is true */
    uint64_t leader_round;         /* of the newest ballot anybody knows */
    struct picture_number chosen;  /* the highest anybody knows */
    struct picture_number applied; /* by the leader, else the highest */
    struct picture_number lag;     /* the greatest */
    struct picture_replica replicas[WIRE_REPLICA_COUNT_MAX]; /* the first replica_count */
};

/* An engine of madkv-redis, as its pairs describe it. */
struct picture_engine {
    char name[ENGINE_NAME_BYTES];      /* as --engine has it */
    uint32_t group;                    /* the partition that holds it */
    char owner[WIRE_ADDRESS_TEXT_MAX]; /* where its owner accepts links; empty: it has none */
    uint64_t pid;                      /* of that madkv-redis */
    uint64_t memory_bytes, keys;       /* as its last owner told */
    uint64_t snapshot_bytes;           /* a takeover loads these ... */
    uint64_t log_bytes, log_records;   /* ... and these */
    bool is_unserved;                  /* no owner serves it, and that is not on purpose */
    uint64_t stage;                    /* if is_unserved: its last enum engine_stage */
};

/* A backup that follows the cluster. */
struct picture_follower {
    uint64_t began_ms;   /* when its directory was made, which names it; 0: not known */
    uint64_t lag_ms;     /* the age of its newest moment that can be restored */
    uint64_t silence_ms; /* since a server heard it last */
    uint64_t problems;   /* bits of enum wire_follower_problem */
};

struct picture {
    bool healthy;                      /* there is no trouble */
    char reason[PICTURE_REASON_BYTES]; /* text of the worst trouble; healthy: empty */
    struct picture_trouble *troubles;  /* all that is wrong, the worst first (trouble.h); owned */
    size_t trouble_count;              /* how many */
    struct picture_trouble *notices;   /* what is worth knowing, but not wrong (trouble.h); owned */
    size_t notice_count;               /* how many */
    uint64_t cluster;                  /* 0: nobody knows */
    bool is_unseen;                    /* no node has answered yet: the addresses may be wrong */
    bool servers_known;                /* else the managers gave no map, and servers may be missing */
    const char *map_problem;           /* why they gave none; NULL: they did, or there are none */
    bool has_activity;                 /* the nodes were asked what clients do */
    bool notes_backups;                /* the managers can tell when the last complete one was made */
    struct picture_number backup_age_s; /* how long ago that was; unknown: they know of none */
    struct picture_number backup_lag_ms; /* the highest lag of the followers; unknown: no backup follows */
    uint64_t backup_problems;          /* those of all followers */
    struct picture_follower followers[WIRE_FOLLOWERS_MAX]; /* the backups that follow the cluster */
    size_t follower_count;             /* of those */
    size_t partition_count;            /* groups of servers */
    unsigned replica_count;            /* seats in use, of all groups */
    unsigned up_count;                 /* replicas that are UP, likewise */
    size_t group_count;                /* with that of the managers */
    struct picture_group *groups;      /* the managers if there are any, then by partition; owned */
    struct picture_engine *engines;    /* by name (engines.h); owned */
    size_t engine_count;               /* how many */
};

/* Whom to ask, in the order of the answers. */
struct picture_plan {
    const char **addresses; /* the managers by replica, then the servers by partition and replica */
    size_t manager_count;   /* at most WIRE_REPLICA_COUNT_MAX; 0: a service without managers */
    size_t server_count;    /* at most WIRE_SERVER_COUNT_MAX */
    uint8_t server_rf;      /* 0: no map says it, so that the servers' answers must */
    uint64_t cluster;       /* as the map says; 0: there is none */
    uint64_t home;          /* nodes of other clusters are strangers; 0: as `cluster` */
    const char *map_problem; /* why the managers gave no map; NULL: they did, or there are none */
    uint64_t time_s;         /* now, in seconds since 1970 */
};

/* Puts it together. answers: one per address of the plan; both are only looked at. */
struct picture *picture_new(const struct picture_plan *plan, const struct client_status *answers);
void picture_free(struct picture **self);

/* NULL: the picture has none of that number. */
const struct picture_group *picture_group(const struct picture *self, uint64_t group);
const struct picture_replica *picture_replica(const struct picture *self, uint32_t group, wire_replica id);
/* The replica whose word counts for its group: its leader, else who has applied most. */
const struct picture_replica *picture_best(const struct picture_group *group);
/* The number of that name among a replica's figures. */
struct picture_number picture_figure(const struct picture_replica *replica, const char *name);
/* Likewise a text, as it was sent. False: there is none. */
bool picture_text(const struct picture_replica *replica, const char *name, struct span *text);

/* Names beside those of wire_node_text; each may use `text` as room. For programs: "m", "s3". */
const char *picture_group_name(uint32_t group, char text[WIRE_NODE_TEXT_MAX]);
/* For people: "managers", "s3". */
const char *picture_group_title(uint32_t group, char text[WIRE_NODE_TEXT_MAX]);
/* "s3.1", or "none". */
const char *picture_leader_name(const struct picture_group *group, char text[WIRE_NODE_TEXT_MAX]);

/* Returns true if a replica that is up has left out the figures of its proposer, acceptor or applier. */
bool picture_is_partial(const struct picture *self);
/* Of a replica that is up: whether it votes and takes writes, and a short word for that. */
bool picture_is_fit(const struct picture_replica *replica);
const char *picture_up_text(const struct picture_replica *replica);

/* The words above; NULL for PICTURE_ROLE_NONE. */
const char *picture_state_text(enum picture_state state);
const char *picture_role_text(enum picture_role role);

#endif
