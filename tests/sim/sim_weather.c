/* The settings and limits of a life, and what its clients do: each drawn by itself, so that over many
 * seeds every combination occurs and no fault is always drowned by another. */
#include "tests/sim/sim.h"

/* --- what real clusters have ------------------------------------------------------------------ */

void sim_weather_ship_timing(struct sim *sim, wire_time far)
{
    struct sim_weather *w = &sim->weather;
    w->timing = smr_timing_far(far);
    w->timing.hold_max = 8 * WIRE_SECOND; /* so that `status` is healthy before the life ends */
    w->varies = (struct sim_variations){0};
    w->is_hasty = false;
    w->distance = far / 2;
}

void sim_weather_ship(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim_weather_ship_timing(sim, 0);
    w->checkpointing = smr_checkpointing_default();
    w->page_bytes = WIRE_MOVE_PAGE_BYTES;
    w->lazy = SMR_LATE_COMMIT;
    w->reads = SMR_READS_LEASE;
    w->has_elastic_managers = true;
}

bool sim_weather_is_shipped(const struct sim *sim)
{
    const struct sim_weather *w = &sim->weather;
    struct smr_timing shipped = smr_timing_default();
    shipped.scrub_first = w->timing.scrub_first; /* these five are minutes in real clusters */
    shipped.scrub = w->timing.scrub;
    shipped.prefer_ready = w->timing.prefer_ready;
    shipped.prefer_rest = w->timing.prefer_rest;
    shipped.hold_max = w->timing.hold_max;
    return memcmp(&shipped, &w->timing, sizeof shipped) == 0 && w->own_leases == 0 && w->lazy == SMR_LATE_COMMIT &&
           w->checkpointing.slows_writes && w->reads == SMR_READS_LEASE && w->has_elastic_managers;
}

/* --- what a seed draws ------------------------------------------------------------------------ */

static void vary_timing(struct sim *sim)
{
    const struct sim_variations *varies = &sim->weather.varies;
    struct smr_timing *timing = &sim->weather.timing;
    if (varies->fetch) {
        timing->piece = sim_draw_time(sim, "piece", 50, 250, WIRE_MS);
        timing->silence = sim_draw_time(sim, "silence amid a snapshot", 1, 10, 2 * timing->piece);
    }
    if (varies->lease) {
        timing->lease = sim_draw_time(sim, "lease", 50, SMR_LEASE_MAX / WIRE_MS, WIRE_MS);
        timing->chain_lease =
            sim_draw_time(sim, "chain's lease", SMR_CHAIN_PULSE / WIRE_MS + 50, WIRE_CHAIN_LEASE_MS_MAX, WIRE_MS);
    }
    if (varies->step_down) {
        timing->step_down = sim_draw_time(sim, "step down", 1, 10, WIRE_SECOND);
        timing->silence_min = sim_draw_time(sim, "silence", 1, 9, 100 * WIRE_MS);
        timing->silence_max = 2 * timing->silence_min;
        timing->ask = timing->silence_min / 2;
    }
    if (varies->resend)
        timing->resend = sim_draw_time(sim, "resend", 5, 55, WIRE_MS);
    if (varies->heartbeat)
        timing->heartbeat = 20 * WIRE_MS;
}

static void draw_small_limits(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    struct smr_checkpointing *limits = &w->checkpointing;
    w->timing.scrub_first = w->timing.scrub = sim_draw_time(sim, "scrub", 1, 30, 100 * WIRE_MS);
    w->timing.prefer_ready = WIRE_SECOND;
    w->timing.prefer_rest = 2 * WIRE_SECOND;
    limits->changed_bytes = 14 * sim_draw_between(sim, "changed bytes", 64, 4064); /* a change counts 1536 at the least */
    limits->log_bytes = sim_draw_between(sim, "log bytes", 200, 20200);
    limits->slots = sim_draw_between(sim, "checkpoint slots", 1, 100);
    limits->tail_slots = sim_draws(sim, "no tail", 500) ? 0 : sim_draw(sim, "tail slots", 50);
    limits->tail_bytes = sim_draws(sim, "short tail", 300) ? sim_draw_between(sim, "tail bytes", 1, 20000) : UINT64_MAX;
    limits->hold_bytes = sim_draws(sim, "short hold", 500) ? sim_draw_between(sim, "hold bytes", 1, 20000) : UINT64_MAX;
    limits->unsaved_bytes_max = 14 * sim_draw_between(sim, "unsaved bytes", 2000, 10000);
    limits->piece_bytes = sim_draw_between(sim, "piece bytes", 30, sim_draws(sim, "tiny pieces", 600) ? 130 : 4030);
    limits->stage_bytes = sim_draw_between(sim, "stage bytes", 1, 1000);
    limits->pace_bytes = sim_draw_between(sim, "pace bytes", 1, 2000);
    if (sim_draws(sim, "small pages", 750))
        w->page_bytes = sim_draws(sim, "pages of one pair", 666) ? 1 : 600;
    w->short_own_waits = sim_draws(sim, "early renewals", 750);
}

static void draw_workload(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    sim->client_count_max = 6;
    work->swaps = sim_draws(sim, "only swaps", sim->is_dense ? 100 : 300);
    work->key_count = sim_draws(sim, "five keys", 600)  ? 5
                      : sim_draws(sim, "few keys", 600) ? (int)sim_draw_between(sim, "keys", 1, 5)
                                                        : (int)sim_draw_between(sim, "keys", 6, 35);
    work->calls_min = 20;
    work->calls_more = 80;
    work->pipeline_max = 16;
    work->think_max = 100 * WIRE_MS;
    work->leave = 500;
    work->accounts_apart = sim_draws(sim, "accounts apart", 750);
}

void sim_weather_draw(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    unsigned storm = sim_draw_between(sim, "storm", 1, 3); /* high rates are rarer, and come together */
    w->loss = (w->loss * storm + 2) / 3;
    w->duplication = (w->duplication * storm + 2) / 3;
    w->replay_gap = sim_draw_time(sim, "replay gap", 1, 30, WIRE_MS);
    w->fault_gap = sim_draw_time(sim, "fault gap", 1, sim->is_dense ? 10 : 25, 100 * WIRE_MS);
    w->delay_max = sim_draws(sim, "quick network", 500) ? 300 : 30 * WIRE_MS;
    w->commit_min = 50;
    w->commit_max = sim_draws(sim, "quick disks", 700) ? 1000 : 40 * WIRE_MS;
    w->allow_admin = sim_draws(sim, "orders are allowed", 950);
    w->upgrades = (unsigned)sim_draw(sim, "upgrades", 1000);
    w->old_directories = w->old > 0 && sim_draws(sim, "directories of an old version", 500);
    if (!sim->is_dense && sim_draws(sim, "nothing but the weather", 50))
        w->kinds = 0;
    if (sim->chain && w->reads == SMR_READS_INDEX)
        w->reads = SMR_READS_LEASE; /* chains know no other way but the log */
    vary_timing(sim);
    if (w->has_small_limits)
        draw_small_limits(sim);
    draw_workload(sim);
}

static void fit_workload(struct sim *sim)
{
    struct sim_workload *work = &sim->workload;
    sim->happenings->swap_chains += work->swaps;
    work->watches |= sim->admin.changes_partitions && sim_draws(sim, "watches amid moves", 500);
    if (work->guarded == 0 && sim->admin.partitions_max > 1 && sim_draws(sim, "transactions over partitions", 700))
        work->guarded = SIM_GUARDED_CALLS;
    if (work->swaps) /* in a life of SWAPs alone there is nothing else */
        work->guarded = 0;
    if (sim->admin.changes_partitions && work->think_max >= 100 * WIRE_MS) { /* at work while hash slots move */
        work->calls_min = 80;
        work->think_max *= sim_draw_between(sim, "pauses amid moves", 1, 4);
    }
    if (sim->weather.old > 0 && !sim->admin.changes_partitions)
        work->guarded /= 8; /* each may take a second there to be refused */
    if (work->guarded == 0)
        sim->weather.transactions_max = 0;
}

void sim_weather_fit(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    struct smr_checkpointing *limits = &w->checkpointing;
    fit_workload(sim);
    if (sim->workload.large > 0 && w->has_small_limits) {
        limits->changed_bytes = limits->log_bytes = 8 * WIRE_VALUE_BYTES_MAX;
        limits->unsaved_bytes_max = 32 * WIRE_VALUE_BYTES_MAX;
        limits->piece_bytes = limits->stage_bytes = limits->pace_bytes = 0; /* the real ones */
    }
    /* Without delays, full links let no leader last for the round trips of a transaction over partitions. */
    if (w->bandwidth > 0 && sim->workload.guarded > 0 && sim->admin.partitions_max > 1)
        w->is_hasty = false;
    if (w->is_hasty)
        w->timing.grace = 0;
    sim->happenings->hasty_lives += w->is_hasty;
    sim->happenings->drifting_clocks += w->drift > 0;
}

void sim_weather_note(const struct sim *sim)
{
    const struct sim_weather *w = &sim->weather;
    const struct sim_workload *work = &sim->workload;
    sim_note(sim, "---- scenario: %s; settings: %s", sim->scenario, sim_weather_is_shipped(sim) ? "as shipped" : "varied");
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
