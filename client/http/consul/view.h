/* What one transaction has read of the keys below --consul_prefix, and what it will write.
 *
 * The rules never wait. If they ask for a key or a range that the view lacks, they get nothing, and
 * the view notes the miss. The caller then undoes all writes, fetches what was missed, and runs the
 * rules again. Only a run without a miss counts. The module is pure.
 *
 * A whole key is the prefix, a folder such as "kv/", and the rest. It must fit a key of MadKV. */
#ifndef MADKV_CONSUL_VIEW_H
#define MADKV_CONSUL_VIEW_H

#include "client/madkv.h"
#include "wire/base/buf.h"

struct view;
struct view_page;

struct view_range {
    const char *folder; /* of its keys */
    struct span prefix; /* their rest begins so */
    struct span after;  /* their rest is higher; no bytes: any */
    size_t limit;       /* the page ends after so many stored keys */
    bool keys_only;     /* their values stay unknown */
};

/* It keeps the pointer. */
struct view *view_new(const char *prefix);
void view_free(struct view **view);

/* --- for the rules. Spans are good until the write that made them is undone. ------------------ */

/* Returns false if the key is absent or missed. */
bool view_get(struct view *self, const char *folder, struct span rest, struct span *value);
/* Takes over `value`; NULL deletes the key. ttl_ms: MADKV_EVER for none. */
void view_put(struct view *self, const char *folder, struct span rest, struct buf *value,
              uint64_t ttl_ms);
/* Returns NULL if the range is missed. */
const struct view_page *view_scan(struct view *self, const struct view_range *range);
/* Moves *rest to the page's next key, as the writes have left it. Begin with a NULL in rest->data.
 * Returns false at the end, and for a NULL page. */
bool view_next(const struct view *self, const struct view_page *page, struct span *rest);
/* Returns the rest of the page's last stored key if more keys may follow it; else no bytes. */
struct span view_page_end(const struct view_page *page);
/* These count since the last fetch, and since the view was made. */
size_t view_miss_count(const struct view *self);
size_t view_write_count(const struct view *self);
/* Takes back all writes but the first `count`. */
void view_undo(struct view *self, size_t count);

/* --- for the caller that talks to the store --------------------------------------------------- */

/* Says what to fetch next: a range if the result is true, and else view_missed_keys. */
bool view_missed_range(const struct view *self, struct madkv_range *range);
const struct madkv_bytes *view_missed_keys(const struct view *self, size_t *count);
/* Takes each pair of that fetch, once all writes are undone. view_end_fetch follows the last. */
void view_take(struct view *self, struct span key, struct span value);
void view_end_fetch(struct view *self);
/* Finds the next key that was written, from *position on, which begins as 0. */
bool view_next_write(const struct view *self, size_t *position, struct madkv_effect *write);

#endif
