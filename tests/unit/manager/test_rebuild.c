/* When the managers' state may be rebuilt from two partitions of three servers. */
#include "manager/rebuild.h"

#include "tests/unit/manager/shape_stand.h"
#include "tests/unit/support/test.h"

enum { SERVERS = 6, EPOCH = 9 };

static struct wire_writer figures[SERVERS];
static struct rebuild_server servers[SERVERS];
static struct rebuild_output out;

/* The first figure of a name counts, so a test says its own before `decide` adds the usual ones. */
static void add_usual_figures(struct wire_writer *said, unsigned replica)
{
    wire_figure_number(said, "topology.rebuilds", 0);
    wire_figure_number(said, "topology.managers_reachable", 0);
    wire_figure_number(said, "topology.orders", shape.orders);
    wire_figure_text(said, "move.phase", "took");
    wire_figure_number(said, "kv.slots", 2048);
    wire_figure_number(said, "acceptor.electorate", 0);
    wire_figure_number(said, "acceptor.voters", 3);
    wire_figure_number(said, "acceptor.voters_before", 0);
    wire_figure_number(said, "acceptor.admitted", 1);
    wire_figure_text(said, "proposer.state", replica == 0 ? "leading" : "following");
    wire_figure_number(said, "chain.epoch", EPOCH);
    wire_figure_number(said, "chain.members", 3);
    wire_figure_number(said, "chain.position", 2 - replica);
    wire_figure_number(said, "chain.since_epoch", 1 + replica);
    wire_figure_number(said, "chain.whole", 1);
}

static void begin(enum wire_protocol protocol)
{
    features = WIRE_FEATURES_KNOWN;
    found(protocol, false);
    for (unsigned i = 0; i < SERVERS; i++) {
        shape.map.servers[i].birth = (struct wire_birth){.generation = 2, .nonce = 100 + i};
        servers[i] = (struct rebuild_server){.sender = {.cluster = CLUSTER,
                                                        .group = i / 3,
                                                        .replica = (wire_replica)(i % 3),
                                                        .birth = shape.map.servers[i].birth}};
    }
}

static void forget(void)
{
    wire_writer_free(&out.command);
    wire_shape_free(&out.shape);
}

static void end(void)
{
    forget();
    teardown();
}

/* silent: a bit for each server that does not answer. */
static enum rebuild_verdict decide(unsigned silent)
{
    struct wire_seat manager = {.group = WIRE_GROUP_MANAGERS, .api = "m:1", .p2p = "m:2"};
    const struct wire_seats managers = {&manager, 1};
    for (unsigned i = 0; i < SERVERS; i++) {
        add_usual_figures(&figures[i], i % 3);
        servers[i].figures =
            (silent >> i & 1) != 0 ? span_of(NULL, 0) : wire_writer_span(&figures[i]);
    }
    forget();
    enum rebuild_verdict verdict = rebuild(
        &(struct rebuild_input){&shape, &(struct wire_access){0}, servers, &managers}, &out);
    for (unsigned i = 0; i < SERVERS; i++)
        wire_writer_free(&figures[i]);
    return verdict;
}

/* Replaces the stand's machine by one that has applied the command. */
static void found_from_command(void)
{
    machine.ops->destroy(machine.self);
    machine = map_machine_new(NULL);
    wire_writer_clear(&body);
    wire_write_raw(&body, wire_writer_span(&out.command));
    run_at(0);
    ck_assert_uint_eq(partitions_in_use(), 2);
}

TEST_CASE("manager", "rebuild", .teardown = end);

TEST(test_each_server_must_answer_or_be_lost_and_a_lost_disk_never_returns)
{
    uint32_t seats;
    begin(WIRE_PROTOCOL_RAFT);
    ck_assert_int_eq(decide(1 << 1), REBUILD_NOT_NOW);
    ck_assert_ptr_nonnull(strstr(out.problem, "s0.1 does not answer"));
    servers[1].is_lost = servers[2].is_lost = true;
    ck_assert_int_eq(decide(1 << 1 | 1 << 2), REBUILD_UNSAFE);
    servers[2].is_lost = false;
    ck_assert_int_eq(decide(0), REBUILD_NOT_NOW);
    servers[0].sender.birth.generation++; /* registered after the directory's last news */
    ck_assert_int_eq(decide(1 << 1), REBUILD_OK);
    found_from_command();
    ck_assert(shape.managers.rebuilds == 1 && figure("map.managers") == 1);
    ck_assert(birth_equal(shape.map.servers[0].birth, servers[0].sender.birth));
    const struct wire_map_call lost = {
        .op = WIRE_MAP_REGISTER, .replica = 1, .birth = servers[1].sender.birth};
    ck_assert_int_eq(call_map(lost, &seats), WIRE_MAP_REBORN);
}

TEST(test_any_sign_of_a_change_or_of_living_managers_is_a_refusal)
{
    static const struct {
        const char *figure;
        uint64_t value;
    } signs[] = {{"topology.managers_reachable", 1},
                 {"topology.orders", 1},
                 {"topology.rebuilds", 1},
                 {"keys.version", 1},
                 {"kv.slots", 2047},
                 {"acceptor.electorate", 1},
                 {"acceptor.voters", 5},
                 {"acceptor.voters_before", 1}};
    begin(WIRE_PROTOCOL_MULTIPAXOS);
    ck_assert_int_eq(decide(0), REBUILD_OK);
    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++) {
        wire_figure_number(&figures[4], signs[i].figure, signs[i].value);
        ck_assert_msg(decide(0) == REBUILD_NOT_NOW, "%s", signs[i].figure);
    }
    wire_figure_text(&figures[4], "move.phase", "offers");
    ck_assert_int_eq(decide(0), REBUILD_NOT_NOW);
    wire_figure_text(&figures[3], "proposer.state", "following");
    ck_assert_int_eq(decide(0), REBUILD_NOT_NOW);
    servers[4].sender.birth.generation--;
    ck_assert_int_eq(decide(0), REBUILD_NOT_NOW);
    wish(1);
    ck_assert_int_eq(decide(0), REBUILD_UNSAFE);
}

TEST(test_refusal_names_the_server_whose_directory_would_mend_it)
{
    begin(WIRE_PROTOCOL_MULTIPAXOS);
    wire_figure_number(&figures[4], "topology.orders", 1);
    ck_assert_int_eq(decide(0), REBUILD_NOT_NOW);
    ck_assert_str_eq(out.newer, "s1.1");
    wire_figure_number(&figures[4], "topology.managers_reachable", 1);
    ck_assert_int_eq(decide(0), REBUILD_NOT_NOW);
    ck_assert_str_eq(out.newer, "");
}

TEST(test_chain_is_rebuilt_only_if_all_its_replicas_still_know_it)
{
    begin(WIRE_PROTOCOL_CHAIN);
    wire_figure_number(&figures[1], "chain.epoch", 0);
    ck_assert_int_eq(decide(0), REBUILD_UNSAFE);
    wire_figure_number(&figures[1], "chain.epoch", EPOCH + 1);
    ck_assert_int_eq(decide(0), REBUILD_NOT_NOW);
    servers[1].is_lost = true;
    ck_assert_int_eq(decide(1 << 1), REBUILD_UNSAFE);
    servers[1].is_lost = false;
    ck_assert_int_eq(decide(0), REBUILD_OK);
    found_from_command();
    const struct wire_chain *chain = map_machine_chain(machine, 1);
    ck_assert(chain->epoch == EPOCH && chain->count == 3);
    ck_assert(chain->members[0].replica == 2 && chain->members[0].since == 3);
}
