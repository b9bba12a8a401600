/* Moves of hash slots (wire/kv/move.h) among the decoders of decoders.h. */
#ifndef MADKV_TESTS_MOVES_H
#define MADKV_TESTS_MOVES_H

#include "tests/unit/support/random.h"
#include "wire/kv/kv.h"

/* Appends a call with that op, which is one of moves. */
void seed_kv_move(struct wire_random *random, enum wire_kv_op op, struct wire_writer *out);
/* As decoder_run. */
enum wire_error run_share(struct span input);
enum wire_error run_moved_page(struct span input);

#endif
