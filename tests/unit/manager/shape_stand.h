/* The managers' state machine for tests of the cluster's shape. Each command is followed by a
 * checkpoint, and a new machine goes on from that. */
#ifndef MADKV_TESTS_MANAGER_SHAPE_STAND_H
#define MADKV_TESTS_MANAGER_SHAPE_STAND_H

#include "manager/map_machine.h"
#include "wire/log/feature.h"
#include "wire/cluster/shape.h"

enum { CLUSTER = 11 };

extern struct smr_machine machine;
extern struct wire_map_call founding;   /* two partitions of three servers each */
extern struct wire_shape shape;         /* of the last answer */
extern struct wire_shape_answer answer; /* likewise */
extern struct wire_seats named;         /* for the next RESHAPE */
extern uint32_t caller_disk;            /* the generation of a server that claims a move */
extern struct wire_writer body, bytes;  /* of the last call, and its answer */
extern uint64_t features;               /* in use at the managers */

void found(enum wire_protocol protocol, bool has_tags);
void teardown(void);

/* Runs the call in `body`, and returns its answer. */
struct span run_at(uint64_t time_ms);
enum wire_map_verdict call_map(struct wire_map_call call, uint32_t *seats);
enum wire_shape_verdict call_shape(struct wire_shape_call call);
/* Reads `shape` anew. */
uint32_t partitions_in_use(void);
uint64_t figure(const char *name);

struct wire_seat *name_seat(uint32_t partition, wire_replica replica);
void name_partition(uint32_t partition);
/* A RESHAPE with the named seats. */
enum wire_shape_verdict order(struct wire_shape_call call);
void wish(uint32_t partitions);
/* The order must get that answer, and change nothing. */
void refused(struct wire_shape_call call, enum wire_shape_verdict verdict, uint32_t group,
             wire_replica replica);

struct wire_errand errand_of(enum wire_shape_op op, uint32_t partition, uint64_t id, bool is_owned);
struct wire_migration claim(uint32_t partition);
void move_all(void);
enum wire_map_verdict register_disk(uint32_t partition, uint32_t generation, uint32_t *seats);

#endif
