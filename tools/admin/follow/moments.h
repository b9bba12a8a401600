/* The directory of a backup that follows its cluster, and which moments it can restore.
 *
 *     DIR/follow              [format, cluster, began, run, quiet id, quiet time]: a small file
 *     DIR/00000007-full/      a backup with --replayable, begun together with log 7
 *     DIR/00000007-log        a piece (tools/admin/replay/piece.h) with chosen slots of all
 *                             partitions. Per record: partition, incarnation, and a list of entries
 *                             (wire/log/entry.h). Slots may come again
 *     DIR/00000007-moments    a piece with the moments that logs up to 7 complete. Per record:
 *                             [id, time, every, run, log bytes, quiet id, quiet time, tags,
 *                              founded with tags, [[slot, incarnation, founded partitions]...]]
 *     DIR/partition-access    the newest list of clients, as in a backup
 *
 * A *moment* is a pause of all partitions (smr/applier/pause.h), with the time of the follower's
 * clock. A *run* is a series of logs without a gap, and has the number of its first one. So a moment
 * can be restored from each full backup of its run that was made before it.
 *
 * While nothing changes, the follower makes no new moment. It notes until when the last one holds:
 * in `follow` at first, and later in the next moment.
 *
 * moments.c has the formats and the pure functions, and moments_read.c reads a whole directory. */
#ifndef MADKV_TOOLS_ADMIN_MOMENTS_H
#define MADKV_TOOLS_ADMIN_MOMENTS_H

#include "tools/admin/follow/listing.h"
#include "tools/admin/replay/piece.h"
#include "wire/base/limits.h"

enum { MOMENTS_NAME_BYTES = 32 };

/* The state of that moment was still the cluster's at that time. */
struct moment_quiet {
    uint64_t id, time_ms;
};

struct moments_head {
    uint64_t cluster;
    uint64_t began_ms; /* when the directory was made */
    uint64_t run;      /* of the newest log */
    struct moment_quiet quiet;
};

struct moment_part {
    wire_slot slot; /* in which the pause began; 0: the partition took no part */
    wire_incarnation incarnation;
    uint32_t partitions; /* as in struct kv_founding */
};

/* What the list keeps of a moment. */
struct moment {
    uint64_t id;        /* of the pause */
    uint64_t time_ms;   /* it has each write that was answered before, and none that began later */
    uint64_t every_ms;  /* the next moment was due after that long */
    uint64_t run;       /* see above */
    uint64_t log_bytes; /* it needs so many of its own log */
    /* Only the list has these. */
    uint64_t until_ms;    /* it holds up to this time */
    uint64_t number;      /* of its files */
    uint64_t offset;      /* of its record */
    wire_slot first_slot; /* of partition 0, which takes part in each pause and so orders them */
    uint64_t
        whole_from;   /* the logs are whole from this number up to it; UINT64_MAX: its own is not */
    uint64_t hole_ms; /* lost moments follow it from this time on; 0: none does */
};

struct moment_record {
    struct moment moment;
    struct moment_quiet quiet; /* of an earlier moment */
    bool has_tags, founded_tags;
    uint32_t partition_count;
    struct moment_part parts[WIRE_PARTITION_COUNT_MAX];
};

/* A complete full backup. */
struct moments_full {
    uint64_t number;
    wire_slot first_slot; /* as of a moment */
    uint64_t time_s;
};

/* All arrays are in the order in which the follower has written them, whatever its clock did. */
struct moments {
    const char *path;
    struct moments_head head;
    struct moment *list;
    size_t count;
    struct moments_full *fulls;
    size_t full_count;
    uint64_t oldest, newest; /* numbers of its files; 0: there is none */
    uint64_t whole_from;     /* the logs are whole from this number on */
    struct listing listing;  /* of all its files */
    bool is_open;            /* the newest file of moments has no seal, or is ahead of its log */
    uint64_t open_bytes;     /* then so many of its bytes hold moments that the log has */
    size_t ahead_count;      /* moments behind those, which are not in the list */
    bool has_damage;         /* some file could not be read, and that was said */
};

/* --- files: an int is an exit status, and the function has said why unless it is 0 ------------- */

/* kind: "full", "log" or "moments". Returns name. */
char *moments_name(uint64_t number, const char *kind, char name[MOMENTS_NAME_BYTES]);
char *moments_full_path(const char *path, uint64_t number, char full[PATH_MAX]);
/* kind: "log" or "moments". */
void moments_open_piece(const struct moments *self, uint64_t number, const char *kind,
                        struct piece *piece);

bool moments_are_in(const char *path);
int moments_write_head(const char *path, const struct moments_head *head);
/* Leaves *head empty unless it returns WIRE_OK. */
enum wire_error moments_read_head(const char *path, struct moments_head *head);
/* Reads all but the logs and the pairs; of those it checks that none is missing or cut short. What
 * an ordinary copy explains is no damage (listing.h). The caller always calls moments_free. */
int moments_read(struct moments *self, const char *path);
void moments_free(struct moments *self);

int moments_write_record(struct piece *piece, const struct moment_record *record);
/* As piece_next. */
bool moments_next_record(struct piece *piece, struct moment_record *record);
int moments_read_record(const struct moments *self, const struct moment *moment,
                        struct moment_record *record);

struct moments_slots {
    uint32_t partition;
    wire_incarnation incarnation;
    struct span entries;
};

int moments_write_slots(struct piece *log, const struct moments_slots *slots);
/* As piece_next. */
bool moments_next_slots(struct piece *log, struct moments_slots *slots);

/* --- the list: these are pure ----------------------------------------------------------------- */

/* Returns the newest full backup with a number below `below` that leads to the moment, or NULL. */
const struct moments_full *moments_full_for(const struct moments *self, const struct moment *moment,
                                            uint64_t below);
/* Notes that only so many bytes of that log can be read. */
void moments_break_log(struct moments *self, uint64_t number, uint64_t sound_bytes);
/* Drops the moments to which no full backup leads. */
void moments_keep_restorable(struct moments *self);
/* Returns true if the time is so near behind the moment that no other moment was due. */
bool moment_covers(const struct moment *moment, uint64_t time_ms);

struct moments_choice {
    const struct moment *found;       /* NULL: none covers the time, or two do */
    const struct moment *one, *other; /* then those two, or the nearest ones before and after it */
    bool is_ambiguous;                /* two do, because the clock was set back */
};

/* Finds the last moment up to that time. */
struct moments_choice moments_choose(const struct moments *self, uint64_t time_ms);
/* Returns the number of the oldest files that are needed to restore so much of the latest time.
 * Only time with moments counts, so neither an outage nor a clock that jumps ages them. Returns 0 if
 * there is less of that time. Call moments_keep_restorable first. */
uint64_t moments_oldest_needed(const struct moments *self, uint64_t keep_ms);
/* Likewise for the moments of so many full backups. */
uint64_t moments_oldest_of_fulls(const struct moments *self, uint64_t count);
/* Returns the reason why moments_keep_restorable has left no moment. */
const char *moments_why_none(const struct moments *self);

#endif
