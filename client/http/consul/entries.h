/* Reads and changes entries, sessions and indexes in a view, so that they fit each other. Pure.
 *
 * Each change gets an index that is higher than all before it. An index is also at least the
 * clock's microseconds, so none is used twice after a restore.
 *
 * A session ends when its record is deleted or expires. Its keys are released afterwards, by the
 * first transaction that loads them. So no task sees a lock of a session that has ended. */
#ifndef MADKV_CONSUL_ENTRIES_H
#define MADKV_CONSUL_ENTRIES_H

#include "client/http/consul/task.h"
#include "client/http/consul/view.h"

/* One task's run over a view. A damaged record refuses the task, and then counts as absent. */
struct run {
    struct view *view; /* of the transaction */
    struct task *task; /* that runs */
    uint64_t now_us;   /* since 1970 */
    uint64_t index;    /* of its changes; 0: the next change takes a new one */
};

/* An absent entry has only its key. */
struct entry entries_load(struct run *run, struct span key);
/* Likewise by a name that a scan has found. An absent entry then has no valid key. */
struct entry entries_load_named(struct run *run, struct span name);
/* Loads the page's next entry whose key has that prefix. *name is as of view_next. */
bool entries_next(struct run *run, const struct view_page *page, struct span prefix,
                  struct span *name, struct entry *entry);
/* Replaces `old` by `entry`, whose indexes it sets. If the two are equal, it changes nothing. */
void entries_store(struct run *run, const struct entry *old, struct entry *entry);
void entries_remove(struct run *run, const struct entry *old);
/* Whether a lock delay keeps the key from being locked. */
bool entries_is_delayed(struct run *run, struct span key);
/* Returns indexes that cover all keys with that prefix, and perhaps others. */
struct indexes entries_indexes(struct run *run, struct span prefix);

/* Returns false if there is no such session. */
bool entries_load_session(struct run *run, struct span id, struct session *session);
/* Its TTL begins anew. */
void entries_store_session(struct run *run, const struct session *session);
/* Returns the index of the last change of sessions; after noting one, if `is_changed`. */
uint64_t entries_sessions_index(struct run *run, bool is_changed);
/* Refuses the task for that record. */
void entries_blame(struct run *run, const char *folder, struct span rest);

#endif
