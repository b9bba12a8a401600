#include <stdlib.h>

#include "tests/unit/keys/suites.h"

int main(void)
{
    Suite *suite = suite_create("keys");
    TCase *cases[] = {handshake_case(), rights_case(), denied_case(), ports_case(), claims_case()};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        tcase_set_timeout(cases[i], 120);
        suite_add_tcase(suite, cases[i]);
    }
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
