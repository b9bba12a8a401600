/* A real base with runs (actors/storage/lmdb/runs.h) beside a model of its pairs in memory. */
#ifndef MADKV_TESTS_ACTORS_STATE_MODEL_H
#define MADKV_TESTS_ACTORS_STATE_MODEL_H

#include "actors/storage/base_private.h"
#include "actors/storage/tree/tree_private.h"
#include "tests/unit/actors/base_stand.h"
#include "wire/base/random.h"

enum {
    MODEL_KEYS = 6000,
    MODEL_LARGE_EVERY = 50, /* one version in so many has a value too large for a run */
    MODEL_LARGE_BYTES = 3000,
    MODEL_LONG_EVERY = 97, /* one key in so many is too long for a run, or just short enough */
    MODEL_KILLED = -1,     /* the status of a process that met its crash point */
};

/* A key's value is made from its version; 0: it has none. */
struct model {
    uint32_t versions[MODEL_KEYS];
};

struct state {
    struct model model; /* what the base must hold */
    struct base *lmdb;  /* the real base; NULL while it is closed */
    struct tree *tree;  /* its older store */
    const struct smr_base *base;
    _Atomic uint8_t format; /* the directory's record format */
    size_t value_bytes;     /* the size of most values */
    uint64_t step_bytes;    /* the size of a merge's step */
    struct wire_random dice;
    wire_time now;
    uint64_t written_bytes; /* bytes that all transactions wrote so far */
    uint64_t largest_bytes; /* the most bytes that one of them wrote */
};

extern struct state state;

struct span state_key(unsigned number, char room[WIRE_KEY_BYTES_MAX]);
struct span state_value(uint32_t version, char room[MODEL_LARGE_BYTES]);
uint32_t state_draw_version(void);

/* Opens the base; state_fill also makes a first checkpoint with most keys. */
void state_open(void);
void state_fill(uint64_t seed, size_t value_bytes);
/* Ends the fixture. */
void state_teardown(void);

/* Puts the pairs of `to` that differ from `from`. Their spans stay valid until the next call. */
void state_put_differences(const struct model *from, const struct model *to);
/* Makes a checkpoint that leads to `next`, which becomes the model if it succeeds. */
enum wire_error state_save(const struct model *next, const char *image);
/* Returns what a machine would count as unsaved bytes for that checkpoint. */
size_t state_weigh(const struct model *next);
/* Changes about one key in `every`, and deletes a tenth of those. */
void state_checkpoint(unsigned every);
void state_step(void);
/* Takes steps until no run is left. */
void state_merge_all(void);

/* Another program takes all of the small disk but so many bytes, or gives its space back. */
void state_leave_free(uint64_t bytes);
/* Flips bits of one byte wherever the closed file has those bytes. */
void state_flip(struct span bytes, size_t at, uint8_t bits);

/* These compare the base with a model. The first closes the view. */
void state_assert_view(void *view, const struct model *then);
void state_assert_scan(unsigned from, bool after, unsigned count);
/* Returns false if the base has no whole expiry index. */
bool state_assert_expiries(void);
void state_assert(void);
void state_assert_after_restart(void);

#endif
