/* Tests that repeat one check on very many inputs. tests/run asks for a sample, unless it was given
 * --nightly. `just unit` and the mutants run all repetitions. */
#ifndef MADKV_TESTS_SUPPORT_SAMPLE_H
#define MADKV_TESTS_SUPPORT_SAMPLE_H

#include <stdlib.h>

enum { SAMPLE_ONE_IN = 5 };

/* Returns true if this run takes a sample. It checks each repetition as always, but it cannot judge
 * how often an outcome occurs. */
static inline bool is_sample(void)
{
    return getenv("MADKV_SAMPLE") != NULL;
}

/* Returns how many repetitions each one of this run stands for. */
static inline unsigned sample_step(void)
{
    return is_sample() ? SAMPLE_ONE_IN : 1;
}

#endif
