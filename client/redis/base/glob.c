#include "client/redis/base/glob.h"

static uint8_t next(struct span pattern, size_t *at)
{
    if (pattern.data[*at] == '\\' && *at + 1 < pattern.size)
        ++*at;
    return pattern.data[(*at)++];
}

/* `at` is behind the bracket that opens the set, and afterwards behind the one that closes it. */
static bool is_in_set(struct span pattern, size_t *at, uint8_t byte)
{
    bool negated = *at < pattern.size && pattern.data[*at] == '^';
    bool found = false;
    *at += negated;
    while (*at < pattern.size && pattern.data[*at] != ']') {
        uint8_t low = next(pattern, at), high = low;
        if (*at + 1 < pattern.size && pattern.data[*at] == '-') {
            ++*at;
            high = next(pattern, at);
        }
        found |= low <= high ? byte >= low && byte <= high : byte >= high && byte <= low;
    }
    *at += *at < pattern.size;
    return found != negated;
}

/* One byte against what stands at `at`, which is no star. */
static bool fits_one(struct span pattern, size_t *at, uint8_t byte)
{
    if (pattern.data[*at] == '?')
        return ++*at > 0;
    if (pattern.data[*at] == '[') {
        ++*at;
        return is_in_set(pattern, at, byte);
    }
    return next(pattern, at) == byte;
}

/* After a mismatch only the last star can take one byte more: what comes before it fits already. So
 * the time is the product of the sizes at most. */
bool glob_fits(struct span pattern, struct span bytes)
{
    size_t at = 0, i = 0, behind_star = SIZE_MAX, star_ends = 0;
    while (i < bytes.size) {
        if (at < pattern.size && pattern.data[at] == '*') {
            behind_star = ++at;
            star_ends = i;
        } else if (at < pattern.size && fits_one(pattern, &at, bytes.data[i])) {
            i++;
        } else if (behind_star != SIZE_MAX) {
            at = behind_star;
            i = ++star_ends;
        } else {
            return false;
        }
    }
    while (at < pattern.size && pattern.data[at] == '*')
        at++;
    return at == pattern.size;
}

bool glob_fits_longer(struct span pattern, struct span begin)
{
    size_t at = 0;
    for (size_t i = 0; i < begin.size && at < pattern.size && pattern.data[at] != '*'; i++)
        if (!fits_one(pattern, &at, begin.data[i]))
            return false;
    return at < pattern.size;
}

struct span glob_prefix(struct span pattern)
{
    size_t size = 0;
    while (size < pattern.size && strchr("*?[\\", pattern.data[size]) == NULL)
        size++;
    return span_of(pattern.data, size);
}
