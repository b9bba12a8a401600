/* Transfers for madkv-bench --transfers: one CHECK moves 1 from an account to another. Pure. */
#ifndef MADKV_TOOLS_BENCH_TRANSFER_H
#define MADKV_TOOLS_BENCH_TRANSFER_H

#include "client/core/core.h"
#include "wire/base/random.h"

/* Room for a call. Zero-initialised is empty; the owner frees `body`. */
struct bench_transfer {
    char keys[2][32];        /* of the two accounts */
    struct wire_writer body; /* of the CHECK */
};

/* Draws two of `accounts`, at least 2, that lie in different ones of so many partitions, if there
 * are such. The call points into *self. */
struct client_call bench_transfer_draw(struct bench_transfer *self, struct wire_random *random,
                                       uint64_t accounts, uint32_t partitions);
/* As the call ended, but FAILED if it moved nothing: an account holds no number. */
enum client_outcome bench_transfer_outcome(const struct client_done *done);

#endif
