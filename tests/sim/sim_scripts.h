/* Scripted scenes with faults of disks and states, which the tables of sim_scene.h cannot express.
 *
 * Such a scene runs as `--fault NAME`, at the end of a quiet life with one manager and three
 * replicas. It waits for each event that it needs, and fails if one does not come. So a seed only
 * varies the times of messages and commits. All checks stay on. meson.build lists the scenes for
 * CI. */
#ifndef MADKV_TESTS_SIM_SIM_SCRIPTS_H
#define MADKV_TESTS_SIM_SIM_SCRIPTS_H

struct sim;

struct sim_script {
    const char *name;              /* for --fault */
    unsigned protocols;            /* a bit for each that it fits */
    void (*draw)(struct sim *sim); /* changes the settings of the life; or NULL */
    bool (*play)(struct sim *sim); /* returns false if only a salvage is left */
};

/* The scene of all lives, or NULL. */
extern const struct sim_script *sim_script;

/* Returns NULL if name is NULL, or no scene's. */
const struct sim_script *sim_script_find(const char *name);
/* Replaces the drawn cluster and workload. */
void sim_script_draw(struct sim *sim);

#endif
