/* The latest changes of a partition, in memory, for watchers (wire/kv/watch.h).
 *
 * Every replica records every change, whether a client watches or not. So the next leader has the
 * history, too, and no command in the log has to switch it on. The history is not replicated state:
 * it begins at the checkpoint or snapshot from which the replica started.
 *
 * Values are dropped sooner than keys. A watcher whose keys did not change needs no values, so it
 * can resume even after many writes to other keys.
 *
 * Changes are numbered in the order of the log; the numbers mean nothing outside this process. The
 * applier's thread. */
#ifndef MADKV_SERVER_KV_HISTORY_H
#define MADKV_SERVER_KV_HISTORY_H

#include <sys/queue.h>
#include "wire/base/slots.h"
#include "wire/kv/watch.h"

/* The kind of a change that no watcher gets. It is recorded since it changes the pairs' hash. */
#define KV_CHANGE_RENEWED WIRE_EVENT_KINDS

struct kv_change {
    struct wire_place behind; /* the place just after this change */
    const uint8_t *stored;    /* value and head (kv_value.h); valid from first_value on */
    uint64_t version;         /* of the pair */
    uint64_t expiry;          /* likewise */
    uint32_t stored_size;     /* bytes at stored */
    uint16_t key_size;        /* bytes at key */
    uint8_t kind;             /* enum wire_event_kind, or KV_CHANGE_RENEWED */
    uint8_t key[];            /* of the pair */
};

/* A first-in, first-out allocator, which frees a block at a time. */
struct kv_spool {
    STAILQ_HEAD(, kv_block) blocks; /* oldest first */
    struct kv_block *newest;        /* the last of them; NULL: there is none */
    struct kv_block *spare;         /* a dropped block, for reuse; may be NULL */
    size_t bytes;                   /* of the blocks, without the spare one */
    size_t bytes_max;               /* above this, the oldest block is dropped */
};

struct kv_history {
    struct kv_spool heads;   /* of struct kv_change */
    struct kv_spool values;  /* of their values */
    struct kv_change **ring; /* by number modulo ring_size */
    size_t ring_size;        /* a power of two, or 0 */
    uint64_t first;          /* number of the oldest change */
    uint64_t first_value;    /* number of the oldest one whose value is kept */
    uint64_t next;           /* number of the next one */
    struct wire_place begin; /* all later changes are here; position 0: not known yet */
    struct wire_place end;   /* the place after the last applied command */
    uint64_t moved_at;       /* position of the last command that moved hash slots; 0: none */
    struct wire_slots moved; /* the slots that it moved */
    uint64_t moved_before;   /* position of the one before it; 0: none */
};

/* Makes an empty history, bounded by WIRE_HISTORY_BYTES. */
void kv_history_init(struct kv_history *self);
/* Bounds the history to about that many bytes, from the next change on. */
void kv_history_bound(struct kv_history *self, size_t bytes);
/* Drops all changes, frees their memory and skips a number. The next kv_history_reach sets
 * `begin`. */
void kv_history_clear(struct kv_history *self);

/* Advances `end`: all commands before that position are applied, and the pairs have that hash. */
void kv_history_reach(struct kv_history *self, uint64_t position, uint64_t hash);
/* Records that the command at `end` changes a pair. Copies key and value. hash: of all pairs after
 * the change. */
void kv_history_note(struct kv_history *self, enum wire_event_kind kind, struct span key,
                     struct span stored, uint64_t hash);

/* Records that the command at that position gives or takes these hash slots. No change is recorded
 * for their pairs. */
void kv_history_part(struct kv_history *self, uint64_t position, const struct wire_slots *slots);
/* Returns true if a move after that place may have added or removed keys of the topic. tags: the
 * cluster hashes keys by their tags. */
bool kv_history_is_parted(const struct kv_history *self, struct wire_place place,
                          struct wire_topic topic, bool tags);

/* Returns the change with that number; first <= number < next. */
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
/* Sets *number to the first change after the place. Returns false if the place is before `begin`,
 * after `end`, or of another log. */
bool kv_history_find(const struct kv_history *self, struct wire_place place, uint64_t *number);

#endif
