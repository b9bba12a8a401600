/* The files of a backup. `backup` and `salvage` write them; `check` and `restore` read them.
 *
 *     DIR/manifest               written last, by rename: without it the backup is incomplete
 *     DIR/partition-0000         one for each partition
 *     DIR/partition-access       the managers' access list, as a node stores it, if they keep one
 *     DIR/partition-start        only with --replayable (tools/admin/replay/start.h)
 *     DIR/partition-unfinished   the mark: names the writing host, until the manifest exists
 *
 *     manifest    the line "madkv backup", checksum of the rest (8 bytes), then
 *                 [format, cluster, id, time, partitions [part]...,
 *                  tags, missing slots, undecided, lost [partition...], cluster key]
 *     part        [slot, known, log time, version, blocks, bytes, pairs, pair bytes, hash sum]
 *     partition   per block: bytes of its pairs (4 bytes), their checksum (8 bytes), and the pairs
 *                 as in a snapshot (smr/snapshot/snapshot.h), keys ascending
 *
 * That is format 3. A backup without an access list has format 2, which lacks the cluster key.
 * Only a salvage that has met damage has format 4: damaged [partition...] follows the lost ones,
 * and the key may be nil.
 * In format 1 the manifest ends after the partitions, and a part holds the era of
 * its versions (wire/kv/fill.h) in place of the highest version.
 *
 * A block's checksum also covers the numbers of the block and of its partition. The last blocks
 * hold the pairs of unfinished transactions (tools/admin/backup/settle.h); their keys ascend anew.
 * Values have the store's format (server/store/kv_value.h).
 *
 * A directory is locked while it is in use. A function that returns an int returns an exit status,
 * and has said why on stderr unless that is 0. */
#ifndef MADKV_TOOLS_ADMIN_ARCHIVE_H
#define MADKV_TOOLS_ADMIN_ARCHIVE_H

#include <stdio.h>

#include "smr/machine.h"
#include "wire/auth/access.h"
#include "wire/kv/deal.h"
#include "wire/base/limits.h"

struct archive_part {
    wire_slot slot;           /* the last slot in this state */
    wire_slot known;          /* slots up to this one are certain; later ones are guessed */
    uint64_t log_time_ms;     /* log time at `slot` */
    uint64_t version;         /* no version in the partition was higher */
    uint64_t blocks;          /* in its file */
    uint64_t bytes;           /* of its file */
    struct smr_totals totals; /* of its pairs */
};

/* Whether keys with the same {tag} shared a partition in the cluster. */
enum archive_tags {
    ARCHIVE_TAGS_UNKNOWN, /* format 1, or a salvage whose servers did not know */
    ARCHIVE_TAGS_OFF,
    ARCHIVE_TAGS_ON,
};

struct archive {
    uint64_t cluster;                                    /* id of the source cluster */
    uint64_t id;                                         /* random: names this backup */
    uint64_t time_s;                                     /* when it was made: seconds since 1970 */
    uint32_t partition_count;                            /* of that cluster */
    struct archive_part parts[WIRE_PARTITION_COUNT_MAX]; /* by partition */
    enum archive_tags tags;                              /* of that cluster */
    struct wire_partitions lost;                         /* partitions that --lost left out */
    uint32_t missing_slots;                              /* hash slots of those partitions */
    struct wire_partitions damaged; /* partitions of which a salvage could not read everything */
    uint64_t moment_ms;          /* of --until, since 1970; no manifest has it, so else it is 0 */
    uint64_t undecided;          /* parts of transactions whose coordinator's state was missing */
    bool has_access;             /* it holds an access list */
    struct wire_key cluster_key; /* then the public key of the cluster; zero: not known */
};

static inline bool archive_is_partial(const struct archive *archive)
{
    return archive->missing_slots > 0 || wire_partitions_count(&archive->damaged) > 0;
}

static inline uint64_t archive_time_ms(const struct archive *archive)
{
    return archive->moment_ms != 0 ? archive->moment_ms : archive->time_s * 1000;
}

/* A directory in use. */
struct archive_place {
    const char *path; /* as it was given */
    int directory;    /* descriptor that holds the lock */
    bool is_made;     /* archive_create made it, so it is removed with its files */
    bool is_written;  /* it holds an incomplete backup, which archive_close removes */
    bool is_scratch;  /* only for unnamed temporary files; not opened or locked */
    /* By partition, or NULL: unnamed files that stand in for those in the directory; owned. */
    struct archive_file *replayed;
};

/* Makes the directory for a new backup, or clears an interrupted backup out of it. Changes nothing
 * on failure. On success the caller calls archive_close. */
int archive_create(const char *path, struct archive_place *place);
/* Opens an existing backup and reads its manifest. On success the caller calls archive_close. */
int archive_open(const char *path, struct archive_place *place, struct archive *archive);
/* Unlocks the directory. Removes a new backup unless archive_complete has succeeded. */
void archive_close(struct archive_place *place);
/* Reads all files and compares every checksum. Names each bad file. */
int archive_check(const struct archive_place *place, const struct archive *archive);
/* The two halves of that. */
int archive_check_pairs(const struct archive_place *place, const struct archive *archive);
int archive_check_access(const struct archive_place *place, const struct archive *archive);
/* Returns true if the partitions' files have the sizes that the manifest gives. Otherwise says what
 * is wrong. */
bool archive_has_files(const struct archive_place *place, const struct archive *archive);

/* Removes a complete or incomplete backup, unless it is in use. After a failure a complete backup
 * is either intact or has the mark. It needs no room on the disk. */
int archive_remove(const char *path);
/* Likewise, but other files in the directory are no obstacle. They stay.
 * waits: if the backup is in use, it waits until that use has ended. */
int archive_remove_own_files(const char *path, bool waits);
/* Returns true if a killed madkv-admin of this host left the directory: it has the mark, no
 * manifest and no lock. Prints nothing. */
bool archive_is_leftover(const char *path);

/* A partition's file while it is written, or read. */
struct archive_file {
    const struct archive_place *place; /* where */
    FILE *file;                        /* NULL: not open */
    uint32_t partition;                /* which */
    struct archive_part part;          /* totals of the blocks so far */
    uint8_t *room;                     /* holds the last block that was read */
};

/* Creates the file of a partition; in a scratch place it has no name. */
int archive_file_create(const struct archive_place *place, uint32_t partition,
                        struct archive_file *file);
/* Appends a block: a list of pairs from smr_snapshot_put. */
int archive_file_write(struct archive_file *file, struct span pairs);
/* Makes the file durable. */
int archive_file_end(struct archive_file *file);
int archive_file_open(const struct archive_place *place, uint32_t partition,
                      struct archive_file *file);
/* Prepares a file for reading from its start. It was read, or written in a scratch place. */
int archive_file_rewind(struct archive_file *file);
/* Reads the next block and checks its checksum. *pairs is valid until the next call. At the end
 * *pairs is empty, and the totals must equal `expected`. */
int archive_file_read(struct archive_file *file, const struct archive_part *expected,
                      struct span *pairs);
void archive_file_close(struct archive_file *file);

/* Adds the access list to the backup, unless its version is 0. */
int archive_write_access(const struct archive_place *place, struct archive *archive,
                         const struct wire_access *access);
/* Returns true if the directory has a file for an access list. */
bool archive_has_access(const struct archive_place *place);
/* Leaves *access empty if the backup has no access list. The caller frees it. */
int archive_read_access(const struct archive_place *place, const struct archive *archive,
                        struct wire_access *access);

/* Writes the manifest, which completes the backup. All other files must be durable. */
int archive_complete(struct archive_place *place, const struct archive *archive);

/* The manifest as bytes, for fuzzers and tests. Decoding returns WIRE_OK, WIRE_MALFORMED or
 * WIRE_DAMAGED. */
void archive_encode(const struct archive *archive, struct wire_writer *out);
enum wire_error archive_decode(struct span bytes, struct archive *archive);

#endif
