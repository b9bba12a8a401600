/* A follower's conductor asks for the topology unprompted, stores it, and begins with it. */
#include "server/coordinator/conductor.h"

#include <stdio.h>

#include "tests/unit/support/test.h"

enum { CLUSTER = 7 };

static struct smr_role conductor;
static struct smr_out out;
static wire_time now;
static struct wire_writer stored; /* what was put last */
static unsigned put_count;

static void put(void *context, const struct wire_topology *topology)
{
    (void)context;
    wire_writer_clear(&stored);
    wire_topology_encode(topology, &stored);
    put_count++;
}

/* With what the last one stored. */
static void start(void)
{
    static const char *const managers[] = {"m:1"};
    const struct smr_config config = {.self = {.cluster = CLUSTER},
                                      .replica_count = 3,
                                      .seed = 1,
                                      .conducts = 1,
                                      .timing = smr_timing_default()};
    struct wire_topology topology;
    wire_topology_decode(wire_writer_span(&stored), &topology);
    conductor = conductor_new(&config, managers, 1);
    conductor_restore(conductor, &(struct topology_store){.put = put}, &topology);
    wire_topology_free(&topology);
}

static void stop(void)
{
    smr_out_free(&out);
    conductor.ops->destroy(conductor.self);
}

static void teardown(void)
{
    stop();
    wire_writer_free(&stored);
    put_count = 0;
}

/* Lets time pass until it asks the managers something, and returns the request's tag. */
static uint64_t await_question(void)
{
    for (;;) {
        smr_out_clear(&out);
        wire_time deadline = conductor.ops->deadline(conductor.self);
        ck_assert(deadline != WIRE_NEVER);
        now = deadline > now ? deadline : now + 1;
        conductor.ops->wake(conductor.self, now, &out);
        for (size_t i = 0; i < out.count; i++) {
            const struct wire_message *m = &out.effects[i].message;
            if (m->type == WIRE_MESSAGE_REQUEST && m->request.kind == WIRE_CALL_READ)
                return m->request.tag;
        }
    }
}

/* What the managers answer. */
struct answer {
    uint64_t cluster;    /* of the shape */
    uint32_t partitions; /* likewise */
    bool has_moved;      /* the manager is at moved:1 */
    bool is_cut;         /* the last byte is missing */
};

static void give(struct answer answer)
{
    const struct wire_seat moved = {.group = WIRE_GROUP_MANAGERS, .number = 1, .api = "moved:1"};
    struct wire_map map = {
        .cluster = answer.cluster, .server_rf = 1, .server_count = answer.partitions};
    struct wire_shape shape;
    struct wire_writer bytes = {0};
    map.servers = wire_calloc(map.server_count, sizeof *map.servers);
    for (uint32_t i = 0; i < map.server_count; i++)
        snprintf(map.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "s%u:1", (unsigned)i);
    wire_shape_of_map(&shape, &map);
    if (answer.has_moved)
        wire_seats_put(&shape.seats, &moved);
    wire_shape_answer_encode(&(struct wire_shape_answer){0}, &shape, &bytes);
    bytes.size -= answer.is_cut;
    struct wire_message m = {
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.role = WIRE_ROLE_API, .group = WIRE_GROUP_MANAGERS},
        .client = conductor_connection((struct client_endpoint){WIRE_GROUP_MANAGERS, 0})};
    m.reply.tag = await_question();
    m.payload = wire_writer_take(&bytes);
    conductor.ops->receive(conductor.self, now, &m, &out);
    wire_message_clear(&m);
    wire_writer_free(&bytes);
    wire_shape_free(&shape);
}

/* -1: there is no such figure. */
static int64_t figure(const char *name)
{
    struct wire_writer figures = {0};
    struct wire_figure found;
    conductor.ops->figures(conductor.self, now, &figures);
    bool is_there = wire_figure_find(wire_writer_span(&figures), name, &found);
    wire_writer_free(&figures);
    return is_there ? (int64_t)found.number : -1;
}

TEST_CASE("conductor", "topology", .teardown = teardown);

TEST(test_idle_follower_hears_of_a_resize_within_a_second_and_stores_only_changes)
{
    start();
    ck_assert_int_eq(figure("topology.partitions"), -1);
    give((struct answer){.cluster = CLUSTER, .partitions = 5});
    give((struct answer){.cluster = CLUSTER, .partitions = 5});
    ck_assert_uint_eq(put_count, 1);
    wire_time before = now;
    give((struct answer){.cluster = CLUSTER, .partitions = 2});
    ck_assert_int_le(now - before, WIRE_SECOND);
    ck_assert_uint_eq(put_count, 2);
    ck_assert_int_eq(figure("topology.partitions"), 2);
}

TEST(test_next_process_has_servers_and_managers_before_any_answers)
{
    start();
    give((struct answer){.cluster = CLUSTER, .partitions = 2, .has_moved = true});
    stop();
    start();
    ck_assert_str_eq(conductor_address(conductor, (struct client_endpoint){1, 0}), "s1:1");
    ck_assert_str_eq(conductor_address(conductor, (struct client_endpoint){WIRE_GROUP_MANAGERS, 1}),
                     "moved:1");
    ck_assert_int_eq(figure("topology.managers_reachable"), 0);
}

TEST(test_figures_tell_when_the_managers_fall_silent)
{
    start();
    give((struct answer){.cluster = CLUSTER, .partitions = 2});
    ck_assert_int_eq(figure("topology.managers_reachable"), 1);
    for (wire_time until = now + 7 * WIRE_SECOND; now < until; now += 100 * WIRE_MS)
        conductor.ops->wake(conductor.self, now, &out);
    ck_assert_int_eq(figure("topology.managers_reachable"), 0);
    ck_assert_int_ge(figure("topology.age_ms"), 7000);
}

TEST(test_shape_of_another_cluster_or_one_that_does_not_decode_is_not_taken)
{
    start();
    give((struct answer){.cluster = CLUSTER, .partitions = 2});
    give((struct answer){.cluster = CLUSTER + 1, .partitions = 3});
    give((struct answer){.cluster = CLUSTER, .partitions = 4, .is_cut = true});
    ck_assert_int_eq(figure("topology.malformed"), 1);
    ck_assert_int_eq(figure("topology.partitions"), 2);
    ck_assert_uint_eq(put_count, 1);
    give((struct answer){.cluster = CLUSTER, .partitions = 2});
    ck_assert_int_eq(figure("topology.malformed"), 0);
}
