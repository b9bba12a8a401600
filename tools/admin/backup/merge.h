/* Walks over the pairs of all partitions of a backup, or of a consistent cut, in the order of their keys.
 * It leaves out those that had expired. Functions return an exit status, as in archive.h. */
#ifndef MADKV_TOOLS_ADMIN_MERGE_H
#define MADKV_TOOLS_ADMIN_MERGE_H

#include "tools/admin/backup/consistent_cut.h"

struct merge_visitor {
    /* life_ms: the remaining TTL; 0: none. Returning false ends the walk, which is no failure. */
    bool (*visit)(void *context, struct span key, struct span value, uint64_t life_ms);
    void *context;
};

int merge_cut(struct consistent_cut *cut, struct merge_visitor visitor);
/* Checks all files before the first visit, and says if the backup is partial. */
int merge_backup(const struct archive_place *place, const struct archive *archive,
                 struct merge_visitor visitor);

#endif
