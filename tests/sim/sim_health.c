/* The verdict of `status`: the monitor's real picture, made of the figures of all roles. */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_cluster.h"
#include "tools/monitor/picture.h"

struct client_status sim_health_status(const struct sim *sim, const struct sim_node *node)
{
    if (node == NULL)
        return (struct client_status){.error = WIRE_FAILED};
    struct client_status status = {.sender = sim_node_sender(node)};
    status.sender.role = WIRE_ROLE_API;
    for (int i = 0; i < SIM_NODE_ROLES; i++) {
        struct smr_role role = sim_role_of(node, sim_node_roles[i]);
        if (role.ops != NULL)
            role.ops->figures(role.self, sim_clock_now(&node->clock, sim->now), &status.figures);
    }
    return status;
}

void sim_health_ask(struct sim *sim)
{
    const struct wire_message ask = {.type = WIRE_MESSAGE_STATUS_ASK,
                                     .status_ask.tag = WIRE_STATUS_PROVE};
    for (int i = 0; i < sim->node_count; i++) {
        if (sim_node_leads(&sim->nodes[i]) && !sim->nodes[i].old)
            sim_network_from_monitor(sim, &sim->nodes[i], &ask);
    }
}

void sim_health_verify(struct sim *sim, struct sim_node *node)
{
    const struct wire_message order = {
        .type = WIRE_MESSAGE_ADMIN, .sender.group = node->group, .admin.action = WIRE_ADMIN_VERIFY};
    sim_health_ask(sim);
    if (!node->old)
        sim_network_from_monitor(sim, node, &order);
}

/* Returns NULL if a probe would find the node ready. */
static const char *why_unready(const struct sim_node *node)
{
    const char *why = NULL;
    for (int i = 0; i < SIM_NODE_ROLES && why == NULL; i++) {
        struct smr_role role = sim_role_of(node, sim_node_roles[i]);
        if (role.ops != NULL && role.ops->why_unready != NULL)
            why = role.ops->why_unready(role.self);
    }
    return why;
}

struct picture *sim_health_picture(struct sim *sim)
{
    const struct wire_map *map = &sim->shape.map;
    const uint8_t seats = sim->groups[0].plan.seats;
    const char *addresses[SIM_NODES_MAX];
    struct client_status answers[SIM_NODES_MAX] = {0};
    const struct picture_plan plan = {.addresses = addresses,
                                      .manager_count = sim_has_managers(sim) ? seats : 0,
                                      .server_count =
                                          sim_has_managers(sim) ? map->server_count : seats,
                                      .server_rf = sim_has_managers(sim) ? map->server_rf : seats,
                                      .cluster = map->cluster};
    size_t count = 0;
    for (wire_replica i = 0; i < seats; i++)
        addresses[count++] = sim_listed_address(sim, WIRE_GROUP_MANAGERS, i);
    for (uint32_t i = 0; i < map->server_count; i++)
        addresses[count++] = map->servers[i].address;
    for (size_t i = 0; i < count; i++) {
        const struct sim_node *node = sim_node_at(sim, sim_host_of(addresses[i]));
        answers[i] = sim_health_status(sim, node != NULL && node->is_unhealed ? NULL : node);
    }
    struct picture *picture = picture_new(&plan, answers);
    for (size_t i = 0; i < count; i++)
        wire_writer_free(&answers[i].figures);
    return picture;
}

const char *sim_health_trouble(struct sim *sim)
{
    static char reason[PICTURE_REASON_BYTES];
    struct picture *picture = sim_health_picture(sim);
    bool is_healthy = picture->healthy;
    snprintf(reason, sizeof reason, "%s", picture->reason);
    picture_free(&picture);
    for (int i = 0; i < sim->node_count && is_healthy; i++) {
        const struct sim_node *node = &sim->nodes[i];
        const char *why = node->alive && sim_node_is_in_use(sim, node) ? why_unready(node) : NULL;
        is_healthy = why == NULL;
        if (!is_healthy)
            snprintf(reason, sizeof reason, "%s is not ready: %s", node->name, why);
    }
    if (!is_healthy)
        sim_health_ask(sim);
    return is_healthy ? NULL : reason;
}

void sim_health_print(const struct sim *sim, FILE *file)
{
    for (int i = 0; i < sim->node_count; i++) {
        if (!sim->nodes[i].alive)
            continue;
        struct client_status status = sim_health_status(sim, &sim->nodes[i]);
        struct wire_reader in = wire_reader_of(wire_writer_span(&status.figures));
        struct wire_figure figure;
        fprintf(file, "status of %s:", sim->nodes[i].name);
        while (wire_figure_next(&in, &figure)) {
            if (figure.number != 0)
                fprintf(file, " %.*s=%" PRIu64, (int)figure.name.size, figure.name.data,
                        figure.number);
            else if (figure.text.size > 0)
                fprintf(file, " %.*s=%.*s", (int)figure.name.size, figure.name.data,
                        (int)figure.text.size, figure.text.data);
        }
        fputc('\n', file);
        wire_writer_free(&status.figures);
    }
    fflush(file);
}
