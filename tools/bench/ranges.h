/* Transactions for --ranges: each reads a group of 100 records as a range, and writes one of them if
 * the range is unchanged. Pure. */
#ifndef MADKV_TOOLS_BENCH_RANGES_H
#define MADKV_TOOLS_BENCH_RANGES_H

#include "client/core/core.h"

#define BENCH_RANGES_HELP                                                                          \
    "each operation reads 100 records of 100 bytes as a range, and writes one if none changed"

enum { BENCH_RANGES_VALUE_BYTES = 100 };

/* Room for a call. Zero-initialised is empty; the owner frees both. */
struct bench_ranges {
    struct wire_writer range, body;
};

/* Writes the key of a record, and returns its size. */
size_t bench_ranges_key(uint64_t record, char *key, size_t room);
/* Both calls point into *self. */
struct client_call bench_ranges_read(struct bench_ranges *self, uint64_t record);
/* read: the answer to the first call. Another store gives none, and makes its own guard. */
struct client_call bench_ranges_commit(struct bench_ranges *self, struct span read, struct span key,
                                       struct span value);

#endif
