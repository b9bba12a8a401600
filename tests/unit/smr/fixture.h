/* For files whose tests have one role on one stand. The setup or the test makes the stand. */
#ifndef MADKV_TESTS_SMR_FIXTURE_H
#define MADKV_TESTS_SMR_FIXTURE_H

#include "tests/unit/smr/stand.h"

static struct stand *stand;

static inline void setup_proposer_of_five(void)
{
    stand = stand_proposer(5);
}

static inline void teardown_stand(void)
{
    stand_free(stand);
}

#endif
