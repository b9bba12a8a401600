/* The keys and values of an engine's pairs. */
#include "client/redis/engine/rules/pairs.h"
#include "tests/unit/support/test.h"
#include "wire/base/hash.h"
#include "wire/base/slots.h"

TEST_CASE("engine", "pairs", .timeout_s = 60);

TEST(test_keys_of_an_engine_share_a_slot_with_and_without_tags)
{
    static const char *const names[] = {"a", "jobs", "A-name_of.24-characters0"};
    char found[ENGINE_NAME_BYTES];
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct engine_keys *keys = engine_keys_new(names[i]);
        for (const char *kind = "fhimoprt"; *kind != '\0'; kind++) {
            const struct engine_key key =
                engine_key(keys, (enum engine_pair)(*kind), UINT64_MAX - i);
            const struct span bytes = span_of(key.bytes, key.size);
            ck_assert_uint_eq(wire_key_slot(bytes, false), wire_hash_slot(span_text(names[i])));
            ck_assert_uint_eq(wire_key_slot(bytes, true), wire_key_slot(bytes, false));
            ck_assert(engine_name_of(bytes, found));
            ck_assert_str_eq(found, names[i]);
        }
        engine_keys_free(&keys);
    }
    ck_assert(!engine_name_of(span_text(ENGINE_MARK "{jobs"), found));
    ck_assert(!engine_name_of(span_text(ENGINE_MARK "{}m"), found));
    ck_assert(!engine_name_ok(span_text("A-name_of.25-characters00")));
    ck_assert(!engine_name_ok(span_text("a}b")));
}

/* Whoever changes these bytes raises ENGINE_FORMAT. */
TEST(test_pairs_keep_their_format)
{
    struct engine_keys *keys = engine_keys_new("jobs");
    const struct engine_key key = engine_key(keys, ENGINE_RECORD, 258);
    const struct engine_value values[] = {
        engine_manifest_encode(
            &(struct engine_manifest){ENGINE_FORMAT, {1, 2, 3}, 4, 5, 6, 7, 8, 9, 10, 11}),
        engine_head_encode(&(struct engine_head){.end = 1, .bytes = 2}),
        engine_figures_encode(&(struct engine_figures){.memory_bytes = 1, .keys = 2}),
        engine_owner_encode(
            &(struct engine_owner){.token = 1, .pid = 2, .key.bytes = {3}, .address = "a:4"})};
    struct wire_writer all = {0};
    engine_record_begin(&all, span_text("changes"));
    engine_record_add(&all, &(struct engine_replies){1, 2, span_text("replies")});
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
        wire_write_raw(&all, engine_value_span(&values[i]));
    wire_write_raw(&all, span_of(key.bytes, key.size));
    ck_assert_uint_eq(wire_hash(wire_writer_span(&all)), 5067299474241952441U);
    wire_writer_free(&all);
    engine_keys_free(&keys);
}

TEST(test_values_that_are_cut_or_strange_are_refused)
{
    struct engine_owner owner = {.token = 1, .address = "a:1"};
    struct engine_manifest manifest = {.format = ENGINE_FORMAT};
    struct engine_value value = engine_manifest_encode(&manifest);
    struct engine_replies replies;
    struct wire_writer record = {0};
    struct span changes;
    for (size_t size = 0; size <= value.size + 1; size++)
        ck_assert(engine_manifest_decode(span_of(value.bytes, size), &manifest) ==
                  (size == value.size));
    value = engine_owner_encode(&owner);
    ck_assert(!engine_owner_decode(span_of(value.bytes, value.size - strlen("a:1")), &owner));
    value.bytes[value.size - 1] = '\033';
    ck_assert(!engine_owner_decode(engine_value_span(&value), &owner));
    engine_record_begin(&record, span_text("changes"));
    engine_record_add(&record, &(struct engine_replies){1, 2, span_text("replies")});
    for (size_t size = 0; size <= record.size; size++) {
        struct wire_reader in = engine_record_open(span_of(record.data, size), &changes);
        ck_assert(engine_record_next(&in, &replies) == (size == record.size));
    }
    wire_writer_free(&record);
}

static const struct {
    struct engine_version own, written;
    bool reads;
} VERSIONS[] = {{{0, 7, 0}, {0, 7, 0}, true},  {{0, 8, 0}, {0, 7, 4}, true},
                {{0, 7, 0}, {0, 7, 2}, false}, {{0, 7, 4}, {0, 8, 0}, false},
                {{1, 8, 0}, {0, 7, 2}, true},  {{1, 9, 0}, {0, 7, 4}, false},
                {{0, 8, 0}, {1, 7, 2}, false}, {{1, 8, 1}, {1, 9, 0}, false}};

TEST_EACH(test_a_program_reads_only_the_files_of_its_ancestors, VERSIONS)
{
    ck_assert(engine_version_reads(&VERSIONS[_i].own, &VERSIONS[_i].written) == VERSIONS[_i].reads);
}
