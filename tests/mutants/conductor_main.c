/* The tests of the conductor alone: what mutants of it must not survive. */
#include "tests/unit/server/suites.h"

#include <stdlib.h>

int main(void)
{
    SRunner *runner = srunner_create(conductor_suite());
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
