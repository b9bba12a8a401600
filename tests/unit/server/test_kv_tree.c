#include "server/store/kv_tree.h"
#include "tests/unit/support/test.h"
#include "wire/base/random.h"

static void set(struct kv_tree *tree, const char *key, const char *value)
{
    kv_tree_set(tree, span_text(key), span_text(value));
}

static bool holds(const struct kv_tree *tree, const char *key, const char *value)
{
    const struct kv_record *record = kv_tree_find(tree, span_text(key));
    if (value == NULL)
        return record == NULL;
    return record != NULL && span_equal(record->key, span_text(key)) &&
           span_equal(record->value, span_text(value));
}

TEST_CASE("kv_tree", "kv_tree");

TEST(test_kv_tree_sets_finds_and_removes)
{
    struct kv_tree tree = {0};
    ck_assert(holds(&tree, "a", NULL));
    set(&tree, "a", "1");
    set(&tree, "b", "22");
    set(&tree, "a", "3");
    ck_assert(holds(&tree, "a", "3") && holds(&tree, "b", "22"));
    set(&tree, "a", "longer");
    ck_assert(holds(&tree, "a", "longer"));
    ck_assert_uint_eq(tree.count, 2);
    ck_assert_uint_eq(tree.bytes, 7 + 3);
    ck_assert(kv_tree_remove(&tree, span_text("a")));
    ck_assert(!kv_tree_remove(&tree, span_text("a")));
    ck_assert(holds(&tree, "a", NULL));
    ck_assert_uint_eq(tree.count, 1);
    kv_tree_clear(&tree);
    ck_assert(tree.count == 0 && holds(&tree, "b", NULL));
}

static void assert_seek(const struct kv_tree *tree, const char *key, bool after,
                        const char *expected)
{
    const struct kv_record *record = kv_tree_seek(tree, span_text(key), after);
    if (expected == NULL)
        ck_assert_ptr_null(record);
    else
        ck_assert(record != NULL && span_equal(record->key, span_text(expected)));
}

TEST(test_kv_tree_seeks_in_byte_order)
{
    struct kv_tree tree = {0};
    set(&tree, "b", "1");
    set(&tree, "\xff", "2");
    set(&tree, "ba", "3");
    set(&tree, "Z", "4");
    assert_seek(&tree, "A", false, "Z");
    assert_seek(&tree, "Z", false, "Z");
    assert_seek(&tree, "Z", true, "b");
    assert_seek(&tree, "a", true, "b");
    assert_seek(&tree, "b", true, "ba");
    assert_seek(&tree, "bb", false, "\xff");
    assert_seek(&tree, "\xff", true, NULL);
    assert_seek(&tree, "\xff\xff", false, NULL);
    kv_tree_clear(&tree);
}

TEST(test_kv_tree_digest_depends_on_content_alone)
{
    struct kv_tree tree = {0};
    struct kv_tree other = {0};
    uint64_t empty = kv_tree_digest(&tree);
    set(&tree, "a", "1");
    set(&tree, "b", "2");
    set(&other, "b", "1");
    set(&other, "c", "1");
    set(&other, "a", "1");
    ck_assert_uint_ne(kv_tree_digest(&tree), kv_tree_digest(&other));
    kv_tree_remove(&other, span_text("c"));
    set(&other, "b", "2");
    ck_assert_uint_eq(kv_tree_digest(&tree), kv_tree_digest(&other));
    set(&other, "a", "2");
    set(&other, "b", "1");
    ck_assert_uint_ne(kv_tree_digest(&tree), kv_tree_digest(&other));
    kv_tree_remove(&tree, span_text("a"));
    kv_tree_remove(&tree, span_text("b"));
    ck_assert_uint_eq(kv_tree_digest(&tree), empty);
    kv_tree_clear(&tree);
    kv_tree_clear(&other);
}

/* Where the key ends and the value begins is part of the content. */
TEST(test_kv_tree_digest_tells_key_from_value)
{
    struct kv_tree tree = {0};
    struct kv_tree other = {0};
    set(&tree, "ab", "c");
    set(&other, "a", "bc");
    ck_assert_uint_ne(kv_tree_digest(&tree), kv_tree_digest(&other));
    kv_tree_clear(&tree);
    kv_tree_clear(&other);
}

TEST(test_kv_tree_that_is_brief_has_what_a_lasting_one_has)
{
    struct kv_tree brief = {.is_brief = true}, plain = {0};
    struct wire_random random = {1};
    for (int i = 0; i < 40000; i++) {
        const uint64_t number = wire_random_below(&random, 8000), size = wire_random_below(&random, 4);
        const struct span key = span_of(&number, sizeof number);
        kv_tree_set(&brief, key, span_of(&i, size));
        kv_tree_set(&plain, key, span_of(&i, size));
    }
    ck_assert_uint_eq(kv_tree_digest(&brief), kv_tree_digest(&plain));
    kv_tree_clear(&brief);
    kv_tree_clear(&plain);
}

/* Keys of 2 to 20 bytes that ascend with their number. Many differ only in trailing zeros. */
static struct span numbered_key(int number, uint8_t bytes[20])
{
    memset(bytes, 0, 20);
    bytes[0] = (uint8_t)(number / 19 / 256);
    bytes[1] = (uint8_t)(number / 19);
    return span_of(bytes, 2 + (size_t)(number % 19));
}

/* The tree grows to three levels, and then loses nearly all of its keys, twice. */
TEST(test_kv_tree_keeps_its_order_while_it_grows_and_shrinks)
{
    enum { KEYS = 3000, ROUND = 20000 };
    bool has[KEYS] = {0};
    uint8_t key[20];
    struct kv_tree tree = {0};
    struct wire_random random = {1};
    for (int i = 0; i < 4 * ROUND; i++) {
        const int number = (int)wire_random_below(&random, KEYS);
        has[number] = wire_random_below(&random, 100) < (i / ROUND % 2 == 0 ? 90u : 1u);
        if (has[number])
            kv_tree_set(&tree, numbered_key(number, key), span_of(&i, (size_t)i % 3));
        else
            kv_tree_remove(&tree, numbered_key(number, key));
        const int from = (int)wire_random_below(&random, KEYS), step = i % 2 == 0 ? 1 : -1;
        int at = i % 4 < 2 ? from : from + step;
        const struct kv_record *found =
            (step > 0 ? kv_tree_seek : kv_tree_seek_back)(&tree, numbered_key(from, key), at != from);
        for (int passed = 0; passed < 2; passed++, at += step) {
            while (at >= 0 && at < KEYS && !has[at])
                at += step;
            if (at >= 0 && at < KEYS ? found == NULL || !span_equal(found->key, numbered_key(at, key)) : found != NULL)
                ck_abort_msg("step %d: expected key %d", i, at);
            found = found == NULL ? NULL : (step > 0 ? kv_tree_next : kv_tree_previous)(found);
        }
    }
    kv_tree_clear(&tree);
}
