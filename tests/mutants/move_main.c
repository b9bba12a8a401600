/* The tests of moves alone, at two machines and with a mover: what mutants of these must not
 * survive. */
#include "tests/unit/server/suites.h"

#include <stdlib.h>

int main(void)
{
    SRunner *runner = srunner_create(kv_move_suite());
    srunner_add_suite(runner, mover_suite());
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
