/* Which flaws of a directory of moments an ordinary copy explains. */
#include "tests/unit/support/test.h"
#include "tools/admin/follow/listing.h"

TEST_CASE("listing", "listing");

static struct listed items[8];

/* Each word is a digit, and the states of the full backup, the log and the list: Whole, Open,
 * Partial, or a dash. */
static struct listing listing_of(const char *text)
{
    size_t count = 0;
    for (const char *word = text; word < text + strlen(text); word += 5) {
        items[count] = (struct listed){.number = (uint64_t)(word[0] - '0')};
        for (int kind = 0; kind < LISTING_KINDS; kind++)
            items[count].states[kind] = word[1 + kind] == 'W'   ? LISTING_WHOLE
                                        : word[1 + kind] == 'O' ? LISTING_OPEN
                                        : word[1 + kind] == 'P' ? LISTING_PARTIAL
                                                                : LISTING_ABSENT;
        count++;
    }
    listing_excuse(items, count);
    return (struct listing){items, count};
}

TEST(test_copy_may_lack_files_only_before_a_full_backup_that_it_has_whole)
{
    listing_of("1PW- 3--W 4WWW 5--W 7WWW");
    ck_assert(items[0].may_lack && items[1].may_lack && items[1].may_follow_gap);
    ck_assert(!items[2].may_lack && !items[3].may_lack && !items[4].may_follow_gap);
    listing_of("1W-W 2-WW");
    ck_assert(!items[0].may_lack);
}

TEST(test_copy_may_have_only_one_full_backup_without_its_log_or_list)
{
    listing_of("1W-W 2--W 3WWW");
    ck_assert(items[0].may_lack && items[1].may_lack);
    listing_of("1W-W 2--W 3WW- 4WWW");
    ck_assert(!items[0].may_lack && items[1].may_lack && !items[2].may_lack);
}

TEST(test_series_of_a_repeated_copy_may_end_with_open_files)
{
    listing_of("1WOO 2WOW 4-W- 5WOW 6WWW 8WOW");
    ck_assert(items[0].may_be_open && items[1].may_be_open && items[5].may_be_open);
    ck_assert(items[2].may_follow_gap && items[2].may_lack);
    ck_assert(!items[3].may_be_open && !items[5].may_follow_gap);
    listing_of("1WOO 2-WW");
    ck_assert(!items[0].may_be_open);
}

TEST(test_only_the_last_full_backup_of_an_open_series_may_lack_its_manifest)
{
    listing_of("1WWW 2OWW 3OWW 4-OO");
    ck_assert(!items[1].may_lack_manifest && items[2].may_lack_manifest);
    listing_of("1WWW 2OWW");
    ck_assert(!items[1].may_lack_manifest);
}

TEST(test_file_that_has_gone_or_shrunk_is_a_loss)
{
    struct listed later[] = {
        {2, {LISTING_ABSENT, LISTING_WHOLE, LISTING_WHOLE}, .bytes = {0, 8, 9}}};
    const struct listing before = listing_of("1W-- 2OWW"), now = {later, 1};
    items[1].bytes[LISTING_LOG] = items[1].bytes[LISTING_MOMENTS] = 9;
    ck_assert_uint_eq(listing_find_loss(&before, &now, LISTING_FULL), 1);
    ck_assert_uint_eq(listing_find_loss(&before, &now, LISTING_LOG), 2);
    ck_assert_uint_eq(listing_find_loss(&before, &now, LISTING_MOMENTS), 0);
}
