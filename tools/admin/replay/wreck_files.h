/* Reads all that can still be read of a stopped replica's sorted files, and changes nothing in them. */
#ifndef MADKV_TOOLS_ADMIN_WRECK_FILES_H
#define MADKV_TOOLS_ADMIN_WRECK_FILES_H

#include "actors/storage/sorted/salvage.h"

/* Visits the records of the pairs in that directory's sorted files, older ones first. stored: their
 * list; without bytes it goes by the files' footers. Returns at how many places it could read nothing. */
uint64_t wreck_files_walk(const char *directory, struct span stored, sorted_salvage_visit *visit,
                          void *context);

#endif
