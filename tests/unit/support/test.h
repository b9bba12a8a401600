/* Tests for Check that register themselves:
 *
 *     TEST_CASE("store", "directory", .setup = setup, .teardown = teardown, .timeout_s = 60);
 *
 *     TEST(test_store_keeps_its_promise)
 *     {
 *         ck_assert(...);
 *     }
 *
 * test.c has main(), which runs the tests of all files of the program, by file name and line.
 * Give those files to the program itself: the linker would leave them out of a static library. */
#ifndef MADKV_TESTS_SUPPORT_TEST_H
#define MADKV_TESTS_SUPPORT_TEST_H

#include <check.h>

/* Begins a case: TEST_CASE(suite, name, further fields of struct test_case). The case has the tests
 * below it, up to the next TEST_CASE. Cases with no test between them share the tests below. */
#define TEST_CASE(...) TEST_CASE_AT(__LINE__, __VA_ARGS__)

/* Each of these stands before the body of a test. In a loop the body runs once for each `_i`:
 * from `first` to `end` - 1, or for each index of an array. */
#define TEST(name) TEST_WITH(name, .loop_end = 1)
#define TEST_LOOP(name, first, end) TEST_WITH(name, .loop_first = (first), .loop_end = (end))
#define TEST_EACH(name, array) TEST_LOOP(name, 0, (int)(sizeof(array) / sizeof(array)[0]))

/* The test must end its process in that way, so it cannot run under CK_FORK=no. */
#define TEST_SIGNAL(name, number) TEST_WITH(name, .signal = (number))
#define TEST_EXIT(name, status) TEST_WITH(name, .exit_status = (status))

/* Reports that the running test cannot run here; the test then returns. If no test fails, the
 * program ends with TEST_SKIPPED, which meson takes for a skip. */
void test_skip(const char *why);
enum { TEST_SKIPPED = 77 };

struct test_case {
    const char *suite;      /* for CK_RUN_SUITE; several files may name one suite */
    const char *name;       /* for CK_RUN_CASE */
    void (*setup)(void);    /* runs before each test, in the test's process; may be NULL */
    void (*teardown)(void); /* likewise, after it */
    int timeout_s;          /* of each test; 0: Check's default */
    const char *tags;       /* for CK_INCLUDE_TAGS and CK_EXCLUDE_TAGS; may be NULL */
};

/* Only the macros above use the rest. */

struct test_entry {
    const char *file;         /* where the macro stands */
    int line;                 /* likewise */
    const TTest *test;        /* NULL: the entry begins a case */
    struct test_case begins;  /* that case */
    int loop_first, loop_end; /* of a test that returns */
    int signal, exit_status;  /* of a test that ends its process; otherwise 0 */
};

void test_register(struct test_entry entry);

#define TEST_REGISTER(function, ...)                                                               \
    __attribute__((constructor)) static void function(void)                                        \
    {                                                                                              \
        test_register((struct test_entry){.file = __FILE__, .line = __LINE__, __VA_ARGS__});       \
    }

/* The first step turns __LINE__ into a number. The last declaration takes the semicolon. */
#define TEST_CASE_AT(line, ...) TEST_CASE_NUMBER(line, __VA_ARGS__)
#define TEST_CASE_NUMBER(number, suite_name, ...)                                                  \
    TEST_REGISTER(register_case_##number, .begins = {.suite = (suite_name), .name = __VA_ARGS__})  \
    struct test_case

#define TEST_WITH(name, ...)                                                                       \
    static void name##_body(int _i);                                                               \
    START_TEST(name)                                                                               \
    {                                                                                              \
        name##_body(_i);                                                                           \
    }                                                                                              \
    END_TEST                                                                                       \
    TEST_REGISTER(register_##name, .test = (name), __VA_ARGS__)                                    \
    static void name##_body([[maybe_unused]] int _i)

#endif
