/* Tells which runs (actors/storage/lmdb/runs.h) may have a key, so that a read searches one of them at
 * most, mostly.
 *
 * It is a Bloom filter for each run, sliced by bits: cell i holds bit i of all 64 filters. So three
 * reads of memory answer for all runs at once.
 *
 * Threads: one changes it, while others may ask about runs that it does not change. */
#ifndef MADKV_ACTORS_RUN_FILTER_H
#define MADKV_ACTORS_RUN_FILTER_H

#include <stdint.h>

struct run_filter;

/* It takes 8 MB once it is used. free() destroys it. */
struct run_filter *run_filter_new(void);

/* Forgets the keys of the earlier run that had this run's bit. */
void run_filter_clear(struct run_filter *self, uint32_t run);
/* key_hash: the key's wire_hash. */
void run_filter_add(struct run_filter *self, uint32_t run, uint64_t key_hash);
/* Returns a set of runs, by runs_bit, with all that have the key. */
uint64_t run_filter_find(const struct run_filter *self, uint64_t key_hash);

#endif
