/* The comparison: are the pairs in the base all of those that its image was made with?
 *
 * Each value has a hash, so a damaged value is noticed when it is read. But in LMDB a bit that
 * flips in the index may hide a pair, and a read of it then says "not there". Only a sum over all
 * pairs shows that. So every pair is summed up some minutes after the start, and then about once an
 * hour, and the totals are compared with those in the image (fits of smr/machine.h). If they differ
 * the base loses everything it has (lose of smr/base.h): until then a hidden pair is wrongly absent
 * here.
 *
 * The expiry index is derived from the pairs, so a second sum compares it with them. If that one
 * differs, the base only builds the index anew.
 *
 * The streamer drives it, in its own thread, a piece at a time with a rest after each: some 50
 * MB/s. All pieces read one view of the base. That view costs room: what checkpoints free meanwhile
 * cannot be used again, so the file grows by what they write, for 20 s for each GB of the state. So
 * the view is closed as soon as room runs short or a peer asks for a snapshot, and the comparison
 * begins anew later. A snapshot that is sent from its first pair to its last is compared on the
 * way.
 *
 * It reads the whole file, so afterwards the page cache and the memory map have as much of the
 * state as they have room for. */
#ifndef MADKV_SMR_SCRUB_H
#define MADKV_SMR_SCRUB_H

#include "smr/config.h"
#include "smr/counters.h"
#include "smr/machine.h"

/* Pairs summed up in the order of their keys. */
struct smr_sum {
    struct smr_totals totals;        /* so far */
    bool ascends;                    /* each key was above the one before */
    uint8_t key[WIRE_KEY_BYTES_MAX]; /* the last one */
    size_t key_size;                 /* its bytes; 0: none yet */
};

void smr_sum_begin(struct smr_sum *self);
void smr_sum_add(struct smr_sum *self, struct span key, struct span value);
static inline struct span smr_sum_key(const struct smr_sum *self)
{
    return span_of(self->key, self->key_size);
}
/* Whether these are all pairs that a state with that image has. */
bool smr_sum_fits(const struct smr_sum *self, const struct smr_machine *machine, struct span image);

struct smr_scrub {
    struct smr_machine machine;    /* whose base; base NULL: there is nothing to compare */
    struct smr_timing timing;      /* how often */
    size_t piece_bytes;            /* a piece stops growing past them */
    struct smr_counters *counters; /* the streamer's */
    void *view;                    /* of the base, while a comparison is under way; else NULL */
    struct smr_sum sum;            /* of the pairs in it so far */
    bool is_at_index;              /* those are all, and they fit the image */
    uint64_t expiry_sum;           /* of their expiries, less that of the index's entries so far */
    uint64_t entry_ms;             /* the last entry's expiry; `sum` has its key */
    uint64_t indexes_unfit;        /* comparisons in which the index did not fit */
    wire_time begun;               /* when */
    wire_time verified; /* when the last one that found no fault was begun; 0: none has */
    wire_time deadline; /* the next piece, or the next comparison; 0: the role was not woken yet */
};

void smr_scrub_init(struct smr_scrub *self, const struct smr_config *config,
                    struct smr_machine machine, size_t piece_bytes, struct smr_counters *counters);
/* The deadline has passed, and no other view of the base is open. */
void smr_scrub_wake(struct smr_scrub *self, wire_time now);
/* An operator wants a comparison now. One that is under way goes on. */
void smr_scrub_order(struct smr_scrub *self, wire_time now);
void smr_scrub_figures(const struct smr_scrub *self, wire_time now, struct wire_writer *out);
/* Somebody else needs a view: closes the own one, if there is one. */
void smr_scrub_give_up(struct smr_scrub *self, wire_time now);
/* The state was compared by other means, so the next comparison has time. */
void smr_scrub_note_done(struct smr_scrub *self, wire_time now, bool fits);

#endif
