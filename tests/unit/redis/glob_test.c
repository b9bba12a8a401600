#include "client/redis/base/glob.h"
#include "tests/unit/support/test.h"

static const struct {
    const char *pattern, *text;
    bool fits;
} CASES[] = {
    {"*", "", true},
    {"", "", true},
    {"", "a", false},
    {"a*c", "abc", true},
    {"a*c", "ac", true},
    {"a*c", "acb", false},
    {"a*b*c", "axbxbxc", true},
    {"*a*a*a*a*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", false},
    {"a?c", "abc", true},
    {"a?c", "ac", false},
    {"[a-c]x", "bx", true},
    {"[c-a]x", "bx", true},
    {"[^a-c]x", "bx", false},
    {"[^a-c]x", "dx", true},
    {"[]x", "x", false},
    {"[abc", "b", true},
    {"[a\\]]", "]", true},
    {"\\*", "*", true},
    {"\\*", "a", false},
    {"a\\", "a\\", true},
    {"user:[0-9]*", "user:1x", true},
};

TEST_CASE("redis", "glob");

TEST_EACH(test_glob_fits_as_in_redis, CASES)
{
    ck_assert_int_eq(glob_fits(span_text(CASES[_i].pattern), span_text(CASES[_i].text)),
                     CASES[_i].fits);
}

TEST(test_glob_says_what_all_that_fits_begins_with)
{
    ck_assert(span_equal(glob_prefix(span_text("user:*")), span_text("user:")));
    ck_assert(span_equal(glob_prefix(span_text("a\\*")), span_text("a")));
    ck_assert(span_equal(glob_prefix(span_text("[ab]")), span_text("")));
    ck_assert(span_equal(glob_prefix(span_text("whole")), span_text("whole")));
}
