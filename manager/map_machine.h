/* The cluster map as a state machine: what the managers replicate (smr/machine.h).
 *
 * Calls and answers are those of wire/cluster/map.h, chain.h, seat.h and shape.h. FOUND and REGISTER are PLAIN: applying one twice is
 * the same as once, so they need no session. MAP is a query. Every answer carries the map as it
 * stands after the call.
 *
 *   FOUND     the first one makes the map; every later one finds it made and changes nothing.
 *   REGISTER  a birth of a later generation than known is recorded: OK. The same again: OK. Any other:
 * REBORN, and the map says which is known. So each generation is given once, and a call that comes late
 * takes nobody's place. REBORN too while the disk that is known is the last of its chain to hold everything.
 * A place the map does not have, or a server of another cluster: STRANGER. Before FOUND: NOT_FOUNDED.
 *
 * The map rules, not the flags. A manager whose flags contradict what was founded must end; it
 * learns so here, from `conflict`, which is a way out of the process and no part of the state: a
 * replica that has none applies the same commands with the same result.
 *
 * Used by the applier's thread alone, but for describe, which looks at no state. */
#ifndef MADKV_MANAGER_MAP_MACHINE_H
#define MADKV_MANAGER_MAP_MACHINE_H

#include "manager/chains.h"
#include "manager/shape.h"
#include "smr/machine.h"
#include "wire/auth/access.h"
#include "wire/cluster/chain.h"
#include "wire/cluster/map.h"
#include "wire/cluster/note.h"
#include "wire/cluster/origin.h"
#include "wire/cluster/restore.h"

/* All that the managers replicate. */
struct map_state {
    struct shape shape;               /* the topology */
    struct wire_access access;        /* the clients */
    struct chains chains;             /* none for servers that need no oracle */
    struct wire_restore_lock restore; /* held during a restore */
    struct wire_notes notes;          /* for the operators' tools */
    struct wire_origin origin;        /* of a restored cluster */
};

/* Encodes a state as a checkpoint holds it, and as the command REBUILD does. */
void map_machine_encode(const struct map_state *state, struct wire_writer *part);

/* Called on the applier's thread when a FOUND was applied and the map has another factor or other
 * addresses than the flags. Both are good for the call only. May end the process. */
typedef void map_conflict_fn(void *context, const struct wire_map *founded,
                             const struct wire_map *flags);

/* Called on the applier's thread for each seat that was moved, whenever one was and after a restart.
 * For this process only, like the above: so that it finds that replica. */
typedef void map_moved_fn(void *context, const struct wire_seat *seat);

/* Called on the applier's thread with the shape as SHAPE answers it, after each command that may
 * have changed it and after a restart. Takes *shape. For this process only, likewise. */
typedef void map_shaped_fn(void *context, struct wire_shape *shape);

/* What this manager was told on its command line. */
struct map_flags {
    const struct wire_map *map; /* server_rf and addresses; copied; NULL: nothing to compare with */
    uint8_t manager_count;      /* managers at the founding */
    map_conflict_fn *conflict;  /* NULL: nobody wants to know */
    map_moved_fn *moved;        /* likewise */
    map_shaped_fn *shaped;      /* likewise */
    void *context;              /* handed to them */
    struct wire_access_store access; /* gets the access list after each order and restart */
    const struct smr_base *base; /* where checkpoints go, must outlive the machine; NULL: nowhere */
};

/* All seats that the machine ever had; cluster 0: not founded. For the simulator. */
const struct wire_map *map_machine_map(struct smr_machine machine);
/* Likewise all of its shape (manager/shape.h). */
const struct shape *map_machine_shape(struct smr_machine machine);
/* Likewise its access list. */
const struct wire_access *map_machine_access(struct smr_machine machine);
/* Returns true while a restore holds the managers' lock. For the simulator. */
bool map_machine_is_restoring(struct smr_machine machine);
/* The chain of a partition as the machine has it now; NULL: none. For the simulator. */
const struct wire_chain *map_machine_chain(struct smr_machine machine, uint32_t partition);

/* A machine without a map. flags may be NULL. Ends with ops->destroy. */
struct smr_machine map_machine_new(const struct map_flags *flags);

#endif
