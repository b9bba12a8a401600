/* Scans the pairs or the expiry index of a list, as smr/base.h asks for it. A scan of the pairs also
 * counts the work that a merge would have spared it. Pure. Thread: any, while the list lives. */
#ifndef MADKV_SORTED_SCAN_H
#define MADKV_SORTED_SCAN_H

#include "actors/storage/sorted/cursor.h"
#include "smr/base.h"

/* The searches that scans have made in more than one run. The first such scan chooses a slice, the
 * oldest that it has searched. So slices are chosen about as often as they waste time. */
struct sorted_seeks {
    uint64_t count; /* of the searches beyond each scan's first one; 0: no slice is chosen */
    uint64_t file;  /* the id of the slice's file */
    uint32_t bytes; /* of the slice's records */
    uint32_t scans; /* that have begun in the slice, ... */
    uint32_t low;   /* ... between the records at this offset ... */
    uint32_t high;  /* ... and at this one */
};

/* That work, over many scans. Zero-initialised: there was none. */
struct sorted_waste {
    struct sorted_seeks seeks;
    uint64_t dead;          /* tombstones and replaced records that scans have passed ... */
    struct sorted_key from; /* ... since a scan paid for a merge of these keys, ... */
    struct sorted_key to;   /* ... both included; no bytes: none has */
    bool is_mostly_live;    /* that merge has little to drop, or much to copy */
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
