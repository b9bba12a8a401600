#include "tools/admin/survey.h"

#include <stdio.h>

#include "tools/admin/replicas.h"

static struct wire_map map_with_emptied(const struct wire_shape *shape)
{
    struct wire_map map = shape->map;
    uint32_t count = wire_map_partition_count(&map);
    while (wire_shape_address(shape, count, map.server_rf - 1) != NULL)
        count++;
    map.server_count = count * map.server_rf;
    map.servers = wire_calloc(map.server_count, sizeof *map.servers);
    for (uint32_t i = 0; i < map.server_count; i++) {
        const char *address =
            wire_shape_address(shape, i / map.server_rf, (wire_replica)(i % map.server_rf));
        snprintf(map.servers[i].address, WIRE_ADDRESS_TEXT_MAX, "%s",
                 address == NULL ? "" : address);
    }
    return map;
}

/* Returns whether all servers in use have answered. */
static bool take_once(struct survey *self, const struct wire_shape *shape)
{
    bool has_all = true;
    self->map = map_with_emptied(shape);
    self->replicas = replicas_ask(&self->map);
    for (uint32_t i = 0; i < self->map.server_count; i++) {
        const struct wire_sender *sender = &self->replicas[i].sender;
        if (sender->cluster != self->map.cluster || sender->group != i / self->map.server_rf ||
            sender->replica != i % self->map.server_rf)
            self->replicas[i].error = WIRE_FAILED;
        has_all &= i >= shape->map.server_count || self->replicas[i].error == WIRE_OK;
    }
    return has_all;
}

void survey_take(struct survey *self, const struct wire_shape *shape, int rounds)
{
    while (!take_once(self, shape) && --rounds > 0)
        survey_free(self);
}

void survey_free(struct survey *self)
{
    replicas_free(&self->map, self->replicas);
    wire_map_free(&self->map);
}

const struct client_status *survey_replica(const struct survey *self, uint32_t partition,
                                           wire_replica replica)
{
    if (!wire_map_has(&self->map, partition, replica))
        return NULL;
    const struct client_status *status = &self->replicas[partition * self->map.server_rf + replica];
    return status->error == WIRE_OK ? status : NULL;
}

static uint64_t applied(const struct client_status *replica)
{
    return replicas_figure(replica, "applier.applied_slot", 0);
}

const struct client_status *survey_best(const struct survey *self, uint32_t partition)
{
    const struct client_status *best = NULL;
    for (wire_replica i = 0; i < self->map.server_rf; i++) {
        const struct client_status *replica = survey_replica(self, partition, i);
        if (replica == NULL)
            continue;
        if (wire_figure_says(wire_writer_span(&replica->figures), "proposer.state", "leading"))
            return replica;
        if (best == NULL || applied(replica) > applied(best))
            best = replica;
    }
    return best;
}

uint64_t survey_figure(const struct survey *self, uint32_t partition, const char *name)
{
    const struct client_status *best = survey_best(self, partition);
    return best == NULL ? 0 : replicas_figure(best, name, 0);
}

uint64_t survey_sum(const struct survey *self, uint32_t partition, const char *name)
{
    uint64_t sum = 0;
    for (wire_replica i = 0; i < self->map.server_rf; i++) {
        const struct client_status *replica = survey_replica(self, partition, i);
        sum += replica == NULL ? 0 : replicas_figure(replica, name, 0);
    }
    return sum;
}
