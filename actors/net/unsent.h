/* Bounds the bytes that libzmq holds for one peer. Its own high-water mark counts only messages, and
 * each may have megabytes.
 *
 * libzmq keeps a reference to a payload until it has written or dropped it. So a large payload goes
 * out in a wrapper, which counts until its last reference is gone.
 *
 * Thread: the actor's; libzmq's own thread may release a wrapper, also after unsent_free. */
#ifndef MADKV_ACTORS_UNSENT_H
#define MADKV_ACTORS_UNSENT_H

#include "wire/base/buf.h"

#define UNSENT_SMALL_BYTES (16ul * 1024) /* the high-water mark suffices for such a payload */

struct unsent;

/* Returns a new reference to the payload's bytes, or NULL if WIRE_UNSENT_BYTES_MAX are unsent already.
 * *self is NULL before the first call. */
struct buf *unsent_wrap(struct unsent **self, struct buf *payload);
void unsent_free(struct unsent **self);

#endif
