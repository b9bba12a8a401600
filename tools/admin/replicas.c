#include "tools/admin/replicas.h"

#include <stdlib.h>

enum { STATUS_MS = 2000, STATUS_AT_ONCE = 128 };

static void ask_all(const struct wire_map *map, const char *const *addresses,
                    struct client_status *replicas)
{
    uint32_t count = map->server_count;
    for (uint32_t i = 0; i < count; i += STATUS_AT_ONCE)
        client_status_many(addresses + i, count - i < STATUS_AT_ONCE ? count - i : STATUS_AT_ONCE,
                           STATUS_MS, replicas + i);
}

/* Of a partition whose replicas are all silent at least one is likely to be up, and late. */
static bool is_partition_silent(const struct wire_map *map, const struct client_status *replicas)
{
    uint32_t silent = 0;
    for (uint32_t i = 0; i < map->server_count && silent < map->server_rf; i++) {
        silent = i % map->server_rf == 0 ? 0 : silent;
        silent += replicas[i].error != WIRE_OK;
    }
    return silent == map->server_rf;
}

struct client_status *replicas_ask(const struct wire_map *map)
{
    const char **addresses = wire_calloc(map->server_count, sizeof *addresses);
    struct client_status *replicas = wire_calloc(map->server_count, sizeof *replicas);
    for (uint32_t i = 0; i < map->server_count; i++)
        addresses[i] = map->servers[i].address;
    ask_all(map, addresses, replicas);
    if (is_partition_silent(map, replicas))
        ask_all(map, addresses, replicas);
    free(addresses);
    return replicas;
}

void replicas_free(const struct wire_map *map, struct client_status *replicas)
{
    for (uint32_t i = 0; i < map->server_count; i++)
        wire_writer_free(&replicas[i].figures);
    free(replicas);
}

uint64_t replicas_figure(const struct client_status *replica, const char *name, uint64_t otherwise)
{
    struct wire_figure figure;
    return wire_figure_find(wire_writer_span(&replica->figures), name, &figure) && !figure.is_text
               ? figure.number
               : otherwise;
}

bool replicas_is_complete(const struct client_status *server)
{
    return server->error == WIRE_OK &&
           replicas_figure(server, "applier.applied_slot", UINT64_MAX) != UINT64_MAX &&
           replicas_figure(server, "acceptor.chosen_slot", UINT64_MAX) != UINT64_MAX;
}
