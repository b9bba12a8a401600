/* Scripted scenes: each is a table of steps that shows why one rule of a protocol exists.
 *
 * A scene runs as `--fault NAME`, on the real roles. It only crashes and starts processes, lets one
 * client write, cuts links and loses messages. Messages and commits take a fixed time, so every seed has the
 * same leaders and logs, but for QuePaxa's draws.
 * Under another protocol than its own it takes the same steps as far as it
 * can, without captions.
 *
 *     sim_scene.c        takes the steps
 *     sim_scene_steps.c  the tables; viewer/scene_tests.py compares their captions with the run */
#ifndef MADKV_TESTS_SIM_SIM_SCENE_H
#define MADKV_TESTS_SIM_SIM_SCENE_H

#include "wire/log/message.h"

struct sim;

/* What a step waits for. */
enum sim_goal_kind {
    SIM_GOAL_NONE,
    SIM_GOAL_LEADS,   /* the replica leads, in that round or a later one */
    SIM_GOAL_HOLDS,   /* its disk has the slot */
    SIM_GOAL_APPLIES, /* it has applied the slot */
    SIM_GOAL_SENDS,   /* it sends a message of the type */
    SIM_GOAL_REFUSES, /* it refuses a vote, because its log is newer than the candidate's */
    SIM_GOAL_ANSWER,  /* the client's call has ended */
};

struct sim_goal {
    enum sim_goal_kind kind;
    wire_replica replica;
    uint64_t round;      /* of LEADS */
    wire_slot slot;      /* of HOLDS and APPLIES */
    enum wire_type type; /* of SENDS */
};

/* A step inherits nothing from the step before it. */
struct sim_step {
    unsigned down;          /* a bit for each replica that is down; the others run */
    unsigned cut_off;       /* a bit for each that is cut off from the other replicas */
    wire_replica candidate; /* the network loses the pre-votes that other replicas ask for */
    wire_slot limits[WIRE_REPLICA_COUNT_MAX]; /* by receiver: it loses later slots; 0: none */
    bool writes;                              /* the client puts its next value ... */
    wire_time timeout;                        /* ... and gives up after so long; 0: never */
    struct sim_goal until;                    /* the step ends when that has happened ... */
    wire_time linger;                         /* ... and so much more time has passed */
    const char *caption;                      /* describes the end of the step; or NULL */
    const char *source;                       /* the file that decides what the caption says */
};

struct sim_scene {
    const char *name;            /* for --fault; NULL ends sim_scenes */
    const char *title;           /* of its page */
    enum wire_protocol protocol; /* that the captions are about */
    uint8_t replicas;
    size_t repeats; /* first steps of the scene before it, of which it is another ending; or 0 */
    const struct sim_step *steps; /* follow those */
    size_t step_count;
};

/* How far a life is in its scene. */
struct sim_scene_progress {
    size_t begun;      /* steps so far */
    bool is_heard;     /* the message that the last one waits for was sent */
    wire_time ends_at; /* of the last one; WIRE_NEVER until its goal is reached */
};

extern const struct sim_scene sim_scenes[];
/* The scene of all lives, or NULL. */
extern const struct sim_scene *sim_scene;

/* Returns NULL if name is NULL, or no scene's. */
const struct sim_scene *sim_scene_find(const char *name);
/* Returns the name of the scene that ends sim_scene in another way, or NULL. */
const char *sim_scene_other_ending(void);
/* Replaces the drawn weather and workload. */
void sim_scene_draw(struct sim *sim);
/* Begins the next step if it is due, and schedules the next look. */
void sim_scene_look(struct sim *sim);
/* Sees each message between two ends (sim_network.c). Returns true if the network loses it. */
bool sim_scene_loses(struct sim *sim, int from, int to, const struct wire_message *message);

#endif
