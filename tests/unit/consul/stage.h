/* Runs requests to Consul's routes against pairs in memory, as lanes.c does against the store. */
#ifndef MADKV_TESTS_CONSUL_STAGE_H
#define MADKV_TESTS_CONSUL_STAGE_H

#include "client/http/consul/task.h"

/* The first and the second session that a stage creates. */
#define ANN "00000000-0000-0000-0000-000000000001"
#define BOB "00000000-0000-0000-0000-000000000002"

enum { STAGE_PAIRS_MAX = 256 };

struct stage_pair {
    struct buf *key, *value; /* owned; the prefix is empty */
    uint64_t ttl_ms;         /* of its last write */
};

/* Zero-initialised, it is empty. */
struct stage {
    struct stage_pair
        pairs[STAGE_PAIRS_MAX];        /* in the order of their keys; further ones are dropped */
    size_t count;                      /* how many */
    unsigned session_count;            /* that were created */
    unsigned shrinks;                  /* of each task; 5 leaves 9 keys to a list's page */
    unsigned fetch_count, write_count; /* so far */
    uint64_t now_us;                   /* the clock */
    struct task last;                  /* of stage_ask */
    struct wire_writer said;           /* likewise */
};

void stage_clear(struct stage *self);
/* Returns NULL if there is no such pair. */
const struct stage_pair *stage_find(const struct stage *self, const char *key);
/* A NULL value removes the pair, as the end of its TTL would. */
void stage_set(struct stage *self, const char *key, const char *value);

/* line: such as "PUT kv/a?cas=0 body", without escapes. Returns false if the task is refused. The
 * caller clears the task in any case. */
bool stage_parse(struct stage *self, struct span line, struct task *task);
/* Runs one page of each task, all in one transaction. */
void stage_commit(struct stage *self, struct task *tasks, size_t count);
/* Runs a request to its end. Returns its status, a blank and its text, until the next call. */
const char *stage_ask(struct stage *self, const char *line);

#endif
