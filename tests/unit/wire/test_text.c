#include <string.h>

#include "tests/unit/support/test.h"
#include "wire/cli/text.h"

#define TEXT(literal) {literal, sizeof(literal) - 1}

static const struct {
    struct {
        const char *bytes;
        size_t size;
    } saved, means;
} cases[] = {
    {TEXT("PUT a \xc3\xa9\n"), TEXT("PUT a \xc3\xa9\n")},
    {TEXT("\xef\xbb\xbfGET a"), TEXT("GET a")},
    {TEXT("\xef\xbb"), TEXT("\xef\xbb")}, /* the beginning of a mark, or not */
    {TEXT("\xef\xbfx"), TEXT("\xef\xbfx")},
    {TEXT("a \xef\xbb\xbf"), TEXT("a \xef\xbb\xbf")}, /* later it is no mark */
    {TEXT("\xff\xfeG\0E\0\xe9\0\xac\x20\r\0\n\0"), TEXT("GE\xc3\xa9\xe2\x82\xac\r\n")},
    {TEXT("\xfe\xff\0G\0E\xd8\x3d\xde\x00"), TEXT("GE\xf0\x9f\x98\x80")},
    {TEXT("G\0E\0T\0"), TEXT("GET")},
    {TEXT("\0G\0E\0T"), TEXT("GET")},
    {TEXT("\xff\xfe\x3d\xd8G\0\0\xde"), TEXT("\xef\xbf\xbdG\xef\xbf\xbd")},
    {TEXT("\xff\xfe\x3d\xd8"), TEXT("\xef\xbf\xbd")},
    {TEXT("\xff\xfeG\0E"), TEXT("GE")},
    {TEXT("x"), TEXT("x")},
    {TEXT(""), TEXT("")},
    {TEXT("\xff\x01\x02"), TEXT("\xff\x01\x02")},
};

TEST_CASE("text", "text");

/* Whole, and in pieces of every size. */
TEST_EACH(test_text_means_the_same_however_it_was_saved, cases)
{
    struct wire_writer out = {0};
    size_t size = cases[_i].saved.size;
    for (size_t step = 1; step <= size + 1; step++) {
        struct wire_text text = {0};
        wire_writer_clear(&out);
        for (size_t at = 0; at < size; at += step)
            wire_text_take(&text,
                           span_of(cases[_i].saved.bytes + at, size - at < step ? size - at : step),
                           &out);
        wire_text_end(&text, &out);
        ck_assert_uint_eq(out.size, cases[_i].means.size);
        ck_assert(out.size == 0 || memcmp(out.data, cases[_i].means.bytes, out.size) == 0);
    }
    wire_writer_free(&out);
}

TEST(test_text_names_what_people_do_not_see)
{
    static const struct {
        const char *text, *name; /* NULL: nothing in it is strange */
    } texts[] = {
        {"", NULL},
        {"PUT a\tb\n", NULL},
        {"caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x98\x80", NULL},
        {"GET\xc2\xa0x", "U+00A0 (no-break space)"},
        {"\xc3\xa9\xe2\x80\x8bx", "U+200B (zero-width space)"},
        {"\xe2\x80\x93", "U+2013 (dash)"},
        {"a\xef\xbb\xbf", "U+FEFF (byte-order mark)"},
        {"a\r", "U+000D (control character)"},
        {"GET\xa0x", "byte 0xA0 (not UTF-8)"},
        {"\xe2\x80", "byte 0xE2 (not UTF-8)"},
    };
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        char name[WIRE_TEXT_NAME_BYTES] = "";
        bool found = wire_text_find_strange(span_text(texts[i].text), name);
        ck_assert_msg(found == (texts[i].name != NULL), "%zu: '%s'", i, name);
        ck_assert_str_eq(name, found ? texts[i].name : "");
    }
}
