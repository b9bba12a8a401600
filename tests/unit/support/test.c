/* main() of every program of unit tests: hands Check the cases and tests that test.h registered. */
#include "tests/unit/support/test.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

static struct test_entry *entries;
static size_t entry_count;
static int *skipped; /* how many tests were; their processes share it with main() */

void test_skip(const char *why)
{
    fprintf(stderr, "    %s was skipped: %s\n", tcase_name(), why);
    ++*skipped;
}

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

[[noreturn]] static void refuse(const struct test_entry *entry, const char *why)
{
    fprintf(stderr, "%s:%d: %s\n", entry->file, entry->line, why);
    exit(EXIT_FAILURE);
}

static int folded(char letter)
{
    return letter == '-' ? '_' : tolower((unsigned char)letter);
}

/* Returns true if `text` holds `part`. Upper and lower case are the same, and so are - and _. */
static bool holds(const char *text, const char *part)
{
    for (;; text++) {
        size_t same = 0;
        while (part[same] != '\0' && folded(text[same]) == folded(part[same]))
            same++;
        if (part[same] == '\0' || *text == '\0')
            return part[same] == '\0';
    }
}

/* Returns true unless MADKV_TEST is set and is no part of the test's name, file, suite or case. */
static bool is_wanted(const struct test_entry *entry, const struct test_case *in)
{
    const char *wanted = getenv("MADKV_TEST");
    return wanted == NULL || holds(entry->test->name, wanted) || holds(entry->file, wanted) ||
           holds(in->suite, wanted) || holds(in->name, wanted);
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

static TCase *empty_case(const struct test_entry *entry)
{
    TCase *tests = tcase_create(entry->begins.name);
    tcase_add_checked_fixture(tests, entry->begins.setup, entry->begins.teardown);
    if (entry->begins.timeout_s != 0)
        tcase_set_timeout(tests, entry->begins.timeout_s);
    if (entry->begins.tags != NULL)
        tcase_set_tags(tests, entry->begins.tags);
    return tests;
}

/* Returns the case that entries[index] begins, with its wanted tests; NULL if it has none. */
static TCase *make_case(size_t index)
{
    const struct test_entry *entry = &entries[index];
    TCase *tests = NULL;
    while (is_in_file_of(index, entry) && entries[index].test == NULL)
        index++;
    if (!is_in_file_of(index, entry))
        refuse(entry, "this case is empty; expected a test below it");
    for (; is_in_file_of(index, entry) && entries[index].test != NULL; index++) {
        if (!is_wanted(&entries[index], &entry->begins))
            continue;
        if (tests == NULL)
            tests = empty_case(entry);
        add_test(tests, &entries[index]);
    }
    return tests;
}

int main(void)
{
    if (entry_count == 0) {
        fputs("this program has no tests; expected a file with a TEST\n", stderr);
        return EXIT_FAILURE;
    }
    skipped =
        mmap(NULL, sizeof *skipped, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (skipped == MAP_FAILED)
        abort();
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
        TCase *tests = make_case(i);
        if (tests == NULL)
            continue;
        if (suite == NULL || strcmp(entry->begins.suite, suite_name) != 0) {
            suite_name = entry->begins.suite;
            suite = suite_create(suite_name);
            srunner_add_suite(runner, suite);
        }
        suite_add_tcase(suite, tests);
    }
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    int run = srunner_ntests_run(runner);
    srunner_free(runner);
    if (run == 0) {
        fputs("no test ran: check CK_RUN_SUITE, CK_RUN_CASE, the tags and MADKV_TEST\n", stderr);
        return EXIT_FAILURE;
    }
    return failed > 0 ? EXIT_FAILURE : *skipped > 0 ? TEST_SKIPPED : EXIT_SUCCESS;
}
