/* What goes wrong, and when it is put right again; and where the like of it is made on real processes:
 * `cluster X` is tests/cluster/X_tests.py, the shim is tests/shim/, chaos and torment are tools/. Which
 * kinds strike in a life is drawn per seed; each time one of them is drawn, and the time of the next. With --fault it
 * is that kind alone, once, in a quiet life of three replicas: the same failure in every protocol.
 *
 *     fault                          in the simulator                    on real processes
 *     -----------------------------  ----------------------------------  --------------------------------
 *     crash: anybody, a leader,      crash, crash_leader, crash_group    kill -9: cluster failover;
 *       all of a group                                                     cluster outage; chaos; torment
 *     crash between two effects      crash_amid; sim_node carry_out      MADKV_CRASH_AT: cluster crash
 *     crash, full disk in a snapshot weather.amid_fetch; strike_fetcher  cluster snapshot, crash
 *     forged snapshot                weather.forgery; sim_wire           unit tests of the checkpointer
 *     unsynced writes lost           sim_node_crash                      cluster disk: the shim's undo log;
 *                                                                          torment
 *     torn writes                    sim_node_crash: all of a commit is  cluster disk: some sectors of what
 *                                      there afterwards, or nothing         was not synced are lost, some not;
 *                                                                          unit test store_lives
 *     failed commit (fsync error)    sync_error; sim_node fail_commit    cluster disk: EIO from fdatasync
 *     checkpoint of many seconds     weather.long_saves                  -
 *     full disk                      full_disk; sim_node wait_for_room   cluster disk: ENOSPC from the shim,
 *                                      fill_disks: sim_fill              small file systems
 *     no inodes, hollow reserve      full_disk; sim_files_disk           cluster disk: small file systems
 *     power cut amid sorted files    crash_amid; sim_files               cluster power
 *     slow disk                      slow_disk; weather.stall            cluster disk: delays by the shim
 *     stalled disk of a leader       stall_leader; lives of nothing      cluster disk: the same
 *                                      else: sim_scenarios stalls
 *     damage at rest                 damage_record                       cluster inspect: flipped bits,
 *                                                                          truncated files
 *     damaged record of the base     damage_base; sim_node_lose_base     cluster repair: flipped bits
 *     damaged index of the base      damage_base                         unit test base_damage
 *     wiped disk, damaged hard state weather.wipes, of restarts;         cluster directory, rebirth; torment
 *                                      sim_wipes
 *     disk put back from a copy,     copy_disk; sim_copies               cluster health
 *       cloned disk
 *     replica with a wrong state     weather.diverges; sim_copies        cluster health
 *     many disks put back, a wrong   weather.puts_back_many and          cluster compare
 *       state that is copied           spreads_wrong_state; sim_repair
 *     status and verify              monitor; sim_health                 cluster health
 *     hand-over of leadership,       order; strike_amid                  cluster hand-over
 *       the old leader cut off or
 *       paused amid it
 *     backup                         back_up; sim_backup                 cluster backup
 *     orderly end                    end_leader, end_anybody             SIGTERM: cluster hand-over
 *     pause, suspend                 pause_replica: its clock goes on    SIGSTOP: cluster failover;
 *                                                                          chaos pause; torment
 *     slow replica                   slow_replica; sim_slow              cluster slow; chaos slow
 *     late start                     workload.absent                     restarts: cluster failover
 *     some that never return         workload.bare_majority; sim_progress cluster outage
 *     clock drift                    weather.drift                       -
 *     clock leaps ahead              clock_jump: see there               -
 *     clock goes back                none: CLOCK_BOOTTIME does not       -
 *     loss, delay, reordering        weather; sim_network                -
 *     duplicates, old messages       weather; sim_network_replay         -
 *     corruption on the wire         weather; sim_wire                   cluster hostile; fuzzers
 *     two halves, one-way, one       split, one_way, isolate             chaos partition, oneway
 *       replica alone
 *     a server without managers      cut_from_managers                   -
 *     ring: neighbours only          ring                                -
 *     clients cut off                cut_client                          -
 *     clogged links                  clog_links; sim_network held_up     -
 *     refused sends in a replica     weather.inproc_loss                 unit tests of the actor
 *     overload                       sim_scenarios overload              bench with an open loop
 *     client vanishes                client_crash                        killed by hand only
 *     client leaves in good order    client_leave                        STOP: cluster client
 *     resizes, mistakes              sim_operator, sim_machines          cluster resize
 */
#include "tests/sim/sim_cluster.h"
#include "tests/sim/sim_features.h"
#include "tests/sim/sim_fill.h"
#include "tests/sim/sim_prefer.h"
#include "tests/sim/sim_progress.h"

#include <inttypes.h>

/* What a SIM_FAULT event is about. */
enum {
    FAULT_STRIKE,  /* draw a kind and the time of the next */
    FAULT_FETCHER, /* a replica in the middle of fetching a snapshot: event.node */
    FAULT_RESTART, /* a crashed replica is started again: event.node */
    FAULT_CALM,    /* no link is cut any more */
    FAULT_ROOM,    /* a full disk has room again: event.node */
    FAULT_FILLED,  /* has what frees room gone on while all disks were nearly full */
    FAULT_PAUSE,   /* a replica is paused: event.node */
    FAULT_BACKUP,  /* a backup that is in the making goes on */
    FAULT_CUT_OFF, /* a replica is cut off from all others: event.node */
    FAULT_ENDING,  /* has a replica that is to end handed over: event.node */
    FAULT_RESUMED, /* is a group that had a leader with a stalled disk served again: event.node */
    FAULT_REPLACED, /* is there another leader than the dead one: event.node */
    FAULT_REPLAY,  /* an old message comes again */
    FAULT_HEAL,    /* the end of all faults */
    FAULT_DOOM,    /* more disks than may be are wiped at once */
    FAULT_WATCH,   /* after it: time passes, even if no process runs */
    FAULT_SLOW,    /* does a group route around its slow machine, or its cut link */
    FAULT_SCENE,   /* is the next step of a scene due */
};

static void schedule_fault(struct sim *sim, wire_time after, int fault, int node)
{
    sim_schedule(sim, sim->now + after,
                 (struct sim_event){.kind = SIM_FAULT, .node = node, .client = -1, .fault = fault});
}

static wire_time up_to(struct sim *sim, wire_time bound)
{
    return (wire_time)sim_below(sim, (uint64_t)bound);
}

static struct sim_node *any_node(struct sim *sim)
{
    if (sim_only_fault != NULL) /* the same in every protocol: a follower, the tail */
        return &sim->nodes[sim->node_count - 1];
    struct sim_node *node = NULL;
    for (int tries = 0; tries < 8 && (node == NULL || node->rests); tries++)
        node = &sim->nodes[sim_below(sim, (uint64_t)sim->node_count)];
    return node;
}

static struct sim_client *any_client(struct sim *sim)
{
    return &sim->clients[sim_below(sim, (uint64_t)sim->client_count)];
}

static struct sim_cluster_group *any_group(struct sim *sim)
{
    return &sim->groups[any_node(sim)->group_index];
}

/* A leader if there is one, else anybody. */
static struct sim_node *some_leader(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[(i + sim->now) % sim->node_count];
        if (sim_node_leads(node) && (sim_only_fault == NULL || node->group != WIRE_GROUP_MANAGERS))
            return node;
    }
    return any_node(sim);
}

/* --- processes -------------------------------------------------------------------------------------- */

void sim_fault_crash(struct sim *sim, struct sim_node *node, const char *why)
{
    if (!sim_node_runs(node))
        return;
    sim_note(sim, "%-4s ******** %s", node->name, why);
    sim_node_crash(sim, node);
    /* Back at once, it may still get what it was sent before. */
    wire_time down = up_to(sim, sim->now >= sim->faults_end || sim_chance(sim, 150) ? 10 * WIRE_MS : 5 * WIRE_SECOND);
    if (sim_only_fault != NULL)
        down = 3 * WIRE_SECOND;
    schedule_fault(sim, down, FAULT_RESTART, node->index);
}

static void crash_reborn(struct sim *sim)
{
    struct sim_node *node = any_node(sim);
    for (int i = 0; i < sim->node_count && !sim_wipe_is_half_done(sim, node); i++)
        node = &sim->nodes[(node->index + 1) % sim->node_count];
    if (!sim_wipe_is_half_done(sim, node))
        return;
    sim->happenings->crashed_half_reborn++;
    if (sim_chance(sim, 500))
        node->crash_countdown = 1 + (unsigned)sim_below(sim, 10);
    else
        sim_fault_crash(sim, node, "crashes half reborn");
}

static void crash(struct sim *sim)
{
    sim_fault_crash(sim, any_node(sim), "crashes");
}

static void lose_disk(struct sim *sim)
{
    sim->weather.wipes = 1000; /* whoever starts again finds an empty one */
    crash(sim);
}

static void crash_leader(struct sim *sim)
{
    struct sim_node *node = some_leader(sim);
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    bool others_live = group->died_at == 0 || sim->now - group->died_at > 6 * WIRE_SECOND;
    for (int i = 0; i < group->replica_count; i++) /* a death before the roles have started is not noted */
        others_live &= sim->nodes[group->first_node + i].alive;
    bool counts = sim->weather.deaths_only && others_live && sim_node_leads(node) && group->replica_count > 1;
    sim_fault_crash(sim, node, "crashes");
    if (counts)
        schedule_fault(sim, sim_check_leaderless_max(sim), FAULT_REPLACED, node->index);
}

static void crash_group(struct sim *sim)
{
    const struct sim_cluster_group *group = any_group(sim);
    sim->happenings->groups_crashed++;
    for (int i = 0; i < group->replica_count; i++)
        sim_fault_crash(sim, &sim->nodes[group->first_node + i], "crashes with its whole group");
}

/* It is back at once, so that whoever served it has the same snapshot still. */
static void strike_fetcher(struct sim *sim, struct sim_node *node)
{
    if (!sim_node_runs(node) || node->disk_full)
        return;
    if (sim_chance(sim, 300)) {
        sim->happenings->full_disks++;
        sim_node_set_full(sim, node, true, true);
        schedule_fault(sim, up_to(sim, WIRE_SECOND), FAULT_ROOM, node->index);
        return;
    }
    sim->happenings->fetchers_crashed++;
    sim_note(sim, "%-4s ******** crashes amid a snapshot", node->name);
    sim_node_crash(sim, node);
    schedule_fault(sim, 1 + up_to(sim, 20 * WIRE_MS), FAULT_RESTART, node->index);
}

void sim_fault_amid_fetch(struct sim *sim, struct sim_node *node)
{
    struct buf *mark = node->dir.base.ops->staged(node->dir.base.self);
    if (mark != NULL && sim->now < sim->faults_end && sim_chance(sim, sim->weather.amid_fetch))
        schedule_fault(sim, up_to(sim, 20 * WIRE_MS), FAULT_FETCHER, node->index);
    buf_unref(&mark);
}

static void crash_amid(struct sim *sim)
{
    struct sim_node *node = sim_chance(sim, 500) ? some_leader(sim) : any_node(sim);
    if (node->alive && sim_base_is_sorted(node->dir.base) && sim_chance(sim, 600))
        sim_base_cut_power_in(node->dir.base, 1 + (unsigned)sim_below(sim, 20));
    else if (node->alive)
        node->crash_countdown = 1 + (unsigned)sim_below(sim, 40);
}

static void lose_disk_of(struct sim *sim, struct sim_node *node)
{
    bool once = sim_only_fault != NULL;
    sim_wipe(sim, node, !once && sim_chance(sim, 300));
    if (once)
        sim->weather.wipes = 0;
}

void sim_fault_restart(struct sim *sim, struct sim_node *node)
{
    if (sim_node_runs(node) || node->rests)
        return;
    if (node->disk_full) { /* a start commits before anything else, so it would end at once */
        sim->happenings->restarts_put_off++;
        schedule_fault(sim, 100 * WIRE_MS + up_to(sim, WIRE_SECOND), FAULT_RESTART, node->index);
        return;
    }
    if (sim_disk_is_to_return(sim, node))
        sim_disk_exchange(sim, node);
    if (sim->now < sim->faults_end && sim_chance(sim, sim->weather.wipes) && sim_wipe_may(sim, node))
        lose_disk_of(sim, node);
    sim_note(sim, "%-4s ******** starts again", node->name);
    sim->happenings->restarts++;
    sim_node_start(sim, node);
}

static void pause_node(struct sim *sim, struct sim_node *node)
{
    if (!sim_node_runs(node))
        return;
    node->paused_until = sim->now + up_to(sim, 4 * WIRE_SECOND);
    sim->happenings->pauses++;
    sim_note(sim, "%-4s ******** is paused until %.6f", node->name,
             (double)node->paused_until / WIRE_SECOND);
}

static void pause_replica(struct sim *sim)
{
    pause_node(sim, any_node(sim));
}

static void slow_replica(struct sim *sim)
{
    struct sim_node *node = any_node(sim);
    if (sim->weather.timing.ping != 0 && sim_chance(sim, 700)) {
        sim_slow_strike(sim, sim_chance(sim, 500) ? some_leader(sim) : node, sim->now + up_to(sim, 12 * WIRE_SECOND));
        return;
    }
    node->slowness = 10 + (unsigned)sim_below(sim, 91);
    node->slow_until = sim->now + up_to(sim, 8 * WIRE_SECOND);
    sim->happenings->slow_replicas++;
    sim_note(sim, "%-4s ******** is slow, %u times, until %.6f", node->name, node->slowness,
             (double)node->slow_until / WIRE_SECOND);
}

/* --- disks ------------------------------------------------------------------------------------------ */

static void slow_disk(struct sim *sim)
{
    struct sim_node *node = any_node(sim);
    node->slow_disk_until = sim->now + up_to(sim, 4 * WIRE_SECOND);
    sim->happenings->slow_disks++;
    sim_note(sim, "%-4s ******** its disk is slow until %.6f", node->name,
             (double)node->slow_disk_until / WIRE_SECOND);
}

/* A leader's, and for longer than it may lead with it. Of a group one at a time, or no majority is left. */
static void stall_leader(struct sim *sim)
{
    struct sim_node *node = some_leader(sim);
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    for (int i = 0; i < group->replica_count; i++) {
        if (sim->nodes[group->first_node + i].stalled_until > sim->now)
            return;
    }
    node->stalled_until = sim->now + 5 * WIRE_SECOND + up_to(sim, 5 * WIRE_SECOND);
    if (node->stalled_until > sim->faults_end)
        node->stalled_until = sim->faults_end; /* a commit that began returns when it was told to */
    sim_note(sim, "%-4s ******** its disk stalls until %.6f", node->name,
             (double)node->stalled_until / WIRE_SECOND);
}

/* After the end of the stall, the check would mistake another commit for the stalled one. */
static void schedule_resumed(struct sim *sim, const struct sim_node *node, wire_time after)
{
    if (after > 0 && sim->now + after < node->stalled_until)
        schedule_fault(sim, after, FAULT_RESUMED, node->index);
}

void sim_fault_stalls(struct sim *sim, struct sim_node *node)
{
    sim->happenings->stalled_commits++;
    sim_check_note_stall(sim, node);
    if (sim->weather.stalls_only && !sim->chain && sim->groups[node->group_index].replica_count > 1 &&
        sim_node_leads(node))
        schedule_resumed(sim, node, sim_check_stalled_max(sim));
}

static void sync_error(struct sim *sim)
{
    any_node(sim)->sync_fails = true; /* counted when it does */
}

static void full_disk(struct sim *sim)
{
    struct sim_node *node = sim_chance(sim, 300) ? some_leader(sim) : any_node(sim);
    sim_room_fill(sim, node);
    schedule_fault(sim, up_to(sim, 5 * WIRE_SECOND), FAULT_ROOM, node->index);
}

static void fill_disks(struct sim *sim)
{
    if (sim_fill_begin(sim))
        schedule_fault(sim, SIM_FILL_JUDGED, FAULT_FILLED, -1);
}

static void damage_record(struct sim *sim)
{
    sim_damage_record(sim, any_node(sim));
}

static void damage_base(struct sim *sim)
{
    sim_damage_base(sim, sim_chance(sim, 300) ? some_leader(sim) : any_node(sim));
}

static void copy_disk(struct sim *sim)
{
    sim_copy_take(sim, sim_chance(sim, 400) ? some_leader(sim) : any_node(sim));
}

/* --- clocks ----------------------------------------------------------------------------------------- */

/* No lease outlives the clock of an acceptor that leaps while its machine runs, as no protocol of leases
 * can: that CLOCK_BOOTTIME does not do so is what they rest on. A machine that sleeps is paused, and its
 * clock goes on. So where replicas hold leases only clients' clocks leap. */
static void clock_jump(struct sim *sim)
{
    wire_time ahead = WIRE_MS << sim_below(sim, 15); /* up to 16 s */
    sim->happenings->clock_jumps++;
    if (sim->chain || sim_reads_by_lease(sim) || sim_chance(sim, 200)) {
        struct sim_client *client = any_client(sim);
        sim_note(sim, "c%-3d ******** its clock leaps %.3f s ahead", client->index,
                 (double)ahead / WIRE_SECOND);
        sim_clock_jump(sim, &client->clock, ahead);
        sim_client_reschedule(sim, client);
        return;
    }
    struct sim_node *node = sim_chance(sim, 500) ? some_leader(sim) : any_node(sim);
    sim_note(sim, "%-4s ******** its clock leaps %.3f s ahead", node->name,
             (double)ahead / WIRE_SECOND);
    sim_clock_jump(sim, &node->clock, ahead);
    sim_node_reschedule(sim, node);
}

/* --- network ---------------------------------------------------------------------------------------- */

static void calm_later(struct sim *sim)
{
    wire_time cut = 100 * WIRE_MS + up_to(sim, 6 * WIRE_SECOND);
    schedule_fault(sim, sim_only_fault != NULL ? 4 * WIRE_SECOND : cut, FAULT_CALM, -1);
}

static void cut_in_two(struct sim *sim, bool one_way)
{
    sim_cut_in_two(sim, one_way);
    calm_later(sim);
}

static void split(struct sim *sim)
{
    sim->happenings->partitions++;
    cut_in_two(sim, false);
}

static void one_way(struct sim *sim)
{
    sim->happenings->one_way_cuts++;
    cut_in_two(sim, true);
}

/* Cuts an end off from all nodes, in one direction or both. */
static void cut_off(struct sim *sim, int lone, unsigned how)
{
    for (int other = 0; other < sim->node_count; other++) {
        sim->cut[lone][other] |= (how & 1) != 0;
        sim->cut[other][lone] |= (how & 2) != 0;
    }
    calm_later(sim);
}

static void isolate_node(struct sim *sim, const struct sim_node *lone)
{
    unsigned how = sim_only_fault != NULL ? 3 : 1 + (unsigned)sim_below(sim, 3);
    sim->happenings->isolations++;
    sim_note(sim, "%-4s ******** is cut off%s", lone->name,
             how == 1   ? ": nobody hears it"
             : how == 2 ? ": it hears nobody"
                        : "");
    cut_off(sim, lone->index, how);
}

static void isolate(struct sim *sim)
{
    isolate_node(sim, some_leader(sim));
}

void sim_fault_calm_after(struct sim *sim, wire_time after)
{
    schedule_fault(sim, after, FAULT_CALM, -1);
}

void sim_fault_scene_after(struct sim *sim, wire_time after)
{
    schedule_fault(sim, after, FAULT_SCENE, -1);
}

static void cut_client(struct sim *sim)
{
    const struct sim_client *lone = any_client(sim);
    sim->happenings->client_cuts++;
    sim_note(sim, "c%-3d ******** is cut off", lone->index);
    cut_off(sim, SIM_NODES_MAX + lone->index, 1 + (unsigned)sim_below(sim, 3));
}

static void cut_from_managers(struct sim *sim)
{
    sim_chain_cut_from_managers(sim, any_node(sim));
    calm_later(sim);
}

static void ring(struct sim *sim)
{
    if (sim_cut_to_ring(sim, any_group(sim)))
        calm_later(sim);
}

static void clog_links(struct sim *sim)
{
    sim_clog_links(sim);
}

static void calm(struct sim *sim)
{
    static const bool nothing[SIM_ENDS_MAX][SIM_ENDS_MAX];
    if (memcmp(sim->cut, nothing, sizeof nothing) == 0)
        return;
    sim->happenings->heals++;
    memset(sim->cut, 0, sizeof sim->cut);
    sim_note(sim, "---- ******** no link is cut any more");
}

/* --- going on purpose --------------------------------------------------------------------------------- */

/* While leadership changes hands: messages are few and quick then, so it must be soon. */
static void strike_amid(struct sim *sim, const struct sim_node *node)
{
    if (sim_only_fault != NULL)
        return;
    if (sim_chance(sim, 300)) {
        sim->happenings->cut_off_amid_hand_overs++;
        schedule_fault(sim, up_to(sim, 3 * WIRE_MS), FAULT_CUT_OFF, node->index);
    } else if (sim_chance(sim, 400)) {
        sim->happenings->paused_amid_hand_overs++;
        schedule_fault(sim, up_to(sim, 3 * WIRE_MS), FAULT_PAUSE, node->index);
    }
}

/* An operator's tool says so, to a leader for the most part, or orders something else. */
static void order(struct sim *sim)
{
    struct sim_node *node = sim_chance(sim, 900) ? some_leader(sim) : any_node(sim);
    if (sim_chance(sim, 400) && sim_prefer(sim, node))
        return;
    uint64_t replicas = sim->groups[node->group_index].plan.seats;
    struct wire_message order = {.type = WIRE_MESSAGE_ADMIN,
                                 .sender = {.cluster = SIM_CLUSTER, .group = node->group}};
    order.admin.action = (uint8_t)sim_below(sim, WIRE_ADMIN_PREFER);
    order.admin.replica = (wire_replica)sim_below(sim, replicas);
    order.admin.tag = sim_check_order_tag(node, &order.admin);
    sim_note(sim, "%-4s ******** is ordered %u, replica %u", node->name, order.admin.action,
             order.admin.replica);
    if (sim_node_at(sim, node->dir.host) != node ||
        !sim_network_from_client(sim, any_client(sim), node->dir.host, sim_endpoint_of(node), &order))
        return;
    sim->happenings->orders++;
    strike_amid(sim, node);
}

static void monitor(struct sim *sim)
{
    sim_health_verify(sim, any_node(sim));
}

static void back_up(struct sim *sim)
{
    sim_backup_begin(sim);
}

void sim_backup_later(struct sim *sim, wire_time after)
{
    schedule_fault(sim, after, FAULT_BACKUP, -1);
}

/* SIGTERM: it hands over what it leads, then it ends. */
static void end(struct sim *sim, struct sim_node *node)
{
    if (!node->alive || node->ending_until != 0)
        return;
    sim_note(sim, "%-4s ******** is told to end", node->name);
    sim->happenings->leaders_ended += sim_node_leads(node);
    sim->happenings->endings++;
    node->ending_until = sim->now + 3 * WIRE_SECOND;
    sim_node_leave(sim, node);
    schedule_fault(sim, 0, FAULT_ENDING, node->index);
    strike_amid(sim, node);
}

static void end_leader(struct sim *sim)
{
    end(sim, some_leader(sim));
}

static void end_anybody(struct sim *sim)
{
    end(sim, any_node(sim));
}

static void watch_ending(struct sim *sim, struct sim_node *node)
{
    if (!node->alive || node->ending_until == 0)
        return;
    if (sim_node_left(node) || sim->now >= node->ending_until) {
        sim->happenings->endings_in_order += sim_node_left(node);
        sim_fault_crash(sim, node, "ends");
    } else {
        schedule_fault(sim, WIRE_MS, FAULT_ENDING, node->index);
    }
}

/* --- clients ---------------------------------------------------------------------------------------- */

static void client_crash(struct sim *sim)
{
    sim_client_replace(sim, any_client(sim), false);
}

static void client_leave(struct sim *sim)
{
    sim_client_replace(sim, any_client(sim), true);
}

/* --- the kinds -------------------------------------------------------------------------------------- */

/* By their functions. sim_features.c says how many lives have each. */
#define FAULT_KINDS(X)                                                                             \
    X(crash)                                                                                       \
    X(crash_leader)                                                                                \
    X(crash_group)                                                                                 \
    X(crash_amid)                                                                                  \
    X(crash_reborn)                                                                                \
    X(pause_replica)                                                                               \
    X(slow_replica)                                                                                \
    X(slow_disk)                                                                                   \
    X(stall_leader)                                                                                \
    X(sync_error)                                                                                  \
    X(full_disk)                                                                                   \
    X(damage_record)                                                                               \
    X(damage_base)                                                                                 \
    X(clock_jump)                                                                                  \
    X(split)                                                                                       \
    X(one_way)                                                                                     \
    X(isolate)                                                                                     \
    X(cut_from_managers)                                                                           \
    X(ring)                                                                                        \
    X(cut_client)                                                                                  \
    X(clog_links)                                                                                  \
    X(order)                                                                                       \
    X(back_up)                                                                                     \
    X(end_leader)                                                                                  \
    X(end_anybody)                                                                                 \
    X(client_crash)                                                                                \
    X(client_leave)                                                                                \
    X(fill_disks)                                                                                  \
    X(copy_disk)                                                                                   \
    X(monitor)                                                                                     \
    X(lose_disk) /* by --fault alone */

enum fault_kind {
#define X(name) KIND_##name,
    FAULT_KINDS(X)
#undef X
    KIND_COUNT
};

static const struct {
    void (*strike)(struct sim *sim); /* what happens */
    const char *name;                /* of that function */
} kinds[KIND_COUNT] = {
#define X(name) {name, #name},
    FAULT_KINDS(X)
#undef X
};

static_assert(KIND_COUNT < 64, "a bit each");

uint64_t sim_kind_of(const char *name)
{
    for (int kind = 0; kind < KIND_COUNT; kind++) {
        if (strcmp(kinds[kind].name, name) == 0)
            return UINT64_C(1) << kind;
    }
    return 0;
}

const uint64_t sim_kinds_all = (UINT64_C(1) << KIND_COUNT) - 1;
const uint64_t sim_kinds_cuts = UINT64_C(1) << KIND_split | UINT64_C(1) << KIND_one_way | UINT64_C(1) << KIND_isolate;
const uint64_t sim_kinds_deaths = UINT64_C(1) << KIND_crash_leader;
const uint64_t sim_kinds_fills = UINT64_C(1) << KIND_fill_disks;
const uint64_t sim_kinds_stalls = UINT64_C(1) << KIND_stall_leader;

static void strike(struct sim *sim)
{
    if (sim->now >= sim->faults_end)
        return;
    uint64_t left = sim->weather.kinds;
    uint64_t chosen = sim_below(sim, (uint64_t)__builtin_popcountll(left));
    for (; chosen > 0; chosen--)
        left &= left - 1;
    kinds[__builtin_ctzll(left)].strike(sim);
    if (sim_only_fault != NULL)
        return;
    sim_features_note(kinds[__builtin_ctzll(left)].name);
    schedule_fault(sim, 1 + up_to(sim, 2 * sim->weather.fault_gap), FAULT_STRIKE, -1);
}

/* --- beginning and end ------------------------------------------------------------------------------ */

void sim_faults_begin(struct sim *sim)
{
    sim->faults_end = sim_draw_time(sim, "end of faults", 5, sim->admin.changes_partitions ? 34 : 19, WIRE_SECOND);
    if (sim_only_fault != NULL || sim->weather.slow_only || sim->weather.burst_only)
        sim->faults_end = 12 * WIRE_SECOND;
    if (sim->admin.replaces_all || sim->weather.cut_only)
        sim->faults_end = 30 * WIRE_SECOND;
    schedule_fault(sim, sim->faults_end, FAULT_HEAL, -1);
    if (sim->weather.kinds != 0)
        schedule_fault(sim, sim_only_fault != NULL ? 3 * WIRE_SECOND : up_to(sim, sim->weather.fault_gap), FAULT_STRIKE,
                       -1);
    if (sim_scene != NULL)
        sim_fault_scene_after(sim, 0);
    if (sim->weather.slow_only || sim->weather.cut_only || sim->weather.burst_only)
        schedule_fault(sim, 0, FAULT_SLOW, -1);
    if (sim->weather.replay > 0)
        schedule_fault(sim, 0, FAULT_REPLAY, -1);
    if (sim->weather.wipes > 0 && sim_only_fault == NULL &&
        sim_draws(sim, "too many wipes", sim->admin.replicas_max == 1 ? 300 : sim->chain ? 140 : 30))
        schedule_fault(sim, up_to(sim, sim->faults_end), FAULT_DOOM, -1);
}

static void heal_node(struct sim *sim, struct sim_node *node)
{
    node->slow_disk_until = node->slow_until = node->stalled_until = node->applier_slow_until = 0;
    node->crash_countdown = 0;
    node->sync_fails = false;
    sim_node_set_full(sim, node, false, false);
    sim_base_set_crowded(node->dir.base, false);
    sim_base_cut_power_in(node->dir.base, 0);
    if (node->paused_until > sim->now)
        node->paused_until = sim->now;
    if (sim_node_runs(node) && (node->ending_until != 0 || node->is_back))
        sim_node_crash(sim, node); /* it ends, and starts with the others; an old disk is gone for good */
    if (node->dir.base_damaged && !node->dir.base_lost)
        sim_node_lose_base(sim, node); /* found at last */
    sim_fault_restart(sim, node);
}

/* Clocks go on as they do: drift is no fault that ends. What is under way stays under way. */
static void heal(struct sim *sim)
{
    struct sim_weather *w = &sim->weather;
    sim_note(sim, "---- ******** all faults end");
    calm(sim);
    memset(sim->clogged_until, 0, sizeof sim->clogged_until);
    w->loss = w->duplication = w->corruption = w->forgery = w->inproc_loss = 0;
    w->replay = w->straggle = w->stall = w->buffering = 0;
    w->delay_max = 300;
    w->commit_max = 1000;
    sim_minority_draw(sim);
    for (int i = 0; i < sim->node_count; i++)
        heal_node(sim, &sim->nodes[i]);
    schedule_fault(sim, 0, FAULT_WATCH, -1);
}

void sim_fault_event(struct sim *sim, const struct sim_event *event)
{
    bool ends_with_faults = event->fault == FAULT_FETCHER || event->fault == FAULT_CALM || event->fault == FAULT_PAUSE ||
                            event->fault == FAULT_CUT_OFF || event->fault == FAULT_REPLAY || event->fault == FAULT_DOOM;
    if (ends_with_faults && sim->now >= sim->faults_end)
        return;
    switch (event->fault) {
    case FAULT_STRIKE:
        strike(sim);
        break;
    case FAULT_FETCHER:
        strike_fetcher(sim, &sim->nodes[event->node]);
        break;
    case FAULT_RESTART:
        sim_fault_restart(sim, &sim->nodes[event->node]);
        break;
    case FAULT_CALM:
        calm(sim);
        break;
    case FAULT_ROOM:
        sim_node_set_full(sim, &sim->nodes[event->node], false, false);
        break;
    case FAULT_FILLED:
        sim_fill_judge(sim);
        sim_fill_end(sim);
        break;
    case FAULT_RESUMED:
        schedule_resumed(sim, &sim->nodes[event->node], sim_check_resumed(sim, &sim->nodes[event->node]));
        break;
    case FAULT_REPLACED:
        sim_check_replaced(sim, &sim->nodes[event->node], sim->now - sim_check_leaderless_max(sim));
        break;
    case FAULT_PAUSE:
        pause_node(sim, &sim->nodes[event->node]);
        break;
    case FAULT_BACKUP:
        sim_backup_go_on(sim);
        break;
    case FAULT_CUT_OFF:
        isolate_node(sim, &sim->nodes[event->node]);
        break;
    case FAULT_ENDING:
        watch_ending(sim, &sim->nodes[event->node]);
        break;
    case FAULT_REPLAY:
        sim_network_replay(sim);
        schedule_fault(sim, up_to(sim, sim->weather.replay_gap), FAULT_REPLAY, -1);
        break;
    case FAULT_DOOM:
        sim_wipe_too_many(sim, any_group(sim));
        break;
    case FAULT_HEAL:
        heal(sim);
        break;
    case FAULT_SLOW:
        if (sim->weather.burst_only ? sim_burst_look(sim) : sim->weather.cut_only ? sim_links_look(sim) : sim_slow_look(sim))
            schedule_fault(sim, 100 * WIRE_MS, FAULT_SLOW, -1);
        break;
    case FAULT_SCENE:
        sim_scene_look(sim);
        break;
    default:
        schedule_fault(sim, 50 * WIRE_MS, FAULT_WATCH, -1);
        break;
    }
}
