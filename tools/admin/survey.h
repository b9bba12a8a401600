/* What the servers say about their partitions, also those that were emptied and are not in use any
 * more. One thread, which is blocked meanwhile. */
#ifndef MADKV_TOOLS_ADMIN_SURVEY_H
#define MADKV_TOOLS_ADMIN_SURVEY_H

#include "client/ask.h"

struct survey {
    struct wire_map map;            /* the partitions in use, then the emptied ones */
    struct client_status *replicas; /* in its order; FAILED also where another node answers */
};

/* Asks all of them, up to `rounds` times while some server in use is silent. survey_free it. */
void survey_take(struct survey *self, const struct wire_shape *shape, int rounds);
void survey_free(struct survey *self);

/* NULL: that server does not answer. */
const struct client_status *survey_replica(const struct survey *self, uint32_t partition,
                                           wire_replica replica);
/* The replica whose word counts for a partition: its leader, else the one that has applied most.
 * NULL: none answers. */
const struct client_status *survey_best(const struct survey *self, uint32_t partition);
/* A figure of that replica; 0 if it has none, or none answers. */
uint64_t survey_figure(const struct survey *self, uint32_t partition, const char *name);
/* The sum of a figure over the replicas of a partition that answer. */
uint64_t survey_sum(const struct survey *self, uint32_t partition, const char *name);

#endif
