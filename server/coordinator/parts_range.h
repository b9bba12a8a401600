/* Splits a range (wire/kv/range.h) among all partitions, and joins their answers.
 *
 * Each part names the hash slots that the coordinator's table gives its partition, and a partition
 * with other slots refuses it. So the parts of one attempt cover each key exactly once. Pure. */
#ifndef MADKV_SERVER_PARTS_RANGE_H
#define MADKV_SERVER_PARTS_RANGE_H

#include "server/coordinator/parts.h"

/* Returns the partition that owns all keys of the encoded range. Else it returns PARTS_EVERY, and
 * fills in `all` and `shares`. */
uint16_t parts_range_divide(struct parts *self, struct span value, const struct wire_table *table,
                            bool tags);
/* Appends one partition's part of the encoded range, as a msgpack bin. rest: of a guard, the digest
 * that the partition must find; NULL: it reports its digest. */
void parts_range_write(const struct parts *self, struct span value, uint32_t partition,
                       const struct wire_digest *rest, struct wire_writer *out);
/* Takes the next item of each answer, and subtracts its digest from the guard's. Returns false if the
 * partitions have more than the guard expects. */
bool parts_range_subtract(struct span guard, struct parts_answer *answers, size_t count,
                          struct wire_digest *rest);
/* Takes the next item of each answer, and merges these pages into `page`. */
void parts_range_merge(struct span scan, struct parts_answer *answers, size_t count,
                       struct wire_writer *page);

#endif
