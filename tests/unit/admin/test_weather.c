/* madkv-admin while nodes are in trouble: once, at each step of each command that speaks with a
 * cluster, a node refuses, or its answer is late. And a restore that is repeated after clients came
 * in. */
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "actors/node.h"
#include "client/madkv.h"
#include "client/net/ask.h"
#include "client/net/cluster.h"
#include "client/net/net.h"
#include "server/catch_up.h"
#include "server/store/kv_value.h"
#include "smr/applier/image.h"
#include "smr/snapshot/snapshot.h"
#include "tests/unit/admin/command.h"
#include "tests/unit/admin/world.h"
#include "tests/unit/support/sample.h"
#include "tests/unit/support/test.h"
#include "tools/admin/backup/archive.h"
#include "wire/base/error.h"
#include "wire/kv/fill.h"

enum {
    PAIRS = 60,
    VALUE_BYTES = 20000, /* so that a restore needs several messages */
    STEPS_MAX = 100,     /* of a command */
    BACKUP = 6,          /* its id */
    LOG_TIME_MS = 5000,  /* of the backup */
    TTL_MS = 100000000,
    TEXT_BYTES = 2048,
    ARGUMENTS_MAX = 9,
};

/* AT_ONCE: worlds that run at a time. Under a sanitizer more of them would starve madkv-admin for
 * longer than its timeouts. */
#if defined(__SANITIZE_THREAD__)
enum { AT_ONCE = 5 };
#elif defined(__SANITIZE_ADDRESS__)
enum { AT_ONCE = 8 };
#else
enum { AT_ONCE = 16 };
#endif

static char directory[64]; /* of the test, with a backup in `backup` */
static uint64_t cut_slot;  /* of s0.1 before the guest began, which learns of no later cut */

struct command {
    const char *words; /* for madkv-admin; %s: the directory of the case */
    /* Instead of that program; returns an exit status. NULL: it runs. */
    int (*run)(struct world *world, const char *own);
    uint8_t rf;     /* replicas of the partition */
    bool loses;     /* the last of them is gone */
    bool has_pairs; /* the cluster holds the backup */
    bool may_fail;  /* in trouble, with a line that says so; then it does its work when it is
                       repeated */
    /* After it ended with 0: what is wrong, or NULL. */
    const char *(*judge)(struct world *world, const char *own);
};

/* --- results ---------------------------------------------------------------------------------- */

static const char *judge_nothing(struct world *world, const char *own)
{
    (void)world;
    (void)own;
    return NULL;
}

static const char *judge_restore(struct world *world, const char *own)
{
    (void)own;
    return world_figure(world, 0, "kv.records") == PAIRS ? NULL : "pairs are missing";
}

static const char *judge_backup(struct world *world, const char *own)
{
    static struct archive archive;
    struct archive_place place;
    char path[TEXT_BYTES];
    snprintf(path, sizeof path, "%s/new", own);
    if (weather_saw_wrong_point(world_weather(world)))
        return "it took a state of no single moment";
    if (archive_open(path, &place, &archive) != WIRE_EXIT_OK)
        return "there is no whole backup";
    int status = archive_check(&place, &archive);
    archive_close(&place);
    return status == WIRE_EXIT_OK && archive.parts[0].totals.pairs == PAIRS ? NULL
                                                                            : "pairs are missing";
}

static const char *judge_checkpoint(struct world *world, const char *own)
{
    (void)own;
    return world_figure(world, 0, "applier.saved_slot") > 0 ? NULL : "there is no checkpoint";
}

static const char *judge_transfer(struct world *world, const char *own)
{
    (void)own;
    return world_leads(world, 1) ? NULL : "s0.1 does not lead";
}

static const char *judge_replicas(struct world *world, const char *own)
{
    const char *managers[] = {world_managers(world)};
    struct wire_plan plan;
    (void)own;
    struct client_cluster *cluster = client_cluster_open_at(managers, 1, true, false);
    const enum wire_error error = client_cluster_plan(cluster, WORLD_CLUSTER, 0, -1, &plan);
    client_cluster_close(&cluster);
    return error == WIRE_OK && plan.wish == 1 ? NULL : "the managers have not logged the order";
}

/* A new machine takes the place of s0.2, whose peers' logs do not all reach back (server/catch_up.h).
 */
static int be_guest(struct world *world, const char *own)
{
    const char *managers[] = {world_managers(world)};
    struct node node = {.replica = 2, .replica_count = 3, .seats = 3, .backer_path = own};
    struct joiner joiner;
    joiner_init(&joiner, &(struct join_flags){.replica = 2, .replica_count = 3}, 1);
    if (client_read_shape(managers, 1, false, -1, &joiner.shape) != WIRE_OK)
        return WIRE_EXIT_FAILED;
    server_catch_up(&joiner, node_base(&node));
    joiner_free(&joiner);
    base_close(&node.base);
    return WIRE_EXIT_OK;
}

static const char *judge_guest(struct world *world, const char *own)
{
    struct node node = {.replica = 2, .replica_count = 3, .backer_path = own};
    const struct smr_base *base = node_base(&node);
    struct buf *bytes = base->ops->image(base->self);
    struct smr_image image = {0};
    (void)world;
    bool has_state = bytes != NULL && smr_image_decode(buf_span(bytes), &image) == WIRE_OK;
    uint64_t applied = has_state ? image.applied : 0;
    buf_unref(&bytes);
    base_close(&node.base);
    return applied >= cut_slot ? NULL : "it lacks what a peer has cut";
}

static const struct command COMMANDS[] = {
    {"status", NULL, 1, false, false, true, judge_nothing},
    {"restore %s/../backup", NULL, 1, false, false, false, judge_restore},
    {"backup %s/new", NULL, 1, false, true, false, judge_backup},
    {"checkpoint", NULL, 1, false, true, false, judge_checkpoint},
    {"transfer s0.1", NULL, 3, false, false, true, judge_transfer},
    {"replace s0.2 127.0.0.1:1,127.0.0.1:2", NULL, 3, true, false, false, judge_nothing},
    {"replicas 1 --no_wait", NULL, 3, false, false, true, judge_replicas},
    {"guest", be_guest, 3, true, true, false, judge_guest},
};

/* --- one case --------------------------------------------------------------------------------- */

/* Runs madkv-admin and returns its exit status. output: what it printed. */
static int run_admin(const struct world *world, const char *words, const char *own,
                     char output[TEXT_BYTES])
{
    char line[TEXT_BYTES], *rest = line;
    const char *arguments[ARGUMENTS_MAX + 1] = {getenv("MADKV_ADMIN"), "--manager_addrs",
                                                world_managers(world)};
    snprintf(line, sizeof line, words, own);
    for (int i = 3; i < ARGUMENTS_MAX && rest != NULL; i++)
        arguments[i] = strsep(&rest, " ");
    return command_run(arguments, output, TEXT_BYTES);
}

static void call(const struct world *world, const struct client_call *what)
{
    const char *managers[] = {world_managers(world)};
    struct client_net_config config = {.core = {.managers = managers, .manager_count = 1}};
    struct client_net *net = client_net_new(&config);
    struct client_done done;
    ck_assert_uint_ne(client_net_submit(net, client_clock(), what), 0);
    ck_assert_int_eq(client_net_wait(net, WIRE_NEVER, &done), CLIENT_NET_DONE);
    ck_assert_int_eq(done.outcome, CLIENT_OK);
    buf_unref(&done.result);
    client_net_destroy(&net);
}

static void remove_key(const struct world *world, const char *key)
{
    call(world, &(struct client_call){.op = WIRE_KV_DELETE, .key = span_text(key)});
}

/* s0.1 has cut its log, as the only one: the others keep theirs for s0.2, which has no checkpoint.
 */
static void cut_a_log(const struct world *world, const char *own)
{
    char output[TEXT_BYTES];
    run_admin(world, "checkpoint", own, output);
    while ((cut_slot = world_figure(world, 1, "acceptor.cut_slot")) == 0)
        remove_key(world, "none");
}

/* What became of a case, for the process that began it. */
struct outcome {
    unsigned steps;           /* of the command */
    char problem[TEXT_BYTES]; /* empty: all went well */
};

/* As the command says. */
static int run_one(const struct command *command, struct world *world, const char *own,
                   char output[TEXT_BYTES])
{
    return command->run != NULL ? command->run(world, own)
                                : run_admin(world, command->words, own, output);
}

static void try(const struct command *command, enum weather_kind kind, unsigned step,
                const char *own, struct outcome *outcome)
{
    struct world *world = world_start(command->rf);
    struct weather *weather = world_weather(world);
    char output[TEXT_BYTES] = "";
    const char *problem = NULL;
    if (command->has_pairs && run_admin(world, "restore %s/../backup", own, output) != 0)
        problem = "the cluster cannot be filled";
    if (command->loses)
        world_lose_server(world);
    if (command->run == be_guest)
        cut_a_log(world, own);
    weather_order(weather, kind, step);
    int status = problem == NULL ? run_one(command, world, own, output) : 0;
    outcome->steps = weather_steps(weather);
    if (status != 0 && (kind == WEATHER_CALM || !command->may_fail || output[0] == '\0'))
        problem = "it fails";
    weather_order(weather, WEATHER_CALM, 0);
    if (status != 0 && problem == NULL && run_one(command, world, own, output) != 0)
        problem = "it fails again";
    if (problem == NULL)
        problem = command->judge(world, own);
    if (problem != NULL)
        snprintf(outcome->problem, sizeof outcome->problem, "%s: %.1000s", problem, output);
    world_stop(&world);
}

/* --- all of them ------------------------------------------------------------------------------ */

/* In a process of its own; returns its id. Linux may share the processors among sessions, so in one
 * session all worlds would get the share of one node of a cluster test. */
static pid_t begin(const struct command *command, enum weather_kind kind, unsigned step,
                   struct outcome *outcome)
{
    pid_t child = fork();
    ck_assert_int_ge(child, 0);
    if (child != 0)
        return child;
    setsid();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    char own[TEXT_BYTES / 4];
    snprintf(own, sizeof own, "%s/%d-%u", directory, (int)kind, step);
    if (mkdir(own, 0700) != 0)
        _exit(1);
    strcpy(outcome->problem, "the test itself died");
    struct outcome found = {0};
    try(command, kind, step, own, &found);
    *outcome = found;
    _exit(0);
}

static void make_backup(void)
{
    static struct archive archive = {.cluster = 5, .id = BACKUP, .partition_count = 1};
    static char value[VALUE_BYTES];
    struct archive_place place;
    struct archive_file file;
    struct wire_writer pairs = {0};
    char path[TEXT_BYTES], key[16];
    memset(value, 'v', sizeof value);
    for (int i = 0; i < PAIRS - 1; i++) {
        snprintf(key, sizeof key, "k%02d", i);
        smr_snapshot_put(&pairs, span_text(key), span_of(value, sizeof value));
    }
    for (uint64_t i = 0; i < 2; i++) { /* the first has expired, and is not one of PAIRS */
        struct wire_writer room = {0};
        const struct kv_head head = {.expiry = LOG_TIME_MS + i * TTL_MS};
        smr_snapshot_put(&pairs, span_text(i == 0 ? "old" : "ttl"),
                         kv_value_store(&head, span_text("v"), &room));
        wire_writer_free(&room);
    }
    snprintf(path, sizeof path, "%s/backup", directory);
    ck_assert_int_eq(archive_create(path, &place), WIRE_EXIT_OK);
    ck_assert_int_eq(archive_file_create(&place, 0, &file), WIRE_EXIT_OK);
    ck_assert_int_eq(archive_file_write(&file, wire_writer_span(&pairs)), WIRE_EXIT_OK);
    ck_assert_int_eq(archive_file_end(&file), WIRE_EXIT_OK);
    archive.parts[0] = file.part;
    archive.parts[0].log_time_ms = LOG_TIME_MS;
    archive_file_close(&file);
    ck_assert_int_eq(archive_complete(&place, &archive), WIRE_EXIT_OK);
    archive_close(&place);
    wire_writer_free(&pairs);
}

static void setup(void)
{
    strcpy(directory, "/tmp/madkv-weather-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
    make_backup();
}

static void teardown(void)
{
    command_remove(directory);
}

TEST_CASE("weather", "weather", .setup = setup, .teardown = teardown, .timeout_s = 300);

TEST_EACH(test_command_survives_trouble_at_each_step, COMMANDS)
{
    static const char *const kinds[] = {"no trouble", "a refusal", "a late answer"};
    const struct command *command = &COMMANDS[_i];
    size_t size = (1 + (size_t)WEATHER_KINDS * STEPS_MAX) * sizeof(struct outcome);
    struct outcome *outcomes =
        mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ck_assert_ptr_ne(outcomes, MAP_FAILED);
    waitpid(begin(command, WEATHER_CALM, 0, &outcomes[0]), NULL, 0);
    unsigned steps = outcomes[0].steps, open = 0;
    ck_assert_msg(outcomes[0].problem[0] == '\0', "%s: %s", command->words, outcomes[0].problem);
    ck_assert_uint_gt(steps, 0);
    ck_assert_uint_le(steps, STEPS_MAX);
    for (unsigned i = steps; i < WEATHER_KINDS * steps; i += sample_step()) {
        begin(command, (enum weather_kind)(i / steps), i % steps, &outcomes[i]);
        if (++open == AT_ONCE) {
            wait(NULL);
            open--;
        }
    }
    while (open-- > 0)
        wait(NULL);
    for (unsigned i = steps; i < WEATHER_KINDS * steps; i++)
        ck_assert_msg(outcomes[i].problem[0] == '\0', "%s with %s at step %u of %u: %s",
                      command->words, kinds[i / steps], i % steps, steps, outcomes[i].problem);
    munmap(outcomes, size);
}

static const struct command NEED_FIGURES[] = {
    {"backup %s/new", NULL, 1, false, true, false, judge_backup},
    {"checkpoint", NULL, 1, false, true, false, judge_checkpoint},
    {"transfer s0.1", NULL, 3, false, false, false, judge_transfer},
    {"transfer m.0", NULL, 1, false, false, false, judge_nothing},
    {"prefer s0.1", NULL, 3, false, false, false, judge_nothing},
    {"replicas 1 --no_wait", NULL, 3, false, false, false, judge_replicas},
};

static void try_with_partial_answers(const struct command *command)
{
    struct outcome outcome = {0};
    char own[TEXT_BYTES / 4];
    snprintf(own, sizeof own, "%s/partial", directory);
    ck_assert_int_eq(mkdir(own, 0700), 0);
    try(command, WEATHER_PARTIAL, 0, own, &outcome);
    ck_assert_msg(outcome.problem[0] == '\0', "%s: %s", command->words, outcome.problem);
}

/* To `transfer` and `prefer` this also looks like an election: no replica says that it leads. */
TEST_EACH(test_command_asks_again_until_status_is_complete, NEED_FIGURES)
{
    try_with_partial_answers(&NEED_FIGURES[_i]);
}

TEST(test_partitions_asks_again_until_status_is_complete)
{
    char words[TEXT_BYTES];
    struct weather *silent = weather_new(1); /* stands for the new server */
    weather_start(silent);
    snprintf(words, sizeof words, "partitions 2 s1.0 %s --without_tags --no_wait",
             weather_address(silent, 0));
    try_with_partial_answers(&(struct command){.words = words, .rf = 1, .judge = judge_nothing});
    weather_stop(&silent);
}

/* --- a restore that was interrupted ----------------------------------------------------------- */

/* The first pair is there. */
static void begin_restore(const struct world *world)
{
    static char value[VALUE_BYTES];
    struct wire_writer pairs = {0}, body = {0};
    memset(value, 'v', sizeof value);
    wire_fill_add(
        &(struct wire_fill_pair){.key = span_text("k00"), .value = span_of(value, sizeof value)},
        &pairs);
    wire_fill_encode(
        &(struct wire_fill){.id = BACKUP, .floor = 1, .pairs = wire_writer_span(&pairs)}, &body);
    call(world, &(struct client_call){
                    .op = WIRE_KV_FILL, .key = span_text("k00"), .value = wire_writer_span(&body)});
    wire_writer_free(&pairs);
    wire_writer_free(&body);
}

static void restart(struct world *world, bool with_checkpoint)
{
    char output[TEXT_BYTES];
    if (with_checkpoint)
        ck_assert_int_eq(run_admin(world, "checkpoint", "", output), 0);
    world_restart_server(world);
}

TEST_LOOP(test_repeated_restore_undoes_nothing_that_clients_did, 0, 6)
{
    static const struct {
        const char *removed; /* by a client since; NULL: it changed nothing */
        bool restarts;       /* the only server did ... */
        bool has_checkpoint; /* ... after it had saved its state */
        uint64_t pairs;      /* that there are after all */
        const char *refused; /* what the command says then; NULL: it ends well */
    } cases[] = {
        {NULL, false, false, PAIRS, NULL},
        {"k01", false, false, 1, "clients have changed pairs since"}, /* not there yet */
        {"k00", false, false, PAIRS, NULL}, /* the only one, so that the cluster is empty again */
        {NULL, true, false, PAIRS, NULL},
        {"k01", true, false, 1, "clients have changed pairs since"},
        {NULL, true, true, 1, "cannot be told whether clients have changed"},
    };
    char output[TEXT_BYTES];
    struct world *world = world_start(1);
    begin_restore(world);
    if (cases[_i].removed != NULL)
        remove_key(world, cases[_i].removed);
    if (cases[_i].restarts)
        restart(world, cases[_i].has_checkpoint);
    int status = run_admin(world, "restore %s/backup", directory, output);
    ck_assert_msg((status == 0) == (cases[_i].refused == NULL), "%s", output);
    ck_assert_msg(status == 0 || strstr(output, cases[_i].refused) != NULL, "%s", output);
    ck_assert_uint_eq(world_figure(world, 0, "kv.records"), cases[_i].pairs);
    world_stop(&world);
}

TEST_CASE("weather", "ttl", .setup = setup, .teardown = teardown, .timeout_s = 300);

static void assert_ttl(uint64_t left_ms)
{
    ck_assert_uint_gt(left_ms, TTL_MS / 2);
    ck_assert_uint_le(left_ms, TTL_MS + 1);
}

TEST(test_ttl_passes_through_restore_dump_and_the_library)
{
    const struct madkv_effect put = {MADKV_DO_PUT, "new", 3, .life_ms = TTL_MS};
    char output[TEXT_BYTES];
    struct madkv *kv;
    struct madkv_item item;
    struct world *world = world_start(1);
    ck_assert_int_eq(run_admin(world, "restore %s/backup", directory, output), 0);
    ck_assert_uint_eq(world_figure(world, 0, "kv.records"), PAIRS);
    ck_assert_int_eq(run_admin(world, "dump --lives --prefix ttl", "", output), 0);
    const char *line = strstr(output, "PUT ttl v ");
    ck_assert_msg(line != NULL, "%s", output);
    assert_ttl(strtoull(line + strlen("PUT ttl v "), NULL, 10));
    madkv_open(&(struct madkv_options){.manager_addrs = world_managers(world)}, &kv, NULL);
    ck_assert_int_eq(madkv_check(kv, NULL, 0, &put, 1, &(struct madkv_checked){0}), MADKV_OK);
    ck_assert(madkv_next_item(kv, &item));
    assert_ttl(item.life_ms);
    madkv_close(&kv);
    world_stop(&world);
}
