/* Builds the calls on an engine's pairs, and opens their answers. Pure: the caller's `submit` sends
 * them. Each call is one CHECK or LOOK (wire/kv/check.h) in one partition. */
#ifndef MADKV_CLIENT_REDIS_ENGINE_CALLS_H
#define MADKV_CLIENT_REDIS_ENGINE_CALLS_H

#include "client/core/core.h"
#include "client/redis/engine/rules/pairs.h"
#include "wire/kv/check.h"

#define CALLS_RETRY (100 * WIRE_MS) /* before a call that failed is made again */

/* Set the first three members; the rest is zero. */
struct calls {
    struct engine_keys *keys; /* of the engine; not owned */
    /* Begins a call and returns its id. It may refuse one that has a timeout, and return 0. */
    uint64_t (*submit)(void *store, const struct client_call *call);
    void *store;                                            /* its first argument */
    struct wire_check check;                                /* that is being built */
    struct engine_key names[2 * WIRE_SMALL_CHECK_KEYS_MAX]; /* its keys */
    struct wire_writer body;                                /* scratch: its bytes */
};

void calls_free(struct calls *self);

/* Each adds a guard or an effect to the next call. Values must stay until calls_send. A guard with
 * an empty value requires that the pair is absent. */
void calls_require(struct calls *self, enum engine_pair kind, uint64_t number, struct span value);
void calls_get(struct calls *self, enum engine_pair kind, uint64_t number);
/* Returns the effect, whose TTL the caller may set. */
struct wire_effect *calls_put(struct calls *self, enum engine_pair kind, uint64_t number,
                              struct span value);
void calls_renew(struct calls *self, enum engine_pair kind, uint64_t ttl_ms);
void calls_delete(struct calls *self, enum engine_pair kind, uint64_t number);
/* Submits the call and returns its id. timeout 0: it waits until the store answers. */
uint64_t calls_send(struct calls *self, wire_time timeout);
/* Submits a scan for the first key from those of kind `first` to those of kind `last`. */
uint64_t calls_search(struct calls *self, enum engine_pair first, enum engine_pair last);

enum calls_outcome {
    CALLS_HELD,      /* all effects happened */
    CALLS_NOT_HELD,  /* a guard failed, and nothing changed */
    CALLS_TOO_LARGE, /* the values asked for do not fit into one answer */
    CALLS_UNKNOWN,   /* there is no answer: a write may have happened, or may yet */
};

struct calls_answer {
    enum calls_outcome outcome; /* of the call */
    size_t which;               /* of NOT_HELD: the guard; of TOO_LARGE: how many values fit */
    struct wire_reader items;   /* of HELD: those that were not taken yet */
};

struct calls_answer calls_open(const struct client_done *done);
/* Takes the value of the next effect. It is empty if the pair is absent: no pair here is empty. */
struct span calls_next(struct calls_answer *answer);

/* Reads numbered pairs, as many at a time as fit into an answer. */
struct calls_fetch {
    enum engine_pair kind; /* PIECE or RECORD */
    uint64_t next, end;    /* the numbers that are left; the caller counts `next` up */
    size_t batch;          /* pairs of the next call; 0: as many as a call takes */
};

/* Adds the next batch to the call. */
void calls_fetch_more(struct calls *self, const struct calls_fetch *fetch);
/* Returns how many values the answer has, and adjusts the size of the next batch. */
size_t calls_fetch_take(struct calls_fetch *fetch, const struct calls_answer *answer);

#endif
