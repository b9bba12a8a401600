#include <stdio.h>

#include "tests/sim/sim_features.h"
#include "tests/sim/sim_scripts.h"

enum { VARIED_LIVES = 300, VARIED_DENSE_LIVES = 700 }; /* per thousand */

const char *sim_only_scenario;

/* --- extremes --------------------------------------------------------------------------------- */

/* Many clients ask for far more than the replicas take. */
static void overload(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    sim->happenings->overloads++;
    sim->client_count_max = SIM_CLIENTS_MAX;
    sim->weather.api_calls_max = sim_draw_between(sim, "calls of an overload", 1, 24);
    work->key_count = (int)sim_draw_between(sim, "keys of an overload", 60, SIM_KEYS_MAX);
    work->pipelined = 900;
    work->pipeline_max = 120;
    work->calls_min = 60;
    work->calls_more = 100;
    work->think_max = WIRE_MS;
}

/* A replica that was away for a second is far behind. If its peers do not hold the log for long, it
 * is far behind again by the time its snapshot has come. */
static void long_log(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    struct smr_checkpointing *limits = &sim->weather.checkpointing;
    sim->happenings->long_lives++;
    work->key_count = (int)sim_draw_between(sim, "keys of a long log", 20, 60);
    work->pipelined = 900;
    work->pipeline_max = 24;
    work->calls_min = 150;
    work->calls_more = 450;
    work->think_max = 20;
    sim->weather.delay_max = 300;
    sim->weather.commit_max = 200;
    sim->weather.replay = 0;
    if (sim->weather.has_small_limits) {
        limits->tail_slots = 0;
        limits->tail_bytes = sim_draw_between(sim, "tail of a long log", 1, 1000);
        limits->hold_bytes = sim_draw_between(sim, "hold of a long log", 500, 8500);
        limits->piece_bytes = 30;
    }
}

/* A replica that was away all along gets more slots than it keeps in memory while they are not
 * durable. Clients have few calls open, so that batches are small. */
static void very_long_log(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    long_log(sim);
    sim->client_count_max = 2;
    work->swaps = work->absent = true;
    work->pipelined = 1000;
    work->pipeline_max = 6;
    work->calls_min = 3500;
    work->calls_more = 1000;
    sim->weather.kinds = 0;
    sim->weather.loss = sim->weather.straggle = sim->weather.stall = sim->weather.hiccups = 0;
}

/* Values are so large that a Promise comes in chunks, and that a leader spares a slow acceptor. */
static void large_values(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    work->swaps = false;
    work->large = sim_draw_between(sim, "share of large values", 200, 600);
    work->key_count = 30;
    work->pipelined = 1000;
    work->pipeline_max = 16;
    work->calls_min = 10;
    work->calls_more = 30;
    work->think_max = WIRE_MS;
    sim->weather.kinds |= sim_kinds_cuts;
    sim->weather.fault_gap = 500 * WIRE_MS;
    sim->weather.commit_max = 40 * WIRE_MS;
    sim->weather.replay = 0;
    sim->weather.short_reigns = sim_draws(sim, "short reigns amid large values", 600);
}

/* Clients send more bytes at once than a replica may have on their way to a peer. */
static void flood(struct sim *sim)
{
    large_values(sim);
    sim->client_count_max = SIM_CLIENTS_MAX;
    sim->workload.large = 1000;
    sim->workload.calls_more = 6;
    sim->workload.guarded = 0;
    sim->weather.short_reigns = !sim->chain; /* the next leader finds them in open slots */
}

/* Many clients send transactions and pipelined writes to the same few keys. */
static void hot_keys(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    sim->client_count_max = SIM_CLIENTS_MAX;
    work->swaps = false;
    work->accounts_apart = true;
    work->guarded = work->pipelined = 900;
    work->pipeline_max = 24;
    work->calls_min = work->calls_more = 40;
    work->think_max = WIRE_MS;
}

/* Functions read beside many quick writers, and some marks come late. */
static void snapshots(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    hot_keys(sim);
    work->random_only = true;
    work->guarded = 1000;
    work->functions = 300;
    work->pipeline_max = 2;
    sim->weather.straggle = 30;
    sim->weather.old = 0;
}

/* Replicas crash often, and come back on damaged or empty disks. */
static void bad_disks(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    w->kinds = sim_kind_of("crash") | sim_kind_of("crash_reborn") | sim_kind_of("damage_record") |
               sim_kind_of("damage_base");
    w->fault_gap = 400 * WIRE_MS;
    w->wipes = sim_draws(sim, "wipes of bad disks", 600) ? 600 : 0;
}

/* The operator changes the number of partitions in a cluster that is well enough to follow. It
 * forgets to start servers, and starts others without a directory. */
static void careless_operator(struct sim *sim)
{
    sim->admin.changes_partitions = sim->admin.forgets = sim->admin.omits_directory = true;
    sim->weather.old = 0;
    sim->weather.loss /= 4;
}

/* Leaders lose office and win it back at once, amid old votes. */
static void quick_elections(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    w->varies.step_down = false;
    w->timing.step_down = 150 * WIRE_MS;
    w->timing.silence_min = 100 * WIRE_MS;
    w->timing.silence_max = 250 * WIRE_MS;
    w->timing.ask = 100 * WIRE_MS;
    w->kinds = sim_kinds_cuts; /* a restart would keep them from office for a second */
    w->replay = 300;
    w->replay_gap = 5 * WIRE_MS;
    w->fault_gap = 300 * WIRE_MS;
}

/* Replicas are at any distance that the product allows, and anything may go wrong. */
static void far(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->moved_lives++;
    sim_weather_ship_timing(sim, sim_draw_time(sim, "distance", 1, 6, SMR_FAR_MAX / 6));
    w->own_leases = w->session_count_max = 0; /* no client has the time to reopen its session */
    if (w->has_small_limits)
        w->checkpointing.piece_bytes = 4000; /* each takes a round trip */
}

/* All managers are lost. A chain can be rebuilt only if none of its servers dies meanwhile. */
static void lost_managers(struct sim *sim)
{
    sim->admin.loses_managers = true;
    sim->weather.loss /= 4;
    if (!sim->chain)
        return;
    sim->weather.kinds &= sim_kinds_cuts;
    sim->weather.amid_fetch = sim->weather.old = 0;
    sim->workload.absent = false;
}

/* The operator rebuilds the managers, and then does all that it can. The other order is rare,
 * because a rebuild is refused amid a change. */
static void rebuilt_managers(struct sim *sim)
{
    lost_managers(sim);
    sim->admin.rebuilds_first = true;
    sim->workload.absent = false;
    sim->weather.fault_gap = 3 * WIRE_SECOND;
    sim->weather.old = sim->weather.wipes = 0;
}

/* --- lives in which little goes wrong --------------------------------------------------------- */

/* The timing is that of real clusters, and nothing goes wrong at random. */
static void quiet(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim_weather_ship_timing(sim, 0);
    w->loss = w->duplication = w->corruption = w->inproc_loss = w->replay = 0;
    w->straggle = w->stall = w->hiccups = w->buffering = w->long_saves = w->amid_join = 0;
    w->work = 0;
    w->hunts_leaders = sim->workload.absent = false;
}

/* For a life that does not promise how soon a call is answered, or who leads. */
static void quiet_but_for_hedging(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    bool is_hasty = w->is_hasty, hunts_leaders = w->hunts_leaders;
    quiet(sim);
    w->is_hasty = is_hasty;
    w->hunts_leaders = hunts_leaders;
}

/* Leaders' disks stall, one after the other, under calls that last as long as the faults. In some lives they are so rare
 * that a group rests between two. */
static void stalls(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->stall_lives++;
    quiet(sim);
    w->stalls_only = true;
    w->kinds = sim_kinds_stalls;
    w->fault_gap = 4 * WIRE_SECOND;
    w->old = 0; /* an older program gives its peers nothing to compare with */
    w->commit_max = 10 * WIRE_MS;
    sim->workload.calls_min = 250;
    sim->workload.think_max = 120 * WIRE_MS;
    if (sim_draws(sim, "rests amid stalls", 250)) {
        sim->workload.calls_min = sim->workload.calls_more = 1;
        sim->workload.think_max = 20 * WIRE_SECOND;
    }
}

/* The operator replaces each machine in turn, under clients that began before. Some call seldom. */
static void new_machines(struct sim *sim)
{
    quiet(sim);
    sim->admin.replaces = sim->admin.replaces_all = true;
    sim->admin.left_host = -1;
    sim->weather.kinds = 0;
    sim->weather.wipes = sim->weather.old = 0;
    sim->workload.think_max = sim_draw_time(sim, "pause among new machines", 1, 8, WIRE_SECOND);
    sim->workload.calls_min = (int)(60 * WIRE_SECOND / sim->workload.think_max);
    sim->workload.calls_more = 1;
    sim->workload.pipelined = 0;
}

/* The disks of all servers are nearly full now and then. */
static void full_disks(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    quiet(sim);
    w->fills_only = true;
    w->kinds = sim_kinds_fills;
    w->fault_gap = 3 * WIRE_SECOND;
    w->wipes = w->old = w->session_count_max = 0;
    sim->workload.swaps = false;
    sim->workload.guarded = SIM_GUARDED_CALLS;
    sim->workload.calls_min = 100;
}

static void no_faults(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->calm_lives++;
    quiet(sim);
    w->kinds = 0;
    w->wipes = w->old = w->own_leases = w->session_count_max = 0;
    w->lie_gap = 0;
    w->delay_max = 300;
    w->commit_max = 1000;
    sim->client_count_max = 3;
    sim->workload.swaps = false;
}

/* Clients read pairs that expire while little else is ordered. */
static void expiry(struct sim *sim)
{
    no_faults(sim);
    sim->workload.peeks_only = true;
    sim->workload.guarded = 1000;
    sim->workload.calls_min = 100;
}

/* A part of one machine is slow (sim_slow.h). */
static void slow_machine(struct sim *sim)
{
    no_faults(sim);
    sim->weather.slow_only = true;
    sim->weather.amid_fetch = 0;
    sim->workload.key_count = 30;
    sim->workload.calls_min = 250;
}

/* The link between two machines stays cut (sim_links.h). */
static void cut_link(struct sim *sim)
{
    no_faults(sim);
    sim->weather.cut_only = true;
    sim->weather.amid_fetch = 0;
    sim->workload.calls_min = 200;
    sim->workload.think_max = 250 * WIRE_MS;
}

/* A crowd comes and goes (sim_burst.h). Appliers are slow and tables small, so that few calls make one. */
static void burst(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    no_faults(sim);
    w->burst_only = true;
    w->work = sim_draw_time(sim, "work in a burst", 4, 8, WIRE_MS);
    w->api_calls_max = 16;
    w->has_small_limits = false; /* else checkpoints would bind, and not the appliers */
    w->checkpointing = smr_checkpointing_default();
    w->amid_fetch = 0;
    sim->client_count_max = SIM_CLIENTS_MAX;
    sim->workload = (struct sim_workload){.key_count = SIM_KEYS_MAX,
                                          .swaps = true,
                                          .calls_min = 1,
                                          .calls_more = 1,
                                          .think_max = WIRE_MS};
}

/* Leaders die, one after the other. */
static void deaths(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->deaths_lives++;
    quiet(sim);
    w->deaths_only = true;
    w->kinds = sim_kinds_deaths;
    w->fault_gap = 5 * WIRE_SECOND;
    w->wipes = 0;
}

/* Likewise, among replicas that are far from each other (sim_far.c). */
static void far_deaths(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->far_lives++;
    deaths(sim);
    sim_weather_ship_timing(sim, sim_draw_time(sim, "distance", 1, 3, 50 * WIRE_MS));
    w->delay_max = 300;
    w->commit_max = 10 * WIRE_MS;
    w->old = w->own_leases = w->session_count_max = 0;
    w->lie_gap = 0;
}

/* Every disk is slow all the time, and leaders die. */
static void slow_disks(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->slow_disk_lives++;
    quiet_but_for_hedging(sim);
    w->is_hasty = false; /* contested slots would take seconds */
    w->kinds = sim_kinds_deaths;
    w->fault_gap = 8 * WIRE_SECOND;
    w->wipes = 0;
    w->session_count_max = 0; /* no client has the time to reopen its session */
    w->commit_min = sim_draw_time(sim, "slow commit", 200, 400, WIRE_MS);
    sim->workload.calls_min = 10;
    sim->workload.calls_more = 20;
}

/* Links take long for large values, and the messages behind them wait. */
static void thin_links(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->slow_link_lives++;
    large_values(sim);
    quiet_but_for_hedging(sim);
    w->kinds = sim_kinds_deaths;
    w->fault_gap = 8 * WIRE_SECOND;
    w->commit_max = WIRE_MS;
    w->short_reigns = false;
    w->bandwidth = sim_draw_between(sim, "thin link", 5000, 15000);
}

/* Each leader is cut off from some replicas as soon as it leads, and another one soon has its
 * place. So logs end in entries of many terms, each on few replicas (Ongaro and Ousterhout's
 * figures 7 and 8). */
static void short_reigns(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->short_reign_lives++;
    quiet_but_for_hedging(sim);
    w->short_reigns = true;
    w->kinds = sim_draws(sim, "cuts amid short reigns", 500) ? sim_kinds_cuts : 0;
    w->wipes = 0;
    w->loss = sim_draw_between(sim, "loss amid short reigns", 100, 400);
    w->timing.step_down = 300 * WIRE_MS;
    w->timing.lease = 50 * WIRE_MS;
    w->timing.silence_min = 100 * WIRE_MS;
    w->timing.silence_max = 300 * WIRE_MS;
    w->timing.ask = 50 * WIRE_MS;
    w->timing.heartbeat = w->timing.turn = 20 * WIRE_MS;
    sim->workload.calls_min = 100;
}

/* The life of --fault: that goes wrong once, and nothing else. People read these lives to learn a
 * protocol, so its leaders do not wait on purpose, and replicas ping only to find a stalled disk. */
static void lesson(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->scenario = sim_only_fault;
    sim_operator_draw_lesson(sim);
    w->kinds = sim_kind_of(sim_only_fault);
    w->timing.own_vote = w->timing.gather = w->timing.company = w->lazy = 0;
    if (w->kinds != sim_kinds_stalls)
        w->timing.ping = 0;
    w->commit_min = 50;
    w->delay_max = w->commit_max = 1000;
    w->allow_admin = true;
    sim->client_count_max = 2;
    sim->workload = (struct sim_workload){.key_count = 3,
                                          .calls_min = 150,
                                          .calls_more = 1,
                                          .pipeline_max = 1,
                                          .think_max = 60 * WIRE_MS};
    if (sim_scene != NULL)
        sim_scene_draw(sim);
    if (sim_script != NULL)
        sim_script_draw(sim);
}

/* --- the table -------------------------------------------------------------------------------- */

enum {
    OPERATED = 1, /* the operator may change the machines */
    ELECTED = 2,  /* it does not fit chains */
    VARIED = 4,   /* its settings are never the shipped ones */
    DENSE = 8,    /* rare features are as likely as the others, so that all pairs meet */
    MIXED = 16,   /* it keeps the small doses of what other scenarios take to an extreme */
};

/* A life has the first one that it draws. */
static const struct scenario {
    const char *name;
    unsigned lives; /* that draw it, per thousand */
    unsigned traits;
    void (*shape)(struct sim *sim); /* changes what the life has drawn; or NULL */
} scenarios[] = {
    {"dense", 80, OPERATED | MIXED | DENSE, NULL},
    {"overload", 50, OPERATED, overload},
    {"long_log", 45, OPERATED, long_log},
    {"very_long_log", 3, 0, very_long_log},
    {"large_values", 30, OPERATED, large_values},
    {"flood", 35, 0, flood},
    {"bad_disks", 80, 0, bad_disks},
    {"careless_operator", 35, OPERATED | MIXED, careless_operator},
    {"quick_elections", 70, OPERATED | MIXED | VARIED, quick_elections},
    {"short_reigns", 100, OPERATED | ELECTED | VARIED, short_reigns},
    {"far", 50, OPERATED, far},
    {"lost_managers", 90, MIXED, lost_managers},
    {"rebuilt_managers", 35, OPERATED | MIXED | DENSE | ELECTED, rebuilt_managers},
    {"new_machines", 20, 0, new_machines},
    {"stalls", 30, 0, stalls},
    {"full_disks", 35, 0, full_disks},
    {"expiry", 20, 0, expiry},
    {"slow_machine", 75, 0, slow_machine},
    {"deaths", 25, ELECTED, deaths},
    {"far_deaths", 25, ELECTED, far_deaths},
    {"slow_disks", 25, ELECTED, slow_disks},
    {"thin_links", 25, ELECTED, thin_links},
    {"cut_link", 60, 0, cut_link},
    {"hot_keys", 80, OPERATED, hot_keys},
    {"snapshots", 50, OPERATED, snapshots},
    {"burst", 60, 0, burst},
    {"mixture", 1000, OPERATED | MIXED, NULL},
};

enum { COUNT = sizeof scenarios / sizeof scenarios[0] };

bool sim_scenario_exists(const char *name)
{
    for (int i = 0; i < COUNT; i++) {
        if (strcmp(scenarios[i].name, name) == 0)
            return true;
    }
    return false;
}

static bool is_drawn(const struct sim *sim, const struct scenario *scenario)
{
    char name[64]; /* a feature may have the scenario's name */
    snprintf(name, sizeof name, "scenario %s", scenario->name);
    if (sim->chain && (scenario->traits & ELECTED) != 0)
        return false;
    return sim_only_scenario != NULL ? strcmp(scenario->name, sim_only_scenario) == 0
                                     : sim_draws(sim, name, scenario->lives);
}

void sim_scenario_draw(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    const struct scenario *scenario = scenarios;
    sim_weather_ship(sim);
    if (sim_only_fault != NULL) {
        lesson(sim);
        return;
    }
    while (scenario < &scenarios[COUNT - 1] && !is_drawn(sim, scenario))
        scenario++;
    sim->scenario = scenario->name;
    sim->is_dense = (scenario->traits & DENSE) != 0;
    sim->is_varied = (scenario->traits & VARIED) != 0 ||
                     sim_draws(sim, "varied", sim->is_dense ? VARIED_DENSE_LIVES : VARIED_LIVES);
    sim_features_draw(sim);
    sim_weather_draw(sim);
    if ((scenario->traits & OPERATED) == 0)
        sim_operator_rest(&sim->admin);
    if ((scenario->traits & MIXED) == 0) {
        sim->workload.large = w->bandwidth = w->api_calls_max = 0;
        w->short_reigns = false;
    }
    if (scenario->shape != NULL)
        scenario->shape(sim);
    sim_features_restrict(sim);
    sim_operator_draw(sim);
    sim_weather_fit(sim);
}
