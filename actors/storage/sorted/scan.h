/* Scans the pairs or the expiry index of a list, as smr/base.h asks for it. A scan of the pairs also
 * counts the work that a merge would have spared it. Pure. Thread: any, while the list lives. */
#ifndef MADKV_SORTED_SCAN_H
#define MADKV_SORTED_SCAN_H

#include "actors/storage/sorted/cursor.h"
#include "smr/base.h"

/* That work, over many scans. Zero-initialised: there was none. */
struct sorted_waste {
    uint64_t seeks;         /* into runs beyond the first */
    uint64_t dead;          /* tombstones and replaced records that they have passed ... */
    struct sorted_key from; /* ... since a scan paid for a merge of these keys, ... */
    struct sorted_key to;   /* ... both included; no bytes: none has */
};

struct sorted_visitor {
    smr_base_skip *skip; /* may be NULL */
    smr_base_visit *visit;
    void *context;              /* for both */
    struct sorted_waste *waste; /* is added to; may be NULL */
};

/* Returns false if it has met damage. All pairs that it visited before are right. */
bool sorted_scan(const struct sorted_list *list, const struct sorted_walk *walk,
                 const struct sorted_visitor *visitor);
/* Visits the entries behind `after`. Of `walk` it uses only the last three fields. Returns WIRE_OK,
 * WIRE_NOT_FOUND if the list has no whole index, or WIRE_DAMAGED. */
enum wire_error sorted_scan_expiries(const struct sorted_list *list, struct sorted_walk walk,
                                     struct smr_expiry after, smr_expiry_visit *visit,
                                     void *context);

/* Returns an entry's key in the expiry index, which lies in *room. */
struct span sorted_expiry_key(struct smr_expiry entry, struct sorted_key *room);

#endif
