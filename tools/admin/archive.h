/* The files of a backup, which `backup` and `salvage` write and `check` and `restore` read, without
 * a cluster.
 *
 *     DIR/manifest               written last, by rename: without it the backup is not whole
 *     DIR/partition-0000         one for each partition
 *     DIR/partition-unfinished   the mark: here until the manifest is, and says which host writes
 *
 *     manifest    the line "madkv backup", checksum of the rest (8 bytes), then
 *                 [format, cluster, id, time, partitions [part]...]
 *     part        [slot, known, log time, era, blocks, bytes, pairs, pair bytes, hash sum]
 *     partition   per block: bytes of its pairs (4 bytes), their checksum (8 bytes), and the pairs
 *                 as in a snapshot (smr/snapshot.h), keys ascending
 *
 * The checksum of a block covers its number and that of the partition, too. The pairs of deals that
 * were under way stand in the last blocks (tools/admin/settle.h), where the keys ascend anew.
 *
 * Values are as the store has them (server/kv_value.h). Directories are locked while they are in
 * use, and each function says in one line what is wrong. */
#ifndef MADKV_TOOLS_ADMIN_ARCHIVE_H
#define MADKV_TOOLS_ADMIN_ARCHIVE_H

#include <stdio.h>

#include "smr/machine.h"
#include "wire/limits.h"

struct archive_part {
    wire_slot slot; /* its state is that after this slot */
    wire_slot
        known; /* so far all is known to be what was chosen; the rest up to `slot` is guessed */
    uint64_t log_time_ms;     /* then */
    uint64_t era;             /* of versions (server/kv_store.h) */
    uint64_t blocks;          /* in its file */
    uint64_t bytes;           /* of its file */
    struct smr_totals totals; /* of its pairs */
};

struct archive {
    uint64_t cluster;                                    /* whose data it is */
    uint64_t id;                                         /* random: names this backup */
    uint64_t time_s;                                     /* when it was made: seconds since 1970 */
    uint32_t partition_count;                            /* of that cluster */
    struct archive_part parts[WIRE_PARTITION_COUNT_MAX]; /* by partition */
};

/* A directory in use. */
struct archive_place {
    const char *path; /* as it was given */
    int directory;    /* descriptor, which has the lock */
    bool is_made;     /* archive_create made it, so that it goes with what it holds */
    bool is_written;  /* and archive_complete has not ended well yet */
    bool is_scratch;  /* it is not opened or locked, and holds no backup: files made there have no
                         name */
};

/* For a new backup: makes the directory, or empties it of one that was interrupted. Returns an exit
 * status; anything but 0: nothing was changed. archive_close it. */
int archive_create(const char *path, struct archive_place *place);
/* An existing one: reads the manifest. Likewise. */
int archive_open(const char *path, struct archive_place *place, struct archive *archive);
/* Removes what was written since archive_create, unless archive_complete has ended well. */
void archive_close(struct archive_place *place);
/* Reads all of it, and compares every checksum. Returns an exit status; a line for each bad file.
 */
int archive_check(const struct archive_place *place, const struct archive *archive);
/* Whether all files are there and as long as the manifest says. Says what is wrong. */
bool archive_has_files(const struct archive_place *place, const struct archive *archive);

/* Removes the directory of a backup, whole or not, which nobody may read meanwhile. Returns an exit
 * status; anything but 0: a line was said, and of a whole backup all is there, or its mark. */
int archive_remove(const char *path);
/* Whether a killed madkv-admin of this host has left it: it has the mark and no manifest, and
 * nobody uses it. Says nothing. */
bool archive_is_leftover(const char *path);

/* A partition's file while it is written, or read. */
struct archive_file {
    const struct archive_place *place; /* where */
    FILE *file;                        /* NULL: not open */
    uint32_t partition;                /* which */
    struct archive_part part;          /* as far as it has come */
    uint8_t *room;                     /* of the last block read */
};

/* All return an exit status, 0 or with a line said. */
int archive_file_create(const struct archive_place *place, uint32_t partition,
                        struct archive_file *file);
/* A list of pairs as of smr_snapshot_put. */
int archive_file_write(struct archive_file *file, struct span pairs);
/* Makes it durable. */
int archive_file_end(struct archive_file *file);
int archive_file_open(const struct archive_place *place, uint32_t partition,
                      struct archive_file *file);
/* Instead, of a file that was written in a scratch place: it is read from its beginning. */
int archive_file_rewind(struct archive_file *file);
/* The next block: its pairs are good until the next call; no bytes: that was the last. Checked
 * against its checksum, and at the end against what the manifest says of the file. */
int archive_file_read(struct archive_file *file, const struct archive_part *expected,
                      struct span *pairs);
void archive_file_close(struct archive_file *file);

/* All files are written: the backup is whole from here on. */
int archive_complete(struct archive_place *place, const struct archive *archive);

/* For fuzzers and tests. WIRE_OK or WIRE_MALFORMED or WIRE_DAMAGED. */
void archive_encode(const struct archive *archive, struct wire_writer *out);
enum wire_error archive_decode(struct span bytes, struct archive *archive);

#endif
