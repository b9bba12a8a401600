#include "tests/unit/admin/suites.h"

int main(void)
{
    SRunner *runner = srunner_create(archive_suite());
    srunner_add_suite(runner, shelf_suite());
    srunner_add_suite(runner, weather_suite());
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
