/* The lock for a restore (wire/cluster/restore.h) among the decoders of decoders.h. */
#ifndef MADKV_TESTS_RESTORES_H
#define MADKV_TESTS_RESTORES_H

#include "wire/base/pack.h"

/* As decoder_run. */
enum wire_error run_restore_call(struct span input);
enum wire_error run_restore_answer(struct span input);

#endif
