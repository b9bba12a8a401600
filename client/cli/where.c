#include "client/cli/where.h"

#include <stdio.h>
#include <string.h>

#include "client/net/ask.h"
#include "client/net/service.h"
#include "wire/base/figures.h"

/* The replicas of the partition that owns the key. */
struct owners {
    uint64_t cluster;       /* theirs; 0: not known */
    uint32_t partition;     /* theirs */
    size_t count;           /* how many */
    const char **addresses; /* by replica; room for all that there may be */
};

/* The round of the ballot by which that replica leads; 0: it does not answer that it leads. */
static uint64_t leading_round(const struct owners *owners, size_t replica,
                              const struct client_status *answer)
{
    const struct wire_sender *sender = &answer->sender;
    const struct span figures = wire_writer_span(&answer->figures);
    struct wire_figure round;
    bool is_stranger = sender->group != owners->partition || sender->replica != replica ||
                       (owners->cluster != 0 && sender->cluster != owners->cluster);
    if (answer->error != WIRE_OK || is_stranger ||
        !wire_figure_says(figures, "proposer.state", "leading") ||
        !wire_figure_find(figures, "proposer.leader_round", &round))
        return 0;
    return round.number;
}

static void find_leader(const struct owners *owners, const struct client_status *answers,
                        struct where_place *place)
{
    uint64_t highest = 1;
    *place = (struct where_place){0};
    snprintf(place->partition, sizeof place->partition, "s%u", (unsigned)owners->partition);
    for (size_t i = 0; i < owners->count; i++) {
        uint64_t round = leading_round(owners, i, &answers[i]);
        if (round < highest) /* another one was elected, and this one has not noticed yet */
            continue;
        highest = round;
        wire_node_text(owners->partition, (wire_replica)i, place->leader);
        snprintf(place->address, sizeof place->address, "%s", owners->addresses[i]);
    }
    if (place->leader[0] == '\0')
        snprintf(place->text, sizeof place->text, "%s null", place->partition);
    else
        snprintf(place->text, sizeof place->text, "%s %s %s", place->partition, place->leader,
                 place->address);
}

/* Returns the partition of the first server that answers; WIRE_GROUP_MANAGERS if none does. */
static uint32_t partition_of(const struct client_status *answers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (answers[i].error == WIRE_OK)
            return answers[i].sender.group;
    }
    return WIRE_GROUP_MANAGERS;
}

/* Asks the managers, which *owners names, and puts the key's servers in their place. Returns NULL,
 * or what is wrong. */
static const char *find_owners(struct span key, int64_t wait_ms, struct wire_shape *shape,
                               struct owners *owners)
{
    enum wire_map_verdict verdict = WIRE_MAP_OK;
    const struct wire_map *map = &shape->map;
    if (client_read_shape(owners->addresses, owners->count, false, wait_ms, &verdict, shape) !=
        WIRE_OK)
        return "the managers do not answer, and only they know the partitions";
    if (verdict != WIRE_MAP_OK)
        return "the managers have founded no cluster yet";
    owners->cluster = map->cluster;
    owners->partition = wire_shape_owner(shape, key);
    owners->count = map->server_rf;
    const struct wire_map_server *first = &map->servers[owners->partition * owners->count];
    for (size_t i = 0; i < owners->count; i++)
        owners->addresses[i] = first[i].address;
    return NULL;
}

/* Asks the servers. managed: their partition is known. Returns NULL, or what is wrong. */
static const char *ask_owners(struct owners *owners, int64_t wait_ms, bool managed,
                              struct where_place *place)
{
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    client_status_many(owners->addresses, owners->count, wait_ms, answers);
    if (!managed)
        owners->partition = partition_of(answers, owners->count);
    bool is_known = owners->partition != WIRE_GROUP_MANAGERS;
    if (is_known)
        find_leader(owners, answers, place);
    for (size_t i = 0; i < owners->count; i++)
        wire_writer_free(&answers[i].figures);
    return is_known ? NULL : "no server answers";
}

const char *where_find(const struct madkv_options *service, struct span key,
                       struct where_place *place)
{
    const int64_t wait_ms = service->timeout_ms > 0 ? service->timeout_ms : WHERE_WAIT_MS;
    const bool managed = service->manager_addrs != NULL;
    struct client_service given;
    struct wire_shape shape = {0};
    const char *problem =
        client_service_parse(&given, service->manager_addrs, service->server_addrs);
    if (problem != NULL)
        return problem;
    struct owners owners = {.count = given.count, .addresses = given.texts};
    problem = managed ? find_owners(key, wait_ms, &shape, &owners) : NULL;
    if (problem == NULL)
        problem = ask_owners(&owners, wait_ms, managed, place);
    wire_shape_free(&shape);
    return problem;
}
