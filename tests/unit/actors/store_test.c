/* The log on disk and the log in memory do the same: the tests of the first group run over both.
 * The others are about the directory. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "actors/storage/log/store_private.h"
#include "tests/unit/support/capture.h"
#include "tests/unit/support/remove.h"
#include "tests/unit/support/test.h"
#include "wire/log/batch.h"
#include "wire/log/message.h"

enum { ON_DISK, IN_MEMORY, KINDS };

static char directory[64]; /* a fresh one per test, removed afterwards */
static char path[80];      /* a backer_path in it that does not exist yet */
static char problem[STORE_PROBLEM_BYTES];
static struct store_config config; /* of a store at that path; tests change it before they open */
static struct store *store;        /* NULL: closed */
static struct smr_log opened;      /* its log */

static void setup(void)
{
    snprintf(directory, sizeof directory, "/tmp/madkv-store-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
    snprintf(path, sizeof path, "%s/backer", directory);
    problem[0] = '\0';
    config = (struct store_config){.path = path,
                                   .self = {.group = 2, .replica = 1, .replica_count = 3}};
}

static void teardown(void)
{
    store_close(&store);
    remove_all(directory);
}

static void open_store(void)
{
    enum wire_error error = store_open(&config, &store, problem);
    ck_assert_msg(error == WIRE_OK, "%s: %s", wire_error_text(error), problem);
    opened = store_log(store);
}

static void open_kind(int kind)
{
    if (kind == IN_MEMORY)
        config.path = NULL;
    open_store();
}

static enum wire_error commit(void)
{
    return opened.ops->commit(opened.self);
}

static struct buf *batch_of(const char *text, size_t size)
{
    struct wire_writer body = {0}, entry = {0};
    for (size_t i = 0; i < size; i++)
        wire_write_raw(&body, span_of(&text[i % strlen(text)], 1));
    struct wire_command command = {.kind = WIRE_CALL_PLAIN, .tag = 1};
    command.body = wire_writer_span(&body);
    wire_command_encode(&command, &entry);
    struct buf *encoded = wire_writer_take(&entry);
    struct wire_batch head = {.origin = 1, .origin_start = 1};
    struct buf *batch = wire_batch_build(&head, &encoded, 1);
    buf_unref(&encoded);
    wire_writer_free(&body);
    wire_writer_free(&entry);
    return batch;
}

static void put(wire_slot slot, uint64_t round, const char *text, size_t size)
{
    struct smr_log_entry entry = {.slot = slot, .ballot = {round, 1}, .learned = round % 2 == 0};
    entry.batch = batch_of(text, size);
    opened.ops->put_slot(opened.self, &entry);
    buf_unref(&entry.batch);
}

static void check_slot(wire_slot slot, uint64_t round, const char *text, size_t size)
{
    struct smr_log_entry entry;
    struct buf *expected = batch_of(text, size);
    ck_assert_int_eq(opened.ops->read(opened.self, slot, &entry), WIRE_OK);
    ck_assert_uint_eq(entry.slot, slot);
    ck_assert_uint_eq(entry.ballot.round, round);
    ck_assert_uint_eq(entry.ballot.replica, 1);
    ck_assert(entry.learned == (round % 2 == 0));
    ck_assert(span_equal(buf_span(entry.batch), buf_span(expected)));
    buf_unref(&entry.batch);
    buf_unref(&expected);
}

static wire_slot highest_slot(void)
{
    struct wire_hard_state state;
    wire_slot highest;
    ck_assert_int_eq(opened.ops->load(opened.self, &state, &highest), WIRE_OK);
    return highest;
}

/* --- both kinds of log ------------------------------------------------------------------------ */

TEST_CASE("store", "both kinds", .setup = setup, .teardown = teardown, .tags = "disk");

TEST_LOOP(test_store_reads_only_what_is_committed, 0, KINDS)
{
    open_kind(_i);
    struct smr_log_entry entry;
    put(1, 5, "one", 100);
    ck_assert_int_eq(opened.ops->read(opened.self, 1, &entry), WIRE_NOT_FOUND);
    ck_assert_uint_eq(highest_slot(), 0);
    ck_assert_int_eq(commit(), WIRE_OK);
    check_slot(1, 5, "one", 100);
    ck_assert_int_eq(opened.ops->read(opened.self, 2, &entry), WIRE_NOT_FOUND);
    ck_assert_uint_eq(highest_slot(), 1);
}

TEST_LOOP(test_store_replaces_a_slot_and_fills_gaps, 0, KINDS)
{
    open_kind(_i);
    put(300, 1, "far", 10);
    put(2, 1, "two", 5000);
    put(2, 2, "second", 70000);
    put(301, 2, "farther", 1);
    ck_assert_int_eq(commit(), WIRE_OK);
    put(300, 7, "again", 20);
    put(256, 3, "between", 300);
    ck_assert_int_eq(commit(), WIRE_OK);
    check_slot(2, 2, "second", 70000);
    check_slot(256, 3, "between", 300);
    check_slot(300, 7, "again", 20);
    check_slot(301, 2, "farther", 1);
    ck_assert_uint_eq(highest_slot(), 301);
}

TEST_LOOP(test_store_keeps_the_last_hard_state, 0, KINDS)
{
    open_kind(_i);
    struct wire_hard_state state, got;
    wire_slot highest;
    ck_assert_int_eq(opened.ops->load(opened.self, &got, &highest), WIRE_OK);
    ck_assert(!got.admitted && got.promised.round == 0 && got.chosen == 0);
    for (uint64_t round = 1; round <= 3; round++) {
        state = (struct wire_hard_state){.promised = {round, 2}, .chosen = round * 10};
        state.admitted = true;
        state.births[4] = (struct wire_birth){1, 99};
        opened.ops->put_state(opened.self, &state);
    }
    ck_assert_int_eq(commit(), WIRE_OK);
    ck_assert_int_eq(opened.ops->load(opened.self, &got, &highest), WIRE_OK);
    ck_assert_uint_eq(got.promised.round, 3);
    ck_assert_uint_eq(got.chosen, 30);
    ck_assert(got.admitted);
    ck_assert_uint_eq(got.births[4].nonce, 99);
    ck_assert_int_eq(commit(), WIRE_OK);
}

TEST_LOOP(test_store_drops_what_is_queued_when_closed, 0, KINDS)
{
    open_kind(_i);
    put(1, 1, "gone", 3000);
    store_close(&store);
    open_store();
    ck_assert_uint_eq(highest_slot(), 0);
}

TEST_LOOP(test_store_counts_up_nothing_but_start, 0, KINDS)
{
    open_kind(_i);
    ck_assert_uint_eq(store_identity(store)->start, 1);
    ck_assert_uint_eq(store_identity(store)->group, 2);
    ck_assert_uint_eq(store_identity(store)->birth.generation, 0);
    struct wire_identity identity = *store_identity(store);
    identity.cluster = 77;
    identity.birth = (struct wire_birth){1, 1234};
    ck_assert_int_eq(store_put_identity(store, &identity), WIRE_OK);
    ck_assert_uint_eq(store_identity(store)->cluster, 77);
}

/* --- the directory ---------------------------------------------------------------------------- */

TEST_CASE("store", "directory", .setup = setup, .teardown = teardown, .tags = "disk");

TEST(test_store_finds_everything_again)
{
    for (uint64_t start = 1; start <= 3; start++) {
        open_store();
        ck_assert_uint_eq(store_identity(store)->start, start);
        ck_assert_uint_eq(highest_slot(), start - 1);
        if (start > 1) {
            check_slot(start - 1, start - 1, "kept", 9000);
            ck_assert_uint_eq(store_identity(store)->cluster, 5);
            ck_assert_uint_eq(store_identity(store)->birth.nonce, 6);
        }
        struct wire_identity identity = *store_identity(store);
        identity.cluster = 5;
        identity.birth = (struct wire_birth){1, 6};
        ck_assert_int_eq(store_put_identity(store, &identity), WIRE_OK);
        put(start, start, "kept", 9000);
        ck_assert_int_eq(commit(), WIRE_OK);
        store_close(&store);
    }
}

TEST(test_store_keeps_its_files_private)
{
    snprintf(path, sizeof path, "%s/a/b/c/", directory);
    open_store();
    struct stat info;
    ck_assert_int_eq(stat(path, &info), 0);
    ck_assert_uint_eq(info.st_mode & 0777, 0700);
    static const char *const names[] = {"data.mdb", "LOCK"};
    for (int i = 0; i < 2; i++) {
        char name[128];
        snprintf(name, sizeof name, "%s/%s", path, names[i]);
        ck_assert_int_eq(stat(name, &info), 0);
        ck_assert_uint_eq(info.st_mode & 0777, 0600);
    }
}

TEST(test_store_refuses_second_process)
{
    open_store();
    pid_t child = fork();
    if (child == 0) {
        struct store *second = NULL;
        enum wire_error error = store_open(&config, &second, problem);
        char expected[64];
        snprintf(expected, sizeof expected, "in use by process %ld", (long)getppid());
        _exit(error == WIRE_IN_USE && strstr(problem, expected) != NULL ? 0 : 1);
    }
    int status;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFEXITED(status) && WEXITSTATUS(status) == 0);
    ck_assert_uint_eq(store_identity(store)->start, 1);
    store_close(&store);
    open_store();
    ck_assert_uint_eq(store_identity(store)->start, 2);
}

static void check_refused(enum wire_error expected, const char *words)
{
    ck_assert_int_eq(store_open(&config, &store, problem), expected);
    ck_assert_ptr_null(store);
    ck_assert_msg(strstr(problem, words) != NULL, "'%s' lacks '%s'", problem, words);
    ck_assert_ptr_null(strchr(problem, '\n'));
}

/* Opens it and gives it a birth: from then on it is somebody's. */
static void make_directory(void)
{
    open_store();
    struct wire_identity identity = *store_identity(store);
    identity.birth = (struct wire_birth){1, 1};
    ck_assert_int_eq(store_put_identity(store, &identity), WIRE_OK);
    store_close(&store);
}

TEST(test_store_is_anybodys_until_it_has_a_birth)
{
    open_store();
    store_close(&store);
    config.self.replica_count = 5;
    config.self.replica = 4;
    open_store();
    ck_assert_uint_eq(store_identity(store)->replica_count, 5);
    ck_assert_uint_eq(store_identity(store)->replica, 4);
    ck_assert_uint_eq(store_identity(store)->start, 2);
}

TEST(test_store_refuses_foreign_identity)
{
    config.self.cluster = 0xabc;
    make_directory();
    config.self.replica = 0;
    check_refused(WIRE_IDENTITY, "belongs to server s2.1, this is server s2.0");
    config.self.replica = 1;
    config.self.group = WIRE_GROUP_MANAGERS;
    check_refused(WIRE_IDENTITY, "this is manager m.1");
    config.self.group = 2;
    config.self.replica_count = 5;
    check_refused(WIRE_USAGE, "founded with 3 replicas; the flags say 5");
    config.self.replica_count = 3;
    config.self.cluster = 0xdef;
    check_refused(WIRE_IDENTITY, "belongs to cluster 0000000000000abc");
    config.self.cluster = 0;
    open_store();
    ck_assert_uint_eq(store_identity(store)->start, 2);
}

TEST(test_store_names_both_topologies)
{
    config.self.topology = 11;
    config.topology = "server_rf 3";
    make_directory();
    config.self.topology = 12;
    config.topology = "server_rf 5";
    check_refused(WIRE_USAGE, "founded with server_rf 3; the flags say server_rf 5");
}

TEST(test_store_refuses_what_is_no_directory)
{
    FILE *file = fopen(path, "w");
    fputs("a file", file);
    fclose(file);
    check_refused(WIRE_FAILED, "is a file");
    char below[96];
    snprintf(below, sizeof below, "%s/below", path);
    config.path = below;
    check_refused(WIRE_FAILED, "cannot make the directory");
}

TEST(test_store_refuses_a_file_that_is_no_database)
{
    char name[128];
    ck_assert_int_eq(mkdir(path, 0700), 0);
    snprintf(name, sizeof name, "%s/data.mdb", path);
    FILE *file = fopen(name, "w");
    for (int i = 0; i < 10000; i++)
        fputs("no database", file);
    fclose(file);
    check_refused(WIRE_DAMAGED, "not LMDB's");
}

/* As one whose disk does not answer at the moment. Here it is a link to itself. */
TEST(test_store_replaces_no_file_that_it_cannot_look_at)
{
    char name[128];
    ck_assert_int_eq(mkdir(path, 0700), 0);
    snprintf(name, sizeof name, "%s/data.mdb", path);
    ck_assert_int_eq(symlink("data.mdb", name), 0);
    check_refused(WIRE_FAILED, "data.mdb cannot be opened");
}

/* In a child, because root may write anywhere and who gave root up cannot clean up. */
TEST(test_store_refuses_a_directory_it_may_not_write)
{
    pid_t child = fork();
    if (child == 0) {
        if (geteuid() == 0 && (setgid(65534) != 0 || setuid(65534) != 0))
            _exit(2);
        config.path = "/proc/madkv";
        if (store_open(&config, &store, problem) != WIRE_FAILED ||
            strstr(problem, "cannot make the directory") == NULL)
            _exit(3);
        config.path = "/";
        _exit(store_open(&config, &store, problem) != WIRE_FAILED ||
              strstr(problem, "cannot write into the directory") == NULL);
    }
    int status;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFEXITED(status));
    ck_assert_int_eq(WEXITSTATUS(status), 0);
}

/* Flips a bit of the `at`th place where `text` stands in the file. */
static int damage(const char *text)
{
    char name[128];
    int found = 0;
    snprintf(name, sizeof name, "%s/data.mdb", path);
    FILE *file = fopen(name, "r+");
    static char bytes[4 << 20];
    size_t size = fread(bytes, 1, sizeof bytes, file);
    for (size_t i = 0; i + strlen(text) <= size; i++) {
        if (memcmp(bytes + i, text, strlen(text)) != 0)
            continue;
        fseek(file, (long)i, SEEK_SET);
        fputc(text[0] ^ 1, file);
        found++;
    }
    fclose(file);
    return found;
}

TEST(test_store_tells_damaged_from_absent)
{
    config.journal_bytes = 1; /* all goes into the tables at once */
    open_store();
    put(1, 1, "good", 40);
    put(2, 1, "DAMAGE-ME-", 10);
    put(4, 1, "good", 40);
    ck_assert_int_eq(commit(), WIRE_OK);
    store_close(&store);
    ck_assert_int_ge(damage("DAMAGE-ME-"), 1);
    open_store();
    struct smr_log_entry entry;
    check_slot(1, 1, "good", 40);
    ck_assert_int_eq(opened.ops->read(opened.self, 2, &entry), WIRE_DAMAGED);
    ck_assert_int_eq(opened.ops->read(opened.self, 3, &entry), WIRE_NOT_FOUND);
    check_slot(4, 1, "good", 40);
    put(2, 3, "repaired", 10);
    ck_assert_int_eq(commit(), WIRE_OK);
    check_slot(2, 3, "repaired", 10);
}

/* Flips bits in a slot's record, so many bytes behind the beginning of its key: its size stands before that, and
 * LMDB's flags of the record before its size. */
static void damage_record(wire_slot slot, int at, uint8_t bits)
{
    char name[128];
    static uint8_t bytes[1 << 20];
    uint8_t key[10] = {8, [9] = (uint8_t)slot};
    snprintf(name, sizeof name, "%s/data.mdb", path);
    FILE *file = fopen(name, "r+");
    size_t size = fread(bytes, 1, sizeof bytes, file);
    const uint8_t *found = memmem(bytes, size, key, sizeof key);
    ck_assert_ptr_nonnull(found);
    fseek(file, found - bytes + 2 + at, SEEK_SET);
    fputc(found[2 + at] ^ bits, file);
    fclose(file);
}

/* LMDB would not find such a vote. It cannot be told which one it was: the disk begins anew. */
TEST_LOOP(test_store_calls_a_log_damaged_that_may_lack_a_vote, 0, 4)
{
    static const struct {
        wire_slot slot;
        int at;
        uint8_t bits;
    } flips[] = {{21, 7, 0x80}, {21, 7, 1}, {30, 7, 0x10}, {30, 7, 0x40}}; /* of keys */
    config.journal_bytes = 1;
    open_store();
    struct wire_hard_state state;
    wire_slot highest;
    for (wire_slot slot = 1; slot <= 30; slot++)
        put(slot, 1, "vote", 40);
    ck_assert_int_eq(commit(), WIRE_OK);
    store_close(&store);
    damage_record(flips[_i].slot, flips[_i].at, flips[_i].bits);
    open_store();
    ck_assert_ptr_nonnull(store_damage(store));
    ck_assert_int_eq(opened.ops->load(opened.self, &state, &highest), WIRE_DAMAGED);
}

TEST(test_store_says_when_hard_state_is_damaged)
{
    config.journal_bytes = 1;
    open_store();
    struct wire_hard_state state = {.chosen = 1};
    memset(&state.births[2].nonce, 'Q', sizeof state.births[2].nonce);
    opened.ops->put_state(opened.self, &state);
    ck_assert_int_eq(commit(), WIRE_OK);
    store_close(&store);
    ck_assert_int_ge(damage("QQQQQQQQ"), 1);
    open_store();
    wire_slot highest = 42;
    ck_assert_int_eq(opened.ops->load(opened.self, &state, &highest), WIRE_DAMAGED);
    ck_assert_uint_eq(highest, 42);
}

/* Takes the hard state out, as damage to a page above it may. */
static void lose_hard_state(void)
{
    MDB_txn *txn;
    MDB_val key = {.mv_size = strlen("hard_state"), .mv_data = "hard_state"};
    ck_assert_int_eq(mdb_txn_begin(store->tables.env, NULL, 0, &txn), 0);
    ck_assert_int_eq(mdb_del(txn, store->tables.meta, &key, NULL), 0);
    ck_assert_int_eq(mdb_txn_commit(txn), 0);
}

TEST(test_store_calls_a_hard_state_that_is_gone_damaged)
{
    open_store();
    struct wire_hard_state state;
    wire_slot highest;
    ck_assert_int_eq(opened.ops->load(opened.self, &state, &highest), WIRE_OK); /* nobody's yet */
    struct wire_identity identity = *store_identity(store);
    identity.birth = (struct wire_birth){1, 6};
    ck_assert_int_eq(store_put_identity(store, &identity), WIRE_OK);
    ck_assert_int_eq(opened.ops->load(opened.self, &state, &highest), WIRE_OK);
    lose_hard_state();
    for (int life = 0; life < 2; life++) {
        store_close(&store);
        open_store();
        ck_assert_ptr_nonnull(store_damage(store));
        ck_assert_int_eq(opened.ops->load(opened.self, &state, &highest), WIRE_DAMAGED);
    }
}

TEST(test_store_that_is_wiped_is_empty_and_somebodys)
{
    open_store();
    struct wire_hard_state state = {.promised = {7, 1}, .chosen = 3, .admitted = true};
    struct wire_identity identity = *store_identity(store);
    identity.birth = (struct wire_birth){1, 6};
    ck_assert_int_eq(store_put_identity(store, &identity), WIRE_OK);
    opened.ops->put_state(opened.self, &state);
    for (wire_slot slot = 1; slot <= 50; slot++)
        put(slot, 7, "forgotten", 5000);
    ck_assert_int_eq(commit(), WIRE_OK);
    identity.birth = (struct wire_birth){2, 8};
    ck_assert_int_eq(store_wipe(store, &identity), WIRE_OK);
    for (int life = 0; life < 2; life++) {
        struct smr_log_entry entry;
        wire_slot highest;
        ck_assert_uint_eq(store_identity(store)->birth.nonce, 8);
        ck_assert_int_eq(opened.ops->load(opened.self, &state, &highest), WIRE_OK);
        ck_assert(!state.admitted && state.promised.round == 0 && state.chosen == 0);
        ck_assert_uint_eq(highest, 0);
        ck_assert_int_eq(opened.ops->read(opened.self, 50, &entry), WIRE_NOT_FOUND);
        store_close(&store);
        open_store();
    }
    put(1, 9, "anew", 10);
    ck_assert_int_eq(commit(), WIRE_OK);
    check_slot(1, 9, "anew", 10);
}

TEST(test_store_refuses_a_damaged_identity)
{
    open_store();
    struct wire_identity identity = *store_identity(store);
    memset(&identity.birth.nonce, 'Z', sizeof identity.birth.nonce);
    identity.birth.generation = 1;
    ck_assert_int_eq(store_put_identity(store, &identity), WIRE_OK);
    store_close(&store);
    ck_assert_int_ge(damage("ZZZZZZZZ"), 1);
    check_refused(WIRE_DAMAGED, "damaged");
}

TEST(test_store_keeps_the_queue_while_there_is_no_room)
{
    config.map_bytes = 256 * 1024;
    config.journal_bytes = 16 * 1024;
    open_store();
    put(1, 1, "small", 1000);
    ck_assert_int_eq(commit(), WIRE_OK);
    for (wire_slot slot = 2; slot < 12; slot++)
        put(slot, 1, "large", 60000);
    ck_assert_int_eq(commit(), WIRE_FULL);
    ck_assert_int_eq(commit(), WIRE_FULL);
    struct smr_log_entry entry;
    ck_assert_int_eq(opened.ops->read(opened.self, 2, &entry), WIRE_NOT_FOUND);
    check_slot(1, 1, "small", 1000);
    ck_assert_uint_eq(highest_slot(), 1);
    store_close(&store);
    /* What was durable before is still there, and with more room it goes on. */
    config.map_bytes = 16 * 1024 * 1024;
    config.journal_bytes = 16 * 1024;
    open_store();
    for (wire_slot slot = 2; slot < 12; slot++)
        put(slot, 1, "large", 60000);
    ck_assert_int_eq(commit(), WIRE_OK);
    check_slot(1, 1, "small", 1000);
    check_slot(11, 1, "large", 60000);
}

/* Room appears while the process runs: once in the map, once on the file system. */
TEST(test_store_commits_once_there_is_room)
{
    config.map_bytes = 512 * 1024;
    config.journal_bytes = 16 * 1024;
    open_store();
    put(1, 1, "larger", 700000);
    ck_assert_int_eq(commit(), WIRE_FULL);
    store_close(&store);
    config.map_bytes = 8 * 1024 * 1024;
    open_store();
    put(1, 1, "larger", 700000);
    ck_assert_int_eq(commit(), WIRE_OK);
    check_slot(1, 1, "larger", 700000);

    store->reserve_bytes = UINT64_MAX / 2;
    put(2, 2, "waits", 1000);
    ck_assert_int_eq(commit(), WIRE_FULL);
    store->reserve_bytes = 0;
    ck_assert_int_eq(commit(), WIRE_OK);
    check_slot(2, 2, "waits", 1000);

    /* What was seen long ago counts no more once somebody has looked: others use the disk too. */
    store->reserve_bytes = UINT64_MAX / 4;
    store->room = UINT64_MAX / 2;
    store->room_used = 0;
    opened.ops->is_low(opened.self);
    put(3, 2, "waits too", 1000);
    ck_assert_int_eq(commit(), WIRE_FULL);
}

TEST(test_store_refuses_to_start_on_a_full_disk)
{
    config.reserve_bytes = UINT64_MAX / 2;
    check_refused(WIRE_FULL, "no room left on the disk");
    config.reserve_bytes = 0;
    open_store();
    ck_assert_uint_eq(store_identity(store)->start, 1);
}

TEST(test_store_shows_figures)
{
    open_store();
    struct wire_writer out = {0};
    store_figures(store, &out);
    ck_assert_uint_gt(out.size, 100);
    wire_writer_free(&out);
}
