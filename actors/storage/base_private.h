/* The parts of the base, the checkpointed state (actors/storage/base.h). It has three stores with
 * one table of operations each: the tree, the sorted files, and the conversion from one to the
 * other. Only the files of this folder know more than one of them.
 *
 * base.c opens them, switch.c sends each call to the one in use, and warm.c reads it into memory. */
#ifndef MADKV_ACTORS_BASE_PRIVATE_H
#define MADKV_ACTORS_BASE_PRIVATE_H

#include "actors/storage/base.h"
#include "actors/storage/cache/workers.h"
#include "actors/storage/conversion.h"
#include "actors/storage/real_disk.h"

/* How far base_warm has come. */
struct base_warming {
    struct wire_writer ids; /* of the sorted files, as uint64_t */
    size_t file;            /* that it reads; 0: data.mdb */
    uint64_t offset;        /* in that file */
    uint64_t bytes;         /* in all */
};

struct base {
    struct smr_base interface;            /* the public operations */
    const struct smr_base *_Atomic store; /* in use: one of the next two */
    struct smr_base converting;           /* the conversion, around the tree */
    struct smr_base sorted;               /* the sorted files */
    struct common common;
    struct state_db db;
    struct conversion conversion; /* all zeroes if the files were the state at the start */
    struct real_disk disk;
    struct files files;
    struct workers *workers; /* that prefetch for the applier, or NULL */
    struct base_warming warming;
};

extern const struct smr_base_ops base_switch_ops;

/* Makes the sorted files the store in use. The checkpointer's thread. */
void base_switch_to_files(struct base *self);

#endif
