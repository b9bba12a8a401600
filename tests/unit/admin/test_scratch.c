/* The temporary state of a replay, against an array. */
#include <stdio.h>

#include "tests/unit/support/test.h"
#include "tools/admin/replay/scratch.h"
#include "wire/base/random.h"

enum { KEYS = 3000, KEY_BYTES = 5, VALUE_BYTES_MAX = 6000 };

static uint8_t bytes[2 * VALUE_BYTES_MAX];
static struct span values[KEYS]; /* point into those; no bytes: the key is absent */
static struct wire_random chance;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)(wire_random_next(&chance) % bound);
}

static struct span key_of(uint32_t number)
{
    static char text[16];
    (void)snprintf(text, sizeof text, "%05u", number);
    return span_of(text, KEY_BYTES);
}

static void put(struct smr_base *base, uint32_t number, bool removes)
{
    const size_t size = removes ? 0 : 1 + below(VALUE_BYTES_MAX);
    values[number] = span_of(bytes + below(VALUE_BYTES_MAX), size);
    base->ops->put(base->self, key_of(number), values[number]);
}

static uint32_t next_present(uint32_t number)
{
    while (number < KEYS && values[number].size == 0)
        number++;
    return number;
}

static bool expect_next(void *context, struct span key, struct span value)
{
    uint32_t *next = context;
    ck_assert(*next < KEYS && span_equal(key, key_of(*next)) && span_equal(value, values[*next]));
    *next = next_present(*next + 1);
    return true;
}

static void expect_all(struct smr_base *base)
{
    uint32_t next = next_present(0);
    for (uint32_t i = 0; i < KEYS; i++) {
        struct buf *value = base->ops->get(base->self, key_of(i));
        ck_assert(span_equal(buf_span(value), values[i]) &&
                  base->ops->weigh(base->self, key_of(i)).bytes == values[i].size);
        buf_unref(&value);
    }
    base->ops->scan(base->self, span_of(NULL, 0), false, expect_next, &next);
    ck_assert_uint_eq(next, KEYS);
}

TEST_CASE("scratch", "scratch");

/* It makes more runs than a table can hold. The drain frees pages beside those that it still reads. */
TEST(test_scratch_keeps_the_last_put_of_each_key_through_merges_and_a_drain)
{
    struct smr_base *base = scratch_new(scratch_directory());
    chance.state = 1;
    for (size_t i = 0; i < sizeof bytes; i++)
        bytes[i] = (uint8_t)below(256);
    for (uint32_t i = 0; i < KEYS; i++)
        put(base, i, false);
    for (uint32_t i = 0; i < 400; i++)
        put(base, below(KEYS), below(4) == 0);
    base->ops->commit(base->self, span_of(NULL, 0));
    expect_all(base);
    for (uint32_t round = 0; round < 7; round++) {
        const uint32_t gap = below(KEYS);
        for (uint32_t i = 0; i < KEYS; i++) {
            if (i - gap < 400 || below(5) == 0)
                put(base, i, i - gap < 400);
        }
        base->ops->commit(base->self, span_of(NULL, 0));
    }
    expect_all(base);
    uint32_t next = next_present(0);
    scratch_drain(base, expect_next, &next);
    ck_assert_uint_eq(next, KEYS);
    scratch_free(&base);
}
