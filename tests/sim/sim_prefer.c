#include "tests/sim/sim_prefer.h"

enum { TIMES = 5 }; /* the first order is refused until all replicas said that they know it */
#define GAP (250 * WIRE_MS)

bool sim_prefer(struct sim *sim, const struct sim_node *node)
{
    const struct sim_client *client =
        &sim->clients[0]; /* who hears the answer, and passes over it */
    uint64_t replicas = (uint64_t)sim->groups[node->group_index].plan.seats;
    struct wire_message m = {.type = WIRE_MESSAGE_ADMIN,
                             .sender = {.cluster = SIM_CLUSTER, .group = node->group}};
    m.admin.action = WIRE_ADMIN_PREFER;
    m.admin.replica =
        sim_chance(sim, 100) ? WIRE_NO_REPLICA : (wire_replica)sim_below(sim, replicas);
    m.admin.tag = sim_check_order_tag(node, &m.admin);
    sim_note(sim, "%-4s ******** is to prefer replica %u", node->name, m.admin.replica);
    for (int i = 0; i < TIMES && node->alive; i++) {
        struct sim_letter letter = sim_letter_write(sim, &m, WIRE_ROLE_API);
        letter.client = (struct wire_client){
            .size = 3, .bytes = {0, (uint8_t)(client->life >> 8), (uint8_t)client->life}};
        sim_schedule(sim, sim->now + 1 + i * GAP,
                     (struct sim_event){
                         .kind = SIM_ARRIVE, .node = node->index, .client = -1, .letter = letter});
    }
    return node->alive;
}
