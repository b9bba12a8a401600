/* Which commands free room on the disks: those that leave no more behind than they found. They go
 * on while disks are full (smr/machine.h, frees_room): DELETE and SWEEP, and a CHECK in which every
 * effect
 *
 *     GET      reads a value
 *     DELETE   removes a pair
 *     LIVE     gives a pair a life, so that it ends
 *     PUT      does so, too, and replaces a value that a guard names by one that is no longer
 *
 * So do the calls that end deals (wire/deal.h), whatever they leave behind: else their keys would
 * stay kept.
 *
 * Judged by the bytes of the command alone, since that is done before it is ordered. Any thread. */
#ifndef MADKV_SERVER_KV_FREES_H
#define MADKV_SERVER_KV_FREES_H

#include <stdbool.h>
#include "wire/span.h"

/* body: a command that decodes (wire/kv.h). */
bool kv_frees_room(struct span body);

#endif
