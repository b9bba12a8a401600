/* Receives one partition's chosen slots from one of its replicas, the source, and asks all of them
 * to keep the rest (smr/keeper/follow.c). Nothing here blocks. */
#ifndef MADKV_TOOLS_ADMIN_FEED_H
#define MADKV_TOOLS_ADMIN_FEED_H

#include "client/net/link.h"
#include "tools/admin/follow/tape.h"
#include "wire/cluster/shape.h"

struct feed_replica {
    char address[WIRE_ADDRESS_TEXT_MAX];
    struct client_link *link; /* NULL: it is not open */
    wire_time told_at;        /* of the last question */
    wire_time heard_at;       /* of the last answer, or part of one */
    wire_slot chosen;         /* as it said then */
    bool lacks;               /* it will never have the next slot */
};

/* Zero-initialised is closed. */
struct feed {
    uint32_t partition;
    uint8_t count; /* of replicas; 0: it is closed */
    struct feed_replica replicas[WIRE_REPLICA_COUNT_MAX];
    wire_replica source;
    wire_time asked_at;     /* of the open question for slots; 0: there is none */
    wire_time ask_at;       /* of the next one */
    wire_time stalled_at;   /* since then there are slots that it does not get; 0: there are none */
    size_t unfinished;      /* bytes of the source's next message at the last look */
    wire_slot hold;         /* the replicas keep their logs from here on; the owner sets it */
    wire_slot changed_slot; /* the last one with a command that may change a key */
};

/* What the replicas show of this backup in STATUS. */
struct feed_health {
    uint64_t lag_ms;  /* the age of its newest moment that can be restored */
    uint8_t problems; /* bits of enum wire_follower_problem */
};

/* Opens the feed, or connects it to the replicas that the shape now has. */
void feed_connect(struct feed *self, const struct wire_shape *shape, uint32_t partition);
void feed_close(struct feed *self);
/* Adds the slots that have come to the tape, and asks for more. Returns an exit status. */
int feed_work(struct feed *self, struct tape *tape, struct feed_health health);
/* Takes another source if that replica is the present one, since a leader has other work. */
void feed_spare(struct feed *self, wire_replica leader);
/* Returns true if a replica has answered within the last seconds. */
bool feed_is_heard(const struct feed *self);
/* Returns true if no replica will send the next slot. */
bool feed_has_gap(const struct feed *self);

#endif
