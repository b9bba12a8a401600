/* The file `partition-start` of a backup with --replayable. With the partitions' files it gives the
 * exact states from which the logs go on. It is a piece (piece.h) of such records:
 *
 *     [IMAGE, partition, bin]    the next bytes of its image: sessions, open transactions, a move
 *     [PAIRS, partition, bin]    pairs that its file lacks: locked ones, and those of a move
 *     [BLOCKS, partition, number]    so many blocks of its file are as the replica has sent them
 *
 * A function that returns an int returns an exit status, and has said why unless that is 0. */
#ifndef MADKV_TOOLS_ADMIN_START_H
#define MADKV_TOOLS_ADMIN_START_H

#include "tools/admin/replay/piece.h"
#include "tools/admin/replay/replay.h"

#define START_NAME "partition-start"

enum start_kind { START_IMAGE, START_PAIRS, START_BLOCKS };

/* Of IMAGE and PAIRS. It adds nothing for no bytes. */
int start_add(struct piece *start, enum start_kind kind, uint32_t partition, struct span bytes);
int start_add_blocks(struct piece *start, uint32_t partition, uint64_t blocks);

/* Reads the whole file, and compares its checksums. */
int start_check(const struct archive_place *place, const struct archive *archive);
/* Fills and begins each open replay of the array, which is by partition. One whose incarnation is
 * not in the backup begins empty. */
int start_load(const struct archive_place *place, const struct archive *archive,
               struct replay replays[WIRE_PARTITION_COUNT_MAX]);

#endif
