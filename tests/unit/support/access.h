/* The managers' access list (wire/auth/access.h) among the decoders of decoders.h. */
#ifndef MADKV_TESTS_ACCESS_H
#define MADKV_TESTS_ACCESS_H

#include "wire/base/pack.h"

/* Decodes the bytes and checks the result, as decoder_run does. */
enum wire_error run_access(struct span input);

#endif
