/* The keys and prefixes that were watched lately, each with the numbers of its changes in the
 * history (server/store/kv_history.h). An index: without it each answer would look at every change since
 * the watcher's place, and each change at every watcher. The applier's thread. */
#ifndef MADKV_SERVER_KV_TOPICS_H
#define MADKV_SERVER_KV_TOPICS_H

#include <bsd/sys/tree.h>
#include "server/store/kv_history.h"

struct kv_topic {
    RB_ENTRY(kv_topic) node;    /* in the tree */
    TAILQ_ENTRY(kv_topic) link; /* in the order of use */
    TAILQ_HEAD(, kv_waiter)
    waiters;                /* of server/machine/kv_waiters.c; the topic stays while it has some */
    struct wire_topic name; /* points at bytes */
    wire_time used;         /* when a question last named it */
    uint64_t since;         /* `numbers` has all of its changes from this number on */
    uint64_t *numbers;      /* ascending */
    size_t count;           /* how many */
    size_t capacity;        /* room at numbers */
    uint8_t bytes[];        /* the key or prefix */
};

RB_HEAD(kv_topic_tree, kv_topic);

struct kv_topics {
    const struct kv_history *history;          /* whose changes they index */
    struct kv_topic_tree tree;                 /* all of them, by name */
    TAILQ_HEAD(, kv_topic) by_use;             /* the least recently used first */
    size_t count;                              /* how many */
    size_t capacity;                           /* of all their lists of numbers */
    uint32_t prefixes[WIRE_KEY_BYTES_MAX + 1]; /* by size: how many prefixes have it */
    uint16_t sizes[WIRE_KEY_BYTES_MAX + 1];    /* the sizes that some prefix has, in no order */
    size_t size_count;                         /* how many */
};

void kv_topics_init(struct kv_topics *self, const struct kv_history *history);
/* Drops all of them; none has waiters. */
void kv_topics_clear(struct kv_topics *self);

/* NULL: it was not watched lately. */
struct kv_topic *kv_topics_find(const struct kv_topics *self, struct wire_topic name);
/* Finds or makes it. All changes so far were added. */
struct kv_topic *kv_topics_use(struct kv_topics *self, wire_time now, struct wire_topic name);
/* Drops those that no question has named for long. */
void kv_topics_expire(struct kv_topics *self, wire_time now);

typedef void kv_topic_visit(void *context, struct kv_topic *topic, uint64_t number);
/* Adds the change of that number to each topic that has its key, and visits these. */
void kv_topics_add(struct kv_topics *self, uint64_t number, kv_topic_visit *visit, void *context);
/* The number of its first change from `number` on, which is not before `since`; UINT64_MAX: none.
 */
uint64_t kv_topic_seek(const struct kv_topic *topic, uint64_t number);

#endif
