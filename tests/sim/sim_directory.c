/* A disk that was replaced comes back: the machine that everybody took for dead is started again,
 * at its old address, and goes on with the votes that it remembers. Nobody may count them any more.
 * In the end it is gone for good.
 *
 * Only one process of a replica runs at a time here; what both say is mixed by the network, which
 * delays and repeats messages. */
#include "tests/sim/sim.h"

enum {
    KEPT = 800,     /* of a thousand disks that are lost */
    RETURNING = 700 /* of a thousand restarts of a node that has one */
};

struct sim_directory sim_directory_new(struct sim *sim, int host)
{
    return (struct sim_directory){
        .host = host, .log = smr_memory_log_new(), .base = sim_base_new(sim)};
}

void sim_directory_free(struct sim_directory *self)
{
    if (self->log.ops == NULL)
        return;
    self->log.ops->close(self->log.self);
    sim_base_free(&self->base);
    wire_writer_free(&self->topology);
    *self = (struct sim_directory){0};
}

static void exchange(struct sim_node *node)
{
    const struct sim_directory other = node->kept;
    node->kept = node->dir;
    node->dir = other;
}

void sim_disk_replace(struct sim *sim, struct sim_node *node, bool may_return)
{
    const struct sim_directory *old = &node->dir;
    int host = old->host;
    /* A damaged disk is none to test with. One that never voted is as good as an empty one: it would
     * take the replica's place, rightly. */
    if (may_return && !old->damaged && !old->base_damaged && !old->base_lost &&
        sim_node_is_admitted(node) && sim_chance(sim, KEPT))
        exchange(node);
    sim_directory_free(&node->dir);
    node->dir = sim_directory_new(sim, host);
}

bool sim_disk_is_to_return(struct sim *sim, const struct sim_node *node)
{
    if (node->is_back)
        return true;
    if (sim->groups[node->group_index].doomed)
        return false; /* there it would be the rescue */
    return node->kept.log.ops != NULL && sim->now < sim->faults_end &&
           node->dir.identity.start > 0 && node->dir.identity.cluster != 0 &&
           sim_chance(sim, RETURNING);
}

void sim_disk_exchange(struct sim *sim, struct sim_node *node)
{
    assert(!sim_node_runs(node) && node->kept.log.ops != NULL);
    exchange(node);
    node->is_back = !node->is_back;
    smr_memory_log_set_full(node->dir.log, false);
    smr_memory_log_set_low(node->dir.log, false);
    sim_base_set_space(node->dir.base, SIM_SPACE_AMPLE);
    sim->happenings->old_disks_back += node->is_back;
    sim_note(sim, "%-4s ******** %s", node->name,
             node->is_back ? "its old disk is back" : "its old disk is gone again");
}
