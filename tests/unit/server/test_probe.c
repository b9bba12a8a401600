/* A leader's probe of other partitions, against made-up managers and partitions. */
#include <stdio.h>

#include "server/coordinator/probe.h"
#include "tests/unit/support/test.h"
#include "wire/base/figures.h"

enum { PARTITIONS_MAX = 12, OWN = 1, NOBODY = PARTITIONS_MAX };

static struct caller caller;
static struct probe probe;
static wire_time now;
static uint32_t partitions;            /* that the managers name */
static uint32_t silent;                /* the partition that answers nothing */
static enum wire_status status;        /* with which the others answer */
static unsigned reads[PARTITIONS_MAX]; /* that each got */

static void answer(const struct wire_message *request)
{
    static struct wire_map_server servers[PARTITIONS_MAX];
    struct wire_writer body = {0};
    uint32_t group = request->sender.group;
    struct wire_message m = {
        .type = WIRE_MESSAGE_REPLY,
        .sender = {.role = WIRE_ROLE_API, .cluster = request->sender.cluster, .group = group},
        .reply = {.tag = request->request.tag, .ballot.round = 1}};
    if (group == silent)
        return;
    if (group == WIRE_GROUP_MANAGERS) {
        for (uint32_t i = 0; i < partitions; i++)
            snprintf(servers[i].address, sizeof servers[i].address, "s%u:1", i);
        const struct wire_map map = {
            .cluster = 7, .server_rf = 1, .server_count = partitions, .servers = servers};
        wire_map_answer_encode(WIRE_MAP_OK, &map, &body);
    } else {
        reads[group]++;
        m.reply.status = (uint8_t)status;
    }
    m.payload = buf_copy(wire_writer_span(&body));
    caller_receive(&caller, now, (struct client_endpoint){group, 0}, &m);
    wire_message_clear(&m);
    wire_writer_free(&body);
}

static void pass(wire_time time)
{
    for (wire_time end = now + time; now < end; now += 50 * WIRE_MS) {
        struct smr_out out = {0};
        struct client_done done;
        caller_wake(&caller, now);
        probe_pump(&probe, now);
        while (caller_next(&caller, &done, &out))
            ck_assert(probe_hear(&probe, now, &done));
        for (size_t i = 0; i < out.count; i++)
            answer(&out.effects[i].message);
        smr_out_free(&out);
    }
}

static void lead(uint32_t partition_count, enum smr_reads how)
{
    partitions = partition_count;
    probe_init(&probe, &(struct smr_config){.self.group = OWN, .reads = how}, &caller);
    probe_lead(&probe, now, true);
}

/* 0: there is no such figure. */
static uint64_t figure(const char *name)
{
    struct wire_writer figures = {0};
    struct wire_figure found = {0};
    probe_figures(&probe, now, &figures);
    uint64_t number = wire_figure_find(wire_writer_span(&figures), name, &found) ? found.number : 0;
    wire_writer_free(&figures);
    return number;
}

static void setup(void)
{
    static const char *const managers[] = {"m:1"};
    now = WIRE_SECOND;
    silent = NOBODY;
    status = WIRE_STATUS_OK;
    memset(reads, 0, sizeof reads);
    caller_init(
        &caller,
        &(struct client_core_config){.managers = managers, .manager_count = 1, .follows = 7},
        WIRE_ROLE_GROUP);
}

static void teardown(void)
{
    caller_free(&caller);
}

TEST_CASE("probe", "probe", .setup = setup, .teardown = teardown);

/* Odd loop index: they are older, and refuse the read. */
TEST_LOOP(test_probe_asks_the_next_partitions_in_turn, 0, 2)
{
    status = _i == 0 ? WIRE_STATUS_OK : WIRE_STATUS_MALFORMED;
    lead(PARTITIONS_MAX, SMR_READS_LEASE);
    pass(2 * PROBE_EVERY * PROBE_NEIGHBOURS + WIRE_SECOND);
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++)
        ck_assert_uint_eq(reads[i], i > OWN && i <= OWN + PROBE_NEIGHBOURS ? 2 : 0);
    ck_assert_uint_eq(figure("probe.unanswered_ms"), 0);
}

TEST(test_probe_names_a_silent_partition_until_it_answers)
{
    silent = 2;
    lead(3, SMR_READS_LEASE);
    pass(PROBE_EVERY + 20 * WIRE_SECOND);
    ck_assert_uint_eq(figure("probe.partition"), 2);
    ck_assert_uint_eq(figure("probe.unanswered_ms"), 20000);
    silent = NOBODY;
    pass(PROBE_EVERY);
    ck_assert_uint_eq(figure("probe.unanswered_ms"), 0);
}

TEST(test_probe_of_a_former_leader_reports_nothing)
{
    silent = 2;
    lead(3, SMR_READS_LEASE);
    pass(2 * PROBE_EVERY);
    probe_lead(&probe, now, false);
    silent = NOBODY;
    pass(3 * PROBE_EVERY);
    ck_assert_uint_eq(figure("probe.unanswered_ms"), 0);
    ck_assert_uint_eq(reads[0], 0);
}

TEST(test_probe_writes_nothing_to_the_logs_of_an_idle_cluster)
{
    lead(3, SMR_READS_LOG);
    pass(3 * PROBE_EVERY);
    ck_assert_uint_eq(reads[0] + reads[2], 0);
}
