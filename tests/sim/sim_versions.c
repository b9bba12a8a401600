/* Replicas of an older version beside those of this one, as while a cluster is upgraded
 * (wire/feature.h).
 *
 * An older program differs in what it does not know: it drops questions about features, and refuses
 * CHECK, LOOK, WATCH, and calls on keys and values that are no text. Nothing that it cannot apply
 * may ever come to it: neither a USE, nor a command that needs one. Some restarts upgrade it; none
 * goes back.
 *
 * Leases are a matter of their own, since chains alone have none: as a leader an older program does
 * not say how long a lease it wants, and as an acceptor it does not listen. In both cases a lease
 * is SMR_LEASE_MAX. In such lives each start of a replica may be one of either version, with a
 * lease of its own. */
#include "tests/sim/sim.h"

#include "server/kv_machine.h"
#include "smr/round.h"
#include "wire/batch.h"
#include "wire/entry.h"

/* The machine of this version, which the older one is made of. */
static struct smr_machine_ops this_version;

static bool is_new(struct span body)
{
    return wire_kv_is_any(body) || wire_kv_needs(body) != 0 || wire_kv_op_of(body) == WIRE_KV_WATCH;
}

static enum smr_body old_classify(struct span body)
{
    return is_new(body) ? SMR_BODY_MALFORMED : this_version.classify(body);
}

/* A leader of this version may order reads through the log: those that are new change nothing
 * anywhere. */
static enum wire_status old_apply(void *self, const struct smr_moment *moment, struct span body,
                                  struct wire_writer *answer)
{
    assert(wire_kv_needs(body) == 0); /* here the states would part */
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
    old.needs = NULL;
    old.classify = old_classify;
    old.apply = old_apply;
    old.query = old_query;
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
        node->old = node->group != WIRE_GROUP_MANAGERS && sim_chance(sim, sim->weather.old) &&
                    !sim->raft; /* which no older program knows */
        sim->happenings->old_programs += node->old;
        if (node->old)
            sim_note(sim, "---- %s runs an older version", node->name);
    }
}

struct smr_timing sim_version_timing(struct sim *sim, struct sim_node *node)
{
    struct smr_timing timing = sim->weather.timing;
    if (sim->weather.own_leases == 0)
        return timing;
    timing.lease = sim_lease_draw(sim);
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

static bool uses_a_feature(struct span batch)
{
    struct wire_batch open = wire_batch_open(batch);
    struct wire_command command;
    while (wire_batch_next(&open, &command)) {
        if (command.kind == WIRE_CALL_USE)
            return true;
    }
    return false;
}

bool sim_version_takes(struct sim *sim, const struct sim_node *node, struct wire_message *message)
{
    if (message->type == WIRE_MESSAGE_HEARTBEAT)
        drop_lease(sim, node, &message->heartbeat.round, message->sender.replica);
    bool uses = message->type == WIRE_MESSAGE_ACCEPT && uses_a_feature(buf_span(message->payload));
    /* Ordered by the first leader of the group, with or without a client. */
    sim->happenings->founding_uses += uses && message->accept.ballot.round == 1;
    if (!node->old)
        return true;
    if (uses)
        sim_fail(sim, "node %d is of an older version, and a feature is used that it does not know",
                 node->index);
    return message->type < WIRE_MESSAGE_FEATURES_ASK;
}
