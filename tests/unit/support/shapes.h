/* The cluster's shape (wire/cluster/shape.h) among the decoders of decoders.h. */
#ifndef MADKV_TESTS_SHAPES_H
#define MADKV_TESTS_SHAPES_H

#include "wire/base/error.h"
#include "wire/base/span.h"

/* As decoder_run. */
enum wire_error run_shape_call(struct span input);
enum wire_error run_shape_answer(struct span input);
enum wire_error run_errand(struct span input);
enum wire_error run_topology(struct span input);
enum wire_error run_summary(struct span input);
enum wire_error run_origin(struct span input);

#endif
