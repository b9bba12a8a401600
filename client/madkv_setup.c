/* Changes to a handle's settings: its key, its cluster, its partition, and the order and queues of its calls. */
#include "client/madkv_inside.h"

#include <stdio.h>

#include "client/net/cluster.h"
#include "wire/auth/key_files.h"
#include "wire/cli/words.h"

static bool is_in_use(const struct madkv *kv)
{
    return kv->in_flight > 0 || kv->open_watches > 0 || kv->leases > 0 || kv->is_looped;
}

static void disconnect(struct madkv *kv)
{
    client_net_destroy(&kv->net);
    renewer_stop(&kv->renewer);
}

enum madkv_outcome madkv_use_key(struct madkv *kv, const char *key_file)
{
    char problem[WIRE_KEYS_PROBLEM_BYTES];
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    if (key_file == NULL || is_in_use(kv))
        return handle_invalid(
            kv, "give a key file, before calls or watches begin, and before madkv_descriptor");
    struct wire_keys *keys = key_files_read(key_file, false, problem);
    if (keys == NULL)
        return handle_invalid(kv, problem);
    disconnect(kv);
    wire_keys_free(&kv->keys);
    kv->config.keys = kv->keys = keys;
    kv->net = client_net_new(&kv->config);
    return MADKV_OK;
}

enum madkv_outcome madkv_expect_cluster(struct madkv *kv, const char *cluster)
{
    char problem[HANDLE_PROBLEM_BYTES];
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    if (cluster == NULL || is_in_use(kv))
        return handle_invalid(
            kv, "give a cluster, before calls or watches begin, and before madkv_descriptor");
    if (!client_service_parse_cluster(&kv->config.core, cluster)) {
        snprintf(problem, sizeof problem, "cluster: given '%.40s', expected %s", cluster,
                 CLIENT_CLUSTER_EXPECTED);
        return handle_invalid(kv, problem);
    }
    struct client_cache *cache = client_cache_new();
    disconnect(kv);
    client_cache_unref(&kv->config.cache);
    kv->config.cache = cache;
    kv->net = client_net_new(&kv->config);
    return MADKV_OK;
}

void client_service_call_partition(struct madkv *kv, uint32_t partition)
{
    handle_part_from_parent(kv);
    disconnect(kv);
    kv->config.core.partition = partition;
    kv->config.core.needs_all_slots = false;
    kv->net = client_net_new(&kv->config);
}

struct client_cluster *client_service_open_cluster(const struct madkv *kv)
{
    return client_cluster_open(
        &(struct client_net_config){.core = kv->config.core, .cache = kv->config.cache});
}

const struct client_service *client_service_of(const struct madkv *kv)
{
    return &kv->service;
}

void madkv_set_ordered(struct madkv *kv, bool is_ordered)
{
    kv->is_unordered = !is_ordered;
}

enum madkv_outcome madkv_set_queue(struct madkv *kv, size_t bytes)
{
    HANDLE_ENTER(kv, MADKV_HUNG_UP);
    if (kv->in_flight > 0 && (bytes == 0) != (kv->queue_bytes == 0))
        return handle_invalid(kv, "turn the queues on or off while no call is in flight");
    kv->queue_bytes = bytes;
    return MADKV_OK;
}

void madkv_set_timeout_from_turn(struct madkv *kv, bool from_turn)
{
    kv->timeout_from_turn = from_turn;
}
