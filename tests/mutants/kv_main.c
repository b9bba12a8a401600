/* The tests of expiry, restores, deals and watches alone, over a base in memory: what mutants of
 * these must not survive. */
#include "tests/unit/server/suites.h"

#include <stdlib.h>

int main(void)
{
    SRunner *runner = srunner_create(kv_expiry_suite());
    srunner_add_suite(runner, kv_fill_suite());
    srunner_add_suite(runner, kv_watch_suite());
    srunner_add_suite(runner, kv_deals_suite());
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
