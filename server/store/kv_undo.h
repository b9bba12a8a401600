/* The undo log: the values that changes have replaced, for snapshots (wire/kv/snapshot.h).
 *
 * A mark starts the log, and says for how long it is needed; each read of a view prolongs that. All
 * snapshots share it, so their number costs nothing. Past WIRE_UNDO_BYTES_MAX the oldest entries go, and with them the oldest snapshots:
 * a writer never waits. The log stops as soon as no mark can use it.
 *
 * It is not replicated state. One thread, the applier's. */
#ifndef MADKV_SERVER_KV_UNDO_H
#define MADKV_SERVER_KV_UNDO_H

#include <bsd/sys/tree.h>
#include <sys/queue.h>
#include "wire/kv/snapshot.h"

/* One change of a key, or several in a row with no mark between them. */
struct kv_undo_entry {
    RB_ENTRY(kv_undo_entry) by_key;     /* then by serial */
    STAILQ_ENTRY(kv_undo_entry) by_age; /* oldest first */
    uint64_t serial;                    /* counts the entries from 1 */
    uint64_t first, last;               /* places of the commands */
    struct wire_deal deal;              /* whose END made the change; reign 0: none did */
    uint64_t until_ms;                  /* no earlier mark is needed after this log time */
    struct span key;                    /* points into bytes */
    struct span stored;                 /* likewise: the value before; no bytes: there was none */
    uint8_t bytes[];
};

RB_HEAD(kv_undo_tree, kv_undo_entry);

/* The views that were read within one period of WIRE_SNAPSHOT_MS. */
struct kv_undo_readers {
    uint64_t period; /* log time, divided by that */
    uint64_t first;  /* the oldest of them needs the changes after this place */
    bool any;        /* there was one */
};

/* Zero-initialised, it is stopped. */
struct kv_undo {
    uint64_t id;                       /* names the state at its start; 0: it is stopped */
    uint64_t place;                    /* of the last command, also while it is stopped */
    struct wire_deal deal;             /* the part that is being written; reign 0: none is */
    uint64_t forgotten_at;             /* place of the last FORGET */
    uint64_t since;                    /* it has all changes after this place */
    uint64_t marked_at;                /* place of the last mark */
    uint64_t until_ms;                 /* no mark is needed after this log time */
    uint64_t serial;                   /* of the last entry */
    size_t bytes;                      /* of all entries */
    struct kv_undo_readers readers[2]; /* by the period's lowest bit */
    uint64_t cut_id; /* of the last log that has passed its bytes, also once it is stopped */
    uint64_t cut_at; /* it has dropped the changes up to this place then */
    struct kv_undo_tree tree;
    STAILQ_HEAD(, kv_undo_entry) entries;
};

/* Notes a mark at the present place. id: for a log that starts now; not 0. */
void kv_undo_mark(struct kv_undo *self, uint64_t id, uint64_t until_ms);
/* Keeps a view that the log serves for at least WIRE_SNAPSHOT_MS more. */
void kv_undo_renew(struct kv_undo *self, const struct wire_view *view, uint64_t now_ms);
/* Frees all entries, so all snapshots are lost. */
void kv_undo_stop(struct kv_undo *self);
/* Call it before each command. */
void kv_undo_advance(struct kv_undo *self, uint64_t place, uint64_t now_ms);

/* The command changes that key while the log runs. Returns true if the key's last entry now stands
 * for this change, too. Else call kv_undo_add. */
bool kv_undo_extend(struct kv_undo *self, struct span key);
void kv_undo_add(struct kv_undo *self, struct span key, struct span stored);

/* Returns true if the log has all that the view needs. */
bool kv_undo_serves(const struct kv_undo *self, const struct wire_view *view);
/* Returns true if it lacks that because it has passed WIRE_UNDO_BYTES_MAX. */
bool kv_undo_has_cut(const struct kv_undo *self, const struct wire_view *view);
/* Returns the key's first entry that is not wholly visible in the view, or NULL. */
const struct kv_undo_entry *kv_undo_find(const struct kv_undo *self, const struct wire_view *view,
                                         struct span key);
/* Finds the first key within the bounds that has an entry. Returns false if there is none. */
bool kv_undo_seek(const struct kv_undo *self, const struct wire_bounds *bounds, struct span *key);

#endif
