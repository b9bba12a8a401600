/* How bad a life is, and what its clients do: drawn from the seed, each by itself, so that over many
 * seeds every combination occurs and no fault is always drowned by another. */
#include "tests/sim/sim.h"

static unsigned up_to(struct sim *sim, unsigned bound)
{
    return (unsigned)sim_below(sim, bound);
}

wire_time sim_lease_draw(struct sim *sim)
{
    return (50 + (wire_time)sim_below(sim, SMR_LEASE_MAX / WIRE_MS - 49)) * WIRE_MS;
}

static void draw_timing(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    w->timing = smr_timing_default();
    w->timing.scrub_first = w->timing.scrub = (1 + (wire_time)sim_below(sim, 30)) * 100 * WIRE_MS;
    w->timing.prefer_ready = WIRE_SECOND;
    w->timing.prefer_rest = 2 * WIRE_SECOND;
    w->timing.piece = (50 + (wire_time)sim_below(sim, 200)) * WIRE_MS;
    w->timing.silence = (1 + (wire_time)sim_below(sim, 10)) * w->timing.piece * 2;
    if (sim_chance(sim, 500))
        w->timing.lease = sim_lease_draw(sim);
    w->own_leases = sim_draws(sim, 300) ? 1 + up_to(sim, 900) : 0;
    if (sim_chance(sim, 300)) { /* deposed leaders that do not notice for long */
        w->timing.step_down = (1 + (wire_time)sim_below(sim, 10)) * WIRE_SECOND;
        w->timing.silence_min = (1 + (wire_time)sim_below(sim, 9)) * 100 * WIRE_MS;
        w->timing.silence_max = 2 * w->timing.silence_min;
        w->timing.ask = w->timing.silence_min / 2;
    }
    if (sim_chance(sim, 500))
        w->timing.own_vote = (1 + (wire_time)sim_below(sim, 50)) * WIRE_MS;
    if (sim_chance(sim, 200)) /* questions without an answer are put again soon */
        w->timing.resend = (5 + (wire_time)sim_below(sim, 50)) * WIRE_MS;
    if (sim_chance(sim, 50)) /* so many rounds that those on record are soon forgotten */
        w->timing.heartbeat = 20 * WIRE_MS;
    if (sim_chance(sim, 500))
        w->timing.gather = (1 + (wire_time)sim_below(sim, 20)) * WIRE_MS;
    if (sim_chance(sim, 500))
        w->timing.company = (1 + (wire_time)sim_below(sim, 20)) * WIRE_MS;
    w->lazy = sim_chance(sim, 500) ? 0 : (1 + (wire_time)sim_below(sim, 100)) * WIRE_MS;
    w->fault_gap = (1 + (wire_time)sim_below(sim, 25)) * 100 * WIRE_MS;
    w->lie_gap = sim_draws(sim, 250) ? (1 + (wire_time)sim_below(sim, 300)) * WIRE_MS : 0;
    if (sim_chance(sim, 150)) { /* leaders that lose office and win it back at once, amid old votes */
        w->timing.step_down = 150 * WIRE_MS;
        w->timing.silence_min = 100 * WIRE_MS;
        w->timing.silence_max = 250 * WIRE_MS;
        w->timing.ask = 100 * WIRE_MS;
        w->kinds = sim_kinds_cuts; /* a restart would keep them from office for a second */
        w->replay = 300;
        w->replay_gap = 5 * WIRE_MS;
        w->fault_gap = 300 * WIRE_MS;
    }
    if (sim->chain && sim_chance(sim, 500))
        w->timing.chain_lease =
            SMR_CHAIN_PULSE + (50 + (wire_time)sim_below(sim, WIRE_CHAIN_LEASE_MS_MAX - 149)) * WIRE_MS;
}

void sim_weather_draw(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    unsigned storm = up_to(sim, 4); /* 0: calm */
    w->loss = storm == 0 ? 0 : up_to(sim, 60 * storm);
    w->duplication = storm == 0 ? 0 : up_to(sim, 100 * storm);
    w->corruption = sim_draws(sim, 300) ? 1 + up_to(sim, 60) : 0;
    w->amid_fetch = sim_draws(sim, 300) ? up_to(sim, 200) : 0;
    w->forgery = sim_draws(sim, 200) ? up_to(sim, 300) : 0;
    w->inproc_loss = sim_draws(sim, 300) ? up_to(sim, 30) : 0;
    w->replay = sim_draws(sim, 400) ? 5 + up_to(sim, 100) : 0;
    w->replay_gap = (1 + (wire_time)sim_below(sim, 30)) * WIRE_MS;
    w->buffering = sim_chance(sim, 500) ? 300 : 0;
    w->delay_max = sim_chance(sim, 500) ? 300 : 30 * WIRE_MS;
    w->straggle = sim_chance(sim, 500) ? up_to(sim, 50) : 0;
    w->commit_min = 50;
    w->commit_max = sim_chance(sim, 700) ? 1000 : 40 * WIRE_MS;
    w->stall = sim_draws(sim, 300) ? up_to(sim, 20) : 0;
    w->hiccups = 20;
    w->long_saves = sim_draws(sim, 300) ? 300 : 0;
    w->drift = sim_chance(sim, 500) ? up_to(sim, 51) : 0;
    w->session_count_max = sim_draws(sim, 80) ? 1 + up_to(sim, 6) : 0;
    w->checkpointing = (struct smr_checkpointing){
        .changed_bytes = 14 * (64 + (size_t)sim_below(sim, 4000)), /* a change counts 1536 at the least */
        .log_bytes = 200 + (size_t)sim_below(sim, 20000),
        .slots = 1 + sim_below(sim, 100),
        .tail_slots = sim_chance(sim, 500) ? 0 : sim_below(sim, 50),
        .tail_bytes = sim_chance(sim, 300) ? 1 + sim_below(sim, 20000) : UINT64_MAX,
        .hold_bytes = sim_chance(sim, 500) ? 1 + sim_below(sim, 20000) : UINT64_MAX,
        .unsaved_bytes_max = 14 * (2000 + (size_t)sim_below(sim, 8000)),
        .slows_writes = sim->seed % 4 == 0,
        .piece_bytes = 30 + (size_t)sim_below(sim, sim_chance(sim, 600) ? 100 : 4000),
        .stage_bytes = 1 + (size_t)sim_below(sim, 1000),
        .pace_bytes = 1 + (size_t)sim_below(sim, 2000),
    };
    w->reads = sim_chance(sim, 100)   ? SMR_READS_LOG
               : sim_chance(sim, 300) ? SMR_READS_INDEX
                                      : SMR_READS_LEASE;
    if (w->reads == SMR_READS_LEASE && sim_chance(sim, 300))
        w->reads = SMR_READS_SPREAD;
    w->allow_admin = sim_chance(sim, 950);
    if (sim->chain && w->reads == SMR_READS_INDEX)
        w->reads = SMR_READS_LEASE; /* chains know no other way but the log */
    w->kinds = sim_kinds_draw(sim);
    w->wipes = sim_draws(sim, sim->chain ? 600 : 350) ? (sim->chain ? 500 : 300) : 0;
    w->old = sim_draws(sim, 300) ? 100 + up_to(sim, 900) : 0;
    w->upgrades = up_to(sim, 1000);
    w->old_directories = w->old > 0 && sim_chance(sim, 500);
    w->amid_join = sim_draws(sim, 200) ? 1 + up_to(sim, 50) : 0;
    w->transactions_max = sim_draws(sim, 200) ? 1 + up_to(sim, 4) : 0;
    w->page_bytes = sim_chance(sim, 500) ? 1 : sim_chance(sim, 500) ? 600 : WIRE_MOVE_PAGE_BYTES;
    w->short_own_waits = sim_chance(sim, 750);
    sim->happenings->drifting_clocks += w->drift > 0;
    draw_timing(sim);
}

/* Many clients that ask for far more than they are let. */
static void draw_overload(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    sim->happenings->overloads++;
    sim->client_count_max = SIM_CLIENTS_MAX;
    sim->weather.api_calls_max = 1 + (uint32_t)sim_below(sim, 24);
    work->key_count = 60 + (int)sim_below(sim, SIM_KEYS_MAX - 59);
    work->pipelined = 900;
    work->pipeline_max = 120;
    work->calls_min = 60;
    work->calls_more = 100;
    work->think_max = WIRE_MS;
}

/* So many slots that who was away for a second is far behind; and may be again by the time a snapshot has come,
 * if the log behind it is not held for long. */
static void draw_long_life(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    sim->happenings->long_lives++;
    work->key_count = 20 + (int)sim_below(sim, 40);
    work->pipelined = 900;
    work->pipeline_max = 24;
    work->calls_min = 150;
    work->calls_more = 450;
    work->think_max = 20;
    sim->weather.delay_max = 300;
    sim->weather.commit_max = 200;
    sim->weather.replay = 0;
    if (sim_chance(sim, 800)) {
        struct smr_checkpointing *checkpointing = &sim->weather.checkpointing;
        checkpointing->tail_slots = 0;
        checkpointing->tail_bytes = 1 + sim_below(sim, 1000);
        checkpointing->hold_bytes = 500 + sim_below(sim, 8000);
        checkpointing->piece_bytes = 30;
    }
}

/* So many slots that one who was away all along cannot take in at once what a peer may send: more than
 * it keeps in memory while they are not durable. Few calls at a time, so that batches are small. */
static void draw_very_long_life(struct sim *sim)
{
    draw_long_life(sim);
    struct sim_workload *work = &sim->workload;
    sim->client_count_max = 2;
    work->swaps = work->absent = true;
    work->pipelined = 1000;
    work->pipeline_max = 6;
    work->calls_min = 3500;
    work->calls_more = 1000;
    sim->weather.kinds = 0;
    sim->weather.loss = sim->weather.straggle = sim->weather.stall = sim->weather.hiccups = 0;
}

static void fit_large_values(struct smr_checkpointing *checkpointing)
{
    checkpointing->changed_bytes = checkpointing->log_bytes = 8 * WIRE_VALUE_BYTES_MAX;
    checkpointing->unsaved_bytes_max = 32 * WIRE_VALUE_BYTES_MAX;
    checkpointing->piece_bytes = checkpointing->stage_bytes = 0;
    checkpointing->pace_bytes = 0; /* the real ones */
}

/* Values so large that a Promise comes in chunks and a slow acceptor is spared. */
static void draw_large_values(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    work->swaps = false;
    work->large = 200 + up_to(sim, 400);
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
    fit_large_values(&sim->weather.checkpointing);
}

/* The timing of real clusters, and nothing that goes wrong at random. */
static void draw_quiet(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    w->timing = smr_timing_default();
    w->loss = w->duplication = w->corruption = w->inproc_loss = w->replay = 0;
    w->straggle = w->stall = w->hiccups = w->buffering = w->long_saves = w->amid_join = 0;
    sim->workload.absent = false;
}

/* Nothing goes wrong but that leaders' disks stall, one after the other, under calls that never end. */
static void draw_stalls(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    struct sim_workload *work = &sim->workload;
    sim->happenings->stall_lives++;
    w->stalls_only = true;
    w->kinds = sim_kinds_stalls;
    w->fault_gap = 4 * WIRE_SECOND;
    w->old = 0; /* an older program gives its peers nothing to compare with */
    draw_quiet(sim);
    w->commit_max = 10 * WIRE_MS;
    work->calls_min = 250;
    work->think_max = 120 * WIRE_MS;
}

/* Nothing goes wrong but that the disks of all servers are nearly full now and then. */
static void draw_fills(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    w->fills_only = true;
    w->kinds = sim_kinds_fills;
    w->fault_gap = 3 * WIRE_SECOND;
    w->wipes = w->old = w->session_count_max = w->api_calls_max = 0;
    draw_quiet(sim);
    sim->workload.swaps = false;
    sim->workload.calls_min = 100;
}

/* Nothing goes wrong, and clients read pairs that end while little else is ordered. */
static void draw_calm(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    struct sim_workload *work = &sim->workload;
    sim->happenings->calm_lives++;
    draw_quiet(sim);
    w->kinds = 0;
    w->wipes = w->old = w->own_leases = w->session_count_max = w->api_calls_max = 0;
    w->lie_gap = 0;
    w->delay_max = 300;
    w->commit_max = 1000;
    sim->client_count_max = 3;
    work->swaps = false;
    work->peeks_only = true;
    work->calls_min = 100;
}

/* Nothing goes wrong but that a part of a machine is slow (sim_slow.h). */
static void draw_slow_machine(struct sim *sim)
{
    draw_calm(sim);
    sim->weather.slow_only = true;
    sim->weather.amid_fetch = 0;
    sim->workload.peeks_only = false;
    sim->workload.key_count = 30;
    sim->workload.calls_min = 250;
}

/* Nothing goes wrong but that leaders die, one after the other. */
static void draw_deaths(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->deaths_lives++;
    w->deaths_only = true;
    w->kinds = sim_kinds_deaths;
    w->fault_gap = 5 * WIRE_SECOND;
    w->wipes = 0;
    draw_quiet(sim);
    if (sim_chance(sim, 400))
        sim_far_draw(sim);
}

/* Every disk is slow all the time, and leaders die. */
static void draw_slow_disks(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->slow_disk_lives++;
    draw_quiet(sim);
    w->kinds = sim_kinds_deaths;
    w->fault_gap = 8 * WIRE_SECOND;
    w->wipes = 0;
    w->session_count_max = 0; /* nobody has the time to open one again and again */
    w->commit_min = 200 * WIRE_MS + (wire_time)sim_below(sim, 200 * WIRE_MS);
    sim->workload.calls_min = 10;
    sim->workload.calls_more = 20;
}

/* Links take long for large values, and what is sent behind them waits. */
static void draw_slow_links(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->slow_link_lives++;
    draw_large_values(sim);
    draw_quiet(sim);
    w->kinds = sim_kinds_deaths;
    w->fault_gap = 8 * WIRE_SECOND;
    w->commit_max = WIRE_MS;
    w->bandwidth = 5000 + up_to(sim, 10000);
}

/* Each leader is cut off from some replicas as soon as it leads, and another one soon has its place: so logs end in
 * entries of many terms, each on few replicas (Ongaro and Ousterhout's figures 7 and 8). */
static void draw_short_reigns(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->happenings->short_reign_lives++;
    draw_quiet(sim);
    w->short_reigns = true;
    w->kinds = sim_chance(sim, 500) ? sim_kinds_cuts : 0;
    w->wipes = 0;
    w->loss = 100 + up_to(sim, 300);
    w->timing.step_down = 300 * WIRE_MS;
    w->timing.lease = 50 * WIRE_MS;
    w->timing.silence_min = 100 * WIRE_MS;
    w->timing.silence_max = 300 * WIRE_MS;
    w->timing.ask = 50 * WIRE_MS;
    w->timing.heartbeat = w->timing.turn = 20 * WIRE_MS;
    sim->workload.calls_min = 100;
}

/* A little of what the lives above have much of, so that it meets all other faults and features. */
static void draw_mixture(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim->workload.large = sim_draws(sim, 10) ? 8 : 0;
    if (sim->workload.large > 0)
        fit_large_values(&w->checkpointing);
    w->bandwidth = sim_draws(sim, 50) ? 20000 + up_to(sim, 100000) : 0;
    w->api_calls_max = sim_draws(sim, 30) ? 4 + up_to(sim, 24) : 0;
    w->short_reigns = sim_draws(sim, 30);
}

/* One fault, and nothing else. */
static void draw_lesson(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    draw_quiet(sim);
    w->kinds = sim_kind_of(sim_only_fault);
    w->wipes = w->old = w->drift = 0;
    w->lie_gap = 0;
    w->own_leases = 0;
    w->delay_max = 1000;
    w->commit_max = 1000;
    w->reads = SMR_READS_LEASE;
    w->checkpointing = smr_checkpointing_default();
    w->api_calls_max = w->session_count_max = 0;
    w->page_bytes = WIRE_MOVE_PAGE_BYTES;
    w->short_own_waits = w->old_directories = false;
    sim->client_count_max = 2;
    sim->workload = (struct sim_workload){
        .key_count = 3, .calls_min = 150, .calls_more = 1, .pipeline_max = 1, .think_max = 60 * WIRE_MS};
    if (sim_scene != NULL)
        sim_scene_draw(sim);
}

void sim_workload_draw(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    if (sim_only_fault != NULL) {
        draw_lesson(sim);
        return;
    }
    sim->client_count_max = 6;
    *work = (struct sim_workload){
        .swaps = sim_chance(sim, 300),
        .key_count = sim_chance(sim, 600)   ? 5
                     : sim_chance(sim, 600) ? 1 + (int)sim_below(sim, 5)
                                            : 6 + (int)sim_below(sim, 30),
        .calls_min = 20,
        .calls_more = 80,
        .pipelined = 300,
        .pipeline_max = 16,
        .think_max = 100 * WIRE_MS,
        .absent = sim_draws(sim, 40),
        .leave = 500,
    };
    unsigned shape = up_to(sim, 1000);
    /* The others promise how soon a call is answered, and so leave most faults out. */
    bool takes_orders = shape < 130 || (shape >= 200 && shape < 400) || (shape >= 640 && shape < 680);
    if (sim->is_dense || (sim_operator_has_work(&sim->admin) && !takes_orders))
        shape = 999;
    if (shape < 60)
        draw_overload(sim);
    else if (shape < 100)
        draw_long_life(sim);
    else if (shape < 130)
        draw_large_values(sim);
    else if (shape < 134)
        draw_very_long_life(sim);
    else if (shape < 162)
        draw_stalls(sim);
    else if (shape < 170 && !sim->chain)
        draw_slow_disks(sim);
    else if (shape < 175 && !sim->chain)
        draw_slow_links(sim);
    else if (shape < 200 && !sim->chain)
        draw_deaths(sim);
    else if (shape < 400 && (sim->raft || (sim->quepaxa && shape < 260)))
        draw_short_reigns(sim);
    else if (shape >= 600 && shape < 640)
        draw_fills(sim);
    else if (shape >= 640 && shape < 680)
        sim_far_move(sim);
    else if (shape >= 680 && shape < 700)
        draw_calm(sim);
    else if (shape >= 700 && shape < 780)
        draw_slow_machine(sim);
    else
        draw_mixture(sim);
    work->bare_majority = sim_draws(sim, 200);
    work->watches = sim_draws(sim, sim->admin.changes_partitions ? 600 : 200);
    work->accounts_apart = sim_chance(sim, 750);
    sim->happenings->swap_chains += work->swaps;
    work->bare = sim_chance(sim, 500) ? 300 : 0;
    /* In a life of SWAPs alone there is nothing else. */
    work->guarded = !work->swaps && (sim_draws(sim, sim->admin.partitions_max > 1 ? 850 : 500) || sim->weather.fills_only) ? 450 : 0;
    if (sim->admin.changes_partitions && work->think_max >= 100 * WIRE_MS) { /* at work while hash slots move */
        work->calls_min = 80;
        work->think_max *= 1 + up_to(sim, 4);
    }
    if (work->peeks_only)
        work->guarded = 1000;
    if (sim->weather.old > 0 && !sim->admin.changes_partitions)
        work->guarded /= 8; /* each may take a second there to be refused */
}

/* Lives that promise how soon a call is answered, or who leads, keep the real delays. */
void sim_weather_draw_hedging(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    bool is_quiet = sim_only_fault != NULL || w->stalls_only || w->deaths_only || w->fills_only || w->slow_only ||
                    sim->workload.peeks_only;
    w->old = w->own_leases = 0; /* no older program knows QuePaxa */
    w->old_directories = false;
    bool has_slow_steps = w->commit_min > WIRE_MS || w->distance > 0; /* contested slots would take seconds */
    /* Without delays, full links let no leader last for the round trips of a transaction over partitions. */
    bool needs_leader = w->bandwidth > 0 && sim->workload.guarded > 0 && sim->admin.partitions_max > 1;
    w->is_hasty = !is_quiet && !has_slow_steps && sim_chance(sim, 300) && !needs_leader;
    w->hunts_leaders = !is_quiet && sim_chance(sim, 200);
    sim->happenings->hasty_lives += w->is_hasty;
    if (w->is_hasty)
        w->timing.grace = 0;
}

void sim_weather_note(const struct sim *sim)
{
    const struct sim_weather *w = &sim->weather;
    const struct sim_workload *work = &sim->workload;
    for (int i = 0; i < sim->group_count; i++)
        sim_note(sim, "---- group of %s: %d replicas",
                 sim->nodes[sim->groups[i].first_node].name, sim->groups[i].plan.seats);
    sim_note(sim, "---- %d clients, %d keys, %s%s; faults until %d s", sim->client_count,
             work->key_count, work->swaps ? "SWAP and GET only" : "all calls",
             work->large > 0 ? ", large values" : "", (int)(sim->faults_end / WIRE_SECOND));
    sim_note(sim, "---- in 1000: loss %u, duplication %u, corruption %u, refused inside %u, "
                  "replays %u, stragglers %u, stalled commits %u",
             w->loss, w->duplication, w->corruption, w->inproc_loss, w->replay, w->straggle,
             w->stall);
    sim_note(sim, "---- messages take up to %d us, commits %d us; clocks drift by up to %u in 1000",
             (int)w->delay_max, (int)w->commit_max, w->drift);
    sim_note(sim, "---- reads by %s; leases of %d ms",
             w->reads == SMR_READS_LOG     ? "the log"
             : w->reads == SMR_READS_INDEX ? "index"
             : w->reads == SMR_READS_SPREAD ? "spread"
                                            : "lease",
             (int)(w->timing.lease / WIRE_MS));
    if (w->own_leases > 0)
        sim_note(sim, "---- or of each replica's own; in 1000 starts %u are of a version that knows only one",
                 w->own_leases);
    sim_note(sim, "---- leaders give up after %d ms, are missed after %d to %d ms",
             (int)(w->timing.step_down / WIRE_MS), (int)(w->timing.silence_min / WIRE_MS),
             (int)(w->timing.silence_max / WIRE_MS));
    if (w->is_hasty)
        sim_note(sim, "---- all delays of hedging are zero");
    if (w->wipes > 0)
        sim_note(sim, "---- in 1000 restarts %u find an empty disk", w->wipes);
    if (w->api_calls_max > 0 || w->session_count_max > 0)
        sim_note(sim, "---- small bounds: %u open calls, %u sessions (0: the real one)",
                 w->api_calls_max, w->session_count_max);
}
