#include "client/cli/where.h"

#include <stdio.h>

#include "client/net/ask.h"
#include "client/net/cluster.h"
#include "client/net/service.h"

/* The replicas of the partition that owns the key. */
struct owners {
    struct client_node nodes[WIRE_REPLICA_COUNT_MAX];
    size_t count;
    size_t answers; /* how many have answered */
    size_t leader;  /* index of the one that leads; `count` or more: none does */
};

/* A leader may not have noticed yet that another one was elected, so the highest round counts. */
static void ask_owners(struct owners *owners, int64_t wait_ms)
{
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    uint64_t highest = 0;
    owners->leader = owners->count;
    client_status_of(owners->nodes, owners->count, wait_ms, answers);
    for (size_t i = 0; i < owners->count; i++) {
        const uint64_t round = status_number(&answers[i], "proposer.leader_round", 0);
        if (answers[i].error == WIRE_OK && owners->answers++ == 0)
            owners->nodes[0].group = answers[i].sender.group;
        if (status_leads(&answers[i]) && round > highest &&
            answers[i].sender.group == owners->nodes[0].group) {
            highest = round;
            owners->leader = i;
            owners->nodes[i].replica = answers[i].sender.replica;
        }
        wire_writer_free(&answers[i].figures);
    }
}

/* A read also reaches a leader that this machine cannot connect to, and shows that an old shape still
 * has the right partition. */
static size_t read_leader(struct client_cluster *cluster, uint32_t partition, struct span key,
                          int64_t wait_ms)
{
    struct buf *get = wire_kv_call_to_buf(&(struct wire_kv_call){.op = WIRE_KV_GET, .key = key});
    const struct client_ask ask = {WIRE_CALL_READ, buf_span(get),
                                   wire_time_min(wait_ms, WHERE_WAIT_MS) * WIRE_MS,
                                   .of_partition = true, .partition = partition};
    struct client_done done;
    client_cluster_ask(cluster, &ask, 1, &done);
    buf_unref(&get);
    buf_unref(&done.result);
    return done.outcome == CLIENT_OK ? done.leader : WIRE_NO_REPLICA;
}

static void describe(const struct owners *owners, struct where_place *place)
{
    const uint32_t partition = owners->nodes[0].group;
    *place = (struct where_place){0};
    snprintf(place->partition, sizeof place->partition, "s%u", (unsigned)partition);
    snprintf(place->text, sizeof place->text, "%s null", place->partition);
    if (owners->leader >= owners->count)
        return;
    wire_node_text(partition, owners->nodes[owners->leader].replica, place->leader);
    snprintf(place->address, sizeof place->address, "%s", owners->nodes[owners->leader].address);
    snprintf(place->text, sizeof place->text, "%s %s %s", place->partition, place->leader,
             place->address);
}

static const char *find_by_shape(struct client_cluster *cluster, struct span key, int64_t wait_ms,
                                 struct where_place *place)
{
    static const char silence[] = "the managers do not answer, and only they know the partitions";
    const enum wire_error error = client_cluster_learn(cluster, wait_ms);
    if (error == WIRE_NOT_FOUND)
        return "the managers have founded no cluster yet";
    if (client_ask_stranger() != NULL || client_ask_refusal() != NULL)
        return client_ask_stranger() != NULL ? client_ask_stranger() : client_ask_refusal();
    struct wire_shape shape = client_cluster_shape(cluster);
    struct owners owners = {.count = shape.map.server_rf};
    if (shape.map.cluster == 0)
        return silence;
    for (size_t i = 0; i < owners.count; i++)
        owners.nodes[i] = client_node_of(&shape, wire_shape_owner(&shape, key), (wire_replica)i);
    if (error == WIRE_OK)
        ask_owners(&owners, wait_ms);
    if (error != WIRE_OK || (owners.leader == owners.count && owners.answers > 0))
        owners.leader = read_leader(cluster, owners.nodes[0].group, key, wait_ms);
    describe(&owners, place);
    wire_shape_free(&shape);
    return error == WIRE_OK || owners.leader < owners.count ? NULL : silence;
}

const char *where_find(const struct madkv *kv, int64_t timeout_ms, struct span key,
                       struct where_place *place)
{
    const int64_t wait_ms = timeout_ms > 0 ? timeout_ms : WHERE_WAIT_MS;
    const struct client_core_config *service = &client_service_of(kv)->core;
    struct client_cluster *cluster = client_service_open_cluster(kv);
    struct owners owners = {.count = service->server_count};
    client_service_nodes(service, client_cluster_id(cluster), owners.nodes);
    const char *problem = owners.count == 0 ? find_by_shape(cluster, key, wait_ms, place) : NULL;
    client_cluster_close(&cluster);
    if (owners.count == 0)
        return problem;
    ask_owners(&owners, wait_ms);
    if (owners.answers == 0)
        return "no server answers";
    describe(&owners, place);
    return NULL;
}
