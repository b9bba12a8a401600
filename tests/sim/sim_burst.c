#include <inttypes.h>

#include "client/core/core_inside.h"
#include "smr/applier/applier.h"
#include "tests/sim/sim_cluster.h"
#include "wire/base/figures.h"

#define BEGINS (4 * WIRE_SECOND) /* chains have formed */
#define LASTS (5 * WIRE_SECOND)
#define ANSWERED_WITHIN WIRE_SECOND
#define NORMAL_WITHIN WIRE_SECOND

enum { CROWD_CALLS = 400, USEFUL_PERCENT = 90 }; /* open at once, of all clients together */

/* Each replica applies the commands, but only one answers a read. */
void sim_burst_charge(struct sim *sim, struct sim_node *node, const struct smr_out *out)
{
    const uint64_t commands = smr_applier_counters(node->roles.applier)->applied_commands;
    const wire_time applied = (wire_time)(commands - node->charged_commands);
    wire_time results = 0;
    node->charged_commands = commands;
    for (size_t i = 0; i < out->count; i++)
        results += out->effects[i].kind == SMR_SEND &&
                   out->effects[i].message.type == WIRE_MESSAGE_RESULT &&
                   out->effects[i].message.payload->size > 0;
    if (node->group != WIRE_GROUP_MANAGERS)
        node->works_until = sim->now + sim->weather.work * wire_time_max(applied, results);
}

void sim_burst_note_reply(struct sim *sim, const struct sim_client *client,
                          const struct wire_message *reply)
{
    if (reply->type != WIRE_MESSAGE_REPLY || reply->reply.status != WIRE_STATUS_OK ||
        reply->reply.is_forwarded ||
        reply->reply.tag % REQUEST_PLACE_COUNT >= REQUEST_INQUIRY_PLACE || reply->reply.tag == 0)
        return;
    sim->burst.done++;
    sim->burst.used += request_find(client->core, reply->reply.tag) != NULL;
}

/* Only inquiries tell a server of timeouts. */
static void begin(struct sim *sim)
{
    sim->burst = (struct sim_burst){.began = sim->now, .changes = sim_slow_count_changes(sim)};
    sim->happenings->bursts++;
    sim_note(sim, "---- ******** a crowd comes");
    for (int i = 1; i < sim->client_count; i++) {
        struct sim_client *client = &sim->clients[i];
        client->pipeline = CROWD_CALLS / (sim->client_count - 1);
        client->timeout =
            !sim->weather.refuses_inquiries && sim_chance(sim, 300) ? 1500 * WIRE_MS : 0;
        for (int j = 0; j < client->pipeline; j++)
            sim_client_call_once(sim, client);
        client->calls_left = INT32_MAX;
    }
}

static void end(struct sim *sim)
{
    const struct sim_burst *burst = &sim->burst;
    const uint64_t possible = (uint64_t)(LASTS / sim->weather.work); /* for a single applier */
    if (100 * burst->used < USEFUL_PERCENT * (burst->done > possible ? burst->done : possible))
        sim_fail(sim,
                 "a crowd has used %" PRIu64 " of %" PRIu64 " answers; %" PRIu64 " were possible",
                 burst->used, burst->done, possible);
    sim->burst.ended = sim->now;
    sim_clients_stop(sim);
    for (int i = 1; i < sim->client_count; i++)
        sim_client_replace(sim, &sim->clients[i], false);
}

static void check_backlog(const struct sim *sim, const struct sim_node *node)
{
    struct wire_writer figures = {0};
    struct wire_figure queued;
    node->roles.api.ops->figures(node->roles.api.self, sim_clock_now(&node->clock, sim->now),
                                 &figures);
    if (!wire_figure_find(wire_writer_span(&figures), "api.queued_calls", &queued) ||
        queued.number > 0)
        sim_fail(sim, "%s still works for a crowd that has gone", node->name);
    wire_writer_free(&figures);
}

bool sim_burst_look(struct sim *sim)
{
    const struct sim_burst *burst = &sim->burst;
    if (sim->now >= sim->faults_end)
        sim_fail(sim, "groups without faults have not settled");
    if (burst->began == 0) {
        if (sim->now >= BEGINS && sim_slow_is_settled(sim))
            begin(sim);
        return true;
    }
    if (sim_client_longest_wait(sim, &sim->clients[0], burst->began) > ANSWERED_WITHIN)
        sim_fail(sim, "a crowd holds up the single call of another client");
    if (sim_slow_count_changes(sim) > burst->changes)
        sim_fail(sim, "a crowd has changed leaders or members");
    sim_client_call_once(sim, &sim->clients[0]);
    if (burst->ended == 0 && sim->now >= burst->began + LASTS)
        end(sim);
    if (burst->ended == 0 || sim->now < burst->ended + NORMAL_WITHIN)
        return true;
    for (int i = 0; i < sim->node_count; i++) {
        if (sim->nodes[i].alive)
            check_backlog(sim, &sim->nodes[i]);
    }
    return false;
}
