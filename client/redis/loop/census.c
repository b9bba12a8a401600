#include "client/redis/loop/census.h"

#include <assert.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "actors/os/thread.h"
#include "client/net/ask.h"
#include "client/net/cluster.h"
#include "client/net/service.h"
#include "wire/base/figures.h"

enum {
    ANSWER_MS = 1000, /* a server that takes longer is passed over */
    TRIES = 4,        /* while hash slots move */
    AGAIN_MS = 20,    /* between two of them */
};

struct census {
    int bell;                              /* an eventfd: rings when a count has ended */
    bool is_running;                       /* the thread has not been joined */
    pthread_t thread;                      /* asks */
    struct client_cluster *cluster;        /* whom; the thread's until it rings */
    struct census_count found;             /* what came of it; likewise */
    const struct client_core_config *core; /* where the managers are */
};

struct census *census_new(void)
{
    struct census *self = wire_calloc(1, sizeof *self);
    self->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    assert(self->bell >= 0);
    return self;
}

static void join(struct census *self)
{
    if (self->is_running)
        pthread_join(self->thread, NULL);
    self->is_running = false;
    client_cluster_close(&self->cluster);
}

void census_free(struct census **self)
{
    join(*self);
    close((*self)->bell);
    free(*self);
    *self = NULL;
}

int census_descriptor(const struct census *self)
{
    return self->bell;
}

/* Of the replica that is furthest. *slots: that it owns; it stays if older servers do not say. */
static struct census_count count_partition(const struct client_status *replicas, size_t count,
                                           int64_t *slots)
{
    struct wire_figure records, expiring, applied;
    struct census_count found = {-1, -1};
    uint64_t furthest = 0;
    for (size_t i = 0; i < count; i++) {
        struct span figures = wire_writer_span(&replicas[i].figures);
        if (replicas[i].error != WIRE_OK || !wire_figure_find(figures, "kv.records", &records) ||
            !wire_figure_find(figures, "applier.applied_slot", &applied) ||
            applied.number < furthest)
            continue;
        furthest = applied.number;
        found.pairs = (int64_t)records.number;
        if (wire_figure_find(figures, "kv.slots", &records))
            *slots = (int64_t)records.number;
        bool says_it = wire_figure_find(figures, "kv.expiring_records", &expiring);
        found.expiring = says_it ? (int64_t)expiring.number : -1;
    }
    return found;
}

static void add(int64_t *sum, int64_t number)
{
    *sum = number < 0 || *sum < 0 ? -1 : *sum + number;
}

/* False: hash slots have moved, so that some were counted twice or not at all. */
static bool count_once(struct census *self)
{
    struct wire_shape shape = client_cluster_shape(self->cluster);
    const uint32_t given = (uint32_t)self->core->server_count;
    const uint32_t count = given + shape.map.server_count, rf = given + shape.map.server_rf;
    struct client_node *nodes = wire_calloc(count + 1, sizeof *nodes);
    struct client_status *results = wire_calloc(count + 1, sizeof *results);
    client_service_nodes(self->core, client_cluster_id(self->cluster), nodes);
    for (uint32_t i = 0; i < shape.map.server_count; i++)
        nodes[i] = client_node_of(&shape, i / rf, (wire_replica)(i % rf));
    client_status_of(nodes, count, ANSWER_MS, results);
    int64_t all_slots = 0;
    bool is_any_silent = false;
    self->found = (struct census_count){0};
    for (uint32_t i = 0; i < count; i += rf) {
        int64_t slots = -1;
        struct census_count found = count_partition(&results[i], rf, &slots);
        is_any_silent |= found.pairs < 0;
        if (found.pairs < 0)
            continue; /* it may own nothing */
        add(&self->found.pairs, found.pairs);
        add(&self->found.expiring, found.expiring);
        add(&all_slots, slots);
    }
    for (uint32_t i = 0; i < count; i++)
        wire_writer_free(&results[i].figures);
    free(results);
    free(nodes);
    wire_shape_free(&shape);
    bool is_whole = all_slots < 0 || self->core->server_count > 0
                        ? !is_any_silent
                        : all_slots == WIRE_HASH_SLOT_COUNT;
    if (!is_whole)
        self->found = (struct census_count){-1, -1};
    return is_whole;
}

static void *count_all(void *with)
{
    struct census *self = with;
    wire_time until = client_clock() + ANSWER_MS * WIRE_MS;
    for (int i = 1;
         !count_once(self) && i < TRIES && client_clock() < until &&
         self->core->manager_count > 0 && client_cluster_learn(self->cluster, ANSWER_MS) == WIRE_OK;
         i++)
        poll(NULL, 0, AGAIN_MS);
    uint64_t one = 1;
    ssize_t size = write(self->bell, &one, sizeof one);
    assert(size == sizeof one);
    return NULL;
}

void census_begin(struct census *self, const struct client_core_config *core,
                  struct client_cache *cache)
{
    if (self->is_running)
        return;
    self->cluster = client_cluster_open(&(struct client_net_config){.core = *core, .cache = cache});
    self->core = core;
    int failed = thread_begin(&self->thread, count_all, self);
    assert(failed == 0);
    self->is_running = true;
}

bool census_is_running(const struct census *self)
{
    return self->is_running;
}

bool census_take(struct census *self, struct census_count *count)
{
    uint64_t rings;
    if (read(self->bell, &rings, sizeof rings) != sizeof rings)
        return false;
    *count = self->found;
    join(self);
    return true;
}
