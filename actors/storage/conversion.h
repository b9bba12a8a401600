/* The store of a state that is still in LMDB's tree. It answers as the tree does, and moves the pairs
 * into sorted files while the replica serves.
 *
 * It begins once the directory's format keeps older programs out. Steps copy the pairs in the order of
 * their keys, and each checkpoint goes to both. Then steps compare every pair of the files with the tree.
 * At last one transaction stores the list of files, and from then on they are the state.
 *
 * Until that transaction no client reads the files, and nothing on the disk names them. So after a crash, a
 * full disk or a snapshot the tree is the state as before, and the conversion begins again. */
#ifndef MADKV_ACTORS_CONVERSION_H
#define MADKV_ACTORS_CONVERSION_H

#include "actors/storage/files/files.h"
#include "actors/storage/tree/tree.h"

struct base;

enum conversion_phase {
    CONVERSION_NONE,      /* it has not begun, or has ended */
    CONVERSION_NO_ROOM,   /* it waits for disk space */
    CONVERSION_COPYING,   /* the files have the pairs up to a key */
    CONVERSION_COMPARING, /* they have all, and equal the tree up to a key */
    CONVERSION_SWITCHING, /* their list is about to be stored */
};

struct conversion {
    struct tree tree;        /* first, so that the tree's operations can take either */
    struct smr_base of_tree; /* the tree's own operations */
    struct smr_base_ops ops; /* the same, but for those that concern the files, too */
    struct smr_compaction_ops space_ops;
    struct base *base;                         /* that it is a part of */
    struct files *files;                       /* that it fills */
    uint64_t pairs, bytes;                     /* as announced for the next checkpoint */
    const struct smr_expiry_changes *expiries; /* likewise, or NULL */
    _Atomic enum conversion_phase phase;
    struct sorted_key passed;     /* the key that the phase speaks of */
    _Atomic uint64_t done_pairs;  /* copied and compared so far */
    _Atomic uint64_t total_pairs; /* an estimate of done_pairs at the end */
    _Atomic uint64_t need_bytes;  /* of disk space that it lacks, or else needs */
    unsigned failures;            /* so far, up to a limit */
    wire_time retry_at;           /* it does not begin earlier */
};

/* Opens the base's tree, and returns the store. The caller closes the tree. */
struct smr_base conversion_open(struct conversion *self, struct base *base);

#endif
