/* The shape of a cluster: how many replicas and partitions it has, where they are, and which
 * partition owns which hash slots. These are calls of the managers' state machine like those of
 * wire/map.h, which show the founded shape for ever.
 *
 *     query    [SHAPE]
 *              [ERRAND, cluster, partition, generation]
 *     command  [RESHAPE, orders, replicas, partitions, rate_mb, is fresh, seats]
 *              [TAGS]
 *              [CLAIM, cluster, partition, generation]
 *              [MOVED, cluster, partition, generation, id, is owned]
 *     answer   [ANSWER, verdict, group, replica], then unless NOT_FOUNDED the shape, or of ERRAND,
 *              CLAIM and MOVED the errand
 *
 * A shape and an errand are arrays. A reader skips further values at their end.
 *
 * A move of hash slots, as the managers see it. The leader of the target asks for its ERRAND now
 * and then. If slots are due it orders CLAIM, and gets a move with an id that no other move has.
 * The move stays its errand, also for the next leader, until it orders MOVED: the target owns the
 * slots, and the table follows; or the source has not given them and never will under this id. A
 * partition takes part in one move at a time. */
#ifndef MADKV_WIRE_SHAPE_H
#define MADKV_WIRE_SHAPE_H

#include "wire/map.h"
#include "wire/seat.h"
#include "wire/slots.h"

/* Hash slots on their way from one partition to another. */
struct wire_claim {
    uint64_t id;             /* from 1, higher than that of any move before; 0: there is none */
    uint32_t source;         /* owns them, as far as the table knows */
    uint32_t target;         /* has claimed them */
    struct wire_slots slots; /* which */
};

/* Zero-initialised is empty. */
struct wire_shape {
    struct wire_map map;         /* the seats in use, of the partitions in use */
    uint64_t orders;             /* counts RESHAPE, TAGS and moves of added seats */
    uint8_t founded_replicas;    /* as the flags say */
    uint32_t founded_partitions; /* likewise */
    bool founded_tags;           /* likewise */
    uint8_t wished_replicas;     /* as the operator ordered last */
    uint32_t wished_partitions;  /* likewise */
    uint32_t rate_mb;            /* megabytes a second that a move may read; 0: any */
    bool has_tags;               /* a key with a {tag} is hashed by its tag */
    struct wire_table table;     /* who owns which slots; a move that is under way may be ahead */
    struct wire_table goal;      /* who is to own them */
    struct wire_claim *claims;   /* moves under way, oldest first; owned */
    uint32_t claim_count;        /* how many */
    struct wire_seats seats;     /* those that were moved or added, and those not in use any more */
    /* By partition. 0 unless it was emptied and then founded anew: disks up to this generation
     * belong to its earlier life, and the next generation is a first disk. */
    uint32_t bygone[WIRE_PARTITION_COUNT_MAX];
};

/* What the managers know about the moves of one partition. */
struct wire_errand {
    struct wire_claim claim; /* the move whose source or target it is */
    bool is_wanted;   /* of that move; false: the wish has changed, break it off if possible */
    bool is_due;      /* there is no such move, and CLAIM would begin one */
    bool has_tags;    /* as in the shape */
    uint32_t rate_mb; /* likewise */
};

enum wire_shape_op {
    WIRE_SHAPE_GET = 48, /* SHAPE above */
    WIRE_SHAPE_RESHAPE,  /* the operator wishes another number of replicas, or of partitions */
    WIRE_SHAPE_TAGS,     /* keys are hashed by their tags from now on; needs a single partition */
    WIRE_SHAPE_ERRAND,   /* see above */
    WIRE_SHAPE_CLAIM,    /* likewise; answers with the errand, whether it began a move or not */
    WIRE_SHAPE_MOVED,    /* likewise; an id that is not under way changes nothing */
    WIRE_SHAPE_OPS
};

#define WIRE_SHAPE_ANSWER 64 /* first value of an answer */

enum wire_shape_verdict {
    WIRE_SHAPE_OK,          /* done, or it was so already */
    WIRE_SHAPE_NOT_FOUNDED, /* there is no cluster yet */
    WIRE_SHAPE_STRANGER,    /* another cluster, no such partition, or its earlier life */
    WIRE_SHAPE_ILLEGAL,     /* no such number of replicas or partitions, or both are to change */
    WIRE_SHAPE_MISSING,     /* the culprit is a seat of the wished shape without addresses */
    WIRE_SHAPE_SURPLUS,     /* the culprit was named, but the wished shape has no such seat */
    WIRE_SHAPE_ELSEWHERE,   /* the culprit was named, but is in use at other addresses */
    WIRE_SHAPE_TAKEN,       /* another seat is at one of the culprit's addresses */
    WIRE_SHAPE_UNDER_WAY,   /* the other number is changing */
    WIRE_SHAPE_STALE,       /* another order came since the caller read the shape */
    WIRE_SHAPE_SEVERAL,     /* TAGS: the cluster has several partitions, or is to have */
    WIRE_SHAPE_VERDICTS
};

struct wire_shape_call {
    enum wire_shape_op op;   /* which */
    uint64_t orders;         /* of RESHAPE: as in the shape that the caller has read */
    uint8_t replicas;        /* likewise: the wish; 0: it stays */
    uint32_t partitions;     /* likewise */
    uint32_t rate_mb;        /* likewise, with partitions: see the shape */
    bool is_fresh;           /* likewise: emptied partitions that it names begin on empty disks */
    struct wire_seats seats; /* likewise: api and p2p of the new seats; owned */
    uint64_t cluster;        /* of ERRAND, CLAIM and MOVED: of the server that asks */
    uint32_t partition;      /* likewise */
    uint32_t generation;     /* likewise: of its disk */
    uint64_t id;             /* of MOVED: which move */
    bool is_owned;           /* likewise: the target owns the slots; else the source keeps them */
};

struct wire_shape_answer {
    enum wire_shape_verdict verdict; /* see there */
    uint32_t group;                  /* of the culprit, if the verdict has one */
    wire_replica replica;            /* likewise */
};

static inline bool wire_shape_op_has_errand(enum wire_shape_op op)
{
    return op == WIRE_SHAPE_ERRAND || op == WIRE_SHAPE_CLAIM || op == WIRE_SHAPE_MOVED;
}

void wire_shape_free(struct wire_shape *self);
/* The shape of a cluster that never changed, or whose managers know no SHAPE. Takes *map, which is
 * zero afterwards. */
void wire_shape_of_map(struct wire_shape *self, struct wire_map *map);
/* The partition that owns a key, as far as the table knows. */
uint32_t wire_shape_owner(const struct wire_shape *self, struct span key);
/* Whether slots are moving, or are still to be moved. */
bool wire_shape_is_moving(const struct wire_shape *self);
/* The move in which that partition gives or takes slots, or NULL. It takes part in one at most. */
struct wire_claim *wire_shape_claim(const struct wire_shape *self, uint32_t partition);
/* Where the clients of a server find it, also if its seat is not in use any more. NULL: the cluster
 * never had that seat. */
const char *wire_shape_address(const struct wire_shape *self, uint32_t partition,
                               wire_replica replica);

/* The shape alone, as part of something larger. */
void wire_shape_encode(const struct wire_shape *self, struct wire_writer *out);
/* False: it is none, in->bad, and *self is empty. */
bool wire_shape_read(struct wire_reader *in, struct wire_shape *self);

void wire_shape_call_encode(const struct wire_shape_call *call, struct wire_writer *out);
/* WIRE_OK: wire_shape_call_free it. Else WIRE_MALFORMED, and *call is zero. */
enum wire_error wire_shape_call_decode(struct span bytes, struct wire_shape_call *call);
void wire_shape_call_free(struct wire_shape_call *call);
/* Which call it is; WIRE_SHAPE_OPS: none of these. */
enum wire_shape_op wire_shape_op_of(struct span bytes);

/* shape and errand are not looked at with NOT_FOUNDED. */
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
