/* main() of every program of unit tests: hands Check the cases and tests that test.h registered. */
#include "tests/unit/support/test.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct test_entry *entries;
static size_t entry_count;

void test_register(struct test_entry entry)
{
    struct test_entry *more = realloc(entries, (entry_count + 1) * sizeof entry);
    if (more == NULL)
        abort();
    entries = more;
    entries[entry_count++] = entry;
}

static int by_file_and_line(const void *left, const void *right)
{
    const struct test_entry *a = left, *b = right;
    int order = strcmp(a->file, b->file);
    return order != 0 ? order : a->line - b->line;
}

static bool is_in_file_of(size_t index, const struct test_entry *entry)
{
    return index < entry_count && strcmp(entries[index].file, entry->file) == 0;
}

static _Noreturn void refuse(const struct test_entry *entry, const char *why)
{
    fprintf(stderr, "%s:%d: %s\n", entry->file, entry->line, why);
    exit(EXIT_FAILURE);
}

static void add_test(TCase *tests, const struct test_entry *entry)
{
    if (entry->signal != 0)
        tcase_add_test_raise_signal(tests, entry->test, entry->signal);
    else if (entry->exit_status != 0)
        tcase_add_exit_test(tests, entry->test, entry->exit_status);
    else if (entry->loop_first < entry->loop_end)
        tcase_add_loop_test(tests, entry->test, entry->loop_first, entry->loop_end);
    else
        refuse(entry, "this test would never run; expected a loop, signal or status that is not 0");
}

/* The case that entries[index] begins, with its tests. */
static TCase *make_case(size_t index)
{
    const struct test_entry *entry = &entries[index];
    TCase *tests = tcase_create(entry->begins.name);
    tcase_add_checked_fixture(tests, entry->begins.setup, entry->begins.teardown);
    if (entry->begins.timeout_s != 0)
        tcase_set_timeout(tests, entry->begins.timeout_s);
    if (entry->begins.tags != NULL)
        tcase_set_tags(tests, entry->begins.tags);
    while (is_in_file_of(index, entry) && entries[index].test == NULL)
        index++;
    if (!is_in_file_of(index, entry))
        refuse(entry, "this case is empty; expected a test below it");
    while (is_in_file_of(index, entry) && entries[index].test != NULL)
        add_test(tests, &entries[index++]);
    return tests;
}

int main(void)
{
    if (entry_count == 0) {
        fputs("this program has no tests; expected a file with a TEST\n", stderr);
        return EXIT_FAILURE;
    }
    qsort(entries, entry_count, sizeof *entries, by_file_and_line);
    SRunner *runner = srunner_create(NULL);
    Suite *suite = NULL;
    const char *suite_name = NULL;
    for (size_t i = 0; i < entry_count; i++) {
        const struct test_entry *entry = &entries[i];
        if (entry->test != NULL) {
            if (i == 0 || !is_in_file_of(i - 1, entry))
                refuse(entry, "this test is in no case; expected a TEST_CASE above it");
            continue;
        }
        if (suite == NULL || strcmp(entry->begins.suite, suite_name) != 0) {
            suite_name = entry->begins.suite;
            suite = suite_create(suite_name);
            srunner_add_suite(runner, suite);
        }
        suite_add_tcase(suite, make_case(i));
    }
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
