/* The replies that the owner holds for one link, as one stream of bytes. Pure.
 *
 *     base        sent        released        cut                 end
 *      | in case    | may be    | the round     | the next round    |
 *      | of a loss  | sent      | in flight     |                   |
 *
 * A round that changes data records the *needed* bytes up to `cut`, so that they reach the other
 * madkv-redis even if the owner dies (recall.h). A client needs the reply to a change, and all of
 * its earlier replies that are not acknowledged yet. All positions count from the link's first
 * byte. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_OUTBOX_H
#define MADKV_CLIENT_REDIS_ENGINE_OUTBOX_H

#include <sys/queue.h>

#include "client/redis/engine/rules/pairs.h"

/* Parts of the stream. Zero is none; free `list` in the end. */
struct outbox_ranges {
    struct wire_writer list; /* the beginning and the end of each */
    size_t done;             /* bytes of the list that no longer count */
};

/* Set `link`; the rest is zero. */
struct outbox {
    TAILQ_ENTRY(outbox) of_role; /* among those of the role */
    uint64_t link;               /* its id */
    struct wire_writer bytes;    /* from `base` on; the owner's relay appends to it */
    uint64_t base;               /* at most `acknowledged` */
    uint64_t acknowledged;       /* the receiver has the bytes before it; at most `sent` */
    uint64_t sent;               /* bytes before it were handed to the link */
    uint64_t released;           /* the store has all changes that bytes before it tell of */
    uint64_t cut;                /* the round in flight releases up to it */
    uint64_t noted;              /* the end when the engine was last sent a ping */
    struct outbox_ranges needed; /* that no round has recorded */
    struct outbox_ranges due;    /* that the round in flight has yet to record */
};

void outbox_free(struct outbox *self);

static inline uint64_t outbox_end(const struct outbox *self)
{
    return self->base + self->bytes.size;
}

/* Each tells of the bytes that were just appended, from `begin` on. `spared`: the earlier replies
 * of the same client that were not needed so far. */
void outbox_need(struct outbox *self, uint64_t begin, struct outbox_ranges *spared);
void outbox_spare(const struct outbox *self, uint64_t begin, struct outbox_ranges *spared);

/* Takes up to `size_max` released bytes that were not sent. They are good until the next change. */
struct span outbox_send(struct outbox *self, size_t size_max);
/* The receiver has that many bytes. Returns false if fewer were sent. */
bool outbox_acknowledge(struct outbox *self, uint64_t count);
/* Frees the bytes that are acknowledged. */
void outbox_trim(struct outbox *self);

/* Frees the bytes before *begin of a large buffer of replies, once they are a fifth of it. With
 * wire_writer_drop alone, such a buffer takes twice its bytes, and keeps that memory. */
void outbox_compact(struct wire_writer *bytes, size_t *begin);

/* Ends a cut. has_changes: the round writes records. */
void outbox_cut(struct outbox *self, bool has_changes);
/* Returns true if the round in flight has yet to record some bytes. */
bool outbox_must_record(const struct outbox *self);
/* Takes up to `size_max` of those. They are good until the next change. */
struct engine_replies outbox_record(struct outbox *self, size_t size_max);

#endif
