/* A node's directory, with what the checks know of it. It can be lost, kept and put back. Part of sim.h. */
#ifndef MADKV_TESTS_SIM_SIM_DIRECTORY_H
#define MADKV_TESTS_SIM_SIM_DIRECTORY_H

#include "smr/base.h"
#include "smr/log.h"
#include "wire/log/record.h"

#define SIM_REPLICAS_MAX 7

struct sim;
struct sim_node;

/* Which disk a vote came from, and which disks of the others were known there. */
struct sim_disk {
    uint32_t generation;              /* of the replica's disk */
    uint32_t named[SIM_REPLICAS_MAX]; /* by replica: generation known; 0: none */
};

/* Zero-initialised: there is none. */
struct sim_directory {
    int host;                      /* of its machine; -1: none yet */
    struct wire_identity identity; /* as the joiner wrote it */
    struct smr_log log;            /* a crash loses only its queued writes */
    struct smr_base base;          /* survives crashes but for a checkpoint in the making */
    struct wire_writer topology;   /* stored last, encoded; empty: none */
    uint64_t access_version;       /* of the stored access list */

    struct sim_disk disk; /* as its puts have it */
    bool damaged;         /* a record of the log is, so it may be unable to vote */
    bool base_damaged;    /* a record of the base is, or that was found and is not repaired yet */
    bool is_put_back;     /* a chain's replica cannot know yet that this disk is old */
    bool base_lost;       /* found: the base was thrown away, and there is no state */
    struct wire_ballot durable_promise;    /* must never fall */
    wire_slot durable_chosen, durable_cut; /* nor these */
    wire_slot saved;                       /* slot of the state in the base; nor this */
    wire_slot applied_at_wipe;             /* by its group, when it replaced a lost disk */
    struct wire_ballot spoken_promise;     /* highest ballot that it promised or accepted aloud */
    bool has_voted;                        /* aloud, since it was made or put back */
};

/* An empty one. */
struct sim_directory sim_directory_new(struct sim *sim, int host);
void sim_directory_free(struct sim_directory *self);

/* The node gets an empty directory. may_return: the old one may be put back later. */
void sim_disk_replace(struct sim *sim, struct sim_node *node, bool may_return);
/* Of a node that is down: its old disk is put in, or taken out again. */
void sim_disk_exchange(struct sim *sim, struct sim_node *node);
/* Returns true if that is to happen now. */
bool sim_disk_is_to_return(struct sim *sim, const struct sim_node *node);

#endif
