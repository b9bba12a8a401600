/* Two partitions' machines for tests of moves: the source was founded alone, the target came later.
 * The upper half of the hash slots moves. Every command has a slot of its own. */
#ifndef MADKV_TESTS_SERVER_TWO_MACHINES_H
#define MADKV_TESTS_SERVER_TWO_MACHINES_H

#include "server/machine/kv_machine.h"
#include "server/store/kv_store.h"
#include "wire/kv/check.h"
#include "wire/kv/kv.h"

enum { SOURCE, TARGET, SIDES };

struct side {
    struct smr_base base;
    struct smr_machine machine;
    struct smr_moment moment;  /* of its last command; tests move the log time on */
    struct wire_writer answer; /* to its last call */
};

extern struct side sides[SIDES];

void two_setup(void);
void two_teardown(void);
/* Makes a checkpoint, and goes on with a new machine that has nothing else. */
void two_restart(int side);
/* Likewise, and the base loses its expiry index, as after a snapshot. */
void two_restart_without_index(int side);

struct wire_slots two_moving(void);
/* The nth key that moves, or that stays; ascending. Good for the next 16 calls. */
struct span two_key(bool moves, int nth);

/* A command or a query, as its op says. */
enum wire_status two_send(int side, struct span body);
enum wire_status two_call(int side, enum wire_kv_op op, struct span key, struct span value);
enum wire_status two_put(int side, struct span key, const char *value);
/* A CHECK of one effect. Returns the item of its answer. */
struct wire_item two_effect(int side, struct wire_effect effect);
/* The value as text, "absent", or "refused". */
const char *two_get(int side, struct span key);
/* Deal `number` keeps that key at the source, to write "dealt" there. Before and after it, the
 * deal reads a key that stays. */
enum wire_tried two_try(uint64_t number, struct span key);
void two_end(uint64_t number);
/* Applies the chore that the machine has. */
void two_chore(int side);

const struct kv_store *two_store(int side);
uint64_t two_figure(int side, const char *name);

#endif
