#include "tests/unit/support/test.h"
#include "wire/base/hash.h"
#include "wire/cluster/map.h"
#include "wire/base/slots.h"

enum { SLOTS = WIRE_HASH_SLOT_COUNT };

static uint32_t share(const struct wire_table *table, uint32_t partition)
{
    struct wire_slots slots;
    wire_table_slots(table, partition, &slots);
    return wire_slots_count(&slots);
}

static uint32_t moved(const struct wire_table *from, const struct wire_table *to)
{
    uint32_t count = 0;
    for (uint32_t slot = 0; slot < SLOTS; slot++)
        count += from->partitions[slot] != to->partitions[slot];
    return count;
}

TEST_CASE("slots", "slots", .timeout_s = 60);

TEST(test_tag_is_what_stands_between_the_first_braces)
{
    static const char *const cases[][2] = {
        {"plain", "plain"}, {"{a}b", "a"},        {"x{user:1}y{z}", "user:1"},
        {"a{}b", "a{}b"},   {"a{}{b}", "a{}{b}"}, {"a{{b}}", "{b"},
        {"a{b", "a{b"},     {"a}b{", "a}b{"},     {"}{b}", "b"},
        {"", ""},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct span key = span_text(cases[i][0]);
        ck_assert_msg(span_equal(wire_key_tag(key), span_text(cases[i][1])), "%s", cases[i][0]);
        ck_assert_uint_eq(wire_key_slot(key, true), wire_hash_slot(span_text(cases[i][1])));
        ck_assert_uint_eq(wire_key_slot(key, false), wire_hash_slot(key));
    }
}

TEST(test_sets_join_part_and_meet)
{
    struct wire_slots a = {0};
    struct wire_slots b = {0};
    wire_slots_add(&a, 0);
    wire_slots_add(&a, 9);
    wire_slots_add(&b, 9);
    wire_slots_add(&b, SLOTS - 1);
    struct wire_slots both = a;
    wire_slots_join(&both, &b);
    ck_assert(wire_slots_count(&both) == 3 && wire_slots_cover(&both, &b));
    ck_assert(!wire_slots_cover(&a, &b));
    wire_slots_remove(&both, &b);
    ck_assert(wire_slots_count(&both) == 1 && wire_slots_has(&both, 0));
    wire_slots_keep(&a, &b);
    ck_assert(wire_slots_count(&a) == 1 && wire_slots_has(&a, 9));
}

TEST(test_hash_of_a_set_names_its_keys)
{
    struct wire_slots all;
    struct wire_slots none = {0};
    wire_table_slots(&(struct wire_table){0}, 0, &all);
    ck_assert_uint_eq(wire_slots_hash(&all, true), wire_slots_hash(&all, false));
    ck_assert_uint_ne(wire_slots_hash(&all, false), wire_slots_hash(&none, false));
    wire_slots_add(&none, 1);
    ck_assert_uint_ne(wire_slots_hash(&none, true), wire_slots_hash(&none, false));
}

TEST(test_founded_table_is_the_formula_and_stays)
{
    struct wire_table table;
    struct wire_table fair;
    for (uint32_t count = 1; count <= WIRE_PARTITION_COUNT_MAX; count++) {
        uint32_t wrong = 0;
        wire_table_found(&table, count);
        for (uint32_t slot = 0; slot < SLOTS; slot++)
            wrong += table.partitions[slot] != wire_map_partition(slot, count);
        wire_table_fair(&fair, &table, count);
        ck_assert(wrong == 0 && wire_table_equal(&fair, &table));
        ck_assert_uint_eq(wire_table_reach(&table), count);
    }
}

TEST(test_going_back_restores_a_founded_table)
{
    struct wire_table founded;
    struct wire_table grown;
    struct wire_table back;
    for (uint32_t from = 1; from <= 12; from++) {
        for (uint32_t to = from + 1; to <= 24; to++) {
            wire_table_found(&founded, from);
            wire_table_fair(&grown, &founded, to);
            wire_table_fair(&back, &grown, from);
            ck_assert_msg(wire_table_equal(&back, &founded), "%u to %u and back", from, to);
        }
    }
}

/* No fair table keeps more of a partition's slots than the even share, and one more for as many
 * partitions as there are spare slots. */
static uint32_t fewest_moves(const struct wire_table *now, uint32_t count)
{
    uint32_t kept = 0;
    uint32_t spare = SLOTS % count;
    for (uint32_t partition = 0; partition < count; partition++) {
        uint32_t has = share(now, partition);
        bool keeps_spare = has > SLOTS / count && spare > 0;
        kept += (has < SLOTS / count ? has : SLOTS / count) + keeps_spare;
        spare -= keeps_spare;
    }
    return SLOTS - kept;
}

TEST(test_fair_table_is_even_and_moves_the_fewest_slots)
{
    static const uint32_t counts[] = {2, 4, 3, 7, 256, 255, 5, 6, 1, 100, 9, 2};
    struct wire_table now = {0};
    struct wire_table fair;
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        wire_table_fair(&fair, &now, counts[i]);
        ck_assert_uint_eq(wire_table_reach(&fair), counts[i]);
        ck_assert_uint_eq(moved(&now, &fair), fewest_moves(&now, counts[i]));
        for (uint32_t partition = 0; partition < counts[i]; partition++)
            ck_assert_uint_le(share(&fair, partition) - SLOTS / counts[i], 1);
        for (uint32_t slot = 0; slot < SLOTS; slot++) { /* the next wish comes amid the moves */
            if (i % 2 == 0 || fair.partitions[slot] % 2 == 0)
                now.partitions[slot] = fair.partitions[slot];
        }
    }
}

TEST(test_sets_and_tables_arrive_as_they_were_sent)
{
    struct wire_writer out = {0};
    struct wire_table table;
    struct wire_table table_read;
    struct wire_slots slots = {0};
    struct wire_slots slots_read;
    wire_table_found(&table, 3);
    wire_slots_add(&slots, 0);
    wire_slots_add(&slots, SLOTS - 1);
    wire_table_assign(&table, &slots, 255);
    wire_table_write(&table, &out);
    wire_slots_write(&slots, &out);
    struct wire_reader in = wire_reader_of(wire_writer_span(&out));
    wire_table_read(&in, 256, &table_read);
    wire_slots_read(&in, &slots_read);
    ck_assert_int_eq(wire_read_end(&in), WIRE_OK);
    ck_assert(wire_table_equal(&table, &table_read) && wire_slots_equal(&slots, &slots_read));
    ck_assert_uint_eq(share(&table, 255), 2);
    wire_writer_free(&out);
}

TEST(test_bad_sets_and_tables_are_refused)
{
    static const struct {
        uint32_t count;
        uint32_t values[6];
    } cases[] = {
        {0, {0}},          {1, {0}},          {2, {1, 0}},           {2, {0, 2}},
        {4, {0, 0, 0, 1}}, {4, {0, 1, 5, 1}}, {4, {0, 0, SLOTS, 1}}, {6, {0, 0, 9, 1, 8, 0}},
    };
    struct wire_writer out = {0};
    struct wire_table table;
    struct wire_slots slots;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        wire_writer_clear(&out);
        wire_write_array(&out, cases[i].count);
        for (uint32_t k = 0; k < cases[i].count; k++)
            wire_write_uint(&out, cases[i].values[k]);
        struct wire_reader in = wire_reader_of(wire_writer_span(&out));
        wire_table_read(&in, 2, &table);
        ck_assert_msg(in.bad && wire_table_reach(&table) == 1, "case %zu", i);
    }
    wire_writer_clear(&out);
    wire_write_bin(&out, span_text("short"));
    struct wire_reader in = wire_reader_of(wire_writer_span(&out));
    wire_slots_read(&in, &slots);
    ck_assert(in.bad && wire_slots_count(&slots) == 0);
    wire_writer_free(&out);
}
