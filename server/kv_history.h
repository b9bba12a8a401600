/* The latest changes of a partition, in memory, for watchers (wire/watch.h).
 *
 * Every replica notes every change, whether a client watches or not: so the next leader has the
 * history, too, and no command in the log has to switch it on. The history begins where the
 * replica's state began: after a restart at its last checkpoint, after a snapshot there. It is no
 * part of the replicated state.
 *
 * Values are dropped sooner than keys. A watcher of quiet keys needs none of them, and so finds its
 * place even where others write much.
 *
 * Changes are numbered in the order of the log; the numbers mean nothing outside this process. The
 * applier's thread. */
#ifndef MADKV_SERVER_KV_HISTORY_H
#define MADKV_SERVER_KV_HISTORY_H

#include <sys/queue.h>
#include "wire/slots.h"
#include "wire/watch.h"

struct kv_change {
    struct wire_place behind; /* the place just behind it */
    const uint8_t *stored;    /* the value with its head (server/kv_value.h), if it is still kept */
    uint64_t version;         /* of the pair */
    uint64_t expiry;          /* likewise */
    uint32_t stored_size;     /* bytes at stored */
    uint16_t key_size;        /* bytes at key */
    uint8_t kind;             /* enum wire_event_kind */
    uint8_t key[];            /* of the pair */
};

/* Memory that is given back in the order in which it was taken, a block at a time. */
struct kv_spool {
    STAILQ_HEAD(, kv_block) blocks; /* oldest first */
    struct kv_block *newest;        /* the last of them; NULL: there is none */
    struct kv_block *spare;         /* was dropped, and is used next; may be NULL */
    size_t bytes;                   /* of the blocks, without the spare one */
    size_t bytes_max;               /* more: the oldest is dropped */
};

struct kv_history {
    struct kv_spool heads;   /* of struct kv_change */
    struct kv_spool values;  /* of what they stored */
    struct kv_change **ring; /* by number modulo ring_size */
    size_t ring_size;        /* a power of two, or 0 */
    uint64_t first;          /* number of the oldest change */
    uint64_t first_value;    /* number of the oldest one whose value is kept */
    uint64_t next;           /* number of the next one */
    struct wire_place begin; /* all changes behind it are here; position 0: not known yet */
    struct wire_place end;   /* the present */
    uint64_t moved_at; /* position of the last command that gave or took hash slots; 0: none */
    struct wire_slots moved; /* which */
    uint64_t moved_before;   /* position of the one before it; 0: none */
};

/* Empty, of WIRE_HISTORY_BYTES. */
void kv_history_init(struct kv_history *self);
/* Keeps about so many bytes from the next change on. */
void kv_history_bound(struct kv_history *self, size_t bytes);
/* Drops all changes and their memory, and skips a number. The next kv_history_reach is the begin.
 */
void kv_history_clear(struct kv_history *self);

/* All commands before that position are applied, and the pairs have that hash. */
void kv_history_reach(struct kv_history *self, uint64_t position, uint64_t hash);
/* The command at that position changes a pair. Copies both. hash: of all pairs afterwards. */
void kv_history_note(struct kv_history *self, enum wire_event_kind kind, struct span key,
                     struct span stored, uint64_t hash);

/* The command at that position gives or takes these slots. Their pairs come or go without a change. */
void kv_history_part(struct kv_history *self, uint64_t position, const struct wire_slots *slots);
/* Whether keys of the topic may have come or gone that way behind the place. tags: the rule. */
bool kv_history_is_parted(const struct kv_history *self, struct wire_place place,
                          struct wire_topic topic, bool tags);

/* Of a number from first up to before next. */
static inline const struct kv_change *kv_history_at(const struct kv_history *self, uint64_t number)
{
    return self->ring[number & (self->ring_size - 1)];
}

static inline struct span kv_change_key(const struct kv_change *change)
{
    return span_of(change->key, change->key_size);
}

/* The place just before that change. */
struct wire_place kv_history_before(const struct kv_history *self, uint64_t number);
/* *number: of the first change behind the place. False: the place is before the begin, behind the
 * present, or of another log. */
bool kv_history_find(const struct kv_history *self, struct wire_place place, uint64_t *number);

#endif
