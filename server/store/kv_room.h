/* Memory for records that all go at the same time, as the changes of a checkpoint do: taken in order from large pieces
 * and never given back one by one. To have a record costs a few instructions, to lose thirty thousand of them no
 * more than to lose one; and since the larger pieces are huge pages where the system has them, a process that fills its
 * first ones, as whoever catches up after a restart does, is not stopped at each page of 4 KB.
 *
 * One thread, the owner's. */
#ifndef MADKV_SERVER_KV_ROOM_H
#define MADKV_SERVER_KV_ROOM_H

#include <stddef.h>

enum { KV_CACHE_LINE_BYTES = 64 }; /* records of this size do not cross a line, once there are many */

struct kv_piece;

/* Zero-initialised is empty. */
struct kv_room {
    struct kv_piece *last; /* where the next bytes come from; it knows the one before */
    size_t left;           /* bytes at the end of it that nobody has */
    size_t taken;          /* bytes that somebody had, since it was empty */
};

/* Never NULL; fit for any type; good until the room is cleared. */
void *kv_room_take(struct kv_room *self, size_t size);
/* It is not used any more: nothing to be had by that, but AddressSanitizer tells of whoever does use it. */
void kv_room_leave(void *taken, size_t size);
void kv_room_clear(struct kv_room *self);

#endif
