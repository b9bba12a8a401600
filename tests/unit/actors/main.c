#include <stdlib.h>
#include <string.h>

#include "tests/unit/actors/suites.h"

typedef Suite *(*suite_fn)(void);

static const suite_fn on_disk[] = {histogram_suite, store_suite, store_cut_suite, store_journal_suite, convert_suite,
                                   store_damage_suite, base_suite, base_damage_suite, page_suite, renew_suite};
static const suite_fn on_wire[] = {frames_suite, socket_suite, door_suite, door_hostile_suite, door_twin_suite, notify_suite,
                                   places_suite,
                                   gauge_suite, line_suite, actor_suite, speaker_suite, runtime_suite, replica_suite};

/* actors_test [disk|wire]: one half, so that both may run at a time, or all. */
int main(int argc, char **argv)
{
    const char *half = argc > 1 ? argv[1] : "";
    SRunner *runner = srunner_create(NULL);
    for (size_t i = 0; strcmp(half, "wire") != 0 && i < sizeof on_disk / sizeof *on_disk; i++)
        srunner_add_suite(runner, on_disk[i]());
    for (size_t i = 0; strcmp(half, "disk") != 0 && i < sizeof on_wire / sizeof *on_wire; i++)
        srunner_add_suite(runner, on_wire[i]());
    srunner_set_fork_status(runner, CK_FORK); /* some of them end their process */
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
