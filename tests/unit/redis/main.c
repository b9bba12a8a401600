#include "tests/unit/redis/suites.h"

int main(void)
{
    Suite *suite = suite_create("redis");
    suite_add_tcase(suite, collide_case());
    suite_add_tcase(suite, gather_case());
    suite_add_tcase(suite, glob_case());
    suite_add_tcase(suite, news_case());
    suite_add_tcase(suite, resp_case());
    suite_add_tcase(suite, work_case());
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
