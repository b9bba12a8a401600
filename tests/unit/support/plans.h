/* Electorates (wire/log/electorate.h) among the decoders of decoders.h. */
#ifndef MADKV_TESTS_PLANS_H
#define MADKV_TESTS_PLANS_H

#include "wire/log/electorate.h"
#include "wire/base/random.h"

struct wire_electorate random_electorate(struct wire_random *random);

/* As decoder_run. */
enum wire_error run_electorate_call(struct span input);
enum wire_error run_plan(struct span input);

#endif
