/* A task is what one request asks for, and how far its answer has come. The module is pure.
 *
 * Most tasks take one transaction. A task over a long range takes one for each page. */
#ifndef MADKV_CONSUL_TASK_H
#define MADKV_CONSUL_TASK_H

#include "client/http/consul/record.h"
#include "client/http/json.h"

enum task_kind {
    TASK_GET,     /* one entry */
    TASK_LIST,    /* the entries with a prefix */
    TASK_KEYS,    /* only their keys */
    TASK_WRITE,   /* one operation, whose answer is true or false */
    TASK_PRUNE,   /* deletes the entries with a prefix */
    TASK_TXN,     /* several operations, all or none */
    TASK_CREATE,  /* a session */
    TASK_RENEW,   /* likewise */
    TASK_DESTROY, /* likewise */
    TASK_INFO,    /* likewise */
    TASK_NODE,    /* the sessions of a node */
    TASK_LEADER,  /* shows that the cluster answers */
    TASK_TIDY,    /* releases the keys of a session that has ended; without an id, of all such */
    TASK_EXPIRED, /* likewise, and gives the session's end an index */
};

/* Those from VERB_SET on may write. */
enum verb {
    VERB_GET,
    VERB_GET_OR_EMPTY,
    VERB_GET_TREE,
    VERB_CHECK_INDEX,
    VERB_CHECK_SESSION,
    VERB_CHECK_NOT_EXISTS,
    VERB_SET,
    VERB_CAS,
    VERB_LOCK,
    VERB_UNLOCK,
    VERB_DELETE,
    VERB_DELETE_CAS,
    VERB_DELETE_TREE,
    VERBS
};

enum { TASK_OPERATIONS_MAX = 128 };

struct operation {
    enum verb verb;                  /* what it does */
    struct span key, value, session; /* no bytes: none was given */
    uint64_t flags, index;           /* likewise 0 */
};

/* What the pages so far have found. Zero is the beginning. */
struct progress {
    uint8_t after[WIRE_KEY_BYTES_MAX]; /* the next page begins behind this key */
    size_t after_size;                 /* its bytes; 0: no page follows */
    size_t items_size;                 /* of task->items */
    uint64_t index;                    /* for X-Consul-Index; 0: the answer has none */
    uint64_t index_max;                /* the last change that the first page could see */
};

struct task {
    enum task_kind kind;          /* what it asks for */
    struct span subject;          /* a key, a prefix, a session's id, a node, or the address */
    struct span separator;        /* of KEYS; no bytes: none */
    bool is_raw;                  /* of GET: the answer is the value alone */
    uint64_t seen_index;          /* it blocks while its answer has this index; 0: never */
    int64_t wait_ms;              /* but no longer than this */
    struct operation *operations; /* of WRITE and TXN; owned */
    size_t operation_count;       /* how many */
    struct session session;       /* of CREATE, without its id and index */
    struct wire_writer copies;    /* an array of the bufs that the spans point into; owned */
    size_t size;                  /* their bytes */

    unsigned shrinks;            /* how often its pages were too large for a transaction */
    struct progress done, next;  /* before and after the transaction under way */
    unsigned status;             /* of HTTP */
    struct wire_writer items;    /* of a list: each one's key and JSON, in msgpack */
    struct wire_writer body;     /* of the answer */
    char problem[PROBLEM_BYTES]; /* if it is not empty, it takes the place of the body */
};

/* Returns a copy that lasts as long as the task. */
struct span task_keep(struct task *self, struct span bytes);
/* Frees what the task owns. */
void task_clear(struct task *self);
/* Sets the status and the problem. Always returns false. */
bool task_refuse(struct task *self, unsigned status, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Whether the client has asked for a change. */
bool task_writes(const struct task *self);
/* Whether it reads a range. */
bool task_scans(const struct task *self);
/* The most keys of one page. */
size_t task_page_limit(const struct task *self);

/* Its transaction has passed a limit. Returns false if smaller pages cannot help. */
bool task_shrink(struct task *self);
/* Its transaction has committed. Returns true if it needs another one. */
bool task_advance(struct task *self);
/* Whether its whole answer tells the client nothing new. */
bool task_is_unchanged(const struct task *self);
/* Forgets the answer, so that the task can run again. */
void task_restart(struct task *self);

#endif
