/* What manager 0 does with its directory, by what its peers and the servers answer. */
#include "manager/starter/starter.h"

#include "tests/unit/support/test.h"

enum { CLUSTER = 7, HASH = 9 };

static const struct wire_birth disk = {.generation = 1, .nonce = 77};
static struct wire_map_server server = {.address = "s:1"};
static struct founding founding;
static struct wire_shape shape;
static struct starter starter;

/* The nodes that answer; cluster 0: none does. */
static struct {
    uint64_t peers;              /* the hash of managers 1 and 2, at "1:2" and "2:2" */
    struct wire_sender original; /* at "m:1", where they find manager 0 */
    uint64_t servers;            /* the cluster at "s:1" ... */
    uint64_t rebuilds;           /* ... and how often its managers were rebuilt */
} world;

static void setup(void)
{
    memset(&world, 0, sizeof world);
    founding = (struct founding){.map = {.server_rf = 1, .server_count = 1, .servers = &server}};
    shape = (struct wire_shape){0};
}

static void teardown(void)
{
    starter_free(&starter);
}

static void answer(const char *address, struct client_status *status)
{
    wire_writer_free(&status->figures);
    *status = (struct client_status){0};
    if (address[0] == 's') {
        status->sender = (struct wire_sender){.cluster = world.servers, .role = WIRE_ROLE_API};
        wire_figure_number(&status->figures, "topology.rebuilds", world.rebuilds);
    } else if (address[0] == 'm') {
        status->sender = world.original;
    } else if (address[0] == '1' || address[0] == '2') {
        status->sender = (struct wire_sender){.cluster = world.peers,
                                              .group = WIRE_GROUP_MANAGERS,
                                              .replica = (wire_replica)(address[0] - '0')};
        wire_figure_text(&status->figures, "manager_0.address", "m:1");
    }
    status->error = status->sender.cluster == 0 ? WIRE_FAILED : WIRE_OK;
}

/* With an empty directory. */
static void begin(uint8_t managers)
{
    const struct start_flags flags = {
        .replica_count = managers,
        .peers = {NULL, managers > 1 ? "1:2" : NULL, managers > 1 ? "2:2" : NULL},
        .backer_path = "d",
        .founding = &founding,
        .shape = &shape};
    starter_free(&starter);
    starter_init(&starter, &flags, 1);
    starter.identity.topology = HASH;
}

static void begin_as_voter(void)
{
    begin(3);
    starter.identity.birth = disk;
    starter.state.admitted = true;
}

static void begin_rebuilt(uint8_t managers)
{
    shape.map = founding.map;
    shape.map.cluster = CLUSTER;
    shape.managers = (struct wire_managers){.version = 1, .rebuilds = 1};
    shape.managers.electorate.voters = managers;
    begin(managers);
    starter.is_rebuilt = true;
}

/* Returns the exit status; OK: it serves. */
static enum wire_exit run(void)
{
    enum start_task task;
    while ((task = starter_step(&starter)) < START_SERVE) {
        for (uint32_t i = 0; task == START_ASK && i < starter.address_count; i++)
            answer(starter.addresses[i] == NULL ? "" : starter.addresses[i], &starter.answers[i]);
    }
    return task == START_SERVE ? WIRE_EXIT_OK : starter.status;
}

static void let_original_run(struct wire_birth birth)
{
    world.peers = HASH;
    world.original =
        (struct wire_sender){.cluster = HASH, .group = WIRE_GROUP_MANAGERS, .birth = birth};
}

TEST_CASE("starter", "starter", .setup = setup, .teardown = teardown);

TEST(starter_admits_only_a_manager_that_is_alone)
{
    begin(1);
    ck_assert(run() == WIRE_EXIT_OK && starter.state.admitted);
    ck_assert_uint_eq(starter.identity.birth.generation, 1);
    begin(3);
    ck_assert(run() == WIRE_EXIT_OK && !starter.state.admitted && !starter.has_predecessor);
}

TEST(starter_bootstraps_no_cluster_over_running_servers)
{
    world.servers = CLUSTER;
    begin(1);
    ck_assert_int_eq(run(), WIRE_EXIT_IDENTITY);
    begin(3);
    ck_assert(run() == WIRE_EXIT_OK && starter.has_predecessor);
}

TEST(starter_awaits_the_order_to_bootstrap_only_without_any_sign_of_a_cluster)
{
    begin(1);
    starter.flags.awaits_bootstrap = true;
    ck_assert(run() == WIRE_EXIT_OK && starter.awaits_bootstrap && !starter.state.admitted);
    begin_as_voter();
    starter.flags.awaits_bootstrap = true;
    ck_assert(run() == WIRE_EXIT_OK && !starter.awaits_bootstrap);
    world.servers = CLUSTER;
    begin(3);
    starter.flags.awaits_bootstrap = true;
    ck_assert(run() == WIRE_EXIT_OK && !starter.awaits_bootstrap && starter.has_predecessor);
    begin_rebuilt(1);
    starter.flags.awaits_bootstrap = true;
    ck_assert(run() == WIRE_EXIT_OK && starter.state.admitted);
}

TEST(starter_without_a_directory_bootstraps_its_cluster_again)
{
    world.servers = founding_hash(&founding);
    begin(1);
    ck_assert(run() == WIRE_EXIT_OK && starter.state.admitted);
}

TEST(starter_joins_a_group_that_has_grown_from_one)
{
    shape.map.cluster = CLUSTER;
    shape.managers = (struct wire_managers){.version = 2, .electorate.voters = 3};
    begin(1);
    starter.identity.keepers = 3;
    ck_assert(run() == WIRE_EXIT_OK && starter.has_predecessor && !starter.state.admitted);
    ck_assert_uint_eq(starter.state.electorate.voters, 3);
}

TEST(starter_refuses_first_flags_that_a_majority_contradicts)
{
    world.peers = HASH + 1;
    begin(3);
    ck_assert_int_eq(run(), WIRE_EXIT_TOPOLOGY);
    ck_assert_uint_eq(starter.identity.birth.generation, 0);
}

TEST(starter_rebuilds_only_for_servers_that_wait_for_it)
{
    begin_rebuilt(1);
    ck_assert_int_eq(run(), WIRE_EXIT_IDENTITY);
    world.servers = CLUSTER;
    begin_rebuilt(1);
    ck_assert(run() == WIRE_EXIT_OK && starter.state.admitted);
    world.rebuilds = 1;
    begin_rebuilt(3);
    ck_assert(run() == WIRE_EXIT_OK && starter.has_predecessor);
}

TEST(starter_refuses_a_directory_from_before_a_rebuild)
{
    world.servers = CLUSTER;
    world.rebuilds = 1;
    begin_as_voter();
    ck_assert_int_eq(run(), WIRE_EXIT_IDENTITY);
    founding.rebuilds = 1;
    begin_as_voter();
    ck_assert_int_eq(run(), WIRE_EXIT_OK);
}

TEST(starter_refuses_a_clone)
{
    world.peers = HASH;
    begin_as_voter();
    ck_assert_int_eq(run(), WIRE_EXIT_OK);
    let_original_run(disk);
    begin_as_voter();
    ck_assert_int_eq(run(), WIRE_EXIT_IDENTITY);
    begin_as_voter();
    starter.is_in_doubt = true;
    ck_assert_int_eq(run(), WIRE_EXIT_OK);
}

TEST(starter_replaces_another_disk_that_still_runs)
{
    let_original_run((struct wire_birth){.generation = 1, .nonce = 5});
    begin_as_voter();
    ck_assert_int_eq(run(), WIRE_EXIT_OK);
}
