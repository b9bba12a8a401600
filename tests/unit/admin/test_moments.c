/* Times as people type them, and which moment of a backup each one means. */
#include <stdlib.h>

#include "tests/unit/support/test.h"
#include "tools/admin/follow/moments.h"
#include "tools/admin/follow/when.h"
#include "wire/base/random.h"

#define NOW_MS UINT64_C(1799071500000) /* 2027-01-04 14:05:00 UTC */
#define MINUTES(count) ((uint64_t)(count) * 60000)

static void setup(void)
{
    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
}

TEST_CASE("moments", "moments", .setup = setup);

TEST(test_times_are_read_as_people_type_them)
{
    static const struct {
        const char *text;
        uint64_t ago_ms;
    } cases[] = {
        {"now", 0},
        {"10m ago", MINUTES(10)},
        {" 1h 30 Minutes ago ", MINUTES(90)},
        {"1.5d ago", MINUTES(36 * 60)},
        {"15:04", MINUTES(1)},
        {"3:04 PM", MINUTES(1)},
        {"today 12:05am", MINUTES(15 * 60)},
        {"yesterday 15:05", MINUTES(24 * 60)},
        {"14:04:59.25 utc", 750},
        {"2027-01-04T14:04:00.000999Z", MINUTES(1)},
        {"2027-01-04 08:34 -05:30", MINUTES(1)},
        {"2027-01-05 00:04+10", MINUTES(1)},
        {"00:04 +1000", MINUTES(1)},
        {"2026-10-25 03:05", MINUTES((71 * 24 + 12) * 60)},
        {"2026-10-25 01:05", MINUTES((71 * 24 + 15) * 60)},
        {"@1799071499.5", 500},
        {"@1799071499.5\r", 500},
        {"@1799071499250", 750},
        {"@1799071499250999", 750},
        {"@1799071499250999999", 750},
        {"20270104T140400Z", MINUTES(1)},
        {"20270104T1404Z", MINUTES(1)},
        {"20270104 15:04", MINUTES(1)},
        {"20270104-150400", MINUTES(1)},
        {"2027-01-04_1504", MINUTES(1)},
        {"20270104150400", MINUTES(1)},
        {"20270104T083459,25-0530", 750},
        {"2027-01-04T140459.250Z", 750},
        {"Mon Jan  4 15:04:00 CET 2027\r\n", MINUTES(1)},
        {"Mon Jan  4 15:04:00 CET 2027", MINUTES(1)},    /* date */
        {"Mon Jan  4 02:04:00 PM UTC 2027", MINUTES(1)}, /* date, in the USA */
        {"Mon 04 Jan 2027 03:04:00 PM CET", MINUTES(1)}, /* an older date */
        {"Mon  4 Jan 15:04:00 CET 2027", MINUTES(1)},    /* date, in Britain */
        {"Mon Jan  4 11:04:00 -03 2027", MINUTES(1)},    /* in a zone without a name */
        {"Mon, 04 Jan 2027 14:04:00 +0000", MINUTES(1)}, /* date -R */
        {"Mon Jan 4 09:04:00 2027 -0500", MINUTES(1)},   /* git */
        {"Mon 2027-01-04 15:04:00 CET", MINUTES(1)},     /* systemctl */
        {"Jan 04 15:04:00", MINUTES(1)},                 /* journalctl */
        {"Dec 31 15:05:00", MINUTES(4 * 24 * 60)},
        {"2027-01-04 15:04:59,250", 750},              /* Python */
        {"2027/01/04 15:04:00", MINUTES(1)},           /* nginx's errors */
        {"04/Jan/2027:14:04:00 +0000", MINUTES(1)},    /* its requests */
        {"04 Jan 2027 15:04:59.250", 750},             /* Redis */
        {"2027-01-04 09:04:00 -0500 EST", MINUTES(1)}, /* Go */
        {"January 4, 2027, 3:04 pm", MINUTES(1)},
        {"[04/Jan/2027:14:04:00 +0000]", MINUTES(1)},
        {"[Mon Jan 04 15:04:59.250123 2027]", 750},
        {"[2027-01-04 15:04:00]", MINUTES(1)},
        {"2026-10-25 02:05 CET", MINUTES((71 * 24 + 13) * 60)},
        {"2026-10-25 02:05 CEST", MINUTES((71 * 24 + 14) * 60)},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t time_ms = 0;
        const char *problem = when_parse(cases[i].text, NOW_MS, &time_ms);
        ck_assert_msg(problem == NULL && time_ms == NOW_MS - cases[i].ago_ms, "%s", cases[i].text);
    }
}

TEST(test_capital_m_is_a_month_only_in_the_period_that_is_kept)
{
    static const char *const cases[][2] = {
        {"1M", "31 days"},
        {"2 M 1m", "62 days 1 minute"},
        {"1 Month", "31 days"},
        {"1m", "1 minute"},
        {"90MIN", "1 hour 30 minutes"},
        {"36H", "1 day 12 hours"},
        {"2500MS", "2 seconds 500 ms"},
    };
    char text[WHEN_SPAN_BYTES];
    uint64_t ms = 0;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        ck_assert(when_parse_period(cases[i][0], &ms));
        ck_assert_str_eq(when_span_text(ms, text), cases[i][1]);
        ck_assert_int_eq(when_has_capital_m(cases[i][0]), i < 2);
    }
    ck_assert(when_parse("1M ago", NOW_MS, &ms) == NULL && ms == NOW_MS - MINUTES(1));
    ck_assert(!when_has_capital_m("3:04 PM"));
}

TEST(test_ambiguous_and_impossible_times_are_refused)
{
    static const char *const cases[][2] = {
        {"2026-10-25 02:30", "twice"},
        {"2026-03-29 02:30", "have shown"},
        {"2026-02-30 10:00", "have shown"},
        {"2026-00-10 10:00", "have shown"},
        {"01/02/2027 10:00", "year first"},
        {"2027-01-03", "time of day"},
        {"yesterday", "time of day"},
        {"2:04", "am or pm"},
        {"13:04 pm", "1 to 12"},
        {"14:04 CST", "offset"},
        {"14:04 CEST", "have shown"},
        {"14:04 2027", "offset"},
        {"14:04]", "offset"},
        {"[14:04] UTC", "offset"},
        {"Sun Jan  4 15:04:00 CET 2027", "weekday"},
        {"Mon 15:04", "such as"},
        {"Jan 04", "time of day"},
        {"Jan 05 10:00", "has passed"},
        {"Feb 30 10:00", "have shown"},
        {"15:06", "has passed"},
        {"@1799071500001", "has passed"},
        {"@179907149925", "behind the @"},
        {"@17990714992500", "behind the @"},
        {"@10m ago", "such as"},
        {"1799071499", "an @"},
        {"1799071499250", "an @"},
        {"20270103", "time of day"},
        {"20270103T14040", "such as"},
        {"Jan 3 2027", "time of day"},
        {"yesterday 1404", "such as"},
        {"2027-01-04-05:00", "such as"},
        {"20270103T146000Z", "such as"},
        {"2027-0103 14:04", "such as"},
        {"20260230T100000Z", "have shown"},
        {"140400", "such as"},
        {"10m", "such as"},
        {"10 ago", "such as"},
        {"1 month ago", "such as"},
        {"24:00", "such as"},
        {"999999999w ago", "such as"},
        {"", "such as"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint64_t time_ms = 0;
        const char *problem = when_parse(cases[i][0], NOW_MS, &time_ms);
        ck_assert_msg(problem != NULL && strstr(problem, cases[i][1]) != NULL, "%s", cases[i][0]);
    }
}

TEST(test_printed_times_are_read_back_and_no_garbled_one_lies_in_the_future)
{
    static const char signs[] = "0123456789 :-+.@TZamgod";
    struct wire_random random = {1};
    for (int i = 0; i < 20000; i++) {
        char text[WHEN_BYTES];
        uint64_t read_ms = 0;
        const uint64_t time_ms = 1000 + wire_random_below(&random, NOW_MS - 1000);
        ck_assert(when_parse(when_text(time_ms, text), NOW_MS, &read_ms) == NULL &&
                  read_ms == time_ms);
        for (int k = 0; k < 2; k++)
            text[wire_random_below(&random, 24)] = signs[wire_random_below(&random, sizeof signs)];
        ck_assert(when_parse(text, NOW_MS, &read_ms) != NULL || (read_ms > 0 && read_ms <= NOW_MS));
    }
}

/* --- the list --------------------------------------------------------------------------------- */

static struct moment list[8];
static struct moments_full fulls[] = {{1, .first_slot = 0}, {4, .first_slot = 25}};

/* The times are in seconds. Moment i is in file i + 1, and at slot 10 * i. */
static struct moments moments_at(const uint64_t *times_s, size_t count)
{
    for (size_t i = 0; i < count; i++)
        list[i] = (struct moment){.time_ms = times_s[i] * 1000,
                                  .until_ms = times_s[i] * 1000,
                                  .every_ms = 5000,
                                  .run = 1,
                                  .number = i + 1,
                                  .first_slot = 10 * i};
    return (struct moments){
        .list = list, .count = count, .fulls = fulls, .full_count = 2, .oldest = 1};
}

TEST(test_time_gets_the_last_moment_before_it_unless_moments_are_missing)
{
    const struct moments moments = moments_at((const uint64_t[]){100, 105, 200, 300}, 4);
    list[2].until_ms = 295000;
    ck_assert_ptr_eq(moments_choose(&moments, 104999).found, &list[0]);
    ck_assert_ptr_eq(moments_choose(&moments, 105000).found, &list[1]);
    ck_assert_ptr_eq(moments_choose(&moments, 115000).found, &list[1]);
    ck_assert_ptr_eq(moments_choose(&moments, 299000).found, &list[2]);
    struct moments_choice choice = moments_choose(&moments, 115001);
    ck_assert(choice.found == NULL && choice.one == &list[1] && choice.other == &list[2]);
    choice = moments_choose(&moments, 99999);
    ck_assert(choice.found == NULL && choice.one == NULL && choice.other == &list[0]);
    choice = moments_choose(&moments, 310001);
    ck_assert(choice.found == NULL && choice.one == &list[3] && choice.other == NULL);
}

TEST(test_time_that_the_clock_showed_twice_is_ambiguous_unless_it_names_a_moment)
{
    const struct moments moments =
        moments_at((const uint64_t[]){100, 105, 110, 101, 106, 111, 130}, 7);
    const struct moments_choice choice = moments_choose(&moments, 107000);
    ck_assert(choice.is_ambiguous && choice.one == &list[1] && choice.other == &list[4]);
    ck_assert_ptr_eq(moments_choose(&moments, 105000).found, &list[1]);
    ck_assert_ptr_eq(moments_choose(&moments, 106000).found, &list[4]);
    ck_assert_ptr_eq(moments_choose(&moments, 131000).found, &list[6]);
}

TEST(test_full_backup_leads_only_to_later_moments_of_its_run)
{
    struct moments moments = moments_at((const uint64_t[]){100, 105, 110, 115, 120}, 5);
    ck_assert_ptr_eq(moments_full_for(&moments, &list[3], UINT64_MAX), &fulls[1]);
    ck_assert_ptr_eq(moments_full_for(&moments, &list[3], 4), &fulls[0]);
    list[3].first_slot = 24;
    ck_assert_ptr_eq(moments_full_for(&moments, &list[3], UINT64_MAX), &fulls[0]);
    list[4].run = 5;
    moments_keep_restorable(&moments);
    ck_assert_uint_eq(moments.count, 4);
}

TEST(test_neither_an_outage_nor_a_leap_of_the_clock_ages_moments)
{
    struct moments moments =
        moments_at((const uint64_t[]){100, 105, 110, 115, 120, 900000000, 900000005}, 7);
    ck_assert_uint_eq(moments_oldest_needed(&moments, 10000), 4);
    ck_assert_uint_eq(moments_oldest_needed(&moments, 10001), 1);
    moments.oldest = 0; /* its list cannot be read */
    moments.has_damage = true;
    ck_assert_uint_eq(moments_oldest_needed(&moments, 10000), 4);
    ck_assert_uint_eq(moments_oldest_needed(&moments, 1000000), 0);
}

TEST(test_broken_log_costs_the_moments_up_to_the_next_full_backup_and_leaves_a_hole)
{
    struct moments moments = moments_at((const uint64_t[]){100, 101, 102, 103, 104}, 5);
    list[1].log_bytes = 50;
    moments_break_log(&moments, 2, 49);
    moments_keep_restorable(&moments);
    ck_assert(moments.count == 3 && list[1].time_ms == 103000);
    ck_assert_ptr_eq(moments_choose(&moments, 100999).found, &list[0]);
    ck_assert_ptr_null(moments_choose(&moments, 101000).found);
    ck_assert_ptr_null(moments_full_for(&moments, &list[1], 4));
    ck_assert_uint_eq(moments_oldest_needed(&moments, 3000), 0);
}

TEST(test_prune_counts_only_full_backups_that_lead_to_a_moment)
{
    struct moments moments = moments_at((const uint64_t[]){100, 105, 110, 115}, 4);
    ck_assert_uint_eq(moments_oldest_of_fulls(&moments, 1), 4);
    ck_assert_uint_eq(moments_oldest_of_fulls(&moments, 2), 1);
    moments.count = 3;
    ck_assert_uint_eq(moments_oldest_of_fulls(&moments, 1), 1);
}
