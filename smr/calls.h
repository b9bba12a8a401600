/* Calls that wait for their turn at whoever orders them, and batches made of them. */
#ifndef MADKV_SMR_CALLS_H
#define MADKV_SMR_CALLS_H

#include "smr/config.h"
#include "smr/counters.h"
#include "wire/base/buf.h"
#include "wire/base/histogram.h"
#include "wire/log/message.h"

struct smr_call {
    uint64_t tag;     /* the API's name */
    wire_time since;  /* it waits since then */
    struct buf *body; /* encoded entry or query; owned */
    bool frees;       /* of an entry: it is ordered also while disks are full */
    uint32_t weight;  /* of an entry: as in struct smr_traits ... */
    uint64_t value_bytes; /* ... likewise */
};

/* Returns the call that a SUBMIT or a READ brings; it borrows the body. */
static inline struct smr_call smr_call_of(const struct wire_message *m, wire_time now)
{
    if (m->type == WIRE_MESSAGE_READ)
        return (struct smr_call){.tag = m->read.tag, .since = now, .body = m->payload};
    return (struct smr_call){m->submit.tag, now, m->payload, m->submit.frees, (uint32_t)m->submit.weight,
                             m->submit.value_bytes};
}

/* What a replica said last in ROOM. Zero-initialised: nothing. */
struct smr_value_limit {
    uint64_t bytes;  /* of the largest value that it has room for; 0: any */
    wire_time until; /* then this is out of date */
};

static inline struct smr_value_limit smr_value_limit_of(const struct wire_room_body *room, wire_time now)
{
    return (struct smr_value_limit){room->value_bytes_max, now + WIRE_PRESSURE_MS * WIRE_MS};
}

/* Returns the size of the largest value that the replica has room for. 0: it is full. UINT64_MAX: any. */
static inline uint64_t smr_value_bytes_max(const struct smr_value_limit *limit, bool is_full, wire_time now)
{
    if (is_full)
        return 0;
    return limit->bytes != 0 && now < limit->until ? limit->bytes : UINT64_MAX;
}

/* First in, first out. Zero-initialised is empty. */
struct smr_calls {
    struct smr_call *calls; /* ring */
    size_t first;           /* index of the oldest */
    size_t count;           /* how many */
    size_t capacity;        /* power of two */
    size_t bytes;           /* of their bodies */
    uint64_t weight;        /* the sum of their weights */
    uint64_t copy_bytes_max; /* that the calls of one batch may copy together, as the disks are; 0: any */
    size_t batch_bytes_max;  /* of the next batch, as the links are (smr/flow.h); 0: any */
};

/* Takes a reference of its own to the body. */
void smr_calls_push(struct smr_calls *queue, const struct smr_call *call);
/* Hands over the oldest; the caller owns its body. */
struct smr_call smr_calls_pop(struct smr_calls *queue);
/* Moves all calls of `queue` behind those of `to`. */
void smr_calls_move(struct smr_calls *queue, struct smr_calls *to);
/* Moves the calls that must wait for room on the disks to `others`; the rest keep their order. value_bytes_max: as
 * smr_value_bytes_max returns it. It also bounds what the next batches copy, since a checkpoint saves whole batches. */
void smr_calls_part(struct smr_calls *queue, uint64_t value_bytes_max, struct smr_calls *others);
void smr_calls_free(struct smr_calls *queue);
/* As many as make a full batch wait. */
bool smr_calls_fill_batch(const struct smr_calls *queue);

/* Makes batches and measures log time between them. */
struct smr_batcher {
    wire_replica origin;           /* the replica that signs them ... */
    uint64_t life;                 /* ... and its smr_life as it began, as its applier knows it */
    struct smr_counters *counters; /* of the role */
    uint64_t author;               /* of the next batch, as in struct wire_batch ... */
    uint32_t depth;                /* ... and this */
    wire_time batched_at;          /* log time is measured from here */
    struct buf *entries[WIRE_BATCH_COMMANDS_MAX]; /* scratch, while a batch is put together */
};

void smr_batcher_init(struct smr_batcher *self, const struct wire_sender *born, struct smr_counters *counters);
/* A batch of the oldest calls, as many as fit; at least one must wait. waited: gets how long each did; may be NULL. */
struct buf *smr_batcher_next(struct smr_batcher *self, wire_time now, struct smr_calls *queue,
                             struct wire_histogram *waited);
/* A batch of the entries given. */
struct buf *smr_batcher_build(struct smr_batcher *self, wire_time now, struct buf *const *entries, uint32_t count);

#endif
