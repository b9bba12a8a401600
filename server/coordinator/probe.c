#include "server/coordinator/probe.h"

#include "wire/kv/deal.h"
#include "wire/base/figures.h"

#define TIMEOUT (2 * WIRE_SECOND)

void probe_init(struct probe *self, const struct smr_config *config, struct caller *caller)
{
    *self = (struct probe){.caller = caller,
                           .own = config->self.group,
                           .is_enabled = config->reads != SMR_READS_LOG,
                           .since = WIRE_NEVER};
}

void probe_lead(struct probe *self, wire_time now, bool leads)
{
    if (leads == self->leads)
        return;
    self->leads = leads;
    self->since = WIRE_NEVER;
    self->due = now + PROBE_EVERY;
}

/* Returns how many there are. */
static unsigned find_neighbours(const struct probe *self, uint32_t neighbours[PROBE_NEIGHBOURS])
{
    const struct wire_shape *shape = client_core_shape(self->caller->core);
    uint32_t reach = shape == NULL ? 0 : wire_table_reach(&shape->table);
    unsigned count = 0;
    for (uint32_t step = 1; step <= reach && count < PROBE_NEIGHBOURS; step++) {
        uint32_t partition = (self->own + step) % reach;
        struct wire_slots slots;
        wire_table_slots(&shape->table, partition, &slots);
        if (partition != self->own && wire_slots_count(&slots) > 0)
            neighbours[count++] = partition;
    }
    return count;
}

/* Sends HOW for a transaction that never existed. Returns false if it cannot be sent now. */
static bool send_read(struct probe *self, wire_time now, uint32_t partition)
{
    struct wire_writer how = {0}, body = {0};
    wire_how_encode(1, 0, &how);
    wire_kv_call_encode(&(struct wire_kv_call){.op = WIRE_KV_HOW, .value = wire_writer_span(&how)},
                        &body);
    const struct client_ask ask = {.kind = WIRE_CALL_READ,
                                   .body = wire_writer_span(&body),
                                   .timeout = TIMEOUT,
                                   .of_partition = true,
                                   .partition = partition,
                                   .context = self};
    bool is_sent = caller_ask(self->caller, now, &ask) != 0;
    wire_writer_free(&how);
    wire_writer_free(&body);
    return is_sent;
}

void probe_pump(struct probe *self, wire_time now)
{
    uint32_t neighbours[PROBE_NEIGHBOURS];
    if (now < probe_deadline(self))
        return;
    self->due = now + PROBE_EVERY;
    unsigned count = find_neighbours(self, neighbours);
    if (count == 0 || neighbours[self->turn % count] != self->partition)
        self->since = WIRE_NEVER;
    if (count == 0)
        return;
    self->partition = neighbours[self->turn % count];
    self->is_open = send_read(self, now, self->partition);
    if (self->is_open && self->since == WIRE_NEVER)
        self->since = now;
}

/* A refusal is an answer, too: an older server does not know the read. */
bool probe_hear(struct probe *self, wire_time now, const struct client_done *done)
{
    if (done->context != self)
        return false;
    self->is_open = false;
    if (done->reason == CLIENT_REASON_TIMEOUT) {
        self->due = now;
        return true;
    }
    self->since = WIRE_NEVER;
    self->turn++;
    return true;
}

wire_time probe_deadline(const struct probe *self)
{
    return self->is_enabled && self->leads && !self->is_open ? self->due : WIRE_NEVER;
}

void probe_figures(const struct probe *self, wire_time now, struct wire_writer *out)
{
    struct client_detour detour;
    if (client_core_find_detour(self->caller->core, now, &detour)) {
        wire_figure_number(out, "detour.group", detour.group);
        wire_figure_number(out, "detour.leader_replica", detour.leader);
        wire_figure_number(out, "detour.relay_replica", detour.relay);
        wire_figure_number(out, "detour.age_ms", (uint64_t)((now - detour.since) / WIRE_MS));
    }
    if (self->since == WIRE_NEVER)
        return;
    wire_figure_number(out, "probe.partition", self->partition);
    wire_figure_number(out, "probe.unanswered_ms", (uint64_t)((now - self->since) / WIRE_MS));
}
