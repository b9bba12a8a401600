/* The managers' access list, and what a node makes of it and its file. Each command is followed by
 * a checkpoint, and a new machine goes on from that.
 *
 * A list is written as letters, one for each client: lower case reads, upper case writes. */
#include <ctype.h>
#include <stdio.h>

#include "manager/map_machine.h"
#include "tests/unit/support/test.h"
#include "wire/log/feature.h"

enum { CLUSTER = 11 };

static struct smr_machine machine;
static struct smr_moment moment;
static struct wire_access answered; /* the list in the last answer */
static uint64_t told;               /* the version that the last restart handed to the store */

static void note(void *context, const struct wire_access *access)
{
    (void)context;
    told = access->version;
}

static void restart(void)
{
    struct wire_writer part = {0};
    struct smr_machine next = map_machine_new(&(struct map_flags){.access.put = note});
    machine.ops->freeze(machine.self, &part);
    told = 0;
    ck_assert(next.ops->restore(next.self, wire_writer_span(&part)));
    ck_assert_uint_eq(next.ops->digest(next.self), machine.ops->digest(machine.self));
    machine.ops->destroy(machine.self);
    machine = next;
    wire_writer_free(&part);
}

static struct wire_listed client_of(char letter)
{
    const char name = (char)tolower(letter);
    return (struct wire_listed){.name = {name},
                                .right = letter == name ? WIRE_RIGHT_READ : WIRE_RIGHT_WRITE,
                                .key.bytes = {(uint8_t)name}};
}

/* Frees the list. Returns the verdict, or -1 if the machine refuses the command. */
static int order(enum wire_access_op op, uint64_t seen, struct wire_access *wanted)
{
    struct wire_writer list = {0}, body = {0}, bytes = {0};
    struct wire_access_answer answer;
    int verdict = -1;
    wire_access_encode(wanted, &list);
    wire_access_call_encode(&(struct wire_access_call){op, seen, wire_writer_span(&list)}, &body);
    if (machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &bytes) ==
        WIRE_STATUS_OK) {
        wire_access_free(&answered);
        ck_assert_int_eq(wire_access_answer_decode(wire_writer_span(&bytes), &answer), WIRE_OK);
        ck_assert_int_eq(wire_access_decode(answer.list, &answered), WIRE_OK);
        verdict = (int)answer.verdict;
    }
    restart();
    wire_access_free(wanted);
    wire_writer_free(&list);
    wire_writer_free(&body);
    wire_writer_free(&bytes);
    return verdict;
}

static int put_list(uint64_t seen, struct wire_access *wanted)
{
    return order(WIRE_ACCESS_PUT, seen, wanted);
}

static int put(uint64_t seen, const char *letters)
{
    struct wire_access wanted = {.cluster = CLUSTER, .version = seen + 1};
    for (; *letters != '\0'; letters++)
        wire_access_add(&wanted, &(struct wire_access_entry){.client = client_of(*letters)});
    return put_list(seen, &wanted);
}

/* Frees the list. */
static const char *letters_of(struct wire_list list)
{
    static char letters[16];
    size_t count = 0;
    for (char name[] = "a"; name[0] <= 'z'; name[0]++) {
        const struct wire_listed *client = wire_list_find_name(&list, name);
        if (client != NULL)
            letters[count++] = (char)(client->right == WIRE_RIGHT_READ ? *name : toupper(*name));
    }
    ck_assert_uint_eq(count, list.count);
    letters[count] = '\0';
    wire_list_free(&list);
    return letters;
}

static const char *admitted(uint64_t cluster, uint64_t version, const char *letters)
{
    struct wire_list file = {.cluster = cluster, .version = version};
    for (; *letters != '\0'; letters++) {
        const struct wire_listed client = client_of(*letters);
        wire_list_add(&file, &client);
    }
    const char *found = letters_of(wire_access_merge(&answered, &file, WIRE_TRUST_UNORDERED));
    wire_list_free(&file);
    return found;
}

static void setup(void)
{
    struct wire_map_server server = {.address = "a:1"};
    const struct wire_map map = {
        .cluster = CLUSTER, .server_rf = 1, .server_count = 1, .servers = &server};
    struct wire_writer body = {0}, bytes = {0};
    machine = map_machine_new(NULL);
    moment = (struct smr_moment){.slot = 1, .features = WIRE_FEATURES_KNOWN};
    wire_map_call_encode(&(struct wire_map_call){.op = WIRE_MAP_FOUND, .map = map}, &body);
    machine.ops->apply(machine.self, &moment, wire_writer_span(&body), &bytes);
    wire_writer_free(&body);
    wire_writer_free(&bytes);
}

static void teardown(void)
{
    machine.ops->destroy(machine.self);
    wire_access_free(&answered);
}

TEST_CASE("access", "access", .setup = setup, .teardown = teardown);

TEST(test_no_order_brings_a_removed_key_back)
{
    ck_assert_int_eq(put(0, "abc"), WIRE_ACCESS_OK);
    ck_assert_int_eq(put(1, "aC"), WIRE_ACCESS_OK);
    ck_assert_int_eq(put(2, "aBCd"), WIRE_ACCESS_OK);
    ck_assert_str_eq(letters_of(wire_access_clients(&answered)), "aCd");
    ck_assert_uint_eq(told, 3);
}

TEST(test_late_order_changes_nothing)
{
    put(0, "a");
    put(1, "ab");
    ck_assert_int_eq(put(1, "ab"), WIRE_ACCESS_OK);
    ck_assert_int_eq(put(0, "a"), WIRE_ACCESS_STALE);
    ck_assert_int_eq(put_list(1, &(struct wire_access){.cluster = CLUSTER, .version = 9}),
                     WIRE_ACCESS_STALE);
    ck_assert_int_eq(put_list(2, &(struct wire_access){.cluster = CLUSTER + 1, .version = 3}),
                     WIRE_ACCESS_STALE);
    ck_assert_str_eq(letters_of(wire_access_clients(&answered)), "ab");
    ck_assert_uint_eq(answered.version, 2);
}

TEST(test_order_needs_its_feature_and_a_sound_list)
{
    ck_assert_int_eq(put(0, "ba"), -1);
    ck_assert_int_eq(put(0, "aa"), -1);
    ck_assert_int_eq(put(0, "/"), -1);
    moment.features &= ~(uint64_t)WIRE_FEATURE_ACCESS;
    ck_assert_int_eq(put(0, "a"), -1);
    ck_assert_uint_eq(map_machine_access(machine)->version, 0);
}

TEST(test_old_file_undoes_no_order_and_an_edited_one_counts)
{
    put(0, "aBc");
    put(1, "abd");
    ck_assert_str_eq(admitted(0, 0, "aBc"), "abd");
    ck_assert_str_eq(admitted(CLUSTER, 1, "aBc"), "abd");
    ck_assert_str_eq(admitted(CLUSTER + 1, 9, "aBc"), "abd");
    ck_assert_str_eq(admitted(0, 0, "Be"), "bde");
    ck_assert_str_eq(admitted(CLUSTER, 2, "aBce"), "aBe");
}

TEST(test_damaged_list_is_refused_or_sound)
{
    struct wire_writer bytes = {0};
    struct wire_access read;
    put(0, "aB");
    wire_access_encode(&answered, &bytes);
    for (size_t at = 0; at < bytes.size; at++) {
        ck_assert_int_eq(wire_access_decode(span_of(bytes.data, at), &read), WIRE_MALFORMED);
        for (int step = 0; step < 256; step++) {
            bytes.data[at]++;
            if (wire_access_decode(wire_writer_span(&bytes), &read) != WIRE_OK)
                continue;
            const enum wire_right right = read.entries[0].client.right;
            ck_assert(right >= WIRE_RIGHT_READ && right <= WIRE_RIGHT_ADMIN);
            wire_access_free(&read);
        }
    }
    wire_writer_free(&bytes);
}

TEST(test_full_list_refuses_a_client_and_takes_a_removal)
{
    enum { FITTING = WIRE_VALUE_BYTES_MAX / (46 + 6) };
    static const int counts[] = {FITTING, FITTING + 1, FITTING - 1};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        struct wire_access wanted = {.cluster = CLUSTER, .version = WIRE_LIST_VERSION_MAX - 2 + i};
        for (int k = 0; k < counts[i]; k++) {
            struct wire_access_entry entry = {.client.right = WIRE_RIGHT_READ};
            snprintf(entry.client.name, sizeof entry.client.name, "c%05d", k);
            memcpy(entry.client.key.bytes, entry.client.name, strlen(entry.client.name));
            wire_access_add(&wanted, &entry);
        }
        ck_assert_int_eq(put_list(answered.version, &wanted),
                         counts[i] > FITTING ? WIRE_ACCESS_FULL : WIRE_ACCESS_OK);
    }
}

/* --- dates and histories ---------------------------------------------------------------------- */

#define DAY(number) ((uint64_t)WIRE_LIST_VERSION_MAX + (uint64_t)(number) * 1000)

/* text: a letter for each client, followed by the day of its change, or by `-` if it is removed. */
static struct wire_list dated(uint64_t version, const char *text)
{
    struct wire_list file = {.cluster = CLUSTER, .version = version};
    for (; *text != '\0'; text += 2) {
        struct wire_listed client = client_of(text[0]);
        client.date = DAY(text[1] - '0');
        if (text[1] == '-')
            wire_list_add_removed(&file, &client.key);
        else
            wire_list_add(&file, &client);
    }
    return file;
}

/* Orders the file's changes, and frees it. Returns the clients afterwards. */
static const char *synced(struct wire_list file)
{
    struct wire_list list = wire_access_merge(map_machine_access(machine), &file, WIRE_TRUST_DATES);
    struct wire_access wanted = wire_access_of(&list);
    wanted.cluster = CLUSTER;
    wanted.version++;
    ck_assert_int_eq(order(WIRE_ACCESS_SET, list.version, &wanted), WIRE_ACCESS_OK);
    wire_list_free(&file);
    wire_list_free(&list);
    return letters_of(wire_access_clients(&answered));
}

TEST(test_later_change_counts_once_and_a_removal_always)
{
    ck_assert_str_eq(synced(dated(0, "a1b1c1z-")), "abc");
    ck_assert_str_eq(synced(dated(1, "A3B3C3d3")), "ABCd");
    ck_assert_str_eq(synced(dated(1, "a2b4c-z9")), "Abd");
    ck_assert_str_eq(synced(dated(1, "A3B3C3d3")), "Abd");
    ck_assert_str_eq(synced(dated(0, "")), "Abd");
}

TEST(test_name_keeps_its_key_until_that_is_removed)
{
    synced(dated(0, "a1"));
    for (int removes = 0; removes <= 1; removes++) {
        struct wire_list file = dated(0, removes ? "B2a-" : "B2");
        file.clients[0].name[0] = 'a';
        ck_assert_str_eq(synced(file), removes ? "A" : "a");
    }
}

TEST(test_undated_order_outranks_a_dated_file_from_before)
{
    put(0, "A");
    synced(dated(0, "B1"));
    put(2, "ab");
    ck_assert_uint_eq(answered.entries[1].client.date, 0); /* its sender knows no dates */
    ck_assert_uint_eq(map_machine_access(machine)->entries[1].client.date, DAY(1) + 1);
    ck_assert_str_eq(synced(dated(0, "A1B1")), "ab");
}

TEST(test_dates_need_their_order_and_its_feature)
{
    struct wire_list file = dated(1, "a1");
    moment.features &= ~(uint64_t)WIRE_FEATURE_DATES;
    for (enum wire_access_op op = WIRE_ACCESS_PUT; op <= WIRE_ACCESS_SET; op++) {
        struct wire_access wanted = wire_access_of(&file);
        ck_assert_int_eq(order(op, 0, &wanted), -1);
    }
    wire_list_free(&file);
}

/* Returns the file after an editor has overwritten the first `old` by a text of the same size. */
static struct wire_list edited(struct wire_list file, const char *old, const char *text)
{
    struct wire_writer out = {0};
    size_t line;
    wire_list_print(&file, &out);
    wire_list_free(&file);
    memcpy(memmem(out.data, out.size, old, strlen(old)), text, strlen(old));
    ck_assert_ptr_null(wire_list_parse(wire_writer_span(&out), &file, &line));
    wire_writer_free(&out);
    return file;
}

TEST(test_edit_of_an_old_file_counts_once)
{
    synced(dated(0, "A1b1"));
    synced(dated(1, "A1B2"));
    ck_assert_str_eq(synced(edited(dated(0, "A1b1"), "write", "read ")), "aB");
    ck_assert_str_eq(synced(edited(dated(0, "A1b1"), "\nb ", "\n#b")), "a");
    ck_assert_str_eq(synced(edited(dated(0, "c1A1"), "#!key", "#    ")), "ac");
    ck_assert_str_eq(synced(dated(0, "A3")), "Ac");
    ck_assert_str_eq(synced(edited(dated(0, "A1b1"), "write", "read ")), "Ac");
}

TEST(test_key_without_a_date_or_a_version_is_no_change)
{
    struct wire_list file = dated(0, "b1");
    file.clients[0].date = 0;
    put(0, "a");
    ck_assert_str_eq(synced(file), "a");
}
