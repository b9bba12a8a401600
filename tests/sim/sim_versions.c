/* Replicas of an older version beside those of this one, as while a cluster is upgraded
 * (wire/log/feature.h).
 *
 * An older program differs in what it does not know: it drops questions about features, and refuses
 * CHECK, LOOK, WATCH, and calls on keys and values that are no text. No leader may order a USE
 * while its group has such a replica, unless it founds the group. Then the older replica takes no
 * slot and no state from its peers, until the operator upgrades it a while later. Some restarts
 * upgrade it, too; none goes back.
 *
 * Leases are a matter of their own, since chains alone have none: as a leader an older program does
 * not say how long a lease it wants, and as an acceptor it does not listen. In both cases a lease
 * is SMR_LEASE_MAX. In such lives each start of a replica may be one of either version, with a
 * lease of its own. */
#include "tests/sim/sim.h"

#include "server/machine/kv_machine.h"
#include "smr/round.h"
#include "wire/log/batch.h"
#include "wire/log/entry.h"
#include "wire/log/feature.h"

/* The machine of this version, which the older one is made of. */
static struct smr_machine_ops this_version;

static bool is_new(struct span body)
{
    return wire_kv_is_new(body) || wire_kv_op_of(body) == WIRE_KV_WATCH ||
           wire_kv_is_local(wire_kv_op_of(body));
}

static struct smr_traits old_describe(struct span body)
{
    struct smr_traits traits = this_version.describe(body);
    if (is_new(body))
        traits.kind = SMR_BODY_MALFORMED;
    return traits;
}

/* A leader of this version may order reads through the log: those that are new change nothing
 * anywhere. */
static enum wire_status old_apply(void *self, const struct smr_moment *moment, struct span body,
                                  struct wire_writer *answer)
{
    assert(this_version.describe(body).needs == 0); /* here the states would part */
    return is_new(body) ? WIRE_STATUS_MALFORMED : this_version.apply(self, moment, body, answer);
}

static enum wire_status old_query(void *self, uint64_t time_ms, struct span body,
                                  struct wire_writer *answer)
{
    (void)time_ms;
    return is_new(body) ? WIRE_STATUS_MALFORMED : this_version.query(self, 0, body, answer);
}

void sim_version_downgrade(struct smr_machine *machine)
{
    static struct smr_machine_ops old;
    this_version = *machine->ops;
    old = this_version;
    old.features = 0;
    old.describe = old_describe;
    old.apply = old_apply;
    old.query = old_query;
    machine->ops = &old;
}

/* The managers of commit 3015e02 log no life cycles. */
static struct smr_machine_ops this_manager;

static struct smr_traits old_manager_describe(struct span body)
{
    struct smr_traits traits = this_manager.describe(body);
    if (wire_shape_op_of(body) == WIRE_SHAPE_RESHAPE)
        traits.needs &= ~(uint64_t)WIRE_FEATURE_LIFE_CYCLE;
    return traits;
}

void sim_version_downgrade_manager(struct smr_machine *machine)
{
    static struct smr_machine_ops old;
    old = this_manager = *machine->ops;
    old.features &= ~(uint64_t)WIRE_FEATURE_LIFE_CYCLE;
    old.describe = old_manager_describe;
    machine->ops = &old;
}

/* Older managers take every lease for the longest, and hear of no process that has ended. */
static struct smr_overseer_ops this_overseer;

static void old_asked(void *self, wire_time now, struct span query)
{
    struct wire_chain_call call;
    if (wire_chain_call_decode(query, &call) != WIRE_OK || call.op != WIRE_CHAIN_PULSE ||
        (call.flags & WIRE_PULSE_LOST) != 0)
        return;
    struct wire_writer body = {0};
    call.lease_ms = 0;
    wire_chain_call_encode(&call, &body);
    this_overseer.asked(self, now, wire_writer_span(&body));
    wire_writer_free(&body);
}

void sim_version_downgrade_overseer(struct smr_overseer *overseer)
{
    static struct smr_overseer_ops old;
    this_overseer = *overseer->ops;
    old = this_overseer;
    old.asked = old_asked;
    overseer->ops = &old;
}

void sim_versions_draw(struct sim *sim)
{
    for (int i = 0; i < sim->node_count; i++) {
        struct sim_node *node = &sim->nodes[i];
        node->old = !node->rests && node->group != WIRE_GROUP_MANAGERS &&
                    sim_chance(sim, sim->weather.old) &&
                    !sim->raft; /* which no older program knows */
        sim->happenings->old_programs += node->old;
        if (node->old)
            sim_note(sim, "---- %s runs an older version", node->name);
    }
}

bool sim_version_has_founded(const struct sim_node *node)
{
    bool is_added = node->group >= node->dir.identity.partitions;
    return node->dir.identity.is_founder && (node->has_first_disk || is_added);
}

bool sim_version_is_founder(const struct sim *sim, struct sim_node *node)
{
    if (node->dir.identity.start == 1 && node->disks == 0)
        node->has_first_disk = !node->old && !sim->weather.old_directories;
    bool is_founder = sim_version_has_founded(node);
    node->may_found |= is_founder;
    return is_founder;
}

struct smr_timing sim_version_timing(struct sim *sim, struct sim_node *node)
{
    struct smr_timing timing = sim->weather.timing;
    if (node->old) /* it knows neither PING nor FLUSH, so it waits for no answer to them */
        timing.ping = timing.flush = 0;
    if (sim->weather.own_leases == 0)
        return timing;
    timing.lease = (50 + (wire_time)sim_below(sim, SMR_LEASE_MAX / WIRE_MS - 49)) * WIRE_MS;
    node->has_one_lease = sim_chance(sim, sim->weather.own_leases);
    if (node->has_one_lease)
        timing.lease = SMR_LEASE_MAX;
    sim->happenings->starts_with_one_lease += node->has_one_lease;
    return timing;
}

/* What an older program did not say, or does not listen to. */
static void drop_lease(const struct sim *sim, const struct sim_node *node, uint64_t *round,
                       wire_replica from)
{
    const struct sim_node *leader = &sim->nodes[sim->groups[node->group_index].first_node + from];
    if (node->has_one_lease || leader->has_one_lease)
        *round = smr_round_number(*round);
}

static bool is_use(struct buf *entry)
{
    struct buf *bytes = wire_batch_build(&(struct wire_batch){0}, &entry, 1);
    bool uses = wire_batch_features(buf_span(bytes)) != 0;
    buf_unref(&bytes);
    return uses;
}

/* Within some seconds, and at the latest right after the faults have ended. */
static void upgrade_later(struct sim *sim, const struct sim_node *node)
{
    wire_time at = sim->now + (wire_time)sim_below(sim, 5 * WIRE_SECOND);
    wire_time latest = (sim->now > sim->faults_end ? sim->now : sim->faults_end) + 1;
    sim_schedule(sim, at < latest ? at : latest,
                 (struct sim_event){.kind = SIM_UPGRADE, .node = node->index, .client = -1});
}

void sim_version_upgrade(struct sim *sim, struct sim_node *node)
{
    if (!node->old)
        return;
    node->old = false;
    sim->happenings->upgrades++;
    if (sim->now <= sim->faults_end) {
        sim_fault_crash(sim, node, "ends for its upgrade");
    } else if (node->alive) {
        sim_note(sim, "%-4s ******** starts again, upgraded", node->name);
        sim_node_crash(sim, node);
        sim_node_start(sim, node);
    }
}

/* The leader has ordered a USE. */
static void refuse_older_replicas(struct sim *sim, const struct sim_node *leader)
{
    const struct sim_cluster_group *group = &sim->groups[leader->group_index];
    sim->happenings->founding_uses += leader->may_found;
    for (int i = 0; i < group->replica_count; i++) {
        struct sim_node *node = &sim->nodes[group->first_node + i];
        if (!node->old || node->is_too_old)
            continue;
        if (!leader->may_found)
            sim_fail(sim, "node %d is of an older version, and its group uses a feature",
                     node->index);
        node->is_too_old = true;
        sim->happenings->old_programs_refused++;
        upgrade_later(sim, node);
    }
}

static bool has_slots_or_state(const struct sim_node *node, const struct wire_message *message)
{
    return message->client.size == 0 && message->sender.group == node->group &&
           message->sender.replica != node->replica && message->payload != NULL;
}

bool sim_version_takes(struct sim *sim, struct sim_node *node, struct wire_message *message)
{
    bool is_own = message->client.size == 0 && message->sender.replica == node->replica;
    if (message->type == WIRE_MESSAGE_HEARTBEAT)
        drop_lease(sim, node, &message->heartbeat.round, message->sender.replica);
    if (message->type == WIRE_MESSAGE_LEADERSHIP && is_own)
        node->may_found |= message->leadership.begins_log;
    if (message->type == WIRE_MESSAGE_FEATURES)
        node->may_found |= (message->features.known & WIRE_FOUNDER_BIT) != 0;
    if (message->type == WIRE_MESSAGE_SUBMIT && is_own && message->submit.tag == 0 &&
        is_use(message->payload))
        refuse_older_replicas(sim, node);
    if (message->type == WIRE_MESSAGE_REQUEST && message->request.kind == WIRE_CALL_INQUIRY &&
        (node->old || sim->weather.refuses_inquiries))
        message->request.kind = WIRE_CALL_KINDS;
    if (!node->old)
        return true;
    if (node->is_too_old && has_slots_or_state(node, message))
        return false;
    return message->type < WIRE_MESSAGE_FEATURES_ASK;
}
