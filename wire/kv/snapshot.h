/* Snapshots: reads of one moment over several partitions, without a clock, a lock or a log entry.
 *
 * One position from each partition is no snapshot: a client may write s0 just after its position was
 * taken, and then s1 just before. So the coordinator asks each leader for a *mark* twice, and begins
 * the second round when the first has ended. The snapshot's moment lies between the rounds. From the
 * first mark on, the leader keeps an undo log (server/store/kv_undo.h).
 *
 *   - A change up to the first mark is visible, and one after the second is hidden.
 *   - A prepared part takes effect when its home logs DECIDE, long before END writes it. So its
 *     changes are visible if the home's first mark has the commit record, and hidden if the home had
 *     not decided by its second mark.
 *   - Any other change, and an expiry between the marks, makes a read of that key *uncertain*. The
 *     reader then needs another snapshot. CockroachDB's uncertainty interval does this with clocks.
 *
 * One mark is a snapshot of one partition, in which each prepared part is uncertain. A reader widens
 * such a snapshot, or moves one to the present, by opening another with a guard for each earlier read.
 *
 * A *view* is one partition's share of a snapshot. The client carries the views, so servers have no
 * state for each snapshot. tests/unit/server/snapshot_model.c checks these rules.
 *
 *     READ       query    [mode, views, check]      a client's LOOK, for a transaction
 *     READ_PART  query    [mode, view, part]        from the coordinator; the part may be empty
 *                answer   [state, checked, views or mark, contended keys, is outdated, lacks bytes]
 *
 * Nine zero bytes behind the views stand for `is_local` or `renews`. Servers of 0.5.0 ignore them,
 * and leave out the answer's last two fields.
 *
 * Neither changes replicated state, so they need no feature of their own. An older leader refuses
 * them, and the caller goes on with LOOK. */
#ifndef MADKV_WIRE_SNAPSHOT_H
#define MADKV_WIRE_SNAPSHOT_H

#include "wire/kv/deal.h"

enum wire_read_mode {
    WIRE_READ_NOW,   /* reads the present. READ_PART only takes a first mark */
    WIRE_READ_OPEN,  /* likewise, and the snapshot is to serve further reads */
    WIRE_READ_AT,    /* reads a snapshot */
    WIRE_READ_SINCE, /* of READ_PART: takes a second mark, and reads with the view that ends there */
    WIRE_READ_MODES
};

struct wire_read {
    enum wire_read_mode mode;
    struct span views; /* of AT and SINCE: wire_view_write for each partition */
    struct span check; /* wire_check_encode; no effect writes */
    bool is_local; /* of OPEN: if the check needs one partition, the snapshot has only that one */
    bool renews;   /* of AT: the partitions that the check does not need keep their views, too */
};

/* Returns true if the coordinator asks further partitions, wherever the check's keys are. */
static inline bool wire_read_reaches_all(const struct wire_read *read)
{
    return (read->mode == WIRE_READ_OPEN && !read->is_local) || read->renews;
}

void wire_read_encode(const struct wire_read *read, struct wire_writer *out);
/* Also decodes the check, which may be empty. Spans point into bytes. */
enum wire_error wire_read_decode(struct span bytes, struct wire_read *read,
                                 struct wire_check *check);
/* Decodes bytes that wire_read_decode has accepted. */
struct wire_read wire_read_of(struct span bytes);

/* From the best to the worst. */
enum wire_read_state {
    WIRE_READ_DONE,
    WIRE_READ_UNDECIDED, /* the result depends on when a prepared part commits */
    WIRE_READ_UNCERTAIN, /* it depends on another change, or on an expiry */
    WIRE_READ_LOST,      /* the snapshot lacks a partition, or its leader lacks the old values */
    WIRE_READ_STATES
};

struct wire_read_answer {
    enum wire_read_state state;
    struct span checked;  /* of DONE: as of LOOK; of READ_PART as in a vote (wire/kv/deal.h) */
    struct span snapshot; /* of READ with OPEN: the views, if any. Of READ_PART: the mark it took */
    struct span
        contended;    /* keys of the check that have a queue (wire/kv/turn.h); a bin for each */
    bool is_outdated; /* of AT that is DONE: the present has other pairs. It is only advice */
    bool lacks_bytes; /* of LOST: the old values have passed WIRE_UNDO_BYTES_MAX */
};

void wire_read_answer_encode(const struct wire_read_answer *answer, struct wire_writer *out);
enum wire_error wire_read_answer_decode(struct span bytes, struct wire_read_answer *answer);

/* --- marks and views -------------------------------------------------------------------------- */

/* These two work on a list of transaction ids. Each id has the same size, so a search is quick. */
void wire_ids_add(struct wire_writer *ids, const struct wire_deal *deal);
bool wire_ids_have(struct span ids, const struct wire_deal *deal);

struct wire_read_mark {
    uint64_t undo_id;      /* names the undo log; never 0 */
    uint64_t place;        /* of the last command */
    uint64_t gone_ms;      /* pairs with an expiry up to this log time are surely gone */
    uint64_t alive_ms;     /* those with a later one than this are surely there */
    uint64_t forgotten_at; /* place of the last FORGET */
    struct span committed; /* ids of the commit records */
    struct span prepared;  /* ids of the prepared parts */
};

void wire_read_mark_encode(const struct wire_read_mark *mark, struct wire_writer *out);
enum wire_error wire_read_mark_decode(struct span bytes, struct wire_read_mark *mark);

struct wire_view {
    uint32_t partition;
    uint64_t undo_id;      /* of both marks */
    uint64_t first, last;  /* their places */
    uint64_t gone_ms;      /* of the first mark */
    uint64_t alive_ms;     /* of the second one */
    struct span visible;   /* ids of parts that had committed at the snapshot's moment */
    struct span uncertain; /* ids of parts that may have */
};

/* Returns the view between two marks, without any ids. */
struct wire_view wire_view_between(uint32_t partition, const struct wire_read_mark *first,
                                   const struct wire_read_mark *last);
void wire_view_write(const struct wire_view *view, struct wire_writer *out);
/* Returns true if there are several views. */
bool wire_views_are_several(struct span views);
/* Returns false if the views lack that partition. */
bool wire_view_find(struct span views, uint32_t partition, struct wire_view *view);

struct wire_read_marks {
    uint32_t partition;
    struct wire_read_mark first, last;
};

/* Appends a view for each partition. All first marks were taken before any last one. */
void wire_views_write(const struct wire_read_marks *marks, size_t count, struct wire_writer *out);

#endif
