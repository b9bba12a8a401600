/* What must never be where QuePaxa runs, beside two values in one slot (sim_check.c):
 *
 *   - two batches have the top priority in one slot, or an author makes two batches for it;
 *   - a recorder answers with a register that is not durable, or its durable register falls;
 *   - a round after a decision carries another batch;
 *   - a new disk records in a slot that was decided before its predecessor was lost;
 *   - a change is settled before a majority of the new voters durably knows all decisions that a
 *     quorum of the old voters alone can have made;
 *   - since any chosen batch was made, more log time has passed than real time. */
#include <inttypes.h>
#include <stdlib.h>

#include "smr/applier/applier.h"
#include "smr/keeper/keeper.h"
#include "tests/sim/sim_cluster.h"
#include "wire/log/batch.h"
#include "wire/log/register.h"

#define ROUNDING (2 * WIRE_MS) /* of log time, which counts whole milliseconds */

/* The newest batch that a replica has made for a slot. */
struct made {
    uint64_t author;
    uint64_t checksum;
    wire_time at;
};

struct sim_quepaxa_slot {
    uint64_t top;                       /* checksum of the batch with the top priority; 0: none */
    uint64_t decided;                   /* checksum of the batch that a proposer has decided ... */
    uint32_t decided_in;                /* ... and in which step; 0: none is known to have */
    uint32_t stamp;                     /* the newest settled one that a recorder has served ... */
    unsigned recorders;                 /* ... and a bit for each that has */
    struct made made[SIM_REPLICAS_MAX]; /* by replica */
};

static struct sim_quepaxa *truth_of(struct sim *sim, const struct sim_node *node)
{
    return &sim->groups[node->group_index].quepaxa;
}

static struct sim_quepaxa_slot *slot_of(struct sim *sim, const struct sim_node *node,
                                        wire_slot slot)
{
    struct sim_quepaxa *truth = truth_of(sim, node);
    if (slot >= SIM_SLOTS_MAX)
        sim_fail(sim, "more slots than the simulator keeps");
    while (slot >= truth->slot_count) {
        size_t more = truth->slot_count + 256;
        truth->slots =
            wire_realloc(truth->slots, (truth->slot_count + more) * sizeof *truth->slots);
        memset(truth->slots + truth->slot_count, 0, more * sizeof *truth->slots);
        truth->slot_count += more;
    }
    return &truth->slots[slot];
}

/* --- proposers -------------------------------------------------------------------------------- */

static void check_request(struct sim *sim, const struct sim_node *node,
                          const struct wire_message *m)
{
    const struct wire_record_body *request = &m->record;
    struct sim_quepaxa_slot *slot = slot_of(sim, node, request->slot);
    struct made *made = &slot->made[node->replica];
    uint64_t checksum = wire_batch_checksum(buf_span(m->payload));
    bool is_own = wire_batch_open(buf_span(m->payload)).author == request->author;
    if (is_own && made->author != request->author)
        *made = (struct made){.author = request->author, .checksum = checksum, .at = sim->now};
    if (is_own && made->checksum != checksum)
        sim_fail(sim, "node %d: makes two batches for slot %" PRIu64, node->index, request->slot);
    if (request->priority == WIRE_PRIORITY_TOP && slot->top == 0)
        slot->top = checksum;
    if (request->priority == WIRE_PRIORITY_TOP && slot->top != checksum)
        sim_fail(sim, "node %d: two batches have the top priority in slot %" PRIu64, node->index,
                 request->slot);
    bool is_later = request->step / WIRE_PHASES > slot->decided_in / WIRE_PHASES;
    if (slot->decided_in != 0 && is_later && checksum != slot->decided)
        sim_fail(sim, "node %d: proposes another batch in slot %" PRIu64 " after its decision",
                 node->index, request->slot);
}

/* A decision that came from a recorder has no priority, and its step is not known. */
static void note_decision(struct sim *sim, const struct sim_node *node,
                          const struct wire_message *m)
{
    struct sim_quepaxa_slot *slot = slot_of(sim, node, m->hand.slot);
    const struct wire_register have = wire_register_unpack(m->hand.ballot.round);
    if (have.priority == 0 || (slot->decided_in != 0 && slot->decided_in < have.step))
        return;
    slot->decided_in = have.step;
    slot->decided = wire_batch_checksum(buf_span(m->payload));
}

static void note_leader(struct sim *sim, struct sim_node *node, struct wire_ballot ballot)
{
    struct sim_quepaxa *truth = truth_of(sim, node);
    node->elected = ballot;
    if (ballot.round == truth->newest.round && ballot.replica != truth->newest.replica)
        sim_fail(sim, "node %d: leads by slot %" PRIu64 ", which replica %u has won", node->index,
                 ballot.round, truth->newest.replica);
    if (ballot_less(truth->newest, ballot))
        truth->newest = ballot;
}

/* --- recorders -------------------------------------------------------------------------------- */

static void check_durable(struct sim *sim, const struct sim_node *node,
                          const struct wire_recorded_body *said)
{
    struct smr_log_entry entry = {0};
    enum wire_error error = node->dir.log.ops->read(node->dir.log.self, said->slot, &entry);
    bool holds = error == WIRE_OK && (entry.learned || entry.ballot.round >= said->summary);
    buf_unref(&entry.batch);
    if (!holds && said->slot > node->dir.durable_cut)
        sim_fail(sim, "node %d: speaks of a register of slot %" PRIu64 " that is not durable",
                 node->index, said->slot);
}

static void note_old_quorum(struct sim *sim, const struct sim_node *node,
                            const struct wire_message *m)
{
    const struct sim_cluster_group *group = &sim->groups[node->group_index];
    struct sim_quepaxa_slot *slot = slot_of(sim, node, m->recorded.slot);
    uint32_t stamp = m->sender.stamp;
    int voters = group->voters[stamp / 2];
    if (stamp % 2 != 0 || stamp < slot->stamp || node->replica >= voters || node->is_back)
        return;
    slot->recorders = (stamp == slot->stamp ? slot->recorders : 0) | 1u << node->replica;
    slot->stamp = stamp;
    wire_slot *highest = &truth_of(sim, node)->highest_quorums[stamp / 2];
    if (__builtin_popcount(slot->recorders) > voters / 2 && m->recorded.slot > *highest &&
        !group->wiped)
        *highest = m->recorded.slot;
}

static void check_reply(struct sim *sim, const struct sim_node *node, const struct wire_message *m)
{
    const struct wire_recorded_body *said = &m->recorded;
    if (said->stored > node->dir.durable_chosen)
        sim_fail(sim, "node %d: calls its commit index %" PRIu64 " durable, and it is not",
                 node->index, said->stored);
    if (said->summary == 0)
        return;
    check_durable(sim, node, said);
    note_old_quorum(sim, node, m);
    if (said->slot <= node->dir.applied_at_wipe)
        sim_fail(sim, "node %d: its new disk records in slot %" PRIu64 ", decided before its time",
                 node->index, said->slot);
}

void sim_quepaxa_check_spoken(struct sim *sim, struct sim_node *node, const struct wire_message *m)
{
    if (m->type == WIRE_MESSAGE_RECORD)
        check_request(sim, node, m);
    else if (m->type == WIRE_MESSAGE_RECORDED)
        check_reply(sim, node, m);
    else if (m->type == WIRE_MESSAGE_HAND)
        note_decision(sim, node, m);
    else if (m->type == WIRE_MESSAGE_LEADERSHIP && m->leadership.leading)
        note_leader(sim, node, m->leadership.ballot);
}

void sim_quepaxa_check_put(struct sim *sim, const struct sim_node *node,
                           const struct smr_log_entry *entry)
{
    struct smr_log_entry old = {0};
    enum wire_error error = node->dir.log.ops->read(node->dir.log.self, entry->slot, &old);
    buf_unref(&old.batch);
    if (!entry->learned && error != WIRE_NOT_FOUND &&
        (error != WIRE_OK || old.learned || old.ballot.round >= entry->ballot.round))
        sim_fail(sim, "node %d: its register of slot %" PRIu64 " does not rise", node->index,
                 entry->slot);
}

/* --- the group -------------------------------------------------------------------------------- */

void sim_quepaxa_check_settled(struct sim *sim, const struct sim_cluster_group *group,
                               const struct wire_electorate *electorate)
{
    wire_slot needed = group->quepaxa.highest_quorums[electorate->number - 1];
    int holders = 0;
    for (int i = 0; i < electorate->voters; i++) {
        const struct sim_node *node = &sim->nodes[group->first_node + i];
        holders += node->disks > 0 || node->dir.durable_chosen >= needed;
    }
    if (holders <= electorate->voters / 2)
        sim_fail(sim, "electorate %" PRIu32 " is settled, and only %d seats know slot %" PRIu64,
                 electorate->number, holders, needed);
}

void sim_quepaxa_check_time(struct sim *sim, const struct sim_node *node)
{
    struct sim_quepaxa *truth = truth_of(sim, node);
    wire_slot applied = smr_applier_applied(node->roles.applier);
    wire_time log_time = (wire_time)smr_applier_log_time_ms(node->roles.applier) * WIRE_MS;
    uint64_t checksum = sim->groups[node->group_index].agreement.chosen[applied];
    const struct sim_quepaxa_slot *slot = slot_of(sim, node, applied);
    if (sim->weather.drift > 0 || sim->clocks_leap)
        return;
    if (truth->is_timed && sim->now - log_time + ROUNDING < truth->lead)
        sim_fail(sim, "node %d: log time is %d ms ahead at slot %" PRIu64, node->index,
                 (int)((truth->lead - sim->now + log_time) / WIRE_MS), applied);
    for (int i = 0; i < SIM_REPLICAS_MAX && checksum != 0; i++) {
        wire_time lead = slot->made[i].at - log_time;
        if (slot->made[i].checksum != checksum || (truth->is_timed && lead < truth->lead))
            continue;
        truth->lead = lead;
        truth->is_timed = true;
    }
}

/* A leader with an older ballot has yet to notice that it was replaced. */
bool sim_quepaxa_has_leader(const struct sim *sim, const struct sim_cluster_group *group)
{
    const struct sim_node *node = &sim->nodes[group->first_node + group->quepaxa.newest.replica];
    return sim_node_leads(node) &&
           ballot_equal(smr_group_ballot(&node->roles), group->quepaxa.newest);
}
