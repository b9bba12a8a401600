/* Flow control: how many bytes a leader may have in flight.
 *
 * Heartbeats and small writes wait behind the batches that were sent before them. So the window is
 * what the group commits in its quickest round plus a given delay. Like TCP, the leader times one
 * slot at a time. What does not fit waits in its queue, where small calls pass large ones. */
#ifndef MADKV_SMR_FLOW_H
#define MADKV_SMR_FLOW_H

#include "smr/calls.h"

#define SMR_FLOW_DELAY                                                                             \
    (250 * WIRE_MS) /* a quarter of the silence after which a leader is replaced */
#define SMR_FLOW_BUSY_TIME                                                                         \
    (3 * WIRE_SECOND) /* links count as full for so long after a large batch */

enum {
    SMR_FLOW_WINDOW_MIN = 256 * 1024, /* so many bytes in flight count as large */
    SMR_FLOW_WINDOW_FIRST = 2 * 1024 * 1024,
};

struct smr_flow {
    size_t window;        /* no batch is added to so many bytes in flight */
    wire_time quickest;   /* of all timed slots */
    wire_time busy_until; /* large batches may delay other messages until then */
    wire_slot slot;       /* the one that is being timed; 0: none */
    wire_time sent_at;    /* when it was sent ... */
    size_t bytes;         /* ... and the bytes in flight then, its own included */
};

void smr_flow_init(struct smr_flow *self);
/* Call it when a leadership begins. */
void smr_flow_begin(struct smr_flow *self);
/* That slot was sent, and so many bytes are in flight now. */
void smr_flow_note_sent(struct smr_flow *self, wire_time now, wire_slot slot, size_t flight_bytes);
/* All slots up to `chosen` are committed. delay: how long messages may wait behind batches. */
void smr_flow_note_chosen(struct smr_flow *self, wire_time now, wire_slot chosen, wire_time delay);
/* value_bytes_max: as smr_value_bytes_max returns it. Below the largest window it is about a
 * quarter of the disk's spare room, or less (smr/applier/applier_room.c). The window may be no
 * larger: writes take the disk twice, in the log and in their checkpoint, and more of them follow
 * before the applier can refuse any. */
void smr_flow_fit_room(struct smr_flow *self, uint64_t value_bytes_max);
/* Call it before each batch is taken from the queue: it decides which calls go into the batch. */
void smr_flow_choose_calls(const struct smr_flow *self, struct smr_calls *queue);

#endif
