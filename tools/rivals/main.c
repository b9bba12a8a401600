/* madkv-rivals: the load of madkv-bench for other stores. tools/rivals/run starts those and reads
 * what this prints. */
#include <arpa/inet.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>

#include "tools/bench/ranges.h"
#include "tools/bench/run.h"
#include "tools/rivals/rival.h"
#include "wire/cli/flags.h"
#include "wire/cli/say.h"
#include "wire/kv/check.h"

enum { LOADERS = 100 };

static const struct rival_protocol *const PROTOCOLS[] = {&rival_etcd, &rival_nats, &rival_redis,
                                                         &rival_zookeeper};

/* What the command line says. */
static struct arguments {
    const char *protocol, *host, *workload, *seconds, *histogram;
    uint64_t port, clients, records, ttl_ms, seed;
    bool load, ranges, transfers, burst, reconnect;
} given = {.host = "127.0.0.1", .workload = "a", .seconds = "5", .clients = 1, .seed = 1};

static const struct wire_flag FLAGS[] = {
    {.name = "protocol",
     .argument = "etcd|nats|redis|zookeeper",
     .help = "what the store speaks",
     .text = &given.protocol,
     .required = true},
    {.name = "host", .argument = "IPV4", .help = "where its leader is", .text = &given.host},
    {.name = "port",
     .argument = "PORT",
     .help = "its port there",
     .number = &given.port,
     .min = 1,
     .max = UINT16_MAX,
     .required = true},
    {.name = "workload",
     .argument = "a..f|w|FILE",
     .help = "what to ask for; scans only of etcd",
     .text = &given.workload},
    {.name = "clients",
     .argument = "N",
     .help = "clients, each with a connection and one call in flight",
     .number = &given.clients,
     .min = 1,
     .max = 10000},
    {.name = "records",
     .argument = "N",
     .help = "records in the store; 0: as the workload says",
     .number = &given.records,
     .max = UINT32_MAX},
    {.name = "seconds", .argument = "S", .help = "end after so long", .text = &given.seconds},
    {.name = "burst", .help = BENCH_BURST_HELP, .on = &given.burst},
    {.name = "reconnect", .help = BENCH_RECONNECT_HELP, .on = &given.reconnect},
    {.name = "ranges", .help = "etcd: " BENCH_RANGES_HELP, .on = &given.ranges},
    {.name = "transfers", .help = "etcd: an UPDATE moves 1 between two of --records accounts", .on = &given.transfers},
    {.name = "ttl_ms",
     .argument = "MS",
     .help = "etcd and Redis: " BENCH_TTL_HELP,
     .number = &given.ttl_ms,
     .max = WIRE_LIFE_MS_MAX},
    {.name = "seed",
     .argument = "N",
     .help = "seed of the random choices",
     .number = &given.seed,
     .max = INT64_MAX},
    {.name = "histogram",
     .argument = "FILE",
     .help = "write the latency histograms to this file",
     .text = &given.histogram},
    {.name = "load", .help = "only write the records, which are not there yet", .on = &given.load},
};

static const struct wire_program PROGRAM = {
    .name = "madkv-rivals",
    .purpose = "Measures another store with YCSB's workloads, as madkv-bench does MadKV. Prints a "
               "line of JSON.",
    .more = "`just bench-rivals` starts the stores and runs this. Exit status: 0 done, 1 it went "
            "wrong, 2 usage\n",
    .flags = FLAGS,
    .flag_count = sizeof FLAGS / sizeof FLAGS[0],
};

static struct rival_target parse_target(void)
{
    struct rival_target target = {.address_size = sizeof(struct sockaddr_in)};
    struct sockaddr_in *address = (struct sockaddr_in *)&target.address;
    for (size_t i = 0; i < sizeof PROTOCOLS / sizeof PROTOCOLS[0]; i++) {
        if (strcmp(PROTOCOLS[i]->name, given.protocol) == 0)
            target.protocol = PROTOCOLS[i];
    }
    if (target.protocol == NULL)
        wire_flags_fail(&PROGRAM, "protocol", given.protocol, "etcd, nats, redis or zookeeper");
    if ((given.ranges || given.transfers) && target.protocol != &rival_etcd)
        wire_flags_fail(&PROGRAM, "protocol", given.protocol, "etcd with --ranges or --transfers");
    if (given.ttl_ms > 0 && target.protocol != &rival_etcd && target.protocol != &rival_redis)
        wire_flags_fail(&PROGRAM, "protocol", given.protocol, "etcd or redis with --ttl_ms");
    if (given.ttl_ms > 0 && (given.ranges || given.transfers))
        wire_flags_fail(&PROGRAM, "ttl_ms", "it and --transfers or --ranges", "only one of them");
    if (given.transfers && given.records < 2)
        wire_flags_fail(&PROGRAM, "records", given.records == 0 ? "0" : "1", "at least 2 accounts for --transfers");
    address->sin_family = AF_INET;
    address->sin_port = htons((uint16_t)given.port);
    if (inet_pton(AF_INET, given.host, &address->sin_addr) != 1)
        wire_flags_fail(&PROGRAM, "host", given.host, "an IPv4 address, such as 127.0.0.1");
    return target;
}

static void parse_workload(struct ycsb_workload *workload)
{
    struct ycsb_problem problem;
    if (ycsb_workload_find(given.workload, workload, &problem) != WIRE_OK)
        wire_flags_fail(&PROGRAM, "workload", given.workload, "%s", problem.text);
    if (workload->shares[YCSB_SCAN] > 0 && strcmp(given.protocol, "etcd") != 0)
        wire_flags_fail(&PROGRAM, "workload", given.workload, "one without scans");
    if (given.records > 0)
        workload->record_count = given.records;
}

int main(int argc, char **argv)
{
    struct ycsb_workload workload;
    struct bench_result result = {0};
    struct bench_tally total;
    char why[BENCH_WHY_BYTES];
    wire_flags_parse(&PROGRAM, argc, argv);
    const struct rival_target target = parse_target();
    parse_workload(&workload);
    wire_time duration = wire_flags_seconds(&PROGRAM, "seconds", given.seconds, BENCH_SECONDS_MIN);
    wire_say_as("madkv-rivals", NULL);
    signal(SIGPIPE, SIG_IGN);
    struct bench_plan plan = {.open = rival_open,
                              .opener = &target,
                              .workload = &workload,
                              .clients = given.load ? LOADERS : given.clients,
                              .threads = 1,
                              .depth = 1,
                              .seed = given.seed,
                              .ttl_ms = given.ttl_ms,
                              .value_bytes = given.ranges ? BENCH_RANGES_VALUE_BYTES : ycsb_workload_record_bytes(&workload),
                              .ranges = given.ranges,
                              .transfers = given.transfers,
                              .is_burst = given.burst,
                              .reconnects = given.reconnect,
                              .load = given.load,
                              .ops = given.load ? workload.record_count : 0,
                              .duration = given.load ? 0 : duration};
    plan.keys = given.load ? NULL : ycsb_keys_new(&workload);
    enum bench_end ended = bench_run(&plan, NULL, &result, why);
    if (plan.keys != NULL)
        ycsb_keys_destroy(&plan.keys);
    if (ended != BENCH_DONE)
        wire_say("%s: %s", given.protocol, why);
    bench_result_total(&result, &total);
    const struct bench_about about = {.workload = given.workload,
                                      .clients = plan.clients,
                                      .records = workload.record_count,
                                      .value_bytes = plan.value_bytes};
    bench_result_print_json(&result, &about, stdout);
    if (given.histogram != NULL && !bench_result_write_histogram(&result, given.histogram))
        return 1;
    return ended == BENCH_DONE && total.errors == 0 && total.missing == 0 ? 0 : 1;
}
