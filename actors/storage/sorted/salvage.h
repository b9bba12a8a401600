/* Reads what damage has left of a sorted file, for the tools that look at a stopped replica. It needs
 * neither the footer nor an index, since each record's checksum tells where the record is. Pure. */
#ifndef MADKV_SORTED_SALVAGE_H
#define MADKV_SORTED_SALVAGE_H

#include "actors/storage/sorted/list.h"

/* The record's value is not verified yet. */
typedef void sorted_salvage_visit(void *context, const struct sorted_record *record);

/* Visits each sound record of the slice, of which it uses only `file`, `begin` and `end`. Returns at how
 * many places it has found none. */
uint64_t sorted_salvage(const struct sorted_slice *slice, sorted_salvage_visit *visit,
                        void *context);

/* Decodes a stored list. Each slice gets a file of its own, which has only its id. NULL: the bytes are
 * no list. */
struct sorted_list *sorted_salvage_list(struct span stored);
/* Frees that list and those files, but not their bytes. */
void sorted_salvage_free(struct sorted_list *list);

#endif
