/* A disk that forgets what was not flushed, under the log of a process that dies at any write.
 *
 * A program that this is linked into has its pwrite, writev, fdatasync and fsync in place of the C library's,
 * and so has LMDB. Writes to the files of a log, data.mdb and journal, go to them, which is the page cache, and a copy of
 * each in shared memory is the disk:
 *
 *     written            the page cache has it; the disk has, if the power goes, any subset of such pages,
 *                        and of some of them a subset of their sectors
 *     flushed            the disk has it
 *     flush that failed  EIO or ENOSPC. The disk has any subset, and whoever flushes again flushes nothing of
 *                        it: as of Linux 4.13 pages whose write failed count as clean
 *     O_DSYNC            a write and its flush. When a flush failed, such a write through another descriptor
 *                        says so once more, though it succeeded; and one that fails by itself may have reached
 *                        the disk. LMDB has such a descriptor, and the store does not write through it:
 *                        whoever lets it again hears of it here
 *
 * The process dies before, in or after any of these calls, alone or with the power.
 *
 * Not modelled: damage at rest, half a sector, writes through a mapping (the store has none), reads that fail.
 *
 * Thread: a process with a single one. */
#ifndef MADKV_TESTS_ACTORS_FRAIL_DISK_H
#define MADKV_TESTS_ACTORS_FRAIL_DISK_H

#include <stdint.h>

#include "wire/base/random.h"

/* No file may grow past it. */
#define FRAIL_DISK_BYTES ((uint64_t)16 << 20)

/* Exit statuses of a process that the disk ended. */
enum {
    FRAIL_DISK_DIED = 40, /* the process alone */
    FRAIL_DISK_DARK = 41, /* the power went */
};

/* What the disk holds in store for a process. */
struct frail_disk_fate {
    struct wire_random *random; /* decides all that is open; not owned */
    uint64_t moments;           /* how many it lives to see: about two a write or flush */
    bool power;                 /* its death is one by loss of power */
    bool fails;                 /* some flushes fail */
    uint64_t fails_at;          /* the number of one that does for sure; 0: none */
};

/* An empty disk for the log in a directory, shared with all children from now on. */
void frail_disk_make(const char *directory);

/* From here on writes of this process are watched. */
void frail_disk_watch(const struct frail_disk_fate *fate);

/* Whether a flush or a synchronous write of this process failed. */
bool frail_disk_has_failed(void);

#endif
