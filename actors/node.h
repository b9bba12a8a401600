/* A node: what madkv-server and madkv-manager have in common around their state machines. Flags
 * that both take, the directory, the birth, the replica from start to end.
 *
 * Whatever is wrong ends the process with one line and the fixed exit status of its kind, so that
 * both programs say the same in the same words. Thread: `main`. */
#ifndef MADKV_ACTORS_NODE_H
#define MADKV_ACTORS_NODE_H

#include "actors/storage/base.h"
#include "actors/node_keys.h"
#include "actors/probes.h"
#include "actors/runtime/replica.h"
#include "actors/storage/log/store.h"
#include "actors/topology_file.h"
#include "smr/config.h"
#include "wire/base/address.h"
#include "wire/cli/flags.h"

/* The exit statuses, for --help of both. */
extern const char node_exit_statuses[];

/* Flags as they were given; NULL: not given. */
#define NODE_SPIN_US_MAX 10000 /* --spin_us */
#define NODE_FAR_MS_MAX (SMR_FAR_MAX / WIRE_MS) /* --far_ms */
/* In units of NODE_MB bytes. */
#define NODE_MB ((uint64_t)1024 * 1024)
#define NODE_CHECKPOINT_MB (WIRE_CHECKPOINT_BYTES / NODE_MB) /* --checkpoint_mb if it is not given */
#define NODE_CHECKPOINT_MB_MAX 1024
#define NODE_LOG_TAIL_MB (WIRE_TAIL_BYTES / NODE_MB) /* --log_tail_mb if it is not given */
#define NODE_LOG_TAIL_MB_MAX (1024 * 1024)
/* Help for --protocol. */
extern const char node_protocol_help[];

struct node_flags {
    uint64_t replica_id;     /* --replica_id */
    const char *listen_flag; /* what the program calls its clients' address, without dashes */
    const char *listen;      /* its value */
    const char *p2p_listen;  /* --p2p_listen */
    const char *probe_listen; /* --probe_listen */
    const char *peer_addrs;  /* --peer_addrs */
    const char *backer_path; /* --backer_path */
    const char *threads;     /* --threads */
    const char *peer_sockets; /* --peer_sockets */
    const char *log_format;  /* --log_format */
    uint64_t spin_us;        /* --spin_us */
    uint64_t far_ms;         /* --far_ms */
    uint64_t memory_mb;      /* --memory_mb; 0: that of the cgroup or machine */
    uint64_t checkpoint_mb;  /* --checkpoint_mb */
    bool has_checkpoint_mb;  /* it was given */
    uint64_t log_tail_mb;    /* --log_tail_mb */
    bool has_log_tail_mb;    /* likewise */
    struct node_keys_flags keys; /* --keys, --keys_optional */
    const char *slow_replicas; /* --slow_replicas */
    const char *compatible_with; /* --compatible_with */
    bool allow_admin;        /* --allow_admin */
    bool accept_data_loss;   /* --accept_data_loss */
};

/* Entries that the tables of flags of both programs share; flags: a struct node_flags. */
#define NODE_DIRECTORY_FLAG(flags) \
    {.name = "backer_path", \
     .argument = "PATH", \
     .help = "directory of the data, or none: in memory; it keeps the other flags for the next start", \
     .text = &(flags).backer_path, \
     .is_unstored = true, \
     .required = true}
#define NODE_TUNING_FLAGS(flags) \
    {.name = "threads", \
     .argument = "role|fused", \
     .help = "a thread per role, or one for all but the log (default role)", \
     .text = &(flags).threads}, \
    {.name = "peer_sockets", \
     .argument = "libzmq|builtin", \
     .help = "sockets between replicas; builtin ones are faster, and a group may mix both (default libzmq)", \
     .text = &(flags).peer_sockets}, \
    {.name = "spin_us", \
     .argument = "N", \
     .help = "how long threads look for the next call before they sleep; 0: only while there " \
             "is one client", \
     .number = &(flags).spin_us, \
     .max = NODE_SPIN_US_MAX}, \
    {.name = "far_ms", \
     .argument = "N", \
     .help = "largest round trip in ms between replicas of a group, if it is above 20; the same for all of them", \
     .number = &(flags).far_ms, \
     .max = NODE_FAR_MS_MAX}, \
    {.name = "slow_replicas", \
     .argument = "avoid|keep", \
     .help = "route around a replica that is far slower than its peers, or only name it (default avoid)", \
     .text = &(flags).slow_replicas}, \
    {.name = "checkpoint_mb", \
     .argument = "N", \
     .help = "size of the changes in memory that starts a checkpoint", \
     .number = &(flags).checkpoint_mb, \
     .given = &(flags).has_checkpoint_mb, \
     .min = 1, \
     .max = NODE_CHECKPOINT_MB_MAX}, \
    {.name = "log_tail_mb", \
     .argument = "N", \
     .help = "log kept for replicas that are behind; replicas further behind fetch a snapshot", \
     .number = &(flags).log_tail_mb, \
     .given = &(flags).has_log_tail_mb, \
     .max = NODE_LOG_TAIL_MB_MAX}
#define NODE_OPERATOR_FLAGS(flags) \
    {.name = "log_format", \
     .variable = "MADKV_LOG_FORMAT", \
     .argument = "text|time|json", \
     .help = "lines on stderr: as they are, with time and level, or as JSON objects with time, level, node and message", \
     .text = &(flags).log_format}, \
    {.name = "probe_listen", \
     .argument = "ADDRESS", \
     .help = "where HTTP probes ask for /live and /ready", \
     .text = &(flags).probe_listen}, \
    {.name = "compatible_with", \
     .variable = "MADKV_COMPATIBLE_WITH", \
     .argument = "RELEASE", \
     .help = "enable no feature that this release lacks, such as 0.5.0, so that the node can go back to it; " \
             "give it at every start; $MADKV_WAY_BACK does the same, and 0.5.0 ignores that", \
     .is_unstored = true, \
     .text = &(flags).compatible_with}, \
    NODE_KEYS_FLAG((flags).keys), \
    NODE_KEYS_OPTIONAL_FLAG((flags).keys), \
    {.name = "allow_admin", \
     .help = "let clients without a key move the leader and make a checkpoint", \
     .on = &(flags).allow_admin}
#define NODE_LOSS_FLAG(flags) \
    {.name = "accept_data_loss", \
     .help = "start even if a group's only voter lost its data, or a replica that lost its disk cannot " \
             "reach its own listed address", \
     .is_unstored = true, \
     .on = &(flags).accept_data_loss}

/* Makes a role that speaks with other groups: a courier (server/coordinator/courier.h), or a conductor. */
typedef struct smr_role node_caller_fn(const struct smr_config *config,
                                       const char *const *managers, size_t manager_count);
/* Makes the connections of that conductor. */
typedef struct actor_outlet node_outlet_fn(struct smr_role conductor);

struct node {
    bool (*look_again)(void); /* called on `main` every two seconds until it returns false; may be NULL */
    const struct wire_program *program;                /* for usage errors */
    void *context;                                     /* of ZeroMQ */
    uint32_t group;                                    /* partition, or WIRE_GROUP_MANAGERS */
    wire_replica replica;                              /* own place in the group */
    uint8_t replica_count;                             /* peers and this one, as the flags say; `check` may correct it */
    uint8_t seats;                                     /* of its group: those that it asks while it joins, then all */
    const char *listen_flag;                           /* as in node_flags */
    struct wire_address listen;                        /* for clients */
    struct wire_address p2p_listen;                    /* for peers; empty: it has no such port */
    struct wire_address probe_listen;                  /* for probes; likewise */
    struct probes *probes;                             /* NULL without that port */
    struct wire_address peers[WIRE_REPLICA_COUNT_MAX]; /* by replica; the own one is empty */
    const char *backer_path;                           /* NULL: memory only */
    const struct replica_placement *placement;         /* which actor on which thread */
    bool has_builtin_sockets;                          /* to peers */
    wire_time spin;                                    /* see runtime_spin */
    wire_time far;                                     /* see smr_timing_far */
    uint64_t memory_bytes;                             /* that it may count on */
    uint64_t (*expiry_of)(struct span head);           /* as in struct smr_machine_ops; may be NULL */
    size_t checkpoint_bytes;                           /* changes in memory before a checkpoint */
    uint64_t log_tail_bytes;                           /* log kept for replicas that are behind */
    enum smr_reads reads;                              /* see smr/config.h */
    bool allow_admin;                                  /* likewise */
    bool keeps_slow;                                   /* likewise */
    uint64_t withheld;                                 /* likewise */
    const char *compatible_with;                       /* likewise */
    bool has_predecessor;                              /* likewise */
    bool awaits_bootstrap;                             /* likewise */
    bool accept_data_loss;                             /* alone, it may start without what it held */
    enum wire_protocol protocol;                       /* how its group agrees */
    struct smr_overseer overseer;                      /* see smr/config.h */
    struct door_gate gate;                             /* see actors/net/door.h */
    node_caller_fn *courier;                           /* NULL: it has none */
    node_caller_fn *conductor;                         /* likewise; of a server with managers */
    node_outlet_fn *outlet;                            /* of a conductor */
    const char *managers[WIRE_REPLICA_COUNT_MAX];      /* addresses that one speaks with */
    size_t manager_count;                              /* how many */
    bool is_unmanaged;                                 /* they did not answer before it served */
    char listed[WIRE_ADDRESS_TEXT_MAX];                /* where the managers send its clients; empty: not told */
    /* Called when its directory is open and nothing in it has changed: ends the process if the flags are wrong. NULL: only
     * its ports are checked. found: of the directory. */
    void (*check)(struct node *self, const struct wire_identity *found);
    struct node_keys keys;                             /* zero: it has none */
    struct store *store;                               /* once open */
    struct base *base;                                 /* likewise; NULL in memory */
    struct topology_file *topology_file;               /* while it serves; NULL in memory */
    bool compares_soon; /* a page of the state may be an older one: compare all pairs with their totals at once */
};

/* Checks the flags against each other and fills the node in; usage errors end the process. group is
 * the caller's to check. Says everything from here on in the node's name. */
void node_init(struct node *self, const struct wire_program *program, uint32_t group,
               struct node_flags *flags);

/* Sets the process up, starts its probes, and waits until DNS has the names on which it is to listen. */
void node_begin(struct node *self);

/* The `resolve` of --replica_id: "hostname" stands for 2 on the host db-2.example.org. */
const char *node_resolve_replica(const struct wire_program *program, const char *given);

/* What --protocol says. */
enum wire_protocol node_take_protocol(const struct wire_program *program, const char *given);

/* Opens the directory. self_identity: cluster, topology and partitions as far as they are known;
 * who it is is filled in. If what the replica promised is damaged there, the directory is emptied and
 * gets a new birth, of the next generation and no cluster yet; a replica alone in its group ends
 * instead, unless it was told to accept that. */
void node_open(struct node *self, const struct wire_identity *known, const char *topology);

/* Empties the open directory, whose base is not open. It has no birth and no cluster afterwards. */
void node_wipe(struct node *self);
/* Has the effect of --compatible_with. Call it before node_serve. */
void node_take_release(struct node *self, const char *given);

/* Ends the process if it cannot listen on its addresses. */
void node_check_ports(const struct node *self);

/* Opens the state's base in the open directory; NULL: memory only. Good until node_serve returns. A damaged
 * one is set aside, now or when that is found, unless this replica is alone in its group: actors/storage/base.h. */
const struct smr_base *node_base(struct node *self);

/* Whose directory it is. */
const struct wire_identity *node_identity(const struct node *self);
/* Makes it durable. */
void node_put_identity(struct node *self, const struct wire_identity *identity);
/* Gives a directory that has none a birth, durably, before anybody hears of it. */
void node_ensure_birth(struct node *self);
/* Whether no other replica is certain to hold its data. The directory must be open. */
bool node_is_alone(const struct node *self);
/* The hard state in the open directory. */
struct wire_hard_state node_state(struct node *self);
/* Makes it durable. */
void node_put_state(struct node *self, const struct wire_hard_state *state);
/* Lets this disk vote, durably. */
void node_admit(struct node *self);

/* The topology in its directory, which may be empty; wire_topology_free it. Warns if it cannot be read. */
void node_read_topology(const struct node *self, struct wire_topology *topology);
/* Has it stored there soon. Any thread, within node_serve. */
void node_put_topology(struct node *self, const struct wire_topology *topology);

/* Stores the flags in its directory. Serves until told to end, then closes everything.
 * cluster: what message heads carry. opening: see smr/config.h. Takes over the machine. Returns the exit status. */
int node_serve(struct node *self, uint64_t cluster, struct smr_machine machine,
               struct span opening);

#endif
