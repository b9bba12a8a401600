/* Sets aside the log and state of a disk that must not be used again, so that the replica starts on
 * an empty directory. The files move to one of two folders in it:
 *
 *     outdated/N   the disk went back in time (smr/keeper/history.c); removed once the replica has
 *                  saved a whole state again, or needs the space for a snapshot
 *     diverged/N   its data differed from the majority's (smr/keeper/compare.c); a person removes it.
 *                  After a rollback that no peer saw, it may have the last copy of answered writes
 *
 * The process that finds out only leaves an order, and the next start moves the files. So any step
 * may be interrupted. Functions that return an int return 0 or an errno. */
#ifndef MADKV_ACTORS_STORAGE_RETIRED_H
#define MADKV_ACTORS_STORAGE_RETIRED_H

#include "wire/base/error.h"
#include "wire/base/pack.h"

#define RETIRED_FOR_ROOM "a snapshot needs the room, and a majority can refill this replica"

/* Leaves the order, durably. why: WIRE_OUTDATED or WIRE_DIVERGED; or WIRE_OVERRULED, which moves only the state, to diverged/N. */
int retired_order(const char *directory, enum wire_error why);
/* Carries the order out, if there is one. The directory must be locked, and its files closed. */
int retired_finish(const char *directory);
/* Removes the folder `outdated`, and logs that with the reason. Returns false if there is none. */
bool retired_remove_outdated(const char *directory, const char *why);
/* Appends disk.has_diverged while there is a folder `diverged`. directory: a descriptor. */
void retired_figures(int directory, struct wire_writer *out);

#endif
