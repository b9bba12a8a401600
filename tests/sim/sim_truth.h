/* What really changed in a partition, for the checks. An applier of its own gets each chosen
 * slot, and after each command its pairs are compared with those before. So the truth owes nothing
 * to the history that replicas keep. */
#ifndef MADKV_TESTS_SIM_SIM_TRUTH_H
#define MADKV_TESTS_SIM_SIM_TRUTH_H

#include "tests/sim/sim.h"
#include "wire/kv/watch.h"

enum { SIM_TRUTH_KEYS_MAX = SIM_KEYS_MAX + 16 }; /* the shared keys, and those of guarded calls */

struct sim_change {
    uint32_t partition;        /* that owned the key then */
    uint64_t position;         /* of its command */
    enum wire_event_kind kind; /* PUT, REMOVED or EXPIRED */
    uint64_t version;          /* of a PUT */
    uint64_t value_hash;       /* likewise */
    uint32_t value;            /* likewise, on a shared key: its number */
    wire_time chosen_at;       /* no replica applied it sooner */
};

/* A key that was there at some time. */
struct sim_true_key {
    struct buf *key;                       /* its bytes */
    const struct sim_cluster_group *owner; /* or the last one */
    uint64_t hash;                         /* of its pair now; 0: there is none */
    uint64_t expiry;                       /* of that pair */
    wire_time renewed_at;                  /* when its last renewal was chosen; 0: never */
    uint64_t version;                      /* the highest that it had */
    struct sim_change *changes;            /* all of them, in order */
    size_t count;                          /* how many */
};

struct sim_truth;

struct sim_truth *sim_truth_new(struct sim *sim);
void sim_truth_add_group(struct sim_truth *self, struct sim_cluster_group *group);
void sim_truth_free(struct sim_truth *self);
/* That slot of that group is chosen: once for each, in any order. */
void sim_truth_chosen(struct sim_truth *self, int group_index, wire_slot slot, struct buf *batch);
/* In the order in which they first appeared; NULL: there are no more. */
const struct sim_true_key *sim_truth_key(const struct sim_truth *self, size_t index);

static inline struct span sim_name_of(const struct sim_true_key *key)
{
    return span_of(key->key->data, key->key->size);
}

/* Whether all clients read and write it as a register (sim_client.c). */
static inline bool sim_key_is_shared(struct span key)
{
    return key.data[0] >= 'a';
}

#endif
