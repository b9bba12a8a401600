/* The shape of the cluster, as part of the managers' state (wire/cluster/shape.h).
 *
 * The managers keep every seat that ever existed, with its registered disk, so a seat that comes
 * back into use gets a later generation. The seats in use are the first replicas of the first
 * partitions. Pure bookkeeping; manager/errands.h has the moves of hash slots, and
 * manager/lifecycle.h the stages of partitions. */
#ifndef MADKV_MANAGER_SHAPE_H
#define MADKV_MANAGER_SHAPE_H

#include "wire/log/electorate.h"
#include "wire/cluster/shape.h"

/* Which seats of a partition vote (manager/electorates.h). */
struct seating {
    struct wire_electorate electorate; /* without voters: the founded seats do */
    uint8_t retiring;                  /* so many seats stay in use until RETIRE; 0: no more */
};

/* Zero-initialised: not founded. */
struct shape {
    /* Its map has all seats that ever existed; a place that no seat has had has no address. Its
     * seats are those that were moved or added. */
    struct wire_shape all;
    uint64_t last_claim;                               /* id of the newest move */
    struct seating seatings[WIRE_PARTITION_COUNT_MAX]; /* by partition */
    /* By retiring partition: the partitions that have not reported their fence against it. */
    struct wire_partitions awaited[WIRE_PARTITION_COUNT_MAX];
};

void shape_found(struct shape *self, const struct wire_map *map, bool has_tags);
void shape_free(struct shape *self);
/* Asserts what holds before and after every command. shape_decode accepts no other shape. */
void shape_check(const struct shape *self);

/* Seats in use in each partition, and partitions in use; 0: not founded. */
uint8_t shape_replicas(const struct shape *self);
uint32_t shape_partitions(const struct shape *self);
/* Of a partition that exists, or did. */
struct wire_plan shape_plan(const struct shape *self, uint32_t partition);
/* Whether the flags name that seat. Managers' seats count as founded. */
bool shape_is_founded_seat(const struct shape *self, uint32_t group, wire_replica replica);

/* The founded seats where they are now, as released programs know the cluster; wire_map_free it. */
struct wire_map shape_founded_map(const struct shape *self);
/* The seats in use; likewise. */
struct wire_map shape_present_map(const struct shape *self);
/* As SHAPE answers; wire_shape_free it. */
void shape_show(const struct shape *self, struct wire_shape *shown);

/* Runs RESHAPE. A partition that was founded anew has a higher `bygone` afterwards. */
struct wire_shape_answer shape_order(struct shape *self, const struct wire_shape_call *call);
/* Runs TAGS. */
enum wire_shape_verdict shape_take_tags(struct shape *self);
/* Moves a seat in use to another machine (manager/seats.h). */
enum wire_seat_verdict shape_move_seat(struct shape *self, const struct wire_seat *to);

/* For a checkpoint: all that the founded map does not tell. Nothing if that is all. */
void shape_encode(const struct shape *self, struct wire_writer *out);
/* Reads it, up to the reader's end, into a shape that shape_found has just made of the founded map.
 * False: it is none. */
bool shape_decode(struct shape *self, struct wire_reader *in);

#endif
