/* The joiner's reasons not to start a server. Each function judges by the joiner's shape. If it
 * returns true, it has set the joiner's `status` and `refusal`. */
#ifndef MADKV_SERVER_REFUSALS_H
#define MADKV_SERVER_REFUSALS_H

#include "server/joiner/joiner.h"

/* Sets the two, and returns true. */
bool join_refuse(struct joiner *self, enum wire_exit status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The managers' last answer makes no sense. */
bool join_refuses_answer(struct joiner *self);
/* The flags contradict the shape. cluster: of the directory; 0: the seat must be in use. */
bool join_refuses_flags(struct joiner *self, uint64_t cluster);
/* The server has no directory, and would forget a change of the cluster's size. */
bool join_refuses_memory(struct joiner *self);
/* The seat has had a later disk in the present incarnation. */
bool join_refuses_old_disk(struct joiner *self);
/* The group's only voter has lost its disk, and may not go on without it. */
bool join_refuses_loss(struct joiner *self);

/* Returns the disk that the managers know for the seat, which must be in use. */
static inline struct wire_birth join_registered_in(const struct joiner *self, wire_replica seat)
{
    const struct wire_map *map = &self->shape.map;
    assert(wire_map_has(map, self->flags.partition, seat));
    return map->servers[self->flags.partition * map->server_rf + seat].birth;
}

static inline struct wire_birth join_registered(const struct joiner *self)
{
    return join_registered_in(self, self->flags.replica);
}

/* Returns true if that disk is of the present incarnation. */
static inline bool join_has_disk_in(const struct joiner *self, wire_replica seat)
{
    return join_registered_in(self, seat).generation > self->shape.bygone[self->flags.partition];
}

static inline bool join_had_disk(const struct joiner *self)
{
    return join_has_disk_in(self, self->flags.replica);
}

static inline const char *join_path(const struct joiner *self)
{
    return self->flags.backer_path == NULL ? "none" : self->flags.backer_path;
}

#endif
