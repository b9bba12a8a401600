/* The *shape* of a cluster, its topology: how many replicas and partitions it has, where they are,
 * and which partition owns which hash slots. Its calls go to the managers' state machine, like
 * those of wire/cluster/map.h, which always show the shape at the founding.
 *
 *     query    [SHAPE]
 *              [ERRAND, cluster, partition, generation]
 *     command  [RESHAPE, orders, replicas, partitions, rate_mb, is fresh, seats]
 *              [MANAGERS, version, managers, 0, 0, false, seats]
 *              [REBUILD, bin state]
 *              [TAGS]
 *              [CLAIM, cluster, partition, generation]
 *              [MOVED, cluster, partition, generation, id, is owned]
 *              [FENCED, cluster, partition, generation, fences]
 *     answer   [ANSWER, verdict, group, replica], then unless NOT_FOUNDED the shape, or of ERRAND,
 *              CLAIM, MOVED and FENCED the errand
 *
 * A shape and an errand are arrays. A reader skips further values at their end.
 *
 * An *errand* is a partition's task in a move of hash slots. The target's leader polls for it with
 * ERRAND. If slots are due, it sends CLAIM and gets a move with a unique id. That move stays the
 * errand, also for the next leader, until MOVED reports one of two ends: the target owns the slots,
 * and the table follows; or the source has not given them and never will under this id. A partition
 * takes part in one move at a time. */
#ifndef MADKV_WIRE_SHAPE_H
#define MADKV_WIRE_SHAPE_H

#include "wire/kv/deal.h"
#include "wire/kv/lifecycle.h"
#include "wire/cluster/managers.h"
#include "wire/cluster/map.h"
#include "wire/cluster/seat.h"
#include "wire/base/slots.h"

/* Hash slots on their way from one partition to another. */
struct wire_migration {
    uint64_t id;             /* from 1, above that of any earlier move; 0: no move */
    uint32_t source;         /* owns them, as far as the table knows */
    uint32_t target;         /* has claimed them */
    struct wire_slots slots; /* the slots that move */
};

/* Zero-initialised is empty. */
struct wire_shape {
    struct wire_map map;           /* the seats in use, of the partitions in use */
    uint64_t orders;               /* counts RESHAPE, TAGS and moves of added seats */
    uint8_t founded_replicas;      /* replicas at the founding */
    uint32_t founded_partitions;   /* partitions at the founding */
    bool founded_tags;             /* tags at the founding */
    uint8_t wished_replicas;       /* replicas, as the operator ordered last */
    uint32_t wished_partitions;    /* partitions, as the operator ordered last */
    uint32_t rate_mb;              /* megabytes a second that a move may read; 0: no limit */
    bool has_tags;                 /* a key with a {tag} is hashed by its tag */
    struct wire_table table;       /* the owner of each slot; may lag behind a move under way */
    struct wire_table goal;        /* the owners once all moves are done */
    struct wire_migration *claims; /* moves under way, oldest first; owned */
    uint32_t claim_count;          /* how many */
    struct wire_seats seats;       /* moved, added, or no longer in use */
    /* By partition; 0 unless it was emptied and begun anew. Disks up to this generation belong to
     * an earlier incarnation, and the next generation counts as a first disk. */
    uint32_t bygone[WIRE_PARTITION_COUNT_MAX];
    bool has_lifecycles; /* false: the managers are of commit 3015e02 or older */
    struct wire_lifecycle lifecycles[WIRE_PARTITION_COUNT_MAX]; /* by partition */
    struct wire_managers managers; /* their own group; zero unless has_lifecycles */
};

/* What the managers know about the moves of one partition. */
struct wire_errand {
    struct wire_migration migration; /* the move whose source or target this partition is */
    bool is_wanted;   /* false: the goal has changed, so abort that move if possible */
    bool is_due;      /* it is in no move, and CLAIM would begin one */
    bool has_tags;    /* as in the shape */
    uint32_t rate_mb; /* as in the shape */

    bool must_fence;              /* the managers wait for FENCED from this partition ... */
    struct wire_fences fences;    /* ... once it has logged these; sent without must_fence, too */
    struct wire_partitions empty; /* partitions that own no slots and take part in no move */
};

enum wire_shape_op {
    WIRE_SHAPE_GET = 48, /* the query SHAPE */
    WIRE_SHAPE_RESHAPE,  /* the operator orders another number of replicas or partitions */
    WIRE_SHAPE_TAGS,     /* keys are hashed by their tags from now on; needs a single partition */
    WIRE_SHAPE_ERRAND,   /* asks for a partition's errand */
    WIRE_SHAPE_CLAIM,    /* begins a move if one is due; answers with the errand */
    WIRE_SHAPE_MOVED,    /* ends a move; an id that is not under way changes nothing */
    WIRE_SHAPE_FENCED,   /* the partition has logged fences (wire/kv/lifecycle.h) */
    WIRE_SHAPE_MANAGERS, /* the operator orders another number of managers; fields as of RESHAPE */
    WIRE_SHAPE_REBUILD, /* in place of FOUND: the state that the servers knew (manager/rebuild.h) */
    WIRE_SHAPE_OPS
};

#define WIRE_SHAPE_ANSWER 64 /* first value of an answer */

enum wire_shape_verdict {
    WIRE_SHAPE_OK,          /* done, or it was so already */
    WIRE_SHAPE_NOT_FOUNDED, /* there is no cluster yet */
    WIRE_SHAPE_STRANGER,    /* another cluster, no such partition, or an earlier incarnation */
    WIRE_SHAPE_ILLEGAL,     /* no such number of replicas or partitions, or both are to change */
    WIRE_SHAPE_MISSING,     /* the order lacks the addresses of the culprit, a new seat */
    WIRE_SHAPE_SURPLUS,     /* the culprit was named, but the wished shape has no such seat */
    WIRE_SHAPE_ELSEWHERE,   /* the culprit was named, but is in use at other addresses */
    WIRE_SHAPE_TAKEN,       /* another seat is at one of the culprit's addresses */
    WIRE_SHAPE_UNDER_WAY,   /* the other number is changing, or the culprit is still retiring */
    WIRE_SHAPE_STALE,       /* another order came since the caller read the shape */
    WIRE_SHAPE_SEVERAL,     /* TAGS: the cluster has several partitions, or is getting them */
    WIRE_SHAPE_RESTORING,   /* RESHAPE: a restore is under way (wire/cluster/restore.h) */
    WIRE_SHAPE_VERDICTS
};

struct wire_shape_call {
    enum wire_shape_op op; /* which */
    uint64_t orders;       /* of RESHAPE: as in the shape that the caller has read */
    uint8_t replicas;      /* of RESHAPE: the new number; 0: unchanged */
    uint32_t partitions;   /* of RESHAPE: the new number; 0: unchanged */
    uint32_t rate_mb;      /* of RESHAPE with partitions: as in the shape */
    bool is_fresh;         /* of RESHAPE, in logs without LIFE_CYCLE: named partitions begin anew */
    struct wire_seats seats;   /* of RESHAPE: api and p2p of the new seats; owned */
    uint64_t cluster;          /* of calls with an errand: the calling server's cluster ... */
    uint32_t partition;        /* ... its partition ... */
    uint32_t generation;       /* ... and the generation of its disk */
    uint64_t id;               /* of MOVED: which move */
    bool is_owned;             /* of MOVED: the target owns the slots; else the source keeps them */
    struct wire_fences fences; /* of FENCED: the answer to its FENCE */
    struct span state;         /* of REBUILD; points into the encoded call */
};

struct wire_shape_answer {
    enum wire_shape_verdict verdict; /* the outcome */
    uint32_t group;       /* with `replica`: the culprit, the seat that the verdict is about */
    wire_replica replica; /* only if the verdict has a culprit */
};

static inline bool wire_shape_op_has_errand(enum wire_shape_op op)
{
    return op == WIRE_SHAPE_ERRAND || op == WIRE_SHAPE_CLAIM || op == WIRE_SHAPE_MOVED ||
           op == WIRE_SHAPE_FENCED;
}

void wire_shape_free(struct wire_shape *self);
/* Makes the shape of a cluster that never changed, or whose managers know no SHAPE. Takes *map, and
 * leaves it zeroed. */
void wire_shape_of_map(struct wire_shape *self, struct wire_map *map);
/* The partition that owns a key, as far as the table knows. */
uint32_t wire_shape_owner(const struct wire_shape *self, struct span key);
/* Returns true if that disk of the partition belongs to an incarnation that has ended. */
static inline bool wire_shape_is_bygone(const struct wire_shape *self, uint32_t partition,
                                        struct wire_birth disk)
{
    return disk.generation != 0 && disk.generation <= self->bygone[partition];
}
/* Returns true if slots are moving, or are still to be moved. */
bool wire_shape_is_moving(const struct wire_shape *self);
/* Returns the move in which the partition gives or takes slots, or NULL. There is at most one. */
struct wire_migration *wire_shape_claim(const struct wire_shape *self, uint32_t partition);
/* Returns a server's address for clients, even if its seat is no longer in use; NULL if the cluster
 * never had that seat. */
const char *wire_shape_address(const struct wire_shape *self, uint32_t partition,
                               wire_replica replica);

/* The caller frees the copy. */
struct wire_shape wire_shape_copy(const struct wire_shape *self);
/* Encodes the shape as one value of a larger message. */
void wire_shape_encode(const struct wire_shape *self, struct wire_writer *out);
/* Returns false if the value is malformed; then in->bad is set and *self is empty. */
bool wire_shape_read(struct wire_reader *in, struct wire_shape *self);

void wire_shape_call_encode(const struct wire_shape_call *call, struct wire_writer *out);
/* WIRE_OK: wire_shape_call_free it. Else WIRE_MALFORMED, and *call is zero. */
enum wire_error wire_shape_call_decode(struct span bytes, struct wire_shape_call *call);
void wire_shape_call_free(struct wire_shape_call *call);
/* Returns the operation of an encoded call; WIRE_SHAPE_OPS if it is no call of this header. */
enum wire_shape_op wire_shape_op_of(struct span bytes);

/* Both ignore `shape` or `errand` if the verdict is NOT_FOUNDED. */
void wire_shape_answer_encode(const struct wire_shape_answer *answer,
                              const struct wire_shape *shape, struct wire_writer *out);
void wire_errand_answer_encode(const struct wire_shape_answer *answer,
                               const struct wire_errand *errand, struct wire_writer *out);
/* WIRE_OK: both are set, and the caller frees *shape. Else WIRE_MALFORMED, both untouched. */
enum wire_error wire_shape_answer_decode(struct span bytes, struct wire_shape_answer *answer,
                                         struct wire_shape *shape);
enum wire_error wire_errand_answer_decode(struct span bytes, struct wire_shape_answer *answer,
                                          struct wire_errand *errand);

#endif
