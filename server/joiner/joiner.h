/* The *joiner* decides how a server's directory becomes one that may vote. Pure: it names one task
 * at a time, and its shell (server/join.c, or the simulator) carries that out and notes the result.
 *
 *     read the shape, until there is one         nothing is durable yet: the flags may be wrong
 *     check flags, ports and addresses           likewise
 *     empty a directory of an earlier            it holds no keys: its partition gave all hash
 *     incarnation (wire/kv/lifecycle.h)          slots away before it began anew
 *     take the record format of the peers        so that a snapshot goes into sorted files
 *     if the seat had another disk: wait until   so that a disk which is still needed is not put
 *     the group can do without that one, and     out of date
 *     fetch the group's state (guest.h)
 *     take a birth later than the known one      durable before any other node hears of it
 *     register the birth                         the managers log it
 *     note the voters; admit a first disk        durable
 *     note the cluster                           durable, and the last step
 *
 * After a crash between two steps, the next process begins at the first. A directory that knows its
 * cluster needs no managers: the joiner compares it with their shape only if they answer at once.
 *
 * A later disk of a seat serves, but votes only after its peers have told it what the earlier disk
 * may have promised (smr/keeper/birth.c). A chain takes it as a new member (manager/chains.h). A
 * group's only voter has no peer to ask, so its operator must accept the loss. During a change
 * from or to one replica its peers hold some or all of its data (smr/keeper/only_voter.c). */
#ifndef MADKV_SERVER_JOINER_H
#define MADKV_SERVER_JOINER_H

#include "client/net/ask.h"
#include "smr/out.h"
#include "wire/base/random.h"
#include "wire/log/marks.h"
#include "wire/log/record.h"

enum {
    JOIN_PAUSE_MS = 200,     /* between two questions that had no useful answer */
    JOIN_MANAGERS_MS = 1000, /* timeout of a question that the server can do without */
    JOIN_STATUS_MS = 500,    /* timeout of one STATUS round among the peers */
};

/* What the shell does next. The names behind an arrow are fields of struct join_result. */
enum join_task {
    JOIN_FIND_MANAGERS, /* READ_SHAPE, also at the stored addresses -> is_left_over */
    JOIN_READ_SHAPE,    /* within timeout_ms -> error, shape */
    JOIN_READ_PLAN,     /* likewise -> error, plan */
    JOIN_REGISTER,      /* send `call`, however long that takes -> error, verdict */
    JOIN_ASK_PEERS,     /* STATUS of the replicas in `asked` -> peers */
    JOIN_FIND_SELF,     /* does `listed` lead to this process? -> is_here */
    JOIN_CHECK_ADDRESS, /* end the process if clients would not find it */
    JOIN_CHECK_PEERS,   /* end it if the flags have a wrong address for a peer not in `up` */
    JOIN_PAUSE,         /* for JOIN_PAUSE_MS */
    JOIN_CATCH_UP,      /* run a guest, if one is needed -> has_fetched */
    JOIN_OPEN,          /* the directory may change from now on */
    JOIN_READ_IMAGE,    /* of the directory's checkpoint -> image */
    JOIN_WIPE,          /* empty the directory */
    JOIN_PUT_STATE,     /* make `state` durable */
    JOIN_PUT_IDENTITY,  /* make `identity` durable */
    JOIN_SERVE,         /* the last task */
    JOIN_REFUSE,        /* likewise: end the process with `status` and `refusal` */
};

/* The command line. */
struct join_flags {
    uint32_t partition;          /* --partition_id */
    wire_replica replica;        /* --replica_id */
    uint8_t replica_count;       /* the peers and this one; the joiner may correct it */
    enum wire_protocol protocol; /* --protocol */
    const char *backer_path;     /* NULL: memory only */
    bool accept_data_loss;       /* --accept_data_loss */
};

/* The shell fills in what a task names. The joiner owns all of it. */
struct join_result {
    enum wire_error error;         /* as client/net/cluster.h has it */
    struct wire_shape shape;       /* cluster 0: none is founded */
    struct wire_plan plan;         /* of this partition */
    enum wire_map_verdict verdict; /* of the managers */
    bool is_left_over;             /* the stored topology says that the partition has begun anew */
    bool is_here;                  /* see the task */
    bool has_fetched;              /* a guest has run, successfully or not */
    struct buf *image;             /* NULL: there is none */
    struct client_status peers[WIRE_REPLICA_COUNT_MAX]; /* by replica */
};

struct joiner {
    struct join_flags flags; /* see there */
    /* The shell sets these from the directory before each step; the last two only after OPEN. */
    struct wire_identity identity;
    struct wire_hard_state state;
    struct wire_marks marks;
    struct join_result result; /* of the last task */

    /* The tasks' arguments. */
    struct wire_shape shape; /* the newest from the managers; cluster 0: none */
    const char *listed;      /* where it sends this seat's clients; NULL: the seat is not in use */
    int64_t timeout_ms;      /* below 0: none */
    uint8_t seats;           /* that a new disk has to ask */
    unsigned asked;          /* a bit for each of them that may answer ... */
    unsigned up;             /* ... and for each that did */
    struct wire_map_call call; /* of REGISTER */
    enum wire_exit status;     /* of REFUSE */
    struct buf *refusal;       /* likewise: the line */
    bool is_unmanaged;         /* the managers did not answer */
    struct smr_out lines;      /* for people; the shell prints and clears them after each step */

    /* The joiner's own. */
    enum join_task (*next)(struct joiner *self); /* takes the result of the last task */
    struct wire_random random;                   /* for births */
    struct wire_plan plan;                       /* the newest from the managers */
    unsigned silent_rounds;                      /* in which no peer has told its features */
    bool starts_over;                            /* the directory is of an earlier incarnation */
    bool has_caught_up;                          /* CATCH_UP is done */
    bool are_peers_ready;                        /* they can do without the earlier disk */
    bool said_changing, said_waiting, said_not_found; /* each warning comes once */
    bool said_loss, said_old_managers;                /* likewise */
};

void joiner_init(struct joiner *self, const struct join_flags *flags, uint64_t seed);
void joiner_free(struct joiner *self);
/* Takes the result of the last task, and returns the next one. */
enum join_task joiner_step(struct joiner *self);

/* Returns a number from that peer's STATUS; 0 if the peer did not answer, or did not name it. */
uint64_t joiner_peer_figure(const struct joiner *self, wire_replica replica, const char *name);

static inline const char *joiner_peer_address(const struct joiner *self, wire_replica replica)
{
    return wire_shape_address(&self->shape, self->flags.partition, replica);
}

/* The refusal of a second process. Arguments: the first one's address, and the own directory. */
#define JOIN_RUNS_ALREADY                                                                          \
    "this replica is running already, at %s, with another directory than '%s'; stop that process " \
    "first"

#endif
