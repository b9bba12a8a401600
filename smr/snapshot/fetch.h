/* Fetching a snapshot (smr/snapshot/snapshot.h): the receiver's side, a part of the checkpointer.
 *
 * One at a time, from one peer at a time, piece by piece: each is asked for when the one before has come,
 * put into the staging table at once and made durable some megabytes at a time. A peer that falls silent,
 * is busy or has nothing new enough is left for a while and another one asked; the leader only if no other
 * will do. While a peer is silent the fetch probes the others. If some offer a snapshot, it soon turns to those. While the
 * group is at work it takes its time (smr/snapshot/pace.h). Whatever does not fit is refused and asked for again; a whole snapshot whose parts do not fit
 * together is thrown away, and its peer avoided for longer.
 *
 * Peers that are left for their silence may each have another snapshot, and what came from one is of no use
 * with the other's. If starting over is cheaper the newer one is taken at once, else all others are asked for the same one
 * first, and then the peer that said last that it has another one, which surely lives. Each time a peer that
 * was left still sends its piece, it gets twice as long. So where all of them (or this replica itself) are slow, one gets
 * to its end.
 *
 * If the disk has no room for the snapshot, the replica discards old data, but only once the peers that offer a new enough
 * snapshot can refill them (smr/refill.h). Every fetch makes room in this way: a guest's too, and after any repair.
 *
 * It stops when nobody has said for a while that it is wanted. */
#ifndef MADKV_SMR_FETCH_H
#define MADKV_SMR_FETCH_H

#include "smr/config.h"
#include "smr/counters.h"
#include "smr/out.h"
#include "smr/snapshot/pace.h"
#include "smr/snapshot/snapshot.h"

enum smr_fetch_state {
    SMR_FETCH_IDLE,   /* nothing is wanted */
    SMR_FETCH_ASKING, /* a peer is asked for a piece */
    SMR_FETCH_RESTING, /* no peer will do; after a while again */
    SMR_FETCH_PACING,  /* a piece has come; the next one is asked for after a rest */
    SMR_FETCH_WHOLE,  /* all is staged; the applier is asked */
};

struct smr_fetch {
    struct wire_sender self;    /* how it signs */
    uint8_t replica_count;      /* r */
    struct smr_timing timing;   /* see smr/config.h */
    size_t stage_bytes;         /* made durable together */
    struct smr_machine machine; /* whose state; only fits() and the base are used */
    struct smr_counters *counters; /* the checkpointer's */

    enum smr_fetch_state state; /* see there */
    wire_slot from;             /* the slot that is wanted */
    wire_replica leader;        /* to be spared */
    struct wire_electorate electorate; /* as `known` in FETCH */
    bool keeps_state;           /* as in FETCH */
    wire_time wanted_until;     /* then it is not, unless it is said again */
    wire_replica peer;          /* asked, or asked last */
    wire_time shunned[WIRE_REPLICA_COUNT_MAX]; /* peers not to be asked before */
    wire_time busy_until[WIRE_REPLICA_COUNT_MAX]; /* likewise for peers that have denied, but their next idle offer ends it */
    wire_time owes_since[WIRE_REPLICA_COUNT_MAX]; /* when a peer that was left was asked for a first piece; 0: it was not */
    wire_time piece_at;         /* when any piece came last, also a repeated one */
    wire_time asked;            /* the peer, for the piece that is wanted now or came last: when first */
    size_t piece;               /* bytes of the one that came last */
    struct smr_pace pace;       /* how long to rest after it */
    bool rests;                 /* pacing: that is settled, and counted from then on */
    unsigned repeats;           /* and how often since */
    wire_time took;             /* from the first question for the last piece until it came */
    wire_time spent;            /* the sum of that over the pieces of this snapshot that needed no repeat */
    wire_time quickest;         /* the least of it over all its pieces; 0: none has come */
    wire_time repeat_at;        /* the question is sent again then */
    wire_time slack;            /* the least patience, once a piece has come twice */
    unsigned tried;             /* bit per peer that was asked in vain since the leader was */
    unsigned without;           /* bit per peer that does not have this snapshot, or is silent */
    unsigned offers;            /* bit per peer that answered a probe with a new enough snapshot, since `asked` */
    wire_time offered_at[WIRE_REPLICA_COUNT_MAX]; /* when each of those peers answered last */
    bool has_idle_offer;        /* one of them is neither busy nor the asked one */
    wire_replica alternative;   /* said last that it has another snapshot; the own one: no peer has in this fetch */
    wire_time alone_since;      /* no peer that may be asked has had anything since ... */
    wire_time alone_said;       /* ... and people were told last */
    wire_time left_after[WIRE_REPLICA_COUNT_MAX]; /* the time that it allowed a peer which it left amid a snapshot; 0: a piece came since */
    wire_time least_wait[WIRE_REPLICA_COUNT_MAX]; /* for a piece of a peer that was only slow, until the next install */
    wire_time deadline;         /* the next thing to do; WIRE_NEVER: none */

    struct smr_mark at;         /* how far it has come */
    struct smr_mark durable;    /* likewise, what a crash would leave */
    bool afresh;                /* the next stage is the first of its snapshot */
    bool staging;               /* a stage is begun in the base */
    bool offered;               /* whole: the applier was asked since an install last found no room */
    size_t staged_bytes;        /* in it */
    bool full_said;             /* people were told that there is no room, and nothing was stored since */
    bool needs_room;            /* the last try found none; `offers` has who has a newer state */
    struct wire_writer image;   /* as far as it has come; of a whole one, all */

    wire_time begun;            /* this fetch: when */
    uint64_t bytes;             /* taken since */
    uint64_t pairs;             /* of the whole snapshot, as the peer says */
    wire_time shown;            /* progress was, last */
};

void smr_fetch_init(struct smr_fetch *self, const struct smr_config *config,
                    struct smr_machine machine, struct smr_counters *counters);
void smr_fetch_free(struct smr_fetch *self);

/* FETCH, SNAPSHOT and SNAPSHOT_DENIED, from the own acceptor. */
void smr_fetch_want(struct smr_fetch *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out);
void smr_fetch_take(struct smr_fetch *self, wire_time now, const struct wire_message *m,
                    struct smr_out *out);
void smr_fetch_denied(struct smr_fetch *self, wire_time now, const struct wire_message *m,
                      struct smr_out *out);
/* The deadline has passed. */
void smr_fetch_wake(struct smr_fetch *self, wire_time now, struct smr_out *out);

/* The base is to be written for something else: what is staged is made durable first. */
void smr_fetch_pause(struct smr_fetch *self, wire_time now);
/* A checkpoint of that slot was made: what is staged of an older one is of no use. */
void smr_fetch_note_saved(struct smr_fetch *self, wire_slot saved);
/* The applier has answered: install it (WIRE_OK: done), or drop it. */
enum wire_error smr_fetch_install(struct smr_fetch *self, wire_time now, struct smr_out *out);
void smr_fetch_drop(struct smr_fetch *self);

void smr_fetch_figures(const struct smr_fetch *self, struct wire_writer *out);

#endif
