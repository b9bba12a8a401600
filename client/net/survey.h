/* Asks all nodes of a handle's cluster for their STATUS, again and again, over connections that it
 * keeps. It asks the managers for the shape only at first, and when their answers show a newer one. So
 * it goes on while they are down. The answers also tell the handle of moved managers and of a restore.
 * One thread. */
#ifndef MADKV_CLIENT_SURVEY_H
#define MADKV_CLIENT_SURVEY_H

#include "client/net/ask.h"
#include "client/net/cluster.h"

/* The caller sets the first group, and zeroes the rest. */
struct client_survey {
    struct client_cluster *cluster;   /* outlives it */
    int64_t shape_ms, status_ms;      /* the timeouts */
    uint64_t wants;                   /* see client_asker_want */
    bool skips_servers;               /* it asks only the managers, and never for the shape */
    const struct wire_address *given; /* the servers while there is no shape; outlive it */
    size_t given_count;

    size_t manager_count,
        count;                 /* the managers by number, then the servers as the shape has them */
    struct client_node *nodes; /* all of these */
    struct client_status *answers; /* by node, also those of strangers: see client_status_is_of */
    struct wire_shape shape;       /* its cluster is 0 if there is none */
    const char *shape_problem;     /* why the managers gave none when last asked; NULL: they did */
    wire_time shape_due;           /* they are asked then; the caller may set it to 0 */

    struct client_managers managers; /* the nodes point into it */
    struct client_asker *asker;      /* of all nodes */
    uint64_t asker_hash;             /* of its addresses */
};

/* Blocks for up to shape_ms, and for status_ms for each lot of nodes and for the former addresses of
 * silent managers. If nodes have moved, it does all that twice. */
void client_survey_ask(struct client_survey *self);
void client_survey_free(struct client_survey *self);

#endif
