#include "client/cli/dump_share.h"

#include "client/net/ask.h"
#include "client/net/cluster.h"
#include "client/net/service.h"
#include "wire/base/figures.h"
#include "wire/cli/say.h"

enum {
    ANSWER_MS = 2000, /* for STATUS */
    TRIES = 3,        /* a busy server may leave out the figures of its state */
};

/* False: the answer does not tell. */
static bool read_share(const struct client_status *answer, struct dump_share *share)
{
    const struct span figures = wire_writer_span(&answer->figures);
    struct wire_figure figure;
    if (answer->error != WIRE_OK || !wire_figure_find(figures, "applier.applied_slot", &figure))
        return false;
    *share = (struct dump_share){0};
    if (wire_figure_find(figures, "kv.slots", &figure) && figure.number <= WIRE_HASH_SLOT_COUNT &&
        answer->sender.group < WIRE_PARTITION_COUNT_MAX) {
        share->partition = answer->sender.group;
        share->missing_slots = WIRE_HASH_SLOT_COUNT - (uint32_t)figure.number;
    }
    return true;
}

/* A replica may lag behind a move, so the one that lacks most slots counts. */
static bool ask_servers(const struct madkv *kv, int64_t wait_ms, struct dump_share *share)
{
    struct client_status answers[WIRE_REPLICA_COUNT_MAX] = {{0}};
    bool is_known = false;
    const struct client_service *service = client_service_of(kv);
    struct client_cluster *cluster = client_service_open_cluster(kv);
    struct client_node nodes[WIRE_REPLICA_COUNT_MAX];
    client_service_nodes(&service->core, client_cluster_id(cluster), nodes);
    client_cluster_close(&cluster);
    client_status_of(nodes, service->count, wait_ms, answers);
    for (size_t i = 0; i < service->count; i++) {
        struct dump_share told;
        if (read_share(&answers[i], &told) &&
            (!is_known || told.missing_slots > share->missing_slots)) {
            *share = told;
            is_known = true;
        }
        wire_writer_free(&answers[i].figures);
    }
    return is_known;
}

const char *dump_share_find(struct madkv *kv, const struct madkv_options *options,
                            struct dump_share *share)
{
    /* This waits for the servers as long as the user allows. Another partition refuses it. */
    enum madkv_outcome outcome =
        madkv_scan_with(kv, &(struct madkv_range){.limit = 1, .keys_only = true});
    bool is_hurried = outcome != MADKV_OK && options->timeout_ms > 0 &&
                      options->timeout_ms < (int64_t)TRIES * ANSWER_MS;
    int64_t wait_ms = is_hurried ? options->timeout_ms / TRIES + 1 : ANSWER_MS;
    for (int i = 0; i < TRIES && outcome != MADKV_HUNG_UP; i++) {
        if (ask_servers(kv, wait_ms, share)) {
            client_service_call_partition(kv, share->partition);
            return NULL;
        }
    }
    return outcome == MADKV_OK ? "no server says which hash slots it owns" : madkv_problem(kv);
}

int dump_share_judge(const struct dump_share *share)
{
    if (share->missing_slots == 0)
        return WIRE_EXIT_OK;
    wire_say("PARTIAL: these servers are partition s%u of a cluster, and the keys of %u of %d hash "
             "slots are missing; --manager_addrs gives all",
             share->partition, share->missing_slots, WIRE_HASH_SLOT_COUNT);
    return WIRE_EXIT_FAILED;
}
