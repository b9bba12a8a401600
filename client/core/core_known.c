/* What the cores of one client tell each other about their cluster (client/net/cache.h). See
 * core_inside.h. */
#include "client/core/core_inside.h"

uint64_t client_core_changes(const struct client_core *core)
{
    return core->changes + core->list.changes;
}

/* After a restore the core has the old cluster's shape until the new managers answer. */
static bool has_own_shape(const struct client_core *core)
{
    return core->shape.map.cluster != 0 && core->shape.map.cluster == core->home.lineage.ids[0];
}

struct client_known client_core_known(const struct client_core *core)
{
    struct client_known known = {.lineage = core->home.lineage, .asked = -1};
    if (!has_own_shape(core))
        return known;
    struct wire_topology topology = {.manager_count = core->list.total,
                                     .managers = client_managers_seats(&core->list),
                                     .shape = core->shape}; /* borrowed */
    struct wire_writer bytes = {0};
    wire_topology_encode(&topology, &bytes);
    known.topology = wire_writer_take(&bytes);
    known.asked = core->map_asked;
    wire_writer_free(&bytes);
    wire_seats_free(&topology.managers);
    return known;
}

bool client_known_replaces(const struct client_known *self, const struct client_known *other,
                           bool takes_any)
{
    uint64_t cluster = other->lineage.ids[0];
    if (cluster == 0)
        return true;
    if (takes_any || self->lineage.ids[0] == cluster)
        return self->asked >= other->asked;
    return client_lineage_has(&self->lineage, cluster);
}

static void learn_topology(struct client_core *core, const struct client_known *known)
{
    struct wire_topology topology;
    enum wire_error error = wire_topology_decode(buf_span(known->topology), &topology);
    assert(error == WIRE_OK);
    if (known->asked > core->map_asked || !has_own_shape(core)) {
        client_managers_restore(&core->list, &topology, 0);
        shape_adopt(core, &topology.shape, known->asked);
    } else {
        client_managers_learn(&core->list, &topology.managers, 0);
        seats_fit_group(core);
    }
    wire_topology_free(&topology);
}

void client_core_learn(struct client_core *core, wire_time now, const struct client_known *known,
                       struct client_out *out)
{
    if (core->closed || known->lineage.ids[0] == 0)
        return;
    core_begin(core, now, out);
    home_enter(core, known->lineage.ids[0]);
    core->home.lineage = known->lineage;
    if (known->topology != NULL)
        learn_topology(core, known);
    else if (core->server_groups > 0 && !has_own_shape(core))
        shape_doubt(core);
    core_finish(core);
}

void client_core_note_served(struct client_core *core, wire_time sent)
{
    client_home_note_served(&core->home, sent);
}
