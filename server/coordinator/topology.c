#include "server/coordinator/topology.h"

#include "wire/base/hash.h"

/* An answer may be so late, as after an election among the managers. */
#define LATE_MAX (5 * WIRE_SECOND)

void topology_restore(struct topology *self, struct client_core *core,
                      const struct topology_store *store, struct wire_topology *stored)
{
    *self = (struct topology){.store = *store};
    client_core_restore(core, stored);
}

static uint64_t hash_of(const struct wire_topology *topology)
{
    struct wire_writer bytes = {0};
    wire_topology_encode(topology, &bytes);
    uint64_t hash = wire_hash(wire_writer_span(&bytes));
    wire_writer_free(&bytes);
    return hash;
}

bool topology_is_left_over(const struct wire_shape *shape, const struct wire_sender *own)
{
    return wire_shape_is_bygone(shape, own->group, own->birth) &&
           wire_map_has(&shape->map, own->group, own->replica);
}

void topology_look(struct topology *self, wire_time now, const struct client_core *core,
                   const struct wire_sender *own)
{
    const struct client_managers *managers = client_core_managers(core);
    const struct wire_shape *shape = client_core_shape(core);
    uint64_t maps = client_core_counters(core)->maps;
    if (self->store.put == NULL || shape == NULL ||
        (maps == self->maps && managers->changes == self->list_changes))
        return;
    bool restarts = maps != self->maps && topology_is_left_over(shape, own);
    self->maps = maps;
    self->list_changes = managers->changes;
    struct wire_topology newest = {.manager_count = managers->total,
                                   .managers = client_managers_seats(managers),
                                   .shape = *shape}; /* borrowed */
    uint64_t hash = hash_of(&newest);
    if (hash != self->hash) {
        self->store.put(self->store.context, &newest);
        self->changed_at = now;
    }
    self->hash = hash;
    wire_seats_free(&newest.managers);
    if (restarts && self->store.restart != NULL)
        self->store.restart(self->store.context);
}

void topology_tell_api(struct topology *self, const struct client_core *core,
                       const struct wire_sender *own, struct smr_out *out)
{
    if (client_core_changes(core) == self->told_changes || client_core_shape(core) == NULL)
        return;
    struct wire_summary summary = client_core_summary(core);
    struct wire_writer bytes = {0};
    self->told_changes = client_core_changes(core);
    wire_summary_encode(&summary, &bytes);
    smr_out_tell(out, own, WIRE_MESSAGE_TOPOLOGY, WIRE_ROLE_API)->payload =
        wire_writer_take(&bytes);
    wire_writer_free(&bytes);
    wire_seats_free(&summary.managers);
}

void topology_tell_courier(struct topology *self, const struct client_core *core,
                           const struct wire_sender *own, struct smr_out *out)
{
    const struct wire_shape *shape = client_core_shape(core);
    uint8_t seats = shape == NULL ? 0 : wire_managers_plan(&shape->managers).seats;
    if (seats == 0 || seats == self->told_managers)
        return;
    self->told_managers = seats;
    smr_out_tell(out, own, WIRE_MESSAGE_PLAN, WIRE_ROLE_COURIER)->plan.seats = seats;
}

void topology_figures(const struct topology *self, const struct client_core *core, wire_time now,
                      struct wire_writer *out)
{
    const struct client_freshness freshness = client_core_freshness(core);
    const struct wire_shape *shape = client_core_shape(core);
    struct wire_seats managers = client_managers_seats(client_core_managers(core));
    bool is_confirmed = freshness.confirmed >= 0;
    wire_time age = now - freshness.confirmed;
    wire_figure_number(out, "topology.managers_reachable",
                       is_confirmed && age <= freshness.period + LATE_MAX);
    if (is_confirmed)
        wire_figure_number(out, "topology.age_ms", (uint64_t)(age / WIRE_MS));
    wire_figure_number(out, "topology.malformed", freshness.is_malformed);
    wire_figure_number(out, "topology.managers", managers.count);
    for (uint32_t i = 0; i < managers.count; i++) {
        if (managers.seats[i].number > 0)
            wire_topology_figure(&managers.seats[i], out);
    }
    wire_seats_free(&managers);
    if (self->changed_at != 0)
        wire_figure_number(out, "topology.unchanged_ms",
                           (uint64_t)((now - self->changed_at) / WIRE_MS));
    if (shape == NULL)
        return;
    wire_figure_number(out, "topology.orders", shape->orders);
    wire_figure_number(out, "topology.rebuilds", shape->managers.rebuilds);
    wire_figure_number(out, "topology.partitions", wire_map_partition_count(&shape->map));
    wire_figure_number(out, "topology.hash", wire_topology_hash(shape));
}
