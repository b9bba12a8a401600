/* Which commands of a connection have to wait for others. */
#include <stdlib.h>

#include "client/redis/kinds.h"
#include "client/redis/work.h"
#include "tests/unit/support/test.h"

enum { MANY = 1000 }; /* keys; few are looked through one by one */

static struct span key_of(uint16_t *number)
{
    return span_of(number, sizeof *number);
}

/* With `count` keys, numbered from `first`. */
static struct work *begin(const char *name, size_t first, size_t count)
{
    uint16_t numbers[MANY];
    struct span words[1 + MANY] = {span_text(name)};
    for (size_t i = 0; i < count; i++) {
        numbers[i] = (uint16_t)(first + i);
        words[1 + i] = key_of(&numbers[i]);
    }
    struct statement *said = statement_of(kind_find(words[0]), words, 1 + count);
    statement_enter(said, 0);
    return work_new(said, false, 0);
}

static void expect(bool collide, struct work *one, struct work *other)
{
    ck_assert(work_collides(one, other) == collide);
    ck_assert(work_collides(other, one) == collide);
    work_free(&one);
    work_free(&other);
}

TEST_CASE("redis", "collide");

TEST(test_commands_collide_when_one_changes_a_key_of_the_other)
{
    expect(true, begin("del", 0, 1), begin("get", 0, 1));
    expect(false, begin("del", 0, 1), begin("get", 1, 1));
    expect(false, begin("exists", 0, 1), begin("get", 0, 1));
}

TEST(test_commands_with_many_keys_collide_in_any_of_them)
{
    for (size_t i = 0; i < MANY; i++)
        expect(true, begin("del", 0, MANY), begin("get", i, 1));
    expect(false, begin("del", 0, MANY), begin("get", MANY, 1));
    expect(true, begin("del", 0, MANY), begin("exists", MANY - 1, MANY));
    expect(false, begin("del", 0, MANY), begin("exists", MANY, MANY));
    expect(false, begin("mget", 0, MANY), begin("exists", 0, MANY));
}
