/* Stores many pairs by ordinary calls, with many in flight: for `madkv-client load` and for
 * `madkv-admin restore --prefix`. One thread. */
#ifndef MADKV_CLIENT_LOADER_H
#define MADKV_CLIENT_LOADER_H

#include "client/cli/show.h"
#include "client/madkv.h"
#include "wire/base/pack.h"

/* The last two read each key first, and write it only if no client has done so since. */
enum loader_mode {
    LOADER_PUT_ALL,
    LOADER_CREATE,  /* only keys that are absent */
    LOADER_REPLACE, /* also keys that have another TTL, or another value and no TTL */
};

/* What has become of a pair. */
enum loader_fate {
    LOADER_STORED,    /* by PUT_ALL, or because it was absent */
    LOADER_DIFFERENT, /* its key had another value, which REPLACE has replaced */
    LOADER_EQUAL,
    LOADER_OTHER_TTL, /* its key had the same value but another TTL; likewise */
    LOADER_HELD,      /* its key has another value and a TTL, so it may be a lock or a lease */
    LOADER_OVERTAKEN, /* a client has changed its key between the read and the write */
    LOADER_FATES
};

struct loader_pair {
    struct span key, value;
    uint64_t life_ms; /* its TTL, or MADKV_EVER */
    uint64_t number;  /* rises from pair to pair; not 0 */
};

/* A pair in flight. */
struct loader_call {
    uint64_t call;
    struct loader_pair pair;
    struct buf *bytes;     /* hold the pair while its key is read; else NULL */
    enum loader_fate fate; /* if its write succeeds */
};

/* The owner sets the first five fields, zeroes the rest, and only reads them. */
struct loader {
    struct madkv *kv;
    enum loader_mode mode;
    bool is_dry;        /* it counts, and writes nothing; not with PUT_ALL */
    bool replaces_held; /* no key counts as HELD */
    uint64_t age_ms;    /* the pairs had their TTLs so long ago */

    struct loader_call calls[MADKV_CALLS_MAX];
    size_t call_count;
    uint64_t fates[LOADER_FATES];     /* pairs by their fate */
    uint64_t pairs;                   /* the sum of those */
    uint64_t expiring;                /* stored pairs with a TTL */
    uint64_t revived;                 /* written pairs whose TTL is shorter than their age */
    wire_time said;                   /* when progress was last shown */
    uint64_t bad_number;              /* the first that failed; 0: none is known */
    char problem[SHOW_PROBLEM_BYTES]; /* why */
};

/* From now on the first SIGINT or SIGTERM only stops the loader. */
void loader_catch_signals(void);
bool loader_goes_on(const struct loader *self);
/* Call it only while the loader goes on. It copies the pair, and waits if many are in flight. */
void loader_add(struct loader *self, const struct loader_pair *pair);
/* Sends the calls that were started, and takes the results that are ready, without waiting. */
void loader_push(struct loader *self);
/* Keeps the failure with the lowest number. */
void loader_fail(struct loader *self, uint64_t number, const char *problem);
/* Waits for all calls. Then all pairs before bad_number are done. */
void loader_finish(struct loader *self, uint64_t next_number);

#endif
