/* The *starter* decides what a manager's process does with its directory: bootstrap a cluster, join
 * its peers, or end. Pure, like a server's joiner: it names one task at a time, and its shell
 * (manager/starter/start.c, or the simulator) carries that out.
 *
 *     ask the peers                a new directory keeps its first flags, so it refuses those that
 *                                  a majority contradicts
 *     ask at the address that      a clone ends before its peers hear of it (smr/clones.h)
 *     they have for this manager
 *     open the directory           up to here nothing in it has changed
 *     ask the servers              whether they belong to other managers
 *     take a birth                 durable before any other node hears of it
 *     note the voters; admit a     durable; in a group the peers admit it (smr/keeper/birth.c)
 *     manager that is alone
 *
 * Only a node that runs can tell, so silence stops no start. */
#ifndef MADKV_MANAGER_STARTER_H
#define MADKV_MANAGER_STARTER_H

#include "client/net/ask.h"
#include "manager/founding.h"
#include "smr/out.h"
#include "wire/base/random.h"
#include "wire/log/record.h"

enum { START_ASKED_MAX = 64 }; /* nodes in one round; further servers are not asked */

/* What the shell does next. */
enum start_task {
    START_ASK,          /* STATUS of `addresses`, within timeout_ms -> answers */
    START_OPEN,         /* the directory may change from now on -> is_rebuilt */
    START_PUT_IDENTITY, /* make `identity` durable */
    START_PUT_STATE,    /* make `state` durable */
    START_SERVE,        /* the last task; with `has_predecessor` and `awaits_bootstrap` */
    START_REFUSE,       /* likewise: end the process with `status` and `refusal` */
};

/* The command line. What it points to outlives the starter. */
struct start_flags {
    wire_replica replica;                      /* --replica_id */
    uint8_t replica_count;                     /* the peers and this one */
    const char *peers[WIRE_REPLICA_COUNT_MAX]; /* --peer_addrs, by replica; NULL: none */
    const char *backer_path;                   /* for messages */
    bool awaits_bootstrap;                     /* --await_bootstrap */
    const struct founding *founding;           /* as at the first start of the cluster */
    const struct wire_shape *shape;            /* stored, or from the peers; may be empty */
};

struct starter {
    struct start_flags flags; /* see there */
    /* The shell sets these two from the directory before each step; `state` only after OPEN. */
    struct wire_identity identity;
    struct wire_hard_state state;
    bool is_in_doubt;                              /* by its marks (wire/log/marks.h) */
    bool is_rebuilt;                               /* it has the command of `madkv-admin rebuild` */
    struct client_status answers[START_ASKED_MAX]; /* of ASK, by address; owned */

    /* The tasks' arguments. */
    const char *addresses[START_ASKED_MAX]; /* of ASK; NULL: that answer is WIRE_FAILED */
    uint32_t address_count;                 /* how many */
    int64_t timeout_ms;                     /* for all of them together */
    bool has_predecessor;                   /* as in smr/config.h */
    bool awaits_bootstrap;                  /* likewise */
    enum wire_exit status;                  /* of REFUSE */
    struct buf *refusal;                    /* likewise: the line */
    struct smr_out lines; /* for people; the shell prints and clears them after each step */

    /* The starter's own. */
    enum start_task (*next)(struct starter *self); /* takes the result of the last task */
    struct wire_random random;                     /* for the birth */
    char places[WIRE_REPLICA_COUNT_MAX][WIRE_ADDRESS_TEXT_MAX]; /* this manager's, by each peer */
};

void starter_init(struct starter *self, const struct start_flags *flags, uint64_t seed);
void starter_free(struct starter *self);
/* Takes the result of the last task, and returns the next one. */
enum start_task starter_step(struct starter *self);
/* After SERVE with `awaits_bootstrap`, the shell repeats the last ASK now and then, since servers
 * may start later. Returns true if their answers show a cluster: the process must start again. */
bool starter_has_found_servers(const struct starter *self);

#endif
