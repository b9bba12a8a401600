/* FILL: writes pairs of a backup into a partition that is empty but for what the same restore
 * wrote.
 *
 *     body     [id, floor, last, keys [key, value, version, life]...]
 *     answer   the outcome, one byte
 *
 * The *id* names the restore. An empty partition accepts the first id that it sees, and refuses all
 * others. After the last FILL it refuses that id, too. So an interrupted restore can resume, and a
 * finished one cannot undo later changes. FILL never overwrites a key.
 *
 * Pairs keep their versions. Later writes get versions above the *floor*, which the restore takes
 * from the clock (tools/admin/backup/floor.h). Released programs send a floor up to WIRE_ERA_MAX,
 * which names an era. Only higher ones need WIRE_FEATURE_RESTORE. */
#ifndef MADKV_WIRE_FILL_H
#define MADKV_WIRE_FILL_H

#include "wire/base/limits.h"
#include "wire/base/pack.h"

/* The first version of an era. A version is that, plus an offset (server/store/kv_share.h), plus the place
 * in the log of the command that wrote it. */
static inline uint64_t wire_era_begin(uint64_t era)
{
    return era << WIRE_ERA_SHIFT;
}

struct wire_fill {
    uint64_t id;       /* of the restore, never 0 */
    uint64_t floor;    /* of versions, from now on */
    bool last;         /* the partition has all of its pairs */
    struct span pairs; /* wire_fill_add */
};

static inline bool wire_fill_names_era(const struct wire_fill *fill)
{
    return fill->floor <= WIRE_ERA_MAX;
}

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
/* Checks the pairs, too. Returns WIRE_OK or WIRE_MALFORMED. Spans point into bytes. */
enum wire_error wire_fill_decode(struct span bytes, struct wire_fill *fill);

#endif
