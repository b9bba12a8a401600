/* Reads all that can still be read of a stopped replica's files, and changes nothing in them. */
#ifndef MADKV_TOOLS_ADMIN_WRECK_H
#define MADKV_TOOLS_ADMIN_WRECK_H

#include "tools/admin/replay/replay.h"

/* Returns true if the record's checksum fits. */
typedef bool wreck_visit(void *context, struct span key, struct span record);

/* Visits the records of a table in <directory>/data.mdb, keys ascending. It goes on behind pages
 * that cannot be read, and returns how many such places it has met. */
uint64_t wreck_walk(const char *directory, const char *table, wreck_visit *visit, void *context);

/* Puts each pair of the state in that directory whose checksum fits into the replay, and appends
 * the image if that is sound. Appends a line to `damage` for each thing that it leaves out. */
void wreck_load(const char *directory, struct replay *replay, struct wire_writer *image,
                struct wire_writer *damage);

#endif
