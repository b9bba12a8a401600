#include "tools/admin/follow/when.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "client/net/clock.h"

enum {
    MINUTE_S = 60,
    HOUR_S = 3600,
    DAY_S = 86400,
    MONTH_S = 31 * DAY_S,
    NUMBER_DIGITS_MAX = 10, /* as the seconds since 1970 have */
    MS_DIGITS = 13,         /* of the milliseconds since 1970 */
};

#define SPAN_MS_MAX (UINT64_C(1000) * DAY_S * 365 * 100)

static const char DIGITS[] = "0123456789";
static const char BLANKS[] = " \t\r\n";
static const char *const WEEKDAYS[] = {"sunday",   "monday", "tuesday",  "wednesday",
                                       "thursday", "friday", "saturday", NULL};
static const char *const MONTHS[] = {"january",  "february", "march",  "april",     "may",
                                     "june",     "july",     "august", "september", "october",
                                     "november", "december", NULL};
static const char ANY[] = "a time such as '2027-01-04 14:04', '14:04:30 UTC', 'yesterday 23:00' or "
                          "'10m ago'";

/* --- words and numbers: each function passes what it has read ---------------------------------- */

static void skip_blanks(const char **at)
{
    *at += strspn(*at, BLANKS);
}

static bool take_char(const char **at, char wanted)
{
    const bool is_there = tolower((unsigned char)**at) == wanted;
    *at += is_there;
    return is_there;
}

/* Takes a whole word in any letter case, and the blanks around it. */
static bool take_word(const char **at, const char *word)
{
    const char *begin = *at + strspn(*at, BLANKS);
    const size_t size = strlen(word);
    if (strncasecmp(begin, word, size) != 0 || isalpha((unsigned char)begin[size]))
        return false;
    *at = begin + size;
    skip_blanks(at);
    return true;
}

/* Returns how many digits it has read. */
static int take_digits(const char **at, int most, uint64_t *number)
{
    int count = 0;
    for (*number = 0; count < most && isdigit((unsigned char)**at); count++)
        *number = *number * 10 + (uint64_t)(*(*at)++ - '0');
    return count;
}

static bool take_field(const char **at, int digits, int most, int *field)
{
    uint64_t number;
    const bool fits = take_digits(at, digits, &number) == digits && number <= (uint64_t)most;
    *field = (int)number;
    return fits;
}

/* Returns the milliseconds of a fraction such as ".25" or ",25", or 0. It drops finer digits. */
static uint64_t take_fraction(const char **at, bool allows_comma)
{
    uint64_t ms = 0;
    if (!(**at == '.' || (**at == ',' && allows_comma)) || !isdigit((unsigned char)(*at)[1]))
        return 0;
    ++*at;
    for (int count = take_digits(at, 3, &ms); count < 3; count++)
        ms *= 10;
    *at += strspn(*at, DIGITS);
    return ms;
}

/* --- lengths of time -------------------------------------------------------------------------- */

static bool is_capital_m(const char *at)
{
    return at[0] == 'M' && !isalpha((unsigned char)at[1]);
}

bool when_has_capital_m(const char *text)
{
    for (const char *at = text; *at != '\0'; at++) {
        if (at > text && !isalpha((unsigned char)at[-1]) && is_capital_m(at))
            return true;
    }
    return false;
}

/* Returns its milliseconds, or 0. */
static uint64_t take_unit(const char **at, bool has_months)
{
    static const struct {
        const char *words[5];
        uint64_t seconds;
    } units[] = {
        {{"s", "sec", "secs", "second", "seconds"}, 1},
        {{"m", "min", "mins", "minute", "minutes"}, MINUTE_S},
        {{"h", "hr", "hrs", "hour", "hours"}, HOUR_S},
        {{"d", "day", "days"}, DAY_S},
        {{"w", "week", "weeks"}, (uint64_t)7 * DAY_S},
    };
    if (has_months && (take_word(at, "month") || take_word(at, "months") ||
                       (is_capital_m(*at + strspn(*at, BLANKS)) && take_word(at, "m"))))
        return (uint64_t)MONTH_S * 1000;
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        for (size_t k = 0; k < 5 && units[i].words[k] != NULL; k++) {
            if (take_word(at, units[i].words[k]))
                return units[i].seconds * 1000;
        }
    }
    return take_word(at, "ms") ? 1 : 0;
}

static bool take_span(const char **at, bool has_months, uint64_t *span_ms)
{
    uint64_t number;
    *span_ms = 0;
    while (take_digits(at, NUMBER_DIGITS_MAX - 1, &number) > 0) {
        const uint64_t thousandths = take_fraction(at, false), unit_ms = take_unit(at, has_months);
        *span_ms += number * unit_ms + thousandths * unit_ms / 1000;
        if (unit_ms == 0 || *span_ms > SPAN_MS_MAX)
            return false;
    }
    return *span_ms > 0;
}

bool when_parse_span(const char *text, uint64_t *span_ms)
{
    return take_span(&text, false, span_ms) && *text == '\0';
}

bool when_parse_period(const char *text, uint64_t *span_ms)
{
    return take_span(&text, true, span_ms) && *text == '\0';
}

char *when_span_text(uint64_t span_ms, char text[WHEN_SPAN_BYTES])
{
    static const struct {
        const char *word;
        uint32_t ms;
    } units[] = {{"day", DAY_S * 1000},
                 {"hour", HOUR_S * 1000},
                 {"minute", MINUTE_S * 1000},
                 {"second", 1000},
                 {"ms", 1}};
    int size = 0;
    text[0] = '\0';
    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        const uint64_t count = span_ms / units[i].ms;
        span_ms %= units[i].ms;
        if (count > 0)
            size += snprintf(text + size, (size_t)(WHEN_SPAN_BYTES - size), "%s%" PRIu64 " %s%s",
                             size > 0 ? " " : "", count, units[i].word,
                             count > 1 && units[i].ms > 1 ? "s" : "");
    }
    return text;
}

/* --- dates ------------------------------------------------------------------------------------ */

struct date {
    struct tm fields;
    uint64_t ms;
    int days_back; /* from today; below 0: the fields have the day */
    bool lacks_year;
    int weekday; /* from Sunday on; below 0: not given */
    bool has_zone;
    int offset_s;       /* of that zone, east of UTC */
    char local_zone[8]; /* a name such as CET, which must be this host's; or empty */
};

/* Takes one of the names, or its first three letters. Returns its index, or -1. */
static int take_name(const char **at, const char *const names[])
{
    for (int i = 0; names[i] != NULL; i++) {
        const char brief[] = {names[i][0], names[i][1], names[i][2], '\0'};
        if (take_word(at, names[i]) || take_word(at, brief))
            return i;
    }
    return -1;
}

/* Takes the year, if four digits come next. */
static bool take_year(const char **at, struct date *date)
{
    const char *begin = *at + strspn(*at, BLANKS);
    if (strspn(begin, DIGITS) != 4 || !take_field(&begin, 4, 9999, &date->fields.tm_year))
        return false;
    *at = begin;
    date->fields.tm_year -= 1900;
    date->lacks_year = false;
    return true;
}

/* Takes "Jan 4", "January 4, 2027", "04 Jan 2027" or "04/Jan/2027:". */
static bool take_named_day(const char **at, struct date *date)
{
    const char *rest = *at;
    uint64_t day;
    const bool is_day_first = take_digits(&rest, 2, &day) > 0;
    rest += strspn(rest, "/-");
    const int month = take_name(&rest, MONTHS);
    if (month < 0 || (!is_day_first && take_digits(&rest, 2, &day) == 0))
        return false;
    date->fields.tm_mon = month;
    date->fields.tm_mday = (int)day;
    date->days_back = -1;
    date->lacks_year = true;
    rest += strspn(rest, "/-, ");
    take_year(&rest, date);
    *at = rest + strspn(rest, ":, ");
    return true;
}

/* Takes "2027-01-04", "2027/01/04" or "20270104". */
static bool take_numbered_day(const char **at, struct date *date)
{
    struct tm *fields = &date->fields;
    if (!take_field(at, 4, 9999, &fields->tm_year))
        return false;
    const bool is_compact = isdigit((unsigned char)**at);
    const char separator = **at == '/' ? '/' : '-';
    const bool fits =
        (is_compact || take_char(at, separator)) && take_field(at, 2, 12, &fields->tm_mon) &&
        (is_compact || take_char(at, separator)) && take_field(at, 2, 31, &fields->tm_mday);
    fields->tm_year -= 1900;
    fields->tm_mon -= 1;
    date->days_back = -1;
    /* In "2027-01-04-05:00" the dash may begin a zone's offset. */
    if (!take_char(at, 't') && !take_char(at, '_') && !(is_compact && take_char(at, '-')))
        skip_blanks(at);
    return fits;
}

static bool take_day(const char **at, struct date *date)
{
    date->weekday = take_name(at, WEEKDAYS);
    if (date->weekday >= 0)
        *at += strspn(*at, ", ");
    if (take_named_day(at, date))
        return true;
    if (strspn(*at, DIGITS) >= 4)
        return take_numbered_day(at, date);
    date->days_back = take_word(at, "yesterday");
    if (date->days_back == 0)
        take_word(at, "today");
    return date->weekday < 0;
}

/* Takes "14:04" or "2:04:30.25 pm"; behind a whole date also "1404" or "140430.25". */
static const char *take_time_of_day(const char **at, struct date *date)
{
    struct tm *fields = &date->fields;
    uint64_t hour;
    const size_t run = strspn(*at, DIGITS);
    const bool is_compact = (run == 4 || run == 6) && date->days_back < 0 && !date->lacks_year;
    const int digits = take_digits(at, 2, &hour);
    if (digits == 0 || hour > 23 || !(is_compact || take_char(at, ':')) ||
        !take_field(at, 2, 59, &fields->tm_min))
        return ANY;
    if (is_compact ? run == 6 : take_char(at, ':')) {
        if (!take_field(at, 2, 59, &fields->tm_sec))
            return ANY;
        date->ms = take_fraction(at, true);
    }
    const bool is_pm = take_word(at, "pm"), is_of_twelve = is_pm || take_word(at, "am");
    if (is_of_twelve && (hour == 0 || hour > 12))
        return "an hour from 1 to 12 before am or pm";
    if (!is_of_twelve && digits == 1 && hour != 0)
        return "an hour of two digits, or am or pm";
    fields->tm_hour = (int)(is_of_twelve ? hour % 12 + (is_pm ? 12 : 0) : hour);
    return NULL;
}

/* Takes a name of this host's zone, such as CET or CEST. */
static bool take_local_zone(const char **at, struct date *date)
{
    for (size_t i = 0; i < 2; i++) {
        if (isalpha((unsigned char)tzname[i][0]) && take_word(at, tzname[i])) {
            (void)snprintf(date->local_zone, sizeof date->local_zone, "%s", tzname[i]);
            return true;
        }
    }
    return false;
}

static bool take_zone(const char **at, struct date *date)
{
    int hours = 0, minutes = 0;
    skip_blanks(at);
    if (**at == '\0' || **at == ']' || isdigit((unsigned char)**at))
        return true;
    if (take_word(at, "z") || take_word(at, "utc") || take_word(at, "gmt"))
        return date->has_zone = true;
    if (take_local_zone(at, date))
        return true;
    date->has_zone = true;
    const int sign = take_char(at, '-') ? -1 : take_char(at, '+');
    if (sign == 0 || !take_field(at, 2, 14, &hours))
        return false;
    if ((take_char(at, ':') || isdigit((unsigned char)**at)) && !take_field(at, 2, 59, &minutes))
        return false;
    date->offset_s = sign * (hours * HOUR_S + minutes * MINUTE_S);
    skip_blanks(at);
    while (isupper((unsigned char)**at)) /* Go prints the zone's name behind its offset */
        ++*at;
    return true;
}

/* Returns the date's fields at that time. */
static struct tm fields_at(const struct date *date, time_t time_s)
{
    struct tm fields = {0};
    const time_t shifted_s = time_s + date->offset_s;
    if (date->has_zone)
        gmtime_r(&shifted_s, &fields);
    else
        localtime_r(&time_s, &fields);
    return fields;
}

static void fill_in_day(struct date *date, time_t now_s)
{
    struct tm day = fields_at(date, now_s);
    day.tm_mday -= date->days_back;
    (void)timegm(&day); /* it carries into the month and the year */
    date->fields.tm_year = day.tm_year;
    date->fields.tm_mon = day.tm_mon;
    date->fields.tm_mday = day.tm_mday;
}

/* A day without a year is one of the last twelve months. */
static void fill_in_year(struct date *date, time_t now_s)
{
    const struct tm today = fields_at(date, now_s);
    date->fields.tm_year = today.tm_year - (date->fields.tm_mon > today.tm_mon);
}

static bool shows(const struct date *date, time_t time_s)
{
    const struct tm found = fields_at(date, time_s), *wanted = &date->fields;
    return found.tm_year == wanted->tm_year && found.tm_mon == wanted->tm_mon &&
           found.tm_mday == wanted->tm_mday && found.tm_hour == wanted->tm_hour &&
           found.tm_min == wanted->tm_min &&
           (date->local_zone[0] == '\0' || strcmp(found.tm_zone, date->local_zone) == 0);
}

/* Where the zone's offset changes, its clocks skip some times, or show them twice. */
static const char *resolve(const struct date *date, uint64_t *time_ms)
{
    struct tm copy = date->fields;
    const time_t in_utc_s = timegm(&copy);
    const time_t one = in_utc_s - date->offset_s - fields_at(date, in_utc_s - DAY_S).tm_gmtoff;
    const time_t other = in_utc_s - date->offset_s - fields_at(date, in_utc_s + DAY_S).tm_gmtoff;
    if (one != other && shows(date, one) && shows(date, other))
        return "an offset such as +02:00 behind it, since the clocks showed that time twice";
    const time_t time_s = shows(date, one) ? one : other;
    if (!shows(date, time_s) || time_s <= 0)
        return "a time that the clocks have shown";
    if (date->weekday >= 0 && date->weekday != fields_at(date, time_s).tm_wday)
        return "a weekday that fits the date";
    *time_ms = (uint64_t)time_s * 1000 + date->ms;
    return NULL;
}

static const char *parse_date(const char *at, uint64_t now_ms, uint64_t *time_ms)
{
    struct date date = {0};
    const bool has_bracket = take_char(&at, '['); /* as web servers log a time */
    const size_t digits = strspn(at, DIGITS);
    tzset();
    if (digits <= 2 && at[digits] == '/' && isdigit((unsigned char)at[digits + 1]))
        return "the year first, as in '2027-01-04 14:04'";
    if (digits == NUMBER_DIGITS_MAX || digits == MS_DIGITS)
        return "an @ in front of the seconds or milliseconds since 1970";
    if (!take_day(&at, &date))
        return ANY;
    if (*at == '\0' && date.days_back != 0)
        return "a time of day behind it, such as 14:04";
    const char *problem = take_time_of_day(&at, &date);
    if (problem != NULL)
        return problem;
    if (date.lacks_year) /* git prints the year before the zone, and `date` behind it */
        take_year(&at, &date);
    const bool is_zone = take_zone(&at, &date);
    if (date.lacks_year)
        take_year(&at, &date);
    if (has_bracket)
        take_char(&at, ']');
    if (!is_zone || at[strspn(at, BLANKS)] != '\0')
        return "no zone behind the time, or UTC, this host's zone, or an offset such as +02:00";
    if (date.lacks_year)
        fill_in_year(&date, (time_t)(now_ms / 1000));
    if (date.days_back >= 0)
        fill_in_day(&date, (time_t)(now_ms / 1000));
    return resolve(&date, time_ms);
}

/* Takes seconds, or thousandths, millionths or billionths of one, which it tells by their digits. */
static const char *take_since_1970(const char **at, uint64_t *time_ms)
{
    const size_t digits = strspn(*at, DIGITS);
    if (digits == MS_DIGITS || digits == MS_DIGITS + 3 || digits == MS_DIGITS + 6) {
        take_digits(at, MS_DIGITS, time_ms);
        *at += digits - MS_DIGITS;
        return NULL;
    }
    if (digits == 0 || digits > NUMBER_DIGITS_MAX)
        return "the seconds or milliseconds since 1970 behind the @";
    take_digits(at, NUMBER_DIGITS_MAX, time_ms);
    *time_ms = *time_ms * 1000 + take_fraction(at, false);
    return NULL;
}

const char *when_parse(const char *text, uint64_t now_ms, uint64_t *time_ms)
{
    skip_blanks(&text);
    const char *at = text, *problem = NULL;
    uint64_t number;
    if (take_word(&at, "now")) {
        *time_ms = now_ms;
    } else if (take_char(&at, '@')) {
        problem = take_since_1970(&at, time_ms);
    } else if (take_span(&at, false, &number) && take_word(&at, "ago") && number < now_ms) {
        *time_ms = now_ms - number;
    } else {
        problem = parse_date(text, now_ms, time_ms);
        at = "";
    }
    skip_blanks(&at);
    if (problem == NULL && (*at != '\0' || *time_ms == 0))
        return ANY;
    if (problem == NULL && *time_ms > now_ms)
        return "a time that has passed by this host's clock; mind the day and the zone";
    return problem;
}

char *when_text(uint64_t time_ms, char text[WHEN_BYTES])
{
    const time_t time_s = (time_t)(time_ms / 1000);
    struct tm fields = {0};
    gmtime_r(&time_s, &fields);
    const size_t size = strftime(text, WHEN_BYTES, "%Y-%m-%d %H:%M:%S", &fields);
    if (time_ms % 1000 == 0)
        (void)snprintf(text + size, WHEN_BYTES - size, " UTC");
    else
        (void)snprintf(text + size, WHEN_BYTES - size, ".%03u UTC", (unsigned)(time_ms % 1000));
    return text;
}

uint64_t when_now_ms(void)
{
    return (uint64_t)(client_date() / WIRE_MS);
}

uint64_t when_age_ms(uint64_t time_ms)
{
    const uint64_t now_ms = when_now_ms();
    return now_ms > time_ms ? now_ms - time_ms : 0;
}
