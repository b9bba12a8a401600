/* The access list (wire/auth/access.h), as part of the managers' state. Pure bookkeeping. */
#ifndef MADKV_MANAGER_ACCESS_H
#define MADKV_MANAGER_ACCESS_H

#include "wire/auth/access.h"

/* Runs a call on the list of that cluster, and appends the answer. An order changes the list only if
 * its sender has seen the newest version, so a late duplicate changes nothing. Returns MALFORMED if
 * its list is. */
enum wire_status access_run(struct wire_access *access, uint64_t cluster,
                            const struct wire_access_call *call, struct wire_writer *out);

/* Builds the list that an order leads to; the caller frees *next. Returns true if it differs from
 * the old one. */
bool access_build(const struct wire_access *old, const struct wire_access *wanted,
                  struct wire_access *next);

/* For a checkpoint: WIRE_ACCESS_ANSWER and the list. Nothing before the first order, so that the
 * checkpoints of other clusters keep their bytes. */
void access_encode(const struct wire_access *access, struct wire_writer *out);
/* Reads what access_encode wrote, if anything. The caller frees the result. */
struct wire_access access_read(struct wire_reader *in);

#endif
