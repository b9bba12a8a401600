/* The timing, limits and rates of faults that a seed draws. */
#ifndef MADKV_TESTS_SIM_SIM_WEATHER_H
#define MADKV_TESTS_SIM_SIM_WEATHER_H

#include "smr/config.h"

struct sim;

/* The times that a varied life draws anew. */
struct sim_variations {
    bool lease, step_down, resend, heartbeat, fetch;
};

/* How bad it is: drawn per seed, so that some lives are calm and some are wild (swarm testing, Groce
 * et al., ISSTA 2012). Probabilities per thousand. */
struct sim_weather {
    unsigned loss;        /* of messages between replicas and with clients */
    unsigned duplication; /* of messages between replicas, and of replies */
    unsigned corruption;  /* of messages on the wire */
    unsigned amid_fetch;  /* of a step of a replica that has part of a snapshot to meet a fault */
    unsigned amid_join;   /* of a process to die before a task of its joiner */
    unsigned forgery;     /* of pieces of snapshots to be made by somebody else */
    unsigned inproc_loss; /* of messages between the actors of a replica that may be refused */
    unsigned straggle;    /* of a message to take up to half a second */
    unsigned buffering;   /* of a message on a cut link to arrive seconds later */
    unsigned replay;      /* of a message to be kept, to come again much later */
    wire_time replay_gap; /* between two such messages, at most */
    wire_time delay_max;  /* of a message, usually */
    wire_time commit_min; /* of a commit, always */
    wire_time commit_max; /* on top of that, usually */
    wire_time lazy;       /* how long a commit that nobody waits for is put off */
    unsigned stall;       /* of a commit to take up to a second */
    unsigned hiccups;     /* of a step to wait for its processor for up to 20 ms */
    unsigned bandwidth;  /* bytes per millisecond from one node or client to another; 0: no limit */
    unsigned long_saves; /* of a step of a checkpointer to take up to 12 s */
    unsigned drift;      /* of clocks, in per mille of the time, either way */
    unsigned old;        /* of a server to begin with an older version of the program */
    unsigned upgrades;   /* of a restart to end that */
    wire_time distance;  /* between nodes: what every message takes at least (sim_far.c) */
    unsigned own_leases; /* of a start to be of a version that knows one length of leases */
    unsigned wipes;      /* of a restart to find an empty disk or a damaged hard state */
    uint64_t kinds;      /* bit per kind of fault that strikes: see sim_faults.c */
    bool stalls_only;    /* nothing else goes wrong, so service must go on soon */
    bool short_reigns;   /* leaders are cut off from some replicas as soon as they lead */
    bool is_hasty;       /* QuePaxa: all delays of hedging are zero */
    bool hunts_leaders;  /* QuePaxa: whoever begins to lead is stalled at once */
    bool deaths_only;    /* likewise: leaders die, and another one must lead soon */
    bool fills_only;     /* likewise: disks fill up, and what frees room must go on */
    bool cut_only;       /* likewise: a link stays cut, and calls must go on */
    bool burst_only;     /* likewise: a crowd comes, and work must go on */
    bool
        refuses_inquiries; /* as older servers do; so clients repeat their calls, as older ones do */
    wire_time work;        /* of an applier, for each command or read */
    bool slow_only;        /* likewise: a machine is slow, and its group must route around it */
    bool old_directories;  /* an older version has made all directories of the founding */
    bool short_own_waits;  /* movers renew their copies early */
    wire_time fault_gap;   /* between faults, on average */
    wire_time lie_gap;     /* between lies about connections, on average; 0: there are none */
    struct smr_checkpointing checkpointing; /* how often, and how short the log's tail */
    enum smr_reads reads;                   /* how they are made current */
    bool allow_admin;                       /* replicas take orders */
    uint32_t api_calls_max;                 /* 0: the real bound */
    uint32_t untaken_bytes;                 /* 0: the real bound */
    uint32_t session_count_max;             /* 0: the real bound */
    uint32_t transactions_max;              /* of a coordinator; 0: the real bounds */
    size_t page_bytes;                      /* that a mover reads at a time */
    struct smr_timing timing;               /* of the protocol: safety must not depend on it */
    struct sim_variations varies;           /* from the shipped timing */
    bool puts_back_many;       /* in the end several disks go back in time (sim_repair.c) */
    bool spreads_wrong_state;  /* in the end replicas copy a wrong state; likewise */
    bool diverges;             /* in the end a replica's state goes wrong (sim_copies.c) */
    bool has_small_limits;     /* so that a life of seconds reaches them */
    bool has_sorted_files;     /* the bases are real (sim_base.h) */
    bool has_elastic_managers; /* even if their number never changes */
};

/* Sets what real clusters run with. Call it first. */
void sim_weather_ship(struct sim *sim);
/* Goes back to the shipped timing, for replicas that are a round trip of `far` apart. */
void sim_weather_ship_timing(struct sim *sim, wire_time far);
/* Returns true if the life runs with the settings of real clusters. Its limits may be smaller. */
bool sim_weather_is_shipped(const struct sim *sim);
/* Draws the rest of the weather and the workload, after the features. */
void sim_weather_draw(struct sim *sim);
/* After the scenario and the size of the cluster: fits the features to each other. */
void sim_weather_fit(struct sim *sim);
/* For the transcript: what was drawn. */
void sim_weather_note(const struct sim *sim);

#endif
