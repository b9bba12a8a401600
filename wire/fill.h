/* FILL: pairs of a backup, written into a partition that holds nothing but what the same restore
 * wrote.
 *
 *     body     [id, era, last, keys [key, value, version, life]...]
 *     answer   the outcome, one byte
 *
 * The *id* names the restore. A partition takes the first one that comes while it is empty, and
 * refuses all others; from the last FILL on it takes no more of that one either. So a restore that
 * was interrupted goes on where it was, and one that is over cannot bring back what has changed
 * since. A key that is there is left as it is.
 *
 * Versions never fall: pairs keep theirs, and whatever is written from then on has one of the *era*
 * that FILL names, above all that the backed-up cluster can have given, before the backup or after
 * it. */
#ifndef MADKV_WIRE_FILL_H
#define MADKV_WIRE_FILL_H

#include "wire/limits.h"
#include "wire/pack.h"

/* A version is its era << WIRE_ERA_SHIFT and the place in the log of the command that wrote it. */
static inline uint64_t wire_era_begin(uint64_t era)
{
    return era << WIRE_ERA_SHIFT;
}

struct wire_fill {
    uint64_t id;       /* of the restore, never 0 */
    uint64_t era;      /* of versions, from now on */
    bool last;         /* the partition has all of its pairs */
    struct span pairs; /* wire_fill_add */
};

struct wire_fill_pair {
    struct span key;   /* where */
    struct span value; /* what */
    uint64_t version;  /* that it had; 0: none */
    uint64_t life;     /* milliseconds that it has left; 0: it stays */
};

enum wire_fill_outcome {
    WIRE_FILL_TAKEN,   /* its pairs are there */
    WIRE_FILL_OVER,    /* the last one of this restore came before; nothing has changed */
    WIRE_FILL_REFUSED, /* the partition holds other data; nothing has changed */
    WIRE_FILL_OUTCOMES
};

void wire_fill_add(const struct wire_fill_pair *pair, struct wire_writer *out);
/* The next pair; false at the end or when the list is bad. */
bool wire_fill_next(struct wire_reader *list, struct wire_fill_pair *pair);

void wire_fill_encode(const struct wire_fill *fill, struct wire_writer *out);
/* WIRE_OK: the pairs are right, too. Else WIRE_MALFORMED. Spans point into bytes. */
enum wire_error wire_fill_decode(struct span bytes, struct wire_fill *fill);

#endif
