/* The base of a simulated node. Half of all seeds run the real sorted files (sim_files.h). The others
 * have a plain table in memory (smr/memory/memory_base.h), which stands for LMDB's tree. Part of sim.h. */
#ifndef MADKV_TESTS_SIM_SIM_BASE_H
#define MADKV_TESTS_SIM_SIM_BASE_H

#include "smr/base.h"

struct sim;
struct sim_node;
struct smr_out;

/* What other programs leave of the disk. */
enum sim_space {
    SIM_SPACE_AMPLE,
    SIM_SPACE_LOW,       /* too little for a snapshot of sorted files */
    SIM_SPACE_NONE,      /* sorted files may still have their reserve */
    SIM_SPACE_NO_INODES, /* the log goes on, but sorted files soon find no room */
};

/* A real process would have ended at that point, so this one must end before its step has effects. */
struct sim_base_news {
    const char *why;     /* it is lost, in words; may be NULL */
    bool is_lost;        /* it has read damage, or ... */
    bool is_discarded;   /* ... has removed its state for a snapshot */
    bool has_lost_power; /* amid its writes */
    bool has_made_room;  /* it has removed old files, and goes on; reported once */
};

struct smr_base sim_base_new(struct sim *sim);
void sim_base_free(struct smr_base *base);
/* Returns what a copy of the directory would hold. */
struct smr_base sim_base_copy(struct smr_base base);
/* The node gets an empty base on the disk that it has. */
void sim_base_empty(struct sim *sim, struct sim_node *node);
bool sim_base_is_sorted(struct smr_base base);

/* The process has ended, and the power was cut. Call it once no role uses the base. */
void sim_base_restart(struct sim *sim, struct sim_node *node);
struct sim_base_news sim_base_news(struct smr_base base);
/* As has_made_room, which is false afterwards. */
bool sim_base_take_made_room(struct smr_base base);

void sim_base_set_space(struct smr_base base, enum sim_space space);
/* These two are as in smr/memory/memory_base.h. Sorted files hide no pair: each byte has a checksum. */
void sim_base_set_crowded(struct smr_base base, bool is_crowded);
bool sim_base_damage(struct smr_base base, unsigned place, bool hides);
/* The power of sorted files fails at their write so many from now; 0: never. */
void sim_base_cut_power_in(struct smr_base base, unsigned writes);

/* Fails the seed if the applier's step admits writes that no checkpoint could save. */
void sim_base_check_admission(const struct sim *sim, const struct sim_node *node,
                              const struct smr_out *out);

#endif
