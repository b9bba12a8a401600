#include "tests/sim/sim_cancel.h"

static void cancel(struct sim *sim, struct sim_client *client, int place, struct client_out *out)
{
    const wire_time now = sim_clock_now(&client->clock, sim->now);
    client_core_cancel(client->core, now, client->calls[place].id, out);
    sim->happenings->calls_cancelled++;
}

void sim_cancel_plan(struct sim *sim, struct sim_client *client, int place, struct client_out *out)
{
    const int key = client->calls[place].key;
    client->calls[place].written_since = key < 0 ? 0 : sim->written_since[key];
    client->calls[place].cancels_at = WIRE_NEVER;
    if (sim->workload.cancels == 0 || !sim_chance(sim, sim->workload.cancels))
        return;
    if (sim_chance(sim, 100)) {
        cancel(sim, client, place, out);
        return;
    }
    const uint64_t most = sim_chance(sim, 500) ? 5 * WIRE_MS : WIRE_SECOND;
    client->calls[place].cancels_at = sim->now + (wire_time)sim_below(sim, most);
    sim_schedule(sim, client->calls[place].cancels_at,
                 (struct sim_event){.kind = SIM_CLIENT_CANCEL,
                                    .node = -1,
                                    .client = client->index,
                                    .life = client->life,
                                    .place = place});
}

void sim_cancel_call(struct sim *sim, struct sim_client *client, int place, struct client_out *out)
{
    if (client->calls[place].cancels_at <= sim->now)
        cancel(sim, client, place, out);
}

bool sim_cancel_close(struct sim *sim, struct sim_client *client, int place,
                      const struct client_done *done, struct client_out *out)
{
    client->calls[place].cancels_at = WIRE_NEVER;
    if (sim->workload.cancels == 0 || done->outcome != CLIENT_UNKNOWN)
        return false;
    const struct client_ask close = {.kind = WIRE_CALL_CLOSE,
                                     .timeout = client->timeout,
                                     .of_partition = true,
                                     .partition = done->partition,
                                     .session = done->session,
                                     .context = client};
    const wire_time now = sim_clock_now(&client->clock, sim->now);
    const uint64_t id = client_core_ask(client->core, now, &close, out);
    if (id == 0)
        return false; /* the client leaves */
    if (client->calls[place].guarded != SIM_PLAIN || done->op == WIRE_KV_DELETE)
        client->calls[place].value = 0;
    client->calls[place].id = id;
    client->calls[place].since = sim->now;
    client->calls[place].key = -1;
    return true;
}

void sim_cancel_hear(struct sim *sim, const struct sim_client *client, int place,
                     const struct client_done *done)
{
    if (done->outcome != CLIENT_OK || client->calls[place].value == 0)
        return;
    sim->values[client->calls[place].value].settled_at = sim->now;
    sim->happenings->writes_settled++;
}

void sim_cancel_check(struct sim *sim, const struct sim_client *client, int place,
                      enum wire_kv_op op, uint32_t found)
{
    wire_time *written_since = &sim->written_since[client->calls[place].key];
    if (op != WIRE_KV_GET)
        *written_since = wire_time_max(*written_since, client->calls[place].since);
    const wire_time settled_at = found == 0 ? 0 : sim->values[found].settled_at;
    if (settled_at != 0 && settled_at < client->calls[place].written_since)
        sim_fail(sim, "client %d: a write took effect after its session was closed", client->index);
}
